# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Messages that retention would have removed anyway are no loss, for any runbook."""

import time

import pytest

from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks.test_losses import LOSSES, follow, lost
from servers import oracle, wait_for

AGE = 15
CONFIGS = {
    "DRAINED": {"retention": "workqueue"},
    "INTEREST": {"retention": "interest"},
    "PURGED": {},
    "RING": {"max_msgs": 2},
    "SIZED": {"max_bytes": 100},
    # Only the messages themselves show that the next two are obsolete, so it takes a merge.
    "KV_keys": {"max_msgs_per_subject": 1, "discard": "new"},
    "TTL": {"allow_msg_ttl": True},
    "EXPIRED": {"max_age": AGE * 10**9},
}


def deploy(server, names, count, payload):
    for name in names:
        rounds.create_stream(server, name, **CONFIGS[name])
        rounds.create_consumers(server, name, ["worker"])
        headers = {"Nats-TTL": str(AGE)} if name == "TTL" and payload == b"old" else None
        rounds.publish(server, f"{name}.a", *[payload] * count, headers=headers)


def wait_empty(server, name):
    wait_for(lambda: rounds.messages(server, name) == 0, 60, f"{name} to be empty")


def lose_and_recreate(server, place, names, count):
    deploy(server, names, 6, b"old")
    for name in ("DRAINED", "INTEREST"):
        rounds.take(server, name, "worker", 6)
        wait_empty(server, name)
    rounds.ask(server, "STREAM.PURGE.PURGED")
    backup = rounds.backup_account(server, place, sets=True)
    for name in {"TTL", "EXPIRED"}.intersection(names):
        assert rounds.of(backup, name)["messages"] == 6
        wait_empty(server, name)
    rounds.delete_all(server)
    deploy(server, names, count, b"new")


def contents(server):
    return {name: [(one.time_ns, one.sha256) for one in oracle.fetch(server, name)] for name in list(CONFIGS)[:-1]}


def findings(server, repository, codes=(*LOSSES, "consumer_position_lost")):
    found = kit.run("cluster_info", server, backups=[str(repository)], sample_interval=0)["findings"]
    return {one["objects"][0]: one for one in found if one["id"] in codes}


def test_backup_and_assess_agree(make_server, tmp_path):
    server = make_server()
    lose_and_recreate(server, tmp_path / "APP", list(CONFIGS)[:-2], 3)
    assert list(findings(server, tmp_path)) == ["APP > KV_keys"]
    assert [one["severity"] for one in findings(server, tmp_path, ["stream_reset"]).values()] == ["info"] * 5
    result = rounds.backup_account(server, tmp_path / "APP", sets=True)
    assert [one["stream"] for one in result["vanished"]] == ["KV_keys"]
    assert list(findings(server, tmp_path)) == ["APP > KV_keys"]


@pytest.mark.slow
@pytest.mark.min_server("2.11")
@pytest.mark.parametrize("count", [3, 9])
@pytest.mark.parametrize("verb", ["cluster_loss", "restore"])
def test_a_merge_that_returns_nothing_ends_the_alarm(make_server, tmp_path, verb, count):
    server = make_server()
    books = Runbooks(server, tmp_path, jetstream_accounts=[{"name": "APP", **server.connection("app")}])
    lose_and_recreate(server, books.repository / "APP", CONFIGS, count)
    before = contents(server)
    if verb == "cluster_loss":
        ran = books.run("cluster_loss", cluster_loss_on_conflict="merge")
    else:
        ran = follow(books, books.run("backup"), "restore")
    if ran.report["outcome"] == "planned":
        ran = follow(books, ran, verb)
    assert ran.code == 0, ran.output
    for _night in range(2):
        seen = books.run("assess")
        assert lost(seen) == {}, seen.output
        (books.reports / "latest-picture.json").unlink()
        night = books.run("backup")
        assert not night.report["details"]["APP"].get("vanished"), night.output
    assert contents(server) == before


@pytest.mark.min_server("2.15")
def test_a_protected_set_is_released_when_its_messages_expire(make_server, tmp_path):
    server, place = make_server(), tmp_path / "APP"
    aged = {"max_age": AGE * 10**9}
    rounds.create_stream(server, "KEPT")
    rounds.create_streams(server, ["RECREATED", "RAISED", "DELETED"], **aged)
    rounds.create_stream(server, "CACHE", storage="memory", **aged)
    names = ["CACHE", "DELETED", "RAISED", "RECREATED"]
    for name in names:
        rounds.publish(server, f"{name}.a", b"old")
    expiry = time.monotonic() + AGE

    def protected():
        return [one["stream"] for one in rounds.backup_account(server, place, sets=True)["vanished"]]

    assert protected() == []
    rounds.delete(server, names)
    rounds.create_stream(server, "RECREATED", **aged)
    rounds.create_stream(server, "RAISED")
    assert protected() == names
    time.sleep(max(0, expiry - time.monotonic()))
    found = findings(server, tmp_path)
    assert list(found) == ["APP > DELETED", "APP > RAISED"]
    assert "0 messages" not in found["APP > DELETED"]["detail"]
    assert found["APP > DELETED"]["backup"]
    assert protected() == ["DELETED", "RAISED"]


@pytest.mark.slow
def test_cluster_loss_counts_what_only_the_saved_state_has(make_server, tmp_path):
    server = make_server()
    books = Runbooks(server, tmp_path, jetstream_accounts=[{"name": "APP", **server.connection("app")}])

    def fill(name, count, **config):
        rounds.create_stream(server, name, **config)
        rounds.publish(server, f"{name}.a", *[b"x"] * count)

    fill("OVERTAKEN", 2)
    fill("RING", 2, max_msgs=4)
    fill("RENEWED", 9)
    rounds.ask(server, "STREAM.PURGE.RENEWED")
    assert books.run("backup").code == 0
    rounds.delete(server, ["RENEWED"])
    fill("RENEWED", 4)
    fill("OVERTAKEN", 3)
    fill("RING", 5, max_msgs=4)
    fill("UNSAVED", 2)
    fill("CACHE", 0, storage="memory", max_age=10**9)
    books.run("assess")
    rounds.delete_all(server)
    fill("OVERTAKEN", 8)
    fill("RING", 5, max_msgs=4)
    fill("UNSAVED", 8)
    for on_conflict in ("skip", "merge"):
        plan = books.run("cluster_loss", cluster_loss_on_conflict=on_conflict)
        counts = {one["stream"]: one["messages"] for one in plan.report["lost"]}
        assert counts == {"OVERTAKEN": 3, "RENEWED": 4, "UNSAVED": 2}, plan.output
