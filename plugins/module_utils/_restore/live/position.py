# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the sequence of the first message that a consumer still needs. Only reads.

After the first acknowledgement the server says it. Before that, servers older than 2.14 say nothing: the consumer has
delivered messages, and its acknowledgement floor is 0. Then its start is looked up by the time of the messages.
"""

from __future__ import annotations

from ..._base.times import parse_ns
from ..._nats.api import JetStream
from ..._nats.model import ConsumerInfo, StreamInfo
from ..._nats.search import last_before
from ..._repository.manifest import ConsumerRecord


async def position(js: JetStream, stream: StreamInfo, consumer: ConsumerInfo | ConsumerRecord) -> int:
    """The sequence behind everything that a consumer has acknowledged. Rather an earlier one than a later one."""
    found = await _position(js, stream, consumer)
    if found > stream.last_seq + 1:
        # Messages came since `stream` was read. Or the stream went back, and would never reach the position again.
        found = min(found, (await js.stream_info(stream.name)).last_seq + 1)
    return max(found, 1)


async def _position(js: JetStream, stream: StreamInfo, consumer: ConsumerInfo | ConsumerRecord) -> int:
    floor, delivered = int(consumer.ack_floor.get("stream_seq") or 0), int(consumer.delivered.get("stream_seq") or 0)
    if consumer.config.get("ack_policy", "none") == "none" or not consumer.delivered.get("consumer_seq"):
        return max(floor, delivered) + 1
    if floor:
        return floor + 1
    config = consumer.config
    policy = config.get("deliver_policy", "all")
    if policy == "by_start_sequence":
        return int(config.get("opt_start_seq") or 1)
    if policy in ("new", "by_start_time"):
        start = config.get("opt_start_time") if policy == "by_start_time" else consumer.created
        return await last_before(js, stream, parse_ns(str(start)), ">") + 1
    if policy == "last":
        filters = config.get("filter_subjects") or [config.get("filter_subject") or ">"]
        return min([await last_before(js, stream, parse_ns(consumer.created), one) for one in filters])
    return 1
