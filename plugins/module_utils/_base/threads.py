# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runs blocking work in threads, beside the event loop."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import functools
import itertools
import os
import queue
import threading
import time
import typing as t
from concurrent.futures import ThreadPoolExecutor

Job = t.Callable[[], None]
T = t.TypeVar("T")
R = t.TypeVar("R")
_MOST = 16


def processors() -> int:
    """Return the number of processors that this process may use, up to 16."""
    affinity = getattr(os, "sched_getaffinity", None)
    if affinity is None:
        return min(_MOST, os.cpu_count() or 1)
    return min(_MOST, len(affinity(0)))


@contextlib.contextmanager
def read_ahead(items: t.Iterable[T]) -> t.Iterator[t.Iterator[T]]:
    """Yield the same items, while a thread produces the next one. The thread has ended when the block does."""
    source = iter(items)
    with ThreadPoolExecutor(1) as pool:

        def each() -> t.Iterator[T]:
            coming = pool.submit(list, itertools.islice(source, 1))
            while ready := coming.result():
                coming = pool.submit(list, itertools.islice(source, 1))
                yield from ready

        yield each()


def overlapping(function: t.Callable[[T], R], items: t.Iterable[T], at_once: int) -> t.Iterator[R]:
    """As `map`, for work that waits for the network. No further call starts once one has raised its error here."""
    if at_once < 2:
        yield from map(function, items)
        return
    with ThreadPoolExecutor(at_once) as pool:
        # A few more than there are threads, so that one slow call does not leave them idle.
        coming = (pool.submit(function, item) for item in items)
        started = collections.deque(itertools.islice(coming, 4 * at_once))
        try:
            while started:
                yield started.popleft().result()
                started.extend(itertools.islice(coming, 1))
        finally:
            pool.shutdown(cancel_futures=True)


def once(function: t.Callable[[], T]) -> t.Callable[[], T]:
    """As `functools.cache`, but threads that come at the same time do not each call the function."""
    cached, lock = functools.cache(function), threading.Lock()

    def call() -> T:
        with lock:
            return cached()

    return call


class Worker:
    """One thread that runs jobs in order, for all snapshots of a run. Use as a context manager."""

    def __init__(self) -> None:
        self._jobs: queue.SimpleQueue[Job | None] = queue.SimpleQueue()
        self._thread = threading.Thread(target=self._run, name="natsops-writer", daemon=True)
        #: When it last began a job, on the monotonic clock.
        self.last_job = 0.0

    def __enter__(self) -> Worker:
        self._thread.start()
        return self

    def __exit__(self, *exc_info: object) -> None:
        self._jobs.put(None)
        self._thread.join()

    def put(self, job: Job) -> None:
        """Queue a job; it must not raise."""
        self._jobs.put(job)

    def _run(self) -> None:
        while (job := self._jobs.get()) is not None:
            self.last_job = time.monotonic()
            job()

    async def call(self, function: t.Callable[[], T]) -> T:
        """Run a function in the thread, after all earlier jobs, and return its result."""
        loop = asyncio.get_running_loop()
        future: asyncio.Future[T] = loop.create_future()

        def resolve(setter: t.Callable[[t.Any], None], value: t.Any) -> None:
            if not future.done():
                setter(value)

        def job() -> None:
            try:
                result = function()
            except Exception as exc:  # the caller gets the error
                loop.call_soon_threadsafe(resolve, future.set_exception, exc)
            else:
                loop.call_soon_threadsafe(resolve, future.set_result, result)

        self._jobs.put(job)
        return await future


async def to_its_end(function: t.Callable[[t.Callable[[], bool]], T]) -> T:
    """As `in_thread`, for a function that uses a file of the caller. A cancellation waits until it has stopped."""
    stop = threading.Event()
    work = asyncio.get_running_loop().run_in_executor(None, function, stop.is_set)
    try:
        return await asyncio.shield(work)
    except asyncio.CancelledError:
        stop.set()
        await asyncio.gather(work, return_exceptions=True)
        raise


async def in_thread(function: t.Callable[[t.Callable[[], bool]], T]) -> T:
    """Run a function in its own thread. It gets a function that returns true when it has to stop."""
    stop = threading.Event()
    try:
        return await asyncio.get_running_loop().run_in_executor(None, function, stop.is_set)
    except BaseException:
        stop.set()
        raise


@contextlib.asynccontextmanager
async def entered(manager: t.Callable[[t.Callable[[], bool]], t.ContextManager[object]]) -> t.AsyncIterator[None]:
    """Enter and leave a blocking context manager in threads. `manager` is called as in `in_thread`."""
    stack = contextlib.ExitStack()
    try:
        await to_its_end(lambda stop: stack.enter_context(manager(stop)))
        yield
    finally:
        await to_its_end(lambda _stop: stack.close())
