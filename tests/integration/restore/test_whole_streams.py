# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""More than messages: given-up jobs, starts of consumers, positions of sources, consumers of mirrors."""

from __future__ import annotations

import asyncio
import contextlib
import datetime
import hashlib
import threading

import nats.errors
import pytest

from integration import rounds
from servers import Cluster, Options, Server, User, oracle, wait_for
from servers.ansible import ModuleProcess, run_module
from servers.binaries import nats_server
from servers.gate import Gate
from servers.server import ServerError
from servers.sites import Sites

SLOW = pytest.mark.slow
NUMBERS = {hashlib.sha256(str(number).encode()).hexdigest(): number for number in range(100)}
KEYS = {"src": "ORIGIN.>", "dest": "Q.>"}
PLACES = [
    "newest",
    *(pytest.param(one, marks=SLOW) for one in ("2.14.11", "2.12.15", "2.10.29")),
    *(pytest.param(f"{one} x3", marks=SLOW) for one in ("newest", "2.14.11", "2.12.15")),
]
WAYS = ["full", "increment", *(pytest.param(one, marks=SLOW) for one in ("merged", "command line"))]


class Scene:
    """An account, a plain client of it, and one directory for the backups of each stream."""

    def __init__(self, endpoint, path):
        self.endpoint, self.path = endpoint, path
        self.clustered = isinstance(endpoint, Cluster)

    def create(self, name, **config):
        rounds.create_stream(self.endpoint, name, num_replicas=3 if self.clustered else 1, **config)

    def consumer(self, stream, name, **config):
        rounds.create_consumers(self.endpoint, stream, [name], **config)

    def publish(self, subject, *numbers):
        rounds.publish(self.endpoint, subject, *(str(number).encode() for number in numbers))

    def ask(self, subject, body=None):
        return oracle.ask(self.endpoint, subject, body)

    def work(self, stream, consumer, *, fail=(), leave=()):
        """Take all jobs. Returns them, in the order of their deliveries."""

        async def run():
            client, got = await oracle.connect(self.endpoint), []
            try:
                pull = await oracle.bind(client, stream, consumer)
                with contextlib.suppress(nats.errors.TimeoutError, asyncio.TimeoutError):
                    while True:
                        (job,) = await pull.fetch(1, timeout=1.5 if self.clustered else 0.4)
                        got.append(int(job.data))
                        if got[-1] not in leave:
                            await client.request(job.reply, b"-NAK" if got[-1] in fail else b"+ACK", timeout=5)
                return got
            finally:
                await client.close()

        return oracle.run(run())

    def held(self, stream):
        """The jobs in a stream; None if it changed while it was read."""
        try:
            return [NUMBERS.get(one.sha256) for one in oracle.fetch(self.endpoint, stream)]
        except oracle.OracleError:
            return None

    def holds(self, stream, wanted):
        with contextlib.suppress(ServerError):
            wait_for(lambda: self.held(stream) == wanted, 45, f"{wanted} in {stream}")
        assert self.held(stream) == wanted

    def begin(self, stream, way):
        """The full backup that an increment follows."""
        if way in ("increment", "merged"):
            rounds.backup_stream(self.endpoint, self.path / stream, stream)

    def back_up(self, stream, way="full"):
        path, mode = self.path / stream, "incremental" if way in ("increment", "merged") else "full"
        rounds.backup_stream(self.endpoint, path, stream, mode=mode)
        assert ("chain" in rounds.manifest(path)) == (mode == "incremental")
        assert not rounds.backup_stream(self.endpoint, path, stream, mode=mode)["changed"]
        if way == "command line":
            rounds.without_manifests(path)
        if way == "merged":
            merged = run_module("jetstream_backup_merge", {"path": str(path), "dest": str(self.path / "merged")})
            assert not merged.get("failed"), merged
            path.rename(self.path / f"{stream}.chain")
            (self.path / "merged").rename(path)

    def restore(self, stream, **options):
        """Lose a stream, and restore it twice."""
        if stream in oracle.stream_names(self.endpoint):
            rounds.delete(self.endpoint, [stream])
        result = rounds.restore_stream(self.endpoint, self.path / stream, **options)
        again = rounds.restore_stream(self.endpoint, self.path / stream, **options)
        assert not again["changed"], again
        return result

    def restart(self):
        for server in self.endpoint.running if self.clustered else [self.endpoint]:
            server.restart()
        if self.clustered:
            self.endpoint.wait_ready()
            for name in oracle.stream_names(self.endpoint):
                self.endpoint.settle(name)


