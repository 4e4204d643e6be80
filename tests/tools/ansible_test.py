# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run `ansible-test units` or `integration` on a copy of the checkout, at a path that ansible-test accepts."""

from __future__ import annotations

import os
import subprocess
import sys

from servers.binaries import cache_dir, nats_server
from tools import checkout, sanity


def main(command: str, *words: str) -> int:
    collection = sanity.prepare(checkout.CACHE / "ansible-test")
    # ansible-test passes on little of the environment but PATH, and the copy would build every program again.
    env = checkout.environment()
    env["PATH"] = f"{nats_server().parent}{os.pathsep}{env['PATH']}"
    (cache_dir() / "bin").mkdir(parents=True, exist_ok=True)
    (collection / ".cache").mkdir(exist_ok=True)
    (collection / ".cache" / "bin").symlink_to(cache_dir() / "bin")
    python = f"{sys.version_info.major}.{sys.version_info.minor}"
    run = [checkout.BIN / "ansible-test", command, "--color", "no", "--python", python, *words]
    return subprocess.run(run, cwd=collection, env=env, check=False).returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
