# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A moment between two increments is a stream that can have existed, and no limit removes what was certainly there."""

from __future__ import annotations

import datetime

import pytest

from integration import rounds
from servers import Options, Server, oracle


@pytest.fixture(scope="module", params=["newest", pytest.param("2.12.15", marks=pytest.mark.slow)])
def home(request, server_version):
    with Server(Options(version=server_version if request.param == "newest" else request.param)) as server:
        yield server


class Story:
    """A stream with a backup, then a noted moment, then an increment."""

    def __init__(self, server, path):
        self.server, self.path, self.name = server, path, "S"
        self.moment, self.then = "", []

    def back_up(self):
        return rounds.backup_stream(self.server, self.path, self.name, mode="incremental")

    def put(self, subject, *payloads, **headers):
        named = {f"Nats-{name}": value for name, value in headers.items()}
        rounds.publish(self.server, f"S.{subject}", *payloads, headers=named or None)

    def note(self):
        self.then = oracle.fetch(self.server, self.name)
        self.moment = datetime.datetime.now(datetime.timezone.utc).isoformat()

    def comes_back(self):
        """Take the increment, replace the stream by its moment, and find the messages of that moment."""
        self.back_up()
        assert rounds.manifest(self.path)["chain"]
        rounds.delete(self.server, [self.name])
        result = rounds.restore_stream(self.server, self.path, until=self.moment)
        assert "moment_between" in result["warning_kinds"]
        assert oracle.fetch(self.server, self.name) == self.then
        for check in (True, False):
            again = rounds.restore_stream(self.server, self.path, until=self.moment, on_conflict="replace", check=check)
            assert again["status"] == "unchanged"


@pytest.fixture
def story(home, tmp_path):
    yield Story(home, tmp_path / "S")
    rounds.delete_all(home)


def test_a_bucket_with_a_history_of_one(story):
    rounds.create_stream(story.server, "S", max_msgs_per_subject=1, allow_rollup_hdrs=True, discard="new")
    story.put("key", b"old")
    story.put("other", b"good")
    story.back_up()
    story.put("key", b"new")
    story.note()
    story.put("other", b"bad")
    story.back_up()
    done = rounds.restore_stream(story.server, story.path, until=story.moment, on_conflict="replace")
    assert done["status"] == "replaced"
    assert oracle.fetch(story.server, "S") == story.then


@pytest.mark.parametrize("rollup", ["sub", "all"])
def test_a_rollup_has_a_time(story, rollup):
    rounds.create_stream(story.server, "S", allow_rollup_hdrs=True)
    for subject in "abc":
        story.put(subject, b"1", b"2")
    story.back_up()
    story.put("a", b"purged", Rollup=rollup)
    story.note()
    story.put("b", b"purged too late", Rollup="sub")
    story.comes_back()


@pytest.mark.parametrize("limit", [{"max_msgs": 3}, {"max_bytes": 110}, {"max_msgs_per_subject": 3}], ids=str)
@pytest.mark.parametrize("discard", ["old", "new"])
def test_finished_jobs_do_not_push_an_open_one_out(story, limit, discard):
    rounds.create_stream(story.server, "S", retention="workqueue", discard=discard, **limit)
    rounds.create_consumers(story.server, "S", ["worker"], ack_wait=3600 * 10**9)
    story.put("job", b"1", b"2", b"3")
    story.back_up()
    assert rounds.take(story.server, "S", "worker", 1, ack=False) == [(1, 1)]
    assert len(rounds.take(story.server, "S", "worker", 2)) == 2
    story.put("job", b"4", b"5")
    story.note()
    story.comes_back()
    assert [sequence for sequence, _times in rounds.take(story.server, "S", "worker", 3)] == [1, 4, 5]


@pytest.mark.parametrize("policy", ["all", "new"])
def test_a_consumer_that_was_created_before_the_moment_keeps_its_messages(story, policy):
    rounds.create_stream(story.server, "S", retention="interest")
    rounds.create_consumers(story.server, "S", ["first"], filter_subject="S.a")
    story.put("a", b"1")
    story.back_up()
    rounds.create_consumers(story.server, "S", ["second"], deliver_policy=policy)
    story.put("b", b"2")
    story.note()
    rounds.create_consumers(story.server, "S", ["late"])
    story.comes_back()
    assert set(oracle.consumers(story.server, "S")) == {"first", "second"}
    got = [sequence for sequence, _times in rounds.take(story.server, "S", "second", 1 + (policy == "all"))]
    assert got == {"all": [1, 2], "new": [2]}[policy]


def test_sequences_of_finished_jobs_are_not_used_again(story):
    rounds.create_stream(story.server, "S", retention="workqueue")
    rounds.create_consumers(story.server, "S", ["worker"], filter_subject="S.job")
    story.put("open", b"1")
    story.back_up()
    story.put("job", b"2", b"3")
    assert len(rounds.take(story.server, "S", "worker", 2)) == 2
    story.note()
    story.comes_back()
    assert oracle.stream_info(story.server, "S")["state"]["last_seq"] == 3


