# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Time and memory of the modules at 100, 1,000 and 10,000 streams, on five servers, with two consumers for each stream.

The exponent says how the time grows between the two largest sizes: 1.0 is linear. Each module is a whole process.
"""

from __future__ import annotations

import argparse
import asyncio
import dataclasses
import datetime
import json
import math
import os
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from bench.measuring import Figure, measure_module, together
from servers import Cluster, Options, oracle
from servers.ansible import collections_path
from servers.config import User

RESTORED = 1000


async def fill(cluster: Any, user: str, count: int, *, create: bool = True) -> None:
    """Give the first streams of an account one more message. With `create`, make them and their consumers first."""
    client = await oracle.connect(cluster, user)
    reader, slots = oracle.connection_reader(cluster, client, 120), asyncio.Semaphore(32)

    async def one(name: str) -> None:
        async with slots:
            if create:
                await reader.ask(f"STREAM.CREATE.{name}", {"name": name, "subjects": [name]})
                for consumer in ("one", "two"):
                    body = {"stream_name": name, "config": {"durable_name": consumer, "ack_policy": "explicit"}}
                    await reader.ask(f"CONSUMER.DURABLE.CREATE.{name}.{consumer}", body)
            await oracle.store(client, name, bytes(200))

    await asyncio.gather(*(one(f"S{number:05}") for number in range(count)))
    await client.close()


def add_history(account: Path, count: int) -> None:
    """Add a set for each of so many earlier days. They share the backups of the newest one."""
    sys.path.append(str(collections_path()))
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import set_file

    newest = (account / "latest").resolve()
    about = set_file.load(str(newest))
    assert about
    files = {name: os.listdir(newest / name) for name in about.streams}
    for days in range(1, count + 1):
        day = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(days=days)
        place = f"{account}/{day:%Y%m%dT%H%M%SZ}"
        os.mkdir(place)
        for name, own in files.items():
            os.mkdir(f"{place}/{name}")
            for file in own:
                os.link(f"{newest}/{name}/{file}", f"{place}/{name}/{file}")
        Path(f"{place}.json").write_bytes(set_file.content_of(dataclasses.replace(about, finished_at=day.isoformat())))


def rows(streams: int, accounts: int, sets: int, root: Path) -> Iterator[tuple[str, Figure]]:
    """Measure at one size. Where a module works on one account, the times of all accounts add up."""
    names, each = [f"A{number}" for number in range(accounts)], streams // accounts
    options = Options(users=tuple(User(name, name) for name in names))
    repository = root / "repository"

    def run(module: str, **given: Any) -> Figure:
        # As a runbook asks. That takes more memory than a result in a file.
        whole = {} if module == "backup_prune" else {"result_file": "none"}
        return measure_module(module, {**given, **whole}, root / "result")

    with Cluster(options, size=5) as cluster:

        def back_up(transferred: int) -> Figure:
            figures = []
            for name in names:
                given = {"path": f"{repository}/{name}", "sets": True, "mode": "auto"}
                figures.append(run("account_backup", **cluster.connection(name), **given))
                assert json.loads((root / "result").read_text())["summary"]["transferred"] == transferred
            return together(*figures)

        for name in names:
            asyncio.run(fill(cluster, name, each))
        yield "first backup", back_up(each)
        for name in names:
            add_history(repository / name, sets - 1)
        os.sync()
        yield "backup, nothing changed", back_up(0)
        for name in names:
            asyncio.run(fill(cluster, name, math.ceil(each / 100), create=False))
        yield "backup, 1 % changed", back_up(math.ceil(each / 100))
        system = {**cluster.connection("sys"), "sample_interval": 0}
        yield "assess: the cluster against its backups", run("cluster_info", **system, backups=[str(repository)])
        yield "assess: the newest backups", run("backup_info", path=str(repository), set="latest", newest_only=True)
        yield "simulate_loss", run("cluster_info", **system, simulate_loss=["n2"], streams=False)
        some = {"path": f"{repository}/A0", "set": "latest", "streams": ["S00*"]}
        yield f"restore of up to {RESTORED:,} streams", run("account_restore", **cluster.connection("other"), **some)
        assert len(oracle.stream_names(cluster, "other")) == min(each, RESTORED)
    yield "report", run("backup_report", path=str(repository), dest=f"{root}/page.html")
    yield (
        "prune of one set",
        together(*[run("backup_prune", path=f"{repository}/{name}", keep_last=sets) for name in names]),
    )


def main() -> None:
    """Measure each size, and print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--streams", type=int, nargs="+", default=[100, 1000, 10000])
    parser.add_argument("--accounts", type=int, default=1, help="they share the streams; one is the hardest case")
    parser.add_argument("--sets", type=int, default=30, help="each takes 4 kB of disk for each stream")
    options = parser.parse_args()
    table: dict[str, list[Figure]] = {}
    for streams in options.streams:
        with tempfile.TemporaryDirectory(prefix="natsops-scale-") as root:
            for title, figure in rows(streams, options.accounts, options.sets, Path(root)):
                print(
                    f"{streams:,}, {title}: {figure.wall:.1f} s, CPU {figure.cpu:.1f} s, {figure.memory:.0f} MiB",
                    flush=True,
                )
                table.setdefault(title, []).append(figure)
    sizes = options.streams
    print(
        f"\n| work | {' | '.join(f'{size:,} streams' for size in sizes)} | exponent |\n|---|"
        + "---:|" * (len(sizes) + 1)
    )
    for title, figures in table.items():
        cells = " | ".join(f"{one.wall:.1f} s, {one.memory:.0f} MiB" for one in figures)
        growth = f"{math.log(figures[-1].wall / figures[-2].wall, sizes[-1] / sizes[-2]):.2f}" if sizes[1:] else ""
        print(f"| {title} | {cells} | {growth} |")


if __name__ == "__main__":
    main()
