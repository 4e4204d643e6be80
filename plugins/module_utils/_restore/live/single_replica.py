# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps new consumers with one replica off a crashed server.

The cluster assigns such a consumer to a random server of its stream, and needs minutes to mark a crashed one offline.
A consumer that goes there never responds. After its deletion, the cluster chooses again.
"""

from __future__ import annotations

import contextlib

from ..._base.waiting import Deadline
from ..._nats.account_limits import replicas_of
from ..._nats.api import JetStream
from ..._nats.errors import CONSUMER_NOT_FOUND, PermissionDeniedError, RequestTimeoutError, or_none
from ..._nats.model import Json, is_queue
from ..._nats.servers import UNTIL_OFFLINE


async def create_new(js: JetStream, stream: str, config: Json) -> None:
    """Create a consumer that does not exist yet. Raises NatsError."""
    at_risk, deadline = await _may_go_to_crashed(js, stream, config), Deadline(UNTIL_OFFLINE)
    while True:
        try:
            # One replica needs no election, so a longer wait would not help.
            await js.create_consumer(stream, config, timeout=js.connection.options.request_timeout if at_risk else None)
        except RequestTimeoutError:
            if not (at_risk and await _unassign(js, stream, config) and deadline.left):
                raise
        else:
            return


async def remove_if_stranded(js: JetStream, stream: str, config: Json) -> bool:
    """Delete a new, unresponsive consumer if a crashed server can be the reason. Returns whether it was deleted."""
    return await _may_go_to_crashed(js, stream, config) and await _unassign(js, stream, config)


async def _may_go_to_crashed(js: JetStream, stream: str, config: Json) -> bool:
    # Without a replica count, a durable consumer has that of its stream, and an ephemeral one has one replica.
    replicas = config.get("num_replicas") or (None if config.get("durable_name") else 1)
    if not js.servers.degraded or replicas != 1:
        return False
    # A queue replicates all its consumers, and the deletion of one can drop messages.
    live = (await js.stream_info(stream)).config
    return replicas_of(live) > 1 and not is_queue(live)


async def _unassign(js: JetStream, stream: str, config: Json) -> bool:
    """The meta leader removes the assignment. The response would come from the crashed server."""
    name, timeout = config.get("durable_name") or config["name"], js.connection.options.request_timeout
    try:
        with contextlib.suppress(RequestTimeoutError):
            await or_none(js.delete_consumer(stream, name, timeout=timeout), CONSUMER_NOT_FOUND)
    except PermissionDeniedError:
        return False
    return True
