# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Evacuation of servers: plan, refuse or act, then wait for the proof that other servers have everything."""

from __future__ import annotations

import contextlib
import typing as t

from .._base.notes import Note
from .._base.text import streams_or_consumers
from .._cluster.changes import requests
from .._cluster.changes.evacuation import (
    Had,
    Leaving,
    by_account,
    by_steps,
    held_up,
    not_proven,
    plan_evacuation,
    remember,
    sources_at_risk,
    steered,
    to_move,
    touched,
    under_way,
    with_updates,
)
from .._cluster.changes.mover import TRIAL, Mover
from .._cluster.changes.plan import Plan, reasons_of, some_of
from .._cluster.changes.wait import Progress, progress, watch_until
from .._cluster.errors import NotWholeError
from .._cluster.findings.disks import check_disk, hindrance, went_off_meanwhile, writes_stopped
from .._cluster.picture.inventory import Inventory, lists_its_streams
from .._cluster.picture.model import Picture, Server, Stream
from .._cluster.sources_at_risk import warn_of_sources
from .._cluster.watch import Watch
from .._nats.api import JetStream
from .._nats.errors import NatsError, OptionsError, PermissionDeniedError
from .._nats.replicas import peer_id
from .._nats.subjects import may_publish
from .argspec import ArgumentSpec
from .module import Context, Outcome
from .shared.cluster import changing, server_name, wait_options
from .shared.inventory import HOLDINGS, account_api, account_options, identify, inventory_of
from .shared.membership import (
    check_leader,
    left_degraded,
    not_a_member,
    progress_values,
    server_named,
    settled,
    show_progress,
)
from .shared.sentences import stream_count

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
    """`jetstream_peer_evacuate`."""
    names = _names(context)
    async with changing(context) as watch:
        picture = await settled(watch)
        named, targets, non_members = _resolve(picture, names)
        everything = not context.params["only_copies"]
        if not any(one.peer in {server.peer for server in picture.servers} for one in named):
            check_leader(picture)
            return Outcome(False, _values(context, Plan(named[0], False), named, []), warnings=non_members)
        leaving = [(one, await inventory_of(context, picture, one.peer)) for one in targets or named[:1]]
        peers = {one.peer for one, _inventory in leaving}
        accounts = await identify(context, picture.accounts)
        given = list(map(accounts.of_login, accounts.logins))
        plan = plan_evacuation(picture, leaving, everything=everything, accounts=given)
        moved = to_move(picture, peers, everything=everything)
        streams, at_risk = [stream.label for stream in moved], sources_at_risk(picture, moved)
        values = {**_values(context, plan, named, streams), "sources_at_risk": at_risk}
        warnings = (*non_members, *plan.warnings, *warn_of_sources(at_risk))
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
        raise OptionsError("peers is empty. List the servers to evacuate.")
    return names


def _resolve(picture: Picture, names: list[str]) -> tuple[list[Server], list[Server], tuple[Note, ...]]:
    """The servers with these names, each once; the members among them; and a warning for each other name."""
    found = {name: server_named(picture, name) or Server(peer_id(name), name) for name in names}
    members = picture.meta.members if picture.meta else frozenset()
    named = list({one.peer: one for one in found.values()}.values())
    non_members = tuple(not_a_member(name, picture) for name, one in found.items() if one.peer not in members)
    return named, [one for one in named if one.peer in members], non_members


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
    async with contextlib.AsyncExitStack() as stack:
        mover = Mover(watch, targets, Accounts(context, picture, stack).api, everything=not params["only_copies"])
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
        await requests.evacuate_server(watch, target)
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
        return reasons_of({**self.unproven, **self.state.pending}) or "the move is in progress"

    def why_not(self, picture: Picture, finished: bool) -> str:
        """Why it is not proven that the server is empty; nothing if it is."""
        target = self._target
        if not finished:
            cause = hindrance(picture, picture.alive)
            go_on = f"{cause} Then run again." if cause else f"Run again to keep waiting. {check_disk(target)}"
            left = "streams or consumers" if self.left is None else streams_or_consumers(self.left)
            return (
                f"The evacuation of {target.label} did not finish within {self._params['wait_timeout']:g} s. The "
                f"server still hosts {left}: {self._reasons()}. {go_on} Do not remove {target.label} yet."
            )
        if self._stopped:
            return went_off_meanwhile(target, reasons_of(self.unproven))
        if self._stuck:
            return (
                f"The evacuation of {target.label} started but cannot finish: {self._reasons()}. "
                f"{hindrance(picture, picture.alive)} Then run again. Do not remove {target.label} yet."
            )
        if target.alive and self.left != 0:
            return (
                f"Cannot confirm that {target.label} is empty. JetStream is disabled on it, so its streams cannot "
                f"be listed or moved. Stored only on this server: {some_of(self._silent) or 'unknown'}. Restart "
                "JetStream on it, then run again."
            )
        return ""


