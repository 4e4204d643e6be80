# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Chooses the requests of a restore that fit the account's limits and tiers, and the free space of the servers."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.text import count
from ..._nats.account_limits import (
    Allowance,
    Need,
    Refusal,
    for_snapshot,
    in_memory,
    reserved_by,
    reserved_like,
    unlisted_bytes,
)
from ..._nats.api import JetStream
from ..._nats.hops import is_far
from ..._nats.model import ConsumerInfo, Json, StreamInfo, StreamState, replicas_of
from ..._nats.space import NO_PEERS, STALE_STATS
from ..._repository.errors import RestoreError
from ..._repository.manifest import ConsumerRecord
from ..model import Choice, Target
from .consumers import ConsumerCheck, of_clients
from .relax import TRIALS, Requests
from .server_space import can_reserve, is_on_every_server, is_single
from .sizing import Consumers, ways, written
from .trial import can_place

# Seconds until all servers of a cluster know about a change of usage or of reservations.
_TICK = 2.0
# Bytes that a snapshot may have beside its messages, in a rough estimate.
_ROUGHLY = 64 * 1024


@dataclasses.dataclass(frozen=True)
class Load:
    """A stream to restore. `snapshots`: its requests for each form that the snapshot can have, the best one first."""

    snapshots: t.Sequence[Requests]
    state: StreamState
    consumers: Consumers
    #: The servers held at least as much data under this name.
    returns: bool


class NoSpaceError(RestoreError):
    """No way to restore a stream fits the limits."""

    def __init__(self, stream: str, refusal: Refusal) -> None:
        remedy = f"{refusal.remedy}{' in config' if refusal.in_config else ''}"
        super().__init__(
            f"Cannot restore stream {stream}: {refusal.reason}. {remedy}.",
            error=refusal.error,
            err_code=refusal.err_code,
        )
        self.reason, self.shortage = refusal.reason, refusal.shortage


