# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each recovery point is exact without the server's list of deleted sequences, which `Limits(gone=0)` forbids."""

from __future__ import annotations

import asyncio
import dataclasses
import json
import random
import shutil
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.index import MessageIndex
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.model import Before, Limits, TailError
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges

from integration import rounds
from integration.tail import kit
from servers import Cluster, Options, Server, bulk, oracle, wait_for
from servers.fixtures import MakeServer

pytestmark = [pytest.mark.slow, pytest.mark.lines]
KEYS = 3000


@pytest.fixture(scope="module", params=[1, 3], ids=["single", "cluster"])
def running(request, server_version):
    with (Server if request.param == 1 else Cluster)(Options(version=server_version)) as endpoint:
        yield endpoint, request.param


class Chain:
    """The stream S with one interior delete, and its backup."""

    def __init__(self, running: Any, keys: int = KEYS, **config: Any) -> None:
        self.endpoint, replicas = running
        rounds.delete_all(self.endpoint)
        rounds.create_stream(self.endpoint, "S", num_replicas=replicas, **config)
        if config.get("retention"):
            rounds.create_consumers(self.endpoint, "S", ["worker"], ack_wait=3600 * 10**9)
        bulk.publish(self.endpoint, (f"S.{key}" for key in range(keys)))
        self.delete(config.get("first_seq", 1) + 1)
        before, self.messages = kit.record(self.endpoint, "S")
        self.before, self.index = dataclasses.replace(before, gone=None), MessageIndex()

    def delete(self, sequence: int) -> None:
        oracle.ask(self.endpoint, "STREAM.MSG.DELETE.S", {"seq": sequence, "no_erase": True})

    def write(self, *keys: object) -> None:
        bulk.publish(self.endpoint, (f"S.{key}" for key in keys))

    async def take(self, js: Any) -> None:
        head, tail = await kit.read(js, "S", self.before, limits=Limits(gone=0), index=self.index)
        self.messages = kit.joined(self.messages, tail, head)
        self.before = Before(head.info.created, head.info.state, head.gone)
        assert len(self.messages) == head.info.state["messages"]

    async def check(self) -> int:
        """Take a backup, and compare it with the stream. Returns how many messages the server sent for it."""
        server = getattr(self.endpoint, "nodes", [self.endpoint])[0]
        async with kit.opened(server) as js:
            await self.take(js)
            sent = server.monitor(f"/connz?cid={js.connection.info['client_id']}")["connections"][0]["out_msgs"]
        assert oracle.compare(oracle.dump(self.endpoint, "S"), self.messages) == []
        return int(sent)


