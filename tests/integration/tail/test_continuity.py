# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A stream that is not the one of its backup any more has no tail. Where only deletions differ, it has one."""

from __future__ import annotations

import dataclasses
import shutil
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.model import Before, Limits, TailError
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges

from integration.expect import api, make_stream
from integration.tail import kit
from servers import Server, oracle
from servers.fixtures import MakeServer

KINDS: dict[str, dict[str, Any]] = {
    "PUSH": {},
    "DIRECT": {"allow_direct": True},
    "QUEUE": {"retention": "workqueue"},
}


async def store(server: Server, *numbers: int) -> None:
    client = await oracle.connect(server)
    try:
        for name in KINDS:
            for number in numbers:
                await oracle.store(client, f"{name.lower()}.{number}", f"{number}".encode())
    finally:
        await client.close()


def delete(server: Server, *sequences: int) -> None:
    for name in KINDS:
        for sequence in sequences:
            api(server, f"STREAM.MSG.DELETE.{name}", {"seq": sequence})


@pytest.fixture
def parted(make_server: MakeServer, tmp_path: Path) -> tuple[Server, dict[str, Any]]:
    """A server that lost the messages 6 to 10 after their backup, and the records of its streams."""
    server = make_server()
    for name, config in KINDS.items():
        make_stream(server, name, messages=5, **config)
    server.stop()
    shutil.copytree(server.store, tmp_path / "store")
    server.start()
    oracle.run(store(server, *range(5)))
    records = {name: kit.record(server, name) for name in KINDS}
    server.stop()
    shutil.rmtree(server.store)
    shutil.copytree(tmp_path / "store", server.store)
    server.start()
    return server, records


@pytest.mark.lines
@pytest.mark.parametrize(
    ("stored", "deleted", "reason"),
    [
        (3, (), "sequence 10 to 8"),
        (5, (), "message 10 differs"),
        (9, (), "message 10 differs"),
        (9, (9, 10), "message 8 differs"),
        (5, (10,), "message 9 differs"),
        (9, (6, 7, 8, 9, 10), ""),
        (9, (5, 6, 7, 8, 9, 10, 14), ""),
    ],
)
async def test_sequences_that_were_used_again(
    stored: int, deleted: tuple[int, ...], reason: str, parted: tuple[Server, dict[str, Any]]
) -> None:
    server, records = parted
    await store(server, *range(50, 50 + stored))
    delete(server, *deleted)
    async with kit.opened(server) as js:
        for name, (before, base) in records.items():
            if reason:
                with pytest.raises(TailError, match=reason):
                    await kit.read(js, name, before)
            else:
                head, tail = await kit.read(js, name, before)
                assert oracle.compare(oracle.dump(server, name), kit.joined(base, tail, head)) == []


async def test_a_purged_stream(make_server: MakeServer) -> None:
    server = make_server()
    for name, config in KINDS.items():
        make_stream(server, name, messages=5, **config)
    records = {name: kit.record(server, name) for name in KINDS}
    async with kit.opened(server) as js:
        for request, left in (({"seq": 4}, [4, 5]), (None, [])):
            for name, (before, base) in records.items():
                api(server, f"STREAM.PURGE.{name}", request)
                head, tail = await kit.read(js, name, before)
                assert [message.seq for message in kit.joined(base, tail, head)] == left
        await store(server, 7, 8)
        for name, (before, base) in records.items():
            head, tail = await kit.read(js, name, before)
            assert oracle.compare(oracle.dump(server, name), kit.joined(base, tail, head)) == []


async def test_a_stream_that_was_created_again_or_has_more_than_before(make_server: MakeServer) -> None:
    server = make_server()
    make_stream(server, "S", messages=5)
    old, _base = kit.record(server, "S")
    api(server, "STREAM.DELETE.S")
    make_stream(server, "S", messages=7)
    before, _base = kit.record(server, "S")
    async with kit.opened(server) as js:
        for wrong, reason in (
            (old, "recreated"),
            (dataclasses.replace(before, gone=Ranges(((4, 4),))), "message 4 .*reappeared"),
            (Before(before.created, before.state.replace(messages=4)), "more messages"),
            (Before(before.created, before.state.replace(first_seq=3)), "first sequence .*3 to 1"),
        ):
            with pytest.raises(TailError, match=reason):
                await kit.read(js, "S", wrong)
        api(server, "STREAM.MSG.DELETE.S", {"seq": 2})
        with pytest.raises(TailError, match=r"message 4 .*reappeared"):
            await kit.read(js, "S", dataclasses.replace(before, gone=Ranges(((4, 4),))), limits=Limits(gone=0))
