# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Addresses and options that cannot be meant, and names at a place that mean harm."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import backup_copy, backup_fetch
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import Context, Outcome
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared import places
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import PathError
from ansible_collections.natsops.jetstream.plugins.module_utils._store.cloud import CloudStore
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import StoreError

from unit.mentions import Mentions

from ..repository.makers import write_set


@pytest.mark.parametrize("address", ["s3://bucket", "s3://bucket/", "s3://bucket/prefix/..", "file:///x/."])
def test_an_address_without_an_account(address: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    with pytest.raises(StoreError, match="account directory") as caught:
        places.account_at(address, {"store": None})
    assert caught.value.error == "invalid_options"
    assert not list(tmp_path.iterdir())


def test_folders_that_lead_out_of_the_place(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An object store of NATS takes any name."""
    looked: list[str] = []

    def heads(_store: Any, account: str) -> list[None]:
        looked.append(account)
        return [None]

    monkeypatch.setattr(CloudStore, "folders", lambda _self: ["..", ".", "APP"])
    monkeypatch.setattr(places, "set_heads", heads)
    places.accounts_at(f"file://{tmp_path}", {"store": None})
    assert looked == ["APP"]


def copy(home: Path, *, check: bool = False, **given: Any) -> Outcome:
    options = {"path": str(home), "dest": f"{home}/place", **given}
    params = ArgumentSpecValidator(backup_copy.BACKUP_COPY.argument_spec).validate(options).validated_parameters
    return backup_copy._copy(Context(params, check, None))


@pytest.mark.parametrize(("given", "sentence"), [({}, "shard_run"), ({"shard_run": "1", "sets": "all"}, "sets option")])
def test_several_hosts_need_to_know_their_run(given: dict[str, Any], sentence: str, tmp_path: Path) -> None:
    """Without it, the last part of a dead host would count for ever."""
    (tmp_path / "APP").mkdir()
    shard: dict[str, Any] = {"shard_hosts": ["a", "b"], "shard_host": "a"}
    with pytest.raises(OptionsError, match=sentence) as caught:
        copy(tmp_path, accounts=["APP"], **shard, **given)
    assert caught.value.error == "invalid_options"
    assert not (tmp_path / "place").exists()


def test_an_account_without_a_set_does_not_stop_the_others(tmp_path: Path) -> None:
    write_set(tmp_path / "OTHER", "20260101T020000Z", {"ORDERS": b"data"})
    shard: dict[str, Any] = {"accounts": ["APP", "OTHER"], "shard_hosts": ["a"], "shard_host": "a", "shard_run": "1"}
    # In check mode, the first backup has not been made.
    planned, done = copy(tmp_path, check=True, **shard), copy(tmp_path, **shard)
    assert [one["account"] for one in planned.values["copied"]] == ["OTHER"]
    assert [one["account"] for one in done.values["copied"]] == ["OTHER"]
    assert planned.failure is None
    assert str(done.failure) == Mentions(f"{tmp_path}/APP", "no finished")


def test_a_fetch_into_a_repository(tmp_path: Path) -> None:
    """It would put a set beside the accounts."""
    write_set(tmp_path / "APP", "20260101T020000Z", {"ORDERS": b"data"})
    copy(tmp_path)
    options = {"source": f"file://{tmp_path}/place/APP", "path": str(tmp_path)}
    params = ArgumentSpecValidator(backup_fetch.BACKUP_FETCH.argument_spec).validate(options).validated_parameters
    with pytest.raises(PathError, match=rf"repository.* {tmp_path}/APP") as caught:
        backup_fetch._fetch(Context(params, False, None))
    assert caught.value.error == "path_not_backup"


@pytest.mark.parametrize("dest", ["", "/APP", "/APP/copies"])
def test_copies_beside_the_backups(dest: str, tmp_path: Path) -> None:
    write_set(tmp_path / "APP", "20260101T020000Z", {"ORDERS": b"data"})
    with pytest.raises(StoreError, match=rf"{tmp_path}{dest} .*inside.* {tmp_path}/APP") as caught:
        copy(tmp_path, dest=f"file://{tmp_path}{dest}")
    assert caught.value.error == "invalid_options"
    assert len(list((tmp_path / "APP").iterdir())) == 2
