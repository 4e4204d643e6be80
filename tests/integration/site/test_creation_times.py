# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""From 2.15, sourcing streams identify their origin by its creation time. All its replicas must agree on it."""

from __future__ import annotations

import pytest

from integration import rounds
from integration.site import mirror_kit, promotion_kit
from servers import oracle, wait_for
from servers.sites import Sites


def creation_times(cluster, stream):
    def on_all_servers():
        found = [
            one["created"]
            for node in cluster.nodes
            for account in node.monitor("/jsz?accounts=true&streams=true").get("account_details") or ()
            for one in account.get("stream_detail") or ()
            if one["name"] == stream
        ]
        return found if len(found) == len(cluster.nodes) else None

    return set(wait_for(on_all_servers, 30, f"the replicas of {stream}"))


@pytest.mark.slow
def test_a_seeded_mirror_and_a_demoted_origin_have_one_creation_time(tmp_path):
    with Sites("2.15.4", size=3) as sites:
        mirror_kit.create(sites.origin, "ORDERS", num_replicas=3)
        mirror_kit.consumer(sites.origin, "ORDERS", "worker")
        mirror_kit.publish(sites.origin, "orders.x", 5)
        rounds.backup_account(sites.origin, tmp_path / "APP")

        seeded = mirror_kit.mirror(sites, seed=str(tmp_path / "APP"))
        assert [one["seeded"] for one in seeded["mirrors"]] == [5], seeded
        assert len(creation_times(sites.standby, "ORDERS")) == 1

        promotion_kit.run("switch", sites.standby, sites.origin, tmp_path)
        assert "desired" not in oracle.stream_info(sites.standby, "ORDERS")["cluster"]
        assert oracle.stream_info(sites.origin, "ORDERS")["config"]["mirror"]["name"] == "ORDERS"
        assert len(creation_times(sites.origin, "ORDERS")) == 1
