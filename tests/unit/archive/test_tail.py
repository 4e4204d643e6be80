# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup with increments gives back each moment of a stream, exactly."""

from __future__ import annotations

import dataclasses
import random
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import format_ns
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec.s2 import (
    decode_frame,
    encode_stored,
    frames_of,
    stored_frames,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.errors import FormatError
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.chain import open_chain
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.join import (
    MOST_FILES,
    count_to_join,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.reader import (
    Deletions,
    Moment,
    last_moment,
    read_moments,
    read_tail,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.writer import TailWriter
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.cut import rewrite
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.selection import Selection
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import (
    MAGIC,
    EntryParser,
    Message,
    write_entry,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.scanner import batch_of
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.writer import V2Writer
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st


@dataclasses.dataclass
class Stream:
    """A model of a stream. Its clock goes on by one with each step."""

    messages: dict[int, Message] = dataclasses.field(default_factory=dict)
    last: int = 0
    clock: int = 0

    def publish(self, count: int) -> None:
        for _one in range(count):
            self.last += 1
            self.clock += 1
            payload = b"x" * (self.last % 50)
            header = b"NATS/1.0\r\nA: b\r\n\r\n" if self.last % 3 else b""
            self.messages[self.last] = Message(
                self.last, self.clock, f"s.{self.last % 4}", header, len(payload), payload
            )

    def delete(self, random_: random.Random, share: float) -> None:
        self.clock += 1
        self.messages = {number: one for number, one in self.messages.items() if random_.random() >= share}

    @property
    def state(self) -> dict[str, Any]:
        return {
            "messages": len(self.messages),
            "first_seq": min(self.messages, default=self.last + 1),
            "last_seq": self.last,
        }

    def moment(self, after: int, count: int) -> Moment:
        first = self.state["first_seq"]
        gone = Ranges.of(number for number in range(first, self.last + 1) if number not in self.messages)
        self.clock += 1
        consumer = {"name": "c", "config": {"durable_name": "c"}, "ack_floor": {"consumer_seq": 1, "stream_seq": 1}}
        return Moment(
            self.clock, after, count, {"name": "S"}, StreamState(self.state), ({**consumer, "in_archive": True},), gone
        )


def base(stream: Stream, path: Path) -> None:
    with path.open("wb") as file:
        writer = V2Writer(file, (), 1)
        for message in stream.messages.values():
            writer.batch(batch_of([message]))
        writer.finish(stream.state, ())


def increment(stream: Stream, after: int, path: Path) -> Moment:
    new = [message for number, message in stream.messages.items() if number > after]
    with path.open("wb") as file:
        writer = TailWriter(file)
        writer.messages(new)
        moment = stream.moment(after, len(new))
        position = writer.finish(moment)
    assert last_moment(path, position) == moment
    return moment


@pytest.mark.parametrize("first", [1, 16_000, 2**21 - 1500, 2**63 - 1500])
@pytest.mark.parametrize("time_ns", [-3000, 1_800_000_000_123_456_789, 2**62 - 10**9])
def test_batches_are_encoded_like_single_messages(tmp_path: Path, first: int, time_ns: int) -> None:
    messages = [
        Message(first + at, time_ns + 999_331 * at, "s.\udcff" * (1 + at % 50), b"h" * (at % 3 * 70), at, b"x" * at)
        for at in range(1400)
    ]
    with (tmp_path / "tail").open("wb") as file:
        writer = TailWriter(file)
        writer.messages(messages)
        writer.finish(Stream(last=messages[-1].sequence).moment(0, len(messages)))
    assert [one for batch in list(read_tail(tmp_path / "tail"))[:-1] for one in batch.messages()] == messages


@pytest.mark.parametrize("pending", [3, 1000])
def test_deltas_add_up(pending: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(f"{Deletions.__module__}._MOST_PENDING", pending)
    stream, random_, deletions, gone = Stream(), random.Random(1), Deletions(), Ranges()
    for number in range(50):
        stream.publish(20)
        stream.delete(random_, 1 if number == 20 else 0.1)
        moment = stream.moment(0, 0)
        delta, gone = dataclasses.replace(moment, gone=moment.gone.without(gone), delta=True), moment.gone
        deletions.add(delta if number % 17 else moment)
        if number % 5 == 0:
            assert deletions.resolved() == moment
    with pytest.raises(FormatError, match="message count"):
        Deletions().add(delta).resolved()


STEPS = st.lists(st.tuples(st.integers(0, 8), st.sampled_from([0, 0, 0.3, 1])), min_size=1, max_size=6)


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=25)
@given(steps=STEPS, seed=st.integers(0, 99))
def test_each_moment_comes_back(tmp_path: Path, steps: list[tuple[int, float]], seed: int) -> None:
    stream, random_ = Stream(), random.Random(seed)
    stream.publish(5)
    stream.delete(random_, 0.2)
    data = tmp_path / "base"
    base(stream, data)
    after = stream.last
    tails, last, seen = [], after, []
    for number, (count, share) in enumerate(steps):
        stream.publish(count)
        stream.delete(random_, share)
        tails.append(tmp_path / str(number))
        moment = increment(stream, last, tails[-1])
        last = stream.last
        seen.append((moment.time_ns, dict(stream.messages)))
        newest = open_chain(data, after, tails)
        assert {one.sequence: one for one in newest.messages()} == stream.messages
        assert newest.state == stream.state
        assert [one.name for one in newest.consumers] == ["c"]
    for time_ns, messages in seen:
        archive = open_chain(data, after, tails, until_ns=time_ns)
        assert {one.sequence: one for one in archive.messages()} == messages


def test_between_two_moments_nothing_is_left_out(tmp_path: Path) -> None:
    """Of a message that was deleted, nobody knows when. So it is there until the next moment."""
    stream = Stream()
    stream.publish(3)
    base(stream, tmp_path / "base")
    stream.publish(2)
    first = increment(stream, 3, tmp_path / "0")
    stream.publish(1)
    between = stream.clock
    del stream.messages[2]
    stream.publish(1)
    increment(stream, 5, tmp_path / "1")
    archive = open_chain(tmp_path / "base", 3, [tmp_path / "0", tmp_path / "1"], until_ns=between)
    assert [one.sequence for one in archive.messages() if one.time_ns <= between] == [1, 2, 3, 4, 5, 6]
    assert archive.before == first


@pytest.mark.parametrize(("until_ns", "last"), [(6, 3), (8, 5)])
def test_a_moment_keeps_the_time_of_a_last_message_that_is_gone(tmp_path: Path, until_ns: int, last: int) -> None:
    """That time tells how far the stream had copied its sources. An earlier one brings finished jobs back."""
    stream, times = Stream(), {}
    stream.publish(1)
    base(stream, tmp_path / "base")
    for after in (1, 3):
        stream.publish(2)
        times[stream.last] = format_ns(stream.clock)
        stream.messages = {1: stream.messages[1]}
        stream.clock += 1
        moment = stream.moment(after, 0)
        with (tmp_path / str(after)).open("wb") as file:
            TailWriter(file).finish(dataclasses.replace(moment, state=moment.state.replace(last_ts=times[stream.last])))
    archive = open_chain(tmp_path / "base", 1, [tmp_path / "1", tmp_path / "3"], until_ns=until_ns).at(until_ns)
    state = rewrite(archive, Selection(until_ns=until_ns), "move", None, 1).state
    assert (state["last_seq"], state["last_ts"]) == (last, times[last])


def test_an_empty_queue_does_not_begin_again(tmp_path: Path) -> None:
    """Between the full backup and the first increment, new messages must not get the sequences of old ones."""
    stream = Stream()
    stream.publish(3)
    stream.messages.clear()
    with (tmp_path / "base").open("wb") as file:
        V2Writer(file, (), 1).finish({**stream.state, "last_ts": format_ns(3)}, ())
    stream.publish(2)
    increment(stream, 3, tmp_path / "0")
    for until_ns, last in ((2, 0), (3, 3), (4, 4), (9, 5)):
        archive = open_chain(tmp_path / "base", 3, [tmp_path / "0"], until_ns=until_ns)
        assert rewrite(archive, Selection(until_ns=until_ns), "move", None, 0).state["last_seq"] == last


def test_damage_is_found(tmp_path: Path) -> None:
    stream = Stream()
    base(stream, tmp_path / "base")
    stream.publish(9)
    increment(stream, 0, tmp_path / "0")
    whole = (tmp_path / "0").read_bytes()
    stream.publish(1)
    increment(stream, 9, tmp_path / "1")
    for damaged, error in ((whole[:-9], "s2_truncated"), (whole.replace(b"xxx", b"xyx", 1), "s2_checksum")):
        (tmp_path / "0").write_bytes(damaged)
        with pytest.raises(FormatError) as failed:
            list(read_moments(tmp_path / "0", 0))
        assert failed.value.error == error
    with pytest.raises(FormatError, match=r"after sequence 9\b.* 8\b"):
        list(read_moments(tmp_path / "1", 8))
    # An increment is missing: the state counts more messages than there are.
    with pytest.raises(FormatError) as failed:
        list(open_chain(tmp_path / "base", 9, [tmp_path / "1"]).messages())
    assert failed.value.error == "chain_incomplete"


@given(st.lists(st.integers(1, 10_000_000), min_size=1, max_size=300))
def test_the_number_of_files_stays_small(sizes: list[int]) -> None:
    files: list[int] = []
    for size in sizes:
        joined = count_to_join(files, size, 1 << 30)
        files = [*files[: len(files) - joined], sum(files[len(files) - joined :]) + size]
    assert len(files) <= MOST_FILES
    assert sum(files) == sum(sizes)
    assert all(7 * one > sum(files[number + 1 :]) for number, one in enumerate(files[:-1]))


@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=60, deadline=None)
@given(counts=st.lists(st.integers(0, 30), min_size=1, max_size=6), block=st.integers(1, 500))
def test_moments_are_found_without_their_messages(tmp_path: Path, counts: list[int], block: int) -> None:
    stream, path = Stream(), tmp_path / "0"
    with path.open("wb") as file:
        writer, last = TailWriter(file), 0
        for count in counts:
            stream.publish(count)
            writer.messages(message for number, message in stream.messages.items() if number > last)
            writer.finish(stream.moment(last, count))
            last = stream.last
    path.write_bytes(encode_stored(b"".join(decode_frame(frame) for frame in frames_of(path)), block))
    assert list(read_moments(path, 0)) == [one for one in read_tail(path, 0) if isinstance(one, Moment)]


@pytest.mark.parametrize(
    "change",
    [
        {"consumers": ({"name": "c", "in_archive": True},)},
        {"consumers": ("c",)},
        {"config": []},
        {"state": {"first_seq": 1, "last_seq": 1}},
        {"state": {"messages": -1, "first_seq": 1, "last_seq": 1}},
        {"after": True},
    ],
)
def test_a_moment_with_other_types_is_refused(change: dict[str, Any]) -> None:
    moment = dataclasses.replace(Stream(last=1).moment(0, 0), **change)
    (entry,) = EntryParser().feed(MAGIC + moment.dump())
    with pytest.raises(FormatError, match="read a recovery point") as failed:
        Moment.load(entry)
    assert failed.value.error == "tail_invalid"


def entry_of(sequence: int) -> bytes:
    return write_entry(b"s", 1, sequence, b"", b"x")


def ending(last: int, messages: int) -> bytes:
    """The moment of an increment after sequence 3."""
    return Stream(last=last).moment(3, messages).dump()


@pytest.mark.parametrize("read", [read_tail, read_moments])
@pytest.mark.parametrize(
    ("entries", "words"),
    [
        (entry_of(3) + ending(4, 1), r"sequence 3 .*after 3"),
        (write_entry(b"state.json", 1, 0, b"", b"{}"), "neither a message"),
        (entry_of(4), r"not end .*recovery point"),
        (entry_of(4) + ending(5, 2), r"message count of 1\b.* 2\b"),
        (entry_of(5) + ending(4, 1), r"sequence 4\b.*last message"),
    ],
    ids=["again", "stranger", "no end", "count", "too short"],
)
def test_an_increment_that_contradicts_itself_is_refused(tmp_path: Path, read: Any, entries: bytes, words: str) -> None:
    (tmp_path / "0").write_bytes(encode_stored(MAGIC + entries, 1000))
    with pytest.raises(FormatError, match=words) as failed:
        list(read(tmp_path / "0", 3))
    assert failed.value.error == "tail_invalid"


def test_a_chain_needs_its_moments(tmp_path: Path) -> None:
    base(Stream(), tmp_path / "base")
    with pytest.raises(FormatError, match="no incremental backup"):
        open_chain(tmp_path / "base", 0, [])
    with (tmp_path / "0").open("wb") as file:
        TailWriter(file)
        position = file.tell()
        file.writelines(stored_frames(entry_of(1)))
    with pytest.raises(FormatError, match="last recovery point"):
        open_chain(tmp_path / "base", 0, [tmp_path / "0"], newest=(1, position))


def test_a_message_that_came_during_the_backup_is_there_once(tmp_path: Path) -> None:
    stream = Stream()
    stream.publish(4)
    base(stream, tmp_path / "base")
    increment(stream, 3, tmp_path / "0")
    assert [one.sequence for one in open_chain(tmp_path / "base", 3, [tmp_path / "0"]).messages()] == [1, 2, 3, 4]


@pytest.mark.parametrize(
    ("entries", "error"),
    [
        (entry_of(5) + entry_of(4), "v2_sequence"),
        (b"\xff" * 60, "v2_entry_invalid"),
        (bytes((1, 1, 4, 0)) + b"\xff\xff\xff\x7f", "v2_entry_invalid"),
    ],
    ids=["order", "endless number", "huge payload"],
)
def test_the_quick_reader_refuses_impossible_entries(tmp_path: Path, entries: bytes, error: str) -> None:
    (tmp_path / "0").write_bytes(encode_stored(MAGIC + entries))
    with pytest.raises(FormatError) as failed:
        list(read_moments(tmp_path / "0", 3))
    assert failed.value.error == error
