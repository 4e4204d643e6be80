# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Distributed lock: one at a time, a dead holder's lock is free after its expiry and not before."""

from __future__ import annotations

import asyncio
import functools
import os
import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import LockedError, LockLostError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.locks import KeyValueLock, LockOptions

from integration.expect import NEVER
from servers import PASSWORD, Options, User, oracle, wait_for
from servers.ansible import CHECKOUT, collections_path, run_module
from servers.fixtures import MakeServer
from servers.gate import Gate, Message
from servers.proxy import Proxy
from servers.samples import make_streams
from servers.server import Server

EXPIRY = 3.0


@pytest.fixture(scope="module")
def stocked(server_version: str) -> Any:
    """A server with one stream that is all there is to back up."""
    with Server(Options(version=server_version)) as running:
        make_streams(running, ["PLAIN"])
        yield running


def lock_on(
    url: str, key: str, owner: str, wait: float = 0.0, expiry: float = NEVER, bucket: str = "test-locks", **clock: Any
) -> KeyValueLock:
    connection = make_options({"servers": [url], "user": "app", "password": PASSWORD})
    return KeyValueLock(connection, LockOptions(bucket, key, expiry, wait, owner), **clock)


def written_at(server: Server, key: str, bucket: str = "test-locks") -> float:
    """When the server stored the newest revision of a lock, in seconds by its own clock."""
    return max(one.time_ns for one in oracle.dump(server, f"KV_{bucket}") if one.subject.endswith(f".{key}")) / 1e9


async def test_two_at_once_work_one_after_the_other(stocked: Server) -> None:
    running, most, order = 0, 0, []

    async def work(name: str) -> None:
        nonlocal running, most
        running += 1
        most = max(most, running)
        await asyncio.sleep(0.3)
        running -= 1
        order.append(name)

    names = [f"run {number}" for number in range(4)]
    await asyncio.gather(
        *(lock_on(stocked.url, "many", name, NEVER).guard(functools.partial(work, name)) for name in names)
    )
    assert most == 1
    assert sorted(order) == names


async def test_a_bucket_that_does_not_listen_yet_is_waited_for(stocked: Server) -> None:
    """In a cluster, the servers learn of a new bucket's subject after its creation is answered."""
    config = {"name": "KV_late", "subjects": ["not.yet"], "max_msgs_per_subject": 1}
    await asyncio.to_thread(oracle.ask, stocked, "STREAM.CREATE.KV_late", config)
    refused = []

    def listen_after_a_refusal(message: Message) -> bool:
        if message.content.startswith(b"NATS/1.0 503"):
            refused.append(message)
            oracle.ask(stocked, "STREAM.UPDATE.KV_late", {**config, "subjects": ["$KV.late.>"]})
        return True

    with Gate(lambda: stocked.port, listen_after_a_refusal) as gate:
        lock = lock_on(gate.url, "key", "me", bucket="late")
        stored = await lock.guard(lambda: asyncio.to_thread(oracle.dump, stocked, "KV_late"))
    assert refused
    assert [one.subject for one in stored] == ["$KV.late.key"]


async def test_who_does_not_wait_is_told_who_holds_it(stocked: Server) -> None:
    held, finish = asyncio.Event(), asyncio.Event()

    async def work() -> str:
        held.set()
        await finish.wait()
        return "done"

    first = asyncio.ensure_future(lock_on(stocked.url, "told", "process 1 on node a", expiry=2 * EXPIRY).guard(work))
    await held.wait()
    with pytest.raises(LockedError, match="process 1 on node a since 20") as caught:
        await lock_on(stocked.url, "told", "process 2 on node b").guard(work)
    assert caught.value.error == "locked"
    # Refreshed in between: past its first expiry it is still held.
    expired = await asyncio.to_thread(written_at, stocked, "told") + 2 * EXPIRY * 1.2
    await asyncio.to_thread(wait_for, lambda: written_at(stocked, "told") > expired, 60, "a refresh after the expiry")
    with pytest.raises(LockedError):
        await lock_on(stocked.url, "told", "process 2 on node b").guard(work)
    finish.set()
    assert await first == "done"
    assert (
        await lock_on(stocked.url, "told", "process 2 on node b").guard(lambda: asyncio.sleep(0, "at once"))
        == "at once"
    )


