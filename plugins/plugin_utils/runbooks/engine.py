# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What each runbook looks at, decides and reports, by the name of its role."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.commands import PLAYBOOK, run
from ansible_collections.natsops.jetstream.plugins.module_utils._text.choices import Corrected, InputError, one_of

from . import (
    archive,
    assess,
    backup,
    cluster_loss,
    drill,
    evacuate,
    node_loss,
    quorum_loss,
    replace_disks,
    restore,
    salvage,
    scale_down,
    site_failback,
    site_failover,
    site_setup,
    site_status,
    site_switch,
    site_sync,
    state,
    verify,
    wording,
)
from .report import Json, make_report, plain
from .shared import loss, maintenance, restoring
from .shared.modules import Ask
from .shared.repository import check_repository, fetch, remove_copy
from .shared.steps import StepRunner

#: The runbooks that take steps in `act`. The others have only tasks.
_STEPS: dict[str, t.Callable[[StepRunner], None]] = {
    "node_loss": node_loss.act,
    "quorum_loss": quorum_loss.act,
    "replace_disks": replace_disks.act,
    "scale_down": scale_down.act,
}
#: Facts for the next node of a workflow, with the values that stand for nothing.
_STATS: dict[str, Json] = {
    "archive": {"account": ""},
    "assess": {"status": "unknown", "picture": ""},
    "backup": {"accounts": []},
    "cluster_loss": {"sources": []},
    "drill": {"passed": False, "summary": {}},
    "evacuate": {"server": ""},
    "node_loss": {"server": ""},
    "quorum_loss": {"dead": []},
    "replace_disks": {"servers": []},
    "restore": {"sources": []},
    "salvage": {"server": ""},
    "scale_down": {"servers": []},
    "site_failback": {"there": ""},
    "site_failover": {"there": ""},
    "site_setup": {},
    "site_status": {},
    "site_switch": {"there": ""},
    "site_sync": {},
    "state": {"accounts": []},
    "verify": {"accounts": []},
}


def _as_it_is(facts: Json, done: Json) -> None:
    facts.update(done)


def _nothing(_ask: Ask, _own: Json, _facts: Json) -> None:
    """Most runbooks about backups need no look after they have acted."""


class _Verb(t.NamedTuple):
    """What a runbook does, in this order: `look` and decide, take in what was `done`, look `after` it, report."""

    look: t.Callable[[Ask, Json, Json], Json]
    report: t.Callable[[Json], Json]
    after: t.Callable[[Ask, Json, Json], None] = _nothing
    done: t.Callable[[Json, Json], None] = _as_it_is
    #: Whether its tasks also run in check mode: they predict, or only read.
    checks: bool = False


_VERBS = {
    "archive": _Verb(archive.look, archive.conclude, checks=True),
    "assess": _Verb(assess.look, assess.conclude),
    "backup": _Verb(backup.look, backup.conclude, backup.look_again, backup.take_results, checks=True),
    "cluster_loss": _Verb(cluster_loss.look, cluster_loss.conclude, cluster_loss.look_again, restoring.take_results),
    "drill": _Verb(drill.look, drill.conclude),
    "evacuate": _Verb(evacuate.look, evacuate.conclude, evacuate.look_again),
    "node_loss": _Verb(node_loss.look, node_loss.conclude, node_loss.look_again, loss.take_results),
    "quorum_loss": _Verb(quorum_loss.look, quorum_loss.conclude, quorum_loss.look_again),
    "replace_disks": _Verb(replace_disks.look, replace_disks.conclude, maintenance.look_again),
    "restore": _Verb(restore.look, restore.conclude, done=restoring.take_results),
    "salvage": _Verb(salvage.look, salvage.conclude, salvage.look_again, loss.take_results),
    "scale_down": _Verb(scale_down.look, scale_down.conclude, maintenance.look_again),
    "site_failback": _Verb(site_failback.look, site_failback.conclude),
    "site_failover": _Verb(site_failover.look, site_failover.conclude),
    "site_setup": _Verb(site_setup.look, site_setup.conclude),
    "site_status": _Verb(site_status.look, site_status.conclude),
    "site_switch": _Verb(site_switch.look, site_switch.conclude),
    "site_sync": _Verb(site_sync.look, site_sync.conclude),
    "state": _Verb(state.look, state.conclude, done=state.take_results),
    "verify": _Verb(verify.look, verify.conclude, checks=True),
}


