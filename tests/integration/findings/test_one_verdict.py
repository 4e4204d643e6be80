# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""One table of incidents, which a backup, a prune, the timeline and the cluster check must all judge alike."""

import json
import shutil
import time

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.timeline import search
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import CLOCKS_NS

from integration import rounds
from integration.cluster import kit
from integration.expect import fails, works
from integration.reading.kit import Repository
from servers import oracle
from servers.ansible import run_module

BUCKET = {"max_msgs_per_subject": 1, "allow_rollup_hdrs": True, "deny_delete": True, "discard": "new"}
CONFIGS = {"S": {}, "KV_b": BUCKET, "KV_h": {**BUCKET, "max_msgs_per_subject": 5}, "JOBS": {"retention": "workqueue"}}
CONFIGS["OBJ_o"] = {"allow_rollup_hdrs": True}
LOSSES = ("stream_lost", "stream_recreated", "stream_behind", "stream_purged", "stream_incomplete", "loss_unproven")


class Scene(Repository):
    """One stream with 20 messages on 20 subjects, and its backup in the set `first`."""

    def begin(self, name, mode="full"):
        self.name, self.mode = name, mode
        self.create("OTHER", 1)
        self.declare()
        self.write(range(10))
        self.server.stop()
        shutil.copytree(self.server.store, self.home / "old disk")
        self.server.start()
        self.write(range(10, 20))
        self.first = self.backup(mode)["set"]
        self.original = self.contents()
        return self

    def declare(self):
        self.create(self.name, **CONFIGS[self.name])
        if self.name == "JOBS":
            self.consumer("JOBS", "worker")

    def write(self, keys, **options):
        for key in keys:
            self.publish(self.name, 1, key, **options)

    def contents(self):
        return {(one.subject, one.time_ns) for one in oracle.dump(self.server, self.name)}

    def check(self, **options):
        root = self.where["path"].removesuffix("/APP")
        where = {"place": root, "identity_file": self.where["identity_file"]} if "://" in root else {"backups": [root]}
        accounts = kit.accounts(self.server, "APP")
        return kit.run("cluster_info", self.server, sample_interval=0, accounts=accounts, **where, **options)

    def findings(self, **options):
        return [one for one in self.check(**options)["findings"] if one["id"] in LOSSES]

    def doubts(self, **options):
        return [(one["stream"], one["cause"]) for one in self.check(**options)["unproven"]]

    def accepted(self, last_seq):
        """The entry that the report of a restore adds."""
        return [f"APP > {self.name} @ {last_seq} @ {self.ask(f'STREAM.INFO.{self.name}', None)['ts']}"]

    def accepted_by_assess(self):
        """The entry that it stores for all that is not a certain loss."""
        count = sum(one["count"] for one in self.check()["purges"])
        return [f"APP > {self.name} @ purges {count} @ {self.ask(f'STREAM.INFO.{self.name}', None)['ts']}"]

    def open_losses(self):
        return [one for one in self.events(self.name) if one["loss"] == "open"]

    def keeps_first(self):
        options = {name: one for name, one in self.where.items() if name != "identity_file"}
        pruned = works("jetstream_backup_prune", {**options, "keep_last": 1}, check=True)
        # A module that has run in this process still holds the sets that it read.
        return any(one["set"] == self.first and "in use" not in one["reason"] for one in pruned["kept"])

    def purge(self, **request):
        self.ask(f"STREAM.PURGE.{self.name}", request or None)

    def lose_store(self):
        self.server.kill()
        self.server.wipe()
        self.server.start()
        self.restore(set=self.first, streams=["OTHER"])
        self.declare()

    def empty_disk(self):
        """As in a cluster, the stream keeps its creation time."""
        self.server.kill()
        shutil.rmtree(next(self.server.store.glob(f"jetstream/*/streams/{self.name}/msgs")))
        self.server.start()

    def old_disk(self):
        self.server.kill()
        shutil.rmtree(self.server.store)
        shutil.copytree(self.home / "old disk", self.server.store)
        self.server.start()

    def restart(self):
        self.server.stop()
        self.server.start()

    def hot_key(self, count=50):
        self.publish(self.name, count, "hot")

    def delete_keys(self, keys=range(5)):
        self.write(keys, headers={"KV-Operation": "DEL"})

    def compact(self, keys=range(5)):
        for key in keys:
            self.purge(filter=f"{self.name}.{key}")

    def compact_last_keys(self):
        self.delete_keys(range(15, 20))
        self.compact(range(15, 20))

    def work(self, count=20):
        assert len(rounds.take(self.server, "JOBS", "worker", count)) == count

    def all_jobs_done(self):
        self.hot_key()
        self.work(rounds.messages(self.server, "JOBS"))

    def new_jobs_done(self):
        self.publish("JOBS", 30)
        self.work(30)

    def delete(self):
        rounds.delete(self.server, [self.name])

    def bring_back(self, **options):
        self.restore(set=self.first, streams=[self.name], **options)

    def part(self):
        self.bring_back(since="18")

    def merge(self, **options):
        self.bring_back(on_conflict="merge", allow_data_loss=True, **options)

    def replace(self):
        self.bring_back(on_conflict="replace")

    def rewind(self):
        (event,) = self.open_losses()
        self.restore(before=event["recovery_point"], streams=[self.name], on_conflict="merge")

    def merge_end(self):
        self.merge(since="24")

    def unlogged(self):
        """As after a restore from another copy."""
        shutil.rmtree(self.home / "repository" / "APP" / "merges")

    def night(self):
        return self.backup(self.mode)

    def purge_one_key(self):
        self.purge(filter=f"{self.name}.3")

    def new_key(self):
        self.write(["new"])

    def overwrite_all(self):
        self.write([*range(20), *range(20)])

    def play(self, steps):
        for step in steps.split():
            getattr(self, step)()


