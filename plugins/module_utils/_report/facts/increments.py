# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What reports say about streams that got a full backup in place of an increment."""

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
