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
from typing import Any, Callable, cast

from ..._base.text import count, is_or_are
from ..._base.threads import processors
from ..._base.times import format_ns, parse_ns
from ..codec.highway import key_of
from ..codec.s2 import Path, Stop
from ..data import TOO_LARGE, Data, Moved, Remote, Window, ignore, most_decoded, size_of
from ..errors import FormatError
from ..reader import Snapshot, open_snapshot
from ..removal import stored_size
from ..report import ERROR, WARNING, Problem, SnapshotReport
from ..v1.index import IndexReader, StreamIndex
from ..v2.reader import read_numbers
from .count_messages import Tally
from .engine import MOST_HASHED, Engine, accelerated, choose
from .quick import QuickCheck, QuickTar, QuickV2, bounded, raise_if_stopped
from .segment import MARGIN, ranges, run_task
from .workers import WORTH_A_PROCESS, hashing, shared_pool

_SEGMENT = 4 * 1024 * 1024
_MOST_PROBLEMS = 20
# About the part of the time that the first pass takes.
_QUICK_SHARE = 0.2
_MOST_PIECES = 4096
_END = "end of the snapshot"
_NAMED = 20


def full_file(
    path: Data,
    stop: Stop = None,
    engine: Engine | None = None,
    parallel: bool = True,
    known: int = 0,
    moved: Moved = ignore,
) -> SnapshotReport:
    """Check a file in full. Damage is in the report. Raises OSError if the file cannot be read.

    - stop: called now and then. If it returns True, the check ends with FormatError "stopped".
    - engine: by default chosen by the size of the file.
    - known: bytes of the stream, by its state. They limit how much is decoded.

    If the quick check finds damage, the full check does not begin. A Remote is read twice, and checked in this thread.
    """
    size = size_of(path)
    if isinstance(path, Remote) or not parallel or size < WORTH_A_PROCESS:
        return _checked(path, stop, engine or choose(max(size, known)), parallel, known, moved, hashed=True)
    # The hash takes most of the first pass, and cannot be divided. So it runs beside both passes.
    with hashing(path) as digest:
        report = _checked(path, stop, engine or choose(max(size, known)), parallel, known, moved, hashed=False)
        while not wait([digest], timeout=0.5).done:
            raise_if_stopped(stop)
        return replace(report, sha256=digest.result())


def _checked(
    path: Data, stop: Stop, engine: Engine, parallel: bool, known: int, moved: Moved, *, hashed: bool
) -> SnapshotReport:
    index = IndexReader(engine)
    check = QuickCheck(whole=True, decode=engine.decode, hashed=hashed, index=index.feed)
    report = bounded(check.read(path, stop, lambda size: moved(size * _QUICK_SHARE)), known)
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
    if isinstance(parts, QuickV2):
        found = _v2(work, parts, report)
    elif report.early_index:
        # Opening only reads the data from its start, which a Remote can do too.
        readable: Path = cast("Path", path)
        found = _v1_rebuilt(work, parts, report, lambda: open_snapshot(readable, stop, known))
    else:
        found = _v1(work, parts, report, _index_of(index))
    problems = (*report.problems, *found.problems)[:_MOST_PROBLEMS]
    name = engine.name if not work.spread or engine.kernels else f"{engine.name}, {processors()} processes"
    return replace(found, problems=problems, engine=name)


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

    def run(self, tasks: Iterable[dict[str, Any]], tally: Tally) -> Iterator[tuple[dict[str, Any], dict[str, Any]]]:
        """Return (task, result) for each task in order. Several run at once. tally: of the results so far."""
        tasks = ({**task, "many_subjects": tally.subjects is None} for task in tasks)
        if not self.spread:
            for task in tasks:
                raise_if_stopped(self._stop)
                own = {**task, "content": self._window.read(task["start"], task["end"])} if self._window else task
                yield self._done(own, run_task(own, self.engine))
            return
        pool = shared_pool()
        waiting: deque[tuple[dict[str, Any], Future[dict[str, Any]]]] = deque()
        try:
            for task in tasks:
                waiting.append((task, pool.submit(task, self.engine)))
                if len(waiting) > pool.size * 2:
                    raise_if_stopped(self._stop)
                    first, future = waiting.popleft()
                    yield self._done(first, future.result())
            while waiting:
                raise_if_stopped(self._stop)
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


