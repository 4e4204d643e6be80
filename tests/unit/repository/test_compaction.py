# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Long chains in a store: their files, their packs, and what restores and prunes download."""

from __future__ import annotations

import dataclasses
import hashlib
import itertools
import json
import os
import threading

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.options import BackupOptions
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.plan import UNLIMITED, ends_chain, is_too_long
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.previous import DIRECTORIES
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import FileDigest, Manifest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote import compaction
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.sets import Source, choose
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.join import count_to_join
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.link import LinkedHash, link
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError
from ansible_collections.natsops.jetstream.plugins.module_utils._store.store import NO_RANGES

from .test_journal import History, Memory, history, new_keys, short  # noqa: F401  fixtures  # pylint: disable=unused-import
from .test_journal_damage import Locks

# ruff: noqa: F811
MIB = 1 << 20


def downloads(history, streams, store=None):
    """The sizes of the requests for the data of these streams."""
    store = store or Memory(history.objects)
    source = Source(store, "APP", choose(store, "APP", "latest"), history.keys[:1])
    source.want(files := [file for name in streams for file in source.index().streams[name]])
    store.log.clear()
    for file in files:
        source.read(file)
    return [size for kind, _key, size in store.log if kind == "get"]


def shared_packs(history):
    about = choose(Memory(history.objects), "APP", "latest")
    return [f"APP/data/{about.name_of(one)}" for one in about.objects if one.sha256 in about.shared]


@pytest.mark.parametrize("continuous", [False, True])
def test_runs_with_a_metadata_key_continue_one_chain(history, continuous):
    history.keys = new_keys()
    names = [history.interval(writer := history.writer(continuous=continuous), "A", size=500) for _run in range(40)]
    manifest = writer.previous.manifests["A"]
    assert len(manifest.files) < 15
    assert not ends_chain(manifest, BackupOptions(), writer.previous)
    assert len(downloads(history, "A")) < 2 * compaction.FAN_IN
    history.restores(*names[::13])
    # Earlier releases must refuse the links, and not take them for damage.
    assert (json.loads(manifest.dump())["manifest"], Manifest.load(manifest.dump(), "").digest) == (2, manifest.digest)


def test_a_restore_downloads_only_its_own_frames(history):
    history.keys = new_keys()
    writer, streams = history.writer(), "ABCDEFGH"
    for _interval in range(6):
        history.interval(writer, streams, size=20_000)
    # As after a kill, and after the next run has compacted.
    for packs in (6, 1):
        for wanted in ("C", "AH", streams):
            assert sum(downloads(history, wanted)) < 1.6 * 6 * 20_000 * len(wanted)
        assert len(downloads(history, streams)) == 2 * packs
        history.interval(history.writer())


def test_a_store_without_ranges_sends_each_pack_once(history):
    writer, store = history.writer(), Memory(history.objects)
    for _interval in range(3):
        history.interval(writer, "AB", size=300_000)
    store.block_size = NO_RANGES
    assert len(downloads(history, "AB", store)) == 3


def test_the_requests_of_a_restore_are_concurrent(history):
    class Waiting(Memory):
        def part(self, key, span):
            if span and "/0-" not in key:
                together.wait(60)
            return super().part(key, span)

    writer, together = history.writer(), threading.Barrier(8)
    for _interval in range(9):
        history.interval(writer, "A", size=300_000)
    downloads(history, "A", Waiting(history.objects))


@pytest.mark.usefixtures("short")
def test_a_run_merges_its_own_packs_without_downloading_them(history):
    writer = history.writer()
    names = [history.interval(writer, "AB") for _interval in range(41)]
    assert [key for kind, key, _size in writer.store.log if kind == "get" and key in history.named("/data/")] == []
    assert len(downloads(history, "A")) <= 6
    history.restores(*names[::4])


@pytest.mark.parametrize("continuous", [False, True])
@pytest.mark.parametrize("compacted", [False, True])
def test_an_idle_stream_keeps_no_data_of_a_deleted_one(history, continuous, compacted):
    history.keys = new_keys()
    writer = history.writer()
    history.interval(writer, "AB")
    history.interval(writer, "B", size=500_000)
    if compacted:
        history.interval(writer := history.writer())
    history.interval(writer if continuous else history.writer(continuous=False), gone="B")
    history.prune()
    assert sum(map(len, history.objects.values())) < 10_000
    history.restores("latest")


@pytest.mark.parametrize("continuous", [False, True])
def test_full_packs_are_uploaded_before_the_commit(history, monkeypatch, continuous):
    monkeypatch.setattr(compaction, "target_size", lambda _total: 1000)
    writer = history.writer(continuous=continuous)
    history.interval(writer, "AB")
    for changed, size in (("AB", 20), ("AABA", 3000), ("AB", 20), ("BB", MIB + 9), ("A", 20)):
        writer = writer if continuous else history.writer(continuous=False)
        early, before = set(), set(history.objects)
        name = history.interval(writer, changed, size=size, meanwhile=lambda early=early: early.update(history.objects))
        assert any("/data/" in key for key in early - before) == (size > 20)
        history.restores(name)


