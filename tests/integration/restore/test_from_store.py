# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restores from an object store, by jobs that each have a new disk."""

from __future__ import annotations

import hashlib
import json
import os
import shlex
import shutil
import tempfile
import time
from pathlib import Path
from unittest import mock

import pyrage
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import format_ns

from chaos.driver import drive, kill_at, trace
from integration import rounds
from integration.archive.test_into_stores import Jobs as Archive
from integration.archive.test_into_stores import ended
from integration.cluster import kit
from integration.restore.test_merge_incidents import KILLS
from integration.runbook import Runbooks
from integration.users import give_to_user, home_of_user, run_as_user
from servers import oracle
from servers.ansible import run_module
from servers.object_store import ObjectStore
from servers.oracle import messages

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

    def new_disk(self):
        self.disk = Path(tempfile.mkdtemp(dir=self.home))
        return {**dict.fromkeys(("HOME", "TMPDIR"), str(self.disk)), "NATSOPS_SAFETY_PATH": ""}

    def run(self, module, *, check=False, error=None, **more):
        done = run_module(f"jetstream_{module}", self.options(**more), check=check, env=self.new_disk())
        assert done.get("error") == error, done
        assert str(self.disk) not in json.dumps(done)
        assert list(self.disk.iterdir()) == []
        return done

    def kill(self, point, **more):
        with mock.patch.dict(os.environ, self.new_disk()):
            kill_at("account_restore", self.options(**more), point)

    def purge_after_backup(self):
        """Returns the set, its messages and the new ones."""
        name, old = self.backup()["set"], oracle.dump(self.server, NAME)
        oracle.ask(self.server, f"STREAM.PURGE.{NAME}")
        self.send(3)
        return name, old, oracle.dump(self.server, NAME)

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
    assert not jobs.objects.exists()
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
    jobs.backup(metadata_recipients=[jobs.new_key("metadata")])
    rounds.delete_all(jobs.server)
    jobs.new_key("wrong")
    jobs.run(module, error="wrong_key", identity_file=str(jobs.home / "wrong"))
    jobs.run(module, check=True, error="wrong_key", identity_file=str(jobs.home / "metadata"))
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


@pytest.mark.parametrize("point", KILLS)
def test_the_next_job_finishes_a_killed_merge(jobs, point):
    _name, old, new = jobs.purge_after_backup()
    jobs.kill(KILLS[point], on_conflict="merge")
    jobs.send(1, "OTHER")
    jobs.backup(mode="incremental")
    before = rounds.tree(jobs.objects)
    assert jobs.run("account_restore", on_conflict="merge", check=True)["changed"]
    assert rounds.tree(jobs.objects) == before
    assert "resumed" in jobs.run("account_restore", on_conflict="merge")["warning_kinds"]
    assert (oracle.dump(jobs.server, NAME), oracle.stream_names(jobs.server)) == (old + new, [NAME, "OTHER"])
    assert not jobs.run("account_restore", on_conflict="merge")["changed"]
    jobs.send(1)
    jobs.assert_no_names()


@pytest.mark.parametrize("point", ["fenced", "deleted"])
@pytest.mark.parametrize("option", ["set", "before"])
def test_a_killed_merge_beside_a_continuous_backup(jobs, point, option):
    archive = Archive(jobs.server, jobs.home)
    following = archive.start()
    try:
        archive.settle()
        jobs.send(2)
        archive.settle()
        old, moment = oracle.dump(jobs.server, NAME), format_ns(time.time_ns())
        chosen = {option: moment if option == "before" else jobs.run("account_restore", check=True)["set"]}
        oracle.ask(jobs.server, f"STREAM.PURGE.{NAME}")
        jobs.send(3)
        new = oracle.dump(jobs.server, NAME)
        archive.settle()
        jobs.kill(KILLS[point], on_conflict="merge", **chosen)
        archive.settle()
        jobs.run("account_restore", on_conflict="merge", **chosen)
        assert oracle.dump(jobs.server, NAME) == old + new
        archive.settle()
    finally:
        ended(following)
    archive.restores()


