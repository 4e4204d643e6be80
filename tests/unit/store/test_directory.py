# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A directory as a place for copies."""

from __future__ import annotations

import contextlib
import datetime
import os
import subprocess
import sys
import time
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._store import directory
from ansible_collections.natsops.jetstream.plugins.module_utils._store.cloud import CloudStore
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login, StoreError, parse_place

from unit.mentions import Mentions

KILLED = """
import os, sys, obstore
from obstore.store import LocalStore
def chunks():
    yield b"x" * 6_000_000
    yield b"x" * 6_000_000
    os.kill(os.getpid(), 9)
obstore.put(LocalStore(sys.argv[1], mkdir=True), "APP/data/one", chunks(), chunk_size=5_242_880)
"""


def test_parts_of_killed_writers_are_removed_after_some_days(tmp_path: Path) -> None:
    subprocess.run([sys.executable, "-c", KILLED, str(tmp_path)], check=False, capture_output=True)
    (left,) = [one for one in tmp_path.rglob("*") if one.is_file()]
    store = CloudStore(parse_place(f"file://{tmp_path}"), Login())
    store.put("APP/data/two", [b"two"], 3)
    week = datetime.timedelta(days=7)
    store.clear("APP", lambda _key: True, week)
    assert left.exists()
    for path in (left, tmp_path / "APP/data/two"):
        os.utime(path, (time.time() - 8 * 86400,) * 2)
    store.clear("APP", lambda _key: True, week)
    assert [one.name for one in tmp_path.rglob("*") if one.is_file()] == ["two"]


def test_a_large_object_comes_back_in_parts_and_a_short_one_is_damaged(tmp_path: Path) -> None:
    store, data = CloudStore(parse_place(f"file://{tmp_path}"), Login()), os.urandom(9 << 20)
    store.put("large", [data], len(data))
    assert b"".join(store.chunks("large", len(data))) == data
    with pytest.raises(StoreError, match=rf"large .*damaged.*byte {len(data)} of {len(data) + 1}"):
        list(store.chunks("large", len(data) + 1))


def test_a_file_is_on_the_disk_before_it_has_its_name(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """And its name is, before the next file begins. So a set is never on the disk without its data."""
    synced = []

    def fsync(descriptor: int) -> None:
        path = os.path.relpath(os.readlink(f"/proc/self/fd/{descriptor}"), tmp_path).partition("#")[0]
        synced.append((path, sorted(one.name for one in tmp_path.rglob("[ab]"))))

    monkeypatch.setattr(os, "fsync", fsync)
    store = CloudStore(parse_place(f"file://{tmp_path}/new"), Login())
    store.put("data/a", [b"data"], 4)
    assert store.create("b", b"set")
    assert synced == [
        (".", []),
        ("new", []),
        ("new/data/a", []),
        ("new/data", ["a"]),
        ("new/b", ["a"]),
        ("new", ["a", "b"]),
    ]
    assert (store.create("b", b"other"), store.read("b")) == (False, b"set")


@pytest.mark.parametrize(
    ("mounted", "words"),
    [
        ("", r"/mnt/my nas .*not mounted"),
        ("nas:/copies /mnt/my\\040nas nfs4 rw 0 0\ntmpfs /mnt/my\\040nas/nats tmpfs rw 0 0", "in memory"),
        ("tmpfs /mnt/my\\040nas tmpfs rw 0 0\nnas:/copies /mnt/my\\040nas nfs4 rw 0 0", None),
    ],
)
def test_mounts(mounted: str, words: str | None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    tables = {
        "MOUNTED": f"/dev/vda / ext4 rw 0 0\ntmpfs /mnt/my tmpfs rw 0 0\n{mounted}\n",
        "TO_MOUNT": "#nas:/ /mnt/my\\040nas/nats nfs\nvdb none swap\nnas:/copies /mnt/my\\040nas/ nfs nofail\n",
    }
    for name, text in tables.items():
        (tmp_path / name).write_text(text)
        monkeypatch.setattr(directory, name, str(tmp_path / name))
    with pytest.raises(StoreError, match=words) if words else contextlib.nullcontext():
        directory.require_lasting(parse_place("/mnt/my nas/nats"))


def test_an_address_may_have_a_space_as_browsers_write_it(tmp_path: Path) -> None:
    address = f"file://{tmp_path}/my%20nas/a%2Fb/100%"
    store = CloudStore(parse_place(address), Login())
    store.put("key", [b"data"], 4)
    assert (tmp_path / "my nas" / "a%2Fb" / "100%" / "key").read_bytes() == store.read("key") == b"data"
    assert (str(store.place), store.place.doubts) == (address, ())


def test_a_directory_with_a_percent_sign_in_its_name_still_opens(tmp_path: Path) -> None:
    address = f"file://{tmp_path}/my%20nas/nats"
    CloudStore(parse_place(f"{tmp_path}/my%20nas/nats"), Login()).put("key", [b"data"], 4)
    assert parse_place(address).doubts == ()
    (tmp_path / "my nas" / "nats").mkdir(parents=True)
    assert CloudStore(parse_place(address), Login()).read("key") == b"data"
    assert parse_place(address).doubts[0] == Mentions(f"{tmp_path}/my nas,", "percent-encoding")
