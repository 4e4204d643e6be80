# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Messages are known again by the checksums of the archive's blocks; any change is seen."""

from __future__ import annotations

from pathlib import Path

import google_crc32c
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check import fingerprint
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check.fingerprint import (
    Fields,
    Retraced,
    fields,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec import s2
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.reader import open_snapshot
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.encode import Columns

from . import writers

ARCHIVES = sorted((Path(__file__).parent / "fixtures" / "2.15.2").glob("*/stream.arc.s2"))


def retrace(path: Path, messages: list[Fields]) -> Retraced:
    batches = (Columns(*zip(*messages[at : at + 20], strict=True)) for at in range(0, len(messages), 20))
    return fingerprint.retrace(path, batches)


def read(path: Path) -> list[Fields]:
    return list(fields(open_snapshot(path)))


@pytest.mark.parametrize("path", ARCHIVES, ids=lambda path: path.parent.name)
def test_what_servers_wrote_is_known_again(path: Path) -> None:
    messages = read(path)
    size = sum(len(header) + len(payload) for _s, _t, _subject, header, payload in messages)
    assert retrace(path, messages) == Retraced(True, len(messages), size)


@pytest.mark.parametrize("path", ARCHIVES, ids=lambda path: path.parent.name)
def test_any_change_is_seen(path: Path) -> None:
    messages = read(path)
    for number, (sequence, time_ns, subject, header, payload) in enumerate(messages[:40]):
        for changed in (
            [(sequence, time_ns + 1, subject, header, payload)],
            [(sequence, time_ns, subject + b"x", header, payload)],
            [(sequence, time_ns, subject, header + b"x", payload)],
            [(sequence, time_ns, subject, header, b"x" + payload[1:] if payload else b"y")],
            [],
        ):
            if changed and payload[:1] == b"x" and changed[0][4] == payload and changed[0][:4] == messages[number][:4]:
                continue
            assert not retrace(path, [*messages[:number], *changed, *messages[number + 1 :]]).same
    last = messages[-1][0] if messages else 0
    assert not retrace(path, [*messages, (last + 1, 1, b"s", b"", b"")]).same


def test_a_change_with_the_same_checksum_is_seen_in_the_first_block(tmp_path):
    payload = b"an order of 5 pieces"
    # Adding the polynomial of CRC-32C, at any place, keeps the checksum.
    forged = (int.from_bytes(payload, "little") ^ 0x105EC76F1).to_bytes(len(payload), "little")
    raw, other = (writers.v2_raw([(1, "o.a", b"", one)]) for one in (payload, forged))
    assert raw != other
    assert google_crc32c.value(raw) == google_crc32c.value(other)
    path = tmp_path / "stream.arc.s2"
    path.write_bytes(s2.encode_stored(raw))
    (message,) = read(path)
    assert retrace(path, [message]).same
    assert not retrace(path, [(*message[:4], forged)]).same


def test_all_archives_are_there() -> None:
    assert len(ARCHIVES) >= 8
