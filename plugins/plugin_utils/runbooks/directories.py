# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The directories of a run: where its path variables lead, and whether it can write to them."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_address
from ansible_collections.natsops.jetstream.plugins.plugin_utils import relative_paths

from .report import Json
from .shared import strays
from .shared.facts import Output
from .shared.modules import WRITE, Ask, checked
from .shared.repository import store_login
from .shared.variables import BaseVariables

#: Variables with a default that only root can create, each with its directory below ~/.local/state/natsops.
_FALLBACKS = {"repository": "backups", "reports": "reports", "fetch_path": "fetched", "save_path": "survivors"}
_REPORTS = "/var/log/natsops"
#: The runbooks that add backups to the repository.
_BACKING_UP = ("archive", "backup")
#: Variables with data that must outlive an upgrade of the collection.
_LASTING = ("repository", "path", "reports", "safety_path", "save_path", "backup_path", "seed")


def shared_name(verb: str, name: str) -> str:
    """The variable of the inventory from which a role's variable takes its default."""
    return "jetstream_salvage_path" if (verb, name) == ("salvage", "path") else f"jetstream_{name}"


def from_user_directory(verb: str, own: t.Mapping[str, t.Any]) -> tuple[dict[str, str], list[str]]:
    """The absolute path for each variable that has a relative one, and warnings about data inside the collection."""
    paths = {name: relative_paths.absolute(name, value) for name, value in own.items() if isinstance(value, str)}
    paths = {name: path for name, path in paths.items() if path != own[name]}
    warnings: dict[str, str] = {}
    for name in (one for one in _LASTING if one in paths):
        reads = name in ("repository", "seed") or (name == "path" and verb != "salvage")
        writes = verb in _BACKING_UP or not reads
        paths[name], warning = relative_paths.locate(own[name], writes=writes, backup_set=str(own.get("set") or ""))
        # By default the reports are inside the repository, and move with it.
        if warning and not any(f"{own[name]}/".startswith(f"{other.rstrip('/')}/") for other in warnings):
            warnings[own[name]] = warning
    return paths, list(warnings.values())


def instance_defaults(instance: str) -> dict[str, str]:
    """The default directories of a named instance of the role backup_host. Manual runs use them too."""
    if instance in ("", "default"):
        return {}
    return {
        "repository": f"/var/backups/nats-{instance}",
        "reports": f"{_REPORTS}-{instance}",
        "fetch_path": f"/var/lib/natsops-{instance}/fetched",
    }


def usable_defaults(verb: str, own: Json, unset: t.Container[str], ask: Ask, instance: str = "") -> dict[str, str]:
    """For each `unset` variable: the object store, its default, or a directory of this user. Raises InputError."""
    names = {name: fallback for name, fallback in _FALLBACKS.items() if own.get(name) and name in unset}
    if verb == "salvage" and "path" in unset:
        names["path"] = "salvage"
    elif own.get("path"):
        names.pop("repository", None)
    stored = {}
    if is_address(str(own.get("repository"))):
        own_places = {"path": strays.place({"repository": own["repository"]}), "save_path": own["repository"]}
        stored = {name: address for name, address in own_places.items() if names.pop(name, None)}
    else:
        names.pop("fetch_path", None)
    for name, path in instance_defaults(instance).items():
        if name in names:
            own, names[name] = {**own, name: path}, f"{names[name]}-{instance}"
    # Only the reports can have an address here: their default follows `<verb>_path`.
    defaults = {fallback: _REPORTS if is_address(own[name]) else own[name] for name, fallback in names.items()}
    chosen = checked(ask(WRITE, {"defaults": defaults}))["defaults"] if defaults else {}
    return {**stored, **{name: chosen[fallback] for name, fallback in names.items()}}


def check_writable(ask: Ask, own: BaseVariables, outputs: t.Iterable[Output], *, reports: bool, acts: bool) -> None:
    """Raise InputError unless the run can write to its `outputs`, and to the directory for backups that it fetches.

    `reports`: whether the run must be able to write its report. An object store is probed only if the run `acts`,
    so that read-only credentials can show a plan.
    """
    fetches = own["verb"] != "verify" and own.get("fetch_path") and is_address(own["repository"])
    outputs = [
        *outputs,
        *([Output(own["fetch_path"], "fetch_path")] if fetches else ()),
        *([Output(own["reports"], "reports")] if reports else ()),
    ]
    wanted = {one.directory: one for one in outputs if acts or not is_address(one.directory)}
    for one in checked(ask(WRITE, {"directories": list(wanted), **store_login(own)}))["unwritable"] if wanted else ():
        output = wanted[one["directory"]]
        # A full log partition must not hold up a repair.
        if (output.variable, one["cause"]) == ("reports", "full") or (output.if_exists and not one["exists"]):
            continue
        if is_address(output.directory):
            instead = "" if output.variable == "repository" else f", or set {own['verb']}_{output.variable}"
            raise InputError(
                f"Nothing was changed. The runbook must write to {output.directory} so that it can resume after a "
                f"failure. Use credentials with write permission{instead}. {one['reason']}"
            )
        raise InputError(
            f"Nothing was changed. The runbook must write to {output.directory}, but {one['reason']}. Fix the cause, "
            f"or set {own['verb']}_{output.variable} to another directory."
        )
