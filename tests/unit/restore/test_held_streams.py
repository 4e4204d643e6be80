# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A recovery restores a held stream only when the old one is gone."""

from __future__ import annotations

import asyncio
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import RequestTimeoutError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import held as held_record
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.repository import DirectoryRepository
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.recover import recovery

from unit.repository.makers import manifest


def test_a_stream_on_a_later_page_is_not_taken_for_deleted(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    old = manifest()
    names = [*(f"0-{number}" for number in range(1024)), old.stream]

    async def call(subject: str, request: Any = None, **_more: Any) -> dict[str, Any]:
        if subject != "STREAM.NAMES":
            raise RequestTimeoutError("No server of the stream answers.")
        offset = request.get("offset", 0)
        return {"total": len(names), "offset": offset, "limit": 1024, "streams": names[offset : offset + 1024]}

    js: Any = SimpleNamespace(call=call)
    record = held_record.Record(DirectoryRepository(str(tmp_path)), "APP", "C")
    record.write(record.new(old, str(tmp_path), held_record.CHANGED, None))
    held = recovery.HeldStreams(record, None, check=False)
    monkeypatch.setattr(recovery, "_PATIENCE", 0.0)
    with pytest.raises(RequestTimeoutError, match="still exists"):
        asyncio.run(held.make_room(js, old.stream, recovery.Decision("restore")))
    names.remove(old.stream)
    asyncio.run(held.make_room(js, old.stream, recovery.Decision("restore")))
