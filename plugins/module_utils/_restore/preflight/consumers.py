# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Checks the consumers of a backup against the limits of the target, and adapts those that it would reject."""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import re
import typing as t
import uuid

from ..._base.notes import Note
from ..._base.text import count, listing
from ..._base.times import SECOND
from ..._nats.account_limits import Allowance
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError
from ..._nats.model import ConsumerInfo, Json, StreamInfo, replicas_of
from ..._nats.release_lines import CONSUMER_LIMIT, Line
from ..._nats.subjects import covers, filters_of, overlaps
from ..._repository.checks.backup import Backup
from ..._repository.errors import RestoreError
from ..._repository.manifest import ConsumerRecord

_PENDING, _BATCH = 10121, 10125
_HIGH = (1 << 31) - 1
# The default of servers.
_ACK_WAIT = 30 * SECOND
# With these retentions, consumers must have exactly as many replicas as the stream.
_EXACT = ("interest", "workqueue")


# ------------------------------------------------------------
# Checks the consumers of a backup against the limits of the server, the account and the stream.


@dataclasses.dataclass(frozen=True)
class ServerLimits:
    """The server's limits for each consumer. 0: no limit, or unknown."""

    max_ack_pending: int = 0
    max_batch: int = 0


async def ask_limits(js: JetStream, streams: t.Iterable[StreamInfo]) -> ServerLimits:
    """Find out the server's limits. It refuses too large values for a consumer, and its error names the limit."""
    if js.line.version < (2, 10, 0):
        return ServerLimits()  # these versions would create the consumer
    free = (one.name for one in streams if not (one.config.get("consumer_limits") or {}).get("max_ack_pending"))
    stream = next(free, None)
    if stream is None:
        return ServerLimits()
    found: dict[int, int] = {}
    wish = {"max_batch": _HIGH, "max_ack_pending": _HIGH}
    for code, field in ((_BATCH, "max_batch"), (_PENDING, "max_ack_pending")):
        with contextlib.suppress(NatsError):
            found[code] = await _asked(js, stream, wish, code)
        wish.pop(field)
    return ServerLimits(found.get(_PENDING, 0), found.get(_BATCH, 0))


async def _asked(js: JetStream, stream: str, wish: Json, code: int) -> int:
    name = f"natsops_{uuid.uuid4().hex}"
    # Durable, so that it counts in the tier of its stream, and not in R1.
    config = {"durable_name": name, "ack_policy": "explicit", "inactive_threshold": 1_000_000_000, **wish}
    request = {"stream_name": stream, "config": config, "action": "update"}
    try:
        await js.call(f"CONSUMER.CREATE.{stream}.{name}", request)
    except ApiError as exc:
        number = re.search(CONSUMER_LIMIT, exc.description)
        return int(number[1]) if exc.err_code == code and number else 0
    await js.delete_consumer(stream, name)
    return 0


def of_clients(consumers: t.Iterable[ConsumerInfo | ConsumerRecord]) -> list[tuple[str, Json]]:
    """Name and configuration of each consumer that a client created."""
    return [(one.name, one.config) for one in consumers if not (one.config.get("sourcing") or one.config.get("direct"))]


class ConsumerLimitError(RestoreError):
    """A limit rejects the consumers of a stream. `reason` names it."""

    def __init__(self, stream: str, reason: str, error: str, err_code: int) -> None:
        super().__init__(f"Cannot restore stream {stream}: {reason}. Raise the limit.", error=error, err_code=err_code)
        self.reason, self.shortage = reason, "that limit"


