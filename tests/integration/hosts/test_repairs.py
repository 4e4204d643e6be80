# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Repairs of servers that are inventory hosts. systemd, the hosts' files and a plain client judge them."""

import os
import re

import pytest

from integration import maintenance
from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks.test_role_quorum_loss import back_up, stocked
from servers import Options
from servers.hosted import STORE_DIR, HostedCluster
from tools import checkout
from tools.tables import printed_rows

pytestmark = pytest.mark.timeout(1200)
RUNNING, FENCED = ["active", "enabled"], ["inactive", "disabled"]
N2 = {"replace_disks_servers": ["n2"], "replace_disks_confirm": ["n2"]}
LOST = {"node_loss_server": "n2", "node_loss_disk": "lost"}
MISLED = """
def connect(self, passwords, connect=Delegation.connect):
    self = __import__("copy").copy(self)
    self.variables = dict(self.variables)
    {}
    return connect(self, passwords)
Delegation.connect = connect
"""


def hosted(size=3, version="2.15.4"):
    return HostedCluster(Options(version=version, tags=kit.tags(size)), size=size)


def kill_follower(cluster, node):
    """A runbook refuses to act during an election, which can outlast its polling."""
    kit.not_leader(cluster, node.name)
    node.kill()


def statuses(ran, step):
    return {one["object"]: one["status"] for one in ran.report["results"] if one["step"] == step}


