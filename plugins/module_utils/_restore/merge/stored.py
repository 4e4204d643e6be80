# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Opens a backup for a merge: the one whose messages return, or the safety backup of the live stream."""

from __future__ import annotations

import contextlib
import copy
import dataclasses
import typing as t

from ..._base.files import UnreadableError
from ..._base.times import format_ns
from ..._nats.model import Json, StreamState
from ..._nats.unfinished import application_consumer
from ..._repository.checks.backup import Backup
from ..._repository.errors import InvalidBackupError, RestoreError
from ..._repository.local.chain import chained, open_backup, open_messages, selection_in
from ..._repository.local.consumer_states import completed
from ..._repository.local.messages import require_readable
from ..._snapshot.batch import Batch, messages_of, sequences_of, up_to
from ..._snapshot.errors import FormatError
from ..._snapshot.ranges import Ranges
from ..._snapshot.reader import Consumer, Snapshot
from ..._snapshot.rewrite.selection import Selection
from ..._snapshot.v2.reader import Message
from ..renamed_bucket import Renaming
from ..verify.missing import stated_sequences
from .log import id_of
from .shifts import Shifts

Stop = t.Callable[[], bool]
#: The remedy where a merge is impossible. It merges the other way round.
BY_REPLACEMENT = "take a new backup, restore the earlier one with on_conflict: replace, and merge the new one."
#: A merge would destroy the intact replicas of such a message, and a server cannot even delete it.
UNREADABLE_LIVE = (
    " If the server cannot read a message of the stream, make an intact replica the leader. Without one, "
    + BY_REPLACEMENT
)


