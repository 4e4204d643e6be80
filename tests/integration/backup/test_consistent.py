# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""consistent: a restored account has whatever was stored before an acknowledgement that it counts."""

from __future__ import annotations

import contextlib
import json
import random
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from integration import faults, pipeline, rounds
from integration.archive.kit import Following, sets
from integration.pipeline import Pipeline, Stage, stage
from integration.rounds import backup_account, create_stream, delete_all, restore_account, statuses, warnings
from integration.runbook import Runbooks
from servers import Cluster, Server, oracle, wait_for
from servers.ansible import ModuleProcess
from servers.fixtures import MakeCluster, MakeServer
from servers.gate import Gate, Message
from servers.oracle import Cli
from servers.places import Directory
from servers.server import Endpoint

QUEUE, INTEREST = {"retention": "workqueue"}, {"retention": "interest"}
BUCKET = {"subjects": ["$KV.R.>"], "max_msgs_per_subject": 1, "allow_direct": True, "discard": "new"}


class Shape(NamedTuple):
    """An application. Results are in streams whose names come first, so a plain backup takes them too early."""

    streams: dict[str, dict[str, Any]]
    feeds: list[str]
    stages: list[Stage]


SHAPES = {
    "chain": Shape({"A": {}, "N": {}, "Z": {}}, ["Z.job"], [stage("Z", "N"), stage("N", "A")]),
    "cycle": Shape({"A": {}, "Z": {}}, ["Z.job"], [stage("Z", "A"), Stage("A", "A.job", "Z.result")]),
    "own stream": Shape({"Z": {}}, ["Z.job"], [Stage("Z", "Z.job", "Z.result")]),
    "bucket": Shape({"KV_R": BUCKET, "Z": {}}, ["Z.job"], [Stage("Z", "Z.job", "$KV.R.last")]),
    "small limit": Shape({"A": {}, "Z": {"max_msgs": 15}}, ["Z.job"], [stage("Z", "A")]),
    "from a queue": Shape({"A": {}, "Z": QUEUE}, ["Z.job"], [stage("Z", "A")]),
    "from interest": Shape({"A": {}, "Z": INTEREST}, ["Z.job"], [stage("Z", "A")]),
    "through a queue": Shape({"A": {}, "B": QUEUE, "Z": {}}, ["Z.job"], [stage("Z", "B"), stage("B", "A")]),
    "queue to queue": Shape({"A": QUEUE, "Z": QUEUE}, ["Z.job"], [stage("Z", "A")]),
    "own queue": Shape({"A": {}, "Z": QUEUE}, ["Z.job"], [Stage("Z", "Z.job", "Z.two"), Stage("Z", "Z.two", "A.job")]),
    "source": Shape({"A": {}, "Y": {}, "Z": {"sources": [{"name": "Y"}]}}, ["Y.job"], [Stage("Z", "Y.job", "A.job")]),
    "mirror": Shape({"A": {}, "Y": {}, "Z": {"mirror": {"name": "Y"}}}, ["Y.job"], [Stage("Z", "Y.job", "A.job")]),
}
QUICK = ("chain", "through a queue")
TWO_QUEUES = Shape({"A": {}, "B": QUEUE, "Z": QUEUE}, ["Z.job"], [stage("Z", "B"), stage("B", "A")])
SNAPSHOT = "$JS.API.STREAM.SNAPSHOT."
ACK = "$JS.SNAPSHOT.ACK."
SMALL_WINDOW = {"window_size": 65536, "chunk_size": 32768}
slow = pytest.mark.slow


@pytest.fixture(name="server")
def own_server(make_server: MakeServer) -> Server:
    return make_server()


def start(endpoint: Endpoint, shape: Shape, **each: Any) -> Pipeline:
    pipeline.create(endpoint, shape.streams, shape.stages, **each)
    return Pipeline(endpoint, shape.feeds, shape.stages)


@contextlib.contextmanager
def before_requests(endpoint: Endpoint, do: Callable[[str], object]) -> Iterator[dict[str, Any]]:
    """The options of a connection on which `do` gets the subject of each request, before the server does."""

    def rule(message: Message) -> bool:
        if message.line.startswith("$JS.") and not message.sender:
            do(message.line.split()[0])
        return True

    with Gate(lambda: int(endpoint.url.rpartition(":")[2]), rule) as gate:
        yield {"servers": [gate.url]}


