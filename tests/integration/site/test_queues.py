# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Work queues and interest streams on a second site: no job is lost, and none comes back without a word."""

from __future__ import annotations

import contextlib
import re
import time
from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from threading import Event
from typing import Any

import pytest

from integration.advice import commands, in_terminal
from integration.cluster.kit import warned
from integration.expect import run_here
from integration.runbook import Runbooks
from integration.site import application_kit as app
from integration.site import mirror_kit as kit
from integration.site import promotion_kit
from integration.traffic import Publisher
from servers import Server, User, oracle, wait_for
from servers.sites import Sites

pytestmark = pytest.mark.lines
slow = pytest.mark.slow
BOTH = ["workqueue", pytest.param("interest", marks=slow)]


def queue(sites: Sites, name: str, retention: str = "workqueue", worker: Any = None, **config: Any) -> None:
    """A queue with the consumer `worker`, and its mirror."""
    kit.create(sites.origin, name, retention=retention, **config)
    kit.consumer(sites.origin, name, "worker", **(worker or {}))
    assert kit.mirror(sites, streams=[name])["changed"] is True


def work(
    site: Any, stream: str, name: str = "worker", *, finish: Collection[int] = (), fail: bool = False
) -> list[int]:
    """Fetch all that a consumer has, and return the sequences. Those in `finish` are acknowledged."""
    waiting = oracle.ask(site, f"CONSUMER.INFO.{stream}.{name}")["num_pending"]

    async def fetch() -> list[int]:
        client = await oracle.connect(site)
        subscription = await oracle.bind(client, stream, name, site.setup.options.domain)
        found: list[int] = []
        while len(found) < waiting:
            for message in await subscription.fetch(waiting - len(found), timeout=5):
                found.append(message.metadata.sequence.stream)
                if found[-1] in finish:
                    await message.ack_sync()
                elif fail:
                    await message.nak()
        if fail:
            # Some servers give a message up only when somebody asks for the next one.
            with pytest.raises(TimeoutError):
                await subscription.fetch(1, timeout=0.5)
        await client.close()
        return found

    return oracle.run(fetch())


def put_worker(sites: Sites, name: str, **config: Any) -> None:
    """Create or change the consumer `worker` of a mirrored queue, as the remedy says."""
    a = sites.origin
    if a.line >= (2, 14) or oracle.stream_info(a, name)["config"]["retention"] != "workqueue":
        kit.consumer(a, name, "worker", **config)
        return
    body = {"stream_name": name, "config": {"durable_name": "worker", "ack_policy": "explicit", **config}}
    sites.link.cut()
    try:
        subject = f"$JS.A.API.CONSUMER.DURABLE.CREATE.{name}.worker"
        wait_for(lambda: "error" not in oracle.request(a, subject, body), 30, "the consumer of the mirror expires")
    finally:
        kit.resume(sites)
    wait_for(lambda: 0 <= oracle.stream_info(sites.standby, name)["mirror"]["active"] < 2e9, 90, "the mirror goes on")
    wait_for(lambda: keeps_one_mirror_consumer(a, name), 90, "a single consumer of the mirror")


def keeps_one_mirror_consumer(origin, name):
    """After a reconnection, a timer of 2.2 s can make a mirror replace its consumer. The old one keeps finished jobs.

    Servers list at most one hidden consumer, but each has a subscription for flow control.
    """

    def consumers():
        subscriptions = origin.monitor("/subsz?subs=true&acc=APP")["subscriptions_list"]
        return [one["subject"] for one in subscriptions if one["subject"].startswith(f"$JS.FC.{name}.")]

    before = consumers()
    time.sleep(3)
    return len(before) == 1 and consumers() == before


def held(site: Any, name: str) -> list[int]:
    """The sequences of a stream's messages."""
    state = oracle.ask(site, f"STREAM.INFO.{name}", {"deleted_details": True})["state"]
    every = range(state["first_seq"], state["last_seq"] + 1) if state["messages"] else ()
    return [one for one in every if one not in (state.get("deleted") or ())]


