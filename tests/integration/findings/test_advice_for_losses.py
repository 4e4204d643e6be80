# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each command for lost messages and missing backups ends its finding, and costs no message that it does not name."""

from __future__ import annotations

import json
import re

import pytest

from chaos.driver import kill_at
from integration import rounds
from integration.advice import Operator, commands
from integration.cluster import kit
from integration.restore.test_merge_incidents import KILLS
from integration.runbook import Runbooks
from integration.runbooks.test_losses import LOSSES
from servers import oracle
from servers.gate import Gate

pytestmark = pytest.mark.timeout(900)
#: For each stream: its retention, the messages that it gets after the loss (None: it stays deleted), and the finding.
STREAMS = {
    "GONE[1]": ("limits", None, "stream_lost"),
    "EMPTY": ("limits", 0, "stream_behind"),
    "IT'S": ("limits", 7, "stream_recreated"),
    "JOBS": ("workqueue", 2, "stream_recreated"),
}


@pytest.fixture
def server(make_server):
    return make_server()


@pytest.fixture
def books(server, tmp_path):
    home = tmp_path / "home"
    home.mkdir()
    return Runbooks(server, home, assess_sample_interval=0, jetstream_safety_path=str(tmp_path / "safety"))


def create(server, name, word, count, **config):
    rounds.create_stream(server, name, **config)
    rounds.publish(server, f"{name}.x", *(b"%s %d" % (word, number) for number in range(count)))


def contents(server):
    return {name: [one.sha256 for one in oracle.dump(server, name)] for name in oracle.stream_names(server)}


def lose(server, back_up):
    """Returns the messages before and after the loss."""
    for name, (retention, _count, _id) in STREAMS.items():
        create(server, name, b"old", 5, retention=retention)
    back_up()
    old = contents(server)
    rounds.delete(server, STREAMS)
    for name, (retention, count, _id) in STREAMS.items():
        if count is not None:
            create(server, name, b"new", count, retention=retention)
    return old, contents(server)


def remedies(operator):
    found = operator.findings(*LOSSES)
    assert {one["objects"][0]: one["id"] for one in found} == {f"APP > {name}": one[2] for name, one in STREAMS.items()}
    return [commands(one["remedy"]) for one in found]


@pytest.mark.parametrize(("source", "sets"), [("next", True), ("module", True), ("module", False)])
def test_a_restore_returns_the_old_messages_and_keeps_the_new(server, books, source, sets):
    path = books.repository / ("APP" if source == "next" else "nightly")
    old, new = lose(server, lambda: rounds.backup_account(server, path, sets=sets))
    operator = Operator(books, None if source == "next" else {"backups": [str(path)], "sample_interval": 0})
    restores = [restore for restore, _accept in remedies(operator)]
    for command in operator.next if source == "next" else restores:
        operator.run(command)
    assert contents(server) == {name: old[name] + new.get(name, []) for name in STREAMS}
    assert operator.findings(*LOSSES) == []


def test_a_restore_that_replaces_messages_names_them_and_needs_a_confirmation(server, books):
    create(server, "S", b"old", 5)
    books.run("backup")
    old, operator = contents(server), Operator(books)
    rounds.delete(server, ["S"])
    create(server, "S", b"new", 2)
    oracle.ask(server, "STREAM.UPDATE.S", {**oracle.stream_info(server, "S")["config"], "sealed": True})
    new, (finding,) = contents(server), operator.findings(*LOSSES)
    assert re.search(r"replaces\D+2 messages", finding["remedy"])
    planned = books.paste(commands(finding["remedy"])[0])
    assert (planned.report["outcome"], contents(server)) == ("planned", new), planned.output
    operator.run(*planned.report["next"])
    assert (contents(server), operator.findings(*LOSSES)) == (old, [])


@pytest.mark.parametrize("evidence", ["backup", "assess"])
def test_accepting_one_loss_after_the_other_changes_no_stream(server, books, evidence):
    _old, new = lose(server, lambda: books.run(evidence))
    operator = Operator(books)
    for *_restore, accept in remedies(operator):
        operator.run(accept)
    assert (operator.findings(*LOSSES), contents(server)) == ([], new)


