# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""How many streams of an account are backed up at once, as a relay counts the requests."""

from __future__ import annotations

import threading

import pytest

from integration import rounds
from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.gate import Gate

SNAPSHOT, READER = "$JS.API.STREAM.SNAPSHOT.", "$JS.API.CONSUMER.CREATE."
SMALL, LARGE = [f"SMALL{number}" for number in range(40)], [f"LARGE{number}" for number in range(6)]


@pytest.fixture(scope="module")
def server():
    with Server(Options()) as one:
        rounds.create_streams(one, [*SMALL, *LARGE])
        for name in LARGE:
            rounds.publish(one, f"{name}.x", *[bytes(1000)] * 30)
        yield one


def at_once(server, subject, expected, **options):
    """The most requests without an answer, and the result. No answer passes before `expected` requests have."""
    asked, counts, enough = set(), [0], threading.Event()

    def rule(message):
        words = message.line.split()
        if words[0].startswith(subject):
            asked.add(words[1])
            counts.append(len(asked))
            if len(asked) >= expected:
                enough.set()
        elif words[0] in asked:
            enough.wait(2)
            enough.set()
            asked.discard(words[0])
        return True

    with Gate(lambda: server.port, rule) as gate:
        result = run_module("jetstream_account_backup", {**server.connection(), "servers": [gate.url], **options})
    assert not result.get("failed"), result
    assert set(rounds.statuses(result).values()) == {"transferred"}
    return max(counts), result


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"streams": SMALL}, 32),
        ({"streams": LARGE}, 4),
        ({}, 36),
        ({"parallel": 3}, 3),
        ({"on_error": "stop"}, 4),
    ],
    ids=["small", "large", "both", "less than usual", "stop"],
)
def test_small_streams_come_on_top(options, expected, server, tmp_path):
    assert at_once(server, SNAPSHOT, expected, path=str(tmp_path / "APP"), **options)[0] == expected


def test_a_large_stream_is_small_only_for_its_increment(server, tmp_path):
    options = {"path": str(tmp_path / "APP"), "streams": LARGE, "sets": True, "mode": "incremental"}
    at_once(server, SNAPSHOT, 4, **options)
    for name in LARGE:
        rounds.publish(server, f"{name}.x", b"new")
    assert at_once(server, READER, len(LARGE), **options)[0] == len(LARGE)
    # With another value of consumers, no increment can follow.
    most, result = at_once(server, SNAPSHOT, 4, consumers=False, **options)
    assert most == 4
    assert all(one["full_reason"] for one in result["streams"])


def test_an_old_snapshot_is_not_small_after_deletions(tmp_path):
    """Before 2.15, it has whole blocks."""
    names = SMALL[:6]
    with Server(Options(version="2.12.15")) as old:
        rounds.create_streams(old, names, max_msgs_per_subject=1)
        for name in names:
            rounds.publish(old, f"{name}.x", bytes(500_000), b"short")
        assert oracle.ask(old, f"STREAM.INFO.{names[0]}")["state"]["bytes"] < 100
        assert at_once(old, SNAPSHOT, 4, path=str(tmp_path / "APP"))[0] == 4
