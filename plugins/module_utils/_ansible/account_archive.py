# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that follows an account: its options, its signals, and what it returns."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import select
import signal
import time
import typing as t

from .._backup.account import AccountOptions
from .._backup.continuous.follow import Follow, Followed
from .._backup.options import BackupOptions
from .._backup.plan import UNLIMITED
from .._backup.sets import SetBackup
from .._base.text import count, count_of, duration
from .._base.threads import entered, in_thread
from .._nats.errors import MissingLibraryError, NatsError, OptionsError
from .._nats.model import Json
from .._nats.session import Session
from .._render import metrics
from .._repository.errors import BackupError, LockLostError
from .._repository.local.directory import os_errors
from .._repository.local.wrong_path import backup_directory
from .._repository.repository import Repository
from .argspec import COPIES, CRITICAL, PROGRESS, ArgumentSpec, critical, named, positive
from .backup_metrics import check_dest, write_samples
from .module import Context, Outcome
from .shared.backup import chain_limits
from .shared.lock import LOCK, lock_streams, under_lock
from .shared.repository import in_repository, parse_address
from .tuning import share_heap

ARCHIVE = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        "interval": {"type": "float", "default": 10.0},
        "duration": {"type": "float", "default": 0.0},
        "parallel": {"type": "int", "default": 4},
        "chain_max": {"type": "str", "default": "0"},
        "metrics": {"type": "path"},
        **COPIES,
        **LOCK,
        "lock_key": {**LOCK["lock_key"], "default": "archive"},
        **CRITICAL,
        **PROGRESS,
    }
)
_LEAST, _MOST = 5.0, 3600.0
# Seconds between two looks whether somebody still waits for the result.
_LOOK = 1.0
# Seconds in which signals count as one. systemd signals every process, and Ansible passes its own signal on.
_SAME_SIGNAL = 2.0
# Seconds between two writes of the figures.
_RENEW = 15.0


async def account_archive(context: Context) -> Outcome:
    """The work of jetstream_account_archive."""
    params = context.params
    share_heap()
    positive(params, "parallel")
    if not _LEAST <= params["interval"] <= _MOST:
        raise OptionsError(f"interval must be between {_LEAST:g} and {_MOST:g} seconds, not {params['interval']:g}.")
    if not 0 <= params["duration"] < float("inf"):
        raise OptionsError(f"duration must be 0 (run until stopped) or greater, not {params['duration']}.")
    most, size = chain_limits(params)
    if params["metrics"]:
        check_dest(params["metrics"])
        if not metrics.FOUND:
            raise MissingLibraryError("prometheus-client is not installed", "prometheus-client")
    path = parse_address(params["path"], backup_directory)
    options = AccountOptions(
        streams=named(params),
        exclude=tuple(params["exclude"]),
        locks=lock_streams(params),
        parallel=params["parallel"],
        stream=BackupOptions(
            mode="incremental", chain_max=most or UNLIMITED, chain_bytes=size, critical=critical(params)
        ),
    )

    async def work(repository: Repository) -> Outcome:
        if context.check_mode:
            return await _predict(context, repository, options)
        async with entered(lambda stop: repository.following(params["lock_wait"], stop)):
            with os_errors(repository.path):
                follow = await _follow(context, repository, options)
        return _outcome(follow, repository.address, context.took)

    return await in_repository(path, params, work)


async def _predict(context: Context, repository: Repository, options: AccountOptions) -> Outcome:
    """What the first interval would do."""
    async with Session(context.connection) as session:
        run = SetBackup(session, repository, options, check=True)
        results, notes = await run.run()
        values: Json = {
            "path": repository.address,
            "account": session.account,
            "account_name": session.account_name or session.account,
        }
        values["streams"] = [{"stream": result.stream} for result in results]
    sentence = f"Would back up {count(len(results), 'stream')} continuously."
    return Outcome(run.changed, values, warnings=tuple(notes), sentence=sentence)


