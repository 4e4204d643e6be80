# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Refuses a merge that cannot keep its promises, and names the streams that copy from the merged one."""

from __future__ import annotations

import dataclasses

from ..._base.notes import Note
from ..._nats.api import JetStream
from ..._repository.errors import RestoreError
from ..._repository.manifest import name_hash, reported_sources
from ..._snapshot.states import time_ns
from ..job import RestoreJob
from ..origins.followers import SOME, Follower, followers_of
from ..origins.positions import queue_origins
from ..origins.sources import entries
from .history import Kind
from .plan import MergePlan
from .result import removed_text, summary

_UNTOUCHED = "The stream is unchanged."


def require_consent(plan: MergePlan, job: RestoreJob) -> None:
    """Refuse if limits keep messages out. Raises RestoreError.

    If nothing else is missing, these limits have removed them in the usual way. Then there is nothing to merge.
    """
    missing = plan.returning or (plan.history.offset and not plan.is_obsolete)
    if not plan.choice.removed or job.options.allow_data_loss or not missing:
        return
    raise RestoreError(
        f"Cannot merge stream {plan.name}: {removed_text(plan)}. {_UNTOUCHED} Raise the limit on the stream or in "
        "config, or select fewer messages. To merge only what fits, set allow_data_loss.",
        error="would_lose_messages",
        values={"merge": summary(plan), "now": "old stream"},
    )


async def require_possible(js: JetStream, job: RestoreJob, plan: MergePlan) -> None:
    """Refuse the streams that cannot be deleted and sent again. Raises RestoreError."""
    name, config = plan.name, plan.config
    beside = "restore the backup under another name"
    if config.get("sealed"):
        raise RestoreError(
            f"Cannot merge stream {name}: it is sealed. {_UNTOUCHED} To read the missing messages, {beside}.",
            error="stream_sealed",
        )
    if config.get("mirror") and plan.history.offset and plan.history.own(plan.live.held):
        raise RestoreError(
            f"Cannot merge mirror {name}: its origin stream was recreated or rolled back after the backup, and a "
            f"mirror must match the origin's sequences. {_UNTOUCHED} Merge the origin stream. Then delete and "
            f"recreate the mirror, or {beside}.",
            error="stream_is_mirror",
        )
    queues = [] if job.options.allow_data_loss else await queue_origins(js, plan.config)
    if queues:
        raise RestoreError(
            f"Cannot merge stream {name}: it copies from {', '.join(queues)}, where messages are removed once copied. "
            f"Messages published there during the merge can be lost. {_UNTOUCHED} Stop those publishers and set "
            f"allow_data_loss, or {beside}.",
            error="would_lose_messages",
            values={"merge": summary(plan), "now": "old stream"},
        )


def renumbered(plan: MergePlan, follower: Follower) -> Follower:
    """A sourcing stream with its positions in the merged stream, if it copies the new life of its origin."""
    if not _copies_new_life(plan, follower):
        return follower
    copied = {
        key: dataclasses.replace(one, sequence=plan.history.sequence(one.sequence))
        for key, one in follower.copied.items()
    }
    return dataclasses.replace(follower, copied=copied)


def _copies_new_life(plan: MergePlan, follower: Follower) -> bool:
    """From 2.15 on, a copy names its origin by the time of its creation."""
    old = plan.question.info
    new = plan.history.kind is not Kind.SAME and time_ns(old.created) > plan.question.stored.backup.newest
    identity, reported = name_hash(old.created), reported_sources(follower.info)
    age = time_ns(follower.info.answered_at) - time_ns(old.created)
    # Without a copy, the reported position belongs to the origin from which it has heard last.
    known = {
        identity if one.identity == SOME and 0 <= int(reported[key].get("active") or 0) < age else one.identity
        for key, one in follower.copied.items()
    }
    return new and known == {identity}


async def _followers_of_old_life(js: JetStream, job: RestoreJob, plan: MergePlan) -> list[Follower]:
    """The copies of a stream that began again, without those that are known to copy its new life."""
    followers = await followers_of(js, plan.name, job.target) if plan.history.offset else ()
    return [one for one in followers if not _copies_new_life(plan, one)]


async def notes_on_followers(js: JetStream, job: RestoreJob, plan: MergePlan) -> list[Note]:
    """Warnings about mirrors and sourcing streams whose positions mean other messages after the merge."""
    again, notes = plan.question.recopied.first_again if plan.question.recopied else 0, []
    for one in await _followers_of_old_life(js, job, plan):
        if not _waits_in_backup(plan, one):
            why = ", which refers to a different message after the merge. It can miss or duplicate messages"
        elif 0 < again <= one.last:
            why = (
                f". {plan.name} has since sourced some of those messages again, so {one.info.name} will receive "
                "duplicates"
            )
        else:
            continue
        text = (
            f"stream {one.info.name} has copied {plan.name} up to sequence {one.last}{why}. Back it up if it has "
            "messages that are not in the merged stream. Then delete and recreate it."
        )
        notes.append(Note("origin_went_back", text, cause="renumbered", stream=one.info.name, origin=plan.name))
    return notes


async def notes_on_stranded(js: JetStream, job: RestoreJob, plan: MergePlan) -> list[Note]:
    """If nothing returns, a stream keeps the sequences of its new life. Warnings about copies that are beyond these."""
    notes = []
    for one in await _followers_of_old_life(js, job, plan):
        # Before 2.15, only its messages say how far a stream has copied.
        unseen = one.may_be_further and not js.line_of(one.info).source_identity
        last = max(one.last, plan.question.stored.backup.up_to) if unseen else one.last
        if last > plan.live.last_seq:
            text = (
                f"stream {one.info.name} {'may have' if unseen else 'has'} copied {plan.name} up to sequence "
                f"{last}, but that stream was recreated or rolled back and ends at sequence {plan.live.last_seq}. "
                f"{one.info.name} may miss new messages. Back it up if you need its messages. Then delete and "
                "recreate it."
            )
            missed = (plan.live.last_seq + 1, last)
            notes.append(
                Note(
                    "origin_went_back", text, cause="stranded", stream=one.info.name, origin=plan.name, sequences=missed
                )
            )
    return notes


def _waits_in_backup(plan: MergePlan, follower: Follower) -> bool:
    """Whether it stands at a message of the backup, and has copied nothing since its origin began again."""
    backup = plan.question.stored.backup
    # A consumer that the user has made for it passes the new messages, whether the copy takes them or not.
    own = any(one.get("consumer") for one in entries(follower.info.config) if one.get("name") == plan.name)
    if follower.last > backup.up_to or own:
        return False
    if follower.keys:
        doubtful = {"", SOME, name_hash(plan.question.info.created)}
        known = {one.identity for one in follower.copied.values()}
        return plan.live.last_seq < follower.last or (bool(known) and known.isdisjoint(doubtful))
    return time_ns(follower.info.state.last_ts) <= backup.newest
