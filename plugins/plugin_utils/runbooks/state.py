# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook state: what differs from the declaration, what would change, and what was changed."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import account_directory_name, is_address
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.files import SUFFIXES

from .report import (
    Draft,
    Json,
    ResultEntry,
    Step,
    module_warnings,
    result_entry,
    sentence_of,
)
from .shared import files, verdict
from .shared.accounts import add_logins, of_cluster
from .shared.facts import BaseDecision, BaseFacts, Output
from .shared.modules import ACCOUNT_APPLY, ACCOUNT_DIFF, CLUSTER_INFO, STAT, Ask, checked, has_failed
from .shared.repository import account_names, account_path, store_login, store_options
from .shared.results import AppliedStep, Apply, Diff, Difference, Picture
from .shared.runbook import Runbook
from .shared.variables import BaseVariables, connection_of

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


_KINDS = ("missing", "extra", "drifted")
_MOST = 60


class Compared(t.TypedDict, total=False):
    """`found`: the differences. `planned`: what a change with `options` would do."""

    account: str
    found: Diff
    planned: Apply
    options: Json


class AccountDifference(Difference, total=False):
    account: str


class ApplyCall(t.TypedDict, total=False):
    account: str
    options: Json
    #: What is done to its streams.
    actions: list[str]


class ApplyRun(t.TypedDict, total=False):
    account: str
    result: Apply


class Registered(t.TypedDict, total=False):
    """What the tasks of the role registered."""

    applied: list[Apply]


class Variables(BaseVariables, total=False):
    declared: str
    against: str
    fail_on: list[str]
    confirm: list[str]
    prune: bool
    allow_data_loss: bool
    recreate: str
    backup_path: str
    wait_timeout: float


class Decision(BaseDecision, total=False):
    applies: list[ApplyCall]
    missing: list[str]
    impossible: list[str]


