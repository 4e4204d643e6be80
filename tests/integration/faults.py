# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers for tests with faults: large streams, transfers that stall half way, and small disks."""

from __future__ import annotations

import contextlib
import hashlib
import os
import random
import resource
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from servers import Cluster, Endpoint, Server, oracle
from servers.ansible import ModuleProcess, run_module
from servers.proxy import SNAPSHOT, Proxy

MIB = 1 << 20
MARKER = "natsops.restore"
api = oracle.ask


def file_limit(size: int) -> Callable[[], None]:
    """A `preexec` after which no file can grow beyond this size."""

    def limit() -> None:
        # Python ignores this signal too, but only once it has started.
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (size, size))

    return limit


def fill(endpoint: Endpoint, stream: str, size: int = 12 * MIB, *, message: int = 64 * 1024, **config: Any) -> None:
    """Make a stream of about `size` bytes that do not compress, with two consumers that have read some of it."""
    api(endpoint, f"STREAM.CREATE.{stream}", {"name": stream, "subjects": [f"{stream}.>"], "storage": "file", **config})
    publish(endpoint, stream, max(1, size // message), message)
    for name in ("one", "two"):
        body = {"durable_name": name, "ack_policy": "explicit", "max_deliver": 5}
        # A replicated consumer responds once it has a leader, and each failed election costs 4 to 9 s.
        api(endpoint, f"CONSUMER.DURABLE.CREATE.{stream}.{name}", {"stream_name": stream, "config": body}, timeout=30)


def publish(endpoint: Endpoint, stream: str, count: int, size: int, seed: str = "") -> None:
    """Publish random messages into a stream made by `fill`, each stored before the next."""
    chance = random.Random(f"{stream}{seed}")

    async def work() -> None:
        client = await oracle.connect(endpoint)
        try:
            for number in range(count):
                await oracle.store(client, f"{stream}.{number % 5}", chance.randbytes(size))
        finally:
            await client.close()

    oracle.run(work())


def taker(cluster: Cluster) -> Server:
    """The node that takes in the data of the restore that is under way."""
    return next(node for node in cluster.nodes if "Starting restore" in node.log())


def through(endpoint: Endpoint, proxy: Proxy, **options: Any) -> dict[str, Any]:
    """The connection options of a module that reaches the server through the proxy only."""
    return {**endpoint.connection(), "servers": [proxy.url], **options}


def tree(path: Path) -> dict[str, str]:
    """Every file below a directory, hidden ones too, with its SHA-256; directories with nothing in them as well."""
    found = {}
    for each in sorted(path.rglob("*")):
        name = str(each.relative_to(path))
        if each.is_file():
            found[name] = hashlib.sha256(each.read_bytes()).hexdigest()
        elif not any(each.iterdir()):
            found[name] = "empty directory"
    return found


def hidden(path: Path) -> list[str]:
    """Names below a directory that begin with a dot: what an interrupted run leaves."""
    return sorted(str(each.relative_to(path)) for each in path.rglob(".*"))


def assert_valid(path: Path) -> None:
    """The backup, or every backup below the path, passes the check."""
    found = run_module("jetstream_backup_info", {"path": str(path), "verify": "quick"})
    assert found.get("valid"), found
    assert found["backups"], found


def wait_deleted(server: Server) -> None:
    """Wait until the files of deleted streams are gone, on a server without others. It answers before that.

    A restore into these files fails. If the server is killed now, the streams are back after its start.
    """
    wait_until(lambda: not list(server.store.glob("jetstream/*/streams/*")), "the old files are gone")


def wait_until(condition: Any, what: str, timeout: float = 30.0) -> None:
    """Wait for a condition; a test that does not get there fails with `what`."""
    deadline = time.monotonic() + timeout
    while not condition():
        assert time.monotonic() < deadline, f"not within {timeout:g} s: {what}"
        time.sleep(0.01)


def start_and_stall(
    module: str, args: dict[str, Any], proxy: Proxy, at: int, direction: Any, since: bytes = SNAPSHOT
) -> ModuleProcess:
    """Start a module through the proxy, and return when the proxy has stalled in the middle of the transfer.

    In front of an object store, no snapshot passes the proxy: give an empty `since`.
    """
    proxy.stall_after(at, direction, since)
    process = ModuleProcess(module, args)
    try:
        wait_until(lambda: proxy.stalled or process.process.poll() is not None, "the middle of the transfer")
        assert process.process.poll() is None, process.wait()
    except BaseException:
        process.kill()
        raise
    return process


@contextlib.contextmanager
def small_disk(path: Path, size: int) -> Iterator[None]:
    """A file system of its own at `path`, of so many bytes; where none may be mounted the test cannot be made.

    CI has to be able to: there the test fails. The test needs the mark `mounts`.
    """
    path.mkdir()
    mounted = subprocess.run(
        ["mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", str(path)],
        capture_output=True,
        text=True,
        check=False,
    )
    if mounted.returncode:
        why = f"NOT TESTED: no small file system may be mounted here (root may): {mounted.stderr.strip()}"
        (pytest.fail if os.environ.get("CI") else pytest.skip)(why)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", str(path)], check=True)


def free(path: Path) -> int:
    """Bytes that are left on the disk."""
    found = os.statvfs(path)
    return found.f_bavail * found.f_frsize
