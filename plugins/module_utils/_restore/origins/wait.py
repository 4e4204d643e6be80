# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Waits until restored streams have all replicas and reach their origins. One time limit holds for all streams."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import functools
import time
import typing as t

from ..._base.notes import Note
from ..._base.progress import meter
from ..._base.text import is_or_are, listing
from ..._base.waiting import Deadline, retried, until, within
from ..._nats.api import JetStream
from ..._nats.errors import (
    ConnectionLostError,
    JetStreamUnavailableError,
    NatsError,
    NoRespondersError,
    RequestTimeoutError,
)
from ..._nats.model import Json, StreamInfo, replicas_of
from ..._nats.replicas import HEARD, SECOND_REQUEST, PeerView, group_view, why_not_replicated
from ..live.consumers import wait_for_assignment_check
from .stalled import resume_copying
from .usage import Additions, wait_until_stored

# Seconds to wait for an origin that does not answer. The server goes on trying afterwards.
_SILENT = 5.0
_ASK = 2.0
_SCALE_UP = 60.0
_PARALLEL = 32
_FIRST_PAUSE, _LAST_PAUSE = 0.1, 2.0
# A pause grows by a share of the time waited so far, and by seconds for each stream that is polled.
_PAUSE_SHARE, _PAUSE_EACH = 0.05, 0.005
THERE, ABSENT, SILENT, UNKNOWN = "there", "absent", "silent", "unknown"
# An origin: the prefix of the API where it is, empty in the same account, and its name.
Origin = tuple[str, str]


@dataclasses.dataclass(frozen=True)
class Settled:
    """The end of the wait for one stream. `replicated_ns`: when all its replicas were seen current; 0 if never."""

    warnings: tuple[Note, ...] = ()
    replicated_ns: int = 0


async def wait_for_names(
    js: JetStream, names: t.Sequence[str], timeout: float, additions: Additions
) -> dict[str, Settled]:
    """`wait_for_streams` for streams with these names. A stream that cannot be checked gets a warning."""
    if not names:
        return {}
    try:
        found = {info.name: info for info in (await js.streams()).items}
        # A cluster leaves a stream out of its list while it has no leader.
        for name in sorted(set(names) - set(found)):
            if info := await retried(functools.partial(js.find_stream, name), _electing, timeout, pause=0.25):
                found[name] = info
    except ConnectionLostError:
        raise
    except NatsError as exc:
        return not_checked(names, f" ({exc}).")
    return await wait_for_streams(js, [found[name] for name in names if name in found], timeout, additions)


def not_checked(names: t.Iterable[str], why: str) -> dict[str, Settled]:
    """The warning for each stream that could not be waited for. `why`: the end of its sentence."""
    text = f"could not check its replicas and origin streams{why}"
    return {
        one: Settled((Note("replicas_behind", f"stream {one}: {text}", cause="not_checked", stream=one),))
        for one in names
    }


def _electing(exc: Exception) -> bool:
    return isinstance(exc, (JetStreamUnavailableError, RequestTimeoutError))


async def wait_for_streams(
    js: JetStream, infos: t.Sequence[StreamInfo], timeout: float, additions: Additions | None = None
) -> dict[str, Settled]:
    """Wait for all these streams together, `timeout` seconds at most."""
    replicas = _Replicas(js, infos, timeout, additions)
    found = await asyncio.gather(_whole_and_copying(js, replicas, infos, timeout), _Origins(js, infos, timeout).run())
    return {
        name: Settled(tuple(note for notes in found for note in notes.get(name, ())), replicas.current_at.get(name, 0))
        for name in (info.name for info in infos)
    }


async def _whole_and_copying(
    js: JetStream, replicas: _Replicas, infos: t.Sequence[StreamInfo], timeout: float
) -> dict[str, list[Note]]:
    warnings, limit = await replicas.after_restore(), asyncio.Semaphore(_PARALLEL)

    async def resume(info: StreamInfo) -> None:
        async with limit:
            if left := await resume_copying(js, info):
                warnings.setdefault(info.name, []).append(
                    Note("origin_unreachable", f"stream {info.name}: {left}", cause="not_resumed", stream=info.name)
                )

    late = {name for name, notes in warnings.items() if notes[0].cause != "offline"}
    await asyncio.gather(*(resume(info) for info in infos if timeout and info.name not in late))
    return warnings


async def wait_for_replicas(js: JetStream, info: StreamInfo, timeout: float) -> None:
    """Give the replicas of one stream time to catch up."""
    await _Replicas(js, [info], timeout).run()


async def wait_for_scale_up(js: JetStream, infos: t.Iterable[StreamInfo]) -> dict[str, list[Note]]:
    """Wait for the streams that are still getting their replicas; returns warnings by stream.

    If a 2.15 cluster restarts before that, their consumers can be left without a leader.
    """
    return await _Replicas(js, [one for one in infos if group_view(one.cluster).desired], _SCALE_UP).run()


