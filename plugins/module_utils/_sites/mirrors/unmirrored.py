# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the streams of the other site that have no mirror, and remembers which ones a setup has left out."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import typing as t

from ..._base import shapes as s
from ..._base.shapes import parse_json, stamped
from ..._base.text import count
from ..._cluster.findings.finding import INFO, WARNING, Finding
from ..._nats.api import JetStream
from ..._nats.errors import or_none
from ..._nats.kv import StaleError, deleted
from ..._nats.model import StreamInfo
from ..._repository.formats import require_known
from ..._repository.selection import selected
from ..._snapshot.states import time_ns
from ..members import Member, SiteBucket
from ..records import MOST_ENTRY, key_of
from .config import mirrors_site

_SHAPE = s.record({"streams": s.listed(s.text), "exclude": s.listed(s.text), "newest": s.moment_or_nothing})


async def _read(bucket: SiteBucket, api: str) -> tuple[Choice | None, int]:
    """The choice for the site at `api`, and its revision. Without a usable one, more streams are named."""
    key = key_of("setup", api)
    message = await or_none(bucket.newest(key), "stream_not_found")
    if message is None or deleted(message):
        return None, message.sequence if message else 0
    try:
        body = parse_json(message.data, MOST_ENTRY)
        require_known(body, f"Entry {key!r} in the site state bucket")
        s.check(body, _SHAPE)
    except ValueError:
        return None, message.sequence
    return Choice(body["streams"], body["exclude"], body["newest"]), message.sequence


async def remember_choice(bucket: SiteBucket, api: str, choice: Choice) -> None:
    """Write down what a setup has chosen of the site at `api`. Of two runs at the same time, one wins."""
    known, revision = await _read(bucket, api)
    if known != choice:
        with contextlib.suppress(StaleError):
            await bucket.put(key_of("setup", api), json.dumps(stamped(dataclasses.asdict(choice))).encode(), revision)


def newest_of(streams: t.Iterable[StreamInfo]) -> str:
    """When the newest of these streams was created; empty without one."""
    return max((one.created for one in streams), key=time_ns, default="")


async def unmirrored(
    there: JetStream, bucket: SiteBucket, api: str, members: t.Sequence[Member], wanted: t.Callable[[str], bool]
) -> dict[str, bool]:
    """The `wanted` streams of the other site that have no mirror, and whether each one was left out on purpose.

    `api`: the prefix of its API, as mirrors use it. Raises NatsError.
    """
    here, listing = bucket.js, await there.streams()
    found = dict.fromkeys(sorted(listing.silent), "")
    found.update({one.name: one.created for one in listing.items if _needs_mirror(one, here, local=api == "$JS.API")})
    known = {name for one in members for name in (one.origin_name, *([one.name] if api == "$JS.API" else []))}
    found = {name: created for name, created in found.items() if wanted(name) and name not in known}
    choice = (await _read(bucket, api))[0] if found else None
    # A switch makes mirrors without a setup, and release 1.0.0 wrote no choice down.
    choice = choice or Choice((), (), newest_of(one.info for one in members if one.info))
    return {name: choice.left_out(name, created) for name, created in found.items()}


def _needs_mirror(stream: StreamInfo, here: JetStream, *, local: bool) -> bool:
    if not local:
        return not mirrors_site(stream.config, f"$JS.{here.domain}.API")
    # In a super-cluster, one account has the streams and the mirrors of both sites.
    own = str(here.connection.info.get("cluster") or "")
    return not stream.config.get("mirror") and (stream.cluster or {}).get("name") != own


# ------------------------------------------------------------
# Which streams of the other site have no mirror, and whether that is on purpose. Pure functions.


@dataclasses.dataclass(frozen=True)
class Choice:
    """The globs of the last setup. `newest`: when the newest stream that it saw was created, RFC 3339."""

    streams: t.Sequence[str]
    exclude: t.Sequence[str]
    newest: str

    def left_out(self, name: str, created: str) -> bool:
        """Whether the setup excludes a stream, or saw it and chose others. A stream that it refused is not left out."""
        if selected(name, self.exclude, ()):
            return True
        return 0 < time_ns(created) <= time_ns(self.newest) and not selected(name, self.streams, ())


def unmirrored_findings(streams: t.Mapping[str, bool]) -> list[Finding]:
    """The findings about streams without a mirror. `streams`: whether each one was left out on purpose."""
    missed, left = (tuple(sorted(name for name, one in streams.items() if one is wanted)) for wanted in (False, True))
    found = []
    if missed:
        detail = f"If the other site is lost, {count(len(missed), 'stream')} without a mirror would be lost too."
        remedy = "Run jetstream_site_mirror. If a stream needs no mirror, add it to exclude."
        found.append(Finding("stream_not_mirrored", WARNING, missed, detail, remedy))
    if left:
        detail = f"The mirror setup excludes {count(len(left), 'stream')}."
        found.append(Finding("stream_left_out", INFO, left, detail, "No action is needed if this is intended."))
    return found
