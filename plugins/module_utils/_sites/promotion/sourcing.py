# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets the sources of a promoted stream go on where its origin had come to, and never behind their own ends."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.text import count, sequences
from ..._nats.api import JetStream
from ..._nats.fence import unfenced_config
from ..._nats.model import Json, StreamInfo
from ..._nats.release_lines import Line
from ..._repository.manifest import name_hash, source_key
from ..._restore.origins.positions import Position, last_until, pass_copied
from ..._restore.origins.sources import start_from
from ..._restore.origins.wait import reaches_origins
from ..._snapshot.ranges import Ranges
from ..._snapshot.sources import Copied
from ..._snapshot.states import time_ns
from ..content import Content, content_of, furthest, has_message, last_copies, positions_of
from ..members import SiteBucket
from ..notes import about
from ..records import Promotion
from .candidates import Ready
from .declaration import declared_stream
from .plan import local_sources
from .replaced import Replaced

_REACH = 10.0
_ALL = 2**64


@dataclasses.dataclass(frozen=True)
class Sourcing:
    """The sources of a promoted stream as declared, with the names of this site.

    `positions`: by their keys, for those that have copied something. `left_out`: those without a mirror.
    """

    sources: tuple[Json, ...] = ()
    positions: t.Mapping[str, int] = dataclasses.field(default_factory=dict)
    warnings: tuple[Note, ...] = ()
    left_out: tuple[Json, ...] = ()

    @property
    def started(self) -> list[Json]:
        """The sources, each starting behind its position."""
        config: Json = {"sources": list(self.sources)}
        for key, position in self.positions.items():
            config = start_from(config, {key}, position + 1) or config
        return list(config["sources"])

    def has_starts(self, config: Json) -> bool:
        """Whether a configuration has these sources, with other starts than the declared ones."""
        live, declared = (
            {source_key(one): one.get("opt_start_seq") for one in sources}
            for sources in (config.get("sources") or (), self.sources)
        )
        return live.keys() == declared.keys() and live != declared


async def mirrors_by_origin(bucket: SiteBucket, chosen: t.Mapping[str, str]) -> dict[str, str]:
    """The names here of the streams of the other site. A source need not be among the `chosen` ones of this run."""
    return {**{one.origin.name: name for name, one in (await bucket.stream_records()).items()}, **chosen}


async def future_origins(bucket: SiteBucket) -> frozenset[str]:
    """The mirrors that other streams will source from once they are promoted too, if a restore has to know that."""
    if not (bucket.js.clustered and bucket.js.line.source_identity):
        return frozenset()
    records = await bucket.stream_records()
    sourced = {name for one in records.values() for name in local_sources(one.origin.config)}
    return frozenset(name for name, one in records.items() if one.origin.name in sourced)


def named_here(source: Json, mirrors: t.Mapping[str, str]) -> Json | None:
    """A source with the name that its stream has on this site; `None` if it has no mirror."""
    if source.get("external"):
        return source
    return {**source, "name": mirrors[source["name"]]} if source["name"] in mirrors else None


async def find_sourcing(bucket: SiteBucket, ready: Ready, here: Content, chosen: t.Mapping[str, str]) -> Sourcing:
    """Where the sources go on. Call it before anything is deleted from the mirror `here`."""
    config = declared_stream(ready.record)
    declared = config.get("sources") or []
    if not declared:
        return Sourcing()
    js, name, member, mirrors = bucket.js, here.info.name, ready.member, await mirrors_by_origin(bucket, chosen)
    copies, searched = await last_copies(here, set(map(source_key, declared)))
    proven = await positions_of(here, ready.there, {})
    known = furthest({**(member.record.sources if member.record else {}), **proven}, copies)
    # A killed run may have deleted the messages that showed these.
    noted = member.promotion.sources if member.promotion else {}
    sources, positions, warnings, left_out = [], {}, list[Note](), []
    for entry in declared:
        key, source = source_key(entry), named_here(entry, mirrors)
        if source is None:
            text = f"it no longer sources from {entry['name']}, which has no mirror on this site."
            warnings.append(about(name, "origin_unreachable", "no_mirror", text, origin=entry["name"]))
            left_out.append(entry)
            continue
        sources.append(source)
        if config.get("sealed"):
            continue
        position = max(known.get(key, 0), noted.get(source_key(source), 0))
        before_start = int(source.get("opt_start_seq") or 1) - 1
        # An earlier promotion leaves a start right behind the position. Before 2.14, servers also copy before a start.
        if position < before_start and key not in copies:
            position = 0
        unseen = 0 if key in proven else _deleted_unseen(js.line, ready, here, key in known, has_copy=key in copies)
        if unseen or not (searched or key in known):
            replaced, after = Replaced(js, name, config, source), position or before_start
            skipped = await replaced.skip(after, unseen)
            position = skipped if skipped > after else position
            if await _has_more(js, source, skipped, _ALL):
                warnings.append(_unproven_note(name, source, position, await replaced.at_risk(skipped)))
        if not position:
            continue
        end = positions[source_key(source)] = await _within(bucket, ready, here.info, source, position)
        if end < position and ready.there is None:
            text = (
                f"it had sourced {source['name']} up to sequence {position}, but that stream ends at {end} on this "
                f"site. It keeps up to {count(position - end, 'message')} that the origin lost, and resumes with "
                "new messages."
            )
            lost = Ranges([(end + 1, position)])
            warnings.append(about(name, "origin_went_back", "copies_kept", text, lost, origin=source["name"]))
    return Sourcing(tuple(sources), positions, tuple(warnings), tuple(left_out))


