# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What is wrong or risky in a picture, each with its arithmetic and its remedy; pure."""

from __future__ import annotations

import dataclasses
import shlex
import typing as t

from ..._base import text
from ..._nats.release_lines import Line
from ..._snapshot.states import Key
from .. import commands
from ..changes.plan import connected_to
from ..picture.holdings import Held as One
from ..picture.holdings import moment
from ..picture.inventory import Inventory
from ..picture.model import Consumer, Picture, Server, Stream
from ..placement import replacements, why_not
from ..quorum import majority
from ..release_lines import (
    NO_NEW_NAMES,
    can_evacuate,
    can_rescue,
    known_dangers,
    oldest_line,
    recovery_without_rescue,
    shows_membership_changes,
    stalled_by_leader,
    stalled_by_own_leader,
)
from .disks import hindrance, make_room, of_server, refuses_writes
from .finding import CRITICAL, INFO, SEVERITIES, WARNING, Finding

Found = t.Iterator[Finding]
QUORUM_FIRST = (
    "First bring back the quorum of the meta group: see meta_quorum_lost. Nothing can be changed before that."
)
# These remedies work without a quorum, or help to get it back.
_WITHOUT_QUORUM = frozenset(
    {
        "clock_skew",
        "duplicate_server_name",
        "jetstream_disabled",
        "meta_quorum_lost",
        "server_unhealthy",
        "several_meta_groups",
        "streams_not_listed",
        "writes_refused",
    }
)
Item = t.Union[Stream, Consumer]
#: What servers without running JetStream hold alone, by the servers' labels.
Held = t.Mapping[str, Inventory]


def _meta_quorum(picture: Picture) -> Found:
    meta = picture.meta
    if meta is None:
        return
    count = f"{len(meta.voters)} of {meta.size} members answer and {text.needed(meta.needed)}"
    dead = meta.members - picture.alive
    if meta.changing and shows_membership_changes(oldest_line(picture)):
        detail = "A change of the membership is not finished yet."
        remedy = "Wait until it is finished. If the quorum is lost, the servers finish it when the quorum is back."
        yield Finding("membership_change_pending", WARNING, _labels(picture, meta.changing), detail, remedy)
    if not meta.has_quorum:
        silent = [view for view in meta.views if not view.leader]
        signs = f"{len(silent)} of {len(meta.views)} live servers know no leader"
        line = oldest_line(picture)
        remedy = "Start the dead servers again with their disks."
        if can_rescue(line):
            remedy += (
                " If they are gone for good, run jetstream_meta_rescue, then jetstream_peer_remove for each of them."
                f" {NO_NEW_NAMES}"
            )
        else:
            remedy += f" {recovery_without_rescue(line)}"
        yield Finding("meta_quorum_lost", CRITICAL, _labels(picture, dead), f"{count}; {signs}.", remedy)
        return
    if not meta.leader:
        remedy = "Look again in half a minute. If it lasts, check the routes between the servers, and their logs."
        yield Finding("meta_no_leader", CRITICAL, (), f"{count}, but they have not agreed on a leader.", remedy)
    if meta.tolerated == 0 and meta.size > 1:
        out = meta.members - meta.voters
        names, enough = picture.names(out), len(meta.voters) > majority(meta.size - len(out))
        add = "" if enough else "add a server, and then "
        remedy = f"Start {names} again. If that is impossible: {add}run jetstream_peer_remove for {names}."
        remedy = remedy if out else "Add a server: 3 members survive the loss of one."
        detail = f"{count}. If one more is lost, no stream can be created or changed."
        yield Finding("meta_quorum_at_edge", WARNING, _labels(picture, meta.voters), detail, remedy)
    if meta.size % 2 == 0:
        detail = (
            f"{meta.size} members need {majority(meta.size)} votes. They survive no more losses than {meta.size - 1}"
            " members."
        )
        remedy = "Add a server." if meta.size == 2 else "Add a server, or evacuate one, stop it and remove it."
        yield Finding("meta_even_size", WARNING if meta.size == 2 else INFO, (), detail, remedy)
    if meta.rescue:
        detail = f"A rescue has lowered the quorum to {meta.needed} of {meta.size} for at most 5 minutes."
        remedy = "Remove the dead servers now, before it ends."
        yield Finding("meta_rescue_in_force", WARNING, (), detail, remedy)


