# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the tests of cluster modules share: running a module, streams, publishers, counting with a plain consumer."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import json
import subprocess
import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Any

import nats
import nats.errors
import nats.js.errors

from integration import rounds
from servers import Cluster, Server, ServerError, wait_for
from servers.ansible import ModuleProcess
from servers.gate import Gate, Message, Rule


def start(module: str, cluster: Any, user: Any = "sys", check: Any = False, **params: Any) -> subprocess.Popen[str]:
    """Start a module as the program that Ansible runs."""
    arguments = {**cluster.connection(user), **params, "_ansible_check_mode": check, "_ansible_diff": True}
    return ModuleProcess(f"jetstream_{module}", arguments).process


def finish(process: subprocess.Popen[str], timeout: float = 240.0) -> dict[str, Any]:
    """The result of a module that was started."""
    out, err = process.communicate(timeout=timeout)
    assert out.strip(), f"no result: {err}"
    result = json.loads(out)
    assert "Traceback" not in out + err, out + err
    return dict(result)


def run(module: str, cluster: Any, user: Any = "sys", check: Any = False, **params: Any) -> dict[str, Any]:
    """Run a module to its end."""
    return finish(start(module, cluster, user, check, **params))


def accounts(cluster: Any, *names: str) -> list[dict[str, Any]]:
    """Entries of the option accounts; by default all accounts with JetStream."""
    users = {"APP": "app", "OTHER": "other"}
    return [{"name": name, **cluster.setup.module_options(users[name])} for name in names or users]


# Seconds. A new group answers only when it has a leader, and each election that fails costs 4 to 9 s.
_ELECTIONS = 30.0


