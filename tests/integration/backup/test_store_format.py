# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What backups cost in a store and who can read them, judged by its files and by pyrage."""

import contextlib
import datetime
import gzip
import json
import os
import random
import re
import shutil
import subprocess

import pyrage
import pytest

from guides.blocks import block
from integration import rounds
from integration.archive.kit import Following
from servers import wait_for
from servers.ansible import CHECKOUT, run_module
from servers.binaries import age, nats_cli
from servers.config import PASSWORD
from servers.object_store import ObjectStore
from servers.oracle import messages
from servers.places import NatsBucket

SECRET = b"4Zq8-payload-Xw31"


class Job:
    """Backs up with the key `job`, which opens only metadata. Restores with `recovery-key.txt`."""

    def __init__(self, server, home):
        self.server, self.home, self.keys = server, home, {}
        self.where = {"path": f"file://{home}/store/APP"}
        self.lists = {"recipients": self.key("recovery-key.txt"), "metadata_recipients": self.key("job")}

    def key(self, name):
        key = self.keys[name] = pyrage.x25519.Identity.generate()
        (self.home / name).write_text(str(key))
        return [str(key.to_public())]

    def run(self, module, key="recovery-key.txt", *, error=None, check=False, **more):
        options = {} if module.startswith("backup") else self.server.connection()
        options |= {"identity_file": str(self.home / key)} if key else {}
        done = run_module(f"jetstream_{module}", {**options, **self.where, **more}, check=check)
        assert (done.get("error"), bool(done.get("failed"))) == (error, bool(error)), done.get("msg")
        return done

    def backup(self, key="job", **more):
        return self.run("account_backup", key, **{"sets": True, "mode": "incremental", **self.lists, **more})

    def archive(self, **more):
        return self.run("account_archive", "job", **{"duration": 0.01, **self.lists, **more})

    def publish(self, *streams):
        for name in streams:
            rounds.publish(self.server, f"{name}.x", SECRET)

    def restores(self, expected=None, **more):
        expected = expected or messages(self.server)
        rounds.delete_all(self.server)
        self.run("account_restore", **more)
        assert messages(self.server) == expected

    def objects(self):
        return {one: one.read_bytes() for one in (self.home / "store").rglob("*") if one.is_file()}

    def written(self, before):
        return sum(len(content) for path, content in self.objects().items() if before.get(path) != content)

    def opened(self, key):
        found = []
        for part in (part for content in self.objects().values() for part in age_files(content)):
            with contextlib.suppress(pyrage.DecryptError):
                plain = pyrage.decrypt(part, [self.keys[key]])
                found.append(gzip.decompress(plain) if plain.startswith(b"\x1f\x8b") else plain)
        return b"".join(found)


def age_files(content):
    """The encrypted parts of an object. In a pack, the length of each is 12 bytes before it."""
    for at in (found.start() for found in re.finditer(b"age-encryption", content)):
        length = int.from_bytes(content[at - 12 : at - 8], "big") if content.startswith(b"NJP3") else len(content)
        yield content[at : at + length]


def increments(result):
    return [one["stream"] for one in result["streams"] if "new_messages" in one]


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


@pytest.fixture
def job(make_server, tmp_path):
    one = Job(make_server(), tmp_path)
    rounds.create_streams(one.server, ["ORDERS", "EVENTS"])
    one.publish("ORDERS", "EVENTS")
    return one


def order():
    lines = [{"sku": f"item-{random.randrange(9999)}", "count": random.randrange(9), "unit": "box"} for _n in range(80)]
    return json.dumps({"id": os.urandom(8).hex(), "status": "created", "lines": lines}).encode()


