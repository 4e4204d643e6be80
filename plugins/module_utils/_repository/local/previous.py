# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Inspects and extends the previous backup of a stream in a directory."""

from __future__ import annotations

import contextlib
import os
import stat
import typing as t

from ..._base.directories import link_file
from ..._base.files import DATA, file_size, make_directory, write_new
from ..._base.lookup import names_in
from ..._snapshot.ranges import Ranges
from ..checks.backup import Backup, inspect, survey
from ..checks.records import last_check, save_check
from ..errors import InvalidBackupError, PathError
from ..manifest import FileDigest, Manifest, digest_of, load_manifest, tails_of
from ..writer import ChainEnd, Increment, PreviousBackups, Stop
from .directory import BACKUP_JSON, BASE_JSON, DATA_V1, DATA_V2, MANIFEST, STREAM_FILES, has_increments
from .stream_directory import foreign_entries

_SMALL = 256 * 1024


class DirectoryBackups(PreviousBackups):
    """Backups in directories, with or without sets."""

    can_merge = True
    small_stream = 1 << 20
    long_chain = 10_000

    def glance(
        self, path: str, stream: str, *, digests: bool = False, known: Manifest | None = None
    ) -> Manifest | None:
        """The record of a check or a drill counts as unusual, because it can report damage."""
        try:
            with os.scandir(path) as entries:
                there = {entry.name: entry.stat(follow_symlinks=False) for entry in entries}
            manifest = load_manifest(path, known) if MANIFEST in there else None
        except (OSError, InvalidBackupError):
            return None
        if manifest is None or manifest.stream != stream or manifest.suspect is not None:
            return None
        del there[MANIFEST]
        sizes = {name: one.st_size for name, one in there.items() if stat.S_ISREG(one.st_mode)}
        whole = len(sizes) == len(there) and sizes == {file.name: file.size for file in manifest.files}
        return manifest if whole and (not digests or _intact(path, manifest)) else None

    def described(self, path: str, manifest: Manifest) -> Backup | None:
        files = {file.name: file for file in manifest.files}
        about, data = files.get(BASE_JSON) or files.get(BACKUP_JSON), files.keys() & {DATA_V1, DATA_V2}
        if about is None or len(data) != 1 or not files.keys() <= set(STREAM_FILES):
            return None
        try:
            if digest_of(os.path.join(path, about.name)) != about:
                return None
            file = os.path.join(path, *data)
            size = file_size(file, DATA)
        except OSError:
            return None
        return Backup(path, "none", manifest.stream, manifest.config, manifest.state, manifest, file, size)

    def inspect(
        self, path: str, stream: str, level: str, *, force: bool, write: bool, stop: Stop | None = None
    ) -> Backup | None:
        if not names_in(path):
            return None
        foreign = foreign_entries(path)
        if foreign:
            raise PathError(
                f"path {path} contains files that are not part of a backup: {', '.join(foreign[:3])}. Nothing was "
                "overwritten. Specify an empty directory, or one with an earlier backup of this stream.",
                error="path_not_backup",
            )
        # A failing disk must not prevent all further backups.
        backup = (survey if force else inspect)(path, "none" if level == "none" else "digest", stop)
        if level != "none" and backup.data and backup.manifest is not None and backup.manifest.verified == "none":
            backup = inspect(path, "quick", stop)  # it was never checked
        if level == "full" and backup.valid and last_check(backup) is None:
            # After an earlier full check, the digest that was just compared is enough: the bytes are the same.
            backup = inspect(path, level, stop)
            if write:
                save_check(backup)
        if backup.stream != stream and not (force and not backup.stream):
            held = f"a backup of stream {backup.stream}" if backup.stream else "a damaged backup of an unknown stream"
            raise PathError(
                f"Cannot back up stream {stream}: path {path} contains {held}. Nothing was overwritten. Use a "
                "separate directory for each stream"
                + ("." if backup.stream else ", remove the damaged backup, or set force."),
                error="path_other_stream",
            )
        return backup

    def has_increments(self, path: str) -> bool:
        return has_increments(path)

    def chain_end(self, backup: Backup) -> ChainEnd:
        from ..._snapshot.increments.reader import last_moment  # noqa: PLC0415  it loads slowly

        manifest = t.cast("Manifest", backup.manifest)
        if manifest.chain is None:
            return super().chain_end(backup)
        moment = last_moment(os.path.join(backup.path, tails_of(manifest)[-1]), manifest.chain["last_at"])
        return ChainEnd(moment.time_ns, None if moment.delta else moment.gone)

    def replayed_deletions(self, backup: Backup) -> Ranges | None:
        from ..._snapshot.increments.reader import Deletions, read_moments  # noqa: PLC0415  it loads slowly

        deletions = Deletions()
        for name in tails_of(t.cast("Manifest", backup.manifest)):
            for moment in read_moments(os.path.join(backup.path, name)):
                deletions.add(moment)
        last = deletions.resolved()
        return last.gone if last else None

    def extend(
        self, backup: Backup, increment: Increment, stage: str, describe: t.Callable[[tuple[FileDigest, ...]], Manifest]
    ) -> Manifest:
        from .append import append_increment  # noqa: PLC0415  it loads slowly

        with contextlib.suppress(FileExistsError):
            make_directory(stage)
        before = t.cast("Manifest", backup.manifest)
        manifest = describe(append_increment(backup.path, before, increment, stage, self._share))
        write_new(os.path.join(stage, MANIFEST), manifest.dump())
        return manifest

    def _share(self, source: str, target: str) -> None:
        link_file(source, target, DATA)


DIRECTORIES = DirectoryBackups()


def _intact(path: str, manifest: Manifest) -> bool:
    if manifest.verified == "none" or sum(file.size for file in manifest.files) > _SMALL:
        return False
    try:
        return all(digest_of(os.path.join(path, file.name)) == file for file in manifest.files)
    except OSError:
        return False
