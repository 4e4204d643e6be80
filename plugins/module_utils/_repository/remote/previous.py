# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Inspects and extends the previous backup of a stream in an object store, without reading its message data."""

from __future__ import annotations

import os
import typing as t

from ..._base.lookup import names_in
from ..._snapshot.report import ERROR, Problem
from ..checks.backup import Backup
from ..checks.records import last_check, last_drill, with_known_damage
from ..local.directory import CHECKED, DRILLED, TAILS
from ..manifest import FileDigest, Manifest, in_chain, tails_of
from ..writer import Increment, PreviousBackups


class StoredBackups(PreviousBackups):
    """The backups of the newest set."""

    can_merge = False
    # An upload costs more than a local write, so the limit is lower than in a directory.
    small_stream = 64 << 10

    def __init__(self) -> None:
        self.manifests: dict[str, Manifest] = {}
        #: The files of each stream for which the store lists all of them.
        self.files: dict[str, tuple[FileDigest, ...]] = {}

    def glance(
        self,
        path: str,
        stream: str,
        *,
        digests: bool = False,  # noqa: ARG002 - the tags of the objects were compared
        known: Manifest | None = None,  # noqa: ARG002
    ) -> Manifest | None:
        usual = stream in self.files and not self.manifests[stream].suspect
        return self.manifests[stream] if usual and {CHECKED, DRILLED}.isdisjoint(names_in(path)) else None

    def described(self, path: str, manifest: Manifest) -> Backup:
        lost = () if manifest.stream in self.files else (Problem("data_missing", path, "an object is lost", ERROR),)
        return Backup(path, "none", manifest.stream, manifest.config, manifest.state, manifest, problems=lost)

    def inspect(self, path: str, stream: str, level: str = "none", **_how: t.Any) -> Backup | None:  # noqa: ARG002
        """Only the listing and the records of checks show damage, at any level."""
        if stream not in self.manifests:
            return None
        backup = self.described(path, self.manifests[stream])
        return with_known_damage(backup, last_check(backup))

    def damage(self, path: str) -> str:
        """What is known to be wrong with a backup; empty if nothing is."""
        backup = self.inspect(path, os.path.basename(path))
        if backup is None:
            return "its manifest is lost"
        drill = last_drill(backup)
        return backup.problems[0].message if backup.problems else drill.damage if drill else ""

    def has_increments(self, path: str) -> bool:
        manifest = self.manifests.get(os.path.basename(path))
        return bool(manifest and manifest.chain)

    def append(self, backup: Backup, increment: Increment, stage: str) -> tuple[FileDigest, ...]:
        """Each increment is a file of its own, and only that file is staged."""
        from ..local.append import write_tail  # noqa: PLC0415  it loads slowly

        manifest = t.cast("Manifest", backup.manifest)
        tail = write_tail(os.path.join(stage, TAILS[len(tails_of(manifest))]), increment)
        return (*map(in_chain, manifest.files), tail)
