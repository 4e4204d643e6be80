# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The sources of Event-Driven Ansible, as ansible-rulebook runs them, against servers that go away."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import runpy
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from integration.cluster import kit
from servers import Cluster, Options, Server, packages, wait_for
from servers.ansible import collections_path, playbook_environment
from servers.gate import Gate, Message

SOURCES = "ansible_collections/natsops/jetstream/extensions/eda/plugins/event_source"
CREATED = "$JS.EVENT.ADVISORY.STREAM.CREATED"
PLAN = "PLAY [Repair a cluster that has lost a server]"
RULE = "Plan the recovery from a dead server"
PACE = 0.05


def descendants(pid: int) -> list[int]:
    """The processes that a process has started, and those that they have started."""
    listed = subprocess.run(["ps", "-eo", "pid=,ppid="], capture_output=True, text=True, check=True).stdout
    pairs = [tuple(map(int, line.split())) for line in listed.splitlines()]
    found = [pid]
    for parent in found:
        found += [child for child, above in pairs if above == parent]
    return found[1:]


class Rules:
    """Takes events as the rules do, and keeps them."""

    def __init__(self, seconds: float = 0.0) -> None:
        self.seconds, self.offered = seconds, 0
        self.events: list[dict[str, Any]] = []

    async def put(self, event: dict[str, Any]) -> None:
        self.offered += 1
        await asyncio.sleep(self.seconds)
        self.events.append(event)

    def kinds(self) -> list[str]:
        return [one["kind"] for one in self.events]

    def streams(self) -> list[str]:
        return [one["stream"] for one in self.events]

    async def until(self, condition: Callable[[], Any], timeout: float = 20.0) -> None:
        end = time.monotonic() + timeout
        while not condition():
            assert time.monotonic() < end, self.events
            await asyncio.sleep(PACE)


@contextlib.asynccontextmanager
async def source(name: str, rules: Rules, args: dict[str, Any]) -> AsyncIterator[None]:
    """A source runs as a task, and must not have ended by itself."""
    main = runpy.run_path(str(collections_path() / SOURCES / f"{name}.py"))["main"]
    task = asyncio.ensure_future(main(rules, args))
    try:
        yield
        assert not task.done(), task
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


@pytest.fixture
def server(server_version: str) -> Any:
    with Server(Options(version=server_version)) as one:
        yield one


async def test_a_stream_keeps_the_place(server: Server, apps: list[kit.App]) -> None:
    app, rules = kit.App(server), Rules()
    apps.append(app)
    app.stream("EVENTS", 1, subjects=["$JS.EVENT.ADVISORY.STREAM.>"])
    args = {**server.connection("app"), "stream": "EVENTS", "events": ["stream_created"], "connect_timeout": 1}
    async with source("advisories", rules, args):
        await rules.until(lambda: app.api("CONSUMER.NAMES.EVENTS")["consumers"])
        await asyncio.to_thread(app.stream, "ONE", 1)
        await rules.until(lambda: rules.events)
        server.stop()
        await asyncio.sleep(1)
        await asyncio.to_thread(server.start)
        await asyncio.to_thread(wait_for, lambda: app.client.is_connected, 10, "the client is back")
        await asyncio.to_thread(app.stream, "TWO", 1)
        await rules.until(lambda: "TWO" in rules.streams())
    await asyncio.to_thread(app.stream, "THREE", 1)
    async with source("advisories", rules, args):
        await rules.until(lambda: "THREE" in rules.streams())
    # A server that starts announces the streams on its disk as created, too.
    assert list(dict.fromkeys(name for name in rules.streams() if name != "EVENTS")) == ["ONE", "TWO", "THREE"]


async def test_a_source_that_stops_returns_the_event_that_the_rules_have_not_taken(
    server: Server, apps: list[kit.App]
) -> None:
    """Otherwise the next source gets it after the ack wait of a minute, and after later events."""
    app, rules = kit.App(server), Rules()
    apps.append(app)
    app.stream("EVENTS", 1, subjects=["$JS.EVENT.ADVISORY.STREAM.>"])
    args = {**server.connection("app"), "stream": "EVENTS", "streams": ["ONE", "TWO"]}
    async with source("advisories", blocked := Rules(3600), args):
        await rules.until(lambda: app.api("CONSUMER.NAMES.EVENTS")["consumers"])
        await asyncio.to_thread(app.stream, "ONE", 1)
        await rules.until(lambda: blocked.offered)
    await asyncio.to_thread(app.stream, "TWO", 1)
    async with source("advisories", rules, args):
        await rules.until(lambda: "TWO" in rules.streams())
    assert rules.streams() == ["ONE", "TWO"]


async def test_a_storm_and_odd_messages(server: Server, apps: list[kit.App]) -> None:
    """More than the rules can take is counted; memory is bounded by the buffer."""
    app, rules, count = kit.App(server), Rules(0.01), 3000
    apps.append(app)

    async def storm() -> None:
        await app.client.publish(f"{CREATED}.ODD", b'{"id": ')
        for number in range(count):
            await app.client.publish(f"{CREATED}.S{number}", json.dumps({"type": "x", "id": str(number)}).encode())
        await app.client.flush()

    async with source("advisories", rules, {**server.connection("app"), "buffer": 50}):
        await rules.until(lambda: server.monitor("/subsz?subs=1&test=" + f"{CREATED}.X").get("subscriptions_list"))
        await asyncio.to_thread(app.call, storm())
        await rules.until(lambda: "events_dropped" in rules.kinds())
    assert rules.events[0]["stream"] == "ODD"
    dropped = sum(one.get("count", 0) for one in rules.events)
    assert dropped + rules.kinds().count("stream_created") == count + 1
    assert dropped > count / 2


