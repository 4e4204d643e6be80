# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the tasks of full checks on all processors, in processes or threads."""

from __future__ import annotations

import atexit
import contextlib
import hashlib
import json
import queue
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from ..._base import programs
from ..._base.threads import processors
from ..data import Data, pieces_of
from . import segment
from .count_messages import Tally
from .engine import Engine

#: For more decoded bytes, starting processes saves time.
WORTH_A_PROCESS = 12 * 1024 * 1024
_START = f"from {segment.__name__} import serve; serve()"
# A task takes seconds.
_TASK_TIMEOUT = 600.0
# The C library would give the memory of each block back to the system, and ask for it again for the next one.
_KEEP_MEMORY = {"MALLOC_MMAP_THRESHOLD_": str(16 << 20), "MALLOC_TRIM_THRESHOLD_": str(32 << 20)}
# After each piece, a thread waits for the interpreter's lock.
_HASHED = 4 * 1024 * 1024


@contextlib.contextmanager
def hashing(data: Data) -> Iterator[Future[str]]:
    """Compute the SHA-256 of a file in a thread of its own, until the block ends. The future can raise OSError."""
    ended = threading.Event()

    def work() -> str:
        digest = hashlib.sha256()
        for piece in pieces_of(data, _HASHED):
            if ended.is_set():
                return ""
            digest.update(piece)
        return digest.hexdigest()

    with ThreadPoolExecutor(1, thread_name_prefix="hash") as thread:
        try:
            yield thread.submit(work)
        finally:
            ended.set()


class Worker:
    """A process that runs one task after the other. It ends with this process, because its standard input closes."""

    def __init__(self) -> None:
        command, env = programs.python(_START)
        self._process = programs.start(command, {**_KEEP_MEMORY, **env}, stdin=subprocess.PIPE, text=True)

    def do(self, task: dict[str, Any]) -> dict[str, Any] | None:
        """Return the result of a task, or None if the process is gone."""
        try:
            stdin, stdout = self._process.stdin, self._process.stdout
            if stdin is None or stdout is None:
                return None
            with programs.killed_after(self._process, _TASK_TIMEOUT):
                stdin.write(json.dumps(task) + "\n")
                stdin.flush()
                answer = stdout.readline()
            result: dict[str, Any] | None = json.loads(answer) if answer else None
            return {**result, "tally": Tally.from_json(result["tally"])} if result and "tally" in result else result
        except (OSError, ValueError):
            return None

    def close(self) -> None:
        """End the process."""
        if self._process.returncode is None:
            programs.kill(self._process)
        for stream in (self._process.stdin, self._process.stdout):
            if stream is not None:
                try:
                    stream.close()
                except OSError:
                    # Data was still buffered for the dead process.
                    continue


class Pool:
    """Runs tasks and returns futures. All checks of a run share one pool. The first task starts the processes."""

    def __init__(self, size: int) -> None:
        self.size = size
        self._threads = ThreadPoolExecutor(size, thread_name_prefix="archive")
        self._idle: queue.SimpleQueue[Worker | None] = queue.SimpleQueue()
        self._workers: list[Worker] = []
        for _worker in range(size):
            self._idle.put(None)
        self._lock = threading.Lock()

    def submit(self, task: dict[str, Any], engine: Engine) -> Future[dict[str, Any]]:
        """Queue a task."""
        if engine.kernels:
            return self._threads.submit(segment.run_task, task, engine)
        return self._threads.submit(self._in_process, task, engine)

    def _in_process(self, task: dict[str, Any], engine: Engine) -> dict[str, Any]:
        worker = self._idle.get()
        try:
            if worker is None:
                worker = Worker()
                with self._lock:
                    self._workers.append(worker)
            result = worker.do(task)
        finally:
            self._idle.put(worker)
        if result is None:
            # The process was killed, at its timeout or because memory was short. Run its task here.
            return segment.run_task(task, engine)
        if "failed" in result:
            raise OSError(result["failed"], result["message"])
        return result

    def close(self) -> None:
        """Cancel the queued tasks and end the processes."""
        self._threads.shutdown(wait=False, cancel_futures=True)
        with self._lock:
            for worker in self._workers:
                worker.close()


_pools: list[Pool] = []
_pools_lock = threading.Lock()


def shared_pool() -> Pool:
    """Return the pool of this process."""
    with _pools_lock:
        if not _pools:
            _pools.append(Pool(processors()))
            atexit.register(_pools[0].close)
        return _pools[0]
