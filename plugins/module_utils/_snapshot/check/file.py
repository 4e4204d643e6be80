# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check a file quickly or in full."""

from __future__ import annotations

from typing import Callable

from ..data import Data, Moved, ignore
from ..report import SnapshotReport


def check_file(
    path: Data,
    level: str,
    stop: Callable[[], bool] | None = None,
    known: int = 0,
    moved: Moved = ignore,
    *,
    hashed: bool = True,
) -> SnapshotReport:
    """Check a file at a level, "quick" or "full". The other arguments are those of quick_file. "full" always hashes."""
    if level != "full":
        from .quick import quick_file  # noqa: PLC0415  many runs read only manifests

        return quick_file(path, stop, known, moved, hashed=hashed)
    from .full import full_file  # noqa: PLC0415  seldom asked for, and a tenth of a second to load

    return full_file(path, stop, known=known, moved=moved)
