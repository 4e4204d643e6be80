# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A promoted stream copies each message of its sources once."""

from __future__ import annotations

import pytest

from integration.cluster.kit import warned
from integration.site import application_kit as app
from integration.site import mirror_kit
from integration.site import promotion_kit as kit
from integration.traffic import Publisher
from servers import oracle, wait_for
from servers.sites import Sites

# 2.15 goes by the configuration, older lines by the last copy.
pytestmark = pytest.mark.parametrize("version", ["2.14.11", "2.15.4"])


def make(site, *, own_consumer=False, **config):
    mirror_kit.create(site, "ORDERS")
    source = {"name": "ORDERS"}
    if own_consumer:
        mirror_kit.consumer(site, "ORDERS", "reader", ack_policy="flow_control", deliver_subject="to.copy")
        source["consumer"] = {"name": "reader", "deliver_subject": "to.copy"}
    oracle.ask(site, "STREAM.CREATE.COPY", {"name": "COPY", "sources": [source], **config})
    mirror_kit.consumer(site, "COPY", "worker")


def until_copied(site, subject):
    """The subjects of the copy, once it has a message that is published now."""
    kit.publish(site, subject, 0)
    wait_for(lambda: subject in app.subjects(site, "COPY"), 30, f"the copy of {subject}")
    return app.subjects(site, "COPY")


