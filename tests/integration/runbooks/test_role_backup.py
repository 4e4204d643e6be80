# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbooks backup, restore and cluster_loss on one server, as an operator runs them; judged by a plain consumer."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from integration import rounds
from integration.cluster import kit
from integration.faults import MIB, fill
from integration.runbook import Ran, Runbooks
from servers import oracle
from servers.ansible import CHECKOUT, run_module
from servers.fixtures import MakeServer
from servers.samples import make_streams

SCHEMA = json.loads((CHECKOUT / "docs" / "report.schema.json").read_text(encoding="utf-8"))


def held(ran: Ran, outcome: str, changed: int | None = None) -> dict[str, Any]:
    """Hold how a run ended, by its exit code, its recap and its report; return the report."""
    jsonschema.validate(ran.report, SCHEMA)
    assert ran.report["outcome"] == outcome, ran.output
    assert (ran.code == 0) == (outcome in ("done", "planned", "nothing_to_do")), ran.output
    if changed is not None:
        assert ran.recap["changed"] == changed, ran.output
    # The sentence is the last thing that is told.
    assert ran.report["sentence"] in ran.output.rsplit(" : Report] ", 1)[1]
    return ran.report


@pytest.mark.timeout(600)
def test_backup_loss_and_return(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    make_streams(server, ["PLAIN", "EMPTY", "ADVANCED"])
    before = oracle.picture(server)
    runbooks = Runbooks(server, tmp_path)
    figures = tmp_path / "natsops.prom"
    wanted = {"jetstream_metrics": {"dest": str(figures)}}
    held(runbooks.run("backup", backup_keep={"lst": 3}, **wanted), "refused", changed=0)
    assert re.search(r'^natsops_runbook_last_run_success\{.*"backup"\} 0.0$', figures.read_text(), re.MULTILINE)
    first = held(runbooks.run("backup", "-vvvv", **wanted), "done", changed=1)
    assert re.search(r'^natsops_runbook_last_run_success\{.*"backup"\} 1.0$', figures.read_text(), re.MULTILINE)
    assert re.search(r'^natsops_backup_messages\{account="APP",.*\} [1-9]', figures.read_text(), re.MULTILINE)
    assert {(one["stream"], one["messages"]) for one in first["streams"]} >= {("PLAIN", 250), ("EMPTY", 0)}
    again = held(runbooks.run("backup", backup_keep={"last": 1}), "nothing_to_do", changed=0)
    assert re.search(r"\b3 streams\D+2 accounts.*unchanged", again["sentence"])

    # One stream is lost: restored by its name, and only that one.
    rounds.delete(server, ["PLAIN"])
    one = held(runbooks.run("restore", "-vvvv", restore_account="APP", restore_streams=["PLAIN"]), "done", changed=1)
    assert [(row["stream"], row["status"], row["messages"]) for row in one["streams"]] == [("PLAIN", "created", 250)]
    assert oracle.compare(before, oracle.picture(server)) == []

    # Everything is lost: the plan, and with the server's name the return.
    rounds.delete_all(server)
    planned = held(runbooks.run("cluster_loss"), "planned", changed=0)
    assert oracle.stream_names(server) == []
    assert len(planned["plan"]) == 3
    (command,) = planned["next"]
    done = held(runbooks.paste(command), "done", changed=1)
    assert done["details"]["rpo_seconds"] < 600
    assert oracle.compare(before, oracle.picture(server)) == []


def test_a_repository_goes_on_as_it_began(make_server: MakeServer, tmp_path: Path, nats_cli: Any) -> None:
    server = make_server()
    fill(server, "BIG", 2 * MIB)
    runbooks = Runbooks(server, tmp_path, jetstream_accounts=[{"name": "APP", **server.connection()}])
    account = runbooks.repository / "APP"
    rounds.backup_account(server, account, sets=True)
    rounds.publish(server, "BIG.x", b"one more")
    full = held(runbooks.run("backup"), "done")
    assert "merge" not in json.dumps(full)
    before = oracle.dump(server, "BIG")
    rounds.delete_all(server)
    nats_cli.run(server, "backup", "restore", "account", account / "latest")
    assert oracle.compare(before, oracle.dump(server, "BIG")) == []

    for _set in range(2):
        rounds.publish(server, "BIG.x", b"one more")
        rounds.backup_account(server, account, sets=True, mode="auto")
    rounds.publish(server, "BIG.x", b"one more")
    chained = held(runbooks.run("backup"), "done")
    assert chained["streams"][0]["new_messages"] == 1
    assert all(one in chained["warnings"][0] for one in ("BIG", "nats CLI", "jetstream_backup_merge"))
    # Also if the stream is left out, and only carried over.
    assert rounds.backup_account(server, account, sets=True, exclude=["BIG"])["with_increments"] == ["BIG"]


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_restore_replaces_only_what_is_confirmed(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    make_streams(server, ["PLAIN", "EMPTY"])
    runbooks = Runbooks(server, tmp_path)
    held(runbooks.run("backup"), "done")
    held(runbooks.run("restore"), "nothing_to_do", changed=0)
    rounds.publish(server, "plain.a", b"x")
    refused = held(runbooks.run("restore"), "refused", changed=0)
    assert "restore_on_conflict" in refused["sentence"]
    # What is alive is not lost, whatever came after its backup.
    seen = kit.run("cluster_info", server)
    (runbooks.reports / "latest-picture.json").write_text(json.dumps(seen), encoding="utf-8")
    alive = runbooks.run("cluster_loss", cluster_loss_on_conflict="skip")
    assert (alive.report["outcome"], alive.report["lost"]) == ("nothing_to_do", []), alive.output
    given: dict[str, Any] = {"restore_on_conflict": "replace"}
    planned = held(runbooks.run("restore", **given), "planned", changed=0)
    assert rounds.messages(server, "PLAIN") == 251
    assert "deletes 251 live messages" in planned["plan"][0]["effect"]
    misspelt = held(runbooks.run("restore", restore_replace_confirm=["APP > PLAI"], **given), "refused")
    assert ": APP > EMPTY, APP > PLAIN" in misspelt["sentence"]
    check = runbooks.run("restore", "--check", restore_replace_confirm=["APP > PLAIN"], **given)
    assert (check.code, check.recap["changed"]) == (0, 1), check.output
    assert rounds.messages(server, "PLAIN") == 251
    held(runbooks.paste(planned["next"][0]), "done", changed=1)
    assert len(oracle.dump(server, "PLAIN")) == 250
    held(runbooks.run("restore", restore_replace_confirm=["APP > PLAIN"], **given), "nothing_to_do", changed=0)
    copy: dict[str, Any] = {"restore_account": "APP", "restore_streams": ["PLAIN"]}
    held(
        runbooks.run(
            "restore", restore_stream_name="COPY", restore_options={"config": {"subjects": ["copy.>"]}}, **copy
        ),
        "done",
    )
    held(runbooks.run("restore", restore_into="OTHER", **copy), "done")
    assert len(oracle.dump(server, "COPY")) == len(oracle.dump(server, "PLAIN", "other")) == 250


def test_the_report_names_the_newest_set_also_of_an_account_that_failed(
    make_server: MakeServer, tmp_path: Path
) -> None:
    server = make_server()
    make_streams(server, ["PLAIN"])
    runbooks = Runbooks(server, tmp_path)
    earlier = {**server.connection("other"), "path": str(runbooks.repository / "OTHER"), "sets": True}
    assert run_module("jetstream_account_backup", earlier)["changed"]
    app, other = runbooks.variables()["jetstream_accounts"]
    report = held(runbooks.run("backup", jetstream_accounts=[app, {**other, "password": "not-this-one"}]), "failed")
    for account in ("APP", "OTHER"):
        name = (runbooks.repository / account / "latest").resolve().name
        assert report["details"][account] == {"set": name, "complete": True}
        assert sum(bool(re.match(rf"{account}: .*{name} is complete", one)) for one in report["evidence"]) == 1


WRONG: list[tuple[str, dict[str, Any], str]] = [
    ("backup", {"backup_verify": "some"}, ": quick, full"),
    ("backup", {"backup_keep": {"lst": 3}}, ": last, hourly, daily"),
    ("backup", {"backup_emptied": ["AP"]}, ": APP, OTHER"),
    ("backup", {"backup_accounts": [{"name": "APP", "pasword": "x"}]}, "pasword.*: servers, context"),
    ("restore", {"restore_account": "AP"}, ": APP, OTHER"),
    ("restore", {"restore_account": "APP", "restore_into": "X"}, ": APP, OTHER"),
    ("restore", {"restore_streams": ["PLAN"]}, ": EMPTY, PLAIN"),
    ("restore", {"restore_before": "2020-01-01T00:00:00Z"}, r"sets: 20\d{6}T"),
    ("restore", {"restore_before": "yesterday"}, "'yesterday'.* time"),
    ("restore", {"restore_set": "20200101T000000Z"}, r"sets: 20\d{6}T"),
    ("restore", {"restore_options": {"replica": 1}}, ": 'config', 'replicas'"),
    ("restore", {"jetstream_repository": "/nowhere/at/all"}, "no backups.* /nowhere/at/all"),
    ("cluster_loss", {"cluster_loss_confirm": "n2"}, "cluster_loss_confirm.*'n2'.*'n1'"),
    ("cluster_loss", {"cluster_loss_streams": ["PLAN"]}, ": EMPTY, PLAIN"),
    ("cluster_loss", {"cluster_loss_options": {"replicas": 3}}, r"3 servers\D+1\b.*cluster_loss_replicas"),
    ("cluster_loss", {"jetstream_system": {"servers": ["nats://127.0.0.1:1"]}}, "127.0.0.1:1"),
    ("assess", {"assess_fail_on": "all"}, ": none, warning, critical"),
    ("assess", {"assess_simulate_loss": ["n7"]}, "n1"),
]


def test_a_restore_lists_the_repository_only_to_refuse_an_account_without_backups(make_server, tmp_path):
    server = make_server()
    make_streams(server, ["PLAIN"])
    runbooks = Runbooks(server, tmp_path)
    rounds.backup_account(server, runbooks.repository / "APP", sets=True)
    rounds.delete(server, ["PLAIN"])
    refused = held(runbooks.run("restore"), "refused", changed=0)
    assert re.search(r"restore_accounts.*'OTHER'.*: APP\.", refused["sentence"])
    assert oracle.stream_names(server) == []
    ran = runbooks.run("restore", "-v", restore_account="APP")
    held(ran, "done")
    assert oracle.stream_names(server) == ["PLAIN"]
    assert "call natsops.jetstream.jetstream_backup_info" in ran.output
    assert "call ansible.builtin.find" not in ran.output


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_every_wrong_variable_is_refused_with_what_is_right(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    make_streams(server, ["PLAIN", "EMPTY"])
    runbooks = Runbooks(server, tmp_path)
    held(runbooks.run("backup"), "done")
    rounds.delete(server, ["EMPTY"])
    for verb, given, pattern in WRONG:
        report = held(runbooks.run(verb, **given), "refused", changed=0)
        assert re.search(pattern, report["sentence"]), (verb, given, report["sentence"])
    assert oracle.stream_names(server) == ["PLAIN"]


def test_options_of_metrics_and_notifications_that_are_no_dictionary(make_server: MakeServer, tmp_path: Path) -> None:
    wrong = {"jetstream_metrics": str(tmp_path / "nats.prom"), "jetstream_notifications": ["mail"]}
    ran = Runbooks(make_server(), tmp_path, **wrong).run("backup")
    assert (ran.code, ran.report["outcome"]) == (2, "failed"), ran.output
    assert all(re.search(rf"{name} [^.]*dictionary", ran.output) for name in wrong), ran.output
