# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The accounts that have streams but no login, and the account records in the report of a backup. Pure."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Detail, Note, details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from ..report import Draft, module_warnings, sentence_of
from . import verdict
from .modules import entry_of, has_failed
from .results import Accounts, Picture


def with_streams(picture: Picture) -> dict[str, str]:
    """The names of the accounts in the `summary` of a cluster state, by ID."""
    names = {one["account"] for one in picture["summary"]}
    return {account: name for account, name in picture["account_ids"].items() if name in names}


def warnings(uncovered: t.Mapping[str, str], state: str) -> list[Detail]:
    """A warning for each account. `state`: what happens to its streams."""
    remedy = "Add them to jetstream_accounts or jetstream_credentials_dir, or list it in jetstream_ignore_accounts."
    return details(
        Note(
            "no_backup",
            f"The streams of account {name}{'' if account in name else f' ({account})'} {state}: it has no "
            f"credentials. {remedy}",
            cause="account_uncovered",
            account=name,
        )
        for account, name in uncovered.items()
    )


def left_broken(uncovered: t.Mapping[str, str]) -> str:
    """A phrase for the closing message."""
    return f"the backups do not cover {listing(sorted(uncovered.values()))}" if uncovered else ""


def add_to_report(report: Draft, saved: t.Sequence[Accounts], pruned: t.Sequence[Accounts]) -> None:
    """Add the results of runbook_accounts, one for each repository."""
    every = (*saved, *pruned)
    report["changed"] = report["changed"] or any(one.get("changed") for one in every)
    report["warnings"] += [warning for one in every for warning in module_warnings(one)]
    for one in saved:
        if one.get("jwts") or has_failed(one):
            report["results"].append(entry_of("back up", "account JWTs", one, count(one.get("jwts", 0), "account")))
    if failure := next(filter(has_failed, every), None):
        verdict.append(report, f" Cannot update the account records: {sentence_of(failure)}")
        if not report.get("failure"):
            report.update({"outcome": "failed", "next": report.get("next") or [commands.run("backup", {})]})
    # Where a destination is down, the run has identified fewer logins.
    if lists := [one["uncovered"] for one in saved if "uncovered" in one]:
        uncovered = report["details"]["uncovered_accounts"] = min(lists, key=len)
        report["warnings"][:0] = warnings(uncovered, "are not backed up")
        verdict.close(report, broken=[left_broken(uncovered)])
