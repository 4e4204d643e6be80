# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Changes of consumers delete and strand no message without consent. A plain client counts, and reads on."""

from __future__ import annotations

import re
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import ApiError

from integration.cluster.kit import warned
from integration.expect import run_here
from integration.state.reader import Reader
from servers import Server, oracle
from servers.server import wait_for

pytestmark = pytest.mark.lines
X, Y, BOTH = ({"filter_subjects": one} for one in (["q.x"], ["q.y"], ["q.x", "q.y"]))
ODD, EVEN = [1, 3, 5, 7, 9], [2, 4, 6, 8, 10]


class Queue:
    """The stream Q. Odd sequences have the subject q.x, and even ones q.y."""

    def __init__(self, server: Server) -> None:
        self.server, self.config = server, {"name": "Q", "subjects": ["q.*"]}

    def begin(self, retention: str, rounds: int = 5, **consumers: dict[str, Any]) -> None:
        self.config["retention"] = retention
        assert self.apply(consumers)["changed"]
        self.publish(*"xy" * rounds)

    def publish(self, *keys: str) -> None:
        async def send(reader: Reader) -> None:
            for key in keys:
                await reader.publish(f"q.{key}", 1)

        self._with(send)

    def take(self, name: str, count: int = 100, leave: Any = ()) -> list[int]:
        return self._with(lambda reader: reader.take("Q", name, count, leave=leave))

    def refuse(self, name: str, sequence: int) -> None:
        self._with(lambda reader: reader.client.request(f"$JS.ACK.Q.{name}.1.{sequence}.1.1.0", b"-NAK"))

    def _with(self, work: Any) -> Any:
        async def run() -> Any:
            async with Reader(self.server) as reader:
                return await work(reader)

        return oracle.run(run())

    def declared(self, consumers: dict[str, Any], *others: dict[str, Any]) -> dict[str, Any]:
        own = {**self.config, "consumers": [{"name": name, **fields} for name, fields in consumers.items()]}
        return {**self.server.connection(), "declared": {"streams": [own, *others]}}

    def apply(self, consumers: dict[str, Any], *others: dict[str, Any], check: bool = False, **options: Any) -> Any:
        return run_here("jetstream_account_apply", {**self.declared(consumers, *others), **options}, check=check)

    def consumer(self, name: str, check: bool = False, **options: Any) -> Any:
        return run_here(
            "jetstream_consumer", {**self.server.connection(), "stream": "Q", "name": name, **options}, check=check
        )

    @property
    def held(self) -> list[int]:
        return [one.seq for one in oracle.fetch(self.server, "Q")]

    @property
    def names(self) -> list[str]:
        return [one for one in oracle.ask(self.server, "CONSUMER.NAMES.Q")["consumers"] or () if one[:3] != "JS_"]


@pytest.fixture
def queue(empty: Server) -> Queue:
    return Queue(empty)


def prune(number: int = 1) -> dict[str, Any]:
    return {"prune": True, "prune_confirm": f"APP {number}"}


def after_each_change(monkeypatch: pytest.MonkeyPatch, then: Any) -> None:
    """Call `then(js, subject)` after each request that has changed a stream or a consumer."""
    call = JetStream.call

    async def calling(js: JetStream, subject: str, request: Any = None, **options: Any) -> Any:
        answer = await call(js, subject, request, **options)
        if any(word in subject for word in (".CREATE.", ".UPDATE.", ".DELETE.")):
            await then(js, subject)
        return answer

    monkeypatch.setattr(JetStream, "call", calling)


def publishing(monkeypatch: pytest.MonkeyPatch, server: Server, subject: str) -> list[int]:
    """Publish a message after each change. The list gets the sequences that a stream has acknowledged."""
    stored: list[int] = []

    async def publish(_js: JetStream, _subject: str) -> None:
        async with Reader(server) as reader:
            names = await reader.ask("STREAM.NAMES", {"subject": subject})
            if names["streams"]:
                stored.append((await reader.client.jetstream().publish(subject, b"meanwhile")).seq)

    after_each_change(monkeypatch, publish)
    return stored


