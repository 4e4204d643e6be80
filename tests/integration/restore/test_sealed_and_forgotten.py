# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sealed streams that servers would not take again, and what a restore cannot know of removed messages."""

from __future__ import annotations

import pytest

from integration import rounds
from servers import oracle, wait_for


@pytest.mark.parametrize("version", ["2.12.15", "2.15.4"])
@pytest.mark.parametrize("field", ["allow_msg_schedules", "allow_msg_counter"])
def test_a_sealed_stream_that_cannot_discard_new_messages(make_server, tmp_path, version, field):
    server = make_server(version=version)
    rounds.create_stream(server, "S", **{field: True})
    rounds.publish(server, "S.a", b"", headers={"Nats-Incr": "+1"} if field == "allow_msg_counter" else None)
    oracle.ask(server, "STREAM.UPDATE.S", {**oracle.stream_info(server, "S")["config"], "sealed": True})
    before = oracle.picture(server)
    rounds.backup_account(server, tmp_path / "APP")
    rounds.delete_all(server)
    rounds.create_stream(server, "S")
    assert rounds.statuses(rounds.restore_account(server, tmp_path / "APP", on_conflict="replace")) == {"S": "replaced"}
    assert oracle.compare(before, oracle.picture(server)) == []


@pytest.mark.min_server("2.12")
def test_a_cluster_is_not_asked_to_seal_what_it_cannot(make_server, make_cluster, tmp_path):
    server, cluster = make_server(), make_cluster()
    fields = {"COUNTERS": "allow_msg_counter", "SCHEDULES": "allow_msg_schedules"}
    for name, field in fields.items():
        rounds.create_stream(server, name, **{field: True})
        rounds.publish(server, f"{name}.a", b"", headers={"Nats-Incr": "+1"} if name == "COUNTERS" else None)
        oracle.ask(server, f"STREAM.UPDATE.{name}", {**oracle.stream_info(server, name)["config"], "sealed": True})
    rounds.backup_account(server, tmp_path / "APP")
    for status in ("created", "unchanged"):
        result = rounds.restore_account(cluster, tmp_path / "APP")
        assert rounds.statuses(result) == dict.fromkeys(fields, status)
        assert all("Do not seal" in " ".join(one["warnings"]) for one in result["streams"])
    for name in fields:
        assert oracle.fetch(cluster, name) == oracle.fetch(server, name)
        assert oracle.ask(cluster, f"CONSUMER.NAMES.{name}")["total"] == 0


@pytest.mark.parametrize(
    ("version", "erased", "warned"),
    [("2.14.11", (), False), ("2.14.11", (2,), False), ("2.15.2", (), True), ("2.15.4", (1, 3), False)],
)
def test_a_warning_comes_where_ids_are_forgotten(make_server, tmp_path, version, erased, warned):
    """The id of a removed message needs no warning: every restart of the server forgets it too."""
    server = make_server(version=version)
    rounds.create_stream(server, "S", duplicate_window=3600 * 10**9)

    def publish_all():
        for number in "123":
            rounds.publish(server, "S.a", b"", headers={"Nats-Msg-Id": number})

    publish_all()
    for seq in erased:
        oracle.ask(server, "STREAM.MSG.DELETE.S", {"seq": seq})
    rounds.backup_account(server, tmp_path / "APP")
    rounds.delete_all(server)
    restored = rounds.restore_account(server, tmp_path / "APP")
    publish_all()
    assert oracle.stream_info(server, "S")["state"]["last_seq"] == 3 + (3 if warned else len(erased))
    assert ("duplicates_possible" in restored["warning_kinds"]) == warned


@pytest.mark.parametrize("subjects", [[], ["COPY.>"]], ids=["alone", "with publishers"])
def test_an_interest_stream_that_dropped_its_last_copies(make_server, tmp_path, subjects):
    server = make_server(version="2.14.11")
    rounds.create_stream(server, "S")
    config = {"name": "COPY", "subjects": subjects, "retention": "interest", "sources": [{"name": "S"}]}
    oracle.ask(server, "STREAM.CREATE.COPY", config)
    rounds.create_consumers(server, "COPY", ["w"], filter_subject="S.a")

    def copied(subject, last):
        rounds.publish(server, subject, b"")
        wait_for(lambda: oracle.stream_info(server, "COPY")["state"]["last_seq"] >= last, 60, "the copy")

    copied("S.a", 1)
    copied("S.b", 2)
    rounds.backup_account(server, tmp_path / "APP")
    rounds.delete_all(server)
    restored = rounds.restore_account(server, tmp_path / "APP")
    copied("S.a", 3)
    wait_for(lambda: oracle.fetch(server, "COPY")[-1].headers.count(b"S 3 "), 60, "the new message")
    twice = oracle.stream_info(server, "COPY")["state"]["last_seq"] > 3
    assert not twice or (subjects and "position_unproven" in restored["warning_kinds"])
