# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read any snapshot through one interface: state, consumers, and every message in order."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

from .._nats.model import StreamState
from .batch import Batch, messages_of, sequences_of
from .check.engine import Engine, cached, choose
from .codec.highway import key_of
from .codec.s2 import Path, Stop, frames_of
from .data import MOST_CONFIG, Allowance, Metadata, allowance, size_of, too_large
from .errors import FormatError
from .ranges import HIGHEST, Ranges
from .v1.blocks import Block, block_number, only_messages, read_blocks, without_index
from .v1.checksums import CHECKSUM_COST, damaged
from .v1.index import IndexReader, StreamIndex, decode_early
from .v1.reader import BLOCK_INDEX, INDEX, OWNER, TarWalker, decode_consumer_positions, decode_json
from .v1.rebuild import rebuilt
from .v2.reader import MAGIC, Message
from .v2.scanner import SnapshotScanner

_MOST_META = 32 * 1024 * 1024
# Maximum memory for each byte of a consumer's positions, with one object for each message.
_POSITION_COST = 120


@dataclass(frozen=True)
class Consumer:
    """A consumer with everything that the snapshot has.

    - config: as in the JetStream API.
    - state: "delivered" and "ack_floor", each with "consumer_seq" and "stream_seq".
    - state can also have "pending" {stream sequence: {"Sequence", "Timestamp"}} and "redelivered" {stream sequence:
      times}.
    - doubt: what nobody knows about this state, for people.
    """

    name: str
    config: dict[str, Any]
    state: dict[str, Any]
    doubt: str = field(default="", compare=False)


@dataclass
class Omitted:
    """The messages that a snapshot's state counts, and that reading it did not return. `sequences` can be unknown.

    A server goes on counting a message that is corrupt on its disk. It leaves it out of a V2 snapshot, and copies it
    into a V1 snapshot with its wrong checksum.
    """

    count: int = 0
    sequences: Ranges = field(default_factory=Ranges)

    def set(self, sequences: Ranges) -> None:
        """Record exactly these."""
        self.count, self.sequences = sequences.count, sequences


@dataclass(frozen=True)
class Snapshot:
    """An opened snapshot. Only its head is in memory. Its messages can be read repeatedly.

    - format: "V1" or "V2".
    - state: with the names of the JetStream API, or empty if unreadable.
    - config: of the stream, V1 only.
    - index: V1 only, None if unreadable. Then tombstones has the deleted messages.
    - known: bytes of the stream, by its state. They limit how much is decoded.
    - knows_deleted: False if messages can return that the stream had deleted, because a server's index is missing.
    - least: the stream certainly reached this sequence at the wanted moment. least_ns: when it did.
    - rebuilt: index and state follow from the messages, because the server's index is older than they are.
    - signed_as: V1 only, the stream name in the checksums of its records.
    - edit: changes each batch that is read. Then no block can be copied unread.
    - checks: V1 only, leave out the records with a wrong checksum. Written into a new snapshot, such a record would
      pass for intact, or make the server drop the rest of its block.
    - omitted: known after all messages were read. Copies of a snapshot share it.
    """

    path: Path
    format: str
    state: StreamState
    consumers: tuple[Consumer, ...]
    config: dict[str, Any] | None = None
    index: StreamIndex | None = None
    tombstones: frozenset[int] = frozenset()
    known: int = 0
    knows_deleted: bool = True
    least: int = 0
    least_ns: int = 0
    edit: Callable[[Batch], Batch] | None = None
    rebuilt: bool = False
    signed_as: str = ""
    checks: bool = False
    omitted: Omitted = field(default_factory=Omitted, compare=False)

    @property
    def end_for_consumers(self) -> int:
        """The last sequence of the stream when the states of its consumers were taken."""
        return self.state.last_seq

    @property
    def engine(self) -> Engine:
        """The engine for reading all messages."""
        return choose(max(self.known, size_of(self.path)) * (CHECKSUM_COST if self.checks else 1))

    def batches(self, stop: Stop = None) -> Iterator[Batch]:
        """Return every message by rising sequence. No batch is empty. Raises FormatError for damage, and OSError.

        stop is called now and then; if it returns True, the walk ends early.
        """
        return map(self.edit, self._stored(stop)) if self.edit else self._stored(stop)

    def messages(self, payloads: bool = True, stop: Stop = None) -> Iterator[Message]:
        """The same one by one, which is much slower. Without payloads, these are None."""
        return messages_of(self.batches(stop), payloads)

    def _stored(self, stop: Stop) -> Iterator[Batch]:
        state, found = self.state, 0
        for batch in self._in_file(stop):
            found += len(batch)
            yield batch
        if self.format == "V2" and found < state.messages and not (stop is not None and stop()):
            span = Ranges.span(state.first_seq, state.last_seq)
            if span.count == state.messages:
                self.omitted.set(span.without(sequences_of(self._in_file(stop))))
            else:
                self.omitted.count = state.messages - found

    def _in_file(self, stop: Stop) -> Iterator[Batch]:
        if self.format == "V2":
            yield from SnapshotScanner(self.engine).read(self.path, stop, allowance(self.path, self.known))
            return
        last = 0
        for block in read_blocks(self.path, stop, self.known, self.engine):
            for batch in self.live_in(block):
                if batch.first <= last:
                    message = f"sequence {batch.first} is out of order after {last}"
                    raise FormatError("v1_sequence", message, f"member {block.name}")
                last = batch.last
                yield batch

    def live_in(self, block: Block) -> Iterator[Batch]:
        """The messages of a V1 block that are part of the stream, by the index, or else by the tombstones."""
        for batch in map(only_messages, block.records(self.signed_as)):
            wrong = damaged(batch, key_of(self.signed_as, block.number)) if self.checks else []
            if len(wrong) == len(batch) > 1:
                wrong = []  # that is no flipped bit: the server has used another key
            if self.index is not None:
                batch = self.index.of(block.number).live(batch, self.index.first_seq)
            else:
                batch = batch.between(self.state.first_seq, HIGHEST)
                batch = batch.where(one not in self.tombstones for one in batch.sequences) if self.tombstones else batch
            if wrong:
                corrupt = sequences_of((batch.among(Ranges.of(wrong)),))
                self.omitted.set(self.omitted.sequences.joined(corrupt))
                batch = batch.without(corrupt)
            if batch:
                yield batch


