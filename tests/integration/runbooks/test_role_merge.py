# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbooks merge, and advise it where a stream has newer messages. Their commands run as they are printed."""

from __future__ import annotations

import re
import shlex

import pytest

from chaos.driver import kill_at
from integration import rounds
from integration.restore.test_merge import Scene, moved
from integration.restore.test_merge_incidents import KILLS
from integration.runbook import Runbooks
from integration.runbooks.test_losses import lost
from servers import nats_cli, oracle

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]
MERGE = {"restore_on_conflict": "merge"}


@pytest.fixture
def scene(make_server, tmp_path):
    return Scene(make_server(), tmp_path)


@pytest.fixture
def books(scene, tmp_path):
    home = tmp_path / "books" / "home"
    home.mkdir(parents=True)
    return Runbooks(scene.endpoint, home, jetstream_safety_path=str(tmp_path / "safety"), assess_sample_interval=0)


def ended(ran, outcome):
    assert ran.report["outcome"] == outcome, ran.output
    return ran.report


def pasted(books, ran):
    """Run the restores under next."""
    commands = [one for one in ran.report["next"] if one.startswith("ansible-playbook natsops.jetstream.restore ")]
    assert commands, ran.output
    return [ended(books.follow(one), "done") for one in commands]


def test_a_merge_needs_no_confirmation(scene, books):
    for name in ("S", "SAME"):
        scene.create(name)
        scene.send(10, f"{name}.a")
    ended(books.run("backup"), "done")
    old = scene.messages()
    scene.recreate()
    scene.send(3, word="new")
    new = scene.messages()

    assert re.search(r"Would merge 10 .*APP > S\b", books.run("restore", "--check", **MERGE).output)
    assert scene.messages() == new

    report = ended(books.run("restore", **MERGE), "done")
    (step,) = report["plan"]
    assert (step["step"], step["object"]) == ("merge", "APP > S")
    assert re.match(r"10 messages\D+3 live messages\D+1 to 3\D+11 to 13\D+safety backup", step["effect"])
    assert str(scene.home / "safety") in step["effect"]
    assert scene.messages() == old + moved(new, 10)
    assert re.search(r"Merged 10 \D+3 live messages\D+APP > S\b", report["sentence"])
    assert re.search(r"Publishers\D+\d+\.\d s", report["sentence"])
    assert report["details"]["restored"] == ["APP > S @ 13"]
    rows = {one["stream"]: one for one in report["streams"]}
    assert [rows["S"][key] for key in ("status", "messages", "returned", "kept")] == ["merged", 13, 10, 3]
    assert rows["S"]["held_seconds"] > 0
    assert rows["SAME"]["status"] == "unchanged"
    again = books.run("restore", restore_replace_confirm=["APP > S"], **MERGE)
    assert ended(again, "nothing_to_do")["sentence"].startswith("Nothing to merge")
    assert lost(books.run("assess")) == {}


def test_finished_jobs_come_again_only_where_that_was_confirmed(scene, books):
    for name in ("S", "LATE"):
        scene.create(name, retention="workqueue")
        rounds.create_consumers(scene.endpoint, name, ["W"])
        scene.send(5, f"{name}.a")
    ended(books.run("backup"), "done")
    scene.purge()
    asked = books.run("restore", **MERGE)
    assert "5 acknowledged messages" in ended(asked, "planned")["plan"][0]["effect"]
    assert scene.messages() == []

    # Between the plan and the run, the other queue loses its jobs too.
    login = scene.endpoint.connection()
    words = ["-s", scene.endpoint.urls[0], "--user", login["user"], "--password", login["password"]]
    script = scene.home / "purge.sh"
    script.write_text(shlex.join([str(nats_cli()), *words, "stream", "purge", "--force", "LATE"]))
    hook = {"name": "Purge", "at": "before_restore", "command": f"sh {script}"}
    confirmed = {"restore_replace_confirm": ["APP > S"], "jetstream_hooks": [hook]}
    ended(books.run("restore", **MERGE, **confirmed), "done")
    assert (len(scene.messages()), scene.messages("LATE")) == (5, [])

    pasted(books, books.run("restore", **MERGE))
    assert scene.drain("W", "LATE") == [1, 2, 3, 4, 5]
    ended(books.run("restore", **MERGE), "nothing_to_do")


def test_limits_need_consent_and_consumers_can_get_all_again(scene, books):
    scene.create(max_msgs=10)
    rounds.create_consumers(scene.endpoint, "S", ["W"])
    scene.send(10)
    scene.take("W", 10)
    ended(books.run("backup"), "done")
    scene.purge()
    scene.send(4)
    assert "restore_allow_data_loss" in ended(books.run("restore", **MERGE), "refused")["sentence"]
    options = {"restore_options": {"allow_data_loss": True, "redeliver": True}}
    assert "restore_on_conflict to merge" in ended(books.run("restore", **options), "refused")["sentence"]
    report = ended(books.run("restore", **MERGE, **options), "done")
    assert re.search(r"max_msgs\D+4 messages", report["plan"][0]["effect"])
    assert scene.drain("W") == list(range(5, 15))


