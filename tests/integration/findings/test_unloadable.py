# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A stream that a server has on its disk, but cannot load, is not lost. The files and a plain client judge."""

from __future__ import annotations

import json
import os
import shutil
from unittest import mock

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import RestoreError
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight import unloaded
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v1.encode import meta_members

from chaos.driver import kill_at
from integration import expect, rounds
from integration.advice import commands, in_terminal
from integration.cluster import kit
from integration.expect import fails, works
from integration.runbook import Runbooks
from servers import oracle, wait_for

FINDING, RESTORE, LABEL = "stream_unloadable", "jetstream_account_restore", "APP > ORDERS"


def restart(server, change=lambda: None):
    """The server need not become healthy."""
    server.stop()
    change()
    server.start(wait=False)
    server.wait_listening()


class Scene:
    """ORDERS has 90 messages, of which its backup has 40. Its consumer has acknowledged 60. AUDIT stays intact."""

    def __init__(self, servers, home, **config):
        self.servers, self.home, self.account = servers, home, home / "repository" / "APP"
        rounds.create_stream(servers, "AUDIT")
        rounds.create_stream(servers, "ORDERS", **config)
        rounds.create_consumers(servers, "ORDERS", ["billing", *(["slow"] * (config.get("retention") == "interest"))])
        rounds.publish(servers, "ORDERS.a", *(b"%d" % one for one in range(40)))
        self.login = {**servers.connection(), "path": str(self.account)}
        self.set = works("jetstream_account_backup", {**self.login, "sets": True})["set"]
        rounds.publish(servers, "ORDERS.a", *(b"%d" % one for one in range(40, 90)))
        rounds.take(servers, "ORDERS", "billing", 60)
        if config.get("retention") == "workqueue":
            rounds.wait_messages(servers, "ORDERS", 30)
        self.before = oracle.picture(servers)["ORDERS"]
        directories = {
            node: node.store / "jetstream/APP/streams/ORDERS" for node in getattr(servers, "nodes", [servers])
        }
        ((self.server, self.directory),) = (one for one in directories.items() if one[1].exists())
        self.restore = {**self.login, "set": "latest", "streams": ["ORDERS"]}
        self.system = {**self.restore, "system": servers.connection("sys")}

    def damage(self, content=b"", file="meta.inf"):
        path = self.directory / file
        restart(self.server, path.unlink if content is None else lambda: path.write_bytes(content))
        return self

    def configure(self, extra):
        self.servers.setup.options.node_extra[self.server.name] = extra
        restart(self.server)

    def findings(self, user="sys", **options):
        """Those about ORDERS."""
        options |= {"backups": [str(self.account.parent)], "sample_interval": 0}
        result = works("jetstream_cluster_info", {**self.servers.connection(user), **options})
        return [
            one
            for one in result["findings"]
            if any(LABEL in label for label in one["objects"]) and one["severity"] != "info"
        ]

    def finding(self, *words, **options):
        (found,) = self.findings(**options)
        assert (found["id"], found["severity"], found["backup"]) == (FINDING, "critical", "")
        assert all(one in found["detail"] for one in words), found
        return found

    def assert_refused(self, **options):
        with expect.untouched(self.directory):
            for check in (True, False):
                fails(
                    RESTORE, self.system | options, FINDING, str(self.directory), LABEL, "accept_loss_of", check=check
                )

    def repair(self, remedy):
        for name in ("meta.inf", "meta.sum"):
            (self.directory / name).unlink(missing_ok=True)
        self.run(remedy)

    def run(self, text):
        (command,) = commands(text)
        in_terminal(self.servers, command, self.home)
        restart(self.server)

    def assert_intact(self):
        now = oracle.picture(self.servers)["ORDERS"]
        assert rounds.differences({"ORDERS": self.before}, {"ORDERS": now}) == []
        assert self.server.monitor("/healthz")["status"] == "ok"


@pytest.fixture
def scene(make_server, tmp_path):
    return Scene(make_server(), tmp_path)


def test_an_empty_meta_file_loses_nothing(scene):
    found = scene.damage().finding("n1", str(scene.directory), "could not be recovered")
    scene.assert_refused()
    scene.repair(found["remedy"])
    scene.assert_intact()
    assert scene.findings() == []


@pytest.mark.parametrize(
    ("file", "content", "retention"),
    [
        ("meta.inf", b"{x", "workqueue"),
        ("meta.inf", None, "interest"),
        ("meta.sum", b"0", "limits"),
        ("meta.sum", None, "limits"),
    ],
)
def test_other_damage(make_server, tmp_path, file, content, retention):
    scene = Scene(make_server(), tmp_path, retention=retention).damage(content, file)
    for on_conflict in ("replace", "merge"):
        scene.assert_refused(on_conflict=on_conflict)
    scene.repair(scene.finding()["remedy"])
    scene.assert_intact()


