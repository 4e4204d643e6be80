# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The timeline lists what a client did to a stream, and nothing that servers do by themselves."""

import random
import re
import shutil
import time
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.timeline import search
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.timeline.events import Timeline

from integration import rounds
from integration.archive.kit import Following, sets, wait_archived
from integration.expect import backed_up, data_of, fails, flip, untouched, works
from integration.reading.kit import BUCKET, KINDS
from servers import oracle, wait_for

LINES = ("2.10.29", "2.15.4")
SECOND = 10**9


def kinds(events):
    return [(one["event"], one["consumer"]) if one["consumer"] else one["event"] for one in events]


class Diary:
    """What was done to the stream S, when, and what it held just before."""

    def __init__(self, repository, save):
        self.repository, self.save, self.entries = repository, save, []

    def do(self, event, action):
        server = self.repository.server
        held = oracle.dump(server, "S") if "S" in oracle.stream_names(server) else None
        begun = time.time_ns()
        action()
        self.entries.append((event, begun, time.time_ns(), held))
        self.save()
        if "S" in oracle.stream_names(server):
            self.repository.publish("S", 2)
            self.save()

    def check(self, events):
        assert kinds(events) == [event for event, *_rest in self.entries]
        for one, (_event, begun, ended, held) in zip(events, self.entries):
            first, last, point = (oracle.parse_time(one[name]) for name in ("from", "to", "recovery_point"))
            assert point <= first <= ended, one
            assert begun <= last, one
            if held is not None:
                rounds.delete_all(self.repository.server)
                self.repository.restore(before=one["recovery_point"], streams=["S"])
                assert oracle.dump(self.repository.server, "S") == held, one


def live(diary):
    own = diary.repository
    diary.do("created", lambda: own.create("S", 5))
    diary.do(("consumer_created", "worker"), lambda: own.consumer("S", "worker"))
    diary.do("reconfigured", lambda: own.update("S", description="orders"))
    diary.do("purged", lambda: own.ask("STREAM.PURGE.S"))
    diary.do(("consumer_deleted", "worker"), lambda: own.ask("CONSUMER.DELETE.S.worker"))
    diary.do("purged", lambda: own.ask("STREAM.PURGE.S", {"keep": 1}))
    diary.do("deleted", lambda: own.ask("STREAM.DELETE.S"))


@pytest.mark.parametrize("mode", ["full", "incremental"])
@pytest.mark.parametrize("kind", KINDS)
def test_scheduled_backups_show_each_event_with_the_last_point_before_it(make_repository, kind, mode):
    own = make_repository(kind)
    own.create("OTHER", 1)
    own.backup(mode)
    diary = Diary(own, lambda: own.backup(mode))
    live(diary)
    diary.do("recreated", lambda: own.create("S", 1))
    events = own.events("S")
    assert [one["messages"] for one in events] == [0, 0, 0, 11, 0, 3, 3, 0]
    assert events[2]["changes"] == [{"field": "description", "before": "", "after": "orders"}]
    assert [one["loss"] for one in events if one["messages"]] == ["open"] * 3
    diary.check(events)


@pytest.mark.parametrize("version", LINES)
@pytest.mark.parametrize("kind", KINDS)
def test_a_continuous_backup_shows_them_too(make_repository, kind, version):
    own = make_repository(kind, version)
    own.create("OTHER", 1)
    with own.following() as saved:
        live(diary := Diary(own, saved))
    found = own.info()
    assert found["ambiguous_removals"] == []
    (window,) = found["recovery_windows"]
    assert window["oldest"] <= window["continuous"]["from"] < window["continuous"]["to"]
    events = own.events("S")
    if kind == "encrypted":
        assert own.events("S", identity_file=own.metadata_key) == events
    diary.check(events)


