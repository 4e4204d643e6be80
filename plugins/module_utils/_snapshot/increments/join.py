# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides which files of increments to join."""

from __future__ import annotations

from collections.abc import Sequence

#: The maximum number of files that follow a backup.
MOST_FILES = 32
# Smaller files are always joined.
_SMALL = 4 * 1024
# An off-site copy uploads a joined file again. So a large one waits until the later ones are so many times as large.
_DEFERRED = 7
# Large is at least this size, and this share of the full backup.
_LARGE, _LARGE_SHARE = 32 * 1024, 1 / 256


def count_to_join(sizes: Sequence[int], size: int, base: int) -> int:
    """Return how many of the last files to join with a new one of this size.

    sizes: of the files so far, in order. base: the size of the full backup.

    A file stays until those that follow it have outgrown it. So their number grows with the logarithm of their size,
    and a byte is copied as seldom.
    """
    count = max(0, len(sizes) + 1 - MOST_FILES)
    large, deferred = max(_LARGE, base * _LARGE_SHARE), 1 if count else _DEFERRED
    total = max(size, _SMALL)
    for number, one in enumerate(reversed(sizes), 1):
        if one * (deferred if one >= large else 1) <= total:
            count = max(count, number)
        total += one
    return count