def _unproven_note(name: str, source: Json, position: int, keys: str) -> Note:
    origin, after = source["name"], (position + 1, None)
    if not position:
        text = f"cannot determine its source position in {origin}. It may duplicate or skip some messages."
        return about(name, "position_unproven", "source_unknown", text + keys, origin=origin, sequences=after)
    text = (
        f"it may source messages from {origin} after sequence {position} twice, because it may already have "
        "sourced and deleted them."
    )
    return about(name, "duplicates_possible", "copies_deleted", text + keys, origin=origin, sequences=after)


def _deleted_unseen(line: Line, ready: Ready, here: Content, known: bool, *, has_copy: bool) -> int:
    """How many messages came and went since a sync or a copy has shown the position of a source, if it is `known`.

    Before 2.15, a sync sees it only if the source had been quiet for a while.
    """
    seen = ready.member.record.origin.last_seq if known and ready.member.record else 0
    if not line.source_identity:
        seen = min(seen, here.present.first if has_copy else 0)
    seen = max(seen, int(ready.record.origin.config.get("first_seq") or 1) - 1)
    return max(here.last_seq - seen - here.present.after(seen).count, 0)


async def _within(bucket: SiteBucket, ready: Ready, info: StreamInfo, source: Json, position: int) -> int:
    """The position, or the last sequence that means the same message in the source on both sites."""
    js, name = bucket.js, str(source["name"])
    origin = None if source.get("external") else await js.find_stream(name)
    if origin is None:
        return position
    if origin.config.get("mirror"):
        return position if ready.there is not None else min(position, origin.last_seq)
    promotion, _revision = await bucket.promotion(name)
    if promotion is None or position <= promotion.last_seq:
        return min(position, origin.last_seq)
    # If the source moved here in an earlier run, its later messages were copied through its mirror on the other site.
    return min(position, max(promotion.last_seq, await last_until(js, origin, time_ns(info.state.last_ts))))


async def shown_positions(js: JetStream, name: str, sourcing: Sourcing) -> dict[str, Copied]:
    """The last copy of each source that has a position."""
    keys = set(map(source_key, sourcing.sources)) & sourcing.positions.keys()
    return (await last_copies(await content_of(js, name), keys))[0] if keys else {}


async def misleading_copies(js: JetStream, sourcing: Sourcing, copies: t.Mapping[str, Copied]) -> dict[str, Copied]:
    """The last copies that show wrong positions, if the server would go by them."""
    sources = {source_key(one): one for one in sourcing.sources}
    found = {}
    for key, copy in copies.items():
        source, position = sources[key], sourcing.positions[key]
        # With a consumer that the user made, that consumer leaves out what was copied.
        behind = copy.sequence < position and not source.get("consumer")
        wrong = copy.sequence > position or (behind and await _has_more(js, source, copy.sequence, position))
        if wrong and not await _of_another(js, source, copy):
            found[key] = copy
    return found


async def _has_more(js: JetStream, source: Json, after: int, until: int) -> bool:
    """Whether the source has a message for the stream behind one sequence, up to another. True if unknown."""
    if source.get("external"):
        return True
    name = str(source["name"])
    return await js.find_stream(name) is not None and await has_message(js, name, source, after, until)


