# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook node_loss on real clusters that lose a server; judged by the servers' monitoring and a plain consumer."""

from __future__ import annotations

import json
import os
import re
import signal
from pathlib import Path
from typing import Any

import pytest

from chaos.driver import kill_at
from integration import rounds
from integration.cluster import kit
from integration.connection.test_permissions import DOCUMENT, PREFIX, allowed, looked_at
from integration.expect import works
from integration.runbook import Runbooks
from servers import User, oracle, wait_for
from tools.tables import printed_rows

# A service that systemd tries to start again and again.
SYSTEMCTL = """#!/bin/sh
echo "$@" >> "$(dirname "$0")/calls"
case "$1" in
  show) printf 'LoadState=loaded\\nActiveState=activating\\n' ;;
  is-enabled) echo enabled ;;
esac
"""


def stocked(cluster: Any, apps: list[kit.App]) -> tuple[kit.App, str]:
    """Replicated streams, one with a single copy, and the server that has it, which leads nothing."""
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.stream("B", 3)
    app.stream("ONE", 1)
    app.consumer("ONE", "reader")
    for name in ("A", "B", "ONE"):
        app.fill(name, 30)
    home = app.api("STREAM.INFO.ONE")["cluster"]["leader"]
    kit.not_leader(cluster, home)
    return app, str(home)


