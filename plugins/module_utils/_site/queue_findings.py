# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a mirror does to a work queue or an interest stream, and what to do about it. Pure functions.

Setup, sync and status say the same: the status as findings, the others as warnings.
"""

from __future__ import annotations

import typing as t

from .._archive.ranges import Ranges
from .._cluster.findings.finding import CRITICAL, INFO, WARNING, Finding
from .._nats.model import ConsumerInfo, Json
from .._text.amounts import count, listing
from .arrivals import uncovered
from .settings import PER_SUBJECT, SIZES


def of_mirror(consumer: Json) -> bool:
    """Whether a mirror copies with this consumer. From 2.14 on, it is durable on a queue."""
    return bool(consumer.get("sourcing")) and "_nats.src.stream" not in (consumer.get("metadata") or {})


def _durable(consumers: t.Iterable[ConsumerInfo]) -> list[Json]:
    return [one.config for one in consumers if one.durable and not of_mirror(one.config)]


def needs_all_served(origin: Json) -> bool:
    """Whether a mirror harms this queue if its workers take only some subjects.

    An interest stream stores the other messages for its mirror. For that moment they count for its limits.
    """
    limits = any(int(origin.get(name) or 0) > 0 for name in SIZES) or origin.get("discard_new_per_subject")
    return origin.get("retention") == "workqueue" or bool(limits)


def unserved(origin: Json, subjects: t.Iterable[str], consumers: t.Iterable[ConsumerInfo]) -> tuple[str, str]:
    """Why a mirror costs this queue jobs, and the remedy; both empty if it does not.

    C(subjects): under which its jobs arrive.
    """
    durable, workqueue = _durable(consumers), origin.get("retention") == "workqueue"
    if not durable:
        kind = "work queue" if workqueue else "stream with interest retention"
        return f"it is a {kind} without a durable consumer", "Create its consumers"
    left = uncovered(subjects, durable) if needs_all_served(origin) else []
    if not left:
        return "", ""
    kind = "a work queue" if workqueue else "an interest stream with a size limit"
    why = f"it is {kind}, and no durable consumer takes all messages of {listing(left, 3)}"
    return why, "Create a consumer for them, or give the stream fewer subjects"


def takes_jobs(
    mirror: str, origin: Json, subjects: t.Sequence[str], consumers: t.Sequence[ConsumerInfo]
) -> Finding | None:
    """The finding about a mirror that takes jobs away, or will as soon as a consumer expires."""
    why, remedy = unserved(origin, subjects, consumers)
    if why:
        # An interest stream would lose these messages without a mirror, too.
        severity = CRITICAL if needs_all_served(origin) else WARNING
        detail = f"The mirror makes its origin lose jobs that no worker got: {why}."
        # The consumer of the mirror counts as a worker there, and no list shows it.
        blocked = origin.get("retention") == "workqueue" and not any(of_mirror(one.config) for one in consumers)
        way = " Before 2.14 the server refuses that while the mirror copies. Interrupt the link until it accepts."
        remedy = f"{remedy}, at the origin.{way if blocked else ''}"
        return Finding("mirror_takes_jobs", severity, (mirror,), detail, remedy)
    lasting = [one for one in consumers if not one.config.get("inactive_threshold")]
    if origin.get("retention") != "workqueue" or not unserved(origin, subjects, lasting)[0]:
        return None
    names = listing([one.name for one in consumers if one.durable and one.config.get("inactive_threshold")], 3)
    detail = f"The consumer {names} expires when its workers pause. Then the mirror takes the jobs from the queue."
    return Finding("mirror_may_take_jobs", WARNING, (mirror,), detail, "Remove its inactive_threshold.")


def holds_origin(mirror: str, origin: Json, consumer: str, *, away: bool = False) -> Finding:
    """The finding about a queue that keeps each job until its mirror has it.

    C(consumer): that of the mirror, empty if it does not exist yet. C(away): the mirror does not copy now.
    """
    name = origin["name"]
    reached = [limit for limit in (*SIZES, PER_SUBJECT) if int(origin.get(limit) or 0) > 0]
    refuses = origin.get("discard") == "new" and (reached != [PER_SUBJECT] or origin.get("discard_new_per_subject"))
    effect = f", and {'refuses publishers' if refuses else 'drops open ones'} at its {reached[0]}" if reached else ""
    detail = f"While its mirror is away, the origin keeps finished jobs{effect}."
    remedy = f"In a long outage, run at the origin: nats consumer rm {name} {consumer or 'JS_MIRROR_...'}."
    if origin.get("retention") == "workqueue":
        remedy += f" Then run nats stream purge {name} --seq with the sequence of its oldest open job."
    remedy += " The mirror goes on when it is back. To need none of this, give the origin room for an outage."
    return Finding("mirror_holds_origin", WARNING if away else INFO, (mirror,), detail, remedy)


def own_limits(mirror: Json, origin: Json) -> list[str]:
    """The limits of a queue's mirror that can drop a job that is open at its origin."""
    found = [name for name in (*SIZES, PER_SUBJECT) if int(mirror.get(name) or 0) > 0]
    own, age = (int(config.get("max_age") or 0) for config in (mirror, origin))
    return [*found, "max_age"] if own and not 0 < age <= own else found


