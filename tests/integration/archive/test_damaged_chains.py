# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Increments never go on behind damage that is known, and an interrupted merge leaves nothing."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import BackupError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.merge import Wanted, merge

from integration import rounds
from integration.rounds import backup_account, create_stream, info, publish
from servers import Server, oracle
from servers.fixtures import MakeServer


def make_chain(server: Server, path: Path, **options: int) -> Path:
    """Back up a stream and one increment. Returns the data file of the full backup, which all sets share."""
    create_stream(server, "ORDERS")
    for number in range(2):
        publish(server, "ORDERS.a", *(b"%d" % number * 50 for number in range(20 + number)))
        backup_account(server, path, sets=True, mode="incremental", **options)
    (data,) = (path / "latest" / "ORDERS").glob("stream.*")
    assert rounds.manifest(data.parent)["chain"]["moments"] == 1
    return data


def damage(data: Path) -> None:
    content = bytearray(data.read_bytes())
    content[len(content) // 2] ^= 1
    data.write_bytes(content)


@pytest.mark.parametrize("way", ["merge", "check"])
def test_damage_ends_a_chain(make_server: MakeServer, tmp_path: Path, way: str) -> None:
    """Increments do not read the full backup. A merge or a check does."""
    server, path = make_server(), tmp_path / "APP"
    damage(make_chain(server, path))
    publish(server, "ORDERS.a", b"new")
    if way == "check":
        assert not info(path / "latest", "full")["valid"]
    backup_account(server, path, sets=True, mode="incremental", chain_max=1 if way == "merge" else 100)
    assert "chain" not in rounds.manifest(path / "latest" / "ORDERS")
    assert info(path / "latest", "full")["valid"]
    before = oracle.picture(server)
    rounds.delete_all(server)
    rounds.restore_account(server, path, set="latest")
    assert not rounds.differences(before, oracle.picture(server))


def test_an_interrupted_merge_is_no_backup(make_server: MakeServer, tmp_path: Path) -> None:
    data = make_chain(make_server(), tmp_path / "APP")
    dest = tmp_path / "dest"
    dest.mkdir()
    with pytest.raises(BackupError) as caught:
        merge(Wanted(str(data.parent)), str(dest), lambda: any(dest.glob("stream.*")))
    assert caught.value.error == "interrupted"
    assert not (dest / "manifest.json").exists()
