# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads what a backup really holds. Its state can count messages that the server left out of the archive."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._archive.check.engine import choose
from ..._archive.ranges import Ranges
from ..._archive.reader import Archive, Consumer, open_archive
from ..._archive.rewrite.selection import Selection
from ..._archive.v2.walk import Message
from ..._repository.chain import chained, open_backup, selection_in
from ..._repository.checks.inspect import Backup
from ..._repository.checks.suspect import Suspicion
from ..._repository.consumer_states import completed
from ..._text.note import Note
from .compare_state import Figures, held_sequences


class Content:
    """The archive that a restore of the backup sends. Use it in a thread. Raises ArchiveError and OSError."""

    def __init__(self, backup: Backup, stop: t.Callable[[], bool]) -> None:
        source, selection = backup.unwritten or (backup, Selection())
        archive: Archive = (
            open_backup(source, source.data, selection.until_ns, stop)
            if chained(source)
            else open_archive(source.data, stop, source.known_bytes)
        )
        self.archive = dataclasses.replace(archive, decode=choose(source.known_bytes).decode)
        self._source = source
        self._selection = selection_in(self.archive, selection)
        self._figures = Figures.of(backup.state)

    def consumers(self, stop: t.Callable[[], bool]) -> list[Consumer]:
        """All consumers with their whole states, also those that only the manifest has."""
        return [one for some in completed(self.archive, self._source, stop) for one in some]

    def messages(self, *, payloads: bool = False) -> t.Iterator[Message]:
        """The messages that the backup's state covers. A V1 archive can also have some that came during the backup."""
        chosen, first, last = self._selection, self._figures.first, self._figures.last
        for one in self.archive.messages(payloads):
            if one.sequence > last:
                return
            if (
                one.sequence >= first
                and chosen.after_begin(one)
                and chosen.before_end(one)
                and chosen.takes(one.subject)
            ):
                yield one


def stated_sequences(backup: Backup) -> Ranges | None:
    """The sequences that a backup states to have; C(None) if only its archive says which they are."""
    manifest = backup.manifest
    if manifest and manifest.deleted and manifest.exact and not (backup.derived or manifest.chain or manifest.merged):
        return held_sequences(backup.state, Ranges((first, last) for first, last in manifest.deleted))
    return held_sequences(backup.state)


def note_on_count(backup: Backup, count: int, stream: str) -> Note:
    """The warning about a backup whose archive has C(count) messages, and whose state says another number."""
    said = Figures.of(backup.state).messages
    if count > said:
        text = f"the server counted {said} messages, and the backup has {count}. Some may have been deleted before it."
        return Note("deleted_messages_back", f"stream {stream}: {text}")
    if backup.manifest is not None and backup.manifest.kept_all:
        return Suspicion("missing", said - count, said).sentence(stream)
    return Note(
        "backup_suspect",
        f"stream {stream}: the backup has only {count} of {said} messages. The others expired or were deleted during"
        f" the backup, or the server could not read them. The {count} messages were restored.",
    )
