# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Removes sets whose moments are all in a later set. So an archive with an interval of seconds has only a few sets."""

from __future__ import annotations

import contextlib
import os
import typing as t

from ..._files.holding import is_held
from ..._files.trees import remove_path
from ..._repository.directory import CHECKED, DATA_V1, DATA_V2, DRILLED, MANIFEST
from ..._repository.held_record import needed_sets
from ..._repository.manifest import Manifest
from ..._repository.sets.new_set import remove_set, removing
from ..._repository.sets.pins import pin_path
from ..._repository.sets.set_file import SetFile, set_path
from ..._repository.sets.sets import is_set_name

#: How many sets stay. A run that has just looked for the newest one can still open it.
KEPT = 3


def continues(before: Manifest | None, after: Manifest | None) -> bool:
    """Whether a backup has every moment of an earlier one: the same full backup, and at least as many increments."""
    if before is None or after is None or after.chain is None:
        return False
    if _base(before) != _base(after):
        return False
    if before.chain is None:
        return int(before.state["last_seq"]) == int(after.chain["after"])
    same = all(before.chain[key] == after.chain[key] for key in ("after", "since"))
    return same and int(before.chain["moments"]) <= int(after.chain["moments"])


def _base(manifest: Manifest) -> str:
    return next((file.sha256 for file in manifest.files if file.name in (DATA_V1, DATA_V2)), "")


@contextlib.contextmanager
def replaced_set(path: str, about: SetFile, name: str) -> t.Iterator[str]:
    """Remove sets of the account's directory C(path) that the newest set C(name) replaces. Needs the directory's lock.

    Yields the path of one of them, so that the next set can take over its directories; empty without one. A set stays
    if it is pinned, if a process reads it, if a lost stream needs it, or if the result of a check is only there.
    """
    there = set(os.listdir(path))
    replaced = sorted(one for one in there if is_set_name(one) and about.stands_for(one, name))
    needed = {one for gone in about.vanished.values() for one in (gone.set, *gone.others)}
    old = []
    for one in replaced[: 2 - KEPT or None]:
        place = os.path.join(path, one)
        is_whole = os.path.basename(set_path(place)) in there
        if not is_whole or one in needed or os.path.basename(pin_path(place)) in there:
            continue
        if is_held(place) or one in needed_sets(path) or _has_own_notes(place, os.path.join(path, name)):
            continue
        old.append(one)
    for one in old[1:]:
        remove_set(path, one)
    if old:
        # Without its file it does not count, and the next run removes the rest if this one is killed.
        with removing(path, old[0]):
            yield os.path.join(path, old[0])
    else:
        yield ""


def take_over(old: str, previous: str, target: str) -> None:
    """Move a stream's directory from a removed set to C(target). C(previous): the same backup in the newest set."""
    os.rename(old, target)
    for note in (CHECKED, DRILLED):
        source = os.path.join(previous, note)
        if os.path.lexists(source):
            with contextlib.suppress(OSError):
                remove_path(os.path.join(target, note))
                os.link(source, os.path.join(target, note), follow_symlinks=False)


def _has_own_notes(old: str, new: str) -> bool:
    """Whether results of checks are only in the set C(old). Those of backups that both sets have are linked first."""
    own = False
    for stream in os.listdir(old):
        for note in (CHECKED, DRILLED):
            source, target = os.path.join(old, stream, note), os.path.join(new, stream, note)
            if not os.path.lexists(source) or os.path.lexists(target):
                continue
            try:
                if os.path.samefile(os.path.join(old, stream, MANIFEST), os.path.join(new, stream, MANIFEST)):
                    with contextlib.suppress(FileExistsError):
                        os.link(source, target, follow_symlinks=False)
                    continue
            except OSError:
                pass  # the stream is gone, or the file system has no links
            own = True
    return own
