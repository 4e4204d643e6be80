# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Surveys of job templates, made from the argument_specs of the roles: nothing is written twice."""

from __future__ import annotations

import dataclasses
import re
from pathlib import Path
from typing import Any

import yaml

from tools import checkout

TEXT_MAX = 1024
# What AWX has no type for, or does not hand over as it was typed, is asked for under another name.
# roles/common/tasks/job.yml converts it.
TEXT_SUFFIX = "_text"
# Their defaults are shared variables, but launches of earlier releases answer them.
_STILL_ASKED = ("node_loss_service", "salvage_server_binary")


@dataclasses.dataclass(frozen=True)
class Question:
    """A question, and the option that its answer sets."""

    item: dict[str, Any]
    option: str


def options(role: str, root: Path = checkout.ROOT) -> dict[str, dict[str, Any]]:
    """Return the options of a role's entry point main."""
    spec = yaml.safe_load((root / "roles" / role / "meta" / "argument_specs.yml").read_text(encoding="utf-8"))
    found: dict[str, dict[str, Any]] = spec["argument_specs"]["main"]["options"]
    return found


def is_asked(name: str, option: dict[str, Any]) -> bool:
    """Whether a survey asks for it: not what credentials or the inventory give, nor secrets, nor what no survey can."""
    inventory = isinstance(option.get("default"), str) and "{{" in option["default"]
    structured = option.get("type") == "dict" or (option.get("type") == "list" and option.get("elements") != "str")
    secret = option.get("no_log", False) or name.endswith(("_key", "_password", "_token", "_seed"))
    # The module options that a restore passes on would triple the length of its survey.
    passed_on = "default" not in option and not option.get("required")
    return name in _STILL_ASKED or not (inventory or structured or secret or passed_on)


def survey(role: str, root: Path = checkout.ROOT) -> list[Question]:
    """Return the questions for a role, in the order of its options; none for a playbook without a role."""
    if not (root / "roles" / role).is_dir():
        return []
    asked = {name: option for name, option in options(role, root).items() if is_asked(name, option)}
    # The short way for a first try; in a controller a credential names the repository.
    asked.pop(f"{role}_path", None)
    return [question(name, option, role) for name, option in asked.items()]


def question(name: str, option: dict[str, Any], role: str) -> Question:
    """Return one option as a question. It has no default, which would override the inventory."""
    required = bool(option.get("required", False))
    item: dict[str, Any] = {
        "question_name": name.removeprefix(f"{role}_").replace("_", " ").capitalize(),
        "question_description": plain(option["description"]),
        "variable": name,
        "required": required,
    }
    default = option.get("default")
    kind, choices = option.get("type", "str"), option.get("choices")
    if kind == "raw" and type(default) in (int, float):
        # A duration. Programs that launch the template send it as a number, which a question for a text would refuse.
        kind = type(default).__name__
    if kind == "bool":
        item |= {"variable": name + TEXT_SUFFIX, "type": "multiplechoice", "choices": ["true", "false"]}
    elif choices:
        item |= {"type": "multiselect" if kind == "list" else "multiplechoice", "choices": list(map(str, choices))}
    elif kind == "list":
        item |= {"variable": name + TEXT_SUFFIX, "type": "textarea", "min": int(required), "max": TEXT_MAX * 16}
        item["question_description"] += " One per line."
    elif kind in ("int", "float"):
        item |= {"type": {"int": "integer", "float": "float"}[kind], "min": 0, "max": 2**31 - 1}
    else:
        item |= {"variable": name + TEXT_SUFFIX, "type": "text", "min": int(required), "max": TEXT_MAX}
    if default not in (None, "", []) and "{{" not in str(default):
        item["question_description"] += f" Defaults to the inventory value, or else {_typed(default)}."
    return Question(item, name)


def _typed(default: Any) -> str:
    if isinstance(default, bool):
        return str(default).lower()
    return ", ".join(default) if isinstance(default, list) else str(default).removesuffix(".0")


def plain(description: str | list[str]) -> str:
    """Return documentation without its markup."""
    text = " ".join([description] if isinstance(description, str) else description)
    text = re.sub(r"[A-Z]\(([^()]*)\)", r"\1", text)
    return " ".join(text.split())


def spec(name: str, description: str, questions: list[Question]) -> dict[str, Any]:
    """Return a survey as the controller stores it."""
    return {"name": name, "description": description, "spec": [question.item for question in questions]}
