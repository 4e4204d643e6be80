# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Before 2.15, a copy stalls if it gets its replicas while its origin takes messages. After a green run, it copies."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.origins.stalled import resume_copying

from integration import rounds
from integration.expect import run_here, works
from integration.rounds import create_stream
from integration.tail.kit import opened
from integration.traffic import Publisher
from servers import Cluster, Options, User, oracle, wait_for

pytestmark = pytest.mark.slow
HOUR = 3600 * 10**9
LIMITED = User("limited", permissions={"publish": {"deny": ["$JS.API.STREAM.LEADER.STEPDOWN.*"]}})


@pytest.fixture(scope="module", params=["2.10.29", "2.12.15", "2.14.11"])
def servers(request):
    with Cluster(Options(version=request.param, users=(LIMITED,))) as found:
        yield found


@pytest.fixture
def cluster(servers):
    create_stream(servers, "S")
    with Publisher(servers, "S.a"):
        yield servers
    rounds.delete_all(servers)


def assert_copying(cluster, origin="S", copy="C"):
    later = oracle.stream_info(cluster, origin)["state"]["last_seq"] + 10
    wait_for(lambda: oracle.stream_info(cluster, copy)["state"]["last_seq"] >= later, 30, "the copy")


@pytest.mark.parametrize("module", ["jetstream_stream_restore", "jetstream_account_restore"])
def test_a_restored_mirror_copies(cluster, tmp_path, module):
    create_stream(cluster, "C", mirror={"name": "S"}, num_replicas=3, max_age=HOUR)
    assert_copying(cluster)
    works("jetstream_account_backup", {**cluster.connection(), "path": str(tmp_path / "APP"), "streams": ["C"]})
    rounds.delete(cluster, ["C"])
    path = tmp_path / "APP" / ("" if "account" in module else "C")

    done = works(module, {**cluster.connection(), "path": str(path)})

    assert "origin_unreachable" not in done["warning_kinds"]
    assert_copying(cluster)


@pytest.mark.parametrize("copy", [{"mirror": {"name": "S"}}, {"sources": [{"name": "S"}]}], ids=["mirror", "source"])
def test_a_copy_that_is_declared_with_more_replicas_copies(cluster, copy):
    works("jetstream_stream", {**cluster.connection(), "name": "C", **copy})
    assert_copying(cluster)

    works("jetstream_stream", {**cluster.connection(), "name": "C", "num_replicas": 3, **copy})

    assert_copying(cluster)


def test_a_mirror_of_a_bucket_that_is_declared_with_more_replicas_copies(cluster):
    mirror = {**cluster.connection(), "bucket": "copy", "mirror": {"name": "origin"}}
    works("jetstream_kv_bucket", {**cluster.connection(), "bucket": "origin"})
    with Publisher(cluster, "$KV.origin.key"):
        works("jetstream_kv_bucket", mirror)
        assert_copying(cluster, "KV_origin", "KV_copy")

        works("jetstream_kv_bucket", {**mirror, "replicas": 3})

        assert_copying(cluster, "KV_origin", "KV_copy")


def test_without_the_permission_a_declaration_is_red_until_the_copy_has_another_leader(cluster):
    mirror = {**cluster.connection("limited"), "name": "C", "mirror": {"name": "S"}}
    works("jetstream_stream", mirror)
    assert_copying(cluster)

    for _run in range(2):
        red = run_here("jetstream_stream", {**mirror, "num_replicas": 3})
        assert red.get("error") == "not_whole", red
        assert "nats stream cluster step-down C" in red["msg"]
    oracle.ask(cluster, "STREAM.LEADER.STEPDOWN.C")
    assert_copying(cluster)

    works("jetstream_stream", {**mirror, "num_replicas": 3})


def test_without_the_permission_a_restore_names_the_remedy(cluster, tmp_path):
    create_stream(cluster, "C", mirror={"name": "S"}, num_replicas=3, max_age=HOUR)
    assert_copying(cluster)
    rounds.backup_stream(cluster, tmp_path / "C", "C")
    rounds.delete(cluster, ["C"])

    done = works("jetstream_stream_restore", {**cluster.connection("limited"), "path": str(tmp_path / "C")})

    # The stall is a race in the server, which it nearly always loses. Its origin publishes all the time.
    stalled = oracle.stream_info(cluster, "C")["mirror"]["active"] > 10**9
    assert ("origin_unreachable" in done["warning_kinds"]) == stalled
    if stalled:
        assert any("nats stream cluster step-down C" in one for one in rounds.warnings(done))
        oracle.ask(cluster, "STREAM.LEADER.STEPDOWN.C")
    assert_copying(cluster)


def test_a_copy_that_does_not_answer_is_not_called_healthy():
    async def look(cluster):
        async with opened(cluster.running[0]) as js:
            info = await js.stream_info("C")
            for one in cluster.running[1:]:
                one.kill()
            wait_for(lambda: not cluster.stream("C"), 60, "the end of its leader")
            return await resume_copying(js, info)

    with Cluster(Options(version="2.12.15")) as cluster:
        create_stream(cluster, "S", num_replicas=3)
        create_stream(cluster, "C", mirror={"name": "S"}, num_replicas=3)
        assert "nats stream info C" in oracle.run(look(cluster))
