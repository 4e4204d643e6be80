# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A merge of an origin and its sourcing stream, whose application sends a STREAM.UPDATE when it meets the fence."""

from __future__ import annotations

from urllib.parse import urlsplit

import pytest

from integration import rounds
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.config import Options
from servers.gate import Gate
from servers.server import Server

# An origin in memory gets a new identity, so the merge gives its source a temporary opt_start_seq.
ORIGIN = {"name": "ORDERS", "subjects": ["orders.*"], "storage": "memory"}
SOURCING = {"name": "ALL", "subjects": ["own.*"], "sources": [{"name": "ORDERS"}]}


def publish(server, subject):
    """Returns the subjects in the sourcing stream, once that has the message."""
    rounds.publish(server, subject, b"x")
    wait_for(lambda: any(one.subject == subject for one in oracle.fetch(server, "ALL")), 60, subject)
    return [one.subject for one in oracle.fetch(server, "ALL")]


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="An application that updates a sourcing stream during a merge of its origin can cause duplicates.",
)
def test_an_update_during_a_merge_causes_no_duplicates(tmp_path):
    updates = []

    def redeclare(message):
        if "STREAM.CREATE.natsops_probe" in message.line and b"own.natsops-reserved" in message.content and not updates:
            updates.append(oracle.request(server, "STREAM.UPDATE.ALL", SOURCING))
        return True

    with Server(Options(version="2.15.4")) as server:
        for config in (ORIGIN, SOURCING):
            oracle.request(server, f"STREAM.CREATE.{config['name']}", config)
        publish(server, "own.a")
        publish(server, "orders.old")
        options = {**server.connection(), "path": str(tmp_path / "backups" / "APP")}
        run_module("jetstream_account_backup", options)
        oracle.request(server, "STREAM.PURGE.ORDERS")
        oracle.request(server, "STREAM.MSG.DELETE.ALL", {"seq": 1})
        with Gate(lambda: urlsplit(options["servers"][0]).port, redeclare) as gate:
            merge = {"servers": [gate.url], "on_conflict": "merge", "safety_path": str(tmp_path / "safety")}
            result = run_module("jetstream_account_restore", options | merge)
        if not updates:
            pytest.fail(result["msg"])
        assert publish(server, "orders.new").count("orders.old") == 1, result["msg"]
