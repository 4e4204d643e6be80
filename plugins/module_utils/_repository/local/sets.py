# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lists the sets of an account, and finds the one that the user means. Reads only.

`<account>/<set>/` has a directory for each stream. `<account>/<set>.json` lists the streams, and exists only if the
set is finished. `<account>/latest` is a link to the newest finished set, if the file system has links.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import functools
import os
import typing as t
import zlib

from ..._base import values
from ..._base.choices import InputError
from ..._base.files import SET_FILE, UnreadableError, read_optional
from ..._base.locks import hold
from ..._base.lookup import entries, is_dir, is_link, names_in, require_readable
from ..._base.times import format_time
from .. import formats
from ..errors import InvalidBackupError, NewerBackupError, PathError
from .directory import SET_NAME, check_directory_path, looks_like_backup
from .set_file import STREAMS, Member, SetFile, load, parse, set_path

#: The newest sets are read whole, until they have listed so many streams.
READ_WHOLE = 500
LATEST = "latest"
MARK = "natsops-unfinished"
_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
_FORMAT = "%Y%m%dT%H%M%SZ"


@dataclasses.dataclass(frozen=True)
class BackupSet:
    """One set. `about`: the content of its file; `None` if the file is missing, or damaged (`trouble` says how).

    `gone`: the directory is missing, and only the file is left. `newer`: a newer version wrote the file.
    `unreadable`: why this user cannot read the file or the directory. Then the set may well be finished.
    `marked`: it lacks its file because a run is creating or removing it, or was killed at that.
    """

    name: str
    path: str
    about: SetFile | None = None
    trouble: str = ""
    gone: bool = False
    newer: bool = False
    unreadable: UnreadableError | None = None
    marked: bool = False

    @property
    def damaged(self) -> bool:
        """Whether it has lost its directory or its file, or the file is corrupt."""
        return not (self.whole or self.newer or self.unreadable or self.marked)

    @property
    def whole(self) -> bool:
        """Whether the set is finished: the run that made it came to its end."""
        return self.about is not None

    @property
    def unfinished_reason(self) -> str:
        """Why an unfinished set has no usable set file, as a clause."""
        return self.trouble.rstrip(".") or "its set file is missing"

    @property
    def complete(self) -> bool:
        """Whether it is finished, and every stream that the run was to back up is current."""
        return self.about is not None and self.about.complete

    @property
    def streams(self) -> t.Mapping[str, Member]:
        """Its streams; none if it is not finished."""
        return self.about.streams if self.about else {}

    @property
    def unread(self) -> bool:
        """Whether a look at its streams has to read its file."""
        return isinstance(self.streams, Unread)

    @property
    def finished_at(self) -> str:
        """When it was finished, RFC 3339; empty if it was not."""
        return self.about.finished_at if self.about else ""

    @property
    def finished_ns(self) -> int:
        """The same in server time; 0 if it was not finished."""
        return self.about.timing.on_server(self.about.finished_at) if self.about else 0


@functools.lru_cache(maxsize=4096)
def is_set_name(name: str) -> bool:
    """Whether a directory has the name of a set: a time that exists, with room for later ones."""
    try:
        return bool(SET_NAME.fullmatch(name) and datetime.datetime.strptime(name, _FORMAT))
    except ValueError:
        return False


def mark_of(name: str) -> str:
    """The file that exists while a set is created or removed."""
    return f".{name}.{MARK}"


def set_name(moment: datetime.datetime, taken: t.Collection[str]) -> str:
    """The name of a new set: the time `moment`, or one second after the newest of `taken` if that is later."""
    newest = max((name for name in taken if is_set_name(name)), default="")
    if newest and moment.strftime(_FORMAT) <= newest:
        after = datetime.datetime.strptime(newest, _FORMAT).replace(tzinfo=datetime.timezone.utc)
        moment = after + datetime.timedelta(seconds=1)
    return moment.strftime(_FORMAT)


def sets_of(path: str) -> list[BackupSet]:
    """The sets in an account's directory, the oldest first. A missing directory has no sets.

    Raises UnreadableError if one of them cannot be read.
    """
    found = listed_sets(path)
    refuse_unreadable(found)
    return found


