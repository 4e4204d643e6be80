# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Retention in a directory: reads the facts about its sets, removes sets, and keeps pins."""

from __future__ import annotations

import contextlib
import json
import os
import typing as t

from ..._base.changes import tracker
from ..._base.files import SIDE_FILE, UnreadableError, read_bytes, replace_file
from ..._base.locks import is_held
from ..._base.lookup import exists, is_dir
from ..._base.progress import meter
from ..._base.shapes import stamped
from ..._base.times import now
from .. import formats
from ..checks.backup import inspect, survey
from ..checks.records import is_proven_intact, known_damage, last_check, last_drill, suspicion_of, why_suspect
from ..checks.suspect import corruption
from ..prune import DAMAGED_PIN, Condition, Facts, Pin, Retention, needed_by_streams
from .damage import lost_streams
from .directory import DRILLED, Staging, os_errors
from .held import needed_sets
from .new_set import clear_unfinished, removing
from .set_file import set_path
from .sets import BackupSet, choose, listed_sets, sets_of


class DirectoryRetention(Retention):
    """For the directory `path` of an account."""

    def __init__(self, path: str) -> None:
        self._path = path

    @contextlib.contextmanager
    def pruning(self, *, check: bool) -> t.Iterator[Facts]:
        with contextlib.ExitStack() as lock:
            if not check and is_dir(self._path):
                lock.enter_context(Staging(self._path))
                clear_unfinished(self._path)
            yield facts_of(sets_of(self._path))

    def remove(self, sets: t.Sequence[BackupSet]) -> None:
        for number, one in enumerate(sets, 1):
            meter.wait(f"Removing backup set {one.name} ({number} of {len(sets)})")
            if one.gone:
                os.unlink(set_path(one.path))
                tracker.record()
            else:
                with removing(self._path, one.name):
                    tracker.record()
            write_pin(one.path, None)
        meter.wait("")

    def pin(self, wanted: str, pin: Pin | None, *, check: bool) -> tuple[str, Pin | None]:
        one = choose(listed_sets(self._path), self._path, wanted)
        before = pin_of(one)
        if pin != before and not check:
            write_pin(one.path, pin)
        return one.name, before


def facts_of(sets: t.Sequence[BackupSet], *, damage: bool = True) -> Facts:
    """The facts about all sets of a directory. `damage`: also search for damaged backups."""
    finished = [one for one in sets if one.whole]
    return Facts(
        sets,
        pins={one.name: pin for one in sets if (pin := pin_of(one))},
        held=needed_sets(os.path.dirname(finished[0].path)) if finished else (),
        damaged=damaged_sets(finished) if damage else {},
        verified=verified,
        drilled=drilled,
        needed=lambda asked: needed_by_streams(finished, asked, condition),
        locked=lambda one: "in use by another run" if is_held(one.path) else "",
    )


def damaged_sets(finished: t.Sequence[BackupSet]) -> dict[str, list[str]]:
    """See `Facts.damaged`. Old sets can have millions of backups, so they are inspected only until one is intact."""
    found, intact = {}, False
    for one in reversed(finished):
        if intact and one.unread:
            streams = lost_streams(one)
        else:
            streams = [os.path.basename(path) for path in _backups(one) if known_damage(survey(path, "none"))]
        if streams:
            found[one.name] = streams
        intact = intact or not streams
    return found


# ------------------------------------------------------------
# Says which sets have suspect backups, and which passed full checks and drills. Retention keeps proven sets.


def condition(one: BackupSet, stream: str) -> Condition:
    """What the manifest and the last full check say about the backup of a stream."""
    backup = inspect(os.path.join(one.path, stream), "none")
    checked = last_check(backup)
    is_suspect = one.streams[stream].suspect or bool(why_suspect(backup, checked))
    return Condition(is_suspect, corruption(suspicion_of(backup, checked)), is_proven_intact(backup, checked))


def verified(one: BackupSet) -> bool:
    """Whether every backup of a set passed a full check."""
    valid = False
    for path in _backups(one):
        check = last_check(inspect(path, "none"))
        valid = check is not None and check.valid
        if not valid:
            break  # most sets end here, after one look
    return valid


def drilled(one: BackupSet) -> bool:
    """Whether a drill restored a backup of a set as it was, and no drill found a damaged one."""
    noted = (path for path in _backups(one) if exists(os.path.join(path, DRILLED)))  # most sets have none
    drills = [drill for drill in (last_drill(inspect(path, "none")) for path in noted) if drill is not None]
    return any(drill.passed for drill in drills) and not any(drill.damage for drill in drills)


def _backups(one: BackupSet) -> t.Iterator[str]:
    for name, member in sorted(one.about.streams.items() if one.about else ()):
        if member.digest:
            yield os.path.join(one.path, name)


# ------------------------------------------------------------
# Pins: a file `<set>.pin` beside a set keeps it, whatever the retention rules say, until the pin ends.


def pin_path(path: str) -> str:
    """The pin's file for the set in the directory `path`."""
    return f"{path}.pin"


def pin_of(one: BackupSet) -> Pin | None:
    """The pin of a set, `None` without one. Raises NewerVersionError and UnreadableError."""
    path = pin_path(one.path)
    try:
        return Pin(**formats.read_note(read_bytes(path, SIDE_FILE), formats.PIN, path))
    except FileNotFoundError:
        return None
    except UnreadableError:
        raise
    except (OSError, ValueError):
        return DAMAGED_PIN


def write_pin(path: str, pin: Pin | None) -> None:
    """Write or remove the pin of the set in the directory `path`. Raises PathError."""
    with os_errors(path):
        if pin is not None:
            replace_file(pin_path(path), json.dumps(stamped({**vars(pin), "at": now()})).encode() + b"\n")
        else:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(pin_path(path))
