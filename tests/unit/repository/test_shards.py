# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two hosts share the streams of an account: what their set at a place has, and what a prune must keep there."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pyrage
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import BackupError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import prune, set_file
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.retention import Keep
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.set_file import Vanished
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.prune import (
    Pin,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote import (
    last_copy,
    layout,
    sets,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.repository import StoreRepository
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Shard
from ansible_collections.natsops.jetstream.plugins.module_utils._store.opening import open_store
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login
from ansible_collections.natsops.jetstream.plugins.module_utils._store.store import Store

from tools.transfers import copy_part, fetch_set
from unit.mentions import Mentions

from .makers import write_set

HOSTS = ("a", "b")


@pytest.fixture
def store(tmp_path: Path) -> Store:
    return open_store(str(tmp_path / "place"), Login())


def copy(home: Path, store: Store, host: str, run: str, hosts: tuple[str, ...] = HOSTS, **more: Any) -> list[str]:
    """Returns the hosts that the set waits for."""
    options: dict[str, Any] = {"recipients": [], "parallel": 2, "check": False, **more}
    return copy_part(str(home / host / "APP"), store, Shard(host, hosts), run, **options)[2]


def streams_of(host: str) -> list[str]:
    return [name for name in map("S{}".format, range(12)) if Shard(host, HOSTS).has(name)]


def test_hosts_with_different_lists_make_no_set(store: Store, tmp_path: Path) -> None:
    """Each of them would expect some streams from the other."""
    for host, hosts in (("b", (*HOSTS, "c")), ("a", HOSTS)):
        write_set(tmp_path / host / "APP", "20260101T020000Z", {"S1": b"data"})
        assert copy(tmp_path, store, host, "first", hosts)
    assert layout.set_names(store, "APP") == []


def test_a_damaged_set_at_the_place(store: Store, tmp_path: Path) -> None:
    write_set(tmp_path / "a/APP", "20260101T020000Z", {"S1": b"data"})
    assert copy(tmp_path, store, "a", "first", ("a",)) == []
    store.put("APP/sets/20260101T020000Z.json", [b"{"], 1)
    assert copy(tmp_path, store, "a", "second", ("a",)) == []
    assert len(layout.set_names(store, "APP")) == 2


def test_new_recipients_can_open_the_newest_set(store: Store, tmp_path: Path) -> None:
    write_set(tmp_path / "a/APP", "20260101T020000Z", {"S1": b"data"})
    for run in ("first", "second"):
        recipients = [str(pyrage.x25519.Identity.generate().to_public())]
        assert copy(tmp_path, store, "a", run, ("a",), recipients=recipients) == []
        assert list(layout.read_set(store, "APP", layout.set_names(store, "APP")[-1]).recipients) == recipients


def test_what_a_host_needs_stays_at_the_place(store: Store, tmp_path: Path) -> None:
    """The sets of the hosts have other names than those at the place."""
    gone, *_others, stays = streams_of("a")
    lost = {gone: Vanished("20260102T020000Z", "2026-01-03T02:00:00Z")}
    for day in range(1, 7):
        old = {gone: b"precious"} if day < 3 else {}
        mine, other = (f"2026010{day}T0200{seconds}Z" for seconds in ("00", "07"))
        content = str(day).encode()
        write_set(tmp_path / "a/APP", mine, {stays: content, **old}, vanished={} if old else lost)
        write_set(tmp_path / "b/APP", other, {streams_of("b")[0]: content})
        assert copy(tmp_path, store, "a", mine) == ["b"]
        assert copy(tmp_path, store, "b", mine) == []
    path = tmp_path / "b/APP/20260104T020007Z"
    prune.write_pin(str(path), Pin("an audit", ""))
    copy(tmp_path, store, "b", "once more")
    done = StoreRepository(store, "APP").retention.prune(Keep(last=1), check=False)
    kept = {one.name: reason for one, reason in done.kept}
    assert kept == {
        "20260101T020007Z": Mentions("restore"),
        "20260102T020007Z": Mentions("restore"),
        "20260104T020007Z": "pinned",
        "20260106T020007Z": Mentions("newest set"),
    }
    # For the metrics, and for a run that cannot reach the place.
    assert last_copy.newest_copy(str(tmp_path / "a/APP"), str(store.place)) == "20260105T020007Z"


def test_who_may_share_a_place(store: Store, tmp_path: Path) -> None:
    for host in HOSTS:
        write_set(tmp_path / host / "APP", "20260101T020000Z", {streams_of(host)[0]: b"data"})
        copy(tmp_path, store, host, "first")
    # The hosts of another cluster, with other names or with the same ones.
    for host, hosts in (("x", ("x", "y")), ("a", HOSTS)):
        write_set(tmp_path / "other" / host / "APP", "20260102T020000Z", {"S1": b"other"})
        with pytest.raises(BackupError, match="take_over"):
            copy(tmp_path / "other", store, host, "second", hosts)
    # One more host, and one that has lost its disk.
    write_set(tmp_path / "c/APP", "20260102T020000Z", {"S1": b"data"})
    more = (*HOSTS, "c")
    assert copy(tmp_path, store, "c", "third", more) == ["a", "b"]
    assert copy(tmp_path / "other", store, "a", "third", more, take_over="20260101T020000Z") == ["b"]
    assert copy(tmp_path, store, "b", "third", more) == []


def test_a_host_whose_backup_failed(store: Store, tmp_path: Path) -> None:
    old, new = streams_of("a")[0], streams_of("b")[0]
    write_set(tmp_path / "a/APP", "20260101T020000Z", {old: b"old"})
    write_set(tmp_path / "b/APP", "20260102T020000Z", {new: b"new"})
    copy(tmp_path, store, "a", "first", stale=True)
    assert copy(tmp_path, store, "b", "first") == []
    about = sets.choose(store, "APP", "latest")
    inside = set_file.parse(sets.Source(store, "APP", about, []).index().set_file.encode(), "there")
    assert (about.complete, inside.complete) == (False, False)
    assert {name: one.status for name, one in inside.streams.items()} == {old: "carried", new: "current"}


def test_hosts_repair_their_set(store: Store, tmp_path: Path) -> None:
    for host in HOSTS:
        write_set(tmp_path / host / "APP", "20260101T020000Z", {streams_of(host)[0]: host.encode()})
        copy(tmp_path, store, host, "first")
    for path in Path(store.place.prefix).glob("APP/data/*"):
        path.write_bytes(bytes(path.stat().st_size))
    for host in HOSTS:
        # Each backup notes its time in the set's file, so no later index is the same.
        path = tmp_path / host / "APP/20260101T020000Z.json"
        path.write_bytes(path.read_bytes().replace(b'"checked": "2026-01-01', b'"checked": "2026-01-02'))
        copy(tmp_path, store, host, "second", resend=True)
    back = tmp_path / "back"
    fetch_set(store, "APP", str(back), "latest", streams=["*"], identities=[], parallel=2, check=False)
    assert {path.read_bytes() for path in back.glob("latest/*/stream.arc.s2")} == {b"a", b"b"}
