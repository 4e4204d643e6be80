# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The one address of a cluster is away for some seconds. Modules connect again, and go on."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from integration import faults, rounds
from integration.archive import kit as archive
from integration.cluster import kit
from integration.runbook import Runbooks
from integration.site import promotion_kit
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.fixtures import MakeServer
from servers.outage import Outage
from servers.sites import Sites

slow = pytest.mark.slow
#: Seconds of an outage where a test has many.
SHORT = 0.3


def through(outage: Outage, module: str, endpoint: Any, user: str = "app", **options: Any) -> dict[str, Any]:
    """Run a module through the address. It must meet the outage, and succeed."""
    with outage:
        result = run_module(f"jetstream_{module}", {**endpoint.connection(user), "servers": outage.urls, **options})
    assert not result.get("failed"), result
    assert outage.struck.is_set(), outage.sent
    return result


def test_a_backup_and_a_restore_go_on(make_supervised: Any, tmp_path: Path) -> None:
    cluster = make_supervised()
    faults.fill(cluster, "BIG", 3 * faults.MIB, num_replicas=3)
    before = oracle.dump(cluster, "BIG")
    through(Outage(cluster).at(r"SNAPSHOT\.ACK", 1), "account_backup", cluster, path=str(tmp_path / "APP"))
    rounds.delete(cluster, ["BIG"])
    outage = Outage(cluster, closes=True).at(r"STREAM\.UPDATE", answer=True)
    through(outage, "account_restore", cluster, path=str(tmp_path / "APP"))
    assert oracle.compare(before, oracle.dump(cluster, "BIG")) == []
    assert outage.count(r"STREAM\.RESTORE") == 1


@slow
@pytest.mark.parametrize("closes", [False, True])
def test_the_first_connection_waits(server: Any, closes: bool) -> None:
    outage = Outage(server, closes=closes)
    outage.begin()
    through(outage, "info", server)


@slow
@pytest.mark.parametrize(("closes", "words"), [(False, "connection refused"), (True, "load balancer")])
def test_an_address_that_stays_away(make_server: MakeServer, tmp_path: Path, closes: bool, words: str) -> None:
    server = make_server()
    for name in "ABC":
        faults.fill(server, name, 1000, message=100)
    with Outage(server, None, closes=closes).at(r"STREAM\.SNAPSHOT") as outage:
        args = {**server.connection(), "servers": outage.urls, "path": str(tmp_path / "APP"), "connect_timeout": 1}
        lost, refused = (run_module("jetstream_account_backup", args) for _run in range(2))
    assert "1 s (connect_timeout)" in lost["msg"], lost
    assert words in lost["msg"]
    assert refused["error"] == "connection_failed"
    assert words in refused["msg"]


@slow
def test_a_wrong_password_is_tried_once(make_server: MakeServer) -> None:
    server = make_server()
    assert run_module("jetstream_info", {**server.connection(), "password": "no"})["error"] == "authentication_failed"
    assert server.log().count("authentication error") == 1


def everywhere(
    endpoint: Any, answer: bool, run: Callable[[Outage], dict[str, Any]], pattern: str = "."
) -> Iterator[Any]:
    """Run a module again and again, with an outage at its first message, at its second, and so on."""
    for number in itertools.count():
        with Outage(endpoint, SHORT).at(pattern, number, answer=answer) as outage:
            result = run(outage)
        assert not result.get("failed"), (number, outage.sent, result)
        yield result
        if outage.count(pattern) <= number and not outage.struck.is_set():
            assert number > 1
            return


each_way = pytest.mark.parametrize("answer", [False, True], ids=["request", "answer"])


@slow
@each_way
@pytest.mark.timeout(600)
def test_backups_at_every_message(make_server: MakeServer, tmp_path: Path, answer: bool) -> None:
    server = make_server()
    faults.fill(server, "A", 1000, message=100)
    for mode, path in (("full", tmp_path / "full"), ("incremental", tmp_path / "chain")):
        rounds.backup_account(server, path, mode=mode)

        def run(outage: Outage, mode: str = mode, path: Path = path) -> dict[str, Any]:
            rounds.publish(server, "A.x", b"more")
            args = {**server.connection(), "servers": outage.urls, "path": str(path), "mode": mode}
            return run_module("jetstream_account_backup", args)

        assert all(result["changed"] for result in everywhere(server, answer, run))
        before = oracle.dump(server, "A")
        rounds.delete(server, ["A"])
        rounds.restore_account(server, path)
        assert oracle.compare(before, oracle.dump(server, "A")) == []


