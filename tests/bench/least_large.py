# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The least that Python with nats-py has to do for the drill of one large stream. It uses nothing of the collection.

usage: least_large.py drill URL PATH STREAM BINARY (start a server, restore, and receive every message; compare nothing)
"""

from __future__ import annotations

import asyncio
import ctypes
import hashlib
import json
import os
import socket
import subprocess
import sys
import tempfile
from typing import Any

DATA = "stream.arc.s2"
MIB = 1 << 20


async def connect(url: str) -> Any:
    sys.modules["aiohttp"] = None  # type: ignore[assignment]
    import nats
    from nats.aio import client

    client.DEFAULT_BUFFER_SIZE = MIB
    return await nats.connect(url, user="app", password=os.environ["BENCH_PASSWORD"])


async def restore(url: str, path: str, stream: str) -> None:
    client, window, digest = await connect(url), asyncio.Semaphore(16), hashlib.sha256()
    with open(f"{path}/backup.json", "rb") as about, open(f"{path}/{DATA}", "rb") as file:  # noqa: ASYNC230  nothing else runs
        while chunk := file.read(MIB // 4):
            digest.update(chunk)
        file.seek(0)
        answer = await client.request(f"$JS.API.STREAM.RESTORE.{stream}", about.read(), timeout=30)
        subject = json.loads(answer.data)["deliver_subject"]

        async def answered(_message: Any) -> None:
            window.release()

        await client.subscribe("answers", cb=answered)
        while chunk := file.read(MIB // 2):
            await window.acquire()
            await client.publish(subject, chunk, reply="answers")
    answer = await client.request(subject, b"", timeout=300)
    assert json.loads(answer.data)["state"]["messages"]


def read(url: str, stream: str) -> None:
    login = {"user": "app", "pass": os.environ["BENCH_PASSWORD"], "verbose": False, "headers": True}
    config = {"deliver_subject": "all", "ack_policy": "none", "flow_control": True, "idle_heartbeat": 10**9}
    body = json.dumps({"stream_name": stream, "config": {**config, "mem_storage": True}})
    with (
        socket.create_connection(("127.0.0.1", int(url.rpartition(":")[2])), 30) as link,
        link.makefile("rb", MIB) as file,
    ):
        create = f"PUB $JS.API.CONSUMER.CREATE.{stream} nobody {len(body)}"
        link.sendall(f"CONNECT {json.dumps(login)}\r\nSUB all 1\r\n{create}\r\n{body}\r\n".encode())
        while words := file.readline().split():
            if words[0].endswith(b"MSG"):
                file.read(int(words[-1]) + 2)
                if words[3].startswith(b"$JS.FC."):
                    link.sendall(b"PUB %b 0\r\n\r\n" % words[3])
                elif words[3].endswith(b".0"):
                    return


async def drill(_url: str, path: str, stream: str, binary: str) -> None:
    with tempfile.TemporaryDirectory(prefix="natsops-bench-") as store:
        server = await asyncio.create_subprocess_exec(
            binary, "-js", "-sd", store, "-a", "127.0.0.1", "-p", "-1", stderr=subprocess.PIPE
        )
        try:
            assert server.stderr
            await server.stderr.readuntil(b"client connections on ")
            url = f"nats://{(await server.stderr.readline()).decode().strip()}"
            await restore(url, path, stream)
            read(url, stream)
        finally:
            server.kill()
            await server.wait()


if __name__ == "__main__":
    # As the collection does: the C library keeps the memory of chunks.
    ctypes.CDLL(None).mallopt(-3, 8 * MIB)
    ctypes.CDLL(None).mallopt(-1, 16 * MIB)
    asyncio.run(drill(*sys.argv[2:]))
