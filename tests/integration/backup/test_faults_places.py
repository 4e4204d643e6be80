# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults at a place of copies: runs that are killed at any moment, wrong logins, a short object, a full store."""

from __future__ import annotations

import base64
import hashlib
import hmac
import json
import random
import shutil
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from chaos.driver import kill_at, trace
from integration import rounds
from integration.faults import MIB, fill, hidden, start_and_stall, tree
from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.object_store import SECRET_KEY, ObjectStore
from servers.packages import shifted_clock
from servers.places import NatsBucket
from servers.proxy import Proxy
from servers.samples import make_streams

ANYTHING = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::*"}]}


@pytest.fixture(scope="module")
def store() -> Iterator[ObjectStore]:
    with ObjectStore() as running:
        yield running


@pytest.fixture(scope="module")
def account(server_version: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Three sets, of which each has something that the others lack."""
    path = tmp_path_factory.mktemp("repository") / "APP"
    with Server(Options(version=server_version)) as server:
        make_streams(server, ["PLAIN", "GAPS"])
        for number in range(3):
            rounds.publish(server, "plain.a", str(number).encode())
            rounds.backup_account(server, path, sets=True)
    return path


# After each killed prune, the next run waits 30 seconds for its mark to expire.
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("count", [4, pytest.param(68, marks=pytest.mark.slow)])
def test_killed_at_any_moment(store: ObjectStore, account: Path, tmp_path: Path, count: int) -> None:
    """A run is killed, and the next one just does its work. No set is lost, and nothing stays locked."""
    address, login = f"s3://backups/killed-{count}", {"store": store.options}
    back = tmp_path / "APP"
    runs: dict[str, dict[str, Any]] = {
        "copy": {"path": str(account), "dest": address, "sets": "all", **login},
        "prune": {"path": f"{address}/APP", "keep_last": 1, **login},
        "fetch": {"source": f"{address}/APP", "path": str(back), **login},
    }
    oldest = min(account.glob("2*.json")).stem
    # With each run, the sets that the fetch finds in its directory.
    order, points = (("copy", []), ("prune", []), ("fetch", []), ("fetch", [oldest])), {}
    for number in range(count + len(order)):
        step = number % len(order)
        name, present = order[step]
        shutil.rmtree(back, ignore_errors=True)
        for one in present:
            shutil.copytree(account / one, back / one)
            shutil.copy(account / f"{one}.json", back)
        if step not in points:
            points[step] = [one.name for one in trace(f"backup_{name}", runs[name]) if one.name.endswith("#1")]
        else:
            # After a kill, a prune leaves the data, and a copy finds it. Such a run is killed at its last point.
            chosen = random.Random(f"{count} {number}").choice(sorted(points[step]))
            kill_at(f"backup_{name}", runs[name], chosen, points[step][-1])
        done = run_module(f"jetstream_backup_{name}", runs[name])
        assert "error" not in done, (number, done)
        if name == "fetch":
            sets = [*present, done["set"]]
            assert [tree(back / one) for one in sets] == [tree(account / one) for one in sets], number
            assert hidden(back) == []
            assert {one.name.removesuffix(".json") for one in back.iterdir()} <= {*sets, "latest"}
    # Every set can be copied and fetched again.
    assert "error" not in run_module("jetstream_backup_copy", runs["copy"])
    for path in account.glob("2*.json"):
        done = run_module("jetstream_backup_fetch", {**runs["fetch"], "set": path.stem})
        assert tree(back / path.stem) == tree(account / path.stem), done


def expired(token: str) -> str:
    """The same session token, as the store would have made it a day ago."""
    head, body, _signature = token.split(".")
    claims = json.loads(base64.urlsafe_b64decode(body + "=="))
    claims["exp"] = int(time.time()) - 86400
    signed = f"{head}.{base64.urlsafe_b64encode(json.dumps(claims).encode()).decode().rstrip('=')}"
    signature = hmac.new(SECRET_KEY.encode(), signed.encode(), hashlib.sha512).digest()
    return f"{signed}.{base64.urlsafe_b64encode(signature).decode().rstrip('=')}"


def test_a_wrong_clock_and_an_expired_login(store: ObjectStore, account: Path) -> None:
    login = store.login(ANYTHING)
    arguments: dict[str, Any] = {"path": str(account), "dest": "s3://backups/login", "store": login}
    clock = shifted_clock(1200)
    wrong = run_module("jetstream_backup_copy", arguments, env=clock)
    assert (wrong["error"], "clock" in wrong["msg"]) == ("store_denied", True), wrong
    arguments["store"] = {**login, "session_token": expired(login["session_token"])}
    old = run_module("jetstream_backup_copy", arguments)
    assert (old["error"], "session token" in old["msg"]) == ("store_denied", True), old
    arguments["store"] = login
    assert run_module("jetstream_backup_copy", arguments)["changed"]


def test_a_truncated_object(store: ObjectStore, account: Path, tmp_path: Path) -> None:
    login = {"store": store.options}
    copy = {"path": str(account), "dest": "s3://backups/short", **login}
    done = run_module("jetstream_backup_copy", copy)
    client = store.client()
    found = client.list_objects_v2(Bucket="backups", Prefix="short/APP/data/")["Contents"]
    largest = max(found, key=lambda one: int(one["Size"]))
    content = client.get_object(Bucket="backups", Key=largest["Key"])["Body"].read()
    client.put_object(Bucket="backups", Key=largest["Key"], Body=content[: len(content) // 2])
    fetch = {"source": "s3://backups/short/APP", "path": str(tmp_path / "APP"), **login}
    failed = run_module("jetstream_backup_fetch", fetch)
    assert (failed["error"], largest["Key"].rpartition("/")[2] in failed["msg"]) == ("backup_invalid", True), failed
    assert list((tmp_path / "APP").glob("[!.]*")) == []
    # The next copy sees that it is too short, and sends it again. The same if the set's own object is damaged.
    for damage in (None, f"short/APP/sets/{done['newest']}.json"):
        if damage:
            client.put_object(Bucket="backups", Key=damage, Body=b"{")
        again = run_module("jetstream_backup_copy", copy)
        assert [one["set"] for one in again["copied"]] == [done["newest"]], again
        back = {**fetch, "path": str(tmp_path / f"back-{bool(damage)}" / "APP")}
        assert run_module("jetstream_backup_fetch", back)["changed"]
    assert not run_module("jetstream_backup_copy", copy)["changed"]
    # A host that does not have this set any more says so.
    client.delete_object(Bucket="backups", Key=largest["Key"])
    oldest = min(account.glob("2*.json"))
    shutil.copytree(oldest.with_suffix(""), tmp_path / "old" / "APP" / oldest.stem)
    shutil.copy(oldest, tmp_path / "old" / "APP")
    old = {"path": str(tmp_path / "old" / "APP"), "take_over": done["newest"]}
    lost = run_module("jetstream_backup_copy", {**copy, **old})
    assert (lost["error"], done["newest"] in lost["msg"]) == ("backup_invalid", True), lost


def test_a_wrong_region(account: Path) -> None:
    with ObjectStore(region="eu-central-1") as store:
        copy = {"path": str(account), "dest": "s3://backups/region"}
        wrong = run_module("jetstream_backup_copy", {**copy, "store": {**store.options, "region": "us-west-2"}})
        assert (wrong["error"], "region option" in wrong["msg"]) == ("store_denied", True), wrong
        right = run_module("jetstream_backup_copy", {**copy, "store": {**store.options, "region": "eu-central-1"}})
        assert right["changed"], right


@pytest.fixture(scope="module")
def large(server_version: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A set whose data is sent in parts."""
    path = tmp_path_factory.mktemp("large") / "APP"
    with Server(Options(version=server_version)) as server:
        fill(server, "LARGE", 12 * MIB)
        rounds.backup_account(server, path, sets=True)
    return path


def test_a_full_store(large: Path, tmp_path: Path) -> None:
    with NatsBucket() as place:
        login = {"store": place.options}
        copy = {"path": str(large), "dest": place.address, **login}
        fetch = {"source": f"{place.address}/APP", "path": str(tmp_path / "APP"), **login}
        config = oracle.ask(place.server, "STREAM.INFO.OBJ_backups")["config"]
        oracle.ask(place.server, "STREAM.UPDATE.OBJ_backups", {**config, "max_bytes": 2 * MIB})
        full = run_module("jetstream_backup_copy", copy)
        assert (full["error"], "Raise the limit" in full["msg"]) == ("store_full", True), full
        assert oracle.ask(place.server, "STREAM.INFO.OBJ_backups")["state"]["bytes"] < MIB, "half an object stays"
        assert run_module("jetstream_backup_fetch", fetch)["error"] == "set_not_found"
        oracle.ask(place.server, "STREAM.UPDATE.OBJ_backups", config)
        assert run_module("jetstream_backup_copy", copy)["changed"]
        name = run_module("jetstream_backup_fetch", fetch)["set"]
        assert tree(tmp_path / "APP" / name) == tree(large / name)


@pytest.mark.slow
def test_the_store_is_killed_while_data_moves(store: ObjectStore, large: Path, tmp_path: Path) -> None:
    with Proxy(store.port) as proxy:
        login = {"store": {**store.options, "endpoint": f"https://localhost:{proxy.port}"}}
        copy = {"path": str(large), "dest": "s3://backups/dies", **login}
        fetch = {"source": "s3://backups/dies/APP", "path": str(tmp_path / "APP"), **login}
        for name, options, direction in (("copy", copy, "up"), ("fetch", fetch, "down")):
            running = start_and_stall(f"jetstream_backup_{name}", options, proxy, 6 * MIB, direction, since=b"")
            store.kill()
            store.start()
            proxy.cut(refuse=False)
            proxy.resume()
            done = running.wait()
            assert "error" not in done, done
    assert tree(tmp_path / "APP" / done["set"]) == tree(large / done["set"])
