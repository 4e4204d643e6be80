# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""docs/permissions.md names what a user needs to read new messages. Without one of them, the reason names it."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.model import TailError

from integration.expect import make_stream
from integration.tail import kit
from servers import Options, Server, User, oracle

DOCUMENT = (Path(__file__).resolve().parents[3] / "docs" / "permissions.md").read_text(encoding="utf-8")
CONFIGS: dict[str, dict[str, Any]] = {"PUSH": {}, "DIRECT": {"allow_direct": True}, "QUEUE": {"retention": "workqueue"}}


def subjects(heading: str) -> list[str]:
    """The first cells of the table below a heading."""
    text = DOCUMENT.partition(f"## {heading}\n")[2].partition("\n#")[0]
    return re.findall(r"^\| `(.+?)`", text, re.MULTILINE)


BASE = ["$JS.API.INFO", "$JS.API.STREAM.INFO.*", "$JS.API.CONSUMER.LIST.*"]
MORE = subjects("Incremental backups")


def user(name: str, missing: str = "") -> User:
    allowed = [each for each in [*BASE, *MORE] if each != missing]
    return User(name, permissions={"publish": {"allow": allowed}, "subscribe": {"allow": ["_INBOX.>"]}})


@pytest.fixture(scope="module")
def server(server_version: str) -> Iterator[Server]:
    users = (user("all"), *(user(f"without-{number}", subject) for number, subject in enumerate(MORE)))
    with Server(Options(version=server_version, users=users)) as running:
        yield running


async def test_the_documented_permissions(server: Server) -> None:
    assert set(BASE) <= set(subjects("Backup and restore"))
    for name, config in CONFIGS.items():
        make_stream(server, name, messages=3, **config)
    records = {name: kit.record(server, name) for name in CONFIGS}
    client = await oracle.connect(server)
    for name in CONFIGS:
        for _number in range(40):
            await oracle.store(client, f"{name.lower()}.x", b"x" * 100_000)
    await client.close()
    live = {name: oracle.dump(server, name) for name in CONFIGS}
    # The subject that is missing, and who cannot be read then. Whether the others need STREAM.MSG.GET depends on time.
    refused = {
        "$JS.API.STREAM.MSG.GET.*": ["QUEUE"],
        "$JS.API.CONSUMER.CREATE.*": ["PUSH"],
        "$JS.FC.>": ["PUSH"],
        "$JS.API.DIRECT.GET.*": [],
    }
    assert set(MORE) == set(refused)
    for missing in ("", *MORE):
        async with kit.opened(server, f"without-{MORE.index(missing)}" if missing else "all") as js:
            for name, (before, base) in records.items():
                if name in refused.get(missing, []):
                    with pytest.raises(TailError, match=r"docs/permissions.md") as caught:
                        await kit.read(js, name, before)
                    assert missing.rstrip("*>").lower() in caught.value.reason.lower()
                elif "MSG.GET" not in missing:
                    head, tail = await kit.read(js, name, before)
                    assert oracle.compare(live[name], kit.joined(base, tail, head)) == []