async def needs_starts(js: JetStream, info: StreamInfo, sourcing: Sourcing, copies: t.Mapping[str, Copied]) -> bool:
    """Whether the stream would copy messages again after a restart, unless its sources keep their starts.

    A server goes by the last copy of a source, and without one by the time of the stream's last message. From 2.15 on,
    it ignores a copy that names the other site's stream.
    """
    sources = {source_key(one): one for one in sourcing.sources if not one.get("consumer")}
    by_time = not js.line.source_identity and time_ns(info.state.last_ts) > 0
    for key in sources.keys() & sourcing.positions.keys():
        blind = await _of_another(js, sources[key], copies[key]) if key in copies else not by_time
        if blind and await _has_more(js, sources[key], 0, sourcing.positions[key]):
            return True
    return False


async def _of_another(js: JetStream, source: Json, copy: Copied) -> bool:
    """Whether the server sees that the copy came from the other site's stream. Then it goes by the configuration."""
    if not (js.line.source_identity and copy.identity) or source.get("external"):
        return False
    origin = await js.find_stream(str(source["name"]))
    return origin is not None and name_hash(origin.created) != copy.identity


async def keys_at_risk(js: JetStream, config: Json, copies: t.Mapping[str, Copied]) -> dict[str, str]:
    """By origin, the sentence about the keys that get older values if the server goes by these copies."""
    return {
        one["name"]: await Replaced(js, config["name"], config, one).at_risk(copies[source_key(one)].sequence)
        for one in config.get("sources") or ()
        if source_key(one) in copies
    }


def misled_notes(name: str, sourcing: Sourcing, copies: t.Mapping[str, Copied], why: str) -> list[Note]:
    """What happens because the stream could not be restored with the right positions."""
    notes, why = [], f"Setting the source position requires a restore, but {why}"
    for source in [one for one in sourcing.sources if source_key(one) in copies]:
        shown, position = copies[source_key(source)].sequence, sourcing.positions[source_key(source)]
        origin, between = source["name"], Ranges([(min(shown, position) + 1, max(shown, position))])
        messages = f"{sequences(between.pairs)} of {origin}"
        if shown < position:
            text = f"it will source {messages} a second time. {why}"
            notes.append(about(name, "duplicates_possible", "not_restored", text, between, origin=origin))
        else:
            text = f"it will skip new messages at {messages}. {why}"
            notes.append(about(name, "origin_went_back", "not_restored", text, between, origin=origin))
    return notes


async def move_readers(js: JetStream, name: str, sourcing: Sourcing) -> list[Note]:
    """Move the consumers that the user made for sources behind what was copied. Returns warnings."""
    warnings = []
    for source in [one for one in sourcing.sources if one.get("consumer") and not one.get("external")]:
        origin = await js.find_stream(str(source["name"]))
        if not await pass_copied(js, Position(source, sourcing.positions.get(source_key(source), 0), origin=origin)):
            text = (
                f"it may source messages from {source['name']} twice, because its source consumer could not be "
                "repositioned."
            )
            warnings.append(about(name, "duplicates_possible", "consumer_not_moved", text, origin=source["name"]))
    return warnings


async def drop_starts(js: JetStream, info: StreamInfo, sourcing: Sourcing) -> StreamInfo:
    """Give the sources their declared starts back, unless the stream still depends on them."""
    if not sourcing.has_starts(info.config):
        return info
    reached = await reaches_origins(js, info, _REACH)
    copies = await shown_positions(js, info.name, sourcing)
    # A source that connects later finds its position only in its last copy.
    if (not reached and sourcing.positions.keys() - copies.keys()) or await needs_starts(js, info, sourcing, copies):
        return info
    return await js.update_stream({**info.config, "sources": list(sourcing.sources)})


async def recorded_sourcing(bucket: SiteBucket, promotion: Promotion, chosen: t.Mapping[str, str]) -> Sourcing:
    """The sourcing of a promotion that a killed run has begun."""
    declared = unfenced_config(promotion.origin.config).get("sources") or []
    mirrors = await mirrors_by_origin(bucket, chosen) if declared else {}
    return Sourcing(tuple(filter(None, (named_here(one, mirrors) for one in declared))), promotion.sources)
