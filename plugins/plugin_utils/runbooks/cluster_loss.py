# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook cluster_loss: restores all accounts into a new cluster, and names what the backups lack."""

from __future__ import annotations

import functools
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Note, details, located
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import account_of, is_transient
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import SECOND
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import of_entry, server_time_of
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Selector
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import COARSE_NS, State
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.verdict import Evidence, judge

from .report import Draft, Json, Loss, Step, Warnings, result_entry, sentence_of
from .shared import account_jwts, cluster, comparison, coverage, drafts, given_up, restoring, saved_state, verdict
from .shared.accounts import index_of, of_cluster, source_ids, state_of
from .shared.facts import RestoreRun, Source
from .shared.modules import ACCOUNTS, CLUSTER_INFO, Ask, checked, has_failed, ran
from .shared.repository import store_options, time_span
from .shared.restoring import RestoreDecision, RestoreFacts, RestoreVariables, SourceBackup
from .shared.results import Accounts, Backup, Picture, Restore, Server
from .shared.runbook import Runbook

_MOST_NAMES = 30
_DELETED = "was deleted before the last backup"
_UNLISTED = "is not in cluster_loss_accounts or jetstream_credentials_dir"
_OTHER_ID = "The backups of that name have another account ID; to use them anyway, run restore with restore_into."


class Variables(RestoreVariables, total=False):
    confirm: str
    safety_path: str
    push_accounts: list[str]
    ignore_accounts: list[str]


class Restored(restoring.Restored, total=False):
    pushed: Accounts


class Facts(RestoreFacts, total=False):
    confirm: str
    #: The last picture of the lost cluster.
    picture: Picture
    push_accounts: list[str]
    ignore_accounts: list[str]
    #: The logins and the resolver compared with the repository, and the result of the push.
    tenants: Accounts
    pushed: Accounts


def look(ask: Ask, own: Variables, facts: Facts) -> RestoreDecision:
    """Gather the facts, with the last picture of the lost cluster."""
    restoring.add_request(ask, own, facts)
    restoring.add_stored(ask, own, facts)
    facts.update({"accounts": [one["name"] for one in own["accounts"]], "confirm": own["confirm"]})
    facts["picture"] = saved_state.read(ask, own)
    facts["cluster"] = ask(CLUSTER_INFO, {"given_up": own["given_up"]})
    _require_target(facts["cluster"])
    facts.update({"push_accounts": own["push_accounts"], "ignore_accounts": own["ignore_accounts"]})
    request = {
        "operation": "plan",
        "earlier": restoring.is_explicit(own),
        "repository": own["repository"],
        "accounts": own["accounts"],
        "push": own["push_accounts"],
    }
    facts["tenants"] = checked(ask(ACCOUNTS, {**request, **store_options(own)}))
    facts["blocked"] = _without_backups(facts)
    # An empty value would hide the environment variable of the module.
    options = {"safety_path": own["safety_path"]} if own.get("safety_path") else {}
    return restoring.preview(
        ask, own, facts, decide, {**options, **facts["options"]}, functools.partial(_predict, facts)
    )


def _require_target(picture: Picture) -> str:
    name = target_name(picture)
    if picture.get("meta"):
        cluster.need_quorum(picture)
    return name


def _directories(facts: Facts) -> dict[str, str]:
    """The repository directory of each account that has one."""
    logins = facts.get("tenants", {}).get("logins", {})
    stored = {account_of(one, facts["accounts"]) for one in facts.get("stored") or ()}
    found = {name: logins.get(name, {}).get("directory", name) for name in facts["accounts"]}
    return {name: directory for name, directory in found.items() if directory in stored}


def _without_backups(facts: Facts) -> dict[str, str]:
    """The accounts that should have backups and have none, each with the reason."""
    logins, directories = facts["tenants"]["logins"], _directories(facts)
    why = (
        f"The account has no backup in {facts['repository']}. If it is newer than the last backup, recreate it and "
        "run a backup, or list it in jetstream_ignore_accounts."
    )
    return {
        name: login["problem"] or (why if login["directory"] else f"{why} {_OTHER_ID}")
        for name, login in logins.items()
        if name not in directories and {name, login["id"]}.isdisjoint(facts["ignore_accounts"])
    }


