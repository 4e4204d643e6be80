# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A stream equals its backup only if each message that it lacks has a reason of its own."""

from __future__ import annotations

import re
import time
from pathlib import Path

import pytest

from integration import rounds
from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.gate import Gate

SECOND = 10**9
DAYS = 30 * 86400 * SECOND
FIVE = [b"m%d" % number for number in range(5)]
CONFIGS = {
    "plain": {},
    "max_age": {"max_age": DAYS},
    "ttl": {"allow_msg_ttl": True},
    "markers": {"allow_msg_ttl": True, "subject_delete_marker_ttl": DAYS, "max_age": DAYS},
    "schedules": {"allow_msg_schedules": True},
    "max_msgs": {"max_msgs": 5},
    "max_bytes": {"max_bytes": 400},
    "per_subject": {"max_msgs_per_subject": 5},
    "bucket": {"max_msgs_per_subject": 5, "allow_rollup_hdrs": True, "allow_msg_ttl": True, "discard": "new"},
}


@pytest.fixture(scope="module", params=["newest", pytest.param("2.12.15", marks=pytest.mark.slow)])
def home(request, server_version):
    with Server(Options(version=server_version if request.param == "newest" else request.param)) as server:
        yield server


@pytest.fixture
def server(home):
    yield home
    rounds.delete_all(home)


@pytest.fixture
def path(tmp_path):
    return tmp_path / "S"


def backed_up(server, path, **config):
    """Five messages and their backup."""
    rounds.create_stream(server, "S", **config)
    if "retention" in config:
        rounds.create_consumers(server, "S", ["worker"])
    rounds.publish(server, "S.a", *FIVE)
    rounds.backup_stream(server, path, "S")
    return oracle.fetch(server, "S")


def restored(server, path):
    """The stream is a restored one, so publishers may go on."""
    rounds.delete(server, ["S"])
    assert rounds.restore_stream(server, path)["status"] == "created"


def conflict(server, path, **options):
    result = rounds.restore_stream(server, path, ok=False, **options)
    assert result["error"] == "stream_exists", result
    return result["msg"]


def sequences(server):
    return [one.seq for one in oracle.fetch(server, "S")]


@pytest.mark.parametrize("name", CONFIGS)
def test_a_purge_is_a_conflict_and_replace_undoes_it(server, path, name):
    before = backed_up(server, path, **CONFIGS[name])
    rounds.ask(server, "STREAM.PURGE.S")
    assert re.search(r"\b5 backed-up messages .*\(sequences 1-5\)", conflict(server, path))
    assert rounds.restore_stream(server, path, on_conflict="replace", check=True)["status"] == "would_replace"
    assert rounds.restore_stream(server, path, on_conflict="replace")["status"] == "replaced"
    assert oracle.fetch(server, "S") == before
    assert rounds.restore_stream(server, path, on_conflict="replace")["status"] == "unchanged"


@pytest.mark.parametrize("name", ["max_age", "max_msgs", "max_bytes", "per_subject", "bucket"])
def test_one_new_message_does_not_explain_a_purge(server, path, name):
    backed_up(server, path, **CONFIGS[name])
    restored(server, path)
    rounds.ask(server, "STREAM.PURGE.S", {"keep": 2})
    rounds.publish(server, "S.a", b"new")
    assert "(sequences 1-3)" in conflict(server, path)


@pytest.mark.parametrize(
    ("config", "headers", "count"),
    [
        ({"max_msgs": 5}, None, 2),
        ({"max_msgs": 5}, None, 9),
        ({"max_bytes": 180}, None, 2),
        ({"max_bytes": 180}, None, 9),
        ({"max_msgs_per_subject": 5}, None, 2),
        ({"allow_rollup_hdrs": True}, {"Nats-Rollup": "sub"}, 1),
        ({"allow_rollup_hdrs": True}, {"Nats-Rollup": "all"}, 1),
    ],
)
def test_later_messages_that_took_the_place(server, path, config, headers, count):
    backed_up(server, path, **config)
    restored(server, path)
    rounds.publish(server, "S.a", *[b"nn"] * count, headers=headers)
    assert 1 not in sequences(server)
    assert rounds.restore_stream(server, path)["status"] == "unchanged"


