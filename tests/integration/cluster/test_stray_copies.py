# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copies that their streams do not follow, after disks of different ages; judged by /jsz and a plain client."""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import nats.errors
import pytest

from integration import rounds
from integration.advice import Operator, commands
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import ServerError, oracle, wait_for
from servers.supervised import Supervised

OLDER, NEWER = ("n2", "n3"), "n1"


def copies(cluster: Supervised, stream: str) -> dict[str, int]:
    """How many messages each server says that its own copy has."""
    return {
        node.name: int(one["state"]["messages"])
        for node in cluster.running
        for account in node.monitor("/jsz?accounts=true&streams=true").get("account_details") or ()
        for one in account.get("stream_detail") or ()
        if one["name"] == stream
    }


def until_copies(cluster: Supervised, stream: str, *counts: int) -> None:
    wanted = dict(zip(("n1", "n2", "n3"), counts))
    try:
        wait_for(lambda: copies(cluster, stream) == wanted, 60, f"copies of {stream} with {wanted}")
    except ServerError as error:
        pytest.fail(f"{error}, but {copies(cluster, stream)}\n{cluster.node(NEWER).tail(30)}")


def age_disks(cluster: Supervised, meanwhile: Callable[[], Any], *streams: str) -> None:
    """Put back the disks of two servers as they were before `meanwhile`. They elect the leaders of `streams`."""
    # Without the meta snapshot of a clean stop, a killed 2.11 server comes back without its stream assignments.
    for node in cluster.nodes if cluster.line == (2, 11) else ():
        for verb in ("stop", "start"):
            subprocess.run(cluster.commands()[node.name][verb], check=True, timeout=60)
        wait_for(lambda node=node: node.running, 60, f"the start of {node.name}")
        cluster.wait_ready()
    for node in map(cluster.node, OLDER):
        node.freeze()
        shutil.copytree(node.store, cluster.root / f"{node.name}.older")
        node.thaw()
    cluster.wait_ready()
    meanwhile()
    for node in cluster.running:
        node.freeze()
    cluster.hold(*OLDER, NEWER)
    for name in OLDER:
        shutil.rmtree(cluster.node(name).store)
        (cluster.root / f"{name}.older").rename(cluster.node(name).store)
    cluster.release(*OLDER)
    cluster.wait_meta_leader(60)
    for stream in streams:
        cluster.stream_leader(stream, timeout=60)
    cluster.release(NEWER)
    cluster.wait_meta_leader(60)


def fill(cluster: Supervised, app: kit.App, stream: str, count: int) -> None:
    app.fill(stream, count)
    total = len(app.acknowledged[stream])
    until_copies(cluster, stream, total, total, total)
    kit.until_on_disk(cluster, stream, total)


def paste(books: Runbooks, cluster: Supervised, lines: list[str]) -> None:
    """Run the steps that save and restore, as they are printed."""
    steps = [one for one in lines if "jetstream_salvage" in one or "restore_repository" in one]
    steps = [one for one in steps if not one.startswith("#")]
    assert steps, lines
    programs = books.home / "bin"
    if not programs.exists():
        programs.mkdir()
        (programs / "nats-server").symlink_to(cluster.node(NEWER).program)
    for step in steps:
        Operator(books).run(step)


def found(report: dict[str, Any], word: str) -> list[str]:
    findings = report["details"]["findings"]
    return sorted(one["objects"][0] for one in findings if one["id"] == word and one["severity"] == "critical")


def strays(cluster: Supervised) -> dict[str, str]:
    return {
        one["stream"]: one["finding"] for one in kit.run("cluster_info", cluster, sample_interval=1)["stray_copies"]
    }


def saved(directory: Path, stream: str) -> int:
    """How many messages the backup of a stream has."""
    return int(json.loads((directory / stream / "backup.json").read_text(encoding="utf-8"))["state"]["messages"])


@pytest.fixture(name="cluster")
def supervised(make_supervised: Any) -> Supervised:
    return make_supervised(tags=kit.tags(3))


@pytest.fixture(name="app")
def application(cluster: Supervised) -> Iterator[kit.App]:
    app = kit.App(cluster)
    yield app
    app.close()


