# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The reasons that a missing message can have: its own, and those that consumers show."""

from __future__ import annotations

import dataclasses
import time
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.verify.missing import compare_messages
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.verify.reasons import Job, Jobs, OwnReasons
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot import removal
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec.s2 import encode_stored
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.reader import Consumer
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message

from unit.mentions import Mentions

from ..archive import writers
from ..repository.makers import STATE, backup, consumer, stream

SECOND = 10**9


def message(sequence, header=b"", subject="s"):
    """Ten bytes with its subject, stored at the start of 1970."""
    return Message(sequence, 0, subject, header and b"NATS/1.0\r\n" + header + b"\r\n\r\n", 9, None)


@pytest.mark.parametrize(
    ("text", "seconds"), [("5", 5), ("1h30m", 5400), ("1.5s", 1), ("1500ms", 1), ("nonsense", 0), ("", 0)]
)
def test_time_to_live(text, seconds):
    assert removal.time_to_live(message(1, f"Nats-TTL: {text}".encode()).header) == seconds * SECOND


def test_headers_that_servers_act_on():
    block = b"NATS/1.0\r\nX-Nats-TTL: 1\r\nnats-ttl: 5s\r\nNats-Rollup:sub\r\nNats-Rollup: all\r\n\r\n"
    assert (removal.header(block, "Nats-TTL"), removal.header(block, "Nats-Rollup")) == ("", "sub")


@pytest.mark.parametrize(
    ("config", "header", "expired"),
    [
        ({}, b"", False),
        ({"max_age": 9 * SECOND}, b"", True),
        ({"max_age": 11 * SECOND}, b"", False),
        ({"max_age": SECOND, "allow_msg_ttl": True}, b"Nats-TTL: Never", False),
        ({"max_age": SECOND, "allow_msg_ttl": True}, b"Nats-TTL: 1h", True),
        ({"allow_msg_ttl": True}, b"", False),
        ({"allow_msg_ttl": True}, b"Nats-TTL: 9s", True),
        ({"allow_msg_ttl": True}, b"Nats-TTL: 11s", False),
        ({}, b"Nats-TTL: 9s", False),
    ],
)
def test_a_message_expires_by_the_clock_of_the_server(config, header, expired):
    info = dataclasses.replace(stream(config), answered_at="1970-01-01T00:00:10Z")
    assert OwnReasons(info, 10).expired(message(1, header)) is expired


@pytest.mark.parametrize(
    ("config", "state", "sequence", "pushed"),
    [
        ({"max_msgs": 9}, {}, 1, True),
        ({"max_msgs": 10}, {}, 1, False),
        ({"max_msgs": 9}, {}, 5, False),
        ({"max_msgs": 9, "discard": "new"}, {}, 1, False),
        ({"max_bytes": 1039}, {}, 1, True),
        ({"max_bytes": 1040}, {}, 1, False),
        ({"max_bytes": 1025, "storage": "memory"}, {}, 1, True),
        ({"max_bytes": 1026, "storage": "memory"}, {}, 1, False),
        ({"max_bytes": 1040}, {"messages": 0, "bytes": 0, "first_seq": 99, "last_seq": 98}, 1, False),
        ({"max_msgs": 9}, {}, 2, False),
        ({"max_bytes": 1100}, {"first_seq": 11, "last_seq": 19}, 10, False),
        # Messages that came after the backup were pushed out too.
        ({"max_bytes": 1100}, {"first_seq": 20, "last_seq": 28}, 10, True),
        ({"max_bytes": 1200}, {"first_seq": 20, "last_seq": 28}, 10, False),
    ],
)
def test_only_a_full_stream_pushes_its_oldest_out(config, state, sequence, pushed):
    info = stream(config, **{"first_seq": 2, "messages": 9, **state})
    assert OwnReasons(info, 10).pushed_out(message(sequence)) is pushed


def jobs(state=None, live=(), retention="workqueue", **config):
    """One consumer that has acknowledged three messages in the backup."""
    pair = {"consumer_seq": 3, "stream_seq": 3}
    archived = Consumer("worker", consumer(**config).config, {"delivered": pair, "ack_floor": pair, **(state or {})})
    return Jobs({"retention": retention}, [archived], live)


