# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds out whether the server will accept the new stream, before the old one is deleted.

`ask_if_restorable` requests a restore of the existing stream. The server refuses that, but it checks the configuration
and the limits first, and reports what is wrong with them. That changes nothing, so check mode does it too.
`try_with_probe` and `can_place` create an empty trial stream with the same configuration, and delete it again.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import time
import typing as t

from ..._base.progress import meter
from ..._base.waiting import Deadline
from ..._nats.account_limits import reserved_by, reserved_like
from ..._nats.api import JetStream
from ..._nats.errors import STREAM_OFFLINE, ApiError, PermissionDeniedError, RequestTimeoutError, placement_remedy
from ..._nats.hops import chunk_size
from ..._nats.model import Json, StreamInfo, replicas_of
from ..._nats.servers import UNTIL_OFFLINE
from ..._nats.shapes import STREAM, read_answer
from ..._nats.space import FULL, NO_PEERS, NO_RESOURCES, STALE_STATS, is_stale, lacks_ha_assets, lacks_space
from ..._repository.errors import RestoreError
from ..._repository.manifest import ConsumerRecord
from ..live.delete import discard_probe
from ..live.single_replica import create_new
from .checks import check_replicas
from .consumers import of_clients
from .permissions import may_restore
from .relax import Requests, may_create, probe_config, relax_after, trial_name

_STREAM_FULL = 10027
# No server has this tag. If somebody deletes the stream meanwhile, the request cannot create a new one in a cluster.
NOWHERE = {"tags": ["natsops-nowhere"]}
_EXISTS = (10058, 10130)
_ATTEMPTS = 4
_CHUNK = 128 * 1024
# How many different consumers to try.
_MOST_KINDS = 32
_OWN = ("name", "durable_name", "filter_subject", "filter_subjects", "deliver_subject", "metadata", "opt_start_time")


async def ask_if_restorable(js: JetStream, requests: Requests) -> None:
    """Ask whether the server accepts the requests in place of the existing stream. Changes nothing.

    Space is not the question: the old stream still uses some, and `capacity.py` has counted it. Raises RestoreError.
    """
    final = requests.final
    if final.get("subjects"):
        requests = dataclasses.replace(requests, restore={**requests.restore, "subjects": final["subjects"]})
    for _attempt in range(_ATTEMPTS):
        try:
            await ask_restore(js, requests.restore)
            return
        except ApiError as exc:
            if exc.err_code in FULL:
                return
            again = relax_after(exc, requests)
            if again is None:
                raise _refused(final["name"], exc) from exc
            requests = again


def _refused(name: str, exc: ApiError) -> RestoreError:
    return RestoreError(
        f"Cannot replace stream {name}: the server would reject the new stream: {exc.description} ({exc.err_code}). "
        "The existing stream is unchanged. Change config, replicas or storage, or raise the limit.",
        error=exc.error if exc.error != "api_error" else "restore_failed",
        err_code=exc.err_code,
    )


async def ask_once(js: JetStream, config: Json, existing: StreamInfo) -> None:
    """Ask whether the server accepts the configuration in place of the existing stream. Raises ApiError if not."""
    try:
        await ask_restore(js, config)
    except ApiError as exc:
        wanted, held = reserved_by(config), reserved_like(existing.config, config)
        if exc.err_code not in FULL or not wanted or not held:
            raise
        # The server still counts the space that the old stream has reserved.
        if wanted > held:
            await ask_restore(js, {**config, "max_bytes": wanted - held})


async def ask_restore(js: JetStream, config: Json) -> None:
    """Request the restore of a stream that exists. Raises ApiError if the server objects to anything but that."""
    request = {"config": {**config, **({"placement": NOWHERE} if js.clustered else {})}, "state": {}}
    try:
        subject = await js.restore(config["name"], request, timeout=max(10.0, js.connection.options.request_timeout))
    except ApiError as exc:
        if exc.err_code in (*_EXISTS, NO_PEERS):
            return
        raise
    # Somebody deleted the stream, so a restore has begun.
    await js.abort_restore(subject)
    text = "another client deleted it during this run"
    raise ApiError(f"stream {config['name']}: {text}", err_code=10059, code=404, description=text)


async def try_with_probe(
    js: JetStream, records: t.Sequence[ConsumerRecord], config: Json, existing: StreamInfo | None
) -> None:
    """Create an empty trial stream with the same configuration and consumers, and delete it. Raises RestoreError."""
    probe = probe_config(config, trial_name(js, config["name"]))
    wanted, held = reserved_by(config), reserved_like(existing.config, config) if existing else 0
    try:
        created = wanted > held and await _create(js, probe, wanted - held, STALE_STATS)
        if not (created or await _create(js, probe, min(wanted, 1), 0)):
            return
    except ApiError as exc:
        if lacks_space(exc) and wanted <= held:
            return  # there is space only after the old stream is deleted
        if lacks_ha_assets(exc) and existing and _frees_groups(existing.config, config):
            return  # likewise
        if exc.err_code == NO_PEERS and not is_stale(exc):
            await check_replicas(config, js)
        remedy = placement_remedy(exc.description) or ". Change replicas, placement, storage or config."
        raise RestoreError(
            f"Cannot replace stream {config['name']}: the server rejects the new configuration ({exc.description}). "
            f"The stream is unchanged{remedy}",
            error=exc.error,
            err_code=exc.err_code,
        ) from exc
    try:
        for number, consumer in enumerate(_kinds(records)):
            await _try_consumer(js, probe["name"], consumer, number, config["name"])
    finally:
        await discard_probe(js, probe["name"])


def _frees_groups(old: Json, new: Json) -> bool:
    """Whether the deletion of the old stream frees a Raft group on enough servers that can take the new one."""
    return replicas_of(old) >= max(replicas_of(new), 2) and old.get("placement") == new.get("placement")


