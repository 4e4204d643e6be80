# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the live streams that copy from a stream that is being restored, and how far they have copied."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from ..._base.progress import meter
from ..._base.times import SECOND
from ..._nats.api import JetStream
from ..._nats.errors import (
    ApiError,
    JetStreamUnavailableError,
    PermissionDeniedError,
    RequestTimeoutError,
    TooLargeError,
)
from ..._nats.model import Json, Listing, StreamInfo, StreamState, is_local, is_queue
from ..._nats.subjects import filters_of
from ..._repository.manifest import ConsumerRecord, reported_sources, source_key
from ..._snapshot.sources import Copied, parse_source
from ..._snapshot.states import time_ns
from .sources import entries, origins

_BATCH = 128
# How many messages to read from the end to find the last one of each source. Otherwise a warning says so.
_MOST = 200_000
#: The identity of an origin, where no message says which.
SOME = "?"
#: What a look at another stream may end in, without harm to the restore.
UNSEEN = (ApiError, JetStreamUnavailableError, PermissionDeniedError, RequestTimeoutError, TooLargeError)
#: Seconds. A follower notices within 20 s that its origin was replaced.
RECONNECT = 30.0
_SECOND_LOOK = 5.5


@dataclasses.dataclass(frozen=True)
class Follower:
    """A live stream that copies from an origin, and how far it has copied. `keys`: its sources; empty for a mirror.

    `complete`: the last copied message of each source was found, or none exists. `api`: the prefix of its API, if it
    is in another domain.
    """

    info: StreamInfo
    keys: frozenset[str] = frozenset()
    copied: t.Mapping[str, Copied] = dataclasses.field(default_factory=dict)
    complete: bool = True
    api: str = ""

    @property
    def last(self) -> int:
        """The last sequence of the origin that it has copied."""
        if not self.keys:
            return self.info.last_seq
        return max((copied.sequence for copied in self.copied.values()), default=0)

    def has_copied(self, sequence: int) -> bool:
        """Whether each of its sources is known to have reached this sequence of the origin."""
        return all(key in self.copied and self.copied[key].sequence >= sequence for key in self.keys)

    @property
    def may_be_further(self) -> bool:
        """Whether it may have copied more than its messages show, because it has lost some."""
        lost = self.info.state.messages < self.info.last_seq
        return bool(self.keys) and (not self.complete or (lost and not self.keys <= set(self.copied)))


def reads_here(js: JetStream, entry: Json, api: str = "") -> bool:
    """Whether the origin of a source or mirror is in the account and domain of `js`. `api`: as in `Follower`."""
    if api:
        return (entry.get("external") or {}).get("api") == f"$JS.{js.own_domain}.API"
    return is_local(entry, js.own_domain)


class Target(t.Protocol):
    """What is read of `model.Target`. To import that would pack the checks of backups into the site modules."""

    @property
    def streams(self) -> Listing[StreamInfo]: ...

    @property
    def coming(self) -> t.Iterable[t.Mapping[str, t.Any]]: ...

    @property
    def changed(self) -> t.Container[object]: ...

    @property
    def hubs(self) -> t.Mapping[str, t.Iterable[StreamInfo]]: ...


def copying_streams(target: Target) -> list[tuple[str, t.Mapping[str, t.Any]]]:
    """The API prefix and the configuration of each mirror and sourcing stream that the run knows of."""
    configs = [
        *(info.config for info in target.streams.items),
        *(config for config in target.coming if config.get("name") in target.changed),
    ]
    local = {config["name"]: config for config in configs if config.get("sources") or config.get("mirror")}
    far = [(api, info.config) for api, infos in target.hubs.items() for info in infos]
    return [*(("", config) for config in local.values()), *far]


async def followers_of(js: JetStream, origin: str, target: Target) -> list[Follower]:
    """The live streams that mirror or source from `origin`; of other domains, only those that source."""
    found = []
    for api, config in copying_streams(target):
        own = [one for one in entries(config) if one.get("name") == origin and reads_here(js, one, api)]
        if not own or (config.get("mirror") if api else config["name"] == origin):
            continue
        there, keys = js.at(api) if api else js, frozenset(map(source_key, own))
        try:
            info = await there.find_stream(config["name"])
            if info is None or not info.state.last_seq:
                continue
            if config.get("mirror"):
                found.append(Follower(info))
            else:
                found.append(Follower(info, keys, *await last_copied_live(there, info, keys, wary=True), api))
        except UNSEEN:
            if not api:
                raise
            found.append(Follower(StreamInfo(dict(config), StreamState(), ""), keys, complete=False, api=api))
    return found


