# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Schedules the audits of a tracker: comparisons of the deletions that it knows with those that the server has.

A tracker assumes that deleted messages stay deleted. README.md lists what breaks that, and what an audit bounds.
"""

from __future__ import annotations

import dataclasses

from ..._base.times import SECOND, parse_ns
from ..._nats.api import JetStream
from ..._nats.model import StreamInfo

#: Seconds after which an audit is due.
AUDIT_EVERY = 3600


@dataclasses.dataclass
class Audit:
    """What has happened since a stream's last audit. The default is that it never had one. Times are the server's.

    - `time_ns`: when that was. `store`: see `_store_of`.
    - `backups`: the incremental backups since.
    - `purge_ns`: when a backup last found a deletion that it had not predicted.
    """

    time_ns: int = 0
    store: str = ""
    backups: int = 0
    purge_ns: int = 0

    def is_outdated(self, js: JetStream, info: StreamInfo) -> bool:
        """Whether it is too old, or the stream has been loaded from a disk or another replica since."""
        return not _is_recent(self.time_ns, info) or self.store != _store_of(js, info)

    def follows_purge(self, info: StreamInfo) -> bool:
        """Whether a merge is likely. On a standalone server, no response shows one."""
        return _is_recent(self.purge_ns, info)

    def note_purge(self, info: StreamInfo) -> None:
        self.purge_ns = parse_ns(info.server_now())

    def renew(self, js: JetStream, info: StreamInfo) -> None:
        """Record an audit of this state."""
        self.time_ns, self.store, self.backups = parse_ns(info.server_now()), _store_of(js, info), 0


def _is_recent(time_ns: int, info: StreamInfo) -> bool:
    # The clock can have been set back.
    return abs(parse_ns(info.server_now()) - time_ns) < AUDIT_EVERY * SECOND


def _store_of(js: JetStream, info: StreamInfo) -> str:
    """Identifies the running replica that responds. A server gets a new ID at each start."""
    cluster = info.cluster or {}
    server = "" if js.clustered else js.connection.info.get("server_id")
    return repr((server, *map(cluster.get, ("raft_group", "leader", "leader_since"))))
