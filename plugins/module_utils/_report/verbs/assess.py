# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook assess: what is wrong with the cluster and its backups, the worst first, and the next commands."""

from __future__ import annotations

import typing as t

from ..._files.names import is_transient
from ..._text import amounts
from ..commands import PLAYBOOK, replace_from, run
from ..facts import cluster as look
from ..facts import pod_advice, routes, strays
from ..facts.last_picture import why_not_kept
from ..facts.stored import account_named, newest_backups
from ..page.trends import TRENDS
from ..report import Json, sentence_of, texts
from .site_status import lag_of, next_for, second_site, seen

_ORDER = {"critical": 0, "warning": 1, "info": 2}
_FATES = {
    "survives": "survive",
    "loses_redundancy": "lose redundancy",
    "loses_quorum": "lose quorum",
    "loses_data": "lose data",
}
_QUORUM_LOST = "meta_quorum_lost"
_DIRECTORY = "# First set jetstream_repository to a directory: this runbook does not take an address."
#: What to run for a finding.
_NEXT = {
    **dict.fromkeys(("backup_missing", "backup_old", "backup_carried", "backup_damaged", "no_backups"), "backup"),
    "sets_stopped": "backup",
    "sets_unverified": "verify",
}


def decide(facts: t.Mapping[str, t.Any]) -> Json:
    """The findings about both. C(facts): C(cluster), C(backups), C(repository) (of modules), C(max_age), C(losses)."""
    cluster = look.given(facts, "cluster")
    found = [*(cluster.get("findings") or ()), *_backup_findings(facts, cluster), *_loss_findings(facts)]
    found = [*pod_advice.held_back(facts), *pod_advice.fitted(found, facts), *seen(facts)]
    found.sort(key=lambda one: _ORDER.get(one["severity"], 3))
    if any(one["id"] == _QUORUM_LOST for one in found):
        # No other remedy works before, and a new server could help to elect a second, empty cluster.
        first = look.quorum_lost(cluster)
        found = [{**one, "remedy": first if one["id"] == _QUORUM_LOST else ""} for one in found]
    worst = found[0]["severity"] if found and found[0]["severity"] != "info" else "ok"
    return {"findings": found, "status": worst, "why_not_kept": why_not_kept(facts), "plan": [], "confirmed": True}


def _finding(word: str, severity: str, objects: t.Sequence[str], detail: str, remedy: str) -> Json:
    return {"id": word, "severity": severity, "objects": list(objects), "detail": detail, "remedy": remedy}


def _backup_findings(facts: t.Mapping[str, t.Any], cluster: Json) -> list[Json]:
    backups = look.given(facts, "backups")
    if not backups or look.failed(backups):
        detail = sentence_of(backups) if backups else "Nothing is known about the repository."
        remedy = "" if backups.get("error") == "wrong_key" else "Back up, or correct the repository's path."
        return [_finding("no_backups", "critical", [], f"{detail} No stream was compared with a backup.", remedy)]
    found: list[Json] = []
    stored = newest_backups(facts)
    limit = float(facts.get("max_age") or 0)
    for (account, name), one in sorted(stored.items()):
        label = f"{account} > {name}"
        drilled = str((one.get("last_drill") or {}).get("damage") or "")
        if drilled or not one["valid"]:
            problems = drilled or "; ".join(str(problem["message"]) for problem in one["problems"][:2])
            found.append(
                _finding("backup_damaged", "critical", [label], problems, "Back up again, and keep older sets.")
            )
        elif one.get("status") == "carried":
            detail = f"Its backup is {span(one.get('age'))} old, and there is no later one: {one.get('reason')}"
            found.append(
                _finding("backup_carried", "critical", [label], detail, "Correct the reason, and back up again.")
            )
        elif one.get("age") is not None and limit and one["age"] > limit:
            detail = f"Its backup was last found current {span(one['age'])} ago; {span(limit)} are allowed."
            found.append(_finding("backup_old", "warning", [label], detail, "Back up."))
    for one in look.given(facts, "repository").get("problems") or ():
        if one["id"] in TRENDS:
            found.append(_finding(one["id"], "warning", [one["account"]], one["text"], ""))
    ids = cluster.get("account_ids") or {}
    known = {account for account, _name in stored} | {account_named(one, ids) for one in backups.get("sets") or ()}
    bare: dict[str, list[str]] = {}
    for account, name in ((str(one["account"]), str(one["stream"])) for one in cluster.get("streams") or ()):
        if (account, name) not in stored and not is_transient(name):
            bare.setdefault(account, []).append(f"{account} > {name}")
    for account, labels in sorted(bare.items()):
        where = "the newest set does not have it" if account in known else "the account has no backups"
        found.append(_finding("backup_missing", "critical", labels, f"No backup: {where}.", "Back up."))
    return found