class Facts(BaseFacts, total=False):
    against: str
    fail_on: list[str]
    confirm: list[str]
    prune: bool
    unread: list[str]
    seen: list[Compared]
    runs: list[ApplyRun]
    decision: ReadOnly[Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide."""
    names = every = account_names(ask, own, "state_accounts")
    if own["account"]:
        names = [one_of(own["account"], names, "state_account")]
    facts.update(
        {
            "accounts": names,
            "against": own["against"],
            "fail_on": own["fail_on"],
            "confirm": own["confirm"],
            "prune": own["prune"],
        }
    )
    optional = () if own["account"] else own.get("discovered", ())
    places, facts["unread"] = _places(ask, str(own["declared"]).rstrip("/"), names, every, optional)
    facts["accounts"] = names = list(places)
    facts["seen"] = [_compare(ask, own, name, places[name]) for name in names]
    _refuse_unloadable(ask, own, facts)
    return decide(facts)


def _places(
    ask: Ask, root: str, accounts: list[str], every: list[str], optional: t.Container[str]
) -> tuple[dict[str, str], list[str]]:
    """The file or directory with the declaration of each account, and warnings about those that do not count.

    `every`: also the accounts that this run leaves alone. Raises InputError if an account has no declaration,
    unless it is `optional` and another one has one.
    """
    state = checked(ask(STAT, {"path": root, "follow": True}))["stat"]
    found = files.find(ask, {"paths": [root], "file_type": "any"})["files"] if state.get("isdir") else []
    there = sorted(one["path"].rpartition("/")[2] for one in found)
    own = {account: _named(there, account_directory_name(account)) for account in every}
    places, warnings = {}, []
    for account in accounts:
        name = account_directory_name(account)
        others = any(own[other] for other in every if other != account) and not root.endswith(f"/{name}")
        if len(accounts) == 1 and state["exists"] and not others and not {name, f"{name}.yml"} & set(there):
            places[account] = root
        elif own[account]:
            first, *more = (f"{root}/{one}" for one in own[account])
            places[account] = first
            warnings += [
                f"{account}: ignored {one} because {first} takes precedence. Combine the two declarations."
                for one in more
            ]
        elif account in optional and any(own.values()):
            warnings.append(f"Skipped account {account}, which has no declaration in {root}.")
        else:
            raise InputError(
                f"Account {account} has no declaration: neither {root}/{name}.yml nor the directory {root}/{name} "
                "exists. Correct state_declared, or generate the declaration with jetstream_account_export."
            )
    taken = {one for names in own.values() for one in names}
    rest = [one for one in there if one.lower().endswith(SUFFIXES) and one not in taken]
    if rest and root not in places.values():
        warnings.append(f"Ignored files in {root} that match no configured account: {listing(rest, 20)}.")
    return places, warnings


def _named(there: list[str], name: str) -> list[str]:
    """The entries of a directory that belong to an account. The first one counts."""
    found = [one for one in there if one.startswith(name) and one[len(name) :].lower() in ("", *SUFFIXES)]
    return sorted(found, key=lambda one: (one != f"{name}.yml", one != name))


def _compare(ask: Ask, own: Variables, account: str, path: str) -> Compared:
    login = connection_of(own["accounts"], account, {}) if own["accounts"] else None
    chosen = {"path": path, "streams": own["streams"], "exclude": own["exclude"]}
    if own["against"] == "backup":
        backup = account_path(own["repository"], account)
        found = checked(ask(ACCOUNT_DIFF, {**chosen, "backup": backup, **store_options(own)}, login))
        return {"account": account, "found": found, "planned": {}}
    found = checked(ask(ACCOUNT_DIFF, chosen, login))
    allowed = {key: own[key] for key in ("prune", "allow_data_loss", "recreate", "backup_path", "wait_timeout")}
    options = {**chosen, **{key: value for key, value in allowed.items() if value not in ("", None)}}
    for name in ("repository", "backup_path"):
        if is_address(str(own[name])):
            options[name] = account_path(own[name], account)
    planned: Apply = (
        {} if found["as_declared"] else ask(ACCOUNT_APPLY, {**options, **store_login(own)}, login, check=True)
    )
    if planned.get("error") == "prune_not_confirmed":
        # The plan is there, and this run decides what is confirmed.
        kept = ("steps", "confirm", "plan_ids", "warning_details")
        planned = t.cast("Apply", {key: value for key, value in planned.items() if key in kept})
    return {"account": account, "found": found, "planned": planned, "options": options}


def _refuse_unloadable(ask: Ask, own: Variables, facts: Facts) -> None:
    """Fail each plan that creates a stream whose files a server has not loaded.

    The server would load them under the declared limits. Before 2.14, it deletes them if it cannot decrypt them.
    """
    creates = {
        one["account"]: {step["stream"] for step in one["planned"].get("steps") or () if step["action"] == "create"}
        for one in facts["seen"]
    }
    if own["allow_data_loss"] or not (own["system"] and any(creates.values())):
        return
    cluster: Picture = ask(CLUSTER_INFO, {"streams": False, "sample_interval": 0}, own["system"])
    if cluster.get("scope") != "cluster":
        why = sentence_of(cluster) if has_failed(cluster) else "state_system does not belong to the system account."
        facts["unread"].append(f"Cannot check whether a server has unloaded files of the missing streams: {why}")
    if cluster.get("unloadable_streams"):
        add_logins(ask, own, cluster)
    for one in facts["seen"]:
        account = of_cluster(cluster).logins.get(one["account"]) or one["account"]
        for stream in cluster.get("unloadable_streams") or ():
            if account in (stream["account"], stream["account_id"]) and stream["stream"] in creates[one["account"]]:
                text = (
                    f"Creating stream {stream['stream']} can delete messages. {stream['detail']} {stream['remedy']} "
                    "Once the directory is copied, state_allow_data_loss lets this runbook create the stream."
                )
                one["planned"] = {"failed": True, "error": "stream_unloadable", "msg": text}


def decide(facts: Facts) -> Decision:
    """The plan. Raises InputError if a confirmed change is impossible, or another one was confirmed."""
    plan, missing, impossible = [], [], []
    applies: list[ApplyCall] = []
    given = [" ".join(str(one).split()) for one in facts["confirm"]]
    for one in facts["seen"]:
        account, planned = one["account"], one["planned"]
        mine = [text for text in given if text == account or text.rpartition(" ")[0] == account]
        if has_failed(planned):
            if mine:
                raise InputError(f"{account}: {sentence_of(planned)}")
            impossible.append(f"{account}: {sentence_of(planned)}")
            continue
        steps = planned.get("steps") or ()
        plan += [_step(account, step) for step in steps]
        if not steps:
            continue
        deleted = sum(step["action"] == "delete" for step in steps)
        needed = f"{account} {deleted}" if deleted else account
        if not set(mine) & {needed, f"{account} {deleted}"}:
            if mine and mine != [account]:
                raise InputError(f"state_confirm is {mine[0]!r}. To confirm the plan, it must be {needed!r}.")
            missing.append(needed)
            continue
        allowed = {"prune_confirm": planned["confirm"] or None, "plan_ids": planned["plan_ids"]}
        actions = sorted({step["action"] for step in steps if not step.get("consumer")})
        applies.append({"account": account, "options": {**one["options"], **allowed}, "actions": actions})
    return {
        "plan": plan,
        "confirmed": bool(applies),
        "applies": applies,
        "missing": missing,
        "impossible": impossible,
    }


def _step(account: str, step: AppliedStep) -> Step:
    parts = [f"{name}: {_short(step['there'].get(name))} → {_short(value)}" for name, value in step["declared"].items()]
    changed = step["action"] in ("update", "recreate")
    effect = "; ".join([*(parts if changed else ()), *step["losses"]])
    return {"step": step["action"], "object": f"{account} > {step['object']}", "reason": "", "effect": effect}


def _short(value: t.Any) -> str:
    text = "unset" if value is None else str(value)
    return text if len(text) <= _MOST else f"{text[:_MOST]}..."


def take_results(facts: Facts, done: Registered) -> None:
    """Add `runs`: what was done to each account."""
    applies = (facts.get("decision") or {}).get("applies") or ()
    facts["runs"] = [{"account": one["account"], "result": result} for one, result in zip(applies, done["applied"])]


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision, runs, seen = facts.get("decision", {}), facts.get("runs") or [], facts.get("seen") or []
    check, missing = bool(facts.get("check_mode")), decision.get("missing") or []
    found: list[AccountDifference] = [
        {"account": one["account"], **each} for one in seen for each in one["found"]["differences"]
    ]
    counts = {kind: sum(one["kind"] == kind for one in found) for kind in _KINDS}
    heard = [
        *(module_warnings(result, one["account"]) for one in seen for result in (one["found"], one["planned"])),
        *(module_warnings(run["result"], run["account"]) for run in runs),
    ]
    report: Draft = {
        "verb": "state",
        "plan": decision.get("plan") or [],
        "details": {"differences": found, "summary": counts},
        "evidence": [f"{one['account']}: {sentence_of(one['found'])}" for one in seen],
        "warnings": [
            *(decision.get("impossible") or ()),
            *(facts.get("unread") or ()),
            *(one for some in heard for one in some),
        ],
        "results": [_result(run, step) for run in runs for step in run["result"].get("steps") or ()],
        "changed": any(run["result"].get("changed") for run in runs) or (check and bool(decision.get("confirmed"))),
    }
    failures = [run for run in runs if has_failed(run["result"])]
    if facts.get("failure") or failures:
        report["failure"] = facts.get("failure") or f"{failures[0]['account']}: {sentence_of(failures[0]['result'])}"
        report["acted"] = bool(runs)
        return verdict.close(
            report, broken=[f"account {run['account']} also differs from its declaration" for run in failures[1:]]
        )
    if missing:
        prune = {"state_prune": True} if facts.get("prune") else {}
        report["next"] = [commands.run("state", {**prune, "state_confirm": missing})]
    left = [one for one in found if not _is_applied(runs, one)]
    report["sentence"] = _sentence(facts, left, runs, bool(missing))
    impossible = [verdict.because("cannot plan the changes", one) for one in decision.get("impossible") or ()]
    unread = [verdict.because("some declarations", one) for one in facts.get("unread") or ()]
    verdict.close(report, broken=impossible, unchecked=unread)
    if any(one["kind"] in (facts.get("fail_on") or ()) for one in left) and not check:
        # The run did what it should. It fails because an account is not as declared.
        report.update({"failure": report["sentence"], "acted": True})
    elif missing and not runs:
        report["outcome"] = "planned"
    return report


def _result(run: ApplyRun, step: AppliedStep) -> ResultEntry:
    return result_entry(step["action"], f"{run['account']} > {step['object']}", step["status"], "", run["result"])


def _is_applied(runs: t.Sequence[ApplyRun], one: AccountDifference) -> bool:
    """Whether a difference is gone. Every step of these runs was done."""
    return any(
        run["account"] == one["account"] and step["object"] == one["object"]
        for run in runs
        for step in run["result"].get("steps") or ()
    )


def _sentence(facts: Facts, left: t.Sequence[AccountDifference], runs: t.Sequence[ApplyRun], more: bool) -> str:
    steps = sum(len(run["result"].get("steps") or ()) for run in runs)
    made = f"Applied {count(steps, 'change')} to {listing([run['account'] for run in runs], 3)}. " if runs else ""
    where = "the newest backups" if facts.get("against") == "backup" else "the servers"
    if not left:
        number = len(facts.get("accounts") or ())
        return f"{made}{where.capitalize()} match the declared state of {count(number, 'account')}."
    names = listing([f"{one['account']} > {one['object']} ({one['kind']})" for one in left], 3)
    text = f"{made}Found {count(len(left), 'difference')} between the declaration and {where}: {names}."
    return f"{text} To apply the declaration, run the command under next." if more else text


def outputs(_own: Variables, decision: Decision) -> list[Output]:
    """The object store, for accounts with a step that needs a backup there. The module checks directories."""
    found = []
    for one in decision["applies"]:
        options = one["options"]
        path = options.get("backup_path") or options.get("repository", "")
        saving = ("recreate", "delete") if options.get("backup_path") else ("recreate",)
        if is_address(path) and any(action in saving for action in one["actions"]):
            found.append(Output(path, "backup_path"))
    return found


RUNBOOK = Runbook(look, conclude, outputs=outputs, take_results=take_results, stats={"accounts": []})
