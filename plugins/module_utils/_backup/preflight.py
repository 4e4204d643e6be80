# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a backup needs to know about a stream before it decides. Refuses streams that cannot be backed up."""

from __future__ import annotations

import asyncio
import dataclasses
import json
import typing as t
import weakref
from collections.abc import Iterable

from .._base.notes import Critical, Note
from .._base.text import count, duration, is_or_are
from .._base.times import MAX_SKEW, SECOND
from .._nats.api import JetStream
from .._nats.errors import ConnectionLostError, NatsError, or_none
from .._nats.listing import settled_consumers
from .._nats.metadata import MARKER, has_note
from .._nats.model import ConsumerInfo, Json, Listing, StreamInfo, is_queue
from .._nats.release_lines import Line
from .._nats.replicas import HEARD, group_view
from .._nats.servers import PING
from .._nats.unfinished import application_config
from .._repository.checks.compare import recovery_unfinished
from .._repository.errors import BackupError, CriticalWarningError, SnapshotError
from .._repository.local.set_file import NOT_BACKED_UP
from .._repository.manifest import SourceRecord, source_records

# How often to ask the leader again, and the seconds before each time. A follower that starts needs a few.
_LOOKS, _PAUSE = 10, 1.0
# Seconds for a live server to answer.
_ANSWER = 2.0
#: The servers that did not answer. A dead one would cost that time for each empty stream.
_SILENT: weakref.WeakKeyDictionary[JetStream, set[str]] = weakref.WeakKeyDictionary()


@dataclasses.dataclass(frozen=True)
class Source:
    """A stream to back up, as the server shows it. `consumers` is `None` if they are not backed up.

    `held`: the backup gets exactly these consumers and positions, however far they have come when it is taken.
    `merged`: a merge has rewritten the stream since its earlier backup. `unproven`: it may not continue that.
    `hidden_by`: as in the verdict. `looks_continued`: that has seen no sign of a loss or a restore.
    """

    info: StreamInfo
    consumers: tuple[ConsumerInfo, ...] | None
    account: str
    notes: tuple[Note, ...] = ()
    held: bool = False
    merged: bool = False
    unproven: bool = False
    hidden_by: str = ""
    looks_continued: bool = False
    #: The consumers could not be listed, so only a snapshot shows them.
    unlisted: bool = False
    #: The consumers were listed again after the snapshot, so the server's count of them is outdated.
    relisted: bool = False
    #: See `fence_of`. `info` has the configuration without it.
    fence: str = ""
    #: The last recovery point of the earlier backup, if the stream is still as it was then.
    unchanged_since: str = ""
    #: See `BackupOptions`.
    unchanged_until: int = 0


async def read_sources(js: JetStream, info: StreamInfo) -> tuple[SourceRecord, ...]:
    """How far a stream has copied its sources. Ask right before its messages are read.

    A later position would skip messages that the backup lacks.
    """
    if not info.config.get("sources"):
        return ()
    now = await js.stream_info(info.name)
    return source_records(now, with_identity=js.line_of(now).source_identity)


async def read_stream(
    js: JetStream, info: StreamInfo, account: str, *, consumers: bool, positions: tuple[ConsumerInfo, ...] | None = None
) -> Source:
    """Ask for the consumers of a stream. Raises BackupError if the stream cannot be backed up in this way.

    `positions`: the consumers as they were earlier. The backup gets these.
    """
    _check_held(info)
    info = dataclasses.replace(info, config=application_config(info.config))
    await check_empty_leader(js, info)
    retention = info.config.get("retention", "limits")
    if not consumers:
        if retention != "limits":
            raise BackupError(
                f"Cannot back up stream {info.name} without consumers: it has {retention} retention, so a restore "
                "would discard its messages. Set consumers to true.",
                error="consumers_required",
            )
        return Source(info, None, account, held=positions is not None)
    if positions is not None:
        return Source(info, await _held(js, info, positions), account, held=True)
    if not info.state.consumer_count:
        return Source(info, (), account)
    listing = await or_none(js.consumers(info.name), "no_quorum")
    if listing is None:
        text = (
            f"stream {info.name}: the cluster has no meta leader, so it cannot list the consumers. The backup has "
            "those in the snapshot, and may lack others."
        )
        note = Note("not_compared", text, cause="no_answer", stream=info.name)
        return Source(info, (), account, (note,), unlisted=True)
    notes = [
        Note(
            "not_compared",
            f"stream {info.name}: consumer {name} did not respond. It was not checked for changes and may be missing "
            "from the backup.",
            cause="no_answer",
            stream=info.name,
            consumer=name,
        )
        for name in sorted(listing.silent)
    ]
    return Source(info, listing.items, account, tuple(notes))


