# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_kv_restore: what it does with its options, and what it returns."""

from __future__ import annotations

import contextlib
import functools
import typing as t

from .._base import values
from .._base.directories import temporary_directory
from .._base.notes import Note
from .._base.text import and_more, count, duration
from .._nats.errors import NatsError, OptionsError
from .._nats.kv import check_bucket_name, prefix_of, stream_of
from .._nats.model import Json, StreamInfo
from .._nats.session import Session
from .._repository.errors import RestoreError
from .._repository.local.directory import normal_path
from .._repository.repository import Repository
from .._repository.window import HISTORY_MISSING
from .._restore.keys.plan import WRITES, KeyOptions, Status
from .._restore.keys.report import MOST_LISTED, Report
from .._restore.keys.run import KeyRestore, look
from .._restore.keys.spool import Spool
from .argspec import CRITICAL, OPENS, PROGRESS, ArgumentSpec, critical
from .module import Context, Outcome
from .shared.one_backup import Wanted, read_backup, source_of
from .shared.restore import RESTORE
from .shared.restore_source import AccountSource, StreamSource, restoring
from .shared.selection import check_subject
from .shared.sentences import names

KV_RESTORE = ArgumentSpec(
    {
        "bucket": {"type": "str", "required": True},
        "keys": {"type": "list", "elements": "str", "default": [">"], "no_log": False},
        "set": {"type": "str"},
        "before": {"type": "str"},
        "prune": {"type": "bool", "default": False},
        "show_values": {"type": "bool", "default": False},
        **{name: RESTORE[name] for name in ("path", "safety_backup", "safety_path", "temp_path")},
        **OPENS,
        **CRITICAL,
        **PROGRESS,
    }
)
_WOULD = {Status.RESTORED.value: "would_restore", Status.DELETED.value: "would_delete"}


async def kv_restore(context: Context) -> Outcome:
    """The work of jetstream_kv_restore."""
    options = _options(context.params)
    async with Session(context.connection) as session:
        info, source = await look(session, options), source_of(context.params, stream_of(options.bucket))
        work = functools.partial(_restore, context, session, info, options, source)
        return await restoring(context, source.address, work)


async def _restore(
    context: Context,
    session: Session,
    info: StreamInfo,
    options: KeyOptions,
    source: AccountSource | StreamSource,
    repository: Repository,
) -> Outcome:
    check = context.check_mode
    with contextlib.closing(Spool(options.temp_path or temporary_directory())) as spool:
        restore = KeyRestore(session, options, info, spool, repository)
        wanted = Wanted(stream_of(options.bucket), options.bucket, options.moment_ns)
        found = await read_backup(repository, source, wanted, restore.moment.read_backup)
        restore.notes += found.skipped
        # The live bucket and the next backup can have the missing history. The restore warns unless they do.
        if found.behind and found.behind.cause != HISTORY_MISSING:
            restore.notes.append(found.behind.warning(wanted.stream, f"bucket {options.bucket}"))
        await restore.read_bucket()
        if found.later and not (restore.moment.exact or restore.moment.covered):
            await _read_later(repository, found.later, options, restore)
        failure: Exception | None = None
        try:
            await restore.finish(found.values["path"], check=check)
        except NatsError as exc:
            failure = exc
    report, moment = restore.report, restore.moment.summary()
    changes = sorted(report.listed, key=lambda one: one["key"])
    return Outcome(
        changed=any(report.counts[one] for one in WRITES) or restore.changed,
        values={
            "bucket": options.bucket,
            **found.values,
            "moment": moment,
            **({"recovery_point": moment["to" if moment["exact"] else "from"]} if options.moment_ns else {}),
            "summary": {status.value: number for status, number in report.counts.items()},
            "changes": [{**one, "status": _WOULD.get(one["status"], one["status"])} for one in changes]
            if check
            else changes,
            "unlisted": sum(report.counts.values()) - report.counts[Status.UNCHANGED] - len(changes),
            **({"safety_backup": restore.safety_backup} if restore.safety_backup else {}),
        },
        diff=[_diff(options.bucket, one) for one in changes if one["status"] in _WOULD],
        warnings=tuple(restore.notes),
        failure=failure or _failure(options.bucket, report, check=check),
        sentence=_sentence(options.bucket, restore, context),
    )


