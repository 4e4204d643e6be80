# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every task ends with one sentence, which people see without -v; the figures are a plain client's."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from integration import rounds
from servers import ansible
from servers.fixtures import MakeServer


def task(name: str, **options: Any) -> dict[str, Any]:
    return {f"natsops.jetstream.jetstream_{name}": options}


def lines(output: str, about: str) -> list[str]:
    """The lines that speak of `about`, without the names of tasks and the results of items."""
    return [line for line in output.splitlines() if about in line and not re.match(r"TASK|ok|changed", line)]


def test_each_task_says_once_what_it_did(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    for name in ("ORDERS", "EVENTS"):
        rounds.ask(server, f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"]})
    account, one = str(tmp_path / "APP"), str(tmp_path / "ORDERS")
    played = ansible.play(
        [
            {**task("account_backup", path=account), "check_mode": True},
            task("account_backup", path=account),
            task("account_backup", path=account),
            {**task("stream_backup", path=one, stream="ORDERS"), "no_log": True},
            {**task("stream_backup", path=f"{one}-{{{{ item }}}}", stream="{{ item }}"), "loop": ["ORDERS", "EVENTS"]},
            task("backup_info", path=account),
            task("account_restore", path=account),
            task("stream_backup", path=one, stream="NOTHING"),
        ],
        defaults=server.connection("app"),
    )
    planned, first, second, _hidden, items, seen, restored, refused = played.results
    assert planned["msg"] == "Would back up 2 streams (EVENTS, ORDERS) with 0 B of messages."
    assert re.fullmatch(r"Backed up 2 streams \(EVENTS, ORDERS\): .+, 0 messages in [\d.]+ s\.", first["msg"])
    assert second["msg"] == "Nothing to back up. 2 streams are unchanged."
    assert restored["msg"] == "Nothing to restore. 2 streams are unchanged."
    for result in (planned, first, second, seen, restored, *items["results"]):
        assert lines(played.output, result["msg"]) == [result["msg"]]
    # Ansible prints the sentence of a failure, and nothing of a task with no_log.
    assert "Backed up stream ORDERS" in items["results"][0]["msg"]
    assert len(lines(played.output, "Backed up stream ORDERS")) == 1
    assert "NOTHING" in refused["msg"]
    assert [line for line in played.output.splitlines() if line == refused["msg"]] == []


def test_modules_that_share_an_action_keep_their_own_defaults(make_server: MakeServer, tmp_path: Path) -> None:
    """Also under their short names."""
    server = make_server()
    rounds.ask(server, "STREAM.CREATE.ORDERS", {"name": "ORDERS"})
    defaults = task("stream_backup", stream="ORDERS", path=str(tmp_path / "ORDERS")) | task("backup_info", path="/no")
    short = {"collections": ["natsops.jetstream"], "module_defaults": defaults}
    played = ansible.play(
        [
            {"jetstream_stream_backup": {}, **short},
            {"jetstream_info": {}, **short},
            {"jetstream_stream_backup": {}, **short, "async": 120, "poll": 1},
        ],
        defaults=server.connection("app"),
    )
    first, info, again = played.results
    assert (first["status"], again["status"], len(info["streams"])) == ("transferred", "unchanged", 1), played.output
    for result in (first, info):
        assert lines(played.output, result["msg"]) == [result["msg"]]
