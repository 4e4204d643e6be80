# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The backups of each stream, in all sets that a runbook has seen."""

from __future__ import annotations

import typing as t

from ..report import Json
from . import cluster as look

# Directories outside of finished sets.
_NO_SET = ("unfinished", "foreign")


def newest_backups(facts: t.Mapping[str, t.Any]) -> dict[tuple[str, str], Json]:
    """The newest backup of each stream, under the account's name that the cluster has, by C(backups)
    (jetstream_backup_info)."""
    ids = look.given(facts, "cluster").get("account_ids") or {}
    known = [one for one in look.given(facts, "backups").get("backups") or () if one.get("status") not in _NO_SET]
    # An account may have sets under its name and under its id: the later ones count.
    known.sort(key=lambda one: float("inf") if one.get("age") is None else float(one["age"]), reverse=True)
    return {(account_named(one, ids), str(one["stream"])): one for one in known}


def only_older(facts: t.Mapping[str, t.Any]) -> dict[tuple[str, str], Json]:
    """The backups of streams that the newest set of their account does not have: no recovery looks there."""
    ids = look.given(facts, "cluster").get("account_ids") or {}
    sets = look.given(facts, "backups").get("sets") or ()
    newest = {(account_named(one, ids), one["set"]) for one in sets if one.get("newest")}
    return {
        key: one for key, one in newest_backups(facts).items() if one.get("set") and (key[0], one["set"]) not in newest
    }


def account_named(one: Json, ids: t.Mapping[str, str]) -> str:
    """The account of a set or a backup. The name in its file overrides the name of its directory."""
    directory = str(one.get("account_name") or one.get("account_directory") or one.get("account") or "")
    return ids.get(str(one.get("account_id") or one.get("account"))) or ids.get(directory) or directory
