# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The last full check and the last drill of a backup, in small files beside it. The manifest itself never changes."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import typing as t

from ..._base.directories import same_content
from ..._base.files import SIDE_FILE, UnreadableError, read_optional, replace_file, why
from ..._base.lookup import exists, is_link, status
from ..._base.notes import Note
from ..._base.shapes import stamped, too_new
from ..._base.times import now
from ..._nats.model import Json
from ..._snapshot.report import ERROR, Problem
from .. import formats
from ..errors import NewerBackupError, NewerVersionError, PathError
from ..local.directory import CHECKED, DATA_V1, DATA_V2, DRILLED, MANIFEST
from ..local.sets import choose, is_set_name, listed_sets
from ..manifest import FileDigest, in_chain
from .backup import Backup, inspect
from .files import UNREADABLE
from .suspect import DAMAGE, Suspicion

_LEVEL = "full"
#: The kinds of results, by the names of their files.
NOTES = {CHECKED: formats.CHECKED, DRILLED: formats.DRILLED}


# ------------------------------------------------------------
# The results of checks and drills beside a backup. They are written into every set that shares the backup.


def write_note(backup: Backup, name: str, note: t.Mapping[str, t.Any], *, damage: bool = False) -> str:
    """Write the file `name` beside a backup. Returns why that failed, or an empty text.

    `damage`: the note also holds for the incremental backups that were added since.
    """
    content = json.dumps(stamped(note)).encode() + b"\n"
    try:
        if newer := _newer(os.path.join(backup.path, name)):
            return newer.rstrip(".")
        replace_file(os.path.join(backup.path, name), content, same=backup.place)
    except OSError as exc:
        return why(exc)
    # One set can lose its link to a file that is intact in the others.
    files = backup.manifest.files if backup.manifest else ()
    names = [damaged_file(backup, files).name] if damage and files else [one.name for one in files]
    for path, place in _sharing(backup.path, names, damage=damage):
        with contextlib.suppress(OSError):
            if not _newer(os.path.join(path, name)):
                replace_file(os.path.join(path, name), content, same=place)
    try:
        later = _extended(backup) if damage else None
    except OSError as exc:
        return why(exc)
    return write_note(later, name, {**note, "identity": identity(later)}) if later else ""


def _inodes(path: str, names: t.Iterable[str]) -> tuple[tuple[int, int] | None, ...]:
    found = (status(os.path.join(path, name)) for name in names)
    return tuple((one.st_dev, one.st_ino) if one else None for one in found)


def sharing_key(backup: Backup) -> t.Hashable:
    """Equal for backups that one `write_note` covers."""
    account, name = os.path.split(os.path.dirname(backup.path))
    if not (backup.valid and backup.manifest and is_set_name(name)):
        return backup.path
    return account, _inodes(backup.path, (MANIFEST, *(one.name for one in backup.manifest.files)))


def _extended(backup: Backup) -> Backup | None:
    """The newest backup of the stream, if it adds increments to the files of this one. Raises OSError."""
    own_set, stream = os.path.split(os.path.abspath(backup.path))
    if not (backup.manifest and backup.manifest.files) or not is_set_name(os.path.basename(own_set)):
        return None
    with contextlib.suppress(FileNotFoundError, PathError, NewerBackupError):
        account = os.path.dirname(own_set)
        later = inspect(os.path.join(choose(listed_sets(account), account).path, stream), "none")
        file = damaged_file(backup, backup.manifest.files)
        one, other = os.path.join(backup.path, file.name), os.path.join(later.path, in_chain(file).name)
        if later.manifest and identity(later) != identity(backup) and exists(one) and same_content(one, other):
            return later
    return None


def damaged_file(backup: Backup, files: t.Sequence[FileDigest]) -> FileDigest:
    """The one of its `files` that stands for the damage of a backup: the first with a problem, or else the snapshot."""
    places = [one.place for one in backup.problems if one.severity == ERROR and one.id != "chain_lost"]
    named = {file.name: file for file in files}
    return next((named[name] for name in (*places, DATA_V2, DATA_V1) if name in named), files[-1])


