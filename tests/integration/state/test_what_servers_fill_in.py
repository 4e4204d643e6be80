# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What servers or the collection wrote is no drift, diff and apply agree, and green means that a change is done."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.apply import recreate

from integration.cluster.kit import warned
from integration.expect import make_stream, publish, run_here, works
from integration.faults import publish as publish_many
from integration.state.reader import Reader
from servers import Cluster, Options, Server, oracle
from servers.server import Endpoint, wait_for

pytestmark = pytest.mark.lines
ORIGIN = {"name": "O", "subjects": ["o.>"]}
COPY = {"name": "C", "sources": [{"name": "O"}]}


def run(verb: str, endpoint: Endpoint, *entries: dict[str, Any], buckets: Any = (), **options: Any) -> dict[str, Any]:
    declared = {"purge_unset": True, "streams": list(entries), "kv_buckets": list(buckets)}
    return run_here(f"jetstream_account_{verb}", {**endpoint.connection(), "declared": declared, **options})


def as_declared(endpoint: Endpoint, *entries: dict[str, Any], **more: Any) -> None:
    assert run("diff", endpoint, *entries, **more)["differences"] == []
    assert run("apply", endpoint, *entries, **more).get("steps") == []


def stream(endpoint: Endpoint, name: str, **options: Any) -> dict[str, Any]:
    return run_here("jetstream_stream", {**endpoint.connection(), "name": name, **options})


def copied(server: Server, last: str) -> int:
    """How many messages the copy has once a new message has arrived."""
    publish(server, last)
    wait_for(lambda: last in [one.subject for one in oracle.fetch(server, "C")], 60, "the copy")
    return len(oracle.fetch(server, "C"))


@pytest.mark.parametrize("by", ["restore", pytest.param("recreate", marks=pytest.mark.slow)])
def test_sources_keep_the_start_that_a_restore_gave_them(empty: Server, tmp_path: Path, by: str) -> None:
    make_stream(empty, "O", messages=9, deny_delete=by == "recreate")
    oracle.ask(empty, "STREAM.CREATE.C", {**COPY, "deny_delete": by == "recreate"})
    assert copied(empty, "o.first") == 10
    if by == "restore":
        backup = {**empty.connection(), "path": str(tmp_path / "backup")}
        works("jetstream_account_backup", backup)
        for name in "CO":
            oracle.ask(empty, f"STREAM.DELETE.{name}")
        works("jetstream_account_restore", backup)
    else:
        done = run("apply", empty, ORIGIN, COPY, recreate="backup", backup_path=str(tmp_path / "safety"))
        assert (done["summary"]["recreated"], done.get("failed")) == (2, None), done["msg"]
    as_declared(empty, ORIGIN, COPY)
    assert run("apply", empty, ORIGIN, {**COPY, "description": "changed"})["changed"]
    empty.restart()
    assert copied(empty, "o.second") == 11


def test_a_consumer_that_a_restore_moved_is_as_declared(empty: Server, tmp_path: Path) -> None:
    declared = {**ORIGIN, "consumers": [{"name": "c", "deliver_policy": "new", "mem_storage": True}]}
    run("apply", empty, declared)

    async def work() -> None:
        async with Reader(empty) as reader:
            await reader.publish("o.a", 5)
            await reader.take("O", "c", 2)

    oracle.run(work())
    backup = {**empty.connection(), "path": str(tmp_path / "backup")}
    works("jetstream_account_backup", backup)
    oracle.ask(empty, "STREAM.DELETE.O")
    works("jetstream_account_restore", backup)
    as_declared(empty, declared)
    assert works("jetstream_account_restore", backup)["changed"] is False


