# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The report of a run after the loss of a server."""

from __future__ import annotations

import typing as t

from .. import commands
from ..facts import cluster as look
from ..facts import compare, given_up, loss
from ..facts.stored import newest_backups, only_older
from ..report import Json
from .node_loss import ways_on


def conclude(facts: t.Mapping[str, t.Any]) -> Json:
    """The report, from the facts of L(decide), C(decision), and the results: C(fenced), C(held), C(removed),
    C(evacuated), C(returned), C(recovered), C(after), C(compared), C(failure), C(acted)."""
    decision = look.given(facts, "decision")
    server, action = str(facts.get("server")), decision.get("action") or "none"
    recovered = loss.recoveries(facts, "recovered")
    report: Json = {
        "verb": "node_loss",
        "details": {
            "restored": given_up.restored(recovered),
            "server": server,
            "disk": facts.get("disk"),
            "action": action,
        },
        **{key: decision.get(key) or [] for key in ("plan", "evidence", "warnings")},
    }
    report["results"] = [*_results(facts, server), *loss.results(facts, recovered)]
    report["changed"] = loss.changed(report["results"])
    if look.given(facts, "removed").get("server") or action == "restore" or (action == "replace" and recovered):
        repository, older = str(facts.get("repository") or ""), only_older(facts)
        # A stream with a backup in the newest set is whole if the recovery does not name it: a mirror fills itself.
        known = newest_backups(facts).keys() if recovered else set()
        whole = known - older.keys() - loss.by_stream(recovered).keys()
        held = [
            one
            for one in decision.get("held") or []
            if one.get("consumer") or (one["account"], one["stream"]) not in whole
        ]
        report["lost"] = loss.losses(held, recovered, older)
        report["next"] = loss.remedies(report["lost"], recovered, repository, older)
    disk = facts.get("disk")
    again = {"node_loss_server": server, **({"node_loss_disk": disk} if disk and disk != "unknown" else {})}
    if facts.get("failure"):
        report.update(failure=facts["failure"], acted=bool(facts.get("acted")))
        report["next"] = [*report.get("next", []), *look.next_of(facts, "node_loss", again)]
    elif action == "none":
        report.update(outcome="nothing_to_do", sentence=_nothing(facts, server))
        if not decision.get("stays") and server in look.members(facts["cluster"]):
            report["next"] = ways_on(server)
    elif action == "choose":
        ask = f"Start {server} again with its disk if you can. If not, choose a command under next."
        report.update(
            outcome="planned", sentence=f"Nothing was done yet. {decision['why']} {ask}", next=decision["next"]
        )
    elif not decision["confirmed"]:
        report.update(
            outcome="planned",
            sentence=f"{look.count(len(report['plan']), 'step')}. Nothing was done yet. Make sure that {server} is off"
            " and stays off. Then run the command under next.",
            next=[commands.run("node_loss", {**again, "node_loss_confirm_dead": server})],
        )
        if decision.get("stays"):
            what = f"It deletes the claim of {server}" if decision.get("wipe") else "No disk is touched"
            report["sentence"] = (
                f"{look.count(len(report['plan']), 'step')}. Nothing was done yet. To do them, run the command under"
                f" next. {what}."
            )
        elif action == "evacuate" or (action == "remove" and disk != "lost"):
            first = "make sure that it stays off, and " if action == "remove" else ""
            report["sentence"] = (
                f"{look.count(len(report['plan']), 'step')}. Nothing was done yet. Start {server} again with its disk"
                f" if you can. If not, {first}run the command under next."
            )
    elif facts.get("check_mode"):
        report.update(outcome="planned", changed=True, sentence=f"{look.count(len(report['plan']), 'step')} to do.")
    else:
        report.update(outcome="done", **_done(facts, server, action, report))
    return compare.hold_to(facts, report, again)


def _nothing(facts: t.Mapping[str, t.Any], server: str) -> str:
    picture = look.given(facts, "cluster")
    if facts["decision"].get("stays"):
        return f"{server} runs, and no stream that has a backup is empty."
    if compare.missing(facts):
        return f"{server}: this runbook has nothing left to do. {look.arithmetic(picture)}"
    if server in look.members(picture):
        held = "other servers have everything that it holds"
        return f"{server} stays a member, and {held}. Nothing to do. {look.arithmetic(picture)}"
    return f"{server} is not a member any more, and nothing is left to restore. {look.arithmetic(picture)}"


def _results(facts: t.Mapping[str, t.Any], server: str) -> list[Json]:
    found = [*loss.fencing(facts, server), *loss.removal(facts, server), *(facts.get("steps") or ())]
    evacuated = look.given(facts, "evacuated")
    if evacuated:
        whole = f"{evacuated.get('whole', 0)} streams and consumers whole on live servers"
        detail = str(evacuated.get("msg")) if look.failed(evacuated) else whole
        found.append(look.step("evacuate", server, look.status(evacuated), detail, evacuated))
    return found


def _done(facts: t.Mapping[str, t.Any], server: str, action: str, report: Json) -> Json:
    after = look.given(facts, "after")
    # The credentials of an account do not show the copies.
    short = look.unwhole(after) if after.get("scope") != "account" else []
    health = f"{look.listing(short)} not whole." if short else "every stream is whole."
    if after.get("scope") == "account":
        health = "the copies were not counted: that needs the system account."
    if compare.missing(facts):
        health = "not every stream is whole."
    if action == "evacuate":
        if not look.server_of(after, server).get("alive"):
            waits = look.listing(one["name"] for one in look.given(facts, "decision").get("held") or ())
            return {
                "sentence": f"{server} stays a member, and was not back in time; {health} Only it holds:"
                f" {waits or 'nothing'}. Start it with its disk. Then its streams move by themselves. Do not"
                " remove it.",
                "next": [commands.run("node_loss", {"node_loss_server": server})],
            }
        return {"sentence": f"{server} is back, and its streams moved to other servers with all data; {health}"}
    lost, what = report.get("lost") or [], "is back" if facts["decision"].get("stays") else "was removed"
    if not lost:
        nothing = "" if compare.missing(facts) else " and nothing was lost"
        return {"sentence": f"{server} {what}{nothing}; {health}"}
    return {"sentence": f"{server} {what}; {health}{loss.told(lost)}"}