def _predict(facts: Facts, name: str, backups: t.Sequence[SourceBackup]) -> Restore | None:
    """The preview for an account that cannot be restored, or that can log in only after the push."""
    tenants = facts["tenants"]
    absent = account_jwts.absent(tenants, name)
    if why := tenants["logins"][name]["problem"] or (absent and not absent["push"] and account_jwts.explain(absent)):
        return {"failed": True, "msg": why}
    if why := _unplaceable(facts["cluster"], backups, facts["options"]):
        return {"failed": True, "msg": why}
    if not absent:
        return None
    return {
        "streams": [
            {
                "stream": one["stream"],
                "status": "would_create",
                "path": one["path"],
                "messages": one["messages"],
                "last_seq": one["last_seq"],
                "consumers": len(one["consumers"]),
            }
            for one in backups
        ]
    }


def decide(facts: Facts) -> RestoreDecision:
    """The next decision, from what is known so far. Raises InputError.

    First the `sources`, by `accounts`, `stored` and `cluster`; with `infos`, whether the target can hold them;
    with `previews`, the plan and whether it is confirmed.
    """
    picture = ran(facts.get("cluster"))
    name, tenants = _require_target(picture), facts.get("tenants", {})
    if "infos" not in facts:
        return {"target": name, "sources": _sources(facts), "plan": [], "confirmed": False}
    backups = restoring.backups_of(facts, variable="cluster_loss_streams")
    sources = restoring.chosen_sources(facts, backups)
    options = facts.get("options") or {}
    check_target(picture, backups, options)
    warnings: Warnings = [
        f"Account {one} has backups, but is not restored because it "
        f"{_DELETED if one in tenants.get('deleted', ()) else _UNLISTED}."
        for one in _left_out(facts)
    ]
    decision: RestoreDecision = {
        "push": [one["id"] for one in account_jwts.to_push(tenants)],
        "target": name,
        "sources": sources,
        "evidence": _evidence(picture, backups, facts),
        "warnings": warnings,
        "plan": [],
        "confirmed": False,
    }
    if "previews" not in facts:
        return decision
    previews = facts["previews"]
    failures = restoring.failures_of(previews)
    plan = [*account_jwts.steps(tenants), *restoring.plan_of(previews, backups)]
    if (failures or facts.get("blocked")) and not plan:
        causes = [_describe_blocked(facts), *(restoring.describe_failure(*one) for one in failures[:1])]
        raise InputError(" ".join(["Nothing was changed.", *filter(None, causes)]))
    warnings += details(
        Note("stream_skipped", f"{one} cannot be restored: {reason}", cause="not_restorable", **located(one))
        for one, reason in failures
    )
    warnings += saved_state.reverted(facts, facts.get("picture") or {})
    confirmed = cluster.check_confirmation("cluster_loss_confirm", facts.get("confirm"), name)
    return {**decision, "plan": plan, "confirmed": confirmed}


def _left_out(facts: Facts) -> list[str]:
    """The accounts that have backups, and no login. An earlier directory of a renamed account is none of them."""
    owners, used = facts.get("tenants", {}).get("owners", {}), set(_directories(facts).values())
    known = {*used, *filter(None, map(owners.get, used)), *facts.get("ignore_accounts", ())}
    stored = (account_of(one, used) for one in facts.get("stored") or ())
    return sorted(one for one in stored if known.isdisjoint((one, owners.get(one))))


def _uncovered(facts: Facts) -> dict[str, str]:
    """The accounts that had streams and no login at the last backup."""
    recorded = facts.get("tenants", {}).get("uncovered", {})
    return dict(one for one in recorded.items() if set(one).isdisjoint(facts["ignore_accounts"]))


def _describe_blocked(facts: Facts) -> str:
    """The accounts that cannot be restored, with the first reason. The report has the others."""
    blocked = facts.get("blocked") or {}
    if len(blocked) < 2:
        return "".join(f"Cannot restore account {name}: {why}" for name, why in blocked.items())
    first = restoring.describe_failure(*min(blocked.items()))
    return f"Cannot restore {len(blocked)} accounts: {text.listing(sorted(blocked), _MOST_NAMES)}. {first}"


def target_name(picture: Picture) -> str:
    """The name that confirms: of the cluster, or of a server without one. Raises InputError if no server answers."""
    if not picture or has_failed(picture):
        raise InputError(sentence_of(picture) if picture else "The target cluster was not inspected.")
    if picture.get("scope") != "cluster":
        raise InputError(
            f"cluster_loss_system does not contain system account credentials. {cluster.SYSTEM_USER} The restore "
            "runbook works without them."
        )
    names = sorted({str(one["cluster"] or one["name"]) for one in _servers(picture)})
    if not names:
        raise InputError("No JetStream server responds. Start the servers first.")
    return names[0]