async def wait_for_data(js: JetStream, info: StreamInfo, timeout: float) -> None:
    """Give the replicas of a stream that was just restored time to get its messages."""
    await _Replicas(js, [info], timeout).after_restore()


async def reaches_origins(js: JetStream, info: StreamInfo, timeout: float) -> bool:
    """Wait until a stream copies from all its origins. Returns false if it does not in time."""

    def reached(now: StreamInfo) -> bool:
        return bool(now.sources) and all(int(one.get("active") or 0) >= 0 for one in now.sources)

    return reached(await until(lambda: js.stream_info(info.name), reached, min(timeout, 2 * _SILENT), pause=0.1))


class _Wait:
    """Asks for streams again and again until all are ready or the time is up."""

    def __init__(self, js: JetStream, infos: t.Iterable[StreamInfo], timeout: float) -> None:
        self._js = js
        self._infos = {info.name: info for info in infos}
        self._timeout = timeout
        self._began = time.monotonic()
        self._limit = asyncio.Semaphore(_PARALLEL)

    _what = ""

    def _waits(self, info: StreamInfo) -> bool:
        raise NotImplementedError

    async def _watch(self) -> list[StreamInfo]:
        """Wait; returns the streams as they were last."""
        gone: set[str] = set()
        while True:
            waiting = [info for info in self._infos.values() if info.name not in gone and self._waits(info)]
            waited = time.monotonic() - self._began
            if not waiting or waited > self._timeout:
                meter.wait("")
                return list(self._infos.values())
            meter.wait(f"Waiting for {self._what} of {listing(info.name for info in waiting)}")
            await asyncio.sleep(min(_FIRST_PAUSE + _PAUSE_SHARE * waited + _PAUSE_EACH * len(waiting), _LAST_PAUSE))
            for info, now in zip(waiting, await asyncio.gather(*(self._look(info.name) for info in waiting))):
                if now is None:
                    gone.add(info.name)
                else:
                    self._saw(now)

    def _saw(self, info: StreamInfo) -> None:
        self._infos[info.name] = info

    async def _look(self, name: str) -> StreamInfo | None:
        async with self._limit:
            try:
                return await self._js.stream_info(name)
            except ConnectionLostError:
                raise
            except NatsError:
                return None


class _Replicas(_Wait):
    """Waits until all replicas have the data. Until then, the loss of the leader can be the loss of the stream."""

    _what = "the replicas"

    def __init__(
        self, js: JetStream, infos: t.Iterable[StreamInfo], timeout: float, additions: Additions | None = None
    ) -> None:
        super().__init__(js, infos, timeout)
        self._additions = additions
        #: When each stream was seen with all its replicas current, at a time when its leader could know that.
        self.current_at: dict[str, int] = {}
        self._unsure: t.Collection[str] = ()

    def _saw(self, info: StreamInfo) -> None:
        super()._saw(info)
        if info.name not in self._unsure and not _lack(info):
            self.current_at.setdefault(info.name, time.time_ns())

    def _waits(self, info: StreamInfo) -> bool:
        return replicas_of(info.config) > 1 and bool(_lack(info, self._down(info)))

    def _down(self, info: StreamInfo) -> tuple[PeerView, ...]:
        return group_view(info.cluster).down(self._js.servers.live)

    async def run(self) -> dict[str, list[Note]]:
        """Wait; returns warnings by stream."""
        return {
            info.name: [self._warning(info) if self._waits(info) else self._offline(info)]
            for info in await self._watch()
            if self._waits(info) or self._down(info)
        }

    async def after_restore(self) -> dict[str, list[Note]]:
        """`run`, but not before the leaders know which replicas have no data yet."""
        names = [name for name, one in self._infos.items() if replicas_of(one.config) > 1 and one.state.messages]
        for name in self._infos.keys() - names:
            self._saw(self._infos[name])
        if names:
            with meter.waiting(f"Waiting for the replicas of {listing(names)}"):
                await self._wait_until_known(names)
        return await self.run()

    async def _wait_until_known(self, names: t.Sequence[str]) -> None:
        deadline = Deadline(min(SECOND_REQUEST, self._timeout))
        if stored := await self._stored(deadline):
            for name in names:
                self._saw(stored[name])
            # Otherwise a consumer would return if the caller deleted it right after the run.
            await asyncio.gather(*(wait_for_assignment_check(self._js, stored[name]) for name in names))
            return
        await asyncio.sleep(deadline.left)
        self._unsure = set(names) if self._timeout < SECOND_REQUEST else ()
        for now in filter(None, await asyncio.gather(*map(self._look, names))):
            self._saw(now)

    async def _stored(self, deadline: Deadline) -> dict[str, StreamInfo]:
        """The streams, if the account's usage proves in time that their replicas have all messages."""
        additions, infos = self._additions, list(self._infos.values())
        # A mirror or a sourcing stream needs the time to show whether it has stalled.
        if additions and additions.are_provable(self._js.transfers) and not any(map(_origins, infos)):
            with contextlib.suppress(asyncio.TimeoutError, NatsError):
                found = await within(wait_until_stored(self._js, additions, infos), deadline.left)
                return {info.name: info for info in found}
        return {}

    def _warning(self, info: StreamInfo) -> Note:
        return Note(
            "replicas_behind",
            f"stream {info.name}: the replicas did not catch up within {self._timeout:g} s: "
            f"{_lack(info)}. Until they do, a single server failure can lose the stream. Check them with "
            "nats stream info.",
            cause="timeout",
            stream=info.name,
        )

    def _offline(self, info: StreamInfo) -> Note:
        down = [one.name or one.peer for one in self._down(info)]
        return Note(
            "replicas_behind",
            f"stream {info.name} has its {replicas_of(info.config)} replicas, but {listing(down)} "
            f"{is_or_are(len(down))} offline. An offline replica catches up when its server returns. Until then, "
            "another server failure can stop the stream. If the server is lost for good, run the node_loss runbook.",
            cause="offline",
            stream=info.name,
        )


