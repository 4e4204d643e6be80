# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the modules about clusters share: the connection to the system account, and the options of their waits."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from ..._base.text import listing
from ..._cluster.changes.plan import Plan, Refusal, connected_to
from ..._cluster.changes.wait import watch_until
from ..._cluster.errors import NotClusteredError
from ..._cluster.picture.model import Picture
from ..._cluster.watch import Watch, open_watch
from ..._nats.connect import connect_once
from ..._nats.errors import NatsError
from ..._nats.replicas import peer_id
from ..argspec import PROGRESS, ArgumentSpec
from ..module import Context
from .sentences import cut

# For a silent server with open connections: it is frozen, cut off, or lost its power a moment ago.
SILENT = ArgumentSpec(
    {"fenced": {"type": "bool", "default": False}, "frozen_timeout": {"type": "float", "default": 0.0}}
)


def server_name(values: t.Mapping[str, t.Any]) -> str:
    if "server" not in values:
        return listing(map(cut, values["servers"]), 5)
    return cut(str(values["server"] or values["peer"]))


def wait_options(timeout: float) -> ArgumentSpec:
    """`wait`, `wait_timeout`, `wait_interval`, and the options of the progress display."""
    return ArgumentSpec(
        {
            "wait": {"type": "bool", "default": True},
            "wait_timeout": {"type": "float", "default": timeout},
            "wait_interval": {"type": "float", "default": 1.0},
            **PROGRESS,
        }
    )


@contextlib.asynccontextmanager
async def watching(context: Context) -> t.AsyncIterator[Watch]:
    """A watch over a connection of the system account. If its server dies, it connects to another one."""
    async with contextlib.AsyncExitStack() as stack:
        yield await open_watch(context.connection, stack)


@contextlib.asynccontextmanager
async def changing(context: Context) -> t.AsyncIterator[Watch]:
    """A watch for changes. Raises WrongDomainError if they would change another domain."""
    async with watching(context) as watch:
        watch.system.check_reach()
        yield watch


async def wait_until_disconnected(context: Context, watch: Watch, picture: Picture, silent: t.AbstractSet[str]) -> bool:
    """Wait until no live server has an open connection to `silent`, `frozen_timeout` seconds at most.

    Returns whether it waited. Then the caller has to look at the cluster again.
    """
    timeout = 0.0 if context.params["fenced"] else context.params["frozen_timeout"]
    if timeout <= 0 or not connected_to(picture, silent):
        return False
    text = f"Waiting for all servers to disconnect from {picture.names(silent - picture.alive)}"
    await watch_until(
        watch, lambda now: not connected_to(now, silent), timeout=timeout, interval=5, light=True, waiting=text
    )
    return True


def need_cluster(picture: Picture) -> None:
    """Raise NotClusteredError for a standalone server."""
    if picture.meta is None:
        names = picture.names(server.peer for server in picture.servers if server.alive)
        raise NotClusteredError(
            f"Cannot change cluster membership: no meta group exists on {names} (standalone server, or cluster "
            "without JetStream). To move streams, use jetstream_stream_backup and jetstream_stream_restore."
        )


# ------------------------------------------------------------
# Finds servers that look dead to the others, but that this host can reach. The network between them is split.


async def unless_cut_off(context: Context, picture: Picture, plan: Plan, dead: t.Iterable[str]) -> Plan:
    """The plan, with a refusal if one of the peers `dead` is silent in the picture, and answers in `servers`."""
    silent, options = set(dead) - picture.alive, context.connection
    if not (silent and plan.needed) or context.params.get("allow_online"):
        return plan

    async def answer(address: str, shown: str) -> str:
        try:
            connection = await connect_once(dataclasses.replace(options, servers=(address,)))
        except NatsError:
            return ""
        name = str(connection.info.get("server_name"))
        await connection.close()
        return f"{name} is reachable at {shown}" if peer_id(name) in silent else ""

    found = [one for one in await asyncio.gather(*map(answer, options.servers, options.safe_servers())) if one]
    if not found:
        return plan
    why = (
        f"{', '.join(found)}, but not from {picture.names(picture.alive)}. The network is partitioned, and clients "
        "may be active on both sides. Repair the network or stop the servers on one side, then run again."
    )
    return dataclasses.replace(plan, refusals=(Refusal("server_cut_off", why), *plan.refusals))
