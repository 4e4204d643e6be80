# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Placement checks ping the servers a second time before they conclude that none matches."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.servers import PING, Server
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.checks import Servers

from unit.mentions import Mentions

EAST, WEST, SSD = {"cluster": "east"}, {"cluster": "west"}, {"tags": ["ssd"]}
E1, E2, W1 = (
    {name: Server(cluster, frozenset())} for name, cluster in (("e1", "east"), ("e2", "east"), ("w1", "west"))
)


@pytest.fixture
def servers(responses):
    """Each of `responses` has the servers that respond to one ping. The test must send exactly that many."""
    ping = AsyncMock(side_effect=responses)
    yield Servers(SimpleNamespace(connection=SimpleNamespace(repeated=ping)))
    assert ping.await_count == len(responses)


@pytest.mark.parametrize(
    ("responses", "own", "fallback", "chosen", "reason"),
    [
        ([E1], EAST, WEST, None, ""),
        ([W1, E1], EAST, WEST, None, ""),
        ([W1, W1], EAST, WEST, WEST, ""),
        ([W1, W1], EAST, None, None, Mentions("(cluster east).")),
        ([W1, W1], EAST, SSD, None, Mentions("(cluster east)", "(tag ssd)")),
        ([{}], EAST, None, None, ""),
        ([{}, {}], EAST, WEST, None, Mentions(PING)),
    ],
)
async def test_the_fallback_placement_applies_only_if_no_server_matches(servers, own, fallback, chosen, reason):
    assert await asyncio.gather(servers.choose(own, fallback), servers.choose(own, fallback)) == [(chosen, reason)] * 2


@pytest.mark.parametrize(
    ("responses", "reason"), [([E1], "leader"), ([W1, E1], "leader"), ([{}, {}], "leader"), ([W1, W1], "cluster east")]
)
async def test_why_a_stream_does_not_respond(servers, reason):
    assert await servers.silence(EAST) == Mentions(reason)


@pytest.mark.parametrize(("responses", "count"), [([E1 | E2], 2), ([E1, E2], 2), ([E1, W1], 1), ([{}, {}], None)])
async def test_matching_servers_are_counted(servers, count):
    assert await servers.count(EAST, 2) == count
