# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs playbooks against test hosts."""

import json
import subprocess
import sys

import yaml

from integration.runbook import Ran
from servers import PASSWORD
from servers.ansible import playbook_environment


class Controller:
    """An inventory with backup hosts. `variables` and the YAML in `secrets` are its group variables."""

    def __init__(self, home, server, *hosts):
        self.home, self.python, self.environment, self.secrets = home, sys.executable, {}, ""
        self.hosts = {host.name: host.variables for host in hosts}
        self.variables = {"natsops_hosts": "all", "jetstream_accounts": [{"name": "APP", **server.connection("app")}]}
        (home / "group_vars/all").mkdir(parents=True)
        (home / "vault").write_text("open")

    def run(self, *words, playbook="backup_host", code=0):
        (self.home / "inventory.json").write_text(json.dumps({"all": {"hosts": self.hosts}}))
        (self.home / "group_vars/all/nats.yml").write_text(yaml.safe_dump(self.variables) + self.secrets)
        command = [self.python, "-m", "ansible", "playbook", "-i", "inventory.json", f"natsops.jetstream.{playbook}"]
        done = subprocess.run(
            [*command, "--vault-password-file=vault", "--diff", "-vvv", *words],
            cwd=self.home,
            env=playbook_environment(
                self.home, ANSIBLE_PIPELINING="true", ANSIBLE_INJECT_INVOCATION="true", **self.environment
            ),
            input="",
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        (self.home / "output").write_text(done.stdout)
        code_found, tail = done.returncode, done.stdout[-5000:]
        assert code_found == code, tail
        unwanted = (PASSWORD, "t0ken", "NKEY SEED", "AGE-SECRET-KEY", "DEPRECATION", "[WARNING]")
        shown = [line[:300] for line in done.stdout.splitlines() if any(one in line for one in unwanted)]
        assert not shown
        return Ran(code, done.stdout, {})

    def changes(self, *words):
        return self.run(*words).recap["changed"]


def installation(host):
    """The checksums of the default instance's files, except the record of what the role may remove."""
    roots = "/etc/nats /etc/natsops-backup /etc/systemd/system/natsops-{backup,verify}.* /opt/natsops/{bin,venv/bin}"
    return sorted(
        host.run(
            "bash", "-c", f"find {roots} -type f ! -name created.json -exec sha256sum {{}} +", check=False
        ).stdout.splitlines()
    )
