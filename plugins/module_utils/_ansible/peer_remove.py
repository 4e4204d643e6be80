# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Removal of a server from the meta group or from one stream: plan, check again, act, and wait for the replicas."""

from __future__ import annotations

import dataclasses
import functools
import typing as t

from .._base.changes import tracker
from .._base.notes import Note
from .._base.progress import meter
from .._base.text import count
from .._cluster import release_lines
from .._cluster.accounts import AccountIndex
from .._cluster.changes import requests
from .._cluster.changes.plan import Plan, reasons_of
from .._cluster.changes.removal import only_accepted, plan_removal, plan_stream_removal
from .._cluster.changes.wait import Progress, Targets, Unassigned, progress, watch_until
from .._cluster.errors import ClusterError, NotWholeError, RefusedError
from .._cluster.picture.inventory import Inventory
from .._cluster.picture.model import Picture, Server, Stream
from .._cluster.watch import Watch
from .._nats.errors import ApiError, NatsError, OptionsError, RequestTimeoutError
from .._nats.replicas import peer_id
from .argspec import ArgumentSpec
from .module import Context, Outcome
from .shared.cluster import (
    SILENT,
    changing,
    server_name,
    unless_cut_off,
    wait_options,
    wait_until_disconnected,
)
from .shared.inventory import HOLDINGS, account_api, account_options, identify, inventory_of
from .shared.membership import (
    check_leader,
    hopeless,
    left_degraded,
    member_names,
    not_a_member,
    not_whole,
    progress_values,
    server_named,
    settled,
    show_progress,
)
from .shared.sentences import cut

REMOVE = (
    HOLDINGS.merge(wait_options(300.0))
    .merge(SILENT)
    .merge(
        ArgumentSpec(
            {
                "peer": {"type": "str", "required": True, "aliases": ["server"]},
                "stream": {"type": "str"},
                "allow_online": {"type": "bool", "default": False},
                "accept_data_loss": {"type": "bool", "default": False},
                "accept_loss_of": {"type": "list", "elements": "str"},
                "require_spare": {"type": "bool", "default": False},
            }
        )
    )
)
_NOT_A_PEER, _NO_REPLACEMENT = 10040, 10075


class _MetaGroup:
    """The group that the server leaves by default."""

    diff_key = "members"

    def __init__(self, context: Context, watch: Watch) -> None:
        self._context, self._watch = context, watch
        self._params = context.params

    def target(self, picture: Picture) -> Server:
        """The server in `peer`. If nobody lists it, its id is computed from the name: streams may still have it."""
        wanted = str(self._params["peer"])
        return server_named(picture, wanted) or Server(peer_id(wanted), wanted)

    async def inventory(self, picture: Picture, target: Server) -> Inventory:
        """What would be lost with the server."""
        if all(one.peer != target.peer for one in picture.servers):
            return Inventory((), ())
        return await inventory_of(self._context, picture, target.peer)

    def plan(self, picture: Picture, target: Server, inventory: Inventory) -> Plan:
        accepted = None if self._params["accept_data_loss"] else self._params["accept_loss_of"]
        options = {name: self._params[name] for name in ("allow_online", "require_spare", "fenced")}
        options["accept_data_loss"] = self._params["accept_data_loss"] or accepted is not None
        plan = self._plan(picture, target, inventory, options)
        return plan if accepted is None else only_accepted(plan, inventory.unknown, accepted)

    def _plan(self, picture: Picture, target: Server, inventory: Inventory, options: dict[str, bool]) -> Plan:
        return plan_removal(picture, target, inventory, **options)

    def values(self, picture: Picture, without: str = "") -> dict[str, t.Any]:
        """The results that describe the group. `without`: the id of a server to leave out."""
        return {"members": member_names(picture, without)}

    def not_in_it(self, picture: Picture) -> Note:
        return not_a_member(self._params["peer"], picture)

    async def check_again(self, picture: Picture, target: Server, _inventory: Inventory) -> None:
        """The last check before the request. Raises RefusedError."""
        pause = release_lines.removal_pause(release_lines.oldest_line(picture)) - picture.watched
        with meter.waiting("Pausing before the removal, as this server version requires"):
            await self._watch.sleep(max(pause, 0.0))
        await requests.check_again(self._watch, picture, target, self._params["allow_online"], self._params["fenced"])

    async def send(self, _picture: Picture, target: Server) -> requests.Sent:
        return await requests.remove_server(self._watch, target)

    def waits(self) -> bool:
        """Whether there is anything to wait for after `send`."""
        return bool(self._params["wait"])

    def progress(self, picture: Picture, peer: str, targets: Targets) -> Progress:
        return progress(picture, peer, targets)


