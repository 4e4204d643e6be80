# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the modules share that make streams of the other site mirrors of this one."""

from __future__ import annotations

import contextlib
import dataclasses
import typing as t

from ..._nats.errors import OptionsError
from ..._nats.options import Options
from ..._nats.session import Session
from ..._nats.subscriptions import TO_CHANGE_STREAMS
from ..._restore.safety_root import SafetyRoot
from ..._sites.members import Member, SiteBucket, find_members
from ..._sites.mirrors.config import Link
from ..._sites.promotion.candidates import require_other_site
from ..._sites.promotion.demote import Demotion
from ..argspec import PROGRESS
from ..module import Context
from .restore import RESTORE
from .safety import SAFETY
from .site import origin_connection

#: Options about the new mirrors; documented in the fragment `site.demotion`.
DEMOTION: dict[str, t.Any] = {
    "copy_over_link": {"type": "bool", "default": False},
    "safety_path": RESTORE["safety_path"],
    "this_api_prefix": {"type": "str"},
    "this_deliver_prefix": {"type": "str"},
    **SAFETY,
    **PROGRESS,
}


@dataclasses.dataclass(frozen=True)
class Both:
    """Connections to both sites, and the chosen streams."""

    here: Session
    there: Session
    bucket: SiteBucket
    members: list[Member]
    demotion: Demotion
    warnings: tuple[str, ...]


@contextlib.asynccontextmanager
async def both_sites(context: Context, root: SafetyRoot) -> t.AsyncIterator[Both]:
    """Connect to both sites. Raises OptionsError, SiteError, and the errors of connections."""
    params = context.params
    async with Session(context.connection) as here:
        bucket = SiteBucket(here.js, params["bucket"])
        members, selector = await find_members(here.js, bucket, params["streams"], params["exclude"])
        async with Session(_other(context, members)) as there:
            require_other_site(here.js, there.js, members)
            for site in (here, there):
                await site.js.connection.subscriptions.require(TO_CHANGE_STREAMS)
            link = _link_back(params, here.js.domain)
            demotion = Demotion(here.js, there, link, root, params["bucket"], copy=params["copy_over_link"])
            yield Both(here, there, bucket, members, demotion, selector.warnings("mirror"))


def _other(context: Context, members: t.Iterable[Member]) -> Options:
    """How to reach the other site: as the user says, else over the link."""
    direct = origin_connection(context.params)
    if direct is not None:
        return direct
    domains = {one.origin.domain for one in members if one.origin is not None and one.origin.domain}
    if len(domains) != 1:
        raise OptionsError("Cannot determine how to reach the other site. Specify its server URLs in origin.")
    return dataclasses.replace(context.connection, domain=domains.pop(), api_prefix=None)


def _link_back(params: t.Mapping[str, t.Any], domain: str) -> Link:
    """How the new mirrors reach this site."""
    prefix = (params["this_api_prefix"] or "").rstrip(".")
    deliver = (params["this_deliver_prefix"] or "").rstrip(".")
    return Link("" if prefix else domain, prefix, deliver)