POSSIBLE = {"PURGED": "stream_purged", "PART": "stream_incomplete", "DRAINED": "loss_unproven"}


@pytest.mark.parametrize("step", ["restore", "accept"])
@pytest.mark.parametrize("backs_up", [False, True], ids=["since the backup", "before it"])
def test_a_possible_loss_is_a_warning_until_it_is_undone_or_accepted(server, books, backs_up, step):
    for name in POSSIBLE:
        create(server, name, b"old", 5, retention="workqueue" if name == "DRAINED" else "limits")
    books.run("backup")
    old, operator = contents(server), Operator(books)
    oracle.ask(server, "STREAM.PURGE.PURGED")
    rounds.delete(server, ["PART", "DRAINED"])
    rounds.restore_account(server, books.repository / "APP", set="latest", streams=["PART"], since="4")
    create(server, "DRAINED", b"new", 7, retention="workqueue")
    rounds.create_consumers(server, "DRAINED", ["worker"])
    rounds.take(server, "DRAINED", "worker", 7)
    rounds.wait_messages(server, "DRAINED", 0)
    if backs_up:
        assert books.run("backup").code == 0
    left = contents(server)
    for _again in range(2):  # the first run saves the cluster state
        found = operator.findings(*POSSIBLE.values(), *LOSSES)
        wanted = {(f"APP > {name}", word, "warning") for name, word in POSSIBLE.items()}
        assert {(*one["objects"], one["id"], one["severity"]) for one in found} == wanted
    *restores, accept = operator.next
    for command in restores if step == "restore" else commands(accept):
        operator.run(command)
    for _night in range(2):
        assert (operator.findings(*POSSIBLE.values(), *LOSSES), contents(server)) == (
            [],
            old if step == "restore" else left,
        )
        assert not any(one["open_loss"] for one in books.run("history").report["details"]["timeline"])
        assert books.run("backup").code == 0


@pytest.mark.parametrize("backs_up", [False, True], ids=["without a backup", "with a backup"])
def test_an_accepted_purge_does_not_cover_the_next_one(server, books, backs_up):
    create(server, "S", b"old", 9)
    books.run("backup")
    old, operator = contents(server), Operator(books)
    oracle.ask(server, "STREAM.PURGE.S", {"keep": 6})
    (finding,) = operator.findings("stream_purged")
    operator.run(commands(finding["remedy"])[-1])
    oracle.ask(server, "STREAM.PURGE.S", {"keep": 3})
    if backs_up:
        books.run("backup")
    assert [len(operator.findings("stream_purged")) for _again in range(2)] == [1, 1]
    operator.run_next("restore")
    assert (contents(server), operator.findings("stream_purged")) == (old, [])


def test_compaction_does_not_reopen_an_accepted_purge(server, books):
    rounds.create_stream(server, "KV_b", subjects=["$KV.b.>"], max_msgs_per_subject=1)
    for key in "abcdef":
        rounds.publish(server, f"$KV.b.{key}", b"value")
    books.run("backup")
    oracle.ask(server, "STREAM.PURGE.KV_b")
    rounds.publish(server, "$KV.b.new", b"value")
    for key in "ab":
        rounds.publish(server, f"$KV.b.{key}", b"", headers={"KV-Operation": "DEL"})
    books.run("backup")
    operator = Operator(books)
    (finding,) = operator.findings("stream_purged")
    operator.run(commands(finding["remedy"])[-1])
    for key in "ab":
        oracle.ask(server, "STREAM.PURGE.KV_b", {"filter": f"$KV.b.{key}"})
    assert operator.findings("stream_purged") == []
    oracle.ask(server, "STREAM.PURGE.KV_b")
    assert len(operator.findings("stream_purged")) == 1


