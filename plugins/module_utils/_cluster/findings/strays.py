# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Stray copies: live copies that their stream does not follow. No server reports or heals them.

A copy is ahead if it has messages that its leader lacks. It is left over if it belongs to a raft group that the cluster
does not know. Both come from disks that are empty or of different ages, and such a copy may be all that is left of
acknowledged messages. Only a leader answers for its copy, so a stray one can be read only from its disk.
"""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.text import count
from ..._snapshot.states import Key
from ..picture.model import Copy, Picture, Stream
from ..picture.views import Json
from ..watch import Watch
from .finding import CRITICAL, Finding

AHEAD, LEFT_OVER = "stream_copy_ahead", "stream_left_over"
#: The seconds before each look that confirms a stray copy (at most). With publishers, the first look often shows a
#: follower ahead, because each server answers at its own moment. So the second one comes soon.
_PAUSES = (1.0, 5.0, 5.0)
#: Their remedies, such as a restart or an older backup, would destroy the stray copy.
_MISLEADING = ("_no_leader", "_replica_absent", "_replica_behind", "stream_lost", "stream_recreated", "stream_behind")
_AS_ANOTHER = "{} has a separate finding, {}. Resolve that first, then check again."


@dataclasses.dataclass(frozen=True)
class Stray:
    """A stream with stray `copies`, by peer. `own`: the copy that the cluster goes by; `None` if it has none."""

    word: str
    stream: Stream
    copies: t.Mapping[str, Copy]
    own: Copy | None = None

    @property
    def fullest(self) -> str:
        """The peer whose stray copy has the most."""
        return max(self.copies, key=lambda peer: (self.copies[peer].last_seq, self.copies[peer].messages, peer))

    @property
    def has_more(self) -> bool:
        """Whether a stray copy has messages that the stream lacks."""
        return any(_has_more(one, self.own) for one in self.copies.values())

    def lasts(self, now: Stray) -> bool:
        """Whether a later look shows the same. A follower that works moves on, or its leader does."""
        pairs = [(copy, now.copies[peer]) for peer, copy in self.copies.items() if peer in now.copies]
        return now.word == self.word and any(
            first.last_seq == later.last_seq or (now.own and forked(later, now.own)) for first, later in pairs
        )


def forked(one: Copy, other: Copy) -> bool:
    """Whether two copies have different messages at one sequence. The leader gives each message its time."""
    if not (one.messages and other.messages):
        return False
    if one.first_seq == other.first_seq and min(one.first_ts, other.first_ts) > 0 and one.first_ts != other.first_ts:
        return True
    # A sequence without a message has the time of each server's own clock.
    gapless = all(copy.messages == copy.last_seq - copy.first_seq + 1 for copy in (one, other))
    timed = min(one.last_ts, other.last_ts) > 0
    return gapless and timed and one.last_seq == other.last_seq and one.last_ts != other.last_ts


def _has_more(copy: Copy, own: Copy | None) -> bool:
    return bool(copy.last_seq) if own is None else copy.last_seq > own.last_seq or forked(copy, own)


def strays_in(picture: Picture, unknown: t.Container[Key] = ()) -> dict[Key, Stray]:
    """The streams that have stray copies in one look. `unknown`: streams that their accounts do not list."""
    found: dict[Key, Stray] = {}
    for stream in picture.streams if picture.meta else ():
        key = (stream.account, stream.name)
        stray = Stray(LEFT_OVER, stream, stream.copies) if key in unknown else _left_over(picture, stream)
        stray = stray or _ahead(stream)
        if stray:
            found[key] = stray
    return found


def _ahead(stream: Stream) -> Stray | None:
    own = stream.copies.get(stream.group.leader)
    ahead = {peer: copy for peer, copy in stream.copies.items() if own and _has_more(copy, own)}
    return Stray(AHEAD, stream, ahead, own) if ahead else None


def _left_over(picture: Picture, stream: Stream) -> Stray | None:
    group, copies = stream.group, stream.copies
    if not (picture.meta and picture.meta.leader) or group.desired or not copies:
        return None
    groups = [copy.raft_group for copy in copies.values()]
    loose = [peer for peer, copy in copies.items() if not (copy.raft_group or copy.led)]
    if any(picture.server(peer).health != "ok" for peer in loose):
        return None  # a server that starts has not yet given its copies to their groups
    if len(loose) == len(copies) and group.wanted > 1:
        return Stray(LEFT_OVER, stream, copies)
    if len(set(groups)) > 1:
        # The cluster has made a new stream of this name, and a server has missed that.
        own = max(copies.values(), key=lambda one: (one.led, groups.count(one.raft_group), one.created))
        old = {peer: one for peer, one in copies.items() if one.raft_group != own.raft_group and not one.led}
        return Stray(LEFT_OVER, stream, old, copies.get(group.leader, own)) if old else None
    if len(copies) >= group.needed or any(copy.led for copy in copies.values()):
        return None
    # A healthy server has every copy that the meta group has given to it.
    without = [picture.server(one.peer) for one in group.voters if one.alive and not one.present]
    # An unfinished restore makes servers unhealthy. Then a longer meta log shows where the assignment comes from.
    ahead = meta_log_lead(picture, copies) > 0
    return (
        Stray(LEFT_OVER, stream, copies) if any(one.seen and (ahead or one.health == "ok") for one in without) else None
    )


def meta_log_lead(picture: Picture, peers: t.Iterable[str]) -> int:
    """How many entries the longest meta log of these peers has more than that of the meta leader; 0 if unknown."""
    leader, own = _log_lengths(picture, peers)
    return max(own, default=0) - leader if leader else 0


def follow_meta_log(picture: Picture, peers: t.Iterable[str]) -> bool:
    """Whether all these peers are known to have no longer meta log than the meta leader."""
    leader, own = _log_lengths(picture, peers)
    return all(0 < length <= leader for length in own)


def _log_lengths(picture: Picture, peers: t.Iterable[str]) -> tuple[int, list[int]]:
    """Those of the meta leader and of the peers. A server that has not reported its log has 0."""
    logs = {view.peer: view.log for view in picture.meta.views} if picture.meta else {}
    return logs.get(picture.meta.leader, 0) if picture.meta else 0, [logs.get(peer, 0) for peer in peers]


class _Observation(t.Protocol):
    def lasts(self, now: t.Any) -> bool: ...


_Seen = t.TypeVar("_Seen", bound=_Observation)


async def lasting(
    watch: Watch, picture: Picture, find: t.Callable[[Picture], t.Awaitable[dict[Key, _Seen]]], interval: float
) -> tuple[dict[Key, _Seen], Picture]:
    """What `find` finds in `picture` and further looks confirm, and the last look. Without an `interval`, nothing."""
    found = await find(picture) if interval else {}
    for pause in _PAUSES:
        if not found:
            break
        await watch.sleep(min(interval, pause))
        picture = await watch.look()
        now = await find(picture)
        found = {key: now[key] for key in sorted(found) if key in now and found[key].lasts(now[key])}
    return found, picture


def values(picture: Picture, stray: Stray) -> Json:
    """A stream with stray copies, for a result. It has what the commands that save the fullest one need."""
    stream, server, copy = stray.stream, picture.server(stray.fullest), stray.copies[stray.fullest]
    ids = {name: ident for ident, name in picture.accounts.items()}
    return {
        "account": stream.account,
        "account_id": ids.get(stream.account, stream.account),
        "stream": stream.name,
        "name": stream.label,
        "finding": stray.word,
        "server": server.label,
        "store_dir": server.store_dir,
        "storage": stream.storage,
        "num_replicas": stream.group.wanted,
        "messages": copy.messages,
        "last_seq": copy.last_seq,
        "last_ns": max(copy.last_ts, 0),
        "has_more": stray.has_more,
        "live_messages": stray.own.messages if stray.own else 0,
        "detail": detail(picture, stray),
    }


def detail(picture: Picture, stray: Stray) -> str:
    """What each server has."""
    stream = stray.stream
    held = sorted(f"{picture.server(peer).label} has {copy.messages}" for peer, copy in stream.copies.items())
    servers, counts = picture.names(stray.copies), f"Message counts: {', '.join(held)}."
    if stray.word == LEFT_OVER:
        if not stray.copies[stray.fullest].raft_group:
            counts += " The server deletes this replica 30 seconds after startup."
        which = "an earlier stream with this name" if stray.own else "this stream"
        return f"An orphaned replica of {which} exists on {servers}, unknown to the cluster. {counts}"
    leader, last = picture.server(stream.group.leader).label, stray.copies[stray.fullest].last_seq
    if stray.own and last > stray.own.last_seq:
        lacks = f"ends at sequence {last}, but the leader {leader} ends at {stray.own.last_seq}"
    else:
        lacks = f"has different messages from the leader {leader} at the same sequences"
    return f"The replica on {servers} {lacks}. Clients receive only the leader's messages. {counts}"


def _remedy(picture: Picture, stray: Stray) -> str:
    server = picture.server(stray.fullest).label
    if stray.stream.storage == "memory":
        return "The replica is in memory and cannot be salvaged. Restore a backup with on_conflict replace."
    there = stray.own.messages if stray.own else 0
    replaces = f" The restore moves the {count(there, 'message')} currently in the stream to a safety backup." * bool(
        there
    )
    return (
        f"Stop the stream's publishers, and do not restart {server}. Salvage the replica from that server's disk "
        f"with jetstream_salvage, and all other diverged replicas too. Then restore it.{replaces} The assess runbook "
        "prints the commands."
    )


def findings(picture: Picture, strays: t.Iterable[Stray]) -> t.Iterator[Finding]:
    """One finding for each stream."""
    for one in strays:
        label, text, remedy = (one.stream.label,), detail(picture, one), _remedy(picture, one)
        if one.word == AHEAD:
            yield Finding("stream_copy_ahead", CRITICAL, label, text, remedy)
        else:
            yield Finding("stream_left_over", CRITICAL, label, text, remedy)


def held_back(found: t.Iterable[Finding], strays: t.Iterable[Stray]) -> t.Iterator[Finding]:
    """The findings, without advice that would destroy a stray copy."""
    of = {one.stream.label: one for one in strays if one.has_more}
    of.update({consumer.label: one for one in of.values() for consumer in one.stream.consumers})
    for finding in found:
        stray = of.get(finding.objects[0]) if finding.objects and finding.id.endswith(_MISLEADING) else None
        if stray is None:
            yield finding
        else:
            remedy = _AS_ANOTHER.format(stray.stream.label, stray.word)
            yield dataclasses.replace(finding, remedy=remedy, backup="", on_conflict="")
