# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A replica has lost its oldest messages, but ends at the same sequence as the others."""

import pytest

from integration import rounds
from integration.advice import Operator, commands
from integration.cluster import kit
from integration.cluster.test_diverged_copies import counts
from integration.runbook import Runbooks
from servers import oracle, wait_for

KINDS = {
    "bucket": {"max_msgs_per_subject": 1, "discard": "new"},
    "queue": {"retention": "workqueue"},
    "expiring": {"max_age": 86400 * 10**9},
}


def lose_oldest(node, number):
    node.stop()
    (block,) = node.store.glob("jetstream/*/streams/S/msgs/1.blk")
    content = block.read_bytes()
    for _record in range(number):
        content = content[int.from_bytes(content[:3], "little") :]
    block.write_bytes(content)
    (block.parent / "index.db").unlink(missing_ok=True)
    node.start(wait=False)


def step_down_until(cluster, wanted):
    def leads():
        if wanted(leader := cluster.stream_leader("S")):
            return True
        rounds.ask(cluster, "STREAM.LEADER.STEPDOWN.S")
        wait_for(lambda: cluster.stream_leader("S") is not leader, 20, "another leader")
        cluster.settle("S")
        return False

    wait_for(leads, 120, "the wanted leader")


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.min_server("2.11")
@pytest.mark.parametrize("kind", KINDS)
def test_the_last_good_backup_outlasts_an_incomplete_leader(make_cluster, apps, tmp_path, kind):
    cluster = make_cluster()
    app, victim = kit.client(apps, cluster), cluster.nodes[0]
    books = Runbooks(cluster, tmp_path, backup_keep={"last": 1}, assess_sample_interval=1)
    app.stream("S", 3, **KINDS[kind])
    app.stream("OTHER", 3)
    app.consumer("S", "worker")
    for key in range(10):
        rounds.publish(cluster, f"S.{key}", b"value")
    cluster.settle("S")
    original = oracle.fetch(cluster, "S")
    assert books.run("backup").code == 0
    lose_oldest(victim, 6)
    cluster.wait_ready()
    cluster.settle("S")
    assert sorted(counts(cluster, "S").values()) == [4, 10, 10]

    step_down_until(cluster, lambda leader: leader is not victim)
    warned = books.run("backup")
    assert warned.code == 0, warned.output
    assert any("APP > S" in one and victim.name in one for one in warned.report["warnings"]), warned.output
    (good,) = (books.repository / "APP").glob("*Z")

    step_down_until(cluster, lambda leader: leader is victim)
    # A job without the system account cannot tell this from a purge.
    assert rounds.of(rounds.backup_account(cluster, books.repository / "APP", sets=True), "S")["messages"] == 4
    app.publish_to("OTHER", *(["S"] if kind != "queue" else []))
    refused = books.run("backup")
    print(refused.output)
    assert (refused.code, refused.names("APP > S"), refused.names("verified")) == (2, True, False)
    assert [(one["stream"], one["status"]) for one in refused.report["streams"]] == [("OTHER", "transferred")]
    assert rounds.manifest(good / "S")["state"]["messages"] == 10

    operator = Operator(books)
    (finding,) = operator.findings("stream_copies_differ")
    app.stop_publishing()
    assert finding["severity"] == "critical"
    for command in commands(finding["remedy"]):
        operator.run(command)
        cluster.settle("S")
    operator.wait_gone("stream_copies_differ")
    step_down_until(cluster, lambda leader: leader is victim)
    assert oracle.fetch(cluster, "S")[:10] == original
    seen = books.run("assess")
    assert seen.report["details"]["status"] == "ok", seen.output
    assert not books.run("backup").report["next"]
    assert not good.exists()
