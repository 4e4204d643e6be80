# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""How processes are measured, and the table of the results."""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import statistics
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import nats

from servers import PASSWORD, Cluster, Server
from servers.ansible import CHECKOUT, COLLECTION, collections_path
from servers.binaries import nats_cli

MIB = 1 << 20
#: Directories with modules that hide a library from the measured processes.
HIDING: list[str] = []
ENGINE = Path(__file__).with_name("engine.py")
# Linux counts the memory of a parent as that of its child. So a small process starts the one that is measured.
_TIMER = """
import os, sys, time
started = time.perf_counter()
child = os.posix_spawnp(sys.argv[1], sys.argv[1:], os.environ, file_actions=[(os.POSIX_SPAWN_DUP2, 2, 1)])
_pid, status, usage = os.wait4(child, 0)
print(time.perf_counter() - started, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)
sys.exit(bool(status))
"""


@dataclass
class Figure:
    """What one process took: seconds of wall clock and of CPU, MiB of memory at its largest."""

    wall: float
    cpu: float
    memory: float


@dataclass
class Side:
    """One competitor's figures over the rounds."""

    figures: list[Figure] = field(default_factory=list)

    def median(self, name: str) -> float:
        return statistics.median(getattr(figure, name) for figure in self.figures)


@dataclass
class Row:
    """A line of the table. `play` is the wall time of the same work as an ansible-playbook run.

    `floor`: the least program that does the same work.
    """

    title: str
    goal: str
    cli: Side
    engine: Side
    play: float | None
    floor: Side | None = None


class Failed(RuntimeError):
    """A process ended badly; `figure` is what it took until then."""

    def __init__(self, message: str, figure: Figure) -> None:
        super().__init__(message)
        self.figure = figure


def measure(command: list[str], log: Path, **variables: str) -> Figure:
    """Run a process to its end. Raises Failed with its output when it fails."""
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join([*HIDING, str(collections_path())])}
    environment.update(variables, BENCH_PASSWORD=PASSWORD, ANSIBLE_COLLECTIONS_PATH=str(collections_path()))
    environment.update(ANSIBLE_HOME=str(log.with_name("ansible")), ANSIBLE_REMOTE_TMP=str(log.with_name("ansible")))
    # Compiling is a part of the column ansible-playbook, on every machine.
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    with log.open("wb") as output:
        process = subprocess.run(
            [sys.executable, "-S", "-c", _TIMER, *command],
            stdout=subprocess.PIPE,
            stderr=output,
            env=environment,
            check=False,
        )
    figure = Figure(*map(float, process.stdout.split()))
    if process.returncode:
        raise Failed(f"{command} failed: {log.read_text(errors='replace')[-2000:]}", figure)
    return figure


def together(*parts: Figure) -> Figure:
    """The figures of processes that run one after the other."""
    return Figure(sum(one.wall for one in parts), sum(one.cpu for one in parts), max(one.memory for one in parts))


def measure_module(name: str, options: dict[str, Any], log: Path, **variables: str) -> Figure:
    """Run `jetstream_<name>` as a process. `log` gets its result."""
    given = log.with_suffix(".options")
    given.write_text(json.dumps({"ANSIBLE_MODULE_ARGS": options}))
    return measure(
        [sys.executable, str(CHECKOUT / f"plugins/modules/jetstream_{name}.py"), str(given)], log, **variables
    )


