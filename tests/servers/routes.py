# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster whose routes pass through proxies."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import Any
from unittest import mock

from .cluster import Cluster
from .config import Options
from .proxy import Proxy


@contextlib.contextmanager
def proxied_routes(options: Options, rate: float = 0.0) -> Iterator[tuple[Cluster, list[Proxy]]]:
    """Three running servers, and the proxy in front of each one's route port. `rate`: as for `Proxy`."""
    cluster = Cluster(options)
    with contextlib.ExitStack() as stack:
        proxies = {node.name: stack.enter_context(Proxy(0, rate=rate)) for node in cluster.nodes}
        addresses = {name: f"127.0.0.1:{proxy.port}" for name, proxy in proxies.items()}
        plain = cluster.setup.server_config

        def config(name: str, *more: Any) -> dict[str, Any]:
            proxies[name].target_port = cluster.node(name).cluster_port
            routes = [f"nats-route://{address}" for other, address in addresses.items() if other != name]
            return {**plain(name, *more), "cluster": {"advertise": addresses[name], "routes": routes}}

        stack.enter_context(mock.patch.object(cluster.setup, "server_config", config))
        yield stack.enter_context(cluster), list(proxies.values())
