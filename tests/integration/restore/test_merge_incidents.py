# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Merges among scheduled backups: after several losses, and after a kill."""

from __future__ import annotations

import pytest

from chaos.driver import drive, kill_at
from integration import rounds
from integration.cluster import kit
from integration.expect import works
from integration.restore.test_after_merge import BOTH, Account, account  # noqa: F401  a fixture  # pylint: disable=unused-import
from integration.restore.test_merge import RESTORE, V1_LINE, moved
from integration.users import USER, give_to_user, home_of_user, run_as_user
from servers import oracle

# ruff: noqa: F811

KILLS = {
    "fenced": "take_subjects:STREAM.UPDATE.answer#1",
    "reserved": "make:STREAM.CREATE.answer#1",
    "deleted": "delete_if_there:STREAM.DELETE.answer#1",
    "sent": "delete_probe:STREAM.DELETE#2",
}


def protected(night):
    return [name for one in night["vanished"] for name in (one["set"], *one["others"])]


def three_incarnations(account, **config):
    """Each has a worker that has finished two messages. Returns their backup sets and their messages."""
    sets, messages = [], []
    for count in (30, 20, 5):
        (account.recreate if sets else account.create)(**config)
        rounds.create_consumers(account.endpoint, "S", ["W"])
        account.send(count, word=f"of {count} ")
        messages += moved(account.messages(), len(messages))
        account.take("W", 2)
        sets.append(account.night()["set"])
    return sets, messages


@BOTH
@pytest.mark.parametrize("retention", ["limits", "workqueue"])
@pytest.mark.parametrize("order", [1, -1], ids=["oldest first", "newest first"])
def test_two_losses_before_a_repair(account, order, retention):
    sets, messages = three_incarnations(account, retention=retention)
    repository, (first, second) = account.home / "repository" / "APP", sets[:2][::order]

    def advice():
        return sorted((one["backup"].split("/")[-2], one["on_conflict"]) for one in account.losses())

    assert advice() == [(sets[0], "merge"), (sets[1], "merge")]
    account.merge_set(first)
    assert advice() == [(second, "merge")]
    assert kit.run("cluster_info", account.endpoint, backups=[str(repository)])["streams"][0]["merged_at"]
    assert protected(account.night()) == [second]
    works("jetstream_backup_prune", {"path": str(repository), "keep_last": 1})
    account.merge_set(second)

    unfinished = [*range(3, 31), *range(33, 51), *range(53, 56)]
    assert account.messages() == [one for one in messages if retention == "limits" or one.seq in unfinished]
    assert account.losses() == []
    assert account.drain("W") == unfinished
    account.assert_unchanged(path=str(repository / second / "S"))
    assert protected(account.night()) == []


@BOTH
def test_the_messages_alone_release_the_sets(account):
    sets, messages = three_incarnations(account)
    repository = account.home / "repository" / "APP"
    for name in sets[1::-1]:
        account.merge_set(name)
    for log in (*repository.glob("merges/*"), *account.home.glob("safety/*/*/*/merges.json")):
        log.unlink()
    for name in sets:
        account.assert_unchanged(path=str(repository / name / "S"))
    assert account.messages() == messages
    assert (protected(account.night()), account.losses()) == ([], [])


@BOTH
@pytest.mark.parametrize("accident", ["purge", "again"])
def test_a_rollback_that_new_messages_cover_is_not_taken_for_a_merge(account, accident):
    account.create()
    account.send(10)
    account.back_up()
    account.suffer(accident)
    account.send(5, word="lost")
    lost = account.night()["set"]
    works(RESTORE, account.args(on_conflict="replace"))
    account.send(20, word="new")
    assert protected(account.night()) == protected(account.night()) == [lost]
    assert [one["on_conflict"] for one in account.losses()] == ["merge"]
    account.merge_set(lost)
    assert (len(account.messages()), protected(account.night())) == (35, [])


