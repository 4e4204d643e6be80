# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The requests of a job and of its rollback: which snapshots it can send, and what it says if none fits."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.text import count
from ..._base.threads import in_thread
from ..._nats.account_limits import Need, in_memory, reserved_by
from ..._nats.api import JetStream
from ..._nats.model import ConsumerInfo, Json, StreamInfo
from ..._nats.space import NO_PEERS, STALE_STATS
from ..._repository.checks.backup import Backup
from ..._repository.errors import RestoreError
from ..._snapshot.v1.blocks import files_size
from ..job import RestoreJob
from ..model import Action, Choice, Plan
from ..selective import accepts_v2
from .capacity import Capacity, Load, NoSpaceError
from .consumers import ConsumerLimitError
from .relax import Requests, keep_publishers_out, keep_readers_out, relax
from .server_space import is_single
from .sizing import resized, written
from .trial import can_place, can_stage, trials_for


def plain_requests(js: JetStream, config: Json, backup: Backup) -> Requests:
    """The requests for a backup, before anything is known about free space."""
    requests = keep_publishers_out(relax(config, backup, js.line))
    return dataclasses.replace(requests, need=Need(backup.format, backup.state.bytes))


def capacity_for(js: JetStream, job: RestoreJob, existing: StreamInfo | None) -> Capacity:
    return Capacity(js, job.target, existing, check=job.check, proven=job.replaced.proven_space)


def is_returning(job: RestoreJob, plan: Plan) -> bool:
    """Whether the restored stream takes no more space than the one that had its name."""
    old = job.replaced.old if job.replaced.gone else plan.existing
    return job.rolls_back or (old is not None and plan.backup.state.bytes <= old.bytes)


def can_rewrite(job: RestoreJob, plan: Plan) -> bool:
    """Whether the snapshot may be written again to fit the limits. A stream in memory can only have V2."""
    return not job.options.rewrite_as and plan.action is not Action.MERGE and plan.config.get("storage") != "memory"


async def choose_requests(js: JetStream, job: RestoreJob, plan: Plan) -> Choice:
    """The requests for the plan's backup that fit the limits. Raises NoSpaceError."""
    backup, config, capacity = plan.backup, plan.config, capacity_for(js, job, plan.existing)
    # Otherwise there is nothing to choose and nothing to lose, and the server says itself what does not fit.
    asks = job.check or job.rolls_back or job.replaced.gone or plan.existing is not None or reserved_by(config) > 0
    in_use = job.rolls_back or job.replaced.gone or plan.existing is not None
    base = keep_readers_out(plain_requests(js, config, backup), in_use=in_use)
    if backup.format == "V1" and (asks or capacity.allowance(config).is_limited):
        base = dataclasses.replace(base, need=await _files_of(backup, config))
    if job.planned is not None and (job.planned.requests.need.format == backup.format or can_rewrite(job, plan)):
        return _as_planned(job.planned, base, capacity, may_rewrite=can_rewrite(job, plan))
    forms = ["V2"] * accepts_v2(js, job.backup, job.options) + ["V1"] if can_rewrite(job, plan) else []
    memory = not backup.derived and backup.config.get("storage") == "memory"
    others = [
        dataclasses.replace(
            base, need=written(form, config, backup.state, backup.consumers, from_memory=memory), rewrite=True
        )
        for form in forms
        if form != backup.format or (form == "V1" and not backup.derived)
    ]
    return await capacity.choose(
        Load([base, *others], backup.state, backup.consumers, is_returning(job, plan)), asks=asks
    )


def _as_planned(planned: Choice, base: Requests, capacity: Capacity, *, may_rewrite: bool) -> Choice:
    """The planned rollback, for the safety backup that `base` sends.

    The plan counts on a snapshot of ours. That of the server can be larger, and is rewritten if the quota requires it.
    """
    way = planned.requests
    unfit = way.need.format != base.need.format or capacity.allowance(way.restore).refusal(base.need) is not None
    first, *later = (dataclasses.replace(resized(base, one), rewrite=unfit and may_rewrite) for one in planned.ways)
    return Choice(first, tuple(later), planned.proven)


