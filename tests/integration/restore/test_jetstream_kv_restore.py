# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_kv_restore puts chosen keys back by ordinary writes, and touches nothing else."""

from __future__ import annotations

import asyncio
import base64
import json
import os
import re

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.keys import report, spool

from integration import rounds
from integration.buckets import MODULE, Bucket, before_the_writes, now, statuses
from integration.expect import backed_up, data_of, fails, flip, make_stream, run_here, works
from servers import Options, Server, oracle, wait_for
from servers.ansible import run_module

SECOND = 10**9


@pytest.fixture(scope="module")
def home(server_version):
    with Server(Options(version=server_version)) as server:
        yield server


@pytest.fixture(scope="module")
def recent(home):
    """A server that knows the time to live of a key."""
    if home.line >= (2, 11):
        yield home
        return
    with Server(Options()) as server:
        yield server


@pytest.fixture
def make(home, tmp_path):
    used = {home}

    def made(*arguments, server=home, **config):
        used.add(server)
        return Bucket(server, tmp_path, *arguments, **config)

    yield made
    for server in used:
        rounds.delete_all(server)


@pytest.fixture
def bucket(make):
    """A bucket whose key a was overwritten after its backup."""
    made = make()
    made.put(a="good", b="good")
    made.back_up()
    made.put(a="bad")
    return made


@pytest.mark.parametrize("history", [1, 5])
def test_each_fate_of_a_key(make, history):
    bucket = make("cfg", history)
    bucket.put(same="1", overwritten="old", deleted="1", purged="1", removed="1", dead="1", wiped="1", empty="")
    bucket.put(overwritten="1", gone="1")
    bucket.delete("dead")
    bucket.delete("gone")
    bucket.purge("wiped")
    then = bucket.values()
    bucket.back_up()
    created = oracle.stream_info(bucket.server, bucket.stream)["created"]
    bucket.put(overwritten="2", dead="2", wiped="2", new="2", same="1")
    bucket.delete("deleted")
    bucket.delete("empty")
    bucket.purge("purged")
    bucket.purge_stream(filter="$KV.cfg.removed")

    result = bucket.restore()
    younger = ("dead", "wiped", "new")
    back = ("overwritten", "deleted", "purged", "removed", "empty")
    assert statuses(result) == {**dict.fromkeys(back, "restored"), **dict.fromkeys(younger, "kept")}
    assert (result["summary"]["unchanged"], result["warning_kinds"], result["moment"]["exact"]) == (2, [], True)
    assert bucket.values() == {**then, **dict.fromkeys(younger, "2")}

    assert statuses(bucket.restore(prune=True)) == dict.fromkeys(younger, "deleted")
    assert bucket.values() == then
    assert oracle.stream_info(bucket.server, bucket.stream)["created"] == created
    kept = [one for one in oracle.fetch(bucket.server, bucket.stream) if one.subject == "$KV.cfg.new"]
    assert len(kept) == min(history, 2)


def test_only_the_chosen_keys_change(make):
    bucket = make()
    keys = ("a", "a.x", "a.x.y", "b.x", "b.y", "c", "d")
    bucket.write(dict.fromkeys(keys, b"good"))
    bucket.back_up()
    bucket.write(dict.fromkeys((*keys, "a.new", "e"), b"bad"))
    result = bucket.restore(keys="a.>, *.y, c, typo", prune=True)
    good = dict.fromkeys(("a.x", "a.x.y", "b.y", "c"), "good")
    assert bucket.values() == {**good, **dict.fromkeys(("a", "b.x", "d", "e"), "bad")}
    assert result["warning_kinds"] == ["key_unmatched"]
    assert re.findall(r"'(.*?)'", rounds.warned(result, "key_unmatched")[0]) == ["typo"]


def test_a_watcher_sees_each_change_and_the_revision_is_the_keys(bucket):
    bucket.put(new="1")

    async def watch(client):
        keys = await client.jetstream().key_value("cfg")
        watcher = await keys.watchall()
        while await watcher.updates(10):
            pass
        result = await asyncio.to_thread(run_module, MODULE, bucket.arguments(prune=True))
        seen = [await watcher.updates(10), await watcher.updates(10)]
        await keys.update("a", b"next", last=result["changes"][0]["revision"])
        return [(one.key, one.value or b"", one.operation) for one in seen]

    assert bucket.app(watch) == [("a", b"good", None), ("new", b"", "DEL")]