def test_applications_already_write_into_the_new_cluster(scene, books):
    for name in ("S", "GONE"):
        scene.create(name)
        scene.send(10, f"{name}.a")
    ended(books.run("backup"), "done")
    scene.send(5, word="in no backup")
    books.run("assess")
    old = scene.messages()[:10]
    rounds.delete_all(scene.endpoint)
    scene.create()
    scene.send(3, word="new")
    new = scene.messages()

    assert "cluster_loss_on_conflict to merge" in books.run("cluster_loss").output
    asked = books.run("cluster_loss", cluster_loss_on_conflict="merge")
    (command,) = ended(asked, "planned")["next"]
    report = ended(books.paste(command), "done")
    assert (scene.messages(), len(scene.messages("GONE"))) == (old + moved(new, 10), 10)
    assert [(one["stream"], one["messages"]) for one in report["lost"]] == [("S", 5)]
    assert list((scene.home / "safety").glob("APP/S/*"))
    assert ended(books.paste(command), "nothing_to_do")["sentence"].startswith("Nothing to merge")
    assert lost(books.run("assess")) == {}


@pytest.mark.parametrize("verb", ["assess", "backup"])
def test_the_advice_keeps_newer_messages_where_a_merge_is_possible(scene, books, verb):
    kinds = {"S": {}, "JOBS": {"retention": "workqueue"}, "SEALED": {}, "EMPTY": {}, "GONE": {}}
    for name, config in kinds.items():
        scene.create(name, **config)
        scene.send(10, f"{name}.a")
    ended(books.run("backup"), "done")
    rounds.delete_all(scene.endpoint)
    for name in ("S", "JOBS", "SEALED"):
        scene.create(name, **kinds[name])
        scene.send(3, f"{name}.a", "new")
    scene.create("EMPTY")
    config = oracle.stream_info(scene.endpoint, "SEALED")["config"]
    rounds.ask(scene.endpoint, "STREAM.UPDATE.SEALED", {**config, "sealed": True})

    pasted(books, books.run(verb))

    found = {name: len(scene.messages(name)) for name in kinds}
    assert found == {"S": 13, "JOBS": 13, "SEALED": 10, "EMPTY": 10, "GONE": 10}
    assert ended(books.run("backup"), "done")["next"] == []
    assert lost(books.run("assess")) == {}


def test_the_alias_playbook_merges(scene, books):
    scene.create()
    rounds.create_consumers(scene.endpoint, "S", ["W"])
    scene.send(3)
    scene.take("W", 3)
    rounds.backup_account(scene.endpoint, scene.home / "plain")
    scene.purge()
    scene.send(1)
    books.environment["NATSOPS_SAFETY_PATH"] = str(scene.home / "safety")
    given = {"natsops_connection": scene.endpoint.connection(), "natsops_path": str(scene.home / "plain")}
    ran = books.run("account_restore", natsops_on_conflict="merge", natsops_redeliver=True, **given)
    assert ran.code == 0, ran.output
    assert scene.drain("W") == [1, 2, 3, 4]


@pytest.mark.parametrize("adviser", ["backup", "assess"])
def test_the_advice_after_two_losses_restores_everything(scene, books, adviser):
    messages = []
    for count in (30, 20, 5):
        (scene.recreate if messages else scene.create)()
        scene.send(count)
        messages += moved(scene.messages(), len(messages))
        ended(books.run("backup"), "done")
    assert len(pasted(books, books.run(adviser))) == 2
    assert scene.messages() == messages
    assert lost(books.run("assess")) == {}
    assert books.run("backup").report["next"] == []


def test_a_merge_in_two_parts_reports_what_is_lost_and_skipped(scene, books):
    scene.create()
    rounds.create_consumers(scene.endpoint, "S", ["W"])
    scene.send(6)
    scene.take("W", 2)
    ended(books.run("backup"), "done")
    scene.send(2)
    scene.purge()
    one = {**MERGE, "restore_streams": ["S"]}
    ended(books.run("restore", **one, restore_options={"until": 2}), "done")
    report = ended(books.run("restore", **one, restore_options={"since": 4}), "done")
    assert [(entry["stream"], entry["messages"]) for entry in report["lost"]] == [("S", 2)]
    assert "APP > S skip" in report["sentence"]
    ended(books.run("restore", **one, restore_options={"since": 4, "redeliver": True}), "done")
    assert ([message.seq for message in scene.messages()], scene.drain("W")) == ([1, 2, 4, 5, 6], [4, 5, 6])


@pytest.mark.parametrize("then", ["advice", "merge", "fail"])
def test_any_restore_reopens_the_stream_of_a_killed_merge(scene, books, then):
    scene.create()
    scene.send(4)
    scene.back_up()
    scene.purge()
    scene.send(2)
    kill_at("stream_restore", scene.args(), KILLS["reserved"])
    ended(books.run("backup"), "done")
    if then == "advice":
        pasted(books, books.run("assess"))
    else:
        ended(books.run("restore", restore_on_conflict=then), "done")
    scene.send(1)
    assert (oracle.stream_names(scene.endpoint), len(scene.messages())) == (["S"], 3)
