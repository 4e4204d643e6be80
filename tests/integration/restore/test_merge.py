# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""`on_conflict: merge` brings back what a stream lost, and keeps what came since. A plain client judges."""

from __future__ import annotations

import dataclasses
import hashlib
import json
import shutil
import time
from pathlib import Path

import pytest

from chaos.driver import drive
from integration import rounds
from integration.expect import fails, untouched, works
from integration.rounds import ask, create_consumers, create_stream, publish
from integration.traffic import Publisher, Worker
from servers import PASSWORD, Cluster, Options, Server, oracle, wait_for
from servers.process import free_ports

RESTORE = "jetstream_stream_restore"
V1_LINE = "2.12.15"


class Scene:
    """An account without streams, and places for backups."""

    def __init__(self, endpoint, home: Path):
        self.endpoint, self.home = endpoint, home
        self.replicas = 3 if isinstance(endpoint, Cluster) else 1

    def create(self, name="S", **config):
        create_stream(self.endpoint, name, **{"num_replicas": self.replicas, **config})

    def send(self, count, subject="S.a", word="m", **more):
        publish(self.endpoint, subject, *(f"{word}{number}".encode() for number in range(count)), **more)

    def back_up(self, name="S", **more):
        args = {**self.endpoint.connection(), "stream": name, "path": str(self.home / name), **more}
        works("jetstream_stream_backup", args)
        return self.messages(name)

    def messages(self, name="S"):
        return oracle.fetch(self.endpoint, name)

    def purge(self, name="S", **request):
        ask(self.endpoint, f"STREAM.PURGE.{name}", request or None)

    def recreate(self, name="S", **config):
        rounds.delete(self.endpoint, [name])
        self.create(name, **config)

    def args(self, name="S", **more):
        places = {"path": str(self.home / name), "safety_path": str(self.home / "safety")}
        return {**self.endpoint.connection(), **places, "on_conflict": "merge", "settle_timeout": 10, **more}

    def merge(self, name="S", **more):
        """The plan, which changes nothing; the merge, which does as planned; and a second one."""
        with untouched(self.home, endpoint=self.endpoint):
            plan = works(RESTORE, self.args(name, **more), check=True)
        done = works(RESTORE, self.args(name, **more))
        assert "natsops." not in str(oracle.stream_info(self.endpoint, name)["config"].get("metadata"))
        assert (plan["status"], done["status"]) == ("would_merge", "merged")
        same = ("history", "returned", "sequences", "kept", "removed", "replaced", "jobs_again", "renumbered")
        assert [plan["merge"].get(key) for key in same] == [done["merge"].get(key) for key in same]
        self.assert_unchanged(name, **more)
        return done

    def assert_unchanged(self, name="S", **more):
        before = oracle.stream_info(self.endpoint, name)["created"], self.messages(name)
        with untouched(self.home):
            again = works(RESTORE, self.args(name, **more))
        assert (again["status"], again["changed"]) == ("unchanged", False)
        assert (oracle.stream_info(self.endpoint, name)["created"], self.messages(name)) == before
        return again

    def refuses(self, error, *words, name="S", **more):
        for check in (True, False):
            with untouched(self.home, endpoint=self.endpoint):
                found = fails(RESTORE, self.args(name, **more), error, *words, check=check)
        return found

    def take(self, consumer, count, name="S", **more):
        return [sequence for sequence, _delivery in rounds.take(self.endpoint, name, consumer, count, **more)]

    def drain(self, consumer, name="S"):
        """All that a worker still gets, until the server says that nothing is left."""
        got = []

        def finished():
            info = ask(self.endpoint, f"CONSUMER.INFO.{name}.{consumer}")
            left = info["num_pending"] + info["num_ack_pending"]
            got.extend(self.take(consumer, left, name) if left else ())
            return not left

        wait_for(finished, 30, f"consumer {consumer} to finish")
        return sorted(got)


def moved(messages, offset):
    return [dataclasses.replace(one, seq=one.seq + offset) for one in messages]


def assert_acknowledged(publisher, found):
    """Each acknowledged message is there, in their order. One whose answer was lost can be there twice."""
    stored = [one.sha256 for one in found if one.subject == "S.a"]
    sent = [hashlib.sha256(payload).hexdigest() for _sequence, payload, _time in publisher.log]
    assert list(dict.fromkeys(stored))[: len(sent)] == sent


PLACES = [
    "V2",
    *(pytest.param(one, marks=pytest.mark.slow) for one in ("V1", "V2 cluster", "V1 cluster", "2.10.29", "2.14.11")),
]


@pytest.fixture(scope="module", params=PLACES)
def endpoint(request, server_version):
    word, _space, cluster = request.param.partition(" ")
    options = Options(version={"V2": server_version, "V1": V1_LINE}.get(word, word))
    with Cluster(options) if cluster else Server(options) as found:
        yield found


@pytest.fixture
def scene(endpoint, tmp_path):
    yield Scene(endpoint, tmp_path)
    rounds.delete_all(endpoint)


