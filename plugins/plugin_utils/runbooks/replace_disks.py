# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook replace_disks: gives running servers new disks, one after the other.

A disk is deleted only when the stopped server holds nothing alone. No server knows how old its disk is, so a note
beside the reports tells a second run which ones are done.
"""

from __future__ import annotations

import base64
import json
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.shapes import stamped, too_new
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.sources_at_risk import warn_of_sources

from .report import Draft, sentence_of
from .shared import capacity, cluster, files, maintenance, pods
from .shared.hosts import HostedServer
from .shared.maintenance import MaintenanceDecision, MaintenanceFacts, MaintenanceVariables
from .shared.modules import PEER_EVACUATE, WRITE, Ask, ServerStore, checked, has_failed, ran
from .shared.results import Evacuation, Server, Slurp
from .shared.runbook import Runbook
from .shared.statefulset import WIPE, StatefulSet
from .shared.steps import StepRunner
from .shared.supervisors import Machines, Supervisor, need_verbs, preflight

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


_NOTE = "latest-replaced-disks.json"
_VERBS = ("stop", "wipe", "start")


class Note(t.TypedDict, total=False):
    """`replaced`: by name, the id that each finished server had on its new disk. `stopped`: the server in work."""

    replaced: dict[str, str]
    stopped: str
    #: The store directory that it reported before its stop.
    store_dir: str
    #: Whether its inventory host has wiped it. The disk may have no space for a second old store.
    wiped: bool
    #: For the closing message, by server: its storage limit before the replacement, and the old stores on its host.
    limits: dict[str, int]
    old_stores: dict[str, list[str]]


class Decision(MaintenanceDecision, total=False):
    todo: list[str]
    note: Note
    #: The server that an interrupted run has already wiped and started.
    started: str
    stores: dict[str, str]


class Facts(MaintenanceFacts, total=False):
    note_path: str
    note: Note
    #: For each server, the evacuation of its only copies in check mode.
    previews: dict[str, Evacuation]
    #: The disks of the servers that are wiped through their inventory hosts.
    disks: dict[str, ServerStore]
    keep_store: bool
    decision: ReadOnly[Decision]


Runner = StepRunner[MaintenanceVariables, Decision]


def look(ask: Ask, own: MaintenanceVariables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    supervisor = maintenance.look(ask, own, facts, WIPE)
    facts["note_path"] = _note_path(own)
    facts["note"] = read_note(files.read(ask, facts["note_path"]))
    facts["servers"], todo = chosen(facts)
    need_verbs(supervisor, todo, *_VERBS)
    maintenance.need_whole(
        facts, [*pods.held_servers(facts), *(one for one in todo if one == facts["note"]["stopped"])]
    )
    wipe = [one for one in todo if one != _started(facts)]
    facts["effects"] = {one: preflight(supervisor, _last_report(facts, one), facts["cluster"], *_VERBS) for one in wipe}
    if not cluster.dead_members(facts["cluster"]):
        options = {"only_copies": True, "accounts": own["accounts"]}
        facts["previews"] = {one: ask(PEER_EVACUATE, {"peer": one, **options}, check=True) for one in wipe}
    hosts = {one: host for one in wipe if (host := _wiping_host(supervisor, one))}
    facts["disks"] = {one: host.measure(_last_report(facts, one)["store_dir"]) for one, host in hosts.items()}
    facts["keep_store"] = own["keep_store"]
    return decide(facts, todo)


def _started(facts: Facts) -> str:
    server = facts["note"]["stopped"]
    return server if facts["note"].get("wiped") and cluster.server_of(facts["cluster"], server).get("alive") else ""


def _wiping_host(supervisor: Supervisor, server: str) -> HostedServer | None:
    return supervisor.hosted("wipe", server) if isinstance(supervisor, Machines) else None


def _last_report(facts: Facts, name: str) -> Server:
    """What a server says about itself. One that an interrupted run has stopped told that run its store directory."""
    server, note = cluster.server_of(facts["cluster"], name), facts["note"]
    noted = note.get("store_dir") if note["stopped"] == name else ""
    return {**server, "store_dir": server.get("store_dir") or noted or ""}


def _note_path(own: MaintenanceVariables) -> str:
    """Where the note is."""
    return f"{own['reports']}/{_NOTE}"


def read_note(slurped: Slurp) -> Note:
    """Without a valid note, disks are only replaced once more. Raises InputError for a newer version."""
    try:
        note = json.loads(base64.b64decode(slurped["content"]))
        if newer := too_new(note, slurped.get("source", _NOTE)):
            raise InputError(newer)
        return {
            "replaced": dict(note["replaced"]),
            "stopped": str(note["stopped"]),
            "store_dir": str(note.get("store_dir", "")),
            "wiped": note.get("wiped") is True,
            "limits": {name: int(limit) for name, limit in dict(note.get("limits", {})).items()},
            "old_stores": {name: list(map(str, paths)) for name, paths in dict(note.get("old_stores", {})).items()},
        }
    except InputError:
        raise
    except (KeyError, TypeError, ValueError):
        return {"replaced": {}, "stopped": "", "limits": {}, "old_stores": {}}


def chosen(facts: Facts) -> tuple[list[str], list[str]]:
    """The servers that are meant, and those that still need a disk, in their order. Raises InputError."""
    picture, seen, note = facts["cluster"], facts.get("kubernetes"), facts["note"]
    members = cluster.members(picture)
    servers = [one_of(one, members, "replace_disks_servers") for one in facts["asked"]]
    servers = servers or (seen["servers"] if seen else members)
    if seen:
        pods.need_pods(seen, servers)
    others = [one for one in servers if one not in members]
    if others:
        raise InputError(
            f"Nothing was changed: the StatefulSet runs {text.listing(others)}, but the cluster members are "
            f"{', '.join(members)}. Correct jetstream_kubernetes, or list the servers in replace_disks_servers."
        )
    # A server has a new id after each start. One that has restarted since may be meant again.
    todo = [one for one in servers if note["replaced"].get(one, "-") != cluster.server_of(picture, one)["id"]]
    off = cluster.dead_members(picture)
    return servers, sorted(
        todo, key=lambda one: (one not in off, one != note["stopped"], one == picture["meta"]["leader"])
    )


def decide(facts: Facts, todo: t.Sequence[str]) -> Decision:
    """The plan for the servers that still need a disk. Raises InputError for a refusal."""
    picture, seen = facts["cluster"], facts.get("kubernetes")
    held = pods.held_servers(facts)
    _need_votes(facts, todo)
    release = [one for one in held if one not in todo]
    plan = pods.release_steps(release)
    for server in todo:
        if server == _started(facts):
            plan.append({"step": "catch_up", "object": server, "reason": "an interrupted run has replaced its disk"})
            continue
        preview = (facts.get("previews") or {}).get(server) or {}
        if has_failed(preview):
            raise InputError(sentence_of(preview))
        plan += [
            {"step": "move", "object": one, "reason": f"stored only on {server}"}
            for one in preview.get("streams") or ()
        ]
        disk = facts["effects"][server]
        plan.append({"step": "replace", "object": server, "reason": "other servers have all its data", "effect": disk})
    at_risk = [one for each in (facts.get("previews") or {}).values() for one in each.get("sources_at_risk") or ()]
    disks = facts.get("disks", {})
    forecasts = [capacity.forecast(picture, one, disks[one], keeps=facts["keep_store"]) for one in disks]
    return {
        "servers": facts["servers"],
        "todo": list(todo),
        "members": cluster.members(picture),
        "off": cluster.dead_members(picture),
        "release": release,
        "note": {**facts["note"], "limits": _limits_before(facts, todo)},
        "started": _started(facts),
        "stores": {one: _last_report(facts, one)["store_dir"] for one in todo},
        "confirmed": cluster.check_confirmations("replace_disks_confirm", facts["confirm"], facts["servers"]),
        "evidence": [cluster.arithmetic(picture), *(pods.describe(seen or {}, one) for one in held)],
        "warnings": [*(one.to_result() for one in warn_of_sources(at_risk)), *filter(None, forecasts)],
        "plan": plan,
    }


def _limits_before(facts: Facts, todo: t.Sequence[str]) -> dict[str, int]:
    """The server in work may already have started with a lower limit, so the note has the right one."""
    untouched = [one for one in todo if one != facts["note"]["stopped"]]
    now = {one: capacity.limit_of(cluster.server_of(facts["cluster"], one)) for one in untouched}
    return {**facts["note"]["limits"], **now}


def _need_votes(facts: Facts, todo: t.Sequence[str]) -> None:
    """An empty server gets its data from a leader, so each group must keep one without it."""
    picture, meta = facts["cluster"], facts["cluster"]["meta"]
    if todo and meta["size"] - 1 < meta["needed"]:
        raise InputError(
            "Nothing was changed: the meta group would lose quorum if one server stopped. "
            f"{cluster.arithmetic(picture)} Add a server."
        )
    # A move gives a stream two replicas for a while, and the next move ends one that was killed.
    moving = {one for preview in (facts.get("previews") or {}).values() for one in preview.get("streams") or ()}
    streams = [one for one in picture["streams"] if f"{one['account']} > {one['stream']}" not in moving]
    pairs = [
        label
        for label, group in cluster.groups({"streams": streams})
        if group["num_replicas"] == 2 and any(one["name"] in todo for one in group["replicas"])
    ]
    if pairs:
        raise InputError(
            f"Nothing was changed: {text.listing(pairs)} would lose quorum, because two replicas require both "
            "servers. Raise the replica count to 3, and rerun the runbook."
        )


def act(runner: Runner) -> None:
    """Raises InputError. A second run goes on with the server that was in work."""
    runner.release(runner.decision["release"])
    runner.wait_for_catch_up(*(one for one in runner.decision["release"] if one in runner.decision["members"]))
    note, stores = runner.decision["note"], runner.decision["stores"]
    for server in runner.decision["todo"]:
        note["replaced"][server] = _replace(runner, server)
        host = _wiping_host(runner.supervisor, server)
        note["old_stores"][server] = host.old_stores(stores[server]) if host else []
        _write_note(runner, "")


def _replace(runner: Runner, server: str) -> str:
    """Returns the id of the server on its new disk."""
    ids: list[str] = []

    def empty() -> str:
        # A server that a killed run has started may still be catching up.
        picture = runner.wait_for_catch_up(*runner.decision["members"], may_restart=runner.decision["todo"])
        moved = maintenance.evacuate(runner, peer=server, only_copies=True)
        # The plan may be hours old. A wipe that fails after the stop would leave the server off.
        runner.supervisor.preview("wipe", cluster.server_of(picture, server), picture)
        return moved

    def prove() -> str:
        picture = runner.wait_for_catch_up(server, may_restart=[server])
        if old and _disk(runner, server) == old:
            raise InputError(
                f"{server} restarted with its old PVC. Find out what else uses that PVC, and rerun the runbook."
            )
        back = cluster.server_of(picture, server)
        ids.append(back["id"])
        streams, consumers = text.count(back["streams"], "stream"), text.count(back["consumers"], "consumer")
        return f"{streams} and {consumers} caught up"

    old = ""
    if server != runner.decision["started"]:
        _write_note(runner, server)
        maintenance.stop_safely(runner, server, empty)
        old = _disk(runner, server)
        runner.wipe(server, runner.decision["stores"][server])
        if _wiping_host(runner.supervisor, server):
            _write_note(runner, server, wiped=True)
        runner.start(server)
    runner.step("catch_up", server, prove)
    return ids[0]


def _disk(runner: Runner, server: str) -> str:
    return runner.supervisor.disk(server) if isinstance(runner.supervisor, StatefulSet) else ""


def _write_note(runner: Runner, stopped: str, *, wiped: bool = False) -> None:
    in_work = {"stopped": stopped, "store_dir": runner.decision["stores"].get(stopped, ""), "wiped": wiped}
    content = json.dumps(stamped({**runner.decision["note"], **in_work}), indent=4) + "\n"
    checked(runner.ask(WRITE, {"files": {_note_path(runner.own): content}}))


def _disks(servers: t.Sequence[str]) -> str:
    return f"the {'disk' if len(servers) == 1 else 'disks'} of {', '.join(servers)}"


def look_again(ask: Ask, own: MaintenanceVariables, facts: Facts) -> None:
    """Also read the note, which covers the servers of an interrupted run."""
    maintenance.look_again(ask, own, facts)
    if facts["acted"]:
        facts["note"] = read_note(files.read(ask, facts["note_path"]))


def _remaining_steps(facts: Facts) -> str:
    if not (after := ran(facts.get("after"))):
        return ""
    note, servers = facts["note"], facts["servers"]
    old_stores = [path for one in servers for path in note["old_stores"].get(one, ())]
    return capacity.remaining_steps(old_stores, {one: note["limits"].get(one, 0) for one in servers}, after)


def conclude(facts: Facts) -> Draft:
    """The report."""
    servers = facts.get("servers") or ()
    return maintenance.conclude(
        "replace_disks",
        facts,
        planned=f"to replace {_disks(facts.get('decision', {}).get('todo') or servers)}",
        done=f"Replaced {_disks(servers)}. All replicas have caught up.{_remaining_steps(facts)}",
        nothing=f"An earlier run replaced {_disks(servers)}. To repeat the replacement, delete "
        f"{facts.get('note_path')}.",
        **({} if facts.get("keep_store", True) else {"replace_disks_keep_store": False}),
    )


RUNBOOK = Runbook(look, conclude, act=act, look_again=look_again, stats={"servers": []})
