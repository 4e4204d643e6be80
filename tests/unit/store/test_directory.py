# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A directory as a place for copies."""

from __future__ import annotations

import datetime
import os
import subprocess
import sys
import time
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._store.cloud import CloudStore
from ansible_collections.natsops.jetstream.plugins.module_utils._store.errors import StoreError
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login, parse_place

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
    with pytest.raises(StoreError, match=f"large ends at byte {len(data)} of {len(data) + 1}: it is damaged"):
        list(store.chunks("large", len(data) + 1))