def between_steps(endpoint: Endpoint, work: Pipeline) -> contextlib.AbstractContextManager[dict[str, Any]]:
    """A connection on which the workers go on before each list and each snapshot."""
    return before_requests(endpoint, lambda subject: (".LIST" in subject or SNAPSHOT in subject) and work.wait(20))


def once(subject: str, do: Callable[[], object]) -> Callable[[str], object]:
    waiting = [do]
    return lambda asked: asked.startswith(subject) and waiting and waiting.pop()()


def lost_by_module(endpoint: Endpoint, work: Pipeline, path: Any, **options: Any) -> list[str]:
    delete_all(endpoint)
    restore_account(endpoint, path, **options)
    return work.lost(endpoint)


def lost_by_command_line(endpoint: Endpoint, work: Pipeline, path: Path, cli: Cli) -> list[str]:
    delete_all(endpoint)
    cli.run(endpoint, "account", "restore", path.resolve())
    if isinstance(endpoint, Cluster):
        # The CLI ends before that. A consumer on a replica that is still empty says that nothing is pending.
        endpoint.settle()
    return work.lost(endpoint)


def said(path: Path) -> bool:
    """What the file of a set says."""
    return bool(json.loads(Path(f"{path.resolve()}.json").read_text(encoding="utf-8")).get("consistent"))


def test_a_plain_backup_loses_work(server: Server, tmp_path: Path, nats_cli: Cli) -> None:
    with start(server, SHAPES["chain"]) as work, between_steps(server, work) as way:
        result = backup_account(server, tmp_path / "APP", parallel=1, **way)
    assert (result["consistent"], said(tmp_path / "APP")) == (False, False)
    assert lost_by_module(server, work, tmp_path / "APP")
    assert lost_by_command_line(server, work, tmp_path / "APP", nats_cli)


def no_work_is_lost(endpoint: Endpoint, other: Endpoint, path: Path, cli: Cli, shape: Shape, **each: Any) -> None:
    """The command line restores on `other`."""
    with start(endpoint, shape, **each) as work, between_steps(endpoint, work) as way:
        result = backup_account(endpoint, path, sets=True, consistent=True, parallel=1, **way)
    assert lost_by_module(endpoint, work, path, set="latest") == []
    assert lost_by_command_line(other, work, path / "latest", cli) == []
    assert (result["consistent"], said(path / "latest"), result["with_increments"]) == (True, True, [])
    assert set(result["warning_kinds"]) <= {"replicas_may_differ"}, warnings(result)
    checked = rounds.info(path, "full")
    assert (checked["valid"], checked["sets"][-1]["consistent"]) == (True, True)


@pytest.mark.parametrize("shape", [pytest.param(name, marks=() if name in QUICK else slow) for name in SHAPES])
def test_no_work_is_lost(server: Server, tmp_path: Path, nats_cli: Cli, shape: str) -> None:
    no_work_is_lost(server, server, tmp_path / "APP", nats_cli, SHAPES[shape])


@slow
@pytest.mark.parametrize("shape", ["chain", "through a queue", "from interest", "own queue"])
def test_in_a_cluster(make_cluster: MakeCluster, tmp_path: Path, nats_cli: Cli, shape: str) -> None:
    # Five seconds after a restore, a cluster creates the consumers that it misses then, also in a later restore.
    no_work_is_lost(make_cluster(), make_cluster(), tmp_path / "APP", nats_cli, SHAPES[shape], num_replicas=3)


@slow
def test_a_large_stream(server: Server, tmp_path: Path, nats_cli: Cli) -> None:
    work = start(server, SHAPES["chain"])
    faults.publish(server, "Z", 12, 1_000_000)
    with work, between_steps(server, work) as way:
        backup_account(server, tmp_path / "APP", consistent=True, verify="full", parallel=1, **way)
    assert rounds.info(tmp_path / "APP")["valid"]
    assert lost_by_command_line(server, work, tmp_path / "APP", nats_cli) == []


