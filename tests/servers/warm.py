# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Starts modules as processes of their own, but without the start of an interpreter, which takes most of their time.

One process for each test process imports what modules import, and forks. It has one thread, no connection, and knows
nothing of the tests. The child runs the module as a program, with its own environment and streams.
"""

from __future__ import annotations

import atexit
import contextlib
import gc
import importlib
import json
import os
import runpy
import select
import signal
import socket
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Mapping
from typing import IO, Any

MODULES = "ansible_collections.natsops.jetstream.plugins.modules"
# What an interpreter or the system's loader reads once, at its start.
AT_START = ("PYTHON", "LC_", "LANG", "TZ", "LD_", "MALLOC_")
NUMBER = struct.Struct("i")
# Each module measures its own coverage, for the test that started it.
COVERAGE = "COVERAGE_PROCESS_START"

_imported: set[str] = set()
_lock = threading.Lock()
_forker: tuple[socket.socket, dict[str, str]] | None = None


class Child(subprocess.Popen[str]):
    """The process of a module. Its parent is not this process, but tells it through a pipe how the module ended."""

    def __init__(self, name: str, pid: int, status: int, output: int, errors: int) -> None:
        # Without Popen's own start. What it does not override needs only these.
        self.args = [name]
        self.stdin = self.stdout = self.stderr = None
        self.returncode: Any = None
        self.pid = pid
        self._status = status
        self._looking = threading.Lock()
        self._printed = [_Reader(pipe) for pipe in (output, errors)]

    def poll(self) -> int | None:
        """The exit code, or None while it runs."""
        return self._look(0)

    def wait(self, timeout: float | None = None) -> int:
        """Wait for its end. Raises subprocess.TimeoutExpired."""
        code = self._look(timeout)
        if code is None:
            raise subprocess.TimeoutExpired(self.args, timeout or 0)
        return code

    def communicate(self, input: Any = None, timeout: float | None = None) -> tuple[str, str]:
        """Wait for the end of its output and its own; return what it printed. Raises subprocess.TimeoutExpired."""
        end = None if timeout is None else time.monotonic() + timeout
        for reader in self._printed:
            reader.join(None if end is None else max(0.0, end - time.monotonic()))
            if reader.is_alive():
                raise subprocess.TimeoutExpired(self.args, timeout or 0)
        self.wait(None if end is None else max(0.0, end - time.monotonic()))
        output, errors = (reader.text for reader in self._printed)
        return output, errors

    def _look(self, timeout: float | None) -> int | None:
        # Modules that ran in this process still hold their locks, so the descriptor can be too high for select().
        poll = select.poll()
        poll.register(self._status, select.POLLIN)
        with self._looking:
            if self.returncode is None and poll.poll(None if timeout is None else timeout * 1000):
                data = os.read(self._status, NUMBER.size)
                if not data:
                    raise RuntimeError("the process that waited for a module was killed")
                self.returncode = NUMBER.unpack(data)[0]
                os.close(self._status)
            return self.returncode


class _Reader(threading.Thread):
    """Reads a pipe to its end."""

    def __init__(self, pipe: int) -> None:
        super().__init__(daemon=True)
        self.text = ""
        self._pipe = pipe
        self.start()

    def run(self) -> None:
        with open(self._pipe, encoding="utf-8") as stream:
            self.text = stream.read()


def start(name: str, stdin: IO[Any], environment: Mapping[str, str]) -> Child | None:
    """Start a module. None if it cannot be forked: it cannot be imported, or an interpreter has to start with this
    environment.
    """
    global _forker  # noqa: PLW0603  one for this process
    wanted = _at_start(environment)
    with _lock:
        if _forker is None:
            _forker = _start_forker(environment), wanted
        connection, at_start = _forker
        if wanted != at_start:
            return None
        pipes = [os.pipe() for _stream in range(3)]
        try:
            request = json.dumps({"name": name, "directory": os.getcwd(), "environment": dict(environment)}) + "\n"
            theirs = [stdin.fileno(), *(writer for _reader, writer in pipes)]
            sent = socket.send_fds(connection, [request.encode()], theirs)
            connection.sendall(request.encode()[sent:])
        finally:
            for _reader, writer in pipes:
                os.close(writer)
        output, errors, status = (reader for reader, _writer in pipes)
        # It says its number when it runs. Until then nothing else is asked of the forker.
        number = os.read(status, NUMBER.size)
        if not number:
            for pipe in (output, errors, status):
                os.close(pipe)
            return None
        return Child(name, NUMBER.unpack(number)[0], status, output, errors)


def _at_start(environment: Mapping[str, str]) -> dict[str, str]:
    return {key: value for key, value in environment.items() if key.startswith(AT_START)}


def _start_forker(environment: Mapping[str, str]) -> socket.socket:
    mine, its = socket.socketpair()
    with its:
        # It ends when the connection is closed, thus also when this process is killed.
        process = subprocess.Popen(
            [sys.executable, "-P", __file__, str(its.fileno())],
            pass_fds=[its.fileno()],
            stdin=subprocess.DEVNULL,
            env={name: value for name, value in environment.items() if name != COVERAGE},
        )

    def end() -> None:
        mine.close()
        process.wait(30)

    atexit.register(end)
    return mine


def _serve(connection: socket.socket) -> str:
    """Fork for each request. Returns in the children only, with the name of the module that they have to run."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    while True:
        data, streams, _flags, _address = socket.recv_fds(connection, 65536, 4)
        while data and not data.endswith(b"\n"):
            data += connection.recv(65536)
        if not data:
            os._exit(0)
        request = json.loads(data)
        # With SIGCHLD ignored instead, the CPU time of the modules would be counted nowhere.
        with contextlib.suppress(ChildProcessError):
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass
        if COVERAGE in request["environment"] and "coverage" not in sys.modules:
            importlib.import_module("coverage")
            # A test with a PYTHONPATH of its own lacks that file.
            getattr(sys.modules.get("sitecustomize"), "share_coverage_work", lambda: None)()
        # Where the import fails, an interpreter of its own shows why.
        if _can_import(request["name"]) and not os.fork():
            _run(request, streams)
            return str(request["name"])
        for stream in streams:
            os.close(stream)