@pytest.fixture(name="other")
def application_of_another_account(cluster):
    app = kit.App(cluster, "other")
    yield app
    app.close()


@pytest.fixture(name="books")
def runbooks(cluster: Supervised, tmp_path: Path) -> Runbooks:
    (tmp_path / "home").mkdir()
    return Runbooks(
        cluster, tmp_path / "home", jetstream_safety_path=str(tmp_path / "safety"), assess_sample_interval=1
    )


def create(cluster: Supervised, app: kit.App, *names: str, **config: Any) -> None:
    for name in names:
        app.stream(name, 3, **config)
        kit.until_placed(cluster, name, 3)
        placed = cluster.wait_stream_current(name)
        # A server forgets the last entry of its meta log, and then deletes the stream of that entry by itself.
        assert "error" not in app.api(f"STREAM.UPDATE.{name}", {**placed["config"], "description": "placed"})


def extend_meta_log(app, stream):
    config = app.api(f"STREAM.INFO.{stream}")["config"]
    for number in range(60):
        app.api(f"STREAM.UPDATE.{stream}", {**config, "description": str(number)})


def keep_orphans(cluster, app, stream):
    """A server can delete its orphaned replicas as soon as the new meta log is as long as its own."""
    extend_meta_log(app, stream)
    # A clean stop writes a meta snapshot. Without one, 2.11 deletes them 30 s after its start.
    subprocess.run(cluster.commands()[NEWER]["stop"], check=True, timeout=60)


@pytest.mark.lines
def test_an_empty_leader(cluster: Supervised, app: kit.App, books: Runbooks) -> None:
    create(cluster, app, "ORDERS")
    age_disks(cluster, lambda: fill(cluster, app, "ORDERS", 30), "ORDERS")
    until_copies(cluster, "ORDERS", 30, 0, 0)
    assert len(app.lost("ORDERS")) == 30

    told = books.run("assess").report
    assert found(told, "stream_copy_ahead") == ["APP > ORDERS"], told["sentence"]
    assert not (books.reports / "latest-picture.json").exists()
    backed = books.run("backup")
    assert backed.code != 0, backed.output
    assert not list(books.repository.glob("APP/*/ORDERS"))

    paste(books, cluster, told["next"])
    assert app.lost("ORDERS") == []
    until_copies(cluster, "ORDERS", 30, 30, 30)
    assert strays(cluster) == {}


@pytest.mark.lines
def test_a_stream_that_the_cluster_does_not_know(cluster: Supervised, app: kit.App, books: Runbooks) -> None:
    def meanwhile() -> None:
        create(cluster, app, "LATE")
        fill(cluster, app, "LATE", 3)
        assert not kit.run("account_backup", cluster, "app", path=str(books.repository / "APP"), sets=True).get(
            "failed"
        )
        fill(cluster, app, "LATE", 2)
        create(cluster, app, "UNSAVED")
        fill(cluster, app, "UNSAVED", 2)
        keep_orphans(cluster, app, "LATE")

    age_disks(cluster, meanwhile)
    until_copies(cluster, "LATE", 5)
    wait_for(lambda: strays(cluster) == dict.fromkeys(("LATE", "UNSAVED"), "stream_left_over"), 60, "the finding")

    refused = books.run("restore", restore_account="APP")
    assert refused.report["outcome"] == "refused", refused.output
    assert copies(cluster, "LATE") == {NEWER: 5}

    paste(books, cluster, refused.report["next"])
    assert app.lost("LATE") == app.lost("UNSAVED") == []
    until_copies(cluster, "LATE", 5, 5, 5)


