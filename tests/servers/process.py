# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Child processes that never outlive this one, and loopback ports for them."""

from __future__ import annotations

import atexit
import contextlib
import ctypes
import os
import random
import signal
import socket
import subprocess
import sys
import threading
import weakref
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

# Below the range systems hand out to outgoing connections, so that a stopped server finds its port free again.
PORT_RANGE = range(12000, 32000)
_BLOCK = 50
# A released port rests behind this many others, because clients of its server may still reconnect.
_QUARANTINE = 600

_PR_SET_PDEATHSIG = 1
_libc = ctypes.CDLL(None, use_errno=True) if sys.platform == "linux" else None
# The kernel sends the parent-death signal when the *thread* that forked ends, so one thread that lives as long as the
# process does all the forking.
_forker = ThreadPoolExecutor(max_workers=1, thread_name_prefix="servers-forker")
_children: weakref.WeakSet[subprocess.Popen[bytes]] = weakref.WeakSet()
_allocating = threading.Lock()
_handed_out: set[int] = set()
_unused: list[int] = []
_released: deque[int] = deque()
# A forked child must reserve blocks of its own.
for _ports in (_unused, _released):
    os.register_at_fork(after_in_child=_ports.clear)


def spawn(command: list[str], log: Path, environment: dict[str, str] | None = None) -> subprocess.Popen[bytes]:
    """Start `command` with its output appended to `log`; it dies with this process, however that ends."""
    parent = os.getpid()

    def bind_to_parent() -> None:
        if _libc is not None:
            _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
            if os.getppid() != parent:
                os._exit(1)

    def start() -> subprocess.Popen[bytes]:
        with open(log, "ab") as output:
            return subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                env=environment,
                start_new_session=True,
                preexec_fn=bind_to_parent,  # it only calls prctl, loaded beforehand
            )

    child = _forker.submit(start).result()
    _children.add(child)
    return child


def kill(child: subprocess.Popen[bytes]) -> None:
    """Kill `child` (a frozen one too) and reap it; nothing happens where it is gone already."""
    if child.poll() is None:
        with contextlib.suppress(ProcessLookupError):
            child.send_signal(signal.SIGKILL)
        child.wait(30)


@atexit.register
def kill_all() -> None:
    """Kill every child that is still running."""
    for child in list(_children):
        kill(child)


def free_ports(count: int) -> list[int]:
    """Return `count` loopback ports that nothing listens on, and that no other test on this machine gets.

    The port of a killed server is free, and its cluster keeps connecting to it. If a server of another test took it,
    both clusters would become one. So a port belongs to this process until the process ends.
    """
    found: list[int] = []
    with _allocating:
        while len(found) < count:
            if not _unused:
                _unused.extend([_released.popleft()] if len(_released) > _QUARANTINE else _reserve_block())
            if is_free(port := _unused.pop()):
                found.append(port)
        _handed_out.update(found)
    return found


def _reserve_block() -> range:
    """A UDP socket on the first port of a block is its lock: it holds across users, and ends with the process."""
    starts = PORT_RANGE[::_BLOCK]
    lock = socket.socket(type=socket.SOCK_DGRAM)
    atexit.register(lock.close)
    for first in random.SystemRandom().sample(starts, len(starts)):
        with contextlib.suppress(OSError):
            lock.bind(("127.0.0.1", first))
            return range(first, first + _BLOCK)
    raise RuntimeError(f"other test runs have reserved all ports from {PORT_RANGE.start} to {PORT_RANGE.stop}")


def release_ports(*ports: int) -> None:
    """Let `free_ports` return these again. A run that starts thousands of servers would use up the range."""
    with _allocating:
        _released.extend(_handed_out.intersection(ports))
        _handed_out.difference_update(ports)


def is_free(port: int) -> bool:
    """Tell whether a server could listen on `port` of 127.0.0.1 now."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def alive(pid: int) -> bool:
    """Tell whether a process of this id exists and is not a zombie."""
    try:
        os.kill(pid, 0)
        return "\nState:\tZ" not in Path(f"/proc/{pid}/status").read_text(encoding="utf-8")
    except (ProcessLookupError, FileNotFoundError):
        return False
