# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The mirrors that can be promoted, each with the newest look at its origin."""

from __future__ import annotations

import dataclasses
import re
import typing as t

from ..._base.notes import Kind, Note
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError, TooLargeError
from ..._nats.fence import unfenced_config
from ..._nats.model import Json
from ..._nats.release_lines import Line
from ..._snapshot.ranges import Ranges
from ..content import Content, content_of, parted_at
from ..errors import SiteError
from ..members import Member, look_at_origin
from ..mirrors.config import needs_file
from ..notes import about
from ..records import Fence, StreamRecord
from .consumers import Positioned, start_of
from .plan import Lost, lost_at_least, lost_exactly, why_kept
from .result import Promoted


@dataclasses.dataclass(frozen=True)
class Ready:
    """A mirror to promote. `record`: the newest look at its origin.

    `there`: the origin's messages, if it answers. `undelivered`: how many messages each consumer had not delivered.
    `silent`: the consumers for which no server of that site answers.
    `equal`: its messages were compared with those of the fenced origin, and are the same.
    """

    member: Member
    record: StreamRecord
    fence: Fence
    there: Content | None = None
    undelivered: t.Mapping[str, int] = dataclasses.field(default_factory=dict)
    silent: tuple[str, ...] = ()
    equal: bool = False


def why_never(member: Member, origin: Json, line: Line) -> str:
    """Why this server cannot promote a mirror at all; empty if it can."""
    config = member.info.config if member.info else {}
    if not needs_file(config, unfenced_config(origin), line):
        return ""
    return (
        f"it uses memory storage, but nats-server {line} can promote such a mirror only with file storage. "
        "Recreate it with file storage"
    )


async def ready_from(here: JetStream, there: JetStream, member: Member) -> Ready | Promoted:
    """A mirror whose other site answers: ready with its newest state, or a result with the reason why it is not."""
    info = await there.find_stream(member.origin_name)
    if info is None:
        if member.record is None:
            return refused(member, "its origin no longer exists, and the origin's state was never recorded")
        return Ready(member, member.record, "gone")
    kept = why_kept(info.config)
    if kept:
        return Promoted(member.name, member.origin_name, "kept", kept)
    never = why_never(member, info.config, here.line)
    if never:
        return refused(member, never)
    seen = await look_at_origin(there, info, member.name, member.record)
    return Ready(member, seen.record, "subjects", await content_of(there, info.name), seen.undelivered, seen.silent)


def refused(member: Member, why: str) -> Promoted:
    """The result of a stream that cannot be promoted."""
    return Promoted(member.name, member.origin_name, "refused", why)


def half_restored(member: Member) -> Promoted:
    """What check mode says about a stream that the next run finishes."""
    text = "an earlier run was interrupted while restoring this stream"
    return Promoted(member.name, member.origin_name, "promoted", text)


def unchanged(member: Member) -> Promoted:
    """The result of a stream that was promoted before."""
    if member.handed_back:
        return refused(member, "it is fenced by an unfinished failback to the other site. Run site_failback again")
    old = member.promotion
    return Promoted(
        member.name,
        member.origin_name,
        "unchanged",
        subjects=tuple((member.info.config.get("subjects") or ()) if member.info else ()),
        last_seq=old.last_seq if old else 0,
        fence=old.fence if old else "",
    )


async def still_lost(here: JetStream, there: JetStream | None, member: Member) -> Lost | None:
    """What is lost of a stream that an earlier run promoted. That run may have been killed before it could report it.

    `None` if it is not promoted, or if its old origin mirrors this site by now.
    """
    promotion = member.promotion
    if promotion is None or not member.promoted or member.handed_back:
        return None
    if there is None:
        heard = member.record.seen if member.record else promotion.at
        return lost_at_least(promotion.last_seq, promotion.bound - promotion.last_seq, 0, heard)
    info = await there.find_stream(member.origin_name)
    if info is None or info.config.get("mirror"):
        return None
    old = await content_of(there, info.name)
    other = await parted(old, await content_of(here, member.name), promotion.last_seq)
    own = old.present.between(other or promotion.last_seq + 1, old.last_seq)
    return lost_exactly(Ranges(), own, parted=other)


async def parted(origin: Content, mirror: Content, until: int) -> int | None:
    """`parted_at`. A user who cannot read the messages of the origin can still take over: then it is `None`."""
    try:
        return await parted_at(origin, mirror, until)
    except (PermissionDeniedError, TooLargeError):
        return None


def silent_notes(ready: Ready) -> list[Note]:
    """Warnings about the consumers of the origin that do not answer."""
    known = {one.name for one in ready.record.consumers}
    notes = []
    for name in ready.silent:
        now = (
            "It resumes from the position recorded by the last site_sync."
            if name in known
            else "Recreate it on this site."
        )
        kind: Kind = "position_unproven" if name in known else "consumer_missing"
        notes.append(
            about(ready.member.name, kind, "no_response", f"it does not respond at the origin. {now}", consumer=name)
        )
    return notes


def split(found: t.Iterable[Ready | Promoted]) -> tuple[list[Ready], list[Promoted]]:
    """What is ready, and the results of the others."""
    every = list(found)
    return [one for one in every if isinstance(one, Ready)], [one for one in every if isinstance(one, Promoted)]


def planned_promotion(ready: Ready, lost: Lost, jobs: Ranges | None = None) -> Promoted:
    """What check mode says about a mirror that would be promoted. `jobs`: those that a queue would have."""
    member = ready.member
    config = unfenced_config(ready.record.origin.config)
    last_seq = member.info.last_seq if member.info else 0
    left = Ranges([(0, last_seq)]) if jobs is None else jobs
    starts = [(one.name, start_of(one, last_seq)) for one in ready.record.consumers]
    return Promoted(
        member.name,
        member.origin_name,
        "promoted",
        subjects=tuple(config.get("subjects") or ()),
        last_seq=last_seq,
        fence=ready.fence,
        lost=lost,
        consumers=tuple(
            Positioned(name, start, max(left.between(start, last_seq).count - ready.undelivered.get(name, 0), 0))
            for name, start in starts
        ),
        duplicate_window=int(config.get("duplicate_window") or 0) / 1e9,
        warnings=tuple(silent_notes(ready)),
    )


def name_of_site(members: t.Iterable[Member]) -> str:
    """The name of a silent site, from the last looks at it, else from the prefix of its API."""
    for member in members:
        if member.origin is not None and (member.origin.site or member.origin.domain):
            return member.origin.site or member.origin.domain
    apis = [re.fullmatch(r"\$JS\.(.+)\.API", member.api) for member in members]
    return next((found[1] for found in apis if found), "origin")


def require_other_site(here: JetStream, there: JetStream, members: t.Iterable[Member]) -> None:
    """Raise SiteError if `there` is not the site of the origins. A fence there would stop the wrong publishers."""
    wanted = {one.origin.domain for one in members if one.origin is not None}
    if there.domain and there.domain == here.domain:
        text = f"this site (domain {here.domain})"
    elif wanted and there.domain not in wanted:
        text = f"domain {there.domain!r}, but the mirrors replicate from {', '.join(sorted(wanted))}"
    else:
        return
    raise SiteError(
        f"The origin option points to {text}. Specify the other site's servers. Nothing was changed.",
        error="wrong_domain",
    )
