# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The ExecStopPost of a backup host's units: notifies about a failure that the runbook has not reported itself.

It runs no playbook, so it also works with a broken inventory or a full disk. It imports only what a module may, so that
`payload.pack_alerts` can run it without the virtual environment. OnFailure would not do: whether it fires for a service
that restarts depends on the version of systemd.
"""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import socket
import sys
import time

from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import SECRET, SMALL, read_bytes
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import notifications
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import make_report, now

from . import notified

# Seconds. Together they stay below TimeoutStopSec.
_LAST_INTERVAL = 200
_RETRY_PAUSE = 20


def main(unit: str, runbook: str, options_file: str) -> None:
    """Act on the result that systemd has put into the environment."""
    failed, restarts = os.environ.get("SERVICE_RESULT") != "success", runbook == "archive"
    if failed and not notified.recently():
        _notify(unit, runbook, options_file)
    if restarts:
        # Ansible ends before its module has written the last interval. After this process, systemd sends a second
        # SIGTERM, which would cancel that.
        deadline = time.monotonic() + _LAST_INTERVAL
        while _has_other_processes(unit) and time.monotonic() < deadline:
            time.sleep(0.2)
    if failed and restarts:
        # RestartSec would also delay the restart after a regular end.
        time.sleep(_RETRY_PAUSE)
    else:
        notified.clear()


def _notify(unit: str, runbook: str, options_file: str) -> None:
    options = json.loads(read_bytes(options_file, SECRET))
    if not options:
        return
    result, status = (os.environ.get(name, "unknown") for name in ("SERVICE_RESULT", "EXIT_STATUS"))
    failure = f"{unit} on {socket.gethostname()} failed with the result {result} (status {status})."
    parts = {"verb": runbook, "started_at": now(), "failure": failure, "acted": True, "next": [f"journalctl -u {unit}"]}
    sent, warnings = notifications.send({**options, "about": make_report(parts)})
    sys.stdout.writelines(f"{line}\n" for line in (*(f"Notified {name}." for name in sent), *warnings))
    if sent:
        notified.record()


def _has_other_processes(unit: str) -> bool:
    for file in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if int(file.name) != os.getpid() and f"/{unit}\n".encode() in read_bytes(file / "cgroup", SMALL):
                return True
    return False


if __name__ == "__main__":
    main(*sys.argv[1:])
