# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""More accounts than one JSZ page has. Before 2.10.28 and 2.11.2, servers send no total and an unsorted first page."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.system import ACCOUNTS_PER_PAGE

from integration.cluster import kit


@pytest.mark.slow
@pytest.mark.parametrize("version", ["2.10.20", "2.11.0", "2.10.29", "2.15.4"])
def test_every_account_is_listed(make_server: Any, apps: list[kit.App], version: str) -> None:
    tenants = {f"T{number}": {"jetstream": "enabled"} for number in range(4 * ACCOUNTS_PER_PAGE + 50)}
    server = make_server(version=version, accounts=tenants)
    kit.client(apps, server).stream("ORDERS", 1)
    found = kit.run("cluster_info", server)
    assert set(found["accounts"]) == {*tenants, "APP", "OTHER"}
    assert [(one["account"], one["stream"]) for one in found["streams"]] == [("APP", "ORDERS")]
