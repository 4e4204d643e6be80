# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers on loopback that receive notifications."""

import contextlib
import http.server
import json
import socketserver
import threading


class Webhook(http.server.BaseHTTPRequestHandler):
    """Keeps what is posted; the path is the status that it answers with."""

    def do_POST(self):
        content = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.taken.append((self.headers.get("Authorization"), content))
        self.send_response(int(self.path.split("/")[1]))
        self.end_headers()

    def log_message(self, *_words):
        """Tests print nothing."""


@contextlib.contextmanager
def receiver(handler):
    """A running server. What it has received is in `taken`."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler) as server:
        server.taken, server.url = [], f"http://127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
