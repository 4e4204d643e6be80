# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes the snapshot of the merged stream: most of it while publishers go on, and its end while they are held."""

from __future__ import annotations

import time
import typing as t

from ..._snapshot.ranges import Ranges
from ..._snapshot.rewrite.combine import Combiner, Part
from ..._snapshot.rewrite.stream_meta import StreamMeta
from .plan import MergePlan
from .stored import Stop, Stored


class Output:
    """`v1`: as in `cut.rewrite`. Use it in a thread. All methods raise FormatError and OSError."""

    def __init__(self, file: t.BinaryIO, v1: StreamMeta | None) -> None:
        self._file, self._v1 = file, v1
        self.form = "V1" if v1 else "V2"
        self._combiner: Combiner | None = None
        self._written = (Ranges(), Ranges())
        self._end = 0

    def update(self, plan: MergePlan, live: Stored, stop: Stop) -> None:
        """Write the messages of the plan. If messages have only been added since the last call, write only these."""
        held, snapshot, consumers = plan.live.held, live.snapshot, plan.archived(self.form)
        combiner, known = self._combiner, (plan.returning, held.between(1, self._end))
        if combiner is not None and known == self._written and combiner.has_room(consumers):
            combiner.add(Part(snapshot, held.after(self._end), plan.history.offset), stop)
        else:
            self._combiner = None
            self._file.seek(0)
            self._file.truncate()
            combiner = Combiner(self._file, consumers, time.time_ns(), self._v1)
            _write_all(combiner, plan, Part(snapshot, held), stop)
        self._combiner, self._written, self._end = combiner, (plan.returning, held), plan.live.last_seq

    def finish(self, plan: MergePlan) -> None:
        """End the snapshot. `plan`: that of the last update."""
        t.cast("Combiner", self._combiner).finish(plan.state(), plan.archived(self.form))


def _write_all(combiner: Combiner, plan: MergePlan, live: Part, stop: Stop) -> None:
    history, returning, backup = plan.history, plan.returning, plan.question.stored.snapshot
    shared = history.shared(live.kept)
    # The backup has the live messages between the returning ones too. So whole blocks of it can be copied.
    between = shared.between(1, returning.last) if returning else Ranges()
    if between.without(plan.choice.held):
        combiner.interleave((Part(backup, returning), live._replace(kept=between)), stop)
    else:
        combiner.add(Part(backup, returning.joined(between)), stop)
    if history.offset:
        combiner.add(live._replace(kept=shared.without(between)), stop)
        combiner.add(live._replace(kept=history.own(live.kept), offset=history.offset), stop)
    else:
        combiner.add(live._replace(kept=live.kept.without(between)), stop)
