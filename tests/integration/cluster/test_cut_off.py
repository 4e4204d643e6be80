# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A server that lives, and has no route to the others. tests/chaos/test_network.py loses real packets."""

from __future__ import annotations

import re

from integration.cluster import kit
from servers.fixtures import MakeCluster
from servers.process import free_ports


def test_a_server_that_this_host_reaches_is_not_dead(make_cluster: MakeCluster) -> None:
    cluster = make_cluster()
    kit.not_leader(cluster, "n3")
    alone = cluster.node("n3")
    alone.stop()
    alone.cluster_port, nowhere = free_ports(2)
    alone.routes = lambda: [f"nats-route://127.0.0.1:{nowhere}"]
    alone.start(wait=False).wait_listening()
    options = {"peer": "n3", "accept_data_loss": True, "fenced": True}
    removal = kit.start("peer_remove", cluster, **options)
    forced = kit.start("peer_remove", cluster, check=True, allow_online=True, **options)
    rescue = kit.run("meta_rescue", cluster, servers=cluster.urls[::-1], confirmed_dead=["n1", "n2"], fenced=True)
    assert (rescue["error"], rescue["changed"]) == ("server_cut_off", False)
    refused = kit.finish(removal)
    kit.refused(refused, "server_cut_off")
    assert re.search(rf"n3.*{alone.url}.*n1, n2", refused["msg"])
    assert kit.finish(forced)["changed"]
    assert not alone.monitor("/jsz")["meta_cluster"].get("rescue")
    alone.kill()
    assert kit.members(cluster) == ["n1", "n2", "n3"]
