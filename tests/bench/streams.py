# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The streams that are backed up and restored."""

from __future__ import annotations

import asyncio
import json
import os
import random

import nats

from bench.measuring import MIB
from servers import Cluster, Server

SMALL_STREAMS = int(os.environ.get("BENCH_STREAMS", "400"))
SMALL_MESSAGES = 10


async def fill(endpoint: Server | Cluster, stream: str, size: int, every: int = 2) -> None:
    """A stream of about `size` bytes of messages. One of `every` is random, and the others are JSON."""
    client = await nats.connect(endpoint.urls, **endpoint.auth("app"))
    js = client.jetstream()
    await js.add_stream(name=stream, subjects=[f"{stream.lower()}.>"])
    rng = random.Random(7)
    noise = rng.randbytes(MIB)
    rows = [
        json.dumps({"id": i, "items": [{"sku": rng.randrange(10**6)} for _item in range(500)]}).encode()
        for i in range(64)
    ]
    sent = count = 0
    while sent < size:
        start = rng.randrange(0, MIB - 16384)
        body = noise[start : start + 16384] if count % every == 1 else rows[(count - count // every) % 64]
        await client.publish(f"{stream.lower()}.{count % 10}", body)
        sent, count = sent + len(body), count + 1
        if count % 200 == 0:
            await js.account_info()
    await client.flush()
    await client.close()


async def publish(js: nats.js.JetStreamContext, subject: str, body: bytes) -> None:
    """Publish; in a cluster a new stream's leader may not listen yet."""
    for _attempt in range(200):
        try:
            await js.publish(subject, body, timeout=20)
        except nats.js.errors.NoStreamResponseError:
            await asyncio.sleep(0.02)
        else:
            return
    raise RuntimeError(f"nobody takes {subject}")


async def fill_small(endpoint: Server | Cluster, replicas: int, size: int = 0) -> list[str]:
    """400 streams of 10 messages, every fourth with a consumer. `size`: of each stream in bytes, tiny without it."""
    client = await nats.connect(endpoint.urls, **endpoint.auth("app"))
    js = client.jetstream(timeout=20)
    names = [f"S{number:03}" for number in range(SMALL_STREAMS)]
    for number, name in enumerate(names):
        await js.add_stream(name=name, subjects=[f"{name.lower()}.>"], num_replicas=replicas)
        for count in range(SMALL_MESSAGES):
            await publish(
                js, f"{name.lower()}.{count}", b"message %d" % count + random.randbytes(size // SMALL_MESSAGES)
            )
        if number % 4 == 0:
            await js.add_consumer(name, durable_name="worker", ack_policy="explicit")
    await client.close()
    return names


async def change(endpoint: Server | Cluster) -> None:
    """Add a message to one of the small streams."""
    client = await nats.connect(endpoint.urls, **endpoint.auth("app"))
    await publish(client.jetstream(), "s000.new", b"one more")
    await client.close()
