# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds what the limits of an origin have deleted, and its mirror still has. Pure functions.

A mirror has no limits for all its messages: see L(settings). So somebody has to delete for it.
"""

from __future__ import annotations

from .._nats.model import Json

# The next message of a stream can be too large for the rest of its space. Then it deletes more than it needs.
_FULL = 0.9


def surplus(here: Json, first_there: int, limits: Json) -> int:
    """The last sequence that the limits have deleted at the origin, 0 for none.

    C(here): the state of the mirror. C(first_there): the first sequence of the origin. C(limits): its configuration.
    The mirror keeps as much as the limits allow. So it does not follow when somebody purges the origin by mistake.
    """
    messages, size, first, last = (int(here.get(key) or 0) for key in ("messages", "bytes", "first_seq", "last_seq"))
    most, most_bytes = (int(limits.get(key) or 0) for key in ("max_msgs", "max_bytes"))
    over = messages - most if most > 0 else 0
    if 0 < most_bytes < size:
        over = max(over, messages - messages * most_bytes // size)
    end = min(first_there - 1, first + over - 1, last)
    return end if over > 0 and end >= first else 0


def full(there: Json, limits: Json) -> bool:
    """Whether an origin with this state deletes old messages because of its limits."""
    pairs = (("messages", "max_msgs"), ("bytes", "max_bytes"))
    return any(0 < _FULL * int(limits.get(most) or 0) <= int(there.get(count) or 0) for count, most in pairs)
