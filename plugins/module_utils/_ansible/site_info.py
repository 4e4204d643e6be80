# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_site_info: looks at mirrors and their origins, and proves the lag."""

from __future__ import annotations

import typing as t

from .._base.notes import Note
from .._base.text import count, listing
from .._cluster.findings.finding import SEVERITIES, Finding
from .._nats.errors import NatsError
from .._nats.session import Session
from .._repository.selection import Selector, is_glob
from .._sites.members import Member, SiteBucket, find_members
from .._sites.mirrors.lag import finding_of, silence
from .._sites.mirrors.measure import Seen, look_at_all
from .._sites.mirrors.reach import Reach
from .._sites.mirrors.unmirrored import unmirrored, unmirrored_findings
from .argspec import PROGRESS, ArgumentSpec, positive
from .module import Context, Outcome
from .shared.reach import open_reaches
from .shared.sentences import stream_count
from .shared.site import ORIGIN, origin_connection, own_streams

INFO = ORIGIN.merge(ArgumentSpec({"heard_within": {"type": "float", "default": 10.0}, **PROGRESS}))


async def site_info(context: Context) -> Outcome:
    """`jetstream_site_info`."""
    params = context.params
    positive(params, "heard_within")
    origin = origin_connection(params)
    async with Session(context.connection) as session:
        bucket = SiteBucket(session.js, params["bucket"])
        members, selector = await find_members(session.js, bucket, params["streams"], params["exclude"])
        async with open_reaches(session.js, origin, members) as reaches:
            seen = await look_at_all(session.js, reaches, members, params["heard_within"])
            bare, unseen = await _unmirrored(selector, own_streams(params), reaches, bucket, members)
            answers = all(reach.js is not None for reach in reaches.values())
            ways = [reach.silence() for reach in reaches.values() if reach.js is None]
    silent = [one.member.name for one in seen if one.lag.state == "silent"]
    others = [one for one in seen if one.lag.state != "silent"]
    findings = [finding_of(one.member.name, one.lag, promoted=one.member.promoted) for one in others]
    # The finding about the jobs of a queue says more than that about its state.
    of_jobs = [one for each in seen for one in each.findings]
    covered = {(one.id, one.objects) for one in of_jobs}
    findings = [*(one for one in findings if one and (one.id, one.objects) not in covered), *of_jobs]
    findings += [silence(silent, " ".join(ways))] if silent else []
    findings += unmirrored_findings(bare)
    denied = [one for one in seen if one.denied]
    if denied:
        names = listing(one.member.name for one in denied)
        text = (
            f"Cannot determine whether mirroring {names} removes messages from the origin before a worker receives "
            f"them. {denied[0].denied}"
        )
        unseen.append(Note("not_compared", text, cause="consumers"))
    found = sorted(filter(None, findings), key=lambda one: (SEVERITIES.index(one.severity), one.id, one.objects))
    return Outcome(
        False,
        {
            "streams": [_seen_json(one) for one in seen],
            "proven": all(one.lag.proven for one in seen),
            "origin_answers": answers,
            "origin_silence": " ".join(ways),
            "findings": [_finding_json(one) for one in found],
        },
        warnings=(*selector.warnings("mirror"), *unseen),
        sentence=_looked(seen, found, whole=not unseen),
    )


async def _unmirrored(
    selector: Selector,
    own: t.Container[str],
    reaches: t.Mapping[str, Reach],
    bucket: SiteBucket,
    members: t.Sequence[Member],
) -> tuple[dict[str, bool], list[Note]]:
    """The streams of the other sites without a mirror, and warnings about sites that do not list their streams."""
    found: dict[str, bool] = {}
    unseen = []

    def wanted(name: str) -> bool:
        return name not in own and name in selector

    # A name without a wildcard has its mirror among the members.
    for api, reach in reaches.items() if any(map(is_glob, selector.streams)) else ():
        try:
            if reach.js is not None:
                found.update(await unmirrored(reach.js, bucket, api or "$JS.API", members, wanted))
        except NatsError as exc:
            text = f"Cannot determine whether all streams on the other site are mirrored. {exc.message}"
            unseen.append(Note("not_compared", text, cause="streams"))
    return found, unseen


def _finding_json(one: Finding) -> dict[str, t.Any]:
    names = ("id", "severity", "detail", "remedy")
    return {**{name: getattr(one, name) for name in names}, "objects": list(one.objects)}


def _seen_json(one: Seen) -> dict[str, t.Any]:
    look, lag = one.look, one.lag
    here, there = (info.last_seq if info else None for info in (look.here, look.there))
    return {
        "stream": look.origin,
        "mirror": one.member.name,
        "state": lag.state,
        "proven": lag.proven,
        "reason": lag.reason,
        "lag_messages": lag.messages,
        "lag_seconds": None if lag.seconds is None else round(lag.seconds, 3),
        "last_seq": here,
        "origin_last_seq": there,
        "heard": None if look.heard is None else round(look.heard, 3),
    }


def _looked(seen: t.Sequence[Seen], found: t.Sequence[Finding], *, whole: bool) -> str:
    """How the mirrors are, for people. `whole`: everything could be looked at."""
    mirrors = stream_count([one.member.name for one in seen], "mirror")
    mirrors = f"Checked {mirrors}"
    grave = [one for one in found if one.severity != "info"]
    bare = [name for one in found if one.id in ("stream_not_mirrored", "stream_left_out") for name in one.objects]
    rest = f" Not mirrored: {listing(bare, 5)}." if bare else ""
    if grave:
        words = listing(dict.fromkeys(one.id for one in grave), 3)
        return f"{mirrors}. Found {count(len(grave), 'problem')}: {words}.{rest}"
    behind = sum(one.lag.messages or 0 for one in seen)
    nothing = "no messages are missing" if whole and not bare else "the checked mirrors are up to date"
    return f"{mirrors}. Verified: {count(behind, 'message') + ' behind' if behind else nothing}.{rest}"
