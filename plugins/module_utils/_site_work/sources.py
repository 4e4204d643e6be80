# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds out how far a stream has copied its sources.

Servers read that from the headers of the copied messages. A queue, a limit or a purge deletes these messages.
"""

from __future__ import annotations

import dataclasses
import typing as t

from .._archive.copies import Copied
from .._archive.states import time_ns
from .._nats.api import JetStream
from .._nats.model import Json, StreamInfo
from .._repository.source_records import reported_sources, source_key
from .._restore.origins.followers import last_copied_live
from .._site.fence import noted_positions, unfenced_config
from .content import Content

# Nanoseconds. What a stream hears so long after the last message of its source is a heartbeat.
_IDLE = 500_000_000


def has_all(info: StreamInfo, source: Json, origin: StreamInfo) -> bool:
    """Whether a stream has copied all that it wants of an origin. C(source): what its server says of that source."""
    if int(source.get("seq") or 0) >= origin.last_seq:
        return True
    config, active = info.config, int(source.get("active") or 0)
    limited = config.get("discard_new_per_subject") or max(config.get("max_msgs", 0), config.get("max_bytes", 0)) > 0
    # A full stream refuses a copy, and shows no lag for it.
    if source.get("lag") or source.get("error") or active < 0 or (config.get("discard") == "new" and limited):
        return False
    return time_ns(info.told) - active > time_ns(origin.state.get("last_ts")) + _IDLE


async def reported(js: JetStream, info: StreamInfo) -> dict[str, int]:
    """The positions that the servers of a live stream show, by the keys of its sources. Only 2.15 shows them all."""
    found = {}
    for key, source in reported_sources(info).items():
        if source.get("seq"):
            found[key] = int(source["seq"])
        elif not source.get("external"):
            origin = await js.find_stream(str(source["name"]))
            if origin is not None and has_all(info, source, origin):
                found[key] = origin.last_seq
    return found


async def positions_of(mirror: Content, origin: Content | None, known: t.Mapping[str, int]) -> dict[str, int]:
    """How far the messages of a mirror reach into the sources of its origin, without a look at their headers.

    C(known): what an earlier look found. It holds if the origin is silent, or has messages that the mirror lacks.
    """
    if origin is None or (origin.living and origin.living.last > mirror.last_seq):
        return dict(known)
    keys = set(map(source_key, unfenced_config(origin.info.config).get("sources") or []))
    found = {**known, **noted_positions(origin.info.config), **await reported(origin.js, origin.info)}
    return {key: found[key] for key in sorted(keys & found.keys())}


async def last_copies(mirror: Content, keys: t.AbstractSet[str], most: int = 0) -> tuple[dict[str, Copied], bool]:
    """What the last message of each source says, and whether all were searched. C(most): so many of the newest."""
    if not (keys and mirror.living):
        return {}, True
    first = max(mirror.living.first, mirror.living.last - most + 1 if most else 0)
    state = {**mirror.info.state, "first_seq": first, "last_seq": mirror.living.last}
    return await last_copied_live(mirror.js, dataclasses.replace(mirror.info, state=state), keys)


def furthest(positions: t.Mapping[str, int], copies: t.Mapping[str, Copied]) -> dict[str, int]:
    """The later one of both witnesses for each source."""
    return {**positions, **{key: max(one.sequence, positions.get(key, 0)) for key, one in copies.items()}}
