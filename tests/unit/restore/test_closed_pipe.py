# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The server stops reading the data of a restore, or still has files of the old stream: wait, and try again."""

from __future__ import annotations

import asyncio
import types
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import ApiError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import RestoreError
from ansible_collections.natsops.jetstream.plugins.module_utils._restore import execute as restoring
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.send import Upload

CLOSED = ApiError("restore of A", err_code=10062, code=500, description="io: read/write on closed pipe")
DELIVERY = types.SimpleNamespace(config={"name": "A"}, request=lambda config: config)


def restoring_with(monkeypatch: pytest.MonkeyPatch, answers: list[Any]) -> tuple[Any, list[float]]:
    """A run whose sends end as `answers` say, and how long it waited between them."""
    slept: list[float] = []
    run: Any = object.__new__(restoring.Execution)
    run._plan = types.SimpleNamespace(name="A", config={"name": "A"})
    target = types.SimpleNamespace(sourced=frozenset(), gone_back={})
    run._job = types.SimpleNamespace(backup=None, target=target, replaced=None)
    run._upload = Upload()
    run._announced, run._warnings = False, []
    run._js = types.SimpleNamespace(clustered=False, line=None)
    relaxed = restoring.Relaxed({}, {})
    monkeypatch.setattr(restoring, "relax", lambda *_args, **_more: relaxed)

    async def nothing(*_args: Any) -> None:
        return None

    async def send(_config: Any, _delivery: Any) -> Any:
        answer = answers.pop(0)
        if isinstance(answer, Exception):
            raise answer
        return answer

    async def sleep(seconds: float) -> None:
        slept.append(seconds)

    run._clean_up, run._send = nothing, send
    monkeypatch.setattr(asyncio, "sleep", sleep)
    return run, slept


async def test_waited_for_once(monkeypatch: pytest.MonkeyPatch) -> None:
    run, slept = restoring_with(monkeypatch, [CLOSED, "restored"])
    _relaxed, info = await run._send_until_accepted("created", DELIVERY)
    assert (info, slept, run._upload.chunk_size) == ("restored", [6.0], 16 * 1024)


async def test_named_the_second_time(monkeypatch: pytest.MonkeyPatch) -> None:
    run, slept = restoring_with(monkeypatch, [CLOSED, CLOSED])
    with pytest.raises(RestoreError, match="somebody else restores the stream") as caught:
        await run._send_until_accepted("created", DELIVERY)
    assert (caught.value.error, caught.value.err_code, slept) == ("restore_dropped", 10062, [6.0])


async def test_waits_until_the_files_of_the_old_stream_are_gone(monkeypatch: pytest.MonkeyPatch) -> None:
    """Seen on nats-server 2.15.3 with a slow disk."""
    mixed = ApiError("restore of A", err_code=10062, code=500, description="expected sequence does not match store")
    monkeypatch.setattr(restoring, "relax_after", lambda *_args: None)
    run, slept = restoring_with(monkeypatch, [mixed, mixed, "restored"])
    assert (await run._send_until_accepted("created", DELIVERY))[1] == "restored"
    assert slept == [2.0, 4.0]
    run, _slept = restoring_with(monkeypatch, [mixed] * 4)
    with pytest.raises(ApiError, match="restore of A"):
        await run._send_until_accepted("created", DELIVERY)