def test_a_purged_stream_has_both_parts_and_its_consumers_stay(scene):
    scene.create()
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(10, headers={"Kind": "old"})
    scene.take("W", 4)
    old = scene.back_up()
    scene.send(2, word="never backed up")
    scene.purge()
    scene.send(5, "S.b", headers={"Kind": "new"})
    assert scene.take("W", 2) == [13, 14]
    ask(scene.endpoint, "STREAM.UPDATE.S", {**oracle.stream_info(scene.endpoint, "S")["config"], "description": "live"})
    new = scene.messages()

    done = scene.merge()

    assert scene.messages() == old + new
    assert (done["merge"]["history"], done["merge"]["sequences"], done["merge"]["kept"]) == ("same", [[1, 10]], 5)
    assert 0 < done["merge"]["held_seconds"] < done["duration"]
    assert "deleted_messages_back" in done["warning_kinds"]
    config = oracle.stream_info(scene.endpoint, "S")["config"]
    assert (config["description"], config["subjects"]) == ("live", ["S.>"])
    assert oracle.stream_names(scene.endpoint) == ["S"]
    scene.send(1)
    assert scene.drain("W") == [15, 16, 17, 18]


@pytest.mark.parametrize(
    "accident",
    [{"seq": 7}, {"filter": "S.b"}, {"keep": 3}, {}],
    ids=["up to a sequence", "a subject", "all but the last", "all, and nothing came"],
)
def test_every_kind_of_purge(scene, accident):
    scene.create()
    for _round in range(3):
        scene.send(2, "S.a")
        scene.send(2, "S.b")
    whole = scene.back_up()
    scene.purge(**accident)
    scene.merge()
    assert scene.messages() == whole
    scene.purge(**accident)
    scene.send(2)
    new = scene.messages()[-2:]
    assert scene.merge()["merge"]["history"] == "same"
    assert scene.messages() == whole + new


def test_redeliver_sends_the_returned_messages_and_no_finished_live_one(scene):
    scene.create()
    create_consumers(scene.endpoint, "S", ["ALL"])
    create_consumers(scene.endpoint, "S", ["B"], filter_subject="S.b")
    create_consumers(scene.endpoint, "S", ["ONCE"], max_deliver=1)
    scene.send(3, "S.a")
    scene.send(2, "S.b")
    scene.back_up()
    scene.purge()
    scene.send(4, "S.b")
    for name in ("ALL", "B", "ONCE"):
        assert scene.take(name, 3) == [6, 7, 8]

    done = scene.merge(redeliver=True)

    assert scene.drain("ALL") == [1, 2, 3, 4, 5, 9]
    assert scene.drain("B") == [4, 5, 9]
    assert scene.drain("ONCE") == list(range(1, 10))
    said = {one["name"]: (one["returned"], one["repeated"]) for one in done["merge"]["consumers"]}
    assert said == {"ALL": (5, 0), "B": (2, 0), "ONCE": (5, 3)}


def test_redeliver_sends_no_live_message_that_a_new_consumer_has_skipped(scene):
    scene.create()
    scene.send(2)
    scene.back_up()
    scene.purge()
    scene.send(1, word="new")
    create_consumers(scene.endpoint, "S", ["W"], deliver_policy="new")
    scene.merge(redeliver=True)
    scene.send(1, word="later")
    assert scene.drain("W") == [1, 2, 4]


def test_the_options_say_which_messages_return_and_an_erased_one_stays_out(scene):
    scene.create()
    scene.send(5, "S.a")
    scene.send(2, "S.secret")
    old = scene.back_up()
    scene.purge()
    scene.send(2)
    new = scene.messages()
    scene.refuses("nothing_selected", "exclude_subjects", subjects=["S.typo"])
    scene.merge(until="2")
    assert scene.messages() == old[:2] + new
    scene.merge(since="4", exclude_subjects=["S.secret"])
    assert scene.messages() == old[:2] + old[3:5] + new


def test_a_moment_of_a_backup_that_went_on_after_the_purge(scene):
    scene.create()
    scene.send(3)
    scene.back_up()
    scene.send(3)
    old = scene.back_up(mode="incremental")
    moment = json.loads((scene.home / "S" / "manifest.json").read_text())["finished_at"]
    scene.purge()
    scene.send(2)
    new = scene.back_up(mode="incremental")
    scene.assert_unchanged()
    scene.merge(until=moment)
    assert scene.messages() == old + new


@pytest.mark.parametrize("live", [0, 5, 15])
def test_a_stream_that_was_created_again(scene, live):
    scene.create()
    create_consumers(scene.endpoint, "S", ["W", "LOST"])
    scene.send(10, headers={"Kind": "old"})
    scene.take("W", 6)
    scene.take("LOST", 8)
    old = scene.back_up()
    scene.recreate()
    create_consumers(scene.endpoint, "S", ["W", "NEW"])
    scene.send(live, word="new", headers={"Kind": "new"})
    taken = len(scene.take("W", 3)) if live else 0
    new = scene.messages()

    done = scene.merge()

    assert scene.messages() == old + moved(new, 10)
    mapping = {"first_seq": 1, "last_seq": live, "new_first_seq": 11, "new_last_seq": 10 + live, "offset": 10}
    assert (done["merge"]["history"], done["merge"].get("renumbered")) == ("created_again", mapping if live else None)
    assert done["consumers_created"] == ["LOST"]
    assert scene.drain("W") == [7, 8, 9, 10, *range(11 + taken, 11 + live)]
    assert scene.drain("LOST") == list(range(9, 11 + live))
    assert scene.drain("NEW") == list(range(1, 11 + live))


def test_a_server_that_reads_only_v1(make_server, tmp_path):
    scene = Scene(make_server(version=V1_LINE), tmp_path / "purged")
    test_a_purged_stream_has_both_parts_and_its_consumers_stay(scene)
    rounds.delete_all(scene.endpoint)
    test_a_stream_that_was_created_again(Scene(scene.endpoint, tmp_path / "again"), 5)


