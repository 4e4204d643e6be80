# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""`reset_consumers` returns consumers to their positions, and leaves the stream alone. A plain client judges."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import datetime
import threading
import time

import nats
import pytest

from chaos.driver import kill_at
from integration import rounds
from integration.expect import fails, untouched, works
from integration.restore.test_applications import BARRED
from integration.restore.test_from_store import NAME, Jobs
from integration.restore.test_merge import RESTORE, Scene
from integration.rounds import ask, create_consumers
from servers import oracle, wait_for

ACCOUNT = "jetstream_account_restore"
NUMBERS = ("old_position", "new_position", "skipped", "redelivered", "dropped")


class Positions(Scene):
    def args(self, name="S", **more):
        return super().args(name, **{"on_conflict": "fail", "reset_consumers": ["W"], **more})

    def consumer(self, name="W", stream="S", **config):
        create_consumers(self.endpoint, stream, [name], **config)

    def delete(self, name="W", stream="S"):
        ask(self.endpoint, f"CONSUMER.DELETE.{stream}.{name}")

    def lose(self, name="W", stream="S", **config):
        """As after a power cut: the application declares its consumer again."""
        self.delete(name, stream)
        self.consumer(name, stream, **config)

    def stream(self):
        info = oracle.stream_info(self.endpoint, "S")
        return info["created"], info["config"], self.messages()

    def reset(self, **more):
        """The plan, which changes nothing; the run, which does as planned; and a second one. Returns the numbers."""
        before = self.stream()
        with untouched(self.home, endpoint=self.endpoint):
            plan = works(RESTORE, self.args(**more), check=True)
        self.done = done = works(RESTORE, self.args(**more))
        assert (plan["status"], done["status"], done["changed"]) == ("would_reset", "reset", True)
        planned, found = ([{**one, "ack_floor": 0} for one in run["consumers_reset"]] for run in (plan, done))
        assert (planned, plan["warning_kinds"]) == (found, done["warning_kinds"])
        assert more.get("allow_data_loss") or self.stream() == before
        consumers = oracle.consumers(self.endpoint, "S")
        assert not [name for name in consumers if name.startswith("natsops")]
        assert works(RESTORE, self.args(**more))["changed"] is False
        assert oracle.consumers(self.endpoint, "S") == consumers
        assert all(one["exact"] for one in done["consumers_reset"])
        return {one["consumer"]: tuple(one[key] for key in NUMBERS) for one in done["consumers_reset"]}

    def worked(self, **config):
        """A backup of 10 messages, of which W has acknowledged 6. Then 5 more arrive."""
        self.create(**config)
        self.consumer()
        self.send(10)
        self.take("W", 6)
        self.back_up()
        self.send(5)


@pytest.fixture
def scene(make_server, tmp_path):
    return Positions(make_server(), tmp_path)


@pytest.fixture
def resets(server_version):
    """Whether the server has CONSUMER.RESET."""
    return tuple(map(int, server_version.split(".")[:2])) >= (2, 14)


@pytest.fixture(params=["make_server", "make_cluster"], ids=["R1", "R3"])
def anywhere(request, tmp_path):
    return Positions(request.getfixturevalue(request.param)(), tmp_path)


def test_forwards_backwards_and_missing(anywhere, resets):
    scene = anywhere
    scene.worked()
    scene.lose()
    assert scene.reset() == {"W": (0, 6, 6, 0, 0)}
    assert scene.done["warning_kinds"] == ([] if resets else ["consumer_changed"])
    if resets:
        scene.consumer()  # its application can still declare it
    assert scene.drain("W") == list(range(7, 16))
    assert scene.reset() == {"W": (15, 6, 0, 9, 0)}
    assert scene.drain("W") == list(range(7, 16))
    scene.delete()
    assert scene.reset() == {"W": (None, 6, 6, 0, 0)}
    assert scene.done["consumers_created"] == ["W"]
    assert scene.drain("W") == list(range(7, 16))


