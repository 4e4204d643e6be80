# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An object store whose owner means harm."""

from __future__ import annotations

import datetime
import itertools
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._store.jetstream import Entry, NatsStore
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError


def test_an_object_larger_than_it_says(monkeypatch: pytest.MonkeyPatch) -> None:
    """Small objects are read into memory."""
    now = datetime.datetime.now(datetime.timezone.utc)
    store: Any = NatsStore.__new__(NatsStore)
    store.place = "nats-object://backups"
    monkeypatch.setattr(NatsStore, "_there", lambda _self, key: Entry(key, "x", 10, 1 << 40, "", 1, now))
    monkeypatch.setattr(NatsStore, "_content", lambda _self, _entry: itertools.repeat(b"12345", 1000))
    found = store.chunks("evidence.json", 10)
    assert [next(found), next(found)] == [b"12345"] * 2
    with pytest.raises(StoreError, match="damaged"):
        next(found)
