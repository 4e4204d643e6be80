# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The account JWTs in the plan and the report of cluster_loss. Pure."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Note, details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, listing, moment
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import time_text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.values import moment as parse_moment

from ..report import ResultEntry, Step, Warnings, module_warnings, result_entry
from .results import Accounts, JwtDifference

VARIABLE = "cluster_loss_push_accounts"
_STATES = {
    "missing": "The resolver does not have the account",
    "deleted": "The account was already missing from the resolver at the last backup",
    "outdated": "A server has an older account JWT than the backup, or none, and may admit revoked users",
}


def to_push(found: Accounts) -> list[JwtDifference]:
    """The accounts that a confirmed run pushes."""
    return [one for one in found.get("differences", ()) if one["push"]]


def not_pushed(found: Accounts) -> list[JwtDifference]:
    """The accounts that still differ from the backup after the run."""
    return [one for one in found.get("differences", ()) if not one["push"]]


def absent(found: Accounts, login: str) -> JwtDifference | None:
    """The account of a login, if no server knows it."""
    account = found.get("logins", {}).get(login, {}).get("id")
    return next(
        (one for one in found.get("differences", ()) if one["id"] == account and one["state"] != "outdated"), None
    )


def explain(one: JwtDifference) -> str:
    """Why an account is not pushed, and the remedy."""
    return one["problem"] or f"{_STATES[one['state']]}. To push its backed-up JWT, list it in {VARIABLE}."


def steps(found: Accounts) -> list[Step]:
    """The steps of the plan."""
    return [
        {
            "step": "push JWT",
            "object": one["name"],
            "reason": f"account {one['id']}",
            "effect": "replaces an older JWT" if one["state"] == "outdated" else "adds the account",
        }
        for one in to_push(found)
    ]


def warnings(found: Accounts) -> Warnings:
    """What a push cannot restore, and the accounts that get none."""
    notes = [
        Note(
            "cluster_differs", f"{one['name']} ({one['id']}): {explain(one)}", cause="account_jwt", account=one["name"]
        )
        for one in not_pushed(found)
    ]
    if to_push(found):
        saved = moment(time_text(parse_moment(found["saved_at"], "saved_at")))
        text = (
            f"Revocations and account deletions since the last backup are lost: those users can log in again. The "
            f"backed-up JWTs last changed at {saved}. Push newer ones from the operator's store if you have them."
        )
        notes.insert(0, Note("configuration_changed", text, cause="account_jwt"))
    return [*details(notes), *module_warnings(found)]


def request(found: Accounts, earlier: t.Sequence[str]) -> list[str]:
    """The value of the variable that also pushes the other accounts of the last backup; empty without any."""
    more = [one["id"] for one in not_pushed(found) if not one["problem"] and one["state"] != "deleted"]
    return [*earlier, *more] if more else []


def failures(found: Accounts, done: Accounts) -> dict[str, str]:
    """Why pushes failed, by account name."""
    return {one["name"]: done["failures"][one["id"]] for one in to_push(found) if one["id"] in done.get("failures", ())}


def results(found: Accounts, done: Accounts) -> list[ResultEntry]:
    """The results for the report."""
    entries = [result_entry("push JWT", name, "failed", why) for name, why in failures(found, done).items()]
    if done.get("pushed"):
        entries.append(result_entry("push JWT", count(len(done["pushed"]), "account"), "done", done["msg"], done))
    return entries


def left_broken(found: Accounts) -> str:
    """A phrase for the closing message."""
    names = [one["name"] for one in not_pushed(found)]
    return f"the resolver lacks the backed-up JWT of {listing(names)}" if names else ""
