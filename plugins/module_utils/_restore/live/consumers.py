# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Waits for the consumers of a restored stream, and creates those that the snapshot did not have."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import enum
import time
import typing as t

from ..._base.changes import tracker
from ..._base.notes import Note
from ..._base.text import count
from ..._base.times import SECOND, ZERO, format_time, parse_ns
from ..._base.waiting import retried, until
from ..._nats.api import JetStream
from ..._nats.errors import (
    CONSUMER_NOT_FOUND,
    INVALID_RESET,
    ApiError,
    PermissionDeniedError,
    RequestTimeoutError,
    or_none,
)
from ..._nats.known_fields import supported_consumer_config
from ..._nats.metadata import starting_at
from ..._nats.model import ConsumerInfo, Json, Listing, StreamInfo, is_queue
from ..._nats.replicas import group_view
from ..._repository.checks import compare
from ..._repository.checks.backup import Backup
from ..._repository.manifest import ConsumerRecord
from ..._snapshot.states import time_ns
from .single_replica import create_new, remove_if_stranded

# A cluster answers a restore before its consumers have been assigned and have elected leaders.
_PATIENCE_CLUSTERED = 30.0
_PATIENCE = 3.0
# The messages may have been read or have expired meanwhile, so do not wait for long.
_PATIENCE_PENDING = 10.0
# If a consumer has no leader yet, the list waits 4 s for it in vain. A later request gets its answer at once.
_ASK_AGAIN = (0.4, 0.6, 1.0)
# Consumers with these deliver policies cannot be moved.
_NO_POSITION = ("new", "last", "last_per_subject")
# In a cluster, servers can still have the old consumer for a moment after its deletion.
_STILL_THERE = (10012, 10013, 10105, 10148)
_PATIENCE_DELETED = 5.0
# The pause ends by itself if this run is killed.
_PAUSE = 60 * SECOND
# Seconds from the end of a restore until its server checks the consumer assignments, before 2.15 and since. Each has a
# margin for a busy server.
_CHECKED_AFTER_OLD, _CHECKED_AFTER = 1.5, 5.5
_LONGEST_RESTORE = 24 * 3600 * SECOND


async def find_consumer(js: JetStream, stream: str, name: str) -> ConsumerInfo | None:
    """Return one consumer, or `None` if it does not exist."""
    return await or_none(js.consumer_info(stream, name), CONSUMER_NOT_FOUND)


async def remove_consumer(js: JetStream, stream: str, name: str) -> None:
    """Delete a consumer, if it exists."""
    await or_none(js.delete_consumer(stream, name), CONSUMER_NOT_FOUND)
    tracker.record()


def expected_consumers(backup: Backup, js: JetStream) -> list[ConsumerRecord]:
    """The consumers that the restored stream must have, without fields that this server version does not know."""
    return [
        dataclasses.replace(record, config=supported_consumer_config(record.config, js.line))
        for record in backup.consumers
        if compare.keeps_position(record.config)
    ]


async def _list(js: JetStream, stream: str) -> Listing[ConsumerInfo]:
    """The consumers of a new stream. A cluster is asked again after short times, and the first answer counts."""
    asked: list[asyncio.Future[Listing[ConsumerInfo]]] = []
    pauses = iter(_ASK_AGAIN if js.clustered else ())
    try:
        while True:
            asked.append(asyncio.ensure_future(js.consumers(stream)))
            done, _open = await asyncio.wait(asked, timeout=next(pauses, None), return_when=asyncio.FIRST_COMPLETED)
            if done:
                return done.pop().result()
    finally:
        for one in asked:
            one.cancel()
        await asyncio.gather(*asked, return_exceptions=True)


async def wait_for_consumers(
    js: JetStream, stream: str, wanted: t.Collection[str], patience: float
) -> Listing[ConsumerInfo]:
    """Wait until all consumers of a stream, and all in `wanted`, have answered, but at most `patience` seconds.

    In the returned listing, `missing` and `offline` name consumers that exist but did not answer.
    """
    return await until(lambda: _list(js, stream), lambda found: _is_complete(found, wanted), patience, pause=0.1)


def _is_complete(found: Listing[ConsumerInfo], wanted: t.Collection[str]) -> bool:
    return not (found.silent or set(wanted) - {consumer.name for consumer in found.items})


