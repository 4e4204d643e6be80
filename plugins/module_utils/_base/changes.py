# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Remembers that this process has deleted or restored something, so that a module that fails reports `changed`.

An error cannot carry that reliably: it can come from another stream, a later step or a signal.
"""

from __future__ import annotations


class ChangeTracker:
    """`made`: a change outlives a failure of the run. Probes, and fences that were lifted again, do not count."""

    def __init__(self) -> None:
        self.made = False

    def record(self) -> None:
        self.made = True

    def reset(self) -> None:
        self.made = False


changes = ChangeTracker()
