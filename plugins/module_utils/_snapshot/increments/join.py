# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides which files of increments to join."""

from __future__ import annotations

from collections.abc import Sequence

#: The maximum number of files that follow a backup.
MOST_FILES = 32
# Smaller files are always joined.
_SMALL = 64 * 1024


def count_to_join(sizes: Sequence[int], size: int) -> int:
    """Return how many of the last files to join with a new one of this size. sizes: of the files so far, in order.

    Each file stays larger than all that follow it together. So their number grows with the logarithm of their size, and
    a byte is copied as seldom.
    """
    total, count = max(size, _SMALL), max(0, len(sizes) + 1 - MOST_FILES)
    for number, one in enumerate(reversed(sizes), 1):
        if one <= total:
            count = max(count, number)
        total += one
    return count
