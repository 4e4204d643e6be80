# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Benchmarks of increments: what came in since the last backup, chains of increments, and their merge."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import json
import random
import shutil
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import nats
import pyrage

from bench.measuring import ENGINE, MIB, Bench, Figure, Row, Side, measure, measure_module, rounds
from bench.streams import fill
from servers import Server
from servers.object_store import ObjectStore

STREAMS, CHANGED = 1000, 20
#: The length of the tail in messages, and the size of each in bytes.
TAIL, SMALL = 200_000, 200
ROWS = {"increment", "idle", "tail", "chain", "merge"}


async def fill_many(server: Server, consumers: int = STREAMS // 4, **config: Any) -> None:
    """1,000 streams of 10 messages. So many of them have a consumer."""
    client = await nats.connect(server.urls, **server.auth("app"))
    js = client.jetstream(timeout=30)
    slots = asyncio.Semaphore(50)

    async def one(number: int) -> None:
        async with slots:
            name = f"S{number:04}"
            await js.add_stream(name=name, subjects=[f"{name.lower()}.>"], **config)
            for count in range(10):
                await js.publish(f"{name.lower()}.{count}", b"message %d" % count)
            if number % (STREAMS // consumers) == 0:
                await js.add_consumer(name, durable_name="worker", ack_policy="explicit")

    await asyncio.gather(*(one(number) for number in range(STREAMS)))
    await client.close()


async def send(server: Server, subject: str, count: int, size: int) -> None:
    """Publish many small messages."""
    client = await nats.connect(server.urls, **server.auth("app"))
    body = random.Random(1).randbytes(size)
    js = client.jetstream(timeout=30)
    for number in range(1, count + 1):
        # An answer to the last message says that all are stored.
        await (js.publish(subject, body) if number % 5000 == 0 or number == count else client.publish(subject, body))
    await client.close()


async def _publish_while(server: Server, streams: int, work: Callable[[], Figure]) -> tuple[Figure, float]:
    """Spread 1,000 messages a second over the first streams. Returns the figure of the work, and the real rate."""
    client = await nats.connect(server.urls, **server.auth("app"))
    running, began, sent = asyncio.ensure_future(asyncio.to_thread(work)), time.monotonic(), 0
    while not running.done():
        while sent < 1000 * (time.monotonic() - began):
            await client.publish(f"s{sent % streams:04}.new", bytes(SMALL))
            sent += 1
        await asyncio.sleep(0.02)
    await client.close()
    return running.result(), sent / (time.monotonic() - began)


@dataclasses.dataclass(frozen=True)
class Case:
    """A row of `follow`."""

    title: str
    store: bool = True
    busy: int = STREAMS
    consumers: int = STREAMS // 4
    encrypted: bool = False
    direct: bool = False


CASES = {
    "store": Case("MinIO"),
    "encrypted": Case("MinIO, encrypted", encrypted=True),
    "consumers": Case("MinIO, a consumer on each stream", consumers=STREAMS),
    "direct": Case("MinIO, streams with `allow_direct`", direct=True),
    "few": Case(f"MinIO, {CHANGED} busy streams", busy=CHANGED),
    "directory": Case("directory", store=False),
}


def follow(seconds: int, cases: list[str]) -> Iterator[str]:
    """The table of a continuous backup of 1,000 streams with an interval of 5 s. It includes the start of the run."""
    yield "| repository | messages a second | share of one core | RPO, 99th percentile | writes per interval | memory |"
    yield "|---|---:|---:|---:|---:|---:|"
    yield "| *goal with MinIO* | 1,000 | ≤ 50 % | < 10 s | ≤ 10 | < 150 MiB |"
    for name in cases:
        with Server() as server, ObjectStore() as s3, tempfile.TemporaryDirectory(prefix="natsops-follow-") as root:
            yield _followed(CASES[name], server, s3, Path(root), seconds)


def _followed(case: Case, server: Server, s3: ObjectStore, root: Path, seconds: int) -> str:
    asyncio.run(fill_many(server, case.consumers, allow_direct=case.direct))
    given, log = {**server.connection(), "path": f"{root}/APP"}, root / "result"
    if case.store:
        given.update(path=f"{s3.address}/bench/APP", store=s3.options)
    if case.encrypted:
        key = pyrage.x25519.Identity.generate()
        (root / "key").write_text(str(key))
        given.update(recipients=[str(key.to_public())], identity_file=str(root / "key"))
    measure_module("account_backup", {**given, "sets": True, "mode": "auto"}, log)
    before = s3.writes()
    work = functools.partial(measure_module, "account_archive", {**given, "interval": 5, "duration": seconds}, log)
    one, rate = asyncio.run(_publish_while(server, case.busy, work))
    result = json.loads(log.read_text(encoding="utf-8"))
    assert not result["failed_intervals"], result["failures"]
    assert not result["warning_kinds"], result["warning_kinds"]
    writes = f"{(s3.writes() - before) / result['intervals']:.1f}" if case.store else "-"
    cells = f"{100 * one.cpu / one.wall:.0f} % | {result['behind_p99']:.1f} s | {writes} | {one.memory:.0f} MiB"
    return f"| {case.title} | {rate:,.0f} | {cells} |"


def rows(bench: Bench, server: Server, count: int, only: set[str], size: int) -> Iterator[Row]:
    """The rows that are asked for."""
    if "increment" in only:
        yield increment(bench, server, count, size)
    if "tail" in only:
        yield tail(bench, server, count)
    if only & {"chain", "merge"}:
        yield from chains(bench, server, count, only, size)
    if "idle" in only:
        yield idle(bench, server, count)


def _full(bench: Bench, stream: str) -> Figure:
    return bench.cli("backup", "stream", stream, bench.path("cli"), "--no-progress")


def _increment(bench: Bench, base: str, stream: str) -> tuple[Figure, int]:
    """An increment behind a copy of the backup `base`, and its size in bytes."""
    copy = bench.path("copy")
    shutil.copytree(base, copy)
    figure = bench.engine("increment", copy, stream)
    return figure, json.loads((bench.directory / "output").read_text())["bytes"]


def increment(bench: Bench, server: Server, count: int, size: int) -> Row:
    """A large stream with 1 % new messages, beside a full backup by the command line."""
    asyncio.run(fill(server, "BIG", size))
    base = bench.path("base")
    bench.engine("backup", base, "BIG")
    asyncio.run(send(server, "big.1", size // 100 // 16384, 16384))
    sizes: list[int] = []

    def behind() -> Figure:
        figure, new = _increment(bench, base, "BIG")
        sizes.append(new)
        return figure

    cli, engine = rounds(count, lambda: _full(bench, "BIG"), behind)
    share = 100 * sizes[0] / sum(one.stat().st_size for one in Path(bench.directory / "cli").iterdir())
    bench.delete("BIG")
    title = f"one stream of {size // MIB} MB, 1 % of it new: increment with {share:.1f} % of the bytes"
    return Row(title, "wall ≥ 20, 2 % of the bytes", cli, engine, None)


def tail(bench: Bench, server: Server, count: int) -> Row:
    """Many small new messages, beside a full backup by the command line."""
    asyncio.run(fill(server, "TAIL", MIB))
    base = bench.path("base")
    bench.engine("backup", base, "TAIL")
    asyncio.run(send(server, "tail.1", TAIL, SMALL))
    cli, engine = rounds(count, lambda: _full(bench, "TAIL"), lambda: _increment(bench, base, "TAIL")[0])
    bench.delete("TAIL")
    speed = TAIL / engine.median("wall")
    title = f"a tail of {TAIL:,} messages of {SMALL} bytes: {speed:,.0f} a second"
    return Row(title, "20,000 a second, ≤ 60 MiB", cli, engine, None)


def chains(bench: Bench, server: Server, count: int, only: set[str], size: int) -> Iterator[Row]:
    """A stream with 100 increments: its restore beside that of a full backup, and its merge."""
    asyncio.run(fill(server, "LONG", size - 100 * MIB))
    chain, full = bench.path("chain"), bench.path("full")
    bench.engine("grow", chain, "LONG")
    bench.engine("backup", full, "LONG")
    title = f"one stream of {size // MIB} MB with 100 increments"
    if "merge" in only:

        def merged() -> Figure:
            command = [sys.executable, str(ENGINE), "merge", chain, bench.path("merged")]
            return measure(command, bench.directory / "output")

        cli, engine = rounds(count, lambda: _full(bench, "LONG"), merged)
        speed = size / MIB / engine.median("wall")
        yield Row(f"{title}, merge: {speed:.0f} MB/s, beside a full backup", "100 MB/s", cli, engine, None)
    if "chain" in only:

        def restored(path: str) -> Figure:
            bench.delete("LONG")
            return bench.engine("restore_chain", path, "LONG")

        plain, engine = rounds(count, lambda: restored(full), lambda: restored(chain))
        yield Row(f"{title}, restore, beside that of a full backup", "wall ≥ 0.7", plain, engine, None)
    bench.delete("LONG")


def idle(bench: Bench, server: Server, count: int) -> Row:
    """Many streams of which few changed: a set with increments beside a set of full backups."""
    asyncio.run(fill_many(server))
    sides = Side(), Side()
    requests: list[int] = []
    for verb in ("full_set", "incremental_set"):
        bench.engine(verb, bench.path(verb))
    for _round in range(count):
        for number in range(0, STREAMS, STREAMS // CHANGED):
            asyncio.run(send(server, f"s{number:04}.new", 1, SMALL))
        for side, verb in zip(sides, ("full_set", "incremental_set"), strict=True):
            before = server.monitor("/varz")["in_msgs"]
            side.figures.append(bench.engine(verb, str(bench.directory / verb)))
            found = json.loads((bench.directory / "output").read_text())
            assert found == {"changed": CHANGED, "streams": STREAMS}, found
            requests.append(server.monitor("/varz")["in_msgs"] - before)
    title = f"{STREAMS:,} streams, {CHANGED} changed: {requests[-1]} requests instead of {requests[-2]}"
    return Row(title, "wall ≥ 5, 100 requests and those of changed streams", *sides, None)
