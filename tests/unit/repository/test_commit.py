# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finished backups move to their places in batches."""

from __future__ import annotations

import asyncio
import errno
import os
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.threads import Worker
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import PathError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import commit
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.directory import Staging


def test_a_disk_that_fails_at_the_last_sync_is_an_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every stream of the batch gets the error, and nobody waits for ever."""

    def broken(descriptor: int) -> None:
        if os.path.samestat(os.fstat(descriptor), os.stat(tmp_path / "APP")):
            raise OSError(errno.EIO, "Input/output error")

    async def work() -> list[Any]:
        with Staging(str(tmp_path / "APP")) as workplace, Worker() as worker:
            (tmp_path / "APP").mkdir()
            committer = commit.Committer(workplace, worker)
            monkeypatch.setattr(os, "fsync", broken)
            both = [committer.commit(workplace.make(name), str(tmp_path / "APP" / name)) for name in ("A", "B")]
            return await asyncio.wait_for(asyncio.gather(*both, return_exceptions=True), 10)

    found = asyncio.run(work())
    assert [type(one) for one in found] == [PathError, PathError]
    assert all("Input/output error" in one.message for one in found)


def test_backups_share_one_sync_and_the_last_does_not_wait(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    synced: list[list[str]] = []
    monkeypatch.setattr(commit, "sync_directories", lambda some: synced.append([Path(one).name for one in some]))
    monkeypatch.setattr(commit, "_COLLECT", 3600)

    async def work() -> None:
        with Staging(str(tmp_path / "APP")) as workplace, Worker() as worker:
            (tmp_path / "APP").mkdir()
            committer, slot = commit.Committer(workplace, worker), asyncio.Lock()

            async def one(name: str) -> None:
                with committer.expecting():
                    async with slot:
                        made = await worker.call(lambda: workplace.make(name))
                await committer.commit(made, str(tmp_path / "APP" / name))

            await asyncio.wait_for(asyncio.gather(*map(one, "ABC")), 60)

    asyncio.run(work())
    assert synced == [["A", "B", "C"]]
    assert sorted(os.listdir(tmp_path / "APP")) == ["A", "B", "C"]


def test_a_slow_stream_does_not_hold_up_a_finished_one(tmp_path: Path) -> None:
    async def work() -> None:
        with Staging(str(tmp_path / "APP")) as workplace, Worker() as worker:
            (tmp_path / "APP").mkdir()
            committer = commit.Committer(workplace, worker)
            with committer.expecting():
                await asyncio.wait_for(committer.commit(workplace.make("A"), str(tmp_path / "APP" / "A")), 60)

    asyncio.run(work())
    assert os.listdir(tmp_path / "APP") == ["A"]


def test_a_backup_that_cannot_move_fails_alone(tmp_path: Path) -> None:
    async def work() -> list[Any]:
        with Staging(str(tmp_path / "APP")) as workplace, Worker() as worker:
            (tmp_path / "APP").mkdir()
            committer = commit.Committer(workplace, worker)
            finals = {"A": "A", "B": "B" * 300, "C": "C"}
            three = [committer.commit(workplace.make(one), str(tmp_path / "APP" / to)) for one, to in finals.items()]
            return await asyncio.wait_for(asyncio.gather(*three, return_exceptions=True), 60)

    assert [type(one) for one in asyncio.run(work())] == [type(None), PathError, type(None)]
    assert sorted(os.listdir(tmp_path / "APP")) == ["A", "C"]
