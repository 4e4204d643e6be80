# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_account_backup: its options, and what it returns."""

from __future__ import annotations

import typing as t

from .._backup.account import AccountBackup, AccountOptions
from .._backup.plan import AS_BEFORE
from .._backup.sets import SetBackup
from .._base.notes import Note
from .._base.paths import is_address
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._nats.session import Session
from .._repository.errors import BackupError
from .._repository.local.vanished import vanished_json
from .._repository.local.wrong_path import backup_directory
from .._repository.repository import Repository
from .._repository.results import StreamResult, all_warnings, result_json, summary_of_failures
from .._repository.selection import shard_of
from .argspec import COPIES, SHARD, ArgumentSpec, named, positive
from .module import Context, Outcome
from .shared.backup import TRANSFER, backup_options, counts
from .shared.lock import LOCK, lock_streams, under_lock
from .shared.repository import in_repository
from .shared.sentences import backup_sentence

ACCOUNT_BACKUP = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        "parallel": {"type": "int", "default": 4},
        "on_error": {"type": "str", "choices": ["continue", "stop"], "default": "continue"},
        "prune": {"type": "bool", "default": False},
        "sets": {"type": "bool", "default": False},
        "consistent": {"type": "bool", "default": False},
        "allow_empty": {"type": "bool", "default": False},
        "given_up": {"type": "list", "elements": "str", "default": []},
        **COPIES,
        **SHARD,
        **LOCK,
        **TRANSFER,
        "mode": {"type": "str", "choices": ["full", "incremental", "auto", AS_BEFORE], "default": "full"},
    }
)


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
        consistent=params["consistent"],
    )
    if options.consistent and options.shard and len(options.shard.hosts) > 1:
        raise OptionsError(
            "consistent requires one run for all streams, but shard_hosts splits them across hosts. Remove one of "
            "the two options."
        )
    if params["sets"] and params["prune"]:
        raise OptionsError(
            "prune cannot be combined with sets, because a new backup set never contains deleted streams. To remove "
            "old backup sets, use jetstream_backup_prune."
        )
    if params["mode"] == AS_BEFORE and not params["sets"]:
        raise OptionsError(
            "mode as_before takes the mode from the newest backup set. Set sets to true, or choose another mode."
        )
    check, allow_empty, given_up = context.check_mode, params["allow_empty"], tuple(params["given_up"])

    async def work(repository: Repository) -> Outcome:
        def make(session: Session) -> AccountBackup:
            if not params["sets"]:
                return AccountBackup(session, repository.path, options, check=check, allow_empty=allow_empty)
            return SetBackup(session, repository, options, check=check, allow_empty=allow_empty, given_up=given_up)

        return await _back_up(context, repository.address, make)

    return await in_repository(_checked_path(params["path"], options, sets=params["sets"]), params, work)


def _checked_path(path: str, options: AccountOptions, *, sets: bool) -> str:
    if not is_address(path):
        path = backup_directory(path, sets=sets)
    elif not sets:
        raise OptionsError("path is a remote repository, which supports only backup sets. Set sets to true.")
    elif options.shard:
        raise OptionsError(
            "shard_hosts requires a persistent directory, but path is a remote repository. Remove shard_hosts."
        )
    return path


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
    if not context.check_mode:
        values["consistent"] = run.consistent
    if isinstance(run, SetBackup):
        values["set"] = run.set
        if run.about is not None:
            values["newest_set"] = {
                "set": run.set,
                "complete": run.about.complete,
                "consistent": run.about.consistent,
                "finished_at": run.about.finished_at,
                "checked": run.about.checked or run.about.finished_at,
            }
        values["vanished"] = vanished_json(run.vanished, run.advice)
        values["with_increments"] = run.with_increments(results)
    return Outcome(
        changed=run.changed or any(result.changed for result in results),
        values=values,
        warnings=(*all_warnings(results), *notes, *_skipped(results)),
        failure=_failure(results),
        sentence=backup_sentence(values["streams"], context.took, release_line),
    )


def _skipped(results: t.Sequence[StreamResult]) -> tuple[Note, ...]:
    return tuple(
        Note("stream_skipped", f"skipped: {result.reason}", cause="not_backed_up", stream=result.stream)
        for result in results
        if result.status == "skipped"
    )


def _failure(results: t.Sequence[StreamResult]) -> BackupError | None:
    text, word = summary_of_failures(results, "backed up")
    return BackupError(text, error=word or "backup_incomplete") if text else None
