# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""node_loss on Kubernetes. A pod always comes back under its name, so nobody is removed: it gets a new disk."""

from __future__ import annotations

import typing as t

from .. import commands
from ..facts import cluster as look
from ..inputs import InputError
from ..report import Json
from ..supervisors import pods
from . import node_loss


def is_back(facts: t.Mapping[str, t.Any]) -> bool:
    """Whether the server runs. Without the system account, only its pod shows that."""
    picture, server = facts["cluster"], facts["server"]
    if picture["scope"] == "cluster":
        return bool(look.server_of(picture, server).get("alive"))
    return bool((facts["kubernetes"]["pods"].get(server) or {}).get("ready"))


def decide(facts: t.Mapping[str, t.Any]) -> Json:
    """The plan, from C(kubernetes) and the facts of L(node_loss.decide), without C(removal) and C(evacuation).

    C(action): C(replace): release the pods in C(release), with C(wipe) give the server a new disk, then restore. Or
    C(restore), C(choose), C(none). Raises InputError for a refusal.
    """
    picture, seen, server = facts["cluster"], facts["kubernetes"], str(facts["server"])
    back, held = is_back(facts), pods.held(facts)
    decision: Json = {
        "action": "none",
        "server": server,
        "confirmed": look.check_confirmation("node_loss_confirm_dead", facts.get("confirm"), server),
        "evidence": [pods.told(seen, server)],
        "warnings": [],
        "plan": [],
        "held": [one for one in picture.get("only_on_dead") or () if server in one["servers"]],
        "release": held,
        "wipe": False,
        "stays": True,
    }
    if picture["scope"] == "cluster" or not back or held:
        look.need_picture(picture)
        look.need_quorum(picture)
        look.check_name("node_loss_server", server, picture)
        decision["evidence"].append(look.arithmetic(picture))
    if back:
        if look.server_of(picture, server).get("jetstream") is False:
            raise InputError(_jetstream_off(seen, server))
        node_loss.plan_recovery(decision, facts, f"{server} came back without it")
    elif facts["disk"] == "lost":
        pods.need_down(seen, [server])
        decision.update(action="replace", wipe=True, release=[one for one in held if one != server])
        fence = {"step": "fence", "object": server, "reason": "it must not start before its streams are held"}
        node_loss.plan_without_disk(decision, facts, [fence], pods.new_disk_steps(seen, server))
    elif server not in held:
        return _choose(decision, facts)
    if decision["release"]:
        decision["action"] = "replace"
    decision["plan"] = [*pods.release_steps(decision["release"]), *decision["plan"]]
    return decision


def _jetstream_off(seen: t.Mapping[str, t.Any], server: str) -> str:
    return (
        f"Nothing was touched: {server} answers, only its JetStream is off. Read its log: kubectl -n"
        f" {seen['namespace']} logs {pods.pod_name(seen, server)} -c nats. If its disk is full, enlarge its claim."
    )


def _choose(decision: Json, facts: t.Mapping[str, t.Any]) -> Json:
    seen, server = facts["kubernetes"], decision["server"]
    fates = [f"{one['name']}: {node_loss.fate(one, facts)}" for one in decision["held"] if not one.get("consumer")]
    describe = f"kubectl -n {seen['namespace']} describe pod {pods.pod_name(seen, server)}"
    plan = [
        {"step": "start", "object": server, "reason": "if its volume is there", "effect": "nothing is lost"},
        {"step": "wipe", "object": server, "reason": "or, if its volume is gone", "effect": look.listing(fates, 3)},
    ]
    ways = [
        f"# See why the pod does not start: {describe}",
        "# If its volume is gone, this shows the plan:",
        commands.run("node_loss", {"node_loss_server": server, "node_loss_disk": "lost"}),
    ]
    return {
        **decision,
        "action": "choose",
        "confirmed": False,
        "plan": plan,
        "why": pods.told(seen, server),
        "next": ways,
    }
