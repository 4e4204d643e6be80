# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Damage on a server's disk that the server does not tell: a flipped bit, found by the backup and told ever after."""

from __future__ import annotations

import asyncio
import html
import json
import random
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from servers import Server, oracle, wait_for
from servers.ansible import run_module
from servers.fixtures import MakeServer

LINES = ("2.15.4", "2.14.11", "2.12.15")


def fill(server: Server, count: int, *, size: int = 100, small: Any = (), **config: Any) -> None:
    """A stream ONE with messages that no compression makes small."""
    rounds.ask(server, "STREAM.CREATE.ONE", {"name": "ONE", "subjects": ["one.>"], **config})
    chance = random.Random(1)

    async def publish() -> None:
        client = await oracle.connect(server, "app")
        for number in range(count):
            body = b"message-%06d-" % (number + 1) + chance.randbytes(10 if number + 1 in small else size)
            await client.request(f"one.{number % 3}", body, timeout=10)
        await client.close()

    oracle.run(publish())


def flip(server: Server, *numbers: int) -> None:
    """Flip one bit in each of these messages, on the disk of a server that is stopped."""
    assert not server.running
    left = set(numbers)
    for block in server.store.rglob("*.blk"):
        data = bytearray(block.read_bytes())
        for number in numbers:
            at = data.find(b"message-%06d-" % number)
            if at >= 0:
                data[at + 20] ^= 1
                left.discard(number)
        block.write_bytes(data)
    assert not left


def readable(server: Server, last: int) -> set[int]:
    """The sequences of ONE that a plain client gets from the server."""

    async def read() -> set[int]:
        client = await oracle.connect(server, "app")
        found = set()
        for sequence in range(1, last + 1):
            body = json.dumps({"seq": sequence}).encode()
            answer = json.loads((await client.request("$JS.API.STREAM.MSG.GET.ONE", body, timeout=10)).data)
            if "message" in answer:
                found.add(sequence)
        await client.close()
        return found

    return oracle.run(read())


def findings(path: Path, level: str) -> list[str]:
    (backup,) = rounds.info(path, level)["backups"]
    assert backup["valid"] is True
    return [f"{one['id']}: {one['message']}" for one in backup["problems"]]


def drilled(path: Path, server: Server) -> dict[str, Any]:
    result = run_module("jetstream_backup_drill", {"path": str(path), "server_binary": str(server.program)})
    (stream,) = result["streams"]
    return dict(stream)


def state_of(server, stream):
    return oracle.stream_info(server, stream)["state"]


def suspicions(result: dict[str, Any]) -> list[str]:
    return rounds.warned(result, "backup_suspect")


@pytest.mark.parametrize("version", LINES)
def test_a_flipped_bit_makes_the_backup_suspect(make_server: MakeServer, tmp_path: Path, version: str) -> None:
    server = make_server(version=version)
    fill(server, 300)
    good = rounds.backup_stream(server, tmp_path / "good", "ONE", verify="full")
    assert "suspect" not in good
    assert rounds.warnings(good) == []
    assert findings(tmp_path / "good", "full") == []
    server.stop()
    flip(server, 100, 101, 250)
    server.start()
    intact = set(range(1, 301)) - {100, 101, 250}
    assert readable(server, 300) == intact
    result = rounds.backup_stream(server, tmp_path / "ONE", "ONE", verify="full")
    kind = "missing" if result["format"] == "V2" else "damaged"
    suspect = {key: result["suspect"][key] for key in ("kind", "count", "of", "sequences")}
    assert suspect == {"kind": kind, "count": 3, "of": 300, "sequences": ["100-101", "250"]}
    (warning,) = rounds.warnings(result)
    assert rounds.warned(result, "backup_suspect", cause=kind, stream="ONE", messages=3) == [warning]
    assert all(value in warning for value in ("stream ONE", "3 of 300 messages"))
    assert "100-101, 250" in warning
    for level in ("none", "quick", "full"):
        assert len(findings(tmp_path / "ONE", level)) == 1, level
    # Not taken for good because nothing has changed: said and tried again.
    again = rounds.backup_stream(server, tmp_path / "ONE", "ONE")
    assert again["status"] == "transferred"
    assert "suspect" in again["reason"]
    assert again["suspect"] == result["suspect"]
    assert suspicions(again)
    drill = drilled(tmp_path / "ONE", server)
    assert drill["status"] == "different"
    if kind == "missing":
        assert any("3 of 300 messages" in text for text in drill["differences"]), drill["differences"]
    else:
        assert drill["differences"] == [f"message {number}: not restored" for number in (100, 101, 250)]
    other = make_server(version=version)
    for status in ("created", "unchanged"):
        restored = rounds.restore_stream(other, tmp_path / "ONE")
        assert restored["status"] == status
        assert len(suspicions(restored)) == 1, restored
    assert readable(other, 300) == intact


