# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook evacuate: empties live servers, and proves that they are safe to stop."""

from __future__ import annotations

import shlex
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.values import entries
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.sources_at_risk import warn_of_sources

from .report import Draft, ResultEntry, Step, result_entry
from .shared import accounts, cluster, comparison, drafts, loss
from .shared.facts import BaseDecision, ClusterFacts
from .shared.modules import (
    CLUSTER_INFO,
    PEER_EVACUATE,
    Ask,
    checked,
    entry_of,
    has_failed,
    loop_item,
    ran,
    refusal_words,
    status_of,
)
from .shared.repository import store_options
from .shared.results import Evacuation, Picture, StepDown
from .shared.runbook import Runbook
from .shared.strays import DIVERGED
from .shared.variables import ClusterVariables

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


_NO_ROOM = frozenset({"no_spare", "no_suitable_peers", "insufficient_resources"})
_NO_COPIES = "!jetstream"


class Lead(t.TypedDict, total=False):
    """A stream whose leader has to step down."""

    account: str
    stream: str
    successor: str


class StepDowns(t.TypedDict, total=False):
    results: list[StepDown]


class Variables(ClusterVariables, total=False):
    server: object
    confirm: object


class Decision(BaseDecision, total=False):
    servers: list[str]
    #: The same with commas.
    server: str
    leads_meta: bool
    successor: str
    #: Whether replicated streams keep their copies. Then `leads` step down, and only `moves` move.
    keeps: bool
    leads: list[Lead]
    moves: list[str]


