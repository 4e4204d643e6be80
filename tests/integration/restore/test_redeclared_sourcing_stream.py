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


@pytest.mark.parametrize("merged", [True, False], ids=["merged too", "left alone"])
def test_an_update_during_a_merge_is_named(tmp_path, merged):
    """The update removes the start, and the server can then copy the origin again. No request can prevent that."""
    updates = []

    def redeclare(message):
        fenced = "STREAM.CREATE.natsops_probe" in message.line and b"own.natsops-reserved" in message.content
        sent = "STREAM.RESTORE.ORDERS" in message.line and "opt_start_seq" in str(oracle.stream_info(server, "ALL"))
        if (fenced if merged else sent) and not updates:
            updates.append(oracle.ask(server, "STREAM.UPDATE.ALL", SOURCING))
        return True

    with Server(Options(version="2.15.4")) as server:
        for config in (ORIGIN, SOURCING):
            oracle.request(server, f"STREAM.CREATE.{config['name']}", config)
        publish(server, "own.a")
        publish(server, "orders.old")
        options = {**server.connection(), "path": str(tmp_path / "backups" / "APP")}
        run_module("jetstream_account_backup", options)
        oracle.request(server, "STREAM.PURGE.ORDERS")
        if merged:
            oracle.request(server, "STREAM.MSG.DELETE.ALL", {"seq": 1})
        with Gate(lambda: urlsplit(options["servers"][0]).port, redeclare) as gate:
            merge = {"servers": [gate.url], "on_conflict": "merge", "safety_path": str(tmp_path / "safety")}
            result = run_module("jetstream_account_restore", options | merge)
        assert updates, result["msg"]
        assert len(rounds.warned(result, "duplicates_possible", cause="start_removed", origin="ORDERS")) == 1
        assert not merged or publish(server, "orders.new").count("orders.old") == 2
