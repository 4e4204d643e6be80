# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook restore: brings streams back from a repository, and replaces or repeats only what was confirmed."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Detail, Note, details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import and_more, count, listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import is_queue

from .report import Draft, Json
from .shared import drafts, restoring, saved_state, strays
from .shared.facts import Source
from .shared.modules import Ask, ran
from .shared.repository import account_names, listed_name, sets_for_names
from .shared.restoring import RestoreDecision, RestoreFacts, RestoreVariables, Row, SourceBackup
from .shared.results import Backups
from .shared.runbook import Runbook


class Variables(RestoreVariables, total=False):
    into: str
    path: str
    replace_confirm: list[str]
    safety_backup: bool
    safety_path: str
    critical_warnings: list[str]
    accept_warnings: list[str]


class Facts(RestoreFacts, total=False):
    account: str
    into: str
    path: str
    stream_name: str
    replace_confirm: list[str]
    called: Backups
    saved_in: str
    #: Warnings about changes since the backup.
    reverted: list[Detail]


def look(ask: Ask, own: Variables, facts: Facts) -> RestoreDecision:
    """Gather the facts: first whose streams go where, then the sets, then what a restore would do."""
    names = account_names(ask, own, "restore_accounts")
    restoring.add_request(ask, own, facts)
    facts.update({"accounts": names, "account": own["account"], "into": own["into"], "path": own["path"]})
    facts.update({"stream_name": own["stream_name"], "replace_confirm": own["replace_confirm"]})
    asked = [own["account"], own["into"], *(str(one).rpartition(" > ")[0] for one in own["replace_confirm"])]
    facts["called"] = sets_for_names(ask, own, asked, names)
    options: Json = {name: own[name] for name in ("safety_backup", "critical_warnings", "accept_warnings")}
    if own["safety_path"]:
        # An empty value would hide the environment variable of the module.
        options["safety_path"] = own["safety_path"]
    facts["saved_in"] = strays.place(own)
    decision = restoring.preview(ask, own, facts, decide, {**options, **own["options"]})
    state, unusable = saved_state.read_if_usable(ask, own) if decision["plan"] else ({}, "")
    facts["reverted"] = saved_state.reverted(facts, state) if state else []
    if unusable:
        text = f"Cannot check for configuration changes since the backup. {unusable}"
        facts["reverted"] = details([Note("not_compared", text, cause="saved_state")])
    return decision


def decide(facts: Facts) -> RestoreDecision:
    """The next decision, from what is known so far. Raises InputError.

    First the `sources`, by `accounts`, `account`, `into`, `stored` and the like; with `infos`, of each set; with
    `previews`, the plan and whether it is confirmed.
    """
    if "infos" not in facts:
        return {"sources": _sources(facts), "plan": [], "confirmed": False}
    backups = restoring.backups_of(facts, variable="restore_streams")
    sources = restoring.chosen_sources(facts, backups)
    evidence = [
        f"{one['account']} > {one['stream']}: {count(one['messages'], 'message')}, recovery point "
        f"{one.get('current_at') or one.get('finished_at')}, verification: {one.get('verified') or 'none'}."
        for one in backups[:20]
    ]
    decision: RestoreDecision = {
        "sources": sources,
        "evidence": evidence,
        "backups": len(backups),
        "plan": [],
        "confirmed": False,
    }
    if "previews" not in facts:
        return decision
    return {**decision, **_judge(facts, backups)}


def _sources(facts: Facts) -> list[Source]:
    accounts = list(facts["accounts"])
    chosen, into = (_listed(facts, str(facts.get(one) or "")) for one in ("account", "into"))
    directories = {one["path"].split("/")[-2] for one in ran(facts.get("called")).get("sets") or ()}
    if facts.get("account") in directories and chosen not in directories:
        chosen, into = facts["account"], into or chosen  # The directory is not named after its account.
    name = facts.get("stream_name") or ""
    restoring.check_options(facts.get("options") or {}, "restore_options")
    if facts.get("set") and facts.get("before"):
        raise InputError(
            "restore_set and restore_before are mutually exclusive. Specify a backup set or a point in time."
        )
    if into:
        one_of(into, accounts, "restore_into")
        if not chosen:
            raise InputError("restore_into requires restore_account. Set it to the account that was backed up.")
    elif chosen:
        one_of(chosen, accounts, "restore_account")
    if "stored" in facts:
        variable = "restore_account" if chosen else "an account in restore_accounts"
        for account in [chosen] if chosen else accounts:
            restoring.check_stored(account, facts["stored"], str(facts["repository"]), variable)
    streams = facts.get("streams") or []
    if name and (not chosen or len(streams) != 1 or "*" in streams[0]):
        raise InputError(
            "restore_stream_name requires restore_account and exactly one stream in restore_streams, without wildcards."
        )
    return [{"account": one, "into": into or one, "stream_name": name} for one in ([chosen] if chosen else accounts)]


def _listed(facts: Facts, account: str) -> str:
    return listed_name(list(facts["accounts"]), ran(facts.get("called")).get("sets") or (), account)


def _confirmed(facts: Facts, known: t.Sequence[str]) -> list[str]:
    """The streams that may be replaced, each by the name that the list has for its account."""
    found = []
    for given in facts.get("replace_confirm") or ():
        account, arrow, stream = str(given).rpartition(" > ")
        found.append(one_of(f"{_listed(facts, account)}{arrow}{stream}", known, "restore_replace_confirm"))
    return found


