# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read a backup and its increments as one archive: the stream as it was at a moment."""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from ..._text.times import parse_ns
from ..errors import ArchiveError
from ..frames import Path, Stop
from ..reader import Archive, Consumer, open_archive
from ..v2.walk import Message
from .between import Between
from .moment import Moment
from .reader import last_moment, read_moments, read_tail


@dataclass(frozen=True)
class ChainArchive(Archive):
    """An archive with increments. Its state and consumers are those of a moment.

    - after: the last sequence of the backup itself. tails: the files with increments.
    - base_last: the last sequence of the backup by its own archive.
    - exact: whether the state is that of a known moment. Otherwise the wanted time lies between two of them.
    - before: that moment, or the last one before the wanted time. None if that is the backup itself.
    - moments: how many increments are read. last: the moment that ends the last one of them.
    - between: what is known of the wanted time if it lies between two moments. See at.
    - records: the consumers, as in a manifest. None if they are those of the backup itself.
    """

    after: int = 0
    tails: tuple[Path, ...] = ()
    base_last: int = 0
    exact: bool = True
    before: Moment | None = None
    moments: int = 0
    last: Moment | None = None
    between: Between | None = None
    records: tuple[dict[str, Any], ...] | None = None

    @property
    def ends_ns(self) -> int:
        """When the last increment that is read ends."""
        return self.last.time_ns if self.last else 0

    @property
    def end_for_consumers(self) -> int:
        """Between two moments, the consumers are those of the earlier one."""
        return self.before.last_seq if self.before else max(self.after, self.base_last)

    def at(self, time_ns: int, stop: Stop = None) -> ChainArchive:
        """Return the stream as it can have been at a time between two moments. This can read all messages."""
        if self.exact or self.last is None:
            return self

        def early(messages: Iterator[Message]) -> Iterator[Message]:
            return (one for one in messages if one.time_ns <= time_ns)

        known = self.before.last_seq if self.before else self.after
        new = (one for one in early(self.new_messages(False, stop)) if one.sequence > known)
        between = Between(self.config or {}, self.last, time_ns, new, lambda full: early(self._candidates(full, stop)))
        records = self.records or ()
        if between.config.get("retention") == "interest":
            records = (*records, *_created_until(time_ns, self.last, {one["name"] for one in records}, known))
        least = max(self.least, between.reached)
        return replace(self, between=between, config=between.config, least=least, records=records)

    def messages(self, payloads: bool = True, stop: Stop = None) -> Iterator[Message]:
        """Return every message that the stream had, by rising sequence. See Archive.messages.

        Between two moments, those that may have been there are returned, and those that came after the wanted time.
        Raises ArchiveError chain_incomplete if the moment's messages are not all there.
        """
        candidates = self._candidates(payloads, stop)
        return self.between.kept(candidates) if self.between else candidates

    def _candidates(self, payloads: bool, stop: Stop) -> Iterator[Message]:
        before, found = self.before, 0
        known = before.last_seq if before else self.after
        for message in self._all(payloads, stop):
            if before is None or message.sequence > known or before.holds(message.sequence):
                found += 1
                yield message
        wanted = int(self.state["messages"])
        if self.exact and found != wanted and not (stop is not None and stop()):
            raise ArchiveError("chain_incomplete", f"there are {found} messages, and the stream had {wanted}")

    def _all(self, payloads: bool, stop: Stop) -> Iterator[Message]:
        for message in super().messages(payloads, stop):
            # The server may have added messages during the backup. They are also in the first increment.
            if message.sequence > self.after:
                break
            yield message
        yield from self.new_messages(payloads, stop)

    def new_messages(self, payloads: bool, stop: Stop) -> Iterator[Message]:
        """Return the messages of the increments, also those that were deleted later."""
        after, left = self.after, self.moments
        for path in self.tails:
            for one in read_tail(path, after, payloads, stop):
                if isinstance(one, Message):
                    yield one
                    continue
                after, left = one.last_seq, left - 1
                if not left:
                    return


def open_chain(
    data: Path,
    after: int,
    tails: Sequence[Path],
    until_ns: int | None = None,
    stop: Stop = None,
    known: int = 0,
    newest: tuple[int, int] | None = None,
) -> ChainArchive:
    """Open a backup with increments, as of the newest moment, or as of until_ns.

    - after: the last sequence of the backup itself. known: bytes of the stream.
    - newest: the number of increments, and where the moment of the last one begins in the last file. Then the files are
      not read to find it.

    Increments after until_ns are not read, so they may be damaged. Raises ArchiveError and OSError.
    """
    base = open_archive(data, stop, known)
    if base.format == "V1" and base.index is None and not tails:
        raise ArchiveError("state_unreadable", "the archive has no index")
    before = at = None
    number, used = 0, 0
    if until_ns is None and newest is not None and tails:
        number, used = newest[0], len(tails)
        at = last_moment(tails[-1], newest[1])
    for files, one in () if at else _moments(tails, after, stop):
        used = files
        before, at = at, one
        number += 1
        if until_ns is not None and one.time_ns >= until_ns:
            break
    if at is None:
        raise ArchiveError("chain_incomplete", "there is no increment")
    exact = until_ns is None or at.time_ns <= until_ns
    before = at if exact else before
    return ChainArchive(
        path=base.path,
        format=base.format,
        state=at.state,
        consumers=base.consumers if before is None else tuple(_consumers(before)),
        config=before.config if before else base.config,
        index=base.index,
        tombstones=base.tombstones,
        known=known,
        knows_deleted=base.knows_deleted or before is not None,
        least=0 if exact else before.last_seq if before else _reached(base, after, until_ns or 0),
        after=after,
        tails=tuple(tails[:used]),
        base_last=int(base.state.get("last_seq") or 0),
        exact=exact,
        before=before,
        moments=number,
        last=at,
        records=before.consumers if before else None,
    )


def _reached(base: Archive, after: int, until_ns: int) -> int:
    """Return the last sequence of the backup itself if it was there at a time. Its message may be deleted."""
    time = str(base.state.get("last_ts") or "")
    return min(after, int(base.state["last_seq"])) if time and parse_ns(time) <= until_ns else 0


def _moments(tails: Sequence[Path], after: int, stop: Stop) -> Iterator[tuple[int, Moment]]:
    """Return each moment with the number of files up to it. What comes after it is not read yet."""
    for number, path in enumerate(tails, 1):
        for one in read_moments(path, after, stop):
            after = one.last_seq
            yield number, one


def _consumers(moment: Moment) -> Iterator[Consumer]:
    for record in moment.consumers:
        if record.get("in_archive"):
            # Which messages wait for an acknowledgement is not known. So they are delivered again.
            floor = record["ack_floor"]
            yield Consumer(record["name"], record["config"], {"delivered": dict(floor), "ack_floor": dict(floor)})


def _created_until(time_ns: int, later: Moment, earlier: Container[str], known: int) -> Iterator[dict[str, Any]]:
    """Return consumers that were created after the earlier moment, and before a time. They have acknowledged nothing.

    Without them, an interest stream would drop the messages that only they wait for.
    """
    for record in later.consumers:
        if record["name"] not in earlier and record.get("created") and parse_ns(record["created"]) <= time_ns:
            start = {"consumer_seq": 0, "stream_seq": known if record["config"].get("deliver_policy") == "new" else 0}
            counts = {"num_ack_pending": 0, "num_redelivered": 0, "given_up": None}
            yield {**record, **counts, "delivered": start, "ack_floor": start, "in_archive": False}
