# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Readers that stay open between the intervals: what they save, and that nothing depends on them."""

from __future__ import annotations

import asyncio
import contextlib
import random
from collections.abc import Iterator

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail import pool
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.model import Before, ContinuityError
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.read import read_tail

from integration import rounds
from integration.rounds import ask, create_stream, publish
from integration.tail import kit
from servers import oracle
from servers.fixtures import MakeCluster, MakeServer
from servers.server import Endpoint

VERSIONS = ["2.10.29", "2.12.15", "2.15.4"]


class Intervals:
    """Reads all streams again and again through one pool. The connection runs only inside of `run`."""

    def __init__(self, endpoint: Endpoint, stack: contextlib.AsyncExitStack, runner: asyncio.Runner) -> None:
        self.endpoint, self.run = endpoint, runner.run
        self.js = self.run(stack.enter_async_context(kit.opened(endpoint)))
        self.pool = pool.ReaderPool(self.js, 5.0)
        self.backups = {one.name: kit.record(endpoint, one.name) for one in self.run(self.js.streams()).items}

    def take(self) -> None:
        """One interval."""
        infos = self.run(self.js.streams()).items
        self.run(self.pool.listed(infos))
        for info in infos:
            (before, base), tail = self.backups[info.name], []
            head = self.run(read_tail(self.js, info, before, tail.extend, consumers=False, pool=self.pool))
            assert all(one.sequence > before.last for one in tail)
            self.backups[info.name] = Before(info.created, head.info.state, head.gone), kit.joined(base, tail, head)

    def check(self) -> None:
        """One interval. Each backup must then be what a plain client reads."""
        self.take()
        for name, (_before, messages) in self.backups.items():
            assert messages == oracle.dump(self.endpoint, name)


@contextlib.contextmanager
def following(endpoint: Endpoint) -> Iterator[Intervals]:
    stack = contextlib.AsyncExitStack()
    with asyncio.Runner() as runner:
        try:
            yield Intervals(endpoint, stack, runner)
        finally:
            runner.run(stack.aclose())


@pytest.mark.parametrize("version", VERSIONS)
def test_an_interval_costs_one_request(make_server: MakeServer, version: str) -> None:
    server, names = make_server(version=version), ["A", "B", "C"]
    rounds.create_streams(server, names, max_msgs=3, max_consumers=1)
    with following(server) as intervals:
        for _interval in range(3):
            for name in names:
                publish(server, f"{name}.a", b"1", b"2")
            intervals.run(intervals.js.streams())
            before = server.monitor("/varz")["in_msgs"]
            intervals.take()
        assert server.monitor("/varz")["in_msgs"] - before == 1
        intervals.check()
        assert oracle.stream_info(server, "A")["state"]["consumer_count"] == 0
        rounds.create_consumers(server, "A", ["worker"])


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("config", [{}, {"max_msgs_per_subject": 2}, {"max_msgs": 4, "allow_direct": True}], ids=str)
def test_random_changes(make_server: MakeServer, monkeypatch: pytest.MonkeyPatch, version: str, config: dict) -> None:
    monkeypatch.setattr(pool, "_BUFFER", 50_000)
    server, draw = make_server(version=version), random.Random(f"{version}{config}")
    create_stream(server, "S", **config)

    def delete(place: int) -> None:
        if found := oracle.dump(server, "S"):
            ask(server, "STREAM.MSG.DELETE.S", {"seq": found[place % len(found)].seq, "no_erase": True})

    steps = [
        *[lambda: publish(server, f"S.{draw.randrange(3)}", b"a", b"b", headers={"Key": "value"})] * 6,
        lambda: publish(server, "S.large", *[bytes(30_000)] * 4),
        lambda: delete(-1),
        lambda: delete(draw.randrange(100)),
        lambda: ask(server, "STREAM.PURGE.S"),
        lambda: ask(server, "STREAM.PURGE.S", {"keep": 1}),
    ]
    with following(server) as intervals:
        for _interval in range(25):
            for step in draw.choices(steps, k=draw.randrange(4)):
                step()
            intervals.check()
        intervals.run(intervals.pool.close())
        assert intervals.pool._buffer.free == 50_000


def test_flow_control_of_a_reader_that_stays(make_server: MakeServer) -> None:
    server = make_server()
    create_stream(server, "S", max_msgs=8)
    with following(server) as intervals:
        for _interval in range(15):
            publish(server, "S.a", *[bytes(100_000)] * 4)
            intervals.check()


def test_a_restored_stream_with_the_same_sequences(make_server: MakeServer, tmp_path) -> None:
    """It keeps its creation time, and the reader of the old one has got as many messages."""
    server = make_server(version="2.12.15")
    create_stream(server, "S")
    publish(server, "S.a", b"1")
    rounds.backup_stream(server, tmp_path / "S", "S")
    with following(server) as intervals:
        publish(server, "S.a", b"2")
        intervals.check()
        publish(server, "S.a", b"3")
        rounds.delete_all(server)
        rounds.restore_stream(server, tmp_path / "S")
        publish(server, "S.a", b"x", b"y")
        with pytest.raises(ContinuityError):
            intervals.take()


@pytest.mark.parametrize("limit", [2, 12])
def test_few_subscriptions(make_server: MakeServer, limit: int) -> None:
    server, names = make_server(extra={"max_subscriptions": limit}), [f"S{number}" for number in range(14)]
    rounds.create_streams(server, names)
    with following(server) as intervals:
        for _interval in range(2):
            for name in names:
                publish(server, f"{name}.a", b"1")
            intervals.check()
        assert intervals.js.connection.losses == 0


def test_a_stream_that_becomes_a_queue(make_server: MakeServer) -> None:
    server = make_server()
    create_stream(server, "S")
    rounds.create_consumers(server, "S", ["worker"])
    with following(server) as intervals:
        publish(server, "S.a", b"1")
        intervals.check()
        ask(server, "STREAM.UPDATE.S", {**oracle.stream_info(server, "S")["config"], "retention": "interest"})
        publish(server, "S.a", b"2")
        intervals.check()
        assert not intervals.pool._parked
        assert len(rounds.take(server, "S", "worker", 2)) == 2
        rounds.wait_messages(server, "S", 0)


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
def test_new_leaders_and_a_lost_connection(make_cluster: MakeCluster, version: str) -> None:
    cluster = make_cluster(version=version, size=3)
    create_stream(cluster, "S", num_replicas=3)
    with following(cluster) as intervals:

        def restart() -> None:
            node = cluster.node(intervals.js.connection.info["server_name"])
            node.kill()
            node.start()

        for event in (list, lambda: ask(cluster, "STREAM.LEADER.STEPDOWN.S"), restart):
            event()
            cluster.settle()
            for _interval in range(2):
                publish(cluster, "S.a", b"1", b"2")
                intervals.check()