def _can_import(name: str) -> bool:
    """Import what a module imports. The module itself is to be loaded as a program."""
    if name in _imported:
        return True
    try:
        importlib.import_module(f"{MODULES}.{name}")
    except (Exception, SystemExit):
        return False
    del sys.modules[f"{MODULES}.{name}"]
    importlib.import_module("ansible_collections.natsops.jetstream.plugins.module_utils._nats.library")
    # An earlier release has no lazy imports.
    tuning = sys.modules.get("ansible_collections.natsops.jetstream.plugins.module_utils._ansible.tuning")
    getattr(tuning, "load_deferred", lambda: None)()
    _imported.add(name)
    # The children would spend most of their time on these objects: looking at them, and so copying their memory.
    gc.collect()
    gc.freeze()
    return True


def _run(request: dict[str, Any], streams: list[int]) -> None:
    """Fork once more, and return in the child, which is as a new interpreter would be. The parent waits for it."""
    *standard, status = streams
    child = os.fork()
    if child:
        for stream in standard:
            os.close(stream)
        os.write(status, NUMBER.pack(child))
        os.write(status, NUMBER.pack(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])))
        os._exit(0)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number, stream in enumerate(standard):
        os.dup2(stream, number)
    os.closerange(3, max(streams) + 1)
    os.chdir(request["directory"])
    os.environ.clear()
    os.environ.update(request["environment"])


if __name__ == "__main__":
    _name = _serve(socket.socket(fileno=int(sys.argv.pop())))
    if COVERAGE in os.environ:
        sys.modules["coverage"].process_startup()
    # A file that runs before the module, in its process. The tests of chaos set their fault points so.
    if os.environ.get("NATSOPS_PRELUDE"):
        runpy.run_path(os.environ["NATSOPS_PRELUDE"], run_name="__main__")
    runpy.run_module(f"{MODULES}.{_name}", run_name="__main__", alter_sys=True)
