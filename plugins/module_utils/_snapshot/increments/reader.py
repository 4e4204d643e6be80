# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read increments: messages, and after those of each increment the moment that ends them."""

from __future__ import annotations

import functools
import json
import re
import zlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

from ..._base import shapes as s
from ..._base.files import DATA, open_file
from ..._base.shapes import check, parse_json
from ..._nats.model import StreamState
from ..batch import Batch
from ..check.engine import choose
from ..codec.kernels import START
from ..codec.s2 import FrameParser, Path, Stop, decode_frame, frames_beginning, frames_of
from ..data import MOST_METADATA, Data, allowance, size_of
from ..errors import FormatError
from ..ranges import Ranges
from ..v2.reader import MAGIC, Entry, EntryParser, write_entry
from ..v2.scanner import EntryScanner

# Most moments are smaller, and all frames in what is read get parsed.
_READ = 4096
NAME = b"moment"
# The length of that name, a time, the sequence 0, two sizes, and the name.
_BEGINNING = re.compile(rb"\x06[\x80-\xff]{8}[\x00-\x7f]\x00(?:[\x80-\xff]{0,4}[\x00-\x7f]){2}" + NAME)
#: Bytes of the deleted ranges of a recovery point. A range takes about two.
MOST_GONE = 16 * 1024 * 1024
_MOST_CONTENT = 32 * 1024 * 1024
# Ranges of deltas that are sorted and merged at once.
_MOST_PENDING = 100_000
_PAIR = s.record({"consumer_seq": s.count, "stream_seq": s.count})
_CONSUMER = s.record({"name": s.name, "config": s.mapping, "ack_floor": _PAIR, "in_archive": s.flag})
_CONTENT = s.record(
    {
        "after": s.count,
        "messages": s.count,
        "config": s.mapping,
        "state": s.record({"messages": s.count, "first_seq": s.count, "last_seq": s.count}),
        "consumers": s.listed(_CONSUMER),
    },
    {
        "sources": s.listed(s.record({"key": s.text, "seq": s.count, "at": s.count, "behind": s.flag}, only=True)),
        "delta": s.flag,
    },
    only=True,
)


def scan_tail(path: Data, stop: Stop = None) -> Iterator[Batch | Entry]:
    """Return the messages of a file, and its moments as unparsed entries.

    Every block is decoded and its checksum compared. Raises FormatError for damage, and OSError.
    """
    scanner, last, ended = EntryScanner(choose(size_of(path))), 0, False
    for frame in frames_of(path, stop, allowance(path, 0)):
        for one in scanner.scan(frame):
            ended = not isinstance(one, Batch)
            if isinstance(one, Batch):
                if one.first <= last:
                    message = f"sequence {one.first} is out of order after {last}"
                    raise FormatError("v2_sequence", message, scanner.place(one.rows[START]))
                last = one.last
            elif one.name != NAME:
                raise _invalid("an entry is neither a message nor a recovery point", one.place)
            yield one
    if (scanner.rest or not ended) and not (stop is not None and stop()):
        raise _invalid("the file does not end with a recovery point", "end of the file")


def read_tail(path: Data, after: int | None = None, stop: Stop = None) -> Iterator[Batch | Moment]:
    """The same with parsed moments, which must fit the messages. after: the last sequence before the file, if known."""
    last, count, number = after, 0, 1
    for one in scan_tail(path, stop):
        location = f"incremental backup {number}"
        if isinstance(one, Batch):
            if last is not None and one.first <= last:
                raise _invalid(f"sequence {one.first} is out of order after {last}", location)
            last, count = one.last, count + len(one)
            yield one
            continue
        moment = Moment.load(one)
        _check(moment, after, last, count, location)
        after, last, count, number = moment.last_seq, moment.last_seq, 0, number + 1
        yield moment


def _check(moment: Moment, after: int | None, last: int | None, count: int, location: str) -> None:
    if after is not None and moment.after != after:
        raise _invalid(
            f"an incremental backup starts after sequence {moment.after}, but the previous backup ends at {after}",
            location,
        )
    if count != moment.messages:
        raise _invalid(
            f"an incremental backup has a message count of {count}, but declares {moment.messages}", location
        )
    if moment.last_seq < max(moment.after, last or 0):
        raise _invalid(f"an incremental backup ends at sequence {moment.last_seq}, before its last message", location)