def _v2(work: _Work, parts: QuickV2, report: SnapshotReport) -> SnapshotReport:
    order = parts.order
    first = order.first.offset if order.first else order.end
    if first is None or order.state is None:
        raise FormatError("v2_end_missing", "the snapshot has no messages and no end marker", "decoded byte 0")
    links = EntryChain(work.raw_size, first, max(order.state["first_seq"], 1), order.most)
    tasks = (
        {**task, "aligned": first if task["offset"] <= first else None, "least": links.least, "most": links.most}
        for task in work.segments(first)
    )
    for task, result in work.run(tasks, links.tally):
        links.add(task, result, work.again)
    links.finish()
    found = replace(report, problems=tuple(links.problems))
    return found if links.problems else compare_v2(found, links.tally)


def _index_of(reader: IndexReader) -> StreamIndex | None:
    try:
        return reader.finish()[0]
    except ValueError:
        return None


def _v1_rebuilt(work: _Work, parts: QuickTar, report: SnapshotReport, opened: Callable[[], Snapshot]) -> SnapshotReport:
    """Check a snapshot whose index is older than its blocks, as a restore reads it."""
    try:
        snapshot = opened()
    except FormatError as error:
        if error.error == "stopped":
            raise
        return replace(report, problems=(Problem(error.error, error.place, error.message),))
    state = {key: value for key, value in snapshot.state.items() if key != "consumer_count"}
    return _v1(work, parts, replace(report, state=state or None), snapshot.index)


def _v1(work: _Work, parts: QuickTar, report: SnapshotReport, index: StreamIndex | None) -> SnapshotReport:
    order = parts.order
    links = BlockChain()
    expanded = 0
    stream = str((order.config or {}).get("name") or "")
    for _task, result in work.run(_block_tasks(work, order.unread, index, stream), links.tally):
        links.add(result)
        expanded += result.get("expanded", 0)
        if expanded > work.most:
            message = f"its message blocks expand to more than {work.most} bytes, far more than the stream size"
            links.problems.append(Problem(TOO_LARGE, "message blocks", message))
        if links.problems:
            break
    found = replace(report, problems=tuple(links.problems))
    if any(problem.severity == ERROR for problem in links.problems):
        return found
    return compare_checksums(compare_v1(found, links.tally, index), links.hashed, links.bad)


def _block_tasks(
    work: _Work, unread: list[tuple[str, int | None, int, int]], index: StreamIndex | None, stream: str
) -> Iterator[dict[str, Any]]:
    pieces: list[dict[str, Any]] = []
    size = hashed = 0
    for name, number, offset, length in _divided(unread):
        hashed += length if number is not None else 0
        wanted = number is not None and (work.engine.kernels or hashed <= MOST_HASHED)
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
        "most": work.most,
    }


# ------------------------------------------------------------
# Combine the results of a full check's segments in order, and prove that no byte between them was skipped.


