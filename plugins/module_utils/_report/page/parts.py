# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the pages share: a frame that needs no other file, tables, times, and text that is only text."""

from __future__ import annotations

import html
import typing as t

from ..._text.shown import shown
from .style import SCRIPT, STYLE


def document(title: str, body: t.Iterable[str]) -> str:
    """A whole page. C(title) is text, and the parts of C(body) are HTML."""
    return (
        '<!DOCTYPE html>\n<html lang="en">\n<head>\n<meta charset="utf-8">\n'
        '<meta name="viewport" content="width=device-width,initial-scale=1">\n'
        f"<title>{text(title)}</title>\n<style>{STYLE}</style>\n</head>\n<body>\n<main>\n"
        + "\n".join(part for part in body if part)
        + f"\n</main>\n<script>{SCRIPT}</script>\n</body>\n</html>\n"
    )


def text(value: t.Any) -> str:
    """A value that somebody else wrote, as HTML."""
    return html.escape(shown(value))


def moment(time: str) -> str:
    """A time to the minute, which the reader's browser completes with its age."""
    if not time:
        return '<span class="dim">never</span>'
    return f'<time datetime="{text(time)}">{text(time[:16].replace("T", " "))}</time>'


def table(head: str, rows: t.Iterable[str], kind: str = "") -> str:
    """Rows of HTML under a head. C(kind) is a class, such as C(stack) for rows that a phone shows as blocks."""
    return f'<div class="wide {kind}"><table><thead>{head}</thead><tbody>{"".join(rows)}</tbody></table></div>'
