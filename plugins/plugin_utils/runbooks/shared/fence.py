# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The fence of a dead server in the plan and in the report. A repair continues without it, and says so."""

from __future__ import annotations

import typing as t

from ..report import Draft, Step
from .facts import ClusterFacts
from .steps import NOT_STARTED, NOT_STOPPED, UNREACHABLE

_REASON = "would delete its data if restarted"


def steps(facts: ClusterFacts, servers: t.Iterable[str], reason: str = _REASON) -> list[Step]:
    """A step for each of these servers that the run will try to stop."""
    fences = facts.get("fences", {})
    return [
        {
            "step": "fence",
            "object": server,
            "reason": reason,
            "effect": f"CANNOT BE FENCED: {one['problem']}" if one["problem"] else one["effect"],
        }
        for server in servers
        if (one := fences.get(server))
    ]


def add_to_report(facts: ClusterFacts, report: Draft) -> None:
    """Warn of each stop or start that has failed. The closing message names the servers that are not fenced."""
    if facts.get("acted"):
        failed = [one for one in facts.get("steps", ()) if one["status"] in (NOT_STARTED, NOT_STOPPED, UNREACHABLE)]
        report["warnings"] = [*report["warnings"], *(one["detail"] for one in failed if one["step"] != "fence")]
        problems = {one["object"]: one["detail"] for one in failed if one["step"] == "fence"}
        form = "{} was not fenced. Stop and disable its service manually. {}"
    else:
        planned = {one["object"] for one in report["plan"] if one["step"] == "fence"}
        problems = {name: one["problem"] for name, one in facts.get("fences", {}).items() if name in planned}
        form = "{} cannot be fenced. {}"
    texts = [form.format(server, problem) for server, problem in problems.items() if problem]
    key: t.Literal["failure", "sentence"] = "failure" if report.get("failure") else "sentence"
    report[key] = " ".join([report[key], *texts])
    report["warnings"] = [*report["warnings"], *texts]