def settle(sites: Sites, name: str, left: list[int]) -> None:
    """Wait until the mirror has copied all, and the origin has only these messages."""
    kit.wait_copied(sites, name)
    wait_for(lambda: held(sites.origin, name) == left, 20, f"the origin {name} has only {left}")


def take_over(sites: Sites, path: Path, name: str, how: str = "failover", **more: Any) -> dict[str, Any]:
    return promotion_kit.run(how, sites.standby, sites.origin, path, streams=[name], **more)


def lose_origin(sites: Sites, path: Path, **more: Any) -> dict[str, Any]:
    assert isinstance(sites.origin, Server)
    sites.origin.kill()
    return promotion_kit.run("failover", sites.standby, sites.origin, path, confirm="A", wait=0.5, **more)


@pytest.mark.parametrize("retention", BOTH)
def test_jobs_that_no_worker_had_are_kept_and_delivered(sites: Sites, tmp_path: Path, retention: str) -> None:
    a, b, name = sites.origin, sites.standby, f"TAKEN{retention}"
    subject = f"{name.lower()}.x"
    queue(sites, name, retention)
    kit.publish(a, subject, 2)
    work(a, name, finish=[1, 2])
    settle(sites, name, [])
    kit.run("sync", sites, streams=[name])
    oracle.ask(a, f"CONSUMER.DELETE.{name}.worker")
    kit.publish(a, subject, 10)
    settle(sites, name, [])
    assert "mirror_takes_jobs" in kit.info(sites, name)["findings"]
    assert kit.mirror(sites, streams=[name])["error"] == "mirror_refused"
    planned = kit.run("sync", sites, check=True, streams=[name])
    assert "without a durable consumer" in warned(planned, cause="mirror_takes_jobs")
    put_worker(sites, name)
    kit.publish(a, subject, 2)
    work(a, name, finish=[13])
    settle(sites, name, [14])
    for _time in range(2):
        assert warned(kit.run("sync", sites, streams=[name]), cause="mirror_stranded", messages=10)
        assert held(b, name) == [*range(3, 13), 14]
    found = kit.info(sites, name)
    assert (found["state"], found["findings"][0]) == ("stranded", "mirror_stranded")
    assert warned(take_over(sites, tmp_path, name), cause="stranded_jobs", messages=10)
    assert work(b, name) == [*range(3, 13), 14]


@slow
@pytest.mark.parametrize("wide_again", [False, True])
def test_a_narrowed_consumer(sites: Sites, wide_again: bool) -> None:
    a, name = sites.origin, f"NARROW{wide_again}"
    x, y = (f"{name.lower()}.{one}" for one in "xy")
    queue(sites, name, subjects=[x, y], worker={"filter_subjects": [x, y]})
    put_worker(sites, name, filter_subjects=[x])
    for subject in (x, y, x, y):
        kit.publish(a, subject, 1)
    work(a, name, finish=[1, 3])
    settle(sites, name, [])
    if wide_again:
        put_worker(sites, name, filter_subjects=[x, y])
    result = kit.run("sync", sites, streams=[name])
    assert {2, 4} <= set(held(sites.standby, name))
    assert kit.info(sites, name)["state"] == ("purged" if wide_again else "stranded")
    if not wide_again:
        assert held(sites.standby, name) == [2, 4]
        assert y in warned(result, cause="mirror_takes_jobs")


