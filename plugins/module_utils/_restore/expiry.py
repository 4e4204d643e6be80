# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds out what has expired: the messages of a backup for a plan, and consumers at the end of a run."""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import typing as t

from .._base.notes import Note
from .._base.text import count
from .._base.threads import in_thread
from .._nats.api import JetStream
from .._nats.errors import NatsError
from .._nats.model import Json, StreamState
from .._repository.checks.backup import Backup
from .._repository.expiry import Expiry
from .._snapshot.batch import messages_of
from .._snapshot.removal import Rules
from .verify.missing import Content

# A plan estimates the expired messages of a larger stream, because reading it would delay the restore.
_MOST_READ = 32 * 1024 * 1024


def needs_data(config: Json, state: StreamState, clock_offset: int) -> bool:
    """Whether a plan counts the expired messages in the snapshot."""
    return state.bytes <= _MOST_READ and Expiry.of_state(config, state, clock_offset).estimated


async def expiry_of(backup: Backup, config: Json, clock_offset: int) -> Expiry:
    """Which messages of a backup have expired now. Raises FormatError and OSError."""
    found = Expiry.of_state(config, backup.state, clock_offset)
    if not (backup.data and needs_data(config, backup.state, clock_offset)):
        return found
    return await in_thread(lambda stop: _counted(found, backup, stop))


def _counted(found: Expiry, backup: Backup, stop: t.Callable[[], bool]) -> Expiry:
    rules, now = Rules.of(found.config), found.now
    messages, expired, last, unlimited = 0, 0, (0, 0), False
    for one in itertools.takewhile(lambda _one: not stop(), messages_of(Content(backup, stop).batches(), False)):
        lifetime = rules.lifetime(one)
        messages += 1
        expired += bool(lifetime) and one.time_ns + lifetime <= now
        last, unlimited = max(last, (one.time_ns + lifetime, lifetime)), unlimited or not lifetime
    ends_at, lifetime = (0, 0) if unlimited else last
    return dataclasses.replace(found.with_count(expired), messages=messages, ends_at=ends_at, lifetime=lifetime)


async def with_expired_consumers(js: JetStream, notes: t.Sequence[Note]) -> tuple[Note, ...]:
    """The warnings at the end of a run, which can take longer than the deadlines that they name."""
    pending, gone = [one for one in notes if one.kind == "expires_soon" and one.consumer], set[Note]()
    for stream in dict.fromkeys(one.stream for one in pending):
        with contextlib.suppress(NatsError):  # the warning still has the deadline
            names = (await js.consumers(stream)).names
            gone.update(one for one in pending if one.stream == stream and one.consumer not in names)
    return tuple(_on_expired(one) if one in gone else one for one in notes)


def _on_expired(note: Note) -> Note:
    lost = f"up to {count(note.messages, 'message')}" if note.messages else "its position"
    text = (
        f"consumer {note.stream} > {note.consumer} reached its inactive_threshold during this run, and is gone with "
        f"{lost}. Right before its clients start, restore only this stream, and set on_conflict to replace, which "
        "drops newer messages."
    )
    return Note(
        "consumer_missing", text, cause=note.cause, stream=note.stream, consumer=note.consumer, messages=note.messages
    )
