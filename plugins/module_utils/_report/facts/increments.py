# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What reports say about increments, and about streams that got a full backup in place of one."""

from __future__ import annotations

import typing as t

from ..._text.amounts import listing
from ..report import Json

# Reasons with figures differ for each stream.
_MOST = 20


def full_backups(account: str, streams: t.Iterable[Json]) -> list[str]:
    """One sentence for each reason. C(streams): from the result of a module."""
    names: dict[str, list[str]] = {}
    for one in streams:
        if one.get("full_reason"):
            names.setdefault(one["full_reason"], []).append(one["stream"])
    told = [
        f"{account} > {listing(each)}: a full backup in place of an increment: {why}." for why, each in names.items()
    ]
    return told[:_MOST]


def merge_needed(account: str, result: Json) -> list[str]:
    """A sentence if the nats command line cannot restore a set. C(result): of jetstream_account_backup."""
    names = result.get("with_increments")
    if not names or not result.get("set"):
        return []
    text = (
        f"{account}: the set {result['set']} needs a merge before the nats command line can restore it, because it has"
        f" increments of {listing(names, 3)}. Use jetstream_backup_merge. The runbook restore needs no merge."
    )
    return [text]
