# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Declared streams in a cluster: replicas, placement, and a stream that is created again."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from integration.faults import publish
from servers import Cluster, oracle
from servers.ansible import run_module

pytestmark = pytest.mark.lines


def test_replicas_and_placement(cluster: Cluster, tmp_path: Path) -> None:
    def run(*, check: bool = False, **args: Any) -> dict[str, Any]:
        return run_module("jetstream_stream", {**cluster.connection(), "name": "SPREAD", **args}, check=check)

    oracle.request(cluster, "STREAM.DELETE.SPREAD")
    assert run(subjects=["SPREAD.>"], num_replicas=3, deny_purge=True)["status"] == "created"
    publish(cluster, "SPREAD", 20, 100)
    messages = oracle.dump(cluster, "SPREAD")
    refused = run(num_replicas=5, check=True)
    assert (refused["error"], "3 responding servers" in refused["msg"]) == ("replicas_unsupported", True), refused
    for check in (True, False):
        nowhere = run(placement={"tags": ["nowhere"]}, check=check)
        assert nowhere["error"] == "no_suitable_peers", nowhere
    assert run(placement={"cluster": oracle.stream_info(cluster, "SPREAD")["cluster"]["name"]}, check=True)["changed"]
    keep: dict[str, Any] = {"recreate": "backup", "backup_path": str(tmp_path / "kept")}
    again = run(deny_purge=False, num_replicas=1, **keep)
    assert again["status"] == "recreated", again
    assert run(deny_purge=False, num_replicas=1)["changed"] is False
    assert run(num_replicas=3)["status"] == "updated"
    assert run(num_replicas=3)["changed"] is False
    assert oracle.dump(cluster, "SPREAD") == messages
    assert run(state="absent", force=True, backup_path=str(tmp_path / "kept"))["status"] == "deleted"