@pytest.mark.slow
@pytest.mark.lines
@pytest.mark.timeout(900)  # a dozen playbooks
def test_all_kinds_with_an_earlier_backup(cluster: Supervised, app: kit.App, books: Runbooks) -> None:
    """Longer copies, a work queue, new messages on an empty leader, and a meta log that is far ahead."""
    create(cluster, app, "LONG", "USED", "BUSY", "FINE")
    create(cluster, app, "WORK", retention="workqueue")
    app.consumer("WORK", "worker", replicas=3)
    fill(cluster, app, "LONG", 35)
    fill(cluster, app, "FINE", 2)

    def meanwhile() -> None:
        for name, count in {"LONG": 3, "USED": 20, "BUSY": 10, "WORK": 10}.items():
            fill(cluster, app, name, count)
        assert books.run("backup").code == 0
        fill(cluster, app, "LONG", 2)
        fill(cluster, app, "USED", 10)
        extend_meta_log(app, "FINE")

    age_disks(cluster, meanwhile, "LONG", "USED", "BUSY", "FINE", "WORK")
    until_copies(cluster, "LONG", 40, 35, 35)
    for _number in range(3):
        app.call(oracle.store(app.client, "USED.x", b"1000"))
    for number in range(50):
        app.call(oracle.store(app.client, "BUSY.x", b"%d" % (1000 + number)))
    app.fill("FINE", 1)
    until_copies(cluster, "USED", 30, 3, 3)
    wrong = ["APP > BUSY", "APP > LONG", "APP > USED", "APP > WORK"]

    backed = books.run("backup", backup_keep={"last": 1})
    assert backed.code != 0, backed.output
    assert sorted(one["object"] for one in backed.report["results"] if one["status"] == "failed") == wrong
    latest = books.repository / "APP/latest"
    assert [saved(latest, name) for name in ("LONG", "USED", "BUSY", "WORK", "FINE")] == [38, 20, 10, 10, 3]

    # The earlier backup would destroy the two messages that only the stray copy has.
    older = {"restore_streams": ["LONG"], "restore_on_conflict": "replace", "restore_replace_confirm": ["APP > LONG"]}
    assert books.run("restore", restore_account="APP", **older).report["outcome"] == "refused"
    until_copies(cluster, "LONG", 40, 35, 35)
    lost = books.run(
        "cluster_loss", cluster_loss_streams=["FINE"], jetstream_accounts=books.variables()["jetstream_accounts"][:1]
    )
    assert lost.code != 0, lost.output
    assert lost.report["details"]["missing"] == wrong, lost.output

    told = books.run("assess").report
    assert found(told, "stream_copy_ahead") == wrong
    paste(books, cluster, told["next"])
    for name, count in {"LONG": 40, "USED": 30, "WORK": 10}.items():
        assert app.lost(name) == []
        until_copies(cluster, name, count, count, count)
    assert len(app.api("CONSUMER.INFO.WORK.worker")["cluster"]["replicas"]) == 2
    (kept,) = (books.home.parent / "safety").glob("*/USED/replaced-*[!n]")
    assert saved(kept.parent, kept.name) == 3

    (keeping,) = (one for one in told["next"] if "nats stream edit" in one)
    live = oracle.fetch(cluster, "BUSY")  # from the leader: a consumer may be placed on the stray copy
    Operator(books).run(*commands(keeping))
    until_copies(cluster, "BUSY", 50, 50, 50)
    assert oracle.dump(cluster, "BUSY") == live
    assert strays(cluster) == {}


@pytest.mark.slow
def test_a_backup_with_only_the_login_of_the_account(cluster: Supervised, app: kit.App, tmp_path: Path) -> None:
    create(cluster, app, "ORDERS", "UNUSED")

    def meanwhile() -> None:
        fill(cluster, app, "ORDERS", 30)
        assert not kit.run("account_backup", cluster, "app", path=str(tmp_path), sets=True).get("failed")

    age_disks(cluster, meanwhile, "ORDERS", "UNUSED")
    until_copies(cluster, "ORDERS", 30, 0, 0)
    wait_for(lambda: strays(cluster), 60, "the finding")
    result = kit.run("account_backup", cluster, "app", path=str(tmp_path), sets=True)
    assert result.get("error") == "stray_copy", result
    assert [one["stream"] for one in result["streams"] if one["status"] == "failed"] == ["ORDERS"]
    assert saved(tmp_path / "latest", "ORDERS") == 30
    # The leader says the same of a dead follower.
    cluster.hold(NEWER)
    assert not kit.run("stream_backup", cluster, "app", stream="ORDERS", path=str(tmp_path.parent / "one")).get(
        "failed"
    )


