# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The servers of one twin, and a plain client of them."""

from __future__ import annotations

import asyncio
import base64
import collections
import contextlib
import json
import re
import time

import nats.errors

from servers import oracle
from servers.cluster import Cluster
from servers.config import Options
from servers.server import Server

from .case import Fault, line_of
from .picture import SOURCE, Message, Picture

# Only a fault waits so long. A copy that has lost its origin tries again after 10, 20 and 30 seconds.
PATIENCE = 90.0
TAG = "disk"
TAGS = {f"n{number}": [TAG] for number in (1, 2, 3)}
NOT_FOUND = 10059
NO_CONSUMER = 10014
# The consumers through which copies read: those of servers, and those that a case creates.
OF_COPIES = ("JS_MIRROR_", "JS_SRC_", "for-copy-")
# The sixth field belongs to the server, and names one life of the origin. The manual says that a restore rewrites it.
_IDENTITY = re.compile(r"^(Nats-Stream-Source: (?:[^ ]+ ){5})(.+)")


class NotYet(str):
    """Why a condition does not hold. It is false, whatever it says."""

    def __bool__(self):
        return False


async def until(condition, kind, what, seconds=PATIENCE):
    """Return the first true value of `await condition()`."""
    deadline, pause = time.monotonic() + seconds, 0.003
    while not (value := await condition()):
        if time.monotonic() > deadline:
            raise Fault(kind, f"not within {seconds:g} s: {what}. {value if isinstance(value, NotYet) else ''}")
        await asyncio.sleep(pause)
        pause = min(pause * 1.5, 0.2)
    return value


