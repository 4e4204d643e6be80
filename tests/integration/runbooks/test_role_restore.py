# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook restore takes any moment that increments reach: from a directory and from an object store."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from integration import rounds
from integration.history import make_history
from integration.runbook import Runbooks
from servers import nats_cli, nats_server, oracle
from servers.ansible import run_module
from servers.fixtures import MakeServer


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_any_moment(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server(version="2.15.4")
    runbooks = Runbooks(server, tmp_path, jetstream_server_binary=str(nats_server("2.15.4")))
    history = make_history(server, runbooks.repository / "APP")
    place = f"file://{tmp_path}/place"
    sent = run_module("jetstream_backup_copy", {"path": str(history.path), "dest": place, "sets": "all"})
    assert len(sent["copied"]) == 4, sent

    rounds.delete_all(server)
    ran = runbooks.run("restore", restore_account="APP", restore_before=history.moments[1][0])
    assert ran.report["outcome"] == "done", ran.output
    assert history.differences(1) == []
    told = {one["object"]: one["detail"] for one in ran.report["results"]}
    assert re.search(r"between 2\d{3}-.* and 2\d{3}-", told["APP > ORDERS"]), told

    one = {"restore_account": "APP", "restore_streams": ["ORDERS"], "restore_stream_name": "OLD"}
    config = {"restore_options": {"config": {"subjects": ["old.>"]}}}
    ran = runbooks.run("restore", restore_before=history.moments[2][0], **one, **config)
    assert ran.report["outcome"] == "done", ran.output
    assert oracle.picture(server)["OLD"]["messages"] == history.moments[2][1]["ORDERS"]["messages"]

    rounds.delete_all(server)
    there = {"jetstream_repository": place, "jetstream_fetch_path": str(tmp_path / "fetched")}
    # The run also fetches the set after that moment, because its increments reach it.
    ran = runbooks.run("restore", restore_account="APP", restore_before=history.moments[2][0], **there)
    assert ran.report["outcome"] == "done", ran.output
    assert history.differences(2) == []
    # A new place has only the newest set.
    new = {**there, "jetstream_repository": f"file://{tmp_path}/new"}
    assert run_module("jetstream_backup_copy", {"path": str(history.path), "dest": new["jetstream_repository"]})[
        "changed"
    ]
    rounds.delete_all(server)
    ran = runbooks.run("restore", restore_account="APP", restore_before=history.moments[1][0], **new)
    assert ran.report["outcome"] == "done", ran.output
    assert history.differences(1) == []
    ran = runbooks.run("drill", drill_before=history.moments[1][0], drill_moments=0, **new)
    assert (ran.report["outcome"], len(ran.report["streams"])) == ("done", 3), ran.output

    drilled = runbooks.run("drill")
    assert drilled.report["outcome"] == "done", drilled.output
    assert len(drilled.report["streams"]) == 5
    checked = runbooks.run("verify")
    assert any(re.search(r"\b2 streams\D+since 2\d{3}-", one) for one in checked.report["evidence"]), checked.output


def test_a_queue_is_named_and_not_replaced_without_confirmation(make_server, tmp_path):
    """The queue loses its jobs after the plan, in which it was intact."""
    server = make_server()
    runbooks = Runbooks(server, tmp_path)
    rounds.create_stream(server, "AGED", max_age=30 * 86400 * 10**9)
    rounds.create_stream(server, "QUEUE", retention="workqueue")
    for name in ("AGED", "QUEUE"):
        rounds.publish(server, f"{name}.a", b"1", b"2")
    rounds.backup_account(server, runbooks.repository / "APP", sets=True)
    rounds.ask(server, "STREAM.PURGE.AGED")
    login = server.connection("app")
    nats = f"{nats_cli()} --server {server.url} --user {login['user']} --password {login['password']}"
    (tmp_path / "purge.sh").write_text(f"{nats} stream purge QUEUE --force >/dev/null", encoding="utf-8")
    ran = runbooks.run(
        "restore",
        restore_account="APP",
        restore_on_conflict="replace",
        restore_replace_confirm=["APP > AGED"],
        jetstream_hooks=[{"name": "Workers go on", "at": "before_restore", "command": f"sh {tmp_path}/purge.sh"}],
    )
    assert [(one["stream"], one["status"]) for one in ran.report["streams"]] == [
        ("AGED", "replaced"),
        ("QUEUE", "unchanged"),
    ], ran.output
    assert (rounds.messages(server, "AGED"), rounds.messages(server, "QUEUE")) == (2, 0)
    ran = runbooks.run("restore", restore_account="APP")
    assert (ran.code, ran.report["outcome"]) == (0, "nothing_to_do")
    assert re.search(r"restore: nothing to do\. .*\b1 stream\b.*APP > QUEUE", ran.output), ran.output
    assert re.search(r"\b2 backed-up messages\D+1\D+2\)", ran.output), ran.output
    assert "restore_on_conflict to replace" in ran.output
