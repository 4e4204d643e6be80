# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_object_bucket beside the `nats` command line and nats-py: all of them use the same buckets."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from integration.state.buckets import bucket, same_as_the_command_line
from servers import Server, oracle

pytestmark = pytest.mark.lines


def test_the_command_line_makes_the_same(server: Server, nats_cli: oracle.Cli) -> None:
    same_as_the_command_line(server, nats_cli, "object", "", {})
    words = "--ttl 1h --max-bucket-size 1M --storage memory --compress --metadata a=b --description x"
    options = {"ttl": "1h", "max_bucket_size": "1MiB", "storage": "memory", "compression": True, "description": "x"}
    same_as_the_command_line(server, nats_cli, "object", words, {**options, "metadata": {"a": "b"}})


def test_clients_use_an_object_bucket(server: Server, nats_cli: oracle.Cli, tmp_path: Path) -> None:
    assert bucket(server, "object", "FILES")["changed"]
    (tmp_path / "report").write_bytes(b"x" * 300_000)
    nats_cli.run(server, "object", "put", "FILES", tmp_path / "report", "--name", "report", "--no-progress")

    async def use() -> None:
        client = await oracle.connect(server)
        try:
            store = await client.jetstream().object_store("FILES")
            assert (await store.get("report")).data == b"x" * 300_000
            await store.put("other", b"y")
            assert {entry.name for entry in await store.list()} == {"report", "other"}
            await store.delete("report")
        finally:
            await client.close()

    oracle.run(use())
    nats_cli.run(server, "object", "put", "FILES", tmp_path / "report", "--name", "again", "--no-progress")
    listed = nats_cli.run(server, "object", "ls", "FILES").stdout
    assert "other" in listed
    assert "again" in listed
    assert "report" not in listed
    kept = bucket(server, "object", "FILES", state="absent")
    assert kept["error"] == "stream_not_empty"
    assert re.search(r"object bucket FILES.*294 KiB", kept["msg"])
    assert bucket(server, "object", "FILES", state="absent", force=True)["status"] == "deleted"
    assert "OBJ_FILES" not in oracle.stream_names(server)