@pytest.mark.parametrize("payload", [order, lambda: os.urandom(2000)], ids=["json", "random"])
@pytest.mark.parametrize(("streams", "count"), [(1, 1000), (20, 200)])
def test_one_percent_of_new_messages_costs_at_most_two(make_server, tmp_path, payload, streams, count):
    """Each stream also costs about 1 KiB, so this holds from some 100 KiB of compressed data in each."""
    job, names, costs = Job(make_server(), tmp_path), [f"S{number}" for number in range(streams)], []
    rounds.create_streams(job.server, names)
    for new in (count, *[count // 100] * 3):
        for name in names:
            rounds.publish(job.server, f"{name}.x", *(payload() for _message in range(new)))
        before = job.objects()
        job.backup(mode="auto")
        costs.append(job.written(before))
    assert max(costs[1:]) <= 0.02 * costs[0], costs
    job.restores()


def test_the_metadata_key_backs_up_and_opens_no_message(job):
    job.backup()
    job.publish("ORDERS")
    rounds.publish(job.server, "EVENTS.x", SECRET * 30_000)
    assert increments(job.backup()) == ["EVENTS", "ORDERS"]
    rounds.create_stream(job.server, "LATER")
    job.publish("ORDERS", "LATER")
    last, then = job.archive()["set"], messages(job.server)
    assert not job.backup()["changed"]
    rounds.delete(job.server, ["LATER"])
    after = job.backup()
    assert [one["set"] for one in job.run("backup_prune", None, keep_last=1)["kept"]] == [last, after["set"]]
    assert not any(word in one for one in job.objects().values() for word in (SECRET, b"ORDERS", b"LATER"))
    readable = job.opened("job")
    assert SECRET in job.opened("recovery-key.txt")
    assert (SECRET in readable, b"S2sTwO" in readable, b'"ORDERS.>"' in readable) == (False, False, True)
    job.restores(then, set=last)


def test_the_metadata_key_is_refused_for_data_and_records_no_damage(job):
    job.backup()
    job.publish("ORDERS")
    live = messages(job.server)
    for check in (True, False):
        own = {"key": "job", "error": "wrong_key", "check": check}
        job.run("account_restore", on_conflict="replace", **own)
        job.run("backup_info", verify="full", **own)
        job.run("backup_drill", **own)
        job.run("backup_fetch", source=job.where["path"], path=str(job.home / "back"), **own)
        job.run("backup_rekey", recipients=job.key("other"), **own)
    assert messages(job.server) == live
    assert increments(job.backup()) == ["ORDERS"]
    assert job.run("backup_info", verify="full")["valid"]


def test_wrong_lists_are_refused(job):
    for wrong in ({"recipients": []}, {"metadata_recipients": ["age1x"]}, {"metadata_recipients": [""]}):
        assert "metadata_recipients" in job.backup(error="invalid_options", **wrong)["msg"]
    assert not job.objects()


@pytest.mark.parametrize("how", ["backup", "rekey", "copy"])
def test_a_metadata_key_is_added_without_an_upload_of_data(job, how):
    def copy(**more):
        job.run("backup_copy", None, path=str(job.home / "APP"), dest=f"file://{job.home}/store", **job.lists | more)

    rounds.publish(job.server, "ORDERS.x", os.urandom(200_000))
    if how == "copy":
        rounds.backup_account(job.server, job.home / "APP", sets=True)
        copy(metadata_recipients=[])
    else:
        job.backup("recovery-key.txt", metadata_recipients=[])
    before = job.objects()
    assert [json.loads(one)["place"] for path, one in before.items() if path.parent.name == "sets"] == [1]
    job.backup(error="wrong_key")
    if how == "rekey":
        assert [job.run("backup_rekey", **job.lists)["changed"] for _time in range(2)] == [True, False]
    elif how == "copy":
        copy()
    else:
        job.backup("recovery-key.txt")
    job.publish("ORDERS")
    assert increments(job.backup()) == ["ORDERS"]
    assert job.written(before) < 30_000
    job.restores()


def test_the_job_survives_changes_of_both_lists(job):
    job.backup()
    job.publish("ORDERS")
    job.archive()
    job.run("backup_pin", "job", reason="an audit")
    job.lists["metadata_recipients"] = job.key("next")
    for key in ("job", "next"):
        job.publish("ORDERS")
        last = job.backup(key)
        assert increments(last) == ["ORDERS"]
    assert b"an audit" in job.opened("next")
    job.lists["recipients"] = job.key("safe")
    job.backup("next", streams=["ORDERS"])
    assert last["set"] in [one["set"] for one in job.run("backup_prune", None, keep_last=1)["kept"]]
    done = job.backup("next")
    assert (rounds.statuses(done), done["warning_kinds"]) == ({"EVENTS": "transferred", "ORDERS": "unchanged"}, [])
    job.restores(key="safe")
    job.publish("ORDERS")
    job.run("account_restore", "safe", on_conflict="replace")
    job.run("backup_rekey", **job.lists)
    job.run("backup_rekey", "safe", recipients=job.key("last"), metadata_recipients=job.key("last job"))
    assert [key for key in job.keys if job.opened(key)] == ["last", "last job"]
    assert b"S2sTwO" not in job.opened("last job")
    job.restores(key="last", set=last["set"])


def test_every_reader_takes_a_journal_and_a_lost_pack_spares_earlier_points(job):
    job.archive()
    job.publish("ORDERS")
    point, moment, then = job.archive()["set"], now(), messages(job.server)
    job.archive()
    before = job.objects()
    job.publish("ORDERS")
    job.archive()
    for which in ({}, {"set": point}):
        assert len(job.run("backup_info", verify="full", **which)["backups"]) == 2
        assert job.run("backup_drill", server_binary=str(job.server.program), **which)["passed"]
    job.run("backup_fetch", source=job.where["path"], path=str(job.home / "back"))
    assert rounds.info(job.home / "back", "full")["valid"]
    for path in job.objects().keys() - before.keys():
        if "data" in path.parts:
            path.unlink()
    rounds.delete_all(job.server)
    assert "earlier point in time" in job.run("account_restore", error="backup_invalid")["msg"]
    assert not messages(job.server)
    job.restores(then, before=moment)
    job.restores(then, set=point)


@pytest.mark.parametrize("how", ["backup", "archive"])
def test_the_next_backup_repairs_a_pack_that_a_check_found_damaged(job, how):
    job.backup()
    before = job.objects()
    rounds.publish(job.server, "ORDERS.x", os.urandom(20_000))
    getattr(job, how)()
    pack = max(job.objects().keys() - before.keys(), key=lambda one: one.stat().st_size)
    times = pack.stat()
    pack.write_bytes(pack.read_bytes()[:-8] + bytes(8))
    os.utime(pack, ns=(times.st_atime_ns, times.st_mtime_ns))
    options = {**job.where, "identity_file": str(job.home / "recovery-key.txt"), "verify": "full"}
    assert not run_module("jetstream_backup_info", options)["valid"]
    getattr(job, how)()
    job.restores()


def test_locks_and_the_past_with_a_login_that_cannot_delete(job):
    with ObjectStore() as store:
        client = store.client()
        client.delete_bucket(Bucket="backups")
        client.create_bucket(Bucket="backups", ObjectLockEnabledForBucket=True)

        def listed():
            keys = (one["Key"] for one in client.list_objects_v2(Bucket="backups")["Contents"])
            return [key for key in keys if "/data/" in key or "/sets/" in key]

        def modes(part):
            return {
                client.head_object(Bucket="backups", Key=key).get("ObjectLockMode") for key in listed() if part in key
            }

        policy = json.loads((CHECKOUT / "examples/s3-policies/backup.json").read_bytes())
        job.where = {"path": "s3://backups/site-a/APP", "store": store.login(policy)}
        job.lists |= {"lock_days": 1, "lock_mode": "governance"}
        job.backup()
        run = Following(job.server, **job.where, **job.lists, identity_file=str(job.home / "job"))
        try:
            wait_for(lambda: modes("/0/2"), 60, "three intervals")
            job.publish("ORDERS")
        finally:
            assert not run.end().get("failed")
        assert modes("") == {"GOVERNANCE"}
        job.lists["lock_mode"] = "compliance"
        job.publish("ORDERS")
        assert increments(job.backup()) == ["ORDERS"]
        job.publish("EVENTS")
        job.archive()
        name = job.run("backup_info")["sets"][-2]["set"]
        about = json.load(client.get_object(Bucket="backups", Key=f"site-a/APP/sets/{name}.json")["Body"])
        assert [modes(one["sha256"]) for one in about["objects"] if one.get("shared")] == [{"COMPLIANCE"}]
        assert job.run("backup_prune", None, keep_last=1, store=store.options)["removed"] == []
        moment = now()
        for key in listed():
            client.delete_object(Bucket="backups", Key=key)
        job.restores(as_of=moment, store=store.options)


def test_a_journal_in_a_bucket_of_another_cluster(job):
    with NatsBucket() as place:
        job.where = {"path": f"{place.address}/site-a/APP", "store": place.options}
        for run in (job.archive, job.archive, job.backup, job.archive):
            job.publish("ORDERS")
            run()
        assert len(job.run("backup_prune", None, keep_last=1)["removed"]) == 2
        job.restores()


def test_other_tools_restore_the_full_backups(job):
    job.backup()
    then = messages(job.server)
    for run in (job.backup, job.archive):
        job.publish("ORDERS")
        run()
    shutil.copytree(job.home / "store" / "APP", job.home / "APP")
    rounds.delete_all(job.server)
    environment = {
        **os.environ,
        "NATS_URL": job.server.url.replace("//", f"//app:{PASSWORD}@"),
        "PATH": f"{age().parent}:{nats_cli().parent}:{os.environ['PATH']}",
    }
    subprocess.run(["sh", "-c", block("docs/copies.md", "decrypt()").text], cwd=job.home, env=environment, check=True)
    assert messages(job.server) == then
