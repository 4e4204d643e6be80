# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Counts the exported messages, and keeps a few for the result. Its memory is bounded."""

from __future__ import annotations

import collections
import itertools
import json
import typing as t

from ..._base.times import format_ns
from ..._nats.model import Json
from ..._snapshot.batch import Batch
from ..._snapshot.json_lines import encode_lines
from ..._snapshot.v2.reader import Message
from ..._snapshot.v2.scanner import batch_of
from ..keys.value import operation

#: Subjects with a count of their own, and listed messages.
MOST_SUBJECTS, MOST_LISTED = 10_000, 1_000
# Bytes of headers and payloads in a result: of one message, and of all.
_MOST_SHOWN, _ALL_SHOWN = 64 << 10, 1 << 20


class Summary:
    """Lists the first `limit` messages, or with `revisions` the last ones. `show`: with headers and payloads."""

    def __init__(self, limit: int, *, show: bool, revisions: bool = False) -> None:
        self._limit, self._show, self._revisions = limit, show, revisions
        self._subjects = collections.Counter[bytes]()
        self._listed: collections.deque[tuple[Json, Message | None]] = collections.deque(maxlen=limit)
        self.count = 0

    def add(self, batch: Batch) -> Batch:
        """Take the next messages, and return them."""
        subjects, number = self._subjects, len(batch)
        if len(subjects) < MOST_SUBJECTS:
            subjects.update(batch.subjects)
            while len(subjects) > MOST_SUBJECTS:
                subjects.popitem()  # the newest one, so the remaining counts stay exact
        else:
            subjects.update(filter(subjects.__contains__, batch.subjects))
        wanted = min(number, self._limit if self._revisions else max(self._limit - self.count, 0))
        for one in batch.spans([(number - wanted, number) if self._revisions else (0, wanted)]).messages():
            self._list(one)
        self.count += number
        return batch

    def _list(self, one: Message) -> None:
        entry = {
            "subject": one.subject.encode(errors="surrogateescape").decode(errors="replace"),
            "seq": one.sequence,
            "time": format_ns(one.time_ns),
            "size": one.payload_size,
            **({"operation": operation(one.header)} if self._revisions else {}),
        }
        self._listed.append((entry, one if self._show and _size(one) <= _MOST_SHOWN else None))

    def values(self) -> Json:
        """The fields of the result."""
        subjects = collections.Counter[str]()
        for subject, number in sorted(self._subjects.items()):
            subjects[subject.decode(errors="replace")] += number
        step = -1 if self._revisions else 1
        return {
            "count": self.count,
            "subjects": dict(subjects),
            "on_other_subjects": self.count - sum(subjects.values()),
            "revisions" if self._revisions else "messages": list(self._entries(list(self._listed)[::step]))[::step],
        }

    def _entries(self, listed: t.Sequence[tuple[Json, Message | None]]) -> t.Iterator[Json]:
        totals = itertools.accumulate(_size(one) if one else 0 for _entry, one in listed)
        for (entry, one), total in zip(listed, totals):
            if one and total <= _ALL_SHOWN:
                yield {**entry, **json.loads(b"".join(encode_lines([batch_of([one])])))}
            else:
                yield {**entry, "payload_omitted": True} if self._show else entry


def _size(one: Message) -> int:
    return len(one.header) + one.payload_size
