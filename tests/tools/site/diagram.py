# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draw the Mermaid flowcharts of the guides as SVG, so that the site needs no script for them.

Only what the guides use is understood: boxes and arrows. Anything else is an error.
"""

from __future__ import annotations

import html
import itertools
import re
import textwrap
from dataclasses import dataclass, field

_NODE = r'(?P<{0}>\w+)(?:\["?(?P<{0}_box>[^\]"]+)"?\])?'
_ARROW = r"(?:\s*(?P<arrow>-->)\s*" + _NODE.format("to") + ")?"
_LINE = re.compile(_NODE.format("node") + _ARROW)
LETTER, ROW, PADDING = 7.3, 18, 12  # the size of the text, in pixels
GAP, LAYER_GAP = 26, 56
LONGEST_ROW = 28


@dataclass
class Box:
    """A node, or with no rows the place where a long arrow passes a layer. `x` and `y` are its middle."""

    rows: list[str]
    layer: int = 0
    x: float = 0
    y: float = 0

    @property
    def width(self) -> float:
        """Pixels from left to right."""
        return max(map(len, self.rows)) * LETTER + PADDING * 2 if self.rows else 8

    @property
    def height(self) -> float:
        """Pixels from top to bottom."""
        return len(self.rows) * ROW + PADDING if self.rows else 8


@dataclass
class Arrow:
    """An arrow and the boxes that it connects, those that it only passes included."""

    path: list[str]


@dataclass
class Chart:
    """A flowchart. `across` is true if it goes from left to right."""

    across: bool
    boxes: dict[str, Box] = field(default_factory=dict)
    arrows: list[Arrow] = field(default_factory=list)


def parse(source: str) -> Chart:
    """Read a flowchart. Raises ValueError with the line that is not understood."""
    first, *lines = [line.strip() for line in source.strip().splitlines()]
    if first not in ("flowchart LR", "flowchart TD"):
        raise ValueError(f"no flowchart that can be drawn: {first}")
    chart = Chart(across=first.endswith("LR"))
    for line in lines:
        match = _LINE.fullmatch(line)
        if not match:
            raise ValueError(f"this line of a flowchart cannot be drawn: {line}")
        for end in ("node", "to"):
            name, label = match[end], match[f"{end}_box"]
            if name and (label or name not in chart.boxes):
                parts = (label or name).split("<br>")
                rows = [row for part in parts for row in textwrap.wrap(part, LONGEST_ROW)]
                chart.boxes[name] = Box(rows)
        if match["arrow"]:
            chart.arrows.append(Arrow([match["node"], match["to"]]))
    return chart


def place(chart: Chart) -> None:
    """Give every box a layer and a place. Raises ValueError if the arrows go in a circle."""
    for _round in range(len(chart.boxes) + 1):
        late = [arrow.path for arrow in chart.arrows if _layer(chart, arrow, 1) <= _layer(chart, arrow, 0)]
        for start, end in late:
            chart.boxes[end].layer = chart.boxes[start].layer + 1
        if not late:
            break
    else:
        raise ValueError("the arrows of a flowchart go in a circle")
    for number, arrow in enumerate(chart.arrows):
        start, end = arrow.path
        passed = {f"{number}.{layer}": layer for layer in range(_layer(chart, arrow, 0) + 1, _layer(chart, arrow, 1))}
        chart.boxes.update({name: Box([], layer=layer) for name, layer in passed.items()})
        arrow.path = [start, *passed, end]
    layers = [
        [name for name, box in chart.boxes.items() if box.layer == layer]
        for layer in range(1 + max(box.layer for box in chart.boxes.values()))
    ]
    _sort(chart, layers)
    _measure(chart, layers)


def _layer(chart: Chart, arrow: Arrow, end: int) -> int:
    return chart.boxes[arrow.path[end]].layer


def _sort(chart: Chart, layers: list[list[str]]) -> None:
    """Order each layer by the middle of its neighbours, up and down a few times: so few arrows cross."""
    pairs = [pair for arrow in chart.arrows for pair in itertools.pairwise(arrow.path)]
    for turn in range(12):
        down = turn % 2 == 0
        for layer, before in itertools.pairwise(layers[::-1] if not down else layers):
            places = {name: (index + 0.5) / len(layer) for index, name in enumerate(layer)}

            def middle(name: str, places: dict[str, float] = places, before: list[str] = before) -> float:
                near = [places[one] for pair in pairs for one in pair if name in pair and one in places]
                return sum(near) / len(near) if near else (before.index(name) + 0.5) / len(before)

            before[:] = sorted(before, key=middle)


def _measure(chart: Chart, layers: list[list[str]]) -> None:
    """Set the boxes of a layer side by side, and the layers one after the other, all on one middle line."""
    boxes = chart.boxes
    along = 0.0
    for layer in layers:
        sizes = [(boxes[name].height if chart.across else boxes[name].width) + GAP for name in layer]
        thickness = max(boxes[name].width if chart.across else boxes[name].height for name in layer)
        aside = -sum(sizes) / 2
        for name, size in zip(layer, sizes):
            middle = (along + thickness / 2, aside + size / 2)
            boxes[name].x, boxes[name].y = middle if chart.across else middle[::-1]
            aside += size
        along += thickness + LAYER_GAP


def _curve(chart: Chart, arrow: Arrow) -> str:
    """Return an arrow as SVG."""
    points = []
    for index, name in enumerate(arrow.path):
        box = chart.boxes[name]
        half = (box.width if chart.across else box.height) / 2
        for side in (-half, half) if 0 < index < len(arrow.path) - 1 else (half if index == 0 else -half - 5,):
            points.append((box.x + side, box.y) if chart.across else (box.x, box.y + side))
    path = f"M{points[0][0]:.0f} {points[0][1]:.0f}"
    for (x, y), (to_x, to_y) in itertools.pairwise(points):
        bend = ((x + to_x) / 2, y, (x + to_x) / 2, to_y) if chart.across else (x, (y + to_y) / 2, to_x, (y + to_y) / 2)
        path += " C" + " ".join(f"{value:.0f}" for value in (*bend, to_x, to_y))
    drawn = f'<path class="arrow" d="{path}"/>'
    # The head is drawn as a part of the line: it always has its colour.
    x, y = points[-1]
    head = f"M{x - 5:.0f} {y - 4:.0f} l9 4 l-9 4 z" if chart.across else f"M{x - 4:.0f} {y - 5:.0f} l4 9 l4 -9 z"
    return f'{drawn}<path class="head" d="{head}"/>'


def _frame(box: Box) -> str:
    """Return a box and its text as SVG."""
    left, top, width, height = box.x - box.width / 2, box.y - box.height / 2, box.width, box.height
    size = f'width="{width:.0f}" height="{height:.0f}" rx="5"'
    drawn = f'<rect class="box" x="{left:.0f}" y="{top:.0f}" {size}/>'
    for number, row in enumerate(box.rows):
        y = top + PADDING / 2 + ROW * (number + 0.72)
        drawn += f'<text x="{box.x:.0f}" y="{y:.0f}">{html.escape(row)}</text>'
    return drawn


def draw(source: str) -> str:
    """Return a flowchart as an SVG element. Raises ValueError if it cannot be drawn."""
    chart = parse(source)
    place(chart)
    shown = [box for box in chart.boxes.values() if box.rows]
    left = min(box.x - box.width / 2 for box in chart.boxes.values()) - 4
    top = min(box.y - box.height / 2 for box in chart.boxes.values()) - 14
    width = max(box.x + box.width / 2 for box in chart.boxes.values()) - left + 4
    height = max(box.y + box.height / 2 for box in chart.boxes.values()) - top + 14
    said = "; ".join(f"{chart.boxes[a.path[0]].rows[0]} to {chart.boxes[a.path[-1]].rows[0]}" for a in chart.arrows)
    return (
        f'<svg class="flowchart" role="img" aria-label="{html.escape(said)}" width="{width:.0f}" height="{height:.0f}"'
        f' viewBox="{left:.0f} {top:.0f} {width:.0f} {height:.0f}">'
        + "".join(_curve(chart, arrow) for arrow in chart.arrows)
        + "".join(map(_frame, shown))
        + "</svg>"
    )
