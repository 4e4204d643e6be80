# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook verify: checks the newest backups, and the earlier ones of the recovery window."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, listing, moment
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from .report import Draft, ResultEntry, Step, Warnings, module_warnings, result_entry, sentence_of
from .shared import verdict
from .shared.facts import BaseDecision, BaseFacts
from .shared.modules import ACCOUNTS, BACKUP_INFO, Ask, Call, checked, each, has_failed, ran
from .shared.repository import account_path, damaged_newer_sets, store_login, store_options
from .shared.results import Accounts, Backup, Backups, Moment
from .shared.runbook import Runbook
from .shared.variables import BaseVariables

#: Errors that say nothing about the backups.
_NOT_READ = ("wrong_key", "store_unreachable", "store_denied", "store_not_found", "store_archived")
#: The causes of `repository_damaged` that show in no single backup.
_DAMAGE = ("set_unusable", "journal_entry")


class Restorable(t.TypedDict):
    stream: str
    ranges: list[Moment]


class Checked(Backups, total=False):
    restorable: list[Restorable]


class Checks(t.TypedDict, total=False):
    """A loop over the accounts."""

    results: list[Checked]


class Seen(t.TypedDict):
    seen: Checks


class Variables(BaseVariables, total=False):
    level: str
    max_duration: float


class Facts(BaseFacts, total=False):
    level: str
    seen: Checks
    records: Accounts


def look(ask: Ask, own: Variables, facts: Facts) -> BaseDecision:
    """Gather the facts, and decide."""
    names = [one["name"] for one in own["accounts"]]
    if not names or own.get("credentials_dir"):
        sets = checked(ask(BACKUP_INFO, {"path": own["repository"], "newest_only": True, **store_options(own)}))["sets"]
        names = list(dict.fromkeys([*names, *(one["account"] for one in sets)]))
    facts["records"] = ask(ACCOUNTS, {"operation": "verify", "repository": own["repository"], **store_options(own)})
    facts.update({"accounts": names, "repository": own["repository"], "level": own["level"]})
    return decide(facts)


def decide(facts: Facts) -> BaseDecision:
    """The plan. Raises InputError without accounts."""
    if not facts["accounts"]:
        raise InputError(
            f"There are no backups in {facts['repository']}. Check the repository, or make a backup first."
        )
    plan: list[Step] = [
        {
            "step": "check",
            "object": account,
            "reason": "",
            "effect": f"{account_path(facts['repository'], account)}, level {facts['level']}",
        }
        for account in facts["accounts"]
    ]
    return {"plan": plan, "confirmed": True}


def check(ask: Ask, own: Variables, facts: Facts, _earlier: object) -> Seen:
    """Verify each account's latest backup set and recovery window."""
    full = own["level"] == "full"
    options = {**store_login(own), "as_of": own["as_of"] or None, "set": "latest", "verify": own["level"]}
    options.update(recovery_window=full, max_duration=own["max_duration"] if full and own["max_duration"] > 0 else None)
    calls = (Call(one, {**options, "path": account_path(own["repository"], one)}) for one in facts["accounts"])
    return {"seen": {"results": t.cast("list[Checked]", each(ask, BACKUP_INFO, calls))}}


def _unbroken_since(found: Checked, newest: str) -> list[str]:
    """For each stream with an intact chain in the newest set, the start of its last restorable range."""
    starts = {one["stream"]: one["ranges"][-1]["from"] for one in found.get("restorable") or ()}
    chains = (one for one in found.get("backups") or () if one.get("valid") and one.get("increments"))
    return [starts.get(one["stream"], one["since"]) for one in chains if one.get("set", newest) == newest]


def _errors(backup: Backup) -> str:
    """The first few errors of a backup. Of those about one file, the last one says what is left."""
    errors = [one for one in backup.get("problems") or () if one.get("severity") == "error"]
    by_file = {one.get("place", one["message"]): one["message"] for one in errors}
    return "; ".join(list(by_file.values())[:3]) or "the backup is invalid"


def _add_records(records: Accounts, results: list[ResultEntry], bad: list[str], unchecked: list[str]) -> None:
    if records.get("error") in _NOT_READ:
        unchecked.append(verdict.because("the account JWTs", sentence_of(records)))
    elif has_failed(records):
        bad.append(sentence_of(records))
        results.append(result_entry("check", "account JWTs", "failed", sentence_of(records)))
    elif records.get("jwts"):
        results.append(result_entry("check", "account JWTs", "done", count(records["jwts"], "account")))


