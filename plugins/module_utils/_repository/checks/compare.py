# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares streams and consumers with their backups. Pure functions over what the API shows."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats import metadata
from ..._nats.model import ConsumerInfo, Json, StreamInfo, StreamState
from ..._nats.normal import EMPTY, Change, consumer_changes, stream_changes
from ..._nats.unfinished import HOLD, application_config, application_consumer
from ..._snapshot.states import Durable, State, of_backup, on_conflict_for, time_ns, traits_of
from ..._snapshot.verdict import Evidence, Verdict, judge
from ..manifest import ConsumerRecord, Manifest, sequences

_STATE = ("messages", "first_seq", "last_seq", "first_ts", "last_ts", "bytes")
MARKER, DIFFERED = metadata.MARKER, metadata.DIFFERED
#: Metadata of a held stream: the subjects that it gets back when it is restored, as JSON.
HELD = HOLD.key
# A restore sets these fields of a consumer for its position's sake.
_OF_POSITION = ("pause_until", "opt_start_seq", "opt_start_time")


def config_differences(wanted: Json, found: Json) -> list[str]:
    """How a stream's configuration differs from that of its backup, as `"field: backup X, stream Y"`."""
    return _described(stream_changes(found, wanted))


def _described(changes: t.Iterable[Change]) -> list[str]:
    ordered = sorted(changes, key=lambda one: one.name)
    return [f"{one.name}: backup {_shown(one.after)}, stream {_shown(one.before)}" for one in ordered]


def _shown(value: t.Any) -> str:
    return "not set" if value in (*EMPTY, -1) else repr(value)


def feeds_copy(config: Json) -> bool:
    """Whether a mirror or a sourcing stream reads through the consumer."""
    return bool(config.get("sourcing")) or config.get("ack_policy") == "flow_control"


def keeps_position(config: Json) -> bool:
    """Whether a backup has to keep the consumer's position.

    Clients create ephemeral consumers again by themselves. The consumer of a mirror or a sourcing stream (2.14) goes
    by the position of that stream.
    """
    if config.get("sourcing"):
        return False
    return bool(config.get("durable_name")) or config.get("ack_policy", "none") != "none"


def may_give_up(record: ConsumerRecord) -> bool:
    """Whether a consumer can have passed messages that it never acknowledged."""
    return int(record.config.get("max_deliver") or 0) > 0 or record.num_redelivered > 0


def stays_behind_given_up(record: ConsumerRecord, consumer: ConsumerInfo) -> bool:
    """Whether a lower position can be the work of a restore, which kept given-up messages by it.

    The consumer then still counts all deliveries of its backup.
    """
    counted = int(consumer.ack_floor.get("consumer_seq") or 0)
    return may_give_up(record) and 0 < int(record.ack_floor["consumer_seq"]) <= counted


def _same_consumers(records: t.Iterable[ConsumerRecord], consumers: t.Iterable[ConsumerInfo]) -> bool:
    """Whether the consumers have the configurations and positions of their records."""
    before = {one.name: one for one in records if keeps_position(one.config)}
    now = {one.name: one for one in consumers if keeps_position(one.config)}
    return before.keys() == now.keys() and all(
        _position(one) == _position(before[name])
        and not consumer_changes(application_consumer(one.config), before[name].config)
        for name, one in now.items()
    )


def _position(one: ConsumerInfo | ConsumerRecord) -> tuple[t.Any, ...]:
    return sequences(one.delivered), sequences(one.ack_floor), one.num_ack_pending, one.num_redelivered


def unchanged_since(manifest: Manifest, info: StreamInfo, consumers: t.Sequence[ConsumerInfo] | None) -> bool:
    """Whether a stream still has the configuration, state and consumers of its backup.

    `consumers` is `None` for a backup without consumers.
    """
    # With deleted details, a stream that never had a message can list the sequence 0.
    keys = (*_STATE, "num_deleted", "num_subjects") if info.last_seq else _STATE
    if any(manifest.state.get(key) != info.state.get(key) for key in keys if key in manifest.state):
        return False
    if manifest.created != info.created or stream_changes(application_config(info.config), manifest.config):
        return False
    if manifest.with_consumers != (consumers is not None):
        return False
    return _same_consumers(manifest.consumers, consumers or ())


def durables(records: t.Iterable[ConsumerRecord]) -> dict[str, Durable]:
    """The durable consumers of applications, by name."""
    own = (one for one in records if one.config.get("durable_name") and not feeds_copy(one.config))
    return {one.name: Durable.of(vars(one)) for one in own}


