# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups and restores through a slow route. Our measurement shows only the link to the first server."""

from __future__ import annotations

import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from integration import rounds
from servers import Options, oracle
from servers.proxy import SNAPSHOT
from servers.routes import proxied_routes
from servers.server import wait_for

pytestmark = pytest.mark.slow
VERSIONS = ["2.11.17", "2.14.11", "2.15.4"]


def back_up(server, path, messages):
    rounds.create_stream(server, "S")
    rounds.publish(server, "S.a", *(os.urandom(100_000) for _message in range(messages)))
    rounds.backup_stream(server, path, "S")
    return oracle.fetch(server, "S")


def restore_to_n3(cluster, path):
    rounds.restore_stream(cluster, path, servers=[cluster.node("n1").url], placement={"tags": ["far"]})
    return oracle.fetch(cluster.node("n3"), "S")


@pytest.mark.parametrize("version", VERSIONS)
def test_a_route_pauses_for_longer_than_the_server_waits(make_server, tmp_path, version):
    """A route with `compression: s2_best` does that on a busy machine: it compresses the whole window first."""
    saved = back_up(make_server(version=version), tmp_path / "S", 40)
    with proxied_routes(Options(version=version, tags={"n3": ["far"]})) as (cluster, proxies):
        for proxy in proxies:
            proxy.stall_after(1 << 20, "up", SNAPSHOT)
            proxy.stall_after(1 << 20, "down", SNAPSHOT)
        with ThreadPoolExecutor(1) as pool:
            restored = pool.submit(restore_to_n3, cluster, tmp_path / "S")
            wait_for(lambda: any(proxy.stalled for proxy in proxies) or None, 60, "the first megabyte")
            time.sleep(7)
            for proxy in proxies:
                proxy.resume()
            assert restored.result() == saved


@pytest.mark.parametrize("version", VERSIONS)
def test_a_route_that_takes_too_long_for_one_chunk(make_server, tmp_path, version):
    saved = back_up(make_server(version=version), tmp_path / "S", 14)
    with proxied_routes(Options(version=version, tags={"n3": ["far"]}), rate=80_000) as (cluster, _proxies):
        assert restore_to_n3(cluster, tmp_path / "S") == saved


def test_a_backup_through_a_route_that_delays_the_acknowledgements(tmp_path):
    """Once its window of 8 MiB is full, this version needs two acknowledgements within 2 s."""
    with proxied_routes(Options(version="2.11.17", tags={"n3": ["far"]}), rate=250_000) as (cluster, _proxies):
        near, far = cluster.node("n1"), cluster.node("n3")
        rounds.create_stream(far, "S", placement={"tags": ["far"]})
        rounds.publish(far, "S.a", *(os.urandom(100_000) for _message in range(95)))
        saved = oracle.fetch(far, "S")
        rounds.backup_stream(near, tmp_path / "S", "S")
        rounds.delete_all(far)
        rounds.restore_stream(far, tmp_path / "S")
        assert oracle.fetch(far, "S") == saved
