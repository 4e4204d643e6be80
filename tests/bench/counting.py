# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs in the process of a module, before the module. It counts, and writes the counts to the file NATSOPS_COUNTS.

Nothing that an import does is counted: that depends on Python's version, and on what the machine has compiled already.
"""

from __future__ import annotations

import atexit
import importlib
import json
import os
import sys
import threading
import tracemalloc
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

READS_AND_WRITES = "system calls that read or write"
SNAPSHOT_CALLS = "calls in _snapshot"
#: The kernel does not count these, and Python has no audit event for them. Each is a system call, or a few.
UNHEARD = {
    "system calls that sync": (os, "fsync fdatasync sync"),
    "system calls that look or close": (os, "stat lstat fstat statvfs access readlink lseek close"),
    "looks at paths": (os.path, "exists lexists isdir isfile islink getsize realpath"),
}
counts: Counter[str] = Counter()
importing = threading.local()


def reads_and_writes(whose: str) -> int:
    """What the kernel has counted for `self` or `thread-self`, before this look. Sockets are not in it."""
    descriptor = os.open(f"/proc/{whose}/io", os.O_RDONLY)
    try:
        words = os.read(descriptor, 4096).split()
    finally:
        os.close(descriptor)
    return int(words[words.index(b"syscr:") + 1]) + int(words[words.index(b"syscw:") + 1])


def without_counts(load: Callable[..., Any]) -> Callable[..., Any]:
    def outermost(*args: Any, **more: Any) -> Any:
        if getattr(importing, "now", False):
            return load(*args, **more)
        importing.now, before = True, reads_and_writes("thread-self")
        try:
            return load(*args, **more)
        finally:
            importing.now = False
            of_import = reads_and_writes("thread-self") - before
            # The second look is a read too.
            counts[READS_AND_WRITES] -= of_import + 1

    return outermost


def called_by_us() -> bool:
    return "module_utils._" in sys._getframe(2).f_globals.get("__name__", "")


def counted(name: str, function: Callable[..., Any]) -> Callable[..., Any]:
    def call(*args: Any, **more: Any) -> Any:
        if called_by_us():
            counts[name] += 1
        return function(*args, **more)

    return call


def audit(event: str, args: tuple[Any, ...]) -> None:
    if (event == "open" or event.startswith("os.")) and called_by_us():
        counts["file operations"] += 1


def count_calls(frame: Any, event: str, _argument: Any) -> None:
    """Python code that runs for each message is the main cost of small messages."""
    if event == "call" and "module_utils._snapshot" in frame.f_globals.get("__name__", ""):
        counts[SNAPSHOT_CALLS] += 1


def write() -> None:
    counts["KiB allocated"] = tracemalloc.get_traced_memory()[1] // 1024
    if READS_AND_WRITES in counts:
        counts[READS_AND_WRITES] += reads_and_writes("self")
    Path(os.environ["NATSOPS_COUNTS"]).write_text(json.dumps(counts), encoding="utf-8")


if __name__ == "__main__":
    # A reader that was delayed sends one more request, which would make the counts depend on the machine's load.
    readers = "ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.readers"
    importlib.import_module(readers).MOMENT = float("inf")
    # So would the measurement of the link: on a busy machine, it goes on to larger probes.
    window: Any = importlib.import_module("ansible_collections.natsops.jetstream.plugins.module_utils._nats.window")
    window._TRIES = window._TRIES[:2]
    for title, (owner, names) in UNHEARD.items():
        for one in names.split():
            setattr(owner, one, counted(title, getattr(owner, one)))
    # A kernel can be built without these counts.
    if os.path.exists("/proc/thread-self/io"):
        counts[READS_AND_WRITES] = -reads_and_writes("self")
        machinery: Any = importlib.import_module("importlib._bootstrap")
        machinery._find_and_load = without_counts(machinery._find_and_load)
    if os.environ.get("NATSOPS_COUNT_CALLS"):
        sys.setprofile(count_calls)
        threading.setprofile(count_calls)
    sys.addaudithook(audit)
    tracemalloc.start()
    atexit.register(write)