async def _held(js: JetStream, info: StreamInfo, positions: tuple[ConsumerInfo, ...]) -> tuple[ConsumerInfo, ...]:
    """The earlier consumers. A queue also needs its new ones to keep its messages."""
    if not is_queue(info.config) or len(positions) == info.state.consumer_count:
        return positions
    return (await present_consumers(js, info.name, positions)).items


async def present_consumers(js: JetStream, stream: str, earlier: Iterable[ConsumerInfo]) -> Listing[ConsumerInfo]:
    """The consumers that exist now, at their `earlier` positions. New ones have acknowledged nothing.

    `missing` names the new ones that do not respond.
    """
    known = {one.name: one for one in earlier}
    listing = await settled_consumers(js, stream, known)
    start = {"consumer_seq": 0, "stream_seq": 0}
    answered = (
        known.get(one.name)
        or dataclasses.replace(one, delivered=start, ack_floor=start, num_ack_pending=0, num_redelivered=0)
        for one in listing.items
    )
    consumers = (*answered, *(known[name] for name in listing.missing if name in known))
    return Listing(consumers, tuple(name for name in listing.missing if name not in known))


def server_of(js: JetStream, source: Source) -> Json:
    """The server that answers, for a manifest. The version is that of the stream's leader, which writes the data."""
    info, line = {**js.connection.info, "fence": source.fence}, js.line_of(source.info)
    if line.version != Line.of(str(info.get("version"))).version:
        info["version"] = str(line)
    # In a super-cluster, the stream can live in another cluster than the connected server.
    own = info["stream_cluster"] = (source.info.cluster or {}).get("name")
    info["super_cluster"] = len(js.servers.clusters) > 1 or (bool(own) and not js.linked and own != info.get("cluster"))
    info["leader_id"] = js.servers.leader_id(source.info)
    info["leader_since"] = (source.info.cluster or {}).get("leader_since")
    keys = ("version", "server_name", "server_id", "cluster", "domain", "fence", "stream_cluster", "super_cluster")
    return {key: info.get(key) for key in (*keys, "leader_id", "leader_since") if info.get(key)}


def clock_notes(infos: Iterable[StreamInfo]) -> tuple[Note, ...]:
    """A warning if the clock of a stream's leader differs from this host's."""
    offset = max((info.clock_offset() / SECOND for info in infos), key=abs, default=0.0)
    if abs(offset) <= MAX_SKEW:
        return ()
    direction = "behind" if offset > 0 else "ahead of"
    text = (
        f"The backup host's clock is {duration(round(abs(offset)))} {direction} a NATS server's. "
        "Recovery points use server time, but backup set names and retention use the host's. Synchronize the clocks."
    )
    return (Note("clock_skew", text),)


def release_line_notes(js: JetStream, infos: Iterable[StreamInfo], critical: Critical) -> tuple[Note, ...]:
    """A warning if this server version has a known fault that backups of such streams can trigger.

    Raises CriticalWarningError.
    """
    replicated = [info.name for info in infos if int(info.config.get("num_replicas") or 1) > 1]
    if not replicated or not js.line.snapshot_can_desync:
        return ()
    note = Note(
        "replicas_may_differ",
        f"nats-server {js.line} has a rare bug (nats-server 7655): publishing to a stream during its backup can make "
        f"the replicas diverge. This backup includes {count(len(replicated), 'replicated stream')}. Upgrade to "
        "2.11.12, 2.12.3 or 2.14, or stop the publishers during the backup.",
    )
    reason = critical.reason([note])
    if reason:
        raise CriticalWarningError(f"{reason} Nothing was backed up.", warnings=[note])
    return (note,)


