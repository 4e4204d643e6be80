# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follows an account: an incremental backup in each interval, over one connection, until the time is up or a signal."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import time
import typing as t
import zlib

from .._base.directories import remove_path
from .._base.locks import is_held
from .._base.lookup import exists
from .._base.notes import Note
from .._base.progress import meter
from .._base.text import and_more, count, duration, listing
from .._base.threads import Worker
from .._base.times import now
from .._base.waiting import within
from .._nats.errors import NatsError
from .._nats.model import ConsumerInfo, Json, Listing, StreamInfo, StreamState
from .._nats.options import Options, split_servers
from .._nats.session import Session
from .._repository.checks.compare import MARKER, went_back
from .._repository.errors import BackupError, InvalidBackupError, LockedError
from .._repository.local.commit import Committer
from .._repository.local.directory import CHECKED, DATA_V1, DATA_V2, DRILLED, MANIFEST, Staging
from .._repository.local.held import needed_sets
from .._repository.local.new_set import link_stream, publish_set, remove_set, removing
from .._repository.local.prune import pin_path
from .._repository.local.repository import DirectoryRepository
from .._repository.local.set_file import Member, SetFile, member_of, set_path
from .._repository.local.sets import LATEST, BackupSet, is_set_name, listed_sets, newest
from .._repository.local.stream_directory import directory_of
from .._repository.manifest import Manifest, load_manifest
from .._repository.results import StreamResult
from .account import AccountOptions
from .continuity import is_earlier_state, merged_since
from .order import Positions
from .sets import SetBackup
from .slots import Slots

# How many failed intervals and how many warnings the result lists.
_LISTED = 100
# How many streams a line names.
_NAMED = 3
# Seconds between two attempts while another run works in the directory.
_RETRY, _SELDOM = 0.5, 5.0
#: A stream that is gone or went back keeps its last backup in new sets for so many seconds: it may be restored now.
GRACE = 600.0
# Some streams are transferred completely each time. That may take this many bytes in a second on average.
_RATE = 5 << 20
#: Consumers acknowledge messages without changing their stream. They are asked for after so many seconds.
CONSUMERS_EVERY = 60.0
# How many sets this run remembers.
_REMEMBERED = 5
#: How many sets stay. A run that has just looked for the newest one can still open it.
KEPT = 3


@dataclasses.dataclass
class Followed:
    """What became of a run. Times are seconds, and those of `lags` from one moment in the archive to the next.

    `failures`: of whole intervals, with `at` (RFC 3339), `error` and `msg`. `failure`: of the last one.
    `consistent`: whether the newest set is; `doubts`: why not.
    """

    account: str = ""
    account_name: str = ""
    set: str = ""
    intervals: int = 0
    increments: int = 0
    bytes: int = 0
    failed: int = 0
    failures: list[Json] = dataclasses.field(default_factory=list)
    failure: Exception | None = None
    lags: list[float] = dataclasses.field(default_factory=list)
    results: list[StreamResult] = dataclasses.field(default_factory=list)
    notes: dict[str, Note] = dataclasses.field(default_factory=dict)
    consistent: bool = False
    doubts: list[Note] = dataclasses.field(default_factory=list)


