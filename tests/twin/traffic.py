# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The application during a module run.

The module connects through a gate, which holds a request while the application acts. The seed chooses these requests,
so a race replays.
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import json
import random
import re
from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple
from urllib.parse import urlsplit

import nats.errors

from servers.gate import Gate, Message

from .account import HOUR, KEYS
from .case import Fault
from .picture import Picture, declared, filters_of, matches
from .steps import subject_of
from .system import System

_REQUEST = re.compile(r"\$JS\.(?:\w+\.)?API\.([A-Z.]+?)(?:\.([^. ]*[^A-Z. ][^. ]*)\S*)? ")
# Shorter than the timeout of the module, whose request waits meanwhile.
_TIMEOUT = 2.0
# The reservation of a subject without wildcards responds to no publish. Full timeouts would add up to the module's.
_TIMEOUT_AFTER_SILENCE = 0.1
_UNREACHED = {"max_msgs": 1000, "max_bytes": 1 << 20, "max_age": HOUR}


class Write(NamedTuple):
    """`acknowledged` is false after a timeout. `to_deleted`: the module deleted the stream afterwards."""

    key: str
    text: str
    acknowledged: bool
    to_deleted: bool = False


def keys_for(picture: Picture) -> list[str]:
    """The keys whose messages a stream keeps without dropping others. `{}` stands for a new key."""
    config = picture.config
    special = any(map(config.get, ("sealed", "no_ack", "allow_msg_counter", "subject_transform", "republish")))
    limited = any(0 < config[name] < enough for name, enough in _UNREACHED.items())
    if special or limited or picture.ticking or not config.get("subjects"):
        return []
    readers = [filters_of(info["config"]) for info in picture.consumers.values()] if picture.queue else [()]
    keys = ["{}"] if config["max_msgs_per_subject"] > 0 else KEYS
    subjects = {key: subject_of(config["name"], key) for key in keys}
    return [
        key
        for key, subject in subjects.items()
        if matches(config["subjects"], subject) and any(matches(filters, subject) for filters in readers)
    ]


class Publisher:
    """Publishes to one stream, and sends its STREAM.UPDATE whenever that fails.

    It declares the stream as `old` until the module deletes it, and then as `new`. `redeclared` counts the updates that
    the server accepted. It is idle until the module sends the request `starts_at`, if that is set. It sends
    no update to a stream that `becomes_mirror`, which would promote that.
    """

    def __init__(self, system: System, old: Picture, new: Picture, seed: str, log: list[str]) -> None:
        self.stream, self.writes, self.redeclared = new.config["name"], [], 0
        self.keys, self.redeclares, self.starts_at, self.becomes_mirror = keys_for(new), True, None, False
        self._system, self._seed, self._log = system, seed, log
        self._config, self._new = old.config, new
        self._share = random.Random(seed).choice((0.3, 0.5, 0.7))
        self._requests, self._sent = collections.Counter(), 0
        self._publish_timeout = _TIMEOUT

    async def before(self, request: str) -> None:
        """Each kind of request has its own count, so that one more poll changes no other decision."""
        self._requests[request] += 1
        if self.starts_at and not self._requests[self.starts_at]:
            return
        chance = random.Random(f"{self._seed} {request} {self._requests[request]}")
        if self._sent and chance.random() > self._share:
            return
        key = chance.choice(self.keys)
        if not await self._publish(key, request) and self.redeclares:
            response = await self._request(f"$JS.API.STREAM.UPDATE.{self.stream}", json.dumps(declared(self._config)))
            self._log.append(f"    before {request}: redeclared -> {response.get('error', 'config' in response)}")
            self.redeclared += "config" in response
            await self._publish(key, request)

    def note_deletion(self) -> None:
        self._config = self._new.config
        self.redeclares &= not self.becomes_mirror
        self.writes = [one._replace(to_deleted=True) for one in self.writes]

    def messages_in(self, picture: Picture | None) -> dict:
        texts = {one.text.encode() for one in self.writes}
        return {seq: one for seq, one in picture.messages.items() if one.data in texts} if picture else {}

    def require_stored(self, picture: Picture | None, *, replaced: bool = False) -> list[dict]:
        """The stream has each acknowledged message. Returns the steps that give its twin the same ones.

        If the stream was `replaced`, those before its deletion belong in the safety backup instead.
        """
        stored = {one.data.decode() for one in self.messages_in(picture).values()}
        writes = [one for one in self.writes if not (replaced and one.to_deleted)]
        if lost := [one.text for one in writes if one.acknowledged and one.text not in stored]:
            raise Fault("acknowledged_lost", f"{self.stream} lacks {len(lost)} of {len(writes)} new messages: {lost}")
        step = {"do": "publish", "stream": self.stream}
        return [{**step, "key": one.key, "text": one.text} for one in writes if one.text in stored]

    async def _publish(self, key: str, request: str) -> bool:
        self._sent += 1
        text = f"t{self._seed}-{self._sent}"
        response = await self._request(subject_of(self.stream, key.format(text)), text, self._publish_timeout)
        self._publish_timeout = _TIMEOUT if response else _TIMEOUT_AFTER_SILENCE
        if "error" not in response:
            self.writes.append(Write(key.format(text), text, acknowledged=bool(response)))
            self._log.append(f"    before {request}: {text} -> {response}")
        return bool(response) and "error" not in response

    async def _request(self, subject: str, text: str, seconds: float = _TIMEOUT) -> dict:
        """Empty after a timeout."""
        try:
            return json.loads((await self._system.client.request(subject, text.encode(), seconds)).data)
        except nats.errors.NoRespondersError:
            return {"error": "no responders"}
        except nats.errors.TimeoutError:
            return {}


