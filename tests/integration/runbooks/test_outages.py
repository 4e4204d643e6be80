# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each outage of the README, from assess to the recovered data. The operator only pastes the `next:` lines."""

from __future__ import annotations

import re

import pytest

from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import oracle, wait_for
from servers.sites import Sites

pytestmark = pytest.mark.timeout(900)


def next_lines(ran):
    return re.findall(r"^next: (.*)$", ran.output, re.MULTILINE)


def commands(ran, choice=""):
    """The commands under next. With a `choice`, those from the comment on that has this text."""
    lines = next_lines(ran)
    start = next(at for at, one in enumerate(lines) if one.startswith("#") and choice in one) if choice else 0
    return [one for one in lines[start:] if not one.startswith("#")]


def follow(books, ran, choice=""):
    """Paste each command under next, and the commands of the plans that they print."""
    for command in commands(ran, choice):
        done = books.paste(command)
        assert done.code == 0, done.output
        if re.search(r"^\w+: planned\. ", done.output, re.MULTILINE):
            assert commands(done), done.output
            done = follow(books, done)
    return done


def report_lines(ran):
    """What the last task has printed."""
    return ran.output.rsplit("\nTASK [", 1)[1].partition("\nok: [")[0].splitlines()[1:]


def assess(books):
    ran = books.run("assess")
    assert not re.search(r"\bjetstream_(peer|meta|cluster|stream|account)_\w+", ran.output), ran.output
    return ran


def is_clean(books):
    ran = assess(books)
    assert (ran.report["details"]["status"], next_lines(ran)) == ("ok", []), ran.output


def create(server, name, **config):
    oracle.ask(server, f"STREAM.CREATE.{name}", {"name": name, **config})


def add_consumer(server, stream, name):
    config = {"durable_name": name, "ack_policy": "explicit"}
    oracle.ask(server, f"CONSUMER.DURABLE.CREATE.{stream}.{name}", {"stream_name": stream, "config": config})


def publish(server, numbers, subject="orders.new"):
    rounds.publish(server, subject, *(b"%d" % one for one in numbers))


def contents(server, stream="ORDERS"):
    """The messages without their sequences, which a merge can raise."""
    return [(one.time_ns, one.subject, one.sha256) for one in oracle.fetch(server, stream)]


def with_orders(server, **config):
    create(server, "ORDERS", subjects=["orders.>"], description="of the shop", **config)
    add_consumer(server, "ORDERS", "worker")
    publish(server, range(10))
    return server


@pytest.fixture
def server(make_server):
    return with_orders(make_server())


@pytest.fixture
def books(server, tmp_path):
    return Runbooks(server, tmp_path, assess_sample_interval=0)


def stocked(make_cluster, apps, tmp_path, size=3):
    """A backed-up cluster. ORDERS has three replicas, and AUDIT one, on n2."""
    cluster = make_cluster(size=size, tags=kit.tags(size))
    app = kit.client(apps, cluster)
    app.stream("ORDERS", 3)
    app.consumer("ORDERS", "worker")
    app.stream("AUDIT", 1, on="n2")
    config = app.api("STREAM.INFO.AUDIT")["config"]
    del config["placement"]
    assert "error" not in app.api("STREAM.UPDATE.AUDIT", config)
    for name in ("ORDERS", "AUDIT"):
        app.fill(name, 20)
    kit.until_placed(cluster, "ORDERS", 3)
    assert kit.server_of(cluster, "AUDIT") == ["n2"]
    books = Runbooks(cluster, tmp_path)
    assert books.run("backup").code == 0
    return cluster, app, books


@pytest.mark.slow
def test_a_dead_node(make_cluster, apps, tmp_path):
    cluster, app, books = stocked(make_cluster, apps, tmp_path)
    cluster.node("n2").kill()
    seen = assess(books)
    assert [line for line in report_lines(seen) if line.startswith(("CRITICAL", "WARNING"))] == [
        "CRITICAL: n2 is dead [member_dead]"
    ], seen.output
    assert {"member_dead", "stream_only_on_dead_server", "stream_quorum_at_edge"} <= {
        one["step"] for one in seen.report["results"]
    }
    assert "causes" not in seen.report
    follow(books, seen)
    assert kit.members(cluster) == ["n1", "n3"]
    assert app.lost("ORDERS") == app.lost("AUDIT") == []


