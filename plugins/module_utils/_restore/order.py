# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides in which order accounts, and the streams of an account, are restored. Pure functions."""

from __future__ import annotations

import dataclasses
import typing as t

from .._nats.model import is_local
from .._repository.results import RestoreResult
from .origins.sources import entries, origins


@dataclasses.dataclass(frozen=True)
class Member:
    """A stream in the backup of an account. `config`: without our fences, empty if it cannot be read."""

    name: str
    path: str
    config: t.Mapping[str, t.Any]
    #: Bytes of its messages.
    size: int = 0


def restore_order(members: t.Sequence[Member]) -> list[list[Member]]:
    """Sort streams into levels. Streams copy only from streams of earlier levels, except in a circle."""
    by_name = {member.name: member for member in members}
    levels = in_levels({member.name: origins(dict(member.config)) for member in members})
    return [[by_name[name] for name in level] for level in levels]


def external_origins(config: t.Mapping[str, t.Any]) -> set[str]:
    """The names of the streams in other accounts or domains that a stream copies from."""
    return {str(one.get("name")) for one in entries(config) if not is_local(one, "")}


def account_levels(configs: t.Mapping[str, t.Sequence[t.Mapping[str, t.Any]]]) -> dict[str, int]:
    """The level of each account, from its stream configurations. An account copies only from lower levels.

    A configuration does not name the account of an external origin, so every stream with that name counts.
    """
    owners: dict[str, set[str]] = {}
    interest, wanted = set[str](), {account: set[str]() for account in configs}
    for account, config in ((account, one) for account, own in configs.items() for one in own):
        name = str(config.get("name"))
        external = external_origins(config)
        wanted[account] |= external
        if name not in external:
            owners.setdefault(name, set()).add(account)
        if config.get("retention") == "interest":
            interest.add(name)
    needs = {
        # An interest stream soon drops the messages for a copy that is missing, so such a copy is never postponed.
        account: {one for name in names for one in owners.get(name, ())} if names.isdisjoint(interest) else set()
        for account, names in wanted.items()
    }
    return {account: number for number, level in enumerate(in_levels(needs)) for account in level}


def in_levels(needs: t.Mapping[str, t.Collection[str]]) -> list[list[str]]:
    """Sort names into levels. Each name `needs` only names of earlier levels, except in a circle."""
    left = {name: {one for one in others if one in needs and one != name} for name, others in needs.items()}
    levels = []
    while left:
        ready = [name for name, others in left.items() if not others & left.keys()]
        if not ready:
            # The names need each other in a circle. Begin with the one that most others need.
            waited = {name: sum(name in others for others in left.values()) for name in left}
            ready = [max(sorted(left), key=lambda name: waited[name])]
        levels.append(sorted(ready))
        for name in ready:
            del left[name]
    return levels


def end_of(result: RestoreResult) -> tuple[int, ...]:
    """The last sequence of the restored stream, as a tuple; empty if nothing was restored."""
    end = getattr(result.failure, "values", {}).get("ends_at", result.ends_at)
    return () if end is None else (end,)
