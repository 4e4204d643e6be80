# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Emptying a live server: what to do, and what was done."""

from __future__ import annotations

import shlex
import typing as t

from .. import commands
from ..facts import cluster as look
from ..facts import compare
from ..inputs import InputError
from ..report import Json

_NO_ROOM = frozenset({"no_spare", "no_suitable_peers", "insufficient_resources"})


def decide(facts: t.Mapping[str, t.Any]) -> Json:
    """The plan. C(facts): C(server), C(confirm), C(cluster), C(preview) (jetstream_peer_evacuate in check mode),
    C(alone) (the same with C(only_copies), where the first one found no spare server).

    C(action): C(none); C(evacuate); C(step_down), before 2.15 without a spare server: replicated streams stay.
    Raises InputError for everything that is refused.
    """
    picture, preview = look.given(facts, "cluster"), look.given(facts, "preview")
    look.need_picture(picture)
    look.need_quorum(picture, preview)
    server = look.check_name("evacuate_server", facts["server"], picture)
    confirmed = look.check_confirmation("evacuate_confirm", facts.get("confirm"), server)
    if not look.server_of(picture, server).get("alive"):
        raise InputError(f"{server} does not answer. Run {commands.run('node_loss', {'node_loss_server': server})}")
    decision: Json = {
        "action": "none",
        "server": server,
        "confirmed": confirmed,
        "leads_meta": picture["meta"].get("leader") == server,
        "evidence": [str(preview.get("arithmetic") or look.arithmetic(picture))],
        "warnings": [],
        "plan": [],
        "leads": [],
    }
    old = look.line(picture) < (2, 15)
    if old and look.server_of(picture, server).get("jetstream") is False:
        raise InputError(
            f"Nothing was touched: JetStream does not run on {server}, so nobody knows what it holds. It may hold"
            " the only copy of streams. Start its JetStream again, and run this again."
        )
    reasons = look.words(preview)
    if look.failed(preview) and old and reasons & _NO_ROOM and reasons <= {*_NO_ROOM, "accounts_needed"}:
        _without_spare(decision, picture, server, look.given(facts, "alone"))
    elif look.failed(preview):
        raise InputError(_refusal(preview, server))
    elif preview.get("needed"):
        decision["action"] = "evacuate"
        for stream in preview.get("streams") or ():
            decision["plan"].append({"step": "move", "object": stream, "reason": f"it has a copy on {server}"})
    if not confirmed and any(one["step"] == "move" for one in decision["plan"]):
        store = shlex.quote(str(look.server_of(picture, server).get("store_dir") or "/"))
        decision["warnings"].append(
            f"Servers do not report how full their disks are. Before you go on, check the free space on {server}:"
            f" df -h {store}. If the disk is full, JetStream stops when the evacuation begins."
        )
    if decision["action"] != "none" and decision["leads_meta"]:
        first = {"step": "step_down", "object": "meta leader", "reason": f"{server} leads the meta group"}
        decision["plan"].insert(0, first)
    return decision


def _refusal(preview: t.Mapping[str, t.Any], server: str) -> str:
    if "no_spare" not in look.words(preview):
        return str(preview.get("msg"))
    return (
        f"Add a server first, with a new name. Then run this again. Without {server} there are too few servers for"
        " the replicas, and streams would silently keep fewer copies. You can wait as long as"
        f" {server} runs. {preview.get('arithmetic') or ''}"
    ).strip()


def _without_spare(decision: Json, picture: t.Mapping[str, t.Any], server: str, preview: t.Mapping[str, t.Any]) -> None:
    """Replicated streams keep their copy on the server. Only streams without another copy move."""
    if look.failed(preview):
        raise InputError(str(preview.get("msg")))
    leads, moves = [], list(preview.get("streams") or ())
    for stream in picture.get("streams") or ():
        name = f"{stream['account']} > {stream['stream']}"
        if name in moves:
            continue
        copies = [one["name"] for one in stream["replicas"] if one["alive"]]
        if server in copies and len(copies) - 1 < stream["needed"]:
            raise InputError(
                f"Nothing was touched: without {server}, {name} has {len(copies) - 1} of the {stream['needed']} copies"
                " that it needs. Bring its other servers back first."
            )
        if stream.get("leader") == server:
            leads.append({"account": stream["account"], "stream": stream["stream"]})
    meta = picture["meta"]
    if meta["live_voters"] - 1 < meta["needed"]:
        raise InputError(f"Nothing was touched: without {server} the meta group stops. {look.arithmetic(picture)}")
    decision.update(leads=leads, moves=moves, keeps=True)
    if moves or leads or decision["leads_meta"]:
        decision["action"] = "step_down"
    decision["plan"] += [
        {"step": "move", "object": one, "reason": f"only {server} has it, or a consumer of it"} for one in moves
    ]
    decision["plan"] += [
        {"step": "step_down", "object": f"{one['account']} > {one['stream']}", "reason": f"{server} leads it"}
        for one in leads
    ]
    decision["warnings"].append(
        f"No other server can take the other copies on {server}. They stay there, and catch up when it is back. Until"
        " then, these streams have one copy less, and the next loss may stop them."
    )


