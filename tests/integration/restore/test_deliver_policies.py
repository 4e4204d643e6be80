# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A consumer that is created again keeps its deliver policy, or the run says that its declaration will fail."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from servers import oracle
from servers.ansible import run_module
from servers.fixtures import MakeCluster, MakeServer


def failing(result: dict[str, Any]) -> list[str]:
    return [one["consumer"] for one in result["warning_details"] if one["cause"] == "declaration_fails"]


@pytest.mark.parametrize("version", ["2.10.29", "2.12.15", "2.14.11"])
def test_consumers_that_the_snapshot_lacks(make_cluster: MakeCluster, tmp_path: Path, version: str) -> None:
    """A V1 snapshot has only the consumers on the disk of the stream's leader."""
    cluster = make_cluster(version=version)
    rounds.create_stream(cluster, "S", num_replicas=3)
    names = [f"c{number}" for number in range(12)]
    rounds.create_consumers(cluster, "S", names, deliver_policy="new", num_replicas=1)
    rounds.create_consumers(cluster, "S", ["memory"], deliver_policy="new", mem_storage=True)
    rounds.publish(cluster, "S.x", b"1", b"2", b"3")
    cluster.settle("S")
    for name in names[6:]:
        assert len(rounds.take(cluster, "S", name, 2)) == 2
    rounds.backup_stream(cluster, tmp_path / "S", "S")
    rounds.delete_all(cluster)
    result = rounds.restore_stream(cluster, tmp_path / "S")
    assert set(result["consumers_created"]) & set(names)
    assert failing(result) == ["memory"]
    assert not rounds.restore_stream(cluster, tmp_path / "S")["changed"]
    rounds.create_consumers(cluster, "S", names, deliver_policy="new", num_replicas=1)
    assert [rounds.take(cluster, "S", name, 1) for name in names] == [[(1, 1)]] * 6 + [[(3, 1)]] * 6


@pytest.mark.parametrize(("done", "fails"), [(2, False), (1, True)])
def test_a_declaration_that_recreates_a_consumer(make_server: MakeServer, done: int, fails: bool) -> None:
    server = make_server()
    rounds.create_stream(server, "S")
    rounds.create_consumers(server, "S", ["c"], deliver_policy="new")
    rounds.publish(server, "S.x", b"1", b"2")
    rounds.take(server, "S", "c", done)
    options = {**server.connection(), "stream": "S", "name": "c", "max_waiting": 7}
    for check in (True, False):
        assert failing(run_module("jetstream_consumer", options, check=check)) == ["c"] * fails
    assert ("natsops" in str(oracle.ask(server, "CONSUMER.INFO.S.c")["config"])) == fails
    rounds.publish(server, "S.x", b"3")
    assert rounds.take(server, "S", "c", 1) == [(done + 1, 1)]
