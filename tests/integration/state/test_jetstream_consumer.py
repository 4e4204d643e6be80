# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_consumer as users run it; a plain client reads on."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from integration.check_mode import said
from integration.state.reader import Reader
from servers import Server, User, oracle
from servers.ansible import play, run_module
from servers.fixtures import MakeServer

MODULE = "jetstream_consumer"


def run(server: Server, name: str, *, check: bool = False, **args: Any) -> dict[str, Any]:
    declared = {**server.connection(), "stream": "ORDERS", "name": name, **args}
    return run_module(MODULE, declared, check=check, diff=True)


async def test_a_playbook_keeps_a_consumer_as_declared(server: Server, reader: Reader) -> None:
    await reader.stream("ORDERS")
    declared = {"stream": "ORDERS", "name": "billing", "filter_subject": "ORDERS.paid", "ack_wait": "1m"}
    more = {**declared, "backoff": ["1s", "1m30s"], "max_deliver": 5, "metadata": {"owner": "billing"}}
    module = f"natsops.jetstream.{MODULE}"
    tasks = [{module: one} for one in (declared, declared, more)]
    gone = {module: {"stream": "ORDERS", "name": "billing", "state": "absent"}}
    played = play([*tasks, gone, gone], "--diff", defaults=server.connection())
    assert [one["changed"] for one in played.results] == [True, False, True, True, False], played.output
    assert [one["status"] for one in played.results[:3]] == ["created", "unchanged", "updated"]
    fields = "ack_wait, max_deliver, backoff, metadata"
    assert f"consumer ORDERS > billing ({fields})" in played.results[2]["msg"]
    assert played.results[2]["config"] == {
        "ack_wait": "1s",
        "max_deliver": 5,
        "backoff": ["1s", "1m30s"],
        "filter_subjects": ["ORDERS.paid"],
        "metadata": {"owner": "billing"},
    }
    assert '+    "max_deliver": 5' in played.output.replace(",", "")


async def test_check_mode_says_what_happens(server: Server, reader: Reader) -> None:
    """Each step in check mode and then for real: the same result, and check mode changes nothing."""
    await reader.stream("ORDERS", retention="interest")
    steps: list[dict[str, Any]] = [
        {"max_deliver": 7},
        {"ack_policy": "all"},
        {"num_replicas": 3},
        {"deliver_policy": "new", "filter_subject": "ORDERS.a"},
        {"state": "absent"},
        {"state": "absent", "force": True},
        {"state": "absent"},
    ]
    found = []
    for number, step in enumerate(steps):
        before = await reader.request("CONSUMER.LIST.ORDERS"), await reader.request("STREAM.INFO.ORDERS")
        foreseen = run(server, "c", check=True, **step)
        after = await reader.request("CONSUMER.LIST.ORDERS"), await reader.request("STREAM.INFO.ORDERS")
        assert [one["config"] for one in before[0]["consumers"]] == [one["config"] for one in after[0]["consumers"]]
        assert before[1]["config"] == after[1]["config"]
        done = run(server, "c", **step)
        assert said(foreseen)["failed"] == said(done)["failed"]
        for key in ("changed", "error", "err_code", "diff", "warnings", "next_sequence", "unacknowledged", "config"):
            assert foreseen.get(key) == done.get(key), (step, key)
        assert foreseen.get("status", "").replace("would_", "")[:5] == done.get("status", "")[:5]
        found.append((done.get("status") or done["error"], done["msg"]))
        if not number:
            await reader.publish("ORDERS.a", 10)
            await reader.take("ORDERS", "c", 6, leave={4, 5})
    assert [word for word, _sentence in found] == [
        *("created", "recreated", "replicas_unsupported", "recreated"),
        *("consumer_has_messages", "deleted", "unchanged"),
    ]
    assert re.search(r"ORDERS > c \(ack_policy\).*sequence 4\b.*2 unacknowledged messages", found[1][1])
    assert re.search(r"ORDERS > c.*absent", found[-1][1])


