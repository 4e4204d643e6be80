# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The metrics of shard hosts."""

from __future__ import annotations

import re

import pytest

from integration import rounds
from integration.expect import works


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="On every shard host but the last to upload, the metrics of an off-site copy lag by one backup run.",
)
def test_no_shard_host_is_behind_once_the_set_is_published(make_server, tmp_path):
    server, streams = make_server(), [f"S{number}" for number in range(8)]
    rounds.create_streams(server, streams)
    for run in "12":
        for stream in streams:
            rounds.publish(server, f"{stream}.x", b"message")
        for host in "ba":
            rounds.backup_account(server, tmp_path / host / "APP", sets=True, shard_host=host, shard_hosts=["a", "b"])
        for host in "ab":
            shard = {"shard_host": host, "shard_hosts": ["a", "b"], "shard_run": run}
            works("jetstream_backup_copy", {"path": str(tmp_path / host), "dest": f"file://{tmp_path}/store", **shard})
    works("jetstream_backup_metrics", {"path": str(tmp_path / "a"), "dest": str(tmp_path / "a.prom")})
    assert re.findall(r"copy_sets_behind\{.*\} (.*)", (tmp_path / "a.prom").read_text()) == ["0.0"]
