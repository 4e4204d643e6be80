# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_merge: what it writes, the nats command line restores. Then the streams are as they were."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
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


def test_refusals(history: History, tmp_path: Path) -> None:
    for dest, options, word in (
        (tmp_path / "new", {"before": "2020-01-01T00:00:00Z"}, "set_not_found"),
        (tmp_path / "new", {"streams": ["NONE"]}, "stream_not_found"),
        (history.path, {}, "path_not_backup"),
    ):
        failed = merge(history.path, dest, **options)
        assert failed.get("error") == word, failed
    assert not list(tmp_path.iterdir())
