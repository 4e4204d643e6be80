# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whose version counts: that of the servers that can do the work, and what all accept where that is unknown."""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import PermissionDeniedError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamInfo
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.servers import Survey

SERVERS = (("a1", "A", "2.15.3", ["fast"]), ("a2", "A", "2.14.10", []), ("b1", "B", "2.12.15", []))


async def surveyed(servers=SERVERS, *, level=5, linked=False, own="2.15.3"):
    async def request(_subject, _payload, *, timeout, accept):
        for name, cluster, version, tags in servers:
            about = {"name": name, "cluster": cluster, "ver": version, "tags": tags, "jetstream": True}
            accept(SimpleNamespace(data=json.dumps({"server": about}).encode()))
        raise PermissionDeniedError(f"nothing more within {timeout}")

    info = {"version": own, "cluster": "A", "server_name": "a1"}
    survey = Survey(SimpleNamespace(info=info, request=request, repeated=lambda work: work()))
    await survey.take("", level, clustered=True, linked=linked, may_ask=True)
    return survey


def led_by(leader, **metadata):
    return StreamInfo.parse({"config": {"name": "S", "metadata": metadata}, "cluster": {"leader": leader}})


@pytest.mark.parametrize(
    ("placement", "oldest"), [({}, "2.14.10"), ({"tags": ["fast"]}, "2.15.3"), ({"cluster": "B"}, "2.12.15")]
)
async def test_the_servers_that_fit_a_placement_count(placement, oldest):
    line = (await surveyed()).line(placement)
    assert (str(line), line.certain) == (oldest, True)


async def test_behind_a_leaf_node_all_servers_count():
    assert str((await surveyed(linked=True)).line({})) == "2.12.15"


async def test_work_on_a_stream_follows_its_leader():
    survey = await surveyed()
    assert [str(survey.line_of(led_by(name))) for name in ("a1", "b1", "dead")] == ["2.15.3", "2.12.15", "2.14.10"]


@pytest.mark.parametrize(
    ("level", "linked", "oldest"),
    [(5, False, "2.15.3"), (4, False, "2.14.0"), (0, False, "2.10.0"), (3, True, "2.12.1"), (None, False, "2.15.3")],
)
async def test_without_responses_the_meta_leader_counts_too(level, linked, oldest):
    line = (await surveyed((), level=level, linked=linked)).line({})
    assert (str(line), line.certain) == (oldest, False)


async def test_without_responses_a_leader_names_its_version():
    stream = led_by("a2", **{"_nats.ver": "2.14.10"})
    assert [str((await surveyed((), level=level)).line_of(stream)) for level in (5, 0)] == ["2.14.10", "2.10.0"]


async def test_a_server_that_refuses_v2_is_remembered():
    survey = await surveyed(SERVERS[:1])
    assert survey.line({}).writes_v2
    survey.note_version((2, 14, 0))
    assert not survey.line({}).writes_v2


def test_an_ability_needs_all_servers_and_a_hazard_needs_one():
    mixed = Line.spanning([(2, 15, 3), (2, 14, 10)])
    assert (mixed.writes_v2, mixed.source_identity, mixed.scales_streams) == (False, True, False)
    assert Line.of("2.11.17").parallel_restores(True) > 1
    assert Line.spanning([(2, 11, 17), (2, 12, 0)]).parallel_restores(True) == 1
