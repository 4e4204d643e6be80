# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The defaults that the unit tests of the normal form expect are those of a real server."""

from __future__ import annotations

import pytest

from servers import oracle
from unit.state.defaults import CONSUMER_DEFAULTS, STREAM_DEFAULTS

pytestmark = pytest.mark.min_server("2.12")


@pytest.fixture
def create_stream(server):
    yield lambda config: oracle.ask(server, "$JS.API.STREAM.CREATE.S", {"name": "S", **config})["config"]
    oracle.ask(server, "$JS.API.STREAM.DELETE.S")


@pytest.mark.parametrize(("requested", "stored"), STREAM_DEFAULTS)
def test_stream_defaults(create_stream, requested, stored):
    assert create_stream(requested).items() >= stored.items()


@pytest.mark.parametrize(("requested", "stored"), CONSUMER_DEFAULTS)
def test_consumer_defaults(server, create_stream, requested, stored):
    create_stream({})
    body = {"stream_name": "S", "config": {"durable_name": "c", **requested}}
    config = oracle.ask(server, "$JS.API.CONSUMER.CREATE.S.c", body)["config"]
    # The server omits a field that is zero.
    assert {name: config.get(name, 0) for name in stored} == stored
