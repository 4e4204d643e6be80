# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Consumers that one server holds, and for which a server rejects the entire snapshot. A plain client judges."""

from __future__ import annotations

import os
import signal

import pytest

from integration import rounds
from integration.restore.quotas import run_restore
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.binaries import LINES, PATCHES, nats_server
from servers.cluster import Cluster
from servers.config import Options

SECOND = 10**9
#: What `fill` leaves: `mail` has not acknowledged 2, and never got 4. `print` has passed both, and never got 7.
JOBS = [2, 4, 7]


def declare(endpoint, name, **config):
    rounds.create_consumers(endpoint, "Q", [name], **config)


def fill(endpoint, replicas=1, **config):
    """A work queue with three workers. An update then gives `print` the subjects of `mail` too."""
    rounds.create_stream(endpoint, "Q", retention="workqueue", num_replicas=replicas, **config)
    for name in ("mail", "print", "other"):
        declare(
            endpoint, name, filter_subject=f"Q.jobs.{name}" if name != "other" else "Q.other", ack_wait=600 * SECOND
        )
    for subject in ("jobs.mail", "jobs.mail", "jobs.print", "jobs.mail", "jobs.print", "other", "jobs.print"):
        rounds.publish(endpoint, f"Q.{subject}", subject.encode())
    for name, number, ack in (("mail", 1, True), ("mail", 1, False), ("print", 2, True), ("other", 1, True)):
        assert len(rounds.take(endpoint, "Q", name, number, ack=ack)) == number
    declare(endpoint, "print", filter_subject="Q.jobs.*", ack_wait=600 * SECOND)
    rounds.wait_messages(endpoint, "Q", len(JOBS))


def named(result):
    return [one["consumer"] for one in result["warning_details"] if one["cause"] == "filter_overlap"]


def require_jobs(endpoint, jobs=JOBS):
    """The remaining worker gets its jobs, and the advice gets the others done."""
    consumers = oracle.consumers(endpoint, "Q")
    assert sorted(consumers) == ["mail", "other"]
    assert consumers["other"]["ack_floor"]["consumer_seq"] == 1
    assert [one.seq for one in oracle.fetch(endpoint, "Q")] == jobs
    declare(endpoint, "print", filter_subject="Q.jobs.print")
    done = [seq for name in ("mail", "print") for seq, _times in rounds.take(endpoint, "Q", name, 10)]
    assert sorted(done) == jobs


@pytest.fixture(scope="module", params=PATCHES)
def saved(request, tmp_path_factory):
    """The backups of the collection and of the CLI, in the snapshot format of a version that accepts the update."""
    root = tmp_path_factory.mktemp("overlap")
    with Cluster(Options(version=request.param)) as cluster:
        fill(cluster, 3)
        cluster.settle("Q")
        rounds.backup_stream(cluster, root / "Q", "Q")
        cli = oracle.Cli()
        try:
            cli.run(cluster, "stream", "backup", "Q", str(root / "cli"), "--no-progress")
        finally:
            cli.close()
    return root


@pytest.mark.parametrize("version", LINES)
def test_the_jobs_return_on_every_version(make_server, saved, version):
    server = make_server(version=version)
    predicted = rounds.restore_stream(server, saved / "Q", replicas=1, check=True)
    done = rounds.restore_stream(server, saved / "Q", replicas=1)
    assert named(predicted) == named(done) == ["print"]
    assert "mail" in rounds.warned(done, "consumer_missing", consumer="print")[0]
    assert not rounds.restore_stream(server, saved / "Q", replicas=1)["changed"]
    server.restart()
    require_jobs(server)


def test_the_jobs_return_to_a_cluster(make_cluster, saved):
    cluster = make_cluster()
    assert named(rounds.restore_stream(cluster, saved / "Q")) == ["print"]
    cluster.settle("Q")
    require_jobs(cluster)


def test_a_backup_of_the_cli(make_server, saved):
    server = make_server()
    assert named(rounds.restore_stream(server, saved / "cli", replicas=1)) == ["print"]
    require_jobs(server)


def test_a_drill_names_the_consumer(saved, server_version):
    options = {"path": str(saved / "Q"), "server_binary": str(nats_server(server_version))}
    done = run_module("jetstream_backup_drill", options)
    assert not done.get("failed"), done["msg"]
    assert [(one["status"], named(one)) for one in done["streams"]] == [("identical", ["print"])]


def test_the_warning_can_stop_the_restore(make_server, saved):
    server = make_server()
    done = rounds.restore_stream(server, saved / "Q", replicas=1, critical_warnings=["consumer_missing"], ok=False)
    assert (named(done), done["changed"], oracle.stream_names(server)) == (["print"], False, [])


