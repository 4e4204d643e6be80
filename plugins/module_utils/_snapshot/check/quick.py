# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The quick check: one pass over a snapshot while it arrives, or over a file.

It proves the size, the SHA-256, the bounds of each frame, the checksums of stored blocks, and the snapshot's head and
end. Most compressed blocks are not decoded. So only the full check finds a flipped bit inside them.
"""

from __future__ import annotations

import hashlib
import re
from array import array
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from typing import Any, Callable, Optional

from ..codec import crc32c
from ..codec.kernels import COLUMNS, START
from ..codec.s2 import STORED, Decode, Frame, FrameParser, Stop, check_stored, decode_frame
from ..data import MOST_CONSUMER, TOO_LARGE, Data, Moved, allowance, ignore, most_decoded, pieces_of
from ..errors import FormatError
from ..report import WARNING, Problem, SnapshotReport
from ..v1.reader import MemberOrder, TarWalker
from ..v2.reader import MAGIC, Entry, EntryOrder, EntryParser, read_numbers, subject_text
from .engine import choose, decode_sparsely, loaded

Sink = Optional[Callable[[bytes], None]]
# Bytes of a block from which a scan of its messages saves the time that it takes to import the scanner.
_WORTH_SKIMMING = 256 * 1024
_BOUND = 1024 * 1024
_MOST_PROBLEMS = 20
_MOST_WAITING = 64
_MOST_HASHING = 4
_STOPPED = "the verification was interrupted"
_END_MARKER = bytes(5)
_END = "end of the snapshot"
# Decoded bytes of the end that are kept. They are enough for a last message of 2 MiB.
_TAIL_SIZE = 3 * 1024 * 1024
_TAIL_FRAMES = 64
_KEEP_OF_CONSUMER = 1024 * 1024
_NEAR_END = 64 * 1024
# The times of the years 1975 to 2116 have nine bytes as a varint. The length of the name ends in the byte before.
_TIME = re.compile(rb"(?<=[\x00-\x7f])[\x80-\xff]{8}[\x01-\x7f]")
_LONGEST_NAME_LENGTH = 3
# Nanoseconds by which the clocks of two stream leaders may differ. With more, settle_end finds the last message.
_CLOCK_SKEW = 3600 * 10**9


def _once(decode: Callable[[Frame], bytes]) -> Callable[[Frame], bytes]:
    """Wrap decode, so that it remembers the last frame. The first frame is decoded twice."""
    last: list[tuple[Frame, bytes]] = []

    def remembering(frame: Frame) -> bytes:
        if not last or last[0][0] is not frame:
            last[:] = [(frame, decode(frame))]
        return last[0][1]

    return remembering


class _Digest:
    """SHA-256. It takes longer than all the rest, so a large snapshot gets a thread for it."""

    def __init__(self) -> None:
        self._digest = hashlib.sha256()
        self._size = 0
        self._thread: ThreadPoolExecutor | None = None
        self._hashing: deque[Future[None]] = deque()

    def update(self, data: bytes | bytearray | memoryview) -> None:
        self._size += len(data)
        if self._size < _BOUND:
            self._digest.update(data)
            return
        # The thread ends when this object goes.
        self._thread = self._thread or ThreadPoolExecutor(1, "natsops-digest")
        self._hashing.append(self._thread.submit(self._digest.update, data))
        if len(self._hashing) > _MOST_HASHING:
            self._hashing.popleft().result()

    def hexdigest(self) -> str:
        while self._hashing:
            self._hashing.popleft().result()
        self._thread = None
        return self._digest.hexdigest()


class QuickCheck:
    """Feed it the bytes of a snapshot in order, then call finish. Use it from one thread at a time.

    With whole, it keeps data for a full check. bounds: offsets in the file and in the decoded data, about every MiB.
    parts: details of the format, with all consumers. index: gets a V1 index. Without hashed, the report has no SHA-256.
    """

    def __init__(
        self, whole: bool = False, decode: Decode | None = None, *, hashed: bool = True, index: Sink = None
    ) -> None:
        self.size = 0
        self.bounds = (array("Q", (0,)), array("Q", (0,)))
        self._whole = whole
        self._decode, self._index = _once(decode or decode_sparsely), index
        self._digest = _Digest() if hashed else None
        self._crc = 0 if crc32c.FAST else None
        self._frames = FrameParser()
        self._raw_size = 0
        self._problems: list[Problem] = []
        self._broken = False
        self._waiting: list[Frame] = []
        #: None before the format is known.
        self.parts: QuickTar | QuickV2 | None = None
        self._report: SnapshotReport | None = None

    def feed(self, data: bytes | bytearray | memoryview) -> None:
        """Take the next bytes. Damage never raises errors: finish reports it.

        After damage, only size and checksums are updated.

        What is read-only is kept without a copy, and must not change. Other data is copied first.
        """
        if not memoryview(data).readonly:
            data = bytes(data)
        if self._digest:
            self._digest.update(data)
        if self._crc is not None:
            self._crc = crc32c.extend(self._crc, data)
        self.size += len(data)
        if self._broken:
            return
        try:
            for frame in self._frames.feed(data):
                files, decoded = self.bounds
                if self._whole and max(frame.offset - files[-1], self._raw_size - decoded[-1]) >= _BOUND:
                    files.append(frame.offset)
                    decoded.append(self._raw_size)
                self._raw_size += frame.raw_length
                self._frame(frame)
        except FormatError as error:
            self._give_up(error)

    def read(self, path: Data, stop: Stop, moved: Moved) -> SnapshotReport:
        """Feed it a whole file, and return the report."""
        for data in pieces_of(path):
            raise_if_stopped(stop)
            self.feed(data)
            moved(len(data))
        return self.finish()

    def finish(self) -> SnapshotReport:
        """Return the report. Repeated calls return the same report."""
        if self._report is None:
            if not self._broken:
                try:
                    self._frames.finish()
                    if self.parts is None:
                        raise FormatError("not_an_archive", "the file is too short to be a snapshot", "byte 0")
                    self.parts.finish()
                except FormatError as error:
                    self._give_up(error)
            sha256 = self._digest.hexdigest() if self._digest else ""
            report = SnapshotReport(None, self.size, sha256, self._raw_size, crc32c=self._crc)
            if any(problem.id == TOO_LARGE for problem in self._problems):
                self.parts = None  # Free the memory, because a repository can have many such files.
            if self.parts is not None:
                self._problems += self.parts.problems
                report = self.parts.describe(report)
            self._report = replace(report, problems=tuple(self._problems[:_MOST_PROBLEMS]))
        return self._report

    def _frame(self, frame: Frame) -> None:
        if frame.kind == STORED:
            check_stored(frame)
        if self.parts is not None:
            self.parts.frame(frame)
            return
        # Blocks can be shorter than the word that identifies the format.
        self._waiting.append(frame)
        head = b"".join(self._decode(waiting) for waiting in self._waiting)
        if len(head) < len(MAGIC) and MAGIC.startswith(head):
            if len(self._waiting) > _MOST_WAITING:
                raise FormatError("not_an_archive", "the snapshot starts with empty chunks", frame.place)
            return
        self.parts = (
            QuickV2(self._whole, self._decode)
            if head.startswith(MAGIC)
            else QuickTar(self._whole, self._decode, self._index)
        )
        waiting, self._waiting = self._waiting, []
        for first in waiting:
            self.parts.frame(first)

    def _give_up(self, error: FormatError) -> None:
        self._broken = True
        self._problems.append(Problem(error.error, error.place, error.message))
        if error.error == "not_an_archive":
            self.parts = None


def quick_file(
    path: Data, stop: Callable[[], bool] | None = None, known: int = 0, moved: Moved = ignore, *, hashed: bool = True
) -> SnapshotReport:
    """Check a file. Damage is in the report. Raises OSError if the file cannot be read.

    stop is called now and then; if it returns True, the check ends with FormatError "stopped". known: the bytes of the
    stream, by its state. They limit how much of the file is decoded. Without hashed, the report has no SHA-256.
    """
    return settle_end(path, QuickCheck(hashed=hashed).read(path, stop, moved), stop, known)


def raise_if_stopped(stop: Stop) -> None:
    if stop is not None and stop():
        raise FormatError("stopped", _STOPPED)


def bounded(report: SnapshotReport, known: int) -> SnapshotReport:
    """Return the report. Add a problem if the snapshot decodes to far more than the stream has."""
    most = most_decoded(report.size, known)
    if report.raw_size <= most:
        return report
    message = (
        f"possible decompression bomb: the {report.size}-byte file expands to {report.raw_size} bytes, but the "
        f"stream size is {known}. The limit is {most} bytes"
    )
    return replace(report, problems=(*report.problems, Problem(TOO_LARGE, "entire file", message)))


def settle_end(
    path: Data,
    report: SnapshotReport,
    stop: Callable[[], bool] | None = None,
    known: int = 0,
) -> SnapshotReport:
    """Return the report with limits applied. If the quick check could not prove the end, read every entry.

    The quick check keeps only the last few MiB. A very large last message needs this second pass.
    """
    report = bounded(report, known)
    if not report.valid or not any(problem.id == "v2_end_unproven" for problem in report.problems):
        return report
    others = tuple(problem for problem in report.problems if problem.id != "v2_end_unproven")
    from ..v2.scanner import SnapshotScanner  # noqa: PLC0415  few snapshots need it

    scanner = SnapshotScanner(choose(report.raw_size))
    try:
        deque(scanner.read(path, stop, allowance(path, known)), 0)
    except FormatError as error:
        return replace(report, problems=(*others, Problem(error.error, error.place, error.message)))
    if scanner.order.end is None:
        raise FormatError("stopped", _STOPPED)
    return replace(report, problems=others, last_message=described(scanner.order.last))


# ------------------------------------------------------------
# What the quick check reads of each format: the parts to decode, and the content of head and end.


def described(entry: Entry | None) -> dict[str, Any] | None:
    """Return a message in the form of SnapshotReport."""
    if entry is None:
        return None
    return {"sequence": entry.sequence, "subject": subject_text(entry.name), "time_ns": entry.time_ns}


class QuickTar:
    """A V1 snapshot. It reads the header of every member, and the few members that describe the snapshot."""

    def __init__(self, whole: bool = False, decode: Decode = decode_frame, index: Sink = None) -> None:
        self._decode = decode
        self.order = MemberOrder(whole)
        self._walker = TarWalker(self.order.wants, index)

    @property
    def problems(self) -> list[Problem]:
        return self.order.problems

    def frame(self, frame: Frame) -> None:
        for member in self._walker.feed(frame.raw_length, lambda: self._decode(frame)):
            self.order.accept(member)

    def finish(self) -> None:
        self._walker.finish()
        self.order.finish()

    def describe(self, report: SnapshotReport) -> SnapshotReport:
        order = self.order
        return replace(
            report,
            format="V1",
            stream=order.config["name"] if order.config else None,
            config=order.config,
            state=order.state,
            consumers=order.consumers,
            first_message=order.first_message,
            snapshot_time=order.mtime_ns,
            index_version=order.index_version,
            early_index=order.early_index,
        )


class QuickV2:
    """A V2 snapshot. It reads the entries up to the first message, the rest of that block, and the last entry."""

    def __init__(self, whole: bool = False, decode: Decode = decode_frame) -> None:
        self._decode = decode
        self.problems: list[Problem] = []
        keep = MOST_CONSUMER if whole else _KEEP_OF_CONSUMER
        self._parser = EntryParser(headers=False, payloads=False, keep=keep)
        self.order = EntryOrder()
        self._walking = True
        self._tail: deque[Frame] = deque()
        self._tail_size = 0
        self._frames = 0
        self._last: Entry | None = None

    def frame(self, frame: Frame) -> None:
        self._frames += 1
        self._tail.append(frame)
        self._tail_size += frame.raw_length
        while len(self._tail) > 1 and (self._tail_size > _TAIL_SIZE or len(self._tail) > _TAIL_FRAMES):
            self._tail_size -= self._tail.popleft().raw_length
        if self._walking:
            self._walk(self._decode(frame))
        elif frame.starts_stream and self._decode(frame).startswith(MAGIC):
            raise FormatError("trailing_data", "the file contains a second snapshot", frame.place)

    def finish(self) -> None:
        if self._walking:
            self._parser.finish()
            self._last = self.order.last
            state = self.order.state
            found = self.order.messages
            if state and state["messages"] > found:
                message = f"the message count is {found}, but the snapshot declares {state['messages']}"
                self.problems.append(Problem("v2_count_low", "state.json", message, WARNING))
            return
        self._search_end()

    def describe(self, report: SnapshotReport) -> SnapshotReport:
        order = self.order
        complete = self._walking and self._parser.ended
        return replace(
            report,
            format="V2",
            state=order.state,
            consumers=tuple(order.consumers),
            first_message=described(order.first),
            last_message=described(self._last),
            complete=complete,
            messages=order.messages if complete else None,
            snapshot_time=order.state_time or None,
        )

    def _walk(self, data: bytes) -> None:
        for entry in filter(None, self._parser.parse(data, self._skim if len(data) >= _WORTH_SKIMMING else None)):
            self.order.accept(entry)
        # Small snapshots are read to their end. For others, the head is enough.
        self._walking = self.order.first is None or self._parser.ended

    def _skim(self, data: bytes, pos: int) -> tuple[None, int]:
        """Check and count a run of valid messages at once. Its last one is left to the parser, which describes it."""
        from ..v2.scanner import scan_entries  # noqa: PLC0415  small snapshots do without it

        order = self.order
        batch = order.last and scan_entries(data, pos, loaded(), order.last.sequence + 1, order.most)
        if not batch:
            return None, pos
        order.messages += len(batch) - 1
        return None, batch.rows[START - COLUMNS]

    def _search_end(self) -> None:
        data = b""
        for index in range(len(self._tail) - 1, -1, -1):
            data = self._decode(self._tail[index]) + data
            if len(data) < len(_END_MARKER):
                continue
            if not data.endswith(_END_MARKER):
                raise FormatError("v2_end_missing", "the snapshot does not end with an end marker", _END)
            self._last = self._entry_before_end(data, max(0, len(data) - _NEAR_END)) or self._entry_before_end(data, 0)
            if self._last is not None:
                return
        message = "the end marker is present, but the last message is too large to verify against it"
        self.problems.append(Problem("v2_end_unproven", _END, message, WARNING))

    def _entry_before_end(self, data: bytes, begin: int) -> Entry | None:
        """Return the entry whose content ends exactly at the end marker. It proves that the marker is real."""
        marker = len(data) - len(_END_MARKER)
        for found in reversed([match.start() for match in _TIME.finditer(data, begin, marker)]):
            for start in range(found - 1, max(-1, found - 1 - _LONGEST_NAME_LENGTH), -1):
                entry = self._entry_at(data, start, marker)
                if entry is not None:
                    return entry
        return None

    def _entry_at(self, data: bytes, start: int, marker: int) -> Entry | None:
        try:
            name_size, time_ns, sequence, header, payload, pos = read_numbers(data, start)
        except (IndexError, ValueError):
            return None
        if pos + name_size + header + payload != marker or not name_size:
            return None
        first = self.order.first
        if first is None or not first.sequence <= sequence <= self.order.most:
            return None
        # A binary payload can end like an entry by chance, but hardly with a time from the life of the stream.
        if not first.time_ns - _CLOCK_SKEW <= time_ns <= max(first.time_ns, self.order.state_time) + _CLOCK_SKEW:
            return None
        return Entry(data[pos : pos + name_size], time_ns, sequence, header, payload, None, None, start)