@pytest.mark.parametrize("retention", ["interest", "workqueue"])
def test_a_narrower_filter_needs_consent(queue: Queue, retention: str) -> None:
    queue.begin(retention, c=BOTH)
    lost = [{"field": "filter_subjects", "messages": 5, "exact": True}]
    for check in (True, False):
        refused = queue.consumer("c", check, **X)
        assert (refused.get("error"), refused.get("would_lose")) == ("would_lose_messages", lost), refused
        refused = queue.apply({"c": X}, check=check)
        assert "consumer Q > c: filter_subjects: 5 messages" in refused["msg"]
    assert len(queue.held) == 10
    assert queue.apply({"c": X}, allow_data_loss=True)["steps"][0]["lost"] == lost
    assert len(queue.held) == (5 if retention == "interest" else 10)


@pytest.mark.parametrize("retention", ["interest", "workqueue"])
def test_a_rename_loses_nothing(queue: Queue, monkeypatch: pytest.MonkeyPatch, retention: str) -> None:
    queue.begin(retention, old={})
    assert queue.take("old", 3, leave={3}) == [1, 2, 3]
    assert queue.apply({}, **prune())["error"] == "would_lose_messages"
    stored = publishing(monkeypatch, queue.server, "q.x")
    done = queue.apply({"new": {}}, **prune())
    assert "to new" in warned(done, cause="subjects_moved", consumer="old")
    assert (queue.names, queue.take("new")) == (["new"], [*range(3, 11), *stored])


def test_a_new_consumer_that_begins_later_saves_nothing(queue: Queue) -> None:
    queue.begin("interest", old={})
    for new, words in (
        ({"deliver_policy": "new"}, "10 messages"),
        ({"deliver_policy": "by_start_sequence", "opt_start_seq": 4}, ": 3 messages"),
        ({"inactive_threshold": "1m"}, "inactive_threshold: up to 10 messages"),
    ):
        assert words in queue.apply({"new": new}, **prune())["msg"]
    assert queue.names == ["old"]


def test_only_what_the_other_consumer_has_finished_goes(queue: Queue) -> None:
    queue.begin("interest", slow=BOTH, fast=Y)
    assert queue.consumer("slow", True, **X)["lost"] == []
    assert queue.take("fast", 2) == [2, 4]
    assert queue.consumer("slow", allow_data_loss=True, **X)["lost"][0]["messages"] == 2
    assert queue.held == [1, 3, *range(5, 11)]


def test_a_consumer_that_has_passed_messages_does_not_keep_them(queue: Queue) -> None:
    queue.begin("interest", slow=Y, wide=X)
    assert queue.take("wide") == ODD
    assert "up to 5 messages" in queue.apply({"wide": BOTH}, **prune())["msg"]
    # Now it shows sequence 9, although it has passed 10 too.
    assert queue.apply({"slow": Y, "wide": BOTH})["changed"]
    queue.publish("x")
    assert "up to 5 messages" in queue.apply({"wide": BOTH}, **prune())["msg"]


def test_a_wider_filter_gets_the_jobs_that_wait(queue: Queue) -> None:
    queue.begin("workqueue", c=X)
    assert queue.take("c") == ODD
    assert queue.consumer("c", **BOTH)["status"] == "recreated"
    assert queue.take("c") == EVEN


def test_subjects_move_between_the_workers_of_a_queue(queue: Queue) -> None:
    queue.begin("workqueue", a={"filter_subjects": ["q.z"]}, b=BOTH)
    assert queue.take("a") == []
    assert "swaps" in queue.apply({"a": BOTH, "b": {"filter_subjects": ["q.z"]}})["msg"]
    done = queue.apply({"a": Y, "b": X})
    assert [one["consumer"] for one in done["steps"]] == ["b", "a"], done["msg"]
    assert (queue.take("a"), queue.take("b")) == (EVEN, ODD)


def test_two_consumers_exchange_their_subjects(queue: Queue, monkeypatch: pytest.MonkeyPatch) -> None:
    queue.begin("interest", 0, a=X, b=Y)

    async def fail(_js: JetStream, subject: str) -> None:
        if subject.endswith(".Q.a"):
            raise ApiError("The run ends here.", err_code=1, code=500, description="")

    with monkeypatch.context() as patch:
        after_each_change(patch, fail)
        assert queue.apply({"a": Y, "b": X})["failed"]
    queue.publish("x")
    assert queue.apply({"a": Y, "b": Y})["error"] == "would_lose_messages"
    assert not run_here("jetstream_account_diff", queue.declared({"a": Y, "b": Y}))["as_declared"]
    assert queue.apply({"a": Y, "b": X})["changed"]
    assert (queue.names, queue.take("b")) == (["a", "b"], [1])


