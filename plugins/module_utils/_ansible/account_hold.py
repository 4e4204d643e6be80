# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_account_hold: holds streams whose only copy was on a lost server."""

from __future__ import annotations

import dataclasses

from .._base.notes import Note
from .._nats.model import Json
from .._nats.session import Session
from .._repository.local.held import Record
from .._restore.recover.hold import Held, hold
from .._restore.recover.newest import Newest, manifests
from .argspec import ArgumentSpec
from .module import Context, Outcome
from .shared import sentences
from .shared.recover import COMMON, placement_of, saved_definitions, with_backups

HOLD = ArgumentSpec(dict(COMMON))


async def account_hold(context: Context) -> Outcome:
    """The work of jetstream_account_hold."""
    return await with_backups(context, _hold)


async def _hold(context: Context, session: Session, backup: Newest, record: Record) -> Outcome:
    path, account, placement = backup.path, session.account, placement_of(context.params)
    address = record.repository.address_of(path)
    known, without = manifests(path, address, backup.selector.streams)
    saved = await saved_definitions(context, account)
    results = await session.run(
        lambda js: hold(js, path, known, record, placement, saved=saved, check=context.check_mode)
    )
    warnings = tuple(_warning(one) for one in results if one.deleted or one.status == "failed")
    streams = [_held(one) for one in results]
    return Outcome(
        any(one.changed for one in results),
        {"path": address, "account": account, "streams": streams},
        warnings=(*backup.warnings, *warnings, *(note for one in results for note in one.warnings), *without),
        sentence=sentences.hold_sentence(streams),
    )


def _warning(one: Held) -> Note:
    if one.status == "failed":
        text = f"stream {one.stream} could not be put on hold: {one.reason}"
        return Note("stream_skipped", text, cause="not_held", stream=one.stream)
    return Note("data_lost", f"stream {one.stream}: {one.reason}.", cause="recreated_empty", stream=one.stream)


def _held(one: Held) -> Json:
    values = dataclasses.asdict(one)
    del values["changed"], values["warnings"], values["expiry"]
    return {**values, **one.expiry}
