# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Retention, pins, checks and drills: the same history gives the same results in every kind of repository."""

import hashlib
import json
import os
import shutil
from pathlib import Path

import pyrage
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared.place_info import store_readers
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.reader import Query
from ansible_collections.natsops.jetstream.plugins.module_utils._store.cloud import CloudStore
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError

from integration import rounds
from integration.backup.test_repository_contract import plans, s3, subject  # noqa: F401  fixtures  # pylint: disable=unused-import
from integration.runbook import Runbooks
from servers.ansible import run_module
from servers.binaries import nats_server
from servers.oracle import messages

# ruff: noqa: F811 - the imported fixture

ON_DISK = pytest.mark.parametrize("subject", ["directory", "encrypted"], indirect=True)
ENCRYPTED = pytest.mark.parametrize("subject", ["encrypted"], indirect=True)


@pytest.fixture
def run(subject, server_version):
    def run(module, *, check=False, error=None, **options):
        more = {"server_binary": str(nats_server(server_version))} if module == "drill" else {}
        done = run_module(f"jetstream_backup_{module}", {**subject.where, **more, **options}, check=check)
        assert done.get("error") == error, done
        return done

    return run


def night(subject, **options):
    for name in "AB":
        subject.publish(name)
    return subject.backup(**options)["set"]


def root(subject):
    return Path(subject.where["path"].removeprefix("file://"))


def rot(path):
    """Flip a bit as a disk does: no listing shows it."""
    before, content = path.stat(), bytearray(path.read_bytes())
    content[-30] ^= 1
    path.write_bytes(content)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def snapshot_of(subject, name):
    """The file or object with the full backup of A in a set."""
    if not subject.recipients:
        return next(root(subject).glob(f"{name}/A/stream.*"))
    with subject.open() as repository, repository.data(repository.open_set(name), "A") as path:
        file = next(Path(path).glob("stream.*"))
        return next(root(subject).glob(f"data/{hashlib.sha256(file.read_bytes()).hexdigest()}*"))


def test_pins(subject, run):
    old, new = night(subject), night(subject)
    pin = {"set": old, "reason": "audit of ORDERS", "until": "2099-01-01T00:00:00Z", "identity_file": None}
    assert [run("pin", check=check, **pin)["changed"] for check in (True, False, False)] == [True, True, False]
    shown = [(one["pinned"], one.get("pin")) for one in run("info")["sets"]]
    assert shown == [(True, {"reason": pin["reason"], "until": pin["until"]}), (False, None)]
    assert [one["pinned"] for one in run("info", identity_file=None)["sets"]] == [True, False]
    if subject.recipients:
        assert not any(b"ORDERS" in one.read_bytes() for one in root(subject).rglob("*") if one.is_file())
    assert run("pin", **{**pin, "reason": "another"})["changed"]
    assert subject.prune() == [old, new]
    removed = [run("pin", set=old, state="absent", check=check)["changed"] for check in (True, False, False)]
    assert (removed, subject.prune()) == ([True, True, False], [new])
    run("pin", **pin, error="set_not_found")


@pytest.mark.parametrize("subject", ["directory"], indirect=True)
def test_a_copied_pin_is_removed_at_the_store(subject, run, tmp_path):
    old, _new = night(subject), night(subject)
    run("pin", set=old, reason="audit")
    there = f"file://{tmp_path}/store/APP"
    for _time in range(2):  # a host that still has the pin brings it back
        run("copy", dest=f"file://{tmp_path}/store", sets="all")
        assert run_module("jetstream_backup_prune", {"path": there, "keep_last": 1})["removed"] == []
        assert [run("pin", path=there, set=old, state="absent")["changed"] for _run in range(2)] == [True, False]
    assert run_module("jetstream_backup_prune", {"path": there, "keep_last": 1})["removed"] == [old]


@ENCRYPTED
def test_a_set_stays_until_its_last_hold_ends(subject):
    old, new = night(subject), night(subject)
    with subject.open() as one, subject.open() as other, other.reading():
        one.retention.hold(old, ["A"])
        other.retention.hold(old, ["B"])
        one.retention.release(old, ["A"])
        assert subject.prune() == [old, new]
        one.retention.release(old, ["B"])
    assert subject.prune() == [new]
    assert not list(root(subject).glob("evidence/sets/*"))