def _lack(info: StreamInfo, ignored: t.Collection[PeerView] = ()) -> str:
    """`why_not_replicated`, and silent followers. One that stops while it copies the data stays current for 10 s."""
    others = (one for one in group_view(info.cluster).others if one not in ignored)
    silent = [one.name or one.peer for one in others if one.active >= HEARD]
    return why_not_replicated(info, ignored=ignored) or (f"it has no response from {listing(silent)}" if silent else "")


class _Origins(_Wait):
    """Waits until mirrors and sourcing streams reach their origins. Asks once for each origin."""

    _what = "the origin streams"

    def __init__(self, js: JetStream, infos: t.Iterable[StreamInfo], timeout: float) -> None:
        super().__init__(js, [info for info in infos if _origins(info)], timeout)
        self._state: dict[Origin, str] = {}

    def _unreached(self, info: StreamInfo) -> dict[Origin, str]:
        """The origins that the stream does not reach, and the server's reason for each."""
        return {
            _key(origin): str((origin.get("error") or {}).get("description") or "no response yet")
            for origin in _origins(info)
            if int(origin.get("active") or 0) < 0 or origin.get("error")
        }

    def _waits(self, info: StreamInfo) -> bool:
        patience = {ABSENT: 0.0, SILENT: _SILENT}
        past = time.monotonic() - self._began
        return any(past < patience.get(self._state.get(key, ""), self._timeout) for key in self._unreached(info))

    async def run(self) -> dict[str, list[Note]]:
        """Wait; returns warnings by stream."""
        wanted = {_key(origin) for info in self._infos.values() for origin in _origins(info)}
        await self._ask(wanted)
        seen = await self._watch()
        # A silent origin may answer now.
        await self._ask({key for info in seen for key in self._unreached(info)})
        return {info.name: self._warnings(info) for info in seen}

    async def _ask(self, wanted: t.Collection[Origin]) -> None:
        async def ask(key: Origin) -> None:
            async with self._limit:
                self._state[key] = await _state(self._js, *key)

        await asyncio.gather(*map(ask, wanted))

    def _warnings(self, info: StreamInfo) -> list[Note]:
        warnings = []
        for (api, name), said in sorted(self._unreached(info).items()):
            state = self._state.get((api, name), UNKNOWN)
            where = f" at {api}" if api else ""
            if state == ABSENT:
                text = (
                    f"origin stream {name}{where} does not exist. No messages are copied from it until it is created."
                )
            elif state == SILENT:
                text = (
                    f"origin stream {name} is unreachable: no response from {api}. The server keeps retrying. "
                    "Check that its domain or account is connected."
                )
            else:
                text = (
                    f"could not reach origin stream {name}{where} within {self._timeout:g} s ({said}). The server "
                    "keeps retrying. Check that the origin stream exists."
                )
            cause = {ABSENT: "origin_missing", SILENT: "no_answer"}.get(state, "timeout")
            warnings.append(
                Note("origin_unreachable", f"stream {info.name}: {text}", cause=cause, stream=info.name, origin=name)
            )
        return warnings


def _origins(info: StreamInfo) -> list[Json]:
    return [*info.sources, *([info.mirror] if info.mirror else [])]


def _key(origin: Json) -> Origin:
    return str((origin.get("external") or {}).get("api") or "").rstrip("."), str(origin.get("name") or "")


async def _state(js: JetStream, api: str, name: str) -> str:
    """Whether an origin exists, as far as this user can see."""
    try:
        if not api:
            return THERE if await js.find_stream(name) is not None else ABSENT
        # An export may offer only what copying needs, so ask in two ways. The second request is always refused.
        for subject in (f"{api}.STREAM.INFO.{name}", f"{api}.CONSUMER.CREATE.{name}"):
            try:
                answer = await js.connection.repeated(functools.partial(js.connection.request, subject, timeout=_ASK))
            except NoRespondersError:
                continue
            return ABSENT if b'"err_code":10059' in answer.data else THERE
    except ConnectionLostError:
        raise
    except NatsError:
        return UNKNOWN
    return SILENT