def _left_out(picture: Picture) -> Found:
    """Servers with the old log of the meta group, which a smaller group around them does not know."""
    meta = picture.meta
    if meta is None or not meta.leader:
        return
    # The log of a removed server is shorter than the leader's, which has the removal in it.
    led = {view.peer: view.log for view in meta.views}[meta.leader]
    old = [one for one in meta.views if one.peer not in meta.members and one.members > meta.members and one.log >= led]
    if not old:
        return
    peers = [view.peer for view in old]
    names, new = picture.names(peers), picture.names(meta.members)
    detail = (
        f"{new} have formed a meta group of {meta.size} without {names}. This happens when servers with empty disks"
        f" have too few routes. Clients see none of the streams on {names}."
    )
    remedy = (
        f"Do not restart {names}, and copy its store_dir now. Back up what clients have created since. Then stop {new},"
        " and empty their disks. List every member in their cluster.routes, also the server itself. Start them again:"
        f" {names} then leads, with all that it has."
    )
    yield Finding("survivor_left_out", CRITICAL, _labels(picture, peers), detail, remedy)


def _members(picture: Picture) -> Found:
    meta = picture.meta
    if meta is None:
        return
    for peer in sorted(meta.members - picture.alive):
        detail = (
            f"It has not answered for {picture.watched:.0f} s ({picture.looks} requests), and still counts as a member."
        )
        remedy = "Start it again under this name. If it is gone for good, run jetstream_peer_remove."
        connected = connected_to(picture, {peer})
        if connected:
            detail += f" It still has an open connection to {', '.join(connected)}, so it may be frozen."
            remedy = f"Look at its host. If nats-server hangs there, kill it. {remedy}"
        yield Finding("member_dead", CRITICAL, _labels(picture, {peer}), detail, remedy)
    for server in picture.servers:
        if server.alive and server.jetstream and not server.member:
            detail = (
                f"It runs JetStream and reports {server.health or 'nothing'}, but it is not a member of the meta group."
            )
            remedy = (
                "It gets no streams. If you removed it, it becomes a member again in 5 minutes. Otherwise restart it."
            )
            yield Finding("zombie_server", WARNING, (server.label,), detail, remedy)
        elif server.alive and server.member and not server.jetstream:
            detail = (
                "It is a member and answers, but its JetStream is off. It does not vote, and its copies cannot be used."
            )
            remedy = "Check its log, its configuration and its disk, then restart it."
            if server.went_off:
                detail += " It went off while the server ran. This happens when the server cannot write to its disk."
                remedy = f"Read its log. {make_room(server)}"
            yield Finding("jetstream_disabled", CRITICAL, (server.label,), detail, remedy)
        elif server.alive and server.member and server.health not in ("ok", "") and not refuses_writes(server):
            remedy = "Look again in half a minute. If it lasts, read its log."
            yield Finding("server_unhealthy", WARNING, (server.label,), f"It reports: {server.health}.", remedy)
    if meta.differing:
        detail = f"They do not have the same members as the majority: {picture.names(meta.members)}."
        remedy = "Look again in a minute. If it lasts, these servers have missed a change: restart them."
        yield Finding("meta_members_differ", WARNING, _labels(picture, meta.differing), detail, remedy)
    if len(meta.claims) > 1:
        remedy = "Look again in half a minute. If it lasts, the servers cannot all reach each other."
        detail = f"Servers name different meta leaders: {picture.names(meta.claims)}."
        yield Finding("meta_leaders_differ", CRITICAL, _labels(picture, meta.claims), detail, remedy)


