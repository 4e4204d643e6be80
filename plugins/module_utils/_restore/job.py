# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The job of restoring one stream. Each step of a restore takes it whole."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import time
import typing as t

from .._base.notes import Note
from .._nats.model import StreamInfo
from .._nats.unfinished import fence_notes
from .._repository.checks.backup import Backup
from .._snapshot.states import time_ns
from .home import Home
from .model import Choice, RestoreOptions, Target

if t.TYPE_CHECKING:
    from .origins.followers import Follower
    from .safety_backup import ReplacedStream

Slot = t.AsyncContextManager[t.Any]


@dataclasses.dataclass(frozen=True)
class RestoreJob:
    """One backup, and where and how to restore it."""

    backup: Backup
    options: RestoreOptions
    target: Target
    #: Makes the safety backup of a live stream, and knows how far its replacement is.
    replaced: ReplacedStream
    #: Only say what would happen.
    check: bool = False
    #: Held while streams are deleted and created, because some servers cannot do several at once.
    slot: Slot = dataclasses.field(default_factory=asyncio.Lock)
    #: The options may select no message. In a restore of an account, that is usual for some streams.
    may_be_empty: bool = False
    #: Gives a stream that copies from this one its positions, if a merge gives messages new sequences.
    follower: t.Callable[[Follower], Follower] | None = None
    #: The job puts an old stream back. Nothing comes after it, so it tries again after any error.
    rolls_back: bool = False
    #: The requests that the preflight chose for this rollback. A run that resumes a killed one has none.
    planned: Choice | None = None
    home: Home = dataclasses.field(default_factory=Home)
    began: float = dataclasses.field(default_factory=time.monotonic)

    @property
    def name(self) -> str:
        """The name of the restored stream."""
        return self.options.stream or self.backup.stream

    @functools.cached_property
    def listed(self) -> StreamInfo | None:
        """The live stream, as `target` shows it."""
        return next((info for info in self.target.streams.items if info.name == self.name), None)

    @property
    def fence_notes(self) -> tuple[Note, ...]:
        """A warning if the stream was fenced at the recovery point, and does not get that fence back."""
        until, manifest = self.options.selection.until_ns, self.backup.manifest
        earlier = until is not None and manifest is not None and until < time_ns(manifest.state.last_ts)
        return () if earlier or self.rolls_back else fence_notes(self.name, self.backup.fence)

    def rewritten_as(self, form: str) -> RestoreJob:
        """The job with a snapshot that is written again in this format."""
        return dataclasses.replace(self, options=dataclasses.replace(self.options, rewrite_as=form))

    def with_live(self, info: StreamInfo | None) -> RestoreJob:
        """The job with a newer state of the live stream."""
        if info is self.listed:
            return self
        return dataclasses.replace(self, target=self.target.with_stream(self.name, info))
