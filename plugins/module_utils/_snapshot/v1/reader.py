# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads the tar of a V1 snapshot and its members, and checks it as a whole."""

from __future__ import annotations

import re
import struct
from typing import Any, Callable, NamedTuple

from ..._base.shapes import parse_json
from ..._base.times import format_ns
from ..codec.kernels import MAX_RECORD
from ..codec.varint import read_uvarint, read_varint
from ..data import MOST_BLOCK, MOST_CONFIG, MOST_MEMBERS, TOO_LARGE, Metadata, too_large
from ..errors import FormatError
from ..report import ERROR, WARNING, Problem, SnapshotConsumer

_MOST_META = 8 * 1024 * 1024
_MOST_STATE = 1024 * 1024
_MOST_POSITIONS = 16 * 1024 * 1024
_MOST_ERROR = 500
# The fixed part of a record, and a very long subject.
_RECORD = 4096
_MOST_PROBLEMS = 20
_BLOCK_NAME = re.compile(r"msgs/(\d{1,10})\.blk")
#: What servers before 2.10 write ahead of each block: its index, and its subjects.
BLOCK_INDEX = re.compile(r"msgs/(\d{1,10})\.idx")
_BLOCK_SUBJECTS = re.compile(r"msgs/\d{1,10}\.fss")
_CONSUMER_NAME = re.compile(r"obs/([^/]+)/(meta\.inf|meta\.sum|o\.dat)", re.DOTALL)
_CONSUMER_FILES = ("meta.inf", "meta.sum", "o.dat")
_CONSUMER_COST = 1024
_META, _SUM, _MESSAGES, _INDEX, _CONSUMERS = range(5)
#: The owner of the members that writer.py writes: their blocks have no deleted message. Servers ignore it.
OWNER = "natsops"
_BLOCK = 512
_ZERO = bytes(_BLOCK)
_CHECKSUM = slice(148, 156)
_OWNER = slice(265, 297)
_MOST_PAX = 64 * 1024
_REGULAR = b"0\x00"
_HEADER, _PAX, _CONTENT, _END, _PADDING = range(5)
_INDEX_MAGIC = 11
_INDEX_VERSIONS = range(1, 5)
_CONSUMER_MAGIC = 22
#: Bytes of msgs/index.db that contain the six numbers for decode_index.
INDEX_HEAD = 2 + 6 * 10
RECORD_HEAD = struct.Struct("<IQqH")
HAS_HEADER = 1 << 31
ERASED = 1 << 63
TOMBSTONE = 1 << 62
INDEX = "msgs/index.db"


# ------------------------------------------------------------
# Check a V1 snapshot as a whole.
#
# Its members are meta.inf, meta.sum, msgs/<n>.blk, msgs/index.db, then three files for each consumer. Servers up to
# 2.10.20 write the index before the blocks.