@slow
@each_way
@pytest.mark.timeout(600)
def test_a_replacement_at_every_message(make_server: MakeServer, tmp_path: Path, answer: bool) -> None:
    server = make_server()
    faults.fill(server, "A", 1000, message=100)
    before = oracle.dump(server, "A")
    rounds.backup_account(server, tmp_path / "APP")
    options = {"path": str(tmp_path / "APP"), "on_conflict": "replace", "safety_path": str(tmp_path / "kept")}

    def run(outage: Outage) -> dict[str, Any]:
        rounds.publish(server, "A.x", b"more")
        return run_module("jetstream_account_restore", {**server.connection(), "servers": outage.urls, **options})

    for result in everywhere(server, answer, run):
        stream = rounds.of(result, "A")
        assert stream["status"] == "replaced", stream
        assert rounds.manifest(Path(stream["safety_backup"]["path"]))["state"]["messages"] == len(before) + 1
        assert oracle.compare(before, oracle.dump(server, "A")) == []
        assert oracle.stream_names(server) == ["A"]


@slow
@each_way
@pytest.mark.timeout(600)
def test_apply_at_every_message(make_server: MakeServer, answer: bool) -> None:
    server = make_server()
    declared = {"streams": [{"name": "KEPT", "max_msgs": 5}, {"name": "NEW", "consumers": [{"name": "c"}]}]}

    def run(outage: Outage) -> dict[str, Any]:
        rounds.delete_all(server)
        rounds.create_streams(server, ["KEPT", "OLD"])
        args = {**server.connection(), "servers": outage.urls, "declared": declared, "prune": True}
        return run_module("jetstream_account_apply", {**args, "prune_confirm": "APP 1"})

    for result in everywhere(server, answer, run):
        assert result["changed"]
        assert oracle.stream_names(server) == ["KEPT", "NEW"]
        assert oracle.stream_info(server, "KEPT")["config"]["max_msgs"] == 5
        assert list(oracle.consumers(server, "NEW")) == ["c"]