def test_a_creation_keeps_its_recovery_point_when_the_sets_before_it_are_gone(make_repository):
    own = make_repository()
    own.create("OLD", 1)
    # A module in this process would hold the sets that it reads.
    process = Following(own.server, root := Path(own.where["path"]))
    try:
        wait_archived(root, "OLD", 1)
        own.create("S")
        for sequence in range(1, 5):
            own.publish("S", 1)
            wait_archived(root, "S", sequence)
    finally:
        process.end()
    assert all((root / one / "S").exists() for one in sets(root))
    for selection in ({}, {"streams": ["S"]}):
        (event,) = (one for one in own.info(**selection)["timeline"] if one["stream"] == "S")
        rounds.delete_all(own.server)
        own.restore(before=event["recovery_point"])
        assert oracle.stream_names(own.server) == ["OLD"]


@pytest.mark.parametrize("kind", ["directory", "s3"])
def test_a_recreated_stream_shows_while_its_last_backup_is_carried_over(make_repository, kind):
    own = make_repository(kind)
    own.create("S", 5)
    with own.following() as saved:
        own.ask("STREAM.DELETE.S")
        own.create("S", 1)
        saved()
    event = own.events("S")[0]  # an interval can fall between the two requests
    assert (event["event"] in ("deleted", "recreated"), event["messages"], event["loss"]) == (True, 5, "open")
    own.restore(before=event["recovery_point"], streams=["S"], on_conflict=event["on_conflict"])
    assert len(oracle.dump(own.server, "S")) == 6
    own.backup()
    assert [one["loss"] for one in own.events("S") if one["loss"]] == ["undone"]


@pytest.mark.parametrize("version", LINES)
def test_a_merge_closes_only_the_loss_that_it_undid(make_repository, version):
    own = make_repository(version=version)
    own.create("S", 10)
    for count in (20, 5):
        own.backup()
        own.publish("S", 1)  # in no backup
        own.ask("STREAM.PURGE.S")
        own.publish("S", count)
    own.backup()
    for index, wanted in ((0, ["undone", "open"]), (1, ["undone", "undone"])):
        own.restore(before=own.events("S")[index]["recovery_point"], on_conflict="merge")
        own.backup()
        events = own.events("S")
        assert kinds(events) == ["purged", "purged", *["restored"] * (index + 1)]
        assert [one["loss"] for one in events[:2]] == wanted
    assert len(oracle.dump(own.server, "S")) == 35


@pytest.mark.parametrize("version", LINES)
def test_a_rollback_is_a_loss_until_it_is_accepted(make_repository, version):
    own = make_repository(version=version)
    own.create("S", 4)
    own.consumer("S", "worker")
    first = own.backup()["set"]
    own.publish("S", 6)
    own.backup()
    own.restore(set=first, on_conflict="replace")
    own.backup()
    assert [(one["event"], one["messages"], one["loss"]) for one in own.events("S")] == [("rolled_back", 6, "open")]
    own.backup(given_up=["S"])
    assert [one["loss"] for one in own.events("S")] == ["accepted"]


def test_a_lower_limit_is_the_cause_of_its_loss(make_repository):
    own = make_repository()
    own.create("S", 10)
    own.backup()
    own.update("S", max_msgs=3)
    own.backup()
    assert [(one["event"], one["messages"]) for one in own.events("S")] == [("reconfigured", 7)]


ROUTINES = {
    "COUNT": {"max_msgs": 25},
    "BYTES": {"max_bytes": 4000},
    "AGE": {"max_age": 4 * SECOND, "duplicate_window": SECOND},
    "LAST": {"max_msgs_per_subject": 2},
    "KV_keys": BUCKET,
    "ROLLUP": {"allow_rollup_hdrs": True},
    "WORK": {"retention": "workqueue"},
    "INTEREST": {"retention": "interest"},
    "MIXED": {
        "max_msgs": 30,
        "max_bytes": 5000,
        "max_msgs_per_subject": 4,
        "max_age": 5 * SECOND,
        "duplicate_window": SECOND,
    },
    "FULL_QUEUE": {"retention": "workqueue", "max_msgs": 12},
}
QUEUES = [name for name, config in ROUTINES.items() if "retention" in config]


