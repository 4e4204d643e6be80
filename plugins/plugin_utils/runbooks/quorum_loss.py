# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook quorum_loss: brings back a meta group that has lost its quorum."""

from __future__ import annotations

import functools
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import of_entry
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import ELECTION_ROUND
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.verdict import judge

from .report import Draft, Json, ResultEntry, Step, result_entry, sentence_of
from .shared import capacity, cluster, comparison, drafts, expiry, fence, loss, pods, routes, saved_state, verdict
from .shared.accounts import entries, state_of
from .shared.facts import BaseDecision, Output, Preview
from .shared.loss import LossFacts
from .shared.modules import (
    ACCOUNT_HOLD,
    ACCOUNT_RECOVER,
    CLUSTER_INFO,
    META_RESCUE,
    Ask,
    checked,
    entry_of,
    has_failed,
    loop_item,
    path_exists,
    ran,
    refusal_words,
    status_of,
)
from .shared.repository import account_path, newest_backups, source_options, store_options, stored_backups
from .shared.results import Finding, Picture, Removal, Rescue, StreamBackup
from .shared.runbook import Runbook
from .shared.statefulset import HOLD, WIPE, StatefulSet
from .shared.steps import StepRunner, hold_streams
from .shared.supervisors import Machines, previews, supervisor_of
from .shared.variables import ClusterVariables

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


# Until a survivor has written a snapshot, servers with empty disks take its streams for new ones.
FIRST = "Copy each survivor's store_dir. Let each run for 90 seconds before you start a server with an empty disk."
_ROUTES = (
    "Configure each empty server with routes to all members, including itself. Otherwise, empty servers can "
    "form a separate cluster."
)
_RESTORE: Step = {
    "step": "restore",
    "object": "streams only on dead servers",
    "reason": "recreated empty on new disks",
}
_RESTORE_REMOVED: Step = {**_RESTORE, "reason": "recreated empty after the removal"}
# Seconds. Servers write a snapshot of the meta group once a minute.
_SNAPSHOT, _ELECTION, _STREAMS = 120, 2 * ELECTION_ROUND, 90


class StreamName(t.TypedDict, total=False):
    account: str
    stream: str


class Saves(t.TypedDict, total=False):
    results: list[StreamBackup]


class Removals(t.TypedDict, total=False):
    results: list[Removal]


class Variables(ClusterVariables, total=False):
    save_path: str
    dead: list[str]
    confirm_dead: list[str]
    accept_stale: bool
    wait_leader: int


class Decision(BaseDecision, total=False):
    dead: list[str]
    survivors: list[str]
    #: Whether the meta group has a leader.
    led: bool
    save: list[StreamName]
    #: The survivors to copy, each with the store directory that it reports.
    stores: dict[str, str]
    #: With a leader: the losses that the plan shows. The run accepts no others. Without one, nobody can list them.
    accepted: list[str]
    #: The steps for a person.
    manual: list[str]
    #: On Kubernetes. `rescue` has the options of the rescue, if one is needed.
    wipe: bool
    release: list[str]
    rescue: Json


class Facts(LossFacts, total=False):
    dead: list[str]
    confirm: list[str]
    #: For the dead servers that the run has a way to start, and the survivors that it has a way to copy.
    starts: dict[str, Preview]
    copies: dict[str, Preview]
    rescue_options: Json
    rescue: Rescue
    stale_survivors: bool
    #: With a leader: the cluster state with what only the dead servers hold.
    holdings: Picture
    #: What the tasks of the role registered.
    saved: Saves
    rescued: Rescue
    removed: Removals
    #: The cluster state after mirrors and sourcing streams have had time to reach their origins.
    sourcing: Picture
    decision: ReadOnly[Decision]


