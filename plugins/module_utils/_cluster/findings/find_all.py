# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What is wrong or risky in a picture, each with its arithmetic and its remedy; pure."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats.release_lines import Line
from ..changes.refusals import connected_to
from ..picture.majority import majority
from ..picture.model import Picture, Server
from ..release_lines import (
    NO_NEW_NAMES,
    can_evacuate,
    can_rescue,
    known_dangers,
    oldest_line,
    recovery_without_rescue,
    shows_membership_changes,
    stalled_by_leader,
)
from .disks import make_room, of_server, refuses_writes
from .finding import CRITICAL, INFO, SEVERITIES, WARNING, Finding
from .streams import of_groups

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


def _meta_quorum(picture: Picture) -> Found:
    meta = picture.meta
    if meta is None:
        return
    count = f"{len(meta.voters)} of {meta.size} members answer and {meta.needed} are needed"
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
    """All findings and C(others), the most serious first."""
    found = [*others, *_meta_quorum(picture), *_members(picture), *_servers(picture), *of_groups(picture)]
    if picture.meta and not picture.meta.has_quorum:
        found = [one if one.id in _WITHOUT_QUORUM else dataclasses.replace(one, remedy=QUORUM_FIRST) for one in found]
    split = list(_left_out(picture))
    if split:
        # The other remedies are for the new group. A restart or a restore would end the chance to go back.
        found = [*split, *(dataclasses.replace(one, remedy="First see survivor_left_out.", backup="") for one in found)]
    return tuple(sorted(found, key=lambda one: SEVERITIES.index(one.severity)))