class MemberOrder:
    """Takes the members of a V1 snapshot in order, decodes the needed ones and notes problems.

    With whole, it reads all consumers completely. Then unread lists the other members as (name, number or None
    if it is not a message block, offset in the tar, bytes).

    early_index: an index came before its blocks. It may be out of date, so the state is then unknown.
    """

    def __init__(self, whole: bool = False) -> None:
        self.unread: list[tuple[str, int | None, int, int]] = []
        self.index_version = 0
        self.early_index = False
        self._whole = whole
        self.problems: list[Problem] = []
        self.config: dict[str, Any] | None = None
        self.created: str | None = None
        self.state: dict[str, Any] | None = None
        self.first_record: dict[str, Any] | None = None
        self.mtime_ns: int | None = None
        self._rank = -1
        self._seen: set[str] = set()
        self._block = 0
        self._consumers: dict[str, dict[str, Any]] = {}
        self._current = ""
        self._metadata = Metadata()

    def wants(self, name: str, size: int) -> int:
        """Return how many bytes of the member's content accept needs."""
        if name == "errors.txt":
            return _MOST_ERROR
        if name == "msgs/index.db":
            return INDEX_HEAD
        if name.endswith("meta.inf"):
            return min(size, _MOST_META)
        if name.endswith("/o.dat"):
            return min(size, _MOST_POSITIONS if self._whole else _MOST_STATE)
        return _RECORD if name.endswith(".blk") and not self._block else 0

    def accept(self, member: Member) -> None:
        """Note a member. Damage becomes a problem. FormatError is raised only for members that are too large."""
        name = member.name
        if self.mtime_ns is None:
            self.mtime_ns = member.mtime_ns
        block, consumer = _BLOCK_NAME.fullmatch(name), _CONSUMER_NAME.fullmatch(name)
        self._note_unread(member, int(block[1]) if block else None)
        if _unsafe(name):
            self._problem("tar_member_unsafe", name, "the tar member's path is outside the stream directory")
        elif name == "errors.txt":
            text = member.head.decode("utf-8", "replace")
            self._problem("errors_txt", name, f"the server recorded an error in the snapshot: {text}")
        elif name == "meta.inf":
            self._rises(name, _META)
            self._meta(member)
        elif name == "meta.sum":
            self._rises(name, _SUM)
        elif block:
            self._message_block(member, int(block[1]))
        elif name == "msgs/index.db":
            self._rises(name, _INDEX if self._block else _MESSAGES)
            self._seen.add(name)
            self._index(member)
        elif BLOCK_INDEX.fullmatch(name) or _BLOCK_SUBJECTS.fullmatch(name):
            self._rises(name, _MESSAGES)
            self.early_index = True
        elif consumer:
            self._consumer_file(member, consumer[1], consumer[2])
        elif name.startswith("obs/") and name.endswith(_CONSUMER_FILES):
            self._problem("consumer_name_unsafe", name, "a consumer name contains a path separator")
        else:
            self._problem("tar_member_unknown", name, "unknown tar member", WARNING)

    def _note_unread(self, member: Member, number: int | None) -> None:
        # A full check does not continue after errors.
        if not self._whole or any(problem.severity == ERROR for problem in self.problems):
            return
        if number is not None:
            self.unread.append((member.name, number, member.offset, member.size))
        elif member.size > len(member.head) and member.name != INDEX:
            begin = member.offset + len(member.head)
            self.unread.append((member.name, None, begin, member.size - len(member.head)))

    def finish(self) -> None:
        """Note members that every server writes but this snapshot lacks."""
        for name in ("meta.inf", "meta.sum"):
            if name not in self._seen:
                self._problem("tar_member_missing", name, f"{name} is missing")
        for consumer, parts in self._consumers.items():
            for file in _CONSUMER_FILES:
                if file not in parts:
                    message = f"{file} of consumer {consumer!r} is missing"
                    self._problem("tar_member_missing", f"obs/{consumer}/{file}", message)

    @property
    def consumers(self) -> tuple[SnapshotConsumer, ...]:
        found = self._consumers.items()
        return tuple(SnapshotConsumer(name, parts.get("config", {}), parts.get("state")) for name, parts in found)

    @property
    def first_message(self) -> dict[str, Any] | None:
        """Return the first record if the state confirms that it is the first message and not deleted."""
        if self.state is None or self.first_record is None or not self.state["messages"]:
            return None
        return self.first_record if self.first_record["sequence"] == self.state["first_seq"] else None

    def _problem(self, problem: str, name: str, message: str, severity: str = "error") -> None:
        if len(self.problems) < _MOST_PROBLEMS:
            self.problems.append(Problem(problem, f"member {name[:200]}", message, severity))

    def _rises(self, name: str, rank: int) -> None:
        if name in self._seen:
            self._problem("tar_member_duplicate", name, f"{name} appears twice")
        elif rank < self._rank:
            self._problem("tar_member_order", name, f"{name} is out of order")
        elif rank > self._rank + 1 and self._rank < _SUM:
            self._problem("tar_member_order", name, f"{name} precedes the stream's meta.inf and meta.sum")
        self._rank = max(rank, self._rank)
        if rank in (_META, _SUM):
            self._seen.add(name)

    def _meta(self, member: Member) -> None:
        try:
            if member.size > _MOST_META:
                raise ValueError(f"too large ({member.size} bytes)")
            config = decode_json(member.head)
            created = config.pop("Created", None)
            if not isinstance(config.get("name"), str):
                raise ValueError("no stream name")
        except ValueError as error:
            self._problem("meta_invalid", member.name, f"cannot read the stream configuration: {error}")
            return
        self.config = config
        self.created = created if isinstance(created, str) else None

    def _message_block(self, member: Member, number: int) -> None:
        self._rises(member.name, _MESSAGES)
        if self.state is not None and not self._block:
            self.early_index, self.state = True, None
        if member.size > MOST_BLOCK:
            self._problem(TOO_LARGE, member.name, f"a message block is too large ({member.size} bytes)")
        if number <= self._block:
            problem = "tar_member_duplicate" if number == self._block else "tar_member_order"
            self._problem(problem, member.name, f"message block {number} is out of order after block {self._block}")
        elif not self._block:
            try:
                self.first_record = decode_first_record(member.head)
            except ValueError as error:
                self._problem("tar_member_order", member.name, str(error))
        self._block = max(number, self._block, 1)

    def _index(self, member: Member) -> None:
        try:
            self.state = decode_index(member.head)
            self.index_version = member.head[1]
        except ValueError as error:
            self._problem("state_unreadable", member.name, f"cannot read the stream state: {error}", WARNING)

    def _consumer_file(self, member: Member, consumer: str, file: str) -> None:
        self._rises(member.name, _CONSUMERS)
        parts = self._consumers.setdefault(consumer, {})
        if not parts:
            self._metadata.take(_CONSUMER_COST + len(consumer), f"member {member.name[:200]}")
        location = _CONSUMER_FILES.index(file)
        if file in parts:
            self._problem("tar_member_duplicate", member.name, f"{member.name} appears twice")
            return
        if len([name for name in _CONSUMER_FILES if name in parts]) != location or (
            location and consumer != self._current
        ):
            self._problem("tar_member_order", member.name, f"{member.name} is out of order")
        parts[file] = True
        self._current = consumer
        try:
            if file == "meta.inf":
                config = self._metadata.object(member.head, f"member {member.name[:200]}")
                parts["config"] = {key: value for key, value in config.items() if key not in ("Created", "Name")}
            elif file == "o.dat":
                parts["state"] = decode_consumer_state(member.head, whole=len(member.head) == member.size)
        except ValueError as error:
            self._problem("consumer_invalid", member.name, f"cannot read consumer {consumer!r}: {error}")