class ConsumerCheck:
    """Compares consumers with the limits of the account (`allow`), the stream (`config`) and the server."""

    def __init__(self, config: Json, allow: Allowance, server: ServerLimits, *, counted: bool) -> None:
        self._stream = config["name"]
        self._limits = config.get("consumer_limits") or {}
        self._allow = allow
        self._server = server
        self._counted = counted

    def check(self, consumers: t.Sequence[tuple[str, Json]]) -> None:
        """Raise ConsumerLimitError that names the first consumer that the server would refuse."""
        most = int(self._allow.limits.get("max_consumers") or -1)
        if self._counted and 0 < most < len(consumers):
            reason = f"it has {len(consumers)} consumers, but the account's max_consumers allows only {most} per stream"
            raise ConsumerLimitError(self._stream, reason, "maximum_consumers_limit", 10026)
        for name, config in consumers:
            self._one(name, config)

    def _one(self, name: str, config: Json) -> None:
        pending = int(config.get("max_ack_pending") or 0)
        own = int(self._limits.get("max_ack_pending") or 0)
        allowed = int(self._allow.limits.get("max_ack_pending") or 0)
        for whose, limit in (
            ("the server", self._server.max_ack_pending),
            ("the account", allowed),
            ("the stream configuration", own),
        ):
            if 0 < limit < pending:
                self._refuse(name, f"its max_ack_pending is {pending}, but {whose} allows {limit}", _PENDING)
        batch, most = int(config.get("max_batch") or 0), self._server.max_batch
        if not config.get("deliver_subject") and 0 < most < batch:
            self._refuse(name, f"its max_batch is {batch}, but the server allows {most}", _BATCH)
        idle, longest = (int(one.get("inactive_threshold") or 0) for one in (config, self._limits))
        if 0 < longest < idle:
            self._refuse(
                name, f"its inactive_threshold is {idle} ns, but the stream configuration allows {longest} ns", 10153
            )

    def _refuse(self, name: str, reason: str, code: int) -> None:
        reason = f"the server would reject consumer {name}, because {reason}"
        raise ConsumerLimitError(self._stream, reason, "consumer_refused", code)


# ------------------------------------------------------------
# Changes or leaves out the consumers for which a server would reject the entire snapshot.


def with_fitting_consumers(
    backup: Backup, config: Json, line: Line, tiers: t.Collection[int] = ()
) -> tuple[Backup, list[Note]]:
    """The backup with consumers that a stream with `config` can have, and a warning for each changed one.

    `tiers`: the numbers of replicas that the account allows, if it does not allow all.
    """
    # Consumers that only the option `config` makes workers are a mistake in that option, which the server reports.
    stays_queue = config.get("retention") == backup.config.get("retention")
    fitted = fit_consumers(backup.consumers, config, line, tiers, overlaps_stay=not stays_queue)
    if fitted.records == backup.consumers:
        return backup, []
    redefined = backup.redefined or fitted.redefined
    return dataclasses.replace(backup, fitted=fitted.records, redefined=redefined), fitted.notes


class Fitted(t.NamedTuple):
    """`redefined`: a consumer was left out, or has changed in more than its replicas."""

    records: tuple[ConsumerRecord, ...]
    notes: list[Note]
    redefined: bool


def fit_consumers(
    consumers: t.Sequence[ConsumerRecord],
    config: Json,
    line: Line,
    tiers: t.Collection[int],
    *,
    overlaps_stay: bool = False,
) -> Fitted:
    """The consumers as a stream with `config` can have them. See `with_fitting_consumers`."""
    stream, replicas, exact = config["name"], replicas_of(config), config.get("retention") in _EXACT
    left_out = {} if overlaps_stay else overlapping_workers(config, of_clients(consumers))
    rivals = {name for names in left_out.values() for name in names}
    records, notes, redefined = [], notes_on_overlaps(stream, left_out), bool(left_out)
    for record in (one for one in consumers if one.name not in left_out):
        changes = _refused_settings(record.config, line)
        if "filter_subjects" in changes and config.get("retention") != "interest":
            # Wider filters deliver foreign subjects. Only an interest stream needs the consumer to keep its messages.
            notes.append(_filters_rejected(stream, record))
            redefined = True
            continue
        redefined |= bool(changes)
        notes += [_changed(stream, record, f"{key} {value}", "value") for key, value in changes.items() if value]
        own = int(record.config.get("num_replicas") or 0)
        if own > replicas or (own not in (0, replicas) and (exact or (tiers and own not in tiers))):
            changes["num_replicas"] = replicas
            notes.append(_changed(stream, record, f"{count(replicas, 'replica')}, like the stream", "replica count"))
        if changes:
            fields = {key: value for key, value in {**record.config, **changes}.items() if value is not None}
            record = dataclasses.replace(record, config=fields)
        if record.name in rivals:
            # With its old position, the server would delete the jobs that it has passed, and that the other still had.
            start = {"consumer_seq": 0, "stream_seq": 0}
            record = dataclasses.replace(record, in_archive=False, ack_floor=start, given_up=None)
        records.append(record)
    return Fitted(tuple(records), notes, redefined)


