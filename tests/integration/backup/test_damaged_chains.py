# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A bit flips on a server's disk. What verifies also restores, and every reader names the message that is missing."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Any

import pytest

from integration import buckets, rounds
from integration.archive.kit import Following, sets
from integration.backup.test_damage import drilled, fill, flip, readable, suspicions
from integration.runbook import Runbooks
from servers import Server, oracle, wait_for
from servers.ansible import run_module
from servers.fixtures import MakeServer

V2, V1 = "2.15.4", "2.14.11"
COUNT, FLIPPED = 600, 300
INCREMENTAL = {"sets": True, "mode": "incremental"}
both = pytest.mark.parametrize("version", [V2, V1])


def damaged(make_server: MakeServer, version: str, **config: Any) -> Server:
    """The message is so small that the quick check of a backup does not miss it."""
    server = make_server(version=version)
    fill(server, COUNT, size=2000, small=(FLIPPED,), **config)
    server.stop()
    flip(server, FLIPPED)
    server.start()
    return server


def chain(server: Server, path: Any, *, gap: bool = True) -> set[int]:
    """A full and two incremental backups. Returns the intact sequences. `gap`: a restore cannot copy whole blocks."""
    assert not suspicions(rounds.backup_account(server, path, **INCREMENTAL))
    if gap:
        rounds.ask(server, "STREAM.MSG.DELETE.ONE", {"seq": 590, "no_erase": True})
    for _run in range(2):
        rounds.publish(server, "one.more", b"more")
        assert rounds.of(rounds.backup_account(server, path, **INCREMENTAL), "ONE")["new_messages"] == 1
    return readable(server, COUNT + 2)


def names_it(result: dict[str, Any], sequence: int = FLIPPED) -> None:
    assert len(suspicions(result)) == 1, result
    (text,) = suspicions(result)
    assert all(term in text for term in ("stream ONE", " 1 of ", f"sequence {sequence})")), text


@both
@pytest.mark.parametrize("gap", [True, False], ids=["gap", "dense"])
def test_a_chain_that_verifies_restores(make_server: MakeServer, tmp_path: Path, version: str, gap: bool) -> None:
    server, path = damaged(make_server, version), tmp_path / "APP"
    intact = chain(server, path, gap=gap)
    assert FLIPPED not in intact
    rounds.delete_all(server)
    names_it(rounds.restore_account(server, path, set="latest"))
    assert readable(server, COUNT + 2) == intact
    assert not rounds.restore_account(server, path, set="latest")["changed"]
    checked = run_module("jetstream_backup_info", {"path": str(path), "set": "latest", "verify": "full"})
    assert checked["valid"]
    names_it(checked)
    assert "No damage" not in checked["msg"]


@both
def test_a_chain_in_an_object_store(make_server: MakeServer, tmp_path: Path, version: str) -> None:
    server, path = damaged(make_server, version), f"file://{tmp_path}/APP"
    intact = chain(server, path)
    for level in ("full", "none"):
        names_it(run_module("jetstream_backup_info", {"path": path, "set": "latest", "verify": level}))
    rounds.delete_all(server)
    names_it(rounds.restore_account(server, path, set="latest", verify="full"))
    assert readable(server, COUNT + 2) == intact


@both
def test_every_reader_of_a_chain(make_server: MakeServer, nats_cli: Any, tmp_path: Path, version: str) -> None:
    server, path = damaged(make_server, version), tmp_path / "APP"
    intact, between = chain(server, path), buckets.now()
    rounds.publish(server, "one.more", b"last")
    rounds.backup_account(server, path, **INCREMENTAL)
    newest = (path / "latest" / "ONE").resolve()

    exported = run_module("jetstream_backup_messages", {"path": str(newest), "dest": str(tmp_path / "all.jsonl")})
    names_it(exported)
    assert len((tmp_path / "all.jsonl").read_text().splitlines()) == len(intact) + 1

    rounds.delete_all(server)
    names_it(rounds.restore_account(server, path, before=between))
    assert readable(server, COUNT + 3) == intact

    rounds.ask(server, "STREAM.PURGE.ONE")
    names_it(rounds.restore_account(server, path, set="latest", on_conflict="merge"))
    assert readable(server, COUNT + 3) >= intact

    for form in ("V1", "V2") if version == V2 else ("V1",):
        merged = tmp_path / form
        names_it(run_module("jetstream_backup_merge", {"path": str(newest), "dest": str(merged), "format": form}))
        names_it(rounds.info(merged, "none"))
        rounds.delete_all(server)
        nats_cli.run(server, "stream", "restore", merged)
        assert readable(server, COUNT + 3) == intact | {COUNT + 3}

    drill = drilled(newest, server)
    assert drill["status"] == "different"
    assert any(f"sequence {FLIPPED})" in text for text in drill["differences"]), drill