def test_later_runs_see_checks_and_drills(subject, run, tmp_path):
    checked, _other, drilled = (night(subject) for _night in range(3))
    run("info", verify="full", check=True)
    halves = [run("info", set=checked, verify="full", fraction=0.5)["backups"] for _run in range(2)]
    assert [[one["level"] for one in half] for half in halves] == [["full", "none"], ["none", "full"]]
    for name in "AB":
        done = run("drill", sample="1", moments=1)
        found = [(one["path"], one["set"], one["status"]) for one in done["streams"]]
        assert (found, done["warning_details"]) == (
            [(f"{done['path']}/{drilled}/{name}", drilled, "identical")] * 2,
            [],
        )
    assert [one["last_drill"]["passed"] for one in run("info", set="latest")["backups"]] == [True, True]
    page = run("report", dest=str(tmp_path / "page.html"), max_unverified=3600)
    assert (page["summary"]["drilled"], page["problems"]) == (2, [])
    newest = night(subject)
    assert subject.prune() == [checked, drilled, newest]
    run("metrics", dest=str(tmp_path / "nats.prom"))
    lines = (tmp_path / "nats.prom").read_text().splitlines()
    times = [one.split()[-1] for one in lines if "{" in one and ("last_drill" in one or "last_verification" in one)]
    assert [float(one) > 0 for one in times] == [True, True]
    run("info", set="latest", verify="full")
    run("drill")
    assert subject.prune() == [newest]
    if subject.recipients:
        assert len(list(root(subject).glob("evidence/sets/*"))) == 3


@pytest.mark.parametrize("subject", ["directory"], indirect=True)
@pytest.mark.parametrize("lost", ["set file", "set", "backup", "files"])
def test_a_drill_fails_for_a_damaged_newest_set(subject, run, lost):
    old, new = night(subject), night(subject)
    if lost == "set file":
        (root(subject) / f"{new}.json").write_text("{")
    else:
        shutil.rmtree(root(subject) / new / ("" if lost == "set" else "A"))
    if lost == "files":
        (root(subject) / new / "A").mkdir()
    done = run("drill")
    assert not done["passed"]
    found = [one["set"] for one in done["skipped_sets"]], [one["status"] for one in done["streams"]]
    assert found == (([new], ["identical"] * 2) if lost.startswith("set") else ([], ["invalid", "identical"]))
    assert run("drill", set=old)["passed"]


@ENCRYPTED
@pytest.mark.parametrize("lost", ["set", "index"])
def test_a_drill_refuses_a_damaged_newest_set_in_a_store(subject, run, lost):
    _old, new = night(subject), night(subject)
    file = root(subject) / "sets" / f"{new}.json"
    index = next(root(subject).glob(f"data/{json.loads(file.read_bytes())['index']['sha256']}*"))
    (file if lost == "set" else index).write_text("{")
    assert new in run("drill", error="backup_invalid")["msg"]


@ON_DISK
def test_a_backup_with_a_full_check_counts_as_verified(subject):
    checked, _other, newest = (night(subject, mode="full", verify=level) for level in ("full", "quick", "quick"))
    assert subject.prune() == [checked, newest]


@ON_DISK
@pytest.mark.parametrize("increments", [0, 1])
@pytest.mark.parametrize("finder", ["info", "drill"])
def test_damage_is_replaced_and_pushes_out_no_intact_set(subject, run, finder, increments):
    _old, good, bad = (night(subject, mode="full") for _night in range(3))
    rot(snapshot_of(subject, bad))
    later = [night(subject) for _night in range(increments)]
    found = run(finder, set=bad, verify="full")
    assert not found["valid" if finder == "info" else "passed"]
    assert subject.prune() == [good, bad, *later]
    mended = subject.backup()
    assert plans(mended) == {"A": "full", "B": "unchanged"}
    assert (subject.backup()["changed"], run("info", set="latest", verify="quick")["valid"]) == (False, True)
    assert subject.prune() == [mended["set"]]
    assert messages(subject.server) == subject.restored()


@ENCRYPTED
@pytest.mark.parametrize("continuous", [False, True])
def test_a_quick_check_gets_a_damaged_increment_replaced(subject, run, continuous):
    def back_up(size=50_000):
        subject.publish("A", size=size)
        if continuous:
            return subject.run("account_archive", recipients=subject.recipients, interval=5, duration=1)
        return subject.backup()

    good = subject.backup()["set"]
    back_up()
    if continuous:
        back_up(1)  # it compacts, and would find earlier damage by itself
    rot(max(root(subject).glob("data/*"), key=lambda one: one.stat().st_size))
    bad = run("info")["sets"][-1]["set"]
    back_up()
    assert [one["valid"] for one in run("info", set=bad, verify="quick")["backups"]] == [False, True]
    assert (run("info", set="latest")["valid"], run("info", set=good)["valid"]) == (False, True)
    assert subject.prune()[0] == good
    back_up()
    assert run("info", set="latest", verify="quick")["valid"]
    assert messages(subject.server) == subject.restored()


