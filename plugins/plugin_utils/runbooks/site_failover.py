# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook site_failover: what the standby site takes over, what is lost, and what comes again."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from .report import Draft
from .shared import cluster, sites
from .shared.modules import SITE_FAILOVER, Ask
from .shared.runbook import Runbook
from .shared.sites import DemotionVariables, TakeoverDecision, TakeoverFacts

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


# Seconds for which the plan watches a silent site, if the failover is confirmed and watches it again.
_SHORT = 3.0


class Variables(DemotionVariables, total=False):
    confirm: str
    wait: float


class Decision(TakeoverDecision, total=False):
    there: str
    answers: bool


class Facts(TakeoverFacts, total=False):
    decision: ReadOnly[Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide. The other site may be silent, so only the module asks it."""
    sites.name_sites(ask, own, facts, both=False)
    facts["confirm"] = own["confirm"]
    wait = min(own["wait"], _SHORT) if own["confirm"] else own["wait"]
    options = {**own["options"], **sites.shared_options(own), **sites.safety_options(ask, own, facts), "wait": wait}
    facts["preview"] = ask(SITE_FAILOVER, options, own["site"], check=True)
    return decide(facts)


def decide(facts: Facts) -> Decision:
    """The plan. Raises InputError if nothing can be promoted, or if `confirm` is another name."""
    streams = sites.previewed_streams(facts)
    other = facts["preview"].get("other_site") or {}
    there = str(other.get("name") or "")
    decision: Decision = {"there": there, "answers": bool(other.get("answers")), "action": "none", "evidence": []}
    decision.update({"plan": sites.promotions(facts, streams), "streams": sites.planned_streams(streams)})
    if not decision["plan"] and facts["preview"].get("changed"):
        effect = f"blocks publishers on its streams; {facts['here']} stays active"
        decision["plan"] = [{"step": "fence", "object": there, "reason": "site is reachable again", "effect": effect}]
    if decision["plan"]:
        decision["action"] = "promote"
    decision["confirmed"] = cluster.check_confirmation("site_failover_confirm", facts.get("confirm"), there)
    if decision["answers"]:
        text = f"{there} is reachable. The runbook first removes the subjects from its streams to block publishers."
        if decision["plan"] and decision["plan"][0]["step"] == "promote":
            text += (
                f" If {there} is healthy, use a switchover instead to avoid data loss: "
                f"{commands.run('site_switch', {})}"
            )
        decision["warnings"] = [text]
    elif decision["plan"]:
        decision["evidence"] = [f"{there} does not respond at any address or over the link between the sites."]
    return decision


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision = facts.get("decision", {})
    there = decision.get("there") or ""
    facts = {**facts, "there": there}
    stop = f"Make sure that all servers of {there} are stopped and cannot restart. Then run the command under next."
    report, seen = sites.takeover_report(
        "site_failover",
        facts,
        success=f"Failed over from {there} to {facts.get('here')}.",
        back=f"When {there} is online again",
        advice="" if decision.get("answers") else stop,
    )
    return sites.close(report, facts, seen)


RUNBOOK = Runbook(look, conclude, stats={"there": ""})
