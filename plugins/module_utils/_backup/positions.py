# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Holds a new snapshot to earlier positions of consumers, and finds what it lacks if its stream changed meanwhile."""

from __future__ import annotations

import dataclasses
import os
import time
import typing as t

from .._base.files import DATA, create_file, open_file
from .._base.threads import in_thread
from .._nats.api import JetStream
from .._nats.errors import ConnectionLostError, NatsError
from .._nats.listing import subject_pages
from .._nats.model import Json, StreamInfo, is_queue
from .._nats.unfinished import application_consumer
from .._repository.checks.compare import keeps_position
from .._repository.checks.suspect import OVERWRITTEN, Suspicion
from .._repository.errors import VerificationError
from .._repository.manifest import ConsumerRecord, Manifest, sequences
from .._snapshot.check.quick import QuickCheck
from .._snapshot.errors import FormatError
from .._snapshot.reader import open_snapshot
from .._snapshot.removal import Rules
from .._snapshot.report import SnapshotConsumer, SnapshotReport
from .order import is_overtaken
from .preflight import Source

if t.TYPE_CHECKING:
    from .._snapshot.reader import Consumer
    from .._snapshot.rewrite.edits import Edit

_PIECE = 1 << 20
# Subjects whose hashes are kept in memory to count the missing ones. Each takes about 70 bytes.
_MOST_SUBJECTS = 1_000_000


def hold_positions(path: str, report: SnapshotReport, source: Source, known: int) -> SnapshotReport:
    """Let the snapshot in `path` count no more as acknowledged than the held consumers of `source` did.

    All consumers lose our temporary changes, so that the `nats` CLI restores them as the application declared them.
    Later consumers are left out. `report`: of its quick check; the one after the change is returned. `known`: the bytes
    of the stream. Raises VerificationError and OSError.
    """
    if not (_ahead(report.consumers, source) or _changed_by_us(report.consumers)):
        return report
    try:
        return _edit(path, _edits(source, path, known))
    except FormatError as exc:
        raise VerificationError(
            f"Cannot back up stream {source.info.name}: the server sent a damaged or incomplete snapshot: {exc.error} "
            f"({exc.place}): {exc.message}. The snapshot was discarded, and any previous backup is unchanged. Check "
            "the server log, then run again."
        ) from exc


def early_edits(source: Source, path: str) -> list[Edit]:
    """What `hold_positions` would change, from a snapshot that may be unfinished. Nothing if it cannot say yet."""
    try:
        return _edits(source, path, source.info.bytes)
    except FormatError:
        return []


def _edits(source: Source, path: str, known: int) -> list[Edit]:
    """Raises FormatError and OSError."""
    # An idle account would spend a tenth of its run on loading these.
    from .._repository.local.chain import summed  # noqa: PLC0415
    from .._repository.local.consumer_states import as_recorded  # noqa: PLC0415
    from .._snapshot.rewrite.consumers import with_consumers  # noqa: PLC0415

    snapshot = open_snapshot(path, known=known)
    ahead = _ahead((SnapshotConsumer(one.name, one.config, summed(one.state)) for one in snapshot.consumers), source)
    if not (ahead or _changed_by_us(snapshot.consumers)):
        return []
    consumers = [
        dataclasses.replace(one, config=application_consumer(one.config))
        for one in snapshot.consumers
        if one.name not in ahead
    ]
    consumers += as_recorded(snapshot, [one for one in ahead.values() if one], queue=is_queue(source.info.config))
    return with_consumers(path, snapshot, consumers, time.time_ns())


def _changed_by_us(consumers: t.Iterable[SnapshotConsumer | Consumer]) -> bool:
    return any(application_consumer(one.config) is not one.config for one in consumers)


def _ahead(consumers: t.Iterable[SnapshotConsumer], source: Source) -> dict[str, ConsumerRecord | None]:
    """The consumers that have to go back, with where to; `None` for those that came later."""
    if not source.held:
        return {}
    records = {one.name: ConsumerRecord.of(one, in_archive=True) for one in source.consumers or ()}
    return {one.name: records.get(one.name) for one in consumers if _is_ahead(one, records.get(one.name))}