def _check_held(info: StreamInfo) -> None:
    """Refuse a stream that is held and empty: a backup of it would replace the last good one. Raises BackupError."""
    if recovery_unfinished(info):
        raise BackupError(
            f"Stream {info.name} was {NOT_BACKED_UP}: it is on hold and stays empty until it is restored. Its last "
            "backup was kept. Run jetstream_account_recover first, or run node_loss or quorum_loss again.",
            error="stream_held",
        )


def restore_unfinished(stream: str) -> BackupError:
    """The error for a stream that a restore has deleted, or has not yet given all its messages and settings."""
    return BackupError(
        f"Stream {stream} was {NOT_BACKED_UP}: a restore or merge is in progress or was interrupted. Its last backup "
        "was kept. If the restore or merge was interrupted, run it again.",
        error="restore_unfinished",
    )


def is_incomplete(info: StreamInfo) -> bool:
    """Whether a restore has created the stream, and not finished it. A held stream has its own error."""
    return has_note(info.config, MARKER) and not recovery_unfinished(info)


def stored_config(config: Json, instead: Json | None) -> Json:
    """The configuration for a backup, from the one that the server has sent with the data. Raises BackupError."""
    if instead is None and has_note(config, MARKER):
        raise restore_unfinished(config["name"])
    return application_config(instead or config)


def lacks_snapshots(js: JetStream, info: StreamInfo) -> bool:
    """Whether this server version makes no snapshot of a stream, because it is in memory."""
    return info.config.get("storage") == "memory" and not js.line_of(info).memory_snapshots


def check_memory(js: JetStream, info: StreamInfo) -> None:
    """Refuse a memory stream if this server version cannot back it up. Raises SnapshotError."""
    if lacks_snapshots(js, info):
        raise SnapshotError(
            f"Cannot back up stream {info.name}: nats-server {js.line_of(info)} cannot snapshot memory streams. "
            "Mirror it to a stream with file storage, or upgrade to 2.15.",
            error="memory_stream_unsupported",
        )


# ------------------------------------------------------------
# Refuses a leader without any message that a live server does not follow. That server may have all messages.
#
# An account sees no copy but the leader's. But with an empty leader there is nothing to catch up with, so a live
# follower
# that stays behind has a log of its own.


def not_following(info: StreamInfo) -> set[str]:
    """The followers of an empty leader that are not current, without those that it knows to be gone."""
    behind = () if info.last_seq else group_view(info.cluster).behind
    return {one.name for one in behind if one.name and not one.offline and one.active < HEARD}


async def _answers(js: JetStream, server: str) -> bool:
    """Whether a server is alive. The leader calls a dead one offline only after minutes."""

    def from_it(message: t.Any) -> bool:
        return json.dumps(server).encode() in message.data

    silent = _SILENT.setdefault(js, set())
    if server not in silent:
        request = json.dumps({"limit": 1, "server_name": server}).encode()
        try:
            await js.connection.request(PING, request, timeout=_ANSWER, accept=from_it)
        except ConnectionLostError:
            raise
        except NatsError:
            silent.add(server)
    return server not in silent


async def check_empty_leader(js: JetStream, info: StreamInfo) -> None:
    """Raise BackupError if a live server does not follow the empty leader for ten seconds."""
    late = not_following(info) if (info.cluster or {}).get("leader") else set()
    for look in range(_LOOKS):
        late -= _SILENT.get(js, set())
        if not late:
            return
        await asyncio.sleep(_PAUSE)
        late &= not_following(await js.stream_info(info.name))
        if look in (0, _LOOKS - 1):
            late = {server for server in sorted(late) if await _answers(js, server)}
    if late:
        raise BackupError(
            f"Stream {info.name} was {NOT_BACKED_UP}: it is empty on its leader, but {', '.join(sorted(late))} "
            f"{is_or_are(len(late))} not following that leader and may have the messages. Its last backup was kept. "
            "Run the assess runbook with system account credentials.",
            error="stray_copy",
        )