def test_messages_that_come_after_the_plan_stop_the_step(queue: Queue, monkeypatch: pytest.MonkeyPatch) -> None:
    queue.begin("interest", 0, c=BOTH)
    stored = publishing(monkeypatch, queue.server, "q.y")
    queue.config["description"] = "first"
    assert queue.apply({"c": X}).get("error") == "would_lose_messages"
    assert queue.take("c") == stored == [1]


def test_what_a_consumer_gave_up_or_would_give_up(queue: Queue) -> None:
    queue.begin("interest", 1, c={"max_deliver": 1}, d={"deliver_policy": "new", **Y})
    assert queue.take("c", 1, leave={1}) == [1]
    queue.refuse("c", 1)
    assert queue.take("c") == [2]
    if queue.server.line >= (2, 12):
        assert re.search(r"1 message\b.*max_deliver", queue.consumer("c", ack_policy="all")["msg"])
        assert queue.consumer("c", state="absent")["error"] == "consumer_has_messages"
    assert queue.take("d", leave={2}) == [2]
    assert "max_deliver: up to 1 message" in queue.consumer("d", max_deliver=1)["msg"]
    assert "inactive_threshold: up to 1 message" in queue.consumer("d", inactive_threshold="1s")["msg"]


def test_consumers_come_before_interest_retention_and_tighter_limits(queue: Queue) -> None:
    queue.begin("limits", c=X)
    queue.config.update(retention="interest", consumer_limits={"max_ack_pending": 50})
    assert "retention: up to 5 messages" in queue.apply({"c": {"max_ack_pending": 50}})["msg"]
    done = queue.apply({"c": {"max_ack_pending": 50}, "d": Y})
    assert [one["consumer"] for one in done["steps"]] == ["c", "d", ""], done["msg"]
    assert (queue.take("c"), queue.take("d")) == (ODD, EVEN)


@pytest.mark.parametrize("copies", [{"mirror": {"name": "Q"}}, {"sources": [{"name": "Q"}]}, {"subjects": ["new"]}])
def test_a_new_interest_stream_takes_nothing_before_it_has_its_consumers(
    queue: Queue, monkeypatch: pytest.MonkeyPatch, copies: dict[str, Any]
) -> None:
    queue.begin("limits")
    new = {"name": "NEW", "retention": "interest", "consumers": [{"name": "c"}], **copies}

    def last() -> int:
        return oracle.stream_info(queue.server, "NEW")["state"]["last_seq"]

    async def let_it_copy(js: JetStream, _subject: str) -> None:
        info = await js.stream_info("NEW")
        while (info.config.get("mirror") or info.config.get("sources")) and info.last_seq < 10:
            info = await js.stream_info("NEW")

    stored = publishing(monkeypatch, queue.server, "new") if "subjects" in copies else range(10)
    after_each_change(monkeypatch, let_it_copy)
    assert queue.apply({}, new)["summary"]["created"] == 2
    assert oracle.stream_info(queue.server, "NEW")["state"]["messages"] == len(stored) == last()
    assert queue.apply({}, new)["changed"] is False


@pytest.mark.parametrize("after", [{"new": {}}, {"old": {"max_waiting": 7}}])
def test_a_mirror_does_not_take_the_jobs_meanwhile(
    queue: Queue, monkeypatch: pytest.MonkeyPatch, after: dict[str, Any]
) -> None:
    queue.begin("workqueue", 1, old={})
    mirror = {"name": "M", "mirror": {"name": "Q"}}
    queue.apply({"old": {}}, mirror)
    wait_for(lambda: oracle.stream_info(queue.server, "M")["state"]["last_seq"] == 2, 30, "the mirror")

    async def let_it_take(js: JetStream, _subject: str) -> None:
        last = (await js.stream_info("Q")).last_seq
        while any(
            one.ack_floor["stream_seq"] < last for one in (await js.consumers("Q")).items if one.name[:3] == "JS_"
        ):
            pass

    stored = publishing(monkeypatch, queue.server, "q.x")
    after_each_change(monkeypatch, let_it_take)
    done = queue.apply(after, mirror, **prune())
    if queue.server.line < (2, 14):
        assert (done["failed"], done["changed"], "consumer Q > " in done["msg"]) == (True, False, True)
        return
    assert queue.names == list(after), done["msg"]
    assert queue.take(*after) == [1, 2, *stored]
