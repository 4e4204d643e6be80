# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A module that fails after it has changed something reports `changed`."""

from __future__ import annotations

import signal
from pathlib import Path
from typing import Any

import pytest

from chaos.driver import Point, drive
from integration import rounds
from servers import Server, oracle
from servers.ansible import ModuleProcess
from servers.fixtures import MakeServer


@pytest.fixture
def backed_up(make_server: MakeServer, tmp_path: Path) -> Server:
    server = make_server()
    for name in "AB":
        rounds.create_stream(server, name)
        rounds.publish(server, f"{name}.a", b"1")
    rounds.backup_account(server, tmp_path / "APP")
    return server


def failing(module: str, server: Server, path: Path, place: str, **options: Any) -> dict[str, Any]:
    """The result of a run in which each request at `place` times out."""
    given = {**server.connection(), "path": str(path), **options}
    result = drive(module, given, lambda point, _process: "timeout" * (point.kind == "request" and place in point.name))
    assert result
    assert result.get("failed"), result
    return result


@pytest.mark.parametrize(("module", "path"), [("account_restore", "APP"), ("stream_restore", "APP/A")])
def test_a_replacement_that_fails_after_the_deletion(backed_up: Server, tmp_path: Path, module: str, path: str) -> None:
    rounds.publish(backed_up, "A.a", b"2")
    options = {"on_conflict": "replace", "safety_backup": False}
    result = failing(module, backed_up, tmp_path / path, "announce:STREAM.RESTORE", **options)
    assert (result["changed"], oracle.stream_names(backed_up)) == (True, ["B"])


@pytest.mark.parametrize(("place", "streams"), [("announce:STREAM.RESTORE", ["B"]), ("STREAM.UPDATE", ["A", "B"])])
def test_a_new_stream_counts_if_it_remains(backed_up: Server, tmp_path: Path, place: str, streams: list[str]) -> None:
    rounds.delete(backed_up, ["A"])
    result = failing("stream_restore", backed_up, tmp_path / "APP/A", place)
    assert (result["changed"], oracle.stream_names(backed_up)) == ("A" in streams, streams)


def test_an_interrupt_after_the_first_stream(backed_up: Server, tmp_path: Path) -> None:
    def interrupt(point: Point, running: ModuleProcess) -> str:
        if point.kind == "request" and point.name.endswith("announce:STREAM.RESTORE#2"):
            running.process.send_signal(signal.SIGTERM)
        return ""

    rounds.delete_all(backed_up)
    given = {**backed_up.connection(), "path": str(tmp_path / "APP"), "on_error": "stop"}
    result = drive("account_restore", given, interrupt)
    assert result
    assert (result["error"], result["changed"], rounds.messages(backed_up, "A")) == ("interrupted", True, 1)