class EntryChain:
    """The message entries of a V2 snapshot.

    Each segment was scanned from where an entry seems to begin. That is right if the last entry of the previous segment
    ends there. Otherwise the segment is scanned again from the right place.
    """

    def __init__(self, raw_size: int, first: int, least: int, most: int) -> None:
        self.problems: list[Problem] = []
        self.tally = Tally()
        self.least = least
        self.most = most
        self._expected = first
        self._raw_size = raw_size
        self._partial: bytes | None = None
        self._partial_at = 0
        self._ended = False
        self._broken = False

    def add(
        self, task: dict[str, Any], result: dict[str, Any], again: Callable[[dict[str, Any]], dict[str, Any]]
    ) -> None:
        """Add the result of the next segment."""
        if result.get("damaged"):
            self.problems.append(Problem(*result["error"]))
            self._broken = True
        if self._broken or self._ended:
            return
        if self._partial is not None:
            self._complete(result["head"].encode("latin-1"))
            if self._done():
                return
        size = result["size"]
        if self._expected >= task["offset"] + size:
            return
        if result["begin"] != self._expected:
            result = again({**task, "aligned": self._expected, "least": self.least})
        self._take(task, result, size)

    def _done(self) -> bool:
        return self._broken or self._ended

    def _take(self, task: dict[str, Any], result: dict[str, Any], size: int) -> None:
        tally: Tally = result["tally"]
        if tally.first and tally.first[0] < self.least:
            message = f"found sequence {tally.first[0]}, expected {self.least} to {self.most}"
            self._break("v2_sequence", result["begin"], message)
            return
        self.tally.add(tally)
        if tally.last:
            self.least = tally.last[0] + 1
        if result["error"]:
            self.problems.append(Problem(*result["error"]))
            self._broken = True
        elif result["ended"]:
            self._end(result["next"])
        elif result["next"] < task["offset"] + size:
            self._partial, self._partial_at = result["tail"].encode("latin-1"), result["next"]
            if len(self._partial) == MARGIN:
                self._complete(b"")
        else:
            self._expected = result["next"]

    def _complete(self, head: bytes) -> None:
        """Read the entry that continues in the next segment. head is its beginning."""
        data = (self._partial or b"") + head
        begin, self._partial = self._partial_at, None
        try:
            name, time_ns, sequence, header, payload, start = read_numbers(data, 0)
        except IndexError:
            self._break("v2_end_missing", begin, "the snapshot is truncated inside an entry")
            return
        except ValueError as error:
            self._break("v2_entry_invalid", begin, f"an entry declares {error}")
            return
        if not (name or time_ns or sequence or header or payload):
            self._end(begin + start)
            return
        if not self.least <= sequence <= self.most:
            message = f"found sequence {sequence}, expected {self.least} to {self.most}"
            self._break("v2_sequence", begin, message)
            return
        content = header + payload
        at = (sequence, time_ns)
        size = stored_size(1, name + content, bool(header))
        subject = {data[start : start + name]}
        self.tally.add(Tally(1, size, name + content, at, at, (content, sequence), subject).hashed())
        self.least = sequence + 1
        self._expected = begin + start + name + content

    def _end(self, position: int) -> None:
        self._ended = True
        if position != self._raw_size:
            self._break("trailing_data", position, "unexpected data after the end marker")

    def _break(self, problem: str, position: int, message: str) -> None:
        self._broken = True
        self.problems.append(Problem(problem, f"decoded byte {position}", message))

    def finish(self) -> None:
        """Note a problem if the snapshot has no end."""
        if not self._ended and not self._broken:
            self.problems.append(Problem("v2_end_missing", _END, "the snapshot has no end marker"))


class BlockChain:
    """The message blocks of a V1 snapshot."""

    def __init__(self) -> None:
        self.problems: list[Problem] = []
        self.tally = Tally()
        self.hashed = 0
        self.bad: list[int] = []

    def add(self, result: dict[str, Any]) -> None:
        """Add the result of the next blocks."""
        if result["error"]:
            self.problems.append(Problem(*result["error"]))
            return
        tally: Tally = result["tally"]
        self.hashed += result["hashed"]
        self.bad += result["bad"]
        last = self.tally.last
        if tally.first and last and tally.first[0] <= last[0]:
            message = f"sequence {tally.first[0]} is out of order after {last[0]}"
            self.problems.append(Problem("v1_sequence", "message blocks", message))
        self.tally.add(tally)


# ------------------------------------------------------------
# Compare the counts of a full check with what the snapshot says about itself.


def content_of(tally: Tally) -> dict[str, Any]:
    """Return a tally in the form of SnapshotReport."""
    first, last = tally.first or (0, 0), tally.last or (0, 0)
    return {
        "messages": tally.messages,
        "bytes": tally.size,
        "subjects": None if tally.subjects is None else len(tally.subjects),
        "first_seq": first[0],
        "first_ts": format_ns(first[1]),
        "last_seq": last[0],
        "last_ts": format_ns(last[1]),
        "largest": tally.largest[0],
        "largest_seq": tally.largest[1],
    }


