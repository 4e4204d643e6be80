# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The backups in the sets at a place, and the sets that show an account at a moment."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._store.store import Store
from ..checks.backup import Backup
from ..errors import PathError
from ..local.as_of import held_backups
from ..local.set_file import SetFile, parse
from ..local.sets import BackupSet, parse_moment
from ..manifest import Manifest
from . import layout
from .sets import Source, choose, documents, set_heads

#: A set, and the streams that it is needed for. `None`: all.
Part = tuple[Source, t.Optional[t.AbstractSet[str]]]


# ------------------------------------------------------------
# The backups in a set at a place, as its manifests describe them.


@dataclasses.dataclass(frozen=True)
class Contents:
    """A set that was opened: its file, and its backups."""

    about: SetFile
    backups: tuple[Backup, ...]


def contents(source: Source, only: t.Container[str] | None = None) -> Contents:
    """The backups in a set, or `only` those of some streams, from their manifests. Reads no data of streams.

    Raises StoreError, InvalidBackupError.
    """
    about, manifests = documents(source, only)
    backups = tuple(
        Backup(
            path=path,
            level="none",
            stream=manifest.stream,
            config=manifest.config,
            state=manifest.state,
            manifest=manifest,
            size=max((file.size for file in manifest.files if not file.name.endswith(".json")), default=0),
        )
        for path, manifest in manifests.items()
    )
    return Contents(about, backups)


# ------------------------------------------------------------
# Finds the sets at a place that show an account as it was at a moment. The rules are those for a directory.


def needed(store: Store, account: str, wanted: str, before: str, identities: list[t.Any]) -> list[Part]:
    """The set `wanted`, or the sets for the moment `before`, the oldest first. Raises PathError and StoreError.

    The newest set from before the moment is always among them: it says which streams existed.
    """
    if not before:
        return [(Source(store, account, choose(store, account, wanted), identities), None)]
    moment, heads = parse_moment(before), set_heads(store, account, parse_moment(before))
    sources: dict[str, Source] = {}

    def opened(name: str) -> BackupSet:
        sources[name] = Source(store, account, layout.read_set(store, account, name), identities)
        path = f"{store.place}/{account}/{name}"
        return BackupSet(name, path, parse(sources[name].index().set_file.encode(), f"{path}.json"))

    def manifests(one: BackupSet, names: t.AbstractSet[str]) -> dict[str, Manifest]:
        backups = contents(sources[one.name], names).backups if names else ()
        return {each.path.rpartition("/")[2]: each.manifest for each in backups if each.manifest}

    earlier = [one.name for one in heads if parse_moment(one.finished_at) <= moment]
    chosen = opened(earlier[-1]) if earlier else None
    later = (opened(one.name) for one in heads if parse_moment(one.finished_at) > moment)
    # The time of the last increment is in the data. It is a little after that of its manifest.
    held = held_backups(chosen, later, moment, manifests, lambda _path, manifest: parse_moment(manifest.started_at))
    parts = {chosen.name: chosen.streams.keys() - held.keys()} if chosen else {}
    for name, one in held.items():
        parts.setdefault(one.name, set()).add(name)
    if not parts:
        raise too_early(store, account, before, heads)
    return [(sources[name], streams) for name, streams in sorted(parts.items())]


def too_early(store: Store, account: str, before: str, heads: t.Sequence[layout.SetHead]) -> PathError:
    """The error for a point in time that no backup reaches back to."""
    there = ", ".join(one.name for one in heads[:10]) or "none"
    return PathError(
        f"No backup of {account} in {store.place} reaches back to {before}. Choose a later moment. The oldest sets"
        f" are: {there}.",
        error="set_not_found",
    )