async def _follow(context: Context, repository: Repository, options: AccountOptions) -> Follow:
    """Follow the account until the time is up, or until a signal."""
    params, stop = context.params, asyncio.Event()
    options = dataclasses.replace(options, consistent=True)
    follow = Follow(context.connection, repository, options, params["interval"], params["duration"], stop)
    with _signals(stop):
        beside = [
            asyncio.ensure_future(_watch(stop)),
            asyncio.ensure_future(_measure(follow, repository.address, params["metrics"])),
        ]
        try:
            while True:
                try:
                    await under_lock(context, follow.run)
                    return follow
                except LockLostError as exc:
                    # Nobody can refresh an entry while the cluster is away. Take the lock again when it is back.
                    follow.failed(exc)
                    if stop.is_set():
                        return follow
                await asyncio.sleep(_LOOK)
        finally:
            for task in beside:
                task.cancel()


@contextlib.contextmanager
def _signals(stop: asyncio.Event) -> t.Iterator[None]:
    """Let the first signal end the run after one more interval. A later one ends it at once."""
    loop, task = asyncio.get_running_loop(), asyncio.current_task()
    received: list[float] = []

    def interrupt() -> None:
        received.append(loop.time())
        if received[-1] - received[0] > _SAME_SIGNAL and task is not None:
            task.cancel()
        stop.set()

    numbers = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)
    for number in numbers:
        with contextlib.suppress(NotImplementedError, RuntimeError, ValueError):
            loop.add_signal_handler(number, interrupt)
    yield


async def _watch(stop: asyncio.Event) -> None:
    """End the run when nobody waits for its result any more: ansible-playbook or its connection was killed."""
    poll = select.poll()
    poll.register(1, 0)
    while not poll.poll(0):  # noqa: ASYNC110 - no event loop can wait for that
        await asyncio.sleep(_LOOK)
    stop.set()


async def _measure(follow: Follow, path: str, dest: str | None) -> None:
    """Renew the figures of this account while it is followed, since no other run does."""
    while dest:
        await asyncio.sleep(_RENEW)
        account = follow.done.account_name or follow.done.account
        samples = list(metrics.of_archive(os.path.dirname(path), account, follow.streams(), time.time()))
        if account:
            # Figures that cannot be written must not end the archive. Their age shows it.
            with contextlib.suppress(NatsError, OSError):
                await in_thread(lambda _stop, new=samples: write_samples(dest, new, some=True))  # type: ignore[misc]


def _outcome(follow: Follow, path: str, took: float) -> Outcome:
    done, behind = follow.done, follow.behind
    streams = follow.streams()
    messages = sum(one["messages"] for one in streams)
    lags = sorted(done.lags)
    values: Json = {
        "path": path,
        "account": done.account,
        "account_name": done.account_name or done.account,
        "set": done.set,
        "consistent": done.consistent,
        "intervals": done.intervals,
        "increments": done.increments,
        "failed_intervals": done.failed,
        "failures": done.failures,
        "messages": messages,
        "bytes": done.bytes,
        "behind": round(behind, 3),
        "behind_most": round(lags[-1], 3) if lags else None,
        "behind_p99": round(lags[(len(lags) * 99 - 1) // 100], 3) if lags else None,
        "streams": streams,
    }
    what = f"{count(len(streams), 'stream')} for {duration(took)}: {count(done.increments, 'incremental backup')}"
    sentence = f"Continuously backed up {what}, {count(messages, 'message')}. The backup is {follow.lag}."
    if done.failed:
        sentence += f" {count(done.failed, 'backup interval')} failed during the run."
    changed = bool(done.increments)
    warnings = (*done.notes.values(), *done.doubts)
    return Outcome(changed, values, warnings=warnings, failure=_failure(done), sentence=sentence)


def _failure(done: Followed) -> BackupError | None:
    """Why the archive is not up to date at the end."""
    if done.failure is not None:
        what = (
            "The continuous backup stopped because access stayed denied"
            if done.denied
            else "The last backup interval failed"
        )
        text = f"{what}: {done.failure} Earlier backups are intact. Run again."
        return BackupError(text, error=getattr(done.failure, "error", "unexpected"))
    bad = [result for result in done.results if result.status == "failed"]
    if not bad:
        return None
    words = {getattr(result.failure, "error", "unexpected") for result in bad}
    text = f"Could not back up {count_of(len(bad), len(done.results), 'stream')} in the last interval: "
    text += " ".join(result.reason for result in bad[:5])
    return BackupError(text, error=words.pop() if len(words) == 1 else "backup_incomplete")
