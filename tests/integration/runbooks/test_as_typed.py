# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Values as people type them, through real modules and playbooks. A plain client says what has happened."""

from __future__ import annotations

import datetime
import json
import re

import pytest

from integration import rounds
from integration.runbook import Runbooks
from servers import oracle
from servers.ansible import run_module

NAMES = ["2024", "B", "PAY", "T1", "T[1]"]


@pytest.fixture
def server(make_server):
    made = make_server()
    rounds.create_streams(made, NAMES)
    for name in NAMES:
        rounds.publish(made, f"{name}.x", b"old")
    return made


def counts(server):
    return {one["config"]["name"]: one["state"]["messages"] for one in oracle.request(server, "STREAM.LIST")["streams"]}


def unmatched(result):
    """The patterns that matched nothing, by option."""
    found = [one for one in result["warning_details"] if one["code"] == "option_unmatched"]
    return {one["cause"]: re.findall(r"'(.*?)'", one["msg"]) for one in found}


@pytest.mark.parametrize("place", ["", "file://"])
def test_lists_choose_what_was_meant(server, tmp_path, place):
    path = f"{place}{tmp_path}/sets/APP"
    (tmp_path / "sets").mkdir()
    saved = rounds.backup_account(server, path, sets=True, streams="B, PAY, T*, TMP_*")
    assert sorted(rounds.statuses(saved)) == ["B", "PAY", "T1", "T[1]"]
    assert unmatched(saved) == {"streams": ["TMP_*"]}
    for name in NAMES:
        rounds.publish(server, f"{name}.x", b"new")
    options = {"set": "latest", "on_conflict": "replace", "safety_backup": False, "timeout": "10min"}
    done = rounds.restore_account(server, path, exclude="B, PAY, T[1], PAI", **options)
    assert counts(server) == {"2024": 2, "B": 2, "PAY": 2, "T1": 1, "T[1]": 2}
    assert unmatched(done) == {"exclude": ["PAI"]}


def test_a_subject_that_matches_nothing_is_named(server, tmp_path):
    rounds.backup_account(server, tmp_path / "APP")
    rounds.delete_all(server)
    done = rounds.restore_account(server, tmp_path / "APP", streams="B, PAY, T1", exclude_subjects="B.x, PAI.*")
    assert counts(server) == {"B": 0, "PAY": 1, "T1": 1}
    assert unmatched(done) == {"exclude_subjects": ["PAI.*"]}


def test_a_name_that_yaml_has_changed_creates_nothing(server):
    refused = run_module("jetstream_consumer", {**server.connection(), "stream": "B", "name": True})
    assert (refused["error"], "Quote" in refused["msg"]) == ("invalid_options", True), refused
    assert not run_module("jetstream_consumer", {**server.connection(), "stream": 2024, "name": 0}).get("failed")
    assert [oracle.request(server, f"CONSUMER.NAMES.{name}")["consumers"] for name in ("B", "2024")] == [[], ["0"]]


def test_a_pin_keeps_a_typed_time_readable(server, tmp_path):
    rounds.backup_account(server, tmp_path / "APP", sets=True)
    options = {"path": str(tmp_path / "APP"), "reason": "audit", "until": "2999-01-02 03:04 UTC"}
    assert [run_module("jetstream_backup_pin", options)["changed"] for _run in range(2)] == [True, False]
    (pin,) = (tmp_path / "APP").glob("*.pin")
    assert json.loads(pin.read_text(encoding="utf-8"))["until"] == "2999-01-02T03:04:00Z"


def test_runbooks_with_typed_variables(server, tmp_path):
    runbooks = Runbooks(server, tmp_path)
    hosts = tmp_path / "hosts.ini"
    hosts.write_text("[keepers]\nkeeper ansible_connection=local\n[all:vars]\nnatsops_hosts=keepers\n", "utf-8")
    saved = runbooks.run("backup", "-i", str(hosts), "-e", "backup_stream=B", backup_keep={"within": "6m"})
    assert saved.code == 0, saved.output
    assert saved.output.rsplit("PLAY RECAP", 1)[1].splitlines()[1].startswith("keeper "), saved.output
    said = " ".join(saved.report["warnings"])
    assert re.search(r"\bbackup_stream\b.*\bbackup_streams\b", said)
    assert ("option_ambiguous", "months") in {(one["code"], one["cause"]) for one in saved.report["warning_details"]}
    rounds.delete_all(server)
    misspelt = runbooks.run("restore", "-e", "restore_stream=B", "-e", "restore_befor=2999-01-01T00:00:00Z")
    assert (misspelt.report["outcome"], counts(server)) == ("refused", {})
    assert "restore_before" in misspelt.report["sentence"]
    assert "restore_streams" in misspelt.report["sentence"]
    soon = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=1)
    words = ("-e", f"restore_before='{soon:%Y-%m-%d %H:%M:%S} UTC'", "-e", "restore_account=APP")
    done = runbooks.run("restore", *words, restore_streams=[2024, "T[1]"])
    assert (done.code, counts(server)) == (0, {"2024": 1, "T[1]": 1}), done.output


