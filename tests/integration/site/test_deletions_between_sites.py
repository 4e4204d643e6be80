# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What one site has deleted does not come back on the other, and a rejoined mirror has all that its origin has."""

from __future__ import annotations

import re

import pytest

from integration.cluster.kit import warned
from integration.site import application_kit as app
from integration.site import mirror_kit
from integration.site import promotion_kit as kit
from servers import User, oracle
from servers.ansible import run_module
from servers.sites import Sites

pytestmark = pytest.mark.lines


def erase(site, name, seq):
    oracle.ask(site, f"STREAM.MSG.DELETE.{name}", {"seq": seq})


def revoke(site, name, key):
    """Delete a key, and compact it."""
    app.kv(site, name, "delete", key)
    oracle.ask(site, f"STREAM.PURGE.KV_{name}", {"filter": f"$KV.{name}.{key}"})


def test_keys_that_were_created_with_conditions_are_the_same_on_both_sites(sites, tmp_path):
    a, b = sites.origin, sites.standby
    app.bucket(a, "made", history=5)
    app.kv(a, "made", "update", "key", b"second", app.kv(a, "made", "create", "key", b"first"))
    app.mirrored(sites, "KV_made")
    assert mirror_kit.info(sites, "KV_made")["state"] == "current"
    done = kit.run("switch", b, a, tmp_path, streams=["KV_made"])
    assert app.kv(b, "made", "get", "key") == b"second"
    assert "KV_made" in warned(done, code="clients_must_move", cause="buckets")


def test_deletions_go_there_and_back(sites, tmp_path):
    a, b, names = sites.origin, sites.standby, ["KV_keys", "LOG"]
    app.bucket(a, "keys", history=5)
    for key in ("kept", "revoked", "last"):
        app.kv(a, "keys", "put", key, b"secret")
    mirror_kit.create(a, "LOG")
    kit.publish(a, "log.x", *range(6))
    app.mirrored(sites, *names)
    erase(a, "LOG", 2)
    assert [one["deleted"] for one in kit.run("switch", b, a, tmp_path, streams=names, check=True)["streams"]] == [0, 1]
    assert len(app.held(b, "LOG")) == 6
    assert "Deleted 1 message" in kit.run("switch", b, a, tmp_path, streams=names)["msg"]

    erase(b, "LOG", 1)
    erase(b, "LOG", 4)
    revoke(b, "keys", "revoked")
    kit.run("switch", a, b, tmp_path, streams=names)
    assert [app.kv(a, "keys", "get", key) for key in ("kept", "revoked")] == [b"secret", None]
    assert [seq for seq, _subject in app.held(a, "LOG")] == [3, 5, 6]


def test_a_purge_that_may_be_a_mistake_is_saved_first(sites, tmp_path):
    a, b = sites.origin, sites.standby
    mirror_kit.create(a, "OOPS")
    kit.publish(a, "oops.x", *range(100))
    app.mirrored(sites, "OOPS")
    oracle.ask(a, "STREAM.PURGE.OOPS")
    done = kit.run("switch", b, a, tmp_path, streams=["OOPS"])
    assert kit.state(b, "OOPS")[:3] == (0, 100, False)
    path = re.search(rf"{re.escape(str(tmp_path))}\S+", warned(done, cause="origin_purged"))[0]
    back = {"path": path, "stream": "BACK", "config": {"mirror": None, "subjects": ["back"]}}
    assert not run_module("jetstream_stream_restore", {**b.connection(), **back}).get("failed")
    assert kit.state(b, "BACK")[0] == 100


def test_a_lost_site_and_its_return(server_version, tmp_path):
    with Sites(server_version) as sites:
        a, b, names = sites.origin, sites.standby, ["KV_one", "LOG"]
        app.bucket(a, "one", history=1)
        for key in ("first", "changed", "revoked", "last"):
            app.kv(a, "one", "put", key, b"old")
        mirror_kit.create(a, "LOG")
        kit.publish(a, "log.x", *range(6))
        app.mirrored(sites, *names)
        erase(a, "LOG", 2)
        app.synced(sites, *names)
        assert not mirror_kit.run("sync", sites)["changed"]
        sites.link.cut()
        erase(a, "LOG", 5)
        app.kv(a, "one", "put", "changed", b"never came")
        a.stop()
        done = kit.run("failover", b, a, tmp_path, wait=2.5, confirm="A")
        assert [seq for seq, _subject in app.held(b, "LOG")] == [1, 3, 4, 5, 6]
        assert re.search(r"deleted.*last sync", done["msg"])

        erase(b, "LOG", 3)
        revoke(b, "one", "revoked")
        sites.link.resume()
        kit.restart(a, sites)
        rejoined = kit.run("rejoin", b, a, tmp_path)
        assert warned(rejoined, code="deleted_messages_back", cause="not_deleted", messages=1)
        assert [one["not_deleted"] for one in rejoined["streams"]] == [[[2, 2]], [[5, 5]]]
        for name in names:
            app.wait_last(a, name, app.held(b, name)[-1][0])
            assert app.held(a, name) == app.held(b, name)
        kit.run("switch", a, b, tmp_path)
        assert [app.kv(a, "one", "get", key) for key in ("changed", "revoked")] == [b"old", None]


