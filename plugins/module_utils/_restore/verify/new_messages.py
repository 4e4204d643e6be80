# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares a live stream with a backup, and decides whether its new messages count as a difference.

If the stream was restored from the backup, new messages do not count. If it is the original stream, and publishers went
on after the backup, they count. With C(replace), they always count: the user wants the state of the backup.

A message that is missing without a reason counts. Only in a work queue or an interest stream it needs C(replace).
"""

from __future__ import annotations

import asyncio
import re
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import TooLargeError
from ..._nats.model import StreamInfo, is_queue
from ..._repository.checks.compare import MARKER
from ..._repository.checks.inspect import Backup
from ..._text.note import Note
from ..._text.times import ZERO, parse_ns
from ..origins.ahead_of_origin import origin_differences
from ..recover.recreated import held_subjects, same_birth
from .compare_state import Figures, adds_itself, new_messages, takes_publishers
from .restored import compare_content, differed, notes_on_arrivals

# How many new messages to look at, from the start and from the end.
_LOOK = 128
# Headers of messages that servers add by themselves: copies, markers, scheduled messages.
_NOT_PUBLISHED = re.compile(rb"\r\n(nats-stream-source|nats-marker-reason|nats-scheduler):", re.IGNORECASE)


def is_original(backup: Backup, info: StreamInfo) -> bool | None:
    """Whether the stream is the one that was backed up, and was not restored or created since.

    C(None) if that is unknown: a single server gives a stream from a V1 archive its old creation time again.
    """
    created = backup.manifest.created if backup.manifest else ""
    if not created:
        return None
    if same_birth(created, info.created):
        return None if backup.format == "V1" or backup.derived else True
    newest = str(backup.state.get("last_ts") or ZERO)
    # Replicas can have different creation times, but all of them are before the backup's last message.
    return parse_ns(info.created) <= parse_ns(newest)


async def compare_live_stream(
    js: JetStream, backup: Backup, info: StreamInfo, gone_back: t.Mapping[str, int], *, replace: bool
) -> tuple[StreamInfo, list[str], list[Note]]:
    """Compare a live stream with a backup; returns the stream as it is now, differences, and warnings.

    C(gone_back): the last sequence of each stream that this run restores. Copies of later messages are differences.
    """
    original = is_original(backup, info)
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
                f"stream {info.name}: {found.gone}. Consumers acknowledged them, or somebody purged or deleted them."
                " To get them back, set on_conflict to replace. Then finished work comes again.",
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
        notes.append(Note("not_compared", f"stream {info.name}: its new messages were not looked at: {exc}"))
    if not differences and not begun:
        notes += notes_on_arrivals(backup, info, "since")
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
    return [f"last_seq: backup {Figures.of(backup.state).last}, stream {last}, with messages that were published"]


def published_since(backup: Backup, info: StreamInfo) -> bool:
    """Whether somebody published to a half restored stream. Such messages must not be deleted.

    A stream without its subjects has only copies.
    """
    if info.config.get("subjects") in (None, [], held_subjects(info.name)) or not info.state.get("messages"):
        return False
    last = info.last_seq
    return last > backup.up_to or parse_ns(str(info.state.get("last_ts") or ZERO)) > backup.newest
