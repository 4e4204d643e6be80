# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbook history, and the commands that it prints."""

import re
import threading
import time

import pyrage
import pytest

from integration import rounds
from integration.reading.kit import Repository
from integration.runbook import Runbooks
from servers import oracle
from servers.object_store import ObjectStore


def test_history_leads_from_a_purge_to_its_undo(make_server, tmp_path):
    with ObjectStore() as s3:
        own, key, ended = (
            Repository(make_server(), "s3", tmp_path, s3),
            pyrage.x25519.Identity.generate(),
            threading.Event(),
        )
        (tmp_path / "key").write_text(str(key))
        own.where["identity_file"], own.writing = str(tmp_path / "key"), {"recipients": [str(key.to_public())]}
        runbooks = Runbooks(
            own.server,
            tmp_path,
            jetstream_repository=own.where["path"].removesuffix("/APP"),
            jetstream_store=s3.options,
            jetstream_identity_file=own.where["identity_file"],
        )
        own.create("ORDERS", 50, max_age=7 * 86400 * 10**9)
        own.consumer("ORDERS", "worker")

        def publish():
            while not ended.wait(0.02):
                own.publish("ORDERS", 1)

        publisher = threading.Thread(target=publish)
        with own.following() as saved:
            publisher.start()
            try:
                saved()
                before = oracle.dump(own.server, "ORDERS")
                saved()
                own.ask("STREAM.PURGE.ORDERS")
                saved()
            finally:
                ended.set()
                publisher.join()
            after = oracle.dump(own.server, "ORDERS")

            shown = runbooks.run("history")
            assert (shown.code, shown.report["changed"], shown.recap["changed"]) == (0, False, 0), shown.output
            assert re.search(
                r"Recovery window:.*Any time from.*Timeline:.*APP > ORDERS +PURGED", shown.output, re.DOTALL
            )
            (command,) = shown.report["next"]
            assert f"next: {command}" in shown.output
            planned = runbooks.paste(command)
            assert (planned.code, oracle.dump(own.server, "ORDERS")) == (0, after), planned.output
            done = runbooks.paste(command.removesuffix(" --check"))
            assert done.report["outcome"] == "done", done.output
            restored = oracle.dump(own.server, "ORDERS")
            assert (restored[: len(before)], restored[-len(after) :]) == (before, after)
            saved()
        again = runbooks.run("history")
        assert (again.report["next"], "A later restore undid this" in " ".join(again.output.split())) == ([], True)


@pytest.fixture
def runbooks(make_server, tmp_path):
    """ORDERS and T[1] of APP are lost, and OTHER is intact."""
    own = Repository(make_server(), "directory", tmp_path)
    found = Runbooks(own.server, tmp_path)
    for name in ("ORDERS", "T[1]", "T1"):
        own.create(name, 3)
    oracle.ask(own.server, "STREAM.CREATE.FINE", {"name": "FINE"}, "other")
    assert found.run("backup").code == 0
    rounds.delete(own.server, ["ORDERS", "T[1]"])
    assert found.run("backup").code == 0
    return found


def test_deleted_streams_come_back_by_the_printed_commands(runbooks):
    shown = runbooks.run("history", history_account="APP")
    assert shown.names("2 open losses", "APP > ORDERS"), shown.output
    assert "## Timeline" in max(runbooks.reports.glob("history-*.md")).read_text()
    for command in shown.report["next"]:
        assert runbooks.paste(command.removesuffix(" --check")).code == 0
    assert {name: len(held) for name, held in oracle.messages(runbooks.cluster).items()} == dict.fromkeys(
        ("ORDERS", "T[1]", "T1"), 3
    )


def test_a_loss_by_a_limit_is_undone_after_the_limit(make_server, tmp_path):
    own = Repository(make_server(), "directory", tmp_path)
    own.create("S", 10)
    own.backup()
    own.update("S", max_msgs=3)
    own.backup()
    runbooks = Runbooks(own.server, tmp_path)
    advice, command = runbooks.run("history").report["next"]
    assert advice.endswith("set max_msgs of APP > S back to -1.")
    own.update("S", max_msgs=-1)
    assert runbooks.paste(command.removesuffix(" --check")).code == 0
    assert len(oracle.dump(own.server, "S")) == 10


def test_the_selection(runbooks):
    other = runbooks.run("history", history_streams=["FINE"])
    assert (other.report["next"], other.report["warnings"], other.names("no open loss")) == ([], [], True)
    assert "TYPO" in runbooks.run("history", history_streams=["TYPO"]).report["warnings"][0]
    wrong = runbooks.run("history", history_account="APPP")
    assert (wrong.code, wrong.names("Did you mean APP?")) == (2, True), wrong.output


def test_a_job_names_the_workflow(runbooks):
    shown = runbooks.run("history", history_streams=["ORDERS"], awx_job_id=1)
    (launch,) = shown.report["next"]
    assert re.fullmatch(
        r"workflow NATS restore with approval with Account: APP; Streams: ORDERS; Before: \S+Z; On conflict: merge",
        launch,
    )


def advice(ran):
    """Check mode writes no report."""
    return re.findall("^next: (.*)", ran.output, re.MULTILINE)