def with_routines(own):
    for name, config in ROUTINES.items():
        own.create(name, **config)
    own.ask("STREAM.CREATE.MIRROR", {"name": "MIRROR", "mirror": {"name": "LAST", "filter_subject": "LAST.1"}})
    for name in QUEUES:
        own.consumer(name, "worker")


def ordinary_day(own, rng):
    async def work():
        client = await oracle.connect(own.server)
        for name, config in ROUTINES.items():
            for _message in range(rng.choice((0, 1, 5, 40))):
                rollup = config.get("allow_rollup_hdrs") and rng.random() < 0.2
                how = "all" if name == "ROLLUP" and rng.random() < 0.2 else "sub"
                payload = b"x" * rng.choice((1, 10, 100, 900))
                await oracle.store(
                    client, f"{name}.{rng.randrange(8)}", payload, {"Nats-Rollup": how} if rollup else None
                )
        await client.close()

    oracle.run(work())
    for name in QUEUES:
        if count := rng.randint(0, oracle.stream_info(own.server, name)["state"]["messages"]):
            rounds.take(own.server, name, "worker", count)


@pytest.mark.parametrize("mode", ["full", "incremental"])
@pytest.mark.parametrize("version", LINES)
def test_expiry_limits_and_acknowledgements_are_no_events(make_repository, version, mode):
    own, rng = make_repository(version=version), random.Random(f"{version} {mode}")
    with_routines(own)
    for _day in range(14):
        own.backup(mode)
        ordinary_day(own, rng)
    own.backup(mode)
    wait_for(lambda: not oracle.stream_info(own.server, "AGE")["state"]["messages"], 30, "the expiry")
    own.backup(mode)
    found = own.info()
    assert {one["event"] for one in found["timeline"]} == {"created", "consumer_created"}
    causes = {(one["stream"], one["cause"]) for one in found["ambiguous_removals"]}
    assert causes >= {("WORK", "acknowledgements"), ("INTEREST", "acknowledgements"), ("KV_keys", "overwrites")}


@pytest.mark.parametrize("version", LINES)
def test_a_purge_stands_out_from_them(make_repository, version):
    own = make_repository(version=version)
    routines = {**ROUTINES, "AGE": {"max_age": 3600 * SECOND}, "MIXED": {**ROUTINES["MIXED"], "max_age": 3600 * SECOND}}
    del routines["ROLLUP"], routines["FULL_QUEUE"]
    for name, config in routines.items():
        own.create(name, **config)
        if name in QUEUES:
            own.consumer(name, "worker")
        for token in range(20):
            own.publish(name, 3, token)
    own.backup()
    for name in routines:
        if name in QUEUES:
            rounds.take(own.server, name, "worker", 5)
        own.ask(f"STREAM.PURGE.{name}")
        own.publish(name, 3)
    own.backup()
    purged = {one["stream"]: one["loss"] for one in own.info()["timeline"] if one["event"] == "purged"}
    assert purged == dict.fromkeys(routines, "open")


def copy_of(own, name, messages, **config):
    own.ask(f"STREAM.CREATE.{name}", {"name": name, **config})
    rounds.wait_messages(own.server, name, messages)


def losses(own):
    return {
        one["stream"]: (one["event"], one["messages"], one["loss"]) for one in own.info()["timeline"] if one["loss"]
    }


