# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps the data at a place while a run needs it. Every run writes a mark first, and then looks for other marks.

A run that removes data looks again before each request, and stops if a copy or a fetch is at work. These wait until
nothing is being removed. So of two runs, at least one sees the other's mark, in whatever order they begin.

The mark of a killed run ends by itself. Only the clock of the store counts: each run compares the others' marks with
its own.

A continuous backup has a mark only in the few intervals that read the repository or upload a snapshot. It steps back
for runs that add sets or remove data. These keep their marks up and wait for the interval, so it cannot starve them.
In a store without conditional writes, it has a mark for every commit.
"""

from __future__ import annotations

import contextlib
import datetime
import secrets
import threading
import time
import typing as t

from ..._base.progress import meter
from ..._store.place import StoreError
from ..._store.store import BRIEF, Store, Stored
from ..errors import FollowedError, LockedError

USES, REMOVES, WRITES, FOLLOWS = "uses", "removes", "writes", "follows"
# A mark must outlive the longest request of its run. Requests that remove data are brief.
_LIFE = {USES: datetime.timedelta(minutes=15), REMOVES: BRIEF * 1.5, WRITES: datetime.timedelta(minutes=2)}
# The successor of a killed continuous backup waits this long.
_LIFE[FOLLOWS] = datetime.timedelta(seconds=12)
_LAG = 60.0
_AT_WORK = b"at work\n"
#: Seconds to wait for another run that adds a set.
TURN = 900.0


class Mark:
    """The mark of this run. `run`: hexadecimal digits that all its marks share."""

    def __init__(self, store: Store, account: str, kind: str, run: str = "") -> None:
        self._store = store
        self._account = account
        self._kind = kind
        self._run = f"{account}/at-work/{kind}-{run or secrets.token_hex(4)}"
        self.key = self._run + secrets.token_hex(4)
        self._renewed: datetime.datetime | None = None
        #: The marks of all other runs at the last renewal, including those that have ended.
        self.others: dict[str, Stored] = {}

    @property
    def life(self) -> float:
        """Seconds until it ends by itself."""
        return _LIFE[self._kind].total_seconds()

    def renew(self) -> list[str]:
        """Write the mark. Returns the kinds of the other runs that are at work.

        Raises StoreError, also if the mark had ended: then another run could have removed data.
        """
        self._store.put(self.key, [_AT_WORK], len(_AT_WORK))
        deadline = time.monotonic() + _LAG
        while True:
            marks = {one.key: one for one in self._store.list(f"{self._account}/at-work")}
            own = marks.pop(self.key, None)
            if own is not None:
                break
            if time.monotonic() > deadline:
                raise StoreError(
                    f"{self._store.place}: the object listing is stale, and omits an object written {_LAG:.0f} s ago. "
                    "Run again when the object store has recovered."
                )
            time.sleep(0.5)
        marks = {key: one for key, one in marks.items() if not key.startswith(self._run)}
        expired = self._renewed is not None and own.modified - self._renewed >= _LIFE[self._kind]
        # A slow link can outlast a short mark. That does no harm if no other run has left a mark meanwhile.
        if expired and (self._kind != FOLLOWS or marks != self.others):
            raise StoreError(
                f"{self._store.place}: this run stalled for so long that another run may have pruned data it needs. "
                "Run again.",
                error="lock_lost",
            )
        self._renewed, self.others = own.modified, marks
        at_work = []
        for key, one in marks.items():
            kind = _kind_of(key)
            if one.size and own.modified - one.modified < _LIFE.get(kind, _LIFE[USES]):
                at_work.append(kind)
        return at_work

    def end(self) -> None:
        """Say that the run has ended. An empty object says so, because a run that copies may not delete anything."""
        self._renewed = None
        try:
            self._store.put(self.key, [], 0)
        except StoreError:
            # The mark ends by itself. The request can still arrive, and must not end the next one.
            self.key = self._run + secrets.token_hex(4)


def _kind_of(key: str) -> str:
    return key.rpartition("/")[2].partition("-")[0]


class Turns:
    """The turns of a continuous backup. One mark stands for `USES` and `WRITES`.

    `patience`: seconds for which it takes turns with a continuous backup that began earlier.
    """

    def __init__(self, store: Store, account: str, patience: float) -> None:
        self._store = store
        self._where = f"{store.place}/{account}"
        self._mark = Mark(store, account, FOLLOWS, f"{time.time_ns():016x}")
        self._deadline = time.monotonic() + patience
        #: The other marks at the last attempt.
        self._tried: dict[str, Stored] | None = None

    @contextlib.contextmanager
    def take(self) -> t.Iterator[Mark]:
        """One turn. Raises LockedError at once if another run adds a set or removes data, and FollowedError."""
        with _renewed(self._mark) as mark:
            at_work = mark.renew()
            self._yield_to_earlier_run()
            if {WRITES, REMOVES, FOLLOWS}.intersection(at_work):
                raise LockedError(f"Another run has locked {self._where}.")
            self._store.probe_conditional(mark.key, _AT_WORK)
            yield mark

    def _yield_to_earlier_run(self) -> None:
        """Only a mark that changes shows that its run is alive. So nobody waits for one that was killed while idle."""
        before, self._tried = self._tried, self._mark.others
        if before is None or time.monotonic() < self._deadline:
            return
        for key, one in self._tried.items():
            if _kind_of(key) == FOLLOWS and key < self._mark.key and one != before.get(key):
                raise FollowedError(
                    f"Another continuous backup is writing to {self._where}. Wait for it to exit, or use a separate "
                    "prefix for each run."
                )


def _await_interval(mark: Mark, stop: t.Callable[[], bool]) -> None:
    """Wait until a continuous backup has ended its interval. It begins no other while `mark` is up."""
    deadline = time.monotonic() + TURN
    while FOLLOWS in mark.renew():
        if stop() or time.monotonic() > deadline:
            raise LockedError(
                f"A continuous backup did not finish its interval within {TURN / 60:g} minutes. Run again."
            )
        with meter.waiting("Waiting for the continuous backup to finish its interval"):
            time.sleep(0.5)


@contextlib.contextmanager
def _renewed(mark: Mark) -> t.Iterator[Mark]:
    """Renew a mark during a block, and end it."""
    ended = threading.Event()

    def renew() -> None:
        while not ended.wait(mark.life / 4):
            with contextlib.suppress(StoreError):  # the next time is soon enough, or `renew` fails in the block
                mark.renew()

    thread = threading.Thread(target=renew, daemon=True)
    thread.start()
    try:
        yield mark
    finally:
        ended.set()
        thread.join()
        mark.end()


@contextlib.contextmanager
def using(store: Store, account: str, *, required: bool = True) -> t.Iterator[Mark | None]:
    """Let nobody remove data of an account meanwhile. Call `renew` before anything becomes visible that needs it.

    Without `required`, a user who may only read goes on without a mark.
    """
    mark: Mark | None = Mark(store, account, USES)
    try:
        while mark and REMOVES in mark.renew():
            with meter.waiting("Waiting for another run to finish pruning"):
                time.sleep(1)
    except StoreError:
        if required:
            raise
        mark = None
    with _renewed(mark) if mark else contextlib.nullcontext():
        yield mark


@contextlib.contextmanager
def writing(store: Store, account: str, stop: t.Callable[[], bool]) -> t.Iterator[Mark]:
    """Be the only run that adds a set after the newest one. Call `renew` before it appears. Raises LockedError.

    Two runs that see each other both step back, each for a random time.
    """
    mark, deadline, pause = Mark(store, account, WRITES), time.monotonic() + TURN, 1.0
    while WRITES in (at_work := mark.renew()):
        mark.end()
        if stop() or time.monotonic() > deadline:
            raise LockedError(
                f"Another run has been backing up to {store.place}/{account} for more than {TURN / 60:g} minutes. Run "
                "again when it has finished."
            )
        with meter.waiting("Waiting for another backup to this repository to finish"):
            time.sleep(pause * (0.5 + secrets.randbelow(100) / 100))
        pause = min(pause * 1.5, 15.0)
    with _renewed(mark):
        if FOLLOWS in at_work:
            _await_interval(mark, stop)
        yield mark


@contextlib.contextmanager
def removing(store: Store, account: str) -> t.Iterator[Mark]:
    """Begin to remove data, if `renew` says that no other run uses it. Ask again before each request."""
    with _renewed(Mark(store, account, REMOVES)) as mark:
        _await_interval(mark, lambda: False)
        yield mark