class App:
    """A plain client of an account, usable from synchronous tests."""

    def __init__(self, cluster: Any, user: str = "app") -> None:
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        self._cluster = cluster
        self._user = user
        self._publishing = False
        self._tasks: list[Any] = []
        self.acknowledged: dict[str, list[int]] = {}
        self.client = self.call(self._connect())
        self.js = self.client.jetstream(timeout=5)

    async def _connect(self) -> Any:
        async def quiet(_error: Exception) -> None:
            """Servers die in these tests; what matters is counted."""

        return await nats.connect(
            self._cluster.urls,
            **self._cluster.auth(self._user),
            error_cb=quiet,
            reconnect_time_wait=0.1,
            max_reconnect_attempts=-1,
            connect_timeout=2,
        )

    def call(self, work: Any, timeout: float | None = 60.0) -> Any:
        """Run a coroutine to its end."""
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(timeout)

    def api(self, subject: str, payload: Any = None, timeout: float = 5.0) -> dict[str, Any]:
        """One JetStream API request's answer."""
        body = b"" if payload is None else json.dumps(payload).encode()
        message = self.call(self.client.request(f"$JS.API.{subject}", body, timeout=timeout))
        return dict(json.loads(message.data))

    def stream(self, name: str, replicas: int, on: str = "", **config: Any) -> None:
        """Create a stream, with its copy on the server whose tag is `only:<on>` where `on` is given."""
        if on:
            config["placement"] = {"tags": [f"only:{on}"]}
        config = {"name": name, "subjects": [f"{name}.>"], "num_replicas": replicas, **config}
        self._create(f"STREAM.CREATE.{name}", config)

    def consumer(self, stream: str, name: str, replicas: int = 0) -> None:
        """Create a durable pull consumer."""
        config = {"durable_name": name, "ack_policy": "explicit", "num_replicas": replicas}
        request = {"stream_name": stream, "config": config}
        self._create(f"CONSUMER.DURABLE.CREATE.{stream}.{name}", request)

    def _create(self, subject: str, request: dict[str, Any]) -> None:
        """The answer to an account's first request through a server can be lost, so it is asked for again.

        That server subscribes to the answers only then. The server that gets the new stream may not know that yet.
        And a new meta leader calls a current peer offline until its first statistics come, which no monitor shows.
        """

        def placed() -> dict[str, Any] | None:
            try:
                answer = self.api(subject, request, _ELECTIONS / 2)
            except nats.errors.TimeoutError:
                answer = self.api(subject, request, _ELECTIONS)
            return None if "peer offline" in answer.get("error", {}).get("description", "") else answer

        answer = wait_for(placed, 60, f"{subject} without offline peers", interval=1)
        assert "error" not in answer, answer

    def fill(self, name: str, count: int, size: int = 0) -> None:
        """Publish numbered messages, of `size` bytes at least, and keep which were acknowledged."""
        self.call(self._fill(name, count, size))

    async def _fill(self, name: str, count: int, size: int) -> None:
        done = self.acknowledged.setdefault(name, [])
        for _count in range(count):
            number = len(done)
            for _attempt in range(300):
                with contextlib.suppress(nats.errors.Error, nats.js.errors.Error):
                    await self.js.publish(f"{name}.x", str(number).encode().ljust(size), timeout=1)
                    done.append(number)
                    break
                await asyncio.sleep(0.1)
            else:
                raise AssertionError(f"{name} takes no messages")

    def publish_to(self, *names: str) -> None:
        """Publish to streams until `stop_publishing`; failures are skipped, acknowledged numbers are kept."""
        self._publishing = True
        for name in names:
            self._tasks.append(asyncio.run_coroutine_threadsafe(self._publish(name), self._loop))

    async def _publish(self, name: str) -> None:
        done = self.acknowledged.setdefault(name, [])
        number = len(done)
        while self._publishing:
            number += 1
            try:
                await self.js.publish(f"{name}.x", str(number).encode(), timeout=1)
                done.append(number)
                await asyncio.sleep(0.01)
            except (nats.errors.Error, nats.js.errors.Error, OSError):
                await asyncio.sleep(0.1)

    def wait_published(self, name: str, more: int = 20) -> None:
        """Wait until the publisher of `publish_to` has that many more acknowledgements."""
        done = self.acknowledged.setdefault(name, [])
        wanted = len(done) + more
        wait_for(lambda: len(done) >= wanted, 60, f"{more} more messages in {name}")

    def stop_publishing(self) -> None:
        """End all publishers."""
        self._publishing = False
        for task in self._tasks:
            task.result(20)
        self._tasks.clear()

    def lost(self, name: str) -> list[int]:
        """Acknowledged numbers that a plain client does not find in the stream."""
        # The timeout is per message: on a slower machine, the publishers run longer and each read takes longer too.
        found = self.call(self._read(name), None)
        return [number for number in self.acknowledged[name] if number not in found]

    async def _read(self, name: str) -> set[int]:
        # A consumer could be placed on a dead server, or need a meta leader. This needs only the stream's leader.
        found: set[int] = set()
        sequence = 1
        while message := await asyncio.wait_for(self._next_message(name, sequence), 120):
            found.add(int(base64.b64decode(message["data"])))
            sequence = message["seq"] + 1
        return found

    async def _next_message(self, name: str, sequence: int) -> dict[str, Any] | None:
        """The first message from a sequence on. After the death of a server, it waits for the stream's new leader."""
        request = json.dumps({"seq": sequence, "next_by_subj": f"{name}.>"}).encode()
        while True:
            with contextlib.suppress(nats.errors.TimeoutError, nats.errors.NoRespondersError):
                reply = await self.client.request(f"$JS.API.STREAM.MSG.GET.{name}", request, timeout=2)
                answer = json.loads(reply.data)
                code = answer.get("error", {}).get("err_code")
                if code != 10008:  # no leader
                    assert code in (None, 10037), answer
                    return answer.get("message")
            await asyncio.sleep(0.1)

    def close(self) -> None:
        """End the connection and the thread."""
        self._publishing = False
        with contextlib.suppress(Exception):
            self.call(self.client.close(), 5)
        self.call(_end_tasks())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(5)
        self._loop.close()


async def _end_tasks() -> None:
    """A client that is closed while it reconnects leaves tasks. Their collection would fail a later test."""
    # Some tasks of nats-py go on after a first cancellation.
    while tasks := asyncio.all_tasks() - {asyncio.current_task()}:
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks, timeout=0.1)


def client(apps: list[App], cluster: Cluster) -> App:
    """A client that the fixture `apps` closes."""
    apps.append(App(cluster))
    return apps[-1]


def tags(size: int) -> dict[str, list[str]]:
    """A tag of its own for each server, and an availability zone for every two."""
    return {f"n{number}": [f"only:n{number}", f"az:{(number + 1) // 2}"] for number in range(1, size + 3)}


def server_of(cluster: Cluster, stream: str, account: str = "APP") -> list[str]:
    """Names of the servers that have a copy of a stream, by their own answers."""
    return sorted(node.name for node in cluster.running if stream in node.streams(account))


def members(cluster: Cluster) -> list[str]:
    """The members of the meta group by the word of its leader."""
    leader = cluster.wait_meta_leader()
    meta = leader.monitor("/jsz")["meta_cluster"]
    return sorted([leader.name, *(peer["name"] for peer in meta.get("replicas") or [])])


