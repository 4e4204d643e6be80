# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A default backup has every key that existed throughout, also one that was overwritten during the snapshot."""

from __future__ import annotations

import contextlib
import random
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from integration.runbook import Runbooks
from servers import Cluster, oracle
from servers.ansible import run_module
from servers.config import User
from servers.fixtures import MakeCluster, MakeServer
from servers.gate import Gate, Message
from servers.oracle import Cli
from servers.server import Endpoint

V2, V1 = "2.15.4", "2.14.11"
BUCKET = {"max_msgs_per_subject": 1, "allow_direct": True, "allow_rollup_hdrs": True, "discard": "new"}
# The server has not read the last keys when the backup pauses: it compresses and sends some megabytes ahead.
KEYS, SIZE = 1000, 20_000
OVERWRITTEN = range(700, KEYS)
SNAPSHOT_ONLY = [
    *(f"$JS.API.{one}" for one in ("INFO", "STREAM.LIST", "STREAM.INFO.*", "STREAM.SNAPSHOT.*", "CONSUMER.LIST.*")),
    "$JS.SNAPSHOT.ACK.>",
    "$SYS.REQ.USER.INFO",
]
slow = pytest.mark.slow


def put(endpoint: Endpoint, keys: range, value: Callable[[], bytes], headers: dict[str, str] | None = None) -> None:
    async def send() -> None:
        client = await oracle.connect(endpoint)
        for key in keys[:-1]:
            await client.publish(f"$KV.B.{key}", value(), headers=headers)
            if key % 100 == 0:
                await client.flush()
        await oracle.store(client, f"$KV.B.{keys[-1]}", value(), headers)
        await client.close()

    oracle.run(send())


def bucket(endpoint: Endpoint, **config: Any) -> None:
    rounds.create_stream(endpoint, "KV_B", subjects=["$KV.B.>"], **{**BUCKET, **config})
    chance = random.Random(1)
    put(endpoint, range(KEYS), lambda: chance.randbytes(SIZE))


@contextlib.contextmanager
def during_snapshot(endpoint: Endpoint, do: Callable[[], object]) -> Iterator[dict[str, Any]]:
    """Options for a backup whose first snapshot waits for `do` after its first chunks."""
    waiting = [do]

    def rule(message: Message) -> bool:
        if waiting and message.line.startswith("$JS.SNAPSHOT.ACK."):
            waiting.pop()()
        return True

    with Gate(lambda: int(endpoint.url.rpartition(":")[2]), rule) as gate:
        yield {"servers": [gate.url], "window_size": 65536, "chunk_size": 32768}
    assert not waiting


def overwrite(endpoint: Endpoint, times: int = 1, headers: dict[str, str] | None = None) -> Callable[[], object]:
    """The new values fill more than a block, so a V1 snapshot does not get them with its last one."""
    return lambda: [put(endpoint, OVERWRITTEN, lambda: bytes(SIZE), headers) for _time in range(times)]


def restored_by_cli(endpoint: Endpoint, cli: Cli, path: Path, stream: str = "KV_B") -> list[oracle.Message]:
    rounds.delete_all(endpoint)
    cli.run(endpoint, "stream", "restore", path)
    if isinstance(endpoint, Cluster):
        endpoint.settle()
    return oracle.dump(endpoint, stream)


def no_key_is_lost(endpoint: Endpoint, cli: Cli, path: Path, do: Callable[[], object]) -> None:
    with during_snapshot(endpoint, do) as way:
        result = rounds.backup_stream(endpoint, path, "KV_B", **way)
    live = oracle.dump(endpoint, "KV_B")
    restored = restored_by_cli(endpoint, cli, path)
    assert len({one.subject for one in restored}) == KEYS
    assert restored == live
    assert not rounds.warned(result, "backup_suspect")
    (checked,) = rounds.info(path, "full")["backups"]
    assert (checked["valid"], checked["problems"], "increments" in checked) == (True, [], False)


@pytest.mark.parametrize("version", [V2, V1, *(pytest.param(one, marks=slow) for one in ("2.12.15", "2.10.29"))])
def test_overwritten_keys_are_in_the_backup(
    make_server: MakeServer, nats_cli: Cli, tmp_path: Path, version: str
) -> None:
    server = make_server(version=version)
    bucket(server)
    no_key_is_lost(server, nats_cli, tmp_path / "B", overwrite(server))


@pytest.mark.parametrize(
    ("config", "times", "headers"),
    [
        pytest.param({"max_msgs_per_subject": 3}, 3, None, id="history"),
        pytest.param({"max_msgs_per_subject": -1}, 1, {"Nats-Rollup": "sub"}, id="rollup"),
        pytest.param({"storage": "memory"}, 1, None, id="memory"),
        pytest.param({"allow_direct": False, "allow_rollup_hdrs": False, "discard": "old"}, 1, None, id="stream"),
    ],
)
def test_other_ways_to_replace_a_message(
    make_server: MakeServer, nats_cli: Cli, tmp_path: Path, config: Any, times: int, headers: Any
) -> None:
    server = make_server(version=V2)
    bucket(server, **config)
    no_key_is_lost(server, nats_cli, tmp_path / "B", overwrite(server, times, headers))


@slow
@pytest.mark.parametrize("version", [V2, V1])
def test_a_replicated_bucket(make_cluster: MakeCluster, nats_cli: Cli, tmp_path: Path, version: str) -> None:
    cluster = make_cluster(version=version)
    bucket(cluster, num_replicas=3)
    no_key_is_lost(cluster, nats_cli, tmp_path / "B", overwrite(cluster))


