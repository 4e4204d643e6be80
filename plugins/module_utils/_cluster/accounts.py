# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Resolves logins, backups, saved cluster states and user input to the accounts of a cluster; pure.

In operator mode, only the ID identifies an account: names change, and can be shared or reused. Without an operator, the
name is the ID. Results use *display names*, which are unique within one cluster state, and mean nothing outside of it.
"""

from __future__ import annotations

import dataclasses
import functools
import typing as t

from .._base.paths import is_account_id
from .._snapshot.states import State


@dataclasses.dataclass(frozen=True)
class AccountIndex:
    """The `of_` methods return display names."""

    #: Display names by ID, of the accounts that the servers list.
    names: t.Mapping[str, str] = dataclasses.field(default_factory=dict)
    #: IDs by the name of the entry in `accounts`, working logins first. Empty if the entry's name has to stand in.
    logins: t.Mapping[str, str] = dataclasses.field(default_factory=dict)
    #: IDs by the names that backups or the saved cluster state have for them.
    former: t.Mapping[str, str] = dataclasses.field(default_factory=dict)
    #: For IDs of an earlier deployment, the IDs of the accounts that their backups were restored into.
    successors: t.Mapping[str, str] = dataclasses.field(default_factory=dict)

    @functools.cached_property
    def _shown(self) -> dict[str, str]:
        """An account that no server lists has the name of its login or its former name, unless that is taken."""
        shown, taken = dict(self.names), {*self.names, *self.names.values()}
        for name, account_id in (*self.logins.items(), *self.former.items()):
            if account_id:
                if name not in taken and account_id not in self.successors:
                    shown.setdefault(account_id, name)
                taken.add(name)
        return shown

    @functools.cached_property
    def _ids(self) -> dict[str, str]:
        return {name: account_id for account_id, name in self._shown.items()}

    @functools.cached_property
    def _entries(self) -> dict[str, str]:
        return {self.of_login(entry): entry for entry in reversed(list(self.logins))}

    @property
    def operator_mode(self) -> bool:
        return any(map(is_account_id, (*self.names, *self.logins.values())))

    def of_id(self, account_id: str) -> str:
        current = self.successors.get(account_id, account_id)
        return self._shown.get(current, current)

    def of_login(self, entry: str) -> str:
        """The account of an entry in `accounts`."""
        return self.of_id(self.logins.get(entry) or self._ids.get(entry) or self.former.get(entry, entry))

    def of_stored(self, account: str) -> str:
        """The account of stored data. That has a name if it is from the `nats` CLI, or from an earlier release."""
        return self.of_id(self.former[account]) if account in self.former else self.of_login(account)

    def of_input(self, account: str) -> str:
        """The account that a user means: by display name, as in findings, or else by ID, login or former name."""
        return account if account in self._ids else self.of_login(account)

    def id_of(self, name: str) -> str:
        return self._ids.get(name, name)

    def login_of(self, name: str) -> str:
        """The name of the account's entry in `accounts`; empty if it has none."""
        return self._entries.get(name, "")

    def for_command(self, name: str) -> str:
        """The account for runbooks that select it from `accounts`, where its display name can mean another one."""
        return self.login_of(name) or (self.id_of(name) if name in self.logins else name)

    def with_former(self, names: t.Iterable[tuple[str, str]]) -> AccountIndex:
        """The index with pairs of an ID and a stored name. If a name had several IDs, the last pair counts."""
        known = {name: one for one, name in names if name and is_account_id(one) and not is_account_id(name)}
        return dataclasses.replace(self, former={**self.former, **known})

    def with_successors(
        self, backups: t.Iterable[tuple[str, t.Hashable]], live: t.Iterable[tuple[str, t.Hashable]]
    ) -> AccountIndex:
        """The index after a restore into a new deployment, with the same names and new IDs.

        A name alone proves nothing, because a new tenant can take that of a deleted one. The account must also have
        restored data. `backups`: IDs with the `fingerprints` of their streams. `live`: the same with display names.
        """
        current = {*self.names, *self.logins.values()}
        namesakes: dict[str, set[str]] = {}
        for name, account_id in self.former.items():
            if account_id not in current:
                namesakes.setdefault(account_id, set()).add(self.of_login(name))
        if not namesakes:
            return self
        have = set(live)
        found = {
            account_id: self.id_of(name)
            for account_id, fingerprint in backups
            for name in namesakes.get(account_id, ())
            if (name, fingerprint) in have and self.id_of(name) in current
        }
        return dataclasses.replace(self, successors=found)


def fingerprints(states: t.Iterable[State]) -> t.Iterator[tuple[str, t.Hashable]]:
    """The times that a restore preserves, each with its account. Unrelated streams never share a nanosecond."""
    for one in states:
        yield from ((one.account, (one.stream, at)) for at in (one.created, one.first_ts, one.last_ts) if at > 0)
