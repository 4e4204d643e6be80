# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook replace_disks through commands, under a supervisor and a publisher."""

from __future__ import annotations

import json
import shlex
import sys

import pytest

from integration import maintenance
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import wait_for

ALL = ["n1", "n2", "n3"]


def marked(cluster):
    """The servers that still have the disk that `begin` saw."""
    return [node.name for node in cluster.nodes if (node.store / "old").exists()]


def begin(cluster, apps, tmp_path):
    app = kit.client(apps, cluster)
    maintenance.stock(cluster, app, "n2")
    for node in cluster.nodes:
        (node.store / "old").touch()
    return app, Runbooks(cluster, tmp_path, jetstream_commands=cluster.commands())


def test_a_server_gets_a_new_disk(make_supervised, apps, tmp_path):
    cluster = make_supervised(tags=kit.tags(3))
    app, runbooks = begin(cluster, apps, tmp_path)
    app.publish_to("A", "ONE")
    done = runbooks.run("replace_disks", replace_disks_servers=["n2"], replace_disks_confirm=["n2"])
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert [one["step"] for one in done.report["results"]] == ["evacuate", "stop", "wipe", "start", "catch_up"]
    assert marked(cluster) == ["n1", "n3"]
    maintenance.assert_whole(cluster, app)


@pytest.mark.slow
@pytest.mark.timeout(1500)
@pytest.mark.parametrize("version", ["2.10.29", "2.14.11", "2.15.4"])
def test_all_disks_also_after_a_kill(make_supervised, apps, tmp_path, version):
    cluster = make_supervised(tags=kit.tags(3), version=version)
    app, runbooks = begin(cluster, apps, tmp_path)
    app.publish_to(*maintenance.STREAMS)
    planned = runbooks.run("replace_disks")
    assert (planned.code, planned.report["outcome"], marked(cluster)) == (0, "planned", ALL), planned.output
    moves = [one for one in planned.report["plan"] if (one["step"], one["object"]) == ("move", "APP > ONE")]
    assert (True, "") in [("n2" in one["reason"], one["effect"]) for one in moves]
    run = runbooks.start("replace_disks", replace_disks_confirm=ALL)
    maintenance.kill_when(run, lambda: len(marked(cluster)) == 2 and len(cluster.running) == 3, "the first new disk")
    run = runbooks.start("replace_disks", replace_disks_confirm=ALL)
    maintenance.kill_when(run, lambda: any(not one.running for one in map(cluster.node, marked(cluster))), "a stop")
    done = runbooks.paste(planned.report["next"][0])
    assert (done.code, done.report["outcome"], marked(cluster)) == (0, "done", []), done.output
    assert len([one for one in done.report["results"] if one["step"] == "wipe"]) == 2
    maintenance.assert_whole(cluster, app)
    again = runbooks.paste(planned.report["next"][0])
    assert (again.code, again.report["outcome"], again.recap["changed"]) == (0, "nothing_to_do", 0), again.output


LATE = """
import asyncio, json, nats, sys
async def main():
    client = await nats.connect(**json.loads(sys.argv[1]))
    js = client.jetstream(timeout=30)
    await js.add_stream(name="LATE", placement=nats.js.api.Placement(tags=["only:n2"]))
    await js.publish("LATE", b"only here")
    await js.update_stream(name="LATE", subjects=["LATE"])
asyncio.run(main())
"""


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_stream_that_arrives_just_before_the_stop_is_not_wiped(make_supervised, apps, tmp_path):
    cluster = make_supervised(tags=kit.tags(3))
    app, runbooks = begin(cluster, apps, tmp_path)
    commands = cluster.commands()
    login = json.dumps({"servers": cluster.urls, **cluster.auth()})
    late = shlex.join([sys.executable, "-c", LATE, login])
    once = f"if mkdir {tmp_path}/once; then {late} || exit; fi; {shlex.join(commands['n2']['stop'])}"
    commands["n2"]["stop"] = ["sh", "-c", once]
    done = runbooks.run(
        "replace_disks", replace_disks_servers=["n2"], replace_disks_confirm=["n2"], replace_disks_commands=commands
    )
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert [one["step"] for one in done.report["results"]][:6] == [
        "evacuate",
        "stop",
        "start",
        "evacuate",
        "stop",
        "wipe",
    ]
    assert app.call(app.js.get_msg("LATE", 1)).data == b"only here"


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_stop_that_hits_another_server_wipes_nothing(make_supervised, apps, tmp_path):
    cluster = make_supervised(tags=kit.tags(3))
    _app, runbooks = begin(cluster, apps, tmp_path)
    commands = cluster.commands()
    commands["n1"]["stop"] = ["true"]
    failed = runbooks.run(
        "replace_disks", replace_disks_servers=["n1"], replace_disks_confirm=["n1"], replace_disks_commands=commands
    )
    assert (failed.code, failed.report["outcome"], marked(cluster)) == (2, "failed", ALL), failed.output
    assert "still responds" in failed.report["sentence"]


def test_kubernetes_needs_its_collection(cluster, tmp_path):
    where = {"namespace": "nats", "statefulset": "nats", "kubeconfig": str(tmp_path / "missing")}
    refused = Runbooks(cluster, tmp_path, jetstream_kubernetes=where).run("replace_disks")
    assert (refused.code, refused.report["outcome"]) == (2, "refused"), refused.output
    assert "ansible-galaxy collection install kubernetes.core" in refused.report["sentence"]


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_an_empty_2_10_server_that_the_leader_does_not_hear_is_restarted(make_supervised, apps, tmp_path):
    """The server has this fault by chance. Route permissions cause it here, for one start."""
    extra = {}
    cluster = make_supervised(tags=kit.tags(3), version="2.10.29", node_extra=extra)
    app, runbooks = begin(cluster, apps, tmp_path)
    node = cluster.node("n3")
    old = node.pid
    extra["n3"] = {"cluster": {"permissions": {"export": {"deny": ["$NRG.>"]}}}}
    run = runbooks.start("replace_disks", replace_disks_servers=["n3"], replace_disks_confirm=["n3"])
    wait_for(lambda: node.running and node.pid != old, 300, "the start with a new disk")
    extra.clear()
    done = runbooks.finish(run)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert [one["step"] for one in done.report["results"]][2:6] == ["wipe", "start", "stop", "start"]
    maintenance.assert_whole(cluster, app)
