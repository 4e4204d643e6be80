# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The first release of each series, and backups that the `nats` CLI made of nats-server 2.9."""

from __future__ import annotations

import asyncio
import base64
import hashlib
import json
import random
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from integration.expect import fails, run_here, works
from servers import Options, Server, oracle
from servers.binaries import EARLY, LINES, MIGRATED, nats_server
from servers.fixtures import MakeCluster, MakeServer
from servers.oracle import Cli
from servers.samples import make_streams

pytestmark = pytest.mark.timeout(600)
FIXTURES = Path(__file__).parents[2] / "unit" / "archive" / "fixtures"
RESTORE = "jetstream_stream_restore"
#: Streams whose limits delete messages without a record in the snapshot.
LIMITED = {
    "COUNT": {"max_msgs": 20},
    "SIZE": {"max_bytes": 2000},
    "KEYS": {"max_msgs_per_subject": 3},
    "BOTH": {"max_msgs_per_subject": 2, "max_msgs": 12},
    "FREE": {},
}


def churn(server: Server, seed: int, steps: int = 150) -> None:
    """Publish, delete and purge in each stream of LIMITED. The last steps leave the index of 2.10.0 behind."""

    async def play() -> None:
        client = await oracle.connect(server)
        reader, draw = oracle.connection_reader(server, client), random.Random(seed)
        try:
            for name in LIMITED:
                for step in range(steps):
                    await oracle.store(client, f"{name}.{draw.randrange(9)}", draw.randbytes(draw.randrange(80)))
                    if step == steps // 2:
                        await reader.ask(f"STREAM.PURGE.{name}", {"filter": f"{name}.3"})
                    if draw.random() < 0.2:
                        last = (await reader.info(name))["state"]["last_seq"]
                        gone = {"seq": max(1, last - draw.randrange(8)), "no_erase": True}
                        await reader.ask(f"STREAM.MSG.DELETE.{name}", gone, check=False)
        finally:
            await client.close()

    oracle.run(play())


def fill(server: Server) -> None:
    for name, limits in LIMITED.items():
        rounds.create_stream(server, name, **limits)
    churn(server, 1)
    rounds.create_consumers(server, "FREE", ["worker"])
    rounds.take(server, "FREE", "worker", 5)


def contents(server: Server) -> dict[str, list[oracle.Message]]:
    return {name: oracle.fetch(server, name) for name in LIMITED}


def picture(server: Server) -> rounds.Picture:
    """A server that loads a consumer which has delivered nothing moves its floor to its start.

    2.10.0 still counts a deleted message as pending, so that number is taken from the messages.
    """
    found = oracle.picture(server)
    early = found["HEAD_DELETED"]["consumers"]["early"]
    if server.version == "2.10.0":
        early["num_pending"] = sum(
            one.seq > early["delivered"]["stream_seq"] for one in found["HEAD_DELETED"]["messages"]
        )
    for consumer in (one for stream in found.values() for one in stream["consumers"].values()):
        if not consumer["delivered"]["consumer_seq"]:
            consumer["ack_floor"] = consumer["delivered"]
    return found


def account(module: str, server: Server, path: Path, **options: Any) -> dict[str, Any]:
    result = run_here(f"jetstream_account_{module}", {**server.connection(), "path": str(path), **options})
    assert not result.get("failed"), result["msg"]
    return result


def assert_intact(path: Path) -> None:
    for level in ("quick", "full"):
        found = works("jetstream_backup_info", {"path": str(path), "verify": level})["backups"]
        assert found
        assert [one["problems"] for one in found if not one["valid"]] == []


@pytest.mark.parametrize("version", EARLY)
def test_every_kind_of_stream_is_restored_and_migrated(version: str, make_server: MakeServer, tmp_path: Path) -> None:
    old, new = make_server(version=version), make_server(version=LINES[-1])
    make_streams(old)
    if old.line < (2, 15):
        rounds.delete(old, ["MEMORY"])
    before = picture(old)
    account("backup", old, tmp_path / "APP")
    assert not account("backup", old, tmp_path / "APP")["changed"]
    assert_intact(tmp_path / "APP")
    assert not account("restore", old, tmp_path / "APP")["changed"]
    rounds.delete_all(old)
    for target in (old, new):
        restored = account("restore", target, tmp_path / "APP")
        results = {one["stream"]: one for one in restored["streams"]}
        assert rounds.differences(before, picture(target), results) == []
        assert not account("restore", target, tmp_path / "APP")["changed"]