# The stream, what happens to it, the finding, and whether its set is protected.
INCIDENTS = [
    ("KV_b", "lose_store hot_key", "stream_recreated", True),
    ("KV_b", "empty_disk hot_key", "stream_purged", True),
    ("S", "old_disk hot_key", "stream_recreated", True),
    ("KV_b", "old_disk hot_key", "stream_purged", True),
    ("KV_h", "old_disk hot_key", "stream_purged", True),
    ("JOBS", "lose_store new_jobs_done", "loss_unproven", True),
    ("JOBS", "delete night part", "stream_incomplete", True),
    ("JOBS", "delete night part unlogged", "loss_unproven", True),
    ("JOBS", "delete part unlogged", "loss_unproven", True),
    ("S", "delete part unlogged", "stream_purged", None),
    ("S", "purge", "stream_purged", False),
    ("S", "purge_one_key hot_key", "stream_purged", False),
    ("KV_b", "purge", "stream_purged", False),
    ("KV_b", "purge hot_key", "stream_purged", False),
    ("KV_b", "purge_one_key", "stream_purged", False),
    ("KV_h", "purge_one_key new_key", "stream_purged", False),
    ("JOBS", "purge", "stream_purged", False),
]
ROUTINES = [
    ("KV_b", "delete_keys"),
    ("KV_b", "delete_keys compact"),
    ("KV_b", "delete_keys night compact"),
    ("KV_b", "restart delete_keys compact"),
    ("KV_b", "compact_last_keys"),
    ("KV_b", "delete restart bring_back compact_last_keys"),
    ("KV_b", "restart overwrite_all"),
    ("KV_h", "delete_keys night compact hot_key"),
    ("KV_b", "overwrite_all"),
    ("JOBS", "work new_jobs_done"),
    ("JOBS", "delete bring_back work new_jobs_done"),
    ("KV_b", "delete bring_back overwrite_all"),
    ("S", "delete bring_back hot_key"),
]


def named(value):
    return value.replace(" ", "-") if isinstance(value, str) else None


@pytest.mark.parametrize("mode", ["full", "incremental"])
@pytest.mark.parametrize(("name", "steps", "word", "is_protected"), INCIDENTS, ids=named)
def test_a_loss_is_reported_until_it_is_undone(make_server, tmp_path, name, steps, word, is_protected, mode):
    scene = Scene(make_server(), "directory", tmp_path).begin(name, mode)
    scene.play(steps)
    later = scene.contents()
    assert [one["id"] for one in scene.findings()] == [word]
    for _night in range(2):
        scene.publish("OTHER", 1)
        scene.night()
        (finding,) = scene.findings()
        (event,) = scene.open_losses()
        # A restore from a V1 snapshot keeps the creation time on a single server, and then looks like a purge.
        assert scene.keeps_first() == (scene.server.snapshot_format == "V2" if is_protected is None else is_protected)
        assert (finding["id"], finding["backup"].split("/")[-2]) == (word, scene.first)
    scene.restore(before=event["recovery_point"], streams=[name], on_conflict=event["on_conflict"])
    assert scene.contents() == scene.original | later
    assert scene.findings() == []
    assert scene.night()["vanished"] == []
    assert (scene.findings(), scene.open_losses(), scene.keeps_first()) == ([], [], False)


@pytest.mark.parametrize("mode", ["full", "incremental"])
@pytest.mark.parametrize("name", ["KV_b", "KV_h"])
@pytest.mark.parametrize(
    ("steps", "words"),
    [
        ("hot_key", ["stream_recreated"]),
        ("hot_key merge_end", ["loss_unproven", "stream_incomplete"]),
        ("hot_key merge_end unlogged", ["loss_unproven", "stream_incomplete"]),
        ("merge_end unlogged", ["loss_unproven", "stream_incomplete"]),
        ("merge_end hot_key", ["stream_incomplete"]),
    ],
    ids=named,
)
def test_reverted_keys_are_reported_until_all_are_back(make_server, tmp_path, name, mode, steps, words):
    scene = Scene(make_server(), "directory", tmp_path).begin(name, mode)
    scene.server.stop()
    shutil.copytree(scene.server.store, tmp_path / "later disk")
    scene.server.start()
    scene.write(range(5, 10))
    scene.first, original = scene.night()["set"], scene.contents()
    shutil.rmtree(tmp_path / "old disk")
    (tmp_path / "later disk").rename(tmp_path / "old disk")
    scene.play(f"old_disk {steps}")
    later = {one for one in scene.contents() if one[0].endswith(".hot")}
    for word in (words[0], words[-1]):
        assert [one["id"] for one in scene.findings()] == [word]
        scene.publish("OTHER", 1)
        assert ([one["set"] for one in scene.night()["vanished"]], scene.keeps_first()) == ([scene.first], True)
    (event,) = scene.open_losses()
    scene.restore(before=event["recovery_point"], streams=[name], on_conflict=event["on_conflict"])
    assert (scene.contents(), scene.findings(), scene.night()["vanished"]) == (original | later, [], [])
    assert (scene.findings(), scene.open_losses()) == ([], [])


