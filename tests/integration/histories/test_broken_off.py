# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Increments that are broken off, by SIGKILL or by a full disk: the earlier ones stay, and the next run goes on."""

from __future__ import annotations

import asyncio
import os
import signal
import time
from pathlib import Path
from random import Random

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.options import BackupOptions
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.stream import backup_stream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.session import Session
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import inspect
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.chain import open_backup
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.results import StreamResult

from integration import faults
from integration.expect import make_stream
from integration.tail import kit
from servers import oracle
from servers.server import Server

KIB = 1024


def back_up(server: Server, stream: str, path: Path) -> StreamResult:
    """Take an increment as the module does."""

    async def run() -> StreamResult:
        async with Session(make_options(server.connection("app")), leaderless=True) as session:
            return await backup_stream(session, stream, str(path), BackupOptions(mode="incremental"), check=False)

    return asyncio.run(run())


def content(path: Path) -> list[oracle.Message]:
    """Every message of the newest moment, after a full check."""
    backup = inspect(str(path), "full")
    assert backup.valid, backup.problems
    return [kit.seen(message) for message in open_backup(backup, backup.data).messages()]


def test_a_run_that_is_killed(server: Server, tmp_path: Path) -> None:
    """The run is a copy of this process, so that starting it takes no time."""
    rng, path = Random(5), tmp_path / "backup"
    make_stream(server, "BROKEN_OFF", messages=20, size=2 * KIB)
    back_up(server, "BROKEN_OFF", path)
    faults.publish(server, "broken_off", 1, 10)
    back_up(server, "BROKEN_OFF", path)
    live = oracle.dump(server, "BROKEN_OFF")
    whole = ended = 0
    for number in range(25):
        before = live
        faults.publish(server, "broken_off", 3, 20 * KIB, str(number))
        live = oracle.dump(server, "BROKEN_OFF")
        child = os.fork()
        if not child:
            try:
                back_up(server, "BROKEN_OFF", path)
            finally:
                os._exit(0)
        time.sleep(rng.random() * 0.06)
        os.kill(child, signal.SIGKILL)
        _pid, status = os.waitpid(child, 0)
        ended += not os.WIFSIGNALED(status)
        found = content(path)
        assert found in (before, live)
        whole += found == live
        if number % 5 == 4:
            assert back_up(server, "BROKEN_OFF", path).new_messages in (None, 3, 6, 9, 12, 15)
            assert content(path) == live
            assert faults.hidden(tmp_path) == []
        else:
            live = found
    assert whole < 25


@pytest.mark.mounts
def test_a_disk_that_is_full(server: Server, tmp_path: Path) -> None:
    make_stream(server, "FILLED", messages=20, size=2 * KIB)
    with faults.small_disk(tmp_path / "disk", 1024 * KIB):
        path = tmp_path / "disk" / "backup"
        back_up(server, "FILLED", path)
        faults.publish(server, "filled", 1, 10)
        back_up(server, "FILLED", path)
        before = oracle.dump(server, "FILLED")
        faults.publish(server, "filled", 30, 60 * KIB)
        with pytest.raises(Exception, match=r"(?i)space"):
            back_up(server, "FILLED", path)
        assert content(path) == before
        assert faults.hidden(tmp_path) == []
        oracle.ask(server, "STREAM.PURGE.FILLED", {"keep": 3})
        assert back_up(server, "FILLED", path).new_messages == 3
        assert content(path) == oracle.dump(server, "FILLED")