@pytest.mark.parametrize("version", EARLY)
def test_increments_replace_merge_and_drill(version: str, make_server: MakeServer, tmp_path: Path) -> None:
    server, path, safety = make_server(version=version), tmp_path / "nats" / "APP", str(tmp_path / "safety")
    fill(server)
    first = contents(server)
    account("backup", server, path)
    shutil.copytree(path, tmp_path / "first" / "APP")
    churn(server, 2, 30)
    second = contents(server)
    account("backup", server, path, mode="incremental")
    assert rounds.manifest(path / "FREE")["chain"]
    assert_intact(path)
    for backup in (path, tmp_path / "first" / "APP"):
        drill = works("jetstream_backup_drill", {"path": str(backup), "server_binary": str(nats_server(version))})
        assert drill["passed"], drill
    for backup, wanted in ((tmp_path / "first" / "APP", first), (path, second)):
        account("restore", server, backup, on_conflict="replace", safety_path=safety)
        assert oracle.compare(wanted, contents(server)) == [], backup
    oracle.ask(server, "STREAM.PURGE.FREE", {"keep": 4})
    rounds.publish(server, "FREE.new", b"new")
    new = oracle.fetch(server, "FREE")[-1]
    account("restore", server, path, streams=["FREE"], on_conflict="merge", safety_path=safety)
    assert oracle.fetch(server, "FREE") == [*second["FREE"], new]


@pytest.mark.parametrize("version", EARLY[:2])
def test_a_remote_backup_is_checked_and_keys_are_restored(
    version: str, make_server: MakeServer, tmp_path: Path
) -> None:
    server, path, remote = make_server(version=version), tmp_path / "nats" / "APP", f"file://{tmp_path}/remote"
    works("jetstream_kv_bucket", {**server.connection(), "bucket": "flags", "history": 2})
    rounds.publish(server, "$KV.flags.a", b"1", b"2", b"3")
    account("backup", server, path, sets=True)
    works("jetstream_backup_copy", {"path": str(path.parent), "dest": remote})
    found = works("jetstream_backup_info", {"path": f"{remote}/APP", "verify": "full"})
    assert [one["valid"] for one in found["backups"]] == [True]
    rounds.publish(server, "$KV.flags.a", b"wrong")
    options = {"path": f"{remote}/APP", "bucket": "flags", "keys": ["a"], "safety_path": str(tmp_path / "safety")}
    works("jetstream_kv_restore", {**server.connection(), **options})
    assert oracle.fetch(server, "KV_flags")[-1].sha256 == hashlib.sha256(b"3").hexdigest()


@pytest.mark.parametrize("version", EARLY[:2])
def test_a_bucket_that_is_written_during_its_backup(version: str, make_server: MakeServer, tmp_path: Path) -> None:
    """Each restored key has one revision, which was its newest at some time during the backup."""
    old, new = make_server(version=version), make_server(version=LINES[-2])
    rounds.create_stream(old, "BUSY", max_msgs_per_subject=1)
    keys = 3000

    async def play() -> None:
        client, done = await oracle.connect(old), 0

        async def write(count: int) -> None:
            nonlocal done
            for number in range(done, done + count):
                await client.publish(f"BUSY.{number % keys}", random.randbytes(4000))
            done += count
            await client.flush()

        try:
            await write(keys)
            await oracle.store(client, "BUSY.last", b"")
            options = {**old.connection(), "stream": "BUSY", "path": str(tmp_path / "BUSY")}
            backup = asyncio.ensure_future(asyncio.to_thread(rounds.run_module, "jetstream_stream_backup", options))
            while not backup.done():
                await write(2)
                await asyncio.sleep(0.005)
            assert not backup.result().get("failed"), backup.result()
        finally:
            await client.close()

    oracle.run(play())
    assert_intact(tmp_path / "BUSY")
    works(RESTORE, {**new.connection(), "path": str(tmp_path / "BUSY")})
    subjects = [one.subject for one in oracle.dump(new, "BUSY")]
    assert len(subjects) == len(set(subjects)) == keys + 1


