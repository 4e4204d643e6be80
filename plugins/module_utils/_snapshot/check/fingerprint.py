# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare two sequences of messages by digests of their parts. Each side can be read by its own process."""

from __future__ import annotations

import hashlib
import json
import os
import subprocess
import sys
from collections.abc import Iterable, Iterator
from typing import Callable, NamedTuple

from ..._base import programs
from ..codec.crc32c import extend, masked
from ..codec.s2 import Frame, Path, decode_frame, frames_of
from ..data import allowance
from ..errors import FormatError
from ..reader import Snapshot, open_snapshot
from ..v2.reader import EntryParser, write_entry

#: Messages whose sequences differ only in these last bits are in the same part. A missing one affects only that part.
BITS = 10
#: For a larger file, a separate process saves time.
WORTH_A_PROCESS = 8 * 1024 * 1024
Fields = tuple[int, int, bytes, bytes, bytes]
_END = write_entry(b"", 0, 0, b"", b"")
# So many bytes are still in the processor's cache when their checksum is computed.
_PIECE = 128 * 1024
# Seconds without any output of the process.
_PART_TIMEOUT = 600.0


class Part(NamedTuple):
    """The messages with the same number, which is sequence >> BITS.

    It has their count, their bytes, and one digest over all of them.
    """

    number: int
    messages: int
    size: int
    digest: str


def fields(snapshot: Snapshot, stop: Callable[[], bool] | None = None) -> Iterator[Fields]:
    """Return sequence, time, subject, header and payload of each message. Raises FormatError and OSError."""
    for message in snapshot.messages(stop=stop):
        subject = message.subject.encode("utf-8", "surrogateescape")
        yield message.sequence, message.time_ns, subject, message.header, message.payload or b""


def parts(messages: Iterable[Fields]) -> Iterator[Part]:
    """Combine messages into parts. Their sequences must rise."""
    number, count, size, hasher = -1, 0, 0, hashlib.sha256()
    for sequence, time_ns, subject, header, payload in messages:
        if sequence >> BITS != number:
            if count:
                yield Part(number, count, size, hasher.hexdigest())
            number, count, size, hasher = sequence >> BITS, 0, 0, hashlib.sha256()
        hasher.update(
            b"%d %d %d %d %d " % (sequence, time_ns, len(subject), len(header), len(payload)) + subject + header
        )
        hasher.update(payload)
        count += 1
        size += len(header) + len(payload)
    if count:
        yield Part(number, count, size, hasher.hexdigest())


class Fingerprint:
    """The parts of a snapshot. Reading begins at once; for a large snapshot it runs in its own process."""

    def __init__(self, path: str, *, process: bool, known: int = 0) -> None:
        self._path = path
        self._known = known
        self._process: subprocess.Popen[bytes] | None = None
        if process:
            code = f"from {__name__} import serve; serve()"
            search = os.pathsep.join(entry for entry in sys.path if entry)
            self._process = programs.start(
                [sys.executable, "-c", code, str(known), path], env={**os.environ, "PYTHONPATH": search}
            )

    def parts(self, stop: Callable[[], bool] | None = None) -> Iterator[Part]:
        """Return the parts by rising number. stop ends them early. Raises FormatError for damage, and OSError."""
        if self._process is None:
            yield from parts(fields(open_snapshot(self._path, known=self._known), stop))
            return
        for line in programs.lines(self._process, _PART_TIMEOUT):
            answer = json.loads(line)
            if "error" in answer:
                raise FormatError(**answer)
            if "end" in answer:
                return
            yield Part(**answer)
        raise OSError("The process reading the snapshot exited unexpectedly.")

    def close(self) -> None:
        """End the process, if there is one."""
        if self._process is not None:
            if self._process.returncode is None:
                programs.kill(self._process)
            self._process.communicate()
            self._process = None


def serve() -> None:
    """Print the parts of the snapshot named by the last argument, one in each line.

    End together with the calling process.
    """
    asking = os.getppid()
    last: dict[str, object] = {"end": True}
    try:
        for part in parts(fields(open_snapshot(sys.argv[-1], known=int(sys.argv[-2])), lambda: os.getppid() != asking)):
            sys.stdout.write(json.dumps(part._asdict()) + "\n")
            sys.stdout.flush()
    except FormatError as exc:
        last = {"error": exc.error, "message": exc.message, "place": exc.place}
    sys.stdout.write(json.dumps(last) + "\n")
    sys.stdout.flush()


# ------------------------------------------------------------
# Compare messages with a V2 snapshot by the checksums of its blocks. The snapshot is not decoded.


class Retraced(NamedTuple):
    """same: whether all messages are equal.

    messages, size: number of compared messages, and bytes of their headers and data.
    """

    same: bool
    messages: int
    size: int


class _Encoded:
    """The messages in the encoding of the snapshot, with the end marker. They are produced piece by piece."""

    def __init__(self, messages: Iterable[Fields]) -> None:
        self._left = iter(messages)
        self._rest = b""
        self._ended = False
        self.messages = 0
        self.size = 0

    def take(self, count: int) -> bytes:
        """Return the next count bytes, or all that are left."""
        if len(self._rest) < count:
            self._rest += self._next(count - len(self._rest))
        taken, self._rest = self._rest[:count], self._rest[count:]
        return taken

    def checksum(self, count: int) -> int | None:
        """Return the CRC-32C of the next count bytes, or None if fewer are left."""
        crc, piece = 0, self._rest
        while len(piece) < count:
            crc, count = extend(crc, piece), count - len(piece)
            piece = self._next(min(count, _PIECE))
            if not piece:
                return None
        self._rest = piece[count:]
        return extend(crc, piece[:count])

    def _next(self, least: int) -> bytes:
        """Return the next entries, until they have least bytes; empty after the end marker."""
        entries = []
        for sequence, time_ns, subject, header, payload in self._left:
            entries.append(write_entry(subject, time_ns, sequence, header, payload))
            self.messages += 1
            self.size += len(header) + len(payload)
            least -= len(entries[-1])
            if least <= 0:
                break
        else:
            entries += [] if self._ended else [_END]
            self._ended = True
        return b"".join(entries)

    @property
    def exhausted(self) -> bool:
        """Whether everything was taken, including the end marker."""
        return self._ended and not self._rest


def retrace(path: Path, messages: Iterable[Fields], known: int = 0) -> Retraced:
    """Compare messages (sequence, time, subject, header, payload) with a valid snapshot.

    Behind the first message's block, blocks with the same length and CRC-32C count as equal. Raises FormatError and
    OSError.
    """
    encoded = _Encoded(messages)
    frames = frames_of(path, allowed=allowance(path, known))
    same = _begins(frames, encoded)
    while same:
        frame = next(frames, None)
        if frame is None:
            same = encoded.exhausted
            break
        crc = encoded.checksum(frame.raw_length)
        same = crc is not None and masked(crc) == frame.crc
    return Retraced(same, encoded.messages, encoded.size)


def _begins(frames: Iterator[Frame], encoded: _Encoded) -> bool:
    """Decode the snapshot up to the first message, and compare the rest of that block byte by byte."""
    parser, head, begin = EntryParser(headers=False, payloads=False), b"", 0
    for frame in frames:
        head += decode_frame(frame)
        for entry in parser.feed(head[len(head) - frame.raw_length :]):
            if entry.sequence or entry.is_end:
                rest = head[entry.offset - begin :]
                return encoded.take(len(rest)) == rest
        # The bytes of finished entries are not needed any more.
        head, begin = head[max(parser.offset - begin, 0) :], max(parser.offset, begin)
    return False
