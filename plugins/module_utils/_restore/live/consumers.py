# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Waits for the consumers of a restored stream, and creates those that the archive did not have."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._files.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import ApiError
from ..._nats.known_fields import supported_consumer_config
from ..._nats.model import ConsumerInfo, Listing, StreamInfo
from ..._repository.checks import compare
from ..._repository.checks.inspect import Backup
from ..._repository.manifest import ConsumerRecord
from ..._text.note import Note
from .recreate_consumer import ephemeral_left_out, recreate_consumer, recreated_warning

# A cluster answers a restore before its consumers have been assigned and have elected leaders.
_PATIENCE_CLUSTERED = 30.0
_PATIENCE = 3.0
# The messages may have been read or have expired meanwhile, so do not wait for long.
_PATIENCE_PENDING = 10.0
# If a consumer has no leader yet, the list waits 4 s for it in vain. A later request gets its answer at once.
_ASK_AGAIN = (0.4, 0.6, 1.0)


def expected_consumers(backup: Backup, js: JetStream) -> list[ConsumerRecord]:
    """The consumers that the restored stream must have, without fields that this server version does not know."""
    return [
        dataclasses.replace(record, config=supported_consumer_config(record.config, js.line))
        for record in backup.consumers
        if compare.keeps_position(record.config)
    ]


async def _list(js: JetStream, stream: str) -> Listing[ConsumerInfo]:
    """The consumers of a new stream. A cluster is asked again after short times, and the first answer counts."""
    asked: list[asyncio.Future[Listing[ConsumerInfo]]] = []
    pauses = iter(_ASK_AGAIN if js.clustered else ())
    try:
        while True:
            asked.append(asyncio.ensure_future(js.consumers(stream)))
            done, _open = await asyncio.wait(asked, timeout=next(pauses, None), return_when=asyncio.FIRST_COMPLETED)
            if done:
                return done.pop().result()
    finally:
        for one in asked:
            one.cancel()
        await asyncio.gather(*asked, return_exceptions=True)


async def wait_for_consumers(
    js: JetStream, stream: str, wanted: t.Collection[str], patience: float
) -> Listing[ConsumerInfo]:
    """Wait until all consumers of a stream, and all in C(wanted), have answered, but at most C(patience) seconds.

    In the returned listing, C(missing) and C(offline) name consumers that exist but did not answer.
    """

    def complete(found: Listing[ConsumerInfo]) -> bool:
        return not (found.missing or found.offline or set(wanted) - {consumer.name for consumer in found.items})

    return await until(lambda: _list(js, stream), complete, patience, pause=0.1)


async def finish_consumers(
    js: JetStream, backup: Backup, info: StreamInfo, retention: str
) -> tuple[list[str], list[Note]]:
    """Create the consumers that the archive did not have. C(retention): the final one of the stream.

    Returns the names of the created consumers, and warnings about where each starts to deliver.
    """
    stream = info.name
    records = expected_consumers(backup, js)
    if not backup.consumers:
        return [], []
    archived = [record.name for record in records if record.in_archive]
    listing = await wait_for_consumers(js, stream, archived, _PATIENCE_CLUSTERED if js.clustered else _PATIENCE)
    silent = {*listing.missing, *listing.offline}
    first_seq = int(info.state.get("first_seq") or 0)
    differences, absent = compare.consumer_differences(records, listing.items, first_seq, retention)
    created, warnings = [], [Note("consumer_changed", f"{line}.") for line in differences]
    for record in absent:
        if record.name in silent:
            warnings.append(
                Note(
                    "consumer_missing",
                    f"consumer {stream} > {record.name} was restored, but does not answer yet. Check that it gets a"
                    " leader.",
                )
            )
            continue
        try:
            difference = await recreate_consumer(js, record, info, retention)
        except ApiError as exc:
            warnings.append(
                Note(
                    "consumer_missing",
                    f"consumer {stream} > {record.name} was not in the archive, and could not be created: {exc}.",
                )
            )
            continue
        created.append(record.name)
        warnings.append(recreated_warning(record, stream, difference))
    present = {*silent, *(consumer.name for consumer in listing.items)}
    warnings += ephemeral_left_out(stream, backup.consumers, [record.name for record in records], present)
    if js.clustered and int(info.config.get("num_replicas") or 1) > 1:
        await _wait_for_pending(js, stream, records)
    return created, warnings


async def _wait_for_pending(js: JetStream, stream: str, records: t.Sequence[ConsumerRecord]) -> None:
    """Wait until consumers that had messages to deliver see some.

    If a consumer's leader has not received the data yet, it reports an empty stream to its clients. The API shows that
    nowhere else.
    """
    had = {record.name for record in records if record.num_pending}
    if had:
        await until(
            lambda: _list(js, stream),
            lambda found: had <= {consumer.name for consumer in found.items if consumer.num_pending},
            _PATIENCE_PENDING,
            pause=0.1,
        )
