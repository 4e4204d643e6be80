# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_stream as users run it; a plain client says what became of the streams and their messages."""

from __future__ import annotations

import hashlib
import re
import time
from pathlib import Path
from typing import Any

import pytest

from integration.check_mode import said
from integration.faults import MIB, fill, publish
from integration.traffic import Publisher
from servers import Server, User, oracle
from servers.ansible import CHECKOUT, ModuleProcess, play, run_module
from servers.fixtures import MakeServer

MODULE = "jetstream_stream"
KB = 1000


def run(server: Server, name: str, *, check: bool = False, **args: Any) -> dict[str, Any]:
    return run_module(MODULE, {**server.connection(), "name": name, **args}, check=check, diff=True)


def test_a_playbook_keeps_a_stream_as_declared(server: Server) -> None:
    oracle.request(server, "$JS.API.STREAM.DELETE.PLAYED")
    declared = {"name": "PLAYED", "subjects": ["played.>"], "max_age": "30d", "max_bytes": "10MiB"}
    more = {**declared, "max_age": "1h30m", "republish": {"dest": "copy.>"}, "metadata": {"owner": "billing"}}
    module = f"natsops.jetstream.{MODULE}"
    tasks = [{module: one} for one in (declared, declared, more, {**more, "purge_unset": True})]
    gone = {module: {"name": "PLAYED", "state": "absent"}}
    played = play([*tasks, gone], "--diff", defaults=server.connection())
    assert [one["changed"] for one in played.results] == [True, False, True, False, True], played.output
    assert [one["status"] for one in played.results[:3]] == ["created", "unchanged", "updated"]
    assert "stream PLAYED (max_age, republish, metadata)" in played.results[2]["msg"]
    assert played.results[2]["config"] == {
        "subjects": ["played.>"],
        "max_bytes": "10MiB",
        "max_age": "1h30m",
        "republish": {"src": ">", "dest": "copy.>"},
        "metadata": {"owner": "billing"},
    }
    assert '-    "max_age": "30d"' in played.output.replace(",", "")
    assert '+    "max_age": "1h30m"' in played.output.replace(",", "")
    assert "would" not in played.output.lower()


def test_check_mode_says_what_happens(server: Server, tmp_path: Path) -> None:
    """Each step in check mode and then for real: the same result, and check mode changes nothing."""
    oracle.request(server, "$JS.API.STREAM.DELETE.FORESEEN")
    keep = {"backup_path": str(tmp_path / "kept")}
    steps: list[dict[str, Any]] = [
        {"subjects": ["FORESEEN.>"], "deny_purge": True},
        {"max_msgs": 3},
        {"max_msgs": 3, "allow_data_loss": True},
        {"deny_purge": False},
        {"deny_purge": False, "recreate": "backup", **keep},
        {"state": "absent"},
        {"state": "absent", "force": True, **keep},
    ]
    statuses = []
    for number, step in enumerate(steps):
        before = oracle.request(server, "$JS.API.STREAM.INFO.FORESEEN")
        foreseen = run(server, "FORESEEN", check=True, **step)
        after = oracle.request(server, "$JS.API.STREAM.INFO.FORESEEN")
        assert [one.get("created") for one in (before, after)] == [before.get("created")] * 2
        assert before.get("config") == after.get("config")
        done = run(server, "FORESEEN", **step)
        assert said(foreseen)["failed"] == said(done)["failed"]
        assert (foreseen["changed"], foreseen.get("error")) == (done["changed"], done.get("error"))
        assert (foreseen.get("diff"), foreseen.get("lost")) == (done.get("diff"), done.get("lost"))
        assert foreseen.get("status", "").replace("would_", "")[:5] == done.get("status", "")[:5]
        statuses.append(done.get("status") or done["error"])
        if not number:
            publish(server, "FORESEEN", 5, 100)
    assert statuses == [
        *("created", "would_lose_messages", "updated", "update_impossible", "recreated"),
        *("stream_not_empty", "deleted"),
    ]
    restored = run_module("jetstream_stream_restore", {**server.connection(), "path": _newest(tmp_path / "kept")})
    assert restored["messages"] == 3
    assert oracle.request(server, "$JS.API.STREAM.DELETE.FORESEEN")["success"]


def _newest(root: Path) -> str:
    return str(max(path for path in root.glob("*/*/replaced-*") if path.is_dir()))


def test_bad_options_name_the_field(server: Server) -> None:
    for args, text in (
        ({"max_age": "soon"}, "max_age: 'soon'.*duration"),
        ({"max_bytes": "much"}, "max_bytes: 'much'.*size"),
        ({"config": {"max_msgs": 3}}, "config.*max_msgs"),
        ({}, "'a.b'.*stream name"),
    ):
        found = run(server, "BAD" if args else "a.b", **args)
        assert found["failed"]
        assert re.search(text, found["msg"])


