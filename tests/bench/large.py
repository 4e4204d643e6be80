# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One very large stream: backup, increment, copy, full check, merge and restore. It needs twice its size of disk."""

from __future__ import annotations

import argparse
import asyncio
import shutil
import tempfile
from pathlib import Path
from typing import Any

from bench.continuous import send
from bench.measuring import MIB, measure_module
from bench.streams import fill
from servers import Server, oracle


def main() -> None:
    """Print each row when it is known."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gigabytes", type=float, default=20)
    size = int(parser.parse_args().gigabytes * 1024 * MIB)
    with Server() as server, tempfile.TemporaryDirectory(prefix="natsops-large-") as root:
        path = f"{root}/backups/APP"

        def row(title: str, module: str, share: float = 1, **options: Any) -> None:
            one = measure_module(module, {"path": path, **options}, Path(root, "result"))
            rate = share * size / one.wall / 1e6
            print(
                f"| {title} | {one.wall:.0f} s | {rate:.0f} MB/s | {one.cpu:.0f} s | {one.memory:.0f} MiB |", flush=True
            )

        asyncio.run(fill(server, "BIG", size))
        before = oracle.stream_info(server, "BIG")["state"]
        print(f"| {before['bytes'] / 1e9:.1f} GB | wall | rate | CPU | memory |\n|---|---:|---:|---:|---:|", flush=True)
        row("backup", "account_backup", **server.connection(), sets=True)
        asyncio.run(send(server, "big.1", size // 100 // 16384, 16384))
        before = oracle.stream_info(server, "BIG")["state"]
        row("increment of 1 %", "account_backup", 0.01, **server.connection(), sets=True, mode="incremental")
        server.kill()
        server.wipe()
        row("copy into a directory", "backup_copy", dest=f"file://{root}/place")
        shutil.rmtree(f"{root}/place")
        row("full check", "backup_info", verify="full")
        assert '"valid": false' not in Path(root, "result").read_text(encoding="utf-8")
        row("merge", "backup_merge", dest=f"{root}/merged")
        shutil.rmtree(path)
        row("restore", "account_restore", **server.start().connection(), path=f"{root}/merged")
        assert oracle.stream_info(server, "BIG")["state"] == before


if __name__ == "__main__":
    main()
