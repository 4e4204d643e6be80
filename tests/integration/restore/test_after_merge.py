# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""After a merge, nothing calls the stream lost. A loss that comes later is still found."""

from __future__ import annotations

import json
import shutil

import pytest

from integration import rounds
from integration.archive.kit import Following, wait_archived
from integration.cluster import kit
from integration.expect import works
from integration.restore.test_merge import V1_LINE, Scene
from integration.site import mirror_kit
from servers import oracle
from servers.sites import Sites

LOSSES = {"stream_lost", "stream_recreated", "stream_behind", "consumer_position_lost"}
SLOW = pytest.mark.slow


class Account(Scene):
    """The stream S with a repository."""

    def night(self, **more):
        return rounds.backup_account(self.endpoint, self.home / "repository" / "APP", sets=True, **more)

    def merge_set(self, name, **more):
        path = self.home / "repository" / "APP" / name / "S"
        assert works("jetstream_stream_restore", self.args(path=str(path), **more))["status"] == "merged"

    def picture(self):
        path = self.home / "picture.json"
        path.write_text(json.dumps(kit.run("cluster_info", self.endpoint, sample_interval=0)))
        return str(path)

    def losses(self, user="sys", **more):
        given = {"backups": [str(self.home / "repository")], "sample_interval": 0, **more}
        return [one for one in kit.run("cluster_info", self.endpoint, user, **given)["findings"] if one["id"] in LOSSES]

    def recover(self):
        return rounds.module("account_recover", self.endpoint, self.home / "repository" / "APP")

    def empty_disk(self):
        """The stream keeps its configuration and its time of creation."""
        self.endpoint.kill()
        (messages,) = self.endpoint.store.glob("jetstream/*/streams/S/msgs")
        shutil.rmtree(messages)
        self.endpoint.start()

    def suffer(self, accident):
        {"purge": self.purge, "again": self.recreate, "disk": self.empty_disk}[accident]()


@pytest.fixture
def account(request, make_server, server_version, tmp_path):
    return Account(make_server(version={"V2": server_version, "V1": V1_LINE}[request.param]), tmp_path)


BOTH = pytest.mark.parametrize("account", ["V2", "V1"], indirect=True)


@pytest.mark.parametrize(
    ("account", "accident"),
    [
        ("V1", "purge"),
        ("V2", "again"),
        *(pytest.param(*one, marks=SLOW) for one in (("V2", "purge"), ("V1", "again"), ("V1", "disk"), ("V2", "disk"))),
    ],
    indirect=["account"],
)
def test_what_was_saved_between_the_loss_and_the_merge_proves_no_loss(account, accident):
    account.create()
    account.send(10)
    first = account.night(mode="incremental")["set"]
    account.suffer(accident)
    rounds.create_consumers(account.endpoint, "S", ["W"])
    account.send(15, word="new")
    account.take("W", 12)
    account.night(mode="incremental")
    rounds.backup_account(account.endpoint, account.home / "plain")
    picture = account.picture()
    account.merge_set(first, redeliver=True)

    assert account.losses(last_picture=picture) == account.losses("app") == []
    recovered = account.recover()
    assert (recovered["streams"], recovered["consumers"]) == ([], [])
    assert rounds.backup_account(account.endpoint, account.home / "plain")["warning_kinds"] == []
    after = account.night(mode="incremental")
    assert (after["vanished"], after["warning_kinds"]) == ([], [])
    assert "merged" in rounds.of(after, "S")["full_reason"]
    account.send(2, word="later")
    assert rounds.of(account.night(mode="incremental"), "S")["new_messages"] == 2
    assert account.losses(last_picture=picture) == []

    whole = account.messages()
    rounds.delete_all(account.endpoint)
    rounds.restore_account(account.endpoint, account.home / "repository" / "APP", set="latest")
    assert (len(whole), account.messages()) == (27, whole)


@SLOW
@BOTH
@pytest.mark.parametrize("accident", ["again", "disk"])
@pytest.mark.parametrize("saved", [False, True], ids=["before the next backup", "after it"])
def test_a_loss_after_the_merge_is_found(account, accident, saved):
    account.create()
    account.send(10)
    first = account.night()["set"]
    account.purge()
    account.send(5)
    last = account.night()["set"]
    account.merge_set(first)
    last = account.night()["set"] if saved else last
    account.suffer(accident)
    account.send(30, word="new")
    assert [(one["id"], one["on_conflict"]) for one in account.losses()] == [("stream_recreated", "merge")]
    (found,) = account.recover()["streams"]
    assert (found["status"], found["on_conflict"]) == ({"again": "other", "disk": "behind"}[accident], "merge")
    assert [(one["set"], one["others"]) for one in account.night()["vanished"]] == [(last, [] if saved else [first])]


@BOTH
def test_a_deleted_last_message_makes_no_merge_look_like_a_rollback(account):
    account.create()
    account.send(10)
    first = account.night()["set"]
    account.purge()
    account.send(5)
    rounds.ask(account.endpoint, "STREAM.MSG.DELETE.S", {"seq": 15})
    account.night()
    account.merge_set(first)
    assert (account.losses("app"), account.night()["vanished"]) == ([], [])


@SLOW
@BOTH
def test_the_merge_of_a_later_backup_ends_no_earlier_loss(account):
    account.create()
    account.send(10)
    first = account.night()["set"]
    account.recreate()
    account.send(15, word="new")
    second = account.night()["set"]
    account.purge()
    account.merge_set(second)
    assert [one["id"] for one in account.losses()] == ["stream_recreated"]
    assert [one["set"] for one in account.night()["vanished"]] == [first]


