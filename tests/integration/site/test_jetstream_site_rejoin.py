# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A site comes back after a failover and takes messages: both truths are shown, saved, and end as one."""

from __future__ import annotations

import base64
import json
import socket
from pathlib import Path

import pytest

from integration.cluster.kit import warned
from integration.site import application_kit as app
from integration.site import mirror_kit
from integration.site import promotion_kit as kit
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.config import PASSWORD
from servers.sites import Sites

pytestmark = pytest.mark.lines


def payloads(site: object, name: str) -> list[str]:
    """The hash sums of all messages of a stream."""
    return [message.sha256 for message in oracle.dump(site, name)]  # type: ignore[arg-type]


def test_a_split_brain_is_shown_saved_and_ended(sites: Sites, tmp_path: Path) -> None:
    a, b = sites.origin, sites.standby
    kit.make(sites, "SPLIT")
    kit.publish(a, "split.x", *range(20))
    kit.wait_equal(a, b, "SPLIT")
    kit.run("failover", b, a, tmp_path)
    # Somebody lifts the fence by hand while the link is down: now both sites take messages.
    sites.link.cut()
    kit.reopen(a, "SPLIT")
    kit.publish(a, "split.a", 100, 101, 102)
    kit.publish(b, "split.b", 200, 201, 202, 203)
    sites.link.resume()
    sites.wait_joined()
    # Subscriptions cross a leafnode connection only after it is established.
    wait_for(lambda: "split.>" in json.dumps(a.monitor("/leafz?subs=1")), 20, "the subscription of site B")
    kit.publish(a, "split.both", 300)
    wait_for(lambda: len(payloads(b, "SPLIT")) == 25, 20, "the message on site B")

    before = oracle.picture(a, ["SPLIT"]), oracle.picture(b, ["SPLIT"])
    plan = kit.run("rejoin", b, a, tmp_path, check=True)
    assert (oracle.picture(a, ["SPLIT"]), oracle.picture(b, ["SPLIT"])) == before
    (split,) = plan["streams"]
    assert plan["changed"]
    assert (split["took_messages"], split["common_seq"], split["diverged_messages"]) == (True, 20, 4)
    assert [(one["sequence"], one["subject"], one["here"]) for one in split["diverged"]] == [
        (21, "split.a", False),
        (22, "split.a", False),
        (23, "split.a", False),
        (24, "split.both", True),
    ]

    refused = run_module("jetstream_site_rejoin", kit.arguments(b, a, tmp_path, republish_to="nobody.listens"))
    assert refused["streams"][0]["error"] == "republish_failed", refused
    assert len(payloads(a, "SPLIT")) == 24

    oracle.ask(b, "STREAM.CREATE.RECOVERED", {"name": "RECOVERED", "subjects": ["recovered.>"], "num_replicas": 1})
    done = kit.run("rejoin", b, a, tmp_path, republish_to="recovered.{subject}")
    assert (done["diverged_messages"], done["republished"]) == (4, 3)
    assert [message.subject for message in oracle.dump(b, "RECOVERED")] == ["recovered.split.a"] * 3
    kit.wait_equal(a, b, "SPLIT")
    assert kit.state(a, "SPLIT")[2:] == (True, [])
    assert oracle.consumers(a, "SPLIT") == {}

    restored = {**b.connection(), "path": done["streams"][0]["saved"], "stream": "OLD", "since": "21"}
    result = run_module("jetstream_stream_restore", {**restored, "config": {"subjects": ["old"]}})
    assert not result.get("failed"), result
    assert [message.subject for message in oracle.dump(b, "OLD")] == ["split.a"] * 3 + ["split.both"]

    assert not kit.run("rejoin", b, a, tmp_path)["changed"]


def test_what_is_published_again_and_what_is_not(sites, tmp_path):
    a, b = sites.origin, sites.standby
    mirror_kit.create(a, "JOBS", retention="workqueue")
    mirror_kit.consumer(a, "JOBS", "worker")
    app.mirrored(sites, "JOBS")
    sites.link.cut()
    try:
        block = b"NATS/1.0\r\nTag: one\r\nTag: two\r\n\r\n"
        with socket.create_connection(("127.0.0.1", a.port)) as raw:
            login = json.dumps({"user": "app", "pass": PASSWORD, "headers": True, "verbose": False}).encode()
            raw.sendall(b"CONNECT %s\r\nHPUB jobs.tagged %d %d\r\n%s1\r\n" % (login, len(block), len(block) + 1, block))
            app.wait_last(a, "JOBS", 1)
        mirror_kit.publish(a, "jobs.retried", 1, {"Nats-Msg-Id": "once"})
        assert app.take(a, "JOBS", "worker", 1, leave=(b"1",)) == [b"1"]
        kit.run("failover", b, a, tmp_path, streams=["JOBS"], catch_up_timeout=0.2)
    finally:
        mirror_kit.resume(sites)
    mirror_kit.publish(b, "jobs.retried", 1, {"Nats-Msg-Id": "once"})
    assert app.take(b, "JOBS", "worker", 1) == [b"0"]
    wait_for(lambda: not kit.state(b, "JOBS")[0], 20, "the finished job to go")

    done = kit.run("rejoin", b, a, tmp_path, streams=["JOBS"], republish_to="{subject}")
    assert (done["diverged_messages"], done["republished"]) == (2, 1)
    assert app.held(b, "JOBS") == [(2, "jobs.tagged")]
    stored = base64.b64decode(oracle.ask(b, "STREAM.MSG.GET.JOBS", {"seq": 2})["message"]["hdrs"])
    assert b"Tag: one\r\nTag: two\r\n" in stored
    assert warned(done, cause="duplicate_ids", messages=1)
    assert warned(done, code="messages_redelivered", cause="republished")
    assert "processed" in warned(done, code="duplicates_possible", cause="republished")


def test_only_a_site_that_took_over_lets_others_rejoin(sites: Sites, tmp_path: Path) -> None:
    kit.make(sites, "PLAIN")
    arguments = kit.arguments(sites.standby, sites.origin, tmp_path, streams=["PLAIN"])
    assert run_module("jetstream_site_rejoin", arguments)["error"] == "nothing_promoted"
    wrong = run_module("jetstream_site_rejoin", {**arguments, "republish_to": "a b"})
    assert (wrong["error"], "republish_to 'a b'" in wrong["msg"]) == ("invalid_options", True)
