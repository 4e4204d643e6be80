# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers on loopback that receive notifications."""

import contextlib
import email
import email.policy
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


class RefusingProxy(http.server.BaseHTTPRequestHandler):
    """Answers every request with its own `status`, or else with that of its server."""

    status = None

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.taken.append((self.path, self.headers.get("Proxy-Authorization")))
        self.send_response(self.status or self.server.status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_CONNECT = do_HEAD = do_POST = do_GET  # noqa: N815

    def log_message(self, *_words):
        """Tests print nothing."""


class Mail(socketserver.StreamRequestHandler):
    """As much of SMTP as a client needs."""

    def handle(self):
        self.wfile.write(b"220 test\r\n")
        for line in self.rfile:
            word = line[:4].upper().strip()
            if word == b"DATA":
                self.wfile.write(b"354 go on\r\n")
                content = b"".join(iter(self.rfile.readline, b".\r\n"))
                self.server.taken.append(email.message_from_bytes(content, policy=email.policy.default))
            answer = b"550 no such user" if b"<nobody@" in line else b"250 fine"
            self.wfile.write(b"221 bye\r\n" if word == b"QUIT" else answer + b"\r\n")
            if word == b"QUIT":
                return


def mail_options(server):
    port = server.server_address[1]
    return {
        "mail_server": "127.0.0.1",
        "mail_port": port,
        "mail_from": "nats@example.net",
        "mail_to": ["ops@example.net"],
    }


@contextlib.contextmanager
def receiver(handler, tls=None):
    """A running server. What it has received is in `taken`. `tls`: an SSLContext."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True) if tls else server.socket
        server.taken, server.url = [], f"http{'s' if tls else ''}://127.0.0.1:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
