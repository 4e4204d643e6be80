# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Usage that servers count twice is a finding. Usage that lags is not."""

from __future__ import annotations

import dataclasses
from unittest.mock import AsyncMock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings import usage
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Copy
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.views import reduce_jsz

from .pictures import group, picture, stream

SERVERS = ("n1", "n2", "n3")


def cluster(stored, counted, *, limit=1000, version="2.12.15", alive=SERVERS):
    alive = frozenset(alive)
    only = group(1, "n1", alive=alive)
    copies = dict.fromkeys(only.peers, Copy(1, 1, 1, bytes=stored))
    found = picture(SERVERS, alive, (stream("CACHE", only, copies=copies, storage="memory"),))
    page = reduce_jsz({"account_details": [{"name": "APP", "memory": counted, "reserved_memory": limit}]})
    servers = (dataclasses.replace(one, version=version, account_usage=page.account_usage) for one in found.servers)
    return dataclasses.replace(found, servers=tuple(servers))


async def watched(*states):
    watch = AsyncMock()
    watch.look.side_effect = [*states[1:], *[states[-1]] * 3]
    return await usage.findings(watch, states[0], 12)


@pytest.mark.parametrize(
    ("states", "severity"),
    [
        ([cluster(620, 1240)], "critical"),
        ([cluster(300, 600), cluster(320, 610), cluster(340, 630)], "warning"),
        ([cluster(10**6, 2 * 10**6, limit=0)], "warning"),
    ],
)
async def test_a_constant_excess_is_a_finding_that_names_what_a_restart_empties(states, severity):
    (finding,) = await watched(*states)
    assert (finding.id, finding.severity) == ("account_usage_stale", severity)
    assert "APP > CACHE" in finding.remedy


@pytest.mark.parametrize(
    "states",
    [
        pytest.param([cluster(0, 900), cluster(0, 900), cluster(0, 0)], id="purged"),
        pytest.param([cluster(left, left + 150) for left in (800, 600, 400, 200)], id="draining"),
        pytest.param([cluster(620, 1240, limit=2**64 - 1)], id="unlimited"),
        pytest.param([cluster(0, 620, alive=SERVERS[:2])], id="on a dead member"),
        pytest.param([cluster(620, 630)], id="negligible"),
    ],
)
async def test_other_differences_are_quiet(states):
    assert await watched(*states) == []
