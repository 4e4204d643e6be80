# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans for what job templates use and for who uses them. Most of it belongs to the user once it exists."""

from __future__ import annotations

from .credentials import Credentials
from .state import Json, State, call, differences

_ROLE_TARGETS = {"job_templates": "job_templates", "workflows": "workflow_job_templates"}


def missing(state: State, endpoint: str, wanted: list[Json]) -> list[Json]:
    """Those that the organization lacks."""
    return [one for one in wanted if not state.named(endpoint, one["name"])]


def environment_name(state: State, wanted: Json) -> str:
    """Names of execution environments are unique in a controller, and earlier releases created a global one."""
    name, own = str(wanted["name"]), f"{wanted['name']} ({wanted['organization']})"
    found = state.first("execution_environments", name=name)
    if state.named("execution_environments", own):
        return own
    if not found or found.get("organization") == state.organization:
        return name
    return name if not found.get("organization") and (state.superuser or found["image"] == wanted["image"]) else own


def environment(state: State, wanted: Json, credentials: Credentials) -> list[Json]:
    """The call of awx.awx.execution_environment."""
    name = environment_name(state, wanted)
    found = state.first("execution_environments", name=name)
    changes = {**differences(wanted, found, ["image"]), **credentials.field("registry", found)}
    if not found:
        return [{**wanted, **changes, "name": name}]
    # The module resets these two if they are left out.
    return [{"name": name, "image": found["image"], "pull": found["pull"] or "missing", **changes}] if changes else []


def environment_field(state: State, field: str, wanted: Json, found: Json, names: dict[str, str]) -> Json:
    """The change to the execution environment of a project or template. `names`: from `environment_name`."""
    name = names[wanted[field]]
    replaced = state.first("execution_environments", name=wanted[field]) if name != wanted[field] else {}
    return {field: name} if not found.get(field) or found[field] == replaced.get("id") else {}


def notification(state: State, wanted: Json) -> list[Json]:
    """The call of awx.awx.notification_template. Of an existing one, only the address changes."""
    found, url = state.named("notification_templates", wanted["name"]), wanted["notification_configuration"]["url"]
    if not url or not found:
        return [wanted] if url else []
    stored = found["notification_configuration"]
    return call(wanted, {"notification_configuration": {**stored, "url": url}} if stored.get("url", url) != url else {})


def project(state: State, wanted: Json, links: Json, playbooks: set[str], *, branch_passed: bool) -> list[Json]:
    """The call of awx.awx.project. `links`: changes to its credential and execution environment."""
    found = state.named("projects", wanted["name"])
    if not found:
        return [{**wanted, **links}]
    changes = differences(wanted, found, ["scm_url", *(["scm_branch"] if branch_passed else [])])
    # AWX refuses a job template whose playbook it has not seen yet.
    if playbooks - set(state.get(f"{found['url']}playbooks/", {})):
        changes["update_project"] = True
    return call(wanted, {**changes, **links})


def host(state: State, wanted: Json) -> list[Json]:
    """The call of awx.awx.host."""
    inventory = state.named("inventories", wanted["inventory"])
    if inventory and state.all("hosts", name=wanted["name"], inventory=inventory["id"]):
        return []
    return [{**wanted, "inventory": state.reference("inventories", wanted["inventory"])}]


def schedule(state: State, wanted: Json) -> list[Json]:
    """The call of awx.awx.schedule. Any schedule of the template counts, because the user may have renamed ours."""
    name = wanted["unified_job_template"]
    target = state.named("workflow_job_templates", name) or state.named("job_templates", name)
    return [] if target and state.all("schedules", unified_job_template=target["id"]) else [wanted]


def role(state: State, wanted: Json) -> list[Json]:
    """The call of awx.awx.role, for the templates on which the team lacks the role."""
    held = {one["id"] for one in state.related(state.named("teams", wanted["team"]), "roles")}
    lacking: Json = {}
    for option, endpoint in _ROLE_TARGETS.items():
        for name in wanted.get(option, ()):
            found = state.named(endpoint, name)
            if not found or found["summary_fields"]["object_roles"][f"{wanted['role']}_role"]["id"] not in held:
                lacking.setdefault(option, []).append(name)
    who = {"team": wanted["team"], "role": wanted["role"], "lookup_organization": state.organization_name}
    return [{**who, **lacking}] if lacking else []
