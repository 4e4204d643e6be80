# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A stream returns to the servers that held it, also if their quotas are used up. `quotas.py` has the judge."""

from __future__ import annotations

import os

import pytest

from integration.cluster import kit
from integration.expect import works
from integration.faults import api
from integration.restore.quotas import MESSAGE, QUOTA, Case, draw, play, run_restore, servers_of, store
from integration.runbook import Runbooks
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.binaries import DEFAULT_SERVER

OLD, NEW = ("2.14.11",), ("2.15.4",)
FIRST = int(os.environ.get("NATSOPS_SEED") or 0)
RETURN = {
    "full-stream": Case(OLD),
    "full-stream-rollback": Case(("2.12.15",), breaks=True),
    "full-stream-merge": Case(OLD, operation="merge", saved=0.9),
    "reserved-account": Case(OLD, "account", saved=0.02, live=0.02, rest=1),
    "max_bytes_required": Case(OLD, "account", max_bytes_required=True, saved=0.4, live=0.4, rest=1),
    "full-account": Case(("2.10.29",), "account", share=1, max_streams=True),
    "snapshot-above-the-quota": Case(("2.10.29",), "account", share=1, reserves=False),
    "snapshot-above-the-tier": Case(("2.11.17",), "tiers", ((1, 1),), share=1, reserves=False, operation="create"),
    "reserved-server": Case(("2.10.29",), saved=0.4, live=0.9, rest=1, breaks=True),
    "overrun-server": Case(NEW, reserves=False, neighbour="stores elsewhere", rest=1, breaks=True),
}
IN_CLUSTERS = {
    "stale-reservation": Case(NEW * 3, replicas=3),
    "deleted-by-hand": Case(NEW * 3, replicas=3, operation="create"),
    "deleted-by-hand-V1": Case(OLD * 3, replicas=3, operation="create"),
    "one-replica": Case(OLD * 3, breaks=True),
    "data-in-reservation": Case(NEW * 3, replicas=3, saved=0.4, live=0.4, neighbour="stores", rest=1),
    "data-of-another-account": Case(OLD * 3, replicas=3, saved=0.4, live=0.4, neighbour="stores elsewhere", rest=1),
    "small-tier-R1": Case(NEW * 3, "tiers", ((1, 0.2), (3, 1)), replicas=3, share=0.3, sourced=True),
    "only-tier-R3": Case(NEW * 3, "tiers", ((3, 1),), replicas=3, sourced=True, breaks=True),
    "space-for-one-replica": Case(
        OLD * 3, "account", max_bytes_required=True, replicas=3, share=1, saved=0.9, live=0.9
    ),
}


@pytest.mark.parametrize(
    "case",
    [
        *(pytest.param(case, id=name) for name, case in RETURN.items()),
        *(pytest.param(case, id=name, marks=pytest.mark.slow) for name, case in IN_CLUSTERS.items()),
    ],
)
def test_a_stream_returns(case, tmp_path):
    assert play(case, tmp_path) == ("rolled back" if case.breaks else "restored")


@pytest.mark.parametrize("operation", ["replace", "merge"])
def test_an_older_server_that_another_account_has_filled_keeps_its_stream(operation, tmp_path):
    case = Case(("2.10.29",), share=0.3, saved=0.4, live=0.4, neighbour="stores elsewhere", rest=1, operation=operation)
    assert play(case, tmp_path) == "refused, which check mode could not see"


@pytest.mark.parametrize(("version", "refused"), [("2.10.29", True), ("2.11.17", False)])
def test_which_server_refuses_an_update_that_reserves_its_last_byte(version, refused):
    """A server bug that `Case.may_lose_max_bytes` allows for."""
    with servers_of(Case((version,))) as server:
        oracle.ask(server, "STREAM.CREATE.S", {"name": "S"})
        assert ("error" in oracle.request(server, "STREAM.UPDATE.S", {"name": "S", "max_bytes": QUOTA})) == refused


