# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds out whether the other site lives: at each of its addresses, through the link, and over time."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import time
import typing as t

from .._base.progress import meter
from .._nats.api import JetStream
from .._nats.connect import connect
from .._nats.errors import (
    ConnectError,
    ConnectionLimitError,
    ConnectionLostError,
    NatsError,
    OptionsError,
    PermissionDeniedError,
)
from .._nats.model import StreamInfo
from .._nats.options import Options
from .errors import SiteError

# Seconds between two looks, and the longest time to wait for one answer.
_EVERY = 1.0
_PATIENCE = 3.0
# A mirror hears its living origin at least once a second.
_SLACK = 2.0


@dataclasses.dataclass(frozen=True)
class Way:
    """One way to reach the other site: one of its addresses, or `link`, the API through a server of this site."""

    options: Options
    link: bool = False

    def __str__(self) -> str:
        if self.link:
            return f"the link ({self.options.api_prefix or self.options.domain})"
        return self.options.safe_servers()[0]


def ways_to(origin: Options | None, here: Options, prefixes: t.Iterable[str]) -> list[Way]:
    """Every way to the other site. `prefixes`: those of its API, as the mirrors use them, such as `$JS.A.API`.

    In a super-cluster, both sites have one API. It says nothing about the other one. Raises OptionsError if no way is
    left.
    """
    ways = []
    if origin is not None:
        impatient = dataclasses.replace(
            origin,
            connect_timeout=min(origin.connect_timeout, _PATIENCE),
            request_timeout=min(origin.request_timeout, _PATIENCE),
        )
        ways = [Way(dataclasses.replace(impatient, servers=(one,))) for one in origin.servers]
    link = dataclasses.replace(here, domain=None, request_timeout=min(here.request_timeout, _PATIENCE))
    ways += [Way(dataclasses.replace(link, api_prefix=one), True) for one in sorted({*prefixes} - {"", "$JS.API"})]
    if not ways:
        raise OptionsError("No address is known for the other site. Specify its servers in origin.")
    return ways


async def _try(way: Way) -> JetStream | None:
    """The API of the other site; `None` if nothing answers there.

    Raises SiteError if something lives there that cannot be asked. Its streams can still take messages.
    """
    try:
        connection = await connect(way.options, waits=way.link)
    except (ConnectError, ConnectionLostError) as exc:
        if way.link:
            raise
        if isinstance(exc, ConnectionLimitError):
            raise _lives(way, exc) from exc
        return None
    except NatsError as exc:
        raise _lives(way, exc) from exc
    js = JetStream(connection)
    try:
        await js.start()
    except BaseException as exc:
        await connection.close()
        if not isinstance(exc, NatsError):
            raise
        if isinstance(exc, PermissionDeniedError) and way.link:
            raise
        if way.link or isinstance(exc, ConnectionLostError):
            return None
        raise _lives(way, exc) from exc
    return js


def _lives(way: Way, exc: NatsError) -> SiteError:
    return SiteError(
        f"The other site is reachable through {way}, but cannot be fenced: {exc} Correct the origin option or stop "
        "all servers of that site, then run this again.",
        error="origin_not_fenced",
    )


class OtherSite:
    """The other site during one run. Use as an async context manager.

    `js`: its API as soon as it has answered, else `None`.
    """

    def __init__(self, ways: t.Sequence[Way]) -> None:
        self._ways = ways
        self._watch: asyncio.Task[None] | None = None
        self.js: JetStream | None = None

    async def __aenter__(self) -> OtherSite:
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        await self.stop_looking()
        if self.js is not None:
            await self.js.connection.close()

    async def look(self) -> JetStream | None:
        """Try every way at once; returns the API if one answers. Raises SiteError if the site lives unreachable."""
        if self.js is not None and self.js.connection.lost is None:
            return self.js
        if self.js is not None:
            await self.js.connection.close()
        self.js = None
        found = await asyncio.gather(*map(_try, self._ways), return_exceptions=True)
        failures = [one for one in found if isinstance(one, BaseException)]
        for one in found:
            if isinstance(one, JetStream):
                if self.js is None:
                    self.js = one
                else:
                    await one.connection.close()
        # If this user may not ask through the link, the addresses say enough.
        asked = any(one is None and not way.link for one, way in zip(found, self._ways))
        failures = [one for one in failures if not (asked and isinstance(one, PermissionDeniedError))]
        if self.js is None and failures:
            raise failures[0]
        return self.js

    async def silent_for(self, seconds: float, here: JetStream, mirrors: t.Sequence[str]) -> bool:
        """Whether no way answered for so long, and no mirror heard its origin. Stops at the first answer.

        Raises SiteError if no way answers although the mirrors still hear their origins.
        """
        began = time.monotonic()
        with meter.waiting("Checking whether the other site responds"):
            while await self.look() is None:
                elapsed = time.monotonic() - began
                if elapsed >= seconds:
                    heard = await _last_heard(here, mirrors)
                    if heard is None or heard[1] + _SLACK >= seconds:
                        return True
                    if elapsed > 2 * seconds + _SLACK:
                        raise _heard(*heard)
                await asyncio.sleep(min(_EVERY, max(seconds - elapsed, 0.1)))
        return False

    def keep_looking(self) -> None:
        """Look again and again in the background, since the site can return at any moment. `js` shows it."""
        self._watch = asyncio.ensure_future(self._look_on())

    async def stop_looking(self) -> None:
        """End `keep_looking`."""
        if self._watch is not None:
            self._watch.cancel()
            await asyncio.wait({self._watch})
            self._watch = None

    async def _look_on(self) -> None:
        while self.js is None:
            await asyncio.sleep(_EVERY)
            with contextlib.suppress(NatsError):
                await self.look()


async def _last_heard(here: JetStream, mirrors: t.Sequence[str]) -> tuple[str, float] | None:
    """The mirror that heard its origin last, and how many seconds ago that was."""
    found = await asyncio.gather(*(here.find_stream(name) for name in mirrors))
    known = [(info.name, silence_of(info)) for info in found if info is not None]
    return min(((name, silent) for name, silent in known if silent is not None), key=lambda one: one[1], default=None)


def _heard(mirror: str, silent: float) -> SiteError:
    return SiteError(
        f"Mirror {mirror} had contact with its origin {silent:.0f} s ago. The other site is still running and must be "
        "fenced, but none of its addresses responds. Specify reachable addresses in origin or stop all servers of "
        "that site, then run this again.",
        error="origin_not_fenced",
    )


def silence_of(info: StreamInfo) -> float | None:
    """Seconds since a mirror heard its origin; `None` if the server does not know."""
    active = int((info.mirror or {}).get("active") or 0) if info.mirror else -1
    return active / 1e9 if active >= 0 else None