def files(directory):
    return {path.relative_to(directory): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def test_a_wrong_inventory_is_refused_before_any_stop(tmp_path):
    with hosted() as cluster:
        pids, n2 = [node.pid for node in cluster.nodes], cluster.node("n2")
        n2.machine.run("mkdir", "-p", "/srv/other/jetstream/APP")
        n2.machine.write("/etc/systemd/system/idle.service", "[Service]\nExecStart=/bin/true\n")
        for wrong, pattern in [
            ({"jetstream_store_dir": "/srv/other"}, f"jetstream_store_dir .*/srv/other.* {STORE_DIR}/jetstream"),
            ({"jetstream_service": "nats"}, "service nats .*host n2.*jetstream_service"),
            ({"jetstream_service": "idle"}, "n2 .*service idle .*not running"),
            ({"jetstream_service": "{{ missing }}"}, "'missing' is undefined"),
            ({"ansible_become": False}, "wipe .*store of n2"),
            ({"ansible_user": "stranger"}, "host n2 .*unreachable"),
            (cluster.hosts()["n1"], "n2 and n1 .*same service"),
        ]:
            runbooks = Runbooks(cluster, tmp_path)
            runbooks.hosts["n2"].update(wrong)
            ran = runbooks.run("replace_disks", **N2)
            assert (ran.code, ran.report["outcome"]) == (2, "refused"), ran.output
            assert re.search(pattern, ran.report["sentence"]), ran.output
        assert [node.pid for node in cluster.nodes] == pids
        assert os.listdir(n2.store) == ["jetstream"]


def test_a_run_that_is_killed_after_the_stop_resumes(apps, tmp_path):
    with hosted(version="2.12.15") as cluster:
        app, n2, runbooks = kit.client(apps, cluster), cluster.node("n2"), Runbooks(cluster, tmp_path)
        maintenance.stock(cluster, app, "n2")
        runbooks.hosts = {"second.example.net": {**n2.machine.variables, "jetstream_server_name": "n2"}}
        maintenance.kill_when(runbooks.start("replace_disks", **N2), lambda: not n2.running, "the stop")
        before = files(n2.store / "jetstream")
        done = runbooks.run("replace_disks", **N2)
        assert (done.code, done.report["outcome"], n2.service()) == (0, "done", RUNNING), done.output
        (kept,) = n2.store.glob("jetstream.wiped-*")
        assert files(kept) == before != {}
        maintenance.assert_whole(cluster, app)


def test_a_store_that_is_a_small_file_system(apps, tmp_path):
    with hosted() as cluster:
        n2, runbooks, store = cluster.node("n2"), Runbooks(cluster, tmp_path), f"{STORE_DIR}/jetstream"
        n2.stop()
        n2.machine.run(
            "sh", "-ec", f"cp -a {store} /srv/old; mount -t tmpfs -o size=1G disk {store}; cp -aT /srv/old {store}"
        )
        n2.start()
        app = kit.client(apps, cluster)
        maintenance.stock(cluster, app, "n2")
        n2.machine.run("truncate", "-s", "900M", f"{store}/large")
        refused = runbooks.run("replace_disks", **N2)
        assert (refused.report["outcome"], n2.service()) == ("refused", RUNNING), refused.output
        assert "second copy" in refused.report["sentence"]
        n2.machine.run("truncate", "-s", "1", f"{store}/large")
        done = runbooks.run("replace_disks", **N2)
        assert (done.code, done.report["outcome"]) == (0, "done"), done.output
        assert n2.machine.run("find", store, "-name", "large").stdout.startswith(f"{store}/jetstream.wiped-")
        maintenance.assert_whole(cluster, app)


def test_a_fence_that_cannot_work_is_named_before_and_after(apps, tmp_path):
    with hosted(4) as cluster:
        app, n2, runbooks = stocked(cluster, apps, "n2"), cluster.node("n2"), Runbooks(cluster, tmp_path)
        back_up(cluster, runbooks)
        kill_follower(cluster, n2)
        runbooks.hosts["n2"]["jetstream_service"] = "nats"
        planned = runbooks.run("node_loss", "--check", **LOST)
        assert re.search(r"n2 cannot be fenced.*service nats ", planned.output), planned.output
        done = runbooks.run("node_loss", **LOST, node_loss_confirm_dead="n2")
        assert (done.code, statuses(done, "fence")) == (0, {"n2": "not stopped"}), done.output
        assert "n2 was not fenced" in done.report["sentence"]
        assert (n2.service(), app.lost("ONE")) == (["inactive", "enabled"], [])


def test_a_server_with_an_intact_disk_is_started(apps, tmp_path):
    with hosted(4) as cluster:
        app, n2 = stocked(cluster, apps, "n2"), cluster.node("n2")
        kill_follower(cluster, n2)
        done = Runbooks(cluster, tmp_path).run("node_loss", node_loss_server="n2", node_loss_confirm_dead="n2")
        assert (done.code, statuses(done, "start"), n2.service()) == (0, {"n2": "done"}, RUNNING), done.output
        assert app.lost("ONE") == []


@pytest.mark.parametrize(
    ("version", "step", "expected", "service"),
    [
        ("2.15.4", "fence", {"n2": "done", "n3": "unreachable"}, FENCED),
        ("2.14.11", "start", {"n2": "done", "n3": "done"}, RUNNING),
    ],
    ids=["rescue", "restart"],
)
def test_quorum_loss(apps, tmp_path, version, step, expected, service):
    with hosted(version=version) as cluster:
        app, runbooks, (n1, n2, n3) = stocked(cluster, apps, "n2"), Runbooks(cluster, tmp_path), cluster.nodes
        back_up(cluster, runbooks)
        n2.kill()
        n3.kill()
        if step == "fence":
            n3.machine.power_off()
        done = runbooks.run("quorum_loss", quorum_loss_dead=["n2", "n3"], quorum_loss_confirm_dead=["n2", "n3"])
        assert (done.code, statuses(done, step), n2.service()) == (0, expected, service), done.output
        (copy,) = n1.store.glob("jetstream.copy-*")
        assert done.names(f"n1:{STORE_DIR}/{copy.name}", "max_file_store"), done.output
        block = "APP/streams/MINE/msgs/1.blk"
        assert (copy / block).read_bytes() == (n1.store / "jetstream" / block).read_bytes()
        assert (copy / block).stat().st_uid == n1.store.stat().st_uid != 0
        assert app.lost("A") == app.lost("MINE") == app.lost("ONE") == []


def test_salvage_fetches_the_store(apps, tmp_path):
    with hosted(4, "2.12.15") as cluster:
        app, n2, fetched = stocked(cluster, apps, "n2"), cluster.node("n2"), tmp_path / "n2"
        runbooks = Runbooks(cluster, tmp_path, jetstream_server_binary=str(n2.program))
        kill_follower(cluster, n2)
        own = {"salvage_server": "n2", "salvage_store": str(fetched)}
        checked = runbooks.run("salvage", "--check", **own)
        steps = [(one["step"], one["object"]) for one in printed_rows(checked.output, "Plan")]
        assert (checked.code, ("fetch", "n2") in steps) == (0, True), checked.output
        assert not fetched.exists()
        planned = runbooks.run("salvage", **own)
        assert planned.report["outcome"] == "planned", planned.output
        # The plan's copy is outdated now, and the next one takes two parts.
        for number in range(6):
            (n2.store / "jetstream" / f"{number}.blk").write_bytes(os.urandom(8 << 20))
        original = files(n2.store / "jetstream")
        done = runbooks.run("salvage", "-vvv", **own, salvage_confirm_dead="n2")
        assert (done.code, done.report["lost"], n2.service()) == (0, [], FENCED), done.output
        assert len(done.output) < 4 << 20
        assert app.lost("ONE") == []
        n2.wipe()
        assert runbooks.run("salvage", **own, salvage_confirm_dead="n2").report["outcome"] == "nothing_to_do"
        assert files(fetched / "jetstream") == original


@pytest.mark.parametrize(
    "defect",
    [
        "",
        "self.variables.update({other})",
        'self.variables["ansible_become"] = False',
        "self.task = None",
    ],
    ids=["none", "host", "user", "crash"],
)
def test_an_untested_ansible_core_changes_only_a_proven_host(defect, tmp_path):
    """The defects stand for changes of Ansible's internals."""
    collection = checkout.copy_collection(tmp_path / "collections") / "plugins/plugin_utils"
    with hosted(4) as cluster:
        runbooks, n1, n2 = Runbooks(cluster, tmp_path), cluster.node("n1"), cluster.node("n2")
        runbooks.environment["ANSIBLE_COLLECTIONS_PATH"] = str(tmp_path / "collections")
        with (collection / "installed.py").open("a") as file:
            file.write("TESTED = False\n")
        with (collection / "delegation.py").open("a") as file:
            file.write(MISLED.format(defect.format(other=n1.machine.variables)))
        kill_follower(cluster, n2)
        done = runbooks.run("node_loss", **LOST, node_loss_confirm_dead="n2")
        (fence,) = (one for one in done.report["results"] if one["step"] == "fence")
        assert (fence["status"], "untested" in fence["detail"]) == ("not stopped" if defect else "done", bool(defect))
        assert (n1.service(), n2.service()) == (RUNNING, ["inactive", "enabled"] if defect else FENCED)