@pytest.mark.parametrize("version", LINES)
def test_new_messages_do_not_hide_a_loss(make_repository, version):
    own = make_repository(version=version)
    for name, retention in (("WORK", "workqueue"), ("INTEREST", "interest")):
        own.create(name, retention=retention)
        own.consumer(name, "worker")
        own.publish(name, 100)
    own.create("KV_b", **BUCKET)
    for key in range(20):
        own.publish("KV_b", 1, key)
    for name in ("ORIGIN", "JUMP"):
        own.create(name, 20)
    copy_of(own, "MIRROR", 20, mirror={"name": "ORIGIN"})
    own.backup()
    for name in ("WORK", "INTEREST", "ORIGIN"):
        own.ask(f"STREAM.PURGE.{name}")
        own.publish(name, 120)
    for name in ("WORK", "INTEREST"):
        assert len(rounds.take(own.server, name, "worker", 110)) == 110
    own.ask("STREAM.PURGE.JUMP", {"seq": 1_000_000})
    rounds.delete(own.server, ["KV_b", "MIRROR"])
    own.create("KV_b", 30, **BUCKET)
    copy_of(own, "MIRROR", 120, mirror={"name": "ORIGIN"})
    own.backup()
    assert losses(own) == {
        **dict.fromkeys(("WORK", "INTEREST"), ("purged", 100, "open")),
        **dict.fromkeys(("ORIGIN", "JUMP"), ("purged", 20, "open")),
        **dict.fromkeys(("KV_b", "MIRROR"), ("recreated", 20, "open")),
    }


def test_one_large_message_is_no_purge(make_repository):
    own = make_repository()
    own.create("S", 100, max_bytes=10_000)
    own.backup()
    rounds.publish(own.server, "S.x", bytes(9000))
    own.publish("S", 40)
    own.backup()
    assert (own.events("S"), [one["cause"] for one in own.info()["ambiguous_removals"]]) == ([], ["limits"])


@pytest.mark.parametrize("version", LINES)
def test_a_merge_closes_a_loss_that_leaves_no_old_message(make_repository, version):
    own = make_repository(version=version)
    for name, config in (("QUEUE", {"retention": "workqueue"}), ("ORIGIN", {}), ("S", {})):
        own.create(name, 10, **config)
        own.consumer(name, "worker")
    sourcing = {"sources": [{"name": "ORIGIN"}]}
    copy_of(own, "SOURCING", 10, **sourcing)
    own.backup()
    for subject in ("PURGE.QUEUE", "PURGE.S", "DELETE.SOURCING"):
        own.ask(f"STREAM.{subject}")
    copy_of(own, "SOURCING", 10, **sourcing)
    own.backup()
    for one in own.info()["timeline"]:
        if one["loss"]:
            own.restore(before=one["recovery_point"], streams=[one["stream"]], on_conflict=one["on_conflict"])
    assert len(rounds.take(own.server, "QUEUE", "worker", 10)) == 10
    own.backup()
    own.server.restart()
    own.publish("S", 1)
    own.backup()
    assert [kinds(own.events(name)) for name in ("QUEUE", "S", "SOURCING")] == [
        [first, "restored"] for first in ("purged", "purged", "recreated")
    ]
    assert {loss for _event, _messages, loss in losses(own).values()} == {"undone"}


def test_a_recreated_consumer_goes_before_it_comes(make_repository):
    own = make_repository()
    own.create("S", 5)
    own.consumer("S", "worker")
    own.backup()
    own.ask("CONSUMER.DELETE.S.worker")
    own.consumer("S", "worker")
    own.publish("S", 1)
    own.backup()
    assert kinds(own.events("S")) == [("consumer_deleted", "worker"), ("consumer_created", "worker")]


def test_replaced_and_deleted_objects_are_no_events(make_repository, nats_cli, tmp_path):
    own = make_repository()
    (tmp_path / "file").write_bytes(b"x" * 300_000)
    nats_cli.run(own.server, "object", "add", "files")
    for words in (*(("put", tmp_path / "file", "--name", name) for name in "abcdb"), ("del", "a"), ("del", "c")):
        nats_cli.run(own.server, "object", words[0], "files", *words[1:], "--force")
        own.backup()
    assert own.events("OBJ_files") == []
    own.ask("STREAM.PURGE.OBJ_files")
    own.backup()
    assert kinds(own.events("OBJ_files")) == ["purged"]


