# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Doing something at a certain moment of a playbook: just before one of its tasks."""

from __future__ import annotations

import contextlib
import http.server
import threading
from collections.abc import Callable, Iterator

from integration.runbook import Runbooks
from servers.ansible import CHECKOUT


@contextlib.contextmanager
def before(runbooks: Runbooks, task: str, act: Callable[[], None]) -> Iterator[None]:
    """Have playbooks wait for `act` before their first task whose name begins with `task`; it has to come to that."""
    done: list[str] = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            act()
            done.append(task)
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_words: object) -> None:
            """Nothing on the terminal."""

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        runbooks.environment = {
            "ANSIBLE_CALLBACK_PLUGINS": str(CHECKOUT / "tests" / "integration" / "callbacks"),
            "ANSIBLE_CALLBACKS_ENABLED": "natsops_hook",
            "NATSOPS_HOOK_TASK": task,
            "NATSOPS_HOOK_PORT": str(server.server_port),
        }
        try:
            yield
        finally:
            runbooks.environment = {}
            server.shutdown()
    assert done, f"no task {task!r}"
