# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the mirrors of this site and the streams that were mirrors, with what the bucket knows about each."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from .._base.times import ZERO, now, parse_ns
from .._nats.api import JetStream
from .._nats.errors import NatsError, OptionsError, RequestTimeoutError, or_none
from .._nats.fence import is_fenced, unfenced_config, unfenced_consumer
from .._nats.kv import Bucket, deleted
from .._nats.listing import subject_pages
from .._nats.model import ConsumerInfo, Json, StreamInfo
from .._nats.release_lines import Line
from .._repository.checks.compare import keeps_position
from .._repository.selection import Selector
from .._restore.live.marker import marker_of
from .errors import SiteError
from .records import (
    BUCKET,
    CarriedConsumer,
    Kind,
    Origin,
    Promotion,
    Record,
    StreamRecord,
    key_of,
    parse,
    stream_of,
    to_bytes,
)

# For accounts that require a limit. The records of some thousand streams fit.
_SIZE = 64 * 1024 * 1024
# Requests that are under way at the same time.
_AT_ONCE = 64


@dataclasses.dataclass(frozen=True)
class Member:
    """A mirror, or a stream that was one. `info`: as it is now, `None` if it does not exist.

    `record`: the last look at its origin. `promotion` and `revision`: how far its promotion is.
    """

    name: str
    info: StreamInfo | None
    record: StreamRecord | None
    promotion: Promotion | None
    revision: int

    @property
    def mirror(self) -> Json:
        """The field `mirror` of its configuration; empty for other streams."""
        return (self.info.config.get("mirror") or {}) if self.info else {}

    @property
    def promoted(self) -> bool:
        """Whether it takes messages of its own. An entry about an earlier promotion does not count."""
        return self._past_fencing and self.info is not None and not self.mirror and not self.half_restored

    @property
    def promoted_by_client(self) -> bool:
        """Whether an application's STREAM.UPDATE has ended the mirror, as it can from nats-server 2.12 on."""
        if self.info is None or self.record is None or self.mirror or self._past_fencing:
            return False
        return parse_ns(self.info.created) <= parse_ns(self.record.seen)

    @property
    def _past_fencing(self) -> bool:
        return self.promotion is not None and self.promotion.state != "fencing"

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


def _declared_here(member: Member) -> bool:
    """Whether an application has replaced the mirror of its own mirror by one of a stream on this site."""
    local = member.mirror and not member.mirror.get("external")
    return bool(local and member.record and member.record.origin.name != member.origin_name)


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
            f"stream {name}: none of its servers responds. Restart them, or add the stream to exclude.",
            error="stream_unreachable",
        ) from exc


async def find_members(
    js: JetStream, bucket: SiteBucket, streams: t.Sequence[str], exclude: t.Sequence[str]
) -> tuple[list[Member], Selector]:
    """The chosen members, sorted by name, and what has chosen them. `streams` and `exclude` name their origins.

    Raises OptionsError if a named stream is not among them, or if there is none at all.
    """
    records, promotions = await asyncio.gather(bucket.stream_records(), bucket.promotions())
    own = str(js.connection.info.get("cluster") or "")

    recorded = Selector((one.origin.name for one in records.values() if one.origin), streams, exclude)

    def needed(name: str) -> bool:
        """In a super-cluster, the list also has the streams of the other site, which may be dead."""
        origin = records[name].origin if name in records else None
        return origin is not None and origin.site != own and origin.name in recorded

    infos = await streams_of(js, needed)
    external = {name for name, info in infos.items() if (info.config.get("mirror") or {}).get("external")}
    names = sorted(external | (records.keys() & infos.keys()) | promotions.keys())
    revisions = dict(zip(names, await asyncio.gather(*(bucket.promotion(name) for name in names))))
    every = [Member(name, infos.get(name), records.get(name), *revisions[name]) for name in names]
    members = [one for one in every if _is_here(js, one) and not _declared_here(one)]
    selector = Selector((one.origin_name for one in members), streams, exclude)
    if selector.missing:
        raise OptionsError(
            f"This site has no mirror of stream {selector.missing[0]}. Mirrored streams: "
            f"{', '.join(sorted(selector.names)[:20]) or 'none'}. Correct the streams option.",
            error="stream_not_found",
        )
    found = [one for one in members if one.origin_name in selector]
    if not found:
        raise OptionsError(
            "No mirror on this site matches the selection. Check that servers points to the standby site, and check "
            "streams and exclude.",
            error="stream_not_found",
        )
    return found, selector


# ------------------------------------------------------------
# The bucket in which a standby site remembers its origins. It lies in the account of the streams.