@pytest.mark.parametrize("subject", ["directory"], indirect=True)
def test_the_next_copy_repairs_what_a_check_found(subject, run, tmp_path):
    name, there = night(subject), f"file://{tmp_path}/store"
    run("copy", dest=there)
    rot(tmp_path / "store/APP/data" / hashlib.sha256(snapshot_of(subject, name).read_bytes()).hexdigest())
    assert not run("info", path=there, verify="full")["valid"]
    assert [run("copy", dest=there)["changed"] for _run in range(2)] == [True, False]
    assert run("info", path=there, verify="quick")["valid"]


@ENCRYPTED
def test_a_key_that_opens_no_data_is_no_damage(subject, run, tmp_path):
    keys = {name: pyrage.x25519.Identity.generate() for name in ("metadata", "wrong")}
    subject.backup(metadata_recipients=[str(keys["metadata"].to_public())])
    before = rounds.tree(root(subject))
    for name, key in keys.items():
        (tmp_path / name).write_text(str(key))
        for module in ("info", "drill"):
            run(module, verify="full", identity_file=str(tmp_path / name), error="wrong_key")
    assert run("info", set="latest", identity_file=str(tmp_path / "metadata"))["valid"]
    assert run("drill", check=True)["passed"]
    assert rounds.tree(root(subject)) == before


@ENCRYPTED
def test_a_point_of_a_continuous_backup_is_pinned_and_drilled(subject, run):
    def follow():
        subject.publish("A")
        subject.run("account_archive", recipients=subject.recipients, interval=5, duration=1)

    follow()
    point, before = run("pin", reason="audit")["set"], messages(subject.server)
    follow()
    assert [one["set"] for one in run("info")["sets"] if one["pinned"]] == [point]
    night(subject, mode="full")
    subject.prune()
    assert run("drill", set=point)["passed"]
    assert subject.restored(set=point) == before


@pytest.mark.parametrize("subject", ["s3"], indirect=True)
def test_read_only_credentials_verify_and_drill(subject, run, s3):
    night(subject)
    allowed = {"Effect": "Allow", "Action": ["s3:ListBucket", "s3:GetObject"], "Resource": "arn:aws:s3:::*"}
    login = s3.login({"Version": "2012-10-17", "Statement": [allowed]})
    for module, verdict in (("info", "valid"), ("drill", "passed")):
        done = run(module, verify="full", store=login)
        assert (done[verdict], [one["code"] for one in done["warning_details"]]) == (True, ["check_not_saved"])


@ENCRYPTED
@pytest.mark.parametrize("error", ["store_unreachable", "store_archived"])
def test_a_download_that_breaks_off_is_no_damage(subject, monkeypatch, tmp_path, error):
    subject.publish("A", 3, 100_000)
    subject.backup()
    real = CloudStore.chunks

    def chunks(store, key, size):
        yield b"".join(real(store, key, size))[:100_000]
        if size > 100_000:
            raise StoreError("It broke off.", error=error)

    monkeypatch.setattr(CloudStore, "chunks", chunks)
    params = {**subject.where, "identity_command": None, "temp_path": str(tmp_path)}
    (reader,) = store_readers(params, Query(data=True, write=True))
    path = reader.backups()[0]
    for level in ("quick", "full"):
        with pytest.raises(StoreError, match="broke off"):
            reader.check(path, level)
    with reader.downloading(), pytest.raises(StoreError, match="broke off"), reader.files(path, bool):
        pass
    reader.flush()
    assert not (root(subject) / "evidence").exists()


@ENCRYPTED
def test_a_merge_names_the_way_from_a_store(subject, tmp_path):
    done = run_module("jetstream_backup_merge", {"path": subject.where["path"], "dest": str(tmp_path / "merged")})
    assert (done["error"], "jetstream_backup_fetch" in done["msg"]) == ("path_invalid", True)


@ENCRYPTED
def test_the_runbooks_leave_their_results_in_the_store(subject, server_version, tmp_path):
    prom = tmp_path / "nats.prom"
    runbooks = Runbooks(
        subject.server,
        tmp_path,
        jetstream_repository=os.path.dirname(subject.where["path"]),
        jetstream_identity_file=subject.where["identity_file"],
        jetstream_metrics={"dest": str(prom)},
        jetstream_accounts=[{"name": "APP", **subject.server.connection()}],
        drill_server_binary=str(nats_server(server_version)),
    )
    name = night(subject)
    for verb in ("verify", "drill"):
        ran = runbooks.run(verb)
        assert (ran.report["outcome"], ran.report["warnings"]) == ("done", []), ran.output
    rot(snapshot_of(subject, name))
    assert runbooks.run("verify").report["outcome"] == "failed"
    assert 'problem="backup_damaged"' in prom.read_text()
    assert "backup_damaged" in {one["id"] for one in runbooks.run("assess").report["details"]["findings"]}
