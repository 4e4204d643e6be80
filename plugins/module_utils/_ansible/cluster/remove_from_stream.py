# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Removal of a server from the peers of one stream."""

from __future__ import annotations

import typing as t

from ..._cluster import release_lines
from ..._cluster.changes.plan import Plan, Refusal, resolve
from ..._cluster.changes.removal import plan_stream_removal
from ..._cluster.changes.wait import progress, watch_until
from ..._cluster.errors import ClusterError, NotWholeError, RefusedError
from ..._cluster.picture.groups import Consumer, Stream
from ..._cluster.picture.model import Picture, Server
from ..._cluster.watch import Watch
from ..._files.progress import meter
from ..._nats.answers import peer_id
from ..._nats.errors import ApiError, OptionsError, RequestTimeoutError
from ..module import Context, Outcome
from .accounts import account_api, account_options, inventory_of, need_cluster, wait_until_disconnected
from .cut_off import unless_cut_off

_NOT_A_PEER = 10040


def _owner(context: Context) -> str:
    """The account that owns the stream: the only entry of O(accounts)."""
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
    """The server in O(peer). After its removal from the cluster, it may still be a peer of the stream."""
    found = resolve(picture, wanted)
    if isinstance(found, Refusal):
        raise RefusedError(found.why, error=found.word)
    if found is not None:
        return found
    peer = wanted if wanted in stream.group.peers else peer_id(wanted)
    return Server(peer, wanted if peer != wanted else "")


async def remove_from_stream(context: Context, watch: Watch) -> Outcome:
    """C(jetstream_peer_remove) with O(stream)."""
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
    """Wait until the stream no longer lists the server. With O(wait), also until it and its consumers are whole."""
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
