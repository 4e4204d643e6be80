# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A run does only what its plan showed. A hook changes the servers between the plan and the action."""

from __future__ import annotations

import base64
import json
import shlex
import sys

import pytest

from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import oracle
from servers.sites import Sites


def before(verb, server, *requests):
    """A hook that sends requests, each a subject and its JSON body. A request to a stream is a publication."""
    program = (
        "import asyncio, json, sys, nats\n"
        "async def main(url, login, requests):\n"
        "    client = await nats.connect(url, **login)\n"
        "    for subject, body in requests:\n"
        "        answer = await client.request(subject, json.dumps(body).encode(), timeout=30)\n"
        "        assert 'error' not in json.loads(answer.data), answer.data\n"
        "    await client.close()\n"
        "asyncio.run(main(*json.loads(sys.argv[1])))"
    )
    return hook(verb, sys.executable, "-c", program, json.dumps([server.url, server.auth("app"), requests]))


def hook(verb, *command):
    return [{"name": "Meanwhile", "at": f"before_{verb}", "command": shlex.join(map(str, command))}]


def created(name):
    """The requests of an application that creates its stream and publishes one message."""
    return [(f"$JS.API.STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"]}), (f"{name}.a", "new")]


def payloads(server, name):
    requests = [(f"STREAM.MSG.GET.{name}", {"seq": one.seq}) for one in oracle.dump(server, name)]
    return [base64.b64decode(one["message"]["data"]) for one in rounds.ask_many(server, requests)]


def backed_up(server, tmp_path, *names):
    runbooks = Runbooks(server, tmp_path)
    for name in names:
        rounds.create_stream(server, name)
        rounds.publish(server, f"{name}.a", b"1", b"2")
    rounds.backup_account(server, runbooks.repository / "APP", sets=True)
    return runbooks


@pytest.mark.parametrize("on_conflict", ["replace", "merge"])
def test_only_the_planned_stream_is_overwritten(make_server, tmp_path, on_conflict):
    """As a pattern, the name of the confirmed stream matches the other one."""
    server = make_server()
    runbooks = backed_up(server, tmp_path, "T[1]", "T1")
    rounds.ask(server, "STREAM.PURGE.T[1]")
    rounds.delete(server, ["T1"])
    ran = runbooks.run(
        "restore",
        restore_account="APP",
        restore_on_conflict=on_conflict,
        restore_replace_confirm=["APP > T[1]"],
        jetstream_hooks=before("restore", server, *created("T1")),
    )
    assert (payloads(server, "T[1]"), payloads(server, "T1")) == ([b"1", b"2"], [b'"new"']), ran.output
    assert ran.report["outcome"] == "failed"
    assert ran.names("APP > T1:", "after the plan"), ran.output


def test_a_merge_leaves_a_stream_alone_that_the_plan_would_create(make_server, tmp_path):
    server = make_server()
    runbooks = backed_up(server, tmp_path, "B")
    rounds.delete(server, ["B"])
    own = {"restore_account": "APP", "restore_on_conflict": "merge", "restore_options": {"redeliver": True}}
    ran = runbooks.run("restore", **own, jetstream_hooks=before("restore", server, *created("B")))
    assert payloads(server, "B") == [b'"new"'], ran.output
    assert ran.report["outcome"] == "failed"
    assert ran.names("APP > B:", "after the plan"), ran.output


def test_a_backup_set_that_appears_after_the_plan_is_not_restored(make_server, tmp_path):
    server = make_server()
    runbooks = backed_up(server, tmp_path, "A")
    rounds.publish(server, "A.a", b"bad")
    backup = [sys.executable, "-m", "ansible", "playbook", "natsops.jetstream.backup", "-e", "@inventory.json"]
    (tmp_path / "inventory.json").write_text(json.dumps(runbooks.variables()), encoding="utf-8")
    ran = runbooks.run(
        "restore",
        restore_account="APP",
        restore_before="2999-01-01T00:00:00Z",
        restore_on_conflict="replace",
        restore_replace_confirm=["APP > A"],
        jetstream_hooks=hook("restore", "env", "-C", tmp_path, *backup),
    )
    assert len(list((runbooks.repository / "APP").glob("2*Z"))) == 2, ran.output
    assert (ran.code, payloads(server, "A")) == (0, [b"1", b"2"]), ran.output


