# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Before 2.15, a copy stalls if it gets its replicas while its origin takes messages. After a green run, it copies."""

from __future__ import annotations

import pytest

from integration import rounds
from integration.expect import works
from integration.rounds import create_stream
from integration.traffic import Publisher
from servers import Cluster, Options, oracle, wait_for

pytestmark = pytest.mark.slow
HOUR = 3600 * 10**9


@pytest.fixture(scope="module", params=["2.10.29", "2.12.15", "2.14.10"])
def servers(request):
    with Cluster(Options(version=request.param)) as found:
        yield found


@pytest.fixture
def cluster(servers):
    create_stream(servers, "S")
    with Publisher(servers, "S.a"):
        yield servers
    rounds.delete_all(servers)


def assert_copying(cluster):
    later = oracle.stream_info(cluster, "S")["state"]["last_seq"] + 10
    wait_for(lambda: oracle.stream_info(cluster, "C")["state"]["last_seq"] >= later, 30, "the copy")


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
