# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Charts of an account's sets over time, as SVG inside the page. Pure functions over JSON."""

from __future__ import annotations

import datetime
import html
import typing as t

from ..._text.amounts import duration, size
from ..report import Json
from .trends import seconds, taken

#: The most points of a line. More sets share a point, which shows the largest value: an outlier is never hidden.
POINTS = 120
_WIDTH, _HEIGHT = 300.0, 60.0
# Time, in seconds since 1970, and value.
Point = tuple[float, float]


def charts(account: Json) -> str:
    """Age, size and duration of the finished sets of an account; nothing for fewer than two of them."""
    sets = [one for one in account["sets"] if one["set"] and one["whole"] and one["finished_at"]]
    if len(sets) < 2:
        return ""
    ends = {one["set"]: seconds(one["finished_at"]) for one in sets}
    ages = [
        (ends[after["set"]], max(0.0, ends[after["set"]] - seconds(before["oldest"])))
        for before, after in zip(sets, sets[1:])
        if before["oldest"]
    ]
    sizes = [(ends[one["set"]], float(one["size"])) for one in sets]
    durations = [(ends[one["set"]], taken(one)) for one in sets]
    drawn = (
        _chart("Oldest backup at the next run", ages, duration),
        _chart("Size of the set", sizes, size),
        _chart("Duration of the run", durations, duration),
    )
    return f'<div class="charts">{"".join(drawn)}</div>'


def fewer(points: t.Sequence[Point], most: int = POINTS) -> list[Point]:
    """At most C(most) points; each stands for as many neighbours, with the largest value among them."""
    step = -(-len(points) // most) or 1
    return [max(points[at : at + step], key=lambda point: point[1]) for at in range(0, len(points), step)]


def _chart(title: str, points: t.Sequence[Point], unit: t.Callable[[float], str]) -> str:
    if not points:
        return ""
    most, last = max(value for _time, value in points), points[-1][1]
    begin, end = points[0][0], points[-1][0]
    places = [
        (_WIDTH * (time - begin) / ((end - begin) or 1.0), _HEIGHT * (1 - value / (most or 1.0)))
        for time, value in fewer(points)
    ]
    line = " ".join(f"{x:.1f},{y:.1f}" for x, y in places)
    said = html.escape(f"{title}: last {unit(last)}, at most {unit(most)}")
    return (
        f"<figure><figcaption>{html.escape(title)}<b>{html.escape(unit(last))}</b></figcaption>"
        f'<svg viewBox="0 -2 {_WIDTH:g} {_HEIGHT + 4:g}" preserveAspectRatio="none" role="img" aria-label="{said}">'
        f'<polygon points="{places[0][0]:.1f},{_HEIGHT:g} {line} {places[-1][0]:.1f},{_HEIGHT:g}"></polygon>'
        f'<polyline points="{line}"></polyline></svg>'
        f"<small><span>{_day(begin)}</span><span>at most {html.escape(unit(most))}</span>"
        f"<span>{_day(end)}</span></small>"
        "</figure>"
    )


def _day(time: float) -> str:
    return datetime.datetime.fromtimestamp(time, datetime.timezone.utc).strftime("%Y-%m-%d")