class Facts(ClusterFacts, total=False):
    server: object
    confirm: object
    #: In check mode: the evacuation of everything, and that of the only copies.
    preview: Evacuation
    alone: Evacuation
    #: What the tasks of the role registered.
    stepped: StepDown
    stepped_streams: StepDowns
    evacuated: Evacuation
    decision: ReadOnly[Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    facts.update(
        {"server": own["server"], "confirm": own["confirm"], "accounts": [one["name"] for one in own["accounts"]]}
    )
    facts["cluster"] = checked(ask(CLUSTER_INFO, {"given_up": own["given_up"]}))
    cluster.need_picture(facts["cluster"])
    cluster.need_quorum(facts["cluster"])
    accounts.add_logins(ask, own, facts["cluster"])
    facts["entries"] = accounts.entries(facts)
    peers = check_names(own["server"], facts["cluster"])
    loss.need_store(ask, own)
    # If JetStream is off on the server, only the last picture shows what it holds.
    facts["last_picture"] = comparison.picture_of(ask, own)
    options = {"peers": peers, "accounts": own["accounts"], "last_picture": facts["last_picture"], **store_options(own)}
    facts["preview"] = ask(PEER_EVACUATE, options, check=True)
    if keeps_copies(facts["cluster"], facts["preview"]):
        facts["alone"] = ask(PEER_EVACUATE, {**options, "only_copies": True}, check=True)
    return decide(facts)


def names_in(value: t.Any) -> list[str]:
    """The names in a list, or in a text with commas; each once."""
    parts = value if isinstance(value, list) else entries(str("" if value is None else value))
    return list(dict.fromkeys(filter(None, (str(one).strip() for one in parts))))


def check_names(value: t.Any, picture: Picture) -> list[str]:
    """The members that `evacuate_server` names. Raises InputError for any other name."""
    cluster.need_picture(picture)
    names = [value] if value in cluster.members(picture) else names_in(value) or [""]
    for name in names:
        try:
            one_of(name, cluster.members(picture), "evacuate_server")
        except InputError as exc:
            if len(names) > 1 and exc.corrected:
                meant = exc.corrected["evacuate_server"][1]
                exc.corrected["evacuate_server"] = (value, [meant if one == name else one for one in names])
            raise
    return names


def keeps_copies(picture: Picture, preview: Evacuation) -> bool:
    """Whether the evacuation was refused only because no server can take the copies. Then they may stay."""
    reasons = refusal_words(preview)
    wanted = _NO_ROOM if cluster.oldest_version(picture) < (2, 15) else {"no_spare"}
    return bool(reasons & wanted) and reasons <= {*_NO_ROOM, "accounts_needed"}


def _check_replicas_agree(picture: Picture, servers: t.Container[str]) -> None:
    """A move copies from the leader, and deletes what only the old replica has. Raises InputError."""
    diverged = [one for one in picture["findings"] if one["id"] in DIVERGED]
    if not diverged:
        return
    hosted = {name for name, group in cluster.groups(picture) for one in group["replicas"] if one["name"] in servers}
    hosted |= {one["name"] for one in picture.get("stray_copies") or () if one["server"] in servers}
    for one in diverged:
        if one["objects"][0] in hosted:
            raise InputError(
                f"Nothing was changed: the evacuation could delete the only complete replica of {one['objects'][0]}. "
                f"{one['detail']} Fix that first. For details: {commands.run('assess', {})}"
            )


def decide(facts: Facts) -> Decision:
    """The plan. Raises InputError for everything that is refused.

    `action`: `none`; `evacuate`; `step_down`, without a spare server: replicated streams stay.
    """
    picture, preview = ran(facts.get("cluster")), ran(facts.get("preview"))
    cluster.need_picture(picture)
    cluster.need_quorum(picture, preview)
    servers = check_names(facts["server"], picture)
    server, confirm = ",".join(servers), names_in(facts.get("confirm") or "")
    same = {*confirm} == {*servers}
    confirmed = cluster.check_confirmation("evacuate_confirm", server if same else ",".join(confirm), server)
    for name in servers:
        _check_runs(picture, name)
    _check_replicas_agree(picture, servers)
    decision: Decision = {
        "action": "none",
        "server": server,
        "servers": servers,
        "confirmed": confirmed,
        "leads_meta": picture["meta"].get("leader") in servers,
        "successor": _successor(picture, servers, cluster.members(picture)),
        "evidence": [str(preview.get("arithmetic") or cluster.arithmetic(picture))],
        "warnings": [],
        "plan": [],
        "leads": [],
    }
    if len(servers) > 1:
        _check_votes(picture, servers)
    if keeps_copies(picture, preview):
        _without_spare(decision, facts, ran(facts.get("alone")))
    elif has_failed(preview):
        raise InputError(_refusal(preview, servers))
    elif preview.get("needed"):
        decision["action"] = "evacuate"
        reason = f"has a replica on {' or '.join(servers)}"
        decision["plan"] += [{"step": "move", "object": one, "reason": reason} for one in preview.get("streams") or ()]
    moving = ran(facts.get("alone")) if decision.get("keeps") else preview
    decision["warnings"] += details(warn_of_sources(moving.get("sources_at_risk") or ()))
    if not confirmed and any(one["step"] == "move" for one in decision["plan"]):
        decision["warnings"] += [_disk_warning(picture, name) for name in servers] + _attracting(picture, servers)
    if decision["action"] != "none" and decision["leads_meta"]:
        reason = f"{picture['meta']['leader']} is the meta leader"
        decision["plan"].insert(0, {"step": "step_down", "object": "meta leader", "reason": reason})
    return decision


def _check_runs(picture: Picture, server: str) -> None:
    if not cluster.server_of(picture, server).get("alive"):
        raise InputError(
            f"Cannot evacuate {server}: it does not respond. Run "
            f"{commands.run('node_loss', {'node_loss_server': server})}"
        )
    if cluster.oldest_version(picture) < (2, 15) and cluster.server_of(picture, server).get("jetstream") is False:
        raise InputError(
            f"Nothing was changed: JetStream is not running on {server}, so its streams cannot be listed. It may have "
            "the only replica of a stream. Restart it with JetStream, and rerun the runbook."
        )


def _check_votes(picture: Picture, servers: t.Sequence[str]) -> None:
    if not _has_votes(picture, servers):
        raise InputError(
            f"Nothing was changed: the meta group would lose quorum without {_and(servers)}. "
            f"{cluster.arithmetic(picture)}"
        )


def _has_votes(picture: Picture, without: t.Sized) -> bool:
    return bool(picture["meta"]["live_voters"] - len(without) >= picture["meta"]["needed"])


def _successor(picture: Picture, servers: t.Sequence[str], peers: t.Iterable[str]) -> str:
    """The next leader among `peers`, if the cluster could elect one that leaves too, and lets the run name one."""
    voting = [one for one in peers if cluster.server_of(picture, one).get("jetstream")]
    choice = len({*voting} & {*servers}) > 1 and cluster.oldest_version(picture) >= (2, 11)
    return min({*voting} - {*servers}, default="") if choice else ""


def _and(servers: t.Sequence[str]) -> str:
    return " and ".join(filter(None, (", ".join(servers[:-1]), servers[-1])))


def _says(servers: t.Sequence[str], one: str, several: str) -> str:
    """The names, and the words that fit their number."""
    return f"{_and(servers)} {several if len(servers) > 1 else one}"


def _disk_warning(picture: Picture, server: str) -> str:
    store = shlex.quote(str(cluster.server_of(picture, server).get("store_dir") or "/"))
    return (
        f"Servers do not report free disk space. Before you confirm, check it on {server}: df -h {store}. If the "
        "disk is full, JetStream shuts down when the evacuation starts."
    )


def _refusal(preview: Evacuation, servers: t.Sequence[str]) -> str:
    if "no_spare" not in refusal_words(preview):
        return str(preview.get("msg"))
    return (
        f"Too few servers would remain without {_and(servers)}, so streams would silently lose replicas. Add a server "
        f"with a new name, and rerun the runbook. It is safe to wait while {_says(servers, 'is', 'are')} running. "
        f"{preview.get('arithmetic') or ''}"
    ).strip()


def _without_spare(decision: Decision, facts: Facts, preview: Evacuation) -> None:
    """Replicated streams keep their copies on the servers. Only streams without another copy move."""
    if has_failed(preview):
        raise InputError(str(preview.get("msg")))
    picture, servers = ran(facts.get("cluster")), decision["servers"]
    leads: list[Lead] = []
    steps: list[Step] = []
    moves = list(preview.get("streams") or ())
    for stream in picture.get("streams") or ():
        name = f"{stream['account']} > {stream['stream']}"
        if name in moves:
            continue
        copies = [one["name"] for one in stream["replicas"] if one["alive"]]
        left = len({*copies} - {*servers})
        if left < len(copies) and left < stream["needed"]:
            remedy = (
                "Recover its other servers first" if left + 1 == len(copies) else "Evacuate fewer servers at a time"
            )
            raise InputError(
                f"Nothing was changed: without {_and(servers)}, {name} would have {text.count(left, 'live replica')}, "
                f"but its quorum is {stream['needed']}. {remedy}."
            )
        if stream.get("leader") in servers:
            successor = _successor(picture, servers, copies)
            lead: Lead = {"account": stream["account"], "stream": stream["stream"]}
            leads.append({**lead, "successor": successor} if successor else lead)
            steps.append({"step": "step_down", "object": name, "reason": f"{stream['leader']} is the stream leader"})
    _check_votes(picture, servers)
    _check_accounts(facts, {one["account"] for one in leads})
    decision.update({"leads": leads, "moves": moves, "keeps": True})
    if moves or leads or decision["leads_meta"]:
        decision["action"] = "step_down"
    reason = f"stream or consumer exists only on {_and(servers)}"
    decision["plan"] += [{"step": "move", "object": one, "reason": reason} for one in moves]
    decision["plan"] += steps
    decision["warnings"].append(
        f"No spare server is available, so replicated streams keep their replicas on {_and(servers)}. These replicas "
        "catch up after the restart. Until then, redundancy is reduced, and another failure may make the streams "
        "unavailable."
    )


def _check_accounts(facts: Facts, needed: t.AbstractSet[str]) -> None:
    """Only an account can make the leaders of its streams step down."""
    lacking = cluster.without_credentials(facts, needed) if "accounts" in facts else []
    if lacking:
        raise InputError(
            "Nothing was changed: no spare server is available, so the stream leaders must step down. Add "
            f"credentials for {text.listing(lacking)} to evacuate_accounts, or add a server with a new name."
        )


def _holders(picture: Picture, *, alone: bool = False) -> set[str]:
    """The servers that have a copy of a stream; with `alone`, the only one."""
    groups = [one["replicas"] for one in picture.get("streams") or ()]
    return {cluster.label(one) for group in groups if len(group) == 1 or not alone for one in group}


def _empty(picture: Picture, servers: t.Sequence[str]) -> list[str]:
    """Other members that have nothing, and can get copies. An earlier run may have emptied them: no server knows."""
    others = {*cluster.members(picture)} - {*servers} - _holders(picture)
    seen = {name: cluster.server_of(picture, name) for name in sorted(others)}
    return [name for name, one in seen.items() if one.get("jetstream") and _NO_COPIES not in (one.get("tags") or ())]


def _together(picture: Picture, servers: t.Sequence[str], others: t.Sequence[str]) -> list[list[str]]:
    """`servers` with all of `others`, if the cluster can do without them; else with each one that it can."""
    most = max((len(one["replicas"]) for one in picture.get("streams") or ()), default=1)

    def spare(names: t.Sized) -> bool:
        return _has_votes(picture, names) and picture["meta"]["live_voters"] - len(names) >= most

    groups = [others] if others and spare([*servers, *others]) else [[one] for one in others]
    return [sorted([*servers, *group]) for group in groups if spare([*servers, *group])]


def _attracting(picture: Picture, servers: t.Sequence[str]) -> list[str]:
    """Warnings before the run fills a server that may be about to stop."""
    return [
        "The cluster prefers empty servers, so replicas may move to "
        f"{_and([one for one in names if one not in servers])}. To prevent that, evacuate the servers together: "
        f"{commands.run('evacuate', {'evacuate_server': ','.join(names)})}"
        for names in _together(picture, servers, _empty(picture, servers))
    ]


def look_again(ask: Ask, own: Variables, facts: Facts) -> None:
    """Add `after`, in which the loss of all the servers is simulated. Raises InputError if that is not safe."""
    servers = facts["decision"]["servers"]
    if facts["decision"]["confirmed"] and not facts["check_mode"]:
        options = {"simulate_loss": servers, "last_picture": facts["last_picture"], **store_options(own)}
        facts["after"] = comparison.poll(
            lambda: ask(CLUSTER_INFO, options), lambda found: not safe_to_stop(found, servers), 4
        )
        why = safe_to_stop(facts["after"], servers)
        if why:
            raise InputError(why)
    comparison.compare(ask, own, facts)


def safe_to_stop(after: Picture, servers: t.Sequence[str]) -> str:
    """Why the servers are not safe to stop together, by a picture with their simulated loss; empty if they are."""
    these = _says(servers, "is", "are")
    if "simulation" not in after:
        return f"Cannot verify that {these} safe to stop. {after.get('msg') or 'The cluster state is unavailable.'}"
    meta = after["simulation"]["meta"]
    if meta["effect"] != "survives":
        return f"{these} not safe to stop: {meta['arithmetic']}"
    unproven = after["simulation"].get("unproven") or []
    if unproven:
        return f"Cannot verify that {these} safe to stop. {' '.join(unproven)}"
    bad = [
        f"{effect['name']} would lose {effect['effect'].removeprefix('loses_')}"
        for effect in after["simulation"]["effects"]
        if effect["effect"] in ("loses_data", "loses_quorum")
    ]
    return f"{these} not safe to stop: {text.listing(bad)}." if bad else ""


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision, check = facts.get("decision", {}), bool(facts.get("check_mode"))
    given = facts.get("server")
    server = decision.get("server") or (",".join(names_in(given)) if isinstance(given, list) else given)
    again, results = {"evacuate_server": server}, _results(facts, decision)
    report = drafts.of_run("evacuate", facts, again, results, server=server, action=decision.get("action"))
    if facts.get("failure"):
        return comparison.add_to_report(facts, report, again)
    servers, steps = decision["servers"], text.count(len(report["plan"]), "step")
    confirm = commands.run("evacuate", {**again, "evacuate_confirm": server})
    votes = cluster.arithmetic(ran(facts.get("after")) or facts["cluster"])
    stays = (
        f"{_says(servers, 'remains', 'remain')} in the meta group. An evacuated server still counts toward the "
        "quorum and can receive new streams. Tag it with !jetstream, or remove it if you are decommissioning it. "
        f"{votes}"
    )
    stoppable = f"{'They are' if len(servers) > 1 else 'It is'} safe to stop."
    empty = _says(servers, "is empty", "are empty")
    if decision["action"] == "none":
        idle = _says(servers, "has no leaders or unreplicated data", "have no leaders or unreplicated data")
        what, (they, are) = (
            idle if decision.get("keeps") else empty,
            ("they", "are") if len(servers) > 1 else ("it", "is"),
        )
        safe = f"{what} and {are} safe to stop."
        asked = f"{what}. To verify that {they} {are} safe to stop, run the command under next."
        seen = "simulation" in ran(facts.get("after"))
        report.update({"outcome": "nothing_to_do", "sentence": safe if seen else asked})
        if not seen and not check:
            report["next"] = [confirm]
        report["warnings"] = [*report["warnings"], stays]
    elif not decision["confirmed"]:
        report.update(drafts.unconfirmed(f"The plan has {steps} to evacuate {_and(servers)}.", confirm))
    elif check:
        report.update(drafts.predicted(f"Would evacuate {_and(servers)} in {steps}."))
    elif decision["action"] == "step_down":
        report.update(
            {"outcome": "done", "sentence": f"Moved all leaders and unreplicated data off {_and(servers)}. {stoppable}"}
        )
        _refilled(facts, report)
    else:
        report.update({"outcome": "done", "sentence": f"Evacuated {_and(servers)}. {stoppable}"})
        report["warnings"] = [*report["warnings"], stays]
        _refilled(facts, report)
    return comparison.add_to_report(facts, report, again)


def _refilled(facts: Facts, report: Draft) -> None:
    """Take back what an earlier run may have said: that a server which has got copies now is safe to stop."""
    before, after, servers = facts["cluster"], ran(facts.get("after")), facts["decision"]["servers"]
    empty, holders = _empty(before, servers), _holders(after)
    groups = [names for names in _together(before, servers, empty) if holders & {*names} & {*empty}]
    filled = [one for one in empty if one in holders]
    if groups:
        report["sentence"] += (
            f" However, {_says(filled, 'received replicas and is', 'received replicas and are')} no longer empty or "
            "safe to stop."
        )
        for names in groups:
            both = commands.run("evacuate", dict.fromkeys(("evacuate_server", "evacuate_confirm"), ",".join(names)))
            report["next"] = [*report.get("next", ()), f"# To stop {_and(names)} together:", both]
        return
    burdened = sorted(_holders(after, alone=True) - _holders(before, alone=True))
    if burdened:
        text = (
            f"{_says(burdened, 'now has', 'now have')} the only replica of a stream. If an earlier run reported "
            f"{'them' if len(burdened) > 1 else 'it'} as safe to stop, that no longer applies."
        )
        report["warnings"] = [*report["warnings"], text]


def _left(evacuated: Evacuation) -> str:
    left = evacuated.get("left")
    return "an unknown number" if left is None else str(left)


def _results(facts: Facts, decision: Decision) -> list[ResultEntry]:
    found: list[ResultEntry] = []
    stepped = ran(facts.get("stepped"))
    if stepped:
        detail = f"leader: {stepped.get('leader')}"
        found.append(result_entry("step_down", "meta leader", status_of(stepped), detail, stepped))
    for item in ran(facts.get("stepped_streams")).get("results") or ():
        target: Lead = loop_item(item, "__evacuate_stream")
        found.append(
            result_entry("step_down", f"{target.get('account')} > {target.get('stream')}", status_of(item), "", item)
        )
    evacuated = ran(facts.get("evacuated"))
    if evacuated:
        moved = f"{text.count(len(evacuated.get('streams') or ()), 'stream')} moved, {_left(evacuated)} remaining"
        detail = moved + cluster.whole_again(evacuated.get("whole"))
        found.append(entry_of("evacuate", str(decision.get("server")), evacuated, detail))
    return found


RUNBOOK = Runbook(look, conclude, look_again=look_again, stats={"server": ""})