def read_note(backup: Backup, name: str) -> Json | None:
    """The note `name` for exactly these files; `None` if it is missing, damaged or newer, so the work is repeated.

    Raises UnreadableError, unless the backup already has that as a problem.
    """
    if backup.notes is not None:
        return {**backup.notes[name], "identity": identity(backup)} if name in backup.notes else None
    if any(one.id == UNREADABLE and one.place in (name, backup.path) for one in backup.problems):
        return None
    path = os.path.join(backup.path, name)
    try:
        note = formats.read_note(read_optional(path, SIDE_FILE), NOTES[name], path)
    except (ValueError, NewerVersionError):
        return None
    return note if note["identity"] == identity(backup) else None


def _newer(path: str) -> str:
    try:
        return too_new(formats.document(read_optional(path, SIDE_FILE)), path)
    except ValueError:
        return ""


def _sharing(path: str, names: t.Sequence[str], *, damage: bool) -> t.Iterator[tuple[str, tuple[int, int]]]:
    """The directories in other sets with the same manifest and files `names`, each with its device and inode.

    Without this, damage found in an older set would stay unknown to the newest one.
    Where sets have copies instead of hard links, `damage` holds for those with the same bytes. A passed check does not.
    """
    own_set, stream = os.path.split(os.path.abspath(path))
    account = os.path.dirname(own_set)
    with contextlib.suppress(OSError):
        is_linked, files = os.lstat(os.path.join(path, MANIFEST)).st_nlink > 1, (MANIFEST, *names)
        if not (is_linked or damage) or not is_set_name(os.path.basename(own_set)):
            return
        for name in os.listdir(account):
            other = os.path.join(account, name, stream)
            if not is_set_name(name) or name == os.path.basename(own_set) or is_link(os.path.dirname(other)):
                continue
            with contextlib.suppress(OSError):
                place = os.lstat(other)
                if is_linked:
                    same = _inodes(path, files) == _inodes(other, files)
                else:
                    same = all(same_content(os.path.join(path, one), os.path.join(other, one)) for one in files)
                if same:
                    yield other, (place.st_dev, place.st_ino)


# ------------------------------------------------------------
# Saves the last full check of a backup in a small file beside it. The manifest itself never changes.


@dataclasses.dataclass(frozen=True)
class FullCheck:
    """An earlier full check. `identity`: of the checked files; `time`: RFC 3339; `problems`: their ids.

    `suspect`: the missing messages that it found, unless the manifest records them. Releases before 1.4.0 lack it.
    """

    identity: str
    time: str
    valid: bool
    problems: tuple[str, ...] = ()
    engine: str = ""
    suspect: Suspicion | None = None

    def dump(self) -> Json:
        """The record as files have it. Earlier releases can read it unless it is suspect."""
        content = {key: value for key, value in vars(self).items() if key != "suspect"}
        return {**content, "suspect": self.suspect.dump()} if self.suspect else content


def identity(backup: Backup) -> str:
    """Identifies the files of a backup: the manifest's digest, or size and time of the data file without a manifest."""
    if backup.manifest is not None:
        return backup.manifest.digest
    found = status(backup.data)
    return f"{found.st_size}-{found.st_mtime_ns}" if found else ""


def last_check(backup: Backup) -> FullCheck | None:
    """The last full check of exactly these files; `None` if there was none."""
    if note := read_note(backup, CHECKED):
        return FullCheck(
            **{**note, "problems": tuple(note["problems"]), "suspect": Suspicion.load(note.get("suspect"))}
        )
    manifest = backup.manifest
    if manifest is not None and manifest.verified == _LEVEL:
        return FullCheck(identity(backup), manifest.finished_at, valid=True)
    return None


def check_of(backup: Backup) -> FullCheck:
    """The record of the check that was just done."""
    engine = (backup.report.engine if backup.report else None) or ""
    new = None if backup.manifest and backup.manifest.suspect else backup.suspicion
    return FullCheck(identity(backup), now(), backup.valid, tuple(one.id for one in backup.problems), engine, new)


def save_check(backup: Backup) -> Note | None:
    """Save the full check that was just done. Returns a warning if that fails."""
    checked = check_of(backup)
    wrong = write_note(backup, CHECKED, checked.dump(), damage=not checked.valid or checked.suspect is not None)
    text = f"{backup.path}: cannot save the verification result: {wrong}. The next run verifies the backup again."
    return Note("check_not_saved", text, cause="check", stream=backup.stream) if wrong else None


def with_known_damage(backup: Backup, checked: FullCheck | None) -> Backup:
    """The backup, with the damage that an earlier full check found and this check was too quick to find."""
    if checked is None or checked.valid or backup.level == _LEVEL or not backup.valid:
        return backup
    message = f"a full verification at {checked.time} found: {', '.join(checked.problems)}"
    problem = Problem("damage_known", os.path.basename(backup.data), message, ERROR)
    return dataclasses.replace(backup, problems=(*backup.problems, problem))


