# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two connections to the shared server (the collection's own client and a plain one), and a server of its own."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator

import pytest
import pytest_asyncio
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream

from integration.state import accounts
from integration.state.reader import Reader
from integration.tail.kit import opened
from servers import Options, Server


@pytest_asyncio.fixture
async def js(server: Server) -> AsyncIterator[JetStream]:
    async with opened(server) as found:
        yield found


@pytest_asyncio.fixture
async def reader(server: Server) -> AsyncIterator[Reader]:
    async with Reader(server) as found:
        yield found


@pytest.fixture(scope="package")
def alone(server_version: str) -> Iterator[Server]:
    """One server for the tests that need all streams of an account."""
    with Server(Options(version=server_version)) as running:
        yield running


@pytest.fixture
def empty(alone: Server) -> Server:
    """The same without streams."""
    accounts.wipe(alone)
    return alone