def conclude(facts: Facts) -> Draft:
    """The report."""
    report: Draft = {"verb": "verify", "plan": facts.get("decision", {}).get("plan") or [], "changed": False}
    results: list[ResultEntry] = []
    evidence: list[str] = []
    bad: list[str] = []
    earlier: list[str] = []  # No new backup repairs these.
    suspects: list[str] = []
    total = left = 0
    seen = ran(facts.get("seen")).get("results") or ()
    if seen and all(found.get("error") in _NOT_READ for found in seen):
        return verdict.close({**report, "failure": sentence_of(seen[0]), "acted": False})
    warnings: Warnings = []
    for account, found in zip(facts.get("accounts") or (), seen):
        warnings += module_warnings(found, account)
        details = found.get("warning_details") or ()
        suspects += [f"{account} > {one['stream']}" for one in details if one["code"] == "backup_suspect"]
        if has_failed(found):
            bad.append(f"{account}: {sentence_of(found)}")
            results.append(result_entry("check", account, "failed", sentence_of(found), found))
            continue
        newest = [one for one in found.get("sets") or () if one.get("newest")]
        if trouble := newest[0].get("trouble") if newest else "no finished backup set exists":
            bad.append(f"{account}: {trouble}")
            results.append(result_entry("check", account, "failed", trouble, found))
            continue
        bad += damaged_newer_sets(found)
        lost = [one["msg"] for one in details if one["cause"] in _DAMAGE]
        earlier += [] if found.get("skipped_sets") else [f"{account}: {text}" for text in lost]
        missing = sorted(n for n, one in (newest[0].get("streams") or {}).items() if one.get("status") != "current")
        if not newest[0].get("complete"):
            bad.append(
                f"{account}: backup set {newest[0]['set']} is incomplete, with no current backup of "
                f"{listing(missing, 5)}"
            )
        for one in found.get("backups") or ():
            total += 1
            left += one.get("level") == "none"
            if one.get("valid"):
                continue
            name, text = f"{account} > {one.get('stream') or one['path']}", _errors(one)
            is_earlier = one.get("set", newest[0]["set"]) != newest[0]["set"]
            text = f"backup set {one['set']}: {text}" if is_earlier else text
            (earlier if is_earlier else bad).append(f"{name}: {text}")
            results.append(result_entry("check", name, "failed", text))
        results.append(result_entry("check", account, "done", f"backup set {newest[0]['set']}", found))
        finished = moment(newest[0]["finished_at"])
        evidence.append(f"{account}: backup set {newest[0]['set']} finished at {finished}.")
        if since := _unbroken_since(found, newest[0]["set"]):
            streams = count(len(since), "stream")
            evidence.append(f"{account}: {streams} can be restored to any point in time since {max(since)}.")
    unchecked = [verdict.because(count(left, "backup"), "time limit reached")] if left else []
    _add_records(ran(facts.get("records")), results, bad, unchecked)
    report.update({"results": results, "evidence": evidence})
    if left:
        warnings.append(f"Reached the time limit with {count(left, 'backup')} not verified. The next run starts there.")
    report["warnings"] = warnings
    if facts.get("failure") or bad or earlier:
        what = f"Verification found {count(len(bad + earlier), 'problem')}. {listing(bad + earlier, 3)}"
        # The run changes nothing, but it does not refuse either: the backups are wrong.
        report.update({"failure": facts.get("failure") or what, "acted": not facts.get("failure")})
        report["next"] = [commands.run("backup", {})] if bad or not earlier else []
        return verdict.close(report, unchecked=unchecked)
    accounts = count(len(facts.get("accounts") or ()), "account")
    found_text = "Found no damage."
    if suspects:
        found_text = (
            f"Backups of {listing(dict.fromkeys(suspects), 3)} may be missing messages: see the warnings. All other "
            "messages can be restored."
        )
    report["sentence"] = (
        f"Verified {count(total - left, 'backup')} in {accounts} (level {facts['level']}). {found_text}"
    )
    report["outcome"] = "done"
    return verdict.close(report, unchecked=unchecked)


RUNBOOK = Runbook(look, conclude, parts={"act": check}, runs_in_check_mode=True, stats={"accounts": []})