def test_a_pending_live_message_and_the_unfinished_old_ones_all_come(scene):
    scene.create()
    create_consumers(scene.endpoint, "S", ["W"], ack_wait=10**9)
    scene.send(4)
    scene.take("W", 1)
    scene.back_up()
    scene.recreate()
    create_consumers(scene.endpoint, "S", ["W"], ack_wait=10**9)
    scene.send(3)
    assert (scene.take("W", 1), scene.take("W", 1, ack=False)) == ([1], [2])
    done = scene.merge()
    # Its acknowledgement of the live message 2 would now mean the old one.
    assert "position_unproven" in done["warning_kinds"]
    assert scene.drain("W") == [2, 3, 4, 6, 7]


def test_a_stream_that_was_set_back_and_used(scene):
    scene.create()
    scene.send(3)
    scene.back_up(path=str(scene.home / "older"))
    scene.send(4)
    old = scene.back_up()
    works(RESTORE, scene.args("older", on_conflict="replace"))
    scene.send(6, word="new")
    new = scene.messages()[3:]
    assert scene.merge()["merge"]["history"] == "set_back"
    assert scene.messages() == old + moved(new, 4)


def test_a_consumer_that_was_rolled_back_reports_the_messages_it_repeats(scene):
    scene.create()
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(3)
    scene.back_up(path=str(scene.home / "older"))
    scene.send(2)
    assert scene.drain("W") == [1, 2, 3, 4, 5]
    scene.send(1)
    scene.back_up()
    works(RESTORE, scene.args("older", on_conflict="replace"))
    done = scene.merge()
    assert done["merge"]["consumers"] == [{"name": "W", "returned": 0, "repeated": 2}]
    assert "messages_redelivered" in done["warning_kinds"]
    assert scene.drain("W") == [1, 2, 3, 4, 5, 6]


def bucket(scene, history):
    config = {"subjects": ["$KV.B.>"], "max_msgs_per_subject": history, "allow_rollup_hdrs": True, "deny_delete": True}
    scene.create("KV_B", **config, discard="new", allow_direct=True)


@pytest.mark.parametrize("history", [1, 3])
def test_a_bucket_keeps_the_newest_value_of_each_key(scene, history):
    bucket(scene, history)
    for key in ("kept", "rewritten", "purged"):
        scene.send(3, f"$KV.B.{key}", "old")
    old = scene.back_up("KV_B")
    rounds.delete(scene.endpoint, ["KV_B"])
    bucket(scene, history)
    scene.send(1, "$KV.B.rewritten", "new")
    publish(scene.endpoint, "$KV.B.purged", b"", headers={"KV-Operation": "PURGE", "Nats-Rollup": "sub"})
    new = scene.messages("KV_B")

    done = scene.merge("KV_B")

    kept = [one for one in old if one.subject.endswith("kept")]
    earlier = [one for one in old if one.subject.endswith("rewritten")][1:]
    assert scene.messages("KV_B") == kept + earlier + moved(new, 9)
    assert (done["merge"]["removed"], done["merge"]["replaced"]) == ({}, history + 1)


@pytest.mark.parametrize("retention", ["workqueue", "interest"])
@pytest.mark.parametrize("again", [False, True], ids=["purged", "created again"])
def test_the_jobs_of_a_queue_come_back_once(scene, retention, again):
    scene.create(retention=retention)
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(8)
    scene.take("W", 3)
    wait_for(lambda: rounds.messages(scene.endpoint, "S") == 5, 10, "finished jobs to go")
    scene.back_up()
    if again:
        scene.recreate(retention=retention)
        create_consumers(scene.endpoint, "S", ["W"])
    else:
        scene.purge()
    scene.send(4)
    scene.take("W", 2)
    wait_for(lambda: rounds.messages(scene.endpoint, "S") == 2, 10, "finished jobs to go")

    done = scene.merge()

    assert done["merge"]["jobs_again"] == 5
    assert scene.drain("W") == [4, 5, 6, 7, 8, 11, 12]
    wait_for(lambda: not rounds.messages(scene.endpoint, "S"), 10, "the queue to drain")
    assert scene.assert_unchanged()["warning_kinds"] == ["messages_gone"]


@pytest.mark.parametrize("discard", ["old", "new"])
@pytest.mark.parametrize("limit", ["max_msgs", "max_bytes", "max_msgs_per_subject"])
def test_limits_that_keep_messages_out_need_consent(scene, limit, discard):
    scene.create()
    scene.send(6)
    old = scene.back_up()
    scene.purge()
    scene.send(3)
    new, info = scene.messages(), oracle.stream_info(scene.endpoint, "S")
    room = 5 * info["state"]["bytes"] // 3 if limit == "max_bytes" else 5
    ask(scene.endpoint, "STREAM.UPDATE.S", {**info["config"], limit: room, "discard": discard})

    refused = scene.refuses("would_lose_messages", "4 messages", f"({limit}: 4)", "allow_data_loss")
    assert refused["merge"]["removed"] == {limit: 4}
    scene.merge(allow_data_loss=True)

    assert scene.messages() == old[4:] + new
    assert scene.assert_unchanged()["warning_kinds"] == ["limit_exceeded"]
    scene.merge(config={limit: -1})
    assert scene.messages() == old + new


