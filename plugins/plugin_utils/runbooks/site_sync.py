# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook site_sync: the positions of consumers go to whichever site mirrors the streams now."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from .report import Draft, Step, Warnings, result_entry, sentence_of
from .shared import sites, verdict
from .shared.facts import BaseDecision
from .shared.modules import SITE_SYNC, Ask, checked, has_failed, ran
from .shared.results import SiteSync, SyncedStream
from .shared.runbook import Runbook
from .shared.sites import SiteFacts, SiteVariables

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


class Decision(BaseDecision, total=False):
    mirrors: bool
    #: The promoted streams with mirrors on the other site, and those without.
    mirrored_back: list[str]
    left: list[str]


class Facts(SiteFacts, total=False):
    forth: SiteSync
    back: SiteSync
    runs: list[SiteSync]
    decision: ReadOnly[Decision]


def look(ask: Ask, own: SiteVariables, facts: Facts) -> Decision:
    """Gather the facts, and decide. Streams that were promoted have their mirrors on the other site."""
    sites.name_sites(ask, own, facts)
    options = {**own["options"], **sites.shared_options(own)}
    facts["forth"] = checked(ask(SITE_SYNC, options, own["site"], check=True))
    if _promoted(facts["forth"]) and own["origin"]:
        options = {**own["options"], "origin": own["site"]}
        facts["back"] = ask(SITE_SYNC, options, own["origin"], check=True)
    return decide(facts)


def _promoted(run: SiteSync) -> set[str]:
    """The former mirrors. Other streams are skipped because their origins are gone or were created again."""
    return {one["mirror"] for one in run["streams"] if one.get("cause") == "not_a_mirror"}


def decide(facts: Facts) -> Decision:
    """The plan. `mirrors`: whether the standby site has mirrors."""
    forth, back = ran(facts.get("forth")), ran(facts.get("back"))
    own = [one for one in forth["streams"] if one["action"] == "written"]
    promoted = _promoted(forth)
    theirs = [one for one in back.get("streams") or () if one["action"] == "written" and one["stream"] in promoted]
    plan = [_step(facts, one, facts["here"]) for one in own] + [_step(facts, one, facts["there"]) for one in theirs]
    left = sorted(promoted - {one["stream"] for one in theirs})
    return {
        "plan": plan,
        "confirmed": True,
        "mirrors": bool(own),
        "mirrored_back": [one["stream"] for one in theirs],
        "left": left,
    }


def _step(facts: Facts, one: SyncedStream, where: str) -> Step:
    consumers = count(one["consumers"], "consumer")
    return {"step": "carry", "object": sites.label(facts, one["stream"]), "effect": f"syncs {consumers} to {where}"}


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision = facts.get("decision", {})
    report: Draft = {"verb": "site_sync", "plan": decision.get("plan") or [], "changed": False}
    runs = [one for one in facts.get("runs") or () if one]
    streams = [one for run in runs for one in run.get("streams") or () if one["action"] != "skipped"]
    report["changed"] = any(run.get("changed") for run in runs)
    report["results"] = [
        result_entry("carry", sites.label(facts, one["stream"]), _status(one), one["reason"] or _detail(one))
        for one in streams
    ]
    left = decision.get("left") or []
    report["warnings"] = [_without(facts, left)] if left and not sites.why_unseen(facts.get("back")) else []
    previews = [ran(facts.get("forth")), ran(facts.get("back"))]
    report["warnings"] += [text for run in runs or previews for text in _warnings(run)]
    failed = [sentence_of(run) for run in runs if has_failed(run)]
    if facts.get("failure") or failed:
        report.update({"failure": facts.get("failure") or failed[0], "acted": bool(runs)})
        report["next"] = [commands.run("site_status", {})]
        return report
    consumers = sum(one["consumers"] for one in streams)
    if not runs:
        number = count(len(report["plan"]), "stream")
        report.update({"outcome": "planned" if report["plan"] else "nothing_to_do"})
        report["sentence"] = f"Would sync the consumer positions of {number}. Nothing was changed."
        return _close(facts, report)
    behind = sum(one["behind"] for one in streams)
    lag = f"{count(behind, 'message')} behind" if behind else "up to date"
    report["sentence"] = (
        f"Synced {count(consumers, 'consumer position')} for {count(len(streams), 'stream')}. Mirroring is {lag}."
    )
    report["outcome"] = "done"
    return _close(facts, report)


def _close(facts: Facts, report: Draft) -> Draft:
    """Name the streams whose positions are not carried."""
    skipped: dict[str, list[str]] = {}
    for one in (each for run in (facts["forth"], *facts.get("runs", ())) for each in run.get("streams") or ()):
        if one.get("cause", "not_a_mirror") != "not_a_mirror":
            skipped.setdefault(one["cause"], []).append(sites.label(facts, one["stream"]))
    left = [sites.label(facts, name) for name in facts["decision"]["left"]]
    why = sites.why_unseen(facts.get("back"))
    if left and not why:
        skipped["standby_missing"] = left
    unchecked = [verdict.because(f"the mirrors of {listing(left, 3)} on {facts['there']}", why)] if left and why else []
    return verdict.close(report, broken=[verdict.named(*one) for one in skipped.items()], unchecked=unchecked)


def _without(facts: Facts, left: t.Sequence[str]) -> str:
    """What to do about promoted streams that nobody mirrors."""
    here, there, command = facts["here"], facts["there"] or "the primary site", commands.run("site_failback", {})
    names = listing(left, 5)
    return f"No site has mirrored {names} since the promotion on {here}. To make {there} the standby, run {command}"


def _warnings(run: SiteSync) -> Warnings:
    """The warnings of the module, except those about promoted streams."""
    return [one for one in run.get("warning_details") or () if one["cause"] != "not_a_mirror"]


def _status(one: SyncedStream) -> str:
    return "done" if one["action"] == "written" else str(one["action"])


def _detail(one: SyncedStream) -> str:
    text = f"{count(one['consumers'], 'consumer')}, {count(one['behind'], 'message')} behind"
    return f"{text}; purged consumed messages up to sequence {one['purged_up_to']}" if one["purged_up_to"] else text


RUNBOOK = Runbook(look, conclude)
