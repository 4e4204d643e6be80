# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The plan for the nodes of an existing workflow. The role owns its nodes' templates and the edges between them."""

from __future__ import annotations

from .state import Json, State

_EDGES = ("success_nodes", "always_nodes", "failure_nodes")


def plan(state: State, wanted: Json) -> list[Json]:
    """The calls of awx.awx.workflow_job_template_node, in order."""
    workflow = state.named("workflow_job_templates", wanted["name"])
    if not workflow:
        return []
    listed = state.all("workflow_job_template_nodes", workflow_job_template=workflow["id"])
    names = {one["id"]: one["identifier"] for one in listed}
    stored = {
        one["identifier"]: {**one, **{kind: {names[to] for to in one[kind]} for kind in _EDGES}} for one in listed
    }
    ours = {one["identifier"] for one in wanted["workflow_nodes"]}
    nodes, removals, additions = [], [], []
    for node in wanted["workflow_nodes"]:
        found = stored.get(node["identifier"], {})
        key = {"workflow": wanted["name"], "organization": wanted["organization"], "identifier": node["identifier"]}
        if changes := _fields(state, node, found):
            nodes.append({**key, **changes})
        for kind in _EDGES:
            targets = {one["identifier"] for one in node.get("related", {}).get(kind, ())}
            present = found.get(kind, set())
            kept = present - (ours - targets)
            if kept != present:
                removals.append({**key, kind: sorted(kept)})
            # A direct edge would bypass what the user has put in between, such as a second approval.
            if lacking := targets - _reached(kept, stored, ours):
                additions.append({**key, kind: sorted(kept | lacking)})
    # AWX refuses a second edge between two nodes, and a cycle.
    return [*nodes, *removals, *additions]


def _fields(state: State, node: Json, found: Json) -> Json:
    job = node["unified_job_template"]
    if job["type"] == "workflow_approval":
        approval = {name: job[name] for name in ("name", "description", "timeout")}
        return {} if found.get("unified_job_template") else {"approval_node": approval}
    template = state.reference("job_templates", job["name"])
    answers = {**node.get("extra_data", {}), **found.get("extra_data", {})}
    if (template, answers) == (str(found.get("unified_job_template")), found.get("extra_data", {})):
        return {}
    return {"unified_job_template": template, "lookup_organization": state.organization_name, "extra_data": answers}


def _reached(start: set[str], stored: dict[str, Json], ours: set[str]) -> set[str]:
    """These nodes, and those that follow them through nodes of the user."""
    following = {to for name in start - ours for kind in _EDGES for to in stored[name][kind]}
    return start | _reached(following, stored, ours) if following else start
