# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a mirror does to a work queue or an interest stream, and what to do about it. Pure functions.

Setup, sync and status say the same: the status as findings, the others as warnings.
"""

from __future__ import annotations

import heapq
import itertools
import re
import shlex
import typing as t
from array import array

from ..._base.notes import Note
from ..._base.text import count, listing
from ..._cluster.findings.finding import CRITICAL, INFO, WARNING, Finding
from ..._nats.model import ConsumerInfo, Json, StoredMessage, StreamInfo, replicas_of
from ..._nats.release_lines import Line
from ..._nats.subjects import covers, filters_of, overlaps, takes
from ..._repository.checks.compare import may_give_up
from ..._repository.manifest import ConsumerRecord
from ..._restore.origins.sources import entries
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import time_ns
from ..content import expires, full
from ..notes import about
from ..records import CarriedConsumer
from ..settings import PER_SUBJECT, SIZES

_FUNCTION = re.compile(r"\{\{\s*(\w+)\s*\(\s*(\d*).*\)\s*\}\}|\$(\d+)")
# More partitions than this count as a wildcard.
_MOST_PARTS = 1024
# Jobs are finished while the origin is asked. So the counts of a busy queue differ by a little.
_SLACK = 1.05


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

    `subjects`: under which its jobs arrive.
    """
    durable, workqueue = _durable(consumers), origin.get("retention") == "workqueue"
    if not durable:
        kind = "a work queue" if workqueue else "an interest stream"
        return f"it is {kind} without a durable consumer", "Create its consumers"
    left = uncovered(subjects, durable) if needs_all_served(origin) else []
    if not left:
        return "", ""
    kind = "a work queue" if workqueue else "an interest stream with a size limit"
    why = f"it is {kind}, and no durable consumer fully covers {listing(left, 3)}"
    return why, "Create a matching consumer or narrow the stream's subjects"


def takes_jobs(
    mirror: str, origin: Json, subjects: t.Sequence[str], consumers: t.Sequence[ConsumerInfo]
) -> Finding | None:
    """The finding about a mirror that takes jobs away, or will as soon as a consumer expires."""
    why, remedy = unserved(origin, subjects, consumers)
    if why:
        # An interest stream would lose these messages without a mirror, too.
        severity = CRITICAL if needs_all_served(origin) else WARNING
        detail = f"The mirror causes its origin to drop undelivered messages: {why}."
        # The consumer of the mirror counts as a worker there, and no list shows it.
        blocked = origin.get("retention") == "workqueue" and not any(of_mirror(one.config) for one in consumers)
        way = (
            " Before 2.14, the server rejects this while the mirror is connected. Disconnect the link until the "
            "change is accepted."
        )
        remedy = f"{remedy} at the origin.{way if blocked else ''}"
        return Finding("mirror_takes_jobs", severity, (mirror,), detail, remedy)
    lasting = [one for one in consumers if not one.config.get("inactive_threshold")]
    if origin.get("retention") != "workqueue" or not unserved(origin, subjects, lasting)[0]:
        return None
    names = listing([one.name for one in consumers if one.durable and one.config.get("inactive_threshold")], 3)
    detail = (
        f"Consumers with an inactive_threshold ({names}) expire when their clients are idle. The mirror then "
        "drains undelivered messages from the work queue."
    )
    return Finding(
        "mirror_may_take_jobs", WARNING, (mirror,), detail, "Remove inactive_threshold from each listed consumer."
    )


