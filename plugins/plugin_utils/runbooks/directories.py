# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The directories of a run: where its path variables lead, and whether it can write to them."""

from __future__ import annotations

import os
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import account_directory_name, is_address
from ansible_collections.natsops.jetstream.plugins.plugin_utils import relative_paths

from .report import Json
from .shared.modules import WRITE, Ask, checked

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


def usable_defaults(verb: str, own: Json, unset: t.Container[str], ask: Ask) -> dict[str, str]:
    """The directory for each of the `unset` variables: its default, or one of this user. Raises InputError."""
    names = {name: fallback for name, fallback in _FALLBACKS.items() if own.get(name) and name in unset}
    if verb == "salvage" and "path" in unset:
        names["path"] = "salvage"
    elif own.get("path"):
        names.pop("repository", None)
    if not is_address(str(own.get("repository"))):
        names.pop("fetch_path", None)
    # Only the reports can have an address here: their default follows `<verb>_path`.
    defaults = {fallback: _REPORTS if is_address(own[name]) else own[name] for name, fallback in names.items()}
    chosen = checked(ask(WRITE, {"defaults": defaults}))["defaults"] if defaults else {}
    return {name: chosen[fallback] for name, fallback in names.items()}


def check_writable(ask: Ask, own: t.Mapping[str, t.Any], decision: t.Mapping[str, t.Any], *, reports: bool) -> None:
    """Raise InputError unless the run can write to each directory that its plan needs.

    The modules that back up, restore and apply check their own directories, also in the check mode of the plan.
    `reports`: whether the run must be able to write its report.
    """
    wanted = {**_written(own, decision), **({own["reports"]: "reports"} if reports else {})}
    if not wanted:
        return
    for one in checked(ask(WRITE, {"directories": list(wanted)}))["unwritable"]:
        name = wanted[one["directory"]]
        # A full log partition must not hold up a repair, and a missing repository has nothing to hold streams for.
        if (name, one["cause"]) == ("reports", "full") or (name == "held" and not one["exists"]):
            continue
        variable = f"{own['verb']}_{'repository' if name == 'held' else name}"
        raise InputError(
            f"Nothing was touched. The run has to write to {one['directory']}, but {one['reason']}. Correct that, or"
            f" set {variable} to another directory."
        )


def _written(own: t.Mapping[str, t.Any], decision: t.Mapping[str, t.Any]) -> dict[str, str]:
    """The directories that a plan writes to, each with its variable. `held`: the notes about held streams."""
    verb, repository = own["verb"], str(own.get("repository") or "")
    found = {own["fetch_path"]: "fetch_path"} if own.get("fetch_path") and is_address(repository) else {}
    if verb == "archive":
        found[f"{repository}/{account_directory_name(decision['account'])}"] = "repository"
    if verb == "drill":
        found.update({own["temp_path"]: "temp_path"} if own["temp_path"] else {})
        found.update({os.path.dirname(own["page"]) or ".": "page"} if own["page"] else {})
    if verb in ("site_switch", "site_failback") and own["safety_path"]:
        found[own["safety_path"]] = "safety_path"
    if verb == "salvage":
        found[f"{own['path']}/{decision['server']}"] = "path"
    if verb == "quorum_loss":
        found.update({f"{own['save_path']}/{_account(one['account'])}": "save_path" for one in decision["save"]})
    # Without a leader, nobody knows yet whether quorum_loss will hold a stream.
    unknown = verb == "quorum_loss" and decision.get("action") != "restore"
    if unknown or (verb == "node_loss" and any(step["step"] == "hold" for step in decision["plan"])):
        found.update({f"{repository}/{_account(one['name'])}": "held" for one in own["accounts"]})
    return found


def _account(name: object) -> str:
    return account_directory_name(str(name))
