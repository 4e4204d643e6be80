# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A sample of `make chaos`, and each fault that it has found. tests/README.md describes them."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest

from chaos import scenes, soak
from chaos.driver import Point, drive, require_clear
from chaos.matrix import Case, play
from chaos.verbs import VERBS
from integration import faults
from integration.expect import make_stream
from servers import oracle, wait_for
from servers.ansible import CHECKOUT
from servers.fixtures import MakeCluster, MakeServer

SAMPLE = """
backup repository.new_set.publish_set:rename#1 kill
backup backup.receive.write:write#1 ENOSPC
backup_in_place backup.receive.request:STREAM.SNAPSHOT.answer#1 server_killed
increment repository.set_file.store:replace#1 EIO
archive repository.new_set.point:replace#1 clock_back
prune repository.new_set.removing:rmdir#1 EACCES
copy repository.sending.send_one:put.answer#1 timeout
undo_recreated restore.delete.delete_if_there:STREAM.DELETE.answer#1 kill
"""
FOUND = """
switch sites.promote.by_update:STREAM.UPDATE.answer#1 reset
switch restore.consumers.create_at:CONSUMER.DURABLE.CREATE#1 timeout
rejoin backup.receive.request:STREAM.SNAPSHOT.answer#1 wrong
replace restore.delete.delete_probe:STREAM.DELETE#1 timeout
recreate_stream restore.delete.delete_if_there:STREAM.DELETE.answer#1 timeout
restore_chain restore.selective.scratch:open#1 ENOSPC
fetch repository.set_file.store:fsync#2 kill
wipe_store cluster.server_store.move:rename#2 kill
"""
SLOW = """
undo restore.configuration.update:STREAM.UPDATE#1 kill
undo_recreated restore.configuration.update:STREAM.UPDATE.answer#1 kill
undo_recreated restore.delete.delete_if_there:STREAM.DELETE#1 reset
apply restore.delete.delete_probe:STREAM.DELETE#1 kill
hold_elsewhere restore.trial.create:STREAM.CREATE#1 timeout
hold_elsewhere restore.trial.try_consumer:CONSUMER.DURABLE.CREATE#1 stop
recover_elsewhere restore.dead_leader.delete_unanswered:STREAM.DELETE#1 kill
recover_elsewhere restore.trial.create:STREAM.CREATE.answer#1 wrong
recover_elsewhere restore.send.publish:chunk#1 kill
recover_elsewhere restore.send.send:chunk#1 kill
recover_unheld restore.delete.delete_if_there:STREAM.DELETE.answer#1 kill
recover_unheld restore.execute.announce:STREAM.RESTORE#1 timeout
save_jwts repository.records.write:replace#1 stop
save_jwts repository.records.write:open#1 EACCES
"""


@pytest.mark.parametrize("case", SAMPLE.strip().splitlines())
def test_nothing_is_lost_doubled_or_left(case: str, server_version: str) -> None:
    assert play(Case(*case.split()), server_version), "the run did not come to this point"


@pytest.mark.parametrize(
    "case",
    [*FOUND.strip().splitlines(), *(pytest.param(one, marks=pytest.mark.slow) for one in SLOW.strip().splitlines())],
)
def test_faults_that_were_found(case: str) -> None:
    assert play(Case(*case.split()), "2.15.4"), "the run did not come to this point"


@pytest.mark.slow
def test_a_rerun_of_a_recovery_creates_the_consumers_that_its_snapshot_lacks() -> None:
    point = "restore.consumers.recreate_consumer:CONSUMER.DURABLE.CREATE#1"
    assert play(Case("recover_elsewhere", point, "timeout"), "2.15.3"), "the run did not come to this point"


def test_the_judge_sees_an_old_backup_and_a_missing_one(server_version: str) -> None:
    with scenes.Stage(server_version) as stage:
        scene = VERBS["backup"](stage)
        with pytest.raises(AssertionError, match="3 messages are missing"):
            scene.done()
        shutil.rmtree(stage.account / "latest" / "B")
        assert scene.always
        with pytest.raises(AssertionError, match="B is missing"):
            scene.always()


