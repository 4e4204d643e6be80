# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A restore checks the CRC-32C first, and the SHA-256 while it sends. A wrong SHA-256 never leaves a stream."""

from __future__ import annotations

import hashlib
import json
import os
import random
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import google_crc32c
import pytest

from chaos.driver import drive, kill_at
from integration.faults import MIB, api, fill, publish, wait_deleted, wait_until
from servers import Cluster, Endpoint, Options, Server, oracle
from servers.ansible import collections_path, run_module
from servers.proxy import Proxy

RESTORE, ACCOUNT = "jetstream_stream_restore", "jetstream_account_restore"
V1_LINE = "2.12.15"
# What a server logs when it accepts the request.
BEGUN = "Starting restore for stream 'APP > BIG'"
OTHER = "0" * 64


def succeeded(module: str, args: dict[str, Any], **more: Any) -> dict[str, Any]:
    result = run_module(module, args, **more)
    assert not result.get("failed"), result["msg"]
    return result


def back_up(endpoint: Endpoint, path: Path, stream: str = "BIG", **options: Any) -> Path:
    succeeded("jetstream_stream_backup", {**endpoint.connection(), "stream": stream, "path": str(path), **options})
    return path


def data_of(backup: Path) -> Path:
    (data,) = backup.glob("stream.*.s2")
    return data


def entry_of(backup: Path) -> dict[str, Any]:
    files = json.loads((backup / "manifest.json").read_text())["files"]
    return next(one for one in files if one["name"] == data_of(backup).name)


def record(backup: Path, **fields: Any) -> None:
    """Change the manifest's entry of the snapshot file, and keep the manifest valid. `None` removes a field."""
    body = json.loads((backup / "manifest.json").read_text())
    del body["digest"]
    body["files"] = [
        {key: value for key, value in {**one, **fields}.items() if value is not None}
        if one["name"] == data_of(backup).name
        else one
        for one in body["files"]
    ]
    digest = hashlib.sha256(json.dumps(body, sort_keys=True, separators=(",", ":")).encode()).hexdigest()
    (backup / "manifest.json").write_text(json.dumps({**body, "digest": digest}))


def assert_refused(result: dict[str, Any]) -> None:
    assert result.get("failed"), result
    assert result["error"] == "backup_invalid", result["msg"]
    assert all(term in result["msg"] for term in ("SHA-256", "manifest"))


def without_library(tmp_path: Path) -> dict[str, str]:
    (tmp_path / "hiding").mkdir()
    (tmp_path / "hiding" / "google_crc32c.py").write_text("raise ImportError")
    return {"PYTHONPATH": os.pathsep.join([str(tmp_path / "hiding"), str(collections_path())])}


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Server, Path, list[oracle.Message]]]:
    with Server(Options()) as server:
        fill(server, "BIG", 6 * MIB)
        yield server, back_up(server, tmp_path_factory.mktemp("original") / "BIG"), oracle.dump(server, "BIG")


class Scene:
    """A server without streams, a copy of the backup of BIG, and its messages."""

    def __init__(self, server: Server, backup: Path, messages: list[oracle.Message]) -> None:
        self.server, self.backup, self.messages = server, backup, messages
        self._logged = len(server.log())

    def args(self, **more: Any) -> dict[str, Any]:
        safety = str(self.backup.parents[2] / "safety")
        return {**self.server.connection(), "path": str(self.backup), "safety_path": safety, **more}

    def log(self) -> str:
        return self.server.log()[self._logged :]

    def assert_untouched(self) -> None:
        assert "Starting restore" not in self.log()
        assert oracle.stream_names(self.server) == []


@pytest.fixture
def scene(original: tuple[Server, Path, list[oracle.Message]], tmp_path: Path) -> Scene:
    server, backup, messages = original
    for name in oracle.stream_names(server):
        api(server, f"STREAM.DELETE.{name}")
    wait_deleted(server)
    return Scene(server, Path(shutil.copytree(backup, tmp_path / "backups" / "APP" / "BIG")), messages)


