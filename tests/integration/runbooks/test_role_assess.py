# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook assess says what the sets of a repository show over time."""

from __future__ import annotations

from pathlib import Path

from integration.runbook import Runbooks
from servers.ansible import run_module
from servers.fixtures import MakeServer
from servers.samples import make_streams


def test_backups_that_nobody_checks_are_a_finding(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    make_streams(server, ["PLAIN"])
    runbooks = Runbooks(server, tmp_path)
    options = {**server.connection("app"), "path": str(runbooks.repository / "APP"), "sets": True}
    assert run_module("jetstream_account_backup", options)["changed"]
    ran = runbooks.run("assess", assess_max_unverified=0.001)
    (finding,) = [one for one in ran.report["details"]["findings"] if one["id"] == "sets_unverified"]
    assert "No backup" in finding["detail"], ran.output
