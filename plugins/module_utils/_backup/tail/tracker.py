# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Tracks the deletions of a stream that has too many to list them for each incremental backup.

The tracker collects sequences that are certainly deleted, so the rest is a superset of the stream. If that superset is
as large as the server's message count, it is the stream. A deletion counts for a response only if it was observed
before the request, or if an earlier message implies it. Predictions only choose which messages to request.

The reverse is a proof too: the messages that a complete scan finds after the response are a subset of the stream.

The first proof assumes that the deletions of earlier backups still hold. An audit does without them. See README.md.
"""

from __future__ import annotations

import asyncio
import bisect
import itertools
import time
import typing as t
import weakref

from ..._base.threads import in_thread
from ..._base.times import SECOND, ZERO, parse_ns
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError
from ..._nats.model import StreamInfo, StreamState, is_queue
from ..._snapshot.ranges import Ranges
from ..._snapshot.removal import SUBJECT, Rules
from ..._snapshot.v2.reader import Message
from .index import MOST_ENTRIES, MessageIndex, keys_of
from .model import Before, InexactError, Limits
from .scan import LONG_LIST, Gaps, Meanwhile, allows_consumer, list_size, listed_moment, probe, scan

# Deleted sequences that are listed each time: always, for each message, and at most.
_FEW, _TIMES, _MANY = 10_000, 10, 300_000
# Incremental backups from one audit to the next, unless their share of its cost would exceed `_MANY`.
_AUDITED = 10
# A server disconnects a client for which 64 MiB are pending.
_LONGEST_LIST = 48 << 20
# The cost of a scanned and of a requested message, in listed sequences. No scan may cost more than the third.
_SCANNED, _REQUESTED, _MOST_COST = 15, 400, 400_000_000
# A stream that costs no more is always scanned as a whole.
_CHEAP = 40_000
# Scans may cost this share of the list before that is requested.
_SCAN_SHARE = 0.25
# Scans go backwards through these shares of the sequences, because most deletions hit recent messages.
_SHARES = (1 / 512, 1 / 64, 1 / 8, 1)
# Rounds and seconds in which a count may lose the race against deletions before a scan follows.
_PATIENCE, _PATIENCE_SECONDS = 50, 1.0
# Seconds of such races in all. The other streams of a continuous backup wait meanwhile.
_RACE_SECONDS = 8.0
# Complete scans: of a small stream, and of another. The second also limits the long lists.
_SMALL_PASSES, _PASSES = 10, 3
# A server stores a rollup and purges the earlier messages in two steps. A response can show the state in between.
_DEFICITS = 3
# Requests for the revisions that have displaced others. More would not finish before the next write.
_MOST_WITNESSES = 1000
# A scan is cheaper than looking up more subjects.
_MOST_WRITTEN = 200_000
# Jobs that workers may finish between two requests, and the consumers and jobs for which requests are worthwhile.
_AHEAD, _MOST_CONSUMERS, _MOST_JOBS = 8, 64, 20_000
# A server may remove an expired message so much later.
_EXPIRY_LAG = 60 * SECOND
# Ranges from which recent deletions are merged into the long list.
_MOST_RECENT = 20_000
_long_lists: weakref.WeakKeyDictionary[JetStream, asyncio.Lock] = weakref.WeakKeyDictionary()


def is_aged(state: StreamState, limits: Limits) -> bool:
    """Whether a stream needs a tracker."""
    return state.num_deleted > min(_FEW + _TIMES * state.messages, _MANY, limits.gone)


def needs_index(rules: Rules) -> bool:
    """Whether an index can predict deletions."""
    return bool(rules.max_msgs_per_subject or rules.rollups or rules.ttl)


def can_list(js: JetStream, info: StreamInfo, limits: Limits, earlier: int = 0) -> bool:
    """Whether the server may be asked for its deleted sequences. `earlier`: the long lists that this backup has had."""
    # If a long list has cost the connection, the server's `max_pending` is too low for another one.
    longest = LONG_LIST if js.connection.losses or js.linked or earlier >= _PASSES else _LONGEST_LIST
    return info.state.num_deleted <= limits.gone and list_size(info) <= longest


class Tail(t.Protocol):
    """The reader of the new messages, which passes them to `Tracker.add`."""

    @property
    def position(self) -> int:
        """It has seen or skipped all sequences up to here."""

    @property
    def is_unbroken(self) -> bool:
        """Whether the consumer of the previous backup has delivered the new messages. It would not survive a merge."""

    async def follow(self, info: StreamInfo) -> None:
        """Read up to this state, if possible."""

    async def pause(self) -> None:
        """Give up the subscription, before another one is needed."""


class _Deleted:
    """A growing set of sequences. Adding a few does not copy the millions that it may have."""

    def __init__(self, gone: Ranges) -> None:
        self._old, self._recent, self._count = gone, Ranges(), gone.count

    def add(self, gone: Ranges) -> None:
        new = self.others(gone)
        self._count += new.count
        self._recent = self._recent.joined(new) if new else self._recent
        if self._recent.runs > _MOST_RECENT:
            self.ranges()

    def others(self, sequences: Ranges) -> Ranges:
        """Those that it does not have."""
        return sequences.without(self._old).without(self._recent)

    def __contains__(self, sequence: int) -> bool:
        return sequence in self._recent or sequence in self._old

    def count_in(self, part: Ranges) -> int:
        return sum(one.between(part.first, part.last).count for one in (self._old, self._recent))

    def count_from(self, first: int) -> int:
        return self._count - self.count_in(Ranges.span(0, first - 1))

    def ranges(self) -> Ranges:
        self._old, self._recent = self._old.joined(self._recent), Ranges()
        return self._old


class Tracker:
    """Finds recovery points of one stream behind the backup `before`. It keeps `index` up to date."""

    def __init__(
        self, js: JetStream, info: StreamInfo, before: Before, limits: Limits, index: MessageIndex | None
    ) -> None:
        self._keeps_index, index = index is not None, index or MessageIndex()
        self._js, self._info, self._before, self._limits, self._index = js, info, before, limits, index
        self._rules = rules = Rules.of(info.config)
        self._committed = (before.gone or Ranges()).between(self._first, before.last)
        self._consumes = allows_consumer(js, info)
        self._small = self._cost(info.state.messages) <= _CHEAP
        # Whether `_deleted` has sequences that only earlier backups have seen deleted.
        self._assumes = bool(self._committed) and not self._small
        self._deleted = _Deleted(self._committed if self._assumes else Ranges())
        self._indexes = needs_index(rules)
        index.audit.backups += 1
        if not self._indexes or index.limit != rules.max_msgs_per_subject or index.entries >= MOST_ENTRIES:
            index.clear()
        index.start, index.limit = min(index.start, before.last + 1), rules.max_msgs_per_subject
        # New messages up to here are known. `_skipped`: the gaps between them that are not counted yet.
        self._position, self._skipped = before.last, list[Ranges]()
        # The subjects of new messages that were not looked up yet, each with the sequence of its last rollup.
        self._written: dict[bytes, int] = {}
        self._scans = self._lists = self._spent = self._scanned_from = 0
        # Whether a count has shown deletions that no prediction found.
        self._unpredicted = False

    @property
    def _first(self) -> int:
        return max(self._info.state.first_seq, 1)

    @property
    def _whole(self) -> Ranges:
        return Ranges.span(self._first, self._info.last_seq)

    def _cost(self, messages: int) -> int:
        return messages * (_SCANNED if self._consumes else _REQUESTED)

    def _surplus(self) -> int:
        """The number of deletions that it has not found."""
        return self._whole.count - self._deleted.count_from(self._first) - self._info.state.messages

    def add(self, messages: t.Sequence[Message]) -> None:
        """Take the next new messages. The sequences between them are deleted."""
        messages = messages[bisect.bisect_left(messages, (self._position + 1,)) :]
        if not messages:
            return
        gaps = Gaps(self._position + 1, messages[-1].sequence)
        gaps.take(*messages)
        self._position = gaps.position
        self._skipped.append(gaps.finish())
        if not self._indexes:
            return
        keys = keys_of(messages)
        self._index.add(messages, keys, ttl=self._rules.ttl)
        for key, one in zip(keys, messages) if len(self._written) < _MOST_WRITTEN else ():
            rollup = one.header and self._rules.rollup(one.header) == SUBJECT
            self._written[key] = one.sequence if rollup else self._written.get(key, 0)

    async def moment(self, tail: Tail, meanwhile: Meanwhile) -> tuple[StreamInfo, Ranges]:
        """Return the stream and what is deleted in it. `meanwhile`: for `listed_moment`. Raises TailError."""
        await self._compact()
        audit = self._index.audit
        await self._prove(tail, meanwhile)
        if self._unpredicted and self._may_be_purged():
            audit.note_purge(self._info)
        if self._assumes and self._is_audit_due(tail):
            if self._can_list() and self._info.state.num_deleted <= self._cost(self._info.state.messages):
                await self._list(tail, meanwhile)
            else:
                self._forget()
                self._scans = self._spent = 0
                await self._prove(tail, meanwhile)
        if not self._assumes:
            audit.renew(self._js, self._info)
        return self._info, self._deleted.ranges().between(self._first, self._info.last_seq)

    def _may_be_purged(self) -> bool:
        """For a backup whose predictions did not suffice. Those of a queue often fail, and the first one has none."""
        was, now = self._before.state, self._info.state
        has_other_counts = (was.messages, was.num_subjects) != (now.messages, now.num_subjects)
        return not is_queue(self._info.config) and (self._before.gone is not None or has_other_counts)

    def _is_audit_due(self, tail: Tail) -> bool:
        audit, state = self._index.audit, self._info.state
        if audit.is_outdated(self._js, self._info):
            return True
        if tail.is_unbroken:
            return False
        cost = min(self._cost(state.messages), state.num_deleted if self._can_list() else _MOST_COST)
        return audit.backups >= max(_AUDITED, cost // _MANY) or (
            audit.follows_purge(self._info) and cost <= Limits.gone
        )

    def _forget(self) -> None:
        self._deleted, self._assumes, self._scanned_from = _Deleted(Ranges()), False, 0

    async def _prove(self, tail: Tail, meanwhile: Meanwhile) -> None:
        try:
            proven = await self._search(tail)
        except PermissionDeniedError:
            if not self._can_list():
                raise
            proven = False
        if not proven:
            await self._list(tail, meanwhile)

    async def _search(self, tail: Tail) -> bool:
        """Returns false if the server's list is the cheaper way, or the only one."""
        await self._catch_up(tail, 0)
        waited, deficits, lost, since = 0, 0, 0.0, time.monotonic()
        while True:
            found = await self._probe(await self._due())
            proven, late = await self._count(tail)
            if proven:
                return True
            surplus, waited = self._surplus(), waited + 1
            deficits = deficits + 1 if surplus + late < 0 else 0
            if deficits == _DEFICITS:
                self._forget()  # a deleted message has reappeared
                continue
            racing = surplus <= 0 or found or (is_queue(self._info.config) and waited == 1)
            if racing and waited < (_PATIENCE if time.monotonic() - since < _PATIENCE_SECONDS else _DEFICITS + 2):
                continue
            self._unpredicted |= surplus > 0
            lost += time.monotonic() - since if racing else 0
            if lost > (0 if self._can_list() and not self._small else _RACE_SECONDS):
                break
            part = self._next_part(whole=self._small or surplus <= 0)
            if not await self._scan(tail, part):
                break
            if part == self._whole and not self._surplus():
                return True
            waited, since = 0, time.monotonic()
        return False

    async def _count(self, tail: Tail) -> tuple[bool, int]:
        """Request the stream's state. Returns whether it is proven, and how many deletions may have followed it."""
        observed = max(tail.position, self._position)
        self._info = await self._js.stream_info(self._info.name)
        # The jobs of a short queue are soon gone, so all are requested at once.
        jobs = self._deleted.others(self._whole) if self._small and not self._consumes else Ranges()
        probing = asyncio.ensure_future(probe(self._js, self._info, jobs))
        try:
            late = await self._catch_up(tail, observed)
            gone = await probing
        finally:
            probing.cancel()
        if not (self._surplus() or late):
            return True, 0
        self._deleted.add(gone)
        return bool(jobs) and not self._surplus(), late + gone.count

    async def _catch_up(self, tail: Tail, observed: int) -> int:
        """Account for the new messages. Returns how many of the deletions may have followed the state."""
        await tail.follow(self._info)
        last = self._info.last_seq
        unread = Ranges.span(max(self._position + 1, tail.position + 1, self._first), last)
        await probe(self._js, self._info, self._deleted.others(unread), self.add)
        skipped = Ranges.covering(itertools.chain(*self._skipped, Ranges.span(self._position + 1, last)))
        self._position, self._skipped = last, []
        self._deleted.add(skipped)
        late, written, self._written = skipped.after(max(observed, self._first - 1)).count, self._written, {}
        if not written:
            return late
        displaced, witnesses = await in_thread(lambda _stop: self._displaced(written))
        same_limit = self._index.limit == Rules.of(self._info.config).max_msgs_per_subject
        if same_limit and self._index.limit == 1:
            self._deleted.add(displaced)
            return late
        confirmed, state = await self._probe(displaced), self._info.state
        may_be_purging = last in written.values() and state.messages != state.get("num_subjects")
        if not confirmed or late or self._surplus() or may_be_purging or not same_limit:
            return late + confirmed
        return 0 if await self._all_exist(witnesses) else confirmed

    def _displaced(self, written: t.Mapping[bytes, int]) -> tuple[Ranges, set[int]]:
        """The messages for which the new ones of their subjects leave no room, if the witnesses still exist.

        Deleting a later revision saves the oldest one, and the count is the same. Purges and limits cannot do that.
        """
        found, witnesses, limit, config = list[int](), set[int](), self._index.limit, self._info.config
        oldest_first = config.get("deny_delete") and not (Rules.of(config).ttl or is_queue(config))
        for key, rollup in written.items():
            if limit or rollup:
                live = [one for one in self._index.sequences(key, self._is_obsolete) if one not in self._deleted]
                excess, rolled_up = len(live) - limit if limit else 0, bisect.bisect_left(live, rollup)
                found += live[: max(excess, rolled_up)]
                if excess > rolled_up and not oldest_first and len(witnesses) <= _MOST_WITNESSES:
                    witnesses.update(live[excess:-1])
        return Ranges.of(sorted(set(found))), witnesses

    async def _all_exist(self, witnesses: set[int]) -> bool:
        if len(witnesses) > _MOST_WITNESSES:
            return False
        return not await probe(self._js, self._info, Ranges.of(sorted(witnesses)))

    def _is_obsolete(self, sequence: int) -> bool:
        """Later deletions stay in the index, because this backup may have to be repeated."""
        return sequence in self._committed or sequence < self._first

    async def _compact(self) -> None:
        needed = self._info.state.messages + _FEW
        if self._index.entries > min(1.5 * needed, (needed + MOST_ENTRIES) / 2):
            await in_thread(lambda _stop: self._index.retain(lambda one: not self._is_obsolete(one)))

    async def _due(self) -> Ranges:
        """The messages that have expired, or that workers may have acknowledged."""
        info, due = self._info, Ranges()
        if self._rules.ttl:
            since = parse_ns(self._before.state.last_ts or ZERO) - _EXPIRY_LAG
            due = Ranges.of(dict.fromkeys(self._index.expired(since, parse_ns(info.server_now()))))
        if is_queue(info.config) and 0 < info.state.consumer_count <= _MOST_CONSUMERS and not self._small:
            live, surplus = self._deleted.others(Ranges.span(self._first, self._position)), max(self._surplus(), 0)
            for one in (await self._js.consumers(info.name)).items:
                delivered = int(one.delivered.get("stream_seq") or 0)
                behind = _newest(
                    live.between(1, delivered), min(2 * surplus + one.num_ack_pending + 4 * _AHEAD, _MOST_JOBS)
                )
                due = due.joined(behind).joined(Ranges.of(itertools.islice(live.after(delivered).each(), _AHEAD)))
        return due

    async def _probe(self, suspects: Ranges) -> int:
        """Request messages, unless a scan is cheaper. Returns how many are deleted."""
        suspects = self._deleted.others(suspects.between(self._first, self._position))
        if suspects.runs * _REQUESTED > _CHEAP + self._cost(self._info.state.messages):
            return 0
        gone = await probe(self._js, self._info, suspects)
        self._deleted.add(gone)
        return gone.count

    def _next_part(self, *, whole: bool) -> Ranges:
        first, last = self._first, self._info.last_seq
        end = last if whole or self._scanned_from <= first else self._scanned_from - 1
        starts = (last - int((last - first) * share) for share in _SHARES[-1 if whole else 0 :])
        # The stream grows meanwhile, which moves each start a little.
        self._scanned_from = next((one for one in starts if end - one >= last - end), first)
        return Ranges.span(self._scanned_from, end)

    async def _scan(self, tail: Tail, part: Ranges) -> bool:
        """Find all deletions in one range, and index its messages. Returns false if that costs too much."""
        if not part:
            return False
        info, index, start = self._info, self._index, self._index.start
        messages = min(part.count - self._deleted.count_in(part), info.state.messages)
        cost = _CHEAP // 2 + self._cost(messages)
        # An index that is kept saves later scans, so building it is not charged.
        builds = self._indexes and part.first < start <= part.last + 1 and info.state.messages < MOST_ENTRIES
        self._spent += 0 if builds and self._keeps_index else cost
        self._scans += part.first == self._first
        wasteful = self._can_list() and self._spent > _CHEAP + _SCAN_SHARE * info.state.num_deleted
        too_long = cost > _MOST_COST and not (self._limits.singly and self._consumes)
        if self._scans > (_SMALL_PASSES if self._small else _PASSES) or too_long or wasteful:
            return False

        def found(messages: t.Sequence[Message]) -> None:
            new = messages[: bisect.bisect_left(messages, (start,))]
            index.add(new, keys_of(new), ttl=self._rules.ttl)

        if self._consumes:
            await tail.pause()
            gone = await scan(self._js, info, part, self._limits.stall, found if builds else None)
            if gone is None:
                self._consumes = False
                return await self._scan(tail, part)
        else:
            gone = await probe(self._js, info, self._deleted.others(part), found if builds else None)
        index.start = part.first if builds else start
        await in_thread(lambda _stop: self._deleted.add(gone))
        return True

    def _can_list(self) -> bool:
        return can_list(self._js, self._info, self._limits, self._lists)

    async def _list(self, tail: Tail, meanwhile: Meanwhile) -> None:
        if not self._can_list():
            raise InexactError(
                self._info.name,
                "the stream has too many interior deletes to list, and changes too fast or is too large to scan.",
            )
        self._forget()  # frees memory
        if list_size(self._info) > LONG_LIST:
            self._lists += 1
            # An open consumer receives the values that are overwritten while the list is parsed.
            if not await self._js.connection.subscriptions.has_spare(2):
                await tail.pause()
        async with _long_lists.setdefault(self._js, asyncio.Lock()):
            self._info, gone = await listed_moment(self._js, self._info, meanwhile)
        self._deleted = _Deleted(gone)


def _newest(sequences: Ranges, count: int) -> Ranges:
    """The highest ones."""
    for first, last in zip(*map(reversed, sequences.ends)):
        if count <= last - first + 1:
            return sequences.after(last - count)
        count -= last - first + 1
    return sequences