@slow
def test_the_archive_goes_on(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    faults.fill(server, "A", 1000, message=100)
    with Outage(server) as outage:
        following = archive.Following(server, tmp_path / "APP", servers=outage.urls)
        try:
            archive.wait_archived(tmp_path / "APP", "A", 10)
            outage.begin()
            rounds.publish(server, "A.x", b"meanwhile")
            archive.wait_archived(tmp_path / "APP", "A", 11)
        finally:
            result = following.end()
    assert not result.get("failed"), result
    assert not result["failures"]


@slow
@pytest.mark.timeout(600)
def test_the_repair_after_a_dead_server_goes_on(make_supervised: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_supervised(size=4)
    app = kit.client(apps, cluster)
    app.stream("ONE", 1)
    app.fill("ONE", 30)
    home = app.api("STREAM.INFO.ONE")["cluster"]["leader"]
    kit.not_leader(cluster, home)
    path = str(tmp_path / "APP")
    rounds.backup_account(cluster, tmp_path / "APP")
    cluster.hold(home)
    seen = through(Outage(cluster).at(r"PING\.JSZ", 1), "cluster_info", cluster, "sys")
    assert [one["name"] for one in seen["servers"] if not one["alive"]] == [home]
    held = through(Outage(cluster).at(r"STREAM\.UPDATE"), "account_hold", cluster, path=path)
    assert rounds.statuses(held) == {"ONE": "held"}
    outage = Outage(cluster).at(r"SERVER\.REMOVE", answer=True)
    assert through(outage, "peer_remove", cluster, "sys", peer=home, accept_data_loss=True)["changed"]
    assert outage.count(r"SERVER\.REMOVE") == 1
    assert home not in kit.members(cluster)
    kit.until_placed(cluster, "ONE", 1)
    outage = Outage(cluster).at(r"SNAPSHOT\.RESTORE")
    assert rounds.statuses(through(outage, "account_recover", cluster, path=path)) == {"ONE": "restored"}
    assert app.lost("ONE") == []


@slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize(("version", "subject"), [("2.15.4", r"SERVER\.EVACUATE"), ("2.14.11", r"LEADER\.STEPDOWN")])
def test_an_evacuation_goes_on(make_supervised: Any, apps: list[kit.App], version: str, subject: str) -> None:
    cluster = make_supervised(size=4, version=version)
    app = kit.client(apps, cluster)
    app.stream("ONE", 1)
    app.fill("ONE", 30)
    (home,) = kit.server_of(cluster, "ONE")
    outage = Outage(cluster).at(subject)
    accounts = [{**one, "servers": outage.urls} for one in kit.accounts(cluster)]
    through(outage, "peer_evacuate", cluster, "sys", peer=home, accounts=accounts)
    wait_for(lambda: home not in kit.server_of(cluster, "ONE"), 30, "the server is empty")
    assert app.lost("ONE") == []


@slow
@pytest.mark.timeout(600)
def test_a_rescue_goes_on(make_supervised: Any) -> None:
    cluster = make_supervised(version="2.15.4")
    kit.not_leader(cluster, "n2", "n3")
    cluster.hold("n2", "n3")
    outage = Outage(cluster).at(r"META\.RESCUE")
    assert through(outage, "meta_rescue", cluster, "sys", confirmed_dead=["n2", "n3"], known_states={})["changed"]
    assert cluster.node("n1").monitor("/jsz")["meta_cluster"]["leader"] == "n1"


@slow
@each_way
@pytest.mark.timeout(900)
@pytest.mark.parametrize("side", ["here", "origin"])
@pytest.mark.parametrize("module", ["switch", "failover"])
def test_sites_at_every_change(server_version: str, tmp_path: Path, module: str, side: str, answer: bool) -> None:
    with Sites(server_version) as sites:
        a, b, names = sites.origin, sites.standby, []

        def run(outage: Outage) -> dict[str, Any]:
            names.append(f"S{len(names)}")
            promotion_kit.make(sites, names[-1])
            promotion_kit.publish(a, f"{names[-1].lower()}.x", *range(5))
            promotion_kit.wait_equal(a, b, names[-1])
            args = promotion_kit.arguments(b, a, tmp_path, streams=names[-1:])
            (args if side == "here" else args["origin"])["servers"] = outage.urls
            return run_module(f"jetstream_site_{module}", args)

        changes = r"CREATE|UPDATE|DELETE|PURGE|RESET|SNAPSHOT|^\$KV|API\.INFO"
        for result in everywhere(b if side == "here" else a, answer, run, changes):
            assert result["lost"] == {"exact": True, "messages": 0}
            assert promotion_kit.state(b, names[-1])[1:] == (5, False, [f"{names[-1].lower()}.>"])
            assert f"{names[-1].lower()}.>" not in promotion_kit.state(a, names[-1])[3]


@slow
@pytest.mark.parametrize("side", ["here", "origin"])
def test_mirrors_are_made_and_kept(server_version: str, side: str) -> None:
    with Sites(server_version) as sites:
        faults.fill(sites.origin, "A", 1000, message=100)
        for module, subject in (("mirror", r"STREAM\.(CREATE|LIST)"), ("sync", r"CONSUMER\.|KV"), ("info", "STREAM")):
            with Outage(sites.standby if side == "here" else sites.origin).at(subject, answer=True) as outage:
                args = sites.options()
                (args if side == "here" else args["origin"])["servers"] = outage.urls
                if module != "mirror":
                    del args["origin_domain"]
                result = run_module(f"jetstream_site_{module}", args)
            assert not result.get("failed"), result
            assert outage.struck.is_set(), outage.sent
        rounds.wait_messages(sites.standby, "A", 10)


@slow
def test_a_playbook_goes_on_between_two_modules(make_supervised: Any, tmp_path: Path) -> None:
    """One outage is in the backup of the first account, and one begins right after it."""
    cluster = make_supervised()
    faults.fill(cluster, "A", 1000, message=100)
    books = Runbooks(cluster, tmp_path)
    with Outage(cluster) as first, Outage(cluster) as second:
        first.at(r"STREAM\.SNAPSHOT")
        accounts = [{**one, "servers": way.urls} for one, way in zip(kit.accounts(cluster), (first, second))]
        process = books.start("backup", jetstream_accounts=accounts)
        wait_for((books.repository / "APP" / "latest").exists, 120, "the backup of the first account")
        second.begin()
        output = process.communicate(timeout=200)[0]
    assert process.returncode == 0, output
    faults.assert_valid(books.repository / "APP")


@slow
@each_way
def test_a_rejoin_stores_each_message_once(server_version: str, tmp_path: Path, answer: bool) -> None:
    with Sites(server_version) as sites:
        a, b = sites.origin, sites.standby
        promotion_kit.make(sites, "SPLIT")
        promotion_kit.publish(a, "split.x", *range(5))
        promotion_kit.wait_equal(a, b, "SPLIT")
        promotion_kit.run("failover", b, a, tmp_path)
        sites.link.cut()
        promotion_kit.reopen(a, "SPLIT")
        promotion_kit.publish(a, "split.a", 100, 101, 102)
        oracle.ask(a, "STREAM.UPDATE.SPLIT", {**oracle.stream_info(a, "SPLIT")["config"], "subjects": ["away"]})
        sites.link.resume()
        sites.wait_joined()
        outage = Outage(b).at(r"^split\.a", 1, answer=answer)
        options = {"origin": a.connection(), "safety_path": str(tmp_path / "kept"), "republish_to": "{subject}"}
        through(outage, "site_rejoin", b, **options)
        assert [one.subject for one in oracle.dump(b, "SPLIT")].count("split.a") == 3
