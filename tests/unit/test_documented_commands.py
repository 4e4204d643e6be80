# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every command in README.md, docs/ and examples/ exists as it is printed. The integration tests also run them."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

import pytest
import yaml

from guides import blocks, playbooks

ROOT = blocks.ROOT
# A test runs the shell script that opens copies without the collection.
SCRIPTS = [one for one in blocks.blocks("sh", "shell") if "decrypt()" not in one.text]
# Programs that the guides use besides ansible-playbook.
PROGRAMS = {
    *("ansible-builder", "ansible-doc", "ansible-galaxy", "ansible-inventory", "ansible-rulebook", "ansible-vault"),
    *(
        "age",
        "systemctl",
        "age-keygen",
        "nats",
        "nats-server",
        "helm",
        "kubectl",
        "make",
        "pip",
        "podman",
        "python3",
        "sleep",
        "export",
        "echo",
        "sudo",
    ),
    *("ansible", "cat", "cd", "cp", "mkdir", "rm", "ssh", "test"),
}


@pytest.mark.parametrize("block", SCRIPTS, ids=str)
def test_commands_are_right(block: blocks.Block) -> None:
    folder = (ROOT / block.page).parent
    for words in block.commands:
        if words[0] == "ansible-playbook":
            assert playbooks.faults(words, folder) == [], f"{block}: {shlex.join(words)}"
        else:
            program = next((word for word in words if not re.match(r"\w+=|\(umask$|077;$", word)), "")
            assert program in PROGRAMS | {"head"} or program.startswith(".cache/venv/"), f"{block}: {program}"


def test_commands_within_sentences_and_tables_are_right() -> None:
    found = playbooks.inline_commands()
    assert found
    for page, command in found:
        assert playbooks.faults(shlex.split(command), (ROOT / page).parent) == [], f"{page}: {command}"


def test_no_example_needs_json_for_a_list_of_names() -> None:
    for page in blocks.pages():
        assert re.findall(r"""-e ['"]?\{.*"\w+": ?\[.*""", page.read_text(encoding="utf-8")) == [], page


def test_the_manual_recommends_the_same_settings_everywhere() -> None:
    def settings(text: str) -> set[tuple[str, str]]:
        return set(re.findall(r"(?:^|ansible_)(\w+) ?= ?(true|false|yaml)\b", text.lower(), re.MULTILINE))

    (setup,) = (one.text for one in blocks.blocks("ini") if one.page == "docs/setup.md")
    assert settings(blocks.block("README.md", "export ANSIBLE_").text) == settings(setup)
    # These have an inventory.
    others = [one.text for one in blocks.blocks("ini") if one.page == "docs/tutorial.md"]
    for text in (*others, *(path.read_text(encoding="utf-8") for path in ROOT.glob("examples/*/ansible.cfg"))):
        assert settings(text) == {one for one in settings(setup) if not one[0].endswith("_warning")}


def test_variables_exist() -> None:
    roles = [path.name for path in (ROOT / "roles").iterdir() if path.name != "common"]
    known = playbooks.shared().union(*(playbooks.options(role) for role in roles))
    written = [(one, text) for one in SCRIPTS for text in blocks.HERE_DOCUMENT.findall(one.text)]
    for block, text in (*((one, one.text) for one in blocks.blocks("yaml")), *written):
        content = yaml.safe_load(text)
        # An inventory plugin has options, and a declared account has fields. Both refuse wrong ones themselves.
        if isinstance(content, dict) and not {"plugin", "streams"} & content.keys():
            named = content["all"].get("vars", {}) if "all" in content else content
            assert {name for name in named if not name.startswith("vault_")} <= known, block


@pytest.mark.parametrize(
    ("command", "fault"),
    [
        ("natsops.jetstream.backup", "-i is missing"),
        ("-i inventory.yml natsops.jetstream.backups", "no playbook"),
        ("-i inventory.yml natsops.jetstream.backup -e backup_dir=/x", "no variable backup_dir"),
        ("-i inventory.yml natsops.jetstream.backup -e backup_verify=fast", "cannot be fast"),
        ("-i inventory.yml natsops.jetstream.restore -e 'restore_streams=A, B'", "is a list"),
        ("-i inventory.yml natsops.jetstream.node_loss", "node_loss_server is required"),
        ("-i inventory.yml natsops.jetstream.backup --plan", "--plan"),
        ("-i inventory.yml tonight.yml", "no playbook tonight.yml"),
    ],
)
def test_a_wrong_command_is_found(command: str, fault: str) -> None:
    assert fault in " ".join(playbooks.faults(shlex.split(f"ansible-playbook {command}"), Path("/")))