@pytest.mark.slow
def test_a_dead_node_with_1000_streams_takes_25_lines(make_cluster, apps, tmp_path):
    cluster = make_cluster(size=3, tags=kit.tags(3))
    app = kit.client(apps, cluster)
    for number in range(1000):
        app.stream(f"S{number:03}", *((3,) if number % 10 == 0 else (1, "n2")))
    books = Runbooks(cluster, tmp_path)
    assert books.run("backup").code == 0
    cluster.node("n2").kill()
    seen = assess(books)
    assert len(report_lines(seen)) <= 25, seen.output
    assert "900 streams" in seen.output
    assert sum(one["step"] == "stream_only_on_dead_server" for one in seen.report["results"]) == 900


@pytest.mark.slow
@pytest.mark.min_server("2.15")
def test_a_lost_quorum(make_cluster, apps, tmp_path):
    cluster, app, books = stocked(make_cluster, apps, tmp_path)
    for name in ("n2", "n3"):
        cluster.node(name).kill()
    seen = assess(books)
    assert "CRITICAL: n2, n3 are dead, and the meta group has lost quorum" in seen.output
    follow(books, seen)
    assert kit.members(cluster) == ["n1"]
    assert app.lost("ORDERS") == app.lost("AUDIT") == []


@pytest.mark.slow
def test_all_servers_are_down(make_cluster, apps, tmp_path):
    cluster, app, books = stocked(make_cluster, apps, tmp_path)
    for node in cluster.nodes:
        node.kill()
    for verb in ("cluster_loss", "restore", "assess"):
        seen = books.run(verb)
        assert seen.code != 0
        assert [re.search(r"jetstream\.(\w+)", one)[1] for one in commands(seen)] == ["assess", "cluster_loss"]
        assert re.search(r"newest backup is [\d.]+ (s|min) old", next_lines(seen)[2]), seen.output
    for node in cluster.nodes:
        node.wipe()
        node.start(wait=False)
    cluster.wait_ready()
    follow(books, seen, "If their disks are lost")
    assert app.lost("ORDERS") == app.lost("AUDIT") == []
    assert list(oracle.consumers(cluster, "ORDERS")) == ["worker"]


def test_the_only_server_is_down_and_there_is_no_inventory(server, tmp_path):
    connection = server.connection()
    books = Runbooks(server, tmp_path, jetstream_system={}, jetstream_accounts=[], assess_sample_interval=0)
    books.environment.update(NATS_URL=server.url, NATS_USER=connection["user"], NATS_PASSWORD=connection["password"])
    before = contents(server)
    assert books.run("backup").code == 0
    server.kill()
    seen = books.run("assess")
    server.wipe()
    server.start()
    follow(books, seen, "If their disks are lost")
    assert contents(server) == before


def test_a_rejected_login_is_no_outage(server, tmp_path):
    books = Runbooks(server, tmp_path, jetstream_system={**server.connection("sys"), "password": "wrong"})
    seen = books.run("assess")
    assert seen.code != 0
    assert "cluster_loss" not in seen.output
    assert len(commands(seen)) == 1, seen.output


def test_a_deleted_stream(server, books):
    before = contents(server)
    assert books.run("backup").code == 0
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    follow(books, assess(books))
    assert contents(server) == before
    is_clean(books)


@pytest.mark.parametrize("in_store", [False, True])
def test_a_stream_that_was_deleted_before_the_newest_backup(server, tmp_path, in_store):
    (tmp_path / "store").mkdir()
    store = {"jetstream_repository": (tmp_path / "store").as_uri()} if in_store else {}
    books = Runbooks(server, tmp_path, **store)
    # A spelling correction would suggest this stream.
    create(server, "ORDERS2")
    before = contents(server)
    assert books.run("backup").code == 0
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    assert books.run("backup").code == 0
    oracle.ask(server, "STREAM.DELETE.ORDERS2")
    refused = books.run("restore", restore_streams=["ORDERS", "ORDERS2"])
    assert refused.report["outcome"] == "refused"
    follow(books, refused)
    assert (contents(server), contents(server, "ORDERS2")) == (before, [])

    others = books.run("backup", backup_streams=["APP > ORDERS2"])
    assert rounds.warned(others.report, "stream_went_back", cause="restored", stream="ORDERS"), others.output
    assert ("lost" in others.report["sentence"], next_lines(others)) == (False, [])


