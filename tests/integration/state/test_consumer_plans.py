# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Consumers become as declared, keep their position, and lose nothing. A plain client reads on."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply import consumer, consumer_checks
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply.consumer import apply_consumer
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply.model import ApplyError, Rules
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.declaration import parsed
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import CONSUMER_FIELDS
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.known_fields import unsupported_consumer_fields
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.session import Session
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.live.consumers import remove_consumer

from integration.state.consumer_kit import make, plan, rests
from integration.state.reader import Load, Reader, sequence_of
from integration.state.samples import CONSUMER, Sample, filled
from integration.tail.kit import opened
from servers import Server

pytestmark = pytest.mark.lines


@pytest.fixture(autouse=True)
def nobody_else(monkeypatch: pytest.MonkeyPatch) -> None:
    """Do not wait for other runs that could have begun at the same moment."""
    monkeypatch.setattr(consumer, "_SAME_MOMENT", 0.01)


@pytest.mark.parametrize("sample", CONSUMER, ids=[f"{one.field}-{index}" for index, one in enumerate(CONSUMER)])
async def test_each_field_changes_once(js: JetStream, reader: Reader, sample: Sample) -> None:
    await reader.stream("FIELDS")
    await reader.publish("FIELDS.a", 5)
    one, other = (filled({**sample.more, sample.field: value}, "c") for value in (sample.one, sample.other))
    if any(unsupported_consumer_fields(parsed(each, CONSUMER_FIELDS), js.line) for each in (one, other)):
        with pytest.raises(ApplyError) as refusal:
            await make(js, "FIELDS", "c", {**one, **other})
        assert refusal.value.error == "unsupported_by_server"
        return
    assert (await make(js, "FIELDS", "c", one)).action == "create"
    changed = await make(js, "FIELDS", "c", other)
    assert changed.action in ("update", "recreate")
    assert sample.field in {each.name for each in changed.changes}
    assert await rests(reader, "FIELDS") == []


@pytest.mark.parametrize("retention", ["limits", "interest"])
@pytest.mark.parametrize(
    ("before", "after"),
    [
        ({}, {"ack_policy": "all"}),
        ({}, {"deliver_policy": "new"}),
        ({"deliver_policy": "new"}, {"deliver_policy": "all"}),
        ({"deliver_policy": "new"}, {"max_waiting": 7}),
        ({}, {"deliver_policy": "by_start_sequence", "opt_start_seq": 1000}),
        ({}, {"deliver_policy": "by_start_time", "opt_start_time": "2020-01-01T00:00:00Z"}),
        ({"filter_subjects": ["KEEP.a"]}, {"mem_storage": True}),
    ],
)
async def test_a_consumer_is_created_again_where_it_was(
    js: JetStream, reader: Reader, retention: str, before: dict[str, Any], after: dict[str, Any]
) -> None:
    await reader.stream("KEEP", retention=retention)
    await reader.consumer("KEEP", "slow")  # holds everything on an interest stream
    await make(js, "KEEP", "c", before)
    await reader.publish("KEEP.a", 20)
    assert await reader.take("KEEP", "c", 12, leave={9, 11}) == list(range(1, 13))
    changed = await make(js, "KEEP", "c", after)
    assert (changed.action, changed.start, changed.again) == ("recreate", 9, 2)
    await reader.publish("KEEP.a", 5)
    assert await reader.take("KEEP", "c", 100) == list(range(9, 26))
    assert await rests(reader, "KEEP") == []
    # The old deliver policy is declared again: the position stays.
    assert (await make(js, "KEEP", "c", {"deliver_policy": "all", "max_waiting": 9})).start == 26
    await reader.publish("KEEP.a", 1)
    assert await reader.take("KEEP", "c", 100) == [26]


