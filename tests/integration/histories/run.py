# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Play many histories: ``python -m integration.histories.run --count 500 --first 0 --version 2.15.4``.

A failure prints its seed. ``--first SEED --count 1 --shrink`` finds the steps that it needs.
"""

from __future__ import annotations

import argparse
import asyncio
import sys
import time
import traceback
from collections import Counter

from tools import checkout

# As `python -m integration.histories.run` it finds the collection by itself.
sys.path.insert(0, str(checkout.link_collection()))

from integration.histories.history import History, Step, draw
from servers.binaries import DEFAULT_SERVER
from servers.cluster import Cluster
from servers.config import Options
from servers.server import Server
from tools.blame import blame


def fails(server: Server | Cluster, seed: int, steps: list[Step], counts: Counter[str]) -> str:
    """Play a history; returns what went wrong, or an empty text."""
    history = History(server, seed, counts)
    try:
        asyncio.run(asyncio.wait_for(history.play(steps), 120))
    except Exception as error:  # whatever it is, the next history begins
        verdict = f"A defect of the {blame(error, log=server.log())}."
        return "\n".join([*history.log[-40:], traceback.format_exc(limit=-6)[-3000:], verdict])
    finally:
        nodes = server.nodes if isinstance(server, Cluster) else [server]
        for node in nodes:
            node.thaw()
        if not all(node.running for node in nodes):
            server.start()
    return ""


def shrink(server: Server | Cluster, seed: int, steps: list[Step]) -> list[Step]:
    """Leave out every step that the failure does not need."""
    at = 0
    while at < len(steps):
        fewer = steps[:at] + steps[at + 1 :]
        if fails(server, seed, fewer, Counter()):
            steps = fewer
        else:
            at += 1
    return steps


def main() -> int:
    """Play them, and print what failed and what happened."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--first", type=int, default=0)
    parser.add_argument("--count", type=int, default=100)
    parser.add_argument("--version", default=DEFAULT_SERVER)
    parser.add_argument("--cluster", action="store_true", help="three servers; each history kills the stream's leader")
    parser.add_argument("--shrink", action="store_true")
    parser.add_argument("--most", type=int, default=10, help="end after so many failures")
    options = parser.parse_args()
    counts: Counter[str] = Counter()
    failed, began = [], time.monotonic()
    chosen = Options(version=options.version)
    server: Server | Cluster = Cluster(chosen) if options.cluster else Server(chosen)
    with server:
        for seed in range(options.first, options.first + options.count):
            steps = draw(seed, kills=options.cluster)
            why = fails(server, seed, steps, counts)
            if why:
                failed.append(seed)
                print(f"--- seed {seed} on {options.version} failed:\n{why}", flush=True)
                if options.shrink:
                    steps = shrink(server, seed, steps)
                    print(f"needs {steps}\n{fails(server, seed, steps, counts)}", flush=True)
            if len(failed) >= options.most:
                break
    done = seed - options.first + 1
    print(f"{options.version}: {done} histories in {time.monotonic() - began:.0f} s, failed: {failed}")
    print(", ".join(f"{name} {count}" for name, count in counts.most_common()))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
