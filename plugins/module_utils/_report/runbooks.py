# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What each runbook looks at, decides and reports, by the name of its role."""

from __future__ import annotations

import typing as t

from . import terms
from .acts import node_loss as node_steps
from .acts import quorum_loss as quorum_steps
from .acts import replace_disks as disk_steps
from .acts import scale_down as scale_steps
from .acts.course import Course
from .commands import PLAYBOOK, run
from .facts import last_picture
from .inputs import Corrected, InputError, one_of
from .looks import backups, cluster_state, fetching, maintenance, servers, sites
from .looks import state as states
from .looks.asking import Ask
from .report import Json, make_report, plain
from .verbs import (
    archive,
    assess,
    backup,
    cluster_loss,
    drill,
    evacuate,
    node_loss_report,
    quorum_loss_report,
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
)


def _as_it_is(facts: Json, done: Json) -> None:
    facts.update(done)


def _nothing(_ask: Ask, _own: Json, _facts: Json) -> None:
    """Most runbooks about backups need no look after they have acted."""


class _Verb(t.NamedTuple):
    """What a runbook does, in this order: C(look) and decide, take in what was C(done), look C(after) it, report."""

    look: t.Callable[[Ask, Json, Json], Json]
    report: t.Callable[[Json], Json]
    after: t.Callable[[Ask, Json, Json], None] = _nothing
    done: t.Callable[[Json, Json], None] = _as_it_is
    #: Whether its tasks also run in check mode: they predict, or only read.
    checks: bool = False


_VERBS = {
    "archive": _Verb(backups.archive, archive.conclude, checks=True),
    "assess": _Verb(cluster_state.assess, assess.conclude),
    "backup": _Verb(backups.backup, backup.conclude, backups.after_backup, backups.backed_up, checks=True),
    "cluster_loss": _Verb(backups.cluster_loss, cluster_loss.conclude, backups.after_cluster_loss, backups.restored),
    "drill": _Verb(backups.drill, drill.conclude),
    "evacuate": _Verb(servers.evacuate, evacuate.conclude, servers.after_evacuate),
    "node_loss": _Verb(servers.node_loss, node_loss_report.conclude, servers.after_node_loss, servers.acted),
    "quorum_loss": _Verb(servers.quorum_loss, quorum_loss_report.conclude, servers.after_quorum_loss),
    "replace_disks": _Verb(maintenance.replace_disks, replace_disks.conclude, maintenance.after),
    "restore": _Verb(backups.restore, restore.conclude, done=backups.restored),
    "salvage": _Verb(servers.salvage, salvage.conclude, servers.after_salvage, servers.acted),
    "scale_down": _Verb(maintenance.scale_down, scale_down.conclude, maintenance.after),
    "site_failback": _Verb(sites.site_failback, site_failback.conclude),
    "site_failover": _Verb(sites.site_failover, site_failover.conclude),
    "site_setup": _Verb(sites.site_setup, site_setup.conclude),
    "site_status": _Verb(sites.site_status, site_status.conclude),
    "site_switch": _Verb(sites.site_switch, site_switch.conclude),
    "site_sync": _Verb(sites.site_sync, site_sync.conclude),
    "state": _Verb(states.look, state.conclude, done=states.applied),
    "verify": _Verb(backups.verify, verify.conclude, checks=True),
}

#: The runbooks that take steps in L(act). The others have only tasks.
_STEPS: dict[str, t.Callable[[Course], None]] = {
    "node_loss": node_steps.act,
    "quorum_loss": quorum_steps.act,
    "replace_disks": disk_steps.act,
    "scale_down": scale_steps.act,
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


def plan(verb: str, own: Json, ask: Ask, *, check_mode: bool) -> Json:
    """The plan of a runbook: C(facts), C(decision), and C(act), whether the tasks of the role run now.

    C(own): the role's variables without its name before them. C(refusal) of the decision is the sentence that says why
    nothing is done; empty if there is none.
    """
    runbook = _VERBS[one_of(verb, _VERBS, "verb")]
    facts: Json = {}
    decision: Json
    try:
        fetching.check_repository(verb, own)
        own = {**own, "verb": verb}
        decision = {"refusal": "", **runbook.look(ask, own, facts)}
        acts = _acts(decision) and (runbook.checks or not check_mode)
        if acts and "sets" in decision:
            fetching.fetch(ask, own, facts, decision["sets"])
    except InputError as exc:
        decision, acts = refused(verb, str(exc), exc.corrected), False
    return {"facts": facts, "decision": decision, "act": acts}


def _acts(decision: Json) -> bool:
    """Whether there is something to do, and it may be done."""
    return bool(decision["plan"] and decision["confirmed"]) and decision.get("action") not in ("none", "manual")


def act(own: Json, ask: Ask, decision: Json, say: t.Callable[[str], None]) -> tuple[Json, str]:
    """Take the steps of a plan. Returns what was done, and the sentence of a failure; empty if there was none."""
    course = Course(ask, own, decision, say)
    try:
        _STEPS[own["verb"]](course)
    except InputError as exc:
        return course.done, str(exc)
    return course.done, ""


def kept(verb: str, planned: Json) -> Json:
    """Files to write beside the report: C(assess) keeps its picture for the day when a server is gone."""
    facts, decision = planned["facts"], planned["decision"]
    if verb != "assess" or decision.get("refusal") or decision.get("why_not_kept", True):
        return {}
    return last_picture.files(facts)


def refused(verb: str, sentence: str, corrected: Corrected | None = None) -> Json:
    """The decision to do nothing. C(corrected): as in L(inputs.InputError)."""
    refusal = terms.in_runbook(verb, sentence)
    return {"refusal": refusal, "corrected": dict(corrected or {}), "action": "none", "confirmed": False, "plan": []}


def finish(verb: str, own: Json, ask: Ask, known: Json) -> tuple[Json, Json]:
    """The report of a runbook after a last look, and facts for the next node of a workflow.

    C(known): C(facts), C(decision), C(done) (what the role's tasks registered, if they ran), C(failure) (the sentence
    of a task that failed), C(started_at), C(check_mode).
    """
    runbook = _VERBS[one_of(verb, _VERBS, "verb")]
    done, decision = plain(known["done"]), known["decision"]
    facts = {**known["facts"], "decision": decision, "acted": bool(done), "check_mode": known["check_mode"]}
    if done:
        course = done.pop("course", None) or {}
        runbook.done(facts, {**done, **{key: course[key] for key in Course.KEPT if key in course}})
    facts["failure"] = known["failure"] or decision.get("refusal") or ""
    if not facts["failure"]:
        try:
            runbook.after(ask, own, facts)
        except InputError as exc:
            facts["failure"] = str(exc)
    parts = terms.in_runbook(verb, runbook.report(facts))
    parts = terms.on_kubernetes(parts) if own.get("kubernetes") else parts
    report = make_report({"started_at": known["started_at"], "check_mode": known["check_mode"], **parts})
    if facts.get("copy"):
        fetching.clear(ask, facts["copy"], report)
    if facts.get("fetched_into") and facts["acted"]:
        report["evidence"].append(f"This run fetched each stream into {facts['fetched_into']}, and removed it again.")
    if report["outcome"] == "refused":
        report["next"] = _after_refusal(verb, report["next"], _corrected(verb, own, decision.get("corrected") or {}))
    found = {**facts, **decision, **(facts.get("done") or {})}
    return report, {name: found.get(name, default) for name, default in _STATS[verb].items()}
