# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runs a runbook. Each has a file of its name in this package, which reads from top to bottom.

The role `common` takes every runbook through the same three steps:

1. `plan`. The runbook's `look` asks modules that only read, or that run in check mode, and writes what they say into
   the facts. Its `decide` is a pure function of these facts. It returns the decision, or raises InputError to refuse.
2. If the decision has a plan that is confirmed, the tasks of the runbook's role carry it out. Steps that depend on what
   the one before has seen are the runbook's function `act`, which one of these tasks starts. So are the loops over
   accounts, its `parts`: Ansible would start a process for each account.
3. `finish`, also after a refusal or a failure. What the tasks registered joins the facts (`take_results`). If nothing
   has failed, `look_again` sees whether it had its effect. Then `conclude`, a pure function too, drafts the report.

Each step is a task of its own, in a process of its own. So facts and decisions go from one to the next as JSON, and
never have a login in them.
"""

from __future__ import annotations

import importlib
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import Corrected, InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import without_secrets
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.commands import PLAYBOOK, run

from . import directories, failures, no_server, wording
from .report import Json, Report, add_warnings, make_report, plain
from .shared import records
from .shared.facts import BaseDecision, BaseFacts
from .shared.modules import Ask
from .shared.repository import check_repository
from .shared.runbook import Runbook
from .shared.steps import Done, StepRunner, recreate_unassigned
from .shared.variables import BaseVariables, ClusterVariables

#: The names of the runbooks.
VERBS = (
    "archive",
    "assess",
    "backup",
    "cluster_loss",
    "drill",
    "evacuate",
    "history",
    "node_loss",
    "quorum_loss",
    "replace_disks",
    "restore",
    "salvage",
    "scale_down",
    "site_failback",
    "site_failover",
    "site_setup",
    "site_status",
    "site_switch",
    "site_sync",
    "state",
    "verify",
)

#: These change no stream and no server. They continue after a problem, because a refused backup protects nothing.
HARMLESS = ("archive", "assess", "backup", "drill", "history", "site_status", "verify")


class _Problems(t.TypedDict, total=False):
    #: Why modules could not do their work. Each makes the run fail.
    problems: list[str]


class Plan(_Problems):
    """`act`: whether the tasks of the role run now."""

    facts: BaseFacts
    decision: BaseDecision
    act: bool


class Run(_Problems):
    """`done`: what the tasks of the role registered, if they ran. `failure`: the sentence of a task that failed."""

    facts: BaseFacts
    decision: BaseDecision
    done: Json
    failure: str
    started_at: str
    check_mode: bool


def runbook_of(verb: str) -> Runbook[BaseVariables, BaseFacts, BaseDecision]:
    """The runbook of this name. Ansible compiles each file anew for each run, so only this one is imported."""
    found = importlib.import_module(f".{one_of(verb, VERBS, 'verb')}", __package__).RUNBOOK
    return t.cast("Runbook[BaseVariables, BaseFacts, BaseDecision]", found)


def plan(verb: str, own: BaseVariables, ask: Ask, *, check_mode: bool) -> Plan:
    """Look and decide. `own`: the role's variables without its name before them."""
    runbook = runbook_of(verb)
    facts: BaseFacts = {}
    decision: BaseDecision
    problems: list[str] = []
    connections = no_server.Connections(ask)
    ask = failures.recording(connections, problems) if verb in HARMLESS else failures.strict(connections)
    try:
        check_repository(verb, own)
        own = {**own, "verb": verb, "check_mode": check_mode}
        decision = {"refusal": "", **runbook.look(ask, own, facts)}
        if "fences" in facts:
            decision["fences"] = facts["fences"]
        acts = _has_work(decision) and bool(decision["confirmed"]) and (runbook.runs_in_check_mode or not check_mode)
        if _has_work(decision):
            outputs = runbook.outputs(own, decision) if runbook.outputs else ()
            directories.check_writable(ask, own, outputs, reports=verb not in HARMLESS, acts=acts)
    except InputError as exc:
        decision, acts = refused(str(exc), exc.corrected), False
        # If a site is down, the way on is the other site.
        if connections.all_failed and not verb.startswith("site_"):
            decision["next_steps"] = no_server.steps(connections, own)
    return {"facts": facts, "decision": decision, "act": acts, "problems": problems}


def _has_work(decision: BaseDecision) -> bool:
    """Whether the plan has steps that the runbook can take."""
    return bool(decision["plan"]) and decision.get("action") not in ("none", "manual")


def refused(sentence: str, corrected: Corrected | None = None) -> BaseDecision:
    """The decision to do nothing. `corrected`: as in InputError."""
    return {"refusal": sentence, "corrected": dict(corrected or {}), "action": "none", "confirmed": False, "plan": []}


def needless_parts(verb: str, planned: Plan) -> list[str]:
    """The parts of a runbook, such as `prune`, that this plan does without."""
    needless = runbook_of(verb).needless_parts
    return needless(planned["facts"], planned["decision"]) if needless else []


