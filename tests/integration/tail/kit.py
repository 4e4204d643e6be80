# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the tail of a stream behind a record of it, and joins both as a restore would."""

from __future__ import annotations

import contextlib
import hashlib
from collections.abc import AsyncIterator
from typing import Any

from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.model import Before, Head, Limits
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.read import read_tail
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.connect import connect
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message

from servers import oracle
from servers.server import Endpoint


@contextlib.asynccontextmanager
async def opened(endpoint: Endpoint, user: str = "app", **options: Any) -> AsyncIterator[JetStream]:
    """The collection's own client."""
    connection = await connect(make_options({**endpoint.connection(user), **options}))
    try:
        js = JetStream(connection)
        await js.start()
        yield js
    finally:
        await connection.close()


def record(endpoint: Endpoint, name: str, **options: Any) -> tuple[Before, list[oracle.Message]]:
    """What a backup of a quiet stream would know and hold, seen by the oracle."""
    info = oracle.stream_info(endpoint, name, **options)
    state = info["state"]
    gone = Ranges.of(state.pop("deleted", None) or [])
    return Before(info["created"], StreamState(state), gone), oracle.dump(endpoint, name, **options)


def seen(message: Message) -> oracle.Message:
    """A message of the reader as the oracle would say it."""
    data = message.payload or b""
    assert message.payload_size == len(data)
    digest = hashlib.sha256(data).hexdigest()
    return oracle.Message(message.sequence, message.time_ns, message.subject, message.header, len(data), digest)


def joined(base: list[oracle.Message], tail: list[Message], head: Head) -> list[oracle.Message]:
    """The stream at the head's moment, made of a backup and its tail."""
    sequences = [message.sequence for message in tail]
    assert sequences == sorted(set(sequences))
    assert not sequences or sequences[-1] <= head.last
    return [
        message
        for message in (*base, *map(seen, tail))
        if head.first <= message.seq <= head.last and message.seq not in head.gone
    ]


async def read(
    js: JetStream, name: str, before: Before, *, consumers: bool = True, limits: Limits | None = None, **more: Any
) -> tuple[Head, list[Message]]:
    """Read the tail of a stream."""
    tail: list[Message] = []
    info = await js.stream_info(name)
    head = await read_tail(js, info, before, tail.extend, consumers=consumers, limits=limits or Limits(), **more)
    return head, tail
