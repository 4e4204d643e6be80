# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes a run fail if one of its modules could not do its work, whatever the runbook has made of that result."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.plugin_utils.evidence import is_fatal

from .report import Json, Report, sentence_of
from .shared.modules import Ask, FatalError, results_in

# The supervisor for Kubernetes raises for every failure itself, and knows the remedy.
_JUDGED_BY_CALLER = "kubernetes.core."


def recording(ask: Ask, problems: list[str]) -> Ask:
    """The same function, which also adds the cause of each fatal failure to `problems`."""
    return _on_fatal(ask, problems.append)


def strict(ask: Ask) -> Ask:
    """The same function, which raises FatalError for a fatal failure. No change may follow one."""

    def stop(cause: str) -> None:
        raise FatalError(cause)

    return _on_fatal(ask, stop)


def _on_fatal(ask: Ask, handle: t.Callable[[str], None]) -> Ask:
    def call(module: t.Any, *words: t.Any, **named: t.Any) -> t.Any:
        result = ask(module, *words, **named)
        for one in () if module.startswith(_JUDGED_BY_CALLER) else filter(is_fatal, results_in(result)):
            handle(sentence_of(one))
        return result

    return t.cast("Ask", call)


def in_tasks(registered: Json) -> list[str]:
    """The causes of the fatal failures among what the tasks of a role have registered."""
    return [sentence_of(one) for one in results_in(list(registered.values())) if is_fatal(one)]


def refuse_unconfirmed(report: Report, decision: Json) -> None:
    """Fail an approved job that has stopped at its plan: its workflow would pass for a finished repair."""
    idle = report["outcome"] == "nothing_to_do" and decision.get("impossible")
    if report["outcome"] == "planned" or idle:
        cause = "The survey answers do not confirm a plan that this job can run."
        report.update({"outcome": "refused", "changed": False, "sentence": f"{cause} {report['sentence']}"})


def fail(report: Report, problems: t.Sequence[str]) -> None:
    """Let the report fail for these problems, and name them in its closing message."""
    if not problems:
        return
    if report["outcome"] not in ("refused", "failed"):
        # Its claims may rest on what was never seen.
        report.update({"outcome": "failed", "sentence": "The run is incomplete."})
    unnamed = [one.rstrip(".") for one in dict.fromkeys(problems) if one.rstrip(".") not in report["sentence"]]
    report["sentence"] = " ".join([report["sentence"], *(f"{one}." for one in unnamed)])
