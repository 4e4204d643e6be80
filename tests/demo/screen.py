# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A small terminal: what a screen shows after the text, colours and redrawn lines that Ansible and `nats` print."""

from __future__ import annotations

import re
from dataclasses import dataclass

# A character with its style: "" or words such as "bold green".
Cell = tuple[str, str]
Rows = tuple[tuple[Cell, ...], ...]

PIECE = re.compile(r"\x1b\[([\d;?]*)([A-Za-z])|\x1b[()][A-Z0-9]|\x1b[=>]|([\r\n\b\x07])|([^\x1b\r\n\b\x07])")
COLOURS = ("black", "red", "green", "yellow", "blue", "magenta", "cyan", "white")


@dataclass
class _Style:
    bold: bool = False
    colour: str = ""

    def apply(self, codes: str) -> None:
        """Follow one SGR sequence; what is not drawn (underline, background) is left out."""
        for code in [int(word or 0) for word in codes.split(";")]:
            if code == 0:
                self.bold, self.colour = False, ""
            elif code in (1, 22):
                self.bold = code == 1
            elif 30 <= code <= 37 or 90 <= code <= 97:
                self.colour = COLOURS[code % 10]
            elif code == 39:
                self.colour = ""

    def __str__(self) -> str:
        return " ".join(word for word in ("bold" if self.bold else "", self.colour) if word)


class Screen:
    """Rows of cells, the cursor, and scrolling."""

    def __init__(self, width: int, height: int) -> None:
        self.width, self.height = width, height
        self._rows: list[list[Cell]] = [[]]
        self._row = self._column = 0
        self._style = _Style()

    def feed(self, text: str) -> None:
        """Show a piece of output. Raises ValueError for a sequence that this terminal does not know."""
        for match in PIECE.finditer(text):
            codes, command, control, character = match.groups()
            if character:
                self._put(character)
            elif control == "\n":
                self._down()
            elif control == "\r":
                self._column = 0
            elif control == "\b":
                self._column = max(0, self._column - 1)
            elif command:
                self._obey(codes, command)

    def _obey(self, codes: str, command: str) -> None:
        row, count = self._rows[self._row], int(codes) if codes.isdigit() else 0
        if command == "m":
            self._style.apply(codes)
        elif command == "K":
            if count == 2:
                row.clear()
            elif count == 0:
                del row[self._column :]
        elif command == "A":
            self._row = max(0, self._row - max(1, count))
        elif command == "G":
            self._column = max(0, count - 1)
        elif command not in "hl":
            raise ValueError(f"the sequence ESC[{codes}{command} is not known")

    def _put(self, character: str) -> None:
        if self._column >= self.width:
            self._column = 0
            self._down()
        row = self._rows[self._row]
        row.extend([(" ", "")] * (self._column + 1 - len(row)))
        row[self._column] = (character, str(self._style))
        self._column += 1

    def _down(self) -> None:
        self._row += 1
        if self._row == len(self._rows):
            self._rows.append([])
        if len(self._rows) > self.height:
            del self._rows[0]
            self._row -= 1

    def rows(self) -> Rows:
        """What is on the screen, from the top."""
        return tuple(tuple(row) for row in self._rows)

    def text(self) -> str:
        """The same as plain text."""
        return "\n".join("".join(character for character, _style in row).rstrip() for row in self._rows)
