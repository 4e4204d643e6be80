# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copies backup sets from one repository to another, with their records.

Records of unfinished work, such as streams on hold and safety backups, stay in the repository whose run ends that work.
"""

from __future__ import annotations

import abc
import contextlib
import datetime
import typing as t

from .._base.files import FileError
from .._base.notes import Note
from .._nats.model import Json
from .._store.place import LOST, StoreError
from .errors import BackupError
from .prune import Pin
from .repository import Repository

# A record that is damaged or forbidden must not keep backups from being copied. An outage fails the run.
_SKIPPED = (*LOST, "newer_version", "store_denied", "store_archived", "file_refused", "path_not_writable")


class Transfer(abc.ABC):
    """One run for one account. With `check`, it writes nothing. Subclasses choose and write the sets."""

    def __init__(self, source: Repository, target: Repository, *, check: bool) -> None:
        self._source, self._target, self._check = source, target, check
        #: Whether the target lacked a merge log or a pin.
        self.new_records = False
        self.warnings: list[Note] = []

    @abc.abstractmethod
    def _plan(self) -> None:
        """Choose the sets. Refuse a target that must not get them, before anything is written."""

    @abc.abstractmethod
    def _copy_sets(self) -> t.Iterable[str]:
        """Write what the target lacks. Returns the sets whose verifications and drills it should know."""

    @abc.abstractmethod
    def _copy_pins(self, pins: t.Mapping[str, Pin]) -> bool:
        """Protect these sets in the target. Returns whether that changes it."""

    def run(self) -> None:
        """Raises BackupError, StoreError and UnreadableError."""
        source, target, check = self._source, self._target, self._check
        self._plan()
        # Before the sets: a merge from a set without its log would return finished jobs.
        with self._copying("merge logs"):
            for log in map(source.merge_logs.named, source.merge_logs.parts):
                with self._copying("merge log"):
                    self.new_records |= log.copy_to(target.merge_logs, check=check)
        names = sorted(set(self._copy_sets()), reverse=True)
        with self._copying("pins"):
            now = datetime.datetime.now(datetime.timezone.utc)
            self.new_records |= self._copy_pins({name: pin for name, pin in source.pins().items() if pin.holds(now)})
        with self._copying("results"):
            # A verification reports no change, so the backup after it must not report one either.
            for name in () if check else names:
                if found := {key: note for key, note in source.findings(name).items() if _holds_for_copies(note)}:
                    target.add_findings(name, found)

    def _copying(self, what: str) -> t.ContextManager[None]:
        text = f"Cannot copy the {what} from {self._source.address} to {self._target.address}."
        return optional_record(text, self.warnings)


@contextlib.contextmanager
def optional_record(failure: str, warnings: list[Note]) -> t.Iterator[None]:
    """Turn the error of a damaged or forbidden record into a warning that begins with `failure`."""
    try:
        yield
    except (BackupError, StoreError, FileError) as exc:
        if exc.error not in _SKIPPED:
            raise
        warnings.append(Note("repository_not_written", f"{failure} {exc}", cause="record"))


def _holds_for_copies(result: Json) -> bool:
    """Whether it is about the content of a backup. Damaged files are never copied, so damage is local."""
    return bool(result.get("valid")) or result.get("status") in ("identical", "different")
