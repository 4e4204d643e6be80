# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides which backed-up account JWTs are pushed to a cluster's resolver."""

from __future__ import annotations

import dataclasses
import time
import typing as t

from .._backup.jwts import newest
from .._base.choices import InputError, one_of
from .._nats.errors import OptionsError
from .._nats.jwts import Claims, parse
from .._nats.logins import shown
from .._nats.resolver import Resolver
from .._repository.account_records import AccountRecords
from .._store.place import LOST, StoreError
from .order import in_levels

ALL = "*"


@dataclasses.dataclass
class StoredJwts:
    """The newest JWT of each account in any retained version: a resolver can have been rolled back or emptied."""

    jwts: dict[str, Claims] = dataclasses.field(default_factory=dict)
    #: The accounts that existed at the last backup, and the time of its version.
    current: frozenset[str] = frozenset()
    time: str = ""
    #: Why a later version cannot be read. It may have further revocations.
    unreadable: str = ""


@dataclasses.dataclass(frozen=True)
class Difference:
    """An account whose backed-up JWT is not on every server.

    `state`: `missing` on all of them; `outdated` if they lack a part; `deleted` if it was gone at the last backup.
    `problem`: why the JWT cannot be pushed.
    """

    jwt: Claims
    state: t.Literal["missing", "outdated", "deleted"]
    problem: str
    push: bool


def read_jwts(records: AccountRecords, issuers: t.Container[str]) -> StoredJwts:
    """The JWTs in a repository. Versions from another operator's cluster are ignored."""
    stored, seen = StoredJwts(), set[str]()
    for version in (one for one in reversed(records.versions()) if one.sha256 not in seen):
        try:
            jwts = [one for one in map(parse, records.read(version).values()) if one]
        except StoreError as exc:
            if exc.error not in (*LOST, "wrong_key", "store_archived"):
                raise
            stored.unreadable = stored.unreadable or ("" if stored.current else exc.message)
            continue
        seen.add(version.sha256)
        if any(one.issuer in issuers for one in jwts):
            stored.current = stored.current or frozenset(one.subject for one in jwts)
            stored.time = stored.time or version.time
            for one in jwts:
                stored.jwts[one.subject] = newest([one, stored.jwts.get(one.subject)], issuers) or one
    return stored


def requested_ids(given: t.Iterable[str], stored: StoredJwts) -> set[str]:
    """The accounts that a user has listed by name or ID. Raises OptionsError."""
    found, names = set[str](), {account: one.name for account, one in stored.jwts.items()}
    for entry in given:
        if entry == ALL or entry in names:
            found |= stored.current if entry == ALL else {entry}
            continue
        try:
            name = one_of(entry, sorted(set(names.values())), "cluster_loss_push_accounts")
        except InputError as exc:
            raise OptionsError(str(exc)) from None
        matches = sorted(account for account in names if names[account] == name)
        if len(matches) > 1:
            raise OptionsError(f"Several accounts are named {name}. Specify one by its ID: {', '.join(matches)}.")
        found.update(matches)
    return found


async def compare(
    resolver: Resolver, stored: StoredJwts, needed: t.AbstractSet[str], requested: t.AbstractSet[str]
) -> list[Difference]:
    """The differences, in the order of a push. `needed`: the accounts to restore.

    A push replaces whatever a server has, so an account is left alone if any server has a JWT that may be newer.
    """
    live = await resolver.lookup(sorted(stored.jwts.keys() & {*stored.current, *needed, *requested}))
    present = {*resolver.accounts, *(account for account, copies in live.items() if any(copies))}
    automatic = stored.current if present <= {resolver.system_account} and not stored.unreadable else frozenset()
    found = []
    for jwt in _in_order({account: stored.jwts[account] for account in live}, resolver.system_account):
        copies = live[jwt.subject]
        others = [one for one in copies if one != jwt]
        if (copies and not others) or any(one.revision >= jwt.revision for one in others if one):
            continue
        problem = _problem(jwt, resolver, len(copies))
        push = not problem and (jwt.subject in automatic or jwt.subject in requested)
        absent: t.Literal["missing", "deleted"] = "missing" if jwt.subject in stored.current else "deleted"
        found.append(Difference(jwt, "outdated" if any(copies) else absent, problem, push))
    return found


def _problem(jwt: Claims, resolver: Resolver, responses: int) -> str:
    """Servers acknowledge an expired or untrusted JWT, and then reject its users."""
    remedy = "Issue a new one with the operator's keys, and push it."
    if responses < resolver.full:
        return "A server did not report its JWT of the account, which may be newer than the backup. Run again."
    if jwt.is_expired(time.time()):
        return f"The backed-up account JWT expired at {shown(jwt.expires or 0)}. {remedy}"
    if jwt.issuer not in resolver.issuers:
        return f"The servers do not trust the key {jwt.issuer}, which signed the backed-up account JWT. {remedy}"
    return ""


def _in_order(jwts: t.Mapping[str, Claims], system_account: str) -> t.Iterator[Claims]:
    """Exporters before importers, because applications reconnect at once, and an early import stays broken."""
    needs = {
        one.subject: () if one.subject == system_account else {system_account, *one.exporters} for one in jwts.values()
    }
    for level in in_levels(needs):
        yield from sorted((jwts[account] for account in level), key=lambda one: one.name)
