# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The recorded session of README.md: what the small terminal shows, and that the picture belongs to the recording."""

from __future__ import annotations

import json
from xml.etree import ElementTree

import pytest

from demo import picture
from demo.screen import Screen
from guides.blocks import ROOT

IMAGES = ROOT / "docs" / "images"
SVG = "{http://www.w3.org/2000/svg}"


@pytest.mark.parametrize(
    ("output", "shown"),
    [
        ("one\r\ntwo", "one\ntwo"),
        ("10 %\r20 %", "20 %"),
        ("a long line\r\x1b[Kshort", "short"),
        ("\x1b[0;32mok\x1b[0m: done", "ok: done"),
        ("12345678901234", "123456789012\n34"),
        ("1\r\n2\r\n3\r\n4", "2\n3\n4"),
    ],
)
def test_the_terminal_shows_what_a_real_one_does(output: str, shown: str) -> None:
    screen = Screen(12, 3)
    screen.feed(output)
    assert screen.text() == shown


def test_an_unknown_sequence_is_an_error() -> None:
    with pytest.raises(ValueError, match="not known"):
        Screen(12, 3).feed("\x1b[2J")


def test_pauses_are_cut_and_the_last_screen_is_in_the_picture() -> None:
    header = {"version": 2, "width": 20, "height": 3, "idle_time_limit": 0.5}
    events = [[0.1, "o", "begin\r\n"], [60.0, "o", "\x1b[32mend & done"]]
    recording = "\n".join(map(json.dumps, (header, *events)))
    assert [at for at, _rows in picture.screens(recording)[0]] == [0.1, 0.6]
    drawn = ElementTree.fromstring(picture.draw(recording, "A title"))
    texts = {text.get("id"): "".join(text.itertext()) for text in drawn.iter(f"{SVG}text")}
    (last,) = [group for group in drawn.iter(f"{SVG}g") if group.get("id") == "last"]
    used = [texts.get((use.get("href") or "")[1:]) for use in last.iter(f"{SVG}use")]
    assert used == [None, "begin", "end & done"]


def test_the_picture_was_drawn_from_the_recording() -> None:
    recording = (IMAGES / "session.cast").read_text(encoding="utf-8")
    assert (IMAGES / "session.svg").read_text(encoding="utf-8") == picture.draw(recording, picture.TITLE)
    for verb in ("backup", "restore", "node_loss"):
        assert f"{verb}: done" in recording