@both
def test_a_full_backup_is_restored_and_merged(make_server: MakeServer, tmp_path: Path, version: str) -> None:
    server, path = damaged(make_server, version), tmp_path / "ONE"
    assert not suspicions(rounds.backup_stream(server, path, "ONE"))
    intact = set(range(1, COUNT + 1)) - {FLIPPED}
    rounds.ask(server, "STREAM.PURGE.ONE")
    names_it(rounds.restore_stream(server, path, on_conflict="merge"))
    assert readable(server, COUNT) == intact
    rounds.delete_all(server)
    # A server takes a V1 snapshot as it is. Only a full check reads its checksums.
    assert version == V2 or suspicions(rounds.info(path, "full"))
    names_it(rounds.restore_stream(server, path))
    assert readable(server, COUNT) == intact


@both
def test_a_merge_into_the_damaged_stream(make_server: MakeServer, tmp_path: Path, version: str) -> None:
    server, path = damaged(make_server, version), tmp_path / "APP"
    intact = chain(server, path)
    rounds.ask(server, "STREAM.PURGE.ONE", {"seq": 100})
    rounds.publish(server, "one.more", b"only in the stream")
    before = readable(server, COUNT + 3)
    merged = rounds.restore_account(server, path, set="latest", on_conflict="merge")
    assert {f"sequence {FLIPPED})" in text for text in suspicions(merged)} == {True}
    assert readable(server, COUNT + 3) == intact | before
    assert not suspicions(rounds.backup_account(server, tmp_path / "new", verify="full"))