async def wait_for_assignment_check(js: JetStream, info: StreamInfo) -> bool:
    """Wait until a clustered stream, or one of its consumers, can be deleted. Returns whether that took a wait.

    Soon after a restore, the server reassigns each restored consumer that it does not find. So a deleted one returns,
    also on a new stream of that name. There it can displace a restored consumer, which then never responds.
    """
    if not (info.state.consumer_count and (info.cluster or {}).get("name")):
        return False
    late = js.line_of(info).requests_assignments and (info.name in js.restored or _may_be_just_restored(info))
    # The restore of another client has ended before this run, at the latest.
    left = js.restored.get(info.name, js.began) + (_CHECKED_AFTER if late else _CHECKED_AFTER_OLD) - time.monotonic()
    await asyncio.sleep(max(left, 0))
    return left > 0


def _may_be_just_restored(info: StreamInfo) -> bool:
    """The API shows only when a restore would have begun. Its messages are older than that."""
    # The leader of a replicated stream keeps the creation time of a V1 snapshot.
    began = max(time_ns(info.created), time_ns((info.cluster or {}).get("leader_since")))
    older = not info.state.messages or time_ns(info.state.first_ts) < began
    return older and time_ns(info.answered_at) - began < _LONGEST_RESTORE


async def finish_consumers(
    js: JetStream, backup: Backup, info: StreamInfo, retention: str
) -> tuple[list[str], list[Note]]:
    """Create the consumers that the snapshot did not have. `retention`: the final one of the stream.

    Returns the names of the created consumers, and warnings about where each starts to deliver.
    """
    stream = info.name
    records = expected_consumers(backup, js)
    if not backup.consumers:
        return [], []
    archived = [record.name for record in records if record.in_archive]
    listing = await wait_for_consumers(js, stream, archived, _PATIENCE)
    if js.clustered and not _is_complete(listing, archived):
        leader = js.line_of(await js.stream_info(stream))
        ignored = leader.requests_assignments and not js.servers.meta_leader.requests_assignments
        listing = await wait_for_consumers(js, stream, () if ignored else archived, _PATIENCE_CLUSTERED)
    silent = listing.silent
    first_seq = info.state.first_seq
    found = {consumer.name: consumer for consumer in listing.items}
    # After the transfer of an earlier run, a consumer can have made progress.
    created, is_new = [], stream in js.restored
    warnings: list[Note] = []
    # A queue does not need the position, and can drop messages with a consumer.
    if is_new and js.clustered and not is_queue(info.config):
        for record in records:
            if record.name in found and _has_lost_state(record, found[record.name], first_seq):
                try:
                    await remove_consumer(js, stream, record.name)
                    del found[record.name]
                except PermissionDeniedError:
                    warnings.append(_position_lost(stream, record))
    absent = [record for record in records if record.name not in found]
    warnings += [
        Note("consumer_changed", f"stream {stream}: {line}.", cause="differs", stream=stream, consumer=record.name)
        for record in records
        if record.name in found
        for line in compare.consumer_differences([record], [found[record.name]], first_seq, retention)[0]
    ]
    for record in absent:
        if record.name in silent and not (is_new and await remove_if_stranded(js, stream, own_config(record))):
            text = "was restored but is not responding yet. Check that it elects a leader."
            warnings.append(_missing(stream, record, text, cause="no_answer"))
            continue
        try:
            difference = await recreate_consumer(js, record, info, retention)
        except ApiError as exc:
            text = f"{_why_absent(record)} and could not be recreated: {str(exc).rstrip('.')}."
            warnings.append(_missing(stream, record, text, cause="create_failed"))
            continue
        created.append(record.name)
        warnings += recreated_warnings(record, stream, difference)
    present = {*silent, *found}
    warnings += ephemeral_left_out(stream, backup.consumers, [record.name for record in records], present)
    if js.clustered and int(info.config.get("num_replicas") or 1) > 1:
        warnings += _without_raft_group(js, stream, listing.items)
        await _wait_for_pending(js, stream, records)
    return created, warnings