@pytest.mark.slow
@pytest.mark.lines
def test_left_over_after_a_restore_that_did_not_end(cluster: Supervised, app: kit.App, books: Runbooks) -> None:
    def meanwhile() -> None:
        create(cluster, app, "BEGUN", "SAVED", "SPARE")
        fill(cluster, app, "SAVED", 4)
        fill(cluster, app, "SPARE", 1)
        assert not kit.run("account_backup", cluster, "app", path=str(books.home / "early")).get("failed")
        fill(cluster, app, "BEGUN", 5)
        fill(cluster, app, "SPARE", 1)
        keep_orphans(cluster, app, "SAVED")

    age_disks(cluster, meanwhile)
    until_copies(cluster, "BEGUN", 5)
    config = {"name": "BEGUN", "subjects": ["BEGUN.>"], "num_replicas": 3, "storage": "file"}
    try:
        app.api("STREAM.RESTORE.BEGUN", {"config": config, "state": {"messages": 3, "first_seq": 1, "last_seq": 3}})
    except nats.errors.TimeoutError:
        pass  # the server with the left-over copy should have answered
    wait_for(lambda: len(copies(cluster, "BEGUN")) > 1, 30, "empty copies")

    def restore(stream: str, **options: Any) -> dict[str, Any]:
        path = str(books.home / "early" / stream)
        return kit.run("stream_restore", cluster, "app", path=path, system=cluster.auth("sys"), **options)

    assert restore("SAVED")["error"] == "stray_copy"
    assert restore("SPARE", on_conflict="replace", accept_loss_of=["APP"])["error"] == "stray_copy"
    assert restore("SPARE", on_conflict="replace", safety_backup=False)["error"] == "stray_copy"
    assert [copies(cluster, name)[NEWER] for name in ("BEGUN", "SAVED", "SPARE")] == [5, 4, 2]
    told = books.run("assess").report
    assert found(told, "stream_left_over") == ["APP > BEGUN", "APP > SAVED", "APP > SPARE"], told["details"]["findings"]
    paste(books, cluster, [one for one in told["next"] if "jetstream_salvage" in one])

    salvaged = {"accept_loss_of": ["APP > BEGUN", "APP > SPARE"]}
    assert restore("SAVED", check=True, **salvaged)["status"] == "would_create"
    assert copies(cluster, "SAVED") == {NEWER: 4}
    created = restore("SAVED", **salvaged)
    assert created.get("status") == "created", created["msg"]
    until_copies(cluster, "SAVED", 4, 4, 4)
    assert restore("SAVED")["status"] == "unchanged"
    assert restore("SPARE", on_conflict="replace", safety_backup=False)["changed"]
    until_copies(cluster, "SPARE", 1, 1, 1)

    paste(books, cluster, [one for one in told["next"] if "jetstream_salvage" not in one])
    assert app.lost("BEGUN") == app.lost("SPARE") == []
    until_copies(cluster, "BEGUN", 5, 5, 5)
    assert strays(cluster) == {}


@pytest.mark.lines
def test_a_restore_does_not_destroy_the_orphans_of_another_account(cluster, app, other, books):
    for name in ("DELETED", "INTACT"):
        other.stream(name, 3)
        other.fill(name, 2)
    backup = str(books.repository / "OTHER")
    assert not kit.run("account_backup", cluster, "other", path=backup, sets=True).get("failed")
    assert other.api("STREAM.DELETE.DELETED")["success"]
    wait_for(lambda: not copies(cluster, "DELETED"), 30, "the deletion")
    create(cluster, app, "KNOWN")

    def meanwhile():
        create(cluster, app, "ORPHAN")
        fill(cluster, app, "ORPHAN", 3)
        keep_orphans(cluster, app, "KNOWN")

    age_disks(cluster, meanwhile, "KNOWN")
    wait_for(lambda: strays(cluster) == {"ORPHAN": "stream_left_over"}, 60, "the finding")

    result = kit.run("account_restore", cluster, "other", path=backup, set="latest", system=cluster.auth("sys"))
    assert result.get("error") == "stray_copy", result
    assert {one["stream"]: one["status"] for one in result["streams"]} == {"DELETED": "failed", "INTACT": "unchanged"}
    assert [one["name"] for one in result["stray_copies"]] == ["APP > ORPHAN"]
    refused = books.run("restore", restore_account="OTHER").report
    assert refused["outcome"] == "refused"
    assert copies(cluster, "ORPHAN") == {NEWER: 3}

    paste(books, cluster, refused["next"])
    assert books.run("restore", restore_account="OTHER").code == 0
    assert app.lost("ORPHAN") == other.lost("DELETED") == []


