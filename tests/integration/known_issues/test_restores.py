# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Known defects of restores and merges."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from chaos.driver import Point, drive
from integration import rounds
from integration.restore import test_sourcing_streams as sourcing
from integration.restore import test_whole_streams as queues
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.fixtures import MakeCluster, MakeServer
from servers.sites import Sites


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="The restore of a replicated queue can drop jobs that reached `max_deliver` before a partial purge.",
)
def test_a_job_that_reached_max_deliver(make_cluster: MakeCluster, tmp_path: Path) -> None:
    scene = queues.Scene(make_cluster(version="2.15.4"), tmp_path)
    scene.create("Q", retention="workqueue")
    scene.consumer("Q", "worker", max_deliver=2)
    scene.publish("Q.a", 1, 2, 3)
    scene.work("Q", "worker", fail=[2])
    scene.publish("Q.b", 4)
    scene.ask("STREAM.PURGE.Q", {"filter": "Q.b"})
    wait_for(lambda: scene.held("Q") == [2], 30, "the failed job")
    scene.back_up("Q")
    scene.restore("Q")
    assert scene.held("Q") == [2]


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="If a restore cannot see a stream that sources from the restored one, that stream can copy all messages "
    "again without a warning.",
)
def test_a_hub_that_is_disconnected(tmp_path: Path) -> None:
    with Sites("2.15.4") as sites:
        scene = sourcing.Scene(sites.origin, sites.standby)
        sites.standby.stop()
        sourcing.lose_origin(scene, tmp_path / "APP", "fail")
        result = rounds.restore_account(sites.origin, tmp_path / "APP")
        sites.standby.start()
        sites.wait_joined()
        if not rounds.warned(result, "duplicates_possible"):
            scene.publish(1)


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="If a failed merge cannot record its rollback beside the safety backup, the next restore returns the jobs "
    "that were finished since.",
)
def test_a_rollback_that_cannot_be_recorded(make_server: MakeServer, tmp_path: Path) -> None:
    scene = queues.Scene(server := make_server(version="2.15.4"), tmp_path)
    scene.create("Q", retention="workqueue")
    scene.consumer("Q", "worker")
    scene.publish("Q.a", 1)
    scene.back_up("Q")
    oracle.ask(server, "STREAM.PURGE.Q")
    scene.publish("Q.a", 2)
    options, failed = {"on_conflict": "merge", "safety_path": str(tmp_path / "kept")}, []

    def fail(point: Point, _running: Any) -> str:
        if point.name.endswith("announce:STREAM.RESTORE#1"):
            failed.append(point)
            return "timeout"
        return "EIO" if failed and point.name.startswith("repository.safety.write") else ""

    drive("stream_restore", {**server.connection(), "path": str(tmp_path / "Q"), **options}, fail)
    finished = scene.work("Q", "worker")
    rounds.restore_stream(server, tmp_path / "Q", **options)
    assert (finished, scene.work("Q", "worker")) == ([2], [1])


@pytest.mark.slow
@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="If a V1 snapshot overlapped a purge, its restore can return an evicted message and then fail.",
)
def test_a_stream_that_was_trimmed_during_its_snapshot(make_server):
    """`test_stream_in_motion` took this backup. The restored stream starts one message too early."""
    server = make_server(version="2.12.15")
    rounds.restore_stream(server, Path(__file__).parent / "cases" / "trimmed-during-snapshot")
    assert oracle.stream_info(server, "MOVING")["state"]["first_seq"] >= 832


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="Before nats-server 2.12.9, a restore does not refuse if it damages an R1 mirror that has newer messages.",
)
def test_a_mirror_that_is_ahead_on_an_old_server(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server(version="2.11.17")
    rounds.create_stream(server, "S", subjects=["S.>"])
    oracle.ask(server, "STREAM.CREATE.COPY", {"name": "COPY", "mirror": {"name": "S"}})
    rounds.publish(server, "S.a", b"old")
    rounds.backup_stream(server, tmp_path / "S", "S")
    rounds.publish(server, "S.a", b"new")
    rounds.wait_messages(server, "COPY", 2)
    rounds.delete(server, ["S"])
    if not run_module("jetstream_stream_restore", {**server.connection(), "path": str(tmp_path / "S")}).get("failed"):
        wait_for(lambda: rewound(server), 90, "the mirror to reconnect")
    assert not rewound(server)


def rewound(server: Any) -> bool:
    return oracle.stream_info(server, "COPY")["state"]["last_seq"] < 2
