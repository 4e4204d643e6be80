# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Expiry and the order of backups and saved states follow the servers' clocks, whatever the host's clock says."""

import pytest

from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import oracle
from servers.packages import shifted_clock

HOUR = 3600
SKEW = 5 * HOUR


def runbooks_of(endpoint, home, skew):
    books = Runbooks(endpoint, home, jetstream_accounts=[{"name": "APP", **endpoint.connection()}])
    # libfaketime breaks the system call behind time.sleep.
    (home / "sitecustomize.py").write_text("import select, time\ntime.sleep = lambda s: select.select([], [], [], s)\n")
    books.environment = {**shifted_clock(skew), "PYTHONPATH": str(home), "NATS_URL": endpoint.urls[0]}
    return books


def back_up_and_continue(books, *subjects):
    rounds.publish(books.cluster, "S.a", b"1", b"2")
    assert books.run("backup").code == 0
    for subject in ("S.a", *subjects):
        rounds.publish(books.cluster, subject, b"3", b"4", b"5")
    rounds.create_consumers(books.cluster, "S", ["late"])
    books.run("assess")


@pytest.mark.slow
@pytest.mark.parametrize("skew", [SKEW, -SKEW])
def test_cluster_loss(make_server, tmp_path, skew):
    server = make_server()
    books = runbooks_of(server, tmp_path, skew)
    rounds.create_stream(server, "S", max_age=2 * HOUR * 10**9)
    back_up_and_continue(books)
    rounds.delete_all(server)
    plan = books.run("cluster_loss")
    for ran in (plan, books.paste(plan.report["next"][0])):
        assert [one["messages"] for one in ran.report["lost"]] == [3], ran.output
        assert "expired" not in ran.output
        assert "consumer late" in kit.warned(ran.report, cause="newer_than_backup"), ran.output
    assert rounds.messages(server, "S") == 2
    for _run in range(2):
        seen = books.run("assess")
        assert (seen.code, seen.report["lost"]) == (0, []), seen.output


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize(("runbook", "dead"), [("node_loss", ["n3"]), ("quorum_loss", ["n2", "n3"])])
def test_repairs(make_cluster, tmp_path, runbook, dead):
    cluster = make_cluster(version="2.15.4", tags=kit.tags(3))
    books = runbooks_of(cluster, tmp_path, SKEW)
    for name in ("EMPTY", "S"):
        rounds.create_stream(cluster, name, max_age=2 * HOUR * 10**9, placement={"tags": ["only:n3"]})
        oracle.ask(cluster, f"STREAM.UPDATE.{name}", {**oracle.stream_info(cluster, name)["config"], "placement": None})
    back_up_and_continue(books, "EMPTY.a")
    for name in dead:
        cluster.node(name).stop()
    own = {"node_loss_server": "n3", "node_loss_disk": "lost"} if runbook == "node_loss" else {"quorum_loss_dead": dead}
    plan = books.run(runbook, **own)
    done = books.paste(plan.report["next"][0])
    assert "expired" not in plan.output + done.output
    lost = {one["stream"]: one["messages"] for one in done.report["lost"]}
    assert (done.code, lost) == (0, {"EMPTY": 3, "S": 3}), done.output
