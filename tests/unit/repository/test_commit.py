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
from ansible_collections.natsops.jetstream.plugins.module_utils._repository import commit
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.directory import Workplace
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import PathError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.writer import Worker


def test_a_disk_that_fails_at_the_last_sync_is_an_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every stream of the batch gets the error, and nobody waits for ever."""

    def broken(descriptor: int) -> None:
        if os.path.samestat(os.fstat(descriptor), os.stat(tmp_path / "APP")):
            raise OSError(errno.EIO, "Input/output error")

    async def work() -> list[Any]:
        with Workplace(str(tmp_path / "APP")) as workplace, Worker() as worker:
            (tmp_path / "APP").mkdir()
            committer = commit.Committer(workplace, worker)
            monkeypatch.setattr(os, "fsync", broken)
            both = [committer.commit(workplace.make(name), str(tmp_path / "APP" / name)) for name in ("A", "B")]
            return await asyncio.wait_for(asyncio.gather(*both, return_exceptions=True), 10)

    found = asyncio.run(work())
    assert [type(one) for one in found] == [PathError, PathError]
    assert all("Input/output error" in one.message for one in found)