class Follow:
    """One run. `interval` and `duration` in seconds; a duration of 0 has no end.

    `stop`: ends the run after one more interval.
    """

    def __init__(
        self,
        connection: Options,
        path: str,
        options: AccountOptions,
        interval: float,
        duration: float,
        stop: asyncio.Event,
    ) -> None:
        self._connection = connection
        self._path = path
        self._options = options
        self._interval = interval
        self._end = time.monotonic() + duration if duration else float("inf")
        self._stop = stop
        self._session: Session | None = None
        self._listed = 0.0
        self.known = Known(path)
        self.done = Followed()

    @property
    def behind(self) -> float:
        """Seconds since the last moment in the archive."""
        return time.monotonic() - self._listed if self._listed else 0.0

    @property
    def lag(self) -> str:
        """How far the archive is behind, in words. They name the streams that it leaves out."""
        left = [result.stream for result in self.done.results if result.status in ("skipped", "failed")]
        return f"{duration(self.behind)} behind{', except for ' + listing(left, _NAMED) if left else ''}"

    async def run(self) -> Followed:
        """Follow the account. Raises what the first interval raises: later ones can fail and the run goes on."""
        try:
            while True:
                begun = time.monotonic()
                last = self._stop.is_set() or begun >= self._end
                if last:
                    self._end = min(self._end, begun)
                try:
                    await self._one()
                except LockedError as exc:
                    # A backup, or another run that changes the directory. It ends some time.
                    meter.wait(f"Waiting for another run: {exc.message}")
                    if last and begun > self._end + self._interval:
                        self.failed(exc)
                        break
                    # Each attempt asks for all streams first.
                    await self._pause(time.monotonic() + max(_RETRY, min(self._interval, _SELDOM)))
                    continue
                except (NatsError, OSError, asyncio.TimeoutError) as exc:
                    if not self.done.intervals:
                        raise
                    self.failed(exc)
                    if isinstance(exc, BackupError):
                        self.known.doubt()
                    await self._close()
                self._say()
                if last:
                    break
                await self._pause(min(begun + self._interval, self._end))
        finally:
            await self._close()
        return self.done

    async def _one(self) -> None:
        session = await self._open()
        one = Interval(session, self._path, self._options, self.known)
        results, notes = await one.run()
        done = self.done
        done.account, done.account_name, done.set = session.account, session.account_name, one.set
        done.intervals += 1
        done.increments += one.changed
        done.bytes += sum(result.bytes for result in results)
        done.failure = None
        done.results = results
        # The next interval makes up for what this one lacks.
        done.consistent, done.doubts = one.consistent, [note for note in notes if note.kind == "not_consistent"]
        for note in (*notes, *(note for result in results for note in result.warnings)):
            if len(done.notes) < _LISTED and note not in done.doubts:
                done.notes.setdefault(str(note), note)
        if self._listed:
            done.lags.append(self.behind)
        self._listed = one.listed

    async def _open(self) -> Session:
        if self._session is None:
            session = Session(self._connection)
            self._session = await session.__aenter__()
            # The server that the user named can be the one that is lost next.
            known = split_servers(session.js.connection.info.get("connect_urls") or ())
            servers = tuple(dict.fromkeys((*self._connection.servers, *known)))
            self._connection = dataclasses.replace(self._connection, servers=servers)
        return self._session

    async def _close(self) -> None:
        session, self._session = self._session, None
        if session is not None:
            with contextlib.suppress(NatsError, OSError, asyncio.TimeoutError):
                await session.__aexit__(None, None, None)

    def failed(self, failure: Exception) -> None:
        """Note an interval that failed."""
        done = self.done
        done.failed += 1
        done.failure = failure
        if len(done.failures) < _LISTED:
            done.failures.append({"at": now(), "error": getattr(failure, "error", "unexpected"), "msg": str(failure)})

    def streams(self) -> list[Json]:
        """Each stream, with what came in during the run, and how far its backup is behind."""
        moment, found = time.monotonic(), []
        for name, track in sorted(self.known.tracks.items()):
            state = track.manifest.state if track.manifest else StreamState()
            one: Json = {
                "stream": name,
                "messages": track.messages,
                "last_seq": state.last_seq,
                "behind": round(moment - track.current, 3) if track.current else None,
                "behind_messages": track.behind,
            }
            reasons = {"reason": track.trouble, "full_reason": track.full_reason}
            found.append({**one, **{key: text for key, text in reasons.items() if text}})
        return found

    def _say(self) -> None:
        done = self.done
        if done.failure is not None:
            meter.say(f"The archive is {duration(self.behind)} behind: {done.failure}")
            return
        new = sum(result.new_messages or 0 for result in done.results if result.changed)
        changed = sum(result.changed for result in done.results)
        text = f"Interval {done.intervals:,}: {count(new, 'new message')} in {changed:,} of"
        # A service never ends, so nobody sees the warnings of its result.
        full = [result for result in done.results if result.full_reason]
        why = f". Full backup of {full[0].stream}{and_more(len(full) - 1)}: {full[0].full_reason}" if full else ""
        meter.say(f"{text} {count(len(done.results), 'stream')}. The archive is {self.lag}{why}")

    async def _pause(self, until: float) -> None:
        """Wait until then, or until the run has to end."""
        if self._stop.is_set():
            await asyncio.sleep(min(_RETRY, max(0.0, until - time.monotonic())))
            return
        with contextlib.suppress(asyncio.TimeoutError):
            await within(self._stop.wait(), max(0.0, until - time.monotonic()))


# ------------------------------------------------------------
# One interval of a run that follows an account: an incremental backup that touches only what has changed.


