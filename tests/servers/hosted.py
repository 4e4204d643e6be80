# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster whose servers each run as the systemd service `nats-server` on a disposable host."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any

from .cluster import Cluster
from .host import Host
from .server import Server

SERVICE = "nats-server"
STORE_DIR = "/var/lib/nats"
_PROGRAM, _CONFIG, _LOG = "/usr/local/bin/nats-server", "/etc/nats-server.conf", "/var/log/nats-server.log"
_UNIT = f"""\
[Unit]
StartLimitIntervalSec=0

[Service]
Type=exec
User=nats
ExecStart={_PROGRAM} -c {_CONFIG}
StandardOutput=append:{_LOG}
Restart=always
RestartSec=1

[Install]
WantedBy=multi-user.target
"""


class HostedServer(Server):
    """`machine` is its Host, from the first start on. Its configuration cannot name files, so it has no TLS."""

    machine: Host | None = None

    @property
    def store(self) -> Path:
        """Where this process finds the host's STORE_DIR."""
        return self.machine.path(STORE_DIR)

    @property
    def pid(self) -> int | None:
        """The process id; None unless it runs."""
        return next(iter(self.machine.pids(SERVICE)), None) if self.machine else None

    @property
    def running(self) -> bool:
        """Whether the process exists, whoever started it."""
        return self.pid is not None

    def service(self) -> list[str]:
        """What systemd says of the service, such as ["inactive", "disabled"]."""
        questions = ("is-active", "is-enabled")
        return [self.machine.run("systemctl", one, SERVICE, check=False).stdout.strip() for one in questions]

    def kill(self) -> None:
        """End the process with SIGKILL and keep it off. The service stays enabled, so it starts at the next boot."""
        if self.running:
            steps = ("kill --kill-who=main --signal=KILL", "stop", "reset-failed")
            self.machine.run("sh", "-ec", "; ".join(f"systemctl {step} {SERVICE}" for step in steps))

    def stop(self, timeout: float = 20.0) -> None:
        """Stop the service in good order. It stays enabled."""
        if self.running:
            self.machine.run("timeout", str(timeout), "systemctl", "stop", SERVICE)

    def wipe(self) -> None:
        """Empty the store directory, as a new disk does. The host may be off."""
        assert not self.running, f"stop or kill {self.name} before its store is wiped"
        for entry in self.store.iterdir():
            shutil.rmtree(entry)

    def log(self) -> str:
        """Return all the server has logged, across restarts."""
        return self.machine.path(_LOG).read_text(encoding="utf-8", errors="replace") if self.machine else ""

    def install(self) -> None:
        """Boot a host, and install and enable the service."""
        self.machine = Host(self.name).__enter__()
        self.machine.write(_PROGRAM, self.program.read_bytes(), 0o755)
        self.machine.write(_LOG, "")
        self.machine.write(f"/etc/systemd/system/{SERVICE}.service", _UNIT)
        self.machine.run("sh", "-c", "id nats || useradd --system nats")
        self.machine.run("install", "-d", "-m700", "-onats", "-gnats", STORE_DIR)
        self.machine.run("systemctl", "enable", SERVICE)

    def close(self) -> None:
        """Remove the host."""
        if self.machine:
            self.machine.__exit__()
            self.machine = None
        super().close()

    def _launch(self) -> None:
        if not self.machine:
            self.install()
        config = self.write_config().read_text(encoding="utf-8")
        self.machine.write(_CONFIG, config.replace(str(self.store), STORE_DIR))
        self.machine.run("systemctl", "start", SERVICE)


class HostedCluster(Cluster):
    """A Cluster of HostedServers."""

    node_type = HostedServer

    def __enter__(self) -> HostedCluster:
        try:
            # All hosts first, so that the servers start together.
            for node in self.nodes:
                node.install()
            return self.start()
        except BaseException:
            self.close()
            raise

    def hosts(self) -> dict[str, dict[str, Any]]:
        """The inventory variables of each server's host, by the server's name."""
        shared = {"ansible_become": True, "jetstream_store_dir": STORE_DIR}
        return {node.name: {**node.machine.variables, **shared} for node in self.nodes}
