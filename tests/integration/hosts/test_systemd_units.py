# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""However a systemd unit is installed, a restart leaves it as it was, and a fence only keeps it from booting."""

import sys

import pytest

from integration import maintenance
from integration.hosts.test_repairs import N2, hosted
from integration.runbook import Runbooks
from integration.versions.controller import Controller
from servers.host import Host

pytestmark = pytest.mark.timeout(1200)
#: How to install /opt/$0.service, and the name by which the inventory knows the unit.
KINDS = {
    "linked-enabled": ("systemctl enable /opt/$0.service", "{}"),
    "linked": ("systemctl link /opt/$0.service", "{}"),
    "disabled": ("cp /opt/$0.service .", "{}"),
    "runtime": ("cp /opt/$0.service .; systemctl enable --runtime $0", "{}.service"),
    "by-alias": ("cp /opt/$0.service .; echo Alias=$0-alias.service >>$0.service; systemctl enable $0", "{}-alias"),
    "manual-links": (
        "cp /opt/$0.service .; ln -s $0.service $0-alias.service; systemctl add-requires multi-user.target $0",
        "{}",
    ),
}


def install(host, unit, kind):
    script, name = KINDS[kind]
    host.run("sh", "-ec", f"cd /etc/systemd/system; {script}; systemctl daemon-reload", unit)
    return name.format(unit)


def uninstall(node):
    node.stop()
    node.machine.run("systemctl", "disable", "nats-server")
    node.machine.run("mv", "/etc/systemd/system/nats-server.service", "/opt")


def state(node):
    listing = "find /etc/systemd /run/systemd/system* /run/systemd/nats* -path '*nats*' -printf '%p %l\n' | sort"
    return node.service(), node.machine.run("sh", "-c", listing).stdout.splitlines()


@pytest.mark.parametrize("kinds", [list(KINDS)[:3], list(KINDS)[3:]], ids="+".join)
def test_replace_disks_keeps_the_state_also_after_a_kill(tmp_path, kinds):
    with hosted() as cluster:
        runbooks = Runbooks(cluster, tmp_path, replace_disks_confirm=["n1", "n2", "n3"])
        for node, kind in zip(cluster.nodes, kinds):
            uninstall(node)
            runbooks.hosts[node.name]["jetstream_service"] = install(node.machine, "nats-server", kind)
            node.start()
        cluster.wait_ready()
        before = list(map(state, cluster.nodes))
        maintenance.kill_when(runbooks.start("replace_disks"), lambda: not cluster.node("n1").running, "the stop")
        done = runbooks.run("replace_disks")
        assert (done.code, done.report["outcome"]) == (0, "done"), done.output
        assert list(map(state, cluster.nodes)) == before


def test_a_fenced_unit_stays_off_after_a_reboot_and_can_be_started(tmp_path):
    with Host() as host:
        unit, hosts = "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n", {}
        for kind in KINDS:
            host.write(f"/opt/{kind}.service", unit)
            hosts[kind] = {"jetstream_service": install(host, kind, kind)}
            host.run("systemctl", "start", kind)
        controller = Controller(sys.executable, tmp_path)
        inventory = controller.write("servers.yml", {"servers": {"hosts": hosts, "vars": host.variables}})
        fence = {
            "verb": "salvage",
            "given": {"salvage_commands": {}, "salvage_wait_timeout": 0},
            "decision": {"plan": [{"step": "fence", "object": kind} for kind in KINDS]},
        }
        played = controller.play([{"natsops.jetstream.runbook_act": fence}], {}, "-i", inventory)
        assert {one["status"] for one in played.results[0]["steps"]} == {"done"}, played.output
        host.run("systemctl", "start", "multi-user.target")
        assert list(filter(host.pids, KINDS)) == []
        host.power_off()
        host.power_on()
        host.run("systemctl", "start", "multi-user.target")
        assert list(filter(host.pids, KINDS)) == []
        host.run("systemctl", "start", *(one["jetstream_service"] for one in hosts.values()))
        assert list(filter(host.pids, KINDS)) == list(KINDS)


def test_a_unit_that_cannot_start_again_is_not_stopped(tmp_path):
    with hosted() as cluster:
        n2, runbooks = cluster.node("n2"), Runbooks(cluster, tmp_path)
        for kind, script in {
            "transient": "systemd-run -u nats-server --uid nats nats-server -c /etc/nats-server.conf",
            "masked": "systemctl stop $0; cp /opt/$0 /usr/lib/systemd/system; systemctl start $0; systemctl mask $0",
        }.items():
            if kind == "transient":
                uninstall(n2)
            n2.machine.run("sh", "-ec", f"systemctl daemon-reload; {script}", "nats-server.service")
            cluster.wait_ready(members=3)
            pid, ran = n2.pid, runbooks.run("replace_disks", **N2)
            assert (ran.report["outcome"], n2.pid, ran.names(kind)) == ("refused", pid, True), ran.output
