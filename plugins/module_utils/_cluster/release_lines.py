# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What each release line does when the membership changes. Other code asks these functions."""

from __future__ import annotations

import shlex

from .._nats.release_lines import Line
from .picture.model import Consumer, Picture, Stream

# True for all versions. From 2.12 on, four servers with new names elected a leader and had no streams.
NO_NEW_NAMES = "Do not add servers with new names until quorum is restored: they can form a second, empty cluster."


def oldest_line(picture: Picture) -> Line:
    """The oldest version of the live servers. All of them can do what it can."""
    versions = [Line.of(server.version) for server in picture.servers if server.alive]
    return min(versions, key=lambda line: line.version, default=Line((0, 0, 0)))


def series(line: Line) -> str:
    """Such as `2.15`."""
    return f"{line.version[0]}.{line.version[1]}"


def can_evacuate(line: Line) -> bool:
    """SERVER.EVACUATE exists. Older versions answer nothing, or 10039."""
    return line.version >= (2, 15, 0)


def can_rescue(line: Line) -> bool:
    """META.RESCUE exists. Older versions do not answer."""
    return line.version >= (2, 15, 0)


def stepdown_takes_placement(line: Line) -> bool:
    """A step-down can name the next leader. 2.10 answers 10005, 10011 or 10003 to this."""
    return line.version >= (2, 11, 0)


def stream_peer_takes_id(line: Line) -> bool:
    """STREAM.PEER.REMOVE takes peer ids as well as names (2.12.6)."""
    return line.version >= (2, 12, 6)


def removal_pause(line: Line) -> float:
    """Seconds between two removals. On 2.10, streams still listed the removed server in 2 of 4 runs without a pause."""
    return 12.0 if line.version < (2, 11, 0) else 0.0


def keeps_removed_usage(line: Line) -> bool:
    """Until it restarts, a server still counts the last usage that a removed peer reported."""
    return line.version < (2, 14, 10)


def shows_membership_changes(line: Line) -> bool:
    """RAFTZ shows that a peer is being added. Before 2.12, this flag means something else.

    No version shows a removal that waits for the quorum.
    """
    return line.version >= (2, 12, 0)


def return_of_removed(line: Line) -> str:
    """When a removed server that starts again becomes a member again; the end of a sentence."""
    if line.version >= (2, 15, 0):
        return "about 5 minutes after its removal"
    if line.version >= (2, 12, 0):
        return "about 3 seconds after startup"
    return "a few seconds after startup"


def recovery_without_rescue(line: Line) -> str:
    """How to get a lost meta quorum back on versions without META.RESCUE."""
    name = series(line)
    if line.version < (2, 11, 0):
        return (
            f"On nats-server {name}, keep the survivors running: on their own, empty servers elect a leader that "
            "has no streams. Restart one dead server under its original name, with its disk or, if that is lost, "
            "an empty one. Start servers with empty disks one at a time, and wait for stream leaders after each. "
            f"Then remove the servers that remain dead. {NO_NEW_NAMES}"
        )
    if line.version < (2, 12, 0):
        return (
            f"On nats-server {name}, restart the dead servers under their original names, with their disks if "
            "possible. Start servers with empty disks one at a time, and wait for stream leaders after each. Do "
            "not use new names: the cluster would miscount its members."
        )
    return (
        f"On nats-server {name}, restart the dead servers under their original names. A server with its original "
        "disk votes immediately. With an empty disk, its vote counts only when all members are online. If the "
        "disks are lost, run the survivors alone for 90 seconds, then start all other servers. Otherwise, "
        "recently created streams can come back empty. Do not use new names: four such servers form a second, "
        "empty cluster."
    )


def stalled_by_leader(picture: Picture) -> str:
    """What an older meta leader blocks in a cluster of 2.15 and older servers, and the remedy; else nothing.

    From 2.15 on, the leader of a stream asks the meta leader for new replicas, and 2.14 does not answer. We saw this on
    2.14.9 with 2.15.2. A newer meta leader healed it within seconds.
    """
    meta = picture.meta
    if meta is None or not meta.leader:
        return ""
    leader = picture.server(meta.leader)
    newer = [one.label for one in picture.servers if one.peer in meta.voters and _asks_for_replicas(one.version)]
    if _asks_for_replicas(leader.version) or not newer:
        return ""
    return (
        f"The meta leader {leader.label} runs {leader.version}, while 2.15 or newer runs on {', '.join(newer)}. "
        "Streams led by a newer server get no new replicas until a newer server is meta leader. Run "
        f"jetstream_leader_stepdown with preferred {newer[0]}."
    )


def stalled_by_own_leader(picture: Picture, item: Stream | Consumer) -> str:
    """The remedy if the leader of a stream or consumer is too old to add replicas; else nothing.

    A meta leader of 2.15 leaves this to the leader of the item, and 2.14 cannot do it. We saw this on 2.14.10 with
    2.15.3. A newer leader healed it in 0.3 s. The upgrade of all servers with a copy healed it in 8 s. The upgrade of
    the leader alone let another old server lead.
    """
    meta = picture.meta
    if meta is None or not meta.leader or not item.group.leader:
        return ""
    first, leader = picture.server(meta.leader), picture.server(item.group.leader)
    if _asks_for_replicas(leader.version) or not _asks_for_replicas(first.version):
        return ""
    live = [picture.server(replica.peer) for replica in item.group.replicas if replica.alive]
    newer = sorted(server.label for server in live if _asks_for_replicas(server.version))
    older = sorted(server.label for server in live if not _asks_for_replicas(server.version))
    why = (
        f"The {item.kind} leader {leader.label} ({leader.version}) cannot add replicas while {first.label} "
        f"({first.version}) is meta leader."
    )
    if not newer:
        return f"{why} Upgrade {' and '.join(older)}."
    step = step_down_advice(picture, item, newer[0])
    return f"{why} Make {newer[0]} the {item.kind} leader: {step}. Or upgrade {' and '.join(older)}."


def step_down_advice(picture: Picture, item: Stream | Consumer, successor: str) -> str:
    """How to make a server the leader with the `nats` CLI."""
    names = [item.name] if isinstance(item, Stream) else [item.stream, item.name]
    command = shlex.join(["nats", item.kind, "cluster", "step-down", *names])
    if stepdown_takes_placement(oldest_line(picture)):
        return f"{command} --preferred {shlex.quote(successor)}"
    return f"{command}. Repeat that until {successor} is the leader"


def _asks_for_replicas(version: str) -> bool:
    return Line.of(version).version >= (2, 15, 0)


def known_dangers(line: Line) -> tuple[str, ...]:
    """Known defects of a version that can lose data during a recovery."""
    found = []
    if line.snapshot_can_desync:
        found.append(
            "a snapshot can desynchronize a replicated stream (nats-server 7655), so upgrade before taking backups"
        )
    if line.parallel_restores(clustered=True) == 1:
        found.append("parallel restores can crash the server (nats-server 7503)")
    if line.version < (2, 14, 0) and line.snapshot_can_desync:
        found.append(
            "a peer removal without quorum reports success, and a minority of servers then counts fewer members "
            "(nats-server 7581)"
        )
    if (2, 12, 0) <= line.version < (2, 15, 0):
        found.append("scaling a stream without quorum down to one replica can delete its only live replica")
    if line.version < (2, 11, 0):
        found.append("two consecutive peer removals can leave a removed server in stream peer lists")
    return tuple(found)
