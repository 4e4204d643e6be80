# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_rekey: afterwards only the new keys open the copies, and every set can be opened at any time."""

from __future__ import annotations

import os
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pyrage
import pytest

from chaos.driver import kill_at
from integration import rounds
from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.object_store import ObjectStore
from servers.places import Directory, NatsBucket
from servers.samples import make_streams


@pytest.fixture(scope="module")
def account(server_version: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Two sets that share a stream."""
    path = tmp_path_factory.mktemp("repository") / "APP"
    with Server(Options(version=server_version)) as server:
        make_streams(server, ["PLAIN", "GAPS"])
        rounds.backup_account(server, path, sets=True)
        rounds.publish(server, oracle.dump(server, "PLAIN")[-1].subject, b"one more")
        rounds.backup_account(server, path, sets=True)
    return path


@pytest.fixture(params=[Directory, *(pytest.param(kind, marks=pytest.mark.slow) for kind in (NatsBucket, ObjectStore))])
def place(request: pytest.FixtureRequest) -> Iterator[Directory | NatsBucket | ObjectStore]:
    with request.param() as place:
        yield place


def content(directory: str | Path) -> dict[str, bytes]:
    return {str(one.relative_to(directory)): one.read_bytes() for one in Path(directory).rglob("*") if one.is_file()}


def test_new_keys(place: Directory | NatsBucket | ObjectStore, account: Path, tmp_path: Path) -> None:
    secrets = {name: pyrage.x25519.Identity.generate() for name in ("old", "other", "new", "stranger")}
    public = {name: str(key.to_public()) for name, key in secrets.items()}
    for name, key in secrets.items():
        (tmp_path / name).write_text(str(key), encoding="utf-8")
    sets = sorted(one.name for one in account.iterdir() if one.is_dir() and not one.is_symlink())
    assert len(sets) == 2
    there = {"store": place.options}

    def opened(name: str, *keys: str) -> list[str]:
        """The keys that open a set."""
        found = []
        for key in keys:
            path = tmp_path / f"{name}-{key}-{time.monotonic_ns()}"
            arguments = {"source": f"{place.address}/keys/APP", "path": str(path), "set": name, **there}
            back = run_module("jetstream_backup_fetch", {**arguments, "identity_file": str(tmp_path / key)})
            if "error" not in back:
                assert content(back["set_path"]) == content(account / name)
                found.append(key)
            else:
                assert back["error"] == "wrong_key", back
        return found

    copied = {"path": str(account), "dest": f"{place.address}/keys", "sets": "all", **there}
    assert run_module("jetstream_backup_copy", {**copied, "recipients": [public["old"], public["other"]]})["changed"]
    rekey: dict[str, Any] = {
        "path": f"{place.address}/keys/APP",
        "recipients": [public["other"], public["new"]],
        **there,
    }
    refused = run_module("jetstream_backup_rekey", {**rekey, "identity_file": str(tmp_path / "stranger")})
    assert (refused["error"], refused["changed"]) == ("wrong_key", False)

    rekey["identity_file"] = str(tmp_path / "old")
    planned = run_module("jetstream_backup_rekey", rekey, check=True)
    assert planned["sets"] == sets
    kill_at("backup_rekey", rekey, "write_set:put.answer#1")
    assert sorted(opened(name, "old", "new") for name in sets) == [["new"], ["old"]]

    done = run_module("jetstream_backup_rekey", rekey)
    assert "error" not in done, done
    assert done["objects"] <= planned["objects"]
    assert opened(sets[0], "old", "other", "new") == ["other", "new"]
    assert opened(sets[1], "old", "new") == ["new"]
    assert not run_module("jetstream_backup_rekey", rekey)["changed"]
    assert done["old_data_left"], "the mark of the killed run protects the old data until it expires"
    if isinstance(place, Directory):
        for mark in (place.home / "keys/APP/at-work").iterdir():
            os.utime(mark, (time.time() - 3600,) * 2)
        assert not run_module("jetstream_backup_rekey", rekey)["old_data_left"]
        # The killed run may have left a part of a file, with a # in its name. A later prune removes it.
        names = [one.name for one in (place.home / "keys/APP/data").iterdir()]
        data = {name.partition(".")[2] for name in names if "#" not in name}
        assert len(data) == 1
