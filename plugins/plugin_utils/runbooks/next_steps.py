# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""No dead end: every plan, refusal and failure says what to run next."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.commands import run

from . import failures
from .command_line import Call, commands_in, complete, is_confirmation
from .report import Report

_FIX = "# Fix the cause that this run reports. Then:"


def completed(report: Report, call: Call) -> Report:
    """The report with commands that run when pasted, and with a next step if it has work left."""
    if report["outcome"] == "refused" and not report["next"]:
        report = {**report, "next": commands_in(report["sentence"])}
    report = complete(report, call)
    _add_rerun(report, call)
    return report


def fail(report: Report, problems: t.Sequence[str], call: Call) -> None:
    """`failures.fail` for a completed report."""
    failures.fail(report, problems)
    _add_rerun(report, call)


def _add_rerun(report: Report, call: Call) -> None:
    """Give a completed report that has work left, but no next step, the command of this run."""
    if report["next"] or report["outcome"] in ("done", "nothing_to_do"):
        return
    if report["outcome"] == "planned" and report["check_mode"]:
        # Other commands drop a confirmation, because it was given for another plan.
        steps = [run(call.verb, {name: one for name, one in call.variables.items() if is_confirmation(name)})]
    else:
        steps = [_FIX, run(call.verb, {}) + (" --check" if report["check_mode"] else "")]
    report["next"] = complete(t.cast("Report", {"next": steps}), call)["next"]
