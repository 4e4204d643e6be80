# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_account_recover: restores streams whose only copy was on a lost server."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.notes import details
from .._base.text import count
from .._nats.model import Json
from .._nats.session import Session
from .._render.expiry import expiry_summary
from .._repository.errors import RestoreError
from .._repository.local.held import Record
from .._repository.results import failure_json
from .._restore.recover.newest import Newest, manifests
from .._restore.recover.recovery import Recovered, Recovery
from .argspec import ArgumentSpec, positive
from .module import Context, Outcome
from .shared import sentences
from .shared.recover import COMMON, placement_of, saved_definitions, with_backups

RECOVER = ArgumentSpec(
    {
        **COMMON,
        "wait_timeout": {"type": "float", "default": 60.0},
        "stale_survivors": {"type": "bool", "default": False},
    }
)


async def account_recover(context: Context) -> Outcome:
    """The work of jetstream_account_recover."""
    positive(context.params, "wait_timeout")
    return await with_backups(context, _recover)


async def _recover(context: Context, session: Session, backup: Newest, record: Record) -> Outcome:
    path, account, placement = backup.path, session.account, placement_of(context.params)
    address = record.repository.address_of(path)
    known, without = manifests(path, address, backup.selector.streams)
    older, temp_path = backup.before_losses(), context.params["temp_path"] or ""
    saved = await saved_definitions(context, account)
    recovery = Recovery(
        session,
        path,
        known,
        record,
        placement,
        older=older,
        saved=saved,
        stale=context.params["stale_survivors"],
        check=context.check_mode,
        temp_path=temp_path,
    )
    streams, consumers = await recovery.run(context.params["wait_timeout"])
    acts = {"restored", "would_restore", "released", "moved", "would_move"}
    values: Json = {
        "path": address,
        "account": account,
        "streams": [_values(one) for one in streams],
        "consumers": [dataclasses.asdict(one) for one in consumers],
    }
    return Outcome(
        not acts.isdisjoint([one.status for one in streams] + [one.status for one in consumers]),
        values,
        warnings=(*backup.warnings, *without, *recovery.warnings),
        failure=_failure(streams),
        sentence=sentences.recover_sentence(values["streams"], values["consumers"], context.took)
        + expiry_summary({one.stream: one.expiry for one in streams}, details(recovery.warnings)),
    )


def _values(one: Recovered) -> dict[str, t.Any]:
    values = {**dataclasses.asdict(dataclasses.replace(one, failure=None)), **failure_json(one.failure)}
    del values["failure"], values["expiry"]
    return {**values, **one.expiry}


def _failure(streams: t.Sequence[Recovered]) -> RestoreError | None:
    bad = [one for one in streams if one.status in ("failed", "unreachable")]
    if not bad:
        return None
    names = "; ".join(f"{one.stream}: {one.reason.rstrip('.')}" for one in bad[:5])
    remedy = "" if names.lower().endswith("run again") else " Fix the cause, then run again."
    return RestoreError(
        f"Could not recover {count(len(bad), 'stream')}. {names}.{remedy}",
        error="restore_incomplete",
    )
