# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Evacuation of servers: plan, refuse or act, then wait for the proof that other servers have everything."""

from __future__ import annotations

import typing as t

from ..._cluster.changes import actions
from ..._cluster.changes.evacuation import (
    Leaving,
    by_steps,
    held_up,
    plan_evacuation,
    sources_at_risk,
    to_move,
    touched,
    under_way,
)
from ..._cluster.changes.plan import Plan, listing
from ..._cluster.changes.proof import Had, not_proven, remember
from ..._cluster.changes.wait import Progress, progress, watch_until
from ..._cluster.errors import NotWholeError
from ..._cluster.findings.disks import check_disk, hindrance, went_off_meanwhile, writes_stopped
from ..._cluster.picture.inventory import Inventory, lists_its_streams
from ..._cluster.picture.model import Picture, Server
from ..._cluster.sources_at_risk import warn_of_sources
from ..._cluster.watch import Watch
from ..._nats.answers import peer_id
from ..._nats.errors import NatsError, OptionsError
from ..argspec import ArgumentSpec
from ..module import Context, Outcome
from .accounts import HOLDINGS, account_options, changing, inventory_of, wait_options
from .move import moving, require_rights
from .remove import (
    check_leader,
    left_degraded,
    not_a_member,
    progress_values,
    reasons_of,
    server_named,
    settled,
    show_progress,
)

EVACUATE = HOLDINGS.merge(wait_options(600.0)).merge(
    ArgumentSpec(
        {
            "peer": {"type": "str", "aliases": ["server"]},
            "peers": {"type": "list", "elements": "str"},
            "only_copies": {"type": "bool", "default": False},
        },
        mutually_exclusive=(("peer", "peers"),),
        required_one_of=(("peer", "peers"),),
    )
)


async def evacuate(context: Context) -> Outcome:
    """C(jetstream_peer_evacuate)."""
    names = _names(context)
    async with changing(context) as watch:
        picture = await settled(watch)
        named, targets, strangers = _resolve(picture, names)
        everything = not context.params["only_copies"]
        if not any(one.peer in {server.peer for server in picture.servers} for one in named):
            check_leader(picture)
            return Outcome(False, _values(context, Plan(named[0], False), named, []), warnings=strangers)
        leaving = [(one, await inventory_of(context, picture, one.peer)) for one in targets or named[:1]]
        peers = {one.peer for one, _inventory in leaving}
        given = [picture.accounts.get(name, name) for name in account_options(context)]
        plan = plan_evacuation(picture, leaving, everything=everything, accounts=given)
        moved = to_move(picture, peers, everything=everything)
        streams, at_risk = [stream.label for stream in moved], sources_at_risk(picture, moved)
        values = {**_values(context, plan, named, streams), "sources_at_risk": at_risk}
        warnings = (*strangers, *plan.warnings, *warn_of_sources(at_risk))
        plan.check(values)
        if not plan.needed:
            return Outcome(False, values, warnings=warnings)
        stepwise = by_steps(picture, peers, everything=everything)
        changed = (stepwise and len(peers) > 1) or not all(
            under_way(picture, peer) for peer in _holders(picture, peers)
        )
        diff = {"before": {"streams": streams}, "after": {"streams": []}} if changed else None
        await require_rights(context, watch, picture, targets, everything=everything)
        planned = Outcome(changed, values, diff, warnings)
        if context.check_mode:
            return planned
        if stepwise:
            return await _by_steps(context, watch, picture, targets, planned)
        return await _by_servers(context, watch, picture, leaving, planned)


def _names(context: Context) -> list[str]:
    if context.params["peer"] is not None:
        return [str(context.params["peer"])]
    names = [name.strip() for name in context.params["peers"] or () if name and name.strip()]
    if not names:
        raise OptionsError("peers is empty. Name the servers to evacuate.")
    return names


def _resolve(picture: Picture, names: list[str]) -> tuple[list[Server], list[Server], tuple[str, ...]]:
    """The servers with these names, each once; the members among them; and a warning for each other name."""
    found = {name: server_named(picture, name) or Server(peer_id(name), name) for name in names}
    members = picture.meta.members if picture.meta else frozenset()
    named = list({one.peer: one for one in found.values()}.values())
    strangers = tuple(not_a_member(name, picture) for name, one in found.items() if one.peer not in members)
    return named, [one for one in named if one.peer in members], strangers


def _holders(picture: Picture, peers: set[str]) -> set[str]:
    """Those of the servers that may have something to give away; all if none is seen to."""
    return {peer for peer in peers if touched(picture, {peer}) or not lists_its_streams(picture, peer)} or peers


def _values(context: Context, plan: Plan, named: list[Server], streams: list[str]) -> dict[str, t.Any]:
    values = {**plan.values(), "streams": streams, "servers": [one.name or one.peer for one in named]}
    if context.params["peer"] is None:
        del values["peer"], values["server"]
    return values


async def _by_steps(
    context: Context, watch: Watch, picture: Picture, targets: list[Server], planned: Outcome
) -> Outcome:
    """Move streams one by one. The module does each step itself, so it always waits for the end."""
    params, values = context.params, dict(planned.values)
    failure = None
    async with moving(context, watch, picture, targets, everything=not params["only_copies"]) as mover:
        try:
            after = await mover.run(picture, timeout=params["wait_timeout"], interval=params["wait_interval"])
            servers = [after.server(one.peer) for one in targets]
            values.update(left=sum(one.streams + one.consumers for one in servers), unproven={})
        except NotWholeError:
            raise
        except NatsError as exc:
            failure = exc
    return Outcome(mover.changed, values, planned.diff if mover.changed else None, planned.warnings, failure)


