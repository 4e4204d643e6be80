# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Gives a restored stream its final configuration, and removes the mark of the restore.

Some limits are relaxed during a restore. If the server refuses one of them afterwards, that field stays relaxed, and a
warning names it.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
import typing as t

from ..._base.changes import tracker
from ..._base.notes import Note
from ..._base.waiting import retried, until
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, RequestTimeoutError
from ..._nats.model import ELECTION_ROUND, Json, StreamInfo, replicas_of
from ..._nats.normal import stream_changes
from ..._nats.space import NO_RESOURCES, STALE_STATS, is_stale
from ..._repository.checks.compare import MARKER
from ..._repository.errors import RestoreError
from ..origins.wait import wait_for_data, wait_for_replicas
from .consumers import wait_for_consumers

_ATTEMPTS = 4
_PAUSE = 0.5
# Seconds. A cluster responds to a restore some milliseconds before it activates the stream, and no response shows that
# step. An update in between makes it subscribe to the new subjects twice, and store every message twice.
_ACTIVATION = 0.2


async def restore_config(
    js: JetStream, info: StreamInfo, wanted: Json, timeout: float
) -> tuple[StreamInfo, list[Json]]:
    """Give a stream its final configuration; returns the stream, and the fields that stay relaxed.

    Interest retention is set last, after every replica has every consumer. A replica without a consumer would drop the
    messages for it. Raises RestoreError if the server refuses every update.
    """
    if js.clustered and info.name in js.restored:
        await asyncio.sleep(js.restored[info.name] + _ACTIVATION - time.monotonic())
    replicas = int(wanted.get("num_replicas") or 1)
    # With allow_direct, every replica answers readers, also one that has no data yet.
    opens = wanted.get("allow_direct") and not info.config.get("allow_direct")
    if replicas > 1 and (opens or info.config.get("retention") != wanted.get("retention")):
        if info.config.get("num_replicas") != replicas:
            try:
                info = await _update(js, {**info.config, "num_replicas": replicas})
            except ApiError:
                return await _one_by_one(js, info, wanted)
        await (wait_for_data if opens else wait_for_replicas)(js, info, timeout)
        await wait_for_consumers(js, info.name, (), timeout)
    try:
        await replicate_first(js, info, wanted)
        return await _update(js, wanted), []
    except ApiError:
        return await _one_by_one(js, info, wanted)


async def replicate_first(js: JetStream, info: StreamInfo, wanted: Json) -> None:
    """Give a stream with one replica its others, if the update to `wanted` would also change its subjects.

    The first election would race with that update, and leave no subscription to the subjects, or several.
    """
    replicas = replicas_of(wanted)
    same = sorted(info.config.get("subjects") or ()) == sorted(wanted.get("subjects") or ())
    if same or not (js.line.scale_up_breaks_subjects and replicas_of(info.config) == 1 < replicas):
        return
    await _update(js, {**info.config, "num_replicas": replicas})
    tracker.record()

    async def is_led() -> bool:
        with contextlib.suppress(ApiError, RequestTimeoutError):
            group = (await js.stream_info(info.name)).cluster or {}
            return bool(group.get("leader") and group.get("replicas"))
        return False

    await until(is_led, bool, 2 * ELECTION_ROUND, pause=0.1)


async def _update(js: JetStream, config: Json) -> StreamInfo:
    """Update a stream; try again while it has no leader, or while the servers of its new replicas still look full.

    At `max_ha_assets`, interest retention also has to wait until the applications' short-lived consumers are gone.
    """
    for attempt in range(_ATTEMPTS):
        try:
            return await retried(
                lambda: js.update_stream(before_sealing(config)), _lacks_capacity, STALE_STATS, pause=0.3
            )
        except (ApiError, RequestTimeoutError) as exc:
            passing = isinstance(exc, RequestTimeoutError) or (exc.code == 503 and not _lacks_capacity(exc))
            if not passing or attempt + 1 == _ATTEMPTS:
                raise
        await asyncio.sleep(_PAUSE * (attempt + 1))
    raise AssertionError("unreachable")


