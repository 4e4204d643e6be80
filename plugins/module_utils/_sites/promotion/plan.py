# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides how mirrors become streams of their own: order, configurations, and what may be lost. Pure functions."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats.fence import unfenced_config
from ..._nats.known_fields import says_nothing
from ..._nats.metadata import own_labels
from ..._nats.model import Json, StreamState
from ..._nats.normal import stream_changes
from ..._snapshot.ranges import Ranges
from ..records import Origin
from ..settings import PER_SUBJECT, SIZES, settings

_ADOPTED = settings("always", "promoted") - SIZES.keys()
# No update can set these. A restore can.
_FIXED = (*settings("restored"), "persist_mode")
_OF_MIRRORS = ("mirror", "mirror_direct")
# The limits that a mirror has from its creation on, and their values for no limit.
_OWN_LIMITS = {"max_age": 0, PER_SUBJECT: -1}
#: So many ranges of lost messages are listed.
MOST_RANGES = 100
#: Without these, publishers would get no acknowledgement, or another stream would take their messages.
_NEEDED = ("subjects",)


@dataclasses.dataclass(frozen=True)
class Lost:
    """Messages that the origin acknowledged, and that this site does not have.

    `ranges`: their sequences, first and last. `exact`: the origin answered, so `messages` counts them all. Otherwise
    `messages` is the least number, the range has no end (0), and the origin was last heard at `since` (RFC 3339).
    Without `since` the origin answered, but only the sequences could be compared, and not the messages.
    """

    exact: bool
    messages: int = 0
    ranges: tuple[tuple[int, int], ...] = ()
    since: str = ""

    @property
    def uncompared(self) -> bool:
        """Whether the origin answered, and its messages could not be compared."""
        return not self.exact and not self.since


def lost_exactly(here: Ranges, there: Ranges, *, expires: bool = True, parted: int | None = 0) -> Lost:
    """What is lost. `here`, `there`: the messages of the mirror and of the fenced origin.

    `expires`: messages can have expired here a moment earlier. So what is missing before the first one is not lost.
    `parted`: from this sequence on, the mirror has other messages than the origin; 0 if it has none, `None` if
    that is not known.
    """
    if parted:
        here = here.between(1, parted - 1)
    missing = there.without(here)
    if here and missing and expires:
        missing = missing.between(here.first, there.last)
    return Lost(parted is not None, missing.count, missing.pairs[:MOST_RANGES])


def lost_at_least(here: int, known: int, lag: int, heard: str) -> Lost:
    """What may be lost if the origin is silent.

    `here`: the last sequence of the mirror. `known`: the messages behind it at the last look. `lag`: messages that
    the mirror knew to be on their way. `heard`: when the mirror heard the origin last.
    """
    return Lost(False, max(known, lag, 0), ((here + 1, 0),), heard)


def promotion_order(origins: t.Mapping[str, Origin]) -> list[list[str]]:
    """Sort mirrors into levels: a stream comes after the streams that it sources from. A circle is one level.

    `origins`: by the names of the mirrors.
    """
    mirrors = {origin.name: mirror for mirror, origin in origins.items()}
    needs = {
        mirror: {mirrors[name] for name in local_sources(origin.config) if name in mirrors} - {mirror}
        for mirror, origin in origins.items()
    }
    levels = []
    while needs:
        ready = sorted(name for name, needed in needs.items() if not needed & needs.keys()) or sorted(needs)
        levels.append(ready)
        for name in ready:
            del needs[name]
    return levels


def local_sources(config: Json) -> list[str]:
    """The streams of the same account that a stream sources from, or did before its fence."""
    sources = unfenced_config(config).get("sources") or []
    return [str(source.get("name", "")) for source in sources if not source.get("external")]


def promoted_config(mirror: Json, state: StreamState, origin: Json, *, interest: bool) -> Json:
    """The configuration of the mirror as a stream that takes the origin's subjects.

    Nothing in it deletes a message. `state`: of the mirror. `interest`: the stream has consumers, so interest
    retention does not delete everything.
    """
    config = {name: value for name, value in mirror.items() if name not in _OF_MIRRORS}
    for name in sorted(_ADOPTED):
        if origin.get(name) is None:
            config.pop(name, None)
        else:
            config[name] = origin[name]
    if config.pop("metadata", None) and own_labels(origin):
        config["metadata"] = own_labels(origin)
    for name, count in SIZES.items():
        limit = int(origin.get(name) or 0)
        if int(config.get(name) or 0) <= 0 < limit:
            config[name] = max(limit, int(state.get(count) or 0))
    # The origin can have been changed since the last setup.
    for name, unlimited in _OWN_LIMITS.items():
        own, limit = (int(one.get(name) or 0) for one in (config, origin))
        if own > 0 and not 0 < limit <= own:
            config[name] = limit if limit > 0 else unlimited
    if origin.get("allow_msg_ttl"):
        config["allow_msg_ttl"] = True
    if interest and origin.get("retention") == "interest" and config.get("retention", "limits") == "limits":
        config["retention"] = "interest"
    window, age = int(config.get("duplicate_window") or 0), int(config.get("max_age") or 0)
    if age and window > age:
        config["duplicate_window"] = age
    return config


def fixed_at_creation(mirror: Json, origin: Json) -> Json:
    """The fields of the origin that only a restore can give to the promoted stream."""
    differing = {one.name: one.after for one in stream_changes(mirror, origin)}
    found = {name: differing[name] for name in _FIXED if not says_nothing(differing.get(name))}
    if differing.get("retention") == "workqueue":
        found["retention"] = "workqueue"
    return found


def least_config(mirror: Json, wanted: Json) -> Json:
    """The smallest change that promotes the mirror, for a server that refuses `wanted`."""
    config = {name: value for name, value in mirror.items() if name not in _OF_MIRRORS}
    return {**config, **{name: wanted[name] for name in _NEEDED if name in wanted}}


def following(old: Json, successor: Json) -> Json:
    """The configuration of an old stream, so that as a mirror it keeps what its successor keeps by now."""
    flags = {name: True for name in ("allow_msg_ttl", "allow_rollup_hdrs") if successor.get(name)}
    return {**old, **flags, **{name: successor.get(name) for name in (*_OWN_LIMITS, "max_consumers")}}


def why_kept(origin: Json) -> str:
    """Why a mirror stays one; empty if it can be promoted."""
    copied = origin.get("mirror")
    if not copied:
        return ""
    return f"its origin is itself a mirror of {copied.get('name')} and accepts no published messages"
