# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the documentation site needs beside Sphinx: flowcharts as pictures, and a check of the links."""

from __future__ import annotations

import itertools
import re
from typing import TYPE_CHECKING
from xml.etree import ElementTree

import pytest

from tools import checkout
from tools.site import diagram, links

if TYPE_CHECKING:
    from pathlib import Path

GUIDES = sorted((checkout.ROOT / "docs").rglob("*.md"))
CHARTS = [
    chart
    for page in GUIDES
    for chart in re.findall(r"^```mermaid\n(.*?)^```$", page.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)
]


@pytest.mark.parametrize("source", CHARTS)
def test_every_flowchart_of_the_guides_is_drawn_with_its_words_and_without_overlaps(source: str) -> None:
    chart = diagram.parse(source)
    diagram.place(chart)
    for one, other in itertools.combinations([box for box in chart.boxes.values() if box.rows], 2):
        apart_x = abs(one.x - other.x) >= (one.width + other.width) / 2
        apart_y = abs(one.y - other.y) >= (one.height + other.height) / 2
        assert apart_x or apart_y, (one.rows, other.rows)
    drawn = "".join(ElementTree.fromstring(diagram.draw(source)).itertext())
    for label in re.findall(r"(?:\[\"?|<br>)([^\]\"<]+)", source):
        assert label in drawn


@pytest.mark.parametrize(
    ("source", "reason"),
    [
        ("sequenceDiagram\n  a ->> b: x", "no flowchart that can be drawn: sequenceDiagram"),
        ("flowchart LR\n  a --> b\n  a ==> b", "cannot be drawn: a ==> b"),
        ("flowchart LR\n  a --> b\n  b --> a", "go in a circle"),
    ],
)
def test_what_cannot_be_drawn_is_an_error(source: str, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        diagram.draw(source)


def test_broken_links_and_foreign_scripts_are_found(tmp_path: Path) -> None:
    (tmp_path / "index.html").write_text(
        '<h1 id="top">x</h1><a href="#top">a</a><a href="two.html#here">b</a><a href="two.html#gone">c</a>'
        '<a href="three.html">d</a><a href="https://example.net/x">e</a><script src="https://example.net/x.js"></script>',
        encoding="utf-8",
    )
    (tmp_path / "two.html").write_text('<p id="here">x</p>', encoding="utf-8")
    assert links.broken(tmp_path) == [
        "index.html links to three.html, which does not exist",
        "index.html links to two.html#gone, and that page has no such place",
        "index.html loads https://example.net/x.js from another host",
    ]