def _counted(report: SnapshotReport, tally: Tally, problems: list[Problem]) -> SnapshotReport:
    return replace(
        report,
        problems=tuple(problems),
        content=content_of(tally),
        complete=True,
        messages=tally.messages,
    )


def compare_v2(report: SnapshotReport, tally: Tally) -> SnapshotReport:
    """Return the report with the counts, and with problems if they differ from state.json.

    state.json is written before the messages. Some may expire or be deleted meanwhile, so fewer messages are fine.
    """
    state, problems, found = report.state or {}, list(report.problems), tally.messages
    said = state.get("messages", 0)
    if said and found != said:
        message = f"the message count is {found}, but the snapshot declares {said}"
        problems.append(Problem("v2_count_low" if found < said else "v2_count_high", "state.json", message, WARNING))
    elif said:
        problems += _same_count(state, tally)
    return _counted(report, tally, problems)


def _same_count(state: dict[str, Any], tally: Tally) -> list[Problem]:
    problems = []
    size = state.get("bytes", 0)
    in_memory = stored_size(tally.messages, tally.plain, 0, in_memory=True)
    if size and size not in (tally.size, in_memory):
        message = f"the messages total {tally.size} bytes, but the recorded size is {size}"
        problems.append(Problem("bytes_differ", "state.bytes", message, WARNING))
    first = tally.first[0] if tally.first else 0
    if first and first != state.get("first_seq"):
        message = f"the first sequence is {first}, but {state.get('first_seq')} was recorded"
        problems.append(Problem("state_differs", "state.first_seq", message, WARNING))
    return problems


def _may_have_grown(report: SnapshotReport) -> bool:
    """Return whether the newest message can be younger than the snapshot.

    Messages of a mirror keep the time of their origin.
    """
    newest, begin = (report.state or {}).get("last_ts"), report.snapshot_time
    return newest is None or begin is None or bool((report.config or {}).get("mirror")) or parse_ns(newest) >= begin


def compare_v1(report: SnapshotReport, tally: Tally, index: StreamIndex | None) -> SnapshotReport:
    """Return the report with the counts, and with problems if they differ from the index.

    The index is written last. If the stream grew meanwhile, the index has messages that are in no block.
    """
    state, problems, found = report.state or {}, list(report.problems), tally.messages
    if index is None or not state:
        return _counted(report, tally, problems)
    last = tally.last[0] if tally.last else index.first_seq - 1
    grown = max(0, index.last_seq - max(last, index.first_seq - 1)) if _may_have_grown(report) else 0
    said = state["messages"]
    if found == said:
        problems += _same_count(state, tally)
    elif said - found <= grown and found < said:
        message = (
            f"the message count is {found} in the snapshot, but {said} in its index, of which {grown} may have "
            "arrived during the backup"
        )
        problems.append(Problem("v1_count_low", "msgs/index.db", message, WARNING))
    else:
        message = f"the message count is {found} in the snapshot, but {said} in its index"
        problems.append(Problem("v1_messages_missing", "msgs/index.db", message, ERROR))
    return _counted(report, tally, problems)


def compare_checksums(report: SnapshotReport, hashed: int, bad: list[int]) -> SnapshotReport:
    """Return the report with the result of the messages' own checksums. hashed: number of checked messages.

    If all checksums are wrong, this code probably does not know how the server made them. Then it reports nothing.
    """
    content = {**(report.content or {}), "checksums": hashed}
    if not bad or len(bad) == hashed:
        return replace(report, content=content)
    named = ", ".join(map(str, bad[:_NAMED])) + (" and more" if len(bad) > _NAMED else "")
    message = f"{count(len(bad), 'message')} {is_or_are(len(bad))} damaged (checksum mismatch): {named}"
    problem = Problem("v1_checksum", "message blocks", message, WARNING)
    return replace(report, content=content, problems=(*report.problems, problem), damaged=tuple(sorted(bad)))
