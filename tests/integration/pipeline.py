# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Workers that carry jobs from stream to stream, and the judge of what a restore has left of their work."""

from __future__ import annotations

import asyncio
import contextlib
import json
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import nats.errors
from nats.aio.client import Client

from integration.rounds import ask, create_stream
from integration.traffic import Traffic
from servers import oracle, wait_for
from servers.server import Endpoint


class Stage(NamedTuple):
    """A worker. It reads the subject `reads` of `stream`, and writes the job's payload to the subject `writes`."""

    stream: str
    reads: str
    writes: str

    @property
    def consumer(self) -> str:
        """The name of its consumer."""
        return self.reads.replace(".", "_")


def stage(stream: str, target: str) -> Stage:
    """A worker between the jobs of two streams."""
    return Stage(stream, f"{stream}.job", f"{target}.job")


class Pipeline(Traffic):
    """Publishes jobs to the subjects `feeds`, and runs the workers. Each stores its result, and then acknowledges."""

    def __init__(self, endpoint: Endpoint, feeds: Sequence[str], stages: Sequence[Stage], pause: float = 0.001) -> None:
        super().__init__(endpoint, pause)
        self._feeds, self._stages = feeds, stages
        self._jobs = 0
        #: The last sequence that each stream has confirmed.
        self._stored: dict[str, int] = {}
        #: For each worker and each job's sequence: what was stored when its acknowledgement was first sent.
        self.done: dict[Stage, dict[int, dict[str, int]]] = {one: {} for one in stages}

    async def turn(self, client: Client) -> None:
        loops = [*(self._feed(client, one) for one in self._feeds), *(self._work(client, one) for one in self._stages)]
        await asyncio.gather(*loops)

    async def _store(self, client: Client, subject: str, payload: bytes) -> None:
        answer = json.loads((await client.request(subject, payload, timeout=10)).data)
        self._stored[answer["stream"]] = max(answer["seq"], self._stored.get(answer["stream"], 0))

    async def _feed(self, client: Client, subject: str) -> None:
        while not self._stop.is_set():
            self._jobs += 1
            await self._store(client, subject, b"%d" % self._jobs)
            await asyncio.sleep(self._pause)

    async def _work(self, client: Client, one: Stage) -> None:
        subscription = await oracle.bind(client, one.stream, one.consumer)
        while not self._stop.is_set():
            with contextlib.suppress(nats.errors.TimeoutError, asyncio.TimeoutError):
                # The last one first, so that there are acknowledgements above the floor.
                for message in reversed(await subscription.fetch(5, timeout=0.2)):
                    await self._store(client, one.writes, message.data)
                    self.done[one].setdefault(message.metadata.sequence.stream, dict(self._stored))
                    await message.ack()

    def wait(self, more: int = 20) -> None:
        """Wait until each worker has done some more."""
        until = {one: len(done) + more for one, done in self.done.items()}
        wait_for(lambda: all(len(self.done[one]) >= until[one] for one in until), 60, "the workers to go on", 0.02)

    def lost(self, endpoint: Endpoint) -> list[str]:
        """What a restored account lacks although it counts a later acknowledgement. This uses up its messages."""
        names = {*self._stored, *(one.stream for one in self._stages)}
        ends = {name: _end(endpoint, name) for name in sorted(names)}
        found = []
        for one, done in self.done.items():
            passed = _position(endpoint, one)
            coming = oracle.run(_coming(endpoint, one, ends[one.stream]))
            counted = [job for job in done if job <= max(ends[one.stream], passed) and job not in coming]
            assert counted, f"{one.stream} counts nothing as acknowledged, so this proves nothing"
            for name, end in ends.items():
                if jobs := [job for job in counted if done[job].get(name, 0) > end]:
                    found.append(f"{one.stream} counts {len(jobs)} jobs as done that came after the end of {name}")
        return found


def _position(endpoint: Endpoint, one: Stage) -> int:
    """In a cluster, the command line ends before the consumers have started."""
    subject = f"CONSUMER.INFO.{one.stream}.{one.consumer}"
    found = wait_for(lambda: oracle.request(endpoint, subject).get("delivered"), 30, f"consumer {one.consumer}")
    return int(found["stream_seq"])


def _end(endpoint: Endpoint, stream: str) -> int:
    """How far a restored stream goes. A V1 snapshot can have the last sequences without their messages."""
    info = oracle.stream_info(endpoint, stream)
    for origin in filter(None, [info["config"].get("mirror"), *info["config"].get("sources", ())]):
        # While it catches up, its consumer passes the end that was read, and looks as if it were ahead of the stream.
        last = _end(endpoint, origin["name"])
        wait_for(lambda last=last: oracle.stream_info(endpoint, stream)["state"]["last_seq"] >= last, 90, stream)
    if info["config"]["retention"] != "limits":
        return int(info["state"]["last_seq"])
    return max((one.seq for one in oracle.fetch(endpoint, stream)), default=0)


async def _coming(endpoint: Endpoint, one: Stage, end: int) -> set[int]:
    """The jobs that a worker gets. Those that wait for an acknowledgement come after a moment."""
    client = await oracle.connect(endpoint)
    try:
        subscription, found = await oracle.bind(client, one.stream, one.consumer), set[int]()
        for _turn in range(200):
            info = await subscription.consumer_info()
            if not info.num_pending and not info.num_ack_pending:
                return found
            if info.delivered and info.delivered.stream_seq > end:
                return found  # it is ahead of its stream
            with contextlib.suppress(nats.errors.TimeoutError, asyncio.TimeoutError):
                for message in await subscription.fetch(min(500, info.num_pending + info.num_ack_pending), timeout=0.2):
                    found.add(message.metadata.sequence.stream)
                    await message.ack()
        raise AssertionError(f"{one.stream} does not deliver all its jobs: {info}")
    finally:
        await client.close()


def create(endpoint: Endpoint, streams: Mapping[str, Mapping[str, Any]], stages: Sequence[Stage], **each: Any) -> None:
    """Create the streams with their configurations, and the consumers of the workers."""
    for name, config in streams.items():
        create_stream(endpoint, name, **{**each, **config})
    for one in stages:
        config = {"durable_name": one.consumer, "filter_subject": one.reads, "ack_policy": "explicit"}
        body = {"stream_name": one.stream, "config": {**config, "ack_wait": 1_000_000_000}}
        ask(endpoint, f"CONSUMER.DURABLE.CREATE.{one.stream}.{one.consumer}", body)
