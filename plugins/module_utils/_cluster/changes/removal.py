# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans of a removal: of a server from the meta group, or from one stream; pure."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.text import count, streams_or_consumers
from ..picture.holdings import Held
from ..picture.inventory import Inventory
from ..picture.model import Picture, Server, Stream
from ..placement import replacements, why_not
from ..quorum import LOSES_DATA, LOSES_QUORUM, after_removal, meta_after_removal
from ..release_lines import oldest_line, return_of_removed, stalled_by_leader
from .plan import Plan, Refusal, alive_refusals, data_refusals, meta_facts, quorum_refusals, some_of, unlisted_refusals

NOTHING = Inventory((), ())


def unhealable(picture: Picture, gone: frozenset[str]) -> list[tuple[Stream, str]]:
    """Replicated streams that lack copies once `gone` are removed and have no server for them, each with why."""
    found = []
    dead = gone | ((picture.meta.members if picture.meta else frozenset()) - picture.alive)
    for stream in picture.streams:
        short = len([replica for replica in stream.group.replicas if not replica.ghost]) < stream.group.wanted
        if not (stream.group.peers & gone or short) or stream.group.wanted < 2:
            continue
        onto, lacking = replacements(picture, stream, dead)
        if lacking > len(onto) and after_removal(stream.group, gone) != LOSES_DATA:
            found.append((stream, why_not(picture, stream, dead)))
    return found


def _no_spare(picture: Picture, unhealed: list[tuple[Stream, str]], required: bool) -> tuple[list[Refusal], list[Note]]:
    """About streams that get no new copy: refusals if a spare server is `required`, else warnings."""
    if not (unhealed and required):
        return [], [
            Note(
                "replicas_missing",
                f"No server is eligible for the missing replicas of {one.label} ({why}). The stream would stay "
                "under-replicated. An eligible server added after the removal receives a replica within seconds.",
                cause="no_spare",
                account=one.account,
                stream=one.name,
            )
            for one, why in unhealed
        ]
    text = (
        "No server is eligible for the missing replicas of "
        f"{some_of((f'{one.label} ({why})' for one, why in unhealed))}, which would stay under-replicated."
    )
    stopped = [one for one, _why in unhealed if not one.group.has_quorum]
    if stopped:
        dead = {replica.peer for one in stopped for replica in one.group.voters if not replica.alive}
        text += (
            f" Streams currently unavailable without quorum: {some_of(one.label for one in stopped)}. Removing "
            f"{picture.names(dead)} makes them available without a new server. Run this again with require_spare "
            "set to false."
        )
    else:
        text += (
            " Add an eligible server, then run this again. The cluster creates the new replicas only after the removal."
        )
    return [Refusal("no_spare", text)], []


def plan_removal(
    picture: Picture,
    target: Server,
    inventory: Inventory,
    *,
    allow_online: bool = False,
    accept_data_loss: bool = False,
    require_spare: bool = False,
    fenced: bool = False,
) -> Plan:
    """Remove `target` from the meta group."""
    meta = picture.meta
    gone = frozenset([target.peer])
    refusals = quorum_refusals(picture)
    arithmetic = meta_facts(picture)
    if meta is None:
        return Plan(target, True, tuple(refusals))
    others = [view.members for view in meta.views if view.peer in meta.voters - gone]
    if not any(target.peer in members for members in (meta.members, *others)):
        # Its own list does not count: every server lists itself.
        return Plan(target, False, arithmetic=arithmetic)
    if not meta.has_quorum:
        return Plan(target, True, tuple(refusals), arithmetic=arithmetic, lost=inventory.held)
    refusals.extend(unlisted_refusals(picture))
    if target.peer in meta.members:
        votes, needed = meta_after_removal(meta, gone)
        voters = count(votes, "live voter")
        arithmetic += f" After the removal: {count(meta.size - 1, 'member')}, {voters}, quorum {needed}."
        if votes < needed:
            why = f"The meta group would lose quorum: it would have {voters} and need {needed}."
            refusals.append(Refusal("quorum_after", f"{why} {_first(picture, meta.members - meta.voters)}"))
    refusals.extend(alive_refusals(picture, target, allow_online, fenced))
    refusals.extend(data_refusals(picture, target, inventory, accept_data_loss))
    refusals.extend(_broken(picture, gone))
    unhealed = unhealable(picture, gone)
    refused, warned = _no_spare(picture, unhealed, require_spare)
    refusals.extend(refused)
    warnings = [
        *inventory.notes,
        *_old_leader(picture),
        *_unseen_cluster(picture, target, fenced),
        *warned,
    ]
    comes_back = return_of_removed(oldest_line(picture))
    text = (
        f"If {target.label} is restarted, it rejoins the meta group {comes_back} and deletes the streams on its "
        "disk. Disable its service. If you may still need its data, copy its store directory first."
    )
    warnings.append(Note("membership", text, cause="may_rejoin"))
    return Plan(
        target,
        True,
        tuple(refusals),
        tuple(warnings),
        arithmetic,
        inventory.held,
        tuple(one.label for one, _why in unhealed),
    )


