# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the newest definition of a lost stream: in the meta group, a hold record, a saved cluster state or a backup.

The meta group always has it, but lists it only once the dead server is marked offline. For a server that was killed,
that takes 150 to 240 seconds. Until then, it reveals only consumer names, and why it rejects a create request.
"""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._base.times import format_ns
from ..._nats.api import JetStream
from ..._nats.definition import ConsumerDefinition, Definition, is_permanent
from ..._nats.errors import ApiError, RequestTimeoutError
from ..._nats.fence import FENCED, fenced_config, noted_positions
from ..._nats.metadata import has_note, with_note, without_note
from ..._nats.model import ConsumerInfo, Json, StreamInfo, replicas_of
from ..._nats.offline import assigned_consumers, assigned_stream
from ..._nats.pages import read_names
from ..._nats.unfinished import application_config, application_consumer
from ..._repository.checks.compare import keeps_position
from ..._repository.errors import ConflictError
from ..._repository.local.held import DELETED, RESTORED, Entry
from ..._repository.manifest import ConsumerRecord, Manifest
from ..._snapshot.states import time_ns
from ..live.consumers import wait_for_consumers
from ..preflight.trial import NOWHERE
from .dead_leader import PATIENCE

# Metadata in a hold record only. Releases before 1.3.0 reject a record with additional fields.
_CREATED, _ACK_FLOOR = "natsops.created", "natsops.ack_floor"
_INVALID_CONFIG, _TOO_MANY_REPLICAS = 10052, 10126
_CONSUMER_TIMEOUT = 30.0


def of_backup(manifest: Manifest) -> Definition:
    consumers = {
        one.name: ConsumerDefinition(application_consumer(one.config), time_ns(one.created))
        for one in manifest.consumers
        if keeps_position(one.config)
    }
    return Definition(manifest.site_config, consumers, time_ns(manifest.created), time_ns(manifest.started_at))


def last_known(manifest: Manifest, saved: Definition | None) -> Definition:
    """The newer of the backup and the saved cluster state. That state defines only durable consumers."""
    backup = of_backup(manifest)
    if saved is None or saved.taken <= backup.taken:
        return backup
    ephemeral = {name: one for name, one in backup.consumers.items() if not one.config.get("durable_name")}
    return dataclasses.replace(saved, config=_declared(saved.config), consumers={**ephemeral, **saved.consumers})


def positions(manifest: Manifest, saved: Definition | None) -> dict[str, ConsumerRecord]:
    """The consumers of the backup, and those that the saved cluster state shows were created since."""
    records = {one.name: one for one in manifest.consumers}
    backup, known = of_backup(manifest), last_known(manifest, saved)
    for name, (config, created, floor) in known.consumers.items():
        if floor and not known.continues(name, backup):
            position = {"consumer_seq": 0, "stream_seq": floor}
            records[name] = ConsumerRecord(name, config, position, position, 0, 0, format_ns(created), in_archive=False)
    return records


def of_record(entry: Entry) -> Definition:
    consumers = {one["name"]: _from_notes(one["config"]) for one in entry.consumers if keeps_position(one["config"])}
    config, created, _floor = _from_notes(entry.config)
    return Definition(_declared(config), consumers, created)


def may_be_replaced(entry: Entry | None) -> bool:
    """Whether a run may have deleted the original stream. Before 1.3.0, a recovery did not record that."""
    return entry is not None and (entry.phase in (DELETED, RESTORED) or not has_note(entry.config, _CREATED))


def in_record(entry: Entry, definition: Definition) -> Entry:
    """The record with this definition. After the deletion of the stream, nothing else has it."""
    consumers = [
        {"name": name, "config": with_note(with_note(config, _CREATED, str(created)), _ACK_FLOOR, str(floor))}
        for name, (config, created, floor) in definition.consumers.items()
    ]
    config = with_note(definition.config, _CREATED, str(definition.created))
    return dataclasses.replace(entry, config=config, consumers=consumers)


def _from_notes(config: Json) -> ConsumerDefinition:
    notes = (str((config.get("metadata") or {}).get(key)) for key in (_CREATED, _ACK_FLOOR))
    own = without_note(without_note(config, _CREATED), _ACK_FLOOR)
    return ConsumerDefinition(own, *(int(one) if one.isdecimal() else 0 for one in notes))


def _declared(config: Json) -> Json:
    """Without our temporary changes, except for a site fence: both sites would accept messages."""
    own = application_config(config)
    return fenced_config(own, noted_positions(config)) if has_note(config, FENCED) else own


async def of_offline(js: JetStream, known: Definition, *, replaced: bool) -> Definition:
    """From the meta group, for a stream whose servers are marked offline. Raises NatsError.

    `replaced`: the original stream may have been deleted, with its consumers and creation times.
    """
    name = known.config["name"]
    info = await assigned_stream(js, name)
    if info is None:
        raise ConflictError(f"The cluster no longer lists the configuration of stream {name}. Run again.")
    found = _listed(info, *await assigned_consumers(js, name), known)
    return _added_to(known, found) if replaced else found


async def of_recreated(js: JetStream, info: StreamInfo, known: Definition, *, replaced: bool) -> Definition:
    """The same from the empty stream that has taken the place of the lost one."""
    listing = await wait_for_consumers(js, info.name, (), _CONSUMER_TIMEOUT)
    found = _listed(info, listing.items, sorted(listing.silent), known)
    if replaced:
        return _added_to(known, found)
    # The peer removal deletes ephemeral consumers, and others can expire during the repair.
    expired = {name: one for name, one in known.consumers.items() if not is_permanent(one.config)}
    return dataclasses.replace(found, consumers={**expired, **found.consumers})


def _added_to(known: Definition, replacement: Definition) -> Definition:
    """`known`, with what applications have declared on the replacement of their stream."""
    declared = {
        name: known.consumers.get(name, one)._replace(config=one.config) for name, one in replacement.consumers.items()
    }
    config = {**replacement.config, "sealed": True} if known.config.get("sealed") else replacement.config
    return Definition(config, {**known.consumers, **declared}, known.created)


def over_stale(known: Definition, stale: Definition) -> Definition:
    """`known`, for a meta group that is older. Only consumers that were created later are taken from it."""
    later = {name: one for name, one in stale.consumers.items() if one.created > known.taken}
    return dataclasses.replace(known, consumers={**later, **known.consumers})


def _listed(
    info: StreamInfo, consumers: t.Iterable[ConsumerInfo], silent: t.Collection[str], known: Definition
) -> Definition:
    if unread := sorted({*silent} - known.consumers.keys()):
        raise ConflictError(
            f"Cannot read the configuration of consumer {info.name} > {unread[0]}, which does not respond. Wait for "
            "it, or delete it, then run again."
        )
    found = {name: known.consumers[name] for name in silent}
    for one in consumers:
        if keeps_position(one.config):
            created, before = time_ns(one.created), known.consumers.get(one.name)
            floor = before.ack_floor if before is not None and created <= max(before.created, known.taken) else 0
            found[one.name] = ConsumerDefinition(application_consumer(one.config), created, floor)
    return Definition(_declared(info.config), found, time_ns(info.created))


async def of_silent(js: JetStream, known: Definition) -> Definition:
    """`known`, with what the meta group reveals before the stream is marked offline. Changes nothing."""
    stream = known.config["name"]
    if replicas_of(known.config) > 1 and await _has_one_replica(js, stream):
        known = dataclasses.replace(known, config={**known.config, "num_replicas": 1})
    names = await read_names(js, f"CONSUMER.NAMES.{stream}", "consumers", f"list consumer names of {stream}")
    kept = {name: one for name, one in known.consumers.items() if name in names}
    return dataclasses.replace(known, consumers=kept, unread=tuple(sorted(names - kept.keys())))


async def _has_one_replica(js: JetStream, stream: str) -> bool:
    """The meta leader compares a consumer's replicas with its stream's before it rejects the missing start sequence."""
    name = "natsops-probe"
    config = {"name": name, "ack_policy": "explicit", "num_replicas": 2, "deliver_policy": "by_start_sequence"}
    request = {"stream_name": stream, "config": config, "action": "create"}
    return await _rejection(js, f"CONSUMER.CREATE.{stream}.{name}", request) == _TOO_MANY_REPLICAS


async def is_assigned(js: JetStream, definition: Definition, *, consumers: bool = False) -> bool:
    """Whether the meta group has this definition for a stream whose leader is dead.

    It is declared again, as an application would. The meta leader rejects any difference, and leaves the response to
    an identical request to the dead server.
    """
    config, name = definition.config, definition.config["name"]
    requests = [(f"STREAM.CREATE.{name}", config)] + [
        (f"CONSUMER.CREATE.{name}.{consumer}", {"stream_name": name, "config": one.config, "action": "create"})
        for consumer, one in (definition.consumers.items() if consumers else ())
    ]
    rejections = await asyncio.gather(*(_rejection(js, *one) for one in requests))
    # Servers object to a sealed stream only after the comparison.
    if any(code and not (code == _INVALID_CONFIG and config.get("sealed")) for code in rejections):
        return False
    # Silence proves nothing unless the meta leader responds.
    other = {**config, "placement": NOWHERE}
    return bool(await _rejection(js, f"STREAM.CREATE.{name}", other)) and not (consumers and definition.unread)


async def _rejection(js: JetStream, subject: str, request: Json) -> int:
    """The error code; 0 without one."""
    try:
        await js.call(subject, request, timeout=PATIENCE, what="compare a configuration with the meta group")
    except ApiError as exc:
        return exc.err_code or -1
    except RequestTimeoutError:
        pass
    return 0
