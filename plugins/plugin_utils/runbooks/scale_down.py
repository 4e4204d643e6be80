# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook scale_down: takes servers out of a cluster for good.

They stop and leave one after the other, so that the quorum shrinks with them.
"""

from __future__ import annotations

import functools
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import details
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.sources_at_risk import warn_of_sources

from .report import Draft, Step, Warnings, sentence_of
from .shared import cluster, fence, maintenance, pods
from .shared.facts import PodSet
from .shared.maintenance import MaintenanceDecision, MaintenanceFacts, MaintenanceVariables
from .shared.modules import PEER_EVACUATE, PEER_REMOVE, Ask, checked, has_failed, ran
from .shared.results import Evacuation
from .shared.runbook import Runbook
from .shared.statefulset import SCALE, StatefulSet
from .shared.steps import StepRunner
from .shared.supervisors import need_verbs, preflight, previews

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


class Decision(MaintenanceDecision, total=False):
    leaving: list[str]
    stay: list[str]
    replicas: int | None


class Facts(MaintenanceFacts, total=False):
    preview: Evacuation
    decision: ReadOnly[Decision]


Runner = StepRunner[MaintenanceVariables, Decision]


def look(ask: Ask, own: MaintenanceVariables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    supervisor = maintenance.look(ask, own, facts, SCALE)
    known = [one for one in facts["asked"] if supervisor.can("stop", one)]
    facts["servers"], leaving = chosen(facts, [*known, *pods.held_servers(facts)])
    need_verbs(supervisor, leaving, "stop")
    running = [one for one in facts["cluster"]["servers"] if one["name"] in leaving and one["alive"]]
    facts["effects"] = {one["name"]: preflight(supervisor, one, facts["cluster"], "stop") for one in running}
    off = [one for one in leaving if one in cluster.dead_members(facts["cluster"])]
    facts["fences"] = previews(supervisor, "stop", facts["cluster"], off)
    members = [one for one in leaving if one in cluster.members(facts["cluster"])]
    if members and not cluster.dead_members(facts["cluster"]):
        facts["preview"] = ask(PEER_EVACUATE, {"peers": members, "accounts": own["accounts"]}, check=True)
    return decide(facts, leaving)


def chosen(facts: Facts, known: t.Sequence[str]) -> tuple[list[str], list[str]]:
    """The servers that are meant, and those that are not gone yet, in their order. Raises InputError.

    `known`: names that are right although they are not members. An earlier run may have removed them.
    """
    picture, seen, asked = facts["cluster"], facts.get("kubernetes"), facts["asked"]
    if not asked:
        raise InputError("scale_down_servers is empty. List the servers to remove.")
    members = cluster.members(picture)
    for name in asked:
        if not (seen and pods.is_pod(seen, name)):
            one_of(name, dict.fromkeys([*members, *known]), "scale_down_servers")
    if seen:
        _need_last_pods(seen, asked, members)
    there = {
        *members,
        *(one["name"] for one in picture["servers"]),
        *pods.held_servers(facts),
        *(seen["servers"] if seen else ()),
    }
    off = cluster.dead_members(picture)
    return asked, sorted((one for one in reversed(asked) if one in there), key=lambda one: one not in off)


def _need_last_pods(seen: PodSet, asked: t.Sequence[str], members: t.Container[str]) -> None:
    pods.need_pods(seen, [one for one in asked if one in members and not pods.is_pod(seen, one)], claims=False)
    running = [one for one in seen["servers"] if one in asked]
    last = seen["servers"][len(seen["servers"]) - len(running) :]
    if running != last:
        raise InputError(
            f"Nothing was changed: a StatefulSet removes its highest-numbered pods first. Specify {', '.join(last)} "
            f"instead of {', '.join(running)}.",
            {"scale_down_servers": (list(asked), last)},
        )


def decide(facts: Facts, leaving: t.Sequence[str]) -> Decision:
    """The plan for the servers that are not gone yet. Raises InputError for a refusal."""
    picture, seen, preview = facts["cluster"], facts.get("kubernetes"), ran(facts.get("preview"))
    held, members = pods.held_servers(facts), cluster.members(picture)
    maintenance.need_whole(facts, [*leaving, *held])
    stay = [one for one in members if one not in leaving]
    if leaving and len(stay) < 2:
        raise InputError(
            f"Nothing was changed: a cluster requires at least 2 servers, but {text.count(len(stay), 'server')} would "
            "remain. To migrate to a standalone server, back up and restore."
        )
    if has_failed(preview):
        raise InputError(sentence_of(preview))
    release = [one for one in held if one not in leaving]
    plan = pods.release_steps(release)
    plan += [
        {"step": "move", "object": one, "reason": "has a replica on a server to be removed"}
        for one in preview.get("streams") or ()
    ]
    for server in leaving:
        plan += fence.steps(facts, [server], "would rejoin the cluster if restarted")
        step: Step = {"object": server, "effect": facts["effects"].get(server, "")}
        if server in members:
            plan.append({**step, "step": "remove", "reason": "once stopped, with all its data on other servers"})
        else:
            plan.append({**step, "step": "stop", "reason": "already removed from the meta group"})
    warnings: Warnings = (
        [] if len(stay) != 2 or not leaving else ["Only 2 servers remain. The cluster loses quorum if either fails."]
    )
    warnings += details(warn_of_sources(preview.get("sources_at_risk") or ()))
    replicas = len([one for one in seen["servers"] if one not in leaving]) if seen else None
    if seen and leaving:
        plan.append(
            {"step": "scale", "object": seen["statefulset"], "reason": f"to {text.count(replicas or 0, 'pod')}"}
        )
        warnings.append(
            f"Set config.cluster.replicas to {replicas} in the chart values. Otherwise, Helm or Argo CD recreates the "
            "removed pods. Pause Argo CD self-healing until then."
        )
        if seen["claim"]:
            claims = " ".join(pods.claim_name(seen, one) for one in sorted(leaving))
            warnings.append(
                f"PVCs are kept. To clean up after the scale-down: kubectl -n {seen['namespace']} delete pvc {claims}"
            )
    elif leaving:
        warnings.append(
            f"Keep {', '.join(sorted(leaving))} stopped. A removed server rejoins the cluster if it restarts."
        )
    return {
        "servers": facts["servers"],
        "leaving": list(leaving),
        "members": [one for one in leaving if one in members],
        "stay": stay,
        "off": cluster.dead_members(picture),
        "release": release,
        "replicas": replicas,
        "confirmed": cluster.check_confirmations("scale_down_confirm", facts["confirm"], facts["servers"]),
        "evidence": [str(preview.get("arithmetic") or cluster.arithmetic(picture))],
        "warnings": warnings,
        "plan": plan,
    }


def act(runner: Runner) -> None:
    """Raises InputError. A second run goes on with the servers that are left."""
    decision, supervisor = runner.decision, runner.supervisor
    runner.release(decision.get("release") or ())
    runner.wait_for_catch_up(*(one for one in decision["release"] if one in decision["stay"]))
    members = decision["members"]
    for server in decision["leaving"]:
        if server not in members:
            runner.stop(server, dead=True)
    for index, server in enumerate(members):
        # Each time all that are left: the cluster puts new streams on the emptiest servers.
        maintenance.stop_safely(runner, server, functools.partial(_empty, runner, members[index:]))
        runner.step("remove", server, functools.partial(_remove, runner, server))
    replicas = decision["replicas"]
    if isinstance(supervisor, StatefulSet) and replicas is not None and decision["leaving"]:
        runner.step("scale", runner.own["kubernetes"]["statefulset"], lambda: supervisor.scale(replicas))
        for server in decision["leaving"]:
            runner.step("release", server, functools.partial(supervisor.start, server))


def _empty(runner: Runner, servers: list[str]) -> str:
    return f"{maintenance.evacuate(runner, peers=servers)} off {', '.join(servers)}"


def _remove(runner: Runner, server: str) -> str:
    own = runner.own
    options = {"accounts": own["accounts"], "require_spare": True, "wait_timeout": own["wait_timeout"]}
    removed = checked(runner.ask(PEER_REMOVE, {"peer": server, **options}))
    return f"remaining members: {', '.join(removed['members'])}"


def conclude(facts: Facts) -> Draft:
    """The report."""
    names = ", ".join(facts.get("servers") or ())
    report = maintenance.conclude(
        "scale_down",
        facts,
        planned=f"to remove {names} from the cluster",
        done=f"Removed {names} from the cluster. All replicas are on the remaining servers.",
        nothing=f"The cluster no longer includes {names}.",
    )
    fence.add_to_report(facts, report)
    return report


RUNBOOK = Runbook(look, conclude, act=act, look_again=maintenance.look_again, stats={"servers": []})