def only_accepted(plan: Plan, unknown: t.Iterable[str], accepted: t.Collection[str]) -> Plan:
    """The plan, with refusals for the losses beyond `accepted`. An account or a stream stands for all that is in it.

    `unknown`: the accounts for which no source shows what the server had.
    """
    others = [
        one.label
        for one in plan.lost
        if not one.ephemeral and {one.account, f"{one.account} > {one.stream}", one.label}.isdisjoint(accepted)
    ]
    blind = [one for one in unknown if one not in accepted]
    refusals, again = list(plan.refusals), "That loss was not accepted. Review a new plan first."
    if others:
        refusals.append(Refusal("data_loss", f"The removal would lose {some_of(others)}. {again}"))
    if blind:
        why = f"Cannot determine which streams of {', '.join(blind)} were stored only on {plan.target.label}. {again}"
        refusals.append(Refusal("unknown_holdings", why))
    return dataclasses.replace(plan, refusals=tuple(refusals)) if plan.needed else plan


def _old_leader(picture: Picture) -> list[Note]:
    text = stalled_by_leader(picture)
    return [Note("membership", text, cause="old_meta_leader")] if text else []


def _unseen_cluster(picture: Picture, target: Server, fenced: bool) -> list[Note]:
    """A warning if the server may be alone in its cluster: without routes, a frozen server looks like a dead one."""
    live = [server for server in picture.servers if server.alive]
    unseen = frozenset[str]().union(*(server.gateways for server in live)) - {server.cluster for server in live}
    if target.alive or fenced or not unseen:
        return []
    names = ", ".join(sorted(unseen))
    text = (
        f"No server in cluster {names} responds. If {target.label} belongs to that cluster, it may be frozen "
        "rather than dead."
    )
    return [Note("membership", f"{text} Make sure that it is stopped.", cause="may_be_frozen")]


def _broken(picture: Picture, gone: frozenset[str]) -> list[Refusal]:
    broken = [
        item for item in picture.groups() if item.group.has_quorum and after_removal(item.group, gone) == LOSES_QUORUM
    ]
    if not broken:
        return []
    dead = {replica.peer for item in broken for replica in item.group.voters if not replica.alive}
    why = f"{streams_or_consumers(len(broken))} would lose quorum: {some_of(item.label for item in broken)}."
    return [Refusal("quorum_after", f"{why} {_first(picture, dead)}")]


def _first(picture: Picture, dead: t.AbstractSet[str]) -> str:
    """How to get back the votes that the removal of a live server would cost."""
    return f"Restart {picture.names(dead)} first. If that is impossible, remove {picture.names(dead)} first."


def plan_stream_removal(
    picture: Picture,
    target: Server,
    stream: Stream,
    inventory: Inventory = NOTHING,
    *,
    allow_online: bool = False,
    accept_data_loss: bool = False,
    require_spare: bool = False,
    fenced: bool = False,
) -> Plan:
    """Remove `target` from the peers of one stream and its consumers. Consumers with one copy there start again.

    `inventory`: everything that only `target` has, also of other streams. Its `unknown` is about this stream.
    """
    group, gone = stream.group, frozenset([target.peer])
    arithmetic = (
        f"{stream.label}: {count(len(group.voters), 'replica')} ({picture.names(group.peers)}), {group.live} "
        f"of them online, quorum {group.needed}."
    )
    if target.peer not in group.peers:
        return Plan(target, False, arithmetic=arithmetic)
    refusals = quorum_refusals(picture)
    if picture.meta and not picture.meta.has_quorum:
        return Plan(target, True, tuple(refusals), arithmetic=arithmetic)
    refusals.extend(unlisted_refusals(picture))
    if target.alive and not allow_online:
        why = f"{target.label} is online. To remove its replica of {stream.label} anyway, set allow_online."
        refusals.append(Refusal("server_online", why))
    elif not target.alive and not any(one.ghost for one in group.replicas if one.peer == target.peer):
        refusals.extend(alive_refusals(picture, target, allow_online, fenced))
    verdict = after_removal(group, gone)
    held = tuple(one for one in inventory.held if (one.account, one.stream) == (stream.account, stream.name))
    if verdict == LOSES_DATA and not any(not one.consumer for one in held):
        held = (Held(stream.account, stream.name, source="servers", last_seq=stream.last_seq), *held)
    refusals.extend(data_refusals(picture, target, Inventory(held, inventory.unknown), accept_data_loss))
    if group.has_quorum and verdict == LOSES_QUORUM:
        refusals.append(
            Refusal("quorum_after", f"{stream.label} would lose quorum. Restart or remove its dead peers first.")
        )
    healed = group.wanted < 2 or replacements(picture, stream, gone)[0]
    unhealed = [] if healed else [(stream, why_not(picture, stream, gone))]
    refused, warned = _no_spare(picture, unhealed, require_spare)
    refusals.extend(refused)
    warnings = [*_old_leader(picture), *warned]
    if warned:
        text = "Before 2.15, nats-server rejects the removal if no server is eligible for the replica (10075)."
        warnings.append(Note("membership", text, cause="spare_required"))
    labels = tuple(one.label for one, _why in unhealed)
    return Plan(target, True, tuple(refusals), tuple(warnings), arithmetic, held, labels)
