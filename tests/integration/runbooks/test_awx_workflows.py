# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Workflows from their survey to their last job, with the controller's rules for edges, approvals and variables."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pyrage
import pytest

from chaos.scenes import content, fill_alone, same
from integration import faults
from integration.cluster import kit
from integration.runbooks.test_awx_jobs import CONTENT, TEMPLATES, Controller
from integration.runbooks.test_awx_sites import TwoSites
from integration.site import promotion_kit
from servers import Server, oracle
from servers.fixtures import MakeCluster, MakeServer
from servers.object_store import ObjectStore
from servers.sites import Sites
from tools.awx import answers, graph

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1200)]
WORKFLOWS = {item["name"]: item for item in CONTENT["controller_workflows"]}


def launch(
    controller: Controller, name: str, *, approve: bool = True, inventory: Any = (), meanwhile: Any = None, **given: Any
) -> str:
    """Run a workflow with the variables of an inventory. Returns its nodes in order; failed ones end with `!`."""
    variables = answers.launch(WORKFLOWS[f"NATS {name}"], given)

    def run(node: graph.Item, artifacts: graph.Item) -> tuple[bool, graph.Item]:
        template = node["unified_job_template"]["name"]
        asked = {one["variable"] for one in TEMPLATES[template].get("survey_spec", {}).get("spec", ())}
        above = {**node.get("extra_data", {}), **artifacts, **variables}
        ran = controller.run(
            template, {key: above[key] for key in asked & above.keys()}, above=above, inventory=dict(inventory)
        )
        print(f"{template}: {ran.status}\n{ran.output[-2000:] if ran.code else ''}")
        assert not re.search(r"backup[ _]missing", ran.output)
        if meanwhile and node["identifier"] == "plan":
            meanwhile()
        return not ran.code, ran.artifacts

    ended = graph.execute(WORKFLOWS[f"NATS {name}"], run, approve=approve)
    assert graph.status(WORKFLOWS[f"NATS {name}"], ended) == ("successful" if all(ended.values()) else "failed")
    return " ".join(node if succeeded else f"{node}!" for node, succeeded in ended.items())