class Interval(SetBackup):
    """One backup of an account in a row of many. `known` goes from one to the next."""

    def __init__(self, session: Session, path: str, options: AccountOptions, known: Known) -> None:
        super().__init__(session, DirectoryRepository(path), options, check=False)
        self._known = known
        self._same = known.current
        self._glances = not self._same
        self._brief = known.newest is not None
        #: When the server listed the streams.
        self.listed = 0.0
        self._kept: dict[str, str] = {}
        self._results: dict[str, StreamResult] = {}
        self._postponed: set[str] = set()
        self._rests: dict[str, float] = {}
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
        track.manifest, track.trouble = manifest, ""
        track.full_reason = result.full_reason or track.full_reason
        if result.stream not in self._postponed:
            track.current, track.behind = self.listed, 0

    async def _look(self) -> tuple[Listing[StreamInfo], tuple[Note, ...]]:
        self.listed, self._moment = time.monotonic(), now()
        listing, notes = await super()._look()
        if self._known.newest is None:
            found = newest(listed_sets(self._path))
            self._known.newest = found
        # The result of an archive warns only of what has happened, and this is always so.
        return await self._without_kept(listing), tuple(note for note in notes if note.kind != "origin_elsewhere")

    async def _list_again(self, staging: Staging) -> Listing[StreamInfo]:
        return await self._without_kept(await super()._list_again(staging))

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
        self._require_streams(there, f"its newest set {known.newest.path if known.newest else ''}", len(held))
        found = {name: "it is gone" for name in held - there if self._selected(name)}
        restoring, settled = bool(self._restoring), set[str]()
        for info in listing.items:
            marked = MARKER in (info.config.get("metadata") or {})
            restoring |= marked
            if info.name in held and self._selected(info.name) and known.went_back(info):
                manifest = t.cast("Manifest", known.manifest(info.name))
                if await merged_since(self._session, manifest, info, os.path.join(self._path, LATEST, info.name)):
                    continue
                found[info.name] = "it went back"
                if not marked and is_earlier_state(manifest, info):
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
            reason = "it waits for its next full backup"
            return StreamResult(info.name, "unchanged", self._place(info.name), track.manifest, reason=reason)
        first = not track.looked
        if self._same and track.manifest and track.manifest.state.last_seq != info.state.last_seq:
            # A thread costs more than this look. The manifest is parsed only if its file has other bytes now.
            self._glanced[info.name] = self._backups.glance(self._place(info.name), info.name, known=track.manifest)
        result = await super()._back_up(info, slots, staging, committer, writer)
        if result.status == "unchanged":
            track.seen = (info.created, info.config, info.state)
        track.looked = first_look(info.name) if first else begun
        if self._order and not self._order.has_read(info.name):
            track.looked = begun - CONSUMERS_EVERY
        if result.changed and result.new_messages is None and not first:
            self._rests[info.name] = time.monotonic() + result.bytes / _RATE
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
                previous, target = self._place(stream), directory_of(stage, stream)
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


# ------------------------------------------------------------
# What a run that follows an account remembers between two intervals, so that idle streams cost no look at a file.


@dataclasses.dataclass
class Track:
    """A stream as the archive has it.

    - `manifest`: of its newest backup.
    - `seen`: configuration and state, as the server showed them when the backup was current.
    - `current`: when it was current for the last time, by the clock of `time.monotonic`.
    - `looked`: when its consumers were compared for the last time.
    - `rests`: no full backup before this time. Those of some streams cost too much for each interval.
    - `messages`: that came in since the run began.
    - `behind`: messages that the archive lacks, as far as known. `trouble`: why.
    - `full_reason`: why it last got a full backup in place of an increment.
    """

    manifest: Manifest | None = None
    seen: tuple[str, Json, StreamState] | None = None
    current: float = 0.0
    looked: float = 0.0
    rests: float = 0.0
    messages: int = 0
    behind: int = 0
    trouble: str = ""
    full_reason: str = ""

    def is_idle(self, info: StreamInfo, now: float) -> bool:
        """Whether nothing has changed since the newest backup, as far as the list of streams shows it."""
        if self.manifest is None or self.seen != (info.created, info.config, info.state):
            return False
        return not info.state.consumer_count or now - self.looked < CONSUMERS_EVERY

    def waits(self, now: float) -> bool:
        """Whether its next backup is put off."""
        return self.manifest is not None and now < self.rests

    def ahead(self, state: StreamState) -> int:
        """How many sequences a state of the stream is ahead of its newest backup; 0 without one."""
        return max(0, state.last_seq - self.manifest.state.last_seq) if self.manifest else 0


