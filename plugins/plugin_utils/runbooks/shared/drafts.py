# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The parts that the reports of repairs and restores have in common. Pure."""

from __future__ import annotations

from ..report import Draft, Json, ResultEntry
from . import cluster, given_up, loss
from .facts import ClusterFacts

CONFIRM = "To confirm, run the command under next."
_CHANGES = ("done", "held", "restored", "released", "moved", "transferred")


def of_run(verb: str, facts: ClusterFacts, again: Json, results: list[ResultEntry], **details: object) -> Draft:
    """The report, still without an outcome unless the run has failed. `again`: the variables of a next run."""
    decision = facts.get("decision", {})
    report: Draft = {
        "verb": verb,
        "details": details,
        "plan": decision.get("plan") or [],
        "evidence": decision.get("evidence") or [],
        "warnings": decision.get("warnings") or [],
        "results": results,
        "changed": any(one["status"] in _CHANGES for one in results),
    }
    if facts.get("failure"):
        report.update({"failure": facts["failure"], "acted": bool(facts.get("acted"))})
        report["next"] = cluster.next_after_failure(facts, verb, again)
    return report


def of_recovery(verb: str, facts: loss.LossFacts, again: Json, results: list[ResultEntry], **details: object) -> Draft:
    """As `of_run`, with the streams that the run has held and restored."""
    recovered = loss.recoveries(facts, "recovered")
    results = [*results, *loss.results(facts, recovered)]
    details["restored_ids"] = given_up.recovered_ids(facts)
    report = of_run(verb, facts, again, results, restored=given_up.restored(recovered), **details)
    return {**report, "warnings": [*report["warnings"], *loss.warnings(facts)]}


def unconfirmed(summary: str, command: str, advice: str = CONFIRM) -> Draft:
    """The outcome of a run that stops at its plan. `command` confirms it."""
    sentence = f"{summary} Nothing was changed yet. {advice}".rstrip()
    return {"outcome": "planned", "changed": False, "sentence": sentence, "next": [command]}


def predicted(sentence: str) -> Draft:
    """The outcome of a confirmed plan in check mode."""
    return {"outcome": "planned", "changed": True, "sentence": sentence}