def _sources(facts: Facts) -> list[Source]:
    restoring.check_options(facts.get("options") or {}, "cluster_loss_options")
    if facts.get("set") and facts.get("before"):
        raise InputError(
            "cluster_loss_set and cluster_loss_before are mutually exclusive. Specify a backup set or a point in time."
        )
    directories = _directories(facts)
    for account in () if directories else facts["accounts"]:
        variable = "an account in cluster_loss_accounts"
        restoring.check_stored(account, list(facts.get("stored") or ()), str(facts["repository"]), variable)
    usable = [name for name in directories if name not in facts.get("blocked", ())]
    if not usable:
        raise InputError(f"Nothing was changed. {_describe_blocked(facts) or 'No listed account has a backup.'}")
    # Two entries can have logins of one account.
    targets = {directories[name]: name for name in usable}
    return [{"account": directory, "into": name, "stream_name": ""} for directory, name in targets.items()]


def _unplaceable(picture: Picture, backups: t.Sequence[SourceBackup], options: Json) -> str:
    """Why the target has too few servers for these backups, or too few with their tags; empty if it has enough."""
    servers = _servers(picture)
    dead = len(cluster.dead_members(picture)) if picture.get("meta") else 0

    def needed(one: SourceBackup) -> int:
        """Members that are down can get a minority of the replicas."""
        return max(_replicas(one, options) - dead, _replicas(one, options) // 2 + 1)

    most = max(_replicas(one, options) for one in backups)
    if wanting := text.listing(_label(one) for one in backups if needed(one) > len(servers)):
        return (
            f"restoring {wanting} requires {most} servers, but only {len(servers)} responded. Start more servers, or "
            f"set cluster_loss_replicas to {len(servers)} and raise the replica count later."
        )
    for one in () if "placement" in options else backups:
        tags = set((one["config"].get("placement") or {}).get("tags") or ())
        fitting = [server for server in servers if _has_tags(server, tags)]
        if len(fitting) < needed(one):
            return (
                f"{_label(one)} requires {text.count(_replicas(one, options), 'server')} tagged "
                f"{', '.join(sorted(tags))}, but the target has {len(fitting)}. Tag the servers, or set "
                "cluster_loss_placement."
            )
    return ""


def _servers(picture: Picture) -> list[Server]:
    return [one for one in picture["servers"] if one["alive"] and one["jetstream"]]


def check_target(picture: Picture, backups: t.Sequence[SourceBackup], options: Json) -> None:
    """Raise InputError if the target can place no account, or lacks the space for those that it can place."""
    servers, unfit = _servers(picture), {one["into"] for one in backups if _unplaceable(picture, [one], options)}
    if all(one["into"] in unfit for one in backups):
        raise InputError(f"Nothing was changed: {_unplaceable(picture, backups, options)}")
    backups = [one for one in backups if one["into"] not in unfit]
    for kind in ("storage", "memory"):
        own = [one for one in backups if _storage(one, options) == kind]
        need = sum(int(one["bytes"]) * _replicas(one, options) for one in own)
        limits = [int((server["limits"] or {}).get(kind) or 0) for server in servers]
        used = sum(int((server["usage"] or {}).get(kind) or 0) for server in servers)
        # After an interrupted run, streams that exist already count in both numbers.
        if all(limit > 0 for limit in limits) and need > max(sum(limits), used):
            raise InputError(
                f"Nothing was changed: the backups need {text.size(need)} of {kind}, but the server limits total "
                f"{text.size(sum(limits))}. Raise the limits, or start more servers."
            )


def _has_tags(server: Server, wanted: t.Iterable[str]) -> bool:
    """As servers compare tags: the case does not count, and `!tag` forbids a tag."""
    own = {tag.lower() for tag in server["tags"]}
    return all(tag[1:] not in own if tag.startswith("!") else tag in own for tag in map(str.lower, wanted))


def _replicas(backup: Backup, options: Json) -> int:
    return int(options.get("replicas") or backup["config"].get("num_replicas") or 1)


def _storage(backup: Backup, options: Json) -> str:
    kind = options.get("storage") or backup["config"].get("storage") or "file"
    return "memory" if kind == "memory" else "storage"


def _label(backup: SourceBackup) -> str:
    return f"{backup['into']} > {backup['stream']}"


def _evidence(picture: Picture, backups: t.Sequence[SourceBackup], facts: Facts) -> list[str]:
    evidence = [cluster.arithmetic(picture)] if picture.get("meta") else ["The target is a standalone server."]
    there = len(picture.get("streams") or ())
    evidence.append(f"The target has {text.count(there, 'existing stream')}.")
    total = sum(int(one["bytes"]) for one in backups)
    evidence.append(f"The backups contain {text.count(len(backups), 'stream')} ({text.size(total)}).")
    for source, info in zip(facts["sources"], facts["infos"]["results"]):
        ages = [float(age) for one in info["backups"] if (age := one.get("age")) is not None]
        if ages:
            name = f"{source['account']}: the backups in set {restoring.set_of(info)}"
            evidence.append(f"{name} were last up to date {time_span(min(ages))} to {time_span(max(ages))} ago.")
    return evidence


def take_results(facts: Facts, done: Restored) -> None:
    """Add the push, and the restore of each account."""
    facts["pushed"] = ran(done.get("pushed"))
    restoring.take_results(facts, done)


def look_again(ask: Ask, own: Variables, facts: Facts) -> None:
    """Compare the streams with what was known, as the accounts that can log in."""
    if facts["acted"] and facts["blocked"]:
        return  # the run fails anyway, and the comparison would wait for their streams

    def connects(name: str) -> bool:
        absent = account_jwts.absent(facts["tenants"], name)
        return name in restored and (not absent or (absent["push"] and facts["acted"]))

    restored = _directories(facts).keys() - facts["blocked"].keys()
    own = {**own, "accounts": [one for one in own["accounts"] if connects(one["name"])]}
    own["given_up"] = [*own["given_up"], *_not_missed(facts)]
    comparison.compare(ask, own, facts)


def _not_missed(facts: Facts) -> t.Iterator[str]:
    """The streams of deleted and of ignored accounts, unless the run restores those accounts."""
    tenants, directories = facts["tenants"], _directories(facts)
    owners = tenants.get("owners", {})
    restored = {owners.get(one, one) for one in directories.values()}
    for name, streams in tenants.get("deleted", {}).items():
        yield from (f"{owners[name]} > {one}" for one in streams if owners[name] not in restored)
    saved = of_cluster(facts["picture"])
    for one in facts["picture"].get("streams") or ():
        account = saved.id_of(one["account"])
        if account not in restored and not {account, one["account"]}.isdisjoint(facts["ignore_accounts"]):
            yield f"{account} > {one['stream']}"


def conclude(facts: Facts) -> Draft:
    """The report, with the accounts that the run leaves unrestored."""
    report, tenants, blocked = _conclude_streams(facts), facts.get("tenants", {}), facts.get("blocked", {})
    skipped: list[Step] = [
        {"step": "skip", "object": name, "reason": why, "effect": "the run fails after the other accounts"}
        for name, why in sorted(blocked.items())
    ]
    report["warnings"][:0] = [
        *account_jwts.warnings(tenants),
        *coverage.warnings(_uncovered(facts), "were not backed up"),
    ]
    report["plan"] = [*skipped, *report["plan"]] if report["plan"] else []
    failed = [
        result_entry("restore", name, "failed", why) for name, why in sorted(blocked.items()) if report.get("failure")
    ]
    report["results"] = [*failed, *account_jwts.results(tenants, facts.get("pushed", {})), *report["results"]]
    report["details"].update(blocked_accounts=blocked, uncovered_accounts=_uncovered(facts))
    if blocked and not report.get("failure"):
        verdict.close(report, broken=[f"cannot restore {text.listing(sorted(blocked), _MOST_NAMES)} (see the plan)"])
    if request := account_jwts.request(tenants, facts.get("push_accounts", ())):
        variables = {**_again(facts, {}), account_jwts.VARIABLE: request}
        advice = "# To push the backed-up JWTs, remove any deliberately deleted account from this list, and run:"
        report["next"] = [*report.get("next", ()), advice, commands.run("cluster_loss", variables)]
    picture = ran(facts.get("cluster"))
    dead = cluster.dead_members(picture) if picture.get("meta") and account_jwts.to_push(tenants) else []
    return verdict.close(
        report,
        broken=[coverage.left_broken(_uncovered(facts)), account_jwts.left_broken(tenants)],
        unchecked=[f"the account JWTs on {text.listing(dead)}"] if dead else [],
    )


def _failure(facts: Facts, runs: t.Sequence[RestoreRun]) -> str:
    """What a run that has acted could not restore; empty if nothing."""
    rejected = account_jwts.failures(facts.get("tenants", {}), facts.get("pushed", {}))
    causes = [f"Cannot push the JWT of {text.listing(rejected)}. {min(rejected.values())}"] if rejected else []
    causes += [_describe_blocked(facts)] if facts.get("acted") and facts.get("blocked") else []
    if restoring.failures_of(runs):
        causes.append(restoring.describe_failures(runs))
    elif causes:
        causes.append(f"Restored {text.count(len(restoring.restored(runs)), 'stream')}.")
    return " ".join([*causes, "Fix the cause, and rerun the runbook."]) if causes else ""


def _conclude_streams(facts: Facts) -> Draft:
    decision, runs = facts.get("decision", {}), facts.get("runs") or []
    check, plan, again = bool(facts.get("check_mode")), decision.get("plan") or [], _again(facts, decision)
    report: Draft = {"verb": "cluster_loss", "plan": plan, "evidence": decision.get("evidence") or []}
    report["warnings"] = [*(decision.get("warnings") or []), *restoring.warnings_of(runs)]
    report["results"] = restoring.results_of(runs)
    shown = runs or facts.get("previews") or []
    backups = restoring.backups_of(facts, variable="cluster_loss_streams") if shown else []
    report["streams"] = rows = restoring.rows_of(shown, backups)
    ages = [float(age) for one in backups if (age := one.get("age")) is not None]
    rpo = round(max(ages), 1) if ages else None
    report["details"] = {"target": decision.get("target"), "sources": decision.get("sources"), "rpo_seconds": rpo}
    report["details"]["restored"] = restoring.restored(shown)
    report["details"]["restored_ids"] = given_up.restored_ids(runs)
    report["changed"] = any(
        one.get("changed") for one in (facts.get("pushed", {}), *(run["result"] for run in runs))
    ) or (check and bool(plan) and bool(decision.get("confirmed")))
    report["lost"] = _lost_since_backup(facts, backups, runs)
    if failure := facts.get("failure") or _failure(facts, runs):
        acted = bool(runs or facts.get("pushed"))
        report.update({"failure": failure, "acted": acted})
        report["next"] = cluster.next_after_failure(facts, "cluster_loss", again, acted=acted)
        return restoring.close(report, facts, runs)
    number, merges = sum(row["status"] != "skipped" for row in rows), restoring.describe_merges(shown)
    count = text.count(number, "stream")
    jwts = len(decision.get("push", ()))
    first = f"push {text.count(jwts, 'account JWT')} and " if jwts else ""
    would = f"Would {first}restore {text.count(len(plan) - jwts, 'stream')} into {decision.get('target')}.{merges}"
    if not plan and shown:
        lacking = restoring.lacking(shown)
        same = number - len(lacking)
        sentence = restoring.nothing_to_restore(same)
        if facts.get("on_conflict") == "merge":
            sentence = restoring.nothing_to_merge(number)
        sentence += restoring.describe_lacking(lacking)
        report.update({"outcome": "nothing_to_do", "changed": False, "sentence": sentence})
    elif not decision.get("confirmed"):
        report.update(drafts.unconfirmed(would, commands.run("cluster_loss", again)))
    elif check:
        report.update({"outcome": "planned" if report["changed"] else "nothing_to_do", "sentence": would})
    else:
        messages = sum(int(row["messages"] or 0) for row in rows)
        consumers = sum(int(row["consumers"] or 0) for row in rows)
        held = text.count(messages, "message") + (f" and {text.count(consumers, 'consumer')}" if consumers else "")
        report["sentence"] = (
            f"Restored and verified {count} with {held} in {decision['target']}. The recovery point is "
            f"{time_span(rpo)} ago, so newer messages may be missing.{merges}"
        )
        report["outcome"] = "done" if report["changed"] else "nothing_to_do"
    report["sentence"] += restoring.describe_skipped(rows)
    restoring.close(
        report,
        facts,
        shown,
        [
            f"account {one} {_UNLISTED}"
            for one in _left_out(facts)
            if one not in facts.get("tenants", {}).get("deleted", ())
        ],
    )
    return comparison.add_to_report(facts, report, again)


def _again(facts: Facts, decision: RestoreDecision) -> Json:
    """The variables of a next run."""
    confirm = {"cluster_loss_confirm": decision["target"]} if decision.get("target") else {}
    variables = {**restoring.chosen_variables(facts, "cluster_loss"), **confirm}
    if planned := facts.get("planned_sets"):
        # By the time of a rerun, retention may have deleted the planned sets of the accounts that are in use again.
        finished = {run["source"]["account"] for run in facts.get("runs") or () if not has_failed(run["result"])}
        variables["cluster_loss_planned_sets"] = restoring.planned_entries(
            {name: planned[name] for name in planned if name not in finished}
        )
    return variables


def _lost_since_backup(facts: Facts, backups: t.Sequence[SourceBackup], runs: t.Sequence[RestoreRun]) -> list[Loss]:
    """What the last picture of a lost cluster has, and neither the backups nor the live streams have.

    Without a picture, it names only the streams that a restore left out.
    """
    found: list[Loss] = []
    pictured, cluster = facts.get("picture") or {}, ran(facts.get("cluster"))
    index, ids = index_of(facts), source_ids(facts["sources"], facts["infos"]["results"]) if backups else {}
    # The target can have other names than the saved state, and in a new deployment also other IDs.
    saved = pictured.get("account_ids") or {}
    into = {
        (saved.get(account_id, account_id) if saved else one["account"]): one["into"]
        for one in facts.get("sources") or ()
        if (account_id := ids.get(one["account"]))
    }
    stored = {(one.get("into", one["account"]), one["stream"]): one for one in backups}
    targets = given_up.restored_ids(runs or facts.get("previews") or ())
    replaced = {
        (run["source"]["into"], one["stream"])
        for run in runs or facts.get("previews") or ()
        for one in restoring.streams_of(run)
        if one["status"] in restoring.CHANGED
    }
    live = {(str(one["account"]), str(one["stream"])): one for one in cluster.get("streams") or ()}
    names = (str(one["stream"]) for one in pictured.get("streams") or ())
    selector = Selector(names, facts.get("streams") or ["*"], facts.get("exclude") or ())
    for one in pictured.get("streams") or () if backups else ():
        key = (into.get(one["account"], ""), str(one["stream"]))
        if not key[0] or key[1] not in selector or is_transient(key[1]):
            continue
        there = (index.of_login(targets.get(key[0], key[0])), key[1])
        stays = there in live and (key not in replaced or facts.get("on_conflict") == "merge")
        now, at_ns = of_entry(live[there]) if stays else None, int(server_time_of(cluster) * SECOND)
        found += _lost_of(of_entry(one), stored.get(key), now, at_ns)
    for run in runs:
        for left in restoring.streams_of(run):
            if left["status"] == "skipped" and left.get("cause") == "not_backed_up":
                found.append(
                    {"account": run["source"]["account"], "stream": left["stream"], "reason": str(left["reason"])}
                )
    return found


def _lost_of(saved: State, backup: Backup | None, live: State | None, at_ns: int) -> list[Loss]:
    """The messages of a saved state that neither the backup nor the live stream has."""
    found = judge(saved, live, Evidence(at_ns))
    if not found.is_certain:
        return []
    kept = found.retained
    entry: Loss = {"account": saved.account, "stream": saved.stream, "messages": kept}
    stored = state_of(backup) if backup else None
    if live and found.behind and not found.reused and not (stored and judge(stored, live).is_broken):
        rest, since, where = live, None, "missing from the end of the live stream"
    elif backup and stored:
        rest, since, where = stored, backup.get("current_at") or backup.get("started_at"), "published after the backup"
    else:
        return [{**entry, "reason": "no backup; listed in the saved cluster state"}]
    # Sequences say nothing if the stream was recreated after the backup.
    is_recreated = saved.first_ts - (COARSE_NS if rest.traits.queue else 0) > rest.last_ts > 0
    missing = kept if is_recreated else min(saved.last_seq - rest.last_seq, kept)
    reason = f"{where}; minimum count, from the saved cluster state"
    return [{**entry, "messages": missing, "since": since, "reason": reason}] if missing > 0 else []


RUNBOOK = Runbook(
    look,
    conclude,
    parts={"act": restoring.restore},
    take_results=take_results,
    look_again=look_again,
    stats=restoring.STATS,
)
