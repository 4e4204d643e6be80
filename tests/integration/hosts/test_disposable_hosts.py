# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The disposable hosts behave like real ones, and leave nothing on this machine."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from servers import process, wait_for
from servers.ansible import playbook_environment
from servers.host import LOGIN, Host
from servers.hosted import STORE_DIR, HostedCluster


def ansible(host, home, *words):
    (home / "hosts.json").write_text(json.dumps({"all": {"hosts": {host.name: host.variables}}}))
    command = ["ansible", "all", "-i", home / "hosts.json", *words]
    done = subprocess.run(command, env=playbook_environment(home), capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


@pytest.mark.parametrize("systemd", [True, False])
def test_the_login_user_becomes_root_and_changes_only_the_host(systemd, tmp_path):
    with Host(systemd=systemd) as host:
        assert f"({LOGIN})" in ansible(host, tmp_path, "-a", "id")
        assert "CHANGED" in ansible(host, tmp_path, "-b", "-m", "user", "-a", "name=natsops-probe")
        assert host.run("id", "-gn", user="natsops-probe").stdout == "natsops-probe\n"
        assert "natsops-probe" not in Path("/etc/passwd").read_text()
        state = host.run("systemctl", "is-system-running", user=LOGIN, check=False).stdout
        assert state == ("running\n" if systemd else "offline\n")
        host.power_off()
        assert "UNREACHABLE" in ansible(host, tmp_path, "-m", "ping")


def test_no_service_of_this_machine_starts():
    with Host() as host:
        host.run("systemctl", "is-system-running", "--wait")
        listed = host.run("systemctl", "list-units", "--type=service,timer,path", "--output=json").stdout
    assert {one["unit"] for one in json.loads(listed)} == {"dbus.service", "sshd.service", "systemd-journald.service"}


KILLED = """
import os
from servers.host import Host
with Host() as host:
    print(host.pids("sshd")[0], host._cgroups, host._directory, flush=True)
    os.kill(os.getpid(), 9)
"""


def test_a_killed_test_leaves_nothing_and_spares_other_hosts():
    with Host() as other:
        done = subprocess.run([sys.executable, "-c", KILLED], stdout=subprocess.PIPE, text=True, check=False)
        sshd, *directories = done.stdout.split()
        wait_for(lambda: not any(Path(one).exists() for one in directories), 30, "the clean-up")
        assert not process.alive(int(sshd))
        assert other.pids("sshd")


def test_a_killed_server_stays_off_until_its_host_boots():
    with HostedCluster() as cluster:
        node = cluster.node("n3")
        assert node.service() == ["active", "enabled"]
        node.kill()
        node.wipe()
        assert node.service() == ["inactive", "enabled"]
        node.machine.power_off()
        node.machine.power_on()
        wait_for(lambda: node.running, 30, "the enabled service")
        cluster.wait_ready()
        assert node.machine.run("stat", "-c%U %a", f"{STORE_DIR}/jetstream").stdout == "nats 700\n"
