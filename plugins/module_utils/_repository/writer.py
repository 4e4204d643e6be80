# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The write side of the repository interface: what a backup needs to add a set."""

from __future__ import annotations

import abc
import contextlib
import dataclasses
import typing as t

from .._base.notes import Note
from .._nats.model import StreamInfo
from .._snapshot.ranges import Ranges
from .checks.backup import Backup
from .checks.evidence import FindOverlap
from .local.set_file import SetFile, Vanished
from .local.sets import BackupSet, newest
from .manifest import FileDigest, Manifest

Stop = t.Callable[[], bool]


@dataclasses.dataclass(frozen=True)
class Increment:
    """An encoded incremental backup of `size` bytes: in the file `path`, or else in `content`."""

    size: int
    content: bytes = b""
    path: str = ""


class ChainEnd(t.NamedTuple):
    """The last recovery point of a backup: its time, or 0 if unknown, and its deleted sequences if they are known."""

    time_ns: int
    deleted: Ranges | None


class PreviousBackups(abc.ABC):
    """Inspects and extends the previous backups of streams. `path` is the directory of one."""

    #: Whether message data is at hand, so that a long chain can be merged. Otherwise a full backup ends it.
    can_merge: bool
    #: For a stream of fewer bytes, an incremental backup saves nothing.
    small_stream: int
    #: From so many increments on, a chain also ends at a small size.
    long_chain: int
    #: Whether increments are compressed later, which works better if they are written uncompressed.
    compresses = False

    @abc.abstractmethod
    def glance(
        self, path: str, stream: str, *, digests: bool = False, known: Manifest | None = None
    ) -> Manifest | None:
        """The manifest, if nothing about the backup is unusual. Otherwise it needs `inspect`.

        `digests`: also compare the checksums of small files. `known`: as in `load_manifest`.
        """

    @abc.abstractmethod
    def described(self, path: str, manifest: Manifest) -> Backup | None:
        """What `inspect` finds at the level `none`, after `glance` has found `manifest`; `None` if it is needed."""

    @abc.abstractmethod
    def inspect(
        self, path: str, stream: str, level: str, *, force: bool, write: bool, stop: Stop | None = None
    ) -> Backup | None:
        """The checked backup; `None` if there is none. `write`: a full check may be recorded. Raises PathError."""

    @abc.abstractmethod
    def has_increments(self, path: str) -> bool:
        """Whether the backup has incremental backups."""

    def restore_cost(self, file: FileDigest) -> int:
        """About how many bytes a restore reads for a file."""
        return file.size

    def can_extend(self, manifest: Manifest) -> bool:  # noqa: ARG002 - a directory joins its files
        """Whether a chain has a file left for one more increment."""
        return True

    def is_scattered(self, manifest: Manifest) -> bool:  # noqa: ARG002 - a directory joins its files
        """Whether a chain lies in so many objects that a full backup should end it."""
        return False

    def chain_end(self, backup: Backup) -> ChainEnd:
        """Where the next incremental backup begins. Raises FormatError and OSError."""
        manifest = t.cast("Manifest", backup.manifest)
        deleted = None if manifest.deleted is None else Ranges((first, last) for first, last in manifest.deleted)
        return ChainEnd((manifest.chain or {}).get("time_ns", 0), deleted)

    def replayed_deletions(self, backup: Backup) -> Ranges | None:  # noqa: ARG002 - a store's data is not at hand
        """The deleted sequences where `chain_end` lacks them. Reads the whole chain, and raises the same errors."""
        return None

    @abc.abstractmethod
    def extend(
        self, backup: Backup, increment: Increment, stage: str, describe: t.Callable[[tuple[FileDigest, ...]], Manifest]
    ) -> Manifest:
        """Add an increment. `stage` need not exist.

        `describe` makes the new manifest from all files of the backup; the last one ends with the increment.
        Raises FormatError and OSError.
        """


class SetWriter(abc.ABC):
    """Adds one set, which appears atomically. All calls are made inside `turn`.

    A run stages the new backups in a `Staging` for the repository's `path`. Methods raise BackupError or StoreError.
    """

    previous: PreviousBackups
    #: Whether `add` uploads a backup and frees its staging space.
    uploads = False

    @property
    def unchanged(self) -> bool:
        """Whether the repository is as the last turn of a continuous writer left it."""
        return False

    def turn(self, stop: Stop) -> t.ContextManager[object]:  # noqa: ARG002 - the `Staging` locks a directory
        """Wait for other writers. The run lists the streams afterwards, so no set is newer than that list."""
        return contextlib.nullcontext()

    @abc.abstractmethod
    def prepare(self) -> list[Note]:
        """Clean up after killed runs, except in check mode. Returns warnings about damaged sets."""

    @abc.abstractmethod
    def sets(self) -> list[BackupSet]:
        """All sets, the oldest first. The newest usable one is open, and so are those that it protects."""

    def open(self, names: t.Iterable[str], streams: t.Container[str]) -> None:  # noqa: B027 - a directory is open
        """Make the manifests of `streams` in these sets readable, unless a set is damaged or for other keys."""

    def newest(self) -> BackupSet | None:
        """The newest usable set. While the repository is `unchanged`, this reads nothing."""
        return newest(self.sets())

    @abc.abstractmethod
    def taken_names(self) -> set[str]:
        """The names that the new set cannot have."""

    def claim(self, streams: t.Sequence[StreamInfo]) -> Claim | None:  # noqa: ARG002 - a directory is its host's own
        """What the run must show before it may write, if other clusters could use the same address."""
        return None

    def needs_new_set(self) -> bool:
        """Whether the newest set must be replaced even if no stream has changed."""
        return False

    def add(self, staged: str) -> None:  # noqa: B027 - a directory takes all of them in `commit`
        """Take the new backup of a stream. It replaces one that was added before."""

    @abc.abstractmethod
    def keep(self, path: str, stage: str, *, checked: bool) -> str:
        """Put the previous backup `path` into the new set. Returns what is wrong with it, or an empty text.

        `checked`: this run has found it intact.
        """

    @abc.abstractmethod
    def commit(self, stage: str, name: str, about: SetFile) -> None:
        """Publish the new set."""

    @abc.abstractmethod
    def confirm(self, newest: BackupSet, about: SetFile) -> None:
        """Replace the file of the newest set, whose backups are all still current."""

    def release(self, _about: SetFile, _recovered: t.Container[tuple[str, str]], _find: FindOverlap, /) -> Inherited:
        """End the protection of sets that the new set file no longer needs. Retention in a directory reads that file.

        `_recovered`: streams, each with a set whose messages it has again.
        """
        return Inherited({}, ())


class Claim(t.NamedTuple):
    """Some live stream must continue one of these backups; else the run raises `refusal`. `where`: names their set.

    `manifests` is `None` if the set cannot be opened. `refusal` is `None` if the user has taken the set over.
    """

    where: str
    manifests: t.Mapping[str, Manifest] | None
    refusal: Exception | None


class Inherited(t.NamedTuple):
    """Lost streams and warnings from sets that the newest one does not list, such as those of a lost backup host."""

    vanished: t.Mapping[str, Vanished]
    notes: t.Sequence[Note]
