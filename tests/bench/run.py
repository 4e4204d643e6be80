# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup, restore and a look at a large cluster against the `nats` command line: both in turn, as whole processes.

usage: run.py [--rounds N] [--only ROW[,ROW]] [--large] [--without LIBRARY]

A ratio is the command line's median divided by the engine's: more than 1 is faster, or less CPU time. The engine is
measured as a process, start included, and beside it the same work as a whole ansible-playbook run. The floor
is the least Python program that does the same work with nats-py: least_large.py and least_small.py.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import datetime
import importlib.util
import json
import os
import platform
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from bench import aged, chains, continuous, copies, playbook, recovery, replicated, small_messages, tenants, undo
from bench import cluster as large
from bench.accounts import account_restore, small_rows
from bench.measuring import ENGINE, HIDING, MIB, Bench, Figure, Row, Side, heading, line, measure, rounds
from bench.streams import SMALL_STREAMS, fill, fill_small
from servers import Cluster, Options, Server
from servers.ansible import play
from servers.binaries import nats_cli, nats_server
from servers.object_store import ObjectStore
from servers.proxy import Proxy

GIB = 1024 * MIB
MESSAGES = int(os.environ.get("BENCH_MESSAGES", "1000000"))


def main_rows(bench: Bench, count: int, only: set[str]) -> Iterator[Row]:
    """The main job: backup and restore of one stream of 1 GB, on loopback and over a long link."""
    title = "one stream of 1 GB"
    asyncio.run(fill(bench.endpoint, "BIG", GIB, every=6))  # it compresses to a half
    kept = bench.path("kept")
    bench.engine("backup", kept, "BIG")
    if "backup" in only:
        yield Row(f"{title}, backup", "wall ≥ 0.95", *_backups(bench, count), None)
    if "tls" in only:
        yield Row(f"{title}, backup, TLS and a credentials file", "", *_backups(bench, count), None)
    if "far" in only:
        with _far(bench) as far:
            yield Row(f"{title}, backup, 50 ms round trip", "wall ≥ 2", *_backups(far, count), None)
    if "restore" in only:
        yield Row(f"{title}, restore", "wall ≥ 1.25", *_restores(bench, count, kept), None)
    if "tls" in only:
        yield Row(f"{title}, restore, TLS and a credentials file", "", *_restores(bench, count, kept), None)


@contextlib.contextmanager
def _far(bench: Bench) -> Iterator[Bench]:
    with Proxy(int(bench.url.rpartition(":")[2]), delay=0.025) as proxy:
        yield Bench(bench.endpoint, bench.directory, proxy.url)


def _backups(bench: Bench, count: int) -> list[Side]:
    return rounds(
        count,
        lambda: bench.cli("backup", "stream", "BIG", bench.path("cli"), "--no-progress"),
        lambda: bench.engine("backup", bench.path("engine"), "BIG"),
    )


def _restores(bench: Bench, count: int, kept: str) -> list[Side]:
    return rounds(
        count,
        lambda: _fresh(bench, lambda: bench.cli("backup", "restore", "stream", kept, "--no-progress")),
        lambda: _fresh(bench, lambda: bench.engine("restore", kept, "BIG")),
    )


def _fresh(bench: Bench, run: Callable[[], Any]) -> Any:
    """Run a restore after the stream has gone. The server answers before it has removed the files."""
    bench.delete("BIG")
    time.sleep(1)
    os.sync()
    return run()


