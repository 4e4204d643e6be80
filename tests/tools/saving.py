# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The ways in which editors, shells and people save the same text."""

from __future__ import annotations

import textwrap
from collections.abc import Callable

ENCODINGS = ("utf-8", "utf-16-le", "utf-16-be")
#: For every kind of file.
SAVED: dict[str, Callable[[str], bytes]] = {
    "clean": str.encode,
    "notepad": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "powershell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "utf-16 without a mark": lambda text: text.encode("utf-16-be"),
    "carriage returns": lambda text: text.replace("\n", "\r").encode(),
    "indented": lambda text: textwrap.indent(text, "    ").encode(),
    "spaces at the ends": lambda text: text.replace("\n", "  \n").encode(),
    "empty lines": lambda text: ("\n" + text.replace("\n", "\n\n")).encode(),
    "no last line end": lambda text: text.rstrip("\n").encode(),
}
#: For files of keys.
COMMENTED: dict[str, Callable[[str], bytes]] = {
    "a comment in ANSI": lambda text: f"# Schl\xfcssel\n{text}".encode("cp1252"),
    "appended by PowerShell": lambda text: b"# mine\n" + text.encode("utf-16-le"),
    "no-break spaces": lambda text: textwrap.indent(text, "\xa0\xa0").encode(),
}
#: For PEM.
PASTED: dict[str, Callable[[str], bytes]] = {
    **COMMENTED,
    "one line": lambda text: text.replace("\n", " ").encode(),
    "escaped line ends": lambda text: text.replace("\n", "\\n").encode(),
}
