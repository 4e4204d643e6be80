# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook node_loss: heals a cluster that has lost a server.

On Kubernetes a pod always comes back under its name. So nobody is removed there: the pod gets a new disk.
"""

from __future__ import annotations

import re
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import (
    count,
    listing,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id

from .report import Draft, Json, ResultEntry, Step, Warnings
from .shared import cluster, comparison, drafts, expiry, fence, loss, pods, records, saved_state
from .shared.facts import BaseDecision, Output, PodSet, Preview
from .shared.loss import LossFacts
from .shared.modules import (
    ACCOUNT_HOLD,
    ACCOUNT_RECOVER,
    CLUSTER_INFO,
    PEER_EVACUATE,
    PEER_REMOVE,
    Ask,
    checked,
    entry_of,
    has_failed,
    ran,
    refusal_words,
)
from .shared.repository import newest_backups, only_older, source_options, stored_backups
from .shared.results import Evacuation, Holding, Picture, RecoveredConsumer, RecoveredStream, Removal
from .shared.runbook import Runbook
from .shared.statefulset import HOLD, WIPE, StatefulSet
from .shared.steps import StepRunner, hold_streams
from .shared.supervisors import previews, supervisor_of
from .shared.variables import ClusterVariables

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


class Variables(ClusterVariables, total=False):
    server: str
    disk: str
    confirm_dead: str
    accept_no_spare: bool


class Decision(BaseDecision, total=False):
    server: str
    #: What only the server has, and of that the streams to hold, by account.
    held: list[Holding]
    streams: dict[str, list[str]]
    #: The losses that the plan shows. The run accepts no others.
    accepted: list[str]
    #: Whether the run waits for the server, and whether it stays a member.
    wait: bool
    stays: bool
    #: Set if the plan has a step that starts the server.
    start: Preview
    #: If a person has to choose: the reason, and the commands.
    why: str
    next: list[str]
    #: On Kubernetes.
    wipe: bool
    release: list[str]


class Facts(LossFacts, total=False):
    server: str
    disk: str
    confirm: str
    accept_no_spare: bool
    starts: dict[str, Preview]
    #: In check mode.
    removal: Removal
    evacuation: Evacuation
    #: What the tasks of the role registered.
    removed: Removal
    evacuated: Evacuation
    decision: ReadOnly[Decision]


Runner = StepRunner[Variables, Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    loss.need_store(ask, own)
    server, picture = own["server"], comparison.picture_of(ask, own)
    facts.update({"last_picture": picture, "accounts": [one["name"] for one in own["accounts"]]})
    facts.update(
        {"server": server, "disk": own["disk"], "confirm": own["confirm_dead"], "repository": own["repository"]}
    )
    facts["accept_no_spare"] = own["accept_no_spare"]
    supervisor, lost = supervisor_of(ask, own), own["disk"] == "lost"
    sources = {"accounts": own["accounts"], "last_picture": picture, **source_options(own)}
    if isinstance(supervisor, StatefulSet):
        facts["kubernetes"] = supervisor.look()
        server = facts["server"] = cluster.matching(server, facts["kubernetes"]["servers"]) or server
        pods.need_pods(facts["kubernetes"], [server], claims=lost)
    else:
        facts["removal"] = ask(PEER_REMOVE, {"peer": server, **sources, "accept_data_loss": True}, check=True)
    # A removal has waited until an election that the loss began was over. Without a meta leader, no account can say
    # what the server held.
    interval = 0 if "removal" in facts else None
    facts["cluster"] = checked(ask(CLUSTER_INFO, {**sources, "given_up": own["given_up"], "sample_interval": interval}))
    saved_state.read_for_repair(ask, own, facts)
    state, directories = _state(facts), loss.add_directories(ask, own, facts)
    if state == "dead":
        if "removal" in facts and not lost:
            facts["evacuation"] = ask(PEER_EVACUATE, {"peer": server, **sources}, check=True)
        facts["previews_held"] = loss.each_account(
            ask, own, ACCOUNT_HOLD, directories, check=True, last_picture=picture
        )
        if _evacuates(facts):
            facts["starts"] = previews(supervisor, "start", facts["cluster"], [server])
        else:
            facts["fences"] = previews(supervisor, "stop", facts["cluster"], [server])
    elif state != "refused":
        facts["previews"] = loss.each_account(ask, own, ACCOUNT_RECOVER, directories, check=True, last_picture=picture)
    if _holdings(facts):
        facts["backups"] = stored_backups(ask, own)
    if state == "removed":
        pattern = f'.*"(server|peer)": "({re.escape(str(server))}|{peer_id(str(server))})"'
        facts["earlier"] = records.has_repair(ask, own, "node_loss", server, pattern)
    decision = decide(facts)
    decision["directories"] = directories
    if isinstance(supervisor, StatefulSet):
        if decision["action"] == "replace":
            supervisor.need_rights([*HOLD, *WIPE])
    elif decision["confirmed"] and decision["action"] in ("remove", "restore"):
        # Now, because a killed run writes no report.
        records.note_repair(ask, own, "node_loss", server)
    return decision


def _state(facts: Facts) -> t.Literal["dead", "back", "removed", "refused"]:
    """`back`: under a supervisor, a server that has lost its disk runs again before anybody looks."""
    picture, server = facts["cluster"], facts["server"]
    if "kubernetes" in facts:
        # Without the system account, only its pod shows whether it runs.
        ready = (facts["kubernetes"]["pods"].get(server) or {}).get("ready")
        runs = cluster.server_of(picture, server).get("alive") if picture["scope"] == "cluster" else ready
        return "back" if runs else "dead"
    if has_failed(facts["removal"]):
        return "back" if facts["disk"] == "lost" and cluster.server_of(picture, server).get("jetstream") else "refused"
    return "dead" if facts["removal"].get("needed") else "removed"


def _member(facts: Facts) -> str:
    """The server as the meta group lists it; empty if it is no member."""
    return cluster.matching(facts["server"], cluster.members(facts["cluster"]))


def _evacuates(facts: Facts) -> bool:
    """Whether the replicas of the dead server can move while it stays a member."""
    if "evacuation" not in facts or cluster.oldest_version(facts["cluster"]) < (2, 15):
        return False
    # An ephemeral consumer would block the move of its stream forever. If nothing else is at stake, a removal is safe.
    at_stake = _holdings(facts) or cluster.unlisted_accounts(facts["cluster"]) or _only_pictured(facts, facts["server"])
    return bool(at_stake or has_failed(facts["evacuation"]) or not facts["removal"].get("lost"))


def _holdings(facts: Facts) -> list[Holding]:
    """What only the server has. Clients recreate ephemeral consumers."""
    if "removal" in facts:
        found = facts["removal"].get("lost") or []
    else:
        alone = facts["cluster"].get("only_on_dead") or ()
        found = [one for one in alone if cluster.matching(facts["server"], one["servers"])]
    return [one for one in found if not one.get("ephemeral")]


def decide(facts: Facts) -> Decision:
    """The plan. Raises InputError for everything that is refused.

    `action`: `none`; `remove`, then restore; `restore`, after an earlier run; `evacuate`, then wait for it; `choose`:
    only a person knows whether the disk comes back. Its `plan` has the choices, and `next` their commands. `replace`:
    release the pods in `release`, with `wipe` give the server a new disk, then restore.
    """
    picture, removal, server = facts["cluster"], ran(facts.get("removal")), str(facts["server"])
    state, held = _state(facts), _holdings(facts)
    confirm = cluster.matching(facts.get("confirm") or "", [server]) or facts.get("confirm")
    decision: Decision = {
        "action": "none",
        "server": server,
        "evidence": _evidence(facts),
        "confirmed": cluster.check_confirmation("node_loss_confirm_dead", confirm, server),
        "warnings": [],
        "plan": [],
        "held": [] if state == "back" else _still_there(held, picture),
        "accepted": loss.accepted(held),
        "wait": False,
        "stays": state == "back" or "kubernetes" in facts,
        "wipe": False,
        "release": pods.held_servers(facts),
    }
    if state == "removed":
        _no_member(decision, facts, picture)
    elif state != "dead":
        restores = state == "back" and _plan_recovery(decision, facts, f"{server} restarted without the stream data")
        if has_failed(removal) and not restores:
            raise InputError(_not_removable(removal, picture, server))
    else:
        decision["warnings"] += _only_pictured(facts, server)
        decision["warnings"] += [one for one in removal.get("warning_details") or () if one["cause"] == "ephemeral"]
        if _evacuates(facts):
            _plan_evacuation(decision, facts, server)
        elif facts["disk"] == "lost" or not (decision["stays"] or _alone(decision, facts)):
            _plan_disk_loss(decision, facts)
        elif server not in decision["release"]:
            _choose(decision, facts, _why_undecided(decision, facts))
    if decision["release"] and decision["action"] != "choose":
        decision.update({"action": "replace", "plan": [*pods.release_steps(decision["release"]), *decision["plan"]]})
    return decision


def _evidence(facts: Facts) -> list[str]:
    """The state of the pod and the votes. Raises InputError if the cluster is in no state for this runbook."""
    picture, seen, server = facts["cluster"], facts.get("kubernetes"), facts["server"]
    found = [pods.describe(seen, server)] if seen else []
    if seen and picture["scope"] != "cluster" and _state(facts) == "back" and not pods.held_servers(facts):
        return found  # A restore needs no system account.
    removal = ran(facts.get("removal"))
    cluster.need_picture(picture)
    cluster.need_quorum(picture, removal)
    if seen:
        one_of(_member(facts) or server, cluster.members(picture), "node_loss_server")
        if _state(facts) == "back" and cluster.server_of(picture, server).get("jetstream") is False:
            raise InputError(_jetstream_off(seen, server))
    return [*found, str(removal.get("arithmetic") or cluster.arithmetic(picture))]


def _not_removable(removal: Removal, picture: Picture, server: str) -> str:
    why = refusal_words(removal)
    if "server_online" in why or "is_meta_leader" in why:
        if cluster.server_of(picture, server).get("alive"):
            return cluster.why_alive(picture, server)
        return (
            f"{server} has not been unresponsive long enough to count as dead. Nothing was changed. Wait, and "
            "rerun the runbook."
        )
    return str(removal.get("msg"))


def _no_member(decision: Decision, facts: Facts, picture: Picture) -> None:
    """Somebody removed it already, or the name is misspelt."""
    server = decision["server"]
    loss.need_previews(facts)
    recoveries = loss.recoveries(facts, "previews")
    open_ones = loss.unrestored(facts)
    moves = _moves(facts)
    # A silent stream may be on another dead server. It does not prove that a server of this name was removed.
    silent = {key for key, one in loss.by_stream(recoveries).items() if one["status"] == "unreachable"}
    proof = set(open_ones) - (silent if cluster.dead_members(picture) else set())
    if not facts.get("earlier") and not proof and not moves:
        one_of(server, cluster.members(picture), "node_loss_server")
    _plan_recovery(decision, facts, f"empty since {server} was removed")


def _moves(facts: Facts) -> list[RecoveredConsumer]:
    recoveries = loss.recoveries(facts, "previews")
    return [one for item in recoveries for one in item.get("consumers") or () if one["status"] == "would_move"]


def _plan_recovery(decision: Decision, facts: Facts, emptied: str) -> bool:
    """Plan the restore of what has come back empty, if there is any. `emptied`: the reason for the plan."""
    loss.need_previews(facts)
    plan = loss.restore_steps(facts, emptied) + [
        {
            "step": "consumer",
            "object": f"{one['stream']} > {one['consumer']}",
            "reason": "consumer position was reset",
        }
        for one in _moves(facts)
    ]
    if plan:
        decision.update({"action": "restore", "plan": plan})
    return bool(plan)


def _still_there(held: t.Sequence[Holding], picture: Picture) -> list[Holding]:
    """Without what only the last picture has, and was given up since."""
    if "only_on_dead" not in picture:
        return list(held)
    there = {one["name"] for one in picture["only_on_dead"]}
    return [one for one in held if one.get("source") != "last_picture" or one["name"] in there]


def _only_pictured(facts: Facts, server: str) -> list[str]:
    """A warning about accounts that were not asked, because the last picture stands in for them."""
    picture = ran(facts.get("cluster"))
    listed = {*(picture.get("accounts") or ())} - {*cluster.unlisted_accounts(picture)}
    others = cluster.without_credentials(facts, listed)
    if not (others and facts.get("last_picture")):
        return []
    text = (
        f"Only the saved cluster state lists the streams of {listing(others)} on {server}. A stream created since "
        f"then would be lost without warning. To check for such streams, add {listing(others)} to "
        "node_loss_accounts."
    )
    return [text]


def _alone(decision: Decision, facts: Facts) -> bool:
    """Whether only this server holds something, or that is unknown."""
    return bool(decision["held"]) or bool(cluster.unlisted_accounts(facts["cluster"]))


def _plan_disk_loss(decision: Decision, facts: Facts) -> None:
    """A pod gets a new disk. Any other server is removed."""
    server, picture = decision["server"], facts["cluster"]
    if seen := facts.get("kubernetes"):
        pods.need_down(seen, [server])
        others = [one for one in decision["release"] if one != server]
        decision.update({"action": "replace", "wipe": True, "release": others})
        first = fence.steps(facts, [server], "must stay down until its streams are on hold")
        _plan_without_disk(decision, facts, first, pods.new_disk_steps(seen, server))
        return
    decision["action"] = "remove"
    remove: Step = {"step": "remove", "object": server, "reason": "lets the cluster reassign its replicas"}
    _plan_without_disk(decision, facts, fence.steps(facts, [server]), [remove])
    decision["warnings"] += _without_spare(facts["removal"].get("degraded") or [], facts, picture)
    decision["warnings"] += details(cluster.stopped_streams(picture))


def _plan_without_disk(decision: Decision, facts: Facts, first: list[Step], steps: list[Step]) -> None:
    """Plan to hold and restore what only the server had, around the `steps` that give its disk up."""
    server = decision["server"]
    loss.need_previews(facts)
    unknown = cluster.unlisted_accounts(facts["cluster"])
    if unknown:
        raise InputError(
            f"Nothing was changed: cannot determine which streams of {listing(unknown)} exist only on {server}. They "
            "cannot be listed after the removal. Add the account credentials to node_loss_accounts, or set "
            "node_loss_last_picture."
        )
    backed = loss.by_stream(loss.recoveries(facts, "previews_held"))
    stored = newest_backups(facts)
    plan = list(first)
    streams = [one for one in decision["held"] if not one.get("consumer")]
    _refuse_unplaced(streams, backed)
    for one in streams:
        held = backed.get((one["account"], one["stream"]))
        if held is not None:
            step: Step = {
                "step": "hold",
                "object": one["name"],
                "reason": "blocks publishers until the restore",
            }
            plan.append({**step, "effect": str(held["reason"])} if held.get("deleted") else step)
    plan += steps
    for one in streams:
        effect = _fate(one, facts)
        plan.append({"step": "restore", "object": one["name"], "reason": f"stored only on {server}", "effect": effect})
        key = (one["account"], one["stream"])
        plan += loss.kept_changes(key, backed.get(key, {}))
    whole = {(one["account"], one["stream"]) for one in streams}
    for one in decision["held"]:
        if one.get("consumer") and (one["account"], one["stream"]) not in whole:
            known = stored.get((one["account"], one["stream"]), {}).get("consumers") or ()
            effect = "position restored from backup"
            if one["consumer"] not in known:
                effect = "NO BACKUP: position is reset, all messages are redelivered"
                if one.get("source") == "last_picture":
                    effect += " unless the saved cluster state has its position"
            plan.append(
                {"step": "consumer", "object": one["name"], "reason": f"stored only on {server}", "effect": effect}
            )
    decision["plan"] = plan
    decision["streams"] = {}
    given = {one["account"]: one.get("item") or one["account"] for one in loss.recoveries(facts, "previews_held")}
    # The preview cannot always see that a stream has had only one replica since its backup.
    for account, name in sorted({*backed, *(stored.keys() - only_older(facts).keys())} & whole):
        if account in given:
            decision["streams"].setdefault(given[account], []).append(name)


def _fate(stream: Holding, facts: Facts) -> str:
    """What the removal does to a stream that only the dead server has."""
    key, last = (stream["account"], stream["stream"]), stream.get("last_seq")
    older = only_older(facts).get(key)
    if older:
        return (
            f"recreated empty; restore it from the older set {older['set']}: "
            f"{commands.restore_from({older['path']: ''})[0]}"
        )
    backup = newest_backups(facts).get(key) or loss.by_stream(loss.recoveries(facts, "previews_held")).get(key)
    if backup is None and (why := loss.why_unplanned(facts)):
        return f"cannot determine whether a backup exists: {why}"
    if backup is None:
        return "NO BACKUP: recreated empty" + (f"; last known sequence {last}" if last else "")
    missing = loss.after_backup(loss.last_known(facts, key, stream), backup)
    if not missing:
        return "restored from backup"
    return (
        f"restored from backup up to sequence {backup['last_seq']}; loses at least {count(missing, 'message')} "
        f"(last known sequence {last})"
    )


def _without_spare(short: t.Sequence[str], facts: Facts, picture: Picture) -> list[str]:
    """A warning about streams that get no new copy. Raises InputError if the user does not accept that."""
    if not short:
        return []
    if not facts.get("accept_no_spare", True):
        raise InputError(
            f"Nothing was changed: no spare server can take the replicas of {listing(short)}, and "
            "node_loss_accept_no_spare is false. Start a server with a new name, or set the variable to true. Then "
            f"rerun the runbook. Risk of waiting: {_cost(picture)}"
        )
    text = (
        f"No spare server can take the replicas of {listing(short)}. Redundancy is reduced until you start a "
        "server with a new name. After this run, a new server receives the replicas within seconds."
    )
    return [text]


def _refuse_unplaced(streams: t.Iterable[Holding], backed: t.Mapping[loss.Key, RecoveredStream]) -> None:
    """Refuse where a stream would not come back, since no new one can be created."""
    for one in streams:
        held = backed.get((one["account"], one["stream"]), {})
        if held.get("status") == "failed":
            raise InputError(
                f"Nothing was changed: {one['name']} could not be recreated after the removal: {held['reason']}"
            )


def _cost(picture: Picture) -> str:
    meta = picture["meta"]
    spare = meta["live_voters"] - meta["needed"]
    how = (
        "Another server failure would stop the entire cluster"
        if spare < 1
        else f"The cluster tolerates {count(spare, 'more server failure')}"
    )
    text = f"{meta['live_voters']} of {meta['size']} servers respond, and the quorum is {meta['needed']}. {how}."
    return " ".join([text, *cluster.stopped_streams(picture)])


def _why_undecided(decision: Decision, facts: Facts) -> str:
    if seen := facts.get("kubernetes"):
        return pods.describe(seen, decision["server"])
    what = listing(one["name"] for one in decision["held"])
    return (
        f"No data is lost yet, but {decision['server']} {'has' if what else 'may have'} the only replica of "
        f"{what or 'some streams'}."
    )


def _choose(decision: Decision, facts: Facts, why: str) -> None:
    """List the options while the disk may come back. Raises InputError if a removal is confirmed."""
    server, alone, is_pod = decision["server"], _alone(decision, facts), "kubernetes" in facts
    ways = _choices(facts, salvage=alone)
    cost = f"Risk of waiting: {_cost(facts['cluster'])}"
    if decision["confirmed"] and not is_pod:
        start = f"To recover without data loss, restart {server} with its disk."
        raise InputError(f"Nothing was changed. {why} {start} {cost} {' '.join(one.lstrip('# ') for one in ways[1:])}")
    fates = [f"{one['name']}: {_fate(one, facts)}" for one in decision["held"] if not one.get("consumer")]
    plan: list[Step] = [
        {"step": "start", "object": server, "reason": "if it can start with its disk", "effect": "no data loss"}
    ]
    if alone and not is_pod:
        reason = "or, if only its disk survived"
        plan.append(
            {"step": "salvage", "object": server, "reason": reason, "effect": "recovers its streams from the disk"}
        )
    last, effect = "wipe" if is_pod else "remove", listing(fates, 3) or ("" if alone else "no data loss")
    plan.append({"step": last, "object": server, "reason": "or, if its disk is lost", "effect": effect})
    decision.update({"action": "choose", "confirmed": False, "plan": plan, "why": why, "next": ways})
    decision["warnings"].append(cost)


def _choices(facts: Facts, *, salvage: bool = False) -> list[str]:
    """What to run for a dead member. The last line is a command that needs nothing before it, and only plans."""
    server = facts["server"]
    ways = [f"# If {server} still has its disk, start it. Then: {commands.run('assess', {})}"]
    if seen := facts.get("kubernetes"):
        describe = f"kubectl -n {seen['namespace']} describe pod {pods.pod_name(seen, server)}"
        ways = [f"# Find out why the pod does not start: {describe}"]
    elif salvage:
        store = f"/mnt/{server}"
        save = commands.run("salvage", {"salvage_server": server, "salvage_store": store})
        ways.append(f"# If only its disk survived, keep {server} stopped and mount its store at {store}. Then: {save}")
    lost = commands.run("node_loss", {"node_loss_server": server, "node_loss_disk": "lost"})
    return [*ways, "# If its disk is lost, review the repair plan:", lost]


def _why_not_evacuated(evacuation: Evacuation, server: str) -> str:
    """Raises InputError for a failure that leaves the user no choice."""
    why = refusal_words(evacuation)
    if "stream_without_quorum" in why:
        return f"Streams without a quorum cannot move off {server}."
    if not why & {"no_spare", "no_suitable_peers"}:
        raise InputError(str(evacuation.get("msg")))
    return f"No spare server can take the replicas on {server}. To provide one, start a server with a new name."


def _plan_evacuation(decision: Decision, facts: Facts, server: str) -> None:
    evacuation = facts["evacuation"]
    if has_failed(evacuation):
        _choose(decision, facts, _why_not_evacuated(evacuation, server))
        return
    decision["wait"] = _alone(decision, facts)
    streams = evacuation.get("streams") or []
    if streams or decision["wait"]:
        decision["action"] = "evacuate"
    decision["plan"] = [
        {
            "step": "move",
            "object": one,
            "reason": f"has a replica on {server}",
            "effect": "fully replicated on live servers",
        }
        for one in streams
    ]
    if decision["wait"]:
        if start := facts.get("starts", {}).get(server):
            decision["start"] = start
            effect = f"CANNOT BE STARTED: {start['problem']}" if start["problem"] else start["effect"]
            decision["plan"].append(
                {"step": "start", "object": server, "reason": "the data on its disk is needed", "effect": effect}
            )
        names = [one["name"] for one in decision["held"]] or ["unreplicated streams"]
        decision["plan"] += [
            {
                "step": "wait",
                "object": one,
                "reason": f"stored only on {server}",
                "effect": f"moves when {server} is online",
            }
            for one in names
        ]


def _jetstream_off(seen: PodSet, server: str) -> str:
    return (
        f"Nothing was changed: {server} responds, but JetStream is not running on it. Check its log: kubectl -n "
        f"{seen['namespace']} logs {pods.pod_name(seen, server)} -c nats. If its disk is full, expand its PVC."
    )


def act(runner: Runner) -> None:
    """What the plan does to the server itself. Raises InputError."""
    server = runner.decision["server"]
    if runner.decision["action"] == "replace":
        _replace_pod(runner)
    elif "start" in runner.decision:
        runner.try_start(server, runner.decision["start"])
    else:
        runner.fence()


def _replace_pod(runner: Runner) -> None:
    """Raises InputError. A second run goes on: the pod is held back until its claim is deleted."""
    decision, seconds = runner.decision, runner.own["wait_timeout"]
    server = decision["server"]
    runner.release(decision.get("release") or ())
    if decision["wipe"]:
        _need_planned_losses(runner)
        runner.fence()
        hold_streams(runner, decision["streams"])
        runner.wipe(server)
        runner.start(server, dead=True)
    remedy = "Find out why its pod does not start. Then rerun the runbook to restore the missing data."
    runner.wait(lambda now: cluster.silent(now, server), seconds, remedy, streams=False)

    def prove() -> str:
        runner.wait_for_catch_up(server, may_restart=[server])
        return ""

    runner.step("catch_up", server, prove)


def _need_planned_losses(runner: Runner) -> None:
    """Raise InputError if the claim may hold the last copy of more than the plan shows: another pod died since."""
    server = runner.decision["server"]
    options = {"accounts": runner.own["accounts"], "given_up": runner.own["given_up"], "sample_interval": 0}
    now = checked(runner.ask(CLUSTER_INFO, options))
    held = [
        one
        for one in now.get("only_on_dead") or ()
        if cluster.matching(server, one["servers"]) and not one.get("consumer")
    ]
    if others := [one["name"] for one in held if one["name"] not in runner.decision["accepted"]]:
        raise InputError(
            f"Did not delete the PVC of {server}: it may contain the last replica of {listing(others)}. The confirmed "
            "plan did not include that loss. Review a new plan first."
        )


def look_again(ask: Ask, own: Variables, facts: Facts) -> None:
    """Add `after`, the cluster when its streams have their copies again, and the comparison."""
    if facts["acted"]:

        def whole(found: Picture) -> bool:
            replicated = [one for one in found.get("streams") or () if one["num_replicas"] > 1]
            return "streams" in found and all(one.get("whole", True) for one in replicated)

        # If no server is left for a copy, waiting does not help.
        tries = 2 if (facts.get("removed") or {}).get("degraded") else 7
        facts["after"] = comparison.poll(lambda: ask(CLUSTER_INFO, {"sample_interval": 0}), whole, tries)
    comparison.compare(ask, own, facts)


def outputs(own: Variables, decision: Decision) -> list[Output]:
    """The notes about held streams."""
    return loss.held_notes(own, decision) if any(step["step"] == "hold" for step in decision["plan"]) else []


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision = facts.get("decision", {})
    server, action = str(facts.get("server")), decision.get("action") or "none"
    recovered = loss.recoveries(facts, "recovered")
    disk = facts.get("disk")
    again = {"node_loss_server": server, **({"node_loss_disk": disk} if disk and disk != "unknown" else {})}
    results = _results(facts, server)
    report = drafts.of_recovery("node_loss", facts, again, results, server=server, disk=disk, action=action)
    report["warnings"] = [*report["warnings"], *_unplanned_shortages(facts)]
    report["details"]["peer"] = cluster.server_of(ran(facts.get("cluster")), server).get("peer")
    if "server" in ran(facts.get("removed")) or action == "restore" or (action == "replace" and recovered):
        repository, older = str(facts.get("repository") or ""), only_older(facts)
        # A mirror or a stream that only sources fills itself again, so the recovery need not name it.
        stored = newest_backups(facts) if recovered else {}
        known = {key for key, one in stored.items() if not one.get("config", {}).get("subjects")}
        whole = known - older.keys() - loss.by_stream(recovered).keys()
        held = [
            one
            for one in decision.get("held") or []
            if one.get("consumer") or (one["account"], one["stream"]) not in whole
        ]
        report["lost"] = loss.losses(facts, held, older)
        report["next"] = [*loss.remedies(report["lost"], recovered, repository, older), *report.get("next", [])]
    if not facts.get("failure"):
        report.update(_outcome(facts, report, again))
    only_there = {(one["account"], one["stream"]) for one in decision.get("held") or () if not one.get("consumer")}
    expiry.add_to_report(facts, report, lambda key: key in only_there)
    told = [] if action == "none" else ["stream_missing_replicas"]
    comparison.add_to_report(facts, report, again, about=[server], told=told)
    fence.add_to_report(facts, report)
    return report


def _unplanned_shortages(facts: Facts) -> Warnings:
    """Why the removal left streams under-replicated, if the plan has not warned of that."""
    planned = ran(facts.get("removal")).get("degraded") or ()
    return [
        one
        for one in ran(facts.get("removed")).get("warning_details") or ()
        if one["cause"] == "degraded" and not one["consumer"] and f"{one['account']} > {one['stream']}" not in planned
    ]


def _outcome(facts: Facts, report: Draft, again: Json) -> Draft:
    decision, server = facts["decision"], str(facts["server"])
    action, steps = decision["action"], count(len(report["plan"]), "step")
    if action == "none":
        idle: Draft = {"outcome": "nothing_to_do", "sentence": _nothing(facts, server)}
        if not decision.get("stays") and _member(facts):
            idle["next"] = _choices(facts)
        return idle
    if action == "choose":
        ask = f"If possible, restart {server} with its disk. Otherwise, choose a command under next."
        sentence = f"Nothing was changed yet. {decision['why']} {ask}"
        return {"outcome": "planned", "sentence": sentence, "next": decision["next"]}
    if not decision["confirmed"]:
        advice = f"Make sure that {server} is stopped and cannot restart. Then run the command under next."
        if decision.get("stays"):
            what = f"It deletes the PVC of {server}" if decision.get("wipe") else "It does not wipe any disk"
            advice = f"To confirm, run the command under next. {what}."
        elif action == "evacuate" or (action == "remove" and facts["disk"] != "lost"):
            first = "make sure that it cannot restart, and " if action == "remove" else ""
            advice = f"If possible, restart {server} with its disk. Otherwise, {first}run the command under next."
        confirm = commands.run("node_loss", {**again, "node_loss_confirm_dead": server})
        return drafts.unconfirmed(f"The plan has {steps}.", confirm, advice)
    if facts.get("check_mode"):
        return drafts.predicted(f"Would repair the loss of {server} in {steps}.")
    # The streams were stopped at the time of the plan.
    warnings: Warnings = [one for one in details(report["warnings"]) if one["cause"] != "no_quorum"]
    return {"outcome": "done", "warnings": warnings, **_done(facts, server, action, report)}


def _nothing(facts: Facts, server: str) -> str:
    picture = ran(facts.get("cluster"))
    if facts["decision"].get("stays"):
        return f"{server} is running, and no backed-up stream is empty."
    if comparison.missing(facts) or comparison.is_down(facts):
        return f"This runbook has no remaining steps for {server}. {cluster.arithmetic(picture)}"
    if _member(facts):
        held = "all its data is replicated on other servers"
        return f"{server} remains in the meta group, and {held}. {cluster.arithmetic(picture)}"
    return f"{server} was already removed, and no stream needs a restore. {cluster.arithmetic(picture)}"


def _results(facts: Facts, server: str) -> list[ResultEntry]:
    found = [*(facts.get("steps") or ()), *loss.removal(ran(facts.get("removed")), server)]
    evacuated = ran(facts.get("evacuated"))
    if evacuated:
        whole = f"replicas moved to live servers{cluster.whole_again(evacuated.get('whole'))}"
        found.insert(0, entry_of("evacuate", server, evacuated, whole))
    return found


def _done(facts: Facts, server: str, action: str, report: Draft) -> Draft:
    after = ran(facts.get("after"))
    # The credentials of an account do not show the copies.
    short = cluster.short_of_copies(after) if after.get("scope") != "account" else []
    health = f"Under-replicated: {listing(short)}." if short else "All streams are fully replicated."
    if after.get("scope") == "account":
        health = "Checking the replicas requires system account credentials."
    if comparison.missing(facts) or (comparison.is_down(facts) and not short):
        health = "Recovery is incomplete."
    if action == "evacuate":
        if not cluster.server_of(after, server).get("alive"):
            if facts["decision"].get("wait") is False and not short:
                sentence = f"Moved all replicas off {server}, which remains in the meta group. {health}"
                return {"sentence": sentence, "next": _choices(facts)}
            waits = listing(one["name"] for one in facts.get("decision", {}).get("held") or ())
            return {
                "sentence": f"Timed out waiting for {server}, which remains in the meta group. "
                f"{health}{f' {server} has the only replica of {waits}.' if waits else ''} Do not remove "
                f"{server}. Start it with its disk, and its streams move automatically.",
                "next": [commands.run("node_loss", {"node_loss_server": server})],
            }
        nothing = "" if comparison.missing(facts) else " without data loss"
        return {"sentence": f"{server} is online again, and its streams moved to other servers{nothing}. {health}"}
    lost, what = report.get("lost") or [], "Recovered" if facts["decision"].get("stays") else "Removed"
    if not lost:
        # Only a run that has seen the dead server's streams in every account knows that.
        proven = action != "restore" and _state(facts) == "dead" and not _only_pictured(facts, server)
        nothing = " without data loss" if proven and not comparison.missing(facts) else ""
        return {"sentence": f"{what} {server}{nothing}. {health}"}
    return {"sentence": f"{what} {server}. {health}{loss.describe(lost)}"}


RUNBOOK = Runbook(
    look,
    conclude,
    outputs=outputs,
    act=act,
    look_again=look_again,
    stats={"server": ""},
)
