# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A stream update can make a push consumer deliver into its own stream. A private server must add no message."""

from __future__ import annotations

import pytest

from integration import rounds
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.config import ENCRYPTION_KEY

pytestmark = pytest.mark.parametrize("version", ["2.11.17", "2.15.4"])

SUBJECTS = ["Q.>", "out.push"]


def loop(server, ack_wait):
    """The stream stores each delivery of its first message, which nobody acknowledges."""
    rounds.create_stream(server, "Q")
    rounds.publish(server, "Q.a", b"one", b"two", b"three")
    rounds.create_consumers(server, "Q", ["push"], deliver_subject="out.push", max_ack_pending=1, ack_wait=ack_wait)
    oracle.ask(server, "STREAM.UPDATE.Q", {**oracle.stream_info(server, "Q")["config"], "subjects": SUBJECTS})
    wait_for(lambda: rounds.messages(server, "Q") > 3, 10, "a delivery")


def test_a_drill(make_server, tmp_path, version):
    loop(server := make_server(version=version), ack_wait=10**7)
    rounds.backup_stream(server, tmp_path / "Q", "Q")
    done = run_module("jetstream_backup_drill", {"path": str(tmp_path / "Q"), "server_binary": str(server.program)})
    assert [(one["status"], one["consumers"]) for one in done["streams"]] == [("identical", 1)], done["streams"]


@pytest.mark.parametrize("encryption", [None, "aes"])
def test_a_salvage(make_server, tmp_path, version, encryption):
    loop(server := make_server(version=version, encryption=encryption), ack_wait=600 * 10**9)
    server.stop()
    options = {"store_dir": str(server.store), "path": str(tmp_path), "server_binary": str(server.program)}
    options |= {"encryption_key": ENCRYPTION_KEY, "cipher": encryption} if encryption else {}
    done = run_module("jetstream_salvage", options)
    assert not done.get("failed"), done["msg"]
    saved = rounds.manifest(tmp_path / "APP" / "Q")
    assert (saved["config"]["subjects"], saved["state"]["messages"]) == (SUBJECTS, 4)
    assert [one["name"] for one in saved["consumers"]] == ["push"]
