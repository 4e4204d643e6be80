# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that lists and checks backups."""

from __future__ import annotations

import dataclasses
import itertools
import math
import os
import typing as t

from .._base.lookup import is_dir
from .._base.notes import Note, details
from .._base.progress import meter
from .._base.text import count
from .._base.threads import in_thread
from .._base.times import time_text
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._repository.checks.backup import Backup
from .._repository.checks.batch import CheckResult, Share, check_backups
from .._repository.checks.reader import BackupReader, Query, RepositoryReader
from .._repository.checks.records import checked_json, drilled_json, last_drill, suspect_warning
from .._repository.checks.summary import account_in, describe_set
from .._repository.errors import PathError
from .._repository.expiry import Expiry
from .._repository.local.damage import skipped_warnings, with_empty_warning
from .._repository.local.directory import looks_like_backup, normal_path
from .._repository.local.safety import is_safety_backup
from .._repository.local.set_file import Member
from .._repository.local.sets import LATEST, BackupSet, in_ns
from .._repository.local.wrong_path import (
    REPOSITORY,
    SETS,
    STREAM,
    STREAMS,
    account_path,
    below,
    no_sets,
    wrong_path_error,
)
from .._repository.manifest import Manifest, load_manifest
from .._repository.selection import Selector
from .._repository.window import continuous_history, describe_window, restorable
from .argspec import OPENS, PROGRESS, ArgumentSpec, named
from .module import Context, Outcome
from .shared.sentences import backups_sentence, sets_sentence
from .shared.sets import Selection, account_directories, describe, membership

BACKUP_INFO = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "verify": {"type": "str", "choices": ["none", "quick", "full"], "default": "none"},
        "max_duration": {"type": "float"},
        "fraction": {"type": "float"},
        "set": {"type": "str"},
        "before": {"type": "str"},
        "as_of": {"type": "str"},
        "newest_only": {"type": "bool", "default": False},
        "recovery_window": {"type": "bool", "default": False},
        "timeline": {"type": "bool", "default": False},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        **OPENS,
        **PROGRESS,
    }
)


class _Row(t.NamedTuple):
    """A backup in the result. `passed`: its entry if empty directories are passed over.

    `times`: if it is valid, its manifest without the lists.
    """

    entry: Json
    passed: Json
    reader: BackupReader
    times: Manifest | None
    suspect: Note | None


async def backup_info(context: Context) -> Outcome:
    """The work of jetstream_backup_info."""
    return await in_thread(lambda stop: _info(context, stop))


def _info(context: Context, stop: t.Callable[[], bool]) -> Outcome:
    params = context.params
    level, share = params["verify"], check_share(params)
    query = Query(
        params["set"] or "",
        params["before"] or "",
        params["newest_only"],
        level != "none",
        not context.check_mode,
        params["recovery_window"],
    )
    if query.window and query.set != LATEST:
        raise OptionsError("recovery_window requires set: latest. To inspect all backups, omit both options.")
    streams, exclude = named(params), params["exclude"]
    if not params["timeline"] and (streams != ("*",) or exclude):
        raise OptionsError("streams and exclude select the streams of the timeline. Set timeline: true, or omit them.")
    found = Selection(params, query, lambda given: local_backups(given, query))
    try:
        backups = found.backups()
        one_set = bool(query.set or query.before or params["newest_only"])
        rows = _rows(
            check_backups(backups, level, share, stop=stop), backups, one_set=one_set, with_expiry=params["newest_only"]
        )
    finally:
        found.flush()
    # What the command line leaves for a stream in memory is passed over, unless it is all there is.
    has_streams = any(row.entry["stream"] for row in rows)
    listed, of_reader = (
        [row.passed if has_streams else row.entry for row in rows],
        dict(zip(found.readers, found.each(lambda one: one.sets()))),
    )
    path, sets = found.path, [entry for own in of_reader.values() for entry in own]
    opened = all(one.opens for one in found.readers)
    empty = opened and not listed
    values: Json = {
        "path": path,
        # Of nothing, nothing is valid.
        "valid": not empty and not found.lost and all(one["valid"] for one in listed),
        "sets": sets,
        "skipped_sets": found.skipped_sets(),
        "backups": listed,
        "restorable": _restorable(query, rows, of_reader),
    }
    if level == "full":
        values["checked"] = sum(one["level"] == level for one in listed)
    warnings: list[Note] = []
    if params["timeline"]:
        values |= _timeline(of_reader, rows, (streams, exclude), warnings, stop)
    # Many sets can share a suspect backup.
    suspects = list(dict.fromkeys(row.suspect for row in rows if row.suspect))
    warnings += [*found.warnings, *found.lost, *suspects]
    warnings += [Note("no_backup", f"No backups found in {path}.", cause="empty")] if empty else []
    sentence = (
        backups_sentence(path, listed, level, [one.stream for one in suspects]) if opened else sets_sentence(path, sets)
    )
    if params["timeline"]:
        sentence += f" The timeline has {count(len(values['timeline']), 'event')}."
    if closed := [one for one in found.lost if one.cause == "set_unusable"]:
        sentence = f"Cannot open {count(len(closed), 'backup set')} in {path}. {closed[0]}"
    return Outcome(False, values, warnings=tuple(warnings), sentence=sentence)