@pytest.fixture(scope="module", params=PLACES)
def home(request, server_version):
    version = request.param.split()[0].replace("newest", server_version)
    with (Cluster if "x3" in request.param else Server)(Options(version=version)) as endpoint:
        yield endpoint


@pytest.fixture
def scene(home, tmp_path):
    yield Scene(home, tmp_path)
    rounds.delete_all(home)


def stays(scene, stream, consumer, given_up):
    """The jobs are there, and stay while the application goes on. Some servers need to deliver them again."""
    interest = scene.ask(f"STREAM.INFO.{stream}")["config"]["retention"] == "interest"
    forgets = scene.endpoint.line < (2, 12) or (scene.clustered and interest)
    scene.holds(stream, given_up)
    scene.publish(f"{stream}.a", 20)
    again = scene.work(stream, consumer, fail=given_up)
    assert set(again) == {20, *(given_up if forgets else ())}
    if not forgets:
        scene.holds(stream, given_up)


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize(
    ("retention", "deliveries", "given_up"), [("workqueue", 1, [2, 5]), pytest.param("interest", 2, [1, 4], marks=SLOW)]
)
def test_given_up_jobs_stay(scene, way, retention, deliveries, given_up):
    scene.create("Q", retention=retention)
    scene.consumer("Q", "worker", max_deliver=deliveries)
    scene.publish("Q.a", 1)
    scene.begin("Q", way)
    scene.publish("Q.a", 2, 3, 4, 5)
    scene.work("Q", "worker", fail=given_up)
    scene.holds("Q", given_up)
    scene.back_up("Q", way)
    scene.restore("Q")
    scene.restart()
    stays(scene, "Q", "worker", given_up)


@pytest.mark.parametrize("way", WAYS[:3])
@pytest.mark.parametrize("retention", ["workqueue", pytest.param("interest", marks=SLOW)])
def test_a_job_that_reached_max_deliver_before_a_partial_purge_is_restored(scene, way, retention):
    """The purge resets the consumer's redelivery counts. A replicated stream would then delete the job by itself."""
    rounds.create_stream(scene.endpoint, "Q", retention=retention, num_replicas=1)
    scene.consumer("Q", "worker", max_deliver=2)
    scene.publish("Q.a", 1)
    scene.begin("Q", way)
    scene.publish("Q.a", 2, 3)
    scene.work("Q", "worker", fail=[2])
    scene.publish("Q.b", 4)
    scene.ask("STREAM.PURGE.Q", {"filter": "Q.b"})
    assert scene.ask("CONSUMER.INFO.Q.worker")["num_redelivered"] == 0
    scene.holds("Q", [2])
    scene.back_up("Q", way)
    assert not rounds.warned(scene.restore("Q"), "messages_gone")
    stays(scene, "Q", "worker", [2])


def test_a_replicated_queue_keeps_such_a_job(make_cluster, tmp_path):
    scene = Scene(make_cluster(), tmp_path)
    scene.create("Q", retention="workqueue")
    scene.consumer("Q", "worker", max_deliver=2)
    scene.publish("Q.a", 1, 2, 3)
    scene.work("Q", "worker", fail=[2])
    scene.publish("Q.b", 4)
    scene.ask("STREAM.PURGE.Q", {"filter": "Q.b"})
    scene.holds("Q", [2])
    scene.back_up("Q")
    assert not rounds.warned(scene.restore("Q"), "messages_gone")
    scene.holds("Q", [2])


@SLOW
@pytest.mark.parametrize(("retention", "mode"), [("workqueue", "incremental"), ("interest", "full")])
def test_jobs_that_are_acknowledged_during_a_backup_do_not_stay(scene, retention, mode):
    rounds.create_stream(scene.endpoint, "Q", retention=retention, num_replicas=1)
    names = ["first", "second"] if retention == "interest" else ["first"]
    rounds.create_consumers(scene.endpoint, "Q", names, max_deliver=20, ack_wait=10**9)
    scene.begin("Q", "increment")

    async def work_during_backup():
        async with await oracle.connect(scene.endpoint) as client:
            pulls = [await oracle.bind(client, "Q", name) for name in names]
            backup = asyncio.create_task(
                asyncio.to_thread(rounds.backup_stream, scene.endpoint, scene.path / "Q", "Q", mode=mode)
            )
            while not backup.done():
                await client.request("Q.a", b"1", timeout=10)
                for pull in pulls:
                    (job,) = await pull.fetch(1, timeout=10)
                    await job.ack()
            await backup

    def drained():
        for name in names:
            scene.work("Q", name)
        return scene.held("Q") == []

    oracle.run(work_during_backup())
    assert scene.restore("Q")["last_seq"] > 0
    wait_for(drained, 20, "an empty queue")


