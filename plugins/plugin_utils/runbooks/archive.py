# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook archive: follows one account, and says how far its archive is behind in the end."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_address
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from .report import Draft, Step, module_warnings, result_entry, sentence_of
from .shared.facts import BaseDecision, BaseFacts, Output
from .shared.modules import Ask, has_failed, ran
from .shared.repository import account_names, account_path, full_backups
from .shared.results import Archive
from .shared.runbook import Runbook
from .shared.variables import BaseVariables

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


class Variables(BaseVariables, total=False):
    interval: float
    duration: float


class Decision(BaseDecision, total=False):
    account: str


class Facts(BaseFacts, total=False):
    account: str
    interval: float
    duration: float
    followed: Archive
    decision: ReadOnly[Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    facts.update(
        {
            "account": own["account"],
            "repository": own["repository"],
            "interval": own["interval"],
            "duration": own["duration"],
        }
    )
    facts["accounts"] = account_names(ask, own, "archive_accounts")
    return decide(facts)


def decide(facts: Facts) -> Decision:
    """The plan. Raises InputError unless one account is meant."""
    accounts = facts["accounts"]
    if facts["account"]:
        one_of(facts["account"], accounts, "archive_account")
    elif len(accounts) > 1:
        raise InputError(
            f"A continuous backup covers one account. Set archive_account to one of {', '.join(accounts)}, and start "
            "a separate run for each account."
        )
    account = facts["account"] or accounts[0]
    span = f"for {text.duration(float(facts['duration']))}" if float(facts["duration"]) else "until stopped"
    pace = text.duration(float(facts["interval"]))
    effect = f"{account_path(facts['repository'], account)}, every {pace}, {span}"
    plan: list[Step] = [{"step": "follow", "object": account, "reason": "", "effect": effect}]
    return {"plan": plan, "confirmed": True, "account": account}


def outputs(own: Variables, decision: Decision) -> list[Output]:
    """The directory of the account. The first interval tests an object store, with the login of its entry."""
    if is_address(own["repository"]):
        return []
    return [Output(account_path(own["repository"], decision["account"]), "repository")]


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision, done = facts.get("decision", {}), ran(facts.get("followed"))
    report: Draft = {"verb": "archive", "plan": decision.get("plan") or [], "changed": bool(done.get("changed"))}
    report["warnings"] = module_warnings(done, decision.get("account", ""))
    if done:
        status = "failed" if has_failed(done) else "done" if done.get("changed") else "unchanged"
        report["results"] = [result_entry("follow", decision["account"], status, sentence_of(done), done)]
        for one in done.get("failures") or ():
            report["results"].append(result_entry("interval", str(one["at"]), "failed", str(one["msg"])))
    streams = done.get("streams") or ()
    report["streams"] = [{"account": decision["account"], **one} for one in streams]
    report["evidence"] = full_backups(decision["account"], streams) if streams else []
    if done.get("changed"):
        report["evidence"].append("Consolidate incremental backups before you restore them with the nats CLI.")
    if done.get("behind_most") is not None:
        most, usual = (text.duration(done[key]) for key in ("behind_most", "behind_p99"))
        report["evidence"].append(f"Continuous backup lag: {most} at most, {usual} at the 99th percentile.")
    if facts.get("failure") or has_failed(done):
        report["failure"] = facts.get("failure") or sentence_of(done)
        report["acted"] = bool(done.get("changed"))
        report["next"] = [commands.run("archive", {"archive_account": decision["account"]})] if done else []
        return report
    report["sentence"] = sentence_of(done)
    return report


RUNBOOK = Runbook(look, conclude, outputs=outputs, runs_in_check_mode=True, stats={"account": ""})
