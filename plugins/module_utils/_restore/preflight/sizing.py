# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The ways in which a stream can be restored, from the plainest to the one that needs the least space. Pure functions.

While a server unpacks a V1 snapshot, it counts the files on top of `max_bytes`. And a cluster places a stream only
where no other stream's data lies in its reservation. So a stream often cannot return with the `max_bytes` that it had.
It then gets a smaller one or none, and the last update sets its own.
"""

from __future__ import annotations

import dataclasses
import json
import typing as t

from ..._base.times import ZERO
from ..._nats.account_limits import Need, reserved_by
from ..._nats.model import ConsumerInfo, Json, StreamState, replicas_of
from ..._nats.release_lines import Line
from ..._repository.manifest import ConsumerRecord
from .relax import Requests

Consumers = t.Sequence[t.Union[ConsumerInfo, ConsumerRecord]]
#: The fields in which the ways differ.
SIZED = ("num_replicas", "max_bytes", "discard")
# Bytes in a V1 snapshot of ours: beside each configuration, and for each message that a consumer has not finished.
_BESIDE_CONFIG, _UNFINISHED = 160, 30
# The headers and the padding of the tar members that go with each configuration.
_FRAMING = 4096
# A file store takes so many more bytes for a message than a memory store.
_MORE_IN_FILES = 18


def written(form: str, config: Json, state: StreamState, consumers: Consumers, *, from_memory: bool = False) -> Need:
    """The most that a snapshot needs which this collection writes. It has no index and no deleted messages."""
    size = state.bytes + (_MORE_IN_FILES * state.messages if from_memory and config.get("storage") != "memory" else 0)
    files = [config, *({"Created": ZERO, "Name": one.name, **one.config} for one in consumers)]
    beside = sum(len(json.dumps(one, separators=(",", ":"))) + _BESIDE_CONFIG for one in files)
    unfinished = sum(one.num_ack_pending + one.num_redelivered for one in consumers)
    if form != "V1":
        return Need(form, size)
    tar = size + beside + _UNFINISHED * unfinished
    return Need(form, size, tar, tar + _FRAMING * len(files) + tar // 1024)


def ways(base: Requests, state: StreamState, consumers: Consumers, line: Line, *, is_origin: bool) -> list[Requests]:
    """The requests with which the snapshot of `base` can be sent. `is_origin`: other streams source from this one."""
    config = base.final
    replicated = replicas_of(config) > 1
    # The replica that receives the restore has another creation time than the others.
    splits = replicated and is_origin and line.source_identity
    direct = [
        dataclasses.replace(base, restore={**base.restore, **limits}, identity_splits=splits)
        for limits in _byte_limits(config, base.need, state.messages)
    ]
    if not (replicated and line.scales_streams) or any(replicas_of(one.config) > 1 for one in consumers):
        return direct
    alone = [
        dataclasses.replace(one, restore={**one.restore, "num_replicas": 1}, identity_splits=False) for one in direct
    ]
    # A promotion can make a mirror the origin of other streams, without another restore.
    promotable = bool(config.get("mirror")) and line.source_identity
    return [*alone, *direct] if splits or promotable or _may_be_empty_mirror(config, state) else [*direct, *alone]


def resized(requests: Requests, way: Requests) -> Requests:
    """The requests with the replicas and the size limit of another way."""
    restore = {key: value for key, value in requests.restore.items() if key not in SIZED}
    restore.update({key: value for key, value in way.restore.items() if key in SIZED})
    return dataclasses.replace(way, final=requests.final, restore=restore)


def _byte_limits(config: Json, need: Need, messages: int) -> t.Iterator[Json]:
    yield {}
    wanted = reserved_by(config)
    if not wanted:
        return
    least = max(need.tar, need.bytes + _MORE_IN_FILES * messages + 1 if need.format == "V2" else 1)
    # Large is better: a cluster places the stream by it, and a server sizes the stream's blocks by it. But an account
    # may require some limit.
    for size in dict.fromkeys((max(wanted - need.tar, least), -1, least)):
        if size < 0:
            yield {"max_bytes": size}
        elif size < wanted and not config.get("allow_msg_schedules"):
            # No message that arrives before the last update may push an older one out. Counters get none.
            yield {"max_bytes": size, **({} if config.get("allow_msg_counter") else {"discard": "new"})}


def _may_be_empty_mirror(config: Json, state: StreamState) -> bool:
    """Such a mirror skips to the first message of its origin, and only on its leader.

    Its other replicas then refuse what follows. In memory, they stay empty for good.
    """
    expires = config.get("max_age") or config.get("allow_msg_ttl")
    return bool(config.get("mirror")) and bool(expires or not state.messages)
