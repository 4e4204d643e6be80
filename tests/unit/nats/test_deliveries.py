# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The batch parser dispatches what was sent, wherever the reads end and whatever the payloads contain."""

from __future__ import annotations

import random
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.deliveries import BatchParser
from nats.protocol.parser import Parser

LOOKALIKE = b"\r\nMSG fake 1 $JS.ACK.S.c.1.2.3.4.5 2\r\nno"
ODD = [b"", b"\r\n", LOOKALIKE, LOOKALIKE * 3, b"\r\nMSG a 1 $JS.ACK.x 007", b"\r\nMSG ", b"x" * 5000]


class Client:
    def __init__(self) -> None:
        self.got: list[Any] = []
        self.batched = 0

    async def _process_msg(self, sid: int, subject: bytes, reply: bytes, data: bytes, header: bytes | None) -> None:
        self.got.append((sid, subject, reply, header or b"", data))

    async def _process_ping(self) -> None:
        self.got.append("PING")

    def take(self, *columns: list[bytes]) -> None:
        self.got += [(1, *row) for row in zip(*columns, strict=True)]
        self.batched += len(columns[0])


@pytest.mark.parametrize("seed", range(20))
async def test_mixed_traffic(seed: int) -> None:
    rng, sent, wire = random.Random(seed), list[Any](), b""
    for number in range(1000):
        if rng.random() < 0.02:
            sent.append("PING")
            wire += b"PING\r\n"
        sid, header = 1 + (rng.random() < 0.05), rng.choice([b"", b"NATS/1.0\r\nA: b\r\n\r\n"])
        reply = b"$JS.FC.S" if rng.random() < 0.02 else b"$JS.ACK.S.c.1.%d.3.4.5" % number
        body = rng.choice(ODD) if rng.random() < 0.1 else rng.randbytes(rng.randrange(40))
        sizes = b"%d %d" % (len(header), len(header + body)) if header else b"%d" % len(body)
        wire += b"%bMSG s.\xff %d %b %b\r\n%b\r\n" % (b"H" * bool(header), sid, reply, sizes, header + body)
        sent.append((sid, b"s.\xff", reply, header, body))
    client = Client()
    parser = BatchParser(Parser(client), {1: client.take})
    while wire:
        size = rng.randrange(1, 9000)
        await parser.parse(wire[:size])
        wire = wire[size:]
    assert client.got == sent
    assert client.batched > 100
    assert not parser.busy