@pytest.mark.parametrize(
    ("policy", "first"),
    [
        ({"deliver_policy": "new"}, 11),
        ({"deliver_policy": "last"}, 10),
        ({"deliver_policy": "last", "filter_subjects": ["NONE.b"]}, 5),
        ({"deliver_policy": "by_start_sequence", "opt_start_seq": 4}, 4),
        ({}, 1),
    ],
)
async def test_nothing_acknowledged_yet(js: JetStream, reader: Reader, policy: dict[str, Any], first: int) -> None:
    await reader.stream("NONE")
    await reader.publish("NONE.a", 4)
    await reader.publish("NONE.b", 1)
    await reader.publish("NONE.a", 5)
    await make(js, "NONE", "c", policy)
    await reader.publish("NONE.b", 3)
    seen = await reader.take("NONE", "c", 2, leave=range(100))
    assert seen[0] == first
    assert (await make(js, "NONE", "c", {"max_waiting": 9})).start == first
    assert (await reader.take("NONE", "c", 2)) == seen


async def test_a_consumer_of_a_work_queue_keeps_its_messages(js: JetStream, reader: Reader) -> None:
    await reader.stream("QUEUE", retention="workqueue")
    await make(js, "QUEUE", "c", {"filter_subjects": ["QUEUE.a"]})
    await reader.publish("QUEUE.a", 20)
    await reader.take("QUEUE", "c", 12, leave={9, 11})
    changed = await make(js, "QUEUE", "c", {"max_waiting": 7})
    assert (changed.action, changed.again) == ("recreate", 2)
    assert await reader.take("QUEUE", "c", 100) == [9, 11, *range(13, 21)]
    assert await rests(reader, "QUEUE") == []


async def test_a_consumer_without_acknowledgements_reads_on(js: JetStream, reader: Reader) -> None:
    await reader.stream("PLAIN")
    await make(js, "PLAIN", "c", {"ack_policy": "none"})
    await reader.publish("PLAIN.a", 20)
    await reader.take("PLAIN", "c", 12)
    assert (await make(js, "PLAIN", "c", {"ack_policy": "explicit"})).start == 13
    assert await reader.take("PLAIN", "c", 100) == list(range(13, 21))


async def test_a_stream_that_went_back(js: JetStream, reader: Reader) -> None:
    """The position lies behind the stream's end. The consumer gets the next message."""
    await reader.stream("BACK", first_seq=100)
    await reader.publish("BACK.a", 5)
    await make(js, "BACK", "c", {"deliver_policy": "by_start_sequence", "opt_start_seq": 900})
    await make(js, "BACK", "c", {"ack_policy": "all"})
    await reader.publish("BACK.a", 2)
    assert await reader.take("BACK", "c", 10) == [105, 106]


class Killed(BaseException):
    """The process ends here. Nothing that cleans up after errors runs."""


def killed_at(js: JetStream, monkeypatch: pytest.MonkeyPatch, number: int, *, sent: bool) -> None:
    """End the run at a request that changes something, before it is sent or before its answer arrives."""
    left, call = [number], js.call

    async def dying(subject: str, request: Any = None, **options: Any) -> Any:
        changes = not any(word in subject for word in ("INFO", "LIST", "MSG.GET"))
        left[0] -= changes
        if changes and not left[0] and not sent:
            raise Killed
        try:
            return await call(subject, request, **options)
        finally:
            if changes and not left[0]:
                raise Killed

    monkeypatch.setattr(js, "call", dying)


