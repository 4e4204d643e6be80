# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Which directory of a repository has an account's backups. Pure.

In operator mode, one account ID can have several directories: after a rename, or from separate backup jobs.
"""

from __future__ import annotations

import dataclasses
import typing as t

from .paths import is_account_id


@dataclasses.dataclass(frozen=True)
class Directories:
    """The directories of a repository, and the entries of `*_accounts` that use them."""

    #: The account in the newest set of each directory, the most recent directory last.
    owners: t.Mapping[str, str]
    #: The streams in that set.
    streams: t.Mapping[str, t.AbstractSet[str]]
    #: The account of each entry, where it is known.
    logins: t.Mapping[str, str]

    def of(self, account: str, entry: str = "", *, earlier: bool = False) -> str:
        """The directory to use for an account; empty if it has none. `earlier`: for a set name or a point in time."""
        own = [name for name, owner in self.owners.items() if owner == account]
        if entry not in own:
            return own[-1] if own else ""
        # A directory of another entry, or one with only some or other streams, belongs to a separate job.
        newest = [name for name in own if name == entry or self.logins.get(name) != account][-1]
        new, old = (self.streams.get(name, frozenset()) for name in (newest, entry))
        return entry if earlier or new < old or (old and new.isdisjoint(old)) else newest

    def is_foreign(self, name: str, account: str) -> bool:
        """Whether a directory has another tenant's backups. A deployment with all new IDs goes by the names."""
        same_deployment = not set(self.owners.values()).isdisjoint(self.logins.values())
        return bool(account) and same_deployment and self.owners.get(name, account) != account


class Activity(t.NamedTuple):
    """When a directory was last up to date, and when its sets were finished, the oldest first."""

    checked: int
    directory: str
    account: str
    finished: t.Sequence[int]


def successors(directories: t.Iterable[Activity]) -> dict[str, str]:
    """For each directory that gets no more backups after a rename, the one that does."""
    by_account: dict[str, list[Activity]] = {}
    for one in sorted(one for one in directories if is_account_id(one.account)):
        by_account.setdefault(one.account, []).append(one)
    return {
        one.directory: newest.directory
        for *others, newest in by_account.values()
        for one in others
        # Directories that received sets during the same period belong to separate jobs, and each must stay current.
        if not any(one.finished[0] <= at <= one.checked for at in newest.finished)
    }