def until_placed(cluster: Cluster, stream: str, copies: int, account: str = "APP") -> None:
    """Wait until a stream has a leader and that many copies, all of them current."""
    try:
        wait_for(lambda: len(server_of(cluster, stream, account)) >= copies, 90, f"{copies} copies of {stream}")
    except ServerError as error:
        tails = "\n".join(node.tail(30) for node in cluster.nodes)
        raise ServerError(f"{error}; {server_of(cluster, stream, account)} have one\n{tails}") from None
    cluster.settle(stream, account=account)


def until_on_disk(cluster: Cluster, stream: str, last: int) -> None:
    """A follower writes a moment after it has counted."""
    subject = f"{stream}.x".encode()

    def written(node: Server) -> int:
        blocks = (node.store / "jetstream/APP/streams" / stream / "msgs").glob("*.blk")
        return sum(one.read_bytes().count(subject) for one in blocks)

    wait_for(lambda: min(map(written, cluster.nodes)) >= last, 30, "the disks")


def warned(result: dict[str, Any], **fields: Any) -> str:
    """The messages of the warnings that have these values in `warning_details`; empty if there are none."""
    return "\n".join(rounds.warned(result, **fields))


def refused(result: dict[str, Any], *words: str) -> None:
    """Hold that a run refused for these reasons, the first one first, and touched nothing."""
    assert result.get("failed") is True, result
    assert result["changed"] is False
    assert result["error"] == words[0], result["msg"]
    assert {one["word"] for one in result["refusals"]} == set(words), result["refusals"]


def findings(result: dict[str, Any]) -> set[str]:
    """Ids of the findings of jetstream_cluster_info."""
    return {one["id"] for one in result["findings"]}


def not_leader(cluster: Cluster, *names: str) -> None:
    """Have somebody else lead the meta group than these."""
    for _attempt in range(20):
        if cluster.wait_meta_leader().name not in names:
            return
        run("leader_stepdown", cluster)
    raise AssertionError(f"{names} keep leading")


def through_each(cluster: Any, module: str, user: Any = "sys", **params: Any) -> dict[str, dict[str, Any]]:
    """The results of a module that is connected to each live server alone, by server; all at once."""
    runs = {node.name: start(module, cluster, user, **{"servers": [node.url], **params}) for node in cluster.running}
    return {name: finish(process) for name, process in runs.items()}


def through_gates(
    cluster: Any, make_rule: Callable[[], Rule], module: str, *, meanwhile: Callable[[], Any] = bool, **params: Any
) -> dict[str, dict[str, Any]]:
    """As `through_each`, with a gate between each module and its server; `meanwhile` is called while they run."""
    with contextlib.ExitStack() as stack:
        gates = {
            node.name: stack.enter_context(Gate(partial(getattr, node, "port"), make_rule()))
            for node in cluster.running
        }
        runs = {name: start(module, cluster, **{"servers": [gate.url], **params}) for name, gate in gates.items()}
        meanwhile()
        return {name: finish(process) for name, process in runs.items()}


def while_held(
    cluster: Any, module: str, subject: str, change: Callable[[], Any], **params: Any
) -> dict[str, dict[str, Any]]:
    """The results of a module, through each live server, whose request `subject` waits while `change` is made."""
    arrived, released = threading.Semaphore(0), threading.Event()

    def hold(message: Message) -> bool:
        if message.line.startswith(f"{subject} "):
            arrived.release()
            released.wait(120)
        return True

    def meanwhile() -> None:
        try:
            for _each in cluster.running:
                assert arrived.acquire(timeout=120), f"no module asked for {subject}"
            change()
        finally:
            released.set()

    return through_gates(cluster, lambda: hold, module, meanwhile=meanwhile, **params)


def found_by_each(cluster: Any, *ids: str, user: Any = "sys", timeout: float = 90.0, **params: Any) -> None:
    """Hold that jetstream_cluster_info has these findings whichever live server it is connected to."""
    deadline = time.monotonic() + timeout
    while True:
        looks = through_each(cluster, "cluster_info", user, **params)
        assert not any(look.get("failed") for look in looks.values()), looks
        lacking = {name: sorted(set(ids) - findings(look)) for name, look in looks.items()}
        if not any(lacking.values()):
            return
        seen = {name: sorted(findings(look)) for name, look in looks.items()}
        assert time.monotonic() < deadline, f"not found through {lacking}; found: {seen}"


def refused_by_each(cluster: Any, module: str, *words: str, **params: Any) -> None:
    """Hold that a module refuses for just these reasons, the first one first, whichever live server it talks to."""
    for result in through_each(cluster, module, **params).values():
        refused(result, *words)
