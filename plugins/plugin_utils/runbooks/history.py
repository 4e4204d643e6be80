# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook history: shows the recovery window and the timeline, and the command that plans the undo of each loss."""

from __future__ import annotations

import collections
import json
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, listing, moment
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._render import timeline

from .report import Draft, Json, module_warnings, sentence_of
from .shared import verdict
from .shared.facts import BaseDecision, BaseFacts
from .shared.modules import BACKUP_INFO, Ask, checked, has_failed
from .shared.repository import store_options
from .shared.results import Backups, Event
from .shared.runbook import Runbook
from .shared.variables import BaseVariables

# An application that deletes messages routinely has a loss at every recovery point.
_COMMANDS_PER_STREAM = 3
_KEPT = ("timeline", "ambiguous_removals", "recovery_windows", "warning_details", "failed", "error", "msg")


class Facts(BaseFacts, total=False):
    #: By account.
    histories: dict[str, Backups]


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
    facts["histories"] = {}
    for one in sets:
        found: Json = dict(ask(BACKUP_INFO, {"path": one["path"].rpartition("/")[0], **options}))
        facts["histories"][one["account"]] = t.cast("Backups", {name: found[name] for name in _KEPT if name in found})
    return {"plan": [], "confirmed": True}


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
    events = [event for one in read.values() for event in one["timeline"]]
    ambiguous = [each for one in read.values() for each in one["ambiguous_removals"]]
    shown = [*(dict(one) for one in events if timeline.is_notable(dict(one))), *filter(None, map(_drop_row, ambiguous))]
    report["details"] = {
        "recovery_window": [timeline.window_row(each) for one in read.values() for each in one["recovery_windows"]],
        "timeline": [timeline.event_row(one) for one in sorted(shown, key=lambda one: str(one["to"]))[::-1]],
    }
    report["evidence"] = [f"{one['account']} > {one['stream']}: {one['msg']}" for one in ambiguous]
    warnings = [warning for name, one in read.items() for warning in module_warnings(one, name)]
    # A pattern needs to match in only one account.
    unmatched = [any(each["code"] == "option_unmatched" for each in one["warning_details"]) for one in read.values()]
    report["warnings"] = [
        one for one in warnings if all(unmatched) or isinstance(one, str) or one["code"] != "option_unmatched"
    ]
    losses = [one for one in events if one["loss"] == "open"]
    report["next"] = _undo(losses)
    if facts.get("failure") or failed:
        causes = listing((f"{name}: {sentence_of(one)}" for name, one in failed.items()), 3)
        return verdict.close({**report, "failure": facts.get("failure") or causes, "acted": bool(read)})
    found = f"Found {count(sum(timeline.is_notable(dict(one)) for one in events), 'event')}"
    report["outcome"], report["sentence"] = "done", f"{found} in {count(len(read), 'account')}, and no open loss."
    if losses:
        names = listing(dict.fromkeys(f"{one['account']} > {one['stream']}" for one in reversed(losses)), 4)
        report["sentence"] = (
            f"{found}, with {len(losses):,} open {'loss' if len(losses) == 1 else 'losses'} in {names}. To plan the "
            "undo, run the command under next. Without --check, it executes that plan."
        )
    if ends := [each["newest"] for one in read.values() for each in one["recovery_windows"]]:
        report["sentence"] += f" Events after {moment(min(ends))} may not be listed yet."
    if unsure := list(dict.fromkeys(f"{one['account']} > {one['stream']}" for one in ambiguous)):
        report["sentence"] += f" A purge can look like ordinary removal in {listing(unsure, 4)}."
    return verdict.close(report)


RUNBOOK = Runbook(look, conclude, runs_in_check_mode=True)
