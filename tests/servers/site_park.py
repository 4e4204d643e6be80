# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two sites for playbooks, joined by a leafnode or by gateways. The first one has the streams, and can be lost.

Its further commands: `fill STREAM COUNT` makes a stream on the first site. `publish-on STREAM` has an application
publish to it all the time. `publish-off STREAM` ends that, and counts the acknowledged messages in a stream: how many
are `missing`, how many are there `twice`, and in how many places messages are missing (`gaps`). `lose` kills the
servers of the first site, `return [empty]` starts them again, `return part` only those without streams.
"""

from __future__ import annotations

import contextlib
import hashlib
from collections import Counter
from contextlib import ExitStack
from typing import Any

import nats.errors

from integration.topologies.shapes import super_cluster
from integration.traffic import Publisher
from servers import Cluster, Options, Server, oracle, wait_for
from servers.daemon import Park
from servers.sites import Sites

LINKS = ("leafnode", "gateway")


class SitePark(Park):
    """Both sites. The commands of Park are about the standby site. Use as a context manager."""

    def __init__(self, link: str, version: str) -> None:
        self._link, self._version = link, version
        self._stack = ExitStack()
        self._app: Publisher | None = None
        self._sites: Sites | None = None

    def __enter__(self) -> SitePark:
        if self._link == "leafnode":
            self._sites = self._stack.enter_context(Sites(self._version, size=3))
            self.all, self._origin = self._sites.standby, self._sites.origin
            assert isinstance(self._origin, Cluster)
            self._first = self._origin.nodes
        else:
            # The sites are one JetStream. Only the larger one keeps a quorum without the other one.
            self.all = self._origin = self._stack.enter_context(
                super_cluster(self._cluster, 3, 2, tags={"n4": ["home"]})
            )
            self._first = [node for node in self._origin.nodes if node.cluster_name == "C2"]
        return self

    def __exit__(self, *exc_info: object) -> None:
        if self._app is not None:
            self._app.__exit__()
        self._stack.close()

    def _cluster(self, size: int, start: bool = True, **options: Any) -> Cluster:
        cluster = Cluster(Options(version=self._version, **options), size=size)
        return cluster.start() if start else cluster

    def variables(self) -> dict[str, Any]:
        """Those of an inventory with two sites."""
        first = [node.url for node in self._first]
        others = [node.url for node in self.nodes if node not in self._first]
        domain = {"jetstream_origin_domain": "A"} if self._sites else {}
        return {
            **super().variables(),
            "jetstream_site": {**self.all.connection("app"), "servers": others},
            "jetstream_origin": {**self._origin.connection("app"), "servers": first},
            **domain,
        }

    def do_fill(self, stream: str, count: str) -> None:
        placement = {} if self._sites else {"placement": {"cluster": "C2", "tags": ["home"]}}
        config = {"name": stream, "subjects": [f"{stream}.>"], "storage": "file", "num_replicas": 1, **placement}
        oracle.ask(self._origin, f"STREAM.CREATE.{stream}", config)

        async def work() -> None:
            client = await oracle.connect(self._origin)
            for number in range(int(count)):
                await oracle.store(client, f"{stream}.x", b"%d" % number)
            await client.close()

        oracle.run(work())

    def do_publish_on(self, stream: str) -> None:
        self._app = Publisher(self.all, f"{stream}.live")
        self._app.__enter__()
        self._app.wait(50)

    def do_publish_off(self, stream: str) -> dict[str, int]:
        app, self._app = self._app, None
        assert app is not None
        app.wait(50)
        app.__exit__()
        found = Counter(message.sha256 for message in oracle.dump(self.all, stream))
        seen = [found[hashlib.sha256(b"live %d" % number).hexdigest()] for number in range(app.count)]
        gaps = sum(not now and bool(before) for before, now in zip([1, *seen], seen, strict=False))
        return {"missing": seen.count(0), "twice": sum(one > 1 for one in seen), "gaps": gaps}

    def do_lose(self) -> None:
        for node in self._first:
            if node.running:
                node.kill()

    def do_return(self, how: str = "") -> None:
        back = [node for node in self._first if not node.running and (how != "part" or node.name != "n4")]
        for node in back:
            if how == "empty":
                node.wipe()
            node.start(wait=False)
        for node in back:
            node.wait_listening()
        if self._sites:
            self._sites.wait_joined(60)
        # Only servers that have elected a leader answer the account.
        wait_for(lambda: all(self._answers(node) for node in back), 60, "the first site")

    def _answers(self, node: Server) -> bool:
        with contextlib.suppress(oracle.OracleError, nats.errors.Error, OSError):
            return "error" not in oracle.request(node, "INFO", timeout=2)
        return False