@pytest.mark.parametrize("way", WAYS[:3])
def test_a_job_that_one_gave_up_and_another_still_needs(scene, way):
    if scene.endpoint.line < (2, 12):
        pytest.skip("2.10 does not keep such a job itself")
    scene.create("Q", retention="interest")
    for name, deliveries in (("picky", 1), ("patient", 3), ("slow", -1)):
        scene.consumer("Q", name, max_deliver=deliveries)
    scene.publish("Q.a", 1)
    scene.begin("Q", way)
    scene.publish("Q.a", 2, 3, 4)
    scene.work("Q", "picky", fail=[2])
    scene.work("Q", "patient")
    scene.back_up("Q", way)
    result = scene.restore("Q")
    assert [scene.work("Q", name) for name in ("picky", "patient", "slow")] == [[], [], [1, 2, 3, 4]]
    unknown = scene.clustered and scene.endpoint.line >= (2, 15)
    scene.holds("Q", [1, 2, 3, 4] if unknown else [2])
    assert bool(rounds.warned(result, "position_unproven", cause="given_up", consumer="picky")) == unknown
    assert "patient" not in str(result["warning_details"])


def test_a_stream_that_is_created_again_keeps_given_up_jobs(scene, tmp_path):
    scene.create("Q", retention="workqueue")
    scene.consumer("Q", "worker", max_deliver=1)
    scene.publish("Q.a", 1, 2, 3, 4, 5)
    scene.work("Q", "worker", fail=[2, 5])
    wanted = {"name": "Q", "retention": "interest", "recreate": "backup", "backup_path": str(tmp_path / "kept")}
    result = run_module("jetstream_stream", {**scene.endpoint.connection(), **wanted, "subjects": ["Q.>"]})
    assert not result.get("failed"), result
    assert result["changed"]
    stays(scene, "Q", "worker", [2, 5])


@pytest.mark.parametrize("way", WAYS[:3])
def test_consumers_keep_where_they_started(scene, way):
    scene.create("S")
    scene.publish("S.a", 1, 2)
    scene.publish("S.b", 3, 4)
    scene.begin("S", way)
    policies = {
        "new": ({"deliver_policy": "new"}, [5, 6]),
        "last": ({"deliver_policy": "last"}, [4, 5, 6]),
        "each": ({"deliver_policy": "last_per_subject", "filter_subject": "S.b"}, [4, 5, 6]),
        "third": ({"deliver_policy": "by_start_sequence", "opt_start_seq": 3}, [3, 4, 5, 6]),
        "memory": ({"deliver_policy": "new", "mem_storage": True}, [5, 6]),
    }
    for name, (config, _wanted) in policies.items():
        scene.consumer("S", f"{name}-idle", **config)
        scene.consumer("S", f"{name}-busy", ack_wait=10**9, **config)
    scene.publish("S.b", 5, 6)
    for name in policies:
        rounds.take(scene.endpoint, "S", f"{name}-busy", 1, ack=False)
    scene.back_up("S", way)
    scene.restore("S")
    for name, (_config, wanted) in policies.items():
        assert scene.work("S", f"{name}-idle") == wanted, name
        got = set()
        wait_for(lambda n=name, g=got, w=wanted: g.update(scene.work("S", f"{n}-busy")) or g >= set(w), 20, name)
        assert sorted(got) == wanted, name


@pytest.mark.parametrize("way", WAYS[:2])
def test_a_consumer_whose_floor_lies_before_the_stream(scene, way):
    """Finished jobs come again only from a backup that does not list the open ones, and a warning says so."""
    scene.create("S", max_msgs=3)
    scene.consumer("S", "worker", ack_wait=600 * 10**9)
    scene.publish("S.a", 1)
    scene.begin("S", way)
    scene.publish("S.a", 2, 3, 4)
    scene.work("S", "worker", leave=[2])
    scene.back_up("S", way)
    result = scene.restore("S")
    unlisted = way == "increment" or (scene.clustered and scene.endpoint.line >= (2, 15))
    assert bool(rounds.warned(result, "messages_redelivered", consumer="worker")) == unlisted
    assert scene.work("S", "worker") == ([2, 3, 4] if unlisted else [])


