# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads the data file of a checked backup, and makes sure that it is the file that the manifest describes."""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import os
import typing as t

from ..._base.files import DATA, UnreadableError, open_descriptor
from ..._base.progress import meter
from ..._base.threads import in_thread
from ..._nats.model import Json, replicas_of
from ..._snapshot.rewrite.edits import Edit, with_replicas
from ..checks.backup import Backup, DeferredDigest
from ..checks.files import wrong_digest
from ..errors import InvalidBackupError
from ..manifest import load_manifest

_PIECE = 1024 * 1024
# A server does not wait for the empty message: it completes the stream as soon as it has decoded the end of the
# snapshot. It decodes only complete S2 blocks, and writes nothing of this size after the last one.
_WITHHELD = 1024 * 1024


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
        if os.fstat(descriptor).st_size != backup.size or (manifest and manifest.digest) != (known and known.digest):
            raise _exchanged(backup)
        yield descriptor
    finally:
        os.close(descriptor)


def lasting_path(descriptor: int, path: str) -> str:
    """A path of an open file that stays valid if a new backup replaces it. Other processes can use it too."""
    held = f"{os.path.realpath('/proc/self')}/fd/{descriptor}"
    return held if os.path.exists(held) else path


async def require_digest(backup: Backup) -> None:
    """Check the SHA-256 of the data file, if `inspect` deferred that and it has not matched since.

    Raises InvalidBackupError and OSError.
    """
    if not _unmatched(backup):
        return

    def check(stop: t.Callable[[], bool]) -> None:
        with open_data(backup) as descriptor:
            _RunningDigest(backup, descriptor).finish(stop)

    with meter.waiting(f"Verifying backup {backup.address}"):
        await in_thread(check)


def _unmatched(backup: Backup) -> DeferredDigest | None:
    return None if backup.deferred is None or backup.deferred.matched else backup.deferred


class _RunningDigest:
    """Computes the deferred SHA-256 of a data file from the parts that are read anyway. It reads the others itself."""

    def __init__(self, backup: Backup, descriptor: int) -> None:
        self._backup, self._descriptor = backup, descriptor
        self._hasher = hashlib.sha256()
        self._at = 0

    def passed(self, end: int, part: bytes = b"") -> None:
        """The reader has got to the offset `end`, last with `part`. Near the file's end, this calls `finish`."""
        if not _unmatched(self._backup):
            return
        self._read_up_to(end - len(part))
        self._hasher.update(part)
        self._at = end
        if end > self._backup.size - _WITHHELD:
            self.finish()

    def finish(self, stop: t.Callable[[], bool] = lambda: False) -> None:
        """Hash the rest. Raises InvalidBackupError if the result is not that of the manifest."""
        backup, deferred = self._backup, _unmatched(self._backup)
        if deferred is None:
            return
        self._read_up_to(backup.size, stop)
        if self._hasher.hexdigest() == deferred.sha256:
            deferred.matched = True
        else:
            problems = (*backup.problems, wrong_digest(os.path.basename(backup.data)))
            dataclasses.replace(backup, problems=problems).require_valid()

    def _read_up_to(self, end: int, stop: t.Callable[[], bool] = lambda: False) -> None:
        while self._at < end and not stop():
            piece = os.pread(self._descriptor, min(_PIECE, end - self._at), self._at)
            if not piece:
                return
            self._hasher.update(piece)
            self._at += len(piece)


class EditedData:
    """Reads the open data file of a backup, with some parts replaced by `edits`.

    If the file's SHA-256 was deferred, it is computed on the way, and the end of the file is withheld until it matches.
    """

    def __init__(self, backup: Backup, descriptor: int, edits: t.Sequence[Edit] = ()) -> None:
        self._descriptor = descriptor
        self._digest = _RunningDigest(backup, descriptor)
        self._edits = list(edits)
        self._at = 0
        self._waiting = b""

    def read(self, size: int) -> bytes:
        """Up to `size` next bytes; empty at the end. Raises InvalidBackupError and OSError."""
        if not self._waiting and self._edits and self._edits[0].offset == self._at:
            edit = self._edits.pop(0)
            self._waiting = edit.data
            self._at += edit.length
            self._digest.passed(self._at)
        if self._waiting:
            part, self._waiting = self._waiting[:size], self._waiting[size:]
            return part
        if self._edits:
            size = min(size, self._edits[0].offset - self._at)
        part = os.pread(self._descriptor, size, self._at)
        self._at += len(part)
        self._digest.passed(self._at, part)
        if not part:
            self._digest.finish()  # the file may have been cut off since its check
        return part


async def data_to_send(backup: Backup, descriptor: int, config: Json) -> EditedData:
    """The data to send to restore a stream with `config`. Its consumers get at most as many replicas as the stream.

    Raises FormatError, OSError.
    """
    most = replicas_of(config)
    wanted = {record.name: int(record.config.get("num_replicas") or 0) for record in backup.consumers}
    if backup.fitted is None and all(number <= most for number in wanted.values()):
        return EditedData(backup, descriptor)
    return EditedData(backup, descriptor, await in_thread(lambda _stop: _edits(backup, descriptor, wanted, most)))


def _edits(backup: Backup, descriptor: int, wanted: dict[str, int], most: int) -> t.Sequence[Edit]:
    return with_replicas(lasting_path(descriptor, backup.data), backup.format, wanted, most)


def _exchanged(backup: Backup) -> InvalidBackupError:
    return InvalidBackupError(
        f"Backup {backup.address} was replaced after it was verified. Wait until no backup is writing to this "
        "directory, then run again."
    )
