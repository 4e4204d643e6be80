# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Proves that a stream still has the messages of its newest backup, so that only later ones are new.

Stream and backup can part without a new creation time. A restore of an older backup keeps it on servers before 2.15. A
server that crashes can lose its last messages, and use their sequences again. Both happen after the backup, so the new
messages are younger than its last one. L(intake) compares the times.
"""

from __future__ import annotations

from ..._archive.ranges import Ranges
from ..._nats.model import StreamInfo
from .model import Before, ContinuityError, Head


def check_identity(info: StreamInfo, before: Before) -> None:
    """Raise ContinuityError if this is another stream, or if it went back."""
    first, last = int(info.state.get("first_seq") or 1), int(info.state.get("last_seq") or 0)
    if info.created != before.created:
        raise ContinuityError(info.name, f"it was created again at {info.created}.")
    if last < before.last:
        raise ContinuityError(info.name, f"it went back from sequence {before.last} to {last}.")
    if first < before.first:
        raise ContinuityError(info.name, f"its first message went back from sequence {before.first} to {first}.")


def check_deleted(head: Head, before: Before) -> None:
    """Raise ContinuityError if a message lives that was deleted at the backup's moment."""
    name, first, last = head.info.name, head.first, before.last
    if before.gone is not None:
        was, is_now = before.gone.between(first, last), head.gone.between(first, last)
        # A comparison is much faster than the difference.
        back = Ranges() if was == is_now else was.without(is_now)
        if back:
            raise ContinuityError(
                name, f"its message {back.first} was deleted before its last backup, and is there again."
            )
        return
    living = max(last - first + 1, 0) - head.gone.between(first, last).count
    if living > int(before.state.get("messages") or 0):
        raise ContinuityError(name, f"up to sequence {last} it has more messages than its last backup.")