def _servers(picture: Picture) -> Found:
    live = [server for server in picture.servers if server.alive]
    versions = {server.label: server.version for server in live}
    if picture.other_domains:
        detail = f"Servers of other JetStream domains answer too: {', '.join(map(repr, picture.other_domains))}."
        remedy = "Set the option domain to the one that you mean."
        severity = WARNING if picture.ambiguous else INFO
        yield Finding("several_meta_groups", severity, (), detail, remedy)
    if picture.duplicates:
        shared = ", ".join(picture.duplicates)
        detail = f"More than one live server is named {shared}. They share a peer id, so their votes cannot be counted."
        remedy = "Stop the server that was started by mistake. Give it a name of its own before it starts again."
        yield Finding("duplicate_server_name", CRITICAL, picture.duplicates, detail, remedy)
    if len({Line.of(version).version[:2] for version in versions.values()}) > 1:
        detail = f"{', '.join(f'{name}: {version}' for name, version in sorted(versions.items()))}."
        remedy = "Finish the upgrade before anything else is changed."
        if any(can_evacuate(Line.of(version)) for version in versions.values()):
            remedy += " While 2.15 runs beside an older version, scaling, moving and evacuating stall."
        remedy += f" {stalled_by_leader(picture)}" if stalled_by_leader(picture) else ""
        yield Finding("mixed_lines", WARNING, tuple(sorted(versions)), detail, remedy)
    for version in sorted(set(versions.values())):
        dangers = known_dangers(Line.of(version))
        if dangers:
            ones = tuple(sorted(name for name, one in versions.items() if one == version))
            detail = f"{version}: {'; '.join(dangers)}."
            remedy = "Upgrade to the newest release of 2.15. Until then, do not do what is named here."
            yield Finding("line_with_data_loss_bugs", INFO, ones, detail, remedy)
    for server in live:
        yield from _server(server)


def _server(server: Server) -> Found:
    yield from of_server(server)
    if server.unlisted:
        detail = "It answers, but did not list its streams in time. Streams that only it has were not looked at."
        remedy = "Look again, with a longer request_timeout. If it lasts, read its log."
        yield Finding("streams_not_listed", WARNING, (server.label,), detail, remedy)
    if abs(server.clock_skew) > 2.0:
        detail = f"Its clock differs by {server.clock_skew:+.1f} s from the clock of the host that looks."
        yield Finding("clock_skew", WARNING, (server.label,), detail, "Synchronize the clocks (NTP, chrony).")
    if int(server.usage.get("ha_assets") or 0) > 1000:
        detail = f"It has {server.usage['ha_assets']} raft groups. After a loss, elections take long."
        yield Finding("many_ha_assets", INFO, (server.label,), detail, "Spread the streams over more servers.")
    if server.pending_requests > 100:
        detail = f"{server.pending_requests} requests to the JetStream API are waiting."
        yield Finding(
            "api_requests_pending",
            WARNING,
            (server.label,),
            detail,
            "Let clients send fewer requests to the JetStream API.",
        )
    if any(char.isspace() for char in server.name + server.cluster + server.domain):
        detail = "There is white space in the name of the server, its cluster or its domain."
        remedy = (
            "Some tools cannot use such names. A server with another name is a new member. So add a server with a good"
            " name first. Then evacuate this one, stop it and remove it."
        )
        yield Finding("white_space_in_name", INFO, (server.label,), detail, remedy)


def _labels(picture: Picture, peers: t.Iterable[str]) -> tuple[str, ...]:
    return tuple(sorted(picture.server(peer).label for peer in peers))


def find(picture: Picture, others: t.Iterable[Finding] = ()) -> tuple[Finding, ...]:
    """All findings and `others`, the most serious first."""
    found = [*others, *_meta_quorum(picture), *_members(picture), *_servers(picture), *of_groups(picture)]
    if picture.meta and not picture.meta.has_quorum:
        found = [one if one.id in _WITHOUT_QUORUM else dataclasses.replace(one, remedy=QUORUM_FIRST) for one in found]
    split = list(_left_out(picture))
    if split:
        # The other remedies are for the new group. A restart or a restore would end the chance to go back.
        found = [*split, *(dataclasses.replace(one, remedy="First see survivor_left_out.", backup="") for one in found)]
    return tuple(sorted(found, key=lambda one: SEVERITIES.index(one.severity)))