def local_backups(given: str, query: Query) -> tuple[str, list[str], list[str]]:
    """See `Local`. Raises PathError."""
    path = os.path.realpath(account_path(normal_path(given)))
    if not is_dir(path):
        raise no_backups(path)
    accounts = [] if looks_like_backup(path) else account_directories(path, skip_unreadable=not query.selects)
    if query.set or query.before or accounts == [path]:
        if not accounts:
            raise no_sets(path)
        return path, accounts, []
    outside = [path] if looks_like_backup(path) else below(path, without=accounts)
    # Safety backups can be beside the sets. They are listed only if `path` names their own directory.
    return path, accounts, [one for one in outside if not (accounts and is_safety_backup(one))]


def no_backups(path: str) -> PathError:
    """The error for a path that has no backups of any kind."""
    return wrong_path_error(path, (STREAM, STREAMS, SETS, REPOSITORY), "a stream or account backup")


def _rows(
    looked: t.Iterable[CheckResult], readers: t.Mapping[str, BackupReader], *, one_set: bool, with_expiry: bool
) -> list[_Row]:
    """An entry for each backup. Little else is kept: 10,000 manifests take 100 MiB."""
    rows = []
    for one in looked:
        entry = {
            **describe(one.backup),
            "last_full_check": checked_json(one.checked),
            "last_drill": drilled_json(last_drill(one.backup)),
            **membership(one.backup.path, readers[one.backup.path].known),
        }
        if with_expiry and one.backup.valid and one.backup.stream:
            entry.update(_expiry(one.backup, readers[one.backup.path]))
        if one_set:
            durable = (each for each in one.backup.consumers if each.config.get("durable_name"))
            entry["durable_consumers"] = {each.name: each.config for each in durable if not each.config.get("sourcing")}
        passed = one.backup if one.backup.stream else with_empty_warning(one.backup)
        manifest = one.backup.manifest if one.backup.valid else None
        times = manifest and dataclasses.replace(manifest, files=(), consumers=(), deleted=None)
        passed_entry = entry if passed is one.backup else {**entry, **describe(passed)}
        rows.append(_Row(entry, passed_entry, readers[passed.path], times, suspect_warning(one.backup, one.checked)))
    # An archive removes sets whose moments are all in a later one.
    return [row for row in rows if row.reader.remains(row.entry["path"])]


def _expiry(backup: Backup, reader: BackupReader) -> Json:
    """What a restore would report now. Without a meta leader, no restore can be previewed."""
    own = reader.known.get(os.path.dirname(backup.path))
    offset = own.about.timing.clock_offset if own and own.about else 0
    found = dataclasses.replace(Expiry.of_state(backup.config, backup.state, offset), consumers=backup.consumers)
    values, warnings = found.values(), details(found.notes())
    return {"expiry": {**values, "warning_details": warnings}} if values or warnings else {}


