# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads a V2 snapshot, and checks it as a whole."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, TypeVar, Union

from ..._base.shapes import parse_json
from ..codec.kernels import MAX_CONTENT
from ..codec.varint import read_uvarint, read_varint, write_uvarint, write_varint
from ..data import MOST_STATE, Metadata
from ..errors import FormatError
from ..report import SnapshotConsumer, is_count

STATE_NAME = b"state.json"
CONSUMER_PREFIX = b"consumers/"
# Memory of a consumer in addition to its entry.
_CONSUMER_COST = 1024
_COUNTS = ("messages", "bytes", "first_seq", "last_seq", "consumer_count")
Buffer = Union[bytes, bytearray, memoryview]
T = TypeVar("T")
MAGIC = b"NATSARC1"
#: Servers read names up to this size.
MAX_NAME = 1 << 20
_CONTINUED = 0x80


# ------------------------------------------------------------
# Check a V2 snapshot as a whole: state.json, consumers, messages by rising sequence, and the end marker.


class Message(NamedTuple):
    """A stored message. header: the raw NATS header block, or empty. payload: None if not requested."""

    sequence: int
    time_ns: int
    subject: str
    header: bytes
    payload_size: int
    payload: bytes | None


def subject_text(name: bytes) -> str:
    """Return a subject as text. Bytes that are not UTF-8 become surrogates, so they can be restored."""
    return name.decode("utf-8", "surrogateescape")


class EntryOrder:
    """Checks each entry against the earlier ones, as a 2.15 server does on restore.

    - state: the content of state.json. consumers: the consumers so far. messages: their number so far.
    - last: the last message. end: the position of the end marker.
    - With whole, contents has each consumer's entry.
    """

    def __init__(self, whole: bool = False) -> None:
        self.contents: list[dict[str, Any]] = []
        self.state: dict[str, Any] | None = None
        self.state_time = 0
        self.consumers: list[SnapshotConsumer] = []
        self.messages = 0
        self.first: Entry | None = None
        self.last: Entry | None = None
        self.end: int | None = None
        self._names: set[str] = set()
        self._whole = whole
        self._metadata = Metadata()

    @property
    def consumers_left(self) -> int:
        return 0 if self.state is None else self.state["consumer_count"] - len(self.consumers)

    @property
    def most(self) -> int:
        """The highest sequence that a message may have.

        Some tools write the head before they know the last sequence. Servers accept that.
        """
        state = self.state or {"first_seq": 1, "last_seq": 0}
        return int(state["last_seq"]) if state["last_seq"] >= state["first_seq"] else (1 << 64) - 1

    def accept(self, entry: Entry) -> None:
        """Raise an FormatError for entries that a server refuses.

        Its words are v2_order, v2_sequence, v2_state_invalid and v2_consumer_invalid.
        """
        if self.state is None:
            if entry.name != STATE_NAME:
                raise FormatError("v2_order", "the snapshot does not start with state.json", entry.place)
            self.state = _state(entry)
            self.state_time = entry.time_ns
        elif self.consumers_left:
            self._accept_consumer(entry)
        elif entry.is_end:
            self.end = entry.offset
        elif not entry.sequence:
            raise FormatError("v2_order", f"found {_named(entry)}, expected a message", entry.place)
        else:
            least = self.last.sequence + 1 if self.last else self.state["first_seq"]
            if not least <= entry.sequence <= self.most:
                message = f"found sequence {entry.sequence}, expected {least} to {self.most}"
                raise FormatError("v2_sequence", message, entry.place)
            self.first = self.first or entry
            self.last = entry
            self.messages += 1

    def _accept_consumer(self, entry: Entry) -> None:
        if not entry.name.startswith(CONSUMER_PREFIX):
            message = f"found {_named(entry)}, expected a consumer ({self.consumers_left} missing)"
            raise FormatError("v2_order", message, entry.place)
        consumer, content = _consumer(entry, self._metadata)
        if consumer.name in self._names:
            raise FormatError("v2_consumer_invalid", f"consumer {consumer.name!r} appears twice", entry.place)
        self._names.add(consumer.name)
        self.consumers.append(consumer)
        if self._whole:
            self.contents.append(content)


def _named(entry: Entry) -> str:
    return "the end marker" if entry.is_end else f"entry {subject_text(entry.name)[:200]!r}"


