# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Site moves with an application that sends its STREAM.UPDATE whenever a publish fails."""

from __future__ import annotations

import pytest

from servers import oracle
from servers.ansible import run_module
from servers.sites import Sites

ORDERS = {"name": "ORDERS", "subjects": ["orders.*"]}
WORKER = {"stream_name": "ORDERS", "config": {"durable_name": "w", "ack_policy": "explicit"}}


@pytest.fixture
def sites():
    with Sites("2.15.4") as both:
        oracle.request(both.origin, "STREAM.CREATE.ORDERS", ORDERS)
        oracle.request(both.origin, "CONSUMER.CREATE.ORDERS.w", WORKER)
        for result in (run(both, "mirror", origin_domain="A"), run(both, "sync")):
            if result.get("failed"):
                pytest.fail(result["msg"])
        yield both


def run(sites, module, **options):
    connections = {**sites.standby.connection(), "origin": sites.origin.connection()}
    return run_module(f"jetstream_site_{module}", connections | options)


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="An application that updates its stream on the old site lifts the fence, so both sites accept messages.",
)
def test_an_update_does_not_lift_the_fence_of_a_failover(sites, tmp_path):
    if (result := run(sites, "failover", safety_path=str(tmp_path))).get("failed"):
        pytest.fail(result["msg"])
    oracle.ask(sites.origin, "STREAM.UPDATE.ORDERS", ORDERS)
    assert oracle.stream_info(sites.origin, "ORDERS")["config"]["subjects"] != ORDERS["subjects"]


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="A failover refuses a mirror that an application's stream update has promoted, and creates no consumers.",
)
def test_a_failover_finishes_a_promotion_by_the_application(sites, tmp_path):
    sites.origin.kill()
    oracle.request(sites.standby, "STREAM.UPDATE.ORDERS", ORDERS)
    result = run(sites, "failover", confirm="A", wait=0.1, safety_path=str(tmp_path))
    assert list(oracle.consumers(sites.standby, "ORDERS")) == ["w"], result["msg"]
