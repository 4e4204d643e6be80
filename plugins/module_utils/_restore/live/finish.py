# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finishes a stream whose data has arrived: creates missing consumers, then sets the final configuration."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import NatsError
from ..._nats.model import Json, StreamInfo
from ..._repository.checks.inspect import Backup
from ..._text.note import Note
from .configuration import relaxed_warning, restore_config
from .consumers import finish_consumers


@dataclasses.dataclass(frozen=True)
class Finished:
    """The finished stream. C(created): names of created consumers; C(relaxed): fields that differ from the backup."""

    info: StreamInfo
    created: tuple[str, ...]
    relaxed: tuple[Json, ...]
    warnings: tuple[Note, ...]


async def finish_stream(
    js: JetStream, backup: Backup, info: StreamInfo, config: Json, wanted: Json | None, timeout: float
) -> Finished:
    """Finish the stream C(info). C(config): of the plan.

    C(wanted): the final configuration, or C(None) if the stream already has it. Raises RestoreError, NatsError.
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
        f"stream {info.name}: nats-server {js.line} has a fault (nats-server 7019). The server that took the restore"
        ' fails /healthz with "monitor goroutine not running", although the stream works. Restart that server when all'
        " replicas are current."
    )
    return [Note("restart_needed", text)]


def interest_notes(consumers: t.Mapping[str, Json], info: StreamInfo, wanted: Json) -> list[Note]:
    """Only when they load a stream do servers prepare to drop what a consumer without acknowledgements has received."""
    names = [name for name, config in consumers.items() if config.get("ack_policy") == "none"]
    if not names or wanted.get("retention") != "interest" or info.config.get("retention") == "interest":
        return []
    text = (
        f"stream {info.name}: it keeps the messages that consumers without acknowledgements have received"
        f" ({', '.join(names[:5])}), until its server restarts. No message is lost, but the stream can fill up."
    )
    return [Note("restart_needed", text)]


async def _try_config(js: JetStream, info: StreamInfo, wanted: Json) -> None:
    """The consumers failed: at least try to set the final configuration."""
    with contextlib.suppress(NatsError):
        await restore_config(js, info, wanted, 0)