#: The names of the runbooks.
VERBS = tuple(_VERBS)


def _corrected(verb: str, own: Json, corrected: Corrected) -> Json:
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


def plan(verb: str, own: Json, ask: Ask, *, check_mode: bool) -> Json:
    """The plan of a runbook: `facts`, `decision`, and `act`, whether the tasks of the role run now.

    `own`: the role's variables without its name before them. `refusal` of the decision is the sentence that says why
    nothing is done; empty if there is none.
    """
    runbook = _VERBS[one_of(verb, _VERBS, "verb")]
    facts: Json = {}
    decision: Json
    try:
        check_repository(verb, own)
        own = {**own, "verb": verb}
        decision = {"refusal": "", **runbook.look(ask, own, facts)}
        acts = _acts(decision) and (runbook.checks or not check_mode)
        if acts and "sets" in decision:
            fetch(ask, own, facts, decision["sets"])
    except InputError as exc:
        decision, acts = refused(verb, str(exc), exc.corrected), False
    return {"facts": facts, "decision": decision, "act": acts}


def _acts(decision: Json) -> bool:
    """Whether there is something to do, and it may be done."""
    return bool(decision["plan"] and decision["confirmed"]) and decision.get("action") not in ("none", "manual")


def act(own: Json, ask: Ask, decision: Json, say: t.Callable[[str], None]) -> tuple[Json, str]:
    """Take the steps of a plan. Returns what was done, and the sentence of a failure; empty if there was none."""
    runner = StepRunner(ask, own, decision, say)
    try:
        _STEPS[own["verb"]](runner)
    except InputError as exc:
        return runner.done, str(exc)
    return runner.done, ""


def files_to_keep(verb: str, planned: Json) -> Json:
    """Files to write beside the report: `assess` keeps its picture for the day when a server is gone."""
    facts, decision = planned["facts"], planned["decision"]
    if verb != "assess" or decision.get("refusal") or decision.get("why_not_kept", True):
        return {}
    return assess.files_to_keep(facts)


def refused(verb: str, sentence: str, corrected: Corrected | None = None) -> Json:
    """The decision to do nothing. `corrected`: as in `inputs.InputError`."""
    refusal = wording.in_runbook(verb, sentence)
    return {"refusal": refusal, "corrected": dict(corrected or {}), "action": "none", "confirmed": False, "plan": []}


def finish(verb: str, own: Json, ask: Ask, known: Json) -> tuple[Json, Json]:
    """The report of a runbook after a last look, and facts for the next node of a workflow.

    `known`: `facts`, `decision`, `done` (what the role's tasks registered, if they ran), `failure` (the sentence
    of a task that failed), `started_at`, `check_mode`.
    """
    runbook = _VERBS[one_of(verb, _VERBS, "verb")]
    done, decision = plain(known["done"]), known["decision"]
    facts = {**known["facts"], "decision": decision, "acted": bool(done), "check_mode": known["check_mode"]}
    if done:
        runner = done.pop("runner", None) or {}
        runbook.done(facts, {**done, **{key: runner[key] for key in StepRunner.KEPT if key in runner}})
    facts["failure"] = known["failure"] or decision.get("refusal") or ""
    if not facts["failure"]:
        try:
            runbook.after(ask, own, facts)
        except InputError as exc:
            facts["failure"] = str(exc)
    parts = wording.in_runbook(verb, runbook.report(facts))
    parts = wording.on_kubernetes(parts) if own.get("kubernetes") else parts
    report = make_report({"started_at": known["started_at"], "check_mode": known["check_mode"], **parts})
    if facts.get("copy"):
        remove_copy(ask, facts["copy"], report)
    if facts.get("fetched_into") and facts["acted"]:
        report["evidence"].append(f"This run fetched each stream into {facts['fetched_into']}, and removed it again.")
    if report["outcome"] == "refused":
        report["next"] = _after_refusal(verb, report["next"], _corrected(verb, own, decision.get("corrected") or {}))
    found = {**facts, **decision, **(facts.get("done") or {})}
    return report, {name: found.get(name, default) for name, default in _STATS[verb].items()}
