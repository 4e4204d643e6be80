# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Opens the messages of a checked backup, and refuses one that cannot say which of them the stream had."""

from __future__ import annotations

import contextlib
import typing as t

from ..._nats.model import StreamState
from ..._snapshot.check.consistency import rebuilt_problems
from ..._snapshot.errors import FormatError
from ..._snapshot.report import ERROR, WARNING, Problem
from ..checks.backup import Backup
from ..errors import InvalidBackupError, RestoreError
from .open_data import lasting_path, open_data

if t.TYPE_CHECKING:
    from ..._snapshot.reader import Snapshot


@contextlib.contextmanager
def reading_data(backup: Backup) -> t.Iterator[str]:
    """Yield a lasting path of the snapshot file. Damage that the block finds becomes an InvalidBackupError."""
    try:
        with open_data(backup) as descriptor:
            yield lasting_path(descriptor, backup.data)
    except FormatError as exc:
        raise InvalidBackupError(
            f"Backup {backup.address} is damaged: {exc.error} ({exc.place}): {exc.message}. Use another backup."
        ) from exc


def differences(backup: Backup, snapshot: Snapshot, written: StreamState | None = None) -> list[Problem]:
    """What the quick check could not compare, because the snapshot's index is older than its messages, or missing.

    `written`: the state of a new snapshot with its messages.
    """
    if not snapshot.knows_deleted and written and written.messages + snapshot.omitted.count > backup.state.messages:
        message = f"without an index, the message count is {written.messages} instead of {backup.state.messages}"
        return [Problem("v1_count_high", "state.messages", message, WARNING)]
    return rebuilt_problems(snapshot.state, backup.config, backup.state) if snapshot.rebuilt else []


def require_readable(backup: Backup, snapshot: Snapshot) -> Snapshot:
    """Return the snapshot if it yields exactly the stream's messages. Raises RestoreError and FormatError."""
    if not snapshot.knows_deleted:
        raise RestoreError(
            f"Backup {backup.address} has no index, so deleted messages cannot be identified. Use another backup, or "
            "restore the entire stream under its original name. The server then rebuilds the index.",
            error="index_unreadable",
        )
    for problem in differences(backup, snapshot):
        if problem.severity == ERROR:
            raise FormatError(problem.id, problem.message, problem.place)
    return snapshot