@slow
def test_the_guard_knows_each_way_of_a_job(sites: Sites) -> None:
    a = sites.origin
    kit.create(a, "FEED", subjects=["feed.a", "feed.b"])
    ways: dict[str, dict[str, Any]] = {
        "WAY_TRANSFORM": {"subject_transform": {"src": "way_transform.>", "dest": "other.>"}},
        "WAY_SOURCE": {"sources": [{"name": "FEED"}]},
        "WAY_OLD": {"subjects": ["way_old.>", "former"]},
        "WAY_FINE": {"sources": [{"name": "FEED", "subject_transforms": [{"src": "feed.*", "dest": "way_fine.$1"}]}]},
    }
    for name, config in ways.items():
        kit.create(a, name, retention="workqueue", **config)
        kit.consumer(a, name, "worker", filter_subject=f"{name.lower()}.>")
    kit.publish(a, "former", 3)
    oracle.ask(a, "STREAM.UPDATE.WAY_OLD", {**oracle.stream_info(a, "WAY_OLD")["config"], "subjects": ["way_old.>"]})
    result = kit.mirror(sites, streams=["WAY_*"])
    refused = {one["stream"]: one["reason"] for one in result["refused"]}
    assert sorted(refused) == ["WAY_OLD", "WAY_SOURCE", "WAY_TRANSFORM"]
    assert "feed.a, feed.b" in refused["WAY_SOURCE"]
    assert held(a, "WAY_OLD") == [1, 2, 3]


@slow
def test_messages_without_interest_push_out_no_job(sites: Sites) -> None:
    for name, most in (("SPARE_FULL", 2), ("SPARE_FREE", -1)):
        kit.create(sites.origin, name, retention="interest", max_msgs=most)
        kit.consumer(sites.origin, name, "worker", filter_subject="*.a")
    assert [one["stream"] for one in kit.mirror(sites, streams=["SPARE_*"])["refused"]] == ["SPARE_FULL"]
    for subject in "abab":
        kit.publish(sites.origin, f"spare_free.{subject}", 1)
    settle(sites, "SPARE_FREE", [1, 3])
    assert warned(kit.run("sync", sites, streams=["SPARE_FREE"])) == ""
    assert held(sites.standby, "SPARE_FREE") == [1, 3]


@slow
def test_a_switch_makes_no_mirror_that_would_take_jobs(sites: Sites, tmp_path: Path) -> None:
    queue(sites, "BACK")
    put_worker(sites, "BACK", filter_subject="back.a")
    options = promotion_kit.arguments(sites.standby, sites.origin, tmp_path, streams=["BACK"])
    assert run_here("jetstream_site_switch", options).get("error") == "mirror_refused"
    assert promotion_kit.state(sites.origin, "BACK")[2:] == (False, ["back.>"])
    take_over(sites, tmp_path, "BACK")
    kit.publish(sites.standby, "back.b", 2)
    assert run_here("jetstream_site_rejoin", options).get("error") == "consumers_missing"
    assert (held(sites.standby, "BACK"), promotion_kit.state(sites.origin, "BACK")[2]) == ([1, 2], False)


@slow
def test_a_server_whose_mirrors_stop_at_a_schedule() -> None:
    with Sites("2.12.15") as sites:
        kit.create(sites.origin, "TIMED", allow_msg_schedules=True, allow_rollup_hdrs=True)
        result = kit.mirror(sites, streams=["TIMED"])
        assert (result.get("error"), oracle.stream_names(sites.standby).count("TIMED")) == ("mirror_refused", 0)


