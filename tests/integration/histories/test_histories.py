# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A few random histories of a stream, backed up with increments. `make histories` plays many more."""

from __future__ import annotations

from collections import Counter

from integration.histories.history import History, draw
from servers.fixtures import MakeServer


async def test_a_backup_holds_only_states_that_the_stream_had(make_server: MakeServer) -> None:
    server = make_server()
    counts: Counter[str] = Counter()
    for seed in range(9):
        await History(server, seed, counts).play(draw(seed))
    assert counts["increment"] > 25
    assert counts["restore"] >= 9
    assert counts["converted"] or server.line < (2, 15)
