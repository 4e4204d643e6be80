# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A playbook whose inventory was not parsed must not fall back to the server of the environment."""

import json
import subprocess
import sys

import pytest

from integration import rounds
from servers import PASSWORD
from servers.ansible import playbook_environment
from servers.process import free_ports

FILES = {
    "good.yml": "all:\n  vars: {stage: test}\n",
    "empty.yml": "",
    "tab.yml": "all:\n\tvars: {stage: test}\n",
    "mixed/good.yml": "all:\n",
    "mixed/tab.yml": "all:\n\tvars: {}\n",
    "only_variables/group_vars/all.yml": "stage: test\n",
    "only_variables/README.md": "Not an inventory: Ansible ignores this file.\n",
}


@pytest.fixture
def play(make_server, tmp_path):
    """Runs a playbook with the login of a server in its environment. Returns the run, and whether it made a backup."""
    server = make_server()
    rounds.create_stream(server, "S")
    (port,) = free_ports(1)
    down = {"plugin": "natsops.jetstream.cluster", "servers": [f"nats://127.0.0.1:{port}"]}
    for name, text in {**FILES, "down.jetstream.yml": json.dumps(down)}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text, encoding="utf-8")
    login = {"NATS_URL": server.url, "NATS_USER": "app", "NATS_PASSWORD": PASSWORD}

    def run(verb, *words, **environment):
        paths = f"backup_path={tmp_path}/backups natsops_path={tmp_path}/backups"
        done = subprocess.run(
            [sys.executable, "-m", "ansible", "playbook", f"natsops.jetstream.{verb}", "-e", paths, *words],
            cwd=tmp_path,
            env=playbook_environment(tmp_path, **login, **environment),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        return done, any((tmp_path / "backups").rglob("manifest.json"))

    return run


@pytest.mark.parametrize(
    ("verb", "words", "environment", "named"),
    [
        ("backup", "-i inventory.yml", {}, "inventory.yml does not exist"),
        ("backup", "", {"ANSIBLE_INVENTORY": "inventory.yml"}, "inventory.yml does not exist"),
        ("backup", "-i good.yml -i tab.yml", {}, "tab.yml"),
        ("backup", "-i mixed", {}, "mixed/tab.yml"),
        ("account_backup", "-i tab.yml", {}, "tab.yml"),
        ("backup_host", "-i tab.yml --check", {}, "tab.yml"),
    ],
)
def test_an_unparsed_inventory_is_refused(play, verb, words, environment, named):
    done, backed_up = play(verb, *words.split(), **environment)
    assert (done.returncode, backed_up) == (2, False), done.stdout
    assert any(named in line and "Nothing was changed" in line for line in done.stdout.splitlines()), done.stdout


@pytest.mark.parametrize(
    "words", ["", "-i localhost, -c local -i empty.yml -i /dev/null -i only_variables", "-i down.jetstream.yml"]
)
def test_an_inventory_without_variables_is_no_fault(play, words):
    done, backed_up = play("backup", *words.split(), "-e", f"ansible_python_interpreter={sys.executable}")
    assert (done.returncode, backed_up) == (0, True), done.stdout
