# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lost consumer positions, from `assess` along its `next` lines. A plain client sees what each consumer then gets."""

from __future__ import annotations

import re
import shutil

import pytest

from integration import rounds
from integration.advice import Operator, commands
from integration.restore.test_reset_consumers import Positions
from integration.runbook import Runbooks
from servers import oracle, wait_for

pytestmark = pytest.mark.timeout(600)


class Outage(Positions):
    def __init__(self, server, home):
        super().__init__(server, home)
        self.books = Runbooks(server, home, assess_sample_interval=0)
        # Printed commands name no inventory.
        Operator(self.books, {})

    def run(self, verb, *words):
        ran = self.books.run(verb, *words)
        assert ran.code == 0, ran.output
        return ran

    def assess(self):
        """The findings about positions, and the commands under next."""
        report = self.run("assess").report
        found = [one for one in report["details"]["findings"] if one["id"] == "consumer_position_lost"]
        return found, [one for one in report["next"] if not one.startswith("#")]

    def assert_clean(self):
        ran = self.run("assess")
        assert ran.report["details"]["status"] == "ok", ran.output

    def paste(self, command):
        ran = self.books.paste(command)
        assert ran.code == 0, ran.output
        return ran

    def power_cut(self, *consumers):
        """The server returns without the state of these consumers, each given as stream and name."""
        self.endpoint.stop()
        for stream, name in consumers:
            (state,) = self.endpoint.store.glob(f"jetstream/*/streams/{stream}/obs/{name}/o.dat")
            state.unlink()
        self.endpoint.start()

    def streams(self):
        return {
            name: (info["created"], info["config"], self.messages(name))
            for name in oracle.stream_names(self.endpoint)
            for info in [oracle.stream_info(self.endpoint, name)]
        }


@pytest.fixture
def outage(make_server, tmp_path):
    return Outage(make_server(), tmp_path)


def test_a_power_cut_takes_positions_and_leaves_the_streams(outage):
    for name, retention in (("S", "limits"), ("T", "limits"), ("JOBS", "workqueue")):
        outage.create(name, retention=retention)
        outage.consumer(stream=name)
        outage.send(10, f"{name}.a")
        outage.take("W", 6, name)
    outage.run("backup")
    for name in ("S", "T", "JOBS"):
        outage.send(5, f"{name}.a")
        outage.take("W", 2, name)
    outage.assert_clean()
    saved = outage.books.reports / "latest-picture.json"
    healthy = saved.read_bytes()
    outage.delete(stream="JOBS")
    outage.power_cut(("S", "W"))
    before = outage.streams()

    found, (command,) = outage.assess()
    assert sorted(label for one in found for label in one["objects"]) == ["APP > JOBS > W", "APP > S > W"]
    assert all(one["backup"] in one["detail"] for one in found)
    # As if that run could not have saved the cluster state, which has later positions than the backup.
    saved.write_bytes(healthy)
    plan = outage.paste(f"{command} --check")
    assert re.search(r"APP > S > W .*skips 6\s+messages", plan.output), plan.output
    assert outage.paste(command).report["outcome"] == "done"
    assert outage.streams() == before
    outage.assert_clean()
    assert outage.paste(command).report["outcome"] == "nothing_to_do"

    # The same loss again, before any new backup.
    outage.delete()
    found, (command,) = outage.assess()
    outage.paste(command)
    assert outage.drain("W") == list(range(7, 16))
    assert outage.drain("W", "T") == outage.drain("W", "JOBS") == list(range(9, 16))


