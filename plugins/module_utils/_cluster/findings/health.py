# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What is wrong or risky in a picture, each with its arithmetic and its remedy; pure."""

from __future__ import annotations

import dataclasses
import shlex
import typing as t

from ..._base import text
from ..._base.times import MAX_SKEW
from ..._nats.release_lines import Line, ServerText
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
QUORUM_FIRST = "Restore the meta group's quorum first: see meta_quorum_lost. No changes are possible until then."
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


def _lone_server(picture: Picture) -> Server | None:
    """The only member of its meta group, if no other server is connected to it."""
    members = picture.meta.members if picture.meta and picture.meta.size == 1 else ()
    return next((one for one in map(picture.server, members) if one.alive and not (one.routes or one.gateways)), None)


def _waits_for_peers(picture: Picture, server: Server) -> bool:
    """Whether a lone server fails its health check only because it is alone."""
    if server != _lone_server(picture) or server.health in ("ok", "") or picture.meta is None:
        return False
    errors = [error for _account, _stream, error in server.health_errors] or [server.health]
    return not picture.meta.leader or all(ServerText.NO_RAFT_GROUP in one for one in errors)


def _single_member(picture: Picture, server: Server, *, led: bool) -> Finding:
    """Servers start no Raft group before their first route, and keep none for a replicated stream with one peer."""
    name, detail = server.label, f"{server.label} is the only member of the meta group."
    remedy = f"Start a server with a new name and a route to {name}."
    if not led:
        return Finding("meta_single_member", WARNING, (name,), detail, f"{remedy} Keep the disk of {name}.")
    if _waits_for_peers(picture, server):
        detail += " Its streams work, but /healthz returns 503 until the replicated ones get a second replica."
    remedy += (
        f" Until it has joined, do not restart {name}: JetStream would stay down. Disable restarts on a failed health "
        "check, or let Kubernetes probes and load balancers use /healthz?js-server-only=true."
    )
    return Finding("meta_single_member", WARNING, (name,), detail, remedy)


def _meta_quorum(picture: Picture) -> Found:
    meta = picture.meta
    if meta is None:
        return
    count = (
        f"The meta group has {text.count_of(len(meta.voters), meta.size, 'voter')} online and needs "
        f"{meta.needed} for quorum"
    )
    dead = meta.members - picture.alive
    if meta.changing and shows_membership_changes(oldest_line(picture)):
        detail = "A membership change is in progress."
        remedy = "Wait for it to finish. If quorum is lost, the change completes once quorum is restored."
        yield Finding("membership_change_pending", WARNING, _labels(picture, meta.changing), detail, remedy)
    if not meta.has_quorum:
        silent = [view for view in meta.views if not view.leader]
        signs = f"The meta leader is unknown to {text.count_of(len(silent), len(meta.views), 'live server')}"
        line = oldest_line(picture)
        remedy = "Restart the dead servers with their original disks."
        if can_rescue(line):
            remedy += (
                " If they are permanently lost, run jetstream_meta_rescue, then jetstream_peer_remove for each "
                f"of them. {NO_NEW_NAMES}"
            )
        else:
            remedy += f" {recovery_without_rescue(line)}"
        yield Finding("meta_quorum_lost", CRITICAL, _labels(picture, dead), f"{count}. {signs}.", remedy)
        return
    if lone := _lone_server(picture):
        yield _single_member(picture, lone, led=bool(meta.leader))
    if not meta.leader:
        remedy = "Check again in 30 seconds. If this persists, check the cluster routes and the server logs."
        if lone:
            remedy = (
                f"A server that starts alone elects no leader. Start a server with a new name and a route to "
                f"{lone.label}. JetStream then resumes with its data."
            )
        yield Finding("meta_no_leader", CRITICAL, (), f"{count}, but has not elected a leader.", remedy)
    if meta.tolerated == 0 and meta.size > 1:
        out = meta.members - meta.voters
        names, enough = picture.names(out), len(meta.voters) > majority(meta.size - len(out))
        add = "" if enough else "add a server, then "
        remedy = f"Restart {names}. If that is impossible, {add}run jetstream_peer_remove for {names}."
        remedy = remedy if out else "Add a server: a meta group of 3 tolerates one server failure."
        detail = f"{count}. If another server fails, streams cannot be created or updated."
        yield Finding("meta_quorum_at_edge", WARNING, _labels(picture, meta.voters), detail, remedy)
    if meta.size % 2 == 0:
        detail = (
            f"A meta group of {meta.size} servers needs {majority(meta.size)} votes, so it tolerates no more "
            f"failures than a group of {meta.size - 1}."
        )
        remedy = "Add a server." if meta.size == 2 else "Add a server, or evacuate, stop and remove one."
        yield Finding("meta_even_size", WARNING if meta.size == 2 else INFO, (), detail, remedy)
    if meta.rescue:
        detail = (
            f"A rescue has lowered the quorum to {text.count_of(meta.needed, meta.size, 'member')} for up to 5 minutes."
        )
        remedy = "Remove the dead servers now, before the rescue expires."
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
        f"{new} formed a meta group of {text.count(meta.size, 'member')} without {names}. This happens when "
        f"servers with empty disks have incomplete routes. Clients cannot see the streams on {names}."
    )
    remedy = (
        f"Do not restart {names}, and copy the store_dir there now. Back up any data that clients have created "
        f"since. Then stop {new}, and wipe their store directories. List every member in their cluster.routes, "
        f"including the server itself. Start them again: leadership then returns to {names}, with all data "
        "stored there."
    )
    yield Finding("survivor_left_out", CRITICAL, _labels(picture, peers), detail, remedy)


