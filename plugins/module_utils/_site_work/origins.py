# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Asks the other site for the origins of the mirrors, and for their consumers."""

from __future__ import annotations

import dataclasses
import typing as t

from .._nats.api import JetStream
from .._nats.model import ConsumerInfo, StreamInfo
from .._repository.checks.compare import keeps_position
from .._site.fence import unfenced_consumer
from .._site.records import CarriedConsumer, Origin, StreamRecord
from .._text.times import ZERO, now


def site_of(js: JetStream) -> str:
    """The name of a site, which a person confirms: its JetStream domain, else its cluster, else its server."""
    info = js.connection.info
    return str(js.domain or info.get("cluster") or info.get("server_name") or "")


def origin_of(js: JetStream, info: StreamInfo) -> Origin:
    """What the bucket keeps about an origin."""
    state = info.state
    return Origin(
        name=info.name,
        domain=js.domain,
        created=info.created,
        config=info.config,
        first_seq=int(state.get("first_seq") or 0),
        last_seq=info.last_seq,
        last_ts=str(state.get("last_ts") or ZERO),
        # In a super-cluster, any server answers for the streams of both sites.
        site=js.domain or str((info.cluster or {}).get("name") or "") or site_of(js),
    )


@dataclasses.dataclass(frozen=True)
class Seen:
    """An origin that has just answered. C(undelivered): messages that each consumer had not delivered yet.

    C(silent): the consumers for which no server answers.
    """

    record: StreamRecord
    undelivered: t.Mapping[str, int]
    silent: tuple[str, ...] = ()


async def look_at_origin(js: JetStream, info: StreamInfo, mirror: str, known: StreamRecord | None = None) -> Seen:
    """The stream C(info) of the other site and its consumers, except ephemeral ones. C(mirror): its name here.

    A consumer that does not answer keeps its position of the earlier look C(known).
    """
    listing = await js.consumers(info.name) if info.state.get("consumer_count") else None
    kept = [one for one in (listing.items if listing else ()) if keeps_position(one.config)]
    silent = tuple(sorted({*listing.missing, *listing.offline})) if listing else ()
    earlier = known.consumers if known and known.origin.created == info.created else ()
    consumers = {one.name: one for one in earlier if one.name in silent}
    consumers.update({one.name: _carried(one, info.last_seq) for one in kept})
    record = StreamRecord(mirror, origin_of(js, info), now(), tuple(consumers.values()))
    return Seen(record, {one.name: one.num_pending for one in kept}, silent)


def _carried(consumer: ConsumerInfo, last_seq: int) -> CarriedConsumer:
    delivered, floor = (int(one.get("stream_seq") or 0) for one in (consumer.delivered, consumer.ack_floor))
    config = unfenced_consumer(consumer.config)
    waits = not consumer.delivered.get("consumer_seq") and int(config.get("opt_start_seq") or 0) > last_seq + 1
    return CarriedConsumer(consumer.name, config, delivered, floor, consumer.num_ack_pending, consumer.created, waits)
