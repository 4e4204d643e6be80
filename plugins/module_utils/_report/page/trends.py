# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the sets of an account say over time: no new ones come, the newest is small, or nobody checks them."""

from __future__ import annotations

import datetime
import statistics
import typing as t

from ..._text.amounts import duration, size
from ..report import Json

#: The words of these findings.
TRENDS = ("sets_stopped", "set_shrank", "sets_unverified")
# Fewer sets show no habit, and older ones an old one.
_FEWEST, _MOST = 6, 30
# Over a weekend, many streams get no message.
_QUIET = 3 * 86400.0
# Metadata alone has a few kilobytes.
_SMALL = 1 << 16


def seconds(moment: str) -> float:
    """Seconds since 1970 of an RFC 3339 time in UTC."""
    text = moment[:19]
    return datetime.datetime.strptime(text, "%Y-%m-%dT%H:%M:%S").replace(tzinfo=datetime.timezone.utc).timestamp()


def taken(one: Json) -> float:
    """Seconds that the run took that made this finished set. Its name says when the run began."""
    try:
        begun = datetime.datetime.strptime(one["set"][:15], "%Y%m%dT%H%M%S").replace(tzinfo=datetime.timezone.utc)
    except ValueError:
        return 0.0
    return max(0.0, seconds(one["finished_at"]) - begun.timestamp())


def trends(sets: t.Sequence[Json], now: float, max_unverified: float | None) -> t.Iterator[tuple[str, str, str]]:
    """The findings about the sets of an account, the oldest first: word, name of the set, sentence.

    C(max_unverified): seconds after which the last full check is too long ago.
    """
    whole = [one for one in sets if one["set"] and one["whole"] and one["finished_at"]]
    if not whole:
        return
    newest = whole[-1]
    if max_unverified is not None:
        last = max(one.get("verified") or "" for one in whole)
        if now - seconds(last or whole[0]["finished_at"]) > max_unverified:
            told = f"The last full check was on {last[:16]}Z." if last else "No backup ever had a full check."
            yield "sets_unverified", newest["set"], told
    recent = whole[-_MOST:]
    if len(recent) < _FEWEST:
        return
    ends = [seconds(one["finished_at"]) for one in recent]
    usual = statistics.median(after - before for before, after in zip(ends, ends[1:]))
    if now - ends[-1] > max(5 * usual, _QUIET):
        runs = seconds(newest["checked"]) > ends[-1]
        why = (
            "Runs find no change in any stream. Check whether applications still publish, and whether this is the right"
            " cluster."
            if runs
            else "Check whether the runs still start."
        )
        rhythm = duration(round(usual))
        yield (
            "sets_stopped",
            newest["set"],
            f"No new set since {newest['finished_at'][:16]}Z. Before, there was one every {rhythm}. {why}",
        )
    before = statistics.median(one["size"] for one in recent[:-1])
    if before > _SMALL and newest["size"] < before / 2:
        text = f"The set has {size(newest['size'])}. Sets before it had {size(before)}. Check whether data is missing."
        yield "set_shrank", newest["set"], text