@pytest.mark.slow
def test_messages_that_are_too_old_need_consent(scene):
    scene.create()
    scene.send(2)
    time.sleep(4)
    scene.send(3)
    old = scene.back_up()
    scene.recreate(max_age=time.time_ns() - old[1].time_ns, duplicate_window=10**9)
    found = fails(RESTORE, scene.args(), "would_lose_messages", "max_age: 2")
    assert found["merge"]["returned"] == 3


def test_a_message_that_a_full_stream_pushed_out_before_a_rollup_is_no_loss(scene):
    scene.create(max_msgs=4, allow_rollup_hdrs=True)
    scene.send(1, "S.b")
    scene.send(3)
    scene.back_up()
    scene.send(1, headers={"Nats-Rollup": "sub"})
    assert scene.assert_unchanged()["merge"]["removed"] == {"max_msgs": 1}


def test_bad_input_is_refused_before_anything_is_touched(scene):
    scene.create()
    scene.create("OTHER", subjects=["S2.>"])
    scene.send(2, "S2.a")
    scene.send(3)
    scene.back_up()
    scene.purge()
    scene.refuses("other_stream", "OTHER", "different stream, S", stream="OTHER")
    scene.refuses("invalid_options", "safety_backup", safety_backup=False)
    scene.refuses("invalid_options", "redeliver", "on_conflict", on_conflict="replace", redeliver=True)
    scene.refuses("stream_exists", "set on_conflict to merge", on_conflict="fail")
    ask(scene.endpoint, "STREAM.UPDATE.S", {**oracle.stream_info(scene.endpoint, "S")["config"], "sealed": True})
    scene.refuses("stream_sealed", "sealed", "another name")


def test_the_backup_of_a_namesake_elsewhere_is_refused(scene, make_server):
    scene.create()
    scene.send(5)
    elsewhere = Scene(make_server(), scene.home)
    elsewhere.create()
    elsewhere.send(3)
    elsewhere.back_up()
    scene.refuses("other_stream", "same sequences")


def test_a_missing_stream_is_restored_and_a_lost_consumer_created(scene):
    scene.create()
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(4)
    scene.take("W", 1)
    old = scene.back_up()
    rounds.delete_all(scene.endpoint)
    assert works(RESTORE, scene.args())["status"] == "created"
    assert scene.messages() == old
    ask(scene.endpoint, "CONSUMER.DELETE.S.W")
    assert works(RESTORE, scene.args())["status"] == "finished"
    assert scene.drain("W") == [2, 3, 4]
    scene.assert_unchanged()


@pytest.mark.slow
def test_copies_of_a_merged_stream_go_on_without_a_gap_or_a_double(scene):
    scene.create()
    scene.create("MIRROR", mirror={"name": "S"})
    scene.create("ALL", sources=[{"name": "S"}])
    scene.send(5)
    scene.back_up()
    wait_for(lambda: [rounds.messages(scene.endpoint, one) for one in ("MIRROR", "ALL")] == [5, 5], 30, "the copies")
    scene.purge()
    scene.send(2, word="new")
    wait_for(lambda: [rounds.messages(scene.endpoint, one) for one in ("MIRROR", "ALL")] == [7, 7], 30, "the copies")
    scene.merge()
    scene.send(1, word="later")
    for name in ("MIRROR", "ALL"):
        rounds.wait_messages(scene.endpoint, name, 8)
        assert [one.sha256 for one in scene.messages(name)] == [one.sha256 for one in scene.messages()]


@pytest.mark.parametrize("copy", [{"mirror": {"name": "S"}}, {"sources": [{"name": "S"}]}], ids=["mirror", "source"])
@pytest.mark.parametrize("again", [False, True], ids=["purged", "created again"])
def test_a_copy_gets_back_what_its_origin_no_longer_has(scene, copy, again):
    scene.create()
    scene.create("C", **copy)
    scene.send(6)
    wanted = [one.sha256 for one in scene.messages()]
    wait_for(lambda: rounds.messages(scene.endpoint, "C") == 6, 30, "the copy")
    scene.back_up("C")
    scene.purge(seq=5)
    scene.recreate("C", **copy) if again else scene.purge("C")
    scene.send(2, word="new")
    wait_for(lambda: rounds.messages(scene.endpoint, "C") == (4 if again else 2), 30, "the copy")

    scene.merge("C")

    scene.send(1, word="later")
    wanted += [one.sha256 for one in scene.messages()[-3:]]
    wait_for(lambda: scene.messages("C")[-1].sha256 == wanted[-1], 30, "the next copy")
    assert [one.sha256 for one in scene.messages("C")] == wanted


@pytest.mark.slow
def test_a_mirror_that_will_get_second_copies_is_named(scene):
    scene.create()
    scene.create("C", sources=[{"name": "S"}])
    scene.create("MIRROR", mirror={"name": "C"})
    scene.send(4)
    rounds.wait_messages(scene.endpoint, "MIRROR", 4)
    scene.back_up("C")
    scene.purge(seq=4)
    scene.recreate("C", sources=[{"name": "S"}])
    rounds.wait_messages(scene.endpoint, "C", 1)

    done = works(RESTORE, scene.args("C"))

    assert "duplicates" in rounds.warned(done, "origin_went_back", cause="renumbered", stream="MIRROR")[0], done
    rounds.wait_messages(scene.endpoint, "MIRROR", 5)
    assert len({one.sha256 for one in scene.messages("MIRROR")}) == 4