class _StreamGroup(_MetaGroup):
    """The replicas of the stream in the option `stream`."""

    diff_key = "peers"

    def __init__(self, context: Context, watch: Watch) -> None:
        super().__init__(context, watch)
        logins = account_options(context)
        if len(logins) != 1:
            raise OptionsError(
                "If stream is set, accounts must have exactly one entry, with credentials for the account that owns "
                "the stream. The module's own connection uses the system account."
            )
        self._owner, self._login = next(iter(logins.items()))

    def _account(self, picture: Picture) -> str:
        logins = {name: account_id for name, (account_id, _error) in self._context.logins.items()}
        return AccountIndex(picture.accounts, logins).of_login(self._owner)

    def _matching(self, picture: Picture) -> tuple[Stream, ...]:
        key = (self._account(picture), self._params["stream"])
        return tuple(one for one in picture.streams if (one.account, one.name) == key)

    def _stream(self, picture: Picture) -> Stream:
        for stream in self._matching(picture):
            return stream
        account = self._account(picture)
        known = sorted(stream.name for stream in picture.streams if stream.account == account)
        raise ClusterError(
            f"No live server has a replica of stream {self._params['stream']!r} in account {account}. Known streams: "
            f"{', '.join(known) or 'none'}.",
            error="stream_not_found",
        )

    def target(self, picture: Picture) -> Server:
        """After its removal from the cluster, only the stream may know the id of the server."""
        wanted = str(self._params["peer"])
        if wanted in self._stream(picture).group.peers:
            return server_named(picture, wanted) or Server(wanted, "")
        return super().target(picture)

    async def inventory(self, picture: Picture, target: Server) -> Inventory:
        """The owner is the only account that matters."""
        found = await inventory_of(self._context, picture, target.peer)
        return dataclasses.replace(found, unknown=tuple({self._stream(picture).account} & {*found.unknown}))

    def _plan(self, picture: Picture, target: Server, inventory: Inventory, options: dict[str, bool]) -> Plan:
        return plan_stream_removal(picture, target, self._stream(picture), inventory, **options)

    def values(self, picture: Picture, without: str = "") -> dict[str, t.Any]:
        replicas = [one for stream in self._matching(picture) for one in stream.group.replicas if one.peer != without]
        label = f"{self._account(picture)} > {self._params['stream']}"
        return {"stream": label, "members": sorted(one.name or one.peer for one in replicas)}

    def not_in_it(self, picture: Picture) -> Note:
        found = self.values(picture)
        servers = ", ".join(found["members"])
        text = f"{self._params['peer']!r} has no replica of {found['stream']}. Servers with a replica: {servers}."
        return Note("membership", text, cause="no_replica", account=self._owner, stream=self._params["stream"])

    async def check_again(self, picture: Picture, target: Server, inventory: Inventory) -> None:
        """The quorum of the stream counts too, so this plans again."""
        now = requests.continued(picture, await self._watch.look())
        plan = self.plan(now, now.server(target.peer) if target.peer in now.alive else target, inventory)
        dataclasses.replace(plan, arithmetic=requests.CHANGED).check()

    async def send(self, picture: Picture, target: Server) -> requests.Sent:
        stream = self._stream(picture)
        takes_id = release_lines.stream_peer_takes_id(release_lines.oldest_line(picture))
        name = target.peer if takes_id or not target.name else target.name
        what = f"removal of {target.label} from {stream.label}"
        async with account_api(self._owner, self._login) as api:
            try:
                await api.call(f"STREAM.PEER.REMOVE.{stream.name}", {"peer": name}, what=what)
            except RequestTimeoutError:
                return requests.Sent(True, "no response")  # the wait reads the result back; it is not sent twice
            except ApiError as exc:
                if exc.err_code == _NOT_A_PEER:
                    return requests.Sent(False, exc.message)
                if exc.err_code == _NO_REPLACEMENT:
                    why = f"{exc.message}. Add a server that matches the stream's placement, then run again."
                    raise RefusedError(why, error="no_spare") from exc
                raise
        tracker.record()
        return requests.Sent(True, "success")

    def waits(self) -> bool:
        return True

    def progress(self, picture: Picture, peer: str, targets: Targets) -> Progress:
        """Without `wait`, only what still lists the server is pending."""
        own = dataclasses.replace(picture, streams=self._matching(picture))
        found = progress(own, peer, targets)
        awaited = {one.label for one in own.groups() if self._params["wait"] or peer in one.group.peers}
        return dataclasses.replace(found, pending={key: why for key, why in found.pending.items() if key in awaited})