class Known:
    """The newest set and its streams."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._signature: tuple[int, int] | None = None
        self._digests: dict[str, dict[str, str]] = {}
        self.newest: BackupSet | None = None
        self.tracks: dict[str, Track] = {}
        #: Since when a stream is gone or lacks messages that the archive has.
        self.missing: dict[str, float] = {}

    def track(self, name: str) -> Track:
        """What is known of a stream."""
        return self.tracks.setdefault(name, Track())

    def manifest(self, name: str) -> Manifest | None:
        """The manifest of a stream in the newest set; `None` if it cannot be read."""
        track = self.track(name)
        if track.manifest is None and self.newest is not None:
            try:
                track.manifest = load_manifest(directory_of(self.newest.path, name))
            except InvalidBackupError:
                return None
        return track.manifest

    def went_back(self, info: StreamInfo) -> bool:
        """Whether a stream lacks messages that the archive has."""
        track = self.track(info.name)
        if track.seen and track.seen[0] == info.created and info.state.last_seq >= track.seen[2].last_seq:
            return False
        manifest = self.manifest(info.name)
        return manifest is not None and went_back(manifest, info.state, info.config)

    @property
    def current(self) -> bool:
        """Whether the newest set is still the one that this run wrote, and nobody has changed its file."""
        try:
            link = os.readlink(os.path.join(self._path, LATEST))
            return self.newest is not None and link == self.newest.name and self._signature == self._sign()
        except OSError:
            return False

    def _sign(self) -> tuple[int, int]:
        found = os.stat(set_path(self.newest.path if self.newest else ""))
        return found.st_ino, found.st_mtime_ns

    def wrote(self, name: str, about: SetFile) -> None:
        """Remember the newest set."""
        self.newest = BackupSet(name, os.path.join(self._path, name), about)
        self._signature = self._sign()
        self._digests[name] = {stream: member.digest for stream, member in about.streams.items()}
        for old in sorted(self._digests)[:-_REMEMBERED]:
            del self._digests[old]

    def digests(self, path: str) -> dict[str, str]:
        """The digests of the backups in a set of this run; empty for another one."""
        return self._digests.get(os.path.basename(path), {})

    def doubt(self) -> None:
        """A set may be half written: let the next interval look at the directory."""
        self._signature = None

    def forget(self) -> None:
        """Somebody else wrote into the directory: read everything again."""
        self.newest, self._signature = None, None
        for track in self.tracks.values():
            track.manifest = track.seen = None


def first_look(name: str) -> float:
    """When the consumers of a stream count as compared. Not all streams shall be due in the same interval."""
    return time.monotonic() - zlib.crc32(name.encode()) % int(CONSUMERS_EVERY)


# ------------------------------------------------------------
# Removes sets whose moments are all in a later set. So an archive with an interval of seconds has only a few sets.


def continues(before: Manifest | None, after: Manifest | None) -> bool:
    """Whether a backup has every moment of an earlier one: the same full backup, and at least as many increments."""
    if before is None or after is None or after.chain is None:
        return False
    if _base(before) != _base(after):
        return False
    if before.chain is None:
        return before.state.last_seq == int(after.chain["after"])
    same = all(before.chain[key] == after.chain[key] for key in ("after", "since"))
    return same and int(before.chain["moments"]) <= int(after.chain["moments"])


def _base(manifest: Manifest) -> str:
    return next((file.sha256 for file in manifest.files if file.name in (DATA_V1, DATA_V2)), "")


@contextlib.contextmanager
def replaced_set(path: str, about: SetFile, name: str) -> t.Iterator[str]:
    """Remove sets of the account's directory `path` that the newest set `name` replaces. Needs the directory's lock.

    Yields the path of one of them, so that the next set can take over its directories; empty without one. A set stays
    if it is pinned, if a process reads it, if a lost stream needs it, or if the result of a check is only there.
    """
    there = set(os.listdir(path))
    replaced = sorted(one for one in there if is_set_name(one) and about.stands_for(one, name))
    needed = {one for gone in about.vanished.values() for one in gone.sets}
    old = []
    for one in replaced[: 2 - KEPT or None]:
        directory = os.path.join(path, one)
        is_whole = os.path.basename(set_path(directory)) in there
        if not is_whole or one in needed or os.path.basename(pin_path(directory)) in there:
            continue
        if is_held(directory) or one in needed_sets(path) or _has_own_notes(directory, os.path.join(path, name)):
            continue
        old.append(one)
    for one in old[1:]:
        remove_set(path, one)
    if old:
        # Without its file it does not count, and the next run removes the rest if this one is killed.
        with removing(path, old[0]):
            yield os.path.join(path, old[0])
    else:
        yield ""


def take_over(old: str, previous: str, target: str) -> None:
    """Move a stream's directory from a removed set to `target`. `previous`: the same backup in the newest set."""
    os.rename(old, target)
    for note in (CHECKED, DRILLED):
        source = os.path.join(previous, note)
        if exists(source):
            with contextlib.suppress(OSError):
                remove_path(os.path.join(target, note))
                os.link(source, os.path.join(target, note), follow_symlinks=False)


def _has_own_notes(old: str, new: str) -> bool:
    """Whether results of checks are only in the set `old`. Those of backups that both sets have are linked first."""
    own = False
    for stream in os.listdir(old):
        for note in (CHECKED, DRILLED):
            source, target = os.path.join(old, stream, note), os.path.join(new, stream, note)
            if not exists(source) or exists(target):
                continue
            try:
                if os.path.samefile(os.path.join(old, stream, MANIFEST), os.path.join(new, stream, MANIFEST)):
                    with contextlib.suppress(FileExistsError):
                        os.link(source, target, follow_symlinks=False)
                    continue
            except OSError:
                pass  # the stream is gone, or the file system has no links
            own = True
    return own
