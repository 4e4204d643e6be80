# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finishes a stream whose data has arrived: creates missing consumers, then sets the final configuration."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import time
import typing as t

from .._base.notes import Note
from .._base.text import count
from .._base.times import parse_ns
from .._nats.api import JetStream
from .._nats.errors import ApiError, NatsError, PermissionDeniedError
from .._nats.model import Json, StreamInfo, is_queue
from .._repository.checks.backup import Backup
from .._repository.checks.compare import feeds_copy
from .live.configuration import relaxed_warning, restore_config
from .live.consumers import finish_consumers


@dataclasses.dataclass(frozen=True)
class Finished:
    """The finished stream. `created`: names of created consumers; `relaxed`: fields that differ from the backup."""

    info: StreamInfo
    created: tuple[str, ...]
    relaxed: tuple[Json, ...]
    warnings: tuple[Note, ...]


async def finish_stream(
    js: JetStream, backup: Backup, info: StreamInfo, config: Json, wanted: Json | None, timeout: float
) -> Finished:
    """Finish the stream `info`. `config`: of the plan.

    `wanted`: the final configuration, or `None` if the stream already has it. Raises RestoreError, NatsError.
    """
    try:
        created, notes = await finish_consumers(js, backup, info, str(config.get("retention", "limits")))
    except BaseException:
        if wanted is not None:
            await asyncio.shield(_try_config(js, info, wanted))
        raise
    notes += _health_notes(js, info)
    left: list[Json] = []
    if wanted is not None:
        notes += interest_notes({one.name: one.config for one in backup.consumers}, info, wanted)
        info, left = await restore_config(js, info, wanted, timeout)
    notes += [relaxed_warning(info.name, field) for field in left]
    return Finished(info, tuple(created), tuple(left), tuple(notes))


def _health_notes(js: JetStream, info: StreamInfo) -> list[Note]:
    if not js.line.restore_fails_healthz or int(info.config.get("num_replicas") or 1) < 2:
        return []
    text = (
        f"stream {info.name}: nats-server {js.line} has a known bug (nats-server 7019). The server that received "
        'the restore fails /healthz with "monitor goroutine not running", although the stream works. Restart '
        "that server once all replicas are current."
    )
    return [Note("restart_needed", text, cause="healthz", stream=info.name)]


def interest_notes(consumers: t.Mapping[str, Json], info: StreamInfo, wanted: Json) -> list[Note]:
    """Only when they load a stream do servers prepare to drop what a consumer without acknowledgements has received."""
    names = [name for name, config in consumers.items() if config.get("ack_policy") == "none"]
    if wanted.get("retention") != "interest" or info.config.get("retention") == "interest":
        return []
    return [
        Note(
            "restart_needed",
            f"consumer {info.name} > {name} has ack policy none, so the stream retains its delivered messages until "
            "the server restarts. No messages are lost, but the stream can fill up.",
            cause="ack_none",
            stream=info.name,
            consumer=name,
        )
        for name in names
    ]


async def _try_config(js: JetStream, info: StreamInfo, wanted: Json) -> None:
    """The consumers failed: at least try to set the final configuration."""
    with contextlib.suppress(NatsError):
        await restore_config(js, info, wanted, 0)


# ------------------------------------------------------------
# Warns about what no restore can bring back: the de-duplication window and pending acknowledgements.


def _seconds_since(text: str) -> float:
    """Seconds since an RFC 3339 time; infinite if it cannot be read."""
    try:
        return time.time() - parse_ns(text) / 1e9
    except ValueError:
        return float("inf")


def notes_on_loss(js: JetStream, backup: Backup, config: Json) -> list[Note]:
    """Warnings about what is lost, and what follows from it."""
    notes = []
    name = config["name"]
    window = int(config.get("duplicate_window") or 0) / 1e9
    recent = _seconds_since(backup.state.last_ts) < window
    if backup.format == "V2" and not js.line.rebuilds_dedup_window and recent and backup.state.messages:
        notes.append(
            Note(
                "duplicates_possible",
                f"stream {name}: the duplicate window ({window:g} s) starts empty. If a publisher resends a recent "
                "message with the same Nats-Msg-Id, the message is stored twice. To rebuild the window, restart the "
                "server, or step down the leader of a replicated stream.",
                cause="dedup_window_empty",
                stream=name,
            )
        )
    clustered = bool(backup.manifest and backup.manifest.server.get("cluster"))
    clustered_v2 = clustered and (backup.format == "V2" or backup.derived)
    rewritten = backup.derived or bool(backup.manifest and backup.manifest.merged)
    archived = backup.report.consumers if backup.report else ()
    listed = {one.name for one in archived if (one.state or {}).get("num_ack_pending")}
    for record in backup.consumers if clustered_v2 or rewritten else ():
        # Compare the consumer's own count. The stream's sequence can be ahead although nothing was delivered.
        ahead = int(record.delivered["consumer_seq"]) > int(record.ack_floor["consumer_seq"])
        unlisted = record.num_ack_pending and (clustered_v2 or record.name not in listed)
        # A mirror or a sourcing stream ignores what it is sent again.
        if record.in_archive and not feeds_copy(record.config) and (unlisted or (clustered_v2 and ahead)):
            what = "a backup taken from a cluster" if clustered_v2 else "an incremental backup"
            notes.append(
                Note(
                    "messages_redelivered",
                    f"consumer {name} > {record.name} had {count(record.num_ack_pending, 'pending acknowledgement')}, "
                    f"but {what} does not record individual acknowledgements. All messages after sequence "
                    f"{record.ack_floor['stream_seq']} are redelivered, and their delivery counts restart at 1.",
                    cause="pending_unknown",
                    stream=name,
                    consumer=record.name,
                    sequences=(int(record.ack_floor["stream_seq"]) + 1, int(record.delivered["stream_seq"])),
                )
            )
    return notes


async def drop_evicted(js: JetStream, backup: Backup, info: StreamInfo) -> StreamInfo:
    """Purge what a restored stream has before the first message of its backup. Returns the stream.

    If the stream changed during a V1 snapshot, a server ignores its index, and finds evicted messages in the blocks.
    """
    first = backup.state.first_seq
    if backup.exact or not (info.state.messages and info.state.first_seq < first) or is_queue(info.config):
        return info
    # After a refusal, the comparison names these messages.
    with contextlib.suppress(ApiError, PermissionDeniedError):
        await js.call(f"STREAM.PURGE.{info.name}", {"seq": first}, what=f"purge evicted messages from {info.name}")
    return await js.stream_info(info.name)
