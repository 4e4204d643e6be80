# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The framing of S2 and Snappy streams: chunks with a type, a length and a checksum of their content."""

from __future__ import annotations

import contextlib
import functools
import importlib
import os
import re
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Callable, Union

from ..._base.accelerators import missed
from ..._base.files import DATA, closing, explaining, open_descriptor
from ..data import Allowance, Data, pieces_of
from ..errors import FormatError
from .crc32c import crc32c, extend, masked

Buffer = Union[bytes, bytearray, memoryview]
S2_IDENTIFIER = b"\xff\x06\x00\x00S2sTwO"
SNAPPY_IDENTIFIER = b"\xff\x06\x00\x00sNaPpY"
COMPRESSED, STORED, PADDING, IDENTIFIER = 0x00, 0x01, 0xFE, 0xFF
FIRST_SKIPPABLE = 0x80
_CHECKSUM = 4
_HEADER = 4
_SALT = 16
_PEEK = 48
_MOST_PIECES = 1024
_WORTH_A_LIBRARY = 4096
# Larger stored blocks would not restore faster, but readers would need more memory.
STORED_BLOCK = 1024 * 1024
#: The largest block of S2, in decoded bytes.
MAX_BLOCK = 4 * 1024 * 1024
_LENGTH_BYTES = 5
# The meaning of each tag byte; 0 for a tag of another kind. A list is faster than a computation.
_INLINE = [(tag >> 2) + 2 if tag & 3 == 0 and tag >> 2 < 60 else 0 for tag in range(256)]
_FAR = [(tag >> 2) + 1 if tag & 3 == 2 else 0 for tag in range(256)]
_WIDE = [(tag >> 2) + 1 if tag & 3 == 3 else 0 for tag in range(256)]
_NEAR_LENGTH = [(tag >> 2 & 7) + 4 for tag in range(256)]
_NEAR_OFFSET = [(tag & 0xE0) << 3 for tag in range(256)]
_HIGH = [byte << 8 for byte in range(256)]
_WIDE_OFFSET = struct.Struct("<xI").unpack_from
_LONGEST_NEAR = 8
# A repeat's length by the number of bytes that hold it.
_REPEAT_BASE = (0, 8, 260, 65540)
# Bytes of tags between two looks at the decoded size. Without long repeats they become 1.5 MB at most.
_STRETCH = 16 * 1024
_OUTSIDE = "a back-reference is empty or out of bounds"
Path = Union[str, os.PathLike[str]]
Stop = Union[Callable[[], bool], None]
# The maximum size of an incompressible block of MAX_BLOCK bytes: its length, one tag for every 16 MiB, some reserve.
_MAX_CHUNK = _CHECKSUM + MAX_BLOCK + MAX_BLOCK // 64 + 64


@dataclass(frozen=True)
class Frame:
    """A data chunk.

    - kind: COMPRESSED or STORED. starts_stream: whether a stream identifier came first.
    - offset: of the chunk's first byte in the file. length: of the whole chunk, with its header of four bytes.
    - crc: the masked CRC-32C of the decoded bytes. raw_length: number of decoded bytes.
    - pieces: the chunk's bytes after the checksum, as they arrived, not copied.
    """

    kind: int
    offset: int
    length: int
    crc: int
    raw_length: int
    pieces: tuple[memoryview, ...]
    starts_stream: bool = False

    @property
    def payload(self) -> Buffer:
        return self.pieces[0] if len(self.pieces) == 1 else b"".join(self.pieces)

    @property
    def whole(self) -> tuple[Buffer, ...]:
        """The whole chunk, with its header and checksum."""
        head = bytes((self.kind,)) + (self.length - _HEADER).to_bytes(3, "little") + self.crc.to_bytes(4, "little")
        return (head, *self.pieces)

    @property
    def place(self) -> str:
        return f"byte {self.offset}"


def _damaged(frame: Frame) -> FormatError:
    return FormatError("s2_checksum", "a block checksum does not match its content", frame.place)


def check_stored(frame: Frame) -> None:
    """Raise FormatError s2_checksum if the checksum of a STORED frame is wrong. Nothing is copied."""
    crc = 0
    for piece in frame.pieces:
        crc = extend(crc, piece)
    if masked(crc) != frame.crc:
        raise _damaged(frame)


#: decode_frame, or a faster function that does the same.
Decode = Callable[[Frame], bytes]


