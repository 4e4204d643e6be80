# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Looks at a backup without decoding its data. That is enough to see whether its stream has changed since."""

from __future__ import annotations

import os
import stat

from ..directory import MANIFEST
from ..errors import InvalidBackupError
from ..manifest import Manifest, digest_of, load_manifest

_SMALL = 256 * 1024


def glance(path: str, stream: str, *, digests: bool = False) -> Manifest | None:
    """The manifest of a good backup of the stream, if the files beside it have the sizes that it lists.

    C(digests): they must also have its digests. A backup that is large, or was never checked, then counts as unusual.

    C(None) if anything is unusual: then the backup needs a closer look. That is also so if somebody has checked or
    drilled it, because a check can have found damage.
    """
    try:
        with os.scandir(path) as entries:
            there = {entry.name: entry.stat(follow_symlinks=False) for entry in entries}
        manifest = load_manifest(path) if MANIFEST in there else None
    except (OSError, InvalidBackupError):
        return None
    if manifest is None or manifest.stream != stream or manifest.suspect is not None:
        return None
    del there[MANIFEST]
    sizes = {name: one.st_size for name, one in there.items() if stat.S_ISREG(one.st_mode)}
    whole = len(sizes) == len(there) and sizes == {file.name: file.size for file in manifest.files}
    return manifest if whole and (not digests or _intact(path, manifest)) else None


def _intact(path: str, manifest: Manifest) -> bool:
    if manifest.verified == "none" or sum(file.size for file in manifest.files) > _SMALL:
        return False
    try:
        return all(digest_of(os.path.join(path, file.name)) == file for file in manifest.files)
    except OSError:
        return False
