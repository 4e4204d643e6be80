# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Incremental backups of small events, and continuous backup of a bucket whose keys were overwritten for months."""

from __future__ import annotations

import asyncio
import functools
import json
import os
import random
import shutil
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from unittest import mock

from bench.measuring import Bench, Figure, Row, measure_module, rounds
from servers import Options, Server, bulk, oracle
from servers.object_store import ObjectStore

KEYS = int(os.environ.get("BENCH_KEYS", "1000000"))
#: Servers that write V2 and V1 snapshots.
VERSIONS = ("2.15.4", "2.14.11")
_RATE = 100


def event_rows(directory: Path, count: int) -> Iterator[Row]:
    """An incremental backup of many small events, beside the CLI's full backup of them."""
    for version in VERSIONS:
        with Server(Options(version=version)) as server:
            yield _events(Bench(server, directory), version, count)


def _events(bench: Bench, version: str, count: int) -> Row:
    oracle.ask(bench.endpoint, "STREAM.CREATE.E", {"name": "E", "subjects": ["events.>"]})
    bench.engine("backup", base := bench.path("base"), "E")
    bulk.publish(bench.endpoint, (f"events.orders.{number % 50}" for number in range(KEYS)))
    options, log = {**bench.endpoint.connection(), "stream": "E", "mode": "incremental"}, bench.directory / "result"
    cli, engine = rounds(
        count,
        lambda: bench.cli("backup", "stream", "E", bench.path("cli"), "--no-progress"),
        lambda: measure_module("stream_backup", {**options, "path": shutil.copytree(base, bench.path("copy"))}, log),
    )
    assert json.loads(log.read_text())["new_messages"] == KEYS
    title = f"{KEYS:,} events on {version}, incremental backup: {KEYS / engine.median('wall'):,.0f} a second"
    return Row(title, "80,000 a second", cli, engine, None)


def fill(server: Server, keys: int, overwrites: int, hot: int) -> None:
    """The bucket B. The overwrites hit its last `hot` keys at random."""
    config = {"max_msgs_per_subject": 1, "allow_direct": True, "allow_rollup_hdrs": True, "discard": "new"}
    oracle.ask(server, "STREAM.CREATE.KV_B", {"name": "KV_B", "subjects": ["$KV.B.>"], **config})
    rng = random.Random(2)
    bulk.publish(server, (f"$KV.B.k{key}" for key in range(keys)))
    bulk.publish(server, (f"$KV.B.k{rng.randrange(keys - hot, keys)}" for _write in range(overwrites)))


def fill_in_order(server: Server, keys: int) -> None:
    """The bucket B with five interior deletes per key, in gaps of random lengths.

    Random overwrites would leave about the same state, but take the server longer.
    """
    fill(server, 2, 1, 1)
    rng = random.Random(2)
    bulk.publish(server, (f"$KV.B.k{key}" for key in range(1, keys) for _write in range(rng.randint(1, 11))))


async def _write_while(
    server: Server, keys: range, purges: bool, work: Callable[[], Figure]
) -> tuple[Figure, int, float]:
    """Returns the figure of the work, the bytes written meanwhile, and the seconds of the slowest write."""
    client, rng = await oracle.connect(server), random.Random(time.time())
    running, began = asyncio.ensure_future(asyncio.to_thread(work)), time.monotonic()
    sent, size, slowest = 0, 0, 0.0
    while not running.done():
        subject, body, start = f"$KV.B.k{rng.choice(keys)}", bulk.event(rng), time.monotonic()
        await oracle.store(client, subject, body)
        sent, size, slowest = sent + 1, size + len(subject) + len(body), max(slowest, time.monotonic() - start)
        if purges and sent % (5 * _RATE) == 0:
            request = {"filter": f"$KV.B.k{rng.randrange(1, keys.stop)}"}
            await client.request("$JS.API.STREAM.PURGE.KV_B", json.dumps(request).encode(), timeout=30)
        await asyncio.sleep(began + sent / _RATE - time.monotonic())
    await client.close()
    return running.result(), size, slowest


def counts(server: Server, path: str, count: Callable[..., None]) -> None:
    """For `bench.counts`: with the cache, an incremental backup neither lists nor scans the bucket."""
    fill(server, 3000, 45_000, 100)
    options = {**server.connection(), "stream": "KV_B", "path": path, "mode": "incremental"}
    # Eviction looks at each cache file, including those of earlier benchmarks.
    with mock.patch.dict(os.environ, NATSOPS_CACHE_PATH=f"{path}.cache"):
        # With equal sizes, a few bytes would decide whether the two increments are joined.
        for keys in (range(1, 3000, 60), range(2, 3000, 30)):
            measure_module("stream_backup", options, Path(f"{path}.result"))
            bulk.publish(server, (f"$KV.B.k{key}" for key in keys))
        count("aged bucket, 100 keys overwritten", "stream_backup", **options)


def _stored(s3: ObjectStore) -> int:
    pages = s3.client().get_paginator("list_objects_v2").paginate(Bucket="backups")
    return sum(one["Size"] for page in pages for one in page.get("Contents", ()))


def runs(server: Server, title: str, keys: range, seconds: int) -> Iterator[str]:
    """A full backup, three runs of the service, and a restore."""
    with ObjectStore() as s3, tempfile.TemporaryDirectory(prefix="natsops-aged-") as root:
        log = Path(root, "result")
        given: dict[str, Any] = {**server.connection(), "path": f"{s3.address}/bench/APP", "store": s3.options}
        measure_module("account_backup", {**given, "sets": True, "mode": "auto"}, log)
        work = functools.partial(measure_module, "account_archive", {**given, "interval": 5, "duration": seconds}, log)
        for run, purges in (("first run", False), ("restarted", False), ("a purged key every 5 s", True)):
            before = _stored(s3)
            one, changed, slowest = asyncio.run(_write_while(server, keys, purges, work))
            result, uploaded = json.loads(log.read_text(encoding="utf-8")), _stored(s3) - before
            assert not result["failed_intervals"], result["failures"]
            assert not result["warning_kinds"], result["warning_details"]
            yield (
                f"| {title}, {run} | {uploaded / 1000:,.0f} kB | {uploaded / changed:.1f} "
                f"| {result['behind_p99']:.1f} s | {1000 * slowest:.0f} ms | {one.cpu:.1f} s | {one.memory:.0f} MiB |"
            )
        one = measure_module("account_restore", {**given, **server.connection("other"), "set": "latest"}, log)
        yield f"| {title}, restore | | | | | {one.cpu:.1f} s | {one.memory:.0f} MiB |"


def table(seconds: int) -> Iterator[str]:
    """Continuous backups into MinIO with an interval of 5 s, during 100 writes a second."""
    yield "| bucket | uploaded | per changed byte | RPO, 99th percentile | slowest write | CPU | memory |"
    yield "|---|---:|---:|---:|---:|---:|---:|"
    yield "| *goal* | | ≤ 3 | < 15 s | | | < 256 MiB |"
    for version in VERSIONS:
        with Server(Options(version=version)) as server:
            fill(server, 50_100, 320_000, 100)
            yield from runs(server, f"50,000 settings, 320,000 heartbeats, {version}", range(50_000, 50_100), seconds)
        with Server(Options(version=version)) as server:
            fill_in_order(server, KEYS)
            yield from runs(server, f"{KEYS:,} keys, {5 * KEYS:,} deletes, {version}", range(1, KEYS), seconds)
