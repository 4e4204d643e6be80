# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the sets in a store that show an account at a point in time. The rules are those for a directory."""

from __future__ import annotations

import typing as t

from ..._store.store import Store
from ..errors import PathError
from ..local.as_of import held_backups
from ..local.set_file import parse
from ..local.sets import BackupSet, parse_moment
from ..manifest import Manifest
from . import layout
from .sets import Source, choose, documents, set_heads

#: A set, and the streams that it is needed for. `None`: all.
Part = tuple[Source, t.Optional[t.AbstractSet[str]]]


def needed(store: Store, account: str, wanted: str, before: str, identities: list[t.Any]) -> list[Part]:
    """The set `wanted`, or the sets for the moment `before`, the oldest first. Raises PathError and StoreError.

    The newest set from before the moment is always among them: it says which streams existed.
    """
    if not before:
        return [(Source(store, account, choose(store, account, wanted), identities), None)]
    moment = parse_moment(before)
    sources: dict[str, Source] = {}

    def opened(name: str) -> BackupSet:
        sources[name] = Source(store, account, layout.read_set(store, account, name), identities)
        path = f"{store.place}/{account}/{name}"
        return BackupSet(name, path, parse(sources[name].index().set_file.encode(), f"{path}.json"))

    def manifests(one: BackupSet, names: t.AbstractSet[str]) -> dict[str, Manifest]:
        found = documents(sources[one.name], names).manifests if names else {}
        return {path.rpartition("/")[2]: manifest for path, manifest in found.items()}

    chosen, later = sets_around(store, account, before, opened)
    # The time of the last increment is in the data. It is a little after that of its manifest.
    held = held_backups(chosen, later, moment, manifests, lambda _path, manifest: parse_moment(manifest.started_at))
    parts = {chosen.name: chosen.streams.keys() - held.keys()} if chosen else {}
    for name, one in held.items():
        parts.setdefault(one.name, set()).add(name)
    if not parts:
        raise too_early(store, account, before)
    return [(sources[name], streams) for name, streams in sorted(parts.items())]


def sets_around(
    store: Store, account: str, before: str, opened: t.Callable[[str], BackupSet]
) -> tuple[BackupSet | None, t.Iterator[BackupSet]]:
    """The newest set up to a point in time, and the later ones, which are opened as they are needed."""
    moment = parse_moment(before)
    ends = {one.name: parse_moment(one.finished_at) for one in set_heads(store, account, moment)}
    chosen = max((name for name, end in ends.items() if end <= moment), default="")
    return opened(chosen) if chosen else None, (opened(name) for name, end in ends.items() if end > moment)


def too_early(store: Store, account: str, before: str) -> PathError:
    """The error for a point in time that no backup reaches back to."""
    there = ", ".join(one.name for one in set_heads(store, account, parse_moment(before))[:10]) or "none"
    return PathError(
        f"{store.place} has no backup of account {account} as old as {before}. Choose a later point in time. Oldest "
        f"backup sets: {there}.",
        error="set_not_found",
    )
