# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the counts of a stream prove about its backup."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState, is_queue
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import Backup
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.verify.counts import (
    held_sequences,
    kept_messages,
    new_messages,
    state_differences,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.verify.restored import is_original
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges

from ..repository.makers import STATE, manifest, stream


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
        ({}, {**MORE, "messages": 13, "deleted": [12]}, []),
        ({}, {**MORE, "first_ts": "other"}, ["first_ts"]),
    ],
)
def test_publishers_went_on(config: dict[str, Any], state: dict[str, Any], found: list[str]) -> None:
    assert fields(config, state) == found


def test_counts() -> None:
    assert kept_messages(STATE, StreamState({**MORE, "messages": 13, "first_seq": 1})) is None
    assert kept_messages(STATE, StreamState({**MORE, "messages": 12, "first_seq": 1, "deleted": [3, 12]})) == 9
    assert kept_messages(STATE, StreamState({**MORE, "messages": 3, "first_seq": 12})) == 0
    assert new_messages(STATE, StreamState({**MORE, "deleted": [3, 12]})) == 3
    assert new_messages(STATE, StreamState(MORE), up_to=13) == 1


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
        (StreamState({**MORE, "first_seq": 10, "messages": 5}), 1, 4),
        (StreamState({**MORE, "messages": 13, "deleted": [10]}), 9, 4),
    ],
)
def test_the_last_message_of_the_backup_is_not_a_new_one(state: dict[str, Any], kept: int, new: int) -> None:
    assert (
        kept_messages(STATE, StreamState({**STATE, **state})),
        new_messages(STATE, StreamState({**STATE, **state})),
    ) == (kept, new)


def test_the_same_counts_with_another_last_message() -> None:
    assert state_differences(STATE, stream()) == []
    assert fields({}, {"last_ts": "other"}) == ["last_ts"]
    assert state_differences(STATE, stream(**MORE))[0] == "last_seq: backup 10, stream 14"


def test_what_counts_alone_prove() -> None:
    assert state_differences(StreamState({**STATE, "first_seq": 2}), stream()) == ["first_seq: backup 2, stream 1"]
    assert fields({}, {"messages": 9, "first_seq": 2, "first_ts": "later"}) == []
    # The server may show the time of another message if the last one is deleted.
    assert state_differences(StreamState({**STATE, "messages": 9}), stream(messages=9, last_ts="other")) == []
    assert fields({}, {"last_seq": 14}, others=False) == ["last_seq"]
    assert fields({}, MORE, others=False, up_to=14) == []
    assert fields({}, {"messages": 0, "first_seq": 1, "first_ts": "none"}) == []
    # After some deletions, a server still names a first message that is gone.
    assert kept_messages(STATE, StreamState({**MORE, "messages": 13, "first_seq": 1, "deleted": [1]})) == 9


def test_the_sequences_that_a_stream_has():
    assert held_sequences(STATE).pairs == ((1, 10),)
    assert held_sequences(StreamState({**STATE, "messages": 0})).pairs == ()
    assert held_sequences(StreamState({**STATE, "messages": 9})) is None
    assert held_sequences(StreamState({**STATE, "messages": 9, "deleted": [4]})).pairs == ((1, 3), (5, 10))
    assert held_sequences(StreamState({**STATE, "messages": 8}), Ranges(((9, 10),))).pairs == ((1, 8),)


def test_acknowledgements_remove_messages_only_from_queues():
    assert [is_queue({"retention": one}) for one in ("limits", "interest", "workqueue")] == [False, True, True]
