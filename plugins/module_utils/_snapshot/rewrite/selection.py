# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Select messages of a snapshot. It is apart from cut.py, because every run needs it and few runs cut snapshots."""

from __future__ import annotations

import typing as t
from dataclasses import dataclass, replace

from ..._nats.subjects import matching
from ..ranges import HIGHEST
from .content_filters import ContentFilter, passing

if t.TYPE_CHECKING:
    from ..batch import Batch


@dataclass(frozen=True)
class Selection:
    """The selected messages. Sequences and times (ns) are inclusive; None means no limit.

    subjects: NATS wildcards; an empty tuple selects all.
    """

    since_seq: int | None = None
    since_ns: int | None = None
    until_seq: int | None = None
    until_ns: int | None = None
    subjects: tuple[str, ...] = ()
    exclude: tuple[str, ...] = ()
    content: tuple[ContentFilter, ...] = ()

    @property
    def everything(self) -> bool:
        """Whether all messages are selected."""
        return self == Selection()

    @property
    def filters(self) -> set[str]:
        """The subject, header and payload filters, as `of` names them in `unmatched`."""
        return {*self.subjects, *self.exclude, *(one.key for one in self.content)}

    @property
    def is_partial(self) -> bool:
        """Whether it leaves out messages that the stream had. `until` alone selects an earlier state."""
        return bool(self.filters) or self.since_seq is not None or self.since_ns is not None

    def as_of(self, time_ns: int | None) -> Selection:
        """The selection that ends at this time or earlier."""
        return self if time_ns is None else replace(self, until_ns=min(time_ns, self.until_ns or time_ns))

    def before_end(self, batch: Batch) -> Batch:
        """Return the messages that are not after the last wanted moment."""
        return batch.between(0, HIGHEST if self.until_seq is None else self.until_seq).during(None, self.until_ns)

    def of(self, batch: Batch, unmatched: set[str] | None = None) -> Batch:
        """Return the selected messages. A filter that matches one in the selected time is removed from unmatched."""
        batch = self.before_end(batch).between(self.since_seq or 0, HIGHEST).during(self.since_ns, None)
        if batch and (self.subjects or self.exclude):
            batch = self._by_subject(batch, unmatched)
        return batch.where(passing(self.content, *batch.contents(), unmatched)) if batch and self.content else batch

    def _by_subject(self, batch: Batch, unmatched: set[str] | None) -> Batch:
        present = set(batch.subjects)
        wanted = set() if self.subjects else present.copy()
        for patterns, apply in ((self.subjects, wanted.update), (self.exclude, wanted.difference_update)):
            for pattern in patterns:
                apply(found := matching(present, pattern))
                if found and unmatched:
                    unmatched.discard(pattern)
        return batch if len(wanted) == len(present) else batch.with_subjects(wanted)