async def test_hosts_that_share_the_streams_do_not_lock_each_other_out(stocked: Server, tmp_path: Path) -> None:
    def back_up(host: str) -> Any:
        arguments = {"path": str(tmp_path / host), "sets": True, "lock": "kv", "lock_bucket": "test-locks"}
        shard = {"shard_hosts": ["a.example", "b"], "shard_host": host}
        return run_module("jetstream_account_backup", {**stocked.connection("app"), **arguments, **shard}).get("error")

    async def both() -> list[Any]:
        return [await asyncio.to_thread(back_up, host) for host in ("a.example", "b")]

    assert await lock_on(stocked.url, "backup.a=2eexample", "a").guard(both) == ["locked", None]


async def test_the_lock_of_a_silent_holder_is_free_after_its_expiry_and_not_before(stocked: Server) -> None:
    for key, expiry in (("valid", NEVER), ("dead", EXPIRY)):
        dead = lock_on(stocked.url, key, "the dead one", expiry=expiry)
        await dead._acquire()
        await dead._close()
    taken, sleep = written_at(stocked, "dead"), mock.AsyncMock(wraps=asyncio.sleep)
    successor = lock_on(stocked.url, "dead", "the next one", wait=NEVER, sleep=sleep)
    await successor._acquire()
    await successor._close()
    assert written_at(stocked, "dead") - taken >= EXPIRY
    assert sum(call.args[0] for call in sleep.await_args_list) < EXPIRY * 2
    with pytest.raises(LockedError, match="the dead one"):
        await lock_on(stocked.url, "valid", "the next one", wait=0.2).guard(lambda: asyncio.sleep(0))


async def test_a_holder_that_loses_its_connection_stops_before_another_may_begin(stocked: Server) -> None:
    stopped = 0.0
    begun = asyncio.Event()

    async def work() -> None:
        nonlocal stopped
        begun.set()
        try:
            await asyncio.sleep(60)
        finally:
            stopped = time.monotonic()

    with Proxy(stocked.port) as proxy:
        first = asyncio.ensure_future(lock_on(proxy.url, "cut", "the one cut off", expiry=EXPIRY).guard(work))
        await begun.wait()
        proxy.stall()
        begin = 0.0

        async def next_work() -> None:
            nonlocal begin
            begin = time.monotonic()

        second = asyncio.ensure_future(lock_on(stocked.url, "cut", "the next one", wait=NEVER).guard(next_work))
        with pytest.raises(LockLostError, match="refreshed"):
            await first
        await second
    assert 0 < stopped < begin


async def test_a_lock_taken_away_stops_the_work(stocked: Server) -> None:
    first = lock_on(stocked.url, "robbed", "the first", expiry=EXPIRY)

    async def work() -> None:
        # What an operator does who deletes the entry by hand and starts another run.
        thief = lock_on(stocked.url, "robbed", "the thief")
        bucket = await thief._bucket()
        await bucket.write("robbed", None, first._revision)
        await thief._acquire()
        await thief._close()
        await asyncio.sleep(60)

    with pytest.raises(LockLostError, match="the thief"):
        await first.guard(work)


def backup(server: Server, path: Path, **more: Any) -> dict[str, Any]:
    login = {"servers": [server.url], "user": "app", "password": PASSWORD}
    return {**login, "path": str(path), "lock": "kv", **more}


HOLDER = """
import asyncio, sys
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.locks import KeyValueLock, LockOptions
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options

async def hold():
    print("held", flush=True)
    await asyncio.sleep(60)

options = make_options({"servers": [sys.argv[1]], "user": "app", "password": sys.argv[2]})
short = KeyValueLock(options, LockOptions("natsops-locks", "backup", float(sys.argv[3])))
long = KeyValueLock(options, LockOptions("natsops-locks", "long", float(sys.argv[4])))
asyncio.run(long.guard(lambda: short.guard(hold)))
"""


def test_a_killed_holder_keeps_the_next_backup_out_until_its_lock_expires(
    make_server: MakeServer, tmp_path: Path
) -> None:
    server = make_server()
    make_streams(server, ["PLAIN"])
    path, expiry = tmp_path / "APP", 2 * EXPIRY
    words = [sys.executable, "-c", HOLDER, server.url, PASSWORD, str(expiry), str(NEVER)]
    env = {**os.environ, "PYTHONPATH": str(collections_path())}
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True, env=env) as holder:
        assert holder.stdout
        assert holder.stdout.readline() == "held\n"
        holder.kill()
    # On a busy machine, the short lock may have expired by now.
    other = lock_on(server.url, "long", "the next one", bucket="natsops-locks")
    with pytest.raises(LockedError, match=f"process {holder.pid} on"):
        oracle.run(other.guard(lambda: asyncio.sleep(0)))
    refreshed = written_at(server, "backup", "natsops-locks")
    after = run_module("jetstream_account_backup", backup(server, path, lock_wait=60))
    assert after.get("changed") is True, after
    assert written_at(server, "backup", "natsops-locks") - refreshed > expiry
    assert [one["stream"] for one in after["streams"]] == ["PLAIN"], "the lock's own bucket is not backed up"
    assert run_module("jetstream_account_backup", backup(server, path))["changed"] is False
    checked = run_module("jetstream_backup_info", {"path": str(path), "verify": "quick"})
    assert {one["valid"] for one in checked["backups"]} == {True}, checked