@pytest.mark.slow
@pytest.mark.parametrize("together", [True, False], ids=["one run", "two runs"])
def test_a_copy_that_is_merged_right_after_its_queue_copies_nothing_twice(make_cluster, tmp_path, together):
    scene = Scene(make_cluster(version="2.15.4"), tmp_path)
    scene.create(retention="workqueue")
    create_consumers(scene.endpoint, "S", ["W"])
    scene.create("C", sources=[{"name": "S"}])
    scene.send(3)
    rounds.wait_messages(scene.endpoint, "C", 3)
    works("jetstream_account_backup", {**scene.endpoint.connection(), "path": str(tmp_path / "APP")})
    scene.purge()
    scene.recreate("C", sources=[{"name": "S"}])
    scene.send(1, word="new")
    rounds.wait_messages(scene.endpoint, "C", 1)

    for streams in (["S", "C"],) if together else (["S"], ["C"]):
        works("jetstream_account_restore", scene.args("APP", streams=streams, allow_data_loss=True))

    scene.send(1, word="later")
    wanted = [one.sha256 for one in scene.messages()]
    wait_for(lambda: scene.messages("C")[-1].sha256 == wanted[-1], 60, "the next copy")
    assert [one.sha256 for one in scene.messages("C")] == wanted


def test_a_worker_of_a_mirror_that_was_created_again_gets_its_unfinished_messages(scene):
    scene.create()
    scene.create("C", mirror={"name": "S"})
    create_consumers(scene.endpoint, "C", ["W"])
    scene.send(5)
    rounds.wait_messages(scene.endpoint, "C", 5)
    scene.take("W", 1, "C")
    scene.back_up("C")
    scene.purge(seq=4)
    scene.recreate("C", mirror={"name": "S"})
    create_consumers(scene.endpoint, "C", ["W"])
    rounds.wait_messages(scene.endpoint, "C", 2)
    assert scene.drain("W", "C") == [4, 5]

    scene.merge("C")

    assert scene.drain("W", "C") == [2, 3]


@pytest.mark.slow
def test_a_copy_that_will_read_the_returned_end_of_its_origin_again_is_named(scene):
    scene.create()
    scene.create("C", sources=[{"name": "S"}])
    scene.send(3)
    rounds.wait_messages(scene.endpoint, "C", 3)
    works("jetstream_account_backup", {**scene.endpoint.connection(), "path": str(scene.home / "APP")})
    ask(scene.endpoint, "STREAM.MSG.DELETE.S", {"seq": 3})
    scene.recreate("C", sources=[{"name": "S"}])
    rounds.wait_messages(scene.endpoint, "C", 2)

    plan = works("jetstream_account_restore", scene.args("APP"), check=True)

    assert rounds.warned(plan, "duplicates_possible", cause="behind_sources", stream="C"), plan


def test_a_copy_of_a_queue_needs_consent(scene):
    scene.create(retention="interest")
    create_consumers(scene.endpoint, "S", ["W"])
    scene.create("C", sources=[{"name": "S"}])
    scene.send(3)
    wait_for(lambda: rounds.messages(scene.endpoint, "C") == 3, 30, "the copy")
    scene.back_up("C")
    scene.purge("C")
    fails(RESTORE, scene.args("C"), "would_lose_messages", "from S", "allow_data_loss")


@pytest.mark.parametrize("again", [False, True], ids=["purged", "created again"])
@pytest.mark.parametrize("size", [0, pytest.param(150, marks=pytest.mark.slow)], ids=["small", "large"])
def test_no_acknowledged_message_is_lost_while_publishers_go_on(scene, again, size):
    scene.create()
    publish(scene.endpoint, "S.large", *(bytes([number]) * 100_000 for number in range(size or 3)))
    old = scene.back_up()
    scene.recreate() if again else scene.purge()
    publish(scene.endpoint, "S.large", *(bytes([number]) * 99_000 for number in range(size)))
    live = scene.messages()
    with Publisher(scene.endpoint, "S.a", pause=0.002) as publisher:
        publisher.wait()
        done = works(RESTORE, scene.args())
        publisher.wait()
    found = oracle.dump(scene.endpoint, "S")
    assert found[: len(old) + len(live)] == old + moved(live, len(old) * again)
    assert_acknowledged(publisher, found)
    assert done["safety_backup"]["messages"] == done["merge"]["kept"] > len(live)


def test_options_that_select_nothing_of_an_account_do_not_advise_to_replace(scene):
    scene.create()
    scene.send(2)
    scene.back_up()
    args = {**scene.args(subjects=["S.typo"]), "path": str(scene.home)}
    del args["safety_path"]
    found = fails("jetstream_account_restore", args, "nothing_selected", "exclude_subjects")
    assert "replace" not in found["msg"]
    assert "empty" not in found["msg"]


@pytest.mark.slow
def test_the_blocks_of_a_large_stream_are_joined_where_it_was_cut(scene):
    scene.create()
    publish(scene.endpoint, "S.large", *(bytes([number]) * 200_000 for number in range(200)))
    old = scene.back_up()
    scene.purge(seq=107)
    publish(scene.endpoint, "S.large", *(bytes([number]) * 199_000 for number in range(130)))
    new = scene.messages()[-130:]
    scene.merge()
    assert scene.messages() == old + new
    if scene.replicas == 1:
        scene.endpoint.stop()
        scene.endpoint.start()
        assert scene.messages() == old + new