def test_values_are_shown_only_on_request(make):
    bucket = make()
    binary, large = bytes(range(256)), os.urandom(900_000)
    bucket.write({"text": b"s3cret-then", "binary": binary, "large": large}, {"Token": "s3cret-header"})
    then = bucket.raw()
    bucket.back_up()
    bucket.put(text="s3cret-now", binary="x", large="x")

    hidden = run_module(MODULE, bucket.arguments(), check=True, diff=True)
    assert [one["after_header"] for one in hidden["diff"]] == ["cfg > binary", "cfg > large", "cfg > text"]
    assert all(one["before"] != one["after"] for one in hidden["diff"])
    assert set(statuses(hidden).values()) == {"would_restore"}
    assert "s3cret" not in json.dumps(hidden)

    shown = run_module(MODULE, bucket.arguments(show_values=True), check=True, diff=True)
    wanted = {one["key"]: one["wanted"] for one in shown["changes"]}
    assert base64.b64decode(wanted["binary"]["value_base64"]) == binary
    assert set(wanted["large"]) == {"revision", "time", "bytes"}
    assert shown["diff"][2]["before"].endswith("\ns3cret-now\n")
    assert shown["diff"][2]["after"].endswith("\nToken: s3cret-header\ns3cret-then\n")

    assert "s3cret" not in json.dumps(bucket.restore())
    assert bucket.raw() == then


class Twice(dict):
    def items(self):
        return [*super().items(), ("Tag", "two")]


def test_headers_of_the_application_return_and_orders_to_the_server_do_not(make):
    bucket = make("cfg", 5)
    orders = {"Nats-Msg-Id": "once", "Nats-Rollup": "all", "Nats-Expected-Last-Sequence": "0"}
    bucket.write({"a": b"1"}, Twice({"Tag": "one", "Name": "é: x", **orders}))
    bucket.back_up()
    bucket.put(a="1", other="stays")
    assert statuses(bucket.restore()) == {"a": "restored", "other": "kept"}
    lines = bucket.newest("a").headers.decode().split("\r\n")[1:-2]
    assert lines == ["Tag: one", "Name: é: x", "Tag: two", "Nats-Expected-Last-Subject-Sequence: 2"]
    assert bucket.values() == {"a": "1", "other": "stays"}


def test_the_safety_backup_undoes_a_run(bucket):
    bucket.put(new="1")
    before = bucket.values()
    saved = bucket.restore(prune=True)["safety_backup"]["path"]
    assert bucket.values() != before
    bucket.restore(path=saved, safety_backup=False)
    assert bucket.values() == before
    assert len(list((bucket.home / "safety").glob("*/*/replaced-*"))) == 1


def test_no_value_is_overwritten_without_its_safety_backup(bucket):
    (bucket.home / "file").touch()
    bucket.refused("path_not_directory", "safety_backup: false", safety_path=bucket.home / "file")
    bucket.delete("a")
    assert "safety_backup" not in bucket.restore(safety_path=bucket.home / "file")


def test_a_bucket_that_was_created_again(bucket):
    moment = now()
    rounds.delete(bucket.server, [bucket.stream])
    bucket.config["storage"] = "memory"
    bucket.create()
    bucket.put(b="new", c="new")
    result = bucket.restore(before=moment)
    assert bucket.values() == {"a": "good", "b": "good", "c": "new"}
    assert result["warning_kinds"] == ["moment_between"]


def test_a_backup_of_the_command_line(make, nats_cli, tmp_path):
    bucket = make()
    server, path = bucket.server, tmp_path / "cli"
    nats_cli.run(server, "kv", "add", "cli", "--history", "3")
    nats_cli.run(server, "kv", "put", "cli", "a", "good")
    nats_cli.run(server, "stream", "backup", "KV_cli", path, "--no-progress")
    moment = now()
    nats_cli.run(server, "kv", "purge", "cli", "a", "--force")
    assert works(MODULE, bucket.arguments(path=path, bucket="cli", before=moment))["changed"]
    assert nats_cli.run(server, "kv", "get", "cli", "a", "--raw").stdout.strip() == "good"


