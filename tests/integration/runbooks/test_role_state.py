# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook state: it shows the differences, changes only what is confirmed, and reads backups."""

from __future__ import annotations

import re
from pathlib import Path

from integration.expect import run_here
from integration.runbook import Runbooks
from servers import oracle
from servers.fixtures import MakeServer

DECLARED = """
purge_unset: true
streams:
  - name: ORDERS
    subjects: [orders.>]
    description: "{{ not a template }}"
    consumers:
      - name: billing
"""


def test_accounts_become_as_declared(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    declared = tmp_path / "declared"
    declared.mkdir()
    (declared / "APP.yml").write_text(DECLARED, encoding="utf-8")
    (declared / "OTHER").mkdir()
    (declared / "OTHER" / "a.yml").write_text("streams: [{name: FIXED, storage: memory}]", encoding="utf-8")
    oracle.ask(server, "STREAM.CREATE.TEST", {"name": "TEST"})
    oracle.ask(server, "STREAM.CREATE.FIXED", {"name": "FIXED"}, "other")
    runbooks = Runbooks(server, tmp_path, jetstream_declared=str(declared))

    planned = runbooks.run("state")
    assert (planned.code, planned.report["outcome"]) == (0, "planned"), planned.output
    assert [one["object"] for one in planned.report["plan"]] == [
        "APP > stream ORDERS",
        "APP > consumer ORDERS > billing",
    ]
    assert re.search(r"storage cannot .*'file'.*'memory'", planned.report["warnings"][0])
    assert planned.report["next"][0].endswith("-e state_confirm=APP")
    assert oracle.stream_names(server) == ["TEST"]

    done = runbooks.run(
        "state", state_account="APP", state_confirm=["APP 1"], state_prune=True, state_fail_on=["extra"]
    )
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert oracle.stream_names(server) == ["ORDERS"]
    assert oracle.stream_info(server, "ORDERS")["config"]["description"] == "{{ not a template }}"
    assert list(oracle.consumers(server, "ORDERS")) == ["billing"]

    backup = {**server.connection("app"), "path": str(runbooks.repository / "APP"), "sets": True}
    assert run_here("jetstream_account_backup", backup)["changed"]
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    old = runbooks.run("state", state_account="APP", state_against="backup", state_fail_on=["missing", "drifted"])
    assert (old.code, old.report["outcome"]) == (0, "nothing_to_do"), old.output