def _lacks_capacity(exc: Exception) -> bool:
    return is_stale(exc) or (isinstance(exc, ApiError) and exc.err_code == NO_RESOURCES)


async def _one_by_one(js: JetStream, info: StreamInfo, wanted: Json) -> tuple[StreamInfo, list[Json]]:
    """Remove the mark, then set each differing field in its own update. Retention comes last.

    The mark goes only together with the stream's own subjects: without these, the restore is not finished.
    """
    found = _with(without_marker(info.config), "subjects", wanted.get("subjects") or info.config.get("subjects"))
    differing = [key for key in sorted({*found, *wanted}) if _differ(key, found, wanted)]
    differing.sort(key=lambda key: key == "retention")
    try:
        now = await _update(js, found)
    except ApiError as exc:
        now = await _all_but_one(js, found, wanted, differing, exc)
    relaxed = []
    for key in differing:
        config = without_marker(now.config)
        if not _differ(key, config, wanted):
            continue
        try:
            now = await _update(js, _with(config, key, wanted.get(key)))
        except ApiError as exc:
            relaxed.append(still_relaxed(key, wanted.get(key), now.config.get(key), exc.description))
    return now, relaxed


async def _all_but_one(js: JetStream, found: Json, wanted: Json, keys: t.Sequence[str], first: ApiError) -> StreamInfo:
    """The server refuses the relaxed configuration too. Try it with each field set back."""
    for key in keys:
        try:
            return await _update(js, _with(found, key, wanted.get(key)))
        except ApiError:
            continue
    raise RestoreError(
        f"Restored stream {found['name']}, but the server rejected its final configuration ({first.description}). The "
        f"stream accepts no messages, some limits remain relaxed, and its metadata still contains {MARKER}. Fix the "
        "cause, then run again to finish the restore.",
        error=first.error,
        err_code=first.err_code,
        values={"relaxed": [still_relaxed(key, wanted.get(key), found.get(key), first.description) for key in keys]},
    ) from first


def still_relaxed(key: str, wanted: t.Any, found: t.Any, reason: str) -> Json:
    """A field that differs from the backup, for results."""
    return {"field": key, "backup": wanted, "stream": found, "reason": reason}


def relaxed_warning(stream: str, field: Json) -> Note:
    """The warning about a field that stays relaxed."""
    remedy = "Fix the cause, then set the value with nats stream edit."
    if field["field"] == "sealed":
        remedy = "Do not seal the stream until the cause is fixed. Revoke publish permissions instead."
    if field["field"] == "max_bytes":
        remedy = f"In a cluster, the meta leader also needs the free space, even if it hosts no replica. {remedy}"
    return Note(
        "configuration_changed",
        f"stream {stream}: {field['field']} is {field['stream']!r} instead of {field['backup']!r}, because the server "
        f"rejects the backed-up value ({field['reason']}). An application that declares the original value will fail. "
        f"{remedy}",
        cause="declaration_fails",
        stream=stream,
    )


def without_marker(config: Json) -> Json:
    """The configuration without the mark of a restore."""
    metadata = {key: value for key, value in (config.get("metadata") or {}).items() if key != MARKER}
    rest = {key: value for key, value in config.items() if key != "metadata"}
    return {**rest, "metadata": metadata} if metadata else rest


def before_sealing(config: Json) -> Json:
    """A sealed stream's configuration as servers take it. They check it first, and then change what sealing changes."""
    if config.get("sealed") and config.get("allow_msg_schedules"):
        return {**config, "discard": "old", "allow_rollup_hdrs": True, "deny_purge": False}
    return {**config, "discard": "old"} if config.get("sealed") and config.get("allow_msg_counter") else config


def _with(config: Json, key: str, value: t.Any) -> Json:
    changed = {name: other for name, other in config.items() if name != key}
    return changed if value is None else {**changed, key: value}


def _differ(key: str, one: Json, other: Json) -> bool:
    return any(change.name == key for change in stream_changes(one, other))
