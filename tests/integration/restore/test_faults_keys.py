# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_kv_restore with lost answers, kills, clusters, other domains and accounts, and few permissions."""

from __future__ import annotations

import asyncio
import json
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from integration.buckets import MODULE, Bucket, before_the_writes, statuses
from integration.expect import NEVER, fails, works
from servers import PASSWORD, Options, Server, User, wait_for
from servers.ansible import ModuleProcess, run_module
from servers.process import free_ports
from servers.proxy import Proxy

DOCUMENT = (Path(__file__).resolve().parents[3] / "docs" / "permissions.md").read_text(encoding="utf-8")


def link_to(port):
    return {"leafnodes": {"remotes": [{"url": f"nats-leaf://app:{PASSWORD}@127.0.0.1:{port}", "account": "APP"}]}}


def spoilt(server, home, keys, size=1, **config):
    """A bucket with a long history whose keys were all overwritten after its backup, and their values before."""
    bucket = Bucket(server, home, "cfg", 10, **config)
    then = {f"k{number:05}": (b"%d" % number).ljust(size) for number in range(keys)}
    bucket.write(then)
    bucket.back_up()
    bucket.write(dict.fromkeys(then, b"bad"))
    return bucket, then


@pytest.mark.parametrize(
    "fault", ["answers and connection", "requests and connection", pytest.param("answers", marks=pytest.mark.slow)]
)
def test_what_is_lost_on_the_way_is_written_once_and_is_no_conflict(make_server, tmp_path, fault):
    server = make_server()
    bucket, then = spoilt(server, tmp_path, 20)
    bucket.put(new="1")
    with Proxy(server.port) as proxy, ThreadPoolExecutor(1) as pool:
        done = []

        def end_it():
            if fault.startswith("answers"):
                wait_for(lambda: bucket.last_seq == 62, 20, "the writes")
            if fault == "answers":
                sent = proxy.forwarded("up")
                wait_for(lambda: proxy.forwarded("up") > sent, 20, "the time-out")
            else:
                proxy.cut(refuse=False)
            proxy.resume()

        def stall():
            proxy.stall("down" if fault.startswith("answers") else "up")
            done.append(pool.submit(end_it))

        with before_the_writes(stall):
            result = works(MODULE, bucket.arguments(servers=[proxy.url], prune=True, request_timeout=2))
        done[0].result()
    assert statuses(result) == {**dict.fromkeys(then, "restored"), "new": "deleted"}
    assert (bucket.raw(), bucket.last_seq, result["warning_kinds"]) == (then, 62, [])


def test_a_connection_that_is_lost_while_the_bucket_is_read(make_server, tmp_path):
    server = make_server()
    bucket, then = spoilt(server, tmp_path, 30, size=200_000)
    with Proxy(server.port) as proxy, ThreadPoolExecutor(1) as pool:

        def cut():
            wait_for(lambda: proxy.stalled, 20, "a part of the bucket")
            proxy.cut(refuse=False)
            proxy.resume()

        proxy.stall_after(3_000_000)
        done = pool.submit(cut)
        result = works(MODULE, bucket.arguments(servers=[proxy.url], safety_backup=False))
        done.result()
    assert (result["summary"]["restored"], bucket.raw(), bucket.last_seq) == (30, then, 90)


@pytest.mark.parametrize("end", ["killed", pytest.param("cut off", marks=pytest.mark.slow)])
def test_a_run_that_ends_half_way_is_finished_by_the_next(make_server, tmp_path, end):
    server = make_server()
    bucket, then = spoilt(server, tmp_path, 600, size=100)
    (tmp_path / "temp").mkdir()
    with Proxy(server.port) as proxy:
        proxy.stall_after(70_000, "up")  # in the second of three windows
        arguments = bucket.arguments(servers=[proxy.url], temp_path=tmp_path / "temp", connect_timeout=1)
        process = ModuleProcess(MODULE, arguments)
        wait_for(lambda: proxy.stalled, 30, "some writes")
        if end == "killed":
            process.kill()
        proxy.cut()
        if end == "cut off":
            failed = process.wait(60)
            assert (failed["error"], failed["changed"]) == ("connection_lost", True)
            assert 0 < failed["summary"]["restored"] <= bucket.last_seq - 1200
            assert Path(failed["safety_backup"]["path"]).is_dir()
    assert not list((tmp_path / "temp").iterdir())
    assert 0 < bucket.restore()["summary"]["restored"] < 600
    assert (bucket.raw(), bucket.last_seq) == (then, 1800)


def test_another_listener_that_answers_is_not_taken_for_the_server(make_server, tmp_path):
    bucket, then = spoilt(make_server(), tmp_path, 50)

    async def listen(client):
        async def answer(message):
            await message.respond(b"seen")

        await client.subscribe("$KV.cfg.>", cb=answer)
        await client.flush()
        return await asyncio.to_thread(run_module, MODULE, bucket.arguments())

    assert bucket.app(listen)["summary"]["restored"] == 50
    assert bucket.raw() == then


def test_no_update_of_a_running_application_is_lost(cluster, tmp_path):
    """Each of its writes comes after the run has begun, so none may be overwritten."""
    bucket = Bucket(cluster, tmp_path, "counted", 64, num_replicas=3)
    keys = [f"k{number}" for number in range(200)]
    bucket.write(dict.fromkeys(keys, b"good"))
    bucket.back_up()
    bucket.write(dict.fromkeys(keys, b"bad"))
    written = {}

    async def application(client):
        for key in keys[::2]:
            answer = await client.jetstream().publish(f"$KV.counted.{key}", b"theirs")
            written[key] = answer.seq

    with ThreadPoolExecutor(1) as pool:
        done = []
        with before_the_writes(lambda: done.append(pool.submit(bucket.app, application))):
            result = works(MODULE, bucket.arguments())
        done[0].result()
    assert bucket.raw() == {key: b"theirs" if key in written else b"good" for key in keys}
    assert {key for key, status in statuses(result).items() if status != "restored"} <= set(written)
    assert bucket.last_seq == 500 + result["summary"]["restored"]


