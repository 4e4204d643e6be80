# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook assess: what is wrong with the cluster and its backups, the worst first, and the next commands."""

from __future__ import annotations

import json
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_transient
from ansible_collections.natsops.jetstream.plugins.module_utils._base.shapes import stamped
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import (
    count,
    is_or_are,
    listing,
    streams_or_consumers,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._base.values import entries
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.commands import PLAYBOOK, finish, run
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.finding import (
    CERTAIN_LOSSES,
    POSITION_LOST,
    POSSIBLE_LOSSES,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._render.overview import TRENDS
from ansible_collections.natsops.jetstream.plugins.module_utils._render.report import NO_OBJECT

from . import site_status
from .report import Draft, Json, ResultEntry, module_warnings, result_entry, sentence_of
from .shared import causes, cluster, comparison, given_up, mirrors, open_losses, pods, routes, strays, verdict
from .shared.accounts import directory_ids, index_of, of_cluster
from .shared.facts import BaseDecision, ClusterFacts
from .shared.modules import BACKUP_INFO, BACKUP_REPORT, CLUSTER_INFO, Ask, checked, has_failed, ran
from .shared.repository import NO_BACKUPS, newest_backups, newest_sets, only_older, store_options, time_span, unreadable
from .shared.results import Backups, Finding, Holding, Overview, Picture, Server, Stream
from .shared.runbook import Runbook
from .shared.sites import SiteVariables
from .shared.statefulset import StatefulSet
from .shared.strays import DIVERGED
from .shared.variables import ClusterVariables
from .site_status import Lag

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


_WITHOUT = {
    "last_picture": "The saved cluster state is damaged, so the streams were not compared with it",
    "accounts": "Cannot query the accounts, so the assessment is incomplete",
}
HELD = "pod_held_back"
_ORDER = {"critical": 0, "warning": 1, "info": 2}
_NOUNS = {"critical": "critical finding", "warning": "warning"}
_FATES = {
    "survives": "survive",
    "loses_redundancy": "lose redundancy",
    "loses_quorum": "lose quorum",
    "loses_data": "lose data",
}
_UNREADABLE = "file_refused"
_NO_LOGIN = "account_without_login"
_ADD_LOGIN = "Add a login for the account to jetstream_accounts or jetstream_credentials_dir"
_QUORUM_LOST = "meta_quorum_lost"
#: What to run for a finding.
_NEXT = {
    **dict.fromkeys(("backup_missing", "backup_old", "backup_carried", "backup_damaged", "no_backups"), "backup"),
    "sets_unverified": "verify",
}


class SimulatedLoss(Picture, total=False):
    """`asked`: the servers or tags as the user gave them."""

    asked: str


class Variables(ClusterVariables, SiteVariables, total=False):
    fail_on: str
    max_age: float
    max_unverified: float
    ignore_accounts: list[str]
    sample_interval: float
    simulate_loss: list[str]


class Decision(BaseDecision, total=False):
    findings: list[Finding]
    status: str
    why_not_kept: str
    #: The value of `last_picture` for the next node of a workflow.
    picture: str


class Facts(ClusterFacts, total=False):
    reports: str
    fail_on: str
    max_age: float
    ignore_accounts: list[str]
    overview: Overview
    simulations: list[SimulatedLoss]
    recoveries: list[mirrors.Recovery]
    #: All accepted losses, and those that this run accepts.
    given_up: list[str]
    accepts: list[str]
    #: What could not be read.
    unchecked: list[Finding]
    saved_in: str
    #: The path of the last picture, and where this run found one.
    picture: str
    pictured: str | None
    #: Whether the repository is in an object store, and whether that could not be read.
    in_store: bool
    unread: bool
    #: The repository, if it has no backup of any kind.
    empty: str
    #: The second site, or why it was not seen.
    lag: Lag
    lag_trouble: str
    decision: ReadOnly[Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Add the cluster, the backups and the simulated losses to the facts, and return the decision."""
    facts.update({"reports": own["reports"], "fail_on": own["fail_on"], "max_age": own["max_age"]})
    facts["ignore_accounts"] = [str(one) for one in own.get("ignore_accounts") or ()]
    facts["backups"] = ask(
        BACKUP_INFO, {"path": own["repository"], "set": "latest", "newest_only": True, **store_options(own)}
    )
    if not has_failed(facts["backups"]):
        # Its check mode only looks.
        wanted = {"path": own["repository"], "dest": f"{own['reports']}/backups.html", **store_options(own)}
        wanted["max_unverified"] = own["max_unverified"] or None
        facts["overview"] = ask(BACKUP_REPORT, wanted, check=True)
    elif store_options(own) or facts["backups"].get("error") == _UNREADABLE:
        facts["unread"] = facts["backups"].get("error") != "set_not_found"
    if _holds_nothing(ask, own, facts["backups"]):
        facts["empty"] = own["repository"]
    facts.update({"picture": comparison.picture_path(own), "saved_in": strays.place(own)})
    options, facts["unchecked"] = comparison.known_before(ask, own, facts["picture"])
    if facts.get("unread"):  # the finding about the backups has the cause
        facts["unchecked"] = [one for one in facts["unchecked"] if comparison.STORED_RECORDS not in one["objects"]]
    if facts["backups"].get("backups"):
        options.update(comparison.backups_in(own))
    options.update(sample_interval=own["sample_interval"], accounts=own["accounts"])
    facts["cluster"], left_out = _cluster(ask, options)
    facts["unchecked"] += left_out
    if has_failed(ran(facts.get("overview"))):
        why = f"Cannot inspect the older backup sets: {sentence_of(facts['overview'])}"
        facts["unchecked"].append(verdict.not_checked("the older backup sets", why))
    facts.update({"accounts": [one["name"] for one in own["accounts"]], "in_store": bool(store_options(own))})
    facts.update({"pictured": options["last_picture"], "given_up": options["given_up"], "accepts": own["given_up"]})
    facts["recoveries"] = mirrors.look(ask, own, facts)
    if own.get("kubernetes"):
        try:
            facts["kubernetes"] = StatefulSet(ask, own).look()
        except InputError as exc:
            facts["unchecked"].append(verdict.not_checked("the pods", f"Cannot inspect the pods. {exc}"))
            facts["kubernetes"] = pods.unreadable(own["kubernetes"])
    losses: list[SimulatedLoss] = []
    for one in own["simulate_loss"]:
        names = entries(str(one)) or [str(one)]
        found = checked(ask(CLUSTER_INFO, {"simulate_loss": names, "streams": False, "sample_interval": 0}))
        losses.append({**found, "asked": ", ".join(names)})
    facts["simulations"] = [one for one in losses if "simulation" in one]
    if own["site"]:
        try:
            facts["lag"] = site_status.proven_lag(ask, own)
        except InputError as exc:
            facts["lag_trouble"] = str(exc)
    # The next node of a workflow may not have this disk.
    return {**decide(facts), "picture": (facts["pictured"] or "") if facts["in_store"] else facts["picture"]}


def _holds_nothing(ask: Ask, own: Variables, backups: Backups) -> bool:
    """Whether there is no set because there is no backup at all. Otherwise the module's sentence says what is there."""
    if backups.get("error") != "path_not_backup":
        return backups.get("error") in NO_BACKUPS
    found = ask(BACKUP_INFO, {"path": own["repository"], "newest_only": True})
    return not has_failed(found) and not found["backups"]


def _cluster(ask: Ask, options: Json) -> tuple[Picture, list[Finding]]:
    """The cluster, and a finding for each option that had to be taken out of `options`. Raises InputError.

    On the worst day the last picture is damaged, or the accounts do not answer. The servers still answer.
    """
    left_out: list[Finding] = []
    while True:
        found = ask(CLUSTER_INFO, options)
        name = "last_picture" if found.get("error") == "invalid_picture" else "accounts"
        if not (has_failed(found) and options[name]):
            return checked(found), left_out
        why = f"{_WITHOUT[name]}: {sentence_of(found)}"
        if name == "accounts":
            names, remedy = [one["name"] for one in options[name]], "Correct assess_accounts."
            left_out.append(_finding("account_not_checked", "critical", names, why, remedy))
        else:
            left_out.append(verdict.not_checked(comparison.SAVED_STATE, why))
        options[name] = None


def decide(facts: Facts) -> Decision:
    """The findings about the cluster and its backups."""
    picture = ran(facts.get("cluster"))
    found: list[Finding] = [
        *mirrors.with_mirrors(map(_keeping_backups, picture.get("findings") or ()), facts.get("recoveries", ())),
        *_backup_findings(facts, picture),
        *_loss_findings(facts),
    ]
    found = [*_held_pod_findings(facts), *pods.with_pod_remedies(found, facts), *_site_findings(facts)]
    found += facts.get("unchecked") or ()
    found.sort(key=lambda one: _ORDER.get(one["severity"], 3))
    if any(one["id"] == _QUORUM_LOST for one in found):
        # No other remedy works before, and a new server could help to elect a second, empty cluster.
        first = cluster.quorum_lost(picture)
        found = [{**one, "remedy": first if one["id"] == _QUORUM_LOST else ""} for one in found]
    worst = found[0]["severity"] if found and found[0]["severity"] != "info" else "ok"
    return {"findings": found, "status": worst, "why_not_kept": why_not_kept(facts), "plan": [], "confirmed": True}


def _keeping_backups(finding: Finding) -> Finding:
    """The finding with a command that deletes nothing. The backup runbook would prune without a plan."""
    if finding["id"] != "stream_lost":
        return finding
    releasing, keeping = (commands.accept_loss(finding["objects"][0], release=one) for one in (True, False))
    instead = f"{keeping}. Retention keeps its last backup until you list the stream in backup_given_up"
    return {**finding, "remedy": finding["remedy"].replace(releasing, instead)}


def _finding(word: str, severity: str, objects: t.Sequence[str], detail: str, remedy: str) -> Finding:
    return {"id": word, "severity": severity, "objects": list(objects), "detail": detail, "remedy": remedy}


def _without_backups(empty: str | None, backups: Backups) -> Finding:
    """The finding if no backup could be listed. `empty`: the repository, if it is known to have none."""
    if empty:
        remedy = "Run a backup. If backups should exist, check the repository path and that it is mounted."
        return _finding("no_backups", "critical", [], f"There are no backups yet in {empty}.", remedy)
    if backups.get("error") == _UNREADABLE:
        return {**verdict.not_checked("the backups", sentence_of(backups)), "severity": "critical"}
    detail = sentence_of(backups) if backups else "The repository was not inspected."
    remedy = "" if backups.get("error") == "wrong_key" else "Run a backup, or correct the repository path."
    return _finding("no_backups", "critical", [], f"{detail} No stream was compared with a backup.", remedy)


def _ignored(facts: Facts) -> set[str]:
    return set(map(index_of(facts).of_input, facts.get("ignore_accounts") or ()))


def _without_login(facts: Facts) -> set[str]:
    """The accounts, with streams or with backups, that the backup runbook does not cover."""
    picture, stored = ran(facts.get("cluster")), newest_sets(facts).keys()
    if picture.get("scope") != "cluster" or "accounts" not in facts:
        return set()
    # Without a list, backups use the play's connection options, which can belong to any account that has backups.
    lacking = {*_with_streams(picture), *stored} if facts["accounts"] else _with_streams(picture) - stored
    return set(cluster.without_credentials(facts, lacking))


def _with_streams(picture: Picture) -> set[str]:
    streams: list[Stream | Holding] = [*(picture.get("streams") or ()), *(picture.get("only_on_dead") or ())]
    return {one["account"] for one in streams if not is_transient(one["stream"])}


def _account_of(finding: Finding) -> str:
    """The account of a finding about streams, or about the positions of consumers."""
    account = finding["objects"][0].rpartition(" > ")[0] if finding["objects"] else ""
    return account.rpartition(" > ")[0] if finding["id"] == POSITION_LOST else account


def _backup_findings(facts: Facts, cluster: Picture) -> list[Finding]:
    backups, ignored = ran(facts.get("backups")), _ignored(facts)
    lacking, used = _without_login(facts) - ignored, _with_streams(cluster)
    remedy = f"{_ADD_LOGIN}. If it needs no backups, add it to jetstream_ignore_accounts."
    found: list[Finding] = []
    if facts.get("empty") or not backups or has_failed(backups):
        found = [_without_backups(facts.get("empty"), backups)]
        lacking = lacking if facts.get("accounts") else set()
    else:
        for one in (*_of_newest(facts, cluster), *_unprotected(facts, cluster)):
            account = _account_of(one)
            # The backups of a deleted account can only get older.
            if account in ignored or (account in lacking - used and one["id"] != "backup_damaged"):
                continue
            found.append({**one, "remedy": remedy} if account in lacking and one["id"] in _NEXT else one)
        found += _trends(facts, ignored | (lacking - used))
    detail = "The account has streams but no login, so backups do not cover it."
    unnamed = (lacking & used) - {_account_of(one) for one in found if one["id"] in _NEXT}
    return [*found, *(_finding(_NO_LOGIN, "warning", [one], detail, remedy) for one in sorted(unnamed))]


def _of_newest(facts: Facts, cluster: Picture) -> list[Finding]:
    """The findings about the newest backup of each stream."""
    found: list[Finding] = []
    limit = float(facts.get("max_age") or 0)
    # Only the directory from before a rename has these.
    deleted = only_older(facts).keys() - {(one["account"], one["stream"]) for one in cluster.get("streams") or ()}
    for (account, name), one in sorted(newest_backups(facts).items()):
        if (account, name) in deleted:
            continue
        label = f"{account} > {name}"
        drilled = str((one.get("last_drill") or {}).get("damage") or "")
        if drilled or not one["valid"]:
            problems = drilled or "; ".join(str(problem["message"]) for problem in one["problems"][:2])
            found.append(
                _finding("backup_damaged", "critical", [label], problems, "Run a new backup, and keep the older sets.")
            )
        elif one.get("status") == "carried":
            detail = f"The newest backup was carried over and is {time_span(one.get('age'))} old: {one.get('reason')}"
            found.append(
                _finding("backup_carried", "critical", [label], detail, "Fix the cause, and run a new backup.")
            )
        elif (age := one.get("age")) is not None and limit and age > limit:
            detail = f"The backup was last up to date {time_span(age)} ago, but assess_max_age is {time_span(limit)}."
            found.append(_finding("backup_old", "warning", [label], detail, "Run a backup."))
    return found


def _trends(facts: Facts, skipped: t.Container[str]) -> t.Iterator[Finding]:
    index = index_of(facts)
    for problem in ran(facts.get("overview")).get("problems") or ():
        if problem["id"] in TRENDS and (account := index.of_stored(problem["account"])) not in skipped:
            remedy = "Verify the backups." if problem["id"] == "sets_unverified" else ""
            yield _finding(problem["id"], "warning", [account], problem["text"], remedy)
        elif problem["id"] == "backup_suspect" and (account := index.of_stored(problem["account"])) not in skipped:
            yield _finding(problem["id"], "warning", [f"{account} > {problem['stream']}"], problem["text"], "")


def _unprotected(facts: Facts, picture: Picture) -> t.Iterator[Finding]:
    """The findings about streams that have no backup."""
    stored, ignored = newest_backups(facts), _ignored(facts)
    known = {*(account for account, _name in stored), *newest_sets(facts)}
    bare: dict[str, list[str]] = {}
    unsupported: list[str] = []
    for one in picture.get("streams") or ():
        account, name = str(one["account"]), str(one["stream"])
        if (account, name) not in stored and account not in ignored and not is_transient(name):
            labels = bare.setdefault(account, []) if _has_snapshots(picture, one) else unsupported
            labels.append(f"{account} > {name}")
    for account, labels in sorted(bare.items()):
        where = "missing from the newest backup set" if account in known else "the account has no backups"
        remedy = "Run a backup that does not exclude the stream."
        yield _finding("backup_missing", "critical", labels, f"Not backed up: {where}.", remedy)
    if unsupported:
        detail = "Not backed up: before 2.15, nats-server cannot snapshot memory streams."
        remedy = "If you need the messages, mirror them to a stream with file storage, or upgrade to 2.15."
        yield _finding("backup_unsupported", "warning", unsupported, detail, remedy)


def _has_snapshots(picture: Picture, stream: Stream) -> bool:
    return stream.get("storage") != "memory" or all(one.memory_snapshots for one in cluster.lines_of(picture, stream))


def _loss_findings(facts: Facts) -> list[Finding]:
    found = []
    for result in facts.get("simulations", ()):
        one = result["simulation"]
        bad = [each for each in one["effects"] if each["effect"] in ("loses_quorum", "loses_data")]
        if one["safe"] and not bad:
            continue
        counts = ", ".join(
            f"{streams_or_consumers(number)} would {_FATES[fate]}" for fate, number in one["counts"].items() if number
        )
        listed = listing(f"{each['name']} ({each['effect'].replace('_', ' ')})" for each in bad)
        meta = one["meta"]
        text = (
            f"{meta['arithmetic']} {counts or 'The cluster has no streams'}.{f' At risk: {listed}.' if listed else ''}"
        )
        text = " ".join([text, *(one.get("unproven") or ())])
        severity = "warning" if meta["effect"] == "survives" else "critical"
        remedy = "Raise the replica count of the affected streams, or add a server."
        found.append(_finding("loss_simulated", severity, [_lost(result)], text, remedy))
    return found


def _lost(result: SimulatedLoss) -> str:
    """The servers of a simulated loss, with the tag that the user gave for them."""
    servers = result["simulation"]["lost"]
    names, asked = " and ".join(servers), result.get("asked", "")
    return names if asked in ("", ", ".join(servers)) else f"{asked} ({names})"


def _held_pod_findings(facts: Facts) -> list[Finding]:
    """The finding about pods that a killed run has left held back, if there are any."""
    held = pods.held_servers(facts)
    if not held:
        return []
    detail = " ".join(pods.describe(facts["kubernetes"], one) for one in held)
    remedy = "If that run was interrupted, repeat it. It resumes and releases the pod."
    return [_finding(HELD, "critical", held, detail, remedy)]


def _site_findings(facts: Facts) -> list[Finding]:
    """The findings about the second site."""
    if facts.get("lag"):
        return site_status.findings(facts["lag"])
    if not facts.get("lag_trouble"):
        return []
    detail = f"Cannot inspect the standby site: {facts['lag_trouble']}"
    return [_finding("standby_unseen", "critical", [], detail, "Start the standby site, or correct assess_site.")]


def why_not_kept(facts: Facts) -> str:
    """Why the picture may not replace the one before, which knows what is missing now; empty where it may."""
    picture = ran(facts.get("cluster"))
    meta = picture.get("meta")
    if not picture or picture.get("scope") != "cluster":
        return "only part of the cluster was visible"
    if any(one["id"] in comparison.LOSSES for one in picture.get("findings") or ()):
        return "streams have lost messages"
    # If the newest backup is from after that loss, only the saved state shows it. Deleting a consumer is routine.
    lost = (one for one in picture.get("findings") or () if one["id"] == POSITION_LOST and one.get("backup"))
    consumers = {label for one in lost for label in one["objects"]}
    if consumers and not consumers.isdisjoint(dict(cluster.groups(picture))):
        return "consumers have lost their positions"
    if picture.get("unloadable_streams"):
        return "servers cannot load some streams"
    if any(one["id"] in DIVERGED for one in picture.get("findings") or ()):
        return "servers have diverged or orphaned replicas"
    if cluster.left_out(picture):
        return "the meta group was formed without a surviving server"
    if meta is not None and not meta["has_quorum"]:
        return "the meta group has no quorum"
    if meta is not None and cluster.dead_members(picture):
        return "a server is unresponsive"
    if facts.get("unread"):
        # Later runs take a picture for proof that the backups before it show no loss.
        return f"the backups{' in the object store' if facts.get('in_store') else ''} could not be read"
    if any(comparison.STORED_RECORDS in one["objects"] for one in facts.get("unchecked") or ()):
        return "the previous state in the repository could not be read"
    silent = [cluster.label(one) for one in picture.get("servers") or () if _hides_streams(one)]
    return f"the streams on {listing(silent)} could not be listed" if silent else ""


def _hides_streams(server: Server) -> bool:
    """Whether a server may have streams that it did not list. Its JetStream goes off if its disk is full."""
    return not server.get("listed", True) if server["jetstream"] else bool(server.get("member"))


def _accepted_losses(facts: Facts) -> list[str]:
    """The accepted losses to save. Backups still have their messages."""
    if not facts["decision"]["why_not_kept"]:
        return given_up.to_keep(facts["given_up"], facts["cluster"])
    if not facts["accepts"]:
        return []
    # Another loss can still block the cluster state. Streams may be out of sight then, so no earlier entry is dropped.
    earlier = set(facts["given_up"]) - set(facts["accepts"])
    return sorted({*earlier, *given_up.to_keep(facts["accepts"], facts["cluster"])})


def files_to_keep(facts: Facts) -> dict[str, str]:
    """The accepted losses, and the picture if it may replace the one before."""
    if "why_not_kept" not in facts.get("decision", {}):
        return {}
    accepted = _accepted_losses(facts)
    note = json.dumps(stamped({"given_up": accepted}), indent=4)
    files = {f"{facts['reports']}/{given_up.FILE}": note} if accepted else {}
    if not facts["decision"]["why_not_kept"]:
        # A repository that is not mounted looks like one without backups. So this picture proves nothing about them.
        alone = {} if ran(facts.get("backups")).get("backups") else {"without_backups": True}
        state = {key: value for key, value in facts["cluster"].items() if key != "given_up_ids"}
        files[facts["picture"]] = json.dumps({**state, **alone})
    return files


def records_to_keep(facts: Facts) -> Json:
    """The same for a repository in an object store. One without backups gets nothing: its address may be wrong."""
    if not facts.get("in_store") or facts.get("empty") or not (files := files_to_keep(facts)):
        return {}
    state = files.get(facts["picture"], "")
    return {"state": state, "given_up": _accepted_losses(facts), "replaces": facts["given_up"]}


def _only_on_dead(facts: Facts, cluster: Picture) -> list[str]:
    """What would be back from the backups of what only a dead server holds, and what would not."""
    stored = newest_backups(facts)
    found = []
    for one in cluster.get("only_on_dead") or ():
        if one.get("consumer"):
            continue
        backup = stored.get((str(one["account"]), str(one["stream"])))
        if backup is None:
            found.append(f"{one['name']} has no backup.")
            continue
        text = f"{one['name']}: the backup was last up to date {time_span(backup.get('age'))} ago"
        missing = int(one.get("last_seq") or 0) - int(backup["last_seq"])
        if missing > 0:
            text += f". The saved cluster state shows {count(missing, 'newer message')}"
        found.append(f"{text}.")
    return found


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision, cluster = facts.get("decision", {}), ran(facts.get("cluster"))
    report: Draft = {"verb": "assess", "changed": False}
    if facts.get("failure"):
        return {**report, "failure": facts["failure"]}
    found = decision["findings"]
    report["results"] = [_result(one) for one in found if one["severity"] != "info"]
    troubles = [one["detail"] for one in facts.get("unchecked") or ()]
    report["warnings"] = [*module_warnings(cluster), *troubles, routes.warning(cluster)]
    if decision["why_not_kept"] and facts.get("reports"):
        earlier = f" The last healthy state remains in {facts['pictured']}." if facts.get("pictured") else ""
        report["warnings"].append(f"The cluster state was not saved because {decision['why_not_kept']}.{earlier}")
    report["evidence"] = _evidence(facts, cluster)
    report["next"] = _next(facts, found, cluster)
    if all(one["id"] != _QUORUM_LOST for one in found):
        report["next"][:0] = strays.steps(cluster.get("stray_copies") or (), str(facts.get("saved_in")))
        report["next"][:0] = strays.repairs(cluster.get("unloadable_streams") or ())
    report["streams"] = _streams(facts, cluster)
    report["details"] = {"findings": found, "status": decision["status"], "only_on_dead": cluster.get("only_on_dead")}
    unproven = _unproven(facts, cluster)
    report["details"]["unproven"] = list(unproven)
    counts = {word: sum(one["severity"] == word for one in found) for word in _NOUNS}
    if decision["status"] == "ok":
        ignored = _ignored(facts) & _with_streams(cluster)
        total = sum(one["account"] not in ignored for one in report["streams"])
        held = f"{count(total, 'stream')} {is_or_are(total)} backed up and fully replicated."
        skipped = [f"Ignored the backups of {listing(sorted(ignored))}."] if ignored else []
        report["sentence"] = " ".join(
            [
                "Found no problems.",
                held if total or ignored else "There are no streams.",
                *skipped,
                *_site_sentence(facts),
            ]
        ) + open_losses.describe_unproven(unproven)
    else:
        of_mirrors = {one["origin"]: one["detail"] for one in facts.get("recoveries", ())}
        report["causes"], outage, rest = causes.group(facts, found, of_mirrors)
        numbers = " and ".join(count(number, _NOUNS[word]) for word, number in counts.items() if number)
        if outage:
            report["sentence"] = f"{outage.title}. {_unavailable(cluster)}{numbers}."
            rest += [one for one in found if one["id"] == "dead_server_holdings_unknown"]
        else:
            first, *rest = rest
            named = verdict.named(first["id"], first["objects"])
            report["sentence"] = f"{numbers}. Most severe: {named}. {first['detail']}"
        # A simulated loss has not happened.
        rest = [one for one in rest if one["id"] != "loss_simulated"]
        if any(one["id"] == "no_backups" for one in rest) and (why := unreadable(ran(facts.get("backups")))):
            rest = [*(one for one in rest if one["id"] != "no_backups"), verdict.not_checked("the backups", why)]
        verdict.close(report, rest)
    wanted = facts.get("fail_on") or "none"
    if wanted != "none" and decision["status"] != "ok" and _ORDER[decision["status"]] <= _ORDER[wanted]:
        report.update({"failure": report["sentence"], "acted": True})
    report["outcome"] = "nothing_to_do" if decision["status"] == "ok" else "done"
    return report


def _unavailable(picture: Picture) -> str:
    """A sentence about the streams and consumers that have stopped; empty if none has."""
    held = (one["name"] for one in picture.get("only_on_dead") or () if not one.get("ephemeral"))
    names = listing([*held, *cluster.unavailable(picture)], 3)
    return f"Unavailable: {names}. " if names else ""


def _unproven(facts: Facts, cluster: Picture) -> dict[str, str]:
    """Why a loss cannot be ruled out, by the label of each such stream."""
    ignored = _ignored(facts)
    streams = (one for one in cluster.get("unproven") or () if one["account"] not in ignored)
    return {f"{one['account']} > {one['stream']}": one["cause"] for one in streams}


def _result(one: Finding) -> ResultEntry:
    objects = listing(one["objects"], 6) or NO_OBJECT
    return result_entry(str(one["id"]), objects, str(one["severity"]), f"{one['detail']} {one['remedy']}".strip())


def _evidence(facts: Facts, picture: Picture) -> list[str]:
    evidence = []
    if picture.get("meta"):
        evidence.append(cluster.arithmetic(picture))
    alive = [one for one in picture.get("servers") or () if one["alive"]]
    listed = listing((f"{one['name']} {one['version']}" for one in alive), 12)
    evidence.append(f"{count(len(alive), 'server')} responded: {listed}.")
    evidence += [*_pod_evidence(facts), *_only_on_dead(facts, picture)]
    for account, one in sorted(newest_sets(facts).items()):
        whole = "complete" if one["complete"] else "incomplete"
        evidence.append(
            f"{account}: the newest backup set {one['set']} is {whole} and was last up to date "
            f"{time_span(one['age'])} ago."
        )
    for result in facts.get("simulations", ()):
        simulation = result["simulation"]
        safe = "No data would be lost" if simulation["safe"] else "This failure would put data or availability at risk"
        evidence.append(f"Simulated loss of {_lost(result)}: {simulation['meta']['arithmetic']} {safe}.")
    evidence += _site_sentence(facts)
    return evidence + [str(sentence) for sentence in picture.get("missing") or ()]


def _next(facts: Facts, found: t.Sequence[Finding], picture: Picture) -> list[str]:
    if cluster.left_out(picture):
        return [f"# {cluster.finding(picture, 'survivor_left_out')['remedy']} Then: {PLAYBOOK}assess"]
    if go_on := _unfinished_runs(facts):
        return go_on
    if any(one["id"] == _QUORUM_LOST for one in found):
        return [*_before_repair(facts, picture), cluster.quorum_command(picture)]
    lacking, before_backup = _without_login(facts), [*_taken_directories(facts), *_before_backup(picture)]
    needed = {_account_of(one) for one in found if one["id"] in _NEXT or one.get("backup")} & lacking
    needed.update(one["objects"][0] for one in found if one["id"] == _NO_LOGIN)
    add = f"# Add a login for {listing(sorted(needed))} to jetstream_accounts or jetstream_credentials_dir."
    recoveries = facts.get("recoveries", ())
    commands = [*([add] if needed else []), *(step for one in recoveries for step in one["first"])]
    if any(one["id"] == "member_dead" for one in found):
        commands += _before_repair(facts, picture)
        commands += [run("node_loss", {"node_loss_server": name}) for name in cluster.dead_members(picture)]
    commands += comparison.restores_for(found)
    commands += [step for one in recoveries for step in one["steps"]]
    for one in found:
        known = _NEXT.get(str(one["id"])) if _account_of(one) not in lacking else None
        if one["id"] == "restore_unfinished":
            account, _arrow, stream = one["objects"][0].rpartition(" > ")
            commands.insert(0, finish(index_of(facts).for_command(account), stream))
        elif one["id"] == "stream_missing" and picture.get("scope") == "cluster":
            commands.append(
                f"# Start a server that matches the placement of {one['objects'][0]}, then: {PLAYBOOK}assess"
            )
        elif known and one["remedy"]:
            commands += [*(before_backup if known == "backup" else ()), PLAYBOOK + known]
    if any(one["steps"] for one in recoveries):
        # The set of a mirror has recorded the loss of its origin.
        commands.append(PLAYBOOK + "backup")
    accept = _acceptance(picture.get("findings") or ())
    return list(dict.fromkeys([*commands, *site_status.next_for(found), *accept]))


def _acceptance(found: t.Iterable[Finding]) -> list[str]:
    """The step for losses that were deliberate, or that nothing can undo."""
    losses = (*CERTAIN_LOSSES, *POSSIBLE_LOSSES, POSITION_LOST)
    labels = sorted({label for one in found if one["id"] in losses for label in one["objects"]})
    return [f"# To accept the loss instead: {run('assess', {'assess_given_up': labels})}"] if labels else []


def _before_repair(facts: Facts, picture: Picture) -> list[str]:
    """What a runbook about dead servers needs and assess does not. Without it, that runbook would refuse."""
    lacking = cluster.without_credentials(facts, cluster.unlisted_accounts(picture))
    steps = []
    if "accounts" in facts and (lacking or not facts["accounts"]):
        steps.append(f"# First add credentials for {listing(lacking) or 'all accounts'} to jetstream_accounts.")
    return steps


def _taken_directories(facts: Facts) -> list[str]:
    """A step for each entry whose backup would fail, because another account has had its name."""
    owners = directory_ids(ran(facts.get("backups")))
    return [
        f"# First change the name of {name} in jetstream_accounts: that directory belongs to account {owners[name]}."
        for name, account_id in index_of(facts).logins.items()
        if account_id and owners.get(name, account_id) != account_id
    ]


def _before_backup(cluster: Picture) -> list[str]:
    away = listing(one["name"] for one in cluster.get("only_on_dead") or () if not one.get("consumer"))
    return (
        [f"# Back up the available streams. Until the cluster is repaired, the backup fails for {away}:"]
        if away
        else []
    )


def _streams(facts: Facts, cluster: Picture) -> list[Json]:
    stored = newest_backups(facts)
    rows = []
    for one in cluster.get("streams") or ():
        backup = stored.get((str(one["account"]), str(one["stream"])), {})
        full = (backup.get("last_full_check") or {}).get("time")
        row = {key: one.get(key) for key in ("account", "stream", "messages", "last_seq", "num_replicas", "leader")}
        row.update(_lag_of(facts, one), whole=one.get("whole"), backup=backup.get("set"), backup_age=backup.get("age"))
        rows.append({**row, "backup_last_seq": backup.get("last_seq"), "verified": full or backup.get("verified")})
    return rows


def _pod_evidence(facts: Facts) -> list[str]:
    """The state of each pod that is not ready."""
    seen = facts.get("kubernetes") or {"servers": []}
    return [pods.describe(seen, one) for one in seen["servers"] if not (seen["pods"].get(one) or {}).get("ready")]


def _unfinished_runs(facts: Facts) -> list[str]:
    """The commands that plan the rest of the runs that hold pods back."""
    by_verb: dict[str, list[str]] = {}
    for server in pods.held_servers(facts):
        by_verb.setdefault(facts["kubernetes"]["pods"][server]["held_by"][0], []).append(server)
    found = []
    for verb, servers in by_verb.items():
        if verb == "node_loss":
            found += [commands.run(verb, {"node_loss_server": one, "node_loss_disk": "lost"}) for one in servers]
        elif verb == "quorum_loss":
            found.append(commands.run(verb, {"quorum_loss_dead": servers}))
        elif verb in ("replace_disks", "scale_down"):
            found.append(commands.run(verb, {f"{verb}_servers": servers}))
    return found


def _site_sentence(facts: Facts) -> list[str]:
    """The proven lag in a sentence for the runbook assess."""
    return [f"Standby site: {site_status.describe_lag(facts['lag'])}"] if facts.get("lag") else []


def _lag_of(facts: Facts, stream: Stream) -> Json:
    """The proven lag of a stream of the cluster, as more fields of an entry in a report's `streams`."""
    for one in site_status.mirrors(facts["lag"]) if facts.get("lag") else ():
        if one["stream"] != stream["stream"]:
            continue
        names = of_cluster(facts["cluster"]).names
        if names.get(facts["lag"].get("account_id", ""), one["account"]) == stream["account"]:
            return {"mirror": one["state"], "mirror_lag": one["lag_seconds"]}
    return {}


RUNBOOK = Runbook(
    look, conclude, files=files_to_keep, records=records_to_keep, stats={"status": "unknown", "picture": ""}
)