def _unsafe(name: str) -> bool:
    return "\\" in name or "\0" in name or any(part in ("", ".", "..") for part in name.split("/"))


# ------------------------------------------------------------
# Read the tar of a V1 snapshot. Blocks are decoded only if they have headers or wanted content.


class Member(NamedTuple):
    """A file in the tar. head: its first bytes, as many as requested. mtime_ns: nanoseconds since 1970.

    offset: of its first byte in the tar. owner: name of the user in the header.
    """

    name: str
    size: int
    mtime_ns: int
    head: bytes
    offset: int = 0
    owner: str = ""


class TarWalker:
    """Takes the blocks of a tar in order, and returns each member when its requested head is complete.

    - wants: called with (name, size) for each member. It returns how many bytes of the content to keep, and may raise
      FormatError.
    - index: gets the content of msgs/index.db piece by piece. Blocks without wanted content are skipped.
    """

    def __init__(self, wants: Callable[[str, int], int], index: Callable[[bytes], None] | None = None) -> None:
        self.offset = 0
        self._wants = wants
        self._index = index
        self._content = 0
        self._phase = _HEADER
        self._got: list[bytes] = []
        self._need = _BLOCK
        self._skip = 0
        self._pax: dict[str, str] = {}
        self._member = Member("", 0, 0, b"")
        self._first = True
        self._headers = 0

    def feed(self, raw_length: int, decode: Callable[[], bytes]) -> list[Member]:
        """Return the members that the next block completes. decode is called only if the block is needed.

        Raises FormatError not_an_archive (the first header is invalid), tar_header_invalid, tar_member_unsafe and
        trailing_data, and the errors of wants and decode.
        """
        if self._skip >= raw_length and not self._content:
            self._skip -= raw_length
            self.offset += raw_length
            return []
        data = decode()
        members: list[Member] = []
        pos, end = self._pass_over(data, 0), len(data)
        while pos < end:
            if self._phase == _PADDING:
                if data.count(0, pos) != end - pos:
                    raise FormatError("trailing_data", "unexpected data after the end of the tar archive", self._place)
                self.offset += end - pos
                break
            taken = min(self._need, end - pos)
            self._got.append(data[pos : pos + taken])
            self._need -= taken
            pos += taken
            self.offset += taken
            if not self._need:
                self._step(members)
                pos = self._pass_over(data, pos)
        return members

    @property
    def collects(self) -> bool:
        """Whether the next bytes belong to the requested head of a member."""
        return self._phase == _CONTENT

    def _pass_over(self, data: bytes, pos: int) -> int:
        """Return the position after the rest of a member's content and padding."""
        moved = min(self._skip, len(data) - pos)
        taken = min(self._content, moved)
        if taken and self._index is not None:
            self._index(data[pos : pos + taken])
        self._content -= taken
        self._skip -= moved
        self.offset += moved
        return pos + moved

    def finish(self) -> None:
        """Raise FormatError tar_end_missing if the two closing blocks of the tar are missing."""
        if self._phase == _PADDING:
            return
        if self._skip or self._phase == _CONTENT:
            raise FormatError(
                "tar_end_missing", f"the tar archive is truncated inside {self._member.name[:200]!r}", self._place
            )
        raise FormatError("tar_end_missing", "the tar archive is missing its two end blocks", self._place)

    @property
    def _place(self) -> str:
        return f"decoded byte {self.offset}"

    def _step(self, members: list[Member]) -> None:
        got, self._got = b"".join(self._got), []
        if self._phase == _HEADER:
            self._header(got, members)
        elif self._phase == _PAX:
            self._pax = _pax_records(got, self._place)
            self._expect(_HEADER, _BLOCK)
        elif self._phase == _CONTENT:
            self._emit(got, members)
        elif got != _ZERO:
            raise FormatError("tar_header_invalid", "the tar archive has only one of its two end blocks", self._place)
        else:
            self._phase = _PADDING

    def _expect(self, phase: int, need: int) -> None:
        self._phase, self._need = phase, need

    def _emit(self, head: bytes, members: list[Member]) -> None:
        members.append(self._member._replace(head=head))
        size = self._member.size
        if self._index is not None and self._member.name == INDEX:
            self._index(head)
            self._content = size - len(head)
        self._skip = size + -size % _BLOCK - len(head)
        self._expect(_HEADER, _BLOCK)

    def _header(self, block: bytes, members: list[Member]) -> None:
        if block == _ZERO and not self._first:
            self._expect(_END, _BLOCK)
            return
        self._headers += 1
        if self._headers > MOST_MEMBERS:
            raise too_large(f"its tar archive has more than {MOST_MEMBERS} members", self._place)
        name, size, mtime, kind = self._parse_header(block)
        self._first = False
        if kind == ord("x"):
            if size > _MOST_PAX or self._pax:
                raise FormatError(
                    "tar_header_invalid", f"an extended header ({size} bytes) is too large or repeated", self._place
                )
            self._phase, self._need = _PAX, size + -size % _BLOCK
            if not size:
                raise FormatError("tar_header_invalid", "an extended header is empty", self._place)
            return
        pax, self._pax = self._pax, {}
        name = pax.get("path", name)
        try:
            size = _decimal(pax["size"]) if "size" in pax else size
            mtime_ns = _nanoseconds(pax["mtime"]) if "mtime" in pax else mtime * 1_000_000_000
        except ValueError:
            message = "an extended header contains an invalid number"
            raise FormatError("tar_header_invalid", message, self._place) from None
        if kind not in _REGULAR:
            raise FormatError("tar_member_unsafe", f"{name[:200]!r} is not a regular file", f"member {name[:200]}")
        self._member = Member(name, size, mtime_ns, b"", self.offset, _text(block[_OWNER]))
        wanted = min(size, self._wants(name, size))
        if wanted:
            self._expect(_CONTENT, wanted)
        else:
            self._emit(b"", members)

    def _parse_header(self, block: bytes) -> tuple[str, int, int, int]:
        error = "not_an_archive" if self._first else "tar_header_invalid"
        try:
            total = sum(block) - sum(block[_CHECKSUM]) + len(block[_CHECKSUM]) * ord(" ")
            if block[257:263] != b"ustar\0" or _octal(block[_CHECKSUM]) != total:
                raise ValueError
            name, prefix = _text(block[:100]), _text(block[345:500])
            return f"{prefix}/{name}" if prefix else name, _octal(block[124:136]), _octal(block[136:148]), block[156]
        except ValueError:
            what = "the content is neither NATSARC1 nor a tar archive" if self._first else "a tar header is damaged"
            raise FormatError(error, what, self._place) from None


