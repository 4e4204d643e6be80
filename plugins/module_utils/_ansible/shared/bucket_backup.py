# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds and checks the backup of one bucket by path, set and before, as the restore of an account does."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import typing as t

from ..._base.lookup import is_dir
from ..._base.notes import Note
from ..._base.paths import is_address
from ..._base.progress import meter
from ..._base.threads import in_thread
from ..._base.times import format_ns, parse_ns
from ..._nats.errors import OptionsError
from ..._nats.kv import stream_of
from ..._repository.checks.backup import Backup, inspect
from ..._repository.errors import PathError, RestoreError
from ..._repository.local.chain import without_later_damage
from ..._repository.local.directory import looks_like_backup, normal_path
from ..._repository.local.sets import held_backup, holds_sets, parse_moment, sets_of
from ..._repository.local.wrong_path import account_path
from ..._restore.account import AccountRestoreOptions, find_members
from ..._restore.keys.plan import KeyOptions
from ..account_restore import chosen_set
from ..module import Context, Outcome

Stop = t.Callable[[], bool]
Read = t.Callable[[Backup, Stop], None]


async def read_backup(context: Context, options: KeyOptions, read: Read) -> Outcome:
    """Let `read` read the backup in a thread. Returns its `path` and `set`, and warnings. Raises NatsError."""

    async def in_account(context: Context, wanted: AccountRestoreOptions, directory: str) -> Outcome:
        params = context.params
        # Without sets there is nothing to choose, but the backup can have increments.
        path, chosen, moment = chosen_set(directory, params if holds_sets(directory) else {**params, "before": None})
        if moment is not None:
            wanted = dataclasses.replace(
                wanted, held=moment.held, only_held=moment.chosen is None, carried=moment.carried
            )
        place, notes = _member(path, wanted, options.bucket)
        async with contextlib.AsyncExitStack() as stack:
            if wanted.arrivals is not None:
                await stack.enter_async_context(wanted.arrivals.fetched(place, 1))
            await _read(place, options, read, by_set=moment is not None)
        named = {"set": os.path.basename(os.path.dirname(place))} if chosen else {}
        return Outcome(False, {"path": place, **named}, warnings=notes)

    wanted = AccountRestoreOptions(streams=(stream_of(options.bucket),))
    if is_address(context.params["path"]):
        from .place_restore import restore_from  # noqa: PLC0415  only places need it, and it loads slowly

        return await restore_from(context, wanted, in_account)
    path = normal_path(context.params["path"])
    own = _stream_backup(path)
    if not own:
        return await in_account(context, wanted, account_path(path))
    if context.params["set"]:
        raise OptionsError(f"path {path} is the backup of one stream, and has no sets. Leave set out.")
    await _read(own, options, read, by_set=False)
    return Outcome(False, {"path": own})


def _stream_backup(path: str) -> str:
    """The directory of one stream's backup; empty if the path is something else."""
    if is_dir(path) and not looks_like_backup(path):
        return ""
    held = held_backup(path)
    return held if looks_like_backup(held) else ""


def _member(path: str, wanted: AccountRestoreOptions, bucket: str) -> tuple[str, tuple[Note, ...]]:
    """The directory of the bucket's backup in that of an account, and a warning if it is older than its set."""
    try:
        found = find_members(path, wanted)
    except OptionsError as exc:
        raise OptionsError(
            f"There is no backup of the bucket {bucket} (the stream {stream_of(bucket)}) in {path}. Correct bucket,"
            " or use another backup.",
            error=exc.error,
        ) from exc
    if not found.members:
        result = found.results[0]
        # This module has no option stale. The directory of the stream does the same.
        text = result.reason.replace("Set stale to restore it", f"Give {result.path} as path to use it")
        raise RestoreError(text, error=getattr(result.failure, "error", "nothing_restored"))
    old = found.carried.get(stream_of(bucket))
    if old is None:
        return found.members[0].path, ()
    text = (
        f"bucket {bucket}: its backup is from {old.current_at or 'an earlier set'}, older than the set, because later"
        f" backups failed: {old.reason}"
    )
    return found.members[0].path, (Note("older_backup", text, cause="later_backups_failed", stream=stream_of(bucket)),)


async def _read(path: str, options: KeyOptions, read: Read, *, by_set: bool) -> None:
    """`by_set`: the sets have shown that this backup is not too young for the moment."""

    def work(stop: Stop) -> None:
        backup = without_later_damage(inspect(path, "quick", stop), options.moment_ns, stop)
        backup.require_valid()
        _require_bucket(backup, options.bucket)
        if options.moment_ns is not None and not by_set:
            _require_moment(backup, options.moment_ns)
        read(backup, stop)

    with meter.waiting(f"Reading the backup of {options.bucket}"):
        await in_thread(work)


def _require_bucket(backup: Backup, bucket: str) -> None:
    if backup.stream == stream_of(bucket):
        return
    other = backup.stream.removeprefix(stream_of(""))
    what = f"the bucket {other}" if other != backup.stream else f"the stream {other}, which is no bucket"
    raise PathError(
        f"path {backup.path} is a backup of {what}. Give a backup of the bucket {bucket}: its stream is"
        f" {stream_of(bucket)}.",
        error="path_other_stream",
    )


def _require_moment(backup: Backup, moment_ns: int) -> None:
    manifest = backup.manifest
    # A backup of the nats command line does not say when it was made. It is not older than its last message.
    first = backup.newest
    if manifest is not None:
        first = parse_ns(manifest.chain["since"] if manifest.chain else manifest.finished_at)
    if moment_ns < first:
        raise PathError(
            f"The backup {backup.path} does not reach back to {format_ns(moment_ns)}: it begins at {format_ns(first)}."
            " Choose a later moment, or an older backup.",
            error="set_not_found",
        )


async def later_set(context: Context) -> str:
    """The name of the first set that was finished after the moment `before`; empty if there is none."""
    params = context.params

    def finished(_stop: Stop) -> list[tuple[str, str]]:
        if not is_address(params["path"]):
            return [(one.name, one.finished_at) for one in sets_of(account_path(normal_path(params["path"])))]
        from ..._repository.remote.sets import set_heads  # noqa: PLC0415  only places need them, and they load slowly
        from .places import account_at  # noqa: PLC0415

        return [(one.name, one.finished_at) for one in set_heads(*account_at(params["path"], params))]

    moment = parse_moment(params["before"])
    return next((name for name, time in await in_thread(finished) if time and parse_moment(time) > moment), "")
