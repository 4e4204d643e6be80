# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook backup: what is asked for, and what became of it."""

from __future__ import annotations

import glob
import typing as t

from ..._files.names import directory_of
from ..._shape.time_names import with_both_names
from ..._text import amounts
from .. import commands
from ..facts import cluster as look
from ..facts import copies, restoring, strays
from ..facts.account_names import listed
from ..facts.increments import full_backups, merge_needed
from ..inputs import InputError
from ..report import Json, sentence_of, texts

#: What the details take from the result of an account, unless it is empty.
_OF_SET = ("vanished", "with_increments")
_COUNTS = ("last", "hourly", "daily", "weekly", "monthly", "yearly")


def check_keep(keep: t.Mapping[str, t.Any], name: str) -> str:
    """What the retention rules keep, in words. Raises InputError for rules that do not exist, and for wrong numbers."""
    if not isinstance(keep, t.Mapping):
        raise InputError(f"{name} is {keep!r}; it must be a dictionary, such as {{daily: 7, weekly: 4}}.")
    odd = sorted(set(keep) - {*_COUNTS, "days", "within"})
    if odd:
        raise InputError(f"{name} has no field {amounts.listing(odd)}; it has {', '.join(_COUNTS)}, days and within.")
    for field in keep:
        least = 0 if field == "days" else 1
        value = str(keep[field])
        if field != "within" and (not value.replace(".", "", field == "days").isdigit() or float(value) < least):
            raise InputError(f"{name}.{field} is {keep[field]!r}; it must be a number, {least} or more.")
    words = [f"{field} {keep[field]}" for field in (*_COUNTS, "days", "within") if field in keep]
    return ", ".join(words) or "all"


def decide(facts: t.Mapping[str, t.Any]) -> Json:
    """The plan. C(facts): C(accounts) (names), C(repository), C(keep), C(emptied), C(given_up), C(called), C(places).
    Raises InputError.

    C(emptied) and C(given_up) of the result have the names as the list of accounts has them; it may be given with ids.
    """
    accounts, repository = facts["accounts"], facts["repository"]
    hosts = facts.get("shard_hosts") or ()
    if hosts and facts["shard_host"] not in hosts:
        raise InputError(f"backup_shard_hosts lacks this host, {facts['shard_host']}. It has {', '.join(hosts)}.")
    if hosts and "others" in facts:
        raise InputError("backup_shard_hosts needs a directory as backup_repository, and the place in backup_copies.")
    if hosts and not facts.get("places"):
        raise InputError(
            "backup_shard_hosts needs backup_copies: each host has only its own streams, and the place gets them all."
        )
    by_account = facts.get("keep_by_account") or {}
    kept = dict.fromkeys(accounts, check_keep(facts.get("keep") or {}, "backup_keep"))
    kept.update({one: check_keep(keep, f"backup_keep_by_account.{one}") for one, keep in by_account.items()})
    sets = look.given(facts, "called").get("sets") or ()
    emptied = [listed(accounts, sets, str(one)) for one in facts.get("emptied") or ()]
    given_up: dict[str, list[str]] = {}
    for label in map(str, facts.get("given_up") or ()):
        account, between, stream = label.rpartition(" > ")
        if not (between and account and stream.strip()):
            raise InputError(f"backup_given_up: {label!r} does not name a stream. Write it as ACCOUNT > STREAM.")
        given_up.setdefault(listed(accounts, sets, account), []).append(stream.strip())
    for name, chosen in (
        ("backup_emptied", emptied),
        ("backup_given_up", given_up),
        ("backup_keep_by_account", by_account),
    ):
        odd = sorted(set(chosen) - set(accounts))
        if odd:
            raise InputError(f"{name} names {', '.join(odd)}; the accounts are {', '.join(accounts)}.")
    plan = [
        {
            "step": "back up",
            "object": one,
            "reason": "",
            "effect": f"{repository}/{directory_of(one)}, sets kept: {kept[one]}",
        }
        for one in accounts
    ]
    for place in facts.get("places") or ():
        plan.append({"step": "copy to", "object": place, "reason": "", "effect": "the sets that it lacks"})
    for place in facts.get("others") or ():
        plan.append({"step": "back up into", "object": place, "reason": "", "effect": "what has changed"})
    rules = {one: by_account.get(one, facts.get("keep")) for one in accounts}
    keep = {one: rule for one, rule in rules.items() if rule}
    labels = [f"{account} > {stream}" for account, streams in given_up.items() for stream in streams]
    return {"plan": plan, "confirmed": True, "emptied": emptied, "given_up": given_up, "labels": labels, "keep": keep}


def _astray(facts: t.Mapping[str, t.Any]) -> list[tuple[str, Json]]:
    """The chosen streams whose leaders lack messages of another copy, each with its account as the list has it."""
    return [
        (account, one)
        for one in look.given(facts, "cluster").get("stray_copies") or ()
        for account in facts["accounts"]
        if account in (one["account"], one["account_id"])
        and one["has_more"]
        and restoring.wanted(one, facts["streams"], facts["exclude"])
    ]


