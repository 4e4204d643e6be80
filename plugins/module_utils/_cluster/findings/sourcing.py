# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Mirrors and sourcing streams that receive nothing from an origin. The servers report such a stream as healthy.

A new leader connects to its origins after a short delay. If its Raft group is replaced at that time, as happens when a
rescue leaves one server, it gives up and never tries again. Only the next leader does.
"""

from __future__ import annotations

import shlex
import typing as t

from ..._base.text import listing
from ..picture.model import Picture, Stream
from ..watch import Watch
from .finding import WARNING, Finding

# A healthy stream needs up to 20 seconds to follow a new leader of its origin.
_SAMPLES, _PAUSE = 5, 5.0


def stalled(picture: Picture) -> set[tuple[str, str]]:
    """The labels of streams, each with an origin that is silent although it has a leader in the same account."""
    available = {(one.account, one.name) for one in picture.streams if one.group.leader}
    return {
        (stream.label, origin.name)
        for stream in picture.streams
        for origin in stream.silent_origins
        if not origin.api and not origin.error and (stream.account, origin.name) in available
    }


async def findings(watch: Watch, picture: Picture, interval: float) -> list[Finding]:
    """The findings about silent origins. Without an `interval` no stall can be confirmed, and there are none."""
    if not interval:
        return []
    confirmed = stalled(picture)
    for _sample in range(_SAMPLES):
        if not confirmed:
            break
        await watch.sleep(min(interval, _PAUSE))
        picture = await watch.look()
        confirmed &= stalled(picture)
    return [finding for stream in picture.streams for finding in _of_stream(stream, confirmed)]


def _of_stream(stream: Stream, confirmed: t.Container[tuple[str, str]]) -> t.Iterator[Finding]:
    if names := sorted({one.name for one in stream.silent_origins if (stream.label, one.name) in confirmed}):
        detail = (
            f"The stream receives no messages or heartbeats from {listing(names)}, although the origin is available."
        )
        yield Finding("stream_sourcing_stalled", WARNING, (stream.label,), detail, _new_leader(stream))
    reasons = {
        f"{one.name} ({one.error or f'no response through {one.api}'})"
        for one in stream.silent_origins
        if one.error or one.api
    }
    if reasons:
        detail = f"The stream receives nothing from {listing(sorted(reasons))}."
        remedy = f"Check the origin and the link to it. If both work, the stream has stalled. {_new_leader(stream)}"
        yield Finding("stream_origin_unreachable", WARNING, (stream.label,), detail, remedy)


def _new_leader(stream: Stream) -> str:
    """The remedy for a stall. A step-down does nothing while the stream has a single replica."""
    step_down = f"nats stream cluster step-down {shlex.quote(stream.name)}"
    if len(stream.copies) > 1:
        return f"Elect a new leader: {step_down}."
    if stream.group.wanted > 1:
        return f"Add servers until the stream is fully replicated, then elect a new leader: {step_down}."
    return "Restart the stream's server. In a cluster, do so only while the other servers have quorum."
