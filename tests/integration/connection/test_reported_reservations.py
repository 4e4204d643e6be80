# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the account info of each server version reveals about streams that have no leader, and so are not listed."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.account_limits import unlisted_bytes
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamInfo
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line, parse_version

from integration import rounds
from integration.connection.test_account_limits import LARGE, tiers
from integration.faults import MIB
from servers import oracle, wait_for
from servers.binaries import DEFAULT_SERVER, LINES, PATCHES

STREAMS = {"LISTED": (2 * MIB, 1), "RESERVING": (MIB, 0), "OVERRUN": (-1, 15)}


def excess_and_truth(cluster, storage):
    """Per replica, the bytes of the two streams that are left out of the list, beyond what they have reserved."""
    for name, (max_bytes, messages) in STREAMS.items():
        rounds.create_stream(cluster, name, num_replicas=3, max_bytes=max_bytes, storage=storage)
        rounds.publish(cluster, f"{name}.a", *[bytes(100_000)] * messages)
    infos = {name: StreamInfo.parse(oracle.stream_info(cluster, name)) for name in STREAMS}
    kind, total = "memory" if storage == "memory" else "storage", 3 * sum(one.bytes for one in infos.values())
    wait_for(lambda: oracle.ask(cluster, "INFO")[kind] == total, 20, "the usage of all replicas")
    line = Line.spanning(parse_version(node.monitor("/varz")["version"]) for node in cluster.nodes)
    listed = infos["LISTED"]
    reserved = MIB - (cluster.line == (2, 10))  # it adds the max_bytes of -1
    return unlisted_bytes(listed.config, oracle.ask(cluster, "INFO"), [listed], line), infos["OVERRUN"].bytes - reserved


@pytest.mark.parametrize("version", [*LINES, *PATCHES])
def test_without_tiers(make_cluster, version):
    found, truth = excess_and_truth(make_cluster(version=version), "file")
    assert found == truth


def test_in_memory(make_cluster):
    found, truth = excess_and_truth(make_cluster(version=DEFAULT_SERVER), "memory")
    assert found == truth


def test_with_tiers(make_cluster):
    found, truth = excess_and_truth(make_cluster(**tiers(R3=LARGE)), "file")
    assert found == truth


@pytest.mark.parametrize("leader", ["n1", "n2"])
def test_a_rolling_upgrade_never_hides_data(make_cluster, leader):
    """The meta leader responds, and an account user cannot see which patch release that is."""
    cluster = make_cluster(version="2.15.3", versions={"n1": "2.15.4"})

    def leads():
        if cluster.nodes[0].monitor("/jsz")["meta_cluster"].get("leader") == leader:
            return True
        oracle.ask(cluster, "META.LEADER.STEPDOWN", {"placement": {"preferred": leader}}, "sys")
        return False

    wait_for(leads, 30, "the chosen meta leader")
    found, truth = excess_and_truth(cluster, "file")
    assert found == truth if leader == "n1" else truth <= found <= truth + MIB
