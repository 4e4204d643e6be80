# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two sites with a JetStream domain each, joined by a leafnode that can be cut, stalled and slowed down.

with Sites(version="2.12.15") as sites:
    sites.origin, sites.standby  # Server, or Cluster with size=3; domains A and B; users as in Options
    sites.link.stall("down")     # a one-way link; cut(), set_delay(0.1), resume()
    run_module("jetstream_site_info", sites.options())
"""

from __future__ import annotations

from contextlib import ExitStack
from types import TracebackType
from typing import Any

from .cluster import Cluster
from .config import PASSWORD, Options
from .process import free_ports
from .proxy import Proxy
from .server import Server, wait_for

#: The JetStream domains of the two sites.
ORIGIN, STANDBY = "A", "B"


class Sites:
    """The site with the origins (the leafnode's hub) and the standby site; a context manager.

    size: servers of each site. remote: laid over the leafnode's remote of the account APP, such as
    `{"deny_exports": ["$JS.A.API.>"]}`. origin, standby: further fields of Options for one site.
    """

    def __init__(
        self,
        version: str,
        *,
        size: int = 1,
        remote: dict[str, Any] | None = None,
        origin: dict[str, Any] | None = None,
        standby: dict[str, Any] | None = None,
    ) -> None:
        self._port, port = free_ports(2)
        #: Where the hub listens for leafnodes, and where the link does.
        self.ports = self._port, port
        self.link = Proxy(self._port, listen_port=port)
        self._size = size
        self._remote = remote or {}
        self._options = {ORIGIN: origin or {}, STANDBY: standby or {}}
        self._version = version
        self._stack = ExitStack()
        self.origin: Server | Cluster
        self.standby: Server | Cluster

    def _site(self, domain: str, extra: dict[str, Any], node_extra: dict[str, Any]) -> Server | Cluster:
        given = self._options[domain]
        options = Options(
            **{
                "version": self._version,
                "domain": domain,
                **given,
                "extra": {**extra, **given.get("extra", {})},
                "node_extra": {**node_extra, **given.get("node_extra", {})},
            }
        )
        if self._size == 1:
            return self._stack.enter_context(Server(options, name=f"{domain.lower()}1"))
        return self._stack.enter_context(Cluster(options, size=self._size))

    def __enter__(self) -> Sites:
        try:
            # The hub tells leafnodes its addresses. Its own would be a way around the proxy.
            advertise = f"127.0.0.1:{self.link.port}"
            listen = {"leafnodes": {"listen": f"127.0.0.1:{self._port}", "advertise": advertise}}
            # Servers of a cluster share one configuration, and only one of them can have the port.
            alone = self._size == 1
            self.origin = self._site(ORIGIN, listen if alone else {}, {} if alone else {"n1": listen})
            self._stack.enter_context(self.link)
            remote = {"url": f"nats-leaf://app:{PASSWORD}@127.0.0.1:{self.link.port}", "account": "APP", **self._remote}
            cluster = {} if alone else {"cluster": {"name": "C2"}}
            self.standby = self._site(STANDBY, {"leafnodes": {"remotes": [remote], "reconnect": 1}, **cluster}, {})
            self.wait_joined()
        except BaseException:
            self._stack.close()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._stack.close()

    def wait_joined(self, timeout: float = 20.0) -> None:
        """Wait until the leafnode of each server of the standby site is connected."""
        hub = self.origin if isinstance(self.origin, Server) else self.origin.node("n1")
        wait_for(lambda: len(hub.monitor("/leafz").get("leafs") or []) >= self._size, timeout, "the leafnodes")

    def options(self, *, direct: bool = True, **more: Any) -> dict[str, Any]:
        """Return the options of the modules about sites: connections as `app`, and the origin's domain.

        Without `direct`, the module has to ask the origin over the link.
        """
        origin = {"origin": self.origin.connection("app")} if direct else {}
        return {**self.standby.connection("app"), **origin, "origin_domain": ORIGIN, **more}
