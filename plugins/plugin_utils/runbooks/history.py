# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook history: shows the recovery window and the timeline, and the command that plans the undo of each loss.

The timeline ends at the newest backup. If the servers respond, the live streams add later losses and close undone ones.
"""

from __future__ import annotations

import collections
import json
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.batch import WORKERS
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, listing, moment
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.finding import CRITICAL
from ansible_collections.natsops.jetstream.plugins.module_utils._render import timeline

from .report import Draft, Json, module_warnings, sentence_of
from .shared import accounts, comparison, open_losses, verdict
from .shared.facts import BaseDecision, BaseFacts
from .shared.modules import BACKUP_INFO, Ask, Call, checked, each, has_failed
from .shared.open_losses import Comparison
from .shared.repository import store_options
from .shared.results import Backups, BackupSet, Event, Finding, Picture
from .shared.runbook import Runbook
from .shared.variables import BaseVariables, logins

# An application that deletes messages routinely has a loss at every recovery point.
_COMMANDS_PER_STREAM = 3
_KEPT = ("timeline", "ambiguous_removals", "recovery_windows", "warning_details", "failed", "error", "msg")
_ROW_EVENTS = {"stream_lost": "missing", "stream_behind": "rolled back", "loss_unproven": "unproven"}


class Live(t.TypedDict):
    """The live streams of an account, compared with its backups. `failure`: why they were not."""

    findings: dict[str, list[Finding]]
    unproven: dict[str, str]
    newest_set: str
    failure: str


class Facts(BaseFacts, total=False):
    #: By account.
    histories: dict[str, Backups]
    live: dict[str, Live]


def look(ask: Ask, own: BaseVariables, facts: Facts) -> BaseDecision:
    """Read the timeline of each account, so that one that fails hides no other. There is nothing to do."""
    options = {"newest_only": True, **store_options(own)}
    sets = checked(ask(BACKUP_INFO, {"path": own["repository"], **options}))["sets"]
    if not sets:
        raise InputError(f"There are no backup sets in {own['repository']}. Check the repository, or run a backup.")
    if wanted := own["account"]:
        named = [one for one in sets if wanted in (one["account"], one.get("account_name"), one.get("account_id"))]
        if not named:
            one_of(wanted, sorted({one.get("account_name") or one["account"] for one in sets}), "history_account")
        sets = named
    options.update({"timeline": True, "streams": own["streams"], "exclude": own["exclude"]})
    calls = (Call(one["account"], {"path": one["path"].rpartition("/")[0], **options}) for one in sets)
    facts["histories"] = {
        one["account"]: t.cast("Backups", {name: value for name, value in found.items() if name in _KEPT})
        for one, found in zip(sets, each(ask, BACKUP_INFO, calls))
    }
    facts["live"] = dict(_live(ask, own, [one for one in sets if not has_failed(facts["histories"][one["account"]])]))
    return {"plan": [], "confirmed": True}


def _live(ask: Ask, own: BaseVariables, sets: t.Sequence[BackupSet]) -> t.Iterator[tuple[str, Live]]:
    """With a system account, one comparison covers all accounts. Otherwise each has its own."""
    if not sets:
        return
    compare, entries = open_losses.comparer(ask, own, only_backups=True), own["accounts"]
    paths = {one["account"]: one["path"].rpartition("/")[0] for one in sets}
    if own["system"] or not entries:
        path = paths[sets[0]["account"]] if len(sets) == 1 else ""
        found = dict.fromkeys(paths, compare([Comparison("", path, None, entries)])[0])
    else:
        names, login = {entry["name"] for entry in entries}, logins(own)
        wanted = [Comparison(name, path, login(name)) for name, path in paths.items() if name in names]
        # The accounts share their servers, so one that is down need not time out for each.
        first = compare(wanted[:WORKERS])
        down = first and all(one.get("error") == "connection_failed" for one in first)
        rest = first[:1] * len(wanted[WORKERS:]) if down else compare(wanted[WORKERS:])
        found = {one.account: picture for one, picture in zip(wanted, [*first, *rest])}
    for one in sets:
        yield one["account"], _of_account(found.get(one["account"], Picture()), one, own)


def _of_account(found: Picture, newest: BackupSet, own: BaseVariables) -> Live:
    index = accounts.of_cluster(found)
    name, failure = index.of_stored(accounts.stored_id(newest)), sentence_of(found) if has_failed(found) else ""
    if found.get("scope") != "cluster" and name not in map(index.of_id, index.names):
        failure = failure or f"there is no login for account {newest['account']}"
    unread = (one for one in found.get("warning_details") or () if (one["cause"], one["account"]) == ("timeline", name))
    failure = failure or next((one["msg"] for one in unread), "")
    findings = {} if failure else open_losses.of_streams(found, name, own)
    unproven = open_losses.unproven_of(found, name, own)
    return {"findings": findings, "unproven": unproven, "newest_set": newest["set"], "failure": failure}


def _with_live(event: Event, live: Live) -> Event:
    """Close a loss that the live stream no longer shows. Only a backup can tell that of a changed configuration."""
    findings = live["findings"].get(event["stream"], ())
    is_open = live["failure"] or any(one["id"] in open_losses.LOSSES or one["severity"] == CRITICAL for one in findings)
    # A backup set also lacks a stream that its server cannot load.
    if event["event"] == "deleted" and any(one["id"] == comparison.UNLOADABLE for one in findings):
        is_open = False
    if event["loss"] != "open" or is_open or event["event"] in ("reconfigured", "consumer_deleted"):
        return event
    return {**event, "loss": "closed"}


def _later_losses(live: Live, events: t.Iterable[Event]) -> list[Finding]:
    """The findings about losses that the timeline of the account does not have."""
    listed = {one["stream"] for one in events if one["loss"] == "open"}

    def is_later(one: Finding) -> bool:
        return not one.get("recovery_point") and one.get("backup", "").split("/")[-2:-1] in ([], [live["newest_set"]])

    found = ((stream, one) for stream, own in live["findings"].items() for one in own)
    return [one for stream, one in found if one["id"] in open_losses.LOSSES and (stream not in listed or is_later(one))]


def _doubts(live: Live) -> t.Iterator[Finding]:
    """The findings about streams of which no loss is proven or ruled out."""
    for findings in live["findings"].values():
        losses = [one for one in findings if one["id"] in open_losses.LOSSES]
        yield from losses if all(one["id"] == "loss_unproven" for one in losses) else ()


def _later_row(one: Finding) -> Json:
    return {
        "time": "since the last backup",
        "object": one["objects"][0],
        "event": _ROW_EVENTS.get(one["id"], one["id"].removeprefix("stream_")),
        "recovery_point": one.get("recovery_point", ""),
        "detail": one["detail"],
        "open_loss": True,
    }


def _undo(losses: t.Sequence[Event]) -> list[str]:
    """The commands for the largest losses of each stream, the newest first, and one per recovery point."""
    taken, chosen = collections.Counter[tuple[str, str]](), []
    for one in sorted(losses, key=lambda one: -one["messages"]):
        taken[one["account"], one["stream"]] += 1
        chosen += [one] if taken[one["account"], one["stream"]] <= _COMMANDS_PER_STREAM else []
    streams: dict[tuple[str, str | None, str | None], set[str]] = {}
    for one in sorted(chosen, key=lambda one: one["to"], reverse=True):
        streams.setdefault((one["account"], one["recovery_point"], one["on_conflict"]), set()).add(one["stream"])
    variables = (
        {"restore_account": account, "restore_streams": sorted(own), "restore_before": at, "restore_on_conflict": how}
        for (account, at, how), own in streams.items()
    )
    reverts = (
        f"# A merge keeps the live configuration, so first set {change['field']} of {one['account']} > {one['stream']} "
        f"back to {json.dumps(change['before'])}."
        for one in chosen
        for change in one["changes"]
    )
    return [*reverts, *(f"{commands.run('restore', one)} --check" for one in variables)]


def _drop_row(one: Event) -> Json | None:
    """A row for the largest drop among a stream's ambiguous removals, so that its recovery point is at hand."""
    drop = one.get("largest_drop")
    return drop and {**one, **drop, "event": "ambiguous", "consumer": None, "loss": None}