def test_each_stream_is_named(scene):
    """A plain health check names only the first."""
    (scene.directory.with_name("AUDIT") / "meta.inf").write_bytes(b"")
    scene.damage()
    result = kit.run("cluster_info", scene.server, sample_interval=0)
    assert [one["name"] for one in result["unloadable_streams"]] == ["APP > AUDIT", LABEL]


@pytest.mark.parametrize("key", [{"key": "another key of the store"}, {"key": None, "cipher": None}])
def test_a_wrong_or_missing_encryption_key(make_server, tmp_path, key):
    scene = Scene(make_server(encryption="aes"), tmp_path)
    scene.configure({"jetstream": key})
    scene.finding()
    scene.assert_refused()
    if scene.server.line >= (2, 14):  # older servers delete the files when they fail to create the stream
        fails(RESTORE, scene.restore, FINDING, "encryption key")
    scene.configure({})
    scene.assert_intact()


def test_limits_that_reject_the_stream(make_server, tmp_path):
    scene = Scene(make_server(version="2.11.17"), tmp_path, max_bytes=10**6)
    scene.configure({"accounts": {"APP": {"jetstream": {"max_file": 10**5}}}})
    scene.finding()
    scene.assert_refused(config={"max_bytes": 10**4})
    scene.configure({})
    scene.assert_intact()


def test_an_account_that_the_server_does_not_know(scene):
    scene.configure({"accounts": {"APP": None}})
    scene.finding("could not be resolved")
    scene.configure({})
    scene.assert_intact()


@pytest.mark.min_server("2.11")
@pytest.mark.parametrize("place", ["", "obs/billing/"])
def test_a_stream_or_consumer_of_a_newer_server(scene, place):
    def upgrade():
        config = json.loads((scene.directory / place / "meta.inf").read_text())
        key = "ORDERS/billing" if place else "ORDERS"
        for name, content in meta_members(place, key, {**config, "metadata": {"_nats.req.level": "99"}}):
            (scene.directory / name).write_bytes(content)

    restart(scene.server, upgrade)
    scene.finding("n1", "unsupported", user="app")
    scene.finding("n1", "billing" if place else "99", accounts=kit.accounts(scene.server))
    if not place:
        scene.finding("n1", "99")
    with expect.untouched(scene.directory):
        for options in (scene.restore, scene.system):
            assert expect.run_here(RESTORE, {**options, "on_conflict": "replace"})["failed"]


@pytest.mark.min_server("2.14")
def test_a_cluster_that_cannot_open_the_only_replica(make_cluster, tmp_path):
    scene = Scene(make_cluster(encryption="aes"), tmp_path)
    key = (scene.directory / "meta.key").read_bytes()
    scene.damage(os.urandom(len(key)), "meta.key")
    wait_for(lambda: "error creating store" in str(scene.server.monitor("/healthz")), 60, "the failure")
    scene.finding(scene.server.name, "error creating store", accounts=kit.accounts(scene.servers))
    scene.assert_refused(on_conflict="replace")
    with expect.untouched(scene.directory):
        recovered = kit.run("account_recover", scene.servers, "app", path=str(scene.account), streams=["ORDERS"])
        assert recovered.get("failed"), recovered
    scene.damage(key, "meta.key")
    scene.servers.wait_ready()
    scene.assert_intact()


@pytest.mark.parametrize("how", ["accepted", "accepted_by_the_account", "moved"])
def test_the_backup_is_restored_once_the_files_are_saved_or_given_up(scene, how):
    options = {"accepted": scene.system, "accepted_by_the_account": scene.restore}.get(how, scene.system)
    scene.damage()
    if how == "moved":
        shutil.move(scene.directory, scene.home / "saved")
        assert [one["id"] for one in scene.findings()] == ["stream_lost"]
    works(RESTORE, {**options, "accept_loss_of": [LABEL] * (how != "moved")})
    assert oracle.dump(scene.server, "ORDERS") == scene.before["messages"][:40]


@pytest.mark.parametrize("retention", ["limits", "workqueue", "interest"])
def test_a_restore_without_the_system_account(make_server, tmp_path, retention):
    scene = Scene(make_server(), tmp_path, retention=retention).damage()
    text = fails(RESTORE, scene.restore, FINDING, f"{len(scene.before['messages'])} messages", changed=True)["msg"]
    for again in ({}, {"on_conflict": "skip"}):
        expect.run_here(RESTORE, scene.restore | again)
        assert oracle.dump(scene.server, "ORDERS") == scene.before["messages"]
    scene.run(text)
    scene.assert_intact()


