# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds damage in an account's directory: C(latest) as a real directory, and sets with missing backups."""

from __future__ import annotations

import contextlib
import os
import time
import typing as t

from ..._text.amounts import listing
from ..._text.note import Note
from ..directory import os_errors
from .sets import LATEST, BackupSet
from .unread import Unread


def move_latest_aside(path: str, *, check: bool) -> list[Note]:
    """If C(latest) is a directory, move it aside, so that the link can take its place; returns a warning.

    Copying a repository with links followed creates such a directory. It is kept, because it may hold other data.
    """
    place = os.path.join(path, LATEST)
    if os.path.islink(place) or not os.path.isdir(place):
        return []
    aside = f".{LATEST}-copied-{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())}"
    if not check:
        with os_errors(place):
            os.rename(place, os.path.join(path, aside))
    done = "would be moved" if check else "was moved"
    text = Note(
        "repository_damaged",
        f"{place} is a directory, not a link to a set: the repository was copied with links followed. It {done} to"
        f" {os.path.join(path, aside)}. Check the sets, then remove that directory.",
    )
    return [text]


def lost_streams(one: BackupSet) -> list[str]:
    """The streams that the set's file lists, but whose directories are missing."""
    members = one.streams
    if isinstance(members, Unread):
        with contextlib.suppress(OSError):
            # Most file systems count the directories below a directory as its links.
            if os.stat(one.path).st_nlink == members.backups + 2 or len(os.listdir(one.path)) == members.backups:
                return []
    return sorted(
        name
        for name, member in members.items()
        if member.status in ("current", "carried") and not os.path.isdir(os.path.join(one.path, name))
    )


def loss_warnings(sets: t.Iterable[BackupSet]) -> list[Note]:
    """A warning for each set with missing backups."""
    warnings = []
    for one in sets:
        lost = lost_streams(one)
        if one.gone:
            warnings.append(
                Note(
                    "repository_damaged",
                    f"The set {one.path} cannot be used: its directory is missing. jetstream_backup_prune removes the"
                    " rest.",
                )
            )
        elif lost:
            names = listing(lost, 5)
            warnings.append(
                Note(
                    "repository_damaged",
                    f"In the set {one.path}, the backups of {names} are missing. Find out who removed them.",
                )
            )
    return warnings
