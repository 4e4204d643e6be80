# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads what the keys were at a moment: from the backup before it, and from what a later backup or the bucket holds.

A backup can end before the moment. A revision from the time between is still the key's value at the moment, wherever
it is found. Without it, the key would get an older value, or be pruned although it existed.
"""

from __future__ import annotations

import typing as t

from ..._base.notes import Note
from ..._base.times import ZERO, format_ns, parse_ns
from ..._nats.api import JetStream
from ..._nats.model import Json, StreamInfo
from ..._nats.search import around
from ..._repository.checks.backup import Backup
from ..._repository.local.chain import chained, lies_between, omissions, open_backup, open_base
from ..._repository.local.messages import reading_data, require_readable
from ..._snapshot.batch import Batch
from ..._snapshot.ranges import HIGHEST
from ..._snapshot.reader import Snapshot
from ..._snapshot.removal import Rules
from ..._snapshot.v2.reader import Message
from .live import read_matching, read_messages
from .revisions import Revisions
from .value import first_written

Stop = t.Callable[[], bool]


class _Gap:
    """Sees the messages of a stream in order, and finds whether all are there from a backup's end to the moment."""

    def __init__(self, last_seq: int, last_ns: int, moment_ns: int) -> None:
        self._end, self._last_ns, self._moment_ns = last_seq, last_ns, moment_ns
        self._reached = last_seq
        self._broken = False
        self.passed = False

    def see(self, sequence: int, time_ns: int) -> None:
        if sequence <= self._end:
            self._broken |= time_ns > self._last_ns  # another stream, with sequences of its own
        elif not self.passed:
            self._broken |= sequence != self._reached + 1
            self._reached, self.passed = sequence, time_ns > self._moment_ns

    def see_all(self, batch: Batch) -> None:
        self.see(self._end, max(batch.between(0, self._end).times, default=0))
        later = batch.between(self._end + 1, HIGHEST)
        for sequence, time_ns in zip(later.sequences, later.times):
            self.see(sequence, time_ns)

    def whole(self, last_seq: int) -> bool:
        """Whether no write is missing, in a stream that ends at this sequence."""
        return not self._broken and (self.passed or self._reached == last_seq)