def test_a_job_is_finished_only_if_it_was_acknowledged():
    assert [jobs().of(message(one)) for one in (3, 4)] == [Job.FINISHED, Job.OPEN]
    waiting = jobs({"delivered": {"consumer_seq": 5, "stream_seq": 5}, "pending": {"4": {}}})
    assert [waiting.of(message(one)) for one in (4, 5)] == [Job.OPEN, Job.FINISHED]
    given_up = jobs({"redelivered": {"2": 1}})
    assert [given_up.of(message(one)) for one in (1, 2)] == [Job.FINISHED, Job.OPEN]


def test_a_job_that_no_consumer_wants():
    assert jobs(filter_subject="other").of(message(1)) is Job.OPEN
    assert jobs(retention="interest", filter_subjects=["other"]).of(message(1)) is Job.FINISHED


def test_a_job_is_taken_only_by_a_consumer_that_has_worked():
    assert jobs({"redelivered": {"2": 1}}, live=[consumer(floor=3)]).of(message(2)) is Job.OPEN
    worked = jobs(live=[consumer(floor=5)])
    assert [worked.of(message(one)) for one in (5, 6)] == [Job.TAKEN, Job.OPEN]
    assert jobs(live=[consumer("stranger", floor=5)]).of(message(5)) is Job.OPEN
    assert jobs(live=[consumer(floor=5, filter_subject="other")]).of(message(5)) is Job.OPEN
    assert jobs(live=[dataclasses.replace(consumer(floor=5), num_ack_pending=2)]).deliveries == 3
    assert jobs({"pending": {"3": {}}}, live=[consumer(floor=3)]).deliveries == 1
    assert (
        jobs({"pending": {"3": {}}}, live=[dataclasses.replace(consumer(floor=3), num_ack_pending=1)]).deliveries == 0
    )


async def compared(tmp_path, sequences, said, live):
    """An archive with these sequences, whose state says `said`, and a stream whose messages all have their times."""
    raw = writers.v2_raw([(one, "s", b"", b"x") for one in sequences], state=writers.v2_state([], **STATE))
    (tmp_path / "data").write_bytes(encode_stored(raw, 1000))
    js = SimpleNamespace(line=SimpleNamespace(writes_v2=True), message=AsyncMock(return_value=None))
    made = backup(data=str(tmp_path / "data"), state={**STATE, "messages": said})
    return await compare_messages(js, made, stream(**live), restored=False)


@pytest.mark.parametrize("sequences", [(4, 10), ()])
async def test_a_backup_counts_as_what_its_archive_has(tmp_path, sequences):
    found = await compared(tmp_path, sequences, 10, {"messages": 0, "first_seq": 11, "bytes": 0})
    assert found.missing.count == len(sequences)
    (note,) = found.notes
    assert note == Mentions("backup", f"messages ({len(sequences)})", "server", "(10)")


@pytest.mark.parametrize(
    ("live", "differences"),
    [
        ({}, [Mentions("messages:", "1 message", "not in the backup")]),
        (
            {"last_seq": 14, "messages": 13, "deleted": [12]},
            [Mentions("messages:", "1 message", "not in the backup")],
        ),
        ({"last_seq": 14, "messages": 13, "deleted": [4]}, []),
    ],
)
async def test_messages_that_come_back_are_a_difference(tmp_path, live, differences):
    found = await compared(tmp_path, [one for one in range(1, 11) if one != 4], 9, live)
    assert found.everything == differences


def test_expiry_allows_for_clock_skew():
    config = {"max_age": 10 * SECOND}
    assert OwnReasons(dataclasses.replace(stream(config), answered_at="1970-01-01T00:00:09.9Z"), 10).expired(message(1))
    # Without a time in the response, the clock of this host decides.
    assert OwnReasons(stream({"max_age": time.time_ns() + SECOND}), 10).expired(message(1))


def test_a_stream_that_was_full_earlier_has_discarded_its_oldest_message():
    assert OwnReasons(stream({"max_msgs": 10}, first_seq=2, messages=9), 10).pushed_out(message(1), more=1)
    assert OwnReasons(stream({"max_bytes": 1040}, first_seq=2, messages=9), 10).pushed_out(message(1), more_bytes=1)
