# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_merge: what it writes, the nats command line restores. Then the streams are as they were."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from chaos.driver import kill_at
from integration import rounds
from integration.expect import data_of, fails, flip, tree, works
from integration.history import History, make_history
from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.oracle import Cli


@pytest.fixture(scope="module", params=["2.12.15", "2.15.4"], ids=["V1", "V2"])
def history(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[History]:
    with Server(Options(version=request.param)) as server:
        yield make_history(server, tmp_path_factory.mktemp("merge") / "APP")


def merge(path: Path, dest: Path, *, check: bool = False, **options: Any) -> dict[str, Any]:
    return run_module("jetstream_backup_merge", {"path": str(path), "dest": str(dest), **options}, check=check)


@pytest.mark.parametrize("number", [3, 2, 0], ids=["newest", "earlier", "base"])
def test_each_moment_comes_back(history: History, nats_cli: Cli, tmp_path: Path, number: int) -> None:
    moment = history.moments[number][0]
    dest = tmp_path / "APP"
    options: dict[str, Any] = {} if number == 3 else {"before": moment}
    foretold = merge(history.path, dest, check=True, **options)
    assert foretold["changed"], foretold
    assert not list(tmp_path.iterdir())
    done = merge(history.path, dest, **options)
    assert done["streams"] == foretold["streams"]
    assert {one["stream"]: one["status"] for one in done["streams"]}["IDLE"] == "copied"
    assert not merge(history.path, dest, **options)["changed"]
    assert rounds.info(dest, "full")["valid"]
    rounds.delete_all(history.server)
    nats_cli.run(history.server, "backup", "restore", "account", dest, timeout=240)
    assert history.differences(number) == []


def test_one_stream_for_servers_of_every_version(history: History, nats_cli: Cli, tmp_path: Path) -> None:
    newest = history.path / "latest" / "ORDERS"
    done = merge(newest, tmp_path / "one", format="V1")
    assert (done["streams"][0]["status"], done["streams"][0]["format"]) == ("merged", "V1"), done
    with Server(Options(version="2.10.29")) as old:
        nats_cli.run(old, "stream", "restore", tmp_path / "one")
        assert oracle.picture(old)["ORDERS"]["messages"] == history.moments[-1][1]["ORDERS"]["messages"]


def test_a_rerun_removes_what_a_killed_run_left_beside_the_result(history: History, tmp_path: Path) -> None:
    dest = tmp_path / "merged"
    args = {"path": str(history.path), "dest": str(dest)}
    kill_at("backup_merge", args, "release:unlink#1")
    assert len(list(tmp_path.iterdir())) > 1
    assert not merge(history.path, dest, check=True)["changed"]
    assert len(list(tmp_path.iterdir())) > 1
    assert not merge(history.path, dest)["changed"]
    assert list(tmp_path.iterdir()) == [dest]


def test_refusals(history: History, tmp_path: Path) -> None:
    for dest, options, word in (
        (tmp_path / "new", {"before": "2020-01-01T00:00:00Z"}, "set_not_found"),
        (tmp_path / "new", {"streams": ["NONE"]}, "stream_not_found"),
        (history.path, {}, "path_not_backup"),
    ):
        failed = merge(history.path, dest, **options)
        assert failed.get("error") == word, failed
    assert not list(tmp_path.iterdir())


def damage(backup: Path) -> None:
    """Change the checksum of the first block with data. Other bytes, such as padding, can be without effect."""
    content, at = data_of(backup).read_bytes(), 0
    while content[at] > 1:
        at += 4 + int.from_bytes(content[at + 1 : at + 4], "little")
    flip(data_of(backup), at + 4)


def backup_of_the_cli(server: Server, nats_cli: Cli, path: Path, value: bytes = b"one") -> Path:
    rounds.delete_all(server)
    rounds.create_streams(server, ["ORDERS"])
    rounds.create_consumers(server, "ORDERS", ["worker"])
    rounds.publish(server, "ORDERS.a", *[value] * 9, headers={"A": "b"})
    rounds.ask(server, "STREAM.MSG.DELETE.ORDERS", {"seq": 5})
    rounds.take(server, "ORDERS", "worker", 2)
    nats_cli.run(server, "backup", "account", path, "--force", "--consumers")
    return path


@pytest.mark.parametrize("wanted", ["auto", "V1", "V2"])
@pytest.mark.parametrize(("version", "stored"), [("2.12.15", "V1"), ("2.15.4", "V2")])
def test_a_backup_of_the_cli(make_server, nats_cli: Cli, tmp_path: Path, version, stored, wanted) -> None:
    server, form = make_server(version=version), stored if wanted == "auto" else wanted
    source, dest = backup_of_the_cli(server, nats_cli, tmp_path / "cli"), tmp_path / "dest"
    foretold = merge(source, dest, check=True, format=wanted)
    assert not dest.exists()
    done = merge(source, dest, format=wanted)
    (stream,) = done["streams"]
    assert (stream["status"], stream["format"]) == ("copied" if form == stored else "merged", form)
    assert (done["streams"], done["warning_details"]) == (foretold["streams"], [])

    target = make_server(version="2.10.29" if form == "V1" else "2.15.4")
    nats_cli.run(target, "backup", "restore", "account", dest)
    assert oracle.dump(target, "ORDERS") == oracle.dump(server, "ORDERS")
    before, after = (oracle.consumers(one, "ORDERS")["worker"] for one in (server, target))
    assert {**after, "config": None} == {**before, "config": None}
    assert rounds.info(dest, "full")["valid"]

    written = tree(dest)
    for check in (True, False):
        again = merge(source, dest, check=check, format=wanted)
        assert (again["changed"], again.get("streams")) == (False, [{**stream, "status": "unchanged"}]), again
    assert merge(source, dest, format="V2" if form == "V1" else "V1").get("error") == "path_not_backup"
    # The same path, and the same counts.
    source.rename(tmp_path / "earlier")
    backup_of_the_cli(server, nats_cli, source, b"two")
    assert merge(source, dest, format=wanted).get("error") == "path_not_backup"
    assert tree(dest) == written
    damage(dest / "ORDERS")
    assert merge(tmp_path / "earlier", dest, format=wanted).get("error") == "path_not_backup"


@pytest.mark.parametrize("check", [True, False])
def test_refusals_for_a_backup_of_the_cli(make_server, nats_cli: Cli, tmp_path: Path, check: bool) -> None:
    source = backup_of_the_cli(make_server(version="2.15.4"), nats_cli, tmp_path / "cli")
    options = {"path": str(source), "dest": str(tmp_path / "dest")}
    early = merge(source, tmp_path / "dest", check=check, before="2020-01-01T00:00:00Z")
    assert early.get("error") == "set_not_found", early
    damage(source / "ORDERS")
    for form in ("auto", "V1"):
        fails("jetstream_backup_merge", {**options, "format": form}, "backup_invalid", "ORDERS", check=check)
    assert not (tmp_path / "dest").exists()


def test_what_v1_cannot_hold_is_named(make_server, nats_cli: Cli, tmp_path: Path) -> None:
    server = make_server(version="2.15.4")
    rounds.create_streams(server, ["ORDERS"])
    rounds.create_streams(server, ["CACHE"], storage="memory")
    config = {"durable_name": "quick", "ack_policy": "explicit", "mem_storage": True}
    rounds.ask(server, "CONSUMER.CREATE.ORDERS.quick", {"stream_name": "ORDERS", "config": config})
    rounds.publish(server, "CACHE.a", b"one", b"two")
    cached = oracle.dump(server, "CACHE")
    nats_cli.run(server, "backup", "account", tmp_path / "cli", "--force", "--consumers")
    for check in (True, False):
        done = merge(tmp_path / "cli", tmp_path / "dest", check=check, format="V1")
        named = [(one["code"], one["stream"], one["consumer"]) for one in done["warning_details"]]
        assert named == [("consumer_missing", "ORDERS", "quick")]
    rounds.delete_all(server)
    works("jetstream_stream_restore", {**server.connection(), "path": str(tmp_path / "dest" / "CACHE")})
    assert oracle.dump(server, "CACHE") == cached