class Stored:
    """A backup as of the moment that `selection` names. Use it in a thread. Raises FormatError and OSError.

    `data`: the path of its data file. `whole`: no option selects a part.
    `consumers`: all, with their whole states. `stated`: the sequences of its
    messages, if they are known without reading these. `renaming`: the live stream is this bucket under another name.
    `shifts`: see `shifted`. `id`, `point_ns`: name the backup and its recovery point in the merge log.
    """

    def __init__(
        self, backup: Backup, data: str, selection: Selection, stop: Stop, *, renaming: Renaming | None = None
    ) -> None:
        self.backup, self.whole = backup, selection.everything
        self.id, self.point_ns, self.shifts = id_of(backup), 0, Shifts()
        self._given, self._renaming = selection, renaming
        self.stated: Ranges | None = None
        self.snapshot: Snapshot
        #: For a time between two increments: the last sequence of the earlier one, and the last one up to that time.
        self._between: tuple[int, int] | None = None
        if chained(backup):
            chain = self.snapshot = open_backup(backup, data, selection.until_ns, stop)
            self.point_ns = chain.before.time_ns if chain.before else 0
            self.stated = chain.before.held if chain.exact and chain.before else None
            self._between = None if chain.exact else (chain.end_for_consumers, chain.least)
        else:
            self.snapshot = open_messages(backup, data, stop=stop)
            # Without a manifest, nobody has compared the state with the messages.
            if backup.manifest is not None and backup.exact and backup.manifest.suspect is None:
                self.stated = stated_sequences(backup)
        require_readable(backup, self.snapshot)
        self.selection = selection_in(self.snapshot, selection)
        self.consumers: tuple[Consumer, ...] = tuple(
            dataclasses.replace(one, config=application_consumer(one.config))
            for some in completed(self.snapshot, backup, stop)
            for one in some
        )
        if renaming:
            self.snapshot, self.selection = renaming.snapshot(self.snapshot), renaming.selection(self.selection)
            self.consumers = renaming.consumers(self.consumers)

    @property
    def only_until_ns(self) -> int:
        """The time up to which the options select all messages, if that is all that they say; otherwise 0."""
        return (self._given.until_ns or 0) if dataclasses.replace(self._given, until_ns=None).everything else 0

    def shifted(self, shifts: Shifts) -> Stored:
        """The backup with higher sequences, because older messages from another backup have taken its own."""
        made, inner, backup = copy.copy(self), self.snapshot.edit, self.backup

        def edit(batch: Batch) -> Batch:
            return shifts.batch(inner(batch) if inner else batch)

        def moved(state: StreamState) -> StreamState:
            return state.replace(first_seq=shifts.sequence(state.first_seq), last_seq=shifts.position(state.last_seq))

        def position(pair: Json) -> Json:
            return {**pair, "stream_seq": shifts.position(int(pair["stream_seq"]))}

        def consumer(one: Consumer) -> Consumer:
            state = {name: position(one.state[name]) for name in ("delivered", "ack_floor")}
            for name in ("pending", "redelivered"):
                state[name] = {
                    str(shifts.sequence(int(key))): value for key, value in (one.state.get(name) or {}).items()
                }
            return dataclasses.replace(one, state=state)

        records = tuple(
            dataclasses.replace(one, delivered=position(one.delivered), ack_floor=position(one.ack_floor))
            for one in backup.consumers
        )
        since, until = (one and shifts.sequence(one) for one in (self.selection.since_seq, self.selection.until_seq))
        made.shifts, made.whole, made.stated = shifts, False, None
        made.backup = dataclasses.replace(
            backup, state=moved(backup.state.replace(last_seq=backup.up_to)), fitted=records
        )
        made.snapshot = dataclasses.replace(self.snapshot, state=moved(self.snapshot.state), edit=edit)
        made.selection = dataclasses.replace(self.selection, since_seq=since, until_seq=until)
        made.consumers = tuple(map(consumer, self.consumers))
        return made

    def end_at_until(self, stop: Stop) -> None:
        """Drop what comes after `until`. A mirror can go on there with the messages of a recreated origin."""
        cut, inner = self._given.before_end, self.snapshot.edit
        last, time = max((batch.stamp(-1) for batch in map(cut, self.batches(stop)) if batch), default=(0, 0))
        if not 0 < last < self.backup.up_to:
            return
        end = {"last_seq": last, "last_ts": format_ns(time)}
        self.stated, self._between = None, None
        self.backup = dataclasses.replace(self.backup, state=self.backup.state.replace(**end), report=None)
        self.snapshot = dataclasses.replace(
            self.snapshot,
            state=self.snapshot.state.replace(**end),
            edit=lambda batch: cut(inner(batch) if inner else batch),
        )

    def uncovered(self, held: Ranges, last: int) -> Ranges:
        """The sequences up to `last` that came after the backup. `held`: those of its messages."""
        end = reached = max(self.snapshot.state.last_seq, held.last)
        if self._between:
            # The state is that of the later increment, which lacks what was removed before it was taken.
            end, reached = map(self.shifts.position, self._between)
        return Ranges(((end + 1, last),) if end < last else ()).without(held.between(1, reached))

    def selected(self, among: Ranges, stop: Stop) -> Ranges:
        """Those of these sequences that the options select."""
        return among if self.selection.everything else sequences_of(map(self.selection.of, self.batches(stop, among)))

    def lacks_messages(self, stop: Stop) -> bool:
        """Whether it has fewer messages than `stated`. This reads all of them."""
        return self.stated is not None and sum(map(len, self.batches(stop))) < self.stated.count

    def lacking(self, held: Ranges, stop: Stop) -> Ranges:
        """Those of a stream's sequences up to the end of this backup that have no message in it."""
        return held.between(1, self.backup.up_to).without(sequences_of(self.batches(stop)))

    def as_given(self, filters: frozenset[str]) -> frozenset[str]:
        """These filters of `selection` as the user wrote them."""
        return self._renaming.as_given(filters, self._given) if self._renaming else filters

    def batches(self, stop: Stop, among: Ranges | None = None) -> t.Iterator[Batch]:
        """Its messages, or those with the sequences `among`."""
        if among is None:
            return self.snapshot.batches(stop)
        found = up_to(self.snapshot.batches(stop), among.last) if among else ()
        return filter(None, (one.among(among) for one in found))

    def messages(self, stop: Stop, *, among: Ranges, payloads: bool = False) -> t.Iterator[Message]:
        """The same one by one."""
        return messages_of(self.batches(stop, among), payloads)


@contextlib.contextmanager
def reading(backup: Backup) -> t.Iterator[None]:
    """Turn the errors of reading and writing snapshots into sentences."""
    try:
        yield
    except FormatError as exc:
        raise InvalidBackupError(
            f"Cannot merge stream {backup.stream}: backup {backup.address} or the safety backup is damaged: "
            f"{exc.error} ({exc.place}): {exc.message}. The stream is unchanged. Verify the backup with verify: full."
            f"{UNREADABLE_LIVE if exc.error == 'chain_incomplete' and exc.place else ''}"
        ) from exc
    except UnreadableError:
        raise
    except OSError as exc:
        raise RestoreError(
            f"Cannot merge stream {backup.stream}: {exc.strerror or exc}. The stream is unchanged. Check that the "
            "backup is readable and that temp_path has enough free space for the merged stream.",
            error="no_space",
        ) from exc
