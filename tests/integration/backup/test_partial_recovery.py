# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup set stays until its stream has all lost messages again, whichever host backs it up."""

import functools
import json

import pytest

from chaos.driver import kill_at
from integration import rounds
from integration.backup.test_last_good_copy import Hosts
from integration.users import give_to_user, home_of_user, run_as_user
from servers import oracle
from servers.ansible import run_module

YEAR = {"max_age": 365 * 86400 * 10**9}


class Loss(Hosts):
    """ORDERS has lost its 100 messages. They are in the off-site set `good`."""

    def __init__(self, server, home, config):
        super().__init__(server, home)
        self.address, self.diskless = f"file://{self.place}/APP", False
        self.create = functools.partial(rounds.create_stream, server, "ORDERS", **config)
        self.create()
        rounds.publish(server, "ORDERS.x", *(b"%d" % one for one in range(100)))
        self.good = self.night()["newest"]
        self.source = self.account
        rounds.delete(server, ["ORDERS"])

    def recreate(self):
        self.create()
        rounds.publish(self.server, "ORDERS.x", b"new")

    def new_host(self):
        self.replace()
        self.source = self.address

    def fetching_host(self):
        self.new_host()
        self.given.clear()
        assert run_module("jetstream_backup_fetch", {"source": self.address, "path": str(self.account)})["changed"]

    def diskless_host(self):
        self.diskless, self.source = True, self.address

    def merge(self, server=None, **options):
        options |= {
            "set": self.good,
            "streams": ["ORDERS"],
            "on_conflict": "merge",
            "safety_path": f"{self.home}-safe",
        }
        assert rounds.restore_account(server or self.server, self.source, **options)["changed"]

    def part(self):
        self.merge(since="91")

    def unlogged(self):
        """As after a restore with a read-only key."""
        for log in self.home.glob("*/APP/merges/*"):
            log.unlink()

    def backup(self, **options):
        """Back up, copy and prune. Returns whether the set is left."""
        rounds.publish(self.server, "A.x", b"more")
        path = self.address if self.diskless else self.account
        warnings = rounds.backup_account(self.server, path, sets=True, **options)["warning_kinds"]
        warnings += [] if self.diskless else self.copy()["warning_kinds"]
        kept = self.good in self.pruned()
        assert kept == bool({"stream_deleted", "stream_went_back"} & set(warnings))
        return kept


@pytest.mark.parametrize(
    ("steps", "config"),
    [
        ("recreate new_host backup part", {}),
        ("recreate new_host part", {}),
        ("recreate part", {}),
        ("new_host part", YEAR),
        ("backup part", {"retention": "workqueue"}),
        ("new_host backup part unlogged", YEAR),
        ("new_host backup part unlogged new_host", {}),
        ("new_host backup part unlogged diskless_host", {}),
        ("backup part unlogged backup new_host", {}),
        ("backup part unlogged backup fetching_host", {}),
        ("create diskless_host backup part", {"retention": "workqueue"}),
    ],
    ids=lambda value: "-".join(value.split() if isinstance(value, str) else value or ["plain"]),
)
def test_a_partial_restore_releases_no_set(steps, config, make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, config)
    for step in steps.split():
        getattr(loss, step)()
    assert loss.backup()
    assert loss.backup()
    loss.merge()
    assert rounds.messages(loss.server, "ORDERS") == 100 + ("recreate" in steps)
    if "unlogged" in steps:
        loss.unlogged()
    assert not loss.backup()


@pytest.mark.parametrize("steps", ["new_host backup", "new_host", "", "diskless_host", "recreate"])
def test_new_messages_do_not_count_for_lost_ones(steps, make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, {})
    for step in steps.split():
        getattr(loss, step)()
    loss.merge(until="50")
    rounds.publish(loss.server, "ORDERS.x", *[b"new"] * 60)
    assert loss.backup()
    loss.merge()
    assert not loss.backup()


@pytest.mark.parametrize("name", [{"domain": "staging"}, {}], ids=["other name", "same name"])
def test_a_rehearsal_releases_no_set(name, make_server, tmp_path):
    loss, staging = Loss(make_server(), tmp_path, {}), make_server(**name)
    rounds.create_stream(staging, "ORDERS")
    rounds.publish(staging, "ORDERS.x", b"test")
    loss.new_host()
    loss.recreate()
    assert loss.backup()
    rounds.publish(loss.server, "ORDERS.x", *[b"new"] * 200)
    loss.merge(staging)
    assert loss.backup()


@pytest.mark.lines
@pytest.mark.parametrize("host", ["", "new_host", "diskless_host"])
@pytest.mark.parametrize("merges", [False, True], ids=["restore", "merge"])
def test_a_rehearsal_under_the_same_name_is_no_recovery_of_a_drained_queue(merges, host, make_server, tmp_path):
    loss, staging = Loss(make_server(), tmp_path, {"retention": "workqueue"}), make_server()
    if merges:
        rounds.create_stream(staging, "ORDERS", retention="workqueue")
        rounds.publish(staging, "ORDERS.x", b"test")
    loss.recreate()
    if host:
        getattr(loss, host)()
    assert loss.backup()
    rounds.publish(loss.server, "ORDERS.x", *[b"new"] * 200)
    oracle.ask(loss.server, "STREAM.PURGE.ORDERS")
    loss.merge(staging)
    assert loss.backup()
    loss.merge()
    assert rounds.messages(loss.server, "ORDERS") == 100
    oracle.ask(loss.server, "STREAM.PURGE.ORDERS")
    loss.server.restart()
    assert not loss.backup()


