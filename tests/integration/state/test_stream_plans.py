# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Streams become as declared, and the plan says before what the server does: read by a plain client."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply.model import (
    ApplyError,
    Rules,
    StreamPlan,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply.stream import (
    carry_out_stream,
    plan_stream,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.declaration import parsed
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import NatsError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import STREAM_FIELDS
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.known_fields import unsupported_stream_fields
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.live.marker import RestoreLock
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.safety_root import SafetyRoot

from chaos.driver import kill_at
from integration.state.reader import Reader
from integration.state.samples import STREAM, Sample, filled
from integration.tail.kit import opened
from servers import Server, oracle

pytestmark = pytest.mark.lines


@pytest_asyncio.fixture
async def js(server: Server) -> AsyncIterator[JetStream]:
    async with opened(server) as found:
        yield found


@pytest_asyncio.fixture
async def reader(server: Server) -> AsyncIterator[Reader]:
    async with Reader(server) as found:
        yield found


async def plan(js: JetStream, name: str, declared: dict[str, Any] | None, **rules: Any) -> StreamPlan:
    fields = None if declared is None else parsed(declared, STREAM_FIELDS)
    return await plan_stream(js, name, fields, Rules(**rules))


async def make(js: JetStream, name: str, declared: dict[str, Any] | None, **rules: Any) -> StreamPlan:
    """Plan, apply, and see that a second run has nothing to do."""
    first = await plan(js, name, declared, **rules)
    await carry_out_stream(js, first, Rules(**rules))
    again = await plan(js, name, declared, **rules)
    assert (again.action, again.changes) == ("none", ())
    return first


async def state(reader: Reader, name: str) -> dict[str, Any]:
    found: dict[str, Any] = (await reader.ask(f"STREAM.INFO.{name}"))["state"]
    return found


@pytest.mark.parametrize("sample", STREAM, ids=[f"{one.field}-{index}" for index, one in enumerate(STREAM)])
async def test_every_field_is_created_changed_and_then_left_alone(
    js: JetStream, reader: Reader, sample: Sample, tmp_path: Path
) -> None:
    name = f"P{STREAM.index(sample)}"
    await reader.request("STREAM.CREATE.ORIGIN", {"name": "ORIGIN", "subjects": ["origin.>"]})
    one, other = (filled({**sample.more, sample.field: value}, name) for value in (sample.one, sample.other))
    newer = [each for each in (one, other) if unsupported_stream_fields(parsed(each, STREAM_FIELDS), js.line)]
    if newer:
        with pytest.raises(ApplyError) as unsupported:
            await make(js, name, newer[0])
        assert unsupported.value.error == "unsupported_by_server"
        return
    assert (await make(js, name, one)).action == "create"
    planned = await asyncio.gather(plan(js, name, other), return_exceptions=True)
    if isinstance(planned[0], ApplyError):
        assert (planned[0].error, sample.field in planned[0].message) == ("update_impossible", True)
        before = await reader.ask(f"STREAM.INFO.{name}")
        assert (await plan(js, name, one)).action == "none", "a refusal changes nothing"
        changed = await make(js, name, other, recreate="backup", safety=SafetyRoot(str(tmp_path / "kept")))
        assert changed.action == "recreate"
        assert (await reader.ask(f"STREAM.INFO.{name}"))["created"] != before["created"]
    else:
        changed = await make(js, name, other)
    assert sample.field in {each.name for each in changed.changes}
    await make(js, name, None)
    assert (await reader.request(f"STREAM.INFO.{name}"))["error"]["err_code"] == 10059


SHRINK: dict[str, dict[str, Any]] = {
    "max_msgs": {"max_msgs": 7},
    "max_bytes": {"max_bytes": 200},
    "max_msgs_per_subject": {"max_msgs_per_subject": 2},
    "max_age": {"max_age": "5s", "duplicate_window": "1s"},
    "discard": {"discard": "old"},
}


@pytest.mark.parametrize("storage", ["file", "memory"])
@pytest.mark.parametrize("field", SHRINK)
async def test_what_would_go_is_what_goes(js: JetStream, reader: Reader, field: str, storage: str) -> None:
    config = {"discard": "new"} if field == "discard" else {}
    await reader.stream("SHRINK", storage=storage, **config)
    for subject in ("a", "b", "b.with.a.long.name"):
        await reader.publish(f"SHRINK.{subject}", 4)
    for gone in (3, 6):  # holes among the oldest messages
        await reader.ask("STREAM.MSG.DELETE.SHRINK", {"seq": gone})
    if field == "discard":
        assert (await make(js, "SHRINK", {"max_msgs": 8})).losses == (), "a full stream refuses new messages"
    if field == "max_age":
        await asyncio.sleep(5.1)
        await reader.publish("SHRINK.a", 2)
    before = await state(reader, "SHRINK")
    with pytest.raises(ApplyError, match="allow_data_loss") as refused:
        await make(js, "SHRINK", SHRINK[field])
    assert refused.value.error == "would_lose_messages"
    assert await state(reader, "SHRINK") == before
    (loss,) = (await make(js, "SHRINK", SHRINK[field], allow_data_loss=True)).losses
    assert loss.exact
    if field == "max_msgs_per_subject" and js.line.version < (2, 12, 0):
        # These servers delete them when the next message of the subject arrives.
        for subject in ("a", "b", "b.with.a.long.name"):
            await reader.publish(f"SHRINK.{subject}", 1)
    if field == "max_age":
        # A timer enforces this limit. The server enforces the others before its response.
        assert loss.messages == before["messages"] - 2
        await holds(reader, "SHRINK", 2)
    assert before["messages"] - (await state(reader, "SHRINK"))["messages"] == loss.messages


@pytest.mark.parametrize(("acknowledged", "exact"), [((), False), ((4,), True), ((5, 3), True)])
async def test_interest_retention_says_what_nobody_waits_for(
    js: JetStream, reader: Reader, acknowledged: tuple[int, ...], exact: bool
) -> None:
    await reader.stream("WAITED")
    await reader.publish("WAITED.a", 8)
    for number, count in enumerate(acknowledged):
        await reader.consumer("WAITED", f"c{number}")
        await reader.take("WAITED", f"c{number}", count)
    (loss,) = (await make(js, "WAITED", {"retention": "interest"}, allow_data_loss=True)).losses
    # A single server deletes them before it responds to the update.
    gone = 8 - (await state(reader, "WAITED"))["messages"]
    assert loss.exact is exact
    assert gone == loss.messages if exact else gone <= loss.messages


async def test_a_recreated_stream_has_everything(server: Server, js: JetStream, reader: Reader, tmp_path: Path) -> None:
    await reader.stream("AGAIN", deny_purge=True, max_msgs=50)
    await reader.publish("AGAIN.a", 12)
    await reader.consumer("AGAIN", "c")
    await reader.take("AGAIN", "c", 5)
    messages, consumers = oracle.dump(server, "AGAIN"), oracle.consumers(server, "AGAIN")
    wanted = {"deny_purge": False, "max_msgs": 10}
    with pytest.raises(ApplyError, match=r"deny_purge.*recreate: backup"):
        await plan(js, "AGAIN", wanted, allow_data_loss=True)
    with pytest.raises(ApplyError, match="max_msgs: 2 messages"):
        await plan(js, "AGAIN", wanted, recreate="backup")
    found = await make(
        js, "AGAIN", wanted, recreate="backup", safety=SafetyRoot(str(tmp_path / "kept")), allow_data_loss=True
    )
    assert found.action == "recreate"
    assert oracle.dump(server, "AGAIN") == messages[2:]
    assert oracle.consumers(server, "AGAIN") == consumers


async def test_a_work_queue_from_a_log_delivers_what_is_left(js: JetStream, reader: Reader, tmp_path: Path) -> None:
    await reader.stream("QUEUE")
    await reader.publish("QUEUE.a", 9)
    await reader.consumer("QUEUE", "c")
    await reader.take("QUEUE", "c", 4)
    found = await make(
        js,
        "QUEUE",
        {"retention": "workqueue"},
        recreate="backup",
        safety=SafetyRoot(str(tmp_path / "kept")),
        allow_data_loss=True,
    )
    assert found.action == "recreate"
    assert [(loss.messages, loss.exact) for loss in found.losses] == [(4, False)]
    assert (await state(reader, "QUEUE"))["messages"] == (5 if js.line.writes_v2 else 9)
    assert await reader.take("QUEUE", "c", 9) == [5, 6, 7, 8, 9]


async def test_a_work_queue_refuses_consumers_that_it_cannot_have(
    js: JetStream, reader: Reader, tmp_path: Path
) -> None:
    await reader.stream("SHARING")
    await reader.publish("SHARING.a", 3)
    for name in ("one", "two"):
        await reader.consumer("SHARING", name)
    with pytest.raises(ApplyError, match=r"overlaps.*consumer two"):
        await plan(
            js, "SHARING", {"retention": "workqueue"}, recreate="backup", safety=SafetyRoot(str(tmp_path / "kept"))
        )


async def test_a_mirror_with_a_start_time_keeps_it(js: JetStream, reader: Reader) -> None:
    """Servers compare the time as it was written, and an update may not change it."""
    await reader.stream("LATE")
    await reader.request("STREAM.DELETE.LATE_COPY")
    mirror = {"name": "LATE", "opt_start_time": "2026-01-01T12:00:00+02:00"}
    await reader.ask("STREAM.CREATE.LATE_COPY", {"name": "LATE_COPY", "mirror": mirror})
    same = {"mirror": {"name": "LATE", "opt_start_time": "2026-01-01T10:00:00Z"}}
    assert (await plan(js, "LATE_COPY", same)).action == "none"
    assert (await make(js, "LATE_COPY", {**same, "description": "late"})).action == "update"
    await make(js, "LATE_COPY", None)


async def test_a_sealed_stream_is_made_again(server: Server, js: JetStream, reader: Reader, tmp_path: Path) -> None:
    await reader.stream("UNSEALED")
    await reader.publish("UNSEALED.a", 3)
    messages = oracle.dump(server, "UNSEALED")
    assert (await make(js, "UNSEALED", {"sealed": True})).action == "update"
    await make(js, "UNSEALED", {"description": "closed"})
    rules = {"recreate": "backup", "safety": SafetyRoot(str(tmp_path / "kept"))}
    assert (
        await make(js, "UNSEALED", {"sealed": False, "deny_delete": False, "deny_purge": False}, **rules)
    ).action == ("recreate")
    assert oracle.dump(server, "UNSEALED") == messages
    await make(js, "UNSEALED", None, force=True)
    assert (await make(js, "UNSEALED", {"sealed": True})).action == "create"
    await make(js, "UNSEALED", None)


@pytest.mark.parametrize("partly", [False, True], ids=["deleted", "partly restored"])
async def test_a_killed_recreation_is_continued(
    server: Server, js: JetStream, reader: Reader, tmp_path: Path, partly: bool
) -> None:
    await reader.stream("KILLED", deny_delete=True, description="kept")
    await reader.publish("KILLED.a", 6)
    messages = oracle.dump(server, "KILLED")
    options = {"name": "KILLED", "deny_delete": False, "recreate": "backup", "backup_path": str(tmp_path / "kept")}
    kill_at("stream", {**server.connection(), **options}, "delete_if_there:STREAM.DELETE.answer#1")
    if partly:
        marker = {"natsops.restore": RestoreLock(js, "KILLED").marker}
        await reader.stream("KILLED", subjects=["$NATSOPS.HELD.KILLED"], metadata=marker)
    wanted = {"deny_delete": False, "subjects": ["KILLED.>"]}
    with pytest.raises(ApplyError, match="recreate: backup") as refused:
        await plan(js, "KILLED", wanted, safety=SafetyRoot(str(tmp_path / "kept")))
    assert refused.value.error == "restore_unfinished"
    found = await make(js, "KILLED", wanted, recreate="backup", safety=SafetyRoot(str(tmp_path / "kept")))
    assert (found.action, found.live) == ("recreate", None)
    assert oracle.dump(server, "KILLED") == messages
    config = (await reader.ask("STREAM.INFO.KILLED"))["config"]
    assert (config["description"], config["deny_delete"]) == ("kept", False)
    assert "natsops.restore" not in (config.get("metadata") or {})


async def test_retention_changes_after_the_stream_is_back(js: JetStream, reader: Reader, tmp_path: Path) -> None:
    """Interest retention drops what nobody waits for. So it comes last, and only with consent."""
    await reader.stream("BOTH", deny_purge=True)
    await reader.publish("BOTH.a", 6)
    wanted = {"deny_purge": False, "retention": "interest"}
    rules: dict[str, Any] = {"recreate": "backup", "safety": SafetyRoot(str(tmp_path / "kept"))}
    with pytest.raises(ApplyError, match="consumer interest"):
        await plan(js, "BOTH", wanted, **rules)
    await reader.consumer("BOTH", "c")
    await reader.take("BOTH", "c", 2)
    await make(js, "BOTH", wanted, allow_data_loss=True, **rules)
    assert await reader.take("BOTH", "c", 9) == [3, 4, 5, 6]
    await reader.stream("EMPTIED", retention="workqueue")
    await reader.publish("EMPTIED.a", 2)
    with pytest.raises(ApplyError, match="consumers first") as refused:
        await plan(js, "EMPTIED", {"retention": "interest"}, allow_data_loss=True, **rules)
    assert refused.value.error == "consumers_missing"


async def test_a_stream_becomes_a_mirror(server: Server, js: JetStream, reader: Reader, tmp_path: Path) -> None:
    await reader.stream("FIRST")
    await reader.publish("FIRST.a", 5)
    await reader.stream("COPY")
    await reader.publish("COPY.a", 3)
    rules: dict[str, Any] = {"recreate": "backup", "safety": SafetyRoot(str(tmp_path / "kept"))}
    with pytest.raises(ApplyError, match="3 messages and 0 consumers"):
        await make(js, "COPY", {"mirror": {"name": "FIRST"}}, **rules)
    await make(js, "COPY", {"mirror": {"name": "FIRST"}}, allow_data_loss=True, **rules)
    await holds(reader, "COPY", 5)
    # Promoted, and back again: now its messages are those of its origin, and stay.
    await make(js, "COPY", {"mirror": {}, "subjects": ["COPY.>"]}, **rules)
    assert len(oracle.dump(server, "COPY")) == 5
    found = await make(js, "COPY", {"mirror": {"name": "FIRST"}}, **rules)
    assert found.brings_back
    await reader.publish("FIRST.a", 1)
    await holds(reader, "COPY", 6)
    assert oracle.dump(server, "COPY") == oracle.dump(server, "FIRST")
    await reader.ask("STREAM.PURGE.FIRST")
    with pytest.raises(ApplyError, match=r"COPY.*force"):
        await make(js, "FIRST", None)


async def holds(reader: Reader, stream: str, count: int) -> None:
    """Wait for what the server copies or deletes after its response."""
    for _poll in range(600):
        if (await state(reader, stream))["messages"] == count:
            return
        await asyncio.sleep(0.1)
    raise AssertionError(await reader.ask(f"STREAM.INFO.{stream}"))


async def test_a_change_by_somebody_else_is_seen(js: JetStream, reader: Reader) -> None:
    await reader.stream("SHARED")
    planned = await plan(js, "SHARED", {"max_msgs": 10})
    await reader.ask("STREAM.UPDATE.SHARED", {"name": "SHARED", "subjects": ["SHARED.>"], "description": "theirs"})
    with pytest.raises(ApplyError, match="stream SHARED") as refused:
        await carry_out_stream(js, planned, Rules())
    assert refused.value.error == "changed_meanwhile"
    assert (await reader.ask("STREAM.INFO.SHARED"))["config"]["description"] == "theirs"


REFUSED: dict[str, tuple[dict[str, Any], str, str]] = {
    "overlap": ({"subjects": ["TAKEN.a"]}, "subject_overlap", "stream TAKEN"),
    "replicas": ({"num_replicas": 3}, "replicas_unsupported", "standalone"),
    "placement": ({"placement": {"tags": ["ssd"]}}, "no_suitable_peers", "placement"),
    "short age": ({"max_age": "5ms"}, "invalid_config", "max age"),
    "window": ({"max_age": "1m", "duplicate_window": "5m"}, "invalid_config", "duplicates window"),
    "itself": ({"mirror": {"name": "NEW"}}, "invalid_config", "mirror itself"),
    "unknown": ({"config": {"shiny": True}}, "unsupported_by_server", "shiny"),
}


@pytest.mark.parametrize("case", REFUSED)
async def test_a_plan_refuses_what_no_server_could_do(js: JetStream, reader: Reader, case: str) -> None:
    await reader.stream("TAKEN")
    declared, word, text = REFUSED[case]
    with pytest.raises(NatsError, match=text) as refused:
        await plan(js, "NEW", declared)
    assert refused.value.error == word


async def test_streams_that_are_not_whole_are_left_alone(js: JetStream, reader: Reader) -> None:
    for label, text in (("natsops.restore", "unfinished restore"), ("natsops.held", "jetstream_account_recover")):
        await reader.stream("PART", metadata={label: "[]"})
        for declared in ({"max_msgs": 5}, None):
            with pytest.raises(ApplyError, match=text):
                await plan(js, "PART", declared)
    # A killed run took the subjects away: the next one gives them back.
    await reader.stream("PART", metadata={"natsops.replacing": '["PART.a"]'})
    assert (await make(js, "PART", {})).warnings
    config = (await reader.ask("STREAM.INFO.PART"))["config"]
    assert config["subjects"] == ["PART.a"]
    assert "natsops.replacing" not in (config.get("metadata") or {})