@pytest.mark.lines
def test_an_orphaned_stream_with_one_replica_is_salvaged_with_the_others(cluster, app, books):
    def meanwhile():
        app.stream("SINGLE", 1, on=NEWER)
        app.fill("SINGLE", 2)
        create(cluster, app, "ORPHAN")
        fill(cluster, app, "ORPHAN", 3)
        keep_orphans(cluster, app, "ORPHAN")

    age_disks(cluster, meanwhile)
    wait_for(lambda: "ORPHAN" in strays(cluster), 60, "the finding")
    told = books.run("assess").report
    assert found(told, "stream_left_over") == ["APP > ORPHAN", "APP > SINGLE"], told["details"]["findings"]
    paste(books, cluster, told["next"])
    assert app.lost("ORPHAN") == app.lost("SINGLE") == []
    assert strays(cluster) == {}


@pytest.mark.slow
def test_publishers_and_a_follower_that_catches_up(cluster: Supervised, app: kit.App) -> None:
    streams: dict[str, dict[str, Any]] = {
        "PLAIN": {},
        "ROUND": {"max_msgs": 50},
        "AGED": {"max_age": 1_000_000_000},
        "KEYS": {"max_msgs_per_subject": 1},
        "INTEREST": {"retention": "interest"},
    }
    for name, config in streams.items():
        create(cluster, app, name, **config)
    app.publish_to(*streams)
    try:
        for lost in ("", "n1", "", "n2", ""):
            if lost:
                cluster.wait_ready(90)
                cluster.lose_disks(lost)
            assert strays(cluster) == {}
    finally:
        app.stop_publishing()


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    ("code", "choice"),
    [("stream_copy_ahead", "To keep"), ("stream_copy_ahead", "To replace"), ("stream_left_over", "To replace")],
)
def test_both_choices_for_a_stream_that_went_on(cluster, app, books, code, choice):
    def orphan():
        create(cluster, app, "BUSY")
        fill(cluster, app, "BUSY", 10)
        keep_orphans(cluster, app, "BUSY")

    if code == "stream_left_over":
        age_disks(cluster, orphan)
        app.stream("BUSY", 3)
    else:
        create(cluster, app, "BUSY")
        age_disks(cluster, lambda: fill(cluster, app, "BUSY", 10), "BUSY")
    rounds.publish(cluster, "BUSY.x", *(b"%d" % number for number in range(1000, 1050)))
    live, operator = oracle.dump(cluster, "BUSY"), Operator(books)
    (finding,) = operator.findings(code)
    assert "50 messages" in finding["remedy"]
    assert ("nats stream edit" in str(operator.next)) == (code == "stream_copy_ahead")
    paste(books, cluster, operator.next)
    (command,) = commands(next(one for one in operator.next if choice in one))
    if code == "stream_left_over":
        # The orphan equals the salvaged backup, and can respond before the leader.
        assert books.paste(command).report["outcome"] != "nothing_to_do"
        assert f"Stop {NEWER}, move its store aside" in str(operator.next)
        cluster.lose_disks(NEWER)
        cluster.settle("BUSY")
        assert (operator.findings(code), oracle.dump(cluster, "BUSY")) == ([], live)
    operator.run(command)
    cluster.settle("BUSY")
    assert operator.findings("stream_copy_ahead", "stream_left_over", "stream_copies_differ") == []
    if choice == "To replace":
        assert app.lost("BUSY") == []
        (kept,) = (books.home.parent / "safety").glob("*/BUSY/replaced-*[!n]")
        rounds.restore_stream(cluster, kept, on_conflict="replace", safety_backup=False)
    assert oracle.dump(cluster, "BUSY") == live
