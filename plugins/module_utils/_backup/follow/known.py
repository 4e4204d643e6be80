# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a run that follows an account remembers between two intervals, so that idle streams cost no look at a file."""

from __future__ import annotations

import dataclasses
import os
import time
import zlib

from ..._archive.states import is_recreated, of_backup
from ..._nats.model import Json, StreamInfo
from ..._repository.checks.compare import went_back
from ..._repository.errors import InvalidBackupError
from ..._repository.manifest import Manifest, load_manifest
from ..._repository.sets.set_file import SetFile, set_path
from ..._repository.sets.sets import LATEST, BackupSet
from ..._repository.stream_directory import place_of

#: Consumers acknowledge messages without changing their stream. They are asked for after so many seconds.
CONSUMERS_EVERY = 60.0
# How many sets this run remembers.
_REMEMBERED = 5


@dataclasses.dataclass
class Track:
    """A stream as the archive has it.

    - C(manifest): of its newest backup.
    - C(seen): configuration and state, as the server showed them when the backup was current.
    - C(current): when it was current for the last time, by the clock of C(time.monotonic).
    - C(looked): when its consumers were compared for the last time.
    - C(rests): no full backup before this time. Those of some streams cost too much for each interval.
    - C(messages): that came in since the run began.
    - C(behind): messages that the archive lacks, as far as known. C(trouble): why.
    - C(full_reason): why it last got a full backup in place of an increment.
    """

    manifest: Manifest | None = None
    seen: tuple[str, Json, Json] | None = None
    current: float = 0.0
    looked: float = 0.0
    rests: float = 0.0
    messages: int = 0
    behind: int = 0
    trouble: str = ""
    full_reason: str = ""

    def is_idle(self, info: StreamInfo, now: float) -> bool:
        """Whether nothing has changed since the newest backup, as far as the list of streams shows it."""
        if self.manifest is None or self.seen != (info.created, info.config, info.state):
            return False
        return not info.state.get("consumer_count") or now - self.looked < CONSUMERS_EVERY

    def ahead(self, state: Json) -> int:
        """How many sequences a state of the stream is ahead of its newest backup; 0 without one."""
        return max(0, int(state["last_seq"]) - int(self.manifest.state["last_seq"])) if self.manifest else 0


class Known:
    """The newest set and its streams."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._signature: tuple[int, int] | None = None
        self._digests: dict[str, dict[str, str]] = {}
        self.newest: BackupSet | None = None
        self.tracks: dict[str, Track] = {}
        #: Since when a stream is gone or lacks messages that the archive has.
        self.missing: dict[str, float] = {}

    def track(self, name: str) -> Track:
        """What is known of a stream."""
        return self.tracks.setdefault(name, Track())

    def manifest(self, name: str) -> Manifest | None:
        """The manifest of a stream in the newest set; C(None) if it cannot be read."""
        track = self.track(name)
        if track.manifest is None and self.newest is not None:
            try:
                track.manifest = load_manifest(place_of(self.newest.path, name))
            except InvalidBackupError:
                return None
        return track.manifest

    def went_back(self, info: StreamInfo) -> bool:
        """Whether a stream lacks messages that the archive has."""
        track = self.track(info.name)
        if track.seen and track.seen[0] == info.created and info.state["last_seq"] >= track.seen[2]["last_seq"]:
            return False
        manifest = self.manifest(info.name)
        return manifest is not None and went_back(manifest, info.state)

    def is_earlier(self, info: StreamInfo) -> bool:
        """Whether a stream begins with the same message as before: somebody restored an earlier moment on purpose."""
        manifest = self.manifest(info.name)
        if manifest is None:
            return False
        live, before = (of_backup("", info.name, state, {}) for state in (info.state, manifest.state))
        return live.messages > 0 and not is_recreated(live, before)

    @property
    def current(self) -> bool:
        """Whether the newest set is still the one that this run wrote, and nobody has changed its file."""
        try:
            link = os.readlink(os.path.join(self._path, LATEST))
            return self.newest is not None and link == self.newest.name and self._signature == self._sign()
        except OSError:
            return False

    def _sign(self) -> tuple[int, int]:
        found = os.stat(set_path(self.newest.path if self.newest else ""))
        return found.st_ino, found.st_mtime_ns

    def wrote(self, name: str, about: SetFile) -> None:
        """Remember the newest set."""
        self.newest = BackupSet(name, os.path.join(self._path, name), about)
        self._signature = self._sign()
        self._digests[name] = {stream: member.digest for stream, member in about.streams.items()}
        for old in sorted(self._digests)[:-_REMEMBERED]:
            del self._digests[old]

    def digests(self, path: str) -> dict[str, str]:
        """The digests of the backups in a set of this run; empty for another one."""
        return self._digests.get(os.path.basename(path), {})

    def doubt(self) -> None:
        """A set may be half written: let the next interval look at the directory."""
        self._signature = None

    def forget(self) -> None:
        """Somebody else wrote into the directory: read everything again."""
        self.newest, self._signature = None, None
        for track in self.tracks.values():
            track.manifest = track.seen = None


def first_look(name: str) -> float:
    """When the consumers of a stream count as compared. Not all streams shall be due in the same interval."""
    return time.monotonic() - zlib.crc32(name.encode()) % int(CONSUMERS_EVERY)