def conclude(facts: Facts) -> Draft:
    """The report."""
    report: Draft = {"verb": "history", "changed": False, "warnings": []}
    failed = {name: one for name, one in facts.get("histories", {}).items() if has_failed(one)}
    read = {name: one for name, one in facts.get("histories", {}).items() if name not in failed}
    live = {name: one for name, one in facts.get("live", {}).items() if name in read}
    events = [_with_live(event, own) for name, own in live.items() for event in read[name]["timeline"]]
    later = [finding for name, own in live.items() for finding in _later_losses(own, read[name]["timeline"])]
    ambiguous = [each for one in read.values() for each in one["ambiguous_removals"]]
    shown = [*(dict(one) for one in events if timeline.is_notable(dict(one))), *filter(None, map(_drop_row, ambiguous))]
    report["details"] = {
        "recovery_window": [timeline.window_row(each) for one in read.values() for each in one["recovery_windows"]],
        "timeline": [
            *map(_later_row, later),
            *(timeline.event_row(one) for one in sorted(shown, key=lambda one: str(one["to"]))[::-1]),
        ],
    }
    unproven = {f"{name} > {stream}": why for name, own in live.items() for stream, why in own["unproven"].items()}
    unproven.update({f"{one['account']} > {one['stream']}": one["cause"] for one in ambiguous})
    # Such as a stream that its server cannot load.
    found = (one for own in live.values() for findings in own["findings"].values() for one in findings)
    faults = [one for one in found if one["severity"] == CRITICAL and one["id"] not in open_losses.LOSSES]
    report["details"]["unproven"] = list(dict.fromkeys([*unproven, *(one["objects"][0] for one in faults)]))
    report["evidence"] = [f"{one['account']} > {one['stream']}: {one['msg']}" for one in ambiguous]
    warnings = [warning for name, one in read.items() for warning in module_warnings(one, name)]
    # A pattern needs to match in only one account.
    unmatched = [any(each["code"] == "option_unmatched" for each in one["warning_details"]) for one in read.values()]
    report["warnings"] = [
        one for one in warnings if all(unmatched) or isinstance(one, str) or one["code"] != "option_unmatched"
    ]
    losses = [one for one in events if one["loss"] == "open"]
    report["next"] = [*(f"{one} --check" for one in comparison.restores_for(later)), *_undo(losses)]
    if facts.get("failure") or failed:
        causes = listing((f"{name}: {sentence_of(one)}" for name, one in failed.items()), 3)
        return verdict.close({**report, "failure": facts.get("failure") or causes, "acted": bool(read)})
    labels = [*(one["objects"][0] for one in later), *(f"{one['account']} > {one['stream']}" for one in losses[::-1])]
    notable = len(later) + sum(timeline.is_notable(dict(one)) for one in events)
    unseen = {name: own["failure"] for name, own in live.items() if own["failure"]}
    report["outcome"], report["sentence"] = (
        "done",
        _summary(notable, len(read), labels, is_partial=bool(unseen or faults)),
    )
    if doubts := [one for own in live.values() for one in _doubts(own)]:
        report["warnings"] = [*report["warnings"], *map(verdict.as_warning, doubts)]
        names = listing(dict.fromkeys(one["objects"][0] for one in doubts), 4)
        report["sentence"] += f" Cannot tell whether messages are really missing from {names}."
    report["sentence"] += open_losses.describe_unproven(unproven)
    ends = [each["newest"] for name in unseen for each in read[name]["recovery_windows"]]
    unchecked = [verdict.because(f"losses after {moment(min(ends))}", next(iter(unseen.values())))] if ends else []
    return verdict.close(report, faults, unchecked=unchecked)


def _summary(events: int, accounts_read: int, losses: t.Sequence[str], *, is_partial: bool) -> str:
    """`losses`: the stream of each open one. `is_partial`: not all live streams could be compared."""
    found = f"Found {count(events, 'event')}"
    if not losses:
        ending = ". The backups show no loss." if is_partial else ", and no open loss."
        return f"{found} in {count(accounts_read, 'account')}{ending}"
    return (
        f"{found}, with {len(losses):,} open {'loss' if len(losses) == 1 else 'losses'} in "
        f"{listing(dict.fromkeys(losses), 4)}. To plan the undo, run the command under next. Without --check, it "
        "executes that plan."
    )


RUNBOOK = Runbook(look, conclude, runs_in_check_mode=True)