@pytest.mark.parametrize("version", PATCHES)
@pytest.mark.parametrize("operation", ["replace", "merge", "rollback"])
def test_the_live_stream_has_the_overlap(make_cluster, tmp_path, version, operation):
    cluster = make_cluster(version=version)
    fill(cluster)
    rounds.backup_stream(cluster, tmp_path / "Q", "Q")
    rounds.publish(cluster, "Q.jobs.mail", b"later")
    oracle.ask(cluster, "STREAM.MSG.DELETE.Q", {"seq": 7})
    options = {**cluster.connection(), "path": str(tmp_path / "Q"), "safety_path": str(tmp_path / "safety")}
    options["on_conflict"] = "merge" if operation == "merge" else "replace"
    done = run_restore(options, breaks=operation == "rollback")
    if operation == "rollback":
        assert (done["now"], done["lost"]["consumers"]) == ("old stream put back", ["print"]), done["msg"]
    else:
        assert not done.get("failed"), done["msg"]
    assert named(done) == ["print"]
    require_jobs(cluster, {"replace": JOBS, "merge": [*JOBS, 8], "rollback": [2, 4, 8]}[operation])


@pytest.mark.parametrize("recreated", [True, False], ids=["recreated stream", "deleted consumers"])
def test_a_merge_into_a_stream_without_the_consumers(make_cluster, tmp_path, recreated):
    cluster = make_cluster(version=PATCHES[0])
    fill(cluster)
    rounds.backup_stream(cluster, tmp_path / "Q", "Q")
    if recreated:
        rounds.delete(cluster, ["Q"])
        rounds.create_stream(cluster, "Q", retention="workqueue")
    else:
        for name in ("mail", "print"):
            oracle.ask(cluster, f"CONSUMER.DELETE.Q.{name}")
    options = {"on_conflict": "merge", "safety_path": str(tmp_path / "safety")}
    done = rounds.restore_stream(cluster, tmp_path / "Q", **options)
    assert (named(done), "print" in done["consumers_created"]) == (["print"], False)
    assert not rounds.warned(done, "consumer_changed", consumer="print")
    assert not rounds.restore_stream(cluster, tmp_path / "Q", **options)["changed"]
    require_jobs(cluster)


def test_a_single_server_lets_a_worker_drop_its_filter(make_server, tmp_path):
    old, new = make_server(version=PATCHES[0]), make_server()
    rounds.create_stream(old, "Q", retention="workqueue")
    for name in ("a", "b", "c"):
        declare(old, name, filter_subject=f"Q.{name}")
    options = {"stream": "Q", "mode": "incremental"}
    rounds.module("stream_backup", old, tmp_path / "Q", **options)
    declare(old, "a")
    for name in ("a", "b", "c"):
        rounds.publish(old, f"Q.{name}", b"job")
    assert rounds.module("stream_backup", old, tmp_path / "Q", **options)["new_messages"] == 3
    assert named(rounds.restore_stream(new, tmp_path / "Q")) == ["a"]
    assert (sorted(oracle.consumers(new, "Q")), oracle.fetch(new, "Q")) == (["b", "c"], oracle.fetch(old, "Q"))


FLOW = {"ack_policy": "flow_control", "deliver_subject": "to", "flow_control": True, "idle_heartbeat": 5 * SECOND}


@pytest.mark.parametrize(
    ("source", "target", "config", "changed"),
    [
        ("2.11.17", "2.15.4", {"priority_groups": ["a"]}, False),
        ("2.11.17", "2.12.15", {"priority_timeout": SECOND}, False),
        ("2.11.17", "2.15.4", {"ack_wait": -1}, True),
        ("2.11.17", "2.15.4", {"backoff": [-1, SECOND]}, True),
        ("2.11.17", "2.11.17", {"ack_wait": -1, "priority_groups": ["a"]}, False),
        ("2.15.4", "2.15.3", FLOW, True),
        ("2.15.4", "2.14.11", FLOW, False),
    ],
    ids=["groups", "priority timeout", "ack wait", "backoff", "same version", "heartbeat", "allowed heartbeat"],
)
def test_a_setting_that_only_another_version_accepts(make_server, tmp_path, source, target, config, changed):
    old, new = make_server(version=source), make_server(version=target)
    rounds.create_stream(old, "Q")
    declare(old, "reader", **config)
    rounds.publish(old, "Q.a", b"kept")
    rounds.backup_stream(old, tmp_path / "Q", "Q")
    done = rounds.restore_stream(new, tmp_path / "Q")
    assert (list(oracle.consumers(new, "Q")), oracle.fetch(new, "Q")) == (["reader"], oracle.fetch(old, "Q"))
    assert bool(rounds.warned(done, "consumer_changed", cause="declaration_fails")) == changed
    assert not rounds.restore_stream(new, tmp_path / "Q")["changed"]


