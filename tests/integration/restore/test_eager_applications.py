# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Applications that create their streams as soon as they miss them, while a run replaces these streams."""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import json
import re
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import nats.errors
import pytest

from integration import faults, rounds
from integration.cluster import kit
from servers import oracle, wait_for
from servers.ansible import ModuleProcess, run_module
from servers.fixtures import MakeServer
from servers.gate import Gate, Message

slow = pytest.mark.slow
#: A request for a restore that is meant, not one that only asks whether it is possible.
RESTORE = r"STREAM\.RESTORE\.\S+ .*natsops\.restor"
DATA = r"SNAPSHOT\.RESTORE\.A\."


class Eager:
    """An application with these streams. `acknowledged`: the hash sums of the messages that a stream has taken."""

    def __init__(self, endpoint: Any, *configs: dict[str, Any], publishes: bool = False, verb: str = "CREATE") -> None:
        self._endpoint, self._configs, self._publishes, self._verb = endpoint, configs, publishes, verb
        self.acknowledged: set[str] = set()
        self.turns = 0
        self._sent = 0

    def once(self) -> None:
        """Ask for each stream, and publish to it."""
        oracle.run(self._work(lambda: True))

    @contextlib.contextmanager
    def always(self) -> Iterator[None]:
        """Do so without a pause, while the block runs."""
        stop, before = threading.Event(), self.turns
        thread = threading.Thread(target=lambda: oracle.run(self._work(stop.is_set)))
        thread.start()
        try:
            wait_for(lambda: self.turns > before, 30, "the application")
            yield
        finally:
            stop.set()
            thread.join()

    async def _work(self, done: Callable[[], bool]) -> None:
        client = await oracle.connect(self._endpoint)

        async def keep(config: dict[str, Any]) -> None:
            while True:
                with contextlib.suppress(nats.errors.Error, asyncio.TimeoutError):
                    await self._turn(client, config)
                self.turns += 1
                if done():
                    return

        await asyncio.gather(*map(keep, self._configs))
        await client.close()

    async def _turn(self, client: Any, config: dict[str, Any]) -> None:
        for verb in dict.fromkeys((self._verb, "CREATE")):
            await client.request(f"$JS.API.STREAM.{verb}.{config['name']}", json.dumps(config).encode(), timeout=3)
        if self._publishes:
            self._sent += 1
            payload = b"eager %d" % self._sent
            answer = await client.request(config["subjects"][0].replace(">", "x"), payload, timeout=1)
            if "error" not in json.loads(answer.data):
                self.acknowledged.add(hashlib.sha256(payload).hexdigest())


@contextlib.contextmanager
def before_each(endpoint: Any, pattern: str, act: Callable[[], Any], times: int = 100) -> Iterator[dict[str, Any]]:
    """Connection options. Each message of the module that matches waits until `act` is done, so many times."""
    met: list[str] = []

    def rule(message: Message) -> bool:
        text = f"{message.line} {message.content[:4000].decode('latin-1')}"
        if not message.sender and len(met) < times and re.search(pattern, text):
            met.append(text)
            act()
        return True

    with Gate(lambda: urlsplit(endpoint.urls[0]).port, rule) as gate:
        yield {**endpoint.connection(), "servers": [gate.url]}
    assert met


def config_of(name: str, replicas: int = 1, **more: Any) -> dict[str, Any]:
    return {"name": name, "subjects": [f"{name}.>"], "num_replicas": replicas, **more}


def lost_and_created_again(endpoint: Any, path: Path, *configs: dict[str, Any]) -> dict[str, Any]:
    """Back streams up, and put empty ones in their place. Returns the messages that they had."""
    for config in configs:
        oracle.ask(endpoint, f"STREAM.CREATE.{config['name']}", config)
        rounds.publish(endpoint, config["subjects"][0].replace(">", "x"), b"1", b"2", b"3")
    before = {config["name"]: oracle.dump(endpoint, config["name"]) for config in configs}
    rounds.backup_account(endpoint, path)
    rounds.delete(endpoint, before)
    for config in configs:
        oracle.ask(endpoint, f"STREAM.CREATE.{config['name']}", config)
    return before