def left_out(facts: t.Mapping[str, t.Any]) -> dict[str, list[str]]:
    """Globs of the streams that keep their earlier backups, by account. C(facts): also C(cluster)."""
    found: dict[str, list[str]] = {}
    for account, one in _astray(facts):
        found.setdefault(account, []).append(glob.escape(one["stream"]))
    return found


def _unseen(facts: t.Mapping[str, t.Any]) -> list[str]:
    """A warning if the login of the system account did not show the copies. That must not stop a backup."""
    seen = look.given(facts, "cluster")
    if not seen or seen.get("scope") == "cluster":
        return []
    why = sentence_of(seen) if look.failed(seen) else "backup_system is not a login of the system account."
    return [f"The copies of the streams were not compared with their leaders: {why}"]


def conclude(facts: t.Mapping[str, t.Any]) -> Json:
    """The report. C(facts): those of L(decide), C(decision), C(runs) (an account each), C(copies) (a place each),
    C(seen), C(failure).
    """
    check = bool(facts.get("check_mode"))
    report: Json = {"verb": "backup", "plan": look.given(facts, "decision").get("plan") or []}
    results: list[Json] = []
    streams: list[Json] = []
    warnings = _unseen(facts)
    evidence: list[str] = []
    bad: list[str] = []
    gone: dict[str, str] = {}
    back: list[str] = []
    changed = False
    for run in facts.get("runs") or ():
        name, done, pruned = run["account"], run["backup"], look.given(run, "pruned")
        changed |= bool(done.get("changed")) or bool(pruned.get("changed"))
        for one in done.get("vanished") or ():
            gone[f"{name} > {one['stream']}"] = f"{done['path']}/{one['set']}/{one['stream']}"
            back += [f"{name} > {one['stream']}"] if one.get("exists") else []
        failed = [one for one in done.get("streams") or () if one["status"] == "failed"]
        results.append(look.step("back up", name, "failed" if look.failed(done) else _status(done), _told(done), done))
        results += [look.step("back up", f"{name} > {one['stream']}", "failed", one["reason"]) for one in failed]
        streams += [_stream(name, one) for one in done.get("streams") or ()]
        evidence += full_backups(name, done.get("streams") or ())
        # Who has chosen increments needs no warning every night.
        (evidence if facts.get("mode") in ("auto", "incremental") else warnings).extend(merge_needed(name, done))
        warnings += [f"{name}: {text}" for text in texts(done.get("warnings"))]
        warnings += [*copies.kept_for(name, pruned), *texts(pruned.get("warnings"))]
        if look.failed(done):
            bad.append(f"{name}: {sentence_of(done)}")
        if look.failed(pruned):
            results.append(look.step("remove old sets", name, "failed", sentence_of(pruned), pruned))
            bad.append(f"{name}: old sets could not be removed: {sentence_of(pruned)}")
        elif pruned.get("removed"):
            status = "would remove" if check else "removed"
            results.append(look.step("remove old sets", name, status, ", ".join(pruned["removed"]), pruned))
    astray = _astray(facts) if facts.get("runs") else []
    results += [look.step("back up", one["name"], "failed", one["detail"]) for _account, one in astray]
    sent = facts.get("copies") or ()
    old = facts.get("old_copies") or ()
    warnings += [text for one in (*sent, *old) for text in texts(one["result"].get("warnings"))]
    for label, one in copies.inherited(sent):
        back += [label] if one["exists"] and label not in gone else []
        gone.setdefault(label, one["path"])
    results += [*copies.results_of(sent, check=check), *copies.thinned(old, check=check)]
    seen = [one for each in (facts.get("seen") or {}).get("results") or () for one in each.get("sets") or ()]
    newest = [one for one in seen if one.get("newest")]
    evidence += map(_newest, newest)
    report["details"] = {**_of_sets(newest, facts.get("runs") or ()), "copy_and_prune": copies.parts(facts)}
    if facts.get("runs"):
        accounts = [run["account"] for run in facts["runs"]]
        listed_places = [*(facts.get("places") or ()), *(facts.get("others") or ())]
        report["details"]["listed_places"] = {"accounts": accounts, "places": listed_places}
    report.update(results=results, streams=streams, warnings=warnings, evidence=evidence)
    report["changed"] = changed or any(one["result"].get("changed") for one in (*sent, *old))
    saves = strays.steps([one for _account, one in astray], str(facts.get("saved_in")))
    if astray:
        # The saved copy comes first: a restore of an earlier backup would be refused.
        gone = {label: path for label, path in gone.items() if all(label != one["name"] for _account, one in astray)}
        names = look.listing([one["name"] for _account, one in astray], 4)
        text = f"Not backed up: {names}. A server has messages that clients do not get. Earlier backups are kept."
        failure = facts.get("failure") or (_failure(bad, len(facts["runs"])) if bad else "")
        report.update(failure=f"{text} {failure}".strip(), acted=True)
        report["next"] = [*saves, *_after_loss(gone), commands.run("backup", {})]
        return report
    if facts.get("failure") or bad:
        report["failure"] = facts.get("failure") or _failure(bad, len(facts.get("runs") or ()))
        report["acted"] = bool(facts.get("runs")) and (changed or not bad)
        # What was refused is not the next step: its sentence says what to correct.
        report["next"] = [*([commands.run("backup", {})] if bad else []), *_after_loss(gone)]
        return report
    report["sentence"] = _sentence(facts.get("runs") or (), check, changed) + copies.told(sent, check=check)
    report.update(_late(report["sentence"], copies.behind(sent, old), copies.to_correct([*sent, *old])))
    if gone:
        report["next"] = [*report.get("next", ()), *_after_loss(gone)]
        missing = [one for one in gone if one not in back]
        told = f"{look.listing(missing)} {amounts.is_or_are(len(missing))} gone since an earlier backup"
        went_back = f"{look.listing(back)} lost messages that an earlier backup has"
        names = ", and ".join([*([told] if missing else []), *([went_back] if back else [])])
        report["sentence"] += f" {names}. That backup is kept."
    return report