def _members(picture: Picture) -> Found:
    meta = picture.meta
    if meta is None:
        return
    for peer in sorted(meta.members - picture.alive):
        detail = (
            f"The server has not responded for {picture.watched:.0f} s ({text.count(picture.looks, 'request')}), "
            "but is still a meta group member."
        )
        remedy = (
            "Restart the server with its disk and its name, which loses nothing. If it is permanently lost, run "
            "jetstream_peer_remove."
        )
        connected = connected_to(picture, {peer})
        if connected:
            detail += f" It is still connected to {', '.join(connected)}, so it may be frozen."
            remedy = f"Check the host, and kill nats-server if it hangs. {remedy}"
        yield Finding("member_dead", CRITICAL, _labels(picture, {peer}), detail, remedy)
    for server in picture.servers:
        if server.alive and server.jetstream and not server.member:
            detail = (
                f"The server runs JetStream (health: {server.health or 'unknown'}), but is not a meta group member."
            )
            remedy = "It receives no streams. If you removed it, it can rejoin within 5 minutes. If not, restart it."
            yield Finding("zombie_server", WARNING, (server.label,), detail, remedy)
        elif server.alive and server.member and not server.jetstream:
            detail = (
                "The server is a meta group member and responds, but its JetStream is disabled. It does not "
                "vote, and its replicas are unavailable."
            )
            remedy = "Check the server's log, configuration and disk, then restart it."
            if server.went_off:
                detail += " JetStream shut down at runtime, which happens when a disk write fails."
                remedy = f"Check the server log. {make_room(server)}"
            yield Finding("jetstream_disabled", CRITICAL, (server.label,), detail, remedy)
        elif server.alive and server.member and server.health not in ("ok", ""):
            if refuses_writes(server) or _waits_for_peers(picture, server):
                continue
            remedy = "Check again in 30 seconds. If this persists, read the server log."
            yield Finding(
                "server_unhealthy",
                WARNING,
                (server.label,),
                f"The server's health check reports: {server.health}.",
                remedy,
            )
    if meta.differing:
        detail = f"The reported meta group membership differs from the majority's ({picture.names(meta.members)})."
        remedy = (
            "Check again in a minute. If this persists, restart each affected server: it missed a membership change."
        )
        yield Finding("meta_members_differ", WARNING, _labels(picture, meta.differing), detail, remedy)
    if len(meta.claims) > 1:
        remedy = "Check again in 30 seconds. If this persists, check for a network partition between the servers."
        detail = f"Servers report different meta leaders: {picture.names(meta.claims)}."
        yield Finding("meta_leaders_differ", CRITICAL, _labels(picture, meta.claims), detail, remedy)


