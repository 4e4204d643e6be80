# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the backups say about a stream at one time. It is small, because a timeline compares thousands."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats.model import Json, StreamState
from ..._nats.unfinished import application_config
from ..._snapshot.states import State, of_backup, time_ns
from ..checks.compare import feeds_copy
from ..local.merge_log import Merges, backup_id, before_backup
from ..local.sets import in_ns
from ..manifest import ConsumerRecord, Manifest
from ..window import host_ahead

# For manifests that do not have the server's max_payload. Few servers allow more.
_LARGEST = 8 << 20


class Durable(t.NamedTuple):
    """A durable consumer. `created`: 0 if unknown. `reached`: the last stream sequence that it has passed."""

    created: int
    filters: object
    deliveries: int
    reached: int
    pending: int
    unacknowledged: int


def durables(records: t.Iterable[ConsumerRecord]) -> dict[str, Durable]:
    """The durable consumers of applications, by name."""
    return {
        one.name: Durable(
            time_ns(one.created),
            one.config.get("filter_subjects") or one.config.get("filter_subject"),
            int(one.delivered["consumer_seq"]),
            int(one.delivered["stream_seq"]),
            one.num_pending,
            one.num_ack_pending,
        )
        for one in records
        if one.config.get("durable_name") and not feeds_copy(one.config)
    }


@dataclasses.dataclass(frozen=True)
class Point:
    """A recovery point of a stream. Times are in nanoseconds of server time.

    The stream had this state from `first_ns` to `until_ns`, and a restore to `recovery_ns` returns it. It was read no
    later than `read_ns`. `consumers`: `None` if unknown. `largest`: the maximum size of a message.

    `chain`: identifies the full backup. `number`: of the incremental backup after it. `sets`: the positions of the
    first and the last opened set with it.
    """

    first_ns: int
    until_ns: int
    recovery_ns: int
    read_ns: int
    state: State
    subjects: int
    config: Json
    consumers: t.Mapping[str, Durable] | None
    largest: int
    chain: str
    number: int
    sets: tuple[int, int] | None = None
    #: See `host_ahead`.
    fast: int = 0
    #: The logged merges and restores that led to it. They show what its messages no longer can.
    merges: Merges = ()

    @classmethod
    def of(cls, manifest: Manifest, logged: Merges) -> Point:
        """The last recovery point of a backup."""
        at, config = manifest.recovery_ns, application_config(manifest.config)
        return cls(
            at,
            at,
            at,
            max(at, in_ns(manifest.finished_at)),
            of_backup("", manifest.stream, manifest.state, {}, manifest.created, config),
            manifest.state.num_subjects,
            config,
            durables(manifest.consumers) if manifest.with_consumers else None,
            manifest.max_payload or _LARGEST,
            backup_id(manifest),
            manifest.chain["moments"] if manifest.chain else 0,
            fast=host_ahead(manifest),
            merges=tuple(one for one in before_backup(logged, manifest) if one.backup),
        )

    def earlier(
        self, number: int, at: int, config: Json, state: StreamState, consumers: t.Mapping[str, Durable] | None
    ) -> Point:
        """Another recovery point of the same chain."""
        config = application_config(config)
        own = dataclasses.replace(of_backup("", self.state.stream, state, {}, "", config), created=self.state.created)
        config, consumers = (
            self.config if config == self.config else config,
            None if self.consumers is None else consumers,
        )
        times = dict.fromkeys(("first_ns", "until_ns", "recovery_ns", "read_ns"), at)
        fields: Json = {"state": own, "subjects": state.num_subjects, "config": config, "consumers": consumers, **times}
        return dataclasses.replace(self, number=number, sets=None, **fields)

    def was_merged_after(self, earlier: Point) -> bool:
        """Whether the merge log has a merge or restore between the two."""
        return any(earlier.read_ns < one.at <= self.read_ns for one in self.merges)

    def has_merged(self, earlier: Point) -> bool:
        """Whether it says that all messages of an earlier point have returned since."""
        until = max(earlier.state.last_ts, 1)
        return any(
            one.backup == earlier.chain and one.at > earlier.until_ns and one.complete_until >= until
            for one in self.merges
        )


class Absence(t.NamedTuple):
    """A backup set that lacks the stream at `first_ns`. A restore to `recovery_ns` selects that set.

    `replaced`: a stream of that name exists, but it lacks the earlier messages and has no backup yet.
    """

    first_ns: int
    recovery_ns: int
    sets: tuple[int, int]
    replaced: bool = False

    @property
    def until_ns(self) -> int:
        return self.recovery_ns


Sighting = t.Union[Point, Absence]