@BOTH
@pytest.mark.parametrize("on_conflict", ["merge", "skip"])
@pytest.mark.parametrize("point", KILLS)
def test_a_scheduled_backup_follows_a_killed_merge(account, point, on_conflict):
    def unfinished(user):
        findings = kit.run("cluster_info", account.endpoint, user, sample_interval=0)["findings"]
        return [one["objects"] for one in findings if one["id"] == "restore_unfinished"]

    account.create(allow_direct=True)
    config, repository = oracle.stream_info(account.endpoint, "S")["config"], account.home / "repository" / "APP"
    rounds.create_consumers(account.endpoint, "S", ["W"])
    account.send(4)
    old = account.messages()
    account.night()
    account.purge()
    account.send(3, word="new")
    if account.replicas > 1:
        # Until its first delivery, a V1 snapshot of a cluster can lack the position that the purge gave it.
        account.take("W", 1)
    new, options = account.messages(), account.args(path=str(repository), set="latest")
    kill_at("account_restore", options, KILLS[point])

    assert protected(account.night(mode="incremental")) == []
    (stored,) = works("jetstream_backup_info", {"path": str(repository), "set": "latest"})["backups"]
    assert (stored["config"]["subjects"], stored["config"]["allow_direct"]) == (["S.>"], True)
    assert "natsops." not in str(stored["config"])
    assert unfinished("sys") == unfinished("app") == [["APP > S"]]

    options["on_conflict"] = on_conflict
    assert works("jetstream_account_restore", options, check=True)["changed"]
    done = works("jetstream_account_restore", options)
    assert (done["changed"], "resumed" in done["warning_kinds"]) == (True, True)
    assert account.messages() == (old + new if on_conflict == "merge" else new)
    assert ("messages_skipped" in done["warning_kinds"]) == (on_conflict == "merge")
    assert oracle.stream_info(account.endpoint, "S")["config"] == config
    assert (oracle.stream_names(account.endpoint), unfinished("sys")) == (["S"], [])
    assert not works("jetstream_account_restore", options)["changed"]


@pytest.mark.slow
@pytest.mark.parametrize("older", [False, True], ids=["V2", "V1"])
def test_in_a_cluster(make_cluster, server_version, tmp_path, older):
    cluster = make_cluster(version=V1_LINE if older else server_version)
    test_two_losses_before_a_repair(Account(cluster, tmp_path / "losses"), 1, "workqueue")
    rounds.delete_all(cluster)
    test_a_scheduled_backup_follows_a_killed_merge(Account(cluster, tmp_path / "killed"), "sent", "merge")
    rounds.delete_all(cluster)
    account = Account(cluster, tmp_path / "purged")
    account.create()
    account.send(4)
    first = account.night()["set"]
    account.purge()
    account.send(2)
    account.night()
    picture = account.picture()
    account.merge_set(first)
    account.send(2)
    assert account.losses(last_picture=picture) == []
    assert account.night(mode="incremental")["warning_kinds"] == []


@BOTH
@pytest.mark.parametrize("order", [1, -1], ids=["oldest first", "newest first"])
def test_a_bucket_ends_with_the_newest_values_of_all_incarnations(account, order):
    sets = []
    for keys in ("abcaab", "bdcb", "c"):
        (account.recreate if sets else account.create)(max_msgs_per_subject=1)
        for key in keys:
            account.send(1, f"S.{key}")
        sets.append(account.night()["set"])
    for name in sets[:2][::order]:
        account.merge_set(name, allow_data_loss=True)
    assert [one.subject for one in account.messages()] == ["S.a", "S.d", "S.b", "S.c"]


@BOTH
@pytest.mark.parametrize("point", ["deleted", "sent"])
def test_a_backup_without_sets_keeps_what_the_killed_merge_needs(account, point):
    account.create()
    account.send(4)
    old, path = account.messages(), account.home / "plain"
    rounds.backup_account(account.endpoint, path)
    account.purge()
    kill_at("account_restore", account.args(path=str(path)), KILLS[point])
    assert rounds.of(rounds.backup_account(account.endpoint, path, prune=True), "S")["status"] == "skipped"
    works("jetstream_account_restore", account.args(path=str(path)))
    assert (account.messages(), oracle.stream_names(account.endpoint)) == (old, ["S"])