@pytest.mark.parametrize("verb", ["restore", "cluster_loss"])
def test_options_of_a_restore_as_plain_variables(make_server, tmp_path, verb):
    server = make_server()
    rounds.create_stream(server, "S")
    rounds.publish(server, "S.a", b"1")
    rounds.publish(server, "S.b", b"2")
    rounds.publish(server, "S.a", b"3", b"4")
    accounts = [{"name": "APP", **server.connection()}]
    runbooks = Runbooks(server, tmp_path, jetstream_accounts=accounts, jetstream_ignore_accounts=["OTHER"])
    rounds.backup_account(server, runbooks.repository / "APP", sets=True)
    rounds.delete(server, ["S"])
    rounds.create_stream(server, "S")
    other = "cluster_loss" if verb == "restore" else "restore"
    refused = runbooks.run(verb, "-e", "until=3", "-e", f"{other}_subjects=S.a", **{f"{verb}_on_error": "stop"})
    assert (refused.report["outcome"], counts(server)) == ("refused", {"S": 0})
    assert refused.names(f"{verb}_until", f"{verb}_subjects", "on_error"), refused.output
    # One option each comes from the command line, a file and the inventory. The confirmation needs neither of those.
    (tmp_path / "hosts.yml").write_text(f"all: {{vars: {{{verb}_config: {{description: restored}}}}}}", "utf-8")
    words = ("-i", "hosts.yml", "-e", f"{verb}_until=3", "-e", f"{verb}_streams=S")
    conflict = {"restore_on_conflict": "replace", "cluster_loss_on_conflict": "replace_empty"}
    planned = runbooks.run(verb, *words, **conflict, **{f"{verb}_options": {"subjects": "S.a,S.c"}})
    (tmp_path / "hosts.yml").write_text("all:", "utf-8")
    (tmp_path / f"{verb}.json").write_text(json.dumps(runbooks.variables()), "utf-8")
    done = runbooks.paste(planned.report["next"][0])
    assert [one.seq for one in oracle.dump(server, "S")] == [1, 3], done.output
    assert oracle.request(server, "STREAM.INFO.S")["config"]["description"] == "restored"


def test_the_recovery_window_is_restorable_as_printed(server, tmp_path):
    runbooks = Runbooks(server, tmp_path)
    for _set in range(2):
        rounds.publish(server, "B.x", b"new")
        rounds.backup_account(server, runbooks.repository / "APP", sets=True)
    shown = runbooks.run("history")
    (window,) = shown.report["details"]["recovery_window"]
    for end, messages in (("oldest", 2), ("newest", 3)):
        assert window[end] in shown.output
        rounds.delete(server, ["B"])
        done = runbooks.run(
            "restore", "-e", f"restore_before={window[end]}", restore_account="APP", restore_streams="B"
        )
        assert (done.code, counts(server).get("B")) == (0, messages), done.output


@pytest.mark.slow
def test_durations_of_runbooks(server, tmp_path):
    runbooks = Runbooks(server, tmp_path)
    assert runbooks.run("backup").code == 0
    found = {}
    for age in ("26h", "1ms"):
        ran = runbooks.run("assess", "-e", f"assess_max_age={age}", "-e", "assess_sample_interval=0s")
        found[age] = {one["id"] for one in ran.report["details"]["findings"]}
    assert found["1ms"] - found["26h"] == {"backup_old"}
    assert runbooks.run("verify", "-e", "verify_max_duration=1h").report["outcome"] != "failed"


@pytest.mark.slow
def test_what_cannot_be_honoured_is_refused(server, tmp_path):
    runbooks = Runbooks(server, tmp_path)
    cut = runbooks.run("restore", "-e", "restore_exclude=B, PAY")
    assert (cut.report["outcome"], cut.names("space", "-e \"restore_exclude='")) == ("refused", True)
    hosts = tmp_path / "hosts.ini"
    hosts.write_text("[keepers]\nkeeper\n[keepers:vars]\nnatsops_hosts=keepers\n", "utf-8")
    misplaced = runbooks.run("backup", "-i", str(hosts))
    assert re.search(r"natsops_hosts .*\bkeeper\b.*group", misplaced.output), misplaced.output
    assert (misplaced.code, runbooks.repository.exists()) == (2, False)


@pytest.mark.slow
@pytest.mark.parametrize("playbook", ["report", "account_backup", "account_restore"])
def test_playbooks_without_a_role_refuse_the_hosts_of_a_group(server, tmp_path, playbook):
    hosts, path = tmp_path / "hosts.ini", tmp_path / "saved"
    hosts.write_text("[keepers]\nkeeper\n[keepers:vars]\nnatsops_hosts=keepers\n", "utf-8")
    given = json.dumps({"natsops_path": str(path), "natsops_connection": server.connection("app")})
    ran = Runbooks(server, tmp_path).run(playbook, "-i", str(hosts), "-e", given)
    assert re.search(r"natsops_hosts .*\bkeeper\b.*group", ran.output), ran.output
    assert (ran.code, path.exists()) == (2, False)


@pytest.mark.slow
@pytest.mark.parametrize(("hosts", "words"), [("localhost", ()), ("keeper", ("--limit", "keeper"))])
def test_the_closed_vault_of_another_host_stops_nothing(server, tmp_path, hosts, words):
    shared = "[all:vars]\nnatsops_hosts=keeper\n" if hosts == "keeper" else ""
    (tmp_path / "hosts.ini").write_text(f"database\nkeeper ansible_connection=local\n{shared}", "utf-8")
    (tmp_path / "host_vars").mkdir()
    (tmp_path / "host_vars" / "database.yml").write_text("$ANSIBLE_VAULT;1.1;AES256\n3030\n", "utf-8")
    ran = Runbooks(server, tmp_path).run("backup", "-i", "hosts.ini", *words)
    assert ran.code == 0, ran.output
    assert ran.output.rsplit("PLAY RECAP", 1)[1].split()[1] == hosts
