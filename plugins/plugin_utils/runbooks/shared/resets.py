# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The restore runbook with `restore_consumers`: which account gets which entries, the plan, and its results."""

from __future__ import annotations

import contextlib
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError
from ansible_collections.natsops.jetstream.plugins.module_utils._render.resets import reset_effect, reset_summary

from ..report import ResultEntry, Step, result_entry
from . import given_up, restoring
from .facts import RestoreRun, Source
from .results import ResetConsumer

_CREATES = {"create": "creates it; ", "recreate": "deletes and recreates it; "}


def with_entries(
    sources: t.Sequence[Source], backups: t.Sequence[restoring.SourceBackup], entries: t.Sequence[str]
) -> list[Source]:
    """The sources, each with the entries that match in its account. The module refuses one that matches in none."""
    # Ansible would compile much of the repository package in every run of every runbook.
    from ansible_collections.natsops.jetstream.plugins.module_utils._restore.reset import selection  # noqa: PLC0415

    names: dict[str, dict[str, list[str]]] = {one["account"]: {} for one in sources}
    for one in backups:
        durable = one.get("durable_consumers") or {}
        names[one["account"]][one.get("stream") or ""] = [
            key for key in durable if selection.is_resettable(durable[key])
        ]
    accounts: dict[str, set[str]] = {entry: set() for entry in entries}
    for entry, matched in accounts.items():
        for account, own in names.items():
            with contextlib.suppress(OptionsError):
                selection.select_consumers([entry], own)
                matched.add(account)
    chosen = ((one, [key for key, among in accounts.items() if one["account"] in (among or names)]) for one in sources)
    return [{**source, "consumers": own} for source, own in chosen if own]


def _consumers(runs: t.Sequence[RestoreRun]) -> t.Iterator[tuple[Source, str, ResetConsumer]]:
    """Each selected consumer, with its source and its stream."""
    for run in runs:
        for stream in (one for one in restoring.streams_of(run) if one["status"] != "failed"):
            yield from ((run["source"], stream["stream"], one) for one in stream.get("consumers_reset", ()))


def _effect(one: ResetConsumer) -> str:
    old, new = one["old_position"], one["new_position"]
    if one["action"] == "none":
        return f"stays at position {new}"
    moves = f"position {new}" if old is None else f"position {old} becomes {new}"
    return f"{_CREATES.get(one['action'], '')}{moves}; {reset_effect([one])}"


def plan_of(previews: t.Sequence[RestoreRun]) -> list[Step]:
    """A step for each consumer that changes."""
    plan: list[Step] = []
    for run in previews:
        where = restoring.source_text(run["source"])
        for stream in (one for one in restoring.streams_of(run) if one["status"] == "would_reset"):
            label = restoring.label(run, stream)
            changes = (one for one in stream["consumers_reset"] if one["action"] != "none")
            effects = {f"{label} > {one['consumer']}": _effect(one) for one in changes}
            for name, effect in (effects or {label: "deletes the temporary consumer of an interrupted run"}).items():
                plan.append({"step": "reset", "object": name, "reason": where, "effect": effect})
    return plan


def dropping(runs: t.Sequence[RestoreRun]) -> list[str]:
    """The queues that would delete messages."""
    return sorted({f"{source['into']} > {stream}" for source, stream, one in _consumers(runs) if one["dropped"]})


def results_of(runs: t.Sequence[RestoreRun]) -> list[ResultEntry]:
    """The results for a report."""
    results = [result_entry("reset", name, "failed", reason) for name, reason in restoring.failures_of(runs)]
    for source, stream, one in _consumers(runs):
        status = "unchanged" if one["action"] == "none" else "reset"
        results.append(result_entry("reset", f"{source['into']} > {stream} > {one['consumer']}", status, _effect(one)))
    return results


def summary(runs: t.Sequence[RestoreRun], *, check: bool) -> str:
    """What the resets do together."""
    return reset_summary([one for _source, _stream, one in _consumers(runs)], check=check)


def accepted(runs: t.Sequence[RestoreRun]) -> list[str]:
    """The positions that the user has chosen. Later runs do not report the higher ones of earlier sources as lost."""
    return [
        given_up.up_to(f"{source['into']} > {stream}", one["consumer"], one["ack_floor"] + 1)
        for source, stream, one in _consumers(runs)
        if one["ack_floor"] is not None
    ]