def test_a_purge_before_later_backups_and_messages(server, books):
    before = contents(server)
    assert books.run("backup").code == 0
    oracle.ask(server, "STREAM.PURGE.ORDERS")
    publish(server, range(10, 13))
    assert books.run("backup").code == 0
    publish(server, range(13, 15))
    new = contents(server)
    follow(books, assess(books))
    assert contents(server) == before + new
    is_clean(books)


def test_a_plan_in_check_mode_and_a_conflict_lead_on(server, books):
    before = contents(server)
    assert books.run("backup").code == 0
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    planned = books.run("restore", "--check")
    assert "ORDERS" not in oracle.stream_names(server)
    follow(books, planned)
    assert contents(server) == before

    oracle.ask(server, "STREAM.PURGE.ORDERS")
    publish(server, range(10, 13))
    new = contents(server)
    refused = books.run("restore")
    assert refused.report["outcome"] == "refused"
    follow(books, refused)
    assert contents(server) == before + new


def test_an_idle_consumer_is_not_behind_after_a_purge(make_cluster, apps, tmp_path):
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("ORDERS", 3)
    app.consumer("ORDERS", "worker")
    app.fill("ORDERS", 20)
    books = Runbooks(cluster, tmp_path, assess_sample_interval=1)
    app.api("STREAM.PURGE.ORDERS")
    cluster.settle("ORDERS")
    assert books.run("backup").code == 0
    is_clean(books)
    # The new leader has never heard of the purge.
    old = app.api("CONSUMER.INFO.ORDERS.worker")["cluster"]["leader"]
    app.api("CONSUMER.LEADER.STEPDOWN.ORDERS.worker")
    wait_for(
        lambda: app.api("CONSUMER.INFO.ORDERS.worker").get("cluster", {}).get("leader", old) != old, 30, "a leader"
    )
    is_clean(books)


@pytest.mark.slow
def test_a_mirrored_site_is_down(server_version, tmp_path):
    with Sites(server_version) as sites:
        create(sites.origin, "ORDERS", subjects=["orders.>"])
        publish(sites.origin, range(10))
        variables = {"jetstream_site": sites.standby.connection(), "jetstream_origin": sites.origin.connection()}
        books = Runbooks(sites.origin, tmp_path, jetstream_origin_domain="A", **variables)
        for verb in ("site_setup", "site_sync"):
            assert books.run(verb).code == 0
        before = contents(sites.origin)
        sites.origin.kill()
        seen = assess(books)
        (command, *_others) = commands(seen, "standby site")
        planned = books.paste(command)
        follow(books, planned)
        publish(sites.standby, [10])
        assert contents(sites.standby)[:-1] == before


# ------------------------------------------------------------
# A mirror has messages that the backup lacks.


def mirrored(server, books, *, backup=True, **config):
    """Gives ORDERS a mirror with a consumer, and ten messages after its backup. Returns the messages."""
    create(server, "COPY", **{"mirror": {"name": "ORDERS"}, **config})
    add_consumer(server, "COPY", "reader")
    caught_up(server)
    # The mirror keeps this message, and it must not return.
    oracle.ask(server, "STREAM.MSG.DELETE.ORDERS", {"seq": 9})
    assert books.run("backup" if backup else "assess").code == 0
    publish(server, range(10, 20))
    caught_up(server)
    return contents(server)


def caught_up(server, mirror="COPY", origin="ORDERS"):
    def last(name):
        return oracle.stream_info(server, name)["state"]["last_seq"]

    wait_for(lambda: last(mirror) == last(origin), 90, f"{mirror} to catch up")