def _restorable(query: Query, rows: t.Sequence[_Row], sets: t.Mapping[RepositoryReader, list[Json]]) -> list[Json]:
    """For the history of each repository. A query that selects backups gets only theirs, which costs no request."""
    with_history = sets if query.window or not query.selects else {}
    found: dict[str, list[t.Iterable[tuple[Manifest, Member]]]] = {}
    for reader, own in with_history.items():
        found.setdefault(_account(reader, own), []).append(reader.history(window=query.window))
    for row in rows:
        if row.times and not (row.reader in with_history and "set" in row.entry):
            member = Member("current", current_at=row.entry.get("current_at") or "")
            found.setdefault(row.entry.get("account_name") or row.times.account, []).append([(row.times, member)])
    return [one for account in sorted(found) for one in restorable(account, itertools.chain(*found[account]))]


def _account(reader: RepositoryReader, sets: t.Sequence[Json]) -> str:
    return str(sets[-1]["account"]) if sets else account_in(reader.repository.address, None)


def _timeline(
    sets: t.Mapping[RepositoryReader, list[Json]],
    rows: t.Sequence[_Row],
    selected: tuple[t.Sequence[str], t.Sequence[str]],
    warnings: list[Note],
    stop: t.Callable[[], bool],
) -> Json:
    """The results of the option timeline, for each repository and each backup outside of one. Adds to `warnings`."""
    from .._repository.timeline.search import AccountHistory, Search  # noqa: PLC0415  it loads slowly

    histories: list[tuple[str, AccountHistory, RepositoryReader | None]] = [
        (_account(reader, own), AccountHistory.of(reader), reader) for reader, own in sets.items()
    ]
    for row in rows:
        if row.times and row.reader not in sets and (manifest := load_manifest(row.entry["path"])):
            account = row.entry.get("account_name") or manifest.account
            histories.append((account, AccountHistory.of_backup(row.entry["path"], manifest), None))
    found: Json = {"timeline": [], "ambiguous_removals": [], "recovery_windows": []}
    names = set[str]()
    for account, history, reader in histories:
        with meter.waiting(f"Reading the timeline of {account}"):
            search = Search(history, *selected, stop)
            if reader and (finished := reader.finished_sets()):
                found["recovery_windows"].append({"account": account, **_window(reader, finished, search.current)})
        events, ambiguous = search.results(account)
        found["timeline"] += events
        found["ambiguous_removals"] += ambiguous
        warnings += [*(skipped_warnings(reader.skipped(), reader.used) if reader else ()), *search.warnings]
        names |= search.names
    found["timeline"].sort(key=lambda one: in_ns(one["to"]))
    warnings += Selector(names, *selected).warnings("stream with a timeline")
    return found


def _window(reader: RepositoryReader, sets: t.Sequence[BackupSet], current: t.Mapping[str, str]) -> Json:
    """An entry of `recovery_windows`. `current`: as in `describe_window`, for the selected streams."""
    described = [describe_set(one, False) for one in sets]
    history = reader.history(window=True) if any(one["continuous"] for one in described) else ()
    window = describe_window(described, (one for one in history if one[0].stream in current), current)
    times = [time for one in sets for time in (one.finished_ns, *(span.first for span in continuous_history([one])))]
    newest = max(sets[-1].finished_ns, *(in_ns(one) for one in current.values() if one), 0)
    return {
        "sets": len(sets),
        "oldest": time_text(min(times)),
        "newest": time_text(newest),
        "continuous": window["recovery_window"],
    }


def check_share(params: t.Mapping[str, t.Any]) -> Share:
    """How much to check. Raises OptionsError for a share of a check that is none, or of more than all."""
    share = Share(params["max_duration"], params["fraction"])
    if not share.everything and params["verify"] != "full":
        raise OptionsError(
            "max_duration and fraction require verify: full. Only full verification can be spread over several runs."
        )
    if share.max_duration is not None and not 0 < share.max_duration < math.inf:
        raise OptionsError(f"max_duration must be greater than 0, not {share.max_duration}.")
    if share.fraction is not None and not 0 < share.fraction <= 1:
        raise OptionsError(f"fraction must be greater than 0 and at most 1, not {share.fraction}.")
    return share