def checked_json(checked: FullCheck | None) -> Json | None:
    """As returned by modules."""
    if checked is None:
        return None
    return {"time": checked.time, "valid": checked.valid, "problems": list(checked.problems), "engine": checked.engine}


def suspicion_of(backup: Backup, checked: FullCheck | None) -> Suspicion | None:
    """What the manifest, this check or the last full one says about missing messages."""
    return (backup.manifest and backup.manifest.suspect) or backup.suspicion or (checked.suspect if checked else None)


def with_known_corruption(backup: Backup) -> Backup:
    """A V1 backup with the corrupt records that an earlier full check found. A restore does not look for them."""
    if backup.format != "V1" or backup.derived or backup.suspicion:
        return backup
    with contextlib.suppress(UnreadableError):
        return backup.suspected(suspicion_of(backup, last_check(backup)))
    return backup


def why_suspect(backup: Backup, checked: FullCheck | None = None) -> str:
    """Why the backup may lack messages that its stream should have; empty if nothing points to that."""
    if found := suspicion_of(backup, checked):
        return found.text
    if checked is None or not any(one in DAMAGE for one in checked.problems):
        return ""
    return f"a full verification at {checked.time[:16]}Z found missing or damaged messages"


def checks_all_records(backup: Backup, engine: str | None) -> bool:
    """Whether a full check with this engine finds every corrupt message. Plain Python skips most V1 checksums."""
    if backup.format != "V1" or engine == "numba":
        return True
    from ..._snapshot.check.engine import MOST_HASHED  # noqa: PLC0415  many runs read only manifests

    # Message blocks also hold deleted records, which the size of the stream leaves out.
    return max(backup.known_bytes, backup.size) <= MOST_HASHED // 2


def is_proven_intact(backup: Backup, checked: FullCheck | None) -> bool:
    """Whether a full check has shown that no message of the backup is corrupt or missing."""
    passed = checked is not None and checked.valid and checks_all_records(backup, checked.engine)
    return passed and not why_suspect(backup, checked)


def suspect_warning(backup: Backup, checked: FullCheck | None) -> Note | None:
    """The warning of a run that lists or verifies a suspect backup."""
    if found := suspicion_of(backup, checked):
        return found.sentence(backup.stream)
    why = why_suspect(backup, checked)
    text = f"stream {backup.stream}: the backup is suspect: {why}. Keep the earlier backups."
    return Note("backup_suspect", text, cause="suspect", stream=backup.stream) if why else None


# ------------------------------------------------------------
# Saves the last drill of a backup in a small file beside it. The manifest itself never changes.


@dataclasses.dataclass(frozen=True)
class DrillRecord:
    """An earlier drill. `identity`: of the restored files; `time`: RFC 3339; `status`: as in the drill's result."""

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
        found = {"invalid": "found the backup damaged", "different": "restored a stream that differs from the backup"}
        return f"a restore drill at {self.time[:16]}Z {found[self.status]}" if self.status in found else ""


def last_drill(backup: Backup) -> DrillRecord | None:
    """The last drill of exactly these files; `None` if there was none."""
    note = read_note(backup, DRILLED)
    return DrillRecord(**note) if note else None


def known_damage(backup: Backup) -> str:
    """What this check, an earlier one or a drill has found wrong with a backup; empty if nothing."""
    errors = (one.message for one in with_known_damage(backup, last_check(backup)).problems if one.severity == ERROR)
    drill = last_drill(backup)
    return next(errors, drill.damage if drill else "")


def save_drill(backup: Backup, drilled: DrillRecord) -> Note | None:
    """Save a drill. Returns a warning if that fails."""
    wrong = write_note(backup, DRILLED, vars(drilled), damage=bool(drilled.damage))
    text = f"{backup.path}: cannot save the drill result next to the backup: {wrong}."
    return Note("check_not_saved", text, cause="drill", stream=backup.stream) if wrong else None


def drilled_json(drilled: DrillRecord | None) -> Json | None:
    """As returned by modules."""
    if drilled is None:
        return None
    kept = {key: value for key, value in vars(drilled).items() if key != "identity"}
    return {**kept, "passed": drilled.passed, "damage": drilled.damage}
