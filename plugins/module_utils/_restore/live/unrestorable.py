# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Warns about what no restore can bring back: the de-duplication window and pending acknowledgements."""

from __future__ import annotations

import time

from ..._nats.model import Json
from ..._repository.checks.inspect import Backup
from ..._text.note import Note
from ..._text.times import parse_ns


def _seconds_since(text: str) -> float:
    """Seconds since an RFC 3339 time; infinite if it cannot be read."""
    try:
        return time.time() - parse_ns(text) / 1e9
    except ValueError:
        return float("inf")


def _removed_within(state: Json, config: Json, window: float) -> bool:
    """Whether the stream may have removed a message of the last C(window) seconds. Servers forget its id."""
    messages, first, last = (int(state.get(key) or 0) for key in ("messages", "first_seq", "last_seq"))
    if last - max(int(config.get("first_seq") or 0), 1) + 1 <= messages:
        return False
    return not messages or last - first + 1 > messages or _seconds_since(str(state.get("first_ts", ""))) < window


def notes_on_loss(backup: Backup, config: Json) -> list[Note]:
    """Warnings about what is lost, and what follows from it."""
    notes = []
    name = config["name"]
    window = int(config.get("duplicate_window") or 0) / 1e9
    newest = str(backup.state.get("last_ts", ""))
    if backup.derived and backup.manifest and _seconds_since(newest) > time.time() - 1:
        # A moment without messages does not know when its last one came.
        newest = backup.manifest.finished_at
    recent = _seconds_since(newest) < window
    if backup.format == "V2" and recent and backup.state.get("messages"):
        notes.append(
            Note(
                "duplicates_possible",
                f"stream {name}: its de-duplication window ({window:g} s) starts empty. If a publisher sends a recent"
                " message again with the same Nats-Msg-Id, the message is stored twice. To rebuild the window, restart"
                " the server, or let the leader of a replicated stream step down.",
            )
        )
    elif recent and _removed_within(backup.state, config, window):
        notes.append(
            Note(
                "duplicates_possible",
                f"stream {name}: its de-duplication window ({window:g} s) lacks the messages that were removed before"
                " the backup. If a publisher sends one of them again with the same Nats-Msg-Id, it is stored again.",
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
        if record.in_archive and (unlisted or (clustered_v2 and ahead)):
            what = "the backup of a cluster" if clustered_v2 else "an increment"
            notes.append(
                Note(
                    "messages_redelivered",
                    f"consumer {name} > {record.name}: {record.num_ack_pending} messages were waiting for"
                    f" acknowledgement, and {what} does not say which. All messages after sequence"
                    f" {record.ack_floor['stream_seq']} are delivered again, and their delivery counts start at 1.",
                )
            )
    return notes
