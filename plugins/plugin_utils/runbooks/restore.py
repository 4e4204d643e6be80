# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook restore: brings streams back from a repository, and replaces or repeats only what was confirmed."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.account_directories import Directories
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Detail, Note, details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_account_id
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import and_more, count, listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.accounts import AccountIndex
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import is_queue
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Selector

from .report import Draft, Json, sentence_of
from .shared import comparison, drafts, given_up, open_losses, resets, restoring, saved_state, strays, verdict
from .shared.accounts import directories, directory_ids, layout
from .shared.facts import RestoreRun, Source
from .shared.modules import INFO, Ask, Call, each, has_failed, ran
from .shared.open_losses import Comparison
from .shared.repository import account_names, account_path, listed_name, sets_for_names, stored_backups
from .shared.restoring import RestoreDecision, RestoreFacts, RestoreVariables, Row, SourceBackup
from .shared.results import Backups, Finding
from .shared.runbook import Runbook
from .shared.variables import logins


class Variables(RestoreVariables, total=False):
    into: str
    path: str
    consumers: list[str]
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
    consumers: list[str]
    replace_confirm: list[str]
    called: Backups
    #: In operator mode: the account ID of each entry that has logged in, and the names that the servers report, by ID.
    logins: dict[str, str]
    names: dict[str, str]
    saved_in: str
    #: Warnings about changes since the backup.
    reverted: list[Detail]
    #: The losses from before the newest set, and why that is unknown for some accounts.
    earlier_losses: list[Finding]
    unsearched: list[str]
    unloadable: list[Finding]
    #: The losses of messages that the newest set has.
    left_out: list[Finding]
    #: Why an earlier loss cannot be ruled out, by stream.
    unproven: dict[str, str]


def look(ask: Ask, own: Variables, facts: Facts) -> RestoreDecision:
    """Gather the facts: first whose streams go where, then the sets, then what a restore would do."""
    names = account_names(ask, own, "restore_accounts")
    restoring.add_request(ask, own, facts)
    facts.update({"accounts": names, "account": own["account"], "into": own["into"], "path": own["path"]})
    facts.update({"stream_name": own["stream_name"], "replace_confirm": own["replace_confirm"]})
    facts["consumers"] = own["consumers"]
    asked = [own["account"], own["into"], *(str(one).rpartition(" > ")[0] for one in own["replace_confirm"])]
    if any(key in one for one in own["accounts"] for key in ("credentials", "context")):
        facts["called"] = stored_backups(ask, own)
    else:
        facts["called"] = sets_for_names(ask, own, asked, names)
    _identify(ask, own, facts)
    options: Json = {name: own[name] for name in ("safety_backup", "critical_warnings", "accept_warnings")}
    if own["safety_path"]:
        # An empty value would hide the environment variable of the module.
        options["safety_path"] = own["safety_path"]
    facts["saved_in"] = strays.place(own)
    try:
        decision = restoring.preview(ask, own, facts, decide, {**options, **facts["options"]})
    except InputError:
        _refuse_lost_streams(ask, own, facts)
        raise
    if own["consumers"]:
        return decision
    state, unusable = saved_state.read_if_usable(ask, own) if decision["plan"] else ({}, "")
    facts["reverted"] = saved_state.reverted(facts, state) if state else []
    if unusable:
        text = f"Cannot check for configuration changes since the backup. {unusable}"
        facts["reverted"] = details([Note("not_compared", text, cause="saved_state")])
    # A restore with work to do does not wait for this.
    if _is_newest_in_place(own, facts) and (own["check_mode"] or not decision["plan"]):
        _add_earlier_losses(ask, own, facts, (one["source"] for one in facts.get("previews", ())))
    return decision


def _is_newest_in_place(own: Variables, facts: Facts) -> bool:
    return not (restoring.is_explicit(facts) or own["stream_name"] or own["into"] or own["as_of"])


