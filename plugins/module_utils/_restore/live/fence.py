# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Takes away the subjects of a stream for the moment in which it is replaced, and gives them back.

Otherwise, a server could acknowledge a message after the safety backup and before the deletion. Publishers get no
acknowledgement meanwhile, and try again. The subjects are noted in the stream's metadata. If this run is killed, the
next one gives them back.
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import json
import typing as t

from ..._base.changes import tracker
from ..._base.waiting import Deadline, within
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError, PermissionDeniedError, RequestTimeoutError
from ..._nats.metadata import with_note
from ..._nats.model import StreamInfo
from ..._nats.subjects import may_subscribe
from ..._nats.unfinished import MERGING_SET, REPLACING, with_own_subjects

_PATIENCE = 5.0
_ATTEMPTS = 5
# Seconds to wait for the advisory of a deletion. A stream that stops can drop it.
_LAST_ADVISORY = 1.0


async def take_subjects(js: JetStream, info: StreamInfo, merging_set: str = "") -> bool:
    """Request the fence. Returns false after a refusal. Only the stream's configuration shows whether it is fenced."""
    fenced = REPLACING.close(info.config)
    fenced = with_note(fenced, MERGING_SET, merging_set) if merging_set else fenced
    tracker.fenced.add(info.name)
    try:
        if js.clustered and not (info.cluster or {}).get("leader"):
            # Only a leader responds. A stalled restore can leave a stream without one, until an update creates the
            # missing replica.
            with contextlib.suppress(RequestTimeoutError):
                await js.update_stream(fenced)
                return True
        await js.update_stream(fenced)
    except (ApiError, PermissionDeniedError):
        tracker.fenced.discard(info.name)
        return False
    return True


async def give_subjects_back(js: JetStream, info: StreamInfo) -> bool:
    """Give a stream its subjects back, if it still exists. Returns false if that failed."""
    for _attempt in range(_ATTEMPTS):
        with contextlib.suppress(NatsError):
            now = await js.find_stream(info.name)
            config = with_own_subjects(now.config) if now is not None and now.is_same(info) else None
            if config is not None:
                await js.update_stream(config)
            tracker.fenced.discard(info.name)
            return True
        if js.connection.gone:
            break
        await asyncio.sleep(0.5)
    return False


async def wait_until_quiet(js: JetStream, name: str, *, fenced: bool) -> StreamInfo | None:
    """Wait until messages that were on their way have arrived; returns the stream."""
    info = await js.find_stream(name)
    deadline = Deadline(_PATIENCE)
    while fenced and info is not None and await deadline.pause(0.3 if js.clustered else 0.1):
        now = await js.find_stream(name)
        if now is None or now.state.last_seq == info.state.last_seq:
            return now
        info = now
    return info


@contextlib.asynccontextmanager
async def watch_deletion(js: JetStream, name: str, *, wait: bool) -> t.AsyncIterator[list[str] | None]:
    """Collect the kinds of advisories about a stream that the block deletes; `None` if this user cannot receive them.

    `wait`: also for those that arrive after the response to the deletion.
    """
    subject, events, deleted = f"$JS.EVENT.ADVISORY.STREAM.*.{name}", list[str](), asyncio.Event()
    if js.imported or not (js.knows_user and may_subscribe(js.permissions, subject)):
        yield None
        return

    async def received(message: t.Any) -> None:
        with contextlib.suppress(ValueError, AttributeError):
            # The other site has a stream of the same name.
            if json.loads(message.data).get("domain", "") == js.domain:
                events.append(message.subject.split(".")[-2])
                if events[-1] == "DELETED":
                    deleted.set()

    subscription = await js.connection.subscribe(subject, received)
    try:
        yield events
        # A stream sends its advisories in order.
        with contextlib.suppress(asyncio.TimeoutError):
            if wait:
                await within(deleted.wait(), _LAST_ADVISORY)
    finally:
        await js.connection.unsubscribe(subscription)


def was_updated(events: t.Iterable[str]) -> bool:
    """Whether `watch_deletion` saw an update before the deletion."""
    return "UPDATED" in itertools.takewhile(lambda one: one != "DELETED", events)


async def was_recreated(js: JetStream, name: str, events: t.Iterable[str]) -> bool:
    """Whether the deletion hit a newer stream, as when this run was suspended while another replaced the stream."""
    later = list(itertools.dropwhile(lambda one: one not in ("CREATED", "RESTORE_CREATE"), events))
    return bool(later) and ("DELETED" in later or await js.find_stream(name) is None)