@pytest.mark.parametrize("mode", ["full", "incremental"])
def test_a_lost_stream_returns_from_its_mirror(server, tmp_path, mode):
    books = Runbooks(server, tmp_path, assess_sample_interval=0, backup_mode=mode)
    before = mirrored(server, books, max_msgs=12)
    config = oracle.stream_info(server, "ORDERS")["config"]
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    seen = assess(books)
    assert "mirror COPY has sequences 11 to 20" in " ".join(seen.output.split())
    follow(books, seen)
    assert contents(server) == before
    assert oracle.stream_info(server, "ORDERS")["config"] == config
    assert {name: one["num_pending"] for name, one in oracle.consumers(server, "ORDERS").items()} == {"worker": 19}
    publish(server, [20])
    caught_up(server)
    assert books.run("backup").code == 0
    is_clean(books)


@pytest.mark.slow
def test_the_mirror_is_found_with_account_credentials_and_an_object_store(server, tmp_path):
    store = {"jetstream_repository": (tmp_path / "store").as_uri(), "jetstream_system": server.connection()}
    (tmp_path / "store").mkdir()
    books = Runbooks(server, tmp_path, assess_sample_interval=0, restore_system={}, backup_system={}, **store)
    before = mirrored(server, books)
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    follow(books, assess(books))
    assert contents(server) == before


@pytest.mark.slow
@pytest.mark.parametrize("login", ["sys", "app"])
def test_a_mirror_that_names_its_own_domain(make_server, tmp_path, login):
    server = with_orders(make_server(domain="hub"))
    books = Runbooks(server, tmp_path, assess_sample_interval=0, assess_system=server.connection(login))
    before = mirrored(server, books)
    # Servers do not serve such a mirror. It has messages if it was moved here from a leafnode.
    rounds.backup_stream(server, tmp_path / "leaf", "COPY")
    oracle.ask(server, "STREAM.DELETE.COPY")
    source = {"name": "ORDERS", "external": {"api": "$JS.hub.API"}}
    rounds.restore_stream(server, tmp_path / "leaf", config={"mirror": source})
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    follow(books, assess(books))
    assert contents(server) == before
    assert list(oracle.consumers(server, "ORDERS")) == ["worker"]


@pytest.mark.slow
def test_a_replicated_stream_returns_from_its_mirror(make_cluster, tmp_path):
    cluster = with_orders(make_cluster(), num_replicas=3)
    books = Runbooks(cluster, tmp_path)
    before = mirrored(cluster, books)
    oracle.ask(cluster, "STREAM.DELETE.ORDERS")
    follow(books, assess(books))
    assert contents(cluster) == before
    assert oracle.stream_info(cluster, "ORDERS")["config"]["num_replicas"] == 3


@pytest.mark.slow
@pytest.mark.parametrize("version", ["2.10.29", "2.12.15", "2.15.4"])
def test_a_stream_returns_from_its_mirror_with_all_quotas_used(make_server, tmp_path, version):
    limits = {"max_streams": 2, "max_consumers": 3, "max_file": 2 * 8192}
    server = with_orders(make_server(version=version, accounts={"APP": {"jetstream": limits}}), max_bytes=8192)
    books = Runbooks(server, tmp_path, assess_sample_interval=0)
    before = mirrored(server, books, max_bytes=8192)
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    follow(books, assess(books))
    assert contents(server) == before


@pytest.mark.slow
@pytest.mark.parametrize("version", ["2.10.29", "2.11.17"])
def test_a_mirror_that_its_server_rewinds(make_server, tmp_path, version):
    server = with_orders(make_server(version=version))
    books = Runbooks(server, tmp_path, assess_sample_interval=0)
    before, copied = mirrored(server, books), contents(server, "COPY")
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    seen = assess(books)
    for command in commands(seen)[:2]:
        assert (done := books.paste(command)).code == 0, done.output
    assert "rolls COPY back to sequence 10" in done.output
    wait_for(lambda: oracle.stream_info(server, "COPY")["state"]["last_seq"] == 10, 90, "COPY to reconnect")
    follow(books, seen, "Recover the newer")
    assert contents(server) == before
    publish(server, [20])
    caught_up(server)
    assert contents(server, "COPY") == copied + contents(server)[-1:]
    assert oracle.stream_info(server, "COPY")["state"]["messages"] == 21
    is_clean(books)


@pytest.mark.slow
def test_a_mirror_that_has_no_message_of_the_backup(server, books):
    before = mirrored(server, books, max_msgs=4)
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    follow(books, assess(books))
    assert contents(server) == before[:9] + before[-4:]