def test_the_newest_backup_is_from_after_the_loss(outage):
    outage.create()
    for name in ("W", "old"):
        outage.consumer(name)
    outage.send(10)
    outage.take("W", 6)
    outage.run("backup")
    outage.assert_clean()
    outage.power_cut(("S", "W"))
    outage.send(2)
    outage.run("backup")
    _found, (command,) = outage.assess()
    outage.paste(command)
    outage.assert_clean()
    assert outage.drain("W") == list(range(7, 13))

    # A deliberate deletion, and a deliberate return to an earlier backup.
    first = min(one.name for one in (outage.books.repository / "APP").glob("2*"))
    outage.run("backup")
    outage.delete("old")
    ((finding,), _next) = outage.assess()
    outage.paste(commands(finding["remedy"])[-1])
    outage.run("restore", "-e", "restore_consumers=W,W*", "-e", f"restore_set={first}", "-e", "restore_account=APP")
    outage.assert_clean()
    assert outage.drain("W") == list(range(7, 13))
    assert outage.run("restore", "-e", "restore_consumers=W").report["outcome"] == "nothing_to_do"
    wrong = outage.books.run("restore", "-e", "restore_consumers=W,X")
    assert wrong.code != 0
    assert wrong.names("restore_consumers", "'X'"), wrong.output


@pytest.mark.min_server("2.14")
def test_a_work_queue_drops_messages_only_after_a_confirmation(outage):
    outage.create(retention="workqueue")
    outage.consumer(max_deliver=1, ack_wait=10**9)
    outage.send(10)
    # Two jobs reach max_deliver. The queue keeps them.
    outage.take("W", 2, ack=False)
    wait_for(lambda: not oracle.consumers(outage.endpoint, "S")["W"]["num_ack_pending"], 20, "the jobs to time out")
    assert outage.take("W", 4) == [3, 4, 5, 6]
    outage.run("backup")
    outage.power_cut(("S", "W"))

    _found, (command,) = outage.assess()
    plan = outage.paste(command)
    assert (plan.report["outcome"], rounds.messages(outage.endpoint, "S")) == ("planned", 6)
    assert "deletes 2" in plan.report["plan"][0]["effect"]
    assert outage.paste(plan.report["next"][0]).report["outcome"] == "done"
    outage.assert_clean()
    assert outage.drain("W") == list(range(7, 11))


@pytest.mark.parametrize("retention", ["workqueue", "interest"])
def test_a_rolled_back_disk_returns_finished_jobs(outage, tmp_path, retention):
    outage.create(retention=retention)
    outage.consumer()
    outage.send(10)
    outage.endpoint.stop()
    shutil.copytree(outage.endpoint.store, tmp_path / "older")
    outage.endpoint.start()
    outage.take("W", 6)
    wait_for(lambda: rounds.messages(outage.endpoint, "S") == 4, 20, "the queue to remove the finished jobs")
    outage.run("backup")
    outage.assert_clean()
    outage.endpoint.stop()
    shutil.rmtree(outage.endpoint.store)
    shutil.copytree(tmp_path / "older", outage.endpoint.store)
    outage.endpoint.start()
    assert rounds.messages(outage.endpoint, "S") == 10

    _found, (command,) = outage.assess()
    plan = outage.paste(command)
    assert (plan.report["outcome"], rounds.messages(outage.endpoint, "S")) == ("planned", 10)
    assert outage.paste(plan.report["next"][0]).report["outcome"] == "done"
    outage.assert_clean()
    assert outage.drain("W") == list(range(7, 11))


@pytest.mark.parametrize("on_conflict", ["merge", "replace"])
@pytest.mark.parametrize("repository", ["repository", "copy"])
def test_jobs_that_a_restore_has_returned_are_no_rollback(outage, tmp_path, on_conflict, repository):
    """A restore from a copy is in no merge log of the repository."""
    outage.create(retention="workqueue")
    outage.consumer()
    outage.send(10)
    outage.run("backup")
    (first,) = (outage.books.repository / "APP").glob("2*Z")
    path = shutil.copytree(outage.books.repository, tmp_path / "copy", symlinks=True)
    outage.take("W", 6)
    wait_for(lambda: rounds.messages(outage.endpoint, "S") == 4, 20, "the queue to remove the finished jobs")
    outage.run("backup")
    outage.assert_clean()
    given = {"repository": path if repository == "copy" else outage.books.repository, "set": first.name}
    given |= {"account": "APP", "streams": "S", "on_conflict": on_conflict, "redeliver": on_conflict == "merge"}
    words = " ".join(f"-e restore_{name}={value}" for name, value in given.items())
    done = outage.books.follow(f"ansible-playbook natsops.jetstream.restore {words}")
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    outage.assert_clean()
    assert outage.drain("W") == list(range(1, 11))