def _only_on_dead(facts: t.Mapping[str, t.Any], cluster: Json) -> list[str]:
    """What would be back from the backups of what only a dead server holds, and what would not."""
    stored = newest_backups(facts)
    found = []
    for one in cluster.get("only_on_dead") or ():
        if one.get("consumer"):
            continue
        backup = stored.get((str(one["account"]), str(one["stream"])))
        if backup is None:
            found.append(f"{one['name']}: there is no backup of it.")
            continue
        text = f"{one['name']}: its backup was last found current {span(backup.get('age'))} ago"
        missing = int(one.get("last_seq") or 0) - int(backup["last_seq"])
        if missing > 0:
            text += f", and {look.count(missing, 'message')} that the last picture saw came after it"
        found.append(f"{text}.")
    return found


def span(seconds: t.Any) -> str:
    """A time span as people say it."""
    return "an unknown time" if seconds is None else amounts.duration(float(seconds))


def _loss_findings(facts: t.Mapping[str, t.Any]) -> list[Json]:
    found = []
    for result in _losses(facts):
        one = result["simulation"]
        bad = [each for each in one["effects"] if each["effect"] in ("loses_quorum", "loses_data")]
        if one["safe"] and not bad:
            continue
        counts = ", ".join(f"{number} would {_FATES[fate]}" for fate, number in one["counts"].items() if number)
        listed = look.listing(f"{each['name']} {each['effect'].replace('_', ' ')}" for each in bad)
        meta = one["meta"]
        text = f"{meta['arithmetic']} {counts or 'Nothing is stored'}{f': {listed}' if listed else ''}."
        text = " ".join([text, *(one.get("unproven") or ())])
        severity = "warning" if meta["effect"] == "survives" else "critical"
        remedy = "Give these streams more replicas, or add a server."
        found.append(_finding("loss_simulated", severity, [_lost(result)], text, remedy))
    return found


def _lost(result: t.Mapping[str, t.Any]) -> str:
    """The servers of a simulated loss, with the tag that the user gave for them."""
    servers = result["simulation"]["lost"]
    names, asked = " and ".join(servers), result.get("asked", "")
    return names if asked in ("", ", ".join(servers)) else f"{asked} ({names})"


def _losses(facts: t.Mapping[str, t.Any]) -> list[Json]:
    results = (facts.get("losses") or {}).get("results") or ()
    return [dict(result) for result in results if isinstance(result, t.Mapping) and "simulation" in result]


def conclude(facts: t.Mapping[str, t.Any]) -> Json:
    """The report. C(facts): those of L(decide), C(decision), C(fail_on), C(failure)."""
    decision, cluster = look.given(facts, "decision"), look.given(facts, "cluster")
    report: Json = {"verb": "assess", "changed": False}
    if facts.get("failure"):
        return {**report, "failure": facts["failure"]}
    found = decision["findings"]
    report["results"] = [_result(one) for one in found if one["severity"] != "info"]
    report["warnings"] = [*texts(cluster.get("warnings")), *(facts.get("troubles") or ()), routes.warning(cluster)]
    if decision["why_not_kept"] and facts.get("reports"):
        earlier = (
            f" {facts['reports']}/latest-picture.json keeps the last healthy one." if facts.get("pictured") else ""
        )
        report["warnings"].append(f"This picture was not saved, because {decision['why_not_kept']}.{earlier}")
    report["evidence"] = _evidence(facts, cluster)
    report["next"] = _next(facts, found, cluster)
    if all(one["id"] != _QUORUM_LOST for one in found):
        report["next"][:0] = strays.steps(cluster.get("stray_copies") or (), str(facts.get("saved_in")))
    report["streams"] = _streams(facts, cluster)
    report["details"] = {"findings": found, "status": decision["status"], "only_on_dead": cluster.get("only_on_dead")}
    counts = {word: sum(one["severity"] == word for one in found) for word in ("critical", "warning")}
    if decision["status"] == "ok":
        total = look.count(len(report["streams"]), "stream")
        report["sentence"] = " ".join([f"All is well. {total}, all backed up and whole.", *second_site(facts)])
    else:
        first = found[0]
        objects = f" ({look.listing(first['objects'], 3)})" if first["objects"] else ""
        numbers = " and ".join(f"{number} {word}" for word, number in counts.items() if number)
        report["sentence"] = f"{numbers}. Worst: {first['id'].replace('_', ' ')}{objects}. {first['detail']}"
    wanted = facts.get("fail_on") or "none"
    if wanted != "none" and decision["status"] != "ok" and _ORDER[decision["status"]] <= _ORDER[wanted]:
        report.update(failure=report["sentence"], acted=True)
    report["outcome"] = "nothing_to_do" if decision["status"] == "ok" else "done"
    return report


