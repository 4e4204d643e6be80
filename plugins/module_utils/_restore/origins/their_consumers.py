# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The consumers that mirrors and sourcing streams keep on a work queue or an interest stream (2.14 and newer).

Such a consumer holds each message until its stream has copied it. Without that stream it holds them for ever. So it is
restored only for a stream that exists, or that this run restores. A stream that comes later creates its own.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from ..._files.progress import meter
from ..._nats.api import JetStream
from ..._nats.errors import (
    ApiError,
    JetStreamUnavailableError,
    PermissionDeniedError,
    RequestTimeoutError,
    TooLargeError,
)
from ..._nats.model import Json, is_queue
from ..._repository.manifest import ConsumerRecord
from ..._repository.source_records import source_key
from .followers import Follower
from .sources import entries, is_local, origins

#: What a look at another stream may end in, without harm to the restore.
UNSEEN = (ApiError, JetStreamUnavailableError, PermissionDeniedError, RequestTimeoutError, TooLargeError)
_SECOND_LOOK = 5.5


@dataclasses.dataclass(frozen=True)
class Owner:
    """The stream that a consumer copies for. C(domain) is empty without one."""

    stream: str
    account: str
    domain: str

    @classmethod
    def of(cls, config: Json) -> Owner:
        metadata = config.get("metadata") or {}
        kind = "_nats.mirror" if "_nats.mirror.stream" in metadata else "_nats.src"
        return cls(*(str(metadata.get(f"{kind}.{part}") or "") for part in ("stream", "acc", "domain")))


@dataclasses.dataclass(frozen=True)
class Fate:
    """C(lives): whether the owner exists; C(None) if this user cannot see it. C(copied): how far it is, if known."""

    lives: bool | None
    copied: int | None = None


async def fates(
    js: JetStream,
    origin: str,
    records: t.Sequence[ConsumerRecord],
    backed_up: str,
    configs: t.Sequence[t.Mapping[str, t.Any]],
    followers: t.Sequence[Follower],
) -> dict[str, Fate]:
    """Look for the owners of these consumers of C(origin).

    C(backed_up): the account of the backup. C(configs): of the streams that exist here, or that this run restores.
    """
    account = str((await js.user_info()).get("account") or "") if records else ""
    found = {}
    for record in records:
        owner = Owner.of(record.config)
        if account and owner.account == backed_up != account:
            found[record.name] = Fate(False)  # it copies from the account of the backup, not from this one
        elif owner.domain != _domain(js) and owner.domain:
            found[record.name] = Fate(await _lives_in_domain(js, owner, origin))
        elif account and owner.account != account:
            found[record.name] = Fate(None)
        else:
            own = [one for config in configs if config.get("name") == owner.stream for one in entries(config)]
            own = [one for one in own if _is_for(record.config, one, origin) and is_local(one, _domain(js))]
            follower = next((one for one in followers if one.info.name == owner.stream), None)
            lives = bool(own) if owner.domain == _domain(js) else None
            found[record.name] = Fate(lives, _copied(follower, own[0]) if follower and own else None)
    return found


def _domain(js: JetStream) -> str:
    return js.domain or str(js.connection.info.get("domain") or "")


def _is_for(consumer: Json, entry: Json, origin: str) -> bool:
    """Whether a consumer of C(origin) reads what a source or a mirror asks for."""
    asked = [one.get("src") for one in entry.get("subject_transforms") or []] or [entry.get("filter_subject")]
    read = consumer.get("filter_subjects") or [consumer.get("filter_subject")]
    return entry.get("name") == origin and {one or ">" for one in asked} == {one or ">" for one in read}


def _copied(follower: Follower, entry: Json) -> int | None:
    if not follower.keys:
        return follower.last
    copied = follower.copied.get(source_key(entry))
    return copied.sequence if copied else None


async def _lives_in_domain(js: JetStream, owner: Owner, origin: str) -> bool | None:
    try:
        info = await js.at(f"$JS.{owner.domain}.API").find_stream(owner.stream)
    except JetStreamUnavailableError:
        return False
    except UNSEEN:
        return None
    return info is not None and any(one.get("name") == origin for one in entries(info.config))


async def wait_until_deletable(js: JetStream, config: Json, restored: t.Collection[str]) -> None:
    """Before a copy is deleted: wait if its consumer has just come back with one of the C(restored) origins.

    A cluster looks for restored consumers after 5 s, and creates those again that it misses: without their positions.
    """
    names = origins(config, _domain(js)) & set(restored)
    for name in sorted(names) if js.clustered and js.line.resets_consumers else ():
        origin = await js.find_stream(name)
        if origin is not None and is_queue(origin.config):
            with meter.waiting(f"Waiting for the consumers of {name}"):
                await asyncio.sleep(_SECOND_LOOK)
            return


async def move_own_consumer(js: JetStream, stream: str, entry: Json, copied: int) -> None:
    """Before C(stream) is restored: move the consumer that it has on an origin behind what it had copied.

    Servers go on where that consumer stands, whatever the stream asks for. If this fails, it stays there.
    """
    origin = str(entry.get("name"))
    with contextlib.suppress(*UNSEEN):
        found = [one for one in (await js.consumers(origin)).items if one.config.get("sourcing")]
        account = str((await js.user_info()).get("account") or "") if found else ""
        for consumer in found:
            config = consumer.config
            own = Owner.of(config) == Owner(stream, account, _domain(js))
            if own and _is_for(config, entry, origin) and consumer.ack_floor.get("stream_seq", 0) != copied:
                subject = f"CONSUMER.RESET.{origin}.{consumer.name}"
                await js.call(subject, {"seq": copied + 1}, what=f"reset of consumer {origin} > {consumer.name}")