def _refuse_lost_streams(ask: Ask, own: Variables, facts: Facts) -> None:
    """Raise InputError if a named stream was lost before the newest set. It must not be taken for a typing error."""
    infos = facts["infos"]["results"] if "infos" in facts else []
    missing = Selector({one["stream"] for info in infos for one in info.get("backups") or ()}, own["streams"]).missing
    if not (infos and missing and _is_newest_in_place(own, facts)) or any(map(has_failed, infos)):
        return
    sources: list[Source] = [{**one, "set": restoring.set_of(info)} for one, info in zip(facts["sources"], infos)]
    _add_earlier_losses(ask, {**own, "streams": list(missing)}, facts, sources)
    if names := listing(dict.fromkeys(one["objects"][0] for one in facts["earlier_losses"]), 4):
        raise InputError(f"Nothing was changed: the newest backup set was taken after the loss of {names}.")


def _add_earlier_losses(ask: Ask, own: Variables, facts: Facts, sources: t.Iterable[Source]) -> None:
    """Find the messages that the newest set cannot return, because it was taken after their loss."""
    compare = open_losses.comparer(ask, own)
    facts.update({"earlier_losses": [], "unsearched": [], "unproven": {}, "unloadable": [], "left_out": []})
    sources, login = list(sources), logins(own)
    wanted = [
        Comparison(one["into"], account_path(own["repository"], one["account"]), login(one["into"])) for one in sources
    ]
    pictures = compare(wanted)
    # Only the system account sees a stream that its server cannot load.
    lost = [
        one._replace(login=own["system"], accounts=own["accounts"])
        for one, found in zip(wanted, pictures)
        if one.login
        and own["system"]
        and any(finding["id"] == "stream_lost" for finding in found.get("findings") or ())
    ]
    seen = (one for found in compare(lost) for one in found.get("findings") or ())
    facts["unloadable"] = [one for one in seen if one["id"] == comparison.UNLOADABLE]
    unloadable = [one["objects"] for one in facts["unloadable"]]
    for source, found in zip(sources, pictures):
        if has_failed(found):
            facts["unsearched"].append(verdict.because(f"earlier losses of {source['into']}", sentence_of(found)))
        for account in (found.get("account_ids") or {}).values():
            causes = open_losses.unproven_of(found, account, own)
            facts["unproven"].update({f"{account} > {stream}": cause for stream, cause in causes.items()})
            for findings in open_losses.of_streams(found, account, own).values():
                for one in (one for one in findings if one.get("backup") and one["objects"] not in unloadable):
                    is_earlier = one.get("recovery_point") or one["backup"].split("/")[-2] != source["set"]
                    (facts["earlier_losses"] if is_earlier else facts["left_out"]).append(one)


def _with_earlier_losses(report: Draft, facts: Facts) -> Draft:
    """Lead to the backups that have what the newest set lacks."""
    if "unproven" in facts and not (report["plan"] or facts["unsearched"]):
        # The live streams show which of the losses that the set has noted are still open.
        report["warnings"] = [one for one in details(report["warnings"]) if one["cause"] != "lost_before_set"]
        verdict.append(report, open_losses.describe_unproven(facts["unproven"]))
    report["details"]["unproven"] = list(facts.get("unproven", ()))
    purged = [one for one in facts.get("left_out", ()) if one["id"] == "stream_purged"]
    if purged and report.get("outcome") == "nothing_to_do":
        # For example, the stream's limits leave no room for them.
        names = listing(dict.fromkeys(one["objects"][0] for one in purged), 4)
        verdict.append(report, f" However, this run does not return the messages that were purged from {names}.")
        report["warnings"] = [*report["warnings"], *map(verdict.as_warning, purged)]
    if losses := facts.get("earlier_losses"):
        names = listing(dict.fromkeys(one["objects"][0] for one in losses), 4)
        text = f" The newest backup set was taken after messages were lost from {names}. To get them back, see next."
        verdict.append(report, text)
        report["warnings"] = [*report["warnings"], *map(verdict.as_warning, losses)]
        report["next"] = [*report.get("next", ()), *(f"{one} --check" for one in comparison.restores_for(losses))]
    report["warnings"] = [*report["warnings"], *map(verdict.as_warning, facts.get("unloadable", ()))]
    return verdict.close(report, facts.get("unloadable", ()), unchecked=facts.get("unsearched", ()))