def _is_ahead(consumer: SnapshotConsumer, record: ConsumerRecord | None) -> bool:
    """Whether the snapshot may count more as acknowledged than the record does."""
    if consumer.state is None or not keeps_position(consumer.config):
        return False
    if record is None:
        return True
    delivered = sequences(consumer.state["delivered"])
    # Without a new delivery, each acknowledgement lowers the number of those that are pending.
    same = delivered == record.delivered and consumer.state["num_ack_pending"] == record.num_ack_pending
    return not same and delivered["stream_seq"] > record.position["stream_seq"]


def _edit(path: str, edits: t.Sequence[Edit]) -> SnapshotReport:
    """Replace the file by one with these edits, and check that."""
    check, new = QuickCheck(), f"{path}.new"
    with create_file(new) as target:
        for piece in _pieces(path, edits):
            target.write(piece)
            check.feed(piece)
    os.rename(new, path)
    return check.finish()


def _pieces(path: str, edits: t.Sequence[Edit]) -> t.Iterator[bytes]:
    with open_file(path, DATA) as file:
        for offset, length, data in edits:
            while piece := file.read(min(_PIECE, offset - file.tell())):
                yield piece
            yield data
            file.seek(offset + length)
        while piece := file.read(_PIECE):
            yield piece


# ------------------------------------------------------------
# Finds what no position can put back: messages that are gone.


async def torn_stream(js: JetStream, source: Source, manifest: Manifest) -> StreamInfo | None:
    """The stream as it is now, if its snapshot may lack both a message and what has taken its place.

    A snapshot ends at the last message of its start, and lacks what was removed while it ran. So it can have neither
    the old nor the new value of a key, and neither a finished job nor the next one in the same queue.
    Every backup must have the keys. The jobs matter only with held positions.
    """
    config, state, replaces = manifest.config, manifest.state, replaces_messages(manifest.config)
    if manifest.exact or manifest.kept_all or not (replaces or source.held):
        return None
    info = await js.stream_info(source.info.name)
    new, first = info.last_seq - state.last_seq, info.state.first_seq
    removed = state.messages + new - info.state.messages
    if replaces and new > 0 and removed > 0:
        torn = True
    elif not source.held:
        torn = False
    elif is_queue(config):
        # The index of V1 is written last. A job that only the index has would look finished.
        torn = new > 0 and (removed > 0 or manifest.format == "V1")
    else:
        torn = first > max(state.first_seq, 1) and await is_overtaken(js, manifest, first)
    return info if torn else None


def replaces_messages(config: Json) -> bool:
    """Whether a new message can remove the earlier ones of its subject."""
    rules = Rules.of(config)
    return rules.rollups or (rules.max_msgs_per_subject > 0 and not config.get("discard_new_per_subject"))


async def overwritten_subjects(js: JetStream, manifest: Manifest, data: str) -> Suspicion | None:
    """Count the subjects that the torn snapshot in `data` lacks. It needs no permission beyond those of a snapshot.

    Nothing lists the subjects that the stream had when the snapshot began, so the result is the lower of two bounds.
    The subjects counted then, minus those in the snapshot, include deleted ones. The subjects listed now, minus those
    in the snapshot, include new ones. So it is exact unless the stream has both lost and gained subjects.
    """
    state, total = manifest.state, int(manifest.state.get("num_subjects") or manifest.state.messages)

    def read(stop: t.Callable[[], bool]) -> tuple[int, set[int]]:
        messages, old, later = 0, set[int](), set[int]()
        for batch in open_snapshot(data, stop, state.bytes).batches(stop):
            own = batch.between(1, state.last_seq)
            messages += len(own)
            if total <= _MOST_SUBJECTS:
                old.update(map(hash, own.subjects))
                later.update(map(hash, batch.subjects[len(own) :]))
        most = min(total - len(old), state.messages - messages)
        old.update(later)
        return most, old

    most, stored = await in_thread(read)
    if most > 0 and total <= _MOST_SUBJECTS:
        # An object has a subject for its description, and one for the chunks of each version.
        wanted = "$O.*.M.>" if Rules.of(manifest.config).objects else ">"
        absent = 0
        try:
            async for page in subject_pages(js, manifest.stream, wanted, f"stream {manifest.stream}"):
                absent += sum(hash(one.encode("utf-8", "surrogateescape")) not in stored for one in page)
            most = min(most, absent)
        except ConnectionLostError:
            raise
        except NatsError:
            pass  # the first bound holds without the list
    return Suspicion(OVERWRITTEN, most, total) if most > 0 else None
