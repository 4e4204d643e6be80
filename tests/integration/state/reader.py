# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A plain client that makes streams, publishes, and reads from consumers. Nothing here uses the collection's code."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Collection
from typing import Any

import nats.errors

from servers import oracle, wait_for
from servers.server import Endpoint


class Reader:
    """One connection of a plain client. Use as an async context manager."""

    def __init__(self, endpoint: Endpoint, user: str = "app") -> None:
        self._endpoint, self._user = endpoint, user

    async def __aenter__(self) -> Reader:
        self.client = await oracle.connect(self._endpoint, self._user)
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        await self.client.close()

    async def request(self, subject: str, body: Any = None) -> dict[str, Any]:
        """Send one API request and return the answer, errors included."""
        payload = b"" if body is None else json.dumps(body).encode()
        answer = await self.client.request(f"$JS.API.{subject}", payload, timeout=10)
        found: dict[str, Any] = json.loads(answer.data)
        return found

    async def ask(self, subject: str, body: Any = None) -> dict[str, Any]:
        """Send one API request that must succeed."""
        answer = await self.request(subject, body)
        assert "error" not in answer, (subject, answer["error"])
        return answer

    async def stream(self, name: str, **config: Any) -> None:
        """Create a stream anew that takes `<name>.>`."""
        await self.request(f"STREAM.DELETE.{name}")
        await self.ask(f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"], **config})

    async def consumer(self, stream: str, name: str, **config: Any) -> dict[str, Any]:
        """Create a durable consumer."""
        body = {"stream_name": stream, "config": {"durable_name": name, "ack_policy": "explicit", **config}}
        return await self.ask(f"CONSUMER.CREATE.{stream}.{name}", {**body, "action": "create"})

    async def publish(self, subject: str, count: int) -> None:
        """Store so many messages."""
        for number in range(count):
            await oracle.store(self.client, subject, str(number).encode())

    async def info(self, stream: str, name: str) -> dict[str, Any]:
        """CONSUMER.INFO."""
        return await self.ask(f"CONSUMER.INFO.{stream}.{name}")

    async def take(self, stream: str, name: str, count: int, *, leave: Collection[int] = ()) -> list[int]:
        """Fetch up to `count` messages, acknowledge all but `leave`, and return their sequences."""
        found = await self._fetch(stream, name, count, leave)
        if len(found) < count:
            await asyncio.sleep(0.05)  # a consumer notices a new message a moment after its publisher
            found += await self._fetch(stream, name, count - len(found), leave)
        return found

    async def _fetch(self, stream: str, name: str, count: int, leave: Collection[int]) -> list[int]:
        inbox = await self.client.subscribe(self.client.new_inbox())
        request = json.dumps({"batch": count, "no_wait": True}).encode()
        await self.client.publish(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{name}", request, reply=inbox.subject)
        found: list[int] = []
        try:
            while len(found) < count:
                message = await inbox.next_msg(timeout=2)
                if not message.reply:
                    break  # a status: there are no more
                found.append(sequence_of(message.reply))
                if found[-1] not in leave:
                    await self.client.publish(message.reply, b"+ACK")
        except (nats.errors.TimeoutError, asyncio.TimeoutError):
            pass
        await inbox.unsubscribe()
        await self.client.flush()
        return found


def sequence_of(reply: str) -> int:
    """The stream's sequence in the reply subject of a delivered message."""
    tokens = reply.split(".")
    return int(tokens[7 if len(tokens) > 10 else 5])


class Load:
    """Publishes without a pause, and reads on from a consumer whatever happens to it. Use as an async context manager.

    `stored` and `seen` have the sequences that the stream confirmed, and that the consumer delivered.
    """

    BATCH = 20

    def __init__(self, endpoint: Endpoint, stream: str, consumer: str) -> None:
        self._publisher, self._taker = Reader(endpoint), Reader(endpoint)
        self._stream, self._consumer = stream, consumer
        self.stored: list[int] = []
        self.seen: list[int] = []
        self._tasks: list[asyncio.Task[None]] = []
        self._publishing = True

    async def __aenter__(self) -> Load:
        await self._publisher.__aenter__()
        await self._taker.__aenter__()
        self._tasks = [asyncio.create_task(self._publish()), asyncio.create_task(self._take())]
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        """Stop the publisher, and wait until the consumer has nothing more."""
        self._publishing = False
        try:
            await asyncio.wait_for(asyncio.gather(*self._tasks), 60)
        finally:
            await self._publisher.__aexit__()
            await self._taker.__aexit__()

    async def wait(self, more: int) -> None:
        """Wait until that many more messages are stored."""
        wanted = len(self.stored) + more
        await asyncio.to_thread(wait_for, lambda: len(self.stored) >= wanted, 60, "the publisher to go on", 0.01)

    async def _publish(self) -> None:
        while self._publishing:
            answer = await self._publisher.client.request(f"{self._stream}.a", b"x", timeout=10)
            self.stored.append(json.loads(answer.data)["seq"])
            await asyncio.sleep(0.001)

    async def _take(self) -> None:
        while True:
            ended = not self._publishing and self._tasks[0].done()
            try:
                found = await self._taker.take(self._stream, self._consumer, self.BATCH)
            except nats.errors.Error:
                continue
            self.seen += found
            if ended and not found:
                return