@pytest.mark.parametrize("history", [1, 3])
async def test_a_bucket(running: Any, history: int, server_version: str) -> None:
    ttl = {} if server_version.startswith("2.10.") else {"allow_msg_ttl": True}
    chain = Chain(running, max_msgs_per_subject=history, allow_rollup_hdrs=True, allow_direct=history == 1, **ttl)
    await chain.check()
    chain.write(10, 11, 11, 12, 12, 12, 12, 12, "new")
    assert await chain.check() < 100
    rounds.publish(chain.endpoint, "S.11", b"", headers={"Nats-Rollup": "sub"})
    assert await chain.check() < 100
    if ttl:
        rounds.publish(chain.endpoint, "S.lease", b"", headers={"Nats-TTL": "5s"})
        chain.write(*range(KEYS, KEYS + 500))
        await chain.check()
        wait_for(lambda: rounds.messages(chain.endpoint, "S") < len(chain.messages), 30, "the lease to expire")
        assert await chain.check() < 100
    # Both leave the same counts as an overwrite would.
    chain.delete(50)
    chain.write("other")
    await chain.check()
    chain.delete([one.seq for one in chain.messages if one.subject == "S.12"][history // 2])
    chain.write(12)
    await chain.check()
    for purge in ({"filter": "S.12", "keep": 1}, {"filter": "S.700"}, {"seq": 20}):
        oracle.ask(chain.endpoint, "STREAM.PURGE.S", purge)
        await chain.check()
    for limit in (5, 1):
        config = oracle.stream_info(chain.endpoint, "S")["config"]
        oracle.ask(chain.endpoint, "STREAM.UPDATE.S", {**config, "max_msgs_per_subject": limit})
        chain.write(100 + limit, 100 + limit)
        await chain.check()
    chain.before = dataclasses.replace(chain.before, gone=chain.before.gone.joined(Ranges(((900, 900),))))
    with pytest.raises(TailError, match=r"900 .*reappeared"):
        await chain.check()


@pytest.mark.parametrize("sign", ["backups", "time", "purge", "new leader"])
async def test_an_audit_finds_what_the_counts_hide(running: Any, sign: str) -> None:
    """The backup has message 900 as deleted, and lacks the deletion of message 901."""
    chain = Chain(running, max_msgs_per_subject=1)
    await chain.check()
    if sign == "purge":
        chain.delete(50)
        await chain.check()
    chain.delete(901)
    chain.before = dataclasses.replace(chain.before, gone=chain.before.gone.joined(Ranges.of([900])))
    if sign == "time":
        chain.index.audit.time_ns -= 3600 * 10**9
    elif sign == "new leader" and isinstance(chain.endpoint, Cluster):
        leader = chain.endpoint.stream_leader("S")
        oracle.ask(chain.endpoint, "STREAM.LEADER.STEPDOWN.S")
        wait_for(lambda: chain.endpoint.stream_leader("S") is not leader, 30, "another leader")
    elif sign == "new leader":
        chain.endpoint.restart()
    async with kit.opened(chain.endpoint) as js:
        for key in range(9 if sign == "backups" else 0):
            chain.write(10 + key)
            await chain.take(js)
        with pytest.raises(TailError, match=r"900 .*reappeared"):
            await chain.take(js)


@pytest.mark.parametrize("history", [1, 3])
async def test_incidents_against_a_plain_client(make_server: MakeServer, history: int, tmp_path) -> None:
    """After a crash with a disk of an earlier time, a backup either equals the stream or is refused."""
    server, rng, refused = make_server(), random.Random(history), 0
    chain = Chain((server, 1), max_msgs_per_subject=history)
    for number in range(6):
        chain.write(*rng.sample(range(2, KEYS), 20))
        server.stop()
        shutil.copytree(server.store, disk := tmp_path / str(number))
        server.start()
        lost, other = rng.sample([one.seq for one in chain.messages[100:] if one.subject.endswith("7")], 2)
        oracle.request(server, "STREAM.MSG.DELETE.S", {"seq": lost})
        await chain.check()
        server.kill()
        if number % 2:
            shutil.rmtree(server.store)
            shutil.copytree(disk, server.store)
        server.start()
        oracle.request(server, "STREAM.MSG.DELETE.S", {"seq": other})
        chain.write(rng.randrange(2, 50))
        returned = {one.seq for one in oracle.dump(server, "S") if one.seq in chain.before.gone}
        if not returned:
            await chain.check()
            continue
        with pytest.raises(TailError, match=f"{min(returned)} .*reappeared"):
            await chain.check()
        (chain.before, chain.messages), chain.index, refused = kit.record(server, "S"), MessageIndex(), refused + 1
    assert refused >= 3


@pytest.mark.parametrize("history", [1, 3])
async def test_a_busy_bucket(running: Any, history: int) -> None:
    chain = Chain(running, max_msgs_per_subject=history, allow_direct=history == 1)
    client, rng, points = await oracle.connect(chain.endpoint), random.Random(1), []
    stored = {one.seq: one.subject for one in chain.messages}

    async def write() -> None:
        while len(points) < 15:
            subject = f"S.{rng.randrange(2, rng.choice([5, 2 * KEYS]))}"
            stored[json.loads((await client.request(subject, b"x", timeout=10)).data)["seq"]] = subject

    writing = asyncio.ensure_future(write())
    async with kit.opened(chain.endpoint) as js:
        while not writing.done():
            await chain.take(js)
            points.append((chain.before.last, [one.seq for one in chain.messages]))
    await writing
    await client.close()
    for last, sequences in points:
        revisions: dict[str, list[int]] = {}
        for sequence in filter(last.__ge__, stored):
            revisions.setdefault(stored[sequence], []).append(sequence)
        assert sequences == sorted(one for each in revisions.values() for one in each[-history:])


async def test_a_deleted_revision_of_a_busy_subject(running: Any, monkeypatch) -> None:
    """Its deletion saves the oldest revision, but the next write removes that before anybody can request it."""
    chain = Chain(running, max_msgs_per_subject=40)
    chain.write(*["busy"] * 40)
    await chain.check()
    chain.delete(deleted := chain.before.last - 1)
    async with kit.opened(chain.endpoint) as js:
        request, writes = js.stream_info, ["busy"] * 10

        async def then_write(name: str) -> Any:
            info = await request(name)
            if writes:
                await asyncio.to_thread(chain.write, writes.pop())
            return info

        monkeypatch.setattr(js, "stream_info", then_write)
        await chain.take(js)
    assert deleted not in [one.seq for one in chain.messages]


async def test_a_deletion_during_rollups(running: Any, monkeypatch) -> None:
    """A server stores a rollup before it purges the subject, so its count can still include the old message."""
    chain = Chain(running, allow_rollup_hdrs=True)
    await chain.check()
    chain.delete(50)
    async with kit.opened(chain.endpoint) as js:
        request, keys = js.stream_info, list(range(100, 110))

        async def during_a_rollup(name: str) -> Any:
            if not keys:
                return await request(name)
            rounds.publish(chain.endpoint, f"S.{keys.pop()}", b"", headers={"Nats-Rollup": "sub"})
            info = await request(name)
            return dataclasses.replace(info, state=info.state.replace(messages=info.state.messages + 1))

        monkeypatch.setattr(js, "stream_info", during_a_rollup)
        await chain.take(js)
    assert oracle.compare(oracle.dump(chain.endpoint, "S"), chain.messages) == []


@pytest.mark.parametrize("max_pending", ["64MB", "2MB"])
async def test_a_long_list(make_server: MakeServer, max_pending: str) -> None:
    """A queue is listed, because requesting its jobs costs more. A server may disconnect a client for that list."""
    server = make_server(extra={"max_pending": int(max_pending[:-2]) << 20})
    chain = Chain((server, 1), retention="workqueue", first_seq=10**15)
    chain.write(*["done"] * 260_000)
    oracle.ask(server, "STREAM.PURGE.S", {"filter": "S.done"})
    chain.delete(chain.messages.pop(1000).seq)
    async with kit.opened(server) as js:
        head, tail = await js.connection.repeated(lambda: kit.read(js, "S", chain.before, consumers=False))
        assert js.connection.losses == (max_pending == "2MB")
    assert kit.joined(chain.messages, tail, head) == chain.messages
    assert head.gone.count == 260_002


@pytest.mark.parametrize("backlog", [2, KEYS])
@pytest.mark.parametrize("retention", ["workqueue", "interest"])
async def test_a_busy_queue_with_a_stuck_job(running: Any, retention: str, backlog: int) -> None:
    chain = Chain(running, backlog, retention=retention, allow_direct=retention == "interest")
    rounds.take(chain.endpoint, "S", "worker", 1, ack=False)
    client, points = await oracle.connect(chain.endpoint), []

    async def work() -> None:
        worker = await client.jetstream().pull_subscribe_bind("worker", "S")
        while len(points) < 10:
            await oracle.store(client, "S.job", b"x")
            await (await worker.fetch(1, timeout=10))[0].ack_sync(timeout=10)
            await asyncio.sleep(0.005)

    working = asyncio.ensure_future(work())
    async with kit.opened(chain.endpoint) as js:
        while not working.done():
            await chain.take(js)
            points.append((chain.before.last, [one.seq for one in chain.messages]))
            await asyncio.sleep(0.1)
    await working
    await client.close()
    for last, sequences in points:
        assert sequences == [1, *range(last + 2 - len(sequences), last + 1)]
    wait_for(lambda: rounds.messages(chain.endpoint, "S") == backlog - 1, 10, "the last acknowledgement")
    assert await chain.check() < 500
