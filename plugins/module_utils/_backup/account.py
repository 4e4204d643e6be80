# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backs up the streams of an account, several at once. Each new backup appears complete or not at all."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import typing as t

from .._base.directories import directory as opened
from .._base.directories import make_directories, remove_tree
from .._base.notes import Note
from .._base.paths import LOCK_STREAM, is_probe
from .._base.progress import meter
from .._base.threads import Worker
from .._nats.errors import ConnectionLostError, NatsError
from .._nats.model import Listing, StreamInfo
from .._nats.session import Session
from .._repository.errors import BackupError, InvalidBackupError, NewerBackupError, PathError
from .._repository.local import set_file as setfile
from .._repository.local.commit import Committer
from .._repository.local.directory import (
    Staging,
    check_directory_path,
    interrupted_below,
    looks_like_backup,
    os_errors,
)
from .._repository.local.set_file import SetFile
from .._repository.local.sets import load_head
from .._repository.local.stream_directory import (
    colliding_names,
    directory_of,
    foreign_entries,
    refused_names,
    unreachable_streams,
)
from .._repository.manifest import Manifest
from .._repository.results import StreamResult, failed
from .._repository.selection import Selector, Shard
from .full import BackupOptions
from .preflight import check_memory, release_line_notes
from .stream import check_sizes, glances, predict_backup, transfer_if_changed

_STOPPED = "an earlier stream failed and on_error is stop"


@dataclasses.dataclass(frozen=True)
class AccountOptions:
    """Which streams to back up, and how many at once. `locks`: streams that the run itself creates."""

    streams: tuple[str, ...] = ("*",)
    exclude: tuple[str, ...] = ()
    parallel: int = 4
    on_error: str = "continue"
    prune: bool = False
    stream: BackupOptions = dataclasses.field(default_factory=BackupOptions)
    shard: Shard | None = None
    locks: tuple[str, ...] = ()


