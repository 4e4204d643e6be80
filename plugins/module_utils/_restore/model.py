# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a restore is asked to do, the account that it finds, and the plan that it makes of both."""

from __future__ import annotations

import dataclasses
import enum
import time
import typing as t

from .._base.notes import Critical, Note
from .._nats.fence import FENCED
from .._nats.metadata import MERGED, has_note, without_note
from .._nats.model import ConsumerInfo, Json, Listing, StreamInfo
from .._nats.unfinished import application_config
from .._repository.checks.backup import Backup
from .._repository.local.safety import SafetyDirectory, default_root
from .._repository.manifest import ConsumerRecord
from .._repository.results import RestoreResult
from .._snapshot.rewrite.selection import Selection
from .._snapshot.states import State
from .live.reservation import has_room
from .preflight.consumers import ServerLimits
from .preflight.relax import Requests
from .renamed_bucket import renamed_config
from .send import Upload

if t.TYPE_CHECKING:
    from .._repository.repository import Repository
    from .._snapshot.reader import Snapshot


@dataclasses.dataclass(frozen=True)
class RestoreOptions:
    """What to restore and how.

    `origins`: wait for the replicas and origins of the restored stream. `safety_backup`: back up a live stream below
    `safety_path` before it is replaced. `preflight`: check first whether the restore is possible. When nothing can be
    lost any more, it is simply tried. `strays`: what the system account sees of the copies. `edit`: makes
    the snapshot that is written for the server from that of the backup. `redeliver`: of a merge.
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
    #: Without `strays`, ask a standalone server for unloaded files of a missing stream. See `preflight/unloaded.py`.
    probes_files: bool = False
    #: Accounts and streams whose unloaded files a restore may destroy, or whose orphaned replicas that of another may.
    accept_loss_of: tuple[str, ...] = ()
    edit: t.Callable[[Snapshot], Snapshot] | None = None
    #: Gives the backup other consumers (see `Backup.redefined`). The snapshot needs no rewrite for that.
    redefine: t.Callable[[Backup], Backup] | None = None
    redeliver: bool = False
    allow_data_loss: bool = False
    #: Only return these consumers to their backed-up positions. See `reset/selection.py`.
    reset_consumers: tuple[str, ...] = ()
    #: The format in which the snapshot is written again, because it does not fit the limits as it is.
    rewrite_as: str = ""
    #: A V2 snapshot may be sent as V1 to save time. A drill does that only if the restore that it rehearses would.
    may_convert: bool = True
    #: The creation time in a V1 snapshot that is written for the sake of sourcing streams.
    created: str = ""
    #: Set the positions of its sources. A drill has no origins, and compares the messages byte for byte.
    places_sources: bool = True
    #: Look for streams of other accounts that copy from it. Between two sites, the mirrors would be taken for such.
    unseen_followers: bool = True
    #: Report what has expired since the backup. That means nothing if the same run has taken it.
    reports_expiry: bool = False
    #: Streams will source from it, although none does yet.
    is_origin: bool = False
    #: The last sequence that the caller has seen. A stream with later messages is not deleted, unless it is a mirror.
    replace_up_to: int | None = None
    #: Has the backup, and keeps merge logs and safety backups. Without it, all of them are in local directories.
    repository: Repository | None = None
    #: The module's options for an object store, which a printed command needs too.
    opens: Json | None = dataclasses.field(default=None, repr=False)

    def safety(self, account: str, stream: str) -> SafetyDirectory:
        """See `Repository.safety`."""
        if self.repository is None:
            return SafetyDirectory(self.safety_path or default_root(), account, stream)
        return self.repository.safety(self.safety_path, account, stream)

    @property
    def discards(self) -> bool:
        """Whether the user allows to lose the messages that the servers have for this stream."""
        return self.on_conflict == "replace" and not self.safety_backup

    def replaces(self, existing: StreamInfo | None) -> bool:
        """Whether the user allows to replace this stream if it differs."""
        empty = existing is None or not existing.last_seq
        return self.on_conflict == "replace" or (self.on_conflict == "replace_empty" and empty)


def wanted_config(backup: Backup, options: RestoreOptions) -> Json:
    """The configuration of the backup, with the changes that the options ask for."""
    return with_options(application_config(backup.config), options)


def with_options(config: Json, options: RestoreOptions) -> Json:
    """A stream's configuration with the changes that the options ask for."""
    # Backups keep the merge note of earlier releases, because it explains their sequences.
    config = without_note(config, MERGED) if has_note(config, MERGED) else config
    config = renamed_config(config, options.stream, options.config)
    if options.stream:
        config["name"] = options.stream
    if options.replicas is not None:
        config["num_replicas"] = options.replicas
    if options.placement is not None:
        config["placement"] = options.placement or None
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
    #: Whether all streams of this run fit at once with space to spare; `None` if nobody knows. If they do not, they are
    #: restored one by one, and `planned` has them outside of check mode too.
    spare_space: bool | None = None
    #: Streams of other domains that copy from this one, by the prefix of their API.
    hubs: t.Mapping[str, tuple[StreamInfo, ...]] = dataclasses.field(default_factory=dict)
    #: The account reaches another JetStream, whose streams this user cannot list.
    unlisted_domain: bool = False
    #: This JetStream has a domain, and reaches no other. So its leafnode links are probably down.
    isolated: bool = False
    #: The streams that have got opt_start_seq in this run so far, or would have.
    pinned: frozenset[str] = frozenset()
    #: The orphaned replicas that any restore could destroy.
    orphans: tuple[Orphan, ...] = ()
    seen_at: float = dataclasses.field(default_factory=time.monotonic, compare=False)

    def with_stream(self, name: str, info: StreamInfo | None) -> Target:
        """The account with a newer state of one stream; `None` if it does not exist."""
        streams = Listing(
            (*(one for one in self.streams.items if one.name != name), *([info] if info else [])),
            tuple(one for one in self.streams.missing if one != name),
            {one: reason for one, reason in self.streams.offline.items() if one != name},
        )
        return dataclasses.replace(self, streams=streams)

    @property
    def may_reserve(self) -> bool:
        """Whether the account has room for the reservations of this run."""
        coming = {str(config.get("name")) for config in self.coming}
        return has_room(self.account, len({*(info.name for info in self.streams.items), *coming}), len(coming))

    def is_fenced(self, name: str) -> bool:
        """Whether the reservation of a stream belongs to a site fence."""
        return FENCED in self.reserved.get(name, ())

    def was_interrupted(self, name: str) -> bool:
        """Whether a stream has the reservation of another restore."""
        return name in self.reserved and not self.is_fenced(name)


