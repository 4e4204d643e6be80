# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Play random cases on twins: `make twin TWIN_ARGS='--seconds 600'`. A fault prints its case and how to replay it."""

from __future__ import annotations

import argparse
import collections
import itertools
import random
import sys
import tempfile
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from servers.ansible import CHECKOUT
from tools.load import wait_for_cpu

from .case import Case, Fault, Void
from .families import FAMILIES, draw, play
from .planted import PLANTED, plant
from .shrink import shrink


def kind_of(error):
    return error and getattr(error, "kind", type(error).__name__)


def report(case, twins, error, lines=40):
    """The case, the end of what happened, and what is wrong."""
    text = str(error) if isinstance(error, Fault) else "".join(traceback.format_exception(error, limit=-5))
    return "\n".join([str(case), *(line[:1200] for line in twins.log[-lines:]), f"FAULT of the {twins.blamed}: {text}"])


def keep(words, ending, text):
    """Write a file that is named after the seed or the case in `words`."""
    path = CHECKOUT / ".cache" / "twin" / f"{Path(words.split()[1]).stem}{ending}"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"{text}\n", encoding="utf-8")
    return path


class Run:
    def __init__(self, options, collections_path):
        self._options, self._collections = options, collections_path
        self._lock = threading.Lock()
        self._deadline = time.monotonic() + options.seconds
        first = random.SystemRandom().randrange(10**9) if options.first is None else options.first
        self._seeds = iter(options.seed or itertools.islice(itertools.count(first), options.cases))
        self.counts, self.faults, self.voids = collections.Counter(), [], []

    def job(self):
        options = self._options
        while options.seed or options.cases or time.monotonic() < self._deadline:
            with self._lock:
                seed = next(self._seeds, None)
            if seed is None or len(self.faults) >= options.most:
                return
            wait_for_cpu()
            case = draw(seed, options.version, options.servers, options.family)
            if options.verb in (None, case.verb["do"]):
                self.one(case, f"--seed {seed}")

    def one(self, case, words):
        twins, error = play(case, self._collections)
        words += f" --family {case.family} --version {case.version} {'--cluster' if case.servers > 1 else '--single'}"
        with self._lock:
            self.counts.update(["cases", case.verb["do"], f"{case.version} x {case.servers}"])
            self.counts.update(twins.tally())
            if error:
                (self.voids if isinstance(error, Void) else self.faults).append((case, words, twins, error))
                # A race may not show again, so all that is known of it is kept at once.
                keep(words, ".log", "\n".join([report(case, twins, error, len(twins.log)), *twins.complaints]))
                text = str(error) if isinstance(error, Fault) else repr(error)
                print(f"{words}: {twins.blamed}: {text[:300]}", flush=True)

    def explain(self, case, words, twins, error):
        """Print a fault with its smallest case. Whether it shows again changes nothing: the run has failed."""
        options, seen = self._options, {str(case): (twins, error)}

        def fails(smaller):
            seen[str(smaller)] = play(smaller, self._collections)
            return kind_of(seen[str(smaller)][1]) == kind_of(error)

        case = shrink(case, fails, options.shrink, options.jobs)
        saved = keep(words, "-small.json", case)
        other = f" --collection {options.collection}" if options.collection != CHECKOUT else ""
        other += f" --plant {options.plant}" if options.plant else ""
        print(f"\n{report(case, *seen[str(case)])}")
        print(f"Replay: make twin TWIN_ARGS='{words}{other}'")
        print(f"As printed: make twin TWIN_ARGS='--case {saved.relative_to(CHECKOUT)}{other}'", flush=True)


def parse(words=None):
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--seconds", type=float, default=600, help="begin no case after this time (600)")
    add("--cases", type=int, help="play so many seeds, however long that takes")
    add("--seed", type=int, nargs="+", help="play only these seeds")
    add("--first", type=int, help="count seeds from this one, instead of from a fresh one")
    add("--case", type=Path, help="play the case in this file")
    add("--family", choices=sorted(FAMILIES), help="of verbs; by default the seed chooses")
    verbs = sorted({name for family in FAMILIES.values() for name in family.story.verbs})
    add("--verb", choices=verbs, help="skip the seeds that draw another one")
    add("--version", help="of nats-server; by default the seed chooses")
    add("--cluster", dest="servers", action="store_const", const=3, help="three servers; by default the seed chooses")
    add("--single", dest="servers", action="store_const", const=1, help="one server")
    add("--jobs", type=int, default=6, help="cases at once; most of a case is waiting (6)")
    add("--collection", type=Path, default=CHECKOUT, help="another checkout, whose modules are judged")
    add("--plant", choices=sorted(PLANTED), help="judge a copy of the collection with this bug")
    add("--shrink", type=float, default=120, help="seconds for shrinking each kind of fault (120)")
    add("--most", type=int, default=10, help="end after so many faults (10)")
    return parser.parse_args(words)


def main(words=None):
    options, began = parse(words), time.monotonic()
    with tempfile.TemporaryDirectory(prefix="natsops-twin-") as directory:
        if options.plant:
            plant(options.plant, options.collection, directory)
        else:
            link = Path(directory) / "ansible_collections" / "natsops" / "jetstream"
            link.parent.mkdir(parents=True)
            link.symlink_to(options.collection.resolve())
        run = Run(options, directory)
        if options.case:
            run.one(Case.load(options.case), f"--case {options.case}")
        else:
            with ThreadPoolExecutor(options.jobs) as pool:
                for job in [pool.submit(run.job) for _number in range(options.jobs)]:
                    job.result()
        took = time.monotonic() - began
        for fault in {kind_of(fault[3]): fault for fault in reversed(run.faults)}.values():
            run.explain(*fault)
    cases = run.counts.pop("cases", 0)
    print(f"\n{cases} cases in {took:.0f} s, {len(run.faults)} with a fault, {len(run.voids)} void")
    print(", ".join(f"{name}: {count}" for name, count in sorted(run.counts.items())))
    # More than that shows a fault of the application, which would hide those of the collection.
    return 1 if run.faults or len(run.voids) > cases / 100 else 0


if __name__ == "__main__":
    sys.exit(main())