class Traffic:
    """One module run. `deleted`: each of the `streams` as a plain client saw it right before the module deleted it.

    Only the publisher learns of the deletion of a `hidden` stream.
    """

    def __init__(self, streams: set[str], hidden: set[str], publisher: Publisher | None) -> None:
        self.publisher, self.deleted = publisher, {}
        self._streams, self._errors = streams, []
        self._undeleted = streams | hidden
        self._loop, self._turn = asyncio.get_running_loop(), asyncio.Lock()

    def with_early_writes(self, before: dict[str, Picture], now: dict[str, Picture]) -> dict[str, Picture]:
        """The streams `before` the run, with what the application has added to them until their deletion, or `now`."""
        name = self.publisher and self.publisher.stream
        if name not in before:
            return before
        old, early = before[name], self.publisher.messages_in(self.deleted.get(name) or now.get(name))
        return {**before, name: replace(old, messages=old.messages | early, last_seq=max([old.last_seq, *early]))}

    def without_late_writes(self, now: dict[str, Picture]) -> dict[str, Picture]:
        """The streams `now`, without what the application has added to one that the module has created."""
        name = self.publisher and self.publisher.stream
        if name not in now or name in self._streams - self.deleted.keys():
            return now
        new, late = now[name], {one.text.encode() for one in self.publisher.writes if not one.to_deleted}
        messages = {seq: one for seq, one in new.messages.items() if one.data not in late}
        last_seq = new.last_seq - len(late & {one.data for one in new.messages.values()})
        return {**now, name: replace(new, messages=messages, last_seq=last_seq)}

    @contextlib.contextmanager
    def gated(self, connection: dict, system: System | None) -> Iterator[dict]:
        """Yields connection options that lead through gates. Deletions are observed on `system`."""

        def hold(message: Message) -> bool:
            if not message.sender and (found := _REQUEST.match(message.line)):
                work = self._before(system, found[1], found[2], message.content)
                if error := asyncio.run_coroutine_threadsafe(work, self._loop).exception():
                    self._errors.append(error)
            return True

        with contextlib.ExitStack() as stack:
            ports = [urlsplit(url).port for url in connection["servers"]]
            gates = [stack.enter_context(Gate(lambda port=port: port, hold)) for port in ports]
            yield {**connection, "servers": [gate.url for gate in gates]}
        if self._errors:
            raise self._errors[0]

    async def _before(self, system: System | None, request: str, stream: str | None, body: bytes) -> None:
        busy = self.publisher and self.publisher.stream
        async with self._turn:
            # Requests for other streams come in any order.
            if busy and (stream in (busy, None) or f'"{busy}"'.encode() in body):
                await self.publisher.before(request)
            if system and request == "STREAM.DELETE" and stream in self._undeleted:
                self._undeleted.remove(stream)
                system.forget()
                if stream in self._streams and (picture := await system.picture(stream)):
                    self.deleted[stream] = picture
                if stream == busy:
                    self.publisher.note_deletion()
