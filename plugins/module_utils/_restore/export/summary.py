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
from ..._snapshot.v2.encode import Columns
from ..keys.value import operation
from .lines import encode_lines

#: Subjects with a count of their own, and listed messages.
MOST_SUBJECTS, MOST_LISTED = 10_000, 1_000
# Bytes of headers and payloads in a result: of one message, and of all.
_MOST_SHOWN, _ALL_SHOWN = 64 << 10, 1 << 20


class Summary:
    """Lists the first `limit` messages, or with `revisions` the last ones. `show`: with headers and payloads."""

    def __init__(self, limit: int, *, show: bool, revisions: bool = False) -> None:
        self._limit, self._show, self._revisions = limit, show, revisions
        self._subjects = collections.Counter[bytes]()
        self._listed = collections.deque[tuple[Json, Columns | None]](maxlen=limit)
        self.count = 0

    def add(self, messages: Columns) -> Columns:
        """Take the next messages, and return them."""
        subjects, number = self._subjects, len(messages.sequences)
        if len(subjects) < MOST_SUBJECTS:
            subjects.update(messages.subjects)
            while len(subjects) > MOST_SUBJECTS:
                subjects.popitem()  # the newest one, so the remaining counts stay exact
        else:
            subjects.update(filter(subjects.__contains__, messages.subjects))
        last, first = range(max(number - self._limit, 0), number), range(min(number, self._limit - self.count))
        for index in last if self._revisions else first:
            self._list(Columns._make(column[index : index + 1] for column in messages))
        self.count += number
        return messages

    def _list(self, one: Columns) -> None:
        entry = {
            "subject": one.subjects[0].decode(errors="replace"),
            "seq": one.sequences[0],
            "time": format_ns(one.times[0]),
            "size": len(one.payloads[0]),
            **({"operation": operation(one.headers[0])} if self._revisions else {}),
        }
        self._listed.append((entry, one if self._show and one.size <= _MOST_SHOWN else None))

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

    def _entries(self, listed: t.Sequence[tuple[Json, Columns | None]]) -> t.Iterator[Json]:
        totals = itertools.accumulate(one.size if one else 0 for _entry, one in listed)
        for (entry, one), total in zip(listed, totals):
            if one and total <= _ALL_SHOWN:
                yield {**entry, **json.loads(encode_lines(one))}
            else:
                yield {**entry, "payload_omitted": True} if self._show else entry