def test_a_stream_that_was_created_again_behind_the_old_sequences(scene):
    scene.create()
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(4)
    scene.take("W", 2)
    old = scene.back_up()
    scene.recreate(first_seq=100)
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(2)
    scene.take("W", 1)
    new = scene.messages()
    done = scene.merge()
    assert scene.messages() == old + new
    assert {"configuration_changed", "position_unproven"} <= set(done["warning_kinds"])
    assert scene.drain("W") == [3, 4, 101]


def test_an_object_store_keeps_the_newest_object_of_each_name_and_no_stray_data(scene):
    async def work(put, *, create=False):
        client = await oracle.connect(scene.endpoint)
        js = client.jetstream()
        store = await (js.create_object_store("O", replicas=scene.replicas) if create else js.object_store("O"))
        for name, data in put.items():
            await store.put(name, data)
        found = {one.name: (await store.get(one.name)).data for one in await store.list()}
        await client.close()
        return found

    oracle.run(work({"kept": b"k" * 300_000, "rewritten": b"o" * 300_000}, create=True))
    scene.back_up("OBJ_O")
    rounds.delete(scene.endpoint, ["OBJ_O"])
    oracle.run(work({"rewritten": b"new"}, create=True))
    scene.merge("OBJ_O")
    assert oracle.run(work({})) == {"kept": b"k" * 300_000, "rewritten": b"new"}
    assert len(scene.messages("OBJ_O")) == 4 + 2


@pytest.mark.parametrize("again", [False, True], ids=["purged", "created again"])
def test_a_busy_work_queue_loses_no_job(scene, again):
    scene.create(retention="workqueue")
    create_consumers(scene.endpoint, "S", ["W"], ack_wait=10**9)
    scene.send(500, word="old")
    scene.back_up()
    if again:
        scene.recreate(retention="workqueue")
        create_consumers(scene.endpoint, "S", ["W"], ack_wait=10**9)
    else:
        scene.purge()
    with Worker(scene.endpoint, "S", "W", batch=1, pause=0) as worker:
        with Publisher(scene.endpoint, "S.a") as publisher:
            publisher.wait()
            assert works(RESTORE, scene.args())["merge"]["jobs_again"] == 500
            publisher.wait()
        wait_for(lambda: not rounds.messages(scene.endpoint, "S"), 120, "the queue to drain")
    got = [payload for _sequence, payload in worker.received]
    assert {*(b"old%d" % number for number in range(500)), *(one[1] for one in publisher.log)} <= set(got)


def test_a_busy_bucket_ends_with_the_last_value_of_each_key(scene):
    bucket(scene, 1)
    for key in range(20):
        scene.send(1, f"$KV.B.k{key}", "old")
    old = scene.back_up("KV_B")
    rounds.delete(scene.endpoint, ["KV_B"])
    bucket(scene, 1)
    with Publisher(scene.endpoint, lambda number: f"$KV.B.k{min(number // 5, 9)}", pause=0.005) as publisher:
        publisher.wait()
        works(RESTORE, scene.args("KV_B"))
        publisher.wait(60)
    found = scene.messages("KV_B")
    assert found[:10] == old[10:]
    wanted = [hashlib.sha256(b"live %d" % (key * 5 + 4)).hexdigest() for key in range(9)]
    assert [one.sha256 for one in found[10:19]] == wanted


@pytest.fixture
def purged(make_server, tmp_path):
    """A purged stream with new messages, and all that it must have in the end."""
    scene = Scene(make_server(), tmp_path)
    scene.create()
    scene.send(4)
    old = scene.back_up()
    scene.purge()
    scene.send(3, word="new")
    return scene, old + scene.messages()


def at(place, act):
    """Do something when the module first comes to a place."""
    return lambda point, running: (act(running) if point.name.endswith(f"{place}#1") else None) or ""


def test_another_host_does_not_restore_over_a_killed_merge(purged):
    scene, whole = purged
    killed = at("delete_if_there:STREAM.DELETE.answer", lambda running: running.process.kill())
    assert drive("stream_restore", scene.args(), killed) is None
    elsewhere = scene.home / "elsewhere"
    scene.refuses("merge_unfinished", "only in safety backup", on_conflict="fail", safety_path=str(elsewhere))
    shutil.copytree(scene.home / "safety", elsewhere)
    assert "resumed" in works(RESTORE, scene.args(safety_path=str(elsewhere)))["warning_kinds"]
    assert scene.messages() == whole
    # The first host still has its note, and finds that nothing is missing.
    works(RESTORE, scene.args())
    assert scene.messages() == whole
    scene.assert_unchanged()


def test_what_an_application_writes_after_a_killed_merge_is_kept_too(purged):
    scene, whole = purged
    killed = at("delete_if_there:STREAM.DELETE.answer", lambda running: running.process.kill())
    assert drive("stream_restore", scene.args(), killed) is None
    rounds.delete_all(scene.endpoint)
    scene.create()
    scene.send(2, word="later")
    later = scene.messages()
    works(RESTORE, scene.args())
    assert scene.messages() == whole + moved(later, 7)


def test_a_setting_that_is_changed_during_the_merge_is_not_lost(purged):
    scene, whole = purged

    def change(_running):
        ask(scene.endpoint, "STREAM.UPDATE.S", {**oracle.stream_info(scene.endpoint, "S")["config"], "max_msgs": 50})

    assert drive("stream_restore", scene.args(), at("request:STREAM.SNAPSHOT", change))["error"] == "changed_meanwhile"
    scene.merge()
    assert (scene.messages(), oracle.stream_info(scene.endpoint, "S")["config"]["max_msgs"]) == (whole, 50)


