# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An HTTP proxy that makes a test object store fail, or behave like another product."""

from __future__ import annotations

import contextlib
import http.client
import http.server
import ssl
import threading
from collections.abc import Callable
from typing import Any, NamedTuple


class Response(NamedTuple):
    """An HTTP response."""

    status: int
    headers: list[tuple[str, str]]
    body: bytes


def error(status: int, code: str) -> Response:
    """An error as S3 and Azure send it."""
    body = f"<Error><Code>{code}</Code></Error>".encode()
    return Response(status, [("Content-Length", str(len(body)))], body)


class Request(http.server.BaseHTTPRequestHandler):
    """One request to the proxy."""

    server: StoreProxy

    @property
    def is_conditional(self) -> bool:
        """Whether it creates an object only if there is none."""
        return self.command == "PUT" and "If-None-Match" in self.headers

    def forward(self) -> Response:
        """Send it to the store. The Host header stays, because it is signed."""
        connection = http.client.HTTPSConnection("localhost", self.server.store.port, context=self.server.trust)
        with contextlib.closing(connection):
            connection.request(self.command, self.path, self.body, dict(self.headers))
            found = connection.getresponse()
            headers = [one for one in found.getheaders() if one[0].lower() not in ("transfer-encoding", "connection")]
            return Response(found.status, headers, found.read())

    def _respond(self) -> None:
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append(self)
        if response := self.server.rule(self):
            self.send_response_only(response.status)
            for header in response.headers:
                self.send_header(*header)
            with contextlib.suppress(ConnectionError):
                self.end_headers()
                self.wfile.write(b"" if self.command == "HEAD" else response.body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = _respond  # noqa: N815


#: Responds to a request. `None` closes the connection instead.
Rule = Callable[[Request], Response | None]


def like_backblaze(request: Request) -> Response:
    """Reject conditional writes, as Backblaze B2 does."""
    return error(501, "NotImplemented") if request.is_conditional else request.forward()


class StoreProxy(http.server.ThreadingHTTPServer):
    """A context manager with the `address` and `options` of a store. Its `rule` can be replaced at any time."""

    request_queue_size = 128

    def __init__(self, store: Any, rule: Rule = Request.forward) -> None:
        super().__init__(("127.0.0.1", 0), Request)
        self.store, self.rule, self.address = store, rule, store.address
        self.trust = ssl.create_default_context(cafile=str(store.tls.ca))
        self.requests: list[Request] = []
        path = store.options["endpoint"].partition(str(store.port))[2]
        self.options = {**store.options, "endpoint": f"http://127.0.0.1:{self.server_port}{path}"}

    def __enter__(self) -> StoreProxy:
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.shutdown()
        self.server_close()
