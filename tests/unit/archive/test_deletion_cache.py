# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cache returns the state of exactly the requested recovery point, or nothing."""

from __future__ import annotations

import hashlib
import struct
from types import SimpleNamespace

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.audit import Audit
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.cache import DeletionCache, Entry, name_of
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.tail.index import MessageIndex, keys_of
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message

MESSAGES = [Message(sequence, 0, "key", b"NATS/1.0\r\nNats-TTL: 1\r\n\r\n", 0, b"") for sequence in (4, 12)]


def point(last, stream="S"):
    return SimpleNamespace(stream=stream, created="", started_at="", state=StreamState(last_seq=last))


async def filled(memory):
    entry = Entry(name_of(point(12)), Ranges.of([2, 4, 11]), previous=name_of(point(10)), delta=Ranges.of([4, 11]))
    entry.index.add(MESSAGES, keys_of(MESSAGES), ttl=True)
    await (cache := DeletionCache(memory)).put("S", entry)
    return cache


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.setenv("NATSOPS_CACHE_PATH", str(tmp_path / "cache"))
    return tmp_path / "cache"


@pytest.mark.parametrize(
    ("memory", "last", "gone", "indexed"),
    [(0, 12, [2, 4, 11], [4, 12]), (1000, 12, [2, 4, 11], [4, 12]), (1000, 10, [2], [4])],
    ids=["disk", "memory", "not committed"],
)
async def test_a_hit(memory, last, gone, indexed):
    entry = await (await filled(memory)).take(point(last))
    assert entry.gone == Ranges.of(gone)
    assert entry.index.sequences(keys_of(MESSAGES)[0], lambda _one: False) == entry.index.expired(0, 10**9) == indexed


async def test_a_miss(directory):
    cache = await filled(0)
    assert (await cache.take(point(13))).gone is None
    (file,) = directory.iterdir()
    content = file.read_bytes()
    for size in (0, 9, len(content) - 11):
        file.write_bytes(content[:size])
        assert (await cache.take(point(12))).gone is None


async def test_a_failed_backup_leaves_the_deletions_for_the_next_attempt():
    cache = await filled(1000)
    (await cache.take(point(12))).index.audit.time_ns = 1
    again = await cache.take(point(12))
    assert (again.gone, again.index.audit) == (Ranges.of([2, 4, 11]), Audit())


async def test_an_entry_of_release_1_3_0_keeps_its_deletions_and_claims_no_index(monkeypatch):
    key = hashlib.blake2s(b"key").digest()[:8]
    shards = [struct.pack("=8sQ", key, 12) * (number == key[0] << 4 | key[1] >> 4) for number in range(4096)]
    monkeypatch.setattr(MessageIndex, "dump", lambda _self: [struct.pack("=QQ", 7, 1), b"", b"", *shards])
    entry = await (await filled(0)).take(point(12))
    assert entry.gone == Ranges.of([2, 4, 11])
    assert vars(entry.index) == vars(MessageIndex())


async def test_entries_beyond_the_memory_limit_go_to_disk(directory):
    await (await filled(1)).put("T", Entry(name_of(point(1, "T")), Ranges()))
    assert [file.name for file in directory.iterdir()] == [name_of(point(1, "T"))]