@pytest.mark.timeout(600)
def test_the_runbooks(jobs):
    def run(verb, **own):
        environment, accounts = jobs.new_disk(), kit.accounts(jobs.server, "APP")
        own.update(
            jetstream_repository=jobs.address.removesuffix("/APP"), jetstream_identity_file=str(jobs.home / "key")
        )
        books = Runbooks(jobs.server, jobs.disk, jetstream_accounts=[{**accounts[0], "servers": jobs.server.urls}])
        books.environment = {"HOME": environment["HOME"], "NATSOPS_SAFETY_PATH": ""}
        ran = books.run(verb, **own)
        assert ran.report["outcome"] in ("done", "nothing_to_do"), ran.output
        return ran.report

    _name, old, new = jobs.purge_after_backup()
    jobs.kill(KILLS["deleted"], on_conflict="merge")
    assert f"{jobs.address}/safety/" in str(run("restore", restore_on_conflict="merge")["results"])
    assert oracle.dump(jobs.server, NAME) == old + new
    one = {"restore_account": "APP", "restore_streams": [NAME], "restore_options": {"config": {"subjects": ["copy"]}}}
    run("restore", restore_stream_name="COPY", **one)
    assert oracle.dump(jobs.server, "COPY") == old
    jobs.backup()
    jobs.send(2)
    run("assess")
    rounds.delete_all(jobs.server)
    lost = run("cluster_loss", cluster_loss_confirm="n1")["lost"]
    assert [(each["stream"], each["messages"]) for each in lost] == [(NAME, 2)]
    assert oracle.dump(jobs.server, NAME) == old + new


@pytest.mark.parametrize("on_conflict", ["fail", "skip"])
def test_the_cluster_is_lost_after_a_killed_merge(jobs, make_server, on_conflict):
    _name, old, new = jobs.purge_after_backup()
    jobs.kill(KILLS["deleted"], on_conflict="merge")
    jobs.server = make_server()
    done = jobs.run("account_restore", on_conflict=on_conflict)
    assert ("resumed" in done["warning_kinds"], rounds.statuses(done)[NAME]) == (True, "merged")
    assert oracle.dump(jobs.server, NAME) == old + new
    assert not jobs.run("account_restore", on_conflict=on_conflict)["changed"]
    jobs.send(1)


@pytest.mark.parametrize("kind", ["store", "directory", "journal"])
def test_a_prune_keeps_the_set_of_a_killed_merge(jobs, kind):
    if kind == "directory":
        jobs.address, jobs.recipients = str(jobs.objects), []
        jobs.where = {"path": jobs.address}
    merge = {"set": "latest", "on_conflict": "merge", "safety_path": str(jobs.home / "safety")}
    name, old, new = jobs.purge_after_backup()
    jobs.kill(KILLS["fenced"], **merge)
    if kind == "journal":
        jobs.run("account_archive", recipients=jobs.recipients, duration=0.01)
    else:
        jobs.backup()
    assert name in jobs.prune()
    jobs.run("account_restore", **merge)
    assert oracle.dump(jobs.server, NAME) == old + new
    assert [jobs.backup()["set"]] == jobs.prune()


def test_a_missing_safety_backup_stops_the_next_job(jobs):
    jobs.purge_after_backup()
    jobs.kill(KILLS["deleted"], on_conflict="merge")
    (stored,), (note,) = jobs.objects.glob("safety/*/sets/*"), jobs.objects.glob("safety/*/notes/*.json")
    stored.unlink()
    assert str(note) in rounds.of(jobs.run("account_restore", error="store_object_missing"), NAME)["reason"]
    assert NAME not in oracle.stream_names(jobs.server)


def test_a_killed_replacement_keeps_its_safety_backup(jobs):
    _name, old, new = jobs.purge_after_backup()
    jobs.kill(KILLS["deleted"], on_conflict="replace")
    jobs.send(1, "OTHER")
    jobs.backup()
    done = rounds.of(jobs.run("account_restore", on_conflict="replace"), NAME)
    saved = done["safety_backup"]
    assert (oracle.dump(jobs.server, NAME), saved["messages"], saved["bytes"] > 0) == (old, 3, True)
    assert done["lost"]["consumers"] == [f"{NAME}-worker"]
    assert [jobs.backup(given_up=["*"])["set"]] == jobs.prune()
    listed = run_module("jetstream_backup_info", {**jobs.where, "path": jobs.address.removesuffix("/APP")})
    assert [one["account"] for one in listed["sets"]] == ["APP"]
    jobs.assert_no_names()
    jobs.run("stream_restore", path=saved["path"] + "0", error="path_not_found")
    jobs.run("stream_restore", path=saved["path"], on_conflict="replace")
    assert oracle.dump(jobs.server, NAME) == new


