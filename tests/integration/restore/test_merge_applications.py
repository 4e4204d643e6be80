# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Applications go on after a merge: their declarations, workers and readers. A plain client judges."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import datetime

import nats
import pytest
from nats.js.errors import KeyNotFoundError

from integration import rounds
from integration.expect import works
from integration.restore.test_merge import RESTORE, endpoint, scene  # noqa: F401  fixtures  # pylint: disable=unused-import
from integration.rounds import create_consumers

# ruff: noqa: F811


def warned(result, *codes):
    found = [one for one in result["warning_details"] if one["code"] in codes]
    return [(one["code"], one["consumer"], one["first_seq"], one["last_seq"]) for one in found]


def with_client(scene, work):
    async def run():
        login = scene.endpoint.connection()
        client = await nats.connect(list(scene.endpoint.urls), user=login["user"], password=login["password"])
        try:
            return await work(client.jetstream())
        finally:
            await client.close()

    return asyncio.run(run())


def test_the_application_declares_its_streams_and_buckets_again(scene):
    async def start(js):
        await js.add_stream(name="S", subjects=["S.>"], num_replicas=scene.replicas)
        keys = await js.create_key_value(bucket="B", replicas=scene.replicas, direct=True)
        return keys, await js.create_object_store("O", replicas=scene.replicas)

    async def write(js):
        keys, objects = await start(js)
        await js.publish("S.a", b"message")
        await keys.put("key", b"value")
        await objects.put("name", b"object")

    async def read(js):
        keys, objects = await start(js)
        return (await js.get_msg("S", 1)).data, (await keys.get("key")).value, (await objects.get("name")).data

    with_client(scene, write)
    for name in ("S", "KV_B", "OBJ_O"):
        scene.back_up(name)
        scene.purge(name)
        scene.merge(name)
    assert with_client(scene, read) == (b"message", b"value", b"object")


@pytest.mark.parametrize("increments", [0, 1])
def test_losses_are_named_if_backups_went_on_after_the_purge(scene, increments):
    scene.create()
    for _backup in range(1 + increments):
        scene.send(10)
        scene.back_up(mode="incremental")
    scene.send(3, word="never backed up")
    moment = datetime.datetime.now(datetime.UTC).isoformat()
    scene.send(2, word="never backed up")
    scene.purge()
    scene.send(5, word="new")
    scene.back_up(mode="incremental")
    end = 10 * (1 + increments)
    assert scene.merge(until=moment)["merge"]["lost_sequences"] == [[end + 1, end + 5]]


@pytest.mark.parametrize("before_backup", [60, 20])
def test_skipped_work_is_named_and_can_be_redelivered_later(scene, before_backup):
    scene.create()
    create_consumers(scene.endpoint, "S", ["W", "DONE"])
    create_consumers(scene.endpoint, "S", ["OTHER"], filter_subject="S.other")
    scene.send(100)
    scene.take("DONE", 100)
    scene.take("W", before_backup)
    scene.back_up()
    if before_backup < 60:
        scene.take("W", 60 - before_backup)
    scene.send(7, word="never backed up")
    scene.purge()
    scene.send(5, word="new")
    scene.take("W", 3)

    done = scene.merge()

    assert warned(done, "messages_skipped") == [("messages_skipped", "W", 61, 100)]
    assert warned(done, "position_unproven") == [("position_unproven", "W", 21, 60)] * (before_backup < 60)
    assert warned(done, "messages_gone") == [("messages_gone", None, 101, 107)]
    assert (done["merge"]["lost"], done["merge"]["lost_sequences"]) == (7, [[101, 107]])
    messages, later = scene.messages(), {"redeliver": True, "since": "61", "safety_path": str(scene.home / "new host")}
    assert scene.merge(**later)["merge"]["redelivered"] == 40
    assert scene.drain("W") == [*range(61, 101), 111, 112]
    assert scene.messages() == messages
    scene.assert_unchanged(**later)


@pytest.mark.parametrize("retention", ["limits", "workqueue"])
@pytest.mark.parametrize("works_between", [False, True])
@pytest.mark.parametrize("order", [1, -1], ids=["start first", "end first"])
def test_a_merge_in_two_parts_skips_no_work(scene, retention, works_between, order):
    scene.create(retention=retention)
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(10)
    assert scene.take("W", 3) == [1, 2, 3]
    scene.back_up()
    scene.recreate(retention=retention)
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(2, word="new")
    assert scene.take("W", 1) == [1]
    parts, got, repeated = [{"until": "5"}, {"since": "7"}][::order], [], 0
    for part in parts:
        repeated += sum(one["repeated"] for one in scene.merge(**part)["merge"]["consumers"])
        got += scene.drain("W") if works_between else []
    got += scene.drain("W")
    assert sorted(got) == [4, 5, 7, 8, 9, 10, *([11] if repeated else []), 12]
    for part in parts:
        scene.assert_unchanged(**part)


def test_a_queue_gets_its_jobs_once_also_from_a_host_without_state(scene):
    place = {**scene.endpoint.connection(), "path": f"file://{scene.home}/store/APP"}

    def merge(host):
        options = {"set": first, "on_conflict": "merge", "safety_path": str(scene.home / host)}
        return works("jetstream_account_restore", {**place, **options})["streams"][0]["status"]

    scene.create(retention="workqueue")
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(4)
    first = works("jetstream_account_backup", {**place, "sets": True})["set"]
    scene.purge()
    assert merge("one") == "merged"
    assert scene.drain("W") == [1, 2, 3, 4]
    assert merge("two") == "unchanged"
    assert works("jetstream_account_backup", {**place, "sets": True})["vanished"] == []
    scene.recreate(retention="workqueue")
    scene.send(5, word="new")
    assert merge("three") == "merged"
    assert rounds.messages(scene.endpoint, "S") == 9


def test_readers_of_a_bucket_get_the_right_value_or_an_error(scene):
    async def fill(js):
        keys = await js.create_key_value(bucket="B", history=5, replicas=scene.replicas, direct=True)
        await keys.put("kept", b"stale")
        for batch in range(40):
            await asyncio.gather(*(keys.put(f"lost.{batch}.{number}", bytes(2000)) for number in range(200)))
        await keys.put("kept", b"current")

    async def read_during_merge(js):
        seen, opened = collections.Counter(), await js.key_value("B")
        merging = asyncio.ensure_future(asyncio.to_thread(works, RESTORE, scene.args("KV_B")))
        while not merging.done():
            with contextlib.suppress(nats.errors.Error, asyncio.TimeoutError):
                try:
                    seen[(await asyncio.wait_for(opened.get("kept"), 0.2)).value] += 1
                except KeyNotFoundError:
                    seen["not found"] += 1
            await asyncio.sleep(0.002)
        return merging.result(), set(seen)

    with_client(scene, fill)
    works("jetstream_stream_backup", {**scene.endpoint.connection(), "stream": "KV_B", "path": f"{scene.home}/KV_B"})
    scene.purge("KV_B", filter="$KV.B.lost.>")
    done, seen = with_client(scene, read_during_merge)
    assert (done["merge"]["returned"], seen, warned(done, "reads_unreliable")) == (8000, {b"current"}, [])


def test_the_plan_warns_where_readers_cannot_be_kept_out(scene):
    scene.create("KV_B", subjects=["$KV.B.>"], max_msgs_per_subject=1, allow_direct=False)
    scene.send(1, "$KV.B.key")
    scene.back_up("KV_B")
    scene.purge("KV_B")
    assert "reads_unreliable" in works(RESTORE, scene.args("KV_B"), check=True)["warning_kinds"]