@slow
def test_a_queue_that_feeds_itself_during_its_snapshot(server: Server, tmp_path: Path, nats_cli: Cli) -> None:
    work = start(server, SHAPES["own queue"])
    faults.publish(server, "Z", 200, 64 * 1024)
    # The server has fixed the end of the snapshot, and has not come to the jobs yet.
    with work, before_requests(server, once(f"{ACK}Z", work.wait)) as way:
        work.wait()
        result = backup_account(server, tmp_path / "APP", consistent=True, **SMALL_WINDOW, **way)
    assert lost_by_module(server, work, tmp_path / "APP") == []
    assert lost_by_command_line(server, work, tmp_path / "APP", nats_cli) == []
    assert (warnings(result), result["consistent"], rounds.info(tmp_path / "APP", "full")["valid"]) == ([], True, True)


def test_a_key_that_is_overwritten_during_the_snapshot(server: Server, tmp_path: Path, nats_cli: Cli) -> None:
    one_job(server)
    create_stream(server, "KV_R", **BUCKET)
    for number in range(12):
        rounds.publish(server, f"$KV.R.{number}", random.Random(number).randbytes(1_000_000))
    rounds.publish(server, "$KV.R.sum", b"1")
    with before_requests(server, once(f"{ACK}KV_R", lambda: rounds.publish(server, "$KV.R.sum", b"2"))) as way:
        result = backup_account(server, tmp_path / "APP", consistent=True, **SMALL_WINDOW, **way)
    delete_all(server)
    nats_cli.run(server, "account", "restore", tmp_path / "APP")
    assert [one.seq for one in oracle.fetch(server, "KV_R") if one.subject == "$KV.R.sum"] == [14]
    assert (result["consistent"], warnings(result)) == (True, [])


@pytest.mark.parametrize(
    "shape", ["through a queue", *(pytest.param(one, marks=slow) for one in ("cycle", "own queue"))]
)
def test_increments(server: Server, tmp_path: Path, shape: str) -> None:
    options = {"sets": True, "consistent": True, "mode": "incremental", "parallel": 1}
    with start(server, SHAPES[shape]) as work, between_steps(server, work) as way:
        backup_account(server, tmp_path / "APP", sets=True)
        result = backup_account(server, tmp_path / "APP", **options, **way)
    assert (result["consistent"], warnings(result)) == (True, [])
    assert "A" in result["with_increments"]
    assert lost_by_module(server, work, tmp_path / "APP", set="latest") == []


@pytest.mark.parametrize(
    "shape", ["chain", *(pytest.param(one, marks=slow) for one in ("through a queue", "queue to queue"))]
)
def test_the_archive(server: Server, tmp_path: Path, shape: str) -> None:
    with start(server, SHAPES[shape]) as work, between_steps(server, work) as way:
        following = Following(server, tmp_path / "APP", parallel=1, **way)
        wait_for(lambda: sets(tmp_path / "APP"), 60, "the first set")
        result = following.end()
    assert lost_by_module(server, work, tmp_path / "APP", set="latest") == []
    assert (result["consistent"], said(tmp_path / "APP" / "latest"), warnings(result)) == (True, True, [])


@slow
@pytest.mark.parametrize("shape", ["chain", "queue to queue"])
def test_straight_into_a_place(server: Server, shape: str) -> None:
    with Directory() as place:
        path: Any = f"{place.address}/APP"
        with start(server, SHAPES[shape]) as work, between_steps(server, work) as way:
            for _night in range(2):
                result = backup_account(server, path, sets=True, consistent=True, parallel=1, **way)
        assert (result["consistent"], warnings(result)) == (True, [])
        assert lost_by_module(server, work, path, set="latest") == []


def test_a_chain_of_queues_is_proven_only_while_it_is_quiet(server: Server, tmp_path: Path) -> None:
    path = tmp_path / "APP"
    with start(server, TWO_QUEUES) as work, between_steps(server, work) as way:
        busy = backup_account(server, path, sets=True, consistent=True, **way)
    assert (busy["consistent"], said(path / "latest"), busy["warning_kinds"]) == (False, False, ["not_consistent"])
    assert [(one["cause"], one["stream"]) for one in busy["warning_details"]] == [("busy", "B"), ("busy", "Z")]
    quiet = backup_account(server, path, sets=True, consistent=True)
    assert (quiet["consistent"], said(path / "latest"), warnings(quiet)) == (True, True, [])
    assert lost_by_module(server, work, path, set="latest") == []