def test_a_value_stays_if_the_one_that_replaced_it_never_came(sites, tmp_path):
    a, b = sites.origin, sites.standby
    app.bucket(a, "cut", history=1)
    app.kv(a, "cut", "put", "key", b"old")
    app.mirrored(sites, "KV_cut")
    sites.link.cut()
    try:
        app.kv(a, "cut", "put", "key", b"new")
        done = kit.run("failover", b, a, tmp_path, streams=["KV_cut"], catch_up_timeout=0.2)
    finally:
        mirror_kit.resume(sites)
    assert (done["lost"]["messages"], app.kv(b, "cut", "get", "key")) == (1, b"old")
    assert "newer messages" in warned(done, code="deleted_messages_back", cause="not_deleted", messages=1)


def test_an_origin_that_was_created_again_deletes_nothing_here(server_version, tmp_path):
    with Sites(server_version) as sites:
        a, b = sites.origin, sites.standby
        mirror_kit.create(a, "ANEW")
        kit.publish(a, "anew.old", *range(3))
        app.mirrored(sites, "ANEW")
        sites.link.cut()
        oracle.ask(a, "STREAM.DELETE.ANEW")
        mirror_kit.create(a, "ANEW")
        kit.publish(a, "anew.new", *range(3))
        oracle.ask(a, "STREAM.PURGE.ANEW")
        done = kit.run("failover", b, a, tmp_path)
        assert app.subjects(b, "ANEW") == ["anew.old"] * 3
        assert "recreated" in warned(done, code="deleted_messages_back", cause="not_deleted")


def test_without_the_right_to_delete_a_switch_refuses_and_a_failover_warns(server_version, tmp_path):
    user = User("limited", permissions={"publish": {"deny": ["$JS.API.STREAM.MSG.DELETE.*"]}})
    with Sites(server_version, standby={"users": (user,)}) as sites:
        a, b = sites.origin, sites.standby
        mirror_kit.create(a, "LOG")
        kit.publish(a, "log.x", *range(3))
        app.mirrored(sites, "LOG")
        erase(a, "LOG", 2)
        refused = run_module("jetstream_site_switch", kit.arguments(b, a, tmp_path, **b.connection("limited")))
        assert (refused["error"], kit.state(a, "LOG")[3]) == ("permission_denied", ["log.>"])
        assert "$JS.API.STREAM.MSG.DELETE.LOG" in refused["msg"]
        done = kit.run("failover", b, a, tmp_path, **b.connection("limited"))
        assert warned(done, code="deleted_messages_back", cause="not_deleted", messages=1)
        assert (done["streams"][0]["deleted"], done["streams"][0]["not_deleted"]) == (0, [[2, 2]])


def test_a_deleted_last_message_does_not_count_as_lost(server_version, tmp_path):
    with Sites(server_version) as sites:
        a, b = sites.origin, sites.standby
        mirror_kit.create(a, "LOG")
        kit.publish(a, "log.x", 1, 2, 3)
        erase(a, "LOG", 3)
        mirror_kit.mirror(sites)
        app.wait_last(b, "LOG", 2)
        assert not mirror_kit.run("sync", sites).get("failed")
        a.stop()
        done = kit.run("failover", b, a, tmp_path, wait=2.5, confirm="A")
        assert done["streams"][0]["lost"]["messages"] == 0


def test_what_a_rejoin_deleted_stays_deleted(sites, tmp_path):
    """The old stream keeps only a message that its successor has deleted, and has a gap behind it."""
    a, b, chosen = sites.origin, sites.standby, {"streams": ["GAPS"]}
    mirror_kit.create(a, "GAPS", max_msgs=4, max_msgs_per_subject=3, allow_rollup_hdrs=True)
    kit.publish(a, "gaps.a", 1, 2, 3)
    app.mirrored(sites, "GAPS")
    kit.run("failover", b, a, tmp_path, **chosen)
    for site, gone in ((a, (2, 3)), (b, (1, 2))):
        for seq in gone:
            erase(site, "GAPS", seq)
    kit.publish(b, "gaps.b", 4, 5)
    kit.run("rejoin", b, a, tmp_path, **chosen)
    kit.run("switch", a, b, tmp_path, **chosen)
    kit.publish(a, "gaps.a", 6)
    mirror_kit.publish(a, "gaps.c", 1, {"Nats-Rollup": "sub"})
    kit.publish(a, "gaps.b", 8)
    assert [seq for seq, _subject in app.held(a, "GAPS")] == [5, 6, 7, 8]
