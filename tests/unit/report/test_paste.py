# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands in a report run when they are pasted."""

from __future__ import annotations

import json
import shlex
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._report import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._report.paste import Call, complete

WORDS = ("-i", "hosts.ini", "-e", "@my vars.yml")


def next_of(call: Call, *lines: str) -> list[str]:
    return list(complete({"next": list(lines)}, call)["next"])


def test_inventory_files_and_variables_are_those_of_this_run() -> None:
    given = {
        "node_loss_server": "n33",
        "node_loss_confirm_dead": "n33",
        "natsops_hosts": "keeper",
        "node_loss_disk": "lost",
    }
    call = Call("node_loss", "natsops.jetstream.node_loss", WORDS, given)
    (command,) = next_of(call, commands.run("node_loss", {"node_loss_server": "n3"}))
    assert command == (
        "ansible-playbook natsops.jetstream.node_loss -i hosts.ini -e '@my vars.yml'"
        " -e node_loss_server=n3 -e natsops_hosts=keeper -e node_loss_disk=lost"
    )


def test_another_runbook_gets_the_same_backups() -> None:
    call = Call("verify", "natsops.jetstream.verify", (), {"verify_path": "/backups", "verify_level": "full"})
    assert next_of(call, commands.run("backup", {})) == [
        "ansible-playbook natsops.jetstream.backup -e backup_path=/backups"
    ]
    assert next_of(call, commands.run("node_loss", {"node_loss_server": "n2"}))[0].split()[2:] == [
        *("-e", "node_loss_repository=/backups", "-e", "node_loss_server=n2")
    ]


def test_the_disk_of_a_dead_server_is_no_object_store() -> None:
    call = Call("salvage", "natsops.jetstream.salvage", (), {"salvage_store": "/mnt/disk"})
    assert next_of(call, commands.run("assess", {})) == ["ansible-playbook natsops.jetstream.assess"]
    assert next_of(call, commands.run("salvage", {}))[0].endswith("-e salvage_store=/mnt/disk")


def test_a_command_inside_a_sentence_is_completed() -> None:
    call = Call("assess", "natsops.jetstream.assess", ("-i", "a"), {})
    lists = commands.run("quorum_loss", {"quorum_loss_dead": ["n2", "it's"]})
    (line,) = next_of(call, f"# If they are gone for good: {lists}   # then wait")
    assert next_of(call, f"Run {lists}.") == [f"Run {line.partition(': ')[2].partition('   #')[0]}."]
    assert line.startswith("# If they are gone for good: ansible-playbook natsops.jetstream.quorum_loss -i a -e ")
    assert line.endswith("   # then wait")
    value = shlex.split(line.partition(": ")[2], comments=True)[-1]
    assert json.loads(value) == {"quorum_loss_dead": ["n2", "it's"]}


def test_a_name_is_not_a_template() -> None:
    """Whoever may create a stream chooses its name, and Ansible reads variables as templates."""
    name, own = "{{lookup('pipe','id')}}", "{{ base }}/sets"
    marked = {"__ansible_unsafe": name}
    call = Call("backup", "natsops.jetstream.backup", (), {"backup_repository": own})
    (command,) = next_of(call, commands.run("backup", {"backup_given_up": [name]}))
    assert json.loads(shlex.split(command)[-1]) == {"backup_repository": own, "backup_given_up": [marked]}
    (module,) = commands.replace_from([f"/plain/{name}"])
    assert json.loads(shlex.split(module)[-1])["streams"] == [marked]
    (answer,) = next_of(Call("backup", "", controller=True), commands.run("backup", {"backup_given_up": [name]}))
    assert answer.endswith(f"Given up: {name}")


def test_secrets_are_not_printed() -> None:
    login = {"servers": ["nats://sys:s3cret@n1:4222"], "user": "sys", "password": "s3cret"}
    given: dict[str, Any] = {
        "jetstream_system": login,
        "salvage_encryption_key": "s3cret",
        "ansible_become_pass": "s3cret",
    }
    note, command = next_of(Call("salvage", "natsops.jetstream.salvage", (), given), commands.run("salvage", {}))
    assert "s3cret" not in command
    assert note == "# Put your own values in place of HIDDEN."
    assert json.loads(shlex.split(command)[-1])["jetstream_system"]["user"] == "sys"


@pytest.mark.parametrize(
    ("variables", "text"),
    [
        ({}, "job template NATS node loss"),
        (
            {"node_loss_server": "n3", "node_loss_confirm_dead": "n3"},
            "job template NATS node loss with Server: n3; Confirm dead: n3",
        ),
        ({"node_loss_given_up": ["A", "B"]}, "job template NATS node loss with Given up: A, B (one per line)"),
    ],
)
def test_a_controller_has_job_templates(variables: dict[str, Any], text: str) -> None:
    call = Call("node_loss", "playbooks/node_loss.yml", WORDS, {"node_loss_disk": "lost"}, controller=True)
    assert next_of(call, commands.run("node_loss", variables)) == [text]
