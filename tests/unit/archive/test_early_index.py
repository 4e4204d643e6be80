# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Damage in snapshots whose index comes before their messages. The other tests read the intact ones."""

from __future__ import annotations

import io
import tarfile
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check.consistency import rebuilt_problems
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check.file import check_file
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec import s2

from . import samples, writers

Members = list[tuple[str, bytes]]


def members_of(name: str) -> Members:
    raw = b"".join(map(s2.decode_frame, s2.frames_of(samples.data_file(samples.FIXTURES / name))))
    with tarfile.open(fileobj=io.BytesIO(raw)) as tar:
        return [(one.name, raw[one.offset_data : one.offset_data + one.size]) for one in tar]


def problems(members: Members, level: str, tmp_path: Path) -> list[str]:
    (tmp_path / "data").write_bytes(s2.S2_IDENTIFIER + b"".join(s2.stored_frames(writers.v1_raw(members))))
    return [one.id for one in check_file(tmp_path / "data", level).problems]


def test_an_index_between_blocks_is_damage(tmp_path: Path) -> None:
    meta, checksum, first, second, index = writers.v1_members(consumers=(), blocks=2)
    assert problems([meta, checksum, index, first, second], "quick", tmp_path) == []
    assert problems([meta, checksum, first, index, second], "quick", tmp_path) == ["tar_member_order"]
    assert problems([meta, checksum, index, first, second, index], "quick", tmp_path) == ["tar_member_duplicate"]
    assert "tar_member_order" in problems([meta, index, checksum, first], "quick", tmp_path)


def test_messages_of_the_index_that_are_in_no_block(tmp_path: Path) -> None:
    members = members_of("2.9.25/gaps")
    assert problems(members, "full", tmp_path) == []
    emptied = [(name, b"" if name.endswith(".blk") else data) for name, data in members]
    assert problems(emptied, "full", tmp_path) == ["v1_messages_missing"]


@pytest.mark.parametrize(
    ("found", "config", "wanted"),
    [
        ({}, {}, []),
        ({"last_seq": 12, "messages": 10}, {}, []),
        ({"messages": 7}, {"max_age": 1}, []),
        ({"messages": 7}, {}, [("state_differs", "error")]),
        ({"last_seq": 9}, {}, [("state_differs", "error")]),
        ({"messages": 9}, {}, [("v1_count_high", "warning")]),
    ],
)
def test_the_messages_are_compared_with_backup_json(found, config, wanted) -> None:
    state = {"messages": 8, "first_seq": 1, "last_seq": 10}
    assert [(one.id, one.severity) for one in rebuilt_problems({**state, **found}, config, state)] == wanted