def listed_sets(path: str) -> list[BackupSet]:
    """As `sets_of`, with the unreadable ones. It is for `choose` and `newest`, which refuse those that matter."""
    found, listed = [], 0
    there = set(names_in(path))
    names = {name.removesuffix(".json") for name in there}
    for name in sorted(filter(is_set_name, names), reverse=True):
        directory = os.path.join(path, name)
        if name not in there:
            found.append(BackupSet(name, directory, trouble="its directory is missing", gone=True))
            continue
        if not is_dir(directory, follow=False):
            continue
        try:
            require_readable(directory)
            about = load(directory) if listed < READ_WHOLE else load_head(directory)
            # A continuous backup can have begun to remove it since the listing.
            marked = not about and (mark_of(name) in there or f"{name}.json" in there)
            found.append(BackupSet(name, directory, about, marked=marked))
            listed += 0 if found[-1].unread else len(found[-1].streams)
        except InvalidBackupError as exc:
            found.append(BackupSet(name, directory, trouble=exc.message, newer=isinstance(exc, NewerBackupError)))
        except UnreadableError as exc:
            found.append(BackupSet(name, directory, trouble=str(exc).rstrip("."), unreadable=exc))
    return found[::-1]


def newest(sets: t.Sequence[BackupSet]) -> BackupSet | None:
    """The newest finished set. Raises UnreadableError if that may be one that cannot be read."""
    found = next((one for one in reversed(sets) if one.whole or one.unreadable), None)
    refuse_unreadable([found] if found else ())
    return found


def refuse_unreadable(sets: t.Sequence[BackupSet]) -> None:
    """Raise the UnreadableError of the newest of these sets that has one."""
    for one in reversed(sets):
        if one.unreadable:
            raise one.unreadable


def refuse_newer_set(sets: t.Sequence[BackupSet]) -> None:
    """Raise NewerBackupError if a newer version made the newest set. An older set must not pass for the newest."""
    last = next((one for one in reversed(sets) if one.whole or one.newer), None)
    if last is not None and last.newer:
        raise NewerBackupError(last.trouble)


def choose(sets: t.Sequence[BackupSet], path: str, wanted: str = LATEST, before: str = "") -> BackupSet:
    """Find a set: by its name, the newest finished one, or the newest one that was finished by `before`.

    `before`: RFC 3339, or in the form of a set's name. Raises PathError, which names the existing sets, and
    UnreadableError if a set that cannot be read may be the right one.

    An archive that follows the account removes sets whose moments are all in a later one. Then that one is found. It
    does not remove a set that this process has found.
    """
    found = _choose(sets, path, wanted, before)
    hold(found.path)
    return found


def held_backup(path: str) -> str:
    """The directory of a stream's backup. Its set stays while this process reads it.

    If an archive that follows the account has removed the set, the backup in the later one.
    """
    above, name = os.path.split(path)
    if is_link(above):
        # Each new set changes the link, and files of two sets do not fit together.
        above = os.path.join(os.path.dirname(above), os.readlink(above))
    account, wanted = os.path.split(above)
    if is_set_name(wanted) and not is_dir(above) and is_dir(account):
        return os.path.join(choose(listed_sets(account), account, wanted).path, name)
    hold(above)
    return path if os.path.dirname(path) == above else os.path.join(above, name)


def begun_by(sets: t.Sequence[BackupSet], before: str) -> list[BackupSet]:
    """The sets whose names are not after a server time. One without a file has the clock of the one before it."""
    found, offset = [], next((one.about.timing.clock_offset for one in sets if one.about), 0)
    for one in sets:
        offset = one.about.timing.clock_offset if one.about else offset
        found += [one] if in_ns(one.name) + offset <= in_ns(before) else []
    return found


