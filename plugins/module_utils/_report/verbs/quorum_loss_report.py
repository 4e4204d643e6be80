# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The report of a run after the loss of the meta group's quorum."""

from __future__ import annotations

import typing as t

from .. import commands
from ..facts import cluster as look
from ..facts import compare, given_up, loss
from ..report import Json, sentence_of


def conclude(facts: t.Mapping[str, t.Any]) -> Json:
    """The report, from the facts of the decision, C(decision), and C(saved), C(steps), C(rescued), C(held),
    C(removed), C(recovered), C(after), C(compared), C(failure), C(acted)."""
    decision = look.given(facts, "decision")
    action = decision.get("action") or "none"
    dead = [str(one) for one in decision.get("dead") or facts.get("dead") or ()]
    recovered = loss.recoveries(facts, "recovered")
    again = {"quorum_loss_dead": dead}
    confirmed = commands.run("quorum_loss", {**again, "quorum_loss_confirm_dead": dead})
    report: Json = {
        "verb": "quorum_loss",
        "details": {"restored": given_up.restored(recovered), "dead": dead, "action": action},
        **{key: decision.get(key) or [] for key in ("plan", "evidence", "warnings")},
        "results": [*_results(facts), *loss.results(facts, recovered)],
    }
    report["changed"] = loss.changed(report["results"])
    held = [one for item in loss.recoveries(facts, "removed") for one in item.get("lost") or ()]
    if held or recovered:
        report["lost"] = loss.losses({one["name"]: one for one in held}.values(), recovered)
    if facts.get("failure"):
        report.update(failure=facts["failure"], acted=bool(facts.get("acted")))
        report["next"] = look.next_of(facts, "quorum_loss", again)
    elif action == "none":
        after = look.given(facts, "after")
        broken = "".join([*(f" {one}" for one in look.stopped(after)), _told(_unled(after))])
        nothing = "" if broken or compare.missing(facts) else ", and nothing is left to do"
        report.update(
            outcome="nothing_to_do",
            sentence=f"There is a leader{nothing}. {look.arithmetic(facts['cluster'])}{broken}",
        )
    elif action == "manual":
        report.update(
            outcome="refused" if decision["confirmed"] else "planned",
            sentence=f"Nothing was touched. Only you can do this: {' '.join(decision['manual'])}",
            next=[f"# {line}" for line in decision["manual"]] + [commands.run("quorum_loss", again)],
        )
    elif not decision["confirmed"]:
        report.update(
            outcome="planned",
            sentence=f"{look.count(len(report['plan']), 'step')}. Nothing was done yet. Make sure that"
            f" {', '.join(dead)} {'is' if len(dead) == 1 else 'are'} off for good: a server that is only cut off would"
            " lose its data. Then run the command under next.",
            next=[confirmed],
        )
        if decision.get("wipe") and decision["dead"]:
            report["sentence"] = (
                f"{look.count(len(report['plan']), 'step')}. Nothing was done yet. If a pod can start with its claim,"
                f" let it: that loses nothing. The command under next deletes the claims of {', '.join(dead)}."
            )
        elif action == "start":
            report["sentence"] = (
                f"{look.count(len(report['plan']), 'step')}. Nothing was done yet. To start {', '.join(dead)} under"
                " the old names, run the command under next."
            )
    elif facts.get("check_mode"):
        report.update(outcome="planned", changed=True, sentence=f"{look.count(len(report['plan']), 'step')} to do.")
    else:
        report.update(outcome="done", sentence=_done(facts, report))
    if report.get("outcome") in ("done", "nothing_to_do") and (why := _left_out(facts)):
        report.update(failure=why, acted=True, next=[commands.run("assess", {})])
    compare.hold_to(facts, report, again)
    if report.get("outcome") in ("done", "nothing_to_do") and (_stopped(facts) or _unled(look.given(facts, "after"))):
        report.update(outcome="failed", next=[*report.get("next", []), commands.run("quorum_loss", again)])
    return report