@SLOW
@BOTH
def test_the_loss_of_a_queue_ends_although_its_jobs_are_done_again(account):
    account.create(retention="workqueue")
    account.send(10)
    first = account.night()["set"]
    account.recreate(retention="workqueue")
    rounds.create_consumers(account.endpoint, "S", ["W"])
    account.send(3, word="new")
    assert account.night()["vanished"]
    account.merge_set(first)
    assert account.drain("W") == list(range(1, 14))
    assert account.losses() == []
    assert account.night()["vanished"] == []


@SLOW
@BOTH
@pytest.mark.parametrize("accident", ["purge", "again"])
def test_backups_at_a_place_go_on(account, accident):
    def night():
        given = {**account.endpoint.connection(), "path": f"file://{account.home}/place/APP", "sets": True}
        return works("jetstream_account_backup", given)

    account.create()
    account.create("OTHER")
    account.send(1, "OTHER.a")
    account.send(10)
    account.back_up()
    night()
    account.suffer(accident)
    account.send(5, word="new")
    assert bool(night()["vanished"]) == (accident == "again")
    account.merge()
    assert account.losses(backups=[], place=f"file://{account.home}/place") == []
    for _night in range(2):
        after = night()
        assert (after["vanished"], after["warning_kinds"]) == ([], [])
        account.send(1)


@SLOW
@BOTH
@pytest.mark.parametrize("accident", ["purge", "again"])
def test_a_running_archive_goes_on(account, accident):
    path = account.home / "repository" / "APP"
    account.create()
    account.create("OTHER")
    account.send(10)
    account.back_up()
    archive = Following(account.endpoint, path)
    try:
        wait_archived(path, "S", 10)
        account.suffer(accident)
        account.send(5, word="new")
        account.send(1, "OTHER.a")
        wait_archived(path, "OTHER", 1)
        assert works("jetstream_stream_restore", account.args())["status"] == "merged"
        account.send(1, word="later")
        wait_archived(path, "S", 16)
    finally:
        ended = archive.end()
    assert not ended.get("failed"), ended
    assert not {"stream_went_back", "stream_deleted", "continuity_broken"} & set(ended["warning_kinds"]), ended
    assert account.losses() == []
    whole = account.messages()
    rounds.delete_all(account.endpoint)
    rounds.restore_account(account.endpoint, path, set="latest")
    assert (len(whole), account.messages()) == (16, whole)


@SLOW
@BOTH
def test_a_merge_does_not_change_the_desired_state(account):
    def exported():
        return works("jetstream_account_export", account.endpoint.connection())["declared"]

    account.create(metadata={"team": "a"})
    account.send(3)
    account.back_up()
    before = exported()
    account.purge()
    account.merge()
    assert exported() == before
    declared = {**account.endpoint.connection(), "name": "S", "subjects": ["S.>"], "metadata": {"team": "a"}}
    assert not works("jetstream_stream", declared)["changed"]
    assert works("jetstream_stream", {**declared, "metadata": {"team": "b"}})["changed"]
    assert "natsops.merged" not in oracle.stream_info(account.endpoint, "S")["config"]["metadata"]


@SLOW
@pytest.mark.parametrize("older", [False, True], ids=["V2", "V1"])
def test_a_second_site_lacks_only_what_it_never_had(server_version, tmp_path, older):
    with Sites(V1_LINE if older else server_version) as sites:
        scene = Scene(sites.origin, tmp_path)
        for name in ("S", "LATE"):
            scene.create(name)
            scene.send(10, f"{name}.a")
            scene.back_up(name)
        scene.purge("LATE")
        scene.send(3, "LATE.a")
        assert mirror_kit.mirror(sites)["changed"]
        mirror_kit.wait_copied(sites, "S", "LATE")
        scene.purge()
        for name in ("S", "LATE"):
            assert works("jetstream_stream_restore", scene.args(name))["status"] == "merged"
        assert mirror_kit.info(sites, "S")["findings"] == []
        assert not mirror_kit.mirror(sites, streams=["S"])["changed"]
        assert mirror_kit.info(sites, "LATE")["findings"]


@SLOW
@pytest.mark.parametrize("account", ["V2"], indirect=True)
@pytest.mark.parametrize("part", [{"until": "4"}, {"since": "4"}], ids=["its beginning", "its end"])
def test_the_merge_of_a_part_keeps_the_set_with_the_rest(account, part):
    account.create()
    account.send(10)
    first = account.night()["set"]
    account.recreate()
    account.send(3, word="new")
    account.night()
    account.merge_set(first, **part)
    assert [one["set"] for one in account.night()["vanished"]] == [first]
    account.merge_set(first)
    assert account.night()["vanished"] == []


@BOTH
@pytest.mark.parametrize("remote", [False, True], ids=["directory", "object store"])
def test_a_redelivery_from_the_newest_backup_is_no_lost_position(account, remote):
    repository = f"file://{account.home}/place" if remote else f"{account.home}/repository"
    backup = {**account.endpoint.connection(), "path": f"{repository}/APP", "sets": True}
    account.create()
    rounds.create_consumers(account.endpoint, "S", ["W"])
    account.send(5)
    account.take("W", 3)
    works("jetstream_account_backup", backup)
    account.purge()
    works("jetstream_account_restore", account.args(path=backup["path"], set="latest", redeliver=True))
    assert account.losses(**({"backups": [], "place": repository} if remote else {})) == []
    assert works("jetstream_account_backup", backup)["warning_kinds"] == []
