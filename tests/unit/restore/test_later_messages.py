# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A missing message is no loss if a later message shows that it was replaced."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StoredMessage
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.verify.reasons import (
    LaterMessages,
    OwnReasons,
    Replacement,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message

from unit.repository.makers import stream

MISSING, BACKUP_END = 5, 10
NOW = "2026-01-01T00:00:00Z"
ROLLUPS, SCHEDULES = {"allow_rollup_hdrs": True}, {"allow_msg_schedules": True}
CHUNKS, METADATA = "$O.B.C.old", "$O.B.M.name"


def header_block(lines):
    return "\r\n".join(["NATS/1.0", *lines, "", ""]).encode() if lines else b""


def stored(sequence, subject="s", *headers, data=b""):
    return StoredMessage(sequence, subject, header_block(headers), data, NOW)


class Stream:
    """Responds to STREAM.MSG.GET with next_by_subj, and to STREAM.INFO with subjects_filter.

    `then`: the messages that the stream has from the first STREAM.INFO on.
    """

    def __init__(self, *messages, then=None):
        self.messages, self._then = messages, then or messages

    async def message(self, _name, sequence, *, next_of, payload):
        found = next((one for one in self.messages if one.sequence >= sequence and next_of in (">", one.subject)), None)
        return found if payload or not found else dataclasses.replace(found, data=b"")

    async def call(self, _subject, request, what):
        self.messages, subject = self._then, request["subjects_filter"]
        count = sum(one.subject == subject for one in self.messages)
        return {"state": {"subjects": {subject: count}} if count else {}}


async def replacement(config, live, subject="s", *headers, restored=False):
    info = stream(config, messages=len(live.messages), last_seq=live.messages[-1].sequence)
    own = OwnReasons(dataclasses.replace(info, answered_at=NOW), BACKUP_END)
    later = LaterMessages(live, info, own, BACKUP_END, {CHUNKS: METADATA}, restored)
    (found,) = await later.replacements([Message(MISSING, 0, subject, header_block(headers), 0, None)])
    return found


@pytest.mark.parametrize(
    ("config", "messages", "expected"),
    [
        (ROLLUPS, [stored(11)], None),
        (ROLLUPS, [stored(11, "other", "Nats-Rollup: all")], Replacement(11, together=True)),
        (ROLLUPS, [stored(11, "other", "Nats-Rollup: sub")], None),
        (ROLLUPS, [stored(11, "s", "Nats-Rollup: sub")], Replacement(11, together=True)),
        (ROLLUPS, [stored(4, "s", "Nats-Rollup: all")], None),
        ({"max_msgs_per_subject": 1}, [stored(11)], Replacement(11, together=False)),
        ({"max_msgs_per_subject": 1}, [stored(MISSING)], None),
        (
            {"max_msgs_per_subject": 1, **ROLLUPS},
            [stored(11, "s", "Nats-Rollup: sub")],
            Replacement(11, together=False),
        ),
        ({"max_msgs_per_subject": 2}, [stored(11), stored(12)], Replacement(11, together=False)),
        ({"max_msgs_per_subject": 2}, [stored(11), stored(12, "other")], None),
        ({"max_msgs_per_subject": 2}, [stored(4), stored(11)], None),
    ],
)
async def test_rollups_and_subject_limits(config, messages, expected):
    assert await replacement(config, Stream(*messages)) == expected


async def test_a_rollup_that_arrives_during_the_check():
    live = Stream(stored(11), stored(12), then=[stored(13, "s", "Nats-Rollup: sub")])
    assert await replacement({"max_msgs_per_subject": 2, **ROLLUPS}, live) == Replacement(13, together=True)


@pytest.mark.parametrize(
    ("config", "message", "replaced"),
    [
        (ROLLUPS, stored(11, METADATA, data=b'{"nuid": "new"}'), True),
        (ROLLUPS, stored(11, METADATA, data=b'{"nuid": "old", "deleted": true}'), True),
        (ROLLUPS, stored(11, METADATA, data=b'{"nuid": "old"}'), False),
        (ROLLUPS, stored(11, "$O.B.M.other", data=b'{"nuid": "new"}'), False),
        ({}, stored(11, METADATA, data=b'{"nuid": "new"}'), False),
    ],
)
async def test_chunks_of_a_replaced_or_deleted_object(config, message, replaced):
    assert await replacement(config, Stream(message), CHUNKS) == (Replacement(11, together=True) if replaced else None)


def last_run(sequence, schedule):
    return stored(sequence, "target", f"Nats-Scheduler: {schedule}", "Nats-Schedule-Next: purge")


@pytest.mark.parametrize(
    ("config", "when", "messages", "restored", "sequence"),
    [
        (SCHEDULES, f"@at {NOW}", [last_run(11, "other"), last_run(12, "s"), stored(13, "x")], False, 12),
        (SCHEDULES, f"@at {NOW}", [last_run(11, "other")], False, None),
        ({}, f"@at {NOW}", [last_run(11, "s")], False, None),
        # An overdue schedule runs right after a restore, and its message may already be consumed.
        (SCHEDULES, f"@at {NOW}", [stored(12, "x")], True, 12),
        (SCHEDULES, "@at 2026-01-01T00:00:00.25Z", [stored(12, "x")], True, 12),
        (SCHEDULES, f"@at {NOW}", [stored(BACKUP_END, "x")], True, None),
        (SCHEDULES, "@at 2026-01-01T00:00:01Z", [stored(12, "x")], True, None),
        (SCHEDULES, "@at noon", [stored(12, "x")], True, None),
        (SCHEDULES, "@every 1s", [stored(12, "x")], True, None),
    ],
)
async def test_a_schedule_that_has_ended(config, when, messages, restored, sequence):
    headers = f"Nats-Schedule: {when}", "Nats-Schedule-Target: target"
    found = await replacement(config, Stream(*messages), "s", *headers, restored=restored)
    assert found == (sequence and Replacement(sequence, together=True))