@pytest.mark.parametrize("limit", [{"max_msgs": 3}, {"max_bytes": 150}], ids=str)
@pytest.mark.parametrize("full", [True, False])
def test_a_rollup_pushes_the_oldest_out_before_it_makes_room(server, path, limit, full):
    rounds.create_stream(server, "S", allow_rollup_hdrs=True, **limit)
    rounds.publish(server, "S.a", b"oldest")
    rounds.publish(server, "S.b", *FIVE[: 1 + full])
    rounds.backup_stream(server, path, "S")
    restored(server, path)
    rounds.publish(server, "S.b", b"", headers={"Nats-Rollup": "sub"})
    if full:
        assert sequences(server) == [4]
        assert rounds.restore_stream(server, path)["status"] == "unchanged"
    else:
        rounds.ask(server, "STREAM.MSG.DELETE.S", {"seq": 1})
        rounds.publish(server, "S.c", b"x")
        assert "(sequence 1)" in conflict(server, path)


def test_a_rollup_of_another_subject_is_no_reason(server, path):
    backed_up(server, path, allow_rollup_hdrs=True)
    restored(server, path)
    rounds.ask(server, "STREAM.PURGE.S")
    rounds.publish(server, "S.b", b"new", headers={"Nats-Rollup": "sub"})
    assert "(sequences 1-5)" in conflict(server, path)


def test_only_expired_messages_have_their_age_as_a_reason(server, path):
    rounds.create_stream(server, "S", allow_msg_ttl=True, max_age=2 * SECOND, duplicate_window=SECOND)
    rounds.publish(server, "S.old", b"by age")
    rounds.publish(server, "S.ttl", b"by its own time", headers={"Nats-TTL": "2s"})
    rounds.publish(server, "S.never", b"stays", headers={"Nats-TTL": "never"})
    rounds.backup_stream(server, path, "S")
    rounds.wait_for(lambda: rounds.messages(server, "S") == 1, 30, "two messages to expire")
    assert rounds.restore_stream(server, path, on_conflict="replace")["status"] == "unchanged"
    rounds.ask(server, "STREAM.PURGE.S")
    assert re.search(r"\b1 backed-up message .*\(sequence 3\)", conflict(server, path))


def test_a_message_that_never_expires_comes_back_among_old_ones(make_server, path):
    server = make_server(version="2.12.15")
    rounds.create_stream(server, "S", allow_msg_ttl=True, max_age=2 * SECOND, duplicate_window=SECOND)
    rounds.publish(server, "S.never", b"stays", headers={"Nats-TTL": "never"})
    rounds.publish(server, "S.old", b"by age")
    rounds.backup_stream(server, path, "S")
    rounds.wait_for(lambda: sequences(server) == [1], 30, "a message to expire")
    restored(server, path)
    rounds.wait_for(lambda: sequences(server) == [1], 30, "the message to expire again")
    assert oracle.stream_info(server, "S")["config"]["max_age"] == 2 * SECOND


@pytest.mark.min_server("2.11")
def test_a_drill_knows_the_same_reasons(server, tmp_path):
    """A drill turns the time to live off. From 2.15 on, servers still leave out what has expired, also in copies."""
    rounds.create_stream(server, "S", allow_msg_ttl=True)
    rounds.create_stream(server, "COPY", mirror={"name": "S"})
    rounds.publish(server, "S.a", b"stays")
    rounds.wait_for(lambda: rounds.messages(server, "COPY") == 1, 30, "the mirror")
    rounds.publish(server, "S.a", b"expires", headers={"Nats-TTL": "3s"})
    rounds.wait_for(lambda: rounds.messages(server, "COPY") == 2, 30, "the mirror")
    rounds.backup_account(server, tmp_path / "APP")
    rounds.wait_for(lambda: sequences(server) == [1], 30, "a message to expire")
    drill = run_module("jetstream_backup_drill", {"path": str(tmp_path / "APP"), "server_binary": str(server.program)})
    assert drill["passed"], drill
    rounds.delete_all(server)
    result = rounds.restore_account(server, tmp_path / "APP")
    named = "messages_gone" in rounds.of(result, "COPY").get("warning_kinds", ())
    assert (rounds.messages(server, "COPY"), named) == ((1, True) if server.line >= (2, 15) else (2, False))