def test_limits_lower_the_defaults(server_version: str) -> None:
    limits = {"limits": {"max_ack_pending": 200, "max_request_batch": 25, "duplicate_window": "45s"}}
    options = Options(
        server_version, accounts={"APP": {"jetstream": {"max_ack_pending": 100}}}, extra={"jetstream": limits}
    )
    with Server(options) as server:
        declared, buckets = {**ORIGIN, "consumers": [{"name": "c"}]}, [{"bucket": "b"}]
        done = run("apply", server, declared, buckets=buckets)
        assert not done.get("failed"), done["msg"]
        config = oracle.consumers(server, "O")["c"]["config"]
        assert (config["max_ack_pending"], config["max_batch"]) == (100, 25)
        assert oracle.stream_info(server, "KV_b")["config"]["duplicate_window"] == 45 * 10**9
        as_declared(server, declared, buckets=buckets)
        own = {**server.connection(), "stream": "O", "name": "c"}
        assert (
            run_here("jetstream_consumer", {**own, "ack_policy": "all", "max_ack_pending": 5})["status"] == "recreated"
        )
        assert run_here("jetstream_consumer", {**own, "max_ack_pending": 101})["err_code"] == 10121
        assert "max_batch" in warned(run_here("jetstream_consumer", {**own, "max_batch": 0}), cause="value_replaced")
        assert stream(server, "O", duplicate_window="10s")["changed"]
        # A value below the limit is somebody's change.
        found = run("diff", server, declared, buckets=buckets)["differences"]
        assert [sorted(one["there"]) for one in found] == [["duplicate_window"], ["ack_policy", "max_ack_pending"]]
        assert run("apply", server, declared, buckets=buckets)["changed"]
        assert oracle.consumers(server, "O")["c"]["config"]["max_ack_pending"] == 100


@pytest.mark.parametrize("config", [{"max_age": 3600 * 10**9}, {"allow_rollup_hdrs": True, "discard": "new"}])
def test_sealing(empty: Server, config: dict[str, Any]) -> None:
    make_stream(empty, "O", **config)
    for changed in (True, False):
        done = stream(empty, "O", sealed=True)
        assert (done.get("failed"), done["changed"]) == (None, changed), done["msg"]
    assert oracle.stream_info(empty, "O")["config"]["sealed"]
    ignored = warned(stream(empty, "O", sealed=True, max_age="1h"), cause="value_replaced")
    assert re.search(r"max_age\D+0\D+'1h'", ignored)


@pytest.mark.parametrize(
    ("field", "value", "possible"),
    [
        ("subject_delete_marker_ttl", 3600 * 10**9, False),
        ("allow_msg_schedules", True, False),
        ("allow_msg_counter", True, True),
    ],
)
@pytest.mark.min_server("2.15")
def test_a_consumer_of_a_sealed_stream_is_made_again_or_nothing_changes(field: str, value: Any, possible: bool) -> None:
    """The note about the consumer is an update of its stream."""
    with Server() as server:
        make_stream(server, "O", messages=0, **{field: value})
        for name in ("c", "a"):
            assert run_here("jetstream_consumer", {**server.connection(), "stream": "O", "name": name})["changed"]
        config = oracle.stream_info(server, "O")["config"]
        assert oracle.ask(server, "STREAM.UPDATE.O", {**config, "sealed": True})["config"]["sealed"]
        consumers = [{"name": "a", "description": "new"}, {"name": "c", "max_waiting": 9}]
        declared = {"purge_unset": False, "streams": [{"name": "O", "consumers": consumers}]}
        done = run_here("jetstream_account_apply", {**server.connection(), "declared": declared})
        found = {name: one["config"] for name, one in oracle.consumers(server, "O").items()}
        assert done.get("error") == (None if possible else "update_impossible"), done["msg"]
        assert done["changed"] == possible
        assert (found["c"]["max_waiting"] == 9, "description" in found["a"]) == (possible, possible)
        assert possible or re.search(rf"sealed.*{field}", done["msg"])
        assert oracle.stream_info(server, "O")["config"]["metadata"] == config["metadata"]


def test_a_value_that_the_server_replaces_is_named(empty: Server) -> None:
    declared = {**ORIGIN, "consumers": [{"name": "c", "ack_wait": "1m", "backoff": ["5s"], "max_deliver": 3}]}
    for changed in (True, False):
        done = run("apply", empty, declared)
        assert done["changed"] is changed
        assert re.search(r"ack_wait.*'5s'.*'1m'", warned(done, cause="value_replaced", stream="O", consumer="c"))


