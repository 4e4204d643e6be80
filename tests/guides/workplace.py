# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A place in which the commands of the guides run as they are printed, against real servers.

Only hosts and directories that do not exist here are replaced: n1.example.net and its like by servers on loopback,
/etc/nats, /var/... and /srv by directories of the test. Nobody is there to type the vault's password, so a file has it.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

from guides.blocks import block
from servers import Cluster, Server, nats_server
from servers.ansible import playbook_environment
from servers.binaries import nats_cli

INVENTORY = ("docs/setup.md", "ansible_playbook_python")
SECRETS = ("docs/setup.md", "# secrets.yml")
SERVERS = ("docs/setup.md", "plugin: natsops.jetstream.cluster")
URL = re.compile(r"(?:tls|nats)://n(\d)\.example\.net(?::4222)?")
DIRECTORY = re.compile(r"(?<![\w.~-])/(?:etc/nats(?:ops)?|var/\w+|srv|mnt)\b")
# Defaults of roles that the guides' inventory leaves alone. They would write to the machine's own directories.
DEFAULTS = """
jetstream_fetch_path: /var/lib/natsops/fetched
jetstream_salvage_path: /var/backups/nats-salvage
jetstream_save_path: /var/backups/nats-survivors
"""


class Workplace:
    """The home of somebody who follows the guides. The servers have logins by JWT and credentials files."""

    def __init__(self, cluster: Cluster | Server, home: Path) -> None:
        self.cluster = cluster
        self.home = home
        self.environment = playbook_environment(
            home,
            PATH=os.pathsep.join(
                str(path)
                for path in (Path(sys.executable).parent, nats_cli().parent, nats_server().parent, "/usr/bin", "/bin")
            ),
            LC_ALL="C.UTF-8",
            PWD=str(home),
            # Without it, the `nats` command line writes its contexts into the home of /etc/passwd.
            XDG_CONFIG_HOME=str(home / ".config"),
            NATS_URL=cluster.url,
        )
        (home / "etc" / "nats").mkdir(parents=True)
        for name, user in (("sys", "sys"), ("app-backup", "app"), ("other", "other")):
            credentials = cluster.connection(user).get("credentials")
            if credentials:
                shutil.copy2(credentials, home / "etc" / "nats" / f"{name}.creds")
        if (home / "etc" / "nats" / "app-backup.creds").exists():
            self.environment["NATS_CREDS"] = str(home / "etc" / "nats" / "app-backup.creds")
        (home / "inventory.yml").write_text(self.replace(block(*INVENTORY).text), encoding="utf-8")
        (home / "group_vars").mkdir()
        (home / "group_vars" / "all.yml").write_text(self.replace(DEFAULTS), encoding="utf-8")
        (home / "nats.jetstream.yml").write_text(self.replace(block(*SERVERS).text), encoding="utf-8")
        self.environment["ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED"] = "true"
        (home / "secrets.yml").write_text(block(*SECRETS).text, encoding="utf-8")
        (home / "vault-password").write_text("the vault's password", encoding="utf-8")
        self.environment["ANSIBLE_VAULT_PASSWORD_FILE"] = str(home / "vault-password")

    def replace(self, text: str) -> str:
        """Text of a guide with servers and directories that exist."""
        urls = {node.name: node.url for node in getattr(self.cluster, "nodes", [self.cluster])}
        text = text.replace(" --ask-vault-pass", "")
        text = URL.sub(lambda match: urls.get(f"n{match[1]}", self.cluster.url), text)
        return DIRECTORY.sub(lambda match: f"{self.home}{match[0]}", text)

    def run(self, script: str, timeout: float = 300.0, where: str = ".") -> subprocess.CompletedProcess[str]:
        """Run a script of a guide in a shell that stops at the first error; return its exit code and all output."""
        return subprocess.run(
            ["bash", "-euo", "pipefail", "-c", self.replace(script)],
            cwd=self.home / where,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=timeout,
            check=False,
        )

    def output(self, script: str) -> str:
        """Run a script that must succeed, and return its output."""
        done = self.run(script, timeout=600)
        assert done.returncode == 0, f"{script}\n{done.stdout[-6000:]}"
        return done.stdout


def newest_report(home: Path, runbook: str) -> dict[str, Any]:
    """The newest report of a runbook below this directory."""
    path = max((home / "var" / "log" / "natsops").glob(f"{runbook}-*.json"), key=lambda one: one.stat().st_mtime_ns)
    report: dict[str, Any] = json.loads(path.read_text(encoding="utf-8"))
    return report
