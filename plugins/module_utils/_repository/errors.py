# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The errors of backups and restores. `error` is a stable word; docs/errors.md lists them."""

from __future__ import annotations

from .._nats.errors import WorkError


class BackupError(WorkError):
    """Base of all errors of backups and restores."""

    error = "backup_failed"


class CriticalWarningError(BackupError):
    """There is a warning, and the user counts warnings of its kind as errors."""

    error = "critical_warning"


class PathError(BackupError):
    """The directory of a backup cannot be used. `error` begins with `path_`, or is `no_space`."""

    error = "path_invalid"


class LockedError(BackupError):
    """Another run works on the same directory or stream."""

    error = "locked"


class LockLostError(BackupError):
    """The lock expired, or another run took it. The work was stopped."""

    error = "lock_lost"


class SnapshotError(BackupError):
    """The server ended a snapshot with an error, or a part of it was lost."""

    error = "snapshot_failed"


class StalledError(BackupError):
    """No data moved for `stall_timeout` seconds, or the transfer took longer than `timeout`."""

    error = "stalled"


class InvalidBackupError(BackupError):
    """The backup is damaged or incomplete; `values["problems"]` lists how."""

    error = "backup_invalid"


class NewerBackupError(InvalidBackupError):
    """A newer version of the collection wrote a manifest, or the file of a set."""

    error = "manifest_unknown"


class NewerVersionError(BackupError):
    """A newer version of the collection wrote a file. Nothing may take it for damaged, and replace it."""

    error = "newer_version"


class ConflictError(BackupError):
    """A stream of that name exists and differs from the backup."""

    error = "stream_exists"


class RestoreError(BackupError):
    """The restore is impossible on this server, or the server refused it."""

    error = "restore_failed"


class VerificationError(BackupError):
    """The written backup, or the restored stream, is not what it should be."""

    error = "verification_failed"


class FollowedError(LockedError):
    """Another continuous backup writes into the repository. Unlike other runs, it need not ever end."""