@pytest.mark.slow
def test_the_jobs_of_a_work_queue_return_from_its_mirror(make_server, tmp_path):
    server = make_server()
    create(server, "ORDERS", subjects=["orders.>"], retention="workqueue")
    add_consumer(server, "ORDERS", "worker")
    publish(server, range(10))
    books = Runbooks(server, tmp_path, assess_sample_interval=0)
    before = mirrored(server, books)
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    follow(books, assess(books))
    assert contents(server) == before
    assert oracle.consumers(server, "ORDERS")["worker"]["num_pending"] == 19


def test_a_restore_of_the_backup_alone_is_no_all_clear(server, tmp_path):
    books = Runbooks(server, tmp_path, assess_sample_interval=0, backup_exclude=["COPY"])
    before = mirrored(server, books)
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    assert books.run("restore", restore_streams=["ORDERS"]).code == 0
    seen = assess(books)
    assert [one["step"] for one in seen.report["results"]] == ["backup_missing", "stream_incomplete"], seen.output
    follow(books, seen)
    assert contents(server) == before
    assert "stream_incomplete" not in assess(books).output


@pytest.mark.slow
@pytest.mark.parametrize(("published", "mode"), [(3, "full"), (25, "full"), (25, "incremental")])
def test_a_recreated_stream_returns_from_its_mirror(server, tmp_path, published, mode):
    """After 20 new messages, the mirror copies again. It then has messages of both streams."""
    books = Runbooks(server, tmp_path, assess_sample_interval=0, backup_mode=mode)
    before = mirrored(server, books)
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    create(server, "ORDERS", subjects=["orders.>"])
    publish(server, range(100, 100 + published))
    if published > 20:
        caught_up(server)
    new = contents(server)
    follow(books, assess(books))
    assert contents(server) == before + new


@pytest.mark.slow
def test_a_purged_stream_returns_from_its_mirror(server, books):
    before = mirrored(server, books)
    oracle.ask(server, "STREAM.PURGE.ORDERS")
    publish(server, range(20, 23))
    caught_up(server)
    new = contents(server)
    follow(books, assess(books))
    assert contents(server) == before + new
    is_clean(books)


@pytest.mark.slow
def test_a_stream_without_a_backup_returns_from_its_mirror(server, books):
    mirrored(server, books, backup=False, max_msgs=100)
    config = oracle.stream_info(server, "ORDERS")["config"]
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    follow(books, assess(books))
    assert contents(server) == contents(server, "COPY")
    assert oracle.stream_info(server, "ORDERS")["config"] == config
    assert list(oracle.consumers(server, "ORDERS")) == []


@pytest.mark.slow
@pytest.mark.parametrize("transform", [False, True])
def test_a_bucket_returns_from_its_mirror(server, books, transform):
    bucket = {"max_msgs_per_subject": 1, "allow_rollup_hdrs": True, "discard": "new", "allow_direct": True}
    renamed = {"subject_transforms": [{"src": "$KV.flags.>", "dest": "$KV.copy.>"}]} if transform else {}
    create(server, "KV_flags", subjects=["$KV.flags.>"], **bucket)
    create(server, "KV_copy", mirror={"name": "KV_flags", **renamed}, **bucket)
    for key in "abc":
        publish(server, [1], f"$KV.flags.{key}")
    assert books.run("backup").code == 0
    for key in "bd":
        publish(server, [2], f"$KV.flags.{key}")
    caught_up(server, "KV_copy", "KV_flags")
    before = contents(server, "KV_flags")
    oracle.ask(server, "STREAM.DELETE.KV_flags")
    follow(books, assess(books))
    assert contents(server, "KV_flags") == before


@pytest.mark.slow
def test_the_stream_of_a_dead_node_returns_from_its_mirror(make_cluster, apps, tmp_path):
    cluster, app, books = stocked(make_cluster, apps, tmp_path)
    app.stream("COPY", 1, on="n1", subjects=[], mirror={"name": "AUDIT"})
    app.fill("AUDIT", 15)
    caught_up(cluster, origin="AUDIT")
    cluster.node("n2").kill()
    seen = assess(books)
    assert "mirror COPY has sequences 21 to 35" in " ".join(seen.output.split())
    follow(books, seen)
    assert app.lost("AUDIT") == []
