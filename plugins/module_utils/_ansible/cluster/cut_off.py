# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds servers that look dead to the others, but that this host can reach. The network between them is split."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._cluster.changes.plan import Plan, Refusal
from ..._cluster.picture.model import Picture
from ..._nats.answers import peer_id
from ..._nats.connecting.connect import connect_once
from ..._nats.errors import NatsError
from ..module import Context


async def unless_cut_off(context: Context, picture: Picture, plan: Plan, dead: t.Iterable[str]) -> Plan:
    """The plan, with a refusal if one of the peers C(dead) is silent in the picture, and answers in O(servers)."""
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
        return f"{name} answers at {shown}" if peer_id(name) in silent else ""

    found = [one for one in await asyncio.gather(*map(answer, options.servers, options.safe_servers())) if one]
    if not found:
        return plan
    why = (
        f"{', '.join(found)}, but not to {picture.names(picture.alive)}. The network between the servers is split, and"
        " clients can work on both sides. Repair it, or stop the servers of one side. Then run this again."
    )
    return dataclasses.replace(plan, refusals=(Refusal("server_cut_off", why), *plan.refusals))
