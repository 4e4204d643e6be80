# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A queue moves only with its readers, and the setup names readers that a mirror harms."""

from __future__ import annotations

import pytest

from integration.site import application_kit as app
from integration.site import mirror_kit
from integration.site import promotion_kit as kit
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.sites import Sites


def require_refusal(sites, path, error):
    before = oracle.stream_info(sites.origin, "JOBS")["config"]
    for check in (True, False):
        options = kit.arguments(sites.standby, sites.origin, path, streams=["JOBS"])
        result = run_module("jetstream_site_switch", options, check=check)
        assert (result.get("error"), result["changed"]) == (error, False), result
    assert oracle.stream_info(sites.origin, "JOBS")["config"] == before
    assert "mirror" in oracle.stream_info(sites.standby, "JOBS")["config"]


@pytest.mark.parametrize("retention", ["workqueue", "interest"])
def test_a_switchover_refuses_a_queue_whose_only_reader_stays(retention, tmp_path):
    with Sites("2.15.4") as sites:
        a, b = sites.origin, sites.standby
        mirror_kit.create(a, "JOBS", retention=retention)
        oracle.ask(a, "STREAM.CREATE.COPY", {"name": "COPY", "sources": [{"name": "JOBS"}]})
        wait_for(lambda: oracle.consumers(a, "JOBS"), 30, "the consumer of the copy")
        app.mirrored(sites, "JOBS")
        require_refusal(sites, tmp_path, "mirror_refused")
        # A failover cannot refuse. The plan of the way back names the queue.
        kit.run("failover", b, a, tmp_path)
        plan = kit.run("rejoin", b, a, tmp_path, check=True)
        assert [(one["cause"], one["stream"]) for one in plan["warning_details"]] == [("mirror_refused", "JOBS")]


def test_a_switchover_refuses_if_this_site_would_refuse_a_consumer(server_version, tmp_path):
    with Sites(server_version, standby={"extra": {"jetstream": {"limits": {"max_ack_pending": 10}}}}) as sites:
        mirror_kit.create(sites.origin, "JOBS", retention="workqueue")
        mirror_kit.consumer(sites.origin, "JOBS", "worker")
        app.mirrored(sites, "JOBS")
        require_refusal(sites, tmp_path, "consumer_refused")


def test_consumers_that_replay_at_the_original_pace_are_named(sites):
    def named(result):
        found = [one for one in result["warning_details"] if one["cause"] == "mirror_replay_original"]
        return [(one["code"], one["stream"], one["consumer"]) for one in found]

    for name, retention in (("JOBS", "interest"), ("LOG", "limits")):
        mirror_kit.create(sites.origin, name, retention=retention)
        mirror_kit.consumer(sites.origin, name, "first", replay_policy="original")
        mirror_kit.consumer(sites.origin, name, "instant")
    for check in (True, False):
        assert named(mirror_kit.mirror(sites, check=check)) == [("jobs_at_risk", "JOBS", "first")]
    mirror_kit.consumer(sites.origin, "JOBS", "later", replay_policy="original")
    assert named(mirror_kit.run("sync", sites)) == [("jobs_at_risk", "JOBS", one) for one in ("first", "later")]
    assert mirror_kit.info(sites, "JOBS")["findings"].count("mirror_replay_original") == 2