def test_a_pause_that_is_over_is_no_difference(empty: Server) -> None:
    make_stream(empty, "O")
    config = {"durable_name": "c", "ack_policy": "explicit", "pause_until": "2020-01-01T00:00:00Z"}
    oracle.ask(empty, "CONSUMER.CREATE.O.c", {"stream_name": "O", "config": config})
    for pause in ({}, {"pause_until": "2021-01-01T00:00:00Z"}):
        as_declared(empty, {**ORIGIN, "consumers": [{"name": "c", **pause}]})


def test_nobody_creates_a_stream_while_it_is_created_again(
    empty: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    make_stream(empty, "O", deny_delete=True)
    answers, restore = [], recreate.restore_stream

    async def restoring(*args: Any, **options: Any) -> Any:
        async with Reader(empty) as application:
            answers.append(await application.request("STREAM.CREATE.O", ORIGIN))
        if len(answers) == 1:
            raise OSError("The run ends here.")
        return await restore(*args, **options)

    monkeypatch.setattr(recreate, "restore_stream", restoring)
    for failed in (True, None):
        done = stream(empty, "O", deny_delete=False, recreate="backup", backup_path=str(tmp_path / "safety"))
        assert done.get("failed") is failed, done["msg"]
    assert [one.get("error", {}).get("err_code") for one in answers] == [10065, 10065]
    assert (oracle.stream_names(empty), len(oracle.fetch(empty, "O"))) == (["O"], 3)


def replicas(cluster: Cluster, name: str) -> dict[str, tuple[int, int]]:
    """What each server itself has of a stream: its messages and its consumers."""
    return {
        node.name: (one["state"]["messages"], len(one.get("consumer_detail") or ()))
        for node in cluster.running
        for account in node.monitor("/jsz?acc=APP&streams=true&consumers=true", 30).get("account_details") or ()
        for one in account.get("stream_detail") or ()
        if one["name"] == name
    }


def test_more_replicas_have_their_data_when_the_run_is_green(cluster: Cluster) -> None:
    oracle.request(cluster, "STREAM.DELETE.GROWS")
    declared = {"name": "GROWS", "subjects": ["GROWS.>"], "consumers": [{"name": "c"}]}
    run("apply", cluster, declared, streams=["GROWS"])
    publish_many(cluster, "GROWS", 200, 100_000)
    done = run("apply", cluster, {**declared, "num_replicas": 3}, streams=["GROWS"])
    assert list(replicas(cluster, "GROWS").values()) == [(200, 1)] * 3, done["msg"]
    as_declared(cluster, {**declared, "num_replicas": 3}, streams=["GROWS"])
    oracle.ask(cluster, "STREAM.DELETE.GROWS")


@pytest.mark.slow
def test_moves_and_consumers_are_waited_for_and_a_time_out_stays_red(server_version: str) -> None:
    with Cluster(Options(server_version, tags={name: [name] for name in ("n1", "n2", "n3")})) as cluster:
        assert stream(cluster, "O", subjects=["O.>"], placement={"tags": ["n1"]})["changed"]
        publish_many(cluster, "O", 100, 100_000)
        done = stream(cluster, "O", placement={"tags": ["n2"]})
        assert (oracle.stream_info(cluster, "O")["cluster"]["leader"], done["messages"]) == ("n2", 100), done["msg"]
        assert stream(cluster, "O", placement={})["changed"]
        own = {**cluster.connection(), "stream": "O", "name": "c"}
        assert run_here("jetstream_consumer", {**own, "num_replicas": 1})["changed"]
        frozen = next(one for one in cluster.nodes if one.name not in ("n2", cluster.wait_meta_leader().name))
        frozen.freeze()
        try:
            for _run in range(2):
                late = run_here(
                    "jetstream_stream",
                    {**cluster.node("n2").connection(), "name": "O", "num_replicas": 3, "wait_timeout": 1},
                )
                assert late.get("error") == "not_whole", late["msg"]
        finally:
            frozen.thaw()
        done = stream(cluster, "O", num_replicas=3)
        assert done.get("status") == "updated", done["msg"]
        assert run_here("jetstream_consumer", {**own, "num_replicas": 3})["status"] == "updated"
        assert list(replicas(cluster, "O").values()) == [(100, 1)] * 3
        assert run_here("jetstream_consumer", {**own, "num_replicas": 3})["changed"] is False
