# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A V2 snapshot that is sent as V1 gives the same stream. A plain client compares two servers, one for each way."""

import json
import random
import re
import shutil
import time

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import format_ns
from ansible_collections.natsops.jetstream.plugins.module_utils._restore import shortcut
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check.engine import accelerated
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.reader import open_snapshot
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.scanner import batch_of
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.writer import V2Writer

from bench.small_messages import BUCKET
from integration import converting as prelude
from integration import rounds
from integration.converting import converting
from integration.expect import backed_up, data_of, fails, run_here, works
from integration.restore.test_deferred_digest import record
from servers import User, bulk, oracle
from servers.ansible import ModuleProcess
from servers.server import wait_for

pytestmark = pytest.mark.min_server("2.15.3")
HOUR, MIB = 3600 * 10**9, 1 << 20
LATER = "2100-01-01T00:00:00Z"
# Their acknowledgements stay pending for the whole test.
PULL = {"ack_policy": "explicit", "ack_wait": HOUR}


def fill(server, count=40, name="S", **config):
    rounds.create_stream(server, name, **config)
    bulk.publish(server, (f"{name}.{number % 4}" for number in range(count)))


def consumer(server, name, stream="S", *, durable=True, **config):
    own = {"name": name, **({"durable_name": name} if durable else {}), **PULL, **config}
    oracle.ask(server, f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": own})


def send(server, subject, data=b"x", **headers):
    """Publish, and return the acknowledgement or the error."""

    async def request():
        client = await oracle.connect(server)
        try:
            named = {f"Nats-{key.replace('_', '-')}": value for key, value in headers.items()}
            return json.loads((await client.request(subject, data, timeout=10, headers=named or None)).data or "{}")
        finally:
            await client.close()

    return oracle.run(request())


def respond(server, name, *responses):
    """Take a message for each response. An empty one leaves it pending."""

    async def work():
        client = await oracle.connect(server)
        inbox = await client.subscribe(client.new_inbox())
        for response in responses:
            await client.publish(f"$JS.API.CONSUMER.MSG.NEXT.S.{name}", b"1", reply=inbox.subject)
            message = await inbox.next_msg(10)
            if response:
                await client.request(message.reply, response, timeout=10)
        await client.close()

    oracle.run(work())


def delete(server, *sequences):
    for sequence in sequences:
        oracle.ask(server, "STREAM.MSG.DELETE.S", {"seq": sequence, "no_erase": True})


def with_gaps(server):
    fill(server, metadata={"owner": "shop"}, description="orders", max_msg_size=4096, deny_purge=False)
    oracle.ask(server, "STREAM.PURGE.S", {"seq": 4})
    delete(server, 7, 8, 20, 39, 40)


def with_ids(server):
    fill(server, duplicate_window=HOUR)
    for key in "abc":
        send(server, "S.id", Msg_Id=key)
    delete(server, 42)


def with_counters(server):
    rounds.create_stream(server, "S", allow_msg_counter=True)
    for number in range(9):
        send(server, f"S.{number % 2}", b"", Incr=f"+{number}")


def with_batches(server):
    fill(server, allow_atomic=True)
    for number in (1, 2, 3):
        send(server, "S.b", Batch_Id="b", Batch_Sequence=str(number), **({"Batch_Commit": "1"} if number == 3 else {}))


def with_limits(server):
    limits = {"max_msgs": 30, "max_msgs_per_subject": 9, "max_bytes": MIB, "max_age": HOUR}
    fill(server, first_seq=1000, allow_rollup_hdrs=True, allow_direct=True, **limits)
    send(server, "S.1", Rollup="sub")


def with_consumers(server):
    fill(server)
    consumer(server, "idle")
    consumer(server, "overtaken")
    respond(server, "overtaken", b"+ACK", b"")
    consumer(server, "straddling")
    respond(server, "straddling", b"+ACK", *[b""] * 6)
    oracle.ask(server, "STREAM.PURGE.S", {"seq": 5})
    consumer(server, "pending")
    respond(server, "pending", b"+ACK", b"", b"+ACK", b"-NAK", b"", b"+ACK")
    consumer(server, "given_up", max_deliver=2)
    respond(server, "given_up", b"", b"-NAK", b"-NAK", b"+ACK")
    consumer(server, "paused")
    respond(server, "paused", b"+ACK")
    oracle.ask(server, "CONSUMER.PAUSE.S.paused", {"pause_until": LATER})
    consumer(server, "ephemeral", durable=False, inactive_threshold=HOUR)
    respond(server, "ephemeral", b"+ACK", b"")
    consumer(server, "filtered", filter_subjects=["S.1", "S.2"], metadata={"team": "a"})
    respond(server, "filtered", b"+ACK", b"")
    consumer(server, "pushed", deliver_subject="nobody")
    consumer(server, "pinned", priority_groups=["g"], priority_policy="pinned_client")
    for policy in ("new", "last", "last_per_subject"):
        consumer(server, policy, deliver_policy=policy, filter_subject="S.>")
    for start in (2, 20, 90):
        consumer(server, f"from_{start}", deliver_policy="by_start_sequence", opt_start_seq=start)
    consumer(server, "timed", deliver_policy="by_start_time", opt_start_time="2020-01-01T00:00:00Z")
    bulk.publish(server, ["S.1", "S.3"])


def sealed(server):
    fill(server)
    oracle.ask(server, "STREAM.UPDATE.S", {**oracle.stream_info(server, "S")["config"], "sealed": True})


def look(server):
    found = oracle.picture(server)
    for name, stream in found.items():
        stream["state"] = oracle.stream_info(server, name)["state"]
    usage = oracle.ask(server, "INFO")
    return {**found, "usage": {key: usage[key] for key in ("storage", "reserved_storage", "streams")}}


def go_on(server, name):
    """What an application gets that publishes and consumes."""
    prefix = "$KV.users" if name.startswith("KV_") else "S"
    found = [send(server, f"{prefix}.id", Expected_Last_Msg_Id="c")]
    found += [send(server, f"{prefix}.id", Msg_Id=key) for key in "abc"]
    found += [
        send(server, f"{prefix}.1", b"", Incr="+1"),
        send(server, f"{prefix}.1", Expected_Last_Subject_Sequence="1"),
    ]
    for one, info in sorted(oracle.consumers(server, name).items()):
        if not {"deliver_subject", "priority_groups", "pause_until"} & info["config"].keys():
            found.append({one: rounds.take(server, name, one, 100)})
    return found


def restore(server, path, wanted=True, **options):
    """The result without what differs between any two runs, and the format of each transfer."""
    with converting(wanted) as formats:
        result = works("jetstream_stream_restore", {**server.connection(), "path": str(path), **options})
    warnings = [(one["code"], one["cause"], one["consumer"]) for one in result["warning_details"]]
    return (result["status"], result["messages"], result.get("selected"), warnings), formats


def compare_both_ways(servers, path, tmp_path, name="S", **options):
    began = time.time_ns()
    (plain, sent), (converted, formats) = (
        restore(server, path, wanted, **options) for server, wanted in zip(servers, (False, True), strict=True)
    )
    assert (sent, formats) == (["V2"], ["converted"])
    assert converted == plain
    assert oracle.compare(*map(look, servers)) == []
    created = [oracle.stream_info(server, name)["created"] for server in servers]
    assert min(map(oracle.parse_time, created)) > began
    for number, server in enumerate(servers):
        assert restore(server, path, **options)[1] == []
        backed_up(server, name, tmp_path / f"next{number}")
        shutil.copytree(path, tmp_path / f"old{number}")
        server.restart()
    assert [oracle.stream_info(server, name)["created"] for server in servers] == created
    assert oracle.compare(*map(look, servers)) == []
    assert go_on(servers[0], name) == go_on(servers[1], name)
    # One chain began after the restore, and the other before it.
    own, old = (
        [next_backup(server, tmp_path / f"{chain}{number}", name) for number, server in enumerate(servers)]
        for chain in ("next", "old")
    )
    assert (own[1], old[1]) == (own[0], old[0])
    assert (own[1]["error"], own[1]["full_reason"]) == (None, "")


def next_backup(server, path, name):
    options = {**server.connection(), "stream": name, "path": str(path), "mode": "incremental"}
    result = run_here("jetstream_stream_backup", options)
    found = {key: result.get(key) for key in ("status", "error", "new_messages", "warning_kinds")}
    return {**found, "full_reason": re.sub(r"\d", "", result.get("full_reason") or "")}


@pytest.fixture
def server(make_server):
    return make_server()


@pytest.fixture
def pair(make_server):
    return make_server(), make_server()


def lost(server, path, name="S"):
    backed_up(server, name, path)
    rounds.delete_all(server)
    return path


@pytest.mark.parametrize(
    "make", [with_gaps, with_ids, with_counters, with_batches, with_limits, with_consumers, sealed]
)
def test_both_ways_give_the_same_stream(pair, tmp_path, make):
    make(pair[0])
    compare_both_ways(pair, lost(pair[0], tmp_path / "backup"), tmp_path)


@pytest.mark.parametrize("make", [with_ids, with_consumers])
def test_the_converted_stream_has_what_the_lost_one_had(pair, tmp_path, make):
    make(pair[0])
    assert restore(pair[1], backed_up(pair[0], "S", tmp_path / "backup"))[1] == ["converted"]
    assert oracle.dump(pair[1], "S") == oracle.dump(pair[0], "S")
    assert send(pair[1], "S.id", Msg_Id="a") == send(pair[0], "S.id", Msg_Id="a")


@pytest.mark.parametrize(
    "options",
    [{"until": 9}, {"since": 12}, {"exclude_subjects": ["S.1"]}, {"config": {"max_msgs_per_subject": 50}}],
    ids=lambda one: next(iter(one)),
)
@pytest.mark.parametrize("chained", [False, True])
def test_a_rewritten_backup_is_the_same_both_ways(pair, tmp_path, options, chained):
    with_consumers(pair[0])
    path = backed_up(pair[0], "S", tmp_path / "backup")
    if chained:
        bulk.publish(pair[0], ["S.2"] * 5)
        delete(pair[0], 15, 47)
        backed_up(pair[0], "S", path, mode="incremental")
    rounds.delete_all(pair[0])
    compare_both_ways(pair, path, tmp_path, **options)


@pytest.mark.parametrize("expired", [3, 8, 42])
def test_messages_expire_alike(pair, tmp_path, expired):
    """From V1, a server removes them before it has loaded the consumers that wait for them."""
    with_consumers(pair[0])
    path = lost(pair[0], tmp_path / "backup")
    snapshot = open_snapshot(data_of(path))
    aged = [one._replace(time_ns=one.time_ns - 2 * HOUR * (one.sequence < 5 + expired)) for one in snapshot.messages()]
    with open(data_of(path), "wb") as file:
        edited = V2Writer(file, snapshot.consumers, time.time_ns())
        edited.batch(batch_of(aged))
        times = {"first_ts": format_ns(aged[0].time_ns), "last_ts": format_ns(aged[-1].time_ns)}
        edited.finish({**snapshot.state, **times}, snapshot.consumers)
    (path / "manifest.json").unlink()
    content = json.loads((path / "backup.json").read_text())
    (path / "backup.json").write_text(json.dumps({**content, "state": content["state"] | times}))
    for server, wanted in zip(pair, (False, True), strict=True):
        assert restore(server, path, wanted, config={"max_age": HOUR})[1] == ["converted" if wanted else "V2"]
        wait_for(lambda server=server: rounds.messages(server, "S") == len(aged[expired:]), 30, "the expiry")
    # Consumers notice by a timer that their pending messages are gone.
    wait_for(lambda: look(pair[0]) == look(pair[1]), 30, "equal consumers")
    assert go_on(pair[0], "S") == go_on(pair[1], "S")


def test_a_merge_is_the_same_both_ways(pair, tmp_path):
    with_consumers(pair[0])
    path = backed_up(pair[0], "S", tmp_path / "backup")
    oracle.ask(pair[0], "STREAM.PURGE.S")
    bulk.publish(pair[0], ["S.2"] * 5)
    for server in pair:
        server.stop()
    shutil.rmtree(pair[1].store)
    shutil.copytree(pair[0].store, pair[1].store)
    for server, wanted in zip(pair, (False, True), strict=True):
        server.start()
        own = shutil.copytree(path, tmp_path / f"own{wanted}")
        formats = restore(server, own, wanted, on_conflict="merge", safety_path=str(tmp_path / f"safety{wanted}"))[1]
        assert formats == ["converted" if wanted else "V2"]
    assert len(oracle.dump(pair[1], "S")) == 43
    assert oracle.compare(*map(look, pair)) == []
    assert go_on(pair[0], "S") == go_on(pair[1], "S")


@pytest.mark.slow
@pytest.mark.parametrize("version", ["2.15.3", "2.15.4"])
def test_an_aged_bucket_is_converted_without_being_asked(make_server, tmp_path, version):
    """It has many blocks, and one key has left a gap that no block may span."""
    assert accelerated() is not None, "numba is not installed"
    pair, name, count = [make_server(version=version) for _one in "12"], BUCKET["name"], shortcut._WORTH_LOADING
    oracle.ask(pair[0], f"STREAM.CREATE.{name}", BUCKET)
    keys = [*range(count), *[0] * 110_000, *random.Random(1).sample(range(count), count // 4)]
    bulk.publish(pair[0], (f"$KV.users.{key}" for key in keys), bulk.reading)
    path = lost(pair[0], tmp_path / "backup", name)
    assert [restore(*way)[1] for way in ((pair[0], path, False), (pair[1], path, None))] == [["V2"], ["converted"]]
    pair[1].kill()
    pair[1].start()
    assert oracle.compare(*map(look, pair)) == []


async def acknowledge(server, subject):
    client = await oracle.connect(server)
    await client.request(subject, b"+ACK", timeout=10)
    await client.close()


def given_up_at_the_floor(server):
    fill(server)
    consumer(server, "C", max_deliver=2)
    respond(server, "C", b"", b"-NAK", b"-NAK", b"")
    oracle.run(acknowledge(server, "$JS.ACK.S.C.1.1.1.1.0"))
    found = oracle.consumers(server, "S")["C"]
    assert (found["ack_floor"]["stream_seq"], found["num_redelivered"]) == (2, 1)


def in_memory(server):
    fill(server)
    consumer(server, "C", durable=False, mem_storage=True, inactive_threshold=HOUR)


def copying(**config):
    def make(server):
        fill(server, name="ORIGIN")
        rounds.create_stream(server, "S", **config)
        wait_for(lambda: rounds.messages(server, "S") == 40, 30, "the copy")

    return make


def queued(retention):
    def make(server):
        rounds.create_stream(server, "S", retention=retention)
        consumer(server, "C")
        bulk.publish(server, ["S.a"] * 9)

    return make


DIFFERENT = {
    "memory": (lambda server: fill(server, storage="memory"), {}),
    "ttl": (lambda server: fill(server, allow_msg_ttl=True, subject_delete_marker_ttl=HOUR), {}),
    "schedules": (lambda server: fill(server, allow_msg_schedules=True), {}),
    "workqueue": (queued("workqueue"), {}),
    "interest": (queued("interest"), {}),
    "mirror": (copying(mirror={"name": "ORIGIN"}), {}),
    "sources": (copying(sources=[{"name": "ORIGIN"}]), {}),
    "consumer in memory": (in_memory, {}),
    "given up at the floor": (given_up_at_the_floor, {}),
    "lower max_msgs": (fill, {"config": {"max_msgs": 10}}),
    "lower max_bytes": (fill, {"config": {"max_bytes": 2000}}),
}


@pytest.mark.parametrize("case", DIFFERENT)
def test_v2_is_sent_where_the_formats_differ(server, tmp_path, case):
    make, options = DIFFERENT[case]
    make(server)
    path = backed_up(server, "S", tmp_path / "backup")
    rounds.delete(server, ["S"])
    assert restore(server, path, **options)[1] == ["V2"]


def disk_usage(server):
    return sum(one.stat().st_size for one in server.store.rglob("*.blk"))


def test_a_compressed_stream_stays_compressed(pair, tmp_path):
    # A real conversion starts with the kernels. This forced one would compile them while the server waits for data.
    assert accelerated() is not None, "numba is not installed"
    rounds.create_stream(pair[0], "S", compression="s2")
    bulk.publish(pair[0], (f"S.{number % 4}" for number in range(9000)), lambda rng: rng.randbytes(8) * 500)
    compare_both_ways(pair, lost(pair[0], tmp_path / "backup"), tmp_path)
    # The last block, which has 4 MiB, is not compressed.
    assert disk_usage(pair[1]) < 6 * MIB
    for server in pair:
        oracle.ask(server, "STREAM.MSG.DELETE.S", {"seq": 2000})
        oracle.ask(server, "STREAM.PURGE.S", {"seq": 500})
        server.kill()
        server.start()
    first, second = ([(one.seq, one.sha256) for one in oracle.dump(server, "S")] for server in pair)
    assert first == second
    assert len(second) > 8500


@pytest.mark.parametrize(
    ("version", "cipher", "most"), [("2.15.4", None, 6), ("2.15.4", "aes", 40), ("2.10.29", "aes", 40)]
)
def test_a_merged_bucket_keeps_its_compression(make_server, tmp_path, version, cipher, most):
    """A merge sends V1. An encrypted store decompresses its blocks, and one of 2.10 would lose compressed ones."""
    server, config = make_server(version=version, encryption=cipher), {**BUCKET, "compression": "s2"}
    oracle.ask(server, "STREAM.CREATE.KV_users", config)
    bulk.publish(server, (f"$KV.users.{key}" for key in range(9000)), lambda rng: rng.randbytes(8) * 500)
    before, path = oracle.dump(server, "KV_users"), lost(server, tmp_path / "backup", "KV_users")
    oracle.ask(server, "STREAM.CREATE.KV_users", config)
    bulk.publish(server, ["$KV.users.new"])
    assert restore(server, path, on_conflict="merge", safety_path=str(tmp_path / "safety"))[1] == ["V1"]
    server.restart()
    assert oracle.dump(server, "KV_users")[:-1] == before
    assert disk_usage(server) < most * MIB


def test_lower_limits_of_subjects_leave_the_same_messages(pair, tmp_path):
    fill(pair[0])
    compare_both_ways(pair, lost(pair[0], tmp_path / "backup"), tmp_path, config={"max_msgs_per_subject": 3})


def test_a_cluster_gets_v2(make_cluster, tmp_path):
    fill(cluster := make_cluster())
    assert restore(cluster, lost(cluster, tmp_path / "backup"))[1] == ["V2"]


@pytest.mark.parametrize("cipher", ["aes", "chacha"])
def test_no_plain_text_reaches_an_encrypted_store(make_server, tmp_path, cipher):
    fill(server := make_server(encryption=cipher))
    before = look(server)
    assert restore(server, lost(server, tmp_path / "backup"))[1] == ["V2"]
    assert look(server) == before


@pytest.mark.parametrize("user", ["unprobed", "app"], ids=["no permission", "no quota"])
def test_v2_is_sent_without_a_probe(make_server, tmp_path, user):
    """V1 needs room on top of `max_bytes`."""
    unprobed = User("unprobed", permissions={"publish": {"deny": ["$JS.API.STREAM.CREATE.*"]}})
    server = make_server(users=(unprobed,), accounts={"APP": {"jetstream": {"max_file": MIB}}})
    fill(server, max_bytes=MIB if user == "app" else -1)
    before = look(server)
    assert restore(server, lost(server, tmp_path / "backup"), **server.connection(user))[1] == ["V2"]
    assert look(server) == before
    assert "resource limits exceeded" not in server.log()


def test_a_stream_is_replaced_beside_its_reservation(server, tmp_path):
    with_gaps(server)
    before, path = oracle.picture(server), backed_up(server, "S", tmp_path / "backup")
    send(server, "S.new")
    assert restore(server, path, on_conflict="replace", safety_path=str(tmp_path / "safety"))[1] == ["converted"]
    assert oracle.picture(server) == before


def test_a_server_that_another_account_has_filled_refuses_the_stream(make_server, tmp_path):
    """It would take V1, exceed its limit, and then reject the messages of all accounts."""
    fill(source := make_server(), 3000)
    path, server = backed_up(source, "S", tmp_path / "backup"), make_server(max_file=MIB)
    oracle.ask(server, "STREAM.CREATE.FULL", {"name": "FULL"}, "other")

    async def occupy():
        client = await oracle.connect(server, "other")
        await oracle.store(client, "FULL", bytes(700_000))
        await client.close()

    oracle.run(occupy())
    with converting() as formats:
        fails("jetstream_stream_restore", {**server.connection(), "path": str(path)}, "insufficient_resources")
    assert set(formats) == {"V2"}
    assert oracle.stream_names(server) == []


def test_a_late_time_to_live_starts_the_transfer_again(server, tmp_path):
    """A stream can have such headers without `allow_msg_ttl`, for example after it has sourced them."""
    fill(server, 30_000, allow_msg_ttl=True)
    send(server, "S.late", TTL="never")
    before, path = oracle.dump(server, "S"), lost(server, tmp_path / "backup")
    (path / "manifest.json").unlink()
    content = json.loads((path / "backup.json").read_text())
    (path / "backup.json").write_text(json.dumps({**content, "config": content["config"] | {"allow_msg_ttl": False}}))
    assert restore(server, path)[1] == ["converted", "V2"]
    assert oracle.dump(server, "S") == before


def test_v2_follows_if_the_server_refuses_v1(make_server, tmp_path, monkeypatch):
    """The reservation of another stream takes the room after the probes."""
    fill(server := make_server(max_file=3 * MIB), 3000, max_bytes=MIB)
    before, path = oracle.dump(server, "S"), lost(server, tmp_path / "backup")
    probe = shortcut._is_unencrypted

    async def and_reserve(js, job):
        found = await probe(js, job)
        rounds.create_stream(server, "OTHER", max_bytes=2 * MIB)
        return found

    monkeypatch.setattr(shortcut, "_is_unencrypted", and_reserve)
    assert restore(server, path)[1] == ["converted", "V2"]
    assert oracle.dump(server, "S") == before


def test_a_wrong_digest_leaves_no_stream(server, tmp_path):
    """The CRC-32C matches, so the damage shows only when most of the snapshot is sent."""
    rounds.create_stream(server, "S")
    bulk.publish(server, ["S.a"] * 50_000, lambda rng: rng.randbytes(400))
    record(path := lost(server, tmp_path / "backup"), sha256="0" * 64)
    with converting() as formats:
        fails("jetstream_stream_restore", {**server.connection(), "path": str(path)}, "backup_invalid", "SHA-256")
    assert formats == ["converted"]
    assert oracle.stream_names(server) == []
    assert "Completed restore" not in "".join(line for line in server.log().splitlines() if "'APP > S'" in line)


KILLING = """
import os, runpy, sys
runpy.run_path({prelude!r}, run_name="__main__")
from {package} import send
from {package}.preflight import probe_restore
calls, original = [], {function}

async def killing(*arguments):
    calls.append(arguments)
    if len(calls) == {call}:
        os.kill(os.getpid(), 9)
    await original(*arguments)

{function} = killing
"""


@pytest.mark.parametrize(
    ("function", "call"),
    [("probe_restore.discard_probe", 1), ("probe_restore.discard_probe", 2), ("send.Sender._publish", 2)],
)
def test_the_next_run_finishes_a_killed_one(server, tmp_path, function, call):
    fill(server, 900)
    before, path = look(server), lost(server, tmp_path / "backup")
    code = KILLING.format(prelude=prelude.__file__, package=shortcut.__package__, function=function, call=call)
    (tmp_path / "killing.py").write_text(code)
    options = {**server.connection(), "path": str(path), "chunk_size": 1024}
    killed = ModuleProcess("jetstream_stream_restore", options, env={"NATSOPS_PRELUDE": str(tmp_path / "killing.py")})
    killed.process.communicate(timeout=120)
    assert killed.process.returncode == -9
    assert restore(server, path)[1] == ["converted"]
    assert look(server) == before


@pytest.mark.parametrize(("config", "expected"), [({}, "converted"), ({"allow_msg_ttl": True}, "V2")])
def test_a_drill_sends_what_the_restore_would(server, tmp_path, config, expected):
    fill(server, **config)
    options = {"path": str(backed_up(server, "S", tmp_path / "backup")), "server_binary": str(server.program)}
    with converting() as formats:
        assert works("jetstream_backup_drill", options)["streams"][0]["identical"]
    assert formats == [expected]
