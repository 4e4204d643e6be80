# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A run that takes a full backup in place of an increment says why. A run merges increments by count or by size."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import details
from ansible_collections.natsops.jetstream.plugins.module_utils._render import metrics
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import archive, backup

from integration import rounds
from integration.archive.kit import Following
from servers import Options, Server, User, bulk


@pytest.fixture(scope="module")
def running() -> Iterator[Server]:
    user = User("limited", permissions={"publish": {"deny": ["$JS.FC.>"]}})
    with Server(Options(users=(user,))) as server:
        yield server


@pytest.fixture
def server(running: Server, tmp_path: Path) -> Server:
    """A server with the stream S, which has a full backup."""
    rounds.delete_all(running)
    rounds.create_stream(running, "S")
    rounds.publish(running, "S.a", b"1")
    first = rounds.backup_account(running, tmp_path / "APP", sets=True, mode="incremental")
    assert ("full_reason" in rounds.of(first, "S"), rounds.warnings(first)) == (False, [])
    return running


def test_a_cheaper_snapshot_is_only_a_note(server: Server, tmp_path: Path) -> None:
    rounds.publish(server, "S.a", b"2")
    done = rounds.backup_account(server, tmp_path / "APP", sets=True, mode="auto")
    report = backup.conclude({"runs": [{"account": "APP", "backup": done}]})
    assert report["warnings"] == []
    (fact,) = report["evidence"]
    assert all(value in fact for value in ("APP > S", "full backup", "small"))


def test_broken_continuity_is_a_warning(server: Server, tmp_path: Path) -> None:
    rounds.delete_all(server)
    rounds.create_stream(server, "S")
    rounds.publish(server, "S.a", b"other", b"messages")
    done = rounds.backup_account(server, tmp_path / "APP", sets=True, mode="incremental")
    assert rounds.of(done, "S")["warning_kinds"] == ["continuity_broken"]
    report = backup.conclude({"runs": [{"account": "APP", "backup": done}]})
    broken = [one for one in details(report["warnings"]) if one["code"] == "continuity_broken"]
    assert [(one["account"], one["cause"]) for one in broken] == [("APP", "stream_changed")]
    assert "recreated" in broken[0]["msg"]


def test_a_stream_that_never_had_a_message_is_unchanged_after_an_increment(server, tmp_path):
    rounds.create_stream(server, "EMPTY")
    rounds.ask(server, "STREAM.PURGE.EMPTY", {"keep": 1})
    options = {"sets": True, "mode": "incremental"}
    rounds.backup_account(server, tmp_path / "APP", **options)
    rounds.create_consumers(server, "EMPTY", ["reader"])
    assert [rounds.backup_account(server, tmp_path / "APP", **options)["changed"] for _run in range(2)] == [True, False]


def test_an_unwanted_last_message_does_not_break_continuity(server: Server, tmp_path: Path) -> None:
    rounds.create_stream(server, "Q", retention="interest")
    config = {"durable_name": "w", "ack_policy": "explicit", "filter_subject": "Q.a"}
    rounds.ask(server, "CONSUMER.CREATE.Q.w", {"stream_name": "Q", "config": config})
    # The server dates the unwanted message before the other one, unless its clock ticks between them.
    for _run in range(5):
        rounds.publish(server, "Q.a", b"wanted")
        rounds.publish(server, "Q.b", b"unwanted")
        assert rounds.backup_account(server, tmp_path / "APP", sets=True, mode="incremental")["warning_kinds"] == []


@pytest.mark.parametrize("follows", [False, True], ids=["backup", "archive"])
def test_a_missing_permission_is_a_warning(server: Server, tmp_path: Path, follows: bool) -> None:
    # A consumer sends some megabytes before its first flow control, and a continuous backup tries two consumers.
    rounds.publish(server, "S.a", *[b"x" * 100_000] * 120)
    if follows:
        done = Following(server, tmp_path / "APP", duration=0.01, **server.connection("limited")).wait()
        report = archive.conclude({"decision": {"account": "APP"}, "followed": done})
    else:
        done = rounds.backup_account(server, tmp_path / "APP", sets=True, mode="incremental", as_user="limited")
        report = backup.conclude({"runs": [{"account": "APP", "backup": done}]})
    assert done["warning_kinds"] == ["increment_denied"], done
    for told in ([one["msg"] for one in details(report["warnings"])], report["evidence"]):
        assert [text for text in told if "$js.fc." in text.lower()], told


@pytest.mark.slow
def test_any_other_fallback_is_a_warning_and_a_metric(server: Server, tmp_path: Path) -> None:
    rounds.create_stream(server, "Q", retention="workqueue")
    rounds.backup_account(server, tmp_path / "APP", sets=True)
    bulk.publish(server, ["Q.job"] * 6000)
    done = Following(server, tmp_path / "APP", duration=0.01).wait()
    assert done["warning_kinds"] == ["increment_failed"]
    samples = metrics.of_archive("/", "APP", done["streams"], 0)
    assert {one.labels["stream"]: one.value for one in samples if one.name == "archive_fallbacks"} == {"Q": 1, "S": 0}
    bulk.publish(server, ["Q.job"] * 6000)
    done = rounds.backup_account(server, tmp_path / "APP", sets=True, mode="incremental")
    warnings = details(backup.conclude({"runs": [{"account": "APP", "backup": done}]})["warnings"])
    report = {"verb": "backup", "outcome": "done", "duration": 1, "finished_at": "2027-01-01T00:00:00Z"}
    samples = metrics.of_run({**report, "warning_details": warnings}, "/")
    assert [one.value for one in samples if one.name == "runbook_last_run_fallbacks"] == [1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "written", "full"),
    [(10_000, [1, 2] * 10_000, False), (10_000, range(1, 9000), True), (100_000, range(100_000, 160_000), True)],
    ids=["heartbeats", "overwritten", "many small messages"],
)
def test_auto_counts_the_new_messages_that_exist(server, tmp_path, keys, written, full):
    rounds.create_stream(server, "B", max_msgs_per_subject=1)
    bulk.publish(server, (f"B.{key}" for key in range(keys)))
    rounds.backup_stream(server, tmp_path / "B", "B")
    bulk.publish(server, (f"B.{key}" for key in written))
    done = rounds.backup_stream(server, tmp_path / "B", "B", mode="auto")
    assert ("full_reason" in done, rounds.warnings(done)) == (full, [])


@pytest.mark.parametrize(("most", "increments"), [(1, [1, 0, 1]), ("25KiB", [1, 2, 0]), (0, [1, 2, 3])])
def test_a_chain_ends_by_count_or_size(server: Server, tmp_path: Path, most: object, increments: list[int]) -> None:
    found = []
    for _number in range(3):
        rounds.publish(server, "S.a", os.urandom(10_000))
        done = rounds.backup_account(server, tmp_path / "APP", sets=True, mode="incremental", chain_max=most)
        assert (rounds.of(done, "S")["new_messages"], rounds.warnings(done)) == (1, [])
        found.append(rounds.manifest(tmp_path / "APP" / "latest" / "S").get("chain", {}).get("moments", 0))
    assert found == increments


@pytest.mark.parametrize("most", [-1, "0GiB", "1.5", "many"])
def test_a_wrong_chain_max(running: Server, tmp_path: Path, most: object) -> None:
    assert rounds.backup_account(running, tmp_path / "APP", chain_max=most, ok=False)["error"] == "invalid_options"
