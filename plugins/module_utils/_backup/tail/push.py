# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads messages with a direct push consumer, as mirrors do. On a limits stream it leaves no trace.

It must not read other streams. It deletes messages of a work queue. On an interest stream, acknowledged messages stay
until the server has deleted the consumer.
"""

from __future__ import annotations

import asyncio
import re
import time
import typing as t

from ..._archive.v2.walk import Message, subject_text
from ..._nats.api import JetStream
from ..._nats.errors import RequestTimeoutError
from ..._nats.model import Json, StreamInfo
from .inbox import Inbox
from .model import Head, TailError

_VISITED = re.compile(rb"Nats-Last-Consumer: *(\d+)\r\nNats-Last-Stream: *(\d+)")
_STALLED = re.compile(rb"Nats-Consumer-Stalled: *(\S+)")
_HEARTBEAT = 100_000_000
# The server deletes the consumer so many nanoseconds after nobody listens.
_INACTIVE = 10_000_000_000
# Seconds without a message or heartbeat after which the consumer is dead: its server, or its leadership, is gone.
_SILENT = 3.0
_CREATE = 2.5


class Taker(t.Protocol):
    """What a reader fills. L(intake.Intake) says more."""

    position: int

    @property
    def full(self) -> bool: ...
    def start(self) -> int: ...
    def take(self, message: Message) -> None: ...
    def absent(self, sequence: int) -> None: ...
    async def release(self) -> None: ...


class PushReader:
    """Reads one stream. Call L(close) in the end.

    C(stall): seconds without progress. C(bare): without headers and payloads.
    """

    def __init__(self, js: JetStream, info: StreamInfo, intake: Taker, stall: float, *, bare: bool = False) -> None:
        self._js, self._info, self._intake, self._stall, self._bare = js, info, intake, stall, bare
        self._inbox: Inbox | None = None
        self._count = 0
        self._broken = False
        self._flow = ""
        # Set, except while the connection waits until the sink has taken what came.
        self._room = asyncio.Event()
        self._draining = False

    async def reach(self, sequence: int, _head: Head | None = None) -> None:
        """Read until everything up to this sequence has come, or does not exist. The stream must have reached it.

        Raises TailError if nothing comes.
        """
        moved, position = time.monotonic(), self._intake.position
        while self._intake.position < sequence:
            await self._next(self._inbox or await self._begin(sequence))
            if self._intake.position > position:
                moved, position = time.monotonic(), self._intake.position
            elif time.monotonic() - moved > self._stall:
                reason = f"none of its new messages came for {self._stall:g} s after sequence {position}"
                raise TailError(self._info.name, f"{reason}.")
        await self._intake.release()

    async def more(self) -> None:
        """Nothing to do: messages come all the time."""

    async def _begin(self, sequence: int) -> Inbox:
        self._count, self._broken, self._flow = 0, False, ""
        inbox = self._inbox = Inbox(self._js.connection, self._take, "$js.fc.")
        await inbox.open()
        name = self._info.name
        request = {"stream_name": name, "config": self._config(inbox.subject)}
        try:
            answer = await self._js.call(f"CONSUMER.CREATE.{name}", request, timeout=_CREATE, what=f"tail of {name}")
        except RequestTimeoutError:
            self._broken = True  # the stream has no leader
            return inbox
        if not answer.get("num_pending") and not (answer.get("delivered") or {}).get("consumer_seq"):
            self._intake.absent(sequence)
        return inbox

    def _config(self, inbox: str) -> Json:
        limits = self._info.config.get("consumer_limits") or {}
        return {
            "deliver_subject": inbox,
            "deliver_policy": "by_start_sequence",
            "opt_start_seq": self._intake.start(),
            "ack_policy": "none",
            # Otherwise the server fills in the stream's limit, and then refuses it for this policy.
            "max_ack_pending": -1,
            "max_deliver": 1,
            "flow_control": True,
            "idle_heartbeat": _HEARTBEAT,
            "inactive_threshold": min(limits.get("inactive_threshold") or _INACTIVE, _INACTIVE),
            "mem_storage": True,
            "headers_only": self._bare,
            "direct": True,
        }

    async def _next(self, inbox: Inbox) -> None:
        """Wait for something, and pass it on."""
        self._draining = True
        try:
            if not self._broken and not await inbox.wait(_SILENT):
                self._broken = True
            await self._intake.release()
        finally:
            self._draining = False
            self._room.set()
        if self._broken:
            await self.close()
        elif self._flow:
            flow, self._flow = self._flow, ""
            await self._js.connection.publish(flow)

    async def close(self) -> None:
        """Stop listening. The server then deletes the consumer."""
        inbox, self._inbox = self._inbox, None
        if inbox is not None:
            await inbox.close()

    def _take(self, subject: bytes, reply: bytes, header: bytes, payload: bytes) -> t.Awaitable[t.Any] | None:
        if self._broken:
            return None
        if not reply.startswith(b"$JS.ACK."):
            self._control(reply, header)
            return None
        # $JS.ACK[.<domain>.<account>].<stream>.<consumer>.<deliveries>.<sequence>.<count>.<time>.<pending>[.<token>]
        words = reply.split(b".")
        at = 5 if len(words) == 9 else 7
        self._count += 1
        was_full = self._intake.full
        if int(words[at + 1]) != self._count or was_full:
            self._broken = True
            return None
        self._intake.take(
            Message(int(words[at]), int(words[at + 2]), subject_text(subject), header, len(payload), payload)
        )
        if self._draining and self._intake.full:
            self._room.clear()
            return self._room.wait()
        return None

    def _control(self, reply: bytes, header: bytes) -> None:
        """A heartbeat, or a request for an answer. Without the answer the server stops after some megabytes."""
        stalled = _STALLED.search(header)
        self._flow = (reply or (stalled[1] if stalled else b"")).decode() or self._flow
        visited = _VISITED.search(header)
        if visited and int(visited[1]) != self._count:
            self._broken = True  # messages were lost on the way
        elif visited:
            self._intake.absent(int(visited[2]))
