# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each refusal before a restore, on both sides of its limit. The integration tests compare them with real servers."""

from __future__ import annotations

import asyncio
import dataclasses
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.account_limits import Allowance, Need
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import inspect
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import RestoreError
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight import checks
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.consumers import (
    ConsumerCheck,
    ServerLimits,
    overlapping_workers,
    with_fitting_consumers,
)

from unit.archive import samples
from unit.mentions import Mentions
from unit.repository.makers import backup, manifest, record, stream

THREE = {"cluster": "C", "connect_urls": ["a", "b", "c"]}


def server(version: str = "2.15.3", *, domain: str | None = None, payload: int = 100, **info: Any) -> JetStream:
    options = make_options({"domain": domain})
    connection: Any = SimpleNamespace(
        losses=0, info={"version": version, "jetstream": True, **info}, options=options, server_max_payload=payload
    )
    return JetStream(connection)


def word(check: Any, *arguments: Any) -> str:
    """The word of the refusal; empty without one."""
    try:
        started = check(*arguments)
        if asyncio.iscoroutine(started):
            asyncio.run(started)
    except RestoreError as error:
        return error.error
    return ""


def allowance(**limits: int) -> Allowance:
    return Allowance({"name": "A"}, {"limits": limits}, [], server().line, {})


@pytest.mark.parametrize(
    ("config", "info", "refused"),
    [
        ({}, {}, False),
        ({"num_replicas": 2}, {}, True),
        ({"num_replicas": 5}, {"domain": "far"}, False),
        ({"num_replicas": 6}, {"domain": "far"}, True),
        ({"num_replicas": 3}, THREE, False),
        ({"num_replicas": 4}, THREE, True),
        ({"num_replicas": 4}, {**THREE, "answer": 4}, False),
        ({"num_replicas": 4}, {**THREE, "answer": 0}, False),
        ({"num_replicas": 4}, {"cluster": "C"}, False),
        ({"num_replicas": 4, "placement": {"cluster": "C"}}, THREE, True),
        ({"num_replicas": 4, "placement": {"cluster": "D"}}, THREE, False),
    ],
)
def test_replicas(config: dict[str, Any], info: dict[str, Any], refused: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(checks.Servers, "count", AsyncMock(return_value=info.get("answer", 3)))
    assert word(checks.check_replicas, {"name": "A", **config}, server(**info)) == "replicas_unsupported" * refused


@pytest.mark.parametrize(
    ("replicas", "responding", "members", "refused"),
    [(3, 2, 1, False), (3, 1, 3, True), (5, 3, 5, False), (5, 3, 3, True), (4, 2, 5, True)],
)
def test_a_minority_of_the_replicas_may_be_offline(replicas, responding, members, refused, monkeypatch) -> None:
    monkeypatch.setattr(checks.Servers, "count", AsyncMock(return_value=responding))
    config, js = {"name": "A", "num_replicas": replicas}, server(cluster="C", connect_urls=["a"])
    assert word(checks.check_replicas, config, js, members) == "replicas_unsupported" * refused


def test_only_a_backup_of_this_cluster_tells_its_size() -> None:
    manifests = (None, manifest(server={"cluster": "C"}), manifest(server={"cluster": "D"}))
    backups = [backup(config={"name": "A", "num_replicas": 5}, manifest=one) for one in manifests]
    assert [checks.known_members(server(**THREE), one, [stream({"num_replicas": 3})]) for one in backups] == [5, 5, 3]


def test_a_wildcard_and_a_fence_do_not_overlap() -> None:
    for own, other in (("*.FENCED.B", "$NATSOPS.FENCED.B"), ("$NATSOPS.FENCED.A", "*.FENCED.A")):
        others = [stream({"name": "B", "subjects": [other]})]
        assert word(checks.check_subjects, {"name": "A", "subjects": [own]}, others) == ""


def test_shape_storage_and_subjects() -> None:
    assert [word(checks.check_shape, {"name": "A", "max_msgs": one}) for one in (1, "x")] == ["", "invalid_config"]
    cases = (("memory", "2.14.10"), ("memory", "2.15.3"), ("file", "2.14.10"))
    found = [word(checks.check_storage, {"name": "A", "storage": kind}, server(line)) for kind, line in cases]
    assert found == ["storage_unsupported", "", ""]
    others = [
        stream({"name": name, "subjects": [subject]}) for name, subject in (("B", "a.*"), ("A", "a.*"), ("B", "b"))
    ]
    found = [word(checks.check_subjects, {"name": "A", "subjects": ["a.x"]}, [one]) for one in others]
    assert found == ["subject_overlap", "", ""]


def test_fields_of_newer_servers() -> None:
    old, plain = server("2.10.29"), {"name": "A", "sources": [{"name": "B"}]}
    config = {"name": "A", "allow_msg_ttl": True, "sources": [{"name": "B", "consumer": {"name": "c"}}]}
    assert checks.supported_config(config, [], server(), False) == (config, [])
    assert word(checks.supported_config, config, [], old, False) == "unsupported_by_server"
    assert word(checks.supported_config, plain, [record(priority_groups=["x"])], old, False) == "unsupported_by_server"
    kept, (note,) = checks.supported_config(config, [], old, True)
    assert kept == plain
    assert "allow_msg_ttl" in note


def test_limits_of_the_account() -> None:
    def notes(allow: Allowance, size: int) -> Any:
        return checks.notes_on_quota({"name": "A"}, allow, size)

    assert notes(allowance(), 101) == notes(allowance(max_storage=100), 100) == []
    (note,) = notes(allowance(max_storage=100), 101)
    assert note == Mentions("101 bytes of storage", "account", "100 bytes")
    refusals = [allowance(max_streams=1).refusal(Need("V1", 1), offline=silent) for silent in (0, 1)]
    assert [one and one.error for one in refusals] == [None, "maximum_streams_limit"]


@pytest.mark.parametrize("level", ["quick", "full"])
def test_the_largest_message_must_fit(level: str) -> None:
    checked: list[Any] = [inspect(str(path), "full") for path in samples.BACKUPS if (path / "stream.arc.s2").exists()]
    chosen = max((one for one in checked if one.format == "V2"), key=lambda one: one.state["messages"])
    largest, found = chosen.report.content["largest"], inspect(chosen.path, level)
    servers = (server(payload=largest), server(payload=largest - 1), server(payload=1, domain="far"))
    assert [word(checks.check_message_size, found, one) for one in servers] == ["", "message_too_large", ""]


@pytest.mark.parametrize("level", ["quick", "full"])
def test_headers_count_for_the_largest_message(level: str) -> None:
    # The largest messages have 44 bytes of headers and 40 bytes of data.
    found = inspect(str(samples.FIXTURES / "2.15.2" / "gaps"), level)
    assert word(checks.check_message_size, found, server(payload=84)) == ""
    with pytest.raises(RestoreError, match=" 84 bytes") as caught:
        asyncio.run(checks.check_message_size(found, server(payload=83)))
    assert caught.value.error == "message_too_large"


def test_no_archive_is_read_again_after_a_full_check() -> None:
    checked = inspect(str(samples.FIXTURES / "2.15.2" / "gaps"), "full")
    moved = dataclasses.replace(checked, data="/nowhere")
    assert word(checks.check_message_size, moved, server(payload=83)) == "message_too_large"


def test_no_archive_is_read_if_its_server_had_the_same_limit() -> None:
    missing = backup(manifest=manifest(format="V2", max_payload=100), state={"bytes": 999}, data="/nowhere")
    assert word(checks.check_message_size, missing, server(payload=100)) == ""


def test_the_longest_name() -> None:
    def check(length: int, storage: str = "file", archive: str = "V2") -> str:
        live = stream({"name": "x" * length, "storage": storage})
        return word(checks.check_name, backup(manifest=manifest(format=archive)), live, server())

    assert [check(255), check(254), check(255, "memory"), check(255, archive="V1")] == [
        "invalid_stream_name",
        "",
        "",
        "",
    ]


def test_interest_needs_consumers() -> None:
    def check(retention: str, messages: int, *consumers: Any) -> str:
        found = backup(state={"messages": messages}, fitted=consumers)
        return word(checks.check_interest, {"name": "A", "retention": retention}, found)

    assert check("interest", 1) == "consumers_missing"
    assert check("interest", 0) == check("limits", 1) == check("interest", 1, record()) == ""


@pytest.mark.parametrize(
    ("config", "account", "need", "reason"),
    [
        ({}, {"tiers": {"R3": {"limits": {"max_streams": 1}}}}, Need("V2", 1), Mentions("tier", "1 replica", "R3")),
        ({}, {"limits": {"max_bytes_required": True}}, Need("V2", 1), Mentions("requires max_bytes")),
        (
            {"max_bytes": 6},
            {"limits": {"storage_max_stream_bytes": 5}},
            Need("V2", 1),
            Mentions("max_bytes", "6", "5 bytes"),
        ),
        (
            {"max_consumers": 3},
            {"limits": {"max_consumers": 2}},
            Need("V2", 1),
            Mentions("max_consumers", "3", "2 consumers"),
        ),
        ({"max_bytes": 60}, {"limits": {"max_storage": 100}}, Need("V1", 1, 50), Mentions("110 bytes of storage")),
        (
            {},
            {"tiers": {"R1": {"limits": {"max_storage": 100}, "storage": 90}}},
            Need("V2", 20),
            Mentions("R1", "10 bytes free"),
        ),
    ],
)
def test_each_limit_of_an_account_is_named(
    config: dict[str, Any], account: dict[str, Any], need: Need, reason: Mentions
) -> None:
    refusal = Allowance({"name": "A", **config}, account, [], server().line, {}).refusal(need)
    assert refusal is not None
    assert refusal.reason == reason


def test_the_stream_that_is_replaced_gives_its_room_back() -> None:
    account = {"limits": {"max_storage": 1500}, "storage": 1200}
    assert Allowance({"name": "ORDERS"}, account, [stream(bytes=1000)], server().line, {}).left() == 1300


@pytest.mark.parametrize(
    ("consumer", "limits", "words"),
    [
        ({"max_ack_pending": 11}, {}, r"max_ack_pending .*11\b.*server.* 10\b"),
        ({"max_ack_pending": 10}, {"max_ack_pending": 9}, r"max_ack_pending .*10\b.*configuration.* 9\b"),
        ({"max_batch": 6}, {}, r"max_batch .*6\b.*server.* 5\b"),
        ({"inactive_threshold": 3}, {"inactive_threshold": 2}, r"inactive_threshold .*3\b.*configuration.* 2\b"),
    ],
)
def test_a_consumer_that_the_server_would_refuse(consumer: dict[str, Any], limits: dict[str, Any], words: str) -> None:
    check = ConsumerCheck({"name": "A", "consumer_limits": limits}, allowance(), ServerLimits(10, 5), counted=True)
    with pytest.raises(RestoreError, match=rf"consumer c\b.*{words}") as caught:
        check.check([("push", {"deliver_subject": "d", "max_batch": 6}), ("c", consumer)])
    assert caught.value.error == "consumer_refused"


@pytest.mark.parametrize("counted", [True, False])
def test_more_consumers_than_the_account_allows(counted: bool) -> None:
    check = ConsumerCheck({"name": "A"}, allowance(max_consumers=1), ServerLimits(), counted=counted)
    assert word(check.check, [("a", {}), ("b", {})]) == "maximum_consumers_limit" * counted


@pytest.mark.parametrize(
    ("retention", "replicas", "fitted", "warned"),
    [("limits", 5, [0, 1, 5], []), ("limits", 3, [0, 1, 3], ["c5"]), ("workqueue", 3, [0, 3, 3], ["c1", "c5"])],
)
def test_consumers_get_the_replicas_that_their_stream_allows(
    retention: str, replicas: int, fitted: list[int], warned: list[str]
) -> None:
    saved = backup(fitted=tuple(record(f"c{number}", num_replicas=number) for number in (0, 1, 5)))
    found, notes = with_fitting_consumers(
        saved, {"name": "A", "retention": retention, "num_replicas": replicas}, server().line
    )
    assert [one.config["num_replicas"] for one in found.consumers] == fitted
    assert [note.consumer for note in notes] == warned


def test_consumers_get_replicas_that_have_a_tier():
    saved = backup(fitted=tuple(record(f"c{number}", num_replicas=number) for number in (0, 1, 3)))
    found = [
        with_fitting_consumers(saved, {"name": "A", "num_replicas": 3}, server().line, tiers)[0]
        for tiers in ({3}, {1, 3})
    ]
    assert [[one.config["num_replicas"] for one in each.consumers] for each in found] == [[0, 3, 3], [0, 1, 3]]


@pytest.mark.parametrize(
    ("filters", "left_out"),
    [
        ({"a": ["q.a.>"], "b": ["q.b.>"], "c": ["q.a"]}, {}),
        ({"a": ["q.*"], "b": ["q.b"]}, {"a": ["b"]}),
        ({"a": ["q.a"], "b": [], "c": ["r.c"]}, {"b": ["a", "c"]}),
        ({"a": ["*.x"], "b": ["q.*"], "c": ["r.y"]}, {"b": ["a"]}),
        ({"a": ["q.a"], "b": ["q.a", "q.c"], "c": ["q.c"]}, {"b": ["a", "c"]}),
        ({"a": ["q"], "b": ["q"], "c": ["q"]}, {"c": ["a", "b"], "b": ["a"]}),
    ],
)
def test_the_worker_with_the_most_overlaps_is_left_out(filters, left_out):
    consumers = [(name, {"durable_name": name, "filter_subjects": own}) for name, own in filters.items()]
    assert overlapping_workers({"retention": "workqueue"}, consumers) == left_out
    assert overlapping_workers({"retention": "workqueue"}, consumers[::-1]) == left_out
    assert overlapping_workers({"retention": "interest"}, consumers) == {}
