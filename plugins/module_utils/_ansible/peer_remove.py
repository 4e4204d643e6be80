# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Removal of a server: plan, refuse or act, then wait until all streams are whole."""

from __future__ import annotations

import typing as t

from .._base.progress import meter
from .._base.text import count
from .._cluster import release_lines
from .._cluster.changes import requests
from .._cluster.changes.plan import Plan, Refusal, resolve
from .._cluster.changes.removal import plan_removal, plan_stream_removal
from .._cluster.changes.wait import Progress, progress, watch_until
from .._cluster.errors import ClusterError, NotWholeError, RefusedError
from .._cluster.picture.model import Consumer, Picture, Server, Stream
from .._cluster.watch import Watch
from .._nats.answers import peer_id
from .._nats.errors import ApiError, NatsError, OptionsError, RequestTimeoutError
from .argspec import ArgumentSpec
from .module import Context, Outcome
from .shared.cluster import (
    SILENT,
    changing,
    need_cluster,
    server_name,
    unless_cut_off,
    wait_options,
    wait_until_disconnected,
)
from .shared.inventory import HOLDINGS, account_api, account_options, inventory_of
from .shared.membership import (
    check_leader,
    hopeless,
    left_degraded,
    member_names,
    not_a_member,
    not_whole,
    progress_values,
    reasons_of,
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
                "require_spare": {"type": "bool", "default": False},
            }
        )
    )
)
_NOT_A_PEER = 10040


async def picture_and_target(context: Context, watch: Watch) -> tuple[Picture, Server | None]:
    """The result of `settled`, and the server in `peer`."""
    picture = await settled(watch)
    return picture, server_named(picture, str(context.params["peer"]))


def plan_for_unknown(context: Context) -> Plan:
    """The plan for a server that nobody lists. Its id is computed from the name, because streams may still have it."""
    wanted = str(context.params["peer"])
    return Plan(Server(peer_id(wanted), wanted), False)


async def remove(context: Context) -> Outcome:
    """`jetstream_peer_remove`."""
    async with changing(context) as watch:
        if context.params["stream"]:
            return await remove_from_stream(context, watch)
        picture, target = await picture_and_target(context, watch)
        if target and not hopeless(picture) and await wait_until_disconnected(context, watch, picture, {target.peer}):
            picture, target = await picture_and_target(context, watch)
        if target is None:
            plan = plan_for_unknown(context)
            check_leader(picture)
        else:
            plan = plan_removal(
                picture,
                target,
                await inventory_of(context, picture, target.peer),
                allow_online=context.params["allow_online"],
                accept_data_loss=context.params["accept_data_loss"],
                require_spare=context.params["require_spare"],
                fenced=context.params["fenced"],
            )
        plan = await unless_cut_off(context, picture, plan, [plan.target.peer])
        values = {**plan.values(), "members": member_names(picture)}
        if not plan.needed:
            check_leader(picture)
            unfinished = progress(picture, plan.target.peer, {}).pending
            if context.params["wait"] and unfinished and not context.check_mode:
                # An earlier run may have removed it and then ended early. So this run waits in its place.
                values.update(await _wait_whole(context, watch, plan, changed=False))
            return Outcome(
                False, values, _diff(values["members"], ""), (not_a_member(context.params["peer"], picture),)
            )
        plan.check()
        values["members"] = member_names(picture, plan.target.peer)
        diff = _diff(member_names(picture), plan.target.label)
        if context.check_mode:
            return Outcome(True, values, diff, plan.warnings)
        pause = release_lines.removal_pause(release_lines.oldest_line(picture)) - picture.watched
        with meter.waiting("Pausing before the removal, because this version of the server needs it"):
            await watch.sleep(max(pause, 0.0))
        await requests.check_again(
            watch, picture, plan.target, context.params["allow_online"], context.params["fenced"]
        )
        sent = await requests.remove_server(watch, plan.target)
        warnings = (
            plan.warnings
            if sent.changed
            else (*plan.warnings, f"Another run removed it at the same time: {sent.answer}.")
        )
        try:
            values.update(
                await _wait_whole(context, watch, plan, changed=sent.changed) if context.params["wait"] else {}
            )
            warnings += left_degraded(values)
        except NotWholeError:
            raise
        except NatsError as exc:
            # The removal is done, although the wait failed.
            return Outcome(sent.changed, values, diff, warnings, exc)
        return Outcome(sent.changed, values, diff, warnings)


def _diff(members: list[str], removed: str) -> dict[str, t.Any]:
    after = [name for name in members if name != removed]
    return {"before": {"members": members}, "after": {"members": after}}


async def _wait_whole(context: Context, watch: Watch, plan: Plan, *, changed: bool) -> dict[str, t.Any]:
    """Wait until all replicated items are whole on live members. Returns values of the result. Raises NotWholeError."""
    state: list[Progress] = []
    targets: dict[str, int] = {}

    def done(picture: Picture) -> bool:
        state.append(progress(picture, plan.target.peer, targets))
        del state[:-1]
        show_progress(state[0].pending)
        return not state[0].pending and bool(picture.meta and picture.meta.leader)

    picture, finished = await watch_until(
        watch, done, timeout=context.params["wait_timeout"], interval=context.params["wait_interval"]
    )
    values = progress_values(state[0])
    if not finished:
        advice = (
            release_lines.stalled_by_leader(picture) or "Read the logs of the servers, and run jetstream_cluster_info."
        )
        raise NotWholeError(
            f"{plan.target.label} was removed, but {not_whole(state[0].pending)} after"
            f" {context.params['wait_timeout']:g} s: {reasons_of(state[0].pending)}. {advice} Run this again to go on"
            " waiting. If a stream still lists the removed server, set the option stream.",
            changed=changed,
            values={**plan.values(), **values},
        )
    return values


