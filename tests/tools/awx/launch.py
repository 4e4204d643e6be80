# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Launches a workflow as the stand-in has stored it. Its jobs run for real, and share no directory."""

from __future__ import annotations

import dataclasses
import tempfile
from pathlib import Path

import yaml

from tools.awx import answers, graph, job
from tools.awx.standin import Item, StandIn


@dataclasses.dataclass(frozen=True)
class Launched:
    """The status of a workflow job, and its jobs by the identifiers of their nodes."""

    status: str
    jobs: dict[str, job.Ran]


def workflow(api: StandIn, name: str, body: Item, place: Path) -> Launched:
    """Launch and approve a workflow. As in AWX, `credentials` in the `body` are ignored without a word."""
    stored = api.with_survey(api.by_name("workflow_job_templates")[name])
    nodes = [one for one in api.listed("workflow_job_template_nodes") if one["workflow_job_template"] == stored["id"]]
    stored["workflow_nodes"] = [
        {
            **node,
            "unified_job_template": api.items["job_templates"].get(
                node["unified_job_template"], {"type": "workflow_approval"}
            ),
            "related": {kind: api.linked(node, kind) for kind in graph.EDGES},
        }
        for node in nodes
    ]
    variables, jobs = answers.launch(stored, body.get("extra_vars", {})), {}

    def run(node: Item, artifacts: Item) -> tuple[bool, Item]:
        above = {**node.get("extra_data", {}), **artifacts, **variables}
        with tempfile.TemporaryDirectory(dir=place) as private:
            ran = jobs[node["identifier"]] = _run(api, api.with_survey(node["unified_job_template"]), above, private)
        return not ran.code, ran.artifacts

    return Launched(graph.status(stored, graph.execute(stored, run, approve=True)), jobs)


def _run(api: StandIn, template: Item, above: Item, private: str) -> job.Ran:
    credentials = []
    for one in api.linked(template, "credentials"):
        # The job's /tmp is that of its container.
        inputs = {
            key: f"{private}{value}" if str(value).startswith("/tmp/") else value
            for key, value in one["inputs"].items()
        }
        credentials.append((api.items["credential_types"][one["credential_type"]], inputs))
    given = {one["variable"]: above[one["variable"]] for one in answers.questions(template) if one["variable"] in above}
    inventory = yaml.safe_load(api.items["inventories"][template["inventory"]]["variables"])
    return job.Job(template, credentials, given, Path(private), above=above, inventory=inventory).finish()
