# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""No answer closes a leafnode. The judge is the hub: it still has the connection that it had at the start."""

from __future__ import annotations

import base64
import contextlib
import json

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import TooLargeError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.listing import subject_pages
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.session import Session
from ansible_collections.natsops.jetstream.plugins.module_utils._store.jetstream import Bucket, Reader

from integration import rounds
from integration.site import mirror_kit
from servers import bulk, oracle
from servers.ansible import run_module
from servers.liar import Liar
from servers.sites import Sites

pytestmark = pytest.mark.lines
# A small limit keeps the lists short. The hub takes more than the leaf.
LIMIT = 100_000


def links(sites):
    hub = sites.origin.nodes[0] if hasattr(sites.origin, "nodes") else sites.origin
    return sorted(one["port"] for one in hub.monitor("/leafz")["leafs"])


@pytest.fixture(scope="module")
def joined(server_version):
    with Sites(server_version, standby={"max_payload": LIMIT}) as running:
        yield running


@pytest.fixture
def sites(joined):
    joined.wait_joined()
    before = links(joined)
    yield joined
    after = links(joined)
    for site in (joined.standby, joined.origin):
        rounds.delete_all(site)
    assert after == before, "the leafnode was closed"


def far(sites):
    return {**sites.standby.connection(), "domain": "A"}


def asked(sites, work):
    """What `work` returns for a client of the leaf that uses the hub's JetStream."""

    async def run():
        async with Session(make_options(far(sites))) as session:
            return await work(session.js)

    return oracle.run(run())


