# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A server crashes while its new messages are read, loses some, and stores others under their sequences."""

from __future__ import annotations

import asyncio
import shutil
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.model import TailError
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.read import read_tail
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message

from integration.expect import api, make_stream
from integration.tail import kit
from servers import Cluster, oracle
from servers.fixtures import MakeCluster

COUNT = 2000


async def publish(cluster: Cluster, count: int) -> None:
    client = await oracle.connect(cluster)
    try:
        for first in range(0, count, 100):
            await asyncio.gather(*(oracle.store(client, f"s.{first + each}", b"x" * 3000) for each in range(100)))
    finally:
        await client.close()


@pytest.mark.slow
async def test_messages_are_replaced_while_they_are_read(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster = make_cluster()
    make_stream(cluster, "S", messages=3, num_replicas=1)
    before, _base = kit.record(cluster, "S")
    await publish(cluster, 100)
    owner = cluster.stream_leader("S")
    assert owner is not None
    owner.stop()
    shutil.copytree(owner.store, tmp_path / "store")
    owner.start()
    cluster.wait_ready()
    await publish(cluster, COUNT)
    node = next(each for each in cluster.nodes if each is not owner)
    tail: list[Message] = []
    crashed = False

    async def sink(messages: list[Message]) -> None:
        nonlocal crashed
        tail.extend(messages)
        if len(tail) > 150 and not crashed:
            assert len(tail) < COUNT
            crashed = True
            owner.kill()
            shutil.rmtree(owner.store)
            shutil.copytree(tmp_path / "store", owner.store)
            owner.start()
            cluster.wait_ready()
            await publish(cluster, COUNT + 100)
            # The seam itself is gone, so that no message there shows the difference.
            api(cluster, "STREAM.MSG.DELETE.S", {"seq": messages[-1].sequence})

    async with kit.opened(node) as js:
        with pytest.raises(TailError, match=r"message \d+ differs"):
            await read_tail(js, await js.stream_info("S"), before, sink, consumers=True)
