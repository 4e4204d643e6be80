# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare what a private server restored with the backup: every message and every consumer."""

from __future__ import annotations

import collections
import dataclasses
import functools
import typing as t

from .._base.text import count
from .._nats.model import ConsumerInfo, StreamInfo, StreamState
from .._repository.checks import compare
from .._repository.checks.backup import Backup
from .._repository.checks.records import last_check, why_suspect
from .._repository.checks.suspect import Suspicion
from .._repository.manifest import ConsumerRecord
from .._restore.verify.counts import held_sequences
from .._snapshot.check.fingerprint import Fields, compare_decoded, fields, retrace
from .._snapshot.ranges import Ranges
from .._snapshot.reader import Omitted, Snapshot, open_snapshot
from .._snapshot.v2.encode import Columns
from .readback import Readback

#: This many differences are described. The others are only counted.
NAMED = 10
_NAMES = ("time", "subject", "headers", "data")


@dataclasses.dataclass(frozen=True)
class Reading:
    """What the private server returned. `size`: bytes of headers and data.

    `differences`: the first differences; `count`: their number. `gone`: messages that the stream does not claim to
    have. They do not count as differences here: the comparison of a restore asks each for its reason.
    """

    messages: int = 0
    size: int = 0
    differences: tuple[str, ...] = ()
    count: int = 0
    gone: int = 0


def read_and_compare(
    backup: Backup,
    data: str,
    readback: Readback,
    info: StreamInfo,
    stop: t.Callable[[], bool],
) -> Reading:
    """Read everything back and compare it. Call it in a thread. `data`: path of the snapshot.

    Raises NatsError and FormatError.
    """
    snapshot = functools.cache(lambda: open_snapshot(data, known=backup.known_bytes))
    batches = readback.batches(info.config, info.state)
    if backup.format == "V2":
        same, messages, size = retrace(data, batches, backup.known_bytes)
    else:
        same, messages, size = compare_decoded(snapshot(), batches, stop)
    if same:
        return Reading(messages, size)
    collections.deque(batches, 0)  # its consumer would go on delivering
    # Something differs. Read everything again, and compare each message, which is slower.
    found = _Differences(held_sequences(info.state), functools.cache(lambda: _corrupt(snapshot(), stop)))
    stored = found.counted(readback.batches(info.config, info.state))
    for ours, theirs in _merge(fields(snapshot(), stop), stored, lambda message: message[0]):
        found.compare(ours, theirs)
    return Reading(found.messages, found.size, tuple(found.named), found.count, found.gone)


def _corrupt(snapshot: Snapshot, stop: t.Callable[[], bool]) -> Ranges:
    """The V1 records with a wrong checksum. A restore leaves them out, and no rule of the stream explains that."""
    if snapshot.format != "V1":
        return Ranges()
    checked = dataclasses.replace(snapshot, checks=True, omitted=Omitted())
    collections.deque(checked.batches(stop), 0)
    return checked.omitted.sequences


T = t.TypeVar("T")


def _merge(
    ours: t.Iterator[T], theirs: t.Iterator[T], key: t.Callable[[T], int]
) -> t.Iterator[tuple[T | None, T | None]]:
    """Pairs of the same key from two rising sequences; `None` where one of them lacks it."""
    one, other = next(ours, None), next(theirs, None)
    while one is not None or other is not None:
        if other is None or (one is not None and key(one) < key(other)):
            yield one, None
            one = next(ours, None)
        elif one is None or key(other) < key(one):
            yield None, other
            other = next(theirs, None)
        else:
            yield one, other
            one, other = next(ours, None), next(theirs, None)


class _Differences:
    def __init__(self, held: Ranges | None, corrupt: t.Callable[[], Ranges]) -> None:
        self._held, self._corrupt = held, corrupt
        self.named: list[str] = []
        self.count = self.gone = self.messages = self.size = 0

    def counted(self, batches: t.Iterator[Columns]) -> t.Iterator[Fields]:
        """Count the messages that pass."""
        for batch in batches:
            self.messages += len(batch.sequences)
            self.size += batch.size
            yield from zip(*batch)

    def compare(self, one: Fields | None, other: Fields | None) -> None:
        if one is None and other is not None:
            self._add(f"message {other[0]}: not in the backup")
        elif one is not None and other is None:
            if self._held is not None and one[0] not in self._held and one[0] not in self._corrupt():
                self.gone += 1
            else:
                self._add(f"message {one[0]}: not restored")
        elif one is not None and other is not None and one[1:] != tuple(other)[1:]:
            wrong = [name for name, a, b in zip(_NAMES, one[1:], tuple(other)[1:]) if a != b]
            self._add(f"message {one[0]}: differs from the backup in {', '.join(wrong)}")

    def _add(self, text: str) -> None:
        self.count += 1
        if len(self.named) < NAMED:
            self.named.append(text)


def consumer_differences(
    backup: Backup, expected: t.Sequence[ConsumerRecord], found: t.Sequence[ConsumerInfo], state: StreamState
) -> list[str]:
    """Return one sentence for each difference between the restored consumers and the backup.

    Consumers in the snapshot are compared with the snapshot, because a cluster does not snapshot all that the manifest
    has.
    """
    differences, absent = compare.consumer_differences(expected, found, state.first_seq)
    differences += [f"consumer {record.name}: not restored" for record in absent]
    recreated = {record.name for record in expected if not record.in_archive}
    present = {consumer.name: consumer for consumer in found if consumer.name not in recreated}
    for archived in backup.report.consumers if backup.report else ():
        consumer = present.get(archived.name)
        if consumer is None or archived.state is None or not compare.keeps_position(archived.config):
            continue
        record = ConsumerRecord.archived(archived.name, archived.config, archived.state)
        want, have = int(archived.state["delivered"]["stream_seq"]), int(consumer.delivered.get("stream_seq") or 0)
        if have < want and compare.stays_behind_given_up(record, consumer):
            continue  # the restore has warned that it delivers these messages again
        if have < want:
            differences.append(
                f"consumer {archived.name}: last delivered sequence is {want} in the backup, {have} in the stream"
            )
        waiting = archived.state.get("num_ack_pending")
        if waiting is not None and waiting != consumer.num_ack_pending:
            differences.append(
                f"consumer {archived.name}: {count(waiting, 'pending acknowledgement')} in the backup, "
                f"{consumer.num_ack_pending:,} in the stream"
            )
    return differences


def doubts(backup: Backup, reading: Reading) -> list[str]:
    """Return a difference if the backup lacks messages that the stream had."""
    if backup.format == "V1" and reading.count:
        return []  # Damaged messages are in the snapshot, and the comparison has already named them.
    known = why_suspect(backup, last_check(backup))
    if known or backup.manifest is None or not backup.manifest.kept_all:
        return [f"messages: {known}"] if known else []
    said = backup.state.messages
    fewer = said - reading.messages - reading.gone - reading.count
    return [f"messages: {Suspicion('missing', fewer, said).text}"] if fewer > 0 else []
