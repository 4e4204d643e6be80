# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copies in a directory as a store: what a copy leaves, and what comes back."""

from __future__ import annotations

import contextlib
import dataclasses
import shutil
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pyrage
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.shapes import MOST_COST, cost
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import BackupError, PathError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import prune, set_file
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.retention import Keep
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.set_file import Member, Vanished
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import FileDigest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.prune import (
    Pin,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote import (
    download,
    evidence,
    last_copy,
    layout,
    marks,
    rekey,
    sets,
    upload,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.index import (
    Index,
    index_bytes,
    parse_index,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.prune import (
    remove_for_others,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.repository import StoreRepository
from ansible_collections.natsops.jetstream.plugins.module_utils._store.opening import open_store
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login, StoreError
from ansible_collections.natsops.jetstream.plugins.module_utils._store.store import Store

from tools.transfers import copy_sets, fetch_set

from .makers import write_set

FIRST, SECOND = "20260101T020000Z", "20260102T020000Z"


@pytest.fixture
def store(tmp_path: Path) -> Store:
    return open_store(str(tmp_path / "place"), Login())


@pytest.fixture
def account(tmp_path: Path) -> Path:
    return tmp_path / "APP"


def copy(account: Path, store: Store, **options: Any) -> None:
    given = {"recipients": [], "every": False, "parallel": 2, "check": False, **options}
    assert not [one.failure for one in copy_sets(str(account), store, **given)[0] if one.failure]


def test_the_directory_knows_its_copies(account: Path, store: Store) -> None:
    write_set(account, FIRST, {"ORDERS": b"data"})
    copy(account, store)
    assert [(one.place, one.newest) for one in last_copy.notes_of(str(account))] == [(str(store.place), FIRST)]


def fetch(store: Store, path: Path, **options: Any) -> download.Download:
    given = {"streams": ["*"], "identities": [], "parallel": 2, "check": False, **options}
    return fetch_set(store, "APP", str(path), "latest", **given)


def test_the_rest_of_a_set_with_a_stream_that_has_no_backup(account: Path, store: Store, tmp_path: Path) -> None:
    write_set(account, FIRST, {"ORDERS": b"data", "BILLS": b"more"}, skipped=["MEMORY"])
    copy(account, store)
    back = tmp_path / "back"
    assert fetch(store, back, streams=["ORDERS"]).changed
    assert fetch(store, back).changed
    assert sorted(path.name for path in (back / FIRST).iterdir()) == ["BILLS", "ORDERS"]
    assert (back / f"{FIRST}.json").read_bytes() == (account / f"{FIRST}.json").read_bytes()
    assert not fetch(store, back).changed


def test_a_copy_killed_after_a_set_became_visible(account: Path, store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    """The next prune may come before the next copy. It must know which older set a stream needs."""
    write_set(account, FIRST, {"ORDERS": b"data", "GONE": b"precious"})
    copy(account, store)
    write_set(account, SECOND, {"ORDERS": b"more"}, vanished={"GONE": Vanished(FIRST, "2026-01-02T02:00:00Z")})
    real = upload.SetUpload._publish

    def killed(*args: Any, **more: Any) -> None:
        real(*args, **more)
        raise KeyboardInterrupt

    monkeypatch.setattr(upload.SetUpload, "_publish", killed)
    with pytest.raises(KeyboardInterrupt):
        copy(account, store)
    done = StoreRepository(store, "APP").retention.prune(Keep(last=1), check=False)
    assert [one.name for one, _reason in done.kept] == [FIRST, SECOND]


def test_a_prune_that_ends_when_other_recipients_are_set(
    account: Path, store: Store, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It may remove what a killed run has encrypted long ago."""
    old, new = (pyrage.x25519.Identity.generate() for _number in range(2))
    recipients = [str(new.to_public())]
    write_set(account, FIRST, {"ORDERS": b"data"})
    copy(account, store, recipients=[str(old.to_public())])
    ends = layout.data_name("", recipients)

    def change() -> None:
        rekey.rekey(store, "APP", recipients, [old], parallel=2, check=False)

    with monkeypatch.context() as patched:
        patched.setattr(layout, "set_bytes", lambda _one: pytest.fail("killed"))
        with pytest.raises(pytest.fail.Exception):
            change()

    @contextlib.contextmanager
    def after_a_prune(store: Store, account: str) -> Iterator[Any]:
        store.delete([one.key for one in store.list(f"{account}/data") if one.key.endswith(ends)])
        with marks.using(store, account) as mark:
            yield mark

    monkeypatch.setattr(rekey, "using", after_a_prune)
    change()
    remove_for_others(store, "APP", recipients)
    assert fetch(store, tmp_path / "back", identities=[new]).parts[0][1].keys() == {"ORDERS"}


def test_a_set_with_very_many_recipients(account: Path, store: Store) -> None:
    write_set(account, FIRST, {"ORDERS": b"data"})
    copy(account, store)
    about = layout.read_set(store, "APP", FIRST)
    content = layout.set_bytes(dataclasses.replace(about, recipients=(f"ssh-rsa {'A' * 720}",) * 40))
    store.put(layout.set_key("APP", FIRST), [content], len(content))
    assert [len(one.recipients) for one in sets.set_heads(store, "APP")] == [40]


def test_sets_of_two_accounts_do_not_mix(account: Path, store: Store, tmp_path: Path) -> None:
    write_set(account, FIRST, {"ORDERS": b"data"})
    copy(account, store)
    other = write_set(tmp_path / "OTHER", SECOND, {"ORDERS": b"data"}).with_suffix(".json")
    other.write_text(other.read_text(encoding="utf-8").replace('"APP"', '"OTHER"'), encoding="utf-8")
    with pytest.raises(PathError, match=r"account OTHER.* APP") as caught:
        fetch(store, tmp_path / "OTHER")
    assert caught.value.error == "path_other_account"


@pytest.mark.parametrize("name", ["manifest.json", "backup.json", "stream.arc.s2"])
def test_a_set_that_lacks_a_file_does_not_stop_later_ones(name: str, account: Path, store: Store) -> None:
    (write_set(account, FIRST, {"ORDERS": b"data"}) / "ORDERS" / name).unlink()
    write_set(account, SECOND, {"ORDERS": b"more"})
    done, there = copy_sets(str(account), store, recipients=[], every=True, parallel=2, check=False)
    assert [bool(one.failure) for one in done] == [True, False]
    assert there == [SECOND]


def test_a_prune_while_somebody_looks(account: Path, store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in (FIRST, SECOND):
        write_set(account, name, {"ORDERS": name.encode()})
        copy(account, store)
    listed = list(store.list("APP/sets"))
    store.delete([layout.set_key("APP", FIRST)])
    monkeypatch.setattr(store, "list", lambda _prefix: iter(listed))
    assert [one.name for one in sets.set_heads(store, "APP")] == [SECOND]


def test_what_fits_at_home_fits_at_a_place() -> None:
    """Files with more streams than fit into memory are refused. Each stream takes more room at a place."""
    digest, moment = "0" * 64, "2026-01-01T02:00:00Z"
    names = [f"STREAM-{number}" for number in range(100)]
    members = {name: Member("current", digest, current_at=moment) for name in names}
    home = set_file.content_of(set_file.SetFile("APP", moment, True, members, moment))
    files = tuple(FileDigest(name, 1000, digest) for name in ("backup.json", "manifest.json", "stream.arc.s2"))
    index = index_bytes(Index(home.decode(), dict.fromkeys(names, files)))
    place = layout.set_bytes(layout.StoredSet(FIRST, moment, True, (), files[0], files * 100))
    assert max(cost(index), cost(place)) / layout.formats.MOST_STORED < cost(home) / MOST_COST


def test_an_index_that_means_harm(account: Path, store: Store) -> None:
    write_set(account, FIRST, {"ORDERS": b"data"})
    copy(account, store)
    about = layout.read_set(store, "APP", FIRST)
    index = sets.Source(store, "APP", about, []).index()
    content = index_bytes(dataclasses.replace(index, streams={"ORDERS": ()}))
    with pytest.raises(StoreError, match=r"ORDERS .*no manifest"):
        parse_index(content, "here")
    endless = dataclasses.replace(about.index, size=1 << 40)
    with pytest.raises(StoreError, match=r"1099511627776 bytes.*limit"):
        sets.Source(store, "APP", dataclasses.replace(about, index=endless), []).index()


def test_a_set_from_the_future_does_not_stop_the_copies(account: Path, store: Store, tmp_path: Path) -> None:
    """It is from a host with a wrong clock, or from another cluster."""
    write_set(tmp_path / "other/APP", "20360101T020000Z", {"OTHER": b"data"})
    copy(tmp_path / "other/APP", store)
    for number, name in enumerate((FIRST, SECOND, "20260103T020000Z")):
        write_set(account, name, {"ORDERS": str(number).encode()})
        copy(account, store, take_over="20360101T020000Z")
        assert name in layout.set_names(store, "APP")
        assert last_copy.newest_copy(str(account), str(store.place)) == name


def pin(path: Path) -> None:
    prune.write_pin(str(path), Pin("an audit", ""))


def test_a_new_host_keeps_the_notes_of_the_lost_one(account: Path, store: Store, tmp_path: Path) -> None:
    """It has the set, but not the pin. Only a pin that it has set itself can it take away."""
    pin(write_set(account, FIRST, {"ORDERS": b"data"}))
    copy(account, store)
    new = tmp_path / "new/APP"
    fetch(store, new)
    (new / f"{FIRST}.pin").unlink()  # as after a fetch by 1.2.0
    write_set(new, SECOND, {"ORDERS": b"more"})
    copy(new, store)
    assert evidence.read_evidence(store, "APP").pinned == {FIRST: ""}
    pin(new / FIRST)
    copy(new, store)
    prune.write_pin(str(new / FIRST), None)
    copy(new, store)
    assert evidence.read_evidence(store, "APP").pinned == {}


def test_notes_that_cannot_be_read(account: Path, store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    """A timeout says nothing about them. Only damaged ones are written again."""
    write_set(account, FIRST, {"ORDERS": b"data"})
    store.put("APP/evidence.json", [b"{"], 1)
    copy(account, store)
    assert evidence.read_evidence(store, "APP") == evidence.Evidence()
    notes = Path(store.place.prefix) / "APP/evidence.json"
    notes.write_text('{"verified": "", "drilled": "", "needed": [], "pinned": {"20250101T020000Z": ""}}')
    pin(account / FIRST)
    real = store.read

    def read(key: str) -> bytes:
        if key == "APP/evidence.json":
            raise StoreError("it did not answer in time", error="store_unreachable")
        return real(key)

    monkeypatch.setattr(store, "read", read)
    with pytest.raises(StoreError, match="in time"):
        copy(account, store)
    assert "20250101T020000Z" in notes.read_text()


def files_at(store: Store) -> dict[Path, bytes]:
    return {one: one.read_bytes() for one in Path(store.place.prefix).rglob("*") if one.is_file()}


def write_twin(account: Path, name: str) -> None:
    """A set that another repository has begun in the same second."""
    path = write_set(account, name, {"OTHER": b"other data"}).with_suffix(".json")
    path.write_text(path.read_text(encoding="utf-8").replace(':00Z"', ':00.123456Z"'), encoding="utf-8")


@pytest.mark.parametrize("check", [True, False])
@pytest.mark.parametrize("name", ["20251231T020000Z", FIRST, SECOND])
def test_two_repositories_in_one_prefix(name: str, check: bool, account: Path, store: Store, tmp_path: Path) -> None:
    write_set(account, FIRST, {"ORDERS": b"data"})
    copy(account, store)
    before = files_at(store)
    write_twin(tmp_path / "other/APP", name)
    with pytest.raises(BackupError, match=rf"set {FIRST}.*take_over: 20") as caught:
        copy(tmp_path / "other/APP", store, check=check)
    assert caught.value.error == "store_other_repository"
    assert files_at(store) == before


def test_two_repositories_begin_at_once(
    account: Path, store: Store, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_set(account, FIRST, {"ORDERS": b"data"})
    write_twin(tmp_path / "other/APP", FIRST)
    real = store.create

    def too_late(key: str, content: bytes) -> bool:
        monkeypatch.undo()
        copy(tmp_path / "other/APP", store)
        return real(key, content)

    monkeypatch.setattr(store, "create", too_late)
    for _run in range(2):
        with pytest.raises(BackupError, match="take_over"):
            copy(account, store)
    with pytest.raises(BackupError, match=rf"different backup set.* {FIRST}"):
        copy(account, store, take_over=SECOND)


def test_a_new_host_takes_over(account: Path, store: Store, tmp_path: Path) -> None:
    """From then on the old one is the stranger."""
    new = tmp_path / "new/APP"
    write_set(account, FIRST, {"ORDERS": b"data"})
    copy(account, store)
    write_set(new, SECOND, {"ORDERS": b"more"})
    with pytest.raises(BackupError, match="take_over"):
        copy(new, store, take_over="2026-01-01T01:00:00Z")
    copy(new, store, take_over=FIRST)
    write_set(account, "20260103T020000Z", {"ORDERS": b"it is back"})
    with pytest.raises(BackupError, match="take_over"):
        copy(account, store, take_over=FIRST)
    assert layout.set_names(store, "APP") == [FIRST, SECOND]


@pytest.mark.parametrize("killed", [False, True])
def test_a_set_that_is_gone_here_is_still_ours(
    killed: bool, account: Path, store: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A prune or an archive has removed it. The run that sent it may not have lived to note that."""
    write_set(account, FIRST, {"ORDERS": b"data"})
    with monkeypatch.context() as patched:
        if killed:
            patched.setattr(upload, "remember_newest", lambda *_args: None)
        copy(account, store)
    (account / f"{FIRST}.json").unlink()
    write_set(account, SECOND, {"ORDERS": b"more"})
    copy(account, store)
    assert layout.set_names(store, "APP") == [FIRST, SECOND]


def test_a_place_that_holds_something_else(account: Path, store: Store) -> None:
    """Here it is a repository. What lies beside the account is no reason to refuse."""
    place = Path(store.place.prefix)
    write_set(account, SECOND, {"ORDERS": b"data"})
    write_set(place / "APP", FIRST, {"ORDERS": b"precious"})
    before = files_at(store)
    with pytest.raises(BackupError, match=f"APP/{FIRST}") as caught:
        copy(account, store)
    assert caught.value.error == "store_other_content"
    assert files_at(store) == before
    (place / "APP").rename(place / "BESIDE")
    store.put("APP/.DS_Store", [b"of a file manager"], 17)
    copy(account, store)


@pytest.mark.parametrize("encrypted", [False, True])
@pytest.mark.parametrize("damaged", ["data", "index"])
def test_damage_that_no_size_shows(damaged: str, encrypted: bool, account: Path, store: Store, tmp_path: Path) -> None:
    key = pyrage.x25519.Identity.generate()
    recipients = [str(key.to_public())] if encrypted else []
    for name in (FIRST, SECOND):
        write_set(account, name, {"ORDERS": b"x" * 100_000})
        copy(account, store, recipients=recipients)
    about = layout.read_set(store, "APP", SECOND)
    file = about.index if damaged == "index" else max(about.objects, key=lambda one: one.size)
    path = Path(store.place.prefix) / layout.data_key("APP", file.sha256, recipients)
    path.write_bytes(path.read_bytes()[:-1] + (b"" if encrypted else b"y"))
    with pytest.raises(StoreError, match=r"damaged.*resend: true"):
        fetch(store, tmp_path / "back", identities=[key])
    copy(account, store, recipients=recipients, resend=True)
    for name in (FIRST, SECOND):
        back = tmp_path / "back"
        fetch_set(store, "APP", str(back), name, streams=["*"], identities=[key], parallel=2, check=False)
        assert (back / name / "ORDERS/stream.arc.s2").read_bytes() == b"x" * 100_000


def test_a_part_of_a_set_does_not_replace_the_whole(account: Path, store: Store, tmp_path: Path) -> None:
    write_set(account, FIRST, {"ORDERS": b"data", "BILLS": b"more"})
    copy(account, store)
    fetch(store, tmp_path / "part/APP", streams=["ORDERS"])
    copy(tmp_path / "part/APP", store, resend=True)
    assert fetch(store, tmp_path / "back").parts[0][1].keys() == {"BILLS", "ORDERS"}


def test_a_fetch_that_goes_on_needs_only_the_rest_of_the_room(
    account: Path, store: Store, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """One stream has arrived, and most of the other one."""
    write_set(account, FIRST, {"A": b"a" * 100_000, "B": b"b" * 100_000})
    copy(account, store)
    back = tmp_path / "back"
    stage = back / f".{FIRST}.arriving"
    shutil.copytree(account / FIRST / "A", stage / "A")
    (stage / ".B").mkdir()
    (stage / ".B/stream.arc.s2").write_bytes(b"b" * 80_000)
    disk = SimpleNamespace(total=0, free=10_000)
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: disk)
    with pytest.raises(PathError, match="free space") as caught:
        fetch(store, back)
    assert caught.value.error == "no_space"
    disk.free = 30_000
    assert fetch(store, back).fetched == sum(one.stat().st_size for one in (account / FIRST / "B").iterdir())
    assert (back / FIRST / "B/stream.arc.s2").read_bytes() == b"b" * 100_000
