# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One very large stream: backup, copy, full check and restore. It needs twice its size of disk."""

from __future__ import annotations

import argparse
import asyncio
import shutil
import tempfile
from pathlib import Path
from typing import Any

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

        def row(title: str, module: str, **options: Any) -> None:
            one = measure_module(module, {"path": path, **options}, Path(root, "result"))
            cells = f"{one.wall:.0f} s | {size / one.wall / 1e6:.0f} MB/s | {one.cpu:.0f} s | {one.memory:.0f} MiB"
            print(f"| {title} | {cells} |", flush=True)

        asyncio.run(fill(server, "BIG", size))
        before = oracle.stream_info(server, "BIG")["state"]
        print(f"| {before['bytes'] / 1e9:.1f} GB | wall | rate | CPU | memory |\n|---|---:|---:|---:|---:|", flush=True)
        row("backup", "account_backup", **server.connection(), sets=True)
        server.kill()
        server.wipe()
        row("copy into a directory", "backup_copy", dest=f"file://{root}/place")
        shutil.rmtree(f"{root}/place")
        row("full check", "backup_info", verify="full")
        assert '"valid": false' not in Path(root, "result").read_text(encoding="utf-8")
        row("restore", "account_restore", **server.start().connection(), set="latest")
        assert oracle.stream_info(server, "BIG")["state"] == before


if __name__ == "__main__":
    main()
