# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook drill: restores backups for practice, into a private server."""

from __future__ import annotations

import os
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import account_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import with_both_names
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Selector

from .report import Draft, Json, Step, Warnings, in_account, module_warnings
from .shared import verdict
from .shared.facts import BaseDecision, BaseFacts, Output
from .shared.modules import BACKUP_INFO, Ask, checked, ran
from .shared.repository import damaged_newer_sets, store_options
from .shared.results import Backups, Drill, DrilledStream, DrillSummary
from .shared.runbook import Runbook
from .shared.variables import BaseVariables

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


_OBJECTIVES: dict[t.Literal["rto", "rpo"], str] = {"rto": "recovery time", "rpo": "recovery point"}
_WORST = ("different", "failed", "invalid")
_NOT_CURRENT = ("carried", "failed")
_SAID = {
    "different": "differs from its backup after the restore",
    "failed": "could not be restored",
    "invalid": "has a damaged backup",
    "identical": "identical",
}
_KEPT: t.Final = (
    "schema",
    "passed",
    "path",
    "started_at",
    "finished_at",
    "server_version",
    "cleared",
    "summary",
    "streams",
)


class Variables(BaseVariables, total=False):
    set: str
    sample: str
    page: str
    temp_path: str
    rto: float
    rpo: float


class Decision(BaseDecision, total=False):
    backups: int
    #: The chosen streams that have no current backup in their set, so that no drill shows their present state.
    lacking: list[str]
    #: A phrase for each damaged set that the drill would have taken.
    skipped: list[str]