@pytest.mark.parametrize("module", [RESTORE, ACCOUNT])
def test_a_wrong_sha256_ends_the_transfer(scene: Scene, module: str) -> None:
    record(scene.backup, sha256=OTHER)
    args = scene.args(path=str(scene.backup if module == RESTORE else scene.backup.parent))
    predicted = run_module(module, args, check=True)
    assert_refused(predicted)
    scene.assert_untouched()
    with Proxy(scene.server.port) as proxy:
        # With in_flight, the module sends no test data to measure the link.
        result = run_module(module, {**args, "servers": [proxy.url], "in_flight": 4})
        assert 3 * MIB < proxy.forwarded("up") < data_of(scene.backup).stat().st_size - MIB // 2
    assert_refused(result)
    assert (result["msg"], result.get("problems"), result["changed"]) == (
        predicted["msg"],
        predicted.get("problems"),
        False,
    )
    assert oracle.stream_names(scene.server) == []


@pytest.mark.parametrize(
    ("source", "target", "clustered"),
    [
        ("2.10.29", "2.10.29", False),
        ("2.10.29", "2.10.29", True),
        (V1_LINE, V1_LINE, False),
        (V1_LINE, V1_LINE, True),
        (V1_LINE, "", False),
        (V1_LINE, "", True),
        ("", "", True),
    ],
)
def test_no_server_keeps_a_stream(
    source: str, target: str, clustered: bool, server_version: str, tmp_path: Path
) -> None:
    with Server(Options(version=source or server_version)) as server:
        fill(server, "BIG", 6 * MIB)
        backup, messages = back_up(server, tmp_path / "BIG"), oracle.dump(server, "BIG")
    right = entry_of(backup)["sha256"]
    with (Cluster if clustered else Server)(Options(version=target or server_version)) as endpoint:
        args = {**endpoint.connection(), "path": str(backup), "replicas": 3 if clustered else 1}
        record(backup, sha256=OTHER)
        assert_refused(run_module(RESTORE, args))
        assert BEGUN in endpoint.log()
        assert oracle.stream_names(endpoint) == []
        for node in endpoint.running if isinstance(endpoint, Cluster) else [endpoint]:
            wait_deleted(node)
        # The name is free at once.
        record(backup, sha256=right)
        assert succeeded(RESTORE, args)["status"] == "created"
        assert oracle.dump(endpoint, "BIG") == messages


@pytest.mark.parametrize("version", [V1_LINE, ""])
def test_damage_that_the_server_meets_first(version: str, server_version: str, tmp_path: Path) -> None:
    """The quick check does not decode compressed blocks. Here the CRC-32C misses the damage too."""
    with Server(Options(version=version or server_version)) as server:
        api(server, "STREAM.CREATE.BIG", {"name": "BIG", "subjects": ["BIG.>"]})

        async def work() -> None:
            chance = random.Random(1)
            client = await oracle.connect(server)
            for _number in range(500):
                await oracle.store(client, "BIG.a", b"".join(chance.randbytes(64) * 2 for _part in range(256)))
            await client.close()

        oracle.run(work())
        backup = back_up(server, tmp_path / "BIG")
        api(server, "STREAM.DELETE.BIG")
        wait_deleted(server)
        content = bytearray(data_of(backup).read_bytes())
        at = 0
        while at < 2 * MIB or content[at] != 0:  # 0: a compressed block
            at += 4 + int.from_bytes(content[at + 1 : at + 4], "little")
        content[at + 4] ^= 1  # its checksum
        data_of(backup).write_bytes(content)
        record(backup, crc32c=google_crc32c.value(bytes(content)))
        assert_refused(run_module(RESTORE, {**server.connection(), "path": str(backup), "in_flight": 1}))
        assert BEGUN in server.log()
        assert oracle.stream_names(server) == []


def test_a_damaged_file_is_refused_before_the_request(scene: Scene) -> None:
    # Both stream identifiers are valid, so only the checksums of the file show this change.
    content = data_of(scene.backup).read_bytes()
    assert content[4:10] == b"S2sTwO"
    data_of(scene.backup).write_bytes(content[:4] + b"sNaPpY" + content[10:])
    assert_refused(run_module(RESTORE, scene.args()))
    scene.assert_untouched()


