# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What `ansible-playbook` costs around the work, part by part. The stream is tiny, so the work is almost nothing."""

from __future__ import annotations

import asyncio
import json
import os
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from bench.measuring import MIB, Bench
from bench.streams import fill
from servers import Options, Server
from servers.ansible import COLLECTION, playbook_environment

TIMED = Path(__file__).with_name("timed")
PING = "one task: `ping`"
PARTS = ("pack", "compile", "import", "work")
COLUMNS = {
    "wall": "{:.2f} s",
    "ratio": "**{:.2f}**",
    "CPU": "{:.2f} s",
    "Ansible and its tasks": "{:.2f} s",
    **dict.fromkeys(PARTS, "{:.2f} s"),
    "tasks": "{:.0f}",
    "modules packed": "{:.0f}",
    "modules run": "{:.0f}",
    "kB packed": "{:,.0f}",
}


def parts(directory: Path, play: dict[str, Any], *, timed: bool) -> dict[str, float]:
    """Run a play with Ansible's default settings. Returns a figure for each of COLUMNS but the ratio.

    `timed`: measure the parts. That slows the modules down.
    """
    playbook, log = directory / "play.yml", directory / "timed"
    playbook.write_text(json.dumps([play]))
    log.write_text("")
    environment = playbook_environment(directory, PYTHONPATH=str(TIMED), NATSOPS_TIMED=str(log) if timed else "")
    command = [sys.executable, "-m", "ansible", "playbook", str(playbook)]
    before, started = resource.getrusage(resource.RUSAGE_CHILDREN), time.perf_counter()
    done = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    wall, after = time.perf_counter() - started, resource.getrusage(resource.RUSAGE_CHILDREN)
    if done.returncode:
        raise RuntimeError(os.fsdecode(done.stdout + done.stderr))
    lines = [line.split() for line in log.read_text().splitlines()]
    seconds = {part: sum(float(line[1]) for line in lines if line[0] == part) for part in PARTS}
    counts = Counter(line[0] for line in lines)
    cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return {
        "wall": wall,
        "CPU": cpu,
        "Ansible and its tasks": cpu - sum(seconds.values()),
        **seconds,
        "tasks": done.stdout.count(b"\nTASK ["),
        "modules packed": counts["pack"],
        "modules run": counts["work"],
        "kB packed": sum(int(line[2]) for line in lines) / 1000,
    }


def _round(bench: Bench, *, timed: bool) -> Iterator[tuple[str, dict[str, float]]]:
    """Each play once, with its title."""
    login = bench.endpoint.connection("app")

    def tasks(*given: dict[str, Any]) -> dict[str, float]:
        return parts(bench.directory, {"hosts": "localhost", "gather_facts": False, "tasks": list(given)}, timed=timed)

    def module(name: str, **options: Any) -> tuple[str, dict[str, float]]:
        return f"one task: `jetstream_{name}`", tasks({f"{COLLECTION}.jetstream_{name}": {**login, **options}})

    def runbook(name: str, *, packed: bool) -> tuple[str, dict[str, float]]:
        variables = {
            "jetstream_accounts": [{"name": "APP", **login}],
            "jetstream_repository": repository,
            "jetstream_reports": bench.path("reports"),
            "natsops_pack_modules": packed,
        }
        play = {"ansible.builtin.import_playbook": f"{COLLECTION}.{name}", "vars": variables}
        return f"the playbook `{name}`{', packed' if packed else ''}", parts(bench.directory, play, timed=timed)

    kept = bench.path("kept")
    yield "no task", tasks()
    yield PING, tasks({"ansible.builtin.ping": {}})
    yield module("stream_backup", stream="TINY", path=kept)
    bench.delete("TINY")
    yield module("stream_restore", path=kept)
    for packed in (False, True):
        repository = bench.path("repository")
        yield runbook("backup", packed=packed)
        bench.delete("TINY")
        yield runbook("restore", packed=packed)


def table(count: int) -> Iterator[str]:
    """The lines of a Markdown table with the medians of `count` rounds.

    The ratio is the time of `ping` over that of the row. All later times are CPU times, from one more round.
    """
    found: dict[str, list[float]] = {}
    with tempfile.TemporaryDirectory(prefix="natsops-bench-") as directory, Server(Options()) as server:
        asyncio.run(fill(server, "TINY", MIB // 16))
        bench = Bench(server, Path(directory))
        for _number in range(count):
            for title, figures in _round(bench, timed=False):
                found.setdefault(title, []).append(figures["wall"])
        last = dict(_round(bench, timed=True))
    yield f"| play | {' | '.join(COLUMNS)} |"
    yield "|---|" + "---:|" * len(COLUMNS)
    ping = statistics.median(found[PING])
    for title, times in found.items():
        wall = statistics.median(times)
        figures = {**last[title], "wall": wall, "ratio": ping / wall}
        cells = [form.format(figures[name]) for name, form in COLUMNS.items()]
        yield f"| {title} | {' | '.join(cells)} |"