@pytest.mark.slow
@pytest.mark.parametrize("connected", ["leader", "follower"])
def test_the_leader_dies_during_the_writes(make_cluster, tmp_path, connected):
    cluster = make_cluster()
    bucket, then = spoilt(cluster, tmp_path, 20_000, num_replicas=3)
    leader = cluster.stream_leader(bucket.stream)
    others = [one.url for one in cluster.running if one is not leader]
    servers = [leader.url, *others] if connected == "leader" else others
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(works, MODULE, bucket.arguments(servers=servers))
        wait_for(lambda: running.done() or bucket.last_seq > 41_000, NEVER, "some writes", 0.01)
        assert not running.done(), running.result()
        leader.kill()
        result = running.result()
    assert (result["summary"]["restored"], result["warning_kinds"]) == (20_000, [])
    assert (bucket.raw(), bucket.last_seq) == (then, 60_000)


@pytest.mark.parametrize(
    "own", [True, pytest.param(False, marks=pytest.mark.slow)], ids=["with a bucket of that name", "without JetStream"]
)
def test_a_bucket_in_another_domain(make_server, tmp_path, own):
    (port,) = free_ports(1)
    hub = make_server(domain="hub", extra={"leafnodes": {"listen": f"127.0.0.1:{port}"}})
    with Server(
        Options(version=hub.version, domain="leaf" if own else None, jetstream=own, extra=link_to(port)), name="far"
    ) as leaf:
        bucket, then = spoilt(hub, tmp_path, 6, size=900_000)
        near = Bucket(leaf, tmp_path) if own else None
        wait_for(lambda: hub.monitor("/leafz").get("leafs"), 15, "the link")
        with before_the_writes(lambda: bucket.write({"k00000": b"x" * 900_000})):
            result = works(MODULE, bucket.arguments(servers=[leaf.url], domain="hub"))
        assert (result["summary"]["restored"], result["summary"]["conflict"]) == (5, 1)
        assert bucket.raw() == {**then, "k00000": b"x" * 900_000}
        assert near is None or near.last_seq == 0


def test_a_bucket_of_another_account(make_server, tmp_path):
    """An import of the API carries questions and answers only: no consumer's messages, and no safety backup."""
    exports = [{"service": "$JS.API.>", "response_type": "stream"}, {"service": "$KV.>"}]
    imports = [
        {"service": {"account": "APP", "subject": "$JS.API.>"}, "to": "JS.app.API.>"},
        {"service": {"account": "APP", "subject": "$KV.>"}, "to": "JS.app.API.$KV.>"},
    ]
    server = make_server(accounts={"APP": {"exports": exports}, "OTHER": {"imports": imports}})
    bucket, then = spoilt(server, tmp_path, 2)
    context = {"url": server.url, "user": "other", "password": PASSWORD, "jetstream_api_prefix": "JS.app.API"}
    (tmp_path / "context.json").write_text(json.dumps(context))
    arguments = {"context": str(tmp_path / "context.json"), "path": str(bucket.path), "bucket": "cfg"}
    assert works(MODULE, {**arguments, "safety_backup": False})["summary"]["restored"] == 2
    assert bucket.raw() == then


def test_a_value_that_would_close_the_leafnode_is_not_read(make_server, tmp_path):
    (port,) = free_ports(1)
    hub = make_server(domain="hub", max_payload=4 << 20, extra={"leafnodes": {"listen": f"127.0.0.1:{port}"}})
    with Server(Options(version=hub.version, domain="leaf", extra=link_to(port)), name="far") as leaf:
        bucket, _then = spoilt(hub, tmp_path, 1, size=2 << 20)
        wait_for(lambda: hub.monitor("/leafz").get("leafs"), 15, "the link")
        fails(MODULE, bucket.arguments(servers=[leaf.url], domain="hub"), "answer_too_large", "Connect directly")
        assert "Leafnode connection closed" not in hub.log()


def test_the_documented_permissions_are_enough_and_each_is_missed_by_name(make_server, tmp_path):
    section = DOCUMENT.partition("### Key restores\n")[2].partition("\n#")[0]
    subjects = re.findall(r"^\| `(\S+)` \|", section, re.MULTILINE)

    def user(name, allowed):
        return User(name, permissions={"publish": {"allow": allowed}, "subscribe": {"allow": ["_INBOX.>"]}})

    lacking = [user(f"no{index}", [one for one in subjects if one != gone]) for index, gone in enumerate(subjects)]
    server = make_server(users=(user("all", subjects), *lacking))
    bucket, then = spoilt(server, tmp_path, 30, size=200_000)
    fails(MODULE, bucket.arguments(user="all"), "permission_denied", "safety backup")
    for index, gone in enumerate(subjects):
        with before_the_writes(lambda: bucket.write(dict.fromkeys(then, b"theirs"))):
            arguments = bucket.arguments(user=f"no{index}", safety_backup=False)
            result = fails(MODULE, arguments, "permission_denied")
        assert gone.rstrip(".*>").lower() in result["msg"].lower()
    with before_the_writes(lambda: bucket.put(k00000="theirs again")):
        assert works(MODULE, bucket.arguments(user="all", safety_backup=False))["summary"]["restored"] == 29
