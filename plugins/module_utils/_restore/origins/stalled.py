# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes a mirror or a sourcing stream copy again that has stalled while it got its replicas."""

from __future__ import annotations

import time

from ..._base.progress import meter
from ..._base.times import SECOND
from ..._base.waiting import until
from ..._nats.account_limits import replicas_of
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError, RequestTimeoutError
from ..._nats.model import StreamInfo
from .sources import entries

# Origins send a heartbeat each second.
_STALLED = 3.0
_ELECTION, _PAUSE = 15.0, 0.2


async def resume_copying(js: JetStream, info: StreamInfo) -> str:
    """Give a stalled copy another leader. Call it when all replicas are current.

    Returns what is still wrong, and its remedy; empty if nothing is.
    """
    if not (js.line.copies_stall and replicas_of(info.config) > 1 and entries(info.config)):
        return ""
    with meter.waiting(f"Waiting for the origins of {info.name}"):
        if not await _stalls(js, info.name):
            return ""
        try:
            await js.call(f"STREAM.LEADER.STEPDOWN.{info.name}", what=f"step-down of the leader of {info.name}")
            if not await _stalls(js, info.name):
                return ""
        except (ApiError, PermissionDeniedError, RequestTimeoutError):
            pass
    return (
        f"it has stopped copying, as servers of {js.line} do when a copy gets its replicas. Let its leader step down:"
        f" nats stream cluster step-down {info.name}."
    )


async def _stalls(js: JetStream, name: str) -> bool:
    """Whether an origin that it has heard stays silent. One that it has never heard is still being asked."""
    began = time.monotonic()

    async def silence() -> float | None:
        try:
            now = await js.stream_info(name)
        except (ApiError, RequestTimeoutError):  # its group elects a leader
            return None
        if not (now.cluster or {}).get("leader"):
            return None
        heard = [one for one in (*now.sources, now.mirror) if one and not one.get("error")]
        return max((int(one.get("active") or 0) / SECOND for one in heard), default=0.0)

    def decided(seconds: float | None) -> bool:
        waited = time.monotonic() - began
        return seconds is not None and (seconds < waited or waited > _STALLED)

    last = await until(silence, decided, _ELECTION, pause=_PAUSE)
    return last is not None and last > _STALLED
