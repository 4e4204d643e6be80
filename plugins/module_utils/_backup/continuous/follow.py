# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runs a continuous backup: one interval after the other over one connection, until the time is up or a signal."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import time

from ..._base.notes import Note
from ..._base.progress import meter
from ..._base.text import and_more, count, duration, listing
from ..._base.times import now
from ..._base.waiting import within
from ..._nats.errors import NatsError
from ..._nats.model import Json
from ..._nats.options import Options, split_servers
from ..._nats.session import Session
from ..._repository.errors import FollowedError, LockedError
from ..._repository.local.lock_file import POLL
from ..._repository.repository import Repository
from ..._repository.results import StreamResult
from ..._store.place import StoreError
from ..account import AccountOptions
from ..tail.pool import ReaderPool
from .interval import Interval
from .tracks import Known

# How many failed intervals and how many warnings the result lists.
_LISTED = 100
# How many streams a line names.
_NAMED = 3
# Seconds between two attempts while another run works in the repository.
_RETRY, _SELDOM = 0.5, 5.0
# Seconds in which the lock of a killed run ends. Even a short run waits for that.
_STALE = 20.0
# Unlike an outage, these errors need an operator. Renewed credentials get so many seconds to arrive.
_DENIALS = ("store_denied", "authentication_failed", "permission_denied", "tls_failed")
_DENIED_FOR = 60.0


@dataclasses.dataclass
class Followed:
    """What became of a run. Times are seconds, and those of `lags` from one moment in the archive to the next.

    `failures`: of whole intervals, with `at` (RFC 3339), `error` and `msg`. `failure`: of the last one.
    `consistent`: whether the newest set is; `doubts`: why not.
    """

    account: str = ""
    account_name: str = ""
    set: str = ""
    intervals: int = 0
    increments: int = 0
    bytes: int = 0
    failed: int = 0
    failures: list[Json] = dataclasses.field(default_factory=list)
    failure: Exception | None = None
    #: Whether the run ended early, because access stayed denied.
    denied: bool = False
    lags: list[float] = dataclasses.field(default_factory=list)
    results: list[StreamResult] = dataclasses.field(default_factory=list)
    notes: dict[str, Note] = dataclasses.field(default_factory=dict)
    consistent: bool = False
    doubts: list[Note] = dataclasses.field(default_factory=list)


