# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""After its streams have moved, the application declares them as before, and no message comes twice."""

from __future__ import annotations

import asyncio

import pytest

from integration.site import application_kit as app
from integration.site import mirror_kit
from integration.site import promotion_kit as kit
from servers import oracle, wait_for
from servers.sites import Sites

LINES = ["2.12.15", "2.14.11", "2.15.4"]
POLICIES = ("all", "new", "last", "last_per_subject")
ORDERS = {"name": "ORDERS", "subjects": ["orders.>"]}
COPY = {"name": "COPY", "sources": [{"name": "ORDERS"}]}


def declare(site, *streams, consumers=()):
    """By create, and then by update."""
    for action in ("create", "update"):
        for config in streams:
            made = oracle.ask(site, f"STREAM.{action.upper()}.{config['name']}", config)
            assert "natsops" not in str(made["config"])
        for config in consumers:
            body = {"stream_name": "ORDERS", "config": config, "action": action}
            oracle.ask(site, f"CONSUMER.CREATE.ORDERS.{config['durable_name']}", body)


def consumer(name, policy, **more):
    return {"durable_name": name, "ack_policy": "explicit", "deliver_policy": policy, **more}


def warned(result):
    found = result["warning_details"]
    return [(one["cause"], one["stream"], one["consumer"]) for one in found if one["code"] != "clients_must_move"]


def restart(site):
    site.stop()
    site.start()


def copied(site, subject):
    kit.publish(site, subject, 0)
    wait_for(lambda: subject in app.subjects(site, "COPY"), 30, f"the copy of {subject}")
    return app.subjects(site, "COPY")


@pytest.mark.parametrize(("version", "size"), [*((one, size) for one in LINES for size in (1, 3)), ("2.10.29", 1)])
def test_consumers_keep_their_deliver_policies_and_positions(version, size, tmp_path):
    consumers = [
        consumer(f"{kind}-{one}", one, filter_subject="orders.>") for one in POLICIES for kind in ("idle", "busy")
    ]
    stream = {**ORDERS, "num_replicas": size, "placement": {"tags": ["ssd"]}}
    tags = {"tags": dict.fromkeys(("n1", "n2", "n3"), ("ssd",))}
    with Sites(version, size=size, origin=tags, standby=tags) as sites:
        a, b = sites.origin, sites.standby
        declare(a, stream, consumers=consumers)
        kit.publish(a, "orders.a", 1, 2, 3, 4)
        app.mirrored(sites, "ORDERS")
        for number, (here, there) in enumerate(((b, a), (a, b)), 1):
            for policy in POLICIES:
                assert app.take(there, "ORDERS", f"busy-{policy}", 1) == [b"%d" % number]
            assert warned(kit.run("switch", here, there, tmp_path)) == []
            declare(here, stream, consumers=consumers)
        if size == 1:
            restart(a)
        for policy in POLICIES:
            assert app.take(a, "ORDERS", f"idle-{policy}", 4) == [b"1", b"2", b"3", b"4"], policy
            assert app.take(a, "ORDERS", f"busy-{policy}", 2) == [b"3", b"4"], policy