def lose_copies(scene, loss):
    """Q has copied the jobs 1 to 10, and loses the last one. Returns those that it keeps."""
    scene.holds("Q", list(range(1, 11)))
    if loss == "purged":
        scene.ask("STREAM.PURGE.Q")
        return []
    if loss == "erased":
        scene.ask("STREAM.MSG.DELETE.Q", {"seq": 10})
        return list(range(1, 10))
    kept = [3] if loss == "one open" else []
    scene.work("Q", "worker", leave=kept)
    scene.holds("Q", kept)
    return kept


@pytest.mark.parametrize(
    ("loss", "way", "origin_too"),
    [
        ("finished", "full", False),
        ("one open", "increment", False),
        ("erased", "command line", False),
        *(
            pytest.param(*one, marks=SLOW)
            for one in (
                ("finished", "command line", True),
                ("finished", "increment", True),
                ("one open", "full", False),
                ("one open", "full", True),
                ("purged", "merged", False),
            )
        ),
    ],
)
def test_a_source_goes_on_where_it_was(scene, loss, way, origin_too):
    scene.create("ORIGIN")
    retention = "limits" if loss in ("erased", "purged") else "workqueue"
    scene.create("Q", retention=retention, sources=[{"name": "ORIGIN"}])
    scene.consumer("Q", "worker", ack_wait=600 * 10**9)
    scene.publish("ORIGIN.a", 1)
    scene.holds("Q", [1])
    scene.begin("Q", way)
    scene.publish("ORIGIN.a", *range(2, 11))
    kept = lose_copies(scene, loss)
    before = oracle.fetch(scene.endpoint, "Q")
    scene.back_up("Q", way)
    rounds.delete(scene.endpoint, ["Q"])
    scene.publish("ORIGIN.a", 11)
    if origin_too:
        scene.back_up("ORIGIN")
        scene.restore("ORIGIN")
    result = scene.restore("Q")
    scene.publish("ORIGIN.a", 12)
    scene.holds("Q", [*kept, 11, 12])
    # A restored origin has a new identity, which the header of the last sourced message needs.
    comparable = rounds.without_identities if origin_too else list
    assert comparable(oracle.fetch(scene.endpoint, "Q")[: len(kept)]) == comparable(before)
    assert bool(rounds.warned(result, "position_unproven", origin="ORIGIN")) == (way == "command line")
    assert scene.work("Q", "worker")[-2:] == [11, 12]


@pytest.mark.parametrize("way", [WAYS[0], WAYS[3]])
def test_several_sources_with_filters(scene, way):
    for name in "ABC":
        scene.create(name)
    moved = [{"src": "B.x.>", "dest": "moved.>"}]
    sources = [{"name": "A", "filter_subject": "A.x.*"}, {"name": "B", "subject_transforms": moved}, {"name": "C"}]
    scene.create("Q", retention="workqueue", subjects=["Q.>"], sources=sources, max_msgs=20)
    scene.consumer("Q", "worker", ack_wait=600 * 10**9)
    for subject, numbers in (("B.x.1", [1, 2]), ("A.y.1", [90]), ("A.x.1", [3, 4, 5]), ("Q.a", [6])):
        scene.publish(subject, *numbers)
        wait_for(lambda n=numbers: n[-1] in (90, *(scene.held("Q") or ())), 30, "the copies")
    scene.work("Q", "worker", leave=[3])
    scene.back_up("Q", way)
    rounds.delete(scene.endpoint, ["Q"])
    for subject, number in (("A.x.1", 7), ("B.x.1", 8), ("C.a", 9)):
        scene.publish(subject, number)
    scene.restore("Q")
    rounds.wait_messages(scene.endpoint, "Q", 4)
    assert sorted(scene.held("Q")) == [3, 7, 8, 9]
    assert scene.ask("STREAM.INFO.Q")["config"]["max_msgs"] == 20


def test_a_part_does_not_copy_again_what_it_left_out(scene):
    scene.create("ORIGIN")
    scene.create("Q", sources=[{"name": "ORIGIN"}])
    scene.publish("ORIGIN.a", 1, 2)
    scene.publish("ORIGIN.b", 3, 4)
    scene.holds("Q", [1, 2, 3, 4])
    scene.back_up("Q")
    scene.restore("Q", exclude_subjects=["ORIGIN.b"])
    scene.publish("ORIGIN.a", 5)
    scene.holds("Q", [1, 2, 5])


@SLOW
def test_a_drained_queue_outlives_the_restore_of_its_origin(scene):
    scene.create("ORIGIN")
    scene.create("Q", retention="workqueue", sources=[{"name": "ORIGIN"}])
    scene.consumer("Q", "worker")
    scene.publish("ORIGIN.a", *range(1, 11))
    lose_copies(scene, "finished")
    scene.back_up("ORIGIN")
    scene.restore("ORIGIN")
    scene.publish("ORIGIN.a", 11)
    scene.holds("Q", [11])


