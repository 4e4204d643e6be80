# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Every engine selects and encodes the same messages as a list comprehension does."""

import io
import random

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.subjects import matches, matching
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.batch import messages_of
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check import engine as engines
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec import kernels, s2, varint
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.errors import FormatError
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.reader import open_snapshot
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.combine import _merged
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.cut import rewrite
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.selection import Selection
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.stream_meta import StreamMeta
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v1 import blocks, index, writer
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.scanner import as_entries, batch_of
from hypothesis import given, settings
from hypothesis import strategies as st

from . import writers


class Interpreted(engines.Engine):
    """Runs the kernels as Python, which raises IndexError where compiled code would use foreign memory."""

    def run(self, kernel, *arguments):
        return self.kernels[kernel](*arguments)

    def buffer(self, size):
        return bytearray(size)


INTERPRETED = Interpreted("interpreted", {one.__name__: one for one in kernels.KERNELS})


@pytest.fixture(scope="module", params=["python", "interpreted", "compiled"])
def engine(request):
    found = {"python": engines.PYTHON, "interpreted": INTERPRETED}.get(request.param) or engines.accelerated()
    assert found is not None, "numba is not installed"
    return found


def drawn(chance, first=0):
    found = []
    for _message in range(chance.randrange(1, 40)):
        first += chance.choice((1, 1, 1, 2, 900))
        subject = "a." + chance.choice(("b", "b.c", "d", "\udcff", "x" * 200, *["\0"] * (chance.random() < 0.1)))
        header = chance.choice((b"", b"NATS/1.0\r\nA: b\r\n\r\n"))
        payload = chance.randbytes(chance.choice((0, 5, 300)))
        found.append(Message(first, writers.TIME + chance.randrange(50), subject, header, len(payload), payload))
    return found


def as_records(batch):
    (records,) = blocks.Block("msgs/1.blk", bytes(writer._encoded(batch)), batch.engine).records()
    return records


@settings(deadline=None, max_examples=60)
@given(seed=st.integers(0, 2**32), first=st.sampled_from([0, 2**56 - 20, 2**63 - 20]), v1=st.booleans())
def test_selections_and_encodings(engine, seed, first, v1):
    chance = random.Random(seed)
    messages = drawn(chance, first)
    batch = batch_of(messages, engine)
    batch = as_records(batch) if v1 and first < 2**60 else batch
    ranges = Ranges.of(one.sequence for one in messages if chance.random() < 0.7)
    selection = Selection(since_ns=writers.TIME + 5, until_ns=writers.TIME + 40, subjects=("a.*",), exclude=("a.d",))

    def selected(one):
        return 5 <= one.time_ns - writers.TIME <= 40 and one.subject not in ("a.b.c", "a.d")

    for part, wanted in (
        (batch, messages),
        (batch.among(ranges), [one for one in messages if one.sequence in ranges]),
        (batch.without(ranges), [one for one in messages if one.sequence not in ranges]),
        (selection.of(batch), list(filter(selected, messages))),
    ):
        assert list(part.messages()) == wanted
        sizes = [len(one.header) + one.payload_size for one in wanted]
        names = sum(len(one.subject.encode(errors="surrogateescape")) for one in wanted)
        assert part.totals().size() == sum(sizes) + names + sum(34 if one.header else 30 for one in wanted)
        assert part.totals().largest[0] == max(sizes, default=0)
        assert b"".join(piece for piece, _source in as_entries(part).pieces()) == batch_of(wanted).data
        moved = [one._replace(sequence=one.sequence + 130, subject=f"longer{one.subject[1:]}") for one in wanted]
        renamed = as_entries(part, 130, b"a.", b"longer.")
        assert list(renamed.messages()) == moved
        assert b"".join(piece for piece, _source in renamed.pieces()) == batch_of(moved).data


@settings(deadline=None, max_examples=150)
@given(seed=st.integers(0, 2**32))
def test_damaged_records_give_the_same_outcome(engine, seed):
    chance = random.Random(seed)
    records = as_records(batch_of(drawn(chance)))
    data = bytearray(records.data)
    for _flip in range(chance.randrange(4)):
        data[chance.choice(records.column(kernels.START)) + chance.randrange(30)] ^= 1 << chance.randrange(8)
    data = bytes(data[: chance.choice((len(data), chance.randrange(len(data))))])

    def outcome(engine):
        try:
            return [number for one in blocks.Block("msgs/1.blk", data, engine).records() for number in one.rows]
        except FormatError as error:
            return error.message, error.place

    assert outcome(engine) == outcome(engines.PYTHON)


@given(st.integers(0, 2**32))
def test_interleaved_parts(seed):
    chance = random.Random(seed)
    messages, sides = drawn(chance), ([], [])
    for one in messages:
        chance.choice(sides).append(one)
    parts = [iter([batch_of(side[at : at + 3]) for at in range(0, len(side), 3)]) for side in sides]
    assert list(messages_of(_merged(parts))) == messages


TOKENS = st.lists(st.sampled_from(["a", "b", "*", ">", "$(", "", "\n"]), min_size=1, max_size=3).map(".".join)


@given(st.sets(TOKENS, min_size=20), TOKENS)
def test_many_subjects_match_like_one(subjects, pattern):
    assert matching({one.encode() for one in subjects}, pattern) == {
        one.encode() for one in subjects if matches(one, pattern)
    }


def test_an_index_with_three_million_subjects():
    reader = index.IndexReader(engines.accelerated())
    reader.feed(writers.v1_index(first=3, last=9)[:-24] + varint.write_uvarint(3_000_000))
    table = b"\x14$KV.users.user.12345\1\1" * 3_000_000 + bytes(2 + 16)
    for pos in range(0, len(table), 1 << 20):
        reader.feed(table[pos : pos + (1 << 20)])
    assert reader.finish()[0].subjects == 3_000_000


@pytest.mark.parametrize("v1", [None, StreamMeta({"name": "S"})], ids=["V2", "V1"])
def test_untouched_frames_are_copied(tmp_path, monkeypatch, v1):
    plain, packed = tmp_path / "plain", tmp_path / "packed"
    messages = [(number, "s", b"", b"%d" % number * 500) for number in range(1, 2001)]
    plain.write_bytes(s2.encode_stored(writers.v2_raw(messages)))
    with packed.open("wb") as file:
        rewrite(open_snapshot(plain), Selection(), "move", file, 1, v1=v1)
    assert packed.stat().st_size < plain.stat().st_size / 5
    monkeypatch.setattr(s2, "snappy", lambda: None)
    rewrite(open_snapshot(packed), Selection(until_seq=1990), "move", out := io.BytesIO(), 1, v1=v1)
    assert sum(one.kind == s2.COMPRESSED for one in s2.FrameParser().feed(out.getvalue())) >= 2
    plain.write_bytes(out.getvalue())
    assert [one.payload for one in open_snapshot(plain).messages()] == [one[3] for one in messages[:1990]]
