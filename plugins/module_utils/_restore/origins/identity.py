# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans a restore so that the live streams that source from it copy nothing twice.

From 2.15 on, they identify their origin by its creation time, and start again if that changes. A single server takes
the creation time from a V1 snapshot. A cluster always sets a new one: see `starts.py`.
"""

from __future__ import annotations

import typing as t

from ..._base.notes import Note
from ..._nats.api import JetStream
from ..._nats.model import Json, StreamInfo, is_queue
from ..._repository.checks.backup import Backup
from ..._repository.checks.compare import keeps_position
from ..._repository.manifest import name_hash
from ..job import RestoreJob
from ..model import Plan
from .followers import SOME, Follower, followers_of
from .hubs import has_unseen_copies, may_have_unseen_copies
from .starts import needed_starts, note_on_start


async def sourcing_streams(js: JetStream, job: RestoreJob) -> list[Follower]:
    """The live streams that source from the job's stream, if they can tell a restored origin from the old one."""
    if not (js.line.source_identity and job.name in job.target.sourced):
        return []
    return [one for one in await followers_of(js, job.name, job.target) if one.keys]


def fits_v1(sent: Backup, config: Json) -> bool:
    """Whether a V1 snapshot loses nothing. It holds neither a stream nor a consumer in memory."""
    in_memory = any(one.config.get("mem_storage") and keeps_position(one.config) for one in sent.consumers)
    return config.get("storage") != "memory" and not in_memory


def creation_to_keep(
    js: JetStream, job: RestoreJob, sent: Backup, config: Json, followers: t.Sequence[Follower], live: str
) -> str:
    """The creation time with which `sent` is the origin that the followers know; empty if none is needed or possible.

    `live`: that of the live stream, if all its sequences keep their meaning.
    """
    # On a queue, the consumer of a follower keeps its position.
    single = js.line.source_identity and not (js.clustered or js.linked)
    if not single or not fits_v1(sent, config) or is_queue(config):
        return ""
    if any(one.last > sent.up_to for one in followers):
        return ""  # only a new identity makes a follower go back
    known = {copied.identity for one in followers for copied in one.copied.values()}
    if not known:
        return live if job.target.isolated or may_have_unseen_copies(js, job.target) else ""
    manifest = job.backup.manifest
    backed_up = manifest.created if manifest and manifest.stream == job.name else ""
    return next((one for one in (live, backed_up) if one and known <= {name_hash(one), "", SOME}), "")


async def with_followers(js: JetStream, job: RestoreJob, plan: Plan, followers: t.Sequence[Follower]) -> Plan:
    """The plan with what it means for the streams that source from its stream."""
    pinned = [
        note_on_start(one.info.name, one.api, plan.name, min(*starts.values(), plan.backup.up_to + 1))
        for one in followers
        if (starts := needed_starts(plan, one))
    ]
    plan, old = plan.with_result(pinned=tuple(pinned)), plan.existing
    if (old is not None and old.created == plan.created) or is_queue(plan.config) or not js.line.source_identity:
        return plan
    if not (plan.backup.up_to and job.options.unseen_followers and await _may_be_copied(js, job, old)):
        return plan
    why = "no other JetStream domain responds" if job.target.isolated else "this user cannot see them"
    text = (
        f"stream {plan.name}: cannot list all streams that may source from it: {why}. Any such stream will "
        "source all messages again. To prevent duplicates, stop the publishers before the restore and let the "
        f"sourcing stream catch up. Then set opt_start_seq on its source to {plan.backup.up_to + 1}."
    )
    note = Note(
        "duplicates_possible",
        text,
        cause="unseen_follower",
        stream=plan.name,
        origin=plan.name,
        sequences=(1, plan.backup.up_to),
    )
    return plan.with_result(note)


async def _may_be_copied(js: JetStream, job: RestoreJob, old: StreamInfo | None) -> bool:
    """Whether a stream that the run cannot see may source from this one. A lost origin has no consumers to count."""
    if old is None:
        return job.name == job.backup.stream and (job.target.isolated or job.target.unlisted_domain)
    return job.target.isolated or await has_unseen_copies(js, job.target)
