# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""One interval of a continuous backup: an incremental backup that touches only what has changed."""

from __future__ import annotations

import dataclasses
import functools
import time
import typing as t
import zlib

from ..._base.notes import FALLBACKS, Note
from ..._base.threads import Worker, in_thread
from ..._base.times import now
from ..._nats.model import ConsumerInfo, Listing, StreamInfo
from ..._nats.session import Session
from ..._repository.checks.compare import MARKER
from ..._repository.errors import LockedError
from ..._repository.local import merge_log
from ..._repository.local.commit import Committer
from ..._repository.local.directory import Staging
from ..._repository.local.set_file import GONE, WENT_BACK, Member, SetFile
from ..._repository.local.sets import BackupSet
from ..._repository.manifest import Manifest
from ..._repository.repository import Repository
from ..._repository.results import StreamResult
from ..._repository.writer import SetWriter
from ..account import AccountOptions
from ..continuity import judge_live
from ..options import BackupOptions
from ..order import Positions
from ..plan import ends_chain
from ..sets import SetBackup, may_have_lost
from ..slots import Slots
from ..tail.pool import ReaderPool
from .tracks import CONSUMERS_EVERY, Known, first_look

#: A stream that is gone or went back keeps its last backup in new sets for so many seconds: it may be restored now.
GRACE = 600.0
# Some streams are transferred completely each time. That may take this many bytes in a second on average.
_RATE = 5 << 20
# Chains that began together end in so many groups, between half of their limit and all of it.
_GROUPS = 32


