# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A mirror has no de-duplication window. A cluster drops it at once, and a single server when it starts again."""

from __future__ import annotations

import pytest

from integration import rounds
from integration.expect import works
from servers import Cluster, Options, Server, oracle

COPY = {"bucket": "copy", "mirror": {"name": "origin"}}


@pytest.fixture(scope="module")
def servers(server_version):
    with Cluster(Options(version=server_version)) as found:
        yield found


@pytest.fixture
def cluster(servers):
    works("jetstream_kv_bucket", {**servers.connection(), "bucket": "origin"})
    yield servers
    rounds.delete_all(servers)


@pytest.fixture
def single(server_version, tmp_path):
    """A server whose mirror has a window, as clients make it, and its backup in `copy`."""
    with Server(Options(version=server_version)) as found:
        for bucket in ({"bucket": "origin"}, COPY):
            works("jetstream_kv_bucket", {**found.connection(), **bucket})
        assert oracle.stream_info(found, "KV_copy")["config"]["duplicate_window"]
        works("jetstream_stream_backup", {**found.connection(), "stream": "KV_copy", "path": str(tmp_path / "copy")})
        yield found


@pytest.mark.parametrize(
    ("module", "declared"),
    [
        ("jetstream_kv_bucket", COPY),
        ("jetstream_stream", {"name": "KV_copy", "mirror": {"name": "KV_origin"}, "duplicate_window": "1m"}),
    ],
)
def test_a_cluster_takes_the_declaration_once(cluster, module, declared):
    runs = [works(module, {**cluster.connection(), **declared, "purge_unset": True}) for _run in range(2)]

    assert [one["changed"] for one in runs] == [True, False]
    assert oracle.stream_info(cluster, "KV_copy")["config"]["mirror"]["name"] == "KV_origin"


def test_a_cluster_takes_the_backup_of_a_single_server_once(cluster, single, tmp_path):
    restore = {**cluster.connection(), "path": str(tmp_path / "copy")}

    assert [works("jetstream_stream_restore", restore)["changed"] for _run in range(2)] == [True, False]


def test_a_restart_changes_nothing(single, tmp_path):
    single.restart()
    assert "duplicate_window" not in oracle.stream_info(single, "KV_copy")["config"]

    assert not works("jetstream_kv_bucket", {**single.connection(), **COPY, "purge_unset": True})["changed"]
    assert not works("jetstream_stream_restore", {**single.connection(), "path": str(tmp_path / "copy")})["changed"]
