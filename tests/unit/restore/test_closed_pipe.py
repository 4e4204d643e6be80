# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The server stops reading the data of a restore, or still has files of the old stream: wait, and try again."""

from __future__ import annotations

import asyncio
import types

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import ApiError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import RestoreError
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.model import Choice, Phase
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.relax import Requests
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.retry import Retries
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.send import Upload

CLOSED = ApiError("restore of A", err_code=10062, code=500, description="io: read/write on closed pipe")


@pytest.fixture(name="sending")
def fixture_sending(monkeypatch):
    """A restore in its send phase. `refuse` plays an error; `slept` has the pauses that followed."""
    retries, slept = Retries(), []
    job = types.SimpleNamespace(name="A", replaced=types.SimpleNamespace(gone=False), rolls_back=False)
    execution = types.SimpleNamespace(phase=Phase.SEND, upload=Upload(), choice=Choice(Requests({}, {})), slept=slept)
    execution.plan, execution.converts = job, False
    execution.refuse = lambda error: retries.after(error, types.SimpleNamespace(clustered=False), job, execution)

    async def sleep(seconds):
        slept.append(seconds)

    monkeypatch.setattr(asyncio, "sleep", sleep)
    return execution


async def test_waited_for_once_and_named_the_second_time(sending):
    assert await sending.refuse(CLOSED) is Phase.SEND
    assert (sending.slept, sending.upload.chunk_size, sending.upload.in_flight) == ([6.0], 16 * 1024, 16)
    with pytest.raises(RestoreError, match=r"another host.*chunk_size") as caught:
        await sending.refuse(CLOSED)
    assert (caught.value.error, caught.value.err_code, sending.slept) == ("restore_dropped", 10062, [6.0])


async def test_waits_until_the_files_of_the_old_stream_are_gone(sending):
    """Seen on nats-server 2.15.3 with a slow disk."""
    mixed = ApiError("restore of A", err_code=10062, code=500, description="expected sequence does not match store")
    assert [await sending.refuse(mixed) for _time in range(3)] == [Phase.SEND] * 3
    assert sending.slept == [2.0, 4.0, 6.0]
    with pytest.raises(ApiError, match="restore of A"):
        await sending.refuse(mixed)


async def test_clients_that_keep_creating_consumers_are_named(sending):
    """The text of nats-server 2.14.11. For a stream with sources, no attempt is safe from such clients."""
    text = 'restore failed: error restoring consumer ["c"]: stat streams/A/obs/c/meta.inf: no such file or directory'
    half_created = ApiError("restore of A", err_code=10062, code=500, description=text)
    assert [await sending.refuse(half_created) for _time in range(3)] == [Phase.SEND] * 3
    assert sending.is_contended
    with pytest.raises(RestoreError, match=r"clients keep creating consumers.*Stop these clients") as caught:
        await sending.refuse(half_created)
    assert (caught.value.error, caught.value.err_code) == ("api_error", 10062)
