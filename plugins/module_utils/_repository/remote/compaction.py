# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides when packs are compacted. Pure functions.

A continuous backup writes a numbered pack in each interval. These are merged into a shared pack, and shared packs of
similar size into a larger one. So a chain has few packs, and each byte is uploaded about three times.

Compaction only adds an object, which the next backup set uses instead of the old ones. A prune deletes those with the
last set that needs them. So it needs no right to delete, and an interrupted one changes nothing.
"""

from __future__ import annotations

import typing as t

from ..._store.store import MIB

#: Numbered packs are merged at this count, or when their tables have so many rows, which every restore downloads.
MOST_NUMBERED, _MOST_ROWS = 128, 32_000
#: So many shared packs of one size tier are merged.
FAN_IN = 16
_TIER_BITS = 4
# From this size on, four times as many: listing such a pack for weeks costs less than uploading it again.
_MEDIUM = 128 << 10
_UNUSED = 64 << 10


def target_size(total: int) -> int:
    """The size of a full pack, if all have `total` bytes. An interval waits for its upload, but each set lists it."""
    return min(max(total // 256, 16 * MIB), 256 * MIB)


def numbered_are_due(count: int, rows: int, size: int, total: int) -> bool:
    """Whether to merge the numbered packs."""
    return count >= MOST_NUMBERED or rows >= _MOST_ROWS or size >= target_size(total)


def to_merge(sizes: t.Mapping[int, int]) -> list[int]:
    """The shared packs to merge next, from the size of each. Large ones are not worth another upload."""
    target, tiers = target_size(sum(sizes.values())), dict[int, list[int]]()
    for pack, size in sizes.items():
        if size < max(4 * MIB, target // 16):
            tier = tiers.setdefault(size.bit_length() // _TIER_BITS, [])
            tier.append(pack)
            if len(tier) >= FAN_IN * (4 if size >= _MEDIUM else 1) or sum(sizes[one] for one in tier) >= target:
                return tier
    return []


def is_wasteful(total: int, used: int) -> bool:
    """Whether the shared packs hold so much of ended chains that the rest should move out of them."""
    return total > 2 * used + _UNUSED
