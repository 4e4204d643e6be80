# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Consumers whose position is beyond the end of their stream.

Servers report a stream and its consumers at different times, so one sample of a busy stream can show any consumer
ahead. A position counts only if the stream has not reached it in a later sample.
"""

from __future__ import annotations

import typing as t

from ..picture.model import Picture
from ..watch import Watch
from .finding import CRITICAL, Finding


async def findings(watch: Watch, picture: Picture) -> list[Finding]:
    """One finding for each such consumer. It takes the later sample only if one seems to be ahead."""
    return list(compare(picture, await watch.look())) if any(compare(picture, picture)) else []


def compare(picture: Picture, later: Picture) -> t.Iterator[Finding]:
    """The consumers of `picture` that are ahead of their stream in both samples."""
    ends = {one.label: one.last_seq for one in later.streams}
    for stream in (one for one in picture.streams if one.group.leader):
        end = max(stream.last_seq, ends.get(stream.label, 0))
        for consumer in (one for one in stream.consumers if one.group.leader):
            if (furthest := max(consumer.delivered, consumer.ack_floor)) > end:
                detail = (
                    f"The consumer is at sequence {furthest}, but its stream ends at {end}. It will skip new "
                    "messages up to its position."
                )
                remedy = "The stream was restored or rolled back. Reset or recreate the consumer."
                yield Finding("consumer_ahead_of_stream", CRITICAL, (consumer.label,), detail, remedy)
