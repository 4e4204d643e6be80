# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Stray copies of the stream to restore: copies that are ahead of their leader, or that the cluster does not know.

A restore destroys such a copy, or gets no answer because of it. No server sends a snapshot of it. So the restore goes
on only if its backup has the messages of the copy.
"""

from __future__ import annotations

import asyncio
import contextlib

from ..._base.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, RequestTimeoutError
from ..._nats.model import Json, StreamInfo
from ..._repository.checks.compare import MARKER
from ..._repository.errors import ConflictError, RestoreError
from ..._repository.local.open_data import require_digest
from ..._repository.results import RestoreResult
from ..._snapshot.states import State, of_backup, time_ns
from ..._snapshot.verdict import judge
from ..job import RestoreJob
from ..live.marker import marker_of
from ..model import StrayCopy, Strays, wanted_config
from ..recover.dead_leader import delete_unanswered
from .permissions import require_rights
from .relax import probe_name

# Seconds to wait for an answer. The server with the stray copy may be the one that should give it.
_ANSWER = 2.0
# The most changes of the trial stream between two looks, and the least seconds for all of it.
_CHANGES, _PATIENCE = 200, 60.0


def has_all(backup: State, copy: State) -> bool:
    """Whether a backup has the messages of a copy. A sequence keeps its time."""
    if not copy.messages:
        return True
    if not (backup.first_seq <= copy.first_seq and copy.last_seq <= backup.last_seq) or judge(backup, copy).reused:
        return False
    same_end = copy.last_seq < backup.last_seq or copy.last_ts == backup.last_ts
    return same_end and backup.messages >= copy.messages


async def clear_strays(js: JetStream, job: RestoreJob) -> RestoreResult | None:
    """Make the way free for a restore. Raises RestoreError, before any change, if that would lose messages.

    If it deletes a left-over stream, or would in check mode, it returns what the restore then does.
    """
    backup, options, strays, name = job.backup, job.options, job.options.strays, job.name
    found = await strays.look(name) if strays is not None and strays.confirmed(name) else None
    if strays is None or found is None:
        return None
    # Otherwise the restore replaces the stream that the cluster has, with a safety backup.
    deletes = found.left_over and not found.used
    # Either can win the race to respond, so neither the comparison nor a safety backup would be reliable.
    if found.left_over and found.values["live_messages"] and not (options.discards or options.on_conflict == "skip"):
        raise RestoreError(
            f"Cannot restore stream {name}: an orphaned replica can respond in place of the live stream. "
            f"{found.values['detail']} Salvage and remove that replica first. The assess runbook prints the steps.",
            error="stray_copy",
            values={"stray_copies": [found.values]},
        )
    if found.known and not (options.on_conflict == "replace" or (options.replaces(None) and not found.used)):
        if deletes and options.on_conflict == "fail":
            raise ConflictError(
                f"Stream {name} exists and is empty. {found.values['detail']} Set on_conflict to replace_empty."
            )
        return None
    saved = all(has_all(of_backup("", name, backup.state, {}), copy) for copy in found.copies)
    if not saved and not options.discards:
        raise _unsaved(job, found)
    config = wanted_config(backup, options)
    require_rights(js, name, replaces=True, keeps=False)
    if not job.check:
        await require_digest(backup)
        await _clear(js, strays, config, max(options.settle_timeout, _PATIENCE), deletes=deletes)
    if not deletes:
        return None
    status = "would_create" if saved and not found.known else "would_replace"
    lost = None if saved else {key: found.values[key] for key in ("messages", "last_seq")}
    reason = f"the diverged replica on {found.values['server']} is removed first"
    return RestoreResult(
        name,
        status,
        backup.address,
        reason,
        backup_state=backup.state,
        would_lose=lost,
        after=config,
        ends_at=backup.up_to,
    )


def _unsaved(job: RestoreJob, found: StrayCopy) -> RestoreError:
    name, backup, values = job.name, job.backup, found.values
    # The restore of the salvaged backup would destroy these too.
    others = [one.values for one in job.target.orphans if not one.is_of(name)]
    return RestoreError(
        f"Cannot restore stream {name}: a diverged replica has unreplicated messages that are not in backup "
        f"{backup.address}. {values['detail']} Salvage the messages from {values['store_dir']} on {values['server']} "
        "with jetstream_salvage and replicated: true. Then restore the salvaged backup. To accept their loss "
        "instead, set on_conflict to replace and set safety_backup to false.",
        error="stray_copy",
        values={"stray_copies": [values, *others]},
    )


async def _clear(js: JetStream, strays: Strays, config: Json, patience: float, *, deletes: bool) -> None:
    """Return when the servers with stray copies follow the meta log; with `deletes`, when their copies are gone.

    A server with a newer disk ignores the meta log until that is as long as its own. Changes of a trial stream make the
    log longer. Then the server deletes its copy when the cluster deletes a stream of that name.
    """
    name, deadline = config["name"], Deadline(patience)
    while (found := await strays.look(name)) is not None and (deletes or found.lead > 0):
        if not deadline.left:
            raise RestoreError(
                f"Cannot restore stream {name}: {found.values['server']} still has a diverged replica after "
                f"{patience:g} s. Restart that server, which may delete the replica. Then run again.",
                error="stray_copy",
            )
        if deletes and found.used:
            raise ConflictError(f"Stream {name} is no longer empty: it received messages during this run. Run again.")
        if found.lead > 0:
            await _come_and_go(js, probe_name(name), _without_tags(config), min(found.lead, _CHANGES), found)
        else:
            await _come_and_go(js, name, config, 0, found)
        await asyncio.sleep(0.5)


def _without_tags(config: Json) -> Json:
    """Tags can select only the server that ignores the meta log. Every request about the stream then times out."""
    cluster = (config.get("placement") or {}).get("cluster")
    return {**config, "placement": {"cluster": cluster} if cluster else None}


def _is(info: StreamInfo, stray: StrayCopy) -> bool:
    """Whether an answer is about a stray copy. Two servers with one can elect a leader."""
    return any(one.last_ts == time_ns(info.state.last_ts) for one in stray.copies)


async def _come_and_go(js: JetStream, name: str, like: Json, changes: int, stray: StrayCopy) -> None:
    """Create an empty stream that no publisher reaches, change it that often, and delete it."""
    config: Json = {key: like[key] for key in ("num_replicas", "storage", "placement") if key in like}
    config.update(name=name, subjects=[probe_name(like["name"])], max_bytes=1024, metadata={MARKER: "clearing"})

    async def send(verb: str, request: Json | None) -> None:
        try:
            with contextlib.suppress(RequestTimeoutError):
                await js.call(f"STREAM.{verb}.{name}", request, timeout=_ANSWER, what=f"clear stream {like['name']}")
        except ApiError as exc:
            # 2.10 refuses some of several changes at once. The next look shows how many are still needed.
            if verb != "UPDATE" and exc.error not in ("stream_exists", "stream_not_found"):
                raise

    # A server of 2.10 that takes its copy into a new raft group hangs when it deletes it. One replica has no group.
    try:
        await send("CREATE", {**config, "num_replicas": 1})
        config["num_replicas"] = 1
    except ApiError:
        await send("CREATE", config)  # the account may have no limits for one replica
    with contextlib.suppress(ApiError, RequestTimeoutError):
        answer = await js.call(f"STREAM.INFO.{name}", timeout=_ANSWER)
        there = StreamInfo.parse(answer)
        if there.last_seq and (there.cluster or {}).get("leader") and not marker_of(there) and not _is(there, stray):
            return  # an application has created it a moment ago, and uses it
    try:
        await asyncio.gather(*(send("UPDATE", {**config, "description": str(number)}) for number in range(changes)))
    finally:
        await delete_unanswered(js, name)
