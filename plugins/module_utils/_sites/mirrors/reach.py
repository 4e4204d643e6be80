# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reaches the origin in both ways: directly, and over the link that its mirrors use."""

from __future__ import annotations

import asyncio
import dataclasses
import re
import typing as t

from ..._nats.api import JetStream
from ..._nats.connect import connect
from ..._nats.errors import (
    ApiError,
    ConnectError,
    ConnectionLostError,
    JetStreamUnavailableError,
    NatsError,
    PermissionDeniedError,
    RequestTimeoutError,
    SystemAccountError,
)
from ..._nats.options import Options
from ..errors import SiteError

# A living origin answers at once. A link with a delay of seconds is of no use for a mirror.
_PATIENCE = 5.0
_SILENT = (ApiError, ConnectionLostError, JetStreamUnavailableError, RequestTimeoutError)


@dataclasses.dataclass(frozen=True)
class Answer:
    """The API of the origin over one way, or why it does not answer there."""

    js: JetStream | None = None
    failure: NatsError | None = None

    @property
    def why(self) -> str:
        """The failure as a part of a sentence, without its remedies."""
        return self.failure.message.partition(". ")[0].rstrip(".") if self.failure else ""


class Reach:
    """The ways to an origin. Use as an async context manager.

    `here`: the standby site. `api`: the prefix of the origin's API as the mirrors use it. `direct`, `over_link`:
    what came back on each way.
    """

    def __init__(self, here: JetStream, origin: Options | None, api: str) -> None:
        self._here = here
        self._origin = origin
        self.api = api
        self.direct = Answer()
        self.over_link = Answer()

    async def __aenter__(self) -> Reach:
        try:
            self.direct, self.over_link = await asyncio.gather(self._ask_directly(), self._ask_over_link())
            self._check_domains()
        except BaseException:
            await self.close()
            raise
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Close the direct connection."""
        if self.direct.js is not None:
            await self.direct.js.connection.close()

    @property
    def interrupted(self) -> str:
        """Why the API does not answer over the link; empty if it does, or if this user may not ask."""
        return "" if isinstance(self.over_link.failure, PermissionDeniedError) else self.over_link.why

    @property
    def js(self) -> JetStream | None:
        """The API of the origin; `None` if it is silent on both ways."""
        return self.direct.js or self.over_link.js

    def require(self) -> JetStream:
        """Return the API of the origin. Raises SiteError if it is silent."""
        if self.js is None:
            raise SiteError(self.silence(), error="origin_silent")
        return self.js

    def silence(self) -> str:
        """A sentence for people: the origin does not answer, and why."""
        ways = [f"over the link: {self.over_link.why}"]
        if self._origin is not None:
            ways.insert(0, f"directly: {self.direct.why}")
        return f"The origin does not respond ({'; '.join(ways)}). Check its servers, the link and the origin options."

    async def _ask_directly(self) -> Answer:
        if self._origin is None:
            return Answer()
        try:
            connection = await connect(self._origin)
        except (ConnectError, ConnectionLostError) as exc:
            return Answer(failure=exc)
        js = JetStream(connection)
        try:
            await js.start()
            await js.survey()
        except BaseException as exc:
            await connection.close()
            # A site that refuses this user is not silent.
            if isinstance(exc, _SILENT) and not isinstance(exc, SystemAccountError):
                return Answer(failure=exc)
            raise
        return Answer(js)

    async def _ask_over_link(self) -> Answer:
        js = self._here.at(self.api)
        timeout = min(_PATIENCE, self._here.connection.options.request_timeout)
        try:
            info = await js.call("INFO", timeout=timeout, what="the origin")
        except JetStreamUnavailableError:
            return Answer(failure=NatsError(f"no responders at {self.api}"))
        except NatsError as exc:
            return Answer(failure=exc)
        await js.survey(info)
        return Answer(js)

    def _check_domains(self) -> None:
        """Raise SiteError if an answer came from this site, or from another one than the mirrors use."""
        named = re.fullmatch(r"\$JS\.([^.]+)\.API", self.api)
        here = self._here.domain
        if not named:
            return  # in a super-cluster, and between accounts of one site, both have the same domain
        if named[1] == here:
            raise _wrong(f"The origin domain {here} is this site's own domain. Correct origin_domain")
        direct = self.direct.js.domain if self.direct.js else ""
        if direct and direct == here:
            raise _wrong(f"The origin option points to this site (domain {here}). Specify the other site's servers")
        if direct and direct != named[1]:
            text = f"The origin option points to domain {direct}, but the mirrors replicate from domain {named[1]}"
            raise _wrong(f"{text}. Correct origin or origin_domain")


def _wrong(text: str) -> SiteError:
    return SiteError(f"{text}. Nothing was changed.", error="wrong_domain")


async def unreachable(reach: Reach, here: JetStream, streams: t.Sequence[str]) -> str:
    """Return why mirrors on this site cannot copy these streams over the link; empty if they can.

    A mirror makes a consumer at its origin. An empty request for one is always refused, and changes nothing. So any
    answer shows that the way is open.
    """
    js = here.at(reach.api)
    timeout = min(_PATIENCE, here.connection.options.request_timeout)

    async def ask(stream: str) -> NatsError | None:
        try:
            await js.call(f"CONSUMER.CREATE.{stream}", {}, timeout=timeout, what="the origin")
        except (ApiError, PermissionDeniedError):
            return None  # this user may not ask. The mirror itself needs no user.
        except NatsError as exc:
            return exc
        return None

    failures = [one for one in await asyncio.gather(*map(ask, streams)) if one is not None]
    if not failures:
        return ""
    return (
        f"Mirrors cannot replicate: consumer requests from the standby site to {reach.api} get no response. Check "
        "that the leafnode or gateway is connected, and that origin_domain or origin_api_prefix is correct. Also "
        "check that the link permits the origin account's JetStream API. Nothing was changed."
    )
