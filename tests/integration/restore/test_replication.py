# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A restore reports when its streams were available and fully replicated. Each server's own store is the judge."""

from __future__ import annotations

import signal
import time

import pytest

from integration import rounds
from integration.runbook import Runbooks
from servers import bulk, oracle
from servers.ansible import ModuleProcess, run_module
from servers.binaries import nats_server
from servers.server import wait_for

pytestmark = pytest.mark.timeout(600)
MESSAGES = 5000
WAIT = "import ansible_collections.natsops.jetstream.plugins.module_utils._restore.origins.wait as wait\n"
#: Code that leaves a restore only one of its two ways to learn that the replicas have the messages.
ONLY = {
    "usage": WAIT + "wait.SECOND_REQUEST = 3600",
    "leaders": WAIT + "wait.Additions.are_provable = lambda *_: False",
}
VARIABLES = {"restore": {"restore_account": "APP"}, "cluster_loss": {"cluster_loss_confirm": "C1"}}


def backed_up(endpoint, path, messages=MESSAGES, **streams):
    for name, config in streams.items():
        rounds.create_stream(endpoint, name, **config)
        bulk.publish(endpoint, [f"{name}.a"] * messages)
    rounds.backup_account(endpoint, path, sets=path.name == "APP")


def deleted(cluster, names):
    """Delete streams, and wait until the account's usage shows it."""
    rounds.delete(cluster, names)

    def reported():
        account = rounds.ask(cluster, "INFO")
        used = sum(one["state"]["bytes"] for node in cluster.nodes for one in node.streams().values())
        gone = not any(name in node.streams() for node in cluster.nodes for name in names)
        return gone and account["memory"] + account["storage"] == used

    wait_for(reported, 30, "the usage reports")


def stored(cluster, name):
    return sorted(one["state"]["messages"] for node in cluster.nodes if (one := node.streams().get(name)))


def times(result):
    return [oracle.parse_time(result[key]) for key in ("available_at", "replicated_at") if key in result]


@pytest.mark.parametrize("way", ONLY)
def test_each_replica_has_all_messages_when_the_restore_says_so(make_cluster, tmp_path, way):
    cluster, prelude = make_cluster(), tmp_path / "prelude.py"
    prelude.write_text(ONLY[way])
    streams = {"A": {"num_replicas": 3}, "B": {"num_replicas": 3}, "ONE": {"num_replicas": 1}}
    if cluster.line >= (2, 15):
        streams["MEMORY"] = {"num_replicas": 3, "storage": "memory"}
    backed_up(cluster, tmp_path / "backup", **streams, KEPT={"num_replicas": 3})
    deleted(cluster, streams)
    options = {**cluster.connection(), "path": str(tmp_path / "backup"), "settle_timeout": 3600}
    began = time.time_ns()
    done = run_module("jetstream_account_restore", options, env={"NATSOPS_PRELUDE": str(prelude)}, timeout=120)
    ended = time.time_ns()
    assert rounds.statuses(done) == {**dict.fromkeys(streams, "created"), "KEPT": "unchanged"}
    for name, config in streams.items():
        assert stored(cluster, name) == [MESSAGES] * config["num_replicas"]
        available, replicated = times(rounds.of(done, name))
        assert began < available <= replicated < ended
    assert times(done) == [max(each) for each in zip(*(times(rounds.of(done, name)) for name in streams), strict=True)]
    assert not times(rounds.of(done, "KEPT"))
    assert not times(rounds.restore_account(cluster, tmp_path / "backup"))


def test_the_usage_of_a_replaced_stream_proves_nothing(make_cluster, tmp_path):
    """The servers' last reports have the same bytes as the new replicas will."""
    cluster = make_cluster()
    backed_up(cluster, tmp_path / "backup", S={"num_replicas": 3})
    rounds.ask(cluster, "STREAM.UPDATE.S", {**oracle.stream_info(cluster, "S")["config"], "description": "changed"})
    options = {"on_conflict": "replace", "safety_backup": False, "settle_timeout": 4}
    done = rounds.restore_stream(cluster, tmp_path / "backup" / "S", **options)
    assert (done["status"], "available_at" in done, "replicated_at" in done) == ("replaced", True, False)


def test_a_follower_that_has_stopped_is_not_replicated(make_cluster, tmp_path):
    """Its leader calls it current for 10 s more, also if it ran out of space with half of the messages."""
    cluster, prelude = make_cluster(), tmp_path / "prelude.py"
    prelude.write_text(ONLY["leaders"])
    backed_up(cluster, tmp_path / "backup", S={"num_replicas": 3})
    rounds.delete(cluster, ["S"])
    meta = cluster.wait_meta_leader()
    options = {**meta.connection(), "path": str(tmp_path / "backup" / "S"), "settle_timeout": 6}
    running = ModuleProcess("jetstream_stream_restore", options, env={"NATSOPS_PRELUDE": str(prelude)})
    wait_for(lambda: (cluster.stream("S") or {}).get("config", {}).get("subjects") == ["S.>"], 60, "the subjects")
    running.process.send_signal(signal.SIGSTOP)
    try:
        cluster.settle("S")
        down = next(node for node in cluster.nodes if node not in (meta, cluster.stream_leader("S")))
        down.kill()
        wait_for(lambda: max(one["active"] for one in cluster.stream("S")["cluster"]["replicas"]) > 3e9, 30, "silence")
    finally:
        running.process.send_signal(signal.SIGCONT)
    done = running.wait()
    assert down.name in rounds.warned(done, "replicas_behind")[0]
    assert ("available_at" in done, "replicated_at" in done) == (True, False)


def test_a_drill_estimates_the_replication_of_replicated_streams(make_cluster, tmp_path):
    cluster = make_cluster()
    backed_up(cluster, tmp_path / "backup", ONE={"num_replicas": 1}, THREE={"num_replicas": 3})
    options = {"path": str(tmp_path / "backup"), "server_binary": str(nats_server(cluster.version))}
    done = run_module("jetstream_backup_drill", options)
    one, three = (rounds.of(done, name)["replication_seconds"] for name in ("ONE", "THREE"))
    assert one == 0 < three == done["summary"]["replication_seconds"]


def test_one_server(server, tmp_path):
    path = tmp_path / "backups" / "account" / "S"
    path.parent.mkdir(parents=True)
    backed_up(server, path.parent, 10, S={})
    rounds.ask(server, "STREAM.PURGE.S")
    assert not times(rounds.restore_stream(server, path, on_conflict="replace", check=True))
    merged = rounds.restore_stream(server, path, on_conflict="merge", safety_path=str(tmp_path / "safety"))
    assert (merged["status"], len(times(merged))) == ("merged", 2)


@pytest.mark.parametrize("runbook", ["restore", "cluster_loss"])
def test_the_report_has_both_times(make_cluster, tmp_path, runbook):
    cluster = make_cluster()
    runbooks = Runbooks(cluster, tmp_path, jetstream_ignore_accounts=["OTHER"])
    backed_up(cluster, runbooks.repository / "APP", 10, S={"num_replicas": 3})
    rounds.delete(cluster, ["S"])
    report = runbooks.run(runbook, **VARIABLES[runbook]).report
    available, replicated = times(report["streams"][0])
    assert oracle.parse_time(report["started_at"]) < available < replicated
    said = f"available to applications at {report['streams'][0]['available_at']}. They were fully replicated"
    assert any(said in one for one in report["evidence"]), report
