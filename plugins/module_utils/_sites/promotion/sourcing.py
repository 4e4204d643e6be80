# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets the sources of a promoted stream go on where its origin had come to, and never behind their own ends."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.text import count
from ..._nats.api import JetStream
from ..._nats.errors import TooLargeError
from ..._nats.fence import unfenced_config
from ..._nats.model import Json, StreamInfo
from ..._nats.release_lines import Line
from ..._nats.subjects import filters_of
from ..._repository.manifest import name_hash, source_key
from ..._restore.origins.positions import Position, last_until, pass_copied
from ..._restore.origins.sources import start_from
from ..._restore.origins.wait import reaches_origins
from ..._snapshot.sources import Copied
from ..._snapshot.states import time_ns
from ..content import Content, content_of, furthest, last_copies, positions_of
from ..members import SiteBucket
from .candidates import Ready

_REACH = 10.0
_ALL = 2**64


@dataclasses.dataclass(frozen=True)
class Sourcing:
    """The sources of a promoted stream as declared, with the names of this site.

    `positions`: by their keys, for those that have copied something.
    """

    sources: tuple[Json, ...] = ()
    positions: t.Mapping[str, int] = dataclasses.field(default_factory=dict)
    warnings: tuple[str, ...] = ()

    @property
    def started(self) -> list[Json]:
        """The sources, each starting behind its position."""
        config: Json = {"sources": list(self.sources)}
        for key, position in self.positions.items():
            config = start_from(config, {key}, position + 1) or config
        return list(config["sources"])


async def mirrors_by_origin(bucket: SiteBucket, chosen: t.Mapping[str, str]) -> dict[str, str]:
    """The names here of the streams of the other site. A source need not be among the `chosen` ones of this run."""
    return {**{one.origin.name: name for name, one in (await bucket.stream_records()).items()}, **chosen}


def named_here(source: Json, mirrors: t.Mapping[str, str]) -> Json | None:
    """A source with the name that its stream has on this site; `None` if it has no mirror."""
    if source.get("external"):
        return source
    return {**source, "name": mirrors[source["name"]]} if source["name"] in mirrors else None


async def find_sourcing(bucket: SiteBucket, ready: Ready, here: Content, chosen: t.Mapping[str, str]) -> Sourcing:
    """Where the sources go on. Call it before anything is deleted from the mirror `here`."""
    declared = unfenced_config(ready.record.origin.config).get("sources") or []
    if not declared:
        return Sourcing()
    name, member, mirrors = here.info.name, ready.member, await mirrors_by_origin(bucket, chosen)
    copies, searched = await last_copies(here, set(map(source_key, declared)))
    known = furthest(await positions_of(here, ready.there, member.record.sources if member.record else {}), copies)
    # A killed run may have deleted the messages that showed these.
    noted = member.promotion.sources if member.promotion else {}
    sources, positions, warnings = [], {}, []
    for entry in declared:
        source = named_here(entry, mirrors)
        if source is None:
            warnings.append(f"stream {name}: it no longer sources from {entry['name']}, which has no mirror here.")
            continue
        sources.append(source)
        position = max(known.get(source_key(entry), 0), noted.get(source_key(source), 0))
        if source_key(entry) not in known and not position and (not searched or here.present.count < here.last_seq):
            warnings.append(
                f"stream {name}: nothing shows how far it had copied {entry['name']}. It may copy some messages a"
                " second time, or miss some."
            )
        # An earlier promotion leaves a start right behind the position. Before 2.14, servers also copy before a start.
        waits = position + 1 < int(source.get("opt_start_seq") or 0) and source_key(entry) not in copies
        if waits or not position:
            continue
        end = positions[source_key(source)] = await _within(bucket, ready, here.info, source, position)
        unseen = _deleted_unseen(bucket.js.line, ready, here, has_copy=source_key(entry) in copies)
        if unseen and await _has_more(bucket.js, source, position, _ALL):
            warnings.append(
                f"stream {name}: it may copy messages of {source['name']} behind sequence {position} a second time."
                " Their copies can be among the messages that it has deleted."
            )
        if end < position and ready.there is None:
            warnings.append(
                f"stream {name}: it had copied {source['name']} up to sequence {position}, and here that ends at {end}."
                f" It keeps the copies of up to {count(position - end, 'lost message')}, and goes on with new ones."
            )
    return Sourcing(tuple(sources), positions, tuple(warnings))