def queue_with_copies(scene, retention, way):
    """Q has a worker, a mirror and a sourcing stream. The jobs 2 and 3 are open."""
    if scene.endpoint.line < (2, 14):
        pytest.skip("mirrors keep consumers from 2.14 on")
    scene.create("Q", retention=retention)
    scene.consumer("Q", "worker")
    scene.create("MIRROR", mirror={"name": "Q"})
    scene.create("COPY", sources=[{"name": "Q"}])
    wait_for(lambda: len(oracle.consumers(scene.endpoint, "Q")) == 3, 30, "the consumers of the copies")
    scene.publish("Q.a", 1)
    scene.begin("Q", way)
    scene.work("Q", "worker")
    scene.publish("Q.a", 2, 3)
    for name in ("MIRROR", "COPY"):
        scene.holds(name, [1, 2, 3])
    scene.holds("Q", [2, 3])
    scene.back_up("Q", way)


@pytest.mark.parametrize(
    ("retention", "way"),
    [
        ("workqueue", "full"),
        pytest.param("interest", "increment", marks=SLOW),
        pytest.param("workqueue", "command line", marks=SLOW),
    ],
)
def test_a_queue_drains_without_its_mirror(scene, retention, way):
    queue_with_copies(scene, retention, way)
    rounds.delete_all(scene.endpoint)
    result = scene.restore("Q")
    assert any("stream MIRROR" in one for one in rounds.warned(result, "consumer_missing", cause="owner_missing"))
    assert list(oracle.consumers(scene.endpoint, "Q")) == ["worker"]
    assert scene.work("Q", "worker") == [2, 3]
    scene.holds("Q", [])


@SLOW
@pytest.mark.parametrize("copies", ["live", "are restored too"])
def test_a_mirror_goes_on(scene, copies):
    """It gets also a job that is finished before it is back, and none twice."""
    queue_with_copies(scene, "workqueue", "increment")
    if copies == "live":
        scene.restore("Q")
    else:
        rounds.backup_account(scene.endpoint, scene.path / "account")
        rounds.delete_all(scene.endpoint)
        rounds.restore_account(scene.endpoint, scene.path / "account")
    scene.publish("Q.a", 4)
    assert scene.work("Q", "worker") == [2, 3, 4]
    for name in ("MIRROR", "COPY"):
        scene.holds(name, [1, 2, 3, 4])
    scene.holds("Q", [])


@pytest.mark.parametrize("way", [WAYS[1], pytest.param("full", marks=SLOW)])
def test_finished_jobs_that_waited_for_a_lost_mirror_go(scene, way):
    if scene.endpoint.line < (2, 14):
        pytest.skip("mirrors keep consumers from 2.14 on")
    scene.create("Q", retention="workqueue")
    scene.consumer("Q", "worker", max_deliver=2)
    scene.create("MIRROR", mirror={"name": "Q"})
    (name,) = wait_for(lambda: set(oracle.consumers(scene.endpoint, "Q")) - {"worker"}, 30, "the mirror's consumer")
    scene.ask(f"CONSUMER.PAUSE.Q.{name}", {"pause_until": "2100-01-01T00:00:00Z"})
    scene.publish("Q.a", 1)
    scene.begin("Q", way)
    scene.publish("Q.a", 2, 3)
    scene.work("Q", "worker")
    scene.publish("Q.a", 4)
    scene.holds("Q", [1, 2, 3, 4])
    scene.back_up("Q", way)
    rounds.delete_all(scene.endpoint)
    scene.restore("Q", on_conflict="replace")
    scene.holds("Q", [4])
    assert scene.work("Q", "worker") == [4]
    scene.holds("Q", [])
    binary = str(nats_server(scene.endpoint.version))
    drilled = run_module("jetstream_backup_drill", {"path": str(scene.path / "Q"), "server_binary": binary})
    assert not drilled.get("failed"), drilled["msg"]