def holds_origin(mirror: str, origin: Json, consumer: str, *, away: bool = False) -> Finding:
    """The finding about a queue that keeps each job until its mirror has it.

    `consumer`: that of the mirror, empty if it does not exist yet. `away`: the mirror does not copy now.
    """
    name = shlex.quote(origin["name"])
    reached = [limit for limit in (*SIZES, PER_SUBJECT) if int(origin.get(limit) or 0) > 0]
    refuses = origin.get("discard") == "new" and (reached != [PER_SUBJECT] or origin.get("discard_new_per_subject"))
    effect = (
        f", and {'rejects new messages' if refuses else 'drops unacknowledged ones'} at its {reached[0]} limit"
        if reached
        else ""
    )
    detail = f"While the mirror is disconnected, the origin retains acknowledged messages{effect}."
    remedy = f"In a long outage, run at the origin: nats consumer rm {name} {consumer or 'JS_MIRROR_...'}."
    if origin.get("retention") == "workqueue":
        remedy += f" Then run nats stream purge {name} --seq=SEQUENCE, with that of the oldest unacknowledged message."
    remedy += " The mirror resumes when it reconnects. To avoid this procedure, size the origin's limits for an outage."
    return Finding("mirror_holds_origin", WARNING if away else INFO, (mirror,), detail, remedy)


def own_limits(mirror: Json, origin: Json) -> list[str]:
    """The limits of a queue's mirror that can drop a job that is open at its origin."""
    found = [name for name in (*SIZES, PER_SUBJECT) if int(mirror.get(name) or 0) > 0]
    own, age = (int(config.get("max_age") or 0) for config in (mirror, origin))
    return [*found, "max_age"] if own and not 0 < age <= own else found


def limited(mirror: Json, origin: Json) -> Finding | None:
    """The finding about `own_limits`. An account can demand max_bytes. A larger one is accepted."""
    names = own_limits(mirror, origin)
    if "max_bytes" in names and int(mirror["max_bytes"]) > int(origin.get("max_bytes") or 0) > 0:
        names.remove("max_bytes")
    if not names:
        return None
    detail = (
        f"Because of its {' and '.join(names)}, the mirror can drop messages that are still unacknowledged at "
        "the origin."
    )
    remedy = "Run jetstream_site_mirror without such a limit in config."
    if "max_bytes" in names:
        remedy += " If the account requires max_bytes, use a value in config that exceeds the origin's."
    return Finding("mirror_limited", WARNING, (str(mirror["name"]),), detail, remedy)


def some_jobs(jobs: Ranges) -> str:
    """Their number and sequences, for a sentence."""
    ranges = (str(first) if first == last else f"{first} to {last}" for first, last in jobs.pairs)
    return f"{count(jobs.count, 'message')} ({'sequence' if jobs.count == 1 else 'sequences'} {listing(ranges, 5)})"


def _removal(mirror: str, jobs: Ranges, needed: Ranges) -> str:
    if needed and needed.first < jobs.last:
        return f"delete them on the standby site, each with nats stream rmm {shlex.quote(mirror)} SEQUENCE"
    return f"delete them on the standby site with nats stream purge {shlex.quote(mirror)} --seq={jobs.last + 1}"


def stranded(mirror: str, jobs: Ranges, needed: Ranges) -> Finding:
    """The finding about jobs that only the mirror has. `needed`: its open jobs."""
    detail = (
        f"Only the mirror has {some_jobs(jobs)}, removed from the origin while its consumers were missing or "
        "changed. Such messages may never have been delivered. A promotion delivers them."
    )
    remedy = (
        f"Read the messages with nats stream get {shlex.quote(mirror)} SEQUENCE, and republish the unprocessed "
        f"ones. Then {_removal(mirror, jobs, needed)}."
    )
    return Finding("mirror_stranded", CRITICAL, (mirror,), detail, remedy)


def purged(mirror: str, jobs: Ranges, needed: Ranges) -> Finding:
    """The finding about jobs that were deleted before a worker got them. `needed`: the other jobs of the mirror."""
    detail = (
        f"The origin lost up to {some_jobs(jobs)} before delivery, through a purge, a limit or a temporarily "
        "narrower filter. The mirror keeps such messages until it is promoted."
    )
    remedy = f"Republish the messages if you need them. In either case, then {_removal(mirror, jobs, needed)}."
    return Finding("mirror_purged", WARNING, (mirror,), detail, remedy)


