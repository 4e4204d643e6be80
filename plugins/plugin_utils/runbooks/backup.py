# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook backup: backs up each account, copies the sets to other places, and removes old ones."""

from __future__ import annotations

import glob
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import values
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Detail, details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import account_directory_name, is_address
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import (
    count,
    is_or_are,
    listing,
    moment,
    size,
    window_change,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import with_both_names
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Selector

from .backup_parts import CopyPlace, Decision, Keep, Planned, Registered, Variables, back_up, copy, prune
from .report import (
    Draft,
    Json,
    ResultEntry,
    Step,
    Warnings,
    module_warnings,
    result_entry,
    sentence_of,
)
from .shared import comparison, coverage, open_losses, strays, verdict
from .shared.accounts import add_logins, of_cluster
from .shared.modules import BACKUP_INFO, CLUSTER_INFO, Ask, has_failed, ran
from .shared.repository import account_names, account_path, full_backups, listed_name, sets_for_names, unreadable
from .shared.results import (
    AccountBackup,
    Accounts,
    BackedUpStream,
    Backups,
    BackupSet,
    Copy,
    Picture,
    Prune,
    Result,
    StrayCopy,
    Vanished,
)
from .shared.runbook import Runbook

#: What the details take from the result of an account, unless it is empty.
_OF_SET = ("vanished", "with_increments", "consistent")
_OF_CLUSTER = ("scope", "stray_copies", "differing_replicas", "unloadable_streams", "failed", "error", "msg")
_RULES = ("last", "hourly", "daily", "weekly", "monthly", "yearly", "days", "within", "recovery_window")
# The next run may well succeed after these errors.
_PASSING = (None, "store_unreachable", "store_failed", "locked", "lock_lost", "interrupted")


class AccountRun(t.TypedDict, total=False):
    account: str
    backup: AccountBackup
    pruned: Prune | None


class CopyRun(t.TypedDict, total=False):
    place: str
    result: Copy


class PruneRun(t.TypedDict, total=False):
    place: str
    dest: str
    account: str
    result: Prune


class Listings(t.TypedDict, total=False):
    results: list[Backups]


class Part(t.TypedDict, total=False):
    part: str
    place: str
    success: bool
    seconds: float


class Facts(Planned, total=False):
    mode: str
    consistent: bool
    keep: Keep
    keep_by_account: dict[str, Keep]
    emptied: list[str]
    given_up: list[str]
    shard_hosts: list[str]
    #: By account.
    streams: dict[str, list[str]]
    exclude: list[str]
    shard_host: str
    saved_in: str
    called: Backups
    cluster: Picture
    #: What this run did, and the newest sets after it.
    runs: list[AccountRun]
    copies: list[CopyRun]
    old_copies: list[PruneRun]
    seen: Listings
    recorded: list[Accounts]
    old_records: list[Accounts]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    names = account_names(ask, own, "backup_accounts")
    facts.update({"accounts": names, "run": own["run"]})
    own = _read_variables(own, facts)
    asked = [*own["emptied"], *(str(one).rpartition(" > ")[0] for one in own["given_up"])]
    facts["called"] = sets_for_names(ask, own, asked, names)
    facts["streams"] = streams = _streams_by_account(own["streams"], names)
    decision: Decision = {**decide(facts), "record_in": [], "with_streams": {}, "streams": streams}
    facts["accounts"] = names = list(streams)
    rules = {**{str(one["dest"]): one.get("keep") for one in own["copies"]}, facts["repository"]: facts["keep"]}
    decision["keep_records"] = {place: keep for place, keep in rules.items() if keep}
    if own["system"]:
        # An account hears only the leader of a stream. The system account hears each copy.
        seen = ask(CLUSTER_INFO, {"streams": "summary", "sample_interval": comparison.BRIEF}, own["system"])
        kept = {key: value for key, value in seen.items() if key in _OF_CLUSTER}
        facts["cluster"] = t.cast("Picture", kept)
        if seen.get("stray_copies") or seen.get("differing_replicas") or seen.get("unloadable_streams"):
            add_logins(ask, own, seen)
            facts["cluster"]["logins"] = seen.get("logins") or []
        facts.update({"exclude": own["exclude"], "saved_in": strays.place(own)})
        if seen.get("scope") == "cluster":
            decision["record_in"] = [facts["repository"], *facts.get("others", ())]
            decision["with_streams"] = coverage.with_streams(seen)
    left_out = _excluded(facts)
    into = [[place, name] for place in (facts["repository"], *facts.get("others", ())) for name in names]
    # The last backup can already be from the incomplete leader.
    decision["unpruned"] = sorted(left_out)
    return {**decision, "into": into, "exclude": {name: [*own["exclude"], *left_out.get(name, ())] for name in names}}


def _streams_by_account(entries: t.Sequence[str], accounts: t.Sequence[str]) -> dict[str, list[str]]:
    """The entries of backup_streams for each account that any applies to. Raises InputError."""
    parts = [[part.strip() for part in str(one).rpartition(">")] for one in entries]
    for account, arrow, _stream in parts:
        if arrow:
            one_of(account, accounts, "an account in backup_streams")
    found = {name: [stream for account, arrow, stream in parts if not arrow or account == name] for name in accounts}
    return {name: own for name, own in found.items() if own or not entries}


def check_variables(own: Variables) -> None:
    """Raise InputError for retention rules and shards that every run would refuse. It needs no server."""
    facts: Facts = {"accounts": [str(one["name"]) for one in own["accounts"]] or list(own["keep_by_account"] or ())}
    # These two may name an account by an id that only the repository knows.
    _read_variables({**own, "emptied": [], "given_up": []}, facts)
    decide(facts)


def _read_variables(own: Variables, facts: Facts) -> Variables:
    """Add the variables to the facts. Returns them with the login of the repository."""
    facts.update({"mode": own["mode"], "repository": own["repository"]})
    facts.update({"keep": own["keep"], "keep_by_account": own["keep_by_account"]})
    facts.update({"emptied": own["emptied"], "given_up": own["given_up"], "consistent": own["consistent"]})
    facts.update({"shard_hosts": own["shard_hosts"], "shard_host": own["shard_host"]})
    # The entries also have the logins.
    facts["places"] = [str(one["dest"]) for one in own["copies"]]
    for one in own["copies"]:
        check_keep(one.get("keep") or {}, f"keep of {one['dest']} in backup_copies")
    facts["thinned"] = [str(one["dest"]) for one in own["copies"] if one.get("keep")]
    return _without_directory(own, facts) if is_address(own["repository"]) else own


def _without_directory(own: Variables, facts: Facts) -> Variables:
    """Each place gets a backup of its own. Returns the variables with what the repository's entry says of it."""
    repository = str(own["repository"]).rstrip("/")
    entries = [one for one in own["copies"] if str(one["dest"]).rstrip("/") == repository]
    entry: CopyPlace = entries[0] if entries else {}
    others = [place for place in facts["places"] if place != entry.get("dest")]
    facts.update(
        {
            "repository": entry.get("dest", repository),
            "places": [],
            "others": others,
            "keep": entry.get("keep") or own["keep"],
        }
    )
    facts["thinned"] = [place for place in facts["thinned"] if place in others]
    return {**own, "repository": repository, "store": entry.get("store") or own["store"]}


def check_keep(keep: object, name: str) -> str:
    """What the retention rules keep, in words. Raises InputError for rules that do not exist, and for wrong numbers."""
    if not isinstance(keep, t.Mapping):
        raise InputError(f"{name} is {keep!r}; it must be a dictionary, such as {{daily: 7, weekly: 4}}.")
    odd = sorted(set(keep) - set(_RULES))
    if odd:
        raise InputError(f"{name} does not support {listing(odd)}. Valid fields: {', '.join(_RULES)}.")
    for field in keep:
        least = 0 if field == "days" else 1
        value = str(keep[field])
        if field in ("within", "recovery_window"):
            values.period(value, f"{name}.{field}")
        elif field == "days" and value[:1].isdigit() and value[-1].isalpha():
            values.duration(value, f"{name}.days")
        elif not value.replace(".", "", field == "days").isdigit() or float(value) < least:
            raise InputError(f"{name}.{field} is {keep[field]!r}; it must be a number, {least} or more.")
    words = [f"{field} {keep[field]}" for field in _RULES if field in keep]
    return ", ".join(words) or "keep all"


def decide(facts: Facts) -> Decision:
    """The plan. Raises InputError.

    `emptied` and `given_up` of the result have the names as the list of accounts has them; it may be given with ids.
    """
    accounts, repository = facts["accounts"], facts["repository"]
    hosts = facts.get("shard_hosts") or ()
    if hosts and facts["shard_host"] not in hosts:
        raise InputError(
            f"This host, {facts['shard_host']}, is not in backup_shard_hosts ({', '.join(hosts)}). Add it, or use a "
            "listed host."
        )
    if len(set(hosts)) > 1 and facts.get("consistent"):
        raise InputError(
            "backup_consistent requires one run for all streams, but backup_shard_hosts splits them between hosts. "
            "Unset one of the two variables."
        )
    if hosts and "others" in facts:
        raise InputError(
            "backup_shard_hosts requires a directory as backup_repository. List the object store in backup_copies."
        )
    if hosts and not facts.get("places"):
        raise InputError(
            "backup_shard_hosts requires backup_copies. Each host backs up only its own streams, and the destination "
            "combines them."
        )
    by_account = facts.get("keep_by_account") or {}
    kept = dict.fromkeys(accounts, check_keep(facts.get("keep") or {}, "backup_keep"))
    kept.update({one: check_keep(keep, f"backup_keep_by_account.{one}") for one, keep in by_account.items()})
    sets = ran(facts.get("called")).get("sets") or ()
    emptied = [listed_name(accounts, sets, str(one)) for one in facts.get("emptied") or ()]
    given_up: dict[str, list[str]] = {}
    for label in map(str, facts.get("given_up") or ()):
        account, between, stream = label.rpartition(" > ")
        if not (between and account and stream.strip()):
            raise InputError(f"backup_given_up: {label!r} does not identify a stream. Use the format ACCOUNT > STREAM.")
        given_up.setdefault(listed_name(accounts, sets, account), []).append(stream.strip())
    for name, chosen in (
        ("backup_emptied", emptied),
        ("backup_given_up", given_up),
        ("backup_keep_by_account", by_account),
    ):
        odd = sorted(set(chosen) - set(accounts))
        if odd:
            raise InputError(
                f"Unknown account in {name}: {', '.join(odd)}. Configured accounts: {', '.join(accounts)}."
            )
    plan: list[Step] = [
        {
            "step": "back up",
            "object": one,
            "reason": "",
            "effect": f"{account_path(repository, one)}, retention: {kept[one]}",
        }
        for one in facts.get("streams", accounts)
    ]
    for place in facts.get("places") or ():
        plan.append({"step": "copy to", "object": place, "reason": "", "effect": "copies missing backup sets"})
    for place in facts.get("others") or ():
        plan.append({"step": "back up into", "object": place, "reason": "", "effect": "backs up changed streams"})
    rules = {one: by_account.get(one, facts.get("keep")) for one in accounts}
    keep = {one: rule for one, rule in rules.items() if rule}
    labels = [f"{account} > {stream}" for account, streams in given_up.items() for stream in streams]
    return {"plan": plan, "confirmed": True, "emptied": emptied, "given_up": given_up, "labels": labels, "keep": keep}


def _selected(
    facts: Facts, result: t.Literal["stray_copies", "differing_replicas", "unloadable_streams"]
) -> list[tuple[str, StrayCopy]]:
    """The entries about the chosen streams, each with its account as the list has it."""
    logins = of_cluster(ran(facts.get("cluster"))).logins
    return [
        (account, one)
        for one in ran(facts.get("cluster")).get(result) or ()
        for account in facts["accounts"]
        if (logins.get(account) or account) in (one["account"], one["account_id"])
        and one["stream"] in Selector([one["stream"]], facts["streams"].get(account, ()), facts["exclude"])
    ]


def _stray_streams(facts: Facts) -> list[tuple[str, StrayCopy]]:
    """The chosen streams whose leaders lack messages of another replica."""
    found = (*_selected(facts, "stray_copies"), *_selected(facts, "differing_replicas"))
    return [(account, one) for account, one in found if one["has_more"]]


def _excluded(facts: Facts) -> dict[str, list[str]]:
    """Globs of the streams that keep their earlier backups, by account."""
    found: dict[str, list[str]] = {}
    for account, one in _stray_streams(facts):
        found.setdefault(account, []).append(glob.escape(one["stream"]))
    return found


def needless_parts(facts: Facts, decision: Decision) -> list[str]:
    """The parts with hooks of their own that this run does not need."""
    wanted = {"copy": facts.get("places"), "prune": decision.get("keep") or facts.get("thinned")}
    return [part for part, reason in wanted.items() if not reason]


def take_results(facts: Facts, done: Registered) -> None:
    """Add `runs`: the backup of each account, and the removal of its old sets; `copies`, one for each place; and
    `old_copies`, one for each account at a place with rules.
    """
    facts.update({"recorded": done.get("recorded", []), "old_records": done.get("old_records", [])})
    facts["copies"] = [{"place": one["place"], "result": one} for one in done.get("copied", ())]
    backed = done.get("backed", ())
    for place in facts.get("others", ()):
        facts["copies"].append({"place": place, "result": _as_copy([one for one in backed if one["place"] == place])})
    facts["old_copies"] = [
        {"place": f"{one['place']}/{one['item']}", "dest": one["place"], "account": one["item"], "result": one}
        for one in done.get("thinned", ())
    ]
    pruned = {one["item"]: one for one in done.get("pruned", ())}
    facts["runs"] = [
        {"account": one["item"], "backup": one, "pruned": pruned.get(one["item"])}
        for one in backed
        if one["place"] not in facts.get("others", ())
    ]


def _as_copy(results: t.Sequence[AccountBackup]) -> Copy:
    """The backups of all accounts straight into a further place, in the form of a copy there."""
    failure = next((one for one in results if has_failed(one)), None)
    return {
        "changed": any(one.get("changed") for one in results),
        "copied": [{"bytes": one.get("bytes") or 0} for one in results if one.get("changed")],
        "duration": sum(float(one.get("duration") or 0) for one in results),
        "warning_details": [
            {
                **warning,
                "account": one["item"],
                "msg": f"{one.get('path')}: {warning['msg']}",
            }
            for one in results
            for warning in one.get("warning_details") or ()
        ],
        **({"failed": True, "msg": sentence_of(failure)} if failure else {}),
    }


def look_again(ask: Ask, own: Variables, facts: Facts) -> None:
    """Add the newest set of each account. If its backup did not name one, look at the repository."""
    if facts["acted"] and not facts["check_mode"]:
        named = {run["account"]: run["backup"].get("newest_set") for run in facts["runs"]}
        sets: list[BackupSet] = [{**one, "account": account, "newest": True} for account, one in named.items() if one]
        others = [account for account in facts["accounts"] if not named.get(account) and "others" not in facts]
        facts["seen"] = {"results": [{"sets": sets}, *([_newest_sets(ask, own, others)] if others else [])]}


def _newest_sets(ask: Ask, own: Variables, accounts: t.Sequence[str]) -> Backups:
    """The newest sets of these accounts, with one call: a module takes longer to start than to look at them."""
    names = [account_directory_name(name) for name in accounts]
    path = f"{own['repository']}/{names[0]}" if len(names) == 1 else own["repository"]
    found = ask(BACKUP_INFO, {"path": path, "set": "latest", "newest_only": True})
    sets = [one for one in found.get("sets") or () if one["path"].split("/")[-2] in names]
    return {**found, "sets": sets}


def _not_compared(facts: Facts) -> str:
    """Why the login of the system account did not show the copies; empty if it did. That must not stop a backup."""
    seen = ran(facts.get("cluster"))
    if not seen or seen.get("scope") == "cluster":
        return ""
    return sentence_of(seen) if has_failed(seen) else "backup_system does not contain system account credentials."


def conclude(facts: Facts) -> Draft:
    """The report."""
    report = _draft(facts)
    coverage.add_to_report(report, facts.get("recorded", ()), facts.get("old_records", ()))
    unchecked = []
    if why := _not_compared(facts):
        report["warnings"].insert(0, f"Cannot compare the replicas with their stream leaders: {why}")
        unchecked.append(verdict.because("whether the replicas match their leaders", why))
        unchecked.append("whether every account is backed up")
    reasons = filter(None, map(unreadable, (facts.get("seen") or {}).get("results") or ()))
    unchecked += [verdict.because("the newest backup sets", one) for one in reasons]
    behind = _places_behind(facts.get("copies") or (), facts.get("old_copies") or ()) if report.get("failure") else ""
    followers = [one["name"] for _account, one in _selected(facts, "differing_replicas") if not one["has_more"]]
    replicas = verdict.named("stream_copies_differ", followers) if followers else ""
    if followers:
        report["next"] = [*report.get("next", ()), commands.run("assess", {})]
    return verdict.close(report, broken=[behind, replicas], unchecked=unchecked)


def _draft(facts: Facts) -> Draft:
    check = bool(facts.get("check_mode"))
    report: Draft = {"verb": "backup", "plan": facts.get("decision", {}).get("plan") or []}
    results: list[ResultEntry] = []
    streams: list[Json] = []
    warnings: Warnings = []
    evidence: list[str] = []
    bad: list[str] = []
    gone: dict[str, list[str]] = {}
    # Those of them that exist, each with the value of on_conflict for its restore.
    back: dict[str, str] = {}
    changed = False
    for run in facts.get("runs") or ():
        name, done, pruned = run["account"], run["backup"], ran(run.get("pruned"))
        changed |= bool(done.get("changed")) or bool(pruned.get("changed"))
        for one in (one for one in done.get("vanished") or () if one.get("cause") != "restored"):
            gone[f"{name} > {one['stream']}"] = _protected(done["path"], one)
            if one.get("exists"):
                back[f"{name} > {one['stream']}"] = one.get("on_conflict", "replace")
        failed = [one for one in done.get("streams") or () if one["status"] == "failed"]
        results.append(
            result_entry("back up", name, "failed" if has_failed(done) else _status(done), _backup_detail(done), done)
        )
        results += [result_entry("back up", f"{name} > {one['stream']}", "failed", one["reason"]) for one in failed]
        streams += [_stream(name, one) for one in done.get("streams") or ()]
        evidence += full_backups(name, done.get("streams") or ())
        # Who has chosen increments needs no warning every night.
        (evidence if facts.get("mode") in ("auto", "incremental") else warnings).extend(merge_needed(name, done))
        warnings += module_warnings(done, name)
        warnings += [*_kept_for(name, pruned), *module_warnings(pruned, name)]
        if has_failed(done):
            bad.append(f"{name}: {sentence_of(done)}")
        if has_failed(pruned):
            results.append(result_entry("remove old sets", name, "failed", sentence_of(pruned), pruned))
            bad.append(f"{name}: cannot prune old backup sets: {sentence_of(pruned)}")
        elif pruned.get("removed"):
            status = "would remove" if check else "removed"
            results.append(result_entry("remove old sets", name, status, _removed(pruned), pruned))
    astray = _stray_streams(facts) if facts.get("runs") else []
    unloaded = _selected(facts, "unloadable_streams") if facts.get("runs") else []
    results += [result_entry("back up", one["name"], "failed", one["detail"]) for _account, one in (*astray, *unloaded)]
    differing = [one for _account, one in _selected(facts, "differing_replicas")] if facts.get("runs") else []
    warnings += [f"{one['name']}: {one['detail']}" for one in differing if not one["has_more"]]
    sent = facts.get("copies") or ()
    old = facts.get("old_copies") or ()
    at_places: list[CopyRun | PruneRun] = [*sent, *old]
    warnings += [warning for one in sent for warning in module_warnings(one["result"])]
    warnings += [warning for one in old for warning in module_warnings(one["result"], one["account"])]
    for label, paths, how in _inherited(sent):
        back.update({label: how} if how and label not in gone else {})
        gone.setdefault(label, paths)
    results += [*_copy_results(sent, check=check), *_old_copy_results(old, check=check)]
    seen = [one for each in (facts.get("seen") or {}).get("results") or () for one in each.get("sets") or ()]
    newest = [one for one in seen if one.get("newest")]
    evidence += [*map(_newest, newest), *_between_accounts(facts)]
    report["details"] = {**_of_sets(newest, facts.get("runs") or ()), "copy_and_prune": _copies_and_prunes(facts)}
    if facts.get("runs"):
        accounts = [run["account"] for run in facts["runs"]]
        listed_places = [*(facts.get("places") or ()), *(facts.get("others") or ())]
        report["details"]["listed_places"] = {"accounts": accounts, "places": listed_places}
    report.update({"results": results, "streams": streams, "warnings": warnings, "evidence": evidence})
    _add_unproven(report, facts.get("runs") or ())
    report["changed"] = changed or any(one["result"].get("changed") for one in at_places)
    saves = strays.steps([one for _account, one in astray if one not in differing], str(facts.get("saved_in")))
    saves += [f"# {one['name']}: {one['remedy']}" for one in differing if one["has_more"]]
    saves += strays.repairs(one for _account, one in unloaded)
    if astray or unloaded:
        # The saved copy comes first: a restore of an earlier backup would be refused.
        labels = {label for own, one in (*astray, *unloaded) for label in (one["name"], f"{own} > {one['stream']}")}
        gone = {label: path for label, path in gone.items() if label not in labels}
        report["warnings"] = [one for one in warnings if not _calls_deleted(one, labels)]
        # The module advises a restore for an account that seems to have no streams.
        emptied = (run for run in facts["runs"] if run["backup"].get("error") == "account_emptied")
        explained = {
            f"{run['account']}: {sentence_of(run['backup'])}" for run in emptied if run["account"] in dict(unloaded)
        }
        bad = [one for one in bad if one not in explained]
        text = _not_backed_up([one for _account, one in astray], [one for _account, one in unloaded])
        failure = facts.get("failure") or (_failure(bad) if bad else "")
        report.update({"failure": f"{text} {failure}".strip(), "acted": True})
        report["next"] = [*saves, *_after_loss(gone, back), commands.run("backup", {})]
        return report
    if facts.get("failure") or bad:
        report["failure"] = facts.get("failure") or _failure(bad)
        report["acted"] = bool(facts.get("runs")) and (changed or not bad)
        # What was refused is not the next step: its sentence says what to correct.
        report["next"] = [*([commands.run("backup", {})] if bad else []), *_after_loss(gone, back)]
        return report
    report["sentence"] = _sentence(facts.get("runs") or (), check, changed) + _copied_sentence(sent, check=check)
    report.update(_late(report["sentence"], _places_behind(sent, old), _to_correct(at_places)))
    if gone:
        report["next"] = [*report.get("next", ()), *_after_loss(gone, back)]
        missing = [one for one in gone if one not in back]
        vanished = f"{listing(missing)} no longer {'exists' if len(missing) == 1 else 'exist'}"
        went_back = f"{listing(back)} lost messages"
        names = ", and ".join([*([vanished] if missing else []), *([went_back] if back else [])])
        report["sentence"] += f" {names}. Earlier backups with the missing data are kept."
    return _with_purges(report, warnings, gone)


def _with_purges(report: Draft, warnings: Warnings, protected: t.Container[str]) -> Draft:
    """Name the streams that were purged since their previous backup, unless that purge has protected a set."""
    purges = (one for one in details(warnings) if one["code"] == "stream_purged")
    causes = ((f"{one['account']} > {one['stream']}", one["cause"]) for one in purges)
    if labels := sorted({label for label, cause in causes if cause == "purged" or label not in protected}):
        # That can be routine, so it is no step under next.
        report["sentence"] += f" Messages were purged from {listing(labels, 4)}. If that was a mistake, run history."
    return report


def _not_backed_up(astray: t.Sequence[StrayCopy], unloaded: t.Sequence[StrayCopy]) -> str:
    diverged = (
        f"Did not back up {listing([one['name'] for one in astray], 4)}: a diverged replica has messages that clients "
        "cannot read. Earlier backups are kept, and the account is not pruned."
    )
    names = listing([f"{one['name']} on {one['server']}" for one in unloaded], 4)
    on_disk = f"Did not back up {names}: the server has the files, but cannot load them. Earlier backups are kept."
    return " ".join([*([diverged] if astray else ()), *([on_disk] if unloaded else ())])


def _calls_deleted(warning: Detail | str, labels: t.Container[str]) -> bool:
    """The module sees only the account. It takes an unloadable stream for deleted, and protects its last backup."""
    if isinstance(warning, str):
        return False
    return warning["code"] == "stream_deleted" and f"{warning.get('account')} > {warning.get('stream')}" in labels


def _between_accounts(facts: Facts) -> list[str]:
    """What a consistent backup of several accounts does not promise. No run sees whether that matters."""
    several = facts.get("consistent") and len(facts.get("runs") or ()) > 1
    return (
        ["Backups are consistent only within each account. Messages in transit between accounts can be lost."]
        if several
        else []
    )


def _add_unproven(report: Draft, runs: t.Sequence[AccountRun]) -> None:
    """Name the streams in which a purge cannot be ruled out. That is routine, so it is no warning."""
    streams = ((run["account"], one) for run in runs for one in run["backup"].get("streams") or ())
    if causes := {f"{account} > {one['stream']}": one["unproven"] for account, one in streams if one.get("unproven")}:
        report["details"]["unproven"] = list(causes)
        report["evidence"].append(open_losses.describe_unproven(causes).strip())


def _of_sets(newest: t.Sequence[BackupSet], runs: t.Sequence[AccountRun]) -> Json:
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


def _protected(account: str, gone: Vanished) -> list[str]:
    """The backups with a stream's lost messages. A stream that cannot be merged can take only one of them."""
    others = () if gone.get("on_conflict") == "replace" else gone.get("others") or ()
    return [f"{account}/{name}/{gone['stream']}" for name in (gone["set"], *others)]


def _after_loss(gone: t.Mapping[str, list[str]], back: t.Mapping[str, str]) -> list[str]:
    """The commands that restore streams, and the one that gives them up. `gone`: the backups of each."""
    again = commands.run("backup", {"backup_given_up": list(gone)})
    restores = commands.restore_from(
        {path: "merge" if len(paths) > 1 else back.get(label, "") for label, paths in gone.items() for path in paths}
    )
    return [*restores, f"# To accept the loss instead: {again}"] if gone else []


def _late(sentence: str, behind: str, to_correct: str) -> Draft:
    """What the report says of places without their copies. Nobody may learn of them only after a fire."""
    if not behind:
        return {}
    text = f"{sentence} However, {behind}. {to_correct or 'The next run retries.'}"
    return {"outcome": "failed", "sentence": text, "next": [commands.run("backup", {})]}


def _status(done: Result) -> str:
    return "done" if done.get("changed") else "unchanged"


def _backup_detail(done: AccountBackup) -> str:
    if has_failed(done) and not done.get("summary"):
        return sentence_of(done)
    counted = {
        status: f"{count(number, 'stream')} {'carried over' if status == 'carried' else status}"
        for status, number in (done.get("summary") or {}).items()
        if number
    }
    parts = sum("new_messages" in one for one in done.get("streams") or ())
    if parts and "transferred" in counted:
        counted["transferred"] += f" ({parts} incrementally)"
    counts = ", ".join(counted.values())
    place = f" in set {done['set']}" if done.get("set") else ""
    moved = f", {size(done['bytes'])}" if done.get("bytes") else ""
    return f"{counts or 'no streams'}{moved}{place}"


def _stream(account: str, one: BackedUpStream) -> Json:
    keys = ("stream", "status", "messages", "new_messages", "last_seq", "consumers", "bytes", "finished_at", "verified")
    return with_both_names({"account": account, **{key: one.get(key) for key in keys}})


def _newest(one: BackupSet) -> str:
    whole = "complete" if one["complete"] else "incomplete"
    whole += " and consistent" if one.get("consistent") else ""
    finished, checked = moment(one["finished_at"]), moment(one["checked"])
    return (
        f"{one['account']}: the newest backup set {one['set']} is {whole} (finished {finished}, last up to date "
        f"{checked})."
    )


def _failure(bad: t.Sequence[str]) -> str:
    return f"The backup run had {count(len(bad), 'error')}. {listing(bad, 3)}"


def _sentence(runs: t.Sequence[AccountRun], check: bool, changed: bool) -> str:
    summaries = [run["backup"].get("summary") or {} for run in runs]
    moved = sum(one.get("transferred", 0) for one in summaries)
    total = sum(sum(one.values()) for one in summaries)
    where = f"{count(total, 'stream')} in {count(len(runs), 'account')}"
    if not changed:
        return f"The backups are up to date: {where} {is_or_are(total)} unchanged."
    removed = sum(len(ran(run.get("pruned")).get("removed") or ()) for run in runs)
    old = f" {'Would prune' if check else 'Pruned'} {count(removed, 'old backup set')}." if removed else ""
    if check:
        return f"Would back up {where}, transferring {count(moved, 'stream')}.{old}"
    return f"Backed up and verified {where}. Transferred {count(moved, 'stream')}.{old}"


def merge_needed(account: str, result: AccountBackup) -> list[str]:
    """A sentence if the nats command line cannot restore a set. `result`: of jetstream_account_backup."""
    names = result.get("with_increments")
    if not names or not result.get("set"):
        return []
    text = (
        f"{account}: backup set {result['set']} contains incremental backups of {listing(names, 3)}. To restore it "
        "with the nats CLI, first consolidate it with jetstream_backup_merge. The restore runbook reads it "
        "directly."
    )
    return [text]


def _copy_results(copies: t.Iterable[CopyRun], *, check: bool) -> list[ResultEntry]:
    """A step for each place. `copies`: each with its `place`, and the `result` of jetstream_backup_copy."""
    steps = []
    for one in copies:
        result = one["result"]
        sent = result.get("copied") or ()
        changed = sent or result.get("changed")  # also if only records were new
        status = "failed" if has_failed(result) else ("would copy" if check else "done") if changed else "unchanged"
        total = size(sum(each["bytes"] for each in sent))
        detail = sentence_of(result) if has_failed(result) else f"{count(len(sent), 'backup set')}, {total}"
        steps.append(result_entry("copy to", one["place"], status, detail, result))
    return steps


def _inherited(copies: t.Iterable[CopyRun]) -> t.Iterator[tuple[str, list[str], str]]:
    """The streams that only sets of an earlier host have in full: label, backups, on_conflict if it exists."""
    for one in copies:
        for account in one["result"].get("accounts") or ():
            for gone in account.get("vanished") or ():
                how = gone.get("on_conflict", "replace") if gone["exists"] else ""
                yield f"{account['account']} > {gone['stream']}", _protected(account["source"], gone), how


def _copied_sentence(copies: t.Sequence[CopyRun], *, check: bool) -> str:
    """What was copied, as a sentence; empty if nothing was."""
    sent = [len(one["result"].get("copied") or ()) for one in copies]
    if not any(sent):
        return ""
    places = count(sum(map(bool, sent)), "destination")
    accounts = [account for one in copies for account in one["result"].get("accounts") or ()]
    hosts = sorted({host for one in accounts for host in one.get("waits_for") or ()})
    waits = f" The combined set appears there after the upload from {listing(hosts)}." if hosts else ""
    return f" {'Would copy' if check else 'Copied'} {count(max(sent), 'backup set')} to {places}.{waits}"


def _places_behind(copies: t.Iterable[CopyRun], old: t.Iterable[PruneRun]) -> str:
    """The places that failed, and how far behind they are, or that they still have old copies; empty if none failed."""
    late = [_place_behind(one["place"], one["result"]) for one in copies if has_failed(one["result"])]
    late += [f"pruning failed at {one['place']}" for one in old if has_failed(one["result"])]
    return "; ".join(late)


def _to_correct(runs: t.Iterable[CopyRun | PruneRun]) -> str:
    """The sentence of the first failure that does not pass by itself; empty if there is none."""
    stays = (one["result"] for one in runs if one["result"].get("error") not in _PASSING)
    return next(map(sentence_of, stays), "")


def _old_copy_results(old: t.Iterable[PruneRun], *, check: bool) -> list[ResultEntry]:
    """A step for each account at a place that lost old copies, or where that failed."""
    steps = []
    for one in old:
        result = one["result"]
        if has_failed(result):
            steps.append(result_entry("remove old copies", one["place"], "failed", sentence_of(result), result))
        elif result.get("removed"):
            status = "would remove" if check else "removed"
            steps.append(result_entry("remove old copies", one["place"], status, _removed(result), result))
    return steps


def _removed(pruned: Prune) -> str:
    sets, window = ", ".join(pruned["removed"]), pruned.get("recovery_window") or {}
    return f"{sets}; recovery window: {window_change(window)}" if window.get("before") else sets


def _kept_for(account: str, pruned: Prune) -> list[str]:
    """A warning for each place that keeps old sets on this disk. `pruned`: the result of jetstream_backup_prune."""
    return [
        f"{account}: this host keeps {count(len(one['sets']), 'expired backup set')} until {one['dest']} has a copy. "
        "If that destination is no longer in use, remove it from backup_copies, or the disk will fill up."
        for one in pruned.get("not_copied") or ()
    ]


def _copies_and_prunes(facts: Facts) -> list[Part]:
    """For metrics: the copy and the prune at each `place` where they ran. An empty place is the repository."""
    results: list[tuple[str, str, Result]] = [
        ("copy", one["place"], one["result"]) for one in facts.get("copies") or ()
    ]
    results += [("prune", one["dest"], one["result"]) for one in facts.get("old_copies") or ()]
    results += [("prune", "", pruned) for one in facts.get("runs") or () if (pruned := one.get("pruned"))]
    found: dict[tuple[str, str], Part] = {}
    for part, place, result in results:
        one = found.setdefault((part, place), {"part": part, "place": place, "success": True, "seconds": 0.0})
        one["success"] &= not has_failed(result)
        one["seconds"] = round(one["seconds"] + float(result.get("duration") or 0), 3)
    return list(found.values())


def _place_behind(place: str, result: Copy) -> str:
    worst = max(result.get("accounts") or (), key=lambda one: int(one["behind"]), default=None)
    # A new host does not know what the place has.
    if worst is None or not worst["behind"] or (not worst["newest"] and result.get("error") not in _PASSING):
        return f"the copy to {place} failed"
    if not worst["newest"]:
        return f"{place} has no backup of account {worst['account']} yet"
    sets = count(worst["behind"], "backup set")
    return f"{place} is {sets} behind for account {worst['account']} (newest set: {worst['newest']})"


RUNBOOK = Runbook(
    look,
    conclude,
    needless_parts=needless_parts,
    parts={"act": back_up, "copy": copy, "prune": prune},
    take_results=take_results,
    look_again=look_again,
    runs_in_check_mode=True,
    stats={"accounts": []},
)
