# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a stream was like at one moment. It ends the messages of each increment."""

from __future__ import annotations

import json
import zlib
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from ..._shape import schema as s
from ..._shape.document import parse_json
from ..._shape.schema import check
from ..bounds import MOST_METADATA
from ..errors import ArchiveError
from ..ranges import Ranges
from ..v2.entries import Entry, write_entry

NAME = b"moment"
# One million deleted messages, each alone, need this many bytes.
_MOST_GONE = 16 * 1024 * 1024
_MOST_CONTENT = 32 * 1024 * 1024
_PAIR = s.record({"consumer_seq": s.count, "stream_seq": s.count})
_CONSUMER = s.record({"name": s.name, "config": s.mapping, "ack_floor": _PAIR, "in_archive": s.flag})
_CONTENT = s.record(
    {
        "after": s.count,
        "messages": s.count,
        "config": s.mapping,
        "state": s.record({"messages": s.count, "first_seq": s.count, "last_seq": s.count}),
        "consumers": s.listed(_CONSUMER),
    },
    {"sources": s.listed(s.record({"key": s.text, "seq": s.count, "at": s.count, "behind": s.flag}, only=True))},
    only=True,
)


@dataclass(frozen=True)
class Moment:
    """The stream at one moment.

    - time_ns: of the moment, in nanoseconds since 1970.
    - after: the messages of this increment come after this sequence. messages: their number.
    - config, state: as in the JetStream API. consumers, sources: records of them, as in a manifest.
    - gone: the deleted messages between the first and the last sequence.
    """

    time_ns: int
    after: int
    messages: int
    config: dict[str, Any]
    state: dict[str, Any]
    consumers: tuple[dict[str, Any], ...]
    gone: Ranges
    sources: Sequence[dict[str, Any]] = ()

    @property
    def first_seq(self) -> int:
        return int(self.state["first_seq"])

    @property
    def last_seq(self) -> int:
        return int(self.state["last_seq"])

    def holds(self, sequence: int) -> bool:
        """Return whether the stream had this message at the moment."""
        return self.first_seq <= sequence <= self.last_seq and sequence not in self.gone

    def dump(self) -> bytes:
        """Return the moment as an entry."""
        content = {
            "after": self.after,
            "messages": self.messages,
            "config": self.config,
            "state": self.state,
            "consumers": self.consumers,
            **({"sources": self.sources} if self.sources else {}),
        }
        packed = zlib.compress(json.dumps(content, separators=(",", ":")).encode())
        return write_entry(NAME, self.time_ns, 0, zlib.compress(self.gone.dump()), packed)

    @classmethod
    def load(cls, entry: Entry) -> Moment:
        """Read an entry. Raises ArchiveError tail_invalid."""
        try:
            content = parse_json(_unpacked(entry.payload or b"", _MOST_CONTENT), MOST_METADATA)
            check(content, _CONTENT)
            content["consumers"] = tuple(content["consumers"])
            gone = Ranges.load(_unpacked(entry.header or b"", _MOST_GONE))
            return cls(time_ns=entry.time_ns, gone=gone, **content)
        except (ValueError, KeyError, TypeError, zlib.error) as error:
            raise ArchiveError("tail_invalid", f"a moment cannot be read: {error}", entry.place) from None


def _unpacked(data: bytes, most: int) -> bytes:
    parser = zlib.decompressobj()
    content = parser.decompress(data, most)
    if not parser.eof:
        raise ValueError(f"it is cut off, or has more than {most} bytes")
    return content