@pytest.mark.parametrize("retention", ["limits", "interest", "workqueue"])
@pytest.mark.parametrize("sent", [False, True])
async def test_a_run_killed_anywhere_is_continued_by_the_next(
    server: Server, reader: Reader, monkeypatch: pytest.MonkeyPatch, retention: str, *, sent: bool
) -> None:
    declared = {"max_waiting": 7}
    for number in range(1, 100):
        await reader.stream("KILL", retention=retention)
        await reader.consumer("KILL", "c", filter_subject="KILL.a", max_deliver=9)
        await reader.publish("KILL.a", 10)
        assert await reader.take("KILL", "c", 6, leave={5}) == [1, 2, 3, 4, 5, 6]
        async with opened(server) as js:
            todo = await plan(js, "KILL", "c", declared)
            ended = False
            killed_at(js, monkeypatch, number, sent=sent)
            try:
                await apply_consumer(js, todo, Rules())
            except Killed:
                ended = True
        await reader.publish("KILL.a", 2)
        async with opened(server) as js:
            if ended:
                await apply_consumer(js, await plan(js, "KILL", "c", declared), Rules())
            assert (await plan(js, "KILL", "c", declared)).action == "none"
        config = (await reader.info("KILL", "c"))["config"]
        assert (config["max_waiting"], config["max_deliver"], config["filter_subject"]) == (7, 9, "KILL.a")
        seen = await reader.take("KILL", "c", 100)
        # What was acknowledged behind the first missing acknowledgement comes again, if the stream still has it.
        assert [one for one in seen if one != 6] == [5, 7, 8, 9, 10, 11, 12], number
        assert await rests(reader, "KILL") == []
        if not ended:
            assert number > 3
            return
    raise AssertionError("it never came to its end")


@pytest.mark.parametrize("retention", ["limits", "interest", "workqueue"])
async def test_no_message_is_lost_while_clients_go_on(
    server: Server, js: JetStream, reader: Reader, retention: str
) -> None:
    await reader.stream("LOAD", retention=retention)
    await reader.consumer("LOAD", "c")
    async with Load(server, "LOAD", "c") as load:
        for number in range(8):
            await load.wait(15)
            first = await plan(js, "LOAD", "c", {"max_waiting": 10 + number})
            assert first.action == "recreate"
            await apply_consumer(js, first, Rules())
    assert len(load.stored) > 100
    assert set(load.stored) <= set(load.seen)
    # Only what was under way comes twice.
    assert len(load.seen) - len(set(load.seen)) <= 8 * load.BATCH
    state = (await reader.ask("STREAM.INFO.LOAD"))["state"]
    assert state["messages"] == (len(load.stored) if retention == "limits" else 0)