@pytest.mark.parametrize("continuous", [False, True])
@pytest.mark.parametrize("arrives", [False, True])
def test_a_kill_at_any_write_of_a_compaction_with_object_lock(tmp_path, monkeypatch, continuous, arrives):
    def writer(**more):
        new = history.writer(**more)
        new._copies, new.store.delete = dataclasses.replace(new._copies, locks=locks), None
        return new

    monkeypatch.setattr(compaction, "FAN_IN", 2)
    for left in itertools.count():
        history = History(tmp_path)
        history.keys, locks = new_keys(), Locks(history.objects)
        names = [history.interval(writer(), "AB", size=300) for _run in range(3)]
        before = {key: one for key, one in history.objects.items() if "/data/" in key}
        (killed := writer(continuous=continuous)).store.fault = left, arrives
        try:
            history.interval(killed, "A")
            break
        except StoreError:
            history.restores("latest")
        read = history.restores(*names, history.interval(writer(), "B")).log
        assert before.items() <= history.objects.items()
        assert locks.unlocked(key for kind, key, _size in read if kind == "get" and "/data/" in key) == []
    assert left >= 4


@pytest.mark.usefixtures("short")
@pytest.mark.parametrize("running", [False, True])
def test_compaction_gives_a_stream_with_a_damaged_frame_a_full_backup(history, running):
    writer = history.writer()
    for _interval in range(20 if running else 3):
        before = history.interval(writer, "AB")
    key = shared_packs(history)[0] if running else history.named("/data/")[-1]
    history.objects[key] = history.objects[key][:-9] + bytes(9)
    after = history.interval(writer if running else history.writer())
    assert sorted(history.model[before][name] == history.model[after][name] for name in "AB") == [False, True]
    history.restores(after)


def test_no_changed_byte_of_a_pack_is_restored(history):
    history.interval(history.writer(), "AB")
    history.interval(history.writer(continuous=False), "A")
    (key,) = shared_packs(history)
    content, refused = history.objects[key], 0
    for at in range(len(content)):
        history.objects[key] = content[:at] + bytes([content[at] ^ 0x41]) + content[at + 1 :]
        try:
            history.restores("latest")
        except StoreError as exc:
            refused += exc.error == "backup_invalid"
    assert refused >= len(content) - 7  # gzip ignores its time stamp and some flags


def test_the_listings_of_a_prune_do_not_grow_with_the_journals(history):
    def listings(days):
        for _day in range(days):
            history.interval(history.writer(), "A")
            history.interval(history.writer(continuous=False), "A")
        repository, store = history.repository()
        with repository.retention.pruning(check=False):
            repository.retention.remove([])
        return sum(kind == "list" for kind, _key, _size in store.log)

    assert listings(2) == listings(8)
    choose(store := Memory(history.objects), "APP", "latest")
    assert len(store.log) <= 4


@pytest.mark.parametrize("step", [1, 7, 48, 1000])
def test_the_digest_of_a_linked_file_covers_all_of_it(step):
    def digest(content):
        hasher = LinkedHash()
        for at in range(0, len(content), step):
            hasher.update(content[at : at + step])
        return hasher.hexdigest()

    first = os.urandom(20) + link("0" * 64) + os.urandom(20)  # a message that looks like a link
    second = link(hashlib.sha256(first).hexdigest()) + b"more"
    whole = first + second
    assert [digest(first), digest(whole)] == [hashlib.sha256(one).hexdigest() for one in (first, second)]
    changed = (whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :] for at in range(len(whole)))
    assert digest(whole) not in map(digest, changed)


@pytest.mark.parametrize(
    ("full", "extra", "moments", "purged", "ends"),
    [
        (1000, 300, 500_000, False, False),
        (1000, 1001, 2, False, True),
        (0, 2, 100, False, False),
        (0, 2, 10_000, False, True),
        (1000, 0, 2, True, True),
    ],
)
def test_a_chain_ends_by_its_size(history, full, extra, moments, purged, ends):
    history.interval(writer := history.writer(), "A")
    base, options = writer.previous.manifests["A"], BackupOptions(chain_max=UNLIMITED)
    manifest = dataclasses.replace(
        base,
        files=(FileDigest("stream.tar.s2", full * MIB, ""), FileDigest("tail-00.s2", extra * MIB, "")),
        chain={"after": 9, "since": base.started_at, "moments": moments},
        state=base.state.replace(first_seq=10 if purged else 1),
    )
    assert (ends_chain(manifest, options, writer.previous), is_too_long(manifest, options, DIRECTORIES)) == (ends, ends)


@pytest.mark.parametrize("size", [600, 6000, 20_000])
def test_a_month_of_intervals_leaves_few_packs(size):
    """One every 5 s. Each byte is uploaded in a numbered pack, and then in shared ones."""
    packs, left, uploaded, total = {}, 30 * 17_280, 0, 0
    while left > 0:
        count = next(n for n in itertools.count(1) if compaction.numbered_are_due(n, n, n * size, total))
        packs[left] = merged = count * size + sum(map(packs.pop, compaction.to_merge(packs)))
        left, uploaded, total = left - count, uploaded + count * size + merged, total + count * size
    assert uploaded < (4 if size < 2000 else 3) * total
    assert len(packs) < 2 * compaction.FAN_IN + total / (4 * MIB)


def test_a_month_of_small_hourly_runs_merges_their_shared_packs_once():
    packs, uploaded = {}, 0
    for run in range(720):
        packs[run] = merged = 15_000 + sum(map(packs.pop, compaction.to_merge(packs)))
        uploaded += merged
    assert (uploaded < 2 * sum(packs.values()), len(packs) < 64) == (True, True)


def test_nightly_copies_of_a_directory_upload_little_twice():
    files, copied, base, size = [], set(), 10**9, 10**7 // 1000
    for interval in range(1, 30_001):
        kept = len(files) - count_to_join(files, size, base)
        files = [*files[:kept], sum(files[kept:]) + size]
        if interval % 1000 == 0:
            copied.update(zip(itertools.accumulate(files), files))
    assert sum(size for _end, size in copied) < 2.5 * sum(files)