def stream(sites, name, *sizes, **config):
    rounds.ask_many(sites.origin, [(f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"], **config})])
    fill(sites, name, *sizes)


def fill(sites, name, *sizes):
    async def publish():
        client = await oracle.connect(sites.origin)
        for number, size in enumerate(sizes, 1):
            await client.publish(f"{name}.{number}", b"%d" % (number % 10) * size)
        await client.request(f"{name}.end", b"end", headers={"Kind": "last"}, timeout=30)
        await client.close()

    oracle.run(publish())


def stored(sites, name, sequence):
    """A message as the hub tells a plain client."""
    raw = oracle.request(sites.origin, f"STREAM.MSG.GET.{name}", {"seq": sequence})["message"]
    return raw["seq"], raw["subject"], raw["time"], *(base64.b64decode(raw.get(key, "")) for key in ("hdrs", "data"))


def fields(message):
    return message.sequence, message.subject, message.time, message.headers, message.data


def test_messages_of_every_size(sites):
    stream(sites, "S", 10, 90_000, LIMIT, 10, 900_000)
    rounds.publish(sites.origin, "S.headers", bytes(90_000), headers={"Nats-Msg-Size": "1"})
    oracle.request(sites.origin, "STREAM.MSG.DELETE.S", {"seq": 4})
    expected = {sequence: stored(sites, "S", sequence) for sequence in (1, 2, 3, 5, 6, 7)}

    async def read(js):
        for sequence, message in expected.items():
            assert fields(await js.message("S", sequence, payload=False)) == (*message[:4], b"")
            if sequence != 5:
                assert fields(await js.message("S", sequence)) == message
        assert [await js.message("S", 4), await js.message("S", 8), await js.message("S", last_of="S.4")] == [None] * 3
        assert fields(await js.message("S", last_of="S.2")) == expected[2]
        assert fields(await js.message("S", 2, next_of="S.3")) == expected[3]
        assert (await js.message("S", 4, next_of=">", payload=False)).sequence == 5
        with pytest.raises(TooLargeError, match="900000 bytes"):
            await js.message("S", 5)

    asked(sites, read)
    assert oracle.stream_info(sites.origin, "S")["state"]["consumer_count"] == 0


@pytest.mark.parametrize("retention", ["workqueue", "interest"])
def test_a_queue_is_read_only_if_its_messages_are_known_to_be_small(sites, retention):
    for name, config in (("FEW", {}), ("BOUND", {"max_msg_size": 40_000}), ("ANY", {"allow_direct": True})):
        stream(sites, name, retention=retention, **config)
        rounds.create_consumers(sites.origin, name, ["worker"])
    fill(sites, "FEW", 30_000)
    fill(sites, "BOUND", *[30_000] * 5)
    fill(sites, "ANY", LIMIT)
    before = oracle.stream_info(sites.origin, "ANY")["state"]

    async def read(js):
        for name in ("FEW", "BOUND"):
            assert (await js.message(name, last_of=f"{name}.1")).data == b"1" * 30_000
        with pytest.raises(TooLargeError, match="work queue"):
            await js.message("ANY", before["first_seq"], payload=False)

    asked(sites, read)
    assert oracle.stream_info(sites.origin, "ANY")["state"] == before


def test_long_lists_of_deleted_messages_and_of_subjects(sites):
    stream(sites, "S", *[1] * 12_000, max_msgs_per_subject=1, first_seq=10**9)
    stream(sites, "QUEUE", *[1] * 12_000, max_msgs_per_subject=1, first_seq=10**9, retention="workqueue")
    for name in ("S", "QUEUE"):
        rounds.publish(sites.origin, f"{name}.last", b"stays")
        fill(sites, name, *[1] * 12_000)
        fill(sites, name, *[1] * 12_000)
    whole = oracle.request(sites.origin, "STREAM.INFO.S", {"deleted_details": True, "subjects_filter": ">"})["state"]
    assert min(len(json.dumps(whole[key], separators=(",", ":"))) for key in ("deleted", "subjects")) > LIMIT

    async def read(js):
        assert (await js.stream_info("S", deleted=True)).state["deleted"] == whole["deleted"]
        assert [page async for page in subject_pages(js, "S", ">", "S")] == [whole["subjects"]]
        assert [page async for page in subject_pages(js, "QUEUE", "QUEUE.7", "S")] == [{"QUEUE.7": 1}]
        with pytest.raises(TooLargeError):
            await js.stream_info("QUEUE", deleted=True)
        with pytest.raises(TooLargeError):
            _pages = [page async for page in subject_pages(js, "QUEUE", ">", "QUEUE")]

    asked(sites, read)


@pytest.mark.parametrize("size", [10, 20_000])
def test_lists_of_streams_and_consumers(sites, size):
    names, metadata = [f"N{number}" for number in range(8)], {"note": "x" * size}
    rounds.create_streams(sites.origin, names, metadata=metadata)
    rounds.create_consumers(sites.origin, "N0", names, metadata=metadata)

    async def read(js):
        for _time in range(2):
            for listing in (await js.streams(), await js.consumers("N0")):
                found = {one.name: one.config["metadata"]["note"] for one in listing.items}
                assert (found, listing.missing) == (dict.fromkeys(names, "x" * size), ())

    asked(sites, read)


@pytest.mark.parametrize(
    ("config", "size", "new"),
    [
        ({}, 90_000, 2),
        ({"allow_direct": True}, LIMIT, 2),
        ({"retention": "workqueue"}, 100, 2),
        ({"retention": "workqueue", "allow_direct": True}, LIMIT, None),
        ({}, 900_000, None),
    ],
)
def test_increments_and_their_restore(sites, tmp_path, config, size, new):
    stream(sites, "S", *[size] * 10, **config)
    backup = {**far(sites), "path": str(tmp_path / "S"), "stream": "S", "mode": "incremental"}
    assert run_module("jetstream_stream_backup", backup).get("status") == "transferred"
    fill(sites, "S", size)
    second = run_module("jetstream_stream_backup", backup)
    assert (second.get("status"), second.get("new_messages")) == ("transferred", new), second
    before = oracle.fetch(sites.origin, "S")
    rounds.delete_all(sites.origin)
    for expected in ("created", "unchanged"):
        restored = run_module("jetstream_stream_restore", {**far(sites), "path": str(tmp_path / "S")})
        assert restored.get("status") == expected, restored
    assert oracle.compare(before, oracle.fetch(sites.origin, "S")) == []


@pytest.mark.slow
def test_an_aged_bucket(sites, tmp_path):
    """Its list of deleted sequences exceeds the leafnode's max_payload."""
    stream(sites, "S", *[10] * 3000, max_msgs_per_subject=1, allow_direct=True)
    bulk.publish(sites.origin, ["S.beat"] * 45_000)
    own = {**far(sites), "path": str(tmp_path / "S")}
    for key, new in ((7, None), (8, 2), (9, 2)):
        bulk.publish(sites.origin, ["S.beat", f"S.{key}00"])
        oracle.ask(sites.origin, "STREAM.PURGE.S", {"filter": f"S.{key}"})
        done = run_module("jetstream_stream_backup", {**own, "stream": "S", "mode": "incremental"})
        assert (done.get("status"), done.get("new_messages")) == ("transferred", new), done
    before = oracle.dump(sites.origin, "S")
    rounds.delete_all(sites.origin)
    for expected in ("created", "unchanged"):
        restored = run_module("jetstream_stream_restore", own)
        assert (restored.get("status"), restored.get("warning_kinds")) == (expected, []), restored
    assert oracle.dump(sites.origin, "S") == before


def test_a_restore_compares_large_messages_and_goes_on_without_those_of_a_queue(sites, tmp_path):
    stream(sites, "S", LIMIT, LIMIT, max_msgs_per_subject=1)
    rounds.create_stream(sites.origin, "QUEUE", retention="workqueue", sources=[{"name": "S"}])
    rounds.wait_for(lambda: rounds.messages(sites.origin, "QUEUE") == 3, 30, "the copies")
    own = {**far(sites), "path": str(tmp_path / "S")}
    assert run_module("jetstream_stream_backup", {**own, "stream": "S"}).get("status") == "transferred"
    rounds.delete(sites.origin, ["S"])
    restored = run_module("jetstream_stream_restore", own)
    assert restored.get("status") == "created", restored
    fill(sites, "S", LIMIT)
    again = run_module("jetstream_stream_restore", own)
    assert (again.get("status"), again["warning_kinds"]) == ("unchanged", ["new_messages"]), again


@pytest.mark.parametrize(("chunk", "error"), [(90_000, None), (500_000, "answer_too_large")])
def test_an_object_store(sites, chunk, error):
    async def put():
        client = await oracle.connect(sites.origin)
        await client.jetstream().create_object_store("b")
        for _number in range(2):
            await client.request("$O.b.C.content", bytes(chunk))
        await client.close()

    async def read(js):
        bucket = Bucket(js, "b")
        assert await bucket.contents() == {"$O.b.C.content"}
        assert [len(one.data) for one in await Reader("$O.b.C.content").next(bucket, 8)] == [chunk] * 2

    oracle.run(put())
    with pytest.raises(TooLargeError) if error else contextlib.nullcontext():
        asked(sites, read)


@pytest.mark.parametrize("retention", ["limits", "workqueue"])
def test_sites_that_have_only_the_link(sites, tmp_path, retention):
    if retention == "workqueue" and sites.origin.line < (2, 14):
        retention = "interest"  # before 2.14, a work queue takes no mirror beside its worker
    stream(sites, "S", retention=retention)
    rounds.create_consumers(sites.origin, "S", ["worker"])
    fill(sites, "S", *[90_000] * 4)
    before = oracle.fetch(sites.origin, "S")
    options = sites.options(direct=False)
    made = run_module("jetstream_site_mirror", options)
    assert not made.get("failed"), made
    mirror_kit.wait_copied(sites, "S")
    seen = mirror_kit.info(sites, "S", direct=False)
    assert (seen["state"], seen["reason"]) == ("current", ""), seen
    switched = mirror_kit.run("switch", sites, direct=False, safety_path=str(tmp_path / "safety"))
    assert not switched.get("failed"), switched["msg"]
    assert oracle.stream_info(sites.standby, "S")["config"]["subjects"] == ["S.>"]
    assert oracle.compare(before, oracle.fetch(sites.standby, "S")) == []


@pytest.mark.slow
def test_two_clusters_with_the_usual_limit(server_version):
    with Sites(server_version, size=3) as clusters:
        before = links(clusters)
        stream(clusters, "S", 900_000, 10, 1 << 20, num_replicas=3)
        expected = [stored(clusters, "S", sequence) for sequence in (1, 2, 3, 4)]

        async def read(js):
            return [fields(await js.message("S", sequence)) for sequence in (1, 2, 3, 4)]

        assert asked(clusters, read) == expected
        assert links(clusters) == before


def test_a_negative_max_payload():
    with Liar({}, {"max_payload": -1}) as liar:
        result = run_module("jetstream_info", {"servers": [liar.url]})
    assert (result["error"], "max_payload is -1" in result["msg"]) == ("protocol_error", True), result
