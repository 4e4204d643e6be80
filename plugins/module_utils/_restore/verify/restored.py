# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares a restored stream with its backup, although publishers and limits already change the stream."""

from __future__ import annotations

import asyncio
import contextlib
import time

from ..._archive.times import ZERO, parse_ns
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError
from ..._nats.model import StreamInfo
from ..._repository.checks.inspect import Backup
from ..._repository.errors import VerificationError
from ..._text.note import Note
from .archive_content import may_hold_less, note_on_fewer, with_archived_state
from .compare_state import ITSELF, Figures, kept_messages, lost_messages, movements, new_messages, state_differences
from .missing_messages import missing_without_reason

# A longer list of deleted sequences would not fit into the memory of small hosts.
_MOST_DELETED = 2_000_000


async def with_deleted(js: JetStream, backup: Backup, info: StreamInfo) -> StreamInfo:
    """The stream C(info), with its deleted sequences if the comparison needs them."""
    if kept_messages(backup.state, info.state) is not None or Figures.of(info.state).holes > _MOST_DELETED:
        return info
    return await js.stream_info(info.name, deleted=True)


async def last_message_differs(js: JetStream, backup: Backup, info: StreamInfo) -> list[str]:
    """The difference if the stream has another message at the backup's last sequence.

    If a stream loses its newest messages and then gets new ones, its counts can look right.
    """
    last = Figures.of(backup.state).last
    if not last or not new_messages(backup.state, info.state):
        return []
    found = await js.message(info.name, last)
    if found is None or parse_ns(found.time) == parse_ns(str(backup.state.get("last_ts") or ZERO)):
        return []
    return [f"message {last}: backup {backup.state.get('last_ts')}, stream {found.time}"]


async def verify_restored(js: JetStream, backup: Backup, info: StreamInfo) -> tuple[StreamInfo, list[Note]]:
    """Compare a stream that was just restored with its backup. Try again for some seconds, because clusters need time.

    Returns the stream as it is now, and notes on new messages. Raises VerificationError.
    """
    deadline, name = time.monotonic() + (15.0 if js.clustered else 3.0), info.name
    with contextlib.suppress(PermissionDeniedError):
        # C(info) is from before the last steps of the restore. It has to do if this user may not ask.
        info = await js.stream_info(name)
    while True:
        info = await with_deleted(js, backup, info)
        differences = state_differences(backup.state, info, exact=backup.exact, up_to=backup.up_to, others=True)
        if not differences:
            differences = await last_message_differs(js, backup, info)
        if not differences and lost_messages(backup.state, info.state):
            if "deleted" not in info.state:
                info = await js.stream_info(name, deleted=True)
            reason = await missing_without_reason(
                js, backup, info, new_messages(backup.state, info.state, backup.up_to)
            )
            differences = [f"messages: {reason}, and nothing in its configuration explains that"] if reason else []
        if not differences:
            return info, notes_on_arrivals(backup, info, "while it was restored")
        if time.monotonic() > deadline:
            held = await with_archived_state(backup, info) if may_hold_less(backup, info) else backup
            if held is not backup:
                return info, [note_on_fewer(backup, held, name), *(await verify_restored(js, held, info))[1]]
            raise VerificationError(
                f"stream {name} was restored, but differs from the backup {backup.path}: {'; '.join(differences)}. The"
                " restored stream was kept so that you can look at it. The backup is untouched."
            )
        await asyncio.sleep(0.25)
        info = await js.stream_info(name)


def notes_on_arrivals(backup: Backup, info: StreamInfo, when: str) -> list[Note]:
    """A note on messages that arrived after the backup's last one. Mirrors get none: they only copy."""
    count = new_messages(backup.state, info.state, backup.up_to)
    if not count or info.config.get("mirror"):
        return []
    own = [movement.what for movement in movements(info.config) if movement.adds == ITSELF]
    origin = f" (from publishers or {', '.join(own)})" if own else ""
    behind = f"{count} messages arrived after the backup's last sequence {Figures.of(backup.state).last}"
    return [Note("new_messages", f"stream {info.name}: {behind} {when}{origin}. They are kept.")]
