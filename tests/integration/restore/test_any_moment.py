# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups with increments restore each moment: here, from copies in an object store, and in spite of later damage."""

from __future__ import annotations

import shutil
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from integration import rounds
from integration.history import History, make_history
from servers import Options, Server, oracle
from servers.ansible import run_module


@pytest.fixture(scope="module")
def history(tmp_path_factory: pytest.TempPathFactory) -> Iterator[History]:
    with Server(Options(version="2.15.4")) as server:
        yield make_history(server, tmp_path_factory.mktemp("moments") / "APP")


@pytest.mark.parametrize("number", [0, 1, 2, 3])
def test_an_account_as_it_was(history: History, number: int) -> None:
    moment = history.moments[number][0]
    rounds.delete_all(history.server)
    rounds.restore_account(history.server, history.path, before=moment)
    assert history.differences(number) == []


def test_between_two_increments_each_message_counts(history: History) -> None:
    """Deletions after the last increment are not known yet, so only the new message makes a difference."""
    before, after = (history.moments[number][1]["ORDERS"]["messages"] for number in (1, 2))
    first, _second = (one for one in after if one.seq > before[-1].seq)
    seconds, rest = divmod(first.time_ns, 10**9)
    moment = f"{time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(seconds))}.{rest:09d}Z"
    rounds.delete_all(history.server)
    done = rounds.restore_account(history.server, history.path, before=moment, streams=["ORDERS"])
    assert oracle.picture(history.server)["ORDERS"]["messages"] == [*before, first]
    assert not rounds.of(done, "ORDERS")["selected"]["moment"]["exact"]


def test_the_last_set_is_enough(history: History, tmp_path: Path) -> None:
    """All older sets are gone, as after a prune."""
    path = tmp_path / "APP"
    shutil.copytree(history.path, path, symlinks=True)
    *old, _newest = sorted(path.glob("2*Z"))
    for one in old:
        shutil.rmtree(one)
        one.with_name(f"{one.name}.json").unlink()
    rounds.delete_all(history.server)
    rounds.restore_account(history.server, path, before=history.moments[1][0])
    assert history.differences(1) == []


def test_later_damage_does_not_matter(history: History, tmp_path: Path) -> None:
    path = tmp_path / "ORDERS"
    shutil.copytree(history.path / "latest" / "ORDERS", path)
    (last,) = path.glob("tail-*.s2")
    data = bytearray(last.read_bytes())
    data[-1] ^= 1
    last.write_bytes(data)
    (found,) = rounds.info(path)["backups"]
    text = " ".join(one["message"] for one in found["problems"])
    assert "lost: 1 of 3" in text, text
    rounds.delete(history.server, ["ORDERS"])
    rounds.restore_stream(history.server, path, ok=False)
    rounds.restore_stream(history.server, path, until=history.moments[1][0])
    assert not [line for line in history.differences(1) if "ORDERS" in line]


def test_the_full_backup_is_damaged(history: History, tmp_path: Path) -> None:
    """Then all its increments are lost. The message names an older set with another full backup."""
    path = tmp_path / "APP"
    shutil.copytree(history.path, path, symlinks=True)
    *_others, older, newest = sorted(one.name for one in path.glob("*Z"))
    data = path / newest / "ORDERS" / "stream.arc.s2"
    data.write_bytes(data.read_bytes()[:-20])
    found = rounds.info(path / newest / "ORDERS")["backups"][0]["problems"]
    (text,) = [one["message"] for one in found if one["id"] == "chain_lost"]
    assert "incremental backups (3)" in text
    assert f"set {older}" in text


def test_the_ranges_that_can_be_restored(history: History) -> None:
    (orders,) = [one for one in rounds.info(history.path, "none")["restorable"] if one["stream"] == "ORDERS"]
    ((whole,), gaps) = orders["ranges"], orders["gaps"]
    assert (gaps, whole["exact"]) == ([], True)
    assert whole["from"] < history.moments[0][0] < history.moments[2][0] < whole["to"] < history.moments[3][0]


def test_a_drill_also_restores_earlier_moments(history: History) -> None:
    done = run_module(
        "jetstream_backup_drill",
        {"path": str(history.path), "server_binary": str(history.server.program), "moments": 1},
    )
    assert done["passed"], done
    drilled = sorted((one["stream"], "moment" in one) for one in done["streams"])
    assert drilled == [("IDLE", False), ("KV", False), ("KV", True), ("ORDERS", False), ("ORDERS", True)]


def test_copies_in_an_object_store(history: History, tmp_path: Path) -> None:
    """An increment that was joined with others is a new object. The old one goes with its sets."""
    data = {}
    for name, sets in (("all", "all"), ("one", "new")):
        place = f"file://{tmp_path}/{name}"
        sent = run_module("jetstream_backup_copy", {"path": str(history.path), "dest": place, "sets": sets})
        assert len(sent["copied"]) == {"all": 4, "one": 1}[name], sent
        pruned = run_module("jetstream_backup_prune", {"path": f"{place}/APP", "keep_last": 1})
        assert len(pruned["removed"]) == {"all": 3, "one": 0}[name], pruned
        data[name] = {one.name for one in (tmp_path / name / "APP" / "data").iterdir()}
    assert data["all"] == data["one"]
    back = tmp_path / "back"
    fetched = run_module("jetstream_backup_fetch", {"source": f"file://{tmp_path}/all/APP", "path": str(back)})
    assert fetched["changed"], fetched
    rounds.delete_all(history.server)
    rounds.restore_account(history.server, back, before=history.moments[3][0])
    assert history.differences(3) == []