class Capacity:
    """The space that there is for one stream, once `existing` is deleted.

    `check`: the streams that `target` has as planned do not exist yet. `proven`: bytes that the servers are known to
    have for this stream, although it reserves nothing now.
    """

    def __init__(
        self, js: JetStream, target: Target, existing: StreamInfo | None, *, check: bool = False, proven: int = 0
    ) -> None:
        self._js, self._target, self._existing, self._check, self._proven = js, target, existing, check, proven
        self._answers: dict[tuple[object, int], bool | None] = {}

    def allowance(self, config: Json) -> Allowance:
        target, streams = self._target, self._target.streams
        complete = not streams.silent
        return Allowance(config, target.account, streams.items, self._js.line, target.planned, complete=complete)

    def held(self, config: Json) -> int:
        """The bytes that the existing stream has reserved in the storage of `config`."""
        return reserved_like(self._existing.config, config) if self._existing else 0

    async def choose(self, load: Load, *, asks: bool = True) -> Choice:
        """The first way that fits, and the later ones with the same snapshot. Raises RestoreError if none does.

        `asks`: ask the servers about their space. Otherwise the restore finds out.
        """
        final = load.snapshots[0].final
        name, allow = str(final["name"]), self.allowance(final)
        refusal = allow.refusal(Need(None, 0), offline=self._offline(name))
        if refusal is not None:
            raise NoSpaceError(name, refusal)
        refusals: list[tuple[int, Refusal]] = []
        unproven: Choice | None = None
        for base in load.snapshots:
            allowed = self._allowed(base, load, allow, refusals)
            for number, way in enumerate(allowed):
                fits = await self._servers_take(way) if asks else None
                choice = Choice(way, tuple(allowed[number + 1 :]), proven=bool(fits))
                if fits or (fits is None and not self._proven):
                    return choice
                if fits is None:
                    unproven = unproven or choice
                else:
                    refusals.append((way.peak, self._server_refusal(way.final, self._more(way), way.peak)))
        if unproven is not None:
            return unproven
        raise NoSpaceError(name, min(refusals, key=lambda one: one[0])[1])

    def check_consumers(self, config: Json, consumers: t.Iterable[ConsumerInfo | ConsumerRecord]) -> None:
        """Raise ConsumerLimitError if a limit rejects the consumers that a restore as `config` brings along."""
        counted = not (self._js.clustered or is_far(self._js))
        ConsumerCheck(config, self.allowance(config), self._target.limits, counted=counted).check(of_clients(consumers))

    async def way_back(self, old: StreamInfo, consumers: Consumers, config: Json) -> Choice:
        """How a backup of the stream `old`, which is not made yet, would return as `config`. Raises RestoreError."""
        # Live consumers outlast a limit that was lowered after their creation, but not a restore.
        self.check_consumers(config, consumers)
        line, memory = self._js.line, in_memory(config)
        v2 = line.writes_v2 and (line.certain or memory)
        forms = [("V2", config)] * v2 + [("V1", {**config, "storage": "file"})] * (not (v2 and memory))
        snapshots = [
            Requests(one, one, written(form, one, old.state, consumers, from_memory=in_memory(old.config)))
            for form, one in forms
        ]
        return await self.choose(Load(snapshots, old.state, consumers, returns=True))

    async def refusal_of_mirror(self, config: Json, size: int) -> Refusal | None:
        """Why a mirror that will copy `size` bytes cannot take the place of the existing stream; `None` if it can."""
        allow, grows = self.allowance(config), self._existing is None or size > self._existing.bytes
        refusal = allow.refusal(Need(None, 0)) or (allow.overflow(Need(None, size)) if grows else None)
        # Data may use what other streams have reserved.
        listed = [one for one in self._target.streams.items if in_memory(one.config) == in_memory(config)]
        beside = [one for one in listed if one.name != config["name"] and replicas_of(one.config) >= allow.replicas]
        data = size + sum(one.bytes for one in beside) - sum(reserved_by(one.config) for one in listed)
        js, more = self._js, max(reserved_by(config) - self.held(config), data if grows else 0)
        # The connection to a site usually names its domain, which `is_single` takes for a distant one.
        single = not (js.clustered or js.linked or js.imported)
        if refusal is None and await can_reserve(js, config, more, self._existing, single=single) is False:
            return self._server_refusal(config, more)
        return refusal

    def _offline(self, name: str) -> int:
        return len(self._target.streams.silent - {name})

    def _allowed(
        self, base: Requests, load: Load, final: Allowance, refusals: list[tuple[int, Refusal]]
    ) -> list[Requests]:
        """The ways to send one snapshot that the account allows. Adds the refusals that the user can act on."""
        js, name, replicas = self._js, str(base.final["name"]), replicas_of(base.final)
        found = []
        for way in ways(base, load.state, load.consumers, js.line, is_origin=name in self._target.sourced):
            direct = replicas_of(way.restore) == replicas
            allow = self.allowance(way.restore)
            refusal = allow.refusal(way.need, offline=self._offline(name)) or final.refusal_of_update(way.restore)
            if refusal is None and not load.returns and ((way.rewrite and way.need.format == "V1") or not direct):
                # Servers would not notice that these ways take the account over its quota.
                refusal = final.overflow(way.need)
            if refusal is None and (direct or self._takes_consumers(way, allow, load)):
                found.append(dataclasses.replace(way, pause=self._pause(way, allow)))
            elif refusal is not None and direct and refusal.error == "insufficient_resources":
                refusals.append((way.peak, refusal))
        may_scale = (
            js.line.scales_streams and self.allowance({**base.final, "num_replicas": 1}).refusal(base.need) is None
        )
        return [dataclasses.replace(way, may_scale=may_scale) for way in found] if replicas > 1 else found

    def _takes_consumers(self, way: Requests, allow: Allowance, load: Load) -> bool:
        """Whether the tier of one replica, which is used only during the restore, allows the consumers."""
        try:
            ConsumerCheck(way.restore, allow, self._target.limits, counted=False).check(of_clients(load.consumers))
        except RestoreError:
            return False
        return True

    def _pause(self, way: Requests, allow: Allowance) -> float:
        js = self._js
        if is_single(js):
            return 0.0
        unplaced = reserved_by(way.final) and not reserved_by(way.restore) and not is_on_every_server(js, way.restore)
        if unplaced and (self._proven or (self._existing is not None and self._existing.bytes)):
            # Without max_bytes, it goes to the servers with the most free space. The old ones must not look full.
            return STALE_STATS
        return _TICK if unplaced or allow.needs_fresh_usage(way.need) else 0.0

    async def _servers_take(self, way: Requests) -> bool | None:
        if way.peak <= self._proven:
            return True
        config, more, target = way.final, self._more(way), self._target
        if is_single(self._js):
            # The question is a reservation. The account's quota would refuse a larger one with the server's error.
            most = Allowance(config, target.account, target.streams.items, self._js.line, {}).unreserved()
            more = more if most is None else min(more, most)
        key = config.get("storage"), more
        if key not in self._answers:
            existing = self._existing
            if existing is not None and more > 0 and not is_single(self._js):
                larger = {**existing.config, "max_bytes": reserved_by(existing.config) + more}
                existing = None if self.allowance(larger).refusal_of_update(existing.config) else existing
            self._answers[key] = await can_reserve(self._js, config, more, existing)
        return self._answers[key]

    def _more(self, way: Requests) -> int:
        """The bytes that the servers need beyond their present reservations."""
        config, target = way.final, self._target

        def shares(info: StreamInfo) -> bool:
            return in_memory(info.config) == in_memory(config) and is_on_every_server(self._js, info.config)

        # Some servers also compare the data of all their streams with their limit. So does a cluster: in its
        # placement, and in its elections.
        arriving = way.need.bytes if way.need.format == "V2" else way.need.sent * self._js.line.stages_restores
        arriving = max(arriving, 0 if is_single(self._js) else max(way.need.bytes, reserved_by(way.restore)))
        listed = {one.name: one for one in target.streams.items if one.name != config["name"]}
        others = [one for name, one in {**listed, **target.planned}.items() if name != config["name"] and shares(one)]
        after = sum(reserved_by(one.config) for one in others)
        now = sum(reserved_by(one.config) for one in listed.values() if shares(one)) if self._check else after
        used = sum(one.bytes for one in others) + arriving if arriving else 0
        if used and target.streams.missing and is_on_every_server(self._js, config):
            # The streams that have filled a cluster have no leader, so they are not listed.
            used += unlisted_bytes(config, target.account, target.streams.items, self._js.line)
        return max(way.peak + after, used) - now - self.held(config)

    def _server_refusal(self, config: Json, more: int, peak: int = 0) -> Refusal:
        memory, single = in_memory(config), is_single(self._js) or not (self._js.clustered or self._js.linked)
        limit = "max_memory_store" if memory else "max_file_store"
        refusal = Refusal(
            f"it needs to reserve another {count(more, 'byte')}, but the server has too little free space",
            f"Raise {limit}, free up space, or lower max_bytes",
            "insufficient_resources" if single else "no_suitable_peers",
            NO_PEERS if not single else 10028 if memory else 10047,
            in_config=True,
            shortage=limit,
        )
        return for_snapshot(refusal, limit) if peak > reserved_by(config) else refusal