def test_a_limit_that_publishers_reach_during_the_merge_needs_consent_too(purged):
    scene, whole = purged
    ask(scene.endpoint, "STREAM.UPDATE.S", {**oracle.stream_info(scene.endpoint, "S")["config"], "max_msgs": 8})
    found = drive("stream_restore", scene.args(), at("take_subjects:STREAM.UPDATE", lambda _running: scene.send(3)))
    assert (found["error"], found["merge"]["removed"], found["changed"]) == (
        "would_lose_messages",
        {"max_msgs": 2},
        False,
    )
    scene.send(1)
    assert [one.seq for one in scene.messages()] == list(range(5, 12))
    assert scene.messages()[:3] == whole[4:]


def test_a_job_that_goes_while_it_is_compared_is_not_taken_for_the_old_one(make_server, tmp_path):
    server = make_server()
    scene = Scene(server, tmp_path)
    scene.create(retention="workqueue")
    create_consumers(server, "S", ["W"])
    scene.send(5)
    old = scene.back_up()
    scene.recreate(retention="workqueue")
    create_consumers(server, "S", ["W"])
    scene.send(3, word="new")
    new = scene.messages()[:2]
    finish = at(":STREAM.MSG.GET", lambda _running: ask(server, "STREAM.MSG.DELETE.S", {"seq": 3}) and None)
    assert drive("stream_restore", scene.args(), finish)["merge"]["history"] == "created_again"
    assert scene.messages() == old + moved(new, 5)


@pytest.mark.slow
@pytest.mark.min_server("2.12")
def test_a_schedule_that_has_run_does_not_run_again(make_server, tmp_path):
    server = make_server()
    scene = Scene(server, tmp_path)
    scene.create(allow_msg_schedules=True)
    scene.send(2)
    soon = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 3))
    scene.send(1, "S.plan", headers={"Nats-Schedule": f"@at {soon}", "Nats-Schedule-Target": "S.due"})
    old = scene.back_up()
    wait_for(lambda: scene.messages()[-1].subject == "S.due", 30, "the schedule")
    scene.purge(filter="S.a")
    live = scene.messages()
    scene.merge()
    assert scene.messages() == old[:2] + live


@pytest.mark.slow
def test_a_stream_in_another_domain(make_server, tmp_path):
    (port,) = free_ports(1)
    hub = make_server(domain="hub", extra={"leafnodes": {"listen": f"127.0.0.1:{port}"}})
    link = {"leafnodes": {"remotes": [{"url": f"nats-leaf://app:{PASSWORD}@127.0.0.1:{port}", "account": "APP"}]}}
    with Server(Options(version=hub.version, domain="leaf", extra=link), name="far") as leaf:
        scene = Scene(hub, tmp_path)
        scene.create()
        publish(hub, "S.large", *(bytes([number]) * 900_000 for number in range(4)))
        old = scene.back_up()
        scene.recreate()
        publish(hub, "S.large", b"new" * 300_000)
        new = scene.messages()
        wait_for(lambda: hub.monitor("/leafz").get("leafs"), 15, "the link")
        scene.merge(servers=[leaf.url], domain="hub")
        assert scene.messages() == old + moved(new, 4)
        assert "Leafnode connection closed" not in hub.log()


@pytest.mark.slow
@pytest.mark.parametrize("forth", [True, False], ids=["V1 into V2", "V2 into V1"])
def test_a_backup_of_another_release_line(make_server, server_version, tmp_path, forth):
    first, second = (make_server(version=one) for one in (V1_LINE, server_version)[:: 1 if forth else -1])
    before, scene = Scene(first, tmp_path), Scene(second, tmp_path)
    before.create()
    create_consumers(first, "S", ["W"])
    before.send(5, headers={"Kind": "old"})
    before.take("W", 2)
    old = before.back_up()
    scene.create()
    scene.send(2, word="new")
    new = scene.messages()
    scene.merge()
    assert scene.messages() == old + moved(new, 5)
    assert scene.drain("W") == [3, 4, 5, 6, 7]


def test_a_consumer_that_has_not_reached_the_erased_first_message_gets_it(scene):
    scene.create()
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(3)
    scene.back_up()
    ask(scene.endpoint, "STREAM.MSG.DELETE.S", {"seq": 1})
    scene.merge()
    assert scene.drain("W") == [1, 2, 3]


def test_a_consumer_with_an_inactive_threshold_returns_if_it_went_with_its_stream(scene):
    scene.create()
    create_consumers(scene.endpoint, "S", ["W"], inactive_threshold=3600 * 10**9)
    scene.send(3)
    scene.take("W", 1)
    scene.back_up()
    scene.recreate()
    scene.send(1)
    assert scene.merge()["consumers_created"] == ["W"]
    assert scene.drain("W") == [2, 3, 4]


@pytest.mark.slow
def test_a_copy_that_waits_beyond_a_new_origin_is_named_also_if_nothing_returns(scene):
    scene.create()
    scene.create("ALL", sources=[{"name": "S"}])
    scene.send(5)
    rounds.wait_messages(scene.endpoint, "ALL", 5)
    scene.purge()
    scene.back_up()
    scene.recreate()
    found = works(RESTORE, scene.args())
    assert (found["status"], found["warning_kinds"]) == ("unchanged", ["origin_went_back"])


