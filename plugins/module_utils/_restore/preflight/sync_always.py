# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds out whether the servers sync each message to disk (`sync_interval: always`).

They then also sync each message of a V2 snapshot, unless the stream is replicated. That is 40 to 1,000 times slower
than usual. A V1 snapshot is copied file by file, so the setting does not slow it down. No response shows the setting to
an ordinary account. So a run restores a small probe stream, and measures how long the server needs for its messages.
"""

from __future__ import annotations

import asyncio
import json
import time
import weakref

from ..._nats.account_limits import reserved_by
from ..._nats.api import JetStream
from ..._nats.connection import Connection
from ..._nats.model import Json, replicas_of
from ..._snapshot.codec.s2 import encode_stored, stored_frames
from ..._snapshot.v2.reader import MAGIC, STATE_NAME, write_entry
from ..job import RestoreJob
from ..model import Plan
from ..origins.identity import fits_v1
from .probe_restore import restore_probe
from .relax import TRIALS

# Messages that a run restores before the probe pays off, and that a stream needs for its conversion to pay off.
_OF_RUN, _OF_STREAM = 1000, 100
_ROUNDS, _SAMPLE = 3, 128
# Seconds for one message. A server needs about 4 microseconds, and a sync at least 20.
_SYNCED = 20e-6
_PROBE_BYTES = 64 * 1024


class _Finding:
    """What one run knows. `syncs` is `None` until the probe has run."""

    def __init__(self) -> None:
        self.messages = 0
        self.syncs: bool | None = None
        self.lock = asyncio.Lock()


_FINDINGS: weakref.WeakKeyDictionary[Connection, _Finding] = weakref.WeakKeyDictionary()


async def is_slow_as_v2(js: JetStream, job: RestoreJob, plan: Plan) -> bool:
    """Whether the server would sync each message of the plan's snapshot, and V1 loses nothing.

    Raises ConnectionLostError.
    """
    config, messages = plan.choice.requests.restore, plan.backup.state.messages
    unsynced = replicas_of(config) > 1 or config.get("persist_mode") == "async"
    if plan.backup.format != "V2" or unsynced or messages < _OF_STREAM or not fits_v1(plan.backup, config):
        return False
    finding = _FINDINGS.setdefault(js.connection, _Finding())
    finding.messages += messages
    async with finding.lock:
        if finding.syncs is None and finding.messages >= _OF_RUN:
            async with job.slot:
                finding.syncs = await _probe(js, job, config) > _SYNCED
    return bool(finding.syncs)


async def _probe(js: JetStream, job: RestoreJob, like: Json) -> float:
    """The seconds in which the server stores one message; 0 if the probe stream is refused."""
    settings = {"placement": like.get("placement"), "max_bytes": _PROBE_BYTES if reserved_by(like) else -1}
    probed = await restore_probe(js, job, TRIALS - 2, settings, lambda _config: _chunks())
    seconds = probed.seconds if probed else ()
    # The server acknowledges a chunk when it has stored the one before. The minimum of each kind has the least noise.
    after_one, after_sample = seconds[2 : 2 + 2 * _ROUNDS : 2], seconds[3 : 2 + 2 * _ROUNDS : 2]
    return (min(after_sample) - min(after_one)) / _SAMPLE if seconds else 0


def _chunks() -> list[bytes]:
    """A V2 snapshot with one S2 block in each chunk: the state, then one message and a sample in turn, and the end."""
    sizes, now = [1, *[_SAMPLE, 1] * _ROUNDS], time.time_ns()
    state = {"messages": sum(sizes), "first_seq": 1, "last_seq": sum(sizes)}
    sequences = iter(range(1, sum(sizes) + 1))
    blocks = [b"".join(write_entry(b"p", now, next(sequences), b"", b"") for _one in range(size)) for size in sizes]
    blocks.append(write_entry(b"", 0, 0, b"", b""))
    head = encode_stored(MAGIC + write_entry(STATE_NAME, now, 0, b"", json.dumps(state).encode()))
    return [head, *(b"".join(stored_frames(block)) for block in blocks)]
