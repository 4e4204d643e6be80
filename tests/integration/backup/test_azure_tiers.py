# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Blobs in Azure's archive tier are listed, but reading or overwriting them ends with HTTP 409."""

import pytest

from integration import rounds
from integration.backup.test_without_disk import Nights
from integration.faults import MIB, fill
from servers.ansible import run_module
from servers.oracle import messages
from servers.places import AzureBucket


@pytest.fixture(scope="module")
def azure():
    with AzureBucket() as running:
        yield running


@pytest.mark.parametrize("diskless", [False, True])
def test_archived_data_is_named_and_uploaded_again(azure, make_server, tmp_path, diskless):
    server = make_server()
    fill(server, "S", 6 * MIB)
    wanted, nights = messages(server), Nights(server, azure, tmp_path)

    def night():
        if diskless:
            return nights.backup(mode="incremental")
        rounds.backup_account(server, tmp_path / "APP", sets=True)
        dest = nights.where["path"].removesuffix("/APP")
        return run_module(
            "jetstream_backup_copy", {"path": str(tmp_path / "APP"), "dest": dest, "store": azure.options}
        )

    assert night()["changed"]
    (snapshot,) = [name for name, size in azure.sizes(f"{tmp_path.name}/APP/data").items() if size > MIB]
    azure.archive(snapshot)
    empty = make_server()
    refused = nights.restore(empty)
    assert (refused["error"], "Rehydrate" in refused["msg"]) == ("store_archived", True), refused
    repaired = night()
    assert (repaired["changed"], repaired.get("failed")) == (True, None), repaired
    assert nights.restored(empty) == wanted
    assert not night()["changed"]
    assert not [name for name in azure.names(tmp_path.name) if name.endswith(".new")]
