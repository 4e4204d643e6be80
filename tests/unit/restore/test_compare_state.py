# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which changes of its counts a stream's own configuration explains."""

from __future__ import annotations

import dataclasses
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._archive.codec.s2 import encode_stored
from ansible_collections.natsops.jetstream.plugins.module_utils._archive.v2.walk import Message
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.inspect import Backup
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.verify.archive_content import (
    note_on_fewer,
    with_archived_state,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.verify.compare_state import (
    MOVEMENTS,
    kept_messages,
    lost_messages,
    moves,
    new_messages,
    state_differences,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.verify.missing_messages import (
    Reasons,
    Sifted,
    headers_of,
    lifetime,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.verify.new_messages import is_original

from ..archive import writers
from ..repository.makers import STATE, manifest, stream
from ..repository.makers import backup as make_backup


def fields(config: dict[str, Any], state: dict[str, Any], **options: Any) -> list[str]:
    lines = state_differences(STATE, stream(config, **state), **{"others": True, **options})
    return [line.partition(":")[0] for line in lines]


MORE: dict[str, Any] = {"last_seq": 14, "messages": 14, "last_ts": "later"}


@pytest.mark.parametrize(
    ("config", "state", "found"),
    [
        ({}, MORE, []),
        ({"subjects": []}, MORE, ["last_seq", "messages"]),
        ({"sealed": True}, MORE, ["last_seq", "messages"]),
        ({"subjects": [], "subject_delete_marker_ttl": 5}, MORE, []),
        ({"subjects": [], "allow_msg_schedules": True}, MORE, []),
        ({}, {**MORE, "messages": 15}, ["messages"]),
        # A message is missing: which one decides.
        ({}, {**MORE, "messages": 13, "deleted": [12]}, []),
        ({}, {**MORE, "messages": 13, "deleted": [5]}, ["messages"]),
        ({}, {**MORE, "messages": 9, "first_seq": 6}, ["messages", "first_seq"]),
        ({"max_msgs": 9}, {**MORE, "messages": 9, "first_seq": 6}, []),
        ({"max_msgs": 12}, {**MORE, "messages": 9, "first_seq": 6}, ["messages", "first_seq"]),
        ({"max_msgs": 9, "discard": "new"}, {**MORE, "messages": 9, "first_seq": 6}, ["messages", "first_seq"]),
        ({"max_msgs": 9}, {**MORE, "messages": 9, "first_seq": 5, "deleted": [8]}, ["messages", "first_seq"]),
        ({"max_bytes": 1100}, {**MORE, "messages": 9, "first_seq": 6, "bytes": 1090}, []),
        ({"max_bytes": 9000}, {**MORE, "messages": 9, "first_seq": 6, "bytes": 1090}, ["messages", "first_seq"]),
        ({"max_age": 5}, {**MORE, "messages": 9, "first_seq": 6}, []),
        ({"max_age": 5}, {**MORE, "messages": 8, "first_seq": 6, "deleted": [8]}, ["messages", "first_seq"]),
        ({"max_msgs_per_subject": 1}, {**MORE, "messages": 10, "deleted": [2, 3, 4, 5]}, []),
        ({"max_msgs_per_subject": 1}, {**MORE, "messages": 9, "deleted": [2, 3, 4, 5, 6]}, ["messages"]),
        ({"max_msgs_per_subject": 1}, {"messages": 9, "deleted": [2]}, ["messages"]),
        ({"allow_rollup_hdrs": True}, {**MORE, "messages": 5, "first_seq": 10}, []),
        ({"allow_rollup_hdrs": True}, {**MORE, "messages": 0, "first_seq": 15}, ["messages", "first_seq"]),
        ({"retention": "workqueue"}, {**MORE, "messages": 0, "first_seq": 15}, []),
        ({}, {**MORE, "first_ts": "other"}, ["first_ts"]),
    ],
)
def test_publishers_went_on(config: dict[str, Any], state: dict[str, Any], found: list[str]) -> None:
    assert fields(config, state) == found


def test_messages_that_come_back_are_a_difference() -> None:
    wanted = {**STATE, "messages": 9, "num_deleted": 1}
    assert state_differences(wanted, stream(**MORE), others=True) != []
    assert state_differences(wanted, stream(**{**MORE, "messages": 13, "deleted": [4]}), others=True) == []


def test_counts() -> None:
    assert kept_messages(STATE, {**MORE, "messages": 13, "first_seq": 1}) is None
    assert kept_messages(STATE, {**MORE, "messages": 12, "first_seq": 1, "deleted": [3, 12]}) == 9
    assert kept_messages(STATE, {**MORE, "messages": 3, "first_seq": 12}) == 0
    assert new_messages(STATE, {**MORE, "deleted": [3, 12]}) == 3
    assert new_messages(STATE, MORE, up_to=13) == 1


def test_every_row_says_what_it_moves() -> None:
    assert len({movement.what for movement in MOVEMENTS}) == len(MOVEMENTS)
    assert all(movement.adds or movement.takes for movement in MOVEMENTS)


@pytest.mark.parametrize(
    ("text", "nanoseconds"),
    [("5", 5 * 10**9), ("1h30m", 5400 * 10**9), ("1.5s", 15 * 10**8), ("never", None)],
)
def test_time_to_live(text: str, nanoseconds: int | None) -> None:
    assert lifetime(text) == nanoseconds


def test_headers_that_servers_act_on() -> None:
    block = b"NATS/1.0\r\nX-Nats-TTL: 1\r\nnats-ttl: 5s\r\nNats-Rollup:sub\r\n\r\n"
    assert headers_of(block) == {"nats-ttl": "5s", "nats-rollup": "sub"}


@pytest.mark.parametrize(
    ("created", "form", "original"),
    [
        ("2026-01-01T00:00:00Z", "V2", True),
        ("2026-01-01T00:00:00Z", "V1", None),
        ("2026-01-01T00:00:05Z", "V2", True),
        ("2026-01-01T00:00:10Z", "V2", False),
        ("2026-01-01T00:00:10Z", "V1", False),
    ],
)
def test_whether_a_stream_is_the_one_that_was_backed_up(created: str, form: str, original: bool | None) -> None:
    made = manifest(created="2026-01-01T00:00:00Z", format=form)
    backup = Backup("/backup", "quick", stream="ORDERS", state=STATE, manifest=made)
    info = dataclasses.replace(stream(), created=created)
    assert is_original(backup, info) is original
    assert is_original(dataclasses.replace(backup, manifest=None), info) is None


@pytest.mark.parametrize(
    ("state", "kept", "new"),
    [
        ({"messages": 9}, 9, 0),
        ({**MORE, "first_seq": 10, "messages": 5}, 1, 4),
        ({**MORE, "messages": 13, "deleted": [10]}, 9, 4),
    ],
)
def test_the_last_message_of_the_backup_is_not_a_new_one(state: dict[str, Any], kept: int, new: int) -> None:
    assert (kept_messages(STATE, {**STATE, **state}), new_messages(STATE, {**STATE, **state})) == (kept, new)


def test_the_same_counts_with_another_last_message() -> None:
    assert state_differences(STATE, stream()) == []
    assert fields({}, {"last_ts": "other"}) == ["last_ts"]
    assert state_differences(STATE, stream(**MORE))[0] == "last_seq: backup 10, stream 14"


def test_what_counts_alone_prove() -> None:
    assert lost_messages(STATE, {**STATE, **MORE, "messages": 7}) == 3
    assert (moves({"max_age": 5}, "max_age"), moves({"max_age": 5}, "max_msgs")) == (True, False)
    assert fields({"max_age": 5}, {"messages": 9, "first_seq": 2, "first_ts": "later"}) == []
    # The backup had deleted one of its ten messages. The stream has all ten, and has deleted a new one.
    returned = stream(**{**MORE, "messages": 13, "deleted": [12]})
    assert state_differences({**STATE, "messages": 9}, returned, up_to=10, others=True) == [
        "messages: backup 9, stream 13"
    ]


@pytest.mark.parametrize(
    ("state", "found"),
    [
        ({"messages": 9, "first_seq": 6, "bytes": 500}, []),
        ({"messages": 9, "first_seq": 6, "bytes": 499}, ["messages", "first_seq"]),
        ({"messages": 2, "first_seq": 13, "bytes": 10}, []),
        ({"messages": 0, "first_seq": 15, "bytes": 0}, ["messages", "first_seq"]),
    ],
)
def test_a_limit_of_bytes_leaves_half_of_them_or_a_few_messages(state: dict[str, Any], found: list[str]) -> None:
    assert fields({"max_bytes": 1000}, {**MORE, **state}) == found


FIRST_GONE = {"first_seq": 2, "messages": 9}
FIFTH_GONE = {"deleted": [5], "messages": 9}


@pytest.mark.parametrize(
    ("config", "state", "header", "found"),
    [
        ({}, FIFTH_GONE, b"", Sifted(without=5, count=1)),
        ({"max_age": 5}, FIRST_GONE, b"", Sifted()),
        ({"max_msgs": 9}, FIRST_GONE, b"", Sifted()),
        ({"max_msgs": 9}, FIFTH_GONE, b"", Sifted(without=5, count=1)),
        ({"max_bytes": 1050}, FIRST_GONE, b"", Sifted()),
        # The message would still fit, so the limit has not pushed it out.
        ({"max_bytes": 2000}, FIRST_GONE, b"", Sifted(without=1, count=1)),
        ({"retention": "workqueue"}, FIFTH_GONE, b"", Sifted(consumed=1)),
        ({"max_msgs_per_subject": 1}, FIFTH_GONE, b"", Sifted(subjects={"s": 5})),
        ({"allow_msg_ttl": True}, FIFTH_GONE, b"Nats-TTL: 1s", Sifted()),
        ({"allow_msg_ttl": True}, FIFTH_GONE, b"Nats-TTL: never", Sifted(without=5, count=1)),
        ({"allow_msg_schedules": True}, FIFTH_GONE, b"Nats-Schedule: @at 1", Sifted()),
    ],
)
def test_each_missing_message_needs_a_reason(config: dict[str, Any], state: Any, header: bytes, found: Sifted) -> None:
    reasons, sifted = Reasons(make_backup(), stream(config, **state), 0), Sifted()
    for sequence in range(1, 11):
        reasons.sort(Message(sequence, sequence, "s", header and b"NATS/1.0\r\n" + header, 9, None), sifted)
    reasons.settle(sifted)
    assert sifted == found


@pytest.mark.parametrize(("sequences", "first"), [((4, 10), 4), ((), 11)])
async def test_a_backup_counts_as_what_its_archive_has(tmp_path: Path, sequences: tuple[int, ...], first: int) -> None:
    raw = writers.v2_raw([(sequence, "s", b"", b"x") for sequence in sequences], state=writers.v2_state([], **STATE))
    (tmp_path / "data").write_bytes(encode_stored(raw, 1000))
    said = make_backup(data=str(tmp_path / "data"))
    held = await with_archived_state(said, stream())
    assert (held.state["messages"], held.state["first_seq"]) == (len(sequences), first)
    assert f"the backup has only {len(sequences)} of 10 messages" in note_on_fewer(said, held, "ORDERS")