def _identify(ask: Ask, own: Variables, facts: Facts) -> None:
    """Add `logins` and `names`, if the repository has account IDs."""
    owners, chosen = directory_ids(facts["called"]), own["account"]
    if not (owners and own["accounts"]):
        return
    facts.update({"logins": {}, "names": {}})
    login = logins(own)

    def identify(names: t.Sequence[str]) -> None:
        for name, found in zip(names, each(ask, INFO, (Call(name, {"streams": []}, login(name)) for name in names))):
            if account_id := found.get("account_id"):  # the preview reports a failed login
                facts["logins"][name], facts["names"][account_id] = account_id, found["account"]

    identify([name for name in facts["accounts"] if name == chosen])
    directories = [directory for directory, owner in owners.items() if owner == facts["logins"].get(chosen)]
    if directories != [chosen] or own["into"] not in ("", *facts["accounts"]):
        identify([name for name in facts["accounts"] if name != chosen])


def decide(facts: Facts) -> RestoreDecision:
    """The next decision, from what is known so far. Raises InputError.

    First the `sources`, by `accounts`, `account`, `into`, `stored` and the like; with `infos`, of each set; with
    `previews`, the plan and whether it is confirmed.
    """
    if "infos" not in facts:
        return {"sources": _sources(facts), "plan": [], "confirmed": False}
    backups = restoring.backups_of(facts, variable="restore_streams")
    sources = restoring.chosen_sources(facts, backups)
    if facts.get("consumers"):
        sources = resets.with_entries(sources, backups, facts["consumers"])
        reset = {one.get("path") for run in facts.get("previews", ()) for one in restoring.streams_of(run)}
        backups = [one for one in backups if one["path"] in reset]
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
    stored = {one["path"].split("/")[-2] for one in ran(facts.get("called")).get("sets") or ()}
    if facts.get("logins") and chosen:
        chosen, into = _by_id(facts, str(facts["account"]), into)
        into = into if into != chosen else ""
    elif facts.get("account") in stored and chosen not in stored:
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
    pairs = [(chosen, into or chosen)] if chosen else [(_directory(facts, one), one) for one in accounts]
    if "stored" in facts:
        variable = "restore_account" if chosen else "an account in restore_accounts"
        for account, _into in pairs:
            restoring.check_stored(account, facts["stored"], str(facts["repository"]), variable)
    streams = facts.get("streams") or []
    if name and (not chosen or len(streams) != 1 or "*" in streams[0]):
        raise InputError(
            "restore_stream_name requires restore_account and exactly one stream in restore_streams, without wildcards."
        )
    # Two entries can have logins of one account.
    return [{"account": one, "into": target, "stream_name": name} for one, target in dict(pairs).items()]


def _by_id(facts: Facts, account: str, into: str) -> tuple[str, str]:
    """The directory and the entry for `restore_account`, which is a directory, an entry, an ID or a name."""
    owners, index = directory_ids(facts["called"]), AccountIndex(logins=facts["logins"])
    by_account = directories(index, facts["called"])
    # A set name belongs to one directory. Printed commands always have it.
    is_exact = facts.get("set") not in ("", "latest", None) or account not in facts["accounts"]
    if not (account in owners and (is_exact or (into and index.of_login(account) not in by_account))):
        if (entry := _listed(facts, account)) in facts["accounts"]:
            return _directory(facts, entry), into or entry
        account = by_account.get(index.of_id(account), account)
    into = into or index.login_of(index.of_id(owners.get(account, "")))
    if not into:
        _refuse_other_tenant(facts, account)
    return account, into


