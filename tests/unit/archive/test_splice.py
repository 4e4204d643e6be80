# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An archive with increments is written by copying blocks. The result has the same bytes as if each message is read."""

from __future__ import annotations

import dataclasses
import random
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import format_ns
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec.s2 import (
    decode_frame,
    encode_stored,
    frames_of,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.errors import FormatError
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.chain import (
    ChainSnapshot,
    open_chain,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite import cut, splice
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.selection import Selection
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import MAGIC
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from .test_tail import Stream, base, increment


@dataclasses.dataclass
class Known(Stream):
    """A stream with the whole state that servers show."""

    @property
    def state(self) -> dict[str, Any]:
        living = list(self.messages.values())
        sizes = (one.payload_size + len(one.header) + (4 if one.header else 0) + 33 for one in living)
        first = format_ns(living[0].time_ns if living else 0)
        # Nobody deletes the last message in these histories, so its time is that of the stream.
        last = format_ns(living[-1].time_ns if living else 0)
        return {**super().state, "bytes": sum(sizes), "first_ts": first, "last_ts": last}


def decoded(path: Path) -> bytes:
    return b"".join(decode_frame(frame) for frame in frames_of(path))


def in_blocks(path: Path, size: int) -> None:
    """Write the same content in other blocks."""
    path.write_bytes(encode_stored(decoded(path), size))


def written(archive: ChainSnapshot, path: Path) -> tuple[cut.Rewritten, bytes]:
    with path.open("wb") as file:
        done = cut.rewrite(archive, Selection(), "move", file, 5)
    return dataclasses.replace(done, largest=None), decoded(path)


STEPS = st.lists(st.tuples(st.integers(1, 8), st.sampled_from([0, 0, 0.1, 0.5])), min_size=1, max_size=5)


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=60, deadline=None)
@given(
    steps=STEPS, seed=st.integers(0, 99), block=st.integers(1, 400), expired=st.integers(0, 20), joined=st.booleans()
)
def test_copied_blocks_make_the_same_archive(
    tmp_path: Path, steps: list[tuple[int, float]], seed: int, block: int, expired: int, joined: bool
) -> None:
    stream, random_ = Known(), random.Random(seed)
    stream.publish(30)
    data = tmp_path / "base"
    base(stream, data)
    in_blocks(data, block)
    after, tails, moments, last = stream.last, [], [], stream.last
    for number, (count, share) in enumerate(steps):
        stream.publish(count)
        newest = stream.messages[stream.last]
        stream.delete(random_, share)
        stream.messages = {key: one for key, one in stream.messages.items() if key > expired} | {stream.last: newest}
        tails.append(tmp_path / str(number))
        moments.append(increment(stream, last, tails[-1]).time_ns)
        last = stream.last
    if joined:
        together = MAGIC + b"".join(decoded(path)[len(MAGIC) :] for path in tails)
        tails = tails[:1]
        tails[0].write_bytes(encode_stored(together))
    for path in tails:
        in_blocks(path, block)
    archive = open_chain(data, after, tails, until_ns=random_.choice([None, *moments]))
    assert splice.known_state(archive)
    assert splice.can_copy(archive, None)
    with pytest.MonkeyPatch.context() as patch:
        fast = written(archive, tmp_path / "fast")
        patch.setattr(cut, "can_copy", lambda *_: False)
        assert fast == written(archive, tmp_path / "plain")


def test_a_missing_increment_is_found(tmp_path: Path) -> None:
    stream = Known()
    stream.publish(9)
    base(stream, tmp_path / "base")
    stream.publish(3)
    increment(stream, 9, tmp_path / "0")
    stream.publish(3)
    increment(stream, 12, tmp_path / "1")
    archive = open_chain(tmp_path / "base", 9, [tmp_path / "0", tmp_path / "1"])
    with pytest.raises(FormatError) as failed:
        written(dataclasses.replace(archive, tails=archive.tails[1:]), tmp_path / "out")
    assert failed.value.error == "chain_incomplete"
