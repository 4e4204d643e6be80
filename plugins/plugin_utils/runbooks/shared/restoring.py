# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What restore and cluster_loss share: the chosen sets, the plan of a restore, and its results."""

from __future__ import annotations

import collections
import glob
import re
import time
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text, values
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Detail, details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import (
    account_of,
    is_account_id,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import SECOND, time_text, up_to_microsecond
from ansible_collections.natsops.jetstream.plugins.module_utils._render.expiry import expiry_effect, expiry_summary
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Selector

from ..report import (
    Draft,
    Json,
    Loss,
    ResultEntry,
    Step,
    Warnings,
    module_warnings,
    result_entry,
    sentence_of,
)
from . import files, given_up, verdict
from .facts import BaseDecision, ClusterFacts, RestoreRun, Source
from .modules import ACCOUNT_RESTORE, BACKUP_INFO, STREAM_RESTORE, Ask, Call, checked, each, has_failed
from .repository import account_path, damaged_newer_sets, store_login, store_options
from .results import Backup, Backups, BackupSet, Merge, Moment, Restore, RestoredStream
from .variables import ClusterVariables, logins

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


# Options that jetstream_stream_restore does not have.
_OF_ACCOUNTS = ("parallel", "stale")
#: More options of jetstream_account_restore that a runbook passes on. Each is the variable `<runbook>_<option>`, and a
#: key of `<runbook>_options`. A test compares the argument_specs of both roles with this list and with the module.
OPTIONS = (
    "config",
    "replicas",
    "placement",
    "storage",
    "drop_unsupported",
    "verify",
    "until",
    "since",
    "subjects",
    "exclude_subjects",
    "headers",
    "exclude_headers",
    "payload_match",
    "exclude_payload_match",
    "consumers_ahead",
    "redeliver",
    "allow_data_loss",
    "accept_loss_of",
    "temp_path",
    "parallel",
    "settle_timeout",
    "timeout",
    "stale",
    "safety_backup",
    "safety_path",
    "critical_warnings",
    "accept_warnings",
)
#: The runbooks with those variables, each with the ones that have a default. `<runbook>_options` overrides only these.
WITH_DEFAULT = {
    "restore": ("safety_backup", "safety_path", "critical_warnings", "accept_warnings"),
    "cluster_loss": ("safety_path",),
}
_PLANNED = re.compile(r"(?P<account>.+)/(?P<set>[^/@]+)@(?P<finished_at>[^/@]+)", re.DOTALL)
# The variables that select streams, with their defaults.
_MEANING: Json = {
    "path": "",
    "account": "",
    "into": "",
    "set": "",
    "planned_sets": {},
    "before": "",
    "streams": ["*"],
    "exclude": [],
    "consumers": [],
    "stream_name": "",
    "on_conflict": "fail",
    "push_accounts": [],
}
#: What the plan of an AWX workflow passes on to the approved job.
STATS: Json = {"sources": [], "planned_sets": {}}
# A plan with one of these needs on_conflict. A merge also finishes a stream that has newer messages than its backup.
_OVERWRITING = {"replace": ("would_replace",), "merge": ("would_replace", "would_merge", "would_finish")}
_OF_MERGES = ("redeliver", "allow_data_loss")
_DONE = ("created", "replaced", "merged", "finished")
CHANGED = (*_DONE, "would_create", "would_replace", "would_merge", "would_finish")


class RestoreVariables(ClusterVariables, total=False):
    set: str
    planned_sets: Json | list[str] | str
    stream_name: str
    on_conflict: str
    options: Json


class SourceBackup(Backup, total=False):
    """A backup with the account that it goes into."""

    into: str


class Infos(t.TypedDict, total=False):
    results: list[Backups]


class RestoreCall(t.TypedDict, total=False):
    """How the role restores a source. `intact`: streams that it leaves out, because they need nothing.

    `kind`: `account`, `stream`, or `none` if all are left out.
    """

    into: str
    kind: str
    options: Json
    #: Whether a stream of it copies from another account, which has to be restored first.
    linked: bool
    intact: list[RestoredStream]
    #: Of one backup that was chosen for a point in time. Its module sees no later set that confirms it.
    recovery_point: str
    warnings: list[Detail]


class RestoreDecision(BaseDecision, total=False):
    sources: list[Source]
    restores: list[RestoreCall]
    target: str
    #: The IDs of the accounts whose JWTs are pushed first.
    push: list[str]
    missing: list[str]
    backups: int


class RestoreFacts(ClusterFacts, total=False):
    set: str
    planned_sets: Json
    before: str
    streams: list[str]
    exclude: list[str]
    on_conflict: str
    options: Json
    #: The directories of accounts in the repository.
    stored: list[str]
    sources: list[Source]
    #: For each source: its backups, and its restore in check mode.
    infos: Infos
    previews: list[RestoreRun]
    #: Only if the run restores the other accounts anyway: why an account cannot be restored.
    blocked: dict[str, str]
    decision: ReadOnly[RestoreDecision]


class Restored(t.TypedDict, total=False):
    """What the tasks of the role registered."""

    restored: list[Restore]


class Row(t.TypedDict, total=False):
    """A stream in the report."""

    account: str
    stream: str
    status: str
    set: str
    messages: int | None
    last_seq: int | None
    consumers: int | None
    as_of: str | None
    #: Only of a point-in-time restore.
    recovery_point: str
    #: Only if the module has returned them.
    available_at: str
    replicated_at: str
    #: Only of a merge.
    returned: int
    kept: int
    held_seconds: float | None


F = t.TypeVar("F", bound=RestoreFacts)


def add_request(ask: Ask, own: RestoreVariables, facts: RestoreFacts) -> None:
    """Add what the runbooks that restore are asked for. For an object store, also the accounts with backups."""
    if store_options(own):
        # First, so that a store that does not answer is waited for only once.
        sets = checked(ask(BACKUP_INFO, {"path": own["repository"], "newest_only": True, **store_options(own)}))["sets"]
        facts["stored"] = list(dict.fromkeys(one["path"].split("/")[-2] for one in sets))
    facts.update({"repository": own["repository"], "set": own["set"], "before": own["before"]})
    facts.update({"streams": own["streams"], "exclude": own["exclude"]})
    facts.update({"on_conflict": own["on_conflict"], "options": {**own["options"], **plain_options(own)}})


def plain_options(own: t.Mapping[str, t.Any]) -> Json:
    """The options that the user has set as variables without a default. An empty dictionary removes the placement."""
    return {name: own[name] for name in without_default(own["verb"]) if own.get(name) not in (None, "", [])}


def without_default(verb: str) -> list[str]:
    """The OPTIONS that a runbook passes on only if they are set. No survey asks for them."""
    return [one for one in OPTIONS if verb in WITH_DEFAULT and one not in WITH_DEFAULT[verb]]


def add_stored(ask: Ask, own: RestoreVariables, facts: RestoreFacts) -> None:
    """Add the accounts with backups, unless they are known."""
    if "stored" not in facts:
        found = files.find(ask, {"paths": [own["repository"]], "file_type": "directory"})["files"]
        facts["stored"] = [one["path"].rpartition("/")[2] for one in found]


def preview(
    ask: Ask,
    own: RestoreVariables,
    facts: F,
    decide: t.Callable[[F], RestoreDecision],
    options: Json,
    predict: t.Callable[[str, list[SourceBackup]], Restore | None] = lambda _account, _backups: None,
) -> RestoreDecision:
    """The decision after a look at the sets, and after a restore in check mode.

    `predict` stands in for that restore if an account cannot connect yet.
    """
    facts["sources"] = decide(facts)["sources"]
    chosen = _choose(ask, own, [source["account"] for source in facts["sources"]])
    if "blocked" in facts:
        unusable = {account: sentence_of(info) for account, (_own, info) in chosen.items() if has_failed(info)}
        facts["blocked"].update({one["into"]: why for one in facts["sources"] if (why := unusable.get(one["account"]))})
        facts["sources"] = decide(facts)["sources"]
    chosen = {source["account"]: chosen[source["account"]] for source in facts["sources"]}
    found = [info for _variables, info in chosen.values()]
    if not all(one.get("backups") for one in found):
        add_stored(ask, own, facts)
        decide(facts)  # it refuses an account without backups, and names those that have some
    facts["infos"] = {"results": found}
    if store_options(own):
        # The module fetches each stream when its turn comes.
        options = {"temp_path": own["fetch_path"], **options, **({"as_of": own["as_of"]} if own["as_of"] else {})}
        facts["fetched_into"] = options["temp_path"]
    facts["planned_sets"] = {} if is_explicit(own) else _planned_sets(own, dict(zip(chosen, found)))
    backups: dict[str, list[SourceBackup]] = collections.defaultdict(list)
    for one in backups_of(facts, variable=f"{own['verb']}_streams"):
        backups[one["into"]].append(one)
    sources, linked = _origins_first(decide(facts)["sources"], [one for own in backups.values() for one in own])
    calls: list[RestoreCall] = []
    for source in sources:
        variables, info = chosen[source["account"]]
        calls.append(
            {**_call(source, variables, options, info), "into": source["into"], "linked": source["account"] in linked}
        )
    predicted = [predict(call["into"], backups[call["into"]]) for call in calls]
    asked = iter(
        _run(ask, own, [call for call, one in zip(calls, predicted) if not one], store_options(own), check=True)
    )
    previews: list[RestoreRun] = []
    restores: list[RestoreCall] = []
    for source, call, result in zip(sources, calls, [one or next(asked) for one in predicted]):
        if "blocked" in facts and has_failed(result) and not result.get("streams"):
            facts["blocked"][source["into"]] = sentence_of(result)
            continue
        previews.append({"source": source, "result": _with_recovery_point(call, result)})
        restores.append(_as_planned(call, result))
    facts["previews"] = previews
    return {**decide(facts), "sources": [run["source"] for run in previews], "restores": restores}


def restore(ask: Ask, own: RestoreVariables, facts: RestoreFacts, _earlier: object) -> Restored:
    """Carry out the restores of the plan."""
    calls = [one for one in facts["decision"]["restores"] if one["kind"] != "none"]
    return {"restored": _run(ask, own, calls, store_login(own), check=False)}


def _run(ask: Ask, own: RestoreVariables, calls: t.Sequence[RestoreCall], store: Json, *, check: bool) -> list[Restore]:
    """The plan is stored, so it has none of the logins that are added here."""
    login, system = logins(own), own["system"] or None
    # Only a restore of one source can be under another name.
    module = STREAM_RESTORE if calls and calls[0]["kind"] == "stream" else ACCOUNT_RESTORE

    def call(one: RestoreCall) -> Call:
        # Another account could take the storage that a replaced stream frees for a moment.
        alone = not check and (one["linked"] or one["options"]["on_conflict"] in _OVERWRITING)
        return Call(one["into"], {**one["options"], "system": system, **store}, login(one["into"]), alone)

    return each(ask, module, map(call, calls), check=check)


def _origins_first(sources: list[Source], backups: t.Iterable[SourceBackup]) -> tuple[list[Source], set[str]]:
    """The restore of a mirror or a sourcing stream waits for its origin, which can be in another account.

    Also returns the accounts with such a stream.
    """
    if len(sources) < 2:
        return sources, set()
    # Ansible would compile much of the repository package in every run of every runbook.
    from ansible_collections.natsops.jetstream.plugins.module_utils._restore import order  # noqa: PLC0415

    configs: dict[str, list[t.Mapping[str, t.Any]]] = {one["account"]: [] for one in sources}
    for one in (one for one in backups if one["account"] in configs):
        configs[one["account"]].append(one.get("config") or {})
    levels = order.account_levels(configs)
    linked = {account for account, own in configs.items() if any(map(order.external_origins, own))}
    return sorted(sources, key=lambda one: levels[one["account"]]), linked


def is_explicit(request: RestoreVariables | RestoreFacts) -> bool:
    """Whether the user has chosen a backup set or a point in time."""
    return bool(request.get("before")) or request.get("set") not in ("", "latest", None)


def _choose(ask: Ask, own: RestoreVariables, accounts: t.Sequence[str]) -> dict[str, tuple[RestoreVariables, Backups]]:
    """The variables that select each account's backups, and those backups. An earlier plan fixes what is the latest."""
    given = {} if is_explicit(own) else _given_sets(own)
    planned = {account: given[account] for account in accounts if given.get(account) is not None}
    for account, one in planned.items():
        if not (isinstance(one, dict) and one.get("set") and one.get("finished_at")):
            raise InputError(f"{own['verb']}_planned_sets has no set and finished_at for {account}. Run a new plan.")
    chosen = dict.fromkeys(accounts, own)
    chosen.update({account: {**own, "set": one["set"]} for account, one in planned.items()})
    found = _stored(ask, chosen)
    # A continuous backup has superseded the set with one that also has later changes.
    superseded: dict[str, RestoreVariables] = {
        account: {**own, "set": "", "before": one["finished_at"]}
        for account, one in planned.items()
        if not has_failed(found[account]) and set_of(found[account]) != one["set"]
    }
    chosen.update(superseded)
    found.update(_stored(ask, superseded))
    return {account: (chosen[account], found[account]) for account in accounts}


def _given_sets(own: RestoreVariables) -> Json:
    """`planned_sets` by account. A workflow passes it on like this, and a command as `planned_entries`."""
    given = own.get("planned_sets") or {}
    if isinstance(given, dict):
        return given
    found: Json = {}
    for entry in map(str, given) if isinstance(given, list) else values.entries(str(given)):
        if not (parts := _PLANNED.fullmatch(entry)):
            raise InputError(f"{own['verb']}_planned_sets: {entry!r} is not ACCOUNT/SET@TIME. Run a new plan.")
        found[parts["account"]] = {"set": parts["set"], "finished_at": parts["finished_at"]}
    return found


def planned_entries(planned: t.Mapping[str, Json]) -> list[str]:
    """`planned_sets` for a command."""
    return [f"{account}/{one['set']}@{one['finished_at']}" for account, one in planned.items()]


def _planned_sets(own: RestoreVariables, infos: t.Mapping[str, Backups]) -> Json:
    """The value of `planned_sets` with which a later run restores the same backups."""
    given = _given_sets(own)
    return {
        account: given.get(account) or {"set": name, "finished_at": time_text(_finished(one))}
        for account, info in infos.items()
        if (name := set_of(info))
        for one in info["sets"]
        if one["set"] == name and one.get("finished_at")
    }


def _finished(one: BackupSet) -> int:
    """When a set was finished, in server time."""
    return values.moment(one["finished_at"], "finished_at") + round(one.get("clock_offset", 0) * SECOND)


def _stored(ask: Ask, chosen: t.Mapping[str, RestoreVariables]) -> dict[str, Backups]:
    """The backups of each account in its chosen set. A directory that jetstream_salvage wrote has them without sets."""
    paths = {account: account_path(own["repository"], account) for account, own in chosen.items()}

    def call(account: str, own: RestoreVariables) -> Call:
        which = {"set": own["set"] if own["set"] or own["before"] else "latest", "before": own["before"]}
        return Call(account, {"path": paths[account], **which, **store_options(own)})

    found = dict(zip(chosen, each(ask, BACKUP_INFO, map(call, chosen, chosen.values()))))
    empty = [
        account
        for account, own in chosen.items()
        if not (found[account].get("backups") or own["set"] or own["before"] or store_options(own))
    ]
    plain = zip(empty, each(ask, BACKUP_INFO, (Call(account, {"path": paths[account]}) for account in empty)))
    return {**found, **{account: one for account, one in plain if one.get("backups") and not one.get("sets")}}


def _as_planned(call: RestoreCall, preview: Restore) -> RestoreCall:
    """The call, so that it neither replaces nor merges a stream that changes after the plan: nobody confirmed that."""
    options, streams = call["options"], preview.get("streams") or [preview]
    if "reset_consumers" in options:
        return _resets_as_planned(call, streams)
    if options["on_conflict"] not in _OVERWRITING:
        return call
    if all(one.get("status") in ("unchanged", "skipped") for one in streams):
        return {**call, "kind": "none", "intact": list(streams)}
    planned = [one["stream"] for one in streams if one.get("status") in _OVERWRITING[options["on_conflict"]]]
    if not planned:
        options = {**{key: value for key, value in options.items() if key not in _OF_MERGES}, "on_conflict": "fail"}
    elif call["kind"] == "account":
        # In one call: an origin keeps its consumers only for the mirrors that exist or are restored with it.
        options = {**options, "on_conflict_streams": planned}
    intact = [one for one in streams if one.get("status") == "unchanged"]
    exclude = [*(options.get("exclude") or ()), *(glob.escape(one["stream"]) for one in intact)]
    return {**call, "options": {**options, "exclude": exclude} if intact else options, "intact": intact}


def _resets_as_planned(call: RestoreCall, streams: t.Sequence[RestoredStream]) -> RestoreCall:
    """The call for only the streams whose consumers the plan changes. It drops messages only if the plan does."""
    planned = [one for one in streams if one.get("status") == "would_reset"]
    intact = [one for one in streams if one.get("status") == "unchanged"]
    if not planned:
        return {**call, "kind": "none", "intact": intact}
    consumers = [(one["stream"], each) for one in planned for each in one["consumers_reset"]]
    options = {
        **call["options"],
        "reset_consumers": [f"{stream} > {one['consumer']}" for stream, one in consumers],
        "allow_data_loss": any(one["dropped"] for _stream, one in consumers),
    }
    return {**call, "options": options, "intact": intact}


def _call(source: Source, own: RestoreVariables, options: Json, info: Backups) -> RestoreCall:
    """Which module restores a source, an account or one stream under another name, and with what options."""
    if source.get("consumers"):
        # The plan has to count what a queue would drop. The runbook asks for the consent.
        options = {**options, "reset_consumers": source["consumers"], "allow_data_loss": True}
    if not source["stream_name"]:
        wanted = {key: own[key] for key in ("streams", "exclude", "on_conflict")}
        which = {"before": _until_now(own["before"], info)} if own["before"] else {"set": source["set"]}
        return {"kind": "account", "options": {**options, **wanted, "path": source["path"], **which}}
    some = {key: value for key, value in options.items() if key not in _OF_ACCOUNTS}
    by_name = {one["path"].rpartition("/")[2]: one for one in info["backups"]}
    backup = by_name[one_of(own["streams"][0], by_name, "restore_streams")]
    own_name = {"path": backup["path"], "stream": source["stream_name"], "on_conflict": own["on_conflict"]}
    if own["before"] and backup.get("increments"):
        some.setdefault("until", own["before"])
    call: RestoreCall = {"kind": "stream", "options": {**some, **own_name}}
    last = backup.get("current_at") or backup.get("started_at")
    if own["before"] and last and "until" not in options:
        requested, reached = values.moment(own["before"], "before"), values.moment(last, "current_at")
        # Ansible would compile much of the repository package in every run of every runbook.
        from ansible_collections.natsops.jetstream.plugins.module_utils._repository import window  # noqa: PLC0415

        call["recovery_point"] = time_text(min(requested, reached))
        call["warnings"] = (
            [window.Behind(last).warning(source["stream_name"]).to_result()] if reached < requested else []
        )
    return call


def _until_now(before: str, info: Backups) -> str:
    """A point in time that is yet to come would also choose a set that is finished after the plan."""
    # The controller's clock can be behind the servers'.
    finished = (_finished(one) for one in info["sets"] if one.get("finished_at"))
    checked = (values.moment(at, "current_at") for one in info["backups"] if (at := one.get("current_at")))
    now = max([time.time_ns(), *finished, *checked])
    return before if values.moment(before, "before") <= now else time_text(up_to_microsecond(now))


def _with_recovery_point(call: RestoreCall, result: Restore) -> Restore:
    own = result.get("warning_details") or []
    if "recovery_point" not in call or has_failed(result) or any(one["code"] == "moment_between" for one in own):
        return result
    warnings = [*(one for one in own if one["code"] != "older_backup"), *call["warnings"]]
    return {**result, "recovery_point": call["recovery_point"], "warning_details": warnings}


def take_results(facts: RestoreFacts, done: Restored) -> None:
    """Add `runs`: the restore of each source."""
    decision = facts.get("decision") or {}
    facts["runs"] = []
    results = iter(done.get("restored", ()))
    for source, call in zip(decision.get("sources") or (), decision.get("restores") or ()):
        result: Restore | None = {"streams": []} if call.get("kind") == "none" else next(results, None)
        if result is None:
            break
        if call.get("intact") and "streams" in result:
            result = {**result, "streams": sorted((*result["streams"], *call["intact"]), key=lambda one: one["stream"])}
        facts["runs"].append({"source": source, "result": _with_recovery_point(call, result)})
    if facts.get("on_conflict") in _OVERWRITING:
        _explain_conflicts(facts["runs"], facts["previews"])


def _explain_conflicts(runs: t.Sequence[RestoreRun], previews: t.Sequence[RestoreRun]) -> None:
    """Reword the conflicts that the plan did not have. The module advises an option that the user has set already."""
    failed = {label(run, one) for run in previews for one in streams_of(run) if one["status"] == "failed"}
    for run in runs:
        for one in streams_of(run):
            if one.get("error") == "stream_exists" and label(run, one) not in failed:
                one["reason"] = (
                    "the stream was created or changed after the plan, so it was not overwritten. Review a new plan."
                )


def chosen_variables(facts: t.Mapping[str, t.Any], verb: str) -> Json:
    """The variables that say what to restore. The next run needs them too."""
    chosen = {one: facts[one] for one in _MEANING if facts.get(one) and facts[one] != _MEANING[one]}
    if "planned_sets" in chosen:
        chosen["planned_sets"] = planned_entries(chosen["planned_sets"])
    chosen.update({name: value for name, value in (facts.get("options") or {}).items() if name in OPTIONS})
    return {f"{verb}_{name}": value for name, value in chosen.items()}


def check_options(options: Json, name: str) -> None:
    """Raise InputError for an option that is not passed on."""
    odd = sorted(set(options) - set(OPTIONS))
    if odd:
        valid = ", ".join(map(repr, OPTIONS))
        raise InputError(f"{name} does not support {', '.join(map(repr, odd))}. Valid options: {valid}.")


def check_stored(account: str, stored: t.Sequence[str], repository: str, name: str) -> None:
    """Raise InputError if the repository has no backups of an account. It names the accounts with backups.

    `stored`: names of directories. An account may have its sets under its name or its id: the module sees which.
    """
    if not stored:
        raise InputError(f"There are no backups in {repository}. Check the repository, or make a backup first.")
    accounts = sorted(account_of(one, (account,)) for one in stored)
    if not any(is_account_id(one) for one in (account, *accounts)):
        one_of(account, accounts, name)


def backups_of(facts: RestoreFacts, *, variable: str) -> list[SourceBackup]:
    """The backups in the chosen set of each source, with `account` and `into`; those of the streams asked for.

    Raises InputError with the module's sentence where a set was not found, and for a stream that no set has.
    """
    every: list[SourceBackup] = []
    for source, info in zip(facts["sources"], facts["infos"]["results"]):
        if has_failed(info):
            raise InputError(sentence_of(info))
        every += [{**one, "account": source["account"], "into": source["into"]} for one in info["backups"]]
    names = [str(one.get("stream") or one["path"].rsplit("/", 1)[-1]) for one in every]
    known = set(names)
    selector = Selector(known, facts.get("streams") or ["*"], facts.get("exclude") or [])
    for name in selector.missing:
        one_of(name, sorted(known), variable)
    found = [one for name, one in zip(names, every) if name in selector]
    if not found:
        raise InputError(
            f"No backed-up stream matches {variable}. Available streams: {text.listing(sorted(known), 20)}."
        )
    return found


def set_of(info: Backups) -> str:
    """The name of the newest set that was looked into; empty where it could not be."""
    names = {str(one["set"]) for one in info.get("backups") or () if one.get("set")}
    if names:
        return max(names)
    return next((str(one["set"]) for one in info.get("sets") or () if one.get("newest")), "")


def chosen_sources(facts: RestoreFacts, backups: t.Sequence[SourceBackup]) -> list[Source]:
    """The sources with a wanted stream, each with its `set`, and with the `path` of all its sets."""
    having = {one["account"] for one in backups}
    return [
        {**source, "set": set_of(info), "path": info["path"]}
        for source, info in zip(facts["sources"], facts["infos"]["results"])
        if source["account"] in having
    ]


def streams_of(run: RestoreRun) -> list[RestoredStream]:
    """The results of a restore for each stream."""
    result = run["result"]
    if "streams" in result:
        return list(result["streams"])
    return [result] if result.get("status") else []


def lacking(runs: t.Sequence[RestoreRun]) -> list[str]:
    """Streams that were left alone although they lack messages of their backup: queues whose work may be finished."""
    found = ((run, one) for run in runs for one in streams_of(run) if one["status"] == "unchanged")
    return [label(run, one) for run, one in found if "messages_gone" in (one.get("warning_kinds") or ())]


def describe_lacking(names: t.Sequence[str]) -> str:
    """The end of a sentence about the streams of `lacking`; empty without any."""
    return f" Some backed-up messages are no longer in {text.listing(names, 4)}. See the warnings." if names else ""


def close(report: Draft, facts: RestoreFacts, runs: t.Sequence[RestoreRun], broken: t.Iterable[str] = ()) -> Draft:
    """Name the streams that these restores cannot restore, have not compared in full, or leave without all replicas.

    Also name what expires, and the damaged sets that would have been the newest.
    """
    if runs and facts.get("set", "") in ("", "latest") and not facts.get("before"):
        broken = [*(one for info in facts["infos"]["results"] for one in damaged_newer_sets(info)), *broken]
    streams = {label(run, one): one for run in runs for one in streams_of(run)}

    def having(kind: str) -> list[str]:
        return [name for name, one in streams.items() if kind in (one.get("warning_kinds") or ())]

    failed = [name for name, _why in failures_of(runs)]
    left = {
        # The message of a failure has the first one.
        "not_restored": failed if len(failed) > 1 or not report.get("failure") else [],
        "replicas_behind": having("replicas_behind"),
    }
    warnings = details(warnings_of(runs))
    report["warnings"] = [*report.get("warnings", ()), *warnings]
    report["evidence"] = [*report.get("evidence", ()), *_recovery_times(streams)]
    verdict.append(report, expiry_summary(streams, warnings))
    partly = text.listing(having("not_compared"), 3)
    return verdict.close(
        report,
        broken=[*(verdict.named(word, names) for word, names in left.items() if names), *broken],
        unchecked=[f"parts of {partly} (see the warnings)"] if partly else [],
    )


def _recovery_times(streams: t.Mapping[str, RestoredStream]) -> list[str]:
    """When the restored streams took messages again, and when they were fully replicated."""
    restored = {name: one for name, one in streams.items() if one.get("available_at")}
    if not restored:
        return []
    available = max(one["available_at"] for one in restored.values())
    said = f"The restored streams were available to applications at {available}."
    if unseen := [name for name, one in restored.items() if not one.get("replicated_at")]:
        return [f"{said} Full replication was not confirmed for {text.listing(unseen, 4)}."]
    replicated = max(one["replicated_at"] for one in restored.values())
    later = (values.moment(replicated, "replicated_at") - values.moment(available, "available_at")) / SECOND
    return [f"{said} They were fully replicated {text.duration(later)} later."]


def describe_skipped(rows: t.Iterable[Row]) -> str:
    """The end of a sentence about the streams that are left out; empty without any."""
    names = [f"{row['account']} > {row['stream']}" for row in rows if row["status"] == "skipped"]
    return f" Skipped: {text.listing(names, 4)}." if names else ""


def label(run: RestoreRun, one: RestoredStream) -> str:
    """The stream in its account."""
    return f"{run['source']['into']} > {one['stream']}"


def plan_of(runs: t.Sequence[RestoreRun], backups: t.Sequence[Backup]) -> list[Step]:
    """The steps that a preview found, with what the backups hold."""
    stored = {one["path"]: one for one in backups}
    plan: list[Step] = []
    for run in runs:
        source = run["source"]
        for one in streams_of(run):
            if one["status"] not in CHANGED:
                continue
            lost = one.get("lost") or {}
            backup = stored.get(one.get("path", ""), {})
            # Of an earlier moment, or of a part, the preview knows the number.
            held = int(backup.get("messages") or one["messages"] or 0)
            effect = text.count(int((one.get("selected") or {}).get("messages", held)), "message")
            if backup.get("manifest") and backup["consumers"]:
                effect += f", {text.count(len(backup['consumers']), 'consumer')}"
            if one["status"] == "would_merge":
                effect = _merge_effect(one["merge"], done=False)
            elif one.get("merge") and one.get("reason"):
                effect = one["reason"]
            elif lost:
                effect += f"; deletes {text.count(lost.get('messages', 0), 'live message')}"
            kept = one.get("safety_backup") or {}
            if kept:
                effect += f", after a safety backup to {kept.get('path')} ({text.size(kept.get('bytes') or 0)})"
            effect += _reached(one) + expiry_effect(one)
            step = one["status"].removeprefix("would_")
            plan.append({"step": step, "object": label(run, one), "reason": source_text(source), "effect": effect})
    return plan


def source_text(source: Source) -> str:
    """The backups of a source, for a plan."""
    where = f"backup set {source['set']}" if source["set"] else "backup"
    return f"{where} of account {source['account']}" if source["account"] != source["into"] else where


def _merge_effect(merge: Merge, *, done: bool) -> str:
    """What a merge does to its stream, or has done."""
    parts = [f"{text.count(merge['returned'], 'message')} {'restored' if done else 'to restore'}"]
    parts[0] += f", {text.count(merge['kept'], 'live message')} kept"
    if moved := merge.get("renumbered"):
        old, new = (f"{moved[f'{word}first_seq']} to {moved[f'{word}last_seq']}" for word in ("", "new_"))
        parts.append(f"live sequences {old} {'are now' if done else 'become'} {new}")
    if merge.get("redelivered"):
        parts.append(f"consumers receive {text.count(merge['redelivered'], 'message')} from an earlier merge")
    if merge["jobs_again"]:
        parts.append(f"up to {text.count(merge['jobs_again'], 'acknowledged message')} may be redelivered")
    parts += [f"{limit} excludes {text.count(number, 'message')}" for limit, number in merge["removed"].items()]
    if done:
        parts.append(f"publishers were blocked for {merge['held_seconds']:.1f} s")
    return "; ".join(parts)


def merges_of(runs: t.Sequence[RestoreRun]) -> dict[str, Merge]:
    """The merges that are planned or done, by their streams."""
    found = ((run, one) for run in runs for one in streams_of(run))
    return {label(run, one): one["merge"] for run, one in found if one["status"] in ("merged", "would_merge")}


def lost_before_merges(runs: t.Sequence[RestoreRun]) -> list[Loss]:
    """The messages that arrived after the backup of a merge, and that the stream no longer has."""
    return [
        {
            "account": run["source"]["into"],
            "stream": one["stream"],
            "consumer": None,
            "since": None,
            "messages": one["merge"]["lost"],
            "reason": f"published after the backup, then deleted: {text.sequences(one['merge']['lost_sequences'])}",
        }
        for run in runs
        for one in streams_of(run)
        if one.get("merge", {}).get("lost")
    ]


def describe_merges(runs: t.Sequence[RestoreRun]) -> str:
    """The end of a sentence about the merges among these restores; empty without any."""
    merges = merges_of(runs)
    if not merges:
        return ""
    returned, kept, jobs, out = (
        sum(numbers)
        for numbers in zip(
            *(
                (one["returned"], one["kept"], one["jobs_again"], sum(one["removed"].values()))
                for one in merges.values()
            )
        )
    )
    held = [one["held_seconds"] for one in merges.values() if "held_seconds" in one]
    said = f" {'Merged' if held else 'Would merge'} {text.count(returned, 'backed-up message')}"
    said += f" with {text.count(kept, 'live message')} in {text.listing(merges, 4)}."
    if moved := [name for name, one in merges.items() if one.get("renumbered")]:
        said += (
            f" The live messages in {text.listing(moved, 4)} {'have' if held else 'would get'} new sequence numbers."
        )
    said += f" Up to {text.count(jobs, 'acknowledged message')} may be redelivered." if jobs else ""
    said += f" Stream limits exclude {text.count(out, 'message')}." if out else ""
    if lost := sum(one.get("lost", 0) for one in merges.values()):
        said += f" Cannot restore {text.count(lost, 'deleted message')} published after the backup."
    skipping = [
        label(run, one) for run in runs for one in streams_of(run) if "messages_skipped" in one.get("warning_kinds", ())
    ]
    said += f" Consumers of {text.listing(skipping, 4)} skip restored messages. See the warnings." if skipping else ""
    return said + (f" Publishers were blocked for at most {max(held):.1f} s." if held else "")


def nothing_to_restore(same: int) -> str:
    """The summary of a restore without a plan. `same`: the number of streams that match their backups."""
    match = "matches its backup" if same == 1 else "match their backups"
    return f"Nothing to restore: {text.count(same, 'stream')} {match}." if same else "Nothing to restore."


def nothing_to_merge(streams: int) -> str:
    """The sentence of a merge without a plan. Such streams can have more than their backups, and limits less."""
    return f"Nothing to merge: compared {text.count(streams, 'stream')} and found no messages to restore."


def failures_of(runs: t.Sequence[RestoreRun]) -> list[tuple[str, str]]:
    """Streams or accounts that were not restored, or cannot be, and why."""
    found: list[tuple[str, str]] = []
    for run in runs:
        single = [(label(run, one), str(one.get("reason"))) for one in streams_of(run) if one["status"] == "failed"]
        if has_failed(run["result"]) and not single:
            single = [(run["source"]["into"], sentence_of(run["result"]))]
        found += single
    return found


def describe_failure(name: str, why: str) -> str:
    """An entry of `failures_of` as a sentence."""
    return f"{name}: {why.rstrip('.')}."


def describe_failures(runs: t.Sequence[RestoreRun]) -> str:
    """The summary of restores with at least one failure. A failure can be that of an entire account."""
    failures = failures_of(runs)
    done = sum(one["status"] in _DONE for run in runs for one in streams_of(run))
    summary = f"{text.count(len(failures), 'restore')} failed. {describe_failure(*failures[0])}"
    return summary + (f" Restored {text.count(done, 'stream')}." if done else "")


def results_of(runs: t.Sequence[RestoreRun]) -> list[ResultEntry]:
    """The results for a report."""
    results = [result_entry("restore", name, "failed", reason) for name, reason in failures_of(runs)]
    for run in runs:
        for one in streams_of(run):
            if one["status"] != "failed":
                detail = str(one.get("reason") or _held(one))
                if one["status"] == "merged":
                    detail = _merge_effect(one["merge"], done=True)
                kept = (one.get("safety_backup") or {}).get("path")
                if kept:
                    detail += f"; safety backup: {kept}"
                lies = (one.get("selected") or {}).get("moment") or {}
                detail += ("" if lies.get("exact") else _reached(one)) + _moment(lies) + expiry_effect(one)
                results.append(result_entry("restore", label(run, one), one["status"], detail))
    return results


def _moment(lies: Moment) -> str:
    """Which moment a stream with increments was restored to."""
    if not lies or lies["exact"]:
        return f"; exact state at {lies['from']}" if lies else ""
    return (
        f"; state between {lies['from']} and {lies['to']}; deletions and acknowledgements in that interval may differ"
    )


def _reached(one: RestoredStream) -> str:
    return f"; recovery point {one['recovery_point']}" if one.get("recovery_point") else ""


def _held(one: RestoredStream) -> str:
    return text.contents(one["messages"], one["consumers"])


def warnings_of(runs: t.Sequence[RestoreRun]) -> Warnings:
    """The warnings of the modules, with the account."""
    return [one for run in runs for one in module_warnings(run["result"], run["source"]["into"])]


def _with_backups(
    runs: t.Sequence[RestoreRun], backups: t.Sequence[Backup]
) -> t.Iterator[tuple[Source, RestoredStream, Backup]]:
    """Each stream of the runs, with its backup if that is among `backups`."""
    stored = {(one["account"], one["stream"]): one for one in backups}
    for run in runs:
        for one in streams_of(run):
            name = one["path"].rsplit("/", 1)[-1] if one.get("path") else one["stream"]
            yield run["source"], one, stored.get((run["source"]["account"], name), {})


def restored(runs: t.Sequence[RestoreRun], backups: t.Sequence[Backup] = ()) -> list[str]:
    """The streams that have the messages of their backup now, and how far, as `given_up.up_to` names them.

    Later runs take them as accepted losses. Only a replacement was confirmed to leave out the end of its backup.
    """
    return [
        given_up.up_to(source["into"], one["stream"], one.get("last_seq"))
        for source, one, backup in _with_backups(runs, backups)
        if one["status"] in _DONE
        and (one["status"] == "replaced" or (one.get("last_seq") or 0) >= (backup.get("last_seq") or 0))
    ]


def rows_of(runs: t.Sequence[RestoreRun], backups: t.Sequence[Backup]) -> list[Row]:
    """A row for each stream, with its backup and its present state."""
    rows: list[Row] = []
    for source, one, backup in _with_backups(runs, backups):
        row: Row = {
            "account": source["into"],
            "stream": one["stream"],
            "status": one["status"],
            "set": source["set"],
        }
        row.update(
            {"messages": one.get("messages"), "last_seq": one.get("last_seq"), "consumers": one.get("consumers")}
        )
        if one["status"] in ("merged", "would_merge"):
            merge = one["merge"]
            row.update(
                {"returned": merge["returned"], "kept": merge["kept"], "held_seconds": merge.get("held_seconds")}
            )
        for key in ("recovery_point", "available_at", "replicated_at"):
            if one.get(key):
                row[key] = one[key]
        moment = (one.get("selected") or {}).get("moment") or {}
        rows.append({**row, "as_of": moment.get("from") or backup.get("current_at") or backup.get("finished_at")})
    return rows
