# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read every message of a stream in order, exactly as it is stored, with limited memory."""

from __future__ import annotations

import base64
import io
import json
import operator
import re
import secrets
import socket
import typing as t

from .._base.text import count
from .._base.times import parse_ns
from .._nats.deliveries import Split, ack_numbers
from .._nats.errors import ApiError, AuthenticationError, ConnectionLostError, NatsError, RequestTimeoutError, api_error
from .._nats.model import Json, StreamState
from .._nats.subjects import require_sendable
from .._snapshot.v2.encode import Columns

_VISITED = re.compile(rb"Nats-Last-Stream: *(\d+)")
_STALLED = re.compile(rb"Nats-Consumer-Stalled: *(\S+)")
_WINDOW = 256
_BYTES = 8 * 1024 * 1024
_NOT_FOUND = 10037
_HEARTBEAT = 500_000_000
# Heartbeats and the like in a row without a message.
_MOST_IDLE = 120
_READ, _LEAST_SPLIT = 256 << 10, 32 << 10
_END = b"\r\n"


class Stored(t.NamedTuple):
    """A message of a stream. time_ns: nanoseconds since 1970. header: the raw block, empty if none."""

    sequence: int
    time_ns: int
    subject: bytes
    header: bytes
    payload: bytes


class Readback:
    """Reads streams of one account over one connection, one at a time."""

    def __init__(self, wire: Wire) -> None:
        self._wire = wire
        self._inbox = f"_INBOX.{secrets.token_hex(8)}"
        self._answers = self._inbox + ".answer"
        self._early: list[Frame] = []
        wire.subscribe(self._answers + ".*")

    def batches(self, config: Json, state: StreamState) -> t.Iterator[Columns]:
        """Return every message of the stream with that configuration and state, by rising sequence.

        It uses a new consumer if that is allowed and changes nothing. Otherwise it asks for each sequence. Raises
        ApiError, RequestTimeoutError and ConnectionLostError.
        """
        stream = str(config["name"])
        if not state.messages:
            return
        if config.get("retention", "limits") == "limits":
            inbox, name = f"{self._inbox}.{secrets.token_hex(4)}", f"natsops_{secrets.token_hex(6)}"
            number = self._wire.subscribe(inbox)
            try:
                created = self._ask(f"CONSUMER.CREATE.{stream}.{name}", _consumer(stream, name, inbox))
            except ApiError:
                self._wire.unsubscribe(number)
            else:
                if created.get("num_pending"):
                    yield from self._delivered(inbox, state.last_seq)
                self._ask(f"CONSUMER.DELETE.{stream}.{name}", {})
                self._wire.unsubscribe(number)
                self._early.clear()
                return
        yield from self._fetched(stream, state)

    def _ask(self, subject: str, request: Json) -> Json:
        token = secrets.token_hex(4)
        reply = f"{self._answers}.{token}"
        self._wire.publish((f"$JS.API.{subject}", reply, json.dumps(request).encode()))
        while True:
            frame = self._wire.receive()
            if frame.subject == reply.encode():
                return _answer(frame, subject)
            # The first messages can arrive before the answer to the creation of the consumer.
            self._early.append(frame)

    def _delivered(self, inbox: str, end: int) -> t.Iterator[Columns]:
        """Return messages up to the sequence `end`. Messages that the server cannot read are skipped."""
        receive, last, idle, pending = self._wire.receive, 0, 0, 1
        own = inbox.encode()
        early, self._early = self._early[::-1], []
        while pending and last < end:
            run = None if early else self._wire.deliveries()
            if run is None:
                frame = early.pop() if early else receive()
                if not frame.reply.startswith(b"$JS.ACK."):
                    if frame.subject == own:
                        idle += 1
                        self._flow(frame)
                        visited = _VISITED.search(frame.header)
                        if visited and int(visited[1]) >= end:
                            return
                    if idle > _MOST_IDLE:
                        left = count(pending, "message")
                        raise RequestTimeoutError(
                            f"Timed out reading the restored stream, with {left} still undelivered."
                        )
                    continue
                run = tuple([field] for field in frame)
            subjects, replies, headers, payloads = run
            sequences, _counts, times, pending = ack_numbers(replies)
            if not all(map(operator.lt, (last, *sequences), sequences)):
                raise ConnectionLostError(f"The consumer delivered messages out of order, after message {last}.")
            last, idle = sequences[-1], 0
            yield Columns(sequences, times, subjects, headers, payloads)

    def _flow(self, frame: Frame) -> None:
        """Answer flow control. Without an answer, the server stops after one window."""
        stalled = _STALLED.search(frame.header)
        answer_to = frame.reply or (stalled[1] if stalled else b"")
        if answer_to:
            self._wire.publish((answer_to.decode(), "", b""))

    def _fetched(self, stream: str, state: StreamState) -> t.Iterator[Columns]:
        """Ask for each sequence, with many requests at once. Over a gap, ask for the next message."""
        count, last = state.messages, state.last_seq
        sequence = max(1, state.first_seq)
        window = max(1, min(_WINDOW, _BYTES // (state.bytes // count + 1)))
        while sequence <= last:
            wanted = range(sequence, min(sequence + window, last + 1))
            found = [one for one in self._get(stream, [{"seq": each} for each in wanted]) if one is not None]
            sequence = wanted.stop
            if found:
                yield Columns(*zip(*found))
            elif sequence <= last:
                (following,) = self._get(stream, [{"seq": sequence, "next_by_subj": ">"}])
                if following is None:
                    return
                sequence = following.sequence

    def _get(self, stream: str, requests: list[Json]) -> t.Iterator[Stored | None]:
        """Return these messages in order, `None` for missing ones."""
        subject = f"STREAM.MSG.GET.{stream}"
        replies = [f"{self._answers}.{secrets.token_hex(4)}" for _request in requests]
        self._wire.publish(
            *((f"$JS.API.{subject}", reply, json.dumps(each).encode()) for reply, each in zip(replies, requests))
        )
        came: dict[str, Frame] = {}
        for reply in replies:
            while reply not in came:
                frame = self._wire.receive()
                came[frame.subject.decode(errors="replace")] = frame
            try:
                raw = _answer(came.pop(reply), subject)["message"]
            except ApiError as exc:
                if exc.err_code != _NOT_FOUND:
                    raise
                yield None
                continue
            header, payload = (base64.b64decode(raw.get(key) or "") for key in ("hdrs", "data"))
            subject_bytes = str(raw["subject"]).encode(errors="surrogateescape")
            yield Stored(int(raw["seq"]), parse_ns(raw["time"]), subject_bytes, header, payload)


def _answer(frame: Frame, what: str) -> Json:
    if not frame.payload:
        raise ConnectionLostError(f"No responders for {what}.")
    answer: Json = json.loads(frame.payload)
    if answer.get("error"):
        raise api_error(what, answer["error"])
    return answer


def _consumer(stream: str, name: str, inbox: str) -> Json:
    config = {
        "name": name,
        "deliver_subject": inbox,
        "deliver_policy": "all",
        "ack_policy": "none",
        # Otherwise the server fills in the stream's limit, and then refuses it for this policy.
        "max_ack_pending": -1,
        "max_deliver": 1,
        "replay_policy": "instant",
        "flow_control": True,
        "idle_heartbeat": _HEARTBEAT,
        "mem_storage": True,
        "num_replicas": 1,
    }
    return {"stream_name": stream, "config": config}


# ------------------------------------------------------------
# A simple blocking connection to a nats-server on loopback. It reads large amounts of messages as raw bytes.


class Frame(t.NamedTuple):
    """A received message. header: the raw block, or empty."""

    subject: bytes
    reply: bytes
    header: bytes
    payload: bytes


class _Incoming(io.RawIOBase):
    """The bytes from a socket. They have no end: a closed connection is an error."""

    def __init__(self, link: socket.socket, moved: t.Callable[[int], None] | None) -> None:
        self._socket = link
        self._moved = moved

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: t.Any) -> int:
        try:
            size = self._socket.recv_into(buffer)
        except socket.timeout:
            raise RequestTimeoutError(
                f"The temporary nats-server sent no data for {self._socket.gettimeout():g} s."
            ) from None
        except OSError as exc:
            raise ConnectionLostError(f"Lost the connection to the temporary nats-server: {exc}.") from exc
        if not size:
            raise ConnectionLostError("The temporary nats-server closed the connection.")
        if self._moved is not None:
            self._moved(size)
        return size


class Wire:
    """A connection for one thread.

    timeout: seconds without a byte after which waiting ends with an error. moved: called with the size of what came.
    """

    def __init__(
        self, port: int, user: str, password: str, timeout: float = 30.0, moved: t.Callable[[int], None] | None = None
    ) -> None:
        self._subscriptions, self._split_size = 0, _LEAST_SPLIT
        try:
            self._socket = socket.create_connection(("127.0.0.1", port), timeout)
        except OSError as exc:
            raise ConnectionLostError(f"Cannot connect to the temporary nats-server on port {port}: {exc}.") from exc
        self._reader = io.BufferedReader(_Incoming(self._socket, moved), _READ)
        try:
            self._log_in(user, password)
        except BaseException:
            self.close()
            raise

    def _log_in(self, user: str, password: str) -> None:
        if not self._line().startswith(b"INFO "):
            raise NatsError("The process listening on the temporary server's port is not a nats-server.")
        options = {"user": user, "pass": password, "headers": True, "no_responders": True, "verbose": False}
        self._send(b"CONNECT " + json.dumps({**options, "lang": "python", "version": "1", "protocol": 1}).encode())
        self._send(b"PING")
        line = self._line()
        if line != b"PONG":
            raise AuthenticationError(f"The temporary nats-server refused the connection: {line[:80]!r}.")

    def close(self) -> None:
        """Close the connection."""
        self._socket.close()

    def subscribe(self, subject: str) -> int:
        """Subscribe to a subject, and return the number for `unsubscribe`."""
        require_sendable(subject)
        self._subscriptions += 1
        self._send(b"SUB %b %d" % (subject.encode(), self._subscriptions))
        return self._subscriptions

    def unsubscribe(self, number: int) -> None:
        """End a subscription. Messages that are already sent still arrive."""
        self._send(b"UNSUB %d" % number)

    def publish(self, *messages: tuple[str, str, bytes]) -> None:
        """Send messages, each a subject, a reply subject (may be empty) and the content."""
        parts = []
        for subject, reply, payload in messages:
            require_sendable(subject, reply)
            words = " ".join(word for word in ("PUB", subject, reply, str(len(payload))) if word)
            parts.append(words.encode() + _END + payload)
        self._send(*parts)

    def receive(self) -> Frame:
        """Return the next message of any subscription. Raises RequestTimeoutError and ConnectionLostError."""
        while True:
            line = self._line()
            if line.startswith((b"MSG ", b"HMSG ")):
                return self._frame(line.split(b" "))
            if line == b"PING":
                self._send(b"PONG")
            elif line.startswith(b"-ERR"):
                raise NatsError(f"The temporary nats-server returned an error: {line[5:85].decode(errors='replace')}.")

    def deliveries(self) -> tuple[list[bytes], ...] | None:
        """Take the next run of deliveries from the buffer, as a list for each field of `Frame`; None without one."""
        split = Split(_END + self._reader.peek()[: self._split_size])
        sid, run = next(split.runs(), (None, slice(0)))
        size = 0 if split.before or sid is None else split.size(run)
        # What follows a run is split in vain.
        self._split_size = max(2 * size, _LEAST_SPLIT)
        return split.columns(run) if self._reader.read(size) else None

    def _frame(self, words: list[bytes]) -> Frame:
        head = 0
        if words[0] == b"HMSG":
            head = int(words.pop(-2))
        size = int(words[-1])
        reply = words[3] if len(words) > 4 else b""
        read = self._reader.read
        frame = Frame(words[1], reply, read(head), read(size - head))
        read(len(_END))
        return frame

    def _send(self, *parts: bytes) -> None:
        try:
            self._socket.sendall(_END.join((*parts, b"")))
        except OSError as exc:
            raise ConnectionLostError(f"Lost the connection to the temporary nats-server: {exc}.") from exc

    def _line(self) -> bytes:
        return self._reader.readline()[: -len(_END)]
