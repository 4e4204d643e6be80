# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backs up only what came into a stream since its last backup."""

from __future__ import annotations

import dataclasses
import typing as t

from .._archive.errors import ArchiveError
from .._archive.ranges import Ranges
from .._archive.tail.moment import Moment
from .._nats.api import JetStream
from .._nats.hops import far
from .._nats.model import ConsumerInfo, Json
from .._repository.checks.compare import keeps_position
from .._repository.checks.inspect import Backup
from .._repository.increment import IncrementWriter, moment_before
from .._repository.manifest import ConsumerRecord, Manifest
from .._repository.results import StreamResult
from .._repository.writer import Worker
from .._text.note import Note
from .._text.times import format_ns, now
from .given_up import with_given_up
from .look import Source, read_sources, server_of
from .tail.model import Before, ContinuityError, DeniedError, Head, Limits, TailError
from .tail.read import read_tail

# Nanoseconds that clocks may differ. A full backup has the time of the clock here, an increment that of the server.
_CLOCK = 600_000_000_000


async def take_increment(
    js: JetStream,
    source: Source,
    before: Backup,
    stage: str,
    worker: Worker,
    config: Json | None = None,
    limits: Limits | None = None,
) -> StreamResult | str:
    """Write an increment behind the backup C(before) into the empty directory C(stage).

    Returns why that is impossible, and the directory is empty again, if the stream has to be transferred completely.
    That reason is a L(Note) if somebody has to look at it. C(config) is saved in place of the stream's own.
    """
    started = now()
    manifest = t.cast("Manifest", before.manifest)
    try:
        last = await worker.call(lambda: moment_before(before))
    except (ArchiveError, OSError) as exc:
        return Note("continuity_broken", f"its last increment cannot be read: {exc}")
    writer = await worker.call(lambda: IncrementWriter(before, stage))
    done = False
    try:
        gone = None if manifest.deleted is None else Ranges((one, other) for one, other in manifest.deleted)
        known = Before(manifest.created, manifest.state, last.gone if last else gone)
        sources = await read_sources(js, source.info)
        head = await read_tail(
            js,
            source.info,
            known,
            lambda messages: worker.call(lambda: writer.messages(messages)),
            consumers=source.consumers is not None,
            limits=limits or Limits(),
        )
        consumers = head.consumers.items if head.consumers else ()
        records = await with_given_up(js, head.info, [_record(c, head.info.config) for c in consumers], stage, worker)
        moment = Moment(
            time_ns=_later(head, last),
            after=int(manifest.state["last_seq"]),
            messages=writer.count,
            config=config or head.info.config,
            state=head.info.state,
            consumers=tuple(one.dump() for one in records),
            gone=head.gone,
            sources=tuple(vars(one) for one in sources),
        )
        about = dataclasses.replace(
            manifest,
            config=config or head.info.config,
            state=head.info.state,
            exact=True,
            consumers=records,
            server=server_of(js),
            started_at=started,
            finished_at=now(),
            max_payload=_payload(js, manifest),
            deleted=None,
            sources=sources,
        )
        written, size = await worker.call(lambda: writer.finish(moment, about))
        done = True
    except ContinuityError as exc:
        return Note("continuity_broken", exc.reason)
    except DeniedError as exc:
        return Note("increment_denied", exc.reason)
    except TailError as exc:
        return exc.reason
    except ArchiveError as exc:
        return Note("continuity_broken", f"an earlier increment is damaged: {exc}")
    finally:
        if not done:
            await worker.call(writer.abandon)
    return StreamResult(
        source.info.name, "transferred", "", written, bytes=size, warnings=source.notes, new_messages=moment.messages
    )


def _later(head: Head, last: Moment | None) -> int:
    """The time of a new moment. It is later than all before it, so that a time names one state. Raises TailError."""
    earliest = last.time_ns + 1 if last else 0
    if earliest - head.time_ns > _CLOCK:
        raise ContinuityError(
            head.info.name, f"its last backup is from the future: {format_ns(earliest)}. A clock went back."
        )
    return max(head.time_ns, earliest)


def _record(info: ConsumerInfo, config: Json) -> ConsumerRecord:
    """A consumer. Those that keep no position, or keep it in memory, are created again from this record.

    If consumers decide which messages a stream keeps, a restored archive needs them all.
    """
    limits = config.get("retention", "limits") == "limits"
    archived = keeps_position(info.config) and not (limits and info.config.get("mem_storage"))
    return ConsumerRecord.of(info, in_archive=archived or not limits)


def _payload(js: JetStream, before: Manifest) -> int:
    """The largest max_payload of all these increments; 0 if one is not known."""
    return 0 if far(js) or not before.max_payload else max(before.max_payload, js.connection.server_max_payload)
