# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Consumers as declared in a cluster: replicas, and no loss while clients go on."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply.consumer import apply_consumer
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply.model import ApplyError, Rules

from integration.state.consumer_kit import make, plan, rests
from integration.state.reader import Load, Reader
from integration.tail.kit import opened
from servers import Cluster

pytestmark = pytest.mark.lines


async def test_no_message_of_a_replicated_stream_is_lost(cluster: Cluster) -> None:
    async with Reader(cluster) as reader, opened(cluster) as js:
        await reader.stream("LOAD", retention="interest", num_replicas=3)
        await reader.consumer("LOAD", "c")
        async with Load(cluster, "LOAD", "c") as load:
            for number in range(4):
                await load.wait(15)
                first = await plan(js, "LOAD", "c", {"max_waiting": 10 + number})
                assert first.action == "recreate"
                await apply_consumer(js, first, Rules())
        assert len(load.stored) > 50
        assert set(load.stored) <= set(load.seen)
        assert await rests(reader, "LOAD") == []


async def test_replicas(cluster: Cluster) -> None:
    async with Reader(cluster) as reader, opened(cluster) as js:
        await reader.stream("COPIES", num_replicas=3)
        await make(js, "COPIES", "c", {"num_replicas": 1})
        assert (await make(js, "COPIES", "c", {"num_replicas": 3})).action == "update"
        await reader.stream("ALONE")
        await reader.stream("NEEDED", num_replicas=3, retention="interest")
        for stream, declared in (("ALONE", 3), ("NEEDED", 1), ("COPIES", 7)):
            with pytest.raises(ApplyError) as refusal:
                await plan(js, stream, "d", {"num_replicas": declared})
            config = {"durable_name": "d", "ack_policy": "explicit", "num_replicas": declared}
            body = {"stream_name": stream, "config": config, "action": "create"}
            answer = await reader.request(f"CONSUMER.CREATE.{stream}.d", body)
            assert answer["error"]["err_code"] == refusal.value.err_code, (answer, str(refusal.value))