@SLOW
@pytest.mark.parametrize("loss", ["deleted key", "rollup", "expired"])
def test_a_bucket_goes_on_where_it_was(scene, loss):
    """It refuses to delete messages, and has room for one of each subject."""
    scene.create("ORIGIN")
    limits = {"max_msgs_per_subject": 1, "deny_delete": True, "discard": "new", "allow_rollup_hdrs": True}
    age = {"max_age": 8 * 10**9, "duplicate_window": 10**9} if loss == "expired" else {}
    scene.create("Q", subjects=["Q.>"], sources=[{"name": "ORIGIN", "subject_transforms": [KEYS]}], **limits, **age)
    for number in (1, 2, 3):
        scene.publish(f"ORIGIN.{number}", number)
    scene.holds("Q", [1, 2, 3])
    if loss != "expired":
        rounds.publish(scene.endpoint, "Q.3", b"0", headers={"Nats-Rollup": "sub"} if loss == "rollup" else None)
    kept = [] if loss == "expired" else [1, 2, 0]
    scene.holds("Q", kept)
    before = scene.ask("STREAM.INFO.Q")["config"]
    scene.back_up("Q")
    scene.restore("Q")
    scene.publish("ORIGIN.4", 4)
    scene.holds("Q", [*kept, 4])
    after = scene.ask("STREAM.INFO.Q")
    assert after["state"]["last_seq"] == (5 if kept else 4)
    assert {name: after["config"][name] for name in limits} == limits
    assert after["config"].get("metadata") == before.get("metadata")


@SLOW
@pytest.mark.parametrize("at", ["STREAM.MSG.DELETE", "STREAM.UPDATE"])
def test_a_killed_restore_leaves_no_placeholder(scene, at):
    scene.create("ORIGIN")
    scene.create("Q", retention="workqueue", subjects=["Q.>"], sources=[{"name": "ORIGIN"}])
    scene.consumer("Q", "worker", ack_wait=600 * 10**9)
    scene.publish("ORIGIN.a", *range(1, 11))
    lose_copies(scene, "one open")
    scene.back_up("Q")
    rounds.delete(scene.endpoint, ["Q"])
    scene.publish("ORIGIN.a", 11)
    reached = threading.Event()
    if scene.endpoint.line >= (2, 15) and not scene.clustered:
        # This server deletes the placeholder itself, so the restore only looks it up.
        at = at.replace("MSG.DELETE", "MSG.GET.Q")

    def passes(message):
        # The first request to delete only asks for the permission.
        if at in message.line and b'"seq": 0' not in message.content:
            reached.set()
        return not reached.is_set()

    with Gate(lambda: int(scene.endpoint.url.rpartition(":")[2]), passes) as gate:
        arguments = {**scene.endpoint.connection(), "servers": [gate.url], "path": str(scene.path / "Q")}
        process = ModuleProcess("jetstream_stream_restore", arguments)
        try:
            assert reached.wait(60)
            wait_for(lambda: 11 in (scene.held("Q") or ()), 30, "the next copy")
        finally:
            process.kill()
    assert rounds.restore_stream(scene.endpoint, scene.path / "Q", check=True)["changed"]
    rounds.restore_stream(scene.endpoint, scene.path / "Q")
    scene.holds("Q", [3, 11])
    assert scene.work("Q", "worker")[-1] == 11


@SLOW
def test_a_position_outlives_the_leader(scene):
    if scene.endpoint.line < (2, 15):
        pytest.skip("older servers forget it also without a restore")
    scene.create("ORIGIN")
    scene.create("Q", retention="workqueue", sources=[{"name": "ORIGIN"}])
    scene.consumer("Q", "worker", ack_wait=600 * 10**9)
    scene.publish("ORIGIN.a", *range(1, 11))
    lose_copies(scene, "one open")
    scene.back_up("Q")
    scene.restore("Q")
    if scene.clustered:
        scene.ask("STREAM.LEADER.STEPDOWN.Q")
    else:
        scene.restart()
    scene.publish("ORIGIN.a", 11)
    scene.holds("Q", [3, 11])


@SLOW
def test_a_moment_between_two_increments_under_another_name(scene):
    scene.create("ORIGIN")
    scene.create("Q", retention="workqueue", sources=[{"name": "ORIGIN"}])
    scene.consumer("Q", "worker", max_deliver=1)
    scene.publish("ORIGIN.a", 1)
    scene.holds("Q", [1])
    scene.begin("Q", "increment")
    scene.publish("ORIGIN.a", 2, 3, 4)
    scene.holds("Q", [1, 2, 3, 4])
    scene.work("Q", "worker", fail=[2])
    scene.holds("Q", [2])
    scene.back_up("Q", "increment")
    moment = datetime.datetime.now(datetime.timezone.utc).isoformat()
    scene.publish("ORIGIN.a", 5)
    scene.holds("Q", [2, 5])
    scene.back_up("Q", "increment")
    rounds.restore_stream(scene.endpoint, scene.path / "Q", stream="OTHER", until=moment)
    scene.holds("OTHER", [2, 5])
    assert scene.work("OTHER", "worker", fail=[2]) == ([5] if scene.endpoint.line >= (2, 12) else [2, 5])


