# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The README of each role, made from its options and tasks. `make generate` renews all."""

from __future__ import annotations

import json
import re
import shlex
import sys
from textwrap import indent
from typing import TYPE_CHECKING, Any

import yaml

from guides import blocks
from tools import checkout

if TYPE_CHECKING:
    from pathlib import Path

ROLES = checkout.ROOT / "roles"
#: The task files that a plan runs, in their order, where they are more than act.yml.
PARTS = {"backup": ("act", "copy", "prune")}
#: The task files of which a plan chooses one, and when it does.
BRANCHES = {
    "node_loss": {
        "evacuate": "If the server stays a cluster member",
        "remove": "If the server is removed",
        "replace": "If the server is a Kubernetes pod",
        "restore": "If only the restore remains",
    },
    "quorum_loss": {
        "start": "If the dead servers restart under their original names",
        "rescue": "If the survivors continue without the dead servers",
        "remove": "If an earlier run has already lowered the quorum",
        "restore": "If only the restore remains",
    },
}
#: Roles with too many tasks to list, and the file that is their table of contents.
OUTLINES = {"backup_host": "tasks/present.yml"}
_MARKUP = re.compile(r"\b[CVOM]\(((?:[^()\\]|\\.)*)\)")


def words(description: str | list[str]) -> str:
    """Return a description as Markdown for a table's cell."""
    text = " ".join([description] if isinstance(description, str) else description)
    return _MARKUP.sub(lambda match: f"`{match[1]}`", text).replace("|", "\\|")


def default(option: dict[str, Any]) -> str:
    """Return the default of an option as a table's cell."""
    if option.get("required"):
        return "required"
    if "default" not in option:
        return "not set"
    value = option["default"]
    shown = value if isinstance(value, str) and value else json.dumps(value)
    return f"`{shown}`".replace("|", "\\|")


def rows(options: dict[str, dict[str, Any]]) -> list[str]:
    """Return the table of a role's variables."""
    table = ["| Variable | Type | Default | Description |", "|---|---|---|---|"]
    for name, option in options.items():
        meaning = words(option["description"])
        if "choices" in option:
            meaning += f" One of {', '.join(f'`{choice}`' for choice in option['choices'])}."
        table.append(f"| `{name}` | {option['type']} | {default(option)} | {meaning} |")
    return table


def command(page: str, verb: str) -> str:
    """Return the first command of a guide that runs the playbook, with the variables that it requires."""
    every = [shlex.join(words) for block in blocks.blocks("sh") if block.page == page for words in block.commands]
    return next(one for one in every if f"natsops.jetstream.{verb} " in f"{one} ")


def guide(verb):
    """Return the page, and perhaps its section, that the playbook of a role names."""
    return re.search(r"docs/[\w/]+\.md(#[\w-]+)?", (checkout.ROOT / "playbooks" / f"{verb}.yml").read_text("utf-8"))[0]


def steps(role: Path, file: str = "main") -> list[str]:
    """Return the steps of a task file in their order, with those of the files that it takes in."""
    if role.name in OUTLINES:
        return [f"{task['name']}." for task in yaml.safe_load((role / OUTLINES[role.name]).read_text("utf-8"))]
    found = []
    for task in yaml.safe_load((role / "tasks" / f"{file}.yml").read_text(encoding="utf-8")):
        shared = task.get("ansible.builtin.import_role", {}).get("tasks_from")
        if shared == "runbook":
            parts = [part for part in PARTS.get(role.name, ["act"]) if (role / "tasks" / f"{part}.yml").is_file()]
            acts = [step for part in parts for step in steps(role, part)]
            found += [f"Inspect the current state{' and build the plan' if acts else ''}.", *acts, "Write the report."]
        elif shared == "steps":
            found.append(f"{task['name']}. The plan lists each step.")
        elif shared:
            found += steps(ROLES / "common", shared)
        elif "ansible.builtin.import_tasks" in task:
            found += steps(role, task["ansible.builtin.import_tasks"].removesuffix(".yml"))
        elif "ansible.builtin.include_tasks" in task:
            ways = [
                f"- {when}:\n{indent(numbered(steps(role, way)), '  ')}" for way, when in BRANCHES[role.name].items()
            ]
            found.append("Follow the procedure that the plan selected:\n" + indent("\n".join(ways), "   "))
        elif not {"ansible.builtin.set_fact", "ansible.builtin.include_vars"} & set(task):
            found.append(f"{task['name']}.")
    return found


def numbered(entries: list[str]) -> str:
    """Return a numbered list in Markdown."""
    return "\n".join(f"{number}. {entry}" for number, entry in enumerate(entries, 1))


def readme(role: Path) -> str:
    """Return the page that a role should have."""
    main = yaml.safe_load((role / "meta" / "argument_specs.yml").read_text(encoding="utf-8"))["argument_specs"]["main"]
    lines = [f"# natsops.jetstream.{role.name}", "", f"{main['short_description']}.", ""]
    lines += [f"- {words(entry)}" for entry in main["description"]]
    if (checkout.ROOT / "playbooks" / f"{role.name}.yml").is_file():
        page = guide(role.name)
        lines += ["", "Run the role with its playbook:", "", "```sh"]
        lines += [command(page.partition("#")[0], role.name), "```", ""]
        lines += [f"See the [guide](../../{page}) for when and how to use it."]
    if role.name != "common":
        every = steps(role)
        lines += ["", "## Steps", "", numbered(every)]
        lines += ["", "Steps that are not needed are skipped."] if len(every) > 2 else []
    if main["options"]:
        lines += ["", "## Variables", "", *rows(main["options"])]
    lines += ["", "<!-- Generated from meta/argument_specs.yml and tasks/ by `make generate`. -->"]
    return "\n".join(lines) + "\n"


def main() -> int:
    """Write the READMEs of all roles."""
    for specification in sorted(ROLES.glob("*/meta/argument_specs.yml")):
        role = specification.parents[1]
        (role / "README.md").write_text(readme(role), encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
