# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backs up a stream by reading its messages, where the server makes no snapshot: in memory, before 2.15."""

from __future__ import annotations

import dataclasses
import os
import time

from .._archive.v2.writer import ArchiveWriter
from .._files.trees import remove_path
from .._files.writing import create_file, write_new
from .._nats.api import JetStream
from .._nats.model import Json
from .._repository.checks.inspect import Backup, inspect
from .._repository.directory import BACKUP_JSON, DATA_V2, MANIFEST
from .._repository.errors import SnapshotError
from .._repository.manifest import Manifest, digest_of, readable
from .._repository.merge import merge_in_place
from .._repository.results import StreamResult
from .._repository.writer import Worker, in_thread
from .._text.times import now
from .increment import take_increment
from .look import Source, server_of
from .tail.model import Limits

# There is no other way to this backup, so it may cost more than an increment.
_LIMITS = Limits(gone=1_000_000, singly=True)
_EMPTY = {"messages": 0, "bytes": 0, "first_seq": 0, "last_seq": 0, "consumer_count": 0}


async def from_messages(js: JetStream, source: Source, config: Json | None, stage: str, worker: Worker) -> StreamResult:
    """Write a full backup into the empty directory C(stage): one increment behind an empty backup, merged.

    C(config) is saved in place of the stream's own. Raises SnapshotError.
    """
    place = os.path.join(stage, "empty")
    empty = await worker.call(lambda: _empty_backup(js, source, place))
    result = await take_increment(js, source, empty, stage, worker, config, _LIMITS)
    if isinstance(result, str):
        raise SnapshotError(
            f"stream {source.info.name} is kept in memory, so nats-server {js.line} makes no snapshot of it. Its"
            f" messages cannot be read either: {result}",
            error="memory_stream_unsupported",
        )
    await worker.call(lambda: remove_path(place))
    return dataclasses.replace(result, manifest=await in_thread(lambda stop: merge_in_place(stage, stop)))


def _empty_backup(js: JetStream, source: Source, place: str) -> Backup:
    """The backup of the stream before its first message."""
    info, moment = source.info, now()
    os.mkdir(place, 0o700)
    with create_file(os.path.join(place, DATA_V2)) as file:
        ArchiveWriter(file, (), time.time_ns()).finish(_EMPTY, ())
    write_new(os.path.join(place, BACKUP_JSON), readable({"config": info.config, "state": _EMPTY}))
    manifest = Manifest(
        stream=info.name,
        account=source.account,
        format="V2",
        files=tuple(digest_of(os.path.join(place, name)) for name in (BACKUP_JSON, DATA_V2)),
        config=info.config,
        state=_EMPTY,
        exact=True,
        created=info.created,
        consumers=(),
        with_consumers=source.consumers is not None,
        server=server_of(js),
        started_at=moment,
        finished_at=moment,
        verified="none",
        max_payload=js.connection.server_max_payload,
    )
    write_new(os.path.join(place, MANIFEST), manifest.dump())
    return inspect(place, "none")
