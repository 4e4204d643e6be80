# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A plain client: the application that uses the stream, and the reader that records it."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import random
import time
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

import nats.errors
import nats.js.errors

from servers import oracle
from servers.server import Endpoint

from .draws import BUCKETS, QUEUES, Case
from .truth import Limits, Message, Seen

_T = TypeVar("_T")
_NOT_FOUND = 10059
#: Above 2,666 messages and 10,000 + 10 interior deletes for each, a backup no longer lists or scans them all.
_AGED_KEYS, _AGED_WRITES = 2800, 41_000
_LIMITS = {
    "max_msgs": Limits(max_msgs=60),
    "max_age": Limits(max_age=15),
    "bucket": Limits(per_subject=1),
    "history_bucket": Limits(per_subject=3),
    "aged_bucket": Limits(per_subject=1),
}


def call(endpoint: Endpoint, work: Callable[[oracle.Reader], Awaitable[_T]]) -> _T:
    async def connected() -> _T:
        client = await oracle.connect(endpoint)
        try:
            return await work(oracle.connection_reader(endpoint, client, 40))
        finally:
            await client.close()

    return asyncio.run(connected())


def read(endpoint: Endpoint, stream: str, *, damaged: bool = False) -> Seen:
    """`damaged`: a consumer could stall at a corrupt message, so request each one."""

    async def look(js: oracle.Reader) -> Seen:
        info = await js.ask(f"STREAM.INFO.{stream}", {"deleted_details": damaged}, check=False)
        if info.get("error", {}).get("err_code") == _NOT_FOUND:
            return Seen()
        state = info["state"]
        if damaged:
            sequences = set(range(max(state["first_seq"], 1), state["last_seq"] + 1)) - set(state.get("deleted") or ())
            found = [one for seq in sorted(sequences) if (one := await js.message(stream, seq))]
            state = (await js.ask(f"STREAM.INFO.{stream}"))["state"]
        else:
            found = await js.dump(stream) if state["messages"] else []
        messages = frozenset(Message(one.time_ns, one.subject, one.sha256) for one in found)
        return Seen(messages, True, state["last_seq"], max(state["messages"] - len(found), 0) if damaged else 0)

    return call(endpoint, look)