def open_snapshot(path: Path, stop: Stop = None, known: int = 0) -> Snapshot:
    """Read the head of a snapshot. known: bytes of the stream, by its state.

    Raises FormatError for damage, and OSError.
    """
    # Only a few blocks are decoded, so this is never worth compiling.
    engine, head = cached(max(known, size_of(path))), b""
    for frame in frames_of(path, stop):
        head += engine.decode(frame)
        if len(head) >= len(MAGIC):
            break
    return _open_v2(path, known, engine) if head.startswith(MAGIC) else _open_v1(path, stop, known, engine)


def _open_v2(path: Path, known: int, engine: Engine) -> Snapshot:
    scanner = SnapshotScanner(engine, whole=True)
    order, consumers = scanner.order, []
    for frame in frames_of(path, None, allowance(path, known)):
        if next(scanner.batches(frame), None) or order.end is not None:
            break
    else:
        scanner.finish()
    for one, content in zip(order.consumers, order.contents):
        if (one.state or {}).get("num_ack_pending") is None:
            raise too_large(f"the state of consumer {one.name[:200]!r} is too large", scanner.place())
        consumers.append(Consumer(one.name, content["config"], content["state"]))
    return Snapshot(path, "V2", StreamState(order.state or {}), tuple(consumers), known=known)


def _open_v1(path: Path, stop: Stop, known: int, engine: Engine) -> Snapshot:
    found: dict[str, bytes] = {}
    held = Allowance(_MOST_META)

    def wants(name: str, size: int) -> int:
        wanted = name == "meta.inf" or (name.startswith("obs/") and name.endswith(("/meta.inf", "/o.dat")))
        wanted = wanted or bool(BLOCK_INDEX.fullmatch(name))
        if wanted:
            held.take(size + len(name), f"member {name[:200]}")
        return min(size, _MOST_META) if wanted else 0

    reader = IndexReader(engine)
    walker, ours, early, time_ns = TarWalker(wants, reader.feed), False, False, 0
    for frame in frames_of(path, stop, allowance(path, known)):
        for member in walker.feed(frame.raw_length, lambda frame=frame: engine.decode(frame)):  # type: ignore[misc]
            if member.head or member.name == INDEX:
                found[member.name] = member.head
            ours, time_ns = member.owner == OWNER, time_ns or member.mtime_ns
            early = early or (INDEX in found and block_number(member.name) is not None)
    walker.finish()
    try:
        config = decode_json(found["meta.inf"], MOST_CONFIG) if "meta.inf" in found else None
    except ValueError as error:
        raise FormatError("meta_invalid", f"cannot read the stream configuration: {error}", "meta.inf") from None
    of_blocks = {int(match[1]): data for name, data in found.items() if (match := BLOCK_INDEX.fullmatch(name))}
    index: StreamIndex | None = None
    state: dict[str, Any] = {}
    tombstones: frozenset[int] = frozenset()
    try:
        if early or of_blocks:
            older = decode_early(reader, of_blocks)
            index, state = rebuilt(path, older, config or {}, time_ns, stop, known)
        else:
            index, state = reader.finish()
    except ValueError:
        tombstones, counted = without_index(path, stop, known)
        state = counted if ours else {}
    consumers = tuple(_v1_consumers(found))
    state = {**state, "consumer_count": len(consumers)}
    knows_deleted, anew = index is not None or ours, index is not None and (early or bool(of_blocks))
    return Snapshot(
        path,
        "V1",
        StreamState(state),
        consumers,
        config,
        index,
        tombstones,
        known,
        knows_deleted,
        rebuilt=anew,
        signed_as=str((config or {}).get("name") or ""),
    )


def _v1_consumers(found: dict[str, bytes]) -> Iterator[Consumer]:
    metadata = Metadata()
    for member, content in found.items():
        if not member.startswith("obs/") or not member.endswith("/meta.inf"):
            continue
        name = member.split("/")[1]
        try:
            config = metadata.object(content, member)
            positions = found.get(f"obs/{name}/o.dat", b"")
            metadata.take(len(positions) * _POSITION_COST, member)
            state = decode_consumer_positions(positions)
        except ValueError as error:
            raise FormatError("consumer_invalid", f"cannot read consumer {name!r}: {error}", member) from None
        yield Consumer(name, {key: value for key, value in config.items() if key not in ("Created", "Name")}, state)
