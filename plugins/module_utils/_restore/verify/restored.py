# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares a restored stream with its backup, although publishers and limits already change the stream."""

from __future__ import annotations

import asyncio
import contextlib
import re
import typing as t

from ..._base.notes import Note
from ..._base.text import count
from ..._base.times import ZERO, parse_ns
from ..._base.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import NatsError, PermissionDeniedError, TooLargeError
from ..._nats.model import StreamInfo, is_queue
from ..._nats.unfinished import HOLD
from ..._repository.checks.backup import Backup
from ..._repository.checks.compare import DIFFERED, MARKER
from ..._repository.checks.suspect import Suspicion, unkeepable
from ..._repository.errors import VerificationError
from ..._snapshot.removal import Rules
from ..origins.ahead import origin_differences
from ..recover.recreated import same_birth
from .counts import Figures, adds_itself, kept_messages, new_messages, state_differences, takes_publishers
from .missing import Compared, compare_messages, compare_time, with_deleted

# How many new messages to look at, from the start and from the end.
_LOOK = 128
# Headers of messages that servers add by themselves: copies, markers, scheduled messages.
_NOT_PUBLISHED = re.compile(rb"\r\n(nats-stream-source|nats-marker-reason|nats-scheduler):", re.IGNORECASE)


async def compare_content(
    js: JetStream, backup: Backup, info: StreamInfo, *, others: bool, restored: bool, descends: bool
) -> tuple[StreamInfo, Compared]:
    """Compare the messages of a stream with those of a backup. Returns the stream as it is now, too.

    `others`: publishers may have added messages. `restored`: the stream was just made from a backup. `descends`: it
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
        await compare_time(js, info.name, before.last, parse_ns(backup.state.last_ts or ZERO), found)
    return info, found


async def verify_restored(
    js: JetStream, backup: Backup, info: StreamInfo, arrived: StreamInfo
) -> tuple[StreamInfo, list[Note], int]:
    """Compare a stream that was just restored with its backup. Try again for some seconds, because clusters need time.

    `arrived`: the stream when its data had arrived. Returns it as it is now, warnings, and the number of expired
    messages. Raises VerificationError.
    """
    deadline, name = Deadline(15.0 if js.clustered else 3.0), info.name
    with contextlib.suppress(PermissionDeniedError):
        # `info` is from before the last steps of the restore. It has to do if this user may not ask.
        info = await js.stream_info(name)
    while True:
        info, found = await compare_content(js, backup, info, others=True, restored=True, descends=True)
        differences = found.everything
        if found.missing.count and not found.differences and _crowded_since(backup, arrived, info):
            text = (
                f"stream {name}: all messages were restored, but new messages arrived immediately, and now "
                f"{found.gone}."
            )
            differences, found.notes = (
                [],
                [
                    *found.notes,
                    Note(
                        "messages_gone",
                        text,
                        cause="limits",
                        stream=name,
                        sequences=found.missing.span,
                        messages=found.missing.count,
                    ),
                ],
            )
        if not differences:
            return info, [*found.notes, *notes_on_arrivals(backup, info, "during the restore")], found.expired
        if not await deadline.pause(0.25):
            unmarked = await _mark(js, backup, info)
            raise VerificationError(
                f"Stream {name} was restored but differs from backup {backup.address}: {'; '.join(differences)}. The "
                f"restored stream was kept for inspection. The backup is unchanged.{unmarked}"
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
        return f" Could not record the mismatch in the stream metadata ({exc}), so a later run may not detect it."
    return ""


def differed(backup: Backup, info: StreamInfo) -> bool:
    """Whether a restore of this backup made the stream, and found that it differs."""
    return (info.config.get("metadata") or {}).get(DIFFERED) == _mark_of(backup)


def notes_on_arrivals(backup: Backup, info: StreamInfo, when: str) -> list[Note]:
    """A note on messages that arrived after the backup's last one. Mirrors get none: they only copy."""
    new = new_messages(backup.state, info.state, backup.up_to)
    if not new or info.config.get("mirror"):
        return []
    own = adds_itself(info.config)
    origin = f" (from publishers or {', '.join(own)})" if own else ""
    behind = f"{count(new, 'new message')} arrived"
    kept = "It is kept" if new == 1 else "They are kept"
    return [
        Note(
            "new_messages",
            f"stream {info.name}: {behind} {when}{origin}. {kept}. The backup ends at sequence "
            f"{Figures.of(backup.state).last}.",
            stream=info.name,
            sequences=(Figures.of(backup.state).last + 1, info.last_seq),
            messages=new,
        )
    ]