def test_an_ambiguous_drop_has_its_recovery_point(make_repository):
    own = make_repository()
    own.create("S", 50, retention="workqueue")
    own.backup()
    own.ask("STREAM.PURGE.S")
    own.backup()
    (found,) = own.info()["ambiguous_removals"]
    assert (found["cause"], found["largest_drop"]["messages"]) == ("acknowledgements", 50)
    assert own.read(stream="S", before=found["largest_drop"]["recovery_point"])["count"] == 50


def chain_of(own, path):
    """A backup without sets. Only its snapshot has the consumer, and only its increments have the later points."""
    own.create("S", 5)
    own.consumer("S", "worker")
    backed_up(own.server, "S", path)
    for subject, body in (("CONSUMER.DELETE.S.worker", None), ("STREAM.PURGE.S", None), (None, None)):
        if subject:
            own.ask(subject, body)
        own.publish("S", 2)
        backed_up(own.server, "S", path, mode="incremental")
    return {"path": str(path), "timeline": True}


@pytest.mark.parametrize("version", LINES)
def test_the_chain_of_a_single_stream(make_repository, tmp_path, version):
    own = make_repository(version=version)
    options = chain_of(own, tmp_path / "S")
    with untouched(tmp_path / "S"):
        events = works("jetstream_backup_info", options)["timeline"]
    assert kinds(events) == ["created", ("consumer_deleted", "worker"), "purged"]
    assert own.read(path=options["path"], before=events[2]["recovery_point"])["count"] == 7


def test_a_payload_that_imitates_a_recovery_point_is_no_event(make_repository, tmp_path):
    own, path = make_repository(), tmp_path / "S"
    options = chain_of(own, path)
    before = works("jetstream_backup_info", options)["timeline"]
    rounds.publish(own.server, "S.x", b"\x06" + b"\x80" * 8 + b"\x31\x00\x08\x20moment")
    backed_up(own.server, "S", path, mode="incremental")
    assert works("jetstream_backup_info", options)["timeline"] == before


