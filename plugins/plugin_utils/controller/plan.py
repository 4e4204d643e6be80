# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the role controller_content has to change: the arguments of each call, by the name of the awx.awx module.

There are three stages, because each refers by id to what the one before has created.
"""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._render.table import Column, table

from . import nodes, resources, templates
from .credentials import Credentials
from .state import Json, State


def of_resources(state: State, content: Json, credentials: Credentials) -> dict[str, list[Json]]:
    """The stage after the credential types. Raises InputError."""
    teams = [{"name": name, "organization": state.organization_name} for name in dict.fromkeys(content["teams"])]
    return {
        "team": resources.missing(state, "teams", teams),
        "label": resources.missing(state, "labels", content["labels"]),
        "credential": credentials.plan(),
        "inventory": resources.missing(state, "inventories", content["inventories"]),
        "notification_template": _calls(resources.notification, state, content["notifications"]),
        "execution_environment": _calls(resources.environment, state, content["environments"], credentials),
    }


def of_templates(
    state: State, content: Json, credentials: Credentials, *, branch_passed: bool
) -> dict[str, list[Json]]:
    """The last stage. Raises InputError."""
    environments = {one["name"]: resources.environment_name(state, one) for one in content["environments"]}
    playbooks = {one["playbook"] for one in content["templates"]}
    projects = []
    for wanted in content["projects"]:
        found = state.named("projects", wanted["name"])
        links = resources.environment_field(state, "default_environment", wanted, found, environments)
        links.update(credentials.field("project", found))
        projects += resources.project(state, wanted, links, playbooks, branch_passed=branch_passed)
    return {
        "project": projects,
        "host": _calls(resources.host, state, content["hosts"]),
        "job_template": _calls(templates.job_template, state, content["templates"], credentials, environments),
        "workflow_job_template": _calls(templates.workflow, state, content["workflows"]),
        "workflow_job_template_node": _calls(nodes.plan, state, content["workflows"]),
        "schedule": _calls(resources.schedule, state, content["schedules"]),
        "role": _calls(resources.role, state, content["roles"]),
    }


def _calls(plan: t.Callable[..., list[Json]], state: State, wanted: list[Json], *more: t.Any) -> list[Json]:
    return [call for one in wanted for call in plan(state, one, *more)]


def describe(calls: dict[str, list[Json]], width: int) -> list[str]:
    """A table with a row for each call, with the names of its options but without their values."""
    keys = ("name", "workflow", "identifier", "team", "role")
    hidden = (*keys, "organization", "lookup_organization")
    rows = [
        (
            module,
            " > ".join(one[key] for key in keys if key in one),
            "inputs" if module == "credential" else ", ".join(key for key in one if key not in hidden) or "name",
        )
        for module, each in calls.items()
        for one in each
    ]
    columns = (Column("type"), Column("object"), Column("would set", "text"))
    return ["Plan:", *table(columns, rows, width), ""] if rows else []
