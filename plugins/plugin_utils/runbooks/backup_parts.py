# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The parts of the runbook backup that call modules: back up, copy and prune. Hooks run between them.

Each result names its repository or destination in `place`, and its account in `item`.
"""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.batch import WORKERS

from .report import Json
from .shared.facts import BaseDecision, BaseFacts
from .shared.modules import ACCOUNT_BACKUP, ACCOUNTS, BACKUP_COPY, BACKUP_PRUNE, Ask, Call, Module, R, each, has_failed
from .shared.repository import account_path, store_login
from .shared.results import AccountBackup, Accounts, Copy, Prune
from .shared.variables import BaseVariables, logins

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly

#: Rules for old sets, by the name of their period.
Keep = t.Mapping[str, object]
#: Variables that jetstream_account_backup takes as they are, and those that jetstream_backup_copy takes too.
_OF_BACKUPS = ("verify", "parallel", "mode", "consistent", "chain_max", "lock", "lock_wait")
_OF_BOTH = ("critical_warnings", "accept_warnings", "shard_hosts")
#: Keys of an entry in backup_copies: for all that is written there, and only for backup sets.
_OF_PLACES = ("recipients", "metadata_recipients", "lock_days", "lock_mode")
_OF_SETS = ("show_names", "take_over")


class CopyPlace(t.TypedDict, total=False):
    """An entry of backup_copies."""

    dest: str
    keep: Keep
    store: object
    resend: bool


class Variables(BaseVariables, total=False):
    mode: str
    consistent: bool
    keep: Keep
    keep_by_account: dict[str, Keep]
    copies: list[CopyPlace]
    emptied: list[str]
    given_up: list[str]
    shard_hosts: list[str]
    shard_host: str
    parallel: int
    ignore_accounts: list[str]


class Decision(BaseDecision, total=False):
    emptied: list[str]
    labels: list[str]
    #: By account.
    given_up: dict[str, list[str]]
    streams: dict[str, list[str]]
    exclude: dict[str, list[str]]
    keep: dict[str, Keep]
    #: Each place that gets backups, with each account.
    into: list[list[str]]
    #: The accounts that keep all their sets in this run.
    unpruned: list[str]
    #: The names of the accounts with streams by ID, and the repositories that get the account records from the servers.
    with_streams: dict[str, str]
    record_in: list[str]
    #: The retention rules for those records, by repository.
    keep_records: dict[str, Keep]


class Planned(BaseFacts, total=False):
    """The facts that the parts read."""

    run: str
    #: The places that get copies, those that get backups of their own, and those with rules for old sets.
    places: list[str]
    others: list[str]
    thinned: list[str]
    decision: ReadOnly[Decision]


class Registered(t.TypedDict, total=False):
    """What the parts return."""

    backed: list[AccountBackup]
    copied: list[Copy]
    thinned: list[Prune]
    pruned: list[Prune]
    recorded: list[Accounts]
    old_records: list[Accounts]


def back_up(ask: Ask, own: Variables, facts: Planned, _earlier: Registered) -> Registered:
    """Back up each account. Then back up the account JWTs, and record the accounts that have no login."""
    decision, login = facts["decision"], logins(own)
    # Without a directory, each place gets a backup of its own.
    entries = (
        {place: _entry(own, place) for place in (facts["repository"], *facts["others"])} if "others" in facts else {}
    )

    def there(place: str, keys: t.Iterable[str]) -> Json:
        return {**_pick(entries[place], keys), **_store_login(own, place)} if entries else {}

    def call(place: str, account: str) -> Call:
        options = {
            **_pick(own, (*_OF_BACKUPS, *_OF_BOTH)),
            **there(place, (*_OF_PLACES, *_OF_SETS)),
            "path": account_path(place, account),
            "sets": True,
            "streams": decision["streams"][account],
            "exclude": decision["exclude"][account],
            "allow_empty": account in decision["emptied"],
            "given_up": decision["given_up"].get(account, []),
            "shard_host": own["shard_host"] if own["shard_hosts"] else None,
            "force": entries.get(place, {}).get("resend"),
        }
        # A lower backup_parallel is meant to spare the servers.
        return Call(account, options, login(account), alone=own["parallel"] < WORKERS)

    backed = _for_each(ask, ACCOUNT_BACKUP, decision["into"], call)
    # A run for some accounts must not report the others as uncovered.
    selected = {one["name"]: one for one in own["accounts"]}
    unselected = [
        one for one in own["all_accounts"] if not isinstance(one, dict) or selected.get(one.get("name", "")) != one
    ]
    recorded: list[Accounts] = []
    for place in decision["record_in"]:
        options = {
            **there(place, _OF_PLACES),
            "operation": "save",
            "repository": place,
            "with_streams": decision["with_streams"],
            "backed_up": {one["item"]: one["account"] for one in backed if one["place"] == place and "account" in one},
            "accounts": [*own["accounts"], *unselected],
            "credentials_dir": own["credentials_dir"] or None,
            "ignore": own["ignore_accounts"],
        }
        recorded.append({**ask(ACCOUNTS, options, own["system"]), "place": place})
    return {"backed": backed, "recorded": recorded}


def copy(ask: Ask, own: Variables, facts: Planned, earlier: Registered) -> Registered:
    """Copy the new backup sets to each destination."""
    # A backup that failed for some streams can still have made a set, which says so itself.
    with_set = [one for one in earlier["backed"] if "set" in one]
    fresh = {one["item"] for one in with_set if one["changed"] or not has_failed(one)}
    empty = [one["item"] for one in with_set if not one["streams"] and one["item"] in facts["decision"]["emptied"]]
    options = {
        **_pick(own, _OF_BOTH),
        "path": facts["repository"],
        "accounts": facts["accounts"],
        "shard_host": own["shard_host"] if own["shard_hosts"] else None,
        "shard_run": facts["run"],
        "shard_failed": [account for account in facts["accounts"] if account not in fresh],
        "given_up": [*facts["decision"]["labels"], *(f"{account} > *" for account in empty)],
    }
    copied: list[Copy] = []
    for place in facts["places"]:
        there = {**_pick(_entry(own, place), (*_OF_PLACES, *_OF_SETS, "resend")), **_store_login(own, place)}
        copied.append({**ask(BACKUP_COPY, {**options, **there, "dest": place}), "place": place})
    return {"copied": copied}


def prune(ask: Ask, own: Variables, facts: Planned, earlier: Registered) -> Registered:
    """Prune the copies, the backup sets, and then the account records. Only what this run has renewed is pruned."""
    decision, repository = facts["decision"], facts["repository"]
    sent = [one for one in earlier.get("copied", ()) if not has_failed(one)]
    # In check mode, a first set or a first copy does not exist, so there is nothing to delete.
    renewed = [(one["place"], one["item"]) for one in earlier["backed"] if one.get("set") and not has_failed(one)]
    for one in (one for one in sent if not (own["check_mode"] and one["changed"])):
        # An account whose first backup has failed has no copy.
        without = {found["account"] for found in one["accounts"] if not found["newest"]}
        renewed += [(one["place"], account) for account in facts["accounts"] if account not in without]
    renewed = [(place, account) for place, account in renewed if account not in decision["unpruned"]]

    def call(place: str, account: str) -> Call:
        rules = decision["keep"][account] if place == repository else _entry(own, place)["keep"]
        options: Json = {"path": account_path(place, account), **{f"keep_{name}": rules[name] for name in rules}}
        if place != repository or "others" in facts:
            options["store"] = _store_login(own, place)["store"]
        # A host that shares the work sends only its newest set.
        return Call(
            account, {**options, "copies": facts["places"] if place == repository and not own["shard_hosts"] else None}
        )

    thinned = _for_each(
        ask, BACKUP_PRUNE, [one for one in renewed if one[0] in set(facts["thinned"]) - {repository}], call
    )
    local = [(place, account) for place, account in renewed if place == repository and account in decision["keep"]]
    done: Registered = {"thinned": thinned, "pruned": _for_each(ask, BACKUP_PRUNE, local, call), "old_records": []}
    saved = [one["place"] for one in earlier["recorded"] if one.get("prunable")]
    for place in (*saved, *(one["place"] for one in sent)) if saved else ():
        if keep := decision["keep_records"].get(place):
            there = {"store": _store_login(own, place)["store"], **_pick(_entry(own, place), ["lock_days"])}
            done["old_records"].append(
                ask(ACCOUNTS, {"operation": "prune", "repository": place, "keep": keep, **there})
            )
    return done


def _for_each(
    ask: Ask, module: Module[R], pairs: t.Iterable[t.Sequence[str]], call: t.Callable[[str, str], Call]
) -> list[R]:
    """Run a module for pairs of a place and an account. Places go one after the other: they share an account's lock."""
    accounts: dict[str, list[str]] = {}
    for place, account in pairs:
        accounts.setdefault(place, []).append(account)
    return [
        t.cast("R", {**result, "place": place, "item": account})
        for place, own in accounts.items()
        for account, result in zip(own, each(ask, module, (call(place, account) for account in own)))
    ]


def _entry(own: Variables, place: str) -> CopyPlace:
    return next((one for one in own["copies"] if one["dest"] == place), CopyPlace())


def _store_login(own: Variables, place: str) -> Json:
    return {**store_login(own), "store": _entry(own, place).get("store") or own["store"] or None}


def _pick(given: t.Mapping[str, object], names: t.Iterable[str]) -> Json:
    return {name: given.get(name) for name in names}
