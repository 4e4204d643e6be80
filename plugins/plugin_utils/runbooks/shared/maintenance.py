# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the runbooks replace_disks and scale_down share: they begin with a whole cluster, and must leave one."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from ..report import Draft
from . import cluster, comparison, drafts, loss, pods
from .facts import BaseDecision, ClusterFacts
from .modules import CLUSTER_INFO, PEER_EVACUATE, Ask, checked, ran
from .results import Picture
from .statefulset import HOLD, StatefulSet
from .steps import StepRunner
from .supervisors import Supervisor, supervisor_of
from .variables import ClusterVariables

# Clients can put a new stream on a server between its evacuation and its stop. After that many tries, they always do.
_ROUNDS = 3
# Seconds for a stopped server to fall silent, and for the elections that follow.
_SILENCE = 120


class MaintenanceVariables(ClusterVariables, total=False):
    servers: list[str]
    confirm: list[str]


class MaintenanceDecision(BaseDecision, total=False):
    servers: list[str]
    members: list[str]
    #: The members that do not answer, and the pods that an earlier run has left held back.
    off: list[str]
    release: list[str]


class MaintenanceFacts(ClusterFacts, total=False):
    """`asked`: the servers that the user names. `servers`: those that are meant."""

    asked: list[str]
    servers: list[str]
    confirm: list[str]
    #: What the supervisor will do to each server.
    effects: dict[str, str]


Runner = StepRunner[MaintenanceVariables, MaintenanceDecision]


def look(
    ask: Ask, own: MaintenanceVariables, facts: MaintenanceFacts, rights: list[tuple[str, str, str]]
) -> Supervisor:
    facts.update({"asked": list(dict.fromkeys(map(str, own["servers"] or ()))), "confirm": own["confirm"]})
    facts["accounts"] = [one["name"] for one in own["accounts"]]
    supervisor = supervisor_of(ask, own)
    if isinstance(supervisor, StatefulSet):
        facts["kubernetes"] = supervisor.look()
        supervisor.need_rights([*HOLD, *rights])
    facts["cluster"] = checked(ask(CLUSTER_INFO, {"accounts": own["accounts"], "given_up": own["given_up"]}))
    cluster.need_picture(facts["cluster"])
    cluster.need_quorum(facts["cluster"])
    loss.need_store(ask, own)
    return supervisor


def need_whole(facts: MaintenanceFacts, off: t.Collection[str]) -> None:
    """Raise InputError unless a server can be taken away now. `off`: those that an earlier run may have stopped."""
    picture = facts["cluster"]
    dead = cluster.dead_members(picture)
    others = [one for one in dead if one not in off]
    if others:
        raise InputError(
            f"Nothing was changed: {others[0]} does not respond, so stopping another server is unsafe. Recover it "
            f"first: {commands.run('node_loss', {'node_loss_server': others[0]})}"
        )
    seen = facts.get("kubernetes")
    if seen:
        pods.need_down(seen, [one for one in off if not cluster.server_of(picture, one).get("alive")])
    if seen and seen["rolling"] and not dead:
        raise InputError(
            "Nothing was changed: a StatefulSet rollout is in progress. Wait for it to finish: kubectl -n "
            f"{seen['namespace']} rollout status statefulset/{seen['statefulset']}"
        )
    why = "" if dead else why_not_whole(picture)
    if why:
        raise InputError(f"Nothing was changed: {why} Fix that first. For details: {commands.run('assess', {})}")
    unknown = cluster.without_credentials(facts, picture["accounts"])
    if unknown:
        raise InputError(
            f"Nothing was changed: jetstream_accounts has no entry for {text.listing(unknown)}. Add credentials for "
            "every account. They are required to verify that no stream exists only on a stopped server."
        )


def why_not_whole(picture: Picture) -> str:
    """Why the cluster is not whole, as a sentence; nothing if it is."""
    critical = [one for one in picture["findings"] if one["severity"] == "critical"]
    if picture.get("logins"):
        # A damaged or obsolete credentials file matters only if its account is in the cluster.
        critical = [
            one for one in critical if one["id"] != "account_not_checked" or one["objects"][0] in picture["accounts"]
        ]
    if critical:
        return f"{text.listing(critical[0]['objects']) or 'the cluster'}: {critical[0]['detail']}"
    # An evacuation that was killed leaves moves, which the next one ends.
    short = [one for one in picture["streams"] if one["live_replicas"] < one["num_replicas"] and not one["desired"]]
    names = cluster.short_of_copies({"streams": short})
    return f"{text.listing(names)} {text.is_or_are(len(names))} under-replicated." if names else ""


