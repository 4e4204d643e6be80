# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A run that is killed while it seeds a mirror: the next one makes the mirror whole."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from integration.expect import works
from integration.site import mirror_kit as kit
from servers import oracle, wait_for
from servers.ansible import ModuleProcess
from servers.sites import Sites


@pytest.mark.slow
@pytest.mark.parametrize("again", ["with the backup", "without it"])
def test_the_next_run_continues(server_version: str, tmp_path: Path, again: str) -> None:
    with Sites(server_version) as sites:
        kit.create(sites.origin, "BIG")
        kit.consumer(sites.origin, "BIG", "worker")
        kit.publish(sites.origin, "big.x", 300, size=200_000)
        kit.acknowledge(sites.origin, "BIG", "worker", 3)
        works("jetstream_account_backup", {**sites.origin.connection(), "path": str(tmp_path / "APP")})
        seed: dict[str, Any] = {"seed": str(tmp_path / "APP")}
        begun = ModuleProcess("jetstream_site_mirror", sites.options(**seed))
        wait_for(lambda: "BIG" in oracle.stream_names(sites.standby), 30, "the restore begins", interval=0.002)
        begun.kill()
        result = kit.mirror(sites, **(seed if again == "with the backup" else {}))
        assert not result.get("failed"), result
        kit.wait_copied(sites, "BIG")
        assert oracle.compare(oracle.dump(sites.origin, "BIG"), oracle.dump(sites.standby, "BIG")) == []
        assert oracle.consumers(sites.standby, "BIG") == {}
        assert kit.mirror(sites)["changed"] is False