@dataclasses.dataclass(frozen=True)
class Probed:
    """`seconds`: until the response to each chunk. `info`: the stream, if the transfer has created it."""

    seconds: tuple[float, ...]
    info: StreamInfo | None


async def send_probe(js: JetStream, config: Json, chunks: t.Iterable[bytes]) -> Probed:
    """Send one chunk at a time. An empty one ends the transfer, and without that it is aborted. Raises NatsError."""
    name, seconds, info = config["name"], [], None
    subject = await js.restore(name, {"config": config, "state": {}}, timeout=js.connection.options.request_timeout)
    try:
        for chunk in chunks:
            began = time.monotonic()
            answer = (await js.connection.request(subject, chunk)).data
            seconds.append(time.monotonic() - began)
            if answer:
                info = StreamInfo.parse(read_answer(answer, f"restore of {name}", subject, STREAM))
    finally:
        if info is None:
            await js.abort_restore(subject)  # a standalone server cannot run two restores at once
    return Probed(tuple(seconds), info)


async def can_stage(js: JetStream, stream: str, size: int) -> bool | None:
    """Whether a server has space for `size` bytes of a snapshot in transit; `None` if it cannot be tried.

    Only a transfer reveals the data of other accounts. This one is aborted, so it creates no stream.
    """
    name, chunk = trial_name(js, stream), chunk_size(js, 0, _CHUNK)
    if not may_restore(js, name):
        return None
    sent: list[int] = []

    def chunks() -> t.Iterator[bytes]:
        for start in range(0, size, chunk):
            sent.append(start)
            yield bytes(min(chunk, size - start))

    try:
        await send_probe(js, {"name": name, "storage": "file"}, chunks())
    except (ApiError, PermissionDeniedError) as exc:
        # The request itself is refused for reservations, and the old stream frees its own.
        return False if sent and isinstance(exc, ApiError) and lacks_space(exc) else None
    return True


async def can_place(js: JetStream, config: Json, size: int, number: int, wait: float = 0) -> bool | None:
    """Whether a cluster places an empty trial stream that reserves `size` bytes; `None` if it cannot be tried."""
    probe = probe_config(config, trial_name(js, config["name"], number))
    if not may_create(js, probe["name"]):
        return None
    try:
        created = await _create(js, probe, size, wait)
    except (ApiError, PermissionDeniedError) as exc:
        return False if isinstance(exc, ApiError) and lacks_space(exc) else None
    if created:
        await discard_probe(js, probe["name"])
    return created or None


async def _create(js: JetStream, probe: Json, size: int, wait: float) -> bool:
    """Create a trial stream. Returns false if a quota has no space for it. Raises ApiError."""
    deadline = Deadline(UNTIL_OFFLINE)
    while True:
        try:
            await js.create_stream({**probe, "max_bytes": size or -1}, wait)
            return True
        except ApiError as exc:
            if exc.err_code not in (*FULL, _STREAM_FULL):
                raise
            return False
        except RequestTimeoutError:
            if not (js.servers.may_go_to_crashed(probe) and deadline.left):
                raise
        # The restore would go there too. While this run waits, the old stream still serves its clients.
        with meter.waiting("Waiting for the cluster to stop placing streams on a server that is down"):
            await discard_probe(js, probe["name"])


@contextlib.asynccontextmanager
async def trials_for(js: JetStream, stream: str, number: int = 0) -> t.AsyncIterator[None]:
    """Around a trial: if the creation of a trial stream times out, find out why, and remove it."""
    try:
        yield
    except RequestTimeoutError:
        try:
            await require_leader(js, stream, trial_name(js, stream, number))
        finally:
            await discard_probe(js, trial_name(js, stream, number))
        raise


async def require_leader(js: JetStream, stream: str, probe: str) -> None:
    """Raise RestoreError if the trial stream or the reservation for `stream` exists, and has no leader.

    A restored stream would get none either. A server whose data exceeds its limit does not stand for election.
    """
    try:
        found = await js.find_stream(probe) if js.clustered else None
        if found is None or (found.cluster or {}).get("leader"):
            return
    except RequestTimeoutError:
        pass
    except ApiError as exc:
        if exc.error != "no_quorum" and exc.err_code != STREAM_OFFLINE:
            raise
    raise RestoreError(
        f"Cannot restore stream {stream}: the cluster did not elect a leader for a probe stream. Nothing was changed. "
        "Check that the servers are online and within their max_file_store and max_memory_store limits.",
        error="no_quorum",
    )


def _kinds(records: t.Sequence[ConsumerRecord]) -> list[tuple[str, Json]]:
    """One consumer of each kind. Consumers are of one kind if they differ only in fields without limits."""
    kinds: dict[str, tuple[str, Json]] = {}
    for name, config in of_clients(records):
        kept = {key: value for key, value in config.items() if key not in _OWN and value is not None}
        kept["push"] = bool(config.get("deliver_subject"))
        kinds.setdefault(json.dumps(kept, sort_keys=True), (name, config))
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
        await create_new(js, probe, config)
    except PermissionDeniedError:
        return  # the restore of a snapshot does not need this permission
    except ApiError as exc:
        if lacks_ha_assets(exc) or exc.err_code == NO_RESOURCES:
            return  # the probe stream and the old stream still count toward max_ha_assets
        raise RestoreError(
            f"Cannot replace stream {stream}: the server would reject consumer {name}: {exc.description} "
            f"({exc.err_code}). The stream is unchanged. Raise the limit, or change config.",
            error=exc.error if exc.error != "api_error" else "consumer_refused",
            err_code=exc.err_code,
        ) from exc
