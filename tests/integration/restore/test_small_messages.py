# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backups that are large enough for the compiled kernels, and for many batches. A plain client reads the results."""

import asyncio
import contextlib
import dataclasses
import json
import random

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import format_ns
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamInfo
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import inspect
from ansible_collections.natsops.jetstream.plugins.module_utils._sandbox.compare import read_and_compare
from ansible_collections.natsops.jetstream.plugins.module_utils._sandbox.readback import Readback, Wire
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check.engine import accelerated
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec import s2

from bench.small_messages import BUCKET, EVENTS, FORMATS
from integration.expect import backed_up, data_of, make_stream, publish, works
from servers import bulk, oracle
from servers.ansible import run_module
from servers.binaries import nats_server

pytestmark = pytest.mark.slow
NAME, KEYS = BUCKET["name"], 50_000


@pytest.fixture(params=FORMATS.values(), ids=FORMATS)
def server(request, make_server):
    assert accelerated() is not None, "numba is not installed"
    return make_server(version=request.param)


def put(server, keys):
    bulk.publish(server, (f"$KV.users.g{key % 7}.{key}" for key in keys))


@pytest.mark.parametrize("hidden", [(), ("numba", "cramjam")], ids=["accelerated", "plain"])
def test_every_rewrite_of_an_aged_bucket(server, tmp_path, hidden):
    (prelude := tmp_path / "prelude.py").write_text(f"import sys; sys.modules.update(dict.fromkeys({hidden}))")
    rng, path = random.Random(1), tmp_path / "backup"

    def run(module, **options):
        done = run_module(f"jetstream_{module}", {"path": str(path), **options}, env={"NATSOPS_PRELUDE": str(prelude)})
        assert not done.get("failed"), done
        return done

    def restored(**options):
        oracle.request(server, f"STREAM.DELETE.{NAME}")
        assert [run("stream_restore", **server.connection(), **options)["changed"] for _run in "12"] == [True, False]
        return oracle.dump(server, options.get("stream", NAME))

    oracle.ask(server, f"STREAM.CREATE.{NAME}", BUCKET)
    put(server, [*range(KEYS), *rng.sample(range(KEYS), KEYS // 4)])
    backed_up(server, NAME, path)
    put(server, rng.sample(range(KEYS), 500))
    backed_up(server, NAME, path, mode="incremental")
    before = oracle.dump(server, NAME)

    assert ("numba" in run("backup_info", verify="full")["backups"][0]["engine"]) == (not hidden)
    run("backup_drill", server_binary=str(nats_server(server.version)))
    assert restored() == before
    assert restored(until=before[-11].seq) == before[:-10]
    assert restored(exclude_subjects=["$KV.users.g3.*"]) == [one for one in before if ".g3." not in one.subject]
    renamed = [dataclasses.replace(one, subject=one.subject.replace("users", "customers")) for one in before]
    assert restored(stream="KV_customers") == renamed

    oracle.ask(server, f"STREAM.CREATE.{NAME}", BUCKET)
    put(server, range(0, KEYS + 1000, 100))
    live = {one.subject: dataclasses.replace(one, seq=one.seq + before[-1].seq) for one in oracle.dump(server, NAME)}
    run("stream_restore", **server.connection(), on_conflict="merge", safety_path=str(tmp_path / "safety"))
    assert oracle.dump(server, NAME) == [*(one for one in before if one.subject not in live), *live.values()]


@pytest.mark.parametrize("overwritten", [False, True])
def test_one_key_is_restored_without_reading_the_bucket(server, tmp_path, overwritten):
    def sent():
        return server.monitor("/varz")["out_msgs"]

    oracle.ask(server, f"STREAM.CREATE.{NAME}", BUCKET)
    put(server, range(5000))
    path = backed_up(server, NAME, tmp_path / "backup")
    publish(server, "$KV.users.other")
    before = oracle.dump(server, NAME)
    publish(server, before[7].subject, b"wrong")
    if overwritten:
        publish(server, "$KV.users.other")
    start = sent()
    options = {"path": str(path), "bucket": "users", "keys": ["g0.7", "*.8"], "safety_backup": False}
    done = works(
        "jetstream_kv_restore", {**server.connection(), **options, "before": format_ns(before[-1].time_ns + 1)}
    )
    assert sent() - start < 100
    assert done["moment"]["exact"] is not overwritten
    assert {one.subject: one.sha256 for one in oracle.dump(server, NAME)} == {one.subject: one.sha256 for one in before}


def test_incremental_and_consolidated_backups_are_compressed(server, nats_cli, tmp_path):
    oracle.ask(server, "STREAM.CREATE.EVENTS", EVENTS)
    bulk.publish(server, ["events.first"])
    path = backed_up(server, "EVENTS", tmp_path / "chain")
    bulk.publish(server, (f"events.type{number % 10}" for number in range(20_000)))
    backed_up(server, "EVENTS", path, mode="incremental")
    works("jetstream_backup_merge", {"path": str(path), "dest": str(tmp_path / "merged")})
    full = data_of(backed_up(server, "EVENTS", tmp_path / "full")).stat().st_size
    sizes = [one.stat().st_size for one in (path / "tail-00.s2", data_of(tmp_path / "merged"))]
    assert max(sizes) < 1.15 * full
    before = oracle.dump(server, "EVENTS")
    oracle.ask(server, "STREAM.DELETE.EVENTS")
    nats_cli.run(server, "stream", "restore", tmp_path / "merged")
    assert oracle.dump(server, "EVENTS") == before


@pytest.mark.parametrize("version", ["2.10.29", "2.12.15"])
def test_a_damaged_v1_record_does_not_take_its_neighbours_along(make_server, tmp_path, version):
    server = make_server(version=version)
    make_stream(server, "S", messages=9)
    before, path = oracle.dump(server, "S"), backed_up(server, "S", tmp_path / "backup")
    content = b"".join(map(s2.decode_frame, s2.frames_of(data_of(path))))
    data_of(path).write_bytes(s2.encode_stored(content.replace(b"S 2 ..", b"S 2 .!")))
    (path / "manifest.json").unlink()
    oracle.ask(server, "STREAM.DELETE.S")
    result = works("jetstream_stream_restore", {**server.connection(), "path": str(path), "until": 8})
    assert oracle.dump(server, "S") == [*before[:2], *before[3:8]]
    assert "backup_suspect" in [one["code"] for one in result["warning_details"]]


def test_a_drill_names_a_difference_at_the_start_of_a_long_stream(server, tmp_path):
    """It reads the stream a second time, and must not mix in deliveries of its first consumer."""
    oracle.ask(server, "STREAM.CREATE.EVENTS", EVENTS)
    bulk.publish(server, ["events.a"] * KEYS)
    backup = inspect(str(backed_up(server, "EVENTS", tmp_path / "backup")))
    info, login = StreamInfo.parse(oracle.stream_info(server, "EVENTS")), server.connection()
    oracle.ask(server, "STREAM.MSG.DELETE.EVENTS", {"seq": 5, "no_erase": True})
    with contextlib.closing(Wire(server.port, login["user"], login["password"])) as wire:
        reading = read_and_compare(backup, backup.data, Readback(wire), info, lambda: False)
    assert (reading.messages, reading.differences) == (KEYS - 1, ("message 5: not restored",))


def test_a_lost_key_is_merged_into_a_busy_aged_bucket(server, tmp_path):
    """It has over two million interior deletes, and its heartbeats never pause for a scan."""
    oracle.ask(server, f"STREAM.CREATE.{NAME}", BUCKET)
    put(server, range(KEYS))
    bulk.publish(server, ["$KV.users.beat"] * 2_000_100)
    path, before = backed_up(server, NAME, tmp_path / "backup"), oracle.dump(server, NAME)
    oracle.ask(server, f"STREAM.PURGE.{NAME}", {"filter": before[7].subject})
    options = {
        **server.connection(),
        "path": str(path),
        "on_conflict": "merge",
        "safety_path": str(tmp_path / "safety"),
    }

    async def merge():
        client = await oracle.connect(server)
        requests = await client.subscribe(f"$JS.API.STREAM.INFO.{NAME}")
        merging = asyncio.ensure_future(asyncio.to_thread(works, "jetstream_stream_restore", options))
        while not merging.done():
            await client.publish("$KV.users.beat", b"x")
            await asyncio.sleep(0.01)
        bodies = [json.loads((await requests.next_msg()).data or "{}") for _one in range(requests.pending_msgs)]
        await client.close()
        await merging
        return {one.get("subjects_filter") for one in bodies}

    filters = asyncio.run(merge())
    assert oracle.dump(server, NAME)[:-1] == before[:-1]
    assert before[7].subject in filters
    assert ">" not in filters
