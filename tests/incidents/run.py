# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judge the reports after random incidents: `make incidents INCIDENTS_ARGS='--seeds 200'`."""

from __future__ import annotations

import argparse
import collections
import dataclasses
import functools
import multiprocessing
import os
import random
import shutil
import tempfile
import time
import traceback
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from lifetime.run import use_collection
from servers.binaries import DEFAULT_SERVER, nats_server
from servers.config import Options
from servers.server import Server
from tools.blame import blame
from tools.checkout import CACHE, ROOT
from tools.load import wait_for_cpu

from .draws import Step, draw
from .judge import TOOLS, VERDICTS, Finding
from .play import Play
from .reports import UNSURE

Counts = collections.Counter[tuple[str, str, bool]]


@dataclasses.dataclass
class Outcome:
    """`lines`: the steps, with the first finding of each kind below its step."""

    title: str
    lines: list[str] = dataclasses.field(default_factory=list)
    labels: list[str] = dataclasses.field(default_factory=list)
    counts: Counts = dataclasses.field(default_factory=collections.Counter)

    def add(self, findings: list[Finding]) -> None:
        for one in findings:
            if one.label not in self.labels:
                self.labels.append(one.label)
                self.lines.append(f"    FINDING {one.label}. {one.detail}")


@functools.cache
def _spare(version: str, directory: Path) -> Server:
    """One for each worker, with which it ends. A module without a login would also go there."""
    server = Server(Options(version=version), root=directory / f"spare-{os.getpid()}").start()
    os.environ["NATS_URL"] = server.url
    return server


def play(options: argparse.Namespace, directory: Path, seed: int) -> Outcome:
    wait_for_cpu()
    case, home, began = draw(seed), directory / str(seed), time.monotonic()
    outcome = Outcome(f"seed {seed}: {case}")
    with open(options.logs / f"{seed}.log", "w", encoding="utf-8") as file:
        log = functools.partial(print, file=file, flush=True)
        log(outcome.title)
        game = Play(seed, case, _spare(options.version, directory), home, log)
        try:
            game.world.endpoint.start()
            for step in (Step("fill"), *case.steps):
                log(step)
                outcome.lines.append(f"  {step}")
                known = len(game.judge.findings)
                try:
                    game.step(step)
                finally:
                    outcome.add(game.judge.findings[known:])
                    for one in game.judge.findings[known:]:
                        log(f"  FINDING {one.label}. {one.detail}")
        except Exception as error:  # the findings so far, and the other seeds, still count
            log(traceback.format_exc())
            blamed = blame(error, touched=bool(outcome.lines), log=game.world.endpoint.log())
            outcome.add([Finding(blamed, "aborted", "exception", traceback.format_exc(limit=-1, chain=False))])
        finally:
            game.world.endpoint.close()
        log(f"CPU milliseconds: {dict(game.host.cpu)}")
    shutil.rmtree(options.logs / str(seed), ignore_errors=True)
    if outcome.labels:
        shutil.copytree(home, options.logs / str(seed), symlinks=True)
    shutil.rmtree(home)
    outcome.title += f", {time.monotonic() - began:.0f} s"
    outcome.counts = game.judge.counts
    return outcome


def summary(counts: Counts) -> str:
    """The verdicts of each tool. The share of "cannot tell" is of all its reports, and of those during a loss."""
    rows = [["", *VERDICTS, "cannot tell: all", "during a loss"]]
    for tool in (*TOOLS, "all"):
        own = [(verdict, due, number) for (name, verdict, due), number in counts.items() if tool in (name, "all")]
        rows.append([tool, *(str(sum(number for one, _, number in own if one == verdict)) for verdict in VERDICTS)])
        for part in (own, [one for one in own if one[1]]):
            unsure, total = sum(one[2] for one in part if one[0] == UNSURE), sum(one[2] for one in part)
            rows[-1].append(f"{unsure / (total or 1):.0%} of {total}")
    widths = [max(map(len, column)) for column in zip(*rows)]
    return "\n".join("  ".join(cell.rjust(width) for cell, width in zip(row, widths)) for row in rows)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--seeds", type=int, default=20, help="how many (20)")
    add("--first", type=int, default=random.randrange(10**9), help="count seeds from this one (a fresh one)")
    add("--seed", type=int, nargs="+", help="play only these seeds")
    add("--jobs", type=int, default=10, help="seeds at once; they mostly wait (10)")
    add("--version", default=DEFAULT_SERVER, help=f"of nats-server ({DEFAULT_SERVER})")
    add("--collection", type=Path, help="another checkout, whose modules and roles are judged")
    add("--logs", type=Path, default=CACHE / "incidents", help="for the logs, and the files of failed seeds")
    return parser.parse_args()


def main() -> int:
    options = parse()
    seeds = options.seed or range(options.first, options.first + options.seeds)
    same = f" --version {options.version}" + (f" --collection {options.collection}" if options.collection else "")
    options.logs.mkdir(parents=True, exist_ok=True)
    nats_server(options.version)
    # With so little data, more threads and garbage collections only cost the servers time.
    os.environ.update(GOMAXPROCS="1", GOGC="400")
    failed, counts = collections.defaultdict(list), Counts()
    with tempfile.TemporaryDirectory(prefix="natsops-incidents-") as directory:
        use_collection(options.collection or ROOT, Path(directory))
        with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("spawn")) as pool:
            for seed, outcome in zip(seeds, pool.map(functools.partial(play, options, Path(directory)), seeds)):
                print(outcome.title, flush=True)
                if outcome.labels:
                    print(*outcome.lines, f"  Log: {options.logs / str(seed)}.log", sep="\n")
                    print(f"  Repeat: make incidents INCIDENTS_ARGS='--seed {seed}{same}'", flush=True)
                counts += outcome.counts
                for label in outcome.labels:
                    failed[label].append(seed)
    for label, own in sorted(failed.items()):
        print(f"{label}: seeds", *own)
    print(summary(counts))
    print(f"{len(seeds)} seeds, {len(set().union(*failed.values()))} with findings")
    return 1 if failed else 0