def act(own: ClusterVariables, ask: Ask, decision: BaseDecision, say: t.Callable[[str], None]) -> tuple[Done, str]:
    """Take the steps of a plan. Returns what was done, and the sentence of a failure; empty if there was none."""
    steps = recreate_unassigned if decision.get("action") == "recreate" else runbook_of(own["verb"]).act
    if steps is None:
        raise ValueError(f"The runbook {own['verb']} has only tasks.")
    runner = StepRunner(failures.strict(ask), own, decision, say)
    try:
        steps(runner)
    except InputError as exc:
        return runner.done, str(exc)
    return runner.done, ""


def run_part(name: str, own: BaseVariables, ask: Ask, facts: BaseFacts, earlier: t.Iterable[Json]) -> Json:
    """The results of a part's modules. `earlier`: what the tasks of the parts before it have registered."""
    return dict(runbook_of(own["verb"]).parts[name](ask, own, facts, _of_parts(earlier)))


def _of_parts(registered: t.Iterable[Json]) -> Json:
    return {name: results for one in registered for name, results in (one.get("done") or {}).items()}


def finish(verb: str, own: BaseVariables, ask: Ask, known: Run) -> tuple[Report, Json]:
    """The report of a runbook after a last look, and facts for the next node of a workflow."""
    runbook = runbook_of(verb)
    done, decision = plain(known["done"]), known["decision"]
    acted = bool(done)
    done.update(_of_parts(done.pop("parts", ())))
    problems = [*known.get("problems", ()), *failures.in_tasks(done)]
    ask = failures.recording(ask, problems)
    facts: BaseFacts = {**known["facts"], "decision": decision, "acted": acted, "check_mode": known["check_mode"]}
    if acted:
        steps = done.pop("runner", None) or {}
        done.update({key: steps[key] for key in Done.__annotations__ if key in steps})
        if runbook.take_results:
            runbook.take_results(facts, done)
        else:
            facts.update(done)
    facts["failure"] = known["failure"] or decision.get("refusal") or ""
    if runbook.look_again and not facts["failure"]:
        try:
            runbook.look_again(ask, own, facts)
        except InputError as exc:
            facts["failure"] = str(exc)
    parts = runbook.conclude(facts)
    # Without facts, no module has run. The refusal then quotes the user's variables, which must stay as typed.
    parts = wording.in_runbook(verb, own, parts) if known["facts"] else parts
    parts = wording.on_kubernetes(parts) if own.get("kubernetes") else parts
    report = make_report({"started_at": known["started_at"], "check_mode": known["check_mode"], **parts})
    add_warnings(report, facts.get("fallbacks", ()))
    if not known["check_mode"]:
        records.keep(ask, own, report, runbook.records(facts) if runbook.records else {})
    failures.fail(report, wording.in_runbook(verb, own, problems))
    if facts.get("fetched_into") and facts["acted"]:
        report["evidence"].append(
            f"Downloaded each stream backup to {facts['fetched_into']} and deleted the download after use."
        )
    if report["outcome"] == "refused":
        commands = decision.get("next_steps") or report["next"]
        report["next"] = _after_refusal(verb, commands, _corrected(verb, own, decision.get("corrected") or {}))
    found: Json = {**facts, **decision}
    found.update(found.get("done") or {})
    return report, {name: found.get(name, default) for name, default in runbook.stats.items()}


def unfinished(verb: str, known: Run, defect: Exception) -> Report:
    """The report of a run for which `finish` has raised an error."""
    cause = known["failure"] or known["decision"].get("refusal") or ""
    text = f"The outcome could not be determined: {type(defect).__name__}: {without_secrets(str(defect))}"
    parts = {"verb": verb, "started_at": known["started_at"], "check_mode": known["check_mode"]}
    report = make_report({**parts, "failure": f"{cause} {text}".strip(), "acted": bool(known["done"])})
    done = plain(known["done"])
    failures.fail(
        report, [*known.get("problems", ()), *failures.in_tasks({**done, **_of_parts(done.get("parts", ()))})]
    )
    return report


def _corrected(verb: str, own: t.Mapping[str, t.Any], corrected: Corrected) -> Json:
    """Variables of the role with the values that were probably meant; in a list, instead of the wrong entry."""
    found: Json = {}
    for name, (wrong, meant) in corrected.items():
        value = own.get(name.removeprefix(f"{verb}_"))
        if name.startswith(f"{verb}_") and "_confirm" not in name and value:
            one_of_several = isinstance(value, list) and not isinstance(meant, list)
            found[name] = [meant if one == wrong else one for one in value] if one_of_several else meant
    return found


def _after_refusal(verb: str, commands: list[str], corrected: Json) -> list[str]:
    """What to run after a refusal: never the same again, unless a person has to do something before."""
    if corrected:
        return [run(verb, corrected)]
    steps = any(one.startswith("#") for one in commands)
    return commands if steps else [one for one in commands if not one.startswith(f"{PLAYBOOK}{verb}")]


def files_to_keep(verb: str, facts: BaseFacts, decision: BaseDecision) -> dict[str, str]:
    """Files to write beside the report, by their paths."""
    files = runbook_of(verb).files
    return files({**facts, "decision": decision}) if files and not decision.get("refusal") else {}