class Interval(SetBackup):
    """One backup of an account in a row of many. `writer`, `known` and `pool` go from one to the next."""

    _is_interval = True

    def __init__(
        self,
        session: Session,
        repository: Repository,
        writer: SetWriter,
        options: AccountOptions,
        known: Known,
        pool: ReaderPool,
    ) -> None:
        super().__init__(session, repository, options, check=False, writer=writer)
        self._known, self._pool = known, pool
        #: Whether the repository is as the last interval left it.
        self._same = False
        self._glances = False
        #: When the server listed the streams.
        self.listed = 0.0
        self._kept: dict[str, str] = {}
        self._results: dict[str, StreamResult] = {}
        self._postponed: set[str] = set()
        self._rests: dict[str, float] = {}
        self._renewed, known.ended = known.ended, set()

    async def run(self) -> tuple[list[StreamResult], list[Note]]:
        """Back up what has changed. Returns the results of all streams, and warnings."""
        results, notes = await super().run()
        known = self._known
        # A renewal follows without a pause, so one must not cause the next.
        known.set, known.ended = self.set, set() if self._renewed else self._ended_chains(results)
        for result in results:
            self._remember(result)
        for name in set(known.tracks) - {result.stream for result in results}:
            del known.tracks[name]
        return results, notes

    def _remember(self, result: StreamResult) -> None:
        track = self._known.track(result.stream)
        track.rests = self._rests.get(result.stream, track.rests)
        if result.status not in ("transferred", "unchanged") or result.manifest is None:
            track.trouble = result.reason
            return
        manifest = result.manifest
        if result.new_messages is not None:
            track.messages += result.new_messages
        elif result.changed:
            track.messages += track.ahead(manifest.state)
        if result.changed:
            track.seen = (manifest.created, manifest.config, manifest.state)
        if result.stream in self._known.ended:
            track.seen = None  # it must not pass for idle
        track.manifest, track.last_seq, track.trouble = manifest, manifest.state.last_seq, ""
        track.full_reason = result.full_reason or track.full_reason
        if result.changed:
            track.fallbacks = track.fallbacks + 1 if any(one.kind in FALLBACKS for one in result.warnings) else 0
        if result.stream not in self._postponed:
            track.current, track.behind = self.listed, 0

    async def _look(self) -> tuple[Listing[StreamInfo], tuple[Note, ...]]:
        self.listed = time.monotonic()
        listing, notes = await super()._look()
        await self._pool.listed(listing.items)
        self._same = self._writer.unchanged and self._known.newest is not None
        if not self._same:
            self._known.forget()
        self._known.newest = self._writer.newest()
        if not self._same:
            await in_thread(lambda _stop: self._known.load(self._backups, self._selected))
        tracks = self._known.tracks
        if any(tracks[info.name].is_rewritten(info) for info in listing.items if info.name in tracks):
            await in_thread(lambda _stop: self._repository.load_merge_logs())
        # The result of an archive warns only of what has happened, and this is always so.
        return await self._without_kept(listing), tuple(note for note in notes if note.kind != "origin_elsewhere")

    async def _require_own_history(self, listing: Listing[StreamInfo]) -> None:
        if _name(self._known.newest) != self._known.set:
            await super()._require_own_history(listing)

    async def _release(self, about: SetFile) -> list[Note]:
        return [] if self._same and not self._recovered else await super()._release(about)

    def _continuous_at(self) -> str:
        return now(0)

    def _options_for(self, info: StreamInfo) -> BackupOptions:
        # A stream that is taken again needs the latest possible moment.
        pool = None if self._order and info.name in self._order.rounds.taken else self._pool
        share, renew = self._chain_share(info.name), info.name in self._renewed
        return dataclasses.replace(
            super()._options_for(info), chain_share=share, renew=renew, pool=pool, deletions=self._known.deletions
        )

    def _with_chain_limit(self, options: BackupOptions) -> BackupOptions:
        return options

    def _chain_share(self, stream: str) -> float:
        # The set before each merge stays, so chains that can be merged end together.
        return 1 if self._backups.can_merge else 1 - zlib.crc32(stream.encode()) % _GROUPS / (2 * _GROUPS)

    def _ended_chains(self, results: t.Iterable[StreamResult]) -> set[str]:
        """The streams that have got their last increment before a full backup, in this interval or from another run."""
        options = functools.cache(lambda share: dataclasses.replace(self._options.stream, chain_share=share))
        return {
            one.stream
            for one in results
            if (one.changed or not self._same)
            and one.manifest
            and ends_chain(one.manifest, options(self._chain_share(one.stream)), self._backups)
        }

    async def _list_again(self, staging: Staging) -> Listing[StreamInfo]:
        listing = await super()._list_again(staging)
        await self._pool.listed(listing.items)
        return await self._without_kept(listing)

    async def _without_kept(self, listing: Listing[StreamInfo]) -> Listing[StreamInfo]:
        self._kept = await self._missing(listing)
        if self._kept:
            items = tuple(info for info in listing.items if info.name not in self._kept)
            missing = tuple(dict.fromkeys((*listing.missing, *self._kept)))
            listing = dataclasses.replace(listing, items=items, missing=missing)
        return listing

    def _asks_positions(self, info: StreamInfo) -> bool:
        track = self._known.track(info.name)
        return super()._asks_positions(info) and not track.is_idle(info, self.listed) and not track.waits(self.listed)

    def _positions(self, info: StreamInfo) -> Positions | None:
        if self._order is None or self._order.has_read(info.name):
            return super()._positions(info)
        # It was idle when the positions were read. Those of its last backup are older still.
        manifest = self._known.track(info.name).manifest
        records = manifest.consumers if manifest and info.state.consumer_count else ()
        return self._order.positions(info, tuple(ConsumerInfo.parse(one.dump()) for one in records))

    async def _missing(self, listing: Listing[StreamInfo]) -> dict[str, str]:
        """The streams that are gone or went back, and that new sets keep for now, with the reason.

        Raises BackupError if all are gone.
        """
        known, there = self._known, listing.names
        about = known.newest.about if known.newest else None
        held = {name for name, member in about.streams.items() if member.digest} if about else set()
        self._require_streams(there, f"its latest backup set {self._address}/{_name(known.newest)}", len(held))
        found = {name: GONE for name in held - there if self._selected(name)}
        restoring, settled = bool(self._restoring), set[str]()
        for info in listing.items:
            marked = MARKER in (info.config.get("metadata") or {})
            restoring |= marked
            if info.name in held and self._selected(info.name) and known.track(info.name).is_doubtful(info):
                manifest = t.cast("Manifest", known.track(info.name).manifest)
                verdict = await judge_live(self._session, manifest, info, self._log(info.name).read_if_possible())
                if not verdict.is_certain:
                    continue
                found[info.name] = WENT_BACK
                if not marked and verdict.same_start:
                    settled.add(info.name)
        moment = time.monotonic()
        # While a restore is running, nobody has decided that the streams stay away.
        known.missing = {name: moment if restoring else known.missing.get(name, moment) for name in found}
        known.missing.update(dict.fromkeys(settled, moment - GRACE))
        return {
            name: f"{why}. New backup sets carry over its last backup for {GRACE / 60:.0f} minutes, or while a "
            "restore is running."
            for name, why in found.items()
            if moment - known.missing[name] < GRACE
        }

    def _with_failures(self, done: t.Sequence[StreamResult], listing: Listing[StreamInfo]) -> list[StreamResult]:
        return [
            StreamResult(one.stream, "skipped", one.path, reason=self._kept[one.stream])
            if one.stream in self._kept
            else one
            for one in super()._with_failures(list(done), listing)
        ]

    async def _back_up(
        self,
        info: StreamInfo,
        slots: Slots,
        staging: Staging,
        committer: Committer | None,
        writer: Worker,
    ) -> StreamResult:
        track, begun = self._known.track(info.name), time.monotonic()
        if track.is_idle(info, self.listed):
            return StreamResult(info.name, "unchanged", self._place(info.name), track.manifest)
        if track.waits(self.listed):
            track.behind = track.ahead(info.state)
            self._postponed.add(info.name)
            reason = "the stream is waiting for its next full backup"
            return StreamResult(info.name, "unchanged", self._place(info.name), track.manifest, reason=reason)
        first = not track.looked
        if track.manifest:
            # A thread costs more than this look. The manifest is parsed only if its file has other bytes now.
            self._glanced[info.name] = self._backups.glance(self._place(info.name), info.name, known=track.manifest)
        result = await super()._back_up(info, slots, staging, committer, writer)
        if result.status == "unchanged":
            track.seen = (info.created, info.config, info.state)
        track.looked = first_look(info.name) if first else begun
        if self._order and not self._order.has_read(info.name):
            track.looked = begun - CONSUMERS_EVERY
        # The full backup that ends a chain is followed by increments again.
        had_chain = track.manifest is not None and track.manifest.chain is not None
        if result.changed and result.new_messages is None and not (first or had_chain):
            self._rests[info.name] = time.monotonic() + result.bytes / _RATE
        elif result.status == "failed" and track.manifest:
            track.behind = track.ahead(info.state)
        return result

    def _tidy(self) -> list[Note]:
        notes = super()._tidy()
        if (self._same and not self._writer.unchanged) or _name(self._writer.newest()) != _name(self._known.newest):
            # It had the lock until now. What this interval has found out is older than its set.
            raise LockedError(f"Another run has just written a backup set to {self._address}.")
        return notes

    async def _note_losses(self, listing: Listing[StreamInfo], results: t.Sequence[StreamResult]) -> list[Note]:
        about = self._previous.about if self._previous else None
        # A stream that goes back after the list is not among the missing ones, and gets a full backup.
        doubtful = set(self._known.missing) - set(self._kept) or any(r.changed and may_have_lost(r) for r in results)
        if (
            about
            and not (about.vanished or doubtful)
            and (self._same or about.streams.keys() <= self._existing(listing))
        ):
            return []
        return await super()._note_losses(listing, results)

    async def _confirm(self, previous: BackupSet, results: list[StreamResult]) -> None:
        # A stream that waits for its next full backup is not current.
        await super()._confirm(previous, [one for one in results if one.stream not in self._postponed])

    def _publish(self, name: str, stage: str, results: list[StreamResult], existing: set[str]) -> list[Note]:
        self._results = {result.stream: result for result in results}
        return super()._publish(name, stage, results, existing)

    def _describe(self, name: str, members: dict[str, Member], moment: str) -> SetFile:
        for stream, was in self._before().items():
            if stream in self._postponed and stream in members:
                members[stream] = dataclasses.replace(members[stream], current_at=was.current_at)
        about = super()._describe(name, members, moment)
        before = self._previous.about if self._previous else None
        replaces = before.replaces if before else ""
        if before and replaces and all(self._has_all(stream, was, members) for stream, was in before.streams.items()):
            return dataclasses.replace(
                about, replaces=replaces, timing=about.timing._replace(since=before.timing.since)
            )
        if before and before.streams.keys() - members.keys():
            return about  # no set replaces it: it shows since when a stream is gone
        return dataclasses.replace(about, replaces=name)

    def _has_all(self, stream: str, was: Member, members: t.Mapping[str, Member]) -> bool:
        """Whether the new set has all moments of a stream that the earlier set has."""
        member = members.get(stream)
        if not was.digest or (member and member.digest == was.digest):
            return True
        result = self._results.get(stream)
        return (
            member is not None and result is not None and continues(self._known.track(stream).manifest, result.manifest)
        )


def _name(one: BackupSet | None) -> str | None:
    return one.name if one else None


def continues(before: Manifest | None, after: Manifest | None) -> bool:
    """Whether a backup has every moment of an earlier one: the same full backup, and at least as many increments."""
    if before is None or after is None or after.chain is None:
        return False
    if merge_log.backup_id(before) != merge_log.backup_id(after):
        return False
    if before.chain is None:
        return before.state.last_seq == int(after.chain["after"])
    same = all(before.chain[key] == after.chain[key] for key in ("after", "since"))
    return same and int(before.chain["moments"]) <= int(after.chain["moments"])