def evacuate(runner: Runner, **options: object) -> str:
    """Run jetstream_peer_evacuate, and return the detail of the step. Raises InputError."""
    options.update(accounts=runner.own["accounts"], wait_timeout=runner.own["wait_timeout"])
    moved = checked(runner.ask(PEER_EVACUATE, options))
    return f"{text.count(len(moved.get('streams') or ()), 'stream')} moved"


def stop_safely(runner: Runner, server: str, empty: t.Callable[[], str]) -> None:
    """Raises InputError; the server then runs again if it can be started.

    `empty` moves away what only this server has. That is left out if an earlier run has stopped it.
    """
    why, off = "", server in runner.decision["off"]
    for _round in range(_ROUNDS):
        if not off:
            runner.step("evacuate", server, empty)
        runner.stop(server, dead=off)
        picture, why = runner.watch(
            lambda now: _unsettled(runner, now, server), _SILENCE, accounts=runner.own["accounts"]
        )
        alone = "" if why else _alone(picture)
        if not why and not alone:
            return
        if not runner.supervisor.can("start", server):
            raise InputError(
                f"Stopped {server}, but {why or alone}. Start {server} with its disk, and rerun the runbook."
            )
        runner.start(server)
        if why:
            break
        runner.wait_for_catch_up(server)
        why, off = alone, False
    raise InputError(
        f"Stopped {server}, but {why}. Restarted {server} with its disk. Fix the cause, and rerun the runbook."
    )


def _unsettled(runner: Runner, picture: Picture, server: str) -> str:
    if cluster.server_of(picture, server).get("alive"):
        return "it still responds, so the wrong server may have been stopped"
    others = [one for one in cluster.dead_members(picture) if one not in (server, *runner.decision["off"])]
    if others:
        return f"{text.listing(others)} {text.is_or_are(len(others))} also unresponsive"
    for word in ("streams_not_listed", "dead_server_holdings_unknown"):
        if found := cluster.finding(picture, word):
            return f"cannot verify that other servers have all its data ({found['detail'].rstrip('.')})"
    return cluster.leaderless(picture)


def _alone(picture: Picture) -> str:
    names = [one["name"] for one in picture["only_on_dead"] if not one["ephemeral"]]
    return f"it has the only replica of {text.listing(names)}" if names else ""


def look_again(ask: Ask, own: MaintenanceVariables, facts: MaintenanceFacts) -> None:
    """Add `after`, and the comparison with what was known."""
    if facts["acted"]:
        facts["after"] = checked(ask(CLUSTER_INFO, {}))
    comparison.compare(ask, own, facts)


def conclude(verb: str, facts: MaintenanceFacts, *, planned: str, done: str, nothing: str, **chosen: object) -> Draft:
    """The report, with one of the three sentences. `chosen`: further variables that the confirmed run needs."""
    decision = facts.get("decision", {})
    servers = facts.get("servers") or facts.get("asked") or []
    again = {f"{verb}_servers": servers}
    go_on = commands.run(verb, {**again, **chosen, f"{verb}_confirm": servers})
    report = drafts.of_run(verb, facts, again, list(facts.get("steps") or ()), servers=servers)
    report["changed"] = bool(report["results"])
    after = ran(facts.get("after"))
    count = text.count(len(report["plan"]), "step")
    if facts.get("failure"):
        report["next"] = [go_on] if facts.get("acted") else report["next"]
    elif not report["plan"]:
        report.update({"outcome": "nothing_to_do", "sentence": nothing})
    elif not decision["confirmed"]:
        report.update(drafts.unconfirmed(f"The plan has {count} {planned}.", go_on))
    elif facts.get("check_mode"):
        report.update(drafts.predicted(f"Would run {count} {planned}."))
    elif why := why_not_whole(after):
        report.update(
            {
                "failure": f"{done} However, the final health check failed: {why}",
                "acted": True,
                "next": [commands.run("assess", {})],
            }
        )
    else:
        report.update({"outcome": "done", "sentence": f"{done} {cluster.arithmetic(after)}"})
    return comparison.add_to_report(facts, report, again, about=servers)