@slow
@pytest.mark.parametrize(("retention", "size"), [("workqueue", 1), ("interest", 1), ("workqueue", 3)])
def test_a_busy_queue_gives_no_false_alarm(server_version: str, retention: str, size: int) -> None:
    stop = Event()

    async def finish(site: Any, name: str) -> None:
        client = await oracle.connect(site)
        subscription = await client.jetstream(domain="A").pull_subscribe_bind(name, "BUSY")
        while not stop.is_set():
            with contextlib.suppress(TimeoutError):
                for message in await subscription.fetch(5, timeout=0.2):
                    await message.ack()
        await client.close()

    with Sites(server_version, size=size) as sites, ThreadPoolExecutor() as pool:
        a = sites.origin
        kit.create(a, "BUSY", retention=retention, subjects=["busy.0", "busy.1"], num_replicas=size)
        for name in "01":
            kit.consumer(a, "BUSY", f"w{name}", filter_subject=f"busy.{name}")
        workers = [pool.submit(oracle.run, finish(a, name)) for name in ("w0", "w1")]
        try:
            with Publisher(a, lambda number: f"busy.{number % 2}", pause=0.002) as publisher:
                publisher.wait(50)
                assert kit.mirror(sites)["changed"] is True
                for _time in range(4):
                    publisher.wait(100)
                    assert warned(kit.run("sync", sites)) == ""
                    assert kit.info(sites, "BUSY")["state"] in ("current", "behind")
            settle(sites, "BUSY", [])
        finally:
            stop.set()
        assert [one.result() for one in workers] == [None, None]
        assert (warned(kit.run("sync", sites)), held(sites.standby, "BUSY")) == ("", [])


@slow
def test_a_consumer_that_can_expire_is_named(sites: Sites) -> None:
    queue(sites, "EXPIRES", worker={"inactive_threshold": 3600 * 10**9})
    assert "mirror_may_take_jobs" in kit.info(sites, "EXPIRES")["findings"]
    assert "inactive_threshold" in warned(kit.mirror(sites, streams=["EXPIRES"]))


def test_setup_and_status_say_that_the_origin_depends_on_its_mirror(sites: Sites) -> None:
    kit.create(sites.origin, "HOLDS", retention="workqueue", max_msgs=5, discard="new")
    kit.consumer(sites.origin, "HOLDS", "worker")
    holds = sites.origin.line >= (2, 14)
    for check in (True, False):
        warning = warned(kit.mirror(sites, check=check, streams=["HOLDS"]), cause="mirror_holds_origin")
        assert ("rejects" in warning) is holds
    found = kit.run("info", sites, streams=["HOLDS"])["findings"]
    own = [name for name in oracle.ask(sites.origin, "CONSUMER.NAMES.HOLDS")["consumers"] if name != "worker"]
    assert [one["id"] for one in found] == ["mirror_holds_origin"] * len(own) == ["mirror_holds_origin"] * holds
    assert all(f"nats consumer rm HOLDS {name}" in found[0]["remedy"] for name in own)


