# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restores of JSON events with three replicas. Both sides are timed until all replicas are current."""

from __future__ import annotations

import dataclasses
import functools
import json
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from bench.measuring import Bench, Failed, Figure, Row, measure_module, rounds
from servers import Cluster, Options, bulk, oracle

STREAMS = 24
_POLL, _TIMEOUT, _TRIES = 0.05, 120.0, 10


def back_up(bench: Bench, names: list[str], messages: int) -> str:
    """Fill these R3 streams with events, and back up the account. Returns the directory."""
    path = bench.path("replicated")
    for name in names:
        config = {"name": name, "subjects": [f"{name.lower()}.>"], "num_replicas": 3}
        oracle.ask(bench.endpoint, f"STREAM.CREATE.{name}", config)
        bulk.publish(bench.endpoint, (f"{name.lower()}.type{number % 10}" for number in range(messages)))
    measure_module("account_backup", {**bench.endpoint.connection(), "path": path}, bench.directory / "result")
    return path


def wait_until_current(cluster: Cluster, names: list[str], messages: int) -> None:
    """Wait until each server holds all messages, and a plain client sees all replicas as current.

    The client's view is not enough: a leader also calls a replica current that has not asked for the messages yet.
    """

    def stored() -> bool:
        held = [node.streams() for node in cluster.running]
        return all(name in one and one[name]["state"]["messages"] == messages for one in held for name in names)

    def current() -> bool:
        listed = oracle.ask(cluster, "STREAM.LIST")["streams"]
        return sum(peer["current"] for one in listed for peer in one["cluster"].get("replicas", ())) == 2 * len(names)

    end = time.monotonic() + _TIMEOUT
    while not (stored() and current()):
        assert time.monotonic() < end, "the replicas did not catch up"
        time.sleep(_POLL)


def _row(cluster: Cluster, directory: Path, names: list[str], messages: int, goal: float, count: int) -> Row:
    bench, log = Bench(cluster, directory), directory / "result"
    path = back_up(bench, names, messages)
    kind, path = ("account", path) if len(names) > 1 else ("stream", f"{path}/{names[0]}")

    def timed(restore: Callable[[], Figure]) -> Figure:
        bench.delete(*names)
        time.sleep(2)  # the servers remove the files and report the free space after their response
        figure, ended = restore(), time.perf_counter()
        wait_until_current(cluster, names, messages)
        return dataclasses.replace(figure, wall=figure.wall + time.perf_counter() - ended)

    def cli() -> Figure:
        """The CLI gives up if a server does not take the first chunk yet. Only a run that succeeds is counted."""
        words = ("backup", "restore", kind, path, *(["--no-progress"] if kind == "stream" else []))
        for _try in range(_TRIES - 1):
            try:
                return timed(functools.partial(bench.cli, *words))
            except Failed:
                print("  the CLI gave up; its round is repeated", flush=True)
        return timed(functools.partial(bench.cli, *words))

    def module() -> Figure:
        figure = timed(lambda: measure_module(f"{kind}_restore", {**cluster.connection(), "path": path}, log))
        assert "replicas_behind" not in json.loads(log.read_text()).get("warning_kinds", ())
        return figure

    what = f"account of {len(names)} R3 streams" if len(names) > 1 else "one R3 stream"
    title = f"{what} of {messages:,} events, restore until all replicas are current"
    return Row(title, f"wall ≥ {goal}", *rounds(count, cli, module), None)


def rows(directory: Path, count: int, messages: int) -> Iterator[Row]:
    """An account whose streams have about `messages` together, and one stream that has them all."""
    account = [f"EVENTS{number:02}" for number in range(STREAMS)]
    for names, each, goal in ((account, messages // (STREAMS + 1), 1.2), (["EVENTS"], messages, 1.0)):
        with Cluster(Options()) as cluster:
            yield _row(cluster, directory, names, each, goal, count)
