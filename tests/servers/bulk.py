# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Publishes millions of small messages quickly."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable

from servers import oracle
from servers.server import Endpoint

_BATCH = 4000


def event(rng: random.Random) -> bytes:
    """About 150 bytes of JSON."""
    return (
        b'{"id":"%016x","type":"order.updated","customer":%d,"amount":%d,"currency":"EUR","status":"confirmed",'
        b'"region":"eu-west-1","v":3}' % (rng.getrandbits(64), rng.getrandbits(20), rng.getrandbits(16))
    )


def reading(rng: random.Random) -> bytes:
    """A sensor's value. One S2 block holds 50,000 of them."""
    return b"%d" % rng.getrandbits(10)


def publish(endpoint: Endpoint, subjects: Iterable[str], payload: Callable[[random.Random], bytes] = event) -> None:
    """Store a payload on each subject. All must belong to one stream."""

    async def send() -> None:
        client, rng, last = await oracle.connect(endpoint), random.Random(1), ""
        for number, subject in enumerate(subjects):
            if number % _BATCH == 1:
                await oracle.store(client, last, payload(rng))
            elif last:
                await client.publish(last, payload(rng))
            last = subject
        await oracle.store(client, last, payload(rng))
        await client.close()

    oracle.run(send())
