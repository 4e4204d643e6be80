# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_account_recover: what is not proven to be made anew is not touched; the rest is in the runbooks' tests."""

from __future__ import annotations

import re
import uuid
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import held
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.repository import DirectoryRepository
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import load_manifest

from integration import expect
from integration.cluster import kit
from servers import Server, oracle
from servers.ansible import run_module
from servers.fixtures import MakeServer
from servers.gate import Gate


def test_what_is_not_proven_is_left_alone(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    app = kit.App(server)
    for name in ("SAME", "PURGED", "GONE", "OTHER", "HELD"):
        app.stream(name, 1)
        app.fill(name, 5)
    own = {**server.connection(), "path": str(tmp_path / "APP")}
    assert run_module("jetstream_account_backup", own)["changed"] is True
    quiet = run_module("jetstream_account_recover", own)
    assert (quiet["changed"], quiet["streams"], quiet["consumers"]) == (False, [], [])
    app.api("STREAM.PURGE.PURGED")
    app.api("STREAM.DELETE.GONE")
    # Another stream of that name, empty: it is not the one of the backup.
    app.api("STREAM.DELETE.OTHER")
    app.stream("OTHER", 1)
    config = app.api("STREAM.INFO.HELD")["config"]
    config.update(subjects=["$NATSOPS.HELD.HELD"], metadata={"natsops.held": '["HELD.>"]'})
    assert "error" not in app.api("STREAM.UPDATE.HELD", config)
    check = run_module("jetstream_account_recover", own, check=True)
    assert check["changed"] is True
    assert app.api("STREAM.INFO.HELD")["config"]["subjects"] == ["$NATSOPS.HELD.HELD"]
    result = run_module("jetstream_account_recover", own)
    assert {one["stream"]: one["status"] for one in result["streams"]} == {
        "GONE": "absent",
        "HELD": "released",
        "OTHER": "other",
    }
    assert app.api("STREAM.INFO.HELD")["config"]["subjects"] == ["HELD.>"]
    assert app.lost("HELD") == app.lost("SAME") == []
    assert app.api("STREAM.INFO.OTHER")["state"]["messages"] == 0
    assert app.api("STREAM.INFO.PURGED")["state"]["messages"] == 0
    assert app.api("STREAM.INFO.GONE")["error"]["err_code"] == 10059
    assert run_module("jetstream_account_recover", own)["changed"] is False
    app.close()
    nowhere = run_module("jetstream_account_recover", {**own, "path": str(tmp_path / "none")})
    assert nowhere["error"] == "path_not_found"


class Killed:
    """A stream with a backup, after a hold that wrote its record and deleted the stream, and then was killed."""

    def __init__(self, server: Server, path: Path, phase: str = held.DELETED, account: str = "APP") -> None:
        self.server, self.name = server, f"HELD{uuid.uuid4().hex[:8].upper()}"
        self.backup = path / self.name
        self._options = {**server.connection(), "path": str(path), "streams": [self.name]}
        expect.make_stream(server, self.name)
        consumer = {"stream_name": self.name, "config": {"durable_name": "c", "ack_policy": "explicit"}}
        expect.api(server, f"CONSUMER.DURABLE.CREATE.{self.name}.c", consumer)
        self.messages = oracle.fetch(server, self.name)
        self.run("backup")
        manifest = load_manifest(str(self.backup))
        assert manifest is not None
        record = held.Record(DirectoryRepository(str(path)), account, "")
        record.write(record.new(manifest, str(path), phase, None))
        self.record = Path(record.file(self.name))
        expect.api(server, f"STREAM.DELETE.{self.name}")

    def run(self, verb: str, *, check: bool = False) -> dict[str, Any]:
        return expect.run_here(f"jetstream_account_{verb}", self._options, check=check)

    def told(self, verb: str, *, check: bool = False) -> str:
        """The status of the stream, and its reason."""
        return "".join(f"{one['status']}: {one['reason']}" for one in self.run(verb, check=check)["streams"])

    @property
    def subjects(self) -> list[str] | None:
        there = self.name in oracle.stream_names(self.server)
        return oracle.stream_info(self.server, self.name)["config"]["subjects"] if there else None


@pytest.mark.parametrize("held_again", [True, False])
def test_a_stream_that_a_killed_hold_deleted_comes_back(server: Server, tmp_path: Path, held_again: bool) -> None:
    lost = Killed(server, tmp_path)
    if held_again:
        assert (lost.told("hold", check=True), lost.subjects) == ("would_hold: ", None)
        assert (lost.told("hold"), lost.subjects) == ("held: ", [f"$NATSOPS.HELD.{lost.name}"])
    with expect.untouched(tmp_path):
        assert lost.told("recover", check=True) == "would_restore: "
    assert lost.told("recover") == "restored: "
    assert oracle.fetch(server, lost.name) == lost.messages
    assert (lost.subjects, list(oracle.consumers(server, lost.name))) == ([f"{lost.name.lower()}.>"], ["c"])
    assert not lost.record.exists()


def test_a_recovery_that_lost_a_message_stays_red(server, tmp_path):
    lost = Killed(server, tmp_path)

    def lose_one(message):
        if f"STREAM.UPDATE.{lost.name}" in message.line:
            oracle.request(server, f"$JS.API.STREAM.MSG.DELETE.{lost.name}", {"seq": 2})
        return True

    with Gate(lambda: server.port, lose_one) as gate:
        options = {**server.connection(), "servers": [gate.url], "path": str(tmp_path)}
        assert "(sequence 2)" in run_module("jetstream_account_recover", options)["msg"]
    assert re.match(r"failed: .*differs", lost.told("recover"))
    assert lost.subjects == [f"$NATSOPS.HELD.{lost.name}"]
    expect.api(server, f"STREAM.DELETE.{lost.name}")
    assert lost.told("recover") == "restored: "
    assert oracle.fetch(server, lost.name) == lost.messages


def test_the_record_stays_while_the_backup_of_a_deleted_stream_is_missing(server: Server, tmp_path: Path) -> None:
    lost = Killed(server, tmp_path)
    (lost.backup / "manifest.json").unlink()
    assert re.match(rf"failed: .*deleted.*{re.escape(str(lost.backup))}.*missing", lost.told("hold"))
    assert lost.told("recover").endswith(f"rm '{lost.record}'")
    assert (lost.record.exists(), lost.subjects) == (True, None)


def test_a_damaged_backup_is_not_restored_and_keeps_its_record(server: Server, tmp_path: Path) -> None:
    lost = Killed(server, tmp_path)
    expect.flip(expect.data_of(lost.backup), 40)
    assert lost.run("recover")["error"] == "restore_incomplete"
    assert (lost.record.exists(), lost.subjects) == (True, None)


def test_a_stream_that_is_held_in_another_account_is_not_created_here(server: Server, tmp_path: Path) -> None:
    lost = Killed(server, tmp_path, account="OTHER")
    for verb in ("hold", "recover"):
        assert re.match(r"failed: .*account OTHER.*APP", lost.told(verb))
    assert lost.subjects is None


@pytest.mark.parametrize(
    ("messages", "words"),
    [(1, "new messages"), (5, "1 consumer: c.")],
)
def test_a_stream_that_somebody_created_meanwhile_is_not_replaced(
    server: Server, tmp_path: Path, messages: int, words: str
) -> None:
    lost = Killed(server, tmp_path)
    expect.make_stream(server, lost.name, messages=messages)
    assert words in lost.told("recover")
    assert (len(oracle.fetch(server, lost.name)), lost.record.exists()) == (messages, True)


def test_a_stream_that_the_hold_left_alone_is_not_brought_back(server: Server, tmp_path: Path) -> None:
    lost = Killed(server, tmp_path, held.LEFT)
    assert ([one["status"] for one in lost.run("recover")["streams"]], lost.subjects) == (["absent"], None)