async def all_fit(js: JetStream, target: Target, streams: t.Sequence[StreamInfo], *, check: bool) -> bool | None:
    """Whether these streams can be restored all at once, with space to spare; `None` if the servers do not say.

    Outside of check mode, a cluster may get a trial stream.
    """
    ample = {
        one.name: dataclasses.replace(
            one, config={**one.config, "max_bytes": reserved_by(one.config) + 2 * one.bytes + _ROUGHLY}
        )
        for one in streams
    }
    capacity = Capacity(js, dataclasses.replace(target, planned=ample), None)
    for one in {(replicas_of(one.config), in_memory(one.config)): one for one in ample.values()}.values():
        allow = capacity.allowance(one.config)
        if allow.refusal(Need(None, 0)) or allow.overflow(Need(None, one.bytes)):
            return False
    if not (is_single(js) or any(reserved_by(one.config) for one in streams)):
        return None
    verdicts: list[bool | None] = []
    for memory in {in_memory(one.config) for one in streams}:
        kind = [one for one in ample.values() if in_memory(one.config) == memory]
        live = [one for one in target.streams.items if one.name in ample and in_memory(one.config) == memory]
        more = sum(reserved_by(one.config) for one in kind) - sum(reserved_by(one.config) for one in live)
        config = max(kind, key=lambda one: replicas_of(one.config)).config
        if live or is_single(js):
            verdicts.append(
                bool(await can_reserve(js, live[0].config if live else config, more, next(iter(live), None)))
            )
        else:
            verdicts.append(None if check else await can_place(js, config, more, TRIALS - 1))
    return False if False in verdicts else all(verdicts) or None