@pytest.mark.parametrize("kill", [False, True])
def test_nothing_is_lost_while_publishers_go_on(make_server: MakeServer, tmp_path: Path, kill: bool) -> None:
    """A stream is created again under load, also when the run dies after it has deleted the old one."""
    server = make_server()
    fill(server, "BUSY", 16 * MIB, deny_purge=True)
    args = {**server.connection(), "name": "BUSY", "deny_purge": False, "recreate": "backup"}
    args["backup_path"] = str(tmp_path / "kept")
    first = len(oracle.dump(server, "BUSY"))
    with Publisher(server, "BUSY.live") as publisher:
        publisher.wait()
        if kill:
            process = ModuleProcess(MODULE, args)
            _wait_until_gone(server)
            process.kill()
        done = run_module(MODULE, args)
        assert done["status"] == "recreated", done
        publisher.wait()
    messages = {one.seq: one.sha256 for one in oracle.dump(server, "BUSY")}
    acknowledged = {seq: hashlib.sha256(data).hexdigest() for seq, data in publisher.acknowledged.items()}
    assert len(acknowledged) >= 20
    assert acknowledged.items() <= messages.items()
    assert len(messages) >= first + len(acknowledged)
    assert set(oracle.consumers(server, "BUSY")) == {"one", "two"}
    assert "natsops" not in str(oracle.stream_info(server, "BUSY")["config"])


def _wait_until_gone(server: Server) -> None:
    """Until the old stream is deleted, or the new one has begun."""
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        found = oracle.request(server, "$JS.API.STREAM.INFO.BUSY")
        if "error" in found or "natsops.restore" in (found["config"].get("metadata") or {}):
            return
    raise AssertionError("the stream was never deleted")


def test_the_documented_permissions_are_enough(make_server: MakeServer) -> None:
    """With every row of the table, everything works. Without the rows that only foresee, the changes still work."""
    text = (CHECKOUT / "docs" / "permissions.md").read_text(encoding="utf-8")
    section = text.partition("## Declared streams")[2].partition("\n#")[0]
    rows = re.findall(r"^\| `(\$JS\S+)` \|", section, re.MULTILINE)
    assert len(rows) == 9
    least = [subject for subject in rows if "LIST" not in subject and "MSG.GET" not in subject]

    def user(name: str, subjects: list[str]) -> User:
        return User(name, permissions={"publish": subjects, "subscribe": ["_INBOX.>"]})

    server = make_server(users=(user("all", rows), user("least", least)))
    for name, exact in (("all", True), ("least", False)):
        stream = f"OF_{name}"
        args = {**server.connection(name), "name": stream}
        assert run_module(MODULE, {**args, "subjects": [f"{stream}.>"]})["status"] == "created"
        publish(server, stream, 5, 100)
        foreseen = run_module(MODULE, {**args, "max_bytes": 300})
        assert foreseen["would_lose"] == [{"field": "max_bytes", "messages": 3, "exact": exact}]
        assert run_module(MODULE, {**args, "max_bytes": 300, "allow_data_loss": True})["status"] == "updated"
        assert run_module(MODULE, {**args, "state": "absent", "force": True})["status"] == "deleted"


LIMITS: dict[str, tuple[dict[str, Any], dict[str, Any]]] = {
    "no place for another stream": ({"max_streams": 1}, {}),
    "max_bytes is demanded": ({"max_bytes_required": True}, {}),
    "max_bytes is demanded and given": ({"max_bytes_required": True}, {"max_bytes": 50 * KB}),
    "the reservation does not fit": ({"max_file": 300 * KB}, {"max_bytes": 250 * KB}),
    "the reservation fits": ({"max_file": 300 * KB}, {"max_bytes": 150 * KB}),
    "a stream may not be that large": ({"disk_max_stream_bytes": 110 * KB}, {"max_bytes": 120 * KB}),
    "more consumers than the account": ({"max_consumers": 3}, {"max_consumers": 9}),
}


@pytest.mark.parametrize("case", LIMITS)
def test_limits_of_the_account_are_foreseen(make_server: MakeServer, case: str) -> None:
    """What check mode says is what the server answers to a plain client."""
    limits, wanted = LIMITS[case]
    server = make_server(accounts={"APP": {"jetstream": limits}})
    oracle.ask(server, "$JS.API.STREAM.CREATE.FIRST", {"name": "FIRST", "max_bytes": 100 * KB})
    foreseen = run(server, "SECOND", check=True, **wanted)
    answer = oracle.request(server, "$JS.API.STREAM.CREATE.SECOND", {"name": "SECOND", **wanted})
    assert foreseen.get("err_code") == (answer.get("error") or {}).get("err_code"), (foreseen, answer)
    assert bool(foreseen.get("failed")) == ("error" in answer)
