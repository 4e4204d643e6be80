# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Asks for the given-up messages of consumers where the messages of an increment cannot show them.

That is so if a slower consumer still needs the same messages. Only a snapshot lists them, so a small stream gets one
that is thrown away. The snapshots of a 2.15 cluster do not list them either.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
import typing as t

from .._archive.errors import ArchiveError
from .._archive.reader import open_archive
from .._nats.api import JetStream
from .._nats.errors import ApiError, PermissionDeniedError, RequestTimeoutError
from .._nats.model import StreamInfo
from .._repository.consumer_states import given_up
from .._repository.errors import SnapshotError
from .._repository.manifest import ConsumerRecord
from .._repository.writer import Worker
from .snapshot import Receiver, Transfer

# Bytes of a stream. For a larger one, each increment would cost too much.
_SMALL = 8 << 20


async def with_given_up(
    js: JetStream, info: StreamInfo, records: t.Sequence[ConsumerRecord], stage: str, worker: Worker
) -> tuple[ConsumerRecord, ...]:
    """The records, with C(given_up) where it is needed and can be had. C(stage): a directory for the snapshot."""
    unclear = _unclear(info, records)
    clustered = js.clustered or bool((info.cluster or {}).get("name"))
    if not unclear or info.bytes > _SMALL or (clustered and js.line.writes_v2):
        return tuple(records)
    path = os.path.join(stage, "consumers")
    try:
        snapshot = await Receiver(js, info.name, Transfer(), worker).receive(path, consumers=True, health_check=False)
        await worker.call(snapshot.writer.finish)
        archive = await worker.call(lambda: open_archive(path, known=_SMALL))
    except (SnapshotError, ArchiveError, ApiError, PermissionDeniedError, RequestTimeoutError):
        return tuple(records)  # a restore names what is not known
    finally:
        await worker.call(lambda: _remove(path))
    if clustered and archive.format == "V2":
        return tuple(records)  # the stream is on newer servers than this connection
    found = {one.name: sorted(given_up(one)) for one in archive.consumers if one.name in unclear}
    return tuple(dataclasses.replace(record, given_up=found.get(record.name)) for record in records)


def _unclear(info: StreamInfo, records: t.Sequence[ConsumerRecord]) -> set[str]:
    """The consumers that may have given up a message which another one still needs."""
    retention = info.config.get("retention", "limits")
    if retention == "limits" or not info.state.get("messages"):
        return set()
    # The workers of a work queue share no subject.
    others = [one for one in records if retention == "interest" or one.config.get("sourcing")]
    slowest = min((int(one.position["stream_seq"]) for one in others), default=info.last_seq)
    return {
        one.name
        for one in records
        # With one delivery, servers do not count them.
        if (one.num_redelivered or one.config.get("max_deliver") == 1)
        and one.position["stream_seq"] > max(slowest, int(info.state["first_seq"]) - 1)
    }


def _remove(path: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        os.unlink(path)
