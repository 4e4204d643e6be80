# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A stream that came back without its messages: its last good backup stays until somebody decides."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any

from integration import rounds
from integration.cluster import kit
from integration.runbooks.test_losses import LOSSES
from servers.ansible import run_module
from servers.fixtures import MakeServer


def test_a_stream_that_went_back(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    place, plain = tmp_path / "repository" / "APP", tmp_path / "plain"
    names = ["ANEW", "DISK", "KEPT", "PURGED"]
    rounds.create_streams(server, names)
    rounds.create_consumers(server, "KEPT", ["reader"])
    for name in names:
        rounds.publish(server, f"{name}.a", *[b"old"] * 5)
    assert len(rounds.take(server, "KEPT", "reader", 4)) == 4

    def sets() -> list[str]:
        return sorted(one.name for one in place.glob("*Z"))

    def night(**options: Any) -> tuple[dict[str, Any], dict[str, str]]:
        result = rounds.backup_account(server, place, sets=True, **options)
        return result, {one["stream"]: one["set"] for one in result["vanished"] if one["exists"]}

    first, lost = night()
    assert lost == {}
    rounds.backup_account(server, plain)

    # A disk loses a stream's messages, an application creates its stream again, and a person purges one.
    server.kill()
    (messages,) = server.store.glob("jetstream/*/streams/DISK/msgs")
    shutil.rmtree(messages)
    server.start()
    assert rounds.messages(server, "DISK") == 0
    rounds.delete(server, ["ANEW"])
    rounds.create_stream(server, "ANEW")
    rounds.publish(server, "ANEW.a", *[b"new"] * 9)
    rounds.ask(server, "STREAM.PURGE.PURGED")
    rounds.ask(server, "CONSUMER.DELETE.KEPT.reader")
    rounds.create_consumers(server, "KEPT", ["reader"])

    # Without sets, the new backup would replace the only one.
    refused = rounds.backup_account(server, plain, ok=False)
    assert rounds.statuses(refused) == {
        "ANEW": "failed",
        "DISK": "failed",
        "KEPT": "transferred",
        "PURGED": "transferred",
    }
    assert refused["error"] == "stream_went_back"
    assert rounds.manifest(plain / "DISK")["state"]["messages"] == 5
    assert rounds.statuses(rounds.backup_account(server, plain, streams=["DISK"], force=True)) == {
        "DISK": "transferred"
    }

    for number in range(2):
        rounds.publish(server, "KEPT.a", b"one more")
        later, lost = night()
        assert lost == dict.fromkeys(("ANEW", "DISK"), first["set"])
        words = {"stream_went_back"} if number else {"stream_went_back", "consumer_went_back"}
        assert set(later["warning_kinds"]) == words
    failed = rounds.backup_account(server, place, sets=True, ok=False, critical_warnings=["stream_went_back"])
    assert rounds.warned(failed, "stream_went_back", stream="ANEW")[0] in failed["msg"]
    assert all(name in failed["msg"] for name in ("ANEW", "DISK"))
    run_module("jetstream_backup_prune", {"path": str(place), "keep_last": 1})
    assert sets() == [first["set"], later["set"]]
    found = kit.run("cluster_info", server, backups=[str(place.parent)])["findings"]
    assert {one["objects"][0]: one.get("backup") for one in found if one["id"] in LOSSES} == {
        f"APP > {name}": str(place / first["set"] / name) for name in ("ANEW", "DISK")
    }

    # What is proven to be lost comes back from the older set. A person decides about the other one.
    recovered = rounds.module("account_recover", server, place)
    assert rounds.statuses(recovered) == {"ANEW": "other", "DISK": "restored"}
    assert rounds.messages(server, "DISK") == 5
    assert night()[1] == {"ANEW": first["set"]}
    last, lost = night(given_up=["ANEW"])
    assert lost == {}
    run_module("jetstream_backup_prune", {"path": str(place), "keep_last": 1})
    assert sets() == [last["set"]]


def test_what_is_restored_is_not_missed_any_more(make_server: MakeServer, tmp_path: Path) -> None:
    """And each of two losses keeps its set."""
    server = make_server()
    rounds.create_stream(server, "ORDERS")
    place = tmp_path / "APP"
    found = []
    for count in (5, 3, 1):
        rounds.publish(server, "ORDERS.a", *[b"one"] * count)
        found.append(rounds.backup_account(server, place, sets=True))
        rounds.delete(server, ["ORDERS"])
        rounds.create_stream(server, "ORDERS")
    (lost,) = found[-1]["vanished"]
    assert (lost["set"], lost["others"]) == (found[0]["set"], [found[1]["set"]])
    run_module("jetstream_backup_prune", {"path": str(place), "keep_last": 1})
    assert sorted(one.name for one in place.glob("*Z")) == [one["set"] for one in found]
    newest = rounds.restore_account(server, place, set="latest", check=True, on_conflict="replace")
    assert found[0]["set"] in rounds.warned(newest, "stream_went_back", cause="lost_before_set", stream="ORDERS")[0]
    rounds.restore_account(server, place, set=found[0]["set"], on_conflict="replace")
    (lost,) = rounds.backup_account(server, place, sets=True)["vanished"]
    assert (lost["set"], lost["others"]) == (found[1]["set"], [found[2]["set"]])
    assert rounds.backup_account(server, place, sets=True, given_up=["ORDERS"])["vanished"] == []

    # Somebody restores an older set. Then new messages get the sequences of those that are missing.
    def night() -> list[str]:
        return [one["set"] for one in rounds.backup_account(server, place, sets=True)["vanished"]]

    rounds.publish(server, "ORDERS.a", *[b"later"] * 3)
    later = rounds.backup_account(server, place, sets=True)["set"]
    rounds.restore_account(server, place, set=found[0]["set"], on_conflict="replace")
    for count in (0, 4):
        rounds.publish(server, "ORDERS.a", *[b"new"] * count)
        assert night() == [later]
    run_module("jetstream_backup_prune", {"path": str(place), "keep_last": 1})
    replaced = (place / "latest").resolve().name
    rounds.restore_account(server, place, set=later, on_conflict="replace")
    rounds.publish(server, "ORDERS.a", b"newest")
    # That set is back. The counts are as before the restore, but the four new messages are gone.
    assert night() == [replaced]


def test_the_consumer_of_a_drained_queue_that_began_again_repeats_nothing(make_server, tmp_path):
    server = make_server()
    for jobs in (3, 1):
        rounds.delete_all(server)
        rounds.create_stream(server, "Q", retention="workqueue")
        rounds.create_consumers(server, "Q", ["w"])
        rounds.publish(server, "Q.a", *[b"job"] * jobs)
        rounds.take(server, "Q", "w", jobs)
        rounds.wait_messages(server, "Q", 0)
        assert rounds.backup_account(server, tmp_path / "APP", sets=True)["warning_kinds"] == []