def _has_lost_state(record: ConsumerRecord, live: ConsumerInfo, first_seq: int) -> bool:
    """Whether the cluster has created a restored consumer again, from its configuration alone.

    An election of the meta leader delays the consumer's assignment by 5 s. A server that looks for orphans meanwhile,
    as it does 30 s after its start, deletes the consumer. The assignment then creates a new one.
    """
    # A snapshot can lack the pending acknowledgements, so only the deliveries up to the ack floor are certain.
    acknowledged = int(record.ack_floor["consumer_seq"])
    if not record.in_archive or int(live.delivered.get("consumer_seq") or 0) >= max(acknowledged, 1):
        return False
    floor, at = (max(int(one.get("stream_seq") or 0), first_seq - 1) for one in (record.ack_floor, live.delivered))
    skips = _forgets_start(record) and at > floor and live.num_pending < record.num_pending + record.num_ack_pending
    return skips or bool(acknowledged and at < floor)


def _position_lost(stream: str, record: ConsumerRecord) -> Note:
    text = (
        f"consumer {stream} > {record.name} was restored, but the cluster has lost its position, so it can skip or "
        "repeat messages. This user has no permission to delete it. Before its application starts, recreate it with "
        f"start sequence {int(record.ack_floor['stream_seq']) + 1}."
    )
    return Note("consumer_changed", text, cause="position_lost", stream=stream, consumer=record.name)


def _without_raft_group(js: JetStream, stream: str, consumers: t.Iterable[ConsumerInfo]) -> list[Note]:
    """A server that has reached `max_ha_assets` starts a replicated consumer anyway, alone, and only logs that."""
    if js.servers.meta_leader.shows_new_replicas:
        return []  # every restored consumer starts alone, and then gets its replicas beyond that limit
    groups = (
        (one.name, group_view(one.cluster)) for one in consumers if one.durable and one.config.get("num_replicas") != 1
    )
    alone = {name: group.leader for name, group in groups if group.leader and not group.others}
    return [
        Note(
            "consumer_missing",
            f"consumer {stream} > {name} was restored, but is not replicated and can stop responding. Server {server} "
            "has probably reached max_ha_assets. Raise that limit, then restart the servers one at a time. The first "
            "can fail its health check until the second has restarted.",
            cause="not_replicated",
            stream=stream,
            consumer=name,
        )
        for name, server in alone.items()
    ]


async def _wait_for_pending(js: JetStream, stream: str, records: t.Sequence[ConsumerRecord]) -> None:
    """Wait until consumers that had messages to deliver see some.

    If a consumer's leader has not received the data yet, it reports an empty stream to its clients. The API shows that
    nowhere else.
    """
    had = {record.name for record in records if record.num_pending}
    if had:
        await until(
            lambda: _list(js, stream),
            lambda found: had <= {consumer.name for consumer in found.items if consumer.num_pending},
            _PATIENCE_PENDING,
            pause=0.1,
        )


# ------------------------------------------------------------
# Creates a consumer again from its record in the manifest, at its old position.
#
# From 2.14 on, CONSUMER.RESET moves a consumer and keeps its configuration. Older servers need another deliver policy:
# the consumer starts at a sequence. It is created paused, so that it delivers nothing before it is at its position.


class Change(enum.Enum):
    """How a consumer that was created again differs from its record. The values are its words."""

    PAUSED = "it is paused until {value}, because it could not be resumed ({why})"
    DELIVER_POLICY = "its deliver policy is now by_start_sequence {value}, because {why}"
    OWN_START = "it starts over according to its deliver policy, because {why}"


@dataclasses.dataclass(frozen=True)
class Difference:
    """A change, with its reason."""

    change: Change
    why: str
    value: str | int = ""

    def __str__(self) -> str:
        return self.change.value.format(why=self.why, value=self.value)


def own_config(record: ConsumerRecord) -> Json:
    """The configuration of the record, without metadata that servers add."""
    config = {key: value for key, value in record.config.items() if value is not None}
    metadata = {k: v for k, v in (config.pop("metadata", None) or {}).items() if not k.startswith("_nats.")}
    if metadata:
        config["metadata"] = metadata
    return {**config, "name": record.name}


def _forgets_start(record: ConsumerRecord) -> bool:
    """Whether the consumer would start somewhere else if it were created now."""
    return record.config.get("deliver_policy") in _NO_POSITION


def behind_floor(record: ConsumerRecord, retention: str) -> Json:
    """A configuration with which a consumer starts after its last acknowledged message.

    It notes the old deliver policy, so the consumer is still as declared.
    """
    config = own_config(record)
    floor = int(record.ack_floor["stream_seq"])
    # A work queue no longer has its acknowledged messages.
    if (floor or _forgets_start(record)) and retention != "workqueue":
        return starting_at(config, floor + 1)
    return config


