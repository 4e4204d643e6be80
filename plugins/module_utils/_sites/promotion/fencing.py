# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Puts fences around streams of the other site, reads them back, and lifts them again.

A fence stops publishers, schedules, consumers and sources. A reservation of the stream's subjects makes the server
reject an application's STREAM.UPDATE, which would lift the fence.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from ..._base.changes import tracker
from ..._base.notes import Note
from ..._base.text import listing
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.errors import CONSUMER_NOT_FOUND, ApiError, NatsError, PermissionDeniedError, RequestTimeoutError, or_none
from ..._nats.fence import fence_pause, fenced_config, held_config, takes_messages, unfenced_config, unfenced_consumer
from ..._nats.model import ConsumerInfo, Json, StreamInfo
from ..._nats.unfinished import accepts_publishers
from ..._repository.checks.compare import keeps_position
from ..._restore.live.fence import wait_until_quiet
from ..._restore.live.reservation import end_reservation, has_room, reserve_fenced
from ..content import has_all, reported
from ..errors import SiteError
from ..notes import about

_Change = t.Callable[[StreamInfo], t.Awaitable[Json]]

_ATTEMPTS = 3
_PAUSE = 0.5
# Seconds to wait for an answer that nobody can give.
_SILENT = 2.0
# Seconds for a stream to copy the last messages of its sources.
_LAST_COPIES = 5.0


@dataclasses.dataclass(frozen=True)
class Fenced:
    """`changed`: the streams that took or delivered messages until now. `warnings`: by stream, what still does."""

    changed: frozenset[str] = frozenset()
    warnings: t.Mapping[str, tuple[Note, ...]] = dataclasses.field(default_factory=dict)


async def hold_publishers(js: JetStream, names: t.Iterable[str], here: JetStream) -> None:
    """The first part of a fence, which can be lifted without a trace. Raises SiteError."""

    async def held(info: StreamInfo) -> Json:
        return held_config(info.config)

    await _close(js, await _streams(js, names), held, here)


async def fence_all(js: JetStream, names: t.Iterable[str], here: JetStream) -> Fenced:
    """Fence these streams, because the site `here` takes over. Raises SiteError if one can still take messages.

    The other fences stay: only the caller knows whether this site already takes the messages of their streams.
    """

    async def without_timers(info: StreamInfo) -> Json:
        return (held_config if info.config.get("sources") else fenced_config)(info.config)

    async def without_sources(info: StreamInfo) -> Json:
        return fenced_config(info.config, await reported(js, info))

    found = await _streams(js, names)
    liftable = await _close(js, found, without_timers, here)
    paused = dict(zip(found, await _all(_pause(js, info) for info in found.values())))
    sourcing = [name for name, info in found.items() if info.config.get("sources") and takes_messages(info.config)]
    if sourcing:
        # Without the consumer of a copy, a queue deletes what that has not read yet.
        await until(lambda: _streams(js, found), _have_all, _LAST_COPIES, pause=0.1)
        await _all(_change(js, name, without_sources, reserve=False) for name in sourcing)
    changed = frozenset(name for name, info in found.items() if takes_messages(info.config) or paused[name][0])
    text = (
        "an application that updates it on the other site would lift its fence, and both sites would accept messages. "
        "Keep such applications off that site. Or let the run reserve the subjects there: that needs the permission "
        "to create and delete streams, and room in max_streams."
    )
    notes = {name: about(name, "clients_must_move", "not_reserved", text) for name in liftable}
    return Fenced(changed, {name: tuple(filter(None, (paused[name][1], notes.get(name)))) for name in found})


async def taking_messages(js: JetStream, names: t.Iterable[str]) -> set[str]:
    """Those of the streams that can take messages now."""
    return {name for name, info in (await _streams(js, names)).items() if takes_messages(info.config)}


async def unfenced(js: JetStream, names: t.Iterable[str]) -> set[str]:
    """Those of the streams that a fence would change."""
    found = await _streams(js, names)
    delivering = await asyncio.gather(*(_delivering(js, info) for info in found.values()))
    return {
        info.name
        for info, consumers in zip(found.values(), delivering)
        if takes_messages(info.config) or (consumers and js.line.pauses_consumers)
    }


async def keep_fenced(js: JetStream, names: t.Iterable[str], here: JetStream) -> None:
    """Fence the origins of promoted mirrors again, if another run has lifted their fences meanwhile."""
    await fence_all(js, await taking_messages(js, names), here)


async def lift_all(js: JetStream, names: t.Iterable[str]) -> list[str]:
    """Give streams back what their fences took away. Returns the names of those that are still fenced."""
    failed = []
    for name in names:
        for attempt in range(_ATTEMPTS):
            with contextlib.suppress(NatsError):
                await _lift(js, name)
                tracker.fenced.discard(name)
                break
            await asyncio.sleep(_PAUSE * attempt)
        else:
            failed.append(name)
    return failed


