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
from .._base.directories import remove_tree
from .._base.files import UnreadableError, make_directories
from .._base.lookup import is_dir, names_in
from .._base.notes import Note
from .._base.paths import LOCK_STREAM, is_probe
from .._base.progress import meter
from .._base.text import count
from .._base.threads import Worker
from .._nats.errors import ConnectionLostError, NatsError
from .._nats.model import Listing, StreamInfo, is_queue
from .._nats.session import Session
from .._nats.unfinished import being_restored
from .._repository.errors import BackupError, InvalidBackupError, NewerBackupError, PathError
from .._repository.local import merge_log
from .._repository.local import set_file as setfile
from .._repository.local.commit import Committer
from .._repository.local.directory import (
    Staging,
    check_directory_path,
    clear_interrupted,
    interrupted_below,
    looks_like_backup,
    os_errors,
)
from .._repository.local.previous import DIRECTORIES
from .._repository.local.set_file import SetFile
from .._repository.local.sets import load_head
from .._repository.local.stream_directory import (
    colliding_names,
    directory_of,
    foreign_entries,
    refused_names,
    unreachable_streams,
)
from .._repository.manifest import Manifest, load_manifest
from .._repository.results import StreamResult, failed
from .._repository.selection import Selector, Shard
from .._repository.writer import PreviousBackups
from .options import BackupOptions, check_sizes
from .order import Count, Order, Positions, left_behind, other_accounts
from .plan import Target, glances
from .preflight import check_memory, clock_notes, is_incomplete, release_line_notes, restore_unfinished
from .slots import USUAL, Slots, held_until
from .stream import predict_backup, transfer_if_changed

_STOPPED = "an earlier stream failed and on_error is stop"


@dataclasses.dataclass(frozen=True)
class AccountOptions:
    """Which streams to back up, and how many at once. `locks`: streams that the run itself creates.

    `consistent`: take them in the order of `order.py`.
    """

    streams: tuple[str, ...] = ("*",)
    exclude: tuple[str, ...] = ()
    parallel: int = USUAL
    on_error: str = "continue"
    prune: bool = False
    stream: BackupOptions = dataclasses.field(default_factory=BackupOptions)
    shard: Shard | None = None
    locks: tuple[str, ...] = ()
    consistent: bool = False