def _choose(sets: t.Sequence[BackupSet], path: str, wanted: str, before: str) -> BackupSet:
    if before:
        refuse_newer_set(begun_by(sets, before))
    else:
        refuse_newer_set([one for one in sets if wanted in (LATEST, one.name)])
    whole = [one for one in sets if one.whole]
    if before:
        fitting = [one for one in whole if one.finished_ns <= in_ns(before)]
    else:
        fitting = [one for one in whole if wanted in (LATEST, one.name)]
    # A later set can also show an earlier moment, or stand for a set that is gone.
    if before or wanted == LATEST or not fitting:
        refuse_unreadable([one for one in sets if not fitting or one.name > fitting[-1].name])
    there = ", ".join(f"{one.name} (finished {format_time(one.finished_ns, 6)})" for one in whole[-10:]) or "none"
    there = f"... {there}" if len(whole) > 10 else there
    if not whole:
        advice = f"{_unfinished(sets[-1])} Use an off-site copy, or run a backup." if sets else "Run a backup first."
        raise PathError(f"{path} contains no finished backup set. {advice}", error="set_not_found")
    if before:
        if not fitting:
            raise PathError(
                f"No backup set in {path} finished before {before}. Available sets: {there}.", error="set_not_found"
            )
        return fitting[-1]
    if wanted == LATEST:
        return whole[-1]
    for one in sets:
        if one.about and (one.name == wanted or one.about.stands_for(wanted, one.name)):
            return one
        if one.name == wanted:
            raise PathError(f"{_unfinished(one)} Available sets: {there}.", error="set_not_found")
    raise PathError(f"Backup set {wanted!r} does not exist in {path}. Available sets: {there}.", error="set_not_found")


def _unfinished(one: BackupSet) -> str:
    return f"Backup set {one.path} is unfinished: {one.unfinished_reason}."


def in_ns(text: str) -> int:
    """A moment, stored or typed, in nanoseconds since 1970. Raises PathError."""
    try:
        return values.moment(text, "point in time")
    except InputError as exc:
        raise PathError(str(exc), error="invalid_options") from None


def parse_moment(text: str) -> datetime.datetime:
    """The same as a datetime in UTC."""
    return _EPOCH + datetime.timedelta(microseconds=in_ns(text) // 1000)


def holds_sets(path: str) -> bool:
    """Whether a directory has sets of an account. Opens no file, since there can be hundreds."""
    if is_link(os.path.join(path, LATEST)):
        return True
    there = set(names_in(path))
    directories = {name: os.path.join(path, name) for name in {one.removesuffix(".json") for one in there}}
    return any(
        is_set_name(name) and (name not in there or is_dir(directory, follow=False))
        for name, directory in directories.items()
    )


def check_repository(path: str) -> None:
    """Refuse the directory of a backup without sets. Raises PathError."""
    check_directory_path(path)
    for entry in entries(path):
        if (
            entry.is_dir(follow_symlinks=False)
            and entry.name[0] != "."
            and not is_set_name(entry.name)
            and looks_like_backup(entry.path)
        ):
            raise PathError(
                f"path {path} contains a backup of stream {entry.name} that is not part of a backup set. Use a "
                "separate directory for the account's sets.",
                error="path_not_backup",
            )


def age(moment: str, now: datetime.datetime) -> float:
    """Seconds from a time, RFC 3339, to another one."""
    return (now - parse_moment(moment)).total_seconds()


# ------------------------------------------------------------
# Reads only the head of an old set's file. A year of sets can list millions of backups, and few runs need them.
#
# The list of streams is the last part of the file. The head has its checksum, so damage is still found at once.


class Unread(t.Mapping[str, Member]):
    """The streams of a set, read when somebody asks. A set that was removed meanwhile has none.

    `backups`: how many of them have a directory. Raises InvalidBackupError.
    """

    def __init__(self, path: str, checksum: int, backups: int) -> None:
        self._key = path, checksum
        self.backups = backups

    def __getitem__(self, name: str) -> Member:
        return _members(*self._key)[name]

    def __iter__(self) -> t.Iterator[str]:
        return iter(_members(*self._key))

    def __len__(self) -> int:
        return len(_members(*self._key))

    def items(self) -> t.ItemsView[str, Member]:
        return _members(*self._key).items()


@functools.lru_cache(maxsize=4)
def _members(path: str, _checksum: int) -> t.Mapping[str, Member]:
    about = load(path)
    return about.streams if about else {}


def load_head(path: str) -> SetFile | None:
    """As `load`. If the file is as this collection wrote it, its streams are `Unread`."""
    with contextlib.suppress(ValueError, InvalidBackupError):
        head, found, streams = read_optional(set_path(path), SET_FILE).partition(STREAMS)
        short = head + found + b"{}}"
        body, checksum = formats.document(short) if found else {}, zlib.crc32(streams)
        if body.get("streams_crc32") == checksum and "backups" in body:
            return dataclasses.replace(parse(short, path), streams=Unread(path, checksum, body["backups"]))
    return load(path)
