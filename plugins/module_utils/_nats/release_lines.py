# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What each release line of nats-server can do, and which requests would harm it.

All version numbers and limits are in this file, each with its evidence. Other code does not compare versions.
"""

from __future__ import annotations

import dataclasses
import enum
import re
import typing as t

from .model import replicas_of

Version = tuple[int, int, int]


class ServerText(str, enum.Enum):
    """Words of servers that tell a cause where no code does: there is none, or one code has many causes."""

    # Snapshots.
    SNAPSHOT_IN_PROGRESS = "snapshot in progress"
    STORE_CLOSED = "store is closed"
    NO_CONSUMER_STATE = "failed to get consumer state"
    BLOCK_GONE = "message block data missing"
    # Restores. With a V1 archive, all of them have the code 10062.
    CLOSED_PIPE = "closed pipe"
    OTHER_STORE = "does not match store"
    NOT_A_TAR = "invalid tar header"
    NO_META_INF = "meta.inf: "
    NO_META_SUM = "meta.sum: "
    PARTIAL_JSON = "unexpected end of JSON input"
    CYCLE = "forms a cycle"
    REPUBLISH = "republish"
    MIRROR_MESSAGE_SIZE = "must have max message size"
    MAX_CONSUMERS = "maximum consumers limit"
    # Placement (10005), and restores.
    NO_STORAGE = "insufficient storage"
    NO_MEMORY = "insufficient memory"
    # A rescue (10224).
    LEADER_KNOWN = "leader is known"
    LOG_EMPTY = "log is empty"
    NOT_VOTING = "not a voting member"
    # Monitoring.
    JETSTREAM_OFF = "JetStream not enabled"
    AT_LIMIT = "insufficient resources"
    NO_SPACE = "no space left on device"
    NO_SPACE_WINDOWS = "not enough space on the disk"
    OVER_QUOTA = "disk quota exceeded"
    UNKNOWN_NAME = "Server name unknown"
    NOT_RECOVERED = "could not be recovered"
    STORE_FAILED = "error creating store for stream"
    NO_RAFT_GROUP = "group node missing"
    ACCOUNT_UNRESOLVED = "could not be resolved"
    # The whole text. A check that ran names the listeners that failed after the colon.
    HEALTH_CHECK_SKIPPED = "failed to be ready for connections after 1ms: "
    # The log of a single server.
    REPLICATED = "replicas > 1"


#: The same, with a value in them.
CONSUMER_LIMIT = r"limit of (\d+)"
WAITING_FOR_CONSUMER = r"waiting for consumer '(.+)' to migrate"


#: Stands for an unknown server that cannot read V2.
WITHOUT_V2: Version = (2, 14, 0)


def parse_version(text: str) -> Version:
    """Parse `"2.12.15-RC.1"` as `(2, 12, 15)`. Return `(0, 0, 0)` for a text without a version."""
    match = re.match(r"v?(\d+)\.(\d+)(?:\.(\d+))?", text)
    return (int(match[1]), int(match[2]), int(match[3] or 0)) if match else (0, 0, 0)


def oldest_with_api_level(level: int) -> Version:
    """The oldest supported version that reports this `api.level` in its account info."""
    return next(version for least, version in _API_LEVELS if level >= least)


@dataclasses.dataclass(frozen=True)
class Line:
    """The behaviour of one server version, or of several that share the work.

    `version` is the oldest one. An ability counts if all of them have it, and a hazard if any has it. `certain` is
    false if there can be further versions.
    """

    version: Version
    newer: tuple[Version, ...] = ()
    certain: bool = True

    @classmethod
    def of(cls, text: str) -> Line:
        return cls(parse_version(text))

    @classmethod
    def spanning(cls, versions: t.Iterable[Version], *, certain: bool = True) -> Line:
        oldest, *newer = sorted(set(versions))
        return cls(oldest, tuple(newer), certain)

    @property
    def versions(self) -> tuple[Version, ...]:
        return (self.version, *self.newer)

    def __str__(self) -> str:
        return ".".join(str(part) for part in self.version)

    def _has(self, *fixed: Version) -> bool:
        """Return whether a fix is present. `fixed` has the first fixed patch of each release line.

        Later release lines have the fix.
        """
        by_series = {first[:2]: first for first in fixed}
        return all(one >= by_series.get(one[:2], max(fixed)) for one in self.versions)

    @property
    def writes_v2(self) -> bool:
        """Snapshots are NATSARC1 archives, and such archives can be restored (nats-server 2.15, ADR-63)."""
        return self.version >= (2, 15, 0)

    @property
    def index_version(self) -> int:
        """The newest version of a stream's msgs/index.db that can be read.

        Without it, messages come back that limits had deleted: the file store finds them in its blocks.
        """
        return next((version for line, version in _INDEX_VERSIONS if self.version >= line), 1)

    @property
    def requests_assignments(self) -> bool:
        """A server asks the meta leader to assign restored consumers. An older meta leader ignores that request."""
        return self.version >= (2, 15, 0)

    @property
    def writes_early_index(self) -> bool:
        """A snapshot has its index before the message blocks, so the index can be out of date."""
        return (2, 0, 0) <= self.version < (2, 10, 21)

    @property
    def purges_at_first_seq(self) -> bool:
        """A store that is opened loses all messages if it still has the one at its configured first_seq."""
        return not self._has((2, 10, 28), (2, 11, 2))

    @property
    def memory_snapshots(self) -> bool:
        """Streams in memory can be backed up. Older release lines answer with error 10064."""
        return self.version >= (2, 15, 0)

    @property
    def source_identity(self) -> bool:
        """Copied messages carry a hash of their origin's creation time. So a restored origin counts as a new one."""
        return self.versions[-1] >= (2, 15, 0)

    @property
    def rebuilds_dedup_window(self) -> bool:
        """The restore of a V2 snapshot fills the de-duplication window from its messages. That of V1 always does."""
        return self.version >= (2, 15, 3)

    @property
    def restores_formats_alike(self) -> bool:
        """V1 and V2 are known to give the same stream, under the conditions in `_restore/shortcut.py`.

        Each format has its own code in the server. So only versions that tests have compared count.
        """
        return self.certain and _COMPARED_FORMATS.issuperset(self.versions)

    @property
    def loads_compressed_blocks(self) -> bool:
        """A V1 snapshot may have compressed blocks. An encrypted store of 2.10 cannot read them."""
        return self.certain and self.writes_v2

    @property
    def empty_mirrors_diverge(self) -> bool:
        """Replicas of a mirror stop with "failed to apply delete range" after their leader has skipped alone."""
        return self.versions[-1] >= (2, 15, 0)

    @property
    def scales_streams(self) -> bool:
        """A stream can get more replicas. That stalls while only some servers have 2.15."""
        return not self.version < (2, 15, 0) <= self.versions[-1]

    @property
    def stages_restores(self) -> bool:
        """A restore's transfer counts as data on the server's disk. 2.12.15 is the oldest that was seen without it."""
        return self.version < (2, 12, 15)

    @property
    def reserves_own_replicas(self) -> bool:
        """Without tiers, an account needs space for each replica of a new stream. Up to 2.12.0, one is enough."""
        return self.versions[-1] > (2, 12, 0)

    @property
    def multiplies_reservations(self) -> bool:
        """The info of an account without tiers counts `max_bytes` for each replica, and not once for each stream."""
        return any(one >= (2, 15, 4) or (2, 14, 11) <= one < (2, 15, 0) for one in self.versions)

    @property
    def allows_slow_heartbeats(self) -> bool:
        """A consumer with ack policy flow_control may have another heartbeat than one second."""
        return self._has((2, 14, 11), (2, 15, 4))

    @property
    def rejects_odd_consumers(self) -> bool:
        """A consumer may have no negative timeout, and no priority settings without a priority policy."""
        return self.versions[-1] >= (2, 12, 0)

    @property
    def rejects_overlapping_filters(self) -> bool:
        """No two filters of one consumer may share a subject. Other versions only reject one that covers another."""
        return any((2, 10, 14) <= one < (2, 12, 5) for one in self.versions)

    @property
    def copies_stall(self) -> bool:
        """A copy stops until another server leads, if a message arrives while it goes from one replica to more."""
        return self.version < (2, 15, 0)

    @property
    def resets_consumers(self) -> bool:
        """CONSUMER.RESET can move a consumer to a sequence.

        On older release lines the consumer must be deleted and created again.
        """
        return self.version >= (2, 14, 0)

    @property
    def drops_empty_states(self) -> bool:
        """A cluster chooses the start of a restored consumer again if its state is all zeros (seen on 2.10.29)."""
        return self.version < (2, 11, 0)

    @property
    def pauses_consumers(self) -> bool:
        """A consumer can be paused."""
        return self.version >= (2, 11, 0)

    @property
    def keeps_given_up(self) -> bool:
        """A message that a consumer gave up stays, also below its floor.

        2.10.29 deletes it when it loads the consumer. These patches are the oldest that were seen to keep it.
        """
        return self._has((2, 12, 15), (2, 14, 10), (2, 15, 0))

    @property
    def promotes_mirrors(self) -> bool:
        """An update can make a mirror a stream of its own. Older release lines answer with error 10055."""
        return self.version >= (2, 12, 0)

    @property
    def counts_mirrors(self) -> bool:
        """The consumer with which a mirror copies counts for max_consumers (tried with 2.10 to 2.15)."""
        return self.version < (2, 15, 0)

    @property
    def mirror_purges_interest(self) -> bool:
        """The consumer of a mirror makes one replica of an interest stream purge itself (`checkInterestState`)."""
        return (2, 11, 0) <= self.version < (2, 14, 0)

    @property
    def durable_mirrors(self) -> bool:
        """A mirror of a queue copies with a durable consumer, if both have this version. The queue waits for it."""
        return self.version >= (2, 14, 0)

    @property
    def mirrors_refuse_rollups(self) -> bool:
        """A mirror that does not allow rollups refuses a message with such a header, and goes on without it."""
        return self.version < (2, 14, 0)

    @property
    def mirrors_refuse_schedules(self) -> bool:
        """A mirror refuses a message with a schedule (10188), and cannot be allowed to take it."""
        return any((2, 12, 0) <= one < (2, 14, 0) for one in self.versions)

    @property
    def batched_gets(self) -> bool:
        """DIRECT.GET can answer with many messages. Older release lines send one and no end."""
        return self.version >= (2, 11, 0)

    @property
    def can_miss_meta_log(self) -> bool:
        """An empty server sometimes gets no meta log until it restarts (seen in 1 of 21 starts of 2.10.29)."""
        return (2, 10, 0) <= self.version < (2, 11, 0)

    @property
    def answers_repeated_end(self) -> bool:
        """A restore takes a second empty chunk, which ends the transfer. Older versions do not expect one."""
        return self.version >= (2, 12, 0)

    @property
    def strict_json(self) -> bool:
        """Unknown fields of a request are an error (10025) instead of being ignored."""
        return self.version >= (2, 12, 0)

    @property
    def copies_have_windows(self) -> bool:
        """A stream with sources has a de-duplication window without being asked."""
        return self.version < (2, 14, 0)

    @property
    def copies_share_queues(self) -> bool:
        """A work queue takes new consumers while another stream copies from it. Older servers answer with 10099."""
        return self.version >= (2, 14, 0)

    @property
    def shows_new_replicas(self) -> bool:
        """A group says until when it gets new replicas. Older servers can call one current before it asks for data."""
        return self.version >= (2, 15, 0)

    def never_updates(self, field: str) -> bool:
        """Whether an update of this field of a stream is refused, although later release lines take it."""
        return self.version < _UPDATED_SINCE.get(field, (0, 0, 0))

    def parallel_restores(self, clustered: bool) -> int:
        """Return how many restores may run at the same time.

        Concurrent restores kill a standalone server of any version (`concurrent map iteration and map write`). In a
        cluster they could cause a panic before 2.11.11 and 2.12.2 (nats-server 7503).
        """
        if not clustered or not self._has((2, 11, 11), (2, 12, 2), (2, 14, 0)):
            return 1
        return 16

    @property
    def keeps_creation_time(self) -> bool:
        """A clustered stream keeps its creation time when an application declares it again."""
        return self.version >= (2, 14, 10) or (2, 12, 15) <= self.version < (2, 13, 0)

    @property
    def restore_fails_healthz(self) -> bool:
        """After the restore of a replicated stream, one server fails /healthz until it restarts (nats-server 7019)."""
        return self.version < (2, 11, 6)

    @property
    def scale_up_breaks_subjects(self) -> bool:
        """If one update replicates a stream and changes its subjects, it can store a message never or several times."""
        return self.version < (2, 15)

    def rewinds(self, config: t.Mapping[str, t.Any]) -> bool:
        """An R1 mirror that reconnects to a shorter origin takes on its last sequence, and hides later messages."""
        is_r1_mirror = bool(config.get("mirror")) and replicas_of(config) == 1
        return is_r1_mirror and not self._has((2, 12, 9), (2, 14, 0))

    @property
    def snapshot_can_desync(self) -> bool:
        """A snapshot of a replicated stream could desync it (nats-server 7655)."""
        return not self._has((2, 11, 12), (2, 12, 3), (2, 14, 0))


_API_LEVELS = ((5, (2, 15, 0)), (4, (2, 14, 0)), (3, (2, 12, 1)), (2, (2, 12, 0)), (1, (2, 11, 0)), (0, (2, 10, 0)))
_COMPARED_FORMATS = frozenset(((2, 15, 3), (2, 15, 4)))
_INDEX_VERSIONS = (((2, 14, 0), 4), ((2, 12, 0), 3), ((2, 11, 0), 2))
# Fields of a stream that older release lines never change: "can not change MaxConsumers", "mirror configuration can not
# be updated" (measured on 2.10.29 and 2.11.17).
_UPDATED_SINCE: dict[str, Version] = {"max_consumers": (2, 12, 0), "mirror": (2, 12, 0)}