@pytest.mark.parametrize("version", [V2, V1])
def test_a_replaced_object_is_complete(make_server: MakeServer, nats_cli: Cli, tmp_path: Path, version: str) -> None:
    server, chance = make_server(version=version), random.Random(1)
    nats_cli.run(server, "object", "add", "O")

    def store(name: str, size: int) -> None:
        (tmp_path / name).write_bytes(chance.randbytes(size))
        nats_cli.run(server, "object", "put", "O", tmp_path / name, "--name", name, "--force")

    store("kept", 10_000_000)
    store("replaced", 10_000_000)
    with during_snapshot(server, lambda: store("replaced", 300_000)) as way:
        result = rounds.backup_stream(server, tmp_path / "O", "OBJ_O", **way)
    restored_by_cli(server, nats_cli, tmp_path / "O", "OBJ_O")
    for name in ("kept", "replaced"):
        nats_cli.run(server, "object", "get", "O", name, "--output", tmp_path / f"{name}.got")
        assert (tmp_path / f"{name}.got").read_bytes() == (tmp_path / name).read_bytes()
    assert rounds.warnings(result) == []


@pytest.mark.parametrize("repository", ["{}/APP", "file://{}/APP"], ids=["directory", "store"])
def test_sets_and_the_next_incremental_backup(make_server: MakeServer, tmp_path: Path, repository: str) -> None:
    server, path = make_server(version=V2), repository.format(tmp_path)
    bucket(server)
    with during_snapshot(server, overwrite(server)) as way:
        rounds.backup_account(server, path, sets=True, **way)
    assert not rounds.backup_account(server, path, sets=True)["changed"]
    put(server, range(5), lambda: b"later")
    result = rounds.backup_account(server, path, sets=True, mode="incremental")
    assert (rounds.of(result, "KV_B")["new_messages"], rounds.warnings(result)) == (5, [])
    live = oracle.dump(server, "KV_B")
    rounds.delete_all(server)
    rounds.restore_account(server, path, set="latest")
    assert oracle.dump(server, "KV_B") == live


@pytest.mark.parametrize("repository", ["{}/APP", "file://{}/APP"], ids=["directory", "store"])
@pytest.mark.parametrize(("version", "history"), [(V2, 1), (V2, 2), (V1, 1)])
def test_a_user_who_may_only_take_snapshots(
    make_server: MakeServer, nats_cli: Cli, tmp_path: Path, version: str, history: int, repository: str
) -> None:
    user = User("snapshots", permissions={"publish": {"allow": SNAPSHOT_ONLY}})
    server, path = make_server(version=version, users=(user,)), repository.format(tmp_path / "repository")
    bucket(server, max_msgs_per_subject=history)
    complete = rounds.backup_account(server, path, sets=True, as_user="snapshots")
    put(server, range(1), lambda: b"changed")

    def write() -> None:
        overwrite(server, history)()
        put(server, range(KEYS, KEYS + 7), lambda: b"a new key is not missing")

    with during_snapshot(server, write) as way:
        result = rounds.backup_account(server, path, sets=True, as_user="snapshots", **way)
    (warning,) = (one for one in result["warning_details"] if one["code"] == "backup_suspect")
    missing = warning["messages"]
    assert (warning["stream"], warning["cause"]) == ("KV_B", "overwritten")
    assert all(term in warning["msg"] for term in (f"{missing} of {KEYS} ", "permission"))
    pruned = run_module("jetstream_backup_prune", {"path": path, "keep_last": 1})
    assert [one["set"] for one in pruned["kept"]] == [complete["set"], result["set"]]
    rounds.delete_all(server)
    assert rounds.warned(rounds.restore_account(server, path, set="latest"), "backup_suspect")
    lost = {f"$KV.B.{key}" for key in range(KEYS)} - {one.subject for one in oracle.dump(server, "KV_B")}
    # A server that rebuilds the index of a V1 snapshot can find some of the old values again.
    assert len(lost) == missing == len(OVERWRITTEN) if version == V2 else len(lost) <= missing <= len(OVERWRITTEN)
    if (version, history) == (V2, 1):
        ran = Runbooks(server, tmp_path).run("verify", jetstream_accounts=[], jetstream_repository=path[:-4])
        assert all(term in ran.output for term in ("KV_B", f"{missing} of {KEYS} ")), ran.output
        assert "no damage" not in ran.output.lower()


def test_a_safety_backup_has_the_overwritten_keys(make_server: MakeServer, nats_cli: Cli, tmp_path: Path) -> None:
    server = make_server(version=V2)
    rounds.create_stream(server, "KV_B", subjects=["$KV.B.>"], **BUCKET)
    rounds.backup_stream(server, tmp_path / "empty", "KV_B")
    rounds.delete_all(server)
    bucket(server)
    live: list[oracle.Message] = []
    with during_snapshot(server, lambda: (overwrite(server)(), live.extend(oracle.dump(server, "KV_B")))) as way:
        result = rounds.restore_stream(server, tmp_path / "empty", on_conflict="replace", servers=way["servers"])
    assert not rounds.warned(result, "backup_suspect")
    rounds.delete_all(server)
    rounds.restore_stream(server, result["safety_backup"]["path"])
    assert oracle.dump(server, "KV_B") == live