@pytest.mark.parametrize("limit", [{"max_msgs": 3}, {"max_bytes": 110}], ids=str)
def test_a_full_stream_has_lost_its_oldest(story, limit):
    rounds.create_stream(story.server, "S", **limit)
    story.put("a", b"1", b"2", b"3")
    story.back_up()
    story.put("a", b"4")
    story.note()
    story.put("a", b"5")
    story.comes_back()


@pytest.mark.parametrize("limit", ["max_msgs", "max_msgs_per_subject"])
def test_a_limit_that_was_raised_before_the_moment(story, limit):
    rounds.create_stream(story.server, "S", **{limit: 2})
    story.put("a", b"1", b"2")
    story.back_up()
    rounds.ask(story.server, "STREAM.UPDATE.S", {**oracle.stream_info(story.server, "S")["config"], limit: 9})
    story.put("a", b"3", b"4")
    story.note()
    story.comes_back()
    assert oracle.stream_info(story.server, "S")["config"][limit] == 9


def test_a_schedule_that_has_run_does_not_run_again(story):
    rounds.create_stream(story.server, "S", allow_msg_schedules=True)
    soon = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=3)
    story.put("plan", b"job", **{"Schedule": f"@at {soon:%Y-%m-%dT%H:%M:%SZ}", "Schedule-Target": "S.due"})
    story.back_up()
    rounds.wait_for(lambda: [one.seq for one in oracle.fetch(story.server, "S")] == [2], 30, "the schedule to run")
    story.note()
    story.comes_back()


def test_a_replaced_object_leaves_no_data(story):
    async def put(data):
        client = await oracle.connect(story.server)
        await (await client.jetstream().create_object_store("files")).put("a", data)
        await client.close()

    story.name = "OBJ_files"
    oracle.run(put(b"old"))
    story.back_up()
    oracle.run(put(b"new"))
    story.note()
    story.comes_back()


def test_a_mirror_that_kept_what_came_and_went_is_named(story, tmp_path):
    server, path = story.server, tmp_path / "APP"
    rounds.create_stream(server, "S")
    rounds.create_stream(server, "COPY", mirror={"name": "S"})
    story.put("a", b"1")
    rounds.wait_for(lambda: rounds.messages(server, "COPY") == 1, 30, "the mirror")
    rounds.backup_account(server, path, mode="incremental", sets=True)
    story.put("b", b"2", b"3")
    rounds.wait_for(lambda: rounds.messages(server, "COPY") == 3, 30, "the mirror")
    rounds.ask(server, "STREAM.PURGE.S", {"filter": "S.b"})
    story.note()
    story.put("a", b"4")
    rounds.backup_account(server, path, mode="incremental", sets=True)
    rounds.delete_all(server)
    result = rounds.restore_account(server, path, before=story.moment)
    (warning,) = rounds.warned(result, "origin_went_back", cause="backup_ahead", stream="COPY", last_seq=3)
    assert warning in rounds.of(result, "COPY")["warnings"]
    assert "sequence 3" in warning
    rounds.restore_stream(server, path / "latest" / "COPY", until="1", on_conflict="replace")
    story.put("a", b"new")
    rounds.wait_for(lambda: oracle.fetch(server, "COPY") == oracle.fetch(server, "S"), 30, "the mirror to go on")


@pytest.mark.slow
def test_a_consumer_still_waits_for_a_start_beyond_the_end(story):
    rounds.create_stream(story.server, "S")
    rounds.create_consumers(story.server, "S", ["later"], deliver_policy="by_start_sequence", opt_start_seq=4)
    story.put("a", b"1")
    story.back_up()
    story.put("a", b"2")
    story.note()
    story.put("a", b"3", b"4")
    story.comes_back()
    story.put("a", b"new 3", b"new 4")
    assert rounds.take(story.server, "S", "later", 1) == [(4, 1)]


@pytest.mark.slow
@pytest.mark.parametrize("home", ["newest", "2.14.11"], indirect=True)
@pytest.mark.parametrize("purged", [False, True])
def test_a_source_with_its_own_consumer_copies_nothing_twice(story, tmp_path, purged):
    server, path = story.server, tmp_path / "APP"
    rounds.create_stream(server, "S")
    reader = {"name": "reader", "deliver_subject": "copy.S"}
    rounds.create_consumers(server, "S", ["reader"], ack_policy="flow_control", deliver_subject="copy.S")
    rounds.create_stream(server, "COPY", sources=[{"name": "S", "consumer": reader}])
    rounds.backup_account(server, path, mode="incremental", sets=True)
    story.put("a", b"1")
    rounds.wait_for(lambda: rounds.messages(server, "COPY") == 1, 30, "the copy")
    if purged:
        rounds.ask(server, "STREAM.PURGE.COPY")
    # The copy acknowledges only at the next heartbeat.
    rounds.backup_account(server, path, mode="incremental", sets=True)
    rounds.delete_all(server)
    rounds.restore_account(server, path, set="latest")
    story.put("a", b"2")
    rounds.wait_for(lambda: oracle.stream_info(server, "COPY")["state"]["last_seq"] > 1, 30, "the copy to go on")
    assert rounds.ask(server, "STREAM.MSG.GET.COPY", {"seq": 2})["message"]["data"] == "Mg=="
