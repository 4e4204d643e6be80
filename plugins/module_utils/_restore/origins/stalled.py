# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes a mirror or a sourcing stream copy again that has stalled while it got its replicas."""

from __future__ import annotations

import contextlib
import time

from ..._base.progress import meter
from ..._base.times import SECOND
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError, RequestTimeoutError
from ..._nats.model import ELECTION_ROUND, SILENT_ORIGIN, StreamInfo, replicas_of
from .sources import entries

_ELECTION, _PAUSE = 2 * ELECTION_ROUND, 0.2


async def resume_copying(js: JetStream, info: StreamInfo) -> str:
    """Give a stalled copy another leader. Call it when all replicas are current.

    Returns what is still wrong, and its remedy; empty if nothing is.
    """
    if not (js.line.copies_stall and replicas_of(info.config) > 1 and entries(info.config)):
        return ""
    with meter.waiting(f"Waiting for the origin streams of {info.name}"):
        silent = await _silence(js, info.name)
        if silent is not None and silent > SILENT_ORIGIN:
            with contextlib.suppress(ApiError, PermissionDeniedError, RequestTimeoutError):
                await js.call(f"STREAM.LEADER.STEPDOWN.{info.name}", what=f"leader step-down of {info.name}")
                silent = await _silence(js, info.name)
    if silent is None:
        return (
            f"cannot confirm that it is copying messages, because it has had no leader for {_ELECTION:g} s. Check "
            f"that its servers are running, then run: nats stream info {info.name}."
        )
    if silent <= SILENT_ORIGIN:
        return ""
    return (
        f"mirroring or sourcing has stalled, a known problem when nats-server {js.line} adds replicas. Step down "
        f"the stream leader: nats stream cluster step-down {info.name}."
    )


async def _silence(js: JetStream, name: str) -> float | None:
    """The longest silence of its origins, in seconds; `None` if the stream has no leader.

    An origin that it has never heard is still being asked, and does not count.
    """
    began = time.monotonic()

    async def look() -> float | None:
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
        return seconds is not None and (seconds < waited or waited > SILENT_ORIGIN)

    return await until(look, decided, _ELECTION, pause=_PAUSE)
