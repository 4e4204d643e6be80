# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare NATS subjects with wildcards: * for one token, > for one or more tokens at the end."""

from __future__ import annotations

import typing as t


def overlaps(one: str, other: str) -> bool:
    """Return whether a subject exists that matches both patterns."""
    left, right = one.split("."), other.split(".")
    for mine, theirs in zip(left, right):
        if ">" in (mine, theirs):
            return True
        if mine != theirs and "*" not in (mine, theirs):
            return False
    return len(left) == len(right)


def matches(subject: str, pattern: str) -> bool:
    """Return whether the subject matches the pattern. In the subject itself, * is a normal character."""
    if pattern == ">":
        return True
    tokens, wanted = subject.split("."), pattern.split(".")
    if wanted[-1] == ">":
        wanted.pop()
        if len(tokens) <= len(wanted):
            return False
        tokens = tokens[: len(wanted)]
    return len(tokens) == len(wanted) and all(two in ("*", one) for one, two in zip(tokens, wanted))


def covers(wide: str, narrow: str) -> bool:
    """Return whether every subject that matches C(narrow) also matches C(wide)."""
    mine, theirs = wide.split("."), narrow.split(".")
    for position, wanted in enumerate(mine):
        if wanted == ">":
            return len(theirs) > position
        if position >= len(theirs) or theirs[position] == ">" or wanted not in ("*", theirs[position]):
            return False
    return len(mine) == len(theirs)


def filters_of(config: t.Mapping[str, t.Any]) -> tuple[str, ...]:
    """The filters of a consumer or a source. Without one, it takes all subjects."""
    return tuple(config.get("filter_subjects") or [config.get("filter_subject") or ">"])


def takes(config: t.Mapping[str, t.Any], subject: str) -> bool:
    """Whether a consumer with this configuration gets the messages of a subject."""
    return any(matches(subject, one) for one in filters_of(config))