class AccountBackup:
    """One run over the streams of an account. Use `run` once."""

    def __init__(
        self, session: Session, path: str, options: AccountOptions, *, check: bool, allow_empty: bool = False
    ) -> None:
        self._session = session
        self._path = path
        self._options = options
        self._check, self._allow_empty = check, allow_empty
        self._stop = False
        self._selector = Selector((), options.streams, options.exclude)
        #: Streams whose names cannot be directory names. They are reported as failures.
        self._refused: dict[str, StreamResult] = {}
        #: Streams that somebody deleted during this run.
        self._deleted: set[str] = set()
        self._glanced: dict[str, Manifest | None] = {}
        self._glances = True
        self.changed = False

    async def run(self) -> tuple[list[StreamResult], list[str]]:
        """Back up every selected stream. Returns their results, sorted by name, and warnings about the account.

        Raises errors of the whole run. The failure of a stream is in its result.
        """
        check_account_directory(self._path)
        try:
            self._require_account(load_head(self._path))
        except NewerBackupError:
            raise
        except InvalidBackupError:
            pass  # A damaged file is written again.
        listing, notes = await self._look()
        if self._check:
            results = await self._predict_all(listing)
            return results, [*notes, *self._note_deleted(listing)]
        with Staging(self._path) as staging, Worker() as writer, Worker() as publisher:
            prepare_account_directory(self._path)
            self._refuse(listing, staging.stage)
            committer = Committer(staging, publisher)
            results = await self._back_up_all(listing, staging, committer, writer)
            with os_errors(self._path):
                warnings = [*notes, *self._note_deleted(listing)]
                setfile.update(self._path, self._session.account, results, self._existing(listing))
        return results, warnings

    def _require_account(self, about: SetFile | None) -> None:
        """Raise PathError if the directory has backups of another account."""
        if about and about.account and self._session.account not in ("", about.account):
            raise PathError(
                f"path {self._path} has backups of the account {about.account}, but these credentials belong to"
                f" {self._session.account}. Give each account its own directory, or correct the credentials.",
                error="path_other_account",
            )

    async def _look(self) -> tuple[Listing[StreamInfo], tuple[str, ...]]:
        """The streams of the account, and warnings about this server version. Raises OptionsError."""
        check_sizes(self._session.js, self._options.stream)
        listing = await self._session.js.streams()
        self._selector = Selector(listing.names, self._options.streams, self._options.exclude)
        self._refuse(listing)
        self._selector.require_named()
        notes = release_line_notes(self._session.js, self._chosen(listing), self._options.stream.critical)
        return listing, (*self._selector.warnings(), *notes)

    async def _predict_all(self, listing: Listing[StreamInfo]) -> list[StreamResult]:
        """What a backup of the chosen streams would do."""
        chosen, results = self._chosen(listing), []
        meter.plan([info.bytes for info in chosen])
        for info in chosen:
            # Comparing a large backup with its digest takes time, too.
            with meter.stream(info.name, info.bytes):
                results.append(await self._predict(info))
        return self._with_failures(results, listing)

    async def _back_up_all(
        self, listing: Listing[StreamInfo], staging: Staging, committer: Committer | None, writer: Worker
    ) -> list[StreamResult]:
        """Back up the chosen streams. Without `committer`, the new backups stay in the workplace."""
        chosen, slots = self._chosen(listing), asyncio.Semaphore(self._options.parallel)
        meter.plan([info.bytes for info in chosen])
        if self._glances:
            self._glanced = await glances({info.name: self._place(info.name) for info in chosen}, self._options.stream)
        done = await asyncio.gather(*(self._back_up(info, slots, staging, committer, writer) for info in chosen))
        return self._with_failures(done, listing)

    def _chosen(self, listing: Listing[StreamInfo]) -> list[StreamInfo]:
        named = {info.name: info for info in listing.items if info.name not in self._refused}
        return [info for name, info in named.items() if self._selected(name)]

    def _selected(self, name: str) -> bool:
        shard, own = self._options.shard, name in self._options.locks or is_probe(name)
        return name in self._selector and not own and (shard is None or shard.has(name))

    def _refuse(self, listing: Listing[StreamInfo], directory: str = "") -> None:
        """Note names that cannot be directory names, or that the file system of `directory` cannot tell apart."""
        wanted = {name for name in listing.names if self._selected(name)} - set(self._refused)
        self._refused.update(
            colliding_names(self._path, wanted, directory) if directory else refused_names(self._path, wanted)
        )

    def _with_failures(self, done: list[StreamResult], listing: Listing[StreamInfo]) -> list[StreamResult]:
        """The results, sorted by name, with those of streams that do not answer or whose names were refused."""
        silent = [
            failed(name, self._place(name), failure)
            for name, failure in unreachable_streams(listing).items()
            if name not in self._refused and self._selected(name)
        ]
        return sorted([*done, *silent, *self._refused.values()], key=lambda result: result.stream)

    def _place(self, name: str) -> str:
        """The directory of a stream's earlier backup."""
        return directory_of(self._path, name)

    def _options_for(self, info: StreamInfo) -> BackupOptions:
        if info.config.get("retention", "limits") == "limits":
            return self._options.stream
        return dataclasses.replace(self._options.stream, consumers=True)

    async def _predict(self, info: StreamInfo) -> StreamResult:
        path = self._place(info.name)
        try:
            check_memory(self._session.js, info)
        except BackupError as exc:
            return StreamResult(info.name, "skipped", path, reason=exc.message, failure=exc)
        try:
            return await predict_backup(
                self._session, info, path, self._options_for(info), self._glanced.get(info.name)
            )
        except NatsError as exc:
            return failed(info.name, path, exc)

    async def _back_up(
        self,
        info: StreamInfo,
        slots: asyncio.Semaphore,
        staging: Staging,
        committer: Committer | None,
        writer: Worker,
    ) -> StreamResult:
        path, options = self._place(info.name), self._options_for(info)
        with committer.expecting() if committer else contextlib.nullcontext():
            async with slots:
                if self._stop:
                    return StreamResult(info.name, "skipped", path, reason=_STOPPED)
                try:
                    check_memory(self._session.js, info)
                except BackupError as exc:
                    return StreamResult(info.name, "skipped", path, reason=exc.message, failure=exc)
                known = self._glanced.pop(info.name, None)
                try:
                    with meter.stream(info.name, info.bytes):
                        result = await transfer_if_changed(self._session, info, path, options, staging, writer, known)
                except NatsError as exc:
                    return await self._failure(info.name, path, exc)
        if result.changed and committer is not None:
            try:
                # Outside of the slot: the next stream is transferred while this one is synced to the disk.
                await committer.commit(os.path.join(staging.stage, info.name), path)
            except NatsError as exc:
                return await self._failure(info.name, path, exc)
        if options.consumers and not self._options.stream.consumers:
            retention = info.config.get("retention")
            note = Note(
                "consumers_included", f"stream {info.name} has {retention} retention: its consumers were backed up too."
            )
            return dataclasses.replace(result, warnings=(*result.warnings, note))
        return result

    async def _failure(self, name: str, path: str, failure: NatsError) -> StreamResult:
        """The result of a failed backup. If somebody deleted the stream meanwhile, it is not a failure."""
        if not isinstance(failure, ConnectionLostError):
            with contextlib.suppress(NatsError):
                if await self._session.run(lambda js: js.find_stream(name)) is None:
                    self._deleted.add(name)
                    return StreamResult(name, "skipped", path, reason="it was deleted during the backup")
        self._stop |= self._options.on_error == "stop" or isinstance(failure, ConnectionLostError)
        return failed(name, path, failure)

    def _existing(self, listing: Listing[StreamInfo]) -> set[str]:
        """The names of the account's streams at the end of this run."""
        return listing.names - self._deleted

    def _is_empty(self, existing: t.AbstractSet[str]) -> bool:
        """Whether the account has no streams of its applications."""
        return existing <= {*self._options.locks, LOCK_STREAM}

    def _require_streams(self, existing: set[str], directory: str, count: int) -> None:
        """Refuse to give up `count` backups because the account is empty: its cluster may have lost everything."""
        if count and self._is_empty(existing) and not self._allow_empty:
            raise BackupError(
                f"The account has no streams at all, but {directory} has {count}. All backups are kept. If the cluster"
                " lost the streams, restore them. If somebody deleted them on purpose, set allow_empty.",
                error="account_emptied",
            )

    def _note_deleted(self, listing: Listing[StreamInfo]) -> list[Note]:
        """Report backups of streams that no longer exist, or prune them; returns warnings."""
        names = self._existing(listing)
        if self._options.prune:
            kept = [name for name in backups_in(self._path) if name not in names]
            self._require_streams(names, f"its backup {self._path}", len(kept))
        pruned, warnings = clean_account_directory(self._path, names, prune=self._options.prune, check=self._check)
        self.changed |= pruned
        return warnings