def _result(one: Json) -> Json:
    objects = look.listing(one["objects"], 6) or "-"
    return look.step(str(one["id"]), objects, str(one["severity"]), f"{one['detail']} {one['remedy']}".strip())


def _evidence(facts: t.Mapping[str, t.Any], cluster: Json) -> list[str]:
    evidence = []
    if cluster.get("meta"):
        evidence.append(look.arithmetic(cluster))
    alive = [one for one in cluster.get("servers") or () if one["alive"]]
    listed = look.listing((f"{one['name']} {one['version']}" for one in alive), 12)
    evidence.append(f"{look.count(len(alive), 'server')} answered: {listed}.")
    evidence += [*pod_advice.evidence(facts), *_only_on_dead(facts, cluster)]
    for one in (look.given(facts, "backups")).get("sets") or ():
        if one.get("newest"):
            whole = "complete" if one["complete"] else "not complete"
            evidence.append(
                f"{one['account']}: newest set {one['set']}, {whole}, last found current {span(one['age'])} ago."
            )
    for result in _losses(facts):
        simulation = result["simulation"]
        safe = "nothing is lost" if simulation["safe"] else "not safe"
        evidence.append(f"If {_lost(result)} died: {simulation['meta']['arithmetic']} {safe}.")
    evidence += second_site(facts)
    return evidence + [str(sentence) for sentence in cluster.get("missing") or ()]


def _next(facts: t.Mapping[str, t.Any], found: t.Sequence[Json], cluster: Json) -> list[str]:
    if look.left_out(cluster):
        return [f"# {look.finding(cluster, 'survivor_left_out')['remedy']} Then: {PLAYBOOK}assess"]
    if go_on := pod_advice.go_on(facts):
        return go_on
    if any(one["id"] == _QUORUM_LOST for one in found):
        return [*_before_repair(facts, cluster), look.quorum_command(cluster)]
    commands = replace_from(str(one["backup"]) for one in found if one.get("backup"))
    for one in found:
        known = _NEXT.get(str(one["id"]))
        if one["id"] == "member_dead":
            commands += _before_repair(facts, cluster)
            commands += [run("node_loss", {"node_loss_server": name}) for name in look.dead_members(cluster)]
        elif one["id"] == "stream_missing" and cluster.get("scope") == "cluster":
            commands.append(f"# Start a server that fits the placement of {one['objects'][0]}, then: {PLAYBOOK}assess")
        elif known and one["severity"] != "info":
            commands += [*(_before_backup(cluster) if known == "backup" else ()), PLAYBOOK + known]
    return list(dict.fromkeys([*commands, *next_for(found)]))


def _before_repair(facts: t.Mapping[str, t.Any], cluster: Json) -> list[str]:
    """What a runbook about dead servers needs and assess does not. Without it, that runbook would refuse."""
    ids = cluster.get("account_ids") or {}
    given = {ids.get(one, one) for one in facts.get("accounts") or ()}
    unknown = (one["objects"] for one in cluster.get("findings") or () if one["id"] == "dead_server_holdings_unknown")
    lacking = sorted({name for names in unknown for name in names} - given)
    steps = []
    if "accounts" in facts and (lacking or not given):
        steps.append(
            f"# First put the credentials of {look.listing(lacking) or 'all accounts'} into jetstream_accounts."
        )
    return [*steps, *([_DIRECTORY] if facts.get("at_place") else [])]


def _before_backup(cluster: Json) -> list[str]:
    away = look.listing(one["name"] for one in cluster.get("only_on_dead") or () if not one.get("consumer"))
    return [f"# This saves the other streams. It fails for {away} until that is repaired:"] if away else []


def _streams(facts: t.Mapping[str, t.Any], cluster: Json) -> list[Json]:
    stored = newest_backups(facts)
    rows = []
    for one in cluster.get("streams") or ():
        backup = stored.get((str(one["account"]), str(one["stream"])), {})
        full = (backup.get("last_full_check") or {}).get("time")
        row = {key: one.get(key) for key in ("account", "stream", "messages", "last_seq", "num_replicas", "leader")}
        row.update(lag_of(facts, one), whole=one.get("whole"), backup=backup.get("set"), backup_age=backup.get("age"))
        rows.append({**row, "backup_last_seq": backup.get("last_seq"), "verified": full or backup.get("verified")})
    return rows