@pytest.mark.parametrize("left", [(), (b"1",)], ids=["drained", "first job open"])
def test_a_queue_does_not_copy_its_finished_jobs_again(version, left, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        make(a, retention="workqueue")
        kit.publish(a, "orders.old", 1, 2, 3)
        app.wait_last(a, "COPY", 3)
        if left:
            app.mirrored(sites, "ORDERS", "COPY")
        assert len(app.take(a, "COPY", "worker", 3, leave=left)) == 3
        wait_for(lambda: kit.state(a, "COPY")[0] == len(left), 30, "the finished jobs to go")
        # The mirror of a drained queue has never seen a copy.
        app.mirrored(sites, "ORDERS", "COPY")
        app.synced(sites, "ORDERS", "COPY")
        a.stop()
        kit.run("failover", b, a, tmp_path, wait=2.5, confirm="A")
        assert until_copied(b, "orders.new") == ["orders.old"] * len(left) + ["orders.new"]
        assert kit.state(b, "COPY")[1] == 4

        kit.restart(a, sites)
        kit.run("rejoin", b, a, tmp_path)
        app.take(b, "COPY", "worker", len(left) + 1)
        wait_for(lambda: not kit.state(b, "COPY")[0], 30, "the finished jobs to go")
        kit.run("switch", a, b, tmp_path)
        assert until_copied(a, "orders.back") == ["orders.back"]


def test_a_copy_whose_newest_messages_were_deleted(version, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        make(a)
        app.mirrored(sites, "ORDERS", "COPY")
        kit.publish(a, "orders.kept", 1)
        kit.publish(a, "orders.deleted", 2, 3)
        app.wait_last(b, "COPY", 3)
        oracle.ask(a, "STREAM.PURGE.COPY", {"filter": "orders.deleted"})
        # The source moves first, and takes a message before the copy follows.
        kit.run("switch", b, a, tmp_path, streams=["ORDERS"])
        kit.publish(b, "orders.between", 4)
        kit.run("switch", b, a, tmp_path, streams=["COPY"])
        assert until_copied(b, "orders.new") == ["orders.kept", "orders.between", "orders.new"]
        assert "duplicate_window" not in oracle.stream_info(b, "COPY")["config"]


def test_a_copy_that_got_nothing_between_two_promotions(version, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        make(a)
        kit.publish(a, "orders.old", 1, 2, 3)
        app.wait_last(a, "COPY", 3)
        app.mirrored(sites, "ORDERS", "COPY")
        kit.run("failover", b, a, tmp_path)
        # The next mirror never gets this sequence, so the source gives it to a new message.
        oracle.ask(b, "STREAM.MSG.DELETE.ORDERS", {"seq": 3})
        kit.run("rejoin", b, a, tmp_path, copy_over_link=True)
        kit.run("switch", a, b, tmp_path)
        assert until_copied(a, "orders.new") == ["orders.old"] * 3 + ["orders.new"]


@pytest.mark.parametrize(("name", "own_consumer"), [("COPY", False), ("ORDERS", False), ("ORDERS", True)])
def test_a_last_message_that_no_mirror_ever_got(version, name, own_consumer, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        make(a, own_consumer=own_consumer)
        kit.publish(a, "orders.first", 1)
        kit.publish(a, "orders.last", 2)
        app.wait_last(a, "COPY", 2)
        oracle.ask(a, f"STREAM.MSG.DELETE.{name}", {"seq": 2})
        before = app.subjects(a, "COPY")
        mirror_kit.mirror(sites)
        kit.run("switch", b, a, tmp_path)
        assert until_copied(b, "orders.new") == [*before, "orders.new"]


def test_an_interest_stream_does_not_copy_again_what_nobody_wanted(version, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        make(a, retention="interest")
        mirror_kit.consumer(a, "COPY", "worker", filter_subject="orders.wanted.*")
        kit.publish(a, "orders.wanted.old", 1)
        kit.publish(a, "orders.unwanted", 2)
        app.wait_last(a, "COPY", 2)
        mirror_kit.mirror(sites)
        kit.run("switch", b, a, tmp_path)
        assert until_copied(b, "orders.wanted.new") == ["orders.wanted.old", "orders.wanted.new"]
        assert kit.state(b, "COPY")[1] == 3


def test_an_interest_stream_keeps_what_only_its_copy_wants(version, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        mirror_kit.create(a, "ORDERS", retention="interest")
        mirror_kit.consumer(a, "ORDERS", "worker", filter_subject="orders.other")
        oracle.ask(a, "STREAM.CREATE.COPY", {"name": "COPY", "sources": [{"name": "ORDERS"}]})
        wait_for(lambda: len(oracle.consumers(a, "ORDERS")) == 2, 30, "the consumer of the copy")
        app.mirrored(sites, "ORDERS", "COPY")
        with Publisher(b, "orders.live", headers=kit.ids) as publisher:
            publisher.wait(10)
            kit.run("switch", b, a, tmp_path)
            publisher.wait(10)
        until_copied(b, "orders.end")
        assert kit.wrong(publisher, kit.counted(b, ["COPY"]))["missing"] == []
        assert "natsops-for-sources" not in oracle.consumers(b, "ORDERS")


@pytest.mark.parametrize("verb", ["switch", "failover"])
@pytest.mark.parametrize("retention", ["workqueue", "interest"])
def test_jobs_that_only_a_copy_took_are_finished(version, retention, verb, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        mirror_kit.create(a, "ORDERS", retention=retention)
        oracle.ask(a, "STREAM.CREATE.COPY", {"name": "COPY", "sources": [{"name": "ORDERS"}]})
        wait_for(lambda: len(oracle.consumers(a, "ORDERS")) == 1, 30, "the consumer of the copy")
        app.mirrored(sites, "ORDERS", "COPY")
        kit.publish(a, "orders.old", 1, 2, 3)
        app.wait_last(b, "COPY", 3)
        wait_for(lambda: not kit.state(a, "ORDERS")[0], 30, "the copied jobs to go")
        assert not warned(kit.run(verb, b, a, tmp_path), cause="stranded_jobs")
        assert kit.state(b, "ORDERS")[0] == 0
        assert until_copied(b, "orders.new") == ["orders.old"] * 3 + ["orders.new"]


def test_jobs_that_neither_a_worker_nor_a_copy_took_stay(version, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        mirror_kit.create(a, "ORDERS", retention="workqueue")
        mirror_kit.consumer(a, "ORDERS", "worker")
        source = {"name": "ORDERS", "filter_subject": "orders.copied"}
        oracle.ask(a, "STREAM.CREATE.COPY", {"name": "COPY", "sources": [source]})
        wait_for(lambda: len(oracle.consumers(a, "ORDERS")) == 2, 30, "the consumer of the copy")
        app.mirrored(sites, "ORDERS", "COPY")
        oracle.ask(a, "CONSUMER.DELETE.ORDERS.worker")
        kit.publish(a, "orders.open", 1)
        kit.publish(a, "orders.copied", 2)
        app.wait_last(b, "COPY", 1)
        wait_for(lambda: not kit.state(a, "ORDERS")[0], 30, "the jobs to go")
        assert warned(kit.run("failover", b, a, tmp_path), cause="stranded_jobs", first_seq=1, messages=1)
        assert app.subjects(b, "ORDERS") == ["orders.open"]


def test_a_copy_that_is_ahead_of_its_source_misses_no_new_message(version, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        make(a)
        kit.publish(a, "orders.both", *range(9))
        app.mirrored(sites, "ORDERS", "COPY")
        # The mirror of the source cannot store the next two.
        config = oracle.stream_info(b, "ORDERS")["config"]
        oracle.ask(b, "STREAM.UPDATE.ORDERS", {**config, "max_msg_size": 1})
        kit.publish(a, "orders.lost", 10, 11)
        app.wait_last(b, "COPY", 11)
        a.stop()
        assert kit.state(b, "ORDERS")[1] == 9
        done = kit.run("failover", b, a, tmp_path, wait=2.5, confirm="A")
        assert warned(done, cause="copies_kept", origin="ORDERS", first_seq=10, last_seq=11)
        b.stop()
        b.start()
        assert until_copied(b, "orders.new") == ["orders.both"] * 9 + ["orders.lost"] * 2 + ["orders.new"]


@pytest.mark.parametrize("rolled_up", [False, True])
def test_copies_that_came_and_went_since_the_last_sync(version, rolled_up, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        make(a, subjects=["own"], allow_rollup_hdrs=True)
        kit.publish(a, "orders.seen", 1)
        app.wait_last(a, "COPY", 1)
        app.mirrored(sites, "ORDERS", "COPY")
        app.synced(sites, "ORDERS", "COPY")
        kit.publish(a, "orders.unseen", 2)
        app.wait_last(b, "COPY", 2)
        mirror_kit.publish(a, "own", 1, {"Nats-Rollup": "all"} if rolled_up else None)
        mirror_kit.wait_copied(sites, "ORDERS", "COPY")
        a.stop()
        done = kit.run("failover", b, a, tmp_path, wait=2.5, confirm="A")
        assert bool(warned(done, cause="copies_deleted", origin="ORDERS", first_seq=2)) is rolled_up
        assert until_copied(b, "orders.new").count("orders.unseen") == 1


def test_copies_that_went_before_a_sync_that_could_not_prove_the_position(version, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        # Such a stream could be refusing a copy. So before 2.15, its silence proves no position.
        make(a, subjects=["own"], discard="new", max_msgs=100)
        app.mirrored(sites, "ORDERS", "COPY")
        kit.publish(a, "orders.kept", 1)
        kit.publish(a, "orders.deleted", 2)
        app.wait_last(b, "COPY", 2)
        kit.publish(a, "own", 3)
        app.wait_last(b, "COPY", 3)
        for site in (a, b):
            oracle.ask(site, "STREAM.MSG.DELETE.COPY", {"seq": 2})
        app.synced(sites, "ORDERS", "COPY")
        a.stop()
        done = kit.run("failover", b, a, tmp_path, wait=2.5, confirm="A")
        again = "orders.deleted" in until_copied(b, "orders.new")
        warning = warned(done, cause="copies_deleted", origin="ORDERS", first_seq=2)
        assert again == (version == "2.14.11") == bool(warning)