def test_the_counts_respect_filters_and_deleted_messages(scene):
    scene.create()
    filters = {"lost": {"filter_subject": "S.a"}, "hasty": {"filter_subjects": ["S.a", "S.b"]}, "other": {}}
    for name, config in filters.items():
        scene.consumer(name, **config)
    for _round in range(4):
        for subject in ("S.a", "S.b", "S.c"):
            scene.send(1, subject)
    assert (scene.take("lost", 3), scene.take("hasty", 2)) == ([1, 4, 7], [1, 2])
    scene.back_up()
    for subject in ("S.c", "S.a", "S.b"):
        scene.send(150, subject)
    assert (len(scene.drain("hasty")), scene.take("other", 2)) == (306, [1, 2])
    for sequence in (4, 200):
        ask(scene.endpoint, "STREAM.MSG.DELETE.S", {"seq": sequence})
    scene.lose("lost", filter_subject="S.a")
    found = scene.reset(reset_consumers=["lost", "h*"])
    assert {name: one[2:] for name, one in found.items()} == {"lost": (2, 0, 0), "hasty": (0, 304, 0)}
    later = [one for one in range(163, 463) if one != 200]
    assert scene.drain("lost") == [10, *later[:149]]
    assert scene.drain("hasty") == [5, 7, 8, 10, 11, *later]
    assert scene.take("other", 1) == [3]


@pytest.mark.parametrize("mode", ["full", "incremental"])
def test_pending_messages_of_the_backup_are_not_skipped(anywhere, mode):
    scene = anywhere
    scene.create()
    scene.consumer(ack_wait=3600 * 10**9)
    scene.send(10)
    scene.back_up(mode=mode)
    scene.take("W", 3)
    scene.take("W", 2, ack=False)
    scene.take("W", 3)
    scene.back_up(mode=mode)
    assert works(RESTORE, scene.args())["changed"] is False
    scene.lose(ack_wait=3600 * 10**9)
    scene.take("W", 1)
    scene.take("W", 1, ack=False)
    assert scene.reset() == {"W": (1, 3, 2, 0, 0)}
    assert "messages_redelivered" in scene.done["warning_kinds"]
    assert scene.drain("W") == list(range(4, 11))


@pytest.mark.parametrize("policy", ["new", "last", "by_start_time", "by_start_sequence"])
def test_deliver_policies(scene, policy):
    scene.create()
    scene.send(3)
    now = datetime.datetime.now(datetime.UTC).isoformat()
    starts = {"by_start_time": {"opt_start_time": now}, "by_start_sequence": {"opt_start_seq": 4}}
    config = {"deliver_policy": policy, **starts.get(policy, {})}
    scene.consumer(**config)
    scene.send(5)
    last = scene.take("W", 2)[-1]
    scene.back_up()
    scene.lose(**config)
    assert scene.reset()["W"][1] == last
    assert scene.drain("W") == list(range(last + 1, 9))


def test_a_push_consumer(scene):
    scene.create()
    scene.consumer(deliver_subject="push")
    scene.send(4)

    async def receive(number):
        client = await oracle.connect(scene.endpoint)
        subscription, found = await client.subscribe("push"), []
        for _one in range(number):
            message = await subscription.next_msg(10)
            await message.ack_sync()
            found.append(message.metadata.sequence.stream)
        await asyncio.sleep(0.2)
        assert not subscription.pending_msgs
        await client.close()
        return found

    oracle.run(receive(4))
    scene.back_up()
    scene.send(2)
    scene.lose(deliver_subject="push")
    assert scene.reset() == {"W": (0, 4, 4, 0, 0)}
    assert oracle.run(receive(2)) == [5, 6]


def test_an_interest_stream_keeps_what_another_consumer_needs(anywhere):
    scene = anywhere
    scene.create(retention="interest")
    scene.consumer()
    scene.consumer("slow")
    scene.send(10)
    scene.take("W", 6)
    scene.back_up()
    scene.lose()
    scene.take("slow", 2)
    found = scene.refuses("would_lose_messages", "2 messages", "allow_data_loss")
    assert [(one["skipped"], one["dropped"]) for one in found["consumers_reset"]] == [(6, 2)]
    # Together with a consumer that goes back, nothing is dropped.
    assert scene.reset(reset_consumers=["*"]) == {"W": (0, 6, 6, 0, 0), "slow": (2, 0, 0, 2, 0)}
    assert (scene.drain("W"), scene.drain("slow")) == (list(range(7, 11)), list(range(1, 11)))


