# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which subjects a replacement reserves, when the account has room for that, and which stream it may delete."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamInfo
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.live import reservation
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.relax import probe_name


@pytest.mark.parametrize(
    ("subjects", "reserved"),
    [
        ([], []),
        (["a", "b*"], ["a", "b*"]),
        (["a", "b.>", "*.c.*"], ["b.natsops-reserved", "natsops-reserved.c.natsops-reserved"]),
        (["$NATSOPS.FENCED.ORDERS"], []),
    ],
)
def test_subjects_of_publishers_are_taken_only_if_there_are_no_others(subjects: list[str], reserved: list[str]) -> None:
    assert reservation.reserved_subjects(subjects) == reserved


@pytest.mark.parametrize(
    ("account", "room"),
    [
        ({}, True),
        ({"limits": {"max_streams": -1}}, True),
        ({"limits": {"max_streams": 7}}, True),
        ({"limits": {"max_streams": 6}}, False),
        ({"limits": {"max_streams": 0}, "tiers": {"R3": {"limits": {"max_streams": 6}}}}, False),
    ],
)
def test_reservations_leave_room_for_the_restored_streams(account: dict[str, Any], room: bool) -> None:
    assert reservation.has_room(account, 3, 2) is room


@pytest.mark.parametrize(("name", "stream"), [(probe_name("A"), "A"), ("COPY", "")])
def test_the_metadata_alone_make_no_reservation(name: str, stream: str) -> None:
    info = StreamInfo({"name": name, "metadata": {reservation.RESERVED: "A"}}, {}, "")
    assert reservation.reserved_for(info) == stream


@pytest.mark.parametrize(("group", "other", "same"), [("S-1", "S-1", True), ("S-1", "S-2", False), (None, None, False)])
def test_a_stream_with_a_new_creation_time_is_known_by_its_group(group: Any, other: Any, same: bool) -> None:
    def seen(created: str, name: Any) -> StreamInfo:
        return StreamInfo.parse({"config": {}, "state": {}, "created": created, "cluster": {"raft_group": name}})

    assert seen("then", group).is_same(seen("now", other)) is same