def test_the_keys_of_safety_backups(jobs):
    metadata = {"metadata_recipients": [jobs.new_key("metadata")]}
    first = jobs.backup(**metadata)["set"]
    jobs.send(1)
    newest, wanted = jobs.objects / "sets" / f"{jobs.backup(**metadata)['set']}.json", oracle.dump(jobs.server, NAME)
    newest.write_text("damaged")
    saved = rounds.of(jobs.run("account_restore", on_conflict="replace", set=first), NAME)["safety_backup"]["path"]
    newest.unlink()
    jobs.run("stream_restore", path=saved, identity_file=str(jobs.home / "metadata"), error="wrong_key")
    old = set(jobs.objects.glob("safety/*/data/*"))
    rekey = {**jobs.where, **metadata, "recipients": [jobs.new_key("next")]}
    assert [run_module("jetstream_backup_rekey", rekey)["changed"] for _run in range(2)] == [True, False]
    assert old.isdisjoint(jobs.objects.rglob("*"))
    jobs.run("stream_restore", path=saved, error="wrong_key")
    jobs.run("stream_restore", path=saved, identity_file=str(jobs.home / "next"), on_conflict="replace")
    assert oracle.dump(jobs.server, NAME) == wanted


def test_a_large_merge_uploads_its_last_messages(jobs):
    """They arrive after the first safety backup, and go into an increment of it."""
    name, old, _new = jobs.purge_after_backup()
    jobs.send(10, size=900_000)
    live = []

    def at(point, running):
        if point.name.endswith(KILLS["fenced"].replace(".answer", "")):
            jobs.send(2)
            live.extend(oracle.dump(jobs.server, NAME))
        if point.name.endswith(KILLS["deleted"]):
            running.process.kill()
        return ""

    with mock.patch.dict(os.environ, jobs.new_disk()):
        assert drive("account_restore", jobs.options(on_conflict="merge"), at) is None
    assert sum(one.stat().st_size for one in jobs.objects.rglob("*.age")) < 10_000_000
    jobs.run("account_restore", on_conflict="merge", set=name)
    assert oracle.dump(jobs.server, NAME) == old + live


def test_a_merge_rolls_back_while_the_store_is_away(jobs):
    _name, old, new = jobs.purge_after_backup()
    safety, away = jobs.objects / "safety", jobs.home / "away"

    def at(point, _running):
        if point.name.endswith(KILLS["deleted"]):
            safety.rename(away)
            safety.touch()
        return ""

    with mock.patch.dict(os.environ, jobs.new_disk()):
        done = drive("stream_restore", jobs.options(path=f"{jobs.address}/latest/{NAME}", on_conflict="merge"), at)
    assert (done["now"], oracle.dump(jobs.server, NAME)) == ("old stream put back", new)
    assert done["safety_backup"]["path"].startswith(f"{jobs.address}/safety/")
    safety.unlink()
    away.rename(safety)
    jobs.run("account_restore", on_conflict="merge")
    assert oracle.dump(jobs.server, NAME) == old + new


def test_the_printed_command_works_on_another_host(jobs):
    _name, _old, new = jobs.purge_after_backup()

    def at(point, _running):
        if point.name.endswith(KILLS["deleted"]):
            for file in jobs.disk.rglob("stream.*"):
                file.write_bytes(b"the disk fails")
        return ""

    with mock.patch.dict(os.environ, jobs.new_disk()):
        done = drive("stream_restore", jobs.options(path=f"{jobs.address}/latest/{NAME}", on_conflict="replace"), at)
    args = json.loads(shlex.split(done["msg"].partition(" -a ")[2])[0])
    assert run_module("jetstream_stream_restore", {**jobs.server.connection(), **args}, env=jobs.new_disk())["changed"]
    assert oracle.dump(jobs.server, NAME) == new


