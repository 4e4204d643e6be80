# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whole runbooks on many accounts with one small stream each, beside the `nats` CLI in a shell loop."""

from __future__ import annotations

import asyncio
import json
import random
import shlex
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from bench.measuring import Bench, Figure, Row, measure, rounds
from servers import Options, Server, bulk, oracle
from servers.ansible import COLLECTION
from servers.binaries import nats_cli
from servers.config import User

ACCOUNTS, MESSAGES = 200, 10
SIZES = (200, 2000)


def options(count: int) -> Options:
    return Options(users=tuple(User(f"T{number:04}", f"T{number:04}") for number in range(count)))


def names(server: Server) -> list[str]:
    return [user.name for user in server.setup.options.users]


def fill(server: Server, *, create: bool = True) -> None:
    """Add messages to the stream of each tenant."""

    async def one(name: str, slots: asyncio.Semaphore) -> None:
        async with slots:
            client = await oracle.connect(server, name)
            if create:
                await client.jetstream().add_stream(name="EVENTS", subjects=["events.>"])
            for _number in range(MESSAGES):
                await oracle.store(client, "events.order", bulk.event(random.Random(1)))
            await client.close()

    async def every() -> None:
        slots = asyncio.Semaphore(8)
        await asyncio.gather(*(one(name, slots) for name in names(server)))

    asyncio.run(every())


def runbook(bench: Bench, verb: str, **variables: Any) -> Figure:
    """The figures of `ansible-playbook natsops.jetstream.<verb>`. Its memory is that of its largest process."""
    server, inventory = bench.endpoint, bench.directory / "inventory.json"
    given = {
        "ansible_connection": "local",
        "ansible_python_interpreter": sys.executable,
        "jetstream_system": server.connection("sys"),
        "jetstream_accounts": [{"name": name, **server.connection(name)} for name in names(server)],
        "jetstream_repository": str(bench.directory / "repository"),
        "jetstream_reports": str(bench.directory / "reports"),
        **variables,
    }
    inventory.write_text(json.dumps({"all": {"hosts": {"localhost": {}}, "vars": given}}))
    command = [sys.executable, "-m", "ansible", "playbook", "-i", str(inventory), f"{COLLECTION}.{verb}"]
    return measure(command, bench.directory / "output", NATS_URL=bench.url)


def cli_loop(bench: Bench) -> Figure:
    """One backup after the other, and then `sync`, so that both sides end with their data on the disk."""
    root, script = bench.path("cli"), bench.directory / "loop.sh"
    calls = (
        [str(nats_cli()), *bench.endpoint.cli_arguments(name), "backup", "account", f"{root}/{name}", "--force"]
        for name in names(bench.endpoint)
    )
    script.write_text("\n".join(["set -e", *map(shlex.join, calls), "sync\n"]))
    return measure(["sh", str(script)], bench.directory / "output", XDG_CONFIG_HOME=str(bench.directory))


def rows(directory: Path, count: int) -> Iterator[Row]:
    """The playbook `backup`: into an empty repository, and again without a change."""
    with Server(options(ACCOUNTS)) as server:
        bench, title = Bench(server, directory), f"playbook `backup`, {ACCOUNTS} accounts of one small stream"
        fill(server)

        def first() -> Figure:
            bench.path("repository")
            return runbook(bench, "backup")

        yield Row(title, "wall ≥ 1.0", *rounds(count, lambda: cli_loop(bench), first), None)
        again = rounds(count, lambda: cli_loop(bench), lambda: runbook(bench, "backup"))
        yield Row(f"{title}, nothing changed", "wall ≥ 1.5", *again, None)


def _runs(count: int) -> Iterator[tuple[str, Figure]]:
    with tempfile.TemporaryDirectory(prefix="natsops-bench-") as temporary:
        directory = Path(temporary)
        with Server(options(count)) as server:
            bench = Bench(server, directory)
            fill(server)
            yield "`backup`", runbook(bench, "backup")
            yield "`backup`, nothing changed", runbook(bench, "backup")
            fill(server, create=False)
            copies = [{"dest": f"file://{directory}/copy", "keep": {"last": 1}}]
            (directory / "copy").mkdir()
            more = {"backup_keep": {"last": 1}, "jetstream_copies": copies}
            yield "`backup` with a copy and retention", runbook(bench, "backup", **more)
            for verb in ("assess", "verify", "history"):
                yield f"`{verb}`", runbook(bench, verb)
        with Server(options(count)) as empty:
            yield "`cluster_loss`", runbook(Bench(empty, directory), "cluster_loss", cluster_loss_confirm=empty.name)
            assert all(oracle.stream_names(empty, name) == ["EVENTS"] for name in names(empty)[:: count // 10])


def table(sizes: tuple[int, ...] = SIZES) -> Iterator[str]:
    """The lines of a Markdown table: one run of each runbook that loops over accounts, at each size."""
    found: dict[str, list[Figure]] = {}
    for count in sizes:
        for title, figure in _runs(count):
            found.setdefault(title, []).append(figure)
    yield f"| playbook | {' | '.join(f'{count:,} accounts' for count in sizes)} |"
    yield "|---|" + "---:|" * len(sizes)
    for title, figures in found.items():
        yield f"| {title} | {' | '.join(f'{one.wall:.1f} s, {one.memory:.0f} MiB' for one in figures)} |"
