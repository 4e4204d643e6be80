# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What it costs to read the merge logs of many streams, and what a failing store makes of them."""

import dataclasses
from unittest import mock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import merge_log
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError

RECORD = merge_log.MergeRecord("target", at=30, previous=1, last_seq=5, created=10, started=20)


def test_a_copy_lists_each_side_once(tmp_path):
    streams = [f"S{number}" for number in range(20)]
    for stream in streams:
        merge_log.in_account(str(tmp_path / "a")).of(stream).add([RECORD])
    source, target = (merge_log.in_account(str(tmp_path / name)) for name in "ab")
    source.records, target.records = mock.Mock(wraps=source.records), mock.Mock(wraps=target.records)
    assert all(source.of(stream).copy_to(target, check=False) for stream in streams)
    assert (source.records.names.call_count, target.records.names.call_count) == (1, 1)
    (copied,) = merge_log.in_account(str(tmp_path / "b")).merges("S7")
    assert vars(copied) == vars(RECORD)


def test_a_copy_stores_each_merge_once(tmp_path):
    source, target = (str(tmp_path / name) for name in "ab")
    records = [dataclasses.replace(RECORD, at=at) for at in range(30, 40)]
    for record in records:
        merge_log.in_account(source).of("S").add([record])
        runs = [merge_log.in_account(source).of("S").copy_to(merge_log.in_account(target), check=False) for _ in "12"]
        assert runs == [True, False]
    assert merge_log.in_account(target).merges("S") == records
    assert [len(merge_log.parse(one.read_bytes(), "")) for one in (tmp_path / "b/merges").iterdir()] == [1] * 10


def test_an_outage_is_not_an_empty_log():
    records = mock.Mock()
    records.names.side_effect = [StoreError("", error=one) for one in ("store_denied", "store_unreachable")]
    assert merge_log.MergeLogs(records).merges("S") == []
    with pytest.raises(StoreError):
        merge_log.MergeLogs(records).merges("S")
