# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook site_failback: what only the returned site has, its new mirrors, and the switch back."""

from __future__ import annotations

import glob
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, is_or_are, moment, size
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from .report import Draft, Json, ResultEntry, module_warnings, result_entry, sentence_of
from .shared import cluster, drafts, sites
from .shared.facts import BaseDecision
from .shared.modules import SITE_REJOIN, Ask, has_failed, ran
from .shared.results import Rejoin, Takeover
from .shared.runbook import Runbook
from .shared.sites import DemotionVariables, SiteFacts

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


# So many of the messages that only one site has are shown on the terminal, and in the report. Its details have more.
_SHOWN, _LISTED = 10, 200


class Variables(DemotionVariables, total=False):
    confirm: str
    switch: bool
    republish_to: str


class Decision(BaseDecision, total=False):
    rejoin: list[str]
    streams: list[str]


class Facts(SiteFacts, total=False):
    confirm: str
    switch: bool
    preview: Rejoin
    rejoined: Rejoin
    switched: Takeover
    decision: ReadOnly[Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    sites.need_origin(own)
    sites.name_sites(ask, own, facts)
    facts.update({"confirm": own["confirm"], "switch": own["switch"]})
    options = {**own["options"], **sites.shared_options(own), **sites.safety_options(ask, own, facts)}
    options["republish_to"] = own["republish_to"] or None
    facts["preview"] = ask(SITE_REJOIN, options, own["site"], check=True)
    return decide(facts)


def decide(facts: Facts) -> Decision:
    """The plan. Raises InputError if a stream cannot go back, or if `confirm` is another name.

    `rejoin` and `streams` are the options `streams` of the rejoin and of the switch back. The user's patterns could
    match more by then.
    """
    preview = ran(facts.get("preview"))
    here, there = facts["here"], str(facts["there"])
    decision: Decision = {"plan": [], "action": "none", "streams": [], "evidence": []}
    decision["confirmed"] = cluster.check_confirmation("site_failback_confirm", facts.get("confirm"), there)
    if preview.get("error") == "nothing_promoted":
        return decision
    if has_failed(preview):
        raise InputError(sentence_of(preview))
    for one in preview["streams"]:
        if one["action"] == "rejoined":
            own = count(one["diverged_messages"], "message")
            reason = f"{own} only on {there}, backed up first" if one["diverged_messages"] else ""
            effect = f"mirrors {here} from sequence {one['common_seq'] + 1}{sites.not_deleted(one)}"
            decision["plan"].append(
                {"step": "rejoin", "object": sites.label(facts, one["stream"]), "reason": reason, "effect": effect}
            )
    decision["rejoin"] = [glob.escape(one["stream"]) for one in preview["streams"]]
    listed = diverged(facts, preview)
    decision["evidence"] = [f"Only on {there}: {name}: {text}" for name, text in listed[:_LISTED]]
    reason = f"only on {there}"
    decision["plan"] += [
        {"step": "save", "object": name, "reason": reason, "effect": text} for name, text in listed[:_SHOWN]
    ]
    if facts["switch"]:
        decision["streams"] = [glob.escape(one["successor"]) for one in preview["streams"]]
        effect = f"{there} accepts messages again"
        decision["plan"] += [
            {"step": "switch", "object": sites.label(facts, one["stream"]), "effect": effect}
            for one in preview["streams"]
        ]
    if decision["plan"]:
        decision["action"] = "failback"
    return decision


def diverged(facts: Facts, rejoined: Rejoin) -> list[tuple[str, str]]:
    """The messages that only the returned site has, as pairs.

    First the stream and sequence, then the subject, time and size.
    """
    found = []
    for one in rejoined.get("streams") or ():
        for each in one["diverged"]:
            also = f"; the same message is also stored on {facts['here']}" if each["here"] else ""
            text = f"{each['subject']}, {moment(each['time'])}, {size(each['size'])}{also}"
            found.append((f"{sites.label(facts, one['stream'])} {each['sequence']}", text))
    return found


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision, preview = facts.get("decision", {}), ran(facts.get("preview"))
    rejoined, switched = ran(facts.get("rejoined")), ran(facts.get("switched"))
    here, there = facts.get("here"), facts.get("there")
    again = {"site_failback_confirm": there}
    report: Draft = {"verb": "site_failback", "changed": False}
    report.update({"plan": decision.get("plan") or [], "evidence": decision.get("evidence") or []})
    report["results"] = _rejoined(facts, rejoined)
    if rejoined and not has_failed(rejoined):
        report["results"] += [result_entry("save", *one) for one in _saved(facts, rejoined)]
    report["changed"] = bool(rejoined.get("changed"))
    report["details"] = {"rejoin": (rejoined or preview).get("streams") or []}
    report["warnings"] = module_warnings(rejoined or preview)
    if switched:
        back: Facts = {**facts, "here": facts["there"], "there": facts["here"]}
        sites.add_takeover(report, back, switched, "site_switch")
    failed = [sentence_of(one) for one in (rejoined, switched) if has_failed(one)]
    if facts.get("failure") or failed:
        report.update({"failure": facts.get("failure") or failed[0], "acted": bool(rejoined)})
        report["next"] = [commands.run("site_failback", again)] if rejoined else []
        return sites.close(report, facts, switched)
    if not decision["plan"]:
        text = f"Nothing to fail back: no mirror of {there} was promoted on {here}."
        if any(one.get("reason") for one in preview.get("streams") or ()):
            text = (
                f"A failback to {there} is unfinished. To resume it, rerun the runbook with site_failback_switch=true."
            )
        elif preview.get("error") != "nothing_promoted":
            text = f"{there} already mirrors the streams of {here}."
        report.update({"outcome": "nothing_to_do", "sentence": text, "changed": False})
    elif not rejoined:
        report.update(_planned(decision, preview, again, str(there)))
    elif switched:
        text = f"Failed back to {there}. {here} is now the standby site. {sites.module_sentence(switched, there)}"
        if rejoined["diverged_messages"]:
            text += f" Backed up {count(rejoined['diverged_messages'], 'message')} that existed only on {there}."
        report.update({"outcome": "done", "sentence": text})
    else:
        report.update({"outcome": "done", "sentence": f"{there} is now the standby site. {rejoined['msg']}"})
        # A pasted command has the variables of this run, which switched nothing.
        switch = commands.run("site_failback", {**again, "site_failback_switch": "true"})
        report["next"] = [f"# To complete the failback: {switch}"]
    return sites.close(report, facts, switched)


def _saved(facts: Facts, rejoined: Rejoin) -> list[tuple[str, str, str]]:
    """The first messages that only the returned site had, as entries of the results."""
    return [(name, "done", f"only on {facts['there']}: {text}") for name, text in diverged(facts, rejoined)[:_SHOWN]]


def _planned(decision: Decision, preview: Rejoin, again: Json, there: str) -> Draft:
    rejoins = [one for one in decision["plan"] if one["step"] == "rejoin"]
    number = count(len(decision["streams"] or rejoins), "stream")
    own = int(preview.get("diverged_messages") or 0)
    text = f"Would fail back {number} to {there}." if decision["streams"] else f"Would mirror {number} on {there}."
    if own:
        text += f" {count(own, 'message')} {is_or_are(own)} only on {there} and would be backed up first."
    if decision["confirmed"]:
        return drafts.predicted(text)
    return drafts.unconfirmed(text, commands.run("site_failback", again))


def _rejoined(facts: Facts, done: Rejoin) -> list[ResultEntry]:
    found = []
    for one in done.get("streams") or ():
        text = one.get("reason") or f"matches {facts['here']} up to sequence {one['common_seq']}"
        if one["action"] == "unchanged" and not one.get("reason"):
            text = f"already mirrors {facts['here']}"
        if one["diverged_messages"]:
            text += f"; {count(one['diverged_messages'], 'diverged message')}"
        if one["republished"]:
            text += f", {one['republished']} republished"
        text += sites.not_deleted(one)
        if one["saved"]:
            text += f"; safety backup: {one['saved']}"
        status = "done" if one["action"] == "rejoined" else str(one["action"])
        found.append(result_entry("rejoin", sites.label(facts, one["stream"]), status, text))
    return found


RUNBOOK = Runbook(look, conclude, outputs=sites.safety_output, stats={"there": ""})
