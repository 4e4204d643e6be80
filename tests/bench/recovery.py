# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The recovery time of the sizing calculator, beside measured restores into a cluster of three servers."""

from __future__ import annotations

import functools
import os
import random
import runpy
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from bench.measuring import measure_module
from servers import Cluster, Server, bulk, oracle
from servers.ansible import CHECKOUT

#: Streams, the messages of each, and the events in a message.
CASES = ((1, 1_000_000, 1), (24, 40_000, 1), (1, 300_000, 7), (1, 40_000, 110), (400, 10, 1))


def _payload(events: int, rng: random.Random) -> bytes:
    return b"\n".join(bulk.event(rng) for _event in range(events))


def _back_up(path: Path, names: list[str], messages: int, events: int) -> int:
    """Returns the bytes of the streams."""
    with Server() as server:
        for name in names:
            oracle.ask(server, f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"]})
            subjects = (f"{name}.type{number % 10}" for number in range(messages))
            bulk.publish(server, subjects, functools.partial(_payload, events))
        measure_module("account_backup", {**server.connection(), "path": str(path)}, path.with_name("result"))
        return int(oracle.ask(server, "INFO")["storage"])


def _restore(path: Path, replicas: int, size: int) -> float:
    """Seconds until the servers have stored every replica."""
    with Cluster() as cluster:
        os.sync()
        began = time.perf_counter()
        options = {**cluster.connection(), "path": str(path), "replicas": replicas}
        measure_module("account_restore", options, path.with_name("result"))
        while sum(node.monitor("/jsz")["bytes"] for node in cluster.nodes) < size * replicas:
            assert time.perf_counter() < began + 300, "the replicas did not catch up"
            time.sleep(0.05)
        return time.perf_counter() - began


def table() -> Iterator[str]:
    """One run of each case, with one and with three replicas."""
    calculator = runpy.run_path(str(CHECKOUT / "extensions/sizing/sizing.py"))
    yield "| streams | messages of each | bytes of a message | R1, estimated | measured | R3, estimated | measured |"
    yield "|---:|" + "---:|" * 6
    for streams, messages, events in CASES:
        with tempfile.TemporaryDirectory(prefix="natsops-bench-") as directory:
            path = Path(directory, "backup")
            size = _back_up(path, [f"S{number}" for number in range(streams)], messages, events)
            cells = [f"{streams}", f"{messages:,}", f"{size // (streams * messages):,}"]
            # The link is loopback.
            words = f"--gigabytes {size / 1e9} --streams {streams} --message-bytes {size / (streams * messages)}"
            for replicas in (1, 3):
                given = calculator["parse"](f"{words} --replicas {replicas} --link 100000".split())
                cells += [f"{sum(calculator['recovery'](given)):.1f} s", f"{_restore(path, replicas, size):.1f} s"]
            yield f"| {' | '.join(cells)} |"