def one_job(server: Server) -> None:
    pipeline.create(server, {"A": {}, "Z": {}}, [stage("Z", "A")])
    rounds.publish(server, "Z.job", b"1", b"2")
    rounds.take(server, "Z", "Z_job", 1)


@pytest.mark.parametrize("with_sets", [True, False])
def test_what_is_unchanged_stays_consistent(server: Server, tmp_path: Path, with_sets: bool) -> None:
    one_job(server)
    path = tmp_path / "APP"

    def run(**options: Any) -> tuple[bool, bool, bool]:
        result = backup_account(server, path, sets=with_sets, **options)
        return result["changed"], result["consistent"], said(path / "latest" if with_sets else path)

    assert run() == (True, False, False)
    assert run(consistent=True) == (False, True, True)
    assert run() == (False, True, True)
    rounds.publish(server, "A.job", b"1")
    assert run() == (True, False, False)


def test_a_result_in_a_stream_that_looked_unchanged(server: Server, tmp_path: Path) -> None:
    one_job(server)
    backup_account(server, tmp_path / "APP")

    def work() -> None:
        rounds.publish(server, "A.job", b"2")
        rounds.take(server, "Z", "Z_job", 1)

    with before_requests(server, once("$JS.API.CONSUMER.LIST.Z", work)) as way:
        result = backup_account(server, tmp_path / "APP", consistent=True, **way)
    assert (result["consistent"], statuses(result)) == (True, {"A": "transferred", "Z": "transferred"})


def test_streams_and_consumers_that_come_during_the_run(server: Server, tmp_path: Path, nats_cli: Cli) -> None:
    pipeline.create(server, {"GONE": {}, "L": {}, "Q": QUEUE}, [stage("Q", "NEW")])
    rounds.publish(server, "Q.job", b"1")
    rounds.publish(server, "L.job", b"1")

    def work() -> None:
        create_stream(server, "NEW", **INTEREST)
        rounds.create_consumers(server, "NEW", ["next"], deliver_policy="new")
        rounds.publish(server, "NEW.job", b"1")
        rounds.take(server, "Q", "Q_job", 1)
        rounds.create_consumers(server, "L", ["late"])
        rounds.take(server, "L", "late", 1)
        rounds.delete(server, ["GONE"])

    with before_requests(server, once(f"{SNAPSHOT}Q", work)) as way:
        result = backup_account(server, tmp_path / "APP", consistent=True, **way)
    assert (result["consistent"], warnings(result), sorted(statuses(result))) == (True, [], ["L", "NEW", "Q"])
    assert rounds.info(tmp_path / "APP", "full")["valid"]
    for restore in (restore_account, lambda into, path: nats_cli.run(into, "account", "restore", path)):
        delete_all(server)
        restore(server, tmp_path / "APP")
        assert (rounds.take(server, "NEW", "next", 1), oracle.consumers(server, "L")) == ([(1, 1)], {})


@slow
@pytest.mark.parametrize("earlier", [0, 3])
def test_a_consumer_of_new_messages_keeps_its_start(
    server: Server, tmp_path: Path, nats_cli: Cli, earlier: int
) -> None:
    create_stream(server, "Z")
    rounds.publish(server, "Z.job", *[b"old"] * earlier)
    rounds.create_consumers(server, "Z", ["new"], deliver_policy="new", ack_wait=200_000_000)
    rounds.publish(server, "Z.job", b"1", b"2")
    rounds.take(server, "Z", "new", 1, ack=False)
    with before_requests(server, once(SNAPSHOT, lambda: rounds.take(server, "Z", "new", 2))) as way:
        backup_account(server, tmp_path / "APP", consistent=True, **way)
    for restore in (restore_account, lambda into, path: nats_cli.run(into, "account", "restore", path)):
        delete_all(server)
        restore(server, tmp_path / "APP")
        assert [sequence for sequence, _times in rounds.take(server, "Z", "new", 9)] == [earlier + 1, earlier + 2]