def limited(mirror: Json, origin: Json) -> Finding | None:
    """The finding about L(own_limits). An account can demand max_bytes. A larger one is accepted."""
    names = own_limits(mirror, origin)
    if "max_bytes" in names and int(mirror["max_bytes"]) > int(origin.get("max_bytes") or 0) > 0:
        names.remove("max_bytes")
    if not names:
        return None
    detail = f"By its {' and '.join(names)}, the mirror can drop jobs that are still open at its origin."
    remedy = "Run jetstream_site_mirror without such a limit in config."
    if "max_bytes" in names:
        remedy += " If the account demands max_bytes, set a larger one in config than the origin has."
    return Finding("mirror_limited", WARNING, (str(mirror["name"]),), detail, remedy)


def some_jobs(jobs: Ranges) -> str:
    """Their number and sequences, for a sentence."""
    ranges = (str(first) if first == last else f"{first} to {last}" for first, last in jobs.pairs)
    return f"{count(jobs.count, 'job')} ({listing(ranges, 5)})"


def _removal(mirror: str, jobs: Ranges, needed: Ranges) -> str:
    if needed and needed.first < jobs.last:
        return f"delete them on the standby site, each with nats stream rmm {mirror} SEQUENCE"
    return f"delete them on the standby site with nats stream purge {mirror} --seq={jobs.last + 1}"


def stranded(mirror: str, jobs: Ranges, needed: Ranges) -> Finding:
    """The finding about jobs that only the mirror has. C(needed): its open jobs."""
    detail = (
        f"Only the mirror has {some_jobs(jobs)}. They left the origin while its consumers were missing or changed, so"
        " perhaps no worker got them. A promotion delivers them."
    )
    remedy = (
        f"Read them with nats stream get {mirror}, and publish the unfinished ones again. Then"
        f" {_removal(mirror, jobs, needed)}."
    )
    return Finding("mirror_stranded", CRITICAL, (mirror,), detail, remedy)


def purged(mirror: str, jobs: Ranges, needed: Ranges) -> Finding:
    """The finding about jobs that were deleted before a worker got them. C(needed): the other jobs of the mirror."""
    detail = (
        f"The origin has lost up to {some_jobs(jobs)} that no worker got: by a purge, a limit, or a filter that was"
        " narrower for a while. The mirror keeps them until a promotion."
    )
    remedy = f"If they are needed, publish them again. Then, or if not, {_removal(mirror, jobs, needed)}."
    return Finding("mirror_purged", WARNING, (mirror,), detail, remedy)


def as_warning(finding: Finding) -> str:
    """A finding as setup and sync say it."""
    return f"stream {finding.objects[0]}: {finding.detail} {finding.remedy}"
