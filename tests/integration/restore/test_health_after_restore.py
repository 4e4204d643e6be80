# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Older servers call themselves unhealthy after the restore of a replicated stream. The restore says so."""

from __future__ import annotations

from pathlib import Path

import pytest

from integration.expect import run_here
from servers import Cluster, Options, oracle

pytestmark = [pytest.mark.lines, pytest.mark.slow]


def test_a_restore_warns_if_it_leaves_a_server_unhealthy(server_version: str, tmp_path: Path) -> None:
    with Cluster(Options(version=server_version)) as cluster:
        oracle.ask(cluster, "STREAM.CREATE.S", {"name": "S", "subjects": ["s"], "num_replicas": 3})
        cluster.settle("S")
        options = {**cluster.connection(), "path": str(tmp_path / "S")}
        assert run_here("jetstream_stream_backup", {**options, "stream": "S"})["changed"]
        oracle.ask(cluster, "STREAM.DELETE.S")
        restored = run_here("jetstream_stream_restore", options)
        assert restored["status"] == "created", restored
        cluster.settle("S")
        sick = [node for node in cluster.nodes if "monitor goroutine" in node.monitor("/healthz").get("error", "")]
        assert len(sick) == restored["warning_kinds"].count("restart_needed") == (cluster.line < (2, 11))
        for node in sick:
            node.stop()
            node.start()
        cluster.wait_ready()
