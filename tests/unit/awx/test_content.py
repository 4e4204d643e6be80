# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What holds for every survey, workflow and team under the rules of AWX."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from releases import controller
from tools.awx import answers, graph, load, render, surveys

CONTENT = load.content()
TEMPLATES = {item["name"]: item for item in CONTENT["controller_templates"]}
WORKFLOWS = {item["name"]: item for item in CONTENT["controller_workflows"]}


def test_a_launch_without_answers_overrides_no_option() -> None:
    for name, item in {**TEMPLATES, **WORKFLOWS}.items():
        assert [one for one in answers.questions(item) if "default" in one] == [], name
        if name in TEMPLATES and answers.questions(item):
            assert not set(item.get("extra_vars", {})) & set(surveys.options(graph.verb(item))), name


@pytest.mark.parametrize("release", controller.RELEASES)
def test_the_launches_of_a_release_are_still_accepted(release: str, tmp_path: Path) -> None:
    released = load.content(controller.role(release, tmp_path))
    for item in (*released["controller_templates"], *released["controller_workflows"]):
        asked = {one["variable"]: one for one in answers.questions({**TEMPLATES, **WORKFLOWS}[item["name"]])}
        for old in answers.questions(item):
            new = asked.pop(old["variable"])
            assert new["type"] == old["type"]
            assert new["required"] <= old["required"]
            assert set(answers.choices(new)) >= set(answers.choices(old))
        assert not any(one["required"] for one in asked.values())


def ended_with(workflow: graph.Item, failing: str) -> dict[str, bool]:
    def run(node: graph.Item, _artifacts: graph.Item) -> tuple[bool, graph.Item]:
        verb = graph.verb(TEMPLATES[node["unified_job_template"]["name"]])
        return node["identifier"] != failing and verb != "workflow_failed", {}

    return graph.execute(workflow, run, approve=failing != "approval")


@pytest.mark.parametrize("name", WORKFLOWS)
def test_a_workflow_fails_if_any_of_its_nodes_does(name: str) -> None:
    workflow = WORKFLOWS[name]
    usual = ended_with(workflow, "")
    assert graph.status(workflow, usual) == "successful"
    for node in usual:
        ended = ended_with(workflow, node)
        assert graph.status(workflow, ended) == "failed", node
        assert ("report" in ended) == ("report" in usual)


def test_a_team_reads_every_job_of_its_workflows() -> None:
    roles = CONTENT["controller_roles"]
    for role in roles:
        readable = {name for one in roles if one["team"] == role["team"] for name in one.get("job_templates", ())}
        nodes = [node for name in role.get("workflows", ()) for node in WORKFLOWS[name]["workflow_nodes"]]
        assert {node["unified_job_template"]["name"] for node in nodes if not graph.is_approval(node)} <= readable


def test_every_runbook_notifies_of_its_failure_with_its_message() -> None:
    silent = [name for name, item in TEMPLATES.items() if not item["notification_templates_error"]]
    assert silent == ["NATS workflow failed"]
    body = CONTENT["controller_notifications"][0]["messages"]["error"]["body"]
    assert 'a "b"' in json.loads(render.strictly(body, render.message_names(approval=False)))["text"]
