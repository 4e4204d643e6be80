# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs jetstream_account_archive in the background, with shorter intervals than people may choose."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from servers import wait_for
from servers.ansible import ModuleProcess, _environment
from servers.server import Endpoint

_PROGRAM = """
import os
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.continuous import follow
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import account_archive as archive
from ansible_collections.natsops.jetstream.plugins.modules import jetstream_account_archive
archive._LEAST, archive._RENEW = 0.01, 0.2
if "DENIED_FOR" in os.environ:
    follow._DENIED_FOR = float(os.environ["DENIED_FOR"])
jetstream_account_archive.main()
"""


class Following(ModuleProcess):
    """The module as a process that follows the account of app."""

    def __init__(self, endpoint: Endpoint, path: Path | str, **options: Any) -> None:
        args = {**endpoint.connection("app"), "path": str(path), "interval": 0.2, **options}
        with tempfile.NamedTemporaryFile("w", suffix=".json", delete=False) as file:
            json.dump({"ANSIBLE_MODULE_ARGS": args}, file)
        self._args = Path(file.name)
        self.process = subprocess.Popen(
            [sys.executable, "-c", _PROGRAM, file.name],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env=_environment(),
        )

    def end(self) -> dict[str, Any]:
        """Ask it to end, as systemd does, and return its result."""
        os.kill(self.process.pid, signal.SIGTERM)
        return self.wait(90)


def archived(path: Path, stream: str) -> int:
    """The last sequence of a stream in the newest set; 0 without one."""
    try:
        return int(json.loads((path / "latest" / stream / "manifest.json").read_text())["state"]["last_seq"])
    except OSError:
        return 0


def wait_archived(path: Path, stream: str, sequence: int) -> None:
    """Wait until a message is in the newest set."""
    wait_for(lambda: archived(path, stream) >= sequence, 90, f"sequence {sequence} of {stream} in the archive")


def sets(path: Path) -> list[str]:
    """The names of the finished sets, the oldest first."""
    return sorted(each.stem for each in path.glob("2*Z.json"))
