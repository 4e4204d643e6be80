# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Waits until changed replicas exist and have their data. A server answers the update long before that."""

from __future__ import annotations

import contextlib
import time
import typing as t

from ..._base.progress import meter
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError, RequestTimeoutError
from ..._nats.model import StreamInfo
from ..._nats.replicas import SECOND_REQUEST, why_not_replicated
from ..._restore.origins.stalled import resume_copying
from .model import ApplyError

#: The fields whose change moves data between servers.
MOVING = frozenset(("num_replicas", "placement"))
_PAUSE = 0.25


async def wait_for_stream(js: JetStream, stream: StreamInfo, timeout: float, *, copies: bool = True) -> None:
    """Wait for a stream and its durable consumers. `copies`: new replicas have to get messages. Raises ApplyError."""
    replicas = int(stream.config.get("num_replicas") or 1)
    unsure = copies and replicas > 1 and stream.state.messages and not js.line.shows_new_replicas
    sure_at = time.monotonic() + (SECOND_REQUEST if unsure else 0)

    async def missing() -> str:
        now = await js.stream_info(stream.name)
        found = why_not_replicated(now)
        if not found and time.monotonic() < sure_at:
            return "its new replicas may not have started to catch up"
        return found or await _of_consumers(js, now)

    await _wait(f"stream {stream.name}", missing, timeout)
    if copies and (left := await resume_copying(js, stream)):
        raise ApplyError(f"stream {stream.name} was updated, but {left}", error="not_whole", changed=True)


async def wait_for_consumer(js: JetStream, stream: StreamInfo, name: str, timeout: float) -> None:
    """Wait for one consumer. Raises ApplyError."""

    async def missing() -> str:
        consumer = await js.consumer_info(stream.name, name)
        return why_not_replicated(await js.stream_info(stream.name), consumer)

    await _wait(f"consumer {stream.name} > {name}", missing, timeout)


async def _of_consumers(js: JetStream, stream: StreamInfo) -> str:
    if stream.state.consumer_count:
        with contextlib.suppress(PermissionDeniedError):
            found = await js.consumers(stream.name)
            if found.silent:
                return f"consumer {min(found.silent)} does not respond"
            for one in found.items:
                if one.durable and not one.config.get("sourcing") and (why := why_not_replicated(stream, one)):
                    return f"consumer {one.name} is not ready ({why})"
    return ""


async def _wait(what: str, missing: t.Callable[[], t.Awaitable[str]], timeout: float) -> None:
    async def look() -> str:
        try:
            found = await missing()
        except (ApiError, RequestTimeoutError) as exc:  # its group elects a leader
            found = f"it does not respond ({exc})"
        meter.wait(f"Waiting for {what}: {found}" if found else "")
        return found

    if left := await until(look, lambda found: not found, timeout, pause=_PAUSE):
        raise ApplyError(
            f"{what} was updated, but is not fully replicated after {timeout:g} s: {left}. Replication continues in "
            "the background. Check that all servers are running and have free space. Run this again to keep waiting, "
            "or raise wait_timeout.",
            error="not_whole",
            changed=True,
        )