# ------------------------------------------------------------
# What is wrong or risky with streams and consumers; pure.


def _replace(picture: Picture, dead: t.Iterable[str], first: str = "") -> str:
    """What to do about dead replicas. New servers get copies only after the dead ones are removed."""
    names = picture.names(dead)
    return (
        f"Start {names} again with the old disk. If that is impossible: {first}run jetstream_peer_remove for {names}."
    )


def _make_replicas(picture: Picture, stream: Stream, item: Item) -> str:
    """What to do about replicas that are fewer than asked for, none of them dead."""
    dead = frozenset(server.peer for server in picture.servers if not server.alive)
    onto, lacking = replacements(picture, stream, dead)
    held_up = stalled_by_own_leader(picture, item) or stalled_by_leader(picture)
    if len(onto) < lacking:
        why = why_not(picture, stream, dead)
        add = f"Add a server that fits: it gets a copy within seconds. No present server can take one ({why})."
        return f"{add} {held_up}".strip()
    return held_up or "The copy is being made. Look again in half a minute. If it lasts, read the log of its leader."


def _quorum(picture: Picture, item: Item, alone: dict[str, list[str]]) -> Found:
    group = item.group
    voters, label = len(group.voters), (item.label,)
    if voters <= 1:
        holder = picture.names(group.peers)
        if group.live:
            alone.setdefault(f"{item.kind}|{holder}", []).append(item.label)
        if group.live and not group.leader:
            remedy = f"Look again in half a minute. If it lasts, read the log of {holder}."
            remedy = hindrance(picture, group.peers) or remedy
            yield Finding(
                f"{item.kind}_no_leader",
                WARNING,
                label,
                f"Its only copy is on {holder}, which does not lead it.",
                remedy,
            )
        return
    count = f"{group.live} of {voters} replicas are on live members and {text.needed(group.needed)}"
    if not group.has_quorum:
        silent = [replica.peer for replica in group.voters if not replica.alive]
        detail = f"{count}; dead: {picture.names(silent)}. STREAM.INFO and healthz may say that all is well."
        remedy = (
            "Start a dead server again with its disk. If they are gone for good, run jetstream_peer_remove for each of"
            " them: the cluster keeps the live copy and makes new ones from it. Do not change the stream before that."
        )
        yield Finding(f"{item.kind}_quorum_lost", CRITICAL, label, detail, remedy)
        return
    if not group.leader:
        remedy = "Look again in half a minute. If it lasts, restart the servers with its replicas, one after the other."
        remedy = hindrance(picture, group.peers) or remedy
        yield Finding(f"{item.kind}_no_leader", CRITICAL, label, f"{count}, but none of them leads.", remedy)
    if group.live == group.needed and group.live < voters:
        detail = f"{count}. If one more is lost, it stops."
        remedy = _replace(picture, [replica.peer for replica in group.voters if not replica.alive])
        yield Finding(f"{item.kind}_quorum_at_edge", WARNING, label, detail, remedy)


