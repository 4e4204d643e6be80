# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restores find the sequences of a stream that the server cannot list. A failure must not pass for a busy stream."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.model import ContinuityError
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.read import current_head
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import ApiError, RequestTimeoutError

from integration import rounds
from integration.tail import kit
from servers import User, bulk, oracle
from servers.proxy import Proxy

pytestmark = [pytest.mark.slow, pytest.mark.lines]


@pytest.fixture
def aged(make_server):
    denied = {"publish": {"deny": ["$JS.API.CONSUMER.>", "$JS.API.STREAM.MSG.GET.>"]}}
    server = make_server(users=(User("limited", permissions=denied),))
    rounds.create_stream(server, "S", max_msgs_per_subject=1)
    bulk.publish(server, (f"S.{key}" for key in "abbcdde"))
    return server


@pytest.mark.parametrize("options", [{}, {"exclude_subjects": ["S.e"]}, {"until": "5"}], ids=str)
@pytest.mark.parametrize("deleted", [4, 7])
async def test_a_restored_stream(aged, tmp_path, options, deleted):
    oracle.ask(aged, "STREAM.MSG.DELETE.S", {"seq": deleted})
    rounds.backup_stream(aged, tmp_path / "S", "S")
    rounds.delete_all(aged)
    rounds.restore_stream(aged, tmp_path / "S", **options)
    async with kit.opened(aged) as js:
        head = await current_head(js, await js.stream_info("S"), may_list=False)
    live = [one for one in range(head.first, head.last + 1) if one not in head.gone]
    assert live == [one.seq for one in oracle.dump(aged, "S")]


async def test_a_user_who_may_not_scan(aged):
    async with kit.opened(aged, "limited") as js:
        assert await current_head(js, await js.stream_info("S"), may_list=False) is None


async def test_a_deleted_and_a_recreated_stream(aged):
    async with kit.opened(aged) as js:
        info = await js.stream_info("S")
        rounds.delete_all(aged)
        with pytest.raises(ApiError, match="not found"):
            await current_head(js, info, may_list=False)
        rounds.create_stream(aged, "S")
        with pytest.raises(ContinuityError, match="recreated"):
            await current_head(js, info, may_list=False)


async def test_a_server_that_stops_responding(aged):
    with Proxy(aged.port) as proxy:
        async with kit.opened(aged, servers=[proxy.url], timeout=1) as js:
            info = await js.stream_info("S")
            proxy.stall()
            with pytest.raises(RequestTimeoutError):
                await current_head(js, info, may_list=False)
            proxy.resume()