@pytest.mark.parametrize("backs_up", [False, True], ids=["since the backup", "before it"])
@pytest.mark.parametrize("verb", ["history", "assess", "restore"])
def test_each_entry_of_the_readme_leads_to_the_undo_of_a_purge(make_server, tmp_path, verb, backs_up):
    server = make_server()
    books = Runbooks(server, tmp_path, assess_sample_interval=0, backup_critical_warnings=["all"])
    rounds.create_stream(server, "ORDERS")
    rounds.publish(server, "ORDERS.x", *[b"old"] * 20)
    books.run("backup")
    old = oracle.dump(server, "ORDERS")
    oracle.ask(server, "STREAM.PURGE.ORDERS")
    rounds.publish(server, "ORDERS.x", b"new")
    new = oracle.dump(server, "ORDERS")
    if backs_up:
        night = books.run("backup")
        assert (night.code, night.names("APP > ORDERS", "history")) == (0, True), night.output
    asked = ("--check", "-e", "restore_on_conflict=merge") if verb == "restore" else ()
    shown = books.run(verb, *asked)
    assert (shown.code, oracle.dump(server, "ORDERS")) == (0, new), shown.output
    plan = "ansible-playbook natsops.jetstream.restore -e @restore.json -e restore_on_conflict=merge"
    command = plan if "restore: planned" in shown.output else advice(shown)[0]
    assert books.paste(command.removesuffix(" --check")).code == 0
    assert oracle.dump(server, "ORDERS") == old + new
    again = books.run(verb, *asked)
    assert (advice(again), "restore: planned" in again.output) == ([], False), again.output


def test_without_a_server_it_gives_no_all_clear(make_server, tmp_path):
    server = make_server()
    books = Runbooks(server, tmp_path)
    rounds.create_stream(server, "ORDERS")
    books.run("backup")
    server.stop()
    shown = books.run("history")
    assert shown.code == 0, shown.output
    assert "Not checked: losses after" in shown.report["sentence"]
    assert "no open loss" not in shown.report["sentence"]


@pytest.mark.parametrize("how", ["until", "replace"])
def test_a_restore_that_leaves_out_backed_up_messages_is_an_open_loss(make_server, tmp_path, how):
    server = make_server()
    books = Runbooks(server, tmp_path, assess_sample_interval=0, restore_account="APP")
    rounds.create_stream(server, "ORDERS")
    rounds.publish(server, "ORDERS.x", *[b"old"] * 5)
    early = books.run("backup").report["details"]["APP"]["set"]
    rounds.publish(server, "ORDERS.x", *[b"new"] * 5)
    books.run("backup")
    everything = oracle.dump(server, "ORDERS")
    if how == "until":
        rounds.delete(server, ["ORDERS"])
        books.run("restore", restore_streams=["ORDERS"], restore_options={"until": "5"})
    else:
        books.run("restore", restore_set=early, restore_on_conflict=how, restore_replace_confirm=["APP > ORDERS"])
    assert oracle.dump(server, "ORDERS") == everything[:5]
    assert books.run("assess").names("APP > ORDERS") == (how == "until")
    assert books.follow(books.run("history").report["next"][0].removesuffix(" --check")).code == 0
    assert oracle.dump(server, "ORDERS") == everything


@pytest.mark.parametrize(("stream", "config"), [("ORDERS", {}), ("KV_b", {"max_msgs_per_subject": 1})])
def test_an_accepted_purge_covers_no_further_one(make_server, tmp_path, stream, config):
    server = make_server()
    books = Runbooks(server, tmp_path, assess_sample_interval=0)
    rounds.create_stream(server, stream, **config)
    for key in "abcdef":
        rounds.publish(server, f"{stream}.{key}", b"old")
    books.run("backup")
    oracle.ask(server, f"STREAM.PURGE.{stream}", {"filter": f"{stream}.b"})
    time.sleep(2)  # an acceptance has its time in whole seconds
    books.run("assess", assess_given_up=[f"APP > {stream}"])
    assert books.run("history").report["next"] == []
    oracle.ask(server, f"STREAM.PURGE.{stream}", {"filter": f"{stream}.d"})
    for verb in ("history", "assess", "backup", "assess", "history"):
        shown = books.run(verb)
        assert shown.names(f"APP > {stream}"), shown.output
        assert verb == "backup" or "restore_on_conflict=merge" in shown.report["next"][0], shown.output


@pytest.mark.parametrize("is_missing", [False, True], ids=["merged", "created"])
def test_a_restore_accepts_no_loss_that_another_backup_can_undo(make_server, tmp_path, is_missing):
    server = make_server()
    books = Runbooks(server, tmp_path, assess_sample_interval=0)
    sets = []
    for keys in ("ab", "cccc", "dd"):
        rounds.delete_all(server)
        rounds.create_stream(server, "KV_b", max_msgs_per_subject=1)
        for key in keys:
            rounds.publish(server, f"KV_b.{key}", b"value")
        sets += [books.run("backup").report["details"]["APP"]["set"]] if len(sets) < 2 else []
    rounds.delete(server, ["KV_b"] * is_missing)
    books.run("restore", restore_on_conflict="merge")
    assert f"restore_set={sets[0]}" in books.run("assess").report["next"][0]
    books.run("assess", assess_given_up=["APP > KV_b"])
    assert books.run("assess").report["next"] == []