def test_the_safety_backup_of_a_bucket(jobs):
    rounds.create_stream(jobs.server, "KV_b", subjects=["$KV.b.>"], max_msgs_per_subject=1, allow_rollup_hdrs=True)
    rounds.publish(jobs.server, "$KV.b.key", b"old")
    jobs.backup()
    rounds.publish(jobs.server, "$KV.b.key", b"new")
    saved = jobs.run("kv_restore", bucket="b")["safety_backup"]["path"]
    assert [one.sha256 for one in oracle.fetch(jobs.server, "KV_b")] == [hashlib.sha256(b"old").hexdigest()]
    jobs.run("kv_restore", bucket="b", path=saved)
    assert [one.sha256 for one in oracle.fetch(jobs.server, "KV_b")] == [hashlib.sha256(b"new").hexdigest()]


@pytest.fixture(scope="module")
def s3():
    with ObjectStore() as running:
        running.client().put_bucket_versioning(Bucket="backups", VersioningConfiguration={"Status": "Enabled"})
        yield running


@pytest.mark.parametrize("case", ["read-only", "as_of", "read-only after a kill", "killed in the default directory"])
def test_the_local_default(jobs, s3, case):
    """These jobs are not root, whose default directory is outside of its home."""
    with home_of_user() as home:
        jobs = Jobs(jobs.server, home, s3)
        _name, old, new = jobs.purge_after_backup()
        default, more, causes = home / ".local/state/natsops/safety", {}, ["safety_backup"]
        if case == "as_of":
            more = {"as_of": format_ns(time.time_ns())}
        elif case.startswith("read-only"):
            reads = {"Effect": "Allow", "Action": ["s3:GetObject", "s3:ListBucket"], "Resource": ["arn:aws:s3:::*"]}
            more = {"store": s3.login({"Version": "2012-10-17", "Statement": [reads]})}
        if "kill" in case:
            jobs.kill(KILLS["deleted"], on_conflict="merge", safety_path=None if more else str(default))
            causes = ["safety_note", "safety_backup"] if more else []
        options = jobs.options(on_conflict="merge", **more)
        options["store"] = {**options["store"], "ca_cert": shutil.copy(options["store"]["ca_cert"], home)}
        give_to_user(home)
        env = {"HOME": str(home), "TMPDIR": str(home), "XDG_STATE_HOME": "", "NATSOPS_SAFETY_PATH": ""}
        done = run_as_user("jetstream_account_restore", options, **env)
        assert oracle.dump(jobs.server, NAME) == old + new, done
        assert [one["cause"] for one in done["warning_details"] if one["code"] == "repository_not_written"] == causes
        assert rounds.of(done, NAME)["safety_backup"]["path"].startswith(str(default) if more else jobs.address)
        assert not run_as_user("jetstream_account_restore", options, **env)["changed"]


@pytest.mark.slow
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("on_conflict", ["merge", "replace"])
def test_a_kill_at_each_write(jobs, on_conflict):
    def prepared():
        rounds.delete_all(jobs.server)
        shutil.rmtree(jobs.objects, ignore_errors=True)
        rounds.create_stream(jobs.server, NAME)
        jobs.send(2)
        return jobs.purge_after_backup()

    prepared()
    with mock.patch.dict(os.environ, jobs.new_disk()):
        points = trace("account_restore", jobs.options(on_conflict=on_conflict))
    writes = [
        one.name
        for one in points
        if (one.kind == "answer" and not one.reads)
        or "records.write:replace" in one.name
        or "sending.publish:fsync" in one.name
    ]
    # What comes before the upload of the safety backup is the same for a directory.
    for point in writes[writes.index("repository.sending.publish:fsync#1") :]:
        name, old, new = prepared()
        jobs.kill(point, on_conflict=on_conflict)
        jobs.run("account_restore", on_conflict=on_conflict, set=name)
        assert messages(jobs.server) == {NAME: old + new if on_conflict == "merge" else old}, point
        jobs.send(1)
