# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fuzzes the answers of a real cluster. Whatever a module hears, it must end with a result or with a clear sentence."""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from chaos.driver import TRACEBACKS, require_clear
from chaos.scenes import Stage
from integration import faults
from integration.cluster import kit
from servers import Options
from servers.ansible import run_module


def main() -> int:
    """Play one seed after the other until the time is over."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=0, help="the first one")
    parser.add_argument("--seconds", type=float, default=3600)
    options = parser.parse_args()
    with Stage(Options().version) as stage:
        cluster, _content = stage.sets(1, 4)
        faults.publish(cluster, "A", 1, 10, "new")
        app, path = cluster.connection(), str(stage.account)
        system = {**cluster.connection("sys"), "accounts": kit.accounts(cluster), "backups": [path]}
        calls: list[tuple[str, dict[str, Any]]] = [
            ("info", {**app, "consumers": True}),
            ("account_backup", app),
            ("account_export", app),
            (
                "account_restore",
                {**app, "path": path, "set": "latest", "on_conflict": "replace", "safety_backup": False},
            ),
            ("account_recover", {**app, "path": path}),
            ("stream", {**app, "name": "A", "max_msgs": 5}),
            ("consumer", {**app, "stream": "A", "name": "one", "ack_policy": "all"}),
            ("cluster_info", {**system, "sample_interval": 0, "simulate_loss": ["n2"]}),
            ("cluster_info", {**app, "sample_interval": 0, "backups": [path]}),
            ("peer_remove", {**system, "peer": "n2", "allow_online": True}),
            ("peer_evacuate", {**system, "peer": "n2"}),
        ]
        end, seeds, failed = time.monotonic() + options.seconds, iter(range(options.seed, sys.maxsize)), []

        def work(_worker: int) -> None:
            while time.monotonic() < end:
                seed = next(seeds)
                module, given = calls[seed % len(calls)]
                env = {
                    "NATSOPS_PRELUDE": str(Path(__file__).with_name("spoil.py")),
                    "NATSOPS_SPOIL": str(seed),
                }
                with tempfile.TemporaryDirectory() as place:
                    # Those that would change the cluster run in check mode.
                    writes = {"path": f"{place}/APP"} if given is app else {}
                    try:
                        result = run_module(
                            f"jetstream_{module}", {**given, **writes, **TRACEBACKS}, check=not writes, env=env
                        )
                        require_clear(result, quotes=True)
                    except AssertionError as failure:
                        failed.append(seed)
                        print(f"seed {seed}, {module}: {failure}", flush=True)

        with ThreadPoolExecutor(3) as pool:
            list(pool.map(work, range(3)))
    print(f"Seeds {options.seed} to {next(seeds) - 1}. {len(failed)} failed.")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
