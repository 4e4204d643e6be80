# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One contract for every kind of repository: the same calls and the same history give the same results."""

import datetime
import hashlib
import json
import os
from pathlib import Path

import pyrage
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared.repository import open_repository
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import PathError

from integration import rounds
from integration.archive.kit import Following
from servers import oracle
from servers.ansible import run_module
from servers.object_store import ObjectStore
from servers.oracle import messages


class Subject:
    """A repository of one kind, and the server that is backed up into it."""

    def __init__(self, server, path, store=None, identity_file=None, recipients=()):
        self.server, self.recipients = server, list(recipients)
        self.where = {"path": path, "store": store, "identity_file": identity_file}

    def open(self):
        return open_repository(self.where["path"], {**self.where, "identity_command": None})

    def run(self, module, *, check=False, fails=False, **options):
        done = run_module(f"jetstream_{module}", {**self.server.connection(), **self.where, **options}, check=check)
        assert bool(done.get("failed")) == fails, done
        return done

    def backup(self, **options):
        return self.run(
            "account_backup", **{"sets": True, "mode": "incremental", "recipients": self.recipients, **options}
        )

    def restored(self, **options):
        rounds.delete_all(self.server)
        self.run("account_restore", **(options or {"set": "latest"}))
        return messages(self.server)

    def prune(self):
        done = run_module(
            "jetstream_backup_prune", {"path": self.where["path"], "store": self.where["store"], "keep_last": 1}
        )
        return [one["set"] for one in done["kept"]]

    def publish(self, stream, count=1, size=100):
        rounds.publish(self.server, f"{stream}.x", *(os.urandom(size) for _message in range(count)))


@pytest.fixture(scope="module")
def s3():
    with ObjectStore() as running:
        yield running


@pytest.fixture(params=["directory", "encrypted", "s3"])
def subject(request, make_server, tmp_path):
    server = make_server()
    if request.param == "directory":
        found = Subject(server, str(tmp_path / "repository" / "APP"))
    elif request.param == "s3":
        found = Subject(server, f"s3://backups/{tmp_path.name}/APP", request.getfixturevalue("s3").options)
    else:
        key = pyrage.x25519.Identity.generate()
        (tmp_path / "key").write_text(str(key))
        found = Subject(server, f"file://{tmp_path}/store/APP", None, str(tmp_path / "key"), [str(key.to_public())])
    rounds.create_streams(server, ["A", "B"])
    for name in "AB":
        found.publish(name, 3)
    return found


def plans(result):
    """What was done for each stream."""
    return {
        one["stream"]: ("incremental" if "new_messages" in one else "full")
        if one["status"] == "transferred"
        else one["status"]
        for one in result["streams"]
    }


def test_a_point_in_time_and_its_data(subject):
    first = subject.backup()["set"]
    subject.publish("A")
    moment = oracle.stream_info(subject.server, "A")["state"]["last_ts"]
    second = subject.backup()["set"]
    with subject.open() as repository:
        found = repository.open_moment(moment)
        assert (found.chosen.name, found.held) == (first, {"A": f"{repository.path}/{second}/A"})
        coming = sum(repository.require_data(found.held.values()).values())
        before = sum(one.stat().st_size for one in os.scandir(found.held["A"]))
        with repository.data(found.later, "A") as path:
            assert sum(one.stat().st_size for one in os.scandir(path)) == before + coming


def test_sets_manifests_and_data(subject):
    with subject.open() as repository:
        assert repository.set_names() == []
    first = subject.backup()["set"]
    subject.publish("A")
    second = subject.backup()["set"]
    with subject.open() as repository, repository.reading():
        assert repository.set_names() == [first, second]
        for name, count in ((first, 3), ("latest", 4)):
            opened = repository.open_set(name)
            manifest = json.loads(Path(opened.path, "A", "manifest.json").read_bytes())
            assert (sorted(opened.streams), manifest["state"]["messages"]) == (["A", "B"], count)
            with repository.data(opened, "A") as path:
                for file in manifest["files"]:
                    assert hashlib.sha256(Path(path, file["name"]).read_bytes()).hexdigest() == file["sha256"]
        with pytest.raises(PathError) as missing:
            repository.open_set("20000101T000000Z")
    assert (missing.value.error, second in missing.value.message) == ("set_not_found", True)


@pytest.mark.parametrize("kind", ["records", "public_records"])
def test_records_outlive_a_run(subject, kind):
    subject.backup()
    with subject.open() as repository:
        records = getattr(repository, kind)
        assert (records.read("notes", "a"), records.read_all("notes")) == (None, {})
        for name, content in (("b", b"old"), ("b", b"two\nlines"), ("a", b"\0"), ("c", b"gone")):
            records.write("notes", name, content)
        records.write("notes-2", "a", b"other")
        for _time in range(2):
            records.delete("notes", "c")
    with subject.open() as repository:
        records = getattr(repository, kind)
        assert list(records.read_all("notes").items()) == [("a", b"\0"), ("b", b"two\nlines")]
        assert (records.read("notes", "c"), records.read("notes-2", "a")) == (None, b"other")


