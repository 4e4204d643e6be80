# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares the streams with what was known before a loss: the backups, the last picture, and earlier restores.

Servers call a stream healthy, even if it came back empty. So every runbook compares before it says that all is well.
The same check of the cluster shows what a repair has left broken.
"""

from __future__ import annotations

import contextlib
import time
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import is_address
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.finding import (
    CERTAIN_LOSSES,
    POSITION_LOST,
    POSSIBLE_LOSSES,
)

from ..report import Draft, Json, Step, result_entry, sentence_of
from . import accounts, cluster, files, given_up, pods, records, restoring, strays, verdict
from .facts import ClusterFacts, Comparison
from .modules import CLUSTER_INFO, STAT, Ask, StoredRecords, ran
from .repository import source_options, store_options, stored_backups, unreadable
from .results import Finding, Picture
from .variables import ClusterVariables

#: Findings of a stream that has lost messages, or that no server has.
LOSSES = (*CERTAIN_LOSSES, "stream_missing")
#: Its server has the files, and has not loaded them.
UNLOADABLE = "stream_unloadable"
_RESTORING = ("restore", "node_loss", "quorum_loss", "cluster_loss", "salvage")
_PAUSE = 5.0
#: The option sample_interval for a look that only compares.
BRIEF = 1.0
SAVED_STATE = "the saved cluster state"
STORED_RECORDS = "the saved cluster state and the accepted losses in the repository"
#: Errors of a module that cannot use a picture.
UNUSABLE = ("invalid_picture", "newer_version")
#: A repair can cause these findings, so its message has their details and remedies.
_CONSEQUENCES = ("account_usage_stale", "meta_single_member")
_AWAY = "stream_only_on_dead_server"
#: Its account lists the stream, and no server has a copy.
_NOWHERE = "stream_missing"
_CLAIMS = ("done", "nothing_to_do")
#: `_unavailable` replaces these findings. It leaves out ephemeral consumers, and those of a stream that is down.
_OF_GROUPS = ("stream_quorum_lost", "stream_no_leader", "consumer_quorum_lost", "consumer_no_leader")
_OF_META = ("meta_quorum_lost", "meta_no_leader")


def picture_path(own: ClusterVariables) -> str:
    """The file in which the runbook assess keeps the last healthy picture."""
    return f"{own['reports']}/latest-picture.json"


def known_before(
    ask: Ask, own: ClusterVariables, picture: str, restored: t.Sequence[str] = ()
) -> tuple[Json, list[Finding]]:
    """Options of jetstream_cluster_info that name the picture and the accepted losses, and what could not be read.

    `restored`: by this run.
    """
    options, taken, unread = _known_on_host(ask, own, picture_path(own) if is_address(picture) else picture)
    options["given_up"] += restored
    try:
        stored = records.read(ask, own)
    except InputError as exc:
        return options, [verdict.not_checked(STORED_RECORDS, str(exc))]
    options["given_up"] += stored.get("given_up", ())
    if is_address(picture) or (picture == picture_path(own) and _is_newer(stored, taken)):
        options.update(last_picture=picture if is_address(picture) else own["repository"], **source_options(own))
    return options, unread


def _is_newer(stored: StoredRecords, on_host: float | None) -> bool:
    """Whether the repository has the newest cluster state. `on_host`: when this host saved one."""
    taken = stored.get("taken")
    return taken is not None and (on_host is None or taken > on_host)


def _known_on_host(ask: Ask, own: ClusterVariables, picture: str) -> tuple[Json, float | None, list[Finding]]:
    """The part of `known_before` that is in files, with the time of the picture."""
    directory, _slash, name = picture.rpartition("/")
    patterns = [name, given_up.FILE, *(f"{verb}-*.json" for verb in _RESTORING)]
    options: Json = {"last_picture": None, "given_up": list(own.get("given_up", ()))}
    try:
        found = files.find(ask, {"paths": list({own["reports"], directory}), "patterns": patterns})
    except InputError as exc:
        return options, None, [verdict.not_checked(SAVED_STATE, str(exc))]
    times = {one["path"]: one["mtime"] for one in found["files"]}
    # The host writes ~ as the whole path.
    taken = [times.pop(path) for path in list(times) if path.endswith(picture.lstrip("~"))]
    # Who ran them has confirmed what the backups could not bring back.
    since, reports, unread = max(taken, default=0), [], []
    for path in (path for path, time_of in times.items() if time_of > since or path.endswith(f"/{given_up.FILE}")):
        try:
            reports.append(files.read(ask, path))
        except InputError as exc:
            unread.append(verdict.not_checked("previously accepted losses", str(exc)))
    options["given_up"] += given_up.restored_by(reports)
    return {**options, "last_picture": picture if taken else None}, max(taken, default=None), unread[:1]


def backups_in(own: ClusterVariables, path: str = "") -> Json:
    """Options of jetstream_cluster_info that compare the streams with the repository, or with a `path` in it."""
    if is_address(own["repository"]):
        return {"place": path or own["repository"], **store_options(own)}
    return {"backups": [path or own["repository"]]}


def compare(ask: Ask, own: ClusterVariables, facts: ClusterFacts) -> None:
    """Add `compared`: the streams against what was known. A server calls a stream healthy that came back empty."""
    picture = own.get("last_picture") or picture_path(own)
    # A directory may have no backups. A place that cannot be read makes the comparison fail.
    stored = {} if store_options(own) else stored_backups(ask, own)
    backups = backups_in(own) if store_options(own) or stored.get("backups") else {}
    restored, runs = given_up.restored_now(facts.get("recovered")), facts.get("runs") or ()
    restored += given_up.with_ids(restoring.restored(runs), given_up.restored_ids(runs))
    known, unchecked = known_before(ask, own, picture, restored)
    if why := unreadable(stored):
        unchecked.append(verdict.not_checked("the backups", why))
    # One look does not tell a stray copy from a follower that has answered a moment after its leader.
    options = {**known, **backups, "sample_interval": BRIEF}
    # Only accounts list streams that no server has.
    options["accounts"] = own["accounts"]

    def whole(found: Picture) -> bool:
        # Waiting does not bring back a stream that the plan has yet to restore.
        planned = set() if facts.get("acted") else _objects(facts, facts["decision"]["plan"], found)
        wrong = (one for one in found.get("findings") or () if one["id"] in (*LOSSES, *strays.STRAYS))
        electing = any(one.get("has_quorum", True) for one in cluster.unavailable(found).values())
        return all(one["objects"][0] in planned for one in wrong) and (bool(planned) or not electing)

    # New replicas need some seconds to catch up, and to elect a leader.
    tries = 7 if facts.get("acted") else 2
    result, warnings = poll(lambda: ask(CLUSTER_INFO, options), whole, tries), []
    if result.get("error") == "set_not_found":
        options["place"], backups = None, {}
        result = poll(lambda: ask(CLUSTER_INFO, options), whole, tries)
    if result.get("error") in UNUSABLE and options["last_picture"] in (picture_path(own), own["repository"]):
        warnings.append(f"Continued without the saved cluster state: {sentence_of(result)}")
        unchecked.append(verdict.not_checked(SAVED_STATE, sentence_of(result)))
        options["last_picture"] = None
        result = poll(lambda: ask(CLUSTER_INFO, options), whole, tries)
    facts["compared"] = {"look": result, "sources": bool(options["last_picture"] or backups), "warnings": warnings}
    facts["compared"].update({"unchecked": unchecked, "saved_in": strays.place(own)})


def _objects(facts: ClusterFacts, plan: t.Iterable[Step], seen: Picture) -> set[str]:
    """The objects of a plan, as the findings in `seen` name them. A restore calls an account by its entry."""
    objects = {one["object"] for one in plan}
    if "infos" not in facts:
        return objects
    restore, index = t.cast("restoring.RestoreFacts", facts), accounts.of_cluster(seen)
    ids = accounts.source_ids(restore["sources"], restore["infos"]["results"])
    sources = {one["into"]: index.of_id(ids[one["account"]]) for one in restore["sources"]}
    targets = {entry: index.of_login(entry) for entry in sources}
    return {*given_up.with_ids(objects, sources), *given_up.with_ids(objects, targets)}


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
    if own.get("last_picture") and own["last_picture"] not in (path, own.get("repository")):
        return str(own["last_picture"])
    file, stored = ask(STAT, {"path": path}).get("stat") or {}, StoredRecords()
    with contextlib.suppress(InputError):
        stored = records.read(ask, own)
    if _is_newer(stored, file.get("mtime")):
        path = own["repository"]
    elif not file.get("exists"):
        return None
    tried = ask(CLUSTER_INFO, {"last_picture": path, "sample_interval": 0, **store_options(own)})
    return None if tried.get("error") in UNUSABLE else path


def missing(facts: ClusterFacts) -> list[Finding]:
    """The findings about streams that lack messages or have no live copy, by `compared` (roles/common)."""
    found = pods.with_pod_remedies(last_seen(facts).get("findings") or (), facts)
    return [one for one in found if one["id"] in (*CERTAIN_LOSSES, _AWAY, _NOWHERE, UNLOADABLE, *strays.STRAYS)]


def is_down(facts: ClusterFacts) -> bool:
    """Whether a stream, a durable consumer or the meta group has no quorum or no leader at the end of the run."""
    result = last_seen(facts)
    return bool(cluster.unavailable(result)) or any(one["id"] in _OF_META for one in result.get("findings") or ())


def add_to_report(
    facts: ClusterFacts, report: Draft, again: Json, *, about: t.Collection[str] = (), told: t.Collection[str] = ()
) -> Draft:
    """The report after the comparison `compared`. A run that says "done" fails if messages are missing, or `is_down`.

    `again`: the variables of a next run; it also takes the verb's variable `given_up`. `about`: the dead servers that
    the run repairs. `told`: the kinds of findings that its message has already.
    """
    compared = ran(facts.get("compared"))
    if report.get("failure"):
        return _after_failure(facts, report, about)
    if not compared:
        return report
    verb, claims = str(report["verb"]), report.get("outcome", "done") in _CLAIMS
    result, unchecked = last_seen(facts), list(compared.get("unchecked", ()))
    report["warnings"] = [*report.get("warnings", []), *compared.get("warnings", ())]
    # If the module failed, its result has no findings.
    if "findings" not in result:
        why = sentence_of(result)
        if not claims:
            return verdict.close(report, [verdict.not_checked("whether messages are missing", why)])
        text = f"Cannot compare the streams with the backups, so messages may be missing: {why}"
        report.update({"outcome": "failed", "sentence": f"{report.get('sentence') or ''} {text}".strip()})
        report["next"] = [*report.get("next", []), commands.run(verb, again)]
        return report
    if not compared.get("sources") and not unchecked:
        text = "Cannot check for missing messages: there is no backup and no saved cluster state."
        report["warnings"] = [*report.get("warnings", []), text]
        unchecked = [verdict.not_checked("whether messages are missing", "no backup and no saved cluster state")]
    found, left = missing(facts), [*_left_broken(facts, about, planned=not claims), *unchecked]
    if not claims:
        planned = _objects(facts, report.get("plan") or (), result)
        beside = [one for one in found if one["id"] in CERTAIN_LOSSES or one["objects"][0] not in planned]
        created = _objects(facts, (one for one in report.get("plan") or () if one["step"] == "create"), result)
        warnings = [
            verdict.as_warning(one)
            for one in beside
            if not (one["id"] == "stream_lost" and one["objects"][0] in created)
        ]
        report["warnings"] = [*report.get("warnings", []), *warnings]
        return verdict.close(
            report, (one for one in left if not (one["id"] in LOSSES and one["objects"][0] in planned))
        )
    possible = (verdict.as_warning(one) for one in left if one["id"] in POSSIBLE_LOSSES)
    report["warnings"] = [*report.get("warnings", []), *possible]
    dead = [name for one in left if one["id"] == "member_dead" for name in one["objects"]]
    dead += [name for group in cluster.unavailable(result).values() for name in cluster.dead_replicas(group)]
    if dead:
        report["next"] = [*report.get("next", []), *cluster.repair_steps(result, dead)]
    if is_down(facts):
        text = "".join(f" However, {one}" for one in cluster.stopped_streams(result)[:1])
        report.update({"outcome": "failed", "sentence": f"{report.get('sentence') or ''}{text}".strip()})
        report["next"] = [*report.get("next", []), commands.run("assess", {}), commands.run(verb, again)]
    for one in (one for one in left if one["id"] in _CONSEQUENCES):
        said = f"{one['detail']} {one['remedy']}"
        said = said if one["id"] == "meta_single_member" else f"{one['objects'][0]}: {said}"
        report["sentence"] = f"{report.get('sentence') or ''} {said}".strip()
        if one["severity"] == "critical":
            report.update({"outcome": "failed", "next": [*report.get("next", []), commands.run("assess", {})]})
    if found:
        _fail(report, found, compared, verb, again)
    return verdict.close(report, (one for one in left if one["id"] not in {*told, *(each["id"] for each in found)}))


def _unavailable(picture: Picture, repaired: t.Collection[str] = ()) -> list[Finding]:
    """A finding for each group that is down, unless that is only because the servers in `repaired` are dead."""
    found: list[Finding] = []
    for name, group in cluster.unavailable(picture).items():
        dead = {*cluster.dead_replicas(group)}
        if not (dead and cluster.all_among(dead, repaired)):
            kind = "stream" if "stream" in group else "consumer"
            word = f"{kind}_no_leader" if group.get("has_quorum", True) else f"{kind}_quorum_lost"
            found.append({"id": word, "severity": "critical", "objects": [name]})
    return found


def _left_broken(facts: ClusterFacts, about: t.Collection[str], *, planned: bool) -> list[Finding]:
    """The findings after the run. Those of a plan lack what it is to repair."""
    result = last_seen(facts)
    covered = {"member_dead", *(["meta_quorum_lost"] if planned else [])}
    alone = {
        one["name"] for one in result.get("only_on_dead") or () if planned and cluster.all_among(one["servers"], about)
    }
    others = [
        one
        for one in result["findings"]
        if one["id"] not in _OF_GROUPS
        and not (one["id"] in covered and cluster.all_among(one["objects"], about))
        and not (one["id"].endswith("_only_on_dead_server") and one["objects"][0] in alone)
    ]
    return [*_unavailable(result, about if planned else ()), *others]


def _after_failure(facts: ClusterFacts, report: Draft, about: t.Collection[str]) -> Draft:
    """Name the dead servers that a failed run was not about. They may be why it fails, also the next time."""
    before = ran(facts.get("cluster"))
    others = (
        [one for one in cluster.dead_members(before) if not cluster.matching(one, about)] if before.get("meta") else []
    )
    if not (others and facts.get("acted") and before["meta"]["has_quorum"]):
        return report
    report["next"] = [*cluster.repair_steps(before, others), *report.get("next", [])]
    return verdict.close(report, broken=[verdict.named("member_dead", others)])


def restores_for(found: t.Iterable[Finding]) -> list[str]:
    """The commands that bring back what these findings call lost."""
    by_time: dict[str, dict[str, str]] = {}
    consumers: dict[str, list[str]] = {}
    for one in (one for one in found if one.get("backup")):
        if one["id"] == POSITION_LOST:
            consumers.setdefault(one["backup"], []).extend(label.rpartition(" > ")[2] for label in one["objects"])
        else:
            by_time.setdefault(one.get("recovery_point", ""), {})[one["backup"]] = one.get("on_conflict", "")
    newest_first = sorted(by_time, key=lambda at: (not at, at), reverse=True)
    restores = [command for at in newest_first for command in commands.restore_from(by_time[at], before=at)]
    return [*restores, *commands.reset_consumers(consumers)]


def last_seen(facts: ClusterFacts) -> Picture:
    """The cluster at the end of the run, or the result of the module that failed to show it."""
    return ran(ran(facts.get("compared")).get("look"))


def _fail(report: Draft, found: t.Sequence[Finding], compared: Comparison, verb: str, again: Json) -> None:
    result = ran(compared.get("look"))
    labels = list(dict.fromkeys(str(one["objects"][0]) for one in found))
    names = listing(labels)
    text = f"Messages are missing from {names}. This runbook fails until that is resolved. Run the commands under next."
    report.update({"outcome": "failed", "sentence": f"{report.get('sentence') or ''} {text}".strip()})
    report["results"] = [
        *report.get("results", []),
        *(result_entry("compare", one["objects"][0], "failed", one["detail"]) for one in found),
    ]
    report["details"] = {**report.get("details", {}), "missing": labels}
    restores = restores_for(one for one in found if one["id"] in CERTAIN_LOSSES)
    nowhere = [
        f"# Start a server that matches the placement of {one['objects'][0]}, then: {commands.run('assess', {})}"
        for one in found
        if one["id"] == _NOWHERE
    ]
    away = {one["objects"][0] for one in found if one["id"] == _AWAY}
    dead = {
        str(server).removeprefix("peer ")
        for one in result.get("only_on_dead") or ()
        if one.get("name") in away
        for server in one.get("servers") or ()
    }
    gone = {name: commands.run("node_loss", {"node_loss_server": name, "node_loss_disk": "lost"}) for name in dead}
    starts = [f"# Start {name} with its disk. If the disk is lost: {command}" for name, command in sorted(gone.items())]
    # Neither a stray copy nor unloaded files go away by a confirmation.
    lost = list(dict.fromkeys(one["objects"][0] for one in found if one["id"] not in (*strays.STRAYS, UNLOADABLE)))
    given_up = (
        [f"# To accept the loss instead: {commands.run(verb, {**again, f'{verb}_given_up': lost})}"] if lost else []
    )
    again_or_not = [commands.run(verb, again), *given_up]
    saves = strays.steps(result.get("stray_copies") or (), str(compared.get("saved_in")))
    saves += strays.repairs(result.get("unloadable_streams") or ())
    report["next"] = [*report.get("next", []), *saves, *restores, *nowhere, *starts, *again_or_not]