@pytest.mark.parametrize("mode", ["full", "incremental"])
@pytest.mark.parametrize(("steps", "cause"), [("purge_one_key hot_key", "overwrites"), ("hot_key", None)], ids=named)
def test_a_backup_says_where_it_cannot_tell(make_server, tmp_path, steps, cause, mode):
    scene = Scene(make_server(), "directory", tmp_path).begin("KV_b", mode)
    scene.play(steps)
    night = scene.night()
    assert (rounds.of(night, "KV_b").get("unproven"), rounds.warned(night, "stream_purged")) == (cause, [])


@pytest.mark.parametrize("mode", ["full", "incremental"])
@pytest.mark.parametrize(("name", "steps"), ROUTINES, ids=named)
def test_routine_is_quiet(make_server, tmp_path, name, steps, mode):
    scene = Scene(make_server(), "directory", tmp_path).begin(name, mode)
    scene.play(steps)
    assert scene.findings() == []
    scene.publish("OTHER", 1)
    night = scene.night()
    assert (night["vanished"], rounds.warned(night, "stream_purged")) == ([], [])
    assert (scene.findings(), scene.open_losses(), scene.keeps_first()) == ([], [], False)


@pytest.mark.parametrize(
    ("steps", "words"),
    [
        ("purge_one_key", ["stream_purged"]),
        ("delete_keys night compact", []),
        ("lose_store hot_key", ["stream_recreated"]),
    ],
    ids=named,
)
def test_an_encrypted_store_gets_the_same_verdicts(make_server, tmp_path, steps, words):
    scene = Scene(make_server(), "encrypted", tmp_path).begin("KV_b")
    scene.play(steps)
    assert [one["id"] for one in scene.findings()] == words
    scene.night()
    assert ([one["id"] for one in scene.findings()], len(scene.open_losses())) == (words, len(words))


@pytest.mark.parametrize("is_lost", [True, False])
def test_one_key_is_missing_after_a_cluster_node_has_lost_its_disk(make_cluster, tmp_path, is_lost):
    """Only the restart of the stream's server tells that from compaction. The runs connect to another server."""
    cluster = make_cluster()
    scene = Scene(cluster, "directory", tmp_path)
    scene.name, scene.mode = "KV_b", "full"
    scene.declare()
    scene.write(range(20))
    holder = cluster.stream_leader("KV_b")
    scene.server, other = (one for one in cluster.running if one is not holder)
    scene.first = scene.night()["set"]
    if is_lost:
        holder.kill()
        holder.wipe()
    else:
        scene.delete_keys([19])
        scene.compact([19])
        other.stop()
    cluster.start().settle()
    scene.write([*range(19)] * 3)
    for _night in range(2):
        assert [one["id"] for one in scene.findings()] == ["stream_purged"] * is_lost
        scene.night()
        assert (len(scene.open_losses()), scene.keeps_first()) == (is_lost, is_lost)


@pytest.mark.parametrize("is_later", [True, False], ids=["before the loss", "after the loss"])
@pytest.mark.parametrize(
    ("name", "steps", "word"),
    [
        ("KV_b", "empty_disk hot_key", "stream_purged"),
        ("JOBS", "lose_store new_jobs_done", "loss_unproven"),
        ("JOBS", "delete part", "stream_incomplete"),
    ],
    ids=named,
)
def test_an_acceptance_covers_no_later_loss_of_the_same_backup(make_server, tmp_path, name, steps, word, is_later):
    scene = Scene(make_server(), "directory", tmp_path).begin(name)
    earlier = scene.accepted_by_assess()
    scene.play(steps)
    given_up = earlier if is_later else scene.accepted_by_assess()
    for _night in range(2):
        assert [one["id"] for one in scene.findings(given_up=given_up)] == [word] * is_later
        scene.night()