class Application:
    """Each method of traffic returns the subjects that it has purged on purpose."""

    def __init__(self, case: Case, rng: random.Random) -> None:
        self._kind = kind = case.kind
        self._replicas, self._sourced, self._rng = case.replicas or 1, case.sourced, rng
        self.limits = _LIMITS.get(kind, Limits())
        self.stream = "KV_data" if kind in BUCKETS else "OBJ_data" if kind == "objects" else "DATA"
        self._prefix = "$KV.data" if kind in BUCKETS else "data"
        self._keys = _AGED_KEYS if kind == "aged_bucket" else 6 if kind == "objects" else 20
        self._written = 0
        self._deleted: set[str] = set()
        #: The subjects that each object has had.
        self._chunks: dict[str, list[str]] = {}

    def _config(self) -> dict[str, Any]:
        limits = self.limits
        config = {"name": self.stream, "subjects": [f"{self._prefix}.>"], "num_replicas": self._replicas}
        config |= {"max_msgs": limits.max_msgs or -1, "max_age": int(limits.max_age * 1e9)}
        bucket = {"allow_rollup_hdrs": True, "allow_direct": True, "discard": "new"}
        if self._kind in BUCKETS:
            config |= {**bucket, "deny_delete": True, "max_msgs_per_subject": limits.per_subject}
        if self._kind == "objects":
            config |= {**bucket, "subjects": ["$O.data.C.>", "$O.data.M.>"]}
        return config | {"retention": self._kind.replace("_", "") if self._kind in QUEUES else "limits"}

    async def declare_bystander(self, js: oracle.Reader) -> None:
        """An empty stream, because the backup of an account without any stream fails whatever it has lost."""
        await js.ask("STREAM.CREATE.IDLE", {"name": "IDLE", "num_replicas": self._replicas}, check=False)

    async def declare(self, js: oracle.Reader) -> None:
        """Create what is missing, as an application does at its start."""
        if "error" in await js.ask(f"STREAM.INFO.{self.stream}", check=False):
            await js.ask(f"STREAM.CREATE.{self.stream}", self._config())
        if self._kind in QUEUES and "error" in await js.ask(f"CONSUMER.INFO.{self.stream}.worker", check=False):
            config = {"durable_name": "worker", "ack_policy": "explicit", "ack_wait": 3600 * 10**9}
            await js.ask(f"CONSUMER.CREATE.{self.stream}.worker", {"stream_name": self.stream, "config": config})

    def _payload(self) -> bytes:
        self._written += 1
        return b"message-%08d-%s" % (self._written, self._rng.randbytes(12).hex().encode())

    async def _publish(self, js: oracle.Reader, keys: list[int]) -> None:
        """Every 2,000th message and both ends wait for their acknowledgement."""
        for index, key in enumerate(keys):
            subject = f"{self._prefix}.k{key}"
            self._deleted.discard(subject)
            if index % 2000 == 0 or index == len(keys) - 1:
                await oracle.store(js.client, subject, self._payload())
            else:
                await js.client.publish(subject, self._payload())

    async def fill(self, js: oracle.Reader) -> list[str]:
        await self.declare_bystander(js)
        await self.declare(js)
        if self._kind == "objects":
            return [subject for key in range(self._keys) for subject in await self._put(js, key)]
        more = _AGED_WRITES if self._kind == "aged_bucket" else self._rng.choice((0, 20, 80))
        # The first key is never overwritten, so the gaps stay inside the stream.
        await self._publish(js, [*range(self._keys), *(self._rng.randrange(1, self._keys) for _ in range(more))])
        if self._sourced:
            source = {"name": self.stream, "filter_subject": f"{self._prefix}.k0"}
            await js.ask("STREAM.CREATE.VIEW", {"name": "VIEW", "sources": [source]})
        return []

    async def write(self, js: oracle.Reader, count: int, hot: bool) -> list[str]:
        """`hot`: all to one subject."""
        await self.declare(js)
        keys = [1 if hot else self._rng.randrange(1, self._keys) for _ in range(count)]
        if self._kind == "objects":
            return [subject for key in keys[: count // 4 + 1] for subject in await self._put(js, key)]
        await self._publish(js, keys)
        return []

    async def _put(self, js: oracle.Reader, key: int) -> list[str]:
        store = await js.client.jetstream(timeout=20).object_store("data")
        info = await store.put(f"k{key}", self._payload())
        earlier = self._chunks.get(info.name, [])
        self._chunks[info.name] = [*earlier, f"$O.data.C.{info.nuid}"]
        return [*earlier, _meta_subject(info.name)]

    async def delete_keys(self, js: oracle.Reader) -> list[str]:
        await self.declare(js)
        purged = []
        for key in self._rng.sample(range(1, self._keys), 2):
            subject, operation = f"{self._prefix}.k{key}", self._rng.choice(("DEL", "DEL", "PURGE"))
            if self._kind == "objects":
                with contextlib.suppress(nats.js.errors.NotFoundError):
                    await (await js.client.jetstream(timeout=20).object_store("data")).delete(f"k{key}")
                    purged += [*self._chunks[f"k{key}"], _meta_subject(f"k{key}")]
                continue
            rollup = {"Nats-Rollup": "sub"} if operation == "PURGE" else {}
            await oracle.store(js.client, subject, b"", {"KV-Operation": operation, **rollup})
            self._deleted.add(subject)
            purged += [subject] if rollup else []
        return purged

    async def compact(self, js: oracle.Reader) -> list[str]:
        """As `nats kv compact` does, purge the keys whose last message is a deletion."""
        await self.declare(js)
        purged = []
        for subject in sorted(self._deleted):
            last = await js.ask(f"STREAM.MSG.GET.{self.stream}", {"last_by_subj": subject}, check=False)
            if last.get("message", {}).get("hdrs"):
                await js.ask(f"STREAM.PURGE.{self.stream}", {"filter": subject})
                purged.append(subject)
        return purged

    async def acknowledge(self, js: oracle.Reader, count: int, skips: bool) -> list[str]:
        """`skips`: the first job stays pending."""
        await self.declare(js)
        worker, jobs = await oracle.bind(js.client, self.stream, "worker"), []
        with contextlib.suppress(nats.errors.TimeoutError, asyncio.TimeoutError):
            jobs = (await worker.fetch(count, timeout=0.5))[skips:]
        for job in jobs:
            await job.ack_sync(timeout=20)
        # The server removes a job after its response.
        for _attempt in range(150):
            if not any(await asyncio.gather(*(js.message(self.stream, one.metadata.sequence.stream) for one in jobs))):
                break
            await asyncio.sleep(0.02)
        return []

    async def expire(self, js: oracle.Reader) -> list[str]:
        """Wait until the oldest message has expired."""
        await self.declare(js)
        state = (await js.ask(f"STREAM.INFO.{self.stream}"))["state"]
        if state["messages"]:
            await asyncio.sleep(oracle.parse_time(state["first_ts"]) / 1e9 + self.limits.max_age + 0.3 - time.time())
        return []


def _meta_subject(name: str) -> str:
    return f"$O.data.M.{base64.urlsafe_b64encode(name.encode()).decode()}"
