# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbooks about servers on a healthy cluster: what is wrong is refused, with the valid choices, and reported."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from integration.runbook import Runbooks
from servers import Cluster


@pytest.mark.parametrize(
    ("verb", "variables", "pattern"),
    [
        ("node_loss", {"node_loss_server": "n9"}, r"node_loss_server.*'n9'.*: n1, n2, n3\."),
        ("node_loss", {"node_loss_server": "n2", "node_loss_disk": "gone"}, "intact, lost, unknown"),
        ("salvage", {"salvage_server": "n2", "salvage_store": "/nowhere"}, "responds.*evacuate_server=n2"),
        (
            "quorum_loss",
            # With -e name=value, a list is a text.
            {"quorum_loss_dead": ["n2"], "quorum_loss_confirm_dead": "n3"},
            r"quorum_loss_confirm_dead\D+n3\D+n2\.",
        ),
        ("node_loss", {"node_loss_peer": "n9"}, "node_loss_server.*'n9'"),
        ("evacuate", {"evacuate_peer": "n{{ 8 + 1 }}"}, "evacuate_server.*'n9'"),
        ("salvage", {"salvage_peer": "n2", "salvage_store": "/nowhere"}, "responds.*evacuate_server=n2"),
        ("evacuate", {}, r"missing required arguments: evacuate_server\."),
    ],
    ids=["unknown", "choice", "alive", "confirmation", "node_loss_peer", "evacuate_peer", "salvage_peer", "missing"],
)
def test_what_is_wrong_is_refused_and_reported(
    cluster: Cluster, tmp_path: Path, verb: str, variables: dict[str, Any], pattern: str
) -> None:
    ran = Runbooks(cluster, tmp_path).run(verb, "-vvvv", **variables)
    assert (ran.code, ran.report["outcome"]) == (2, "refused"), ran.output
    assert re.search(pattern, ran.report["sentence"])
    assert ran.report["changed"] is False
    assert re.search(pattern, ran.output.rsplit("fatal: ", 1)[1])
