# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The links of the documentation site, and their check."""

from __future__ import annotations

from pathlib import Path

import pytest

from tools.site import build, links


@pytest.mark.parametrize(
    ("page", "link", "on_the_site"),
    [
        ("README.md", "[a](docs/repair.md#assess)", "[a](repair.md#assess)"),
        ("docs/runbooks/node_loss.md", "[a](../../README.md)", "[a](../index.md)"),
        ("docs/repair.md", "[a](../roles/assess/README.md#variables)", "[a](reference/assess_role.rst)"),
        ("docs/setup.md", "[a](../examples/README.md#the-vault)", "a (`examples/README.md`)"),
        ("docs/setup.md", "[a](https://example.net/x)", "[a](https://example.net/x)"),
    ],
)
def test_a_link_stays_on_the_site_or_becomes_a_path(page: str, link: str, on_the_site: str) -> None:
    assert build.relinked(link, Path(page)) == on_the_site


def test_a_link_to_a_missing_file_is_refused() -> None:
    with pytest.raises(build.SiteError, match=r"docs/gone\.md, which does not exist"):
        build.relinked("[a](gone.md)", Path("docs/setup.md"))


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
