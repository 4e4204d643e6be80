# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The life of a repository on S3 servers that lack features of S3."""

from __future__ import annotations

import contextlib
import datetime
import os
import re
import time

import pytest

from integration.archive.test_into_stores import ended, jobs
from integration.rounds import publish
from integration.traffic import Publisher
from servers import oracle
from servers.ansible import run_module
from servers.object_store import ObjectStore
from servers.s3_compatible import Rclone, SeaweedFS
from servers.store_proxy import StoreProxy, like_backblaze

__all__ = ["jobs"]


@contextlib.contextmanager
def backblaze():
    with ObjectStore() as s3, StoreProxy(s3, like_backblaze) as proxy:
        yield proxy


@pytest.mark.slow
@pytest.mark.parametrize("kind", [Rclone, SeaweedFS, backblaze])
def test_round_trip(jobs, kind):
    publish(jobs.server, "IDLE.a", *(os.urandom(1 << 19) for _message in range(12)))
    with kind() as store:
        jobs.where.update(path=f"{store.address}/APP", store=store.options)
        backup = {"sets": True, "recipients": jobs.recipients}
        first = jobs.run("account_backup", **backup)
        assert not jobs.run("account_backup", **backup)["changed"]
        run = jobs.start()
        jobs.settle()
        publish(jobs.server, "ORDERS.a", b"3")
        before, picture = datetime.datetime.now(datetime.timezone.utc).isoformat(), oracle.picture(jobs.server)
        with Publisher(jobs.server, "ORDERS.a", pause=0.02):
            jobs.settle()
            jobs.run("account_backup", **backup, mode="incremental")
            jobs.settle()
        assert ended(run)["failures"] == []
        newest = oracle.picture(jobs.server)
        jobs.restores(picture, before=before)
        pruned = run_module(
            "jetstream_backup_prune", {"path": jobs.where["path"], "store": store.options, "keep_last": 1}
        )
        assert first["set"] in pruned["removed"], pruned
        verified = run_module("jetstream_backup_info", {**jobs.where, "verify": "full"})
        assert verified["valid"], verified
        jobs.restores(newest)


@pytest.mark.parametrize("kind", [ObjectStore, pytest.param(Rclone, marks=pytest.mark.slow)])
def test_each_commit_holds_a_lock_only_without_conditional_writes(jobs, kind):
    with kind() as store, StoreProxy(store) as proxy:
        jobs.where.update(path=f"{store.address}/APP", store=proxy.options)
        run = jobs.start()
        jobs.settle()
        ended(run)
    locked, commits = False, []
    for request in (one for one in proxy.requests if one.command == "PUT"):
        if "/at-work/" in request.path:
            locked = bool(request.body)
        elif re.search("/journal/.*/sets/", request.path):
            commits.append(locked)
    assert set(commits) == ({True} if kind is Rclone else {True, False})
    assert sum(one.is_conditional and "/at-work/" in one.path for one in proxy.requests) == 1


@pytest.mark.slow
def test_object_lock_and_versions_on_seaweedfs(jobs):
    with SeaweedFS() as store:
        client = store.client()
        client.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        jobs.where.update(path="s3://locked/APP", store=store.options)
        jobs.run("account_backup", sets=True, lock_days=1)
        publish(jobs.server, "ORDERS.a", b"3")
        jobs.run("account_archive", duration=0.01, lock_days=1)
        intact = datetime.datetime.now(datetime.timezone.utc).isoformat()
        time.sleep(1)  # the store's timestamps have whole seconds
        for one in client.list_objects_v2(Bucket="locked", Prefix="APP/data/")["Contents"]:
            assert client.get_object_retention(Bucket="locked", Key=one["Key"])["Retention"]["Mode"] == "GOVERNANCE"
            client.put_object(Bucket="locked", Key=one["Key"], Body=b"overwritten")
        jobs.restores(as_of=intact)


def test_minio_has_locked_all_data_when_a_commit_arrives(jobs):
    """So no kill can leave a committed pack unlocked."""
    modes = []

    def rule(request):
        if request.is_conditional and re.search("/journal/.*/sets/", request.path):
            keys = [one["Key"] for one in client.list_objects_v2(Bucket="locked")["Contents"] if "/data/" in one["Key"]]
            modes.append([client.head_object(Bucket="locked", Key=key).get("ObjectLockMode") for key in keys])
        return request.forward()

    with ObjectStore() as store, StoreProxy(store, rule) as proxy:
        (client := store.client()).create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        jobs.where.update(path="s3://locked/APP", store=proxy.options)
        run = jobs.start(lock_days=1)
        for _interval in range(2):
            jobs.settle()
            publish(jobs.server, "ORDERS.a", b"3")
        ended(run)
    assert ({mode for each in modes for mode in each}, len(modes[-1]) >= 3) == ({"GOVERNANCE"}, True)
