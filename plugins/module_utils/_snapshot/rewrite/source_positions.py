# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sets back the positions in copied messages whose source ends earlier. A server goes on behind the last of them."""

from __future__ import annotations

import dataclasses
import typing as t

from ..batch import Batch
from ..reader import Snapshot
from ..sources import HEADER, Copied, parse_source, with_position
from ..v2.reader import Message
from ..v2.scanner import batch_of

if t.TYPE_CHECKING:
    from ..codec.s2 import Stop


@dataclasses.dataclass(frozen=True)
class _SetBack(Snapshot):
    inner: Snapshot | None = None
    ends: t.Mapping[str, int] = dataclasses.field(default_factory=dict)

    def batches(self, stop: Stop = None) -> t.Iterator[Batch]:
        for batch in self.inner.batches(stop) if self.inner else ():
            yield (
                batch_of(map(self._edited, batch.messages()), batch.engine) if batch.may_have_header(HEADER) else batch
            )

    def _edited(self, message: Message) -> Message:
        parsed = parse_source(message.header) if message.header else None
        end = self.ends.get(parsed[0]) if parsed else None
        if parsed and end is not None and parsed[1].sequence > end:
            return message._replace(header=with_position(message.header, Copied(end, parsed[1].identity)))
        return message


def set_back(snapshot: Snapshot, ends: t.Mapping[str, int], last_seq: int) -> Snapshot:
    """The same messages. None names a position behind the end of its source. `ends`: by source keys.

    `last_seq`: the stream ends there at least, with deleted messages. These make room for placeholders.
    """
    state = snapshot.state.replace(last_seq=max(snapshot.state.last_seq, last_seq))
    return _SetBack(snapshot.path, snapshot.format, state, snapshot.consumers, inner=snapshot, ends=ends)
