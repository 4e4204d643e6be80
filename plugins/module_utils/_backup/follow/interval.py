# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""One interval of a run that follows an account: an incremental backup that touches only what has changed."""

from __future__ import annotations

import asyncio
import dataclasses
import os
import time
import typing as t

from ..._files.trees import remove_path
from ..._nats.model import Listing, StreamInfo
from ..._nats.session import Session
from ..._repository.checks.compare import MARKER
from ..._repository.commit import Committer
from ..._repository.directory import Workplace
from ..._repository.errors import LockedError
from ..._repository.results import StreamResult
from ..._repository.sets.new_set import link_stream, publish_set
from ..._repository.sets.set_file import Member, SetFile, member_of
from ..._repository.sets.sets import BackupSet, newest, sets_of
from ..._repository.stream_directory import place_of
from ..._repository.writer import Worker
from ..._text.note import Note
from ..._text.times import now
from ..account import AccountOptions, names_of
from ..set import SetBackup
from .known import Known, first_look
from .replaced import continues, replaced_set, take_over

#: A stream that is gone or went back keeps its last backup in new sets for so many seconds: it may be restored now.
GRACE = 600.0
# Some streams are transferred completely each time. That may take this many bytes in a second on average.
_RATE = 5 << 20


class Interval(SetBackup):
    """One backup of an account in a row of many. C(known) goes from one to the next."""

    def __init__(self, session: Session, path: str, options: AccountOptions, known: Known) -> None:
        super().__init__(session, path, options, check=False)
        self._known = known
        self._same = known.current
        self._glances = not self._same
        self._brief = known.newest is not None
        #: When the server listed the streams.
        self.listed = 0.0
        self._kept: dict[str, str] = {}
        self._results: dict[str, StreamResult] = {}
        self._postponed: set[str] = set()
        if not self._same:
            known.forget()

    async def run(self) -> tuple[list[StreamResult], list[Note]]:
        """Back up what has changed. Returns the results of all streams, and warnings."""
        results, notes = await super().run()
        known = self._known
        if self.about is not None and self.set:
            known.wrote(self.set, self.about)
        for result in results:
            self._remember(result)
        for name in set(known.tracks) - {result.stream for result in results}:
            del known.tracks[name]
        return results, notes

    def _remember(self, result: StreamResult) -> None:
        track = self._known.track(result.stream)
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
        track.manifest, track.trouble = manifest, ""
        track.full_reason = result.full_reason or track.full_reason
        if result.stream not in self._postponed:
            track.current, track.behind = self.listed, 0

    async def _look(self) -> tuple[Listing[StreamInfo], tuple[Note, ...]]:
        self.listed, self._moment = time.monotonic(), now()
        listing, notes = await super()._look()
        if self._known.newest is None:
            found = newest(sets_of(self._path))
            self._known.newest = found
        self._kept = self._missing(listing)
        if self._kept:
            items = tuple(info for info in listing.items if info.name not in self._kept)
            missing = tuple(dict.fromkeys((*listing.missing, *self._kept)))
            listing = dataclasses.replace(listing, items=items, missing=missing)
        return listing, notes

    def _missing(self, listing: Listing[StreamInfo]) -> dict[str, str]:
        """The streams that are gone or went back, and that new sets keep for now, with the reason.

        Raises BackupError if all are gone.
        """
        known, there = self._known, names_of(listing)
        about = known.newest.about if known.newest else None
        held = {name for name, member in about.streams.items() if member.digest} if about else set()
        self._require_streams(there, f"its newest set {known.newest.path if known.newest else ''}", len(held))
        found = {name: "it is gone" for name in held - there if self._selected(name)}
        restoring, settled = False, set[str]()
        for info in listing.items:
            marked = MARKER in (info.config.get("metadata") or {})
            restoring |= marked
            if info.name in held and self._selected(info.name) and known.went_back(info):
                found[info.name] = "it went back"
                if not marked and known.is_earlier(info):
                    settled.add(info.name)
        moment = time.monotonic()
        # While a restore is running, nobody has decided that the streams stay away.
        known.missing = {name: moment if restoring else known.missing.get(name, moment) for name in found}
        known.missing.update(dict.fromkeys(settled, moment - GRACE))
        return {
            name: f"{why}. New sets keep its last backup for {GRACE / 60:.0f} minutes, or as long as a restore runs."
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
        slots: asyncio.Semaphore,
        workplace: Workplace,
        committer: Committer | None,
        writer: Worker,
    ) -> StreamResult:
        track, begun = self._known.track(info.name), time.monotonic()
        if track.is_idle(info, begun):
            return StreamResult(info.name, "unchanged", self._place(info.name), track.manifest)
        if track.manifest is not None and begun < track.rests:
            track.behind = track.ahead(info.state)
            self._postponed.add(info.name)
            reason = "it waits for its next full backup"
            return StreamResult(info.name, "unchanged", self._place(info.name), track.manifest, reason=reason)
        first = not track.looked
        result = await super()._back_up(info, slots, workplace, committer, writer)
        if result.status == "unchanged":
            track.seen = (info.created, info.config, info.state)
        track.looked = first_look(info.name) if first else begun
        if result.changed and result.new_messages is None and not first:
            track.rests = time.monotonic() + result.bytes / _RATE
        elif result.status == "failed" and track.manifest:
            track.behind = track.ahead(info.state)
        return result

    def _tidy(self) -> list[Note]:
        if not self._same:
            return super()._tidy()
        if not self._known.current:
            # It had the lock until now. What this interval has found out is older than its set.
            raise LockedError(f"Another run has just written a set into {self._path}.")
        return []

    def _find_previous(self) -> BackupSet | None:
        return self._known.newest if self._same else super()._find_previous()

    def _note_deleted(self, listing: Listing[StreamInfo], results: t.Sequence[StreamResult] = ()) -> list[Note]:
        about = self._previous.about if self._previous else None
        # A stream that goes back after the list is not among the missing ones, and gets a full backup.
        doubtful = set(self._known.missing) - set(self._kept) or any(
            r.changed and r.new_messages is None for r in results
        )
        if self._same and about and not about.vanished and not doubtful:
            return []
        return super()._note_deleted(listing, results)

    async def _confirm(self, previous: BackupSet, results: list[StreamResult]) -> None:
        # A stream that waits for its next full backup is not current.
        await super()._confirm(previous, [one for one in results if one.stream not in self._postponed])

    def _publish(self, name: str, stage: str, results: list[StreamResult], existing: set[str]) -> list[Note]:
        self._results = {result.stream: result for result in results}
        publish = self._add if self._same else super()._publish
        return publish(name, stage, results, existing)

    def _add(self, name: str, stage: str, results: list[StreamResult], existing: set[str]) -> list[Note]:
        """Publish a set behind one of this run. Its backups are known to be good, so nothing is read."""
        before, members = self._before(), dict[str, Member]()
        for result in results:
            was = before.get(result.stream)
            if result.changed and result.manifest:
                members[result.stream] = dataclasses.replace(member_of(result), current_at=result.manifest.started_at)
            elif result.status == "unchanged" and was:
                current = was.current_at if result.stream in self._postponed else self._moment
                members[result.stream] = dataclasses.replace(was, status="current", reason="", current_at=current)
            elif was and was.digest:
                members[result.stream] = dataclasses.replace(was, status="carried", reason=result.reason)
            elif result.stream in existing:
                members[result.stream] = member_of(result)
        for stream, member in before.items():
            if stream in existing and stream not in members:
                members[stream] = member  # nobody asked for it
        changed = {result.stream for result in results if result.changed}
        for left in set(os.listdir(stage)) - changed:
            remove_path(os.path.join(stage, left))
        same = {stream: member.digest for stream, member in members.items() if member.digest and stream not in changed}
        self._link(stage, same)
        self.about = self._describe(name, members, self._moment)
        publish_set(self._path, stage, name, self.about)
        return []

    def _link(self, stage: str, digests: t.Mapping[str, str]) -> None:
        """Add the backups that stay as they are. Moving them from a set that goes anyway costs least."""
        newest_set = t.cast("BackupSet", self._previous)
        with replaced_set(self._path, t.cast("SetFile", newest_set.about), newest_set.name) as old:
            there = self._known.digests(old) if old else {}
            for stream, digest in digests.items():
                previous, target = self._place(stream), place_of(stage, stream)
                if there.get(stream) == digest:
                    take_over(os.path.join(old, stream), previous, target)
                else:
                    link_stream(previous, target)

    def _describe(self, name: str, members: dict[str, Member], moment: str) -> SetFile:
        about = super()._describe(name, members, moment)
        before = self._previous.about if self._previous else None
        replaces = before.replaces if before else ""
        if before and replaces and all(self._has_all(stream, was, members) for stream, was in before.streams.items()):
            return dataclasses.replace(about, replaces=replaces)
        return dataclasses.replace(about, replaces=name)

    def _has_all(self, stream: str, was: Member, members: t.Mapping[str, Member]) -> bool:
        """Whether the new set has all moments of a stream that the earlier set has."""
        member = members.get(stream)
        if not was.digest or (member and member.digest == was.digest):
            return True
        result = self._results.get(stream)
        return member is not None and result is not None and continues(self._known.manifest(stream), result.manifest)