@pytest.mark.parametrize("limit", [{"max_streams": 2}, {"max_file": 10**6 + 10**4}], ids=["streams", "bytes"])
def test_an_account_with_room_for_only_that_stream(make_server, tmp_path, limit):
    scene = Scene(make_server(), tmp_path, max_bytes=10**6)
    scene.configure({"accounts": {"APP": {"jetstream": limit}}})
    fails(RESTORE, scene.damage().restore, FINDING, "90 messages", changed=True)
    assert oracle.dump(scene.server, "ORDERS") == scene.before["messages"]


@pytest.mark.slow
@pytest.mark.parametrize("has_files", [True, False])
@pytest.mark.parametrize("point", ["make:STREAM.CREATE", "create:STREAM.CREATE", "delete_probe:STREAM.DELETE"])
def test_a_run_is_killed_while_it_looks_for_files(scene, has_files, point):
    if has_files:
        scene.damage()
    else:
        restart(scene.server, lambda: shutil.rmtree(scene.directory))
    kill_at("account_restore", scene.restore, f"{point}.answer#1")
    expect.run_here(RESTORE, scene.restore)
    assert oracle.dump(scene.server, "ORDERS") == scene.before["messages"][: None if has_files else 40]
    assert sorted(oracle.picture(scene.server)) == ["AUDIT", "ORDERS"]


def test_a_recovery_keeps_the_files(scene):
    scene.damage()
    with expect.untouched(scene.directory):
        assert not expect.run_here("jetstream_account_recover", {**scene.login, "streams": ["ORDERS"]})["changed"]


def test_files_that_the_backup_has_are_replaced(scene):
    works("jetstream_account_backup", {**scene.login, "sets": True})
    works(RESTORE, scene.damage().restore)
    scene.assert_intact()


@pytest.mark.parametrize("delete", [True, False])
def test_a_restarted_server_without_the_files_is_restored(scene, delete):
    """Also by a second run, after one that could not delete the stream which it had created to look for files."""
    restart(scene.server, lambda: shutil.rmtree(scene.directory))
    if not delete:
        with mock.patch.object(unloaded, "delete_leftover", side_effect=RestoreError("killed")):
            fails(RESTORE, scene.restore, "restore_failed")
        assert rounds.messages(scene.server, "ORDERS") == 0
    works(RESTORE, scene.restore)
    assert oracle.dump(scene.server, "ORDERS") == scene.before["messages"][:40]


@pytest.mark.parametrize("alone", [False, True])
def test_the_runbooks(scene, alone):
    books = Runbooks(scene.server, scene.home, assess_sample_interval=0, backup_keep={"last": 1})
    declared = scene.home / "APP.yml"
    declared.write_text(yaml.safe_dump({"streams": [{"name": "ORDERS", "subjects": ["ORDERS.>"], "max_msgs": 5}]}))
    if alone:
        rounds.delete(scene.server, ["AUDIT"])
        assert not books.run("backup", backup_given_up=["APP > AUDIT"]).code
    last_good = (scene.account / "latest").resolve()
    scene.damage()

    with expect.untouched(scene.directory):
        for _night in range(2):
            if not alone:
                rounds.publish(scene.server, "AUDIT.a", b"new")
            ran = books.run("backup")
            print(ran.output)
            assert (ran.code, ran.names(LABEL, "n1")) == (2, True)
            assert "stream_deleted" not in json.dumps(ran.report)
            assert not ran.names("allow_empty")
            assert not [one for one in ran.report["next"] if "natsops.jetstream.restore" in one]
        assert (last_good / "ORDERS").is_dir()

        assessed = books.run("assess")
        print(assessed.output)
        assert [one["id"] for one in assessed.report["details"]["findings"] if LABEL in one["objects"]] == [FINDING]
        assert "natsops.jetstream.restore" not in assessed.output
        assert not (books.reports / "latest-picture.json").exists()

        for verb, *words in [("history",), ("restore", "--check", "-e", "restore_on_conflict=merge")]:
            shown = books.run(verb, *words)
            assert LABEL in shown.output
            assert "next: ansible-playbook natsops.jetstream.restore" not in shown.output, shown.output

        for verb, variables in {
            "restore": {"restore_account": "APP", "restore_set": last_good.name, "restore_streams": ["ORDERS"]},
            "cluster_loss": {
                "cluster_loss_confirm": "n1",
                "cluster_loss_set": last_good.name,
                "cluster_loss_streams": ["ORDERS"],
            },
            "state": {"state_account": "APP", "state_declared": str(declared), "state_confirm": ["APP"]},
        }.items():
            ran = books.run(verb, jetstream_accounts=[{"name": "APP", **scene.server.connection()}], **variables)
            print(ran.output)
            assert (ran.code, str(scene.directory) in json.dumps(ran.report)) == (2, True)

    scene.repair(assessed.report["next"][0])
    scene.assert_intact()
    ran = books.run("backup")
    print(ran.output)
    assert (ran.code, ran.report["warnings"]) == (0, [])
    assert books.run("assess").report["details"]["status"] == "ok"
