# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the backups say about a stream at one time. It is small, because a timeline compares thousands."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats.model import Json, StreamState
from ..._nats.unfinished import application_config
from ..._snapshot.states import Durable, State, of_backup
from ..checks.compare import state_of
from ..local.merge_log import Merges, backup_id, place_in, without_login
from ..manifest import Manifest
from ..window import host_ahead


@dataclasses.dataclass(frozen=True)
class Point:
    """A recovery point of a stream. Times are in nanoseconds of server time.

    The stream had this state from `first_ns` to `until_ns`, and a restore to `recovery_ns` returns it.

    `chain`: identifies the full backup. `number`: of the incremental backup after it. `sets`: the positions of the
    first and the last opened set with it, and `set_names` their names. A point that only the files of a chain have
    gets the names of a later one.
    """

    first_ns: int
    recovery_ns: int
    state: State
    config: Json
    chain: str
    number: int
    #: See `place_in`.
    place: str
    #: Its files have exactly the messages of its state.
    is_exact: bool
    sets: tuple[int, int] | None = None
    set_names: tuple[str, str] = ("", "")
    #: See `host_ahead`.
    fast: int = 0
    #: The logged merges and restores that led to it. They show what its messages no longer can.
    merges: Merges = ()

    @property
    def until_ns(self) -> int:
        return self.state.seen_ns

    @property
    def key(self) -> tuple[str, int]:
        return self.chain, self.number

    @classmethod
    def of(cls, manifest: Manifest, logged: Merges) -> Point:
        """The last recovery point of a backup."""
        at, config, place = manifest.recovery_ns, application_config(manifest.config), place_in(manifest)
        state = state_of(dataclasses.replace(manifest, config=config), manifest.account)
        return cls(
            at,
            at,
            state,
            config,
            backup_id(manifest),
            manifest.chain["moments"] if manifest.chain else 0,
            place,
            manifest.exact and not manifest.suspect,
            fast=host_ahead(manifest),
            merges=tuple(one for one in without_login(logged, place, manifest.account, state) if one.backup),
        )

    def lasting(self, until_ns: int, **fields: t.Any) -> Point:
        """The same, for a stream that was found unchanged until then."""
        return dataclasses.replace(self, state=dataclasses.replace(self.state, seen_ns=until_ns), **fields)

    def earlier(
        self, number: int, at: int, config: Json, state: StreamState, consumers: t.Mapping[str, Durable] | None
    ) -> Point:
        """Another recovery point of the same chain."""
        config, last = application_config(config), self.state
        own = dataclasses.replace(
            of_backup(last.account, last.stream, state, last.consumers, "", config),
            created=last.created,
            durables=None if last.durables is None else consumers,
            seen_ns=at,
            read_ns=at,
            max_payload=last.max_payload,
        )
        config = self.config if config == self.config else config
        return dataclasses.replace(
            self, first_ns=at, recovery_ns=at, state=own, config=config, number=number, sets=None
        )


class Absence(t.NamedTuple):
    """A backup set that lacks the stream at `first_ns`. A restore to `recovery_ns` selects that set.

    `sets`: as in `Point`. `set_name`: the name of the first one.
    `replaced`: a stream of that name exists, but it lacks the earlier messages and has no backup yet.
    """

    first_ns: int
    recovery_ns: int
    sets: tuple[int, int]
    set_name: str
    replaced: bool = False

    @property
    def until_ns(self) -> int:
        return self.recovery_ns


Sighting = t.Union[Point, Absence]