class SiteBucket(Bucket):
    """The records of the sites, over one connection to the standby site. Reading never creates the bucket."""

    def __init__(self, js: JetStream, name: str = BUCKET) -> None:
        super().__init__(js, name, description="What natsops.jetstream knows about the other site", size=_SIZE)

    async def stream_record(self, stream: str) -> tuple[StreamRecord | None, int]:
        """Return the last look at the origin of a mirror, and the revision for `store`. `(None, 0)` if none."""
        record, revision = await self._entry(key_of("stream", stream))
        return t.cast("StreamRecord | None", record), revision

    async def promotion(self, stream: str) -> tuple[Promotion | None, int]:
        """Return how far the promotion of a mirror is, and the revision for `store`. `(None, 0)` if none."""
        record, revision = await self._entry(key_of("promoted", stream))
        return t.cast("Promotion | None", record), revision

    async def store(self, record: Record, revision: int) -> int:
        """Store a record over that revision, 0 if it is new, and return the new one. Raises StaleError."""
        value = to_bytes(record)
        if len(value) + 1024 > self.js.connection.max_payload:
            raise SiteError(
                f"The site record of stream {record.stream} ({len(value)} bytes plus headers) is too large for "
                f"max_payload ({self.js.connection.max_payload} bytes). Raise max_payload on the standby site, then "
                "run this again."
            )
        return await self.put(key_of(record.kind, record.stream), value, revision)

    async def remove(self, kind: Kind, stream: str, revision: int) -> None:
        """Delete a record of that revision. Raises StaleError."""
        await self.put(key_of(kind, stream), None, revision)

    async def stream_records(self) -> dict[str, StreamRecord]:
        """Return the last looks at all origins, by the names of the mirrors."""
        return t.cast("dict[str, StreamRecord]", await self._all("stream"))

    async def promotions(self) -> dict[str, Promotion]:
        """Return all promotions, by the names of the former mirrors."""
        return t.cast("dict[str, Promotion]", await self._all("promoted"))

    async def _entry(self, key: str) -> tuple[Record | None, int]:
        message = await or_none(self.newest(key), "stream_not_found")
        if message is None:
            return None, 0
        return (None if deleted(message) else parse(key, message.data)), message.sequence

    async def _all(self, kind: Kind) -> dict[str, Record]:
        keys = await self._keys(kind)
        found: dict[str, Record] = {}
        for start in range(0, len(keys), _AT_ONCE):
            some = keys[start : start + _AT_ONCE]
            read = await asyncio.gather(*map(self._entry, some))
            # The key of a deleted entry can be anything.
            found.update({stream_of(key): record for key, (record, _revision) in zip(some, read) if record is not None})
        return found

    async def _keys(self, kind: Kind) -> list[str]:
        """Return the keys of a kind, deleted ones too."""
        found: list[str] = []
        try:
            async for page in subject_pages(self.js, self.stream, f"{self.prefix}.{kind}.>", "list site records"):
                found += sorted(subject[len(self.prefix) + 1 :] for subject in page)
        except NatsError as exc:
            if exc.error != "stream_not_found":
                raise
        return found


# ------------------------------------------------------------
# Asks the other site for the origins of the mirrors, and for their consumers.


def site_of(js: JetStream) -> str:
    """The name of a site, which a person confirms: its JetStream domain, else its cluster, else its server."""
    info = js.connection.info
    return str(js.domain or info.get("cluster") or info.get("server_name") or "")


def origin_of(js: JetStream, info: StreamInfo) -> Origin:
    """What the bucket keeps about an origin."""
    state = info.state
    return Origin(
        name=info.name,
        domain=js.domain,
        created=info.created,
        config=info.config,
        first_seq=state.first_seq,
        last_seq=info.last_seq,
        last_ts=state.last_ts or ZERO,
        # In a super-cluster, any server answers for the streams of both sites.
        site=js.domain or str((info.cluster or {}).get("name") or "") or site_of(js),
    )


@dataclasses.dataclass(frozen=True)
class Seen:
    """An origin that has just answered. `undelivered`: messages that each consumer had not delivered yet.

    `silent`: the consumers for which no server answers.
    """

    record: StreamRecord
    undelivered: t.Mapping[str, int]
    silent: tuple[str, ...] = ()


async def look_at_origin(js: JetStream, info: StreamInfo, mirror: str, known: StreamRecord | None = None) -> Seen:
    """The stream `info` of the other site and its consumers, except ephemeral ones. `mirror`: its name here.

    A consumer that does not answer keeps its position of the earlier look `known`.
    """
    listing = await js.consumers(info.name) if info.state.consumer_count else None
    kept = [one for one in (listing.items if listing else ()) if keeps_position(one.config)]
    silent = tuple(sorted(listing.silent)) if listing else ()
    earlier = known.consumers if known and known.origin.created == info.created else ()
    consumers = {one.name: one for one in earlier if one.name in silent}
    consumers.update({one.name: _carried(one, info.last_seq, js.line) for one in kept})
    # A setting that has changed since is the application's own.
    was, declared = (unfenced_config(known.origin.config), known.declared) if known else ({}, {})
    config = unfenced_config(info.config)
    declared = {name: value for name, value in declared.items() if was.get(name) == config.get(name)}
    successor = bool(known and known.successor and known.origin.created == info.created)
    record = StreamRecord(
        mirror, origin_of(js, info), now(), tuple(consumers.values()), declared=declared, successor=successor
    )
    return Seen(record, {one.name: one.num_pending for one in kept}, silent)


def _carried(consumer: ConsumerInfo, last_seq: int, line: Line) -> CarriedConsumer:
    delivered, floor = (int(one.get("stream_seq") or 0) for one in (consumer.delivered, consumer.ack_floor))
    config = unfenced_consumer(consumer.config)
    waits = not consumer.delivered.get("consumer_seq") and int(config.get("opt_start_seq") or 0) > last_seq + 1
    # Before 2.14, the floor is 0 until the first acknowledgement. A restore counts one delivery to mark a true 0.
    from_first = not floor and (line.resets_consumers or bool(consumer.ack_floor.get("consumer_seq")))
    pending, created = consumer.num_ack_pending, consumer.created
    return CarriedConsumer(consumer.name, config, delivered, floor, pending, created, waits, from_first)
