# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""When a silent origin counts as a stall, and which remedy works."""

from __future__ import annotations

from unittest.mock import AsyncMock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings import sourcing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Copy
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.views import stream_view

from .pictures import group, picture, stream

SERVERS = ("n1", "n2", "n3")


def cluster(active, *, origin="ORDERS", wanted=3, holders=SERVERS):
    alive = frozenset(SERVERS)
    view = stream_view("APP", {"name": "MIRROR", "mirror": {"name": origin, "active": active}})
    copies = dict.fromkeys(holders, Copy(1, 1, 1))
    mirror = stream("MIRROR", group(wanted, *holders, alive=alive), copies=copies, silent_origins=view.silent_origins)
    return picture(SERVERS, alive, (mirror, stream("ORDERS", group(3, *SERVERS, alive=alive))))


async def watched(*states):
    """The findings, and the seconds that they took. The last state lasts."""
    watch = AsyncMock()
    watch.look.side_effect = [*states[1:], *[states[-1]] * 10]
    found = await sourcing.findings(watch, states[0], 12)
    return found, sum(call.args[0] for call in watch.sleep.await_args_list)


async def test_a_recent_heartbeat_or_an_unavailable_origin_is_no_stall():
    assert await watched(cluster(10**9)) == ([], 0)
    assert await watched(cluster(-1, origin="ON_A_DEAD_SERVER")) == ([], 0)


async def test_a_silence_that_ends_is_no_stall():
    assert await watched(cluster(-1), cluster(-1), cluster(1), cluster(-1)) == ([], 10)


@pytest.mark.parametrize("active", [-1, 60 * 10**9])
@pytest.mark.parametrize(
    ("wanted", "holders", "remedy"),
    [(3, SERVERS, "Elect"), (3, ("n1",), "Add servers"), (1, ("n1",), "Restart")],
)
async def test_a_lasting_silence_is_a_stall(active, wanted, holders, remedy):
    (finding,), seconds = await watched(cluster(active, wanted=wanted, holders=holders))
    assert (finding.id, seconds) == ("stream_sourcing_stalled", 25)
    assert finding.remedy.startswith(remedy)