async def remove(context: Context) -> Outcome:
    """`jetstream_peer_remove`."""
    async with changing(context) as watch:
        group = (_StreamGroup if context.params["stream"] else _MetaGroup)(context, watch)
        picture = await settled(watch)
        await identify(context, picture.accounts)
        silent = {group.target(picture).peer}
        if not hopeless(picture) and await wait_until_disconnected(context, watch, picture, silent):
            picture = await settled(watch)
        target = group.target(picture)
        inventory = await group.inventory(picture, target)
        plan = await unless_cut_off(context, picture, group.plan(picture, target, inventory), [target.peer])
        before = group.values(picture)
        values = {**plan.values(), "unknown": list(inventory.unknown), **before}
        wait = functools.partial(_wait_whole, context, watch, group, plan)

        def outcome(changed: bool, warnings: tuple[Note, ...], failure: NatsError | None = None) -> Outcome:
            diff = {"before": {group.diff_key: before["members"]}, "after": {group.diff_key: values["members"]}}
            return Outcome(changed, values, diff, warnings, failure)

        if not plan.needed:
            check_leader(picture)
            if context.params["wait"] and group.progress(picture, target.peer, {}).pending and not context.check_mode:
                # An earlier run may have removed it and then ended early. So this run waits in its place.
                values.update(await wait(changed=False))
            return outcome(False, (group.not_in_it(picture), *left_degraded(values)))
        plan.check()
        values.update(group.values(picture, target.peer))
        if context.check_mode:
            return outcome(True, plan.warnings)
        await group.check_again(picture, target, inventory)
        sent = await group.send(picture, target)
        warnings = plan.warnings
        if not sent.changed:
            warnings += (
                Note(
                    "membership",
                    f"A concurrent run already removed the server: {sent.answer}.",
                    cause="removed_meanwhile",
                ),
            )
        try:
            values.update(await wait(changed=sent.changed) if group.waits() else {})
        except NotWholeError:
            raise
        except NatsError as exc:
            # The removal is done, although the wait failed.
            return outcome(sent.changed, warnings, exc)
        return outcome(sent.changed, (*warnings, *left_degraded(values)))


async def _wait_whole(
    context: Context, watch: Watch, group: _MetaGroup, plan: Plan, *, changed: bool
) -> dict[str, t.Any]:
    """Wait until all replicated items are whole on live members. Returns values of the result. Raises NotWholeError."""
    state: list[Progress] = []
    targets: Targets = {}
    unassigned = Unassigned(watch.clock)

    def done(picture: Picture) -> bool:
        peer = plan.target.peer
        state[:] = [group.progress(picture, peer, targets).excuse(unassigned.reasons(picture, peer))]
        show_progress(state[0].pending)
        return not state[0].pending and bool(picture.meta and picture.meta.leader)

    picture, finished = await watch_until(
        watch, done, timeout=context.params["wait_timeout"], interval=context.params["wait_interval"]
    )
    values = {**progress_values(state[0]), **group.values(picture, plan.target.peer)}
    if not finished:
        advice = release_lines.stalled_by_leader(picture) or "Check the server logs, and run jetstream_cluster_info."
        ghost = (
            ""
            if context.params["stream"]
            else " If a stream still lists the removed server, set the stream option to remove it from that stream."
        )
        raise NotWholeError(
            f"Removed {plan.target.label}, but {not_whole(state[0].pending)} after {context.params['wait_timeout']:g} "
            f"s: {reasons_of(state[0].pending)}. {advice} Run again to keep waiting.{ghost}",
            changed=changed,
            values={**plan.values(), **values},
        )
    return values


def removal_sentence(outcome: Outcome, check: bool) -> str:
    """Of jetstream_peer_remove."""
    values = outcome.values
    server, group = server_name(values), f"stream {cut(values['stream'])}" if values.get("stream") else "the meta group"
    if not outcome.changed:
        return f"{server} is not a member of {group}. Nothing was removed."
    done = f"{'Would remove' if check else 'Removed'} {server} from {group}."
    return f"{done} The group {'would have' if check else 'has'} {count(len(values['members']), 'member')} left."