@pytest.mark.slow
@pytest.mark.lines
def test_every_replica_recognizes_a_merge(make_cluster, tmp_path):
    """Replicas report different creation times for a restored stream, and other ones after a restart."""
    cluster, path = make_cluster(), tmp_path / "repository" / "APP"
    rounds.create_stream(cluster, "ORDERS", retention="workqueue", num_replicas=3)
    rounds.publish(cluster, "ORDERS.x", b"1", b"2")
    rounds.backup_account(cluster, path, sets=True)
    options = {"set": "latest", "on_conflict": "merge", "safety_path": str(tmp_path / "safe")}
    oracle.ask(cluster, "STREAM.PURGE.ORDERS")
    assert rounds.restore_account(cluster, path, **options)["changed"]
    oracle.ask(cluster, "STREAM.PURGE.ORDERS")
    for _round in range(4):
        cluster.stream_leader("ORDERS").restart()
        cluster.wait_ready()
        cluster.wait_stream_current("ORDERS")
        assert not rounds.restore_account(cluster, path, **options)["changed"]


@pytest.mark.parametrize("point", ["STREAM.UPDATE#1", "STREAM.UPDATE.answer#1"])
def test_a_killed_partial_restore_protects_its_set(point, make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, {})
    options = {"set": loss.good, "streams": ["ORDERS"], "since": "91"}
    kill_at("account_restore", {**loss.server.connection(), "path": str(loss.account), **options}, point)
    rounds.restore_account(loss.server, loss.account, **options)
    assert rounds.messages(loss.server, "ORDERS") == 10
    assert loss.backup()


@pytest.mark.parametrize("exists", [False, True], ids=["restore", "merge"])
def test_a_partial_restore_from_a_read_only_repository_asks_for_a_pin(exists, make_server):
    with home_of_user() as home:
        loss = Loss(make_server(), home, {})
        if exists:
            loss.recreate()
        options = {"path": str(loss.account), "set": loss.good, "streams": ["ORDERS"], "since": "91"}
        options |= {"on_conflict": "merge", "safety_path": str(home / "safe")}
        give_to_user(home)
        loss.account.chmod(0o500)
        done = run_as_user("jetstream_account_restore", {**loss.server.connection(), **options})
        loss.account.chmod(0o700)
        (warning,) = rounds.warned(done, "merge_not_logged")
        assert f"Pin backup set {loss.good}" in warning
        assert rounds.messages(loss.server, "ORDERS") == 10 + exists


def test_the_merge_note_of_release_1_1_releases_only_its_own_backup(make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, {"retention": "workqueue"})
    own = json.loads((loss.account / loss.good / "ORDERS" / "backup.json").read_text())["state"]["last_ts"]
    loss.recreate()
    assert loss.backup()
    rounds.publish(loss.server, "ORDERS.x", *[b"new"] * 200)
    info = oracle.stream_info(loss.server, "ORDERS")
    oracle.ask(loss.server, "STREAM.PURGE.ORDERS")
    for last_message in (info["state"]["last_ts"], own):
        note = {"natsops.merged": f"{info['ts']} mark {last_message}"}
        oracle.ask(loss.server, "STREAM.UPDATE.ORDERS", {**info["config"], "metadata": note})
        assert loss.backup() == (last_message != own)


def test_restored_messages_need_a_new_backup_first(make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, {})
    assert loss.backup()
    loss.merge()
    assert loss.backup(exclude=["ORDERS"])
    assert not loss.backup()


@pytest.mark.parametrize("is_whole", [False, True])
def test_a_backup_of_other_streams_tells_a_restored_stream_from_a_lost_one(make_server, tmp_path, is_whole):
    loss = Loss(make_server(), tmp_path, {})
    assert loss.backup()
    loss.merge(**({} if is_whole else {"since": "91"}))
    (entry,) = rounds.backup_account(loss.server, loss.account, sets=True, exclude=["ORDERS"])["vanished"]
    assert (entry.get("cause") == "restored", "on_conflict" not in entry) == (is_whole, is_whole)


def test_a_purge_after_a_complete_restore_is_no_loss(make_server, tmp_path):
    loss = Loss(make_server(), tmp_path, {})
    loss.new_host()
    loss.merge()
    oracle.ask(loss.server, "STREAM.PURGE.ORDERS", {"keep": 10})
    assert not loss.backup()


def test_a_filtered_restore_of_an_empty_stream_is_no_loss(make_server, tmp_path):
    server, path = make_server(), tmp_path / "repository" / "APP"
    rounds.create_stream(server, "EMPTY")
    rounds.create_stream(server, "ORDERS")
    rounds.publish(server, "ORDERS.x", b"1")
    rounds.backup_account(server, path, sets=True)
    rounds.delete_all(server)
    options = {"set": "latest", "on_conflict": "merge", "safety_path": str(tmp_path / "safe")}
    assert rounds.restore_account(server, path, **options, exclude_subjects=["*.unused"])["changed"]
    assert not rounds.restore_account(server, path, **options)["changed"]
    assert rounds.backup_account(server, path, sets=True)["vanished"] == []
