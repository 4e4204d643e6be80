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
from ..._nats.api import JetStream
from ..._nats.errors import CONSUMER_NOT_FOUND, PermissionDeniedError, RequestTimeoutError, or_none
from ..._nats.model import Json, is_queue, replicas_of
from ..._nats.servers import UNTIL_OFFLINE


async def create_new(js: JetStream, stream: str, config: Json) -> None:
    """Create a consumer that does not exist yet. Raises NatsError."""
    deadline, suspect = Deadline(UNTIL_OFFLINE), js.servers.degraded and await _is_placed_alone(js, stream, config)
    while True:
        try:
            # One replica needs no election, so a longer wait would not help.
            await js.create_consumer(stream, config, timeout=js.connection.options.request_timeout if suspect else None)
        except RequestTimeoutError:
            suspect = await remove_if_stranded(js, stream, config)
            if not (suspect and deadline.left):
                raise
        else:
            return


async def remove_if_stranded(js: JetStream, stream: str, config: Json) -> bool:
    """Delete a new, unresponsive consumer if a crashed server can be the reason. Returns whether it was deleted."""
    if not await _is_placed_alone(js, stream, config):
        return False
    name, timeout = config.get("durable_name") or config["name"], js.connection.options.request_timeout
    try:
        # The meta leader removes the assignment. The response would come from the crashed server.
        with contextlib.suppress(RequestTimeoutError):
            await or_none(js.delete_consumer(stream, name, timeout=timeout), CONSUMER_NOT_FOUND)
    except PermissionDeniedError:
        return False
    return True


async def _is_placed_alone(js: JetStream, stream: str, config: Json) -> bool:
    """Whether the cluster chooses one of several servers for this consumer."""
    # Without a replica count, a durable consumer has that of its stream, and an ephemeral one has one replica.
    replicas = config.get("num_replicas") or (None if config.get("durable_name") else 1)
    if not js.clustered or replicas != 1:
        return False
    # A queue replicates all its consumers, and the deletion of one can drop messages.
    live = (await js.stream_info(stream)).config
    return replicas_of(live) > 1 and not is_queue(live)