def _judge(facts: Facts, backups: t.Sequence[SourceBackup]) -> RestoreDecision:
    previews = facts["previews"]
    failures = restoring.failures_of(previews)
    plan = restoring.plan_of(previews, backups)
    if failures:
        more = and_more(len(failures) - 1)
        raise InputError(f"Nothing was changed. {restoring.describe_failure(*failures[0])}{more}")
    # Replacing a stream that never had a message loses nothing.
    replaces = facts.get("on_conflict") != "replace_empty"
    replaced = [step["object"] for step in plan if step["step"] == "replace" and replaces]
    repeating = _repeating(facts, backups) if facts.get("on_conflict") == "merge" else []
    known = [restoring.label(run, one) for run in previews for one in restoring.streams_of(run)]
    missing = sorted({*replaced, *repeating} - set(_confirmed(facts, known)))
    return {"plan": plan, "missing": missing, "confirmed": not missing, "warnings": restoring.warnings_of(previews)}


def _repeating(facts: Facts, backups: t.Sequence[SourceBackup]) -> list[str]:
    """The queues in which a merge may bring finished jobs back.

    One that only lacks a consumer counts too: jobs that are finished between the plan and the run would return.
    """
    previews = facts["previews"]
    queues = {one["path"] for one in backups if one.get("messages") and is_queue(one.get("config") or {})}
    return [
        *(name for name, merge in restoring.merges_of(previews).items() if merge["jobs_again"]),
        *(
            restoring.label(run, one)
            for run in previews
            for one in restoring.streams_of(run)
            if one["status"] == "would_finish" and one.get("path") in queues
        ),
    ]


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision, runs = facts.get("decision", {}), facts.get("runs") or []
    check, again = bool(facts.get("check_mode")), restoring.chosen_variables(facts, "restore")
    plan = decision.get("plan") or []
    report: Draft = {"verb": "restore", "plan": plan, "evidence": decision.get("evidence") or []}
    report["warnings"] = [*(restoring.warnings_of(runs) or decision.get("warnings") or []), *facts.get("reverted", ())]
    report["results"] = restoring.results_of(runs)
    shown = runs or facts.get("previews") or []
    backups: list[SourceBackup] = []
    if shown:
        backups = restoring.backups_of(facts, variable="restore_streams")
    report["streams"] = rows = restoring.rows_of(shown, backups)
    report["lost"] = restoring.lost_before_merges(shown)
    report["details"] = {"sources": decision.get("sources") or [], "restored": restoring.restored(rows)}
    report["changed"] = any(run["result"].get("changed") for run in runs) or (check and bool(plan))
    failures = restoring.failures_of(runs)
    if facts.get("failure") or failures:
        report.update({"acted": bool(runs), "next": [commands.run("restore", again)] if runs else []})
        astray = [one for run in shown for one in run["result"].get("stray_copies") or ()]
        report["next"] = strays.steps(astray, str(facts.get("saved_in"))) or report["next"]
        report["failure"] = facts.get("failure") or restoring.describe_failures(runs)
        return restoring.close(report, facts, runs)
    if not plan:
        report.update({"outcome": "nothing_to_do", "changed": False, "sentence": _nothing_to_restore(facts, rows)})
    elif not decision.get("confirmed"):
        names = decision["missing"]
        confirm = commands.run("restore", {**again, "restore_replace_confirm": names})
        if facts.get("on_conflict") == "merge":
            what = f"Merging may redeliver acknowledged messages in {listing(names, 4)}. Review the plan."
            report.update(drafts.unconfirmed(what, confirm, "To merge, run the command under next."))
        else:
            what = f"Would delete and replace {count(len(names), 'stream')}: {listing(names, 4)}."
            report.update(drafts.unconfirmed(what, confirm))
    elif check:
        report["sentence"] = f"Would restore {count(len(plan), 'stream')}.{restoring.describe_merges(shown)}"
    else:
        messages = sum(int(row["messages"] or 0) for row in rows if row["status"] in restoring.CHANGED)
        same = len(rows) - len(plan)
        rest = f" Left {count(same, 'other stream')} unchanged." if same > 0 else ""
        report["sentence"] = f"Restored and verified {count(len(plan), 'stream')} ({count(messages, 'message')}).{rest}"
        report["sentence"] += restoring.describe_merges(runs)
    if plan:
        report["sentence"] += restoring.describe_lacking(restoring.lacking(shown)) + restoring.describe_skipped(rows)
    return restoring.close(report, facts, shown)


def _nothing_to_restore(facts: Facts, rows: t.Sequence[Row]) -> str:
    """The sentence of a run without a plan. It claims nothing about streams that the run did not compare."""
    skipped = [row for row in rows if row["status"] == "skipped"]
    lacking = restoring.lacking(facts.get("runs") or facts.get("previews") or [])
    same = len(rows) - len(skipped) - len(lacking)
    text = restoring.nothing_to_restore(same)
    if facts.get("on_conflict") == "merge":
        text = restoring.nothing_to_merge(same + len(lacking))
    text += restoring.describe_lacking(lacking) + restoring.describe_skipped(rows)
    if {"restore_account", "restore_streams", "restore_exclude"} & restoring.chosen_variables(facts, "restore").keys():
        text += " Only the selected streams were checked."
    return text


RUNBOOK = Runbook(look, conclude, take_results=restoring.take_results, stats=restoring.STATS)