class Phase(enum.IntEnum):
    """The phases of a restore, in their order. `run.py` goes through them."""

    RECOVER = enum.auto()
    PREPARE = enum.auto()
    DELETE = enum.auto()
    SEND = enum.auto()
    FINALIZE = enum.auto()
    VERIFY = enum.auto()


class Action(enum.Enum):
    """What a restore does to its stream. FINISH: the stream has all its data, and lacks consumers or settings."""

    NONE = enum.auto()
    CREATE = enum.auto()
    REPLACE = enum.auto()
    MERGE = enum.auto()
    FINISH = enum.auto()


@dataclasses.dataclass(frozen=True)
class Choice:
    """The requests that fit the limits, and others for the same snapshot in case a server has less space."""

    requests: Requests
    fallbacks: tuple[Requests, ...] = ()
    #: The servers have said that they have the space. A cluster often does not.
    proven: bool = False

    @property
    def ways(self) -> tuple[Requests, ...]:
        return (self.requests, *self.fallbacks)


@dataclasses.dataclass(frozen=True)
class Plan:
    """What a restore will do, and with which requests. Check mode, preflight, execution and rollback all use it."""

    action: Action
    #: What is sent: the job's backup, or a snapshot that was written from it.
    backup: Backup
    choice: Choice
    #: What check mode returns. The execution completes it.
    result: RestoreResult
    #: The status of the result after the execution.
    status: str = ""
    existing: StreamInfo | None = None
    existing_consumers: tuple[ConsumerInfo, ...] = ()
    differences: tuple[str, ...] = ()
    #: Consumers of the backup that the existing stream lacks.
    absent: tuple[ConsumerRecord, ...] = ()
    #: An interrupted run left the existing stream with only a part of its data. It needs no safety backup.
    leftover: bool = False
    #: How the existing stream would return from its safety backup.
    rollback: Choice | None = None
    #: The creation time that the stream keeps for the streams that source from it; else empty.
    created: str = ""

    @property
    def config(self) -> Json:
        """The configuration that the stream has at the end."""
        return self.choice.requests.final

    @property
    def name(self) -> str:
        return str(self.config["name"])

    @property
    def changes(self) -> bool:
        return self.action is not Action.NONE

    @property
    def deletes(self) -> bool:
        return self.action in (Action.REPLACE, Action.MERGE)

    @property
    def sends(self) -> bool:
        return self.deletes or self.action is Action.CREATE

    def with_result(self, *notes: Note, **fields: t.Any) -> Plan:
        """The plan with more warnings, and with these fields of its result."""
        result = dataclasses.replace(self.result, warnings=(*self.result.warnings, *notes), **fields)
        return dataclasses.replace(self, result=result)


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


@dataclasses.dataclass(frozen=True)
class Orphan:
    """The orphaned `copies` of a stream in any account. `values`: the same for a result.

    `expendable`: a backup has all their messages, or the user accepts their loss.
    """

    stream: str
    own_account: bool
    copies: tuple[State, ...]
    values: Json
    expendable: bool = False

    def is_of(self, stream: str) -> bool:
        return self.own_account and self.stream == stream


class Strays(t.Protocol):
    """What the system account sees of the copies of one account."""

    #: The orphaned replicas on servers that were not seen to follow the meta log at the start of the run.
    at_risk: tuple[Orphan, ...]
    #: Whether it sees the servers that get the restore.
    sees_server: bool

    async def start(self) -> None:
        """Take the looks of the start again. Raises NatsError."""

    def unloadable(self, stream: str, backup: str) -> Json | None:
        """The entry of `unloadable_streams` for a stream, with a remedy that uses the backup at this address."""

    def confirmed(self, stream: str) -> bool:
        """Whether the stream had stray copies in all looks at the start of the run."""

    async def look(self, stream: str) -> StrayCopy | None:
        """Its stray copies now."""
