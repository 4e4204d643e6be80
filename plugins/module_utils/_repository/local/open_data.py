# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Opens the data file of a checked backup, and makes sure that nobody replaced it since the check."""

from __future__ import annotations

import contextlib
import os
import typing as t

from ..._base.files import DATA, UnreadableError, open_descriptor
from ..._base.threads import in_thread
from ..._nats.account_limits import replicas_of
from ..._nats.model import Json
from ..._snapshot.rewrite.edits import Edit, with_replicas
from ..checks.backup import Backup
from ..errors import InvalidBackupError
from ..manifest import load_manifest


@contextlib.contextmanager
def open_data(backup: Backup) -> t.Iterator[int]:
    """Open the data file. Raises InvalidBackupError if it was replaced after the check."""
    try:
        descriptor = open_descriptor(backup.data, DATA)
    except UnreadableError:
        raise
    except OSError as exc:
        raise _exchanged(backup) from exc
    try:
        known = backup.manifest
        manifest = load_manifest(backup.path, known) if known and not backup.derived else known
        if os.fstat(descriptor).st_size != backup.size or manifest != known:
            raise _exchanged(backup)
        yield descriptor
    finally:
        os.close(descriptor)


def lasting_path(descriptor: int, path: str) -> str:
    """A path of an open file that stays valid if a new backup replaces it. Other processes can use it too."""
    held = f"{os.path.realpath('/proc/self')}/fd/{descriptor}"
    return held if os.path.exists(held) else path


class EditedData:
    """Reads an open data file, with some parts replaced by `edits`."""

    def __init__(self, descriptor: int, edits: t.Sequence[Edit] = ()) -> None:
        self._descriptor = descriptor
        self._edits = list(edits)
        self._at = 0
        self._waiting = b""

    def read(self, size: int) -> bytes:
        """Up to `size` next bytes; empty at the end."""
        if not self._waiting and self._edits and self._edits[0].offset == self._at:
            edit = self._edits.pop(0)
            self._waiting = edit.data
            self._at += edit.length
            os.lseek(self._descriptor, self._at, os.SEEK_SET)
        if self._waiting:
            part, self._waiting = self._waiting[:size], self._waiting[size:]
            return part
        if self._edits:
            size = min(size, self._edits[0].offset - self._at)
        part = os.read(self._descriptor, size)
        self._at += len(part)
        return part


async def data_to_send(backup: Backup, descriptor: int, config: Json) -> EditedData:
    """The data to send to restore a stream with `config`. Its consumers get at most as many replicas as the stream.

    Raises FormatError, OSError.
    """
    most = replicas_of(config)
    wanted = {record.name: int(record.config.get("num_replicas") or 0) for record in backup.consumers}
    if backup.fitted is None and all(number <= most for number in wanted.values()):
        return EditedData(descriptor)
    return EditedData(descriptor, await in_thread(lambda _stop: _edits(backup, descriptor, wanted, most)))


def _edits(backup: Backup, descriptor: int, wanted: dict[str, int], most: int) -> t.Sequence[Edit]:
    return with_replicas(lasting_path(descriptor, backup.data), backup.format, wanted, most)


def _exchanged(backup: Backup) -> InvalidBackupError:
    return InvalidBackupError(
        f"The backup {backup.path} was replaced by a new one after it was checked. Wait until no backup writes to this"
        " directory, then run again."
    )