@pytest.mark.parametrize("saved", [0.02, 0.9], ids=["the rollback", "the restore"])
def test_what_cannot_return_is_not_deleted(saved, tmp_path):
    """With max_bytes_required, a server before 2.15 needs space for the messages twice."""
    assert play(Case(OLD, "account", max_bytes_required=True, saved=saved, live=0.9, rest=1), tmp_path) == "refused"


@pytest.mark.slow
@pytest.mark.parametrize("version", ["2.11.17", "2.15.4"])
def test_an_overrun_cluster_keeps_its_stream(version, tmp_path):
    """Servers whose data exceeds max_file_store would elect no leader for the restored stream."""
    with servers_of(Case((version,) * 3)) as cluster:
        for name, size in (("S", QUOTA // 2), ("N", -1)):
            config = {"name": name, "subjects": [f"{name}.>"], "num_replicas": 3, "max_bytes": size}
            api(cluster, f"STREAM.CREATE.{name}", config)
        store(cluster, "S", QUOTA // 5, "saved")
        options = {**cluster.connection(), "path": str(tmp_path / "S")}
        works("jetstream_stream_backup", {**options, "stream": "S"})
        store(cluster, "S", QUOTA // 5, "live")
        cluster.settle()
        store(cluster, "N", QUOTA, "neighbour")
        assert max(node.monitor("/jsz")["storage"] for node in cluster.running) > QUOTA
        before = oracle.stream_info(cluster, "S")
        options |= {"on_conflict": "replace", "safety_path": str(tmp_path / "safety")}
        for check in (True, False):
            done = run_module("jetstream_stream_restore", options, check=check)
            assert (done.get("error"), done["changed"]) == ("no_suitable_peers", False), done["msg"]
        after = oracle.stream_info(cluster, "S")
        assert [after[key] for key in ("created", "config", "state")] == [
            before[key] for key in ("created", "config", "state")
        ]


@pytest.mark.parametrize("seed", range(8))
def test_drawn_cases_on_the_default_server(seed, tmp_path):
    play(draw(FIRST + seed, versions=(DEFAULT_SERVER,)), tmp_path)


@pytest.mark.slow
@pytest.mark.timeout(300)
@pytest.mark.parametrize("clustered", [False, True], ids=["single", "cluster"])
@pytest.mark.parametrize("seed", range(25))
def test_drawn_cases(seed, clustered, tmp_path):
    play(draw(FIRST + seed, clustered=clustered), tmp_path)


def reserved_streams(endpoint, case, path, fill):
    """Three streams that share the quota, and their backup."""
    size = QUOTA // 3
    for name, level in zip("ABC", fill):
        config = {"name": name, "subjects": [f"{name}.>"], "max_bytes": size, "num_replicas": case.replicas}
        api(endpoint, f"STREAM.CREATE.{name}", config)
        store(endpoint, name, int(size * level), name)
    assert not run_module("jetstream_account_backup", {**endpoint.connection(), "path": str(path)}).get("failed")
    return {name: one["messages"] for name, one in oracle.picture(endpoint).items()}


@pytest.mark.parametrize(
    "case",
    [
        Case(OLD, "account"),
        Case(OLD),
        pytest.param(Case(OLD * 3, replicas=3), marks=pytest.mark.slow),
        pytest.param(Case(OLD * 3, "tiers", ((3, 1),), replicas=3), marks=pytest.mark.slow),
    ],
    ids=["account", "server", "cluster", "tier"],
)
def test_a_whole_account_returns_to_a_reserved_quota(case, tmp_path):
    with servers_of(case) as endpoint:
        saved = reserved_streams(endpoint, case, tmp_path / "APP", (0.1, 0.9, 1.5))
        for name in saved:
            api(endpoint, f"STREAM.DELETE.{name}")
        for check in (True, False):
            done = run_module(
                "jetstream_account_restore", {**endpoint.connection(), "path": str(tmp_path / "APP")}, check=check
            )
            assert not done.get("failed"), done["msg"]
        found = oracle.picture(endpoint)
        assert {name: one["messages"] for name, one in found.items()} == saved
        assert {one["config"]["max_bytes"] for one in found.values()} == {QUOTA // 3}


@pytest.mark.parametrize(("required", "changed"), [(False, True), (True, False)])
def test_a_declaration_recreates_a_stream_or_leaves_it(required, changed, tmp_path):
    with servers_of(Case(OLD, "account", max_bytes_required=required)) as server:
        api(server, "STREAM.CREATE.S", {"name": "S", "subjects": ["S.>"], "max_bytes": QUOTA})
        store(server, "S", 200 * MESSAGE, "S")
        before = oracle.dump(server, "S")
        wanted = {"name": "S", "retention": "workqueue", "recreate": "backup", "backup_path": str(tmp_path)}
        for check in (True, False):
            done = run_module("jetstream_stream", {**server.connection(), **wanted}, check=check)
            assert (done["changed"], done.get("error")) == (changed, None if changed else "insufficient_resources"), (
                done
            )
        assert oracle.fetch(server, "S") == before


def test_a_rollback_needs_no_temp_path(make_server, tmp_path):
    """A snapshot of 2.10.20 is always written again. That of 2.10.29 is not, so only the rollback needs a file."""
    source, target = make_server(version="2.10.29"), make_server(version="2.10.20")
    for server in (source, target):
        api(server, "STREAM.CREATE.S", {"name": "S", "subjects": ["S.>"]})
        store(server, "S", 10 * MESSAGE, server.url)
    works("jetstream_stream_backup", {**source.connection(), "stream": "S", "path": str(tmp_path / "S")})
    before = oracle.dump(target, "S")
    (tmp_path / "file").touch()
    paths = {"path": "S", "safety_path": "safety", "temp_path": "file/temp"}
    options = {**target.connection(), **{key: str(tmp_path / one) for key, one in paths.items()}}
    done = run_restore({**options, "on_conflict": "replace"}, breaks=True)
    assert done["now"] == "old stream put back", done["msg"]
    assert oracle.dump(target, "S") == before


@pytest.mark.slow
def test_an_empty_stream_is_recreated_in_its_own_reservation():
    with servers_of(Case(NEW * 3)) as cluster:
        config = {"name": "S", "subjects": ["S.>"], "max_bytes": QUOTA * 6 // 10, "num_replicas": 3}
        api(cluster, "STREAM.CREATE.S", config)
        cluster.settle("S")

        def is_reported():
            answer = oracle.request(cluster, "STREAM.CREATE.T", {**config, "name": "T", "subjects": ["T.>"]})
            oracle.request(cluster, "STREAM.DELETE.T")
            return answer.get("error", {}).get("err_code") == 10005 or None

        wait_for(is_reported, 30, "the meta leader to know the reservation")
        works("jetstream_stream", {**cluster.connection(), "name": "S", "retention": "workqueue", "recreate": "backup"})
        assert oracle.stream_info(cluster, "S")["config"].items() >= {**config, "retention": "workqueue"}.items()


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    "case",
    [
        Case(OLD * 4, "account", share=1),
        Case(OLD * 4, "account", max_bytes_required=True, share=1, saved=0.1),
        Case(OLD * 4),
    ],
    ids=["account", "max_bytes_required", "server"],
)
def test_node_loss_restores_into_a_reserved_quota(case, tmp_path):
    with servers_of(case) as cluster:
        size = int(QUOTA * case.share)
        home = api(cluster, "STREAM.CREATE.S", {"name": "S", "subjects": ["S.>"], "max_bytes": size})["cluster"][
            "leader"
        ]
        store(cluster, "S", int(size * case.saved), "S")
        saved, runbooks = oracle.dump(cluster, "S"), Runbooks(cluster, tmp_path)
        runbooks.repository.mkdir()
        works("jetstream_account_backup", {**cluster.connection(), "path": str(runbooks.repository / "APP")})
        kit.not_leader(cluster, home)
        cluster.node(home).kill()
        done = runbooks.run("node_loss", node_loss_disk="lost", node_loss_server=home, node_loss_confirm_dead=home)
        assert (done.code, done.report["outcome"]) == (0, "done"), done.output
        assert oracle.dump(cluster, "S") == saved
        assert oracle.stream_info(cluster, "S")["config"]["max_bytes"] == size