class System:
    """`hidden`: streams that are never at rest. They are in no pictures."""

    def __init__(self, name, version, servers, server_name="n1"):
        self.name, self._server_name = name, server_name
        self.endpoint = self.client = self.js = self._reader = None
        self.line = line_of(version)
        self._options = Options(version=version, tags=TAGS)
        self._servers = servers
        self._read, self._sources = {}, {}
        self._refused = set()
        self.hidden = set()

    @property
    def nodes(self):
        return self.endpoint.nodes if self._servers > 1 else [self.endpoint]

    async def start(self):
        """New servers with empty disks."""
        options, size = self._options, self._servers
        self.endpoint = Cluster(options, size=size) if size > 1 else Server(options, name=self._server_name)
        await asyncio.to_thread(self.endpoint.start)
        await self.connect(self.endpoint)

    async def restart(self):
        await self.disconnect()
        await asyncio.to_thread(self.endpoint.stop)
        await asyncio.to_thread(self.endpoint.start)
        if self._servers > 1:
            await asyncio.to_thread(self.endpoint.settle, timeout=PATIENCE)
        await self.connect(self.endpoint)

    async def replace_node(self, node):
        """A new server joins, and this one goes for good. It shuts down, so that its peers know that at once."""
        cluster = self.endpoint
        await self.disconnect()
        await asyncio.to_thread(cluster.add_node)
        await asyncio.to_thread(node.stop)
        cluster.nodes.remove(node)
        node.close()
        await asyncio.to_thread(cluster.wait_meta_leader, PATIENCE)
        await self.connect(cluster)

    async def connect(self, endpoint):
        self.endpoint = endpoint
        self.client = await oracle.connect(endpoint, connect_timeout=PATIENCE)
        self.js = self.client.jetstream(timeout=PATIENCE)
        self._reader = oracle.Reader(self.client, "$JS.API", PATIENCE)
        self.forget()

    async def disconnect(self):
        client, self.client = self.client, None
        if client:
            await client.close()

    async def stop(self):
        try:
            await self.disconnect()
        finally:
            if self.endpoint:
                self.endpoint.close()
            self.endpoint = None

    def complaints(self):
        """The last warnings, errors and crashes in the logs of the servers."""
        return [
            f"{line} ({self.name} {node.name})"
            for node in (self.nodes if self.endpoint else ())
            for line in re.findall(r"^(?:.*\[(?:WRN|ERR)\]|panic: |fatal error: ).*", node.log(), re.MULTILINE)[-5:]
        ]

    def forget(self):
        """Read every message again: somebody else may have put others under the same sequences."""
        self._read.clear()

    def read_as(self, message, other):
        """From now on, a sourced message has the header of the other."""
        self._sources[message.time, message.header(SOURCE)] = other.header(SOURCE)
        self.forget()

    async def ask(self, subject, body=None):
        """The answer of the API, also if it is an error."""
        return await self._reader.ask(subject, body, check=False)

    async def create_consumer(self, stream, name, config):
        body = {"stream_name": stream, "config": {"durable_name": name, **config}}
        answer = await self.ask(f"CONSUMER.CREATE.{stream}.{name}", body)
        (self._refused.add if "error" in answer else self._refused.discard)((stream, name))
        return answer

    async def create_refused_consumer(self, stream, name, config):
        """Server bug `refused_consumer_stays`. A cluster does not always pass on the refusal either."""
        if self.line < (2, 14):
            self._refused.add((stream, name))
        with contextlib.suppress(asyncio.TimeoutError):
            if "error" not in await asyncio.wait_for(self.create_consumer(stream, name, config), 10):
                raise Fault("answers_differ", f"the {self.name} twin takes the overlapping consumer {stream} > {name}")
        return "refused"

    def has_refused(self, stream):
        return any(name == stream for name, _consumer in self._refused)

    async def request(self, subject, data=b"", headers=None):
        """In a cluster, the servers learn of a new subject one after the other."""

        async def answered():
            try:
                return await self.client.request(subject, data, timeout=PATIENCE, headers=headers)
            except nats.errors.NoRespondersError:
                return None

        return await until(answered, "no_answer", f"the {self.name} twin listens on {subject}")

    async def names(self):
        return await self._reader.names()

    async def pictures(self):
        names = [name for name in await self.names() if name not in self.hidden]
        return dict(zip(names, await asyncio.gather(*map(self.picture, names))))

    async def picture(self, stream):
        """None if there is no such stream."""
        found = await until(lambda: self._look(stream), "no_answer", f"the {self.name} twin shows {stream}")
        return found[0]

    async def _look(self, stream):
        info = await self.ask(f"STREAM.INFO.{stream}", {"deleted_details": True})
        if "error" in info:
            return [None] if info["error"]["err_code"] == NOT_FOUND else NotYet(info["error"])
        state, read = info["state"], self._read.setdefault(stream, {})
        span = range(state["first_seq"], state["last_seq"] + 1) if state["messages"] else ()
        held = [seq for seq in span if seq not in (state.get("deleted") or ())]
        listing, *answers = await asyncio.gather(
            self.ask(f"CONSUMER.NAMES.{stream}"),
            *(self.ask(f"STREAM.MSG.GET.{stream}", {"seq": seq}) for seq in held if seq not in read),
        )
        read.update(
            {one["message"]["seq"]: _message(one["message"], self._sources) for one in answers if "message" in one}
        )
        names = [name for name in listing.get("consumers") or () if not name.startswith(OF_COPIES)]
        infos = await asyncio.gather(*(self.ask(f"CONSUMER.INFO.{stream}.{name}") for name in names))
        # Server bug `refused_consumer_stays`. Any other consumer that does not run is about to.
        idle = {name for name, one in zip(names, infos) if self._does_not_run(one)}
        if starting := [name for name in idle if (stream, name) not in self._refused]:
            return NotYet(f"The consumers {starting} do not run")
        consumers = {name: one for name, one in zip(names, infos) if name not in idle}
        if errors := [one["error"] for one in (listing, *consumers.values(), *answers) if "error" in one]:
            return NotYet(errors)
        return [
            Picture(
                info["config"],
                info["created"],
                state["last_seq"],
                {seq: read[seq] for seq in held},
                consumers,
            )
        ]

    def _does_not_run(self, info):
        """For a consumer that is only assigned, 2.12 makes up an answer without a state and without a group."""
        if "error" in info:
            return info["error"].get("err_code") == NO_CONSUMER
        return self._servers > 1 and "cluster" not in info

    async def _details(self):
        """What each server says of its own replicas."""
        path = "/jsz?acc=APP&streams=true&consumers=true&direct-consumers=true&config=true"
        answers = await asyncio.gather(*(asyncio.to_thread(node.monitor, path, PATIENCE) for node in self.nodes))
        accounts = (account for answer in answers for account in answer.get("account_details") or ())
        streams = (stream for account in accounts for stream in account.get("stream_detail") or ())
        return [stream for stream in streams if stream["name"] not in self.hidden]

    async def readers(self):
        """For each stream, how many copies are connected to it and have been sent all that it has."""
        found = {
            (stream["name"], one["name"])
            for stream in await self._details()
            for one in (*stream.get("consumer_detail", ()), *stream.get("direct_consumer_detail", ()))
            if one.get("push_bound") and not one["num_pending"]
        }
        return collections.Counter(stream for stream, _name in found)

    async def held_by_replicas(self, name):
        """How many messages each server has of a stream."""
        return [stream["state"]["messages"] for stream in await self._details() if stream["name"] == name]

    async def replicas_agree(self):
        """Whether every replica has the same messages and consumers. A consumer reads from the replica beside it."""
        seen, wanted = collections.defaultdict(list), {}
        for stream in await self._details() if self._servers > 1 else ():
            name = stream["name"]
            state = stream["state"]
            # Server bug `mirror_skips_on_connect`: only the leader of an empty mirror does.
            seen[name].append(state["messages"] and (state["messages"], state["last_seq"]))
            wanted[name] = stream["config"]["num_replicas"]
            for consumer in stream.get("consumer_detail", ()):
                if not consumer["name"].startswith(OF_COPIES):
                    seen[name, consumer["name"]].append(consumer.get("paused"))
                    wanted[name, consumer["name"]] = consumer["config"].get("num_replicas") or wanted[name]
        odd = {name: states for name, states in seen.items() if len(states) < wanted[name] or len(set(states)) > 1}
        return NotYet(f"Replicas differ: {odd}") if odd else True


def _message(stored, sources):
    lines = base64.b64decode(stored.get("hdrs") or "").decode().split("\r\n")[1:]
    lines = [_IDENTITY.sub(lambda found: found[1] + "-" * len(found[2]), line) for line in lines]
    headers = tuple((name, value.strip()) for name, _colon, value in (line.partition(":") for line in lines if line))
    headers = tuple((name, sources.get((stored["time"], value), value)) for name, value in headers)
    return Message(
        stored["seq"], stored["time"], stored["subject"], headers, base64.b64decode(stored.get("data") or "")
    )


def outcome(answer):
    """What an application learns from an answer, without what differs between twins."""
    answer = json.loads(answer.data) if hasattr(answer, "data") else answer
    if "error" in answer:
        return f"error {answer['error'].get('err_code')}"
    return {key: answer[key] for key in ("seq", "duplicate", "val", "purged", "success") if key in answer}
