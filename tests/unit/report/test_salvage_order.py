# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order of the printed steps for diverged replicas."""

from __future__ import annotations

from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import strays


def orphan(server, stream):
    names = {"name": f"APP > {stream}", "account": "APP", "account_id": "APP", "stream": stream, "server": server}
    counts = {"num_replicas": 3, "messages": 5, "live_messages": 0, "last_ns": 0}
    return {**names, **counts, "store_dir": "/data", "storage": "file"}


def test_all_servers_are_salvaged_before_the_first_restore():
    steps = strays.steps([orphan("n1", "A"), orphan("n2", "B")], "/saved")
    assert ["jetstream_salvage" in one for one in steps if not one.startswith("#")] == [True, True, False, False]
