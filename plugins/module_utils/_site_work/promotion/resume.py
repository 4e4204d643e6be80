# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finishes promotions by restore whose run was killed after the mirror was deleted. Its backup has everything."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._nats.session import Session
from ..._repository.checks.inspect import inspect
from ..._repository.safety_place import SafetyPlace, default_root
from ..._repository.writer import in_thread
from ..._site.errors import SiteError
from ..._site.fence import unfenced_config
from ..._site.promotion import fixed_at_creation, promoted_config
from ..._site.records import Promotion
from ..bucket import SiteBucket
from ..members import Member
from .promote import restore_promoted
from .sourcing import Sourcing, drop_starts, mirrors_by_origin, named_here


async def finish_restores(session: Session, bucket: SiteBucket, members: t.Sequence[Member], root: str) -> list[Member]:
    """Restore the streams that are missing or have only a part of their messages; returns all members as they are now.

    Their origins must be fenced. Raises SiteError if this host has no backup of such a stream.
    """
    slots = asyncio.Semaphore(session.js.line.parallel_restores(session.js.clustered))
    found = []
    for member in members:
        if member.half_restored and member.promotion is not None:
            mirrors = await mirrors_by_origin(bucket, {one.origin_name: one.name for one in members})
            await _restore(session, member.name, member.promotion, mirrors, root, slots)
            record = dataclasses.replace(member.promotion, state="promoted")
            revision = await bucket.store(record, member.revision)
            info = await session.js.stream_info(member.name)
            member = dataclasses.replace(member, info=info, promotion=record, revision=revision)
        found.append(member)
    return found


async def _restore(
    session: Session, name: str, promotion: Promotion, mirrors: t.Mapping[str, str], root: str, slots: asyncio.Semaphore
) -> None:
    place = SafetyPlace(root or default_root(), session.account, name)
    paths = place.paths()
    if not paths:
        raise SiteError(
            f"A run was killed while it restored the stream {name}, and {place.directory} has no backup of it. Run"
            " this on the host of that run, with the same safety_path.",
            error="path_not_found",
        )
    backup = await in_thread(lambda stop: inspect(paths[-1], "quick", stop))
    backup.require_valid()
    taken = unfenced_config(promotion.origin.config)
    sources = filter(None, (named_here(one, mirrors) for one in taken.get("sources") or []))
    sourcing = Sourcing(tuple(sources), promotion.sources)
    taken = {**taken, "sources": sourcing.started or None}
    wanted = promoted_config(backup.config, backup.state, taken, interest=bool(backup.consumers))
    wanted.update(fixed_at_creation(backup.config, taken))
    until = promotion.origin.last_seq if promotion.sources else 0 if taken.get("allow_msg_schedules") else None
    await restore_promoted(session, backup, wanted, sourcing, root, slots, until=until)
    await drop_starts(session.js, await session.js.stream_info(name), sourcing)
