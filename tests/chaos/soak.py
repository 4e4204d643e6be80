# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A compressed day: an archive follows an account every 5 s, while copies, prunes, checks and drills run beside it.

No run may fail. The archive's memory and descriptors must stay flat, and so must the time of each kind of run.
"""

from __future__ import annotations

import argparse
import os
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from chaos.scenes import Stage, content, run
from integration.traffic import Publisher
from servers import Options, wait_for
from servers.ansible import ModuleProcess, run_module

#: By the unit of a figure: its late median may be so many times the early one, and so much more.
#: Times get much room, because they depend on what else the machine does.
BOUNDS = {"MiB": (1.2, 0), "descriptors": (1.2, 0), "s": (3, 1)}


def medians(values: list[float]) -> tuple[float, float]:
    """Of the second and the last quarter. In the first one, the repository has not reached its size."""
    quarter = max(len(values) // 4, 1)
    return statistics.median(values[quarter : 2 * quarter] or values), statistics.median(values[-quarter:])


def growing(figures: dict[str, list[float]]) -> list[str]:
    """The figures that do not stay flat."""
    found = []
    for name, values in figures.items():
        (early, late), (factor, more) = medians(values), BOUNDS[name.rpartition(" ")[2]]
        if late > early * factor + more:
            found.append(f"{name}: it grows from {early:.2f} to {late:.2f}")
    return found


def soak(stage: Stage, seconds: float) -> list[str]:
    """Return what went wrong."""
    server, _content = stage.sets(1)
    path, end = str(stage.account), time.monotonic() + seconds
    jobs: dict[str, tuple[str, dict[str, Any]]] = {
        "copy": ("backup_copy", {"path": path, "dest": stage.place}),
        "prune": ("backup_prune", {"path": path, "keep_last": 3}),
        "prune of copies": ("backup_prune", {"path": f"{stage.place}/APP", "keep_last": 3}),
        "verify": ("backup_info", {"path": path, "set": "latest", "verify": "full"}),
        "drill": ("backup_drill", {"path": path, "server_binary": str(server.program)}),
    }
    run("backup_copy", path=path, dest=stage.place)
    figures: dict[str, list[float]] = {"archive, MiB": [], "archive, descriptors": []}
    wrong: list[str] = []

    def repeat(name: str) -> None:
        module, options = jobs[name]
        while time.monotonic() < end:
            result = run_module(f"jetstream_{module}", options)
            if result.get("failed") or result.get("valid") is False:
                wrong.append(f"{name}: {result['msg']} {result.get('warnings') or ''}")
                print(wrong[-1], flush=True)
            figures.setdefault(f"{name}, s", []).append(result["duration"])
            time.sleep(7)

    following = {**server.connection(), "path": path, "interval": 5, "duration": seconds + 600, "chain_max": 24}
    archive = ModuleProcess("jetstream_account_archive", following)
    stage.callback(archive.process.kill)
    with Publisher(server, "A.x", pause=0.05), ThreadPoolExecutor(len(jobs)) as pool:
        # The first interval can be a full backup, so a prune does not wait for it.
        wait_for(lambda: len(list(stage.account.glob("*.json"))) > 2, 60, "the archive")
        running = pool.map(repeat, jobs)
        while time.monotonic() < end:
            time.sleep(3)
            own = Path(f"/proc/{archive.process.pid}")
            figures["archive, MiB"].append(
                int((own / "statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE") / 2**20
            )
            figures["archive, descriptors"].append(len(os.listdir(own / "fd")))
            if len(figures["archive, MiB"]) % 100 == 0:
                print(f"{end - time.monotonic():.0f} s left", flush=True)
        list(running)
    archive.process.terminate()
    ended = archive.wait()
    wrong += [ended["msg"]] if ended.get("failed") else []
    print("| | samples | second quarter | last quarter |\n|---|---:|---:|---:|")
    for name, values in figures.items():
        early, late = medians(values)
        print(f"| {name} | {len(values)} | {early:.2f} | {late:.2f} |")
    wrong += growing(figures)
    run("backup_copy", path=path, dest=stage.place)
    stage.holds(stage.account / "latest", content(server))
    stage.place_holds(content(server))
    return wrong


def main() -> int:
    """Entry point."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=7200, help="at least 60")
    with Stage(Options().version) as stage:
        wrong = soak(stage, max(parser.parse_args().seconds, 60))
    print("\n".join(wrong) or "No run failed. The newest set and the newest copy restore every message.")
    return bool(wrong)


if __name__ == "__main__":
    sys.exit(main())