def restore(login: dict[str, Any], tmp_path: Path, on_conflict: str, **more: Any) -> dict[str, Any]:
    options = {"path": str(tmp_path / "APP"), "safety_path": str(tmp_path / "kept"), "on_conflict": on_conflict}
    return run_module("jetstream_account_restore", {**login, **options, **more}, timeout=240)


def assert_won(endpoint: Any, result: dict[str, Any], before: dict[str, Any]) -> None:
    assert not result.get("failed"), result
    assert rounds.statuses(result) == dict.fromkeys(before, "replaced")
    assert not rounds.warned(result, "resumed")
    assert oracle.stream_names(endpoint) == sorted(before)
    for name, messages in before.items():
        assert oracle.compare(messages, oracle.dump(endpoint, name)[: len(messages)]) == []


def assert_nothing_vanished(endpoint: Any, app: Eager, result: dict[str, Any], tmp_path: Path, name: str = "A") -> None:
    """Each acknowledged message is in the stream, or in a safety backup that the result names."""
    found = {one.sha256 for one in oracle.dump(endpoint, name)}
    for kept in (tmp_path / "kept").glob(f"*/{name}/replaced-*"):
        if kept.is_dir() and re.search(rf"{re.escape(str(kept))}(?![-\w])", str(result)):
            rounds.delete(endpoint, [name])
            rounds.restore_stream(endpoint, kept)
            found |= {one.sha256 for one in oracle.dump(endpoint, name)}
    assert app.acknowledged
    assert app.acknowledged <= found


@pytest.fixture(params=[1, 3], ids=["single", "cluster"])
def size(request: pytest.FixtureRequest) -> int:
    return int(request.param)


@pytest.fixture
def endpoint(size: int, make_server: MakeServer, make_supervised: Any) -> Any:
    return make_server() if size == 1 else make_supervised()


@pytest.mark.lines
def test_the_application_is_always_faster(make_supervised: Any, tmp_path: Path) -> None:
    cluster = make_supervised()
    configs = (
        config_of("A", 3),
        config_of("LITERAL", subjects=["literal"]),
        config_of("KV_b", subjects=["$KV.b.>"], max_msgs_per_subject=5),
        config_of("QUEUE", retention="workqueue"),
    )
    before = lost_and_created_again(cluster, tmp_path / "APP", *configs)
    with before_each(cluster, RESTORE, Eager(cluster, *configs).once) as login:
        result = restore(login, tmp_path, "replace_empty")
    assert_won(cluster, result, before)


@slow
@pytest.mark.lines
def test_a_tight_loop(endpoint: Any, size: int, tmp_path: Path) -> None:
    configs = [config_of(f"S{number}", size) for number in range(8)]
    before = lost_and_created_again(endpoint, tmp_path / "APP", *configs)
    with Eager(endpoint, *configs).always():
        result = restore(endpoint.connection(), tmp_path, "replace_empty")
    assert_won(endpoint, result, before)


@slow
@pytest.mark.lines
@pytest.mark.parametrize("verb", ["CREATE", "UPDATE"])
def test_a_tight_loop_that_publishes(endpoint: Any, size: int, tmp_path: Path, verb: str) -> None:
    before = lost_and_created_again(endpoint, tmp_path / "APP", config_of("A", size))
    app = Eager(endpoint, config_of("A", size), publishes=True, verb=verb)
    with app.always():
        wait_for(lambda: len(app.acknowledged) > 5, 30, "messages")
        result = restore(endpoint.connection(), tmp_path, "replace")
    assert_won(endpoint, result, before)
    assert_nothing_vanished(endpoint, app, result, tmp_path)


