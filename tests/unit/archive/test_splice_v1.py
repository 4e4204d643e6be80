# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A V1 archive with increments is written by copying message blocks. It has the same messages as if each is read."""

from __future__ import annotations

import dataclasses
import random
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check.file import check_file
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec.s2 import Frame, encode_stored
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.chain import (
    ChainSnapshot,
    open_chain,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.reader import open_snapshot
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite import cut, splice
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.selection import Selection
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.stream_meta import StreamMeta
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v1 import writer as v1
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v1.index import BlockIndex, StreamIndex
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.scanner import batch_of
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from .test_splice import Known, decoded
from .test_tail import increment

META = StreamMeta({"name": "S"})


def base(stream: Known, path: Path, size: int) -> list[list[int]]:
    """Write all messages, a few in each block. Return the sequences of each block."""
    blocks: list[list[int]] = []
    with path.open("wb") as file:
        writer = v1.V1Writer(file, META, 1)
        for number, message in stream.messages.items():
            if (number - 1) % size == 0:
                writer._flush()
                blocks.append([])
            writer.batch(batch_of([message]))
            blocks[-1].append(number)
        writer.finish(stream.state, ())
    return blocks


def index(stream: Known, blocks: list[list[int]]) -> StreamIndex:
    """As a server writes it: deleted messages can still be in the blocks."""
    found = {}
    for number, sequences in enumerate(blocks, 1):
        living = [one for one in sequences if one in stream.messages]
        if living:
            gone = sum(1 << one for one in range(living[0], living[-1]) if one not in living)
            found[number] = BlockIndex(living[0], living[-1], {0: gone} if gone else {})
    return StreamIndex(stream.state["first_seq"], stream.last, 4, found)


def written(archive: ChainSnapshot, path: Path) -> tuple[cut.Rewritten, list[Message]]:
    with path.open("wb") as file:
        done = cut.rewrite(archive, Selection(), "move", file, 5, v1=META)
    problems = check_file(str(path), "full").problems
    assert not [one for one in problems if one.severity == "error"], problems
    return dataclasses.replace(done, largest=None), list(open_snapshot(path).messages())


STEPS = st.lists(st.tuples(st.integers(1, 5), st.sampled_from([0, 0, 0.05, 0.3])), min_size=1, max_size=3)


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=25, deadline=None)
@given(
    steps=STEPS,
    seed=st.integers(0, 99),
    size=st.integers(1, 9),
    frame=st.integers(50, 3000),
    share=st.sampled_from([0, 0.1]),
    expired=st.integers(0, 20),
)
def test_copied_blocks_make_the_same_stream(
    tmp_path: Path,
    steps: list[tuple[int, float]],
    seed: int,
    size: int,
    frame: int,
    share: float,
    expired: int,
) -> None:
    stream, random_ = Known(), random.Random(seed)
    stream.publish(40)
    data = tmp_path / "base"
    blocks = base(stream, data, size)
    data.write_bytes(encode_stored(decoded(data), frame))
    newest = stream.messages[stream.last]
    stream.delete(random_, share)
    stream.messages[stream.last] = newest
    known, last, tails = index(stream, blocks), stream.last, []
    for number, (count, deleted) in enumerate(steps):
        stream.publish(count)
        newest = stream.messages[stream.last]
        stream.delete(random_, deleted)
        stream.messages = {key: one for key, one in stream.messages.items() if key > expired} | {stream.last: newest}
        tails.append(tmp_path / str(number))
        increment(stream, last, tails[-1])
        last = stream.last
    archive = dataclasses.replace(open_chain(data, 40, tails), index=known, tombstones=frozenset())
    assert splice.known_state(archive)
    assert splice.can_copy(archive, META)
    with pytest.MonkeyPatch.context() as patch:
        frames: list[Frame] = []
        copy = v1.FrameWriter.frame

        def noted(writer: v1.FrameWriter, one: Frame) -> None:
            frames.append(one)
            copy(writer, one)

        patch.setattr(v1.FrameWriter, "frame", noted)
        fast = written(archive, tmp_path / "fast")
        assert fast[1] == list(stream.messages.values())
        patch.setattr(cut, "can_copy", lambda *_: False)
        assert fast == written(archive, tmp_path / "plain")
    if not share and not expired and frame < 100 and size > 5 and not any(deleted for _count, deleted in steps):
        assert frames