async def last_copied_live(
    js: JetStream, info: StreamInfo, keys: t.AbstractSet[str], *, wary: bool = False
) -> tuple[dict[str, Copied], bool]:
    """The last copied position of each source; and false if not all were found within `_MOST` messages.

    `wary`: also false if a later copy may have come and gone.
    """
    # 2.15 reports a position, also after its message is gone.
    reported = {key: int(one["seq"]) for key, one in reported_sources(info).items() if one.get("seq") and key in keys}
    found, complete, gaps = await _last_headers(js, info, keys, _BATCH if len(reported) == len(keys) else _MOST)
    # While its origin is gone, a stream can fall back to the position of the last copy that it still has.
    doubt = wary and any(key in gaps and reported.get(key, 0) <= one.sequence for key, one in found.items())
    found.update({key: Copied(seq, found[key].identity if key in found else SOME) for key, seq in reported.items()})
    return found, not doubt and (complete or keys <= set(found))


async def _last_headers(
    js: JetStream, info: StreamInfo, keys: t.AbstractSet[str], most: int
) -> tuple[dict[str, Copied], bool, set[str]]:
    """The last header of each source, whether all were found, and the sources with a gap behind that message."""
    found: dict[str, Copied] = {}
    gaps: set[str] = set()
    first, upper = info.state.first_seq, info.state.last_seq
    looked = 0
    while upper >= first and looked < most:
        lower = max(first, upper - _BATCH + 1)
        try:
            asked = (js.message(info.name, sequence, payload=False) for sequence in range(upper, lower - 1, -1))
            batch = await asyncio.gather(*asked)
        except TooLargeError:
            return found, False, gaps
        for message in batch:
            if message is None:
                gaps |= keys - set(found)
            parsed = parse_source(message.headers) if message else None
            if parsed and parsed[0] in keys:
                found.setdefault(*parsed)
        if keys <= set(found):
            return found, True, gaps
        looked += upper - lower + 1
        upper = lower - 1
    return found, upper < first, gaps


# ------------------------------------------------------------
# The consumers that mirrors and sourcing streams keep on a work queue or an interest stream (2.14 and newer).
#
# Such a consumer holds each message until its stream has copied it. Without that stream it holds them for ever. So it
# is restored only for a stream that exists, or that this run restores. A stream that comes later creates its own.


@dataclasses.dataclass(frozen=True)
class Owner:
    """The stream that a consumer copies for. `domain` is empty without one."""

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
    """`lives`: whether the owner exists; `None` if this user cannot see it. `copied`: how far it is, if known."""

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
    """Look for the owners of these consumers of `origin`.

    `backup_sentence`: the account of the backup. `configs`: of the streams that exist here, or that this run restores.
    """
    account = str((await js.user_info()).get("account") or "") if records else ""
    found = {}
    for record in records:
        owner = Owner.of(record.config)
        if account and owner.account == backed_up != account:
            found[record.name] = Fate(False)  # it copies from the account of the backup, not from this one
        elif owner.domain != js.own_domain and owner.domain:
            found[record.name] = Fate(await _lives_in_domain(js, owner, origin))
        elif account and owner.account != account:
            found[record.name] = Fate(None)
        else:
            own = [one for config in configs if config.get("name") == owner.stream for one in entries(config)]
            own = [one for one in own if _is_for(record.config, one, origin) and is_local(one, js.own_domain)]
            follower = next((one for one in followers if one.info.name == owner.stream and not one.api), None)
            lives = bool(own) if owner.domain == js.own_domain else None
            found[record.name] = Fate(lives, _copied(follower, own[0]) if follower and own else None)
    return found


def _is_for(consumer: Json, entry: Json, origin: str) -> bool:
    """Whether a consumer of `origin` reads what a source or a mirror asks for."""
    return entry.get("name") == origin and set(filters_of(entry)) == set(filters_of(consumer))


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
    """Before a copy is deleted: wait if its consumer has just come back with its origin. `restored`: by this run.

    A cluster looks for restored consumers after 5 s, and creates those again that it misses: without their positions.
    """
    for name in sorted(origins(config, js.own_domain)) if js.clustered and js.line.resets_consumers else ():
        origin = None
        # An origin that this run has restored must answer. Otherwise the wait would be left out when it matters.
        with contextlib.suppress(*(() if name in restored else UNSEEN)):
            origin = await js.find_stream(name)
        if origin is None or not is_queue(origin.config):
            continue
        # The task before this one may have restored it.
        age = (time_ns(origin.answered_at) - time_ns(origin.created)) / SECOND
        if name in restored or age < _SECOND_LOOK:
            with meter.waiting(f"Waiting for the consumers of {name}"):
                await asyncio.sleep(_SECOND_LOOK)
            return


async def move_own_consumer(js: JetStream, stream: str, entry: Json, copied: int) -> None:
    """Before `stream` is restored: move the consumer that it has on an origin behind what it had copied.

    Servers go on where that consumer stands, whatever the stream asks for. If this fails, it stays there.
    """
    origin = str(entry.get("name"))
    with contextlib.suppress(*UNSEEN):
        found = [one for one in (await js.consumers(origin)).items if one.config.get("sourcing")]
        account = str((await js.user_info()).get("account") or "") if found else ""
        for consumer in found:
            config = consumer.config
            own = Owner.of(config) == Owner(stream, account, js.own_domain)
            if own and _is_for(config, entry, origin) and consumer.ack_floor.get("stream_seq", 0) != copied:
                await js.reset_consumer(origin, consumer.name, copied + 1)