@pytest.mark.parametrize("version", LINES)
@pytest.mark.parametrize("purged", ["never", "before the setup", "after the setup"])
def test_a_sourcing_stream_copies_nothing_twice_after_its_declaration_and_a_restart(version, purged, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        declare(a, ORDERS, COPY)
        kit.publish(a, "orders.old", 1, 2, 3)
        app.wait_last(a, "COPY", 3)
        if purged == "after the setup":
            app.mirrored(sites, "ORDERS", "COPY")
        if purged != "never":
            oracle.ask(a, "STREAM.PURGE.COPY")
        before = app.subjects(a, "COPY")
        app.mirrored(sites, "ORDERS", "COPY")
        app.synced(sites, "ORDERS", "COPY")
        a.stop()
        assert warned(kit.run("failover", b, a, tmp_path, wait=0.5, confirm="A")) == []
        declare(b, ORDERS, COPY)
        restart(b)
        assert copied(b, "orders.new") == [*before, "orders.new"]

        kit.restart(a, sites)
        kit.run("rejoin", b, a, tmp_path)
        assert warned(kit.run("switch", a, b, tmp_path)) == []
        declare(a, ORDERS, COPY)
        restart(a)
        assert copied(a, "orders.back") == [*before, "orders.new", "orders.back"]


def test_a_sourcing_stream_that_moves_later_than_its_source(tmp_path):
    with Sites("2.15.4") as sites:
        a, b = sites.origin, sites.standby
        declare(a, ORDERS, COPY)
        kit.publish(a, "orders.old", 1)
        app.wait_last(a, "COPY", 1)
        app.mirrored(sites, "ORDERS", "COPY")
        done = kit.run("switch", b, a, tmp_path, streams=["ORDERS"], copy_over_link=True)
        assert warned(done) == [("declaration_fails", "COPY", None)]
        app.synced(sites, "COPY")
        assert warned(kit.run("switch", b, a, tmp_path, streams=["COPY"])) == []
        declare(b, ORDERS, COPY)
        restart(b)
        assert copied(b, "orders.new") == ["orders.old", "orders.new"]


def test_what_a_restored_successor_deletes_stays_deleted(tmp_path):
    with Sites("2.15.4") as sites:
        a, b = sites.origin, sites.standby
        declare(a, ORDERS, consumers=[consumer("late", "new")])
        kit.publish(a, "orders.old", 1)
        app.mirrored(sites, "ORDERS")
        kit.run("failover", b, a, tmp_path)
        # No message and no time will show that both streams have the same history.
        kit.publish(b, "orders.new", 2)
        oracle.ask(b, "STREAM.MSG.DELETE.ORDERS", {"seq": 2})
        kit.run("rejoin", b, a, tmp_path)
        oracle.ask(b, "STREAM.MSG.DELETE.ORDERS", {"seq": 1})
        assert warned(kit.run("switch", a, b, tmp_path)) == []
        assert app.subjects(a, "ORDERS") == []


def test_filtered_workers_of_a_mirrored_work_queue_are_named_before_2_14(tmp_path):
    with Sites("2.12.15") as sites:
        a, b = sites.origin, sites.standby
        declare(a, {**ORDERS, "retention": "workqueue"}, consumers=[consumer("w", "all", filter_subject="orders.>")])
        for result in (mirror_kit.mirror(sites), kit.run("switch", b, a, tmp_path)):
            assert warned(result) == [("declaration_fails", "ORDERS", "w")]


def test_settings_that_a_mirror_lacks_and_notes_of_earlier_releases(sites, tmp_path):
    a, b = sites.origin, sites.standby
    stream = {**ORDERS, "first_seq": 100, "max_msgs_per_subject": 9}
    noted = consumer(
        "old", "by_start_sequence", opt_start_seq=101, metadata={"natsops.start": '{"deliver_policy": "all"}'}
    )
    declare(a, stream, consumers=[noted])
    kit.publish(a, "orders.a", 1, 2, 3)
    app.mirrored(sites, "ORDERS")
    stream |= {"max_msgs_per_subject": 3, "max_age": 3600 * 10**9, "compression": "s2", "metadata": {"team": "shop"}}
    oracle.ask(a, "STREAM.UPDATE.ORDERS", {**stream, "metadata": {"team": "shop", "natsops.merged": "earlier"}})
    assert warned(kit.run("switch", b, a, tmp_path)) == []
    declare(b, stream, consumers=[consumer("old", "all")])
    restart(b)
    assert app.take(b, "ORDERS", "old", 2) == [b"2", b"3"]


def test_a_failover_without_room_for_a_backup_names_the_declarations_that_fail(tmp_path):
    with Sites("2.15.4") as sites:
        a, b = sites.origin, sites.standby
        declare(a, ORDERS, COPY, consumers=[consumer("late", "new")])
        kit.publish(a, "orders.old", 1, 2)
        app.wait_last(a, "COPY", 2)
        app.mirrored(sites, "ORDERS", "COPY")
        (tmp_path / "kept").touch()
        done = kit.run("failover", b, a, tmp_path)
        assert warned(done) == [("declaration_fails", "COPY", None), ("declaration_fails", "ORDERS", "late")]
        restart(b)
        assert copied(b, "orders.new") == ["orders.old", "orders.old", "orders.new"]
        assert app.take(b, "ORDERS", "late", 2) == [b"1", b"2"]


def test_fewer_replicas_are_named_only_on_the_site_that_has_them(server_version, tmp_path):
    stream = {**ORDERS, "num_replicas": 3, "placement": {"cluster": "C1"}}
    with Sites(server_version, size=3) as sites:
        a, b = sites.origin, sites.standby
        declare(a, stream)
        mirror_kit.mirror(sites, replicas=1)
        for check in (True, False):
            assert warned(kit.run("switch", b, a, tmp_path, check=check)) == [("declaration_fails", "ORDERS", None)]
        assert warned(kit.run("switch", a, b, tmp_path)) == []
        declare(a, stream)


def test_a_switchover_deletes_no_name_twice(tmp_path):
    """Behind a leafnode, one stream each tries the free space, tries the configuration, and reserves the subjects."""
    with Sites("2.12.15") as sites:
        a, b = sites.origin, sites.standby
        declare(a, ORDERS)
        kit.publish(a, "orders.a", 1)
        app.mirrored(sites, "ORDERS")

        async def deletions():
            client = await oracle.connect(a)
            try:
                heard = await client.subscribe("$JS.EVENT.ADVISORY.STREAM.DELETED.*")
                await client.flush()
                await asyncio.to_thread(kit.run, "switch", b, a, tmp_path)
                await client.flush()
                return [(await heard.next_msg()).subject for _n in range(heard.pending_msgs)]
            finally:
                await client.close()

        trials = [one for one in oracle.run(deletions()) if "natsops_probe" in one]
        assert len(trials) == len(set(trials)) == 3