def test_an_interest_stream_keeps_the_messages_of_a_recreated_consumer(scene):
    scene.create(retention="interest")
    scene.consumer(deliver_policy="new", max_deliver=-1)
    scene.consumer("slow")
    scene.send(10)
    scene.take("W", 2)
    scene.back_up()
    scene.take("W", 4)
    scene.send(5)
    # A killed run leaves the consumer deleted, and the other one then finishes its work.
    kill_at("stream_restore", scene.args(), "patiently:CONSUMER.DURABLE.CREATE#1")
    assert "W" not in oracle.consumers(scene.endpoint, "S")
    scene.drain("slow")
    wait_for(lambda: rounds.messages(scene.endpoint, "S") == 13, 10, "the finished messages to go")
    assert scene.reset() == {"W": (None, 2, 0, 0, 0)}
    assert scene.drain("W") == list(range(3, 16))


@pytest.mark.parametrize("retention", ["limits", "interest"])
@pytest.mark.parametrize("version", ["2.12.15", "2.15.4"])
def test_the_account_has_no_consumer_to_spare(make_server, tmp_path, version, retention):
    scene = Positions(make_server(version=version, accounts={"APP": {"jetstream": {"max_consumers": 3}}}), tmp_path)
    scene.create(retention=retention)
    for name in ("W", "slow", "idle"):
        scene.consumer(name)
    scene.send(10)
    scene.take("W", 6)
    scene.back_up()
    scene.lose()
    if (version, retention) == ("2.12.15", "interest"):
        for check in (True, False):
            with untouched(tmp_path, endpoint=scene.endpoint):
                assert "Raise max_consumers" in fails(RESTORE, scene.args(), "consumer_refused", check=check)["msg"]
        scene.delete("idle")
    scene.reset()
    assert scene.drain("W") == list(range(7, 11))

    scene.delete()
    scene.consumer("idle")
    scene.consumer("other")
    assert "Raise max_consumers" in fails(RESTORE, scene.args(), "consumer_refused", check=True)["msg"]


def test_a_work_queue_has_nothing_to_skip_or_redeliver(anywhere):
    scene = anywhere
    scene.worked(retention="workqueue")
    scene.take("W", 2)
    scene.lose()
    assert works(RESTORE, scene.args())["changed"] is False
    scene.delete()
    assert scene.reset() == {"W": (None, 6, 0, 0, 0)}
    assert scene.drain("W") == list(range(9, 16))


def test_a_work_queue_drops_skipped_messages_only_with_consent(scene, resets):
    scene.create(retention="workqueue")
    scene.consumer(filter_subject="S.a")
    scene.send(3, "S.b")
    scene.send(10)
    # The disk returns to a state in which the jobs were not done yet.
    scene.back_up()
    (scene.home / "S").rename(scene.home / "earlier")
    scene.take("W", 6)
    scene.back_up()
    rounds.delete(scene.endpoint, ["S"])
    works(RESTORE, scene.args(path=str(scene.home / "earlier"), reset_consumers=[]))
    if not resets:
        left = works(RESTORE, scene.args())
        assert (left["changed"], left["warning_kinds"]) == (False, ["messages_redelivered"])
        return
    scene.refuses("would_lose_messages", "delete 6 messages")
    assert scene.reset(allow_data_loss=True)["W"][1:] == (9, 6, 0, 6)
    assert scene.drain("W") == list(range(10, 14))
    assert rounds.messages(scene.endpoint, "S") >= 3


def test_another_history_is_refused(scene):
    scene.worked()
    scene.recreate()
    scene.consumer()
    scene.send(20)
    scene.refuses("other_stream", "recreated", "merge")
    scene.take("W", 3)
    (scene.home / "S").rename(scene.home / "first")
    scene.back_up()
    works(RESTORE, scene.args(path=str(scene.home / "first"), on_conflict="merge", reset_consumers=[]))
    scene.refuses("other_stream", "renumbered")
    assert scene.reset(path=str(scene.home / "first"))["W"][1] == 6
    rounds.delete(scene.endpoint, ["S"])
    scene.refuses("stream_not_found", "does not exist")


def test_a_rollback_is_refused_only_below_the_position(scene):
    scene.worked()
    back = {"on_conflict": "replace", "reset_consumers": []}
    works(RESTORE, scene.args(until="8", **back))
    scene.send(4)
    scene.lose()
    assert scene.reset() == {"W": (0, 6, 6, 0, 0)}
    works(RESTORE, scene.args(until="4", **back))
    scene.send(10)
    scene.refuses("other_stream", "sequence 4", "position 6")


