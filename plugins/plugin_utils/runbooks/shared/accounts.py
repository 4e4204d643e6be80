# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Matches the entries of `*_accounts`, the accounts of a cluster, and the directories of a repository, by ID."""

from __future__ import annotations

import collections
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.account_directories import Directories
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import account_of, is_account_id
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.accounts import AccountIndex, fingerprints
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import of_entry
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import State

from .facts import ClusterFacts, Source
from .modules import CLUSTER_INFO, Ask, checked, ran
from .results import Backup, Backups, BackupSet, OfAccount, Picture
from .variables import BaseVariables


def of_cluster(cluster: Picture, entries: t.Iterable[str] = ()) -> AccountIndex:
    """The accounts in a result of jetstream_cluster_info. `entries`: the names in `*_accounts`."""
    logins = {one["name"]: one["account_id"] for one in cluster.get("logins") or ()}
    logins.update({name: "" for name in entries if name not in logins})
    return AccountIndex(cluster.get("account_ids") or {}, logins)


def index_of(facts: ClusterFacts) -> AccountIndex:
    """The accounts of the facts `cluster`, `accounts` and `backups`."""
    cluster, stored = ran(facts.get("cluster")), ran(facts.get("backups"))
    index = of_cluster(cluster, facts.get("accounts") or ())
    index = index.with_former((one, name) for name, one in directory_ids(stored).items())
    backups = (state_of(one) for one in stored.get("backups") or () if one.get("manifest"))
    return index.with_successors(fingerprints(backups), fingerprints(map(of_entry, cluster.get("streams") or ())))


def add_logins(ask: Ask, own: BaseVariables, cluster: Picture) -> None:
    """Add `logins` to a cluster state that was taken without `accounts`. Only operator mode needs them."""
    if own["accounts"] and not cluster.get("logins") and of_cluster(cluster).operator_mode:
        options = {"accounts": own["accounts"], "streams": False, "sample_interval": 0}
        cluster["logins"] = checked(ask(CLUSTER_INFO, options, own["system"] or None))["logins"]


def stored_id(one: OfAccount) -> str:
    """The account ID of a set or a backup. Without one, the name of its directory."""
    return str(
        one.get("account_id") or one.get("account") or one.get("account_name") or one.get("account_directory") or ""
    )


def source_ids(sources: t.Iterable[Source], infos: t.Iterable[Backups]) -> dict[str, str]:
    """The account ID in the backups of each source of a restore. Without one, the name of the source."""
    return {
        source["account"]: next(filter(is_account_id, map(stored_id, info.get("backups") or ())), source["account"])
        for source, info in zip(sources, infos)
    }


def state_of(backup: Backup) -> State:
    """How far a stream was in its backup."""
    return of_entry({"account": "", **backup, "consumers": (), "created": backup.get("stream_created")})


def age_of(one: Backup | BackupSet) -> float:
    return float("inf") if (age := one.get("age")) is None else float(age)


def directory_ids(stored: Backups) -> dict[str, str]:
    """The operator-mode account ID of each directory in a repository, by name. The most recent directory is last."""
    loose = (one for one in stored.get("backups") or () if not one.get("set") and is_account_id(stored_id(one)))
    found = {account_of(one["path"].split("/")[-2]): stored_id(one) for one in loose}
    for one in sorted(stored.get("sets") or (), key=age_of, reverse=True):
        if one.get("newest") and is_account_id(stored_id(one)):
            found[one["account"]] = stored_id(one)
    return found


def layout(index: AccountIndex, stored: Backups) -> Directories:
    """The directories of the operator-mode accounts in a repository, with accounts by display name."""
    streams: dict[str, set[str]] = collections.defaultdict(set)
    for one in stored.get("backups") or ():
        streams[one.get("account_name", "")].add(one["stream"])
    owners = {name: index.of_id(one) for name, one in directory_ids(stored).items()}
    return Directories(owners, streams, {entry: index.of_login(entry) for entry in index.logins})


def directories(index: AccountIndex, stored: Backups) -> dict[str, str]:
    """The directory with the newest backups of each operator-mode account, by display name."""
    found = layout(index, stored)
    return {account: found.of(account, index.login_of(account)) for account in found.owners.values()}


def entries(facts: ClusterFacts) -> dict[str, str]:
    """For the tasks of a role: the name by which `*_accounts` has each account of the cluster."""
    index = index_of(facts)
    return {name: index.for_command(name) for name in index.names.values()}
