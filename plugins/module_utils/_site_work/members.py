# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the mirrors of this site and the streams that were mirrors, with what the bucket knows about each."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from .._nats.api import JetStream
from .._nats.errors import OptionsError, RequestTimeoutError
from .._nats.model import Json, StreamInfo
from .._repository.selection import selected
from .._restore.live.restore_marker import marker_of
from .._site.errors import SiteError
from .._site.fence import is_fenced
from .._site.records import Origin, Promotion, StreamRecord
from .bucket import SiteBucket


@dataclasses.dataclass(frozen=True)
class Member:
    """A mirror, or a stream that was one. C(info): as it is now, C(None) if it does not exist.

    C(record): the last look at its origin. C(promotion) and C(revision): how far its promotion is.
    """

    name: str
    info: StreamInfo | None
    record: StreamRecord | None
    promotion: Promotion | None
    revision: int

    @property
    def mirror(self) -> Json:
        """The field C(mirror) of its configuration; empty for other streams."""
        return (self.info.config.get("mirror") or {}) if self.info else {}

    @property
    def promoted(self) -> bool:
        """Whether it takes messages of its own. An entry about an earlier promotion does not count."""
        return self.promotion is not None and self.info is not None and not self.mirror and not self.half_restored

    @property
    def handed_back(self) -> bool:
        """Whether it was promoted, and a switch back to the other site has begun: it is fenced, gone, or a mirror.

        The end of that switch removes the entry about the promotion.
        """
        if self.promotion is None or self.promotion.state != "promoted":
            return False
        return self.info is None or bool(self.mirror) or is_fenced(self.info.config)

    @property
    def half_restored(self) -> bool:
        """Whether a run was killed while it promoted the mirror by a restore."""
        begun = self.promotion is not None and self.promotion.state == "promoting" and not self.mirror
        return begun and (self.info is None or bool(marker_of(self.info)))

    @property
    def origin(self) -> Origin | None:
        """The newest that is known about its origin."""
        if self.promoted and self.promotion:
            return self.promotion.origin
        return self.record.origin if self.record else None

    @property
    def origin_name(self) -> str:
        """The name of its origin on the other site."""
        return str(self.mirror.get("name") or (self.origin.name if self.origin else self.name))

    @property
    def api(self) -> str:
        """The prefix of the API of its origin, as this site reaches it; empty if it is unknown."""
        if self.mirror:
            return str((self.mirror.get("external") or {}).get("api") or "$JS.API").rstrip(".")
        return f"$JS.{self.origin.domain}.API" if self.origin and self.origin.domain else ""


def domain_apart(js: JetStream, members: t.Iterable[Member]) -> str:
    """The JetStream domain of this site; empty if the other site has the same API."""
    return js.domain if any(one.mirror.get("external") for one in members) else ""


def _is_here(js: JetStream, member: Member) -> bool:
    """Whether the stream is on this site. In a super-cluster, an account has the streams of both sites."""
    origin, own = member.origin, str(js.connection.info.get("cluster") or "")
    if not own or member.mirror.get("external") or (not member.mirror and (not origin or origin.domain != js.domain)):
        return True
    its = str(((member.info.cluster if member.info else None) or {}).get("name") or "")
    # A stream of a dead cluster does not say where it is. But its origin is on this site.
    return its == own if its else origin is None or origin.site != own


async def streams_of(js: JetStream, wanted: t.Callable[[str], bool]) -> dict[str, StreamInfo]:
    """All streams of an account by their names, also the wanted ones that are electing a leader just now."""
    listing = await js.streams()
    late = [name for name in listing.missing if wanted(name)]
    found = await asyncio.gather(*(_late(js, name) for name in late))
    return {**{info.name: info for info in listing.items}, **dict(zip(late, found))}


async def _late(js: JetStream, name: str) -> StreamInfo:
    """A stream that the list lacks, because it was electing a leader. Raises SiteError if nothing answers for it."""
    try:
        return await js.stream_info(name)
    except RequestTimeoutError as exc:
        raise SiteError(
            f"stream {name}: none of its servers answers. Start them again, or add the stream to exclude.",
            error="stream_unreachable",
        ) from exc


async def find_members(
    js: JetStream, bucket: SiteBucket, streams: t.Sequence[str], exclude: t.Sequence[str]
) -> list[Member]:
    """The chosen members, sorted by name. C(streams), C(exclude): names or globs of their origins.

    Raises OptionsError if a named stream is not among them, or if there is none at all.
    """
    records, promotions = await asyncio.gather(bucket.stream_records(), bucket.promotions())
    own = str(js.connection.info.get("cluster") or "")

    def needed(name: str) -> bool:
        """In a super-cluster, the list also has the streams of the other site, which may be dead."""
        origin = records[name].origin if name in records else None
        return origin is not None and origin.site != own and selected(origin.name, streams, exclude)

    infos = await streams_of(js, needed)
    external = {name for name, info in infos.items() if (info.config.get("mirror") or {}).get("external")}
    names = sorted(external | (records.keys() & infos.keys()) | promotions.keys())
    revisions = dict(zip(names, await asyncio.gather(*(bucket.promotion(name) for name in names))))
    every = [Member(name, infos.get(name), records.get(name), *revisions[name]) for name in names]
    members = [one for one in every if _is_here(js, one)]
    known = {one.origin_name for one in members}
    for wanted in streams:
        if not any(character in wanted for character in "*?[") and wanted not in known:
            raise OptionsError(
                f"This site has no mirror of a stream {wanted}. It has mirrors of"
                f" {', '.join(sorted(known)[:20]) or 'none'}. Correct streams.",
                error="stream_not_found",
            )
    found = [one for one in members if selected(one.origin_name, streams, exclude)]
    if not found:
        raise OptionsError(
            "This site has no such mirror. Check that servers names the standby site, and correct streams and exclude.",
            error="stream_not_found",
        )
    return found
