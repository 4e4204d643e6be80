# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Describes the entries of the result `consumers_reset`, for modules and runbooks."""

from __future__ import annotations

import typing as t

from .._base.text import count, is_or_are

Entry = t.Mapping[str, t.Any]


def reset_effect(entries: t.Sequence[Entry]) -> str:
    """Such as `skips 40 messages, redelivers 0`, for these consumers together."""
    skipped, again, dropped = (sum(one[key] for one in entries) for key in ("skipped", "redelivered", "dropped"))
    bound = "" if all(one["exact"] for one in entries) else "up to "
    text = f"skips {bound * bool(skipped)}{count(skipped, 'message')}, redelivers {bound * bool(again)}{again}"
    return f"{text}, deletes {bound}{dropped} from the stream" if dropped else text


def reset_summary(entries: t.Sequence[Entry], *, check: bool) -> str:
    """The sentence about all selected consumers of a run."""
    changed = [one for one in entries if one["action"] != "none"]
    if not changed:
        return f"Nothing to reset: {count(len(entries), 'consumer')} {is_or_are(len(entries))} already in position."
    return f"{'Would reset' if check else 'Reset'} {count(len(changed), 'consumer')}: {reset_effect(changed)}."
