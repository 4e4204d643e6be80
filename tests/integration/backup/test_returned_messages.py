# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A deleted key returns and another one is purged, so all counts stay the same. The next backup must be right."""

from __future__ import annotations

import shutil
import signal

import pytest

from integration import rounds
from integration.archive.kit import Following, wait_archived
from servers import bulk, oracle, wait_for
from servers.ansible import run_module

pytestmark = pytest.mark.lines
AGED, YOUNG, SLOW = 45_000, 20, pytest.mark.slow


class Bucket:
    """The bucket B with 3,000 keys, and its first backup set. The keys `a` and `b` have the same size."""

    def __init__(self, server, home, overwrites, *, store=False, mode="incremental"):
        self.server, self.home, self.mode = server, home, mode
        self.path = f"file://{home}/store/APP" if store else home / "repository" / "APP"
        (home / "store").mkdir()
        rounds.create_stream(server, "KV_B", subjects=["$KV.B.>"], max_msgs_per_subject=1, allow_direct=True)
        bulk.publish(server, (f"$KV.B.{key}" for key in range(2998)))
        for key in "ab":
            self.write(key)
        bulk.publish(server, (f"$KV.B.{2900 + number % 98}" for number in range(overwrites)))
        # From 2.15 on, a merge keeps the creation time only for a sourcing stream.
        rounds.create_stream(server, "FOLLOWER", sources=[{"name": "KV_B", "filter_subject": "$KV.B.0"}])
        wait_for(lambda: rounds.messages(server, "FOLLOWER"), 30, "the source")
        self.first = self.back_up()["set"]
        rounds.backup_stream(server, home / "copy", "KV_B")

    def write(self, key):
        rounds.publish(self.server, f"$KV.B.{key}", b"value")

    def purge(self, key):
        assert oracle.ask(self.server, "STREAM.PURGE.KV_B", {"filter": f"$KV.B.{key}"})["purged"] == 1

    def back_up(self):
        return rounds.backup_account(self.server, self.path, sets=True, mode=self.mode, streams=["KV_B"])

    def merge(self, *, logged=False):
        created = oracle.stream_info(self.server, "KV_B")["created"]
        source = self.path / self.first / "KV_B" if logged else self.home / "copy"
        done = rounds.restore_stream(self.server, source, on_conflict="merge", safety_path=str(self.home / "safety"))
        assert (done["status"], oracle.stream_info(self.server, "KV_B")["created"]) == ("merged", created)

    def assert_restores(self):
        live = oracle.dump(self.server, "KV_B")
        assert {"$KV.B.a", "$KV.B.b"} & {one.subject for one in live} == {"$KV.B.a"}
        assert run_module("jetstream_backup_info", {"path": str(self.path), "verify": "full"})["valid"]
        rounds.delete_all(self.server)
        rounds.restore_account(self.server, self.path, set="latest")
        assert oracle.compare(live, oracle.dump(self.server, "KV_B")) == []


@pytest.fixture(autouse=True)
def cache(tmp_path, monkeypatch):
    monkeypatch.setenv("NATSOPS_CACHE_PATH", str(tmp_path / "cache"))
    return tmp_path / "cache"


def is_healed(result):
    one = rounds.of(result, "KV_B")
    return "continuity_broken" in one["warning_kinds"] and "reappeared" in one["full_reason"]


@pytest.mark.parametrize(
    "case",
    ["unlogged", *(pytest.param(one, marks=SLOW) for one in ("logged", "store", "no cache", "no write", "young"))],
)
def test_a_merge_between_two_purges(make_server, tmp_path, cache, case):
    bucket = Bucket(make_server(), tmp_path, YOUNG if case == "young" else AGED, store=case == "store")
    bucket.purge("a")
    bucket.write("new")  # the counts are now those of an overwrite
    assert "new_messages" in rounds.of(bucket.back_up(), "KV_B")
    bucket.merge(logged=case == "logged")
    bucket.purge("b")
    if case == "no cache":
        shutil.rmtree(cache)
    if case not in ("no write", "young"):
        bucket.write(7)
    done = bucket.back_up()
    bucket.assert_restores()
    assert case == "logged" or is_healed(done)
    # The returned key makes up for the purged one in the counts.
    assert rounds.of(done, "KV_B").get("unproven") or rounds.warned(done, "stream_purged")


