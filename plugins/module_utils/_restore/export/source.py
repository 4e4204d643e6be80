# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads the messages that a restore of one backup would send."""

from __future__ import annotations

import typing as t

from ..._base.notes import Note
from ..._repository.checks.backup import Backup, warnings_of
from ..._repository.errors import BackupError
from ..._repository.local.chain import chained, lies_between, omissions, open_messages, selection_in
from ..._repository.local.messages import require_readable
from ..._snapshot.batch import Batch
from ..._snapshot.rewrite.selection import Selection
from ..recovery_point import complete_until

if t.TYPE_CHECKING:
    from ..._snapshot.increments.chain import ChainSnapshot

Stop = t.Callable[[], bool]


def selected(batches: t.Iterable[Batch], selection: Selection, unmatched: set[str], stop: Stop) -> t.Iterator[Batch]:
    """The selected messages. Raises BackupError if `stop` has ended the batches, which then look complete."""
    yield from filter(None, (selection.of(batch, unmatched) for batch in batches))
    if stop():
        raise BackupError("Interrupted while reading the backup.", error="interrupted")


class Source:
    """A backup as of the end of `selection`. `data`: from `reading_data`. Raises BackupError and FormatError.

    `complete`: see `complete_until`. `unmatched`: the filters that have matched no message so far.
    """

    def __init__(self, backup: Backup, data: str, selection: Selection, stop: Stop) -> None:
        self.backup, self._stop = backup, stop
        self._snapshot = require_readable(backup, open_messages(backup, data, selection.until_ns, stop))
        self.selection, self.unmatched = selection_in(self._snapshot, selection), selection.filters
        self._notes, self.complete = list[Note](), ""
        if backup.manifest and chained(backup):
            chain = t.cast("ChainSnapshot", self._snapshot)
            lies = lies_between(chain, backup.manifest)
            self.complete = complete_until(chain, lies)
            if not lies["exact"]:
                text = (
                    f"stream {backup.stream}: the requested time is between the incremental backups of "
                    f"{lies['from']} and {lies['to']}. Messages deleted or acknowledged in that "
                    "interval may or may not be included."
                )
                self._notes.append(Note("moment_between", text, cause="increments", stream=backup.stream))

    @property
    def warnings(self) -> list[Note]:
        """Read it after the messages, because only a pass over them shows those that the backup lacks."""
        return [*warnings_of(self.backup.suspected(omissions(self.backup, self._snapshot))), *self._notes]

    def batches(self, selection: Selection | None = None) -> t.Iterator[Batch]:
        """One pass over the backup, with its own selection or another one."""
        return selected(self._snapshot.batches(self._stop), selection or self.selection, self.unmatched, self._stop)
