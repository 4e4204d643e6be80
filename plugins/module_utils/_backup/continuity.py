# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the messages of a backup in a live stream that was restored or merged since.

A merge can change the sequences of messages, but never their times. So the search goes by time.
"""

from __future__ import annotations

import asyncio
import bisect

from .._nats.api import JetStream
from .._nats.deleted import stream_and_deleted
from .._nats.errors import NatsError
from .._nats.metadata import merged_at
from .._nats.model import StreamInfo
from .._nats.search import Neighbours, around
from .._nats.session import Session
from .._repository.checks.compare import state_of
from .._repository.checks.recovery import FindOverlap, Overlap, time_range
from .._repository.local import merge_log
from .._repository.manifest import Manifest
from .._snapshot.states import discontinuity, gained_older, is_recreated, of_backup, time_ns


async def _window(js: JetStream, manifest: Manifest, info: StreamInfo) -> tuple[range, Neighbours]:
    """The live sequences between the older and the newer messages than the backup's, and the messages at its end."""
    ends, (first_ns, last_ns) = (info.state.first_seq, info.last_seq), time_range(manifest)
    older = (await around(js, info.name, first_ns - 1, *ends)).before
    end = await around(js, info.name, last_ns, *ends)
    return range(older.sequence + 1 if older else 1, end.after.sequence if end.after else info.last_seq + 1), end


def logged_merges(session: Session, info: StreamInfo, records: merge_log.Merges) -> merge_log.Merges:
    """The merges and restores that made the live stream."""
    return merge_log.in_effect(records, merge_log.target_of(session.js, session.account, info.name), info)


def logged_since(session: Session, manifest: Manifest, info: StreamInfo, log: merge_log.MergeLog) -> bool:
    """Whether the merge log has a merge of the stream after its backup."""
    return any(one.at > time_ns(manifest.started_at) for one in logged_merges(session, info, log.read_if_possible()))


async def merged_since(session: Session, manifest: Manifest, info: StreamInfo, log: merge_log.MergeLog) -> bool:
    """Whether a merge has rewritten the stream since its backup, and kept what that backup has.

    An ordinary stream costs no request and no file access.
    """
    before, now = state_of(manifest), state_of(info)
    gained = gained_older(now, before, time_ns(manifest.started_at))
    noted = merged_at(info.config) > merged_at(manifest.config)
    if not (noted or gained) and manifest.created == info.created:
        return False
    intact = not (before.messages and discontinuity(now, before))
    if noted or not (gained or intact):
        return intact
    if intact and (gained or logged_since(session, manifest, info, log)):
        return True
    if not gained and not (now.messages and now.first_ts <= before.last_ts < now.last_ts):
        return False
    window, end = await session.run(lambda js: _window(js, manifest, info))
    if gained:
        # A rollback to an older backup leaves no sequences for the messages of this one.
        return window.stop > before.last_seq and len(window) > before.last_seq - before.first_seq
    # A plain restore of the backup has no later message from before its own creation.
    return end.after is not None and time_ns(end.after.time) < time_ns(info.created)


def is_earlier_state(manifest: Manifest, info: StreamInfo) -> bool:
    """Whether a stream that was rolled back begins like its backup, as after a point-in-time restore."""
    live, before = (of_backup("", info.name, one.state, {}) for one in (info, manifest))
    return live.messages > 0 and not is_recreated(live, before)


async def has_same_history(session: Session, manifest: Manifest, info: StreamInfo, log: merge_log.MergeLog) -> bool:
    """Whether a stream is the one of this backup, or was restored or merged from it."""
    if not manifest.state.messages:  # no stream counts as rolled back from an empty backup
        return manifest.created == info.created or 0 < manifest.state.last_seq <= info.last_seq
    return (
        not discontinuity(state_of(info), state_of(manifest))
        or is_earlier_state(manifest, info)
        or await merged_since(session, manifest, info, log)
    )


def live_overlap(session: Session) -> FindOverlap:
    """Searches the live streams. Call the result in a thread."""
    loop = asyncio.get_running_loop()

    async def search(js: JetStream, manifest: Manifest) -> Overlap:
        window, end = await _window(js, manifest, await js.stream_info(manifest.stream))
        now, deleted = await stream_and_deleted(js, manifest.stream)
        first = max(window.start, now.state.first_seq)
        gaps = bisect.bisect_left(deleted, window.stop) - bisect.bisect_left(deleted, first)
        return Overlap(window.stop - first - gaps, time_ns(end.before and end.before.time), window.stop)

    def find(manifest: Manifest) -> Overlap | None:
        try:
            return asyncio.run_coroutine_threadsafe(session.run(lambda js: search(js, manifest)), loop).result()
        except NatsError:
            return None

    return find
