# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""replace_disks on disks of 100 MiB, from whose free space the servers derive their limits."""

import contextlib
import re

import pytest

from integration import maintenance
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import Options
from servers.hosted import STORE_DIR, HostedCluster

pytestmark = pytest.mark.timeout(1200)
MIB = 1 << 20
ALL = ["n1", "n2", "n3"]
N2 = {"replace_disks_servers": ["n2"], "replace_disks_confirm": ["n2"]}


@contextlib.contextmanager
def filled(apps, mebibytes, version="2.15.4", max_file=None, **config):
    with contextlib.closing(HostedCluster(Options(version=version, max_file=max_file, node_extra={}))) as cluster:
        for node in cluster.nodes:
            node.install()
            node.machine.run("mount", "-t", "tmpfs", "-o", "size=100M,mode=700,uid=nats", "disk", STORE_DIR)
        app = kit.client(apps, cluster.start())
        app.stream("A", 3, **config)
        publish(cluster, app, mebibytes)
        yield cluster, app


def publish(cluster, app, mebibytes):
    """One at a time, because the Raft log shares the disk and is compacted only when the replicas keep up."""
    for _each in range(mebibytes):
        app.fill("A", 4, MIB // 4)
        cluster.settle("A")


def limits(cluster):
    return [round(node.monitor("/jsz")["config"]["max_storage"] / MIB) for node in cluster.nodes]


def entries(node):
    return node.machine.run("ls", STORE_DIR).stdout.split()


def take_remaining_steps(cluster, sentence):
    for host, path in re.findall(r"(n\d):(/\S+\w)", sentence):
        cluster.node(host).machine.run("rm", "-r", path)
    for size, name in re.findall(r"(\d+) on (n\d)", sentence.partition("max_file_store")[2]):
        cluster.setup.options.node_extra[name] = {"jetstream": {"max_file_store": int(size)}}
    for name in re.findall(r"n\d", sentence.partition("restart ")[2].partition(".")[0]):
        cluster.node(name).restart()
        cluster.settle("A")


@pytest.mark.parametrize("version", ["2.15.4", "2.12.15"])
def test_the_remaining_steps_restore_the_capacity_also_after_a_kill(apps, tmp_path, version):
    with filled(apps, 36, version, max_bytes=70 * MIB) as (cluster, app):
        runbooks = Runbooks(cluster, tmp_path)
        assert limits(cluster) == [75] * 3
        planned = runbooks.run("replace_disks")
        assert planned.report["outcome"] == "planned", planned.output
        run = runbooks.start("replace_disks", replace_disks_confirm=ALL)
        maintenance.kill_when(
            run, lambda: sum(len(entries(one)) > 1 and one.running for one in cluster.nodes) == 2, "the second start"
        )
        done = runbooks.paste(planned.report["next"][0])
        assert (done.code, done.report["outcome"]) == (0, "done"), done.output
        assert max(limits(cluster)) <= 50

        take_remaining_steps(cluster, done.report["sentence"])
        assert [entries(one) for one in cluster.nodes] == [["jetstream"]] * 3
        assert min(limits(cluster)) >= 74
        publish(cluster, app, 32)
        assert app.lost("A") == []
        assert re.search(r"n1.*75.*replace_disks_keep_store", " ".join(planned.report["warnings"]))


def test_disks_that_are_60_percent_full(apps, tmp_path):
    with filled(apps, 60) as (cluster, app):
        runbooks, pids = Runbooks(cluster, tmp_path), [one.pid for one in cluster.nodes]
        refused = runbooks.run("replace_disks", replace_disks_confirm=ALL)
        assert (refused.report["outcome"], [one.pid for one in cluster.nodes]) == ("refused", pids), refused.output
        assert refused.names("replace_disks_keep_store"), refused.output

        # With other files on the disk, even an empty store would get too low a limit.
        cluster.node("n3").machine.run("fallocate", "-l", "25M", f"{STORE_DIR}/log")
        refused = runbooks.run("replace_disks", replace_disks_confirm=ALL, replace_disks_keep_store=False)
        assert (refused.report["outcome"], [one.pid for one in cluster.nodes]) == ("refused", pids), refused.output
        assert refused.names("n3", "max_file_store"), refused.output
        cluster.node("n3").machine.run("rm", f"{STORE_DIR}/log")

        planned = runbooks.run("replace_disks", "-e", "replace_disks_keep_store=false")
        assert all(f"deletes {one['object']}:{STORE_DIR}" in one["effect"] for one in planned.report["plan"])
        done = runbooks.paste(planned.report["next"][0])
        assert (done.code, done.report["outcome"], "storage limit" in done.output) == (0, "done", False), done.output
        assert [entries(one) for one in cluster.nodes] == [["jetstream"]] * 3
        assert limits(cluster) == [75] * 3
        publish(cluster, app, 8)
        assert app.lost("A") == []


def test_a_configured_limit_needs_no_restart(apps, tmp_path):
    with filled(apps, 20, max_file=72 * MIB) as (cluster, app):
        done = Runbooks(cluster, tmp_path).run("replace_disks", **N2)
        assert (done.code, "storage limit" in done.output, limits(cluster)) == (0, False, [72] * 3), done.output
        pid = cluster.node("n2").pid
        take_remaining_steps(cluster, done.report["sentence"])
        assert (entries(cluster.node("n2")), cluster.node("n2").pid, app.lost("A")) == (["jetstream"], pid, [])
