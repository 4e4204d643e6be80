# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The fault points. This file runs in the process of a module, before the module.

Each call that changes a file or an object store, and each request to a server, is a point. Its name has the function of
the collection that makes the call: `repository.new_set.publish_set:rename`. So no new step can lack its point, and the
collection itself has no switch that breaks it.

At each point the process sends the name to the socket in NATSOPS_POINTS, and does what the answer says.
"""

from __future__ import annotations

import contextlib
import datetime
import errno
import importlib
import os
import re
import socket
import sys
import threading
import time
from typing import Any

UTILS = "ansible_collections.natsops.jetstream.plugins.module_utils."
#: These only carry out the steps of others.
CARRIERS = ("_base.", "_nats.", "_store.", "_restore.live.single_replica.")
CALLS = ("open", "write", "fsync", "ftruncate", "mkdir", "link", "symlink", "rename", "replace", "unlink", "rmdir")
REQUEST = re.compile(
    r"\.API\.((?:STREAM|CONSUMER|SERVER|META|ACCOUNT)\.(?:(?:DURABLE|MSG|PEER|LEADER|STREAM)\.)?[A-Z_]+|INFO)"
)
JUMP = 2 * 86400

_driver = socket.socket(socket.AF_UNIX)
_asking = threading.Lock()


def ask(kind: str, step: str) -> str:
    """Report a point, and return the fault that the caller has to play; empty for none."""
    frame: Any = sys._getframe(1)
    names = []
    while frame:
        module = frame.f_globals.get("__name__", "")
        if module.startswith(UTILS) and not frame.f_code.co_name.startswith("<"):
            names.append(f"{module.removeprefix(UTILS)}.{frame.f_code.co_name}")
        elif not names and module.startswith(("importlib", "subprocess")):
            break
        frame = frame.f_back
    if not names:
        return ""
    package, *_folders, file, function = next((one for one in names if not one.startswith(CARRIERS)), names[-1]).split(
        "."
    )
    with _asking:
        _driver.sendall(f"{kind} {package[1:]}.{file}.{function.strip('_')}:{step}\n".encode())
        fault = _driver.recv(100).decode().strip()
    if fault.startswith("clock"):
        jump(JUMP if fault == "clock_ahead" else -JUMP)
        return ""
    return fault


def jump(seconds: int) -> None:
    """Move the clock of this process. As after a real jump, the monotonic clock goes on as before."""
    real = time.time

    class Moved(datetime.datetime):
        @classmethod
        def now(cls, tz: Any = None) -> Any:
            return cls.fromtimestamp(time.time(), tz)

    time.time = lambda: real() + seconds
    time.time_ns = lambda: int(time.time() * 1e9)
    datetime.datetime = Moved  # type: ignore[misc]


def watch_call(name: str) -> None:
    """Make a point of a function of `os`."""
    real = getattr(os, name)

    def call(*args: Any, **more: Any) -> Any:
        if (name != "open" or args[1] & os.O_CREAT) and (fault := ask("disk", name)):
            number = getattr(errno, fault)
            raise OSError(number, os.strerror(number), *(() if isinstance(args[0], int) else args[:1]))
        return real(*args, **more)

    setattr(os, name, call)


def watch_store(store: type, name: str) -> None:
    """Make points before and after a change of an object store."""
    error = importlib.import_module(f"{UTILS}_store.place").StoreError
    real = getattr(store, name)

    def call(self: Any, *args: Any) -> Any:
        if ask("store", name):
            raise error(f"{self.place}: the store does not answer.")
        done = real(self, *args)
        if ask("store", f"{name}.answer"):
            raise error(f"{self.place}: the store does not answer.")
        return done

    setattr(store, name, call)


def reset(connection: Any) -> None:
    """Break the connection to the server."""
    with contextlib.suppress(OSError):
        connection._client._transport._io_writer.get_extra_info("socket").shutdown(socket.SHUT_RDWR)


def watch_requests() -> None:
    """Make points before each request and after its answer, and before each chunk of a restore."""
    connection = importlib.import_module(f"{UTILS}_nats.connection").Connection
    late = importlib.import_module(f"{UTILS}_nats.errors").RequestTimeoutError
    real_request, real_publish = connection.request, connection.publish

    async def request(self: Any, subject: str, *args: Any, **more: Any) -> Any:
        known = REQUEST.search(subject)
        step = known[1] if known else subject.partition(".")[0].lstrip("$")
        fault = ask("request", step)
        if fault == "reset":
            reset(self)
        if fault != "timeout":
            message = await real_request(self, subject, *args, **more)
            fault = ask("answer", f"{step}.answer")
        if fault == "timeout":
            raise late(f"No answer to {subject} within 5 s.")
        if fault == "reset":
            reset(self)
            await self.on_closed()
            raise self.lost
        if fault == "wrong":
            message.data = b'["not an answer"]'
        return message

    async def publish(self: Any, subject: str, *args: Any, **more: Any) -> None:
        fault = ask("request", "chunk") if subject.startswith("$JS.SNAPSHOT.") else ""
        if fault == "reset":
            reset(self)
        if fault != "timeout":
            await real_publish(self, subject, *args, **more)

    connection.request, connection.publish = request, publish


def watch_broadcasts() -> None:
    """Make points before a request that every server answers, and after these answers."""
    system = importlib.import_module(f"{UTILS}_nats.system").System
    real = system.broadcast

    async def broadcast(self: Any, subject: str, *args: Any, **more: Any) -> Any:
        fault = ask("request", subject)
        if fault == "reset":
            reset(self.connection)
        if fault != "timeout":
            answers = await real(self, subject, *args, **more)
            fault = ask("answer", f"{subject}.answer")
        if fault == "reset":
            reset(self.connection)
        return {"timeout": [], "reset": [], "wrong": [{}]}[fault] if fault else answers

    system.broadcast = broadcast


if __name__ == "__main__":
    _driver.connect("\0" + os.environ["NATSOPS_POINTS"])
    watch_requests()
    if f"{UTILS}_nats.system" in sys.modules:
        watch_broadcasts()
    for _name in ("put", "create", "delete"):
        watch_store(importlib.import_module(f"{UTILS}_store.cloud").CloudStore, _name)
        watch_store(importlib.import_module(f"{UTILS}_store.jetstream").NatsStore, _name)
    # A copy falls back to `write` when this call fails, so only faults there can stop it.
    vars(os).pop("copy_file_range", None)
    for _name in CALLS:
        watch_call(_name)
