# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The findings of assess for a StatefulSet: a pod keeps its name, so nobody is removed or replaced by a new server."""

from __future__ import annotations

import typing as t

from .. import commands
from ..report import Json
from ..supervisors import pods
from . import cluster as look

HELD = "pod_held_back"
#: Their remedies say to start a dead server, or else to remove it.
_OF_DEAD_SERVERS = frozenset(
    {
        "member_dead",
        "meta_quorum_at_edge",
        "placement_cannot_be_met",
        *(
            f"{kind}_{word}"
            for kind in ("stream", "consumer")
            for word in ("quorum_lost", "quorum_at_edge", "only_on_dead_server")
        ),
    }
)


def fitted(found: t.Sequence[Json], facts: t.Mapping[str, t.Any]) -> list[Json]:
    """The findings, with remedies for pods if a StatefulSet runs the servers."""
    seen, cluster = facts.get("kubernetes"), look.given(facts, "cluster")
    if not seen:
        return list(found)
    dead = look.dead_members(cluster) if cluster.get("meta") else []
    names = " ".join(pods.pod_name(seen, one) for one in dead)
    remedy = (
        f"See why the pod does not start: kubectl -n {seen['namespace']} describe pod {names}. If it starts with its"
        " claim, nothing is lost. If the volume is gone, the runbook node_loss gives it a new one."
    )
    # Without a quorum, each remedy says to get that back first.
    fits = dead and cluster["meta"]["has_quorum"]
    return [{**one, "remedy": remedy} if fits and one["id"] in _OF_DEAD_SERVERS else one for one in found]


def held_back(facts: t.Mapping[str, t.Any]) -> list[Json]:
    """The finding about pods that a killed run has left held back, if there are any."""
    held = pods.held(facts)
    if not held:
        return []
    detail = " ".join(pods.told(facts["kubernetes"], one) for one in held)
    first = {"id": HELD, "severity": "critical", "objects": held, "detail": detail}
    return [{**first, "remedy": "If that run has ended, run it again: it goes on, and releases the pod."}]


def evidence(facts: t.Mapping[str, t.Any]) -> list[str]:
    """The state of each pod that is not ready."""
    seen = facts.get("kubernetes") or {"servers": []}
    return [pods.told(seen, one) for one in seen["servers"] if not (seen["pods"].get(one) or {}).get("ready")]


def go_on(facts: t.Mapping[str, t.Any]) -> list[str]:
    """The commands that plan the rest of the runs that hold pods back."""
    by_verb: dict[str, list[str]] = {}
    for server in pods.held(facts):
        by_verb.setdefault(facts["kubernetes"]["pods"][server]["held_by"][0], []).append(server)
    found = []
    for verb, servers in by_verb.items():
        if verb == "node_loss":
            found += [commands.run(verb, {"node_loss_server": one, "node_loss_disk": "lost"}) for one in servers]
        elif verb == "quorum_loss":
            found.append(commands.run(verb, {"quorum_loss_dead": servers}))
        elif verb in ("replace_disks", "scale_down"):
            found.append(commands.run(verb, {f"{verb}_servers": servers}))
    return found
