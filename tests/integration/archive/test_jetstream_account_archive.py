# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_account_archive follows accounts while others publish, restore and back up.

Plain clients read what a restore brings back.
"""

from __future__ import annotations

import hashlib
import time
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.directory import Staging

from integration import rounds
from integration.archive.kit import Following, archived, sets, wait_archived
from integration.rounds import create_stream, publish, restore_account
from integration.traffic import Publisher
from servers import Options, Server, oracle, wait_for
from servers.fixtures import MakeCluster, MakeServer
from servers.gate import Gate, everything


def test_increments_until_a_signal(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    path = tmp_path / "APP"
    for name in ("ORDERS", "IDLE"):
        create_stream(server, name)
        publish(server, f"{name}.a", *(b"%d" % number for number in range(20)))
    run = Following(server, path)
    for last in (20, 23, 26, 29, 32):
        wait_archived(path, "ORDERS", last)
        publish(server, "ORDERS.b", b"one", b"two", b"three")
    result = run.end()
    assert not result.get("failed"), result
    assert archived(path, "ORDERS") == 35
    assert result["messages"] == 15
    assert {one["stream"]: one["last_seq"] for one in result["streams"]} == {"IDLE": 20, "ORDERS": 35}
    assert len(sets(path)) == 3, "the newest has all moments of older ones"
    before = oracle.picture(server)
    rounds.delete_all(server)
    restore_account(server, path, set="latest")
    assert not rounds.differences(before, oracle.picture(server))


def test_killed_at_any_moment(make_server: MakeServer, tmp_path: Path) -> None:
    """The next run continues the chain: the full backup is never taken again."""
    server, path = make_server(), tmp_path / "APP"
    create_stream(server, "ORDERS")
    with Publisher(server, "ORDERS.a", pause=0.001) as publisher:
        wait_for(lambda: len(publisher.acknowledged) > 50, 60, "messages")
        bases = set()
        for pause in (None, 0.0, 0.05, 0.11, 0.17, 0.23, 0.31):
            last = archived(path, "ORDERS")
            run = Following(server, path, interval=0.01)
            wait_archived(path, "ORDERS", last + 1)
            time.sleep(pause or 0)
            run.kill()
            bases.add(rounds.manifest(path / "latest" / "ORDERS").get("chain", {}).get("since", ""))
    assert len(bases - {""}) == 1, bases
    result = Following(server, path, duration=0.01).wait()
    assert not result.get("failed"), result
    assert len(sets(path)) <= 3 + 1
    before = oracle.picture(server)
    rounds.delete_all(server)
    restore_account(server, path, set="latest")
    assert not rounds.differences(before, oracle.picture(server))


def test_beside_backups_and_other_followers(make_server: MakeServer, tmp_path: Path) -> None:
    server, path = make_server(), tmp_path / "APP"
    create_stream(server, "ORDERS")
    publish(server, "ORDERS.a", b"1")
    run = Following(server, path, interval=0.01)
    wait_archived(path, "ORDERS", 1)
    refused = Following(server, path).wait()
    assert refused["error"] == "locked"
    kept = []
    for number in range(3):
        publish(server, "ORDERS.a", b"more")
        wait_archived(path, "ORDERS", number + 2)
        backup = rounds.backup_account(server, path, sets=True, force=True, mode="auto")
        kept.append(backup["set"])
        publish(server, "ORDERS.a", b"more")
    result = run.end()
    assert not result.get("failed"), result
    assert archived(path, "ORDERS") == 7
    assert set(kept) <= set(sets(path)), "sets of other runs stay"


def test_what_is_gone_stays_in_new_sets_for_a_while(make_server: MakeServer, tmp_path: Path) -> None:
    """Whoever restores from the newest set finds all streams there, also after half of them are back."""
    server, path = make_server(), tmp_path / "APP"
    for name in ("ONE", "TWO"):
        create_stream(server, name)
        publish(server, f"{name}.a", b"1", b"2", b"3")
    before = oracle.picture(server)
    run = Following(server, path)
    wait_archived(path, "TWO", 3)
    rounds.delete_all(server)
    restore_account(server, path, set="latest", streams=["ONE"])
    publish(server, "ONE.a", b"4")
    wait_archived(path, "ONE", 4)
    assert archived(path, "TWO") == 3
    restore_account(server, path, set="latest", streams=["TWO"])
    result = run.end()
    assert not result.get("failed"), result
    # An interval can meet the deletion of a stream, or the empty account. Nothing else may fail.
    assert result["failed_intervals"] == len(result["failures"])
    assert {one["error"] for one in result["failures"]} <= {"stream_not_found", "account_emptied"}, result["failures"]
    after = oracle.picture(server)
    assert not rounds.differences({"TWO": before["TWO"]}, {"TWO": after["TWO"]})
    assert archived(path, "ONE") == 4


def test_an_earlier_moment_that_was_restored_is_archived_at_once(make_server: MakeServer, tmp_path: Path) -> None:
    server, path = make_server(), tmp_path / "APP"
    create_stream(server, "ORDERS")
    publish(server, "ORDERS.a", b"1", b"2", b"3")
    rounds.backup_account(server, tmp_path / "EARLIER")
    publish(server, "ORDERS.a", b"4", b"5", b"6")
    run = Following(server, path)
    wait_archived(path, "ORDERS", 6)
    restore_account(server, tmp_path / "EARLIER", on_conflict="replace")
    publish(server, "ORDERS.a", b"new")
    wait_for(lambda: archived(path, "ORDERS") == 4, 90, "the new message in the archive")
    result = run.end()
    assert not result.get("failed"), result
    assert rounds.warned(result, "stream_went_back", stream="ORDERS"), "the lost messages are named"


def test_a_stream_that_goes_back_after_the_list_of_an_interval(make_server: MakeServer, tmp_path: Path) -> None:
    server, path = make_server(), tmp_path / "APP"
    create_stream(server, "ORDERS")
    publish(server, "ORDERS.a", b"1", b"2", b"3")

    def rule(message):
        if b"stream_list_response" in message.content and b'"last_seq":4' in message.content:
            gate.rule = everything
            rounds.delete(server, ["ORDERS"])
            create_stream(server, "ORDERS")
            publish(server, "ORDERS.a", b"new")
        return True

    with Gate(lambda: server.port, rule) as gate:
        run = Following(server, path, servers=[gate.url])
        wait_archived(path, "ORDERS", 3)
        publish(server, "ORDERS.a", b"4")
        wait_for(lambda: archived(path, "ORDERS") == 1, 90, "the new stream in the archive")
        result = run.end()
    assert rounds.warned(result, "stream_went_back", stream="ORDERS"), result


@pytest.mark.slow
@pytest.mark.parametrize("version", ["2.10.29", "2.15.4"])
def test_a_lost_leader_and_then_everything(make_cluster: MakeCluster, tmp_path: Path, version: str) -> None:
    """The archive goes on over another server. When all are gone, only what came after its last moment is missing."""
    cluster, path = make_cluster(version=version, size=3), tmp_path / "APP"
    create_stream(cluster, "ORDERS", num_replicas=3)
    with Publisher(cluster, "ORDERS.a", pause=0.002) as publisher:
        publisher.wait(50)
        run = Following(cluster, path)
        wait_archived(path, "ORDERS", 20)
        leader = rounds.ask(cluster, "STREAM.INFO.ORDERS")["cluster"]["leader"]
        cluster.node(leader).kill()
        publisher.wait(50)
        known = max(publisher.acknowledged)
        wait_archived(path, "ORDERS", known)
        publisher.wait(20)
        cluster.kill()
    result = run.end()
    assert result["failed"], "the last interval found no server"
    assert result["increments"] > 1
    last = archived(path, "ORDERS")
    assert last >= known
    with Server(Options(version="2.15.4")) as other:
        restore_account(other, path, set="latest", replicas=1)
        found = {message.seq: message.sha256 for message in oracle.dump(other, "ORDERS")}
    sent = {sequence: hashlib.sha256(payload).hexdigest() for sequence, payload in publisher.acknowledged.items()}
    missing = {sequence for sequence, digest in sent.items() if found.get(sequence) != digest}
    assert missing == {sequence for sequence in publisher.acknowledged if sequence > last}
    assert max(found) == last


def test_a_signal_while_another_run_has_the_lock(make_server: MakeServer, tmp_path: Path) -> None:
    """That run can take hours, and systemd kills what does not end in time."""
    server, path, progress = make_server(), tmp_path / "APP", tmp_path / "progress"
    create_stream(server, "ORDERS")
    with Staging(str(path)):
        run = Following(server, path, progress_file=str(progress))
        wait_for(lambda: progress.exists() and "locked" in progress.read_text(), 60, "the run waits")
        result = run.end()
    assert result["error"] == "locked", result


def test_a_backup_whose_set_was_replaced(make_server: MakeServer, tmp_path: Path) -> None:
    """Somebody looks for a backup, and restores it minutes later by its path."""
    server, path = make_server(), tmp_path / "APP"
    create_stream(server, "ORDERS")
    publish(server, "ORDERS.a", b"0")
    run = Following(server, path, interval=0.01)
    wait_archived(path, "ORDERS", 1)
    publish(server, "ORDERS.a", b"1")
    wait_archived(path, "ORDERS", 2)
    found = (path / "latest").resolve() / "ORDERS"
    for number in range(3, 10):
        publish(server, "ORDERS.a", b"more")
        wait_archived(path, "ORDERS", number)
    wait_for(lambda: not found.exists(), 60, "the set is removed")
    assert rounds.restore_stream(server, found, stream="COPY", config={"subjects": ["COPY.>"]})["changed"]
    assert not run.end().get("failed")
    # The oldest set that has all its moments.
    assert 2 <= len(oracle.picture(server)["COPY"]["messages"]) <= 9


def test_an_idle_account_keeps_its_older_sets(make_server: MakeServer, tmp_path: Path) -> None:
    server, path = make_server(), tmp_path / "APP"
    create_stream(server, "ORDERS")
    for _night in range(4):
        publish(server, "ORDERS.a", b"1")
        rounds.backup_account(server, path, sets=True)
    nights = sets(path)
    newest = path / f"{max(nights)}.json"
    written = newest.read_bytes()
    run = Following(server, path, interval=0.01)
    wait_for(lambda: newest.read_bytes() != written, 30, "an interval without a change")
    for number in range(5, 11):
        publish(server, "ORDERS.a", b"more")
        wait_archived(path, "ORDERS", number)
    assert not run.end().get("failed")
    assert sorted(sets(path))[:4] == sorted(nights)
