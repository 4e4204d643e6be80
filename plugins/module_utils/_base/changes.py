# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Remembers that this process has changed something, so that a module that fails reports `changed`.

An error cannot carry that reliably: it can come from another stream, a later step or a signal.
"""

from __future__ import annotations


class ChangeTracker:
    """`fenced`: the streams that this run has fenced, until it lifts their fences."""

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._recorded = False
        self.fenced: set[str] = set()

    def record(self) -> None:
        self._recorded = True

    @property
    def made(self) -> bool:
        """Whether a change outlives a failure of the run. Probes do not count."""
        return self._recorded or bool(self.fenced)


tracker = ChangeTracker()
