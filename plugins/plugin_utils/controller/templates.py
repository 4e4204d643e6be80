# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans for job templates and workflows. The modules replace lists and variables, so the user's are merged in."""

from __future__ import annotations

import json
import typing as t

import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError

from .credentials import KINDS, Credentials
from .resources import environment_field
from .state import Json, State, call, differences

#: The fields that every run sets. The others only get their first value from the role.
_OWNED = ("description", "job_type", "playbook", "survey_enabled")
#: These read no messages from backups, so they never get the recovery key.
_WITHOUT_KEY = tuple(
    f"playbooks/{name}.yml"
    for name in ("archive", "assess", "backup", "report", "site_status", "site_sync", "workflow_failed")
)
#: Extra variables of earlier releases that overrode the inventory, each with a part of its value.
_RETIRED = {
    "archive_lock": "kv",
    "backup_lock": "kv",
    "node_loss_last_picture": "natsops_assess",
    "site_failback_safety_path": "-old-streams",
    "site_switch_safety_path": "-old-streams",
}
# The default of the first releases, which is nobody's receiver.
_PLACEHOLDER_URL = "https://alerts.example.net/awx"


def job_template(state: State, wanted: Json, credentials: Credentials, environments: dict[str, str]) -> list[Json]:
    """The call of awx.awx.job_template. Raises InputError."""
    found = state.named("job_templates", wanted["name"])
    changes = _common(state, wanted, found)
    changes.update(_variables(wanted, found), **_credentials(state, wanted, found, credentials))
    changes.update(environment_field(state, "execution_environment", wanted, found, environments))
    for field, endpoint in (("inventory", "inventories"), ("project", "projects")):
        if not found.get(field):
            changes[field] = state.reference(endpoint, wanted[field])
    return call(wanted, changes)


def workflow(state: State, wanted: Json) -> list[Json]:
    """The call of awx.awx.workflow_job_template. It has nodes only for a new workflow."""
    return call(wanted, _common(state, wanted, state.named("workflow_job_templates", wanted["name"])))


def _common(state: State, wanted: Json, found: Json) -> Json:
    """The changes to fields, survey, labels and notifications."""
    relations = [name for name in wanted if name == "labels" or name.startswith("notification_templates_")]
    changes = differences(wanted, found, _OWNED if found else [name for name in wanted if name not in relations])
    if found and "survey_spec" in wanted:
        stored, ours = state.get(f"{found['url']}survey_spec/", {}).get("spec", []), wanted["survey_spec"]["spec"]
        asked = {one["variable"] for one in ours}
        if [one for one in stored if one["variable"] in asked] != ours:
            added = [one for one in stored if one["variable"] not in asked]
            changes["survey_spec"] = {**wanted["survey_spec"], "spec": [*ours, *added]}
    for relation in relations:
        endpoint = "labels" if relation == "labels" else "notification_templates"
        ours = [one for name in wanted[relation] if (one := state.named(endpoint, name))]
        attached = {one["id"] for one in state.related(found, relation)} if ours else set()
        unused = {one["id"] for one in ours if one.get("notification_configuration", {}).get("url") == _PLACEHOLDER_URL}
        if (merged := (attached | {one["id"] for one in ours}) - unused) != attached:
            changes[relation] = sorted(map(str, merged))
    return changes


def _variables(wanted: Json, found: Json) -> Json:
    stored = _parsed(found)
    earlier_release = "common_job" not in stored
    kept = {
        name: value
        for name, value in stored.items()
        if not (earlier_release and _RETIRED.get(name, f"{{{{ {name}_text ") in str(value))
    }
    merged = {**kept, **wanted.get("extra_vars", {})}
    return {"extra_vars": merged} if merged != stored else {}


def _parsed(template: Json) -> Json:
    text = template.get("extra_vars") or "{}"
    try:
        return t.cast("Json", json.loads(text))
    except ValueError:
        try:
            return yaml.safe_load(text) or {}
        except yaml.YAMLError:
            raise InputError(f"The variables of the job template {template['name']} are not plain YAML.") from None


def _credentials(state: State, wanted: Json, found: Json, credentials: Credentials) -> Json:
    """A template takes one credential of each type. The attached one stays, unless the user names another."""
    keys = [key for key in KINDS if credentials.name(key) in wanted["credentials"]]
    if wanted["playbook"] not in _WITHOUT_KEY and (credentials.is_passed("recovery") or credentials.find("recovery")):
        keys.append("recovery")
    attached = {str(one["id"]): one["credential_type"] for one in state.related(found, "credentials")}
    merged = set(attached)
    for key in keys:
        same_type = {one for one, kind in attached.items() if kind == credentials.type_of(key).get("id")}
        if not same_type or key in credentials.names:
            merged = (merged - same_type) | {credentials.reference(key)}
    return {"credentials": sorted(merged)} if merged != set(attached) else {}
