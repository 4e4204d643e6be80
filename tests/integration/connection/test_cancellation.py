# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cancellation ends the work at any moment, and the connection still serves what cleans up after it."""

from __future__ import annotations

import asyncio

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.waiting import within
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.connect import connect_once
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options


async def turns(count):
    for _turn in range(count):
        await asyncio.sleep(0)


@pytest.mark.parametrize("later", range(6))
async def test_as_the_work_ends(later):
    arrived = asyncio.Event()

    async def work():
        await within(arrived.wait(), 60)
        await asyncio.sleep(60)

    task = asyncio.ensure_future(work())
    await turns(5)
    arrived.set()
    await turns(later)
    task.cancel()
    await asyncio.wait({task}, timeout=20)
    assert task.cancelled()


async def test_work_that_drops_it():
    async def deaf():
        try:
            await asyncio.sleep(60)
        except asyncio.CancelledError:
            await asyncio.sleep(60)

    with pytest.raises(TimeoutError):
        await within(deaf(), 0.01)


@pytest.mark.parametrize("waits_in", ["publish", "flush"])
async def test_while_the_server_is_silent(make_server, waits_in):
    server = make_server()
    connection = await connect_once(make_options(server.connection(), {}))

    async def work():
        while True:
            await (connection.publish("nobody", bytes(500_000)) if waits_in == "publish" else connection.flush(60))

    try:
        server.freeze()
        task = asyncio.ensure_future(work())
        await asyncio.sleep(0.5)
        task.cancel()
        await asyncio.wait({task}, timeout=20)
        assert task.cancelled()
        server.thaw()
        assert b"account_info_response" in (await connection.request("$JS.API.INFO")).data
    finally:
        await connection.close()