def back_up(cluster: Any, runbooks: Runbooks) -> None:
    """Back up the account APP as the role backup lays it out."""
    runbooks.repository.mkdir()
    result = kit.run("account_backup", cluster, "app", path=str(runbooks.repository / "APP"))
    assert result["changed"] is True, result


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_a_lost_disk_under_load(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=4)
    app, home = stocked(cluster, apps)
    runbooks = Runbooks(cluster, tmp_path)
    back_up(cluster, runbooks)
    app.fill("ONE", 7)
    picture = tmp_path / "picture.json"
    picture.write_text(json.dumps(kit.run("cluster_info", cluster)))
    own = {"node_loss_disk": "lost", "node_loss_last_picture": str(picture), "node_loss_server": home}
    lives = runbooks.run("node_loss", **own, node_loss_confirm_dead=home)
    assert lives.names("responds", f"evacuate_server={home}"), lives.output
    app.publish_to("A", "B")
    cluster.node(home).kill()
    wrong = runbooks.run("node_loss", **{**own, "node_loss_server": "n9"})
    assert wrong.names("node_loss_server", "'n9'", "n1, n2, n3, n4"), wrong.output
    misspelt = runbooks.run("node_loss", **own, node_loss_confirm_dead="n9")
    assert re.search(rf"node_loss_confirm_dead.*'n9'.*'{home}'", misspelt.report["sentence"])
    planned = runbooks.run("node_loss", **own)
    assert (planned.code, planned.report["outcome"], planned.recap["changed"]) == (0, "planned", 0), planned.output
    assert [one["step"] for one in planned.report["plan"]] == ["hold", "remove", "restore"]
    assert home in kit.members(cluster)
    # Publishers of the lost stream go on trying all the time.
    app.publish_to("ONE")
    acknowledged = len(app.acknowledged["ONE"])
    done = runbooks.run("node_loss", **own, node_loss_confirm_dead=home)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    wait_for(lambda: len(app.acknowledged["ONE"]) > acknowledged, 20, "ONE to take messages again")
    app.stop_publishing()
    assert home not in kit.members(cluster)
    assert app.lost("A") == app.lost("B") == []
    # Numbers that were published are taken again later, by the sequence of the test's own counting.
    lost = [number for number in app.lost("ONE") if number < acknowledged]
    (entry,) = [one for one in done.report["lost"] if not one["consumer"]]
    assert (entry["stream"], entry["messages"]) == ("ONE", 7), done.report["lost"]
    assert lost == list(range(30, 37))
    again = runbooks.run("node_loss", **own, node_loss_confirm_dead=home)
    assert (again.code, again.report["outcome"], again.recap["changed"]) == (0, "nothing_to_do", 0), again.output


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_the_service_is_disabled_before_the_removal(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    """Ansible's own module talks to a stand-in for systemctl."""
    cluster = make_cluster(size=4)
    app, home = stocked(cluster, apps)
    runbooks = Runbooks(cluster, tmp_path)
    back_up(cluster, runbooks)
    cluster.node(home).kill()
    systemctl = tmp_path / "systemctl"
    systemctl.write_text(SYSTEMCTL)
    systemctl.chmod(0o700)
    runbooks.environment["PATH"] = f"{tmp_path}:{os.environ['PATH']}"
    host = {"ansible_connection": "local", "ansible_become": False}
    # Ansible finds the service manager of a host in its facts, and this machine may have none.
    runbooks.environment.update(ANSIBLE_CACHE_PLUGIN="jsonfile", ANSIBLE_CACHE_PLUGIN_CONNECTION=f"{tmp_path}/facts")
    fact = {"ansible.builtin.set_fact": {"service_mgr": "systemd", "cacheable": True}}
    (tmp_path / "facts.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [fact]}]))
    (tmp_path / "hosts.yml").write_text(json.dumps({"all": {"hosts": {home: host}}}))
    assert runbooks.paste("ansible-playbook -i hosts.yml facts.yml").code == 0
    own = {"node_loss_disk": "lost", "node_loss_server": home, "node_loss_confirm_dead": home}
    running, calls = runbooks.start("node_loss", "-i", "hosts.yml", **own, node_loss_service="nats"), tmp_path / "calls"
    wait_for(lambda: home not in kit.members(cluster), 240, "the removal")
    before = calls.read_text().splitlines() if calls.exists() else []
    done = runbooks.finish(running)
    assert {"disable nats", "stop nats"} <= set(before), done.output
    results = printed_rows(done.output, "Results")
    assert [(one["object"], one["status"]) for one in results if one["step"] == "fence"] == [(home, "done")]
    assert "no backup" not in str(done.report["warnings"]).lower()  # it has no sets, but it counts
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert app.lost("ONE") == []


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_killed_after_the_removal_it_goes_on(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=4)
    app, home = stocked(cluster, apps)
    runbooks = Runbooks(cluster, tmp_path)
    back_up(cluster, runbooks)
    cluster.node(home).kill()
    own = {"node_loss_disk": "lost", "node_loss_server": home, "node_loss_confirm_dead": home}
    first = runbooks.start("node_loss", **own)
    wait_for(lambda: home not in kit.members(cluster), 240, "the removal")
    os.killpg(first.pid, signal.SIGKILL)
    first.communicate()
    second = runbooks.run("node_loss", **own)
    assert (second.code, second.report["outcome"]) == (0, "done"), second.output
    app.fill("ONE", 3)
    assert app.lost("ONE") == []
    assert app.lost("A") == []


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_an_intact_disk_comes_back_whole(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=4)
    app, home = stocked(cluster, apps)
    # Its new copy shows that the runbook acts. The other streams may have no copy on that server.
    for shared in (f"SHARED{number}" for number in range(20)):
        app.stream(shared, 3)
        kit.until_placed(cluster, shared, 3)
        if home in kit.server_of(cluster, shared):
            break
    app.publish_to("A", "ONE")
    app.wait_published("ONE")
    cluster.node(home).kill()
    runbooks = Runbooks(cluster, tmp_path)
    own = {"node_loss_disk": "intact", "node_loss_server": home, "node_loss_confirm_dead": home}
    running = runbooks.start("node_loss", **own)
    others = sorted({"n1", "n2", "n3", "n4"} - {home})
    wait_for(lambda: kit.server_of(cluster, shared) == others, 240, "a stream to be whole on the others")
    cluster.node(home).start(wait=False)
    done = runbooks.finish(running)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert done.names(home, "moved", "without data loss"), done.output
    app.stop_publishing()
    assert home in kit.members(cluster)
    assert cluster.node(home).monitor("/jsz")["streams"] == 0
    assert app.lost("A") == app.lost("ONE") == []


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_the_removal_heals_and_a_new_server_alone_does_not(
    make_cluster: Any, apps: list[kit.App], tmp_path: Path
) -> None:
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    kit.until_placed(cluster, "A", 3)
    app.fill("A", 10)
    kit.not_leader(cluster, "n2")
    cluster.node("n2").kill()
    runbooks = Runbooks(cluster, tmp_path)
    runbooks.repository.mkdir()
    own = {"node_loss_disk": "lost", "node_loss_server": "n2"}
    planned = runbooks.run("node_loss", **own)
    assert planned.report["outcome"] == "planned", planned.output
    assert any("spare server" in one and "APP > A" in one for one in planned.report["warnings"])
    (command,) = planned.report["next"]
    # A new server changes nothing for the stream while the dead one is a member.
    cluster.add_node(wait=False)
    wait_for(lambda: "n4" in kit.members(cluster), 30, "n4 to be a member")
    again = runbooks.run("node_loss", **own)
    assert not any("spare server" in one for one in again.report["warnings"]), again.output
    assert kit.server_of(cluster, "A") == ["n1", "n3"]
    done = runbooks.paste(command)
    assert (done.code, done.report["outcome"], done.report["lost"]) == (0, "done", []), done.output
    assert kit.server_of(cluster, "A") == ["n1", "n3", "n4"]
    assert app.lost("A") == []
    # Without a spare it is the removal that lets a new server take the copy.
    kit.not_leader(cluster, "n4")
    cluster.node("n4").kill()
    alone = runbooks.run("node_loss", **{**own, "node_loss_server": "n4"}, node_loss_confirm_dead="n4")
    assert (alone.code, alone.report["outcome"]) == (0, "done"), alone.output
    assert "APP > A (2 of 3 replicas)" in alone.report["sentence"]
    app.fill("A", 5)
    cluster.add_node(wait=False)
    wait_for(lambda: kit.server_of(cluster, "A") == ["n1", "n3", "n5"], 60, "n5 to take the copy")
    assert app.lost("A") == []


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_backups_of_what_only_the_dead_server_held(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=4, tags=kit.tags(4))
    app = kit.client(apps, cluster)
    old = {"name": "OLD", "subjects": ["OLD.>"], "num_replicas": 1, "placement": {"tags": ["only:n4"]}}
    wait_for(lambda: "error" not in app.api("STREAM.CREATE.OLD", old), 60, "n4 to take a stream")
    app.stream("NONE", 1, on="n4")
    app.stream("ORIGIN", 3)
    mirror = {"name": "MIRROR", "mirror": {"name": "ORIGIN"}, "num_replicas": 1, "placement": {"tags": ["only:n4"]}}
    assert "error" not in app.api("STREAM.CREATE.MIRROR", mirror)
    for name in ("OLD", "ORIGIN"):
        app.fill(name, 20)
    wait_for(lambda: app.api("STREAM.INFO.MIRROR")["state"]["messages"] == 20, 30, "the mirror to have all")
    for name in ("OLD", "NONE", "MIRROR"):
        config = app.api(f"STREAM.INFO.{name}")["config"]
        config.pop("placement")
        assert "error" not in app.api(f"STREAM.UPDATE.{name}", config)
    runbooks = Runbooks(cluster, tmp_path)
    runbooks.repository.mkdir()
    sets = {"path": str(runbooks.repository / "APP"), "sets": True}
    assert kit.run("account_backup", cluster, "app", exclude=["NONE"], **sets)["changed"] is True
    # The newest set does not have it any more: it was deleted, and made again without messages.
    app.api("STREAM.DELETE.OLD")
    assert kit.run("account_backup", cluster, "app", exclude=["NONE"], **sets)["changed"] is True
    app.stream("OLD", 1, on="n4")
    config = app.api("STREAM.INFO.OLD")["config"]
    config.pop("placement")
    assert "error" not in app.api("STREAM.UPDATE.OLD", config)
    kit.not_leader(cluster, "n4")
    cluster.node("n4").kill()
    own = {"node_loss_disk": "lost", "node_loss_server": "n4"}
    planned = runbooks.run("node_loss", **own)
    effects = {one["object"]: one["effect"] for one in planned.report["plan"] if one["step"] == "restore"}
    assert effects["APP > NONE"].startswith("NO BACKUP"), planned.output
    assert effects["APP > MIRROR"] == "restored from backup"
    told, command = effects["APP > OLD"].split(": ", 1)
    assert re.search(r"empty.* set \d{8}T\d{6}Z", told)
    runbooks.paste(planned.report["next"][0])
    wait_for(lambda: app.api("STREAM.INFO.MIRROR").get("state", {}).get("messages", 0) >= 20, 60, "MIRROR to be back")
    assert app.api("STREAM.INFO.OLD")["state"]["messages"] == 0
    assert runbooks.follow(command).code == 0
    assert app.lost("OLD") == []


def permitted() -> tuple[User, ...]:
    """Users who may do just what docs/permissions.md says of node_loss."""
    row = next(line for line in DOCUMENT.splitlines() if line.startswith("| [node_loss]"))
    cells = [re.findall(r"`(\$[^`]+)`", cell) for cell in row.strip("|").split("|")[1:]]
    system = looked_at()["system"] + cells[0]
    account = looked_at()["each"] + allowed("account_restore") + cells[1]
    subscribe = {"allow": [f"{PREFIX}.>"]}
    return (
        User("surgeon", "SYS", {"publish": {"allow": system}, "subscribe": subscribe}),
        User("restorer", "APP", {"publish": {"allow": account}, "subscribe": subscribe}),
    )


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_the_documented_permissions_are_enough(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=4, users=permitted())
    app, home = stocked(cluster, apps)
    own = {"inbox_prefix": PREFIX}
    runbooks = Runbooks(cluster, tmp_path)
    back_up(cluster, runbooks)
    cluster.node(home).kill()
    done = runbooks.run(
        "node_loss",
        node_loss_server=home,
        node_loss_disk="lost",
        node_loss_confirm_dead=home,
        jetstream_system={**cluster.connection("surgeon"), **own},
        jetstream_accounts=[
            {"name": "APP", **cluster.connection("restorer"), **own},
            {"name": "OTHER", **cluster.connection("other")},
        ],
    )
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    app.fill("ONE", 3)
    assert app.lost("ONE") == []


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_a_stream_that_only_the_dead_server_fits(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=4, tags=kit.tags(4))
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.stream("ONE", 1, on="n4")
    app.consumer("ONE", "reader")
    for name in ("A", "ONE"):
        app.fill(name, 50)
    kit.not_leader(cluster, "n4")
    runbooks = Runbooks(cluster, tmp_path)
    back_up(cluster, runbooks)
    cluster.node("n4").kill()
    own: dict[str, Any] = {"node_loss_disk": "lost", "node_loss_server": "n4", "node_loss_confirm_dead": "n4"}
    refused = runbooks.run("node_loss", **own)
    assert refused.report["outcome"] == "refused", refused.output
    assert refused.names("APP > ONE", "after the removal"), refused.output
    assert "node_loss_placement" in refused.report["sentence"]
    assert "n4" in kit.members(cluster)
    assert "ONE" in app.api("STREAM.NAMES")["streams"]
    there = {"node_loss_placement": {"tags": ["only:n3"]}}
    planned = runbooks.run("node_loss", **{**own, "node_loss_confirm_dead": ""}, **there)
    (hold,) = [one for one in planned.report["plan"] if one["step"] == "hold"]
    assert "recreated" in hold["effect"]
    done = runbooks.run("node_loss", **own, **there)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert kit.server_of(cluster, "ONE") == ["n3"]
    assert app.lost("ONE") == app.lost("A") == []
    assert app.api("CONSUMER.INFO.ONE.reader")["name"] == "reader"
    app.fill("ONE", 1)
    assert "n4" not in kit.members(cluster)
    again = runbooks.run("node_loss", **own, **there)
    assert (again.code, again.report["outcome"]) == (0, "nothing_to_do"), again.output


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("last_step", ["remove", "restore"])
def test_a_resumed_repair_counts_the_lost_messages(make_cluster, tmp_path, last_step):
    cluster = make_cluster(tags=kit.tags(3))
    runbooks = Runbooks(cluster, tmp_path, jetstream_accounts=[{"name": "APP", **cluster.connection()}])
    names = ("EMPTY", "IDLE", "PURGED", "USED")
    for name in names:
        rounds.create_stream(cluster, name, placement={"tags": ["only:n3"]})
        oracle.ask(cluster, f"STREAM.UPDATE.{name}", {**oracle.stream_info(cluster, name)["config"], "placement": None})
    rounds.publish(cluster, "USED.a", b"1", b"2")
    assert runbooks.run("backup").code == 0
    for name in ("EMPTY", "PURGED", "USED"):
        rounds.publish(cluster, f"{name}.a", b"3", b"4", b"5")
    oracle.ask(cluster, "STREAM.PURGE.PURGED")
    runbooks.run("assess")
    kit.not_leader(cluster, "n3")
    cluster.node("n3").stop()

    backups = {**cluster.connection(), "path": str(runbooks.repository / "APP")}
    works("jetstream_account_hold", backups)
    works("jetstream_peer_remove", {**cluster.connection("sys"), "peer": "n3", "accept_data_loss": True})
    if last_step == "restore":
        kill_at("account_recover", backups, "release:STREAM.UPDATE#1")

    done = runbooks.run("node_loss", node_loss_disk="lost", node_loss_server="n3", node_loss_confirm_dead="n3")
    lost = {one["stream"]: one["messages"] for one in done.report["lost"] if one["messages"]}
    assert (done.code, lost) == (0, {"EMPTY": 3, "USED": 3}), done.output
    assert "Lost since the backup (6 known messages): APP > EMPTY, APP > USED." in done.report["sentence"]
    rounds.publish(cluster, "USED.a", b"6")
    assert [one.seq for one in oracle.dump(cluster, "USED")] == [1, 2, 3]
