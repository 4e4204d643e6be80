# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares a restored stream with its backup, although publishers and limits already change the stream."""

from __future__ import annotations

import contextlib

from ..._archive.removal import Rules
from ..._files.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import NatsError, PermissionDeniedError
from ..._nats.model import StreamInfo
from ..._repository.checks.compare import DIFFERED
from ..._repository.checks.inspect import Backup
from ..._repository.checks.suspect import Suspicion, unkeepable
from ..._repository.errors import VerificationError
from ..._text.note import Note
from ..._text.times import ZERO, parse_ns
from .compare_state import Figures, adds_itself, kept_messages, new_messages, state_differences
from .missing_messages import Compared, compare_messages, compare_time, with_deleted


async def compare_content(
    js: JetStream, backup: Backup, info: StreamInfo, *, others: bool, restored: bool, descends: bool
) -> tuple[StreamInfo, Compared]:
    """Compare the messages of a stream with those of a backup. Returns the stream as it is now, too.

    C(others): publishers may have added messages. C(restored): the stream was just made from a backup. C(descends): it
    once had exactly the messages of this backup, so equal counts prove equal messages.
    """
    before = Figures.of(backup.state)
    if kept_messages(backup.state, info.state) is None:
        info = await with_deleted(js, info)
    differences = state_differences(backup.state, info, exact=backup.exact, up_to=backup.up_to, others=others)
    kept = kept_messages(backup.state, info.state)
    if unkeepable(backup.state) and (differences or kept != before.messages):
        suspicion = Suspicion("sequences", 0, before.messages, (str(before.last),))
        return info, Compared(notes=[suspicion.sentence(info.name)])
    proven = kept == before.messages and (descends or bool(differences) or not before.holes)
    found = Compared() if proven else await compare_messages(js, backup, info, restored=restored)
    found.differences[:0] = differences
    if kept != 0 and not found.differences and (info.last_seq > before.last or (before.holes and not descends)):
        # If a stream loses its newest messages and then gets new ones, its counts can look right.
        await compare_time(js, info.name, before.last, parse_ns(str(backup.state.get("last_ts") or ZERO)), found)
    return info, found


async def verify_restored(
    js: JetStream, backup: Backup, info: StreamInfo, arrived: StreamInfo
) -> tuple[StreamInfo, list[Note]]:
    """Compare a stream that was just restored with its backup. Try again for some seconds, because clusters need time.

    C(arrived): the stream when its data had arrived. Returns it as it is now, and warnings. Raises VerificationError.
    """
    deadline, name = Deadline(15.0 if js.clustered else 3.0), info.name
    with contextlib.suppress(PermissionDeniedError):
        # C(info) is from before the last steps of the restore. It has to do if this user may not ask.
        info = await js.stream_info(name)
    while True:
        info, found = await compare_content(js, backup, info, others=True, restored=True, descends=True)
        differences = found.everything
        if found.missing.count and not found.differences and _crowded_since(backup, arrived, info):
            text = f"stream {name}: it had all messages of the backup. New ones came at once, and now {found.gone}."
            differences, found.notes = [], [*found.notes, Note("messages_gone", text)]
        if not differences:
            return info, [*found.notes, *notes_on_arrivals(backup, info, "while it was restored")]
        if not await deadline.pause(0.25):
            unmarked = await _mark(js, backup, info)
            raise VerificationError(
                f"stream {name} was restored, but differs from the backup {backup.path}: {'; '.join(differences)}. The"
                f" restored stream was kept so that you can look at it. The backup is untouched.{unmarked}"
            )
        info = await js.stream_info(name)


def _crowded_since(backup: Backup, arrived: StreamInfo, info: StreamInfo) -> bool:
    """Whether the stream was seen whole, and has since got messages that can take the place of others.

    Busy applications can also remove the messages that would show that.
    """
    rules, whole = Rules.of(info.config), Figures.of(backup.state).messages
    replaces = rules.rollups or rules.max_msgs_per_subject or (rules.drops_old and (rules.max_msgs or rules.max_bytes))
    return (
        bool(replaces) and info.last_seq > backup.up_to and (kept_messages(backup.state, arrived.state) or 0) >= whole
    )


def _mark_of(backup: Backup) -> str:
    """Names the content of a backup. Later backups of the marked stream have the mark too, and another content."""
    return " ".join(str(backup.state.get(key)) for key in ("messages", "first_seq", "last_seq", "last_ts"))


async def _mark(js: JetStream, backup: Backup, info: StreamInfo) -> str:
    """Mark the stream, so that no later run takes it for whole, or its loss for finished work.

    Returns a sentence if that fails.
    """
    metadata = {**(info.config.get("metadata") or {}), DIFFERED: _mark_of(backup)}
    try:
        await js.update_stream({**info.config, "metadata": metadata})
    except NatsError as exc:
        return f" The stream could not be marked ({exc}), so a later run may not notice this."
    return ""


def differed(backup: Backup, info: StreamInfo) -> bool:
    """Whether a restore of this backup made the stream, and found that it differs."""
    return (info.config.get("metadata") or {}).get(DIFFERED) == _mark_of(backup)


def notes_on_arrivals(backup: Backup, info: StreamInfo, when: str) -> list[Note]:
    """A note on messages that arrived after the backup's last one. Mirrors get none: they only copy."""
    count = new_messages(backup.state, info.state, backup.up_to)
    if not count or info.config.get("mirror"):
        return []
    own = adds_itself(info.config)
    origin = f" (from publishers or {', '.join(own)})" if own else ""
    behind = f"{count} messages arrived after the backup's last sequence {Figures.of(backup.state).last}"
    return [Note("new_messages", f"stream {info.name}: {behind} {when}{origin}. They are kept.")]
