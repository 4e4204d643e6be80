# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The check of the links of the documentation site."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tools.site import links

if TYPE_CHECKING:
    from pathlib import Path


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
