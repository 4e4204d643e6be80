# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Warnings that count as errors: a backup is finished first, and a restore changes nothing."""

from __future__ import annotations

from pathlib import Path

from integration import rounds
from servers import Server
from servers.fixtures import MakeServer


def live(server: Server) -> list[str]:
    return sorted(rounds.ask(server, "STREAM.NAMES").get("streams") or ())


def test_a_warning_that_counts_as_an_error(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    for name in ("GONE", "ORDERS"):
        rounds.ask(server, f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"]})
    path = tmp_path / "APP"
    rounds.backup_account(server, path)
    rounds.delete(server, ["GONE"])
    rounds.ask(server, "STREAM.CREATE.NEW", {"name": "NEW", "subjects": ["NEW.>"]})

    wrong = rounds.backup_account(server, path, critical_warnings=["stream_delete"], ok=False)
    assert wrong["error"] == "invalid_options"
    assert "stream_deleted?" in wrong["msg"]
    assert not (path / "NEW").exists()

    failed = rounds.backup_account(server, path, critical_warnings=["all"], ok=False)
    assert (failed["error"], failed["warning_kinds"]) == ("critical_warning", ["stream_deleted"])
    assert (rounds.statuses(failed)["NEW"], "stream NEW" in failed["msg"]) == ("transferred", True)
    assert all(value in failed["msg"] for value in ("stream_deleted", "accept_warnings"))
    assert (path / "NEW" / "manifest.json").exists()
    accepted = rounds.backup_account(server, path, critical_warnings=["all"], accept_warnings=["stream_deleted"])
    assert accepted["warning_kinds"] == ["stream_deleted"]

    # The backup has a stream that was deleted, and is not restored: known before the first stream is.
    rounds.delete(server, ["ORDERS", "NEW"])
    refused = rounds.restore_account(server, path, critical_warnings=["stream_skipped"], ok=False)
    assert (refused["error"], refused["changed"]) == ("critical_warning", False)
    assert "stream GONE" in refused["msg"]
    assert [(one["code"], one["stream"]) for one in refused["warning_details"]] == [("stream_skipped", "GONE")]
    assert live(server) == []
    rounds.restore_account(server, path, critical_warnings=["all"], accept_warnings=["stream_skipped"])
    assert live(server) == ["NEW", "ORDERS"]