def _directory(facts: Facts, entry: str) -> str:
    """The directory with the backups of an entry's account."""
    if entry not in facts.get("logins", {}):
        return entry
    index = AccountIndex(logins=facts["logins"])
    found = layout(index, facts["called"]).of(index.of_login(entry), entry, earlier=restoring.is_explicit(facts))
    if not found:
        _refuse_other_tenant(facts, entry)
    return found or entry


def _refuse_other_tenant(facts: Facts, entry: str) -> None:
    """Raise InputError if the directory of that name has another account's backups."""
    owners, logins = directory_ids(facts["called"]), facts["logins"]
    if Directories(owners, {}, logins).is_foreign(entry, logins.get(entry, "")):
        raise InputError(
            f"Nothing was changed: the directory {entry} has the backups of account {owners[entry]}, but the login of "
            f"{entry} belongs to account {logins[entry]}. To restore them into that other account, set both "
            f"restore_account and restore_into to {entry}."
        )


def _listed(facts: Facts, account: str) -> str:
    """The entry for an account name or ID that the user gave."""
    logins, names = facts.get("logins", {}), facts.get("names", {})
    matches = {one: entry for entry, one in reversed(list(logins.items())) if account in (one, names[one])}
    if matches and account not in facts["accounts"]:
        if len(matches) > 1 and account not in directory_ids(facts["called"]):
            raise InputError(f"Several accounts are named {account}. Specify one of {listing(matches.values())}.")
        return next(iter(matches.values())) if len(matches) == 1 else account
    if logins and is_account_id(account):
        return account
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
    plan = resets.plan_of(previews) if facts.get("consumers") else restoring.plan_of(previews, backups)
    if failures:
        more = and_more(len(failures) - 1)
        raise InputError(f"Nothing was changed. {restoring.describe_failure(*failures[0])}{more}")
    # Replacing a stream that never had a message loses nothing.
    replaces = facts.get("on_conflict") != "replace_empty"
    replaced = [step["object"] for step in plan if step["step"] == "replace" and replaces]
    repeating = _repeating(facts, backups) if facts.get("on_conflict") == "merge" else []
    known = [restoring.label(run, one) for run in previews for one in restoring.streams_of(run)]
    missing = sorted({*replaced, *repeating, *resets.dropping(previews)} - set(_confirmed(facts, known)))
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
    report["warnings"] += _warn_of_new_ids(facts)
    report["results"] = resets.results_of(runs) if facts.get("consumers") else restoring.results_of(runs)
    shown = runs or facts.get("previews") or []
    backups: list[SourceBackup] = []
    if shown:
        backups = restoring.backups_of(facts, variable="restore_streams")
    report["streams"] = rows = restoring.rows_of(shown, backups)
    report["lost"] = restoring.lost_before_merges(shown)
    positions = resets.accepted(shown) if decision.get("confirmed") and not check else []
    restored = [*restoring.restored(shown, backups), *positions]
    report["details"] = {"sources": decision.get("sources") or [], "restored": restored}
    report["details"]["restored_ids"] = given_up.restored_ids(runs)
    report["changed"] = any(run["result"].get("changed") for run in runs) or (check and bool(plan))
    failures = restoring.failures_of(runs)
    if facts.get("failure") or failures:
        report.update({"acted": bool(runs), "next": [commands.run("restore", again)] if runs else []})
        astray = [one for run in shown for one in run["result"].get("stray_copies") or ()]
        repairs = strays.repairs(one for run in shown for one in run["result"].get("unloadable_streams") or ())
        report["next"] = [*strays.steps(astray, str(facts.get("saved_in"))), *repairs] or report["next"]
        report["next"] = report["next"] or (_after_conflicts(shown, again) if shown else _after_losses(facts, again))
        report["failure"] = facts.get("failure") or restoring.describe_failures(runs)
        return restoring.close(report, facts, runs)
    if check and plan and decision["confirmed"]:
        # With the planned sets, so that a backup in between does not change what is restored.
        report["next"] = [commands.run("restore", {**again, "restore_replace_confirm": facts["replace_confirm"]})]
    if facts.get("consumers"):
        report.update(_outcome_of_resets(facts, shown, again))
        return restoring.close(report, facts, shown)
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
    return _with_earlier_losses(restoring.close(report, facts, shown), facts)


