# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Evacuation of a server: plan, refuse or act, then wait for the proof that other servers have everything."""

from __future__ import annotations

import typing as t

from ..._cluster.changes import actions
from ..._cluster.changes.evacuation import by_steps, held_up, plan_evacuation, to_move, under_way
from ..._cluster.changes.plan import Plan, listing
from ..._cluster.changes.proof import Had, not_proven, remember
from ..._cluster.changes.wait import Progress, progress, until
from ..._cluster.errors import NotWholeError
from ..._cluster.findings.disks import check_disk, hindrance, went_off_meanwhile, writes_stopped
from ..._cluster.picture.inventory import Inventory, lists_its_streams
from ..._cluster.picture.model import Picture
from ..._cluster.watch import Watch
from ..._nats.errors import NatsError
from ..argspec import ArgumentSpec
from ..module import Context, Outcome
from .accounts import HOLDINGS, account_options, changing, inventory_of, wait_options
from .move import moving, require_rights
from .remove import (
    check_leader,
    left_degraded,
    not_a_member,
    picture_and_target,
    plan_for_unknown,
    progress_values,
    reasons_of,
    show_progress,
)

EVACUATE = HOLDINGS.merge(wait_options(600.0)).merge(
    ArgumentSpec(
        {
            "peer": {"type": "str", "required": True, "aliases": ["server"]},
            "only_copies": {"type": "bool", "default": False},
        }
    )
)


async def evacuate(context: Context) -> Outcome:
    """C(jetstream_peer_evacuate)."""
    async with changing(context) as watch:
        picture, target = await picture_and_target(context, watch)
        if target is None:
            check_leader(picture)
            return Outcome(False, plan_for_unknown(context).values(), warnings=(not_a_member(context, picture),))
        inventory = await inventory_of(context, picture, target.peer)
        everything = not context.params["only_copies"]
        given = [picture.accounts.get(name, name) for name in account_options(context)]
        plan = plan_evacuation(picture, target, inventory, everything=everything, accounts=given)
        streams = [stream.label for stream in to_move(picture, target.peer, everything=everything)]
        values = {**plan.values(), "streams": streams}
        if not plan.needed:
            plan.check()
            warnings = plan.warnings
            if picture.meta and target.peer not in picture.meta.members:
                warnings = (not_a_member(context, picture),)
            return Outcome(False, values, warnings=warnings)
        plan.check()
        changed = not under_way(picture, target.peer)
        diff = {"before": {"streams": streams}, "after": {"streams": []}} if changed else None
        await require_rights(context, watch, picture, plan, everything=everything)
        if context.check_mode:
            return Outcome(changed, values, diff, plan.warnings)
        if by_steps(picture, everything=everything):
            return await _by_steps(context, watch, picture, plan, values, diff)
        # If an evacuation is already running, this does no harm. It also includes what a move of single streams leaves.
        await actions.evacuate_server(watch, target)
        warnings = plan.warnings
        try:
            if context.params["wait"]:
                values.update(await _Emptying(context, plan, picture, inventory).wait(watch, changed=changed))
            warnings += left_degraded(values)
        except NotWholeError:
            raise
        except NatsError as exc:
            return Outcome(changed, values, diff, warnings, exc)
        return Outcome(changed, values, diff, warnings)


async def _by_steps(
    context: Context,
    watch: Watch,
    picture: Picture,
    plan: Plan,
    values: dict[str, t.Any],
    diff: dict[str, t.Any] | None,
) -> Outcome:
    """Move streams one by one. The module does each step itself, so it always waits for the end."""
    params = context.params
    async with moving(context, watch, picture, plan, everything=not params["only_copies"]) as mover:
        try:
            after = await mover.run(picture, timeout=params["wait_timeout"], interval=params["wait_interval"])
        except NotWholeError:
            raise
        except NatsError as exc:
            return Outcome(mover.changed, values, diff if mover.changed else None, plan.warnings, exc)
    server = after.server(plan.target.peer)
    values.update(left=server.streams + server.consumers, unproven={})
    return Outcome(mover.changed, values, diff if mover.changed else None, plan.warnings)


