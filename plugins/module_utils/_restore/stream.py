# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restores one stream. If that fails after a live stream was deleted for it, the old stream is put back."""

from __future__ import annotations

import asyncio

from .._nats.api import JetStream
from .._nats.errors import NatsError
from .._nats.session import Session
from .._repository.checks.backup import Backup
from .._repository.results import RestoreResult
from .._snapshot.errors import FormatError
from .job import RestoreJob, Slot
from .model import RestoreOptions, Target
from .plan import look_at_target
from .preflight.strays import clear_strays, without_stream
from .rollback import end_reservation, roll_back
from .run import run_job
from .safety_backup import ReplacedStream


async def restore_stream(
    session: Session,
    backup: Backup,
    options: RestoreOptions,
    *,
    check: bool = False,
    slot: Slot | None = None,
    target: Target | None = None,
) -> RestoreResult:
    """Restore a backup, or with `check` say what would happen. The streams of an account share `slot` and `target`.

    Raises on failure. If a stream was to be replaced, the error's `values` have `now`, `lost` and `safety_backup`.
    """
    replaced = ReplacedStream(session, backup, options)
    turn = slot or asyncio.Lock()

    async def work(js: JetStream) -> RestoreResult:
        cleared = await clear_strays(js, backup, options, check=check)
        if cleared and check:
            return cleared
        account = target or await look_at_target(js)
        account = without_stream(account, cleared.stream) if cleared else account
        job = RestoreJob(backup, options, account, check, turn, replaced, may_be_empty=target is not None)
        return await run_job(js, job)

    try:
        return await session.run(work)
    except (NatsError, FormatError, OSError, asyncio.CancelledError) as exc:
        if check or not (replaced.gone or replaced.old):
            raise
        ended = asyncio.ensure_future(roll_back(replaced, exc, turn))
        # After a first signal, the old stream is still put back. A second signal ends that too.
        raise await asyncio.shield(ended) from exc
    finally:
        await asyncio.shield(end_reservation(replaced))
