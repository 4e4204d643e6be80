# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers behind a load balancer all advertise one address. They are still several servers."""

from __future__ import annotations

from pathlib import Path

import pytest

from integration import faults, rounds
from integration.expect import fails
from servers import User, oracle
from servers.ansible import run_module
from servers.fixtures import MakeCluster


@pytest.mark.lines
def test_three_replicas_fit_and_five_do_not(make_cluster: MakeCluster, tmp_path: Path) -> None:
    blind = User("blind", "APP", permissions={"publish": {"deny": ["$SYS.REQ.ACCOUNT.>"]}})
    cluster = make_cluster(extra={"client_advertise": "127.0.0.1:1"}, users=(blind,))
    faults.fill(cluster, "A", 1000, message=100, num_replicas=3)
    before = oracle.dump(cluster, "A")
    rounds.backup_account(cluster, tmp_path / "APP")
    for user in ("app", "blind"):
        rounds.delete(cluster, ["A"])
        login = cluster.connection(user)
        result = run_module("jetstream_account_restore", {**login, "path": str(tmp_path / "APP")})
        assert not result.get("failed"), result
        assert oracle.compare(before, oracle.dump(cluster, "A")) == []
        assert run_module("jetstream_stream", {**login, "name": user, "num_replicas": 3})["changed"]
        assert len(oracle.stream_info(cluster, user)["cluster"]["replicas"]) == 2
    five = {**cluster.connection(), "name": "FIVE", "num_replicas": 5}
    assert "3 responding servers" in fails("jetstream_stream", five, "replicas_unsupported")["msg"]