def _text(field: bytes) -> str:
    return field.partition(b"\0")[0].decode("utf-8", "surrogateescape")


def _octal(field: bytes) -> int:
    digits = field.strip(b" \0")
    if digits.strip(b"01234567"):
        raise ValueError
    return int(digits or b"0", 8)


def _decimal(text: str) -> int:
    if not text.isascii() or not text.isdigit() or len(text) > 19:
        raise ValueError
    return int(text)


def _nanoseconds(text: str) -> int:
    whole, _dot, fraction = text.partition(".")
    return _decimal(whole) * 1_000_000_000 + _decimal(fraction[:9].ljust(9, "0") if fraction else "0")


def _pax_records(data: bytes, location: str) -> dict[str, str]:
    records: dict[str, str] = {}
    pos = 0
    while pos < len(data) and data[pos]:
        size, space, _rest = data[pos : pos + 8].partition(b" ")
        end = pos + int(size) if size.isdigit() else 0
        record = data[pos + len(size) + 1 : end]
        key, equals, value = record.partition(b"=")
        if not space or not equals or record[-1:] != b"\n" or end > len(data):
            raise FormatError("tar_header_invalid", "an extended header is damaged", location)
        records[key.decode("utf-8", "surrogateescape")] = value[:-1].decode("utf-8", "surrogateescape")
        pos = end
    return records