def json_object(data: bytes) -> dict[str, Any]:
    """Parse a small JSON object. Raises ValueError for other content."""
    value = parse_json(data, MOST_STATE * 16)
    if not isinstance(value, dict):
        raise ValueError("not a JSON object")
    return value


def _state(entry: Entry) -> dict[str, Any]:
    try:
        if entry.payload_size > MOST_STATE:
            raise ValueError(f"it is too large ({entry.payload_size} bytes)")
        state = json_object(entry.payload or b"")
        for key in _COUNTS:
            if not is_count(state.setdefault(key, 0)):
                raise ValueError(f"{key} is {state[key]!r}")
        first, last, messages = state["first_seq"], state["last_seq"], state["messages"]
        if first == 0:
            if last or messages:
                raise ValueError("it declares messages, but no first sequence")
        elif messages > last - first + 1 or last + 1 < first:
            raise ValueError(f"a message count of {messages} does not fit sequences {first} to {last}")
        return state
    except ValueError as error:
        raise FormatError("v2_state_invalid", f"state.json is invalid: {error}", entry.place) from None


def _consumer(entry: Entry, metadata: Metadata) -> tuple[SnapshotConsumer, dict[str, Any]]:
    name = subject_text(entry.name[len(CONSUMER_PREFIX) :])
    data, whole = entry.payload or b"", True
    if len(data) < entry.payload_size:
        # The long lists come last. So the collected beginning can be completed as valid JSON without them.
        data, whole = data.rpartition(b',"pending":')[0] + b"}}", False
    try:
        value = metadata.object(data, entry.place, _CONSUMER_COST + len(name))
        config, state = value["config"], value["state"]
        if not isinstance(config, dict):
            raise ValueError("it has no configuration")
        summary = {pair: _sequences(state[pair]) for pair in ("delivered", "ack_floor")}
        pending, redelivered = (state.get(key) or {} for key in ("pending", "redelivered"))
        counts = (len(pending), len(redelivered)) if whole else (None, None)
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        message = f"consumer {name[:200]!r} is invalid: {error}"
        raise FormatError("v2_consumer_invalid", message, entry.place) from None
    summary_all = {**summary, "num_ack_pending": counts[0], "num_redelivered": counts[1]}
    return SnapshotConsumer(name, config, summary_all), value


def _sequences(pair: dict[str, Any]) -> dict[str, int]:
    sequences = {key: pair[key] for key in ("consumer_seq", "stream_seq")}
    if not all(is_count(number) for number in sequences.values()):
        raise ValueError("its sequences are not numbers")
    return sequences


# ------------------------------------------------------------
# Read and write the entries of a V2 snapshot.


class Entry(NamedTuple):
    """One entry. header and payload are None if the parser was set to skip them."""

    name: bytes
    time_ns: int
    sequence: int
    header_size: int
    payload_size: int
    header: bytes | None
    payload: bytes | None
    offset: int

    @property
    def is_end(self) -> bool:
        """Whether this is the end marker: all fields are zero."""
        return not (self.name or self.time_ns or self.sequence or self.header_size or self.payload_size)

    @property
    def place(self) -> str:
        return f"decoded byte {self.offset}"


def read_numbers(data: Buffer, pos: int) -> tuple[int, int, int, int, int, int]:
    """Return (name length, time, sequence, header size, payload size, position after) of the entry at pos.

    Raises IndexError if data ends too early, ValueError for impossible numbers.
    """
    # Most numbers have one byte. A function call for each would be slow.
    name = data[pos]
    pos += 1
    if name >= _CONTINUED:
        name, pos = read_uvarint(data, pos - 1)
    time_ns, pos = read_varint(data, pos)
    sequence, pos = read_uvarint(data, pos)
    header = data[pos]
    pos += 1
    if header >= _CONTINUED:
        header, pos = read_uvarint(data, pos - 1)
    payload, pos = read_uvarint(data, pos)
    if name > MAX_NAME:
        raise ValueError(f"a name of {name} bytes")
    if header + payload > MAX_CONTENT:
        raise ValueError(f"a message of {header + payload} bytes")
    return name, time_ns, sequence, header, payload, pos


