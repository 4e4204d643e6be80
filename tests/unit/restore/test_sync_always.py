# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The probe for `sync_interval: always`, against a clock that a simulated server advances."""

from __future__ import annotations

import itertools
import types
from unittest.mock import AsyncMock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import RequestTimeoutError
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight import sync_always, trial
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec.s2 import FrameParser, decode_frame
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import EntryParser

JOB = types.SimpleNamespace(name="S")


@pytest.mark.parametrize("round_trip", [0.0001, 0.3])
@pytest.mark.parametrize("each", [4e-6, 1e-3])
async def test_it_measures_the_messages_and_not_the_network_or_a_pause(monkeypatch, each, round_trip):
    frames, entries, pauses = FrameParser(), EntryParser(headers=False, payloads=False), itertools.cycle((0, 0, 2))
    server = types.SimpleNamespace(now=0.0, unstored=0)

    async def request(_subject, chunk):
        # As in `processStreamRestore`: the pipe takes a chunk when the entries of the one before are stored.
        server.now += round_trip + next(pauses) + each * server.unstored
        found = [entry for frame in frames.feed(chunk) for entry in entries.feed(decode_frame(frame))]
        server.unstored = sum(bool(entry.sequence) for entry in found)
        return types.SimpleNamespace(data=b"")

    monkeypatch.setattr(trial, "time", types.SimpleNamespace(monotonic=lambda: server.now))
    js = AsyncMock(permissions={}, prefix="$JS.API")
    js.connection.request = request
    assert await sync_always._probe(js, JOB, {}) == pytest.approx(each, rel=0.02)
    js.delete_stream.assert_awaited_once_with(js.restore.await_args.args[0])


async def test_a_probe_on_a_crashed_server_does_not_end_the_restore():
    js = AsyncMock(permissions={}, prefix="$JS.API")
    js.restore.side_effect = js.delete_stream.side_effect = RequestTimeoutError("no response")
    assert await sync_always._probe(js, JOB, {}) == 0
    js.delete_stream.assert_awaited_with(js.restore.await_args.args[0])
