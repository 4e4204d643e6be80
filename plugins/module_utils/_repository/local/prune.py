# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Removes old sets of an account: those that no retention rule covers, except sets that are still needed."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import json
import os
import typing as t

from ..._base.files import SIDE_FILE, UnreadableError, read_bytes, replace_file
from ..._base.locks import is_held
from ..._base.lookup import exists, is_dir
from ..._base.progress import meter
from ..._base.shapes import stamped
from ..._base.text import listing
from ..._base.times import now as current_time
from .. import formats
from ..checks.backup import inspect
from ..checks.records import last_check, last_drill, why_suspect
from .directory import DRILLED, Staging, os_errors
from .held import needed_sets
from .new_set import clear_unfinished, remove_set
from .retention import Keep, kept_by
from .set_file import set_path
from .sets import BackupSet, newest, parse_moment, refuse_newer_set, sets_of
from .vanished import unconfirmed


@dataclasses.dataclass(frozen=True)
class Decision:
    """Whether a set is kept, and why. `waits_for`: it stays only because these places lack it."""

    set: BackupSet
    kept: bool
    reason: str
    waits_for: tuple[str, ...] = ()


@dataclasses.dataclass(frozen=True)
class Pruned:
    """What was decided about each set, the oldest first."""

    decisions: tuple[Decision, ...]

    @property
    def removed(self) -> list[BackupSet]:
        """The sets that went, or would go."""
        return [one.set for one in self.decisions if not one.kept]

    @property
    def kept(self) -> list[tuple[BackupSet, str]]:
        """The sets that stay, each with its reason."""
        return [(one.set, one.reason) for one in self.decisions if one.kept]


def plan_prune(
    sets: t.Sequence[BackupSet], keep: Keep, now: datetime.datetime, copies: t.Mapping[str, str] | None = None
) -> Pruned:
    """Decide about each of these sets, the oldest first. Directories that are not finished sets always stay.

    `copies`: places, each with its newest set. Later sets stay for it. A place without any begins with the newest.
    """
    refuse_newer_set(sets)
    whole = [one for one in sets if one.whole]
    rules = kept_by(sets, keep, now)
    # An old set that a rule covers stays in any case. It is not read to find one more reason.
    needed = _needed(whole, [one for one in whole if not (one.unread and rules[one.name])])
    decisions = []
    for one in sets:
        pin = pin_of(one)
        lacking = tuple(place for place, last in (copies or {}).items() if last and last < one.name)
        if one.gone and whole:
            decisions.append(Decision(one, False, "its directory is gone"))
        elif not one.whole:
            decisions.append(Decision(one, True, "a newer version made it" if one.newer else "it is not finished"))
        elif one.name in needed:
            decisions.append(Decision(one, True, needed[one.name]))
        elif pin is not None and pin.holds(now):
            decisions.append(Decision(one, True, pin.text))
        elif lacking and not rules[one.name]:
            decisions.append(Decision(one, True, f"it is not yet copied to {listing(lacking, 5)}", lacking))
        else:
            covering = rules[one.name]
            if not covering and is_held(one.path):
                covering = ["another run reads it now"]
            decisions.append(Decision(one, bool(covering), ", ".join(covering) or "no rule covers it"))
    going = {one.set.name for one in decisions if not one.kept}
    spare = _before_damaged(whole) if going else {}
    saved = {one.name: Decision(one, True, spare[one.name]) for one in whole if one.name in going and one.name in spare}
    return Pruned(tuple(saved.get(one.set.name, one) for one in decisions))


def _before_damaged(whole: t.Sequence[BackupSet]) -> dict[str, str]:
    """For streams whose newest backup lacks a file, or has one of another size: the sets with a whole one, and why."""

    def is_whole(one: BackupSet, stream: str) -> bool:
        member = one.streams.get(stream)
        return bool(member and member.digest) and inspect(os.path.join(one.path, stream), "none").valid

    found: dict[str, list[str]] = {}
    for stream, member in sorted(whole[-1].streams.items()):
        good = next((one for one in reversed(whole) if is_whole(one, stream)), None) if member.digest else None
        if good is not None and good is not whole[-1]:
            found.setdefault(good.name, []).append(stream)
    return {name: f"it has the newest backup of {listing(streams, 5)} that is whole" for name, streams in found.items()}


def _needed(whole: t.Sequence[BackupSet], asked: t.Sequence[BackupSet]) -> dict[str, str]:
    """The sets that stay whatever the rules say, by name, with the reason. The first reason found counts.

    Sets that are not in `asked` can be missing.
    """
    if not whole:
        return {}

    def if_it_matters(is_one: t.Callable[[BackupSet], bool]) -> t.Callable[[BackupSet], bool]:
        first = next(filter(is_one, reversed(asked)), None)
        return lambda one: first is not None and (one is first or is_one(one))

    found = newest_of_each_kind(whole, if_it_matters(verified), if_it_matters(drilled))
    for name, reason in needed_by_streams(whole, asked).items():
        found.setdefault(name, reason)
    return found


