# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds damage in an account's directory: `latest` as a real directory, and sets with missing backups."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import time
import typing as t

from ..._base.files import UnreadableError
from ..._base.lookup import is_dir, is_empty, subdirectories
from ..._base.notes import Note
from ..._base.text import listing
from ..._base.times import format_time
from ..._snapshot.report import WARNING, Problem
from ..checks.backup import Backup, survey
from ..checks.records import known_damage
from ..errors import InvalidBackupError
from ..manifest import Manifest, load_manifest
from .directory import os_errors
from .set_file import Member, SetFile, load
from .sets import LATEST, BackupSet, Unread

REASON = "the directory is empty, because the nats CLI does not back up memory streams"


def move_latest_aside(path: str, *, check: bool) -> list[Note]:
    """If `latest` is a directory, move it aside, so that the link can take its place; returns a warning.

    Copying a repository with links followed creates such a directory. It is kept, because it may hold other data.
    """
    directory = os.path.join(path, LATEST)
    if not is_dir(directory, follow=False):
        return []
    aside = f".{LATEST}-copied-{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}"
    if not check:
        with os_errors(directory):
            os.rename(directory, os.path.join(path, aside))
    done = "would be moved" if check else "was moved"
    text = Note(
        "repository_damaged",
        f"{directory} is a directory instead of a symbolic link, because links were followed when the repository was "
        f"copied. It {done} to {os.path.join(path, aside)}. Verify the backup sets, then remove that directory.",
        cause="latest_copied",
    )
    return [text]


def lost_streams(one: BackupSet) -> list[str]:
    """The streams that the set's file lists, but whose directories are missing."""
    members = one.streams
    if isinstance(members, Unread):
        with contextlib.suppress(FileNotFoundError):
            # Most file systems count the directories below a directory as its links.
            if os.stat(one.path).st_nlink == members.backups + 2 or len(os.listdir(one.path)) == members.backups:
                return []
    return sorted(
        name
        for name, member in members.items()
        if member.status in ("current", "carried") and not is_dir(os.path.join(one.path, name))
    )


def is_intact(one: BackupSet, stream: str) -> bool:
    """Whether neither the sizes of its files nor recorded results show damage in a backup."""
    return not known_damage(survey(os.path.join(one.path, stream), "none"))


def rebuilt(one: BackupSet) -> BackupSet:
    """A set that has lost its file, as far as its manifests describe it. Other sets are returned as they are."""
    found: dict[str, Manifest] = {}
    for path in subdirectories(one.path) if one.damaged else ():
        with contextlib.suppress(InvalidBackupError, UnreadableError):
            if manifest := load_manifest(path):
                found[os.path.basename(path)] = manifest
    if not found:
        return one
    members = {name: Member("current", manifest.digest) for name, manifest in found.items()}
    finished = format_time(max(manifest.recovery_ns for manifest in found.values()) + 1)
    return dataclasses.replace(one, about=SetFile("", finished, False, members))


def loss_warnings(sets: t.Iterable[BackupSet]) -> list[Note]:
    """A warning for each set that is unreadable, and for each stream with missing backups."""
    warnings = []
    lost: dict[str, list[str]] = {}
    for one in sets:
        if one.unreadable:
            warnings.append(
                Note(
                    "repository_damaged",
                    f"{one.unreadable} This backup set is skipped until it is readable.",
                    cause="set_unreadable",
                )
            )
        elif one.gone:
            warnings.append(
                Note(
                    "repository_damaged",
                    f"Backup set {one.path} is unusable: its directory is missing. Run jetstream_backup_prune to "
                    "remove what remains of it.",
                    cause="set_missing",
                )
            )
        else:
            for stream in lost_streams(one):
                lost.setdefault(stream, []).append(one.path)
    for stream, paths in lost.items():
        text = f"stream {stream}: its backup is missing from {listing(paths, 3)}. Find out what removed it."
        warnings.append(Note("repository_damaged", text, cause="backup_missing", stream=stream))
    return warnings


def skipped_warnings(skipped: t.Iterable[BackupSet], used: str) -> list[Note]:
    """A warning for each set of `Repository.skipped`. `used`: the set that the run takes instead, if any."""
    return [
        Note(
            "repository_damaged",
            f"The newer backup set {one.path} is unusable ({one.unfinished_reason}), "
            f"so this run uses {used or 'no set of that account'}. Newer messages may be missing.",
            cause="newer_set_unusable",
        )
        for one in skipped
    ]


# ------------------------------------------------------------
# Recognizes the empty directories that the nats command line leaves for memory streams. They are not damage.


def left_empty(directory: str, described: SetFile | None) -> bool:
    """Whether a directory is empty, and the set's file does not list a backup in it."""
    member = described.streams.get(os.path.basename(directory)) if described else None
    if member is not None and member.status in ("current", "carried"):
        return False
    return is_empty(directory)


def with_empty_warning(backup: Backup) -> Backup:
    """The backup, with a warning in place of errors if its directory was left empty."""
    try:
        # The set's file lists all streams, so it is not read for each of them.
        if backup.data or not left_empty(backup.path, load(os.path.dirname(backup.path))):
            return backup
    except (InvalidBackupError, UnreadableError):  # it keeps its errors
        return backup
    return dataclasses.replace(backup, problems=(Problem("empty_directory", backup.path, REASON, WARNING),))
