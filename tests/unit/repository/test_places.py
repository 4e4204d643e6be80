# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copies in a directory as a store: what no fault of a real server can show in a short time."""

from __future__ import annotations

import datetime
import hashlib
import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.retention import Keep
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote import marks
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.repository import StoreRepository
from ansible_collections.natsops.jetstream.plugins.module_utils._store.cloud import CloudStore
from ansible_collections.natsops.jetstream.plugins.module_utils._store.opening import open_store
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login, StoreError
from ansible_collections.natsops.jetstream.plugins.module_utils._store.store import Store, Stored

DAY = 86400
FIRST = datetime.datetime(2026, 1, 1, 2, tzinfo=datetime.timezone.utc)


def write(place: Path, content: bytes, age: float = 30 * DAY) -> dict[str, object]:
    """An object with data, written so many seconds ago."""
    digest = hashlib.sha256(content).hexdigest()
    path = place / "APP/data" / digest
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    moment = path.stat().st_mtime - age
    os.utime(path, (moment, moment))
    return {"sha256": digest, "size": len(content)}


def write_set(place: Path, day: int, *contents: bytes) -> str:
    """A set of that day of the year, with these objects."""
    moment = FIRST + datetime.timedelta(days=day)
    body = {
        "place": 1,
        "finished_at": moment.strftime("%Y-%m-%dT%H:%M:%SZ"),
        "complete": True,
        "recipients": [],
        "index": write(place, f"index of {day}".encode()),
        "objects": [write(place, one) for one in contents],
    }
    path = place / "APP/sets" / f"{moment:%Y%m%dT%H%M%SZ}.json"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(body), encoding="utf-8")
    return path.stem


@pytest.fixture
def store(tmp_path: Path) -> Store:
    (tmp_path / "place").mkdir()
    return open_store(str(tmp_path / "place"), Login(), brief=True)


def data(store: Store) -> int:
    return len(list(store.list("APP/data")))


def test_the_number_of_requests(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each set is read once. Removing takes one request for many objects; looking takes a few."""
    place = Path(store.place.prefix)
    for day in range(330):
        write_set(place, day, b"always the same", *(f"{day} {number}".encode() for number in range(5)))
    requests: list[str] = []

    def counted(name: str) -> None:
        real = getattr(CloudStore, name)

        def method(*args: Any, **more: Any) -> Any:
            requests.append(name)
            return real(*args, **more)

        monkeypatch.setattr(CloudStore, name, method)

    for name in ("read", "put", "delete", "list"):
        counted(name)
    done = StoreRepository(store, "APP").retention.prune(Keep(last=30), check=False)
    assert len(done.removed) == 300
    assert data(store) == 30 * 6 + 1
    assert requests.count("read") == 331
    assert requests.count("delete") <= 6
    assert requests.count("put") + requests.count("list") < 30


def test_what_is_gone_stops_no_removal(store: Store) -> None:
    place = Path(store.place.prefix)
    there = [f"APP/data/{write(place, content)['sha256']}" for content in (b"a", b"b")]
    store.delete([there[0], "APP/data/gone", there[1]])
    store.delete([])
    assert data(store) == 0


def test_what_killed_runs_left(store: Store) -> None:
    place = Path(store.place.prefix)
    for day in range(3):
        write_set(place, day, f"data of {day}".encode())
    write(place, b"a copy was killed a day ago", DAY)
    write(place, b"a copy was killed last month")
    mark = place / "APP/at-work/uses-1"
    mark.parent.mkdir()
    mark.write_bytes(b"at work\n")
    old = mark.stat().st_mtime - DAY
    os.utime(mark, (old, old))
    assert StoreRepository(store, "APP").retention.prune(Keep(last=3), check=False).freed == (
        len(b"a copy was killed last month"),
        False,
    )
    assert data(store) == 7


def test_files_of_other_people_stay(store: Store) -> None:
    """A directory on a NAS has more in it than the copies."""
    place = Path(store.place.prefix)
    write_set(place, 1, b"data")
    digest = "0" * 64
    foreign = ["docs/invoice #12", "APP/invoice #12", "APP/data/notes.txt", "APP/data/scan#3", "APP/at-work/plan.txt"]
    foreign += [f"OTHER/data/{digest}#1", f"APP/data/old/{digest}"]
    own = [f"data/{digest}#1", f"data/{digest}.0123abcd.age#2", "sets/20260101T020000Z.json#1", "parts/a.json#1"]
    paths = [place / name for name in (*foreign, *(f"APP/{name}" for name in own))]
    for path in paths:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(b"precious")
        os.utime(path, (path.stat().st_mtime - 30 * DAY,) * 2)
    StoreRepository(store, "APP").retention.prune(Keep(last=1), check=False)
    assert [str(path.relative_to(place)) for path in paths if path.exists()] == foreign


def test_a_run_that_stood_still_gives_up(store: Store) -> None:
    place = Path(store.place.prefix)
    with marks.using(store, "APP") as mark:
        assert mark is not None
        (path,) = (place / "APP/at-work").iterdir()
        assert marks.USES in marks.Mark(store, "APP", marks.REMOVES).renew()
        mark._renewed = datetime.datetime.fromtimestamp(path.stat().st_mtime - DAY, datetime.timezone.utc)
        with pytest.raises(StoreError, match="stalled") as caught:
            mark.renew()
        assert caught.value.error == "lock_lost"


def test_a_list_that_lags_behind(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    write_set(Path(store.place.prefix), 1, b"data")
    write_set(Path(store.place.prefix), 2, b"more data")
    monkeypatch.setattr(marks, "_LAG", 0.1)
    real = CloudStore.list

    def lagging(self: CloudStore, prefix: str) -> Iterator[Stored]:
        now = datetime.datetime.now(datetime.timezone.utc)
        return (one for one in real(self, prefix) if now - one.modified > datetime.timedelta(hours=1))

    for old in (Path(store.place.prefix) / "APP/sets").iterdir():
        os.utime(old, (old.stat().st_mtime - DAY,) * 2)
    monkeypatch.setattr(CloudStore, "list", lagging)
    before = sorted(Path(store.place.prefix).rglob("*.json"))
    with pytest.raises(StoreError, match="listing is stale"):
        StoreRepository(store, "APP").retention.prune(Keep(last=1), check=False)
    assert sorted(Path(store.place.prefix).rglob("*.json")) == before
