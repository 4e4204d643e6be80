# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The verbs of the family `undo`."""

from __future__ import annotations

import datetime

from ..restore import restore
from ..verbs import verb
from .keys import restore_keys
from .merge import merge_account
from .pipeline import Pipeline

VERBS = {}
_MODES = ("full", "incremental")
_PARTS = (*[{}] * 8, {"subjects": ["*.a", "$KV.*.a"]}, {"exclude_subjects": ["*.b", "$KV.*.b"]})


@verb(7, VERBS, mode=_MODES, redeliver=(False, False, True), only_hit=(False, False, True), part=_PARTS)
async def merge(twins, mode, redeliver, only_hit, part):
    if mode == "incremental":
        await twins.backup(mode)
    await twins.both(twins.case.middle)
    await twins.moment()
    backup = await twins.backup(mode)
    twins.at_backup = backup.memories
    await twins.both(twins.case.late)
    await twins.suffer_accidents()
    await twins.go_on(twins.case.away)
    hit = {"streams": sorted({one["stream"] for one in twins.case.losses})} if only_hit and twins.case.losses else {}
    await merge_account(twins, backup, {"redeliver": redeliver, **hit, **part})


@verb(
    2,
    VERBS,
    mode=_MODES,
    to=("set", "moment", "moment between sets"),
    chosen=([">"], [">"], ["*"], ["a"], ["a", "d.*"], ["d.>", "new", "b"]),
    prune=(False, True),
)
async def keys(twins, stream, mode, to, chosen, prune):
    earlier = await twins.backup(mode)
    await twins.both(twins.case.middle)
    which = {"set": (earlier := await twins.backup(mode)).result["set"]} if to == "set" else {}
    await twins.moment()
    which = which or {"before": f"{datetime.datetime.now(datetime.timezone.utc):%Y-%m-%dT%H:%M:%S.%fZ}"}
    await twins.alone(twins.case.late)
    if to == "moment between sets":
        await twins.backup(mode)
    await twins.suffer_accidents()
    if stream in earlier.saved:
        await restore_keys(twins, stream, earlier, {"keys": chosen, "prune": prune, **which})
    twins.part(twins.case.late + twins.case.losses)
    await twins.renew(twins.with_copies(twins.reborn) - twins.reborn.keys())


@verb(1, VERBS, mode=_MODES, deleted=(False, True))
async def pipeline(twins, line, mode, deleted):
    """The other streams of the account are at rest. They are judged as after any backup."""
    first, second = (Pipeline(app.system, line) for app in (twins.first, twins.second))
    await first.create()
    await second.create()
    await twins.both(twins.case.middle)
    async with second.running():
        if mode == "incremental":
            await twins.backup(mode, consistent=True)
        certain = await second.mark()
        backup = await twins.backup(mode, consistent=True)
    if deleted:
        await second.delete()
    await twins.suffer()
    await restore(twins, backup, "replace", set="latest", exclude=second.names)
    await second.restore(twins, first)
    await second.judge(twins, first, backup.result, certain)