def test_an_acceptance_covers_no_second_loss_of_a_stream_with_a_protected_set(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("JOBS")
    scene.play("delete part unlogged")
    second = scene.night()["set"]
    given_up = scene.accepted_by_assess()
    assert scene.findings(given_up=given_up) == []
    scene.play("lose_store new_jobs_done")
    for _night in range(2):
        assert [one["backup"].split("/")[-2] for one in scene.findings(given_up=given_up)] == [second]
        scene.night()


@pytest.mark.parametrize("steps", ["night bring_back", "bring_back"], ids=named)
@pytest.mark.parametrize("rewritten", [0, 19])
def test_a_restored_bucket_loses_its_disk_before_its_next_backup(make_server, tmp_path, steps, rewritten):
    scene = Scene(make_server(), "directory", tmp_path).begin("KV_b")
    scene.play(f"delete {steps} empty_disk hot_key")
    scene.write(range(rewritten))
    for _night in range(2):
        assert [(one["id"], one["backup"].split("/")[-2]) for one in scene.findings()] == [
            ("loss_unproven", scene.first)
        ]
        scene.night()
        assert (len(scene.open_losses()), scene.keeps_first()) == (1, True)
    scene.merge()
    assert (scene.findings(), scene.night()["vanished"], scene.open_losses()) == ([], [], [])


def test_a_complete_merge_also_returns_the_backup_of_a_partial_one(make_server, tmp_path):
    """That backup ends in empty sequences, which the complete merge fills."""
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.old_disk()
    rolled_back = scene.night()["set"]
    scene.merge(until="15")
    scene.play("unlogged night")
    scene.restore(set=rolled_back, streams=["S"], on_conflict="replace")
    scene.play("night merge")
    assert (scene.contents(), scene.findings()) == (scene.original, [])
    assert (scene.night()["vanished"], scene.open_losses()) == ([], [])


def test_a_restore_accepts_no_later_purge(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.play("delete bring_back purge")
    given_up = scene.accepted(20)
    scene.hot_key()
    for _night in range(2):
        assert [one["backup"].split("/")[-2] for one in scene.findings(given_up=given_up)] == [scene.first]
        scene.night()


def test_a_restore_accepts_nothing_once_its_stream_was_lost_again_and_merged(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.play("delete declare new_key")
    second = scene.night()["set"]
    scene.merge()
    given_up = scene.accepted(21)
    time.sleep(CLOCKS_NS / 1e9)
    scene.play("delete declare hot_key night merge")
    for _night in range(2):
        assert [one["backup"].split("/")[-2] for one in scene.findings(given_up=given_up)] == [second]
        scene.night()


def test_an_accepted_replacement_leaves_doubt_once_messages_are_removed(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.hot_key()
    scene.night()
    scene.replace()
    given_up = scene.accepted(20)
    assert (scene.findings(given_up=given_up), scene.doubts(given_up=given_up)) == ([], [])
    scene.purge(keep=5)
    assert (scene.findings(given_up=given_up), scene.doubts(given_up=given_up)) == ([], [("S", "restore")])


def test_jobs_that_leave_after_their_merge_leave_doubt(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("JOBS")
    scene.play("purge night merge")
    assert (scene.findings(), scene.doubts()) == ([], [])
    scene.work(19)
    scene.purge()
    assert scene.doubts() == [("JOBS", "acknowledgements")]


def test_a_certain_loss_hides_no_doubt(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("JOBS")
    scene.work(5)
    scene.server.stop()
    shutil.copytree(scene.server.store, scene.home / "later disk")
    scene.server.start()
    scene.hot_key()
    saved = tmp_path / "state.json"
    saved.write_text(json.dumps(scene.check()))
    shutil.rmtree(scene.home / "old disk")
    (scene.home / "later disk").rename(scene.home / "old disk")
    scene.old_disk()
    assert [one["id"] for one in scene.findings(last_picture=str(saved))] == ["stream_behind"]
    assert scene.doubts(last_picture=str(saved)) == [("JOBS", "acknowledgements")]


@pytest.mark.parametrize(("name", "word"), [("S", "stream_purged"), ("JOBS", "loss_unproven")])
def test_messages_that_a_rollback_returns_make_up_for_no_lost_ones(make_server, tmp_path, name, word):
    scene = Scene(make_server(), "directory", tmp_path).begin(name)
    for sequence in (3, 5, 7, 9):
        scene.ask(f"STREAM.MSG.DELETE.{name}", {"seq": sequence})
    scene.first = scene.backup(given_up=[name])["set"]
    assert scene.findings() == []
    scene.play("old_disk hot_key")
    scene.merge(since="15")
    scene.unlogged()
    assert [one["id"] for one in scene.findings()] == [word]
    scene.night()
    assert scene.keeps_first()


@pytest.mark.parametrize("mode", ["full", "incremental"])
def test_merged_messages_make_up_for_no_later_purge(make_server, tmp_path, mode):
    scene = Scene(make_server(), "directory", tmp_path).begin("S", mode)
    scene.publish("S", 200, "more")
    scene.first = scene.night()["set"]
    scene.compact(range(3, 7))
    scene.play("night merge")
    scene.compact([10])
    assert rounds.warned(scene.night(), "stream_purged", messages=1)
    assert {one["id"] for one in scene.findings()} == {"stream_purged"}


@pytest.mark.parametrize("mode", ["full", "incremental"])
@pytest.mark.parametrize("is_logged", [True, False], ids=["logged", "unlogged"])
@pytest.mark.parametrize("name", ["S", "JOBS", "KV_b"])
def test_equal_counts_after_a_merge_are_no_all_clear(make_server, tmp_path, name, is_logged, mode):
    scene = Scene(make_server(), "directory", tmp_path).begin(name, mode)
    scene.compact([3, 4])
    scene.night()
    later = scene.backup(given_up=[name])["set"]
    scene.play("merge" if is_logged else "merge unlogged")
    scene.compact([10, 11])
    findings = scene.findings()
    night = scene.night()
    if name == "JOBS" and is_logged:
        assert (findings, rounds.of(night, name)["unproven"]) == ([], "acknowledgements")
    else:
        assert [one["backup"].split("/")[-2] for one in findings] == [later]
        assert rounds.warned(night, "stream_went_back" if name == "JOBS" else "stream_purged")


@pytest.mark.parametrize("is_logged", [True, False], ids=["logged", "unlogged"])
@pytest.mark.parametrize("payload", [10, 100_000])
def test_a_restored_stream_with_gaps_is_proven_by_its_log_or_its_messages(make_server, tmp_path, payload, is_logged):
    """Without signs of a loss, only a small backup is read."""
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.compact([3, 4])
    for _message in range(30):
        rounds.publish(scene.server, "S.more", bytes(payload))
    scene.night()
    scene.first = scene.backup(given_up=["S"])["set"]
    scene.play("delete bring_back" if is_logged else "delete bring_back unlogged")
    is_proven = is_logged or payload == 10 or scene.server.snapshot_format == "V1"
    assert (scene.findings(), scene.doubts()) == ([], [] if is_proven else [("S", "merge")])


@pytest.mark.parametrize("mode", ["full", "incremental"])
def test_jobs_that_are_done_after_a_merge_into_gaps_are_no_loss(make_server, tmp_path, mode):
    scene = Scene(make_server(), "directory", tmp_path).begin("JOBS", mode)
    scene.compact(range(12, 18))
    scene.play("night merge")
    scene.work(8)
    assert scene.findings() == []
    night = scene.night()
    assert (night["vanished"], rounds.warned(night, "stream_purged")) == ([], [])
    assert (scene.findings(), scene.open_losses()) == ([], [])


@pytest.mark.parametrize("steps", ["delete", "lose_store hot_key"], ids=named)
@pytest.mark.parametrize(
    ("kind", "undo"),
    [("directory", "merge"), ("directory", "replace"), ("directory", "rewind"), ("encrypted", "merge")],
)
def test_restored_messages_that_are_lost_before_their_next_backup_keep_their_set(
    make_server, tmp_path, kind, undo, steps
):
    scene = Scene(make_server(), kind, tmp_path).begin("S", "incremental")
    scene.publish("S", 400, "more")
    scene.first = scene.night()["set"]
    scene.play(f"purge night {undo} {steps}")
    for _night in range(2):
        scene.publish("OTHER", 1)
        (gone,) = scene.night()["vanished"]
        assert (scene.first in (gone["set"], *gone["others"]), scene.keeps_first()) == (True, True)
    scene.merge()
    assert (scene.night()["vanished"], scene.findings(), scene.open_losses()) == ([], [], [])


def test_a_later_loss_hides_no_open_purge(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.purge(keep=5)
    purged = scene.night()["set"]
    scene.play("delete night")
    scene.restore(set=purged, streams=["S"])
    assert [(one["id"], one["backup"].split("/")[-2]) for one in scene.findings()] == [("stream_purged", scene.first)]


def long_chain(make_server, tmp_path, name, mode):
    """A stream so large that its backups stay incremental."""
    scene = Scene(make_server(), "directory", tmp_path).begin(name, mode)
    scene.write(range(20, 400))
    scene.first, scene.original = scene.backup("full")["set"], scene.contents()
    return scene


@pytest.mark.parametrize("mode", ["full", "incremental"])
@pytest.mark.parametrize("name", ["S", "KV_b"])
@pytest.mark.parametrize("steps", ["delete", "lose_store hot_key", "merge lose_store hot_key"], ids=named)
def test_the_restore_of_a_later_backup_undoes_no_purge(make_server, tmp_path, name, steps, mode):
    scene = long_chain(make_server, tmp_path, name, mode)
    scene.purge_one_key()
    purged = scene.night()
    assert ("new_messages" in rounds.of(purged, name)) == (mode == "incremental")
    scene.play(steps)
    scene.restore(set=purged["set"], streams=[name], on_conflict="merge")
    for _night in range(2):
        assert [one["backup"].split("/")[-2] for one in scene.findings()] == [scene.first]
        scene.night()
        assert len(scene.open_losses()) == 1
    # Only the key that was back and has been lost again protects its set.
    assert scene.keeps_first() == steps.startswith("merge")
    scene.merge()
    assert scene.original <= scene.contents()
    assert (scene.findings(), scene.night()["vanished"], scene.open_losses()) == ([], [], [])


@pytest.mark.parametrize("mode", ["full", "incremental"])
@pytest.mark.parametrize(
    ("name", "then", "word"),
    [
        ("S", "", "stream_recreated"),
        ("KV_b", "hot_key", "loss_unproven"),
        ("JOBS", "all_jobs_done", "stream_incomplete"),
    ],
    ids=named,
)
def test_the_merge_of_an_earlier_backup_hides_no_loss(make_server, tmp_path, name, then, word, mode):
    scene = long_chain(make_server, tmp_path, name, mode)
    scene.write([5, "hot"])
    later = scene.night()
    assert ("new_messages" in rounds.of(later, name)) == (mode == "incremental")
    scene.play(f"lose_store hot_key merge {then}")
    assert [one["id"] for one in scene.findings()] == [word]
    for _night in range(2):
        assert [one["backup"].split("/")[-2] for one in scene.findings()] == [later["set"]]
        assert [one["set"] for one in scene.night()["vanished"]] == [later["set"]]
    scene.restore(set=later["set"], streams=[name], on_conflict="merge")
    assert (scene.findings(), scene.night()["vanished"], scene.open_losses()) == ([], [], [])


def test_a_doubt_stays_a_doubt_after_a_certain_loss_is_undone(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("JOBS")
    scene.play("lose_store new_key")
    scene.merge(until="5")
    scene.unlogged()
    second = scene.night()
    assert [one["cause"] for one in second["vanished"]] == ["unknown"]
    scene.play("delete night")
    scene.restore(set=second["set"], streams=["JOBS"])
    assert scene.night()["vanished"] == second["vanished"]


def test_messages_that_a_merge_inserts_make_up_for_no_later_purge(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.play("old_disk hot_key new_key hot_key night merge")
    assert (scene.findings(), scene.doubts()) == ([], [])
    scene.compact(["new"])
    assert scene.doubts() == [("S", "merge")]


@pytest.mark.parametrize(("name", "causes"), [("KV_b", []), ("KV_h", ["unknown"])])
def test_a_bucket_is_back_from_its_files_with_its_last_key_overwritten(make_server, tmp_path, name, causes):
    scene = Scene(make_server(), "directory", tmp_path).begin(name)
    scene.write([19] * 5)
    scene.server.stop()
    shutil.copytree(scene.server.store, tmp_path / "old disk", dirs_exist_ok=True)
    scene.server.start()
    scene.play("delete night old_disk")
    assert [one.get("cause") for one in scene.night()["vanished"]] == causes


def test_a_merge_of_an_earlier_recovery_point_is_complete_for_that_point(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("OBJ_o", "incremental")
    scene.write(range(20, 300))
    scene.backup("full")
    scene.purge()
    scene.write([299], headers={"Nats-Rollup": "sub"})
    night = scene.night()
    assert "new_messages" in rounds.of(night, "OBJ_o")
    (event,) = scene.open_losses()
    scene.restore(set=night["set"], streams=["OBJ_o"], until=event["recovery_point"], on_conflict="merge")
    assert (len(scene.contents()), scene.findings()) == (300, [])


@pytest.mark.parametrize("name", ["S", "KV_b"])
@pytest.mark.parametrize("loss", ["lose_store hot_key", "delete"], ids=named)
@pytest.mark.parametrize("purge", ["purge", "purge_one_key"])
def test_a_purge_of_restored_messages_stays_open_after_the_next_backup(make_server, tmp_path, name, loss, purge):
    scene = Scene(make_server(), "directory", tmp_path).begin(name)
    scene.play(f"{loss} night merge")
    (picture := tmp_path / "picture.json").write_text(json.dumps(scene.check()))
    scene.play(f"{purge} night")
    if (name, purge) == ("KV_b", "purge_one_key") and "hot_key" in loss:
        # The busy key has left gaps, so the key can have been deleted and compacted.
        assert scene.doubts(last_picture=str(picture)) == [("KV_b", "overwrites")]
        return
    for _night in range(2):
        scene.night()
        findings = scene.findings(last_picture=str(picture))
        assert ("stream_purged", scene.first) in [(one["id"], one["backup"].split("/")[-2]) for one in findings]
    for event in scene.open_losses():
        scene.restore(before=event["recovery_point"], streams=[name], on_conflict="merge")
    assert scene.original <= scene.contents()
    assert (scene.findings(), scene.night()["vanished"], scene.open_losses()) == ([], [], [])


@pytest.mark.parametrize("nights", [0, 1, 2])
def test_an_accepted_purge_of_restored_messages_stays_accepted(make_server, tmp_path, nights):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.play("delete night merge purge_one_key")
    assert [one["id"] for one in scene.findings()] == ["stream_purged"]
    accepted = scene.accepted_by_assess()
    scene.play("night " * nights)
    assert scene.findings(given_up=accepted) == []
    scene.purge()
    assert {one["id"] for one in scene.findings(given_up=accepted)} == {"stream_purged"}


@pytest.mark.parametrize(
    ("name", "steps"),
    [
        ("KV_b", "lose_store hot_key night lose_store new_key night lose_store hot_key hot_key hot_key"),
        ("KV_b", "purge_one_key night lose_store new_key"),
        ("S", "purge night new_key night lose_store hot_key"),
        ("S", "purge_one_key night delete"),
    ],
    ids=named,
)
def test_a_certain_loss_hides_no_earlier_possible_one(make_server, tmp_path, name, steps):
    scene = Scene(make_server(), "directory", tmp_path).begin(name)
    scene.play(steps)
    for one in scene.findings():
        scene.restore(set=one["backup"].split("/")[-2], streams=[name], on_conflict=one["on_conflict"])
    assert scene.original <= scene.contents()
    assert scene.findings() == []


@pytest.mark.parametrize("steps", ["merge", "merge unlogged", "hot_key merge", "hot_key merge unlogged"], ids=named)
def test_a_merge_of_what_a_saved_state_had_hides_no_loss_of_a_later_backup(make_server, tmp_path, steps):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    (picture := tmp_path / "picture.json").write_text(json.dumps(scene.check()))
    scene.play("lose_store new_key")
    later = scene.night()["set"]
    scene.play(f"purge {steps}")
    found = [one["backup"].split("/")[-2] for one in scene.findings(last_picture=str(picture))]
    # With no later message and no log, the stream looks replaced.
    expected = ([], [("S", "restore")]) if steps == "merge unlogged" else ([later], [])
    assert (found, scene.doubts(last_picture=str(picture))) == expected


def test_a_backup_from_before_a_renumbering_merge_returns_no_duplicates(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.compact(range(10, 15))
    scene.first = scene.night()["set"]
    scene.old_disk()
    scene.hot_key(3)
    later = scene.night()["set"]
    scene.merge()
    merged = oracle.dump(scene.server, "S")
    scene.restore(set=later, streams=["S"], on_conflict="merge")
    assert oracle.compare(merged, oracle.dump(scene.server, "S")) == []


def test_a_backup_that_has_live_messages_at_later_sequences_duplicates_none(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.play("lose_store new_key")
    small = scene.night()["set"]
    scene.merge(since="15")
    mixed = scene.night()["set"]
    scene.restore(set=small, streams=["S"], on_conflict="replace")
    scene.hot_key()
    before = oracle.dump(scene.server, "S")
    options = {**scene.server.connection(), "path": f"{scene.where['path']}/{mixed}/S", "on_conflict": "merge"}
    run_module("jetstream_stream_restore", {**options, "safety_path": str(tmp_path / "safety")})
    times = [one.time_ns for one in oracle.dump(scene.server, "S")]
    assert (times, {one.time_ns for one in before} - set(times)) == (sorted(set(times)), set())


def test_a_key_keeps_its_latest_value_if_that_has_the_lower_sequence(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("KV_b")
    scene.write([1, 1, 1, 2, 3])
    scene.hot_key()
    longer = scene.night()["set"]
    scene.replace()
    scene.write([2])
    (latest,) = (one for one in scene.contents() if one[0] == "KV_b.2")
    scene.hot_key(10)
    shorter = scene.night()["set"]
    scene.restore(set=longer, streams=["KV_b"], on_conflict="replace")
    scene.hot_key()
    scene.restore(set=shorter, streams=["KV_b"], on_conflict="merge")
    assert latest in scene.contents()


@pytest.mark.parametrize(
    ("name", "steps"), [("KV_b", "delete_keys compact"), ("JOBS", "work"), ("JOBS", "work hot_key")], ids=named
)
def test_routine_after_a_stream_was_not_loaded_is_no_certain_loss(make_server, tmp_path, name, steps):
    scene = Scene(make_server(), "directory", tmp_path).begin(name)
    directory = next(scene.server.store.glob(f"jetstream/*/streams/{name}"))
    for old, new in ((directory, tmp_path / "aside"), (tmp_path / "aside", directory)):
        scene.night()
        scene.server.stop()
        old.rename(new)
        scene.server.start()
    scene.play(steps)
    for _night in range(2):
        assert [one["id"] for one in scene.findings()] == ["loss_unproven"]
        assert [(one["set"], one["cause"]) for one in scene.night()["vanished"]] == [(scene.first, "unknown")]


def test_a_restore_of_a_later_backup_makes_no_doubt_certain(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("JOBS")
    scene.play("lose_store new_key merge unlogged work")
    later = scene.night()["set"]
    assert [one["id"] for one in scene.findings()] == ["loss_unproven"]
    scene.delete()
    scene.restore(set=later, streams=["JOBS"])
    assert [one["id"] for one in scene.findings()] == ["loss_unproven"]


@pytest.mark.parametrize(("name", "steps"), [("JOBS", "work hot_key"), ("KV_b", "overwrite_all")], ids=named)
def test_undoing_a_rollback_is_no_certain_loss_of_what_the_old_disk_had(make_server, tmp_path, name, steps):
    """The stream removed those messages by itself before the rollback. Its newest backup has them again."""
    scene = Scene(make_server(), "directory", tmp_path).begin(name)
    scene.play(steps)
    scene.first, original = scene.night()["set"], scene.contents()
    scene.old_disk()
    rolled_back = scene.night()["set"]
    scene.replace()
    assert scene.contents() == original
    for _night in range(2):
        assert [(one["id"], one["backup"].split("/")[-2]) for one in scene.findings()] == [
            ("loss_unproven", rolled_back)
        ]
        assert len(scene.open_losses()) == 1
        assert [(one["set"], one["cause"]) for one in scene.night()["vanished"]] == [(rolled_back, "unknown")]


def test_a_partial_merge_counts_the_messages_that_are_still_missing(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.play("lose_store hot_key")
    scene.merge(since="9")
    (finding,) = scene.findings()
    assert "up to 8 messages" in finding["detail"]


def test_an_object_store_that_came_back_empty_keeps_the_set_of_its_other_objects(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("OBJ_o")
    scene.ask("STREAM.UPDATE.OBJ_o", {"name": "OBJ_o", "subjects": ["OBJ_o.>", "$O.o.>"], **CONFIGS["OBJ_o"]})
    rounds.publish(scene.server, "$O.o.M.bG9zdA==", b"{}")
    scene.first = scene.night()["set"]
    scene.empty_disk()
    for _round in range(3):
        scene.write(range(20), headers={"Nats-Rollup": "sub"})
    assert [one["id"] for one in scene.findings()] == ["stream_purged"]
    scene.night()
    assert scene.keeps_first()


def put_object(scene, name, nuid, chunk=True):
    if chunk:
        rounds.publish(scene.server, f"$O.o.C.{nuid}", b"data")
    rounds.publish(scene.server, f"$O.o.M.{name}", json.dumps({"nuid": nuid}).encode())


@pytest.mark.parametrize("incident", ["rollback", "partial restore", "rename"])
def test_an_object_is_missed_although_older_ones_survive(make_server, tmp_path, incident):
    scene = Scene(make_server(), "directory", tmp_path).begin("OBJ_o")
    config = {"name": "OBJ_o", "subjects": ["OBJ_o.>", "$O.o.>"], **CONFIGS["OBJ_o"]}
    scene.ask("STREAM.UPDATE.OBJ_o", config)
    put_object(scene, "bG9zdA==", "first")
    scene.first = scene.night()["set"]
    if incident == "rollback":
        scene.old_disk()
    elif incident == "partial restore":
        scene.delete()
        scene.bring_back(until="20")
        scene.unlogged()
    else:
        put_object(scene, "bmV3", "first", chunk=False)
        scene.purge(filter="$O.o.M.bG9zdA==")
    scene.write([9] * 30, headers={"Nats-Rollup": "sub"})
    assert [one["id"] for one in scene.findings()] == ([] if incident == "rename" else ["stream_purged"])
    scene.night()
    assert scene.keeps_first() == (incident != "rename")


@pytest.mark.parametrize("name", ["KV_b", "KV_h"])
def test_a_restart_deletes_a_later_revision_in_place_of_a_corrupt_one(make_server, tmp_path, name):
    """The server cannot remove a corrupt message, so its key exceeds the limit until the next start."""
    scene = long_chain(make_server, tmp_path, name, "incremental")
    rounds.publish(scene.server, f"{name}.key", b"to be flipped")
    scene.play("new_key night")
    scene.server.stop()
    (block,) = scene.server.store.glob(f"jetstream/*/streams/{name}/msgs/*.blk")
    block.write_bytes(block.read_bytes().replace(b"to be flipped", b"to be flippee"))
    scene.server.start()

    async def overwrite():
        """The server stores these revisions, but acknowledges none."""
        client = await oracle.connect(scene.server)
        for _revision in range(8):
            await client.publish(f"{name}.key", b"later")
        await oracle.store(client, f"{name}.hot", b"last")
        await client.close()

    oracle.run(overwrite())
    scene.first = scene.night()["set"]
    scene.play("restart new_key")
    for _night in range(2):
        assert [one["backup"].split("/")[-2] for one in scene.findings()] == [scene.first]
        scene.night()
        assert (len(scene.open_losses()), scene.keeps_first()) == (1, True)


def test_a_merge_can_fill_the_empty_end_of_a_restored_backup(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.purge()
    scene.merge(until="15")
    part = scene.night()["set"]
    scene.play("delete night")
    scene.restore(set=part, streams=["S"])
    scene.merge()
    assert [one["id"] for one in scene.findings()] == []


def test_messages_in_the_empty_end_of_a_backup_are_no_rollback(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.play("old_disk night")
    scene.merge(until="15")
    scene.server.stop()
    scene.server.start()
    partial = scene.night()["set"]
    scene.hot_key()
    scene.merge()
    assert scene.findings() == []
    assert not scene.restore(set=partial, streams=["S"], on_conflict="merge")["changed"]
    assert (scene.night()["vanished"], scene.open_losses()) == ([], [])


@pytest.mark.parametrize(("limit", "words"), [(20, []), (15, ["stream_incomplete"])])
def test_a_merge_loses_nothing_that_the_limit_would_have_removed(make_server, tmp_path, limit, words):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    config = {"name": "S", "subjects": ["S.>"]}
    scene.ask("STREAM.UPDATE.S", {**config, "max_msgs": 20})
    scene.first = scene.night()["set"]
    scene.play("lose_store new_key")
    scene.ask("STREAM.UPDATE.S", {**config, "max_msgs": limit})
    scene.merge()
    assert [one["id"] for one in scene.findings()] == words
    assert bool(scene.night()["vanished"]) == bool(words)


def test_an_older_value_does_not_undo_the_purge_of_a_key(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("KV_b")
    scene.write([3])
    newer = scene.night()["set"]
    scene.play("purge_one_key night merge")
    for _night in range(2):
        assert [one["backup"].split("/")[-2] for one in scene.findings()] == [newer]
        scene.night()
    assert len(scene.open_losses()) == 1


def test_the_only_backup_in_a_directory_is_not_overwritten_after_a_covered_rollback(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    options = {**scene.server.connection(), "stream": "S", "path": str(tmp_path / "S")}
    works("jetstream_stream_backup", options)
    scene.play("old_disk hot_key")
    fails("jetstream_stream_backup", options, "stream_went_back", "force")


def test_backup_given_up_accepts_a_purge_but_not_the_next_one(make_server, tmp_path):
    scene = Scene(make_server(), "directory", tmp_path).begin("S")
    scene.purge(keep=10)
    assert len(rounds.warned(scene.night(), "stream_purged")) == 1
    scene.backup(given_up=["S"])
    assert (scene.findings(), scene.open_losses()) == ([], [])
    scene.purge()
    assert [one["id"] for one in scene.findings()] == ["stream_purged"]
    scene.night()
    assert ([one["id"] for one in scene.findings()], [one["messages"] for one in scene.open_losses()]) == (
        ["stream_purged"],
        [10],
    )


@pytest.mark.parametrize("kind", ["directory", "encrypted"])
def test_the_largest_losses_are_exact_when_the_search_has_no_steps_left(make_server, tmp_path, monkeypatch, kind):
    own, names = Repository(make_server(), kind, tmp_path), ["A", "B", "C"]
    for name in names:
        own.create(name, 1)
    with own.following(interval=0.01) as saved:
        for number in range(12):
            for name in names:
                own.publish(name, 1)
            saved()
            if number % 4 == 2:
                own.ask(f"STREAM.PURGE.{names[number // 4]}")
                saved()
    monkeypatch.setattr(search._Effort, "of", lambda _streams: search._Effort(newest=1, samples=1, steps=0))
    found = own.info()
    losses = [one for one in found["timeline"] if one["loss"] == "open"]
    assert [own.read(stream=one["stream"], before=one["recovery_point"])["count"] for one in losses] == [4, 8, 12]
    assert rounds.warnings(found) == []


def test_an_inexact_recovery_point_is_named_and_its_loss_stays_open(make_server, tmp_path, monkeypatch):
    own = Repository(make_server(), "directory", tmp_path)
    own.create("S", 1)
    for _night in range(4):
        own.publish("S", 1)
        own.backup("full")
    own.ask("STREAM.PURGE.S")
    own.backup("full")
    monkeypatch.setattr(search, "EXACT_LOSSES", 0)
    monkeypatch.setattr(search._Effort, "of", lambda _streams: search._Effort(newest=2, samples=1, steps=0))
    own.publish("S", 1)
    own.backup("full")
    found = own.info()
    assert len(rounds.warned(found, "not_compared", cause="recovery_point_early")) == 1
    own.restore(before=found["timeline"][-1]["recovery_point"], on_conflict="merge")
    own.backup("full")
    assert rounds.messages(own.server, "S") == 3
    assert [one["loss"] for one in own.events("S") if one["loss"]] == ["open"]
