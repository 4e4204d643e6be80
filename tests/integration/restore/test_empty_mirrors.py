# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The replicas of a filtered, empty mirror survive the restore of its origin."""

from __future__ import annotations

from pathlib import Path

import pytest

from integration import rounds
from servers import oracle, wait_for
from servers.fixtures import MakeCluster


@pytest.mark.min_server("2.15")
@pytest.mark.parametrize("deny_purge", [False, True])
def test_the_replicas_stay_together(make_cluster: MakeCluster, tmp_path: Path, deny_purge: bool) -> None:
    cluster = make_cluster()
    rounds.create_stream(cluster, "ORIGIN", num_replicas=3, max_msgs=5)
    mirror = {"name": "ORIGIN", "filter_subject": "ORIGIN.rare"}
    rounds.create_stream(cluster, "MIRROR", num_replicas=3, mirror=mirror, deny_purge=deny_purge)
    wait_for(lambda: oracle.stream_info(cluster, "MIRROR").get("mirror", {}).get("active", -1) >= 0, 30, "the mirror")
    rounds.publish(cluster, "ORIGIN.other", *[b"x"] * 10)
    rounds.backup_stream(cluster, tmp_path / "ORIGIN", "ORIGIN")
    rounds.delete(cluster, ["ORIGIN"])
    result = rounds.restore_stream(cluster, tmp_path / "ORIGIN")
    assert [one["cause"] for one in result["warning_details"]] == (["empty_mirror"] if deny_purge else [])
    rounds.publish(cluster, "ORIGIN.rare", b"x")
    if deny_purge:
        wait_for(lambda: "failed to apply delete range" in cluster.log(), 60, "the fault that the warning names")
        return
    wait_for(lambda: all(one.streams()["MIRROR"]["state"]["messages"] for one in cluster.nodes), 60, "all replicas")