def _left_out(facts: t.Mapping[str, t.Any]) -> str:
    """What the survivors had before the run, and the cluster does not have now. This needs no backup or picture."""
    before, after = look.given(facts, "cluster"), look.given(facts, "after")
    if "after" not in facts:
        return ""
    if not after.get("meta"):
        return f"It is not proven that the cluster is back: {sentence_of(after)}"
    if look.left_out(after):
        return look.left_out(after)
    gone = [one for one in facts["decision"].get("survivors") or () if one not in look.voters(after)]
    if gone:
        return f"{look.listing(gone)} had the data, and does not vote now. Keep its disk. {look.arithmetic(after)}"
    ends = {(one["account"], one["stream"]): one.get("last_seq", 0) for one in after["streams"]}
    short = [
        f"{one['account']} > {one['stream']}"
        for one in before.get("streams") or ()
        if ends.get((one["account"], one["stream"]), -1) < one.get("last_seq", 0)
    ]
    if not short:
        return ""
    return (
        f"There is a leader, but the survivors had more of {look.listing(short)} than the cluster has now. Do not"
        " restart them, and copy their stores. Then run the command under next."
    )


def _stopped(facts: t.Mapping[str, t.Any]) -> list[str]:
    """Streams that still have no quorum."""
    streams = look.given(facts, "after").get("streams") or ()
    return [f"{one['account']} > {one['stream']}" for one in streams if not one["has_quorum"]]


def _unled(picture: t.Mapping[str, t.Any]) -> list[str]:
    """Streams that take no messages though enough of their copies answer.

    On 2.15, if one server is left and recreates a stream, the stream has no leader until another server is there.
    """
    return [
        f"{one['account']} > {one['stream']}"
        for one in picture.get("streams") or ()
        if one["has_quorum"] and not one["leader"]
    ]


def _told(waiting: t.Sequence[str]) -> str:
    if not waiting:
        return ""
    return (
        f" But {look.listing(waiting)} {'has no leader and takes' if len(waiting) == 1 else 'have no leader and take'}"
        " no messages. Start a server with a new name: that brings a leader within seconds."
    )


def _results(facts: t.Mapping[str, t.Any]) -> list[Json]:
    found = []
    for item in look.given(facts, "saved").get("results") or ():
        target = item.get("__quorum_loss_stream") or {}
        status = "failed" if look.failed(item) else str(item.get("status") or look.status(item))
        detail = str(item.get("msg") or item.get("path") or "")
        found.append(look.step("save", f"{target.get('account')} > {target.get('stream')}", status, detail, item))
    rescued = look.given(facts, "rescued")
    if rescued:
        detail = str(rescued.get("msg")) if look.failed(rescued) else f"leader {rescued.get('leader')}"
        found.append(look.step("rescue", "meta group", look.status(rescued), detail, rescued))
    found += facts.get("steps") or ()
    for item in look.given(facts, "removed").get("results") or ():
        detail = str(item.get("msg")) if look.failed(item) else f"members {', '.join(item.get('members') or ())}"
        found.append(look.step("remove", str(item.get("item")), look.status(item), detail, item))
    return found


def _done(facts: t.Mapping[str, t.Any], report: Json) -> str:
    after = look.given(facts, "after")
    stopped, waiting = _stopped(facts), _unled(after)
    led = {**after, "streams": [one for one in after.get("streams") or () if one["leader"]]}
    short = look.unwhole(led)
    text = f"There is a leader again. {look.arithmetic(after)}" if after.get("meta") else "There is a leader again."
    if stopped and look.given(facts, "decision").get("action") != "start":
        text += " " + (" ".join(look.stopped(after)) or f"But {look.listing(stopped)} have no quorum.")
    elif stopped:
        text += (
            f" But {look.listing(stopped)} have no quorum: servers with empty disks may have elected one of themselves."
            " Do not touch the survivors' disks; stop the others, empty their disks, start them all again, then run"
            " this again."
        )
    elif short:
        text += (
            f" These streams work, but have too few copies: {look.listing(short)}. Add servers: they take the copies."
        )
    elif after.get("streams") and not waiting and not compare.missing(facts):
        text += " Every stream is whole."
    text += _told(waiting)
    return text + loss.told(report.get("lost") or [])