async def test_a_lost_server_is_said_and_what_was_missed(server: Server, caplog: pytest.LogCaptureFixture) -> None:
    rules, watched = Rules(), Rules()
    args = {**server.connection("sys"), "connect_timeout": 1}
    async with source("advisories", rules, args), source("watch", watched, {**args, "interval": 0.5, "lasting": 1}):
        await rules.until(lambda: "$JS.EVENT.ADVISORY" in str(server.monitor("/connz?subs=1")))
        server.stop()
        await watched.until(lambda: [one for one in watched.events if one["finding"] == "no_answer"])
        assert "Retrying in 1 s" in caplog.text
        await asyncio.to_thread(server.start)
        await rules.until(lambda: "events_missed" in rules.kinds())
        await watched.until(lambda: watched.events[-1]["change"] == "gone")
    assert rules.events[rules.kinds().index("events_missed")]["seconds"] >= 1


async def test_a_server_that_dies_in_the_middle_of_a_look(server_version: str) -> None:
    """That look waits for its streams in vain. The rules hear that it is dead, and nothing of that look."""
    rules = Rules()
    with Cluster(Options(version=server_version)) as cluster:

        def kill_before_it_lists(message: Message) -> bool:
            if message.line.startswith("$SYS.REQ.SERVER.PING.JSZ ") and cluster.node("n3") in cluster.running:
                cluster.node("n3").kill()
            return True

        with Gate(lambda: cluster.node("n1").port, kill_before_it_lists) as gate:
            pace = {"interval": 0.5, "lasting": 0.5, "request_timeout": 3}
            async with source("watch", rules, {**cluster.connection("sys"), "servers": [gate.url], **pace}):
                await rules.until(lambda: "member_dead" in [one["finding"] for one in rules.events], 60)
    about_it = [(one["finding"], one["change"]) for one in rules.events if one["objects"] == ["n3"]]
    assert about_it == [("member_dead", "appeared")]


@pytest.mark.parametrize("name", ["advisories", "watch"])
async def test_one_cancellation_ends_it_at_any_moment(server: Server, name: str) -> None:
    main = runpy.run_path(str(collections_path() / SOURCES / f"{name}.py"))["main"]
    for turns in range(1, 80):
        task = asyncio.ensure_future(main(Rules(), server.connection("sys")))
        for _turn in range(turns):
            await asyncio.sleep(0.0001)
        task.cancel()
        await asyncio.wait({task}, timeout=20)
        assert task.cancelled(), turns


@pytest.mark.parametrize("name", ["advisories", "watch"])
async def test_wrong_credentials_end_it_with_a_sentence(server: Server, name: str) -> None:
    main = runpy.run_path(str(collections_path() / SOURCES / f"{name}.py"))["main"]
    with pytest.raises(Exception, match=r"authenticate .*nats://127\.0\.0\.1:\d+: .+") as caught:
        await asyncio.wait_for(main(Rules(), {**server.connection("app"), "password": "wr0ng-one"}), 10)
    assert "wr0ng-one" not in str(caught.value)


def test_a_rulebook_plans_once_for_a_dead_server(server_version: str, tmp_path: Path) -> None:
    """The shipped rulebook in the real ansible-rulebook runs node_loss for that server, and once."""
    java = packages.program("java", "openjdk", "17")
    variables = tmp_path / "inventory" / "group_vars" / "all.yml"
    variables.parent.mkdir(parents=True)
    (tmp_path / "inventory" / "hosts").write_text("localhost ansible_connection=local\n")
    with Cluster(Options(version=server_version)) as cluster:
        shared = {
            "jetstream_system": cluster.connection("sys"),
            "jetstream_accounts": kit.accounts(cluster),
            "jetstream_reports": str(tmp_path / "reports"),
            "jetstream_repository": str(tmp_path / "backups"),
            "ansible_python_interpreter": sys.executable,
        }
        variables.write_text(yaml.safe_dump(shared))
        programs = Path(sys.executable).parent
        command = [str(programs / "ansible-rulebook"), "--rulebook", "natsops.jetstream.cluster", "-vv"]
        env = playbook_environment(tmp_path)
        env["PATH"] = f"{programs}:{env['PATH']}:{java.parent}"
        log = tmp_path / "rulebook.log"
        with log.open("w") as out:
            rulebook = subprocess.Popen(
                [*command, "--inventory", str(tmp_path / "inventory"), "--vars", str(variables)],
                stdout=out,
                stderr=subprocess.STDOUT,
                env=env,
                cwd=tmp_path,
            )
        try:
            wait_for(lambda: "Waiting for events, ruleset" in log.read_text(), 150, "the rulebook")
            cluster.node("n3").kill()
            # The playbook watches the dead server for 12 s. Meanwhile the source looks at least twice more.
            wait_for(lambda: "PLAY RECAP" in log.read_text().partition(PLAN)[2], 150, "the end of the playbook")
        finally:
            # The playbook that the rule has started would go on without the rulebook.
            started = descendants(rulebook.pid)
            rulebook.terminate()
            rulebook.wait(30)
            for each in started:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(each, signal.SIGKILL)
        said = log.read_text()
        # Actions run in turn, so a second one would only be waiting now. The rule is logged when it matches.
        assert said.count(f"callback calling {RULE}") == 1, said
        (written,) = (tmp_path / "reports").glob("node_loss-*.json")
        report = json.loads(written.read_text())
        assert (report["details"]["server"], report["outcome"]) == ("n3", "nothing_to_do"), report
