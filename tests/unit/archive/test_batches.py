# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Every engine selects and encodes the same messages as a list comprehension does."""

import base64
import contextlib
import datetime
import io
import json
import random
from unittest import mock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.subjects import matches, matching
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.batch import messages_of
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check import engine as engines
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check import quick
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec import json_kernel, kernels, s2, varint
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.errors import FormatError
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.json_lines import encode_lines
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.reader import open_snapshot
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.combine import _merged
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.cut import rewrite
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.selection import Selection
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.stream_meta import StreamMeta
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v1 import blocks, index, writer
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import (
    MAGIC,
    STATE_NAME,
    Message,
    write_entry,
)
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


INTERPRETED = Interpreted("interpreted", {one.__name__: one for one in (*kernels.KERNELS, *json_kernel.KERNELS)})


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
        assert part.distinct_subjects() == {one.subject.encode(errors="surrogateescape") for one in wanted}
        assert part.ranges == Ranges.of(one.sequence for one in wanted)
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


def test_subjects_that_share_a_hash_are_distinct(engine):
    subjects = [f"k.{number % 6000}" for number in range(12_000)]
    batch = batch_of([Message(at, 1, one, b"", 0, b"") for at, one in enumerate(subjects, 1)], engine)
    assert batch.distinct_subjects() == set(map(str.encode, subjects))


@settings(deadline=None, max_examples=150)
@given(seed=st.integers(0, 2**32))
def test_a_quick_check_that_skims_reports_the_same(engine, seed):
    chance = random.Random(seed)
    messages = drawn(chance)
    state = {"messages": len(messages), "first_seq": 1, "last_seq": messages[-1].sequence}
    head, batch = MAGIC + write_entry(STATE_NAME, 1, 0, b"", json.dumps(state).encode()), batch_of(messages)
    body = bytearray(batch.data)
    for _flip in range(chance.randrange(3)):
        body[chance.choice(batch.column(kernels.START)) + chance.randrange(14)] ^= 1 << chance.randrange(8)
    data = s2.encode_stored(head + body + bytes(5), chance.choice((1000, 1 << 16)))

    def report(least):
        with mock.patch.multiple(quick, _WORTH_SKIMMING=least, loaded=lambda: engine):
            check = quick.QuickCheck()
            check.feed(data)
            return check.finish()

    assert report(0) == report(1 << 30)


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


def test_no_v1_block_spans_many_sequences(tmp_path):
    """A server keeps an entry for each sequence of a block, also for the missing ones."""
    messages = [Message(number * 40_000, writers.TIME, "a", b"", 0, b"") for number in range(1, 20)]
    with open(tmp_path / "v1", "wb") as file:
        out = writer.V1Writer(file, StreamMeta({"name": "S"}), writers.TIME)
        for part in (messages[:1], messages[1:2], messages[2:]):
            out.batch(batch_of(part))
        out.finish({"last_seq": messages[-1].sequence}, ())
    found = [next(block.records()) for block in blocks.read_blocks(tmp_path / "v1", None, 0)]
    assert list(messages_of(found)) == messages
    assert max(one.last - one.first for one in found) <= 100_000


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


def as_json(one):
    whole = datetime.datetime(1970, 1, 1) + datetime.timedelta(seconds=one.time_ns // 10**9)
    line = {
        "subject": one.subject.encode(errors="surrogateescape").decode(errors="replace"),
        "seq": one.sequence,
        **{
            name: base64.b64encode(value).decode()
            for name, value in (("hdrs", one.header), ("data", one.payload))
            if value
        },
        "time": whole.isoformat() + f".{one.time_ns % 10**9:09d}".rstrip("0").rstrip(".") + "Z",
    }
    with contextlib.suppress(UnicodeDecodeError):
        line["text"] = one.payload.decode()
    return line


_EDGES = (b"\xc0\x80", b"\xe0\x9f\xbf", b"\xed\xa0\x80", b"\xf0\x8f\xbf\xbf", b"\xf4\x90\x80\x80", b"\xe2\x80", b"\x80")
_CHARACTERS = st.text(max_size=5) | st.text('"\\\b\t\n\v\f\r\0\x1f\x7f\x80\x85\u2028\u2029\u07ff\u0800\uffff\U0010ffff')
_BYTES = st.lists(_CHARACTERS.map(str.encode) | st.sampled_from(_EDGES) | st.binary(max_size=4), max_size=3).map(
    b"".join
)
# Any time, whole seconds, and the days around leap days and new years.
_TIMES = st.one_of(
    st.integers(1, 2**63 - 1),
    st.integers(1, 2**33).map(lambda one: one * 10**9),
    st.builds(
        lambda year, month, days: (
            int(datetime.datetime(year, month, 1, tzinfo=datetime.timezone.utc).timestamp() - days * 86400) * 10**9
        ),
        st.sampled_from([2000, 2027, 2028, 2100]),
        st.sampled_from([1, 3]),
        st.integers(0, 2),
    ),
)


@settings(deadline=None, max_examples=200)
@given(
    rows=st.lists(st.tuples(_TIMES, _BYTES, _BYTES, _BYTES), min_size=1, max_size=3),
    digits=st.integers(0, 18),
    v1=st.booleans(),
)
def test_json_lines(engine, rows, digits, v1):
    messages = [
        Message(
            max(10**digits - 1, 1) + at, time, f"a{subject.decode(errors='surrogateescape')}", header, len(data), data
        )
        for at, (time, subject, header, data) in enumerate(rows)
    ]
    batch = batch_of(messages, engine)
    lines = b"".join(encode_lines([as_records(batch) if v1 and digits < 16 else batch]))
    assert [json.loads(one) for one in lines.decode().splitlines()] == list(map(as_json, messages))
    assert lines == next(encode_lines([batch_of(messages)])), (
        "a host with numba would rewrite the export of one without"
    )
