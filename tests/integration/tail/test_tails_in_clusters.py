# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Leaders that move or die while a tail is read, and mirrors that answer for their origin."""

from __future__ import annotations

import asyncio

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.read import read_tail
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message

from integration.expect import api, make_stream
from integration.tail import kit
from servers import Cluster, oracle, wait_for
from servers.fixtures import MakeCluster

pytestmark = pytest.mark.lines
COUNT = 3000


async def publish(cluster: Cluster, name: str, count: int, size: int) -> None:
    client = await oracle.connect(cluster)
    try:
        for first in range(0, count, 100):
            await asyncio.gather(
                *(oracle.store(client, f"{name.lower()}.{first + each}", b"x" * size) for each in range(100))
            )
    finally:
        await client.close()


@pytest.mark.parametrize("fault", ["step down", "kill"])
async def test_the_leader_changes_while_a_tail_is_read(fault: str, make_cluster: MakeCluster) -> None:
    cluster = make_cluster()
    make_stream(cluster, "S", messages=3, num_replicas=3)
    before, base = kit.record(cluster, "S")
    await publish(cluster, "S", COUNT, 3000)
    live = oracle.dump(cluster, "S")
    cluster.settle("S")
    leader = cluster.stream_leader("S")
    node = next(each for each in cluster.nodes if each is not leader)
    tail: list[Message] = []

    async def sink(messages: list[Message]) -> None:
        """The server sends 2 MB before it waits, so most messages are still to come."""
        if not tail:
            assert len(messages) < COUNT
            if fault == "kill":
                leader.kill()
            else:
                api(cluster, "STREAM.LEADER.STEPDOWN.S")
        tail.extend(messages)

    async with kit.opened(node) as js:
        head = await read_tail(js, await js.stream_info("S"), before, sink, consumers=True)
    assert oracle.compare(live, kit.joined(base, tail, head)) == []


async def test_a_mirror_answers_for_its_origin(cluster: Cluster) -> None:
    make_stream(cluster, "MINE", messages=5, allow_direct=True)
    mirror = {"mirror": {"name": "MINE"}, "mirror_direct": True, "allow_direct": True, "num_replicas": 3}
    api(cluster, "STREAM.CREATE.COPY", {"name": "COPY", **mirror})

    def copied(count: int) -> None:
        wait_for(lambda: oracle.stream_info(cluster, "COPY")["state"]["messages"] == count, 20, "the mirror")

    copied(5)
    records = {name: kit.record(cluster, name) for name in ("MINE", "COPY")}
    await publish(cluster, "MINE", 100, 10)
    copied(105)
    for sequence in (2, 50, 51, 105):
        api(cluster, "STREAM.MSG.DELETE.MINE", {"seq": sequence})
    api(cluster, "STREAM.MSG.DELETE.COPY", {"seq": 60})
    for node in cluster.nodes:
        async with kit.opened(node) as js:
            for name, (before, base) in records.items():
                head, tail = await kit.read(js, name, before)
                assert oracle.compare(oracle.dump(cluster, name), kit.joined(base, tail, head)) == []
