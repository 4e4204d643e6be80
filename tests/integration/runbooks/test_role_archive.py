# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook archive: it follows one account, renews the figures meanwhile, and reports how far it is behind."""

from __future__ import annotations

import os
import re
import signal
from pathlib import Path

from integration import rounds
from integration.archive.kit import archived, wait_archived
from integration.runbook import Runbooks
from servers import wait_for
from servers.fixtures import MakeServer


def test_archive_follows_and_reports(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    rounds.create_stream(server, "ORDERS")
    rounds.publish(server, "ORDERS.a", b"1", b"2")
    figures = tmp_path / "nats.prom"
    runbooks = Runbooks(server, tmp_path, jetstream_metrics={"dest": str(figures)}, archive_interval=5)
    several = runbooks.run("archive")
    assert several.report["outcome"] == "refused", several.output
    assert "archive_account" in several.report["sentence"]
    planned = runbooks.run("archive", "--check", archive_account="APP")
    assert planned.code == 0, planned.output
    assert not runbooks.repository.exists()

    process = runbooks.start("archive", archive_account="APP", archive_duration=0)
    account = runbooks.repository / "APP"
    wait_archived(account, "ORDERS", 2)
    rounds.publish(server, "ORDERS.a", b"3")
    wait_for(lambda: figures.exists() and 'stream="ORDERS"' in figures.read_text(), 90, "figures of the stream")
    # As systemd ends a service: every process of it gets the signal. The last increment is written all the same.
    rounds.publish(server, "ORDERS.a", b"4")
    os.killpg(process.pid, signal.SIGTERM)
    process.communicate(timeout=120)
    wait_archived(account, "ORDERS", 4)

    done = runbooks.run("archive", archive_account="APP", archive_duration=0.1)
    assert done.code == 0, done.output
    assert re.search(r"\d \w+ behind", done.report["sentence"]), done.report
    assert [one["last_seq"] for one in done.report["streams"]] == [4]
    assert archived(account, "ORDERS") == 4
