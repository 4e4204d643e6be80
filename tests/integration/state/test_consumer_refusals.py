# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The plan of a consumer says what the server will answer, and which consumers are left alone."""

from __future__ import annotations

import dataclasses
import datetime
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply.consumer import (
    apply_consumer,
    plan_consumer,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply.model import ApplyError, Rules
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.declaration import (
    consumer_request,
    parsed,
    wanted_consumer,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import CONSUMER_FIELDS
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState

from integration.state.consumer_kit import make, plan
from integration.state.reader import Reader
from integration.tail.kit import opened
from servers import Server, oracle
from servers.fixtures import MakeServer

pytestmark = pytest.mark.lines

PUSH = {"deliver_subject": "out"}
REFUSED: tuple[tuple[str, dict[str, Any]], ...] = (
    ("LIMITS", {"num_replicas": 3}),
    ("LIMITS", {"filter_subjects": ["LIMITS.a", "LIMITS.*"]}),
    ("LIMITS", {"filter_subjects": ["LIMITS..a"]}),
    ("LIMITS", {"rate_limit_bps": 10}),
    ("LIMITS", {"flow_control": True}),
    ("LIMITS", {**PUSH, "flow_control": True}),
    ("LIMITS", {"idle_heartbeat": "1s"}),
    ("LIMITS", {**PUSH, "idle_heartbeat": "1ms"}),
    ("LIMITS", {"deliver_subject": "out.*"}),
    ("LIMITS", {"deliver_subject": "LIMITS.a"}),
    ("LIMITS", {"backoff": ["1s", "2s", "3s"], "max_deliver": 2}),
    ("LIMITS", {"sample_freq": "often"}),
    ("LIMITS", {"opt_start_seq": 3}),
    ("LIMITS", {"deliver_policy": "by_start_sequence"}),
    ("LIMITS", {"deliver_policy": "last_per_subject"}),
    ("LIMITS", {"description": "x" * 5000}),
    ("TIGHT", {"inactive_threshold": "1h"}),
    ("TIGHT", {"max_ack_pending": 100}),
    ("FULL", {}),
    ("QUEUE", {"ack_policy": "all"}),
    ("QUEUE", {"deliver_policy": "new", "filter_subjects": ["QUEUE.b"]}),
    ("QUEUE", {}),
    ("QUEUE", {"filter_subjects": ["QUEUE.*"]}),
)


@pytest.fixture(scope="module")
def streams(server: Server) -> None:
    async def create() -> None:
        async with Reader(server) as plain:
            await plain.stream("LIMITS")
            await plain.stream("TIGHT", consumer_limits={"inactive_threshold": 60 * 10**9, "max_ack_pending": 10})
            await plain.stream("FULL", max_consumers=1)
            await plain.consumer("FULL", "there")
            await plain.stream("QUEUE", retention="workqueue")
            await plain.consumer("QUEUE", "there", filter_subject="QUEUE.a")

    oracle.run(create())


@pytest.mark.parametrize(("stream", "declared"), REFUSED, ids=str)
async def test_the_plan_refuses_what_the_server_refuses(
    js: JetStream, reader: Reader, streams: None, stream: str, declared: dict[str, Any]
) -> None:
    with pytest.raises(ApplyError) as refusal:
        await plan(js, stream, "c", declared)
    limits = (await js.stream_info(stream)).config.get("consumer_limits")
    config = consumer_request(wanted_consumer("c", parsed(declared, CONSUMER_FIELDS), None, limits=limits))
    body = {"stream_name": stream, "config": config, "action": "create"}
    answer = await reader.request(f"CONSUMER.CREATE.{stream}.c", body)
    assert answer["error"]["err_code"] == refusal.value.err_code, (answer, str(refusal.value))
    assert f"{stream} > c" in str(refusal.value)


async def test_fields_that_no_server_knows(js: JetStream, reader: Reader, streams: None) -> None:
    with pytest.raises(ApplyError, match=r"speed \(unknown"):
        await plan(js, "LIMITS", "c", {"config": {"speed": 3}})
    if js.line.version < (2, 14, 0):
        with pytest.raises(ApplyError, match="ack_policy: flow_control"):
            await plan(js, "LIMITS", "c", {"ack_policy": "flow_control", "deliver_subject": "out"})


@pytest.mark.parametrize("name", ["", "a.b", "a b", "a*", "a>", "a/b", "x" * 256, "a\n"])
async def test_names_that_no_consumer_can_have(js: JetStream, reader: Reader, streams: None, name: str) -> None:
    with pytest.raises(OptionsError, match="consumer name"):
        await plan(js, "LIMITS", name, {})


async def test_a_filter_that_matches_nothing_is_a_warning(js: JetStream, reader: Reader, streams: None) -> None:
    (warning,) = (await plan(js, "LIMITS", "c", {"filter_subjects": ["LIMITS.a", "other.>"]})).warnings
    assert (warning.cause, "other.>" in warning) == ("filter_unmatched", True)
    assert (await plan(js, "LIMITS", "c", {"filter_subjects": ["*.a"]})).warnings == ()


async def test_an_ephemeral_consumer_is_left_alone(js: JetStream, reader: Reader, streams: None) -> None:
    config = {"name": "mine", "ack_policy": "explicit", "inactive_threshold": 60 * 10**9}
    await reader.ask("CONSUMER.CREATE.LIMITS.mine", {"stream_name": "LIMITS", "config": config, "action": "create"})
    with pytest.raises(ApplyError, match="ephemeral"):
        await plan(js, "LIMITS", "mine", {"max_deliver": 3})
    assert (await make(js, "LIMITS", "mine", None)).action == "delete"


async def test_a_consumer_that_another_stream_needs_is_left_alone(js: JetStream, reader: Reader) -> None:
    """Servers show such consumers since 2.14."""
    if js.line.version < (2, 14, 0):
        return
    await reader.stream("ORIGIN2")
    config = {"durable_name": "src", "ack_policy": "none", "deliver_subject": "x", "sourcing": True}
    answer = await reader.request(
        "CONSUMER.CREATE.ORIGIN2.src", {"stream_name": "ORIGIN2", "config": config, "action": "create"}
    )
    assert "error" not in answer, answer
    for declared in ({"max_deliver": 3}, None):
        with pytest.raises(ApplyError, match="internal consumer"):
            await plan(js, "ORIGIN2", "src", declared, force=True)


@pytest.mark.parametrize("retention", ["limits", "interest", "workqueue"])
async def test_absent(js: JetStream, reader: Reader, retention: str) -> None:
    await reader.stream("GONE", retention=retention)
    await reader.consumer("GONE", "c")
    await reader.publish("GONE.a", 5)
    await reader.take("GONE", "c", 3, leave={2})
    if retention == "limits":
        first = await plan(js, "GONE", "c", None)
        assert (first.start, first.again) == (2, 1)
    else:
        with pytest.raises(ApplyError, match=r"3 messages.*Set force") as refusal:
            await plan(js, "GONE", "c", None)
        assert refusal.value.error == "consumer_has_messages"
        await reader.take("GONE", "c", 3)
    assert (await make(js, "GONE", "c", None, force=retention != "limits")).action == "delete"
    assert (await reader.request("CONSUMER.INFO.GONE.c"))["error"]["err_code"] == 10014
    await make(js, "GONE", "c", {})
    assert (await make(js, "GONE", "c", None, force=True)).action == "delete"


async def test_a_pause_begins_changes_and_ends(js: JetStream, reader: Reader) -> None:
    await reader.stream("PAUSE")
    await make(js, "PAUSE", "c", {})
    if js.line.version < (2, 11, 0):
        with pytest.raises(ApplyError, match=r"pause_until \(\D+2\.11\)"):
            await plan(js, "PAUSE", "c", {"pause_until": "2040-01-01T00:00:00Z"})
        return
    await reader.publish("PAUSE.a", 1)
    assert (await make(js, "PAUSE", "c", {"pause_until": "2040-01-01T00:00:00Z"})).action == "update"
    assert (await reader.info("PAUSE", "c"))["paused"] is True
    # Another field leaves it as it is, also if the consumer is created again.
    for declared in ({"max_deliver": 3}, {"max_waiting": 3}):
        await make(js, "PAUSE", "c", declared)
        assert (await reader.info("PAUSE", "c"))["config"]["pause_until"] == "2040-01-01T00:00:00Z"
    past = (datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(hours=1)).isoformat()
    await make(js, "PAUSE", "c", {"pause_until": past})
    assert await reader.take("PAUSE", "c", 1) == [1]
    await make(js, "PAUSE", "c", {"pause_until": "2040-01-01T00:00:00Z"})
    await make(js, "PAUSE", "c", {"max_waiting": 3}, complete=True)
    assert not (await reader.info("PAUSE", "c")).get("paused")


async def test_a_stream_that_does_not_exist_yet(js: JetStream, reader: Reader, streams: None) -> None:
    """A plan for a whole account asks before the stream is there."""
    later = dataclasses.replace(await js.stream_info("LIMITS"), created="", state=StreamState())
    later = dataclasses.replace(later, config={**later.config, "name": "LATER", "subjects": ["LATER"]})
    first = await plan_consumer(js, later, "c", {"max_deliver": 4}, Rules())
    assert first.action == "create"
    later.config["retention"] = "workqueue"
    with pytest.raises(ApplyError, match="ack_policy explicit"):
        await plan_consumer(js, later, "c", {"ack_policy": "all"}, Rules())


async def test_purge_unset_makes_the_declaration_complete(js: JetStream, reader: Reader) -> None:
    await reader.stream("WHOLE")
    await reader.consumer("WHOLE", "c", max_deliver=3, metadata={"a": "b"}, filter_subject="WHOLE.a")
    assert (await plan(js, "WHOLE", "c", {"max_deliver": 3})).action == "none"
    first = await make(js, "WHOLE", "c", {"max_deliver": 3}, complete=True)
    assert [one.name for one in first.changes] == ["filter_subjects", "metadata"]
    assert (await apply_consumer(js, await plan(js, "WHOLE", "c", {}), Rules())) is not None


async def test_limits_of_the_account(make_server: MakeServer) -> None:
    server = make_server(accounts={"APP": {"jetstream": {"max_consumers": 2, "max_ack_pending": 50}}})
    async with Reader(server) as reader, opened(server) as js:
        await reader.stream("FEW", retention="interest")
        with pytest.raises(ApplyError, match="max ack pending exceeds") as refusal:
            await plan(js, "FEW", "c", {"max_ack_pending": 100})
        assert refusal.value.err_code == 10121
        await make(js, "FEW", "c", {"max_ack_pending": 40})
        await make(js, "FEW", "d", {"max_ack_pending": 40})
        with pytest.raises(ApplyError, match=r"2 consumers.*max_consumers") as refusal:
            await plan(js, "FEW", "e", {"max_ack_pending": 40})
        body = {"stream_name": "FEW", "config": {"durable_name": "e", "ack_policy": "explicit", "max_ack_pending": 40}}
        answer = await reader.request("CONSUMER.CREATE.FEW.e", {**body, "action": "create"})
        assert answer["error"]["err_code"] == refusal.value.err_code == 10026
        with pytest.raises(ApplyError, match="temporary"):
            await plan(js, "FEW", "c", {"max_waiting": 7})


async def test_consumers_that_streams_copy_with(js: JetStream, reader: Reader) -> None:
    if js.line.version >= (2, 14, 0):
        await reader.stream("FLOW")
        push = {"deliver_subject": "flow.out", "flow_control": True, "idle_heartbeat": "1s"}
        await make(js, "FLOW", "c", {"ack_policy": "flow_control", **push})
        assert (await reader.info("FLOW", "c"))["config"]["ack_policy"] == "flow_control"
