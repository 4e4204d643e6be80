# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The module's side of `processes`: injects clocks and faults, counts requests, and paces a continuous backup."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import datetime
import gc
import importlib
import io
import json
import os
import pkgutil
import signal
import socket
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from multiprocessing.connection import Connection
from typing import Any

import boto3
import botocore.client
import botocore.loaders
import botocore.session
import obstore

from .clock import Clock, inject
from .planted import PLANTED, PLUGINS, product, wrap
from .processes import Call, Fault

Real = Callable[..., Any]
_FILE_WRITES = frozenset({"os.rename", "os.link", "os.symlink", "os.remove", "os.rmdir"})
_FILE_READS = frozenset({"open", "os.scandir", "os.listdir"})
# About the bytes of an object in a listing of S3, without its key.
_LISTED = 200
_CLOCK = Clock()


class Meter:
    """Counts costs, the points of each kind of fault, and `injected <kind>`."""

    def __init__(self, fault: Fault | None) -> None:
        self.counts = collections.Counter[str]()
        self._fault, self._lock = fault, threading.RLock()

    def add(self, name: str, amount: int = 1) -> int:
        with self._lock:
            self.counts[name] += amount
            return self.counts[name]

    def is_due(self, kind: str) -> bool:
        return Fault(kind, self.add(kind) - 1) == self._fault and bool(self.add(f"injected {kind}"))

    def kill_point(self) -> None:
        if self.is_due("kill"):
            os.kill(os.getpid(), signal.SIGKILL)


def _watch_directory(meter: Meter) -> None:
    def audit(event: str, _arguments: object) -> None:
        if event in _FILE_WRITES:
            meter.add("file operations")
            meter.kill_point()
        elif event in _FILE_READS:
            meter.add("file operations")

    sys.addaudithook(audit)


def _watch_store(meter: Meter) -> None:
    def request(real: Real, *args: Any, **more: Any) -> Any:
        meter.add("requests")
        return real(*args, **more)

    def retried(real: Real, *args: Any, **more: Any) -> Any:
        # The library sends a request again if it gets no response, or a 500.
        if meter.is_due("retried_write"):
            real(*args, **more)
        return real(*args, **more)

    def write(real: Real, *args: Any, **more: Any) -> Any:
        # Most writes are those of locks. A kill at any other leaves them behind too.
        kill_point = (lambda: None) if "/at-work/" in args[1] else meter.kill_point
        kill_point()
        result = real(*args, **more)
        kill_point()
        if meter.is_due("lost_store_response"):
            raise product("_store.place.StoreError")("The response was lost.", error="store_unreachable")
        return result

    def counted(chunks: Iterable[bytes]) -> Iterator[bytes]:
        for chunk in chunks:
            meter.add("uploaded", len(chunk))
            yield chunk

    def get(real: Real, *args: Any, **more: Any) -> Any:
        found = real(*args, **more)
        meter.add("downloaded", len(range(*found.range)))
        return found

    def listed(real: Real, *args: Any) -> Iterator[Any]:
        for one in real(*args):
            meter.add("downloaded", _LISTED + len(one.key))
            yield one

    store = product("_store.cloud.CloudStore")
    wrap(obstore, "get", get)
    wrap(store, "list", listed)
    wrap(store, "put", lambda real, self, key, chunks, *rest: write(real, self, key, counted(chunks), *rest))
    wrap(store, "create", lambda real, self, key, data, **more: write(real, self, key, *counted([data]), **more))
    wrap(store, "delete", write)
    wrap(obstore, "put", retried)
    for name in ("put", "get", "get_range", "head", "list", "list_with_delimiter", "delete"):
        wrap(obstore, name, request)
    wrap(product("_store.directory"), "write", request)
    wrap(botocore.client.BaseClient, "_make_api_call", request)


def _watch_server(meter: Meter) -> None:
    def send(real: Real, self: socket.socket, data: bytes, *flags: int) -> int:
        sent = real(self, data, *flags)
        if b"PUB $JS.API." in bytes(data) and meter.is_due("lost_server_response"):
            self.shutdown(socket.SHUT_RDWR)
        return sent

    wrap(socket.socket, "send", send)


def _pace(parent: Connection) -> None:
    """Instead of waiting for its next interval, a continuous backup waits for the test."""
    intervals, stopping = 0, False

    async def pause(real: Real, self: Any, until: float) -> None:
        nonlocal intervals, stopping
        if not stopping:
            done = self.done
            parent.send(done.intervals > intervals and all(one.status != "failed" for one in done.results))
            intervals = done.intervals
            stopping, clock = await asyncio.to_thread(parent.recv)
            vars(_CLOCK).update(vars(clock))
            if not stopping:
                return
            os.kill(os.getpid(), signal.SIGTERM)
            until = time.monotonic() + 60
        await real(self, until)

    wrap(product("_backup.continuous.follow.Follow"), "_pause", pause)


def run(call: Call, parent: Connection) -> None:
    """Run the module, and send its output and the counts."""
    vars(_CLOCK).update(vars(call.clock))
    os.environ.update(HOME=str(call.home), TMPDIR=str(call.home))
    tempfile.tempdir = None
    meter = Meter(call.fault)
    package = "ansible" if call.module.startswith("ansible.builtin.") else PLUGINS
    module = importlib.import_module(f"{package}.modules.{call.module.rpartition('.')[2]}")
    if any("://" in str(call.arguments.get(name)) for name in ("path", "dest", "source")):
        _watch_store(meter)
    else:
        _watch_directory(meter)
    _watch_server(meter)
    _pace(parent)
    if call.plant:
        PLANTED[call.plant]()
    sys.argv[1:] = []
    sys.stdin = io.TextIOWrapper(io.BytesIO(json.dumps({"ANSIBLE_MODULE_ARGS": call.arguments}).encode()))
    with contextlib.redirect_stdout(io.StringIO()) as output, contextlib.suppress(SystemExit):
        module.main()
    meter.add("cpu_ms", int(time.process_time() * 1000))
    parent.send((output.getvalue(), meter.counts))


def _preload() -> None:
    """Do once what every module would do at its start, and replace the clocks."""
    package = importlib.import_module(f"{PLUGINS}.module_utils")
    names = [one.name for one in pkgutil.walk_packages(package.__path__, f"{package.__name__}.")]
    inject(_CLOCK, [importlib.import_module(name) for name in names])
    for name in ("_strptime", "nats.js"):
        dir(importlib.import_module(name))  # the collection imports nats.js lazily

    def listed(real: Real, self: Any, key: str, size: int, modified: datetime.datetime, *rest: Any) -> None:
        aged = datetime.datetime.fromtimestamp(_CLOCK.store_time(modified.timestamp()), datetime.UTC)
        real(self, key, size, aged, *rest)

    wrap(product("_store.store.Stored"), "__init__", listed)
    # One loader keeps the parsed description of the S3 API.
    loader = botocore.loaders.create_loader()
    wrap(botocore.session, "create_loader", lambda *_args: loader)
    boto3.Session("unused", "unused", region_name="us-east-1").client("s3", endpoint_url="http://127.0.0.1:1")
    gc.collect()
    gc.freeze()


_preload()