def test_a_quick_backup_of_a_large_stream_is_found_out_later(make_server: MakeServer, tmp_path: Path) -> None:
    """The loss is too small to show in the size. The restore does not fail for it, and says what a full check says."""
    server = make_server(version="2.15.4")
    fill(server, 600, size=2000, small=(1, 300, 600))
    server.stop()
    flip(server, 1, 300, 600)
    server.start()
    result = rounds.backup_stream(server, tmp_path / "ONE", "ONE")
    assert "suspect" not in result
    other = make_server(version="2.15.4")
    for status in ("created", "unchanged"):
        restored = rounds.restore_stream(other, tmp_path / "ONE")
        assert (restored["status"], restored["messages"]) == (status, 597)
        (text,) = suspicions(restored)
        assert "missing 3 of 600 messages" in text
    assert readable(other, 600) == set(range(2, 600)) - {300}
    drill = drilled(tmp_path / "ONE", server)
    assert drill["status"] == "different"
    assert any("3 of 600 messages" in text for text in drill["differences"]), drill["differences"]
    (found,) = findings(tmp_path / "ONE", "full")
    assert found.startswith("suspect: ")
    assert "3 of 600 messages" in found
    again = rounds.backup_stream(server, tmp_path / "ONE", "ONE")
    assert (again["status"], again["suspect"]["sequences"]) == ("transferred", ["1", "300", "600"])


@pytest.mark.parametrize("damaged", [True, False])
def test_publishers_and_deletions_are_no_damage(make_server: MakeServer, tmp_path: Path, damaged: bool) -> None:
    """While others publish and delete, damage is still proven, and no deleted message counts as missing."""
    server = make_server(version="2.15.4")
    fill(server, 800, size=2000)
    if damaged:
        server.stop()
        flip(server, 400)
        server.start()

    async def busy(deleting: bool) -> dict[str, Any]:
        client = await oracle.connect(server, "app")
        stopped = asyncio.Event()

        async def go() -> None:
            number = 0
            while not stopped.is_set():
                number += 1
                await client.request("one.x", b"more", timeout=10)
                if deleting:
                    body = json.dumps({"seq": number + 500}).encode()
                    await client.request("$JS.API.STREAM.MSG.DELETE.ONE", body, timeout=10)

        before = state_of(server, "ONE")["last_seq"]
        task = asyncio.create_task(go())
        await asyncio.to_thread(wait_for, lambda: state_of(server, "ONE")["last_seq"] > before + 20, 60, "traffic")
        path = tmp_path / f"deleting-{deleting}"
        loop = asyncio.get_running_loop()
        result = await loop.run_in_executor(
            None, lambda: rounds.backup_stream(server, path, "ONE", verify="full", force=True)
        )
        stopped.set()
        await task
        await client.close()
        return result

    for deleting in (False, True):
        result = oracle.run(busy(deleting))
        assert (result.get("suspect") or {}).get("sequences") == (["400"] if damaged else None)
        assert bool(suspicions(result)) is damaged


def test_messages_that_go_by_themselves_are_no_damage(make_server: MakeServer, tmp_path: Path) -> None:
    """A stream at its limits and one whose messages expire, both in motion."""
    server = make_server(version="2.15.4")
    rounds.ask(server, "STREAM.CREATE.TOP", {"name": "TOP", "subjects": ["top.>"], "max_msgs": 50})
    old = {"name": "OLD", "subjects": ["old.>"], "max_age": 10**9, "duplicate_window": 10**9}
    rounds.ask(server, "STREAM.CREATE.OLD", old)

    async def busy() -> list[dict[str, Any]]:
        client = await oracle.connect(server, "app")
        stopped = asyncio.Event()

        async def go() -> None:
            while not stopped.is_set():
                await client.request("top.x", b"more" * 20, timeout=10)
                await client.request("old.x", b"more" * 20, timeout=10)

        task = asyncio.create_task(go())
        await asyncio.to_thread(wait_for, lambda: state_of(server, "OLD")["first_seq"] > 50, 60, "expired messages")
        loop = asyncio.get_running_loop()
        found = []
        for _round in range(5):
            found.append(
                await loop.run_in_executor(None, lambda: rounds.backup_account(server, tmp_path / "all", verify="full"))
            )
        stopped.set()
        await task
        await client.close()
        return found

    for result in oracle.run(busy()):
        assert suspicions(result) == []