def test_streams_that_are_left_out(server: Server, tmp_path: Path) -> None:
    one_job(server)
    rounds.publish(server, "A.job", b"1")
    options = {"sets": True, "consistent": True}
    never = backup_account(server, tmp_path / "never", exclude=["A"], **options)
    assert (never["consistent"], warnings(never)) == (True, [])
    backup_account(server, tmp_path / "APP", **options)
    rounds.publish(server, "A.job", b"2")
    rounds.take(server, "Z", "Z_job", 1)
    for check in (True, False):
        carried = backup_account(server, tmp_path / "APP", exclude=["A"], check=check, **options)
        assert carried["warning_kinds"] == ["not_consistent"]
        assert "messages of A," in rounds.warned(carried, "not_consistent", stream="A")[0]
    assert (carried["consistent"], said(tmp_path / "APP" / "latest")) == (False, False)


@slow
def test_a_stream_that_fails(server: Server, tmp_path: Path) -> None:
    one_job(server)
    backup_account(server, tmp_path / "APP", sets=True, consistent=True)
    rounds.publish(server, "A.job", b"2")
    rounds.take(server, "Z", "Z_job", 1)
    with Gate(lambda: server.port, lambda message: not message.line.startswith(f"{SNAPSHOT}A ")) as gate:
        quick = {"servers": [gate.url], "stall_timeout": 1, "request_timeout": 1}
        result = backup_account(server, tmp_path / "APP", sets=True, consistent=True, ok=False, **quick)
    assert statuses(result) == {"A": "failed", "Z": "transferred"}
    assert (result["consistent"], said(tmp_path / "APP" / "latest")) == (False, False)


@slow
def test_results_in_memory(server: Server, tmp_path: Path) -> None:
    one_job(server)
    create_stream(server, "MEMORY", storage="memory")
    rounds.publish(server, "MEMORY.job", b"1")
    result = backup_account(server, tmp_path / "APP", consistent=True)
    assert result["consistent"] == ("not_consistent" not in result["warning_kinds"]) == (server.line >= (2, 15))


@slow
def test_a_killed_run_leaves_the_earlier_backups(server: Server, tmp_path: Path) -> None:
    pipeline.create(server, {"A": {}, "Z": QUEUE}, [stage("Z", "A")])
    path = tmp_path / "APP"
    backup_account(server, path, consistent=True)
    before = rounds.tree(path / "Z")
    rounds.publish(server, "Z.job", b"1")
    rounds.publish(server, "A.job", b"1")
    reached: list[str] = []

    def rule(message: Message) -> bool:
        reached.extend([message.line] if message.line.startswith(f"{SNAPSHOT}A ") else [])
        return not reached

    with Gate(lambda: server.port, rule) as gate:
        arguments = {**server.connection(), "servers": [gate.url], "path": str(path), "consistent": True}
        running = ModuleProcess("jetstream_account_backup", arguments)
        wait_for(lambda: reached, 30, "the last snapshot")
        running.kill()
    assert (rounds.tree(path / "Z"), said(path)) == (before, True)
    again = backup_account(server, path, consistent=True)
    assert (again["consistent"], set(statuses(again).values()), faults.hidden(path)) == (True, {"transferred"}, [])


def test_other_accounts_and_shards(server: Server, tmp_path: Path) -> None:
    create_stream(server, "COPY", mirror={"name": "THERE", "external": {"api": "$JS.other.API", "deliver": ""}})
    shards = {"shard_host": "one", "shard_hosts": ["one", "two"]}
    refused = backup_account(server, tmp_path / "APP", consistent=True, ok=False, **shards)
    assert (refused["error"], list(tmp_path.iterdir())) == ("invalid_options", [])
    result = backup_account(server, tmp_path / "APP", consistent=True)
    assert (result["consistent"], result["warning_kinds"]) == (True, ["origin_elsewhere"])


@slow
def test_the_runbook(server: Server, tmp_path: Path) -> None:
    runbooks = Runbooks(server, tmp_path)
    with start(server, SHAPES["through a queue"]) as work:
        work.wait()
        ran = runbooks.run("backup", backup_consistent=True)
    assert (ran.code, ran.report["details"]["APP"]["consistent"], ran.report["warnings"]) == (0, True, []), ran.output
    assert lost_by_module(server, work, runbooks.repository / "APP", set="latest") == []
    refused = runbooks.run("backup", backup_consistent=True, backup_shard_hosts=["localhost", "other"])
    assert (refused.code, refused.report["outcome"]) == (2, "refused"), refused.output
    assert all(name in refused.report["sentence"] for name in ("backup_consistent", "backup_shard_hosts"))
