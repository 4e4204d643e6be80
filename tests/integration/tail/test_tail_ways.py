# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tails that come over leaf nodes and imports, and readers that are stopped."""

from __future__ import annotations

import asyncio
from contextlib import ExitStack
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.read import read_tail
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message

from integration.expect import make_stream
from integration.tail import kit
from servers import PASSWORD, Options, Server, oracle, wait_for
from servers.fixtures import MakeServer
from servers.process import free_ports

KINDS: dict[str, dict[str, Any]] = {
    "PUSH": {},
    "DIRECT": {"allow_direct": True},
    # Over a leafnode, a work queue is read only if something bounds its messages.
    "QUEUE": {"retention": "workqueue", "max_msg_size": 200_000},
}


async def more(server: Server, user: str = "app") -> None:
    """Publish 4 MB into each stream: a push consumer sends 2 MB before it waits for an answer."""
    client = await oracle.connect(server, user)
    for name in KINDS:
        for _number in range(40):
            await oracle.store(client, f"{name.lower()}.x", b"x" * 100_000)
    await client.close()


async def read_all(server: Server, there: Server, user: str = "app", **options: Any) -> None:
    """Read the tails of all streams of `there` over `server`."""
    for name, config in KINDS.items():
        make_stream(there, name, user=user, **config)
    records = {name: kit.record(there, name, user=user) for name in KINDS}
    await more(there, user)
    async with kit.opened(server, **options) as js:
        for name, (before, base) in records.items():
            head, tail = await kit.read(js, name, before)
            assert len(tail) == 40
            assert oracle.compare(oracle.dump(there, name, user), kit.joined(base, tail, head)) == []


async def test_over_a_leaf_node(server_version: str) -> None:
    (port,) = free_ports(1)
    listen = {"leafnodes": {"listen": f"127.0.0.1:{port}"}}
    remote = {"url": f"nats-leaf://app:{PASSWORD}@127.0.0.1:{port}", "account": "APP"}
    with ExitStack() as stack:
        hub = stack.enter_context(Server(Options(version=server_version, domain="hub", extra=listen)))
        joined = {"leafnodes": {"remotes": [remote]}}
        leaf = stack.enter_context(Server(Options(version=server_version, domain="leaf", extra=joined), name="far"))
        wait_for(lambda: hub.monitor("/leafz").get("leafs"), 15, "the link")
        await read_all(hub, leaf, domain="leaf", inbox_prefix="_MINE")


async def test_over_an_imported_api(make_server: MakeServer) -> None:
    taken = {"service": {"account": "OTHER", "subject": "$JS.API.>"}, "to": "JS.other.API.>"}
    exported = {"exports": [{"service": "$JS.API.>", "response_type": "stream"}]}
    server = make_server(accounts={"OTHER": exported, "APP": {"imports": [taken]}})
    await read_all(server, server, "other", api_prefix="JS.other.API")


async def publish(server: Server, stream: str) -> None:
    client = await oracle.connect(server)
    for number in range(50):
        await oracle.store(client, f"{stream.lower()}.x", b"%d" % number)
    await client.close()


@pytest.mark.parametrize("name", KINDS)
async def test_a_reader_that_is_stopped(name: str, server: Server) -> None:
    stream = f"STOPPED{name}"
    make_stream(server, stream, messages=2, **KINDS[name])
    before, _base = kit.record(server, stream)
    await publish(server, stream)
    came = asyncio.Event()

    async def sink(_messages: list[Message]) -> None:
        came.set()
        await asyncio.Event().wait()

    async with kit.opened(server) as js:
        reading = asyncio.ensure_future(read_tail(js, await js.stream_info(stream), before, sink, consumers=True))
        await asyncio.wait_for(came.wait(), 20)
        reading.cancel()
        with pytest.raises(asyncio.CancelledError):
            await reading
        # The connection still works, and nobody listens any more.
        head, tail = await kit.read(js, stream, before)
        assert (len(tail), head.info.state["messages"]) == (50, 52)
        listens = f"/connz?cid={js.connection.info['client_id']}&subs=1"

        def alone() -> bool:
            return bool(server.monitor(listens)["connections"][0]["subscriptions"] == 1)

        await asyncio.to_thread(wait_for, alone, 10, "one subscription")
