# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""New disks for running servers, one after the other: what to do, and what was done."""

from __future__ import annotations

import typing as t

from ..facts import catch_up
from ..facts import cluster as look
from ..inputs import InputError, one_of
from ..report import Json, sentence_of
from ..supervisors import pods
from . import maintenance


def chosen(facts: t.Mapping[str, t.Any]) -> tuple[list[str], list[str]]:
    """The servers that are meant, and those that still need a disk, in their order. Raises InputError."""
    picture, seen, note = facts["cluster"], facts.get("kubernetes"), facts["note"]
    members = look.members(picture)
    servers = [one_of(one, members, "replace_disks_servers") for one in facts["asked"]]
    servers = servers or (seen["servers"] if seen else members)
    if seen:
        pods.need_pods(seen, servers)
    strangers = [one for one in servers if one not in members]
    if strangers:
        raise InputError(
            f"Nothing was touched: {look.listing(strangers)} of the StatefulSet is not a member of this cluster, which"
            f" has {', '.join(members)}. Correct jetstream_kubernetes, or name the servers in replace_disks_servers."
        )
    # A server has a new id after each start. One that has restarted since may be meant again.
    todo = [one for one in servers if note["replaced"].get(one, "-") != look.server_of(picture, one)["id"]]
    off = look.dead_members(picture)
    return servers, sorted(todo, key=lambda one: (one not in off, one == picture["meta"]["leader"]))


def decide(facts: t.Mapping[str, t.Any], todo: t.Sequence[str]) -> Json:
    """The plan, from C(cluster), C(note), C(kubernetes), and C(previews): for each server, the check mode result of
    jetstream_peer_evacuate for its only copies. Raises InputError for a refusal."""
    picture, seen = facts["cluster"], facts.get("kubernetes")
    held = pods.held(facts)
    maintenance.need_whole(facts, [*held, *(one for one in todo if one == facts["note"]["stopped"])])
    _need_votes(facts, todo)
    release = [one for one in held if one not in todo]
    plan = pods.release_steps(release)
    for server in todo:
        preview = (facts.get("previews") or {}).get(server) or {}
        if look.failed(preview):
            raise InputError(sentence_of(preview))
        plan += [
            {"step": "move", "object": one, "reason": f"only {server} has it"} for one in preview.get("streams") or ()
        ]
        disk = (
            f"deletes the claim {pods.claim_name(seen, server)}" if seen else "runs its commands stop, wipe and start"
        )
        plan.append({"step": "replace", "object": server, "reason": "the others have all its data", "effect": disk})
    at_risk = [one for each in (facts.get("previews") or {}).values() for one in each.get("sources_at_risk") or ()]
    return {
        "servers": facts["servers"],
        "todo": list(todo),
        "members": look.members(picture),
        "off": look.dead_members(picture),
        "release": release,
        "replaced": facts["note"]["replaced"],
        "confirmed": maintenance.confirmed("replace_disks", facts),
        "evidence": [look.arithmetic(picture), *(pods.told(seen or {}, one) for one in held)],
        "warnings": look.skipping(at_risk),
        "plan": plan,
    }


def _need_votes(facts: t.Mapping[str, t.Any], todo: t.Sequence[str]) -> None:
    """An empty server gets its data from a leader, so each group must keep one without it."""
    picture, meta = facts["cluster"], facts["cluster"]["meta"]
    if todo and meta["size"] - 1 < meta["needed"]:
        raise InputError(
            f"Nothing was touched: without one server the meta group stops. {look.arithmetic(picture)} Add a server."
        )
    # A move gives a stream two replicas for a while, and the next move ends one that was killed.
    moving = {one for preview in (facts.get("previews") or {}).values() for one in preview.get("streams") or ()}
    streams = [one for one in picture["streams"] if f"{one['account']} > {one['stream']}" not in moving]
    pairs = [
        label
        for label, group in catch_up.groups({"streams": streams})
        if group["num_replicas"] == 2 and any(one["name"] in todo for one in group["replicas"])
    ]
    if pairs:
        raise InputError(
            f"Nothing was touched: {look.listing(pairs)} would stop, because two replicas need both servers. Give"
            " them three replicas, and run this again."
        )


def conclude(facts: t.Mapping[str, t.Any]) -> Json:
    """The report."""
    names = ", ".join(facts.get("servers") or ())
    return maintenance.conclude(
        "replace_disks",
        facts,
        planned=f"to give {', '.join(look.given(facts, 'decision').get('todo') or ()) or names} new disks",
        done=f"New disks, with all copies caught up: {names}.",
        nothing=f"An earlier run has replaced the disks of {names}. To do it again, delete {facts.get('note_path')}.",
    )
