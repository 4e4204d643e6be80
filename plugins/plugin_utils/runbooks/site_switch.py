# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook site_switch: a planned change of the site, without loss."""

from __future__ import annotations

from .report import Draft
from .shared import cluster, sites, verdict
from .shared.modules import SITE_INFO, SITE_SWITCH, Ask, ran
from .shared.results import SiteInfo
from .shared.runbook import Runbook
from .shared.sites import DemotionVariables, TakeoverDecision, TakeoverFacts


class Variables(DemotionVariables, total=False):
    confirm: str


class Facts(TakeoverFacts, total=False):
    #: Before the switch. Only this shows the streams that have no mirror, and so stay where they are.
    mirrors: SiteInfo


def look(ask: Ask, own: Variables, facts: Facts) -> TakeoverDecision:
    """Gather the facts, and decide."""
    sites.need_origin(own)
    sites.name_sites(ask, own, facts)
    facts["confirm"] = own["confirm"]
    options = {**own["options"], **sites.shared_options(own), **sites.safety_options(ask, own, facts)}
    facts["preview"] = ask(SITE_SWITCH, options, own["site"], check=True)
    decision = decide(facts)
    if any(one["step"] == "promote" for one in decision["plan"]):
        bucket = {"bucket": own["options"].get("bucket")}
        facts["mirrors"] = ask(SITE_INFO, {**bucket, **sites.shared_options(own)}, own["site"])
    return decision


def decide(facts: Facts) -> TakeoverDecision:
    """The plan. Raises InputError if nothing can be switched, or if `confirm` is another name."""
    streams = sites.previewed_streams(facts)
    plan = sites.promotions(facts, streams)
    # A run that was killed after a promotion leaves only the demotion to do.
    for one in (each for each in streams if each["action"] == "promoted" or each.get("demoted")):
        name = sites.label(facts, one["stream"])
        plan.append({"step": "demote", "object": name, "effect": f"becomes a mirror on {facts['there']}"})
    return {
        "plan": plan,
        "streams": sites.planned_streams(streams),
        "action": "switch" if plan else "none",
        "confirmed": cluster.check_confirmation("site_switch_confirm", facts.get("confirm"), str(facts["there"])),
    }


def conclude(facts: Facts) -> Draft:
    """The report."""
    here, there = facts.get("here"), facts.get("there")
    report, seen = sites.takeover_report(
        "site_switch",
        facts,
        success=f"{here} is now the active site, and {there} is the standby.",
        back="To fail back",
        idle=f"{here} is already the active site. ",
    )
    findings = ran(facts.get("mirrors")).get("findings") or ()
    bare = [name for one in findings if one["id"] == "stream_not_mirrored" for name in one["objects"]]
    why = sites.why_unseen(facts.get("mirrors"))
    unchecked = [verdict.because("whether every stream has a mirror", why)] if why else []
    return sites.close(report, facts, seen, unmirrored=bare, unchecked=unchecked)


RUNBOOK = Runbook(look, conclude, outputs=sites.safety_output, stats={"there": ""})