# ------------------------------------------------------------
# The directory of an account's backup without sets. It may contain only directories of streams.


def check_account_directory(path: str) -> None:
    """Refuse a directory that has anything other than backups of streams. Raises PathError."""
    check_directory_path(path)
    if not os.path.isdir(path):
        return
    debris = interrupted_below(path)
    for name in sorted(set(os.listdir(path)).difference(*debris.values())):
        if not os.path.isdir(os.path.join(path, name)) or os.path.islink(os.path.join(path, name)):
            raise PathError(
                f"path {path} is not the backup of an account: it holds the file {name}. Nothing was changed. Give an"
                " empty directory, or one that has only backups of streams, each in a directory with the stream's"
                " name.",
                error="path_not_backup",
            )


def prepare_account_directory(path: str) -> None:
    """Create the directory, and remove what killed runs left in it. Raises PathError, LockedError."""
    with os_errors(path):
        make_directories(path)
        for name in interrupted_below(path):
            with Staging(os.path.join(path, name)):
                pass  # entering removes it


def backups_in(path: str) -> list[str]:
    """The names of the streams that have a backup in the directory."""
    names = os.listdir(path) if os.path.isdir(path) else ()
    return [name for name in names if not name.startswith(".") and looks_like_backup(os.path.join(path, name))]


def clean_account_directory(
    path: str, existing: t.Collection[str], *, prune: bool, check: bool
) -> tuple[bool, list[Note]]:
    """Remove backups of streams that no longer exist, if `prune` is set; else return warnings that name them.

    Also returns whether any backup was removed, or with `check` would be.
    """
    warnings: list[Note] = []
    pruned = False
    for name in sorted(os.listdir(path)) if os.path.isdir(path) else ():
        directory = os.path.join(path, name)
        if name in existing or name.startswith("."):
            continue
        if not os.path.isdir(directory) or foreign_entries(directory):
            warnings.append(
                Note("unknown_directory", f"{directory} is not the backup of a stream. It was not changed.")
            )
        elif not prune:
            warnings.append(
                Note(
                    "stream_deleted",
                    f"stream {name}: the stream no longer exists, but {directory} still has its backup. A restore of"
                    " the account does not use it. Set prune to remove it.",
                )
            )
        else:
            pruned = True
            if not check:
                with os_errors(directory), opened(path, follow=False) as folder:
                    remove_tree(name, folder)
    return pruned, warnings
