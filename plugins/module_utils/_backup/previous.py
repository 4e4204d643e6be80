# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides whether a stream needs a new backup, and whether the directory may be overwritten."""

from __future__ import annotations

import dataclasses
import enum
import os
import typing as t

from .._repository.checks import compare
from .._repository.checks.inspect import Backup, inspect
from .._repository.checks.last_check import last_check, save_check, why_suspect
from .._repository.checks.last_drill import last_drill
from .._repository.errors import NewerBackupError, PathError
from .._repository.stream_directory import foreign_entries
from .._text.note import Note
from .look import Source


class Cause(enum.Enum):
    """Why a stream needs a new backup. The values are its words."""

    FORCED = "force is set"
    NO_BACKUP = "there is no backup yet"
    NO_MANIFEST = "the earlier backup has no manifest, so nothing shows whether the stream has changed"
    DAMAGED = "the earlier backup is damaged ({})"
    SUSPECT = "the earlier backup is suspect: {}"
    CHANGED = "the stream has changed"


@dataclasses.dataclass(frozen=True)
class Reason:
    """A cause, with what was found."""

    cause: Cause
    detail: str = ""

    def __str__(self) -> str:
        return self.cause.value.format(self.detail)


def check_previous(
    path: str, stream: str, level: str, *, force: bool, write: bool, stop: t.Callable[[], bool] | None = None
) -> Backup | None:
    """Check the backup that is in C(path) now; C(None) if the directory is missing or empty.

    C(write): the result of a full check may be saved beside the backup. Raises PathError if the directory holds
    anything other than a backup of this stream.
    """
    try:
        entries = os.listdir(path)
    except (FileNotFoundError, NotADirectoryError):
        return None
    if not entries:
        return None
    foreign = foreign_entries(path)
    if foreign:
        raise PathError(
            f"path {path} holds files that are not part of a backup: {', '.join(foreign[:3])}. Nothing was overwritten."
            " Give an empty directory, or one with an earlier backup of this stream.",
            error="path_not_backup",
        )
    backup = inspect(path, "none" if level == "none" else "digest", stop)
    if level != "none" and backup.manifest is not None and backup.manifest.verified == "none":
        backup = inspect(path, "quick", stop)  # it was never checked
    if level == "full" and backup.valid and last_check(backup) is None:
        # After an earlier full check, the digest that was just compared is enough: the bytes are the same.
        backup = inspect(path, level, stop)
        if write:
            save_check(backup)
    if backup.stream != stream and not (force and not backup.stream):
        held = f"a backup of the stream {backup.stream}" if backup.stream else "a damaged backup of an unknown stream"
        raise PathError(
            f"path {path} holds {held}, not of {stream}. Nothing was overwritten. Give each stream its own directory"
            + ("." if backup.stream else ", remove the damaged backup, or set force."),
            error="path_other_stream",
        )
    return backup


def refuse_newer_backup(backup: Backup | None) -> None:
    """Raise NewerBackupError for a backup of a newer version, which must not be replaced as a damaged one."""
    for problem in backup.problems if backup else ():
        if problem.id == NewerBackupError.error:
            raise NewerBackupError(problem.message)


def why_transfer(backup: Backup | None, source: Source, *, force: bool) -> Reason | None:
    """Why the stream has to be transferred; None if its backup is good and the stream has not changed since."""
    if force:
        return Reason(Cause.FORCED)
    if backup is None:
        return Reason(Cause.NO_BACKUP)
    if backup.manifest is None:
        return Reason(Cause.NO_MANIFEST)
    if not backup.valid:
        return Reason(Cause.DAMAGED, backup.problems[0].message)
    drilled = last_drill(backup)
    if drilled is not None and drilled.damage:
        # A drill also finds damage that no check of the files finds. The new backup has no drill: this happens once.
        return Reason(Cause.SUSPECT, drilled.damage)
    if not compare.unchanged_since(backup.manifest, source.info, source.consumers):
        return Reason(Cause.CHANGED)
    suspect = backup.manifest.suspect
    doubt = why_suspect(backup, last_check(backup))
    if doubt and (suspect is None or suspect.retry):
        return Reason(Cause.SUSPECT, doubt)
    return None


def notes_of(source: Source, backup: Backup) -> tuple[Note, ...]:
    """The warnings about a stream that is not transferred again."""
    suspect = backup.manifest.suspect if backup.manifest else None
    return (*source.notes, suspect.sentence(source.info.name)) if suspect else source.notes
