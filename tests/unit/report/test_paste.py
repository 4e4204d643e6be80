# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands in a report run when they are pasted."""

from __future__ import annotations

import importlib
import json
import re
import shlex
from collections.abc import Iterator
from typing import Any

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import ArgumentSpec
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.command_line import Call, complete
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import restoring

from tools import checkout, printed
from tools.awx import content, surveys
from tools.imports import MODULE_UTILS, package_of
from unit.mentions import Mentions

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
    assert printed.variables(line) == {"quorum_loss_dead": ["n2", "it's"]}


def test_a_name_is_not_a_template() -> None:
    """Whoever may create a stream chooses its name, and Ansible reads variables as templates."""
    name, own = "{{lookup('pipe','id')}}", "{{ base }}/sets"
    marked = {"__ansible_unsafe": name}
    call = Call("backup", "natsops.jetstream.backup", (), {"backup_repository": own})
    (command,) = next_of(call, commands.run("backup", {"backup_given_up": [name]}))
    assert json.loads(shlex.split(command)[-1]) == {"backup_repository": own, "backup_given_up": [marked]}
    (restore,) = commands.restore_from({f"/plain/{name}": ""})
    assert json.loads(shlex.split(restore)[-1])["restore_streams"] == [marked]
    (answer,) = next_of(Call("backup", "", controller=True), commands.run("backup", {"backup_given_up": [name]}))
    assert answer.endswith(f"Given up: {name}")


@pytest.mark.parametrize("controller", [False, True])
def test_a_runbook_confirms_only_its_own_plan(controller: bool) -> None:
    given = {"restore_replace_confirm": ["APP > ONE"], "restore_replicas": 3, "restore_accept_loss_of": ["TWO"]}
    for verb, expected in (("restore", {"ONE", "TWO", "replicas"}), ("assess", {"replicas"})):
        (line,) = next_of(Call(verb, "site.yml", controller=controller), commands.run("restore", given))
        assert set(re.findall("ONE|TWO|replicas", line)) == expected


def test_secrets_are_not_printed() -> None:
    login = {"servers": ["nats://sys:s3cret@n1:4222"], "user": "sys", "password": "s3cret"}
    given: dict[str, Any] = {
        "jetstream_system": login,
        "salvage_encryption_key": "s3cret",
        "ansible_become_pass": "s3cret",
    }
    note, command = next_of(Call("salvage", "natsops.jetstream.salvage", (), given), commands.run("salvage", {}))
    assert "s3cret" not in command
    assert note == Mentions("# ", "HIDDEN")
    assert json.loads(shlex.split(command)[-1])["jetstream_system"]["user"] == "sys"


def no_log_options(options: dict[str, Any]) -> Iterator[str]:
    for name, option in options.items():
        if option.get("no_log"):
            yield name
        yield from no_log_options(option.get("options") or {})


def test_no_option_with_no_log_is_printed() -> None:
    """Variables of the roles pass options on to the modules, under the same names."""
    names: set[str] = set()
    for path in sorted((MODULE_UTILS / "_ansible").rglob("[!_]*.py")):
        module = importlib.import_module(f"{package_of(path)}.{path.stem}")
        # Only the report action calls runbook_write.
        specs = [one for one in vars(module).values() if isinstance(one, ArgumentSpec) and path.stem != "runbook_write"]
        names.update(name for one in specs for name in no_log_options(dict(one.argument_spec)))
    for path in sorted(checkout.ROOT.glob("roles/*/meta/argument_specs.yml")):
        for entry in yaml.safe_load(path.read_text(encoding="utf-8"))["argument_specs"].values():
            names.update(no_log_options(entry["options"]))
    assert names >= {"password", "secret_key", "encryption_key", "webhook"}
    for name in sorted(names):
        given = {"jetstream_any": [{name: "s3cret"}], f"backup_{name}": "s3cret"}
        assert "s3cret" not in next_of(Call("backup", "backup.yml", (), given), commands.run("backup", {}))[-1], name


@pytest.mark.parametrize(
    ("name", "value", "shown"),
    [
        ("servers", "nats://u:s3/c@ret@n1,nats://n2,tls://s3cret@n3", "nats://HIDDEN@n1,nats://n2,tls://HIDDEN@n3"),
        ("servers", ["u:s3cret@n1:4222", "n2,s3cret@n3"], ["HIDDEN@n1:4222", "n2,HIDDEN@n3"]),
        ("endpoint", "https://u:s3/cret@host/path", "https://HIDDEN@host/path"),
        ("password", {"__ansible_unsafe": "s3cret"}, "HIDDEN"),
        ("vault_backup_key", "s3cret", "HIDDEN"),
        ("credentials", f"SU{'A' * 56}", "HIDDEN"),
        ("identity_command", f"echo AGE-SECRET-KEY-1{'Q' * 58}", "HIDDEN"),
        ("webhook_format", "chat", "chat"),
        ("client_key", "/etc/nats/key.pem", "/etc/nats/key.pem"),
        ("mail_to", ["ops@example.org"], ["ops@example.org"]),
        ("dest", "file:///mnt/a@b", "file:///mnt/a@b"),
    ],
)
def test_a_secret_is_known_by_its_name_or_its_form(name: str, value: Any, shown: Any) -> None:
    call = Call("backup", "backup.yml", (), {"given": {name: value}})
    assert json.loads(shlex.split(next_of(call, commands.run("backup", {}))[-1])[-1]) == {"given": {name: shown}}


@pytest.mark.parametrize(
    ("variables", "text"),
    [
        ({}, "workflow NATS lost server"),
        (
            {"node_loss_server": "n3", "node_loss_confirm_dead": "n3"},
            "workflow NATS lost server with Server: n3; Confirm dead: n3",
        ),
        (
            {"node_loss_given_up": ["APP > A", "APP > B"]},
            "workflow NATS lost server with Given up (one per line): APP > A, APP > B",
        ),
    ],
)
def test_a_controller_has_job_templates(variables: dict[str, Any], text: str) -> None:
    call = Call("node_loss", "playbooks/node_loss.yml", WORDS, {"node_loss_disk": "lost"}, controller=True)
    assert next_of(call, commands.run("node_loss", variables)) == [text]


@pytest.mark.parametrize("verb", engine.VERBS)
def test_operators_may_launch_what_is_named(verb: str) -> None:
    (line,) = next_of(Call("assess", "", controller=True), commands.run(verb, {}))
    roles = {f"workflow {one.name}": one.role for one in content.WORKFLOWS}
    roles |= {f"job template {one.name}": one.role for one in content.TEMPLATES if not one.destructive}
    assert roles.get(line) == verb


def test_only_questions_of_the_survey_are_named() -> None:
    names = ("path", "account", "into", "set", "before", "streams", "exclude", "stream_name", "on_conflict")
    facts: dict[str, Any] = {**dict.fromkeys(names, "x"), "options": {"replicas": 1}}
    again = commands.run("restore", restoring.chosen_variables(facts, "restore"))
    lines = next_of(
        Call("assess", "", controller=True), again, *commands.restore_from({"/r/APP/20261122T020000Z/S": ""})
    )
    asked = set(re.findall(r"(?:with|;) ([A-Z][a-z ]+):", " ".join(lines)))
    assert {"Stream name", "On conflict"} <= asked <= {one.item["question_name"] for one in surveys.survey("restore")}
    assert lines[0].endswith('; the inventory variable restore_replicas: "1"')
    assert lines[1].endswith('; the inventory variable restore_repository: "/r"')
