# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is wrong with an ansible-playbook command of a guide, found without running it."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Any

import yaml

from guides.blocks import ROOT, pages

PREFIX = "natsops.jetstream."
# Commands that were taken from the text of a page, not from a block.
INLINE = re.compile(r"`(ansible-playbook [^`]+)`")
# They need no connection options of an inventory, or name another way to get them.
WITHOUT_INVENTORY = {"controller_content"}


@dataclass
class Command:
    """The parts of an ansible-playbook command. Raises ValueError for a word that is not understood."""

    words: list[str]
    playbook: str = ""
    inventory: str = ""
    variables: dict[str, Any] = field(default_factory=dict)
    files: list[str] = field(default_factory=list)

    def __post_init__(self) -> None:
        words = iter(self.words[1:])
        for word in words:
            if word == "-i":
                self.inventory = next(words)
            elif word == "-e":
                self._variable(next(words))
            elif word in ("--check", "--diff", "--ask-vault-pass"):
                continue
            elif word.startswith("-") or self.playbook:
                raise ValueError(f"{word} is not an option, or one playbook too many")
            else:
                self.playbook = word

    def _variable(self, text: str) -> None:
        if text.startswith("@"):
            self.files.append(text[1:])
        elif text.startswith("{"):
            self.variables.update(json.loads(text))
        else:
            name, equals, value = text.partition("=")
            if not equals:
                raise ValueError(f"-e {text} has no value")
            self.variables[name] = value


@cache
def options(verb: str) -> dict[str, dict[str, Any]]:
    """The options of a role, or the variables that a playbook without a role reads."""
    specs = ROOT / "roles" / verb / "meta" / "argument_specs.yml"
    if specs.is_file():
        found: dict[str, dict[str, Any]] = yaml.safe_load(specs.read_text(encoding="utf-8"))["argument_specs"]["main"][
            "options"
        ]
        return found
    text = (ROOT / "playbooks" / f"{verb}.yml").read_text(encoding="utf-8")
    return {name: {} for name in re.findall(rf"\b{verb}_\w+", text)}


@cache
def shared() -> set[str]:
    """The variables that docs/setup.md lists for all runbooks."""
    text = (ROOT / "docs" / "setup.md").read_text(encoding="utf-8")
    table = text.partition("\n### The variables\n\n")[2].partition("\n\n")[0]
    return {name for row in table.splitlines() for name in re.findall(r"`(\w+)`", row.split("|")[1])}


def inline_commands() -> list[tuple[str, str]]:
    """The (page, command) of every ansible-playbook command within the text of a page."""
    return [
        (str(page.relative_to(ROOT)), command)
        for page in pages()
        for command in INLINE.findall(page.read_text(encoding="utf-8"))
    ]


def faults(words: list[str], folder: Path) -> list[str]:
    """What would make this command fail, or do something else than its reader expects. `folder` is that of its page."""
    try:
        command = Command(words)
    except (ValueError, StopIteration) as error:
        return [str(error) or "a value is missing at the end"]
    if not command.playbook.startswith(PREFIX):
        return [] if (folder / command.playbook).is_file() else [f"there is no playbook {command.playbook}"]
    verb = command.playbook.removeprefix(PREFIX)
    if not (ROOT / "playbooks" / f"{verb}.yml").is_file():
        return [f"there is no playbook {command.playbook}"]
    found = []
    if not command.inventory and verb not in WITHOUT_INVENTORY and f"{verb}_path" not in command.variables:
        found.append("-i is missing: the variables of the inventory would be ignored")
    known = options(verb)
    for name, value in command.variables.items():
        about = known.get(name, {})
        if name not in known and name not in shared():
            found.append(f"{verb} has no variable {name}")
        elif about.get("choices") and not set(value if isinstance(value, list) else [value]) <= set(about["choices"]):
            found.append(f"{name} cannot be {value}")
        elif about.get("type") == "list" and isinstance(value, str) and " " in value and value[0] not in "'\"":
            found.append(f"{name} is a list, and Ansible would cut {value} at its first space")
    missing = [name for name, about in known.items() if about.get("required") and name not in command.variables]
    return found + [f"{name} is required" for name in missing]