def test_check_mode_takes_no_lock_and_makes_no_bucket(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    make_streams(server, ["PLAIN"])
    predicted = run_module("jetstream_account_backup", backup(server, tmp_path / "APP"), check=True)
    assert predicted["changed"] is True, predicted
    listed = run_module("jetstream_account_backup", {**backup(server, tmp_path / "APP"), "lock": "file"}, check=True)
    assert [one["stream"] for one in listed["streams"]] == ["PLAIN"]


@pytest.mark.parametrize(
    ("option", "value", "text"),
    [
        ("lock_expiry", 1, "lock_expiry.*least 3"),
        ("lock_wait", -1, "lock_wait.*least 0"),
        ("lock_bucket", "a b", "a b.*bucket name"),
        ("lock_key", "a b", "lock_key.*a b"),
    ],
)
def test_wrong_options_are_refused(stocked: Server, tmp_path: Path, option: str, value: Any, text: str) -> None:
    result = run_module("jetstream_account_backup", backup(stocked, tmp_path / "APP", **{option: value}))
    assert (result["failed"], result["error"]) == (True, "invalid_options")
    assert re.search(text, result["msg"])
    assert not (tmp_path / "APP").exists()


def test_the_documented_permissions_are_enough(make_server: MakeServer, tmp_path: Path) -> None:
    page = (CHECKOUT / "docs" / "permissions.md").read_text(encoding="utf-8")
    own, _heading, rest = page.partition("## Distributed lock")
    lock = rest.partition("\n#")[0]
    subjects = [
        *(row.split("`")[1] for row in own.splitlines() if row.startswith("| `$JS") and row.split("|")[3] == " yes "),
        *(row.split("`")[1] for row in lock.splitlines() if row.startswith("| `$")),
    ]
    assert "$KV.natsops-locks.backup" in subjects
    permissions = {"publish": {"allow": subjects}, "subscribe": {"allow": ["_INBOX.>"]}}
    users = (
        User("backup", permissions=permissions),
        User("lockless", permissions={**permissions, "publish": {"allow": subjects[:-1]}}),
    )
    server = make_server(users=users)
    make_streams(server, ["PLAIN"])
    args = {**server.connection("backup"), "path": str(tmp_path / "APP"), "lock": "kv"}
    for changed in (True, False):
        result = run_module("jetstream_account_backup", args)
        assert result.get("changed") is changed, result
    denied = run_module("jetstream_account_backup", {**args, **server.connection("lockless")})
    assert denied["error"] == "permission_denied"
    assert "$KV.natsops-locks.backup" in denied["msg"]


@pytest.mark.parametrize(
    "limits",
    [
        {"max_bytes_required": True},
        {"max_bytes_required": True, "disk_max_stream_bytes": 200_000, "disk_storage": 300_000},
    ],
    ids=["a bound", "a small bound"],
)
async def test_in_an_account_that_demands_bounds(
    make_server: MakeServer, limits: dict[str, Any], tmp_path: Path
) -> None:
    server = make_server(auth="jwt", accounts={"APP": {"limits": limits}})
    refused = oracle.request(server, "STREAM.CREATE.FREE", {"name": "FREE", "subjects": ["free"]})
    assert refused["error"]["err_code"] == 10113
    arguments = {**server.connection(), "path": str(tmp_path / "APP"), "lock": "kv"}
    result = await asyncio.to_thread(run_module, "jetstream_account_backup", arguments)
    assert not result.get("failed"), result["msg"]
    bucket = await asyncio.to_thread(oracle.stream_info, server, "KV_natsops-locks")
    assert 0 < bucket["config"]["max_bytes"] <= 200_000
    again = await asyncio.to_thread(run_module, "jetstream_account_backup", arguments)
    assert not again.get("failed"), again["msg"]