# ------------------------------------------------------------
# Removal of a server from the peers of one stream.


def _owner(context: Context) -> str:
    """The account that owns the stream: the only entry of `accounts`."""
    names = list(account_options(context))
    if len(names) != 1:
        raise OptionsError(
            "If stream is set, accounts must have exactly one entry: the credentials of the account that owns the"
            " stream. The connection of the module itself is for the system account."
        )
    return names[0]


def _find(picture: Picture, account: str, name: str) -> Stream:
    account = picture.accounts.get(account, account)
    for stream in picture.streams:
        if (stream.account, stream.name) == (account, name):
            return stream
    known = sorted(stream.name for stream in picture.streams if stream.account == account)
    raise ClusterError(
        f"No live server has a copy of the stream {name!r} of {account}. Streams: {', '.join(known) or 'none'}.",
        error="stream_not_found",
    )


def _target(picture: Picture, stream: Stream, wanted: str) -> Server:
    """The server in `peer`. After its removal from the cluster, it may still be a peer of the stream."""
    found = resolve(picture, wanted)
    if isinstance(found, Refusal):
        raise RefusedError(found.why, error=found.word)
    if found is not None:
        return found
    peer = wanted if wanted in stream.group.peers else peer_id(wanted)
    return Server(peer, wanted if peer != wanted else "")


async def remove_from_stream(context: Context, watch: Watch) -> Outcome:
    """`jetstream_peer_remove` with `stream`."""
    params = context.params
    owner = _owner(context)
    picture = await watch.settle(counting=True)
    need_cluster(picture)
    stream = _find(picture, owner, params["stream"])
    target = _target(picture, stream, params["peer"])
    if await wait_until_disconnected(context, watch, picture, {target.peer}):
        picture = await watch.settle(counting=True)
        stream = _find(picture, owner, params["stream"])
        target = _target(picture, stream, params["peer"])
    plan = plan_stream_removal(
        picture,
        target,
        stream,
        await inventory_of(context, picture, target.peer),
        allow_online=params["allow_online"],
        accept_data_loss=params["accept_data_loss"],
        require_spare=params["require_spare"],
        fenced=params["fenced"],
    )
    plan = await unless_cut_off(context, picture, plan, [target.peer])
    peers = sorted(replica.name or replica.peer for replica in stream.group.replicas)
    values = {**plan.values(), "stream": stream.label, "members": peers}
    if not plan.needed:
        text = f"{params['peer']!r} has no replica of {stream.label}. Servers with a replica: {', '.join(peers)}."
        return Outcome(False, values, warnings=(text,))
    plan.check()
    diff = {"before": {"peers": peers}, "after": {"peers": [peer for peer in peers if peer != target.label]}}
    if context.check_mode:
        return Outcome(True, values, diff, plan.warnings)
    changed = await _send(context, picture, stream, target)
    values.update(await _wait(context, watch, plan, stream, changed))
    return Outcome(changed, values, diff, plan.warnings)


async def _send(context: Context, picture: Picture, stream: Stream, target: Server) -> bool:
    takes_id = release_lines.stream_peer_takes_id(release_lines.oldest_line(picture))
    name = target.peer if takes_id or not target.name else target.name
    what = f"removal of {target.label} from {stream.label}"
    owner = _owner(context)
    async with account_api(owner, account_options(context)[owner], picture.accounts) as api:
        try:
            await api.call(f"STREAM.PEER.REMOVE.{stream.name}", {"peer": name}, what=what)
        except RequestTimeoutError:
            return True  # the result is read back below; the request is not sent twice
        except ApiError as exc:
            if exc.err_code == _NOT_A_PEER:
                return False
            if exc.err_code == 10075:
                why = f"{exc.message}. Add a server that fits its placement, then run this again."
                raise RefusedError(why, error="no_spare") from exc
            raise
    return True


async def _wait(context: Context, watch: Watch, plan: Plan, stream: Stream, changed: bool) -> dict[str, t.Any]:
    """Wait until the stream no longer lists the server. With `wait`, also until it and its consumers are whole."""
    state: dict[str, str] = {}
    targets: dict[str, int] = {}
    peer, label = plan.target.peer, stream.label

    def done(picture: Picture) -> bool:
        now = progress(picture, peer, targets)
        streams = [one for one in picture.streams if one.label == label]
        items: list[Stream | Consumer] = [*streams, *(consumer for one in streams for consumer in one.consumers)]
        awaited = {item.label for item in items if context.params["wait"] or peer in item.group.peers}
        state.clear()
        state.update({key: why for key, why in now.pending.items() if key in awaited})
        meter.wait(f"{plan.target.label} is not replaced yet: {'; '.join(state.values())}" if state else "")
        return not state

    timeout = context.params["wait_timeout"]
    _picture, finished = await watch_until(watch, done, timeout=timeout, interval=context.params["wait_interval"])
    if not finished:
        reasons = "; ".join(f"{key}: {why}" for key, why in sorted(state.items()))
        raise NotWholeError(
            f"{plan.target.label} was removed from {label}, but that is not whole after {timeout:g} s: {reasons}.",
            changed=changed,
            values={**plan.values(), "pending": dict(state)},
        )
    return {"pending": {}}


def removal_sentence(outcome: Outcome, check: bool) -> str:
    """Of jetstream_peer_remove."""
    values = outcome.values
    server, group = server_name(values), f"stream {cut(values['stream'])}" if values.get("stream") else "the meta group"
    if not outcome.changed:
        return f"{server} is not in {group}. Nothing was removed."
    done = f"{'Would remove' if check else 'Removed'} {server} from {group}."
    return f"{done} It {'would have' if check else 'has'} {count(len(values['members']), 'member')} left."
