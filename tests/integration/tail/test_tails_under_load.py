# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""While applications publish and acknowledge, each tail continues the one before, and each moment existed."""

from __future__ import annotations

import asyncio
import hashlib
import json
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.model import Before, TailError
from nats.aio.msg import Msg

from integration.expect import api
from integration.tail import kit
from servers import oracle
from servers.fixtures import MakeServer

KINDS: dict[str, dict[str, Any]] = {
    "hot keys": {"max_msgs_per_subject": 1},
    "hot keys, direct": {"max_msgs_per_subject": 1, "allow_direct": True},
    "cut": {"max_msgs": 50},
    "work queue": {"retention": "workqueue", "allow_direct": True},
    "interest": {"retention": "interest", "allow_direct": True},
}
INCREMENTS = 15


class Application:
    """Publishes all the time, and remembers what the server stored. It acknowledges what the consumer gets."""

    def __init__(self, client: oracle.RawClient) -> None:
        self.client = client
        self.stored: dict[int, tuple[str, str]] = {}
        self.stop = False

    async def publish(self) -> None:
        number = 0
        while not self.stop:
            sent = [(f"S.{(number + each) % 5}", f"{number + each}".encode() * 20) for each in range(8)]
            answers = await asyncio.gather(*(self.client.request(subject, data, timeout=10) for subject, data in sent))
            for (subject, data), answer in zip(sent, answers, strict=True):
                self.stored[json.loads(answer.data)["seq"]] = subject, hashlib.sha256(data).hexdigest()
            number += 8

    async def acknowledge(self, message: Msg) -> None:
        await message.ack()


@pytest.mark.lines
@pytest.mark.parametrize("kind", KINDS)
async def test_increments_under_load(kind: str, make_server: MakeServer) -> None:
    server = make_server()
    api(server, "STREAM.CREATE.S", {"name": "S", "subjects": ["S.>"], "storage": "file", **KINDS[kind]})
    client = await oracle.connect(server)
    application = Application(client)
    inbox = client.new_inbox()
    await client.subscribe(inbox, cb=application.acknowledge)
    worker = {"durable_name": "worker", "ack_policy": "explicit", "deliver_subject": inbox}
    api(server, "CONSUMER.DURABLE.CREATE.S.worker", {"stream_name": "S", "config": worker})
    before, base = kit.record(server, "S")
    publishing = asyncio.ensure_future(application.publish())
    heads = []
    try:
        async with kit.opened(server) as js:
            for _number in range(INCREMENTS):
                try:
                    head, tail = await kit.read(js, "S", before)
                except TailError as exc:
                    print(exc)
                    continue
                base = kit.joined(base, tail, head)
                heads.append((head, base))
                before = Before(head.info.created, head.info.state, head.gone)
    finally:
        application.stop = True
        await publishing
        await client.close()
    assert heads[-1][0].last > heads[0][0].last
    for head, messages in heads:
        assert len(messages) == head.info.state["messages"]
        for message in messages:
            assert application.stored[message.seq] == (message.subject, message.sha256)
        if "max_msgs_per_subject" in KINDS[kind]:
            newest = {application.stored[seq][0]: seq for seq in sorted(application.stored) if seq <= head.last}
            assert [message.seq for message in messages] == sorted(newest.values())
    assert len(heads) == INCREMENTS
