# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Mirrors of replicated interest streams. `copy_purges_replica` in the twin test reproduces the server's bug."""

from __future__ import annotations

from servers import oracle
from servers.ansible import run_module
from servers.sites import Sites


def test_the_setup_names_the_risk_for_a_replicated_interest_stream():
    with Sites("2.12.15", size=3) as sites:
        config = {"name": "JOBS", "subjects": ["jobs"], "retention": "interest", "num_replicas": 3}
        oracle.request(sites.origin, "STREAM.CREATE.JOBS", config)
        worker = {"stream_name": "JOBS", "config": {"durable_name": "w", "ack_policy": "explicit"}}
        oracle.request(sites.origin, "CONSUMER.CREATE.JOBS.w", worker)
        options = {**sites.standby.connection(), "origin": sites.origin.connection(), "origin_domain": "A"}
        result = run_module("jetstream_site_mirror", options, check=True)
    assert ("jobs_at_risk", "replica_purged") in [(one["code"], one["cause"]) for one in result["warning_details"]]
