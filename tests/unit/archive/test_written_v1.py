# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""V1 archives that we write, read back. tests/integration/restore/test_written_v1.py restores them on servers."""

from __future__ import annotations

import dataclasses
import io
import random

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot import reader
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check import full, quick
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check.engine import PYTHON, accelerated
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.cut import rewrite
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.selection import Selection
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.stream_meta import StreamMeta
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v1.writer import V1Writer
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.scanner import batch_of

from . import samples, writers

NOW = writers.TIME


@pytest.mark.parametrize("path", samples.BACKUPS, ids=samples.name)
def test_any_archive_becomes_v1(path, tmp_path):
    archive = reader.open_snapshot(samples.data_file(path))
    config = {**samples.load(path)["config"], "name": "OTHER"}
    with open(tmp_path / "out", "w+b") as file:
        result = rewrite(archive, Selection(), "move", file, NOW, v1=StreamMeta(config))
    copy = reader.open_snapshot(tmp_path / "out")
    assert copy.format == "V1"
    assert copy.config == config
    assert copy.knows_deleted
    assert {**copy.state, "num_deleted": result.state["num_deleted"]} == result.state
    assert list(copy.messages()) == list(archive.messages())
    # Times of deliveries have whole seconds.
    assert [whole_seconds(one) for one in copy.consumers] == [whole_seconds(one) for one in result.consumers]
    for check in (full.full_file, quick.quick_file):
        assert check(tmp_path / "out").problems == ()


def whole_seconds(consumer):
    pending = {
        key: {**one, "Timestamp": one["Timestamp"] // 10**9}
        for key, one in (consumer.state.get("pending") or {}).items()
    }
    return dataclasses.replace(consumer, state={**consumer.state, "pending": pending})


def test_compiled_and_plain_checksums_are_equal(monkeypatch):
    """Records of every size up to some hundred bytes, with and without headers, in several blocks."""
    assert accelerated() is not None, "numba, which tests/requirements.txt asks for, is not installed"
    monkeypatch.setattr(f"{V1Writer.__module__}.salt", bytes)
    written = []
    for engine in (accelerated(), PYTHON):
        chance = random.Random(7)
        monkeypatch.setattr(f"{V1Writer.__module__}.choose", lambda _size, engine=engine: engine)
        file = io.BytesIO()
        writer = V1Writer(file, StreamMeta({"name": "S"}), NOW)
        for sequence in range(1, 700):
            subject = "s." + "x" * chance.randrange(40)
            header = chance.randbytes(chance.randrange(1, 60)) if sequence % 3 else b""
            payload = chance.randbytes(chance.randrange(300))
            gap = 1_000_000 * (sequence // 100)
            writer.batch(batch_of([Message(sequence + gap, NOW, subject, header, len(payload), payload)], engine))
        writer.finish({"last_seq": 0, "last_ts": "0001-01-01T00:00:00Z"}, ())
        written.append(file.getvalue())
    assert written[0] == written[1]
    assert len(written[0]) > 100_000