def test_many_keys_are_sorted_on_disk_and_listed_in_part(make, monkeypatch):
    monkeypatch.setattr(spool, "_RUN", 450)
    monkeypatch.setattr(report, "MOST_LISTED", 10)
    bucket = make("cfg", 2)
    for value in (b"older", b"good"):
        bucket.write({f"k.{number}": b"%s %d" % (value, number) for number in range(700)})
    then = bucket.raw()
    bucket.back_up()
    bucket.write({f"k.{number}": b"bad" for number in range(100, 800)})
    result = bucket.restore(prune=True)
    assert bucket.raw() == then
    assert [result["summary"][name] for name in ("restored", "deleted", "unchanged")] == [600, 100, 100]
    assert (len(result["changes"]), result["unlisted"]) == (20, 680)


# ------------------------------------------------------------
# Moments


@pytest.mark.parametrize("history", [1, 5])
def test_every_moment_of_increments(make, history):
    bucket, moments = make("cfg", history), []
    bucket.put(a="0", b="0", c="0")
    bucket.back_up(mode="incremental")
    for number in "123":
        bucket.put(a=number, **{f"new{number}": number})
        moments.append((now(), bucket.values()))
        (bucket.delete if number == "1" else bucket.purge)("b" if number == "1" else "new1")
        bucket.put(c=number)
        bucket.back_up(mode="incremental")
    assert rounds.manifest(bucket.path)["chain"]
    moments.append((None, bucket.values()))
    bucket.purge_stream()
    for moment, values in moments:
        result = bucket.restore(before=moment, prune=True, safety_backup=False)
        assert bucket.values() == values
        assert (result["moment"]["exact"], result["warning_kinds"]) == (True, [])


def test_a_write_that_came_and_went_between_two_increments_is_named_as_unknown(make):
    bucket = make()
    bucket.put(a="0")
    bucket.back_up(mode="incremental")
    bucket.put(a="1")
    moment = now()
    bucket.put(a="2")
    bucket.back_up(mode="incremental")
    bucket.refused(
        "critical_warning", "moment_between", "revisions", before=moment, critical_warnings=["moment_between"]
    )
    result = bucket.restore(before=moment)
    assert (result["moment"]["exact"], result["warning_kinds"]) == (False, ["moment_between"])
    assert bucket.values() == {"a": "0"}


def test_a_key_that_is_in_no_backup_is_not_called_misspelt(make):
    bucket = make()
    bucket.put(a="0")
    bucket.back_up()
    bucket.put(young="1")
    moment = now()
    bucket.purge_stream()
    bucket.refused("nothing_selected", "'young'", "after the backup", before=moment, keys=["young"])


def test_writes_after_the_last_backup_count_if_the_bucket_has_them(make):
    bucket = make("cfg", 5)
    bucket.put(a="0", b="0", c="0")
    bucket.back_up()
    bucket.put(a="1", b="1", young="1")
    bucket.delete("c")
    moment, then = now(), bucket.values()
    bucket.put(a="bad", c="bad", late="bad")
    result = bucket.restore(before=moment, prune=True)
    assert statuses(result) == {"a": "restored", "c": "deleted", "late": "deleted"}
    assert bucket.values() == then
    assert (result["moment"]["exact"], result["warning_kinds"]) == (True, [])


def test_a_second_run_knows_the_revisions_that_the_first_pushed_out_of_the_history(make):
    bucket = make("cfg", 2)
    bucket.put(a="0", c="0")
    bucket.back_up()
    bucket.put(a="1", young="1")
    bucket.delete("c")
    moment, then = now(), bucket.values()
    bucket.put(a="bad", c="bad", young="bad")
    bucket.restore(before=moment, prune=True)
    assert bucket.values() == then