def test_the_soak_sees_growth_and_forgives_noise() -> None:
    flat = {"copy, s": [0.01] * 4 + [0.5] * 4, "drill, s": [2.0] * 11 + [60.0], "archive, MiB": [20.0] + [40.0] * 3}
    assert soak.growing(flat) == []
    assert soak.growing({"copy, s": [1, 1, 3, 5], "archive, MiB": [40, 40, 45, 50]}) == [
        "copy, s: it grows from 1.00 to 5.00",
        "archive, MiB: it grows from 40.00 to 50.00",
    ]


@pytest.mark.lines
def test_every_replica_has_the_messages_when_a_restore_ends(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster = make_cluster()
    for number in range(12):
        make_stream(cluster, f"S{number}")
    scenes.run("account_backup", **cluster.connection(), path=tmp_path / "APP")
    scenes.run("account_restore", **cluster.connection("other"), path=tmp_path / "APP", replicas=3)
    for node in cluster.nodes:
        (account,) = node.monitor("/jsz?acc=OTHER&streams=true")["account_details"]
        assert [one["state"]["messages"] for one in account["stream_detail"]] == [3] * 12


@pytest.mark.min_server("2.15")
@pytest.mark.parametrize("stalls", [1, pytest.param(4, marks=pytest.mark.slow)])
def test_a_restore_that_fails_deletes_no_acknowledged_message(
    make_server: MakeServer, tmp_path: Path, stalls: int
) -> None:
    """The sender pauses, so the server aborts and keeps a part of the stream. Each of four attempts deletes it."""
    server = make_server()
    faults.fill(server, "A", 4 * faults.MIB)
    options = {**server.connection(), "path": str(tmp_path / "A")}
    scenes.run("stream_backup", **options, stream="A")
    messages = oracle.fetch(server, "A")
    oracle.ask(server, "STREAM.DELETE.A")
    faults.wait_deleted(server)
    seen: list[object] = []

    def aborted() -> int:
        return server.log().count("Restore failed")

    def stored() -> int:
        return server.streams().get("A", {}).get("state", {}).get("messages", 0)

    def at(point: Point, _running: object) -> str:
        attempt = len(seen)
        if point.place.endswith(":chunk") and attempt == aborted() < stalls and stored():
            wait_for(lambda: aborted() > attempt, 60, "the server to give up")
        if point.place.endswith(":STREAM.DELETE"):
            assert oracle.stream_info(server, "A")["state"]["messages"]
            seen.append(oracle.ask(server, "STREAM.NAMES", {"subject": "A.x"})["streams"])
        return ""

    # Each chunk waits for the previous one, so the server stores messages before the last is sent.
    result = drive("stream_restore", {**options, "in_flight": 1}, at)
    require_clear(result)
    assert seen == [None] * stalls, "publishers reach the part that the run deletes"
    if stalls == 1:
        assert not result.get("failed"), result["msg"]
        assert oracle.fetch(server, "A") == messages
    else:
        assert (result["error"], oracle.stream_names(server)) == ("restore_dropped", [])


def test_a_restore_fails_if_another_stream_takes_its_subjects_meanwhile(server_version: str) -> None:
    with scenes.Stage(server_version) as stage:
        scene = VERBS["restore_part"](stage)
        assert scene.endpoint
        server = scene.endpoint

        def at(point: Point, _running: object) -> str:
            if point.name.endswith(":STREAM.UPDATE#1"):
                oracle.ask(server, "STREAM.CREATE.RIVAL", {"name": "RIVAL", "subjects": ["PART.x"]})
            return ""

        result = drive(scene.module, scene.options, at)
        assert result
        assert result.get("error") == "subject_overlap", result
        assert "accepts no messages" in result["msg"]
        oracle.ask(server, "STREAM.DELETE.RIVAL")
        assert scenes.run(scene.module, **scene.options)["status"] == "finished"
        scene.done()


def test_each_module_that_changes_something_has_a_scene() -> None:
    scened = "".join(one.read_text() for one in (CHECKOUT / "tests/chaos/verbs").glob("*.py"))
    modules = {one.stem.removeprefix("jetstream_") for one in (CHECKOUT / "plugins/modules").glob("*.py")}
    played = set(re.findall(r'(?:Scene\(|module=|module: str = |rewrite\(stage, | else )"(\w+)"', scened))
    assert modules - played == {"account_diff", "cluster_info", "info", "notify", "site_info"}
