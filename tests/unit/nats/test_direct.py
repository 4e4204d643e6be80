# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""However the bytes arrive, the direct reader and nats-py together get what nats-py's parser gets alone."""

from __future__ import annotations

import asyncio
import random

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.direct import DirectReader
from nats.protocol.parser import Parser

OWN = 7


class Client:
    """Notes what nats-py's parser finds."""

    def __init__(self):
        self.found = []

    async def _process_msg(self, sid, subject, reply, data, headers):
        self.found.append((sid, bytes(subject), bytes(reply), headers or b"", data))

    async def _process_ping(self):
        self.found.append(("ping",))

    async def _process_info(self, info):
        self.found.append(("info", info))


def parsed(data):
    client = Client()
    asyncio.run(Parser(client).parse(data))
    return client.found


class Socket(asyncio.Protocol):
    """A transport, and nats-py's protocol behind it. It feeds a protocol as asyncio's selector transport does."""

    def __init__(self):
        self.protocol, self.passed = self, b""

    def get_protocol(self):
        return self.protocol

    def set_protocol(self, protocol):
        self.protocol = protocol

    def is_closing(self):
        return False

    def data_received(self, data):
        self.passed += data

    def arrive(self, data):
        while data and self.protocol is not self:
            buffer = self.protocol.get_buffer(-1)
            size = min(len(buffer), len(data))
            assert size
            buffer[:size] = data[:size]
            self.protocol.buffer_updated(size)
            data = data[size:]
        self.passed += data


def talk(chance):
    """What a server may say. Payloads look like lines of the protocol."""
    said = b""
    for _part in range(30):
        size = chance.choice((0, 1, 2, 30, 20_000, 70_000))
        payload = (b"\r\nMSG in 7 3\r\nPING\r\n" * 4000)[chance.randrange(20) :][:size]
        words = b"in %d%s" % (chance.choice((OWN, 1, 77)), chance.choice((b"", b" ack.1")))
        head = b"NATS/1.0 204\r\n\r\n"
        said += chance.choice(
            (
                b"MSG %s %d\r\n%s\r\n" % (words, size, payload),
                b"HMSG %s %d %d\r\n%s\r\n" % (words, len(head), len(head) + size, head + payload),
                chance.choice((b"PING\r\n", b'INFO {"max_payload":5}\r\n')),
            )
        )
    return said


def reader_on(socket):
    taken, reader = [], DirectReader(socket)
    reader.receivers[OWN] = lambda *parts: taken.append((OWN, *parts))
    return reader, taken


def arrive_in_pieces(socket, data, chance):
    while data:
        size = chance.choice((1, 2, 3, 17, 5000, 100_000))
        socket.arrive(data[:size])
        data = data[size:]


@pytest.mark.parametrize("seed", range(20))
def test_it_takes_its_own_messages_and_passes_the_rest_on(seed):
    chance, socket = random.Random(seed), Socket()
    said, (_reader, taken) = talk(chance), reader_on(socket)
    arrive_in_pieces(socket, said, chance)
    assert taken == [one for one in parsed(said) if one[0] == OWN]
    assert parsed(socket.passed) == [one for one in parsed(said) if one[0] != OWN]


@pytest.mark.parametrize("seed", range(20))
def test_it_can_step_aside_at_any_byte(seed):
    chance, socket = random.Random(seed), Socket()
    said, (reader, taken) = talk(chance), reader_on(socket)
    at = chance.randrange(len(said))
    arrive_in_pieces(socket, said[:at], chance)
    reader.step_aside()
    socket.arrive(said[at:])
    later = parsed(socket.passed)
    assert taken + [one for one in later if one[0] == OWN] == [one for one in parsed(said) if one[0] == OWN]
    assert [one for one in later if one[0] != OWN] == [one for one in parsed(said) if one[0] != OWN]


@pytest.mark.parametrize(
    "odd",
    [b"MSG in 7 999999999\r\nx", b"MSG in 7 -1\r\n", b"HTTP/1.1 400\r\n", b"MSG\tin\t7\t1\r\nx\r\n", b"x" * (3 << 20)],
    ids=["huge", "negative", "foreign", "tabs", "endless"],
)
def test_what_it_does_not_expect_is_left_to_the_library(odd):
    socket = Socket()
    reader, taken = reader_on(socket)
    socket.arrive(b"MSG in 7 1\r\na\r\nPING\r\n" + odd)
    assert not reader.active
    assert (taken, socket.passed) == ([(OWN, b"in", b"", b"", b"a")], b"PING\r\n" + odd)
