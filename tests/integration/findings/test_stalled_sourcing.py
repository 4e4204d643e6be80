# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Mirrors and sourcing streams that receive nothing, while the servers report them as healthy."""

from __future__ import annotations

import contextlib
import re

import pytest

from integration import rounds
from integration.advice import Operator, commands
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import oracle, wait_for
from servers.gate import Wires


def reported(findings, code):
    return {one["objects"][0]: one for one in findings if one["id"] == code}


def test_a_stall_is_reported_until_a_new_leader_resumes(make_cluster, apps, tmp_path):
    """After a rescue, a race in the server omits the request for the origin's consumer. Here the routes drop it."""
    cluster = make_cluster(start=False, tags={"n1": ["only:n1"], "n2": ["only:others"], "n3": ["only:others"]})
    with contextlib.closing(Wires(cluster)) as wires:
        app = kit.client(apps, cluster.start())
        for name in ("ORDERS", "IDLE"):
            app.stream(name, 1, on="n1")
        app.fill("ORDERS", 5)
        wires.drop(r"CONSUMER\.CREATE\.ORDERS")
        app.stream("HEALTHY", 2, on="others", subjects=[], mirror={"name": "IDLE"})
        app.stream("MIRROR", 2, on="others", subjects=[], mirror={"name": "ORDERS"})
        app.stream("SOURCING", 2, on="others", sources=[{"name": "IDLE"}, {"name": "ORDERS"}])
        cluster.settle()
        runbooks = Runbooks(cluster, tmp_path, assess_sample_interval=1, quorum_loss_dead=["n4"])

        stalled = reported(runbooks.run("assess").report["details"]["findings"], "stream_sourcing_stalled")
        assert set(stalled) == {"APP > MIRROR", "APP > SOURCING"}
        assert re.findall(r"IDLE|ORDERS", stalled["APP > SOURCING"]["detail"]) == ["ORDERS"]
        failed = runbooks.run("quorum_loss")
        assert (failed.code, failed.report["outcome"]) == (2, "failed"), failed.output
        assert re.search(r"stalled.*APP > MIRROR, APP > SOURCING", failed.report["sentence"])
        assert "no repair steps" not in failed.report["sentence"]

        wires.heal()
        for name in ("MIRROR", "SOURCING"):
            assert any(
                re.match(rf"# APP > {name}:.*nats stream cluster step-down {name}", one)
                for one in failed.report["next"]
            )
            Operator(runbooks).run(*commands(stalled[f"APP > {name}"]["remedy"]))
            rounds.wait_messages(cluster, name, 5)
        healed = runbooks.run("quorum_loss")
        assert (healed.code, healed.report["outcome"]) == (0, "nothing_to_do"), healed.output


@pytest.mark.lines
def test_unreachable_origins(make_server):
    server = make_server()
    rounds.create_stream(server, "IDLE")
    rounds.create_stream(server, "HEALTHY", sources=[{"name": "IDLE"}])
    rounds.create_stream(server, "REMOTE", mirror={"name": "IDLE", "external": {"api": "$JS.away.API"}})
    rounds.create_stream(server, "ORPHAN", mirror={"name": "GONE"})
    wait_for(lambda: oracle.stream_info(server, "ORPHAN")["mirror"].get("error"), 60, "the server's error")
    findings = kit.run("cluster_info", server, sample_interval=1)["findings"]
    unreachable = reported(findings, "stream_origin_unreachable")
    assert set(unreachable) == {"APP > ORPHAN", "APP > REMOTE"}
    assert "GONE (stream not found)" in unreachable["APP > ORPHAN"]["detail"]
    assert re.search(r"IDLE.*\$JS\.away\.API", unreachable["APP > REMOTE"]["detail"])
    assert not reported(findings, "stream_sourcing_stalled")
