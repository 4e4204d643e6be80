# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Saves the last drill of a backup in a small file beside it. The manifest itself never changes."""

from __future__ import annotations

import dataclasses

from ..._nats.model import Json
from .. import file_formats
from ..directory import DRILLED
from .inspect import Backup
from .last_check import identity
from .notes import read_note, write_note


@dataclasses.dataclass(frozen=True)
class DrillRecord:
    """An earlier drill. C(identity): of the restored files; C(time): RFC 3339; C(status): as in the drill's result."""

    identity: str
    time: str
    status: str
    seconds: float = 0.0
    messages: int = 0
    server: str = ""

    @property
    def passed(self) -> bool:
        """Whether the restored stream was identical with the backed-up one."""
        return self.status == "identical"

    @property
    def damage(self) -> str:
        """The damage that the drill found; empty if it passed, or failed for another reason such as a full disk."""
        found = {"invalid": "found it damaged", "different": "restored something different from what was backed up"}
        return f"a drill on {self.time[:16]}Z {found[self.status]}" if self.status in found else ""


def last_drill(backup: Backup) -> DrillRecord | None:
    """The last drill of exactly these files; C(None) if there was none."""
    note = read_note(backup, DRILLED, file_formats.DRILLED)
    return DrillRecord(**note) if note and note["identity"] == identity(backup) else None


def save_drill(backup: Backup, drilled: DrillRecord) -> str:
    """Save a drill. Returns a warning if that fails, else an empty text."""
    wrong = write_note(backup, DRILLED, vars(drilled))
    return f"{backup.path}: the result of the drill could not be saved beside the backup: {wrong}." if wrong else ""


def drilled_json(drilled: DrillRecord | None) -> Json | None:
    """As returned by modules."""
    if drilled is None:
        return None
    kept = {key: value for key, value in vars(drilled).items() if key != "identity"}
    return {**kept, "passed": drilled.passed, "damage": drilled.damage}