def _deleted_unseen(line: Line, ready: Ready, here: Content, *, has_copy: bool) -> bool:
    """Whether messages of a silent origin came and went, and no look has shown its positions since.

    Before 2.15, a look shows them only if the sources had been quiet for a while.
    """
    seen = ready.record.origin.last_seq
    if not line.source_identity:
        seen = min(seen, here.present.first if has_copy else 0)
    return ready.there is None and here.present.between(seen + 1, here.last_seq).count < here.last_seq - seen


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


async def misleading_copies(js: JetStream, name: str, sourcing: Sourcing) -> dict[str, Copied]:
    """The last copies that show wrong positions, if the server would go by them."""
    sources = {source_key(one): one for one in sourcing.sources}
    keys = sources.keys() & sourcing.positions.keys()
    copies = (await last_copies(await content_of(js, name), keys))[0] if keys else {}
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
    if await js.find_stream(str(source["name"])) is None:
        return False
    for subject in filters_of(source):
        try:
            message = await js.message(str(source["name"]), after + 1, next_of=subject, payload=False)
        except TooLargeError:
            return True
        if message is not None and after < message.sequence <= until:
            return True
    return False


async def _of_another(js: JetStream, source: Json, copy: Copied) -> bool:
    """Whether the server sees that the copy came from the other site's stream. Then it goes by the configuration."""
    if not (js.line.source_identity and copy.identity) or source.get("external"):
        return False
    origin = await js.find_stream(str(source["name"]))
    return origin is not None and name_hash(origin.created) != copy.identity


def misled_notes(name: str, sourcing: Sourcing, copies: t.Mapping[str, Copied], why: str) -> list[str]:
    """What happens because the stream could not be restored with the right positions."""
    notes = []
    for source in [one for one in sourcing.sources if source_key(one) in copies]:
        shown, position = copies[source_key(source)].sequence, sourcing.positions[source_key(source)]
        what = (
            f"copies the messages {shown + 1} to {position} of {source['name']} a second time"
            if shown < position
            else f"misses the new messages {position + 1} to {shown} of {source['name']}"
        )
        notes.append(f"stream {name}: it {what}. Only a restore could set its position, and {why}")
    return notes


async def move_readers(js: JetStream, name: str, sourcing: Sourcing) -> list[str]:
    """Move the consumers that the user made for sources behind what was copied. Returns warnings."""
    warnings = []
    for source in [one for one in sourcing.sources if one.get("consumer") and not one.get("external")]:
        origin = await js.find_stream(str(source["name"]))
        if not await pass_copied(js, Position(source, sourcing.positions.get(source_key(source), 0), origin=origin)):
            text = f"it may copy messages of {source['name']} a second time: its consumer could not be moved."
            warnings.append(f"stream {name}: {text}")
    return warnings


async def drop_starts(js: JetStream, info: StreamInfo, sourcing: Sourcing) -> StreamInfo:
    """Give the sources their declared starts back, once they copy.

    Before 2.15, a stream without copied messages goes back to its start at each restart. Without one, it goes by the
    time of its last message.
    """
    wanted = sourcing.started != list(sourcing.sources) and time_ns(info.state.last_ts) > 0
    if (
        js.line.source_identity
        or not wanted
        or info.config.get("sealed")
        or not await reaches_origins(js, info, _REACH)
    ):
        return info
    return await js.update_stream({**info.config, "sources": list(sourcing.sources)})
