# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares the streams with what was known before a loss: the backups, the last picture, and earlier restores.

Servers call a stream healthy, even if it came back empty. So every runbook compares before it says that all is well.
"""

from __future__ import annotations

import time
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_address
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from ..report import Draft, Json, result_entry, sentence_of
from . import given_up, pods, restoring, strays
from .facts import ClusterFacts, Comparison
from .modules import BACKUP_INFO, CLUSTER_INFO, FIND, SLURP, STAT, Ask, checked, ran
from .repository import store_options
from .results import Finding, Picture
from .variables import ClusterVariables

#: Findings of a stream that has lost messages, or that no server has.
LOSSES = ("stream_lost", "stream_recreated", "stream_behind", "stream_missing")
_RESTORING = ("restore", "node_loss", "quorum_loss", "cluster_loss", "salvage")
_PAUSE = 5.0
#: The option sample_interval for a look that only compares.
BRIEF = 1.0
#: Errors of a module that cannot use a picture.
_UNUSABLE = ("invalid_picture", "newer_version")
_RESTORABLE = ("stream_lost", "stream_recreated", "stream_behind")
_AWAY = "stream_only_on_dead_server"
#: Its account lists the stream, and no server has a copy.
_NOWHERE = "stream_missing"
_CLAIMS = ("done", "nothing_to_do")


def picture_path(own: ClusterVariables) -> str:
    """The file in which the runbook assess keeps the last healthy picture."""
    return f"{own['reports']}/latest-picture.json"


def known_before(ask: Ask, own: ClusterVariables, picture: str, restored: t.Sequence[str] = ()) -> Json:
    """Options of jetstream_cluster_info that name the picture and the accepted losses. `restored`: by this run."""
    directory, _slash, name = picture.rpartition("/")
    patterns = [name, given_up.FILE, *(f"{verb}-*.json" for verb in _RESTORING)]
    found = checked(ask(FIND, {"paths": list({own["reports"], directory}), "patterns": patterns}))
    files = {one["path"]: one["mtime"] for one in found["files"]}
    # The host writes ~ as the whole path.
    taken = [files.pop(path) for path in list(files) if path.endswith(picture.lstrip("~"))]
    # Who ran them has confirmed what the backups could not bring back.
    since = max(taken, default=0)
    later = [path for path, time_of in files.items() if time_of > since or path.endswith(f"/{given_up.FILE}")]
    reports = [ask(SLURP, {"src": path}) for path in later]
    return {
        "last_picture": picture if taken else None,
        "given_up": [*own["given_up"], *given_up.restored_by(reports), *restored],
    }


def backups_in(own: ClusterVariables) -> Json:
    """Options of jetstream_cluster_info that compare the streams with the repository."""
    if is_address(own["repository"]):
        return {"place": own["repository"], **store_options(own)}
    return {"backups": [own["repository"]]}


def compare(ask: Ask, own: ClusterVariables, facts: ClusterFacts) -> None:
    """Add `compared`: the streams against what was known. A server calls a stream healthy that came back empty."""
    picture = own.get("last_picture") or picture_path(own)
    # A directory may have no backups. A place that cannot be read makes the comparison fail.
    listing = {"path": own["repository"], "newest_only": True}
    backups = backups_in(own) if store_options(own) or ask(BACKUP_INFO, listing).get("backups") else {}
    restored = given_up.restored_now(facts.get("recovered"))
    restored += restoring.restored(restoring.rows_of(facts.get("runs") or (), []))
    # One look does not tell a stray copy from a follower that has answered a moment after its leader.
    options = {**known_before(ask, own, picture, restored), **backups, "sample_interval": BRIEF}
    # Only accounts list streams that no server has.
    options["accounts"] = own["accounts"]

    # Waiting does not bring back a stream that the plan has yet to restore.
    planned = set() if facts.get("acted") else {one["object"] for one in facts["decision"]["plan"]}

    def whole(found: Picture) -> bool:
        wrong = (one for one in found.get("findings") or () if one["id"] in (*LOSSES, *strays.STRAYS))
        return all(one["objects"][0] in planned for one in wrong)

    # New replicas need some seconds to catch up.
    tries = 7 if facts.get("acted") else 2
    result, warnings = poll(lambda: ask(CLUSTER_INFO, options), whole, tries), []
    if result.get("error") in _UNUSABLE and options["last_picture"] == picture_path(own):
        warnings.append(f"The run went on without the last picture: {sentence_of(result)}")
        options["last_picture"] = None
        result = poll(lambda: ask(CLUSTER_INFO, options), whole, tries)
    facts["compared"] = {"look": result, "sources": bool(options["last_picture"] or backups), "warnings": warnings}
    facts["compared"]["saved_in"] = strays.place(own["repository"])


def poll(look: t.Callable[[], Picture], good: t.Callable[[Picture], bool], tries: int) -> Picture:
    """Look again every 5 seconds until the result is good; return the last one."""
    result = look()
    for _again in range(tries - 1):
        if good(result):
            break
        time.sleep(_PAUSE)
        result = look()
    return result


def picture_of(ask: Ask, own: ClusterVariables) -> str | None:
    """The option `last_picture` for modules: the file that the user names, or else the one that assess keeps.

    That of assess is left out if it is missing or damaged, so that it blocks no repair. `compare` warns of the damage.
    """
    path = picture_path(own)
    if own.get("last_picture") and own["last_picture"] != path:
        return str(own["last_picture"])
    if not (ask(STAT, {"path": path}).get("stat") or {}).get("exists"):
        return None
    tried = ask(CLUSTER_INFO, {"last_picture": path, "sample_interval": 0})
    return None if tried.get("error") in _UNUSABLE else path


def missing(facts: ClusterFacts) -> list[Finding]:
    """The findings about streams that lack messages or have no live copy, by `compared` (roles/common)."""
    found = pods.with_pod_remedies(_look(facts).get("findings") or (), facts)
    return [one for one in found if one["id"] in (*_RESTORABLE, _AWAY, _NOWHERE, *strays.STRAYS)]


def add_to_report(facts: ClusterFacts, report: Draft, again: Json) -> Draft:
    """The report after the comparison `compared`. If messages are missing, a run that says "done" fails.

    `again`: the variables of a next run; it also takes the verb's variable `given_up`.
    """
    compared = ran(facts.get("compared"))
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
            report.update({"outcome": "failed", "sentence": f"{report.get('sentence') or ''} {text}".strip()})
            report["next"] = [*report.get("next", []), commands.run(verb, again)]
        return report
    if not compared.get("sources"):
        text = "There is no backup and no last picture. So the run could not check whether messages are missing."
        report["warnings"] = [*report.get("warnings", []), text]
    found = missing(facts)
    if not claims:
        planned = {one["object"] for one in report.get("plan") or ()}
        beside = [one for one in found if one["id"] in _RESTORABLE or one["objects"][0] not in planned]
        warnings = [f"{one['objects'][0]}: {one['detail']} {one['remedy']}" for one in beside]
        report["warnings"] = [*report.get("warnings", []), *warnings]
    elif found:
        _fail(report, found, compared, verb, again)
    return report


def restores_for(found: t.Iterable[Finding]) -> list[str]:
    """The commands that bring back what these findings call lost."""
    return commands.restore_from({one["backup"]: one.get("on_conflict", "") for one in found if one.get("backup")})


def _look(facts: ClusterFacts) -> Picture:
    return ran(ran(facts.get("compared")).get("look"))


def _fail(report: Draft, found: t.Sequence[Finding], compared: Comparison, verb: str, again: Json) -> None:
    result = ran(compared.get("look"))
    labels = list(dict.fromkeys(str(one["objects"][0]) for one in found))
    names = listing(labels)
    text = f"But messages are missing in {names}. Run the commands under next. Until then, this runbook fails."
    report.update({"outcome": "failed", "sentence": f"{report.get('sentence') or ''} {text}".strip()})
    report["results"] = [
        *report.get("results", []),
        *(result_entry("compare", one["objects"][0], "failed", one["detail"]) for one in found),
    ]
    report["details"] = {**report.get("details", {}), "missing": labels}
    restores = restores_for(one for one in found if one["id"] in _RESTORABLE)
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