class AccountBackup:
    """One run over the streams of an account. Use `run` once."""

    def __init__(
        self, session: Session, path: str, options: AccountOptions, *, check: bool, allow_empty: bool = False
    ) -> None:
        self._session = session
        #: The directory with the files, and what results and messages call it.
        self._path = self._address = path
        self._options = options
        self._check, self._allow_empty = check, allow_empty
        self._stop = False
        self._selector = Selector((), options.streams, options.exclude)
        #: Streams whose names cannot be directory names. They are reported as failures.
        self._refused: dict[str, StreamResult] = {}
        #: Streams that somebody deleted during this run.
        self._deleted: set[str] = set()
        #: Streams that a restore has deleted or not yet finished. They keep their last backups.
        self._restoring: set[str] = set()
        self._glanced: dict[str, Manifest | None] = {}
        self._glances = True
        self._backups: PreviousBackups = DIRECTORIES
        self._order: Order | None = None
        #: Why the streams of this run may not fit together.
        self._doubts: list[Note] = []
        #: The file of the directory, while it says that the backups are consistent.
        self._promise: SetFile | None = None
        self.changed = False
        #: After the run: whether the backups are proven to be consistent, by this run or by the one that took them.
        self.consistent = False

    async def run(self) -> tuple[list[StreamResult], list[Note]]:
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
            return results, [*notes, *self._note_deleted(listing), *self._doubts]
        with Staging(self._path) as staging, Worker() as writer, Worker() as publisher:
            prepare_account_directory(self._path)
            self._refuse(listing, staging.stage)
            with contextlib.suppress(InvalidBackupError):
                about = load_head(self._path)
                self._promise = setfile.load(self._path) if about and about.consistent else None
            committer = Committer(staging, publisher)
            # Until all new backups are there, the earlier ones stay: they may fit together, and a mixture does not.
            at_once = None if self._options.consistent else committer
            results, listing = await self._back_up_all(listing, staging, at_once, writer)
            if at_once is None:
                results = await asyncio.gather(*(self._commit(one, staging, committer) for one in results))
                self._doubts = self._judge(results, listing)
            self.consistent = self._promise is not None or self._proven
            with os_errors(self._path):
                warnings = [*notes, *self._note_deleted(listing), *(() if self.consistent else self._doubts)]
                account, existing = self._session.account, self._existing(listing)
                setfile.update(self._path, account, results, existing, consistent=self.consistent)
        return results, warnings

    @property
    def _proven(self) -> bool:
        """Whether this run has proven that its backups are consistent."""
        return self._options.consistent and not self._doubts

    def _require_account(self, about: SetFile | None) -> None:
        """Raise PathError if the directory has backups of another account."""
        if about and about.account and self._session.account not in ("", about.account):
            raise PathError(
                f"path {self._address} contains backups of account {about.account}, but the credentials belong to "
                f"account {self._session.account}. Use a separate directory for each account, or correct the "
                "credentials.",
                error="path_other_account",
            )

    async def _look(self) -> tuple[Listing[StreamInfo], tuple[Note, ...]]:
        """The streams of the account, and warnings about this server version. Raises OptionsError."""
        check_sizes(self._session.js, self._options.stream)
        listing = self._without_restoring(await self._session.js.streams())
        self._selector = Selector(listing.names, self._options.streams, self._options.exclude)
        self._refuse(listing)
        self._selector.require_named()
        js, chosen = self._session.js, self._chosen(listing)
        await js.ask_leaders(chosen)
        if len(chosen) > 1:
            js.connection.subscriptions.expect_several()
        notes = release_line_notes(js, chosen, self._options.stream.critical)
        elsewhere = other_accounts(chosen) if self._options.consistent else ()
        return listing, (*self._selector.warnings(), *notes, *clock_notes(chosen), *elsewhere)

    def _without_restoring(self, listing: Listing[StreamInfo]) -> Listing[StreamInfo]:
        """The list in which these streams exist without a state, so that none counts as deleted or rolled back."""
        complete = {info.name for info in listing.items if not is_incomplete(info)}
        self._restoring = {being_restored(info.config) for info in listing.items} - complete - {""}
        items = tuple(info for info in listing.items if info.name not in self._restoring)
        return dataclasses.replace(listing, items=items, missing=tuple(sorted({*listing.missing, *self._restoring})))

    async def _list_again(self, staging: Staging) -> Listing[StreamInfo]:
        """The streams of the account between two rounds."""
        listing = self._without_restoring(await self._session.run(lambda js: js.streams()))
        if listing.names - self._selector.names:
            self._refuse(listing)
            self._refuse(listing, staging.stage)
        return listing

    async def _predict_all(self, listing: Listing[StreamInfo]) -> list[StreamResult]:
        """What a backup of the chosen streams would do."""
        chosen, results = self._chosen(listing), []
        meter.plan([info.bytes for info in chosen])
        for info in chosen:
            # Comparing a large backup with its digest takes time, too.
            with meter.stream(info.name, info.bytes):
                results.append(await self._predict(info))
        results = self._with_failures(results, listing)
        self._doubts = self._judge(results, listing)
        return results

    async def _back_up_all(
        self, listing: Listing[StreamInfo], staging: Staging, committer: Committer | None, writer: Worker
    ) -> tuple[list[StreamResult], Listing[StreamInfo]]:
        """Back up the chosen streams. Without `committer`, the new backups stay in the workplace.

        Returns the results, and the newest list of the streams.
        """
        chosen = self._chosen(listing)
        slots = Slots(self._session.js, self._options.parallel, exact=self._options.on_error == "stop")
        meter.plan([info.bytes for info in chosen])
        if self._glances:
            paths = {info.name: self._place(info.name) for info in chosen}
            self._glanced = await glances(self._backups, paths, self._options.stream)

        async def take(infos: t.Sequence[StreamInfo]) -> list[StreamResult]:
            return await asyncio.gather(*(self._back_up(info, slots, staging, committer, writer) for info in infos))

        if not self._options.consistent:
            return self._with_failures(await take(chosen), listing), listing
        done, listing = await self._in_order(listing, staging, take)
        results = self._with_failures(done, listing)
        self._doubts = self._judge(results, listing)
        return results, listing

    async def _in_order(
        self,
        listing: Listing[StreamInfo],
        staging: Staging,
        take: t.Callable[[t.Sequence[StreamInfo]], t.Awaitable[list[StreamResult]]],
    ) -> tuple[list[StreamResult], Listing[StreamInfo]]:
        """Read the positions, then take the streams in rounds. Returns their results, and the newest list."""
        chosen, done = self._chosen(listing), dict[str, StreamResult]()
        order = self._order = Order(self._session, chosen, listing.names)
        asked = [info for info in chosen if self._asks_positions(info)]
        await order.read_positions(asked)
        stale = bool(asked)
        while True:
            if stale and not self._stop:
                listing = await self._list_again(staging)
                chosen = self._chosen(listing)
                order.rounds.listed(chosen, listing.names)
            infos = order.rounds.next(chosen, again=not self._stop)
            # A result without a transfer says nothing about the backup that an earlier round left in the workplace.
            results = [
                (info, result)
                for info, result in zip(infos, await take(infos))
                if info.name not in done or result.changed or result.status == "failed"
            ]
            done.update((info.name, result) for info, result in results)
            await order.note(chosen, results)
            stale = order.rounds.needs_list(chosen)
            if not (infos and stale):
                break
        for name in done.keys() - self._existing(listing):
            done[name] = self._deleted_meanwhile(name, done[name].path)
        return list(done.values()), listing

    def _asks_positions(self, info: StreamInfo) -> bool:
        """Whether a consistent run has to read the consumers of a stream."""
        return bool(info.state.consumer_count) and (self._options.stream.consumers or is_queue(info.config))

    def _positions(self, info: StreamInfo) -> Positions | None:
        return self._order.positions(info) if self._order else None

    def _judge(self, results: t.Sequence[StreamResult], listing: Listing[StreamInfo]) -> list[Note]:
        """Why the backups may not be consistent. In check mode, only what is known in advance."""
        if not self._options.consistent:
            return []
        infos = {info.name: info for info in listing.items}
        if not any(info.state.consumer_count or is_queue(info.config) for info in infos.values()) and not any(
            result.status == "failed" or (result.manifest and result.manifest.consumers) for result in results
        ):
            return []  # nothing counts as acknowledged
        good = {result.stream for result in results if result.status not in ("failed", "skipped")}
        behind = []
        for name in self._existing(listing) - (good.intersection(self._order.rounds.taken) if self._order else good):
            earlier, info = self._earlier(name), infos.get(name)
            has = Count.of(earlier.created, earlier.state) if earlier else Count("", 0, 0, 0)
            if (earlier or self._selected(name)) and (info is None or Count.of(info.created, info.state).has_more(has)):
                behind.append(name)
        return [*left_behind(behind), *(self._order.doubts() if self._order else ())]

    def _earlier(self, name: str) -> Manifest | None:
        """The manifest of the backup that a stream keeps if this run takes none."""
        try:
            return None if name in self._refused else load_manifest(self._place(name))
        except (InvalidBackupError, PathError):
            return None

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
            colliding_names(self._path, wanted, directory) if directory else refused_names(self._address, wanted)
        )

    def _with_failures(self, done: list[StreamResult], listing: Listing[StreamInfo]) -> list[StreamResult]:
        """The results, sorted by name, with those of streams that do not answer or whose names were refused."""
        silent = {
            name: failed(name, self._place(name), failure)
            for name, failure in unreachable_streams(listing).items()
            if name not in self._refused and self._selected(name)
        }
        for name in self._restoring.intersection(silent):
            error = restore_unfinished(name)
            silent[name] = StreamResult(name, "skipped", self._place(name), reason=error.message, failure=error)
        results = {**silent, **self._refused, **{result.stream: result for result in done}}
        return [results[name] for name in sorted(results)]

    def _place(self, name: str) -> str:
        """The directory of a stream's earlier backup."""
        return directory_of(self._path, name)

    def _log(self, name: str) -> merge_log.MergeLog:
        return merge_log.in_directory(self._place(name))

    def _options_for(self, info: StreamInfo) -> BackupOptions:
        options, positions = self._options.stream, self._positions(info)
        if info.config.get("retention", "limits") == "limits" and positions is None:
            return options
        return dataclasses.replace(options, consumers=options.consumers or is_queue(info.config), positions=positions)

    async def _predict(self, info: StreamInfo) -> StreamResult:
        path = self._place(info.name)
        try:
            check_memory(self._session.js, info)
        except BackupError as exc:
            return StreamResult(info.name, "skipped", path, reason=exc.message, failure=exc)
        try:
            return await predict_backup(
                self._session, info, Target(path, self._log(info.name), self._backups), self._options_for(info)
            )
        except (NatsError, UnreadableError) as exc:
            return failed(info.name, path, exc)

    async def _back_up(
        self,
        info: StreamInfo,
        slots: Slots,
        staging: Staging,
        committer: Committer | None,
        writer: Worker,
    ) -> StreamResult:
        path, options = self._place(info.name), self._options_for(info)
        target = Target(path, self._log(info.name), self._backups, self._glanced.pop(info.name, None))
        slot, snapshot_slot = slots.of(info, target.glanced if options.mode == "incremental" else None)
        with committer.expecting() if committer else contextlib.nullcontext():
            async with slot, contextlib.AsyncExitStack() as held:
                if self._stop:
                    return StreamResult(info.name, "skipped", path, reason=_STOPPED)
                try:
                    check_memory(self._session.js, info)
                except BackupError as exc:
                    return StreamResult(info.name, "skipped", path, reason=exc.message, failure=exc)
                try:
                    with meter.stream(info.name, info.bytes):
                        result = await transfer_if_changed(
                            self._session, info, target, options, staging, writer, held_until(snapshot_slot, held)
                        )
                except (NatsError, UnreadableError) as exc:
                    return await self._failure(info.name, path, exc)
                if result.changed:
                    await self._hand_over(directory_of(staging.stage, info.name))
        if committer is not None:
            # Outside of the slot: the next stream is transferred while this one is synced to the disk.
            result = await self._commit(result, staging, committer)
        if result.manifest and options.consumers and not self._options.stream.consumers:
            retention = info.config.get("retention")
            note = Note(
                "consumers_included",
                f"stream {info.name} has {retention} retention, so its consumers were included in the backup.",
                stream=info.name,
            )
            return dataclasses.replace(result, warnings=(*result.warnings, note))
        return result

    async def _hand_over(self, _staged: str) -> None:
        """A new backup is ready. Its stream still has its slots, so these also limit the staging space."""

    async def _commit(self, result: StreamResult, staging: Staging, committer: Committer) -> StreamResult:
        """Move a new backup from the workplace to its directory."""
        if not result.changed:
            return result
        try:
            if self._promise is not None:
                # A run that is killed from here on leaves backups of two runs.
                with os_errors(self._path):
                    setfile.store(self._path, dataclasses.replace(self._promise, consistent=False))
                self._promise = None
            await committer.commit(os.path.join(staging.stage, result.stream), result.path)
        except NatsError as exc:
            return await self._failure(result.stream, result.path, exc)
        return result

    def _deleted_meanwhile(self, name: str, path: str) -> StreamResult:
        self._deleted.add(name)
        return StreamResult(name, "skipped", path, reason="it was deleted during the backup")

    async def _failure(self, name: str, path: str, failure: Exception) -> StreamResult:
        """The result of a failed backup. If somebody deleted the stream meanwhile, it is not a failure."""
        if not isinstance(failure, ConnectionLostError):
            with contextlib.suppress(NatsError):
                if await self._session.run(lambda js: js.find_stream(name)) is None:
                    return self._deleted_meanwhile(name, path)
        self._stop |= self._options.on_error == "stop" or isinstance(failure, ConnectionLostError)
        return failed(name, path, failure)

    def _existing(self, listing: Listing[StreamInfo]) -> set[str]:
        """The names of the account's streams at the end of this run."""
        return listing.names - self._deleted

    def _is_empty(self, existing: t.AbstractSet[str]) -> bool:
        """Whether the account has no streams of its applications."""
        return existing <= {*self._options.locks, LOCK_STREAM}

    def _require_streams(self, existing: set[str], directory: str, backups: int) -> None:
        """Refuse to give up so many `backups` because the account is empty: its cluster may have lost everything."""
        if backups and self._is_empty(existing) and not self._allow_empty:
            raise BackupError(
                f"The account has no streams, but {directory} contains {count(backups, 'stream')}. All backups were "
                "kept. If the cluster lost its data, restore the account. If the deletion was intentional, set "
                "allow_empty.",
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
    debris = interrupted_below(path)
    for name in sorted(set(names_in(path)).difference(*debris.values())):
        if not is_dir(os.path.join(path, name), follow=False):
            raise PathError(
                f"path {path} is not an account backup: it contains the file {name}. Nothing was changed. Use an "
                "empty directory, or one that contains only stream backups, each in a directory named after its "
                "stream.",
                error="path_not_backup",
            )


def prepare_account_directory(path: str) -> None:
    """Create the directory, and remove what killed runs left in it. Raises PathError, LockedError."""
    with os_errors(path):
        make_directories(path)
        for name in interrupted_below(path):
            clear_interrupted(os.path.join(path, name))


def backups_in(path: str) -> list[str]:
    """The names of the streams that have a backup in the directory."""
    return [name for name in names_in(path) if not name.startswith(".") and looks_like_backup(os.path.join(path, name))]


def clean_account_directory(
    path: str, existing: t.Collection[str], *, prune: bool, check: bool
) -> tuple[bool, list[Note]]:
    """Remove backups of streams that no longer exist, if `prune` is set; else return warnings that name them.

    Also returns whether any backup was removed, or with `check` would be.
    """
    warnings: list[Note] = []
    pruned = False
    for name in names_in(path):
        directory = os.path.join(path, name)
        if name in existing or name.startswith("."):
            continue
        if not is_dir(directory) or foreign_entries(directory):
            warnings.append(Note("unknown_directory", f"{directory} is not a stream backup and was left unchanged."))
        elif not prune:
            warnings.append(
                Note(
                    "stream_deleted",
                    f"stream {name} no longer exists, but its backup remains in {directory}. An account restore skips "
                    "this backup. Set prune to remove it.",
                    cause="backup_left",
                    stream=name,
                )
            )
        else:
            pruned = True
            if not check:
                with os_errors(directory), opened(path, follow=False) as folder:
                    remove_tree(name, folder)
    return pruned, warnings