# ------------------------------------------------------------
# Decode the binary and JSON members of a V1 snapshot, as servers 2.9 to 2.14 write them.


def decode_json(data: bytes, most: int = MOST_CONFIG) -> dict[str, Any]:
    """Parse a meta.inf, a JSON object. Raises ValueError if it is invalid or needs most bytes or more."""
    value = parse_json(data, most)
    if not isinstance(value, dict):
        raise ValueError("not a JSON object")
    return value


def decode_index(data: bytes) -> dict[str, Any]:
    """Return the stream's state from the head of msgs/index.db.

    It has messages, bytes, first_seq, first_ts, last_seq and last_ts. Raises ValueError if this is not an index of
    versions 1 to 4 (servers 2.10 to 2.15).
    """
    if len(data) < 2 or data[0] != _INDEX_MAGIC or data[1] not in _INDEX_VERSIONS:
        raise ValueError("unknown index format")
    try:
        messages, pos = read_uvarint(data, 2)
        size, pos = read_uvarint(data, pos)
        first, pos = read_uvarint(data, pos)
        first_ts, pos = read_varint(data, pos)
        last, pos = read_uvarint(data, pos)
        last_ts, pos = read_varint(data, pos)
    except IndexError:
        raise ValueError("the data is truncated") from None
    return {
        "messages": messages,
        "bytes": size,
        "first_seq": first,
        "first_ts": format_ns(first_ts),
        "last_seq": last,
        "last_ts": format_ns(last_ts),
    }