class Moment:
    """Fills `revisions`. `time_ns`: the moment, or None for the end of the backup. Read the backup first.

    `exact`: every write up to the moment is known. `covered`: the backup reaches the moment. `complete`: the backup
    lacks no message. Otherwise a key that looks absent or deleted can have had a value.
    """

    def __init__(self, revisions: Revisions, time_ns: int | None) -> None:
        self._revisions, self.time_ns = revisions, time_ns
        self.exact = self.covered = self.complete = True
        #: About suspect backups.
        self.notes: list[Note] = []
        self._since = ""
        self._last_seq = self._last_ns = 0

    def summary(self) -> Json:
        """For results. `from`: up to when the backup shows the bucket."""
        return {
            "from": self._since,
            "to": format_ns(self.time_ns) if self.time_ns else self._since,
            "exact": self.exact,
        }

    def read_backup(self, backup: Backup, stop: Stop) -> None:
        """Read the backup from before the moment, or the one that reaches it. Raises BackupError."""
        with reading_data(backup) as data:
            read = self._read_chain if chained(backup) else self._read_full
            snapshot = read(backup, data, stop)
        if suspicion := backup.suspected(omissions(backup, snapshot)).suspicion:
            self.notes.append(suspicion.sentence(backup.stream))
            self.complete = False

    def _read_full(self, backup: Backup, data: str, stop: Stop) -> Snapshot:
        snapshot = require_readable(backup, open_base(backup, data, stop))
        self._since = backup.manifest.started_at if backup.manifest else format_ns(backup.newest)
        self._last_seq, self._last_ns = backup.up_to, backup.newest
        found = self._take_all(snapshot.batches(stop), Rules.of(backup.config), backup.state.last_seq)
        # The `nats` CLI and releases before 1.4.0 do not record that keys were overwritten during a snapshot.
        self.complete = found >= backup.state.messages
        self.exact = self.covered = self.time_ns is None
        return snapshot

    def _read_chain(self, backup: Backup, data: str, stop: Stop) -> Snapshot:
        snapshot = open_backup(backup, data, self.time_ns, stop)
        batches, rules = require_readable(backup, snapshot).batches(stop), Rules.of(snapshot.config or backup.config)
        self._since = lies_between(snapshot, t.cast("t.Any", backup.manifest))["from"]
        self._last_seq = snapshot.state.last_seq
        self._last_ns = parse_ns(snapshot.state.last_ts or ZERO)
        if snapshot.exact or self.time_ns is None:
            self._take_all(batches, rules)
            self.exact = self.covered = self.time_ns is None or snapshot.ends_ns >= self.time_ns
            return snapshot
        gap = _Gap(snapshot.before.last_seq if snapshot.before else snapshot.after, self._last_ns, self.time_ns)
        for batch in batches:
            gap.see_all(batch)
            for message in self._chosen(batch.during(None, self.time_ns)):
                self._revisions.then(message, rules)
        self.exact = gap.whole(self._last_seq)
        return snapshot

    def _chosen(self, batch: Batch) -> t.Iterator[Message]:
        return self._revisions.selection.of(batch).messages()

    def _take_all(self, batches: t.Iterable[Batch], rules: Rules, end: int = HIGHEST) -> int:
        """Returns the number of messages up to the sequence `end`."""
        found = 0
        for batch in batches:
            found += len(batch.between(0, end))
            for message in self._chosen(batch):
                self._revisions.then(message, rules)
            self._last_seq, self._last_ns = max(self._last_seq, batch.last), max(self._last_ns, *batch.times)
        return found

    def _witness(self, message: Message, rules: Rules) -> None:
        if self.covered or self.time_ns is None:
            return
        time_ns = message.time_ns if message.time_ns <= self.time_ns else first_written(message.header)
        if self._last_ns < time_ns <= self.time_ns:
            self._revisions.then(message._replace(time_ns=time_ns), rules, after_backup=True)

    def read_later(self, backup: Backup, stop: Stop) -> None:
        """Read the first backup after the moment, without its increments. Raises BackupError."""
        gap, rules = _Gap(self._last_seq, self._last_ns, self.time_ns or 0), Rules.of(backup.config)
        with reading_data(backup) as data:
            for batch in require_readable(backup, open_base(backup, data, stop)).batches(stop):
                gap.see_all(batch)
                for message in self._chosen(batch):
                    self._witness(message, rules)
        # A set can carry a backup that is older than the moment. Its end then proves nothing.
        after = backup.manifest is not None and parse_ns(backup.manifest.started_at) >= (self.time_ns or 0)
        self.exact |= gap.whole(backup.up_to) and (gap.passed or after)

    async def read_bucket(self, js: JetStream, info: StreamInfo, *, keep: bool) -> None:
        """Read the live bucket, also across a lost connection. `keep`: also its values. Raises NatsError."""
        gap, rules = _Gap(self._last_seq, self._last_ns, self.time_ns or 0), Rules.of(info.config)

        def take(message: Message) -> None:
            self._revisions.now(message, keep=keep)
            self._witness(message, rules)

        def take_in_order(message: Message) -> None:
            gap.see(message.sequence, message.time_ns)
            take(message)

        after = 0
        if await read_matching(js, info, self._revisions.selection.subjects, take):
            if self.covered:
                return
            # The other keys only have to show that no write is missing since the backup.
            known, _later = await js.connection.repeated(
                lambda: around(js, info.name, self._last_ns, info.state.first_seq, info.last_seq)
            )
            after = min(known.sequence if known else 0, self._last_seq)
        last = await read_messages(js, info, take_in_order, after)
        if not self.covered:
            self.exact |= gap.whole(last) and parse_ns(info.created) <= max(self._last_ns, parse_ns(self._since))
