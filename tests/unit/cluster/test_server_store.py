# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A wipe or a copy takes only the directory that the server reports, and loses no file."""

import os

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import server_store


@pytest.fixture
def store(tmp_path):
    path = tmp_path / "nats" / "jetstream"
    for name in ("APP", "SYS", "lost+found"):
        (path / name).mkdir(parents=True)
        (path / name / "1.blk").write_text(name)
    (tmp_path / "link").symlink_to("nats")
    (tmp_path / "other" / "jetstream").mkdir(parents=True)
    return path


@pytest.mark.parametrize("configured", ["", "{}/nats", "{}/nats/", "{}/nats/jetstream/", "{}/link"])
def test_each_spelling_finds_the_store(store, tmp_path, configured):
    assert server_store.locate(configured.format(tmp_path), str(store)) == str(store)


@pytest.mark.parametrize(
    ("configured", "reported", "message"),
    [
        ("{}/other", "{}/nats/jetstream", r"jetstream_store_dir .*/other.*/nats/jetstream"),
        ("{}", "{}/nats/jetstream", r"jetstream_store_dir .*/nats/jetstream"),
        ("", "{}/container/jetstream", r"/container/jetstream .*not exist"),
        ("{}/nats", "nats/jetstream", r"nats/jetstream .*relative"),
    ],
)
@pytest.mark.usefixtures("store")
def test_another_directory_is_refused(tmp_path, configured, reported, message):
    with pytest.raises(server_store.ServerStoreError, match=message) as caught:
        server_store.locate(configured.format(tmp_path), reported.format(tmp_path))
    assert caught.value.error == "store_invalid"


def test_a_second_wipe_changes_nothing(store):
    kept = store / server_store.move_aside(str(store))
    assert server_store.move_aside(str(store)) == ""
    assert os.listdir(store) == ["lost+found"]
    assert sorted(path.read_text() for path in kept.glob("*/1.blk")) == ["APP", "SYS"]


def test_a_deletion_finishes_a_killed_one_and_spares_earlier_wipes(store, tmp_path):
    for name in ("jetstream.wiped-deleting/OLD", "jetstream.wiped-20260101T000000Z/APP"):
        (store / name).mkdir(parents=True)
    (store / "LINKED").symlink_to(tmp_path / "other")
    assert [server_store.delete(str(store)) for _run in range(2)] == [True, False]
    assert sorted(os.listdir(store)) == ["jetstream.wiped-20260101T000000Z", "lost+found"]
    assert server_store.old_stores(str(store)) == [str(store / "jetstream.wiped-20260101T000000Z")]
    assert os.listdir(tmp_path / "other") == ["jetstream"]


@pytest.mark.parametrize("operation", [server_store.move_aside, server_store.copy_aside])
def test_runs_in_the_same_second_keep_their_data_apart(store, monkeypatch, operation):
    monkeypatch.setattr(server_store, "now", lambda _digits: "2026-01-01T00:00:00Z")
    targets = []
    for content in "abc":
        (store / "file").write_text(content)
        targets.append(store / operation(str(store)))
    assert [(one / "file").read_text() for one in targets] == ["a", "b", "c"]


def test_a_copy_replaces_the_rest_of_a_killed_one(store):
    (store.parent / "jetstream.partial-copy" / "OLD").mkdir(parents=True)
    copy = store / server_store.copy_aside(str(store))
    assert sorted(store.parent.iterdir()) == [store, copy]
    assert [(path / "1.blk").read_text() for path in sorted(copy.iterdir())] == ["APP", "SYS"]


def test_a_failed_copy_leaves_nothing(store):
    (store / "SYS" / "2.blk").symlink_to("1.blk")
    with pytest.raises(OSError, match="link"):
        server_store.copy_aside(str(store))
    assert list(store.parent.iterdir()) == [store]
