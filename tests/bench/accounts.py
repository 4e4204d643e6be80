# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup and restore of an account with many small streams, beside the `nats` command line."""

from __future__ import annotations

import asyncio
import os
import shutil
import time
from collections.abc import Callable, Iterator
from typing import Any

from bench.measuring import Bench, Failed, Figure, Row, rounds
from bench.streams import SMALL_MESSAGES, SMALL_STREAMS, fill_small
from servers import Cluster


def small_rows(bench: Bench, count: int, only: set[str]) -> Iterator[Row]:
    """An account of 400 small streams on one server: first backup, backup again, restore."""
    names = asyncio.run(fill_small(bench.endpoint, 1))
    title = f"account of {SMALL_STREAMS} small streams"
    if "account" in only:
        cli, engine, floor = rounds(
            count,
            lambda: bench.cli("backup", "account", bench.path("cli"), "--force"),
            lambda: bench.engine("backup", bench.path("engine")),
            lambda: bench.least("small", "backup", bench.path("least")),
        )
        whole = bench.play("account_backup", path=bench.path("play"))
        yield Row(f"{title}, first backup", "wall ≥ 2", cli, engine, whole, floor)
    kept = str(bench.directory / "kept-account")
    bench.engine("backup", kept)
    if "again" in only:
        # The command line refuses a directory that holds a backup: it takes everything again, into a new one.
        cli, engine, floor = rounds(
            count,
            lambda: bench.cli("backup", "account", bench.path("cli"), "--force"),
            lambda: bench.engine("backup", kept),
            lambda: bench.least("small", "again", kept),
        )
        whole = bench.play("account_backup", path=kept)
        yield Row(
            f"{title}, nothing changed", f"wall ≥ {10 if SMALL_STREAMS >= 4000 else 5}", cli, engine, whole, floor
        )
    if "single" in only:
        yield account_restore(bench, names, kept, f"{title}, restore, single server", "wall ≥ 1.5", count)


def account_restore(bench: Bench, names: list[str], kept: str, title: str, goal: str, count: int) -> Row:
    """The restore of all small streams, each time into an empty account."""

    def fresh(run: Callable[[], Any]) -> Any:
        bench.delete(*names)
        time.sleep(1)
        return run()

    verb = "replicas" if isinstance(bench.endpoint, Cluster) else "restore"
    cli, engine, floor = rounds(
        count,
        lambda: fresh(lambda: cli_account_restore(bench, names, kept)),
        lambda: fresh(lambda: bench.engine("restore", kept)),
        lambda: fresh(lambda: bench.least("small", verb, kept)),
    )
    return Row(title, goal, cli, engine, fresh(lambda: bench.play("account_restore", path=kept)), floor)


def cli_account_restore(bench: Bench, names: list[str], kept: str) -> Figure:
    """The command line's restore of all streams.

    In a cluster it gives up at the first stream whose first chunk nobody takes yet, and refuses streams that exist: it
    is started again with those that are left, and its times add up. What a person needs to find them is not counted.
    """
    left, spent = set(names), Figure(0, 0, 0)
    while left:
        rest = bench.path("rest")
        shutil.copytree(kept, rest, copy_function=os.link, ignore=shutil.ignore_patterns(*(set(names) - left)))
        try:
            figure = bench.cli("backup", "restore", "account", rest)
            done = left
        except Failed as failed:
            figure, done = failed.figure, left & bench.whole(SMALL_MESSAGES)
            bench.delete(*(left - done))
            print(f"  the command line gave up after {len(done)} of {len(left)} streams; it goes on with the rest")
            if not done:
                raise
        left = left - done
        spent = Figure(spent.wall + figure.wall, spent.cpu + figure.cpu, max(spent.memory, figure.memory))
    return spent
