# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Starts external programs. None can prompt, each has a timeout, and its children end with it.

No other file of the collection's modules starts a process. A test checks that.
"""

from __future__ import annotations

import contextlib
import errno
import os
import selectors
import signal
import subprocess
import sys
import threading
import time
import typing as t

_PIECE = 1 << 20
# Seconds between two checks whether a silent program has ended.
_POLL = 0.1


def start(
    command: t.Sequence[str], env: t.Mapping[str, str] | None = None, **options: t.Any
) -> subprocess.Popen[t.Any]:
    """Start a program without input and without a terminal. `options`: of Popen. Raises OSError.

    Over SSH, a module can have a terminal that nobody sees. ssh and gpg would wait there for an answer.
    """
    # gpg's agent opens the terminal by this name.
    kept = {name: value for name, value in (env or os.environ).items() if name != "GPG_TTY"}
    silent = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
    # Ansible's run_command waits for the exit and buffers the output. These programs run beside the module.
    # pylint: disable-next=ansible-bad-function
    return subprocess.Popen(command, env=kept, start_new_session=True, **{**silent, **options})


def python(code: str, *arguments: str) -> tuple[list[str], dict[str, str]]:
    """The command and the environment for Python code that imports what this process can."""
    path = os.pathsep.join(entry for entry in sys.path if entry)
    # With -c, Python searches the working directory first, where other users may be able to write.
    guarded = f"import sys; sys.path[:] = filter(None, sys.path); {code}"
    return [sys.executable, "-c", guarded, *arguments], {**os.environ, "PYTHONPATH": path}


def kill(process: subprocess.Popen[t.Any]) -> None:
    """End a program together with what it has started."""
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


@contextlib.contextmanager
def killed_after(process: subprocess.Popen[t.Any], seconds: float) -> t.Iterator[None]:
    """Kill a program if the block takes longer. Its pipes then close, which ends a wait for them."""
    timer = threading.Timer(seconds, kill, (process,))
    timer.daemon = True
    timer.start()
    try:
        yield
    finally:
        timer.cancel()


def output(process: subprocess.Popen[bytes], pipe: t.Any, overdue: t.Callable[[], bool]) -> t.Iterator[bytes]:
    """What a program writes to one of its pipes until it ends. Raises TimeoutError once `overdue` returns true.

    The end of the pipe is no sign: an agent that the program has started can keep it open for ever.
    """
    with selectors.DefaultSelector() as selector:
        selector.register(pipe, selectors.EVENT_READ)
        while True:
            ended = process.poll() is not None
            if selector.select(0 if ended else _POLL):
                if not (piece := os.read(pipe.fileno(), _PIECE)):
                    break
                yield piece
            elif ended:
                return
            if overdue():
                raise TimeoutError(errno.ETIMEDOUT, "an external command timed out")
    while process.poll() is None:
        if overdue():
            raise TimeoutError(errno.ETIMEDOUT, "an external command timed out")
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(_POLL)


def lines(process: subprocess.Popen[bytes], seconds: float) -> t.Iterator[bytes]:
    """The complete lines that a program prints. Raises TimeoutError if it keeps its reader waiting for `seconds`."""
    rest, end = b"", time.monotonic() + seconds

    def overdue() -> bool:
        return time.monotonic() > end

    for piece in output(process, process.stdout, overdue):
        *complete, rest = (rest + piece).split(b"\n")
        yield from complete
        end = time.monotonic() + seconds


def run(
    command: t.Sequence[str], seconds: float, most: int, *, errors: bool = False, env: t.Mapping[str, str] | None = None
) -> tuple[int, bytes]:
    """Run a program, and return its exit code and output. Raises OSError, and TimeoutError after `seconds`.

    It is killed when it has printed more than `most` bytes. `errors`: the output includes its standard error.
    """
    process = start(command, env, stderr=subprocess.STDOUT if errors else subprocess.DEVNULL)
    end, printed = time.monotonic() + seconds, b""
    with process:
        try:
            for piece in output(process, process.stdout, lambda: time.monotonic() > end):
                printed += piece
                if len(printed) > most:
                    break
        finally:
            kill(process)
    return process.returncode, printed
