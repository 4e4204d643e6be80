# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The modules that back up: their options, and what they return."""

from __future__ import annotations

import contextlib
import math
import typing as t

from ..._backup.account import AccountBackup, AccountOptions
from ..._backup.mode import AS_BEFORE, MOST_MOMENTS
from ..._backup.set import SetBackup
from ..._backup.snapshot import Transfer
from ..._backup.stream import backup_stream
from ..._backup.transfer import BackupOptions
from ..._files.names import is_address
from ..._nats.errors import OptionsError
from ..._nats.model import Json
from ..._nats.session import Session
from ..._repository.directory import normal_path
from ..._repository.errors import BackupError
from ..._repository.results import StreamResult, all_warnings, result_json, summary_of_failures
from ..._repository.selection import shard_of
from ..._repository.sets.vanished import vanished_json
from ..._repository.wrong_path import account_place, check_backup_place
from ..._state import units
from ..._text.note import Note
from ..argspec import COPIES, PROGRESS, SHARD, ArgumentSpec, named, positive
from ..critical import CRITICAL, critical
from ..lock import LOCK, lock_streams, under_lock
from ..module import Context, Outcome
from ..sentences import backed_up

_TRANSFER: dict[str, t.Any] = {
    "consumers": {"type": "bool", "default": True},
    "health_check": {"type": "bool", "default": False},
    "verify": {"type": "str", "choices": ["quick", "full", "none"], "default": "quick"},
    "force": {"type": "bool", "default": False},
    "mode": {"type": "str", "choices": ["full", "incremental", "auto"], "default": "full"},
    "chain_max": {"type": "str", "default": "0"},
    "chunk_size": {"type": "int"},
    "window_size": {"type": "int", "default": 8388608},
    "stall_timeout": {"type": "float", "default": 30.0},
    "timeout": {"type": "float", "default": 0.0},
    **CRITICAL,
    **PROGRESS,
}
STREAM_BACKUP = ArgumentSpec(
    {
        "stream": {"type": "str", "required": True, "aliases": ["name"]},
        "path": {"type": "path", "required": True},
        **_TRANSFER,
    }
)
ACCOUNT_BACKUP = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        "parallel": {"type": "int", "default": 4},
        "on_error": {"type": "str", "choices": ["continue", "stop"], "default": "continue"},
        "prune": {"type": "bool", "default": False},
        "sets": {"type": "bool", "default": False},
        "allow_empty": {"type": "bool", "default": False},
        "given_up": {"type": "list", "elements": "str", "default": []},
        **COPIES,
        **SHARD,
        **LOCK,
        **_TRANSFER,
        "mode": {"type": "str", "choices": ["full", "incremental", "auto", AS_BEFORE], "default": "full"},
    }
)


def chain_limits(params: t.Mapping[str, t.Any]) -> tuple[int, int]:
    """The option chain_max, as a number of increments and their bytes; 0 for no limit. Raises OptionsError."""
    text = params["chain_max"].strip()
    if text.isdecimal():
        return int(text), 0
    with contextlib.suppress(OptionsError):
        if text[-1:].isalpha() and (size := units.size(text, "chain_max")) > 0:
            # With more increments, the stream would be transferred again.
            return MOST_MOMENTS - 1, size
    raise OptionsError(f"chain_max must be a number of increments, such as 100, or a size, such as 2GiB, not {text!r}.")


def backup_options(params: t.Mapping[str, t.Any]) -> BackupOptions:
    """The options of one stream's backup. Raises OptionsError."""
    positive(params, "stall_timeout", "window_size", *(("chunk_size",) if params["chunk_size"] is not None else ()))
    most, size = chain_limits(params)
    if not 0 <= params["timeout"] < math.inf:
        raise OptionsError(f"timeout must be 0 (no limit) or more, not {params['timeout']}.")
    return BackupOptions(
        consumers=params["consumers"],
        health_check=params["health_check"],
        verify=params["verify"],
        force=params["force"],
        critical=critical(params),
        mode=params["mode"],
        chain_max=most,
        chain_bytes=size,
        transfer=Transfer(
            chunk_size=params["chunk_size"] or 0,
            window_size=params["window_size"],
            stall_timeout=params["stall_timeout"],
            timeout=params["timeout"],
        ),
    )


