# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the backups that show an account as it was at a moment.

A full backup shows the moment when it was made. Increments also show earlier ones, so a later set can be the best one.
"""

from __future__ import annotations

import dataclasses
import datetime
import os
import typing as t

from ..._archive.errors import ArchiveError
from ..._archive.times import parse_ns
from ..._files.holding import hold
from ..errors import InvalidBackupError, PathError
from ..manifest import Manifest, load_manifest, tails_of
from .sets import BackupSet, choose, parse_moment


@dataclasses.dataclass(frozen=True)
class AsOf:
    """C(chosen): the newest set from before the moment; C(None) if there is none.

    C(later): the first set after it, or the newest one. C(held): for streams whose backups in later sets show the
    moment, the directories of these backups. C(time_ns): the moment in nanoseconds since 1970.
    """

    time_ns: int
    chosen: BackupSet | None
    later: BackupSet
    held: dict[str, str]


def in_ns(before: str) -> int:
    """A moment, as L(parse_moment) takes it, in nanoseconds since 1970. Raises PathError."""
    moment = parse_moment(before)
    try:
        return parse_ns(before.strip().replace(" ", "T", 1))
    except ValueError:
        return parse_ns(moment.isoformat())


def as_of(sets: t.Sequence[BackupSet], path: str, before: str) -> AsOf:
    """The backups for a moment. Raises PathError if nothing reaches back to it."""
    moment = parse_moment(before)
    held, full, later = _held(sets, moment)
    for place in {os.path.dirname(one) for one in held.values()}:
        hold(place)
    try:
        chosen = choose(sets, path, before=before)
    except PathError:
        if later is None or not held:
            raise
        return AsOf(in_ns(before), None, later, held)
    known = chosen.streams
    held = {name: place for name, place in held.items() if name not in known or name not in full}
    return AsOf(in_ns(before), chosen, later or chosen, held)


def begins_at(manifest: Manifest) -> datetime.datetime:
    """The first moment that a backup can show."""
    return parse_moment(manifest.chain["since"] if manifest.chain else manifest.started_at)


def ends_at(path: str, manifest: Manifest) -> datetime.datetime:
    """The last moment that a backup can show."""
    from ..._archive.tail.reader import last_moment  # noqa: PLC0415  few runs need it, and it loads slowly

    ended = parse_moment(manifest.started_at)
    if manifest.chain is None:
        return ended
    try:
        newest = last_moment(os.path.join(path, tails_of(manifest)[-1]), manifest.chain["last_at"])
    except (ArchiveError, OSError, IndexError):
        return ended  # a check names the damage, and earlier moments may be intact
    return datetime.datetime.fromtimestamp(newest.time_ns / 1e9, datetime.timezone.utc)


def _held(sets: t.Sequence[BackupSet], moment: datetime.datetime) -> tuple[dict[str, str], set[str], BackupSet | None]:
    """Backups that show the moment, by stream; which of them are full backups; and the first set after the moment.

    A full backup shows it if the stream was still the same later.
    """
    later: BackupSet | None = None
    held: dict[str, str] = {}
    full: set[str] = set()
    settled: set[str] = set()
    for one in sets:
        members = one.streams
        if not one.whole or parse_moment(one.finished_at) < moment or not members:
            continue
        later = later or one
        for name in members.keys() - settled:
            path, member = os.path.join(one.path, name), members[name]
            try:
                manifest = load_manifest(path) if member.status in ("current", "carried") else None
            except InvalidBackupError:
                continue
            if manifest is None:
                continue
            if begins_at(manifest) > moment:
                settled.add(name)  # later sets also begin after it
            elif manifest.chain and ends_at(path, manifest) >= moment:
                held[name] = path
            elif not manifest.chain and member.current_at and parse_moment(member.current_at) >= moment:
                held[name] = path
                full.add(name)
        settled.update(held)
        if settled.issuperset(members):
            break
    return held, full, later