@pytest.mark.parametrize("version", LINES)
def test_what_the_server_says_that_it_lost(make_server: MakeServer, tmp_path: Path, version: str) -> None:
    """Without its index a server cuts a block off at the damage, and says so only in the stream's state."""
    server = make_server(version=version)
    fill(server, 300)
    server.kill()
    flip(server, 100)
    server.start()
    result = rounds.backup_stream(server, tmp_path / "ONE", "ONE")
    assert (result["messages"], result["suspect"]["kind"]) == (99, "lost")
    assert len(suspicions(result)) == 1
    again = rounds.backup_stream(server, tmp_path / "ONE", "ONE")
    assert again["status"] == "unchanged"
    assert suspicions(again) == suspicions(result)


@pytest.mark.parametrize("version", LINES)
@pytest.mark.parametrize("first", [2**62 + 5, 2**63 - 3])
def test_sequences_that_no_server_keeps(make_server: MakeServer, tmp_path: Path, version: str, first: int) -> None:
    server = make_server(version=version)
    fill(server, 6, first_seq=first)
    result = rounds.backup_stream(server, tmp_path / "ONE", "ONE")
    assert (result["messages"], result["suspect"]["kind"]) == (6, "sequences")
    (text,) = suspicions(result)
    assert str(first + 5) in text
    other = make_server(version=version)
    restored = rounds.restore_stream(other, tmp_path / "ONE")
    assert (restored["status"], restored["messages"]) == ("created", 0)
    assert suspicions(restored)
    assert rounds.restore_stream(other, tmp_path / "ONE")["status"] == "unchanged"


def test_retention_keeps_the_set_before(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server(version="2.15.4")
    fill(server, 300)
    place = tmp_path / "APP"

    def backup() -> dict[str, Any]:
        return rounds.backup_account(server, place, sets=True)

    good = backup()["set"]
    server.stop()
    flip(server, 7)
    server.start()
    # Unchanged since: the backup from before the damage stays the newest.
    assert backup()["set"] == good
    rounds.publish(server, "one.more", b"more")
    sets = [backup()["set"] for _run in range(3)]
    about = json.loads((tmp_path / "APP" / f"{sets[-1]}.json").read_text())
    assert about["streams"]["ONE"]["suspect"] is True
    args = {"path": str(place), "keep_last": 1}
    check, done = (run_module("jetstream_backup_prune", args, check=check) for check in (True, False))
    assert check["removed"] == done["removed"] == sets[:-1]
    kept = {one["set"]: one["reason"] for one in done["kept"]}
    assert all(term in kept[good] for term in ("ONE", "not suspect"))
    page = tmp_path / "report.html"
    report = run_module("jetstream_backup_report", {"path": str(tmp_path), "dest": str(page)})
    assert not report.get("failed"), report
    assert any(
        "1 of 301 messages" in one["text"] and one["text"] in html.unescape(page.read_text())
        for one in report["problems"]
        if one["id"] == "backup_suspect"
    )


def test_a_large_backup_that_lacks_one_message_says_so(make_server, tmp_path):
    server = make_server(version=LINES[0])
    fill(server, 1500, size=10_000)
    good = rounds.backup_stream(server, tmp_path / "good", "ONE")
    assert all(term in good["msg"] for term in ("1,500 messages", "by the server"))
    assert rounds.warnings(good) == []
    server.stop()
    flip(server, 700)
    server.start()
    assert readable(server, 1500) == set(range(1, 1501)) - {700}
    result = rounds.backup_stream(server, tmp_path / "ONE", "ONE")
    suspect = {key: result["suspect"][key] for key in ("kind", "count", "of", "sequences")}
    assert suspect == {"kind": "missing", "count": 1, "of": 1500, "sequences": ["700"]}
    assert len(suspicions(result)) == len(findings(tmp_path / "ONE", "quick")) == 1
