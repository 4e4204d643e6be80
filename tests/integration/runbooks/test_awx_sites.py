# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Job templates about sites run by ansible-runner, with both sites in the credential of the account."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from integration.runbooks.test_awx_jobs import KINDS, Controller
from integration.site import mirror_kit as kit
from servers import PASSWORD, oracle
from servers.sites import Sites
from tools.awx import job


class TwoSites(Controller):
    """A controller whose account has a second site."""

    def __init__(self, sites: Sites, place: Path) -> None:
        super().__init__(sites.standby, place)  # type: ignore[arg-type]
        # YAML, as a person types it in.
        self._sites = json.dumps(
            {
                "jetstream_site": sites.standby.connection("app"),
                "jetstream_origin": sites.origin.connection("app"),
                "jetstream_origin_domain": "A",
            }
        )

    def credentials(self, names: list[str]) -> list[tuple[job.Item, job.Item]]:
        """Those of every job, with the addresses of both sites."""
        account = KINDS["NATS JetStream account"]
        return [
            (kind, {**given, "sites": self._sites} if kind is account else given)
            for kind, given in super().credentials(names)
        ]


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_a_switch_with_its_plan(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        kit.create(sites.origin, "ORDERS")
        kit.publish(sites.origin, "orders.x", 20)
        controller = TwoSites(sites, tmp_path)
        ran = controller.run("NATS site setup")
        assert ran.artifacts["natsops_site_setup"]["outcome"] == "done", ran.output
        confirmed = {"site_switch_confirm_text": "A"}
        ran = controller.run("NATS site switch plan", confirmed)
        assert ran.artifacts["natsops_site_switch"]["outcome"] == "planned", ran.output
        assert oracle.stream_info(sites.origin, "ORDERS")["config"]["subjects"] == ["orders.>"]
        ran = controller.run("NATS site switch", confirmed)
        assert ran.artifacts["natsops_site_switch"]["outcome"] == "done", ran.output
        assert oracle.stream_info(sites.standby, "ORDERS")["config"]["subjects"] == ["orders.>"]
        assert PASSWORD not in ran.output
        assert len(oracle.dump(sites.standby, "ORDERS")) == 20
        assert (tmp_path / "repository-old-streams" / "APP" / "ORDERS").is_dir()
