# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a continuous backup remembers between two intervals, so that an idle stream costs no request and no file."""

from __future__ import annotations

import contextlib
import dataclasses
import time
import typing as t
import zlib

from ..._nats.model import Json, StreamInfo, StreamState
from ..._repository.checks.compare import by_states
from ..._repository.errors import InvalidBackupError
from ..._repository.local.sets import BackupSet
from ..._repository.local.stream_directory import directory_of
from ..._repository.manifest import Manifest, load_manifest
from ..._repository.writer import PreviousBackups
from ..order import Count
from ..tail.audit import AUDIT_EVERY
from ..tail.cache import CONTINUOUS_MEMORY, DeletionCache

#: Consumers acknowledge messages without changing their stream. They are asked for after so many seconds.
CONSUMERS_EVERY = 60.0


@dataclasses.dataclass
class Track:
    """A stream as the archive has it.

    - `manifest`: of its newest backup. `last_seq`: where that ends; it is never forgotten.
    - `seen`: configuration and state, as the server showed them when the backup was current.
    - `current`: when it was current for the last time, by the clock of `time.monotonic`.
    - `looked`: when its consumers were compared for the last time.
    - `rests`: no full backup before this time. Those of some streams cost too much for each interval.
    - `messages`: that came in since the run began.
    - `behind`: messages that the archive lacks, as far as known. `trouble`: why.
    - `full_reason`: why it last got a full backup in place of an increment.
    - `fallbacks`: full backups since its last increment that were taken because none could be.
    """

    manifest: Manifest | None = None
    last_seq: int | None = None
    seen: tuple[str, Json, StreamState] | None = None
    current: float = 0.0
    looked: float = 0.0
    rests: float = 0.0
    messages: int = 0
    behind: int = 0
    trouble: str = ""
    full_reason: str = ""
    fallbacks: int = 0

    def is_idle(self, info: StreamInfo, now: float) -> bool:
        """Whether nothing has changed since the newest backup, as far as the list of streams shows it."""
        if self.manifest is None or self.seen != (info.created, info.config, info.state):
            return False
        if info.state.consumer_count:
            return now - self.looked < CONSUMERS_EVERY
        # With gaps, the same counts can stand for other messages.
        return not info.state.num_deleted or now - self.looked < AUDIT_EVERY

    def is_rewritten(self, info: StreamInfo) -> bool:
        """Whether the stream was created again or has got messages back since its newest backup, as by a merge."""
        if self.seen is None:
            return False
        was, now = Count.of(self.seen[0], self.seen[2]), Count.of(info.created, info.state)
        return now.created != was.created or now.first < was.first or now.removed < was.removed

    def is_doubtful(self, info: StreamInfo) -> bool:
        """Whether the stream needs a verdict before its next backup. The incremental backup checks the others."""
        is_ahead = self.seen and self.seen[0] == info.created and info.state.last_seq >= self.seen[2].last_seq
        return not is_ahead and self.manifest is not None and by_states(self.manifest, info).protects

    def waits(self, now: float) -> bool:
        """Whether its next backup is put off."""
        return self.manifest is not None and now < self.rests

    def ahead(self, state: StreamState) -> int:
        """How many sequences a state of the stream is ahead of its newest backup; 0 without one."""
        return 0 if self.last_seq is None else max(0, state.last_seq - self.last_seq)


class Known:
    """The newest set and its streams."""

    def __init__(self) -> None:
        #: The newest set after the last interval that succeeded.
        self.set = ""
        self.newest: BackupSet | None = None
        self.tracks: dict[str, Track] = {}
        #: Since when a stream is gone or lacks messages that the archive has.
        self.missing: dict[str, float] = {}
        #: The streams whose chains the last interval has ended.
        self.ended: set[str] = set()
        self.deletions = DeletionCache(CONTINUOUS_MEMORY)

    def track(self, name: str) -> Track:
        """What is known of a stream."""
        return self.tracks.setdefault(name, Track())

    def load(self, backups: PreviousBackups, selected: t.Callable[[str], bool]) -> None:
        """Take the manifests of the newest set, as far as they can be read."""
        for name, member in self.newest.streams.items() if self.newest else ():
            if member.digest and selected(name):
                path, track = directory_of(t.cast("BackupSet", self.newest).path, name), self.track(name)
                with contextlib.suppress(InvalidBackupError):
                    track.manifest = backups.glance(path, name) or load_manifest(path)
                track.last_seq = track.manifest.state.last_seq if track.manifest else None

    def forget(self) -> None:
        """Another run may have changed the repository: read everything again."""
        self.newest = None
        for track in self.tracks.values():
            track.manifest = track.seen = None


def first_look(name: str) -> float:
    """When the consumers of a stream count as compared. Not all streams shall be due in the same interval."""
    return time.monotonic() - zlib.crc32(name.encode()) % int(CONSUMERS_EVERY)
