# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The quick check: one pass over an archive while it arrives, or over a file.

It proves the size, the SHA-256, the bounds of each frame, the checksums of stored blocks, and the archive's head and
end. Most compressed blocks are not decoded. So only the full check finds a flipped bit inside them.
"""

from __future__ import annotations

import hashlib
from array import array
from dataclasses import replace
from typing import Callable

from ..bounds import TOO_LARGE, allowance, most_decoded
from ..codec.s2 import STORED, Frame, FrameParser, check_stored, decode_frame
from ..data import Data, pieces_of
from ..errors import ArchiveError
from ..report import ArchiveReport, Problem
from ..v2.entries import MAGIC
from ..v2.walk import read_entries
from .quick_parts import QuickTar, QuickV2, described

_BOUND = 1024 * 1024
_MOST_PROBLEMS = 20
_MOST_WAITING = 64
_STOPPED = "the check was stopped"


def _once(decode: Callable[[Frame], bytes]) -> Callable[[Frame], bytes]:
    """Wrap decode, so that it remembers the last frame. The first frame is decoded twice."""
    last: list[tuple[Frame, bytes]] = []

    def remembering(frame: Frame) -> bytes:
        if not last or last[0][0] is not frame:
            last[:] = [(frame, decode(frame))]
        return last[0][1]

    return remembering


class QuickCheck:
    """Feed it the bytes of an archive in order, then call finish. Use it from one thread at a time.

    With whole, it keeps data for a full check. bounds: offsets in the file and in the decoded data, about every MiB.
    parts: details of the format, with the whole index and all consumers. Without hashed, the report has no SHA-256.
    """

    def __init__(
        self, whole: bool = False, decode: Callable[[Frame], bytes] = decode_frame, *, hashed: bool = True
    ) -> None:
        self.size = 0
        self.bounds = (array("Q", (0,)), array("Q", (0,)))
        self._whole = whole
        self._decode = _once(decode)
        self._digest = hashlib.sha256() if hashed else None
        self._frames = FrameParser()
        self._raw_size = 0
        self._problems: list[Problem] = []
        self._broken = False
        self._waiting: list[Frame] = []
        self._part: QuickTar | QuickV2 | None = None
        self._report: ArchiveReport | None = None

    def feed(self, data: bytes | bytearray | memoryview) -> None:
        """Take the next bytes. Damage never raises errors: finish reports it.

        After damage, only size and digest are updated.

        bytes objects are kept without a copy. Other types are copied first.
        """
        if not isinstance(data, bytes):
            data = bytes(data)
        if self._digest:
            self._digest.update(data)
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
        except ArchiveError as error:
            self._give_up(error)

    def finish(self) -> ArchiveReport:
        """Return the report. Repeated calls return the same report."""
        if self._report is None:
            if not self._broken:
                try:
                    self._frames.finish()
                    if self._part is None:
                        raise ArchiveError("not_an_archive", "the archive holds too little to be one", "byte 0")
                    self._part.finish()
                except ArchiveError as error:
                    self._give_up(error)
            report = ArchiveReport(None, self.size, self._digest.hexdigest() if self._digest else "", self._raw_size)
            if any(problem.id == TOO_LARGE for problem in self._problems):
                self._part = None  # Free the memory, because a repository can have many such files.
            if self._part is not None:
                self._problems += self._part.problems
                report = self._part.describe(report)
            self._report = replace(report, problems=tuple(self._problems[:_MOST_PROBLEMS]))
        return self._report

    @property
    def parts(self) -> QuickTar | QuickV2 | None:
        """Details of the archive, or None before its format is known."""
        return self._part

    def _frame(self, frame: Frame) -> None:
        if frame.kind == STORED:
            check_stored(frame)
        if self._part is not None:
            self._part.frame(frame)
            return
        # Blocks can be shorter than the word that identifies the format.
        self._waiting.append(frame)
        head = b"".join(self._decode(waiting) for waiting in self._waiting)
        if len(head) < len(MAGIC) and MAGIC.startswith(head):
            if len(self._waiting) > _MOST_WAITING:
                raise ArchiveError("not_an_archive", "the archive begins with empty chunks", frame.place)
            return
        self._part = (QuickV2 if head.startswith(MAGIC) else QuickTar)(self._whole, self._decode)
        waiting, self._waiting = self._waiting, []
        for first in waiting:
            self._part.frame(first)

    def _give_up(self, error: ArchiveError) -> None:
        self._broken = True
        self._problems.append(Problem(error.error, error.place, error.message))
        if error.error == "not_an_archive":
            self._part = None


#: Called with the number of bytes of the file that were checked since the last call. Half checked counts as half.
Moved = Callable[[float], None]


def ignore(_size: float) -> None:
    """The default for Moved."""


def quick_file(
    path: Data, stop: Callable[[], bool] | None = None, known: int = 0, moved: Moved = ignore
) -> ArchiveReport:
    """Check a file. Damage is in the report. Raises OSError if the file cannot be read.

    stop is called now and then; if it returns True, the check ends with ArchiveError "stopped". known: the bytes of the
    stream, by its state. They limit how much of the file is decoded.
    """
    check = QuickCheck()
    for data in pieces_of(path):
        if stop is not None and stop():
            raise ArchiveError("stopped", _STOPPED)
        check.feed(data)
        moved(len(data))
    return settle_end(path, check.finish(), stop, known)


def bounded(report: ArchiveReport, known: int) -> ArchiveReport:
    """Return the report. Add a problem if the archive decodes to far more than the stream has."""
    most = most_decoded(report.size, known)
    if report.raw_size <= most:
        return report
    message = (
        f"a file of {report.size} bytes decodes to {report.raw_size}, and the stream has {known}: it was made to use up"
        f" memory and time. At most {most} are decoded"
    )
    return replace(report, problems=(*report.problems, Problem(TOO_LARGE, "the whole file", message)))


def settle_end(
    path: Data,
    report: ArchiveReport,
    stop: Callable[[], bool] | None = None,
    known: int = 0,
) -> ArchiveReport:
    """Return the report with limits applied. If the quick check could not prove the end, read every entry.

    The quick check keeps only the last few MiB. A very large last message needs this second pass.
    """
    report = bounded(report, known)
    if not report.valid or not any(problem.id == "v2_end_unproven" for problem in report.problems):
        return report
    others = tuple(problem for problem in report.problems if problem.id != "v2_end_unproven")
    ended, last = False, None
    try:
        for entry, order in read_entries(
            path, headers=False, payloads=False, stop=stop, allowed=allowance(path, known)
        ):
            ended, last = entry.is_end, order.last
    except ArchiveError as error:
        return replace(report, problems=(*others, Problem(error.error, error.place, error.message)))
    if not ended:
        raise ArchiveError("stopped", _STOPPED)
    return replace(report, problems=others, last_message=described(last))
