# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Holds a new snapshot to positions of consumers that were read before it, and finds where that is not enough."""

from __future__ import annotations

import dataclasses
import os
import time
import typing as t

from .._base.files import DATA, create_file, open_file
from .._nats.api import JetStream
from .._nats.model import StreamInfo, is_queue
from .._nats.unfinished import application_consumer
from .._repository.checks.compare import keeps_position
from .._repository.errors import VerificationError
from .._repository.manifest import ConsumerRecord, Manifest, sequences
from .._snapshot.check.quick import QuickCheck
from .._snapshot.errors import FormatError
from .._snapshot.report import SnapshotConsumer, SnapshotReport
from .order import is_overtaken
from .preflight import Source

if t.TYPE_CHECKING:
    from .._snapshot.reader import Consumer
    from .._snapshot.rewrite.edits import Edit

_PIECE = 1 << 20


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
    from .._snapshot.reader import open_snapshot  # noqa: PLC0415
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
    """
    if manifest.exact or manifest.kept_all:
        return None
    config, state, info = manifest.config, manifest.state, await js.stream_info(source.info.name)
    new, first = info.last_seq - state.last_seq, info.state.first_seq
    removed = state.messages + new - info.state.messages
    if is_queue(config):
        # The index of V1 is written last. A job that only the index has would look finished.
        torn = new > 0 and (removed > 0 or manifest.format == "V1")
    elif (
        new > 0
        and removed > 0
        and (int(config.get("max_msgs_per_subject") or 0) > 0 or config.get("allow_rollup_hdrs"))
    ):
        torn = True
    else:
        torn = first > max(state.first_seq, 1) and await is_overtaken(js, manifest, first)
    return info if torn else None
