# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""replace_disks and scale_down on a StatefulSet, under a publisher, with a run that is killed while it holds a pod."""

from __future__ import annotations

import re

import pytest

from integration import maintenance
from integration.cluster import kit
from servers import wait_for

pytestmark = pytest.mark.timeout(1800)


def test_replace_disks(install):
    pods, app, runbooks = install(prefix="east-")
    maintenance.stock(pods, app, "east-nats-1")
    app.publish_to(*maintenance.STREAMS)
    claims, spec = pods.claims(), pods.spec()
    planned = runbooks.run("replace_disks")
    assert (planned.code, planned.report["outcome"], pods.claims()) == (0, "planned", claims), planned.output
    run = runbooks.start("replace_disks", replace_disks_confirm=[node.name for node in pods.nodes])
    maintenance.kill_when(run, lambda: len(pods.running) == 2, "the first stop")
    (held,) = pods.held()
    seen = runbooks.run("assess")
    cause = " ".join(seen.output.partition("[pod_held_back]")[2].partition("\n\n")[0].split())
    assert re.search(rf"{held} .*{pods.namespace} .*Terminating.*replace_disks", cause), seen.output
    assert "natsops.jetstream.replace_disks" in seen.report["next"][0]
    resumed = runbooks.follow(seen.report["next"][0])
    assert (resumed.code, pods.held()) == (0, []), resumed.output
    assert "pod_held_back" not in runbooks.run("assess").output
    done = runbooks.paste(planned.report["next"][0])
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert (pods.held(), pods.spec()) == ([], spec)
    new = sorted(name for name, uid in pods.claims().items() if uid != claims[name])
    assert new == ["nats-js-nats-0", "nats-js-nats-1", "nats-js-nats-2"]
    maintenance.assert_whole(pods, app)
    again = runbooks.paste(planned.report["next"][0])
    assert (again.code, again.report["outcome"], again.recap["changed"]) == (0, "nothing_to_do", 0), again.output


def test_scale_down(install):
    pods, app, runbooks = install(size=5)
    maintenance.stock(pods, app, "nats-3")
    app.publish_to(*maintenance.STREAMS)
    refused = runbooks.run("scale_down", scale_down_servers=["nats-1", "nats-4"])
    assert (refused.code, refused.report["outcome"]) == (2, "refused"), refused.output
    planned = runbooks.paste(refused.report["next"][0])
    assert (planned.report["outcome"], planned.report["details"]) == ("planned", {"servers": ["nats-3", "nats-4"]})
    leaving = ["nats-3", "nats-4"]
    run = runbooks.start("scale_down", scale_down_servers=leaving, scale_down_confirm=leaving)
    maintenance.kill_when(run, lambda: len(pods.running) == 3, "the second stop")
    done = runbooks.paste(planned.report["next"][0])
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    wait_for(lambda: len(pods.objects("pods")) == 3, 60, "three pods")
    assert kit.members(pods) == sorted(pods.objects("pods")) == ["nats-0", "nats-1", "nats-2"]
    assert (pods.held(), pods.spec()["replicas"]) == ([], 3)
    maintenance.assert_whole(pods, app)
    again = runbooks.paste(planned.report["next"][0])
    assert (again.code, again.report["outcome"], again.recap["changed"]) == (0, "nothing_to_do", 0), again.output