def _refused_settings(consumer: Json, line: Line) -> Json:
    """Values for the settings that only another server version accepts. `None` removes one that had no effect."""
    found: Json = {}
    if line.rejects_odd_consumers:
        if consumer.get("priority_policy", "none") == "none":
            found = {key: None for key in ("priority_groups", "priority_timeout") if consumer.get(key)}
        if int(consumer.get("ack_wait") or 0) < 0:
            found["ack_wait"] = _ACK_WAIT
        if any(one < 0 for one in consumer.get("backoff") or ()):
            found["backoff"] = [_ACK_WAIT if one < 0 else one for one in consumer["backoff"]]
    if line.rejects_overlapping_filters:
        filters = filters_of(consumer)
        if len(disjoint := _disjoint(filters)) < len(filters):
            found["filter_subjects"] = disjoint
    slow = consumer.get("ack_policy") == "flow_control" and int(consumer.get("idle_heartbeat") or 0) > SECOND
    return {**found, "idle_heartbeat": SECOND} if slow and not line.allows_slow_heartbeats else found


def _disjoint(filters: t.Iterable[str]) -> list[str]:
    """The filters, with those that overlap replaced by one that covers them."""
    found: list[str] = []
    for subject in filters:
        while rival := next((one for one in found if overlaps(one, subject)), None):
            found.remove(rival)
            pairs = zip(subject.split("."), rival.split("."))
            subject = ".".join(">" if ">" in pair else pair[0] if pair[0] == pair[1] else "*" for pair in pairs)
        found.append(subject)
    return found


def _filters_rejected(stream: str, record: ConsumerRecord) -> Note:
    text = (
        f"consumer {stream} > {record.name} is not restored: its filters {listing(filters_of(record.config))} overlap, "
        "which servers before 2.12.5 reject. Its unacknowledged messages stay in the stream. Recreate it with filters "
        "that share no subject, or restore to a newer server."
    )
    return Note("consumer_missing", text, cause="filter_overlap", stream=stream, consumer=record.name)


def _changed(stream: str, record: ConsumerRecord, setting: str, what: str) -> Note:
    text = (
        f"consumer {stream} > {record.name} will have {setting}. The server rejects the original {what}, including "
        "when an application declares it."
    )
    return Note("consumer_changed", text, cause="declaration_fails", stream=stream, consumer=record.name)


def overlapping_workers(config: Json, consumers: t.Iterable[tuple[str, Json]]) -> dict[str, list[str]]:
    """The consumers that a work queue cannot get, each with the others that share its subjects.

    Servers before 2.14.11 and 2.15.4 let an update create such an overlap, but no version restores it. Nothing shows
    which consumer was updated, so this takes the one with the most overlaps, and then the one with the wider filter.
    """
    configs = dict(consumers) if config.get("retention") == "workqueue" else {}
    filters = {name: filters_of(one) for name, one in configs.items()}
    rivals = _rivals(filters)

    def rank(name: str) -> tuple[bool, int, bool, str]:
        theirs = (one for other in rivals[name] for one in filters[other])
        wider = all(any(covers(own, one) for own in filters[name]) for one in theirs)
        return not configs[name].get("durable_name"), len(rivals[name]), wider, name

    found = {}
    while open_ones := [name for name, others in rivals.items() if others]:
        name = max(open_ones, key=rank)
        found[name] = sorted(rivals.pop(name))
        for other in found[name]:
            rivals[other].discard(name)
    return found


def _rivals(filters: t.Mapping[str, t.Sequence[str]]) -> dict[str, set[str]]:
    """Whose filters overlap. A queue can have thousands, so only those with the same literal start are compared."""
    by_start: dict[tuple[str, ...], list[tuple[str, str]]] = {}
    for name, subject in ((name, one) for name, own in filters.items() for one in own):
        start = itertools.takewhile(lambda token: token not in ("*", ">"), subject.split("."))
        by_start.setdefault(tuple(start), []).append((name, subject))
    found: dict[str, set[str]] = {name: set() for name in filters}
    for tokens, group in by_start.items():
        others = [one for length in range(len(tokens) + 1) for one in by_start.get(tokens[:length], ())]
        for (name, subject), (other, theirs) in itertools.product(group, others):
            if name != other and overlaps(subject, theirs):
                found[name].add(other)
                found[other].add(name)
    return found


def notes_on_overlaps(stream: str, left_out: t.Mapping[str, t.Sequence[str]]) -> list[Note]:
    """A warning for each consumer from `overlapping_workers`."""
    return [
        Note(
            "consumer_missing",
            f"consumer {stream} > {name} is not restored: its filter overlaps that of {listing(others)}, which servers "
            "reject in a work queue. Its unacknowledged messages stay in the stream. Recreate it with a filter that no "
            "other consumer shares.",
            cause="filter_overlap",
            stream=stream,
            consumer=name,
        )
        for name, others in sorted(left_out.items())
    ]