async def _by_servers(context: Context, watch: Watch, picture: Picture, leaving: Leaving, planned: Outcome) -> Outcome:
    """Let the servers evacuate. If they do so already, that does no harm."""
    # A request can send a stream to a server whose request is over. Only one of them can take it, so twice is enough.
    for target, _inventory in [*leaving, *leaving[:-1]]:
        await actions.evacuate_server(watch, target)
    values, warnings = dict(planned.values), planned.warnings
    try:
        if context.params["wait"]:
            waits = [_Emptying(context, target, picture, inventory) for target, inventory in leaving]
            values.update(await _until_empty(context, watch, waits, planned))
        warnings += left_degraded(values)
    except NotWholeError:
        raise
    except NatsError as exc:
        return Outcome(planned.changed, values, planned.diff, warnings, exc)
    return Outcome(planned.changed, values, planned.diff, warnings)


async def _until_empty(context: Context, watch: Watch, waits: list[_Emptying], planned: Outcome) -> dict[str, t.Any]:
    """Wait until one look shows all servers empty. Returns values of the result. Raises NotWholeError."""

    def over(picture: Picture) -> bool:
        for one in waits:
            one.look(picture)
        show_progress({label: why for one in waits for label, why in {**one.unproven, **one.state.pending}.items()})
        return all(one.done for one in waits) or any(one.hopeless for one in waits)

    timeout, interval = context.params["wait_timeout"], context.params["wait_interval"]
    picture, finished = await watch_until(watch, over, timeout=timeout, interval=interval)
    pending = {label: why for one in waits for label, why in one.state.pending.items()}
    excused = {label: why for one in waits for label, why in one.state.excused.items() if label not in pending}
    counts = [one.left for one in waits if one.left is not None]
    values = {
        **progress_values(Progress(pending, excused, min(one.state.whole for one in waits))),
        "left": sum(counts) if len(counts) == len(waits) else None,
        "unproven": {label: why for one in waits for label, why in one.unproven.items()},
    }
    reasons = [one.why_not(picture, finished or one.done) for one in waits]
    if any(reasons):
        why = " ".join(filter(None, reasons))
        raise NotWholeError(why, changed=planned.changed, values={**planned.values, **values})
    return values


class _Emptying:
    """How far one server is from being empty. The first picture and the inventory show what it had."""

    def __init__(self, context: Context, target: Server, before: Picture, inventory: Inventory) -> None:
        self._params = context.params
        self._target = target
        self._peer = target.peer
        self._had: Had = remember({}, before, {self._peer})
        # If the server did not list its streams at the start, other sources say what it has.
        self._listed = lists_its_streams(before, self._peer)
        self._silent = [one.label for one in inventory.unseen]
        dated = target.alive and inventory.as_of is not None and not self._silent
        self._unknown = not self._listed and bool(inventory.unknown or dated)
        self._targets: dict[str, int] = {}
        self.state = Progress({}, {}, 0)
        self.unproven: dict[str, str] = {}
        self.done = self._stopped = self._stuck = False
        self.left: int | None = None

    @property
    def hopeless(self) -> bool:
        """Whether waiting does not help."""
        return self._stopped or self._stuck

    def look(self, picture: Picture) -> None:
        """Take in a new picture."""
        waiting = held_up(picture, self._peer)
        self.state = progress(picture, self._peer, self._targets).excuse(waiting)
        self._had = remember(self._had, picture, {self._peer})
        self.unproven = {
            label: why
            for label, why in not_proven(self._had, picture, {self._peer}).items()
            if label not in waiting and label not in self.state.excused
        }
        server = picture.server(self._peer)
        self._stopped = self._listed and server.alive and not server.jetstream
        lists = lists_its_streams(picture, self._peer)
        if lists:
            self.left = server.streams + server.consumers
        else:
            self.left = None if self._unknown else len({*self.unproven, *self._silent})
        moving = any(item.group.desired and item.label not in waiting for item in picture.groups())
        # A dead server may come back meanwhile. One that falls silent proves nothing.
        empty = (lists or not self._listed) and not self.unproven and not (lists and self.left)
        self.done = empty and not self.state.pending and not moving
        self._stuck = not self.done and writes_stopped(picture)

    def _reasons(self) -> str:
        return reasons_of({**self.unproven, **self.state.pending}) or "they are being moved"

    def why_not(self, picture: Picture, finished: bool) -> str:
        """Why it is not proven that the server is empty; nothing if it is."""
        target = self._target
        if not finished:
            cause = hindrance(picture, picture.alive)
            go_on = (
                f"{cause} Then run this again." if cause else f"Run this again to go on waiting. {check_disk(target)}"
            )
            count = "an unknown number of" if self.left is None else self.left
            return (
                f"The evacuation of {target.label} is not finished after {self._params['wait_timeout']:g} s. It still"
                f" has {count} streams and consumers: {self._reasons()}. {go_on} Do not remove {target.label} yet."
            )
        if self._stopped:
            return went_off_meanwhile(target, reasons_of(self.unproven))
        if self._stuck:
            return (
                f"The evacuation of {target.label} has begun and cannot end: {self._reasons()}."
                f" {hindrance(picture, picture.alive)} Then run this again. Do not remove {target.label} yet."
            )
        if target.alive and self.left != 0:
            return (
                f"It is not proven that {target.label} is empty. Its JetStream is off, so it does not list its streams"
                f" and nothing moves off it. What only it has: {listing(self._silent) or 'not known'}. Start its"
                " JetStream again, then run this again."
            )
        return ""