@SLOW
def test_the_command_line_restores_given_up_jobs_of_a_merged_backup(scene, nats_cli):
    if scene.endpoint.line < (2, 12):
        pytest.skip("2.10 deletes them when it loads the consumer")
    scene.create("Q", retention="workqueue")
    scene.consumer("Q", "worker", max_deliver=1)
    scene.publish("Q.a", 1)
    scene.begin("Q", "merged")
    scene.publish("Q.a", 2, 3)
    scene.work("Q", "worker", fail=[1, 3])
    scene.holds("Q", [1, 3])
    scene.back_up("Q", "merged")
    rounds.delete(scene.endpoint, ["Q"])
    nats_cli.run(scene.endpoint, "backup", "restore", "stream", scene.path / "Q", "--no-progress")
    wait_for(lambda: oracle.consumers(scene.endpoint, "Q"), 30, "the consumer")
    stays(scene, "Q", "worker", [1, 3])


@SLOW
@pytest.mark.parametrize("version", ["newest", "2.14.11"])
def test_streams_of_another_domain(version, server_version, tmp_path):
    with Sites(server_version if version == "newest" else version) as sites:
        here, there = Scene(sites.origin, tmp_path), Scene(sites.standby, tmp_path)
        external = {"external": {"api": "$JS.A.API"}}
        here.create("ORIGIN")
        here.create("JOBS", retention="workqueue")
        here.consumer("JOBS", "worker")
        there.create("MIRROR", mirror={"name": "JOBS", **external})
        there.create("Q", retention="workqueue", sources=[{"name": "ORIGIN", **external}])
        there.consumer("Q", "worker", ack_wait=600 * 10**9)
        here.publish("ORIGIN.a", *range(1, 11))
        lose_copies(there, "one open")
        there.back_up("Q")
        there.restore("Q")
        here.publish("ORIGIN.a", 11)
        there.holds("Q", [3, 11])
        # A living mirror gets also the job that is finished before it is back.
        here.publish("JOBS.a", 1)
        there.holds("MIRROR", [1])
        here.back_up("JOBS")
        here.restore("JOBS")
        here.publish("JOBS.a", 2)
        assert here.work("JOBS", "worker") == [1, 2]
        there.holds("MIRROR", [1, 2])
        rounds.delete(sites.origin, ["JOBS"])
        sites.link.cut()
        wait_for(lambda: not sites.origin.monitor("/leafz")["leafnodes"], 30, "the end of the link")
        here.restore("JOBS")
        assert here.work("JOBS", "worker") == [1]
        here.holds("JOBS", [])


@SLOW
def test_a_user_who_may_not_delete_messages(server_version, tmp_path):
    denied = {"publish": {"deny": ["$JS.API.STREAM.MSG.DELETE.*"]}}
    with Server(Options(version=server_version, users=(User("careful", permissions=denied),))) as server:
        scene = Scene(server, tmp_path)
        scene.create("ORIGIN")
        scene.create("Q", sources=[{"name": "ORIGIN"}])
        scene.publish("ORIGIN.a", *range(1, 11))
        kept = lose_copies(scene, "erased")
        scene.back_up("Q")
        result = scene.restore("Q", as_user="careful")
        (warning,) = rounds.warned(
            result, "duplicates_possible", cause="source_position_lost", first_seq=10, last_seq=10
        )
        assert "sequence 10 of ORIGIN" in warning
        scene.holds("Q", [*kept, 10])


@pytest.mark.slow
@pytest.mark.parametrize("lost", [("Q",), ("COPY", "Q")])
@pytest.mark.parametrize("copy", [{"sources": [{"name": "Q"}]}, {"mirror": {"name": "Q"}}], ids=str)
def test_jobs_wait_for_a_worker_in_memory_although_a_copy_has_read_them(make_cluster, tmp_path, copy, lost):
    cluster = make_cluster(version="2.14.11")
    rounds.create_stream(cluster, "Q", retention="workqueue", num_replicas=3)
    rounds.create_consumers(cluster, "Q", ["worker"], mem_storage=True)
    rounds.create_stream(cluster, "COPY", num_replicas=3, **copy)
    rounds.publish(cluster, "Q.a", b"1", b"2", b"3")

    def copied():
        listed = rounds.ask(cluster, "CONSUMER.LIST.Q")["consumers"]
        return any(one["name"].startswith("JS_") and one["ack_floor"]["stream_seq"] == 3 for one in listed)

    rounds.wait_for(copied, 60, "the copy to acknowledge all jobs")
    rounds.backup_account(cluster, tmp_path / "APP")
    for name in lost:
        rounds.ask(cluster, f"STREAM.DELETE.{name}")
    rounds.restore_account(cluster, tmp_path / "APP")
    rounds.publish(cluster, "Q.a", b"4")
    rounds.wait_messages(cluster, "COPY", 4)
    assert [one.seq for one in oracle.fetch(cluster, "Q")] == [1, 2, 3, 4]
    assert rounds.messages(cluster, "COPY") == 4
    assert Scene(cluster, tmp_path).work("Q", "worker") == [1, 2, 3, 4]
    rounds.wait_for(lambda: not rounds.messages(cluster, "Q"), 60, "the queue to drain")