def big_rows(bench: Bench, count: int, only: set[str], size: int) -> Iterator[Row]:
    """Other work with one large stream."""
    title = f"one stream of {size // MIB} MB"
    asyncio.run(fill(bench.endpoint, "BIG", size))
    kept = bench.path("kept")
    bench.engine("backup", kept, "BIG")
    if "progress" in only:
        # Both sides are ours: the first shows nothing, the second looks at the progress every second.
        silent, shown = rounds(
            count,
            lambda: bench.played("stream_backup", stream="BIG", path=bench.path("silent"), progress="none"),
            lambda: bench.played("stream_backup", stream="BIG", path=bench.path("shown"), progress="line"),
        )
        yield Row(f"{title}, backup by a playbook, without and with live progress", "≥ 0.98", silent, shown, None)
    if "far_restore" in only:
        # Once, and smaller: the command line waits for each chunk.
        with _far(bench) as far:
            yield Row(f"{title}, restore, 50 ms round trip", "wall ≥ 60", *_restores(far, 1, kept), None)
    if "drill" in only:
        # Not beside the command line, which has none: beside the plain restore.
        plain, engine, floor = rounds(
            count,
            lambda: _fresh(bench, lambda: bench.engine("restore", kept, "BIG")),
            lambda: measure(
                [sys.executable, str(ENGINE), "drill", str(nats_server()), kept], bench.directory / "output"
            ),
            lambda: bench.least("large", "drill", kept, "BIG", str(nats_server())),
        )
        whole = bench.play("backup_drill", path=kept, server_binary=str(nats_server()))
        yield Row(f"{title}, drill, beside the plain restore", "wall ≥ 0.8", plain, engine, whole, floor)
        bench.delete("BIG")
    if "verify" in only:
        yield from verify_rows(bench, kept, title, count)


def verify_rows(bench: Bench, kept: str, title: str, count: int) -> Iterator[Row]:
    """Full verification of one large backup, without numba and, where it is installed, with it."""
    for name in ("python", "numba") if importlib.util.find_spec("numba") else ("python",):
        command = [sys.executable, str(ENGINE), "verify", kept, name]
        cli, engine = rounds(
            count,
            lambda: measure([str(nats_cli()), "backup", "validate", kept], bench.directory / "output"),
            lambda command=command: measure(command, bench.directory / "output"),  # type: ignore[misc]
        )
        goal = "wall ≥ 1.0" if name == "numba" else "wall ≥ 0.2"
        yield Row(f"{title}, full verification, {name}, all processors", goal, cli, engine, None)


def look_rows(bench: Bench, count: int) -> Iterator[Row]:
    """A look at a large cluster, beside the report of the command line, which has far less in it."""
    asyncio.run(large.fill(bench.endpoint))
    time.sleep(5)
    connection = bench.endpoint.connection("sys")
    report = [str(nats_cli()), *bench.endpoint.cli_arguments("sys"), "server", "report", "jetstream"]
    inner: dict[str, Side] = {"sample": Side(), "assessment": Side()}

    def look() -> Figure:
        log = bench.directory / "look"
        figure = measure([sys.executable, str(Path(large.__file__)), json.dumps(connection)], log)
        found = json.loads(log.read_text())
        assert found["counts"] == [large.SERVERS, large.STREAMS, large.CONSUMERS], found
        for name, side in inner.items():
            side.figures.append(Figure(found[name][0], found[name][1], found["memory"]))
        return figure

    cli, engine = rounds(count, lambda: measure([*report, str(large.SERVERS)], bench.directory / "report"), look)
    defaults = {**connection, "sample_interval": 0}
    started = time.perf_counter()
    played = play([{"natsops.jetstream.jetstream_cluster_info": {"streams": False}}], defaults=defaults)
    whole = time.perf_counter() - started
    assert not played.results[0].get("failed"), played.results[0]
    title = f"a look at {large.SERVERS} servers, {large.STREAMS} streams, {large.CONSUMERS} consumers"
    yield Row(f"{title}: one sample, in a process", "wall < 1.5 s", cli, inner["sample"], None)
    yield Row("the same and all findings", "wall < 3 s, < 150 MiB", cli, inner["assessment"], None)
    yield Row("the same, the process's start included", "", cli, engine, whole)


