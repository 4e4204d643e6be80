# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds out whether the server will accept the new stream, before the old one is deleted.

`ask_if_restorable` requests a restore of the existing stream. The server refuses that, but it checks the configuration
and the limits first, and reports what is wrong with them. That changes nothing, so check mode does it too.
`try_with_probe` creates an empty trial stream with the same configuration, and deletes it again.
"""

from __future__ import annotations

import contextlib
import json
import typing as t

from ..._base.notes import Note
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError, PermissionDeniedError
from ..._nats.model import Json, StreamInfo
from ..._repository.checks.backup import Backup
from ..._repository.errors import RestoreError
from ..._repository.manifest import ConsumerRecord
from .relax import Requests, probe_config, relax_after

# No space left. The old stream still uses some.
_FULL = (10028, 10047)
_STREAM_FULL = 10027
# No server has this tag. If somebody deletes the stream meanwhile, the request cannot create a new one in a cluster.
_NOWHERE = {"tags": ["natsops-nowhere"]}
_NO_PEERS = 10005
_EXISTS = (10058, 10130)
_ATTEMPTS = 4
# How many different consumers to try.
_MOST_KINDS = 32
_OWN = ("name", "durable_name", "filter_subject", "filter_subjects", "deliver_subject", "metadata", "opt_start_time")


async def ask_if_restorable(js: JetStream, requests: Requests, existing: StreamInfo) -> None:
    """Ask whether the server accepts the requests in place of an existing stream. Changes nothing.

    Raises RestoreError.
    """
    for _attempt in range(_ATTEMPTS):
        try:
            await ask_once(js, requests.restore, existing)
            return
        except ApiError as exc:
            again = None if exc.err_code in (*_FULL, _STREAM_FULL) else relax_after(exc, requests)
            if again is None:
                raise _refused(existing.name, exc) from exc
            requests = again


def _refused(name: str, exc: ApiError) -> RestoreError:
    return RestoreError(
        f"stream {name} is not replaced: the server would refuse the new one: {exc.description} ({exc.err_code}). The"
        " stream is untouched. Change config, replicas or storage, or raise the limit.",
        error=exc.error if exc.error != "api_error" else "restore_failed",
        err_code=exc.err_code,
    )


async def ask_once(js: JetStream, config: Json, existing: StreamInfo) -> None:
    """Ask whether the server accepts the configuration in place of the existing stream. Raises ApiError if not."""
    try:
        await _ask(js, config)
    except ApiError as exc:
        wanted, held = _reserved(config, config), _reserved(existing.config, config)
        if exc.err_code not in _FULL or not wanted or not held:
            raise
        # The server still counts the space that the old stream has reserved.
        if wanted > held:
            await _ask(js, {**config, "max_bytes": wanted - held})


async def _ask(js: JetStream, config: Json) -> None:
    request = {"config": {**config, **({"placement": _NOWHERE} if js.clustered else {})}, "state": {}}
    try:
        subject = await js.restore(config["name"], request, timeout=max(10.0, js.connection.options.request_timeout))
    except ApiError as exc:
        if exc.err_code in (*_EXISTS, _NO_PEERS):
            return
        raise
    # Somebody deleted the stream, so a restore has begun. A chunk without a reply subject ends it.
    with contextlib.suppress(NatsError):
        await js.connection.publish(subject, b"-")
    text = "somebody else deleted it meanwhile"
    raise ApiError(f"stream {config['name']}: {text}", err_code=10059, code=404, description=text)


def _reserved(config: Json, like: Json) -> int:
    """The bytes that a stream reserves of the storage that `like` uses."""
    same = (config.get("storage") == "memory") == (like.get("storage") == "memory")
    return max(int(config.get("max_bytes") or 0), 0) if same else 0


async def predict_room(
    js: JetStream, config: Json, streams: t.Iterable[StreamInfo], planned: dict[str, StreamInfo]
) -> list[Note]:
    """For check mode: whether the server can reserve `max_bytes`. Changes nothing. Raises RestoreError.

    `planned`: this stream and those that the run would have restored before it. Returns a warning if nobody can say.
    """
    name = config["name"]
    if not _reserved(config, config):
        return []
    held = {info.name: _reserved(info.config, config) for info in streams}
    more = sum(_reserved(info.config, config) - held.get(info.name, 0) for info in planned.values())
    if more <= 0:
        return []
    memory = config.get("storage") == "memory"
    limit = "max_memory_store" if memory else "max_file_store"
    # A single server looks at its room first, and then refuses the negative window.
    request = {"name": name, "storage": "memory" if memory else "file", "max_bytes": more, "duplicate_window": -1}
    why = "Servers of a cluster say that only when they place a stream" if js.clustered or js.linked else ""
    try:
        await js.call(f"STREAM.CREATE.{name}", request, what=f"room for stream {name}")
    except PermissionDeniedError:
        why = f"This user may not ask at {js.prefix}.STREAM.CREATE.{name}"
    except ApiError as exc:
        if exc.err_code in _FULL:
            del planned[name]  # it leaves its room to the next streams
            raise RestoreError(
                f"stream {name}: with its max_bytes, this run would reserve {more} more bytes, and the server has no"
                f" room for them ({exc.description}). Raise {limit}, or lower max_bytes in config.",
                error=exc.error,
                err_code=exc.err_code,
            ) from exc
    text = f"stream {name}: check mode could not see whether {limit} has room for its max_bytes. {why}."
    return [Note("room_unproven", text)] if why else []


async def try_with_probe(
    js: JetStream, records: t.Sequence[ConsumerRecord], config: Json, existing: StreamInfo | None
) -> None:
    """Create an empty trial stream with the same configuration and consumers, and delete it. Raises RestoreError."""
    probe = probe_config(config)
    name = probe["name"]
    for reserve in _reserves(config, existing):
        try:
            await js.create_stream({**probe, **reserve})
            break
        except ApiError as exc:
            if exc.err_code == _STREAM_FULL or (exc.err_code in _FULL and not _more(reserve)):
                return  # there is space only after the old stream is deleted; `ask_if_restorable` checked that
            if exc.err_code in _FULL:
                continue
            raise RestoreError(
                f"stream {config['name']} is not replaced: the server refuses a stream with this configuration"
                f" ({exc.description}). The stream is untouched. Change replicas, placement, storage or config.",
                error=exc.error,
                err_code=exc.err_code,
            ) from exc
    try:
        for number, consumer in enumerate(_kinds(records)):
            await _try_consumer(js, name, consumer, number, config["name"])
    finally:
        # If this fails twice, the next restore of the stream removes the trial stream.
        for _attempt in range(2):
            with contextlib.suppress(NatsError):
                await js.delete_stream(name)
                break


def _reserves(config: Json, existing: StreamInfo | None) -> list[Json]:
    """Reservations to try for the trial stream: what it needs more than the old stream, then the smallest possible."""
    wanted = int(config.get("max_bytes") or -1)
    if wanted <= 0:
        return [{}]
    held = _reserved(existing.config, config) if existing else 0
    return [{"max_bytes": size} for size in dict.fromkeys((max(wanted - held, 1), 1))]


def _more(reserve: Json) -> bool:
    return int(reserve.get("max_bytes") or 0) > 1


def _kinds(records: t.Sequence[ConsumerRecord]) -> list[tuple[str, Json]]:
    """One consumer of each kind. Consumers are of one kind if they differ only in fields without limits."""
    kinds: dict[str, tuple[str, Json]] = {}
    for record in records:
        if record.config.get("sourcing") or record.config.get("direct"):
            continue
        kept = {key: value for key, value in record.config.items() if key not in _OWN and value is not None}
        kept["push"] = bool(record.config.get("deliver_subject"))
        kinds.setdefault(json.dumps(kept, sort_keys=True), (record.name, record.config))
    return list(kinds.values())[:_MOST_KINDS]


async def _try_consumer(js: JetStream, probe: str, consumer: tuple[str, Json], number: int, stream: str) -> None:
    name, whole = consumer
    config = {key: value for key, value in whole.items() if key not in _OWN and value is not None}
    for key in ("opt_start_seq", "deliver_policy"):
        config.pop(key, None)
    config["durable_name"] = f"natsops_{number}"
    config["filter_subject"] = f"{probe}.natsops.{number}"
    if whole.get("deliver_subject"):
        config["deliver_subject"] = f"{probe}_to.{number}"
    try:
        await js.create_consumer(probe, config)
    except PermissionDeniedError:
        return  # the restore of a snapshot does not need this permission
    except ApiError as exc:
        raise RestoreError(
            f"stream {stream} is not replaced: the server would refuse its consumer {name}: {exc.description}"
            f" ({exc.err_code}). The stream is untouched. Raise the limit, or change config.",
            error=exc.error if exc.error != "api_error" else "consumer_refused",
            err_code=exc.err_code,
        ) from exc


def consumers_of(backup: Backup) -> t.Iterator[tuple[str, Json]]:
    """Name and configuration of each consumer that a client created."""
    for record in backup.consumers:
        if not record.config.get("sourcing") and not record.config.get("direct"):
            yield record.name, record.config