@pytest.mark.parametrize(
    ("own", "requests", "words"),
    [
        (
            {"state_prune": True, "state_confirm": ["APP 1"]},
            [("$JS.API.STREAM.DELETE.OLD", {}), *created("NEW")],
            "delete stream NEW",
        ),
        (
            {"state_allow_data_loss": True, "state_confirm": ["APP"]},
            [("A.a", "one"), ("A.a", "two")],
            "update stream A (loses messages)",
        ),
    ],
    ids=["prune", "loss"],
)
def test_state_refuses_what_its_plan_did_not_have(make_server, tmp_path, own, requests, words):
    server = make_server()
    rounds.create_streams(server, ["A", "OLD"])
    declared = tmp_path / "APP.yml"
    declared.write_text("streams: [{name: A, subjects: [A.>], max_msgs: 1}]", encoding="utf-8")
    runbooks = Runbooks(server, tmp_path, jetstream_declared=str(declared), state_account="APP")
    ran = runbooks.run("state", **own, jetstream_hooks=before("state", server, *requests))
    assert (ran.report["outcome"], words in ran.report["sentence"]) == ("failed", True), ran.output
    assert len(oracle.stream_names(server)) == 2
    assert oracle.stream_info(server, "A")["config"]["max_msgs"] == -1


@pytest.mark.parametrize("verb", ["site_switch", "site_failover"])
def test_a_mirror_that_appears_after_the_plan_is_not_promoted(server_version, tmp_path, verb):
    with Sites(server_version) as sites:
        # As a pattern, the first name matches the second.
        for number, name in enumerate(("T[1]", "T1")):
            oracle.ask(sites.origin, f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"t{number}"]})
        runbooks = Runbooks(
            sites.standby,
            tmp_path,
            jetstream_site=sites.standby.connection(),
            jetstream_origin=sites.origin.connection(),
            jetstream_origin_domain="A",
            jetstream_safety_path=str(tmp_path / "old-streams"),
        )
        assert runbooks.run("site_setup", site_setup_streams=["T[1]"]).code == 0
        mirror = {"name": "T1", "mirror": {"name": "T1", "external": {"api": "$JS.A.API"}}}
        hooks = before(verb, sites.standby, ("$JS.API.STREAM.CREATE.T1", mirror))
        ran = runbooks.run(verb, **{f"{verb}_confirm": "A"}, jetstream_hooks=hooks)
        assert (ran.code, [one["stream"] for one in ran.report["streams"]]) == (0, ["T[1]"]), ran.output
        assert oracle.stream_info(sites.standby, "T[1]")["config"]["subjects"] == ["t0"]
        assert oracle.stream_info(sites.origin, "T1")["config"]["subjects"] == ["t1"]


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_node_loss_accepts_no_loss_that_its_plan_did_not_show(make_cluster, apps, tmp_path):
    """A second server dies after the plan. Nobody can tell which of the two had its stream."""
    cluster = make_cluster(size=5, tags=kit.tags(5))
    app = kit.client(apps, cluster)
    app.stream("PLANNED", 1, on="n4")
    app.stream("LATER", 1, on="n5")
    kit.not_leader(cluster, "n4", "n5")
    cluster.node("n4").kill()
    ran = Runbooks(cluster, tmp_path).run(
        "node_loss",
        node_loss_server="n4",
        node_loss_disk="lost",
        node_loss_confirm_dead="n4",
        jetstream_hooks=hook("node_loss", "kill", "-KILL", cluster.node("n5").pid),
    )
    assert ran.names("lose APP > LATER.", "not accepted"), ran.output
    assert "n4" in kit.members(cluster)
