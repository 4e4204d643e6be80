# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster's records in an object store."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared.cluster_records import ClusterRecords
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError


def test_the_error_names_only_the_damaged_record_for_deletion(tmp_path, monkeypatch):
    monkeypatch.setattr(ClusterRecords, "_recipients", lambda _self: ())
    records = ClusterRecords(tmp_path.as_uri(), {"store": None})
    records.save(given_up=["APP > DAMAGED"])
    (damaged,) = [path for path in tmp_path.rglob("*") if path.is_file()]
    records.save(given_up=["APP > KEPT"])
    damaged.write_bytes(damaged.read_bytes()[:-5])
    with pytest.raises(StoreError) as caught:
        records.summary()
    assert caught.value.error == "backup_invalid"
    assert str(damaged) in caught.value.message
    damaged.unlink()
    assert records.summary()["given_up"] == ["APP > KEPT"]
