# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The accounts of `jetstream_credentials_dir`. The plan reads the directory, and later tasks use what it has found."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError

from ..report import Json
from .modules import ACCOUNTS, Ask, checked
from .repository import store_options
from .results import Accounts
from .variables import BaseVariables, ClusterVariables, check_connection


def discover(ask: Ask, own: BaseVariables, shared_system: object) -> Accounts:
    """Read the directory. `shared_system` has the servers for a role without a system account. Raises InputError."""
    system = own.get("system") or check_connection(shared_system or {}, "jetstream_system")
    options = {"repository": own.get("repository") or None, **store_options(own)}
    for one in t.cast("Json", own).get("copies") or ():
        if one.get("store") and str(one["dest"]).rstrip("/") == own["repository"].rstrip("/"):
            options["store"] = one["store"]
    options.update(operation="discover", credentials_dir=own["credentials_dir"], accounts=own["accounts"])
    found = checked(ask(ACCOUNTS, options, system or None))
    if not (found["accounts"] or own["accounts"]):
        raise InputError(
            f"jetstream_credentials_dir: {own['credentials_dir']} has no .creds file of a tenant account. Add one for "
            "each account, or correct the path."
        )
    return found


def extend(own: ClusterVariables, found: Accounts) -> ClusterVariables:
    """The variables with the discovered accounts. They may name one by its file or its ID."""
    if "accounts" not in found:
        return own
    given: Json = {**own, "accounts": [*(own["accounts"] or ()), *found["accounts"]]}
    given["discovered"] = [one["name"] for one in found["accounts"]]
    aliases, names = found["aliases"], {one["name"] for one in given["accounts"]}
    given.update({name: aliases.get(given[name], given[name]) for name in ("account", "into") if given.get(name)})
    if isinstance(rules := given.get("keep_by_account"), dict):
        # The rule for a tenant that has left must not stop the backups of the others.
        departed = set(aliases.values()) - names
        given["keep_by_account"] = {aliases.get(name, name): rules[name] for name in rules if name not in departed}
    return t.cast("ClusterVariables", given)
