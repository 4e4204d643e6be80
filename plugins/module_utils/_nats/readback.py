# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read every message of a stream in order, exactly as it is stored, with limited memory."""

from __future__ import annotations

import base64
import json
import re
import secrets
import typing as t

from .._text.times import parse_ns
from .errors import ApiError, ConnectionLostError, RequestTimeoutError, api_error
from .model import Json
from .wire import Frame, Wire

_VISITED = re.compile(rb"Nats-Last-Stream: *(\d+)")
_STALLED = re.compile(rb"Nats-Consumer-Stalled: *(\S+)")
_WINDOW = 256
_BYTES = 8 * 1024 * 1024
_NOT_FOUND = 10037
_HEARTBEAT = 500_000_000
# Heartbeats and the like in a row without a message.
_MOST_IDLE = 120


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

    def messages(self, config: Json, state: Json) -> t.Iterator[Stored]:
        """Return every message of the stream with that configuration and state, by rising sequence.

        It uses a new consumer if that is allowed and changes nothing. Otherwise it asks for each sequence. Raises
        ApiError, RequestTimeoutError and ConnectionLostError.
        """
        stream = str(config["name"])
        if not state.get("messages"):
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
                    yield from self._delivered(inbox, int(state["last_seq"]))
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

    def _delivered(self, inbox: str, end: int) -> t.Iterator[Stored]:
        """Return messages up to the sequence C(end). Messages that the server cannot read are skipped."""
        receive, last, idle, pending = self._wire.receive, 0, 0, 1
        own = inbox.encode()
        early, self._early = iter(self._early), []
        while pending and last < end:
            subject, reply, header, payload = frame = next(early, None) or receive()
            if not reply.startswith(b"$JS.ACK."):
                if subject == own:
                    idle += 1
                    self._flow(frame)
                    visited = _VISITED.search(header)
                    if visited and int(visited[1]) >= end:
                        return
                if idle > _MOST_IDLE:
                    raise RequestTimeoutError(f"{pending} messages were not delivered.")
                continue
            # $JS.ACK[.<domain>.<account>].<stream>.<consumer>.<deliveries>.<sequence>.<...>.<time>.<pending>[.<token>]
            words = reply.split(b".")
            at = 5 if len(words) == 9 else 7
            sequence, pending, idle = int(words[at]), int(words[at + 3]), 0
            if sequence <= last:
                raise ConnectionLostError(f"The consumer delivered message {sequence} after {last}.")
            last = sequence
            yield Stored(sequence, int(words[at + 2]), subject, header, payload)

    def _flow(self, frame: Frame) -> None:
        """Answer flow control. Without an answer, the server stops after one window."""
        stalled = _STALLED.search(frame.header)
        answer_to = frame.reply or (stalled[1] if stalled else b"")
        if answer_to:
            self._wire.publish((answer_to.decode(), "", b""))

    def _fetched(self, stream: str, state: Json) -> t.Iterator[Stored]:
        """Ask for each sequence, with many requests at once. Over a gap, ask for the next message."""
        count, last = int(state["messages"]), int(state["last_seq"])
        sequence = max(1, int(state["first_seq"]))
        window = max(1, min(_WINDOW, _BYTES // (int(state.get("bytes") or 0) // count + 1)))
        while sequence <= last:
            wanted = range(sequence, min(sequence + window, last + 1))
            found = [one for one in self._get(stream, [{"seq": each} for each in wanted]) if one is not None]
            yield from found
            sequence = wanted.stop
            if not found and sequence <= last:
                (following,) = self._get(stream, [{"seq": sequence, "next_by_subj": ">"}])
                if following is None:
                    return
                sequence = following.sequence

    def _get(self, stream: str, requests: list[Json]) -> t.Iterator[Stored | None]:
        """Return these messages in order, C(None) for missing ones."""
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
        raise ConnectionLostError(f"Nothing answers {what}.")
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