def test_merged_messages_can_be_purged_again_before_their_next_backup(server, books):
    create(server, "S", b"old", 9)
    books.run("backup")
    old, operator = contents(server), Operator(books)
    oracle.ask(server, "STREAM.PURGE.S")
    books.run("backup")
    for _purge in range(2):
        assert [len(operator.findings("stream_purged")) for _again in range(2)] == [1, 1]
        operator.run_next("restore")
        assert (contents(server), operator.findings("stream_purged")) == (old, [])
        oracle.ask(server, "STREAM.PURGE.S")


@pytest.mark.parametrize("point", ["fenced", "deleted"])
def test_an_unfinished_restore(server, books, tmp_path, point):
    create(server, "S", b"old", 5)
    books.run("backup")
    old, operator = contents(server), Operator(books)
    rounds.delete(server, ["S"])
    create(server, "S", b"new", 2)
    new = contents(server)
    merge = {"path": str(books.repository / "APP"), "set": "latest", "on_conflict": "merge"}
    kill_at("account_restore", {**server.connection(), **merge, "safety_path": str(tmp_path / "safety")}, KILLS[point])
    (finding,) = operator.findings("restore_unfinished")
    finish, *others = operator.next
    assert commands(finding["remedy"]) == [finish]
    operator.run(finish)
    assert (operator.findings("restore_unfinished"), contents(server)["S"][-2:]) == ([], new["S"])
    for command in others:
        operator.run(command)
    assert (operator.findings(*LOSSES), contents(server)["S"]) == ([], old["S"] + new["S"])
    rounds.publish(server, "S.x", b"accepted again")


def test_the_findings_about_backups(server, books, make_server):
    def follow(finding):
        assert operator.findings(finding), finding
        operator.run_next("backup")
        assert operator.findings(finding) == []

    operator = Operator(books)
    create(server, "A", b"a", 5)
    follow("no_backups")
    create(server, "B", b"b", 5)
    follow("backup_missing")
    (snapshot,) = (books.repository / "APP/latest/A").glob("*.s2")
    snapshot.chmod(0o600)
    snapshot.write_bytes(snapshot.read_bytes()[:-9])
    follow("backup_damaged")
    for name in "AB":
        rounds.publish(server, f"{name}.x", b"more")
    with Gate(lambda: server.port, lambda message: "SNAPSHOT.B" not in message.line) as gate:
        options = {"path": str(books.repository / "APP"), "sets": True, "stall_timeout": 2, "request_timeout": 2}
        assert kit.run("account_backup", server, "app", servers=[gate.url], **options)["failed"]
    follow("backup_carried")
    other = make_server()
    rounds.restore_account(other, books.repository / "APP", set="latest")
    assert contents(other) == contents(server)


def test_old_backups_of_an_idle_stream(server, tmp_path):
    create(server, "A", b"a", 5)
    books, before = Runbooks(server, tmp_path, assess_max_unverified="1d"), contents(server)
    name = rounds.backup_account(server, books.repository / "APP", sets=True)["set"]
    record, long_ago = books.repository / "APP" / f"{name}.json", "2026-01-01T00:00:00Z"
    about = json.loads(record.read_text())
    about["streams"]["A"]["current_at"] = about["finished_at"] = long_ago
    record.write_text(json.dumps(about))
    operator, ids = Operator(books), ["backup_old", "sets_unverified"]
    assert [one["id"] for one in operator.findings(*ids)] == ids
    operator.run_next("backup")
    operator.run_next("verify")
    assert (operator.findings(*ids), contents(server)) == ([], before)


@pytest.mark.parametrize("user", ["sys", "app"])
def test_no_backup_is_advised_where_the_server_cannot_make_one(make_server, tmp_path, user):
    server = make_server(version="2.14.11")
    create(server, "FILE", b"a", 1)
    operator = Operator(Runbooks(server, tmp_path, assess_system=server.connection(user)))
    operator.books.run("backup")
    create(server, "CACHE", b"a", 1, storage="memory")
    (finding,) = operator.findings("backup_missing", "backup_unsupported")
    assert (finding["severity"], finding["objects"], operator.next) == ("warning", ["APP > CACHE"], [])
