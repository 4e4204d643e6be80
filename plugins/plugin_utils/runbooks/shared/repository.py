# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The repository as runbooks see it: its accounts, and its newest backups."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import account_directory_name, is_address
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import listing

from ..report import Json, sentence_of
from .accounts import age_of, directories, directory_ids, index_of, stored_id
from .facts import ClusterFacts
from .modules import BACKUP_INFO, INFO, Ask, checked, has_failed, ran
from .results import Backup, Backups, BackupSet, Drill, Result, Transfer
from .variables import BaseVariables, ClusterVariables

#: These errors say that there are no backups. After any other, nobody knows.
NO_BACKUPS = ("path_not_found", "path_not_backup", "set_not_found")
# Directories outside of finished sets.
_NO_SET = ("unfinished", "foreign")
# Reasons with figures differ for each stream.
_MOST = 20


def account_path(repository: str, account: str) -> str:
    """The directory of an account in a repository, which can be a URL."""
    return f"{repository.rstrip('/')}/{account_directory_name(account)}"


def store_login(own: BaseVariables) -> Json:
    """Options of modules that open an object store."""
    keys = {name: own.get(name) or None for name in ("identity_file", "identity_command")}
    return {"store": own.get("repository_store", own.get("store")) or None, **keys}


def store_options(own: BaseVariables) -> Json:
    """Options of modules that open the repository; none for a directory."""
    if not is_address(str(own.get("repository"))):
        return {}
    options = store_login(own)
    return {**options, "as_of": own["as_of"]} if own.get("as_of") else options


def source_options(own: ClusterVariables) -> Json:
    """`store_options` for modules that also open `last_picture`, which can be a URL beside a local repository."""
    return store_options(own) or (store_login(own) if is_address(str(own.get("last_picture"))) else {})


def stored_backups(ask: Ask, own: BaseVariables) -> Backups:
    """The newest backup of each stream. In an object store, only the newest sets are opened."""
    options = store_options(own)
    return ask(
        BACKUP_INFO,
        {"path": own["repository"], "newest_only": True, **({"set": "latest"} if options else {}), **options},
    )


def unreadable(result: Result) -> str:
    """The message of a module that could not read the backups or the streams; empty if it could, or there are none."""
    failed = has_failed(result) and result.get("error") not in NO_BACKUPS and "streams" not in result
    return sentence_of(result) if failed else ""


def check_repository(verb: str, own: BaseVariables) -> None:
    """Raise InputError for a variable that a directory cannot serve."""
    address = is_address(str(own.get("repository") or ""))
    if own.get("as_of") and not address:
        raise InputError(
            f"{verb}_as_of requires a versioned S3 bucket, but {verb}_repository is a directory. Set it to the bucket "
            f"URL, or unset {verb}_as_of."
        )


def damaged_newer_sets(result: Backups | Drill) -> list[str]:
    """A phrase for each damaged set that a module has passed over for an older one."""
    return [
        f"the newer backup set {one['set']} of account {one['account']} is unusable ({one['trouble']})"
        for one in result.get("skipped_sets") or ()
    ]


def account_names(ask: Ask, own: BaseVariables, variable: str) -> list[str]:
    """The names of the accounts. Without a list, the server says to which account the connection belongs."""
    if not own["accounts"]:
        name = checked(ask(INFO, {"streams": []})).get("account")
        if not name:
            raise InputError(
                f"{variable} is empty, and the server does not report the connection's account. Add the account name "
                f"and its connection options to {variable}."
            )
        return [str(name)]
    return [str(one["name"]) for one in own["accounts"]]


def sets_for_names(ask: Ask, own: BaseVariables, asked: t.Iterable[t.Any], names: t.Sequence[str]) -> Backups:
    """The sets of the repository, which know accounts by name and by id; nothing if the list has all that is asked."""
    if all(not one or str(one) in names for one in asked):
        return {}
    return ask(BACKUP_INFO, {"path": own["repository"], "set": "latest", "newest_only": True, **store_options(own)})


def listed_name(accounts: t.Collection[str], sets: t.Iterable[BackupSet], account: str) -> str:
    """The name of an account in the list of accounts. The list may have its id, and `account` its name, or vice versa.

    `sets`: those of jetstream_backup_info. An unknown account is returned unchanged.
    """
    sets = list(sets)
    # A rename can leave the name in one directory, and the entry in another.
    ids = {stored_id(one) for one in sets if account in (one["account"], one.get("account_name"))}
    for one in sets:
        directory = one["path"].split("/")[-2]
        names = {one["account"], one.get("account_id"), one.get("account_name"), directory}
        found = sorted({name for name in accounts if name in names})
        if account not in accounts and (account in names or ids == {stored_id(one)}) and len(found) == 1:
            return str(found[0])
    return account


def newest_backups(facts: ClusterFacts) -> dict[tuple[str, str], Backup]:
    """The newest backup of each stream, under the account's name that the cluster has, by `backups`
    (jetstream_backup_info)."""
    index = index_of(facts)
    known = [one for one in ran(facts.get("backups")).get("backups") or () if one.get("status") not in _NO_SET]
    # After a rename, an account can have several directories.
    known.sort(key=age_of, reverse=True)
    return {(index.of_stored(stored_id(one)), str(one["stream"])): one for one in known}


def newest_sets(facts: ClusterFacts) -> dict[str, BackupSet]:
    """The newest set of each account, in any of its directories."""
    index, sets = index_of(facts), ran(facts.get("backups")).get("sets") or ()
    return {index.of_stored(stored_id(one)): one for one in sorted(sets, key=age_of, reverse=True) if one.get("newest")}


def only_older(facts: ClusterFacts) -> dict[tuple[str, str], Backup]:
    """The backups of streams that the newest set of their account does not have: no recovery looks there."""
    index, stored = index_of(facts), ran(facts.get("backups"))
    superseded = directory_ids(stored).keys() - directories(index, stored).values()
    sets = (one for one in stored.get("sets") or () if one.get("newest") and one.get("account") not in superseded)
    newest = {(index.of_stored(stored_id(one)), one["set"]) for one in sets}
    return {
        key: one for key, one in newest_backups(facts).items() if one.get("set") and (key[0], one["set"]) not in newest
    }


def full_backups(account: str, streams: t.Iterable[Transfer]) -> list[str]:
    """One sentence for each reason. `streams`: from the result of a module."""
    names: dict[str, list[str]] = {}
    for one in streams:
        if one.get("full_reason"):
            names.setdefault(one["full_reason"], []).append(one["stream"])
    sentences = [
        f"{account} > {listing(each)}: full backup instead of an incremental backup: {why}."
        for why, each in names.items()
    ]
    return sentences[:_MOST]


def time_span(seconds: t.Any) -> str:
    """A time span as people say it."""
    return "an unknown time" if seconds is None else text.duration(float(seconds))
