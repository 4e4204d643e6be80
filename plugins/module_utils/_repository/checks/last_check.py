# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Saves the last full check of a backup in a small file beside it. The manifest itself never changes."""

from __future__ import annotations

import dataclasses
import os

from ..._archive.report import ERROR, Problem
from ..._nats.model import Json
from ..._text.times import now
from .. import file_formats
from ..directory import CHECKED
from .inspect import Backup
from .notes import read_note, write_note
from .suspect import DAMAGE

_LEVEL = "full"


@dataclasses.dataclass(frozen=True)
class FullCheck:
    """An earlier full check. C(identity): of the checked files; C(time): RFC 3339; C(problems): their ids."""

    identity: str
    time: str
    valid: bool
    problems: tuple[str, ...] = ()
    engine: str = ""


def identity(backup: Backup) -> str:
    """Identifies the files of a backup: the manifest's digest, or size and time of the data file without a manifest."""
    if backup.manifest is not None:
        return backup.manifest.digest
    try:
        status = os.stat(backup.data, follow_symlinks=False)
    except OSError:
        return ""
    return f"{status.st_size}-{status.st_mtime_ns}"


def last_check(backup: Backup) -> FullCheck | None:
    """The last full check of exactly these files; C(None) if there was none."""
    own = identity(backup)
    note = read_note(backup, CHECKED, file_formats.CHECKED)
    if note and own and note["identity"] == own:
        return FullCheck(**{**note, "problems": tuple(note["problems"])})
    manifest = backup.manifest
    if manifest is not None and manifest.verified == _LEVEL:
        return FullCheck(own, manifest.finished_at, valid=True)
    return None


def save_check(backup: Backup) -> str:
    """Save the full check that was just done. Returns a warning if that fails, else an empty text."""
    engine = (backup.report.engine if backup.report else None) or ""
    problems = tuple(problem.id for problem in backup.problems)
    checked = FullCheck(identity(backup), now(), backup.valid, problems, engine)
    wrong = write_note(backup, CHECKED, vars(checked))
    return (
        f"{backup.path}: the result of the check could not be saved: {wrong}. The next run checks again."
        if wrong
        else ""
    )


def with_known_damage(backup: Backup, checked: FullCheck | None) -> Backup:
    """The backup, with the damage that an earlier full check found and this check was too quick to find."""
    if checked is None or checked.valid or backup.level == _LEVEL or not backup.valid:
        return backup
    message = f"a full check on {checked.time} found: {', '.join(checked.problems)}"
    problem = Problem("damage_known", os.path.basename(backup.data), message, ERROR)
    return dataclasses.replace(backup, problems=(*backup.problems, problem))


def checked_json(checked: FullCheck | None) -> Json | None:
    """As returned by modules."""
    if checked is None:
        return None
    return {"time": checked.time, "valid": checked.valid, "problems": list(checked.problems), "engine": checked.engine}


def why_suspect(backup: Backup, checked: FullCheck | None = None) -> str:
    """Why the backup may lack messages that its stream should have; empty if nothing points to that."""
    if backup.manifest is not None and backup.manifest.suspect is not None:
        return backup.manifest.suspect.text
    found = [problem.message for problem in backup.problems if problem.id in DAMAGE]
    past = [one for one in checked.problems if one in DAMAGE] if checked else []
    if found or not past or checked is None:
        return found[0] if found else ""
    return f"a full check on {checked.time[:16]}Z found that messages are missing or damaged"
