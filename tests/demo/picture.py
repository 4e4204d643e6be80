# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draw an asciinema recording as an animated SVG: ``python -m demo.picture RECORDING PICTURE``.

The screens lie on each other. A CSS animation shows each of them from its time on, until the next one covers it. A
viewer without animations, or one who asked for less motion, sees the last screen. The colours follow the viewer's light
or dark theme.
"""

from __future__ import annotations

import itertools
import json
import sys
from pathlib import Path
from xml.sax.saxutils import escape

from demo.screen import Cell, Rows, Screen

TITLE = "A terminal session: backup, restore, and the loss of a server"
CELL, LINE, MARGIN = 8.4, 18, 14
# Changes closer together than this become one screen.
STEP = 0.12
# How long the last screen stays.
REST = 6.0
LIGHT = {
    "back": "#ffffff",
    "edge": "#d0d7de",
    "text": "#1f2328",
    "red": "#b42318",
    "green": "#116329",
    "yellow": "#7d4e00",
    "blue": "#0550ae",
    "magenta": "#8250df",
    "cyan": "#0a6570",
    "white": "#59636e",
    "black": "#59636e",
}
DARK = {
    "back": "#0d1117",
    "edge": "#3d444d",
    "text": "#e6edf3",
    "red": "#ff8e85",
    "green": "#56d364",
    "yellow": "#e3b341",
    "blue": "#79c0ff",
    "magenta": "#d2a8ff",
    "cyan": "#56d4dd",
    "white": "#b1bac4",
    "black": "#8b949e",
}


def screens(recording: str) -> tuple[list[tuple[float, Rows]], int, int]:
    """Return (time, rows) of each screen of a recording, and its width and height in characters.

    Pauses are cut to the recording's own idle_time_limit, as players do.
    """
    header, *events = [json.loads(line) for line in recording.splitlines()]
    longest = header.get("idle_time_limit", float("inf"))
    screen = Screen(header["width"], header["height"])
    found: list[tuple[float, Rows]] = []
    now = before = 0.0
    for at, _kind, text in events:
        now += min(at - before, longest)
        before = at
        screen.feed(text)
        if found and now - found[-1][0] < STEP:
            found[-1] = (found[-1][0], screen.rows())
        elif not found or found[-1][1] != screen.rows():
            found.append((now, screen.rows()))
    return found, header["width"], header["height"]


def _line(row: tuple[Cell, ...]) -> str:
    """One row as SVG text; each run of a style has its own place, so that any font keeps the columns."""
    parts, column = [], 0
    for style, group in itertools.groupby(row, key=lambda cell: cell[1]):
        text = "".join(character for character, _style in group)
        if text.strip():
            place = f'x="{column * CELL:g}" textLength="{len(text) * CELL:g}"'
            kind = f' class="{style}"' if style else ""
            parts.append(f"<tspan {place}{kind}>{escape(text)}</tspan>")
        column += len(text)
    return "".join(parts)


def _theme(colours: dict[str, str]) -> str:
    rules = [f".{name}{{fill:{colour}}}" for name, colour in colours.items() if name not in ("back", "edge", "text")]
    return f"rect{{fill:{colours['back']}}}.edge{{stroke:{colours['edge']}}}text{{fill:{colours['text']}}}" + "".join(
        rules
    )


def draw(recording: str, title: str) -> str:
    """Return the SVG of a recording."""
    shown, columns, lines = screens(recording)
    width, height = round(columns * CELL + 2 * MARGIN), lines * LINE + 2 * MARGIN
    total = shown[-1][0] + REST
    # Long enough for the longest pause between two screens.
    stay = max(after[0] - before[0] for before, after in itertools.pairwise(shown)) + STEP
    symbols: dict[str, int] = {}
    layers = []
    for at, rows in shown:
        uses = []
        for index, row in enumerate(rows):
            text = _line(row)
            if text:
                name = symbols.setdefault(text, len(symbols))
                uses.append(f'<use href="#l{name}" y="{(index + 1) * LINE - 5}"/>')
        layers.append(f'<g style="animation-delay:{at:.2f}s"><use href="#back"/>{"".join(uses)}</g>')
    layers[-1] = layers[-1].replace("<g", '<g id="last"', 1)
    style = (
        f"{_theme(LIGHT)}@media(prefers-color-scheme:dark){{{_theme(DARK)}}}.bold{{font-weight:600}}"
        "text{font:14px ui-monospace,SFMono-Regular,Menlo,Consolas,'DejaVu Sans Mono',monospace;white-space:pre}"
        "g{visibility:hidden}#last{visibility:visible}@media(prefers-reduced-motion:no-preference){"
        f"#last{{visibility:hidden}}g{{animation:shown {total:.2f}s steps(1,end) infinite}}"
        "#last{animation-name:rest}}"
        f"{_shown('shown', stay / total)}{_shown('rest', REST / total)}"
    )
    texts = "".join(f'<text id="l{number}" xml:space="preserve">{text}</text>' for text, number in symbols.items())
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" width="{width}" height="{height}"'
        f' role="img"><title>{escape(title)}</title><style>{style}</style>'
        f'<defs><rect id="back" width="{width}" height="{height}"/>{texts}</defs>'
        f'<rect class="edge" x=".5" y=".5" width="{width - 1}" height="{height - 1}" rx="8"/>'
        f'<svg x="{MARGIN}" y="{MARGIN}" width="{width - 2 * MARGIN}" height="{height - 2 * MARGIN}">'
        f"{''.join(layers)}</svg></svg>\n"
    )


def _shown(name: str, part: float) -> str:
    """The CSS animation that shows something for a part of each round."""
    return f"@keyframes {name}{{0%{{visibility:visible}}{part * 100:.3f}%,100%{{visibility:hidden}}}}"


def main() -> int:
    """Draw the recording that the command line names."""
    recording, picture = map(Path, sys.argv[1:])
    picture.write_text(draw(recording.read_text(encoding="utf-8"), TITLE), encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
