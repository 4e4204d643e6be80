# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a backup needs to know about a stream before it decides. Refuses streams that cannot be backed up."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable

from .._nats.api import JetStream
from .._nats.model import ConsumerInfo, Json, StreamInfo
from .._repository.checks.compare import recovery_unfinished
from .._repository.errors import BackupError, CriticalWarningError, SnapshotError
from .._repository.source_records import SourceRecord, source_records
from .._text.note import Critical, Note
from .empty_leader import check_empty_leader


@dataclasses.dataclass(frozen=True)
class Source:
    """A stream to back up, as the server shows it. C(consumers) is C(None) if they are not backed up."""

    info: StreamInfo
    consumers: tuple[ConsumerInfo, ...] | None
    account: str
    notes: tuple[Note, ...] = ()


async def read_sources(js: JetStream, info: StreamInfo) -> tuple[SourceRecord, ...]:
    """How far a stream has copied its sources. Ask right before its messages are read.

    A later position would skip messages that the backup lacks.
    """
    if not info.config.get("sources"):
        return ()
    return source_records(await js.stream_info(info.name), told=js.line.source_identity)


async def look_at_stream(js: JetStream, info: StreamInfo, account: str, *, consumers: bool) -> Source:
    """Ask for the consumers of a stream. Raises BackupError if the stream cannot be backed up in this way."""
    _check_held(info)
    await check_empty_leader(js, info)
    retention = info.config.get("retention", "limits")
    if not consumers:
        if retention != "limits":
            raise BackupError(
                f"stream {info.name} has {retention} retention: without its consumers, a restore would drop its"
                " messages. Set consumers to true.",
                error="consumers_required",
            )
        return Source(info, None, account)
    if not info.state.get("consumer_count"):
        return Source(info, (), account)
    listing = await js.consumers(info.name)
    notes = [
        Note(
            "not_compared",
            f"stream {info.name}: consumer {name} did not answer. It was not compared, and the backup may lack it.",
        )
        for name in (*listing.missing, *listing.offline)
    ]
    return Source(info, listing.items, account, tuple(notes))


def server_of(js: JetStream) -> Json:
    """The server that answers, for a manifest."""
    info = js.connection.info
    return {key: info.get(key) for key in ("version", "server_name", "cluster", "domain") if info.get(key)}


def release_line_notes(js: JetStream, infos: Iterable[StreamInfo], critical: Critical) -> tuple[Note, ...]:
    """A warning if this server version has a known fault that backups of such streams can trigger.

    Raises CriticalWarningError.
    """
    replicated = [info.name for info in infos if int(info.config.get("num_replicas") or 1) > 1]
    if not replicated or not js.line.snapshot_can_desync:
        return ()
    note = Note(
        "replicas_may_differ",
        f"nats-server {js.line} has a rare fault (nats-server 7655): if somebody publishes to a stream while it is"
        f" backed up, its replicas can differ afterwards. {len(replicated)} of these streams have replicas. Upgrade to"
        " 2.11.12, 2.12.3 or 2.14, or stop the publishers during the backup.",
    )
    reason = critical.reason([note])
    if reason:
        raise CriticalWarningError(f"{reason} Nothing was backed up.")
    return (note,)


def _check_held(info: StreamInfo) -> None:
    """Refuse a stream that is held and empty: a backup of it would replace the last good one. Raises BackupError."""
    if recovery_unfinished(info):
        raise BackupError(
            f"stream {info.name} is held, and empty until it is restored. It was not backed up, and its last backup is"
            " kept. Run jetstream_account_recover first, or run node_loss or quorum_loss again.",
            error="stream_held",
        )


def lacks_snapshots(js: JetStream, info: StreamInfo) -> bool:
    """Whether this server version makes no snapshot of a stream, because it is in memory."""
    return info.config.get("storage") == "memory" and not js.line.memory_snapshots


def check_memory(js: JetStream, info: StreamInfo) -> None:
    """Refuse a memory stream if this server version cannot back it up. Raises SnapshotError."""
    if lacks_snapshots(js, info):
        raise SnapshotError(
            f"stream {info.name} is kept in memory, and nats-server {js.line} cannot back up such a stream (2.15 can)."
            " Mirror it into a stream with file storage, or upgrade.",
            error="memory_stream_unsupported",
        )
