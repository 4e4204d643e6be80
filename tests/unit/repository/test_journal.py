# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The journal of a continuous backup in a store. A model keeps the bytes that each point must return."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import datetime
import gzip
import os
import random
import re
import tempfile
import tracemalloc
from pathlib import Path

import pyrage
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import LockedError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.held import Record
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.set_file import (
    Member,
    SetFile,
    Vanished,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.sets import in_ns, parse_moment
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import load_manifest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote import (
    batch,
    coding,
    compaction,
    frames,
    journal,
    layout,
    marks,
    pack_reader,
    points,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.prune import remove_for_others
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.records import (
    PrivateRecords,
    rekey_records,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.rekey import rekey
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.repository import StoreRepository
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.sending import CopyOptions
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.sets import Source, choose
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.writer import Increment
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.writer import BEGIN
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import (
    MissingObjectError,
    StoreError,
    parse_place,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._store.store import Store, Stored

from .makers import write_set
from .test_held_record import entry

LINK = re.compile(rb"(?s)\xfe\x2c\x00\x00natsops-link.{32}")
WRITTEN = parse_moment("20260101T000000Z")


class Memory(Store):
    """Logs its requests. `fault`: after how many writes one fails, and whether that one takes effect."""

    def __init__(self, objects):
        super().__init__(parse_place("s3://bucket"))
        self.objects, self.log, self.fault = objects, [], None
        self.block_size = 1

    def put(self, key, chunks, _size):
        content, fails, arrives = b"".join(chunks), False, True
        self.log.append(("put", key, len(content)))
        if self.fault and "at-work" not in key:
            left, effect = self.fault
            self.fault, fails, arrives = (left - 1, effect) if left else None, not left, left or effect
        if arrives:
            self.objects[key] = content
        if fails:
            raise StoreError("no response", error="store_unreachable")

    def create(self, key, content):
        return key not in self.objects and not self.put(key, [content], 0)

    def size(self, key):
        if key not in self.objects:
            raise MissingObjectError(key)
        return len(self.objects[key])

    def chunks(self, key, size):
        self.log.append(("get", key, size))
        yield self.objects[key]

    def part(self, key, span):
        if span:
            self.log.append(("get", key, len(span)))
            yield self.objects[key][span.start : min(span.stop, self.size(key))]

    def list(self, prefix):
        found = [(key, one) for key, one in self.objects.copy().items() if key.startswith(f"{prefix}/")]
        self.log.append(("list", prefix, len(found)))
        return (Stored(key, len(one), WRITTEN, str(hash(one))) for key, one in found)

    def delete(self, keys):
        for key in keys:
            self.objects.pop(key, None)


class History:
    """The jobs of one repository. `model`: the data of each stream in each set."""

    def __init__(self, home):
        self.home, self.objects, self.model, self.keys = home, {}, {}, []
        self.opened = contextlib.ExitStack()
        self.clock = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)

    def repository(self):
        store = Memory(self.objects)
        store.temp_path = tempfile.mkdtemp(dir=self.home)
        public = [str(key.to_public()) for key in self.keys]
        options = CopyOptions(public[:1], 2, metadata_recipients=public[1:])
        repository = StoreRepository(store, "APP", lambda: self.keys[-1:], options)
        return self.opened.enter_context(repository.staging()), store

    def writer(self, *, continuous=True):
        repository, store = self.repository()
        writer = repository.writer(check=False, continuous=continuous)
        writer.store = store
        return writer

    def interval(self, writer, changed=(), *, full=(), gone=(), size=20, meanwhile=lambda: None):
        """Back up as a run does. A stream that is named twice is taken twice."""
        self.clock += datetime.timedelta(seconds=10)
        name, now = self.clock.strftime("%Y%m%dT%H%M%SZ"), self.clock.strftime("%Y-%m-%dT%H:%M:%SZ")
        with writer.turn(lambda: False):
            last, previous = writer.newest(), writer.previous
            before = self.model[last.name] if last else {}
            data, manifests = dict(before), dict(previous.manifests)
            for stream in (*changed, *full, *(before.keys() - previous.files.keys())):
                new, stage = os.urandom(size), Path(self.home, os.urandom(8).hex())
                if stream in full or stream not in previous.files:
                    stage = write_set(stage, name, {stream: new}) / stream
                    data[stream], manifests[stream] = new, load_manifest(str(stage))
                else:
                    base, chain = previous.manifests[stream], {"after": 1, "since": now, "moments": 1, "last_at": 0}
                    data[stream] = before[stream] + new
                    manifests[stream] = previous.extend(
                        previous.described("", base),
                        Increment(len(BEGIN) + size, BEGIN + new),
                        str(stage),
                        lambda files, base=base, chain=chain: dataclasses.replace(base, files=files, chain=chain),
                    )
                if stage.exists():
                    writer.add(str(stage))
            data = {stream: one for stream, one in data.items() if stream not in gone}
            members = {stream: Member("current", manifests[stream].digest, current_at=now) for stream in data}
            about = SetFile("APP", now, True, members, now, vanished={one: Vanished(last.name, now) for one in gone})
            meanwhile()
            if last and data == before and not writer.needs_new_set():
                writer.confirm(last, dataclasses.replace(about, finished_at=last.finished_at))
                return last.name
            self.model[name] = data
            writer.commit("", name, about)
        return name

    def restores(self, *names):
        store = Memory(self.objects)
        for name in names:
            source = Source(store, "APP", choose(store, "APP", name), self.keys[:1])
            assert source.index().streams.keys() == self.model[source.about.name].keys()
            for stream, files in source.index().streams.items():
                parts = [LINK.sub(b"", source.read(one).removeprefix(BEGIN)) for one in files]
                assert b"".join(parts[1:-1]) == self.model[source.about.name][stream]
        return store

    def around(self, name):
        found = self.repository()[0].history
        return [one.about.name for one in (found.before(in_ns(name), []), next(found.after(in_ns(name))))]

    def listed(self):
        return layout.set_names(Memory(self.objects), "APP")

    def prune(self, keep=1):
        retention = self.repository()[0].retention
        with retention.pruning(check=False) as facts:
            retention.remove([one for one in facts.sets[:-keep] if one.name not in facts.held])

    def named(self, part):
        return [key for key in self.objects if "/journal/" in key and part in key]


@pytest.fixture
def history(tmp_path):
    return History(tmp_path)


@pytest.fixture
def short(monkeypatch):
    for module in (journal, points):
        monkeypatch.setattr(module, "SEGMENT", 8)
    monkeypatch.setattr(compaction, "MOST_NUMBERED", 5)
    monkeypatch.setattr(compaction, "FAN_IN", 3)


def new_keys():
    return [pyrage.x25519.Identity.generate() for _key in range(2)]


def test_the_cost_follows_the_changes(history, monkeypatch):
    # On a slow machine, a timer would renew the mark and add requests.
    monkeypatch.setitem(marks._LIFE, marks.FOLLOWS, marks._LIFE[marks.USES])
    writer, streams = history.writer(), [f"S{number}" for number in range(200)]
    log = writer.store.log
    history.interval(writer, streams)
    assert sum(kind == "put" for kind, _key, _size in log) <= 8
    for changed in [streams[:1], streams, [], streams[:1]]:
        log.clear()
        history.interval(writer, changed)
        assert [kind for kind, _key, _size in log] == ["get", "put", "put"][: 2 + bool(changed)]
        assert sum(size for _kind, _key, size in log) < 2000 + 400 * len(changed)
    reads = collections.Counter(key for _kind, key, _size in history.restores("latest").log)
    assert [reads[key] for key in history.named("/data/")] == [1] * 4


@pytest.mark.usefixtures("short")
def test_a_long_journal_is_one_set_and_finds_each_time(history):
    writer = history.writer()
    names = [history.interval(writer, "A" if number % 4 < 3 else "") for number in range(60)]
    names.append(history.interval(successor := history.writer(), "A"))
    assert len(successor.store.log) < 60
    assert history.listed() == names[-1:]
    history.restores(*names)
    names = sorted(set(names))
    for name, after in zip(names, names[1:]):
        assert history.around(name) == [name, after]


@pytest.mark.usefixtures("short")
@pytest.mark.parametrize("seed", range(int(os.environ.get("JOURNAL_SEEDS", "2"))))
def test_failures_other_writers_and_prunes(history, seed):
    draw = random.Random(seed)
    history.keys = new_keys() if seed % 2 else []
    writer = history.writer()
    kept = [history.interval(writer, "ABCD")]
    for _step in range(60):
        what, changed = draw.randrange(16), draw.choices("ABCD", k=draw.randrange(4))
        if what == 0:
            writer = history.writer()
        elif what < 3:
            history.prune(what)
            kept = [name for name in kept if name >= layout.read_set(writer.store, "APP", history.listed()[0]).first]
        job = history.writer(continuous=False) if what == 3 else writer
        job.store.fault = (draw.randrange(4), draw.random() < 0.5) if draw.random() < 0.2 else None
        more = {4: {"gone": "D"}, 5: {"full": "B"}, 6: {"full": "C", "size": 1100_000}}.get(what, {})
        try:
            kept.append(history.interval(job, changed, **more))
        except StoreError as exc:
            if exc.error != "store_unreachable":
                raise
        history.restores("latest", *draw.sample(kept, min(len(kept), 1)))
    history.restores(*kept)
    assert all(map(layout.is_own, history.objects))
    history.interval(history.writer(continuous=False), full="ABCD")
    history.prune()
    assert [key for key in history.objects if "journal" in key] == []


def test_a_backup_fences_the_interval_that_is_under_way(history):
    writer = history.writer()
    history.interval(writer, "A")
    with pytest.raises(LockedError):
        history.interval(writer, "A", meanwhile=lambda: history.interval(history.writer(continuous=False), "A"))
    history.interval(writer, "A")
    assert len(history.listed()) == 3
    history.restores(*history.listed())


def test_a_lost_stream_ends_a_journal_and_a_held_point_keeps_it(history):
    writer = history.writer()
    held, last, after = (history.interval(writer, "AB", gone=gone) for gone in ("", "", "B"))
    assert history.listed() == [last, after]
    assert layout.read_set(writer.store, "APP", after).needs == (last,)
    Record(history.repository()[0], "APP", "C1").write(entry(set=held))
    for _time in range(2):
        history.prune()
    history.restores(held, last, after)


def test_a_hold_ends_when_its_record_is_deleted_by_hand(history):
    old, new = (history.interval(history.writer(continuous=False), "A") for _night in range(2))
    record = Record(history.repository()[0], "APP", "C1")
    for stream in "AB":
        record.write(entry(set=old, stream=stream))
    for stream, left in (("A", [old, new]), ("B", [new])):
        del history.objects[record.file(stream).removeprefix("s3://bucket/")]
        history.prune()
        assert history.listed() == left


@pytest.mark.parametrize("kind", ["/data/", "/sets/"])
@pytest.mark.parametrize("harm", ["lost", "cut", "changed"])
@pytest.mark.parametrize("position", [-1, -2])
def test_late_damage_spares_earlier_points(history, kind, harm, position):
    writer = history.writer()
    names = [history.interval(writer, "AB") for _point in range(8)]
    key = history.named(kind)[position]
    content = history.objects.pop(key)
    if harm != "lost":
        history.objects[key] = content[:20] if harm == "cut" else content[:-20] + bytes(8) + content[-12:]
    history.restores(*names[:position])
    assert history.around(names[2])[0] == names[2]
    if (kind, position) == ("/sets/", -2):
        history.restores(names[-1])  # its entry supersedes the damaged one
    # Without its entry, the last interval was never committed.
    elif (kind, harm, position) != ("/sets/", "lost", -1):
        with pytest.raises(StoreError, match="earlier point in time") as caught:
            history.restores("latest")
        assert caught.value.error == "backup_invalid"
    if (kind, harm) != ("/data/", "changed"):  # only a check finds that
        after = history.interval(history.writer(), "A")
        assert history.model[after].keys() == {"A", "B"}
        history.restores(after, *names[:position])


@pytest.mark.usefixtures("short")
@pytest.mark.parametrize("encrypted", [False, True])
def test_a_rekey_covers_every_point_and_survives_a_failure(history, encrypted):
    old = history.keys = new_keys() if encrypted else []
    writer, names = history.writer(), []
    for _journal in range(2):
        names.append(history.interval(history.writer(continuous=False), "AB"))
        names += [history.interval(writer, "AC") for _point in range(10)]
    history.repository()[0].records.write("held", "A", b"record")
    store, new = Memory(history.objects), new_keys()
    keys = {"recipients": [str(new[0].to_public())], "metadata_recipients": [str(new[1].to_public())]}
    store.fault = 12, False
    with pytest.raises(StoreError):
        rekey(store, "APP", **keys, identities=old, parallel=1, check=False)
    history.restores(*names)
    for sets in (4, 0):
        done = rekey(store, "APP", **keys, identities=old, parallel=2, check=False)
        assert (len(done.sets), done.failure, bool(remove_for_others(store, "APP", **keys)[0])) == (
            sets,
            None,
            bool(sets),
        )
    history.keys = new
    history.restores(*names, history.interval(history.writer(), "A"))
    assert history.repository()[0].records.read("held", "A") == b"record"
    for key, content in history.objects.items():
        if "/data/" in key or "/journal/" in key:
            parts = [content[content.index(b"age-enc") :]]
            if frames.is_framed(content):
                parts = [one.content for _name, own in pack_reader.all_frames(store, key, len(content)) for one in own]
            for part in parts:
                pyrage.decrypt(part, new[:1])


def test_the_cluster_state_gets_the_keys_of_the_account_once():
    store, keys = Memory({}), new_keys()
    public = [str(key.to_public()) for key in keys]
    records = PrivateRecords(store, ".cluster", lambda: public[:1], lambda: keys[1:])
    records.write("state", "latest", b"state")
    rekey_records(store, "APP", public, keys)
    before = dict(store.objects)
    rekey_records(store, "APP", public, keys)
    rekey_records(store, f"APP/safety/{'0' * 32}", public[:1], keys)
    assert (store.objects, records.read("state", "latest")) == (before, b"state")


def test_the_memory_of_a_restore_is_bounded(history):
    writer = history.writer()
    for _point in range(8):
        history.interval(writer, "ABCDEFGHIJKLMNOP", size=500_000)
        history.model = dict([history.model.popitem()])
    tracemalloc.start()
    try:
        history.restores("latest")
        assert tracemalloc.get_traced_memory()[1] < 56 << 20
    finally:
        tracemalloc.stop()


def test_a_chain_in_too_many_packs_ends(history, monkeypatch):
    monkeypatch.setattr(f"{batch.__package__}.previous._MOST_PACKS", 4)
    writer = history.writer()
    for changed in ("AB", "AB", "A", "A", "A"):
        history.interval(writer, changed)
    assert [writer.previous.is_scattered(writer.previous.manifests[name]) for name in "AB"] == [True, False]


def test_decompression_is_bounded():
    zeros = gzip.compress(bytes(8 << 20))
    assert list(map(len, coding.decompressed([zeros], "it"))) == [1 << 20] * 8
    for chunks, most in (([zeros], 1 << 20), ([zeros[:-1]], 1 << 30), ([zeros, b"x"], 1 << 30)):
        with pytest.raises(StoreError, match="damaged"):
            list(coding.decompressed(chunks, "it", most))


@pytest.mark.parametrize("keep", [1, 2])
def test_damage_at_the_end_of_a_closed_journal_stops_no_prune(history, keep):
    writer = history.writer()
    names = [history.interval(writer, "AB") for _point in range(3)]
    last = history.named("/sets/")[-1]
    nightly = history.interval(history.writer(continuous=False), "A")
    history.objects[last] = b"damaged"
    with history.repository()[0].retention.pruning(check=True) as facts:
        assert list(facts.damaged) == names[-1:]
    history.prune(keep)
    assert history.listed() == [names[-1], nightly][-keep:]
    history.restores(nightly, *(names[:-1] if keep == 2 else ()))


def test_a_rekey_names_a_record_that_keeps_its_old_keys(history):
    history.keys, new, other = new_keys(), new_keys(), new_keys()
    history.interval(history.writer(continuous=False), "A")
    store, public = Memory(history.objects), [str(new[0].to_public())]
    PrivateRecords(store, "APP", lambda: public, list).write("held", "new", b"record")
    records = PrivateRecords(store, "APP", lambda: [str(other[0].to_public())], lambda: new)
    records.write("held", "A", b"record")
    failure = rekey(store, "APP", public, history.keys, parallel=1, check=False).failure
    assert (failure.error, records.location("held", "A") in failure.message) == ("wrong_key", True)
    for check, changed in ((True, 1), (False, 1), (False, 0)):
        done = rekey(store, "APP", public, other, parallel=1, check=check)
        assert (done.failure, done.records) == (None, changed)
    assert records.read("held", "A") == b"record"