class _Emptying:
    """The wait until a server is empty. The first picture and the inventory show what it had."""

    def __init__(self, context: Context, plan: Plan, before: Picture, inventory: Inventory) -> None:
        self._params = context.params
        self._plan = plan
        self._peer = plan.target.peer
        self._had: Had = remember({}, before, self._peer)
        # If the server did not list its streams at the start, other sources say what it has.
        self._listed = lists_its_streams(before, self._peer)
        self._silent = [one.label for one in inventory.unseen]
        dated = plan.target.alive and inventory.as_of is not None and not self._silent
        self._unknown = not self._listed and bool(inventory.unknown or dated)
        self._targets: dict[str, int] = {}
        self._state = Progress({}, {}, 0)
        self._unproven: dict[str, str] = {}
        self._stopped = self._stuck = False
        self._left: int | None = None

    def _done(self, picture: Picture) -> bool:
        waiting = held_up(picture, self._peer)
        self._state = progress(picture, self._peer, self._targets).excuse(waiting)
        self._had = remember(self._had, picture, self._peer)
        self._unproven = {
            label: why
            for label, why in not_proven(self._had, picture, self._peer).items()
            if label not in waiting and label not in self._state.excused
        }
        show_progress({**self._unproven, **self._state.pending})
        server = picture.server(self._peer)
        self._stopped = self._listed and server.alive and not server.jetstream
        lists = lists_its_streams(picture, self._peer)
        if lists:
            self._left = server.streams + server.consumers
        else:
            self._left = None if self._unknown else len({*self._unproven, *self._silent})
        moving = any(item.group.desired and item.label not in waiting for item in picture.groups())
        # A dead server may come back meanwhile. One that falls silent proves nothing.
        empty = (lists or not self._listed) and not self._unproven and not (lists and self._left)
        done = empty and not self._state.pending and not moving
        self._stuck = not done and writes_stopped(picture)
        return done or self._stopped or self._stuck

    async def wait(self, watch: Watch, *, changed: bool) -> dict[str, t.Any]:
        """The result's values, or NotWholeError."""
        picture, finished = await until(
            watch, self._done, timeout=self._params["wait_timeout"], interval=self._params["wait_interval"]
        )
        values = {**progress_values(self._state), "left": self._left, "unproven": self._unproven}
        why = self._why_not(picture, finished)
        if why:
            raise NotWholeError(why, changed=changed, values={**self._plan.values(), **values})
        return values

    def _reasons(self) -> str:
        return reasons_of({**self._unproven, **self._state.pending}) or "they are being moved"

    def _why_not(self, picture: Picture, finished: bool) -> str:
        """Why it is not proven that the server is empty; nothing if it is."""
        target = self._plan.target
        if not finished:
            cause = hindrance(picture, picture.alive)
            go_on = (
                f"{cause} Then run this again." if cause else f"Run this again to go on waiting. {check_disk(target)}"
            )
            count = "an unknown number of" if self._left is None else self._left
            return (
                f"The evacuation of {target.label} is not finished after {self._params['wait_timeout']:g} s. It still"
                f" has {count} streams and consumers: {self._reasons()}. {go_on} Do not remove {target.label} yet."
            )
        if self._stopped:
            return went_off_meanwhile(target, reasons_of(self._unproven))
        if self._stuck:
            return (
                f"The evacuation of {target.label} has begun and cannot end: {self._reasons()}."
                f" {hindrance(picture, picture.alive)} Then run this again. Do not remove {target.label} yet."
            )
        if target.alive and self._left != 0:
            return (
                f"It is not proven that {target.label} is empty. Its JetStream is off, so it does not list its streams"
                f" and nothing moves off it. What only it has: {listing(self._silent) or 'not known'}. Start its"
                " JetStream again, then run this again."
            )
        return ""
