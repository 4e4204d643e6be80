# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The code blocks of README.md, docs/ and examples/, and the commands in them."""

from __future__ import annotations

import re
import shlex
import textwrap
from dataclasses import dataclass
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FENCE = re.compile(r"^( *)```(\w*)\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)
HERE_DOCUMENT = re.compile(r"<<END\n(.*?)^END$", re.MULTILINE | re.DOTALL)


@dataclass(frozen=True)
class Block:
    """A code block: its page (relative to the checkout), the line it begins on, its language and its text."""

    page: str
    line: int
    language: str
    text: str

    def __str__(self) -> str:
        return f"{self.page}:{self.line}"

    @property
    def commands(self) -> list[list[str]]:
        """The words of each command, comments left out; one line of a block is one command."""
        whole = HERE_DOCUMENT.sub("", self.text).replace("\\\n", " ")
        lines = [shlex.split(line, comments=True) for line in whole.splitlines()]
        return [words for words in lines if words]


def pages() -> list[Path]:
    """README.md, the guides, and the READMEs of the examples and roles."""
    return [
        ROOT / "README.md",
        *sorted((ROOT / "docs").rglob("*.md")),
        *sorted((ROOT / "examples").rglob("*.md")),
        *sorted((ROOT / "roles").glob("*/README.md")),
    ]


@cache
def blocks(*languages: str) -> list[Block]:
    """All blocks of these languages, in the order of the pages."""
    found = []
    for page in pages():
        text = page.read_text(encoding="utf-8")
        for match in FENCE.finditer(text):
            if match[2] in languages:
                line = text.count("\n", 0, match.start()) + 1
                found.append(Block(str(page.relative_to(ROOT)), line, match[2], textwrap.dedent(match[3])))
    return found


def block(page: str, containing: str) -> Block:
    """The one block of a page that contains these words."""
    (found,) = [one for one in blocks("sh", "yaml") if one.page == page and containing in one.text]
    return found
