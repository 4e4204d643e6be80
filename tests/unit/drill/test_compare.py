# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every difference between an archive and what was read back is counted and named."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import ConsumerInfo, StreamInfo, StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import Backup, inspect
from ansible_collections.natsops.jetstream.plugins.module_utils._sandbox.compare import (
    Reading,
    consumer_differences,
    read_and_compare,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check.fingerprint import (
    Fields,
    fields,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.reader import open_snapshot
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.report import SnapshotConsumer
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.encode import Columns

FIXTURES = Path(__file__).parents[1] / "archive" / "fixtures"


class Fake:
    """Stands in for what reads a server back."""

    def __init__(self, messages: list[Fields]) -> None:
        self.read = messages

    def batches(self, config: dict[str, Any], state: dict[str, Any]) -> Iterator[Columns]:
        assert config["name"]
        assert "messages" in state
        for at in range(0, len(self.read), 20):
            yield Columns(*zip(*self.read[at : at + 20], strict=True))


def compared(backup: Backup, messages: list[Fields], **config: Any) -> Reading:
    info = StreamInfo({**backup.config, **config}, backup.state, "")
    return read_and_compare(backup, backup.data, Fake(messages), info, lambda: False)


@pytest.fixture(params=["2.10.29/gaps", "2.14.9/compressed", "2.15.2/gaps", "2.15.2/compressed"])
def backup(request: pytest.FixtureRequest) -> Backup:
    return inspect(str(FIXTURES / request.param))


@pytest.fixture
def archived(backup: Backup) -> list[Fields]:
    return list(fields(open_snapshot(backup.data)))


def test_the_same_is_the_same(backup: Backup, archived: list[Fields]) -> None:
    found = compared(backup, archived)
    size = sum(len(header) + len(payload) for _seq, _time, _subject, header, payload in archived)
    assert found == Reading(len(archived), size)
    assert found.messages > 5


@pytest.mark.parametrize(
    ("place", "value", "text"),
    [
        (1, 5, "time"),
        (2, b"other.subject", "subject"),
        (3, b"NATS/1.0\r\nA: b\r\n\r\n", "headers"),
        (4, b"something else", "data"),
    ],
)
def test_any_field_counts(backup: Backup, archived: list[Fields], place: int, value: Any, text: str) -> None:
    number = len(archived) // 2
    changed: Any = list(archived[number])
    changed[place] = value
    found = compared(backup, [*archived[:number], tuple(changed), *archived[number + 1 :]])
    assert [(one.partition(":")[0], re.findall("time|subject|headers|data", one)) for one in found.differences] == [
        (f"message {changed[0]}", [text])
    ]
    assert (found.count, found.gone) == (1, 0)


def test_a_moved_boundary_between_fields_counts(backup: Backup, archived: list[Fields]) -> None:
    sequence, time_ns, subject, header, payload = archived[0]
    moved = (sequence, time_ns, subject[:-1], subject[-1:] + header, payload)
    assert compared(backup, [moved, *archived[1:]]).count == 1


def test_missing_and_more_are_told_apart(backup: Backup, archived: list[Fields]) -> None:
    last = archived[-1][0]
    more = [(last + 1, *archived[-1][1:]), (last + 5000, *archived[-1][1:])]
    found = compared(backup, [*archived[1:3], *archived[4:], *more])
    assert found.differences == (
        f"message {archived[0][0]}: not restored",
        f"message {archived[3][0]}: not restored",
        f"message {last + 1}: not in the backup",
        f"message {last + 5000}: not in the backup",
    )
    assert found.messages == len(archived)
    everything = compared(backup, [])
    assert everything.count == len(archived)
    assert len(everything.differences) == 10


def test_what_the_stream_no_longer_claims_is_counted_apart(backup: Backup, archived: list[Fields]) -> None:
    """The third message is counted by the stream, and cannot be read."""
    held = {one[0] for one in archived[2:]}
    deleted = [one for one in range(min(held), backup.state["last_seq"] + 1) if one not in held]
    state = {**backup.state, "first_seq": min(held), "messages": len(held), "deleted": deleted}
    found = compared(dataclasses.replace(backup, state=StreamState(state)), archived[3:])
    assert (found.gone, found.differences) == (2, (f"message {archived[2][0]}: not restored",))


CONFIG = {"durable_name": "c", "ack_policy": "explicit"}
DELIVERED = {"consumer_seq": 7, "stream_seq": 9}


def with_consumer(backup: Backup, floor: int) -> Backup:
    """The backup as if it had one consumer, two of whose messages wait for acknowledgement."""
    assert backup.report is not None
    pair = {"consumer_seq": floor, "stream_seq": floor}
    state = {"delivered": DELIVERED, "ack_floor": pair, "num_ack_pending": 2, "num_redelivered": 0}
    report = dataclasses.replace(backup.report, consumers=(SnapshotConsumer("c", CONFIG, state),))
    return dataclasses.replace(backup, manifest=None, report=report)


def consumer(**changes: Any) -> ConsumerInfo:
    raw = {
        "name": "c",
        "config": CONFIG,
        "delivered": DELIVERED,
        "ack_floor": {"consumer_seq": 4, "stream_seq": 4},
        "num_ack_pending": 2,
        **changes,
    }
    return ConsumerInfo.parse(raw)


@pytest.mark.parametrize(
    ("changes", "text"),
    [
        ({}, ""),
        ({"delivered": {"consumer_seq": 7, "stream_seq": 8}}, "delivered.* 9 .*backup.* 8 .*stream"),
        ({"num_ack_pending": 1}, "2 pending.*backup.* 1 .*stream"),
        ({"ack_floor": {"consumer_seq": 4, "stream_seq": 3}}, "acknowledged.* 4 .*backup.* 3 .*stream"),
        ({"config": {"durable_name": "c", "ack_policy": "all"}}, "ack_policy"),
        ({"name": "other"}, "not restored"),
    ],
)
def test_consumers(backup: Backup, changes: dict[str, Any], text: str) -> None:
    own = with_consumer(backup, 4)
    found = consumer_differences(own, own.consumers, [consumer(**changes)], StreamState(first_seq=1))
    assert len(found) == (1 if text else 0), found
    assert re.search(text, "".join(found))
