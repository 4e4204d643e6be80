# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The drill module: its options, and the evidence that it returns."""

from __future__ import annotations

import math
import os
import re
import time
import typing as t

from .._base.changes import tracker
from .._base.lookup import is_empty
from .._base.notes import Note, stream_details
from .._base.paths import is_account_id
from .._base.threads import in_thread
from .._base.times import format_ns, now, parse_ns, with_both_names
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._render.overview import Limits
from .._repository.checks.backup import Backup, problems_json
from .._repository.checks.batch import check_backups
from .._repository.checks.reader import BackupReader, Query
from .._repository.checks.records import last_drill
from .._repository.errors import InvalidBackupError, PathError
from .._repository.local.damage import skipped_warnings
from .._repository.local.sets import LATEST
from .._repository.local.wrong_path import ABOVE, kind, no_sets
from .._repository.results import failure_json
from .._repository.selection import Selector
from .._restore.model import RestoreOptions
from .._restore.send import Upload
from .._sandbox.drill import Drill, DrillOptions, DrillRun
from .argspec import OPENS, PROGRESS, ArgumentSpec, named, positive
from .backup_info import local_backups, no_backups
from .backup_report import open_accounts, overview_of
from .module import Context, Outcome
from .shared import sentences
from .shared.sets import Selection, membership

DRILL = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        "set": {"type": "str"},
        "before": {"type": "str"},
        "sample": {"type": "str"},
        "moments": {"type": "int", "default": 0},
        "server_binary": {"type": "str", "default": "nats-server"},
        "server_limits": {"type": "dict", "default": {}},
        "temp_path": {"type": "path"},
        "verify": {"type": "str", "choices": ["quick", "full"], "default": "quick"},
        "stall_timeout": {"type": "float", "default": 30.0},
        "timeout": {"type": "float", "default": 3600.0},
        "as_of": {"type": "str"},
        **OPENS,
        **PROGRESS,
    }
)
SCHEMA = "natsops.drill/1"
STATUSES = ("identical", "different", "invalid", "failed")


async def drill(context: Context) -> Outcome:
    """The work of jetstream_backup_drill."""
    params = context.params
    positive(params, "stall_timeout", "timeout")
    if params["moments"] < 0:
        raise OptionsError(f"moments must be at least 0, not {params['moments']}.")
    selection, readers, found, notes = await in_thread(lambda _stop: _find(params, write=not context.check_mode))
    chosen = {one.path: readers[one.path] for one in sample(found, params["sample"])}
    upload = Upload(stall_timeout=params["stall_timeout"], timeout=params["timeout"])
    options = DrillOptions(
        binary=params["server_binary"],
        parent=params["temp_path"] or "",
        verify=params["verify"],
        limits=params["server_limits"],
        restore=RestoreOptions(upload=upload),
    )
    run = DrillRun(options)
    started, began = now(), time.monotonic()
    try:
        results = await run.run(chosen, params["moments"])
    finally:
        tracker.reset()  # the restores went into a private server
        await in_thread(lambda _stop: selection.flush())
    streams = [describe(one, started, membership(one.backup.path, readers[one.backup.path].known)) for one in results]
    evidence: Json = {
        "schema": SCHEMA,
        "path": selection.path,
        **with_both_names({"started_at": started, "finished_at": now()}),
        "server_version": run.version,
        "cleared": run.cleared,
        "streams": streams,
        "skipped_sets": selection.skipped_sets(),
        "summary": {
            **summarize(results, streams, time.monotonic() - began),
            "left_out": len(found) - len(chosen),
        },
    }
    evidence["passed"] = not evidence["skipped_sets"] and all(result.status == "identical" for result in results)
    return Outcome(False, evidence, warnings=(*notes, *selection.warnings), sentence=sentences.drill_sentence(evidence))


def _local_backups(given: str, query: Query) -> tuple[str, list[str], list[str]]:
    """Backups outside of sets are drilled only if there are no sets."""
    path, accounts, outside = local_backups(given, query)
    if kind(path) == ABOVE:
        raise no_sets(path)
    if not (accounts or outside):
        raise no_backups(path)
    return path, accounts, [] if accounts else outside


def _find(
    params: t.Mapping[str, t.Any], *, write: bool
) -> tuple[Selection, dict[str, BackupReader], list[Backup], list[Note]]:
    """Of a repository, the backups to choose from are those that a restore would take."""
    query = Query(params["set"] or "", params["before"] or "", newest_only=True, data=True, write=write)
    found = Selection(params, query._replace(set=query.set or LATEST), lambda given: _local_backups(given, query))
    # The nats CLI leaves empty directories for memory streams. If a set lists such a backup, it is damaged.
    readers = {
        one: reader
        for one, reader in found.backups().items()
        if membership(one, reader.known).get("status") in ("current", "carried") or not is_empty(one)
    }
    if found.lost:
        found.flush()
        raise InvalidBackupError(found.lost[0])
    path, selector = found.path, Selector(map(os.path.basename, readers), named(params), params["exclude"])
    chosen = {one: reader for one, reader in readers.items() if os.path.basename(one) in selector}
    backups = [one.backup for one in check_backups(chosen)]
    if found.readers and query.set in ("", LATEST) and not query.before:
        backups = _without_superseded(params, backups)
    for name in selector.named:
        if name not in {os.path.basename(one.path) for one in backups}:
            raise OptionsError(
                f"No backup of stream {name} found in {path}. Check the stream name.", error="stream_not_found"
            )
    if not backups:
        if not readers:
            raise PathError(
                f"The selected backup set in {path} is empty: its run skipped all streams or found none. Select "
                "another with the set or before option, or take a new backup.",
                error="path_not_backup",
            )
        raise PathError(
            f"No backup of the selected streams found in {path}. Check the streams and exclude options.",
            error="path_not_backup",
        )
    skipped = (note for one in found.readers for note in skipped_warnings(one.skipped(), one.used))
    return found, readers, backups, [*skipped, *selector.warnings("backup")]