def decode_consumer_state(data: bytes, whole: bool = True) -> dict[str, Any] | None:
    """Return a consumer's state from o.dat, in the form of report.SnapshotConsumer. Return None if it is empty.

    With whole=False, data is only the head of the file, and the lists are not counted. Raises ValueError for invalid
    data.
    """
    if not data:
        return None
    if len(data) < 2 or data[0] != _CONSUMER_MAGIC or data[1] not in (1, 2):
        raise ValueError("unknown consumer state format")
    version = data[1]
    try:
        ack_consumer, pos = read_uvarint(data, 2)
        ack_stream, pos = read_uvarint(data, pos)
        consumer, pos = read_uvarint(data, pos)
        stream, pos = read_uvarint(data, pos)
        if version == 1:
            # The first version counts from the floor, and stores the next message to deliver.
            consumer += max(ack_consumer, 1) - 1
            stream += max(ack_stream, 1) - 1
        if ack_stream >= ERASED or stream >= ERASED:
            raise ValueError("sequences out of range")
        pending, pos = read_uvarint(data, pos)
        redelivered = None
        if whole:
            if pending:
                pos = read_varint(data, pos)[1]
                pos = _skip_numbers(data, pos, pending * (3 if version == 2 else 2))
            redelivered, pos = read_uvarint(data, pos)
            _skip_numbers(data, pos, redelivered * 2)
    except IndexError:
        raise ValueError("the data is truncated") from None
    return {
        "delivered": {"consumer_seq": consumer, "stream_seq": stream},
        "ack_floor": {"consumer_seq": ack_consumer, "stream_seq": ack_stream},
        "num_ack_pending": pending,
        "num_redelivered": redelivered,
    }


def _skip_numbers(data: bytes, pos: int, count: int) -> int:
    if count > len(data) - pos:
        raise ValueError("a list extends past the end of the file")
    for _number in range(count):
        while data[pos] >= 0x80:
            pos += 1
        pos += 1
    return pos


def decode_first_record(data: bytes) -> dict[str, Any] | None:
    """Return the first message of a message block: {"sequence", "subject", "time_ns"}.

    Return None if data is too short, or if the record marks a deleted message. Raises ValueError for an invalid record.
    """
    if len(data) < RECORD_HEAD.size:
        return None
    length, sequence, time_ns, subject_size = RECORD_HEAD.unpack_from(data)
    length &= ~HAS_HEADER
    if not RECORD_HEAD.size + subject_size <= length <= MAX_RECORD:
        raise ValueError("a message block does not start with a message")
    if sequence & (ERASED | TOMBSTONE):
        return None
    if len(data) < RECORD_HEAD.size + subject_size or not sequence or not subject_size:
        return None
    subject = data[RECORD_HEAD.size : RECORD_HEAD.size + subject_size].decode("utf-8", "surrogateescape")
    return {"sequence": sequence, "subject": subject, "time_ns": time_ns}


def decode_consumer_positions(data: bytes) -> dict[str, Any]:
    """Return a consumer's whole state from o.dat: delivered, ack_floor, pending, redelivered, as in V2 snapshots.

    Raises ValueError for invalid data.
    """
    summary = decode_consumer_state(data)
    nothing = {"consumer_seq": 0, "stream_seq": 0}
    if summary is None:
        return {"delivered": nothing, "ack_floor": dict(nothing)}
    state: dict[str, Any] = {key: summary[key] for key in ("delivered", "ack_floor")}
    version, pos = data[1], 2
    for _number in range(4):
        pos = read_uvarint(data, pos)[1]
    floor = summary["ack_floor"]
    count, pos = read_uvarint(data, pos)
    pending = {}
    if count:
        base, pos = read_varint(data, pos)
    for _message in range(count):
        stream, pos = read_uvarint(data, pos)
        consumer = 0
        if version == 2:
            consumer, pos = read_uvarint(data, pos)
        ago, pos = read_varint(data, pos)
        seconds = base - ago if version == 2 else base + ago
        number = consumer + floor["consumer_seq"] if version == 2 else 0
        pending[str(stream + floor["stream_seq"])] = {"Sequence": number, "Timestamp": seconds * 1_000_000_000}
    count, pos = read_uvarint(data, pos)
    redelivered = {}
    for _message in range(count):
        stream, pos = read_uvarint(data, pos)
        times, pos = read_uvarint(data, pos)
        # A given-up message can lie below the floor. Its distance has then wrapped around.
        redelivered[str((stream + floor["stream_seq"]) % (1 << 64))] = times
    if pending:
        state["pending"] = pending
    if redelivered:
        state["redelivered"] = redelivered
    return state
