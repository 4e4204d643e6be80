# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The least program that backs up and restores small streams with nats-py: the same requests, files and syncs.

It checks nothing, and handles no error. It is the floor of the rows with small streams.

usage: least_small.py {backup,again,restore} URL PATH
       least_small.py replicas URL PATH [MONITORING_PORT ...]     (the restore in a cluster)
"""

from __future__ import annotations

import asyncio
import contextlib
import ctypes
import gc
import hashlib
import json
import os
import sys
from typing import Any

DATA = "stream.arc.s2"
# Seconds until a replica asks for the data again, if its leader missed the first request.
SECOND_REQUEST = 5.0


def read(path: str) -> bytes:
    with open(path, "rb", buffering=0) as file:
        return file.read()


def write(path: str, content: bytes) -> str:
    """Create a file, and return its digest."""
    with open(path, "xb", buffering=0) as file:
        file.write(content)
    return hashlib.sha256(content).hexdigest()


def sync(path: str, *, everything: bool = False) -> None:
    """Sync a file or a directory, or its whole file system."""
    descriptor = os.open(path, os.O_RDONLY)
    (ctypes.CDLL(None).syncfs if everything else os.fsync)(descriptor)
    os.close(descriptor)


class Work:
    """One run over an account."""

    def __init__(self, client: Any, path: str, parallel: int) -> None:
        self.client, self.path, self.slots = client, path, asyncio.Semaphore(parallel)

    async def ask(self, subject: str, **request: Any) -> Any:
        answer = await self.client.request(f"$JS.API.{subject}", json.dumps(request).encode(), timeout=60)
        return json.loads(answer.data)

    async def streams(self) -> list[Any]:
        found: list[Any] = []
        while True:
            page = await self.ask("STREAM.LIST", offset=len(found))
            found += page["streams"]
            if len(found) >= page["total"]:
                return found

    async def consumers(self, name: str, state: Any) -> Any:
        return (await self.ask(f"CONSUMER.LIST.{name}", offset=0))["consumers"] if state["consumer_count"] else []

    async def backup(self) -> None:
        """Write every stream beside the directory, sync once, and move them into it."""
        stage, streams = f"{self.path}.stage", await self.streams()
        os.mkdir(self.path)
        os.mkdir(stage)
        digests = dict(await asyncio.gather(*(self.back_up(stage, info) for info in streams)))
        sync(stage, everything=True)
        for name in digests:
            os.rename(f"{stage}/{name}", f"{self.path}/{name}")
        sync(self.path)
        write(f"{stage}/set", json.dumps(digests).encode())
        sync(f"{stage}/set")
        os.rename(f"{stage}/set", f"{self.path}.json")
        os.rmdir(stage)
        sync(os.path.dirname(self.path))

    async def back_up(self, stage: str, info: Any) -> tuple[str, str]:
        name, inbox, data = info["config"]["name"], self.client.new_inbox(), b""
        async with self.slots:
            consumers = await self.consumers(name, info["state"])
            chunks = await self.client.subscribe(inbox)
            about = await self.ask(f"STREAM.SNAPSHOT.{name}", deliver_subject=inbox)
            while (chunk := await chunks.next_msg(60)).data:
                data += chunk.data
                if chunk.reply:
                    await self.client.publish(chunk.reply)
            await chunks.unsubscribe()
            await self.ask(f"STREAM.INFO.{name}", deleted_details=True)
        place = f"{stage}/{name}"
        os.mkdir(place)
        files = [write(f"{place}/{DATA}", data), write(f"{place}/backup.json", json.dumps(about).encode())]
        manifest = {**about, "files": files, "consumers": consumers}
        return name, write(f"{place}/manifest.json", json.dumps(manifest).encode())

    async def again(self) -> None:
        """Read and hash the files of every stream, and ask for its consumers."""
        await asyncio.gather(*map(self.compare, await self.streams()))

    async def compare(self, info: Any) -> None:
        name = info["config"]["name"]
        assert self.load(name)[0]["state"] == info["state"]
        async with self.slots:
            await self.consumers(name, info["state"])

    def load(self, name: str) -> tuple[Any, bytes]:
        """The manifest and the data of a backup."""
        files = [read(f"{self.path}/{name}/{file}") for file in ("manifest.json", "backup.json", DATA)]
        for content in files:
            hashlib.sha256(content).digest()
        return json.loads(files[0]), files[2]

    async def restore(self) -> int:
        """Restore every stream, and return the number of messages."""
        return sum(await asyncio.gather(*map(self.restore_one, sorted(os.listdir(self.path)))))

    async def replicas(self, *ports: str) -> None:
        """Restore, and wait for the replicas. With ports: until every server says that it has every message."""
        messages = await self.restore()
        if not ports:
            await asyncio.sleep(SECOND_REQUEST)
        for port in ports:
            while await stored(int(port)) < messages:  # noqa: ASYNC110  nobody tells
                await asyncio.sleep(0.05)

    async def restore_one(self, name: str) -> int:
        from nats.errors import NoRespondersError

        async with self.slots:
            manifest, data = self.load(name)
            config, state = manifest["config"], manifest["state"]
            marked = {**config, "metadata": {"restore": name}}
            subject = (await self.ask(f"STREAM.RESTORE.{name}", config=marked, state=state))["deliver_subject"]
            while True:
                with contextlib.suppress(NoRespondersError):
                    await self.client.request(subject, data, timeout=60)
                    break
                await asyncio.sleep(0.02)
            await self.client.request(subject, b"", timeout=60)
        await self.ask(f"STREAM.UPDATE.{name}", **config)
        await self.ask(f"STREAM.INFO.{name}")
        return int(state["messages"])


async def stored(port: int) -> int:
    """How many messages a server has. Its monitoring tells that; the API of an account does not."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(b"GET /jsz HTTP/1.0\r\n\r\n")
    answer = await reader.read()
    writer.close()
    return int(json.loads(answer.partition(b"\r\n\r\n")[2])["messages"])


async def main(verb: str, url: str, path: str, *ports: str) -> None:
    # As in the modules: no search for garbage, and no library for WebSocket.
    gc.disable()
    sys.modules["aiohttp"] = None  # type: ignore[assignment]
    import nats

    client = await nats.connect(url, user="app", password=os.environ["BENCH_PASSWORD"])
    work = Work(client, path, {"restore": 1, "replicas": 16}.get(verb, 4))
    await getattr(work, verb)(*ports)
    await client.close()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
