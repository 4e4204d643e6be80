# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A merge beside the `replace` that ends with the same stream."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator

from bench.measuring import MIB, Bench, Figure, Row, measure_module, rounds
from bench.streams import fill
from servers import oracle

#: The live stream has got this share of the backup's size since the accident.
LIVE = 0.25


def rows(bench: Bench, count: int, size: int) -> Iterator[Row]:
    """A purged stream, and one that was created again. Both sides begin with the same live stream."""
    for accident in ("purged", "created again"):
        yield _row(bench, accident, count, size)


def _row(bench: Bench, accident: str, count: int, size: int) -> Row:
    endpoint = bench.endpoint
    old, live, whole = (bench.path(name) for name in ("old", "live", "whole"))
    asyncio.run(fill(endpoint, "BIG", size))
    bench.engine("backup", old, "BIG")
    oracle.ask(endpoint, "STREAM.PURGE.BIG" if accident == "purged" else "STREAM.DELETE.BIG", timeout=60)
    asyncio.run(fill(endpoint, "BIG", int(size * LIVE)))
    bench.engine("backup", live, "BIG")
    ends = set()

    def restore(path: str, on_conflict: str) -> Figure:
        bench.delete("BIG")
        bench.engine("restore", live, "BIG")
        options = {**endpoint.connection(), "path": path, "on_conflict": on_conflict, "safety_path": bench.path("safe")}
        figure = measure_module("stream_restore", options, bench.directory / "result")
        assert json.loads((bench.directory / "result").read_text())["status"] == f"{on_conflict}d"
        state = oracle.stream_info(endpoint, "BIG")["state"]
        ends.add(tuple(state[key] for key in ("messages", "bytes", "first_seq", "last_seq")))
        return figure

    restore(old, "merge")
    bench.engine("backup", whole, "BIG")
    replaced, merged = rounds(count, lambda: restore(whole, "replace"), lambda: restore(old, "merge"))
    assert len(ends) == 1, ends
    held = json.loads((bench.directory / "result").read_text())["merge"]["held_seconds"]
    bench.delete("BIG")
    title = f"{size // MIB} MB into a {accident} stream, merge beside replace (publishers held for {held:.1f} s)"
    return Row(title, "wall ≥ 0.67", replaced, merged, None)
