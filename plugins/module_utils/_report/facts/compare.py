# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Streams that lack messages, by the backups and the last picture. No run may ignore them.

Servers call a stream healthy, even if it came back empty. So every runbook compares before it says that all is well.
"""

from __future__ import annotations

import typing as t

from ..._files.names import LOCK_STREAM, PROBES
from .. import commands
from ..report import Json, sentence_of
from . import cluster as look
from . import pod_advice, restoring, strays

_LOSSES = ("stream_lost", "stream_recreated", "stream_behind")
_AWAY = "stream_only_on_dead_server"
#: Its account lists the stream, and no server has a copy.
_NOWHERE = "stream_missing"
_CLAIMS = ("done", "nothing_to_do")


def missing(facts: t.Mapping[str, t.Any]) -> list[Json]:
    """The findings about streams that lack messages or have no live copy, by C(compared) (roles/common)."""
    found = pod_advice.fitted(_look(facts).get("findings") or (), facts)
    return [dict(one) for one in found if one["id"] in (*_LOSSES, _AWAY, _NOWHERE, *strays.STRAYS)]


def hold_to(facts: t.Mapping[str, t.Any], report: Json, again: t.Mapping[str, t.Any]) -> Json:
    """The report after the comparison C(compared). If messages are missing, a run that says "done" fails.

    C(again): the variables of a next run; it also takes the verb's variable C(given_up).
    """
    compared = look.given(facts, "compared")
    if not compared or report.get("failure"):
        return report
    verb, claims = str(report["verb"]), report.get("outcome", "done") in _CLAIMS
    result = _look(facts)
    report["warnings"] = [*report.get("warnings", []), *compared.get("warnings", ())]
    # If the module failed, its result has no findings.
    if "findings" not in result:
        if claims:
            why = sentence_of(result)
            text = f"But the streams could not be compared with the backups, so messages may be missing: {why}"
            report.update(outcome="failed", sentence=f"{report.get('sentence') or ''} {text}".strip())
            report["next"] = [*report.get("next", []), commands.run(verb, again)]
        return report
    if not compared.get("sources"):
        text = "There is no backup and no last picture. So the run could not check whether messages are missing."
        report["warnings"] = [*report.get("warnings", []), text]
    found = missing(facts)
    if not claims:
        planned = {one["object"] for one in report.get("plan") or ()}
        beside = [one for one in found if one["id"] in _LOSSES or one["objects"][0] not in planned]
        told = [f"{one['objects'][0]}: {one['detail']} {one['remedy']}" for one in beside]
        report["warnings"] = [*report.get("warnings", []), *told]
    elif found:
        _fail(report, found, compared, verb, again)
    return report


def _look(facts: t.Mapping[str, t.Any]) -> Json:
    return look.given(look.given(facts, "compared"), "look")


def _fail(
    report: Json, found: t.Sequence[Json], compared: t.Mapping[str, t.Any], verb: str, again: t.Mapping[str, t.Any]
) -> None:
    result = look.given(compared, "look")
    labels = list(dict.fromkeys(str(one["objects"][0]) for one in found))
    names = look.listing(labels)
    text = f"But messages are missing in {names}. Run the commands under next. Until then, this runbook fails."
    report.update(outcome="failed", sentence=f"{report.get('sentence') or ''} {text}".strip())
    report["results"] = [
        *report.get("results", []),
        *(look.step("compare", one["objects"][0], "failed", one["detail"]) for one in found),
    ]
    report["details"] = {**report.get("details", {}), "missing": labels}
    restores = commands.replace_from(one["backup"] for one in found if one["id"] in _LOSSES and one.get("backup"))
    nowhere = [
        f"# Start a server that fits the placement of {one['objects'][0]}, then: {commands.run('assess', {})}"
        for one in found
        if one["id"] == _NOWHERE
    ]
    away = {one["objects"][0] for one in found if one["id"] == _AWAY}
    dead = {
        str(server)
        for one in result.get("only_on_dead") or ()
        if one.get("name") in away
        for server in one.get("servers") or ()
    }
    gone = {name: commands.run("node_loss", {"node_loss_server": name, "node_loss_disk": "lost"}) for name in dead}
    starts = [f"# Start {name} with its disk. If it is gone: {command}" for name, command in sorted(gone.items())]
    # A stray copy does not go away by a confirmation.
    lost = list(dict.fromkeys(one["objects"][0] for one in found if one["id"] not in strays.STRAYS))
    given_up = [f"# If that is right: {commands.run(verb, {**again, f'{verb}_given_up': lost})}"] if lost else []
    again_or_not = [commands.run(verb, again), *given_up]
    saves = strays.steps(result.get("stray_copies") or (), str(compared.get("saved_in")))
    report["next"] = [*report.get("next", []), *saves, *restores, *nowhere, *starts, *again_or_not]


def beyond(facts: t.Mapping[str, t.Any], backups: t.Sequence[Json], runs: t.Sequence[Json]) -> list[Json]:
    """What the last picture of a lost cluster has, and neither the backups nor the live streams have.

    C(facts): of the runbook cluster_loss. C(runs): its restores.
    Without a picture, it names only the streams that a restore left out.
    """
    found: list[Json] = []
    pictured, cluster = facts.get("picture") or {}, look.given(facts, "cluster")
    ids = {**(cluster.get("account_ids") or {}), **(pictured.get("account_ids") or {})}
    stored = {(ids.get(one["account"], one["account"]), one["stream"]): one for one in backups}
    accounts = {ids.get(source["account"], source["account"]) for source in facts.get("sources") or ()}
    replaced = {
        (ids.get(run["source"]["into"], run["source"]["into"]), one["stream"])
        for run in runs or facts.get("previews") or ()
        for one in restoring.streams_of(run)
        if one["status"] in restoring.CHANGED
    }
    live = {(str(one["account"]), str(one["stream"])): one for one in cluster.get("streams") or ()}
    for one in pictured.get("streams") or () if backups else ():
        key = (str(one["account"]), str(one["stream"]))
        if key[0] not in accounts or not restoring.wanted(
            {"stream": key[1], "path": ""},
            facts.get("streams") or ["*"],
            [*(facts.get("exclude") or ()), LOCK_STREAM, PROBES],
        ):
            continue
        backup = stored.get(key)
        alive = live.get(key) if key not in replaced else None
        now = alive or backup
        entry: Json = {"account": key[0], "stream": key[1], "messages": int(one.get("messages") or 0)}
        if now is None:
            found.append({**entry, "reason": "the last picture has it, but there is no backup of it"})
            continue
        missing = int(one.get("last_seq") or 0) - int(now["last_seq"])
        if missing > 0:
            since = None if alive else now.get("current_at") or now.get("started_at")
            where = "the live stream ends before them" if alive else "they came after the backup"
            found.append(
                {
                    **entry,
                    "messages": missing,
                    "since": since,
                    "reason": f"{where}; by the last picture, there were at least so many",
                }
            )
    for run in runs:
        for one in restoring.streams_of(run):
            if one["status"] == "skipped" and "not backed up" in str(one.get("reason")):
                found.append(
                    {"account": run["source"]["account"], "stream": one["stream"], "reason": str(one["reason"])}
                )
    return found