def _without_superseded(params: t.Mapping[str, t.Any], backups: list[Backup]) -> list[Backup]:
    """The directory from before a rename only gets older, and would miss every recovery point objective."""

    def directory(backup: Backup) -> str:
        return os.path.basename(os.path.dirname(os.path.dirname(backup.path)))

    owners = {directory(one): one.manifest.account for one in backups if one.manifest}
    ids = list(filter(is_account_id, owners.values()))
    if len(ids) == len(set(ids)):
        return backups
    accounts = overview_of(open_accounts(params), limits=Limits())["accounts"]
    old = {os.path.basename(one["directory"]) for one in accounts if "superseded_by" in one}
    return [one for one in backups if directory(one) not in old]


def sample(backups: t.Sequence[Backup], wanted: str | None) -> list[Backup]:
    """The share or number of backups to drill, those first that never were, or longest ago. Raises OptionsError."""
    if wanted is None:
        return list(backups)
    match = re.fullmatch(r"(\d+(?:\.\d+)?)(%?)", wanted.strip())
    value = float(match[1]) if match else 0.0
    share = value / 100 if match and match[2] else value if match and "." in match[1] else None
    if value <= 0 or (share is not None and share > 1):
        raise OptionsError(
            f"sample must be a number of streams (such as 3) or a fraction (such as 25% or 0.25), not {wanted!r}."
        )
    count = int(value) if share is None else math.ceil(len(backups) * share)

    def when(backup: Backup) -> str:
        drilled = last_drill(backup)
        return drilled.time if drilled else ""

    kept = {backup.path for backup in sorted(backups, key=lambda backup: (when(backup), backup.path))[:count]}
    return [backup for backup in backups if backup.path in kept]


def describe(result: Drill, moment: str, member: Json) -> Json:
    """One backup's part of the evidence. Its age is counted up to `moment`, RFC 3339. `member`: its `membership`."""
    backup, manifest = result.backup, result.backup.manifest
    answer: Json = {
        "stream": backup.stream or os.path.basename(backup.path),
        "path": backup.path,
        "account": manifest.account if manifest else "",
        "status": result.status,
        "restored": result.status in ("identical", "different"),
        "identical": result.status == "identical",
        "format": backup.format,
        "set": member.get("set", ""),
        "backed_up": manifest.started_at if manifest else "",
        "age": age(backup, moment, member),
        "archive_size": backup.size,
        "messages": result.reading.messages,
        "bytes": result.reading.size,
        "consumers": result.consumers,
        "gone": result.reading.gone,
        "differences": list(result.differences),
        "difference_count": result.count,
        "problems": problems_json(backup.problems),
        "seconds": {key: round(value, 3) for key, value in result.seconds.items()},
        "restore_seconds": round(result.restore_seconds, 3),
        "replication_seconds": round(result.replication_seconds, 3),
        "rate": _rate(result.reading.size, result.restore_seconds),
        "notes": list(result.notes),
        "warning_details": stream_details(result.notes),
    }
    if result.moment is not None:
        answer["moment"] = format_ns(result.moment)
    if result.reason:
        answer["reason"] = result.reason
    answer.update(failure_json(result.failure))
    return answer


def age(backup: Backup, moment: str, member: Json) -> float | None:
    """Seconds from the begin of the backup, or from when its set last found it to be what the stream is, to `moment`.

    What came later would be lost. `None` without a manifest.
    """
    if backup.manifest is None:
        return None
    at = member.get("current_at") or backup.manifest.started_at
    return round((parse_ns(moment) - parse_ns(at)) / 1e9, 3)


def _rate(size: int, seconds: float) -> int:
    return int(size / seconds) if seconds > 0 else 0


def summarize(results: t.Sequence[Drill], streams: t.Sequence[Json], took: float) -> Json:
    """The totals of the evidence."""
    ages = [one["age"] for one in streams if one["age"] is not None]
    # A recovery restores only one moment.
    newest = [result for result in results if result.moment is None]
    size, seconds = sum(result.reading.size for result in newest), sum(one.restore_seconds for one in newest)
    return {
        **{status: sum(result.status == status for result in results) for status in STATUSES},
        "messages": sum(result.reading.messages for result in results),
        "bytes": size,
        "rto": round(seconds, 3),
        "replication_seconds": round(sum(one.replication_seconds for one in newest), 3),
        "rpo": max(ages, default=None),
        "rate": _rate(size, seconds),
        "seconds": round(took, 3),
    }