Runner = StepRunner[Variables, Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    facts.update({"dead": own["dead"] or [], "confirm": own["confirm_dead"]})
    place, login = loss.need_store(ask, own), source_options(own)
    picture = checked(ask(CLUSTER_INFO, {"sample_interval": 0, "given_up": own["given_up"]}))
    facts["cluster"] = picture
    meta, supervisor = picture.get("meta") or {}, supervisor_of(ask, own)
    if isinstance(supervisor, StatefulSet):
        facts["kubernetes"] = supervisor.look()
        supervisor.need_rights([*HOLD, *WIPE])
    # The steps below compare names, so a peer ID gives way to a name that a server or the StatefulSet knows.
    names = [one["name"] for one in picture.get("servers") or () if one["name"]]
    names += facts["kubernetes"]["servers"] if "kubernetes" in facts else ()
    facts["dead"] = [cluster.matching(one, names) or one for one in facts["dead"]]
    facts["confirm"] = [cluster.matching(one, facts["dead"]) or one for one in facts["confirm"] or ()]
    # A server that an earlier run has started is not dead any more.
    back = {one["name"] for one in picture.get("servers") or () if one["alive"]}
    off = [one for one in facts["dead"] if one not in back]
    facts["rescue_options"] = {
        "confirmed_dead": off or facts["dead"],
        "last_picture": own["last_picture"] or None,
        "backups": [own["repository"]] if not store_options(own) and path_exists(ask, own["repository"]) else [],
        "place": own["repository"] if place else None,
        "accept_stale": own["accept_stale"],
    }
    saved = facts["last_picture"] = comparison.picture_of(ask, own)
    # Neither must block a rescue. The comparison afterwards reports what cannot be read.
    state = saved_state.read_for_repair(ask, own, facts)
    if (place or facts["rescue_options"]["backups"]) and not has_failed(stored := stored_backups(ask, own)):
        facts["backups"] = stored
    directories = loss.add_directories(ask, own, facts)
    facts["entries"] = entries(facts)
    stale = facts["stale_survivors"] = _has_stale_survivors(facts, state)
    if meta.get("has_quorum") and meta.get("leader"):
        facts["previews"] = loss.each_account(
            ask, own, ACCOUNT_RECOVER, directories, check=True, last_picture=saved, stale_survivors=stale
        )
        if not all(one["alive"] for one in meta["members"]):
            # With the sources of the removal, so that both find the same losses.
            sources = {"accounts": own["accounts"], "last_picture": own["last_picture"] or None, **login}
            facts["holdings"] = checked(ask(CLUSTER_INFO, {"sample_interval": 0, "streams": False, **sources}))
            facts["fences"] = previews(supervisor, "stop", picture, off)
    else:
        facts["rescue"] = ask(META_RESCUE, {**facts["rescue_options"], **login}, check=True)
        cluster.need_picture(picture)
        facts["copies"] = previews(Machines(ask, own), "copy", picture, cluster.voters(picture))
        if cluster.oldest_version(picture) < (2, 15):
            facts["starts"] = previews(supervisor, "start", picture, off)
        else:
            facts["fences"] = previews(supervisor, "stop", picture, off)
    decision = decide(facts)
    decision["directories"] = directories
    if decision["action"] == "remove":
        facts["previews_held"] = loss.each_account(ask, own, ACCOUNT_HOLD, directories, check=True, last_picture=saved)
    if not decision["led"] or (stale and decision["action"] == "remove"):
        decision["plan"] += _saved_changes(facts, state)
    else:
        for key, one in loss.by_stream(loss.recoveries(facts, "previews_held")).items():
            decision["plan"] += loss.kept_changes(key, one)
    return decision


def _has_stale_survivors(facts: Facts, state: Picture) -> bool:
    """One account can reveal that for all others."""
    live = {(one["account"], one["stream"]): one for one in facts["cluster"].get("streams") or ()}
    earlier = [(key, state_of(one)) for key, one in newest_backups(facts).items()]
    earlier += [(one.key, one) for one in map(of_entry, state.get("streams") or ())]
    return any(judge(one, of_entry(live[key])).stale_replica for key, one in earlier if key in live)


def _saved_changes(facts: Facts, state: Picture) -> list[Step]:
    """Without a current meta group, only the saved cluster state shows how lost streams differ from their backups."""
    live = {(one["account"], one["stream"]) for one in facts["cluster"].get("streams") or ()}
    backups = newest_backups(facts)
    found = saved_state.changes_since({key: one for key, one in backups.items() if key not in live}, state)
    return [step for key, changes in sorted(found.items()) for step in loss.kept_changes(key, {"changes": changes})]


def decide(facts: Facts) -> Decision:
    """The plan. Raises InputError for a refusal.

    `action` is one of these. `rescue`: elect a leader, remove the dead servers, restore. `remove`: there is a leader,
    but the dead servers are still members. `start`: on older versions and on Kubernetes, start all servers with their
    old names. `restore`: only the restore is left. `manual`: a person has to do the steps. `none`: nothing is left.
    """
    picture, rescue = ran(facts.get("cluster")), ran(facts.get("rescue"))
    cluster.need_picture(picture)
    dead = sorted({str(one) for one in facts.get("dead") or ()})
    decision: Decision = {
        "action": "none",
        "dead": dead,
        "confirmed": cluster.check_confirmations("quorum_loss_confirm_dead", facts.get("confirm"), dead),
        "evidence": [str(rescue.get("arithmetic") or cluster.arithmetic(picture))],
        "warnings": [],
        "plan": [],
        "manual": [],
        "save": [],
        "stores": {},
        "accepted": [],
        "survivors": cluster.voters(picture),
        "led": bool(picture["meta"]["has_quorum"] and picture["meta"]["leader"]),
        "wipe": False,
        "rescue": {},
    }
    members, silent = cluster.members(picture), cluster.dead_members(picture)
    if decision["led"]:
        return _with_leader(decision, facts, dead, members, silent)
    remedies = {one["id"]: one["remedy"] for one in picture.get("findings") or ()}
    if {"meta_single_member", "meta_no_leader"} <= remedies.keys():
        raise InputError(f"Nothing was changed: {members[0]} is the only member. {remedies['meta_no_leader']}")
    if routes.too_small(picture):
        raise InputError(f"Nothing was changed. {routes.to_add(picture)}")
    # An earlier run may have started some of them, with empty disks.
    decision["dead"] = [one for one in dead if one in silent or one in decision["survivors"] or one not in members]
    _check_names(decision["dead"], members, silent, _nameless(picture))
    decision["save"] = _saves(picture)
    old = cluster.oldest_version(picture) < (2, 15)
    if has_failed(rescue) and (not old or refusal_words(rescue) - {"unsupported_by_server"}):
        raise InputError(_refusal(rescue))
    decision["plan"] = [
        {"step": "save", "object": f"{one['account']} > {one['stream']}", "reason": "only replica is on a survivor"}
        for one in decision["save"]
    ]
    _plan_copies(decision, facts)
    if facts.get("kubernetes"):
        _plan_new_pods(decision, facts, rescue=not old)
    else:
        (_plan_restart if old else _plan_rescue)(decision, facts, picture)
    return decision


def _check_names(
    dead: t.Sequence[str], members: t.Sequence[str], silent: t.Sequence[str], nameless: t.Container[str]
) -> None:
    others = [one for one in dead if one not in silent]
    open_ones = [one for one in silent if one not in dead]
    left = [one for one in open_ones if one not in nameless]
    # After a restart nobody knows the names of the dead; jetstream_meta_rescue finds them by what their names give.
    if not left and len(others) <= len(open_ones) and not set(others) & set(members):
        return
    alive = [one for one in others if one in members]
    text = f"quorum_loss_dead is {', '.join(dead) or 'empty'}, but it must list exactly the unresponsive members:"
    text += f" {', '.join(silent) or 'none'}."
    if alive:
        text += f" Still responding: {', '.join(alive)}."
    # The command with all of them makes the plan. Nothing is confirmed by it.
    raise InputError(
        f"{text} Nothing was changed.", {"quorum_loss_dead": (list(dead), list(silent))} if silent else None
    )


def _nameless(picture: Picture) -> set[str]:
    """The ids of members whose names no live server knows."""
    return {str(one["peer"]) for one in picture["meta"]["members"] if not one["name"]}


def _refusal(rescue: Rescue) -> str:
    # This runbook has its own way for versions without a rescue.
    others = [one["why"] for one in rescue.get("refusals") or () if one["word"] != "unsupported_by_server"]
    why = str(rescue.get("msg"))
    if others and "unsupported_by_server" in refusal_words(rescue):
        why = f"Nothing was changed. {' '.join(others)} {rescue.get('arithmetic') or ''}".strip()
    if "stale_survivor" in refusal_words(rescue):
        return f"STALE SURVIVOR. {why}"
    return why


def _saves(picture: Picture) -> list[StreamName]:
    """Streams with one replica, on a live server. Only these can be backed up without a leader."""
    return [
        {"account": stream["account"], "stream": stream["stream"]}
        for stream in picture.get("streams") or ()
        if stream["num_replicas"] == 1 and stream["live_replicas"] == 1
    ]


def _plan_copies(decision: Decision, facts: Facts) -> None:
    """The copy is a precaution. A survivor without space for it must not keep the cluster down."""
    for server, copy in facts.get("copies", {}).items():
        if copy["problem"]:
            decision["warnings"].append(
                f"Cannot copy the store of {server}, so the repair skips this precaution. {copy['problem']}"
            )
        else:
            decision["stores"][server] = cluster.server_of(facts["cluster"], server).get("store_dir", "")
            decision["plan"].append(
                {"step": "copy", "object": server, "reason": "protects the survivor's data", "effect": copy["effect"]}
            )


def _plan_rescue(decision: Decision, facts: Facts, _picture: Picture) -> None:
    decision["action"] = "rescue"
    effect = "streams without a backup are lost; listing them all requires a meta leader"
    decision["plan"] += fence.steps(facts, decision["dead"])
    decision["plan"] += [_rescue_step(facts), *_removals(decision["dead"]), {**_RESTORE_REMOVED, "effect": effect}]
    if len(decision["survivors"]) == 1:
        decision["warnings"].append(
            f"{decision['survivors'][0]} will be the only member. Until another server joins, /healthz can return 503, "
            "and a restart stops JetStream. Disable restarts on a failed health check, such as a Kubernetes liveness "
            "probe on /healthz."
        )


def _rescue_step(facts: Facts) -> Step:
    rescue, needed = ran(facts.get("rescue")), facts["cluster"]["meta"]["needed"]
    return {
        "step": "rescue",
        "object": "meta group",
        "reason": f"elects a meta leader from {', '.join(rescue.get('survivors') or ()) or 'the survivors'}",
        "effect": f"lowers the quorum from {needed} votes to {rescue.get('quorum_needed')} for 5 minutes",
    }


def _plan_new_pods(decision: Decision, facts: Facts, *, rescue: bool) -> None:
    """A pod always comes back under its name. So nobody is removed: the dead ones get new disks."""
    seen, dead = facts["kubernetes"], decision["dead"]
    pods.need_pods(seen, dead)
    pods.need_down(seen, dead)
    release = [one for one in pods.held_servers(facts) if one not in dead]
    decision.update(
        {"action": "start", "wipe": True, "rescue": facts["rescue_options"] if rescue else {}, "release": release}
    )
    decision["evidence"] += [pods.describe(seen, one) for one in dead]
    decision["plan"] += [{"step": "fence", "object": one, "reason": "servers must start one at a time"} for one in dead]
    decision["plan"] += [
        *([_rescue_step(facts)] if rescue else []),
        *(step for one in dead for step in pods.new_disk_steps(seen, one)),
        *pods.release_steps(release),
        _RESTORE,
    ]


def _removals(dead: t.Iterable[str]) -> list[Step]:
    return [{"step": "remove", "object": one, "reason": "lets the cluster reassign its replicas"} for one in dead]


def _plan_removals(decision: Decision, facts: Facts, dead: list[str]) -> None:
    """With a leader, the accounts say what only the dead servers hold."""
    picture = ran(facts.get("holdings"))
    held = picture.get("only_on_dead") or []
    unknown = cluster.unlisted_accounts(picture)
    effect = ", ".join(one["name"] for one in held if not one["ephemeral"])
    decision.update({"action": "remove", "dead": dead, "accepted": loss.accepted(held, unknown)})
    decision["plan"] = [*fence.steps(facts, dead), *_removals(dead), {**_RESTORE_REMOVED, "effect": effect}]
    decision["warnings"] += loss.warn_of_unknown(unknown, ", ".join(dead))


def _plan_restart(decision: Decision, facts: Facts, picture: Picture) -> None:
    """Versions without a rescue. They elect a leader when all old names are back, also with empty disks."""
    dead = decision["dead"]
    survivors = decision["survivors"]
    line = cluster.oldest_version(picture)
    version = ".".join(map(str, line))
    starts = facts.get("starts", {})
    missing = [one for one in dead if one not in starts]
    problems = [f"Start {name} manually. {one['problem']}" for name, one in starts.items() if one["problem"]]
    then = (
        " Wait until the streams have leaders before you start the next server."
        if line < (2, 12) and len(dead) > 1
        else ""
    )
    decision["manual"] = [
        f"1. Keep {', '.join(survivors)} running. Do not restart a survivor: it has the data. {FIRST} {_ROUTES}",
        *(
            f"{index}. Start {one} under its ORIGINAL name. Use an empty disk only if its disk is lost."
            + (then if index == 2 else "")
            for index, one in enumerate(dead, 2)
        ),
        (
            f"{len(dead) + 2}. Never add servers with new names while there is no meta leader. Four of them form an "
            "empty cluster."
        ),
        f"{len(dead) + 3}. Once all servers are running, they elect a meta leader within 10 s. Then rerun the runbook.",
    ]
    decision["plan"] += [
        {
            "step": "start",
            "object": one,
            "reason": f"nats-server {version} does not support rescue",
            "effect": "votes again under its original name",
        }
        for one in dead
    ]
    decision["plan"].append(_RESTORE)
    decision["warnings"] += [routes.warning(picture), *problems]
    decision["action"] = "manual" if missing or problems else "start"
    if missing:
        decision["warnings"].append(
            f"Start {', '.join(missing)} manually: found no inventory host, and no start command in "
            f"quorum_loss_commands. nats-server {version} does not support meta group rescue."
        )


def _with_leader(decision: Decision, facts: Facts, dead: list[str], members: list[str], silent: list[str]) -> Decision:
    """There is a leader: an earlier run elected one, or the quorum was never lost."""
    picture = ran(facts.get("cluster"))
    left = [one for one in dead if cluster.matching(one, silent)]
    alive = [one for one in dead if one in members and one not in silent]
    meta = picture["meta"]
    lowered = meta.get("rescue") or meta["needed"] * 2 <= meta["size"]
    held = pods.held_servers(facts)
    if facts.get("kubernetes") and (held or (left and lowered)):
        decision["dead"] = left
        _plan_new_pods(decision, facts, rescue=False)
    elif left and lowered:
        _plan_removals(decision, facts, left)
    elif left:
        raise InputError(
            f"Nothing was changed: the cluster still has quorum. {cluster.arithmetic(picture)} Repair one dead server "
            f"at a time: {commands.run('node_loss', {'node_loss_server': left[0]})}"
        )
    else:
        loss.need_previews(facts)
        decision["plan"] = loss.restore_steps(facts, "empty since its server was lost")
        if decision["plan"]:
            decision["action"] = "restore"
        elif alive and len(alive) == len(dead):
            decision["warnings"].append(f"Online again: {', '.join(alive)}.")
    return decision


def act(runner: Runner) -> None:
    """Raises InputError. A second run goes on with the servers that are still off."""
    machines = Machines(runner.ask, runner.own)
    for server, store in runner.decision["stores"].items():
        runner.step("copy", server, functools.partial(machines.run, "copy", server, store))
    runner.fence()
    if runner.decision["action"] == "start":
        _start_servers(runner)


def _start_servers(runner: Runner) -> None:
    decision = runner.decision
    dead, wipes = decision["dead"], decision["wipe"]
    if not decision["led"]:
        _wait_for_snapshot(runner)
    if decision["rescue"]:
        _elect_leader(runner)
    if wipes and (decision["led"] or runner.done.get("rescued")):
        hold_streams(runner)
    for server in dead:
        if wipes:
            runner.wipe(server)
        runner.start(server, dead=True)
        _admit(runner, server, last=server == dead[-1])
    remedy = "Check the server logs, and rerun the runbook."
    runner.wait(_no_leader, runner.own["wait_leader"], remedy, streams=False)
    runner.release(decision.get("release") or ())
    # The restore must not wait for ever. The report names what is still missing.
    runner.watch(cluster.CatchUp(*dead), _STREAMS, may_restart=dead)


def _no_leader(picture: Picture) -> str:
    return "" if picture["meta"]["has_quorum"] and picture["meta"]["leader"] else "the meta group has no leader"


def _wait_for_snapshot(runner: Runner) -> None:
    """An empty server takes a stream that is in the log of the meta group, but in no snapshot, for a new one. Two such
    servers then elect a leader without its messages."""
    survivors = ", ".join(runner.decision["survivors"])
    why = f"{survivors} had not written the latest meta group changes to a Raft snapshot"
    remedy = (
        "No server was started, because servers with empty disks could elect stream leaders that have no "
        'messages. Search each survivor\'s log for "snapshot", and check its free disk space. Then rerun the '
        "runbook."
    )
    runner.wait(lambda now: why if now["meta"]["unsnapshotted"] else "", _SNAPSHOT, remedy, streams=False)


def _elect_leader(runner: Runner) -> None:
    """Only with a leader can streams be held before their servers are back, empty and open to publishers."""
    rescued = runner.ask(META_RESCUE, {**runner.decision["rescue"], **source_options(runner.own)})
    # A survivor that never had a route cannot lead. It does when the others are back.
    if rescued.get("error") != "no_routes":
        runner.done["rescued"] = rescued
        checked(rescued)


def _admit(runner: Runner, server: str, *, last: bool) -> None:
    """See that a server which has just started cannot outvote the survivors, before the next one starts."""
    remedy = "Check the server log, and rerun the runbook."
    picture = runner.wait(lambda now: cluster.silent(now, server), runner.own["wait_leader"], remedy, streams=False)
    empty = set(cluster.members(picture)) - {*cluster.voters(picture), *cluster.dead_members(picture)}
    if cluster.all_among(empty, [server]):
        if last:
            return
        # Its vote counts up to 2.11, or if it has its disk. Then there is a leader, and it learns the right size.
        picture, _why = runner.watch(_no_leader_or_size, _ELECTION, streams=False)
    if checked(picture) and routes.too_small(picture):
        for name in routes.too_small(picture):
            if cluster.matching(name, runner.decision["dead"]) and runner.supervisor.can("stop", name):
                runner.try_stop(name, picture)
        raise InputError(f"No further server was started. {routes.to_add(picture)}")
    # It must have the survivors' messages first, or it outvotes them together with the next one. After a rescue there
    # is a meta leader, but the streams elect theirs only when all copies are there.
    if not last and picture["meta"]["leader"] and cluster.oldest_version(picture) < (2, 15):
        runner.watch(cluster.leaderless, _STREAMS, may_restart=runner.decision["dead"])


def _no_leader_or_size(picture: Picture) -> str:
    return _no_leader(picture) or ("a server reports too few meta group members" if routes.too_small(picture) else "")


def look_again(ask: Ask, own: Variables, facts: Facts) -> None:
    """Add `after`, the cluster when its streams have leaders, and the comparison."""
    action = facts["decision"]["action"]
    if action == "manual":
        return
    if facts["acted"] or action == "none":
        facts["after"] = comparison.poll(
            lambda: ask(CLUSTER_INFO, {"sample_interval": 0}),
            lambda found: "streams" in found and all(one["leader"] for one in found["streams"]),
            13,
        )
    comparison.compare(ask, own, facts)
    if "after" in facts:
        facts["sourcing"] = facts["compared"]["look"]
        if _stalled(facts["sourcing"]):
            # If the origin had no leader yet, the server repeats its request after 40 seconds.
            facts["sourcing"] = comparison.poll(
                lambda: checked(ask(CLUSTER_INFO, {"sample_interval": comparison.BRIEF})),
                lambda found: not _stalled(found),
                5 if facts["acted"] else 2,
            )


def _stalled(picture: Picture) -> list[Finding]:
    return [one for one in picture.get("findings") or () if one["id"] == "stream_sourcing_stalled"]


def _report_sourcing(picture: Picture, report: Draft) -> None:
    """Fail for a stalled mirror or sourcing stream. An unreachable origin can have causes outside of this cluster."""
    unreachable = [one for one in picture.get("findings") or () if one["id"] == "stream_origin_unreachable"]
    report["warnings"] = [
        *report.get("warnings", []),
        *(f"{one['objects'][0]}: {one['detail']} {one['remedy']}" for one in unreachable),
    ]
    stalled = {one["objects"][0]: one for one in _stalled(picture)}
    if not stalled or report.get("failure"):
        return
    text = f"Mirroring or sourcing has stalled in {listing(stalled)}. Follow the steps under next."
    remedies = [f"# {name}: {one['remedy']}" for name, one in stalled.items()]
    report.update({"outcome": "failed", "sentence": f"{report['sentence']} {text}"})
    report["results"] += [result_entry("sourcing", name, "failed", one["detail"]) for name, one in stalled.items()]
    report["next"] = [*report.get("next", []), *remedies, commands.run("assess", {})]


def outputs(own: Variables, decision: Decision) -> list[Output]:
    """The safety backups, and the notes about held streams. Without a leader, nobody knows yet if any is held."""
    saves = [Output(account_path(own["save_path"], one["account"]), "save_path") for one in decision["save"]]
    return saves if decision["action"] == "restore" else [*saves, *loss.held_notes(own, decision)]


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision = facts.get("decision", {})
    action = decision.get("action") or "none"
    dead = [str(one) for one in decision.get("dead") or facts.get("dead") or ()]
    recovered = loss.recoveries(facts, "recovered")
    again = {"quorum_loss_dead": dead}
    report = drafts.of_recovery("quorum_loss", facts, again, _results(facts), dead=dead, action=action)
    removals = ran(facts.get("removed")).get("results") or ()
    held = {one["name"]: one for item in removals for one in ran(item).get("lost") or ()}
    if held or recovered:
        report["lost"] = loss.losses(facts, held.values())
    if not facts.get("failure"):
        report.update(_outcome(facts, report, dead, again))
    if report.get("outcome") in ("done", "nothing_to_do") and (why := _left_out(facts)):
        report.update({"failure": why, "acted": True, "next": [commands.run("assess", {})]})
    streams = ran(facts.get("cluster")).get("streams") or ()
    surviving = {
        (one["account"], one["stream"]) for one in streams if any(each.get("present") for each in one["replicas"])
    }
    expiry.add_to_report(facts, report, lambda key: key not in surviving)
    told = ["stream_no_leader", "stream_sourcing_stalled", *([] if action == "none" else ["stream_missing_replicas"])]
    comparison.add_to_report(facts, report, again, about=dead, told=told)
    _report_sourcing(ran(facts.get("sourcing")), report)
    _report_saves(report)
    capacity.report_copies(report)
    fence.add_to_report(facts, report)
    return report


def _outcome(facts: Facts, report: Draft, dead: list[str], again: Json) -> Draft:
    decision, steps = facts["decision"], count(len(report["plan"]), "step")
    if decision["action"] == "none":
        broken = _describe_leaderless(comparison.last_seen(facts))
        nothing = "" if comparison.is_down(facts) or _lacks_messages(facts) else ", and no repair steps remain"
        sentence = f"The cluster has a meta leader{nothing}. {cluster.arithmetic(facts['cluster'])}{broken}"
        return {"outcome": "nothing_to_do", "sentence": sentence}
    if decision["action"] == "manual":
        return {
            "outcome": "refused" if decision["confirmed"] else "planned",
            "sentence": f"Nothing was changed. This repair requires manual steps: {' '.join(decision['manual'])}",
            "next": [f"# {line}" for line in decision["manual"]] + [commands.run("quorum_loss", again)],
        }
    if not decision["confirmed"]:
        advice = (
            f"Make sure that {', '.join(dead)} {'is' if len(dead) == 1 else 'are'} permanently down: a server that is "
            "only partitioned would lose its data. Then run the command under next."
        )
        if decision.get("wipe") and decision["dead"]:
            advice = (
                "If a pod can start with its existing PVC, let it start to avoid data loss. The command under next "
                f"deletes the {'PVC' if len(dead) == 1 else 'PVCs'} of {', '.join(dead)}."
            )
        elif decision["action"] == "start":
            names = "its original name" if len(dead) == 1 else "their original names"
            advice = f"To start {', '.join(dead)} under {names}, run the command under next."
        confirm = commands.run("quorum_loss", {**again, "quorum_loss_confirm_dead": dead})
        return drafts.unconfirmed(f"The plan has {steps}.", confirm, advice)
    if facts.get("check_mode"):
        return drafts.predicted(f"Would recover from the quorum loss in {steps}.")
    return {"outcome": "done", "sentence": _done(facts, report)}


def _report_saves(report: Draft) -> None:
    """A run whose safety backup failed is not done, whatever else it did."""
    failed = [one for one in report["results"] if (one["step"], one["status"]) == ("save", "failed")]
    if failed:
        names = listing(one["object"] for one in failed)
        verdict.close(report, broken=[verdict.because(f"no safety backup of {names}", failed[0]["detail"])])
        report["outcome"] = "failed"


def _lacks_messages(facts: Facts) -> bool:
    return bool(comparison.missing(facts) or _stalled(ran(facts.get("sourcing"))))


def _left_out(facts: Facts) -> str:
    """What the survivors had before the run, and the cluster does not have now. This needs no backup or picture."""
    before, after = ran(facts.get("cluster")), ran(facts.get("after"))
    if "after" not in facts:
        return ""
    if not after.get("meta"):
        return f"Cannot verify that the cluster has recovered: {sentence_of(after)}"
    if cluster.left_out(after):
        return cluster.left_out(after)
    gone = [one for one in facts["decision"].get("survivors") or () if one not in cluster.voters(after)]
    if gone:
        return (
            f"The surviving data is on {listing(gone)}, which can no longer vote in the meta group. Do not wipe "
            f"that data. {cluster.arithmetic(after)}"
        )
    ends = {(one["account"], one["stream"]): one.get("last_seq", 0) for one in after["streams"]}
    short = [
        f"{one['account']} > {one['stream']}"
        for one in before.get("streams") or ()
        if ends.get((one["account"], one["stream"]), -1) < one.get("last_seq", 0)
    ]
    if not short:
        return ""
    return (
        f"The cluster has a meta leader, but is missing messages of {listing(short)} that a survivor had. Do not "
        "restart any survivor. Copy each survivor's store, and then run the command under next."
    )


def _describe_leaderless(picture: Picture) -> str:
    """A sentence about streams that take no messages though enough of their copies answer.

    On 2.15, if one server is left and recreates a stream, the stream has no leader until another server is there.
    """
    waiting = [
        f"{one['account']} > {one['stream']}"
        for one in picture.get("streams") or ()
        if one["has_quorum"] and not one["leader"]
    ]
    if not waiting:
        return ""
    return (
        f" {listing(waiting)} {'has' if len(waiting) == 1 else 'have'} no leader and cannot accept messages. Start "
        "a server with a new name. A leader is then elected within seconds."
    )


def _results(facts: Facts) -> list[ResultEntry]:
    found = []
    for item in ran(facts.get("saved")).get("results") or ():
        target: StreamName = loop_item(item, "__quorum_loss_stream")
        status = "failed" if has_failed(item) else str(item.get("status") or status_of(item))
        detail = sentence_of(item) if has_failed(item) else f"{item.get('msg', '')} {item.get('path')}".strip()
        found.append(result_entry("save", f"{target.get('account')} > {target.get('stream')}", status, detail, item))
    early = [one for one in facts.get("steps") or () if one["step"] in ("copy", "fence")]
    found += early
    rescued = ran(facts.get("rescued"))
    if rescued:
        found.append(entry_of("rescue", "meta group", rescued, f"leader: {rescued.get('leader')}"))
    found += (facts.get("steps") or [])[len(early) :]
    for removed in ran(facts.get("removed")).get("results") or ():
        left = f"remaining members: {', '.join(removed.get('members') or ())}"
        found.append(entry_of("remove", str(removed.get("item")), removed, left))
    return found


def _done(facts: Facts, report: Draft) -> str:
    after = comparison.last_seen(facts)
    stopped = [f"{one['account']} > {one['stream']}" for one in after.get("streams") or () if not one["has_quorum"]]
    led: Picture = {**after, "streams": [one for one in after.get("streams") or () if one["leader"]]}
    short = cluster.short_of_copies(led)
    text = "Restored the meta group quorum."
    if after.get("meta"):
        text += f" {cluster.arithmetic(after)}"
    if stopped and facts.get("decision", {}).get("action") == "start":
        text += (
            f" {listing(stopped)} {'has' if len(stopped) == 1 else 'have'} no quorum: a server with an empty disk "
            "may have been elected. Do not modify any survivor's disk. Stop the replacement servers, wipe their "
            "disks and restart them all. Then rerun the runbook."
        )
    elif short:
        names = listing(short)
        text += f" Available but under-replicated: {names}. Add servers to restore the missing replicas."
    elif after.get("streams") and not comparison.is_down(facts) and not _lacks_messages(facts):
        text += " All streams are fully replicated."
    text += _describe_leaderless(after)
    return text + loss.describe(report.get("lost") or [])


RUNBOOK = Runbook(look, conclude, outputs=outputs, act=act, look_again=look_again, stats={"dead": []})