async def _files_of(backup: Backup, config: Json) -> Need:
    """What a V1 snapshot needs. Check mode writes none and fetches none, so all modes use the estimate for ours."""
    estimate = written("V1", config, backup.state, backup.consumers)
    if not backup.data or backup.unwritten or not backup.size:
        return estimate
    size = await in_thread(lambda _stop: files_size(backup.data))
    if backup.derived:
        return dataclasses.replace(estimate, tar=max(size, estimate.tar))
    # Consumers that only the manifest has can be added to the snapshot.
    archived = written("V1", config, backup.state, [one for one in backup.consumers if one.in_archive])
    return dataclasses.replace(
        estimate, tar=size + estimate.tar - archived.tar, sent=backup.size + estimate.sent - archived.sent
    )


async def plan_rollback(
    js: JetStream, job: RestoreJob, old: StreamInfo, consumers: t.Sequence[ConsumerInfo]
) -> Choice | None:
    """How the stream `old` would return from its safety backup; `None` without one. Raises RestoreError."""
    merges = job.options.on_conflict == "merge"
    if not (merges or (job.options.safety_backup and old.last_seq)):
        return None
    try:
        return await capacity_for(js, job, old).way_back(old, consumers, old.config)
    except (NoSpaceError, ConsumerLimitError) as exc:
        without = (
            ""
            if merges
            else " Alternatively, set safety_backup to false, and back up the stream yourself if you need it."
        )
        raise RestoreError(
            f"Cannot {'merge' if merges else 'replace'} stream {old.name}, because a rollback after a failure would "
            f"be impossible: {exc.reason}. The stream is unchanged. Raise {exc.shortage} for the "
            f"duration of the restore.{without}",
            error=exc.error,
            err_code=exc.err_code,
        ) from None


def notes_on_unproven(plan: Plan) -> list[Note]:
    """For check mode: a warning if only a trial stream can show whether the servers have the space."""
    if (plan.choice.proven and (plan.rollback is None or plan.rollback.proven)) or not reserved_by(plan.config):
        return []
    limit = "max_memory_store" if plan.config.get("storage") == "memory" else "max_file_store"
    text = (
        f"stream {plan.name}: check mode cannot determine whether its max_bytes fits within {limit}. A cluster "
        "reports this only when it places a stream. A standalone server reports it only to a user with permission "
        "to create the stream."
    )
    return [Note("room_unproven", text, stream=plan.name)]


async def try_rollback(js: JetStream, plan: Plan) -> None:
    """Raise RestoreError if an older standalone server is too full to receive the safety backup."""
    old = plan.existing
    if old is None or plan.rollback is None or not (js.line.stages_restores and is_single(js)):
        return
    # Deleting the stream frees its bytes, but a snapshot can be larger than that.
    more = plan.rollback.requests.need.sent - (0 if in_memory(old.config) else old.bytes)
    if await can_stage(js, plan.name, more) is False:
        raise RestoreError(
            f"Cannot restore stream {plan.name}, because a rollback after a failure could be impossible: the server "
            f"has less than {count(more, 'byte')} of free space. The stream is unchanged. Raise max_file_store, or "
            "free up space in any account.",
            error="insufficient_resources",
        )


async def tried_out(js: JetStream, job: RestoreJob, plan: Plan) -> Choice:
    """The choice without the ways for which a cluster cannot place a trial stream. Raises RestoreError for none."""
    choice, back = plan.choice, plan.rollback
    least = min(way.peak for way in back.ways) if back is not None and not back.proven else 0
    has_smaller = any(way.peak < choice.requests.peak for way in choice.fallbacks)
    doubtful = plan.existing is not None or (has_smaller and not job.target.spare_space)
    if (choice.proven and not least) or not doubtful or not job.options.preflight or job.replaced.gone:
        return choice
    held = capacity_for(js, job, plan.existing).held(plan.config)
    sizes = [max(way.peak, least) - held for way in choice.ways]
    for number, size in enumerate(dict.fromkeys(sizes), 1):
        wait = STALE_STATS if size == min(sizes) else 0
        async with trials_for(js, plan.name, number):
            placed = size <= 0 or await can_place(js, plan.config, size, number, wait)
        if placed is not False:
            first, *later = choice.ways[sizes.index(size) :]
            return Choice(first, tuple(later), proven=bool(placed))
    raise RestoreError(
        f"Cannot restore stream {plan.name}: it needs to reserve another {count(min(sizes), 'byte')}, but too few "
        "servers have that much free space. Nothing was changed. Raise max_file_store or max_memory_store, free up "
        "space, or lower max_bytes in config.",
        error="no_suitable_peers",
        err_code=NO_PEERS,
    )
