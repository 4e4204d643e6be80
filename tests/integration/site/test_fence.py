# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A fenced site neither delivers nor stores, and a lifted fence leaves its consumers as they were."""

from __future__ import annotations

import pytest

from integration.cluster.kit import warned
from integration.site import application_kit as app
from integration.site import mirror_kit
from integration.site import promotion_kit as kit
from servers import User, oracle, wait_for
from servers.ansible import run_module
from servers.sites import Sites

pytestmark = pytest.mark.lines
LATER = "2040-02-29T12:00:00Z"


def pause_of(site, stream, name):
    info = oracle.ask(site, f"CONSUMER.INFO.{stream}.{name}")
    return info["config"].get("pause_until") if info.get("paused") else None


def test_a_worker_on_the_fenced_site_gets_no_job(sites, tmp_path):
    a, b = sites.origin, sites.standby
    mirror_kit.create(a, "JOBS", retention="workqueue")
    mirror_kit.consumer(a, "JOBS", "worker")
    app.mirrored(sites, "JOBS")
    sites.link.cut()
    try:
        kit.publish(a, "jobs.old", 1, 2, 3)
        done = kit.run("failover", b, a, tmp_path, streams=["JOBS"], catch_up_timeout=0.2)
    finally:
        mirror_kit.resume(sites)
    assert "JOBS > worker" in warned(done, code="clients_must_move", cause="workers")
    kit.publish(b, "jobs.new", 11, 12, 13)
    new = (b"11", b"12", b"13")
    assert app.take(b, "JOBS", "worker", 3, leave=new) == list(new)
    if a.line < (2, 11):
        assert "worker" in warned(done, cause="not_paused", stream="JOBS")
        return
    assert app.take(a, "JOBS", "worker", 3) == []
    assert app.subjects(b, "JOBS") == ["jobs.new"] * 3

    assert not kit.run("failover", b, a, tmp_path, streams=["JOBS"])["changed"]
    oracle.ask(a, "CONSUMER.PAUSE.JOBS.worker", {})
    assert kit.run("failover", b, a, tmp_path, streams=["JOBS"], check=True)["changed"]
    assert kit.run("failover", b, a, tmp_path, streams=["JOBS"])["changed"]
    assert pause_of(a, "JOBS", "worker")


def test_the_pauses_of_users_outlast_a_fence(server_version, tmp_path):
    user = User("limited", permissions={"publish": {"deny": ["$JS.API.STREAM.UPDATE.*", "$JS.SNAPSHOT.>"]}})
    with Sites(server_version, standby={"users": (user,)}) as sites:
        a, b = sites.origin, sites.standby
        pauses = a.line >= (2, 11)
        mirror_kit.create(a, "LOG")
        mirror_kit.consumer(a, "LOG", "running")
        mirror_kit.consumer(a, "LOG", "waiting", **({"pause_until": LATER} if pauses else {}))
        app.mirrored(sites, "LOG")
        wanted = [None, LATER if pauses else None]
        failed = run_module("jetstream_site_switch", kit.arguments(b, a, tmp_path, **b.connection("limited")))
        assert (failed["error"], kit.state(a, "LOG")[3]) == ("permission_denied", ["log.>"])
        assert [pause_of(a, "LOG", name) for name in ("running", "waiting")] == wanted
        kit.run("switch", b, a, tmp_path)
        assert [pause_of(b, "LOG", name) for name in ("running", "waiting")] == wanted


@pytest.mark.parametrize("version", ["2.14.11", "2.15.4"])
def test_only_the_new_site_fires_a_schedule(version, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        mirror_kit.create(a, "TIMED", allow_msg_schedules=True)
        app.mirrored(sites, "TIMED")
        mirror_kit.publish(a, "timed.rule", 1, {"Nats-Schedule": "@every 1s", "Nats-Schedule-Target": "timed.tick"})
        app.wait_last(b, "TIMED", 2)
        done = kit.run("failover", b, a, tmp_path)
        end = done["streams"][0]["last_seq"]
        wait_for(lambda: kit.state(b, "TIMED")[1] >= end + 3, 30, "three ticks on the new site")
        assert (kit.state(a, "TIMED")[1], done["lost"]) == (end, {"exact": True, "messages": 0})
        assert oracle.stream_info(b, "TIMED")["config"]["max_msg_size"] == -1

        assert kit.run("rejoin", b, a, tmp_path)["diverged_messages"] == 0
        end = kit.run("switch", a, b, tmp_path)["streams"][0]["last_seq"]
        wait_for(lambda: kit.state(a, "TIMED")[1] >= end + 2, 30, "two ticks on the first site")