def decode_frame(frame: Frame, check: bool = True) -> bytes:
    """Return the decoded bytes of a frame. By default the checksum is compared.

    Raises FormatError s2_checksum and s2_block_invalid.
    """
    if frame.kind == STORED:
        data = bytes(frame.payload)
    else:
        try:
            data = _decode_snappy(frame) or decode_block(frame.payload)
        except FormatError as error:
            raise FormatError(error.error, error.message, frame.place) from None
    if check and masked(crc32c(data)) != frame.crc:
        raise _damaged(frame)
    return data


def _decode_snappy(frame: Frame) -> bytes:
    """Decode a block with cramjam. Empty if it has S2's own tags, as most blocks of servers do, or if it is damaged."""
    if frame.raw_length >= _WORTH_A_LIBRARY and snappy():
        with contextlib.suppress(Exception):  # cramjam's errors have no narrower built-in base
            return bytes(snappy().decompress_raw(bytes(frame.payload)))
    return b""


class FrameParser:
    """Takes an S2 stream in pieces of any size, and returns its data frames.

    It keeps at most one frame, less than 4.1 MiB, as views of the given data. Do not change that data later. offset:
    the position in the file if parsing begins inside the stream. It must be the first byte of a chunk.
    """

    def __init__(self, offset: int = 0) -> None:
        self.offset = offset
        self._head = bytearray()
        self._pieces: list[memoryview] = []
        self._wanted = 0
        self._kind = -1
        self._start = 0
        self._skipping = 0
        self._identified = offset > 0
        self._new_stream = False

    def feed(self, data: Buffer) -> list[Frame]:
        """Return the frames that data completes.

        Raises FormatError s2_frame_invalid; then the parser cannot be used again.
        """
        frames: list[Frame] = []
        view = memoryview(data)
        pos, end = 0, len(view)
        while pos < end:
            if self._skipping:
                taken = min(self._skipping, end - pos)
                self._skipping -= taken
            elif self._kind < 0 and not self._head and (stored := self._stored_chunk(view, pos)):
                frames.append(stored)
                taken = stored.length
            elif self._kind < 0:
                taken = min(_HEADER - len(self._head), end - pos)
                self._head += view[pos : pos + taken]
                if len(self._head) == _HEADER:
                    self._start = self.offset + taken - _HEADER
                    self._begin()
            else:
                taken = min(self._wanted, end - pos)
                self._pieces.append(view[pos : pos + taken])
                self._wanted -= taken
                if len(self._pieces) % _MOST_PIECES == 0:
                    # A view uses more memory than a few bytes.
                    self._pieces[-_MOST_PIECES:] = [memoryview(b"".join(self._pieces[-_MOST_PIECES:]))]
                if not self._wanted:
                    frame = self._complete()
                    if frame is not None:
                        frames.append(frame)
            pos += taken
            self.offset += taken
        return frames

    def finish(self) -> None:
        """Raise FormatError s2_truncated if the stream ends inside a chunk, archive_empty if it has no bytes."""
        if not self.offset:
            raise FormatError("archive_empty", "the snapshot is empty", "byte 0")
        if self._head or self._kind >= 0 or self._skipping:
            raise self._invalid(f"the snapshot is truncated inside a chunk, at byte {self.offset}", "s2_truncated")

    def _stored_chunk(self, view: memoryview, pos: int) -> Frame | None:
        """The valid STORED chunk that is completely in view at pos, if any. A file can have many tiny ones."""
        length = int.from_bytes(view[pos + 1 : pos + _HEADER], "little")
        content, end = pos + _HEADER + _CHECKSUM, pos + _HEADER + length
        if not (self._identified and view[pos] == STORED and content < end <= min(len(view), content + MAX_BLOCK)):
            return None
        crc = int.from_bytes(view[pos + _HEADER : content], "little")
        first, self._new_stream = self._new_stream, False
        return Frame(STORED, self.offset, end - pos, crc, end - content, (view[content:end],), first)

    def _begin(self) -> None:
        kind = self._head[0]
        length = int.from_bytes(self._head[1:], "little")
        if kind != IDENTIFIER and not self._identified:
            raise self._invalid("the file does not start with an S2 stream identifier", "not_an_archive")
        self._head.clear()
        if kind in (COMPRESSED, STORED):
            least = _CHECKSUM + (1 if kind == COMPRESSED else 0)
            most = _MAX_CHUNK if kind == COMPRESSED else _CHECKSUM + MAX_BLOCK
            if not least <= length <= most:
                raise self._invalid(f"chunk length {length} is outside the range {least} to {most}")
        elif kind == IDENTIFIER:
            if length != len(S2_IDENTIFIER) - _HEADER:
                raise self._invalid("the S2 stream identifier has the wrong length", self._not_identified)
        elif kind < FIRST_SKIPPABLE:
            raise self._invalid(f"unknown chunk type 0x{kind:02x}")
        else:
            self._skipping = length
            return
        if length:
            self._kind, self._wanted, self._pieces = kind, length, []
            return
        raise self._invalid("a chunk is empty")

    def _complete(self) -> Frame | None:
        pieces, kind = self._pieces, self._kind
        self._pieces, self._kind = [], -1
        if kind == IDENTIFIER:
            name = b"".join(pieces)
            if name not in (S2_IDENTIFIER[_HEADER:], SNAPPY_IDENTIFIER[_HEADER:]):
                raise self._invalid("unknown S2 stream identifier", self._not_identified)
            self._identified = self._new_stream = True
            return None
        length = _HEADER + sum(map(len, pieces))
        checksum, content = _split(pieces, _CHECKSUM)
        if kind == STORED:
            raw = length - _HEADER - _CHECKSUM
        else:
            start, _rest = _split(content, min(5, length - _HEADER - _CHECKSUM))
            try:
                raw, _used = raw_length(start)
            except FormatError as error:
                raise self._invalid(error.message, error.error) from None
        first, self._new_stream = self._new_stream, False
        return Frame(kind, self._start, length, int.from_bytes(checksum, "little"), raw, tuple(content), first)

    @property
    def _not_identified(self) -> str:
        return "s2_frame_invalid" if self._identified else "not_an_archive"

    def _invalid(self, message: str, error: str = "s2_frame_invalid") -> FormatError:
        return FormatError(error, message, f"byte {self._start}")