def _copies(picture: Picture, stream: Stream, item: Item) -> Found:
    group, label = item.group, (item.label,)
    ghosts = [replica.peer for replica in group.replicas if replica.ghost]
    if ghosts:
        detail = f"It lists a replica on {picture.names(ghosts)}, which is not a member of the meta group."
        remedy = (
            "Run jetstream_peer_remove with the option stream. Version 2.10 leaves such entries after two removals."
        )
        if picture.meta and group.leader in picture.meta.differing:
            remedy = f"{picture.server(group.leader).label} leads it and has missed a change: see meta_members_differ."
        yield Finding(f"{item.kind}_ghost_peer", WARNING, label, detail, remedy)
    have = len([replica for replica in group.voters if not replica.ghost])
    if have < group.wanted and group.live:
        states = "all of them current" if not group.behind else "not all of them current"
        detail = f"It has {have} of {group.wanted} replicas, {states}."
        yield Finding(f"{item.kind}_missing_replicas", WARNING, label, detail, _make_replicas(picture, stream, item))
    for replica in group.behind:
        last = next((one.last_seq for one in group.replicas if one.peer == group.leader), 0)
        detail = f"The copy on {replica.name or replica.peer} is at {replica.last_seq}, the leader's at {last}."
        remedy = (
            hindrance(picture, group.peers)
            or "Wait until it has caught up. Before that, this copy does not protect you."
        )
        yield Finding(f"{item.kind}_replica_behind", WARNING, label, detail, remedy)
    absent = [one.peer for one in group.replicas if one.alive and not one.present and not one.pending]
    if absent and group.leader and all(picture.server(peer).seen for peer in absent):
        detail = f"{picture.names(absent)} should have a copy, but does not list one."
        remedy = hindrance(picture, group.peers) or "Wait a minute. If it lasts, read the log of that server."
        yield Finding(f"{item.kind}_replica_absent", WARNING, label, detail, remedy)
    if group.desired:
        status = group.desired.get("status") or {}
        detail = f"It is being moved or scaled: {status.get('description') or 'no status'}."
        remedy = (
            hindrance(picture, group.peers)
            or stalled_by_own_leader(picture, item)
            or "Wait until this is finished before you take a server away."
        )
        if stream.waits_for:
            remedy = (
                f"It waits for its consumer {stream.waits_for}, which has its only copy on a dead server. Start that"
                " server again with its disk. If it is gone for good, delete the consumer."
            )
        yield Finding(f"{item.kind}_moving", INFO, label, detail, remedy)


def _placement(picture: Picture, stream: Stream) -> Found:
    dead = frozenset(replica.peer for replica in stream.group.replicas if not replica.alive)
    onto, lacking = replacements(picture, stream, dead) if dead else ([], 0)
    if len(onto) < lacking:
        why = why_not(picture, stream, dead)
        takers = f"only {text.count(len(onto), 'server')}" if onto else "no server"
        detail = f"It has lost {lacking} of its replicas, and {takers} can take a new one: {why}."
        remedy = _replace(picture, dead, "add a server that fits, or change the placement, and then ")
        yield Finding("placement_cannot_be_met", WARNING, (stream.label,), detail, remedy)


def _limits(stream: Stream) -> Found:
    counts = {"max_msgs": stream.messages, "max_bytes": stream.bytes, "max_consumers": len(stream.consumers)}
    for name, limit in stream.limits.items():
        if counts[name] >= limit * 0.95:
            detail = f"It has nearly reached its {name}: {counts[name]} of {limit}."
            remedy = (
                f"Raise {name}, unless this is meant. At the limit, the server deletes the oldest messages (discard"
                " old) or refuses new ones (discard new)."
            )
            yield Finding("stream_near_limit", INFO, (stream.label,), detail, remedy)


def _ahead(stream: Stream, consumer: Consumer) -> Found:
    furthest = max(consumer.delivered, consumer.ack_floor)
    if stream.group.leader and consumer.group.leader and furthest > stream.last_seq:
        detail = f"It is at sequence {furthest}, but its stream ends at {stream.last_seq}. It skips those between."
        remedy = "The stream was restored or rolled back. Reset the consumer, or delete it and create it again."
        yield Finding("consumer_ahead_of_stream", CRITICAL, (consumer.label,), detail, remedy)


def _alone(alone: t.Mapping[str, list[str]]) -> Found:
    for key, labels in sorted(alone.items()):
        kind, holder = key.split("|", 1)
        detail = f"The only copy is on {holder}. If {holder} is lost, this data is lost."
        remedy = "Give them 3 replicas, or back them up. A backup of a stream contains its consumers."
        yield Finding(f"{kind}_single_copy", INFO, tuple(labels), detail, remedy)


def of_groups(picture: Picture) -> Found:
    """Findings about every stream and consumer. Items with a single copy share one finding for each server."""
    alone: dict[str, list[str]] = {}
    for stream in picture.streams:
        yield from _quorum(picture, stream, alone)
        yield from _copies(picture, stream, stream)
        if picture.meta:
            yield from _placement(picture, stream)
        yield from _limits(stream)
        for consumer in stream.consumers:
            yield from _quorum(picture, consumer, alone)
            yield from _copies(picture, stream, consumer)
            yield from _ahead(stream, consumer)
    yield from _alone(alone)