@pytest.mark.parametrize("retention", ["limits", "interest", "workqueue"])
@pytest.mark.parametrize("target", ["2.10.29", "2.11.17", "2.12.15"])
def test_a_consumer_whose_own_filters_overlap(make_server, tmp_path, target, retention):
    old, new = make_server(version="2.15.4"), make_server(version=target)
    rounds.create_stream(old, "Q", retention=retention)
    declare(old, "both", filter_subjects=["Q.eu.*", "Q.*.paid"])
    declare(old, "other", filter_subject="Q.other")
    for subject in ("eu.new", "eu.paid", "us.paid", "other", "eu.new"):
        rounds.publish(old, f"Q.{subject}", subject.encode())
    rounds.take(old, "Q", "both", 1)
    rounds.wait_messages(old, "Q", 5 if retention == "limits" else 4)
    rounds.backup_stream(old, tmp_path / "Q", "Q")
    done = rounds.restore_stream(new, tmp_path / "Q")
    assert not rounds.restore_stream(new, tmp_path / "Q")["changed"]
    new.restart()
    assert oracle.fetch(new, "Q") == oracle.fetch(old, "Q")
    codes = [one["code"] for one in done["warning_details"] if one["consumer"] == "both"]
    if target != "2.12.15" and retention != "interest":
        assert (codes, list(oracle.consumers(new, "Q"))) == (["consumer_missing"], ["other"])
    else:
        assert codes == ([] if target == "2.12.15" else ["consumer_changed"])
        assert [seq for seq, _times in rounds.take(new, "Q", "both", 3)] == [2, 3, 5]


@pytest.mark.parametrize(
    ("source", "target", "retention", "config", "warning"),
    [
        ("2.11.17", "2.15.4", "limits", {"ack_wait": -1}, "consumer_changed"),
        ("2.15.4", "2.11.17", "interest", {"filter_subjects": ["Q.eu.*", "Q.*.paid"]}, "consumer_changed"),
        ("2.15.4", "2.11.17", "limits", {"filter_subjects": ["Q.eu.*", "Q.*.paid"]}, "consumer_missing"),
    ],
)
def test_a_merge_that_only_creates_consumers(make_server, tmp_path, source, target, retention, config, warning):
    old, new = make_server(version=source), make_server(version=target)
    rounds.create_stream(old, "Q", retention=retention)
    declare(old, "keeper")
    declare(old, "reader", **config)
    rounds.publish(old, "Q.eu.paid", b"kept")
    rounds.backup_stream(old, tmp_path / "Q", "Q")
    rounds.restore_stream(new, tmp_path / "Q")
    oracle.request(new, "CONSUMER.DELETE.Q.reader")
    options = {"on_conflict": "merge", "safety_path": str(tmp_path / "safety")}
    done = rounds.restore_stream(new, tmp_path / "Q", **options)
    causes = {(one["code"], one["cause"]) for one in done["warning_details"] if one["consumer"] == "reader"}
    if warning == "consumer_missing":
        assert (causes, list(oracle.consumers(new, "Q"))) == ({(warning, "filter_overlap")}, ["keeper"])
    else:
        assert (warning, "declaration_fails") in causes
        assert [seq for seq, _times in rounds.take(new, "Q", "reader", 1)] == [1]
    assert not rounds.restore_stream(new, tmp_path / "Q", **options)["changed"]


@pytest.mark.parametrize("version", ["2.11.17", "2.15.4"])
@pytest.mark.parametrize(("limit", "lowered"), [("max_ack_pending", 100), ("max_consumers", 1)])
def test_a_lowered_limit_would_prevent_the_rollback(make_server, tmp_path, version, limit, lowered):
    server = make_server(version=version, accounts={"APP": {"jetstream": {"max_consumers": 10}}})
    rounds.create_stream(server, "Q")
    rounds.publish(server, "Q.a", b"saved")
    rounds.backup_stream(server, tmp_path / "Q", "Q")
    rounds.publish(server, "Q.a", b"later")
    rounds.create_consumers(server, "Q", ["a", "b"], max_ack_pending=500)
    server.setup.options.extra["accounts"] = {"APP": {"jetstream": {limit: lowered}}}
    server.write_config()
    # A restart would drop the consumers.
    os.kill(server.pid, signal.SIGHUP)
    wait_for(lambda: "Reloaded server configuration" in server.log(), 10, "the reload")
    before = oracle.fetch(server, "Q"), sorted(oracle.consumers(server, "Q"))
    assert before[1] == ["a", "b"]
    options = {**server.connection(), "path": str(tmp_path / "Q"), "safety_path": str(tmp_path / "safety")}
    options |= {"on_conflict": "replace"}
    done = run_restore(options, breaks=True)
    assert done.get("now") == "old stream", done["msg"]
    assert (oracle.fetch(server, "Q"), sorted(oracle.consumers(server, "Q"))) == before
    words = ("rollback", "2 consumers" if limit == "max_consumers" else "max_ack_pending is 500", "safety_backup")
    assert all(word in done["msg"] for word in words), done["msg"]
    assert run_module("jetstream_stream_restore", options, check=True)["msg"] == done["msg"]
    assert not run_restore({**options, "safety_backup": False}, breaks=False).get("failed")
