# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Shortens many warnings of one kind to the first one and a count. It never edits a message."""

from __future__ import annotations

import typing as t

from .notes import Detail
from .text import listing

#: Up to so many warnings of a kind are printed in full.
_IN_FULL = 3
_NAMES = 5


def fold(warnings: t.Iterable[Detail]) -> list[str]:
    """The lines for people, grouped by account, code and cause, in the order of the first of each group."""
    groups: dict[t.Hashable, list[Detail]] = {}
    for one in warnings:
        # Warnings without a code of their own have nothing in common.
        key = one["msg"] if one["code"] == "other" else (one["account"], one["code"], one["cause"])
        groups.setdefault(key, []).append(one)
    return list(dict.fromkeys(line for group in groups.values() for line in _lines(group)))


def _lines(group: t.Sequence[Detail]) -> list[str]:
    messages = list(dict.fromkeys(one["msg"] for one in group))
    if len(messages) <= _IN_FULL:
        return messages
    first, *others = group
    names = dict.fromkeys(filter(None, map(_name, others)))
    account = f"{first['account']}: " if first["account"] else ""
    kind = f"{first['code']} ({first['cause']})" if first["cause"] else first["code"]
    about = f" for {listing(names, _NAMES)}" if names else ""
    return [first["msg"], f"{account}{len(others):,} more {kind} warnings{about}. See warning_details."]


def _name(warning: Detail) -> str:
    return " > ".join(filter(None, (warning["stream"], warning["consumer"])))
