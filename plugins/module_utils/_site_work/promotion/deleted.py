# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets a promoted stream with the retention limits lack what its origin had deleted."""

from __future__ import annotations

import dataclasses

from ..._archive.ranges import Ranges
from ..._nats.errors import PermissionDeniedError
from ..._nats.model import is_queue
from ..._nats.session import Session
from ..._repository.errors import BackupError
from ..._site.records import MOST_DELETED
from ..._site.surplus import surplus
from ..._text.amounts import count
from ..content import Content
from ..deletions import delete, deleted_at
from .ready import Ready
from .restore_as import back_up

# Fewer deletions are the daily work of an application, also in a small stream.
_MANY = 100


@dataclasses.dataclass(frozen=True)
class Deletions:
    """C(gone): the messages of the mirror to delete. C(kept): those that stay although the origin lacks them."""

    gone: Ranges = dataclasses.field(default_factory=Ranges)
    kept: Ranges = dataclasses.field(default_factory=Ranges)
    warnings: tuple[str, ...] = ()


async def find_deletions(ready: Ready, here: Content, parted: int) -> Deletions:
    """What the origin has deleted: as it says now, or as it said at the last sync.

    C(parted): from this sequence on, the origin has other messages; 0 if it has none.
    """
    name, record = here.info.name, ready.member.record
    if is_queue(ready.record.origin.config):
        return Deletions()
    noted = record.deleted if record else ()
    if ready.there is None:
        gone = Ranges(noted).common(here.living)
        more = (
            f"stream {name}: messages that its origin had deleted behind sequence {noted[-1][1] if noted else 0} stay."
        )
        return Deletions(gone, warnings=(more,) if len(noted) >= MOST_DELETED else ())
    found = await deleted_at(ready.there, here, parted - 1 if parted else here.last_seq)
    if not found.doubt:
        return Deletions(found.messages)
    same = record is not None and record.origin.created == ready.there.info.created
    gone = found.messages.common(Ranges(noted if same else ()))
    kept = found.messages.without(gone)
    return Deletions(gone, kept, _staying(name, kept, f"{found.doubt}."))


async def carry_over(session: Session, ready: Ready, here: Content, deletions: Deletions, root: str) -> Deletions:
    """Delete them from the mirror C(here). Raises the errors of a backup, and NatsError.

    If most of its messages go, the origin may have been purged by mistake. Then it is backed up below C(root) first.
    """
    name, gone, origin = here.info.name, deletions.gone, ready.record.origin
    by_limits = surplus(here.info.state, origin.first_seq, origin.config)
    if gone.between(by_limits + 1, here.last_seq).count >= max(_MANY, here.living.count / 2):
        path = (await back_up(session, name, root)).path
        text = f"stream {name}: its origin had deleted most of its messages. Before they went, it was saved in {path}."
        deletions = dataclasses.replace(deletions, warnings=(*deletions.warnings, text))
    await delete(here, gone)
    return deletions


async def carry_over_or_warn(
    session: Session, ready: Ready, here: Content, deletions: Deletions, root: str
) -> Deletions:
    """L(carry_over); returns what was done. A user who may not do that can still take over."""
    try:
        return await carry_over(session, ready, here, deletions, root)
    except (PermissionDeniedError, BackupError) as exc:
        first = int((await here.js.stream_info(here.info.name)).state.get("first_seq") or 0)
        gone = deletions.gone.between(1, first - 1)
        kept = deletions.gone.joined(deletions.kept).common(here.living).without(gone)
        return Deletions(gone, kept, _staying(here.info.name, kept, exc.message))


def _staying(name: str, kept: Ranges, why: str) -> tuple[str, ...]:
    text = (
        f"stream {name}: it keeps {count(kept.count, 'message')} that its origin does not have: {why} They are"
        " listed in not_deleted. To delete one, run nats stream rmm."
    )
    return (text,) if kept else ()
