# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What readers, writers and prunes make of a journal with earlier chains, lost objects and missing locks."""

from __future__ import annotations

import dataclasses
import datetime
import itertools
import json

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote import compaction, layout
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.journal import Entry
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError

from .test_journal import History, Memory, history, new_keys, short  # noqa: F401  fixtures  # pylint: disable=unused-import

# ruff: noqa: F811


def chains(history):
    repository, store = history.repository()
    return {source.about.name: "".join(own) for source, own in repository.history.chains(history.listed())}, store


def first_journal(history):
    return next(iter(layout.Catalog(Memory(history.objects), "APP").journals.values()))


def as_release_1_2(history):
    journal = first_journal(history)
    for entry in journal.intact(range(journal.end + 1)):
        public = {key: value for key, value in entry.public.items() if key not in ("members", "removal")}
        history.objects[journal.key(entry.number)] = Entry(entry.number, public, entry.content).dump()


def damaged(history):
    with history.repository()[0].retention.pruning(check=True) as facts:
        return list(facts.damaged)


def test_earlier_chains_are_found_without_reading_every_entry(history):
    writer = history.writer()
    names = [history.interval(writer, "AB", full={70: "A", 222: "B"}.get(number, "")) for number in range(300)]
    as_release_1_2(history)
    found, store = chains(history)
    assert found == {names[69]: "A", names[221]: "B", names[-1]: "AB"}
    assert sum(kind == "get" for kind, _key, _size in store.log) < 50


def test_a_stream_that_came_and_went_within_a_journal_is_found(history, monkeypatch):
    writer = history.writer()
    monkeypatch.setattr(type(writer), "_needed", lambda *_: set())  # as if its loss was accepted
    names = [history.interval(writer, "AB" if n == 3 else "A", gone="B" if n == 5 else "") for n in range(20)]
    names.append(history.interval(history.writer(), "A"))
    assert chains(history)[0] == {names[4]: "B", names[-1]: "A"}


@pytest.mark.usefixtures("short")
@pytest.mark.parametrize("old", [False, True])
def test_a_point_after_a_lost_entry_is_exact_or_refused(history, monkeypatch, old):
    if old:
        monkeypatch.setattr(compaction, "MOST_NUMBERED", 100)  # that release never compacts
    writer, steps = history.writer(), ["AB", "A", "AB", "", "AB", "C", "A", "ABC", "A", "B", "ABC", "ABC"]
    names = [history.interval(writer, changed) for changed in steps]
    if old:
        as_release_1_2(history)
    opened = set()
    for lost, key in enumerate(history.named("/sets/")[:-1]):
        content = history.objects.pop(key)
        for number in range(lost + 1, len(names)):
            try:
                history.restores(names[number])
                opened.add((lost, number))
            except StoreError as exc:
                assert key in exc.message  # noqa: PT017 - either outcome can be right
        assert first_journal(history).lost_entries() == [lost]
        history.objects[key] = content
    assert opened >= {(1, 2), (0, 8), (8, 11), (9, 10), *(() if old else [(1, 6)])}


def test_a_deleted_journal_costs_a_run_one_request(history):
    history.interval(history.writer(), "A")
    folder = first_journal(history).folder.rpartition("/")[0]
    history.interval(history.writer(continuous=False), "A")
    markers = {key: b"" for key in history.objects if key.endswith(".journal")}
    history.prune()
    history.objects.update(markers)  # they stay while chains of release 1.2.0 need their packs
    history.interval(writer := history.writer(continuous=False), "A")
    assert writer.store.log.count(("list", folder, 0)) == 1


def test_a_lost_fence_is_no_damage(history):
    names = [history.interval(history.writer(), "A") for _run in range(2)]
    del history.objects[first_journal(history).key(1)]
    assert first_journal(history).lost_entries() == []
    history.restores(*names)


@pytest.mark.parametrize("closed", [False, True])
@pytest.mark.parametrize("wrong", [{"keys": "0" * 8}, {"known": 900}, {"known": 1}, {"last": "20200101T000000Z"}])
def test_a_head_with_a_wrong_value_hides_no_point(history, closed, wrong):
    writer = history.writer()
    names = [history.interval(writer, "A") for _point in range(4)]
    if closed:
        history.interval(history.writer(continuous=False), "A")
    listed, key = history.listed(), f"APP/sets/{names[0]}.json"
    history.objects[key] = json.dumps(json.loads(history.objects[key]) | wrong).encode()
    history.prune(2)
    assert history.listed() == listed
    history.restores(*names)


