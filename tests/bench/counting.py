# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs in the process of a module, before the module. It counts, and writes the counts to the file NATSOPS_COUNTS."""

from __future__ import annotations

import atexit
import json
import os
import sys
import tracemalloc
from collections import Counter
from pathlib import Path
from typing import Any

from nats.aio.client import Client

counts: Counter[str] = Counter()
real_publish: Any = Client.publish
real_process: Any = Client._process_msg


async def publish(self: Any, subject: str, payload: bytes = b"", reply: str = "", **more: Any) -> None:
    counts.update({"requests": int(bool(reply)), "bytes": len(payload)})
    await real_publish(self, subject, payload, reply, **more)


async def process(self: Any, sid: int, subject: bytes, reply: bytes, data: bytes, headers: Any) -> None:
    counts["bytes"] += len(data)
    await real_process(self, sid, subject, reply, data, headers)


def audit(event: str, args: tuple[Any, ...]) -> None:
    if event == "open" or event.startswith("os."):
        # Imports depend on what the machine has compiled already.
        counts["file operations"] += "module_utils._" in sys._getframe(1).f_globals.get("__name__", "")


def write() -> None:
    counts["KiB allocated"] = tracemalloc.get_traced_memory()[1] // 1024
    Path(os.environ["NATSOPS_COUNTS"]).write_text(json.dumps(counts), encoding="utf-8")


if __name__ == "__main__":
    Client.publish, Client._process_msg = publish, process  # type: ignore[method-assign,assignment]
    sys.addaudithook(audit)
    tracemalloc.start()
    atexit.register(write)
