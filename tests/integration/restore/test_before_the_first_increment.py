# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A moment between a full backup and its first increment has the configuration and consumers of the full backup."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from integration import rounds
from integration.history import History
from servers import Options, Server, oracle
from servers.ansible import run_module


@pytest.fixture(scope="module", params=["2.12.15", "2.15.4"], ids=["V1", "V2"])
def history(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[History]:
    """After the wanted moment, somebody sets a wrong limit, and consumers come, go and move on."""
    with Server(Options(version=request.param)) as server:
        one = History(server, tmp_path_factory.mktemp("first") / "APP")
        rounds.create_stream(server, "ORDERS")
        rounds.create_consumers(server, "ORDERS", ["worker", "removed"])
        rounds.create_consumers(server, "ORDERS", ["memory"], mem_storage=True)
        rounds.publish(server, "ORDERS.a", *(b"%d" % number for number in range(20)))
        for name in ("worker", "memory"):
            rounds.take(server, "ORDERS", name, 2)
        one.back_up()
        rounds.create_consumers(server, "ORDERS", ["late"])
        rounds.ask(server, "CONSUMER.DELETE.ORDERS.removed")
        for name in ("worker", "memory", "late"):
            rounds.take(server, "ORDERS", name, 15)
        config = rounds.ask(server, "STREAM.INFO.ORDERS")["config"]
        rounds.ask(server, "STREAM.UPDATE.ORDERS", {**config, "max_msgs": 10})
        one.back_up()
        yield one


@pytest.mark.parametrize("merged", [False, True], ids=["restore", "merge"])
def test_later_changes_do_not_count(history: History, tmp_path: Path, merged: bool) -> None:
    server, (moment, wanted) = history.server, history.moments[0]
    rounds.delete_all(server)
    if merged:
        options = {"path": str(history.path), "dest": str(tmp_path / "APP"), "before": moment}
        assert run_module("jetstream_backup_merge", options)["changed"]
        done = rounds.restore_account(server, tmp_path / "APP")
    else:
        done = rounds.restore_account(server, history.path, before=moment)
    result = rounds.of(done, "ORDERS")
    assert rounds.differences(wanted, oracle.picture(server), {"ORDERS": result}) == []
    assert [text for text in result.get("warnings", ()) if "worker" in text] == []
    assert [sequence for sequence, _times in rounds.take(server, "ORDERS", "memory", 1)] == [3]
