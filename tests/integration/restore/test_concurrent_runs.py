# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runs take turns on a standalone server, which concurrent restores can crash."""

from __future__ import annotations

import threading

from integration import rounds
from servers import oracle
from servers.ansible import ModuleProcess, run_module
from servers.gate import Gate


def test_a_run_waits_for_the_transfer_of_another(make_server, tmp_path):
    server = make_server()
    for name in "AB":
        rounds.create_stream(server, name)
        rounds.publish(server, f"{name}.x", b"message")
        rounds.backup_stream(server, tmp_path / name, name)
    rounds.delete_all(server)
    began, asked, go_on = threading.Event(), threading.Semaphore(0), threading.Event()

    def delay_request(message):
        """The request is sent later, because the run must still respond to the other one meanwhile."""
        if "STREAM.RESTORE.A" in message.line and not began.is_set():
            began.set()
            threading.Thread(target=lambda: go_on.wait(60) and oracle.run(resend(message))).start()
            return False
        return True

    async def resend(message):
        subject, reply = message.line.split()[:2]
        async with await oracle.connect(server) as client:
            await client.publish(subject, message.content, reply=reply)
            await client.flush()

    def count_questions(message):
        if "natsops-restore-" in message.line:
            asked.release()
        return True

    with Gate(lambda: server.port, delay_request) as one, Gate(lambda: server.port, count_questions) as other:
        first = ModuleProcess("jetstream_stream_restore", options(server, tmp_path / "A", servers=[one.url]))
        assert began.wait(60)
        refused = run_module("jetstream_stream_restore", options(server, tmp_path / "B", timeout=1))
        second = ModuleProcess("jetstream_stream_restore", options(server, tmp_path / "B", servers=[other.url]))
        assert all(asked.acquire(timeout=60) for _question in range(5))
        assert (refused.get("error"), oracle.stream_names(server)) == ("locked", [])
        go_on.set()
        assert [run.wait()["status"] for run in (first, second)] == ["created", "created"]


def options(server, path, **more):
    return {**server.connection(), "path": str(path), **more}