# ------------------------------------------------------------
# Empties live servers stream by stream: connections of the accounts, and a check of permissions before it begins.


class Accounts:
    """The JetStream APIs of accounts by their names, each opened when it is first needed."""

    def __init__(self, context: Context, picture: Picture, stack: contextlib.AsyncExitStack) -> None:
        self._context, self._names = context, picture.accounts
        self._stack = stack
        self._opened: dict[str, JetStream] = {}

    async def api(self, account: str) -> JetStream:
        """The API of an account that has an entry in `accounts`."""
        if account not in self._opened:
            name = (await identify(self._context, self._names)).login_of(account)
            given = account_options(self._context)[name]
            self._opened[account] = await self._stack.enter_async_context(account_api(name, given))
        return self._opened[account]


def _require(api: JetStream, subjects: t.Iterable[str]) -> None:
    for subject in subjects:
        if not may_publish(api.permissions, subject):
            raise PermissionDeniedError(
                f"This user has no permission to publish to {subject}. Grant it (see docs/permissions.md), then run "
                "again. Nothing was changed."
            )


async def require_rights(
    context: Context, watch: Watch, picture: Picture, targets: t.Sequence[Server], *, everything: bool
) -> None:
    """Ask the servers for the permissions of the users, before anything is changed. Raises PermissionDeniedError.

    If a server does not report permissions, the run continues.
    """
    system = JetStream(watch.system.connection)
    await system.user_info()
    peers = {one.peer for one in targets}
    if not by_steps(picture, peers, everything=everything):
        _require(system, ["$JS.API.SERVER.EVACUATE"])
        return
    streams = to_move(picture, peers, everything=everything)
    if any(len(one.group.peers) > 1 for one in streams) and everything:
        _require(system, ["$JS.API.ACCOUNT.STREAM.MOVE.ACCOUNT.STREAM"])
    keys = with_updates(picture, peers, everything=everything)
    raised = {one.label for one in steered(picture, peers) if everything}
    raised |= {one.label for one in streams if one.declared or one.group.peers <= peers}
    streams = [one for one in streams if (one.account, one.name) in keys]
    async with contextlib.AsyncExitStack() as stack:
        accounts = Accounts(context, picture, stack)
        for account in sorted(by_account(picture, peers, everything=everything)):
            api = await accounts.api(account)
            for stream in streams:
                if stream.account == account:
                    _require(api, _subjects(api, stream, raised=stream.label in raised))


def _subjects(api: JetStream, stream: Stream, *, raised: bool) -> t.Iterator[str]:
    """The subjects that are needed to give the consumers of a stream more replicas, and the stream if `raised`."""
    yield f"{api.prefix}.CONSUMER.CREATE.{stream.name}.{TRIAL}"
    if raised:
        for verb in ("INFO", "UPDATE", "LEADER.STEPDOWN"):
            yield f"{api.prefix}.STREAM.{verb}.{stream.name}"
    for consumer in stream.consumers:
        if consumer.durable:
            for verb in ("INFO", "CREATE", "LEADER.STEPDOWN"):
                yield f"{api.prefix}.CONSUMER.{verb}.{stream.name}.{consumer.name}"


def evacuation_sentence(outcome: Outcome, check: bool) -> str:
    """Of jetstream_peer_evacuate."""
    server, streams = server_name(outcome.values), outcome.values.get("streams") or ()
    if not streams:
        return f"Nothing to move from {server}."
    if check:
        return f"Would move {stream_count(streams)} from {server}."
    # Without a wait the servers still work on it.
    return f"{'Moved' if 'left' in outcome.values else 'Started moving'} {stream_count(streams)} from {server}."
