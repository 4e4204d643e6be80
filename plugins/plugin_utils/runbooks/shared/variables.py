# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The variables of the roles, and the checks of accounts with their credentials."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.connection_options import CONNECTION, INHERITED

from ..report import Json
from .modules import Host


class Account(t.TypedDict, total=False):
    """An account also has connection options, which only modules read."""

    name: str


class Kubernetes(t.TypedDict, total=False):
    namespace: str
    statefulset: str
    kubeconfig: str
    context: str


class BaseVariables(t.TypedDict, total=False):
    """The variables of a role, without its name before them. Not every role has all of these."""

    reports: str
    repository: str
    accounts: list[Account]
    system: Json
    account: str
    streams: list[str]
    exclude: list[str]
    before: str
    #: For a repository in an object store.
    store: object
    #: For salvage, whose `store` is the directory of a dead server.
    repository_store: object
    identity_file: str
    identity_command: str
    as_of: str
    fetch_path: str
    #: The actions add these.
    verb: str
    credentials_dir: str
    #: `jetstream_accounts`, of which the role's own list can be a selection.
    all_accounts: list[Account]
    #: The names of the accounts that come from that directory.
    discovered: list[str]
    kubernetes: Kubernetes
    check_mode: bool
    run: str


class ClusterVariables(BaseVariables, total=False):
    """The variables of the roles about servers."""

    given_up: list[str]
    last_picture: str
    placement: Json
    wait_timeout: float
    #: By server, and then by stop, wipe, start, copy or fetch.
    commands: dict[str, dict[str, list[str]]]
    service: str
    keep_store: bool
    #: The actions add this. It finds the inventory host of a server.
    hosts: t.Callable[[str], Host | None]


def check_connection(options: t.Any, name: str) -> Json:
    """The connection options in a variable. Raises InputError for an unknown one."""
    if not isinstance(options, t.Mapping):
        raise InputError(f"{name} must be a dict of connection options ({', '.join(CONNECTION)}).")
    odd = sorted(set(options) - set(CONNECTION))
    if odd:
        raise InputError(f"{name} does not support {', '.join(odd)}. Valid options: {', '.join(CONNECTION)}.")
    return dict(options)


def check_accounts(accounts: t.Any, name: str) -> list[Json]:
    """The accounts in a variable: each with its `name` and connection options. Raises InputError."""
    if not isinstance(accounts, t.Sequence) or isinstance(accounts, str):
        raise InputError(f"{name} must be a list of dicts, each with name and connection options.")
    found: dict[str, Json] = {}
    for index, entry in enumerate(accounts):
        given = entry.get("name") if isinstance(entry, t.Mapping) else None
        if isinstance(given, (bool, float)):
            raise InputError(f"{name}[{index}]: YAML parsed the name as {given} instead of a string. Quote the name.")
        if not isinstance(given, (str, int)) or not str(given).strip():
            raise InputError(f"{name}[{index}] has no name. Each entry must be a dict that includes the account name.")
        own = str(given)
        if own in found:
            raise InputError(f"{name}: the account {own} is listed twice.")
        check_connection({key: value for key, value in entry.items() if key != "name"}, f"{name}[{index}] ({own})")
        found[own] = {**entry, "name": own}
    return list(found.values())


def logins(own: BaseVariables, system: t.Mapping[str, t.Any] | None = None) -> t.Callable[[str], Json | None]:
    """`connection_of` for many accounts. Without a list of accounts, each has the connection of the play."""
    entries = {str(one.get("name")): [one] for one in own["accounts"]}
    return lambda name: connection_of(entries.get(name, own["accounts"]), name, system or {}) if entries else None


def connection_of(
    accounts: t.Sequence[Account],
    name: str,
    system: t.Mapping[str, t.Any],
    ids: t.Mapping[str, str] | None = None,
) -> Json:
    """The connection options of one account by its name; `INHERITED` of `system` where it has none of its own.

    `ids` maps ids of accounts to names: an entry may have either. Raises InputError.
    """
    shared = {key: value for key, value in system.items() if key in INHERITED}
    for entry in accounts:
        if name in (str(entry.get("name")), (ids or {}).get(str(entry.get("name")))):
            return {**shared, **{key: value for key, value in entry.items() if key != "name"}}
    raise InputError(
        f"Account {name} is not configured. Configured accounts: "
        f"{', '.join(str(one.get('name')) for one in accounts) or 'none'}."
    )
