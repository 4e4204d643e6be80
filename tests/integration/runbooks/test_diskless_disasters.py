# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Three disasters in a row under load. The jobs share nothing but an encrypted bucket and its keys."""

import contextlib
import datetime
import hashlib
import sys
import tempfile
import time
from pathlib import Path

import pyrage
import pytest

from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks.test_role_cluster_loss import kill_all
from integration.traffic import Publisher
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.object_store import ObjectStore
from servers.proxy import Proxy

REPOSITORY = "s3://backups/site"
STREAMS = {"SINGLE": 1, "PURGED": 3, "SPARED": 3}


class Job(Runbooks):
    """One playbook run with a new, empty HOME and TMPDIR."""

    def __init__(self, cluster, parent, **shared):
        super().__init__(cluster, Path(tempfile.mkdtemp(dir=parent)), **shared)
        (self.home / "tmp").mkdir()
        self.environment = {"TMPDIR": str(self.home / "tmp"), "NATS_URL": cluster.urls[0], "NATSOPS_SAFETY_PATH": ""}

    def variables(self):
        return {
            "ansible_python_interpreter": sys.executable,
            "jetstream_system": self.cluster.connection("sys"),
            "jetstream_accounts": [{"name": "APP", **self.cluster.connection()}],
            "jetstream_reports": str(self.reports),
            "jetstream_fetch_path": str(self.home / "fetched"),
            **self._shared,
        }

    def succeed(self, runbook, **variables):
        ran = self.run(runbook, **variables)
        assert ran.code == 0, ran.output
        return ran.report


class Site:
    """The inventory, the publishers, and the losses that reports have named."""

    def __init__(self, cluster, s3, home):
        self.cluster, self.s3, self.home = cluster, s3, home
        self.keys = {name: pyrage.x25519.Identity.generate() for name in ("recipients", "metadata_recipients")}
        for name, key in self.keys.items():
            (home / name).write_text(str(key))
        self.publishers = {name: Publisher(cluster, f"{name}.x", pause=0.02) for name in STREAMS}
        self.excused = {name: set() for name in STREAMS}
        self.epoch = time.time() - time.monotonic()

    def job(self, key="recipients"):
        entry = {"dest": REPOSITORY, **{name: [str(one.to_public())] for name, one in self.keys.items()}}
        return Job(
            self.cluster,
            self.home,
            jetstream_repository=REPOSITORY,
            jetstream_store=self.s3.options,
            jetstream_identity_file=str(self.home / key),
            jetstream_copies=[entry],
        )

    @contextlib.contextmanager
    def continuous_backup(self):
        """It cannot read the messages that it stores, and its host dies at the end of the block."""
        process = self.job("metadata_recipients").start("archive", archive_interval=5, archive_duration=0)
        try:
            yield
        finally:
            ended = process.poll() is not None and process.stdout.read()
            kill_all(process)
            assert ended is False, ended

    def counts(self):
        return {name: one.count for name, one in self.publishers.items()}

    def backed_up(self):
        """Wait until the bucket has all that is acknowledged now. Returns how many messages that are."""
        for one in self.publishers.values():
            one.wait(20, timeout=120)
        counts, since = self.counts(), time.time()
        where = {"path": REPOSITORY, "store": self.s3.options, "identity_file": str(self.home / "recipients")}

        def is_stored():
            time.sleep(2)
            backups = run_module("jetstream_backup_info", {**where, "set": "latest"}).get("backups", ())
            return {one["stream"] for one in backups if seconds(one["current_at"]) > since} == set(STREAMS)

        wait_for(is_stored, 180, "the continuous backup")
        return counts

    def excuse(self, lost, stored, at_loss):
        """A report excuses only messages that came after it says, after `stored`, and before the loss."""
        for entry in (one for one in lost if not one.get("consumer")):
            name = entry["stream"]
            # A publisher waits a second for an acknowledgement, and one can be on its way at the loss.
            earliest = seconds(entry["since"]) - self.epoch - 1 if entry["since"] else 0
            candidates = self.publishers[name].log[stored[name] : at_loss[name] + 1]
            self.excused[name] |= {payload for _sequence, payload, sent in candidates if sent >= earliest}

    def missing(self, name):
        acknowledged = [payload for _sequence, payload, _sent in self.publishers[name].log]
        found = {one.sha256 for one in oracle.dump(self.cluster, name)}
        return {one for one in acknowledged if hashlib.sha256(one).hexdigest() not in found} - self.excused[name]


def seconds(text):
    return datetime.datetime.fromisoformat(text).timestamp()


def lose_a_server(site):
    dead = site.cluster.stream_leader("SINGLE").name
    kit.not_leader(site.cluster, dead)
    site.backed_up()
    site.job("metadata_recipients").succeed("assess")
    stored = site.backed_up()
    site.cluster.node(dead).kill()
    at_loss = site.counts()
    report = site.job().succeed("node_loss", node_loss_server=dead, node_loss_disk="lost", node_loss_confirm_dead=dead)
    assert (report["outcome"], [one["stream"] for one in report["lost"]]) == ("done", ["SINGLE"]), report
    site.excuse(report["lost"], stored, at_loss)


def purge_and_merge(site):
    stored, before = site.backed_up(), datetime.datetime.now(datetime.UTC).isoformat()
    assert oracle.ask(site.cluster, "STREAM.PURGE.PURGED")["purged"]
    at_loss = site.counts()
    merge = {"restore_on_conflict": "merge", "restore_streams": ["PURGED"], "restore_before": before}
    with Proxy(site.cluster.running[0].port) as proxy:
        # The live stream is deleted by then, so only the safety backup has its newest messages.
        proxy.stall_after(1000, "up", b"$JS.SNAPSHOT.RESTORE.PURGED")
        account = {"name": "APP", **site.cluster.connection(), "servers": [proxy.url]}
        killed = site.job().start("restore", **merge, jetstream_accounts=[account])
        wait_for(lambda: proxy.stalled or killed.poll() is not None, 300, "the transfer of the merged stream")
        assert killed.poll() is None, killed.stdout.read()
        kill_all(killed)
    site.excuse(site.job().succeed("restore", **merge)["lost"], stored, at_loss)


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_every_acknowledged_message_is_restored_or_reported(make_cluster, tmp_path):
    cluster = make_cluster(size=4)
    for name, replicas in STREAMS.items():
        rounds.create_stream(cluster, name, num_replicas=replicas)
    with ObjectStore() as s3:
        site = Site(cluster, s3, tmp_path)
        with contextlib.ExitStack() as load:
            for one in site.publishers.values():
                load.enter_context(one)
            with site.continuous_backup():
                lose_a_server(site)
            with site.continuous_backup():
                purge_and_merge(site)
                stored = site.backed_up()
                cluster.kill()
        site.cluster = make_cluster()
        report = site.job().succeed("cluster_loss", cluster_loss_confirm="C1")
        # Nobody can count what came after the last backup, so the report names that time span.
        rpo = datetime.timedelta(seconds=report["details"]["rpo_seconds"])
        since = (datetime.datetime.fromisoformat(report["started_at"]) - rpo).isoformat()
        site.excuse([{"stream": name, "since": since} for name in STREAMS], stored, site.counts())
        assert {name: site.missing(name) for name in STREAMS} == {name: set() for name in STREAMS}
        # The default directory of root is outside of HOME, so this shows where the safety backup went.
        assert s3.client().list_objects_v2(Bucket="backups", Prefix="site/APP/safety/")["KeyCount"]