def test_a_bucket_that_takes_no_more_consumers(make):
    bucket = make(max_consumers=1)
    bucket.put(a="good", b="good")
    bucket.back_up()
    bucket.put(a="bad")
    rounds.create_consumers(bucket.server, bucket.stream, ["watcher"])
    assert statuses(bucket.restore()) == {"a": "restored"}


@pytest.mark.parametrize("at_place", [False, True], ids=["directory", "place"])
def test_sets_and_a_moment_in_the_history_of_the_next_one(make, tmp_path, at_place):
    bucket = make("cfg", 5)
    make_stream(bucket.server, "OTHER")
    bucket.put(a="0", b="0")
    early = now()
    first = bucket.back_up_set()["set"]
    bucket.put(a="1", young="1")
    moment = now()
    bucket.put(a="2", late="2")
    second = bucket.back_up_set()["set"]
    bucket.purge_stream()
    path = tmp_path / "sets" / "APP"
    if at_place:
        works("jetstream_backup_copy", {"path": str(path), "dest": f"file://{tmp_path}/place", "sets": "all"})
        path = f"file://{tmp_path}/place/APP"
    else:
        bucket.refused("path_not_backup", "latest", "before", path=path)
    bucket.refused("set_not_found", first, path=path, before=early)
    bucket.refused("set_not_found", path=path, set="20200101T000000Z")
    cases = (
        ({"before": moment}, first, {"a": "1", "b": "0", "young": "1"}),
        ({"set": first}, first, {"a": "0", "b": "0"}),
        ({} if at_place else {"set": "latest"}, second, {"a": "2", "b": "0", "young": "1", "late": "2"}),
    )
    for options, name, values in cases:
        result = bucket.restore(path=path, prune=True, safety_backup=False, **options)
        assert bucket.values() == values
        assert (result["set"], result["path"], result["warning_kinds"]) == (name, f"{path}/{name}/KV_cfg", [])
    make("young").refused("nothing_selected" if at_place else "stream_not_found", "KV_young", path=path, set=first)


@pytest.mark.parametrize("at_place", [False, True], ids=["directory", "place"])
def test_sets_with_increments(make, tmp_path, at_place):
    bucket, path = make(), tmp_path / "sets" / "APP"
    bucket.put(a="0", b="0")
    bucket.back_up_set(mode="incremental")
    bucket.put(a="1")
    moment = now()
    bucket.put(b="2")
    bucket.back_up_set(mode="incremental")
    bucket.put(a="3")
    if at_place:
        works("jetstream_backup_copy", {"path": str(path), "dest": f"file://{tmp_path}/place", "sets": "all"})
        path = f"file://{tmp_path}/place/APP"
    assert bucket.restore(path=path, before=moment)["moment"]["exact"]
    assert bucket.values() == {"a": "1", "b": "0"}


# ------------------------------------------------------------
# Lifetimes and limits


@pytest.mark.min_server("2.11")
def test_a_time_to_live_begins_again_and_a_limit_marker_is_a_deletion(make, recent):
    bucket = make(server=recent, allow_msg_ttl=True, subject_delete_marker_ttl=60 * SECOND)
    bucket.write({"long": b"1"}, {"Nats-TTL": "1h"})
    bucket.write({"short": b"1"}, {"Nats-TTL": "2s"})
    bucket.back_up()
    early = now()
    wait_for(lambda: b"Nats-Marker-Reason" in bucket.newest("short").headers, 20, "the marker")
    marked = bucket.home / "marked"
    bucket.back_up(path=str(marked))
    bucket.put(long="1")

    assert statuses(bucket.restore(path=marked)) == {"long": "restored"}
    assert b"Nats-TTL: 1h" in bucket.newest("long").headers
    result = works(MODULE, bucket.arguments(before=early, keys=["short"]))
    assert (statuses(result), result["warning_kinds"]) == ({"short": "restored"}, ["lifetime_renewed"])
    assert b"Nats-TTL: 2s" in bucket.newest("short").headers

    rounds.delete(recent, [bucket.stream])
    plain = make(server=recent)
    assert "configuration_changed" in plain.restore(keys=["long"])["warning_kinds"]
    assert b"Nats-TTL" not in plain.newest("long").headers