def _split(pieces: list[memoryview], size: int) -> tuple[bytes, list[memoryview]]:
    """Return the first size bytes, and views of the rest."""
    head = bytearray()
    for index, piece in enumerate(pieces):
        taken = size - len(head)
        head += piece[:taken]
        if len(head) == size:
            rest = [piece[taken:]] if taken < len(piece) else []
            return bytes(head), rest + pieces[index + 1 :]
    return bytes(head), []


def salt() -> bytes:
    """Return a padding chunk of random bytes, which every S2 reader skips.

    Each file with messages has one. Its checksums are visible without the key to its content, and would otherwise
    confirm a guessed message. It never ends a file, because a server stops reading after the last entry.
    """
    return bytes((PADDING,)) + _SALT.to_bytes(3, "little") + os.urandom(_SALT)


def stored_frame(data: Buffer) -> bytes:
    """Return one STORED chunk. data has at most MAX_BLOCK bytes."""
    if len(data) > MAX_BLOCK:
        raise ValueError(f"a block holds at most {MAX_BLOCK} bytes")
    return _chunk(STORED, data, data)


def _chunk(kind: int, data: Buffer, encoded: Buffer) -> bytes:
    size = (len(encoded) + _CHECKSUM).to_bytes(3, "little")
    return b"".join((bytes((kind,)), size, masked(crc32c(data)).to_bytes(_CHECKSUM, "little"), encoded))


@functools.cache
def snappy() -> Any:
    """Return cramjam's Snappy codec, or None without that library. Every Snappy block is a valid S2 block."""
    try:
        return importlib.import_module("cramjam").snappy
    except (ImportError, AttributeError):
        return None


def encode_frames(data: Buffer) -> Iterator[bytes]:
    """Return data as chunks. A chunk is compressed if cramjam is installed and that makes it smaller."""
    codec = snappy()
    missed["cramjam"] += 0 if codec else len(data)
    for pos in range(0, len(data), STORED_BLOCK):
        block = bytes(data[pos : pos + STORED_BLOCK])
        encoded = codec.compress_raw(block) if codec else block
        yield _chunk(COMPRESSED, block, encoded) if len(encoded) < len(block) else stored_frame(block)


def stored_frames(data: Buffer, block: int = STORED_BLOCK) -> Iterator[bytes]:
    """Return data as STORED chunks of block bytes."""
    view = memoryview(data)
    return (stored_frame(view[pos : pos + block]) for pos in range(0, len(view), block))


def encode_stored(data: Buffer, block: int = STORED_BLOCK) -> bytes:
    """Return a whole S2 stream with data in STORED chunks of block bytes. Every reader accepts it."""
    return S2_IDENTIFIER + b"".join(stored_frames(data, block))


# ------------------------------------------------------------
# Decode one compressed block in pure Python: the tags of Snappy, and the repeat tag of S2.