def test_a_prune_that_is_killed_leaves_only_points_that_restore(history, monkeypatch):
    writer = history.writer()
    for _point in range(4):
        history.interval(writer, "A")
    last, before, states = history.interval(history.writer(continuous=False), full="A"), dict(history.objects), []
    with monkeypatch.context() as patch:
        delete = Memory.delete
        patch.setattr(Memory, "delete", lambda self, keys: [(delete(self, [key]), states.append(key)) for key in keys])
        history.prune()
    for count in range(1, len(states)):
        history.objects = {key: one for key, one in before.items() if key not in states[:count]}
        history.restores(*history.listed())
        history.prune()
        assert (history.listed(), [key for key in history.objects if "journal" in key]) == ([last], [])


def test_the_remains_of_a_prune_of_release_1_2_are_damaged_and_go(history):
    writer = history.writer()
    names = [history.interval(writer, "A") for _point in range(3)]
    history.interval(history.writer(continuous=False), full="A")
    for key in (f"APP/sets/{names[0]}.json", history.named("/data/")[0]):
        del history.objects[key]
    history.interval(history.writer(continuous=False), "A")
    assert damaged(history) == names[-1:]
    history.prune(2)
    assert (damaged(history), history.named("")) == ([], [])


@pytest.mark.parametrize("what", ["set", "base"])
def test_a_prune_keeps_the_data_of_a_set_that_has_lost_its_list(history, what):
    history.interval(history.writer(continuous=False), "AB")
    writer = history.writer(continuous=what == "base")
    *_earlier, name = (history.interval(writer, "A") for _point in range(3 if what == "base" else 1))
    last = history.interval(history.writer(continuous=False), full="AB")
    key = first_journal(history).key(0) if what == "base" else f"APP/sets/{name}.json"
    content, history.objects[key] = history.objects[key], b"{"
    assert damaged(history) == [name]
    history.prune(2)
    history.objects[key] = content  # as from an earlier version
    history.restores(name, last)
    history.objects[key] = b"{"
    history.prune()
    assert history.listed() == [last]


def test_a_damaged_encryption_header_does_not_block_backups(history):
    history.keys = new_keys()
    history.interval(history.writer(continuous=False), "A")
    about = layout.read_set(Memory(history.objects), "APP", history.interval(history.writer(continuous=False), "A"))
    key = f"APP/data/{about.name_of(about.index)}"
    history.objects[key] = history.objects[key].replace(b"X25519", b"X25518")
    with (writer := history.writer(continuous=False)).turn(lambda: False):
        assert [note.cause for note in writer.prepare()] == ["set_unusable"]


class KilledError(Exception):
    pass


class Locks:
    """Locks the present version of an object, and dies after `left` requests."""

    now = datetime.datetime.now(datetime.UTC)
    until = now + datetime.timedelta(days=1)

    def __init__(self, objects):
        self.objects, self.held, self.left = objects, {}, -1

    def require(self):
        pass

    advance = require

    def hold(self, keys, _write=None):
        for key in keys:
            self.left -= 1
            if self.left == -1:
                raise KilledError
            self.held[key] = self.objects[key]
        return []

    try_hold = hold

    def locked_until(self, key):
        locked = self.held.get(key) == self.objects[key]
        return self.until if locked else datetime.datetime.min.replace(tzinfo=datetime.UTC)

    def unlocked(self, keys):
        return [key for key in keys if self.locked_until(key) < self.now]


@pytest.mark.parametrize("continuous", [False, True])
def test_a_kill_at_any_lock_leaves_no_committed_data_unlocked(tmp_path, continuous):
    def writer(*, continuous):
        new = history.writer(continuous=continuous)
        new._copies = dataclasses.replace(new._copies, locks=locks)
        return new

    def data():
        return {
            key for kind, key, _size in history.restores(*history.listed()).log if kind == "get" and "/data/" in key
        }

    for left in itertools.count():
        history = History(tmp_path)
        locks = Locks(history.objects)
        locks.left = left
        try:
            first = writer(continuous=True)
            for more in ({}, {}, {"full": "B", "size": 1100_000}):
                history.interval(first, "A", **more)
            history.interval(writer(continuous=False), "A")
            break
        except KilledError:
            assert locks.unlocked(data()) == []
        history.interval(writer(continuous=continuous), "A")
        assert (
            locks.unlocked([*data(), *(key for key, one in history.objects.items() if "/sets/" in key and one)]) == []
        )
    assert left > 10