async def free_subjects(js: JetStream, config: Json) -> None:
    """Take the subjects away from the stream of a dead cluster of the same super-cluster.

    Its servers do not answer, but the meta group carries the change out. When they return, the stream is fenced.
    """
    tracker.record()
    with contextlib.suppress(ApiError, RequestTimeoutError):
        await js.call(f"STREAM.UPDATE.{config['name']}", fenced_config(config), timeout=_SILENT)


async def _lift(js: JetStream, name: str) -> None:
    await end_reservation(js, name, only_disposable=True)
    info = await js.find_stream(name)
    if info is None:
        return
    if unfenced_config(info.config) != info.config:
        await js.update_stream(unfenced_config(info.config))
    for one in (await js.consumers(name)).items if info.state.consumer_count else ():
        if unfenced_consumer(one.config) != one.config:
            await _pause_until(js, name, one.name, unfenced_consumer(one.config).get("pause_until"))


async def _streams(js: JetStream, names: t.Iterable[str]) -> dict[str, StreamInfo]:
    """Those that exist, and are not mirrors of this site by now."""
    found = await asyncio.gather(*(js.find_stream(name) for name in sorted(set(names))))
    return {info.name: info for info in found if info is not None and not info.config.get("mirror")}


async def _all(work: t.Iterable[t.Awaitable[t.Any]]) -> list[t.Any]:
    """All at once. Raises the first error only when all have ended, so that the caller can lift what stands."""
    ended = await asyncio.gather(*work, return_exceptions=True)
    for one in ended:
        if isinstance(one, BaseException):
            raise one
    return list(ended)


async def _close(js: JetStream, found: t.Mapping[str, StreamInfo], changed: _Change, here: JetStream) -> list[str]:
    """Change the streams and reserve their subjects. Returns those whose fence an application can lift."""
    # In a super-cluster, the promoted stream takes the subjects. A reservation would be in its way.
    apart = js.domain != here.domain
    account = await js.call("INFO", what="JetStream account info") if apart and found else {}
    closing = {name for name, info in found.items() if accepts_publishers(info.config)}
    reserve = apart and has_room(account, int(account.get("streams") or 0) + len(closing))
    held = await _all(_change(js, name, changed, reserve=reserve) for name in found)
    return [name for name, holds in zip(found, held) if apart and not holds and (reserve or name in closing)]


async def _change(js: JetStream, name: str, changed: _Change, *, reserve: bool) -> bool:
    """Change a stream, wait until the last messages have arrived, and read it back. Returns whether it is reserved."""
    why = ""
    for attempt in range(_ATTEMPTS):
        try:
            info = await js.find_stream(name)
            if info is None:
                return True
            wanted = await changed(info)
            if wanted != info.config:
                await js.update_stream(wanted)
                tracker.fenced.add(name)
            reserved = reserve and await reserve_fenced(js, wanted)
            info = await wait_until_quiet(js, name, fenced=not takes_messages(wanted))
            if info is None or await changed(info) == info.config:
                return reserved
        except (ApiError, PermissionDeniedError, RequestTimeoutError) as exc:
            why = exc.message
            await asyncio.sleep(_PAUSE * attempt)
    raise SiteError(
        f"Cannot fence stream {name} on the other site, so it still accepts messages{f': {why}' if why else '.'} Fix "
        "the cause or stop all servers of that site, then run this again.",
        error="origin_not_fenced",
    )


def _have_all(streams: t.Mapping[str, StreamInfo]) -> bool:
    return all(
        has_all(info, source, streams[source["name"]])
        for info in streams.values()
        for source in info.sources
        if source["name"] in streams and not source.get("external")
    )


async def _delivering(js: JetStream, info: StreamInfo) -> list[ConsumerInfo]:
    """The consumers that move to this site and are not paused. Copies still need theirs."""
    found = (await js.consumers(info.name)).items if info.state.consumer_count else ()
    workers = [one for one in found if keeps_position(one.config) and one.config.get("ack_policy") != "flow_control"]
    return [one for one in workers if fence_pause(one.config)]


async def _pause(js: JetStream, info: StreamInfo) -> tuple[bool, Note | None]:
    """Pause the consumers of a stream. Returns whether one was paused, and a warning about those that go on."""
    consumers = await _delivering(js, info)
    left, why = [one.name for one in consumers], f"nats-server {js.line} cannot pause a consumer."
    for one in consumers if js.line.pauses_consumers else ():
        try:
            await _pause_until(js, info.name, one.name, fence_pause(one.config))
            left.remove(one.name)
        except (ApiError, PermissionDeniedError, RequestTimeoutError) as exc:
            why = exc.message
    text = (
        f"consumers on the other site are still delivering ({listing(left)}): {why} Stop their clients. They "
        "process messages twice, and their acknowledgements can apply to different messages on this site."
    )
    return len(left) < len(consumers), about(info.name, "clients_must_move", "not_paused", text) if left else None


async def _pause_until(js: JetStream, stream: str, name: str, end: str | None) -> None:
    request = {"pause_until": end} if end else {}
    pause = js.call(f"CONSUMER.PAUSE.{stream}.{name}", request, what=f"pause consumer {stream} > {name}")
    await or_none(pause, CONSUMER_NOT_FOUND)