@slow
@pytest.mark.parametrize("moment", [r"STREAM\.CREATE\.natsops_probe.*natsops\.reserved", r"STREAM\.DELETE\.A "])
def test_an_update_does_not_open_the_old_stream(make_server: MakeServer, tmp_path: Path, moment: str) -> None:
    server = make_server()
    before = lost_and_created_again(server, tmp_path / "APP", config_of("A"))
    app = Eager(server, config_of("A"), publishes=True, verb="UPDATE")
    app.once()
    with before_each(server, moment, app.once, times=2) as login:
        result = restore(login, tmp_path, "replace")
    assert_won(server, result, before)
    assert_nothing_vanished(server, app, result, tmp_path)


@slow
@pytest.mark.lines
@pytest.mark.parametrize("moment", [RESTORE, DATA], ids=["request", "data"])
def test_a_stream_with_other_subjects_is_saved_and_named(endpoint: Any, size: int, tmp_path: Path, moment: str) -> None:
    """No reservation keeps it out."""
    before = lost_and_created_again(endpoint, tmp_path / "APP", config_of("A", size))
    rounds.publish(endpoint, "A.x", *[b"old"] * 9)
    app = Eager(endpoint, config_of("A", size, subjects=["other"]), publishes=True)
    with before_each(endpoint, moment, app.once, times=5 if moment == RESTORE else 1) as login:
        result = restore(login, tmp_path, "replace")
    assert_won(endpoint, result, before)
    assert rounds.of(result, "A")["safety_backup"]["messages"] == 9
    if size == 1 or moment == RESTORE:  # a cluster holds the name from the request on
        assert "created_meanwhile" in str(result)
        assert_nothing_vanished(endpoint, app, result, tmp_path)


@slow
def test_a_message_just_before_the_second_deletion_is_saved(make_server: MakeServer, tmp_path: Path) -> None:
    """The new stream is empty when the run looks at it, and has fewer messages than the first safety backup."""
    server = make_server()
    before = lost_and_created_again(server, tmp_path / "APP", config_of("A"))
    rounds.publish(server, "A.x", *[b"old"] * 9)
    config = config_of("A", subjects=["other"])
    app = Eager(server, config, publishes=True)
    steps = iter([bool, Eager(server, config).once, app.once])

    def step() -> None:
        next(steps)()

    with before_each(server, rf"{RESTORE}|STREAM\.UPDATE\.A ", step, times=3) as login:
        result = restore(login, tmp_path, "replace")
    assert_won(server, result, before)
    assert_nothing_vanished(server, app, result, tmp_path)