def _servers(picture: Picture) -> Found:
    live = [server for server in picture.servers if server.alive]
    versions = {server.label: server.version for server in live}
    if picture.other_domains:
        detail = f"Servers in other JetStream domains also responded: {', '.join(map(repr, picture.other_domains))}."
        remedy = "Set domain to select one."
        severity = WARNING if picture.ambiguous else INFO
        yield Finding("several_meta_groups", severity, (), detail, remedy)
    if picture.duplicates:
        shared = ", ".join(picture.duplicates)
        detail = f"More than one live server is named {shared}. They share a peer ID, so their votes cannot be counted."
        remedy = "Stop the server that was started by mistake. Assign it a unique name before restarting it."
        yield Finding("duplicate_server_name", CRITICAL, picture.duplicates, detail, remedy)
    if len({Line.of(version).version[:2] for version in versions.values()}) > 1:
        detail = (
            "The servers run different release series "
            f"({', '.join((f'{name}: {version}' for name, version in sorted(versions.items())))})."
        )
        remedy = "Finish the upgrade before making other changes."
        if any(can_evacuate(Line.of(version)) for version in versions.values()):
            remedy += " Scaling, moves and evacuations stall while 2.15 runs alongside an older version."
        remedy += f" {stalled_by_leader(picture)}" if stalled_by_leader(picture) else ""
        yield Finding("mixed_lines", WARNING, tuple(sorted(versions)), detail, remedy)
    for version in sorted(set(versions.values())):
        dangers = known_dangers(Line.of(version))
        if dangers:
            ones = tuple(sorted(name for name, one in versions.items() if one == version))
            detail = f"Known bugs in nats-server {version}: {'; '.join(dangers)}."
            remedy = "Upgrade to the latest 2.15 release. Until then, avoid the affected operations."
            yield Finding("line_with_data_loss_bugs", INFO, ones, detail, remedy)
    for server in live:
        yield from _server(server)


