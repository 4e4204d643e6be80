# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The verbs of the family `sites`. Each begins with the streams at A, and without mirrors."""

from __future__ import annotations

import copy

from ..verbs import verb
from .mirrors import rejoin, set_up, sync
from .promotion import promote

VERBS = {}
_STORING = ("publish", "count", "schedule", "batch", "kv", "objects")


@verb(2, VERBS, synced=(False, True))
async def switch(twins, synced):
    await _begin(twins)
    if synced:
        await sync(twins)
    await _wind_up(twins)
    await promote(twins, "switch")


@verb(3, VERBS, origin=("alive", "killed", "cut"))
async def failover(twins, origin):
    """`origin`: it lives, it is killed, or its link is cut some steps before it is killed."""
    await _begin(twins)
    synced = await sync(twins)
    if origin == "alive" or not synced:
        await _wind_up(twins)
        await promote(twins, "failover")
        return
    second, late = twins.second, twins.case.late
    await _delete_what_was_deleted(twins, synced)
    before = second.pictures
    if origin == "killed":
        # The mirrors still get new messages. Of all else that happens now, they never learn.
        await twins.both([step for step in late if step["do"] in _STORING])
        late = [step for step in late if step["do"] not in _STORING]
        await twins.each(lambda app: app.wait_for_timers())
    await _wind_up(twins)
    if origin == "cut":
        second.system.link.cut()
        second.cut_off, second.mirrored = second.mirrored, set()
    reached, memories = second.pictures, copy.deepcopy(second.memories)
    second.dying = True
    await twins.alone(late)
    second.memories, second.dying = memories, False
    await second.system.kill()
    await promote(twins, "failover", reached=reached, synced=before)


@verb(4, VERBS, origin=("switched", "alive", "killed", "cut"))
async def failback(twins, origin):
    await (switch(twins, synced=False) if origin == "switched" else failover(twins, origin))
    await twins.drain()
    if not twins.moves:
        return
    await twins.both(twins.case.away)
    await rejoin(twins)
    await sync(twins)
    await _wind_up(twins)
    await promote(twins, "switch")


async def _begin(twins):
    await set_up(twins)
    await twins.both(twins.case.middle)


async def _wind_up(twins):
    """A schedule that is about to fire when the streams move. Whichever site fires it, it fires once."""
    for name, picture in twins.second.pictures.items():
        if picture.config.get("allow_msg_schedules") and name in twins.second.mirrored:
            text = f"due-{twins.moves}"
            await twins.both([{"do": "schedule", "stream": name, "key": "b", "text": text, "soon": True}])


async def _delete_what_was_deleted(twins, states):
    """The remedy for a mirror that the status calls `purged`."""
    second = twins.second
    for name in [name for name, state in states.items() if state == "purged"]:
        mirror = await second.system.other.picture(name)
        for seq in mirror.messages.keys() - second.pictures[name].messages.keys():
            await second.system.other.ask(f"STREAM.MSG.DELETE.{name}", {"seq": seq, "no_erase": True})