def state_of(one: Manifest | StreamInfo, account: str = "") -> State:
    """A backup or a live stream, as `_snapshot.verdict` compares them."""
    if isinstance(one, StreamInfo):
        state, at_ns = of_backup(account, one.name, one.state, {}, one.created, one.config), time_ns(one.answered_at)
        return dataclasses.replace(state, seen_ns=at_ns, read_ns=at_ns)
    durable = (each for each in one.consumers if each.config.get("durable_name"))
    floors = {each.name: int(each.ack_floor.get("stream_seq") or 0) for each in durable}
    return dataclasses.replace(
        of_backup(account, one.stream, one.state, floors, one.created, one.config),
        durables=durables(one.consumers) if one.with_consumers else None,
        seen_ns=one.recovery_ns,
        read_ns=max(one.recovery_ns, time_ns(one.finished_at)),
        max_payload=one.max_payload,
        server_id=str(one.server.get("leader_id") or one.server.get("server_id") or ""),
    )


def by_states(backup: Manifest, now: StreamInfo) -> Verdict:
    """The verdict on a live stream without further evidence."""
    return judge(state_of(backup), state_of(now), Evidence(time_ns(now.answered_at)))


def advised(state: StreamState, config: Json, backup: Manifest | None = None, *, several: bool = False) -> str:
    """The value of on_conflict that brings back what a stream with this state and configuration has lost.

    `several`: that needs several backups, and one replacement would undo the other.
    """
    if several and traits_of(config).mergeable:
        return "merge"
    before = of_backup("", "", backup.state, {}) if backup else None
    return on_conflict_for(of_backup("", "", state, {}, config=config), before)


def consumers_back(before: t.Iterable[ConsumerRecord], now: t.Iterable[ConsumerInfo]) -> list[tuple[str, int, int]]:
    """Durable consumers that have acknowledged less than in their backup: name, ack floor then, and ack floor now."""
    live = {one.name: one for one in now if one.durable}
    found = []
    for one in before:
        if one.name in live and not stays_behind_given_up(one, live[one.name]):
            was, floor = int(one.ack_floor["stream_seq"]), int(live[one.name].ack_floor.get("stream_seq") or 0)
            if floor < was:
                found.append((one.name, was, floor))
    return found


def consumer_differences(
    wanted: t.Sequence[ConsumerRecord], found: t.Sequence[ConsumerInfo], first_seq: int, retention: str = "limits"
) -> tuple[list[str], list[ConsumerRecord]]:
    """Compare the consumers of a stream with those of its backup.

    Returns sentences about consumers that differ, and the records of those that are missing. A consumer that has
    delivered more since, or that the server moved up to the stream's first message, does not count as different.
    """
    present = {consumer.name: consumer for consumer in found}
    differences, absent = [], []
    for record in wanted:
        consumer = present.get(record.name)
        if consumer is None:
            absent.append(record)
            continue
        starts_at = ("deliver_policy",) if _starts_behind_floor(record, consumer) else ()
        changes = consumer_changes(consumer.config, record.config)
        for line in _described(one for one in changes if one.name not in (*_OF_POSITION, *starts_at)):
            differences.append(f"consumer {record.name}: {line}")
        # Positions before the stream's first message mean the same. Servers move some of them up.
        floors = (record.ack_floor["stream_seq"], consumer.ack_floor.get("stream_seq") or 0)
        want, have = (max(int(floor), first_seq - 1) for floor in floors)
        # A restore made the consumer start there: older servers then report that it has acknowledged nothing.
        # One that the archive lacked was created before its given-up messages, and has counted no delivery. In a work
        # queue, it can only start at the first message.
        created = not record.in_archive and (may_give_up(record) or retention == "workqueue")
        behind = stays_behind_given_up(record, consumer) or created
        if have < want and not starts_at and not behind:
            differences.append(
                f"consumer {record.name}: acknowledged up to sequence {want} in the backup, but {have} in the stream"
            )
    return differences, absent


def _starts_behind_floor(record: ConsumerRecord, consumer: ConsumerInfo) -> bool:
    """Whether a restore created the consumer so that it starts behind its last acknowledged message."""
    config = consumer.config
    start = int(config.get("opt_start_seq") or 0)
    if config.get("deliver_policy") != "by_start_sequence":
        return False
    if start == int(record.ack_floor["stream_seq"]) + 1:
        return True
    # The messages of the archive said where it had started, or what it had given up.
    moved = not record.in_archive and start != record.config.get("opt_start_seq")
    return moved and start <= int(record.delivered["stream_seq"]) + 1


def recovery_unfinished(live: StreamInfo | None) -> bool:
    """Whether a stream is held, and still empty or half restored: its recovery is not finished."""
    if live is None:
        return False
    labels = live.config.get("metadata") or {}
    return HELD in labels and (MARKER in labels or not live.last_seq)