async def stream_backup(context: Context) -> Outcome:
    """The work of jetstream_stream_backup."""
    params = context.params
    options = backup_options(params)
    async with Session(context.connection, leaderless=True) as session:
        path = normal_path(params["path"])
        result = await backup_stream(session, params["stream"], path, options, check=context.check_mode)
    values = result_json(result)
    values.pop("warnings", None)
    return Outcome(result.changed, values, warnings=result.warnings, sentence=backed_up([values], context.took))


async def account_backup(context: Context) -> Outcome:
    """The work of jetstream_account_backup."""
    params = context.params
    positive(params, "parallel")
    options = AccountOptions(
        streams=named(params),
        exclude=tuple(params["exclude"]),
        locks=lock_streams(params),
        parallel=params["parallel"],
        on_error=params["on_error"],
        prune=params["prune"],
        stream=backup_options(params),
        shard=shard_of(params["shard_host"], params["shard_hosts"]),
    )
    if params["sets"] and params["prune"]:
        raise OptionsError(
            "prune works only without sets: a new set has no deleted streams. To remove old sets, use"
            " jetstream_backup_prune."
        )
    if params["mode"] == AS_BEFORE and not params["sets"]:
        raise OptionsError("mode as_before follows the newest set. Set sets to true, or choose another mode.")
    if is_address(params["path"]):
        from .into_place import back_up_into  # noqa: PLC0415  only places need it, and it loads slowly

        return await back_up_into(context, options, _back_up)
    if odd := [name for name in ("recipients", "lock_days") if params[name]]:
        raise OptionsError(f"{odd[0]} is for a place, and path is a directory. Give it to jetstream_backup_copy.")
    path = normal_path(params["path"])
    path = account_place(path) if params["sets"] else path
    check_backup_place(path, sets=params["sets"])
    check, allow_empty = context.check_mode, params["allow_empty"]

    def make(session: Session) -> AccountBackup:
        if not params["sets"]:
            return AccountBackup(session, path, options, check=check, allow_empty=allow_empty)
        given_up = tuple(params["given_up"])
        return SetBackup(session, path, options, check=check, allow_empty=allow_empty, given_up=given_up)

    return await _back_up(context, path, make)


async def _back_up(context: Context, path: str, make: t.Callable[[Session], AccountBackup]) -> Outcome:
    async with Session(context.connection) as session:
        run = make(session)
        results, notes = await under_lock(context, run.run)
        account, name = session.account, session.account_name
        release_line = ".".join(map(str, session.js.line.version[:2]))
    values: Json = {
        "path": path,
        "account": account,
        "account_name": name or account,
        "streams": [result_json(result) for result in results],
        **counts(results),
    }
    if isinstance(run, SetBackup):
        values["set"] = run.set
        if run.about is not None:
            values["newest_set"] = {
                "set": run.set,
                "complete": run.about.complete,
                "finished_at": run.about.finished_at,
                "checked": run.about.checked or run.about.finished_at,
            }
        values["vanished"] = vanished_json(run.vanished)
        values["with_increments"] = run.with_increments(results)
    return Outcome(
        changed=run.changed or any(result.changed for result in results),
        values=values,
        warnings=(*all_warnings(results), *notes, *_skipped(results)),
        failure=_failure(results),
        sentence=backed_up(values["streams"], context.took, release_line),
    )


def counts(results: t.Sequence[StreamResult]) -> Json:
    """How many streams ended how, and the bytes moved."""
    statuses = [result.status.replace("would_transfer", "transferred") for result in results]
    return {
        "summary": {status: statuses.count(status) for status in ("transferred", "unchanged", "skipped", "failed")},
        "bytes": sum(result.bytes for result in results),
    }


def _skipped(results: t.Sequence[StreamResult]) -> tuple[Note, ...]:
    return tuple(
        Note("stream_skipped", f"skipped: {result.reason}") for result in results if result.status == "skipped"
    )


def _failure(results: t.Sequence[StreamResult]) -> BackupError | None:
    text, word = summary_of_failures(results, "backed up")
    return BackupError(text, error=word or "backup_incomplete") if text else None