def _of_sets(newest: t.Sequence[Json], runs: t.Sequence[Json]) -> Json:
    """The details about the newest set of each account."""
    done = {run["account"]: run["backup"] for run in runs}
    return {
        one["account"]: {
            "set": one["set"],
            "complete": one["complete"],
            **{key: value for key, value in done.get(one["account"], {}).items() if key in _OF_SET and value},
        }
        for one in newest
    }


def _after_loss(gone: t.Mapping[str, str]) -> list[str]:
    """The commands that restore streams, and the one that gives them up. C(gone): the last backup of each."""
    again = commands.run("backup", {"backup_given_up": list(gone)})
    return [*commands.replace_from(gone.values()), f"# If that was done on purpose: {again}"] if gone else []


def _late(sentence: str, behind: str, to_correct: str) -> Json:
    """What the report says of places without their copies. Nobody may learn of them only after a fire."""
    if not behind:
        return {}
    text = f"{sentence} But {behind}. {to_correct or 'The next run does what is missing.'}"
    return {"outcome": "failed", "sentence": text, "next": [commands.run("backup", {})]}


def _status(done: Json) -> str:
    return "done" if done.get("changed") else "unchanged"


def _told(done: Json) -> str:
    if look.failed(done) and not done.get("summary"):
        return sentence_of(done)
    counted = {status: f"{number} {status}" for status, number in (done.get("summary") or {}).items() if number}
    parts = sum("new_messages" in one for one in done.get("streams") or ())
    if parts and "transferred" in counted:
        counted["transferred"] += f" ({parts} as {'an increment' if parts == 1 else 'increments'})"
    counts = ", ".join(counted.values())
    place = f" in set {done['set']}" if done.get("set") else ""
    return f"{counts or 'no streams'}, {amounts.size(int(done.get('bytes') or 0))}{place}"


def _stream(account: str, one: Json) -> Json:
    keys = ("stream", "status", "messages", "new_messages", "last_seq", "consumers", "bytes", "finished_at", "verified")
    return with_both_names({"account": account, **{key: one.get(key) for key in keys}})


def _newest(one: Json) -> str:
    whole = "complete" if one["complete"] else "not complete"
    finished, checked = amounts.moment(one["finished_at"]), amounts.moment(one["checked"])
    return f"{one['account']}: the newest set {one['set']} is {whole}, finished {finished}, last checked {checked}."


def _failure(bad: t.Sequence[str], total: int) -> str:
    return f"{look.count(len(bad), 'account')} of {total} failed. {look.listing(bad, 3)}"


def _sentence(runs: t.Sequence[Json], check: bool, changed: bool) -> str:
    summaries = [run["backup"].get("summary") or {} for run in runs]
    moved = sum(one.get("transferred", 0) for one in summaries)
    total = sum(sum(one.values()) for one in summaries)
    where = f"{look.count(total, 'stream')} of {look.count(len(runs), 'account')}"
    if not changed:
        return f"Nothing has changed: {where} {amounts.is_or_are(total)} as in the newest sets."
    removed = sum(len(look.given(run, "pruned").get("removed") or ()) for run in runs)
    old = f", {look.count(removed, 'old set')} {'to go' if check else 'removed'}" if removed else ""
    if check:
        return f"{moved} of {where} would be transferred{old}."
    return f"{where} {amounts.is_or_are(total)} backed up and checked; {moved} changed{old}."