def _server(server: Server) -> Found:
    yield from of_server(server)
    if server.unlisted:
        detail = (
            "The server responds, but did not list its streams in time. Streams stored only there were not checked."
        )
        remedy = "Check again with a longer request_timeout. If this persists, read the server log."
        yield Finding("streams_not_listed", WARNING, (server.label,), detail, remedy)
    if abs(server.clock_skew) > MAX_SKEW:
        detail = f"The server clock differs by {server.clock_skew:+.1f} s from the host running this check."
        yield Finding("clock_skew", WARNING, (server.label,), detail, "Synchronize the clocks (NTP, chrony).")
    if int(server.usage.get("ha_assets") or 0) > 1000:
        detail = (
            f"The server has {server.usage['ha_assets']} Raft groups, so leader elections after a failure are slow."
        )
        yield Finding("many_ha_assets", INFO, (server.label,), detail, "Spread the streams over more servers.")
    if server.pending_requests > 100:
        detail = f"{server.pending_requests} JetStream API requests are pending."
        yield Finding(
            "api_requests_pending",
            WARNING,
            (server.label,),
            detail,
            "Reduce the rate of JetStream API requests from clients.",
        )
    if any(char.isspace() for char in server.name + server.cluster + server.domain):
        detail = "The server, cluster or domain name contains whitespace."
        remedy = (
            "Some tools cannot handle such names. A renamed server counts as a new member, so first add a "
            "server without whitespace in its names. Then evacuate, stop and remove this one."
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
        found = [
            *split,
            *(dataclasses.replace(one, remedy="Resolve survivor_left_out first.", backup="") for one in found),
        ]
    return tuple(sorted(found, key=lambda one: SEVERITIES.index(one.severity)))


# ------------------------------------------------------------
# What is wrong or risky with streams and consumers; pure.


def _replace(picture: Picture, dead: t.Iterable[str], first: str = "") -> str:
    """What to do about dead replicas. New servers get copies only after the dead ones are removed."""
    names = picture.names(dead)
    return (
        f"Restart {names} with the original disk. If that is impossible, {first}run jetstream_peer_remove for {names}."
    )


def _make_replicas(picture: Picture, stream: Stream, item: Item) -> str:
    """What to do about replicas that are fewer than asked for, none of them dead."""
    dead = frozenset(server.peer for server in picture.servers if not server.alive)
    onto, lacking = replacements(picture, stream, dead)
    held_up = stalled_by_own_leader(picture, item) or stalled_by_leader(picture)
    if len(onto) < lacking:
        why = why_not(picture, stream, dead)
        add = (
            "Add an eligible server: it receives a replica within seconds. Too few existing servers are eligible "
            f"({why})."
        )
        return f"{add} {held_up}".strip()
    wait = "The replica is being created. Check again in 30 seconds. If this persists, read the leader's log."
    # Scaling down beside a dead replica can keep the wrong one.
    if held_up or item is not stream or not all(one.alive for one in stream.group.replicas):
        return held_up or wait
    edit = f"nats stream edit {shlex.quote(stream.name)}"
    return (
        f"{wait} If the cluster was renamed after the stream was created, no replica is added. Then run {edit} "
        f"--replicas {len(stream.group.peers)}, then {edit} --cluster {shlex.quote(stream.cluster)}, and then {edit} "
        f"--replicas {stream.group.wanted}. Let each change finish first."
    )


def _quorum(picture: Picture, item: Item, alone: dict[str, list[str]]) -> Found:
    group = item.group
    voters, label = len(group.voters), (item.label,)
    if voters <= 1:
        holder = picture.names(group.peers)
        if group.live:
            alone.setdefault(f"{item.kind}|{holder}", []).append(item.label)
        if group.live and not group.leader:
            remedy = f"Check again in 30 seconds. If this persists, read the server log on {holder}."
            remedy = hindrance(picture, group.peers) or remedy
            yield Finding(
                f"{item.kind}_no_leader",
                WARNING,
                label,
                f"The only replica, on {holder}, has not become leader.",
                remedy,
            )
        return
    count = f"The {item.kind} has {group.live} of {voters} replicas online and needs {group.needed} for quorum"
    if not group.has_quorum:
        silent = [replica.peer for replica in group.voters if not replica.alive]
        detail = f"{count}. Offline: {picture.names(silent)}. STREAM.INFO and healthz may still report it as healthy."
        remedy = (
            "Restart a dead server with its disk. If the dead servers are permanently lost, run "
            "jetstream_peer_remove for each. The cluster then rebuilds the replicas from the surviving one. Do "
            "not update the stream until then."
        )
        yield Finding(f"{item.kind}_quorum_lost", CRITICAL, label, detail, remedy)
        return
    if not group.leader:
        remedy = (
            "Check again in 30 seconds. If this persists, restart the servers that host the replicas, one at a time."
        )
        remedy = hindrance(picture, group.peers) or remedy
        yield Finding(f"{item.kind}_no_leader", CRITICAL, label, f"{count}, but has no leader.", remedy)
    if group.live == group.needed and group.live < voters:
        detail = f"{count}. If another replica fails, it becomes unavailable."
        remedy = _replace(picture, [replica.peer for replica in group.voters if not replica.alive])
        yield Finding(f"{item.kind}_quorum_at_edge", WARNING, label, detail, remedy)


def _copies(picture: Picture, stream: Stream, item: Item) -> Found:
    group, label = item.group, (item.label,)
    ghosts = [replica.peer for replica in group.replicas if replica.ghost]
    if ghosts:
        detail = f"The {item.kind} lists a replica outside the meta group, on {picture.names(ghosts)}."
        remedy = (
            "Run jetstream_peer_remove with the stream option. nats-server 2.10 leaves such entries after two removals."
        )
        if picture.meta and group.leader in picture.meta.differing:
            remedy = (
                f"The leader, {picture.server(group.leader).label}, missed a membership change: see "
                "meta_members_differ."
            )
        yield Finding(f"{item.kind}_ghost_peer", WARNING, label, detail, remedy)
    have = len([replica for replica in group.voters if not replica.ghost])
    if have < group.wanted and group.live:
        states = "none lagging" if not group.behind else "at least one lagging"
        detail = f"The {item.kind} has {have} of {group.wanted} replicas, {states}."
        yield Finding(f"{item.kind}_missing_replicas", WARNING, label, detail, _make_replicas(picture, stream, item))
    for replica in group.behind:
        detail = (
            f"The replica on {replica.name or replica.peer} is at sequence {replica.last_seq}, but the leader is "
            f"at {group.leader_seq}."
        )
        remedy = (
            hindrance(picture, group.peers)
            or "Wait for the replica to catch up. Until then, it provides no redundancy."
        )
        yield Finding(f"{item.kind}_replica_behind", WARNING, label, detail, remedy)
    absent = [one.peer for one in group.replicas if one.alive and not one.present and not one.pending]
    if absent and group.leader and all(picture.server(peer).seen for peer in absent):
        detail = f"A replica is assigned to {picture.names(absent)}, but is not reported there."
        remedy = (
            hindrance(picture, group.peers) or "Check again in a minute. If this persists, read the server log there."
        )
        yield Finding(f"{item.kind}_replica_absent", WARNING, label, detail, remedy)
    if group.desired:
        status = group.desired.get("status") or {}
        detail = f"The {item.kind} is being moved or scaled: {status.get('description') or 'no status'}."
        remedy = (
            hindrance(picture, group.peers)
            or stalled_by_own_leader(picture, item)
            or "Wait for this to finish before you stop or remove a server."
        )
        if stream.waits_for:
            remedy = (
                f"The move is blocked by consumer {stream.waits_for}, whose only replica is on a dead server. "
                "Restart that server with its disk. If it is permanently lost, delete the consumer."
            )
        yield Finding(f"{item.kind}_moving", INFO, label, detail, remedy)


def _placement(picture: Picture, stream: Stream) -> Found:
    dead = frozenset(replica.peer for replica in stream.group.replicas if not replica.alive)
    onto, lacking = replacements(picture, stream, dead) if dead else ([], 0)
    if len(onto) < lacking:
        why = why_not(picture, stream, dead)
        takers = f"only {text.count(len(onto), 'server')}" if onto else "no server"
        detail = f"The stream is missing {text.count(lacking, 'replica')}, and {takers} can host a new one: {why}."
        remedy = _replace(picture, dead, "add an eligible server or change the placement, then ")
        yield Finding("placement_cannot_be_met", WARNING, (stream.label,), detail, remedy)


def _limits(stream: Stream) -> Found:
    counts = {"max_msgs": stream.messages, "max_bytes": stream.bytes, "max_consumers": len(stream.consumers)}
    for name, limit in stream.limits.items():
        if counts[name] >= limit * 0.95:
            detail = f"The stream is at or near its {name} limit: {counts[name]} of {limit}."
            effect = "deletes the oldest messages (discard old) or rejects new ones (discard new)"
            effect = "rejects new consumers" if name == "max_consumers" else effect
            remedy = f"Raise {name} unless this is intended. At the limit, the server {effect}."
            yield Finding("stream_near_limit", INFO, (stream.label,), detail, remedy)


def _alone(alone: t.Mapping[str, list[str]]) -> Found:
    for key, labels in sorted(alone.items()):
        kind, holder = key.split("|", 1)
        detail = f"The only replica is on {holder}. Losing that server loses this data."
        remedy = "Scale to 3 replicas, or take backups. A stream backup includes its consumers."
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
        return "online, JetStream disabled"
    routed = connected_to(picture, {server.peer})
    if routed:
        return f"unresponsive, but still connected to {', '.join(routed)}"
    return "dead"


def on_silent_servers(picture: Picture, held: Held) -> t.Iterator[Finding]:
    """What only these servers have, and the accounts for which this is not known."""
    for one, servers in by_item(held):
        if one.ephemeral:
            continue  # its client recreates it
        names = " or ".join(servers)
        where = " or ".join(f"{label} ({_state(picture, label)})" for label in servers)
        detail = f"No live server has a replica. The only one is on {where}."
        if one.source == "backup":
            detail = (
                f"No live server has a replica, but a backup from {moment(one.as_of or 0.0)} exists. Unless it "
                f"was deleted since, the only replica is on {where}."
            )
        backup = f"{one.backup} (taken {moment(one.backup_taken)})" if one.backup_taken is not None else "a backup"
        remedy = (
            f"Restart {names} with the original disk. If that is impossible, run jetstream_peer_remove for "
            f"{names}, then restore from {backup}."
        )
        kind = "consumer" if one.consumer else "stream"
        yield Finding(f"{kind}_only_on_dead_server", CRITICAL, (one.label,), detail, remedy)
    unknown = sorted({account for inventory in held.values() for account in inventory.unknown})
    if unknown:
        detail = f"Cannot determine which streams of the listed accounts were stored only on {', '.join(sorted(held))}."
        remedy = "Add the account credentials to accounts, or provide a saved cluster state in last_picture."
        yield Finding("dead_server_holdings_unknown", WARNING, tuple(unknown), detail, remedy)


def unasked_accounts(
    picture: Picture, held: Held, silent: t.Mapping[str, str], refused: t.Mapping[str, str]
) -> t.Iterator[Finding]:
    """Accounts whose login was `refused`, or whose request failed.

    Without a meta leader all requests fail, and that has its own finding.
    """
    reasons = dict(refused)
    if picture.meta and picture.meta.has_quorum and picture.meta.leader:
        reasons.update({**{name: why for one in held.values() for name, why in one.silent.items()}, **silent})
    remedy = (
        "Correct the account's credentials and permissions. Until then, streams without a live replica cannot be "
        "detected."
    )
    for name, why in sorted(reasons.items()):
        yield Finding("account_not_checked", CRITICAL, (name,), why, remedy)


def without_server(streams: t.Collection[Key], losses: t.Iterable[Finding]) -> t.Iterator[Finding]:
    """`losses`, and streams that their account lists but no server has: one finding for each stream.

    Such a stream cannot be restored before it has a server again, although a loss may say so.
    """
    labels = {f"{account} > {stream}": (account, stream) for account, stream in streams}
    lost: dict[str, Finding] = {}
    for loss in losses:
        if loss.objects[0] in labels:
            lost[loss.objects[0]] = loss
        else:
            yield loss
    for label, (account, stream) in labels.items():
        detail = "The account lists the stream, but no server has a replica, although all cluster members respond."
        remedy = "Start a server that matches the stream's placement: the stream is recreated there, empty."
        if label in lost:
            detail += f" {lost[label].detail}"
            if lost[label].backup:
                remedy += f" Then restore it: {commands.restore_from({lost[label].backup: ''}, account)[0]}."
        remedy += " If such a server runs already, as after a cluster rename, run node_loss for the removed server."
        remedy += f" If it is not needed, delete it once it has a server: nats stream rm {shlex.quote(stream)}."
        yield Finding("stream_missing", CRITICAL, (label,), detail, remedy)
