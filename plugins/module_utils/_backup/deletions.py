# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the deleted sequences of a backup, and whether a stream that looks unchanged still has the same ones.

Counts cannot show that a deleted message has returned, because another deletion makes up for it.
"""

from __future__ import annotations

import bisect
import contextlib
import typing as t

from .._base.threads import in_thread
from .._nats.api import JetStream
from .._nats.errors import ApiError, PermissionDeniedError, RequestTimeoutError, TooLargeError
from .._nats.model import StreamInfo
from .._repository.checks.backup import Backup, inspect
from .._repository.writer import PreviousBackups, Stop
from .._snapshot.errors import FormatError
from .._snapshot.ranges import Ranges
from .._snapshot.reader import open_snapshot
from .._snapshot.removal import Rules
from .options import BackupOptions
from .tail.cache import DeletionCache, Entry, name_of
from .tail.index import keys_of
from .tail.model import Before, ContinuityError, Head, Limits, TailError
from .tail.read import check_deleted, current_head
from .tail.scan import Gaps, listed_moment
from .tail.tracker import can_list, is_aged, needs_index

if t.TYPE_CHECKING:
    from .._repository.manifest import Manifest

#: So few deleted ranges are stored in full, as every release can read them. They take a few hundred bytes.
FEW_RANGES = 256


async def last_deletions(
    backup: Backup, stored: Ranges | None, previous: PreviousBackups, cache: DeletionCache | None
) -> Entry:
    """The state at a backup's last recovery point. `stored`: what `chain_end` found. Raises FormatError and OSError."""
    manifest = t.cast("Manifest", backup.manifest)
    is_cached = manifest.state.num_deleted > (0 if stored is None else FEW_RANGES)
    entry = await cache.take(manifest) if cache and is_cached else Entry()
    if stored is not None:
        entry.gone = stored
    elif entry.gone is None and manifest.chain:
        entry.gone = await in_thread(lambda _stop: previous.replayed_deletions(backup))
    elif entry.gone is None and cache and previous.can_merge:
        entry = await in_thread(lambda stop: _of_snapshot(backup, stop))
    return entry


async def cache_snapshot(directory: str, options: BackupOptions) -> None:
    """Read a staged full backup for the next incremental one, which cannot read it from an object store."""
    cache = options.deletions or DeletionCache()
    with contextlib.suppress(FormatError):  # verification reports damage
        backup = await in_thread(lambda _stop: inspect(directory, "none"))
        await cache.put(backup.stream, await in_thread(lambda stop: _of_snapshot(backup, stop)))


def _of_snapshot(backup: Backup, stop: Stop) -> Entry:
    """The sequences that a full backup lacks, and the index of its messages if a tracker will need it."""
    manifest = t.cast("Manifest", backup.manifest)
    state, entry, rules = manifest.state, Entry(name_of(manifest)), Rules.of(manifest.config)
    if not state.num_deleted or manifest.suspect:
        return entry  # its gaps need not be deletions
    gaps = Gaps(max(state.first_seq, 1), state.last_seq)
    indexes = needs_index(rules) and is_aged(state, Limits())
    for batch in open_snapshot(backup.data, stop, backup.known_bytes).batches(stop):
        messages = list(batch.messages(payloads=False))
        gaps.take(*messages)
        if indexes:
            stored = messages[: bisect.bisect_left(messages, (state.last_seq + 1,))]
            entry.index.add(stored, keys_of(stored), ttl=rules.ttl)
    if indexes:
        entry.index.start, entry.index.limit = state.first_seq, rules.max_msgs_per_subject
    entry.gone = None if stop() else gaps.finish()
    return entry


async def hidden_change(
    js: JetStream, info: StreamInfo, backup: Backup, previous: PreviousBackups, options: BackupOptions, *, write: bool
) -> str:
    """Why a stream with the counts of its backup differs from it; empty if it does not, or if that is unknown.

    It costs what an incremental backup would: an aged stream is only compared when an audit is due.
    """
    manifest, cache = t.cast("Manifest", backup.manifest), options.deletions or DeletionCache()
    try:
        stored = (await in_thread(lambda _stop: previous.chain_end(backup))).deleted
        entry = await last_deletions(backup, stored, previous, cache)
    except (FormatError, OSError) as exc:
        return f"the last backup is unreadable: {exc}"
    audit, aged = entry.index.audit, is_aged(info.state, Limits())
    is_due = entry.gone is not None and (not aged or audit.is_outdated(js, info) or audit.follows_purge(info))
    try:
        if is_due and (head := await _head(js, info, may_scan=options.mode != "full")):
            check_deleted(head, Before(manifest.created, manifest.state, entry.gone))
            audit.renew(js, head.info)
    except ContinuityError as exc:
        return exc.reason
    except (TailError, ApiError, PermissionDeniedError, RequestTimeoutError, TooLargeError):
        pass  # the audit stays due
    # A continuous backup has taken the entry out of its memory. Another run writes only what is new.
    is_new = (stored is None and not entry.file) or (aged and is_due)
    if write and (is_new or (options.deletions and entry.name)):
        entry.name = name_of(manifest)
        await cache.put(info.name, entry)
    return ""


async def _head(js: JetStream, info: StreamInfo, *, may_scan: bool) -> Head | None:
    if can_list(js, info, Limits()):
        return Head(*await listed_moment(js, info, None), time_ns=0)
    return await current_head(js, info, may_list=False) if may_scan else None