async def recreate_consumer(
    js: JetStream, record: ConsumerRecord, info: StreamInfo, retention: str
) -> Difference | None:
    """Create a consumer of the stream `info` from its record. `retention`: the final one of the stream.

    Returns how the consumer differs from its record, if it does. Raises ApiError if the server refuses to create it.
    """
    stream, floor = info.name, int(record.ack_floor["stream_seq"])
    if not (floor or (_forgets_start(record) and info.last_seq)) or retention == "workqueue":
        await create_new(js, stream, own_config(record))
        return None
    why = _why_not(js, record, info)
    if why and await created_in_place(js, info, own_config(record), floor + 1):
        return None
    if not why:
        try:
            return await create_at(js, stream, own_config(record), floor + 1)
        except (ApiError, PermissionDeniedError, RequestTimeoutError) as exc:
            why = f"CONSUMER.RESET failed ({exc})"
        try:
            await js.delete_consumer(stream, record.name)
        except (ApiError, PermissionDeniedError) as exc:
            if exc.err_code != CONSUMER_NOT_FOUND:
                return Difference(Change.OWN_START, f"{why} and the consumer could not be deleted ({exc})")
    await create_new(js, stream, behind_floor(record, retention))
    return Difference(Change.DELIVER_POLICY, why, floor + 1)


def is_movable(js: JetStream, config: Json) -> bool:
    """Whether CONSUMER.RESET can move a consumer with this configuration."""
    return js.line.resets_consumers and config.get("deliver_policy") not in _NO_POSITION


def starts_there(info: StreamInfo, config: Json, sequence: int) -> bool:
    """Whether a new consumer would start at this sequence by its own deliver policy."""
    policy, first = config.get("deliver_policy", "all"), info.state.first_seq
    own = {"all": 1, "by_start_sequence": config.get("opt_start_seq"), "new": info.last_seq + 1}.get(policy)
    if policy == "new" and info.config.get("retention") == "interest":
        return False  # if a message arrives meanwhile, the deletion of the consumer could drop it
    return own is not None and max(own, first) == max(sequence, first)


async def created_in_place(js: JetStream, info: StreamInfo, config: Json, sequence: int) -> bool:
    """Create a consumer with its own configuration if it then starts at the sequence. Raises NatsError."""
    if not starts_there(info, config, sequence):
        return False
    await create_new(js, info.name, config)
    if config.get("deliver_policy") != "new" or starts_there(await js.stream_info(info.name), config, sequence):
        return True
    await js.delete_consumer(info.name, config["name"])  # it may have passed a message that has just arrived
    return False


def _why_not(js: JetStream, record: ConsumerRecord, info: StreamInfo) -> str:
    """Why a consumer cannot be moved; empty if it can."""
    policy = record.config.get("deliver_policy", "all")
    if not js.line.resets_consumers:
        return f"nats-server {js.line} cannot reposition a consumer (requires 2.14)"
    if policy in _NO_POSITION:
        return f"a consumer with deliver policy {policy} cannot be repositioned"
    if info.config.get("retention", "limits") != "limits":
        # There, moving a consumer forward counts as acknowledging, and deletes messages.
        return "repositioning it would delete messages from an interest stream"
    floor, last = int(record.ack_floor["stream_seq"]), info.last_seq
    return f"the stream ends at sequence {last}, before the consumer position" if floor > last else ""


async def create_at(js: JetStream, stream: str, config: Json, sequence: int) -> Difference | None:
    """Create a consumer and move it to a sequence. Needs 2.14. It delivers nothing before it is there.

    Returns how it differs from config, if it does. Raises NatsError; the consumer can exist then.
    """
    name = config["name"]
    until = format_time(time.time_ns() + _PAUSE, 0)
    await create_new(js, stream, {**config, "pause_until": until})
    try:
        info = await js.reset_consumer(stream, name, sequence, new=True)
    except ApiError as exc:
        # Servers refuse a sequence before the first message that has the start time, also if the earlier ones are gone.
        if exc.err_code != INVALID_RESET or not await _start_time_skips_nothing(js, stream, config):
            raise
    else:
        if int(info.ack_floor.get("stream_seq") or 0) != sequence - 1:
            raise RequestTimeoutError(f"Could not reposition consumer {stream} > {name} to sequence {sequence}.")
    own = str(config.get("pause_until") or ZERO)
    request = {"pause_until": own} if parse_ns(own) > time.time_ns() else {}
    try:
        await js.call(f"CONSUMER.PAUSE.{stream}.{name}", request, what=f"resume consumer {stream} > {name}")
    except (ApiError, PermissionDeniedError, RequestTimeoutError) as exc:
        return Difference(Change.PAUSED, str(exc), until)
    return None


