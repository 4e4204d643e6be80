# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup and the tail behind it are the stream, on every server version, and reading changes nothing."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.model import Limits

from integration.expect import api
from integration.tail import kit
from servers import oracle, wait_for
from servers.fixtures import MakeServer
from servers.server import Server

ODD = {"Empty": "", "Nats-Sequence": "7", "Nats-Stream": "ANOTHER"}


def kinds(line: tuple[int, int]) -> dict[str, dict[str, Any]]:
    """Streams of many kinds, by name."""
    found: dict[str, dict[str, Any]] = {
        "LIMITS": {},
        "CUT": {"max_msgs": 12},
        "KEYS": {"max_msgs_per_subject": 1, "allow_direct": True, "allow_rollup_hdrs": True},
        "DIRECT": {"allow_direct": True},
        "INTEREST": {"retention": "interest"},
        "PENDING": {"retention": "interest", "allow_direct": True},
        "QUEUE": {"retention": "workqueue"},
        "JOBS": {"retention": "workqueue", "allow_direct": True},
        "MEMORY": {"storage": "memory"},
    }
    return {**found, "EXPIRES": {"allow_msg_ttl": True, "allow_direct": True}} if line >= (2, 11) else found


async def remove(server: Server, names: list[str]) -> None:
    """Remove messages in every way that there is."""
    for name in names:
        for sequence in (3, 21, 22, 30, 35):  # the last is the newest; some are gone already
            oracle.request(server, f"STREAM.MSG.DELETE.{name}", {"seq": sequence})
        api(server, f"STREAM.PURGE.{name}", {"filter": f"{name}.4"})
    client = await oracle.connect(server)
    try:
        await oracle.store(client, "KEYS.1", b"rolled up", {"Nats-Rollup": "sub"})
        if "EXPIRES" in names:
            count = oracle.stream_info(server, "EXPIRES")["state"]["messages"]
            for number in range(3):
                await oracle.store(client, f"EXPIRES.{number}", b"short", {"Nats-TTL": "1s"})
            await oracle.store(client, "EXPIRES.9", b"long", {"Nats-TTL": "1h"})
            await asyncio.to_thread(
                wait_for,
                lambda: oracle.stream_info(server, "EXPIRES")["state"]["messages"] == count + 1,
                20,
                "messages to expire",
            )
    finally:
        await client.close()
    config = oracle.stream_info(server, "LIMITS")["config"]
    api(server, "STREAM.UPDATE.LIMITS", {**config, "sealed": True})


async def fill(server: Server, names: list[str], first: int, count: int) -> None:
    client = await oracle.connect(server)
    try:
        for name in names:
            for number in range(first, first + count):
                headers = ODD if number % 5 == 0 else None
                await oracle.store(client, f"{name}.{number % 7}", b"x" * number, headers)
    finally:
        await client.close()


@pytest.mark.lines
async def test_every_kind_of_stream(make_server: MakeServer) -> None:
    server = make_server()
    names = list(kinds(server.line))
    for name, config in kinds(server.line).items():
        api(server, f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"], "storage": "file", **config})
    worker = {"durable_name": "worker", "ack_policy": "explicit"}
    for name in ("INTEREST", "PENDING"):
        api(server, f"CONSUMER.DURABLE.CREATE.{name}.worker", {"stream_name": name, "config": worker})
    await fill(server, names, 0, 20)
    records = {name: kit.record(server, name) for name in names}
    await fill(server, names, 20, 15)
    await remove(server, names)
    live = {name: oracle.dump(server, name) for name in names}
    async with kit.opened(server) as js:
        for name in names:
            before, base = records[name]
            head, tail = await kit.read(js, name, before)
            assert oracle.compare(live[name], kit.joined(base, tail, head), name) == []
            assert head.consumers is not None
            assert [each.name for each in head.consumers.items] == (
                ["worker"] if name in ("INTEREST", "PENDING") else []
            )
            assert "deleted" not in head.info.state
            assert head.time_ns >= live[name][-1].time_ns
            # Again, with nothing new.
            assert (await kit.read(js, name, before))[1] == tail
    assert {name: oracle.dump(server, name) for name in names} == live


@pytest.mark.lines
@pytest.mark.parametrize("retention", ["limits", "workqueue"])
async def test_a_stream_with_far_more_deleted_messages_than_others(make_server: MakeServer, retention: str) -> None:
    """An old key-value bucket looks like this. The limit forbids to ask the server for the deleted sequences."""
    server = make_server()
    config = {"name": "KEYS", "subjects": ["KEYS.>"], "max_msgs_per_subject": 1, "retention": retention}
    api(server, "STREAM.CREATE.KEYS", config)
    await fill(server, ["KEYS"], 0, 7)
    before, base = kit.record(server, "KEYS")
    client = await oracle.connect(server)
    try:
        for number in range(11_000):
            await client.publish(f"KEYS.{number % 3}", b"again")
            if number % 1000 == 999:
                await oracle.store(client, "KEYS.9", b"the server has taken all before this one")
    finally:
        await client.close()
    async with kit.opened(server) as js:
        head, tail = await kit.read(js, "KEYS", before, limits=Limits(gone=100))
    live = oracle.dump(server, "KEYS")
    assert (len(live), head.gone.count) == (8, 11_007)
    assert oracle.compare(live, kit.joined(base, tail, head), "KEYS") == []