@both
@pytest.mark.parametrize(
    ("size", "limit"), [(100, -1), (20_000, -1), (100, COUNT // 3)], ids=["small", "large", "full subjects"]
)
def test_a_merge_returns_a_corrupt_message_too(
    make_server: MakeServer, tmp_path: Path, version: str, size: int, limit: int
) -> None:
    server, path = make_server(version=version), tmp_path / "ONE"
    fill(server, COUNT, size=size, max_msgs_per_subject=limit)
    whole = oracle.dump(server, "ONE")
    rounds.backup_stream(server, path, "ONE")
    server.stop()
    flip(server, FLIPPED)
    server.start()
    rounds.ask(server, "STREAM.PURGE.ONE", {"seq": 100})
    assert rounds.restore_stream(server, path, on_conflict="merge")["merge"]["returned"] == 100
    assert oracle.dump(server, "ONE") == whole


@pytest.mark.slow
def test_a_merge_spares_the_replicas_of_a_corrupt_message(make_cluster: Any, tmp_path: Path) -> None:
    cluster = make_cluster(version=V2)
    fill(cluster, 50, num_replicas=3)
    rounds.backup_stream(cluster, tmp_path / "ONE", "ONE")
    for node in cluster.nodes:
        node.stop()
    for node in cluster.nodes:
        flip(node, 30)
    cluster.start()
    cluster.settle()
    rounds.ask(cluster, "STREAM.PURGE.ONE", {"seq": 10})
    before = readable(cluster, 50)
    refused = rounds.restore_stream(cluster, tmp_path / "ONE", on_conflict="merge", ok=False)
    assert ("make an intact replica the leader" in refused["msg"], readable(cluster, 50)) == (True, before), refused


@both
def test_a_key_restore_names_it(make_server: MakeServer, tmp_path: Path, version: str) -> None:
    bucket = buckets.Bucket(server := make_server(version=version), tmp_path)
    chance = random.Random(1)
    bucket.write({f"k{key}": chance.randbytes(2000) for key in range(COUNT)})
    bucket.put(flipped=f"message-{FLIPPED:06d}-0123456789")
    bucket.put(later="1", last="1")
    server.stop()
    flip(server, FLIPPED)
    server.start()
    for value in "23":
        rounds.backup_stream(server, bucket.path, bucket.stream, mode="incremental")
        bucket.put(last=value)
    assert rounds.manifest(bucket.path)["chain"]
    (text,) = suspicions(rounds.module("kv_restore", server, bucket.path, bucket="cfg", keys=["last"]))
    assert f"sequence {COUNT + 1})" in text
    assert rounds.ask(server, "STREAM.MSG.GET.KV_cfg", {"last_by_subj": "$KV.cfg.last"})["message"]["data"] == "Mg=="


@both
def test_a_consolidation_during_a_backup(make_server: MakeServer, tmp_path: Path, version: str) -> None:
    server, path = damaged(make_server, version), tmp_path / "APP"
    intact = chain(server, path)
    rounds.publish(server, "one.more", b"last")
    names_it(rounds.backup_account(server, path, chain_max=2, **INCREMENTAL))
    rounds.delete_all(server)
    names_it(rounds.restore_account(server, path, set="latest"))
    assert readable(server, COUNT + 3) == intact | {COUNT + 3}


@both
@pytest.mark.parametrize("config", [{}, {"retention": "workqueue"}], ids=["limits", "queue"])
def test_a_flip_in_a_new_message(make_server: MakeServer, tmp_path: Path, version: str, config: Any) -> None:
    server, path = make_server(version=version), tmp_path / "APP"
    fill(server, COUNT, size=2000, **config)
    good = rounds.backup_account(server, path, **INCREMENTAL)["set"]
    rounds.publish(server, "one.more", *(b"message-%06d-0123456789" % (COUNT + one) for one in (1, 2, 3)))
    server.stop()
    flip(server, COUNT + 2)
    server.start()
    for _run in range(2):
        result = rounds.backup_account(server, path, **INCREMENTAL)
        names_it(result, COUNT + 2)
        assert "faster" not in rounds.of(result, "ONE")["full_reason"]
        rounds.publish(server, "one.more", b"more")
    assert good in [
        one["set"] for one in run_module("jetstream_backup_prune", {"path": str(path), "keep_last": 1})["kept"]
    ]
    rounds.delete_all(server)
    names_it(rounds.restore_account(server, path, set="latest"), COUNT + 2)
    assert readable(server, COUNT + 4) == set(range(1, COUNT + 5)) - {COUNT + 2}


def test_a_continuous_backup_stays_incremental(make_server: MakeServer, tmp_path: Path) -> None:
    server, path = damaged(make_server, V2), tmp_path / "APP"
    names_it(rounds.backup_account(server, path, verify="full", **INCREMENTAL))
    following = Following(server, path)
    for _interval in range(2):
        newest = sets(path)[-1]
        rounds.publish(server, "one.more", b"more")
        wait_for(lambda newest=newest: sets(path)[-1] != newest, 60, "the next set")
    assert suspicions(following.end())
    assert rounds.manifest(path / "latest" / "ONE")["chain"]["moments"] >= 2
    rounds.delete_all(server)
    names_it(rounds.restore_account(server, path, set="latest"))
    assert oracle.stream_info(server, "ONE")["state"]["messages"] == COUNT + 1


@pytest.mark.slow
@pytest.mark.parametrize("increments", [False, True], ids=["full", "chain"])
def test_no_playbook_hides_it(make_server: MakeServer, tmp_path: Path, increments: bool) -> None:
    server = damaged(make_server, V2)
    runbooks = Runbooks(server, tmp_path, jetstream_accounts=[{"name": "APP", **server.connection()}])
    path = runbooks.repository / "APP"
    assert chain(server, path) if increments else rounds.backup_account(server, path, sets=True)
    for verb, own in (
        ("verify", {"verify_level": "full"}),
        ("verify", {"verify_level": "quick"}),
        ("report", {}),
        ("assess", {"assess_sample_interval": 0}),
        ("drill", {"drill_server_binary": str(server.program)}),
        ("backup", {}),
    ):
        output = " ".join(runbooks.run(verb, **own).output.split())
        assert all(term in output for term in ("ONE", "missing 1 of ")), output
        assert not any(term in output.lower() for term in ("no damage", "no problems")), output
        if verb == "drill":
            rounds.publish(server, "one.more", b"more")
