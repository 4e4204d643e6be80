# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Translates the sequences of a stream whose new site has given out some sequences a second time."""

from __future__ import annotations


class Numbering:
    """It is false as long as both twins have the same sequences."""

    def __init__(self):
        self._offsets = {}

    def __bool__(self):
        return bool(self._offsets)

    def cut(self, last, old_last):
        """The second twin went back from `old_last` to `last`."""
        offset = self.end(old_last) - last
        self._offsets = {after: one for after, one in self._offsets.items() if after < last} | {last: offset}

    def first(self, seq):
        """The sequence that the first twin has for a message of the second."""
        return seq + max((one for after, one in self._offsets.items() if after < seq), default=0)

    def end(self, last):
        """The same for the last sequence of the stream."""
        return self.first(last + 1) - 1

    def second(self, seq):
        """The lowest sequence of the second twin that is not before this one of the first."""
        return next(one for one in range(1, seq + 1) if self.first(one) >= seq)