@pytest.mark.parametrize("crc", ["right", "wrong", "absent"])
def test_the_sha256_decides(scene: Scene, crc: str) -> None:
    right = entry_of(scene.backup)["crc32c"]
    record(scene.backup, crc32c={"right": right, "wrong": right ^ 1, "absent": None}[crc])
    assert succeeded("jetstream_backup_info", {"path": str(scene.backup), "verify": "quick"})["valid"]
    assert succeeded(RESTORE, scene.args(), check=True)["changed"]
    assert succeeded(RESTORE, scene.args())["status"] == "created"
    assert oracle.dump(scene.server, "BIG") == scene.messages
    assert not succeeded(RESTORE, scene.args())["changed"]


@pytest.mark.parametrize("why", ["no CRC", "no library", "full", "a part"])
def test_the_sha256_comes_first(scene: Scene, why: str, tmp_path: Path) -> None:
    record(scene.backup, sha256=OTHER, **({"crc32c": None} if why == "no CRC" else {}))
    options = {"full": {"verify": "full"}, "a part": {"until": "50"}}.get(why, {})
    env = without_library(tmp_path) if why == "no library" else None
    assert_refused(run_module(RESTORE, scene.args(**options), env=env))
    scene.assert_untouched()


@pytest.mark.parametrize(
    "copies", [{"mirror": {"name": "BIG"}}, {"sources": [{"name": "BIG"}]}], ids=["mirror", "sources"]
)
def test_the_sha256_comes_first_for_a_stream_with_origins(scene: Scene, copies: dict[str, Any], tmp_path: Path) -> None:
    succeeded(RESTORE, scene.args())
    api(scene.server, "STREAM.CREATE.COPY", {"name": "COPY", **copies})
    wait_until(lambda: oracle.stream_info(scene.server, "COPY")["state"]["messages"] == len(scene.messages), "the copy")
    backup = back_up(scene.server, tmp_path / "COPY", "COPY")
    api(scene.server, "STREAM.DELETE.COPY")
    record(backup, sha256=OTHER)
    assert_refused(run_module(RESTORE, scene.args(path=str(backup))))
    assert "Starting restore for stream 'APP > COPY'" not in scene.log()


@pytest.mark.parametrize(
    ("on_conflict", "change"),
    [("replace", "purge"), ("merge", "purge"), ("skip", "purge"), ("fail", "consumer"), ("fail", "nothing")],
)
def test_a_live_stream_is_not_touched(scene: Scene, on_conflict: str, change: str) -> None:
    succeeded(RESTORE, scene.args())
    if change == "purge":
        api(scene.server, "STREAM.PURGE.BIG")
        publish(scene.server, "BIG", 3, 100)
    elif change == "consumer":
        api(scene.server, "CONSUMER.DELETE.BIG.one")
    before, created = oracle.picture(scene.server), oracle.stream_info(scene.server, "BIG")["created"]
    record(scene.backup, sha256=OTHER)
    assert_refused(run_module(RESTORE, scene.args(on_conflict=on_conflict)))
    assert oracle.compare(before, oracle.picture(scene.server)) == []
    assert oracle.stream_info(scene.server, "BIG")["created"] == created
    assert scene.log().count("Starting restore") == 1


def test_a_killed_merge_is_not_resumed_for_a_damaged_backup(scene: Scene) -> None:
    succeeded(RESTORE, scene.args())
    api(scene.server, "STREAM.PURGE.BIG")
    publish(scene.server, "BIG", 3, 100)
    kill_at("stream_restore", scene.args(on_conflict="merge"), "delete_if_there:STREAM.DELETE.answer#1")
    before = oracle.stream_names(scene.server)
    assert "BIG" not in before
    record(scene.backup, sha256=OTHER)
    assert_refused(run_module(RESTORE, scene.args(on_conflict="merge")))
    assert oracle.stream_names(scene.server) == before


