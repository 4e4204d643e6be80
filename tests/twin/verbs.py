# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The verbs of the family `backups`. To add one, add a function: cases draw from all of them.

A verb begins when both twins have played `early`. It ends when the application can go on against both.
"""

from __future__ import annotations

import dataclasses
import datetime

from servers.binaries import nats_server

from .case import Fault
from .losses import everything_gone
from .picture import filters_of, matches, origins
from .restore import restore

VERBS = {}
_ON_CONFLICT = ("replace", "replace", "replace", "fail", "skip", "replace_empty")


def verb(weight, table=None, **choices):
    """`weight`: how often it is drawn. `table`: that of its family. `choices`: the values of each of its arguments."""

    def register(function):
        (VERBS if table is None else table)[function.__name__] = (function, weight, choices)
        return function

    return register


@verb(3, on_conflict=_ON_CONFLICT)
async def full_backup(twins, on_conflict):
    await twins.both(twins.case.middle)
    backup = await twins.backup("full")
    await twins.alone(twins.case.late)
    await twins.suffer()
    await restore(twins, backup, on_conflict, set="latest")


@verb(3, on_conflict=_ON_CONFLICT, later_set=(False, False, True))
async def increment(twins, on_conflict, later_set):
    await twins.backup("incremental")
    await twins.both(twins.case.middle)
    backup = await twins.backup("incremental")
    await twins.alone(twins.case.late)
    if later_set:
        await twins.backup("incremental")
    await twins.suffer()
    await restore(twins, backup, on_conflict, set=backup.result["set"])


@verb(3, on_conflict=_ON_CONFLICT)
async def moment(twins, on_conflict):
    earlier = await twins.backup("incremental")
    await twins.both(twins.case.middle)
    then = await twins.moment()
    before = f"{datetime.datetime.now(datetime.timezone.utc):%Y-%m-%dT%H:%M:%S.%fZ}"
    await twins.alone(twins.case.late)
    later = await twins.backup("incremental")
    await twins.suffer()
    await restore(twins, then.between(earlier, later), on_conflict, before=before)
    await _resume_again(twins, earlier, then)


async def _resume_again(twins, earlier, then):
    """Consumers come back as in the earlier increment. The operator ends the pauses that had ended by the moment."""
    for name in (name for name in then.pictures if name in twins.second.pictures):
        for consumer, info in earlier.pictures[name].consumers.items():
            if info.get("paused") and not then.pictures[name].consumers.get(consumer, info).get("paused"):
                await twins.second.do({"do": "resume", "stream": name, "consumer": consumer})


@verb(1, mode=("full", "incremental"))
async def without_copies(twins, mode):
    """Everything is gone, and mirrors and sourcing streams are given up. The first twin deletes its own."""
    await twins.backup(mode)
    await twins.both(twins.case.middle)
    backup = await twins.backup(mode)
    await everything_gone(twins, "")
    await twins.second.look()
    copies = [name for name, picture in backup.pictures.items() if origins(picture.config)]
    await twins.first.give_up(copies)
    pictures = {name: picture for name, picture in backup.pictures.items() if name not in copies}
    await restore(twins, dataclasses.replace(backup, pictures=pictures), "fail", set="latest", exclude=copies)


@verb(1, mode=("full", "incremental"))
async def drill(twins, mode):
    await twins.backup(mode)
    await twins.both(twins.case.middle)
    backup = await twins.backup(mode)
    options = {"path": twins.host.source, "moments": 2, "server_binary": str(nats_server(twins.case.version))}
    result = await twins.module("jetstream_backup_drill", options, connects=False)
    if not backup.saved:
        if result.get("error") != "path_not_backup":
            raise Fault("drill_untrue", f"the set has no backup, and the drill says: {result.get('msg')}")
        return
    if not result.get("passed"):
        raise Fault("drill_failed", [one for one in result.get("streams", ()) if not one["identical"]] or result)
    drilled = {one["stream"]: one for one in result["streams"] if not one.get("moment")}
    for name in backup.saved:
        picture, entry = backup.pictures[name], drilled.get(name)
        # A message that no consumer of a queue waits for does not come back, and the drill has to count it.
        count = entry and entry["messages"] + min(entry["gone"], _unwanted(backup, name))
        if not entry or (count != len(picture.messages) and name not in backup.ticked):
            raise Fault("drill_untrue", f"it read {count} messages of {name}, which has {len(picture.messages)}")


def _unwanted(backup, name):
    picture = backup.pictures[name]
    readers = [(filters_of(info["config"]), backup.memories[name, one]) for one, info in picture.consumers.items()]
    return picture.queue and sum(
        all(
            not matches(filters, one.subject) or seq <= memory.start or seq in memory.finished
            for filters, memory in readers
        )
        for seq, one in picture.messages.items()
    )