@pytest.mark.min_server("2.12")
def test_a_schedule_is_gone_only_if_it_has_run(server, path):
    rounds.create_stream(server, "S", allow_msg_schedules=True)
    soon = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3))
    for subject, when in (("S.soon", soon), ("S.late", "2099-01-01T00:00:00Z")):
        rounds.publish(server, subject, b"x", headers={"Nats-Schedule": f"@at {when}", "Nats-Schedule-Target": "S.due"})
    rounds.backup_stream(server, path, "S")
    rounds.wait_for(lambda: sequences(server) == [2, 3], 30, "the schedule to run")
    assert rounds.restore_stream(server, path, on_conflict="replace")["status"] == "unchanged"
    rounds.ask(server, "STREAM.PURGE.S", {"filter": "S.late"})
    assert "(sequence 2)" in conflict(server, path)


def test_the_data_of_an_object_goes_only_with_the_object(server, tmp_path):
    async def put(*names):
        client = await oracle.connect(server)
        store = await client.jetstream().create_object_store("files")
        for name in names:
            await store.put(name, name.encode())
        await client.close()

    oracle.run(put("a", "b"))
    rounds.backup_stream(server, tmp_path / "OBJ", "OBJ_files")
    rounds.delete_all(server)
    rounds.restore_stream(server, tmp_path / "OBJ")
    oracle.run(put("a"))
    assert rounds.restore_stream(server, tmp_path / "OBJ")["status"] == "unchanged"
    rounds.ask(server, "STREAM.MSG.DELETE.OBJ_files", {"seq": 3})
    assert "(sequence 3)" in conflict(server, tmp_path / "OBJ")


@pytest.mark.parametrize("manifest", [True, False])
def test_equal_counts_with_other_messages(server, tmp_path, manifest):
    backed_up(server, tmp_path / "all")
    rounds.ask(server, "STREAM.MSG.DELETE.S", {"seq": 2})
    rounds.backup_stream(server, tmp_path / "later", "S")
    if not manifest:
        rounds.without_manifests(tmp_path / "later")
    restored(server, tmp_path / "all")
    rounds.ask(server, "STREAM.MSG.DELETE.S", {"seq": 3})
    assert "(sequence 3)" in conflict(server, tmp_path / "later")
    rounds.restore_stream(server, tmp_path / "later", on_conflict="replace")
    assert sequences(server) == [1, 3, 4, 5]
    assert rounds.restore_stream(server, tmp_path / "later", on_conflict="replace")["status"] == "unchanged"


@pytest.mark.parametrize("check", [True, False])
def test_increments_and_parts_are_compared_too(server, tmp_path, check):
    rounds.create_stream(server, "S", max_age=DAYS)
    for _run in range(2):
        rounds.publish(server, "S.a", *FIVE)
        rounds.backup_stream(server, tmp_path / "S", "S", mode="incremental")
    rounds.ask(server, "STREAM.PURGE.S", {"seq": 8})
    assert "(sequences 1-7)" in conflict(server, tmp_path / "S", check=check)
    assert "(sequences 4-7)" in conflict(server, tmp_path / "S", check=check, since="4")


@pytest.mark.parametrize("retention", ["workqueue", "interest"])
def test_a_queue_says_what_is_gone_and_replace_brings_it_back(server, path, retention):
    before = backed_up(server, path, retention=retention)
    assert len(rounds.take(server, "S", "worker", 2)) == 2
    rounds.ask(server, "STREAM.PURGE.S", {"keep": 1})
    result = rounds.restore_stream(server, path)
    assert (result["status"], result["warning_kinds"]) == ("unchanged", ["messages_gone"])
    (warning,) = rounds.warnings(result)
    assert rounds.warned(result, "messages_gone", messages=4, first_seq=1, last_seq=4) == [warning]
    assert all(value in warning for value in ("4 backed-up messages", "sequences 1-4"))
    assert "set on_conflict to replace" in warning
    assert rounds.restore_stream(server, path, on_conflict="replace")["status"] == "replaced"
    assert oracle.fetch(server, "S") == before
    assert rounds.restore_stream(server, path, on_conflict="replace")["status"] == "unchanged"
    assert [sequence for sequence, _times in rounds.take(server, "S", "worker", 5)] == [1, 2, 3, 4, 5]