# ------------------------------------------------------------
# Findings about streams and consumers whose only copy is on a server that does not list it; pure.


def by_item(held: Held) -> list[tuple[One, list[str]]]:
    """Each stream or consumer once, with the labels of the servers that may have it."""
    servers: dict[tuple[str, str, str], list[str]] = {}
    items: dict[tuple[str, str, str], One] = {}
    for label, inventory in held.items():
        for one in inventory.unseen:
            servers.setdefault(one.key, []).append(label)
            items[one.key] = one
    return [(items[key], servers[key]) for key in sorted(items)]


def _state(picture: Picture, label: str) -> str:
    """Why a server does not list what it has."""
    server = next(one for one in picture.servers if one.label == label)
    if server.alive:
        return "it runs, and its JetStream is off"
    routed = connected_to(picture, {server.peer})
    if routed:
        return f"it does not answer, but its connection to {', '.join(routed)} is open"
    return "dead"


def on_silent_servers(picture: Picture, held: Held) -> t.Iterator[Finding]:
    """What only these servers have, and the accounts for which this is not known."""
    for one, servers in by_item(held):
        names = " or ".join(servers)
        where = " or ".join(f"{label} ({_state(picture, label)})" for label in servers)
        detail = f"No live server has it. Its only copy is on {where}."
        if one.source == "backup":
            detail = (
                f"No live server has it. It was backed up at {moment(one.as_of or 0.0)}. Unless somebody deleted it"
                f" after that, its only copy is on {where}."
            )
        backup = f"{one.backup}, of {moment(one.backup_taken)}" if one.backup_taken is not None else "a backup"
        remedy = (
            f"Start {names} again with the old disk. If that is impossible: run jetstream_peer_remove for {names}, then"
            f" restore it from {backup}."
        )
        kind = "consumer" if one.consumer else "stream"
        yield Finding(f"{kind}_only_on_dead_server", CRITICAL, (one.label,), detail, remedy)
    unknown = sorted({account for inventory in held.values() for account in inventory.unknown})
    if unknown:
        detail = f"It is not known which streams of these accounts only {', '.join(sorted(held))} had."
        remedy = "Give the credentials of these accounts in accounts, or an earlier result in last_picture."
        yield Finding("dead_server_holdings_unknown", WARNING, tuple(unknown), detail, remedy)


def unasked_accounts(picture: Picture, held: Held, silent: t.Mapping[str, str]) -> t.Iterator[Finding]:
    """Accounts whose login or request failed. Without a meta leader none can answer, and that has its own finding."""
    if picture.meta and picture.meta.has_quorum and picture.meta.leader:
        reasons = {**{name: why for one in held.values() for name, why in one.silent.items()}, **silent}
        remedy = "Correct its credentials and permissions. Until then, streams that no live server has are not found."
        for name, why in sorted(reasons.items()):
            yield Finding("account_not_checked", CRITICAL, (name,), why, remedy)


def without_server(streams: t.Collection[Key], losses: t.Iterable[Finding]) -> t.Iterator[Finding]:
    """`losses`, and streams that their account lists but no server has: one finding for each stream.

    Such a stream cannot be restored before it has a server again, although a loss may say so.
    """
    labels = {f"{account} > {stream}": stream for account, stream in streams}
    lost: dict[str, Finding] = {}
    for loss in losses:
        if loss.objects[0] in labels:
            lost[loss.objects[0]] = loss
        else:
            yield loss
    for label, stream in labels.items():
        detail = "Its account lists it, but no server has a copy. All members of the cluster answer."
        remedy = "Start a server that fits its placement: the stream comes back there, empty."
        if label in lost:
            detail += f" {lost[label].detail}"
            if lost[label].backup:
                remedy += f" Then restore it: {commands.restore_from({lost[label].backup: ''})[0]}."
        remedy += f" If it is not needed, delete it: nats stream rm --force {shlex.quote(stream)}"
        remedy += " (The command works, although it ends with a timeout.)"
        yield Finding("stream_missing", CRITICAL, (label,), detail, remedy)