# ------------------------------------------------------------
# Compares a live stream with a backup, and decides whether its new messages count as a difference.
#
# If the stream was restored from the backup, new messages do not count. If it is the original stream, and publishers
# went
# on after the backup, they count. With `replace`, they always count: the user wants the state of the backup.
#
# A message that is missing without a reason counts. Only in a work queue or an interest stream it needs `replace`.


def is_original(backup: Backup, info: StreamInfo) -> bool | None:
    """Whether the stream is the one that was backed up, and was not restored or created since.

    `None` if that is unknown: a single server gives a stream from a V1 snapshot its old creation time again.
    """
    created = backup.manifest.created if backup.manifest else ""
    if not created:
        return None
    if same_birth(created, info.created):
        return None if backup.format == "V1" or backup.derived else True
    newest = backup.state.last_ts or ZERO
    # Replicas can have different creation times, but all of them are before the backup's last message.
    return parse_ns(info.created) <= parse_ns(newest)


async def compare_live_stream(
    js: JetStream, backup: Backup, info: StreamInfo, gone_back: t.Mapping[str, int], *, replace: bool, restored: bool
) -> tuple[StreamInfo, list[str], list[Note]]:
    """Compare a live stream with a backup; returns the stream as it is now, differences, and warnings.

    `gone_back`: the last sequence of each stream that this run restores. Copies of later messages are differences.
    `restored`: the stream is known to be a restored one, whatever its creation time says.
    """
    original = not restored and is_original(backup, info)
    begun = MARKER in (info.config.get("metadata") or {})
    others = begun or (not replace and original is not True)
    info, found = await compare_content(js, backup, info, others=others, restored=begun, descends=original is True)
    differences, notes = found.differences, found.notes
    # In a queue, nobody can tell acknowledgements from a purge. But a restore has seen its consumers do nothing.
    if found.missing.count and (replace or begun or differed(backup, info) or not is_queue(info.config)):
        differences = found.everything
    elif found.missing.count and not differences:
        notes.append(
            Note(
                "messages_gone",
                f"stream {info.name}: {found.gone}, due to acknowledgement, purge or deletion. To restore missing "
                "messages, set on_conflict to replace, or to merge, which keeps newer messages. Acknowledged "
                "messages are then redelivered.",
                cause="acknowledged_or_deleted",
                stream=info.name,
                sequences=found.missing.span,
                messages=found.missing.count,
            )
        )
    came = new_messages(backup.state, info.state, backup.up_to)
    try:
        if not differences and came and not others:
            differences += await _published(js, backup, info)
        if not differences and came and not begun:
            differences, unseen = await origin_differences(js, info, backup.up_to, gone_back)
            notes += unseen if replace and not differences else []
    except TooLargeError as exc:
        notes.append(
            Note(
                "not_compared",
                f"stream {info.name}: could not inspect its new messages: {exc}",
                cause="message_too_large",
                stream=info.name,
            )
        )
    if not differences and not begun:
        notes += notes_on_arrivals(backup, info, "since the backup")
    return info, differences, notes


async def _published(js: JetStream, backup: Backup, info: StreamInfo) -> list[str]:
    """The difference if somebody published to a stream that also gets messages by itself."""
    if not (adds_itself(info.config) and takes_publishers(info.config)):
        return []
    first, last = backup.up_to + 1, Figures.of(info.state).last
    sequences = sorted({*range(first, min(first + _LOOK, last + 1)), *range(max(first, last - _LOOK), last + 1)})
    found = await asyncio.gather(*(js.message(info.name, sequence, payload=False) for sequence in sequences))
    own = [message.sequence for message in found if message and not _NOT_PUBLISHED.search(message.headers)]
    if not own:
        return []
    return [f"last_seq: backup {Figures.of(backup.state).last}, stream {last}, including directly published messages"]


def published_since(backup: Backup, info: StreamInfo) -> bool:
    """Whether somebody published to a half restored stream. Such messages must not be deleted.

    A stream without its subjects has only copies.
    """
    if info.config.get("subjects") in (None, [], HOLD.subjects(info.name)) or not info.state.messages:
        return False
    last = info.last_seq
    return last > backup.up_to or parse_ns(info.state.last_ts or ZERO) > backup.newest