def write_entry(name: bytes, time_ns: int, sequence: int, header: bytes, payload: bytes) -> bytes:
    """Return the bytes of one entry. Without arguments, return the end marker."""
    return b"".join(
        (
            write_uvarint(len(name)),
            write_varint(time_ns),
            write_uvarint(sequence),
            write_uvarint(len(header)),
            write_uvarint(len(payload)),
            name,
            header,
            payload,
        )
    )


class EntryParser:
    """Takes decoded bytes in pieces of any size, and returns the entries in them.

    It keeps the rest of the last piece, and the collected bytes of one entry. headers, payloads: whether to collect
    them for messages (entries with a sequence). keep: maximum bytes of another entry's payload; the rest is skipped.
    """

    def __init__(self, headers: bool = True, payloads: bool = True, keep: int = MAX_CONTENT) -> None:
        self.offset = 0
        self.ended = False
        self._headers = headers
        self._payloads = payloads
        self._keep = keep
        self._pieces: list[bytes] = []
        self._have = 0
        self._need = len(MAGIC)
        self._skip = 0
        self._started = False

    def feed(self, data: Buffer) -> list[Entry]:
        """Return the entries that data completes, including the end marker.

        Raises FormatError not_an_archive, v2_entry_invalid, and trailing_data for bytes after the end marker.
        """
        return list(self.parse(data, None))

    def parse(self, data: Buffer, scan: Callable[[bytes, int], tuple[T, int]] | None) -> Iterator[T | Entry]:
        """The same, but `scan` may take entries first. For bytes and a position, it returns a result and its end."""
        if self._skip:
            taken = min(self._skip, len(data))
            self._skip -= taken
            self.offset += taken
            data = memoryview(data)[taken:]
        if not data:
            return
        self._pieces.append(bytes(data))
        self._have += len(data)
        if self._have < self._need:
            return
        joined, pos = self.rest, 0
        self._pieces, self._need = [], 0
        if not self._started:
            if joined[: len(MAGIC)] != MAGIC:
                raise FormatError("not_an_archive", "the snapshot does not start with NATSARC1", "decoded byte 0")
            self._started, pos = True, len(MAGIC)
        while pos < len(joined):
            if self.ended:
                raise self._invalid(pos, "unexpected data after the end marker", "trailing_data")
            if scan and (found := scan(joined, pos))[1] > pos:
                yield found[0]
                pos = found[1]
                continue
            entry, pos = self._entry(joined, pos)
            if entry is None:
                break
            self.ended = entry.is_end
            yield entry
        rest, self._skip = joined[pos:], max(pos - len(joined), 0)
        self._pieces, self._have = [rest] if rest else [], len(rest)
        self.offset += pos - self._skip

    @property
    def rest(self) -> bytes:
        """The beginning of an entry that continues in the next piece."""
        return b"".join(self._pieces)

    def place(self, pos: int = 0) -> str:
        """For errors: a position in the bytes that `scan` has got last."""
        return f"decoded byte {self.offset + pos}"

    def finish(self) -> None:
        """Raise FormatError v2_end_missing if the end marker is missing."""
        if not self.ended:
            raise FormatError("v2_end_missing", "the snapshot has no end marker", self.place(self._have))

    def _entry(self, data: bytes, pos: int) -> tuple[Entry | None, int]:
        """Return the entry at pos and its end, which can lie beyond data; None and pos if it needs more bytes."""
        try:
            name_size, time_ns, sequence, header_size, payload_size, start = read_numbers(data, pos)
        except IndexError:
            return None, pos
        except ValueError as error:
            raise self._invalid(pos, f"an entry declares {error}") from None
        with_header = self._headers or not sequence
        kept = payload_size if self._payloads and sequence else min(payload_size, 0 if sequence else self._keep)
        name_end = start + name_size
        header_end = name_end + header_size
        collect_end = header_end + kept if with_header or kept else name_end
        if collect_end > len(data):
            self._need = collect_end - pos
            return None, pos
        entry = Entry(
            data[start:name_end],
            time_ns,
            sequence,
            header_size,
            payload_size,
            data[name_end:header_end] if with_header else None,
            data[header_end : header_end + kept] if kept or not payload_size else None,
            self.offset + pos,
        )
        return entry, header_end + payload_size

    def _invalid(self, pos: int, message: str, error: str = "v2_entry_invalid") -> FormatError:
        return FormatError(error, message, self.place(pos))
