# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The backups in a set at a place, as its manifests describe them."""

from __future__ import annotations

import dataclasses
import typing as t

from ..checks.inspect import Backup
from ..sets.set_file import SetFile
from .documents import documents
from .source import Source


@dataclasses.dataclass(frozen=True)
class Contents:
    """A set that was opened: its file, and its backups."""

    about: SetFile
    backups: tuple[Backup, ...]


def contents(source: Source, only: t.Container[str] | None = None) -> Contents:
    """The backups in a set, or C(only) those of some streams, from their manifests. Reads no data of streams.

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
