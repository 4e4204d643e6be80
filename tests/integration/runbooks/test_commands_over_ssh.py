# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Over SSH without pipelining, a module has a terminal on which nobody answers."""

import json
import re
import sys

from integration.versions.controller import Controller
from servers.sshd import Sshd


def test_an_unknown_host_key_fails_the_command(tmp_path):
    with Sshd(tmp_path) as sshd:
        options = ["-F", "/dev/null", "-o", f"UserKnownHostsFile={tmp_path}/known_hosts", "-p", str(sshd.port)]
        commands = {"n1": {"stop": [sshd.variables["ansible_ssh_executable"], *options, "127.0.0.1", "true"]}}
        given = {"salvage_commands": commands, "salvage_wait_timeout": 0}
        stop = {"verb": "salvage", "given": given, "decision": {"plan": [{"step": "fence", "object": "n1"}]}}
        controller = Controller(sys.executable, tmp_path, {"ANSIBLE_SSH_ARGS": "-o ControlMaster=no"})
        played = controller.play([{"natsops.jetstream.runbook_act": stop}], sshd.variables)
    assert re.search(r'stop [^"]*\bn1\b[^"]*Host key verification failed', json.dumps(played.results)), played.output