def measured(only: set[str], count: int, size: int, without: str) -> Iterator[Row]:
    """The rows that are asked for, one after the other."""
    with tempfile.TemporaryDirectory(prefix="natsops-bench-") as temporary:
        directory = Path(temporary)
        if without:
            (directory / "hiding").mkdir()
            (directory / "hiding" / f"{without}.py").write_text("raise ImportError")
            HIDING.append(str(directory / "hiding"))
        if only & {"backup", "restore", "far"}:
            with Server(Options()) as server:
                yield from main_rows(Bench(server, directory), count, only - {"tls"})
        if "tls" in only:
            with Server(Options(tls="server", auth="jwt")) as server:
                yield from main_rows(Bench(server, directory), count, {"tls"})
        if only & {"progress", "far_restore", "drill", "verify"}:
            with Server(Options()) as server:
                yield from big_rows(Bench(server, directory), count, only, size)
        if "undo" in only:
            with Server(Options()) as server:
                yield from undo.rows(Bench(server, directory), count, size)
        for form, version in small_messages.FORMATS.items():
            if f"small_{form.lower()}" in only:
                with Server(Options(version=version)) as server:
                    yield from small_messages.rows(Bench(server, directory), count, MESSAGES, form)
        if only & {"copy", "encrypted"}:
            with Server(Options()) as server, ObjectStore() as store:
                yield from copies.large_rows(Bench(server, directory), store, count, only, size)
        if "fetch" in only:
            with Server(Options()) as server, ObjectStore() as store:
                yield from copies.restore_rows(Bench(server, directory), store, count)
        if only & {"account", "again", "single"}:
            with Server(Options()) as server:
                yield from small_rows(Bench(server, directory), count, only)
        if "cluster" in only:
            with Cluster(Options()) as cluster:
                names = asyncio.run(fill_small(cluster, 3))
                bench = Bench(cluster, directory)
                kept = str(directory / "kept-cluster")
                bench.engine("backup", kept)
                title = f"account of {SMALL_STREAMS} small R3 streams, restore, 3 servers"
                yield account_restore(bench, names, kept, title, "wall ≥ 3", count)
        yield from tenants.rows(directory, count) if "tenants" in only else ()
        yield from replicated.rows(directory, count, MESSAGES) if "replicated" in only else ()
        if only & continuous.ROWS:
            with Server(Options()) as server:
                yield from continuous.rows(Bench(server, directory), server, count, only, size)
        yield from aged.event_rows(directory, count) if "events_increment" in only else ()
        if "look" in only:
            with Cluster(Options(), size=large.SERVERS) as cluster:
                yield from look_rows(Bench(cluster, directory), count)


def main() -> None:
    """Measure what is asked for; print each row when it is known."""
    every = [
        "backup",
        "progress",
        "restore",
        "far",
        "tls",
        "far_restore",
        "drill",
        "verify",
        "copy",
        "encrypted",
        "fetch",
        "account",
        "small_v2",
        "small_v1",
    ]
    every += ["again", "single", "cluster", "look", "places", "follow", "playbook", "undo", *sorted(continuous.ROWS)]
    every += ["events_increment", "aged", "chains", "tenants", "runbooks", "replicated", "sizing"]
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", default=",".join(every), help=f"rows to measure: {', '.join(every)}")
    parser.add_argument("--large", action="store_true", help="1 GB also in the rows that have 300 MB")
    parser.add_argument("--seconds", type=int, default=60, help="how long each row of `follow` runs")
    parser.add_argument("--cases", default=",".join(continuous.CASES), help="the rows of `follow`: %(default)s")
    parser.add_argument("--without", choices=["google_crc32c"], help="hide this library, to see what it gains")
    options = parser.parse_args()
    only = set(options.only.split(","))
    today = datetime.datetime.now(datetime.timezone.utc).date()
    print(
        f"{today}, {os.cpu_count()} cores, {platform.machine()}, Python {platform.python_version()},"
        f" nats-server {Options().version}, nats CLI 0.5.1; medians of {options.rounds}\n\n{heading()}",
        flush=True,
    )
    for row in measured(only, options.rounds, GIB if options.large else 300 * MIB, options.without):
        print(line(row), flush=True)
    tables = {
        "places": copies.traffic(options.rounds),
        "follow": continuous.follow(options.seconds, options.cases.split(",")),
        "aged": aged.table(options.seconds),
        "chains": chains.table(),
        "sizing": recovery.table(),
        "playbook": playbook.table(options.rounds),
        "runbooks": tenants.table(),
    }
    for name, table in tables.items():
        if name in only:
            print()
            for text in table:
                print(text, flush=True)


if __name__ == "__main__":
    main()
