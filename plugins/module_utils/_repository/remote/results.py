# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The results of checks and drills in a store. Each run adds objects, and never changes one.

A result belongs to the digest of a manifest, so it counts in every set with that backup. Damage also names a file. It
counts for every backup with that file, such as one with more increments, until the object is written again.
Compaction leaves one backup in different packs. So damage to a pack belongs to the file in it, not to a manifest.
"""

from __future__ import annotations

import contextlib
import itertools
import secrets
import time
import typing as t

from ..._base import shapes as s
from ..._base.times import SECOND, parse_ns
from ..._nats.model import Json
from .. import formats
from ..checks.records import NOTES, DrillRecord
from ..errors import NewerVersionError
from ..local.directory import CHECKED, DATA_V1, DATA_V2, MANIFEST
from ..local.sets import in_ns
from ..manifest import FileDigest, in_chain
from ..repository import Findings
from .evidence import Labels, sha256
from .index import Files
from .layout import StoredSet
from .listing import StoredData
from .parallel import read_each
from .sets import Source

_PASSED, _DAMAGE = ".passed-", ".damage-"
# In place of the version of an object: the result comes from another repository, so it yields to any found here.
_ADOPTED = "elsewhere"
_RESULT = {
    "kind": s.one_of(*NOTES),
    "set": s.text,
    "manifest": formats.SHA256,
    "note": s.mapping,
    "file": s.text,
    "anchor": s.text,
    "written": s.text,
}
_RESULTS = s.record({"results": s.listed(s.record(_RESULT, only=True))})
#: Seconds after which a run saves its results. A killed run loses only the later ones.
SAVE_EVERY = 60
#: Seconds after which a continuous backup reads the repository again, to notice lost objects and these results.
REFRESH = 3600
# Damage can stay unknown to a backup for so long.
_UNSEEN = (REFRESH + SAVE_EVERY) * SECOND


class Result(t.NamedTuple):
    """`note`: what a directory has in the file `kind`. `manifest`: its digest.

    `set`: the one that was read, or the first point of its journal with that damage.
    Only damage has the rest: see `_file_id`, `Source.anchor`, and `StoredData.version`.
    """

    kind: str
    set: str
    manifest: str
    note: Json
    file: str = ""
    anchor: str = ""
    written: str = ""

    @property
    def is_in_pack(self) -> bool:
        """Whether it is damage to the frames of one file in one pack."""
        return self.manifest == self.file != self.anchor

    @property
    def time(self) -> int:
        """When it was found."""
        return parse_ns(self.note["time"])


class Results:
    """The last check and the last drill of each backup.

    `only_damage`: `notes` has nothing else. Results from before the first damage are not read, so usually none is.
    """

    def __init__(self, labels: Labels, holdings: StoredData, *, only_damage: bool = False) -> None:
        self.labels, self._holdings, self._only_damage = labels, holdings, only_damage
        self._last: dict[tuple[str, str], Result] = {}
        self._damage: dict[str, list[Result]] = {}
        self._anchors: set[str] = set()
        self._of_set: dict[str, list[Result]] = {}
        self._unsaved: list[Result] = []
        names = sorted(name for name in labels.listed if is_result(name))
        if only_damage:
            since = min((name.partition(".")[0] for name in names if _DAMAGE in name), default="")
            names = [name for name in names if since and name > since]
        self._objects = read_each(self._read, names)
        for one in sorted(itertools.chain(*self._objects.values()), key=_precedence):
            self._take(one)

    def _read(self, name: str) -> list[Result] | None:
        """Without its record, a check is done again. `None`: a newer version wrote it, so it must stay."""
        with contextlib.suppress(ValueError):
            try:
                found = [Result(**one) for one in (self.labels.read(name, _RESULTS) or {}).get("results", ())]
            except NewerVersionError:
                return None
            return [one for one in found if s.check(one.note, NOTES[one.kind])]
        return []

    def _take(self, one: Result) -> None:
        self._last[one.manifest, one.kind] = one
        self._of_set.setdefault(one.set, []).append(one)
        if one.file:
            self._anchors.add(one.anchor)
            self._damage.setdefault(one.file, []).append(one)

    def _is_last(self, one: Result) -> bool:
        return self._last[one.manifest, one.kind] is one

    def add(
        self, source: Source, files: Files, kind: str, note: Json, damaged: FileDigest | None, since: str = ""
    ) -> None:
        """Count a result for the backup with these `files`, or for the index of a set. `save` writes it.

        `since`: the first point of its journal that has the damage.
        """
        about, manifest = source.about, _manifest(files).sha256
        one = Result(kind, since or about.name, manifest, {**note, "identity": manifest})
        if damaged:
            anchor = source.anchor(damaged)
            written = self._holdings.version(anchor, about)
            one = one._replace(file=_file_id(anchor, files, damaged), anchor=anchor, written=written)
            new = [one._replace(manifest=one.file) if source.anchors(damaged)[anchor] else one]
        else:
            cleared = (each for each in self._open_damage(source, files) if each.is_in_pack and each.kind == kind)
            new = [one, *(one._replace(manifest=each.manifest) for each in cleared)]
        for each in new:
            self._take(each)
        self._unsaved += new

    def findings(self) -> Findings:
        """See `Repository.findings`."""
        return {key: one.note for key, one in self._last.items()}

    def adopt(self, name: str, found: Findings) -> None:
        """Count the results of another repository for backups that have none."""
        new = [
            Result(kind, name, manifest, {**note, "identity": manifest}, written=_ADOPTED)
            for (manifest, kind), note in found.items()
            if (manifest, kind) not in self._last
        ]
        for one in new:
            self._take(one)
        self._unsaved += new

    def save(self) -> None:
        """Write the new results as one object. Raises StoreError."""
        if self._unsaved:
            kind = _DAMAGE if any(one.file for one in self._unsaved) else _PASSED
            name = f"{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}{kind}{secrets.token_hex(8)}"
            self.labels.write(name, {"results": [one._asdict() for one in self._unsaved]})
            self._unsaved = []

    def _is_open(self, one: Result, about: StoredSet) -> bool:
        """Whether damage can count in a set. A file in packs can grow, so it says nothing about earlier sets."""
        if not self._is_last(one) or (one.file not in (one.anchor, one.manifest) and about.name < one.set):
            return False
        return one.written == self._holdings.version(one.anchor, about)

    def _open_damage(self, source: Source, files: Files) -> t.Iterator[Result]:
        for file in files if self._damage else ():
            anchors = self._anchors.intersection(source.anchors(file))
            # Under the anchor itself, damage concerns all files in a pack.
            for each in {*anchors, *(_file_id(anchor, files, file) for anchor in anchors)}:
                yield from (one for one in self._damage.get(each, ()) if self._is_open(one, source.about))

    def notes(self, source: Source, files: Files) -> dict[str, Json]:
        """`Backup.notes` for the backup with these files."""
        own = (self._last.get((_manifest(files).sha256, kind)) for kind in NOTES)
        found = [*(one for one in own if one and not one.file), *self._open_damage(source, files)]
        last = {one.kind: one for one in sorted(found, key=lambda one: (one.is_in_pack, *_precedence(one)))}
        return {kind: one.note for kind, one in last.items() if one.file or not self._only_damage}

    def is_damaged(self, source: Source, files: Files) -> bool:
        """Whether the last check or drill has found that the backup with these files cannot be restored."""
        notes = self.notes(source, files).items()
        return any(not one["valid"] if kind == CHECKED else DrillRecord(**one).damage for kind, one in notes)

    def damage(self, about: StoredSet) -> list[Result]:
        """The damage in a set that nothing has repaired, as far as a run without a key can tell.

        Other streams go on using a pack after a backup has replaced the damaged one. So later sets do not count there.
        """
        files = {*about.files, about.index.sha256} if self._damage else set()
        return [
            one
            for one in itertools.chain(*self._damage.values())
            if (one.anchor in files or about.first <= one.set <= about.name) and self._is_open(one, about)
            if one.file == one.anchor or about.first <= one.set or in_ns(about.first) <= one.time + _UNSEEN
        ]

    def _about(self, about: StoredSet) -> list[Result]:
        """The results that were found in a set, or for a manifest that is one of its objects."""
        shared = map(self._last.get, itertools.product(about.files if self._last else (), NOTES))
        own = (one for name, some in self._of_set.items() if about.first <= name <= about.name for one in some)
        return [*filter(None, shared), *filter(self._is_last, own)]

    def last_passed(self, kind: str, about: StoredSet | None = None) -> str:
        """When a backup in this set, or in any, last passed a check or a drill; empty if none has."""
        notes = (one.note for one in (self._about(about) if about else self._last.values()) if one.kind == kind)
        passed = (one for one in notes if (one["valid"] if kind == CHECKED else DrillRecord(**one).passed))
        return max((one["time"] for one in passed), default="")

    def outdated(self, sets: t.Iterable[StoredSet]) -> list[str]:
        """The objects that say nothing about these sets any more."""
        wanted = {id(one) for about in sets for one in (*self._about(about), *self.damage(about))}
        # The result that has cleared damage outlives it, or else that would count again.
        cleared = (one for one in itertools.chain(*self._damage.values()) if not self._is_last(one))
        wanted |= {id(self._last[one.manifest, one.kind]) for one in cleared}
        return [name for name, own in self._objects.items() if wanted.isdisjoint(map(id, own))]


def recorded_damage(holdings: StoredData) -> Results:
    """For the runs that add sets."""
    return Results(Labels(holdings.store, holdings.account), holdings, only_damage=True)


def distrust_damaged(holdings: StoredData, sets: t.Iterable[StoredSet]) -> None:
    """Make a copy send the damaged objects of these sets again."""
    results = recorded_damage(holdings)
    for about in sets:
        holdings.distrust(about, {one.anchor for one in results.damage(about)})


def _precedence(one: Result) -> tuple[bool, int]:
    return one.written != _ADOPTED, one.time


def _manifest(files: Files) -> FileDigest:
    return next((file for file in files if file.name == MANIFEST), files[0])


def _file_id(anchor: str, files: Files, file: FileDigest) -> str:
    """Identifies a file in all sets. In a pack, its digest can change with each increment, or recur after a repair."""
    if anchor == file.sha256:
        return anchor
    snapshot = next((one.sha256 for one in files if one.name in (DATA_V1, DATA_V2)), "")
    return sha256(f"{anchor} {snapshot} {in_chain(file).name}")


def is_result(name: str) -> bool:
    """Whether a label has results. It is named after the time of its run, not after a set."""
    return _PASSED in name or _DAMAGE in name