@pytest.mark.slow
def test_a_key_that_had_expired_at_the_moment_stays_away(make):
    bucket = make(max_age=SECOND, duplicate_window=SECOND)
    bucket.put(a="1")
    bucket.back_up()
    wait_for(lambda: not rounds.messages(bucket.server, bucket.stream), 20, "the key to expire")
    bucket.update(max_age=0)
    assert not bucket.restore(before=now())["changed"]
    assert bucket.restore()["warning_kinds"] == ["lifetime_renewed"]
    assert bucket.values() == {"a": "1"}


def test_a_value_that_is_too_large_fails_alone(make):
    bucket = make()
    bucket.put(large="x" * 200, small="good")
    bucket.back_up()
    bucket.put(large="bad", small="bad")
    bucket.update(max_msg_size=200)
    for check, status in ((True, "would_restore"), (False, "restored")):
        result = run_here(MODULE, bucket.arguments(), check=check)
        assert (result["error"], result["changed"]) == ("restore_incomplete", True)
        assert statuses(result) == {"large": "failed", "small": status}
        assert "max_value_size is 200" in result["msg"]
    assert bucket.values() == {"large": "bad", "small": "good"}


@pytest.mark.parametrize("discard", ["new", "old"])
def test_a_full_bucket_loses_no_other_key(make, discard):
    bucket = make(max_bytes=3000, discard=discard)
    bucket.put(a="x" * 2000)
    bucket.back_up()
    bucket.purge_stream()
    bucket.put(other="y" * 2000)
    if discard == "old":
        bucket.refused("bucket_full", "max_bytes")
    else:
        fails(MODULE, bucket.arguments(), "restore_incomplete", " a: ", "maximum bytes exceeded")
    assert list(bucket.values()) == ["other"]
    bucket.update(max_bytes=5000)
    assert statuses(bucket.restore()) == {"a": "restored", "other": "kept"}


# ------------------------------------------------------------
# Others write meanwhile


def test_a_key_that_changes_meanwhile_is_reported_and_not_overwritten(make):
    bucket = make()
    keys = ("written", "created", "deleted", "removed", "compacted", "same", "quiet")
    bucket.put(**dict.fromkeys(keys, "good"))
    bucket.back_up()
    bucket.put(**dict.fromkeys((*keys, "pruned"), "bad"))
    bucket.purge_stream(filter="$KV.cfg.created")
    bucket.delete("compacted")

    def meanwhile():
        bucket.put(written="theirs", created="theirs", pruned="theirs", same="good")
        bucket.delete("deleted")
        bucket.purge_stream(filter="$KV.cfg.removed")
        bucket.purge_stream(filter="$KV.cfg.compacted")

    with before_the_writes(meanwhile):
        result = works(MODULE, bucket.arguments(prune=True))
    theirs = ("written", "created", "pruned")
    conflicts = dict.fromkeys((*theirs, "deleted", "removed"), "conflict")
    assert statuses(result) == {**conflicts, "compacted": "restored", "quiet": "restored"}
    assert bucket.values() == {**dict.fromkeys(theirs, "theirs"), **dict.fromkeys(keys[-3:], "good")}
    assert result["warning_kinds"] == ["key_changed"]


def test_so_is_a_key_that_changes_while_the_backup_is_read(bucket, monkeypatch):
    keep = spool.Spool.keep

    def once(*arguments):
        monkeypatch.undo()
        bucket.put(a="theirs")
        return keep(*arguments)

    monkeypatch.setattr(spool.Spool, "keep", once)
    fails(MODULE, bucket.arguments(critical_warnings=["key_changed"]), "critical_warning", "key_changed", "1 key ")
    assert bucket.values()["a"] == "theirs"


def test_a_bucket_that_is_deleted_meanwhile(bucket):
    with before_the_writes(lambda: rounds.delete(bucket.server, [bucket.stream])):
        fails(MODULE, bucket.arguments(), "stream_busy", "recreated")


# ------------------------------------------------------------
# Buckets that copy, or are copied