def _after_losses(facts: Facts, again: Json) -> list[str]:
    """The commands after `_refuse_lost_streams`: older sets for those streams, and the newest set for the others."""
    losses = facts.get("earlier_losses")
    if not losses:
        return []
    lost = {one["objects"][0].rpartition(" > ")[2] for one in losses}
    others = [one for one in facts["streams"] if one not in lost]
    newest = [commands.run("restore", {**again, "restore_streams": others})] if others else []
    return ["# Restore each stream from its last backup:", *comparison.restores_for(losses), *newest]


def _after_conflicts(previews: t.Sequence[RestoreRun], again: Json) -> list[str]:
    """The ways on if streams exist and differ from their backups. Both begin with a plan."""
    results = (one for run in previews for one in (run["result"], *restoring.streams_of(run)))
    if not any(one.get("error") == "stream_exists" for one in results):
        return []
    chosen = {name: value for name, value in again.items() if name != "restore_planned_sets"}
    merge, replace = (commands.run("restore", {**chosen, "restore_on_conflict": how}) for how in ("merge", "replace"))
    return [
        "# To restore the missing messages and keep the newer ones:",
        f"{merge} --check",
        f"# To delete the streams and restore their backups instead: {replace}",
    ]


def _outcome_of_resets(facts: Facts, runs: t.Sequence[RestoreRun], again: Json) -> Draft:
    decision = facts["decision"]
    if not decision["plan"]:
        return {"outcome": "nothing_to_do", "changed": False, "sentence": resets.summary(runs, check=False)}
    if decision["confirmed"]:
        return {"sentence": resets.summary(runs, check=bool(facts.get("check_mode")))}
    names = decision["missing"]
    what = f"{resets.summary(runs, check=True)} There is no safety backup of the messages in {listing(names, 4)}."
    confirm = commands.run("restore", {**again, "restore_replace_confirm": names})
    return drafts.unconfirmed(what, confirm, "To reset the consumers, run the command under next.")


def _warn_of_new_ids(facts: Facts) -> list[str]:
    """A warning if only their names connect the backups with the target accounts."""
    owners, logins = directory_ids(ran(facts.get("called"))), facts.get("logins", {})
    names = [
        one["into"]
        for one in facts.get("sources") or ()
        if one["account"] in owners and logins.get(one["into"]) not in (None, owners[one["account"]])
    ]
    text = f"Matched {listing(names)} by name: the backups have other account IDs, as expected in a new deployment."
    return [text] if names and not facts.get("into") else []


def _nothing_to_restore(facts: Facts, rows: t.Sequence[Row]) -> str:
    """The sentence of a run without a plan. It claims nothing about streams that the run did not compare."""
    skipped = [row for row in rows if row["status"] == "skipped"]
    lacking = restoring.lacking(facts.get("runs") or facts.get("previews") or [])
    same = len(rows) - len(skipped) - len(lacking)
    text = restoring.nothing_to_restore(same)
    if facts.get("on_conflict") == "merge":
        text = restoring.nothing_to_merge(same + len(lacking))
        text += " A merge keeps consumer positions. To restore those, set restore_consumers instead."
    text += restoring.describe_lacking(lacking) + restoring.describe_skipped(rows)
    if {"restore_account", "restore_streams", "restore_exclude"} & restoring.chosen_variables(facts, "restore").keys():
        text += " Only the selected streams were checked."
    return text


RUNBOOK = Runbook(
    look, conclude, parts={"act": restoring.restore}, take_results=restoring.take_results, stats=restoring.STATS
)
