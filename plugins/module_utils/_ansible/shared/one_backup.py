# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds and checks the backup of one stream by path, set and before, as the restore of an account does."""

from __future__ import annotations

import os
import typing as t

from ..._base.lookup import is_dir
from ..._base.notes import Note
from ..._base.paths import is_address
from ..._base.progress import meter
from ..._base.threads import in_thread, to_its_end
from ..._base.times import format_ns, parse_ns
from ..._nats.errors import OptionsError
from ..._nats.kv import stream_of
from ..._nats.model import BUCKETS, Json
from ..._repository.checks.backup import Backup, inspect
from ..._repository.errors import PathError, RestoreError
from ..._repository.local.chain import without_later_damage
from ..._repository.local.directory import looks_like_backup
from ..._repository.local.sets import LATEST, held_backup, holds_sets
from ..._repository.local.wrong_path import account_path
from ..._repository.repository import Repository, store_errors
from ..._repository.window import Behind
from ..._restore.account import AccountRestoreOptions, find_members
from ..._restore.downloads import Downloads
from .restore_source import AccountSource, StreamSource, account_source, local_path, stream_address

Stop = t.Callable[[], bool]
Read = t.Callable[[Backup, Stop], None]


class Wanted(t.NamedTuple):
    """`stream`: empty for whichever one the path is a backup of. `bucket`: its name, if the user gave that instead.

    `before_ns`: the option before. `until_ns`: no later messages are read, so their increments may be damaged.
    """

    stream: str
    bucket: str = ""
    before_ns: int | None = None
    until_ns: int | None = None

    def __str__(self) -> str:
        return f"bucket {self.bucket} (stream {self.stream})" if self.bucket else f"stream {self.stream}"


class Found(t.NamedTuple):
    """A backup that was read. `values`: its `path` and `set`. `later`: the first set after the moment, if any.

    `behind`: it is older than its set, or than the moment. `skipped`: warnings about newer sets that are damaged.
    """

    values: Json
    behind: Behind | None = None
    later: str = ""
    skipped: t.Sequence[Note] = ()


def source_of(params: t.Mapping[str, t.Any], stream: str, *, latest: bool = False) -> AccountSource | StreamSource:
    """Parse the options path, set and before. `latest`: the default for a directory of sets.

    Raises OptionsError and PathError.
    """
    if is_address(params["path"]):
        own = stream_address(params["path"])
        # The prefix of a repository can look like the name of a set.
        own = own if own and (stream in ("", own.stream) or own.stream.startswith(BUCKETS)) else None
    else:
        path = local_path(params)
        own = StreamSource(found) if (found := _stream_backup(path)) else None
        if not (own or holds_sets(account_path(path))):
            # There is nothing to choose, but the backup can have increments.
            params = {**params, "before": None}
        elif latest and not (own or params["set"] or params["before"]):
            params = {**params, "set": LATEST}
    if own and params["set"]:
        raise OptionsError(
            f"path {params['path']} is the backup of a single stream and has no backup sets. Remove the set option."
        )
    return own or account_source(params)


async def read_backup(
    repository: Repository, source: AccountSource | StreamSource, wanted: Wanted, read: Read
) -> Found:
    """Let `read` read the backup in a thread. Raises NatsError."""
    with store_errors():
        if isinstance(source, StreamSource):
            async with source.fetched(repository) as path:
                await _read(repository, path, wanted, read, by_set=False)
            return Found({"path": repository.address_of(path)})
        one, downloads = AccountRestoreOptions(streams=(wanted.stream,)), Downloads(repository)
        path, chosen, options, moment = await in_thread(lambda _stop: source.open(repository, one))
        place, behind = await in_thread(lambda _stop: _member(path, options, downloads, wanted))
        skipped = await in_thread(lambda _stop: source.skipped(repository, chosen))
    async with downloads.fetched(place):
        await _read(repository, place, wanted, read, by_set=moment is not None)
    named = {"set": os.path.basename(os.path.dirname(place))} if chosen else {}
    later = moment.later.name if moment and moment.later is not moment.chosen else ""
    return Found({"path": repository.address_of(place), **named}, behind, later, skipped)


def _stream_backup(path: str) -> str:
    """The directory of one stream's backup; empty if the path is something else."""
    if is_dir(path) and not looks_like_backup(path):
        return ""
    held = held_backup(path)
    return held if looks_like_backup(held) else ""


def _member(
    path: str, options: AccountRestoreOptions, downloads: Downloads, wanted: Wanted
) -> tuple[str, Behind | None]:
    """The directory of the stream's backup in that of an account, and whether it is older than asked for."""
    try:
        found = find_members(path, options, downloads)
    except OptionsError as exc:
        raise OptionsError(
            f"No backup of {wanted} found in {downloads.address_of(path)}. Check the name, or use an earlier backup "
            "if it was deleted.",
            error=exc.error,
        ) from exc
    if not found.members:
        result = found.results[0]
        # This module has no option stale. The directory of the stream does the same.
        text = result.reason.replace("Set stale to restore it", f"Set path to {result.path} to use it")
        raise RestoreError(text, error=getattr(result.failure, "error", "nothing_restored"))
    return found.members[0].path, found.behind.get(wanted.stream)


async def _read(repository: Repository, path: str, wanted: Wanted, read: Read, *, by_set: bool) -> None:
    """`by_set`: the sets have shown that this backup is not too young for the moment."""

    def work(stop: Stop) -> None:
        found = inspect(path, "quick", stop, address=repository.address_of(path))
        until_ns = min(filter(None, (wanted.before_ns, wanted.until_ns)), default=None)
        backup = without_later_damage(found, until_ns, stop)
        backup.require_valid()
        _require_stream(backup, wanted)
        if wanted.before_ns is not None and not by_set:
            _require_moment(backup, wanted.before_ns)
        read(backup, stop)

    with meter.waiting(f"Reading backup {repository.address_of(path)}"):
        await to_its_end(work)


def _require_stream(backup: Backup, wanted: Wanted) -> None:
    if wanted.stream in ("", backup.stream):
        return
    other = backup.stream.removeprefix(stream_of(""))
    what = f"stream {backup.stream}"
    if wanted.bucket and wanted.stream == stream_of(wanted.bucket):
        what = f"bucket {other}" if other != backup.stream else f"{what}, which is not a key-value bucket"
    raise PathError(
        f"path {backup.address} is a backup of {what}. Specify a backup of {wanted}.", error="path_other_stream"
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
