# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares a message with the values that it must contain."""

from __future__ import annotations

import re


class Mentions:
    """Equals any string that contains these values in this order, as whole words: "1 stream" is not in "21 streams"."""

    def __init__(self, *values: str) -> None:
        self._values = values

    def __eq__(self, other: object) -> bool:
        edge = r"(?!(?<=\w)\w)"
        pattern = ".*".join(f"{edge}{re.escape(value)}{edge}" for value in self._values)
        return isinstance(other, str) and re.search(pattern, other, re.DOTALL) is not None

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        return f"Mentions{self._values!r}"
