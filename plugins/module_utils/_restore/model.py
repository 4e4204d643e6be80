# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a restore is asked to do, the account that it finds, and the plan that it makes of both."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.notes import Critical, Note
from .._nats.model import ConsumerInfo, Json, Listing, StreamInfo
from .._repository.checks.backup import Backup
from .._repository.manifest import ConsumerRecord
from .._snapshot.rewrite.selection import Selection
from .._snapshot.states import State
from .live.reservation import has_room
from .preflight.consumers import ServerLimits
from .send import Upload

if t.TYPE_CHECKING:
    from .._snapshot.reader import Snapshot


@dataclasses.dataclass(frozen=True)
class RestoreOptions:
    """What to restore and how.

    `origins`: wait for the replicas and origins of the restored stream. `safety_backup`: back up a live stream below
    `safety_path` before it is replaced. `preflight`: check first whether the restore is possible. When nothing can be
    lost any more, it is simply tried. `strays`: what the system account sees of the copies. `edit`: makes
    the snapshot that is written for the server from that of the backup. `redeliver`, `allow_data_loss`: of a merge.
    """

    stream: str = ""
    on_conflict: str = "fail"
    config: Json = dataclasses.field(default_factory=dict)
    replicas: int | None = None
    placement: Json | None = None
    storage: str | None = None
    verify: str = "quick"
    selection: Selection = dataclasses.field(default_factory=Selection)
    consumers_ahead: str = "move"
    temp_path: str = ""
    drop_unsupported: bool = False
    settle_timeout: float = 60.0
    origins: bool = True
    upload: Upload = dataclasses.field(default_factory=Upload)
    safety_backup: bool = False
    safety_path: str = ""
    preflight: bool = True
    critical: Critical = dataclasses.field(default_factory=Critical)
    strays: Strays | None = None
    edit: t.Callable[[Snapshot], Snapshot] | None = None
    redeliver: bool = False
    allow_data_loss: bool = False

    def replaces(self, existing: StreamInfo | None) -> bool:
        """Whether the user allows to replace this stream if it differs."""
        empty = existing is None or not existing.last_seq
        return self.on_conflict == "replace" or (self.on_conflict == "replace_empty" and empty)


def wanted_config(backup: Backup, options: RestoreOptions) -> Json:
    """The configuration of the backup, with the changes that the options ask for."""
    config = {**backup.config, **options.config}
    if options.stream:
        config["name"] = options.stream
    if options.replicas is not None:
        config["num_replicas"] = options.replicas
    if options.placement is not None:
        config["placement"] = options.placement
    if options.storage is not None:
        config["storage"] = options.storage
    return {key: value for key, value in config.items() if value is not None}


@dataclasses.dataclass(frozen=True)
class Target:
    """The account to restore into, as it was when the run began.

    `sourced`: streams that others source from, in the account or in the backup. `planned`: streams that a run in
    check mode would have restored so far. `gone_back`: the last sequence of each stream that this run has restored so
    far, or would have. `changed`: the streams that it has restored or merged so far. `coming`: the configurations of
    all streams that this run restores. `reserved`: streams whose subjects another run has reserved, with the metadata
    of these reservations, which are not in `streams`.
    """

    account: Json
    streams: Listing[StreamInfo]
    sourced: frozenset[str] = frozenset()
    limits: ServerLimits = dataclasses.field(default_factory=ServerLimits)
    planned: dict[str, StreamInfo] = dataclasses.field(default_factory=dict)
    gone_back: t.Mapping[str, int] = dataclasses.field(default_factory=dict)
    changed: frozenset[str] = frozenset()
    coming: tuple[t.Mapping[str, t.Any], ...] = ()
    reserved: t.Mapping[str, Json] = dataclasses.field(default_factory=dict)

    @property
    def may_reserve(self) -> bool:
        """Whether the account has room for the reservations of this run."""
        coming = {str(config.get("name")) for config in self.coming}
        return has_room(self.account, (info.name for info in self.streams.items), coming)


@dataclasses.dataclass(frozen=True)
class Plan:
    """What a restore will do. `action`: `create`, `replace`, `finish`, `none`.

    `finish`: the stream has all its data, and only lacks the consumers in `absent`, or its configuration
    (`config_update`). `leftover`: an interrupted run left a part of the stream. `without_subjects`: an interrupted
    run left the stream without its subjects. `relaxed`: fields that have to differ from the backup.
    """

    action: str
    name: str
    config: Json
    existing: StreamInfo | None = None
    existing_consumers: tuple[ConsumerInfo, ...] = ()
    absent: tuple[ConsumerRecord, ...] = ()
    differences: tuple[str, ...] = ()
    config_update: bool = False
    leftover: bool = False
    without_subjects: bool = False
    relaxed: tuple[Json, ...] = ()
    warnings: tuple[Note, ...] = ()

    @property
    def changes(self) -> bool:
        """Whether the plan changes anything."""
        return self.action != "none"


@dataclasses.dataclass(frozen=True)
class StrayCopy:
    """The stray `copies` of one stream. `values`: the same for a result.

    `known`: the cluster has a stream of this name. `used`: that stream has had messages, or a silent server may have
    some. `lead`: how many entries the meta log of a server with a stray copy has more than that of the meta leader.
    """

    copies: tuple[State, ...]
    left_over: bool
    known: bool
    used: bool
    lead: int
    values: Json


class Strays(t.Protocol):
    """What the system account sees of the copies of one account."""

    def confirmed(self, stream: str) -> bool:
        """Whether the stream had stray copies in all looks at the start of the run."""

    async def look(self, stream: str) -> StrayCopy | None:
        """Its stray copies now."""
