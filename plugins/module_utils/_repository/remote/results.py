# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The results of checks and drills in a store. Each run adds objects, and never changes one.

A result belongs to the digest of a manifest, so it counts in every set with that backup. Damage also names a file. It
counts for every backup with that file, such as one with more increments, until the object is written again.
"""

from __future__ import annotations

import contextlib
import itertools
import secrets
import time
import typing as t
from concurrent.futures import ThreadPoolExecutor

from ..._base import shapes as s
from ..._base.times import parse_ns
from ..._nats.model import Json
from .. import formats
from ..checks.records import DrillRecord
from ..errors import NewerVersionError
from ..local.directory import CHECKED, DRILLED
from .evidence import Labels
from .layout import StoredSet
from .listing import StoredData

_PASSED, _DAMAGE = ".passed-", ".damage-"
_NOTES = {CHECKED: formats.CHECKED, DRILLED: formats.DRILLED}
_RESULT = {"kind": s.one_of(*_NOTES), "manifest": formats.SHA256, "note": s.mapping, "file": s.text, "written": s.text}
_RESULTS = s.record({"results": s.listed(s.record(_RESULT, only=True))})
_READERS = 16


class Result(t.NamedTuple):
    """`note`: what a directory has in the file `kind`. `manifest`, `file`: digests of files.

    Only damage has a `file`, and in `written` the version of its object.
    """

    kind: str
    manifest: str
    note: Json
    file: str = ""
    written: str = ""

    @property
    def time(self) -> int:
        """When it was found."""
        return parse_ns(self.note["time"])


class Results:
    """The last check and the last drill of each backup. `holdings` is called only if there is damage.

    `only_damage`: the results before the first damage are not read, which usually means none.
    """

    def __init__(self, labels: Labels, holdings: t.Callable[[], StoredData], *, only_damage: bool = False) -> None:
        self._labels, self._holdings = labels, holdings
        self._last: dict[tuple[str, str], Result] = {}
        self._damage: dict[str, list[Result]] = {}
        self._unsaved: list[Result] = []
        names = sorted(name for name in labels.listed if is_result(name))
        if only_damage:
            since = min((name.partition(".")[0] for name in names if _DAMAGE in name), default="")
            names = [name for name in names if since and name > since]
        with ThreadPoolExecutor(_READERS) as pool:
            self._objects = {name: own for name, own in zip(names, pool.map(self._read, names)) if own is not None}
        for one in sorted(itertools.chain(*self._objects.values()), key=lambda one: one.time):
            self._take(one)

    def _read(self, name: str) -> list[Result] | None:
        """Without its record, a check is done again. `None`: a newer version wrote it, so it must stay."""
        with contextlib.suppress(ValueError):
            try:
                found = [Result(**one) for one in (self._labels.read(name, _RESULTS) or {}).get("results", ())]
            except NewerVersionError:
                return None
            return [one for one in found if s.check(one.note, _NOTES[one.kind])]
        return []

    def _take(self, one: Result) -> None:
        self._last[one.manifest, one.kind] = one
        if one.file:
            self._damage.setdefault(one.file, []).append(one)

    def _is_last(self, one: Result) -> bool:
        return self._last[one.manifest, one.kind] is one

    def add(self, one: Result) -> None:
        """Count a new result. `save` writes it."""
        self._take(one)
        self._unsaved.append(one)

    def save(self) -> None:
        """Write the new results as one object. Raises StoreError."""
        if self._unsaved:
            kind = _DAMAGE if any(one.file for one in self._unsaved) else _PASSED
            name = f"{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}{kind}{secrets.token_hex(8)}"
            self._labels.write(name, {"results": [one._asdict() for one in self._unsaved]})
            self._unsaved = []

    def damage(self, about: StoredSet, files: t.Iterable[str] | None = None) -> list[Result]:
        """The damage in a set, or in some of its `files`, that nothing has repaired."""
        if not self._damage:
            return []
        found = (one for file in (about.files if files is None else files) for one in self._damage.get(file, ()))
        return [
            one
            for one in found
            if self._is_last(one) and one.written == self._holdings().version(one.file, about.recipients)
        ]

    def _others(self, files: t.Iterable[str]) -> list[Result]:
        found = (self._last.get(key) for key in itertools.product(files if self._last else (), _NOTES))
        return [one for one in found if one and not one.file]

    def notes(self, about: StoredSet, files: t.Sequence[str]) -> dict[str, Json]:
        """`Backup.notes` for the backup with these files."""
        found = sorted([*self._others(files), *self.damage(about, files)], key=lambda one: one.time)
        return {one.kind: one.note for one in found}

    def drilled(self, about: StoredSet) -> bool:
        """Whether a backup of a set has passed its last drill."""
        return any(one.kind == DRILLED and DrillRecord(**one.note).passed for one in self._others(about.files))

    def outdated(self, sets: t.Iterable[StoredSet]) -> list[str]:
        """The objects that say nothing about these sets any more."""
        files = {file for one in (sets if self._objects else ()) for file in one.files}
        # The result that has cleared damage stays as long as that damage could count again.
        files |= {one.manifest for file in files.intersection(self._damage) for one in self._damage[file]}
        return [
            name
            for name, own in self._objects.items()
            if not any(self._is_last(one) and one.manifest in files for one in own)
        ]


def is_result(name: str) -> bool:
    """Whether a label has results. It is named after the time of its run, not after a set."""
    return _PASSED in name or _DAMAGE in name
