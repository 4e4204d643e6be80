# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulate the life of a backup repository: `make lifetime LIFETIME_ARGS='--seeds 20'`."""

from __future__ import annotations

import argparse
import collections
import contextlib
import functools
import multiprocessing
import os
import random
import shutil
import sys
import tempfile
import time
import traceback
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from tools.blame import blame
from tools.checkout import CACHE, ROOT
from tools.load import wait_for_cpu

from . import traffic
from .host import LAYOUTS, ROTATION
from .judge import Finding
from .life import Life
from .planted import PLANTED
from .report import Report


def play(options: argparse.Namespace, seed: int | str) -> Report:
    """`seed`: of a life, or one of `traffic.SETUPS`."""
    wait_for_cpu()
    report, began = Report(options.logs / f"{seed}.log"), time.monotonic()
    with contextlib.ExitStack() as stack:
        home = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="natsops-lifetime-")))
        try:
            if isinstance(seed, str):
                traffic.month(seed, home, report, stack)
            else:
                layout = options.layout or ROTATION[seed % len(ROTATION)]
                Life(seed, layout, options.plant, home, report, stack).live(options.days, options.stress or 1)
        except Exception as error:  # the findings so far, and the other seeds, still count
            report.log(traceback.format_exc())
            report.add([Finding(f"aborted_by_{blame(error)}", traceback.format_exc(limit=-1))])
        shutil.rmtree(options.logs / str(seed), ignore_errors=True)
        if report.findings:
            shutil.copytree(home, options.logs / str(seed), symlinks=True)
    times = os.times()
    report.cpu.update(test=int(sum(times[:2]) * 1000), servers=int(sum(times[2:4]) * 1000))
    report.log(f"CPU milliseconds: {dict(report.cpu)}")
    report.title += f"; {report.day} days in {time.monotonic() - began:.0f} s, {report.cpu.total() / 1000:.0f} s of CPU"
    return report


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--seeds", type=int, default=5, help="how many lives (5)")
    add("--first", type=int, default=random.randrange(10**9), help="count seeds from this one (a fresh one)")
    add("--seed", type=int, nargs="+", help="play only these seeds")
    add(
        "--traffic", nargs="*", choices=traffic.SETUPS, help="instead of lives, count the uploads of these setups (all)"
    )
    add("--days", type=int, default=100, help="simulated days of each life (100)")
    add("--layout", choices=LAYOUTS, help="by default the seed chooses")
    add("--stress", type=int, help="multiply the rates of faults and events")
    add("--jobs", type=int, default=3, help="lives at once (3)")
    add("--collection", type=Path, help="another checkout, whose modules and roles are judged")
    add("--plant", choices=PLANTED, default="", help="a bug that must be found")
    add("--logs", type=Path, default=CACHE / "lifetime", help="for the logs, and the files of failed lives")
    return parser.parse_args()


def use_collection(checkout: Path, directory: Path) -> None:
    """Let new processes import this checkout, and none of the user's servers and credentials."""
    link = directory / "ansible_collections" / "natsops" / "jetstream"
    link.parent.mkdir(parents=True)
    link.symlink_to(checkout.resolve())
    sys.path.insert(0, str(directory))
    os.environ["PYTHONPATH"] = os.pathsep.join([str(directory), str(ROOT / "tests")])
    for name in [name for name in os.environ if name.startswith(("NATS_", "AWS_", "AZURE_", "GOOGLE_", "XDG_"))]:
        del os.environ[name]


def main() -> int:
    options = parse()
    seeds: list[int | str] = list(options.seed or range(options.first, options.first + options.seeds))
    if options.traffic is not None:
        seeds, options.days = list(options.traffic or traffic.SETUPS), traffic.DAYS
    same = "".join(
        f" --{name} {value}"
        for name in ("days", "stress", "layout", "collection", "plant")
        if (value := vars(options)[name])
    )
    # With so little data, more threads and garbage collections only cost the servers time.
    os.environ.update(GOMAXPROCS="1", GOGC="400", TOKIO_WORKER_THREADS="1", MINIO_SCANNER_SPEED="slowest")
    failed = collections.defaultdict(list)
    with tempfile.TemporaryDirectory(prefix="natsops-lifetime-") as directory:
        use_collection(options.collection or ROOT, Path(directory))
        with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("spawn"), max_tasks_per_child=1) as pool:
            for seed, report in zip(seeds, pool.map(functools.partial(play, options), seeds)):
                print(report, flush=True)
                if report.findings:
                    which = "traffic" if isinstance(seed, str) else "seed"
                    print(
                        f"  Log: {report.path}\n  Repeat: make lifetime LIFETIME_ARGS='--{which} {seed}{same}'",
                        flush=True,
                    )
                for label in report.findings:
                    failed[label].append(seed)
    for label, own in sorted(failed.items()):
        print(f"{label}: seeds", *own)
    print(f"{len(seeds)} lives of {options.days} days, {len(set().union(*failed.values()))} with findings")
    return 1 if failed else 0
