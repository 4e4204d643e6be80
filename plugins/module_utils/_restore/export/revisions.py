# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Collects the revisions of one key from many backups, also those that a later backup no longer has."""

from __future__ import annotations

import hashlib
import itertools
import operator
import os
import typing as t

from ..._base.progress import meter
from ..._base.times import time_text
from ..._repository.checks.backup import Backup, inspect
from ..._repository.checks.reader import RepositoryReader
from ..._repository.errors import InvalidBackupError
from ..._repository.local.chain import chained, open_backup, open_base, without_later_damage
from ..._repository.local.merge_log import backup_id
from ..._repository.local.messages import reading_data
from ..._repository.local.sets import in_ns, is_set_name
from ..._snapshot.batch import Batch, messages_of
from ..._snapshot.rewrite.selection import Selection
from ..._snapshot.v2.reader import Message
from ..._snapshot.v2.scanner import batch_of
from ..keys.spool import Spool
from .source import Stop, selected


class Revisions:
    """The messages that `selection` selects in any of the backups. `backups`: how many were read."""

    def __init__(self, spool: Spool, selection: Selection) -> None:
        self._spool, self._selection = spool, selection
        self.unmatched, self.backups = selection.filters, 0

    def add(self, backup: Backup, stop: Stop) -> None:
        """Read a checked backup. Raises BackupError."""
        self.backups += 1
        with reading_data(backup) as data:
            batches = open_base(backup, data, stop).batches(stop)
            if chained(backup):
                increments = open_backup(backup, data, self._selection.until_ns, stop).new_batches(stop)
                batches = itertools.chain(batches, increments)
            for one in messages_of(selected(batches, self._selection, self.unmatched, stop)):
                # A merge can change the sequence of a message, but not its time.
                digest = hashlib.sha256(one.header + (payload := one.payload or b"")).digest()
                places = self._spool.keep(one.header), self._spool.keep(payload)
                self._spool.add((one.time_ns, self.backups, one.sequence, digest, one.subject, *places))

    def add_retained(self, reader: RepositoryReader, stream: str, stop: Stop) -> bool:
        """Read the retained backups of a stream that can have selected messages. Returns whether it has any backup.

        Raises BackupError and StoreError.
        """
        retained = _distinct(reader, stream)
        with reader.downloading():
            for listed in self._in_range(retained):
                with meter.waiting(f"Reading backup {listed.path}"), reader.files(listed.path, stop) as directory:
                    try:
                        found = inspect(directory, "quick", stop, address=listed.path) if directory else None
                        found = found and without_later_damage(found, self._selection.until_ns, stop)
                        (backup := found or reader.check(listed.path, "quick", stop)).require_valid()
                        self.add(backup, stop)
                    except InvalidBackupError as exc:
                        raise InvalidBackupError(
                            f"{exc.message} To read only later backups, set since to {time_text(_end(listed) + 1000)}.",
                            values=exc.values,
                        ) from exc
        return bool(retained)

    def _in_range(self, backups: t.Iterable[Backup]) -> t.Iterator[Backup]:
        since, until = self._selection.since_ns, self._selection.until_ns
        for backup in backups:
            if since is None or _end(backup) >= since:
                yield backup
                if until is not None and backup.manifest and backup.manifest.recovery_ns >= until:
                    return

    def batches(self) -> t.Iterator[Batch]:
        """Each revision once, the oldest first. It has the sequence of the first backup with it."""
        for time_ns, records in itertools.groupby(self._spool.records(), operator.itemgetter(0)):
            seen = set[bytes]()
            for _time, _backup, sequence, digest, subject, header, payload in records:
                if digest not in seen:
                    seen.add(digest)
                    block, data = self._spool.read(header), self._spool.read(payload)
                    yield batch_of([Message(sequence, time_ns, subject, block, len(data), data)])


def _distinct(reader: RepositoryReader, stream: str) -> list[Backup]:
    """The backups in sets, the oldest first. Of those that share a snapshot, only the one with the most increments."""
    newest: dict[str, Backup] = {}
    for path in sorted(reader.backups()):
        parent, name = os.path.split(path)
        if name == stream and is_set_name(os.path.basename(parent)):
            backup = reader.check(path)
            newest[backup_id(backup.manifest) if backup.manifest else path] = backup
    return list(newest.values())


def _end(backup: Backup) -> int:
    """No message of a backup is later. If its manifest is damaged, the name of its set has to do."""
    return in_ns(backup.manifest.finished_at if backup.manifest else os.path.basename(os.path.dirname(backup.path)))