def _invalid(message: str, location: str) -> FormatError:
    return FormatError("tail_invalid", message, location)


def read_moments(path: Data, after: int | None = None, stop: Stop = None) -> Iterator[Moment]:
    """Return only the moments of read_tail."""
    return (one for one in read_tail(path, after, stop) if isinstance(one, Moment))


def last_moment(path: Path, position: int) -> Moment:
    """Return the last moment of a file, which begins at a position. Raises FormatError and OSError."""
    frames, parser = FrameParser(position), EntryParser()
    parser.feed(MAGIC)
    with open_file(path, DATA) as file:
        file.seek(position)
        while data := file.read(_READ):
            for frame in frames.feed(data):
                for entry in parser.feed(decode_frame(frame)):
                    if entry.name == NAME and not entry.sequence:
                        return Moment.load(entry)
    raise _invalid("the last recovery point is missing", f"byte {position}")


def indexed_moments(paths: Sequence[Path], count: int) -> list[Callable[[], Moment]]:
    """Return a loader for each of the `count` moments in the files of a chain. Raises FormatError and OSError.

    A moment begins a frame, so the frames of messages are skipped unread. Do not rely on their deleted ranges.
    """
    found = [(path, position) for path in paths for position in frames_beginning(path, _BEGINNING)]
    if len(found) == count:
        return [functools.partial(last_moment, *one) for one in found]
    # A payload looks like a moment, or compression hides the beginning of one.
    moments = [replace(one, gone=Ranges()) for path in paths for one in read_moments(path)]
    if len(moments) != count:
        raise _invalid(f"the chain has {len(moments)} incremental backups instead of {count}", "end of the file")
    return [functools.partial(replace, one) for one in moments]


# ------------------------------------------------------------
# What a stream was like at one moment. It ends the messages of each increment.


@dataclass(frozen=True)
class Moment:
    """The stream at one moment.

    - time_ns: of the moment, in nanoseconds since 1970.
    - after: the messages of this increment come after this sequence. messages: their number.
    - config, state: as in the JetStream API. consumers, sources: records of them, as in a manifest.
    - gone: the deleted messages between the first and the last sequence. delta: it has only those deleted since the
      previous moment. `held` then needs the result of `Deletions.resolved`.
    - unchanged_until: the stream was still as at the moment before until this time; 0 if unknown. It follows the
      compressed content, because releases before 1.3.0 reject a new field in it.
    """

    time_ns: int
    after: int
    messages: int
    config: dict[str, Any]
    state: StreamState
    consumers: tuple[dict[str, Any], ...]
    gone: Ranges
    sources: Sequence[dict[str, Any]] = ()
    unchanged_until: int = 0
    delta: bool = False

    @property
    def first_seq(self) -> int:
        return self.state.first_seq

    @property
    def last_seq(self) -> int:
        return self.state.last_seq

    @property
    def held(self) -> Ranges:
        """The sequences that the stream had."""
        first = max(self.first_seq, 1)
        return Ranges(((first, self.last_seq),) if first <= self.last_seq else ()).without(self.gone)

    def require_count(self) -> None:
        """Raise FormatError if the state counts other messages than `held`."""
        if (held := self.held.count) != self.state.messages:
            raise FormatError(
                "chain_incomplete", f"the message count is {held}, but the stream had {self.state.messages}"
            )

    def dump(self) -> bytes:
        """Return the moment as an entry."""
        content = {
            "after": self.after,
            "messages": self.messages,
            "config": self.config,
            "state": self.state,
            "consumers": self.consumers,
            **({"sources": self.sources} if self.sources else {}),
            **({"delta": True} if self.delta else {}),
        }
        packed = zlib.compress(json.dumps(content, separators=(",", ":")).encode())
        packed += self.unchanged_until.to_bytes(8, "little") if self.unchanged_until else b""
        return write_entry(NAME, self.time_ns, 0, zlib.compress(self.gone.dump()), packed)

    @classmethod
    def load(cls, entry: Entry) -> Moment:
        """Read an entry. Raises FormatError tail_invalid."""
        try:
            text, rest = _unpacked(entry.payload or b"", _MOST_CONTENT)
            content = parse_json(text, MOST_METADATA)
            check(content, _CONTENT)
            content["consumers"], content["state"] = tuple(content["consumers"]), StreamState(content["state"])
            gone = Ranges.load(_unpacked(entry.header or b"", MOST_GONE)[0])
            return cls(time_ns=entry.time_ns, gone=gone, unchanged_until=int.from_bytes(rest[:8], "little"), **content)
        except (ValueError, KeyError, TypeError, zlib.error) as error:
            raise FormatError("tail_invalid", f"cannot read a recovery point: {error}", entry.place) from None


