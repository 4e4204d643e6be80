# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Inspects and extends the previous backup of a stream in an object store, without reading its message data."""

from __future__ import annotations

import dataclasses
import itertools
import os
import typing as t
import zlib

from ..._base.directories import remove_path
from ..._base.files import DATA, make_directory, read_pieces
from ..._base.lookup import exists
from ..._nats.model import Json
from ..._snapshot.report import ERROR, Problem
from ..._store.store import MIB
from ..checks.backup import Backup
from ..checks.records import known_damage, last_check, why_suspect, with_known_damage
from ..local.directory import MANIFEST, TAILS
from ..manifest import FileDigest, Manifest, in_chain, tails_of
from ..writer import Increment, PreviousBackups
from .batch import Batch
from .pack_reader import FIRST_READ

# Each set lists its shared packs, and object lock needs a request for each.
_MOST_PACKS = 40_000
# A run begins a new file if the last one has this share of all increments. So their number grows with the logarithm of
# their size. Finished files are verified once for all sets, and stay usable if a later one is damaged. But each
# journal entry lists them all.
_LAST_SHARE = 0.5


class StoredBackups(PreviousBackups):
    """The backups of the newest set. Increments go into `batch`."""

    can_merge = False
    compresses = True
    long_chain = 1_000
    # An upload costs more than a local write, so the limit is lower than in a directory.
    small_stream = 8 << 10

    def __init__(self, batch: Batch) -> None:
        self._batch = batch
        self.manifests: dict[str, Manifest] = {}
        #: The files of each stream for which the store lists all of them.
        self.files: dict[str, tuple[FileDigest, ...]] = {}
        #: `Backup.notes` of the streams in which a check or a drill has found damage.
        self.notes: dict[str, dict[str, Json]] = {}
        #: Streams whose data this run cannot encrypt for the new recipients. They begin with a full backup.
        self.for_old_keys: set[str] = set()

    def glance(
        self,
        path: str,  # noqa: ARG002
        stream: str,
        *,
        digests: bool = False,  # noqa: ARG002 - the tags of the objects were compared
        known: Manifest | None = None,  # noqa: ARG002
    ) -> Manifest | None:
        usual = stream in self.files and not self.manifests[stream].suspect
        return self.manifests[stream] if usual and stream not in self.notes else None

    def described(self, path: str, manifest: Manifest) -> Backup:
        lost = () if manifest.stream in self.files else (Problem("data_missing", path, "an object is missing", ERROR),)
        notes = self.notes.get(manifest.stream, {})
        return Backup(
            path, "none", manifest.stream, manifest.config, manifest.state, manifest, problems=lost, notes=notes
        )

    def inspect(self, path: str, stream: str, level: str = "none", **_how: t.Any) -> Backup | None:  # noqa: ARG002
        """Only the listing and the records of checks show damage, at any level."""
        if stream not in self.manifests or stream in self.for_old_keys:
            return None
        backup = self.described(path, self.manifests[stream])
        return with_known_damage(backup, last_check(backup))

    def damage(self, path: str) -> str:
        """What is known to be wrong with a backup; empty if nothing is."""
        backup = self.inspect(path, os.path.basename(path))
        return known_damage(backup) or why_suspect(backup, last_check(backup)) if backup else "its manifest is missing"

    def has_increments(self, path: str) -> bool:
        manifest = self.manifests.get(os.path.basename(path))
        return bool(manifest and manifest.chain)

    def restore_cost(self, file: FileDigest) -> int:
        where = self._batch.packed.get(file.sha256)
        return (where.stored or file.size) + where.pack_count * FIRST_READ if where else file.size

    def can_extend(self, manifest: Manifest) -> bool:
        return len(tails_of(manifest)) < len(TAILS) or self._batch.can_grow(manifest.files[-1])

    def is_scattered(self, manifest: Manifest) -> bool:
        packs = sum(where.pack_count for one in manifest.files if (where := self._batch.packed.get(one.sha256)))
        # The streams of an account must not all be due in one interval.
        return packs > _MOST_PACKS - zlib.crc32(manifest.stream.encode()) % (_MOST_PACKS // 2)

    def _continues(self, tails: t.Sequence[FileDigest]) -> bool:
        """Whether the next increment goes into the last file."""
        if not (tails and self._batch.can_grow(tails[-1])):
            return False
        is_small = tails[-1].size < _LAST_SHARE * sum(one.size for one in tails)
        return is_small or self._batch.is_own(tails[-1]) or len(tails) == len(TAILS)

    def extend(
        self, backup: Backup, increment: Increment, stage: str, describe: t.Callable[[tuple[FileDigest, ...]], Manifest]
    ) -> Manifest:
        """It leaves no `stage`, or an empty one if the writer has a pack to upload."""
        from ..._snapshot.increments.writer import BEGIN  # noqa: PLC0415  it loads slowly

        files = list(map(in_chain, t.cast("Manifest", backup.manifest).files))
        tails = [one for one in files if one.name in TAILS]
        chunks = read_pieces(increment.path, DATA, MIB) if increment.path else iter([increment.content])
        if continues := self._continues(tails):
            rest = itertools.chain([next(chunks)[len(BEGIN) :]], chunks)
            files[-1] = self._batch.add(files[-1].name, rest, after=files[-1])
        else:
            files.append(self._batch.add(TAILS[len(tails)], chunks))
        manifest = describe(tuple(files))
        if continues and not self._batch.is_own(tails[-1]):
            manifest = dataclasses.replace(manifest, chain={**(manifest.chain or {}), "linked": True})
        self._batch.take(manifest, self._batch.add_inline(MANIFEST, manifest.dump()))
        if exists(stage):
            remove_path(stage)
        if self._batch.is_full:
            make_directory(stage)
        return manifest