async def test_the_diff_says_that_it_is_created_again(server: Server, reader: Reader) -> None:
    await reader.stream("ORDERS")
    await reader.consumer("ORDERS", "c")
    await reader.publish("ORDERS.a", 10)
    await reader.take("ORDERS", "c", 6, leave={4})
    done = run(server, "c", ack_policy="all")
    assert done["diff"]["before"] == {"ack_policy": "explicit"}
    assert re.search(r"sequence 4\b.*1 unacknowledged message", done["diff"]["after"].pop("created again"))
    assert done["diff"]["after"] == {"ack_policy": "all"}
    assert await reader.take("ORDERS", "c", 100) == [4, 5, 6, 7, 8, 9, 10]


def test_bad_input_is_explained(server: Server) -> None:
    oracle.request(server, "$JS.API.STREAM.DELETE.NOWHERE")
    missing = run_module(MODULE, {**server.connection(), "stream": "NOWHERE", "name": "c"})
    assert (missing["error"], "jetstream_stream" in missing["msg"]) == ("stream_not_found", True)
    gone = run_module(MODULE, {**server.connection(), "stream": "NOWHERE", "name": "c", "state": "absent"})
    assert (gone["changed"], gone["status"]) == (False, "unchanged")
    for args, part in (
        ({"name": "a.b"}, "'a.b'.*consumer name"),
        ({"stream": "a.b"}, "'a.b'.*stream name"),
        ({"ack_wait": "soon"}, "ack_wait: 'soon'.*duration"),
        ({"filter_subject": "a", "filter_subjects": ["b"]}, "mutually exclusive"),
        ({"config": {"max_deliver": 3}}, "config.*max_deliver"),
    ):
        result = run_module(MODULE, {**server.connection(), "stream": "NOWHERE", "name": "c", **args})
        assert result["failed"], args
        assert re.search(part, result["msg"]), result["msg"]


#: What docs/permissions.md lists for the module.
SUBJECTS = (
    "INFO",
    "STREAM.INFO.*",
    "STREAM.UPDATE.*",
    "STREAM.MSG.GET.*",
    "CONSUMER.INFO.*.*",
    "CONSUMER.LIST.*",
    "CONSUMER.DURABLE.CREATE.*.*",
    "CONSUMER.DELETE.*.*",
    "CONSUMER.PAUSE.*.*",
    "CONSUMER.RESET.*.*",
)
#: Each of these is needed to create a consumer again.
NEEDED = ("STREAM.UPDATE.*", "CONSUMER.DURABLE.CREATE.*.*", "CONSUMER.DELETE.*.*")


def test_the_permissions_are_documented() -> None:
    document = (Path(__file__).resolve().parents[3] / "docs" / "permissions.md").read_text(encoding="utf-8")
    listed = document.partition("## Declared consumers\n")[2].partition("\n#")[0]
    assert re.findall(r"^\| `\$JS\.API\.(.+?)`", listed, re.MULTILINE) == list(SUBJECTS)


async def test_the_documented_permissions_are_enough(make_server: MakeServer) -> None:
    users = {"all": SUBJECTS, **{f"no-{number}": set(SUBJECTS) - {one} for number, one in enumerate(NEEDED)}}
    allowed = {name: {"publish": {"allow": [f"$JS.API.{one}" for one in given]}} for name, given in users.items()}
    server = make_server(users=tuple(User(name, permissions=rights) for name, rights in allowed.items()))
    async with Reader(server) as reader:
        await reader.stream("ORDERS", retention="interest")
        declared = {"stream": "ORDERS", "name": "c"}
        assert run_module(MODULE, {**server.connection("all"), **declared})["status"] == "created"
        for number, subject in enumerate(NEEDED):
            refused = run_module(MODULE, {**server.connection(f"no-{number}"), **declared, "max_waiting": 7})
            assert (refused["error"], subject.rstrip("*.") in refused["msg"]) == ("permission_denied", True), refused
        assert (await reader.ask("STREAM.INFO.ORDERS"))["state"]["consumer_count"] == 1
        assert run_module(MODULE, {**server.connection("all"), **declared, "max_waiting": 7})["status"] == "recreated"
        gone = {**declared, "state": "absent"}
        assert run_module(MODULE, {**server.connection("all"), **gone})["status"] == "deleted"
