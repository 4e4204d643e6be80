# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Live progress: the meter counts what a module has done, and writes it into a file as JSON lines.

A process runs one module at a time, so it has one meter. The code that moves data calls it directly. Without a file the
meter does nothing. The workers of a batch inherit the file, and each appends the lines of its own account.
"""

from __future__ import annotations

import collections
import contextlib
import json
import os
import threading
import time
import typing as t

from .files import open_emptied, write_all

#: Seconds between two lines.
EVERY = 0.5
#: Seconds of transfer that an estimate needs, and the most that it looks back.
_SETTLED, _RECENT = 5.0, 30.0
_MOST = 16 << 20
#: Files with this prefix are deleted at the end. An action plugin names one if the user did not name a file.
TEMPORARY = "/tmp/.natsops-progress-"  # noqa: S108 - random digits follow, and the file is created exclusively


class Meter:
    """Counts streams and bytes. A thread writes a line twice a second, also while nothing moves.

    Each method can be called from any thread. Only `create` raises errors.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._ended = threading.Event()
        self._thread: threading.Thread | None = None
        self._descriptor = -1
        self._path = ""
        self._clear()

    def _clear(self) -> None:
        self._began = self._planned = self._waits = time.monotonic()
        self._streams = [0, 0]
        self._bytes = [0, 0]
        self._open: dict[str, list[float]] = {}
        self._waiting = ""
        self._said = self._account = ""
        #: Whether the thread writes nothing for now.
        self.muted = False
        self._samples: collections.deque[tuple[float, int]] = collections.deque()

    def create(self, path: str) -> None:
        """Empty the file `path`, and keep it open. Raises FileError, except for a temporary file."""
        self.close()
        self._clear()
        try:
            self._descriptor = open_emptied(path)
        except OSError:
            if not path.startswith(TEMPORARY):
                raise
        self._path = path

    def start(self, account: str = "") -> None:
        """Count from zero, and write into the file from now on, if there is one."""
        self._clear()
        self._account = account
        if self._descriptor >= 0:
            self._ended.clear()
            self._thread = threading.Thread(target=self._run, name="natsops-progress", daemon=True)
            self._thread.start()

    def stop(self) -> None:
        """End the thread."""
        if self._thread is not None:
            self._ended.set()
            self._thread.join()
            self._thread = None

    def close(self) -> None:
        """Write the last line and close the file."""
        self.stop()
        if self._descriptor < 0:
            return
        self.write()
        os.close(self._descriptor)
        self._descriptor = -1
        if self._path.startswith(TEMPORARY):
            with contextlib.suppress(OSError):
                os.unlink(self._path)

    def plan(self, sizes: t.Sequence[int]) -> None:
        """Add streams of these sizes, in bytes, to the total."""
        if not self._streams[1]:
            self._planned = time.monotonic()
        self._streams[1] += len(sizes)
        self._bytes[1] += sum(sizes)

    @contextlib.contextmanager
    def stream(self, name: str, size: int, passes: int = 1) -> t.Iterator[None]:
        """Work on a stream of `size` bytes. At the end it counts as done, also if it failed.

        A stream that was not planned adds itself to the total.
        `passes`: how often the work goes over all bytes. Each pass counts for its share.
        """
        if self._streams[0] + len(self._open) >= self._streams[1]:
            self.plan([size])
        with self._lock:
            self._open[name] = [0.0, size, passes]
        try:
            yield
        finally:
            with self._lock:
                self._open.pop(name, None)
                self._bytes[0] += size
                self._streams[0] += 1

    def moved(self, name: str, size: float) -> None:
        """`size` more bytes of a stream are done."""
        if self._thread is not None:
            with self._lock:
                if name in self._open:
                    self._open[name][0] += size / self._open[name][2]

    def wait(self, text: str) -> None:
        """Show `text`, which says what the module waits for. An empty text ends the wait."""
        if text and not self._waiting:
            self._waits = time.monotonic()
        self._waiting = text

    def say(self, text: str) -> None:
        """Show a sentence about what was done until the next one."""
        self._waiting, self._said = "", text

    @contextlib.contextmanager
    def waiting(self, text: str) -> t.Iterator[None]:
        """Show `text` during a block that waits."""
        self.wait(text)
        try:
            yield
        finally:
            self.wait("")

    def line(self) -> dict[str, t.Any]:
        """The present state.

        - `seconds`: since the module began; `waited`: since the present wait began.
        - `streams`, `bytes`: done, and in total. `rate`: bytes in a second, on average.
        - `left`: the estimated seconds until the end; None until the rate has settled.
        - `now`: the names of up to three streams in work, the largest first.
        - `said`: a sentence to show as it is.
        - `account`: only in a batch.
        """
        now = time.monotonic()
        with self._lock:
            # An archive can be larger or smaller than its stream: each stream counts for its planned size at most.
            under_way = sum(min(done, size) for done, size, _passes in self._open.values())
            done = int(self._bytes[0] + under_way)
            return {
                "seconds": round(now - self._began, 1),
                "streams": list(self._streams),
                "bytes": [done, self._bytes[1]],
                "rate": int(done / max(now - self._planned, 0.1)),
                "left": self._left(now, done),
                "now": sorted(self._open, key=lambda name: -self._open[name][1])[:3],
                "waiting": self._waiting,
                "waited": round(now - self._waits, 1) if self._waiting else 0.0,
                "said": self._said,
                **({"account": self._account} if self._account else {}),
            }

    def _left(self, now: float, done: int) -> float | None:
        """The rate has settled if the two halves of the recent past have similar ones."""
        samples = self._samples
        samples.append((now, done))
        # What precedes the first byte, such as the server's work on a snapshot, says nothing about the rate.
        while samples and (now - samples[0][0] > _RECENT or not samples[0][1]):
            samples.popleft()
        if not samples or now - samples[0][0] < _SETTLED or done >= self._bytes[1]:
            return None
        (began, first), (halfway, middle) = samples[0], samples[(len(samples) - 1) // 2]
        rates = [(middle - first) / max(halfway - began, 0.1), (done - middle) / max(now - halfway, 0.1)]
        if not 0 < max(rates) <= 2 * min(rates):
            return None
        return round((self._bytes[1] - done) * (now - began) / (done - first), 1)

    def _run(self) -> None:
        while not self._ended.wait(EVERY):
            if not self.muted:
                self.write()

    def write(self) -> None:
        """Append a line now. A full disk must not stop the module's work."""
        with contextlib.suppress(OSError):
            if os.fstat(self._descriptor).st_size > _MOST:
                os.ftruncate(self._descriptor, 0)  # a run can last for days
            write_all(self._descriptor, json.dumps(self.line()).encode() + b"\n")


#: The meter of this process.
meter = Meter()
