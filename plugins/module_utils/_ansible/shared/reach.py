# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How the modules that look at mirrors reach the origins."""

from __future__ import annotations

import contextlib
import typing as t

from ..._nats.api import JetStream
from ..._nats.options import Options
from ..._sites.members import Member
from ..._sites.mirrors.reach import Reach


@contextlib.asynccontextmanager
async def open_reaches(
    here: JetStream, origin: Options | None, members: t.Iterable[Member]
) -> t.AsyncIterator[dict[str, Reach]]:
    """The ways to the origins, by the prefixes of their API as the mirrors use them."""
    async with contextlib.AsyncExitStack() as stack:
        yield {
            api: await stack.enter_async_context(Reach(here, origin, api or "$JS.API"))
            for api in sorted({one.api for one in members})
        }