@pytest.mark.parametrize("version", EARLY)
def test_a_replicated_stream_of_several_blocks(version: str, make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster, path = make_cluster(version=version), tmp_path / "nats" / "BIG"
    rounds.create_stream(cluster, "BIG", num_replicas=3, first_seq=1000, max_msgs_per_subject=200)
    rounds.publish(cluster, "BIG.first", b"first")
    for subject in "abab":
        rounds.publish(cluster, f"BIG.{subject}", *(random.randbytes(40_000) for _message in range(150)))
    options = {**cluster.connection(), "path": str(path)}
    for mode in ("full", "incremental"):
        before = oracle.dump(cluster, "BIG")
        works("jetstream_stream_backup", {**options, "stream": "BIG", "mode": mode})
        assert_intact(path)
        if mode == "full":
            shutil.copytree(path, tmp_path / "full" / "BIG")
            full = before
        rounds.publish(cluster, "BIG.a", b"later")
    replace = {**options, "on_conflict": "replace", "safety_path": str(tmp_path / "safety")}
    for backup, wanted in ((tmp_path / "full" / "BIG", full), (path, before)):
        works(RESTORE, {**replace, "path": str(backup)})
        assert oracle.compare(wanted, oracle.dump(cluster, "BIG")) == []


@pytest.fixture(scope="module")
def migrated(nats_cli: Cli, tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Path, rounds.Picture]]:
    path = tmp_path_factory.mktemp("migrated") / "APP"
    with Server(Options(version=MIGRATED)) as server:
        fill(server)
        nats_cli.run(server, "backup", "account", path, "--force", "--consumers")
        yield path, oracle.picture(server)


@pytest.mark.parametrize("version", [EARLY[0], LINES[0], *LINES[-2:]])
def test_a_cli_backup_of_2_9(
    version: str, migrated: tuple[Path, rounds.Picture], make_server: MakeServer, tmp_path: Path
) -> None:
    (path, before), server = migrated, make_server(version=version)
    assert_intact(path)
    account("restore", server, path)
    assert contents(server) == {name: one["messages"] for name, one in before.items()}
    assert oracle.consumers(server, "FREE")["worker"]["ack_floor"] == before["FREE"]["consumers"]["worker"]["ack_floor"]
    assert not account("restore", server, path)["changed"]

    options, whole = {**server.connection(), "path": str(path / "FREE")}, before["FREE"]["messages"]
    works(RESTORE, {**options, "stream": "PART", "subjects": ["FREE.1"], "config": {"subjects": ["part"]}})
    assert oracle.fetch(server, "PART") == [one for one in whole if one.subject == "FREE.1"]
    works(RESTORE, {**options, "stream": "OTHER", "config": {"subjects": ["other"]}})
    assert oracle.fetch(server, "OTHER") == whole
    oracle.ask(server, "STREAM.PURGE.FREE", {"keep": 4})
    works(RESTORE, {**options, "on_conflict": "merge", "safety_path": str(tmp_path / "safety")})
    assert oracle.fetch(server, "FREE") == whole


@pytest.mark.parametrize("version", [MIGRATED, EARLY[0]])
def test_kept_snapshots_with_an_early_index(version: str, make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    mixed = shutil.copytree(FIXTURES / version / "gaps", tmp_path / "mixed")
    shutil.copy(FIXTURES / version / "encrypted" / "stream.tar.s2", mixed)
    fails(RESTORE, {**server.connection(), "path": str(mixed)}, "backup_invalid", "state_differs")
    assert oracle.stream_names(server) == []
    for name in ("gaps", "kv_settings"):
        path = shutil.copytree(FIXTURES / version / name, tmp_path / name)
        expected = json.loads((path / "expected.json").read_text())["messages"]
        stream = works(RESTORE, {**server.connection(), "path": str(path)})["stream"]
        assert [(one.seq, one.subject, one.sha256) for one in oracle.fetch(server, stream)] == [
            (one["seq"], one["subject"], hashlib.sha256(base64.b64decode(one["data"])).hexdigest()) for one in expected
        ]