def as_warning(finding: Finding, jobs: Ranges | None = None, **data: str) -> Note:
    """A finding as setup and sync say it."""
    return about(finding.objects[0], "jobs_at_risk", finding.id, f"{finding.detail} {finding.remedy}", jobs, **data)


def replaying(mirror: str, consumers: t.Iterable[ConsumerInfo | CarriedConsumer]) -> dict[str, Finding]:
    """The findings about the consumers of a queue that replay at the original pace, by their names.

    While the server delays a job, it counts as neither undelivered nor pending. Any acknowledgement then deletes it.
    """
    detail = (
        "Consumer {} has replay_policy original. While the server delays a message, the mirror's "
        "acknowledgement can delete it from the queue. If the first delivery then fails, the message is lost."
    )
    remedy = "Recreate the consumer with replay_policy instant, or do not mirror this stream."
    return {
        one.name: Finding("mirror_replay_original", WARNING, (mirror,), detail.format(one.name), remedy)
        for one in consumers
        if one.config.get("replay_policy") == "original" and one.config.get("ack_policy") != "none"
    }


def blocked_notes(origin: Json, consumers: t.Iterable[ConsumerInfo | CarriedConsumer], line: Line) -> list[Note]:
    """Warnings about what a mirror does to a queue on older servers: to its replicas, or to workers with filters."""
    if origin.get("retention") == "interest" and replicas_of(origin) > 1 and line.mirror_purges_interest:
        text = f"on nats-server {line}, a mirror can make one replica delete all unprocessed messages."
        return [about(origin["name"], "jobs_at_risk", "replica_purged", f"{text} Exclude it, or upgrade to 2.14.")]
    text = (
        f"nats-server {line} rejects redeclaring this consumer while its work queue has a mirror (10100). Have the "
        "application bind to it by name, or upgrade to 2.14."
    )
    blocks = origin.get("retention") == "workqueue" and not line.copies_share_queues
    return [
        about(origin["name"], "jobs_at_risk", "declaration_fails", text, consumer=one.name)
        for one in consumers
        if blocks and (one.config.get("filter_subject") or one.config.get("filter_subjects"))
    ]


def replay_notes(mirror: str, consumers: t.Iterable[ConsumerInfo | CarriedConsumer]) -> list[Note]:
    """`replaying` as warnings."""
    return [as_warning(finding, consumer=name) for name, finding in replaying(mirror, consumers).items()]


# ------------------------------------------------------------
# Finds the subjects under which a stream can store messages, and those that no consumer takes. Pure functions.


def arriving(config: Json, others: t.Mapping[str, Json]) -> list[str]:
    """The subjects, with wildcards, under which a stream can store new messages. Rather too many than too few.

    `others`: the streams of its account that it copies from. One that is not among them can have any subject. A
    schedule can store only under the subjects of its stream, so it adds none.
    """
    others = {name: one for name, one in others.items() if name != config.get("name")}
    found = list(config.get("subjects") or ())
    for source in entries(config):
        other = None if source.get("external") else others.get(str(source.get("name")))
        theirs = arriving(other, others) if other else [">"]
        for transform in source.get("subject_transforms") or [{"src": source.get("filter_subject")}]:
            found += [one for subject in theirs for one in _transformed(subject, transform)]
    transform = config.get("subject_transform")
    if transform:
        untouched = [one for one in found if not covers(transform.get("src") or ">", one)]
        found = [*untouched, *(one for subject in found for one in _transformed(subject, transform))]
    return list(dict.fromkeys(found))


def uncovered(subjects: t.Iterable[str], consumers: t.Iterable[Json]) -> list[str]:
    """The subjects that consumers with these configurations do not take as a whole."""
    filters = [one for consumer in consumers for one in filters_of(consumer)]
    return [subject for subject in subjects if not _covered(subject, filters)]


def _covered(subject: str, filters: t.Sequence[str]) -> bool:
    if any(covers(one, subject) for one in filters):
        return True
    # Together, a.* and a.*.> take all of a.>.
    deeper = subject.rpartition(".")[2] == ">" and any(one.count(".") > subject.count(".") for one in filters)
    return deeper and all(_covered(subject[:-1] + end, filters) for end in ("*", "*.>"))


