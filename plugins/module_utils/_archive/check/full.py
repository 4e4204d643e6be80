# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The full check: decode every block, compare every checksum, parse every record and count every message.

A quick check comes first and finds the messages. All processors then check segments of them. The results are combined
in order, so the total is the same as after one pass over the whole file.
"""

from __future__ import annotations

import os
from bisect import bisect_right
from collections import deque
from collections.abc import Iterable, Iterator
from concurrent.futures import Future, wait
from dataclasses import replace
from typing import Any, Callable, Union

from ..bounds import TOO_LARGE, most_decoded
from ..codec.highway import key_of
from ..data import Data, Remote, Window, pieces_of, size_of
from ..errors import ArchiveError
from ..report import ERROR, ArchiveReport, Problem
from ..v1.index import StreamIndex, decode_blocks
from . import link_segments
from . import totals as fullcheck
from .engine import MOST_HASHED, Engine, accelerated, choose
from .quick import Moved, QuickCheck, bounded, ignore
from .quick_parts import QuickTar, QuickV2
from .segment import ranges, run_task
from .workers import WORTH_A_PROCESS, hashing, processors, shared_pool

Stop = Union[Callable[[], bool], None]

_SEGMENT = 4 * 1024 * 1024
_MOST_PROBLEMS = 20
# About the part of the time that the first pass takes.
_QUICK_SHARE = 0.2
_MOST_PIECES = 4096


def full_file(
    path: Data,
    stop: Stop = None,
    engine: Engine | None = None,
    parallel: bool = True,
    known: int = 0,
    moved: Moved = ignore,
) -> ArchiveReport:
    """Check a file in full. Damage is in the report. Raises OSError if the file cannot be read.

    - stop: called now and then. If it returns True, the check ends with ArchiveError "stopped".
    - engine: by default chosen by the size of the file.
    - known: bytes of the stream, by its state. They limit how much is decoded.

    If the quick check finds damage, the full check does not begin. A Remote is read twice, and checked in this thread.
    """
    size = size_of(path)
    if isinstance(path, Remote) or not parallel or size < WORTH_A_PROCESS:
        return _checked(path, stop, engine or choose(size), parallel, known, moved, hashed=True)
    # The hash takes most of the first pass, and cannot be divided. So it runs beside both passes.
    with hashing(path) as digest:
        report = _checked(path, stop, engine or choose(size), parallel, known, moved, hashed=False)
        while not wait([digest], timeout=0.5).done:
            _asked(stop)
        return replace(report, sha256=digest.result())


def _checked(
    path: Data, stop: Stop, engine: Engine, parallel: bool, known: int, moved: Moved, *, hashed: bool
) -> ArchiveReport:
    check = QuickCheck(whole=True, decode=engine.decode, hashed=hashed)
    for data in pieces_of(path):
        _asked(stop)
        check.feed(data)
        moved(len(data) * _QUICK_SHARE)
    report = bounded(check.finish(), known)
    # The full check answers these two questions of the quick check.
    settled = tuple(problem for problem in report.problems if problem.id not in ("v2_end_unproven", "v2_count_low"))
    report = replace(report, problems=settled)
    parts = check.parts
    if not report.valid or parts is None:
        return replace(report, engine=engine.name)
    if isinstance(parts, QuickTar) and report.raw_size > MOST_HASHED:
        # Checksums of messages are slow in plain Python.
        engine = accelerated() or engine
    work = _Work(path, check, report.raw_size, engine, stop, parallel)
    work.most = most_decoded(report.size, known)
    work.moved = moved
    found = _v1(work, parts, report) if isinstance(parts, QuickTar) else _v2(work, parts, report)
    problems = (*report.problems, *found.problems)[:_MOST_PROBLEMS]
    name = engine.name if not work.spread or engine.threads else f"{engine.name}, {processors()} processes"
    return replace(found, problems=problems, engine=name)


def _asked(stop: Stop) -> None:
    if stop is not None and stop():
        raise ArchiveError("stopped", "the check was stopped")


class _Work:
    """The tasks of one check. They run here or in the pool, and their results come in order."""

    def __init__(
        self, path: Data, check: QuickCheck, raw_size: int, engine: Engine, stop: Stop, parallel: bool
    ) -> None:
        self.path = "" if isinstance(path, Remote) else os.fspath(path)
        self._window = Window(path) if isinstance(path, Remote) else None
        self.raw_size = raw_size
        self.engine = engine
        self.most = 0
        self.moved: Moved = ignore
        self._stop = stop
        files, decoded = check.bounds
        self._bounds = [*zip(files, decoded), (check.size, raw_size)]
        self._starts = [start for _file, start in self._bounds]
        self.spread = parallel and self._window is None and raw_size >= WORTH_A_PROCESS and processors() > 1

    def run(self, tasks: Iterable[dict[str, Any]]) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
        """Return (task, result) for each task in order. Several tasks run at the same time."""
        if not self.spread:
            for task in tasks:
                _asked(self._stop)
                own = {**task, "content": self._window.read(task["start"], task["end"])} if self._window else task
                yield self._done(own, run_task(own, self.engine))
            return
        pool = shared_pool()
        waiting: deque[tuple[dict[str, Any], Future[dict[str, Any]]]] = deque()
        try:
            for task in tasks:
                waiting.append((task, pool.submit(task, self.engine)))
                if len(waiting) > pool.size * 2:
                    _asked(self._stop)
                    first, future = waiting.popleft()
                    yield self._done(first, future.result())
            while waiting:
                _asked(self._stop)
                first, future = waiting.popleft()
                yield self._done(first, future.result())
        finally:
            for _task, future in waiting:
                future.cancel()

    def _done(self, task: dict[str, Any], result: dict[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
        self.moved((task["end"] - task["start"]) * (1 - _QUICK_SHARE))
        return task, result

    def again(self, task: dict[str, Any]) -> dict[str, Any]:
        """Run one task in this process."""
        return run_task(task, self.engine)

    def segments(self, begin: int) -> Iterator[dict[str, Any]]:
        """Return tasks for everything after the decoded byte begin."""
        first = max(0, bisect_right(self._starts, begin) - 1)
        for (start, offset), (end, _stop) in ranges(self._bounds[first:], _SEGMENT):
            yield {"path": self.path, "start": start, "end": end, "offset": offset}

    def around(self, begin: int, end: int) -> dict[str, Any]:
        """Return a task for the chunks with the decoded bytes from begin to end."""
        first = max(0, bisect_right(self._starts, begin) - 1)
        last = first + 1
        while last < len(self._bounds) - 1 and self._starts[last] < end:
            last += 1
        start, offset = self._bounds[first]
        return {"path": self.path, "start": start, "end": self._bounds[last][0], "offset": offset}


def _v2(work: _Work, parts: QuickV2, report: ArchiveReport) -> ArchiveReport:
    order = parts.order
    first = order.first.offset if order.first else order.end
    if first is None or order.state is None:
        raise ArchiveError("v2_end_missing", "the archive has no messages and no end", "decoded byte 0")
    links = link_segments.EntryChain(work.raw_size, first, max(order.state["first_seq"], 1), order.most)
    tasks = (
        {**task, "aligned": first if task["offset"] <= first else None, "least": links.least, "most": links.most}
        for task in work.segments(first)
    )
    for task, result in work.run(tasks):
        links.add(task, result, work.again)
    links.finish()
    found = replace(report, problems=tuple(links.problems))
    return found if links.problems else fullcheck.v2(found, links.tally)


def _v1(work: _Work, parts: QuickTar, report: ArchiveReport) -> ArchiveReport:
    order = parts.order
    try:
        index: StreamIndex | None = decode_blocks(order.index)
    except ValueError:
        index = None
    links = link_segments.BlockChain()
    expanded = 0
    stream = str((order.config or {}).get("name") or "")
    for _task, result in work.run(_block_tasks(work, order.unread, index, stream)):
        links.add(result)
        expanded += result.get("expanded", 0)
        if expanded > work.most:
            message = f"its message blocks become more than {work.most} bytes, far more than the stream has"
            links.problems.append(Problem(TOO_LARGE, "message blocks", message))
        if links.problems:
            break
    found = replace(report, problems=tuple(links.problems))
    if any(problem.severity == ERROR for problem in links.problems):
        return found
    return fullcheck.checksums(fullcheck.v1(found, links.tally, index), links.hashed, links.bad)


def _block_tasks(
    work: _Work, unread: list[tuple[str, int | None, int, int]], index: StreamIndex | None, stream: str
) -> Iterator[dict[str, Any]]:
    pieces: list[dict[str, Any]] = []
    size = hashed = 0
    for name, number, offset, length in _divided(unread):
        hashed += length if number is not None else 0
        wanted = number is not None and (work.engine.threads or hashed <= MOST_HASHED)
        key = key_of(stream, number) if wanted and number is not None else None
        known = index.task(number) if index is not None and number is not None else None
        piece = {"name": name, "is_block": number is not None, "offset": offset, "size": length, "index": known}
        pieces.append({**piece, "key": key})
        size += length
        if size >= _SEGMENT or len(pieces) >= _MOST_PIECES:
            yield _block_task(work, pieces, index)
            pieces, size = [], 0
    if pieces:
        yield _block_task(work, pieces, index)


def _divided(unread: list[tuple[str, int | None, int, int]]) -> Iterator[tuple[str, int | None, int, int]]:
    """Split long members that are not message blocks. Only their checksums are checked."""
    for name, number, offset, length in unread:
        step = length if number is not None else _SEGMENT
        for start in range(offset, offset + length, step) if length else (offset,):
            yield name, number, start, min(step, offset + length - start)


def _block_task(work: _Work, pieces: list[dict[str, Any]], index: StreamIndex | None) -> dict[str, Any]:
    end = pieces[-1]["offset"] + pieces[-1]["size"]
    first_seq = index.first_seq if index else 0
    return {
        **work.around(pieces[0]["offset"], end),
        "pieces": pieces,
        "first_seq": first_seq,
        "least": 1,
        "most": work.most,
    }
