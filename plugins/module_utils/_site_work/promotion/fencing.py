# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Puts fences around streams of the other site, reads them back, and lifts them again."""

from __future__ import annotations

import asyncio
import contextlib
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError, PermissionDeniedError, RequestTimeoutError
from ..._nats.model import Json, StreamInfo
from ..._restore.live.stop_publishers import wait_until_quiet
from ..._site.errors import SiteError
from ..._site.fence import fenced_config, takes_messages, unfenced_config

_ATTEMPTS = 3
_PAUSE = 0.5
# Seconds to wait for an answer that nobody can give.
_SILENT = 2.0


async def fence(js: JetStream, name: str) -> StreamInfo | None:
    """Take away what brings messages into a stream, read that back, and wait until the last ones have arrived.

    Returns the stream, or C(None) if it does not exist. Raises SiteError if it can still take messages.
    """
    why = ""
    for attempt in range(_ATTEMPTS):
        try:
            info = await js.find_stream(name)
            if info is None or not takes_messages(info.config):
                return info and await wait_until_quiet(js, name, fenced=True)
            await js.update_stream(fenced_config(info.config))
        except (ApiError, PermissionDeniedError, RequestTimeoutError) as exc:
            why = exc.message
            await asyncio.sleep(_PAUSE * attempt)
    raise SiteError(
        f"The stream {name} of the other site still takes messages{f': {why}' if why else '.'}"
        " Correct that, or stop all servers of that site. Then run again.",
        error="origin_not_fenced",
    )


async def taking_messages(js: JetStream, names: t.Iterable[str]) -> set[str]:
    """Those of the streams that can take messages now."""
    found = await asyncio.gather(*(js.find_stream(name) for name in names))
    return {info.name for info in found if info is not None and takes_messages(info.config)}


async def fence_all(js: JetStream, names: t.Iterable[str]) -> None:
    """L(fence) for these streams, all at once. Raises the first error when all have ended.

    The other fences stay: only the caller knows whether this site already takes the messages of their streams.
    """
    for ended in await asyncio.gather(*(fence(js, name) for name in sorted(set(names))), return_exceptions=True):
        if isinstance(ended, BaseException):
            raise ended


async def keep_fenced(js: JetStream, names: t.Iterable[str]) -> None:
    """Fence the origins of promoted mirrors again, if another run has lifted their fences meanwhile."""
    for name in sorted(await taking_messages(js, names)):
        await fence(js, name)


async def lift_all(js: JetStream, names: t.Iterable[str]) -> list[str]:
    """Give streams back what their fences took away. Returns the names of those that are still fenced."""
    failed = []
    for name in names:
        for attempt in range(_ATTEMPTS):
            with contextlib.suppress(NatsError):
                info = await js.find_stream(name)
                if info is not None and unfenced_config(info.config) != info.config:
                    await js.update_stream(unfenced_config(info.config))
                break
            await asyncio.sleep(_PAUSE * attempt)
        else:
            failed.append(name)
    return failed


async def free_subjects(js: JetStream, config: Json) -> None:
    """Take the subjects away from the stream of a dead cluster of the same super-cluster.

    Its servers do not answer, but the meta group carries the change out. When they return, the stream is fenced.
    """
    with contextlib.suppress(ApiError, RequestTimeoutError):
        await js.call(f"STREAM.UPDATE.{config['name']}", fenced_config(config), timeout=_SILENT)
