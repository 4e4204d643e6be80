# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds and checks the backup of one bucket by path, set and before, as the restore of an account does."""

from __future__ import annotations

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
from ..._nats.model import Json
from ..._repository.checks.backup import Backup, inspect
from ..._repository.errors import PathError, RestoreError
from ..._repository.local.chain import without_later_damage
from ..._repository.local.directory import looks_like_backup, normal_path
from ..._repository.local.sets import held_backup, holds_sets
from ..._repository.local.wrong_path import account_path
from ..._repository.repository import Repository, store_errors
from ..._repository.window import HISTORY_MISSING
from ..._restore.account import AccountRestoreOptions, find_members
from ..._restore.downloads import Downloads
from ..._restore.keys.plan import KeyOptions
from .restore_source import AccountSource, StreamSource, account_source, stream_address

Stop = t.Callable[[], bool]
Read = t.Callable[[Backup, Stop], None]


class Found(t.NamedTuple):
    """A backup that was read. `values`: its `path` and `set`. `later`: the first set after the moment, if any."""

    values: Json
    warnings: tuple[Note, ...] = ()
    later: str = ""


def bucket_source(params: t.Mapping[str, t.Any]) -> AccountSource | StreamSource:
    """Parse the options path, set and before. Raises OptionsError and PathError."""
    if is_address(params["path"]):
        own = stream_address(params["path"])
        # The prefix of a repository can look like the name of a set.
        own = own if own and own.stream.startswith(stream_of("")) else None
    else:
        path = normal_path(params["path"])
        own = StreamSource(found) if (found := _stream_backup(path)) else None
        if not (own or holds_sets(account_path(path))):
            # There is nothing to choose, but the backup can have increments.
            params = {**params, "before": None}
    if own and params["set"]:
        raise OptionsError(
            f"path {params['path']} is the backup of a single stream and has no backup sets. Remove the set option."
        )
    return own or account_source(params)


async def read_backup(
    repository: Repository, source: AccountSource | StreamSource, options: KeyOptions, read: Read
) -> Found:
    """Let `read` read the backup in a thread. Raises NatsError."""
    with store_errors():
        if isinstance(source, StreamSource):
            async with source.fetched(repository) as path:
                await _read(repository, path, options, read, by_set=False)
            return Found({"path": repository.address_of(path)})
        one, downloads = AccountRestoreOptions(streams=(stream_of(options.bucket),)), Downloads(repository)
        path, chosen, wanted, moment = await in_thread(lambda _stop: source.open(repository, one))
        place, notes = await in_thread(lambda _stop: _member(path, wanted, downloads, options.bucket))
    async with downloads.fetched(place):
        await _read(repository, place, options, read, by_set=moment is not None)
    named = {"set": os.path.basename(os.path.dirname(place))} if chosen else {}
    later = moment.later.name if moment and moment.later is not moment.chosen else ""
    return Found({"path": repository.address_of(place), **named}, notes, later)


def _stream_backup(path: str) -> str:
    """The directory of one stream's backup; empty if the path is something else."""
    if is_dir(path) and not looks_like_backup(path):
        return ""
    held = held_backup(path)
    return held if looks_like_backup(held) else ""


def _member(
    path: str, wanted: AccountRestoreOptions, downloads: Downloads, bucket: str
) -> tuple[str, tuple[Note, ...]]:
    """The directory of the bucket's backup in that of an account, and a warning if it is older than its set."""
    try:
        found = find_members(path, wanted, downloads)
    except OptionsError as exc:
        raise OptionsError(
            f"No backup of bucket {bucket} (stream {stream_of(bucket)}) found in {downloads.address_of(path)}. Check "
            "the bucket name, or use another backup.",
            error=exc.error,
        ) from exc
    if not found.members:
        result = found.results[0]
        # This module has no option stale. The directory of the stream does the same.
        text = result.reason.replace("Set stale to restore it", f"Set path to {result.path} to use it")
        raise RestoreError(text, error=getattr(result.failure, "error", "nothing_restored"))
    old = found.behind.get(stream_of(bucket))
    # The live bucket and the next backup can have the missing history. The restore warns unless they do.
    warnings = (old.warning(stream_of(bucket), f"bucket {bucket}"),) if old and old.cause != HISTORY_MISSING else ()
    return found.members[0].path, warnings


async def _read(repository: Repository, path: str, options: KeyOptions, read: Read, *, by_set: bool) -> None:
    """`by_set`: the sets have shown that this backup is not too young for the moment."""

    def work(stop: Stop) -> None:
        found = inspect(path, "quick", stop, address=repository.address_of(path))
        backup = without_later_damage(found, options.moment_ns, stop)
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
    what = f"bucket {other}" if other != backup.stream else f"stream {other}, which is not a key-value bucket"
    raise PathError(
        f"path {backup.address} is a backup of {what}. Specify a backup of bucket {bucket} (stream "
        f"{stream_of(bucket)}).",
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
            f"Backup {backup.address} does not cover {format_ns(moment_ns)}: its earliest recovery point is "
            f"{format_ns(first)}. Choose a later time or an older backup.",
            error="set_not_found",
        )