class Deletions:
    """Adds up the deltas of a chain. Call `add` with each moment in order."""

    def __init__(self) -> None:
        self._gone = Ranges()
        self._pending: list[tuple[int, int]] = []
        self._last: Moment | None = None

    def add(self, moment: Moment | None) -> Deletions:
        """Take the next moment, if there is one."""
        if moment is None:
            return self
        self._last = moment
        if not moment.delta:
            self._gone, self._pending = moment.gone, []
        elif moment.gone.runs + len(self._pending) <= _MOST_PENDING:
            self._pending += moment.gone
        else:
            self._merge(moment)
        return self

    def _merge(self, moment: Moment) -> None:
        added, self._pending = Ranges.covering(sorted(self._pending)).joined(moment.gone), []
        self._gone = self._gone.joined(added).between(moment.first_seq, moment.last_seq)
        span = max(moment.last_seq - max(moment.first_seq, 1) + 1, 0)
        if span - self._gone.count != moment.state.messages or 2 * self._gone.runs > MOST_GONE:
            raise _invalid("the deleted sequences do not match the message count", f"sequence {moment.last_seq}")

    def resolved(self) -> Moment | None:
        """The last moment, with all its deleted sequences. Raises FormatError."""
        if self._last is None or not self._last.delta:
            return self._last
        self._merge(self._last)
        return replace(self._last, gone=self._gone, delta=False)


class Inventory:
    """The sequences in one file of increments. Call `add` with everything that `read_tail` returns, then `finish`.

    Backup sets share these files. So a verification reads each one once, and judges every chain by the inventories.

    - stored: the sequences of its messages. needed: those that its moments need, as far as the file alone shows that.
    - last: its last moment. As a delta, it has the deletions of the whole file.
    """

    def __init__(self) -> None:
        self.stored = self.needed = Ranges()
        self.last: Moment | None = None
        self._stored, self._needed, self._gone = (list[tuple[int, int]]() for _each in range(3))
        self._listed: Moment | None = None

    def add(self, one: Batch | Moment) -> None:
        """Take the next messages, or the moment that ends them."""
        if isinstance(one, Batch):
            dense = one.last - one.first + 1 == len(one)
            self._stored += ((one.first, one.last),) if dense else Ranges.of(one.sequences)
            return
        self._needed += Ranges.span(max(one.after + 1, one.first_seq), one.last_seq).without(one.gone)
        if one.delta:
            self._gone += one.gone
        else:
            # Of the earlier messages, later moments need only fewer.
            self.needed = self.needed if self._listed else one.held
            self._listed, self._gone = one, []
        self.last = one

    def finish(self) -> Inventory:
        """Set the attributes."""
        self.stored, self.needed = Ranges.covering(self._stored), self.needed.joined(Ranges.covering(self._needed))
        if self.last is not None:
            gone = Ranges.covering(sorted(self._gone)).joined(self._listed.gone if self._listed else Ranges())
            self.last = replace(self.last, gone=gone, delta=self._listed is None, config={}, consumers=())
        self._stored, self._needed, self._gone, self._listed = [], [], [], None
        return self


def _unpacked(data: bytes, most: int) -> tuple[bytes, bytes]:
    """The content, and the bytes after it."""
    parser = zlib.decompressobj()
    content = parser.decompress(data, most)
    if not parser.eof:
        raise ValueError(f"it is truncated or exceeds {most} bytes")
    return content, parser.unused_data