async def test_runs_at_the_same_time_do_not_harm_each_other(
    server: Server, js: JetStream, reader: Reader, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.undo()
    await reader.stream("TWICE", retention="interest")
    await reader.consumer("TWICE", "c")
    async with Load(server, "TWICE", "c") as load, opened(server) as other:
        ended: list[object] = []
        for number in range(8):
            plans = [await plan(one, "TWICE", "c", {"max_waiting": 10 + number}) for one in (js, other)]
            runs = (apply_consumer(one, todo, Rules()) for one, todo in zip((js, other), plans, strict=True))
            ended += await asyncio.gather(*runs, return_exceptions=True)
    errors = [one for one in ended if isinstance(one, BaseException)]
    assert {getattr(one, "error", repr(one)) for one in errors} <= {"locked"}
    assert set(load.stored) <= set(load.seen)
    assert await rests(reader, "TWICE") == []


async def test_a_push_consumer_goes_on_with_its_subscriber(js: JetStream, reader: Reader) -> None:
    await reader.stream("PUSH", retention="interest")
    seen = []

    async def take(message: Any) -> None:
        seen.append(sequence_of(message.reply))
        await message.respond(b"+ACK")

    subscription = await reader.client.subscribe("push.out", cb=take)
    await reader.consumer("PUSH", "c", deliver_subject="push.out")
    for heartbeat in ("11s", "12s", "13s"):
        await reader.publish("PUSH.a", 20)
        # Without CONSUMER.RESET, only a consumer at the stream's first sequence keeps its deliver policy.
        for _attempt in range(0 if js.line.resets_consumers else 100):
            if not (await reader.ask("STREAM.INFO.PUSH"))["state"]["messages"]:
                break
            await asyncio.sleep(0.05)
        # A heartbeat has no reply subject, and none comes within this test.
        first = await make(js, "PUSH", "c", {"idle_heartbeat": heartbeat})
        assert (first.action, first.warnings) == ("recreate", ())
    await reader.publish("PUSH.a", 1)
    for _attempt in range(100):
        if len(set(seen)) == 61:
            break
        await asyncio.sleep(0.05)
    assert set(seen) == set(range(1, 62))
    await subscription.unsubscribe()
    await reader.client.flush()
    for _attempt in range(100):
        warnings = (await plan(js, "PUSH", "c", {})).warnings
        if warnings:
            break
        await asyncio.sleep(0.05)
    assert (warnings[0].cause, "push.out" in warnings[0]) == ("no_listener", True)


async def test_streams_that_take_no_messages(js: JetStream, reader: Reader) -> None:
    """A sealed stream and a mirror: their consumers are created again like others."""
    await reader.request("STREAM.DELETE.COPY")
    await reader.stream("SEALED")
    await reader.publish("SEALED.a", 10)
    config = (await reader.ask("STREAM.INFO.SEALED"))["config"]
    await reader.ask("STREAM.UPDATE.SEALED", {**config, "sealed": True})
    await reader.ask("STREAM.CREATE.COPY", {"name": "COPY", "mirror": {"name": "SEALED"}})
    for _attempt in range(100):
        if (await reader.ask("STREAM.INFO.COPY"))["state"]["messages"] == 10:
            break
        await asyncio.sleep(0.05)
    for stream in ("SEALED", "COPY"):
        await reader.consumer(stream, "c")
        await reader.take(stream, "c", 4)
        assert (await make(js, stream, "c", {"ack_policy": "all"})).start == 5
        assert await reader.take(stream, "c", 100) == [5, 6, 7, 8, 9, 10]
        assert await rests(reader, stream) == []


@pytest.mark.parametrize("retention", ["limits", "interest", "workqueue"])
async def test_the_old_consumer_comes_back_if_the_server_refuses_the_new_one(
    js: JetStream, reader: Reader, monkeypatch: pytest.MonkeyPatch, retention: str
) -> None:
    await reader.stream("BACK", retention=retention)
    await reader.consumer("BACK", "c", max_deliver=9, filter_subject="BACK.a")
    await reader.publish("BACK.a", 10)
    await reader.take("BACK", "c", 4)

    async def silent(*_args: object) -> None:
        """The server does not say before that it will refuse."""

    monkeypatch.setattr(consumer_checks, "_ask", silent)
    todo = await plan(js, "BACK", "c", {"max_waiting": 7, "rate_limit_bps": 100})
    with pytest.raises(ApplyError, match=r"restored.*position") as refusal:
        await apply_consumer(js, todo, Rules())
    assert refusal.value.err_code == 10086
    config = (await reader.info("BACK", "c"))["config"]
    assert (config["max_deliver"], config["max_waiting"]) == (9, 512)
    assert await reader.take("BACK", "c", 100) == [5, 6, 7, 8, 9, 10]
    assert await rests(reader, "BACK") == []


async def test_a_lost_connection_is_continued(server: Server, reader: Reader, monkeypatch: pytest.MonkeyPatch) -> None:
    """The connection ends after the old consumer was deleted. The same run goes on over a new one."""
    await reader.stream("LOST", retention="interest")
    await reader.consumer("LOST", "c")
    await reader.publish("LOST.a", 10)
    await reader.take("LOST", "c", 4)
    broken: list[bool] = []

    async def work(js: JetStream) -> None:
        remove = remove_consumer

        async def removing(js: JetStream, stream: str, name: str) -> None:
            await remove(js, stream, name)
            if name == "c" and not broken:
                broken.append(True)
                client = js.connection._client
                client._transport.close()

        monkeypatch.setattr(consumer, "remove_consumer", removing)
        await apply_consumer(js, await plan(js, "LOST", "c", {"max_waiting": 7}), Rules())

    async with Session(make_options(server.connection())) as session:
        await session.run(work)
    assert broken
    assert (await reader.info("LOST", "c"))["config"]["max_waiting"] == 7
    assert await reader.take("LOST", "c", 100) == [5, 6, 7, 8, 9, 10]
    assert await rests(reader, "LOST") == []
