# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What every store promises to the repository, also if responses are lost or a capability is missing."""

from __future__ import annotations

import errno
import json
import os
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared.places import login_of
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import RequestTimeoutError
from ansible_collections.natsops.jetstream.plugins.module_utils._store import jetstream
from ansible_collections.natsops.jetstream.plugins.module_utils._store import store as interface
from ansible_collections.natsops.jetstream.plugins.module_utils._store.opening import open_store
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import MissingObjectError, StoreError

from integration import rounds
from integration.backup.test_jetstream_backup_copy import copy, digests, fetch, running, store
from servers.ansible import run_module
from servers.object_store import ObjectStore
from servers.places import AzureBucket, Directory, GoogleBucket, NatsBucket
from servers.s3_compatible import Rclone
from servers.store_proxy import Response, StoreProxy, error, like_backblaze

__all__ = ["running", "store"]
MIB = 1 << 20
FAILED = error(500, "InternalError")
AZURE = pytest.param(AzureBucket, marks=pytest.mark.slow)


@pytest.fixture
def opened(tmp_path):
    return lambda one: open_store(f"{one.address}/{tmp_path.name}", login_of({"store": one.options}))


def failing(matches, response, *, arrives=True, times=1):
    """A rule that gives this response to the first matching requests. `arrives`: the store still executes them."""

    def rule(request):
        if len(rule.hits) == times or not matches(request):
            return request.forward()
        rule.hits.append(request)
        if arrives:
            request.forward()
        return response

    rule.hits = []
    return rule


def creates(request):
    return request.is_conditional


def completes(request):
    return request.command == "POST" and "uploadId" in request.path


def test_create_never_overwrites(store, opened):
    client = opened(store)
    for key in ("a/before-the-probe", "a/after-the-probe"):
        assert [client.create(key, content) for content in (b"mine", b"your", b"mine")] == [True, False, True]
        client.probe_conditional(key, b"mine")
        assert client.read(key) == b"mine"
    assert client.conditional is not isinstance(store, (Rclone, GoogleBucket))
    assert len(list(client.list(""))) == 2


@pytest.mark.parametrize("size", [0, 5, 33 * MIB])
def test_write_list_read_delete(store, opened, size):
    client, content = opened(store), os.urandom(size)
    client.put("ab/other", [b"other"], 5)
    client.put("a/key", [b"older"], 5)
    client.put("a/key", [content], size)
    (listed,) = client.list("a")
    assert (listed.key, listed.size, client.size("a/key")) == ("a/key", size, size)
    assert b"".join(client.chunks("a/key", size)) == client.read("a/key") == content
    assert client.start(listed, 3) == content[:3]
    with pytest.raises(StoreError):
        list(client.chunks("a/key", size + 1))
    client.delete(["a/missing", "a/key"])
    assert [one.key for one in client.list("")] == ["ab/other"]
    with pytest.raises(MissingObjectError):
        client.read("a/key")


@pytest.mark.parametrize("kind", [ObjectStore, AZURE])
@pytest.mark.parametrize("arrives", [True, False])
@pytest.mark.parametrize(
    "response",
    [None, FAILED, error(503, "SlowDown"), error(409, "ConditionalRequestConflict"), error(412, "ConditionNotMet")],
    ids=lambda one: str(one and one.status),
)
def test_a_failed_create_is_read_back(running, opened, kind, arrives, response):
    with StoreProxy(running(kind)) as proxy:
        client = opened(proxy)
        client.conditional = True
        for content in (b"mine", b"your"):
            proxy.rule = failing(creates, response, arrives=arrives)
            assert client.create("key", content) == (content == b"mine")
            assert (client.read("key"), len(proxy.rule.hits)) == (b"mine", 1)


def test_a_lasting_conflict_is_an_error_and_proves_no_capability(running, opened, monkeypatch):
    monkeypatch.setattr(interface, "_PAUSES", (0, 0))
    rule = failing(creates, error(409, "OperationAborted"), arrives=False, times=None)
    with StoreProxy(running(ObjectStore), rule) as proxy:
        client = opened(proxy)
        with pytest.raises(StoreError, match="OperationAborted"):
            client.create("key", b"mine")
        client.probe_conditional("key", b"mine")
    assert (len(rule.hits), client.conditional) == (4, None)


def test_a_nats_object_keeps_its_content_after_a_lost_response(running, opened, monkeypatch):
    describe = jetstream.Bucket.describe

    async def unanswered(bucket, entry):
        await describe(bucket, entry)
        raise RequestTimeoutError("no response")

    monkeypatch.setattr(jetstream.Bucket, "describe", unanswered)
    monkeypatch.setattr(jetstream, "_LATER", 0)
    client = opened(running(NatsBucket))
    assert (client.create("key", b"mine"), client.read("key")) == (True, b"mine")


