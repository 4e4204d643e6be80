# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes one key with its expected revision, and finds out what happened if the answer is a refusal or is lost."""

from __future__ import annotations

import contextlib
import typing as t

from ..._base.shapes import count, record
from ..._base.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, ConnectionLostError, NoRespondersError, RequestTimeoutError
from ..._nats.kv import EXPECTED, IN_FLIGHT, WRONG_REVISION, prefix_of, write_subject
from ..._nats.model import StreamInfo
from ..._nats.shapes import read_answer
from ..._repository.errors import RestoreError
from ..._snapshot.removal import Rules
from .plan import Status
from .revisions import Key
from .value import Value, is_marker

#: What deletes a key, and keeps its history.
DELETION = Value(((b"KV-Operation", b"DEL"),), b"")
_STORED = record({"seq": count})
# Seconds for which a write is sent again: a bucket without a leader elects one sooner.
_PATIENCE = 30.0
_PAUSE = 0.1
_NO_LEADER = 10008


class Written(t.NamedTuple):
    """`revision`: the key's revision afterwards, if it is known. `reason`: of a conflict or a failure."""

    status: Status
    revision: int = 0
    reason: str = ""


class _Headers(dict[str, str]):
    """A header can have several values. nats-py takes a dictionary, and only asks for its items."""

    def __init__(self, value: Value) -> None:
        self._pairs = [(name.decode(), text.decode()) for name, text in value.headers]
        super().__init__(self._pairs)

    def items(self) -> t.Any:
        return self._pairs


def expecting(value: Value, revision: int) -> Value:
    """The value as it is sent: the server stores it only if the key is at this revision."""
    return Value((*value.headers, (EXPECTED.encode(), b"%d" % revision)), value.data)


class Writer:
    """Writes keys of one bucket. `changed`: a write was stored, or may have been."""

    def __init__(self, js: JetStream, bucket: str, info: StreamInfo) -> None:
        self._js, self._bucket, self._info = js, bucket, info
        self._ttl = Rules.of(info.config).ttl
        self._prefix = write_subject(js, bucket)
        self.changed = False

    def obstacle(self, key: Key, value: Value) -> str:
        """Why this value cannot be written; empty if it can."""
        if not value.sendable or not key.name.isprintable() or " " in key.name:
            return "its name or its headers have characters that nats-py cannot send"
        need = len(expecting(value, key.now.sequence if key.now else 0).block) + len(value.data)
        limits = (
            (int(self._info.config.get("max_msg_size") or 0), "the bucket's max_value_size"),
            (self._js.connection.max_payload, "the server's max_payload"),
        )
        for most, name in limits:
            if 0 < most < need:
                return f"with its headers it has {need:,} bytes, and {name} is {most:,}. Raise that"
        return ""

    async def write(self, key: Key, value: Value) -> Written:
        """Store the value, or DELETION. The expected revision keeps the server from storing it twice.

        Raises NatsError if the bucket cannot be reached, or the user may not write.
        """
        done = Status.DELETED if value is DELETION else Status.RESTORED
        expected = key.now.sequence if key.now else 0
        deadline, unanswered = Deadline(_PATIENCE), False
        while True:
            try:
                return Written(done, await self._send(key.name, expecting(value, expected)))
            except (ConnectionLostError, RequestTimeoutError, NoRespondersError) as exc:
                if not isinstance(exc, NoRespondersError):
                    unanswered = self.changed = True
                if self._js.connection.gone:
                    raise
                await self._require_same()
            except ApiError as exc:
                if exc.err_code not in (WRONG_REVISION, IN_FLIGHT, _NO_LEADER):
                    return Written(Status.FAILED, reason=f"the server refused it: {exc.description} ({exc.err_code})")
                revision, digest = await self._newest(key.name)
                if digest == (b"" if value is DELETION else value.digest):
                    return Written(done if unanswered else Status.UNCHANGED, revision)
                if revision and revision != expected:
                    return Written(Status.CONFLICT, revision, "somebody wrote it meanwhile")
                if not revision and key.now and key.now.digest:
                    return Written(Status.CONFLICT, reason="it expired or was purged meanwhile")
                expected = revision  # a marker that has gone changes nothing for its key
            if not await deadline.pause(_PAUSE):
                raise RequestTimeoutError(
                    f"bucket {self._bucket} took no write of the key {key.name} for {_PATIENCE:g} s. Check that it has"
                    f" a leader, and that {self._prefix}.> reaches it. Then run again."
                )

    async def _send(self, name: str, value: Value) -> int:
        await self._js.resume()
        subject = f"{self._prefix}.{name}"
        answer = await self._js.connection.request(subject, value.data, headers=_Headers(value), accept=_from_server)
        revision = int(read_answer(answer.data, f"key {name}", subject, _STORED)["seq"])
        self.changed = True
        return revision

    async def _newest(self, name: str) -> tuple[int, bytes]:
        """The revision of a key and the digest of its value, from the leader."""
        found = await self._js.message(self._info.name, last_of=f"{prefix_of(self._bucket)}.{name}")
        if found is None or is_marker(found.headers):
            return found.sequence if found else 0, b""
        return found.sequence, Value.of(found.headers, found.data, ttl=self._ttl).digest

    async def _require_same(self) -> None:
        with contextlib.suppress(ConnectionLostError, RequestTimeoutError, ApiError):
            await require_same(self._js, self._bucket, self._info)


def _from_server(message: t.Any) -> bool:
    """An application that listens to the bucket's subjects may answer too."""
    return bool(b'"stream"' in message.data or b'"error"' in message.data or (message.headers and not message.data))


async def require_same(js: JetStream, bucket: str, info: StreamInfo) -> StreamInfo:
    """Return the bucket's stream as it is now. In another one, revisions mean something else. Raises RestoreError."""
    now = await js.find_stream(info.name)
    if now is None or not now.is_same(info):
        raise RestoreError(
            f"bucket {bucket} was deleted or created again during this run. Run again.", error="stream_busy"
        )
    return now
