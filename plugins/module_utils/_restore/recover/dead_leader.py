# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Requests about streams whose leader is dead. Only the leader would answer, so most of them time out."""

from __future__ import annotations

import asyncio
import contextlib
import typing as t

from ..._base.changes import tracker
from ..._base.progress import meter
from ..._base.text import listing as listing_of
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import STREAM_OFFLINE, AnswerLostError, ApiError, RequestTimeoutError, or_none
from ..._nats.model import Json, Listing, StreamInfo
from ..._repository.errors import ConflictError

PATIENCE = 2.0
_INTERVAL = 0.5
_AT_ONCE = 0.005
#: GONE: the stream does not exist. OFFLINE: the cluster knows that all its servers are dead, and refuses to update it.
#: SILENT: nobody answers. ANSWERS: it has a leader.
GONE, OFFLINE, SILENT, ANSWERS = "gone", "offline", "silent", "answers"


async def delete_unanswered(js: JetStream, name: str) -> None:
    """Delete a stream whose leader is dead. The meta group deletes it, although no answer comes."""
    for _try in range(2):
        try:
            deletion = js.call(f"STREAM.DELETE.{name}", timeout=PATIENCE, what=f"delete stream {name}")
            await or_none(deletion, "stream_not_found")
        except AnswerLostError:
            # A stream that somebody has created meanwhile answers.
            if await state_of(js, name) in (OFFLINE, SILENT):
                continue
        except RequestTimeoutError:
            pass
        tracker.record()
        return


async def replace_unanswered(js: JetStream, name: str, config: Json | None) -> None:
    """Delete a stream whose leader is dead, and try to create it with `config`. The caller looks at what exists.

    No server can fence or back up such a stream, or acknowledge a message. Raises ConflictError if one is back.
    No answer ends the deletion. So the new stream is asked for all the time, before applications miss it.
    """
    if await state_of(js, name) == ANSWERS:
        raise ConflictError(f"Stream {name} was not deleted, because it responds again. Inspect it, then run again.")
    deletion = asyncio.ensure_future(delete_unanswered(js, name))
    created = config is None
    try:
        while not created and not deletion.done():
            await asyncio.sleep(0)  # the deletion is sent first
            with contextlib.suppress(ApiError, RequestTimeoutError):
                await js.call(f"STREAM.CREATE.{name}", config, timeout=PATIENCE, what=f"create stream {name}")
                created = True
            await asyncio.sleep(_AT_ONCE)
    finally:
        await deletion


async def state_of(js: JetStream, name: str) -> str:
    """Whether a stream exists and answers: one of the words above."""
    try:
        await js.call(f"STREAM.INFO.{name}", timeout=PATIENCE, what=f"stream {name}")
    except ApiError as exc:
        if exc.error == "stream_not_found":
            return GONE
        if exc.err_code == STREAM_OFFLINE:
            return OFFLINE
        raise
    except RequestTimeoutError:
        return SILENT
    return ANSWERS


async def settled_streams(js: JetStream, names: t.Collection[str], patience: float) -> Listing[StreamInfo]:
    """All streams. Wait until the existing ones in `names` have leaders, but at most `patience` seconds."""

    def all_led(listing: Listing[StreamInfo]) -> bool:
        leaderless = (
            info.name for info in listing.items if info.cluster is not None and not info.cluster.get("leader")
        )
        late = sorted(listing.silent.union(leaderless) & set(names))
        if late:
            meter.wait(f"Waiting for {listing_of(late)} to elect a leader")
        return not late

    found = await until(js.streams, all_led, patience, pause=_INTERVAL)
    meter.wait("")
    return found