def test_a_backup_is_unchanged_incremental_or_full(subject):
    assert plans(subject.backup()) == {"A": "full", "B": "full"}
    subject.publish("A", 2)
    oracle.ask(subject.server, "STREAM.MSG.DELETE.A", {"seq": 2})
    assert plans(subject.backup(check=True)) == {"A": "would_transfer", "B": "unchanged"}
    second, then = subject.backup(), messages(subject.server)
    assert (plans(second), second["with_increments"]) == ({"A": "incremental", "B": "unchanged"}, ["A"])
    assert not subject.backup()["changed"]
    subject.publish("A", 2)
    between = oracle.ask(subject.server, "STREAM.MSG.GET.A", {"seq": 6})["message"]["time"]
    assert plans(subject.backup())["A"] == "incremental"
    subject.publish("B")
    last, now = subject.backup(mode="full", exclude=["A"]), messages(subject.server)
    assert (plans(last), last["with_increments"]) == ({"B": "full"}, ["A"])
    assert subject.restored(set=second["set"]) == then
    assert subject.restored(before=between)["A"] == now["A"][:-1]
    assert subject.prune() == [last["set"]]
    assert subject.restored() == now


def test_auto_takes_what_is_cheaper_and_as_before_follows(subject):
    subject.publish("A", 20, 100_000)
    subject.backup(mode="auto")
    for mode, wanted in (("as_before", "full"), ("auto", "incremental"), ("as_before", "incremental")):
        for name in "AB":
            subject.publish(name)
        assert plans(subject.backup(mode=mode)) == {"A": wanted, "B": "full"}


def test_a_long_chain_ends_in_a_full_backup(subject):
    chained = []
    for _night in range(5):
        subject.publish("A")
        chained.append(subject.backup(chain_max="2")["with_increments"])
    assert chained == [[], ["A"], ["A"], [], ["A"]]
    assert messages(subject.server) == subject.restored()


def test_a_time_after_the_end_of_a_chain_is_a_warning(subject):
    times = []
    for mode in ("full", "incremental", "full"):
        subject.publish("A")
        times.append(datetime.datetime.now(datetime.UTC).isoformat())
        subject.backup(mode=mode)
    for time, wanted in ((times[1], []), (times[2], [("A", "chain_ended")])):
        rounds.delete_all(subject.server)
        warnings = subject.run("account_restore", before=time)["warning_details"]
        assert [(one["stream"], one["cause"]) for one in warnings if one["code"] == "older_backup"] == wanted
        assert rounds.messages(subject.server, "A") == 5


@pytest.mark.slow
def test_more_increments_than_a_backup_has_files(subject):
    for _night in range(35):
        subject.publish("A")
        subject.backup()
    assert messages(subject.server) == subject.restored()


@pytest.mark.parametrize("recreated", [False, True])
def test_the_last_backup_of_a_lost_stream_stays(subject, recreated):
    subject.backup()
    subject.publish("A")
    good = subject.backup()["set"]
    rounds.delete(subject.server, ["A"])
    if recreated:
        rounds.create_streams(subject.server, ["A"])
        subject.publish("A", 9)
    after = subject.backup()
    assert [(one["stream"], one["set"]) for one in after["vanished"]] == [("A", good)]
    assert subject.prune() == [good, after["set"]]
    assert subject.backup(given_up=["A"])["vanished"] == []
    assert subject.prune() == [after["set"]]


@pytest.mark.parametrize("new_jobs", [0, 2])
def test_backups_go_on_after_a_queue_was_restored_and_drained(subject, new_jobs):
    rounds.delete_all(subject.server)
    rounds.create_stream(subject.server, "JOBS", retention="workqueue")
    rounds.create_consumers(subject.server, "JOBS", ["worker"])
    subject.publish("JOBS", 4)
    subject.backup()
    subject.restored()
    assert len(rounds.take(subject.server, "JOBS", "worker", 4)) == 4
    rounds.wait_messages(subject.server, "JOBS", 0)
    subject.publish("JOBS", new_jobs)
    after = subject.backup()
    assert (after["vanished"], subject.prune()) == ([], [after["set"]])


def test_backups_go_on_after_every_stream_was_restored_to_an_earlier_set(subject):
    first = subject.backup()["set"]
    for name in "AB":
        subject.publish(name)
    second = subject.backup()["set"]
    subject.restored(set=first)
    assert [one["set"] for one in subject.backup()["vanished"]] == [second, second]


def test_an_emptied_account_is_refused(subject):
    good = subject.backup()["set"]
    rounds.delete_all(subject.server)
    assert subject.backup(fails=True)["error"] == "account_emptied"
    assert subject.prune() == [good]


def test_continuous_and_nightly_backups_continue_each_other(subject):
    subject.backup()
    subject.publish("A")
    assert subject.run("account_archive", check=True, recipients=subject.recipients)["changed"]
    for new in (1, 0):
        done = Following(subject.server, **subject.where, recipients=subject.recipients, duration=0.5).wait()
        assert (done.get("error"), done["messages"], done["changed"]) == (None, new, bool(new)), done
    subject.publish("B")
    assert plans(subject.backup()) == {"A": "unchanged", "B": "incremental"}
    assert messages(subject.server) == subject.restored()