class Bench:
    """One server or cluster to measure on, and a directory to write to."""

    def __init__(self, endpoint: Server | Cluster, directory: Path, url: str = "") -> None:
        self.endpoint = endpoint
        self.directory = directory
        self.url = url or endpoint.url
        self._log = directory / "output"

    def cli(self, *words: str) -> Figure:
        """The command line's figures. `sync` follows a backup, so that both sides end with their data on the disk."""
        command = [str(nats_cli()), f"--server={self.url}", *self.endpoint.setup.cli_arguments("app"), *words]
        writes = words[0] == "backup" and words[1] in ("stream", "account")
        return measure(["sh", "-c", '"$@" && sync', "sh", *command] if writes else command, self._log)

    def engine(self, *words: str) -> Figure:
        """The figures of a backup or restore module, for a path and perhaps a stream. engine.py has other verbs."""
        verb, *rest = words
        if verb in ("backup", "restore"):
            options = {
                **self.endpoint.connection("app"),
                "servers": [self.url],
                **dict(zip(("path", "stream"), rest, strict=False)),
            }
            return measure_module(f"{'stream' if 'stream' in options else 'account'}_{verb}", options, self._log)
        login = json.dumps(self.endpoint.connection("app"))
        return measure([sys.executable, str(ENGINE), verb, self.url, *rest], self._log, BENCH_LOGIN=login)

    def least(self, program: str, verb: str, *words: str) -> Figure:
        """The figures of least_small.py or least_large.py: a row's floor."""
        return measure(
            [sys.executable, str(ENGINE.with_name(f"least_{program}.py")), verb, self.url, *words], self._log
        )

    def play(self, module: str, **arguments: Any) -> float:
        """Seconds of a whole ansible-playbook run of one module."""
        return self.played(module, **arguments).wall

    def played(self, module: str, **arguments: Any) -> Figure:
        """The figures of a whole ansible-playbook run of one module."""
        options = {**self.endpoint.connection("app"), "servers": [self.url]} if not module.startswith("backup_") else {}
        task = {f"{COLLECTION}.jetstream_{module}": {**options, **arguments}}
        playbook = self.directory / "play.yml"
        playbook.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": [task]}]))
        return measure([sys.executable, "-m", "ansible", "playbook", str(playbook)], self._log)

    def path(self, name: str) -> str:
        """A path that does not exist."""
        path = self.directory / name
        shutil.rmtree(path, ignore_errors=True)
        Path(f"{path}.json").unlink(missing_ok=True)
        return str(path)

    def delete(self, *streams: str) -> None:
        """Remove streams, if they are there, and wait until they are gone."""

        async def work() -> None:
            client = await nats.connect(self.endpoint.urls, **self.endpoint.auth("app"))
            for stream in streams:
                await client.request(f"$JS.API.STREAM.DELETE.{stream}", b"", timeout=30)
            await client.close()

        asyncio.run(work())

    def whole(self, count: int) -> set[str]:
        """The streams that have so many messages."""

        async def work() -> set[str]:
            client = await nats.connect(self.endpoint.urls, **self.endpoint.auth("app"))
            js = client.jetstream(timeout=30)
            found: set[str] = set()
            offset = 0
            while page := await js.streams_info(offset=offset):
                found |= {str(one.config.name) for one in page if one.state.messages == count}
                offset += len(page)
            await client.close()
            return found

        return asyncio.run(work())


def rounds(count: int, *runs: Callable[[], Figure]) -> list[Side]:
    """All sides in turn, `count` times."""
    sides = [Side() for _run in runs]
    for _round in range(count):
        for side, run in zip(sides, runs, strict=True):
            os.sync()  # what the last side left unwritten would slow down this one
            side.figures.append(run())
    return sides


def heading() -> str:
    """The head of the Markdown table."""
    columns = (
        "work, goal, wall of CLI, wall, **ratio**, CPU of CLI, CPU, ratio, memory of CLI, memory, ansible-playbook,"
        " wall of floor, ratio, CPU of floor, ratio"
    )
    return f"| {columns.replace(chr(44), ' |')} |\n|---|---|" + "---:|" * 13


def line(row: Row) -> str:
    """A row of the Markdown table."""
    cells = [row.title, row.goal]
    for name in ("wall", "cpu"):
        cli, engine = row.cli.median(name), row.engine.median(name)
        ratio = f"{cli / engine:.2f}"
        cells += [f"{cli:.2f} s", f"{engine:.2f} s", f"**{ratio}**" if name == "wall" else ratio]
    cells += [f"{row.cli.median('memory'):.0f} MiB", f"{row.engine.median('memory'):.0f} MiB"]
    cells.append(f"{row.play:.2f} s" if row.play is not None else "")
    for name in ("wall", "cpu"):
        least = row.floor.median(name) if row.floor else 0
        cells += [f"{least:.2f} s", f"{row.cli.median(name) / least:.2f}"] if least else ["", ""]
    return f"| {' | '.join(cells)} |"