def test_wrong_options_are_refused(scene):
    scene.worked()
    scene.lose()
    scene.refuses("nothing_selected", "'X'", "S > W", reset_consumers=["W", "X"])
    scene.refuses("nothing_selected", reset_consumers=["T > W"])
    scene.refuses("nothing_selected", reset_consumers=[""])
    wrong = {"on_conflict": "merge", "replicas": 1, "subjects": ["S.a"], "config": {"max_msgs": 1}, "until": "3"}
    for name, value in wrong.items():
        scene.refuses("invalid_options", name, "reset_consumers", **{name: value})
    scene.refuses("invalid_options", "until", until="2020-01-01T00:00:00Z")


@pytest.mark.min_server("2.14")
def test_the_consumer_of_a_mirror_is_never_selected(scene):
    scene.worked(retention="interest")
    ask(scene.endpoint, "STREAM.CREATE.M", {"name": "M", "mirror": {"name": "S"}})
    wait_for(lambda: rounds.messages(scene.endpoint, "M") == 9, 10, "the mirror")
    scene.back_up()
    assert len(rounds.manifest(scene.home / "S")["consumers"]) == 2
    found = works(RESTORE, scene.args(reset_consumers=["*"]))
    assert [one["consumer"] for one in found["consumers_reset"]] == ["W"]


@pytest.mark.parametrize("mode", ["full", "incremental"])
def test_an_account_and_an_earlier_time(scene, mode):
    path, names = scene.home / "repository" / "APP", ("S", "T", "U")
    for name in names:
        scene.create(name)
        scene.consumer(stream=name)
        scene.send(10, f"{name}.a")
    for taken in (2, 3, 4):
        time.sleep(1.1)  # sets are named by the second
        before = datetime.datetime.now(datetime.UTC).isoformat()
        for name in names:
            scene.take("W", taken, name)
        rounds.backup_account(scene.endpoint, path, sets=True, mode=mode)
    args = {**scene.endpoint.connection(), "path": str(path), "before": before}
    with untouched(endpoint=scene.endpoint):
        fails(ACCOUNT, {**args, "reset_consumers": ["S > W", "T > X"]}, "nothing_selected", "T > X")
    done = works(ACCOUNT, {**args, "reset_consumers": "S > W,T>*"})
    assert (rounds.statuses(done), done["summary"]["reset"]) == ({"S": "reset", "T": "reset"}, 2)
    assert [scene.take("W", 1, name) for name in names] == [[6], [6], [10]]


def test_a_conflict_names_the_option(scene):
    scene.worked()
    scene.lose()
    scene.refuses("stream_exists", "reset_consumers to W", reset_consumers=[])


@pytest.mark.min_server("2.14")
def test_a_missing_permission_is_refused_before_any_change(make_server, tmp_path):
    scene = Positions(make_server(users=(BARRED,)), tmp_path)
    scene.worked()
    scene.lose()
    scene.refuses("permission_denied", "CONSUMER.RESET.S.W", **scene.endpoint.connection("barred"))


def test_from_an_encrypted_object_store(scene):
    jobs = Jobs(scene.endpoint, scene.home)
    scene.create(NAME)
    scene.consumer(stream=NAME, filter_subject=f"{NAME}.a")
    scene.send(10, f"{NAME}.a")
    scene.take("W", 6, NAME)
    jobs.backup()
    scene.lose(stream=NAME, filter_subject=f"{NAME}.a")
    for check in (True, False):
        (stream,) = jobs.run("account_restore", reset_consumers=["W"], check=check)["streams"]
        assert [one["skipped"] for one in stream["consumers_reset"]] == [6]
    assert scene.drain("W", NAME) == [7, 8, 9, 10]


def test_running_workers_miss_no_message_after_the_position(anywhere):
    scene = anywhere
    scene.worked()
    scene.lose()
    got, done = [], threading.Event()

    def work():
        while not done.is_set():
            # Before 2.14, the consumer is absent for a moment.
            with contextlib.suppress(nats.errors.Error, oracle.OracleError):
                got.extend(scene.take("W", 1))
            done.wait(0.2)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        worker = pool.submit(work)
        try:
            wait_for(lambda: got, 20, "the worker")
            works(RESTORE, scene.args())
        finally:
            done.set()
    worker.result()
    assert {*got, *scene.drain("W")} >= set(range(7, 16))
