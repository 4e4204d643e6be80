# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A server that breaks the protocol of snapshots and restores gets no acknowledgement on a subject of its choice."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.receive import ChunkOrder
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import NatsError
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.send import Unanswered

ACK = "$JS.SNAPSHOT.ACK.S.id.9"


@pytest.mark.parametrize(
    ("first", "size", "second", "words"),
    [
        (f"{ACK}.1", 1, f"{ACK}.3", r"chunk 2 .*lost"),
        (f"{ACK}.1", 1, "$JS.API.STREAM.DELETE.S", r"subject '\$JS\.API\.STREAM\.DELETE\.S'"),
        (f"{ACK}.1", 1, "$JS.SNAPSHOT.ACK.S.other.9.2", r"subject '\$JS\.SNAPSHOT\.ACK\.S\.other\.9\.2'"),
        (f"{ACK}.1", 10, f"{ACK}.2", "more than 10 bytes"),
        ("", 1, f"{ACK}.2", "after the last chunk"),
    ],
)
def test_a_wrong_chunk_ends_the_snapshot(first: str, size: int, second: str, words: str) -> None:
    order = ChunkOrder("S", "_INBOX.x")
    order.most = 10
    order.accept(1, first)
    with pytest.raises(NatsError, match=words):
        order.accept(size, second)


def test_a_chunk_is_answered_once() -> None:
    waiting = Unanswered("S", "data")
    waiting.add(1)
    waiting.take("1")
    with pytest.raises(NatsError, match=r"chunk '1'.*not pending"):
        waiting.take("1")
