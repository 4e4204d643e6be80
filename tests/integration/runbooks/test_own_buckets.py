# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The buckets that the collection keeps for itself are no loss, and no drift."""

from __future__ import annotations

import json
from pathlib import Path

from chaos.scenes import run
from integration.expect import make_stream
from integration.runbook import Runbooks
from servers import oracle
from servers.fixtures import MakeServer


def test_locks_need_no_backup(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    make_stream(server, "A")
    runbooks, picture = Runbooks(server, tmp_path), tmp_path / "picture.json"
    run("account_backup", **server.connection(), path=runbooks.repository / "APP", sets=True, lock="kv")
    assert runbooks.run("assess").report["details"]["status"] == "ok"
    picture.write_text(json.dumps(run("cluster_info", **server.connection("sys"))))
    for name in ("A", "KV_natsops-locks"):
        oracle.ask(server, f"STREAM.DELETE.{name}")
    findings = run("cluster_info", **server.connection("sys"), last_picture=picture)["findings"]
    assert [one["objects"] for one in findings if one["severity"] == "critical"] == [["APP > A"]]


def test_a_prune_leaves_the_positions_of_a_second_site(make_server: MakeServer) -> None:
    server = make_server()
    make_stream(server, "A")
    run("kv_bucket", **server.connection(), bucket="natsops-site")
    assert not run("account_apply", **server.connection(), declared={"streams": [{"name": "A"}]}, prune=True)["changed"]
    assert oracle.stream_names(server) == ["A", "KV_natsops-site"]
