# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runs the calls of a batch in a few forked workers, each of which runs one call at a time.

A module keeps state in its process: progress, signal handlers, locks. So calls cannot share a process at the same time.
A fork for each call would cost twice as much as the backup of a small account, so a worker takes one after the other.
"""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import gc
import multiprocessing
import os
import resource
import select
import signal
import sys
import threading
import typing as t
from multiprocessing.connection import Connection, wait

from .batch import WORKERS
from .turn import turn

Json = dict[str, t.Any]
_SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)
# A worker is replaced after so many calls, and after one that took so many bytes. That bounds what it holds on to.
_MOST_CALLS, _MOST_GROWTH = 250, 64 * 1024 * 1024
_TURN = "turn"


@dataclasses.dataclass(frozen=True)
class Jobs:
    """`run`: does the call with this index in a worker, and returns the module's result.

    `alone`: for each call, whether it starts after all earlier ones have ended, and ends before a later one starts.
    `on_result`: gets the number of calls that have ended.
    """

    run: t.Callable[[int], Json]
    alone: t.Sequence[bool]
    on_result: t.Callable[[int], None]


def run_all(jobs: Jobs) -> list[Json]:
    """The results in the order of the calls. The caller must have no threads, which a fork would lose."""
    pool = _Pool(jobs)
    handlers = {number: signal.signal(number, pool.interrupt) for number in _SIGNALS}
    # A collection in a worker would write to all inherited objects, and so copy their memory.
    gc.freeze()
    try:
        return pool.run()
    finally:
        pool.close()
        for number, handler in handlers.items():
            signal.signal(number, handler)


class _Worker:
    """The parent's end of a worker. `call`: the index of the call that it is running."""

    def __init__(self, run: t.Callable[[int], Json]) -> None:
        self.pipe, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(target=_serve, args=(theirs, run))
        self.call = -1
        with theirs:
            self.process.start()

    def send(self, message: int | str | None) -> None:
        with contextlib.suppress(OSError):  # it has died, which `receive` reports
            self.pipe.send(message)

    def receive(self) -> tuple[Json, bool] | str | None:
        """A result and whether the worker takes another call, or a request for the turn. None if it has died."""
        try:
            return self.pipe.recv() if self.pipe.poll() else None
        except (EOFError, OSError):
            return None

    def close(self) -> None:
        """Wait for the end of the process."""
        self.send(None)
        self.process.join()
        self.pipe.close()


class _Pool:
    def __init__(self, jobs: Jobs) -> None:
        self._jobs = jobs
        self._waiting = collections.deque(range(len(jobs.alone)))
        self._results: dict[int, Json] = {}
        self._busy: list[_Worker] = []
        self._idle: list[_Worker] = []
        #: The workers that have asked for the turn. The first one has it.
        self._queue: list[_Worker] = []
        self._signal = 0

    def interrupt(self, number: int, _frame: object) -> None:
        """Start no further call, and let the running ones clean up."""
        self._signal = number
        for worker in self._busy:
            with contextlib.suppress(ProcessLookupError):
                os.kill(t.cast("int", worker.process.pid), number)

    def run(self) -> list[Json]:
        self._start_calls()
        while self._busy:
            # A pipe does not close while a child of its worker is alive.
            ends = {end: one for one in self._busy for end in (one.pipe, one.process.sentinel)}
            self._listen_to(ends[t.cast("Connection", wait(list(ends))[0])])
            self._start_calls()
        self._results.update((call, _interrupted(self._signal)) for call in self._waiting)
        return [self._results[call] for call in sorted(self._results)]

    def close(self) -> None:
        for worker in (*self._idle, *self._busy):
            worker.close()

    def _start_calls(self) -> None:
        while self._waiting and len(self._busy) < WORKERS and not self._signal:
            if self._busy and (self._jobs.alone[self._waiting[0]] or self._jobs.alone[self._busy[0].call]):
                return
            if _is_abandoned():
                self._signal = signal.SIGHUP
                return
            self._idle = [one for one in self._idle if one.process.is_alive()]
            try:
                worker = self._idle.pop() if self._idle else _Worker(self._jobs.run)
            except OSError as exc:
                if self._busy:
                    return  # The host has no memory or process left, but the running workers can do the rest.
                self._results[self._waiting.popleft()] = _failure(f"Cannot start a worker process: {exc.strerror}.")
                continue
            worker.call = self._waiting.popleft()
            self._busy.append(worker)
            worker.send(worker.call)

    def _listen_to(self, worker: _Worker) -> None:
        message, first = worker.receive(), self._queue[:1]
        if isinstance(message, str):
            self._queue.append(worker)
        else:
            self._busy.remove(worker)
            self._queue = [one for one in self._queue if one is not worker]
            result, reusable = message or (None, False)
            if reusable:
                self._idle.append(worker)
            else:
                worker.close()
            self._results[worker.call] = result or (_interrupted(self._signal) if self._signal else _died(worker))
            self._jobs.on_result(len(self._results))
        if self._queue and self._queue[:1] != first:
            self._queue[0].send(_TURN)


def _is_abandoned() -> bool:
    """Whether nobody reads the result any more. Over SSH, a module gets no signal when its run is cancelled."""
    watch = select.poll()
    watch.register(1, select.POLLERR | select.POLLHUP)
    return any(events & (select.POLLERR | select.POLLHUP) for _descriptor, events in watch.poll(0))


def _interrupted(number: int) -> Json:
    """The result of a call that a signal has stopped, or has kept from starting."""
    return _failure(f"Interrupted by {signal.Signals(number).name}. Run again to resume.", "interrupted")


def _died(worker: _Worker) -> Json:
    code = worker.process.exitcode or 0
    cause = f"signal {-code}. Check whether the host ran out of memory" if code < 0 else f"exit code {code}"
    return _failure(f"The worker process ended without a result, with {cause}.")


def _failure(message: str, error: str = "module_failed") -> Json:
    return {"failed": True, "changed": False, "error": error, "msg": message}


def _serve(pipe: Connection, run: t.Callable[[int], Json]) -> None:
    """The life of a worker."""
    for number in _SIGNALS:
        signal.signal(number, signal.SIG_DFL)
    threading.Thread(target=_end_with_parent, daemon=True).start()
    threads = threading.active_count()
    for left in reversed(range(_MOST_CALLS)):
        if (call := pipe.recv()) is None:
            return
        request, memory = _TurnRequest(pipe), _peak_memory()
        turn.is_granted = request.is_granted
        result = run(call)
        # A failure can leave anything behind, such as a request that was given up and still takes effect.
        clean = not (result.get("failed") or request.is_open) and threading.active_count() <= threads
        reusable = clean and left > 0 and _peak_memory() - memory < _MOST_GROWTH
        pipe.send((result, reusable))
        if not reusable:
            return


class _TurnRequest:
    """The worker's end of `turn`, for one call."""

    def __init__(self, pipe: Connection) -> None:
        self._pipe, self._lock = pipe, threading.Lock()
        self._asked = self._granted = False

    @property
    def is_open(self) -> bool:
        return self._asked and not self._granted

    def is_granted(self) -> bool:
        with self._lock:
            if not self._asked:
                self._asked = True
                self._pipe.send(_TURN)
            self._granted = self._granted or (self._pipe.poll() and self._pipe.recv() == _TURN)
            return self._granted


def _end_with_parent() -> None:
    """A worker that outlives a killed module would go on beside the next run."""
    t.cast("multiprocessing.process.BaseProcess", multiprocessing.parent_process()).join()
    os._exit(1)


def _peak_memory() -> int:
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