@pytest.mark.parametrize("response", [None, FAILED], ids=["lost", "500"])
def test_a_failed_completion_is_read_back(running, opened, response):
    with StoreProxy(running(ObjectStore), failing(completes, response)) as proxy:
        client, content = opened(proxy), os.urandom(6 * MIB)
        client.put("key", [content], len(content))
        assert (client.read("key") == content, len(proxy.rule.hits)) == (True, 1)
        proxy.rule = failing(completes, error(404, "NoSuchUpload"), arrives=False)
        with pytest.raises(StoreError):
            client.put("key", [bytes(len(content))], len(content))


def test_a_copy_that_may_not_read_survives_a_failed_completion(running, make_server, tmp_path):
    s3, server = running(ObjectStore), make_server()
    rounds.create_stream(server, "S")
    rounds.publish(server, "S.a", *(os.urandom(MIB // 2) for _message in range(12)))
    rounds.backup_account(server, tmp_path / "APP", sets=True)
    policy = json.loads((Path(__file__).parents[3] / "examples/s3-policies/copy.json").read_text())
    with StoreProxy(s3, failing(completes, FAILED)) as proxy:
        proxy.options = {**s3.login(policy), "endpoint": proxy.options["endpoint"]}
        done = copy(proxy, tmp_path / "APP")
    assert (done.get("error"), len(proxy.rule.hits)) == (None, 1), done
    back = fetch(s3, tmp_path / "back")
    assert digests(Path(back["set_path"])) == digests(tmp_path / "APP" / back["set"])


def test_a_backup_whose_commit_succeeds_with_an_error(running, make_server):
    server = make_server()
    rounds.create_stream(server, "S")
    with StoreProxy(running(ObjectStore), failing(creates, FAILED, times=None)) as proxy:
        arguments = {**server.connection(), "path": "s3://backups/commit/APP", "store": proxy.options, "sets": True}
        results = [run_module("jetstream_account_backup", arguments) for _run in range(2)]
    assert [(one.get("error"), one["changed"]) for one in results] == [(None, True), (None, False)], results
    assert len(proxy.rule.hits) == 1


def test_a_rejected_condition_is_sent_once(running, opened):
    with StoreProxy(running(ObjectStore), like_backblaze) as proxy:
        client = opened(proxy)
        assert [client.create("a", b"1"), client.create("a", b"2"), client.create("b", b"3")] == [True, False, True]
    assert sum(map(creates, proxy.requests)) == 1


def test_a_directory_without_hard_links(running, opened, monkeypatch):
    def link(*_paths):
        raise OSError(errno.EPERM, "Operation not permitted")

    monkeypatch.setattr(os, "link", link)
    client = opened(running(Directory))
    assert (client.create("a", b"1"), client.create("a", b"2"), client.read("a")) == (True, False, b"1")


def test_an_interrupted_download_without_ranges(running, opened):
    cuts = [5 * MIB + 1, 2 * MIB + 3]

    def rule(request):
        found = request.forward()
        if "Range" in request.headers:
            headers = [one for one in found.headers if one[0] not in ("Content-Length", "Content-Range")]
            return Response(200, [*headers, ("Content-Length", str(len(content)))], content)
        return found._replace(body=found.body[: cuts.pop()]) if cuts else found

    content = os.urandom(7 * MIB)
    opened(running(ObjectStore)).put("key", [content], len(content))
    with StoreProxy(running(ObjectStore), rule) as proxy:
        assert (b"".join(opened(proxy).chunks("key", len(content))) == content, cuts) == (True, [])


@pytest.mark.slow
@pytest.mark.parametrize("check", [True, False])
def test_locks_and_versions_are_refused_before_any_upload(running, make_server, tmp_path, check):
    server = make_server()
    rounds.create_stream(server, "S")
    rounds.backup_account(server, tmp_path / "APP", sets=True)
    with StoreProxy(running(Rclone)) as proxy:
        where = {"path": "s3://backups/site-a/APP", "store": proxy.options}
        direct = {**server.connection(), **where, "lock_days": 1}
        for done in (
            copy(proxy, tmp_path / "APP", check=check, lock_days=1),
            run_module("jetstream_account_backup", {**direct, "sets": True}, check=check),
            run_module("jetstream_account_archive", {**direct, "duration": 0.01}, check=check),
        ):
            assert (done.get("error"), "lock_days" in done["msg"]) == ("store_no_lock", True), done
        done = run_module("jetstream_backup_info", {**where, "as_of": "2026-01-01T00:00:00Z"}, check=check)
        assert (done.get("error"), "as_of" in done["msg"]) == ("store_unsupported", True), done
    assert {one.command for one in proxy.requests} == {"GET"}