@slow
def test_replace_empty_leaves_messages_alone(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    lost_and_created_again(server, tmp_path / "APP", config_of("A"))
    app = Eager(server, config_of("A", subjects=["other"]), publishes=True)
    with before_each(server, RESTORE, app.once) as login:
        result = restore(login, tmp_path, "replace_empty")
    assert result["failed"]
    assert rounds.of(result, "A")["now"] == "another stream"
    assert "another client" in result["msg"]
    assert oracle.stream_names(server) == ["A"]
    assert_nothing_vanished(server, app, result, tmp_path)


def copy_with_a_past(endpoint: Any, path: Path, config: dict[str, Any]) -> dict[str, Any]:
    """Back up a stream without subjects, whose origin is empty by now. An empty one takes its place."""
    rounds.create_stream(endpoint, "ORIGIN")
    rounds.publish(endpoint, "ORIGIN.x", b"1", b"2", b"3")
    oracle.ask(endpoint, "STREAM.CREATE.A", config)
    rounds.wait_messages(endpoint, "A", 3)
    before = {"A": oracle.dump(endpoint, "A")}
    rounds.backup_account(endpoint, path, streams=["A"])
    oracle.ask(endpoint, "STREAM.PURGE.ORIGIN")
    rounds.delete(endpoint, ["A"])
    oracle.ask(endpoint, "STREAM.CREATE.A", config)
    return before


@slow
@pytest.mark.parametrize("times", [6, 10**6], ids=["often", "always"])
def test_a_stream_without_subjects(make_server: MakeServer, tmp_path: Path, times: int) -> None:
    server, config = make_server(), {"name": "A", "sources": [{"name": "ORIGIN"}]}
    before = copy_with_a_past(server, tmp_path / "APP", config)
    with before_each(server, RESTORE, Eager(server, config).once, times) as login:
        result = restore(login, tmp_path, "replace_empty")
    assert oracle.stream_names(server) == ["A", "ORIGIN"]
    if times == 6:
        assert oracle.compare(before["A"], oracle.dump(server, "A")) == []
    else:
        assert "Stop that application" in result["msg"]


@slow
@pytest.mark.parametrize("limits", [{"max_streams": 1}, {"max_bytes_required": True}], ids=["no room", "max_bytes"])
def test_accounts_with_limits(make_server: MakeServer, tmp_path: Path, limits: dict[str, Any]) -> None:
    server = make_server(accounts={"APP": {"jetstream": limits}})
    config = config_of("A", max_bytes=1 << 20)
    before = lost_and_created_again(server, tmp_path / "APP", config)
    with before_each(
        server, RESTORE, Eager(server, config).once, times=6 if "max_streams" in limits else 10**6
    ) as login:
        assert_won(server, restore(login, tmp_path, "replace_empty"), before)


@slow
def test_the_old_stream_is_put_back(endpoint: Any, size: int, tmp_path: Path) -> None:
    faults.fill(endpoint, "A", faults.MIB, num_replicas=size)
    rounds.backup_account(endpoint, tmp_path / "APP")
    rounds.publish(endpoint, "A.x", b"new")
    old = oracle.dump(endpoint, "A")
    app, restores = Eager(endpoint, config_of("A", size)), []

    def rule(message: Message) -> bool:
        if not message.sender and re.search(RESTORE, f"{message.line} {message.content[:4000]!r}"):
            restores.append(message)
            app.once()
        return len(restores) > 1 or not re.match(rf"\$JS\.{DATA}", message.line)

    with Gate(lambda: urlsplit(endpoint.urls[0]).port, rule) as gate:
        result = restore({**endpoint.connection(), "servers": [gate.url]}, tmp_path, "replace", stall_timeout=2)
    assert rounds.of(result, "A")["now"] == "old stream put back", result
    assert oracle.compare(old, oracle.dump(endpoint, "A")) == []
    assert oracle.stream_names(endpoint) == ["A"]


@slow
@pytest.mark.parametrize("moment", [r"STREAM\.DELETE\.A ", RESTORE, "the end"], ids=["deletion", "restore", "end"])
def test_after_a_killed_run(make_server: MakeServer, tmp_path: Path, moment: str) -> None:
    server = make_server()
    before = lost_and_created_again(server, tmp_path / "APP", config_of("A"))
    app, passed = Eager(server, config_of("A")), []
    options = {"path": str(tmp_path / "APP"), "safety_path": str(tmp_path / "kept"), "on_conflict": "replace_empty"}
    stopped = threading.Event()

    def rule(message: Message) -> bool:
        text = f"{message.line} {message.content[:4000]!r}"
        passed.append(text)
        last = moment == "the end" and "STREAM.DELETE.natsops" in text and re.search(DATA, str(passed))
        if not message.sender and (last or re.search(moment, text)):
            stopped.set()
        return not stopped.is_set()

    with Gate(lambda: server.port, rule) as gate:
        process = ModuleProcess("jetstream_account_restore", {**server.connection(), "servers": [gate.url], **options})
        assert stopped.wait(60)
        process.kill()
    app.once()
    left = oracle.stream_names(server)
    assert any(name.startswith("natsops_probe_") for name in left)
    # A restored reservation would take the subjects of its stream.
    saved = kit.run("account_backup", server, "app", path=str(tmp_path / "meanwhile"), allow_empty=True)
    assert [one["stream"] for one in saved["streams"] if one["stream"] != "A"] == []
    assert rounds.restore_account(server, tmp_path / "APP", check=True, on_conflict="replace_empty")["changed"]
    assert oracle.stream_names(server) == left
    with before_each(server, rf"{RESTORE}|STREAM\.LIST", app.once) as login:
        result = restore(login, tmp_path, "replace_empty")
    assert not result.get("failed"), result
    assert oracle.stream_names(server) == ["A"]
    assert oracle.compare(before["A"], oracle.dump(server, "A")) == []
    assert oracle.stream_info(server, "A")["config"]["subjects"] == ["A.>"]


@slow
@pytest.mark.timeout(600)
def test_recover_wins(make_supervised: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_supervised()
    own = kit.client(apps, cluster)
    own.stream("ONE", 1)
    own.fill("ONE", 30)
    info = own.api("STREAM.INFO.ONE")
    rounds.backup_account(cluster, tmp_path / "APP")
    kit.not_leader(cluster, info["cluster"]["leader"])
    cluster.lose_disks(info["cluster"]["leader"])
    kit.until_placed(cluster, "ONE", 1)
    app = Eager(cluster, config_of("ONE", subjects=info["config"]["subjects"]), publishes=True)
    with before_each(cluster, RESTORE, app.once) as login:
        result = run_module("jetstream_account_recover", {**login, "path": str(tmp_path / "APP")})
    assert rounds.statuses(result) == {"ONE": "restored"}, result
    assert (own.lost("ONE"), app.acknowledged) == ([], set())
    assert oracle.stream_names(cluster) == ["ONE"]


@slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("how", ["later", "first", "first, publishes", "recover"])
def test_hold_wins(make_supervised: Any, apps: list[kit.App], tmp_path: Path, how: str) -> None:
    """The stream is deleted and created again, since no live server fits its placement."""
    cluster = make_supervised(size=4, tags=kit.tags(4))
    own = kit.client(apps, cluster)
    own.stream("ONE", 1, on="n4")
    own.fill("ONE", 30)
    config = config_of(
        "ONE", subjects=own.api("STREAM.INFO.ONE")["config"]["subjects"], placement={"tags": ["only:n2"]}
    )
    kit.not_leader(cluster, "n4")
    rounds.backup_account(cluster, tmp_path / "APP")
    cluster.hold("n4")
    options = {"path": str(tmp_path / "APP"), "placement": {"tags": ["only:n1"]}}
    app = Eager(cluster, config, publishes=how != "first")
    # Two create requests compare the configuration with the meta group.
    requests = iter(("compare", "compare", "delete", "create"))

    def first() -> None:
        if next(requests) == "create":
            wait_for(lambda: app.once() or own.api("STREAM.INFO.ONE").get("state"), 30, "the application's stream")

    def offline() -> bool:
        with contextlib.suppress(nats.errors.TimeoutError):
            return "error" in own.api("STREAM.INFO.ONE")
        return False

    if how == "recover":
        assert rounds.statuses(kit.run("account_hold", cluster, "app", path=options["path"])) == {"ONE": "failed"}
        wait_for(offline, 400, "the cluster gives the stream up")
    elif how == "later":
        result = kit.run("account_hold", cluster, "app", **options)
        app.once()
    else:
        with before_each(cluster, r"STREAM\.(DELETE|CREATE)\.ONE ", first, times=4) as login:
            result = run_module("jetstream_account_hold", {**login, **options})
    if how == "first, publishes":
        assert "on_conflict: merge" in rounds.of(result, "ONE")["reason"], result
        assert app.acknowledged == {one.sha256 for one in oracle.dump(cluster, "ONE")} != set()
        return
    assert how == "recover" or rounds.statuses(result) == {"ONE": "held"}, result
    with before_each(cluster, RESTORE, Eager(cluster, config, publishes=True).once) as login:
        result = run_module("jetstream_account_recover", {**login, **options, "wait_timeout": 5})
    assert rounds.statuses(result) == {"ONE": "restored"}, result
    assert own.lost("ONE") == []