def newest_of_each_kind(
    whole: t.Sequence[BackupSet], is_verified: t.Callable[[BackupSet], bool], is_drilled: t.Callable[[BackupSet], bool]
) -> dict[str, str]:
    """The sets that stay because they are the newest of their kind, with the reason. `whole`: the oldest first."""
    found: dict[str, str] = {}
    for is_one, reason in (
        (lambda _one: True, "it is the newest"),
        (lambda one: one.complete, "it is the newest complete one"),
        (is_verified, "it is the newest one that passed a full check"),
        (is_drilled, "it is the newest one that passed a drill"),
    ):
        chosen = next(filter(is_one, reversed(whole)), None)
        if chosen is not None:
            found.setdefault(chosen.name, reason)
    return found


def needed_by_streams(whole: t.Sequence[BackupSet], asked: t.Sequence[BackupSet] = ()) -> dict[str, str]:
    """The sets that a stream must or may have to be restored from, with the reason. `asked`: only these matter."""
    found: dict[str, str] = {}
    for name, streams in _before_suspect(whole, asked or whole).items():
        found.setdefault(name, f"it has the newest backup of {listing(streams, 5)} that is not suspect")
    last_of: dict[str, list[str]] = {}
    for stream, gone in sorted(unconfirmed(newest(whole)).items()):
        for name in gone.sets:
            last_of.setdefault(name, []).append(stream)
    for name, streams in last_of.items():
        found.setdefault(name, f"it has messages of {listing(streams, 5)} that the account no longer has")
    for name in needed_sets(os.path.dirname(whole[0].path)):
        found.setdefault(name, "a stream on hold must be restored from it")
    return found


def _before_suspect(whole: t.Sequence[BackupSet], asked: t.Sequence[BackupSet]) -> dict[str, list[str]]:
    """For streams whose newest backup is suspect: the sets with the newest good one, and the names of the streams."""
    wanted = {name for one in asked for name, member in one.streams.items() if member.digest}
    doubted: set[str] = set()
    found: dict[str, list[str]] = {}
    for one in reversed(whole):
        for name in sorted(name for name in wanted if name in one.streams and one.streams[name].digest):
            if suspect(one, name):
                doubted.add(name)
                continue
            wanted.remove(name)
            if name in doubted:
                found.setdefault(one.name, []).append(name)
    return found


def prune(path: str, keep: Keep, *, check: bool, copies: t.Mapping[str, str] | None = None) -> Pruned:
    """Remove the sets of an account that are not to be kept; with `check`, only decide. Raises LockedError."""
    now = datetime.datetime.now(datetime.timezone.utc)
    if check or not is_dir(path):
        return plan_prune(sets_of(path), keep, now, copies)
    with Staging(path):
        clear_unfinished(path)
        plan = plan_prune(sets_of(path), keep, now, copies)
        for number, one in enumerate(plan.removed, 1):
            meter.wait(f"Removing set {one.name}, {number} of {len(plan.removed)}")
            if one.gone:
                os.unlink(set_path(one.path))
            else:
                remove_set(path, one.name)
            unpin(one.path)
        meter.wait("")
    return plan


# ------------------------------------------------------------
# Says which sets have suspect backups, and which passed full checks and drills. Retention keeps proven sets.


def suspect(one: BackupSet, stream: str) -> bool:
    """Whether the backup of a stream may lack messages that the stream should have."""
    if one.about is not None and stream in one.about.streams and one.about.streams[stream].suspect:
        return True
    backup = inspect(os.path.join(one.path, stream), "none")
    return bool(why_suspect(backup, last_check(backup)))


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


@dataclasses.dataclass(frozen=True)
class Pin:
    """Why a set is kept. `at` and `until` are RFC 3339; an empty `until` means for ever."""

    reason: str
    until: str
    at: str

    def holds(self, now: datetime.datetime) -> bool:
        """Whether the pin has not ended."""
        return not self.until or parse_moment(self.until) > now

    @property
    def text(self) -> str:
        """The pin in words."""
        return f"pinned{f' until {self.until}' if self.until else ''}: {self.reason}"


def pin_path(path: str) -> str:
    """The pin's file for the set in the directory `path`."""
    return f"{path}.pin"


def pin_of(one: BackupSet) -> Pin | None:
    """The pin of a set, `None` without one. A damaged pin holds for ever: somebody wanted the set.

    Raises NewerVersionError and UnreadableError.
    """
    path = pin_path(one.path)
    try:
        return Pin(**formats.read_note(read_bytes(path, SIDE_FILE), formats.PIN, path))
    except FileNotFoundError:
        return None
    except UnreadableError:
        raise
    except (OSError, ValueError):
        return Pin("its pin file cannot be read", "", "")


def pin(one: BackupSet, reason: str, until: str) -> None:
    """Pin a set. Raises PathError."""
    made = Pin(reason, until, current_time())
    with os_errors(one.path):
        replace_file(pin_path(one.path), json.dumps(stamped(dataclasses.asdict(made))).encode() + b"\n")


def unpin(path: str) -> None:
    """Remove the pin of the set in the directory `path`, if it has one."""
    with os_errors(path), contextlib.suppress(FileNotFoundError):
        os.unlink(pin_path(path))