class Follow:
    """One run. `interval` and `duration` in seconds; a duration of 0 has no end.

    `stop`: ends the run after one more interval.
    """

    def __init__(
        self,
        connection: Options,
        repository: Repository,
        options: AccountOptions,
        interval: float,
        duration: float,
        stop: asyncio.Event,
    ) -> None:
        self._connection = connection
        self._repository = repository
        self._writer = repository.writer(check=False, continuous=True)
        self._options = options
        self._interval = interval
        self._end = time.monotonic() + duration if duration else float("inf")
        self._stop = stop
        self._session: Session | None = None
        self._pool: ReaderPool | None = None
        self._listed = 0.0
        #: Since when every interval was denied, on the monotonic clock.
        self._denied_since: float | None = None
        self.known = Known()
        self.done = Followed()

    @property
    def behind(self) -> float:
        """Seconds since the last moment in the archive."""
        return time.monotonic() - self._listed if self._listed else 0.0

    @property
    def lag(self) -> str:
        """How far the archive is behind, in words. They name the streams that it leaves out."""
        left = [result.stream for result in self.done.results if result.status in ("skipped", "failed")]
        return f"{duration(self.behind)} behind{', excluding ' + listing(left, _NAMED) if left else ''}"

    async def run(self) -> Followed:
        """Follow the account. Raises what the first interval raises: of later errors, only lasting denial ends it."""
        pause = _RETRY
        try:
            while True:
                begun = time.monotonic()
                last = self._stop.is_set() or begun >= self._end
                if last:
                    self._end = min(self._end, begun)
                try:
                    await self._one()
                except FollowedError:
                    raise
                except LockedError as exc:
                    # A backup, or another run that changes the repository. It ends some time.
                    meter.wait(f"Waiting for another run: {exc.message}")
                    if last and begun > self._end + max(self._interval, 0 if self._stop.is_set() else _STALE):
                        self.failed(exc)
                        break
                    if self._pool and pause >= _SELDOM:
                        await self._pool.close()  # nobody watches their streams meanwhile
                    # Each attempt asks for all streams first.
                    await self._pause(time.monotonic() + max(_RETRY, min(self._interval, pause)))
                    pause = min(pause * 1.5, _SELDOM)
                    continue
                except (NatsError, StoreError, OSError, asyncio.TimeoutError) as exc:
                    if not self.done.intervals:
                        raise
                    self.failed(exc)
                    if isinstance(exc, StoreError):
                        last |= self._stop.is_set()  # after a signal, do not wait for the same store once more
                        await self._count_missing()
                    await self._close()
                pause = _RETRY
                self._say()
                if self.done.denied or (last and (self._stop.is_set() or not self.known.ended)):
                    break
                # No time between the end of a chain and the next full backup can be restored. So that follows at once.
                if not self.known.ended:
                    # Even after a long interval, a run that waits for the lock gets its turn.
                    await self._pause(min(max(begun + self._interval, time.monotonic() + 2 * POLL), self._end))
        finally:
            await self._close()
            self.known.deletions.flush()
        return self.done

    async def _one(self) -> None:
        session = await self._open()
        self._pool = self._pool or ReaderPool(session.js, self._interval)
        one = Interval(session, self._repository, self._writer, self._options, self.known, self._pool)
        try:
            results, notes = await one.run()
        except BaseException:
            self.known.forget()  # its set may or may not be there
            raise
        done = self.done
        done.account, done.account_name, done.set = session.account, session.account_name, one.set
        done.intervals += 1
        done.increments += one.changed
        done.bytes += sum(result.bytes for result in results)
        done.failure = self._denied_since = None
        done.results = results
        # The next interval makes up for what this one lacks.
        done.consistent, done.doubts = one.consistent, [note for note in notes if note.kind == "not_consistent"]
        for note in (*notes, *(note for result in results for note in result.warnings)):
            if len(done.notes) < _LISTED and note not in done.doubts:
                done.notes.setdefault(str(note), note)
        if self._listed:
            done.lags.append(self.behind)
        self._listed = one.listed

    async def _count_missing(self) -> None:
        """Keep the metrics current while the store is away."""
        with contextlib.suppress(NatsError):
            for info in (await (await self._open()).js.streams()).items:
                if track := self.known.tracks.get(info.name):
                    track.behind = track.ahead(info.state)

    async def _open(self) -> Session:
        if self._session is None:
            session = Session(self._connection)
            self._session = await session.__aenter__()
            # The server that the user named can be the one that is lost next.
            known = split_servers(session.js.connection.info.get("connect_urls") or ())
            servers = tuple(dict.fromkeys((*self._connection.servers, *known)))
            self._connection = dataclasses.replace(self._connection, servers=servers)
        return self._session

    async def _close(self) -> None:
        if self._pool:
            await self._pool.close()
        session, self._session, self._pool = self._session, None, None
        if session is not None:
            with contextlib.suppress(NatsError, OSError, asyncio.TimeoutError):
                await session.__aexit__(None, None, None)

    def failed(self, failure: Exception) -> None:
        """Note an interval that failed."""
        done = self.done
        done.failed += 1
        done.failure = failure
        error, at = getattr(failure, "error", "unexpected"), time.monotonic()
        self._denied_since = (self._denied_since or at) if error in _DENIALS else None
        done.denied = at - (self._denied_since or at) > _DENIED_FOR
        if len(done.failures) < _LISTED:
            done.failures.append({"at": now(), "error": error, "msg": str(failure)})

    def streams(self) -> list[Json]:
        """Each stream, with what came in during the run, and how far its backup is behind."""
        moment, found = time.monotonic(), []
        for name, track in sorted(self.known.tracks.items()):
            one: Json = {
                "stream": name,
                "messages": track.messages,
                "last_seq": track.last_seq or 0,
                "behind": round(moment - track.current, 3) if track.current else None,
                "behind_messages": track.behind,
                "fallbacks": track.fallbacks,
            }
            reasons = {"reason": track.trouble, "full_reason": track.full_reason}
            found.append({**one, **{key: text for key, text in reasons.items() if text}})
        return found

    def _say(self) -> None:
        done = self.done
        if done.failure is not None:
            meter.say(f"Continuous backup is {duration(self.behind)} behind: {done.failure}")
            return
        new = sum(result.new_messages or 0 for result in done.results if result.changed)
        changed = sum(result.changed for result in done.results)
        text = f"Interval {done.intervals:,}: {count(new, 'new message')}, {count(changed, 'stream')} changed"
        # A service never ends, so nobody sees the warnings of its result.
        full = [result for result in done.results if result.full_reason]
        why = f". Full backup of {full[0].stream}{and_more(len(full) - 1)}: {full[0].full_reason}" if full else ""
        meter.say(f"{text} ({len(done.results):,} selected). Continuous backup is {self.lag}{why}")

    async def _pause(self, until: float) -> None:
        """Wait until then, or until the run has to end."""
        if self._stop.is_set():
            await asyncio.sleep(min(_RETRY, max(0.0, until - time.monotonic())))
            return
        with contextlib.suppress(asyncio.TimeoutError):
            await within(self._stop.wait(), max(0.0, until - time.monotonic()))
