# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shortly after a restore, a cluster assigns each restored consumer again that it does not find. None may return."""

from __future__ import annotations

import threading
import time

import pytest

from chaos.driver import drive
from integration import rounds
from integration.expect import backed_up, run_here, works
from integration.site import mirror_kit
from servers import oracle, wait_for
from servers.config import User
from servers.sites import Sites

pytestmark = pytest.mark.slow

RESTORE = "jetstream_stream_restore"
# The first has its timer at 5 s, and the second at 1 s.
NEW, OLD = "2.15.4", "2.12.15"


def consumers_after_the_timer(endpoint, stream="S"):
    time.sleep(6)
    return oracle.ask(endpoint, f"CONSUMER.NAMES.{stream}")["consumers"] or []


def two_backups(cluster, path, replicas):
    """Of a deleted stream: one with the consumer `old`, and one with `new`."""
    for name in ("old", "new"):
        rounds.create_stream(cluster, "S", num_replicas=replicas)
        rounds.create_consumers(cluster, "S", [name])
        rounds.publish(cluster, "S.a", name.encode())
        backed_up(cluster, "S", path / name)
        rounds.delete(cluster, ["S"])


@pytest.mark.parametrize(
    ("written", "version", "replicas"), [(NEW, NEW, 1), (NEW, NEW, 3), (OLD, NEW, 3), (OLD, OLD, 1)]
)
def test_a_replaced_stream(make_cluster, nats_cli, tmp_path, written, version, replicas):
    cluster = make_cluster(version=written)
    two_backups(cluster, tmp_path, replicas)
    if version != written:
        cluster = make_cluster(version=version)
    # Unlike the module, the CLI does not wait for the replicas.
    nats_cli.run(cluster, "backup", "restore", "stream", tmp_path / "old")
    replace = {"path": str(tmp_path / "new"), "on_conflict": "replace", "safety_backup": False}
    works(RESTORE, {**cluster.connection(), **replace})
    assert consumers_after_the_timer(cluster) == ["new"]
    assert rounds.take(cluster, "S", "new", 1) == [(1, 1)]


@pytest.mark.parametrize(("version", "module"), [(NEW, "consumer"), (OLD, "consumer"), (NEW, "account_apply")])
def test_a_removed_consumer(make_cluster, tmp_path, version, module):
    cluster = make_cluster(version=version)
    two_backups(cluster, tmp_path, 1)
    works(RESTORE, {**cluster.connection(), "path": str(tmp_path / "old")})
    options = {**cluster.connection(), "force": True}
    if module == "consumer":
        works("jetstream_consumer", {**options, "stream": "S", "name": "old", "state": "absent"})
    else:
        options |= {"declared": {"streams": [{"name": "S", "consumers": []}]}, "prune": True}
        works("jetstream_account_apply", {**options, "prune_confirm": "APP 1"})
    assert consumers_after_the_timer(cluster) == []


def test_a_message_that_arrives_during_the_wait_is_counted(make_cluster):
    cluster = make_cluster(version=NEW)
    rounds.create_stream(cluster, "S", retention="interest")
    rounds.create_consumers(cluster, "S", ["worker"])
    absent = {**cluster.connection(), "stream": "S", "name": "worker", "state": "absent"}
    timer = threading.Timer(3, rounds.publish, (cluster, "S.a", b"needed"))
    timer.start()
    result = run_here("jetstream_consumer", absent)
    timer.join()
    assert result.get("failed"), result
    assert rounds.messages(cluster, "S") == 1


@pytest.mark.parametrize("version", [NEW, OLD])
@pytest.mark.parametrize("backups", [1, 2], ids=["full", "incremental"])
def test_a_seeded_mirror(tmp_path, version, backups):
    with Sites(version, size=3) as sites:
        mirror_kit.create(sites.origin, "ORDERS", num_replicas=3)
        mirror_kit.consumer(sites.origin, "ORDERS", "worker")
        for _backup in range(backups):
            mirror_kit.publish(sites.origin, "orders.x", 5)
            mirror_kit.acknowledge(sites.origin, "ORDERS", "worker", 3)
            rounds.backup_account(sites.origin, tmp_path / "APP", sets=True, mode="incremental")
        (mirror,) = mirror_kit.mirror(sites, seed=str(tmp_path / "APP"))["mirrors"]
        assert mirror["seeded"] == 5 * backups
        assert consumers_after_the_timer(sites.standby, "ORDERS") == []


def restore_with_orphan_check(cluster, path, stream, policy, finished, taken, user="app"):
    """A plain client does what the server's checkForOrphans and its late requestConsumerAssignment do together."""
    rounds.create_stream(cluster, stream)
    rounds.create_consumers(cluster, stream, ["worker"], deliver_policy=policy)
    rounds.publish(cluster, f"{stream}.a", *[b"job"] * 6)
    assert not finished or len(rounds.take(cluster, stream, "worker", finished)) == finished
    assert not taken or len(rounds.take(cluster, stream, "worker", taken, ack=False)) == taken
    backed_up(cluster, stream, path)
    rounds.delete(cluster, [stream])

    def clean_up(point, _running):
        if point.name.endswith(":CONSUMER.LIST#1"):
            wait_for(lambda: "error" not in oracle.request(cluster, f"CONSUMER.INFO.{stream}.worker"), 30, "worker")
            oracle.ask(cluster, f"CONSUMER.DELETE.{stream}.worker")
            rounds.create_consumers(cluster, stream, ["worker"], deliver_policy=policy)
        return ""

    return drive("stream_restore", {**cluster.connection(user), "path": str(path)}, clean_up)


@pytest.mark.parametrize(
    ("policy", "finished", "taken"), [("all", 4, 0), ("new", 4, 0), ("new", 0, 0), ("new", 2, 4), ("new", 0, 6)]
)
def test_a_consumer_that_the_cluster_takes_for_an_orphan_keeps_its_position(cluster, tmp_path, policy, finished, taken):
    stream = f"ORPHAN_{policy}_{finished}_{taken}"
    done = restore_with_orphan_check(cluster, tmp_path / "backup", stream, policy, finished, taken)
    assert [sequence for sequence, _times in rounds.take(cluster, stream, "worker", 9)] == [*range(finished + 1, 7)]
    assert rounds.warned(done, "consumer_changed", cause="recreated", consumer="worker"), done["msg"]


@pytest.mark.parametrize("policy", ["all", "new"])
def test_a_lost_position_is_named_if_the_consumer_cannot_be_deleted(make_cluster, tmp_path, policy):
    cluster = make_cluster(users=(User("narrow", permissions={"publish": {"deny": ["$JS.API.CONSUMER.DELETE.>"]}}),))
    done = restore_with_orphan_check(cluster, tmp_path / "backup", "S", policy, 4, 0, user="narrow")
    (warning,) = rounds.warned(done, "consumer_changed", cause="position_lost", consumer="worker")
    assert "start sequence 5" in warning
