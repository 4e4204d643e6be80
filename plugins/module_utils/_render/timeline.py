# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The recovery window and the timeline of an account, as table rows and as a chart."""

from __future__ import annotations

import typing as t

from .._base.text import count, duration, moment, range_ends, time_ranges
from .document import text
from .overview import length, seconds

Json = dict[str, t.Any]
_LOSSES = {
    "undone": " A later restore undid this.",
    "accepted": " The loss was accepted.",
    "closed": " The live stream has these messages again, or the loss was accepted.",
    "gone": " No backup has messages that the stream would still keep.",
}
#: Streams with a lane of their own in the chart.
_LANES = 10
_RECENT = 7 * 86400


def is_notable(event: Json) -> bool:
    """Whether a table shows it. Consumers that are older than the backups would crowd out all else."""
    return bool(event["recovery_point"] or not event["consumer"])


def period(span: Json) -> str:
    """`from` and `to` in UTC, to the second and without repeating the date."""
    first, last = (moment(span[name]) for name in ("from", "to"))
    return first if first == last else f"{first} to {last.removeprefix(first[:11])}"


def event_row(event: Json) -> Json:
    """A row of the table `timeline`."""
    return {
        "time": period(event),
        "object": f"{event['account']} > {event['stream']}" if event["account"] else event["stream"],
        "event": event["event"].replace("_", " "),
        "recovery_point": event["recovery_point"] or "",
        "detail": event["msg"] + _LOSSES.get(event["loss"], ""),
        "open_loss": event["loss"] == "open",
    }


def window_summary(window: Json, *, gaps_known: bool = True) -> str:
    """A sentence about a range of continuous history."""
    gaps = f"{count(len(window['gaps']), 'gap')} of {duration(sum(map(length, window['gaps'])))} in total"
    known = (gaps if window["gaps"] else "No gaps") if gaps_known else "Listing its gaps requires a key"
    return f"{time_ranges([window])}. {known}."


def window_row(entry: Json) -> Json:
    """A row of the table `recovery_window`, for an entry of `recovery_windows`."""
    sets, window = count(entry["sets"], "backup set"), entry["continuous"]
    return {
        "account": entry["account"],
        **{name: entry[name] for name in ("oldest", "newest")},
        "detail": f"{sets}. Any time from {window_summary(window)}" if window else f"{sets}. No continuous backup.",
    }


def chart(account: Json) -> str:
    """The window of an account in a repository report, with its gaps and events, and a lane for each affected stream.

    Without continuous history, it shows the span of the sets.
    """
    sets = [one["finished_at"] for one in account["sets"] if one["whole"] and one["finished_at"]]
    window = account.get("recovery_window")
    if not (window or len(sets) > 1):
        return ""
    restorable, span = account.get("restorable", {}), {"from": sets[0], "to": sets[-1]} if sets else {}
    gaps: list[Json] = []
    if window:
        # A full backup begins a new window, but the history before it is still there.
        earlier = (each for one in account["sets"] for each in one["continuous"])
        recent = (one["from"] for one in earlier if seconds(window["to"]) - seconds(one["to"]) < _RECENT)
        span = {"from": min((window["from"], *recent), key=seconds), "to": window["to"]}
        gaps = [*window["gaps"], *(each for own in restorable.values() for each in own["gaps"])]
    axis, ticks = _Axis(span), [{"from": one, "to": one} for one in sets]
    events = [one for one in account.get("timeline", ()) if one["recovery_point"] and axis.shows(one)]
    lanes = [axis.lane("All streams", [span] if window else ticks, gaps, events)]
    losses_first = sorted(events, key=lambda one: one["loss"] == "open")[::-1]
    with_gaps = (name for name, own in restorable.items() if window and any(map(axis.shows, own["gaps"])))
    names = list(dict.fromkeys((*(one["stream"] for one in losses_first), *with_gaps)))
    for name in sorted(names[:_LANES]):
        own = restorable.get(name, {"ranges": ticks, "gaps": ()})
        happened = [one for one in events if one["stream"] == name]
        lanes.append(axis.lane(name, own["ranges"], own["gaps"] if window else (), happened))
    more = f"; {count(len(names) - _LANES, 'more stream')} with events or gaps" if len(names) > _LANES else ""
    title = "Recovery points"
    if window:
        title = "Recovery window" if span["from"] == window["from"] else "Recovery window and earlier history"
    key = {"range": "restorable", **({"gap": "gap"} if window else {}), "event": "event", "event loss": "open loss"}
    legend = "".join(f'<span><i class="{kind}"></i>{meaning}</span>' for kind, meaning in key.items())
    return (
        f'<figure class="window"><figcaption><span>{title}{more}</span>'
        f'<span class="key">{legend}</span></figcaption>{"".join(lanes)}{axis.labels()}</figure>'
    )


class _Axis:
    def __init__(self, span: Json) -> None:
        self._span, self._first = span, seconds(span["from"])
        self._length = max(seconds(span["to"]) - self._first, 0.001)

    def _share(self, time: str) -> float:
        return (seconds(time) - self._first) / self._length

    def shows(self, span: Json) -> bool:
        return self._share(span["to"]) >= 0 and self._share(span["from"]) <= 1

    def _percent(self, time: str) -> float:
        return round(100 * min(max(self._share(time), 0), 1), 1)

    def lane(self, name: str, ranges: t.Iterable[Json], gaps: t.Iterable[Json], events: t.Sequence[Json]) -> str:
        """Marks that would cover each other are drawn once, so a lane has a bounded size."""
        marks: dict[tuple[str, float], str] = {}
        for kind, meaning, spans in (("range", "restorable", ranges), ("gap", "gap", gaps)):
            for one in sorted(filter(self.shows, spans), key=length):
                left, right = self._percent(one["from"]), self._percent(one["to"])
                style = f"left:{left:g}%;width:{round(right - left, 1):g}%"
                marks[kind, left] = f'<i class="{kind}" style="{style}" title="{meaning}: {text(period(one))}"></i>'
        for one in sorted(events, key=lambda one: one["loss"] == "open"):
            kind, left = "event loss" if one["loss"] == "open" else "event", self._percent(one["to"])
            title = text(f"{period(one)}, {one['stream']}: {one['msg']}")
            marks[kind, left] = f'<i class="{kind}" style="left:{left:g}%" title="{title}"></i>'
        said = text(f"{name}: {count(len(events), 'event')}")
        track = f'<span role="img" aria-label="{said}">{"".join(marks.values())}</span>'
        return f'<div class="lane"><b>{text(name)}</b>{track}</div>'

    def labels(self) -> str:
        first, last = map(text, range_ends(self._span))
        return f'<div class="lane"><b></b><small><span>{first}</span><span>{last}</span></small></div>'