class Facts(BaseFacts, total=False):
    streams: list[str]
    exclude: list[str]
    sample: str
    page: str
    one_set: str
    temp_path: str
    rto: float
    rpo: float
    info: Backups
    done: Drill
    decision: ReadOnly[Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    facts.update(
        {
            "repository": own["repository"],
            "streams": own["streams"],
            "exclude": own["exclude"],
            "sample": own["sample"],
            "rto": own["rto"],
            "rpo": own["rpo"],
            "page": own["page"],
            "temp_path": own["temp_path"],
        }
    )
    if store_options(own):
        facts["temp_path"] = facts["fetched_into"] = own["temp_path"] or own["fetch_path"]
    facts["one_set"] = f"{own['set']}{own['before']}"
    chosen: Json = {"set": own["set"] or None, "before": own["before"] or None}
    chosen["newest_only"] = True
    if store_options(own) and not facts["one_set"]:
        chosen["set"] = "latest"
    info = checked(ask(BACKUP_INFO, {"path": own["repository"], **chosen, **store_options(own)}))
    return decide({**facts, "info": info})


def decide(facts: Facts) -> Decision:
    """The plan. Raises InputError if no backup matches."""
    for name, limit in (("rto", facts.get("rto")), ("rpo", facts.get("rpo"))):
        if float(limit or 0) < 0:
            raise InputError(f"drill_{name} is {limit}; it must be a positive number of seconds, or 0 for no limit.")
    backups = facts["info"]["backups"]
    newest = {one["path"] for one in facts["info"].get("sets") or () if one["newest"]}
    if newest and not facts.get("one_set"):
        backups = [one for one in backups if one["path"].rpartition("/")[0] in newest]
    names = [one["path"].rpartition("/")[2] for one in backups]
    selector = Selector(names, facts["streams"], facts["exclude"])
    chosen = [name for name in names if name in selector]
    if not backups:
        raise InputError(
            f"There are no backups in {facts['repository']}. Check the repository, or make a backup first."
        )
    if not chosen:
        raise InputError(
            f"No backup in {facts['repository']} matches {text.listing(facts['streams'])}. Available streams: "
            f"{text.listing(sorted(selector.names))}."
        )
    count = text.count(len(chosen), "backup")
    effect = f"a sample ({facts['sample']}) of {count}" if facts.get("sample") else count
    step: Step = {
        "step": "drill",
        "object": facts["repository"],
        "reason": "",
        "effect": f"restores {effect} into a temporary nats-server",
    }
    used = {one["path"].rpartition("/")[0] for one in backups}
    lacking = [
        f"{one['account']} > {name}"
        for one in facts["info"].get("sets") or ()
        for name, member in (one.get("streams") or {}).items()
        if one["path"] in used and member["status"] in _NOT_CURRENT and name in selector
    ]
    skipped = damaged_newer_sets(facts["info"])
    return {"plan": [step], "confirmed": True, "backups": len(chosen), "lacking": lacking, "skipped": skipped}


def label(one: DrilledStream, repository: str) -> str:
    """A backup as people name it: account and stream."""
    inside = os.path.relpath(one["path"], repository).split(os.sep)
    account = account_of(inside[0]) if len(inside) > 1 else one.get("account") or ""
    if account == one.get("set"):
        account = account_of(os.path.basename(repository))
    return f"{account} > {one['stream']}" if account else str(one["stream"])


def outputs(own: Variables, _decision: Decision) -> list[Output]:
    """The directories of the private server and of the page, if the user has chosen them."""
    chosen = {"temp_path": own["temp_path"], "page": own["page"] and (os.path.dirname(own["page"]) or ".")}
    return [Output(directory, name) for name, directory in chosen.items() if directory]


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision, done = facts.get("decision", {}), ran(facts.get("done"))
    report: Draft = {"verb": "drill", "plan": decision.get("plan") or [], "changed": False}
    if facts.get("failure"):
        return {**report, "failure": facts["failure"], "acted": bool(done)}
    broken = [verdict.named("backup_failed", lacking)] if (lacking := decision.get("lacking")) else []
    if not done:
        count = text.count(int(decision.get("backups") or 0), "backup")
        report.update(
            {"outcome": "planned", "sentence": f"Would run a restore drill on {count}. No server was started."}
        )
        return verdict.close(report, broken=[*broken, *decision.get("skipped", ())])
    repository = str(done["path"])
    rows = sorted(done["streams"], key=lambda one: _WORST.index(one["status"]) if one["status"] in _WORST else 9)
    report["results"] = [
        {
            "step": "drill",
            "object": label(one, repository),
            "status": one["status"],
            "detail": _detail(one),
            "seconds": one["restore_seconds"],
        }
        for one in rows
    ]
    report["streams"] = [
        {
            "account": label(one, repository).rpartition(" > ")[0],
            **{key: one[key] for key in ("stream", "status", "messages", "restore_seconds", "age", "set")},
        }
        for one in rows
    ]
    summary = done["summary"]
    messages, later = text.count(summary["messages"], "message"), _replication(summary)
    report["evidence"] = [
        f"Read back {messages} from a temporary nats-server {done['server_version']} on the loopback interface.",
        f"Recovery time {text.duration(summary['rto'])} on this machine{later}, recovery point {_age(summary['rpo'])}.",
        *([f"Repository report: {facts['page']}"] if facts.get("page") else []),
    ]
    report["warnings"] = [*module_warnings(done), *(warning for one in rows for warning in _warnings(one, repository))]
    report["details"] = {"drill": with_both_names({key: done[key] for key in _KEPT})}
    others = decision["backups"] - len({one["path"] for one in rows}) if facts.get("sample") else 0
    unchecked = [f"{text.count(others, 'backup')} outside the sample"] if others > 0 else []
    missed = [*(f"The restore drill failed: {one}." for one in damaged_newer_sets(done)), *_missed(facts, summary)]
    bad = [one for one in rows if not one["identical"]]
    if bad or missed:
        first = [f"{label(one, repository)} {_SAID[one['status']]}: {_detail(one).rstrip('.')}." for one in bad[:3]]
        counted = f"{text.count_of(len(bad), len(rows), 'backup')} failed the restore drill. " if bad else ""
        failure = counted + " ".join([*first, *missed]) + text.and_more(len(bad) - 3)
        report.update({"failure": failure, "acted": True, "next": _next(bad, repository)})
        return verdict.close(report, broken=broken, unchecked=unchecked)
    report["outcome"] = "done"
    report["sentence"] = (
        f"{text.count(len(rows), 'backup')} passed the restore drill: {messages}, recovery time "
        f"{text.duration(summary['rto'])}{later}, recovery point {_age(summary['rpo'])}."
    )
    # An estimate does not fail the drill.
    if 0 < (limit := float(facts.get("rto") or 0)) < summary["rto"] + summary.get("replication_seconds", 0):
        report["sentence"] += f" With replication, the recovery would exceed drill_rto ({_age(limit)})."
    return verdict.close(report, broken=broken, unchecked=unchecked)


def _replication(summary: DrillSummary) -> str:
    """What a cluster adds to the recovery time. The drill's server has one replica of each stream."""
    seconds = summary.get("replication_seconds", 0)
    return f" plus an estimated {text.duration(max(seconds, 0.1))} for replication" if seconds else ""


def _warnings(one: DrilledStream, repository: str) -> Warnings:
    """The warnings of the restore of one backup."""
    account = label(one, repository).rpartition(" > ")[0]
    return [in_account({**data, "msg": note}, account) for data, note in zip(one["warning_details"], one["notes"])]


def _detail(one: DrilledStream) -> str:
    if one["status"] == "different":
        return f"{one['differences'][0]}{text.and_more(one['difference_count'] - 1)}"
    if one["status"] == "failed":
        return str(one.get("reason") or "")
    if one["status"] == "invalid":
        return "; ".join(f"{each['id']} ({each['place']}): {each['message']}" for each in one["problems"][:2])
    held = text.contents(one["messages"], one["consumers"])
    if one.get("moment"):
        return f"{held}, as of {one['moment']}"
    return f"{held}, backup age {_age(one['age'])}"


def _missed(facts: Facts, summary: DrillSummary) -> list[str]:
    found = []
    for name, what in _OBJECTIVES.items():
        limit = float(facts.get(name) or 0)
        if limit and (summary[name] or 0) > limit:
            found.append(f"The {what} of {_age(summary[name])} exceeds drill_{name} ({_age(limit)}).")
    return found


def _age(seconds: float | None) -> str:
    return "unknown" if seconds is None else text.duration(round(seconds))


def _next(bad: t.Sequence[DrilledStream], repository: str) -> list[str]:
    damaged = [label(one, repository) for one in bad if one["status"] != "different"]
    again = commands.run("backup", {})
    return [f"{again}   # take a new backup of {text.listing(damaged, 3)}"] if damaged else [again]


RUNBOOK = Runbook(look, conclude, outputs=outputs, stats={"passed": False, "summary": {}})
