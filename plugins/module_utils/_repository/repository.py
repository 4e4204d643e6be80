# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The repository interface: the backup sets and records of one account, in a directory or in an object store."""

from __future__ import annotations

import abc
import contextlib
import typing as t

from .._nats.model import Json
from .._store.place import MissingStoreLibraryError, StoreError
from .errors import BackupError
from .local.merge_log import MergeLogs
from .local.sets import BackupSet
from .records import Records

if t.TYPE_CHECKING:
    from .content import Contents
    from .local.as_of import AsOf
    from .local.safety import SafetyDirectory
    from .prune import Pin, Retention
    from .remote.last_copy import LastCopy
    from .writer import SetWriter

Stop = t.Callable[[], bool]
#: A set, and the streams that it is needed for.
Part = tuple[BackupSet, t.Sequence[str]]
#: Results of verifications and drills, by the SHA-256 of a backup's manifest file and the kind of the result.
Findings = t.Mapping[tuple[str, str], Json]
#: The part of a disk that downloads leave free. A full file system is slow, and a restore needs some space.
SPARE = 0.02


def never() -> bool:
    """A `Stop` for callers that cannot be cancelled."""
    return False


class Repository(abc.ABC):
    """Methods block, and raise BackupError or StoreError.

    Backups and restores work on files below `path`. For an object store, that is a private staging directory with only
    what `open_set` and `data` have downloaded. Results and messages name a backup by `address_of`.
    """

    #: What results and messages call the repository.
    address: str
    path: str
    #: Encrypted like the manifests, including their names.
    records: Records
    #: Never encrypted, for runs without a key. They must not name streams.
    public_records: Records
    #: The merge logs among them.
    merge_logs: MergeLogs
    retention: Retention

    def address_of(self, path: str) -> str:
        """The address of the set or backup whose files are in the directory `path`."""
        return path

    def load_merge_logs(self) -> None:
        """Bring `merge_logs` up to date. Reading them then sends no request."""
        self.merge_logs = MergeLogs(self.public_records)

    @abc.abstractmethod
    def set_names(self) -> list[str]:
        """The finished sets, the oldest first."""

    @abc.abstractmethod
    def select(self, wanted: str, before: str = "") -> list[Part]:
        """The backups that a restore takes from the set `wanted`, or for a point in time; the oldest set first.

        The newest set from before that time is always among them: it says which streams existed.
        """

    @abc.abstractmethod
    def skipped(self, used: str, before: str = "") -> list[BackupSet]:
        """The damaged sets that the last choice by age has passed over for the set `used`, up to the time `before`.

        For `latest`, an object store passes over only a set that is gone: opening a damaged one fails.
        """

    def copies(self, listed: t.Container[str] | None = None) -> list[LastCopy]:  # noqa: ARG002
        """The destinations that sets were copied to. With `listed`, all others are retired first."""
        return []

    @abc.abstractmethod
    def contents(self, name: str, streams: t.Iterable[str]) -> Contents:
        """The files of these backups in a set, for another repository."""

    @abc.abstractmethod
    def findings(self, name: str) -> Findings:
        """The last verification and the last drill of at least the backups in a set."""

    @abc.abstractmethod
    def add_findings(self, name: str, found: Findings) -> None:
        """Adopt the results for backups of a set that have none here."""

    @abc.abstractmethod
    def pins(self) -> dict[str, Pin]:
        """The pins by the names of their sets, with the reasons that this run can read."""

    @abc.abstractmethod
    def open_set(self, name: str, streams: t.Container[str] | None = None) -> BackupSet:
        """A set by its name or `latest`, with the manifests of all or these `streams`. Reads no message data."""

    @abc.abstractmethod
    def open_moment(self, before: str) -> AsOf:
        """The sets and backups for a point in time. Reads no message data."""

    @abc.abstractmethod
    def require_data(self, backups: t.Iterable[str]) -> dict[str, int]:
        """Raise unless the keys open these backups of opened sets, and the store lists all their objects.

        Their directories then lack only the message data. Returns the bytes that `data` will download for each.
        """

    @abc.abstractmethod
    def data(self, opened: BackupSet, stream: str, stop: Stop = never) -> t.ContextManager[str]:
        """Yield the directory of a stream's backup with all its files. The caller checks them against the manifest."""

    @abc.abstractmethod
    def safety(self, root: str, account: str, stream: str) -> SafetyDirectory:
        """The safety backups of a live stream. `root`: the option safety_path. Only the first call for it blocks."""

    @abc.abstractmethod
    def reading(self) -> t.ContextManager[object]:
        """Keep retention from deleting the data of the sets that the block opens, if this user may write."""

    @abc.abstractmethod
    def writer(self, *, check: bool, given_up: t.Sequence[str] = (), continuous: bool = False) -> SetWriter:
        """A writer for the next set. `given_up`: globs of the streams whose loss is accepted.

        `continuous`: inside `following`. It adds a set in each turn, and steps back for other runs.
        """

    @abc.abstractmethod
    def following(self, patience: float, stop: Stop = never) -> t.ContextManager[object]:
        """Be the only continuous backup of the account.

        If another one does not end within `patience` seconds, this or a writer's turn raises FollowedError.
        """


@contextlib.contextmanager
def store_errors(prefix: str = "") -> t.Iterator[None]:
    """Turn a StoreError into a BackupError, which fails one stream and lets its restore roll back."""
    try:
        yield
    except MissingStoreLibraryError:
        raise
    except StoreError as exc:
        raise BackupError(prefix + exc.message, error=exc.error) from None