def test_no_message_is_read(make_repository):
    own = make_repository()
    own.create("S", 5)
    with own.following() as saved:
        rounds.publish(own.server, "S.x", random.Random(1).randbytes(100_000))
        saved()
        own.ask("STREAM.PURGE.S")
        saved()
        saved()
    before = own.events("S")
    assert [(one["event"], one["messages"]) for one in before] == [("purged", 6)]
    newest = Path(own.where["path"], "latest", "S")
    for path in (data_of(newest), max(newest.glob("tail-*"), key=lambda one: one.stat().st_size)):
        flip(path, path.stat().st_size // 2)
    assert own.events("S") == before


def test_an_off_site_copy_has_the_points_between_its_sets(make_repository, s3, tmp_path):
    own = make_repository()
    own.create("S", 5)
    with own.following() as saved:
        for action in (lambda: own.publish("S", 3), lambda: own.ask("STREAM.PURGE.S"), lambda: own.publish("S", 1)):
            action()
            saved()
    copy = {"path": f"s3://backups/{tmp_path.name}", "store": s3.options}
    works("jetstream_backup_copy", {**own.where, "dest": copy["path"], "store": s3.options})
    ((copied,), (original,)) = own.events("S", **copy), own.events("S")
    assert [copied[name] for name in ("from", "to", "messages")] == [original["from"], original["to"], 8]
    assert (
        own.read(stream="S", before=copied["recovery_point"], **{**copy, "path": f"{copy['path']}/APP"})["count"] == 8
    )


@pytest.mark.parametrize("kind", ["directory", "encrypted"])
def test_old_events_are_found_without_opening_every_point(make_repository, monkeypatch, kind):
    own = make_repository(kind)
    own.create("S", 5)
    with own.following(interval=0.01) as saved:
        for number in range(40):
            own.publish("S", 1)
            saved()
            if number in (3, 17):
                own.ask("STREAM.PURGE.S")
                saved()
    every = own.events("S")
    assert [one["messages"] for one in every] == [9, 14]
    compared = []

    def counting(sightings, *evidence, **more):
        compared.append(len(sightings))
        return Timeline(sightings, *evidence, **more)

    monkeypatch.setattr(search._Effort, "of", lambda _streams: search._Effort(newest=3, samples=3, steps=100))
    monkeypatch.setattr(search, "Timeline", counting)
    assert own.events("S") == every
    assert max(compared) < 25


def test_a_damaged_backup_is_no_recovery_point(make_repository):
    own = make_repository()
    own.create("S", 5)
    own.backup("full")
    own.publish("S", 1)
    damaged = own.backup("full")["set"]
    own.ask("STREAM.PURGE.S")
    own.backup("full")
    data_of(Path(own.where["path"], damaged, "S")).unlink()
    (event,) = own.events("S")
    assert own.read(stream="S", before=event["recovery_point"])["count"] == 5
    shutil.rmtree(Path(own.where["path"], damaged))
    assert own.events("S") == [event]


@pytest.mark.parametrize("kind", ["directory", "encrypted"])
def test_damage_in_the_newest_set_hides_no_purge_silently(make_repository, kind):
    own = make_repository(kind)
    own.create("S", 5)
    own.backup("full")
    root = Path(own.where["path"].removeprefix("file://"))
    earlier = set(root.rglob("*"))
    own.ask("STREAM.PURGE.S")
    own.backup("full")
    hidden = 0
    for path in [one for one in root.rglob("*") if one.is_file() and one not in earlier]:
        content = path.read_bytes()
        for damaged in (b"", b"x" * len(content)):
            path.write_bytes(damaged)
            found = own.info()
            if "purged" not in kinds(found["timeline"]):
                hidden += 1
                assert len(rounds.warned(found, "repository_damaged")) == 1, (path, found)
        path.write_bytes(content)
    assert hidden >= 6
    assert rounds.warnings(own.info()) == []


def test_bad_input(make_repository, tmp_path):
    own = make_repository("encrypted")
    own.create("S", 1)
    own.backup()
    assert "TYPO" in rounds.warned(own.info(streams=["TYPO"]), "option_unmatched")[0]
    assert own.info(exclude=["S"])["timeline"] == []
    fails("jetstream_backup_info", {**own.where, "streams": ["S"]}, "invalid_options", "timeline")
    fails("jetstream_backup_info", {"path": own.where["path"], "timeline": True}, "wrong_key", "identity_file")
    (tmp_path / "other").mkdir()
    other = type(own)(own.server, "encrypted", tmp_path / "other").where["identity_file"]
    fails("jetstream_backup_info", {**own.where, "identity_file": other, "timeline": True}, "wrong_key")


@pytest.mark.parametrize("kind", ["directory", "encrypted"])
def test_the_report_draws_the_window_with_its_gaps_and_events(make_repository, tmp_path, kind):
    own = make_repository(kind)
    own.create("<S&", 5)
    with own.following() as saved:
        own.ask("STREAM.PURGE.<S&")
        saved()
    own.publish("<S&", 1)
    own.backup("full")
    options = {**own.where, "dest": str(tmp_path / "page.html")}
    assert [works("jetstream_backup_report", options)["changed"] for _run in range(2)] == [True, False]
    page = (tmp_path / "page.html").read_text()
    lanes = dict(re.findall(r'<div class="lane"><b>([^<]+)</b>(.*?)</div>', page))
    for name in ("All streams", "&lt;S&amp;"):
        assert set(re.findall(r'class="([a-z ]+)"', lanes[name])) >= {"range", "gap", "event loss"}
    (event,) = own.events("<S&")
    assert all(event["recovery_point"] in text for text in (page, (tmp_path / "page.md").read_text()))