def _both(subject: str, pattern: str) -> list[str]:
    """The tokens of the subjects that match two patterns which overlap."""
    left, right = subject.split("."), pattern.split(".")
    tokens: list[str] = []
    for at, (mine, theirs) in enumerate(zip(left, right)):
        if ">" in (mine, theirs):
            return tokens + (right if mine == ">" else left)[at:]
        tokens.append(theirs if mine == "*" else mine)
    return tokens


def _transformed(subject: str, transform: Json) -> list[str]:
    """What a transform makes of those messages of a subject that it matches."""
    source = str(transform.get("src") or ">")
    if not overlaps(subject, source):
        return []
    tokens, wanted = _both(subject, source), source.split(".")
    if not transform.get("dest"):
        return [".".join(tokens)]
    wildcards = [token for token, one in zip(tokens, wanted) if one == "*"]
    rest = ".".join(tokens[len(wanted) - 1 :])
    choices: list[list[str]] = []
    size = 1
    for part in str(transform["dest"]).split("."):
        choices.append([rest] if part == ">" else _values(part, wildcards, _MOST_PARTS // size))
        size *= len(choices[-1])
        if choices[-1] == [">"]:
            break
    return [".".join(one) for one in itertools.product(*choices)]


def _values(token: str, wildcards: t.Sequence[str], most: int) -> list[str]:
    """What a token of a transform's destination can become."""
    call = _FUNCTION.search(token)
    if call is None or (call[3] and call[0] != token):
        return [token]
    function, number = (call[1] or "wildcard").lower(), int(call[2] or call[3] or 0)
    if function == "wildcard" and 0 < number <= len(wildcards):
        return [wildcards[number - 1]]
    if function in ("partition", "random"):
        return [str(part) for part in range(number)] if 0 < number <= most else ["*"]
    # The other functions can make several tokens of one.
    return ["*"] if function in ("left", "right") else [">"]


# ------------------------------------------------------------
# Decides why jobs have left a queue whose mirror still has them. Pure.
#
# The consumer of a mirror acknowledges every job. A work queue then deletes those that no worker waits for. So a job is
# finished only if a worker was there for it all the time.


def _passed(worker: ConsumerRecord | None) -> int:
    return int(worker.delivered["stream_seq"]) if worker else 0


class GoneJobs:
    """Sorts the jobs that have left `origin` between two looks at its workers, `before` and `now`.

    `counted`: both looks say how many deliveries each worker has made.
    """

    def __init__(
        self, origin: StreamInfo, before: t.Sequence[ConsumerRecord], now: t.Sequence[ConsumerRecord], *, counted: bool
    ) -> None:
        self._origin, self._before, self._now = origin, before, now
        self.interest = origin.config.get("retention") == "interest"
        earlier = {(one.name, time_ns(one.created)): one for one in before}
        self._earlier = {one.name: earlier.get((one.name, time_ns(one.created))) for one in now}
        self._counted = counted and not self._limits_drop_jobs()
        self._stranded, self._purged = array("Q"), array("Q")
        self._claimed = {one.name: array("Q") for one in now}

    def _limits_drop_jobs(self) -> bool:
        config = self._origin.config
        if int(config.get("max_msgs_per_subject") or 0) > 0 and not config.get("discard_new_per_subject"):
            return True
        return config.get("discard", "old") == "old" and full(self._origin.state, config)

    def _stayed(self, worker: ConsumerRecord, subject: str) -> bool:
        earlier = self._earlier[worker.name]
        return earlier is not None and takes(earlier.config, subject) and takes(worker.config, subject)

    def _deliveries(self, worker: ConsumerRecord) -> float:
        """How many deliveries it has made between the looks. After a reset, it counts from 0."""
        earlier = self._earlier[worker.name]
        made = int(worker.delivered["consumer_seq"]) - (int(earlier.delivered["consumer_seq"]) if earlier else 0)
        return made if made >= 0 else float("inf")

    def _unfiltered(self) -> list[ConsumerRecord]:
        both = [(one, self._earlier[one.name]) for one in self._now]
        return [one for one, was in both if was and filters_of(one.config) == filters_of(was.config) == (">",)]

    @property
    def always_served(self) -> bool:
        """Whether a worker was there all the time, whatever the subject."""
        return bool(self._unfiltered())

    @property
    def other_workers(self) -> bool:
        """Whether a worker came, went or has another filter."""
        one, other = (
            sorted((each.name, time_ns(each.created), filters_of(each.config)) for each in look)
            for look in (self._before, self._now)
        )
        return one != other

    def served(self, subject: str) -> bool:
        """Whether a worker was there all the time for the jobs of a subject."""
        return any(self._stayed(one, subject) for one in self._now)

    def wanted(self, subject: str, *, kept: bool = False) -> bool:
        """Whether a message is a job, although no worker was there for it. `kept`: it counted as one before.

        An interest stream drops such messages without any mirror. They count only if their consumer has come back, or
        may still do that.
        """
        if not self.interest or not self._now:
            return True
        had = kept or not self._before or any(takes(one.config, subject) for one in self._before)
        whole = [one for one in self._now if one.config.get("deliver_policy", "all") == "all"]
        return had and any(takes(one.config, subject) for one in whole)

    def explained(self, gone: Ranges, unwanted: int) -> bool:
        """Whether the workers have made enough deliveries for these messages. `unwanted`: so many need none."""
        if not self._counted or not self._now:
            return True

        def newer(workers: t.Iterable[ConsumerRecord]) -> int:
            return gone.between(min(_passed(self._earlier[one.name]) for one in workers) + 1, gone.last).count

        beyond = gone.between(max(map(_passed, self._now)) + 1, gone.last).count
        if beyond > unwanted or newer(self._now) - unwanted > _SLACK * sum(map(self._deliveries, self._now)):
            return False
        return all(newer([one]) <= _SLACK * self._deliveries(one) for one in self._unfiltered())

    def add(self, job: StoredMessage, *, kept: bool = False) -> None:
        """Sort one job. They must come by rising sequence. `kept`: it was stranded before."""
        sequence, subject = job.sequence, job.subject
        there = [
            one
            for one in self._now
            if self._stayed(one, subject)
            or (self._earlier[one.name] is None and takes(one.config, subject) and _older(one, job))
        ]
        if kept or not there:
            if self.wanted(subject, kept=kept) and (kept or not self._acknowledged(job)):
                self._stranded.append(sequence)
            return
        if not self._counted or any(sequence <= _passed(self._earlier[one.name]) for one in there):
            return
        if expires(job, self._origin) or b"Nats-Schedule:" in job.headers:
            return
        past = [one for one in there if sequence <= _passed(one)]
        (self._claimed[max(past, key=self._deliveries).name] if past else self._purged).append(sequence)

    def _acknowledged(self, job: StoredMessage) -> bool:
        """Whether the earlier look shows a job as finished."""
        return any(
            takes(one.config, job.subject) and job.sequence <= one.position["stream_seq"] and not may_give_up(one)
            for one in self._before
        )

    def stranded(self) -> Ranges:
        """The jobs that may never have reached a worker, because none was there."""
        return Ranges.of(self._stranded)

    def purged(self) -> Ranges:
        """The jobs that were deleted before their worker got them. Nothing tells them from those that it got."""
        short = [self._claimed[one.name] for one in self._now if len(self._claimed[one.name]) > self._deliveries(one)]
        return Ranges.of(heapq.merge(self._purged, *short))


def _older(worker: ConsumerRecord, job: StoredMessage) -> bool:
    """A mirror keeps the times of its origin, so both are by the clocks of one site."""
    return 0 < time_ns(worker.created) <= time_ns(job.time)