def test_consumers_are_edited_on_the_way(scene: Scene, tmp_path: Path) -> None:
    with Cluster(Options()) as cluster:
        fill(cluster, "BIG", 6 * MIB, num_replicas=3)
        config = {"durable_name": "three", "ack_policy": "explicit", "num_replicas": 3}
        api(cluster, "CONSUMER.DURABLE.CREATE.BIG.three", {"stream_name": "BIG", "config": config})
        cluster.settle("BIG")
        backup, messages = back_up(cluster, tmp_path / "R3"), oracle.dump(cluster, "BIG")
    args, right = scene.args(path=str(backup), replicas=1), entry_of(backup)["sha256"]
    record(backup, sha256=OTHER)
    assert_refused(run_module(RESTORE, args))
    assert BEGUN in scene.log()
    assert oracle.stream_names(scene.server) == []
    record(backup, sha256=right)
    succeeded(RESTORE, args)
    assert oracle.dump(scene.server, "BIG") == messages
    assert api(scene.server, "CONSUMER.INFO.BIG.three")["config"]["num_replicas"] == 1


def test_a_check_of_the_backup_never_relies_on_the_crc(scene: Scene) -> None:
    record(scene.backup, sha256=OTHER)
    found = run_module("jetstream_backup_info", {"path": str(scene.backup), "verify": "quick"})
    assert found["valid"] is False
    assert [one["id"] for one in found["backups"][0]["problems"]] == ["digest_differs"]


def test_every_manifest_has_the_crc_of_its_file(scene: Scene, tmp_path: Path) -> None:
    server, made = scene.server, {"full": scene.backup}
    succeeded(RESTORE, scene.args())
    made["checked in full"] = back_up(server, tmp_path / "checked", verify="full")
    made["chain"] = back_up(server, tmp_path / "chain")
    publish(server, "BIG", 3, 100)
    back_up(server, made["chain"], mode="incremental")
    assert json.loads((made["chain"] / "manifest.json").read_text())["chain"]
    made["merged"] = tmp_path / "merged"
    succeeded("jetstream_backup_merge", {"path": str(made["chain"]), "dest": str(made["merged"])})
    made["safety"] = Path(succeeded(RESTORE, scene.args(on_conflict="replace"))["safety_backup"]["path"])
    sets, place, fetched = (str(tmp_path / name / "APP") for name in ("sets", "place", "fetched"))
    succeeded("jetstream_account_backup", {**server.connection(), "path": sets, "sets": True, "consistent": True})
    made["consistent"] = Path(sets, "latest", "BIG")
    Path(place).parent.mkdir()
    succeeded("jetstream_backup_copy", {"path": sets, "dest": f"file://{Path(place).parent}"})
    succeeded("jetstream_backup_fetch", {"source": f"file://{place}", "path": fetched})
    made["fetched"] = Path(fetched, "latest", "BIG")
    assert {name: entry_of(path)["crc32c"] for name, path in made.items()} == {
        name: google_crc32c.value(data_of(path).read_bytes()) for name, path in made.items()
    }


def test_a_backup_without_the_library_has_no_crc(scene: Scene, tmp_path: Path) -> None:
    succeeded(RESTORE, scene.args())
    args = {**scene.server.connection(), "stream": "BIG", "path": str(tmp_path / "plain")}
    env = without_library(tmp_path)
    succeeded("jetstream_stream_backup", args, env=env)
    assert "crc32c" not in entry_of(tmp_path / "plain")
    # Hosts with and without the library can take turns.
    assert not succeeded("jetstream_stream_backup", args)["changed"]
    other = {**args, "path": str(back_up(scene.server, tmp_path / "other"))}
    assert not succeeded("jetstream_stream_backup", other, env=env)["changed"]


@pytest.mark.min_server("2.15")
def test_damage_that_the_sender_of_small_chunks_meets_first(scene: Scene) -> None:
    def damage(point: Any, _running: Any) -> str:
        if point.name.endswith("announce:STREAM.RESTORE#1"):
            with data_of(scene.backup).open("r+b") as file:
                file.write(bytes(64))
        return ""

    assert_refused(drive("stream_restore", scene.args(chunk_size=1024), damage))
    assert oracle.stream_names(scene.server) == []
