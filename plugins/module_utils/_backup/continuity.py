# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the messages of a backup in a live stream that was restored or merged since.

A merge can change the sequences of messages, but never their times. So the search goes by time.
"""

from __future__ import annotations

import bisect
import typing as t

from .._nats.api import JetStream
from .._nats.deleted import stream_and_deleted
from .._nats.metadata import last_merge, merged_at
from .._nats.model import Json, StoredMessage, StreamInfo, is_queue
from .._nats.session import Session
from .._repository.checks.compare import went_back
from .._repository.local import merge_log
from .._repository.manifest import Manifest
from .._snapshot.states import gained_older, is_recreated, of_backup, time_ns

_REMOVING = ("max_msgs", "max_bytes", "max_age", "max_msgs_per_subject", "allow_rollup_hdrs", "allow_msg_ttl")


class Neighbours(t.NamedTuple):
    """The last live message up to a time, and the first one after it."""

    before: StoredMessage | None
    after: StoredMessage | None


async def around(js: JetStream, stream: str, time: int, low: int, high: int) -> Neighbours:
    """Search the sequences from `low` to `high`. Messages can be removed meanwhile, so only seen ones count."""
    before = after = None
    low = max(low, 1)
    while low <= high:
        middle = (low + high) // 2
        message = await js.message(stream, middle, next_of=">", payload=False)
        if message is None or not middle <= message.sequence <= high:
            high = middle - 1
        elif time_ns(message.time) > time:
            high, after = middle - 1, message
        else:
            low, before = message.sequence + 1, message
    return Neighbours(before, after)


async def _window(js: JetStream, manifest: Manifest, info: StreamInfo) -> tuple[range, Neighbours]:
    """The live sequences between the older and the newer messages than the backup's, and the messages at its end."""
    ends = info.state.first_seq, info.last_seq
    older = (await around(js, info.name, time_ns(manifest.state.first_ts) - 1, *ends)).before
    end = await around(js, info.name, time_ns(manifest.state.last_ts) or time_ns(manifest.started_at), *ends)
    return range(older.sequence + 1 if older else 1, end.after.sequence if end.after else info.last_seq + 1), end


def _merges(session: Session, info: StreamInfo, path: str) -> merge_log.Merges:
    target = merge_log.target_of(session.js, session.account, info.name)
    return merge_log.in_effect(merge_log.of_backup(path).read_if_possible(), target, info)


def logged_since(session: Session, manifest: Manifest, info: StreamInfo, path: str) -> bool:
    """Whether the merge log has a merge of the stream after its backup in the directory `path`."""
    return any(one.at > time_ns(manifest.started_at) for one in _merges(session, info, path))


async def merged_since(session: Session, manifest: Manifest, info: StreamInfo, path: str) -> bool:
    """Whether a merge has rewritten the stream since its backup, and kept what that backup has.

    `path`: the directory of the backup. An ordinary stream costs no request and no file access.
    """
    before, now = (of_backup("", "", one.state, {}) for one in (manifest, info))
    gained = gained_older(now, before, time_ns(manifest.started_at))
    noted = merged_at(info.config) > merged_at(manifest.config)
    if not (noted or gained) and manifest.created == info.created:
        return False
    intact = not went_back(manifest, info.state, info.config)
    if noted or not (gained or intact):
        return intact
    if intact and (gained or logged_since(session, manifest, info, path)):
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


async def has_same_history(session: Session, manifest: Manifest, info: StreamInfo, path: str) -> bool:
    """Whether a stream is the one of this backup, or was restored or merged from it."""
    if not manifest.state.messages:  # no stream counts as rolled back from an empty backup
        return manifest.created == info.created or 0 < manifest.state.last_seq <= info.last_seq
    return (
        not went_back(manifest, info.state, info.config)
        or is_earlier_state(manifest, info)
        or await merged_since(session, manifest, info, path)
    )


async def has_recovered(session: Session, manifest: Manifest, info: StreamInfo, path: str) -> bool:
    """Whether a stream has got back all messages of a backup, after it had lost them."""
    lost = manifest.state
    merges = [one for one in _merges(session, info, path) if one.backup == merge_log.backup_id(manifest)]
    if not lost.messages or any(one.completes(manifest) for one in merges):
        return True
    note, end_ns = last_merge(info.config), time_ns(lost.last_ts)
    noted = note.time_ns > time_ns(manifest.started_at)
    if noted and note.whole_ns >= end_ns and not went_back(manifest, info.state, info.config):
        return True
    if not info.state.messages or 0 < end_ns < time_ns(info.state.first_ts):
        return False
    window, end = await session.run(lambda js: _window(js, manifest, info))
    if end.before and time_ns(end.before.time) == end_ns and removes_messages(info.config) and not (merges or noted):
        return True
    now, deleted = await session.run(lambda js: stream_and_deleted(js, info.name))
    first = max(window.start, now.state.first_seq)
    gaps = bisect.bisect_left(deleted, window.stop) - bisect.bisect_left(deleted, first)
    return window.stop - first - gaps >= lost.messages and window.stop > lost.last_seq


def removes_messages(config: Json) -> bool:
    """Whether messages go away by themselves, so that they cannot be counted."""
    return is_queue(config) or any(int(config.get(name) or 0) > 0 for name in _REMOVING)
