# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Counts the messages in an archive if a restored stream has fewer than the backup's state says."""

from __future__ import annotations

import asyncio
import dataclasses

from ..._archive.errors import ArchiveError
from ..._archive.times import format_ns
from ..._archive.v2.walk import read_entries
from ..._nats.model import Json, StreamInfo
from ..._repository.checks.inspect import Backup
from ..._repository.checks.suspect import Suspicion, unkeepable
from ..._text.note import Note
from .compare_state import kept_messages


def may_hold_less(backup: Backup, info: StreamInfo) -> bool:
    """Whether a stream looks like its backup, except for messages that the archive may lack."""
    there = kept_messages(backup.state, info.state)
    reached = int(info.state.get("last_seq") or 0) >= int(backup.state.get("last_seq") or 0)
    fewer = reached and there is not None and 0 < there < int(backup.state.get("messages") or 0)
    return fewer or unkeepable(backup.state)


async def with_archived_state(backup: Backup, info: StreamInfo) -> Backup:
    """The backup, with its state corrected to the messages that are really in the archive.

    A server leaves out messages that it cannot read, and still counts them. This reads all of a V2 archive, so call it
    only for a stream C(info) that differs. For sequences that no server can keep, the state of C(info) counts.
    """
    if unkeepable(backup.state):
        found = {key: info.state.get(key) for key in backup.state if key in info.state}
        return dataclasses.replace(backup, state={**backup.state, **found})
    if backup.format != "V2" or backup.derived:
        return backup
    try:
        return await asyncio.get_running_loop().run_in_executor(None, _counted, backup)
    except (ArchiveError, OSError):
        return backup  # the caller reports the difference


def _counted(backup: Backup) -> Backup:
    first = last = None
    count = 0
    for entry, order in read_entries(backup.data, headers=False, payloads=False):
        if entry.sequence:
            first, last, count = first or entry, entry, order.messages
    said = int(backup.state.get("messages") or 0)
    if count >= said:
        return backup
    state: Json = {**backup.state, "messages": count, "num_deleted": said - count}
    if first is not None and last is not None:
        state.update(first_seq=first.sequence, first_ts=format_ns(first.time_ns), last_ts=format_ns(last.time_ns))
    else:
        state.update(first_seq=int(state.get("last_seq") or 0) + 1)
    return dataclasses.replace(backup, state=state)


def note_on_fewer(backup: Backup, held: Backup, stream: str) -> Note:
    """The warning about a backup that has fewer messages than its state says."""
    said, count = (int(one.state.get("messages") or 0) for one in (backup, held))
    if unkeepable(backup.state):
        return Suspicion("sequences", 0, said, (str(backup.state.get("last_seq")),)).sentence(stream)
    if backup.manifest is not None and backup.manifest.kept_all:
        return Suspicion("missing", said - count, said).sentence(stream)
    return Note(
        "backup_suspect",
        f"stream {stream}: the backup has only {count} of {said} messages. The others expired or were deleted during"
        f" the backup, or the server could not read them. The {count} messages were restored.",
    )
