# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read any snapshot through one interface: state, consumers, and every message in order."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any

from .._nats.model import StreamState
from .codec.s2 import Decode, Path, Stop, decode_frame, frames_of
from .data import MOST_CONFIG, Allowance, Metadata, allowance, too_large
from .errors import FormatError
from .v1.blocks import block_number, live, parsed, without_index
from .v1.index import StreamIndex, decode_blocks, decode_early
from .v1.reader import BLOCK_INDEX, OWNER, TarWalker, decode_consumer_positions, decode_index, decode_json
from .v1.rebuild import rebuilt
from .v2.reader import MAGIC, Message, read_entries, subject_text, walk

_MOST_META = 32 * 1024 * 1024
# Maximum memory for each byte of a consumer's positions, with one object for each message.
_POSITION_COST = 120
_INDEX = "msgs/index.db"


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
    - decode: decodes the blocks with its messages.
    - edit: changes each message that is read. Then none of its blocks can be copied.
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
    decode: Decode = decode_frame
    edit: Callable[[Message], Message] | None = None
    rebuilt: bool = False

    @property
    def end_for_consumers(self) -> int:
        """The last sequence of the stream when the states of its consumers were taken."""
        return self.state.last_seq

    def messages(self, payloads: bool = True, stop: Stop = None) -> Iterator[Message]:
        """Return every message by rising sequence.

        stop is called now and then; if it returns True, the walk ends early.

        Without payloads, the payloads of V2 are None. Raises FormatError for damage, and OSError.
        """
        return map(self.edit, self._stored(True, stop)) if self.edit else self._stored(payloads, stop)

    def _stored(self, payloads: bool, stop: Stop) -> Iterator[Message]:
        if self.format == "V2":
            return walk(
                self.path, payloads=payloads, stop=stop, allowed=allowance(self.path, self.known), decode=self.decode
            )
        return _v1_messages(self, stop)


def open_snapshot(path: Path, stop: Stop = None, known: int = 0) -> Snapshot:
    """Read the head of a snapshot. known: bytes of the stream, by its state.

    Raises FormatError for damage, and OSError.
    """
    head = b""
    for frame in frames_of(path, stop):
        head += decode_frame(frame)
        if len(head) >= len(MAGIC):
            break
    return _open_v2(path, known) if head.startswith(MAGIC) else _open_v1(path, stop, known)


def _open_v2(path: Path, known: int) -> Snapshot:
    consumers: list[Consumer] = []
    state: dict[str, Any] = {}
    for entry, order in read_entries(path, payloads=False, allowed=allowance(path, known)):
        state = order.state or state
        if entry.sequence or entry.is_end:
            for one, content in zip(order.consumers, order.contents):
                if (one.state or {}).get("num_ack_pending") is None:
                    raise too_large(f"the state of consumer {one.name[:200]!r} is too large", entry.place)
                consumers.append(Consumer(one.name, content["config"], content["state"]))
            break
    return Snapshot(path, "V2", StreamState(state), tuple(consumers), known=known)


def _open_v1(path: Path, stop: Stop, known: int) -> Snapshot:
    found: dict[str, bytes] = {}
    held = Allowance(_MOST_META)

    def wants(name: str, size: int) -> int:
        wanted = name in ("meta.inf", _INDEX) or (name.startswith("obs/") and name.endswith(("/meta.inf", "/o.dat")))
        wanted = wanted or bool(BLOCK_INDEX.fullmatch(name))
        if wanted and name != _INDEX:
            held.take(size + len(name), f"member {name[:200]}")
        return min(size, _MOST_META) if wanted else 0

    walker, ours, early, time_ns = TarWalker(wants), False, False, 0
    for frame in frames_of(path, stop, allowance(path, known)):
        for member in walker.feed(frame.raw_length, lambda frame=frame: decode_frame(frame)):  # type: ignore[misc]
            if wants(member.name, member.size):
                found[member.name] = member.head
            ours, time_ns = member.owner == OWNER, time_ns or member.mtime_ns
            early = early or (_INDEX in found and block_number(member.name) is not None)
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
            older = decode_early(found.get(_INDEX, b""), of_blocks)
            index, state = rebuilt(path, older, config or {}, time_ns, stop, known)
        else:
            index, state = decode_blocks(found.get(_INDEX, b"")), decode_index(found[_INDEX])
    except (KeyError, ValueError):
        tombstones, counted = without_index(path, stop, known)
        state = counted if ours else {}
    consumers = tuple(_v1_consumers(found))
    state = {**state, "consumer_count": len(consumers)}
    knows_deleted, anew = index is not None or ours, index is not None and (early or bool(of_blocks))
    return Snapshot(
        path, "V1", StreamState(state), consumers, config, index, tombstones, known, knows_deleted, rebuilt=anew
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


def _v1_messages(snapshot: Snapshot, stop: Stop) -> Iterator[Message]:
    last = 0
    for parser, records in parsed(snapshot.path, stop, snapshot.known, snapshot.decode):
        block = block_number(parser.name) or 0
        for record in records:
            if not live(record, block, snapshot.index, snapshot.tombstones):
                continue
            sequence, time_ns, subject, header, payload, _size = record
            if sequence <= last:
                place = f"member {parser.name}"
                raise FormatError("v1_sequence", f"sequence {sequence} is out of order after {last}", place)
            last = sequence
            yield Message(sequence, time_ns, subject_text(subject), header, len(payload), payload)
        parser.tombstones.clear()
