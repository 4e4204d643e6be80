# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The printed steps for diverged replicas."""

from __future__ import annotations

from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import strays

from tools import printed


def orphan(server, stream):
    names = {"name": f"APP > {stream}", "account": "APP", "account_id": "APP", "stream": stream, "server": server}
    counts = {"num_replicas": 3, "messages": 5, "live_messages": 0, "last_ns": 0}
    return {**names, **counts, "store_dir": "/data", "storage": "file", "finding": "stream_left_over"}


def test_all_servers_are_salvaged_before_the_first_restore():
    steps = strays.steps([orphan("n1", "A"), orphan("n2", "B")], "/saved")
    assert ["jetstream_salvage" in one for one in steps if not one.startswith("#")] == [True, True, False, False]


def accepted_losses(orphans, saved_in):
    restores = [printed.variables(one) for one in strays.steps(orphans, saved_in) if one.startswith("ansible-playbook")]
    return [one.get("restore_accept_loss_of") for one in restores]


def test_a_restore_accepts_the_loss_of_replicas_that_are_salvaged_where_it_cannot_verify_them():
    on_one_server = [orphan("n1", "A"), orphan("n1", "B")]
    assert accepted_losses(on_one_server, "/saved") == [None]
    assert accepted_losses(on_one_server, "s3://bucket/saved") == [["APP > A", "APP > B"]]
    assert accepted_losses([orphan("n1", "A"), orphan("n2", "B")], "/saved") == [["APP > B"], ["APP > A"]]