@slow
@pytest.mark.parametrize("retention", ["workqueue", "interest"])
def test_the_remedy_frees_an_origin_whose_mirror_is_away(server_version: str, retention: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        a = sites.origin
        queue(sites, "FULL", retention, max_msgs=5, discard="new")
        sites.link.cut()
        kit.publish(a, "full.x", 5)
        work(a, "FULL", finish=[1, 2, 3, 4])
        for finding in kit.run("info", sites)["findings"]:
            if finding["id"] == "mirror_holds_origin":
                assert (finding["severity"], held(a, "FULL")) == ("warning", [1, 2, 3, 4, 5])
                for command in commands(finding["remedy"]):
                    assert held(a, "FULL") == [1, 2, 3, 4, 5]
                    in_terminal(a, command.replace("SEQUENCE", "5"), tmp_path)
                assert held(a, "FULL") == [5]
                assert "mirror_holds_origin" not in kit.info(sites, "FULL")["findings"]
                kit.publish(a, "full.x", 4)
        kit.resume(sites)
        wait_for(lambda: set(held(a, "FULL")) <= set(held(sites.standby, "FULL")), 60, "the mirror goes on")


def one_open_and_six_finished(sites: Sites, name: str) -> None:
    kit.publish(sites.origin, f"{name.lower()}.x", 1)
    work(sites.origin, name)
    for number in range(2, 8):
        kit.publish(sites.origin, f"{name.lower()}.x", 1)
        work(sites.origin, name, finish=[number])
        if number in (4, 7):
            settle(sites, name, [1])


@pytest.mark.parametrize(
    ("retention", "how"),
    [
        ("workqueue", "failover"),
        pytest.param("interest", "switch", marks=slow),
        pytest.param("workqueue", "switch", marks=slow),
    ],
)
def test_finished_jobs_push_out_no_open_one(sites: Sites, tmp_path: Path, retention: str, how: str) -> None:
    name = f"PUSH{retention}{how}"
    queue(sites, name, retention, max_msgs_per_subject=5)
    one_open_and_six_finished(sites, name)
    assert take_over(sites, tmp_path, name, how, check=True)["again"] == 1
    result = take_over(sites, tmp_path, name, how)
    assert (result["lost"], result["again"]) == ({"exact": True, "messages": 0}, 1)
    assert held(sites.standby, name) == work(sites.standby, name) == [1]
    assert oracle.stream_info(sites.standby, name)["config"]["max_msgs_per_subject"] == 5


@slow
def test_a_mirror_with_the_limit_of_its_origin_is_reported_and_mended(sites: Sites, tmp_path: Path) -> None:
    for name in ("OLD", "OLDER"):
        promotion_kit.make(sites, name, retention="workqueue", max_msgs_per_subject=5)
        assert "mirror_limited" in kit.info(sites, name)["findings"]
    assert kit.mirror(sites, streams=["OLD"])["mirrors"][0]["action"] == "updated"
    for name in ("OLD", "OLDER"):
        one_open_and_six_finished(sites, name)
    assert held(sites.standby, "OLD")[0] == 1
    found = kit.info(sites, "OLDER")
    assert (found["state"], found["proven"]) == ("diverged", False)
    assert warned(kit.run("sync", sites, streams=["OLDER"]), cause="mirror_diverged", messages=1)
    assert take_over(sites, tmp_path, "OLDER")["lost"] == {"exact": True, "messages": 1}


@slow
@pytest.mark.parametrize("config", [{}, {"max_age": 3600 * 10**9}])
@pytest.mark.parametrize("left", [0, 2])
def test_a_gap_at_the_front(sites: Sites, tmp_path: Path, config: dict[str, int], left: int) -> None:
    name = f"FRONT{len(config)}{left}"
    kit.create(sites.origin, name, **config)
    kit.publish(sites.origin, f"{name.lower()}.x", 5)
    kit.mirror(sites, streams=[name])
    kit.wait_copied(sites, name)
    oracle.ask(sites.standby, f"STREAM.PURGE.{name}", {"seq": 6 - left})
    assert kit.info(sites, name)["state"] == "diverged"
    assert take_over(sites, tmp_path, name)["lost"] == {"exact": True, "messages": 5 - left}


@slow
@pytest.mark.parametrize("retention", ["workqueue", "interest"])
@pytest.mark.parametrize("dead", [False, True])
def test_exactly_the_open_jobs_take_over(server_version: str, tmp_path: Path, retention: str, dead: bool) -> None:
    with Sites(server_version) as sites:
        a, b = sites.origin, sites.standby
        queue(sites, "PURGED", retention)
        kit.publish(a, "purged.x", 4)
        kit.wait_copied(sites, "PURGED")
        oracle.ask(a, "STREAM.PURGE.PURGED")
        kit.publish(a, "purged.x", 1)
        queue(sites, "GIVEN", retention, worker={"max_deliver": 1})
        kit.publish(a, "given.x", 4)
        work(a, "GIVEN", finish=[1, 3, 4], fail=True)
        kit.publish(a, "given.x", 1)
        queue(sites, "HOLES", retention)
        kit.publish(a, "holes.x", 5)
        work(a, "HOLES", finish=[1, 3, 5])
        left = {"PURGED": [5], "GIVEN": [2, 5], "HOLES": [2, 4]}
        for name, jobs in left.items():
            settle(sites, name, jobs)
        if dead:
            kit.run("sync", sites, purge_consumed=False)
            kit.run("sync", sites, streams=["PURGED"])
            assert held(b, "PURGED") == [1, 2, 3, 4, 5]  # a sync deletes only what a worker took
        result = lose_origin(sites, tmp_path) if dead else promotion_kit.run("switch", b, a, tmp_path)
        assert {name: held(b, name) for name in left} == left
        assert {name: work(b, name) for name in left} == left
        assert warned(result, code="messages_redelivered", cause="given_up")
        assert warned(result, cause="purged_jobs", messages=4)
        assert oracle.stream_info(b, "GIVEN")["config"]["retention"] == retention


@slow
def test_limits_that_begin_with_the_promotion_drop_no_job(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        queue(sites, "LIMITS", max_msgs_per_subject=5, max_msgs=6, max_age=3600 * 10**9)
        config = oracle.stream_info(sites.origin, "LIMITS")["config"]
        oracle.ask(sites.origin, "STREAM.UPDATE.LIMITS", {**config, "max_age": 0})
        assert "max_age" in warned(kit.run("sync", sites))
        one_open_and_six_finished(sites, "LIMITS")
        result = lose_origin(sites, tmp_path)
        kit.publish(sites.standby, "limits.x", 4)  # the origin had room for them
        assert work(sites.standby, "LIMITS") == list(range(1, 12))
        assert result["again"] == 7
        assert "max_msgs_per_subject" in warned(result)
        assert oracle.stream_info(sites.standby, "LIMITS")["config"]["max_age"] == 0


@slow
def test_a_user_who_may_not_delete_single_messages(server_version: str, tmp_path: Path) -> None:
    user = User("limited", permissions={"publish": {"deny": ["$JS.API.STREAM.MSG.DELETE.*"]}})
    with Sites(server_version, standby={"users": (user,)}) as sites:
        queue(sites, "JOBS")
        kit.publish(sites.origin, "jobs.x", 4)
        work(sites.origin, "JOBS", finish=[1, 3])
        settle(sites, "JOBS", [2, 4])
        limited = sites.standby.connection("limited")
        synced = kit.run("sync", sites, **limited)
        assert (synced.get("failed", False), held(sites.standby, "JOBS")) == (False, [2, 3, 4])
        assert "STREAM.MSG.DELETE.JOBS" in warned(synced)
        assert kit.run("sync", sites, **limited)["changed"] is False
        result = take_over(sites, tmp_path, "JOBS", **limited)
        assert "STREAM.MSG.DELETE.JOBS" in warned(result)
        assert (work(sites.standby, "JOBS"), result["again"]) == ([2, 3, 4], 3)


def test_a_stream_without_a_mirror_is_named(sites: Sites) -> None:
    for name in ("NAMED_KEPT", "NAMED_TMP1"):
        kit.create(sites.origin, name)
    kit.mirror(sites, streams=["NAMED_*"], exclude=["NAMED_TMP*"])
    for name in ("NAMED_NEW", "NAMED_TMP2"):
        kit.create(sites.origin, name)
    result = kit.run("info", sites, streams=["NAMED_*"])
    assert {one["id"]: (one["severity"], one["objects"]) for one in result["findings"]} == {
        "stream_not_mirrored": ("warning", ["NAMED_NEW"]),
        "stream_left_out": ("info", ["NAMED_TMP1", "NAMED_TMP2"]),
    }
    assert "NAMED_NEW" in result["msg"]
    assert "missing" not in result["msg"]
    assert kit.run("info", sites, streams=["NAMED_*"], exclude=["NAMED_[NT]*"])["findings"] == []


def test_the_choice_of_a_newer_version_is_not_overwritten(server_version: str) -> None:
    with Sites(server_version) as sites:
        kit.create(sites.origin, "ORDERS")
        kit.mirror(sites)
        kit.create(sites.origin, "LATER")
        (key,) = [one for one in app.kv(sites.standby, "natsops-site", "keys") if one.startswith("setup.")]
        app.kv(sites.standby, "natsops-site", "put", key, b'{"version": 2}')
        assert kit.mirror(sites, streams=["ORD*"])["error"] == "newer_version"
        assert re.search(r"version 2.*Upgrade", warned(kit.run("info", sites), code="not_compared"))
        assert app.kv(sites.standby, "natsops-site", "get", key) == b'{"version": 2}'


@slow
def test_the_status_names_new_streams_of_both_sites_after_a_switch(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        a, b = sites.origin, sites.standby
        kit.create(b, "LOCAL")
        kit.create(a, "TMP")
        queue(sites, "JOBS")
        promotion_kit.run("switch", b, a, tmp_path)
        kit.create(a, "NEW_A")
        kit.create(b, "NEW_B")
        books = Runbooks(b, tmp_path, jetstream_site=b.connection(), jetstream_origin=a.connection())
        ran = books.run("site_status", site_status_max_lag=60)
        found = [(one["id"], *one["objects"]) for one in ran.report["details"]["findings"]]
        assert sorted(one for one in found if one[0].startswith("stream_")) == [
            ("stream_left_out", "APP > LOCAL"),
            ("stream_left_out", "APP > TMP"),
            ("stream_not_mirrored", "APP > NEW_A"),
            ("stream_not_mirrored", "APP > NEW_B"),
        ], ran.output
        assert (ran.code, "APP > NEW_B" in ran.report["sentence"]) == (2, True)
        assert ("nats consumer rm JOBS JS_MIRROR_" in ran.output) is (a.line >= (2, 14))
        assert books.run("site_status", site_status_max_lag=60, site_status_exclude=["NEW_*"]).code == 0


@slow
def test_a_status_that_may_not_list_says_what_it_does_not_know(server_version: str) -> None:
    user = User("limited", permissions={"publish": {"deny": ["$JS.API.STREAM.LIST", "$JS.API.CONSUMER.LIST.*"]}})
    with Sites(server_version, origin={"users": (user,)}) as sites:
        queue(sites, "JOBS")
        result = kit.run("info", sites, origin=sites.origin.connection("limited"))
        assert [one["state"] for one in result["streams"]] == ["current"]
        assert "missing" not in result["msg"]
        assert "$JS.API.STREAM.LIST" in warned(result, code="not_compared", cause="streams")
        assert "$JS.API.CONSUMER.LIST.JOBS" in warned(result, code="not_compared", cause="consumers")


@pytest.mark.parametrize(("version", "keeps"), [("2.12.15", True), ("2.14.11", False)])
def test_a_switch_warns_if_an_interest_stream_will_keep_what_nobody_takes(version, keeps, tmp_path):
    with Sites(version) as sites:
        a, b = sites.origin, sites.standby
        kit.create(a, "EVENTS", retention="interest")
        kit.consumer(a, "EVENTS", "worker", filter_subject="events.wanted")
        app.mirrored(sites, "EVENTS")
        done = promotion_kit.run("switch", b, a, tmp_path)
        assert bool(warned(done, code="restart_needed", cause="unconsumed_subjects")) == keeps, done

        def send(subject, last):
            """Between two wanted ones, so that the mirror is connected, and has read it."""
            promotion_kit.publish(b, "events.wanted", 0)
            app.wait_last(a, "EVENTS", last - 2)
            promotion_kit.publish(b, subject, 0)
            promotion_kit.publish(b, "events.wanted", 0)
            app.wait_last(a, "EVENTS", last)

        send("events.unwanted", 3)
        if keeps:
            assert "events.unwanted" in app.subjects(b, "EVENTS")
            b.stop()
            promotion_kit.restart(b, sites)
        send("events.later", 6)
        gone = {"events.later"} if keeps else {"events.later", "events.unwanted"}
        wait_for(lambda: not gone & set(app.subjects(b, "EVENTS")), 30, "the unwanted messages to go")