def safe_to_stop(after: t.Mapping[str, t.Any], server: str) -> str:
    """Why a server is not safe to stop, by a picture with its simulated loss; empty if it is safe."""
    if "simulation" not in after:
        return f"It is not proven that {server} is safe to stop. {after.get('msg') or 'The cluster was not seen.'}"
    meta = after["simulation"]["meta"]
    if meta["effect"] != "survives":
        return f"{server} is not safe to stop: {meta['arithmetic']}"
    unproven = after["simulation"].get("unproven") or []
    if unproven:
        return f"It is not proven that {server} is safe to stop. {' '.join(unproven)}"
    bad = [
        f"{effect['name']} {effect['effect'].replace('_', ' ')}"
        for effect in after["simulation"]["effects"]
        if effect["effect"] in ("loses_data", "loses_quorum")
    ]
    return f"{server} is not safe to stop: {look.listing(bad)}." if bad else ""


def conclude(facts: t.Mapping[str, t.Any]) -> Json:
    """The report. C(facts): those of L(decide), C(decision), C(results) of what was done, C(after), C(failure)."""
    decision, check = look.given(facts, "decision"), bool(facts.get("check_mode"))
    report: Json = {"verb": "evacuate", "details": {"server": facts.get("server"), "action": decision.get("action")}}
    report.update({key: decision.get(key) or [] for key in ("plan", "evidence", "warnings")})
    results = _results(facts, decision)
    report.update(results=results, changed=any(one["status"] == "done" for one in results))
    if facts.get("failure"):
        report.update(failure=facts["failure"], acted=bool(facts.get("acted")))
        report["next"] = look.next_of(facts, "evacuate", {"evacuate_server": facts.get("server")})
        return report
    server = decision["server"]
    stays = (
        f"It stays a member ({look.arithmetic(look.given(facts, 'after') or facts['cluster'])}), so it still"
        " counts for the quorum, and new streams may be placed on it. Give it the server tag !jetstream, or remove it"
        " if it does not come back."
    )
    if decision["action"] == "none":
        what = "leads nothing and holds nothing alone" if decision.get("keeps") else "is empty"
        safe = f"{server} {what}, and is safe to stop. Nothing was to do."
        asked = f"{server} {what}. To see whether it is safe to stop, run the command under next."
        seen = "simulation" in look.given(facts, "after")
        report.update(outcome="nothing_to_do", sentence=safe if seen else asked)
        if not seen and not check:
            report["next"] = [commands.run("evacuate", {"evacuate_server": server, "evacuate_confirm": server})]
        report["warnings"] = [*report["warnings"], stays]
    elif not decision["confirmed"]:
        what = look.count(len(report["plan"]), "step")
        report.update(
            outcome="planned",
            sentence=f"{what} to empty {server}. Nothing was done yet. To do them, run the command under next.",
            next=[commands.run("evacuate", {"evacuate_server": server, "evacuate_confirm": server})],
        )
    elif check:
        report.update(outcome="planned", changed=True, sentence=f"{look.count(len(report['plan']), 'step')} to do.")
    elif decision["action"] == "step_down":
        report.update(
            outcome="done", sentence=f"{server} leads nothing any more and holds nothing alone: safe to stop."
        )
    else:
        report.update(outcome="done", sentence=f"{server} is empty: safe to stop.")
        report["warnings"] = [*report["warnings"], stays]
    return compare.hold_to(facts, report, {"evacuate_server": server})


def _left(evacuated: t.Mapping[str, t.Any]) -> str:
    left = evacuated.get("left")
    return "an unknown number" if left is None else str(left)


def _results(facts: t.Mapping[str, t.Any], decision: t.Mapping[str, t.Any]) -> list[Json]:
    found: list[Json] = []
    stepped = look.given(facts, "stepped")
    if stepped:
        detail = f"now {stepped.get('leader')}"
        found.append(look.step("step_down", "meta leader", look.status(stepped), detail, stepped))
    for item in look.given(facts, "stepped_streams").get("results") or ():
        target = item.get("__evacuate_stream") or {}
        found.append(
            look.step("step_down", f"{target.get('account')} > {target.get('stream')}", look.status(item), "", item)
        )
    evacuated = look.given(facts, "evacuated")
    if evacuated:
        detail = (
            str(evacuated.get("msg") or "")
            if look.failed(evacuated)
            else f"{look.count(len(evacuated.get('streams') or ()), 'stream')} moved, {_left(evacuated)} left"
            + (f", {evacuated['whole']} streams and consumers whole" if "whole" in evacuated else "")
        )
        found.append(look.step("evacuate", str(decision.get("server")), look.status(evacuated), detail, evacuated))
    return found
