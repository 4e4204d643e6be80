# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What long chains cost in an object store, in requests and bytes. Downloads include listings.

usage: python -m bench.chains [--collection CHECKOUT] [CASE ...]
"""

from __future__ import annotations

import argparse
import contextlib
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from lifetime.clock import DAY
from lifetime.report import Report
from lifetime.run import use_collection
from lifetime.traffic import Site
from tools.checkout import ROOT

Rows = Iterator[tuple[str, int | None, int]]


def _back_up(site: Site, **options: Any) -> None:
    options |= site.live.server.connection() | site.host.recipients()
    site.module("account_backup", sets=True, mode="incremental", **options)


def _follow(site: Site, intervals: int, work: Callable[[int], None]) -> dict[str, int]:
    """One run of a continuous backup, with `work` before each interval but the first."""
    numbers = iter(range(1, sys.maxsize))

    def pause(_succeeded: bool) -> bool:
        work(number := next(numbers))
        site.host.clock.offset += 5
        return number >= intervals

    return site.module("account_archive", pause, **site.live.server.connection(), **site.host.recipients())


def _restore(site: Site, stream: str, title: str) -> Rows:
    counts = site.restore(stream)
    yield (
        f"{title}: restore a stream of {site.live.state(stream)['bytes']:,} bytes",
        counts["requests"],
        counts["downloaded"],
    )


def journal(site: Site) -> Rows:
    """A slow stream beside a busy one, which is deleted in the end."""

    def work(number: int) -> None:
        site.live.publish("BUSY", 200)
        site.live.publish("SLOW", number % 25 == 0)

    for name in ("BUSY", "SLOW"):
        site.live.create(name)
    site.live.publish("BUSY", 1_000_000)
    _back_up(site)
    counts = _follow(site, 2000, work)
    yield "2,000 intervals: upload", counts["requests"], counts["uploaded"]
    for name in ("SLOW", "BUSY"):
        yield from _restore(site, name, "2,000 intervals")
    site.live.ask("STREAM.DELETE.BUSY")
    _back_up(site, given_up=["BUSY"])
    site.module("backup_prune", keep_last=1, identity_file=None)
    yield "stored for the small stream alone, after a prune", None, site.store.usage(site.host.clock)["stored bytes"]


def streams(site: Site) -> Rows:
    """Many streams that all change in every interval."""
    names = [f"S{number}" for number in range(300)]

    def work(_number: int) -> None:
        for name in names:
            site.live.publish(name, 1)

    for name in names:
        site.live.create(name)
    counts = _follow(site, 150, work)
    yield "300 busy streams, 150 intervals: upload", counts["requests"], counts["uploaded"]
    yield from _restore(site, names[7], "300 busy streams")


def days(site: Site) -> Rows:
    """A journal and a scheduled backup on each day, all retained."""
    site.live.create("EVENTS")
    for day in range(1, 201):
        site.advance(DAY)
        _follow(site, 2, lambda _number: site.live.publish("EVENTS", 1))
        site.live.publish("EVENTS", 1)
        _back_up(site)
        if day in (20, 200):
            counts = site.module("backup_prune", keep_days=365, identity_file=None)
            yield f"{day} retained days: prune", counts["requests"], counts["downloaded"]
    yield from _restore(site, "EVENTS", "200 retained days")


CASES = {"journal": journal, "streams": streams, "days": days}


def table() -> Iterator[str]:
    """For run.py. It takes a process of its own, because `use_collection` changes the environment."""
    yield subprocess.check_output([sys.executable, "-m", "bench.chains"], cwd=ROOT / "tests", text=True).rstrip()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("cases", nargs="*", default=list(CASES), help=", ".join(CASES))
    parser.add_argument("--collection", type=Path, default=ROOT, help="another checkout")
    options = parser.parse_args()
    print("| work | requests | bytes |\n|---|---:|---:|")
    with tempfile.TemporaryDirectory(prefix="natsops-bench-") as directory:
        use_collection(options.collection, Path(directory))
        for case in options.cases:
            with contextlib.ExitStack() as stack:
                home = Path(directory, case)
                for title, requests, size in CASES[case](Site(home, Report(home / "log"), stack)):
                    print(f"| {title} | {f'{requests:,}' if requests else ''} | {size:,} |", flush=True)


if __name__ == "__main__":
    main()