def test_sources_mirrors_and_republishing(make):
    origin = make("origin")
    transforms = [{"src": "$KV.origin.>", "dest": "$KV.cfg.>"}]
    sources = [{"name": "KV_origin", "subject_transforms": transforms}]
    bucket = make(sources=sources, republish={"src": "$KV.cfg.>", "dest": "told.>"})
    mirror = make("copy", subjects=[], mirror={"name": "KV_cfg"})
    origin.put(a="good")
    wait_for(lambda: bucket.last_seq == 1, 20, "the copy")
    bucket.back_up()
    origin.put(a="bad")
    wait_for(lambda: bucket.last_seq == mirror.last_seq == 2, 20, "the copy and its mirror")
    mirror.refused("bucket_not_writable", "mirror of KV_cfg")

    async def listen(client):
        told = await client.subscribe("told.>")
        await client.flush()
        result = await asyncio.to_thread(run_module, MODULE, bucket.arguments())
        return result["warning_kinds"], (await told.next_msg(10)).data

    assert bucket.app(listen) == (["origin_differs"], b"good")
    assert (bucket.values(), origin.values()) == ({"a": "good"}, {"a": "bad"})
    wait_for(lambda: mirror.last_seq == 3, 20, "the mirror")


# ------------------------------------------------------------
# Bad input


@pytest.mark.parametrize(
    ("options", "error", "words"),
    [
        ({"bucket": "a.b"}, "invalid_options", "'a.b'"),
        ({"bucket": "missing"}, "stream_not_found", "KV_missing"),
        ({"bucket": "KV_cfg"}, "stream_not_found", "KV_ prefix"),
        ({"keys": []}, "invalid_options", "keys is empty"),
        ({"keys": [None]}, "invalid_options", "empty entry"),
        ({"keys": ["a..b"]}, "invalid_options", "'a..b'"),
        ({"keys": [">.a"]}, "invalid_options", "'>.a'"),
        ({"keys": ["$KV.cfg.a"]}, "invalid_options", "'a'"),
        ({"keys": ["a*", "x.>"]}, "nothing_selected", "'a*', 'x.>'"),
        ({"before": "2020-01-01T00:00:00Z"}, "set_not_found", "earliest recovery point"),
        ({"before": "2200-01-01T00:00:00Z"}, "invalid_options", "future"),
        ({"before": "2020-01-01 10:00"}, "invalid_options", "no time zone"),
        ({"before": "2020-01-01T00:00:00Z", "set": "latest"}, "invalid_options", "set and before"),
        ({"set": "latest"}, "invalid_options", "no backup sets"),
        ({"path": "/nowhere/at/all"}, "path_not_found", "/nowhere/at/all"),
        ({"temp_path": "/nowhere/at/all"}, "path_not_writable", "temp_path"),
    ],
)
def test_bad_options(bucket, options, error, words):
    bucket.refused(error, words, **options)


def test_backups_of_other_streams_and_damaged_ones(bucket, make, tmp_path):
    make_stream(bucket.server, "ORDERS")
    bucket.refused("path_other_stream", "stream ORDERS", path=backed_up(bucket.server, "ORDERS", tmp_path / "orders"))
    other = make("other")
    other.refused("path_other_stream", "bucket cfg", "bucket other", path=bucket.path)
    other.refused("stream_not_found", "bucket other", str(bucket.path.parent), path=bucket.path.parent)
    flip(data_of(bucket.path), 40)
    bucket.refused("backup_invalid", str(bucket.path), "damaged")


@pytest.mark.parametrize(
    ("config", "words"),
    [
        ({"sealed": True}, "sealed"),
        ({"subjects": ["$NATSOPS.FENCED.KV_cfg"]}, "blocking publishers"),
        ({"subject_transform": {"src": "$KV.cfg.>", "dest": "$KV.cfg.v2.>"}}, "subject transform"),
        ({"no_ack": True}, "no_ack"),
    ],
)
def test_buckets_that_cannot_be_written(bucket, config, words):
    bucket.update(**config)
    bucket.refused("bucket_not_writable", words)