def test_a_night_and_two_losses(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    for name in ("A", "B"):
        faults.fill(server, name, 1000, message=100)
    controller, wanted = Controller(server, tmp_path), content(server)
    assert launch(controller, "nightly") == "assess backup verify report"
    oracle.ask(server, "STREAM.DELETE.A")
    assert launch(controller, "restore with approval", approve=False) == "plan approval!"
    assert "A" not in oracle.stream_names(server)

    def back_up_an_empty_stream() -> None:
        oracle.ask(server, "STREAM.CREATE.A", {"name": "A"})
        assert not controller.run("NATS backup").code
        oracle.ask(server, "STREAM.DELETE.A")

    ran = launch(controller, "restore with approval", meanwhile=back_up_an_empty_stream)
    assert ran == "plan approval safety_backup restore verify"
    same(content(server), wanted)
    assert not controller.run("NATS backup").code
    server.kill()
    server.wipe()
    server.start()
    stale = {"cluster_loss_confirm": server.name}
    assert launch(controller, "cluster loss with approval", inventory=stale) == "plan approval cluster_loss!"
    assert launch(controller, "cluster loss with approval", cluster_loss_confirm_text="another") == "plan!"
    assert oracle.stream_names(server) == []
    ran = launch(controller, "cluster loss with approval", cluster_loss_confirm_text=server.name)
    assert ran == "plan approval cluster_loss verify"
    same(content(server), wanted)


def test_maintenance_and_a_lost_server(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster: Any = make_cluster(size=4)
    faults.fill(cluster, "A", 1000, message=100, num_replicas=3)
    controller, wanted = Controller(cluster, tmp_path), content(cluster)
    assert not controller.run("NATS backup").code
    assert launch(controller, "evacuation with approval", evacuate_server_text="n4") == "plan approval evacuate!"
    ran = launch(controller, "evacuation with approval", evacuate_server_text="n4", evacuate_confirm_text="n4")
    assert (ran, kit.server_of(cluster, "A")) == ("plan approval evacuate verify", ["n1", "n2", "n3"])
    cluster.node("n3").kill()
    ran = launch(controller, "lost server", inventory={"assess_fail_on": "warning"}, node_loss_server_text="n3")
    assert ran == "assess plan approval node_loss!"
    ran = launch(
        controller, "lost server", node_loss_server_text="n3", node_loss_confirm_dead_text="n3", node_loss_disk="lost"
    )
    assert ran == "assess plan approval node_loss verify"
    assert kit.members(cluster) == kit.server_of(cluster, "A") == ["n1", "n2", "n4"]
    same(content(cluster), wanted)


def test_a_lost_site(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        faults.fill(sites.origin, "A", 1000, message=100)
        controller, wanted = TwoSites(sites, tmp_path), content(sites.origin)
        assert not controller.run("NATS site setup").code
        promotion_kit.wait_equal(sites.origin, sites.standby, "A")
        assert isinstance(sites.origin, Server)
        sites.origin.stop()
        assert (
            launch(controller, "site failover with approval", site_failover_confirm_text="A")
            == "plan approval site_failover verify"
        )
        same(content(sites.standby), wanted)
        promotion_kit.restart(sites.origin, sites)
        assert (
            launch(controller, "site failback with approval", site_failback_confirm_text="A")
            == "plan approval site_failback verify"
        )
        same(content(sites.origin), wanted)


def test_a_planned_switch(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        faults.fill(sites.origin, "A", 1000, message=100)
        controller, wanted = TwoSites(sites, tmp_path), content(sites.origin)
        assert not controller.run("NATS site setup").code
        assert (
            launch(controller, "site switch with approval", site_switch_confirm_text="") == "plan approval site_switch!"
        )
        ran = launch(controller, "site switch with approval", site_switch_confirm_text="A")
        assert ran == "plan approval site_switch verify"
        same(content(sites.standby), wanted)
        assert oracle.stream_info(sites.origin, "A")["config"]["mirror"]["name"] == "A"


def test_a_lost_quorum(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster: Any = make_cluster(size=3, version="2.15.4")
    faults.fill(cluster, "A", 1000, message=100, num_replicas=3)
    controller = Controller(cluster.node("n1"), tmp_path)
    assert not controller.run("NATS backup").code
    faults.publish(cluster, "A", 3, 100, "after the backup")
    kit.until_placed(cluster, "A", 3)
    wanted = content(cluster)
    for name in ("n2", "n3"):
        cluster.node(name).kill()
    dead: Any = {"quorum_loss_dead_text": "n2\nn3", "quorum_loss_confirm_dead_text": "n2\nn3"}
    ran = launch(controller, "lost quorum", inventory={"jetstream_save_path": f"{tmp_path}/saved"}, **dead)
    assert ran == "plan approval quorum_loss verify"
    assert kit.members(cluster) == ["n1"]
    same(content(cluster), wanted)


def test_a_salvage(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster: Any = make_cluster(size=4, tags=kit.tags(4))
    dead, controller = cluster.node("n4"), Controller(cluster.node("n1"), tmp_path)
    fill_alone(dead, "A", anywhere=True)
    assert not controller.run("NATS backup").code
    faults.publish(dead, "A", 3, 100, "after the backup")
    wanted = content(cluster)
    dead.stop()
    ran = launch(
        controller,
        "salvage with approval",
        inventory={"jetstream_salvage_path": f"{tmp_path}/salvaged"},
        salvage_server_text=dead.name,
        salvage_confirm_dead_text=dead.name,
        salvage_store_text=str(dead.store),
        salvage_server_binary_text=str(dead.program),
    )
    assert ran == "plan approval salvage verify"
    assert dead.name not in kit.members(cluster)
    same(content(cluster), wanted)


def test_a_declared_state(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    faults.fill(server, "A", 1000, message=100)
    controller, wanted = Controller(server, tmp_path), content(server)
    assert not controller.run("NATS backup").code
    (tmp_path / "APP.yml").write_text("streams: [{name: A, max_msgs: 500}]", encoding="utf-8")
    given: Any = {"inventory": {"jetstream_declared": str(tmp_path)}, "state_confirm_text": "APP"}
    assert launch(controller, "state with approval", approve=False, **given) == "plan approval!"
    assert launch(controller, "state with approval", inventory=given["inventory"]) == "plan approval state!"
    same(content(server), wanted)
    assert launch(controller, "state with approval", **given) == "plan approval state verify"
    wanted["A"]["config"]["max_msgs"] = 500
    same(content(server), wanted)


def test_a_weekly_drill_and_one_that_fails(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    faults.fill(server, "A", 1000, message=100)
    controller, inventory = Controller(server, tmp_path), {"jetstream_server_binary": str(server.program)}
    assert not controller.run("NATS backup").code
    assert launch(controller, "weekly drill", inventory=inventory) == "drill report"
    backup = controller.repository / "APP" / "latest" / "A"
    assert json.loads((backup / "drill.json").read_bytes())["status"] == "identical"
    (data,) = backup.glob("stream.*.s2")
    data.write_bytes(data.read_bytes()[:-20])
    assert launch(controller, "weekly drill", inventory=inventory) == "drill! clean_up! failed! report"


def test_a_controller_without_storage(make_server: MakeServer, tmp_path: Path) -> None:
    """Only a bucket lasts from one job to the next."""
    server, key = make_server(), pyrage.x25519.Identity.generate()
    for name in ("A", "B"):
        faults.fill(server, name, 1000, message=100)
    controller = Controller(server, tmp_path)
    with ObjectStore() as s3:
        login = {name: s3.options[name] for name in ("endpoint", "access_key", "secret_key")}
        controller.storage = {
            **login,
            "repository": "s3://backups/awx",
            "places": "",
            "store_ca": s3.tls.ca.read_text(),
        }
        controller.storage |= {"recipients": f"{key.to_public()}\n\n", "identity": str(key)}
        assert launch(controller, "nightly") == "assess backup verify report"
        faults.publish(server, "A", 3, 100, "a day later")
        assert launch(controller, "nightly") == "assess backup verify report"
        wanted = content(server)
        for lost in (["A"], ["A", "B"]):
            for name in lost:
                oracle.ask(server, f"STREAM.DELETE.{name}")
            assert launch(controller, "restore with approval") == "plan approval safety_backup restore verify"
            same(content(server), wanted)
        keys = [one["Key"] for one in s3.client().list_objects_v2(Bucket="backups")["Contents"]]
    assert {name.partition("/")[0] for name in keys} == {"awx", "awx-safety"}
    assert all(name.endswith(".age") for name in keys if "/data/" in name)
    assert not controller.repository.exists()
