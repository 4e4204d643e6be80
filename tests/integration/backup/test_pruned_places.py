# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_prune at a place: old sets and their data go, and everything that a kept set needs stays."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from integration.faults import MIB, fill, start_and_stall
from servers import Options, Server
from servers.ansible import run_module
from servers.binaries import nats_cli
from servers.object_store import ObjectStore
from servers.places import AzureBucket, Directory, GoogleBucket, NatsBucket
from servers.proxy import Proxy
from servers.samples import make_streams

Place = ObjectStore | NatsBucket | Directory | AzureBucket
CLOUDS = [pytest.param(kind, marks=pytest.mark.slow) for kind in (GoogleBucket, AzureBucket)]
ROUNDS = 5


@pytest.fixture(scope="module")
def store() -> Iterator[ObjectStore]:
    with ObjectStore() as running:
        yield running


@pytest.fixture(scope="module")
def account(server_version: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Five sets: in each of them PLAIN has changed, and GAPS has not."""
    path = tmp_path_factory.mktemp("repository") / "APP"
    with Server(Options(version=server_version)) as server:
        make_streams(server, ["PLAIN", "GAPS"])
        for number in range(ROUNDS):
            rounds.publish(server, "plain.a", str(number).encode())
            rounds.backup_account(server, path, sets=True)
    return path


@pytest.fixture(scope="module")
def large(server_version: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("other") / "APP"
    with Server(Options(version=server_version)) as server:
        fill(server, "LARGE", 3 * MIB)
        rounds.backup_account(server, path, sets=True)
    return path


def names(path: Path) -> list[str]:
    return sorted(one.stem for one in path.glob("2*.json"))


def run(module: str, place: Place, **options: Any) -> dict[str, Any]:
    check = options.pop("check", False)
    result = run_module(f"jetstream_backup_{module}", {"store": place.options, **options}, check=check, diff=True)
    assert "error" not in result, result
    return result


def objects(place: Place, prefix: str) -> set[str]:
    """The objects with data, as the disk of the store or the nats command line has them."""
    if isinstance(place, NatsBucket):
        command = [str(nats_cli()), *place.server.cli_arguments(), "object", "ls", "backups", "--names"]
        listed = subprocess.run(command, check=True, capture_output=True, text=True, timeout=60).stdout.split()
        return {name for name in listed if name.startswith(f"{prefix}/APP/data/")}
    if isinstance(place, AzureBucket):
        return place.names(f"{prefix}/APP/data/")
    root = place.home / "data/backups" if isinstance(place, ObjectStore) else place.home
    return {one.name for one in (root / prefix / "APP/data").iterdir()}


@pytest.mark.parametrize("kind", [ObjectStore, NatsBucket, Directory, *CLOUDS])
def test_old_sets_go_and_shared_data_stays(kind: Any, store: ObjectStore, account: Path, tmp_path: Path) -> None:
    sets = names(account)
    pin = {"path": str(account), "set": sets[1], "reason": "an audit of the customer"}
    run_module("jetstream_backup_pin", pin)
    run_module("jetstream_backup_info", {"path": str(account / sets[2]), "verify": "full"})
    with contextlib.nullcontext(store) if kind is ObjectStore else kind() as place:
        run("copy", place, path=str(account), dest=f"{place.address}/a", sets="all")
        address = {"path": f"{place.address}/a/APP", "keep_last": 1}
        before = objects(place, "a")

        planned = run("prune", place, check=True, **address)
        assert objects(place, "a") == before
        done = run("prune", place, **address)
        assert planned["removed"] == done["removed"] == [sets[0], sets[3]]
        table = dict(re.findall(r"^(\w+Z) +keep +(.*)$", done["diff"]["prepared"], re.MULTILINE))
        assert table == {
            sets[4]: "newest set",
            sets[2]: "newest set that passed a full verification",
            sets[1]: "pinned",
        }
        # The reason of a pin stays at home.
        stored = (one for one in place.home.rglob("*") if one.is_file())
        assert not any(b"an audit" in one.read_bytes() for one in stored)
        # Each removed set had four objects of its own: the data, backup.json and manifest of PLAIN, and its index.
        assert len(before - objects(place, "a")) == 8
        assert not run("prune", place, **address)["changed"]
        for name in (sets[1], sets[2], sets[4]):
            back = run("fetch", place, source=address["path"], path=str(tmp_path / "back"), set=name)
            assert run_module("jetstream_backup_info", {"path": back["set_path"], "verify": "full"})["valid"]
        # The removed sets do not come back by themselves.
        assert run("copy", place, path=str(account), dest=f"{place.address}/a")["copied"] == []


def changed(source: Path, name: str, target: Path, large: Path | None = None) -> None:
    """A set of this name with the streams of another one, and perhaps with a large stream."""
    shutil.copytree(source, target / name)
    about = json.loads(source.with_suffix(".json").read_text(encoding="utf-8"))
    if large is not None:
        shutil.copytree(large / "latest" / "LARGE", target / name / "LARGE")
        more = json.loads((large / f"{os.readlink(large / 'latest')}.json").read_text(encoding="utf-8"))
        about["streams"]["LARGE"] = more["streams"]["LARGE"]
    (target / f"{name}.json").write_text(json.dumps(about), encoding="utf-8")


def test_a_run_at_work_keeps_its_data(store: ObjectStore, account: Path, large: Path, tmp_path: Path) -> None:
    """A copy counts on data that is already there, and a fetch on a whole set. A prune may not remove it meanwhile."""
    sets, address = names(account), {"path": "s3://backups/b/APP", "keep_last": 1}
    run("copy", store, path=str(account), dest="s3://backups/b", sets="all")
    # The next set has PLAIN as it was in the oldest one, and something that takes long to send.
    later = tmp_path / "APP"
    second, third = (f"{int(sets[-1][:4]) + years}{sets[-1][4:]}" for years in (1, 2))
    changed(account / sets[0], second, later, large)

    with Proxy(int(store.options["endpoint"].rpartition(":")[2])) as proxy:
        slow = {"store": {**store.options, "endpoint": f"https://localhost:{proxy.port}"}}
        copy = {"path": str(later), "dest": "s3://backups/b", "take_over": sets[-1]}
        running = start_and_stall("jetstream_backup_copy", {**copy, **slow}, proxy, MIB, "up", since=b"")
        before = objects(store, "b")
        pruned = run("prune", store, **address)
        assert sets[0] in pruned["removed"]
        assert "copy or fetch" in pruned["msg"]
        assert before <= objects(store, "b")  # the copy goes on
        proxy.resume()
        assert [one["set"] for one in running.wait()["copied"]] == [second]

        fetch = {"source": address["path"], "path": str(tmp_path / "back" / "APP")}
        running = start_and_stall("jetstream_backup_fetch", {**fetch, **slow}, proxy, MIB, "down", since=b"")
        changed(account / sets[0], third, later)
        run("copy", store, **copy)
        assert second in run("prune", store, **address)["removed"]
        proxy.resume()
        back = running.wait()
        assert (back["set"], back["streams"]) == (second, ["GAPS", "LARGE", "PLAIN"])
    assert run("fetch", store, **fetch)["set"] == third