def _options(params: t.Mapping[str, t.Any]) -> KeyOptions:
    check_bucket_name(params["bucket"])
    if params["set"] and params["before"]:
        raise OptionsError("set and before are mutually exclusive. Specify a backup set or a point in time.")
    if not params["keys"]:
        raise OptionsError("keys is empty. List at least one key, or omit the option to select all keys.")
    for key in params["keys"]:
        check_subject("keys", key, "key")
        if key.startswith(f"{prefix_of(params['bucket'])}."):
            raise OptionsError(f"keys: {key!r} is a subject. Specify only the key: {key.split('.', 2)[2]!r}.")
    return KeyOptions(
        bucket=params["bucket"],
        keys=tuple(dict.fromkeys(params["keys"])),
        moment_ns=values.moment(params["before"], "before") if params["before"] else None,
        prune=params["prune"],
        show_values=params["show_values"],
        safety_backup=params["safety_backup"],
        safety_path=normal_path(params["safety_path"]) if params["safety_path"] else "",
        temp_path=params["temp_path"] or "",
        critical=critical(params),
    )


async def _read_later(repository: Repository, name: str, options: KeyOptions, restore: KeyRestore) -> None:
    """Read the first set after the moment. It can only add what is known, so the run goes on without it."""
    later = AccountSource(repository.address, name)
    try:
        await read_backup(
            repository, later, Wanted(stream_of(options.bucket), options.bucket), restore.moment.read_later
        )
    except NatsError as exc:
        if exc.error not in ("stream_not_found", "nothing_restored"):
            text = (
                f"bucket {options.bucket}: backup set {name} may contain writes from before the recovery point, "
                f"but it cannot be read: {exc}"
            )
            restore.notes.append(
                Note("older_backup", text, cause="later_set_unusable", stream=stream_of(options.bucket))
            )


def _failure(bucket: str, report: Report, *, check: bool) -> RestoreError | None:
    failed = report.counts[Status.FAILED]
    if not failed:
        return None
    first = next(one for one in report.listed if one["status"] == Status.FAILED.value)
    written = sum(report.counts[one] for one in WRITES)
    others = f" {'Would write' if check else 'Wrote'} {count(written, 'other key')}." if written else ""
    return RestoreError(
        f"bucket {bucket}: cannot restore {count(failed, 'key')}. {first['key']}{and_more(failed - 1)}: "
        f"{first['reason']}.{others} Fix the cause, then run again.",
        error="restore_incomplete",
    )


def _sentence(bucket: str, restore: KeyRestore, context: Context) -> str:
    report, check = restore.report, context.check_mode

    def some(status: Status) -> str:
        number = report.counts[status]
        return count(number, "key") + (f" ({names(report.names(status))})" if number <= MOST_LISTED else "")

    verbs = zip(WRITES, ("restore", "delete") if check else ("restored", "deleted"))
    done = " and ".join(f"{verb} {some(status)}" for status, verb in verbs if report.counts[status])
    if not done:
        parts = [f"Nothing to restore in bucket {bucket}."]
    elif check:
        parts = [f"Would {done} in bucket {bucket}."]
    else:
        parts = [f"{done[0].upper()}{done[1:]} in bucket {bucket} in {duration(context.took)}."]
    if report.counts[Status.UNCHANGED]:
        parts.append(f"{count(report.counts[Status.UNCHANGED], 'key')} already matched the recovery point.")
    if report.counts[Status.KEPT]:
        parts.append(f"Kept {some(Status.KEPT)} that did not exist at the recovery point; prune deletes such keys.")
    if report.counts[Status.CONFLICT]:
        parts.append(f"Skipped {some(Status.CONFLICT)} that changed during the restore.")
    if restore.safety_backup and not check:
        parts.append(f"The previous values are saved in {restore.safety_backup['path']}.")
    return " ".join(parts)


def _diff(bucket: str, change: Json) -> Json:
    header = f"{bucket} > {change['key']}"
    before, after = _shown(change["live"]), _shown(change["wanted"])
    return {"before_header": header, "after_header": header, "before": before, "after": after}


def _shown(side: Json | None) -> str:
    if side is None:
        return ""
    lines = [f"revision {side['revision']} at {side['time']}, {count(side['bytes'], 'byte')}", *side.get("headers", ())]
    if "value" in side:
        lines.append(side["value"])
    elif "value_base64" in side:
        lines.append(f"base64: {side['value_base64']}")
    return "\n".join(lines) + "\n"