@BOTH
def test_a_backup_stores_the_subjects_of_a_restored_stream_that_is_still_held(account):
    account.create(subjects=["$NATSOPS.HELD.S"], metadata={"natsops.held": '["S.>"]'})
    account.send(1, "$NATSOPS.HELD.S")
    account.night()
    assert not account.night()["changed"]
    rounds.delete_all(account.endpoint)
    rounds.restore_account(account.endpoint, account.home / "repository" / "APP", set="latest")
    assert oracle.stream_info(account.endpoint, "S")["config"]["subjects"] == ["S.>"]


@BOTH
@pytest.mark.parametrize("order", [1, -1], ids=["oldest first", "newest first"])
def test_two_losses_with_backups_in_an_object_store(account, order):
    store = {**account.endpoint.connection(), "path": f"file://{account.home}/store/APP"}
    account.night = lambda: works("jetstream_account_backup", {**store, "sets": True})
    account.create("OTHER")
    account.send(1, "OTHER.a")
    left, done = three_incarnations(account, retention="workqueue")[0][:2][::order], []
    while left:
        found = account.losses(backups=[], place=f"file://{account.home}/store")
        assert len(found) == len(left)
        name = left.pop(0)
        options = account.args(**store, set=name, safety_path=f"{account.home}/host{len(left)}")
        assert rounds.of(works("jetstream_account_restore", options), "S")["merge"]["lost"] == 0
        done += account.drain("W")
        assert protected(account.night()) == left
    assert len(done) == 28 + 18 + 3


@pytest.mark.parametrize("account", ["V2"], indirect=True)
def test_a_user_merges_from_a_read_only_repository(account):
    with home_of_user() as account.home:
        account.create(retention="workqueue")
        rounds.create_consumers(account.endpoint, "S", ["W"])
        account.send(3)
        account.night()
        account.purge()
        repository = account.home / "repository" / "APP"
        options = account.args(path=str(repository), set="latest")
        give_to_user(account.home)
        repository.chmod(0o500)
        done = run_as_user("jetstream_account_restore", options)
        assert "merge_not_logged" in [one["code"] for one in done["warning_details"]], done
        assert account.drain("W") == [1, 2, 3]
        assert run_as_user("jetstream_account_restore", options)["summary"]["unchanged"] == 1
        repository.chmod(0o700)
        assert not works("jetstream_account_restore", options)["changed"]
        (log,) = repository.glob("merges/*")
        assert log.stat().st_uid == log.parent.stat().st_uid == USER


@BOTH
def test_a_restored_queue_releases_its_set_although_its_jobs_are_finished(account):
    account.create("OTHER")
    account.create(retention="workqueue")
    rounds.create_consumers(account.endpoint, "S", ["W"])
    account.send(3)
    first = account.night()["set"]
    rounds.delete(account.endpoint, ["S"])
    assert protected(account.night()) == [first]
    rounds.restore_account(account.endpoint, account.home / "repository" / "APP", set=first)
    assert account.drain("W") == [1, 2, 3]
    assert account.night()["warning_kinds"] == []


@BOTH
def test_no_name_is_deleted_twice(account):
    """The second deletion can find the directory of the first, and leave one that fails the server's health check."""
    deleted, before = [], set()

    def watch(_point, _running):
        nonlocal before
        now = set(oracle.stream_names(account.endpoint))
        deleted.extend(before - now)
        before = now
        return ""

    account.create()
    account.send(1)
    account.back_up()
    account.purge()
    assert drive("stream_restore", account.args(), watch)["status"] == "merged"
    assert len(deleted) == len(set(deleted)) == 3