@pytest.mark.parametrize("config", [{"retention": "workqueue"}, {"retention": "interest"}, {"max_age": DAYS}], ids=str)
def test_a_red_restore_stays_red(server, path, config):
    before = backed_up(server, path, **config)
    rounds.delete(server, ["S"])

    def lose_two(message):
        if "STREAM.UPDATE.S" in message.line and rounds.messages(server, "S") == 5:
            rounds.ask_many(server, (("STREAM.MSG.DELETE.S", {"seq": sequence}) for sequence in (2, 4)))
        return True

    with Gate(lambda: server.port, lose_two) as gate:
        first = rounds.restore_stream(server, path, ok=False, servers=[gate.url])
    assert first["error"] == "verification_failed"
    assert "(sequences 2, 4)" in first["msg"]
    for options in ({}, {"check": True}, {"on_conflict": "replace_empty"}):
        assert "(sequences 2, 4)" in conflict(server, path, **options)
    # Who accepts the loss takes a new backup. It inherits no mark that counts.
    rounds.backup_stream(server, path.with_name("accepted"), "S")
    assert rounds.restore_stream(server, path.with_name("accepted"))["status"] == "unchanged"
    assert rounds.restore_stream(server, path, on_conflict="replace")["status"] == "replaced"
    assert oracle.fetch(server, "S") == before
    assert "natsops.differed" not in oracle.stream_info(server, "S")["config"].get("metadata", {})


def test_applications_that_leave_no_trace_do_not_fail_a_restore(server, path):
    """Before the comparison, new jobs push the old ones out, and go themselves."""
    backed_up(server, path, max_msgs=5)
    rounds.delete(server, ["S"])

    def applications(message):
        if b"stream_update_response" in message.content:
            rounds.publish(server, "S.new", *FIVE[:3])
            rounds.ask(server, "STREAM.PURGE.S", {"filter": "S.new"})
        return True

    with Gate(lambda: server.port, applications) as gate:
        result = rounds.restore_stream(server, path, servers=[gate.url])
    assert sequences(server) == [4, 5]
    (warning,) = rounds.warned(result, "messages_gone", cause="limits", messages=3, first_seq=1, last_seq=3)
    assert all(value in warning for value in ("3 backed-up messages", "sequences 1-3"))


@pytest.mark.parametrize("home", ["2.15.3", pytest.param("2.12.15", marks=pytest.mark.slow)], indirect=True)
def test_a_stream_that_its_server_miscounts_comes_back(server, path):
    """After these steps, a server counts two messages and has four. 2.15.4 no longer does."""
    rounds.create_stream(server, "S", allow_rollup_hdrs=True)
    rounds.publish(server, "S.a", *FIVE[:3])
    rounds.ask(server, "STREAM.MSG.DELETE.S", {"seq": 3, "no_erase": True})
    rounds.ask(server, "STREAM.PURGE.S", {"seq": 3})
    rounds.publish(server, "S.a", b"4", b"5")
    rounds.publish(server, "S.a", b"6", headers={"Nats-Rollup": "all"})
    rounds.publish(server, "S.a", b"7")
    assert rounds.backup_stream(server, path, "S")["messages"] == 2
    rounds.delete(server, ["S"])
    assert "deleted_messages_back" in rounds.restore_stream(server, path)["warning_kinds"]
    assert sequences(server) == [4, 5, 6, 7]
    assert rounds.restore_stream(server, path, on_conflict="replace")["status"] == "unchanged"


def test_a_long_list_of_missing_messages_is_counted(server, path):
    rounds.create_stream(server, "S", max_age=DAYS)

    async def fill():
        client = await oracle.connect(server)
        for _number in range(30_000):
            await client.publish("S.a", b"x")
        await client.drain()

    oracle.run(fill())
    rounds.wait_for(lambda: rounds.messages(server, "S") == 30_000, 60, "all messages")
    rounds.backup_stream(server, path, "S")
    rounds.ask(server, "STREAM.PURGE.S", {"keep": 7})
    assert re.search(r"\b29,993 backed-up messages .*\(sequences 1-", conflict(server, path))


def test_evicted_messages_of_a_v1_snapshot_do_not_return(make_server) -> None:
    """`test_stream_in_motion` took this backup. Its blocks still have message 831, and the server ignores its index."""
    server = make_server(version="2.12.15")
    rounds.restore_stream(server, Path(__file__).parent / "fixtures" / "trimmed-during-snapshot")
    assert oracle.fetch(server, "MOVING")[0].seq == 832