@SLOW
@pytest.mark.parametrize(
    ("overwrites", "store", "mode"),
    [(2000, False, "incremental"), (2000, True, "incremental"), (YOUNG, False, "full"), (AGED, False, "full")],
)
def test_the_full_backup_lacks_the_key(make_server, tmp_path, overwrites, store, mode):
    """Above 1,000 deleted sequences, only its snapshot says which they are."""
    bucket = Bucket(make_server(), tmp_path, overwrites, store=store, mode=mode)
    bucket.purge("a")
    rounds.backup_account(bucket.server, bucket.path, sets=True, mode=mode, streams=["KV_B"], force=True)
    assert rounds.statuses(bucket.back_up()) == {"KV_B": "unchanged"}
    bucket.merge()
    bucket.purge("b")
    if mode != "full":
        bucket.write(7)
    bucket.back_up()
    bucket.assert_restores()


def without_the_cache(server, home, cache):
    bucket = Bucket(server, home, 2000, store=True)
    bucket.purge("a")
    rounds.backup_account(bucket.server, bucket.path, sets=True, mode="incremental", streams=["KV_B"], force=True)
    bucket.merge()
    bucket.purge("b")
    bucket.write(7)
    shutil.rmtree(cache)
    return bucket


@SLOW
@pytest.mark.xfail(strict=True, raises=AssertionError, reason="A backup to an object store needs its")
def test_an_object_store_without_the_cache(make_server, tmp_path, cache):
    bucket = without_the_cache(make_server(), tmp_path, cache)
    bucket.back_up()
    bucket.assert_restores()


@SLOW
def test_a_backup_without_the_cache_is_unproven_until_a_full_verification(make_server, tmp_path, cache):
    bucket = without_the_cache(make_server(), tmp_path, cache)
    assert rounds.of(bucket.back_up(), "KV_B")["unproven"] == "no_cache"
    verified = run_module("jetstream_backup_info", {"path": str(bucket.path), "verify": "full"})
    assert [(one["code"], one["messages"]) for one in verified["warning_details"]] == [("backup_suspect", 1)]
    assert "full_reason" in rounds.of(bucket.back_up(), "KV_B")
    bucket.assert_restores()


@SLOW
def test_a_restored_disk(make_server, tmp_path):
    """The backups have seen no purge, so only the server's restart is a sign."""
    bucket = Bucket(server := make_server(), tmp_path, AGED)
    bucket.write(7)
    server.stop()
    shutil.copytree(server.store, tmp_path / "disk")
    server.start()
    bucket.purge("a")
    rounds.backup_account(server, bucket.path, sets=True, mode="incremental", streams=["KV_B"], force=True)
    assert rounds.statuses(bucket.back_up()) == {"KV_B": "unchanged"}
    server.stop()
    shutil.rmtree(server.store)
    shutil.copytree(tmp_path / "disk", server.store)
    server.start()
    bucket.purge("b")
    bucket.write(8)
    done = bucket.back_up()
    bucket.assert_restores()
    assert is_healed(done)


@SLOW
def test_a_continuous_backup(make_server, tmp_path):
    bucket = Bucket(server := make_server(), tmp_path, AGED)
    following = Following(server, bucket.path, streams=["KV_B"])

    def write_and_wait():
        bucket.write(7)
        following.process.send_signal(signal.SIGCONT)
        wait_archived(bucket.path, "KV_B", oracle.stream_info(server, "KV_B")["state"]["last_seq"])

    try:
        bucket.purge("a")
        for _interval in range(3):
            write_and_wait()
        following.process.send_signal(signal.SIGSTOP)  # no interval sees the counts in between
        bucket.merge()
        bucket.purge("b")
        write_and_wait()
    finally:
        following.process.send_signal(signal.SIGCONT)
        done = following.end()
    bucket.assert_restores()
    assert "continuity_broken" in done["warning_kinds"]
