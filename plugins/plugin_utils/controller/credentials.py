# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans for credential types and credentials. No message and no plan contains an input that the user passes."""

from __future__ import annotations

import dataclasses
import re

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError

from .state import Json, State, call, differences

#: The type and the default name of each credential, by its key in the variables of the role.
KINDS = {
    "account": ("NATS JetStream account", "NATS account"),
    "system": ("NATS system account", "NATS system account"),
    "repository": ("NATS backup repository", "NATS backup repository"),
    "recovery": ("NATS recovery key", "NATS recovery key"),
    "project": ("Source Control", "NATS project"),
    "registry": ("Container Registry", "NATS registry"),
}
_REMEDY = "Have a system administrator run this playbook with --tags credential_types."


@dataclasses.dataclass(frozen=True)
class Credentials:
    """`names` and `inputs`: what the user passes, by the keys of KINDS."""

    state: State
    names: Json
    inputs: Json

    def name(self, key: str) -> str:
        """The name of a credential."""
        return str(self.names.get(key) or KINDS[key][1])

    def type_of(self, key: str) -> Json:
        """Its type in the controller; empty if there is none."""
        return self.state.first("credential_types", name=KINDS[key][0])

    def find(self, key: str) -> Json:
        """The credential; empty if there is none. One that the role does not write may have another owner."""
        kind = self.type_of(key)
        found = self.state.all("credentials", name=self.name(key), credential_type=kind["id"]) if kind else []
        owners = (self.state.organization,) if key in self.inputs else (self.state.organization, None)
        usable = [one for owner in owners for one in found if one.get("organization") == owner]
        # Another organization's credential is used only on request.
        return next(iter(usable or (found if key in self.names and key not in self.inputs else ())), {})

    def is_passed(self, key: str) -> bool:
        """Whether the user names or creates the credential."""
        return key in self.names or key in self.inputs

    def reference(self, key: str) -> str:
        """What identifies the credential for a module. Raises InputError."""
        if not self.find(key) and key not in self.inputs:
            raise InputError(
                f"Credential {self.name(key)} of type {KINDS[key][0]} does not exist. Create it, or set "
                f"controller_content_inputs.{key}."
            )
        return str(self.find(key).get("id", self.name(key)))

    def field(self, key: str, found: Json) -> Json:
        """The change to the single credential of a project or an execution environment."""
        if not self.is_passed(key):
            return {}
        return {} if self.reference(key) == str(found.get("credential")) else {"credential": self.reference(key)}

    def plan_types(self, wanted: list[Json]) -> tuple[list[Json], list[str]]:
        """The calls of awx.awx.credential_type, and warnings. Raises InputError, also for wrong inputs."""
        calls: list[Json] = []
        warnings = []
        for kind in wanted:
            found = self.state.first("credential_types", name=kind["name"])
            changes = differences(kind, found, kind)
            if "inputs" in changes and self.state.related(found, "credentials"):
                del changes["inputs"]  # AWX refuses that while the type is in use
            if self.state.superuser:
                calls += call(kind, changes)
            elif _variables(kind) == _variables(found):
                outdated = f"The credential type {kind['name']} is from an earlier release. {_REMEDY}"
                warnings += [outdated] if "injectors" in changes else []
            elif kind["name"] != KINDS["recovery"][0] or self.is_passed("recovery"):
                verb = "update" if found else "create"
                raise InputError(f"Only a superuser can {verb} the credential type {kind['name']}. {_REMEDY}")
        if unknown := sorted({*self.names, *self.inputs} - set(KINDS)):
            raise InputError(f"Unknown credential key {_shown(unknown[0])}. Valid keys are {', '.join(KINDS)}.")
        if problems := [one for key in self.inputs for one in self._problems(key, wanted, calls)]:
            raise InputError(" ".join(problems))
        return calls, warnings

    def _problems(self, key: str, wanted: list[Json], calls: list[Json]) -> list[str]:
        """Why AWX would refuse the inputs of a credential. Its own message would quote their values."""
        place, given, name = f"controller_content_inputs.{key}", self.inputs[key], KINDS[key][0]
        if not isinstance(given, dict):
            return [f"{place} must be a dictionary of fields."]
        kind = next((one for one in calls if one["name"] == name and "inputs" in one), self.type_of(key))
        fields, newest = _fields(kind), _fields(next((one for one in wanted if one["name"] == name), kind))
        problems = []
        for field, value in given.items():
            if field not in newest and field not in fields:
                problems.append(f"{place} has the unknown field {_shown(field)}. Valid fields are {', '.join(newest)}.")
            elif field not in fields:
                problems.append(
                    f"{place}.{field} is missing from the installed credential type {name}, and AWX cannot add a "
                    "field to a type in use. Delete the credentials of that type, then rerun as a superuser with all "
                    "their fields set."
                )
            elif value and not isinstance(value, bool if fields[field] == "boolean" else str):
                problems.append(f"{place}.{field} must be a {fields[field]}, not {type(value).__name__}.")
        missing = [one for one in kind["inputs"].get("required", ()) if one not in given and not self.find(key)]
        return [*problems, *(f"{place}.{one} is required." for one in missing)]

    def plan(self) -> list[Json]:
        """The credentials to write. AWX replaces all inputs, so `kept` has the others, secrets as `$encrypted$`."""
        planned = []
        for key, given in sorted(self.inputs.items()):
            stored = self.find(key).get("inputs", {})
            if not self.find(key) or any((stored.get(field) or "") != (value or "") for field, value in given.items()):
                kept = {field: value for field, value in stored.items() if field not in given}
                planned.append({"key": key, "name": self.name(key), "type": KINDS[key][0], "kept": kept})
        return planned


def _variables(kind: Json) -> set[str]:
    return set(kind.get("injectors", {}).get("extra_vars", ()))


def _fields(kind: Json) -> dict[str, str]:
    return {one["id"]: one.get("type", "string") for one in kind["inputs"]["fields"]}


def _shown(key: str) -> str:
    """After a typo such as `{password:abc}`, the secret is part of the key."""
    return re.sub(r"(?s)[^\w-].*", "...", key)