@pytest.mark.slow
def test_a_copy_whose_messages_do_not_show_where_it_waits_is_named_too(make_server, tmp_path):
    scene = Scene(make_server(version=V1_LINE), tmp_path)
    scene.create()
    scene.create("ALL", sources=[{"name": "S"}])
    scene.send(5)
    rounds.wait_messages(scene.endpoint, "ALL", 5)
    scene.purge()
    scene.purge("ALL")
    scene.back_up()
    scene.recreate()
    assert works(RESTORE, scene.args())["warning_kinds"] == ["origin_went_back"]


@pytest.mark.slow
def test_finished_messages_that_an_increment_does_not_know_are_counted(scene):
    scene.create()
    create_consumers(scene.endpoint, "S", ["W"], ack_wait=3600 * 10**9)
    scene.back_up(mode="incremental")
    scene.send(3)
    scene.take("W", 1, ack=False)
    scene.take("W", 1)
    scene.back_up(mode="incremental")
    scene.recreate()
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(1)
    said = scene.merge()["merge"]["consumers"]
    assert said == [{"name": "W", "returned": len(scene.drain("W")) - 1, "repeated": 1}]


@pytest.mark.slow
def test_redeliver_leaves_out_the_consumer_that_a_user_has_made_for_a_copy(tmp_path):
    with Server(Options(version="2.15.4")) as server:
        scene = Scene(server, tmp_path)
        scene.create()
        create_consumers(server, "S", ["C"], ack_policy="flow_control", deliver_subject="copy.C")
        scene.create("ALL", sources=[{"name": "S", "consumer": {"name": "C", "deliver_subject": "copy.C"}}])
        scene.send(3)
        rounds.wait_messages(server, "ALL", 3)
        scene.back_up()
        scene.purge()
        assert scene.merge(redeliver=True)["merge"]["consumers"] == []
        scene.send(1, word="later")
        wait_for(lambda: scene.messages("ALL")[-1].sha256 == scene.messages()[-1].sha256, 60, "the copy")
        assert len(scene.messages("ALL")) == 4


@pytest.mark.slow
def test_a_mirror_whose_own_consumer_has_passed_the_new_messages_is_named(make_server, tmp_path):
    scene = Scene(make_server(version="2.15.4"), tmp_path)
    reader = {"ack_policy": "flow_control", "deliver_subject": "copy.C"}
    scene.create()
    create_consumers(scene.endpoint, "S", ["C"], **reader)
    scene.create("MIRROR", mirror={"name": "S", "consumer": {"name": "C", "deliver_subject": "copy.C"}})
    scene.send(3)
    rounds.wait_messages(scene.endpoint, "MIRROR", 3)
    scene.back_up()
    scene.recreate()
    create_consumers(scene.endpoint, "S", ["C"], **reader)
    scene.send(1, word="new")
    assert "origin_went_back" in works(RESTORE, scene.args())["warning_kinds"]


def test_a_consumer_that_waited_for_a_later_sequence_skips_no_new_message(scene):
    scene.create()
    scene.send(5)
    scene.back_up()
    scene.recreate()
    create_consumers(scene.endpoint, "S", ["W"], deliver_policy="by_start_sequence", opt_start_seq=4)
    scene.send(1, word="new")
    scene.merge(until=2)
    scene.send(2, word="later")
    assert scene.drain("W")[-2:] == [7, 8]


@pytest.mark.slow
@pytest.mark.parametrize("line", ["2.15.4", V1_LINE])
def test_a_consumer_that_a_cluster_has_refused_leaves_a_way_to_merge(make_cluster, tmp_path, line):
    scene = Scene(make_cluster(version=line), tmp_path)
    scene.create(retention="workqueue")
    create_consumers(scene.endpoint, "S", ["W"])
    scene.send(3)
    old = scene.back_up()
    scene.purge()
    scene.send(2)
    new = scene.messages()
    second = {"stream_name": "S", "config": {"durable_name": "X", "ack_policy": "explicit", "filter_subject": "S.a"}}
    assert "error" in oracle.request(scene.endpoint, "CONSUMER.CREATE.S.X", second)
    if line == V1_LINE:
        # These servers show it like one that is about to start.
        fails(RESTORE, scene.args(), "consumers_missing", "delete the consumers", "times out")
        with pytest.raises(oracle.OracleError, match="timeout"):
            oracle.request(scene.endpoint, "CONSUMER.DELETE.S.X", timeout=3)
    assert works(RESTORE, scene.args())["status"] == "merged"
    assert scene.messages() == old + new
    assert scene.drain("W") == [1, 2, 3, 4, 5]


@pytest.mark.slow
def test_what_a_sourcing_stream_copies_again_during_its_merge_is_there_once(make_server, tmp_path):
    scene = Scene(make_server(), tmp_path)
    scene.create()
    scene.create("C", sources=[{"name": "S"}])
    scene.send(4)
    wanted = [one.sha256 for one in scene.messages()]
    wait_for(lambda: rounds.messages(scene.endpoint, "C") == 4, 30, "the copy")
    scene.back_up("C")
    scene.recreate()
    scene.recreate("C", sources=[{"name": "S"}])

    def origin_has_some_again(_running):
        scene.send(2)
        wait_for(lambda: rounds.messages(scene.endpoint, "C") == 2, 30, "the copy")

    done = drive("stream_restore", scene.args("C"), at("request:STREAM.SNAPSHOT", origin_has_some_again))
    assert (done["merge"]["returned"], done["merge"]["replaced"]) == (2, 2)
    assert sorted(one.sha256 for one in scene.messages("C")) == sorted(wanted)