@pytest.mark.slow
def test_all_replicas_of_an_empty_mirror_follow_an_origin_that_has_moved_on(make_cluster, tmp_path):
    cluster = make_cluster()
    rounds.create_stream(cluster, "ORIGIN")
    rounds.create_stream(cluster, "M", mirror={"name": "ORIGIN"}, num_replicas=3, storage="memory")
    rounds.publish(cluster, "ORIGIN.a", b"1", b"2")
    rounds.wait_messages(cluster, "M", 2)
    rounds.ask(cluster, "STREAM.PURGE.M")
    rounds.backup_account(cluster, tmp_path / "APP")
    rounds.delete(cluster, ["M"])
    rounds.publish(cluster, "ORIGIN.a", b"3", b"4", b"5", b"6")
    rounds.ask(cluster, "STREAM.PURGE.ORIGIN", {"seq": 4})
    rounds.ask(cluster, "STREAM.MSG.DELETE.ORIGIN", {"seq": 5})
    rounds.restore_account(cluster, tmp_path / "APP", streams=["M"], settle_timeout=10)
    rounds.publish(cluster, "ORIGIN.a", b"7")

    def replicas():
        accounts = (
            one for node in cluster.nodes for one in node.monitor("/jsz?acc=APP&streams=true")["account_details"]
        )
        states = [
            one["state"] for account in accounts for one in account.get("stream_detail", ()) if one["name"] == "M"
        ]
        return [(one["messages"], one["last_seq"]) for one in states]

    wait_for(lambda: replicas() == [(3, 7)] * 3, 30, "three messages on each replica")


@pytest.mark.slow
def test_a_queue_and_its_copy_are_replaced_together(make_cluster, tmp_path):
    scene = Scene(make_cluster(), tmp_path)
    scene.create("Q", retention="workqueue")
    scene.consumer("Q", "worker")
    scene.create("COPY", sources=[{"name": "Q"}])
    scene.publish("Q.a", 1, 2, 3)
    scene.holds("COPY", [1, 2, 3])
    rounds.backup_account(scene.endpoint, tmp_path / "APP")
    scene.publish("Q.a", 4)
    scene.holds("COPY", [1, 2, 3, 4])
    result = rounds.restore_account(scene.endpoint, tmp_path / "APP", on_conflict="replace")
    assert rounds.statuses(result) == {"Q": "replaced", "COPY": "replaced"}
    scene.publish("Q.a", 5)
    scene.holds("COPY", [1, 2, 3, 5])
    assert "has not been assigned" not in scene.endpoint.log()


def test_a_worker_in_memory_that_has_passed_the_jobs_of_others(make_server, tmp_path):
    scene = Scene(make_server(version="2.14.11"), tmp_path)
    scene.create("Q", retention="workqueue")
    scene.consumer("Q", "worker", filter_subject="Q.a", mem_storage=True)
    scene.publish("Q.b", 1)
    scene.publish("Q.a", 2)
    assert scene.work("Q", "worker") == [2]
    scene.back_up("Q")
    scene.restore("Q")
    scene.publish("Q.a", 3)
    assert scene.work("Q", "worker") == [3]
    scene.holds("Q", [1])


@pytest.mark.parametrize("before", [(), (1,)])
def test_a_consumer_goes_on_waiting_for_its_start(scene, before):
    rounds.create_stream(scene.endpoint, "S")
    scene.consumer("S", "later", deliver_policy="by_start_sequence", opt_start_seq=4)
    scene.publish("S.a", *before)
    scene.back_up("S")
    scene.restore("S")
    scene.publish("S.a", *range(len(before) + 1, 6))
    assert scene.work("S", "later") == [4, 5]