def raw_length(payload: Buffer) -> tuple[int, int]:
    """Return (decoded length, bytes it took) from the start of a block. Nothing is decoded.

    Raises FormatError s2_frame_invalid if the length is cut off or above MAX_BLOCK.
    """
    value = shift = 0
    for index, byte in enumerate(payload[:_LENGTH_BYTES]):
        value |= (byte & 0x7F) << shift
        if byte < 0x80:
            if value > MAX_BLOCK:
                raise FormatError("s2_frame_invalid", f"a block declares {value} bytes, but the limit is {MAX_BLOCK}")
            return value, index + 1
        shift += 7
    raise FormatError("s2_frame_invalid", "a block has an invalid length")


def _invalid(what: str) -> FormatError:
    return FormatError("s2_block_invalid", f"cannot decode a compressed block: {what}")


def decode_block(payload: Buffer) -> bytes:
    """Return the decoded bytes of a block.

    Raises FormatError s2_block_invalid if a tag points outside the block, s2_frame_invalid for a wrong length.
    """
    src = bytes(payload)
    wanted, pos = raw_length(src)
    out, offset = bytearray(), 0
    try:
        while pos < len(src) and len(out) < wanted:
            pos, offset = _decode_tags(src, pos, offset, out, wanted)
    except (IndexError, struct.error):
        raise _invalid("a tag is truncated") from None
    if pos != len(src) or len(out) != wanted:
        raise _invalid(f"its content does not match the declared length {wanted}")
    return bytes(out)


def _decode_tags(  # noqa: C901 - a call for each tag would cost a third more time
    src: bytes, pos: int, offset: int, out: bytearray, wanted: int
) -> tuple[int, int]:
    """Append what a stretch of tags stands for. Return the position after them, and the offset of the last copy."""
    inline, far, wide, high = _INLINE, _FAR, _WIDE, _HIGH
    end, before = min(len(src), pos + _STRETCH), len(out)
    while pos < end:
        tag = src[pos]
        if size := inline[tag]:
            out += src[pos + 1 : (pos := pos + size)]
            if pos >= end:
                break
            # Nearly every literal is followed by a copy. Reading it here saves one round of the loop.
            tag = src[pos]
        if length := far[tag]:
            offset = src[pos + 1] + high[src[pos + 2]]
            pos += 3
        elif length := wide[tag]:
            (offset,) = _WIDE_OFFSET(src, pos)
            pos += 5
        elif tag & 1:
            near = _NEAR_OFFSET[tag] + src[pos + 1]
            length = _NEAR_LENGTH[tag]
            pos += 2
            if near:
                offset = near
            elif length == _LONGEST_NEAR + 1:
                length = src[pos] + _LONGEST_NEAR
                pos += 1
            elif length > _LONGEST_NEAR:
                extra = length - _LONGEST_NEAR
                length = int.from_bytes(src[pos : (pos := pos + extra)], "little") + _REPEAT_BASE[extra]
                if len(out) + length > wanted:
                    raise _invalid(_OUTSIDE)
        else:
            length = tag >> 2
            pos += 1
            if length >= 60:
                length = int.from_bytes(src[pos : (pos := pos + length - 59)], "little")
            out += src[pos : (pos := pos + length + 1)]
            continue
        if length < offset and (offset <= before or offset <= len(out)):
            out += out[-offset : length - offset]
        else:
            _overlapping(out, offset, length)
    return pos, offset


def _overlapping(out: bytearray, offset: int, length: int) -> None:
    """Append length bytes from offset bytes back. They overlap the new bytes, so a pattern repeats."""
    if not 0 < offset <= len(out):
        raise _invalid(_OUTSIDE)
    pattern = bytes(out[-offset:])
    times, rest = divmod(length, len(pattern))
    out += pattern * times
    out += pattern[:rest]


# ------------------------------------------------------------
# Read the frames of an S2 file.


def frames_of(path: Data, stop: Stop = None, allowed: Allowance | None = None) -> Iterator[Frame]:
    """Return the frames of an S2 file. Raises FormatError for damage and for a cut file, unless stop ended it."""
    parser = FrameParser()
    for data in pieces_of(path):
        if stop is not None and stop():
            return
        for frame in parser.feed(data):
            if allowed is not None:
                allowed.take(frame.raw_length, frame.place)
            yield frame
    parser.finish()


def frames_beginning(path: Path, pattern: re.Pattern[bytes]) -> Iterator[int]:
    """Return the offsets of the frames with a pattern in their first bytes. It reads only those, and checks nothing."""
    with closing(open_descriptor(path, DATA)) as descriptor, explaining(path):
        offset = 0
        while len(head := os.pread(descriptor, _PEEK, offset)) >= _HEADER:
            length = _HEADER + int.from_bytes(head[1:_HEADER], "little")
            if head[0] in (COMPRESSED, STORED) and pattern.search(head, _HEADER + _CHECKSUM, length):
                yield offset
            offset += length
