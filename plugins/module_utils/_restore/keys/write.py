# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes one key with its expected revision, and finds out what happened if the answer is a refusal or is lost."""

from __future__ import annotations

import contextlib
import typing as t

from ..._base.changes import tracker
from ..._base.shapes import count, record
from ..._base.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, ConnectionLostError, NoRespondersError, RequestTimeoutError
from ..._nats.kv import EXPECTED, IN_FLIGHT, WRONG_REVISION, prefix_of, write_subject
from ..._nats.model import StreamInfo
from ..._nats.shapes import read_answer
from ..._repository.errors import RestoreError
from ..._snapshot.removal import Rules, is_marker
from .plan import Status
from .revisions import Key, has_wildcard
from .value import Value

# What deletes a key, and keeps its history.
_DELETION = Value(((b"KV-Operation", b"DEL"),), b"")
MEANWHILE = "another client wrote the key during this run"
_STORED = record({"seq": count})
# Seconds for which a write is sent again: a bucket without a leader elects one sooner.
_PATIENCE = 30.0
_PAUSE = 0.25
# Refusals that pass: the cluster has no leader, or the bucket has too many writes in its queue.
_BUSY = (10008, 10167)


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


class Write(t.NamedTuple):
    """`value`: what the key gets; None deletes it."""

    key: Key
    value: Value | None

    def sent(self, revision: int) -> Value:
        """The message. The server stores it only if the key is at this revision."""
        value, then = self.value or _DELETION, self.key.then
        if then and then.after_backup:
            value = value.dated(then.time_ns)
        return Value((*value.headers, (EXPECTED.encode(), b"%d" % revision)), value.data)


class Writer:
    """Writes keys of one bucket. `changed`: a write was stored, or may have been."""

    def __init__(self, js: JetStream, bucket: str, info: StreamInfo) -> None:
        self._js, self._bucket, self._info = js, bucket, info
        self._ttl = Rules.of(info.config).ttl
        self._prefix = write_subject(js, bucket)
        self.changed = False

    def obstacle(self, write: Write) -> str:
        """Why this cannot be written; empty if it can."""
        name, value = write.key.name, write.sent(write.key.revision)
        if not value.sendable or not name.isprintable() or " " in name or has_wildcard(name):
            return "the key name or headers contain characters that clients cannot send"
        need = len(value.block) + len(value.data)
        limits = (
            (int(self._info.config.get("max_msg_size") or 0), "the bucket's max_value_size"),
            (self._js.connection.max_payload, "the server's max_payload"),
        )
        for most, limit in limits:
            if 0 < most < need:
                return f"the value and headers total {need:,} bytes, but {limit} is {most:,}"
        return ""

    async def write(self, write: Write) -> Written:
        """Store a value or a deletion. The expected revision keeps the server from storing it twice.

        Raises NatsError if the bucket cannot be reached, or the user may not write.
        """
        key, deadline = write.key, Deadline(_PATIENCE)
        done = Status.RESTORED if write.value else Status.DELETED
        expected, unanswered = key.revision, False
        while True:
            try:
                answer = await self._send(key.name, write.sent(expected))
                if isinstance(answer, int):
                    return Written(done, answer)
                revision, digest = await self._newest(key.name)
            except (ConnectionLostError, RequestTimeoutError, NoRespondersError, ApiError) as exc:
                if isinstance(exc, (ConnectionLostError, RequestTimeoutError)):
                    unanswered = self.changed = True
                    tracker.record()
                if self._js.connection.gone:
                    raise
                with contextlib.suppress(ConnectionLostError, RequestTimeoutError, ApiError):
                    await require_same(self._js, self._bucket, self._info)
            else:
                if digest == (write.value.digest if write.value else b""):
                    return Written(done if unanswered else Status.UNCHANGED, revision)
                if revision and revision != expected:
                    return Written(Status.CONFLICT, revision, MEANWHILE)
                if not revision and key.now and key.now.digest:
                    return Written(Status.CONFLICT, reason="the key expired or was purged during this run")
                if answer.err_code not in (WRONG_REVISION, IN_FLIGHT, *_BUSY):
                    reason = f"the server rejected the write: {answer.description} ({answer.err_code})"
                    return Written(Status.FAILED, reason=reason)
                expected = revision  # a marker that has gone changes nothing for its key
            if not await deadline.pause(_PAUSE):
                raise RequestTimeoutError(
                    f"Timed out after {_PATIENCE:g} s writing key {key.name} to bucket {self._bucket}. Check that the "
                    f"bucket has a leader and is reachable on {self._prefix}.>, then run again."
                )

    async def _send(self, name: str, value: Value) -> int | ApiError:
        """The new revision, or the refusal."""
        await self._js.resume()
        subject = f"{self._prefix}.{name}"
        answer = await self._js.connection.request(subject, value.data, headers=_Headers(value), accept=_from_server)
        try:
            revision = int(read_answer(answer.data, f"key {name}", subject, _STORED)["seq"])
        except ApiError as exc:
            return exc
        self.changed = True
        tracker.record()
        return revision

    async def _newest(self, name: str) -> tuple[int, bytes]:
        """The revision of a key and the digest of its value, from the leader."""
        found = await self._js.message(self._info.name, last_of=f"{prefix_of(self._bucket)}.{name}")
        if found is None or is_marker(found.headers):
            return found.sequence if found else 0, b""
        return found.sequence, Value.of(found.headers, found.data, ttl=self._ttl).digest


def _from_server(message: t.Any) -> bool:
    """An application that listens to the bucket's subjects may answer too."""
    return bool(b'"stream"' in message.data or b'"error"' in message.data or (message.headers and not message.data))


async def require_same(js: JetStream, bucket: str, info: StreamInfo) -> StreamInfo:
    """Return the bucket's stream as it is now. In another one, revisions mean something else. Raises RestoreError."""
    now = await js.find_stream(info.name)
    if now is None or not now.is_same(info):
        raise RestoreError(f"Bucket {bucket} was deleted or recreated during this run. Run again.", error="stream_busy")
    return now
