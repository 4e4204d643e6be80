# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The table of workflows in docs/automation.md, between marks: `make generate` writes it, a test compares."""

from __future__ import annotations

import re
import sys
from typing import Any

from tools import checkout
from tools.awx import graph, load

PAGE = checkout.ROOT / "docs" / "automation.md"
_BLOCK = re.compile(r"(<!-- workflows -->\n).*?(<!-- end -->)", re.DOTALL)
_WHEN = {"success_nodes": "", "always_nodes": " (always)", "failure_nodes": " (on failure)"}


def steps(workflow: dict[str, Any], templates: dict[str, dict[str, Any]]) -> str:
    """Return the nodes of a workflow in their order; one that changes something is bold."""
    nodes = [node for node in workflow["workflow_nodes"] if node["identifier"] != "failed"]
    when = {to: _WHEN[kind] for node in nodes for kind, to in graph.edges(node)}
    found = []
    for node in nodes:
        job = node["unified_job_template"]["name"]
        name = "approval" if graph.is_approval(node) else "plan" if job.endswith(" plan") else job.removeprefix("NATS ")
        bold = job in templates and graph.destructive(templates[job])
        found.append((f"**{name}**" if bold else name) + when.get(node["identifier"], ""))
    return " → ".join(found)


def written(text: str, content: dict[str, Any]) -> str:
    """Return the page with its table as it should be."""
    templates = {item["name"]: item for item in content["controller_templates"]}
    rows = "".join(f"| {one['name']} | {steps(one, templates)} |\n" for one in content["controller_workflows"])
    return _BLOCK.sub(lambda match: f"{match[1]}\n| Workflow | Steps |\n|---|---|\n{rows}\n{match[2]}", text)


def main() -> int:
    """Renew the page."""
    PAGE.write_text(written(PAGE.read_text(encoding="utf-8"), load.content()), encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
