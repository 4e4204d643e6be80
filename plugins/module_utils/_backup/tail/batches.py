# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads messages with DIRECT.GET, many with one request. It leaves no trace on any stream.

- Every replica answers, also one that is behind its leader. Mirrors answer too: their answers are not taken.
- The server adds headers of its own behind the stored ones. They are cut off. After that, an empty header block looks
  like none.
"""

from __future__ import annotations

import json
import re

from ..._archive.v2.walk import Message, subject_text
from ..._files.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError
from ..._nats.model import StreamInfo
from ..._text.times import parse_ns
from .inbox import Inbox
from .model import Head
from .push import Taker

_BATCH = 5000
_BYTES = 4 << 20
_SILENT = 2.5
# Seconds to wait for a replica that is behind its leader.
_BEHIND = 0.1
_OWN = b"\r\nNats-Stream: "
_ADDED = re.compile(
    rb"\r\nNats-Stream: (.*)\r\nNats-Subject: (.*)\r\nNats-Sequence: (\d+)\r\nNats-Time-Stamp: (\S+)"
    rb"\r\nNats-Num-Pending: \d+\r\nNats-Last-Sequence: (\d+)\r\n\r\n"
)
_END = re.compile(rb"NATS/1\.0 204 EOB\r\nNats-Num-Pending: (\d+)\r\nNats-Last-Sequence: (\d+)")
_NONE = b"NATS/1.0 404"


class UnusableError(Exception):
    """DIRECT.GET does not work here. Another way may."""


class BatchReader:
    """Reads one stream. Call L(close) in the end. Each method raises UnusableError."""

    def __init__(self, js: JetStream, info: StreamInfo, intake: Taker) -> None:
        self._subject = f"{js.prefix}.DIRECT.GET.{info.name}"
        self._connection, self._stream, self._intake = js.connection, info.name.encode(), intake
        self._patience = _BEHIND if int(info.config.get("num_replicas") or 1) > 1 else 0.0
        self._inbox = Inbox(js.connection, self._take, self._subject.lower())
        self._open = False
        self._last = 0
        self._ended = self._unusable = False

    async def reach(self, sequence: int, head: Head | None = None) -> None:
        """Read up to this sequence. C(head): a moment at which its message lived.

        If it does not come for a short time, it was deleted meanwhile, or the replica is far behind.
        """
        deadline = Deadline(self._patience if head is not None else 0.0)
        while self._intake.position < sequence:
            position = self._intake.position
            await self.more()
            if self._intake.position == position and not await deadline.pause(0.01):
                break
        await self._intake.release()

    async def more(self) -> None:
        """Read one batch."""
        if not self._open:
            await self._inbox.open()
            self._open = True
        self._last, self._ended = 0, False
        request = {"seq": self._intake.start(), "batch": _BATCH, "max_bytes": _BYTES}
        try:
            await self._connection.publish(self._subject, json.dumps(request).encode(), reply=self._inbox.subject)
            while not self._ended:
                if not await self._inbox.wait(_SILENT) or self._unusable:
                    raise UnusableError
        except PermissionDeniedError:
            raise UnusableError from None
        await self._intake.release()

    async def close(self) -> None:
        """Stop listening."""
        await self._inbox.close()

    def _take(self, _subject: bytes, _reply: bytes, header: bytes, payload: bytes) -> None:
        at = header.rfind(_OWN)
        added = _ADDED.match(header, at) if at > 0 else None
        if added is None:
            end = _END.match(header)
            self._ended = header.startswith(_NONE) or (end is not None and int(end[2]) == self._last)
            self._unusable = not self._ended
            return
        stream, subject, sequence, moment, last = added.groups()
        if stream != self._stream or int(last) != self._last:
            self._unusable = True
        if self._unusable:
            return
        self._last = int(sequence)
        stored = header[: at + 2] + b"\r\n" if at > len(b"NATS/1.0") else b""
        time_ns = parse_ns(moment.decode())
        self._intake.take(Message(self._last, time_ns, subject_text(subject), stored, len(payload), payload))
