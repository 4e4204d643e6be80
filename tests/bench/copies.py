# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copies in a real S3 server: beside the libraries that move the data, and how many requests and bytes they need."""

from __future__ import annotations

import asyncio
import itertools
import json
import shutil
import statistics
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from bench.measuring import MIB, Bench, Figure, Row, measure, measure_module, rounds
from bench.streams import SMALL_STREAMS, change, fill, fill_small
from servers import Options, Server
from servers.object_store import ObjectStore

SETS = 365
KILOBYTES = 100
STREAMS, STREAM_MB = 20, 50


@dataclass
class Place:
    """Prefixes of a bucket, each new one empty."""

    store: ObjectStore
    log: Path
    _names = itertools.count()

    def fresh(self) -> str:
        """The address of an empty place. The earlier ones are removed."""
        for old in (self.store.home / "data" / "backups").iterdir():
            shutil.rmtree(old)
        return f"{self.store.address}/{next(self._names)}"

    def run(self, verb: str, place: str, **options: Any) -> Figure:
        """The figures of place.py."""
        given = json.dumps({"store": self.store.options, "place": place, **options})
        return measure([sys.executable, str(Path(__file__).with_name("place.py")), verb, given], self.log)


def back_up(bench: Bench, path: Path) -> None:
    """Add a set to the directory of an account."""
    bench.play("account_backup", path=str(path), sets=True)


def large_rows(bench: Bench, store: ObjectStore, count: int, only: set[str], size: int) -> Iterator[Row]:
    """One large stream: the copy, and the same encrypted."""
    import pyrage

    title = f"one stream of {size // MIB} MB"
    asyncio.run(fill(bench.endpoint, "BIG", size))
    account = Path(bench.path("repository")) / "APP"
    back_up(bench, account)
    (data,) = (account / "latest" / "BIG").glob("stream.*")
    place = Place(store, bench.directory / "output")
    key = str(pyrage.x25519.Identity.generate().to_public())

    def copied(name: str, goal: str, recipients: list[str]) -> Row:
        alone, engine = rounds(
            count,
            lambda: place.run("libraries", place.fresh(), path=str(data), recipients=recipients),
            lambda: place.run("copy", place.fresh(), path=str(account), recipients=recipients),
        )
        whole = bench.play(
            "backup_copy", path=str(account), dest=place.fresh(), store=store.options, recipients=recipients
        )
        return Row(f"{title}, {name}", goal, alone, engine, whole)

    if "copy" in only:
        yield copied("copy to S3, beside obstore alone", "CPU ratio ≥ 0.77, ≤ 100 MiB", [])
    if "encrypted" in only:
        yield copied("encrypted copy to S3, beside pyrage and obstore alone", "CPU ratio ≥ 0.5", [key])


def restore_rows(bench: Bench, store: ObjectStore, count: int) -> Iterator[Row]:
    """The module jetstream_account_restore, from a directory and from S3."""
    names = [f"S{number}" for number in range(STREAMS)]
    for name in names:
        asyncio.run(fill(bench.endpoint, name, STREAM_MB * MIB))
    account, place = Path(bench.path("repository")) / "APP", Place(store, bench.directory / "output")
    back_up(bench, account)
    there = place.fresh()
    place.run("copy", there, path=str(account), recipients=[])

    def restored(**options: Any) -> Figure:
        bench.delete(*names)
        return measure_module(
            "account_restore", {**bench.endpoint.connection("app"), "set": "latest", **options}, place.log
        )

    disk, s3 = rounds(
        count, lambda: restored(path=str(account)), lambda: restored(path=f"{there}/APP", store=store.options)
    )
    yield Row(
        f"{STREAMS} streams of {STREAM_MB} MB, restore from S3, beside the restore from disk",
        "wall ≥ 0.8",
        disk,
        s3,
        None,
    )


def traffic(count: int) -> Iterator[str]:
    """The Markdown table of what the server counts, for an account of many streams."""
    with (
        tempfile.TemporaryDirectory(prefix="natsops-bench-") as directory,
        Server(Options()) as server,
        ObjectStore() as store,
    ):
        yield "| work | goal | requests | data | wall | CPU | memory |\n|---|---|" + "---:|" * 5
        yield from counted(Bench(server, Path(directory)), store, count)


def counted(bench: Bench, store: ObjectStore, count: int) -> Iterator[str]:
    """The rows of that table."""
    place = Place(store, bench.directory / "output")
    there, account = place.fresh(), Path(bench.path("repository")) / "APP"

    def row(title: str, goal: str, verb: str, times: int = 1, **options: Any) -> str:
        before = store.traffic()
        figures = [place.run(verb, there, **options) for _round in range(times)]
        requests, moved = ((after - first) / times for first, after in zip(before, store.traffic(), strict=True))
        wall, cpu, memory = (
            statistics.median(getattr(one, name) for one in figures) for name in ("wall", "cpu", "memory")
        )
        cells = [f"{requests:,.0f}", f"{moved / 1e6:.2f} MB", f"{wall:.2f} s", f"{cpu:.2f} s", f"{memory:.0f} MiB"]
        return f"| {' | '.join([title, goal, *cells])} |"

    asyncio.run(fill_small(bench.endpoint, 1, size=KILOBYTES * 1000))
    back_up(bench, account)
    copy: dict[str, Any] = {"path": str(account), "recipients": []}
    yield row(f"first copy of {SMALL_STREAMS} streams of {KILOBYTES} kB", "", "copy", **copy)
    asyncio.run(change(bench.endpoint))
    back_up(bench, account)
    yield row("the next copy, one stream has changed", "≤ 3 % of the requests and data", "copy", **copy)
    place.run("history", there, sets=SETS)
    title = f"a look at {SETS} sets of {SMALL_STREAMS} streams"
    yield row(title, "wall ≤ 3 s", "look", count, sets=SETS, streams=0)
    yield row(
        "the same, and the streams of the newest set", "wall ≤ 3 s", "look", count, sets=SETS, streams=SMALL_STREAMS
    )
    left = SETS
    for removed in (30, 300):
        left -= removed
        yield row(f"removal of {removed} of these sets", "", "prune", keep=left, removed=removed)
