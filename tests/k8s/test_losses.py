# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""node_loss and quorum_loss on a StatefulSet, under a publisher."""

from __future__ import annotations

import re

import pytest

from integration import maintenance
from integration.cluster import kit
from servers import wait_for
from tools.tables import printed_rows

pytestmark = pytest.mark.timeout(1800)
#: What nobody can do with the pods of a StatefulSet.
UNFIT = ("new name", "90 seconds", "jetstream_peer_remove")


def before_the_loss(pods, app, runbooks):
    """ONE has 30 messages in the backup and 37 in the picture."""
    maintenance.stock(pods, app, "nats-1")
    assert runbooks.run("backup").code == 0
    app.fill("ONE", 7)
    assert runbooks.run("assess").code == 0
    app.publish_to("A", "JOBS")


def assert_only_the_named_are_lost(pods, app, done):
    app.stop_publishing()
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert [one["stream"] for one in done.report["lost"]] == ["ONE"]
    assert app.lost("ONE") == list(range(30, 37))
    del app.acknowledged["ONE"][30:37]
    maintenance.assert_whole(pods, app)
    assert (pods.held(), kit.members(pods)) == ([], ["nats-0", "nats-1", "nats-2"])


def fits(ran):
    unwrapped = str([printed_rows(ran.output, title) for title in ("Lost data", "Findings", "Plan", "Results")])
    unwrapped += " ".join(ran.output.split())  # the causes that assess prints
    assert not [one for one in UNFIT if one in ran.output + unwrapped], ran.output
    return ran


@pytest.mark.parametrize(("version", "loss"), [("2.15.4", "lose_node"), ("2.14.11", "lose_volume")])
def test_node_loss(install, plane, version, loss):
    pods, app, runbooks = install(version=version)
    before_the_loss(pods, app, runbooks)
    claims = pods.claims()
    getattr(pods, loss)("nats-1")
    app.publish_to("ONE")
    told = fits(runbooks.run("assess")).report
    (describe,) = set(re.findall(r"kubectl (.*?)\. ", str(told["details"]["findings"])))
    assert "nats-js-nats-1" in plane.kubectl(*describe.split())
    asked = fits(runbooks.paste(told["next"][0]))
    assert (asked.code, asked.report["outcome"]) == (0, "planned"), asked.output
    planned = fits(runbooks.paste(asked.report["next"][-1]))
    (wipe,) = [one for one in printed_rows(planned.output, "Plan") if one["step"] == "wipe"]
    assert "PVC nats-js-nats-1" in wipe["effect"]
    assert (planned.report["outcome"], pods.claims()) == ("planned", claims)
    run = runbooks.start("node_loss", node_loss_server="nats-1", node_loss_disk="lost", node_loss_confirm_dead="nats-1")
    maintenance.kill_when(run, pods.held, "the fence")
    done = fits(runbooks.paste(planned.report["next"][0]))
    assert_only_the_named_are_lost(pods, app, done)
    assert done.report["lost"][0]["messages"] == 7
    assert [name for name, uid in pods.claims().items() if uid != claims[name]] == ["nats-js-nats-1"]
    again = runbooks.paste(planned.report["next"][0])
    assert (again.code, again.report["outcome"], again.recap["changed"]) == (0, "nothing_to_do", 0), again.output


@pytest.mark.parametrize("version", ["2.15.4", "2.14.11"])
def test_quorum_loss(install, version):
    pods, app, runbooks = install(version=version)
    before_the_loss(pods, app, runbooks)
    survivor, dead = pods.node("nats-0").pid, ["nats-1", "nats-2"]
    pods.lose_volume("nats-1")
    pods.lose_node("nats-2")
    # Without a rescue, nothing keeps a publisher away from a stream that comes back empty.
    app.publish_to(*(["ONE"] if version == "2.15.4" else []))
    planned = fits(runbooks.paste(fits(runbooks.run("assess")).report["next"][0]))
    assert (planned.code, planned.report["outcome"], pods.held()) == (0, "planned", []), planned.output
    run = runbooks.start("quorum_loss", quorum_loss_dead=dead, quorum_loss_confirm_dead=dead)
    maintenance.kill_when(run, lambda: len(pods.running) == 2, "the first start")
    assert pods.held() == ["nats-2"]
    done = fits(runbooks.paste(planned.report["next"][0]))
    assert_only_the_named_are_lost(pods, app, done)
    assert pods.node("nats-0").pid == survivor
    again = runbooks.paste(planned.report["next"][0])
    assert (again.code, again.report["outcome"], again.recap["changed"]) == (0, "nothing_to_do", 0), again.output


def test_a_pod_that_is_back_empty_needs_no_system_account(install):
    pods, app, runbooks = install(auth="none")
    login = {"jetstream_system": {"servers": pods.urls}, "jetstream_accounts": [{"name": "$G", "servers": pods.urls}]}
    app.stream("ONE", 1, on="nats-1")
    app.fill("ONE", 30)
    assert runbooks.run("backup", **login).code == 0
    old = pods.node("nats-1").pid
    pods.plane.kubectl("-n", pods.namespace, "delete", "--wait=false", "pvc/nats-js-nats-1", "pod/nats-1")
    wait_for(lambda: pods.node("nats-1").pid != old and pods.stream("ONE", "$G"), 120, "the empty stream")
    own = {"node_loss_server": "nats-1", "node_loss_confirm_dead": "nats-1"}
    done = runbooks.run("node_loss", **own, **login)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert app.lost("ONE") == []
    refused = runbooks.run("replace_disks", **login)
    assert refused.report["outcome"] == "refused"
    assert refused.names("system_account", "examples/kubernetes/values.yml"), refused.output
