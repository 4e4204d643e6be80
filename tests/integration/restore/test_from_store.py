# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restores from an object store, by jobs that each have a new disk."""

from __future__ import annotations

import json
import os
import tempfile
from pathlib import Path

import pyrage
import pytest

from chaos.places import messages
from integration import rounds
from integration.cluster import kit
from servers import oracle
from servers.ansible import run_module

NAME = "ORDERS"


class Jobs:
    """Module runs that share only an encrypted repository and its key."""

    def __init__(self, server, home, s3=None):
        self.server, self.home, self.objects = server, home, home / "store" / "APP"
        self.recipients = [self.new_key("key")]
        self.address = f"s3://backups/{home.name}/APP" if s3 else f"file://{self.objects}"
        self.where = {"path": self.address, "store": s3 and s3.options, "identity_file": str(home / "key")}

    def new_key(self, name):
        key = pyrage.x25519.Identity.generate()
        (self.home / name).write_text(str(key))
        return str(key.to_public())

    def options(self, **more):
        return {**self.server.connection(), **self.where, **more}

    def new_disk(self, disk=None):
        self.disk = disk or Path(tempfile.mkdtemp(dir=self.home))
        return {**dict.fromkeys(("HOME", "TMPDIR"), str(self.disk)), "NATSOPS_SAFETY_PATH": ""}

    def run(self, module, *, check=False, error=None, **more):
        done = run_module(f"jetstream_{module}", self.options(**more), check=check, env=self.new_disk())
        assert done.get("error") == error, done
        assert str(self.disk) not in json.dumps(done)
        assert list(self.disk.iterdir()) == []
        return done

    def backup(self, **more):
        return self.run("account_backup", **{"sets": True, "recipients": self.recipients, **more})

    def prune(self):
        done = run_module("jetstream_backup_prune", {"path": self.address, "keep_last": 1})
        return [one["set"] for one in done["kept"]]

    def send(self, count, stream=NAME, size=100):
        rounds.publish(self.server, f"{stream}.x", *(os.urandom(size) for _message in range(count)))

    def assert_no_names(self):
        for path in self.objects.rglob("*"):
            assert NAME.encode() not in bytes(path) + (path.read_bytes() if path.is_file() else b"")


@pytest.fixture
def jobs(make_server, tmp_path):
    found = Jobs(make_server(), tmp_path)
    rounds.create_streams(found.server, [NAME, "OTHER"])
    rounds.create_consumers(found.server, NAME, [f"{NAME}-worker"])
    found.send(4)
    found.send(1, "OTHER")
    return found


def test_hold_and_recover(make_cluster, tmp_path):
    cluster = make_cluster()
    jobs = Jobs(cluster, tmp_path)
    jobs.run("account_hold", error="path_not_found")
    rounds.create_stream(cluster, NAME)
    rounds.create_stream(cluster, "OTHER", num_replicas=3)
    jobs.send(5)
    jobs.send(1, "OTHER")
    wanted = oracle.dump(cluster, NAME)
    first = jobs.backup()["set"]
    victim = oracle.stream_info(cluster, NAME)["cluster"]["leader"]
    cluster.node(victim).kill()
    cluster.wait_meta_leader()
    assert rounds.statuses(jobs.run("account_hold")) == {NAME: "held"}
    jobs.assert_no_names()
    assert kit.run("peer_remove", cluster, server=victim, accept_data_loss=True, require_spare=False, wait=False)[
        "changed"
    ]
    cluster.stream_leader(NAME)
    jobs.send(1, "OTHER")
    jobs.backup(error="stream_held")
    assert first in jobs.prune()
    assert rounds.statuses(jobs.run("account_recover")) == {NAME: "restored"}
    assert oracle.dump(cluster, NAME) == wanted
    jobs.send(1)
    assert not jobs.run("account_recover")["changed"]
    assert [jobs.backup()["set"]] == jobs.prune()


@pytest.mark.parametrize("module", ["account_restore", "account_hold", "account_recover"])
def test_a_wrong_key_or_a_missing_object_touches_no_stream(jobs, module):
    jobs.send(1, size=200_000)
    jobs.backup()
    rounds.delete_all(jobs.server)
    jobs.new_key("wrong")
    jobs.run(module, error="wrong_key", identity_file=str(jobs.home / "wrong"))
    max((jobs.objects / "data").iterdir(), key=lambda one: one.stat().st_size).unlink()
    for check in (True, False):
        assert NAME in jobs.run(module, check=check, error="backup_invalid")["msg"]
    assert oracle.stream_names(jobs.server) == []
    jobs.run(module, streams=["OTHER"])


def test_one_stream_by_its_address(jobs):
    name, wanted = jobs.backup()["set"], messages(jobs.server)[NAME]
    rounds.delete_all(jobs.server)
    jobs.run("stream_restore", error="path_not_backup")
    assert NAME in jobs.run("stream_restore", error="path_not_found", path=f"{jobs.address}/{name}/NONE")["msg"]
    done = jobs.run("stream_restore", path=f"{jobs.address}/latest/{NAME}", stream="COPY")
    assert (done["path"], messages(jobs.server)) == (f"{jobs.address}/{name}/{NAME}", {"COPY": wanted})


def test_a_restored_and_drained_queue_releases_its_set(jobs):
    rounds.create_stream(jobs.server, "QUEUE", retention="workqueue")
    rounds.create_consumers(jobs.server, "QUEUE", ["W"])
    jobs.send(3, "QUEUE")
    first = jobs.backup()["set"]
    rounds.delete(jobs.server, ["QUEUE"])
    assert [one["set"] for one in jobs.backup()["vanished"]] == [first]
    assert [one["cause"] for one in jobs.run("account_restore")["warning_details"]] == ["lost_before_set"]
    jobs.run("account_restore", set=first)
    assert len(rounds.take(jobs.server, "QUEUE", "W", 3)) == 3
    rounds.wait_messages(jobs.server, "QUEUE", 0)
    last = jobs.backup()
    assert (last["vanished"], jobs.prune()) == ([], [last["set"]])
