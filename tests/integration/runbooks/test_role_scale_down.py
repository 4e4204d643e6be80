# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook scale_down through commands, under a supervisor and a publisher."""

from __future__ import annotations

import pytest

from integration import maintenance
from integration.cluster import kit
from integration.runbook import Runbooks

LEAVING = ["n4", "n5"]


@pytest.mark.slow
@pytest.mark.timeout(1500)
@pytest.mark.parametrize("version", ["2.10.29", "2.14.11", "2.15.4"])
def test_five_become_three_also_after_a_kill(make_supervised, apps, tmp_path, version):
    cluster = make_supervised(size=5, tags=kit.tags(5), version=version)
    app = kit.client(apps, cluster)
    maintenance.stock(cluster, app, "n4")
    app.publish_to(*maintenance.STREAMS)
    runbooks = Runbooks(cluster, tmp_path, jetstream_commands=cluster.commands())
    planned = runbooks.run("scale_down", scale_down_servers=LEAVING)
    assert (planned.code, planned.report["outcome"], planned.recap["changed"]) == (0, "planned", 0), planned.output
    run = runbooks.start("scale_down", scale_down_servers=LEAVING, scale_down_confirm=LEAVING)
    maintenance.kill_when(run, lambda: len(cluster.running) == 4, "the first stop")
    done = runbooks.paste(planned.report["next"][0])
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert kit.members(cluster) == [node.name for node in cluster.running] == ["n1", "n2", "n3"]
    maintenance.assert_whole(cluster, app)
    again = runbooks.paste(planned.report["next"][0])
    assert (again.code, again.report["outcome"], again.recap["changed"]) == (0, "nothing_to_do", 0), again.output


def test_too_few_servers_would_be_left(make_supervised, apps, tmp_path):
    cluster = make_supervised()
    kit.client(apps, cluster).stream("A", 3)
    runbooks = Runbooks(cluster, tmp_path, jetstream_commands=cluster.commands())
    refused = runbooks.run("scale_down", scale_down_servers=["n3"], scale_down_confirm=["n3"])
    assert (refused.code, refused.report["outcome"]) == (2, "refused"), refused.output
    assert "3 replicas" in refused.report["sentence"]
    assert len(cluster.running) == 3