async def create_from(js: JetStream, stream: StreamInfo, config: Json, start: int) -> ConsumerInfo:
    """Create a consumer that begins at `start`; 0 and 1 mean its own start."""
    policy = config.get("deliver_policy", "all")
    if not start or (start == 1 and policy == "all"):
        return await _patiently(js, stream.name, config)
    if is_movable(js, config):
        try:
            differs = await create_at(js, stream.name, config, start)
            found = await find_consumer(js, stream.name, config["name"])
            if found and not differs:
                return found
        except (ApiError, PermissionDeniedError, RequestTimeoutError):
            pass  # it gets a deliver policy that starts there
        await remove_consumer(js, stream.name, config["name"])
    with contextlib.suppress(ApiError):
        if await created_in_place(js, stream, config, start):
            return await js.consumer_info(stream.name, config["name"])
    return await _patiently(js, stream.name, starting_at(config, start))


async def _patiently(js: JetStream, stream: str, config: Json) -> ConsumerInfo:
    return await retried(
        lambda: js.create_consumer(stream, config),
        lambda exc: isinstance(exc, ApiError) and exc.err_code in _STILL_THERE,
        _PATIENCE_DELETED,
        pause=0.1,
    )


async def _start_time_skips_nothing(js: JetStream, stream: str, config: Json) -> bool:
    """Whether the consumer starts at a time, and the stream has no older message."""
    if config.get("deliver_policy") != "by_start_time":
        return False
    state = (await js.stream_info(stream)).state
    return not state.messages or parse_ns(state.first_ts) >= parse_ns(config["opt_start_time"])


def _why_absent(record: ConsumerRecord) -> str:
    return "was missing" if record.in_archive else "was not in the snapshot"


def note_on_policy(stream: str, name: str) -> Note:
    """The warning about a consumer that keeps its position only by another deliver policy."""
    return Note(
        "consumer_changed",
        f"consumer {stream} > {name} needs deliver policy by_start_sequence to keep its position. An application that "
        "creates or updates it with the original configuration will fail. Bind to the consumer by name, or delete it "
        "to start over with the original policy.",
        cause="declaration_fails",
        stream=stream,
        consumer=name,
    )


def recreated_warnings(record: ConsumerRecord, stream: str, difference: Difference | None) -> list[Note]:
    """The warnings about a consumer that was created again."""
    floor = int(record.ack_floor["stream_seq"])
    start = f"from sequence {floor + 1}" if floor else "according to its deliver policy"
    pending = f" It lost {count(record.num_ack_pending, 'pending acknowledgement')}." if record.num_ack_pending else ""
    text = f"consumer {stream} > {record.name} {_why_absent(record)} and was recreated from the manifest"
    if difference and difference.change is Change.OWN_START:
        cause, first, text = "recreated_at_start", 1, f"{text}. However, {difference}.{pending}"
    else:
        more = f" However, {difference}." if difference else ""
        cause, first, text = "recreated", floor + 1, f"{text}. It delivers {start}.{more}{pending}"
    again = (first, int(record.delivered["stream_seq"]))
    note = Note("consumer_changed", text, cause=cause, stream=stream, consumer=record.name, sequences=again)
    changed = difference is not None and difference.change is Change.DELIVER_POLICY
    return [note, note_on_policy(stream, record.name)] if changed else [note]


def ephemeral_left_out(
    stream: str, records: t.Iterable[ConsumerRecord], wanted: t.Collection[str], present: t.Collection[str]
) -> list[Note]:
    """A warning for each ephemeral consumer. No restore brings them back; their clients create them again."""
    return [
        _missing(stream, one, "is ephemeral and is not restored. Its client must recreate it.", cause="ephemeral")
        for one in records
        if one.name not in wanted and one.name not in present and not one.config.get("sourcing")
    ]


def _missing(stream: str, record: ConsumerRecord, what: str, *, cause: str) -> Note:
    text = f"consumer {stream} > {record.name} {what}"
    return Note("consumer_missing", text, cause=cause, stream=stream, consumer=record.name)
